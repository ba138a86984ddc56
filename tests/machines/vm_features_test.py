"""Tests fast paths, saved memory, shared directories and incremental copies with the small emulated guest."""
import contextlib
import filecmp
import json
import os
import signal
import subprocess
import unittest
from pathlib import Path

from box_requests import box_command
from loopback import wait_for
from vm_cluster import BIOS, VmCluster

MIB = 1 << 20
DISKS = "*/containers/i*[0-9]/*/root.img"


def command_line_of(pid):
    try:
        return Path(f"/proc/{pid}/cmdline").read_bytes()
    except (FileNotFoundError, ProcessLookupError):  # the process has exited
        return b""


class Features(unittest.TestCase):
    """The cases share one guest and run in the order of their names."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = VmCluster(2)
        cls.addClassCleanup(cls.cluster.__exit__, None)
        cls.incus = cls.cluster.incus
        cls.incus("network", "create", "lan", "--type=ovn", "ipv4.address=10.92.0.1/24", "ipv6.address=none")
        cls.incus("query", "-X", "PATCH", "/1.0/cluster/groups/default", "-d", json.dumps(
            {"config": {"instances.vm.cpu.x86_64.baseline": "Westmere", "instances.vm.cpu.x86_64.flags": "movbe,-aes"}}))
        cls.cluster.launch("v1", *BIOS, "-c", "migration.stateful=true", "-d", "root,size=128MiB", "-n", "lan", "--target", "n1")

    def inside(self, script):
        return self.cluster.inside("v1", script)

    def generation_id(self):
        return self.cluster.qemu("v1", "query-vm-generation-id")["guid"]

    def test_step_0_the_probe_reports_the_flags_and_models_of_qemu(self):
        cpu = json.loads(subprocess.run(box_command("probeCpu", "tcg"), capture_output=True, check=True).stdout)
        self.assertEqual((cpu["vendor"], cpu["models"]["Nehalem"], "sse4.2" in cpu["flags"]), ("AuthenticAMD", "", True))
        self.assertIn("hle", cpu["models"]["Haswell"])

    def test_step_1_status_shows_the_cpu_threads_and_queues_that_qemu_reports(self):
        self.assertEqual({"movbe", "aes"} & set(self.inside("cat /proc/cpuinfo").split()), {"movbe"})
        devices = self.cluster.shown("v1", "/state")["hardware"]["devices"]
        self.assertEqual([thread["id"] for thread in self.cluster.qemu("v1", "query-iothreads")], ["io-scsi"])
        self.assertEqual(self.cluster.qemu("v1", "qom-get", path="scsi", property="iothread"), "/objects/io-scsi")
        queues = {one["name"]: self.cluster.qemu("v1", "x-query-virtio-status", path=one["path"])["num-vqs"]
                  for one in self.cluster.qemu("v1", "x-query-virtio")}
        self.assertEqual((queues["virtio-scsi"], queues["virtio-net"]), (devices["root"]["queues"] + 2, 5))  # including the control queues
        self.assertEqual((devices["root"]["io_thread"], devices["eth0"]["queues"]), (True, 2))

    def test_step_2_a_stateful_stop_keeps_the_guest_running_and_refuses_changed_hardware(self):
        boot, uptime, generation = self.cluster.boot_id("v1"), float(self.inside("cat /proc/uptime").split()[0]), self.generation_id()
        self.inside("echo written-$((6 * 7)) >/unflushed")
        directory = Path(self.cluster.directory("v1"))
        self.incus("stop", "--stateful", "v1")
        self.incus("snapshot", "create", "v1", "plain")
        copy, = directory.glob("snapshots/*")
        self.assertEqual((b"written-42" in (copy / "root.img").read_bytes(), (copy / "state").exists()), (True, False))
        self.incus("snapshot", "delete", "v1", "plain")
        self.assertEqual((self.cluster.shown("v1")["stateful"], self.cluster.running_on()), (True, []))
        self.incus("config", "set", "v1", "limits.memory=256MiB")
        self.assertIn("limits.memory has changed", self.cluster.refusal("start", "v1"))
        self.incus("config", "set", "v1", "limits.memory=192MiB")
        self.incus("move", "v1", "--target", "n2")
        for target in (["--target=n1"], ["--target=n2"], []):
            self.incus("storage", "create", "second", "dir", *target)
        for pool in ("second", "default"):
            self.incus("move", "v1", "--storage", pool)
        self.incus("start", "v1")
        self.cluster.wait_agent("v1")
        self.assertEqual((self.cluster.boot_id("v1"), self.generation_id(), self.cluster.shown("v1")["stateful"]), (boot, generation, False))
        self.assertGreater(float(self.inside("cat /proc/uptime").split()[0]), uptime)
        self.assertEqual(list(Path(self.cluster.directory("v1")).glob("*/state")), [])

    def test_step_2_b_a_paused_vm_stays_paused_after_a_failed_stateful_stop(self):
        image = Path(self.cluster.folder, "removed.iso")
        image.write_bytes(bytes(MIB))
        self.incus("config", "device", "add", "v1", "cd", "disk", f"source={image}")
        self.incus("pause", "v1")
        image.unlink()
        self.assertIn("removed.iso", self.cluster.refusal("stop", "--stateful", "v1"))
        self.assert_stays_paused()
        self.assertIn("caches were not flushed", self.incus("info", "v1", "--show-log"))
        self.incus("start", "v1")
        self.incus("config", "device", "remove", "v1", "cd")

    def assert_stays_paused(self):
        self.assertEqual((self.cluster.qemu("v1", "query-status")["status"], self.cluster.shown("v1")["status"]), ("paused", "Frozen"))
        self.assertIn("Instance is frozen", self.cluster.refusal("exec", "v1", "true"))  # shows the desired state, which the next reconcile applies

    def interrupt_stateful_stop(self, with_daemon):
        directory, owner = Path(self.cluster.directory("v1")), self.cluster.owner("v1")
        # A removed device makes musterd query QEMU once more. The stop must not be queued behind that query while QEMU is stalled.
        wait_for(lambda: not (directory / "machine/unplugged").exists())
        self.incus("pause", "v1")
        qemu, = owner.processes("qemu-system-x86")
        with contextlib.ExitStack() as stalled:
            os.kill(qemu, signal.SIGSTOP)  # makes the helper wait
            stalled.callback(os.kill, qemu, signal.SIGCONT)
            stop = owner.unix().ask("PUT", "/1.0/instances/v1/state", {"action": "stop", "stateful": True}).json["operation"]
            wait_for(lambda: (directory / "halted").read_text() != "paused")
            helper, = (pid for pid in owner.processes("muster-box") if b"stop-stateful" in command_line_of(pid))
            if with_daemon:
                owner.kill()
            with contextlib.suppress(ProcessLookupError):
                os.kill(helper, signal.SIGKILL)
        if with_daemon:
            self.cluster.restart(owner)
        else:
            wait_for(lambda: owner.unix().get(stop).metadata["status"] == "Failure", 60)

    def test_step_2_c_a_restarted_daemon_finishes_a_stateful_stop(self):
        boot = self.cluster.boot_id("v1")
        self.interrupt_stateful_stop(with_daemon=True)
        wait_for(lambda: self.cluster.shown("v1")["stateful"], 90)
        self.incus("start", "v1")
        self.cluster.wait_agent("v1")
        self.assertEqual(self.cluster.boot_id("v1"), boot)

    def test_step_2_c_a_daemon_that_dies_right_after_recording_a_stateful_stop_saves_the_memory_later(self):
        boot, owner = self.cluster.boot_id("v1"), self.cluster.owner("v1")
        owner.kill()
        owner.start(env={"MUSTER_TEST_FAULT": "stateful_stop.after_record"}).wait_ready()
        owner.unix().ask("PUT", "/1.0/instances/v1/state", {"action": "stop", "stateful": True})
        wait_for(lambda: not owner.is_running(), 60)
        self.cluster.restart(owner)
        wait_for(lambda: self.cluster.shown("v1")["stateful"], 90)
        self.incus("start", "v1")
        self.cluster.wait_agent("v1")
        self.assertEqual(self.cluster.boot_id("v1"), boot)

    def test_step_2_c_a_paused_vm_stays_paused_if_the_helper_of_a_stateful_stop_is_killed(self):
        self.interrupt_stateful_stop(with_daemon=False)
        wait_for(lambda: Path(self.cluster.directory("v1"), "halted").read_text() == "paused", 30)
        self.assert_stays_paused()
        self.incus("start", "v1")

    def test_step_2_d_a_stateful_restore_with_a_changed_iso_is_refused_before_the_rollback(self):
        image = Path(self.cluster.folder, "changed.iso")
        image.write_bytes(bytes(MIB))
        self.incus("config", "device", "add", "v1", "cd", "disk", f"source={image}")
        self.incus("snapshot", "create", "v1", "with-iso", "--stateful")
        self.incus("config", "device", "remove", "v1", "cd")
        self.inside("echo newer >/note")
        image.write_bytes(b"x" * MIB)
        self.assertIn("different contents", self.cluster.refusal("snapshot", "restore", "v1", "with-iso", "--stateful"))
        self.assertEqual(self.inside("cat /note"), "newer")
        self.incus("snapshot", "delete", "v1", "with-iso")

    def test_step_3_a_stateful_snapshot_restores_memory_and_disk_with_a_new_generation_id(self):
        generation = self.generation_id()
        self.inside("echo before | tee /run/note >/note")
        self.incus("snapshot", "create", "v1", "awake", "--stateful")
        self.assertTrue(self.cluster.shown("v1", "/snapshots/awake")["stateful"])
        self.inside("echo after | tee /run/note >/note; sync")
        self.incus("profile", "set", "default", "hardware.watchdog=true")
        self.assertIn("hardware.watchdog has changed", self.cluster.refusal("snapshot", "restore", "v1", "awake", "--stateful"))
        self.assertEqual(self.inside("cat /note"), "after")
        self.incus("profile", "unset", "default", "hardware.watchdog")
        self.incus("snapshot", "restore", "v1", "awake", "--stateful")
        self.cluster.wait_agent("v1")
        self.assertEqual(self.inside("sync; echo 3 >/proc/sys/vm/drop_caches; cat /run/note /note").split(), ["before", "before"])
        self.assertNotEqual(self.generation_id(), generation)
        self.assertEqual(self.generation_id(), self.cluster.shown("v1")["config"]["volatile.uuid.generation"])
        self.incus("snapshot", "delete", "v1", "awake")

    def test_step_4_a_replica_reads_only_changed_blocks_and_reports_a_lost_bitmap(self):
        self.incus("config", "set", "v1", "cluster.replicas=1", "cluster.replicas.interval=1H")
        self.cluster.sync_replica("v1")
        self.incus("storage", "volume", "create", "default", "extra", "--type=block", "size=4MiB", "--target", self.cluster.owner("v1").name)
        self.incus("config", "device", "add", "v1", "extra", "disk", "pool=default", "source=extra", "io.bus=virtio-blk", "io.cache=none")
        wait_for(lambda: self.inside("ls /dev/vda; true"), 60, 0.3)
        self.cluster.sync_replica("v1")
        self.cluster.start_writer("v1")
        for method in ("dirty bitmap", "full comparison", "dirty bitmap"):
            self.inside("dd if=/dev/urandom of=/new bs=1M count=1 conv=fsync; dd if=/new of=/dev/vda bs=1M conv=fsync; fstrim /")
            if method == "full comparison":
                root, = (node for node in self.cluster.qemu("v1", "query-named-block-nodes") if node["node-name"] == "root")
                for bitmap in root["dirty-bitmaps"]:
                    self.cluster.qemu("v1", "block-dirty-bitmap-remove", node="root", name=bitmap["name"])
            self.cluster.sync_replica("v1")
            self.assertEqual(self.cluster.disk_read("v1", "replica")["method"], method)
        self.assertIn("no longer has the dirty bitmap", self.incus("info", "v1", "--show-log"))
        self.incus("pause", "v1")
        self.cluster.sync_replica("v1")
        self.assertLess(self.cluster.disk_read("v1", "replica")["bytes"], 8 * MIB)
        self.assertTrue(filecmp.cmp(*self.cluster.disk_and_replica("v1"), shallow=False))
        self.assertTrue(filecmp.cmp(*Path(self.cluster.folder).glob("n?/storage-pools/default/**/files/disk"), shallow=False))
        self.incus("start", "v1")
        self.incus("config", "unset", "v1", "cluster.replicas")
        self.incus("config", "device", "remove", "v1", "extra")
        self.incus("storage", "volume", "delete", "default", "extra")

    def test_step_5_an_incremental_backup_restores_the_whole_disk(self):
        self.cluster.create_vault()
        self.cluster.muster("vault", "run", "nas")
        self.assertEqual(self.cluster.disk_read("v1", "vault")["method"], "full comparison")
        self.inside("dd if=/dev/urandom of=/later bs=1M count=1 conv=fsync")
        self.incus("pause", "v1")
        self.cluster.muster("vault", "run", "nas")
        self.assertEqual(self.cluster.disk_read("v1", "vault")["method"], "dirty bitmap")
        before = set(Path(self.cluster.folder).glob(DISKS))
        self.cluster.muster("vault", "restore", "nas", "v1", "--as", "restored")
        restored, = set(Path(self.cluster.folder).glob(DISKS)) - before
        self.assertTrue(filecmp.cmp(restored, *Path(self.cluster.directory("v1")).glob("*/root.img"), shallow=False))
        self.incus("delete", "-f", "restored")
        self.incus("start", "v1")

    def test_step_6_directories_and_volumes_are_shared_within_their_limits(self):
        shared = Path(self.cluster.folder, "shared, with spaces")
        shared.mkdir()
        add = ("config", "device", "add", "v1", "host", "disk", f"source={shared}", "path=/srv/from host", "readonly=true")
        self.assertIn("stop it first", self.cluster.refusal(*add))
        self.incus("stop", "-f", "v1")
        self.incus("query", "-X", "PATCH", "/1.0/cluster/groups/default", "-d", json.dumps({"config": {"instances.vm.cpu.x86_64.baseline": ""}}))
        self.incus(*add)
        self.incus("start", "v1")
        self.cluster.wait_agent("v1")
        self.assertIn("movbe", self.inside("cat /proc/cpuinfo").split(), "flags apply without a baseline too")
        (shared / "note").write_text("hello")
        self.assertEqual(self.inside("cd '/srv/from host'; cat note; mount -o remount,rw '/srv/from host'; touch forbidden; true"), "hello")
        self.assertEqual(os.listdir(shared), ["note"])
        owner = self.cluster.owner("v1")
        self.incus("storage", "volume", "create", "default", "data", "--target", owner.name)
        self.incus("config", "device", "add", "v1", "data", "disk", "pool=default", "source=data", "path=/data")
        self.inside("echo kept >/data/file; ! mknod /data/device b 8 0")
        self.assertEqual([file.read_text() for file in Path(owner.dir).glob("storage-pools/default/custom/*/files/*")], ["kept\n"])
        self.assertIn("shared directory", self.cluster.refusal("stop", "--stateful", "v1"))
        self.assertIn("would hide", self.cluster.refusal("config", "device", "add", "v1", "above", "disk", f"source={shared}", "path=/srv"))
        self.incus("storage", "volume", "create", "default", "other", "--target", owner.name)
        self.incus("config", "device", "set", "v1", "data", "source=other")
        self.cluster.refusal("storage", "volume", "delete", "default", "data")
        self.inside("umount /data; mount -r -t virtiofs incus_data /mnt; setsid sh -c 'sleep 1; killall incus-agent' >/dev/null 2>&1 </dev/null &")
        # The restart of the agent can lose the result of a command, so the polled command must be repeatable.
        wait_for(lambda: self.incus.run("exec", "v1", "cat", "/data/file", given="").stdout == "kept\n", 60, 0.3)
        wait_for(lambda: self.incus.run("exec", "v1", "--", "rm", "-f", "/data/file", given="").returncode == 0, 60, 0.3)
        self.assertEqual(list(Path(owner.dir).glob("storage-pools/default/custom/*/files/*")), [])
        self.incus("config", "device", "remove", "v1", "data")
        self.assertEqual(self.inside("ls /data"), "")
        self.assertTrue(owner.processes("virtiofsd"))
        self.incus("stop", "-f", "v1")
        wait_for(lambda: not owner.processes("virtiofsd"))

    def test_step_7_a_restricted_project_gets_no_host_directory_huge_pages_or_legacy_device(self):
        self.cluster.tenant("shop", {"restricted.devices.disk": "allow", "restricted.devices.disk.paths": self.cluster.folder})
        self.incus("init", "--empty", "--vm", "t1", "--project=shop", given="")
        self.incus("config", "device", "add", "t1", "tpm", "tpm", "--project=shop")
        for why, *words in (("use a volume", "device", "add", "t1", "host", "disk", f"source={self.cluster.folder}", "path=/mnt"),
                            ("low-level", "set", "t1", "limits.memory.hugepages=true"), ("lowlevel", "device", "override", "t1", "root", "io.bus=lsi"),
                            ("only one TPM", "device", "add", "t1", "second", "tpm")):
            self.assertIn(why, self.cluster.refusal("config", *words, "--project=shop"))


if __name__ == "__main__":
    unittest.main()
