"""Instances that allow it leave a full member, and all leave one that goes down if it is told so."""
import signal
import unittest

from clients import run_in
from loopback import wait_for
from on_three import WithImage


class Balance(WithImage):
    def setUp(self):
        self.unix = self.cluster[2].unix(60)

    def launch(self, name, **config):
        self.unix.done("POST", "/1.0/instances?target=n1", {
            "name": name, "start": True, "source": {"type": "image", "alias": "tiny"},
            "config": {"boot.host_shutdown_timeout": "1", **config}})
        self.addCleanup(self.drop, name)

    def drop(self, name):
        self.unix.done("PUT", f"/1.0/instances/{name}/state", {"action": "stop", "force": True})
        self.unix.done("DELETE", f"/1.0/instances/{name}")

    def where(self, name):
        found = self.unix.get(f"/1.0/instances/{name}").metadata
        return found["location"], found["status"]

    def rebalance(self, *how):
        done = self.cluster[2].muster("rebalance", *how)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def test_who_may_move_leaves_the_fullest_member(self):
        for m, percent in zip(self.cluster.members, ("80", "40", "20")):
            m.kill(signal.SIGTERM)
            m.start(env={"MUSTER_TEST_MEMORY": percent}).wait_ready()
        self.launch("c1", **{"cluster.rebalance": "restart"})
        self.launch("c2")
        run_in(self.unix, "c1", "dd", "if=/dev/zero", "of=/full", "bs=1M", "count=100")  # is kept in memory
        self.assertIn("default/c1 moves from n1", self.rebalance("--dry-run"))
        self.assertEqual(self.where("c1"), ("n1", "Running"))
        self.rebalance()
        wait_for(lambda: self.where("c1") == ("n3", "Running"))
        self.assertEqual(self.where("c2"), ("n1", "Running"))
        wait_for(lambda: "volatile.rebalance.last_move" in self.unix.get("/1.0/instances/c1").metadata["config"])
        self.assertIn("nothing to move", self.rebalance())

    def test_the_placement_scriptlet_chooses_among_the_less_loaded_members(self):
        for m, percent in zip(self.cluster.members, ("80", "40", "20")):
            m.kill(signal.SIGTERM)
            m.start(env={"MUSTER_TEST_MEMORY": percent}).wait_ready()
        self.launch("c1", **{"cluster.rebalance": "restart"})
        run_in(self.unix, "c1", "dd", "if=/dev/zero", "of=/full", "bs=1M", "count=100")
        self.unix.done("PATCH", "/1.0", {"config": {"instances.placement.scriptlet": (
            "def instance_placement(request, candidate_members):\n"
            "  if request.reason == 'rebalance' and len(candidate_members) == 2:\n    set_target('n2')\n")}})
        self.addCleanup(self.unix.done, "PATCH", "/1.0", {"config": {"instances.placement.scriptlet": ""}})
        wait_for(lambda: "default/c1 moves from n1" in self.rebalance("--dry-run"))
        self.rebalance()
        wait_for(lambda: "volatile.rebalance.last_move" in self.unix.get("/1.0/instances/c1").metadata["config"])
        self.assertEqual(self.where("c1"), ("n2", "Running"))

    def test_a_server_that_goes_down_may_give_them_away(self):
        self.unix.done("PATCH", "/1.0", {"config": {"core.shutdown_action": "evacuate"}})
        self.launch("c1")
        member = self.cluster[0]
        self.assertEqual(member.muster("shutdown", timeout=60).returncode, 0)
        place, status = self.where("c1")
        self.assertEqual((place != "n1", status), (True, "Running"))
        member.process.wait(20)
        self.cluster.restart(member)
        wait_for(lambda: self.unix.get("/1.0/cluster/members/n1").metadata["status"] == "Evacuated")
        self.unix.done("POST", "/1.0/cluster/members/n1/state", {"action": "restore"})
        self.assertEqual(self.where("c1"), ("n1", "Running"))


if __name__ == "__main__":
    unittest.main()
