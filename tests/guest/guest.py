"""Runs a guest with Debian's kernel in emulated QEMU. It needs root, but not KVM.

    isolate()
    with Guest(image, directory, files={"/root/muster.deb": package}) as guest:
        guest.run("apt-get install -y /root/muster.deb")

images.py builds the images. A guest never writes to its image, so several guests can share one."""
import base64
import ctypes
import os
import re
import socket
import subprocess
import sys
import tarfile
from collections.abc import Mapping
from pathlib import Path

import debian

HOST_ADDRESS = "10.77.0.1"
TIMEOUT_S = 600  # timeout of a single step; emulation on a busy host is very slow
MACHINES = {  # maps an architecture to its QEMU command and kernel options
    # The kernel patches its own code when the first CPU quota is set. With multi-threaded emulation, the guest has frozen at that point.
    "amd64": (["qemu-system-x86_64", "-M", "q35", "-cpu", "Nehalem", "-accel", "tcg,thread=single"], "console=ttyS0"),
    "arm64": (["qemu-system-aarch64", "-M", "virt", "-cpu", "cortex-a57", "-accel", "tcg"],
              "console=ttyAMA0 apparmor=0"),  # nothing in that guest loads AppArmor profiles
}
KERNEL_OPTIONS = "rw quiet panic=-1 mitigations=off cryptomgr.notests no_timer_check net.ifnames=0 systemd.journald.forward_to_console=1"


def isolate() -> None:
    """Moves this process into a new network namespace, whose only link is the bridge for the guests."""
    clone_newnet = 0x40000000
    if ctypes.CDLL(None, use_errno=True).unshare(clone_newnet) != 0:
        raise OSError(ctypes.get_errno(), "Failed to create a network namespace; guests need root")
    for command in ("link set lo up", "link add guests address 52:54:00:77:00:01 type bridge",
                    f"address add {HOST_ADDRESS}/24 dev guests", "link set guests up"):
        debian.output("ip", *command.split())


def program_files(*programs: str) -> dict[str, Path]:
    """Returns programs of the host and their libraries, by their paths in the guest. The guest's own libraries take precedence over those in /usr/lib."""
    libraries = map(Path, re.findall(r"=> (/\S+)", debian.output("ldd", *programs)))
    return {**{path: Path(path) for path in programs}, **{f"/usr/lib/{file.name}": file for file in libraries}}


class Guest:
    """A running guest. Entering the context boots it and copies `files` into it; leaving the context kills it."""

    processors = ("-smp", "2")

    def __init__(self, image: Path, directory: Path, files: Mapping[str, Path], architecture: str = "", number: int = 1):
        self.image, self.files, self.number = image, files, number
        self.architecture = architecture or debian.architecture()
        self.address = f"10.77.0.{10 + number}"
        self.tap = f"guest{number}"
        self.console_file = directory / f"{self.tap}.console"
        self.archive = directory / f"{self.tap}.tar"
        self.spare_disk = directory / f"{self.tap}.spare"  # the empty disk /dev/vdc

    def __enter__(self) -> "Guest":
        with tarfile.open(self.archive, "w", dereference=True) as archive:
            for destination, source in self.files.items():
                archive.add(source, destination)
        debian.output("truncate", "--size=400M", self.spare_disk)
        debian.output("ip", "tuntap", "add", self.tap, "mode", "tap")
        debian.output("ip", "link", "set", self.tap, "master", "guests", "up")
        self.socket, other_end = socket.socketpair()
        self.responses = self.socket.makefile("rb")
        environment = {**os.environ, "TMPDIR": str(self.archive.parent), "GLIBC_TUNABLES": "glibc.malloc.hugetlb=1"}
        with other_end, open(self.console_file, "wb") as console:
            self.qemu = subprocess.Popen(self.command(other_end.fileno()), stdin=subprocess.DEVNULL, stdout=console, stderr=console,
                                         pass_fds=[other_end.fileno()], env=environment)
        try:
            self.read_line("boot", TIMEOUT_S)
            self.run(f"tar -xf /dev/vdb -C /; ip link set lo up; ip address add {self.address}/24 dev eth0; ip link set eth0 up")
        except BaseException:
            self.print_console()
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.qemu.kill()
        self.qemu.wait()
        self.responses.close()
        self.socket.close()
        debian.output("ip", "link", "delete", self.tap)

    def command(self, port_descriptor: int) -> list[str]:
        machine, options = MACHINES[self.architecture]
        return [*machine, *self.processors, "-m", "2G", "-nodefaults", "-display", "none", "-no-reboot", "-serial", "stdio",
                "-kernel", str(self.image / "kernel"), "-initrd", str(self.image / "initrd"), "-append", f"{options} {KERNEL_OPTIONS}",
                "-drive", f"file={self.image / 'disk'},format=raw,if=none,id=root,snapshot=on", "-device", "virtio-blk-pci,drive=root",
                "-drive", f"file={self.archive},format=raw,if=none,id=files,readonly=on", "-device", "virtio-blk-pci,drive=files",
                "-drive", f"file={self.spare_disk},format=raw,if=none,id=spare", "-device", "virtio-blk-pci,drive=spare",
                "-netdev", f"tap,id=net,ifname={self.tap},script=no,downscript=no",
                "-device", f"virtio-net-pci,netdev=net,romfile=,mac=52:54:00:77:01:{self.number:02x}", "-device", "virtio-rng-pci",
                "-chardev", f"socket,id=commands,fd={port_descriptor}",
                "-device", "virtio-serial-pci,max_ports=2", "-device", "virtserialport,chardev=commands"]

    def read_line(self, step: str, timeout_s: float) -> bytes:
        self.socket.settimeout(timeout_s)
        try:
            line = self.responses.readline()
        except TimeoutError:
            raise AssertionError(f"The guest did not finish within {timeout_s} s: {step}") from None
        assert line, f"The guest stopped during: {step}"
        return line

    def attempt(self, script: str, timeout_s: float = TIMEOUT_S) -> tuple[int, str]:
        """Runs a script with `sh -e` as root and returns its exit status and its output, including errors."""
        self.socket.sendall(base64.b64encode(script.encode()) + b"\n")
        status, _, text = self.read_line(script, timeout_s).partition(b" ")
        return int(status), base64.b64decode(text).decode(errors="replace").strip()

    def run(self, script: str, timeout_s: float = TIMEOUT_S) -> str:
        """Runs a script that must succeed and returns its output."""
        status, text = self.attempt(script, timeout_s)
        assert status == 0, f"Exit status {status} in the guest: {script}\n{text}"
        return text

    def power_off(self) -> str:
        """Shuts down a guest that runs systemd, and returns the console output of the shutdown."""
        before = len(self.console())
        self.run("dmesg --console-level info; systemd-run --no-block --on-active=1 --timer-property=AccuracySec=1ms systemctl poweroff")
        self.qemu.wait(TIMEOUT_S)
        return self.console()[before:]

    def console(self) -> str:
        """Returns the guest's console output so far, which includes the journal if the guest runs systemd."""
        return self.console_file.read_text(errors="replace")

    def print_console(self) -> None:
        print("--- The end of the guest's console\n" + "\n".join(self.console().splitlines()[-150:]), file=sys.stderr, flush=True)
