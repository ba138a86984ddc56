"""Tests live moves and failover of an emulated VM that keeps writing to its disk."""
import glob
import os
import unittest

from clients import run_in
from loopback import Member, upload_image, wait_for
from vm_cluster import BIOS, VmCluster


class Moves(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = VmCluster(3)
        cls.addClassCleanup(cls.cluster.__exit__, None)
        cls.incus = cls.cluster.incus
        cls.incus("network", "create", "lan", "--type=ovn", "ipv4.address=10.92.0.1/24", "ipv6.address=none")
        cls.cluster.launch("v1", *BIOS, "-c", "migration.stateful=true", "-n", "lan", "--target", "n2")
        cls.cluster.start_writer("v1")
        cls.boot = cls.cluster.boot_id("v1")

    def assert_runs_on(self, member: Member) -> None:
        """Asserts that the VM runs only on `member`, has not rebooted, and has lost no line on its disk."""
        self.cluster.wait_agent("v1", 60)
        self.assertEqual((self.cluster.owner("v1").name, self.cluster.boot_id("v1")), (member.name, self.boot))
        self.assertEqual(self.cluster.running_on(), [member.name])
        lines = self.cluster.lines("v1")
        self.assertEqual(lines, list(range(1, max(len(lines), 1) + 1)))

    def others(self) -> tuple[Member, Member]:
        """Returns the VM's current member, which is n2 or n3, and then the other of those two members."""
        here = self.cluster.owner("v1")
        return here, self.cluster[2] if here is self.cluster[1] else self.cluster[1]

    def dies_in_a_move(self, member: Member, at: str) -> None:
        member.kill()
        member.start(env={"MUSTER_TEST_FAULT": at}).wait_ready()
        self.cluster.wait_agent("v1")
        wait_for(lambda: self.incus.run("move", "v1", "--target", self.others()[1].name, timeout=120) and not member.is_running(), 60, 0.5)

    def test_step_0_vm_snapshots_copied_to_another_member_become_btrfs_subvolumes(self) -> None:
        """Uses a copy, which transfers snapshots in the same manner as a live move but needs no boot."""
        for member in self.cluster.members:
            self.incus("storage", "create", "fast", "btrfs", "size=400MiB", "--target", member.name)
        self.incus("storage", "create", "fast", "btrfs")
        self.incus("init", "--empty", "--vm", "blank", "-s", "fast", "-d", "root,size=16MiB", "--target", "n2", given="")
        self.incus("snapshot", "create", "blank", "first")
        self.incus("copy", "blank", "copied", "--target", "n3")
        subvolume_inode, snapshots = 256, f"{self.cluster[2].root}{self.cluster[2].dir}/storage-pools/fast/containers/*/snapshots/*"
        self.assertEqual([os.stat(path).st_ino for path in glob.glob(snapshots)], [subvolume_inode])
        self.incus("snapshot", "restore", "copied", "first")
        self.incus("delete", "blank", "copied")

    def test_step_1_live_move_keeps_snapshots_hardware_and_address(self) -> None:
        upload_image(self.cluster[0].unix(60), self.cluster.folder, "box")
        self.incus("launch", "box", "c1", "-n", "lan", "--target", "n1", given="")
        self.incus("snapshot", "create", "v1", "first")
        self.incus("config", "set", "v1", "limits.memory=320MiB")
        address = wait_for(lambda: self.incus("list", "v1", "-c4", "-fcsv").split(), 60, 0.3)[0]
        self.incus("move", "v1", "--target", "n3")
        self.assert_runs_on(self.cluster[2])
        run_in(self.cluster[0].unix(60), "c1", "ip", "addr", "add", "10.92.0.3/24", "dev", "eth0")
        wait_for(lambda: run_in(self.cluster[0].unix(60), "c1", "ping", "-c1", "-W1", address)[0] == 0, 30)
        self.incus("copy", "v1/first", "of-first")
        self.incus("delete", "-f", "of-first", "c1")

    def test_step_2_evacuation_and_restore_move_the_vm_live(self) -> None:
        here, _ = self.others()
        self.incus("cluster", "evacuate", here.name, "--force")
        self.assertIsNot(self.cluster.owner("v1"), here)
        self.incus("cluster", "restore", here.name, "--force")
        self.assert_runs_on(here)

    def test_step_3_vm_stays_on_the_source_when_the_target_dies_before_the_commit(self) -> None:
        here, there = self.others()
        self.dies_in_a_move(there, "live.before_record")
        self.cluster.wait_agent("v1", 60)
        self.cluster.restart(there)
        self.assert_runs_on(here)
        wait_for(lambda: not self.cluster.qemus(there), 60, 0.2)
        cgroups = f"muster/{there.dir.replace('/', '-')}/*/"
        wait_for(lambda: not glob.glob(f"/sys/fs/cgroup/{cgroups}") + glob.glob(f"/sys/fs/cgroup/*/{cgroups}"), 60, 0.2)

    def test_step_4_vm_runs_on_the_target_when_the_target_dies_after_the_commit(self) -> None:
        _, there = self.others()
        self.dies_in_a_move(there, "live.after_record")
        self.cluster.restart(there)
        self.assert_runs_on(there)

    def test_step_5_vm_stays_on_the_source_when_the_source_dies_before_the_handover(self) -> None:
        here, _ = self.others()
        self.dies_in_a_move(here, "live.before_wake")
        self.cluster.restart(here)
        self.assert_runs_on(here)

    def test_step_6_vm_fails_over_to_its_replica_when_its_member_is_lost(self) -> None:
        here, _ = self.others()
        self.incus("config", "set", "cluster.healing_threshold=4", "cluster.offline_threshold=10")
        known = len(self.cluster.lines("v1"))
        self.incus("config", "set", "v1", "cluster.replicas=1", "cluster.healing=replica")
        unix = self.cluster[0].unix(60)
        wait_for(lambda: any(r["age_ms"] is not None for r in unix.get("/internal/overview").metadata["replicas"]), 90, 0.3)
        wait_for(lambda: "volatile.healing.guarded" in self.cluster.shown("v1")["config"], 30, 0.2)
        here.power_off()
        wait_for(lambda: self.cluster.owner("v1") is not here, 90, 0.3)
        self.cluster.wait_agent("v1")
        lines = self.cluster.lines("v1")
        self.assertEqual(lines, list(range(1, max(len(lines), known) + 1)))


if __name__ == "__main__":
    unittest.main()
