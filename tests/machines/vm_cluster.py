"""Provides a cluster with the test VM image, and helpers for tests of VMs. Each member is an isolated server. Needs root."""
import contextlib
import glob
import json
import os
import re
import socket
from collections.abc import Iterator
from typing import Any

import guest
from hosts import Host, Hosts
from incus_test import Incus
from loopback import ROOT, wait_for

GUEST = os.path.join(ROOT, "build/guest")
BOOT_S = 180  # seconds allowed for an emulated boot while other tests run
SMALL = ["-c", "limits.memory=192MiB"]
BIOS = [*SMALL, "-c", "security.csm=true"]
# This script appends numbered lines with the guest's uptime, and syncs each line to disk before it writes the next.
WRITER = """n=$(tail -n 1 /lines | cut -d' ' -f1)
while :; do n=$((n + 1)); read -r up _ </proc/uptime; echo $n $up >>/lines; sync /lines; echo tick $n >/dev/ttyS0; usleep 20000; done"""


def ask_qemu(run: str, command: str, **arguments: Any) -> Any:
    """Sends a command to the QEMU whose sockets are in the directory `run`."""
    with socket.socket(socket.AF_UNIX) as s:
        s.settimeout(30)
        s.connect(f"{run}/screen")
        s.sendall(json.dumps({"execute": "qmp_capabilities"}).encode() + json.dumps({"execute": command, "arguments": arguments, "id": 1}).encode())
        return next(said["return"] for said in map(json.loads, s.makefile()) if "id" in said)


class QemuHost(Host):
    """Uses the QEMU packages that are unpacked in $MUSTER_TEST_QEMU, if that is set."""

    def boot(self) -> Host:
        super().boot()
        if root := os.environ.get("MUSTER_TEST_QEMU"):
            for path in ("bin/qemu-system-x86_64", "bin/qemu-img", "lib/x86_64-linux-gnu/qemu", "share/qemu", "share/seabios"):
                self.run("mount", "--bind", f"{root}/usr/{path}", f"/usr/{path}")
        return self


class VmCluster(Hosts):
    has_image = False

    def __init__(self, count: int = 3) -> None:
        image = guest.make(GUEST)
        super().__init__(count, host_type=QemuHost)
        try:
            self.wait_voters(count if count > 2 else 1)
            self.incus = Incus(self.folder, self[0].dir)
            self.incus("image", "import", image, "--alias", "tiny")
        except BaseException:
            self.__exit__(True)
            raise

    def shown(self, name: str, below: str = "") -> dict[str, Any]:
        return self[0].unix(60).get(f"/1.0/instances/{name}{below}").metadata

    def inside(self, name: str, script: str, given: str = "") -> str:
        try:
            return self.incus("exec", name, "--", "sh", "-c", script, given=given).strip()
        except AssertionError as error:
            if self.shown(name)["status"] == "Stopped":
                error.add_note("QEMU's log: " + self.incus.run("info", name, "--show-log").stdout[-800:])
                error.add_note("The console's log: " + self.incus.run("console", name, "--show-log").stdout[-800:])
            raise

    def wait_agent(self, name: str, within_s: int = BOOT_S) -> None:
        try:
            wait_for(lambda: self.incus.run("exec", name, "true", given="").returncode == 0, within_s, 0.3)
        except AssertionError:
            print(self.incus.run("console", name, "--show-log").stdout[-2000:], self.incus.run("info", name, "--show-log"))
            raise

    def launch(self, name: str, *more: str) -> None:
        self.incus("launch", "tiny", name, "--vm", *more, given="")
        self.wait_agent(name)

    def boot_id(self, name: str) -> str:
        return self.inside(name, "cat /proc/sys/kernel/random/boot_id")

    def start_writer(self, name: str) -> None:
        self.inside(name, "touch /lines; cat >/run/writer; setsid sh /run/writer </dev/null >/dev/null 2>&1 &", WRITER)

    def lines(self, name: str) -> list[int]:
        """Returns the writer's line numbers as stored on the VM's disk."""
        text = self.inside(name, "sync; echo 1 >/proc/sys/vm/drop_caches; cut -d' ' -f1 /lines")
        return [int(n) for n in text.split()]

    def owner(self, name: str) -> Host:
        location = self.shown(name)["location"]
        return next(m for m in self.members if m.name == location)

    def qemu_proc(self, name: str) -> str:
        """Returns the directory in /proc of the VM's QEMU process."""
        return f"{self.owner(name).root}/proc/{self.shown(name, '/state')['pid']}"

    def directory(self, name: str) -> str:
        """Returns the directory of a running VM."""
        return self.owner(name).root + os.path.dirname(os.path.dirname(os.readlink(f"{self.qemu_proc(name)}/fd/2")))

    def qemu(self, name: str, command: str, /, **arguments: Any) -> Any:
        run = os.open(f"{self.directory(name)}/machine", os.O_PATH)
        try:
            return ask_qemu(f"/proc/self/fd/{run}", command, **arguments)
        finally:
            os.close(run)

    @contextlib.contextmanager
    def qemu_events(self, name: str) -> Iterator[list[str]]:
        """Yields a list that afterwards holds the names of the events that QEMU has sent meanwhile."""
        events: list[str] = []
        run = os.open(f"{self.directory(name)}/machine", os.O_PATH)
        with socket.socket(socket.AF_UNIX) as s, s.makefile() as lines:
            s.settimeout(120)
            try:
                s.connect(f"/proc/self/fd/{run}/screen")
            finally:
                os.close(run)

            def read_until_answer_to(command: str) -> None:
                s.sendall(json.dumps({"execute": command}).encode())
                while "return" not in (message := json.loads(lines.readline())):
                    events.extend([message["event"]] if "event" in message else [])
            read_until_answer_to("qmp_capabilities")
            yield events
            read_until_answer_to("query-status")

    def muster(self, *arguments: str) -> str:
        done = self[0].muster(*arguments, timeout=900)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def refusal(self, *arguments: str) -> str:
        done = self.incus.run(*arguments, given="")
        assert done.returncode != 0, f"incus {arguments} has succeeded"
        return done.stderr

    def create_vault(self, *instances: str) -> None:
        os.mkdir(f"{self.folder}/vault")
        self.muster("vault", "create", "nas", *instances, "--to", f"{self.folder}/vault", "--every", "never", "--check", "never")

    def sync_replica(self, name: str) -> None:
        wait_for(lambda: self[0].muster("replica", "sync", name, timeout=600).returncode == 0, 120, 0.5)

    def disk_and_replica(self, name: str) -> list[str]:
        """Returns the paths of the root disk of a running VM, and of the cluster's only replica."""
        return glob.glob(f"{self.directory(name)}/*/root.img") + glob.glob(f"{self.folder}/*/**/replicas/*/*/files/root.img", recursive=True)

    def disk_read(self, name: str, reader: str) -> dict[str, Any]:
        """Returns how the VM's only "replica" or "vault" last read the disks."""
        read, = (value for key, value in self.shown(name, "/state")["disk_reads"].items() if key.startswith(reader))
        return read

    def running_on(self) -> list[str]:
        """Returns the members on which QEMU itself reports a running VM."""
        found = []
        for member, path in [(m, path) for m in self.members for path in glob.glob(f"{m.root}{m.dir}/containers/i*[0-9]/*machine/screen")]:
            with socket.socket(socket.AF_UNIX) as s:
                s.settimeout(2)
                try:
                    s.connect(path)
                    s.sendall(b'{"execute":"qmp_capabilities"}{"execute":"query-status"}')
                    if '"running": true' in next((line for line in s.makefile() if '"running"' in line), ""):
                        found.append(member.name)
                except OSError:  # the process has exited
                    continue
        return found

    @staticmethod
    def qemus(member: Host) -> list[int]:
        """Returns the member's QEMU processes, including those that wait for an incoming VM."""
        found = []
        for path in glob.glob("/proc/[0-9]*/cmdline"):
            try:
                with open(path) as f:
                    said = re.search(f"machine-monitor\0{re.escape(member.dir)}/[^\0]*\0([0-9]+)", f.read())
            except OSError:  # the process has exited
                continue
            found += [int(said[1])] if said else []
        return found
