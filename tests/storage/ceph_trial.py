"""Runs the conformance suite, and what is special to RBD, in a guest with Debian's kernel."""
import signal
import unittest

import conformance
import counter_vm
from ceph_cluster import POOL_CONFIG, CephCluster
from conformance import C1
from loopback import upload_image
from storage_guests import enter_guest_network, guest_rig


class Ceph(conformance.Files, conformance.Quotas, conformance.VolumeDriver, counter_vm.Vms, unittest.TestCase):
    driver = "ceph"
    pool = "default"
    cluster_config = POOL_CONFIG

    @classmethod
    def setUpClass(cls):
        enter_guest_network()
        cls.ceph = cls.enterClassContext(CephCluster())
        cls.rig = cls.enterClassContext(guest_rig(files=cls.ceph.client_files()))

    def leftovers(self):
        return super().leftovers() + self.rig.run("modprobe rbd; ls /sys/bus/rbd/devices") or " ".join(self.ceph.contents())

    def test_move_keeps_the_same_images_and_needs_no_image_file(self):
        self.create_pool()
        self.launch(volume={})
        self.shell("echo old | tee f /mnt/f")
        self.snapshot("old")
        self.snapshot("old", self.v1)
        self.shell("echo new | tee f /mnt/f")
        before = self.ceph.run("rbd ls disks"), self.ceph.blocklist()
        (image,) = self.done("GET", "/1.0/images")
        self.done("DELETE", image)
        self.addCleanup(upload_image, self.rig.api(), str(self.ceph.directory))
        for member in ("n1", "n2"):
            self.change("stop")
            self.done("POST", f"{C1}?target={member}", {"migration": True})
            self.change("start")
            self.assertEqual(self.shell("cat f /mnt/f").split(), ["new", "new"])
        self.assertEqual((self.ceph.run("rbd ls disks"), self.ceph.blocklist()), before)
        self.change("stop")
        for url in (C1, self.v1):
            self.done("PUT", url, {"restore": "old"})
        self.change("start")
        self.assertEqual(self.shell("cat f /mnt/f").split(), ["old", "old"])

    def test_unused_volume_follows_the_instance_that_attaches_it(self):
        self.create_pool()
        self.done("POST", f"{self.url}/volumes/custom?target=n1", {"name": "v1"})
        self.done("POST", f"{self.v1}/files?path=/f", "old")
        self.snapshot("old", self.v1)
        self.done("POST", f"{self.v1}/files?path=/f", "new")
        before = self.ceph.run("rbd ls disks"), self.ceph.blocklist()
        devices = {**self.root_disk(pool="plain"), "v1": {"type": "disk", "path": "/mnt", "pool": self.pool, "source": "v1"}}
        source = {"type": "image", "alias": "tiny"}
        self.done("POST", "/1.0/instances?target=n2", {"name": "c1", "start": True, "devices": devices, "source": source})
        self.assertEqual(self.shell("cat /mnt/f; echo newer >/mnt/f"), "new")
        self.done("POST", "/1.0/instances?target=n1", {"name": "c2", "start": True, "devices": self.root_disk(pool="plain"), "source": source})
        with self.assertRaisesRegex(AssertionError, "move one of them first"):
            self.done("PATCH", "/1.0/instances/c2", {"devices": devices})
        self.done("PUT", C1, {"devices": self.root_disk(pool="plain")})
        with self.assertRaisesRegex(AssertionError, "limits.cpu"):
            self.done("PUT", "/1.0/instances/c2", {"devices": devices, "config": {"limits.cpu": "many"}})
        self.assertEqual(self.done("GET", self.v1)["location"], "n2")
        self.done("PUT", "/1.0/instances/c2", {"devices": devices})
        self.assertEqual(self.shell("cat /mnt/f", "c2"), "newer")
        self.done("PUT", "/1.0/instances/c2", {"devices": self.root_disk(pool="plain")})
        self.done("POST", f"{self.v1}?target=n2", {"name": "v1", "migration": True, "source": {"location": "n1"}})
        self.assertEqual(self.done("GET", self.v1)["location"], "n2")
        self.assertEqual((self.ceph.run("rbd ls disks"), self.ceph.blocklist()), before)
        self.done("PUT", self.v1, {"restore": "old"})
        self.assertEqual(self.rig.api().get(f"{self.v1}/files?path=/f").body, b"old")

    def test_joining_member_inherits_the_source(self):
        self.cluster_config = {"ceph.user.name": "muster"}
        self.create_pool(lambda _: {"source": "disks"})
        token = self.rig.muster("token n3 2>/dev/null")
        self.rig.run(f"musterd --data-dir /srv/n3 --name n3 --address 127.0.0.1:8443 --join {token} >/srv/n3.log 2>&1 & echo $! >/run/n3.pid")
        self.addCleanup(self.rig.kill, "n3")
        self.until(lambda: (self.rig.api().get(f"{self.url}?target=n3").metadata or {}).get("config", {}).get("source") == "disks")
        self.delete_pool()
        self.done("DELETE", "/1.0/cluster/members/n3")

    def check_outage(self, text, end):
        """During the outage, c1 has a write pending."""
        self.addCleanup(end)
        self.until(lambda: sum(text in one for one in self.open_warnings("Storage pool is degraded")) == 2)
        self.rig.api().ask("POST", f"{C1}/exec", {"command": ["sh", "-c", "echo late | dd of=/root/f conv=fsync; echo late | dd of=/mnt/f conv=fsync"]})
        self.assertIn("Storage pool is degraded", self.rig.run("muster status --data-dir /srv/n1 || true"))
        self.assertIn(text, self.rig.api().ask("POST", f"{self.url}/volumes/custom?target=n2", {"name": "v2"}).json["error"])
        self.done("POST", "/1.0/instances?target=n2",
                  {"name": "c2", "start": True, "devices": self.root_disk(pool="plain"), "source": {"type": "image", "alias": "tiny"}})
        self.assertEqual([one["status"] for one in self.done("GET", "/1.0/instances?recursion=2")], ["Running"] * 2)
        self.change("stop", "c2")
        self.done("DELETE", "/1.0/instances/c2")
        end()
        self.until(lambda: not self.open_warnings("Storage pool is degraded"))
        self.until(lambda: self.read("/mnt/f") == "late")
        self.shell("rm /mnt/f")

    def test_hanging_or_full_ceph_blocks_only_its_own_instances(self):
        self.create_pool()
        self.launch(volume={})
        self.ceph.osd.send_signal(signal.SIGSTOP)
        self.check_outage("did not answer", lambda: self.ceph.osd.send_signal(signal.SIGCONT))
        self.ceph.run("ceph osd pool set-quota disks max_objects 1")
        self.check_outage("it is full", lambda: self.ceph.run("ceph osd pool set-quota disks max_objects 0"))
