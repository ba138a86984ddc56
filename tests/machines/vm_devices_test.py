"""Tests device changes, copies and faults on a running emulated VM that keeps writing to its disks and sending pings."""
import glob
import json
import os
import subprocess
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Optional

from loopback import wait_for
from vm_cluster import BIOS, VmCluster, ask_qemu

GATEWAY = "10.91.0.1"
DATA_WRITER = "while :; do date >>/mnt/log && sync /mnt/log || echo failed >>/run/errors; usleep 100000; done"
PINGER = f"while :; do ping -c 1 -W 1 {GATEWAY} >/dev/null 2>&1 && echo >>/run/pongs; usleep 200000; done"
ASKS_FOR_AN_ADDRESS = "udhcpc -n -q -t 20 -T 1 -s /bin/true 2>&1 | grep 'lease of 10.92.0'"
APPLIED, PENDING, REFUSED = "applied", "pending", "refused"
# Maps each device key to a new value and the expected outcome. REFUSED means that the value is invalid for this device in any VM.
DISK_KEYS = {
    "boot.priority": ("5", PENDING), "initial.gid": ("1", APPLIED), "initial.mode": ("0700", APPLIED), "initial.uid": ("1", APPLIED),
    "initial.user.note": ("x", APPLIED), "initial.zfs.block_mode": ("true", APPLIED), "io.bus": ("virtio-blk", PENDING), "io.cache": ("unsafe", PENDING),
    "limits.max": ("200MB", APPLIED), "limits.read": ("300MB", APPLIED), "limits.write": ("400MB", APPLIED), "path": ("/x", REFUSED),
    "pool": ("second", PENDING), "propagation": ("rslave", APPLIED), "raw.mount.options": ("noatime", REFUSED), "readonly": ("true", PENDING),
    "recursive": ("true", APPLIED), "required": ("false", APPLIED), "shift": ("true", APPLIED), "size": ("1GiB", REFUSED),
    **{f"limits.{kind}.{key}": (value, REFUSED) for kind in ("max", "read", "write") for key, value in (("burst", "1MB"), ("burst.length", "2s"))},
    "ceph.cluster_name": ("a", REFUSED), "ceph.user_name": ("a", REFUSED), "initial.copy": ("true", REFUSED),
    "size.state": ("1GiB", APPLIED), "source": ("spare", PENDING), "wwn": ("0x5000c50015ea71ac", PENDING), "dependent": ("false", APPLIED)}
NIC_KEYS = {
    "boot.priority": ("3", PENDING), "host_name": ("renamed0", APPLIED), "hwaddr": ("02:00:00:00:00:42", PENDING),
    "io.bus": ("e1000", PENDING), "nested": ("eth9", REFUSED), "vrf": ("blue", REFUSED),
    "ipv4.address": ("10.91.0.77", APPLIED), "ipv4.routes": ("198.51.100.0/24", APPLIED), "ipv4.routes.external": ("203.0.113.0/24", APPLIED),
    "ipv6.address": ("fd42:91::77", APPLIED), "ipv6.routes": ("2001:db8:1::/64", APPLIED), "ipv6.routes.external": ("2001:db8:2::/64", APPLIED),
    "limits.egress": ("90Mbit", APPLIED), "limits.ingress": ("80Mbit", APPLIED), "limits.max": ("70Mbit", APPLIED), "limits.priority": ("1", APPLIED),
    "mtu": ("1400", PENDING), "name": ("other0", APPLIED), "network": ("br1", APPLIED), "nictype": ("p2p", APPLIED), "parent": ("br1", APPLIED),
    "queue.tx.length": ("500", APPLIED), "security.acls": ("open", APPLIED), "security.acls.default.egress.action": ("allow", APPLIED),
    "security.acls.default.ingress.action": ("allow", APPLIED), "security.ipv4_filtering": ("true", APPLIED),
    "security.ipv6_filtering": ("true", APPLIED), "security.mac_filtering": ("true", APPLIED), "vlan": ("7", APPLIED),
    "security.port_isolation": ("true", APPLIED), "mode": ("vepa", REFUSED), "ipv4.host_address": ("169.254.0.2", REFUSED),
    "ipv6.host_address": ("fe80::2", REFUSED), "gvrp": ("true", REFUSED), "vlan.tagged": ("8", APPLIED), "queue.discipline": ("pfifo", APPLIED),
    "queue.discipline.attach": ("root", REFUSED), "ipv4.address.external": ("192.0.2.1", REFUSED), "ipv6.address.external": ("2001:db8::1", REFUSED),
    "ipv4.neighbor_probe": ("false", REFUSED), "ipv6.neighbor_probe": ("false", REFUSED), "connected": ("false", APPLIED),
    "security.acls.default.egress.logged": ("true", APPLIED), "security.acls.default.ingress.logged": ("true", APPLIED),
    **{f"limits.{direction}.{key}": ("1Mbit", REFUSED) for direction in ("egress", "ingress", "max") for key in ("bucket", "burst")},  # without a rate
    **{f"ipv{family}.{key}": (value, REFUSED) for family in (4, 6) for key, value in (("gateway", "none"), ("host_table", "7"), ("host_tables", "7"))}}


def kernel_has(*commands: str) -> bool:
    """Returns whether the commands succeed in a new network namespace, to detect kernel features."""
    return subprocess.run(["unshare", "-n", "sh", "-ec", "; ".join(commands)], capture_output=True).returncode == 0


class Devices(unittest.TestCase):
    """The cases share one guest and run in the order of their names."""

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = VmCluster(1)
        cls.addClassCleanup(cls.cluster.__exit__, None)
        incus = cls.incus = cls.cluster.incus
        incus("network", "create", "br0", f"ipv4.address={GATEWAY}/24", "ipv6.address=fd42:91::1/64", "ipv6.dhcp.stateful=true",
              "ipv4.dhcp.ranges=10.91.0.100-10.91.0.199")  # a lease must not be an address that the tests assign or spoof
        incus("network", "create", "br1", "ipv4.address=10.95.0.1/24", "ipv6.address=none")
        incus("network", "create", "lan", "--type=ovn", "ipv4.address=10.92.0.1/24", "ipv6.address=none")
        incus("network", "acl", "create", "open")
        incus("storage", "create", "second", "dir")
        for pool, name, size in (("default", "data", 32), ("default", "spare", 8), ("second", "data", 8)):
            incus("storage", "volume", "create", pool, name, "--type=block", f"size={size}MiB")
        incus("profile", "device", "set", "default", "root", "size=128MiB")
        cls.cluster.launch("v1", *BIOS, "-n", "br0")
        incus("config", "device", "add", "v1", "data", "disk", "pool=default", "source=data")
        wait_for(lambda: cls.cluster.inside("v1", "ls /dev/sdb; true"), 30, 0.3)
        cls.cluster.inside("v1", "mke2fs /dev/sdb >/dev/null 2>&1; mount -t ext4 /dev/sdb /mnt; touch /run/errors /run/pongs")
        cls.cluster.start_writer("v1")
        for script in (DATA_WRITER, PINGER):
            cls.cluster.inside("v1", 'script=$(cat); setsid sh -c "$script" </dev/null >/dev/null 2>&1 &', script)
        cls.run_directory = os.path.dirname(os.readlink(f"{cls.cluster.qemu_proc('v1')}/fd/2"))

    def inside(self, script: str) -> str:
        return self.cluster.inside("v1", script)

    def pending(self) -> dict[str, str]:
        return self.cluster.shown("v1", "/state")["pending_changes"]

    def hardware(self) -> str:
        return self.inside("cat /sys/class/net/eth*/ifindex /sys/class/net/eth*/address; ls /sys/block | grep '^[sv]d'")

    def assert_guest_works(self, hardware: str) -> None:
        def counts() -> list[int]:
            return [int(n) for n in self.inside("for f in /lines /mnt/log /run/pongs; do wc -l <$f; done").split()]
        before = counts()
        wait_for(lambda: all(now > then for now, then in zip(counts(), before)), 60, 0.2)
        self.assertEqual(self.inside("cat /run/errors; dmesg | grep -i 'I/O error'; true"), "")
        self.assertEqual(self.hardware(), hardware)

    def patch(self, name: str, device: dict[str, str]) -> Any:
        return self.cluster[0].unix(90).ask("PATCH", "/1.0/instances/v1", {"devices": {name: device}})

    def change_and_change_back(self, name: str, changes: dict[str, Optional[str]], key: str, outcome: str, script: str = "") -> None:
        """Changes a device, runs the script in the guest, and reverts the change. The script must succeed. Without a script, a pending
        change must not disturb the guest."""
        hardware, device = self.hardware(), self.cluster.shown("v1")["expanded_devices"][name]
        answer = self.patch(name, {k: v for k, v in {**device, **changes}.items() if v is not None})
        try:
            self.assertEqual(answer.status == 200, outcome != REFUSED, answer.body)
            wanted = [f"devices.{name}.{'source' if key == 'pool' else key}"] if outcome == PENDING else []
            self.assertEqual(list(self.pending()), wanted)
            if outcome == PENDING:
                self.assertEqual(answer.metadata["waits_for_restart"], wanted)
            if script:
                self.inside(script)
            elif outcome == PENDING:
                self.assert_guest_works(hardware)
        finally:
            self.assertEqual(self.patch(name, device).status, 200)
        self.assertEqual(self.pending(), {})
        self.assert_guest_works(hardware)

    def test_step_1_changing_any_device_key_of_a_running_vm_does_not_disturb_the_guest(self) -> None:
        documented = self.cluster[0].unix().get("/1.0/metadata/configuration").metadata["configs"]["devices"]
        for kind, table in (("disk", DISK_KEYS), ("nic", NIC_KEYS)):
            keys = {next(iter(row)) for row in documented[kind]["keys"]}
            self.assertEqual({key for key in keys if not key.endswith("*")} - set(table) - {"attached"}, set())
        disks = self.inside("ls /sys/block")
        for attached in ("true", "false"):  # the guest writes to "data", so another disk is ejected
            self.assertEqual(self.patch("ejected", {"type": "disk", "pool": "default", "source": "spare", "attached": attached}).status, 200)
            wait_for(lambda attached=attached: (self.inside("ls /sys/block") != disks) == (attached == "true"), 60, 0.2)
        self.incus("config", "device", "remove", "v1", "ejected")
        bridge = "ip link add b type bridge"
        unsupported = set() if kernel_has(bridge + " vlan_filtering 1") else {"vlan", "vlan.tagged"}
        if not kernel_has(bridge, "tc qdisc add dev b ingress", "tc filter add dev b parent ffff: matchall action police rate 1mbit burst 64k"):
            unsupported |= {"limits.egress", "limits.max"}
        for key, (value, outcome) in DISK_KEYS.items():
            with self.subTest(disk=key):
                self.change_and_change_back("data", {key: value}, key, outcome)
        for key, (value, outcome) in NIC_KEYS.items():
            more = {"nictype": {"network": None}, "parent": {"network": None, "nictype": "bridged"}}.get(key, {})
            with self.subTest(nic=key):
                self.change_and_change_back("eth0", {key: value, **more}, key, REFUSED if key in unsupported else outcome)
        with self.subTest(nic="to an ovn network"):
            self.change_and_change_back("eth0", {"network": "lan"}, "mtu", PENDING, ASKS_FOR_AN_ADDRESS)
        with self.subTest(nic="routed"):
            self.change_and_change_back("eth0", {"network": None, "nictype": "routed", "ipv4.address": "192.0.2.9"}, "nictype", APPLIED)

    def test_step_1_queuing_discipline_is_attached_to_each_queue_or_to_the_root(self) -> None:
        device = self.cluster.shown("v1")["expanded_devices"]["eth0"]
        self.addCleanup(self.patch, "eth0", device)
        for place, kinds in (("queue", {"mq", "pfifo"}), ("root", {"pfifo"})):
            self.assertEqual(self.patch("eth0", {**device, "host_name": "queued0", "queue.discipline": "pfifo", "queue.discipline.attach": place}).status, 200)
            self.assertEqual({qdisc["kind"] for qdisc in json.loads(self.cluster[0].run("tc", "-j", "qdisc", "show", "dev", "queued0"))}, kinds)

    def test_step_2_ip_filter_applies_immediately_although_other_changes_are_pending_or_failed(self) -> None:
        def forges() -> bool:
            return self.inside(f"ping -c 1 -W 3 -I 10.91.0.250 {GATEWAY} >/dev/null && echo passes; true") == "passes"
        self.inside("ip addr add 10.91.0.250/24 dev eth0")
        wait_for(forges, 30)
        self.incus("profile", "device", "set", "default", "root", "io.cache=unsafe")
        self.incus("profile", "set", "default", "limits.cpu=200")
        wait_for(lambda: "supports at most" in self.incus("warning", "list", "-f", "json"), 30, 0.3)
        self.incus("config", "device", "set", "v1", "eth0", "security.ipv4_filtering=true")
        self.assertFalse(forges())
        self.assertEqual(sorted(self.pending()), ["devices.root.io.cache", "limits.cpu"])
        self.incus("config", "device", "unset", "v1", "eth0", "security.ipv4_filtering")
        self.incus("profile", "unset", "default", "limits.cpu")
        self.incus("profile", "device", "unset", "default", "root", "io.cache")
        wait_for(lambda: self.pending() == {}, 30, 0.3)

    def test_step_3_nic_is_plugged_in_again_if_the_guest_releases_it_after_the_removal_timed_out(self) -> None:
        def nics() -> list[str]:
            return self.inside("cat /sys/class/net/eth*/ifindex").split()
        self.incus("config", "device", "add", "v1", "second", "nic", "nictype=p2p")
        before = wait_for(lambda: len(nics()) == 2 and nics(), 30, 0.3)
        self.incus("pause", "v1")
        self.assertIn("resume the instance first", self.incus.run("config", "device", "remove", "v1", "second").stderr)
        self.incus("start", "v1")
        ask_qemu(self.run_directory, "stop")  # simulates a guest that is too slow to release the device
        self.assertIn("did not release the device", self.incus.run("config", "device", "remove", "v1", "second").stderr)
        ask_qemu(self.run_directory, "cont")
        wait_for(lambda: len(nics()) == 2 and nics() != before, 60, 0.3)
        self.incus("config", "device", "remove", "v1", "second")

    def read_from_disk(self, disk: str, offset_mib: int, path: str) -> str:
        part = os.path.join(self.cluster.folder, "part")
        subprocess.run(["dd", f"if={disk}", f"of={part}", "bs=1M", f"skip={offset_mib}", "status=none"], check=True)
        subprocess.run(["e2fsck", "-fy", part], capture_output=True)
        return subprocess.run(["debugfs", "-R", f"cat {path}", part], capture_output=True, text=True).stdout.strip()

    def disks(self, pattern: str) -> set[str]:
        return set(glob.glob(f"{self.cluster[0].dir}/{pattern}"))

    def assert_copies_have_unsynced_files(self, mark: str, *copy: Any) -> None:
        patterns = ("containers/i*[0-9]/**/root.img", "containers/i*[0-9]/snapshots/*/root.img", "storage-pools/default/custom/*/files/disk")
        before = set().union(*map(self.disks, patterns))
        self.inside(f"echo {mark} >/root/{mark}; echo {mark} >/mnt/{mark}")
        for step in copy:
            step()
        new = set().union(*map(self.disks, patterns)) - before
        root, = (path for path in new if path.endswith("root.img"))
        volume, = (path for path in new if os.path.getsize(path) == 32 << 20)
        self.assertEqual([self.read_from_disk(root, 32, f"/root/{mark}"), self.read_from_disk(volume, 0, f"/{mark}")], [mark, mark])

    def test_step_4_snapshot_of_a_running_vm_includes_unflushed_writes_on_all_disks(self) -> None:
        self.assert_copies_have_unsynced_files("snapped", lambda: self.incus("snapshot", "create", "v1", "all"))
        self.assertEqual(self.cluster.shown("v1", "/snapshots/all")["config"]["volatile.snapshot.frozen"], "true")
        self.assertIn("v1-all", self.incus("storage", "volume", "snapshot", "list", "default", "data"))
        self.incus("copy", "v1/all", "of-snapshot", "-d", "data,source=spare")
        self.incus("delete", "of-snapshot")
        self.incus("snapshot", "delete", "v1", "all")
        self.assertNotIn("v1-all", self.incus("storage", "volume", "snapshot", "list", "default", "data"))

    def test_step_5_a_volume_snapshot_includes_the_unflushed_writes_of_the_running_guest(self) -> None:
        before = self.disks("storage-pools/default/custom/*/files/disk")
        self.inside("echo alone >/mnt/alone")
        self.incus("storage", "volume", "snapshot", "create", "default", "data", "alone")
        copy, = self.disks("storage-pools/default/custom/*/files/disk") - before
        self.assertEqual(self.read_from_disk(copy, 0, "/alone"), "alone")
        self.incus("storage", "volume", "snapshot", "delete", "default", "data", "alone")

    def test_step_5_a_volume_stays_in_use_until_a_pending_change_of_the_disk_source_is_applied(self) -> None:
        self.incus("config", "device", "set", "v1", "data", "source=spare")
        self.addCleanup(self.incus, "config", "device", "set", "v1", "data", "source=data")
        self.assertIn("still in use by a running virtual machine", self.incus.run("storage", "volume", "delete", "default", "data").stderr)
        self.incus("snapshot", "create", "v1", "pending")
        self.assertIn("v1-pending", self.incus("storage", "volume", "snapshot", "list", "default", "data"))
        self.incus("snapshot", "delete", "v1", "pending")

    def test_step_6_vault_backup_of_a_vm_with_a_volume_and_an_iso_includes_unflushed_writes(self) -> None:
        def muster(*arguments: str) -> None:
            done = self.cluster[0].muster("vault", *arguments, timeout=300)
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        iso = os.path.join(self.cluster.folder, "cd.iso")
        with open(iso, "wb") as f:
            f.write(bytes(1 << 16))
        self.incus("storage", "volume", "import", "default", iso, "cd", "--type", "iso")
        self.incus("config", "device", "add", "v1", "cd", "disk", "pool=default", "source=cd")
        os.mkdir(os.path.join(self.cluster.folder, "vault"))
        muster("create", "nas", "--to", os.path.join(self.cluster.folder, "vault"), "--every", "never", "--check", "never")
        self.assert_copies_have_unsynced_files("saved", lambda: muster("run", "nas"), lambda: muster("restore", "nas", "v1", "--as", "restored"))

    def test_step_7_a_guest_survives_a_reboot_after_its_memory_was_raised_and_lowered(self) -> None:
        def memory_mib() -> int:
            return int(self.inside("grep MemTotal /proc/meminfo").split()[1]) >> 10
        first, boot = memory_mib(), self.cluster.boot_id("v1")
        for mib in (448, 320):
            self.incus("config", "set", "v1", f"limits.memory={mib}MiB")
            wait_for(lambda: memory_mib() == first + mib - 192, 60, 0.3)
        self.incus.run("exec", "v1", "reboot", given="")
        wait_for(lambda: self.incus.run("exec", "v1", "cat", "/proc/sys/kernel/random/boot_id", given="").stdout.strip() not in ("", boot), 180, 0.5)
        wait_for(lambda: abs(memory_mib() - first - 128) < 16, 60, 0.3)

    def test_step_8_snapshot_with_a_hung_agent_succeeds_and_warns_that_file_systems_were_not_frozen(self) -> None:
        """Also checks that exec fails with a timeout."""
        self.inside("setsid sh -c 'sleep 1; killall -STOP incus-agent' >/dev/null 2>&1 </dev/null &")
        time.sleep(5)
        with ThreadPoolExecutor() as beside:
            command = beside.submit(self.incus.run, "exec", "v1", "true", given="")
            self.incus("snapshot", "create", "v1", "hung")
            self.assertIn("did not answer within 20 s", command.result().stderr)
        self.assertEqual(self.cluster.shown("v1", "/snapshots/hung")["config"]["volatile.snapshot.frozen"], "false")
        self.assertIn("Virtual machine was copied without a freeze", [w["type"] for w in json.loads(self.incus("warning", "list", "-f", "json"))])

    def test_step_9_member_on_which_kvm_worked_before_refuses_to_fall_back_to_emulation(self) -> None:
        marker = f"{self.cluster[0].dir}/kvm-has-worked"
        has_kvm = self.cluster[0].unix(60).get("/internal/machines").json["kvm"]
        self.assertEqual(os.path.exists(marker), has_kvm)
        with open(marker, "w"):
            self.addCleanup(os.unlink, marker)
        started = self.incus.run("launch", "--empty", "--vm", "v2", *BIOS, given="")
        self.assertEqual("KVM has worked on this member before" in started.stderr, not has_kvm, started.stderr)


if __name__ == "__main__":
    unittest.main()
