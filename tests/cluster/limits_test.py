"""Limits of containers that run: as they are now, not as they were at the start."""
import os
import unittest

from holding import Holding
from loopback import cgroups_matching, wait_for

MIB = 1 << 20


class Limits(Holding):
    def held_to(self, *files):
        """What the container's group is held to, in the file that this version of cgroups has."""
        tree = "muster/" + self.member.dir.replace("/", "-") + "/i*/container"
        for file in files:
            for path in cgroups_matching(f"{tree}/{file}"):
                with open(path) as f:
                    return f.read().split()[0]
        return None

    def memory(self):
        return self.held_to("memory.max", "memory.limit_in_bytes")

    def test_limits_follow_the_instance_and_its_profile(self):
        self.launch("l1", config={"limits.memory": "64MiB"})
        client = self.client()
        self.assertEqual(self.memory(), str(64 * MIB))
        free = self.held_to("pids.max")
        for method in ("PATCH", "PUT"):  # in effect when it is answered
            wanted = {"limits.memory": f"{96 + len(method)}MiB", "limits.processes": "50"}
            client.done(method, "/1.0/instances/l1", {"config": wanted, "profiles": ["default"]})
            self.assertEqual((self.memory(), self.held_to("pids.max")), (str((96 + len(method)) * MIB), "50"))
        client.done("PUT", "/1.0/instances/l1", {"config": {}, "profiles": ["default"]})
        self.assertEqual(self.held_to("pids.max"), free)
        self.assertNotEqual(self.memory(), str(99 * MIB))
        client.done("PATCH", "/1.0/profiles/default", {"config": {"limits.memory": "80MiB"}})
        wait_for(lambda: self.memory() == str(80 * MIB))
        self.member.kill()
        self.cluster.restart(self.member)
        client = self.client()
        client.done("PATCH", "/1.0/profiles/default", {"config": {"limits.memory": "81MiB"}})
        wait_for(lambda: self.memory() == str(81 * MIB))

    def test_what_this_kernel_may_lack_keeps_nobody_from_starting(self):
        self.launch("l1", config={"limits.disk.priority": "7", "limits.hugepages.64KB": "4MiB", "limits.memory.swap": "false",
                                  "limits.memory.swap.priority": "3", "limits.cpu.priority": "3", "limits.cpu.allowance": "20ms/50ms"})
        self.assertEqual(self.status("l1"), "Running")

    def test_what_the_kernel_does_not_take_is_said_and_kept(self):
        self.launch("l1")
        self.run_in("l1", "sh", "-c", "head -c 20000000 /dev/zero > /dev/shm/file")  # in memory, whatever is short
        answer = self.client().ask("PATCH", "/1.0/instances/l1", {"config": {"limits.memory": "4MiB"}})
        if answer.status != 200:  # cgroup v2 takes it, and ends what is too large
            self.assertIn("limits apply only from the next start", answer.json["error"])
        self.assertEqual(self.client().get("/1.0/instances/l1").metadata["config"]["limits.memory"], "4MiB")
        self.stop("l1")
        self.assertIsNone(self.change("l1", "start"))

    def test_a_set_of_processors(self):
        self.launch("l1", config={"limits.cpu": "0-0"})
        self.assertEqual(self.held_to("cpuset.cpus"), "0")
        self.client().done("PATCH", "/1.0/instances/l1", {"config": {"limits.cpu": ""}})
        with open("/sys/devices/system/cpu/online") as f:
            self.assertEqual(self.held_to("cpuset.cpus"), f.read().strip())
        self.client().done("PATCH", "/1.0/instances/l1", {"config": {"limits.cpu.nodes": "0"}})
        with open("/sys/devices/system/node/node0/cpulist") as f:
            self.assertEqual(self.held_to("cpuset.cpus"), f.read().strip())


class Kernel(Holding):
    """What liblxc is told at the start."""

    def test_limits_sysctl_and_lines_of_its_own(self):
        self.launch("k1", config={"limits.kernel.nofile": "100:200", "linux.sysctl.net.ipv4.ip_forward": "1",
                                  "raw.lxc": "# a folder in memory\nlxc.mount.entry = tmpfs srv tmpfs size=64k,create=dir 0 0"})
        shown = self.run_in("k1", "sh", "-c", "ulimit -n; ulimit -Hn; cat /proc/sys/net/ipv4/ip_forward /proc/1/limits; grep ' /srv ' /proc/mounts")
        self.assertRegex(shown, r"Max open files +100 +200 ")
        self.assertIn("\n1\n", shown)
        self.assertIn("tmpfs /srv tmpfs", shown)

    def test_what_waits_for_the_next_start_is_said(self):
        self.launch("k1")
        client = self.client()
        asked = {"config": {"limits.kernel.nofile": "100", "limits.processes": "99", "user.a": "b"}}
        self.assertEqual(client.ask("PATCH", "/1.0/instances/k1", asked).metadata, {"waits_for_restart": ["limits.kernel.nofile"]})
        self.assertFalse(client.ask("PATCH", "/1.0/instances/k1", asked).metadata)

    def test_modules_of_the_kernel(self):
        self.launch("k1", config={"linux.kernel_modules": os.listdir("/sys/module")[0]})
        self.stop("k1")
        self.client().done("PATCH", "/1.0/instances/k1", {"config": {"linux.kernel_modules": "no-such-module"}})
        self.assertIn("the kernel module no-such-module cannot be loaded", self.change("k1", "start"))

    def test_containers_may_run_in_it(self):
        inner = "mkdir -p /tmp/p && unshare -Ufpmr sh -c 'mount -t proc proc /tmp/p && echo mounted'"
        for nesting in ("false", "true"):
            self.launch("k" + nesting, config={"security.nesting": nesting})
            self.assertEqual("mounted" in self.run_in("k" + nesting, "sh", "-c", inner), nesting == "true")


if __name__ == "__main__":
    unittest.main()
