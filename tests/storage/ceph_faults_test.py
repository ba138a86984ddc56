"""Tests the fence of a ceph pool, and volumes whose file system fails, against a real Ceph."""
import datetime
import json
import signal
import unittest

from ceph_hosts import CephHosts
from clients import run_in
from loopback import wait_for

ROOT = {"root": {"type": "disk", "path": "/", "pool": "remote"}}


class CephTest(unittest.TestCase):
    host_count = 1

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(CephHosts(cls.host_count))
        cls.host, cls.ceph = cls.cluster[0], cls.cluster.ceph
        cls.cluster.create_pool("remote")

    @property
    def api(self):
        return self.host.unix(180)

    def launch(self, name, config=None, devices=ROOT, host=None):
        """Returns the Ceph clients that the launch has added."""
        host = host or self.host
        before = host.clients()
        container = self.cluster.create(name, host, devices, config=config)
        self.addCleanup(container.delete)
        container.change_state("start")
        return host.clients() - before

    def act(self, name, action):
        self.api.done("PUT", f"/1.0/instances/{name}/state", {"action": action, "force": True})

    def pid(self, name):
        return max((self.api.get(f"/1.0/instances/{name}/state").metadata or {}).get("pid", 0), 0)

    def can_write(self, name, directory="/root"):
        return run_in(self.api, name, "sh", "-c", f"date >{directory}/probe && sync {directory}/probe")[0] == 0

    def warnings(self, kind):
        return [one["last_message"] for one in self.cluster.warnings() if one["type"] == kind]


class Fences(CephTest):
    def is_fenced_for_long(self, client):
        return self.ceph.blocklist().get(client, "") > str(datetime.date.today() + datetime.timedelta(days=300))

    def lose_client_with_an_earlier_entry(self, name, seconds):
        client, = self.launch(name)
        self.host.power_off()  # also shows that a new root disk is durable when the launch returns
        self.ceph.run(f"ceph osd blocklist add {client} {seconds}")
        self.cluster.restart(self.host)
        wait_for(lambda: self.pid(name), 120, 0.5)
        return client

    def test_pool_is_refused_if_its_user_may_not_blocklist(self):
        self.cluster.allow("allow r")
        self.addCleanup(self.cluster.allow, "profile rbd")
        with self.assertRaisesRegex(AssertionError, "client.muster may not blocklist"):
            self.cluster.create_pool("unfenced")

    def test_earlier_short_entry_is_replaced_if_the_user_may_remove_it(self):
        self.cluster.allow('profile rbd, allow command "osd blocklist"')
        self.addCleanup(self.cluster.allow, "profile rbd")
        self.assertTrue(self.is_fenced_for_long(self.lose_client_with_an_earlier_entry("replaced", 3600)))
        self.assertNotIn("-fences", self.ceph.run("rados -p disks ls"))

    def test_earlier_short_entry_raises_a_warning_and_is_renewed_at_its_end(self):
        client = self.lose_client_with_an_earlier_entry("renewed", 100)
        message, = wait_for(lambda: self.warnings("Shared storage is not up to date"), 60, 0.5)
        self.assertIn(f"{client} ends early", message)
        self.host.kill(signal.SIGKILL)
        self.cluster.restart(self.host)
        wait_for(lambda: self.is_fenced_for_long(client) and not self.warnings("Shared storage is not up to date"), 180, 2)
        self.assertNotIn("-fences", self.ceph.run("rados -p disks ls"))


class Verdicts(CephTest):
    host_count = 3

    def test_verdict_is_no_while_no_member_can_fence_and_a_move_still_works(self):
        def verdict():
            return json.loads(self.host.muster("replica", "list", "db", "--json").stdout)["instances"][0]

        self.cluster.wait_voters(3)
        self.api.done("PATCH", "/1.0", {"config": {"cluster.healing_threshold": "30"}})
        self.launch("db", host=self.cluster[2])
        wait_for(lambda: verdict()["possible"], 60, 0.5)
        self.cluster.allow("allow r")
        for host in self.cluster.hosts[:2]:  # a member tries the fence at its start, and then every ten minutes
            host.kill(signal.SIGTERM)
            self.cluster.restart(host)
        wait_for(lambda: len(self.warnings("Shared storage cannot fence a lost member")) == 2, 60, 0.5)
        self.assertFalse(verdict()["possible"])
        self.assertIn("cannot fence a lost member", json.dumps(verdict()))
        self.act("db", "stop")
        self.api.done("POST", "/1.0/instances/db?target=n2", {"migration": True})
        self.act("db", "start")
        self.cluster.allow("profile rbd")
        wait_for(lambda: verdict()["possible"] and not self.warnings("Shared storage cannot fence a lost member"), 60, 0.5)


class FailedVolumes(CephTest):
    def failures(self):
        return self.warnings("File system of a volume has failed")

    def cut_off(self, clients, name, directory="/root"):
        self.assertTrue(self.can_write(name, directory))
        for client in clients:
            self.ceph.run(f"ceph osd blocklist add {client}")
        wait_for(lambda: not self.can_write(name, directory), 60, 0.2)

    def test_failed_root_disk_raises_a_warning_and_works_after_a_restart(self):
        clients = self.launch("plain")
        self.launch("neighbour")
        pids = self.pid("plain"), self.pid("neighbour")
        run_in(self.api, "plain", "sh", "-c", "echo kept >/root/file && sync")
        self.cut_off(clients, "plain")
        message, = wait_for(self.failures, 60, 0.5)
        self.assertIn('root disk of "plain"', message)
        self.assertEqual((self.pid("plain"), self.pid("neighbour")), pids)
        self.act("plain", "restart")
        self.assertTrue(self.can_write("plain"))
        self.assertEqual(run_in(self.api, "plain", "cat", "/root/file")[1].strip(), "kept")
        wait_for(lambda: not self.failures(), 60, 0.5)

    def test_protected_instance_is_restarted_with_a_working_root_disk(self):
        clients = self.launch("protected", {"cluster.healing": "replica"})
        old = self.pid("protected")
        self.cut_off(clients, "protected")
        wait_for(lambda: self.pid("protected") not in (0, old), 120, 0.5)
        self.assertTrue(self.can_write("protected"))
        wait_for(lambda: not self.failures(), 60, 0.5)

    def test_failed_custom_volume_is_mounted_again_when_all_its_users_can_restart(self):
        before = self.host.clients()
        self.api.done("POST", "/1.0/storage-pools/remote/volumes/custom", {"name": "data"})
        self.addCleanup(self.api.done, "DELETE", "/1.0/storage-pools/remote/volumes/custom/data")
        clients, devices = self.host.clients() - before, {"data": {"type": "disk", "pool": "remote", "source": "data", "path": "/mnt"}}
        self.launch("restarts", {"boot.autorestart": "true"}, devices)
        self.launch("stays", devices=devices)
        old = self.pid("restarts")
        self.cut_off(clients, "stays", "/mnt")
        message, = wait_for(self.failures, 60, 0.5)
        self.assertIn('storage volume "data"', message)
        self.assertEqual(self.pid("restarts"), old)
        self.act("stays", "stop")
        wait_for(lambda: self.pid("restarts") not in (0, old), 120, 0.5)
        self.assertTrue(self.can_write("restarts", "/mnt"))
        wait_for(lambda: not self.failures(), 60, 0.5)


if __name__ == "__main__":
    unittest.main()
