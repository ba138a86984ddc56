"""Tests that the fencing guard stops instances only while failover is enabled, and that a disconnected member reclaims its address from a clone of itself."""
import os
import signal
import struct
import time
import unittest

from hosts import run
from lives import running
from loopback import wait_for
from protected import PROTECTED, ProtectedCluster

LEASE_END_OFFSET = 8  # the file "guard" stores the lease end here, in milliseconds of CLOCK_BOOTTIME, or 0 if disarmed


def lease_end_of(member):
    with open(f"{member.dir}/guard", "rb") as guard:
        return struct.unpack_from("Q", guard.read(16), LEASE_END_OFFSET)[0]


def arm_guard(member, seconds):
    with open(f"{member.dir}/guard", "r+b") as guard:
        guard.seek(LEASE_END_OFFSET)
        guard.write(struct.pack("Q", int((time.clock_gettime(time.CLOCK_BOOTTIME) + seconds) * 1000)))


class Fencing(ProtectedCluster):
    threshold_s = 0

    def test_a_restarted_daemon_disarms_the_fencing_guard_if_failover_is_disabled(self):
        member = self.member("n2")
        self.configure({"cluster.healing_threshold": "20"})
        self.launch("db", "n2", PROTECTED)
        self.addCleanup(self.remove, "db")
        self.wait_protected("db")
        self.assertNotEqual(lease_end_of(member), 0)
        pid = self.api.get("/1.0/instances/db/state").metadata["pid"]
        self.configure({"cluster.healing_threshold": "0"})
        wait_for(lambda: lease_end_of(member) == 0, 30)
        member.kill()
        arm_guard(member, 300)  # as if the daemon had been killed just before it disarmed the guard
        self.cluster.restart(member)
        wait_for(lambda: lease_end_of(member) == 0, 30)
        self.assertEqual(member.unix().get("/1.0/instances/db/state").metadata["pid"], pid)

    def test_a_fencing_that_happened_while_musterd_was_down_is_reported_after_its_restart(self):
        """Also checks that lease updates do not appear in `muster history`."""
        member = self.member("n2")
        self.launch("alone", "n2", PROTECTED)
        self.addCleanup(self.remove, "alone")
        self.configure({"cluster.healing_threshold": "8"})
        self.addCleanup(self.configure, {"cluster.healing_threshold": "0"})
        self.wait_protected("alone")
        member.kill()
        self.configure({"cluster.healing_threshold": "0"})  # the member does not learn of this change, and nothing fails over
        wait_for(lambda: not running([member]), 30)
        self.cluster.restart(member)
        wait_for(lambda: "fenced itself and stopped: alone" in self.muster("history", "n2"), 30, 0.2)
        self.assertIn("while musterd was not running, so its protected instances were stopped: alone", member.log_text())
        wait_for(lambda: running([member]) and self.where("alone") == ("n2", "Running"), 30)
        self.assertNotIn("Config updated; by muster", self.muster("history"))

    def test_a_member_restores_its_recorded_address_after_a_clone_has_changed_it_during_a_partition(self):
        member, copy = self.member("n3"), self.cluster.add_host()

        def recorded_address():
            return self.api.get("/1.0/cluster/members/n3").metadata["url"].removeprefix("https://")
        member.process.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, member.process.pid, os.WSTOPPED)  # the signal is asynchronous, and cp fails if a file vanishes
        run("cp", "-a", member.dir, copy.dir)
        member.process.send_signal(signal.SIGCONT)
        # No member can connect to the clone, so the clone announces its address and writes nothing else.
        copy.run("nft", f"add table ip t; add chain ip t c {{ type filter hook input priority 0; }}; add rule ip t c tcp dport {copy.port} reject")
        run("ip", "link", "set", member.link, "down")
        for other in self.cluster.members[:2]:
            other.run("ip", "route", "add", "unreachable", member.host_address)  # makes the member see that no server is at the old address
        copy.start()
        wait_for(lambda: recorded_address() == copy.address, 40, 0.2)
        copy.kill()
        for other in self.cluster.members[:2]:
            other.run("ip", "route", "del", "unreachable", member.host_address)
        run("ip", "link", "set", member.link, "up")
        wait_for(lambda: recorded_address() == member.address and self.member_status("n3") == "Online", 60, 0.2)


if __name__ == "__main__":
    unittest.main()
