"""Tests emulated VMs through the incus client. The cases share one VM, because booting is slow."""
import base64
import glob
import hashlib
import json
import os
import re
import signal
import socket
import struct
import subprocess
import tarfile
import unittest
from concurrent.futures import ThreadPoolExecutor

from console_test import Terminal
from hosts import CLONE_NEWNET, entered
from incus_test import Incus
from loopback import WebSocket, upload_image, wait_for
from web_images_test import WebServer
from vm_cluster import BIOS, GUEST, SMALL, VmCluster, ask_qemu

CLOUD = "#cloud-config\npackages: [less]"
SPICE_GREETING = b"REDQ" + struct.pack("<IIIIBBIII", 2, 2, 18, 0, 1, 0, 0, 0, 18)


def pid_holding(lock: str) -> int:
    about = os.stat(lock)
    with open("/proc/locks") as f:
        return int(re.search(rf"\d: FLOCK +ADVISORY +WRITE (\d+) \w+:\w+:{about.st_ino} ", f.read())[1])


class VirtualMachines(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = VmCluster(1)
        cls.addClassCleanup(cls.cluster.__exit__, None)
        cls.incus = cls.cluster.incus
        cls.incus("network", "create", "br0", "ipv4.address=10.91.0.1/24", "ipv6.address=none")
        cls.cluster.launch("v1", *SMALL, "-c", "security.secureboot=false", "-c", f"cloud-init.user-data={CLOUD}", "-n", "br0")

    def inside(self, script: str, given: str = "") -> str:
        return self.cluster.inside("v1", script, given)

    def refused(self, why: str, *arguments: str) -> None:
        done = self.incus.run(*arguments, given="")
        self.assertIn(why, done.stderr)
        self.assertNotEqual(done.returncode, 0)

    def path(self, name: str) -> str:
        return os.path.join(self.cluster.folder, name)

    def test_isolated_qemu_runs_as_its_own_unprivileged_user(self) -> None:
        self.assertEqual(self.inside("hostname; ls -d /sys/firmware/efi; readlink /sys/class/net/eth0 | grep -o 0000:05:00.0").split(),
                         ["v1", "/sys/firmware/efi", "0000:05:00.0"])
        proc = self.cluster.qemu_proc("v1")
        with open(f"{proc}/status") as f:
            says = {line.split(":")[0]: line.split()[1:] for line in f}
        self.assertGreater(int(says["Uid"][0]), 1_900_000_000)
        self.assertEqual((int(says["CapEff"][0], 16), says["Seccomp"], says["NoNewPrivs"]), (0, ["2"], ["1"]))
        self.assertNotEqual(os.readlink(f"{proc}/ns/net"), os.readlink(self.cluster[0].namespace_file))
        unix = self.cluster[0].unix()
        self.assertIn("/1.0/virtual-machines/v1", unix.get("/1.0/virtual-machines").metadata)
        self.assertNotIn("/1.0/containers/v1", unix.get("/1.0/containers").metadata)
        self.assertIn("virtual-machine/v1", str(unix.get("/1.0/storage-pools/default/volumes").metadata))
        has_kvm = unix.get("/internal/machines").json["kvm"]
        self.assertEqual("Virtual machines are emulated" in self.incus("warning", "list"), not has_kvm)

    def test_commands_in_a_vm_get_the_requested_user_environment_and_terminal(self) -> None:
        done = self.incus.run("exec", "v1", "--user", "7", "--cwd", "/tmp", "--env", "A=b c", "--", "sh", "-c",
                              "id -u; pwd; echo $A; cat; echo bad >&2; exit 3", given="in")
        self.assertEqual((done.returncode, done.stdout, done.stderr), (3, "7\n/tmp\nb c\nin", "bad\n"))
        self.assertEqual(self.incus.run("exec", "v1", "nothing", given="").returncode, 127)
        much = base64.b64encode(os.urandom(1 << 20)).decode()
        self.assertTrue(self.inside("cat", much) == much)
        shell = Terminal(self.incus, "exec", "v1", "sh")
        self.addCleanup(shell.close)
        shell.ask("stty size", "30 100")
        shell.resize(41, 133)
        shell.ask("stty size", "41 133")

    def test_a_command_is_killed_when_its_client_disconnects(self) -> None:
        deaf = Terminal(self.incus, "exec", "v1", "-T", "--", "sh", "-c", "echo begun; exec sleep 1234")
        wait_for(lambda: deaf.shows("begun"), 30)
        self.assertEqual(self.inside("pidof sleep | wc -w"), "1")
        deaf.close()
        wait_for(lambda: self.inside("pidof sleep | wc -w") == "0", 30, 0.2)

    def test_a_command_does_not_see_the_end_of_its_input_when_musterd_is_killed(self) -> None:
        reader = Terminal(self.incus, "exec", "v1", "-T", "--", "sh", "-c", "(echo begun; cat; touch /saw-the-end); true")
        self.addCleanup(reader.close)
        wait_for(lambda: reader.shows("begun"))
        self.cluster.restart(self.cluster[0])
        wait_for(lambda: self.incus.run("exec", "v1", "--", "sh", "-c", "! pidof cat", given="").returncode == 0, every_s=0.2)
        self.assertEqual(self.inside("ls / | grep -c saw-the-end; true"), "0")

    def test_files_pushed_to_a_vm_are_pulled_back_unchanged(self) -> None:
        content = os.urandom(1 << 20)
        with open(self.path("noise"), "wb") as f:
            f.write(content)
        self.incus("file", "push", self.path("noise"), "v1/root/a/b", "-p", "--mode", "0640", "--uid", "5")
        self.assertEqual(self.inside("stat -c '%a %u' /root/a/b; md5sum </root/a/b").split()[:3], ["640", "5", hashlib.md5(content).hexdigest()])
        self.incus("file", "pull", "v1/root/a/b", self.path("back"))
        with open(self.path("back"), "rb") as f:
            self.assertTrue(f.read() == content)

    def test_cloud_init_data_is_offered_to_the_guest_on_a_cidata_disk(self) -> None:
        said = self.inside("mount -r -t iso9660 LABEL=cidata /mnt && cat /mnt/meta-data /mnt/user-data; umount /mnt")
        self.assertIn("local-hostname: v1", said)
        self.assertTrue(said.endswith(CLOUD), said)

    def test_launched_vm_reports_its_state_and_reaches_the_host(self) -> None:
        wait_for(lambda: "10.91.0." in self.incus("list", "v1", "-c4"), 60, 0.3)
        self.inside("ping -c 1 -W 20 10.91.0.1")
        state = self.cluster.shown("v1", "/state")
        self.assertEqual((state["os_info"]["os"], state["disk"]["root"]["total"] >= 10 << 30), ("Tiny", True))
        self.assertEqual(state["os_info"]["fqdn"], state["os_info"]["hostname"])
        self.assertGreater(state["processes"], 3)

    def test_console_works_in_text_and_vga_mode(self) -> None:
        self.assertIn("the guest is up", self.incus("console", "v1", "--show-log"))
        console = Terminal(self.incus, "console", "v1")
        self.addCleanup(console.close)
        console.ask("echo $((6 * 7))is", "42is")
        begun = self.cluster[0].unix().ask("POST", "/1.0/instances/v1/console", {"type": "vga"}).json
        control, data = (WebSocket.unix(self.cluster[0].socket, f"{begun['operation']}/websocket?secret={begun['metadata']['metadata']['fds'][n]}")
                         for n in ("control", "0"))
        data.send(SPICE_GREETING, 2)
        self.assertEqual(data.read()[1][:4], b"REDQ")
        control.sock.shutdown(socket.SHUT_RDWR)
        self.assertEqual(self.cluster[0].unix().get(begun["operation"] + "/wait?timeout=10").metadata["status"], "Success")

    def test_the_client_offers_a_spice_socket_for_the_vga_console(self) -> None:
        """Also checks that --force takes over the text console."""
        for more in ([], ["--force"]):
            console = Terminal(self.incus, "console", "v1", *more)
            self.addCleanup(console.close)
            console.ask("echo $((6 * 7))is", "42is")
        without_viewers = Incus(self.cluster.folder, self.cluster[0].dir)
        without_viewers.env["PATH"] = self.cluster.folder
        screen = Terminal(without_viewers, "console", "v1", "--type=vga")
        self.addCleanup(screen.close)
        offered = wait_for(lambda: screen.shows("spice") and re.search(rb"spice\+unix://(\S+)\s", screen.seen), 30)
        with socket.socket(socket.AF_UNIX) as viewer:
            viewer.settimeout(30)
            viewer.connect(offered[1])
            viewer.sendall(SPICE_GREETING)
            self.assertEqual(viewer.recv(4, socket.MSG_WAITALL), b"REDQ")
            self.assertIn("Showing screen,RUNNING", self.incus("operation", "list", "-f", "csv"))
            self.incus("pause", "v1")
            self.addCleanup(self.incus, "start", "v1")
            wait_for(lambda: "Showing screen,RUNNING" not in self.incus("operation", "list", "-f", "csv"))

    def test_a_screenshot_is_returned_as_png(self) -> None:
        picture = self.cluster[0].unix(60).get("/1.0/instances/v1/console?type=vga")
        self.assertEqual((picture.headers["Content-Type"], picture.body[1:4], picture.body[-8:-4]), ("image/png", b"PNG", b"IEND"))
        self.assertGreaterEqual(struct.unpack(">I", picture.body[16:20])[0], 640)

    def test_a_snapshot_whose_helper_is_killed_leaves_no_qemu_mirror_job(self) -> None:
        run = os.path.dirname(os.readlink(f"{self.cluster.qemu_proc('v1')}/fd/2"))  # the directory of qemu.log
        if subprocess.run(["cp", "--reflink=always", f"{run}/../console.log", self.path("clone")], capture_output=True).returncode == 0:
            self.skipTest("this file system shares blocks: no mirror is made")
        ask_qemu(run, "stop")  # with the guest paused, the helper blocks waiting for the agent
        self.addCleanup(ask_qemu, run, "cont")
        with ThreadPoolExecutor() as beside:
            asked = beside.submit(self.incus.run, "snapshot", "create", "v1", "cut")
            wait_for(lambda: [job for job in ask_qemu(run, "query-jobs") if job["status"] == "ready"], 30)
            os.kill(pid_holding(f"{os.path.dirname(run)}/lock"), signal.SIGKILL)
            self.assertNotEqual(asked.result().returncode, 0)
        wait_for(lambda: "copy" not in [node["node-name"] for node in ask_qemu(run, "query-named-block-nodes")], 30)
        self.assertEqual(ask_qemu(run, "query-jobs"), [])
        self.assertNotIn("cut", self.incus("snapshot", "list", "v1"))

    def test_keeping_a_vm_paused_across_a_daemon_restart_does_not_reboot_it(self) -> None:
        before = self.cluster.boot_id("v1")
        self.incus("pause", "v1")
        self.cluster[0].kill()
        self.cluster.restart(self.cluster[0])
        self.assertEqual(self.cluster.shown("v1")["status"], "Frozen")
        self.refused("frozen", "exec", "v1", "true")
        self.incus("start", "v1")
        self.assertEqual(self.cluster.boot_id("v1"), before)

    def test_limits_for_cpu_memory_and_disk_size_can_be_changed_on_a_running_vm(self) -> None:
        def memory() -> int:
            return int(self.inside("grep MemTotal /proc/meminfo").split()[1]) >> 10
        before = memory()
        self.incus("config", "set", "v1", "limits.cpu=2", "limits.memory=320MiB")
        run = os.path.dirname(os.readlink(f"{self.cluster.qemu_proc('v1')}/fd/2"))
        self.assertEqual(len(ask_qemu(run, "query-cpus-fast")), 2)
        # Under emulation, Debian 13's kernel reserves no slots for additional CPUs and ignores the new one.
        usable = "1" if self.inside("cat /sys/devices/system/cpu/possible") == "0" and not self.inside("uname -r").startswith("6.1.") else "2"
        wait_for(lambda: self.inside("grep -c ^processor /proc/cpuinfo") == usable and memory() == before + 128, 60, 0.3)
        self.incus("config", "set", "v1", "limits.memory=256MiB")
        wait_for(lambda: memory() == before + 64, 60, 0.3)
        self.incus("config", "device", "override", "v1", "root", "size=11GiB", "limits.read=500MB")
        wait_for(lambda: int(self.inside("echo 1 >/sys/block/sda/device/rescan; cat /sys/block/sda/size")) * 512 == 11 << 30, 30, 0.3)
        self.refused("cannot be shrunk", "config", "device", "set", "v1", "root", "size=10GiB")
        self.refused("supports at most", "config", "set", "v1", "limits.cpu=200")
        self.assertEqual(self.incus("config", "get", "v1", "limits.cpu"), "2\n")
        if not self.cluster[0].unix().get("/internal/machines").json["kvm"]:
            self.refused("vCPUs cannot be removed", "config", "set", "v1", "limits.cpu=1")

    def test_disks_and_nics_are_hot_plugged_and_unplugged(self) -> None:
        with open(self.path("some.iso"), "wb") as f:
            f.write(b"a CD-ROM".ljust(1 << 16, b"\0"))
        self.incus("storage", "volume", "import", "default", self.path("some.iso"), "cd", "--type", "iso")
        self.incus("storage", "volume", "create", "default", "data", "--type", "block", "size=16MiB")
        self.incus("storage", "volume", "attach", "default", "cd", "v1")
        self.incus("storage", "volume", "attach", "default", "data", "v1")
        self.incus("config", "device", "add", "v1", "second", "nic", "nictype=p2p", "host_name=second0")
        wait_for(lambda: self.inside("ls /dev/sdb /dev/sr2 /sys/class/net/eth1/mtu | wc -l") == "3", 30, 0.3)
        self.assertEqual(self.inside("head -c 8 /dev/sr2; echo kept >/dev/sdb; sync"), "a CD-ROM")
        self.incus("config", "device", "remove", "v1", "cd", "data", "second")
        self.assertNotIn("second0", self.cluster[0].run("ip", "link"))
        self.incus("config", "device", "add", "v1", "again", "disk", "pool=default", "source=data", "io.bus=virtio-blk", "io.cache=unsafe", "limits.max=90MB")
        wait_for(lambda: self.inside("head -n 1 /dev/vda; true") == "kept", 30, 0.3)
        self.incus("config", "device", "remove", "v1", "again")

    def test_io_resumes_when_a_full_pool_has_free_space_again(self) -> None:
        host = self.cluster[0]
        host.run("mount", "--mkdir", "-t", "tmpfs", "-o", "size=300M", "tight", self.path("tight"))
        self.incus("storage", "create", "tight", "dir", "source=" + self.path("tight"))
        self.incus("storage", "volume", "create", "tight", "tight", "size=24MiB", "--type=block")
        self.incus("config", "device", "add", "v1", "tight", "disk", "pool=tight", "source=tight")
        self.addCleanup(self.incus, "config", "device", "remove", "v1", "tight")
        disk = wait_for(lambda: self.inside("grep -lx 49152 /sys/block/sd*/size | cut -d/ -f4").strip())
        subprocess.run(["dd", "if=/dev/zero", "of=" + host.root + self.path("tight/ballast"), "bs=1M"], capture_output=True)
        with ThreadPoolExecutor() as beside:
            written = beside.submit(self.inside, f"dd if=/dev/urandom of=/dev/{disk} bs=1M count=2 conv=fsync && echo written")
            wait_for(lambda: "until its storage pool has free space" in self.incus("info", "v1", "--show-log"))
            os.unlink(host.root + self.path("tight/ballast"))
            self.assertIn("written", written.result())

    def test_a_disk_larger_than_its_configured_size_prevents_the_start(self) -> None:
        client = self.cluster[0].unix(60)
        root = {"type": "disk", "path": "/", "pool": "default"}
        client.done("POST", "/1.0/profiles", {"name": "sized", "devices": {"root": {**root, "size": "1GiB"}}})
        client.done("POST", "/1.0/instances", {"name": "sized", "type": "virtual-machine", "profiles": ["sized"], "source": {"type": "none"}})
        self.addCleanup(client.done, "DELETE", "/1.0/instances/sized")
        for action in ("start", "stop"):
            client.done("PUT", "/1.0/instances/sized/state", {"action": action, "force": True})
        self.refused("cannot be shrunk", "profile", "device", "set", "sized", "root", "size=64MiB")
        disk, = (f for f in glob.glob(f"{self.cluster[0].dir}/containers/i*[0-9]/*/root.img") if os.path.getsize(f) == 1 << 30)
        os.truncate(disk, 2 << 30)  # an imported backup may contain such a disk
        with self.assertRaisesRegex(AssertionError, "disk has 2048 MiB: set the root disk"):
            client.done("PUT", "/1.0/instances/sized/state", {"action": "start"})

    def test_unsupported_vm_settings_are_refused_with_a_reason(self) -> None:
        upload_image(self.cluster[0].unix(60), self.cluster.folder, "box")
        self.incus("init", "box", "c1", given="")
        self.incus("storage", "volume", "create", "default", "folder")
        add = ("config", "device", "add", "v1", "x")
        for why, *arguments in [("doesn't match instance type", "query", "-XPOST", "/1.0/virtual-machines", "-d", '{"source": {"alias": "box"}}'),
                                ("key of containers only", "config", "set", "v1", "security.privileged=true"),
                                ("key of virtual machines only", "config", "set", "c1", "security.csm=true"),
                                ("A file system volume needs", *add, "disk", "pool=default", "source=folder"),
                                ("is shared by virtiofs", *add, "disk", "source=/tmp", "path=/x", "io.bus=nvme"),
                                ("Is a directory", *add, "disk", "source=/tmp"),
                                ("do not support devices of type unix-char", *add, "unix-char", "path=/dev/null"),
                                ("type physical", *add, "nic", "nictype=physical", "parent=eth0"),
                                ("containers only support file system", "config", "device", "add", "c1", "x", "disk", "source=cloud-init:config")]:
            self.refused(why, *arguments)
        self.incus("project", "create", "few", "-c", "limits.virtual-machines=0", "-c", "features.images=false", "-c", "features.profiles=false")
        self.refused('instances of type "virtual-machine"', "init", "tiny", "no", "--project", "few")
        self.incus("init", "tiny", "wrong", "-c", "raw.qemu=-no-such-option", given="")
        self.refused("-no-such-option: invalid option", "start", "wrong")
        self.refused("not running", "file", "pull", "wrong/etc/hostname", "-")
        self.assertEqual(len(self.cluster.qemus(self.cluster[0])), 1)

    def test_images_in_split_format_are_imported_unless_they_have_a_backing_file(self) -> None:
        self.incus("image", "import", f"{GUEST}/metadata.tar", f"{GUEST}/rootfs.img", "--alias", "split")
        self.incus("init", "split", "of-two", given="")
        self.assertEqual(self.cluster.shown("of-two")["type"], "virtual-machine")
        subprocess.run(["qemu-img", "create", "-qf", "qcow2", "-F", "raw", "-b", f"{GUEST}/guest.raw", self.path("over.qcow2")], check=True)
        self.refused("depends on another file", "image", "import", f"{GUEST}/metadata.tar", self.path("over.qcow2"))

    def test_a_remote_alias_resolves_to_the_vm_disk_image(self) -> None:
        with entered(self.cluster[0].namespace_file, CLONE_NEWNET):
            web = WebServer(self.cluster.folder)
        self.addCleanup(web.server.shutdown)
        with open(f"{GUEST}/metadata.tar", "rb") as metadata, open(f"{GUEST}/rootfs.img", "rb") as disk:
            web.files = {"/m": metadata.read() + bytes(512), "/d": disk.read()}
        fingerprint = hashlib.sha256(web.files["/m"] + web.files["/d"]).hexdigest()
        items = {"m": {"ftype": "incus.tar.xz", "path": "m", "combined_disk-kvm-img_sha256": fingerprint, "combined_squashfs_sha256": "0" * 64},
                 "d": {"ftype": "disk-kvm.img", "path": "d"}, "s": {"ftype": "squashfs", "path": "s"}}
        web.files["/streams/v1/index.json"] = json.dumps({"index": {"images": {"datatype": "image-downloads", "path": "list"}}}).encode()
        web.files["/list"] = json.dumps({"products": {"t": {"aliases": "tiny/1", "arch": "amd64", "versions": {"1": {"items": items}}}}}).encode()
        with open(web.certificate) as f:
            source = {"type": "image", "protocol": "simplestreams", "server": web.url, "alias": "tiny/1", "certificate": f.read()}
        self.cluster[0].unix(60).done("POST", "/1.0/instances", {"name": "pulled", "type": "virtual-machine", "source": source})
        self.assertEqual(self.cluster.shown("pulled")["config"]["volatile.base_image"], fingerprint)

    def test_secure_boot_refuses_an_unsigned_image(self) -> None:
        self.incus("launch", "tiny", "strict", *SMALL, given="")
        self.addCleanup(self.incus, "delete", "-f", "strict")
        wait_for(lambda: "Access Denied" in self.cluster[0].unix().get("/1.0/instances/strict/console").body.decode("latin-1"), 120, 0.3)
        if not self.cluster[0].unix().get("/internal/machines").json["kvm"]:
            self.refused("vCPUs cannot be added", "config", "set", "strict", "limits.cpu=2")

    def test_snapshot_data_survives_export_import_publish_and_copy(self) -> None:
        """Boots only one more VM, whose disk has passed through a snapshot, an export, an import, a copy and an image."""
        self.inside("echo then >/root/mark")  # the file exists only in the guest's page cache so far
        self.incus("snapshot", "create", "v1", "then")
        self.inside("echo later >/root/mark")
        self.incus("export", "v1", self.path("v1.tar"), "--compression", "none")
        with tarfile.open(self.path("v1.tar")) as tar:
            self.assertLessEqual({"backup/virtual-machine.img", "backup/virtual-machine-snapshots/then.img"}, set(tar.getnames()))
        self.assertLess(os.path.getsize(self.path("v1.tar")), 200 << 20)
        self.incus("import", self.path("v1.tar"), "back")
        self.incus("snapshot", "restore", "back", "then")
        self.incus("copy", "back", "copied", "--instance-only")
        self.incus("publish", "copied", "--alias", "published", "--compression", "none")
        self.incus("launch", "published", "last", *BIOS, given="")
        self.addCleanup(self.incus, "delete", "-f", "last")
        self.incus("image", "delete", "published")
        self.cluster.wait_agent("last")
        self.assertEqual(self.cluster.inside("last", "cat /root/mark; hostname; ls /sys/firmware | grep efi; true").split(), ["then", "last"])
        self.incus("stop", "last", "--timeout", "50")
        self.assertIn("guest-shutdown", self.incus("info", "last", "--show-log"))
        self.assertEqual(json.loads(self.incus("query", "/1.0/instances/last/state"))["status"], "Stopped")


if __name__ == "__main__":
    unittest.main()
