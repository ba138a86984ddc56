"""Checks the guest API, disk settings and migrations from inside running guests, with the client of Incus 7.0."""
import json
import subprocess
import time
import unittest
from pathlib import Path

import stock_guests
from incus_test import Incus
from loopback import upload_image, wait_for
from vm_cluster import BIOS, VmCluster

# busybox cannot connect to a Unix socket.
GUEST_API_CLIENT = """
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>
int main(void) {
  struct sockaddr_un at = {AF_UNIX, "/dev/incus/sock"};
  char part[4096];
  int api = socket(AF_UNIX, SOCK_STREAM, 0), n;
  if (connect(api, (void*)&at, sizeof at)) return 1;
  while ((n = read(0, part, sizeof part)) > 0) write(api, part, n);
  while ((n = read(api, part, sizeof part)) > 0) write(1, part, n);
}
"""
EVENTS = ("GET /1.0/events HTTP/1.1\r\nHost: x\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
          "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n")


class Guests(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = VmCluster(2)
        cls.addClassCleanup(cls.cluster.__exit__, None)
        subprocess.run(["cc", "-w", "-s", "-static", "-xc", "-", "-o", f"{cls.cluster.folder}/ask"], input=GUEST_API_CLIENT, text=True, check=True)

    def incus(self, command, *more):
        done = self.cluster.incus.run(*command.split(), *more, given="", timeout=300)
        self.assertEqual(done.returncode, 0, (command, done.stderr))
        return done.stdout

    def create(self, name, *options, image="tiny"):
        self.incus(f"init {image} {name} --vm -d root,size=128MiB --target n1", *BIOS, *options)
        self.addCleanup(self.cluster.incus.run, "delete", "-f", name)

    def start(self, name):
        self.incus(f"start {name}")
        self.cluster.wait_agent(name)

    def ask(self, name, line, body=""):
        answer = self.cluster.inside(name, "/ask", f"{line} HTTP/1.1\r\nHost: x\r\nConnection: close\r\nContent-Length: {len(body)}\r\n\r\n{body}")
        return int(answer.split()[1]), answer.partition("\n\n")[2]

    def check_ready_state(self, name):
        status = lambda: self.cluster.shown(name)["status"]
        report = lambda state: self.ask(name, "PATCH /1.0", json.dumps({"state": state}))[0]
        for state, code, shown in (("Stopped", 400, "Running"), ("Ready", 200, "Ready"), ("Started", 200, "Running"), ("Ready", 200, "Ready")):
            self.assertEqual((report(state), status()), (code, shown))
        self.assertEqual((json.loads(self.ask(name, "GET /1.0")[1])["state"], self.cluster.shown(name, "/state")["status_code"]), ("Ready", 113))
        wait_for(lambda: f'Instance "{name}" ready' in self.cluster[0].log_text())
        self.cluster.incus.run("exec", name, "--", "sh", "-c", "sync; busybox reboot -f", given="")
        wait_for(lambda: status() == "Running", 90)
        self.cluster.wait_agent(name)
        self.assertEqual((report("Ready"), status()), (200, "Ready"))
        self.incus(f"restart -f {name}")
        self.assertEqual(status(), "Running")

    def test_a_container_is_ready_until_it_restarts(self):
        upload_image(self.cluster.api, self.cluster.folder, "small")
        self.incus("launch small c1")
        self.addCleanup(self.incus, "delete -f c1")
        self.incus(f"file push {self.cluster.folder}/ask c1/ask")
        self.check_ready_state("c1")
        self.assertIn(429, [self.ask("c1", "PATCH /1.0", json.dumps({"state": state}))[0] for state in ("Ready", "Started") * 21])

    def test_a_vm_reads_its_configuration_gets_events_and_reports_that_it_is_ready(self):
        self.create("api", "-c", "user.colour=red")
        self.start("api")
        self.incus(f"file push {self.cluster.folder}/ask api/ask")
        self.assertEqual(self.ask("api", "GET /1.0/config/user.colour"), (200, "red"))
        self.cluster.inside("api", "cat >/run/request; setsid /ask </run/request >/run/events 2>&1 & until test -s /run/events; do sleep 1; done", EVENTS)
        self.incus("config set api user.colour=blue")
        wait_for(lambda: '"value":"blue"' in self.cluster.inside("api", "strings /run/events"), 60, 0.3)
        self.incus("config set api security.guestapi=false")
        self.assertEqual(self.ask("api", "GET /1.0")[0], 403)
        self.incus("config set api security.guestapi=true")
        self.check_ready_state("api")

    def test_a_disk_exceeds_its_sustained_limit_in_a_burst(self):
        def seconds_to_read():
            began = time.monotonic()
            self.cluster.inside("burst", "dd if=/dev/sda of=/dev/null bs=64k count=160 iflag=direct")
            return time.monotonic() - began

        self.create("burst")
        self.start("burst")
        self.assertIn("sustained limit", self.cluster.refusal("config", "device", "set", "burst", "root", "limits.read.burst=1MB"))
        self.incus("config device set burst root limits.max=1MB limits.max.burst=5MB limits.read.burst.length=1m")
        self.assertTrue(1.5 < seconds_to_read() < 8)
        self.incus("config device set burst root limits.max.burst= limits.read.burst.length=")
        self.assertGreater(seconds_to_read(), 9)

    def test_directories_have_their_cache_mode_and_can_use_9p(self):
        note = Path(self.cluster.folder, "shared/note")
        note.parent.mkdir()
        note.write_text("old")
        self.create("cache")
        for mode in ("none", "metadata", "unsafe"):
            self.incus(f"config device add cache {mode} disk source={note.parent} path=/{mode} io.bus=virtiofs io.cache={mode}")
        self.start("cache")
        read = lambda: self.cluster.inside("cache", "for d in none metadata unsafe; do stat -c %a /$d/note; head -c 3 /$d/note; echo; done").split()
        note.chmod(0o644)
        read()
        read()  # the first read has invalidated the cached access time
        note.write_text("new")
        note.chmod(0o600)
        seen = read()
        self.assertEqual((seen[:2], seen[3:]), (["600", "new"], ["new", "644", "old"]))
        self.incus(f"image import {stock_guests.image('no-udev')} --alias with-9p")
        self.create("plan9", image="with-9p")
        for name, is_read_only in (("rw", False), ("ro", True)):
            self.incus(f"config device add plan9 {name} disk source={note.parent} path=/{name} io.bus=9p readonly={is_read_only}")
        self.start("plan9")
        self.assertEqual(self.cluster.inside("plan9", "grep -c '^incus_r. /r. 9p' /proc/mounts; cp /ro/note /rw/copy"), "2")
        self.cluster.inside("plan9", "mount -o remount,rw /ro; ! touch /ro/other")
        self.assertEqual((note.with_name("copy").read_text(), note.with_name("copy").stat().st_uid), ("new", 0))
        self.assertIn("stop the instance first", self.cluster.refusal("config", "device", "remove", "plan9", "ro"))

    def test_a_running_vm_moves_to_another_pool_and_project(self):
        for target in ("--target n1", "--target n2", ""):
            self.incus(f"storage create second dir {target}")
        self.incus("project create other -c features.profiles=false -c features.images=false")
        self.create("live", "-c", "migration.stateful=true")
        self.incus("storage volume create default own --type=block size=1MiB --target n1")
        self.incus("config device add live own disk pool=default source=own dependent=true")
        self.incus("snapshot create live first")
        self.start("live")
        boot = self.cluster.boot_id("live")
        self.cluster.start_writer("live")
        self.assertIn("--target", self.cluster.refusal("move", "live", "--storage", "second"))
        self.incus("move live --storage second --target n2")
        self.assertEqual(self.cluster.shown("live")["devices"]["root"]["pool"], "second")
        self.assertIn("/second/", self.cluster.directory("live"))
        self.incus("move live --target-project other --target n1")
        self.assertEqual(self.incus("list --project other -c nsL -f csv"), "live,RUNNING,n1\n")
        self.incus("move live --project other --target-project default --storage default --target n2")
        lines = self.cluster.lines("live")
        self.assertEqual((self.cluster.boot_id("live"), lines), (boot, list(range(1, len(lines) + 1))))
        self.assertEqual([file for m in self.cluster.members for file in Path(m.root + m.dir).glob("storage-pools/second/containers/i*/*/root.img")], [])
        self.incus("snapshot restore live first")

    def test_a_vm_migrates_to_a_separate_server_with_and_without_its_memory(self):
        far = self.cluster.add_host()
        far.start("--bootstrap").wait_ready()
        self.addCleanup(far.kill)
        there = Incus(self.cluster.folder, far.dir)
        self.incus("remote add far", there("config", "trust", "add", "laptop", "-q").split()[-1])
        self.addCleanup(there.run, "stop", "-f", "--all")
        self.create("away", "-c", "migration.stateful=true")
        self.incus("config device add away eth0 nic nictype=p2p")
        self.incus("snapshot create away first")
        self.start("away")
        boot = self.cluster.boot_id("away")
        self.cluster.inside("away", "echo kept >/note")
        files = next(Path(self.cluster.directory("away")).glob("*/root.img")).parent
        (files / "OVMF_VARS_4M.fd").symlink_to("root.img")
        self.incus("copy away far:copied --stateless --mode relay")
        self.assertIn("limits.memory has changed", self.cluster.refusal("move", "away", "far:", "-c", "limits.memory=256MiB"))
        self.cluster.wait_agent("away")
        self.incus("move away far:")
        self.cluster.wait_agent("far:away")
        self.assertEqual((self.cluster.boot_id("far:away"), self.cluster.shown("away")), (boot, None))
        self.assertEqual(list(Path(far.root + far.dir).glob("containers/i*/*/OVMF*")), [])
        self.cluster.inside("far:away", "echo more >>/note")
        self.incus("stop far:away")
        self.incus("move far:copied local:away --mode push")
        self.incus("copy far:away local:away --refresh")
        self.start("away")
        self.assertEqual(self.cluster.inside("away", "cat /note").split(), ["kept", "more"])
        self.incus("snapshot restore away first")


if __name__ == "__main__":
    unittest.main()
