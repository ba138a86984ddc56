"""Tests a cluster of Debian 12 and Debian 13 members, each with the libraries and programs of its own release.

n1 and n2 run the host's release. n3 runs in a root directory of the other release, which is created
and built first. If MUSTER_ROOTS is set, the existing root directory below that path is used unchanged.
"""
import os
import platform
import re
import subprocess
import unittest

from hosts import Host
from loopback import ROOT, upload_image, wait_for
from vm_cluster import BIOS, SMALL, VmCluster

HERE = os.path.dirname(os.path.abspath(__file__))
OWN_SUITE = platform.freedesktop_os_release().get("VERSION_CODENAME")
OTHER_SUITE = {"bookworm": "trixie", "trixie": "bookworm"}.get(OWN_SUITE)
OTHER_ROOT = os.path.join(os.environ.get("MUSTER_ROOTS", os.path.join(ROOT, "build/platforms")), str(OTHER_SUITE))


class OtherReleaseHost(Host):
    program = "/srv/muster/build/release/bin/musterd"

    def spawn(self, *command, env=None):
        return super().spawn(f"{HERE}/enter-root", OTHER_ROOT, "--share", os.path.dirname(self.dir), *command, env=env)


class MixedCluster(VmCluster):
    def add_host(self):
        return super().add_host(OtherReleaseHost if len(self.hosts) == 2 else Host)


class MixedReleases(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        assert OTHER_SUITE, f"this test runs on Debian 12 or 13, not on {OWN_SUITE}"
        if "MUSTER_ROOTS" not in os.environ:
            subprocess.run([f"{HERE}/fresh", OTHER_SUITE, "create", "build"], check=True)
        cls.cluster = MixedCluster(3)
        cls.addClassCleanup(cls.cluster.__exit__, None)
        cls.incus = cls.cluster.incus
        cls.older, cls.newer = cls.cluster[1], cls.cluster[2]
        if OWN_SUITE == "trixie":
            cls.older, cls.newer = cls.newer, cls.older
        cls.incus("network", "create", "lan", "--type=ovn", "ipv4.address=10.92.0.1/24", "ipv6.address=none")
        cls.incus("config", "set", "cluster.healing_threshold=10", "cluster.offline_threshold=10")
        upload_image(cls.cluster[0].unix(60), cls.cluster.folder, "box")
        cls.incus("cluster", "set", "n1", "scheduler.instance=manual")  # with n1 excluded, replicas are placed on the member of the other release

    def test_step_1_each_member_reports_the_liblxc_and_qemu_of_its_release(self):
        def major_versions(member):
            versions = member.unix().get("/1.0").metadata["environment"]["driver_version"]
            return [int(major) for major in re.findall(r"(?:^|\| )(\d+)\.", versions)]
        self.assertEqual(major_versions(self.older), [5, 7])
        self.assertEqual(major_versions(self.newer), [6, 10])

    def check_live_move(self, name, *options):
        self.cluster.launch(name, *options, "-c", "migration.stateful=true", "--target", self.older.name)
        self.cluster.start_writer(name)
        boot = self.cluster.boot_id(name)
        self.incus("move", name, "--target", self.newer.name)
        self.cluster.wait_agent(name, 60)
        self.assertEqual((self.cluster.running_on(), self.cluster.boot_id(name)), ([self.newer.name], boot))
        lines = self.cluster.lines(name)
        self.assertEqual(lines, list(range(1, max(len(lines), 1) + 1)))
        wait_for(lambda: len(self.cluster.lines(name)) > len(lines), 30, 0.5)
        self.incus("delete", "-f", name)

    def test_step_2_vm_with_bios_moves_live_to_the_newer_qemu(self):
        self.check_live_move("bios", *BIOS, "-n", "lan")

    def test_step_3_vm_with_uefi_moves_live_to_the_newer_qemu(self):
        self.check_live_move("uefi", *SMALL, "-c", "security.secureboot=false", "-n", "lan")

    def check_failover(self, name, owner, replica_member):
        self.incus("launch", "box", name, "-n", "lan", "--target", owner.name, given="")
        self.cluster.inside(name, f"echo written on {owner.name} >/root/data; sync")
        self.incus("config", "set", name, "cluster.replicas=1", "cluster.healing=replica")
        unix = self.cluster[0].unix(60)
        wait_for(lambda: any(r["age_ms"] is not None for r in unix.get("/internal/overview").metadata["replicas"]), 90, 0.3)
        wait_for(lambda: "volatile.healing.guarded" in self.cluster.shown(name)["config"], 30, 0.2)
        owner.power_off()
        wait_for(lambda: self.cluster.owner(name) is replica_member and self.cluster.shown(name)["status"] == "Running", 120, 0.3)
        self.assertEqual(self.cluster.inside(name, "cat /root/data"), f"written on {owner.name}")
        self.incus("delete", "-f", name)
        self.cluster.restart(owner)
        wait_for(lambda: self.incus.run("cluster", "restore", owner.name, "--force").returncode == 0, 60, 1)

    def test_step_4_container_fails_over_to_the_newer_release(self):
        self.check_failover("forward", self.older, self.newer)

    def test_step_5_container_fails_over_to_the_older_release(self):
        self.check_failover("back", self.newer, self.older)
