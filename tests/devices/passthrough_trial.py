"""Passes emulated hardware to containers and VMs. The member n1 has none; n2 and n3 each have a GPU, a PCI card and a USB controller."""
import unittest
from pathlib import Path

import counter_vm
from device_guests import CARD, CARD_IDS, GPU, MODULES, DeviceGuest, full_kernel
from guest import TIMEOUT_S, program_files
from guest_cluster import GuestCluster
from hosts import in_parallel
from loopback import BIN, wait_for
from member import execute
from storage_guests import enter_guest_network

# The VM prints whether its BIOS finds the PCI card, and then whether it finds a virtio GPU.
BOOT_SECTOR = r"""
    .code16
    .macro find vendor, product
    mov $0xb102, %ax; mov $\vendor, %dx; mov $\product, %cx; xor %si, %si; int $0x1a
    setnc %al; add $0x30, %al; mov $0x3f8, %dx; out %al, %dx
    .endm
    mov $0x3f8, %dx; mov $0x7e, %al; out %al, %dx
    find 0x1b36, 0x0011
    find 0x1af4, 0x1050
    1: cli; hlt; jmp 1b
    .org 510
    .word 0xaa55
"""
ANY_CARD = {"type": "pci", **CARD_IDS}
ADAPTER_IDS = {"vendorid": "0403", "productid": "6001"}  # QEMU's USB serial adapter
ADAPTER_INTERFACE = "usb/devices/1-1:1.0"
USB_MODULE = "/usr/lib/x86_64-linux-gnu/qemu/hw-usb-host.so"


class Passthrough(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        image, modules = full_kernel()
        modules["/usr/sbin/muster-scriptlet"] = Path(BIN, "muster-scriptlet")
        enter_guest_network()
        cls.cluster = cls.enterClassContext(GuestCluster({**modules, **counter_vm.qemu_files(), **program_files(USB_MODULE)}, image, DeviceGuest))
        cls.n2 = cls.cluster.guests["n2"]
        cls.done("PATCH", "/1.0", {"config": {"cluster.election_timeout": "2400"}})  # the start of a VM stalls an emulated member for seconds
        in_parallel(lambda guest: guest.run("modprobe -a " + " ".join(name for name in MODULES if "vfio" not in name)), cls.cluster.guests.values())
        uploaded = cls.done("POST", "/1.0/images", counter_vm.image_file(BOOT_SECTOR), headers={"Content-Type": "application/octet-stream"})
        cls.vm_source = {"type": "image", "fingerprint": uploaded["metadata"]["fingerprint"]}

    @classmethod
    def done(cls, method, url, body=None, **options):
        return cls.cluster.api().done(method, url, body, timeout_s=TIMEOUT_S, **options)

    def tearDown(self):
        for instance in self.done("GET", "/1.0/instances?recursion=1"):
            if instance["status"] != "Stopped":
                self.change(instance["name"], "stop")
            self.done("DELETE", f"/1.0/instances/{instance['name']}")

    def until(self, condition):
        return wait_for(condition, 180, 1)

    def change(self, name, action):
        self.done("PUT", f"/1.0/instances/{name}/state", {"action": action, "force": True})

    def launch(self, name, target="n2", **devices):
        """Launches a VM if the name begins with "v", and otherwise a container."""
        body = {"name": name, "start": True, "devices": devices, "source": {"type": "image", "alias": "tiny"}}
        if name.startswith("v"):
            devices["root"] = {"type": "disk", "path": "/", "pool": "default", "size": "16MiB"}
            body.update(type="virtual-machine", config=counter_vm.CONFIG, source=self.vm_source)
        self.done("POST", f"/1.0/instances?target={target}", body)

    def location(self, name):
        return self.done("GET", f"/1.0/instances/{name}")["location"]

    def opens(self, name, path):
        return execute(self.cluster.api(), name, f"for file in {path}; do test -c $file && exec 3<>$file; done")[0] == 0

    def await_console(self, name, text):
        self.until(lambda: self.cluster.api().get(f"/1.0/instances/{name}/console").body.endswith(text))

    def plug_adapter(self):
        self.n2.monitor("chardev-add null,id=line")
        self.n2.monitor("device_add usb-serial,id=adapter,chardev=line,always-plugged=on,port=1")

    def unplug_adapter(self):
        self.n2.monitor("device_del adapter")
        self.until(lambda: not self.done("GET", "/1.0/resources?target=n2")["usb"]["devices"])
        self.n2.monitor("chardev-remove line")

    def test_containers_share_a_gpu_that_a_vm_needs_alone(self):
        card, = self.done("GET", "/1.0/resources?target=n2")["gpu"]["cards"]
        self.assertEqual((card["pci_address"], card["drm"]["render_name"], card["claimed"]), (GPU, "renderD128", False))
        self.launch("c1", gpu={"type": "gpu", "gid": "44"})
        self.launch("c2")
        self.assertFalse(self.opens("c2", "/dev/dri/renderD128"))
        self.done("PATCH", "/1.0/instances/c2", {"devices": {"gpu": {"type": "gpu", "id": "0"}}})
        self.assertTrue(self.opens("c1", "/dev/dri/renderD128") and self.opens("c2", "/dev/dri/renderD128"))
        self.assertEqual(execute(self.cluster.api(), "c1", "stat -c %g:%a /dev/dri/card0"), (0, "44:660"))
        with self.assertRaisesRegex(AssertionError, f"{GPU} is in use by another instance"):
            self.launch("v1", gpu={"type": "gpu"})
        for name in ("c1", "c2"):
            self.change(name, "stop")
        self.change("v1", "start")
        self.await_console("v1", b"~01")
        with self.assertRaisesRegex(AssertionError, f"{GPU} is in use by another instance"):
            self.change("c1", "start")
        self.change("v1", "stop")
        self.change("c1", "start")
        self.assertTrue(self.opens("c1", "/dev/dri/renderD*"))

    def test_container_opens_a_usb_device_that_is_plugged_in_later(self):
        self.launch("c1", raw={"type": "usb", **ADAPTER_IDS}, line={"type": "unix-hotplug", **ADAPTER_IDS})
        self.launch("c2", raw={"type": "usb", "vendorid": "0404"}, line={"type": "unix-hotplug", "pci": CARD})
        self.launch("c3", line={"type": "unix-hotplug", "pci": "00:12.0"})
        for _ in range(2):
            self.plug_adapter()
            self.until(lambda: self.opens("c1", "/dev/bus/usb/*/*") and self.opens("c1", "/dev/ttyUSB0"))
            self.until(lambda: self.opens("c3", "/dev/ttyUSB0"))
            self.assertFalse(self.opens("c2", "/dev/bus/usb/*/*") or self.opens("c2", "/dev/ttyUSB0"))
            self.unplug_adapter()
            self.until(lambda: execute(self.cluster.api(), "c1", "ls /dev/bus/usb/*/* /dev/ttyUSB* 2>/dev/null")[1] == "")

    def test_vm_sees_the_option_rom_of_a_pci_device_unless_firmware_is_false(self):
        hook = """def qemu_hook(instance, stage):
    if stage == "post-start":
        log_info([one["name"] for one in qom_list(path="/machine/peripheral") if one["type"] == "child<vfio-pci>"
                  for one in qom_list(path="/machine/peripheral/" + one["name"])])"""
        self.done("PATCH", "/1.0/profiles/default", {"config": {"raw.qemu.scriptlet": hook}})
        self.addCleanup(self.done, "PATCH", "/1.0/profiles/default", {"config": {"raw.qemu.scriptlet": ""}})
        for name, firmware in (("v1", "true"), ("v2", "false")):
            self.launch(name, card={"type": "pci", "address": CARD, "firmware": firmware})
            log = self.cluster.api().get(f"/1.0/instances/{name}/logs/qemu.log").body
            self.assertEqual((b"rombar" in log, b".rom[" in log), (True, firmware == "true"), log)
            self.change(name, "stop")

    def test_resources_report_the_firmware_of_a_network_card(self):
        cards = self.done("GET", "/1.0/resources?target=n2")["network"]["cards"]
        self.assertEqual([card["firmware_version"] for card in cards if card["driver"] == "e1000e"], ["2.1-0"])
        port = next(card["ports"][0] for card in cards if card["driver"] == "e1000e")
        self.assertEqual((port["auto_negotiation"], port["supported_ports"]), (True, ["twisted pair"]))
        self.assertIn("1000baseT/Full", port["supported_modes"])

    def test_vm_returns_a_pci_device_when_it_stops_or_crashes(self):
        driver = lambda: self.n2.driver_of(f"pci/devices/{CARD}")
        is_claimed = lambda: any(device.get("claimed") for device in self.done("GET", "/1.0/resources?target=n2")["pci"]["devices"])
        self.launch("v1", card={"type": "pci", "address": CARD.removeprefix("0000:")})
        self.await_console("v1", b"~10")
        self.assertEqual((driver(), is_claimed()), ("vfio-pci", True))
        with self.assertRaisesRegex(AssertionError, "only change while the VM is stopped"):
            self.done("PATCH", "/1.0/instances/v1", {"devices": {"card": {"type": "none"}}})
        self.change("v1", "stop")
        self.assertEqual((driver(), is_claimed()), ("pvpanic-pci", False))
        self.change("v1", "start")
        self.assertEqual(driver(), "vfio-pci")
        self.n2.run("kill -9 $(pidof qemu-system-x86_64)")
        self.until(lambda: (driver(), is_claimed()) == ("pvpanic-pci", False))
        self.change("v1", "start")
        self.n2.run("kill -9 $(pidof musterd muster-box qemu-system-x86_64)")
        self.cluster.start("n2")
        self.until(lambda: self.done("GET", "/1.0/instances/v1/state")["pid"] > 0)
        self.change("v1", "stop")
        self.assertEqual((driver(), is_claimed()), ("pvpanic-pci", False))

    def test_vm_gets_a_usb_device_that_is_plugged_in_later_and_returns_it(self):
        self.launch("v1", adapter={"type": "usb", **ADAPTER_IDS})
        is_with_vm = lambda: self.n2.driver_of(ADAPTER_INTERFACE) != "ftdi_sio" and "/dev/bus/usb" in self.n2.run("ls -l /proc/$(pidof qemu-system-x86_64)/fd")
        self.plug_adapter()
        self.addCleanup(self.unplug_adapter)
        self.until(is_with_vm)
        self.done("PATCH", "/1.0/instances/v1", {"devices": {"adapter": {"type": "none"}}})
        self.until(lambda: self.n2.driver_of(ADAPTER_INTERFACE) == "ftdi_sio")
        self.done("PATCH", "/1.0/instances/v1", {"devices": {"adapter": {"type": "usb", **ADAPTER_IDS}}})
        self.assertTrue(is_with_vm())
        self.change("v1", "restart")
        self.assertTrue(is_with_vm())
        self.change("v1", "stop")
        self.assertEqual(self.n2.driver_of(ADAPTER_INTERFACE), "ftdi_sio")

    def test_a_detached_usb_device_stays_with_the_host(self):
        self.plug_adapter()
        self.addCleanup(self.unplug_adapter)
        serial = self.until(lambda: self.done("GET", "/1.0/resources?target=n2")["usb"]["devices"])[0]["serial"]
        self.until(lambda: self.n2.driver_of(ADAPTER_INTERFACE) == "ftdi_sio")
        for name, has_device in (("c1", lambda: self.opens("c1", "/dev/bus/usb/*/*")), ("v1", lambda: self.n2.driver_of(ADAPTER_INTERFACE) != "ftdi_sio")):
            self.launch(name, adapter={"type": "usb", "serial": serial, "attached": "false"}, other={"type": "usb", "serial": "other"})
            self.assertFalse(has_device())
            for attached in (True, False):
                self.done("PATCH", f"/1.0/instances/{name}", {"devices": {"adapter": {"type": "usb", "serial": serial, "attached": str(attached)}}})
                self.until(lambda: has_device() == attached)

    def test_devices_that_the_host_uses_are_refused(self):
        for name, path, reason in (("v1", "block/vda", "disk vda is mounted"), ("v2", "net/eth0", "interface eth0 is up")):
            address = self.n2.run(f"readlink -f /sys/class/{path}/device/..").rpartition("/")[2]
            with self.assertRaisesRegex(AssertionError, f"{address} is in use by the host .{reason}"):
                self.launch(name, card={"type": "pci", "address": address})
        with self.assertRaisesRegex(AssertionError, "shares its IOMMU group with 0000:00:1f.0"):
            self.launch("v3", card={"type": "pci", "address": "00:1f.2"})

    def test_three_launches_compete_for_two_devices(self):
        def attempt(name):
            try:
                return self.launch(name, "", card=ANY_CARD)
            except AssertionError as error:
                return str(error)
        errors = dict(zip(("v1", "v2", "v3"), in_parallel(attempt, ("v1", "v2", "v3"))))
        self.assertCountEqual([self.location(name) for name, error in errors.items() if not error], ["n2", "n3"], errors)
        self.assertRegex("".join(filter(None, errors.values())), f"no free hardware for device .*card.*: {CARD} is in use by another instance")
        self.assertRegex(attempt("v4"), "no member can take the instance .*n1: no hardware matches")

    def test_evacuation_and_the_failover_verdict_need_a_free_device(self):
        self.done("PATCH", "/1.0", {"config": {"cluster.healing_threshold": "120"}})
        self.addCleanup(self.done, "PATCH", "/1.0", {"config": {"cluster.healing_threshold": "0"}})
        self.launch("v2", "n2", card=ANY_CARD)
        self.launch("v3", "n3", card=ANY_CARD)
        self.done("PATCH", "/1.0/instances/v2", {"config": {"cluster.healing": "recreate"}})
        self.until(lambda: "n3: no free hardware" in self.cluster.muster("replica list"))
        self.assertRegex(self.cluster.muster("what-if --evacuate n2"), "v2 +stop .*n3: no free hardware")
        self.change("v3", "stop")
        self.until(lambda: "yes: to n3" in self.cluster.muster("replica list"))
        for action, member in (("evacuate", "n3"), ("restore", "n2")):
            self.done("POST", "/1.0/cluster/members/n2/state", {"action": action})
            self.await_console("v2", b"~10")
            self.assertEqual([name for name, guest in self.cluster.guests.items() if guest.driver_of(f"pci/devices/{CARD}") == "vfio-pci"], [member])

    def test_uplink_in_a_vlan_works_with_the_kernel_of_debian(self):
        n3 = self.cluster.guests["n3"]
        n3.run("ip link add link eth0 router up type vlan id 7; ip addr add 172.31.9.1/24 dev router")
        for member, parent in (("n1", "none"), ("n2", "eth0"), ("n3", "none")):
            self.done("POST", f"/1.0/networks?target={member}", {"name": "UPLINK", "type": "physical", "config": {"parent": parent}})
        for name, kind, config in (("UPLINK", "physical", {"vlan": "7", "ipv4.gateway": "172.31.9.1/24", "ipv4.ovn.ranges": "172.31.9.10-172.31.9.19"}),
                                   ("lan", "ovn", {})):
            self.addCleanup(self.done, "DELETE", f"/1.0/networks/{name}")
            error = self.cluster.api().ask("POST", "/1.0/networks", {"name": name, "type": kind, "config": config}).json["error"]
            self.assertRegex(error, "^$|was not confirmed in time")  # an emulated member can be slower than the request's deadline
        answers = lambda: n3.attempt("busybox ping -c1 -w3 172.31.9.10")[0] == 0
        self.until(answers)
        self.n2.run("kill -STOP $(pidof musterd)")
        self.addCleanup(self.n2.run, "kill -CONT $(pidof musterd)")
        self.until(lambda: not answers())
