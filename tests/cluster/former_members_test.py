"""Tests servers that were declared dead or removed by force, and may still run their instances."""
import glob
import json
import signal
import time
import unittest

from disasters import DEADLINE_S, PROTECTED, REPLICATED, DisasterTest
from hosts import run
from loopback import wait_for

THRESHOLD_S = 20
EVERYWHERE = {"cluster.replicas": "2"}


def status_of(server):
    try:
        return server.unix().get("/1.0/instances").status
    except OSError:  # musterd is still starting
        return None


class FormerMembers(DisasterTest):
    def setUp(self):
        self.survivor, self.other, self.owner = self.start(3, {"cluster.healing_threshold": str(THRESHOLD_S)})

    def launch_replicated(self, config):
        text = self.launch("db", self.owner, {**config, **EVERYWHERE})
        self.sync("db", 2)
        if "cluster.healing" in config:
            wait_for(lambda: json.loads(self.muster("replica", "list", "db", "--json"))["instances"][0]["possible"], DEADLINE_S, 0.3)
        return text

    def declare_others_dead(self):
        for server in self.cluster.members:
            server.power_off()
        self.muster("recover", "--confirm-dead", "n2,n3", "--yes")
        self.survivor.power_on()

    def let_others_form_a_cluster(self):
        """The other servers get power before their link to the survivor is up, and start the instance."""
        run("ip", "link", "set", self.survivor.link, "nomaster")
        for server in (self.other, self.owner):
            server.start()
        wait_for(lambda: len(self.running_texts()) == 2, DEADLINE_S, 0.5)
        run("ip", "link", "set", self.survivor.link, "master", "hub")

    def assert_duplicate_is_stopped_and_reported(self):
        wait_for(lambda: len(self.running_texts()) == 1, DEADLINE_S, 0.5)
        self.assertEqual(self.wait_running("db"), "n1")
        wait_for(lambda: any("n3" in one["cause"] for one in self.problems("former_member_alive")), DEADLINE_S, 0.5)
        run("ip", "link", "set", self.survivor.link, "nomaster")
        for server in (self.other, self.owner):
            server.power_off()
            server.start()
        wait_for(lambda: status_of(self.owner) == 503, DEADLINE_S, 0.5)
        time.sleep(10)
        self.assertEqual(len(self.running_texts()), 1)

    def test_dead_member_is_offline_at_once_and_its_replica_is_current(self):
        text = self.launch_replicated(REPLICATED)
        self.api.done("PATCH", "/1.0", {"config": {"cluster.offline_threshold": "600"}})
        self.declare_others_dead()
        replicas = json.loads(self.muster("replica", "list", "db", "--json"))["instances"][0]["replicas"]
        self.assertEqual((replicas[0]["member"], replicas[0]["lineage"], replicas[0]["problem"]), ("n1", "current", ""))
        self.assertIn("muster replica promote db", self.asked.muster("status").stdout)
        self.muster("replica", "promote", "db")
        self.assertEqual(self.running_texts(), [text])
        self.let_others_form_a_cluster()
        self.assert_duplicate_is_stopped_and_reported()

    def test_removed_server_stops_the_instance_that_was_promoted(self):
        self.launch_replicated(REPLICATED)
        self.declare_others_dead()
        for name in ("n2", "n3"):
            self.incus("cluster", "remove", "--force", "--yes", name)
        self.muster("replica", "promote", "db")
        self.let_others_form_a_cluster()
        self.assert_duplicate_is_stopped_and_reported()

    def test_protected_instance_of_a_dead_member_fails_over_after_the_lease(self):
        text = self.launch_replicated(PROTECTED)
        self.declare_others_dead()
        started = time.monotonic()
        wait_for(self.running_texts, DEADLINE_S, 0.2)
        self.assertGreater(time.monotonic() - started, THRESHOLD_S - 5)
        self.assertEqual((self.wait_running("db"), self.running_texts()), ("n1", [text]))

    def test_instance_that_is_recreated_for_a_dead_member_raises_a_warning(self):
        self.launch("web", self.owner, {"cluster.healing": "recreate"})
        wait_for(lambda: json.loads(self.muster("replica", "list", "web", "--json"))["instances"][0]["possible"], DEADLINE_S, 0.3)
        self.declare_others_dead()
        self.assertIn("without the files that it had on n3", self.wait_problem("failed_over")["cause"])

    def rejoin_with_files_of_a_failover_that_the_survivor_has_missed(self):
        """Returns the server that has run the instance, and the text that it has written."""
        self.launch("db", self.survivor, {"cluster.replicas": "1", "cluster.replicas.interval": "1H"})
        holder, = self.sync("db")
        self.wait_until_idle(self.survivor)
        self.survivor.power_off()
        self.asked = holder
        wait_for(lambda: holder.muster("replica", "promote", "db").returncode == 0, DEADLINE_S, 0.5)
        self.wait_running("db")
        later = self.write("db")
        self.wait_until_idle(holder)
        self.asked = self.survivor
        self.declare_others_dead()
        self.wait_running("db")
        self.rejoin(holder)
        return holder, later

    def test_files_of_a_failover_that_the_survivor_has_missed_are_offered(self):
        holder, later = self.rejoin_with_files_of_a_failover_that_the_survivor_has_missed()
        self.recover_files(holder)
        self.assertIn("has used its older files on n1", self.wait_problem("rolled_back")["cause"])
        self.assertEqual(self.text_of("db-before-failover"), later)

    def test_move_sets_the_files_of_a_missed_failover_aside(self):
        holder, later = self.rejoin_with_files_of_a_failover_that_the_survivor_has_missed()
        current = self.write("db")
        self.act("db", "stop")
        wait_for(lambda: not self.error_of("POST", f"/1.0/instances/db?target={holder.name}", {"migration": True}), DEADLINE_S, 0.5)
        self.recover_files(holder)
        self.assertEqual((self.text_of("db"), self.text_of("db-before-failover")), (current, later))

    def test_two_backups_of_one_name_are_kept_if_the_survivor_has_missed_a_rename(self):
        url = "/1.0/instances/db/backups"

        def create_backup():
            self.write("db")
            self.api.done("POST", url, {"name": "kept"})
            return self.api.get(f"{url}/kept/export").body
        self.launch("db", self.owner)
        first = create_backup()
        self.wait_until_idle(self.survivor)
        self.survivor.power_off()
        self.asked = self.owner
        wait_for(lambda: not self.error_of("POST", f"{url}/kept", {"name": "renamed"}), DEADLINE_S, 0.5)
        second = create_backup()
        self.wait_until_idle(self.owner)
        self.asked = self.survivor
        self.declare_others_dead()
        self.rejoin(self.owner)
        self.recover_files(self.owner)
        self.assertEqual({one["name"]: self.api.get(f"{url}/{one['name']}/export").body for one in self.api.get(f"{url}?recursion=1").metadata},
                         {"kept": first, "kept-recovered": second})

    def assert_never_runs_twice_after_removal(self, promotes):
        text = self.launch_replicated(PROTECTED)
        run("ip", "link", "set", self.owner.link, "nomaster")
        wait_for(lambda: not self.error_of("DELETE", "/1.0/cluster/members/n3?force=1"), DEADLINE_S, 0.5)
        self.assertEqual(self.running_texts(), [text])
        if promotes:
            self.api.ask("POST", "/internal/failover/replicas", {"action": "promote", "name": "db"})

        def has_failed_over():
            self.assertLessEqual(len(self.running_texts()), 1)
            return self.shown("db")["status"] == "Running"
        end = time.monotonic() + DEADLINE_S
        while not has_failed_over() and time.monotonic() < end:
            time.sleep(0.05)
        self.assertEqual((self.shown("db")["status"], self.running_texts()), ("Running", [text]))

    def test_protected_instance_of_a_removed_member_fails_over_after_the_lease(self):
        self.assert_never_runs_twice_after_removal(promotes=False)

    def test_promotion_after_a_removal_waits_for_the_lease(self):
        self.assert_never_runs_twice_after_removal(promotes=True)

    def test_instance_can_return_at_once_to_a_server_that_was_fenced_and_reset(self):
        text = self.launch_replicated(PROTECTED)
        run("ip", "link", "set", self.owner.link, "nomaster")
        wait_for(lambda: self.shown("db")["location"] != "n3", DEADLINE_S, 0.5)
        self.wait_running("db")
        self.reset(self.owner)
        run("ip", "link", "set", self.owner.link, "master", "hub")
        self.muster("join", self.replacement_token(self.owner), on=self.owner)
        for line in ("stop -f db", "move db --target n3", "start db"):
            self.incus(*line.split())
        init = self.api.get("/1.0/instances/db/state").metadata["pid"]
        time.sleep(3)
        self.assertEqual((self.api.get("/1.0/instances/db/state").metadata["pid"], self.running_texts()), (init, [text]))


class StuckMonitor(DisasterTest):
    def test_instance_starts_after_its_monitor_got_stuck_in_a_start(self):
        server, = self.start(1)
        text = self.launch("db", server)
        server.kill(signal.SIGTERM)
        directory, = glob.glob(f"{server.dir}/containers/i*")
        with open(f"{directory}/monitor.pid", encoding="utf-8") as f:
            monitor = f.read().strip()
        # A stopped monitor answers no request and does not reap its child, like a monitor that waits for a dead child.
        server.run("sh", "-c", f"kill -STOP {monitor}; kill -KILL $(cat /proc/{monitor}/task/{monitor}/children)")
        server.run("sed", "-i", "/^init:/d; /^monitor:/d", f"{directory}/run")
        server.start().wait_ready()
        self.wait_running("db")
        self.assertEqual(self.running_texts(), [text])


if __name__ == "__main__":
    unittest.main()
