"""Tests live moves of an emulated VM with additional disks, and moves that must be refused or raise a warning."""
import json
import os
import unittest

from incus_test import Incus
from loopback import wait_for
from vm_cluster import BIOS, VmCluster

VOLUME_WRITER = "n=0; while :; do n=$((n + 1)); echo $n >>/mnt/lines; sync /mnt/lines; usleep 20000; done"


class LiveMoves(unittest.TestCase):
    """The cases share one guest and run in the order of their names."""

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = VmCluster(2)
        cls.addClassCleanup(cls.cluster.__exit__, None)
        incus = cls.incus = cls.cluster.incus
        for member in cls.cluster.members:
            incus("storage", "create", "fast", "btrfs", "size=1GiB", "--target", member.name)
        incus("storage", "create", "fast", "btrfs")
        incus("network", "create", "lan", "--type=ovn", "ipv4.address=10.92.0.1/24", "ipv6.address=none")
        cls.cluster.launch("v1", *BIOS, "-c", "migration.stateful=true", "-n", "lan", "-s", "fast", "-d", "root,size=128MiB", "--target", "n1")
        cls.boot = cls.cluster.boot_id("v1")

    def inside(self, script: str, given: str = "") -> str:
        return self.cluster.inside("v1", script, given)

    def other(self) -> str:
        return "n2" if self.cluster.owner("v1").name == "n1" else "n1"

    def assert_runs_on(self, name: str) -> None:
        self.cluster.wait_agent("v1", 60)
        self.assertEqual((self.cluster.owner("v1").name, self.cluster.boot_id("v1"), self.cluster.running_on()), (name, self.boot, [name]))

    def move(self) -> None:
        target = self.other()
        done = self.incus.run("move", "v1", "--target", target, timeout=300)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assert_runs_on(target)

    def assert_move_refused(self, why: str) -> None:
        here = self.cluster.owner("v1").name
        self.assertIn(why, self.incus.run("move", "v1", "--target", self.other(), timeout=300).stderr)
        self.assert_runs_on(here)

    def import_iso(self, name: str, content: bytes, member: str) -> None:
        path = os.path.join(self.cluster.folder, "some.iso")
        with open(path, "wb") as f:
            f.write(content.ljust(1 << 16, b"\0"))
        there = next(m for m in self.cluster.members if m.name == member)
        Incus(self.cluster.folder, there.dir)("storage", "volume", "import", "fast", path, name, "--type", "iso")

    def test_step_1_move_to_a_member_without_the_bridge_is_refused_and_the_vm_keeps_running(self) -> None:
        self.cluster[0].run("ip", "link", "add", "up0", "up", "type", "bridge")
        self.incus("config", "device", "add", "v1", "uplink", "nic", "nictype=bridged", "parent=up0")
        self.assert_move_refused("up0")
        self.cluster[1].run("ip", "link", "add", "up0", "type", "veth", "peer", "name", "up1")
        self.assert_move_refused('device "uplink"')
        self.incus("config", "device", "remove", "v1", "uplink")

    def test_step_2_network_change_and_pending_disk_option_do_not_prevent_a_live_move(self) -> None:
        index = self.inside("cat /sys/class/net/eth0/ifindex")
        self.incus("network", "set", "lan", "ipv6.address=fd42:1::1/64")
        self.incus("config", "device", "set", "v1", "root", "io.bus=virtio-blk")
        self.incus("snapshot", "create", "v1", "first")
        self.move()
        self.incus("config", "set", "v1", "user.note=x")
        self.assertEqual(list(self.cluster.shown("v1", "/state")["pending_changes"]), ["devices.root.io.bus"])
        self.assertEqual(self.inside("cat /sys/class/net/eth0/ifindex"), index)
        self.inside("ping -c 1 -w 20 10.92.0.1")

    def test_step_3_after_a_move_with_a_snapshot_replicas_receive_only_the_changes(self) -> None:
        def sent_bytes() -> int:
            return next((r["bytes"] or 0 for r in self.cluster[0].unix(60).get("/internal/overview").metadata["replicas"]), 0)
        self.incus("config", "set", "v1", "cluster.replicas=1", "cluster.replicas.interval=5s")
        self.addCleanup(self.incus, "config", "unset", "v1", "cluster.replicas")
        wait_for(sent_bytes, 90, 0.3)
        wait_for(lambda: self.inside("date >>/root/t; sync; echo done") and sent_bytes() < 2_000_000, 90, 1)

    def test_step_4_block_volumes_with_snapshots_and_isos_move_with_the_vm(self) -> None:
        here = self.cluster.owner("v1").name
        self.import_iso("cd", b"a CD-ROM", here)
        self.incus("storage", "volume", "create", "default", "data", "--type=block", "size=32MiB", "--target", here)
        self.incus("config", "device", "add", "v1", "cd", "disk", "pool=fast", "source=cd")
        self.incus("config", "device", "add", "v1", "data", "disk", "pool=default", "source=data")
        wait_for(lambda: self.inside("ls /dev/sdb /dev/sr1 | wc -l") == "2", 30, 0.3)
        self.inside('mke2fs /dev/sdb >/dev/null 2>&1; mount -t ext4 /dev/sdb /mnt; s=$(cat); setsid sh -c "$s" </dev/null >/dev/null 2>&1 &', VOLUME_WRITER)
        self.incus("storage", "volume", "snapshot", "create", "default", "data", "early")
        for _ in range(2):
            self.move()
            lines = [int(n) for n in self.inside("sync; echo 3 >/proc/sys/vm/drop_caches; cat /mnt/lines").split()]
            self.assertEqual(lines, list(range(1, max(len(lines), 1) + 1)))
            self.assertEqual(self.inside("head -c 8 /dev/sr1"), "a CD-ROM")
            volume = self.cluster[0].unix().get("/1.0/storage-pools/default/volumes/custom/data").metadata
            self.assertEqual(volume["location"], self.cluster.owner("v1").name)
        self.incus("storage", "volume", "copy", "default/data/early", "default/of-early")

    def test_step_5_the_default_evacuation_moves_the_vm_live_with_its_volumes(self) -> None:
        here, there = self.cluster.owner("v1").name, self.other()
        self.incus("cluster", "evacuate", here, "--force")
        self.assert_runs_on(there)
        self.incus("cluster", "restore", here, "--force")
        self.assert_runs_on(here)

    def test_step_5_vm_is_stopped_instead_of_evacuated_if_the_target_has_a_volume_of_the_same_name(self) -> None:
        here, there = self.cluster.owner("v1").name, self.other()
        self.incus("storage", "volume", "create", "default", "data", "--type=block", "size=32MiB", "--target", there)
        self.addCleanup(self.incus, "storage", "volume", "delete", "default", "data", "--target", there)
        self.assertIn("has another storage volume", self.cluster[0].muster("what-if", "--evacuate", here).stdout)
        self.incus("cluster", "evacuate", here, "--force")
        self.assertEqual((self.cluster.owner("v1").name, self.cluster.running_on()), (here, []))
        self.incus("cluster", "restore", here, "--force")
        self.cluster.wait_agent("v1")
        type(self).boot = self.cluster.boot_id("v1")

    def test_step_6_move_is_refused_if_the_target_has_a_different_iso_of_the_same_name(self) -> None:
        self.import_iso("cd", b"another one", self.other())
        self.assert_move_refused("different contents")
        self.incus("config", "device", "remove", "v1", "cd")

    def test_step_7_vm_that_cannot_move_live_is_restarted_by_default_evacuation_but_not_by_live_migrate(self) -> None:
        here, there = self.cluster.owner("v1").name, self.other()
        self.incus("config", "device", "remove", "v1", "data")
        self.incus("config", "device", "set", "v1", "eth0", "hwaddr=02:00:00:00:00:42")
        self.assertIn("a new hwaddr", self.incus.run("cluster", "evacuate", here, "--action", "live-migrate", "--force", timeout=300).stderr)
        self.assert_runs_on(here)
        self.assertEqual(self.incus.run("cluster", "evacuate", here, "--force", timeout=300).returncode, 0)
        self.cluster.wait_agent("v1")
        self.assertEqual((self.cluster.owner("v1").name, self.inside("cat /sys/class/net/eth0/address")), (there, "02:00:00:00:00:42"))
        self.assertIn("Virtual machine was restarted by a move", [w["type"] for w in json.loads(self.incus("warning", "list", "-f", "json"))])


if __name__ == "__main__":
    unittest.main()
