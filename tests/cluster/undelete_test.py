"""Tests that `muster undelete` restores deleted instances and volumes, whichever member stored them."""
import concurrent.futures
import contextlib
import fcntl
import glob
import os
import unittest

from holding import Holding, content, directory_of
from loopback import upload_image, wait_for

VOLUMES = "/1.0/storage-pools/default/volumes/custom"


class Undelete(Holding):
    count = 2

    def undelete(self, *arguments: str) -> str:
        done = self.member.muster("undelete", *arguments, timeout=60)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def make_pool(self) -> None:
        for name in ("n1", "n2"):
            self.client().done("POST", f"/1.0/storage-pools?target={name}", {"name": "p2", "driver": "dir"})
        self.client().done("POST", "/1.0/storage-pools", {"name": "p2", "driver": "dir"})

    def test_instances_and_volumes_are_undeleted_with_snapshots_and_backups(self) -> None:
        client = self.client()
        self.assertIn("nothing was deleted", self.undelete())
        for name in ("c1", "c1", "c2"):  # c1 is deleted twice, and undelete picks the newest instance of that name
            self.launch(name, target="n2", config={"user.which": name})
            self.write_file(name)
            client.done("POST", f"/1.0/instances/{name}/snapshots", {"name": "s"})
            client.done("POST", f"/1.0/instances/{name}/backups", {"name": "b"})
            self.stop(name)
            client.done("DELETE", f"/1.0/instances/{name}")
        client.done("POST", f"{VOLUMES}?target=n2", {"name": "v", "config": {"user.a": "b"}})
        client.done("POST", f"{VOLUMES}/v/snapshots", {"name": "t"})
        client.done("POST", f"{VOLUMES}/v/backups", {"name": "b"})
        client.done("DELETE", f"{VOLUMES}/v")
        self.assertEqual(self.undelete().count("on n2"), 4)
        self.assertIn("c1 was restored on n2, stopped", self.undelete("c1"))
        client.done("PUT", "/1.0/instances/c1/state", {"action": "start"})
        self.check_file("c1")
        self.assertEqual([s["name"] for s in client.get("/1.0/instances/c1/snapshots?recursion=1").metadata], ["s"])
        refused = self.member.muster("undelete", "c1", timeout=60)
        self.assertIn("another instance named", refused.stderr)
        self.assertIn("volume v was restored", self.undelete("v", "--type", "volume"))
        self.assertEqual(client.get(f"{VOLUMES}/v").metadata["config"]["user.a"], "b")
        wait_for(lambda: len(client.get(f"{VOLUMES}/v/snapshots").metadata) == 1)
        for path in ("/1.0/instances/c1", f"{VOLUMES}/v"):
            self.assertEqual(len(client.get(path + "/backups").metadata), 1, path)
            self.assertEqual(client.get(path + "/backups/b/export").status, 200)
        self.assertIn("Run muster undelete for a list", self.member.muster("undelete", "c9").stderr)

    def test_ephemeral_instance_is_undeleted_after_its_stop(self) -> None:
        for name, end in (("e1", {"force": True}), ("e2", {"timeout": 30})):
            self.launch(name, ephemeral=True)
            self.write_file(name)
            self.assertIsNone(self.change(name, "stop", **end))
            self.assertIn(name, self.undelete(name))
            self.client().done("PUT", f"/1.0/instances/{name}/state", {"action": "start"})
            self.check_file(name)

    def test_instance_that_never_ran_is_undeleted(self) -> None:
        self.client().done("POST", "/1.0/instances", {"name": "n", "source": {"type": "image", "alias": "tiny"}})
        self.client().done("DELETE", "/1.0/instances/n")
        self.undelete("n")
        self.assertIsNone(self.change("n", "start"))

    def test_instance_is_undeleted_after_its_image_was_deleted(self) -> None:
        client = self.client()
        self.launch("c1")
        self.write_file("c1")
        self.stop("c1")
        client.done("DELETE", "/1.0/instances/c1")
        client.done("DELETE", f"/1.0/images/{self.image}")
        wait_for(lambda: not os.path.exists(f"{self.member.dir}/images/{self.image}"))
        self.undelete("c1")
        client.done("PUT", "/1.0/instances/c1/state", {"action": "start"})
        self.check_file("c1")

    def test_restored_or_moved_volume_is_not_listed_as_deleted(self) -> None:
        client = self.client()
        self.make_pool()
        client.done("POST", f"{VOLUMES}?target=n1", {"name": "v"})
        client.done("POST", f"{VOLUMES}/v/snapshots", {"name": "s"})
        client.done("PUT", f"{VOLUMES}/v", {"restore": "s"})
        client.done("POST", f"{VOLUMES}/v", {"name": "v", "pool": "p2"})
        moved = VOLUMES.replace("default", "p2")
        client.done("POST", f"{moved}/v?target=n2", {"name": "v", "migration": True, "source": {"location": "n1"}})
        self.assertIn("nothing was deleted", self.undelete())
        client.done("DELETE", f"{moved}/v")
        self.assertEqual(self.undelete().count("volume"), 1)
        self.assertIn("volume v was restored on n2", self.undelete("v"))

    def test_contents_of_a_deleted_pool_can_be_undeleted(self) -> None:
        client = self.client()
        root = {"root": {"type": "disk", "path": "/", "pool": "p2"}}
        self.make_pool()
        client.done("POST", VOLUMES.replace("default", "p2"), {"name": "v"})
        self.launch("c1", devices=root)
        self.write_file("c1")
        self.stop("c1")
        client.done("DELETE", "/1.0/instances/c1")
        client.done("DELETE", VOLUMES.replace("default", "p2") + "/v")
        client.done("DELETE", "/1.0/storage-pools/p2")
        self.undelete("v")
        self.assertEqual(client.get(f"{VOLUMES}/v").status, 200)
        self.undelete("c1")
        self.assertEqual(client.get("/1.0/instances/c1").metadata["devices"]["root"]["pool"], "default")
        client.done("PUT", "/1.0/instances/c1/state", {"action": "start"})
        self.check_file("c1")

    def test_undelete_that_was_refused_for_a_quota_or_a_missing_project_succeeds_after_the_cause_is_removed(self) -> None:
        client = self.client()
        client.done("POST", "/1.0/projects", {"name": "small", "config": {"limits.disk": "300MiB"}})
        for name, size in (("v", "200MiB"), ("w", "190MiB")):
            client.done("POST", f"{VOLUMES}?project=small", {"name": name, "config": {"size": size}})
            if name == "v":
                client.done("DELETE", f"{VOLUMES}/v?project=small")
        for _ in range(2):
            refused = self.member.muster("undelete", "v", "--project", "small", timeout=60)
            self.assertIn("Reached maximum aggregate value", refused.stderr)
        client.done("DELETE", f"{VOLUMES}/w?project=small")
        self.assertIn("volume v was restored", self.undelete("v", "--project", "small"))
        client.done("DELETE", f"{VOLUMES}/v?project=small")
        client.done("DELETE", "/1.0/projects/small")
        for _ in range(2):
            refused = self.member.muster("undelete", "v", "--project", "small", timeout=60)
            self.assertIn('Project "small" is missing', refused.stderr)
        client.done("POST", "/1.0/projects", {"name": "small"})
        self.assertIn("volume v was restored", self.undelete("v", "--project", "small"))

    def test_instance_that_was_moved_before_its_deletion_is_undeleted_with_its_last_files(self) -> None:
        client = self.client()
        self.make_pool()
        for name, query, move in (("m1", "", {"pool": "p2"}), ("m2", "?target=n2", {})):
            url = f"/1.0/instances/{name}"
            self.launch(name, target="n1")
            self.stop(name)
            client.done("POST", url + query, {"name": name, "migration": True, **move})
            client.done("POST", f"{url}/files?path=/after-move", name, headers={"X-Incus-type": "file"})
            client.done("DELETE", url)
            self.assertEqual(self.undelete().count(f"default/{name} "), 1)
            self.undelete(name)
            self.assertEqual(client.get(f"{url}/files?path=/after-move").body, name.encode())

    def test_files_from_before_a_move_are_not_undeleted_while_the_last_owner_is_offline(self) -> None:
        client = self.client()
        self.launch("m1", target="n1")
        self.stop("m1")
        client.done("POST", "/1.0/instances/m1?target=n2", {"name": "m1", "migration": True})
        client.done("DELETE", "/1.0/instances/m1")
        pattern = f"{self.member.dir}/storage-pools/default/custom/*"
        others = set(glob.glob(pattern))
        client.done("POST", f"{VOLUMES}?target=n1", {"name": "left"})
        directory, = set(glob.glob(pattern)) - others
        open(f"{directory}/lost", "w").close()  # as after a failover
        client.done("POST", f"{VOLUMES}?target=n1", {"name": "v"})
        for name in ("left", "v"):
            client.done("DELETE", f"{VOLUMES}/{name}")
        self.cluster[1].kill()
        self.assertIn("n2 is offline or does not answer, so its files are not listed", self.undelete())
        missing = self.member.muster("undelete", "web-before-failover", timeout=60).stderr
        self.assertIn("n2 is offline", missing)
        self.assertNotIn("before-failover-before-failover", missing)
        unwarned = self.member.muster("undelete", "left-before-failover", timeout=60)
        self.assertEqual((unwarned.returncode, unwarned.stderr), (0, ""))
        warned = self.member.muster("undelete", "v", timeout=60)
        self.assertEqual(warned.returncode, 0, warned.stderr)
        self.assertIn('the cluster member n2 does not answer. Its trash may have later files of "v"', warned.stderr)
        refused = self.member.muster("undelete", "m1", timeout=60)
        self.assertIn('Its last files may be on the cluster member "n2", which does not answer', refused.stderr)
        self.assertEqual(client.get("/1.0/instances/m1").status, 404)
        self.cluster.restart(self.cluster[1])
        wait_for(lambda: "on n2" in self.undelete())
        self.assertIn("m1 was restored on n2", self.undelete("m1"))

    def test_backup_that_is_stored_on_another_member_is_undeleted(self) -> None:
        client, export = self.client(), "/1.0/instances/m1/backups/b/export"
        self.launch("m1", target="n1", config={"boot.host_shutdown_timeout": "1"})
        client.done("POST", "/1.0/instances/m1/backups", {"name": "b"})
        content = client.get(export).body
        client.done("POST", "/1.0/instances/m1?target=n2", {"name": "m1", "migration": True, "live": True})
        self.stop("m1")

        def returns_from_the_trash() -> bool:  # n1 moves the file to its trash only after it has noticed the backup
            trashed = []
            client.done("DELETE", "/1.0/instances/m1")
            with contextlib.suppress(AssertionError):
                trashed = wait_for(lambda: glob.glob(f"{self.member.dir}/backups/trash/*"), 3)
            self.undelete("m1")
            wait_for(lambda: client.get(export).body == content)
            return bool(trashed)
        wait_for(returns_from_the_trash, 60, 2)

    def test_instance_that_an_evacuation_had_stopped_stays_stopped_after_its_undelete(self) -> None:
        client = self.client()
        self.launch("c1", target="n2", config={"cluster.evacuate": "stop", "boot.host_shutdown_timeout": "1"})
        client.done("POST", "/1.0/cluster/members/n2/state", {"action": "evacuate"})
        client.done("DELETE", "/1.0/instances/c1")
        client.done("POST", "/1.0/cluster/members/n2/state", {"action": "restore"})
        self.undelete("c1")
        for action in ("evacuate", "restore"):
            client.done("POST", "/1.0/cluster/members/n2/state", {"action": action})
        self.assertEqual(client.get("/1.0/instances/c1").metadata["status"], "Stopped")

    def test_moved_instance_is_not_listed_as_deleted(self) -> None:
        client = self.client()
        self.launch("m1", target="n1")
        self.stop("m1")
        record_file = os.path.join(directory_of(self.member), "record")
        wait_for(lambda: os.path.exists(record_file), 40)
        client.done("POST", "/1.0/instances/m1?target=n2", {"name": "m1", "migration": True})
        client.done("POST", "/1.0/instances/m1", {"name": "web"})
        wait_for(lambda: not os.path.exists(record_file))
        self.assertNotIn("m1", self.undelete())
        self.assertNotEqual(self.member.muster("undelete", "m1").returncode, 0)
        self.assertEqual(client.get("/1.0/instances/web").metadata["location"], "n2")


class InterruptedUndelete(Holding):
    def crash_during_undelete(self, name: str, fault: str) -> None:
        self.member.kill(15)
        self.member.start(env={"MUSTER_TEST_FAULT": fault}).wait_ready()
        self.assertNotEqual(self.member.muster("undelete", name, timeout=60).returncode, 0)
        self.member.process.wait(60)
        self.member.start().wait_ready()

    def test_volume_is_listed_again_and_can_be_undeleted(self) -> None:
        client = self.client()
        client.done("POST", VOLUMES, {"name": "v"})
        client.done("POST", f"{VOLUMES}/v/files?path=/data", "written", headers={"X-Incus-type": "file"})
        client.done("POST", f"{VOLUMES}/v/snapshots", {"name": "s"})
        client.done("DELETE", f"{VOLUMES}/v")
        self.crash_during_undelete("v", "undelete.before_volume_record")
        wait_for(lambda: not glob.glob(f"{self.member.dir}/storage-pools/default/custom/*"), 90)
        self.assertIn("volume v was restored", self.member.muster("undelete", "v", timeout=60).stdout)
        client = self.client()
        client.done("PUT", f"{VOLUMES}/v", {"restore": "s"})
        self.assertEqual(client.get(f"{VOLUMES}/v/files?path=/data").body, b"written")

    def test_instance_can_be_undeleted_again_with_its_files(self) -> None:
        self.launch("c1")
        self.write_file("c1")
        self.stop("c1")
        self.client().done("DELETE", "/1.0/instances/c1")
        self.crash_during_undelete("c1", "recovery.after_instance_record")
        wait_for(lambda: self.member.muster("undelete", "c1", timeout=60).returncode == 0, 60, 1)
        self.client().done("PUT", "/1.0/instances/c1/state", {"action": "start"})
        self.check_file("c1")


class OnlyCopy(Holding):
    count = 3

    def test_instance_is_recoverable_at_the_source_when_the_move_target_is_lost(self) -> None:
        """The move's target is lost permanently, and the instance's record is removed with it."""
        client, target, source = self.client(), self.cluster[1], self.cluster[2]
        target.kill(15)
        target.start(env={"MUSTER_TEST_FAULT": "arrival.before_create"}).wait_ready()
        self.launch("c1", target="n3")
        self.write_file("c1")
        self.stop("c1")
        begun = os.path.join(source.dir, "begun", os.path.basename(directory_of(source)))
        self.assertTrue(os.path.exists(begun))
        client.ask("POST", "/1.0/instances/c1?target=n2", {"name": "c1", "migration": True})
        target.process.wait(60)
        wait_for(lambda: not os.path.exists(begun))  # while this marker file exists, muster would delete files that have no database record
        client.done("DELETE", "/1.0/cluster/members/n2?force=1")
        self.assertEqual(client.get("/1.0/instances/c1").status, 404)
        source.unix(60).done("POST", "/internal/recover/import", {"pools": [{"name": "default"}]})
        client.done("PUT", "/1.0/instances/c1/state", {"action": "start"})
        self.check_file("c1")

    def test_volume_is_recoverable_at_the_source_when_the_move_target_is_lost(self) -> None:
        """The source is killed right after the volume's database record has changed, and then the target is lost permanently."""
        client, target, source = self.client(), self.cluster[1], self.cluster[2]
        source.kill(15)
        source.start(env={"MUSTER_TEST_FAULT": "volume.after_remake"}).wait_ready()
        wait_for(lambda: client.get("/1.0/cluster/members/n3").metadata["status"] == "Online")
        client.done("POST", f"{VOLUMES}?target=n3", {"name": "v"})
        files, = glob.glob(f"{source.dir}/storage-pools/default/custom/*/files")
        with open(files + "/data", "w") as f:
            f.write("the only one")
        client.ask("POST", f"{VOLUMES}/v?target=n2", {"name": "v", "migration": True, "source": {"location": "n3"}})
        source.process.wait(60)
        target.kill()
        source.start().wait_ready()
        wait_for(lambda: self.warnings("Former files of a storage volume are kept"), 60)
        client.done("DELETE", "/1.0/cluster/members/n2?force=1")
        self.assertEqual(client.get(f"{VOLUMES}/v").status, 404)
        wait_for(lambda: "Use `incus admin recover` to recover it" in source.log_text(), 60)
        source.unix(60).done("POST", "/internal/recover/import", {"pools": [{"name": "default"}]})
        self.assertEqual(client.get(f"{VOLUMES}/v").metadata["location"], "n3")
        self.assertEqual(content(files + "/data"), "the only one")


class ConcurrentRecoveries(Holding):
    def instance_directories(self) -> list[str]:
        """Leaves out the symbolic link with the instance's name, which a timer creates as soon as the record exists."""
        return [entry.name for entry in os.scandir(f"{self.member.dir}/containers") if entry.name != "c1" or not entry.is_symlink()]

    def test_two_concurrent_recoveries_produce_one_intact_instance(self) -> None:
        self.launch("c1")
        self.write_file("c1")
        self.stop("c1")
        record_file = lambda: glob.glob(self.member.dir + "/**/containers/i*/record", recursive=True)
        wait_for(record_file, 40)
        self.member.kill(15)
        self.assertEqual(self.member.muster("reset", "--yes").returncode, 0)
        self.member.start("--bootstrap").wait_ready()
        wait_for(lambda: self.client().get("/1.0/storage-pools/default").status == 200)
        upload_image(self.client(), self.cluster.folder)
        request = {"pools": [{"name": "default"}]}
        wait_for(lambda: self.client().ask("POST", "/internal/recover/validate", request).metadata)
        with open(os.path.dirname(record_file()[0]) + "/lock", "w") as lock, concurrent.futures.ThreadPoolExecutor() as at_once:
            fcntl.flock(lock, fcntl.LOCK_EX)  # the first recovery creates its record and then waits for this lock
            recover = lambda: self.client().ask("POST", "/internal/recover/import", request).status
            directories = self.instance_directories()
            first = at_once.submit(recover)
            wait_for(lambda: self.client().get("/1.0/instances/c1").status == 200)
            second = at_once.submit(recover)
            with self.assertRaises(concurrent.futures.TimeoutError):
                second.result(2)
            self.assertCountEqual(self.instance_directories(), directories)  # the reconciler waits too
            fcntl.flock(lock, fcntl.LOCK_UN)
            self.assertEqual((first.result(60), second.result(60)), (200, 200))
        self.client().done("PUT", "/1.0/instances/c1/state", {"action": "start"})
        self.check_file("c1")


if __name__ == "__main__":
    unittest.main()
