"""Runs the conformance suite, and what is special to LVM, in a guest with Debian's kernel."""
import sys
import unittest

import conformance
import counter_vm
from conformance import C1, MIB, RARE_SYNCS
from storage_guests import guest_rig


class Lvm(conformance.Files, conformance.Replicas, conformance.Quotas, conformance.VolumeDriver, counter_vm.Vms, unittest.TestCase):
    driver = "lvm"
    pool = "default"

    @classmethod
    def setUpClass(cls):
        cls.rig = cls.enterClassContext(guest_rig("ln -sf /dev/null /etc/udev/rules.d/69-lvm.rules"))  # its scans are slow under emulation

    def config_on(self, member):
        return {"size": "400MiB", "lvm.vg_name": f"of-{member}"}

    def on_n2(self, config):
        return lambda member: self.config_on(member) if member == "n1" else config

    def leftovers(self):
        return super().leftovers() + self.rig.run("(losetup -a; dmsetup ls; vgs) | grep -e muster -e of- -e /disks/ || true")

    def test_sync_sends_only_the_changed_blocks_and_the_replica_takes_over(self):
        self.create_pool()
        self.launch(config=RARE_SYNCS)
        self.shell("dd if=/dev/urandom of=f bs=1M count=20")
        self.sync()
        expected = self.shell("dd if=/dev/urandom of=f bs=1M count=1 seek=10 conv=notrunc status=none; md5sum f")
        sent = self.bytes_sent_by(self.sync)
        print(f"{sent / MIB:.3f} MiB sent for 1 MiB changed ... ", end="", file=sys.stderr)
        self.assertTrue(MIB < sent < 2 * MIB, sent)
        volumes = "lvs --noheadings -o lv_name of-n1"
        before = self.rig.run(volumes)
        self.sync()
        self.assertEqual(self.rig.run(volumes), before, "an idle instance needs no new snapshot")
        self.promote_replica()
        self.assertEqual(self.shell("md5sum f"), expected)

    def test_filling_thin_pool_warns_then_refuses_volumes_until_an_instance_is_deleted(self):
        def create_volume():
            return self.rig.api().ask("POST", f"{self.url}/volumes/custom?target=n2", {"name": "v1"})
        self.create_pool()
        self.launch()
        self.shell("dd if=/dev/zero of=first bs=1M count=255 conv=fsync")
        self.until(lambda: "80 % of its data space" in "".join(self.open_warnings("Storage pool is degraded")))
        self.snapshot("still-possible")
        self.assertRegex(self.shell("dd if=/dev/zero of=second bs=1M count=100 conv=fsync || true"), "Input/output error|No space left")
        self.assertRegex(create_volume().json["error"], "No space left|Read-only")
        self.rig.run("lvextend --size +12m of-n2/IncusThinPool; sync /srv/n2/disks/*")  # as the manual says
        self.rig.recover_from_crash()
        self.until(lambda: self.done("GET", f"{C1}/state")["status"] == "Running")
        self.assertEqual(self.shell("stat -c %s first"), str(255 * MIB))
        self.assertIn("No space left", create_volume().json["error"])
        self.change("stop")
        self.done("DELETE", C1)
        self.until(lambda: create_volume().status < 300)
        self.until(lambda: not self.open_warnings("Storage pool is degraded"))

    def test_disk_with_data_is_wiped_only_on_request(self):
        self.rig.run("mkswap -L precious /dev/vdc")
        with self.assertRaisesRegex(AssertionError, "/dev/vdc holds data"):
            self.create_pool(self.on_n2({"source": "/dev/vdc", "lvm.vg_name": "of-n2"}))
        self.delete_pool()
        self.assertIn("precious", self.rig.run("blkid -p /dev/vdc"))
        self.create_pool(self.on_n2({"source": "/dev/vdc", "lvm.vg_name": "of-n2", "source.wipe": "true"}))
        self.launch()

    def test_operators_volume_group_is_shared_only_on_request_and_is_kept(self):
        self.rig.run("vgcreate own /dev/vdc; lvcreate -L 300M -T own/data -V 10M -n theirs")
        self.addCleanup(self.rig.run, "vgremove -y own; pvremove /dev/vdc")
        config = {"source": "own", "lvm.thinpool_name": "data"}
        with self.assertRaisesRegex(AssertionError, "lvm.vg.force_reuse"):
            self.create_pool(self.on_n2(config))
        self.delete_pool()
        self.create_pool(self.on_n2({**config, "lvm.vg.force_reuse": "true"}))
        self.launch()
        self.delete_pool()
        self.assertEqual(self.rig.run("lvs --noheadings -o lv_name own").split(), ["data", "theirs"])

    def test_pool_and_volume_grow_but_the_pool_does_not_shrink(self):
        self.create_pool()
        self.launch(size="300GiB")
        with self.assertRaisesRegex(AssertionError, "cannot be shrunk"):
            self.done("PATCH", f"{self.url}?target=n2", {"config": {"size": "300MiB"}})
        self.assertEqual(self.health_metric(), "1")
        self.done("PATCH", f"{self.url}?target=n2", {"config": {"size": "400GiB"}})
        self.until(lambda: self.done("GET", f"{self.url}/resources?target=n2")["space"]["total"] > 370 << 30)
        self.until(lambda: int(self.shell("df -m /").split()[-5]) == 300 << 10)

    def test_member_without_a_program_says_what_to_install(self):
        self.create_pool()
        self.rig.run("mv /usr/sbin/thin_delta /root")
        self.addCleanup(self.rig.run, "mv /root/thin_delta /usr/sbin")
        self.assertIn("apt-get install thin-provisioning-tools", self.rig.run("muster doctor --json --data-dir /srv/n2 || true"))
        self.delete_pool()
        with self.assertRaisesRegex(AssertionError, "install the Debian package thin-provisioning-tools"):
            self.create_pool()
