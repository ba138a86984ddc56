"""Tests that failover predictions stay correct after ordinary administration, and that a failed member returns to service automatically."""
import os
import re
import unittest

from clients import run_in
from hosts import LINK
from lives import Watch
from loopback import ROOT, upload_image, wait_for
from protected import PROTECTED, ProtectedCluster

SLOW_SHUTDOWN = """echo '::shutdown:/bin/sh -c "touch /run/ending; sleep 60"' >> /etc/inittab; kill -HUP 1"""
PORT = {"http": {"type": "proxy", "listen": "tcp:0.0.0.0:80", "connect": "tcp:127.0.0.1:80"}}


class Protection(ProtectedCluster):
    """Each instance on n3 has undergone a different administrative change by the time n3 loses power."""

    def prepare_deleted_image(self):
        fingerprint = upload_image(self.api, self.cluster.folder, "deleted", "2")
        self.launch("imageless", "n3", PROTECTED, image="deleted")
        self.shell("imageless", "echo precious > /data")
        self.wait_protected("imageless")
        self.api.done("DELETE", f"/1.0/images/{fingerprint}")
        self.muster("replica", "sync", "imageless")

    def prepare_group_change(self):
        """Removes the planned failover target from the project's cluster group. Returns the remaining target member."""
        self.api.done("POST", "/1.0/cluster/groups", {"name": "tenant", "members": ["n1", "n2", "n3"]})
        self.api.done("POST", "/1.0/projects", {"name": "p", "config": {
            "features.images": "false", "features.profiles": "false", "restricted": "true", "restricted.cluster.groups": "tenant", **PROTECTED}})
        self.launch("grouped", "n3", project="p")
        allowed = {"n1": "n2", "n2": "n1"}[self.wait_protected("grouped", "p")["to"]]
        self.api.done("PUT", "/1.0/cluster/groups/tenant", {"members": [allowed, "n3"]})
        self.assertIn(self.verdict("grouped", "p")["to"], ("", allowed))
        self.assertEqual(self.wait_protected("grouped", "p")["to"], allowed)
        return allowed

    def prepare_taken_port(self):
        """Occupies an instance's proxy port on its planned failover target. Returns the member on which the port is still free."""
        self.launch("web", "n3", PROTECTED, devices=PORT)
        first = self.wait_protected("web")["to"]
        self.launch("front", first, devices=PORT)
        free = {"n1": "n2", "n2": "n1"}[first]
        self.assertIn(self.verdict("web")["to"], ("", free))
        self.assertEqual(self.wait_protected("web")["to"], free)
        return free

    def check_unprotected_instance_is_reported(self):
        reason = f'the proxy device "http" cannot listen on {LINK}.3 port 8080 there'
        self.assertIn(reason, wait_for(lambda: self.warnings("Instance cannot fail over").get("bound"), 30, 0.3))
        self.assertIn(reason, self.verdict("bound")["why"])
        self.assertIn("Instance cannot fail over", self.muster("status", code=1))
        metrics = self.member("n3").unix().get("/1.0/metrics").body.decode()
        self.assertIn('muster_failover_possible{name="bound",project="default"} 0', metrics)
        self.assertIn('muster_failover_possible{name="web",project="default"} 1', metrics)
        of_project = self.member("n3").unix().get("/1.0/metrics?project=p").body.decode()
        self.assertIn('muster_failover_possible{name="grouped",project="p"}', of_project)
        self.assertNotIn('project="default"', of_project)
        with open(os.path.join(ROOT, "docs/reference/api.md")) as page:
            listed = set(re.findall(r"^\| `failover\.([a-z_.]+)` \|", page.read(), re.M))
        web = next(one for one in self.api.get("/1.0/cluster/overview").metadata["failover"] if one["name"] == "web")
        self.assertEqual({*web, *(f"replicas.{name}" for name in web["replicas"][0])} - {"replicas"}, listed)
        prediction = self.muster("what-if", "--lose", "n3", code=1)
        self.assertRegex(prediction, r"default/web: yes: to n[12], losing up to \d+ s")
        self.assertIn("default/bound: no: ", prediction)

    def begin_slow_operations(self):
        self.api.ask("PUT", "/1.0/instances/restarting/state", {"action": "restart", "timeout": 90})
        self.api.ask("POST", "/1.0/instances/moving?target=n2", {"name": "moving", "migration": True, "live": True})
        for name in ("restarting", "moving"):
            wait_for(lambda one=name: run_in(self.api, one, "test", "-e", "/run/ending")[0] == 0, 60, 0.2)

    def test_instances_fail_over_as_muster_status_predicts_after_administrative_changes(self):
        """Also checks that the failed member returns to service, and that a restore moves its instances back."""
        self.launch("bound", "n3", PROTECTED, devices={"http": {**PORT["http"], "listen": f"tcp:{LINK}.3:8080"}})
        self.launch("plain", "n3", {"boot.autostart": "true"})
        for name in ("restarting", "moving"):
            self.launch(name, "n3", {**PROTECTED, "boot.host_shutdown_timeout": "90"})
            self.shell(name, SLOW_SHUTDOWN)
        self.launch("saved", "n3", PROTECTED)
        self.api.done("POST", "/1.0/instances/saved/backups", {"name": "b0"})
        backup = self.api.get("/1.0/instances/saved/backups/b0/export").body
        self.prepare_deleted_image()
        expected = {("grouped", "p"): self.prepare_group_change(), ("web", "default"): self.prepare_taken_port()}
        self.check_unprotected_instance_is_reported()
        for name in ("restarting", "moving", "saved"):
            self.wait_protected(name)
        self.begin_slow_operations()
        with Watch(self.cluster.members) as watch:
            self.power_off("n3")
            for (name, project), target in expected.items():
                self.assertEqual(self.wait_runs_elsewhere(name, "n3", project), target)
            for name in ("imageless", "restarting", "moving", "saved"):
                self.wait_runs_elsewhere(name, "n3")
            self.assertEqual(self.shell("imageless", "cat /data"), "precious")
            self.assertEqual(self.where("bound")[0], "n3")
            for name in ("restarting", "moving"):
                self.remove(name)
            self.power_on("n3")
            wait_for(lambda: self.member("n3").unix().get("/1.0/instances/plain/state").metadata["status"] == "Running", 30, 0.2)
            self.assertEqual(self.api.get("/1.0/instances/saved/backups/b0/export").body, backup)
            wait_for(lambda: self.member_status("n3") == "Online", 60, 0.5)
            self.assertNotEqual(self.where("saved")[0], "n3")
            self.muster("undelete", "saved-before-failover")
            self.act("saved-before-failover", "start")  # starting the old copy must not block the restore of "saved" to n3
            self.assertEqual(self.change_member("n3", "restore"), "")
            self.assertEqual([self.where(name) for name in ("saved", "web", "imageless", "bound")], [("n3", "Running")] * 4)
        self.assertEqual(watch.twice, set())
        self.assertEqual(self.api.get("/1.0/instances/saved/backups/b0/export").body, backup)
        self.assertEqual(self.change_member("n3", "restore"), "Cluster member is not evacuated")


class RestartedLeader(ProtectedCluster):
    def test_restarted_leader_that_never_reached_the_failed_member_still_fails_over_its_instance(self):
        """The leader must ask n1, which has had contact with n3. n1 is evacuated, so that the restarted n2 becomes the leader."""
        self.assertEqual(self.change_member("n1", "evacuate"), "")
        self.launch("db", "n3", PROTECTED)
        self.wait_protected("db")
        self.member("n2").kill()
        self.power_off("n3")
        self.power_on("n2")
        self.assertEqual(self.wait_runs_elsewhere("db", "n3"), "n2")


class RenamedMember(ProtectedCluster):
    threshold_s = 8

    def test_member_that_is_not_heard_after_its_rename_still_fails_over(self):
        self.launch("db", "n3", PROTECTED)
        self.wait_protected("db")
        self.power_off("n3")
        self.api.done("POST", "/1.0/cluster/members/n3", {"server_name": "renamed"})
        wait_for(lambda: self.where("db") in (("n1", "Running"), ("n2", "Running")), 60, 0.2)


class FailedFailover(ProtectedCluster):
    def test_an_unexpected_failure_during_a_failover_raises_a_warning_until_the_failover_succeeds(self):
        self.launch("db", "n3", PROTECTED)
        target = self.member(self.wait_protected("db")["to"])
        place = os.path.basename(os.readlink(f"{self.member('n3').dir}/containers/db"))
        os.makedirs(f"{target.dir}/containers", exist_ok=True)
        with open(f"{target.dir}/containers/{place}", "x", encoding="ascii") as blocker:  # a file blocks the instance's directory
            self.power_off("n3")
        self.assertIn("its failover has failed", wait_for(lambda: self.warnings("Instance cannot fail over").get("db"), 40, 0.2))
        os.remove(blocker.name)
        self.assertEqual(self.wait_runs_elsewhere("db", "n3"), target.name)
        wait_for(lambda: "its failover has failed" not in self.warnings("Instance cannot fail over").get("db", ""), 30, 0.2)


class TwoMembers(ProtectedCluster):
    count = 2

    def test_enabling_failover_with_only_one_voter_raises_a_warning(self):
        self.launch("db", "n2", PROTECTED)
        self.launch("voter", "n1", PROTECTED)
        self.assertIn("stop their protected instances", wait_for(lambda: self.warnings("Failover needs three voters"), 30)[""])
        self.wait_protected("db")
        self.assertEqual(self.verdict("voter")["why"], "the other voters have no quorum without n1")
        self.assertIn("fenced     default/db", self.muster("what-if", "--lose", "n1", code=2))


if __name__ == "__main__":
    unittest.main()
