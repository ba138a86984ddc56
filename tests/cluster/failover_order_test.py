"""Tests what the leader does while it waits for a silent member's lease to end, and the order of the failovers."""
import fcntl
import glob
import time
import unittest

from hosts import run
from loopback import upload_image, wait_for
from protected import PROTECTED, ProtectedCluster

RECREATED = {"cluster.healing": "recreate"}


class FailoverOrder(ProtectedCluster):
    threshold_s = 40

    def test_a_silence_prepares_the_target_and_changes_nothing(self):
        self.configure({"cluster.healing_threshold": "40"})
        fingerprint = upload_image(self.api, self.cluster.folder, "rare", "2")
        self.launch("web", "n3", RECREATED, image="rare")
        self.addCleanup(self.remove, "web")
        self.wait_protected("web")
        before = self.shown("web")["config"], self.cluster.container("web").pid

        def unpacked_elsewhere():
            return glob.glob(f"{self.cluster.folder}/n[12]/storage-pools/default/images/{fingerprint}/rootfs")
        self.assertFalse(unpacked_elsewhere())
        run("ip", "link", "set", self.member("n3").link, "down")
        try:
            self.assertEqual(len(wait_for(unpacked_elsewhere, 20, 0.1)), 1)
            wait_for(lambda: not any(peer["reachable"] for peer in self.member("n3").status()["members"] if peer["name"] != "n3"))
            wait_for(lambda: self.where("web")[1] == "Error")
        finally:
            run("ip", "link", "set", self.member("n3").link, "up")
        self.member("n3").wait_for_quorum()
        wait_for(lambda: all(peer["reachable"] for m in self.cluster.members for peer in m.status()["members"]), 60)
        self.wait_protected("web")
        self.assertEqual((self.shown("web")["config"], self.cluster.container("web").pid), before)
        wait_for(lambda: self.where("web") == ("n3", "Running"))

    def test_instances_start_by_priority_and_a_failed_start_holds_nobody_back(self):
        self.configure({"cluster.healing_threshold": "5"})
        for name, policy, priority in (("last", PROTECTED, 1), ("second", RECREATED, 5), ("broken", PROTECTED, 7), ("first", PROTECTED, 9)):
            self.launch(name, "n2", {**policy, "boot.autostart.priority": str(priority)})
            self.wait_protected(name)
        self.shell("broken", "rm /sbin/init")
        self.muster("replica", "sync", "broken")
        self.power_off("n2")
        self.addCleanup(self.power_on, "n2")
        started = []
        for name in ("first", "second", "last"):
            self.wait_runs_elsewhere(name, "n2")
            container = self.cluster.container(name)
            with open(f"{container.host.root}/proc/{container.pid}/stat", encoding="ascii") as stat:
                started.append(int(stat.read().split()[21]))
        self.assertLess(started[0], started[1])
        self.assertLess(started[1], started[2])

        def is_synced_despite_edits():
            self.api.done("PATCH", "/1.0/instances/broken", {"config": {"user.edited": str(time.time())}})
            return any(one["name"] == "broken" and one["age_ms"] is not None for one in self.api.done("GET", "/internal/overview")["replicas"])
        wait_for(is_synced_despite_edits, 60, 1)

    def test_a_suspension_stops_the_failover_of_later_priorities(self):
        self.configure({"cluster.healing_threshold": "5"})
        gate = f"{self.cluster.folder}/gate"
        for name, priority in (("slow", 9), ("slower", 8), ("waiting", 1)):
            self.launch(name, "n3", {**RECREATED, "boot.autostart.priority": str(priority), "raw.lxc": f"lxc.hook.pre-start=/bin/sh -c 'flock -s {gate} true'"})
            self.addCleanup(self.remove, name)
            self.wait_protected(name)
        with open(gate, "rb") as closed:
            fcntl.flock(closed, fcntl.LOCK_EX)
            self.power_off("n3")
            self.addCleanup(self.configure, {"cluster.healing_suspended": ""})
            self.addCleanup(self.change_member, "n3", "restore")
            self.addCleanup(self.power_on, "n3")
            wait_for(lambda: self.where("slow")[0] != "n3", 60, 0.1)
            self.configure({"cluster.healing_suspended": "true"})
        self.wait_runs_elsewhere("slow", "n3")
        wait_for(lambda: not any(m.unix().done("GET", "/1.0/operations").get("running") for m in self.cluster.members[:2]), 60, 0.2)
        self.assertEqual(self.where("waiting")[0], "n3")


class OverlappingFailovers(ProtectedCluster):
    def test_overlapping_promotions_keep_the_files(self):
        self.configure({"cluster.healing_suspended": "true"})
        names = [f"c{n}" for n in range(8)]
        for name in names:
            self.launch(name, "n3")
            self.shell(name, "hostname >/kept")
            self.api.done("PATCH", f"/1.0/instances/{name}", {"config": PROTECTED})
        wait_for(lambda: set(names) <= {one["name"] for one in self.api.done("GET", "/internal/overview")["replicas"] if one["age_ms"] is not None}, 60, 0.3)
        self.power_off("n3")
        wait_for(lambda: self.member_status("n3") == "Offline", 60, 0.2)
        for member in self.cluster.members[:2] * 4:
            member.unix(60).ask("POST", "/1.0/cluster/members/n3/state", {"action": "evacuate", "mode": "heal"})
            time.sleep(0.03)
        wait_for(lambda: not any(m.unix().done("GET", "/1.0/operations").get("running") for m in self.cluster.members[:2]), 90, 0.2)
        for name in names:
            self.wait_runs_elsewhere(name, "n3")
            self.assertEqual(self.shell(name, "cat /kept"), name)
        for member in self.cluster.members[:2]:
            self.assertNotIn("files have not arrived", member.log_text())


if __name__ == "__main__":
    unittest.main()
