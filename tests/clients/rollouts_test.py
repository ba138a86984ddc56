"""Tests revisions and rollouts of applications on three members, with a registry and a load balancer."""
import json
import os
import subprocess
import unittest
from typing import Any

from applications import LISTEN_ADDRESS, ApplicationCluster, ask, asked
from loopback import BIN, wait_for
from registry import command, file, directory

SERVE = 'trap exit TERM; [ -z "$BROKEN" ] || exit 1; sleep ${DELAY:-0}; httpd -p 80 -h /www; sleep 9999 & wait'
WRITE = 'trap exit TERM; [ -z "$BROKEN" ] || exit 1; httpd -p 80; while :; do hostname >>/data/writers; sleep 0.1; done'


class WithApplications(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.c = ApplicationCluster()
        cls.addClassCleanup(cls.c.__exit__, None)
        cls.incus = cls.c.incus
        cls.c.registry.make("web", [[directory("www"), file("www/index.html", "up")]], *command(SERVE))
        cls.c.registry.make("writer", [], *command(WRITE))
        for name in ("web", "writer"):
            cls.incus("image", "copy", f"ours:{name}", "local:", "--alias", name)

    def create(self, name: str, *devices: str, replicas: int = 1, image: str = "web", check: str = "tcp:80") -> None:
        self.incus("profile", "create", name)
        self.addCleanup(self.incus.run, "profile", "set", name, "application.replicas=0")
        for device in devices:
            self.incus("profile", "device", "add", name, *device.split())
        self.incus("profile", "set", name, f"application.image={image}", f"application.replicas={replicas}", f"oci.healthcheck={check}",
                   "application.drain=0", "application.min_healthy=0")

    def app(self, *arguments: str, code: int = 0) -> str:
        done = self.c[0].muster("app", *arguments, timeout=200)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def muster(self, *arguments: str) -> None:
        done = self.c[0].muster(*arguments, timeout=200)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def status(self, name: str) -> dict[str, Any]:
        return json.loads(self.app("status", name, "--json"))

    def rolled_out(self, name: str) -> list[dict[str, Any]]:
        return json.loads(self.app("status", name, "--wait", "--timeout", "120", "--json"))["instances"]

    def serving(self, name: str) -> list[dict[str, Any]]:
        return [i for i in self.status(name)["instances"] if i["serving"]]

    def database(self, name: str, *members: str, replicas: int = 1) -> None:
        for member in members:
            self.incus("storage", "volume", "create", "default", name, "--target", member)
        self.create(name, f"data disk pool=default source={name} path=/data", image="writer", replicas=replicas)

    def await_problem(self, name: str, text: str) -> None:
        wait_for(lambda: text in self.app("status", name), 90, 0.3)
        self.assertEqual(self.status(name)["state"], "degraded")

    def balance(self, name: str) -> None:
        self.incus("network", "load-balancer", "create", "lan", LISTEN_ADDRESS)
        self.addCleanup(self.incus, "network", "load-balancer", "delete", "lan", LISTEN_ADDRESS)
        self.incus("network", "load-balancer", "backend", "add", "lan", LISTEN_ADDRESS, "web", f"@{name}", "80")
        self.incus("network", "load-balancer", "port", "add", "lan", LISTEN_ADDRESS, "tcp", "80", "web")


class Rollouts(WithApplications):
    def test_old_replicas_keep_running_unchanged_through_a_failed_rollout_and_its_undo(self) -> None:
        self.create("pinned", replicas=2)
        old = {i["name"] for i in self.rolled_out("pinned")}
        self.incus("profile", "set", "pinned", "environment.BROKEN=1", "limits.processes=77", "user.label=new")
        self.incus("profile", "device", "add", "pinned", "t", "disk", "source=tmpfs:", "path=/t")
        self.assertIn("keeps exiting", self.app("status", "pinned", "--wait", code=1))
        for name in old:
            shown = self.c.shown(name)
            self.assertEqual([shown["expanded_config"].get(key) for key in ("environment.BROKEN", "limits.processes", "user.label")], [None, None, "new"])
            self.assertNotIn("t", shown["expanded_devices"])
        self.incus("profile", "set", "pinned", "application.replicas=3")
        wait_for(lambda: [i["revision"] for i in self.serving("pinned")] == [1, 1, 1], 60, 0.2)
        self.app("undo", "pinned", "--wait")
        self.assertLess(old, {i["name"] for i in self.serving("pinned")})
        history = json.loads(self.app("history", "pinned", "--json"))
        self.assertEqual([history[0]["outcome"], history[-2]["outcome"], history[-1]["outcome"]], ["served", "failed", "served"])
        self.assertEqual(history[-1]["changes"], ["device t", "environment.BROKEN", "limits.processes"])

    def test_first_revision_is_restored_by_undo_even_if_its_rollout_had_not_finished(self) -> None:
        self.create("early", replicas=0)
        self.incus("profile", "set", "early", "application.min_healthy=60", "application.replicas=1")
        first, = wait_for(lambda: self.serving("early"), 60, 0.2)
        self.incus("profile", "set", "early", "environment.BROKEN=1")
        wait_for(lambda: len(self.status("early")["instances"]) == 2, 60, 0.2)
        self.app("undo", "early")
        self.incus("profile", "set", "early", "application.min_healthy=0")
        wait_for(lambda: [i["name"] for i in self.status("early")["instances"]] == [first["name"]], 60, 0.2)

    def test_waiting_for_a_rollout_prints_progress_only_at_a_terminal(self) -> None:
        self.create("slow")
        self.rolled_out("slow")
        self.incus("profile", "set", "slow", "environment.DELAY=5")
        wait_for(lambda: self.status("slow")["revision"] == 2)
        command_line = [f"{BIN}/muster", "app", "status", "slow", "--wait", "--data-dir", self.c[0].dir]
        reader, terminal = os.openpty()
        with open(reader, "rb", 0) as screen, subprocess.Popen(command_line, stdout=subprocess.DEVNULL, stderr=terminal):
            os.close(terminal)
            self.assertEqual(subprocess.run(command_line, capture_output=True, timeout=200, check=True).stderr, b"")
            self.assertRegex(screen.read(4096).decode(), r"Rolling out revision 2: \d/1 replicas are serving \(\d+ s\)")

    def test_restart_command_replaces_replicas_with_a_new_revision(self) -> None:
        """Also checks that a paused application ignores changes, and that a stopped replica is replaced."""
        self.create("again")
        first, = self.rolled_out("again")
        self.incus("profile", "set", "again", "application.paused=true", "environment.A=1")
        self.assertIn("paused", self.app("status", "again", "--wait", code=1))
        self.incus("profile", "set", "again", "application.paused=", "environment.A=")
        self.assertEqual(self.rolled_out("again"), [first])
        self.app("restart", "again", "--wait")
        second, = self.rolled_out("again")
        self.assertEqual((second["revision"], second["name"] != first["name"]), (2, True))
        self.incus("stop", second["name"])
        wait_for(lambda: [i["name"] != second["name"] for i in self.status("again")["instances"]] == [True], 60, 0.2)

    def test_refreshing_an_application_to_a_broken_image_keeps_the_previous_image_so_that_it_can_be_rolled_back(self) -> None:
        self.c.registry.make("tag", [], *command(SERVE), over="web")
        self.incus("image", "copy", "ours:tag", "local:", "--alias", "tag", "--auto-update")
        self.create("fresh", image="tag")
        self.rolled_out("fresh")
        good = self.status("fresh")["revisions"][0]["image"]
        self.c.registry.make("tag", [], *command("exit 1"))
        self.incus("image", "refresh", "tag")
        self.assertIn("an application runs it", self.incus.run("image", "delete", good).stderr)
        self.assertIn(f"application.image is now {good}", self.app("undo", "fresh", "--wait"))
        self.incus("profile", "set", "fresh", f"application.image={good[:12]}", "application.replicas=2")
        self.assertEqual(len(self.rolled_out("fresh")), 2)

    def test_writable_volume_has_one_writer_through_update_rollback_and_evacuation(self) -> None:
        self.incus("storage", "volume", "create", "default", "data", "--target", "n2")
        self.create("db", "data disk pool=default source=data path=/data", image="writer")
        names = [self.rolled_out("db")[0]["name"]]
        self.incus("storage", "volume", "create", "default", "data", "--target", "n1")  # this empty volume of the same name must not be used
        self.incus("profile", "set", "db", "environment.A=1")
        names += [i["name"] for i in self.rolled_out("db")]
        self.incus("profile", "set", "db", "environment.BROKEN=1")
        self.app("status", "db", "--wait", code=1)
        back, = wait_for(lambda: self.serving("db"), 60, 0.2)
        self.assertEqual((back["revision"], back["location"], self.status("db")["state"]), (2, "n2", "failed"))
        self.app("undo", "db", "--wait")
        self.incus("cluster", "evacuate", "n2", "--force")
        self.addCleanup(self.incus, "cluster", "restore", "n2", "--force")
        moved, = self.rolled_out("db")
        self.assertEqual((moved["name"], moved["location"]), (back["name"], "n3"))
        self.assertEqual(self.c.inside(moved["name"], "uniq /data/writers").split(), [*names, back["name"]])
        self.incus("profile", "set", "db", "application.replicas=3")
        wait_for(lambda: "No member can take another replica" in self.c.warnings(), 60, 0.2)
        self.assertEqual(sorted(i["location"] for i in self.status("db")["instances"]), ["n1", "n3"])
        self.incus("profile", "set", "db", "application.replicas=0")
        self.rolled_out("db")

    def test_host_port_in_use_on_every_member_does_not_block_an_update(self) -> None:
        self.create("port", "port proxy listen=tcp:0.0.0.0:8080 connect=tcp:127.0.0.1:80", replicas=3)
        self.rolled_out("port")
        self.incus("profile", "set", "port", "environment.A=1")
        self.assertEqual(sorted((i["location"], i["revision"]) for i in self.rolled_out("port")), [("n1", 2), ("n2", 2), ("n3", 2)])

    def test_read_only_volumes_place_replicas_on_the_members_that_have_the_volume(self) -> None:
        """Also checks that an evacuation replaces a replica on the remaining member."""
        for member in ("n2", "n3"):
            self.incus("storage", "volume", "create", "default", "settings", "--target", member)
        self.create("spread", "eth0 nic network=lan", "settings disk pool=default source=settings path=/s readonly=true", replicas=2)
        self.assertEqual(sorted(i["location"] for i in self.rolled_out("spread")), ["n2", "n3"])
        self.incus("cluster", "evacuate", "n3", "--force")
        self.addCleanup(self.incus, "cluster", "restore", "n3", "--force")
        self.assertEqual([(i["location"], i["serving"]) for i in self.status("spread")["instances"]], [("n2", True)] * 2)

    def test_update_without_health_check_waits_until_the_new_replica_listens_on_its_backend_port(self) -> None:
        self.balance("slow")
        wait_for(lambda: "names the profile \"slow\", which does not exist" in self.c.warnings())
        self.create("slow", "eth0 nic network=lan", check="none")
        self.incus("profile", "set", "slow", "application.drain=1", "application.min_healthy=1")
        wait_for(lambda: all(ask(1) == "up" for _ in range(20)), 60)
        with asked(10, 0.1) as answers:
            self.incus("profile", "set", "slow", "environment.DELAY=7")
            replica, = self.rolled_out("slow")
        self.assertEqual({said for _, said in answers}, {"up"})
        self.assertNotIn("does not exist", self.c.warnings())
        self.incus("profile", "rename", "slow", "shop")
        self.addCleanup(self.incus.run, "profile", "set", "shop", "application.replicas=0")
        self.assertIn("@shop", self.incus("network", "load-balancer", "show", "lan", LISTEN_ADDRESS))
        wait_for(lambda: self.c.inside(replica["name"], "wget -qO- http://shop.incus/ || true") == "up")
        self.assertEqual((ask(5), self.rolled_out("shop")), ("up", [replica]))

    def test_failed_readiness_check_takes_a_replica_out_of_service_without_a_restart(self) -> None:
        self.create("ready")
        self.incus("profile", "set", "ready", "oci.readiness=test ! -e /tmp/busy")
        name = self.rolled_out("ready")[0]["name"]
        started = self.c.shown(name)["last_used_at"]
        self.c.inside(name, "touch /tmp/busy")
        wait_for(lambda: [i["reason"] for i in self.status("ready")["instances"]] == ["its readiness check fails"], 30, 0.2)
        self.c.inside(name, "rm /tmp/busy")
        self.assertEqual(([i["name"] for i in self.rolled_out("ready")], self.c.shown(name)["last_used_at"]), ([name], started))

    def test_forced_deletion_of_a_project_with_a_running_application_succeeds(self) -> None:
        self.incus("project", "create", "gone", "-c", "features.images=false")
        self.incus("profile", "device", "add", "default", "root", "disk", "pool=default", "path=/", "--project", "gone")
        self.incus("profile", "set", "default", "application.image=web", "application.replicas=3", "application.min_healthy=0", "--project", "gone")
        self.app("status", "default", "--project", "gone", "--wait")
        self.incus("project", "delete", "gone", "--force", given="yes\n")
        self.assertNotIn("gone", self.incus("project", "list"))


class Data(WithApplications):
    """Tests which volume a new replica gets, and when muster must not start a replica."""

    def test_updated_replica_stays_on_the_member_whose_volume_was_used_last(self) -> None:
        self.database("recent", "n1", "n2", replicas=2)
        self.rolled_out("recent")
        self.incus("profile", "set", "recent", "application.replicas=1")
        kept, = self.rolled_out("recent")
        for value in "123":
            self.incus("profile", "set", "recent", f"environment.A={value}")
            self.assertEqual([i["location"] for i in self.rolled_out("recent")], [kept["location"]])

    def test_replica_is_not_started_while_another_profile_or_instance_uses_its_volume(self) -> None:
        self.database("single", "n2")
        replica, = self.rolled_out("single")
        self.incus("profile", "copy", "single", "staging")
        self.await_problem("staging", "also uses")
        self.assertEqual(self.status("staging")["instances"], [])
        self.incus("profile", "delete", "staging")
        self.incus("profile", "remove", replica["name"], "single")
        self.await_problem("single", f'the instance "{replica["name"]}" also uses')
        self.incus("delete", "-f", replica["name"])
        self.assertEqual([i["location"] for i in self.rolled_out("single")], ["n2"])

    def test_restored_volume_is_used_instead_of_an_empty_volume_of_the_same_name(self) -> None:
        self.database("saved", "n2")
        replica, = self.rolled_out("saved")
        self.c.inside(replica["name"], "echo row >/data/row")
        self.muster("vault", "create", "nas", "--to", f"{self.c.folder}/vault", "--every", "never", "--profile", "saved")
        self.muster("vault", "run", "nas")
        self.incus("profile", "set", "saved", "application.replicas=0")
        self.rolled_out("saved")
        self.incus("storage", "volume", "create", "default", "saved", "--target", "n1")
        self.incus("profile", "device", "remove", "saved", "data")
        self.incus("storage", "volume", "delete", "default", "saved", "--target", "n2")
        self.muster("vault", "restore", "nas", "default/saved", "--target", "n3")
        self.incus("profile", "device", "add", "saved", "data", "disk", "pool=default", "source=saved", "path=/data")
        self.incus("profile", "set", "saved", "application.replicas=1")
        for _ in range(2):
            replica, = self.rolled_out("saved")
            self.assertEqual((replica["location"], self.c.inside(replica["name"], "cat /data/row")), ("n3", "row"))
            self.app("restart", "saved")

    def test_undeleted_replica_does_not_start_at_boot_and_is_reported_if_it_runs(self) -> None:
        self.database("twice", "n2")
        self.incus("profile", "set", "twice", "boot.autostart=true")
        old, = self.rolled_out("twice")
        self.incus("profile", "set", "twice", "application.replicas=0")
        self.rolled_out("twice")
        self.assertIn("boot.autostart=false", self.c[0].muster("undelete", old["name"]).stdout)
        self.assertEqual(self.incus("config", "get", old["name"], "boot.autostart"), "false\n")
        self.incus("profile", "set", "twice", "application.replicas=1")
        self.rolled_out("twice")
        self.incus("start", old["name"])
        self.await_problem("twice", f'the instance "{old["name"]}" also uses')
        self.incus("delete", "-f", old["name"])
        wait_for(lambda: self.status("twice")["state"] == "complete", 60, 0.3)

    def test_replica_is_not_moved_onto_another_volume_of_the_same_name(self) -> None:
        self.database("pinned", "n2")
        replica, = self.rolled_out("pinned")
        self.incus("storage", "volume", "create", "default", "pinned", "--target", "n1")
        self.incus("stop", "-f", replica["name"])
        self.assertIn("does not hold this replica's data", self.incus.run("move", replica["name"], "--target", "n1").stderr)


class RemovedMember(WithApplications):
    def test_removal_of_a_member_does_not_restart_its_applications_on_empty_volumes(self) -> None:
        """An application with a replicated volume waits for `muster replica promote`, and then has its data."""
        self.incus("config", "set", "cluster.offline_threshold=10")
        for name in ("kept", "lost"):
            self.database(name, "n3")
        self.incus("profile", "set", "kept", "cluster.replicas=1")
        (replica,), _ = self.rolled_out("kept"), self.rolled_out("lost")
        self.incus("storage", "volume", "create", "default", "lost", "--target", "n1")
        self.c.inside(replica["name"], "echo row >/data/row")
        wait_for(lambda: self.c[0].muster("replica", "sync", replica["name"]).returncode == 0, 60, 0.5)
        self.c[2].power_off()
        wait_for(lambda: "OFFLINE" in self.incus("cluster", "list"), 90, 0.5)
        self.incus("cluster", "remove", "--force", "--yes", "n3")
        self.await_problem("lost", "was deleted or lost with its member")
        self.await_problem("kept", "its files are lost")
        self.incus("profile", "set", "lost", "environment.A=1")
        wait_for(lambda: self.status("lost")["revision"] == 2)
        self.await_problem("lost", "was deleted or lost with its member")
        promoted = self.c[0].muster("replica", "promote", replica["name"], "--yes", timeout=120)
        self.assertEqual(promoted.returncode, 0, promoted.stderr)
        self.assertEqual([i["name"] for i in wait_for(lambda: self.serving("kept"), 60, 0.3)], [replica["name"]])
        self.assertEqual(self.c.inside(replica["name"], "cat /data/row"), "row")
        self.app("restart", "lost", "--wait")


class LostMember(WithApplications):
    def test_member_failure_during_a_failed_rollout_is_compensated_by_replicas_of_the_working_revision(self) -> None:
        self.incus("config", "set", "cluster.offline_threshold=10")
        self.create("web", replicas=3)
        self.incus("profile", "set", "web", "environment.DELAY=4")
        self.rolled_out("web")
        good = self.status("web")["revision"]
        self.incus("profile", "set", "web", "environment.BROKEN=1")
        self.app("status", "web", "--wait", code=1)
        self.c[2].power_off()
        wait_for(lambda: [(i["revision"], i["location"] != "n3") for i in self.serving("web")] == [(good, True)] * 3, 90, 0.5)
        self.c.restart(self.c[2])
        wait_for(lambda: len(self.serving("web")) >= 3 or self.fail(self.status("web")))
        wait_for(lambda: sorted(i["revision"] for i in self.status("web")["instances"]) == [good] * 3 + [good + 1], 90, 0.5)
        self.assertEqual(len(self.serving("web")), 3)

    def test_replica_with_data_is_not_replaced_while_its_member_is_offline(self) -> None:
        self.incus("config", "set", "cluster.offline_threshold=10")
        self.incus("storage", "volume", "create", "default", "data", "--target", "n2")
        self.create("db", "data disk pool=default source=data path=/data", image="writer")
        replica, = self.rolled_out("db")
        self.incus("storage", "volume", "create", "default", "data", "--target", "n1")
        self.c[1].power_off()
        wait_for(lambda: "It is not replaced" in self.c.warnings(), 60, 0.5)
        self.c.restart(self.c[1])
        self.assertEqual(wait_for(lambda: self.serving("db"), 60, 0.5), [replica])
        self.assertEqual(self.rolled_out("db"), [replica])


if __name__ == "__main__":
    unittest.main()
