"""Tests `muster adopt` without booting a guest: input file types, the warnings and refusals of the preview, and repeated imports from a server."""
import glob
import gzip
import io
import lzma
import os
import socket
import struct
import subprocess
import tarfile
import unittest
import zipfile
from pathlib import Path

from adopt_test import vma
from incus_test import Incus
from loopback import upload_image, wait_for
from vm_cluster import VmCluster

DISK = bytes(510) + b"\x55\xaa" + os.urandom(1 << 16).ljust((1 << 20) - 512, b"\0")
OVF = """<?xml version="1.0"?>
<Envelope xmlns:ovf="http://schemas.dmtf.org/ovf/envelope/1" xmlns:rasd="r" xmlns:vmw="v">
<References><File ovf:id="f" ovf:href="%s"/></References>
<DiskSection><Disk ovf:diskId="d" ovf:fileRef="f" ovf:capacity="1048576"/>
<Disk ovf:diskId="e" ovf:capacity="2" ovf:capacityAllocationUnits="byte * 2^20"/></DiskSection>
<VirtualSystem ovf:id="My appliance"><VirtualHardwareSection>
<Item><rasd:ResourceType>3</rasd:ResourceType><rasd:VirtualQuantity>2</rasd:VirtualQuantity></Item>
<Item><rasd:ResourceType>4</rasd:ResourceType><rasd:AllocationUnits>byte * 2^30</rasd:AllocationUnits><rasd:VirtualQuantity>3</rasd:VirtualQuantity></Item>
<Item><rasd:ResourceType>10</rasd:ResourceType><rasd:ResourceSubType>VmxNet3</rasd:ResourceSubType><rasd:Address>00:50:56:00:00:01</rasd:Address></Item>
<Item><rasd:ResourceType>17</rasd:ResourceType><rasd:HostResource>ovf:/disk/d</rasd:HostResource></Item>
<Item><rasd:ResourceType>23</rasd:ResourceType><rasd:ElementName>USB controller</rasd:ElementName></Item>
<vmw:Config vmw:key="firmware" vmw:value="efi"/></VirtualHardwareSection></VirtualSystem></Envelope>
"""
VMX = """config.version = "8"
displayName = "of vmx"
memSize = "256"
numvcpus = "2"
scsi0.present = "TRUE"
scsi0.virtualDev = "pvscsi"
scsi0:0.present = "TRUE"
scsi0:0.fileName = "base.VMDK"
ethernet0.present = "TRUE"
ethernet0.generatedAddress = "00:0C:29:00:00:02"
tools.syncTime = "TRUE"
"""


class AdoptInputs(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = VmCluster(1)
        cls.addClassCleanup(cls.cluster.__exit__, None)
        cls.incus = cls.cluster.incus
        cls.incus("network", "create", "lan", "--type=ovn", "ipv4.address=10.93.0.1/24", "ipv6.address=none")
        upload_image(cls.cluster[0].unix(60), cls.cluster.folder, "box")

    def write(self, name: str, content: bytes) -> str:
        path = os.path.join(self.cluster.folder, name)
        with open(path, "wb") as f:
            f.write(content)
        return path

    def convert(self, name: str, *options: str) -> str:
        path = os.path.join(self.cluster.folder, name)
        subprocess.run(["qemu-img", "convert", "-f", "raw", *options, self.write("source.raw", DISK), path], check=True)
        return path

    def adopt(self, *arguments: str, fails: bool = False) -> str:
        done = self.cluster[0].muster("adopt", *arguments, timeout=300)
        self.assertEqual(done.returncode != 0, fails, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def root_disk(self, name: str) -> bytes:
        path, = glob.glob(f"{self.cluster[0].dir}/containers/i*[0-9]/tree-{self.cluster.shown(name)['config']['volatile.uuid']}/root.img")
        with open(path, "rb") as f:
            return f.read()

    def container_backup(self, config: str, firewall: str = "", acl: str = "") -> str:
        path = os.path.join(self.cluster.folder, "vzdump-lxc.tar")
        with tarfile.open(path, "w", format=tarfile.PAX_FORMAT) as tar:
            for name, text in (("etc/vzdump/pct.conf", config), ("etc/vzdump/pct.fw", firewall), ("srv/shared", "x")):
                entry = tarfile.TarInfo("./" + name)
                entry.size = len(text)
                entry.pax_headers = {"SCHILY.acl.access": acl} if acl and name == "srv/shared" else {}
                tar.addfile(entry, io.BytesIO(text.encode()))
        return path

    def test_compressed_disks_and_fixed_vhds_are_unpacked(self) -> None:
        with open(self.convert("plain.qcow2", "-O", "qcow2"), "rb") as f:
            qcow2 = f.read()
        for file in (self.write("xz.raw.xz", lzma.compress(DISK)), self.write("gz.qcow2.gz", gzip.compress(qcow2)),
                     self.convert("fixed.vhd", "-O", "vpc", "-o", "subformat=fixed,force_size=on")):
            self.adopt(file, "--yes")
            self.assertTrue(self.root_disk(os.path.basename(file).split(".")[0]) == DISK, file)

    def test_other_file_types_are_refused_with_an_error_that_names_the_type(self) -> None:
        packed = io.BytesIO()
        with zipfile.ZipFile(packed, "w") as archive:
            archive.writestr("disk.raw", DISK)
        with tarfile.open(os.path.join(self.cluster.folder, "some.tar.gz"), "w:gz") as tar:
            tar.add(self.write("disk.raw", DISK), "disk.raw")
        for file, named in ((self.write("a.zip", packed.getvalue()), "ZIP archive"), (tar.name, "tar archive"),
                            (self.write("a.iso", (bytes(0x8001) + b"CD001").ljust(1 << 17, b"\0")), "ISO image"),
                            (self.write("a.vma.lzo", b"\x89LZO\0\r\n\x1a\n".ljust(1024, b"\1")), "lzop"),
                            (self.write("cut.raw.xz", lzma.compress(DISK)[:-40]), "damaged"), (self.write("a.txt", b"text"), "not a multiple of 512")):
            self.assertIn(named, self.adopt(file, "--firmware", "bios", "--yes", fails=True))

    def test_truncated_disks_and_wrong_checksums_are_refused(self) -> None:
        full = self.write("full.raw", DISK[:512] + os.urandom((4 << 20) - 512))
        for name, cut, *options in (("t.qcow2", "", "qcow2"), ("c.qcow2", "", "qcow2", "-c"), ("t.vdi", "", "vdi"), ("s.vmdk", "", "vmdk"),
                                    ("f.vmdk", "f-flat.vmdk", "vmdk", "-o", "subformat=monolithicFlat")):
            with self.subTest(name):
                path, cut = (os.path.join(self.cluster.folder, one) for one in (name, cut or name))
                subprocess.run(["qemu-img", "convert", "-f", "raw", "-O", *options, full, path], check=True)
                self.adopt(path)
                os.truncate(cut, os.path.getsize(cut) - (1 << 20))
                self.assertIn("truncated or damaged", self.adopt(path, fails=True))
        partition = struct.pack("<B3xB3xII", 0x80, 0x83, 2048, 1)
        self.assertIn("a partition ends beyond", self.adopt(self.write("short.raw", bytes(446) + partition + DISK[462:]), fails=True))
        with open(self.container_backup("hostname: crc\n"), "rb") as f:
            for name, content in (("crc.raw.gz", DISK), ("crc.tar.gz", f.read())):
                packed = bytearray(gzip.compress(content))
                packed[-8] ^= 1
                self.assertIn("incorrect data check", self.adopt(self.write(name, bytes(packed)), "--yes", fails=True))

    def test_the_boot_disk_of_a_vmware_descriptor_becomes_the_root_disk(self) -> None:
        """Also checks descriptors in UTF-16, OVF deployment options, and the project's disk limit."""
        self.convert("sys disk.vmdk", "-O", "vmdk")
        subprocess.run(["qemu-img", "create", "-qf", "vmdk", os.path.join(self.cluster.folder, "blank.vmdk"), "1M"], check=True)
        vmx = VMX.replace("base.VMDK", "blank.vmdk").replace("of vmx", "two").replace("00:00:02", "00:00:04")
        vmx += 'nvme0:0.present = "TRUE"\nnvme0:0.fileName = "sys disk.vmdk"\nscsi0:0.sharing = "multi-writer"\n'
        said = self.adopt(self.write("two.vmx", vmx.encode("utf-16")), "--network", "lan")
        self.assertIn("root comes from sys disk.vmdk", said)
        self.assertIn("scsi0:0.sharing: multi-writer", said)
        said = self.adopt(self.write("two.vmx", (vmx + 'bios.hddOrder = "scsi0:0"\n').encode("utf-8-sig")), "--network", "lan")
        self.assertIn("root comes from blank.vmdk", said)
        cpus = "<Item %s><rasd:ResourceType>3</rasd:ResourceType><rasd:VirtualQuantity>16</rasd:VirtualQuantity></Item>"
        options = '<Configuration ovf:id="large"/><Configuration ovf:id="small" ovf:default="true"/><VirtualSystem ovf:id="sized"><EulaSection/>'
        ovf = (OVF % "sys%20disk.vmdk").replace('<VirtualSystem ovf:id="My appliance">', options).replace("00:00:01", "00:00:03")
        ovf = ovf.replace("<vmw:Config", cpus % 'ovf:configuration="large"' + cpus % 'ovf:bound="max"' + "<vmw:Config")
        path = self.write("sized.ovf", ovf.encode("utf-16"))
        self.incus("project", "create", "small", "-c", "limits.disk=2MiB")
        self.assertIn("limits.disk", self.adopt(path, "--network", "lan", "--project", "small", "--storage", "default", fails=True))
        self.assertRegex(self.adopt(path, "--network", "lan", "--yes"), "(?s)deployment option large.*EulaSection")
        self.assertEqual(self.cluster.shown("sized")["config"]["limits.cpu"], "2")

    def test_an_ova_is_imported_with_its_hardware_settings_and_all_disks(self) -> None:
        with tarfile.open(os.path.join(self.cluster.folder, "app.ova"), "w") as tar:
            tar.add(self.write("app.ovf", (OVF % "app.vmdk").encode()), "app.ovf")
            tar.add(self.convert("app.vmdk", "-O", "vmdk", "-o", "subformat=streamOptimized"), "app.vmdk")
        said = self.adopt(tar.name, "--network", "lan", "--yes")
        self.assertRegex(said, "(?s)io.bus=vmxnet3.*USB controller")
        shown = self.cluster.shown("My-appliance")
        self.assertEqual([shown["config"].get(key) for key in ("limits.cpu", "limits.memory", "security.csm")], ["2", "3072MiB", None])
        self.assertEqual(shown["devices"]["eth0"]["hwaddr"], "00:50:56:00:00:01")
        self.assertEqual(self.incus("storage", "volume", "get", "default", shown["devices"]["disk1"]["source"], "size"), f"{2 << 20}\n")
        self.assertTrue(self.root_disk("My-appliance") == DISK)

    def test_a_descriptor_that_is_malformed_or_refers_outside_its_directory_is_refused(self) -> None:
        os.symlink(self.write("elsewhere.raw", DISK), os.path.join(self.cluster.folder, "link.vmdk"))
        for text, why in ((OVF % "../elsewhere.raw", "in the descriptor's directory"), (OVF % "link.vmdk", "in the descriptor's directory"),
                          (OVF[:300], "Cannot read the OVF"), ("<Envelope>" + "<a>" * 10_000, "more than 4096 tags")):
            self.assertIn(why, self.adopt(self.write("bad.ovf", text.encode()), fails=True))

    def test_a_vmx_file_is_imported_with_its_hardware_settings_and_a_warning_about_snapshot_files(self) -> None:
        self.convert("base.VMDK", "-O", "vmdk")
        self.write("base-000001.vmdk", b"")
        said = self.adopt(self.write("old.vmx", VMX.encode()), "--network", "lan", "--yes")
        for named in ("base-000001.vmdk", "pvscsi", "tools.synctime"):
            self.assertIn(named, said)
        shown = self.cluster.shown("of-vmx")
        self.assertEqual((shown["config"]["limits.memory"], shown["devices"]["eth0"]["hwaddr"]), ("256MiB", "00:0c:29:00:00:02"))
        self.assertTrue(self.root_disk("of-vmx") == DISK)

    def test_mount_points_in_a_proxmox_backup_enlarge_the_root_disk(self) -> None:
        """Also checks that POSIX ACL entries with user names are either kept or reported."""
        config = "hostname: files\nrootfs: t:d0,size=16M\nmp0: t:d1,mp=/srv,backup=1,size=0.5G\nmp1: t:d2,mp=/opt,size=9G\n"
        acl = "user::rw-,user:www-data:rw-,user:alice:r--,group::r--,mask::rw-,other::---"
        said = self.adopt(self.container_backup(config, acl=acl), "--yes")
        self.assertIn("ACL entry for user alice", said)
        self.assertIn("mp1, whose files are not in the backup", said)
        self.assertEqual(self.cluster.shown("files")["devices"]["root"]["size"], "528MiB")
        self.incus("export", "files", os.path.join(self.cluster.folder, "files.tar"), "--compression", "none")
        with tarfile.open(os.path.join(self.cluster.folder, "files.tar")) as tar:
            stored = tar.getmember("backup/container/rootfs/srv/shared").pax_headers["SCHILY.xattr.system.posix_acl_access"]
        self.assertIn(struct.pack("<HHI", 2, 6, 33), stored.encode(errors="surrogateescape"))  # user:33:rw-

    def test_the_preview_lists_settings_that_the_import_changes_or_omits(self) -> None:
        config = "name: guest\nostype: win10\nscsihw: pvscsi\nscsi0: t:d0,size=1M,ssd=1\nnet0: vmxnet3=02:00:00:00:00:07,bridge=lan\n"
        said = self.adopt(self.write("a.vma", vma(config, {"drive-scsi0": DISK})))
        self.incus("profile", "device", "add", "default", "eth0", "nic", "network=lan")
        self.addCleanup(self.incus, "profile", "device", "remove", "default", "eth0")
        said += self.adopt(self.container_backup("lxc.mount.entry: first\nlxc.mount.entry: second\n[older]\n", "[RULES]\nIN DROP -dport 22\n"))
        for named in ("win10", "pvscsi", "ssd=1", "vmxnet3", "entry: first", "entry: second", "[older]", "IN DROP", "gains device eth0"):
            self.assertIn(named, said)

    def test_a_windows_backup_keeps_its_device_models_uefi_variables_and_tpm(self) -> None:
        state = self.write("tpm.raw", bytes(4 << 20))
        with subprocess.Popen(["swtpm", "socket", "--tpm2", "--tpmstate", f"backend-uri=file://{state}", "--flags", "not-need-init,startup-clear",
                               "--ctrl", f"type=unixio,path={state}.socket"]) as swtpm, socket.socket(socket.AF_UNIX) as control:
            self.addCleanup(swtpm.kill)
            wait_for(lambda: control.connect_ex(f"{state}.socket") == 0)
            control.sendall(b"\0\0\0\3")  # CMD_SHUTDOWN
            swtpm.wait(60)
        tpm, variables = Path(state).read_bytes(), Path("/usr/share/OVMF/OVMF_VARS_4M.ms.fd").read_bytes()[:-4] + b"mark"
        config = ("name: office\nostype: win11\nbios: ovmf\nmemory: 128\nscsihw: virtio-scsi-single\nsata0: t:d0\nscsi0: t:d1\n"
                  "efidisk0: t:d2,efitype=4m,pre-enrolled-keys=1\ntpmstate0: t:d3,version=v2.0\nnet0: e1000e=02:00:00:00:00:08,bridge=lan\n")
        disks = {"drive-efidisk0": variables, "drive-sata0": DISK, "drive-scsi0": DISK, "drive-tpmstate0-backup": tpm}
        file = self.write("office.vma", vma(config, disks))
        self.assertIn("UEFI cannot boot", self.adopt(file, "--bus", "lsi", fails=True))
        self.assertNotIn("left out", self.adopt(file, "--yes"))
        tree, = Path(self.cluster[0].dir).glob(f"containers/i*[0-9]/tree-{self.cluster.shown('office')['config']['volatile.uuid']}")
        self.assertTrue((tree / "OVMF_VARS_4M.ms.fd").read_bytes() == variables)
        self.assertIn((tree / "tpm/tpm2-00.permall").read_bytes()[1000:] or b"too short", tpm)
        self.incus("start", "office")
        self.addCleanup(self.incus, "stop", "-f", "office")
        has = self.cluster.shown("office", "/state")["hardware"]
        self.assertEqual({name: one["bus"] for name, one in has["devices"].items()}, {"root": "sata", "scsi0": "virtio-scsi", "eth0": "e1000e"})
        self.assertTrue(has["tpm"])

    def test_the_preview_refuses_the_same_invalid_options_as_the_import(self) -> None:
        self.incus("project", "create", "full", "-c", "limits.instances=0", "-c", "features.profiles=false")
        backup = self.container_backup("hostname: guest\n")
        for why, *more in (("nosuch", "--storage", "nosuch"), ("nosuch", "--network", "nosuch"), ("limits.cpu", "-c", "limits.cpu=many"),
                           ("name", "--name", "not a name"), ("instances", "--project", "full")):
            self.assertIn(why, self.adopt(backup, *more, fails=True))
        self.assertIn("aarch64", self.adopt(self.write("arm.vma", vma("arch: aarch64\n", {"drive-scsi0": DISK})), fails=True))

    def test_a_second_import_from_a_server_transfers_changes_but_never_overwrites_instances_that_have_run_here(self) -> None:
        """Also checks that a local volume with the same name is left alone."""
        old = self.cluster.add_host().start("--bootstrap").wait_ready()
        there = Incus(self.cluster.folder, old.dir)
        upload_image(old.unix(60), self.cluster.folder, "box")
        for incus, name in ((self.incus, "mine"), (there, "theirs")):
            incus("storage", "volume", "create", "default", "data")
            incus("launch", "box", name, given="")
            incus("storage", "volume", "attach", "default", "data", name, "data", "/v")
            incus("exec", name, "--", "sh", "-c", f"echo {name} | tee /v/whose >/root/whose", given="")
        there("init", "--empty", "--vm", "machine", "-d", "root,size=1MiB", given="")
        self.assertIn("becomes data-adopted", self.adopt(old.dir, "--yes"))
        there("exec", "theirs", "--", "sh", "-c", "echo later | tee -a /v/whose >>/root/whose", given="")
        there("stop", "-f", "theirs")
        there("config", "set", "theirs", "user.note=new")
        with open(glob.glob(f"{old.dir}/containers/i*[0-9]/*/root.img")[0], "r+b") as f:
            f.write(DISK)
        self.adopt(old.dir, "--yes")
        self.assertTrue(self.root_disk("machine") == DISK)
        self.assertEqual(self.incus("config", "get", "theirs", "user.note"), "new\n")
        self.incus("start", "theirs")
        self.assertEqual(self.cluster.inside("theirs", "cat /v/whose /root/whose; echo here | tee /v/whose >/root/whose").split(), ["theirs", "later"] * 2)
        self.assertEqual(self.cluster.inside("mine", "cat /v/whose"), "mine")
        self.incus("stop", "-f", "theirs")
        there("init", "box", "mine", given="")
        said = self.adopt(old.dir, "--yes", fails=True)
        self.assertIn("an unrelated instance has the name mine", said)
        self.assertEqual(said.count("has been started here"), 2)
        # The imported copies still count as used after their volume is detached, after an export and import, and after a rename.
        export = os.path.join(self.cluster.folder, "theirs.tar")
        for step in (("config", "device", "remove", "theirs", "data"), ("export", "theirs", export), ("delete", "theirs"), ("import", export)):
            self.incus(*step)
        self.assertEqual(self.adopt(old.dir, "--yes", fails=True).count("has been started here"), 2)
        self.incus("rename", "theirs", "ours")
        self.assertIn("it is here already as ours", self.adopt(old.dir, "--yes", fails=True))
        self.incus("storage", "volume", "attach", "default", "data-adopted", "ours", "data", "/v")
        self.incus("start", "ours")
        self.assertEqual(self.cluster.inside("ours", "cat /v/whose /root/whose").split(), ["here"] * 2)

    def test_networks_keep_their_isolation_uplink_and_acls_or_are_not_imported(self) -> None:
        old = self.cluster.add_host().start("--bootstrap").wait_ready()
        there = Incus(self.cluster.folder, old.dir)
        there("network", "acl", "create", "strict")
        there("network", "create", "wan", "ipv4.address=10.95.9.1/24", "ipv6.address=none", "ipv4.dhcp.ranges=10.95.9.2-10.95.9.9",
              "ipv4.ovn.ranges=10.95.9.10-10.95.9.20")
        settings = {"closed": "network=none", "behind": "network=wan", "guarded": "security.acls=strict", "taken": "network=none"}
        for number, (name, setting) in enumerate(settings.items()):
            there("network", "create", name, "--type=ovn", f"ipv4.address=10.95.{number}.1/24", "ipv4.nat=true", "ipv6.address=none", setting)
            there("init", "--empty", f"on-{name}", "-n", name, given="")
        there("config", "device", "set", "on-closed", "eth0", "security.acls.default.egress.action=drop")
        self.incus("network", "create", "taken", "--type=ovn", "ipv4.address=10.95.3.1/24", "ipv4.nat=true", "ipv6.address=none")
        self.assertNotIn("left out: of device eth0: security", self.adopt(old.dir, "--network", "lan"))
        for options in ((), ("--yes",)):
            said = self.adopt(old.dir, *options, fails=True)
            for reason in ("network ACL strict does not exist here", "lacks network=none", "4 could not be adopted"):
                self.assertIn(reason, said)
        self.assertEqual([row[0] for row in self.incus.rows("list", "on-")], ["on-behind", "on-closed"])
        self.incus("network", "acl", "create", "strict")
        self.incus("network", "set", "taken", "network=none")
        self.adopt(old.dir, "--yes")
        for name, setting in settings.items():
            key, value = setting.split("=")
            self.assertEqual(self.incus("network", "get", name, key).strip(), value)
            self.incus("delete", f"on-{name}")
            self.incus("network", "delete", name)
        self.incus("network", "delete", "wan")

    def test_a_volume_imported_by_adopt_counts_as_used_once_a_profile_attaches_it_to_a_running_instance(self) -> None:
        for step in ("storage volume create default brief user.adopted.unused=true", "profile create brief", "launch box user -p default -p brief",
                     "profile device add brief v disk pool=default source=brief path=/v", "profile device remove brief v"):
            self.incus(*step.split(), given="")
        self.assertEqual(self.incus("storage", "volume", "get", "default", "brief", "user.adopted.unused").strip(), "")
        self.incus("delete", "-f", "user")

    def test_restoring_an_early_snapshot_does_not_let_a_repeated_adopt_overwrite_an_instance_that_has_run(self) -> None:
        for step in ("init box early -c user.adopted.unused=true", "snapshot create early before", "start early", "stop -f early",
                     "snapshot restore early before"):
            self.incus(*step.split(), given="")
        self.assertEqual(self.incus("config", "get", "early", "user.adopted.unused").strip(), "")
        self.incus("delete", "early")


if __name__ == "__main__":
    unittest.main()
