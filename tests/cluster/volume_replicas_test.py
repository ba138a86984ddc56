"""Tests that the last complete replica of a root disk or volume stays listed and usable, whatever happens to the instance."""
import contextlib
import glob
import http.client
import json
import time
import unittest

from loopback import upload_image, wait_for
from protected import ProtectedCluster

BY_HAND = {"cluster.replicas": "1", "cluster.replicas.interval": "1H"}


class WithVolumes(ProtectedCluster):
    """Instances run on n3, and their replicas are on n1. Each test gets a new cluster."""
    driver = "dir"

    @classmethod
    def setUpClass(cls):
        pass

    def setUp(self):
        super().setUpClass()
        self.addCleanup(self.doClassCleanups)
        for member in self.cluster.members:
            config = {"size": "1GiB"} if self.driver == "btrfs" else {}
            self.api.done("POST", f"/1.0/storage-pools?target={member.name}", {"name": "p", "driver": self.driver, "config": config})
        self.api.done("POST", "/1.0/storage-pools", {"name": "p", "driver": self.driver})
        self.api.done("PATCH", "/1.0/profiles/default", {"devices": {"root": {"type": "disk", "path": "/", "pool": "p"}}})
        self.api.done("PATCH", "/1.0/cluster/members/n2", {"config": {"scheduler.instance": "manual"}})

    def volume(self, name="", query=""):
        return f"/1.0/storage-pools/p/volumes/custom{name and '/' + name}{query}"

    def disks(self, *names, **more):
        return {name: {"type": "disk", "pool": "p", "source": name, "path": f"/{name}", **more} for name in names}

    def launch_with(self, name, *volumes, **more):
        """Writes each volume's name to its file "state", and syncs the replica."""
        for volume in volumes:
            self.api.done("POST", self.volume(query="?target=n3"), {"name": volume})
        self.launch(name, "n3", BY_HAND, **(more or {"devices": self.disks(*volumes)}))
        self.shell(name, "; ".join(f"echo {one} > /{one}/state" for one in ("root", *volumes)))
        self.sync(name)

    def sync(self, name):
        wait_for(lambda: self.verdict(name)["replicas"], 30, 0.2)
        self.muster("replica", "sync", name)

    def set_devices(self, name, devices):
        self.api.done("PUT", f"/1.0/instances/{name}", {**self.shown(name), "devices": devices})

    def kept_volumes(self):
        return {one["name"]: one for one in json.loads(self.muster("replica", "list", "--json"))["volumes"]}

    def wait_kept(self, *names):
        def have_ages():
            found = self.kept_volumes()
            return all(f"p/{name}" in found and "age_ms" in found[f"p/{name}"]["replicas"][0] for name in names) and found
        return wait_for(have_ages, 60, 0.5)

    def kept_directories(self):
        return glob.glob(f"{self.cluster[0].root}{self.cluster[0].dir}/storage-pools/p/replicas/v*")

    def state_of(self, volume):
        return self.api.get(self.volume(volume, "/files?path=/state")).body.decode().strip()

    def lose_n3(self):
        self.power_off("n3")
        self.wait_offline("n3")

    def restart_with_fault(self, name, point):
        member = self.member(name)
        member.kill()
        member.start(env={"MUSTER_TEST_FAULT": point}).wait_ready()
        wait_for(lambda: name in self.cluster.online(), 60, 0.2)
        return member


class InDirPools(WithVolumes):
    def test_replicas_outlive_detaching_the_volume_and_deleting_its_instance(self):
        self.launch_with("db", "detached", "unsynced")
        self.launch_with("gone", "orphaned")
        self.api.done("POST", self.volume("detached", "/snapshots"), {"name": "synced"})
        self.shell("db", "echo newer > /detached/state")
        self.sync("db")
        synced = time.monotonic()
        self.set_devices("db", self.disks("unsynced"))
        self.sync("db")
        self.api.done("POST", self.volume("detached", "/snapshots"), {"name": "late"})
        self.remove("gone")
        age_s = self.wait_kept("detached", "orphaned")["p/detached"]["replicas"][0]["age_ms"] / 1000
        self.assertAlmostEqual(age_s, time.monotonic() - synced, delta=10)
        self.assertIn("is not offline", self.muster("replica", "promote", "p/detached", code=1))
        self.assertIn("promote that instance", self.muster("replica", "promote", "p/unsynced", code=1))

        self.lose_n3()
        self.muster("replica", "promote", "p/detached")
        self.assertEqual((self.state_of("detached"), self.api.get(self.volume("detached")).metadata["location"]), ("newer", "n1"))
        self.assertEqual([url.rsplit("/")[-1] for url in self.api.get(self.volume("detached", "/snapshots")).metadata], ["synced"])
        self.api.done("PUT", self.volume("detached"), {"restore": "synced"})
        self.assertEqual(self.state_of("detached"), "detached")

        self.assertEqual(self.error_of("DELETE", "/1.0/cluster/members/n3?force=1"), "")
        self.assertEqual(set(self.warnings("Storage volume awaits the promotion of a replica")), {"orphaned"})
        self.assertIn("muster replica promote p/orphaned", self.error_of("POST", self.volume("orphaned", "/snapshots"), {"name": "s"}))
        self.assertIn("Only replicas", self.muster("replica", "drop", "p/orphaned", code=1))
        self.muster("replica", "promote", "p/orphaned")
        self.muster("replica", "promote", "db")
        self.assertEqual([self.state_of(name) for name in ("orphaned", "unsynced")], ["orphaned", "unsynced"])
        self.assertEqual((self.kept_volumes(), self.kept_directories()), ({}, []))

    def test_move_to_the_only_replica_member_ends_with_a_complete_replica(self):
        self.launch_with("db", "data")
        for target in ("n1", "n3"):
            self.assertEqual(self.error_of("POST", f"/1.0/instances/db?target={target}", {"migration": True, "live": True}), "")
        self.lose_n3()
        self.muster("replica", "promote", "db")
        self.assertEqual(self.shell("db", "cat /root/state /data/state").split(), ["root", "data"])

    def move_stopped(self, name, target):
        self.assertEqual(self.error_of("POST", f"/1.0/instances/{name}?target={target}", {"migration": True}), "")

    def launch_stopped_on_n1(self, name, volume):
        """The instance has 8 MiB in its volume, and a complete replica on n3."""
        self.launch_with(name, volume)
        self.shell(name, f"dd if=/dev/urandom of=/{volume}/table bs=1M count=8 2>/dev/null")
        self.act(name, "stop", force=True)
        self.move_stopped(name, "n1")
        self.sync(name)

    def marks_on_n1(self):
        return glob.glob(f"{self.cluster[0].root}{self.cluster[0].dir}/storage-pools/p/trash/*/unreplicated")

    def test_move_of_a_stopped_instance_waits_for_the_next_replica(self):
        self.launch_stopped_on_n1("db", "data")
        self.configure({"cluster.sync_bandwidth": "16Mbit"})
        self.move_stopped("db", "n3")
        self.lose_n3()
        wait_for(lambda: not self.marks_on_n1(), 60, 0.5)
        self.assertNotIn("db-before-move", self.muster("undelete"))
        self.muster("replica", "promote", "db")
        self.assertEqual(self.state_of("data"), "data")

    def lose_new_owner_before_its_first_sync(self):
        self.launch_stopped_on_n1("db", "data")
        self.set_devices("db", self.disks("data", dependent="true"))
        self.api.done("POST", "/1.0/instances/db/snapshots", {"name": "early"})
        self.api.done("POST", self.volume("data", "/files?path=/state"), "newest")
        self.sync("db")
        # No other server reaches this address. A bandwidth limit would not delay the tiny sync that follows a move on btrfs.
        self.api.done("PATCH", "/1.0?target=n1", {"config": {"cluster.transfer_address": "127.0.0.1:8445"}})
        self.api.ask("POST", "/1.0/instances/db?target=n3", {"migration": True})
        wait_for(lambda: len(self.marks_on_n1()) == 3, 60)  # the root disk, the volume and the volume's snapshot
        self.assertNotIn("db-before-move", self.muster("undelete"))
        self.lose_n3()

    def test_former_files_are_promoted_if_the_new_owner_is_lost_before_its_first_sync(self):
        self.lose_new_owner_before_its_first_sync()
        self.muster("replica", "promote", "db")
        self.assertEqual(self.shell("db", "cat /root/state /data/state").split(), ["root", "newest"])
        self.assertEqual(self.api.get("/1.0/instances/db/snapshots").metadata, ["/1.0/instances/db/snapshots/early"])

    def test_former_files_are_undeleted_if_the_new_owner_is_lost_before_its_first_sync(self):
        self.lose_new_owner_before_its_first_sync()
        self.muster("undelete", "db-before-move")
        self.act("db-before-move", "start")
        self.assertEqual(self.shell("db-before-move", "cat /root/state /data/state").split(), ["root", "newest"])
        self.api.done("PUT", "/1.0/instances/db-before-move", {"restore": "early"})
        self.assertEqual(self.state_of("data-before-move"), "data")

    def test_deletion_right_after_a_move_releases_the_former_files(self):
        self.launch_stopped_on_n1("db", "data")
        self.configure({"cluster.sync_bandwidth": "1Mbit"})
        self.api.ask("POST", "/1.0/instances/db?target=n3", {"migration": True})
        wait_for(lambda: len(self.marks_on_n1()) == 2, 60)
        wait_for(lambda: not self.error_of("DELETE", "/1.0/instances/db"), 60, 0.5)
        wait_for(lambda: not self.marks_on_n1(), 60, 0.5)

    def test_former_files_are_undeleted_if_the_new_owner_never_confirms_the_volume(self):
        self.launch_stopped_on_n1("db", "data")
        former = self.restart_with_fault("n1", "move.after_record")
        type(self).api = former.unix(90)
        with contextlib.suppress(OSError, http.client.HTTPException):
            for _ in range(30):  # a member that has just restarted may refuse the move
                print("the move ended with:", self.error_of("POST", "/1.0/instances/db?target=n3", {"migration": True}))
                time.sleep(1)
        wait_for(lambda: not former.is_running(), 60)
        wait_for(lambda: self.cluster[1].unix(60).get("/1.0/instances/db/files?path=/root/state").status == 200, 60, 0.2)
        self.power_off("n3")
        self.cluster.restart(former)
        type(self).api = former.unix(90)
        wait_for(lambda: "db-before-move" in former.muster("undelete").stdout, 90, 0.5)
        self.muster("undelete", "db-before-move")
        self.act("db-before-move", "start")
        self.assertEqual(self.shell("db-before-move", "cat /root/state /data/state").split(), ["root", "data"])

    def test_replica_from_before_a_rebuild_is_promoted_with_its_image(self):
        self.launch_with("db", "data")
        before = self.shown("db")["config"]["volatile.base_image"]
        upload_image(self.api, self.cluster.folder, "next", "2")
        self.act("db", "stop", force=True)
        owner = self.restart_with_fault("n3", "remake.after_record")
        self.api.ask("POST", "/1.0/instances/db/rebuild", {"source": {"type": "image", "alias": "next"}})
        wait_for(lambda: not owner.is_running(), 60)
        self.api.done("DELETE", f"/1.0/images/{before}")
        self.lose_n3()
        self.assertEqual([(one["lineage"], one["usable"]) for one in self.verdict("db")["replicas"]], [("outdated", True)])
        self.muster("replica", "promote", "db")
        self.assertEqual(self.shell("db", "cat /root/state /data/state").split(), ["root", "data"])
        self.assertEqual(self.shown("db")["config"]["volatile.base_image"], before)


class InBtrfsPools(InDirPools):
    driver = "btrfs"


class Rules(WithVolumes):
    def test_devices_that_prevent_syncs_keep_the_existing_replicas(self):
        self.launch_with("shared", "data")
        self.launch_with("local")
        self.launch("viewer", "n3", devices=self.disks("data", readonly="true"), start=False)
        self.set_devices("local", {"host": {"type": "disk", "source": "/usr/share", "path": "/host", "readonly": "true"}})
        time.sleep(12)  # the leader reviews the replica members
        self.lose_n3()
        self.muster("replica", "promote", "local")
        self.assertEqual(self.error_of("DELETE", "/1.0/cluster/members/n3?force=1"), "")
        self.muster("replica", "promote", "shared")
        self.assertEqual(self.shell("shared", "cat /root/state /data/state").split(), ["root", "data"])
        self.assertEqual(self.shell("local", "cat /root/state"), "root")

    def test_kept_replica_goes_only_on_request_or_after_a_newer_sync(self):
        self.launch_with("db", "attached", "dropped", "deleted", "unwanted")
        self.set_devices("db", self.disks("unwanted"))
        self.wait_kept("attached", "dropped", "deleted")
        self.assertEqual(len(self.kept_directories()), 3)
        self.set_devices("db", self.disks("attached", "unwanted"))
        self.muster("replica", "drop", "p/dropped")
        self.api.done("DELETE", self.volume("deleted"))
        wait_for(lambda: not self.kept_volumes() and not self.kept_directories(), 60, 0.5)
        self.api.done("PATCH", "/1.0/instances/db", {"config": {"cluster.replicas": "0"}})
        wait_for(lambda: not self.verdict("db")["replicas"], 30, 0.5)
        self.assertIn("has no replicas", self.muster("replica", "list", "p/unwanted", code=1))

    def test_kept_replica_survives_a_move_of_its_volume_to_another_pool(self):
        self.launch_with("db", "moved")
        self.set_devices("db", {})
        self.wait_kept("moved")
        self.api.done("POST", self.volume("moved"), {"name": "moved", "pool": "default"})
        self.lose_n3()
        self.muster("replica", "promote", "default/moved")
        self.assertEqual(self.state_of("moved"), "moved")

    def test_clash_of_names_at_a_forced_removal_loses_no_volume(self):
        for name in ("data", "spare"):
            self.api.done("POST", self.volume(query="?target=n3"), {"name": name})
        self.api.done("POST", "/1.0/profiles", {"name": "store", "devices": self.disks("data")})
        self.launch("db", "n3", BY_HAND, profiles=["default", "store"], devices=self.disks("spare"))
        self.shell("db", "echo data > /data/state; echo spare > /spare/state")
        self.sync("db")
        self.lose_n3()
        self.api.done("POST", self.volume(query="?target=n1"), {"name": "data"})
        self.assertIn('another storage volume named "data"', self.error_of("DELETE", "/1.0/cluster/members/n3?force=1"))
        self.api.done("POST", self.volume("data", "?target=n1"), {"name": "other"})
        self.assertEqual(self.api.get("/1.0/profiles/store").metadata["devices"], self.disks("data"))
        self.assertEqual(self.error_of("DELETE", "/1.0/cluster/members/n3?force=1"), "")
        self.muster("replica", "promote", "db")
        self.assertEqual(self.shell("db", "cat /data/state /spare/state").split(), ["data", "spare"])

    def test_volume_that_a_profile_loses_while_its_member_is_down_is_kept_through_the_failover(self):
        self.api.done("POST", self.volume(query="?target=n3"), {"name": "data"})
        self.api.done("POST", "/1.0/profiles", {"name": "store", "devices": self.disks("data")})
        self.launch("db", "n3", BY_HAND, profiles=["default", "store"])
        self.shell("db", "echo data > /data/state")
        self.sync("db")
        self.lose_n3()
        self.api.ask("PUT", "/1.0/profiles/store", {"devices": {}})
        self.muster("replica", "promote", "db")
        self.api.done("POST", self.volume(query="?target=n1"), {"name": "data"})
        self.assertEqual(self.error_of("DELETE", "/1.0/cluster/members/n3?force=1"), "")
        self.assertIn('renamed from "data"', self.warnings("Storage volume awaits the promotion of a replica")["data-replica"])
        holder = self.restart_with_fault("n1", "volume_promotion.after_record")
        holder.muster("replica", "promote", "p/data-replica")
        wait_for(lambda: not holder.is_running(), 60)
        self.cluster.restart(holder)
        type(self).api = holder.unix(90)
        wait_for(lambda: self.state_of("data-replica") == "data", 60, 0.5)

    def test_interrupted_recovery_of_the_former_owner_keeps_the_replica(self):
        self.launch_with("db")
        self.shell("db", "echo newest > /root/state")
        server = self.member("n3")
        self.power_off("n3")
        server.boot().run(*server.muster_command("reset", "--yes", "--stop-containers"))
        self.wait_offline("n3")
        server.start("--join", self.muster("token", "n3", "--replace").split()[0]).wait_ready(60)
        for point in ("recovery.before_instance_record", "recovery.after_instance_record"):
            self.restart_with_fault("n3", point)

            def has_crashed():
                with contextlib.suppress(OSError, http.client.HTTPException):
                    server.unix(60).ask("POST", "/internal/recover/import", {"pools": [{"name": "p"}]})
                return not server.is_running()
            wait_for(has_crashed, 60, 0.5)
            self.assertEqual([one["member"] for one in self.verdict("db")["replicas"] if one["usable"]], ["n1"])
        self.cluster.restart(server)
        wait_for(lambda: self.where("db") == ("n3", "Stopped"), 60, 0.5)
        self.act("db", "start")
        self.assertEqual(self.shell("db", "cat /root/state"), "newest")
        self.sync("db")

    def test_disk_is_dependent_again_only_on_request_or_with_its_volume_from_a_backup(self):
        for name in ("whole", "part", "released"):
            self.api.done("POST", self.volume(query="?target=n3"), {"name": name})
            self.launch(name, "n3")
            self.set_devices(name, self.disks(name, dependent="true"))
        self.muster("vault", "create", "nas", "whole", "part", "released", "--to", f"{self.cluster.folder}/nas", "--every", "never", "--check", "never")
        self.muster("vault", "run", "nas")
        self.set_devices("released", self.disks("released"))
        server = self.member("n3")
        self.power_off("n3")
        server.lose_data_dir()
        self.wait_offline("n3")
        server.start("--join", self.muster("token", "n3", "--replace").split()[0]).wait_ready(60)
        wait_for(lambda: self.api.get("/1.0/storage-pools/p/resources?target=n3").status == 200, 60, 0.5)

        def dependence(name):
            return self.shown(name)["devices"][name].get("dependent"), self.api.get(self.volume(name)).metadata["config"].get("dependent")
        for name in ("whole", "released"):
            self.muster("vault", "restore", "nas", name)
        self.assertEqual((dependence("whole"), dependence("released")), (("true", "true"), (None, None)))
        self.muster("vault", "restore", "nas", "p/part", "--target", "n3")
        self.assertIn("does not depend on the instance", self.error_of("PUT", "/1.0/instances/part", self.shown("part")))
        self.set_devices("part", self.disks("part"))
        self.set_devices("part", self.disks("part", dependent="true"))
        self.assertEqual(dependence("part"), ("true", "true"))

    def test_volume_is_not_promoted_while_an_instance_may_write_to_it(self):
        self.launch_with("db", "data")
        self.remove("db")
        self.wait_kept("data")
        self.launch("user", "n3", devices=self.disks("data"))
        self.member("n3").kill()
        self.wait_offline("n3")
        self.assertIn('"user" may still write', self.muster("replica", "promote", "p/data", code=1))
        self.power_off("n3")
        self.assertEqual(self.error_of("DELETE", "/1.0/cluster/members/n3?force=1"), "")
        self.muster("replica", "promote", "p/data")
        self.assertEqual(self.state_of("data"), "data")

    def test_move_does_not_exchange_a_volume_for_another_of_the_same_name(self):
        self.api.done("POST", self.volume(query="?target=n1"), {"name": "data"})
        self.api.done("POST", self.volume(query="?target=n3"), {"name": "data"})
        self.launch("web", "n3", {"cluster.healing": "recreate"}, devices=self.disks("data"))
        move = ("POST", "/1.0/instances/web?target=n1", {"migration": True, "live": True})
        self.assertIn("without the instance's data", self.error_of(*move))
        self.assertIn("without the instance's data", wait_for(lambda: self.verdict("web")["why"]))
        for member in ("n1", "n3"):
            self.assertEqual(self.where("web"), ("n3", "Running"))
            self.api.done("PATCH", self.volume("data", f"?target={member}"), {"config": {"cluster.interchangeable": "true"}})
        self.assertEqual(self.wait_protected("web")["to"], "n1")
        self.assertEqual((self.error_of(*move), self.where("web")), ("", ("n1", "Running")))


if __name__ == "__main__":
    unittest.main()
