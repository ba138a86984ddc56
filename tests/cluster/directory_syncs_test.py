"""Tests replica syncs on a file system without snapshots. muster-box syncs to a replica on a separate ext4 file system. Needs root."""
import os
import shutil
import subprocess
import tempfile
import unittest

from box_requests import box_command
from loopback import wait_for
from btrfs_syncs_test import STORE, VOLUME, SyncHelperTest, metadata_of, run, write


class DirectorySyncs(SyncHelperTest):
    def setUp(self) -> None:
        self.folder = tempfile.mkdtemp(dir=self.above)
        self.addCleanup(shutil.rmtree, self.folder)
        self.source, self.replica = f"{self.folder}/source", f"{self.folder}/holder"
        run("truncate", "--size=100M", f"{self.replica}.img")
        run("mkfs.ext4", "-q", "-m0", "-N2000", f"{self.replica}.img")
        self.mount(self.replica)
        self.live = [f"{self.source}/containers/i7/upper", f"{self.source}/storage-pools/fast/custom/{VOLUME}/files"]
        self.store, self.there = f"{self.replica}/{STORE}", f"{self.replica}/containers/i7"
        for place in (*self.live, self.store, self.there, f"{self.source}/{STORE}"):
            os.makedirs(place)
        for place in self.live:
            write(f"{place}/large", os.urandom(4 << 20))
        self.change()
        self.take(self.make_sync(1))

    def mount(self, place: str) -> None:
        os.mkdir(place)
        run("mount", "-o", "loop", f"{place}.img", place)
        self.addCleanup(run, "umount", place)

    def make_sync(self, number: int) -> bytes:
        write(f"{self.folder}/list", self.done("listMirror", self.store, self.there))
        for n, place in enumerate(self.live):
            shutil.copytree(place, f"{self.folder}/was-{number}-{n}")
        return self.done("sendChanges", f"{self.source}/{STORE}", f"{self.source}/containers/i7", f"{self.folder}/list",
                         manifest=metadata_of(number))

    def take(self, changes: bytes) -> None:
        self.done("receiveChanges", self.store, "1", data=changes)

    def check_sync_point(self, number: int, store: str = "") -> None:
        store = store or self.store
        self.assertEqual(self.sync_point_in(store), (number, ["own", "volume-12"]))
        for n, part in enumerate(("own", "volume-12")):
            run("diff", "--recursive", "--brief", f"{self.folder}/was-{number}-{n}", f"{store}/{part}/files")

    def test_replica_survives_a_power_cut_right_after_a_completed_sync(self) -> None:
        self.change()
        changes = self.make_sync(2)
        self.assertLess(len(changes), 4.5 * 2**20)
        self.take(changes)
        run("cp", "--sparse=always", f"{self.replica}.img", f"{self.folder}/cut.img")
        self.mount(f"{self.folder}/cut")
        self.check_sync_point(2, f"{self.folder}/cut/{STORE}")

    def test_truncated_sync_stream_leaves_the_replica_at_its_previous_state(self) -> None:
        self.change()
        changes, before = self.make_sync(2), set(os.listdir(self.store))
        for length in (0, 100, 400, len(changes) // 2, len(changes) - 1):
            self.assertNotEqual(self.box("receiveChanges", self.store, "1", data=changes[:length]).returncode, 0, length)
            self.check_sync_point(1)
        self.assertEqual(set(os.listdir(self.store)), before)
        self.take(changes)
        self.check_sync_point(2)
        self.assertNotEqual(self.box("receiveChanges", self.store, "1", data=changes).returncode, 0)  # a sync that was already applied is refused

    def test_interrupted_journal_replay_is_finished_before_the_replica_is_used_for_a_failover(self) -> None:
        self.change()
        write(f"{self.store}/journal", self.make_sync(2))
        write(f"{self.store}/own/files/new", b"half")
        self.assertIn(b"updated by another sync", self.box("openMirror", self.store, self.there, "1").stderr)
        self.check_sync_point(2)

    def test_sync_to_a_full_disk_leaves_the_replica_at_its_previous_state(self) -> None:
        write(f"{self.live[0]}/more", os.urandom(50 << 20))
        refused = self.box("receiveChanges", self.store, "1", data=self.make_sync(2))
        self.assertIn(b"disk", refused.stderr)
        self.check_sync_point(1)

    def test_sync_without_enough_inodes_leaves_the_replica_at_its_previous_state(self) -> None:
        for n in range(os.statvfs(self.replica).f_favail + 1):
            write(f"{self.live[0]}/empty{n}", b"")
        self.assertIn(b"inodes", self.box("receiveChanges", self.store, "1", data=self.make_sync(2)).stderr)
        self.check_sync_point(1)

    def test_former_owner_reuses_its_old_files_for_the_new_replica_only_if_the_disk_has_space_for_both(self) -> None:
        store, former = f"{self.replica}/storage-pools/fast/replicas/i8", f"{self.replica}/containers/i8"
        for place in (store, f"{former}/upper"):
            os.makedirs(place)
        write(f"{store}/sent", metadata_of(1).encode())
        write(f"{former}/identity", b"cluster: c1\ninstance: u1\ngeneration: 1\nlayout: overlay\n")
        for mib, is_seeded in ((40, False), (1, True)):
            write(f"{former}/upper/table", os.urandom(mib << 20))
            self.done("listMirror", store, former)
            self.assertEqual(os.path.exists(f"{store}/own"), is_seeded)

    def test_failover_aborts_an_unfinished_sync(self) -> None:
        with subprocess.Popen(box_command("receiveChanges", self.store, "1"), stdin=subprocess.PIPE) as waits:
            wait_for(lambda: os.path.exists(f"{self.store}/waiting") and os.path.getsize(f"{self.store}/waiting"))
            self.done("openMirror", self.store, self.there, "1")
            self.assertEqual(waits.wait(20), -9)
        self.check_sync_point(1)  # open-mirror keeps the replica intact, because the failover may still be abandoned
        custom = f"{self.replica}/storage-pools/fast/custom"
        for _ in range(2):
            self.done("promoteMirror", self.there)
            [volume] = os.listdir(custom)
            for old, new in zip(self.live, (f"{self.there}/arrived/upper", f"{custom}/{volume}/files")):
                run("diff", "--recursive", "--brief", old, new)
        self.assertEqual(os.listdir(self.store), ["lock"])


if __name__ == "__main__":
    unittest.main()
