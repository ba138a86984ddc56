"""Syncs the replica of a VM with 2 GiB of data 100 times, with kills in between, and prints what the syncs cost.

The bytes read are the pages of the disk that a sync brings into an emptied page cache, plus the list of digests. The bytes sent are
counted on the owner's network interface. The pause is the longest round trip of pings to the guest, which are sent every 10 ms."""
import contextlib
import filecmp
import os
import random
import re
import signal
import subprocess
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from loopback import wait_for
from vm_cluster import BIOS, VmCluster

MIB = 1 << 20
FIRST_MIB, DATA_MIB = 128, 2048
SYNCS = int(os.environ.get("MUSTER_TEST_SYNCS", 100))


class Bitmaps(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(VmCluster(2))
        self.incus, self.owner, self.random = self.cluster.incus, self.cluster[0], random.Random(67)
        self.incus("init", "tiny", "v1", "--vm", *BIOS, "--target", "n1", given="")
        self.incus("config", "device", "add", "v1", "eth0", "nic", "nictype=p2p", "host_name=guest0")
        self.disk, = Path(self.owner.dir).glob("containers/i*[0-9]/*/root.img")
        with self.disk.open("r+b") as file:
            file.seek(FIRST_MIB * MIB)
            for _ in range(DATA_MIB):
                file.write(os.urandom(MIB))
        self.boot()
        self.incus("config", "set", "v1", "cluster.replicas=1", "cluster.replicas.interval=1H")
        self.cluster.sync_replica("v1")

    def boot(self):
        wait_for(lambda: self.incus.run("start", "v1") and self.cluster.running_on(), 60, 0.5)
        self.cluster.wait_agent("v1")
        self.cluster.inside("v1", "ip addr add 10.96.0.2/24 dev eth0; dd if=/dev/urandom of=/run/data bs=1M count=1")
        self.owner.run("ip", "addr", "add", "10.96.0.1/24", "dev", "guest0")
        self.cluster.start_writer("v1")

    def change_ten_mib(self):
        places = " ".join(str(FIRST_MIB * 256 + self.random.randrange((DATA_MIB - 1) * 256)) for _ in range(10))
        self.cluster.inside("v1", f"for at in {places}; do dd if=/run/data of=/dev/sda bs=4096 seek=$at; done; sync")

    def sent_bytes(self):
        return int(self.owner.run("cat", "/sys/class/net/eth0/statistics/tx_bytes"))

    def bytes_read_by(self, reader, work):
        """The kernel may evict pages during a long read, so the figure is at least what muster reports."""
        with self.disk.open("rb") as file:
            os.fdatasync(file.fileno())
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        work()
        return max(int(subprocess.check_output(["fincore", "-bno", "RES", self.disk])), self.cluster.disk_read("v1", reader)["bytes"])

    def measured_sync(self):
        before = self.sent_bytes()
        with subprocess.Popen(self.owner.nsenter("ping", "-q", "-i", "0.01", "10.96.0.2"), stdout=subprocess.PIPE, text=True) as ping:
            try:
                read = self.bytes_read_by("replica", lambda: self.cluster.muster("replica", "sync", "v1"))
            finally:
                ping.send_signal(signal.SIGINT)
            pause_ms = float(re.search(r"= [\d.]+/[\d.]+/([\d.]+)", ping.stdout.read())[1])
        digests = max(file.stat().st_size for file in Path(self.owner.dir).glob("**/replicas/*/*") if file.is_file())
        return (read + digests) / MIB, (self.sent_bytes() - before) / MIB, pause_ms

    def kill_during_a_sync(self, victim):
        with ThreadPoolExecutor() as beside:
            beside.submit(self.owner.muster, "replica", "sync", "v1", timeout=120)
            time.sleep(self.random.uniform(0.03, 0.3))
            if victim == "qemu":
                self.owner.kill_program("qemu-system-x86")
                return self.boot()
            if victim == "helper":
                for pid in self.owner.processes("muster-box"):
                    with contextlib.suppress(OSError):
                        if "send-changes" in Path(f"/proc/{pid}/cmdline").read_text():
                            os.kill(pid, signal.SIGKILL)
                return None
            member = self.cluster[0 if victim == "owner" else 1]
            member.power_off() if victim == "power" else member.kill()
            return self.cluster.restart(member)

    def assert_replica_is_equal(self):
        self.incus("pause", "v1")
        self.cluster.sync_replica("v1")
        self.assertEqual(self.cluster.disk_read("v1", "replica")["method"], "dirty bitmap")
        filecmp.clear_cache()
        self.assertTrue(filecmp.cmp(*self.cluster.disk_and_replica("v1"), shallow=False))
        self.incus("start", "v1")

    def test_syncs_and_backups_read_only_the_changes(self):
        figures, victims = [], ["qemu", "power", *["helper", "owner", "helper", "replica"] * SYNCS]
        for number in range(SYNCS):
            self.change_ten_mib()
            figures.append(self.measured_sync())
            if number % 5 == 2:
                self.change_ten_mib()
                self.kill_during_a_sync(victims.pop(0))
                self.cluster.sync_replica("v1")
            if number % 25 == 24 or number == SYNCS - 1:
                self.assert_replica_is_equal()
        for title, values in zip(("MiB read", "MiB sent", "ms round trip"), map(sorted, zip(*figures))):
            print(f"{title}: median {values[len(values) // 2]:.1f}, maximum {values[-1]:.1f}")
        self.assertLessEqual(max(max(read, sent) for read, sent, _ in figures), 30)
        self.cluster.create_vault()
        for title in ("first backup", "second backup"):
            self.change_ten_mib()
            began = time.monotonic()
            read = self.bytes_read_by("vault", lambda: self.cluster.muster("vault", "run", "nas")) / MIB
            print(f"{title}: {read:.0f} MiB read in {time.monotonic() - began:.1f} s")
        self.assertLess(read, 120)
