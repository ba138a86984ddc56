"""Tests that a power cut cannot undo a deletion or empty a record. The affected files are on a disk of their own."""
import os
import pathlib
import time
import unittest

from hosts import Hosts, run
from loopback import wait_for
from volatile_disk import Disk


class DurableTrash(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Hosts(1))
        self.server = self.cluster[0]
        self.disk = Disk(f"{self.cluster.folder}/disk", f"{self.cluster.folder}/disk.img", 1)
        self.server.power_cycle()  # the server sees only the mounts that existed at its boot
        self.cluster.api.done("POST", "/1.0/storage-pools", {"name": "p", "driver": "dir", "config": {"source": self.disk.mount_point}})

    def delete_and_cut_power(self, url):
        run("sync", "--file-system", self.disk.mount_point)
        self.cluster.api.done("DELETE", url)
        self.cut_power()

    def cut_power(self):
        self.disk.stop_writing()
        self.server.power_off()
        run("umount", "--lazy", self.disk.mount_point)
        self.disk.mount()

    def assert_pool_is_cleaned_up(self):
        self.server.power_on()
        self.cluster.api.done("DELETE", "/1.0/storage-pools/p")
        wait_for(lambda: not os.listdir(self.disk.mount_point))

    def test_record_beside_an_instance_is_not_left_empty(self):
        run("mount", "-o", "remount,noauto_da_alloc", self.disk.mount_point)  # like btrfs and XFS, do not write a file before its rename
        self.cluster.create("web", self.server, {"root": {"type": "disk", "path": "/", "pool": "p"}})
        record, = wait_for(lambda: list(pathlib.Path(self.disk.mount_point).glob("containers/*/record")))
        self.cluster.api.done("PATCH", "/1.0/instances/web", {"config": {"user.note": "a later setting"}})
        wait_for(lambda: b"a later setting" in record.read_bytes())
        run("sync", record.parent)
        self.cut_power()
        self.assertIn(b"a later setting", record.read_bytes())

    def test_deleted_instance_stays_deleted(self):
        self.cluster.create("web", self.server, {"root": {"type": "disk", "path": "/", "pool": "p"}})
        self.delete_and_cut_power("/1.0/instances/web")
        self.assertEqual(os.listdir(f"{self.disk.mount_point}/containers"), [])
        self.assert_pool_is_cleaned_up()

    def test_deleted_volume_stays_deleted(self):
        self.cluster.api.done("POST", "/1.0/storage-pools/p/volumes/custom", {"name": "data"})
        self.delete_and_cut_power("/1.0/storage-pools/p/volumes/custom/data")
        self.assertEqual(os.listdir(f"{self.disk.mount_point}/custom"), [])
        self.assert_pool_is_cleaned_up()

    def test_provenance_of_a_deleted_volume_stays_deleted(self):
        self.disk = Disk(f"{self.server.dir}/begun", f"{self.cluster.folder}/begun.img", 1)
        self.server.power_cycle()
        self.cluster.api.done("POST", "/1.0/storage-pools/p/volumes/custom", {"name": "data"})
        provenance, = pathlib.Path(self.disk.mount_point).glob("*-*-*-*-*")
        time.sleep(3)  # the upkeep notes the volume's record, which syncs the same directory
        self.delete_and_cut_power("/1.0/storage-pools/p/volumes/custom/data")
        self.assertFalse(provenance.exists())

    def test_file_of_a_deleted_pool_stays_deleted(self):
        self.disk = Disk(f"{self.server.dir}/disks", f"{self.cluster.folder}/disks.img", 2)
        self.server.power_cycle()
        self.cluster.api.done("POST", "/1.0/storage-pools", {"name": "fast", "driver": "btrfs", "config": {"size": "512MiB"}})
        self.assertEqual(os.listdir(self.disk.mount_point), ["fast.img"])
        self.delete_and_cut_power("/1.0/storage-pools/fast")
        self.assertEqual(os.listdir(self.disk.mount_point), [])


if __name__ == "__main__":
    unittest.main()
