"""Tests clusters whose records are set back to a time before an instance moved or failed over."""
import glob
import os
import pathlib
import shutil
import signal
import time
import unittest

from clients import run_in
from disasters import CLEANUP_S, DEADLINE_S, PROTECTED, REPLICATED, DisasterTest
from loopback import wait_for


class LostMove(DisasterTest):
    """All members get older records, from before a protected instance moved away from its outdated replica."""

    def setUp(self):
        servers = self.start(3, {"cluster.healing_threshold": "600", "cluster.offline_threshold": "11"})
        self.launch("db", servers[2], PROTECTED, volume="logs")
        self.holder, = self.sync("db")
        self.asked, = (server for server in servers[:2] if server is not self.holder)
        put_back = self.copy_servers({server: [server.dir] for server in servers})
        self.holder.power_off()
        self.cluster.leader([self.asked, servers[2]])
        for target in (self.asked, servers[2], self.asked):
            for line in ("stop -f db", f"move db --target {target.name}", "start db"):
                self.incus(*line.split())
        self.newest = self.write("db"), self.write_volume("logs")
        self.wait_until_idle(self.asked)
        wait_for(lambda: not glob.glob(f"{self.disk_of(servers[2])}/containers/*/upper"), DEADLINE_S)
        put_back()

    def test_instance_continues_on_the_member_that_it_moved_to(self):
        for server in self.cluster.members:
            server.start()
        self.asked.wait_ready()
        self.assertIn("before the instance moved", self.wait_problem("rolled_back")["cause"])
        self.assertEqual((self.wait_running("db"), self.text_of("db"), self.text_of(("data", "logs"))), (self.asked.name, *self.newest))

    def test_slow_member_with_the_later_files_is_waited_for(self):
        for server in self.cluster.members:
            server.start(env={"MUSTER_TEST_STOP": "rollback.before_lost_move"} if server is self.asked else None)
        wait_for(lambda: self.asked.is_running() and pathlib.Path(f"/proc/{self.asked.pid}/stat").read_text().rpartition(") ")[2][0] == "T", DEADLINE_S)
        time.sleep(6)  # longer than a query waits, and shorter than the offline threshold
        os.kill(self.asked.pid, signal.SIGCONT)
        self.assertIn("before the instance moved", self.wait_problem("rolled_back")["cause"])
        self.assertEqual((self.wait_running("db"), self.text_of("db")), (self.asked.name, self.newest[0]))

    def test_files_on_a_member_that_returns_after_the_promotion_are_offered(self):
        later, self.asked = self.asked, self.holder
        for server in self.cluster.members:
            if server is not later:
                server.start()
        self.asked.wait_ready()
        self.wait_problem("failed_over")
        later.start().wait_ready()
        wait_for(lambda: "instance default/db-before-failover" in self.wait_problem("files_unlisted")["cause"], DEADLINE_S, 0.5)
        self.recover_files(later)
        self.assertEqual((self.text_of("db-before-failover"), self.text_of(("data", "logs-before-failover"))), self.newest)
        for target in (later.name, "n3"):
            for line in ("stop -f db", f"move db --target {target}", "start db"):
                self.incus(*line.split())
        self.assertEqual(self.text_of("db-before-failover"), self.newest[0])


class LostFailover(DisasterTest):
    def test_member_with_the_latest_files_continues_although_it_starts_last(self):
        servers = self.start(3, {"cluster.healing_threshold": "10"})
        self.launch("db", servers[2], {**PROTECTED, "cluster.replicas": "2"})
        self.sync("db", 2)
        put_back = self.copy_servers({server: [server.dir] for server in servers})
        for line in ("stop -f db", "move db --target n2", "start db"):
            self.incus(*line.split())
        between = self.write("db")
        self.sync("db", 2)
        wait_for(lambda: not glob.glob(f"{self.disk_of(servers[2])}/containers/*/upper"), DEADLINE_S)
        wait_for(lambda: "volatile.healing.guarded" in self.shown("db")["config"], DEADLINE_S, 0.3)
        servers[1].power_off()
        wait_for(lambda: self.shown("db").get("location", "n2") != "n2", DEADLINE_S, 0.3)
        location = self.wait_running("db")
        last, = (server for server in servers if server.name == location)
        newest = self.write("db")
        self.wait_until_idle(last)
        put_back()
        for server in servers:
            if server is not last:
                server.start()
        time.sleep(5)
        last.start().wait_ready()
        self.asked = last
        self.wait_running("db")
        self.assertEqual(self.running_texts(), [newest])
        self.recover_files(servers[1])
        self.assertEqual(self.text_of("db-before-failover"), between)


class LostPromotion(DisasterTest):
    """All members get older records, from before a replica was promoted. The former owner still has the files that match them."""

    def set_back(self, config, is_stopped=False):
        """Leaves all servers off."""
        self.owner = self.start(3, {"cluster.healing_threshold": "600"})[2]
        self.launch("db", self.owner, config, volume="logs")
        if is_stopped:
            self.act("db", "stop")
        self.holder, = self.sync("db")
        put_back = self.copy_servers({server: [server.dir] for server in self.cluster.members})
        self.owner.power_off()
        wait_for(lambda: self.asked.muster("replica", "promote", "db").returncode == 0, DEADLINE_S, 0.5)
        self.wait_running("db")
        self.newest = self.write("db") + self.write_volume("logs")
        self.wait_until_idle(self.holder)
        self.other, = (server for server in self.cluster.members if server not in (self.owner, self.holder))
        self.later_replicas = f"{self.disk_of(self.other)}/replicas"
        wait_for(lambda: glob.glob(f"{self.later_replicas}/*/records"), DEADLINE_S, 0.5)
        put_back()

    def start_with_quorum_of(self, *servers):
        for server in servers:
            server.start()
        self.asked = servers[0].wait_ready()

    def texts_in(self, name):
        return run_in(self.api, name, "cat", "/text", "/data/text")[1]

    def assert_runs_on_later_files(self):
        self.assertEqual((self.wait_running("db"), self.texts_in("db")), (self.holder.name, self.newest))
        self.assertEqual(len(self.running_texts()), 1)

    def test_protected_instance_continues_on_the_member_that_took_over(self):
        self.set_back(PROTECTED)
        self.start_with_quorum_of(self.holder, self.owner)
        self.assertIn("before the instance moved", self.wait_problem("rolled_back")["cause"])
        self.assert_runs_on_later_files()

    def test_stopped_instance_waits_until_the_later_files_are_recovered(self):
        self.set_back(REPLICATED, is_stopped=True)
        self.start_with_quorum_of(self.holder, self.owner, self.other)
        self.assertIn(f'"incus admin recover" on {self.holder.name}', self.wait_problem("replica_is_newer")["cause"])
        time.sleep(CLEANUP_S)
        self.assertIn("a disk was set back", self.error_of("PUT", "/1.0/instances/db/state", {"action": "start"}))
        self.assertIn("incus admin recover", self.muster("replica", "promote", "db", code=1))
        self.recover_files(self.holder)
        self.act("db", "start")
        self.assert_runs_on_later_files()
        self.wait_no_problem("replica_is_newer")

    def test_later_files_are_offered_if_the_instance_has_run_on_its_older_files(self):
        self.set_back(PROTECTED)
        shutil.rmtree(self.later_replicas)
        self.start_with_quorum_of(self.other, self.owner)
        self.wait_running("db")
        diverged = self.write("db")
        self.act("db", "stop")
        self.holder.start()
        wait_for(lambda: "instance default/db-before-failover" in self.wait_problem("files_unlisted")["cause"], DEADLINE_S, 0.5)
        self.recover_files(self.holder)
        self.incus("start", "db", "db-before-failover")
        self.assertEqual((self.text_of("db"), self.texts_in("db-before-failover")), (diverged, self.newest))

    def test_instance_that_has_run_on_its_older_files_waits_if_a_later_replica_appears(self):
        self.set_back(PROTECTED)
        os.rename(self.later_replicas, f"{self.later_replicas}.away")
        self.start_with_quorum_of(self.other, self.owner)
        self.wait_running("db")
        diverged = self.write("db")
        self.act("db", "stop")
        os.rename(f"{self.later_replicas}.away", self.later_replicas)
        self.assertIn("each state has writes of its own", self.wait_problem("replica_is_newer")["cause"])
        time.sleep(10)
        self.muster("accept-files", "db")
        self.assertEqual(self.text_of("db"), diverged)


class LostMoveAndOlderPool(DisasterTest):
    def test_repeated_move_sets_the_later_files_aside(self):
        servers = self.start(3)
        older = self.launch("db", servers[1])
        for line in ("stop -f db", "move db --target n3"):
            self.incus(*line.split())
        put_back = self.copy_servers({**{server: [server.dir] for server in servers}, servers[2]: [servers[2].dir, self.disk_of(servers[2])]})
        for line in ("move db --target n1", "start db"):
            self.incus(*line.split())
        newest = self.write("db")
        self.wait_until_idle(servers[0])
        put_back()
        for server in servers:
            server.start()
        for server in servers:
            server.wait_ready()
        wait_for(lambda: all(one["reachable"] for server in servers for one in server.status()["members"]), DEADLINE_S, 0.3)
        for line in ("move db --target n1", "start db"):
            self.incus(*line.split())
        self.recover_files(servers[0])
        self.assertEqual((self.running_texts(), self.text_of("db-before-failover")), ([older], newest))

    def test_later_files_are_offered_with_their_volume_if_the_instance_runs_on_its_old_files(self):
        servers = self.start(3)
        self.launch("web", servers[2], volume="www")
        put_back = self.copy_servers({**{server: [server.dir] for server in servers}, servers[2]: [servers[2].dir, self.disk_of(servers[2])]})
        for line in ("stop -f web", "move web --target n1", "start web"):
            self.incus(*line.split())
        newest = self.write("web"), self.write_volume("www")
        self.wait_until_idle(servers[0])
        put_back()
        for server in servers:
            server.start()
        self.asked.wait_ready()
        self.assertIn("has used its older files on n3", self.wait_problem("rolled_back")["cause"])
        wait_for(lambda: "instance default/web-before-failover" in self.wait_problem("files_unlisted")["cause"], DEADLINE_S, 0.5)
        self.recover_files(servers[0])
        self.incus("start", "web-before-failover")
        self.assertEqual(self.incus("exec", "web-before-failover", "--", "cat", "/text", "/data/text"), "".join(newest))

    def lose_move_of_stopped_instance(self):
        """Returns the texts of the instance and of its volume before and after the move."""
        servers = self.start(3)
        older = self.launch("web", servers[2], volume="www") + self.texts["data", "www"]
        self.act("web", "stop")
        put_back = self.copy_servers({**{server: [server.dir] for server in servers}, servers[2]: [servers[2].dir, self.disk_of(servers[2])]})
        for line in ("move web --target n1", "start web"):
            self.incus(*line.split())
        newer = self.write("web") + self.write_volume("www")
        self.wait_until_idle(servers[0])
        put_back()
        for server in servers:
            server.start()
        self.asked.wait_ready()
        self.assertIn('"incus admin recover" on n1', self.wait_problem("replica_is_newer")["cause"])
        self.assertIn("a disk was set back", self.error_of("PUT", "/1.0/instances/web/state", {"action": "start"}))
        return older, newer

    def started_texts(self, name):
        self.incus("start", name)
        return self.incus("exec", name, "--", "cat", "/text", "/data/text")

    def test_stopped_instance_without_replicas_waits_for_its_later_files(self):
        _, newer = self.lose_move_of_stopped_instance()
        self.recover_files(self.cluster[0])
        self.assertEqual((self.started_texts("web"), self.shown("web")["location"]), (newer, "n1"))
        self.wait_no_problem("replica_is_newer")

    def test_later_files_and_their_volume_become_a_copy_after_the_older_files_were_accepted(self):
        older, newer = self.lose_move_of_stopped_instance()
        self.muster("accept-files", "web")
        time.sleep(CLEANUP_S)
        self.recover_files(self.cluster[0])
        self.assertEqual((self.started_texts("web"), self.started_texts("web-before-failover")), (older, newer))


if __name__ == "__main__":
    unittest.main()
