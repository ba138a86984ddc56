"""Runs the conformance suite for the drivers that need no guest."""
import contextlib
import json
import os
import re
import unittest

import conformance
from conformance import C1
from loopback import WebSocket, upload_image
from rigs import TIMEOUT_S, LocalRig


class OnThisMachine(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.rig = LocalRig()
        cls.addClassCleanup(cls.rig.cluster.close)
        upload_image(cls.rig.api(), cls.rig.directory)
        conformance.prepare_cluster(cls.rig)


class Dir(conformance.Files, conformance.Moves, conformance.Replicas, OnThisMachine):
    driver = "dir"

    def test_keys_of_other_drivers_are_refused(self):
        self.create_pool()
        volumes, foreign = f"{self.url}/volumes/custom", {"block.filesystem": "xfs", "zfs.blocksize": "16KiB"}
        self.done("POST", volumes, {"name": "v1"})
        for request in (("POST", volumes, {"name": "v2", "config": foreign}), ("PATCH", self.v1, {"config": foreign}),
                        ("POST", volumes, {"name": "v2", "config": foreign, "source": {"type": "copy", "name": "v1"}}),
                        ("PATCH", self.url, {"config": {"volume.zfs.use_refquota": "true"}})):
            self.assertIn("is not supported in dir pools", self.rig.api().ask(*request).json["error"])

    def test_size_of_zero_cannot_bypass_the_limits_of_a_project(self):
        self.create_pool()
        self.done("POST", "/1.0/projects", {"name": "small", "config": {"limits.disk": "100MiB"}})
        self.addCleanup(self.done, "DELETE", "/1.0/projects/small")
        instance = {"name": "c1", "source": {"type": "none"}, "devices": self.root_disk(size="0MiB")}
        for url, body in ((f"{self.url}/volumes/custom", {"name": "v1", "config": {"size": "0"}}), ("/1.0/instances", instance)):
            self.assertIn("needs a size above 0", self.rig.api().ask("POST", f"{url}?project=small", body).json["error"])

    def test_pending_pool_needs_one_shared_source_and_can_be_corrected(self):
        for driver, key in (("ceph", "source"), ("lvm", "lvm.vg_name")):
            for member in ("n1", "n2"):
                self.done("POST", f"/1.0/storage-pools?target={member}", {"name": driver, "driver": driver, "config": {key: member}})
            self.addCleanup(self.done, "DELETE", f"/1.0/storage-pools/{driver}")
        self.assertIn("the same source", self.rig.api().ask("POST", "/1.0/storage-pools", {"name": "ceph", "driver": "ceph"}).json["error"])
        self.done("PATCH", "/1.0/storage-pools/lvm?target=n2", {"config": {"lvm.vg_name": "other"}})
        self.assertEqual(self.done("GET", "/1.0/storage-pools/lvm?target=n2")["config"]["lvm.vg_name"], "other")

    def test_creation_event_names_the_pool(self):
        self.create_pool()
        with contextlib.closing(WebSocket.unix(self.rig.members["n1"].socket, "/1.0/events?type=lifecycle", TIMEOUT_S)) as events:
            self.launch()
            while (event := json.loads(events.read()[1])["metadata"])["action"] != "instance-created":
                pass
        self.assertEqual(event["context"]["storage-pool"], self.pool)


class Tmpfs(conformance.Files, conformance.FullPool, OnThisMachine):
    driver = "tmpfs"
    config = {"size": "128MiB"}

    def test_unmounted_pool_is_reported_as_unhealthy(self):
        self.create_pool()
        self.rig.run(f"umount --lazy {self.rig.directory}/n2/storage-pools/tested")
        self.assertEqual(self.health_metric(), "0")


class Btrfs(conformance.Files, conformance.Moves, conformance.Replicas, conformance.Quotas, conformance.FullPool, OnThisMachine):
    driver = "btrfs"
    config = {"size": "300MiB"}

    def test_deleted_image_volume_is_removed_once_no_instance_needs_it(self):
        def image_volumes():
            return [(one["name"], one["location"]) for one in self.done("GET", f"{self.url}/volumes?recursion=1") if one["type"] == "image"]
        self.create_pool()
        self.launch()
        image = self.done("GET", C1)["config"]["volatile.base_image"]
        self.assertEqual(image_volumes(), [(image, "n2")])
        self.done("DELETE", f"{self.url}/volumes/image/{image}?target=n2")
        self.assertEqual(image_volumes(), [])
        self.shell("cat /etc/passwd")
        self.change("stop")
        self.done("DELETE", C1)
        self.until(lambda: not os.path.exists(f"{self.rig.directory}/n2/storage-pools/{self.pool}/images/{image}"))
        self.launch()
        self.assertEqual(image_volumes(), [(image, "n2")])

    def test_mount_options_apply_at_creation_and_when_changed(self):
        self.cluster_config = {"btrfs.mount_options": "noatime,compress=lzo"}
        self.create_pool()
        options = f"findmnt -no OPTIONS {self.rig.directory}/n2/storage-pools/{self.pool}"
        self.assertRegex(self.rig.run(options), "noatime.*compress=lzo")
        self.done("PATCH", self.url, {"config": {"btrfs.mount_options": "commit=77"}})
        self.until(lambda: "commit=77" in self.rig.run(options))
        self.assertNotRegex(self.rig.run(options), "noatime|compress")
        for wrong in ("subvol=/custom", "compress=rar"):
            self.assertEqual(self.rig.api().ask("PATCH", self.url, {"config": {"btrfs.mount_options": wrong}}).status, 400)

    def test_new_files_get_the_compression_of_their_volume(self):
        def compression_of_new(name):
            self.done("POST", f"{self.v1}/files?path=/{name}", "data")
            return self.rig.run(f"btrfs property get {self.rig.directory}/n2/storage-pools/{self.pool}/custom/*/files/{name} compression")
        self.cluster_config = {"volume.btrfs.compression": "zstd"}
        self.create_pool()
        self.done("POST", f"{self.url}/volumes/custom?target=n2", {"name": "v1"})
        self.assertEqual(compression_of_new("first"), "compression=zstd")
        for value, shown in (("lzo", "compression=lzo"), ("", "")):
            self.done("PATCH", self.v1, {"config": {"btrfs.compression": value}})
            self.assertEqual(compression_of_new(f"with-{value}"), shown)
        pools = f"{self.rig.directory}/n2/storage-pools"
        os.setxattr(self.rig.run(f"ls {pools}/{self.pool}/custom/*/files/first"), "user.note", b"kept")
        self.done("POST", "/1.0/storage-pools/default/volumes/custom", {"name": "plain", "source": {"type": "copy", "pool": self.pool, "name": "v1"}})
        self.addCleanup(self.done, "DELETE", "/1.0/storage-pools/default/volumes/custom/plain")
        self.assertEqual(os.getxattr(self.rig.run(f"ls {pools}/default/custom/*/files/first"), "user.note"), b"kept")

    def test_root_disk_gets_the_pools_compression_and_its_rate_limit(self):
        self.cluster_config = {"volume.btrfs.compression": "zstd:3"}
        self.create_pool()
        self.launch()
        self.shell("echo data >/etc/packed")
        find = f"find {self.rig.directory}/n?/storage-pools/{self.pool}/ -path '*/files/etc/packed'"
        self.assertIn("compression=zstd", self.rig.run(f"btrfs property get $({find}) compression"))
        self.done("PATCH", C1, {"devices": self.root_disk(**{"limits.read": "7MB,77iops"})})
        group = re.search(r"muster/\S+/container", self.rig.run(f"cat /proc/{self.done('GET', f'{C1}/state')['pid']}/cgroup"))[0]
        self.assertIn("7000000", self.rig.run(f"cd /sys/fs/cgroup; cat {group}/io.max blkio/{group}/*.read_bps_device 2>&1 || true"))

    def test_checksum_error_raises_a_warning_until_the_counters_are_reset(self):
        self.create_pool()
        self.launch()
        self.shell("yes to-be-damaged | head -c 100000 | dd of=f conv=fsync")
        self.assertEqual(self.health_metric(), "1")
        image, pool = f"{self.rig.directory}/n2/disks/tested.img", f"{self.rig.directory}/n2/storage-pools/tested"
        with open(image, "r+b") as disk:
            for match in re.finditer(b"to-be-damaged\n" * 100, disk.read()):
                os.pwrite(disk.fileno(), b"!", match.start())
        read = f"cd {pool}/containers/i[0-9]*/upper/files/root; dd if=f iflag=nocache count=0; md5sum f 2>&1 || true"
        self.assertIn("Input/output error", self.rig.run(read))
        self.check_degraded("device 1 has checksum errors", f"btrfs device stats --reset {pool}")
