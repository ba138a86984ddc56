"""Tests the failover from a member that was stopped in order, or that died while failover was suspended."""
import os
import signal
import time
import unittest

from availability import THRESHOLD_S, AvailabilityTest
from disasters import DEADLINE_S
from hosts import run
from loopback import wait_for
from reboots import power_on_all, shut_down_server

GRACE_S = 25
RARE_SYNCS = {"cluster.replicas.interval": "1H"}


class Stops(AvailabilityTest):
    def test_server_that_stays_off_after_a_shutdown_fails_over_without_loss_after_the_grace_time(self):
        _, n2, _ = self.start(3, {"cluster.healing_grace": str(GRACE_S)})
        self.protect("db", n2, RARE_SYNCS)
        self.write("db")
        began = time.monotonic()
        shut_down_server(n2)
        self.assertEqual({key: self.verdict("db")[key] for key in ("possible", "loss_seconds")}, {"possible": True, "loss_seconds": 0})
        self.wait_moved("db", n2)
        self.assertGreater(time.monotonic() - began, GRACE_S)

    def test_server_that_stays_off_after_a_shutdown_of_the_cluster_fails_over_without_loss(self):
        n1, n2, n3 = self.start(3, {"cluster.healing_grace": "10"})
        self.protect("db", n2, RARE_SYNCS)
        self.write("db")
        self.muster("shutdown", "--cluster")
        for server in (n1, n2, n3):
            server.process.wait(60)
            server.power_off()
        power_on_all([n1, n3])
        self.wait_moved("db", n2)

    def test_instance_runs_without_its_daemon_until_the_grace_time_ends_although_the_guard_gets_sigterm(self):
        _, n2, _ = self.start(3, {"cluster.healing_grace": str(GRACE_S)})
        self.protect("db", n2)
        n2.kill(signal.SIGTERM)
        guard, = [pid for pid in n2.processes("muster-box") if "container-guard" in run("ps", "-o", "args=", "-p", str(pid))]
        os.kill(guard, signal.SIGTERM)
        self.assert_stays("db", n2, 2 * THRESHOLD_S, runs=True)
        self.wait_moved("db", n2)

    def test_member_that_is_back_from_a_planned_stop_fails_over_after_the_threshold_again(self):
        _, n2, _ = self.start(3)
        self.protect("db", n2)
        n2.kill(signal.SIGTERM)
        n2.start().wait_ready()
        shut_down_server(n2)
        n2.power_on()
        self.wait_running("db")
        n2.power_off()
        self.wait_moved("db", n2)

    def test_grace_time_of_never_keeps_the_instance_down_until_the_key_is_changed(self):
        _, n2, _ = self.start(3, {"cluster.healing_grace": "never"})
        self.protect("db", n2)
        shut_down_server(n2)
        self.assert_stays("db", n2, 3 * THRESHOLD_S, runs=False)
        self.assertIn("cluster.healing_grace is never", self.verdict("db")["why"])
        self.configure({"cluster.healing_grace": "5"})
        self.wait_moved("db", n2)

    def test_instance_is_recreated_after_a_planned_stop_only_if_the_grace_time_was_set(self):
        _, n2, n3, _ = self.start(4)
        for name, server in (("stopped", n2), ("unguarded", n3)):
            self.launch(name, server, {"cluster.healing": "recreate"})
            wait_for(lambda name=name: self.verdict(name)["possible"], DEADLINE_S, 0.3)
        shut_down_server(n2)
        n3.kill(signal.SIGTERM)
        self.assertEqual([self.verdict(name)["possible"] for name in ("stopped", "unguarded")], [False, False])
        self.configure({"cluster.healing_grace": "5"})
        wait_for(lambda: self.shown("stopped")["location"] != n2.name, DEADLINE_S, 0.3)
        self.wait_running("stopped")
        self.assert_stays("unguarded", n3, THRESHOLD_S, runs=True)

    def test_invalid_grace_times_are_refused(self):
        self.start(1)
        for value in ("0", "2", "-5", "15M", "Never"):
            self.assertIn("at least 3", self.error_of("PATCH", "/1.0", {"config": {"cluster.healing_grace": value}}))

    def test_time_without_power_for_all_servers_does_not_count_as_lost_writes(self):
        n1, n2, n3 = self.start(3)
        self.protect("db", n2, {"cluster.replicas.oldest": "25S"})
        for server in (n1, n2, n3):
            server.power_off()
        time.sleep(30)
        power_on_all([n1, n3])
        wait_for(lambda: self.verdict("db")["possible"], 30, 0.5)


class Promotions(AvailabilityTest):
    def test_promotion_waits_for_the_lease_of_a_member_that_is_cut_off(self):
        _, n2, _ = self.start(3, {"cluster.healing_threshold": "35"})
        self.protect("db", n2)
        run("ip", "link", "set", n2.link, "down")
        self.wait_status(n2, "Offline")
        self.assertTrue(self.really_runs("db"))
        self.muster("replica", "promote", "db", "--yes")
        self.wait_moved("db", n2)

    def test_promotion_is_refused_during_a_long_lease_unless_the_member_is_declared_off(self):
        _, n2, _ = self.start(3)
        self.protect("db", n2)
        n2.kill(signal.SIGTERM)
        self.wait_status(n2, "Offline")
        self.assertRegex(self.muster("replica", "promote", "db", "--yes", code=1), "may run its instances for another [89]\\d\\d s")
        n2.power_off()
        self.muster("replica", "promote", "db", "--yes", "--member-is-off")
        self.wait_moved("db", n2)


class Suspensions(AvailabilityTest):
    def is_suspended(self):
        return "cluster.healing_suspended" in self.api.get("/1.0").metadata["config"]

    def test_member_that_is_cut_off_keeps_its_instance_until_the_suspension_ends_by_itself(self):
        _, n2, _ = self.start(3)
        self.protect("db", n2)
        self.assertRegex(self.muster("failover", "suspend", "--for", "25S"), r"until \d{4}-\d\d-\d\d .* UTC")
        run("ip", "link", "set", n2.link, "down")
        self.assert_stays("db", n2, 2 * THRESHOLD_S, runs=True)
        self.wait_moved("db", n2)
        self.assertFalse(self.is_suspended())

    def test_early_resume_names_the_silent_member_whose_instance_waits_for_the_end_of_the_suspension(self):
        _, n2, _ = self.start(3)
        self.protect("db", n2)
        began = time.monotonic()
        self.muster("failover", "suspend", "--for", "35S")
        run("ip", "link", "set", n2.link, "down")
        self.wait_status(n2, "Offline")
        self.assertIn("n2 is silent, and may run its instances until", self.muster("failover", "resume"))
        self.wait_moved("db", n2)
        self.assertGreater(time.monotonic() - began, 35)

    def test_resumed_member_is_fenced_after_the_threshold_again(self):
        _, n2, _ = self.start(3)
        self.protect("db", n2)
        self.muster("failover", "suspend")
        self.muster("failover", "resume")
        self.wait_until_idle(n2)
        run("ip", "link", "set", n2.link, "down")
        self.wait_moved("db", n2)

    def test_suspension_that_is_set_directly_has_no_end(self):
        self.start(3)
        self.muster("failover", "suspend", "--for", "5S")
        self.configure({"cluster.healing_suspended": "true"})
        time.sleep(8)
        self.assertTrue(self.is_suspended())
        self.assertIn("muster failover suspend", self.error_of("PATCH", "/1.0", {"config": {"cluster.healing_suspended_until": "5"}}))


if __name__ == "__main__":
    unittest.main()
