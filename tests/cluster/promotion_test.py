"""Tests that replicas stay usable after a member's removal or a second failure, and that an operator can promote them."""
import unittest

from loopback import wait_for
from protected import PROTECTED, ProtectedCluster

BY_HAND = {"cluster.replicas": "1", "cluster.replicas.interval": "1H"}
VOLUMES = "/1.0/storage-pools/default/volumes/custom"


class Removal(ProtectedCluster):
    count = 4

    def replica_members(self, name):
        return [r["member"] for r in self.verdict(name)["replicas"] if r["usable"]]

    def launch_with_data(self, name, **more):
        self.launch(name, "n4", BY_HAND, **more)
        self.shell(name, f"echo {name} > /data; [ ! -d /v ] || echo volume > /v/data")
        wait_for(lambda: self.verdict(name)["replicas"], 30, 0.2)
        self.muster("replica", "sync", name)

    def test_replicas_can_be_promoted_after_the_forced_removal_of_the_instances_member(self):
        self.api.done("POST", f"{VOLUMES}?target=n4", {"name": "own"})
        self.launch_with_data("kept", devices={"v": {"type": "disk", "pool": "default", "source": "own", "path": "/v"}})
        for name in ("undeleted", "chosen"):
            self.launch_with_data(name)
        self.act("undeleted", "stop", force=True)
        self.launch("bare", "n4")
        for name in ("n2", "n3"):
            self.api.done("PATCH", f"/1.0/cluster/members/{name}", {"config": {"scheduler.instance": "manual"}})
        self.launch("survivor", "n1", PROTECTED)
        self.assertEqual(self.wait_protected("survivor")["to"], "n4")
        self.api.done("PATCH", "/1.0/cluster/members/n2", {"config": {"scheduler.instance": "all"}})
        refusal = self.muster("replica", "promote", "chosen", code=1)
        self.assertIn("is not offline", refusal)
        self.assertNotIn("must be powered off", refusal)

        self.power_off("n4")
        self.wait_offline("n4")
        on = self.replica_members("chosen")[0]
        self.assertRegex(self.muster("replica", "promote", "chosen", "--member", on), r"lacks up to \d+ s of writes")
        self.assertEqual((self.where("chosen"), self.shell("chosen", "cat /data")), ((on, "Running"), "chosen"))

        self.assertEqual(self.error_of("DELETE", "/1.0/cluster/members/n4?force=1"), "")
        self.assertEqual(self.api.get("/1.0/instances/bare").status, 404)
        self.assertEqual(set(self.warnings("Instance awaits the promotion of a replica")), {"kept", "undeleted"})
        self.assertIn("muster replica promote kept", self.error_of("PUT", "/1.0/instances/kept/state", {"action": "start"}))
        self.assertEqual(self.error_of("PUT", f"{VOLUMES}/own", {"config": {}}), "")
        self.assertIn("volatile.kept_for", self.api.get(f"{VOLUMES}/own").metadata["config"])
        self.assertIn("set by the server only", self.error_of("PATCH", f"{VOLUMES}/own", {"config": {"volatile.kept_for": "1"}}))
        self.api.done("POST", "/1.0/projects", {"name": "other", "config": {"features.storage.volumes": "false", "features.profiles": "false"}})
        second_user = {"name": "c", "source": {"type": "none"}, "devices": self.shown("kept")["devices"]}
        self.assertIn("an instance in another project", self.error_of("POST", "/1.0/instances?project=other", second_user))
        self.assertIn("only copy of its volumes", self.error_of("DELETE", "/1.0/instances/kept"))
        self.assertIn("muster replica promote kept", self.error_of("PUT", "/1.0/instances/kept", {**self.shown("kept"), "devices": {}}))
        self.assertIn("default/undeleted", self.muster("undelete"))
        self.muster("replica", "promote", "kept")
        self.assertEqual(self.shell("kept", "cat /data /v/data").split(), ["kept", "volume"])
        self.muster("undelete", "undeleted")
        self.assertEqual(self.where("undeleted")[1], "Stopped")
        self.act("undeleted", "start")
        self.assertEqual(self.shell("undeleted", "cat /data"), "undeleted")
        self.assertEqual(self.warnings("Instance awaits the promotion of a replica"), {})
        self.assertEqual(self.wait_protected("survivor")["to"], "n2")


class ConflictingVolumes(ProtectedCluster):
    def test_no_volume_is_lost_if_the_replica_member_uses_its_name(self):
        def disk(source, **more):
            return {"type": "disk", "pool": "default", "source": source, "path": f"/{source}", **more}
        self.api.done("PATCH", "/1.0/cluster/members/n2", {"config": {"scheduler.instance": "manual"}})
        for name, member in (("twin", "n3"), ("named", "n3"), ("real", "n1")):
            self.api.done("POST", f"{VOLUMES}?target={member}", {"name": name})
        self.launch("db", "n3", BY_HAND, devices={"a": disk("twin"), "b": disk("named"), "c": disk("real", required="false")})
        self.shell("db", "echo one > /twin/data; echo two > /named/data")
        wait_for(lambda: self.verdict("db")["replicas"], 30, 0.2)
        self.muster("replica", "sync", "db")
        self.power_off("n3")
        self.api.done("POST", f"{VOLUMES}?target=n1", {"name": "twin"})
        self.launch("reader", "n1", devices={"b": disk("named", required="false")}, start=False)
        self.wait_offline("n3")
        self.assertIn('has another storage volume named "twin"', self.error_of("DELETE", "/1.0/cluster/members/n3?force=1"))
        self.api.done("POST", f"{VOLUMES}/twin?target=n1", {"name": "other"})
        self.assertEqual(self.error_of("DELETE", "/1.0/cluster/members/n3?force=1"), "")
        found = self.api.ask("POST", "/internal/recover/validate", {"pools": [{"name": "default"}]}).metadata
        self.assertFalse(found["UnknownVolumes"])
        self.assertEqual(self.error_of("POST", f"{VOLUMES}/named/snapshots", {"name": "s"}),
                         'Storage volume "named" exists only in the replicas of an instance whose cluster member was removed. '
                         'An administrator must run "muster replica promote" for that instance')
        copy = {"name": "copy", "source": {"type": "copy", "source": "db"}}
        self.assertIn("muster replica promote db", self.error_of("POST", "/1.0/instances", copy))
        self.muster("replica", "promote", "db")
        self.assertEqual(self.shell("db", "cat /twin/data /named/data").split(), ["one", "two"])


class HealOnRequest(ProtectedCluster):
    def test_manual_failover_moves_replicated_instances_and_names_those_without_a_replica(self):
        self.configure({"cluster.healing_failback": "true"})
        self.launch("stopped", "n3", PROTECTED)
        self.launch("bare", "n3")
        self.api.done("POST", "/1.0/profiles", {"name": "late"})
        self.launch("attached", "n3", BY_HAND, profiles=["default", "late"])
        self.launch("twice", "n3", {**PROTECTED, "cluster.replicas": "2"})
        self.shell("stopped", "echo precious > /data")
        self.act("stopped", "stop", force=True)
        for name in ("stopped", "attached"):
            wait_for(lambda one=name: self.verdict(one)["replicas"], 30, 0.2)
            self.muster("replica", "sync", name)
        self.api.done("POST", f"{VOLUMES}?target=n3", {"name": "late"})
        wait_for(lambda: [r["usable"] for r in self.verdict("twice")["replicas"]] == [True, True], 60, 0.3)
        self.wait_protected("twice")
        self.power_off("n3")
        self.wait_runs_elsewhere("twice", "n3")
        self.wait_offline("n3")
        self.attach_late_volume()

        error = self.change_member("n3", "evacuate", "heal")
        self.assertIn("default/bare: it has no replicas", error)
        self.assertNotIn("default/stopped", error)
        wait_for(lambda: self.where("stopped") in (("n1", "Stopped"), ("n2", "Stopped")), 30, 0.2)
        self.wait_runs_elsewhere("attached", "n3")
        self.assertEqual(self.shown("attached")["devices"]["v"], {"type": "none"})
        self.assertIn("Detached volumes: late", self.warnings("Instance went on from a replica")["attached"])
        self.act("stopped", "start")
        self.assertEqual(self.shell("stopped", "cat /data"), "precious")

        self.power_on("n3")
        wait_for(lambda: self.member_status("n3") == "Online", 90, 0.5)
        self.assertEqual([self.where(name) for name in ("twice", "stopped")], [("n3", "Running")] * 2)

    def attach_late_volume(self):
        """Attaches a volume through a profile while the instance's member is down, so that no replica contains the volume."""
        self.error_of("PATCH", "/1.0/profiles/late", {"devices": {"v": {"type": "disk", "pool": "default", "source": "late", "path": "/v"}}})


class LostBeforeOffline(ProtectedCluster):
    def test_manual_failover_is_accepted_as_soon_as_the_member_is_lost(self):
        self.configure({"cluster.offline_threshold": "300"})
        for name, config in (("automatic", PROTECTED), ("manual", BY_HAND)):
            self.launch(name, "n3", config)
            wait_for(lambda: self.verdict(name)["replicas"], 30, 0.2)
            self.muster("replica", "sync", name)
        self.wait_protected("automatic")
        self.power_off("n3")
        self.wait_runs_elsewhere("automatic", "n3")
        self.assertEqual(self.change_member("n3", "evacuate", "heal"), "")
        self.wait_runs_elsewhere("manual", "n3")


class Rejoin(ProtectedCluster):
    def test_reset_and_rejoined_server_recovers_local_files_that_are_newer_than_the_replica(self):
        self.api.done("POST", f"{VOLUMES}?target=n3", {"name": "own"})
        self.launch("db", "n3", BY_HAND, devices={"v": {"type": "disk", "pool": "default", "source": "own", "path": "/v"}})
        wait_for(lambda: self.verdict("db")["replicas"], 30, 0.2)
        self.muster("replica", "sync", "db")
        self.shell("db", "echo newest > /data; echo newest > /v/data")
        self.api.done("POST", f"{VOLUMES}?target=n3", {"name": "gone"})
        self.launch("promoted", "n3", BY_HAND, devices={"v": {"type": "disk", "pool": "default", "source": "gone", "path": "/v"}})
        wait_for(lambda: self.verdict("promoted")["replicas"], 30, 0.2)
        self.muster("replica", "sync", "promoted")
        server = self.member("n3")
        self.power_off("n3")
        server.boot().run(*server.muster_command("reset", "--yes", "--stop-containers"))
        self.wait_offline("n3")
        self.muster("replica", "promote", "promoted")
        server.start("--join", self.muster("token", "n3", "--replace").split()[0]).wait_ready(60)
        wait_for(lambda: self.warnings("Instance awaits the promotion of a replica"))
        self.api.done("POST", "/1.0/instances/db", {"name": "renamed"})
        self.api.done("PATCH", "/1.0/instances/renamed", {"config": {"user.note": "edited"}})
        self.launch("db", "n1")

        def recover():
            return server.unix(60).ask("POST", "/internal/recover/import", {"pools": [{"name": "default"}]}).json.get("error", "")
        wait_for(lambda: recover() == "" and self.api.get("/1.0/instances/promoted-before-failover").status == 200, 30, 0.5)
        self.assertEqual(self.shown("renamed")["config"]["user.note"], "edited")
        self.act("renamed", "start")
        self.assertEqual((self.where("renamed")[0], self.shell("renamed", "cat /data /v/data").split()), ("n3", ["newest"] * 2))
        self.assertEqual(sorted((v["name"], v["location"]) for v in self.api.get(f"{VOLUMES}?recursion=1").metadata),
                         [("gone", self.where("promoted")[0]), ("gone-before-failover", "n3"), ("own", "n3")])


class SecondLoss(ProtectedCluster):
    count = 5

    def test_second_failover_uses_a_replica_that_was_synced_before_the_first_failover(self):
        for name in ("n1", "n2"):
            self.api.done("PATCH", f"/1.0/cluster/members/{name}", {"config": {"scheduler.instance": "manual"}})
        self.configure({"cluster.max_voters": "5"})
        self.cluster.wait_voters(5)
        self.launch("db", "n5", {**PROTECTED, "cluster.replicas": "2"})
        self.shell("db", "echo precious > /data")
        wait_for(lambda: len(self.verdict("db")["replicas"]) == 2, 30, 0.2)
        self.muster("replica", "sync", "db")
        self.wait_protected("db")
        self.power_off("n4")
        self.power_off("n5")
        self.assertEqual(self.wait_runs_elsewhere("db", "n5"), "n3")
        self.power_off("n3")
        self.power_on("n4")
        self.assertEqual(self.wait_runs_elsewhere("db", "n3"), "n4")
        self.assertEqual(self.shell("db", "cat /data"), "precious")


if __name__ == "__main__":
    unittest.main()
