#!/usr/bin/env python3
"""Builds a minimal VM image that behaves like an Incus image: Debian's cloud kernel and busybox, on a disk that boots by
BIOS and by UEFI. It takes its agent from the CD-ROM, and its address by DHCP.

    guest.py DIRECTORY     creates DIRECTORY/guest.tar and its parts: guest.raw, rootfs.img, metadata.tar
"""
import glob
import lzma
import os
import re
import shutil
import struct
import subprocess
import sys
import tarfile
import tempfile

MIB = 1 << 20
BOOT_MIB, ROOT_MIB = 31, 96
MODULES = "virtio_pci virtio_scsi virtio_blk sd_mod sr_mod isofs virtio_console virtio_net virtio_balloon ext4 virtiofs button evdev"
KERNEL_LINE = "console=ttyS0 quiet mitigations=off panic=-1 cryptomgr.notests no_timer_check"

INITRD_INIT = """#!/bin/busybox sh
for m in /modules/*; do /bin/busybox insmod $m; done
/bin/busybox mount -t devtmpfs none /dev
# Linux names disks in the order in which they respond, so the first disk need not be sda.
until /bin/busybox mount -t ext4 /dev/[sv]d?2 /root; do /bin/busybox sleep 0.1; done
exec /bin/busybox switch_root /root /sbin/init
"""
FILES = {
    "etc/inittab": "::sysinit:/etc/boot\n::respawn:/etc/agent\n::respawn:/bin/acpid -f\nttyS0::respawn:-/bin/sh\n"
                   "::shutdown:/bin/umount -ar\n",
    "etc/boot": """#!/bin/sh
mount -t proc none /proc; mount -t sysfs none /sys; mount -t devtmpfs none /dev; mount -t tmpfs none /run
mkdir /dev/pts /run/cd /run/incus_agent; mount -t devpts none /dev/pts
hostname -F /etc/hostname; ip link set lo up
if ip link set eth0 up; then udhcpc -s /etc/address -T 1 -t 30 & fi >/dev/null 2>&1
echo the guest is up
""",
    "etc/address": """#!/bin/sh
[ "$1" = bound ] && ip addr add "$ip/$mask" dev "$interface" && ip link set "$interface" mtu "${mtu:-1500}" &&
  ip route add default via "$router"
""",
    "etc/agent": """#!/bin/sh
mount -r -t iso9660 LABEL=incus-agent /run/cd && cp -a /run/cd/* /run/incus_agent && umount /run/cd
exec /run/incus_agent/incus-agent
""",
    "etc/acpi/PWRF/00000080": "#!/bin/sh\npoweroff\n",
    "etc/os-release": "NAME=Tiny\nVERSION_ID=1\n",
    "etc/passwd": "root:x:0:0::/root:/bin/sh\n",
}
METADATA = """architecture: x86_64
creation_date: 1700000000
properties: {os: tiny, description: a guest for tests}
templates:
  /etc/hostname: {when: [create, copy], template: hostname.tpl}
"""


def run(*command: str, **more: object) -> str:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True, **more).stdout


def put(path: str, text: str) -> None:
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "w") as f:
        f.write(text)
    os.chmod(path, 0o755)


def fetch_kernel(work: str, package: str = "linux-image-cloud-amd64") -> str:
    """Downloads and unpacks the kernel without installing it, so that the host's kernel is unchanged."""
    for is_first in (True, False):
        said = subprocess.run(["apt-cache", "depends", package], capture_output=True, text=True).stdout
        name = re.search(r"Depends: (linux-image-\S+)", said)
        if name and subprocess.run(["apt-get", "-qq", "-o", "APT::Sandbox::User=root", "download", name[1]], cwd=work).returncode == 0:
            break
        assert is_first, f"apt gives no {package}"
        run("apt-get", "-qq", "update")
    run("dpkg-deb", "-x", glob.glob(f"{work}/linux-image-*.deb")[0], f"{work}/kernel")
    return f"{work}/kernel"


def read_module(path: str) -> bytes:
    """Reads a kernel module, which Debian 13 compresses."""
    with (lzma.open if path.endswith(".xz") else open)(path, "rb") as f:
        return f.read()


def modules_in_order(kernel: str, modules: str) -> list[str]:
    known = {os.path.basename(p).split(".")[0].replace("-", "_"): p for p in glob.glob(f"{kernel}/**/modules/**/*.ko*", recursive=True)}
    order: list[str] = []

    def add(name: str) -> None:
        path = known.get(name.replace("-", "_"))  # a module without a file is built into the kernel
        if path and path not in order:
            needs = re.search(rb"\0depends=([^\0]*)", read_module(path))
            for other in needs[1].decode().split(",") if needs else []:
                add(other)
            order.append(path)
    for name in ["crc32c_generic", *modules.split()]:
        add(name)
    return order


def make_initrd(work: str, kernel: str, modules: str) -> str:
    tree = f"{work}/first"
    for directory in ("bin", "dev", "root", "modules"):
        os.makedirs(f"{tree}/{directory}")
    shutil.copy("/bin/busybox", f"{tree}/bin")
    put(f"{tree}/init", INITRD_INIT)
    for n, path in enumerate(modules_in_order(kernel, modules)):
        with open(f"{tree}/modules/{n:02}.ko", "wb") as f:
            f.write(read_module(path))
    run("sh", "-c", "find . | busybox cpio -o -H newc >../initrd 2>/dev/null", cwd=tree)
    return f"{work}/initrd"


def make_boot(work: str, kernel: str, modules: str = MODULES) -> str:
    boot, tree = f"{work}/boot.img", f"{work}/boot"
    put(f"{tree}/syslinux.cfg", f"default linux\nlabel linux\nkernel vmlinuz\nappend initrd=initrd {KERNEL_LINE}\n")
    put(f"{tree}/loader/entries/linux.conf", f"linux /vmlinuz\ninitrd /initrd\noptions {KERNEL_LINE}\n")
    os.makedirs(f"{tree}/EFI/BOOT")
    shutil.copy("/usr/lib/systemd/boot/efi/systemd-bootx64.efi", f"{tree}/EFI/BOOT/BOOTX64.EFI")
    shutil.copy(glob.glob(f"{kernel}/boot/vmlinuz-*")[0], f"{tree}/vmlinuz")
    shutil.copy(make_initrd(work, kernel, modules), tree)
    run("mformat", "-C", "-i", boot, "-T", str(BOOT_MIB * 2048), "-h", "64", "-s", "32", "-H", "2048", "-c", "8", "::")
    run("syslinux", "--install", boot)
    run("mcopy", "-s", "-i", boot, *glob.glob(f"{tree}/*"), "::")
    return boot


def make_root(work: str, files: dict[str, str] = FILES) -> str:
    tree = f"{work}/root"
    for directory in ("bin", "sbin", "dev", "proc", "sys", "run", "root", "mnt", "tmp", "var/log", "var/run"):
        os.makedirs(f"{tree}/{directory}")
    shutil.copy("/bin/busybox", f"{tree}/bin")
    for name in set(run("/bin/busybox", "--list").split()) - {"busybox"}:
        os.symlink("/bin/busybox", f"{tree}/{'sbin' if name == 'init' else 'bin'}/{name}")
    for name, text in files.items():
        put(f"{tree}/{name}", text)
    run("mke2fs", "-q", "-t", "ext4", "-b", "4096", "-d", tree, f"{work}/root.img", f"{ROOT_MIB}M")
    return f"{work}/root.img"


def make_disk(path: str, boot: str, root: str) -> None:
    def partition(flag: int, kind: int, first_mib: int, mib: int) -> bytes:
        return struct.pack("<B3sB3sII", flag, b"\xfe\xff\xff", kind, b"\xfe\xff\xff", first_mib * 2048, mib * 2048)
    with open("/usr/lib/syslinux/mbr/mbr.bin", "rb") as f:
        first = f.read().ljust(440, b"\0") + b"tiny\0\0"
    root_mib = os.path.getsize(root) // MIB
    with open(path, "wb") as disk:
        disk.write((first + partition(0x80, 0xef, 1, BOOT_MIB) + partition(0, 0x83, 1 + BOOT_MIB, root_mib)).ljust(510, b"\0") + b"\x55\xaa")
        disk.truncate((1 + BOOT_MIB + root_mib) * MIB)
    for part, at in ((boot, 1), (root, 1 + BOOT_MIB)):
        run("dd", f"if={part}", f"of={path}", "bs=4096", f"seek={at * MIB // 4096}", "conv=notrunc,sparse", "status=none")


def pack(directory: str, work: str, metadata: str = METADATA, name: str = "guest") -> None:
    """Packs the disk NAME.raw in `directory` as a unified image and as a split image."""
    put(f"{work}/metadata.yaml", metadata)
    put(f"{work}/templates/hostname.tpl", "{{ instance.name }}\n")
    run("qemu-img", "convert", "-f", "raw", "-O", "qcow2", f"{directory}/{name}.raw", f"{directory}/rootfs.img")
    for path, has_disk in (("metadata.tar", False), (f"{name}.new", True)):
        with tarfile.open(f"{directory}/{path}", "w") as tar:
            tar.add(f"{work}/metadata.yaml", "metadata.yaml")
            tar.add(f"{work}/templates", "templates")
            if has_disk:
                tar.add(f"{directory}/rootfs.img", "rootfs.img")
    os.rename(f"{directory}/{name}.new", f"{directory}/{name}.tar")


def make(directory: str) -> str:
    """Builds the image and returns its path. An existing image that is newer than this script is reused."""
    image = f"{directory}/guest.tar"
    if not os.path.exists(image) or os.path.getmtime(image) < os.path.getmtime(__file__):
        os.makedirs(directory, exist_ok=True)
        with tempfile.TemporaryDirectory() as work:
            make_disk(f"{directory}/guest.raw", make_boot(work, fetch_kernel(work)), make_root(work))
            pack(directory, work)
    return image


if __name__ == "__main__":
    print(make(os.path.abspath(sys.argv[1])))
