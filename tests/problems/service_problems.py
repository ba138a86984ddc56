"""Provokes the problems of backups and of outside services."""
import pathlib
import shutil
import signal

from hosts import HostWithClock
from loopback import Cluster, free_port, upload_image, wait_for
from views import Inbox, ProblemTest, covers


class Backups(ProblemTest):
    def create_vault(self, name, *options, code=0):
        directory, key = pathlib.Path(self.cluster.folder, name), pathlib.Path(self.cluster.folder, "key")
        directory.mkdir()
        key.write_text("a key for the vault")
        self.muster("vault", "create", name, "--to", str(directory), "--key-file", str(key), "--check", "never", "--yes", *options, code=code)
        return directory

    @covers("backup_failed", "backup_unrestorable", "restore_drill_failed")
    def test_vault_whose_repository_is_damaged(self):
        self.start(1, cluster_type=Cluster)
        upload_image(self.api, self.cluster.folder)
        self.launch("web")
        directory = self.create_vault("nas", "--every", "never")
        self.muster("vault", "run", "nas")
        intact = shutil.copytree(directory, f"{directory}.intact")
        for pack in (directory / "data").glob("*/*"):
            pack.write_bytes(bytes(pack.stat().st_size))
        self.muster("vault", "check", "nas", code=1)
        self.muster("drill", "web", "--vault", "nas", code=1)
        shutil.rmtree(directory)
        self.muster("vault", "run", "nas", code=1)
        self.expect_open("backup_failed", "backup_unrestorable", "restore_drill_failed")
        shutil.move(intact, directory)
        for command in (("vault", "run", "nas"), ("vault", "check", "nas"), ("drill", "web", "--vault", "nas")):
            self.muster(*command)
        self.expect_resolved("backup_failed", "backup_unrestorable", "restore_drill_failed")

    @covers("vault_paused", "vault_unfinished")
    def test_vaults_that_make_no_backups(self):
        self.start(3, cluster_type=Cluster)
        self.create_vault("paused", "--every", "1d")
        for member in self.cluster.members:
            member.kill(signal.SIGTERM)
        self.muster("recover", "--confirm-dead", "n2,n3", "--yes")
        self.member.start(env={"MUSTER_TEST_FAULT": "vault.before_repository"}).wait_ready().wait_for_quorum()
        for name in ("n2", "n3"):
            self.api.done("DELETE", f"/1.0/cluster/members/{name}?force=1")
        self.create_vault("unfinished", "--every", "1d", code=1)
        self.member.process.wait(60)
        self.cluster.restart(self.member)
        self.expect_open("vault_paused", "vault_unfinished")
        self.muster("vault", "run", "paused")
        self.api.done("DELETE", "/1.0/vaults/unfinished")
        self.expect_resolved("vault_paused", "vault_unfinished")

    @covers("backup_overdue")
    def test_vault_without_a_complete_run(self):
        self.start(1, host_type=HostWithClock)
        directory = self.create_vault("nas", "--every", "1d")
        self.muster("vault", "run", "nas")
        away = directory.rename(f"{directory}.away")
        self.member.clock.set_ahead(3 * 86_400)
        self.expect_open("backup_overdue")
        away.rename(directory)
        wait_for(lambda: self.member.muster("vault", "run", "nas").returncode == 0, 120, 2)
        self.expect_resolved("backup_overdue")


class Services(ProblemTest):
    @covers("target_failing", "heartbeat_failing", "oidc_unavailable", "acme_failing")
    def test_services_that_do_not_answer(self):
        self.start(1, cluster_type=Cluster)
        closed = f"127.0.0.1:{free_port()}"
        services = {"notify.heartbeat.url": f"http://{closed}/", "notify.heartbeat.interval": "1",
                    "oidc.issuer": f"https://{closed}/", "oidc.client.id": "muster",
                    "acme.ca_url": f"https://{closed}/", "acme.domain": "cluster.example.org", "acme.email": "ops@example.org", "acme.agree_tos": "true"}
        self.configure({**services, "logging.other.target.type": "webhook", "logging.other.target.address": f"http://{closed}/",
                        "logging.other.types": "warning"})
        kinds = "target_failing", "heartbeat_failing", "oidc_unavailable", "acme_failing"
        self.expect_open(*kinds)
        other = Inbox("127.0.0.1")
        self.addCleanup(other.close)
        self.configure({**dict.fromkeys(services, ""), "logging.other.target.address": other.config["logging.inbox.target.address"]})
        self.expect_resolved(*kinds)
