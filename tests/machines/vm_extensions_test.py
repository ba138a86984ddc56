"""Checks in the small emulated guest what the API extensions for VMs do."""
import json
import unittest
from pathlib import Path

from loopback import wait_for
from port_forwards import ask_through_forward
from vm_cluster import BIOS, VmCluster

KEYS = {"migration.stateful": "true", "limits.cpu": "sockets=2", "limits.memory.hotplug": "300MiB", "limits.memory.oom_priority": "400",
        "security.iommu": "true", "security.nesting": "false", "agent.nic_config": "true", "boot.host_shutdown_action": "stateful-stop",
        "smbios11.site": "a,b=c", "systemd.credential.note": "hunter2", "systemd.credential-binary.raw": "AAE"}


class VmExtensions(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = VmCluster(2)
        cls.addClassCleanup(cls.cluster.__exit__, None)
        cls.incus = cls.cluster.incus
        cls.incus("network", "create", "lan", "--type=ovn", "ipv4.address=10.92.0.1/24", "ipv6.address=none")
        cls.incus("query", "-X", "PATCH", "/1.0/cluster/groups/default", "-d", json.dumps(
            {"config": {"instances.vm.cpu.x86_64.baseline": "Westmere", "instances.vm.cpu.x86_64.flags": "svm"}}))
        cls.incus("profile", "create", "wired", given="")
        cls.incus("profile", "device", "add", "wired", "eth0", "nic", "nictype=p2p", "name=front", "mtu=1300")
        cls.cluster.launch("v1", *BIOS, *(f"--config={key}={value}" for key, value in KEYS.items()), "-p", "default", "-p", "wired",
                           "-d", "root,size=128MiB", "-d", "root,wwn=0x5000c50015ea71ac", "--target", "n2")

    def inside(self, script):
        return self.cluster.inside("v1", script)

    def create_empty(self, config):
        self.incus("init", "--empty", "--vm", "v2", *BIOS, "-d", "root,size=16MiB", *(f"--config={key}={value}" for key, value in config.items()), given="")
        self.addCleanup(self.incus, "delete", "-f", "v2")

    def test_the_guest_sees_its_topology_disk_name_iommu_and_nic_settings(self):
        self.assertEqual(self.inside("cat /sys/devices/system/cpu/cpu?/topology/physical_package_id").split(), ["0", "1"])
        self.assertIn("stop it first", self.cluster.refusal("config", "set", "v1", "limits.cpu=2"))
        self.assertNotIn("svm", self.inside("cat /proc/cpuinfo").split())
        self.assertEqual(self.inside("cat /sys/block/sda/device/wwid /sys/class/net/front/mtu").split(), ["naa.5000c50015ea71ac", "1300"])
        self.assertIn("VIOT", self.inside("ls /sys/firmware/acpi/tables"))
        self.assertEqual(Path(self.cluster.qemu_proc("v1"), "oom_score_adj").read_text(), "400\n")

    def test_oem_strings_and_credentials_are_in_smbios_and_not_on_the_command_line(self):
        self.assertIn("site=a,b=c\nio.systemd.credential:note=hunter2\nio.systemd.credential.binary:raw=AAE=",
                      self.inside("strings /sys/firmware/dmi/tables/DMI"))
        self.assertNotIn("hunter2", Path(self.cluster.qemu_proc("v1"), "cmdline").read_text())
        self.assertIn("48 KiB", self.cluster.refusal("config", "set", "v1", *(f"smbios11.{n}=x" for n in range(255))))

    def test_a_disconnected_nic_has_no_carrier(self):
        self.inside("ip link set front up")
        for connected, carrier in (("false", "0"), ("true", "1")):
            self.incus("profile", "device", "set", "wired", "eth0", f"connected={connected}")
            wait_for(lambda: self.inside("cat /sys/class/net/front/carrier") == carrier, 60, 0.2)

    def test_a_port_is_forwarded_by_the_agent(self):
        self.assertIn(b"Connection refused", ask_through_forward(self.cluster[0], "v1", 80)[1])
        self.inside("echo page >/tmp/index.html; httpd -p 127.0.0.1:80 -h /tmp")
        for member in self.cluster.members:
            self.assertRegex(ask_through_forward(member, "v1", 80, b"GET / HTTP/1.0\r\n\r\n")[1], b"\r\n\r\npage\n$")

    def test_the_agent_is_not_asked_for_the_state_if_its_metrics_are_off(self):
        wait_for(lambda: self.cluster.shown("v1", "/state")["processes"] > 0, 60)
        metrics = lambda: self.cluster.owner("v1").unix().get("/1.0/metrics").body.decode()
        wait_for(lambda: 'fstype="ext4",mountpoint="/",name="v1"' in metrics(), 60)
        self.incus("config", "set", "v1", "security.agent.metrics=false")
        self.assertNotIn('fstype="ext4",mountpoint="/",name="v1"', metrics())
        state = self.cluster.shown("v1", "/state")
        self.assertEqual((state["processes"], state["memory"]["total"], state["memory"]["usage"] > 0), (-1, 192 << 20, True))

    def test_a_macvlan_nic_carries_traffic_and_leaves_no_interface(self):
        ip = lambda commands: self.cluster.owner("v1").run("ip", "-batch", "-", text=commands)
        ip("link add mvparent up type veth peer name mvlan\nlink set mvlan up\naddr add 10.93.0.1/24 dev mvlan\n")
        self.addCleanup(ip, "link del mvparent\n")
        self.incus("config", "device", "add", "v1", "mv", "nic", "nictype=macvlan", "parent=mvparent", "hwaddr=02:00:00:00:00:93")
        name = wait_for(lambda: self.inside("grep -l 02:00:00:00:00:93 /sys/class/net/*/address | cut -d/ -f5"), 60)
        self.assertIn("bytes from", self.inside(f"ip link set {name} up; ip addr add 10.93.0.2/24 dev {name}; ping -c3 -w30 10.93.0.1"))
        self.incus("config", "device", "remove", "v1", "mv")
        wait_for(lambda: not ip("link show type macvtap\n"), 60)

    def test_a_dump_has_the_memory_and_the_guest_continues(self):
        self.inside("echo marker-$((6 * 7)) >/run/note")
        self.assertIn("win-dmp", self.cluster[0].unix(120).get("/1.0/instances/v1/debug/memory?format=win-dmp").json["error"])
        dump = self.cluster[0].unix(120).get("/1.0/instances/v1/debug/memory?format=elf").body
        self.assertEqual((dump[:4], b"marker-42" in dump), (b"\x7fELF", True), dump[:200])
        self.assertEqual(self.inside("cat /run/note"), "marker-42")

    def test_the_guest_survives_a_host_shutdown_with_a_stateful_stop(self):
        boot, owner = self.cluster.boot_id("v1"), self.cluster.owner("v1")
        self.assertEqual(owner.muster("shutdown", timeout=180).returncode, 0)
        self.assertEqual(self.cluster.running_on(), [])
        owner.power_cycle()
        self.cluster.wait_agent("v1")
        self.assertEqual(self.cluster.boot_id("v1"), boot)

    def test_memory_grows_only_up_to_the_hotplug_limit(self):
        self.create_empty({"limits.memory.hotplug": "false"})
        self.incus("start", "v2")
        self.assertIn("limits.memory.hotplug=false", self.cluster.refusal("config", "set", "v2", "limits.memory=256MiB"))
        self.incus("config", "set", "v2", "limits.memory.hotplug=320MiB")
        self.incus("restart", "-f", "v2")
        self.incus("config", "set", "v2", "limits.memory=320MiB")
        self.assertEqual(self.cluster.qemu("v2", "query-memory-size-summary")["plugged-memory"], 128 << 20)
        self.assertIn("must be at least", self.cluster.refusal("config", "set", "v2", "limits.memory=321MiB"))

    def test_qmp_commands_run_at_each_stage_of_the_start(self):
        stages = ["early", "pre-start", "post-start"]
        self.create_empty({f"raw.qemu.qmp.{stage}": json.dumps([{"execute": "object-add", "arguments": {"qom-type": "iothread", "id": stage}}], indent=1)
                           for stage in stages})
        self.incus("start", "v2")
        self.assertCountEqual([thread["id"] for thread in self.cluster.qemu("v2", "query-iothreads")], ["io-scsi", *stages])
        self.assertIn("JSON list", self.cluster.refusal("config", "set", "v2", "raw.qemu.qmp.early=stop"))
        self.incus("config", "set", "v2", 'raw.qemu.qmp.early=[{"execute": "nothing"}]')
        self.assertIn("raw.qemu.qmp.early: QEMU", self.cluster.refusal("restart", "-f", "v2"))

    def test_qemu_opens_a_disk_in_its_cache_mode(self):
        self.create_empty({})
        for mode, expected in (("none", (True, False)), ("writeback", (False, False)), ("unsafe", (False, True))):
            self.incus("config", "device", "set", "v2", "root", f"io.cache={mode}")
            self.incus("start", "v2")
            cache, = (node["cache"] for node in self.cluster.qemu("v2", "query-named-block-nodes") if node["node-name"] == "root")
            self.assertEqual((cache["direct"], cache["no-flush"]), expected)
            self.incus("stop", "-f", "v2")

    def test_the_agent_drive_can_be_mounted(self):
        self.incus("config", "device", "add", "v1", "agent", "disk", "source=agent:config")
        self.assertLess({"incus-agent", "install.sh"}, set(self.inside("mount -r -t iso9660 LABEL=incus-agent /mnt; ls /mnt; umount /mnt").split()))

    def test_agent_bus_subpath_console_type_and_root_volume_of_a_vm(self):
        self.create_empty({})
        api, volumes = self.cluster.api, "/1.0/storage-pools/default/volumes"
        for command in (f"storage volume create default parts --target {api.done('GET', '/1.0/instances/v2')['location']}", "snapshot create v2 s",
                        "config device add v2 part disk pool=default source=parts/a path=/a initial.uid=3",
                        "config device add v2 agent disk source=agent:config io.bus=usb"):
            self.incus(*command.split(), given="")
        api.done("POST", "/1.0/images", {"source": {"type": "virtual-machine", "name": "v2"}})
        self.incus("start", "v2")
        self.assertIn("MSD", self.cluster.qemu("v2", "x-query-usb")["human-readable-text"])
        self.assertEqual(api.done("GET", f"{volumes}/custom/parts/files?path=/"), ["a"])
        self.assertEqual(api.ask("POST", "/1.0/instances/v2/console?type=vga", {}).metadata["description"], "Showing screen")
        self.assertEqual(api.done("GET", f"{volumes}/virtual-machine/v2/state")["usage"]["total"], 16 << 20)
        self.assertEqual(api.done("GET", f"{volumes}/virtual-machine/v2/snapshots"), [f"{volumes}/virtual-machine/v2/snapshots/s"])

    def test_nics_can_be_usb_devices(self):
        self.create_empty({})
        count = lambda: self.cluster.qemu("v2", "x-query-usb")["human-readable-text"].count("USB Network Interface")
        self.incus("config", "device", "add", "v2", "a", "nic", "nictype=p2p", "io.bus=usb")
        self.incus("start", "v2")
        self.incus("config", "device", "add", "v2", "b", "nic", "network=lan", "io.bus=usb")
        self.assertEqual(count(), 2)
        self.incus("config", "device", "remove", "v2", "a")
        self.assertEqual(count(), 1)


if __name__ == "__main__":
    unittest.main()
