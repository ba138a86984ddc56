"""Tests with the stock client how the placement scriptlet takes part in a failover."""
import json
import time
import unittest

from incus_test import Incus
from loopback import wait_for
from protected import PROTECTED, ProtectedCluster

HEAD = "def instance_placement(request, candidate_members):\n"
TWO_REPLICAS = {**PROTECTED, "cluster.replicas": "2"}
RECREATED = {"cluster.healing": "recreate"}
WARNING = "Placement scriptlet failed in a failover"


class WithScriptlet(ProtectedCluster):
    def set_scriptlet(self, body):
        Incus(self.cluster.folder, self.cluster[0].dir)("config", "set", "instances.placement.scriptlet=-", given=HEAD + body)

    def wait_for_two_replicas(self, name):
        wait_for(lambda: [r["problem"] for r in self.verdict(name)["replicas"]] == ["", ""], 60, 0.3)
        self.wait_protected(name)

    def warning(self):
        return wait_for(lambda: "".join(self.warnings(WARNING).values()), 60)


class Choice(WithScriptlet):
    def test_failover_and_its_predictions_follow_the_scriptlet_unless_it_fails(self):
        wanted = {"to-n1": "n1", "to-n2": "n2", "recreated-n2": "n2"}
        for name in (*wanted, "refused", "to-n3", "recreated-refused"):
            self.launch(name, "n3", RECREATED if name.startswith("recreated") else {**TWO_REPLICAS, "cluster.replicas.interval": "1H"})
        for name in ("to-n1", "to-n2", "refused", "to-n3"):
            self.wait_for_two_replicas(name)
        self.wait_protected("recreated-refused")
        self.set_scriptlet('  if request.name.endswith("refused"):\n    fail("not this one")\n  set_target(request.name[-2:])')
        wait_for(lambda: {name: self.verdict(name)["to"] for name in wanted} == wanted)
        predicted = self.api.get("/1.0/cluster/what-if?lose=n3").metadata
        self.assertLessEqual(wanted.items(), {v["name"]: v["to"] for v in predicted["failover"]}.items())
        self.assertLessEqual(wanted.items(), {v["name"].split("/")[1]: v["to"] for v in predicted["instances"]}.items())
        self.power_off("n3")
        self.assertEqual({name: self.wait_runs_elsewhere(name, "n3") for name in wanted}, wanted)
        self.assertEqual(self.shown("to-n2")["config"]["volatile.placement"], "n2: set by the placement scriptlet")
        for name in ("refused", "to-n3", "recreated-refused"):
            self.wait_runs_elsewhere(name, "n3")
        self.assertRegex(self.warning(), "targets of 3 instance.*not this one")


class Displacement(WithScriptlet):
    def test_scriptlet_cannot_take_the_only_target_of_another_instance(self):
        self.launch("flexible", "n3", {**TWO_REPLICAS, "cluster.replicas.interval": "1H"})
        self.launch("other", "n3", {**TWO_REPLICAS, "cluster.replicas.interval": "1H"})
        for name in ("flexible", "other"):
            self.wait_for_two_replicas(name)
        for name in ("flexible", "other"):
            self.api.done("PATCH", f"/1.0/instances/{name}", {"config": {"user.placement.group": "pair", "user.placement.rigor": "strict"}})
        self.api.done("PATCH", "/1.0/cluster/members/n2", {"config": {"scheduler.instance": "manual"}})
        self.set_scriptlet("  set_target(candidate_members[-1].server_name)")
        self.power_off("n3")
        self.assertEqual({self.wait_runs_elsewhere(name, "n3") for name in ("flexible", "other")}, {"n1", "n2"})
        self.assertIn("leave no target for other", self.warning())


class StaleReplica(WithScriptlet):
    def test_scriptlet_cannot_prefer_a_stale_replica(self):
        self.launch("db", "n3", {**TWO_REPLICAS, "cluster.replicas.interval": "2s"})
        self.wait_for_two_replicas("db")
        self.set_scriptlet('  set_target("n2")')
        self.member("n2").kill()
        stopped_at = time.monotonic()
        self.shell("db", "echo latest > /data")

        def is_ahead_by_three_intervals():
            asked_at = time.monotonic()
            newest = self.verdict("db")["replicas"][0]
            return newest["member"] == "n1" and asked_at - newest["age_ms"] / 1000 > stopped_at + 6
        wait_for(is_ahead_by_three_intervals, 60, 0.3)
        self.power_off("n3")
        self.cluster.restart(self.member("n2"))
        self.assertEqual(self.wait_runs_elsewhere("db", "n3"), "n1")
        self.assertEqual(self.shell("db", "cat /data"), "latest")
        self.assertIn("Invalid member name: n2", self.warning())


class EndlessScriptlet(WithScriptlet):
    def test_all_instances_fail_over_although_the_scriptlet_loops(self):
        names = [f"c{n}" for n in range(20)]
        for n, name in enumerate(names):
            self.launch(name, "n3", RECREATED if n % 2 else {**PROTECTED, "cluster.replicas.interval": "1H"})
        wait_for(lambda: all(v["possible"] for v in json.loads(self.muster("replica", "list", "--json"))["instances"]), 120, 0.5)
        self.set_scriptlet('  log_warn("looping for ", request.name)\n  for i in range(1 << 30):\n    sorted(range(100000))')
        self.power_off("n3")
        for name in names:
            self.wait_runs_elsewhere(name, "n3")
        self.assertIn(f"targets of {len(names)} instance", self.warning())
        # Each run takes half a second, so the time of a failover or of its preparation suffices for two runs.
        started = {name for name in names for member in self.cluster.members if f"looping for {name}\n" in member.log_text()}
        self.assertIn(len(started), (1, 2))


if __name__ == "__main__":
    unittest.main()
