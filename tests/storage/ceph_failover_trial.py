"""Fails an SQLite database in a ceph pool over between two guests. The third voter and Ceph run on the host."""
import contextlib
import json
import os
import shutil
import signal
import socket
import sys
import threading
import time
import unittest
from pathlib import Path

import conformance
import debian
from ceph_cluster import POOL_CONFIG, CephCluster
from conformance import C1
from guest_cluster import GuestCluster
from storage_guests import enter_guest_network

POWER_CUTS, PARTITIONS, FREEZES = map(int, os.environ.get("MUSTER_TEST_FAULTS", "20 10 2").split())


class Session(contextlib.ExitStack):
    """A program in the guest whose standard streams are a TCP connection."""

    def __init__(self, guest, port, command):
        super().__init__()
        guest.run(f"systemd-socket-activate --inetd --accept -l {port} {command} >/dev/null 2>&1 & until ss -ltn | grep -q :{port}; do sleep 0.2; done")
        self.socket = self.enter_context(socket.create_connection((guest.address, port), 300))
        self.lines = self.enter_context(self.socket.makefile())

    def ask(self, line):
        self.socket.sendall(line.encode() + b"\n")
        return self.lines.readline().strip()


class Failover(conformance.PoolCase, unittest.TestCase):
    acknowledged = 0
    port = 9000

    @classmethod
    def setUpClass(cls):
        enter_guest_network()
        cls.ceph = cls.enterClassContext(CephCluster())
        cls.rig = cls.enterClassContext(GuestCluster({**cls.ceph.client_files(), "/usr/bin/sqlite3": Path(shutil.which("sqlite3"))}))
        cls.url = cls.rig.create_pool(cls.pool, "ceph", POOL_CONFIG)

    def session(self, member, namespaces, command):
        self.port += 1
        return Session(self.rig.guests[member], self.port, f"nsenter -t {self.done('GET', f'{C1}/state')['pid']} {namespaces} {command}")

    def insert_until_cut_off(self, database):
        with contextlib.suppress(OSError):
            while database.ask(f"replace into t values({self.acknowledged + 1}, randomblob(2000)); select 'done';") == "done":
                self.acknowledged += 1

    def open_database(self, member):
        database = self.session(member, "--all", "/usr/bin/sqlite3 -bail /root/db")
        self.assertEqual(database.ask("pragma synchronous=extra; create table if not exists t(n integer primary key, b); pragma integrity_check;"), "ok")
        self.assertEqual(database.ask(f"select count(*) from t where n <= {self.acknowledged};"), str(self.acknowledged))
        return database

    def is_running_on(self, member):
        return self.done("GET", C1)["location"] == member and self.done("GET", f"{C1}/state")["status"] == "Running"

    def fail_over(self, old, new, begin_fault, end_fault):
        """Returns the seconds from the fault until the instance runs again."""
        self.until(lambda: '"possible":true' in json.dumps(json.loads(self.rig.muster("replica list --json")), separators=",:"))
        # This shell is outside the container's PID namespace, so the guard does not kill it.
        with self.open_database(old) as database, self.session(old, "--mount --user", "/bin/sh") as survivor:
            write = "for f in /root/owner /mnt/owner; do echo {} | dd of=$f conv=fsync,notrunc 2>/dev/null && printf yes, || printf no,; done; echo"
            self.assertEqual(survivor.ask(write.format(self.port)), "yes,yes,")
            writer, before = threading.Thread(target=self.insert_until_cut_off, args=[database], daemon=True), self.acknowledged
            writer.start()
            self.until(lambda: self.acknowledged > before + 20)
            began = time.monotonic()
            begin_fault()
            self.until(lambda: self.is_running_on(new))
            took = time.monotonic() - began
            if end_fault():
                self.assertEqual(survivor.ask(write.format("stale")), "no,no,")
            with contextlib.suppress(OSError):
                database.socket.shutdown(socket.SHUT_RDWR)
            writer.join()
        self.assertEqual([self.read(path) for path in ("/root/owner", "/mnt/owner")], [str(self.port)] * 2)
        self.until(lambda: self.rig.guests[old].run("ls /sys/bus/rbd/devices || true") == "")
        return took

    def faults_of(self, member):
        """Maps each kind of fault to its beginning and its end. The end returns whether the guest's processes have survived."""
        guest = self.rig.guests[member]
        return {"power cut": (guest.cut_power, lambda: self.rig.boot(member)),
                "partition": (lambda: debian.output("ip", "link", "set", guest.tap, "nomaster"),
                              lambda: debian.output("ip", "link", "set", guest.tap, "master", "guests") == ""),
                "freeze": (lambda: guest.qemu.send_signal(signal.SIGSTOP), lambda: guest.qemu.send_signal(signal.SIGCONT) is None)}

    def test_no_acknowledged_write_is_lost_and_the_old_owner_cannot_write(self):
        self.done("PATCH", "/1.0", {"config": {"cluster.healing_threshold": "15"}})
        self.launch(volume={})
        self.rig.guests["n2"].run("tar -ch /usr/bin/sqlite3 $(ldd /usr/bin/sqlite3 | grep -o '/[^ ]*') | "
                                  f"nsenter -t {self.done('GET', f'{C1}/state')['pid']} --all /bin/sh -c '/bin/tar -x -C /; /bin/sync'")
        old, new = "n2", "n3"
        counts = {"partition": PARTITIONS, "freeze": FREEZES, "power cut": POWER_CUTS}
        for kind in [kind for n in range(max(counts.values())) for kind, count in counts.items() if n < count]:
            took = self.fail_over(old, new, *self.faults_of(old)[kind])
            print(f"{kind} of {old}: running after {took:.0f} s, {self.acknowledged} transactions so far", file=sys.stderr, flush=True)
            old, new = new, old
        self.done("PATCH", "/1.0", {"config": {"cluster.healing_threshold": ""}})
        self.check_moves_from_offline_member(old, new)
        self.check_forced_removal(new, old)

    def check_moves_from_offline_member(self, old, new):
        v2 = f"{self.url}/volumes/custom/v2"
        self.done("POST", f"{self.url}/volumes/custom?target={old}", {"name": "v2"})
        self.done("POST", f"{v2}/files?path=/f", "kept")
        self.change("stop")
        self.rig.guests[old].run("sync")
        self.until(lambda: self.done("GET", f"/1.0/cluster/members/{new}")["status"] == "Online")
        cut, reconnect = self.faults_of(old)["partition"]
        cut()
        self.until(lambda: self.done("GET", f"/1.0/cluster/members/{old}")["status"] == "Offline")
        self.done("POST", f"{C1}?target={new}", {"name": "c1", "migration": True})
        self.done("POST", f"{v2}?target={new}", {"name": "v2", "migration": True, "source": {"location": old}})
        self.change("start")
        reconnect()
        self.until(lambda: self.rig.guests[old].run("ls /sys/bus/rbd/devices") == "")
        self.open_database(new).close()
        self.assertEqual(self.rig.api().get(f"{v2}/files?path=/f").body, b"kept")

    def check_forced_removal(self, old, new):
        self.change("stop")
        self.rig.guests[old].qemu.kill()
        self.done("DELETE", f"/1.0/cluster/members/{old}?force=1")
        self.change("start")
        self.open_database(new).close()
