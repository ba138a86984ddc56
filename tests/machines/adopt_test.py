"""Tests `muster adopt` with disk images, Proxmox archives built from Proxmox's documentation, Incus exports, and a server with six
projects. The source server is another muster, unless ADOPT_INCUSD names an Incus daemon."""
import glob
import gzip
import hashlib
import io
import os
import struct
import subprocess
import tarfile
import unittest
from typing import Any

from incus_test import Incus
from loopback import Member, upload_image
from vm_cluster import GUEST, VmCluster

CLUSTER = 1 << 16
QEMU_CONF = """boot: order=ide2;scsi1;net0\r
cores: 2
memory: 192
name: shop.example.org
net0: virtio=BC:24:11:00:00:01,bridge=vmbr0,firewall=1
scsi0: local-lvm:vm-100-disk-1,size=1M
scsi1: local-lvm:vm-100-disk-0,size=128M
usb0: host=1234:5678
[before]
memory: 4096
"""
PCT_CONF = """arch: amd64
cores: 1
hostname: wiki
memory: 256
net0: name=eth0,bridge=vmbr0,hwaddr=BC:24:11:00:00:02,ip=dhcp,type=veth
rootfs: local-lvm:vm-101-disk-0,size=8G
unprivileged: 1
"""
FILES = "cd /root; for f in $(find . -mindepth 1 | sort); do stat -c '%n %a %u %g %h %F' $f; [ ! -f $f ] || md5sum $f; done"


def summed(bytes_: bytes, at: int) -> bytes:
    return bytes_[:at] + hashlib.md5(bytes_).digest() + bytes_[at + 16:]


def vma(config: str, disks: dict[str, bytes]) -> bytes:
    uuid, blobs = os.urandom(16), bytearray(1)

    def blob(text: bytes) -> int:
        blobs.extend(struct.pack("<H", len(text)) + text)
        return len(blobs) - len(text) - 2
    head = bytearray(12288)
    struct.pack_into(">I", head, 2044, blob(b"qemu-server.conf\0"))
    struct.pack_into(">I", head, 3068, blob(config.encode()))
    for number, (name, content) in enumerate(disks.items(), 1):
        struct.pack_into(">IIQ", head, 4096 + 32 * number, blob(name.encode() + b"\0"), 0, len(content))
    struct.pack_into(">4sI16sQ16xIII", head, 0, b"VMA\0", 1, uuid, 0, len(head), len(blobs), len(head) + 1024)
    parts = [summed(bytes(head + blobs.ljust(1024, b"\0")), 32)]
    clusters = [(number, at) for number, content in enumerate(disks.values(), 1) for at in range(0, len(content), CLUSTER)][::-1]
    for first in range(0, len(clusters), 59):
        listed, data = b"", []
        for number, at in clusters[first:first + 59]:
            cluster = list(disks.values())[number - 1][at:at + CLUSTER].ljust(CLUSTER, b"\0")
            filled = [n for n in range(16) if cluster[n << 12:(n + 1) << 12] != bytes(4096)]
            listed += struct.pack(">HxBI", sum(1 << n for n in filled), number, at // CLUSTER)
            data += [cluster[n << 12:(n + 1) << 12] for n in filled]
        parts += [summed((struct.pack(">4s2xH16s16x", b"VMAE", len(data), uuid) + listed).ljust(512, b"\0"), 24), *data]
    return b"".join(parts)


class Adopt(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = VmCluster(1)
        cls.addClassCleanup(cls.cluster.__exit__, None)
        cls.incus = cls.cluster.incus
        cls.incus("network", "create", "lan", "--type=ovn", "ipv4.address=10.93.0.1/24", "ipv6.address=none")
        cls.old = cls.cluster.add_host()
        cls.there = Incus(cls.cluster.folder, cls.old.dir)
        cls.start_old(cls.old)
        upload_image(cls.old.unix(60), cls.cluster.folder)

    @classmethod
    def start_old(cls, old: Member) -> None:
        if "ADOPT_INCUSD" not in os.environ:
            old.start("--bootstrap").wait_ready()
            return
        old.spawn(os.environ["ADOPT_INCUSD"], env={**os.environ, "INCUS_DIR": old.dir})
        cls.there("admin", "waitready", "--timeout", "50")
        cls.there("config", "set", f"core.https_address={old.address}")
        cls.there("storage", "create", "default", "dir")
        cls.there("profile", "device", "add", "default", "root", "disk", "path=/", "pool=default")

    def path(self, name: str) -> str:
        return os.path.join(self.cluster.folder, name)

    def adopt(self, *arguments: str, fails: bool = False) -> str:
        done = self.cluster[0].muster("adopt", *arguments, timeout=300)
        self.assertEqual(done.returncode != 0, fails, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def assert_disk(self, name: str, like: str) -> None:
        """Asserts that the VM's disk equals the file `like`. Any additional bytes must be zeros."""
        tree = f"{self.cluster[0].dir}/containers/i*[0-9]/tree-{self.cluster.shown(name)['config']['volatile.uuid']}"
        subprocess.run(["qemu-img", "compare", "-qf", "raw", "-F", "raw", like, *glob.glob(f"{tree}/root.img")], check=True)

    def test_a_disk_descriptor_cannot_include_other_host_files(self) -> None:
        other, file = self.path("of-the-server"), self.path("named.vmdk")
        with open(other, "wb") as f:
            f.write(bytes(1 << 20))
        with open(file, "w") as f:
            f.write(f'# Disk DescriptorFile\nversion=1\nCID=1\nparentCID=ffffffff\ncreateType="monolithicFlat"\nRW 2048 FLAT "{other}" 0\n')
        self.assertIn("not a .vmdk file in the same directory", self.adopt(file, "--yes", fails=True))

    def test_a_disk_of_each_format_is_imported(self) -> None:
        for form in ("raw", "qcow2", "vmdk", "vhdx"):
            file = self.path(f"old_{form}.disk")
            subprocess.run(["qemu-img", "convert", "-f", "raw", "-O", form, f"{GUEST}/guest.raw", file], check=True)
            before = os.stat(file)
            self.assertIn("nothing was changed", self.adopt(file))
            self.assertIsNone(self.cluster.shown(f"old-{form}"))
            self.adopt(file, "--yes")
            self.assert_disk(f"old-{form}", f"{GUEST}/guest.raw")
            self.assertNotIn("security.csm", self.cluster.shown(f"old-{form}")["config"], "it has a partition for UEFI")
            self.assertEqual(os.stat(file).st_ctime_ns, before.st_ctime_ns)
        self.assertIn("choose another --name", self.adopt(file, fails=True))
        self.assertIn("is neither a disk", self.adopt(__file__, fails=True))

    def test_a_proxmox_vm_backup_is_imported(self) -> None:
        with open(f"{GUEST}/guest.raw", "rb") as f:
            data = os.urandom(70_000).ljust(1 << 20, b"\0")
            whole = vma(QEMU_CONF, {"drive-scsi0": data, "drive-scsi1": f.read()})
        file = self.path("vzdump-qemu-100.vma.gz")
        for content, why in ((whole[:-100], "damaged"), (whole[:5000] + b"x" + whole[5001:], "sum of its header")):
            with open(file, "wb") as f:
                f.write(content)
            self.assertIn(why, self.adopt(file, "--yes", fails=True))
        self.assertIsNone(self.cluster.shown("shop"))
        with gzip.open(file, "wb", 1) as f:
            f.write(whole)
        self.assertIn("its network vmbr0 does not exist", self.adopt(file))
        self.assertIn("left out: usb0: host=1234:5678", self.adopt(file, "--network", "lan", "--yes"))
        self.assert_disk("shop", f"{GUEST}/guest.raw")
        self.incus("start", "shop")
        self.addCleanup(self.incus, "stop", "-f", "shop")
        self.cluster.wait_agent("shop")
        small_disk = "/dev/$(grep -lx 2048 /sys/block/sd?/size | cut -d/ -f4)"
        said = self.cluster.inside("shop", f"grep -c ^processor /proc/cpuinfo; cat /sys/class/net/eth0/address; md5sum <{small_disk}")
        self.assertEqual(said.split()[:3], ["2", "bc:24:11:00:00:01", hashlib.md5(data).hexdigest()])

    def test_a_container_backup_from_proxmox_is_imported(self) -> None:
        def add(tar: tarfile.TarFile, name: str, content: bytes = b"", **facts: Any) -> None:
            entry = tarfile.TarInfo(name)
            entry.size = len(content)
            for key, value in facts.items():
                setattr(entry, key, value)
            tar.addfile(entry, io.BytesIO(content))
        file, wanted = self.path("vzdump-lxc-101.tar.gz"), {}
        with tarfile.open(self.path("tiny.tar.gz")) as image, tarfile.open(file, "w:gz", compresslevel=1) as tar:
            add(tar, "./etc/vzdump/pct.conf", PCT_CONF.encode())
            for entry in image:
                if entry.name.lstrip("./").startswith("rootfs") and not entry.islnk():
                    content = image.extractfile(entry).read() if entry.isfile() else b""
                    entry.name = "." + entry.name.split("rootfs", 1)[1]
                    tar.addfile(entry, io.BytesIO(content))
                    wanted |= {entry.name[1:]: hashlib.md5(content).hexdigest()} if entry.isfile() else {}
            add(tar, "./root/page", b"text", uid=33, gid=34, mode=0o640)
            add(tar, "./root/same", type=tarfile.LNKTYPE, linkname="./root/page", uid=33, gid=34, mode=0o640)
        self.adopt(file, "--network", "lan", "--yes")
        self.assertEqual(self.cluster.shown("wiki")["config"]["limits.memory"], "256MiB")
        self.incus("start", "wiki")
        self.assertEqual(self.cluster.inside("wiki", "md5sum " + " ".join(wanted)).split()[::2], list(wanted.values()))
        said = self.cluster.inside("wiki", "stat -c '%a %u %g %h' /root/same; cat /sys/class/net/eth0/address; ls /etc | grep vzdump; true")
        self.assertEqual(said.split(), ["640", "33", "34", "2", "bc:24:11:00:00:02"])

    def fill(self, name: str, *more: str) -> str:
        """Launches a container on the source server and returns the listing of its files."""
        self.there("launch", "tiny", name, *more, given="")
        project = more[more.index("--project"):][:2] if "--project" in more else ()
        script = "cd /root; mkdir -p d; head -c 99999 /dev/urandom >d/noise; ln d/noise hard; ln -s d soft; chown 7:8 hard; chmod 604 hard; "
        files = self.there("exec", name, *project, "--", "sh", "-c", script + FILES, given="")
        self.there("snapshot", "create", name, "first", *project)
        self.there("stop", "-f", name, *project)
        return files

    def assert_files(self, name: str, files: str, *project: str) -> None:
        self.assertIn("first", self.incus("snapshot", "list", name, *project))
        self.incus("start", name, *project)
        self.assertEqual(self.incus("exec", name, *project, "--", "sh", "-c", FILES, given=""), files)

    def test_an_incus_export_is_imported(self) -> None:
        self.there("profile", "create", "small")
        self.there("profile", "set", "small", "limits.memory=100MiB")
        files = self.fill("exported", "-p", "default", "-p", "small")
        self.there("export", "exported", self.path("exported.tar.gz"))
        self.there("delete", "exported")
        self.adopt(self.path("exported.tar.gz"), "--yes", "--name", "come")
        self.assertEqual(self.cluster.shown("come")["expanded_config"]["limits.memory"], "100MiB")
        self.assert_files("come", files)

    def test_a_server_with_six_projects_is_imported(self) -> None:
        self.there("network", "create", "old0", "ipv4.address=10.94.0.1/24", "ipv6.address=none")
        self.there("profile", "device", "add", "default", "eth0", "nic", "nictype=p2p", "name=eth0")
        self.there("init", "tiny", "bridged", "-n", "old0", given="")
        files = {}
        for n, project in enumerate(("default", "p1", "p2", "p3", "p4", "p5")):
            inside = ("--project", project)
            if n:
                self.there("project", "create", project, "-c", "features.images=false", "-c", f"features.profiles={n < 3}", "-c", "limits.instances=4")
            if 0 < n < 3:
                self.there("profile", "device", "add", "default", "root", "disk", "path=/", "pool=default", *inside)
            self.there("storage", "volume", "create", "default", "data", *inside)
            self.there("profile", "create", f"data{n}", *inside)
            self.there("profile", "device", "add", f"data{n}", "data", "disk", "pool=default", "source=data", "path=/root/d", *inside)
            files[project] = self.fill(f"c{n}", *inside, "-p", "default", "-p", f"data{n}")
        if "ADOPT_INCUSD" not in os.environ:  # Incus creates no VMs without KVM
            self.there("image", "import", f"{GUEST}/guest.tar", "--alias", "machine")
            self.there("init", "machine", "v1", given="")
            self.there("config", "set", "backups.compression_algorithm=lz4")

        def source() -> list[str]:
            return [self.there("query", f"/1.0/{what}?all-projects=true") for what in ("instances", "profiles")]
        before = source()
        self.assertIn("container c5", self.adopt(self.old.dir))
        self.assertNotIn("p1", self.incus("project", "list"))
        self.incus("project", "create", "p5", "-c", "features.images=false", "-c", "features.profiles=false",
                   "-c", "user.adoption.unfinished=true")  # an interrupted import leaves this key behind
        self.adopt(self.old.socket, "--yes")
        self.assertNotIn("unfinished", self.incus("project", "show", "p5"))
        self.assertGreaterEqual(self.adopt(self.old.socket, "--yes").count("it is here already"), 20)
        self.assertEqual(source(), before)
        for n, project in enumerate(files):
            self.assert_files(f"c{n}", files[project], "--project", project)
        self.assertEqual(self.incus("network", "get", self.cluster.shown("bridged")["devices"]["eth0"]["network"], "ipv4.address"), "10.94.0.1/24\n")
        self.assertEqual(self.incus("project", "get", "p5", "limits.instances"), "4\n")
        self.assertEqual(self.incus("exec", "c0", "cat", "/sys/class/net/eth0/address", given=""), self.there("config", "get", "c0", "volatile.eth0.hwaddr"))
        if "ADOPT_INCUSD" not in os.environ:
            self.assert_disk("v1", f"{GUEST}/guest.raw")


if __name__ == "__main__":
    unittest.main()
