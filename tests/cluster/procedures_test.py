"""Follows the procedures of the manual on clusters in which every member has instances, volumes and replicas."""
import glob
import json
import os
import re
import shutil
import signal
import sys
import unittest

from disasters import DEADLINE_S, REPLICATED, ROLLBACK_KINDS
from hosts import in_parallel, run
from loopback import wait_for
from manual import ManualTest, follows, required_commands, sections

REJOIN = "A server that was removed, or left out"
YES = "yes\nyes\n"


class ProcedureTest(ManualTest):
    def populate(self, servers):
        """Each server gets an instance and a volume in the data directory, and an instance with a volume on its other disk.

        That instance has a snapshot, and a replica on each other server."""
        self.servers = list(servers)
        replicas = {**REPLICATED, "cluster.replicas": str(len(servers) - 1)}

        def fill(server):
            self.launch(f"plain-{server.name}", server, pool="default")
            self.create_volume(f"loose-{server.name}", server, "default")
            self.launch(f"kept-{server.name}", server, replicas, volume=f"logs-{server.name}")
            self.api.done("POST", f"/1.0/instances/kept-{server.name}/snapshots", {"name": "first"})
            if len(servers) > 1:
                self.sync(f"kept-{server.name}", len(servers) - 1)
        in_parallel(fill, servers)

    def assert_disks_have_survived(self, without=()):
        """Starts each instance, and reads each disk. `without` has the beginnings of the names of the lost disks."""
        expected = {disk: text for disk, text in self.texts.items() if not text.startswith(tuple(without))}
        instances = [disk for disk in expected if isinstance(disk, str)]
        for name in instances:
            if self.shown(name).get("status") != "Running":
                self.incus("start", name)
        self.assertEqual({disk: self.text_of(disk) for disk in expected}, expected)
        self.assertEqual(sorted(self.running_texts()), sorted(expected[name] for name in instances))
        self.assertEqual({tuple(self.snapshots_of(name)) for name in instances if name.startswith("kept")}, {("first",)})

    def recover_files_by_manual(self, server):
        pools = [{"name": "default"}, {"name": "data"}]
        wait_for(lambda: server.unix().ask("POST", "/internal/recover/validate", {"pools": pools}).status == 200, DEADLINE_S, 0.3)
        self.follow("incus admin recover", server, YES if server.unix().get("/1.0/cluster").metadata["enabled"] else "no\n" + YES)

    def wait_unreachable(self, server):
        wait_for(lambda: not any(one["reachable"] for one in self.asked.status()["members"] if one["name"] == server.name), DEADLINE_S, 0.3)

    def rejoin_by_manual(self, server, *options):
        for command in ("systemctl stop muster.socket muster", "muster reset --yes --stop-containers", "systemctl start muster"):
            self.follow(command, server)
        self.wait_unreachable(server)
        token = self.follow("muster token NAME --replace", NAME=server.name).strip()
        if options:
            self.muster("join", token, *options, on=server)
        else:
            self.follow("muster join TOKEN", server, TOKEN=token)
            self.recover_files_by_manual(server)
        self.assert_nothing_runs_twice()

    def wipe(self, server, *directories):
        server.power_off()
        for directory in directories:
            run("rm", "-rf", "--one-file-system", directory)
        os.makedirs(self.disk_of(server), exist_ok=True)


class LostQuorum(ProcedureTest):
    """Four servers and a witness, of which two voters are lost."""

    def recover_on(self, choose):
        self.populate(self.start(4))
        witness = self.cluster.add_host()
        self.muster("join", self.muster("token", witness.name).strip(), "--witness", on=witness.start().wait_ready())
        self.cluster.members.append(witness)

        def voters():
            return [one["name"] for one in json.loads(self.asked.muster("status", "--json").stdout)["members"] if one["role"] in ("leader", "voter")]
        wait_for(lambda: len(voters()) == 3, DEADLINE_S, 0.5)
        lost = [server for server in self.servers if server.name in voters()][:2]
        survivors = [server for server in self.cluster.members if server not in lost]
        wait_for(lambda: len({server.status()["applied"] for server in self.cluster.members}) == 1, DEADLINE_S, 0.1)
        for server in lost:
            server.power_off()
        for server in survivors:
            self.follow("systemctl stop muster.socket muster", server)
            self.assertIn("here: term", self.follow("muster recover --dry-run", server))
        self.asked = choose(survivors)
        said = self.follow("muster recover --confirm-dead n2,n3", answers="yes\n", n2_n3=",".join(server.name for server in lost)) + self.warnings
        given_up = said.partition("Only the dead members")[2]
        self.assertEqual(set(re.findall(r"instance default/(\S+-n\d)", given_up)), {f"plain-{server.name}" for server in lost})
        self.follow("systemctl start muster")
        for server in survivors:
            if server is not self.asked:
                self.rejoin_by_manual(server, *["--witness"] * (server is witness))
        for server in lost:
            wait_for(lambda: any(one["usable"] for one in json.loads(
                self.muster("replica", "list", f"kept-{server.name}", "--json"))["instances"][0]["replicas"]), DEADLINE_S, 0.5)
            self.follow("muster replica promote NAME", NAME=f"kept-{server.name}")
            self.follow("incus cluster remove --force --yes NAME", NAME=server.name)
        self.assert_disks_have_survived(without=[f"{kind}-{server.name}" for kind in ("plain", "loose") for server in lost])
        self.assertEqual(self.problems(*ROLLBACK_KINDS), [])

    @follows("A lost quorum", REJOIN)
    def test_first_server_recovers(self):
        self.recover_on(lambda survivors: survivors[0])

    @follows("A lost quorum", REJOIN)
    def test_second_server_recovers(self):
        self.recover_on(lambda survivors: survivors[1])

    @follows("A lost quorum", REJOIN)
    def test_witness_recovers(self):
        self.recover_on(lambda survivors: survivors[2])


class LostServers(ProcedureTest):
    def setUp(self):
        self.populate(self.start(3))

    def replace_by_manual(self, server):
        server.start().wait_ready()
        self.wait_unreachable(server)
        token = self.follow("muster token n3 --replace", n3=server.name).strip()
        self.assertIn(f"instance default/plain-{server.name}", self.warnings)
        self.follow("muster join TOKEN", server, TOKEN=token)

    @follows("A lost disk or server")
    def test_each_server_loses_its_system_disk(self):
        for server in self.servers:
            self.asked = next(other for other in self.servers if other is not server)
            self.wipe(server, server.dir)
            self.replace_by_manual(server)
            self.recover_files_by_manual(server)
            self.assertEqual(self.api.get(f"/1.0/storage-pools/default/volumes/custom/loose-{server.name}").metadata["status"], "Error")
            self.sync(f"kept-{server.name}", 2)
        self.assert_disks_have_survived(without=("plain", "loose"))

    @follows("A lost disk or server")
    def test_server_loses_all_disks_and_another_does_not_return(self):
        _, replaced, removed = self.servers
        self.wipe(replaced, replaced.dir, self.disk_of(replaced))
        self.replace_by_manual(replaced)
        self.muster("replica", "promote", "kept-n2", "--member", "n1")
        self.cluster.wait_voters(3)
        removed.power_off()
        self.wait_unreachable(removed)
        self.follow("incus cluster remove --force --yes n3")
        self.muster("replica", "promote", "kept-n3")
        self.assert_disks_have_survived(without=("plain-n2", "plain-n3", "loose-n2", "loose-n3"))

    @follows("Removing or replacing a server", REJOIN)
    def test_server_that_was_removed_by_force_joins_again(self):
        server = self.servers[2]
        self.follow("incus cluster remove --force --yes n3")
        self.muster("replica", "promote", "kept-n3")
        wait_for(lambda: self.running_texts().count(self.texts["kept-n3"]) == 1, DEADLINE_S, 0.3)
        self.assertIn(self.texts["plain-n3"], self.running_texts())
        for command in ("systemctl stop muster.socket muster", "muster reset --yes --stop-containers", "systemctl start muster"):
            self.follow(command, server)
        self.assertIn("not found", self.follow("muster token NAME --replace", NAME="n3", codes=(1,)) + self.warnings)
        self.api.done("PATCH", "/1.0/instances/kept-n3", {"config": {"cluster.replicas": "1"}})
        self.muster("join", self.muster("token", "n3").strip(), "--pool", f"data:source={self.disk_of(server)}", on=server)
        self.followed.add("muster join TOKEN")  # a new member needs its own values
        self.recover_files_by_manual(server)
        self.assert_disks_have_survived()
        self.assertEqual((self.text_of("kept-n3-before-failover"), self.text_of(("data", "logs-n3-before-failover"))),
                         (self.texts["kept-n3"], self.texts["data", "logs-n3"]))

    def restore_on(self, first):
        """All system disks are lost, and so is the other disk of the last of the other servers."""
        self.follow("muster backup cluster.backup")
        self.follow("muster restore cluster.backup --dry-run")
        *others, unlucky = (server for server in self.servers if server is not first)
        self.launch("later", first)
        for server in self.servers:
            self.wipe(server, server.dir, *[self.disk_of(server)] * (server is unlucky))
        self.asked = first
        self.follow("muster restore cluster.backup --name n1", n1=first.name)
        first.start().wait_ready()
        for server in others:
            self.muster("join", self.follow("muster token NAME --replace", NAME=server.name).strip(), on=server.start().wait_ready())
        self.follow("incus cluster remove --force --yes NAME", NAME=unlucky.name)
        for server in (first, *others):
            self.recover_files_by_manual(server)
        self.muster("replica", "promote", f"kept-{unlucky.name}")
        self.assert_disks_have_survived(without=("plain", "loose"))

    @follows("Back up", "Everything is lost", merely_named=["muster reset"])
    def test_first_server_restores_the_records(self):
        self.restore_on(self.servers[0])

    @follows("Back up", "Everything is lost", merely_named=["muster reset"])
    def test_last_server_restores_the_records(self):
        self.restore_on(self.servers[2])

    @follows("A disk that was set back")
    def test_disks_of_a_server_are_set_back(self):
        server = self.servers[2]
        put_back = self.copy_disks(server, server.dir, self.disk_of(server))
        self.write("kept-n3")
        self.sync("kept-n3", 2)
        self.act("plain-n3", "restart")
        self.api.done("POST", "/1.0/storage-pools/default/volumes/custom/loose-n3/snapshots", {"name": "later"})
        put_back()
        self.change_leader()
        server.start()
        wait_for(lambda: len(self.problems("replica_is_newer", "files_set_back")) == 3, DEADLINE_S, 0.5)
        self.follow("muster replica promote db", db="kept-n3")
        self.follow("muster accept-files db", db="plain-n3")
        self.follow("muster accept-files data/logs", data_logs="default/loose-n3")
        self.assert_disks_have_survived()
        self.assertEqual(self.problems(*ROLLBACK_KINDS), [])


class DamagedLog(ProcedureTest):
    def setUp(self):
        self.server, = self.start(1)
        self.populate([self.server])

    @follows("A damaged Raft log")
    def test_single_server_continues_from_its_state(self):
        self.server.kill(signal.SIGTERM)
        for path in glob.glob(f"{self.server.dir}/raft/*.log"):
            os.remove(path)
        self.follow("muster recover --dry-run")
        self.follow("muster recover", answers="yes\n")
        self.server.start().wait_ready()
        self.recover_files_by_manual(self.server)
        self.assert_disks_have_survived()

    def reset_unreadable_server(self):
        self.server.kill()
        for name in ("raft", "state"):
            shutil.rmtree(f"{self.server.dir}/{name}")
        self.follow("muster reset --yes --stop-containers")

    @follows("If nothing is readable", merely_named=["muster backup", "incus storage create default dir"])
    def test_single_server_restores_a_backup(self):
        self.muster("backup", f"{self.cluster.folder}/records")
        self.reset_unreadable_server()
        self.follow("muster restore FILE --name NAME", FILE="records", NAME="n1")
        self.server.start().wait_ready()
        self.recover_files_by_manual(self.server)
        self.assert_disks_have_survived()

    @follows("If nothing is readable", merely_named=["muster backup", "muster restore FILE --name NAME"])
    def test_single_server_without_a_backup_creates_its_pools_again(self):
        self.reset_unreadable_server()
        self.server.start().wait_ready()
        self.follow("incus storage create default dir")
        self.incus("storage", "create", "data", "dir", f"source={self.disk_of(self.server)}")
        self.recover_files_by_manual(self.server)
        self.assert_disks_have_survived()


class Routine(ProcedureTest):
    def setUp(self):
        self.populate(self.start(3))

    @follows("Files of containers and volumes", "Deleted by mistake", "Troubleshooting", "The probe", "Asking others for help", "Failure domains")
    def test_procedures_that_leave_the_members_alone(self):
        self.follow("incus export web web.tar.gz", web="plain-n2")
        self.follow("incus import web.tar.gz web2")
        self.assertEqual(self.text_of("web2"), self.texts["plain-n2"])
        for name in ("web2", "kept-n2"):
            self.incus("delete", "--force", name)
        self.assertIn("kept-n2", self.follow("muster undelete"))
        self.follow("muster undelete web", web="kept-n2")
        self.follow("incus cluster set n4 --property failure_domain=rack2", n4="n3")
        self.assert_disks_have_survived()
        wait_for(lambda: "well" in self.follow("muster status", codes=(0, 1)).splitlines()[0], DEADLINE_S, 1)
        self.follow("muster probe 10.0.0.2:8443", **{"10_0_0_2_8443": self.servers[1].address})
        self.follow("muster support help.tar.gz")
        self.assertIn("tasks.json", run("tar", "-tf", f"{self.cluster.folder}/help.tar.gz"))

    @follows("Adding a server", "Member-specific values", "Taking a server down", "Removing or replacing a server")
    def test_servers_are_added_evacuated_and_removed(self):
        plain, special = (self.cluster.add_host().start().wait_ready() for _ in range(2))
        token = self.follow("muster token n4").strip()
        self.assertRegex(self.follow("muster doctor TOKEN", plain, codes=(0, 1), TOKEN=token), r"ok: [1-9]")  # a test server may lack programs
        self.follow("muster join TOKEN", plain, TOKEN=token)
        for server in (*self.servers, plain):
            self.api.done("POST", f"/1.0/networks?target={server.name}", {"name": "lan", "type": "macvlan", "config": {"parent": "eth0"}})
        self.api.done("POST", "/1.0/networks", {"name": "lan", "type": "macvlan"})
        os.mkdir(self.disk_of(special))
        self.follow("muster join TOKEN --network lan:parent=eth0 --pool data:source=/dev/sdb", special, TOKEN=self.muster("token", "n5").strip(),
                    data_source__dev_sdb=f"data:source={self.disk_of(special)}")
        self.follow("incus cluster remove n3", n3="n4")
        self.follow("incus cluster evacuate n2 --force")
        self.assertNotIn("n2", {self.shown(name)["location"] for name in ("plain-n2", "kept-n2")})
        self.assert_disks_have_survived()
        self.follow("incus cluster restore n2 --force")
        self.assert_disks_have_survived()
        self.assertEqual(self.problems(*ROLLBACK_KINDS), [])

    @follows("Changing addresses")
    def test_all_servers_get_new_addresses(self):
        for server in self.servers:
            server.kill(signal.SIGTERM)
        data_dir = {"_var_lib_muster": self.asked.dir}
        listing = self.follow("musterd cluster --data-dir /var/lib/muster show", **data_dir).replace(":8443", ":9443")
        for server in self.servers:
            self.follow("musterd cluster --data-dir /var/lib/muster edit", server, listing, _var_lib_muster=server.dir)
            server.port = 9443
        in_parallel(lambda server: server.wait_ready(), [server.start() for server in self.servers])
        wait_for(lambda: all(one["reachable"] for server in self.servers for one in server.status()["members"]), DEADLINE_S, 0.5)
        wait_for(lambda: len(self.cluster.online()) == 3, DEADLINE_S, 0.5)
        self.assert_disks_have_survived()
        self.sync("kept-n3", 2)
        self.assertEqual(self.problems(*ROLLBACK_KINDS), [])


class Coverage(unittest.TestCase):
    def test_each_procedure_is_followed_by_a_test(self):
        tests = [test for kind in vars(sys.modules[__name__]).values() if isinstance(kind, type) for test in vars(kind).values()]
        followed = {heading for test in tests for heading in getattr(test, "headings", ())}
        self.assertEqual({heading for heading, text in sections().items() if required_commands(text)} - followed, set())


if __name__ == "__main__":
    unittest.main()
