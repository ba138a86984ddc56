"""Checks that settings without effect and failing background jobs raise warnings, and that the warnings end with their causes."""
import contextlib
import glob
import os
import socket
import subprocess
import unittest

from loopback import Cluster, upload_image, wait_for

C1 = "/1.0/instances/c1"
VOLUMES = "/1.0/storage-pools/default/volumes/custom"
DENY = "security.syscalls.deny"
RARELY = "0 0 29 2 *"


@contextlib.contextmanager
def immutable(path):
    """Makes a file undeletable, or a directory unchangeable, even for root."""
    subprocess.run(["chattr", "+i", path], check=True)
    try:
        yield
    finally:
        subprocess.run(["chattr", "-i", path], check=True)


class UnseenFailures(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(1, env={"MUSTER_TEST_NO_JOB_GRACE": "1"}))
        self.member = self.cluster[0]
        self.api = self.member.unix(60)
        upload_image(self.api, self.cluster.folder)

    def create(self, config=None, start=False, **devices):
        self.api.done("POST", "/1.0/instances", {"name": "c1", "config": config or {}, "devices": devices, "start": start,
                                                 "source": {"type": "image", "alias": "tiny"}})

    def configure(self, path, config):
        self.api.done("PATCH", path, {"config": config})

    def open_warnings(self, kind):
        return {w["entity_url"].split("?")[0]: w["last_message"] for w in self.api.done("GET", "/1.0/warnings?recursion=1")
                if w["type"] == kind and w["status"] != "resolved"}

    def raised(self, kind, count=1):
        """Waits for warnings of a type, and returns their messages by object."""
        wait_for(lambda: len(self.open_warnings(kind)) == count, 90, 0.2)
        return self.open_warnings(kind)

    def resolved(self, kind):
        wait_for(lambda: not self.open_warnings(kind), 90, 0.2)

    def test_failed_scheduled_snapshots_are_reported_and_retried(self):
        kind = "Scheduled snapshot failed"
        self.create({"snapshots.schedule.stopped": "true"})
        for name in ("kept", "unscheduled"):
            self.api.done("POST", VOLUMES, {"name": name})
        scheduled = [C1, f"{VOLUMES}/kept"]
        [instance] = glob.glob(f"{self.member.dir}/containers/i*")
        with immutable(os.path.realpath(instance)), immutable(f"{self.member.dir}/storage-pools/default/custom"):
            for path in (*scheduled, f"{VOLUMES}/unscheduled"):
                self.configure(path, {"snapshots.schedule": "* * * * *"})
            self.assertIn("not permitted", self.raised(kind, 3)[C1])
            self.configure(f"{VOLUMES}/unscheduled", {"snapshots.schedule": ""})
            for path in scheduled:
                self.configure(path, {"snapshots.schedule": RARELY})
        self.resolved(kind)
        self.assertEqual([len(self.api.done("GET", f"{path}/snapshots")) for path in scheduled], [1, 1])

    def test_io_limit_without_a_block_device_is_reported(self):
        kind = "Limit is not enforced"
        memory = os.path.join(self.cluster.folder, "memory")
        os.mkdir(memory)
        subprocess.run(["mount", "-t", "tmpfs", "tmpfs", memory], check=True)
        self.addCleanup(subprocess.run, ["umount", "-l", memory], check=True)
        disk = {"type": "disk", "source": memory, "path": "/data"}
        self.create({"limits.memory": "64MiB", "limits.processes": "50"}, start=True, data={**disk, "limits.write": "1MB"})
        message = self.raised(kind)[C1]
        self.assertIn("no block device", message)
        self.assertNotRegex(message, "limits.memory|limits.processes")
        self.api.done("PATCH", C1, {"devices": {"data": disk}})
        self.resolved(kind)

    def test_limit_without_a_cgroup_controller_is_reported(self):
        kind = "Limit is not enforced"
        size = next(size for size, kib in (("64KB", 64), ("1MB", 1024)) if not os.path.exists(f"/sys/kernel/mm/hugepages/hugepages-{kib}kB"))
        self.create({f"limits.hugepages.{size}": "4MiB"}, start=True)
        self.assertIn(f"limits.hugepages.{size}", self.raised(kind)[C1])
        self.configure(C1, {f"limits.hugepages.{size}": ""})
        self.resolved(kind)

    def test_rate_of_a_nic_is_reported_unless_the_kernel_enforces_it(self):
        kind = "Limit is not enforced"
        nic = {"type": "nic", "nictype": "p2p", "limits.ingress": "10Mbit"}
        self.create({"limits.hugepages.1MB": "4MiB"}, start=True, eth0={**nic, "limits.egress": "10Mbit"})
        message = self.raised(kind)[C1]
        interface = self.api.done("GET", C1)["config"]["volatile.eth0.host_name"]
        filters = subprocess.check_output(["tc", "filter", "show", "dev", interface, "ingress"], text=True)
        self.assertEqual(("limits.egress" in message, "limits.ingress" in message), ("police" not in filters, False))
        self.api.done("PATCH", C1, {"config": {"limits.hugepages.1MB": ""}, "devices": {"eth0": nic}})
        self.resolved(kind)

    def test_nic_keeps_its_named_interface_if_the_kernel_rejects_its_rate(self):
        nic = {"type": "nic", "nictype": "p2p", "limits.egress": "10Mbit"}
        self.create({"limits.hugepages.1MB": "4MiB"}, start=True, eth0={**nic, "host_name": "rated0"})
        self.raised("Limit is not enforced")
        added = self.api.ask("PATCH", C1, {"devices": {"eth1": {**nic, "host_name": "rated1"}}})
        names = {name for _, name in socket.if_nameindex()}
        self.assertEqual(("rated0" in names, "rated1" in names), (True, added.status == 200))

    def test_misspelled_system_call_is_refused(self):
        self.create({DENY: "# comment\n[all]\nmkdir errno 1\ns390_runtime_instr\nreject_force_umount"})
        for method, path, more in (("PATCH", C1, {}), ("PATCH", "/1.0/profiles/default", {}),
                                   ("POST", "/1.0/instances", {"name": "c2", "source": {"type": "none"}})):
            answer = self.api.ask(method, path, {"config": {DENY: "mkdir\nmkdri errno 1"}, **more})
            self.assertEqual(answer.status, 400, answer)
            self.assertIn('"mkdri"', answer.json["error"])

    def test_instance_settings_without_effect_are_reported(self):
        kind = "Instance setting has no effect"
        self.create({"volatile.eth0.hwaddr": "02:00:00:00:00:01"}, eth0={"type": "nic", "nictype": "p2p"})
        # A copy may bring along a misspelled name, like an instance of an earlier release.
        self.api.done("POST", "/1.0/instances", {"name": "c2", "config": {DENY: "mkdri"}, "source": {"type": "copy", "source": "c1"}})
        found = self.raised(kind, 2)
        self.assertIn("volatile.eth0.hwaddr", found[C1])
        self.assertIn('"mkdri"', found["/1.0/instances/c2"])
        self.configure("/1.0/instances/c2", {DENY: "mkdri\nrmdir"})
        self.configure("/1.0/instances/c2", {DENY: "mkdir"})
        self.configure(C1, {"volatile.eth0.hwaddr": ""})
        self.resolved(kind)

    def test_server_keys_without_effect_are_reported(self):
        kind = "Server configuration key has no effect"
        keys = {"network.ovn.northbound_connection": "unix:/absent", "network.ovs.connection": "unix:/absent"}
        self.configure("/1.0", keys)
        [message] = self.raised(kind).values()
        self.assertEqual([key for key in keys if key not in message], [])
        self.configure("/1.0", dict.fromkeys(keys, ""))
        self.resolved(kind)

    def test_job_that_keeps_failing_is_reported(self):
        kind = "Background job keeps failing"
        self.create()
        self.api.done("POST", f"{C1}/snapshots", {"name": "old"})
        [snapshots] = glob.glob(f"{self.member.dir}/containers/i*/snapshots")
        with immutable(snapshots):
            self.api.ask("PUT", f"{C1}/snapshots/old", {"expires_at": "2020-01-01T00:00:00Z"})
            self.assertRegex(self.raised(kind)[C1], "delete expired snapshots.*not permitted")
        self.resolved(kind)

    def test_pool_stays_until_its_removal_is_recorded(self):
        self.api.done("POST", "/1.0/storage-pools", {"name": "spare", "driver": "dir"})
        made = f"{self.member.dir}/made"
        before = len(os.listdir(made))
        with immutable(made):
            self.api.ask("DELETE", "/1.0/storage-pools/spare")
            wait_for(lambda: "spare cannot be removed from this member: Failed to delete" in self.member.log_text())
        wait_for(lambda: len(os.listdir(made)) < before, 90, 0.2)


class UnrecordedMove(unittest.TestCase):
    def test_volume_stays_if_its_move_cannot_be_recorded(self):
        cluster = self.enterContext(Cluster(2))
        api = cluster[0].unix(60)
        api.done("POST", f"{VOLUMES}?target=n1", {"name": "data"})
        with immutable(f"{cluster[0].dir}/begun"), self.assertRaisesRegex(AssertionError, "Failed to record the move"):
            api.done("POST", f"{VOLUMES}/data?target=n2", {"name": "data", "source": {"location": "n1"}})
        self.assertEqual([v["location"] for v in api.done("GET", f"{VOLUMES}?recursion=1")], ["n1"])


if __name__ == "__main__":
    unittest.main()
