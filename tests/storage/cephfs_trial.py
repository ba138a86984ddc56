"""Shares a CephFS volume between containers in two guests, with a kernel that has idmapped mounts for CephFS."""
import unittest

import conformance
from ceph_cluster import CephCluster
from conformance import DESCRIBE, MIB, POPULATE
from guest_cluster import GuestCluster
from storage_guests import enter_guest_network, newer_kernel


class CephFs(conformance.PoolCase, unittest.TestCase):
    pool = "default"  # for the root disks

    @classmethod
    def setUpClass(cls):
        image, modules = newer_kernel()
        enter_guest_network()
        cls.ceph = cls.enterClassContext(CephCluster())
        cls.ceph.create_file_system()
        cls.rig = cls.enterClassContext(GuestCluster({**cls.ceph.client_files(), **modules}, image))
        for guest in cls.rig.guests.values():
            guest.run("modprobe ceph enable_unsafe_idmap=1")  # for the metadata server of Ceph 16

    def check_sharing(self):
        expected = self.shell(f"cd /mnt; ({POPULATE}); {DESCRIBE}")
        self.assertEqual(self.shell(f"cd /mnt; {DESCRIBE}", "c2"), expected)
        self.assertEqual(len({self.shell("cat /proc/self/uid_map", name).split()[1] for name in ("c1", "c2")} - {"0"}), 2)
        self.shell("echo from-c2 >/mnt/f", "c2")
        self.assertEqual(self.shell("stat -c %u /mnt/f; cat /mnt/f").split(), ["0", "from-c2"])
        return expected

    def test_unprivileged_containers_on_two_members_share_a_volume(self):
        url = self.rig.create_pool("files", "cephfs", {"cephfs.path": "files/new", "cephfs.user.name": "muster"})
        volume, source = f"{url}/volumes/custom/v1", {"type": "image", "alias": "tiny"}
        self.done("POST", f"{url}/volumes/custom?target=n2", {"name": "v1", "config": {"size": "32MiB"}})
        with self.assertRaisesRegex(AssertionError, "holds only custom volumes"):
            self.done("POST", "/1.0/instances?target=n2", {"name": "c1", "devices": self.root_disk(pool="files"), "source": source})
        devices = {**self.root_disk(), "v1": {"type": "disk", "path": "/mnt", "pool": "files", "source": "v1"}}
        for name, member, config in (("c1", "n2", {}), ("c2", "n3", {"security.idmap.isolated": "true"})):
            self.done("POST", f"/1.0/instances?target={member}", {"name": name, "start": True, "devices": devices, "config": config, "source": source})
        expected = self.check_sharing()
        self.assertIn("need Linux 6.7", self.rig.guests["n3"].run("muster doctor --json --data-dir /srv/data || true"))

        self.snapshot("s1", volume)
        # CephFS counts usage with a delay, and checks only writes that enlarge a file. So the first write may succeed.
        self.shell("dd if=/dev/zero of=/mnt/f bs=1M count=40 conv=fsync,notrunc || true", "c2")
        self.until(lambda: "uota exceeded" in self.shell("dd if=/dev/zero bs=1M count=1 conv=fsync >>/mnt/f || true", "c2"))
        self.until(lambda: 16 * MIB < self.done("GET", f"{volume}/state")["usage"]["used"] < 64 * MIB)
        self.change("stop")
        with self.assertRaisesRegex(AssertionError, "used by a running instance"):
            self.done("PUT", volume, {"restore": "s1"})
        self.change("stop", "c2")
        self.done("PUT", volume, {"restore": "s1"})
        self.done("POST", "/1.0/instances/c1?target=n3", {"migration": True})
        self.change("start")
        self.assertEqual(self.shell(f"cd /mnt; cat f; {DESCRIBE}"), f"from-c2\n{expected}")

        self.change("stop")
        for path in ("/1.0/instances/c1", "/1.0/instances/c2", volume, url):
            self.done("DELETE", path)
        for guest in self.rig.guests.values():
            self.until(lambda guest=guest: " ceph " not in guest.run("cat /proc/mounts"))
        self.assertEqual(self.rig.guests["n2"].run("mount -t ceph :/ /mnt -o name=muster; find /mnt -mindepth 2"), "/mnt/new/muster")
