#!/usr/bin/env python3
"""Builds guests with Debian's full kernel, whose drivers and agents differ as those of real images do.

    debian      systemd, tpm2-tools and qemu-guest-agent; does not start muster's agent, and ignores the power button
    no-udev     busybox without a CD-ROM driver, which takes the agent from the 9p share as Alpine and OpenWrt do
    no-virtio   busybox with drivers for emulated hardware only, which prints its address on the console

`stock_guests.py qemu DIRECTORY` unpacks the newest QEMU of the host's release, for $MUSTER_TEST_QEMU."""
import os
import shutil
import sys
import tempfile
from pathlib import Path

import debian
import guest

CACHE = Path(__file__).resolve().parents[2] / "build/guest"
BASE = "sd_mod ext4 button evdev"
MODULES = {
    "debian": f"{guest.MODULES} tpm_tis efivarfs",
    "no-udev": f"{BASE} virtio_pci virtio_scsi virtio_console virtio_net 9pnet_virtio 9p i6300esb xhci_pci usb_storage",
    "no-virtio": f"{BASE} ahci xhci_pci usb_storage sym53c8xx megaraid_sas mptsas vmw_pvscsi e1000 e1000e pcnet32 8139cp vmxnet3"}
FILES = {
    "no-udev": {
        "etc/agent": "#!/bin/sh\nmount -t 9p config /run/cd -o access=0,trans=virtio && cp -a /run/cd/* /run/incus_agent && umount /run/cd\n"
                     "PATH=/opt/system/bin:$PATH exec /run/incus_agent/incus-agent\n",
        "opt/system/bin/only-here": "#!/bin/sh\necho found\n"},
    "no-virtio": {"etc/agent": "#!/bin/sh\nsleep 1; echo $(ip -4 -o addr show eth0) $(basename $(readlink /sys/class/net/eth0/device/driver)) >/dev/ttyS0\n"}}
SEED = "  /var/lib/cloud/seed/nocloud-net/meta-data: {when: [create, copy], template: seed.tpl}\n"


def debian_root(work: str) -> str:
    tree = Path(work, "root")
    debian.bootstrap(tree, ["systemd-sysv", "udev", "dbus", "qemu-guest-agent", "tpm2-tools", "e2fsprogs"], "--variant=essential")
    guest.put(f"{tree}/etc/systemd/network/any.network", "[Match]\nName=e*\n[Network]\nDHCP=ipv4\n")
    guest.put(f"{tree}/etc/systemd/logind.conf", "[Login]\nHandlePowerKey=ignore\n")
    debian.output("systemctl", f"--root={tree}", "enable", "systemd-networkd")
    guest.run("mke2fs", "-q", "-t", "ext4", "-b", "4096", "-d", str(tree), f"{work}/root.img", "480M")
    return f"{work}/root.img"


def image(name: str) -> str:
    def create(directory: Path) -> None:
        with tempfile.TemporaryDirectory() as work:
            os.chmod(work, 0o755)
            root = debian_root(work) if name == "debian" else guest.make_root(work, guest.FILES | FILES[name])
            guest.make_disk(f"{directory}/guest.raw", guest.make_boot(work, f"{kernel}/kernel", MODULES[name]), root)
            guest.put(f"{work}/templates/seed.tpl", "instance-id: {{ instance.name }}\nlocal-hostname: {{ instance.name }}\n")
            guest.pack(str(directory), work, guest.METADATA + SEED)
    kernel = debian.cached(CACHE / "stock-kernel", [], lambda directory: guest.fetch_kernel(str(directory), "linux-image-amd64"))
    return f"{debian.cached(CACHE / name, [Path(__file__).read_text(), Path(guest.__file__).read_text()], create)}/guest.tar"


def unpack_newest_qemu(directory: Path) -> None:
    packages = ["qemu-utils", "seabios", *(f"qemu-system-{part}" for part in ("x86", "common", "data", "modules-spice", "modules-opengl"))]
    options = debian.newest_packages(directory / "apt", "main")
    debian.output("env", "-C", directory / "apt", "apt-get", *options, "download", *packages)
    for package in directory.glob("apt/*.deb"):
        debian.output("dpkg-deb", "-x", package, directory)
    shutil.rmtree(directory / "apt")


if __name__ == "__main__":
    print(debian.cached(Path(sys.argv[2]), [], unpack_newest_qemu) if sys.argv[1] == "qemu" else image(sys.argv[1]))
