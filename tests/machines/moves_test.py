"""A VM that keeps writing is moved live between members, and fails over to its replica. Emulated."""
import glob
import os
import unittest

from clients import run_in
from loopback import Member, upload_image, wait_for
from replicas_test import end_of
from yard import BIOS, Yard


class Moves(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.yard = Yard(3)
        cls.addClassCleanup(cls.yard.__exit__, None)
        cls.incus = cls.yard.incus
        cls.incus("network", "create", "lan", "--type=ovn", "ipv4.address=10.92.0.1/24", "ipv6.address=none")
        cls.yard.launch("v1", *BIOS, "-c", "migration.stateful=true", "-n", "lan", "--target", "n2")
        cls.yard.begin_writer("v1")
        cls.boot = cls.yard.boot_id("v1")

    def assert_runs_on(self, member: Member) -> None:
        """Asserts that the VM runs only on `member`, has not rebooted, and has lost no line on its disk."""
        self.yard.wait_agent("v1", 60)
        self.assertEqual((self.yard.owner("v1").name, self.yard.boot_id("v1")), (member.name, self.boot))
        self.assertEqual(self.yard.running_on(), [member.name])
        lines = self.yard.lines("v1")
        self.assertEqual(lines, list(range(1, max(len(lines), 1) + 1)))

    def others(self) -> tuple[Member, Member]:
        """Returns the VM's member and the other one of n2 and n3. The client talks to n1."""
        here = self.yard.owner("v1")
        return here, self.yard[2] if here is self.yard[1] else self.yard[1]

    def dies_in_a_move(self, member: Member, at: str) -> None:
        member.kill()
        member.start(env={"MUSTER_TEST_FAULT": at}).wait_ready()
        self.yard.wait_agent("v1")
        wait_for(lambda: self.incus.run("move", "v1", "--target", self.others()[1].name, timeout=120) and not member.is_running(), 60, 0.5)

    def test_0_snapshots_that_are_sent_as_a_tarball_arrive_as_subvolumes(self) -> None:
        """A copy sends snapshots as a live move does, and needs no boot."""
        for member in self.yard.members:
            self.incus("storage", "create", "fast", "btrfs", "size=400MiB", "--target", member.name)
        self.incus("storage", "create", "fast", "btrfs")
        self.incus("init", "--empty", "--vm", "blank", "-s", "fast", "-d", "root,size=16MiB", "--target", "n2", given="")
        self.incus("snapshot", "create", "blank", "first")
        self.incus("copy", "blank", "copied", "--target", "n3")
        subvolume_inode = 256
        self.assertEqual([os.stat(path).st_ino for path in glob.glob(f"{self.yard[2].dir}/storage-pools/fast/containers/*/snapshots/*")], [subvolume_inode])
        self.incus("snapshot", "restore", "copied", "first")
        self.incus("delete", "blank", "copied")

    def test_1_live_move_keeps_snapshots_hardware_and_address(self) -> None:
        upload_image(self.yard[0].unix(60), self.yard.folder, "box")
        self.incus("launch", "box", "c1", "-n", "lan", "--target", "n1", given="")
        self.incus("snapshot", "create", "v1", "first")
        self.incus("config", "set", "v1", "limits.memory=320MiB")
        address = wait_for(lambda: self.incus("list", "v1", "-c4", "-fcsv").split(), 60, 0.3)[0]
        self.incus("move", "v1", "--target", "n3")
        self.assert_runs_on(self.yard[2])
        run_in(self.yard[0].unix(60), "c1", "ip", "addr", "add", "10.92.0.3/24", "dev", "eth0")
        wait_for(lambda: run_in(self.yard[0].unix(60), "c1", "ping", "-c1", "-W1", address)[0] == 0, 30)
        self.incus("copy", "v1/first", "of-first")
        self.incus("delete", "-f", "of-first", "c1")

    def test_2_evacuation_and_restore_move_the_vm_live(self) -> None:
        here, _ = self.others()
        self.incus("cluster", "evacuate", here.name, "--force")
        self.assertIsNot(self.yard.owner("v1"), here)
        self.incus("cluster", "restore", here.name, "--force")
        self.assert_runs_on(here)

    def test_3_vm_stays_on_the_source_when_the_target_dies_before_the_commit(self) -> None:
        here, there = self.others()
        self.dies_in_a_move(there, "live.before_record")
        self.yard.wait_agent("v1", 60)
        self.yard.restart(there)
        self.assert_runs_on(here)
        wait_for(lambda: not self.yard.qemus(there), 60, 0.2)

    def test_4_vm_runs_on_the_target_when_the_target_dies_after_the_commit(self) -> None:
        _, there = self.others()
        self.dies_in_a_move(there, "live.after_record")
        self.yard.restart(there)
        self.assert_runs_on(there)

    def test_5_vm_stays_on_the_source_when_the_source_dies_before_the_handover(self) -> None:
        here, _ = self.others()
        self.dies_in_a_move(here, "live.before_wake")
        self.yard.restart(here)
        self.assert_runs_on(here)

    def test_6_vm_fails_over_to_its_replica_when_its_member_is_lost(self) -> None:
        here, _ = self.others()
        self.incus("config", "set", "cluster.healing_threshold=4", "cluster.offline_threshold=10")
        known = len(self.yard.lines("v1"))
        self.incus("config", "set", "v1", "cluster.replicas=1", "cluster.healing=replica")
        unix = self.yard[0].unix(60)
        wait_for(lambda: any(r["age_ms"] is not None for r in unix.get("/internal/overview").metadata["replicas"]), 90, 0.3)
        wait_for(lambda: "volatile.healing.guarded" in self.yard.shown("v1")["config"], 30, 0.2)
        end_of(here)
        wait_for(lambda: self.yard.owner("v1") is not here, 90, 0.3)
        self.yard.wait_agent("v1")
        lines = self.yard.lines("v1")
        self.assertEqual(lines, list(range(1, max(len(lines), known) + 1)))


if __name__ == "__main__":
    unittest.main()
