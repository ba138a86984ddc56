"""Tests that container keys take effect when they are set, when they change on a running container, and when they are unset."""
import json
import os
import socket
import struct
import subprocess
import unittest

from clients import run_in
from holding import state
from loopback import Cluster, cgroups_matching, free_port, upload_image, wait_for

MIB = 1 << 20


def output(*command):
    return subprocess.run(command, capture_output=True, text=True, check=False).stdout


def cpus():
    return sorted(os.sched_getaffinity(1))


def soft_limit_kept_as(size: int) -> int:
    """Returns the soft limit that the kernel reports after it is set to `size`. Newer kernels discard soft limits in cgroup v1."""
    group = f"/sys/fs/cgroup/memory/muster-test-{os.urandom(4).hex()}"
    if not os.path.isdir(os.path.dirname(group)):
        return size
    os.mkdir(group)
    try:
        with open(f"{group}/memory.soft_limit_in_bytes", "w") as f:
            f.write(str(size))
        with open(f"{group}/memory.soft_limit_in_bytes") as f:
            return int(f.read())
    finally:
        os.rmdir(group)


class ContainerKeys(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        assert os.geteuid() == 0, "containers with devices are made by root only"
        cls.cluster = Cluster(1)
        cls.unix = cls.cluster[0].unix(60)
        upload_image(cls.unix, cls.cluster.folder)

    @classmethod
    def tearDownClass(cls):
        cls.cluster.__exit__(None, None, None)

    def launch(self, name, config=None, devices=None):
        self.unix.done("POST", "/1.0/instances", {"name": name, "start": True, "config": config or {}, "devices": devices or {},
                                                  "source": {"type": "image", "alias": "tiny"}})
        self.addCleanup(self.drop, name)

    def drop(self, name):
        if self.unix.get(f"/1.0/instances/{name}").metadata["status"] != "Stopped":
            self.power(name, "stop")
        self.unix.done("DELETE", f"/1.0/instances/{name}")

    def power(self, name, action):
        self.unix.done("PUT", f"/1.0/instances/{name}/state", {"action": action, "force": True})

    def set(self, name, **config):
        """Sets configuration keys. In a key's name, _ stands for a dot and __ for an underscore. The value "" unsets the key."""
        plain = lambda key: key.replace("__", "-").replace("_", ".").replace("-", "_")
        return self.unix.ask("PATCH", f"/1.0/instances/{name}", {"config": {plain(k): v for k, v in config.items()}})

    def put_devices(self, name, devices):
        self.unix.done("PUT", f"/1.0/instances/{name}", {**self.unix.get(f"/1.0/instances/{name}").metadata, "devices": devices})

    def sh(self, name, line):
        return run_in(self.unix, name, "sh", "-c", line)[1].strip()

    def init(self, name):
        return state(self.unix, name)["pid"]

    def group(self, name, *files):
        """Reads a container's cgroup limit from the first of `files` that exists in this cgroup version."""
        with open(f"/proc/{self.init(name)}/cgroup") as f:
            tree = f.readline().strip().split(":")[2]
        for file in files:
            for path in cgroups_matching(f"{tree[1:]}/{file}"):
                with open(path) as f:
                    return f.read().strip()
        return None

    # Tests of disk devices.

    def test_a_disk_shows_submounts_only_if_it_is_recursive(self):
        directory = os.path.join(self.cluster.folder, "above")
        os.makedirs(directory + "/sub")
        os.makedirs(directory + "/later")
        os.chmod(directory, 0o777)
        subprocess.run(["mount", "-t", "tmpfs", "x", directory + "/sub"], check=True)
        self.addCleanup(subprocess.run, ["umount", directory + "/sub", directory + "/later"], capture_output=True)
        open(directory + "/sub/hidden", "w").close()
        disk = {"type": "disk", "source": directory, "path": "/mnt"}
        self.launch("d1", devices={"d": disk})
        self.assertEqual(self.sh("d1", "ls /mnt; ls /mnt/sub"), "later\nsub")
        # A submount that appears after the start is hidden too, and does not prevent the container from rebooting.
        subprocess.run(["mount", "-t", "tmpfs", "x", directory + "/later"], check=True)
        open(directory + "/later/hidden", "w").close()
        first = self.init("d1")
        run_in(self.unix, "d1", "reboot", "-f")
        wait_for(lambda: self.init("d1") not in (0, first))
        self.assertEqual(self.sh("d1", "ls /mnt/later; echo > /mnt/file; ls /mnt"), "file\nlater\nsub")
        self.put_devices("d1", {"d": {**disk, "recursive": "true"}})
        self.assertEqual(self.sh("d1", "ls /mnt/sub /mnt/later | grep -c hidden"), "2")
        self.power("d1", "restart")
        self.assertEqual(self.sh("d1", "ls /mnt/sub /mnt/later | grep -c hidden"), "2")

    def test_a_device_node_cannot_be_opened_after_its_device_is_removed(self):
        """A privileged container keeps access to the default device nodes, and to nodes that another device still grants."""
        char = lambda minor, path: {"type": "unix-char", "major": "1", "minor": minor, "path": path}
        self.launch("u1", config={"security.privileged": "true"})
        run_in(self.unix, "u1", "sh", "-c", "mknod /root/k c 1 11; mknod /root/z c 1 5")
        may = lambda node: "yes" if run_in(self.unix, "u1", "sh", "-c", f"exec 3</root/{node}")[0] == 0 else "no"
        self.assertEqual((may("k"), may("z")), ("no", "yes"))
        self.put_devices("u1", {"a": char("11", "/dev/a"), "b": char("11", "/dev/b"), "z": char("5", "/dev/z")})
        self.assertEqual(may("k"), "yes")
        self.put_devices("u1", {"b": char("11", "/dev/b")})
        self.assertEqual((may("k"), may("z")), ("yes", "yes"))
        self.put_devices("u1", {})
        self.assertEqual((may("k"), may("z")), ("no", "yes"))

    def test_read_and_write_limits_of_a_disk_are_applied_to_the_cgroup(self):
        image, directory = (os.path.join(self.cluster.folder, name) for name in ("fs", "mounted"))
        os.mkdir(directory)
        subprocess.run(["truncate", "-s", "8M", image], check=True)
        subprocess.run(["mkfs.ext4", "-q", image], check=True)
        subprocess.run(["mount", "-o", "loop", image, directory], check=True)
        self.addCleanup(subprocess.run, ["umount", directory])
        on = os.stat(directory).st_dev
        device = f"{os.major(on)}:{os.minor(on)}"
        disk = {"type": "disk", "source": directory, "path": "/mnt"}
        self.launch("i1", devices={"d": {**disk, "limits.read": "1MB", "limits.write": "20iops"}})

        def rates():
            """Returns the limits on bytes read and on write operations."""
            if self.group("i1", "blkio.throttle.read_bps_device") is None:
                line = next((x for x in (self.group("i1", "io.max") or "").split("\n") if x.startswith(device + " ")), "")
                found = dict(word.split("=") for word in line.split()[1:])
                return [found.get(key, "max").replace("max", "") for key in ("rbps", "wiops")]
            return [next((x.split()[1] for x in self.group("i1", f"blkio.throttle.{file}_device").split("\n") if x.startswith(device + " ")), "")
                    for file in ("read_bps", "write_iops")]

        wait_for(lambda: rates() == ["1000000", "20"])
        self.put_devices("i1", {"d": {**disk, "limits.max": "2MB"}})
        self.assertEqual(rates(), ["2000000", ""])
        self.put_devices("i1", {"d": disk})
        self.assertEqual(rates(), ["", ""])

    # Tests of the liblxc configuration.

    def test_sysctl_keys_are_applied_and_reset_at_restart(self):
        wanted = {"kernel.shmmax": "99999999", "kernel.msgmax": "16384", "fs.mqueue.msg_max": "20", "net.ipv4.ip_forward": "1",
                  "kernel.domainname": "example.org"}
        show = "cat " + " ".join("/proc/sys/" + key.replace(".", "/") for key in wanted)
        for name, config in (("s1", {}), ("s2", {"security.privileged": "true"})):
            self.launch(name, config=config)
            before = self.sh(name, show)
            self.unix.done("PATCH", f"/1.0/instances/{name}", {"config": {"linux.sysctl." + k: v for k, v in wanted.items()}})
            self.power(name, "restart")
            self.assertEqual(self.sh(name, show).split("\n"), list(wanted.values()), name)
            self.unix.done("PATCH", f"/1.0/instances/{name}", {"config": {"linux.sysctl." + k: "" for k in wanted}})
            self.power(name, "restart")
            self.assertEqual(self.sh(name, show), before, name)

    def test_the_writable_files_in_proc_do_not_affect_the_host(self):
        """The container's root can open for writing only those files in /proc that belong to the container's namespaces."""
        self.launch("s3")
        opened = self.sh("s3", "find /proc/sys /proc/sysrq-trigger /proc/irq /proc/fs -type f 2>/dev/null | "
                               "while read f; do (: >>$f) 2>/dev/null && echo $f; done").split()
        own = ("net/", "fs/mqueue/", "user/max_", "kernel/auto_msgmni", "kernel/msg", "kernel/sem", "kernel/shm", "kernel/ns_last_pid", "kernel/pid_max")
        self.assertIn("/proc/sys/kernel/shmmax", opened)
        self.assertEqual([f for f in opened if not f.startswith(tuple("/proc/sys/" + name for name in own))], [])

    def test_lxc_settings_in_the_raw_lxc_key_are_applied_and_invalid_settings_are_refused(self):
        lines = ["lxc.cgroup2.devices.allow = c 10:200 rwm", "lxc.cgroup.devices.allow = c 10:200 rwm", "lxc.proc.oom_score_adj = 7",
                 "lxc.sysctl.net.ipv4.ip_forward = 1"]
        self.launch("r1", config={"raw.lxc": "\n".join(lines)})
        self.assertEqual(self.sh("r1", "cat /proc/1/oom_score_adj /proc/sys/net/ipv4/ip_forward"), "7\n1")
        for bad in ("lxc.cgroupx.a = 1", "lxc.signal.halt = nonsense"):
            self.assertEqual(self.set("r1", raw_lxc=bad).status, 400, bad)

    def test_raw_lxc_of_a_profile_is_checked_outside_the_http_front(self):
        """The run fails if a server logs that its front has waited for liblxc."""
        client = self.cluster[0].unix()
        client.done("POST", "/1.0/profiles", {"name": "raw", "config": {"raw.lxc": "lxc.signal.halt = SIGTERM"}})
        self.assertEqual(client.get("/1.0/profiles/raw").metadata["config"], {"raw.lxc": "lxc.signal.halt = SIGTERM"})
        self.assertEqual(client.ask("PATCH", "/1.0/profiles/raw", {"config": {"raw.lxc": "lxc.signal.halt = nonsense"}}).status, 400)
        self.assertEqual(client.ask("PATCH", "/1.0/profiles/raw", b'{"config": {"raw\\u002elxc": "lxc.signal.halt = nonsense"}}').status, 400)

    def test_image_overlay_uses_fixed_mount_options_and_allows_directory_renames(self):
        self.launch("o1")
        with open(f"/proc/{self.init('o1')}/mountinfo") as f:
            options = next(line for line in f if line.split()[4] == "/")
        if " overlay " in options:
            with open("/sys/module/overlay/parameters/redirect_always_follow") as f:
                self.assertTrue("redirect_dir=follow" in options or f.read().strip() == "Y", options)
            self.assertNotIn("index=on", options)
        self.assertEqual(self.sh("o1", "mv /usr /elsewhere && ls -d /usr /elsewhere 2>/dev/null"), "/elsewhere")

    # Tests of resource limits.

    def test_processor_limits_set_the_cpuset_and_the_quota(self):
        everybody = cpus()
        self.launch("p1", config={"limits.cpu": "0-63"})  # a range beyond the host's CPUs selects those that exist
        self.assertEqual(self.sh("p1", "nproc"), str(len(everybody)))
        self.assertEqual(self.set("p1", limits_cpu="1").status, 200)
        self.assertEqual(self.sh("p1", "nproc"), "1")
        # A CPU time allowance is independent of the cpuset and leaves it unchanged.
        self.assertEqual(self.set("p1", limits_cpu_allowance="200ms/100ms").status, 200)
        self.assertEqual(self.sh("p1", "nproc"), "1")
        self.assertIn("200000", self.group("p1", "cpu.max", "cpu.cfs_quota_us"))
        if len(everybody) > 1:
            where = lambda name: self.group(name, "cpuset.cpus")
            self.launch("p2", config={"limits.cpu": "1"})
            self.assertNotEqual(where("p1"), where("p2"))
            self.launch("p3", config={"limits.cpu": where("p2") + "-" + where("p2")})
            self.stop("p2")
            self.launch("p4", config={"limits.cpu": "1"})
            wait_for(lambda: where("p4") != where("p3"), 30)
        self.assertEqual(self.set("p1", limits_cpu="", limits_cpu_allowance="").status, 200)
        self.assertEqual(self.sh("p1", "nproc"), str(len(everybody)))
        self.assertEqual(self.group("p1", "cpu.max", "cpu.cfs_quota_us").split()[0].replace("max", "-1"), "-1")
        self.assertEqual(self.set("p1", limits_cpu_nodes="balanced").status, 200)

    def stop(self, name):
        self.power(name, "stop")

    def test_memory_too_small_to_start_a_container_is_refused_as_a_limit(self):
        self.launch("m1")
        refused = self.set("m1", limits_memory="512")
        self.assertIn("512MiB", refused.json["error"])
        self.assertEqual(self.set("m1", limits_memory="1MiB").status, 200)
        self.power("m1", "restart")

    def test_memory_process_and_cpu_limits_are_applied_to_the_cgroup(self):
        self.launch("l1", config={"limits.memory": "64MiB", "limits.processes": "50", "limits.cpu.allowance": "50%", "limits.cpu.priority": "5"})
        hard, soft = ("memory.max", "memory.limit_in_bytes"), ("memory.high", "memory.soft_limit_in_bytes")
        share = ("cpu.weight", "cpu.shares")
        bounds = lambda: [int(self.group("l1", *files).replace("max", "-1")) for files in (hard, soft, ("pids.max",), share)]
        first = bounds()
        self.assertEqual((first[0], first[2]), (64 * MIB, 50))
        self.assertEqual(self.set("l1", limits_memory_enforce="soft", limits_processes="60", limits_cpu_priority="").status, 200)
        now = bounds()
        self.assertEqual(now[1:3], [soft_limit_kept_as(64 * MIB), 60])
        if now[1] != 64 * MIB:
            wait_for(lambda: "no soft limits" in self.unix.get("/1.0/warnings?recursion=1").body.decode(), 30)
        self.assertTrue(now[0] > 1 << 40 or now[0] == -1, now)
        self.assertGreater(now[3], first[3])
        self.assertEqual(self.set("l1", limits_memory_enforce="", limits_cpu_allowance="").status, 200)
        self.assertEqual(bounds()[0], 64 * MIB)
        self.assertIn(bounds()[3], (100, 1024))
        self.assertEqual(self.set("l1", limits_memory="", limits_processes="").status, 200)
        self.assertTrue(bounds()[0] > 1 << 40 or bounds()[0] == -1, bounds())
        self.assertEqual(self.group("l1", "pids.max"), "max")

    def test_swap_keys_are_applied_to_the_cgroup(self):
        self.launch("w1", config={"limits.memory": "64MiB"})
        if self.group("w1", "memory.swappiness") is None:
            self.check_swap_of_v2()
            return
        usual = self.group("w1", "memory.swappiness")
        for config, ready in (({"limits_memory_swap": "false"}, "0"), ({"limits_memory_swap": "true"}, usual),
                              ({"limits_memory_swap_priority": "0"}, "70"), ({"limits_memory_swap_priority": "10"}, "60"),
                              ({"limits_memory_swap_priority": ""}, usual), ({"limits_memory_swap": ""}, usual)):
            self.assertEqual(self.set("w1", **config).status, 200)
            self.assertEqual(self.group("w1", "memory.swappiness"), ready, config)
        both = lambda: self.group("w1", "memory.memsw.limit_in_bytes")
        free = both()
        self.assertEqual(self.set("w1", limits_memory_swap="16MiB").status, 200)
        self.assertIn(both(), (str(80 * MIB), None))
        self.assertEqual(self.set("w1", limits_memory="32MiB").status, 200)
        self.assertIn(both(), (str(48 * MIB), None))
        self.assertEqual(self.set("w1", limits_memory="128MiB", limits_memory_swap="").status, 200)
        self.assertEqual((both(), self.group("w1", "memory.limit_in_bytes")), (free, str(128 * MIB)))

    def check_swap_of_v2(self):
        for value, most in (("false", "0"), ("true", "max"), ("16MiB", str(16 * MIB)), ("", "max")):
            self.assertEqual(self.set("w1", limits_memory_swap=value).status, 200)
            self.assertEqual(self.group("w1", "memory.swap.max"), most)

    # Tests of network interfaces.

    def links(self, name):
        return {link["ifname"]: link for link in json.loads(output("nsenter", "-t", str(self.init(name)), "-n", "ip", "-j", "link"))}

    def host_link(self, name):
        shown = output("ip", "-j", "link", "show", "dev", name)
        return json.loads(shown)[0] if shown else None

    def test_bridged_nic_inherits_the_mtu_of_its_parent(self):
        parent = "mt" + os.urandom(4).hex()
        subprocess.run(["ip", "link", "add", parent, "type", "bridge"], check=True)
        subprocess.run(["ip", "link", "set", parent, "mtu", "1400"], check=True)
        self.addCleanup(subprocess.run, ["ip", "link", "del", parent], capture_output=True)
        nic = {"type": "nic", "nictype": "bridged", "parent": parent}
        self.launch("n1", devices={"a": nic})
        self.put_devices("n1", {"a": nic, "b": nic, "c": {**nic, "mtu": "1300"}})
        sizes = lambda: [self.links("n1")[f"eth{i}"]["mtu"] for i in range(3)]
        self.assertEqual(sizes(), [1400, 1400, 1300])
        self.put_devices("n1", {"a": nic, "b": nic, "c": nic})
        self.assertEqual(sizes(), [1400] * 3)

    def test_host_interface_gets_its_mac_and_mtu_back_after_passthrough(self):
        a, b = ("mu" + os.urandom(4).hex() for _ in range(2))
        subprocess.run(["ip", "link", "add", a, "mtu", "1450", "type", "veth", "peer", "name", b], check=True)
        self.addCleanup(subprocess.run, ["ip", "link", "del", b], capture_output=True)
        own = self.host_link(a)["address"]
        nic = {"type": "nic", "nictype": "physical", "parent": a, "hwaddr": "00:16:3e:00:00:02", "mtu": "1300"}
        seen = lambda: (self.links("f1")["eth0"]["address"], self.links("f1")["eth0"]["mtu"])
        self.launch("f1", devices={"a": nic})
        self.assertEqual(seen(), ("00:16:3e:00:00:02", 1300))
        self.put_devices("f1", {"a": {**nic, "hwaddr": "", "mtu": ""}})
        self.assertEqual(seen(), (own, 1450))
        self.put_devices("f1", {})
        self.put_devices("f1", {"a": nic})
        self.assertEqual(seen(), ("00:16:3e:00:00:02", 1300))
        self.power("f1", "stop")
        wait_for(lambda: self.host_link(a))
        self.assertEqual((self.host_link(a)["address"], self.host_link(a)["mtu"]), (own, 1450))

    # Tests of proxy devices.

    def test_the_socket_file_of_a_proxy_is_removed_with_the_device(self):
        self.launch("x1")
        path = os.path.join(self.cluster.folder, "s")
        proxy = {"type": "proxy", "listen": f"unix:{path}", "connect": "tcp:127.0.0.1:80"}
        mode = lambda: oct(os.stat(path).st_mode & 0o777)
        self.put_devices("x1", {"p": {**proxy, "mode": "0600"}})
        self.assertEqual(mode(), "0o600")
        self.put_devices("x1", {"p": proxy})
        self.assertEqual(mode(), "0o644")
        self.put_devices("x1", {"p": {**proxy, "listen": f"unix:{path}2"}})
        self.assertEqual((os.path.exists(path), os.path.exists(path + "2")), (False, True))
        self.put_devices("x1", {"p": {**proxy, "listen": "unix:/root/s", "connect": f"unix:{path}", "bind": "instance"}})
        self.assertEqual((os.path.exists(path + "2"), self.sh("x1", "stat -c %a /root/s")), (False, "644"))
        self.put_devices("x1", {"p": proxy})
        self.assertEqual(self.sh("x1", "ls /root"), "")
        self.power("x1", "stop")
        wait_for(lambda: not os.path.exists(path))
        with socket.socket(socket.AF_UNIX) as other:  # a socket that another process has bound is not removed
            self.power("x1", "start")
            os.unlink(path)
            other.bind(path)
            self.put_devices("x1", {})
            self.assertTrue(os.path.exists(path))

    def test_uid_and_proxy_protocol_of_a_proxy_device_are_applied(self):
        self.launch("x2")
        inside = f"/proc/{self.init('x2')}/root/s"
        root = os.stat(f"/proc/{self.init('x2')}").st_uid
        proxy = {"type": "proxy", "listen": "tcp:127.0.0.1:%d" % free_port(), "connect": "unix:/s"}
        with socket.socket(socket.AF_UNIX) as there:
            there.bind(inside)
            there.listen()
            os.chmod(inside, 0o777)
            for more, who, said in (({}, 0, b""), ({"security.uid": "7", "security.gid": "8"}, root + 7, b""),
                                    ({"proxy_protocol": "true"}, 0, b"PROXY TCP4 127.0.0.1 127.0.0.1 "), ({}, 0, b"")):
                self.put_devices("x2", {"p": {**proxy, **more}})
                with socket.create_connection(("127.0.0.1", int(proxy["listen"].split(":")[2]))) as client:
                    heard, _ = there.accept()
                    client.shutdown(socket.SHUT_WR)
                    uid = struct.unpack("3i", heard.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12))[1]
                    self.assertEqual(uid, who, more)
                    self.assertEqual(heard.recv(1000)[:len(said) or 1], said, more)
                    heard.close()

    # Tests of boot and snapshot keys.

    def test_a_startup_snapshot_schedule_takes_a_snapshot_at_each_start(self):
        names = lambda: [s["name"] for s in self.unix.get("/1.0/instances/b1/snapshots?recursion=1").metadata]
        self.launch("b1", config={"snapshots.schedule": "@startup, 10 5,6 1 1 *", "boot.autostart": "last-state"})
        self.assertEqual(names(), ["snap0"])
        self.power("b1", "restart")
        self.assertEqual(names(), ["snap0", "snap1"])
        self.assertEqual(self.set("b1", snapshots_schedule="").status, 200)
        self.power("b1", "restart")
        self.assertEqual(names(), ["snap0", "snap1"])

    def test_with_delete_protection_an_instance_cannot_be_deleted(self):
        self.launch("k1", config={"security.protection.delete": "true"})
        self.power("k1", "stop")
        gone = lambda: self.unix.ask("DELETE", "/1.0/instances/k1").status
        self.assertEqual(gone(), 400)
        self.assertEqual(self.set("k1", security_protection_delete="").status, 200)

    def test_host_shutdown_action_selects_a_clean_or_forced_stop(self):
        self.launch("g1")
        run_in(self.unix, "g1", "sh", "-c", "echo '::shutdown:/bin/touch /root/was-told' >> /etc/inittab")
        self.power("g1", "restart")
        for action, is_clean in (("force-stop", False), ("stop", True), ("force-stop", False), ("", True)):
            self.assertEqual(self.set("g1", boot_host__shutdown__action=action).status, 200)
            self.sh("g1", "rm -f /root/was-told")
            self.assertEqual(self.cluster[0].muster("shutdown", timeout=60).returncode, 0)
            self.cluster[0].process.wait(20)
            self.cluster.restart(self.cluster[0])
            type(self).unix = self.cluster[0].unix(60)
            wait_for(lambda: self.unix.get("/1.0/instances/g1").status == 200 and self.init("g1") > 0, 30)
            self.assertEqual(self.sh("g1", "ls /root"), "was-told" if is_clean else "", action)

    # Tests of project keys.

    def test_the_tenant_of_a_restricted_project_gets_only_allowed_devices_and_instances(self):
        root = {"root": {"type": "disk", "path": "/", "pool": "default"}}
        self.unix.done("POST", "/1.0/projects", {"name": "r", "config": {"restricted": "true", "features.images": "false"}})
        asked = lambda name: ("POST", "/1.0/instances?project=r", {"name": name, "devices": root, "source": {"type": "image", "alias": "tiny"}})
        self.unix.done(*asked("own"))
        proxy = {"type": "proxy", "listen": "tcp:127.0.0.1:9", "connect": "tcp:127.0.0.1:9"}
        node = lambda kind: {"type": kind, "path": "/dev/x", "major": "1", "minor": "3"}
        change = lambda **more: self.unix.ask("PATCH", "/1.0/instances/own?project=r", more).status
        backup = lambda: self.unix.ask("POST", "/1.0/instances/own/backups?project=r", {"name": os.urandom(3).hex()}).status
        attempts = {"devices.proxy": lambda: change(devices={"x": proxy}), "devices.nic": lambda: change(devices={"x": {"type": "nic", "nictype": "p2p"}}),
                    "devices.unix-char": lambda: change(devices={"x": node("unix-char")}),
                    "devices.unix-block": lambda: change(devices={"x": node("unix-block")}),
                    "containers.nesting": lambda: change(config={"security.nesting": "true"}),
                    "containers.privilege": lambda: change(config={"security.privileged": "true"}),
                    "containers.lowlevel": lambda: change(config={"linux.kernel_modules": "loop"}), "backups": backup}
        for key, attempt in attempts.items():
            allow = lambda value, key=key: self.unix.done("PATCH", "/1.0/projects/r", {"config": {"restricted." + key: value}})
            self.assertGreaterEqual(attempt(), 400, key)
            allow("allow")
            self.assertLess(attempt(), 300, key)
            self.unix.done("PUT", "/1.0/instances/own?project=r", {"devices": root})
            allow("")
            self.assertGreaterEqual(attempt(), 400, key)
        for value, is_refused in (("1", True), ("2", False)):
            self.unix.done("PATCH", "/1.0/projects/r", {"config": {"limits.containers": value}})
            if is_refused:
                with self.assertRaisesRegex(AssertionError, "Reached maximum number of instances"):
                    self.unix.done(*asked("more"))
            else:
                self.unix.done(*asked("more"))

    def test_a_project_limit_for_an_unknown_pool_is_refused(self):
        project = lambda name, pool: self.unix.ask("POST", "/1.0/projects", {"name": name, "config": {f"limits.disk.pool.{pool}": "1GiB"}})
        self.assertIn("no such storage pool", project("q1", "defualt").json["error"])
        self.assertEqual(project("q2", "default").status, 201)
        self.assertEqual(self.unix.ask("PATCH", "/1.0/projects/q2", {"config": {"limits.disk.pool.x": "1"}}).status, 400)
        self.unix.done("DELETE", "/1.0/projects/q2")


if __name__ == "__main__":
    unittest.main()
