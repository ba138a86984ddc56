"""Tests the copies of VMs: their holes, and what happens when a server's disks are set back or the server joins again."""
import glob
import os
import secrets
import subprocess
import unittest

import guest
from disasters import DEADLINE_S, INCUS, PROTECTED, REPLICATED, ROLLBACK_KINDS, DisasterTest
from loopback import wait_for
from vm_cluster import BIOS, BOOT_S, GUEST, VmCluster

MIB = 1 << 20


class VmTest(DisasterTest):
    def launch_vm(self, server, config=None, pool="data"):
        self.incus("image", "import", guest.make(GUEST), "--alias", "guest")
        keys = [f"--config={key}={value}" for key, value in (config or {}).items()]
        self.incus("launch", "guest", "vm", "--vm", *BIOS, *keys, "--storage", pool, "--device", "root,size=128MiB", "--target", server.name)
        return self.write_in_vm()

    def inside(self, script):
        """Waits for the guest's agent, and returns the output of the script."""
        def run_in_vm(*command):
            return subprocess.run([INCUS, "exec", "vm", "--", *command], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=DEADLINE_S,
                                  check=False, env={**os.environ, "INCUS_DIR": self.asked.dir, "INCUS_CONF": f"{self.cluster.folder}/client"})
        wait_for(lambda: run_in_vm("true").returncode == 0, BOOT_S, 0.5)
        done = run_in_vm("sh", "-ec", script)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def write_in_vm(self):
        text = secrets.token_hex(16)
        self.inside(f"printf {text} >/text; sync")
        return text

    def servers_with_qemu(self):
        return [server.name for server in self.cluster.members if VmCluster.qemus(server)]


class Rollbacks(VmTest):
    def test_protected_vm_continues_from_its_newer_replica(self):
        owner = self.start(3, {"cluster.healing_threshold": "600"})[2]
        self.launch_vm(owner, PROTECTED)
        self.sync("vm")
        put_back = self.copy_disks(owner, owner.dir, self.disk_of(owner))
        newer = self.write_in_vm()
        holder, = self.sync("vm")
        self.asked = next(server for server in self.cluster.members if server not in (owner, holder))
        put_back()
        self.change_leader()
        owner.start()
        wait_for(lambda: self.shown("vm")["location"] == holder.name, DEADLINE_S, 0.3)
        self.assertEqual((self.inside("cat /text"), self.servers_with_qemu()), (newer, [holder.name]))

    def test_older_disk_waits_for_an_operator(self):
        server, = self.start(1)
        older = self.launch_vm(server)
        put_back = self.copy_disks(server, self.disk_of(server))
        self.write_in_vm()
        self.incus("snapshot", "create", "vm", "later")
        self.wait_until_idle(server)
        put_back()
        server.power_on()
        self.assertEqual(self.wait_problem("files_set_back")["steps"][0]["command"], "muster accept-files vm")
        self.assertIn("older than its record", self.error_of("PUT", "/1.0/instances/vm/state", {"action": "start"}))
        self.assertEqual(self.servers_with_qemu(), [])
        self.muster("accept-files", "vm")
        self.assertEqual((self.inside("cat /text"), self.snapshots_of("vm"), self.problems(*ROLLBACK_KINDS)), (older, [], []))

    def test_vm_is_recovered_after_its_server_has_joined_again(self):
        owner = self.start(3)[2]
        self.launch_vm(owner, REPLICATED)
        self.sync("vm")
        newest = self.write_in_vm()
        owner.power_off()
        self.rejoin(owner)
        self.assertIn('"vm"', self.recover_files(owner))
        self.incus("start", "vm")
        self.assertEqual((self.inside("cat /text"), self.servers_with_qemu()), (newest, [owner.name]))
        self.sync("vm")
        self.wait_no_problem("files_unlisted", *ROLLBACK_KINDS)


class Holes(VmTest):
    def assert_fstrim_frees_the_replica(self, pool, directory_of):
        def allocated_mib(server, below):
            disks = glob.glob(f"{server.root}{directory_of(server)}/{below}/**/root.img", recursive=True)
            return os.stat(max(disks, key=os.path.getmtime)).st_blocks * 512 // MIB
        owner = self.cluster[1]
        self.launch_vm(owner, {"cluster.replicas": "1", "cluster.replicas.interval": "1H"}, pool)
        self.inside("dd if=/dev/urandom of=/large bs=1M count=16 conv=fsync")
        holder, = self.sync("vm")
        full = allocated_mib(holder, "replicas")
        self.inside("rm /large; sync; fstrim /")
        self.sync("vm")
        self.assertLess(allocated_mib(holder, "replicas"), full - 14)
        self.assertLessEqual(allocated_mib(holder, "replicas"), allocated_mib(owner, "containers") + 1)

    def test_fstrim_frees_the_replica_in_a_dir_pool(self):
        self.start(2)
        self.assert_fstrim_frees_the_replica("data", self.disk_of)

    def test_fstrim_frees_the_replica_in_a_btrfs_pool(self):
        for server in self.start(2):
            self.api.done("POST", f"/1.0/storage-pools?target={server.name}", {"name": "fast", "driver": "btrfs", "config": {"size": "1GiB"}})
        self.api.done("POST", "/1.0/storage-pools", {"name": "fast", "driver": "btrfs"})
        self.assert_fstrim_frees_the_replica("fast", lambda server: f"{server.dir}/storage-pools/fast")


if __name__ == "__main__":
    unittest.main()
