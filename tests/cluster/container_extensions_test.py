"""Checks mount interception, BPF, LXCFS, ID delegation and MAC patterns in real containers."""
import os
import re
import shutil
import subprocess
import unittest
from pathlib import Path

from clients import make_certificate, run_in, trust
from loopback import Cluster, upload_image, wait_for

C1 = "/1.0/instances/c1"
MOUNT = "security.syscalls.intercept.mount"
# With a cgroup as its argument, attaches a program that denies all devices. Without, creates a queue and a stack with a token.
BPF_PROGRAM = """#include <fcntl.h>
#include <linux/bpf.h>
#include <stdio.h>
#include <sys/syscall.h>
#include <unistd.h>
#define BPF(command, ...) syscall(SYS_bpf, command, &(unsigned[32]){__VA_ARGS__}, 128)
static struct bpf_insn deny[] = {{BPF_JMP | BPF_CALL, .imm = BPF_FUNC_get_prandom_u32}, {BPF_ALU64 | BPF_MOV}, {BPF_JMP | BPF_EXIT}};
static int load(int type, int first) { return BPF(BPF_PROG_LOAD, type, 3 - first, (long)(deny + first), 0, (long)"GPL"); }
int main(int count, char** arguments) {
  if (count == 1) {
    int token = BPF(36, 0, open("/sys/fs/bpf", O_RDONLY));
    for (int type = BPF_MAP_TYPE_QUEUE; type <= BPF_MAP_TYPE_STACK; ++type) printf("%d", BPF(BPF_MAP_CREATE, type, 0, 4, 1, 1 << 16, [19] = token) >= 0);
    return 0;
  }
  printf("%d%d", load(BPF_PROG_TYPE_CGROUP_SOCK, 1) >= 0, load(BPF_PROG_TYPE_CGROUP_DEVICE, 0) >= 0);
  int group = open(arguments[1], O_RDONLY), program = load(BPF_PROG_TYPE_CGROUP_DEVICE, 1);
  for (int command = BPF_PROG_ATTACH; command <= BPF_PROG_DETACH; ++command) {
    BPF(command, group, program, BPF_CGROUP_DEVICE);
    printf(" %s", open("/dev/null", O_RDONLY) < 0 ? "denied" : "open");
  }
}"""


def output(*command, **options):
    return subprocess.check_output(command, text=True, **options).strip()


class ContainerExtensions(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(1))
        cls.api = cls.cluster[0].unix(60)
        upload_image(cls.api, cls.cluster.folder)
        cls.data = Path(cls.cluster.folder, "data")
        cls.data.mkdir()
        output("cc", "-static", "-x", "c", "-o", cls.data / "bpf", "-", input=BPF_PROGRAM)
        output("mkfs.ext4", "-q", "-O", "^has_journal", cls.data / "disk", "4M")

    def start(self, config, **devices):
        devices["data"] = {"type": "disk", "source": str(self.data), "path": "/data"}
        self.api.done("POST", "/1.0/instances", {"name": "c1", "config": config, "devices": devices, "source": {"type": "image", "alias": "tiny"}})
        self.addCleanup(self.api.done, "DELETE", C1)
        self.power("start")
        self.addCleanup(self.power, "stop")

    def power(self, action):
        self.api.done("PUT", f"{C1}/state", {"action": action, "force": True})

    def configure(self, config, path=C1):
        self.api.done("PATCH", path, {"config": config})

    def shell(self, script):
        return run_in(self.api, "c1", "sh", "-c", f"exec 2>&1; mkdir -p /mnt; {script}")[1].strip()

    def test_the_server_reports_the_features_that_interception_uses(self):
        environment = self.api.done("GET", "/1.0")["environment"]
        self.assertEqual((environment["kernel_features"]["seccomp_listener"], environment["lxc_features"]["seccomp_notify"]), ("true", "true"))

    def block_device(self):
        loop = output("losetup", "--find", "--show", self.data / "disk")
        self.addCleanup(output, "losetup", "--detach", loop)
        return {"type": "unix-block", "source": loop, "path": "/dev/sda"}

    def test_only_listed_file_systems_are_mounted(self):
        self.start({MOUNT: "true"}, loop=self.block_device())
        mount = lambda arguments, then="": self.shell(f"mount {arguments} /mnt && {{ stat -c %u /mnt; {then} umount /mnt; }}")
        self.assertIn("mount: ", mount("-t ext4 /dev/sda"))
        self.configure({f"{MOUNT}.allowed": "ext4,hugetlbfs"})
        self.assertEqual([mount("-t ext4 /dev/sda"), mount("-t hugetlbfs none"), mount("-t tmpfs none")], ["65534", "0", "0"])
        self.configure({f"{MOUNT}.shift": "true"})
        self.assertEqual(mount("-t ext4 /dev/sda", "touch /mnt/a;"), "0")
        self.assertRegex(mount("-t ext4 -o ro,noexec,errors=remount-ro /dev/sda", "grep /mnt /proc/mounts;"), "/dev/sda /mnt ext4 ro,nodev,noexec.*remount-ro")
        self.assertIn("mount: ", self.shell("unshare -Urm mount -t ext4 /dev/sda /mnt"))
        self.configure({f"{MOUNT}.allowed": ""})
        self.assertIn("mount: ", mount("-t ext4 /dev/sda"))

    def test_a_fuse_program_mounts_within_the_limits_of_the_container(self):
        program = shutil.which("fuse2fs")
        output("cp", "--parents", program, *re.findall(r"/\S+", output("ldd", program)), self.data)
        self.start({MOUNT: "true", f"{MOUNT}.fuse": "ext4=fuse2fs,xfs=missing"}, loop=self.block_device(), fuse={"type": "unix-char", "path": "/dev/fuse"})
        self.assertEqual(self.shell("cd /data; cp -r usr lib* /; cd /; mount -t ext4 /dev/sda mnt; ls /mnt"), "lost+found")
        self.assertEqual(self.shell("p=/proc/$(pidof fuse2fs); cmp $p/cgroup /proc/self/cgroup; stat -c %u $p"), "0")
        self.assertIn("No such device", self.shell("mount -t xfs none /root"))
        self.assertRaisesRegex(AssertionError, "cannot be in both", self.configure, {f"{MOUNT}.allowed": "ext4"})

    def test_a_device_program_is_loaded_and_enforced(self):
        self.start({"security.syscalls.intercept.bpf": "true"})
        script = "mount -t cgroup2 none /mnt; mkdir /mnt/a; echo 0 >/mnt/a/cgroup.procs; /data/bpf /mnt/a"
        self.assertEqual(self.shell(script), "00 open open")
        self.configure({"security.syscalls.intercept.bpf.devices": "true"})
        self.power("restart")
        self.assertEqual(self.shell(script), "00 denied open")

    def test_bpf_tokens_allow_only_what_is_delegated(self):
        config = {"security.bpffs.delegate_cmds": "map_create,prog_load", "security.bpffs.delegate_maps": "queue"}
        if [int(part) for part in os.uname().release.split(".")[:2]] < [6, 9]:
            self.assertRaisesRegex(AssertionError, "needs Linux 6.9", self.start, config)
            return
        self.start(config)
        self.assertEqual(self.shell("/data/bpf"), "10")
        self.assertIn("delegate_cmds=map_create:prog_load", self.shell("grep /sys/fs/bpf /proc/mounts"))

    def test_an_own_lxcfs_reports_the_limit_and_ends_with_the_container(self):
        self.configure({"instances.lxcfs.per_instance": "true"}, "/1.0")
        self.start({"limits.memory": "64MiB"})
        self.configure({"instances.lxcfs.per_instance": ""}, "/1.0")
        self.api.done("PATCH", C1, {"devices": {"more": {"type": "disk", "source": "tmpfs:", "path": "/more"}}})
        self.assertRegex(self.shell("cat /proc/meminfo"), "MemTotal: +65536 kB")
        count = lambda: subprocess.run(["pgrep", "-cf", f"lxcfs .*{self.cluster.folder}"], capture_output=True, text=True).stdout
        self.assertEqual(count(), "1\n")
        self.power("restart")
        wait_for(lambda: count() == "0\n")

    def test_a_mac_pattern_applies_to_new_instances_only(self):
        key = "network.hwaddr_pattern"
        self.configure({key: "02:AB:xx:xx:0x:00"}, "/1.0")
        self.start({}, eth0={"type": "nic", "nictype": "p2p"})
        address = self.shell("cat /sys/class/net/eth0/address")
        self.assertRegex(address, r"02:ab:[\da-f:]{6}0[\da-f]:00")
        self.configure({key: "06:xx:xx:xx:xx:xx"}, "/1.0/projects/default")
        self.api.done("POST", "/1.0/instances", {"name": "c2", "source": {"type": "copy", "source": "c1"}})
        self.assertRegex(self.api.done("GET", "/1.0/instances/c2")["config"]["volatile.eth0.hwaddr"], "^06:")
        self.power("restart")
        self.assertEqual(self.shell("cat /sys/class/net/eth0/address"), address)
        for invalid in ("01:xx:xx:xx:xx:xx", "02:xx", "02:00:00:00:00:01"):
            self.assertRaisesRegex(AssertionError, "unicast", self.configure, {key: invalid}, "/1.0")

    def test_an_unbindable_disk_and_a_routed_queue_apply_at_the_start_and_later(self):
        disk = lambda path: {"type": "disk", "source": str(self.data), "path": path, "propagation": "unbindable"}
        self.start({}, first=disk("/first"))
        self.api.done("PATCH", C1, {"devices": {"second": disk("/second"), "eth0": {
            "type": "nic", "nictype": "routed", "ipv4.address": "198.18.69.1", "queue.tx.length": "88"}}})
        self.assertEqual(self.shell("grep -c unbindable /proc/self/mountinfo"), "2")
        self.assertIn("qlen 88", output("ip", "link", "show", self.api.done("GET", C1)["config"]["volatile.eth0.host_name"]))

    def test_images_must_fit_the_disk_limit_but_do_not_count_as_usage(self):
        self.api.done("POST", "/1.0/projects", {"name": "small", "config": {"limits.disk": "20MiB"}})
        image = upload_image(self.api, self.cluster.folder, project="small")
        self.assertEqual(self.api.done("GET", "/1.0/projects/small/state")["resources"]["disk"]["Usage"], 0)
        self.api.done("POST", "/1.0/storage-pools/default/volumes/custom?project=small", {"name": "a", "config": {"size": "20MiB"}})
        self.api.done("DELETE", f"/1.0/images/{image}?project=small")
        with open(f"{self.cluster.folder}/tiny.tar.gz", "rb") as file:
            answer = self.api.ask("POST", "/1.0/images?project=small", file.read(), {"Content-Type": "application/octet-stream"})
        self.assertIn("limits.disk", self.api.get(answer.json["operation"].split("?")[0] + "/wait?timeout=60").json["error"])

    def test_a_restricted_project_needs_a_permission_for_mounts_and_host_ids(self):
        self.api.done("POST", "/1.0/projects", {"name": "shop", "config": {
            "restricted": "true", "restricted.containers.interception": "allow", "restricted.idmap.uid": "7,1000-1009"}})
        pair = make_certificate(self.cluster.folder, "tenant")
        trust(self.cluster[0], "tenant", pair, restricted=True, projects=["shop"])
        is_allowed = lambda config: self.cluster[0].tls(*pair).ask("PUT", "/1.0/profiles/default?project=shop", {"config": config}).status == 200
        for key, value, expected in ((f"{MOUNT}.fuse", "ext4=fuse2fs", True), (f"{MOUNT}.allowed", "ext4", False),
                                     ("security.bpffs.delegate_cmds", "any", False),
                                     ("raw.idmap", "uid 1000-1009 0-9", True), ("raw.idmap", "uid 1000-1010 0-10", False), ("raw.idmap", "both 7 7", False)):
            self.assertEqual(is_allowed({key: value}), expected, (key, value))
        self.configure({"restricted.containers.interception": "full"}, "/1.0/projects/shop")
        self.assertTrue(is_allowed({f"{MOUNT}.allowed": "ext4"}))
