"""Tests `muster protect` and `muster drill` with containers in a `dir` pool."""
import contextlib
import glob
import os
import pathlib
import signal
import socket
import subprocess
import unittest

from hosts import OUTSIDE, Hosts
from loopback import wait_for
from resilience import LAN, NIC, drill, drill_leftovers, launch_web, muster, shell, verdicts

SO_RCVBUFFORCE, ALL_PROTOCOLS = 33, 3


@contextlib.contextmanager
def captured(cluster):
    """Yields a list that receives the frames of all links of all servers and their overlay routers."""
    frames = []
    with contextlib.ExitStack() as stack:
        captures = [stack.enter_context(space.open_socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ALL_PROTOCOLS)))
                    for host in cluster.members for space in host.namespaces()]
        for capture in captures:
            capture.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 200 << 20)
        yield frames
        for capture in captures:
            with contextlib.suppress(BlockingIOError):
                while True:
                    frames.append(capture.recv(2048, socket.MSG_DONTWAIT))


class DrillCluster(unittest.TestCase):
    """The container `web` runs on n1, with a volume, a NIC and a proxy device. Its replica is synced only on request."""
    pool = "default"

    @classmethod
    def setUpClass(cls):
        cls.c = c = cls.enterClassContext(Hosts(3))
        c.wait_voters(3)
        c.api.done("PATCH", "/1.0", {"config": {"cluster.healing_threshold": "300"}})
        c.api.done("POST", "/1.0/networks", LAN)
        if cls.pool != "default":
            for host in c.members:
                c.api.done("POST", f"/1.0/storage-pools?target={host.name}", {"name": cls.pool, "driver": cls.pool, "config": {"size": "400MiB"}})
            c.api.done("POST", "/1.0/storage-pools", {"name": cls.pool, "driver": cls.pool})
        c.api.done("POST", f"/1.0/storage-pools/{cls.pool}/volumes/custom?target=n1", {"name": "data"})
        devices = {**NIC, "root": {"type": "disk", "pool": cls.pool, "path": "/"}, "data": {"type": "disk", "pool": cls.pool, "source": "data", "path": "/v"},
                   "port": {"type": "proxy", "listen": "tcp:0.0.0.0:8080", "connect": "tcp:127.0.0.1:80"}}
        cls.web = launch_web(c, "web", c[0], devices, {"cluster.replicas.interval": "1H", "cluster.drill.check": "http:80/"})
        shell(c[0], "web", "echo in the volume >/v/file; head -c 3000000 /dev/urandom >/noise; ln /noise /link; rm /bin/yes; mkfifo /fifo")
        cls.protect_output = muster(c[1], "protect", "--all", "--timeout", "120")

    @property
    def target(self):
        name = wait_for(lambda: verdicts(self.c[0])["web"]["to"], 60, 0.3)
        return next(host for host in self.c.members if host.name == name)

    def tearDown(self):
        self.assertEqual([left for host in self.c.members for left in drill_leftovers(host)], [])

    def expect(self, outcome, reason="", *arguments):
        result = drill(self.c[0], "web", *arguments)
        self.assertEqual(result["outcome"], outcome, result)
        self.assertIn(reason, result["reason"])
        return result

    def warning_types(self):
        return [one["type"] for one in self.c.warnings()]

    def begin_endless_drill(self, host):
        target = self.target
        command = self.enterContext(subprocess.Popen(host.muster_command("drill", "web", "--check", "sleep 4321"), stdout=subprocess.PIPE, text=True))
        self.addCleanup(command.kill)
        wait_for(lambda: target.run("pgrep", "-xf", "sleep 4321", check=False), 60, 0.1)
        return command


class Drills(DrillCluster):
    def replica_file(self, name):
        path, = glob.glob(f"{self.target.dir}/storage-pools/default/replicas/*/*/files/{name}")
        return pathlib.Path(path)

    def test_protect_states_the_disk_space_and_a_second_run_changes_nothing(self):
        self.assertRegex(self.protect_output, r"default/web +[3-9] MiB +cluster.healing=replica cluster.replicas=1\n(.|\n)*yes: to n")
        self.assertIn("none needed", muster(self.c[0], "protect", "web"))
        self.assertIn("only 3 servers", muster(self.c[0], "protect", "web", "--replicas", "3", code=1))

    def test_copy_has_the_data_and_the_address_and_changes_neither_the_instance_nor_the_replica(self):
        pid, target = self.web.find().pid, self.target
        address = wait_for(lambda: [one for one in self.web.addresses() if one.startswith("10.")])[0]
        result = self.expect("passed", "", "--check", f"sh -ec 'wget -O- {address} | grep web; grep volume /v/file; rm /v/file /noise'")
        self.assertEqual((result["member"], result["remarks"]), (target.name, ['without the device "port"']))
        self.assertEqual((self.web.find().pid, shell(self.c[0], "web", "cat /v/file")), (pid, "in the volume"))
        self.assertEqual(self.replica_file("file").read_text(), "in the volume\n")
        self.assertRegex(self.c[2].muster("status").stdout, r"1 of 1 passed; the oldest was rehearsed \d+ s ago: up in \d+ s, \d+ \w+ behind")
        self.assertIn('muster_drill_passed{kind="failover",name="web",project="default",vault=""} 1', self.c.api.get("/1.0/metrics").body.decode())

    def test_no_packet_of_the_copy_appears_on_any_link(self):
        send = f"ping -c1 -W5 -p PATTERN 10.95.0.1; for to in {OUTSIDE} 10.95.0.255 10.95.0.99 fd95::1; do ping -c1 -W1 -p PATTERN $to & done; wait"
        wait_for(lambda: any(one.startswith("10.") for one in self.web.find().addresses()))
        with captured(self.c) as frames:
            self.expect("passed", "", "--check", f"sh -ec '{send.replace('PATTERN', 'c5')}'")
            shell(self.c[0], "web", send.replace("PATTERN", "a7"))
        self.assertEqual([any(pattern * 32 in frame for frame in frames) for pattern in (b"\xc5", b"\xa7")], [False, True])

    def test_damaged_replica_fails_with_a_warning_and_is_repaired_without_a_command(self):
        file = self.replica_file("file")
        for damage, text in ((lambda: file.write_text("in the vXlume\n"), "/file has the wrong content"), (file.unlink, "/file is missing")):
            damage()
            self.expect("failed", f"the replica is damaged: {text}")
            self.assertIn("Failover drill failed", self.warning_types())
            wait_for(lambda: "Failover drill failed" not in self.warning_types(), 120, 0.5)
            self.assertEqual(file.read_text(), "in the volume\n")

    def test_full_sync_repairs_a_damaged_replica(self):
        self.replica_file("file").write_text("in the vXlume\n")
        muster(self.c[0], "replica", "sync", "--full", "web")
        self.expect("passed")

    def test_service_that_does_not_start_fails(self):
        for script, timeout_s, outcome in (("chmod -x /etc/init.d/rcS", "2", "failed"), ("chmod +x /etc/init.d/rcS", "120", "passed")):
            self.c.api.done("PATCH", self.web.url(), {"config": {"cluster.drill.timeout": timeout_s}})
            shell(self.c[0], "web", script)
            muster(self.c[0], "replica", "sync", "web")
            self.expect(outcome, "did not pass within 2 s: port 80" if outcome == "failed" else "")

    def test_ctrl_c_cancels_the_drill(self):
        command = self.begin_endless_drill(self.c[0])
        command.send_signal(signal.SIGINT)
        self.assertEqual(command.wait(60), 1)
        wait_for(lambda: "the drill was cancelled" in muster(self.c[0], "drill", "--list"), 60, 0.2)

    def test_failed_check_reports_its_output(self):
        self.c.api.done("PATCH", self.web.url(), {"config": {"cluster.drill.timeout": "5"}})
        self.addCleanup(self.c.api.done, "PATCH", self.web.url(), {"config": {"cluster.drill.timeout": "120"}})
        self.assertIn("check output: no database", self.expect("failed", "", "--check", "sh -c 'echo no database >&2; sleep 99'")["remarks"])

    def test_protect_all_respects_the_key_of_a_project(self):
        self.c.api.done("POST", "/1.0/projects", {"name": "p", "config": {"cluster.replicas": "0", "features.profiles": "false"}})
        self.c.api.done("POST", "/1.0/instances?project=p", {"name": "z", "source": {"type": "none"}})
        self.assertRegex(muster(self.c[0], "protect", "--all"), "p/z .* it has cluster.replicas=0")

    def test_target_without_the_network_fails(self):
        self.c[0].run("ip", "link", "add", "only-here", "up", "type", "bridge")
        self.web.set_devices(eth1={"type": "nic", "nictype": "bridged", "parent": "only-here"})
        self.addCleanup(self.web.set_devices, eth1=None)
        self.expect("failed", 'lacks the interface "only-here"')

    def test_drill_is_skipped_without_enough_memory(self):
        total = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
        self.c.api.done("PATCH", self.web.url(), {"config": {"limits.memory": str(total - (1 << 20))}})
        self.addCleanup(self.c.api.done, "PATCH", self.web.url(), {"config": {"limits.memory": "256MiB"}})
        self.expect("skipped", "too little memory")

    def test_when_the_target_is_killed_its_next_start_removes_the_copy(self):
        target, command = self.target, self.begin_endless_drill(self.c[0])
        self.assertTrue(drill_leftovers(target))
        self.c.restart(target)
        self.assertIn("did not finish the drill", command.communicate(timeout=120)[0])
        wait_for(lambda: not drill_leftovers(target), 60, 0.2)
        self.assertEqual(target.run("pgrep", "-xf", "sleep 4321", check=False), "")


if __name__ == "__main__":
    unittest.main()
