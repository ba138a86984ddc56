"""Tests how host devices combine with placement, scriptlets, imports and other devices. Only n3 has hardware."""
import io
import os
import tarfile
import unittest

from hardware_hosts import VENDOR, HostWithHardware
from hosts import Hosts, run
from hosts_case import HostsTest
from loopback import wait_for

GPU = {"type": "gpu", "id": "0"}
VM_CONFIG = {"security.csm": "true", "security.secureboot": "false", "limits.memory": "128MiB"}
HOLDER = "import os, sys, time; os.open(sys.argv[1], os.O_PATH); pid = os.fork(); print(pid) if pid else (os.closerange(0, 3), time.sleep(600))"


def usb(number, kind="usb", **keys):
    return {"type": kind, "vendorid": VENDOR, "productid": f"{number:04}", **keys}


class HostDevices(HostsTest):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Hosts(3, host_type=HostWithHardware)
        cls.addClassCleanup(cls.cluster.close)
        cls.n1, cls.n2, cls.n3 = cls.cluster.hosts
        cls.n3.add_gpu(0)
        cls.n3.add_usb_device(1)
        first = cls.cluster.create("first", cls.n3, {"card": GPU})
        first.change_state("start")  # a start reports the hardware
        first.delete()

    def start(self, name, host, config=None, **devices):
        container = self.cluster.create(name, host, devices, config=config)
        self.addCleanup(container.delete)
        container.change_state("start")
        return container.find()

    def start_vm(self, device):
        self.create("/1.0/instances", {"name": "vm", "type": "virtual-machine", "source": {"type": "none"}, "config": VM_CONFIG, "devices": {"d": device}})
        self.assertEqual(self.api.get("/1.0/instances/vm").metadata["location"], "n3")
        self.api.done("PUT", "/1.0/instances/vm/state", {"action": "start"})
        self.addCleanup(self.api.done, "PUT", "/1.0/instances/vm/state", {"action": "stop", "force": True})

    def hold(self, path):
        self.addCleanup(self.n3.run, "kill", self.n3.run("python3", "-c", HOLDER, path).strip())

    def file_in(self, container, name):
        return f"{container.host.root}/proc/{container.pid}/root/dev/{name}"

    def test_file_that_two_devices_provide_stays_until_both_are_removed(self):
        container = self.start("c1", self.n3, a=GPU, z={**GPU, "mode": "0604"})
        container.set_devices(a=None)
        self.assertEqual(os.stat(self.file_in(container, "dri/card0")).st_mode, 0o20604)
        container.set_devices(z=None)
        self.assertFalse(os.path.exists(self.file_in(container, "dri/card0")))

    def test_container_keeps_a_disk_that_it_has_locked(self):
        image = f"{self.cluster.folder}/disk"
        run("truncate", "-s", "8M", image)
        loop = run("losetup", "-f", "--show", image).strip()
        self.addCleanup(run, "losetup", "-d", loop)
        address = self.n3.add_usb_device(2)
        self.n3.add_file(f"{address}/sdz", "sdz", "block", os.stat(loop).st_rdev)
        container = self.start("c1", self.n3, disk=usb(2, "unix-hotplug"))
        self.addCleanup(os.close, os.open(self.file_in(container, "sdz"), os.O_RDONLY | os.O_EXCL))
        self.n3.add_file(f"{address}/sg9", "sg9", "scsi_generic")
        wait_for(lambda: os.path.exists(self.file_in(container, "sg9")), 30)
        self.assertTrue(os.path.exists(self.file_in(container, "sdz")))
        with self.assertRaisesRegex(AssertionError, "disk /dev/sdz is busy"):
            self.start("c2", self.n3, disk=usb(2, "unix-hotplug", required="true"))

    def test_adapter_whose_interface_is_in_a_container_is_refused(self):
        self.n3.describe(f"{self.n3.add_usb_device(3)}/99-3:1.0/net", {})
        with self.assertRaisesRegex(AssertionError, "its interface is in a container"):
            self.start("c1", self.n3, adapter=usb(3, required="true"))

    def test_vm_passes_over_a_card_that_a_process_has_open(self):
        second = self.n3.add_gpu(1)
        self.hold("/dev/dri/card0")
        with self.assertRaisesRegex(AssertionError, f"{second}/driver_override"):  # an invented card cannot be bound to VFIO
            self.start_vm({"type": "gpu"})

    def test_vm_starts_without_an_optional_device_that_is_busy(self):
        self.hold("/dev/bus/usb/099/001")
        self.start_vm(usb(1))
        self.assertEqual(self.api.get("/1.0/instances/vm").metadata["status"], "Running")

    def test_evacuation_prefers_the_member_with_the_optional_device(self):
        self.start("other", self.n3)
        container = self.start("c1", self.n2, {"cluster.evacuate": "migrate", "boot.host_shutdown_timeout": "1"}, stick=usb(1))
        self.api.done("POST", "/1.0/cluster/members/n2/state", {"action": "evacuate"})
        self.addCleanup(self.api.done, "POST", "/1.0/cluster/members/n2/state", {"action": "restore"})
        self.assertTrue(os.path.exists(self.file_in(container.find(), "bus/usb/099/001")))

    def test_scriptlet_reads_whether_a_card_is_free(self):
        scriptlet = ("def instance_placement(request, candidate_members):\n  card = get_cluster_member_resources('n3').gpu.cards[0]\n"
                     "  fail('%s:%s:%s' % (card.claimed, card.host_use, card.pci_address))\n")
        self.api.done("PATCH", "/1.0", {"config": {"instances.placement.scriptlet": scriptlet}})
        self.addCleanup(self.api.done, "PATCH", "/1.0", {"config": {"instances.placement.scriptlet": ""}})
        with self.assertRaisesRegex(AssertionError, "False::00ee:00:00.0"):
            self.api.done("POST", "/1.0/instances", {"name": "c1", "source": {"type": "none"}})

    def exported_container(self):
        container = self.cluster.create("c1", self.n3, {"card": {**GPU, "gputype": "physical"}})
        self.api.done("POST", container.url("/backups"), {"name": "b"})
        content = self.api.get(container.url("/backups/b/export")).body
        container.delete()
        self.delete_later(container.url())
        return content

    def test_import_goes_to_the_member_with_the_hardware(self):
        self.n1.unix(60).done("POST", "/1.0/instances", self.exported_container(), headers={"Content-Type": "application/octet-stream"})
        self.assertEqual(self.api.get("/1.0/instances/c1").metadata["location"], "n3")

    def test_adoption_does_not_turn_a_slice_of_a_card_into_the_whole_card(self):
        path = f"{self.cluster.folder}/slice.tar.gz"
        with tarfile.open(fileobj=io.BytesIO(self.exported_container())) as source, tarfile.open(path, "w:gz") as changed:
            for entry in source:
                content = source.extractfile(entry).read() if entry.isfile() else b""
                content = content.replace(b"physical", b"mig") if entry.name.endswith(".yaml") else content
                entry.size = len(content)
                changed.addfile(entry, io.BytesIO(content))
        self.assertIn("device card: ", self.n3.muster("adopt", path, "--yes").stdout)
        self.assertNotIn("card", self.api.get("/1.0/instances/c1").metadata["devices"])


if __name__ == "__main__":
    unittest.main()
