"""Storage that hangs, a slow Raft log and a silent name server delay only the work that needs them."""
import contextlib
import fcntl
import os
import signal
import socket
import struct
import subprocess
import sys
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from holding import Holding, state
from hosts_case import HostsTest
from loopback import wait_for
from probe_test import stopped_thread

POOLS = "/1.0/storage-pools"
MNT_DETACH = 2
EXT4_IOC_SHUTDOWN = 0x8004587d


def call_libc(prefix, call, descriptors=()):
    subprocess.run([*prefix, sys.executable, "-c", f"import ctypes; assert ctypes.CDLL(None).{call} == 0"], pass_fds=descriptors, check=True)


@contextlib.contextmanager
def stalled(directory, prefix=()):
    """Covers the directory with a FUSE file system that never answers, so that every access hangs.

    `prefix` enters a server's namespaces. Yields the FUSE device. Once that is closed, every access fails."""
    with open("/dev/fuse", "r+b", buffering=0) as device:
        options = f"fd={device.fileno()},rootmode=40000,user_id=0,group_id=0,allow_other"
        call_libc(prefix, f"mount(b'stalled', {directory.encode()}, b'fuse', 0, {options.encode()})", [device.fileno()])
        try:
            yield device
        finally:
            call_libc(prefix, f"umount2({directory.encode()}, {MNT_DETACH})")


def tasks_of(member):
    return {task["name"]: task for task in member.unix().get("/internal/tasks").metadata}


def is_meant_to_run(client, name):
    return client.get(f"/1.0/instances/{name}").metadata["config"].get("volatile.last_state.power") == "RUNNING"


def wait_until_hanging(member, name, for_ms=2000):
    wait_for(lambda: tasks_of(member).get(name, {}).get("age_ms", 0) > for_ms)


class StalledPool(Holding):
    count = 2

    def define_pool(self, name):
        for member in self.cluster.members:
            self.client().done("POST", f"{POOLS}?target={member.name}", {"name": name, "driver": "dir"})

    def create_pool(self, name):
        self.define_pool(name)
        return self.client().ask("POST", POOLS, {"name": name, "driver": "dir"})

    def in_pool(self, pool):
        return {"root": {"type": "disk", "path": "/", "pool": pool}}

    def test_instances_of_other_pools_start_stop_and_exit(self):
        for pool in ("slow", "healthy"):
            self.assertEqual(self.create_pool(pool).status, 201)
        stalled_pid = self.launch("stalled", devices=self.in_pool("slow"))
        crashing = self.launch("crashing", devices=self.in_pool("healthy"))
        with stalled(os.path.join(self.member.dir, "storage-pools", "slow")):
            wait_until_hanging(self.member, "observation of pool slow")
            self.client().done("PATCH", "/1.0/profiles/default", {"config": {"user.changed": "1"}})
            self.launch("new", devices=self.in_pool("healthy"))
            self.launch("in-default")
            self.stop("new")
            self.assertIsNone(self.change("new", "start"))
            os.kill(crashing, signal.SIGKILL)
            wait_for(lambda: not is_meant_to_run(self.client(), "crashing"))
            self.stop("new")
            self.client().done("DELETE", "/1.0/instances/new")
        wait_for(lambda: "observation of pool slow" not in tasks_of(self.member))
        self.assertEqual(state(self.client(), "stalled")["pid"], stalled_pid)

    def test_instance_keeps_running_while_its_pool_answers_with_errors(self):
        self.assertEqual(self.create_pool("failing").status, 201)
        pid = self.launch("running", devices=self.in_pool("failing"))
        self.assertEqual(state(self.client(), "running")["pid"], pid)
        with stalled(os.path.join(self.member.dir, "storage-pools", "failing")) as device:
            device.close()
            time.sleep(3)  # the pool is observed every second
            self.assertEqual(self.client().get("/1.0/instances/running").metadata["status"], "Running")
            self.assertTrue(is_meant_to_run(self.client(), "running"))
            self.assertIsNotNone(self.change("running", "freeze"))
            self.assertEqual(self.client().get("/1.0/instances/running").metadata["status"], "Running")
            self.assertEqual(self.client().ask("DELETE", "/1.0/instances/running").status, 400)
        self.assertEqual(state(self.client(), "running")["pid"], pid)

    def test_restarted_daemon_neither_deletes_nor_claims_to_stop_an_instance_whose_pool_answers_with_errors(self):
        self.assertEqual(self.create_pool("failing").status, 201)
        pid = self.launch("running", devices=self.in_pool("failing"))
        self.member.kill()
        with stalled(os.path.join(self.member.dir, "storage-pools", "failing")) as device:
            device.close()
            self.cluster.restart(self.member)
            wait_for(lambda: 'storage pool "failing"' in self.client().get("/1.0/instances/running/state").json["error"])
            time.sleep(3)  # the pool is observed every second
            self.assertEqual([one["status"] for one in self.client().get("/1.0/instances?recursion=1").metadata], ["Running"])
            self.assertEqual(self.client().ask("DELETE", "/1.0/instances/running").status, 503)
            self.assertIn('"failing" cannot be read', self.change("running", "stop", force=True))
        wait_for(lambda: (self.client().get("/1.0/instances/running/state").metadata or {}).get("pid") == pid)

    def test_instance_on_a_file_system_that_has_shut_down_stays_running_and_is_not_deleted(self):
        disk = os.path.join(self.cluster.folder, "disk")
        os.mkdir(disk)
        subprocess.run(["mkfs.ext4", "-q", disk + ".img", "200M"], check=True, stdout=subprocess.DEVNULL)
        subprocess.run(["mount", "-o", "loop", disk + ".img", disk], check=True)
        self.addCleanup(subprocess.run, ["umount", "--lazy", disk], check=True)
        os.mkdir(source := os.path.join(disk, "pool"))
        for member in self.cluster.members:
            config = {"source": source} if member is self.member else {}
            self.client().done("POST", f"{POOLS}?target={member.name}", {"name": "failed", "driver": "dir", "config": config})
        self.client().done("POST", POOLS, {"name": "failed", "driver": "dir"})
        pid = self.launch("running", devices=self.in_pool("failed"))
        root = os.open(disk, os.O_RDONLY)
        fcntl.ioctl(root, EXT4_IOC_SHUTDOWN, struct.pack("I", 0))
        os.close(root)

        def assert_running():
            time.sleep(3)  # the pool is observed every second
            self.assertEqual([one["status"] for one in self.client().get("/1.0/instances?recursion=1").metadata], ["Running"])
            self.assertIn(self.client().ask("DELETE", "/1.0/instances/running").status, (400, 503))
        self.assertIsNotNone(self.change("running", "freeze"))
        assert_running()
        self.member.kill()
        self.cluster.restart(self.member)
        assert_running()
        self.assertIn('"failed" cannot be read', self.change("running", "stop", force=True))
        os.kill(pid, signal.SIGKILL)

    def test_pool_that_hangs_at_the_start_of_the_daemon_keeps_its_autostart_and_delays_no_other_start_or_trash(self):
        for pool in ("hanging", "healthy"):
            self.assertEqual(self.create_pool(pool).status, 201)
        self.launch("automatic", devices=self.in_pool("hanging"), config={"boot.autostart": "true", "boot.autostart.priority": "9"})
        self.stop("automatic")
        self.launch("later", devices=self.in_pool("healthy"), config={"boot.autostart": "true", "boot.autostart.priority": "1"})
        self.stop("later")
        manual = self.launch("manual", devices=self.in_pool("hanging"), config={"boot.autostart": "false"})
        self.launch("deleted", devices=self.in_pool("healthy"))
        self.stop("deleted")
        self.client().done("DELETE", "/1.0/instances/deleted")
        self.member.kill()
        trash = os.path.join(self.member.dir, "storage-pools", "healthy", "trash")
        name, = os.listdir(trash)
        stem, second = name.rsplit(".", 1)
        os.rename(os.path.join(trash, name), os.path.join(trash, f"{stem}.{int(second) - 3600}"))
        with stalled(os.path.join(self.member.dir, "storage-pools", "hanging")):
            self.member.start()
            wait_for(lambda: is_meant_to_run(self.client(1), "automatic"), 120)
            wait_for(lambda: self.client(1).get("/1.0/instances/later").metadata["status"] == "Running", 120)
            wait_for(lambda: not os.listdir(trash))
            self.assertIn("removal of trash in pool hanging", tasks_of(self.member))
        wait_for(lambda: (self.client().get("/1.0/instances/automatic/state").metadata or {}).get("status") == "Running", 120)
        self.assertTrue(is_meant_to_run(self.client(), "manual"))
        self.assertEqual(state(self.client(), "manual")["pid"], manual)

    def test_replica_in_a_healthy_pool_is_synced_while_another_pool_of_its_member_hangs(self):
        for pool in ("idle", "replicated"):
            self.assertEqual(self.create_pool(pool).status, 201)
        other = self.cluster[1]

        def replica_ages():
            return [one["age_ms"] for one in self.client().get("/internal/overview").metadata["replicas"] if one["name"] == "protected"]
        with stalled(os.path.join(other.dir, "storage-pools", "idle")):
            self.launch("protected", devices=self.in_pool("replicated"), config={"cluster.replicas": "1", "cluster.replicas.interval": "1s"})
            wait_for(lambda: any(age is not None for age in replica_ages()), 90)
            self.stop("protected")
            self.client().done("DELETE", "/1.0/instances/protected")
            wait_for(lambda: not os.listdir(os.path.join(other.dir, "storage-pools", "replicated", "replicas")), 120)

    def test_work_that_goes_through_all_pools_skips_a_pool_that_hangs(self):
        for pool in ("slow", "healthy"):
            self.assertEqual(self.create_pool(pool).status, 201)
        self.launch("stalled", devices=self.in_pool("slow"))
        self.launch("healthy", devices=self.in_pool("healthy"))
        client = self.member.unix(60)
        with stalled(os.path.join(self.member.dir, "storage-pools", "slow")):
            metrics = client.get("/1.0/metrics").body.decode()
            self.assertIn('muster_storage_pool_healthy{pool="slow"} 0', metrics)
            self.assertIn('muster_storage_pool_healthy{pool="healthy"} 1', metrics)
            self.assertRegex(metrics, r'incus_procs_total\{name="healthy"')
            self.assertEqual(client.get("/internal/overview").metadata["members"][0]["instances_running"], 2)
            self.assertIn('n1: the storage pool "slow" does not answer', self.cluster[1].muster("status").stdout)
            self.assertEqual(set(client.get("/1.0/cluster/members/n1/state").metadata["storage_pools"]), {"default", "healthy"})
            self.assertEqual(client.get(f"{POOLS}/slow/resources?target=n1").status, 503)
            client.done("POST", "/1.0/instances", {"name": "placed", "source": {"type": "image", "alias": "tiny"}})
            self.assertEqual(self.create_pool("brief").status, 201)
            client.done("DELETE", f"{POOLS}/brief")
            wait_for(lambda: not os.path.exists(os.path.join(self.member.dir, "storage-pools", "brief")))

    def test_isolated_container_starts_with_its_own_ids_while_another_pool_hangs_or_fails(self):
        def first_id(pid):
            with open(f"/proc/{pid}/uid_map") as ranges:
                return ranges.read().split()[1]
        isolated = {"security.idmap.isolated": "true"}
        self.assertEqual(self.create_pool("slow").status, 201)
        self.launch("shared", devices=self.in_pool("slow"))
        os.removexattr(os.path.join(self.member.dir, "containers", os.readlink(os.path.join(self.member.dir, "containers", "shared"))),
                       "trusted.muster.ids", follow_symlinks=False)  # like a VM, or a start by an earlier release
        other = self.launch("stalled", devices=self.in_pool("slow"), config=isolated)
        with stalled(os.path.join(self.member.dir, "storage-pools", "slow")) as device:
            wait_for(lambda: "does not answer" in self.member.muster("status").stdout)
            beside_hanging = self.launch("beside-hanging", config=isolated)
            device.close()
            beside_failing = self.launch("beside-failing", config=isolated)
            self.assertEqual(len({first_id(pid) for pid in (other, beside_hanging, beside_failing)}), 3)

    def test_requests_for_the_instances_of_a_stalled_pool_fail_at_once_and_others_are_served(self):
        self.assertEqual(self.create_pool("slow").status, 201)
        self.launch("stalled", devices=self.in_pool("slow"))
        self.launch("healthy")
        with stalled(os.path.join(self.member.dir, "storage-pools", "slow")):
            wait_until_hanging(self.member, "observation of pool slow", 11_000)
            for client in (self.client(0), self.client(1)):
                refused = client.get("/1.0/instances/stalled/state")
                self.assertEqual(refused.status, 503)
                self.assertIn('storage pool "slow"', refused.json["error"])
                listed = {one["name"]: one["state"] for one in client.get("/1.0/instances?recursion=2").metadata}
                self.assertEqual(listed["healthy"]["status"], "Running")
            for force in (False, True):
                self.assertEqual(self.client().ask("PUT", "/1.0/instances/stalled/state", {"action": "stop", "force": force}).status, 202)
                wait_for(lambda: any(name.endswith(": kill" if force else ": stop") for name in tasks_of(self.member)))
            self.stop("healthy")
        wait_for(lambda: self.client().get("/1.0/instances/stalled").metadata["status"] == "Stopped")

    def test_pool_that_hangs_while_it_is_changed_delays_no_other_pool(self):
        self.assertEqual(self.create_pool("slow").status, 201)
        with ThreadPoolExecutor() as threads, stalled(os.path.join(self.member.dir, "storage-pools", "slow")):
            threads.submit(self.client(1).ask, "PATCH", f"{POOLS}/slow", {"config": {"rsync.bwlimit": "1MiB"}})
            wait_until_hanging(self.member, "pool slow")
            self.define_pool("other")
            created = self.client(1).ask("POST", POOLS, {"name": "other", "driver": "dir"})
            self.assertEqual(created.status, 201, created)
            self.client().done("POST", f"{POOLS}/other/volumes/custom?target=n1", {"name": "data"})
            self.assertIn("pool slow", tasks_of(self.member))

    def test_requests_for_the_volumes_of_a_stalled_pool_are_limited_and_those_of_a_healthy_pool_are_not(self):
        for pool in ("slow", "healthy"):
            self.assertEqual(self.create_pool(pool).status, 201)
            self.client().done("POST", f"{POOLS}/{pool}/volumes/custom?target=n1", {"name": "data"})

        def show(pool):
            return self.client(1).get(f"{POOLS}/{pool}/volumes/custom/data/state")

        def resize():
            return self.client(1).ask("PATCH", f"{POOLS}/slow/volumes/custom/data", {"config": {"security.shifted": "false", "size": "20MiB"}})
        with ThreadPoolExecutor(400) as threads, stalled(os.path.join(self.member.dir, "storage-pools", "slow")):
            sent = []

            def first_answer():
                sent.append(threads.submit(resize))
                return next((one.result() for one in sent if one.done()), None)
            refused = wait_for(first_answer, 60, 0.25)
            self.assertEqual(refused.status, 503, refused)
            self.assertIn('Too many requests are waiting for storage pool "slow"', refused.json["error"])
            self.assertEqual({answer.status for answer in threads.map(show, ["healthy"] * 150)}, {200})


class SlowRaftLog(Holding):
    def test_instances_answer_while_the_report_of_an_exit_waits_for_the_log(self):
        exiting, running = self.launch("exiting"), self.launch("running")
        self.launch("stopped")
        self.stop("stopped")

        def waiting_report():
            task = tasks_of(self.member).get("correction of exiting", {})
            return task.get("waiting_for") == "a Raft write" and task
        with stopped_thread(self.member, "log-writer"):
            os.kill(exiting, signal.SIGKILL)
            before = wait_for(waiting_report)
            self.assertEqual(state(self.client(), "running")["pid"], running)
            self.assertEqual(self.change("stopped", "stop"), "The instance is already stopped")  # the instances actor answers this
            self.assertGreaterEqual(waiting_report()["waited_ms"], before["waited_ms"])
        wait_for(lambda: not is_meant_to_run(self.client(), "exiting"))


class SilentNameServer(HostsTest):
    def test_syslog_target_whose_lookup_hangs_delays_no_other_target(self):
        def configure(name, address):
            keys = {"target.type": "syslog", "target.address": address, "types": "lifecycle"}
            self.api.done("PATCH", "/1.0", {"config": {f"logging.{name}.{key}": value for key, value in keys.items()}})
        self.n1.replace_file("/etc/resolv.conf", "nameserver 127.0.0.1\noptions timeout:30 attempts:5\n")
        with self.n1.open_socket(socket.AF_INET, socket.SOCK_DGRAM) as resolver, self.n1.open_socket(socket.AF_INET, socket.SOCK_DGRAM) as syslog:
            for one, port in ((resolver, 53), (syslog, 1514)):
                one.bind(("127.0.0.1", port))
                one.settimeout(40)
            configure("target", "udp://logs.example.org")
            self.api.done("POST", "/1.0/profiles", {"name": "first"})
            self.assertIn(b"logs", resolver.recv(999))
            configure("target", "udp://127.0.0.1:1514")
            self.api.done("POST", "/1.0/profiles", {"name": "second"})
            self.assertIn(b"type: lifecycle", syslog.recv(9999))


if __name__ == "__main__":
    unittest.main()
