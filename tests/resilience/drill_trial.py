"""Drills of btrfs replicas, vault backups and VMs, on a schedule, and with failing members."""
import glob
import os
import unittest

import drills_test
from hosts import Hosts
from loopback import wait_for
from resilience import LAN, await_running, drill, drill_leftovers, launch_web, muster, shell
from vm_cluster import BIOS, VmCluster


class BtrfsDrills(drills_test.DrillCluster):
    pool = "btrfs"

    def test_backup_is_booted_with_its_volume(self):
        muster(self.c[0], "vault", "create", "nas", "web", "--to", f"{self.c.folder}/nas", "--every", "never", "--check", "never")
        self.expect("failed", "has no backup", "--vault", "nas")
        muster(self.c[0], "vault", "run", "nas")
        result = self.expect("passed", "", "--vault", "nas", "--check", "sh -ec 'grep volume /v/file; wget -O- 127.0.0.1 | grep web; touch /v/new /new'")
        self.assertEqual(result["kind"], "restore")

    def test_damaged_block_fails_and_is_repaired_without_a_command(self):
        shell(self.c[0], "web", "(head -c 99999 /dev/urandom; echo a-block-of-data; head -c 99999 /dev/urandom) >/v/block")
        muster(self.c[0], "replica", "sync", "web")
        target = self.target
        self.c.api.done("PATCH", "/1.0", {"config": {"cluster.offline_threshold": "60"}})
        target.power_off()
        wait_for(lambda: not self.c[0].run("losetup", "-j", f"{target.dir}/disks/btrfs.img"))
        with open(f"{target.dir}/disks/btrfs.img", "r+b") as disk:
            disk.seek(disk.read().index(b"a-block-of-data"))
            disk.write(b"X")
        self.c.restart(target)
        self.assertIs(self.target, target)
        self.expect("failed", "/block cannot be read")
        wait_for(lambda: "Failover drill failed" not in self.warning_types(), 120, 0.5)
        self.expect("passed")

    def test_each_vault_has_its_own_result_until_the_vault_is_deleted(self):
        for name in ("good", "empty"):
            muster(self.c[0], "vault", "create", name, "web", "--to", f"{self.c.folder}/{name}", "--every", "never", "--check", "never")
        muster(self.c[0], "vault", "run", "good")
        self.expect("failed", "has no backup", "--vault", "empty")
        self.expect("passed", "", "--vault", "good")
        self.assertIn("Restore drill failed", self.warning_types())
        self.c.api.done("DELETE", "/1.0/vaults/empty")
        wait_for(lambda: "Restore drill failed" not in self.warning_types(), 60, 0.5)

    def test_failover_that_is_turned_off_fails_the_drill(self):
        self.c.api.done("PATCH", "/1.0", {"config": {"cluster.healing_threshold": "0"}})
        self.addCleanup(self.c.api.done, "PATCH", "/1.0", {"config": {"cluster.healing_threshold": "300"}})
        self.expect("failed", "cannot fail over")

    def test_full_disk_skips_the_drill(self):
        target = self.target
        filler = f"{target.dir}/storage-pools/btrfs/filler"
        disk = os.statvfs(os.path.dirname(target.root + filler))
        target.run("fallocate", "-l", str(disk.f_bavail * disk.f_frsize - (60 << 20)), filler)
        self.addCleanup(target.run, "sh", "-c", 'rm "$0"; sync', filler)
        self.expect("skipped", "too little disk space")

    def test_killing_or_powering_off_any_member_leaves_nothing_behind(self):
        coordinator = next(host for host in self.c.members[1:] if host is not self.target)
        for host in self.c.members:
            for fail in (host.kill, host.power_off):
                command = self.begin_endless_drill(coordinator)
                fail()
                wait_for(lambda: not any(drill_leftovers(other) for other in self.c.members if other is not host), 60, 0.5)
                self.c.restart(host)
                command.wait(120)
                wait_for(lambda: not drill_leftovers(host), 60, 0.5)

    def test_schedule_runs_the_drill(self):
        def last_pass():
            return [one["passed_at"] for one in self.c.api.get("/1.0/cluster/drills").metadata["drills"] if one["kind"] == "failover"]
        self.expect("passed")
        before = last_pass()
        self.c.api.done("PATCH", "/1.0", {"config": {"cluster.drill.schedule": "* * * * *"}})
        wait_for(lambda: last_pass() != before, 100, 0.5)
        self.c.api.done("PATCH", "/1.0", {"config": {"cluster.drill.schedule": ""}})

    def test_without_the_base_image_the_drill_fails(self):
        target = self.target
        self.c.api.done("DELETE", "/1.0/images/" + self.c.api.get("/1.0/images/aliases/tiny").metadata["target"])
        for path in glob.glob(f"{target.root}{target.dir}/storage-pools/btrfs/images/*") + glob.glob(f"{target.dir}/images/*"):
            os.rename(path, path + "-lost")
        self.expect("failed", "base image")


class Protection(unittest.TestCase):
    def test_protect_all_is_enough_for_a_failover(self):
        with Hosts(3) as c:
            launch_web(c, "web", c[0])
            muster(c[0], "protect", "--all")
            c[0].power_off()
            await_running(c[1], "web", away_from="n1")
            self.assertEqual(shell(c[1], "web", "cat /www/index.html"), "data of web")


class VmDrills(unittest.TestCase):
    def test_vm_is_booted_from_its_replica_its_backup_and_its_image(self):
        with VmCluster() as c:
            c.api.done("POST", "/1.0/networks", LAN)
            c.launch("v1", *BIOS, "--network", "lan", "--target", "n1")
            c.inside("v1", "echo kept >/file; sync")
            boot = c.boot_id("v1")
            muster(c[0], "protect", "v1")
            muster(c[0], "vault", "create", "nas", "v1", "--to", f"{c.folder}/nas", "--every", "never", "--check", "never")
            muster(c[0], "vault", "run", "nas")
            results = [drill(c[0], "v1", *source, "--check", "grep kept /file") for source in ([], ["--vault", "nas"])]
            c.incus("config", "set", "v1", "cluster.healing=recreate")
            results.append(drill(c[0], "v1"))
            self.assertEqual([one["outcome"] for one in results], ["passed"] * 3, results)
            self.assertEqual((c.boot_id("v1"), [drill_leftovers(host) for host in c.members]), (boot, [[]] * 3))
