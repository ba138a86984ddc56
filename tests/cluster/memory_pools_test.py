"""Tests tmpfs pools. A host reboot empties such a pool, but muster keeps the records of its instances and volumes."""
import os
import subprocess
import unittest

from holding import Holding, mounts_below
from loopback import wait_for

POOL = "/1.0/storage-pools/fast"
ROOT = {"root": {"type": "disk", "path": "/", "pool": "fast"}}


class MemoryPools(Holding):
    def setUp(self):
        assert os.geteuid() == 0, "pools in memory are made by root only"
        super().setUp()
        self.place = os.path.join(self.member.dir, "storage-pools/fast")
        self.client().done("POST", "/1.0/storage-pools", {"name": "fast", "driver": "tmpfs", "config": {"size": "64MiB"}})

    def size(self):
        return self.client().get(POOL + "/resources").metadata["space"]["total"]

    def reboot(self, *names):
        self.power_off(*names)
        for point in reversed(mounts_below(self.member.dir)):
            subprocess.run(["umount", point], check=True)
        self.cluster.restart(self.member)

    def test_tmpfs_pool_is_resized_and_unmounted_on_deletion(self):
        self.assertEqual(self.size(), 64 << 20)
        self.client().done("PATCH", POOL + "?target=n1", {"config": {"size": "96MiB"}})
        self.assertEqual(self.size(), 96 << 20)
        self.client().done("DELETE", POOL)
        self.assertFalse(os.path.exists(self.place))
        self.assertNotIn(self.place, mounts_below(self.member.dir))

    def test_read_only_pool_has_a_warning_until_it_is_writable(self):
        for mode, status in (("ro", "new"), ("rw", "resolved")):
            wait_for(lambda mode=mode: subprocess.run(["mount", "-o", f"remount,{mode}", self.place], check=False).returncode == 0)
            wait_for(lambda status=status: [w["status"] for w in self.warnings("Storage pool is read-only")] == [status])

    def test_tmpfs_pool_is_refused_over_a_non_empty_directory(self):
        place = os.path.join(self.member.dir, "storage-pools/other")
        os.makedirs(place)
        with open(os.path.join(place, "letter"), "w"):
            pass
        refused = self.client().ask("POST", "/1.0/storage-pools", {"name": "other", "driver": "tmpfs"})
        self.assertEqual(refused.status, 500, refused)
        self.assertIn("holds files", refused.json["error"])
        self.assertEqual(os.listdir(place), ["letter"])

    def test_without_idmapped_mounts_only_privileged_containers_start(self):
        """tmpfs lacks idmapped mounts before Linux 6.3, and ramfs lacks them in every kernel."""
        source = os.path.join(self.cluster.folder, "plain")
        subprocess.run(["mount", "--mkdir", "-t", "ramfs", "-o", "mode=711", "plain", source], check=True)
        self.client().done("POST", "/1.0/storage-pools", {"name": "plain", "driver": "dir", "config": {"source": source}})
        subprocess.run(["mount", "--mkdir", "-t", "tmpfs", "images", source + "/images"], check=True)  # ramfs reports no free space
        self.client().done("POST", "/1.0/storage-pools/plain/volumes/custom", {"name": "v"})
        for name, disk in (("root", {"path": "/"}), ("data", {"path": "/mnt", "source": "v"})):
            with self.subTest(name):
                self.launch(name, start=False, devices={name: {"type": "disk", "pool": "plain", **disk}})
                self.assertRegex(self.change(name, "start"), "does not support idmapped mounts with this kernel.*security.privileged=true")
                self.client().done("PATCH", "/1.0/instances/" + name, {"config": {"security.privileged": "true"}})
                self.assertIsNone(self.change(name, "start"))
                self.write_file(name)
                self.check_file(name)

    def test_daemon_restart_keeps_the_contents_of_a_tmpfs_pool(self):
        self.launch("k1", devices=ROOT)
        self.write_file("k1")
        self.cluster.restart(self.member)
        self.wait_running("k1")
        self.check_file("k1")

    def test_host_reboot_empties_a_tmpfs_pool_and_keeps_its_records(self):
        c = self.client()
        self.launch("k1", devices=ROOT)
        self.launch("k2")
        self.write_file("k2")
        c.done("POST", "/1.0/instances/k1/snapshots", {"name": "s"})
        c.done("POST", POOL + "/volumes/custom", {"name": "v"})
        self.reboot("k1", "k2")
        self.wait_running("k2")
        self.check_file("k2")
        wait_for(lambda: self.warnings("Failed to autostart instance"))
        self.assertEqual(self.warnings("Storage pool unavailable"), [])
        self.assertEqual(self.size(), 64 << 20)
        self.assertIn("the instance's files are not on this member", self.change("k1", "start"))
        c = self.client()
        self.assertEqual(self.status("k1"), "Stopped")
        self.assertEqual(c.get("/1.0/instances/k1/snapshots").metadata, ["/1.0/instances/k1/snapshots/s"])
        self.assertEqual(c.get(POOL + "/volumes/custom/v").status, 200)
        c.done("DELETE", POOL + "/volumes/custom/v")
        c.done("DELETE", "/1.0/instances/k1/snapshots/s")
        self.stop("k1")  # the instance's desired state was still running
        c.done("POST", "/1.0/instances/k1/rebuild", {"source": {"type": "image", "alias": "tiny"}})
        self.assertIsNone(self.change("k1", "start"))
        self.wait_running("k1")


if __name__ == "__main__":
    unittest.main()
