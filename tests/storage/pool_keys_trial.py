"""Checks the keys that shape new LVM and Ceph pools, in one guest with Debian's kernel."""
import json
import unittest

import conformance
from ceph_cluster import POOL_CONFIG, CephCluster
from storage_guests import enter_guest_network, guest_rig


class PoolKeys(conformance.PoolCase, unittest.TestCase):
    driver = "lvm"

    @classmethod
    def setUpClass(cls):
        enter_guest_network()
        cls.ceph = cls.enterClassContext(CephCluster())
        cls.rig = cls.enterClassContext(guest_rig("ln -sf /dev/null /etc/udev/rules.d/69-lvm.rules", cls.ceph.client_files()))

    def report(self, command):
        return [float(word) for word in self.rig.run(f"{command} --noheadings --nosuffix --units k").split()]

    def test_lvm_metadata_areas_have_the_configured_sizes(self):
        self.cluster_config = {"lvm.metadata_size": "4MiB", "lvm.thinpool_metadata_size": "12MiB"}
        self.create_pool(lambda member: {"size": "400MiB", "lvm.vg_name": f"of-{member}"})
        self.assertAlmostEqual(self.report("vgs -o vg_mda_size of-n2")[0], 4096, delta=1024)  # LVM aligns the area
        self.assertEqual(self.report("lvs -o lv_metadata_size of-n2/IncusThinPool"), [12288])
        with self.assertRaisesRegex(AssertionError, "cannot be changed"):
            self.done("PATCH", self.url, {"config": {"lvm.metadata_size": "8MiB"}})

    def test_lvm_thin_pool_is_striped_over_the_physical_volumes(self):
        self.rig.run("cd /srv; for n in n1 n2; do truncate -s 200M $n.a $n.b; vgcreate two-$n $(losetup -f --show $n.a; losetup -f --show $n.b); done")
        self.cluster_config = {"volume.lvm.stripes": "2", "volume.lvm.stripes.size": "128KiB"}
        self.create_pool(lambda member: {"source": f"two-{member}"})
        self.done("POST", f"{self.url}/volumes/custom?target=n2", {"name": "v1"})
        self.assertEqual(self.report("lvs -a -o stripes,stripe_size two-n2/IncusThinPool_tdata"), [2, 128])

    def test_ceph_volume_stores_its_data_in_the_data_pool(self):
        self.ceph.run("ceph osd pool create bulk 1")
        self.ceph.run("rbd pool init bulk")
        self.ceph.run("ceph auth caps client.muster", "mon", "profile rbd", "osd", "profile rbd pool=disks, profile rbd pool=bulk")
        self.driver, self.cluster_config = "ceph", {**POOL_CONFIG, "ceph.osd.data_pool_name": "bulk"}
        self.create_pool()
        self.done("POST", f"{self.url}/volumes/custom?target=n2", {"name": "v1"})
        (image,) = self.ceph.run("rbd ls disks").split()
        self.assertEqual(json.loads(self.ceph.run(f"rbd info --format json disks/{image}"))["data_pool"], "bulk")
        self.assertEqual(["rbd_data." in self.ceph.run(f"rados -p {pool} ls") for pool in ("disks", "bulk")], [False, True])

    def test_missing_cephfs_is_created_and_mounted_with_fscache(self):
        self.ceph.run("ceph auth caps client.muster", *(word for service in ("mon", "mgr", "osd", "mds") for word in (service, "allow *")))
        self.ceph.start("mds", "a")
        keys = {"user.name": "muster", "create_missing": "true", "meta_pool": "names", "data_pool": "contents", "osd_pg_num": "2", "fscache": "true"}
        self.driver, self.cluster_config = "cephfs", {f"cephfs.{key}": value for key, value in keys.items()}
        self.create_pool(lambda _: {"source": "fresh"})
        self.done("POST", f"{self.url}/volumes/custom?target=n2", {"name": "v1"})
        self.assertIn("name: fresh, metadata pool: names, data pools: [contents", self.ceph.run("ceph fs ls"))
        self.assertEqual(self.ceph.run("ceph osd pool get contents pg_num"), "pg_num: 2")
        self.assertIn("ceph,", self.rig.run("cat /proc/fs/fscache/volumes"))
