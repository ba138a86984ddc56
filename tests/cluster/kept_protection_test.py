"""Tests that an instance keeps its protection across a snapshot restore, and that any other loss without a request is reported."""
import unittest

from loopback import Cluster, wait_for

PROTECTED = {"cluster.replicas": "1", "cluster.healing": "replica", "cluster.replicas.interval": "30s"}
ROOT_DISK = {"root": {"type": "disk", "path": "/", "pool": "default"}}


class KeptProtection(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(1)
        cls.addClassCleanup(cls.cluster.close)
        cls.api = cls.cluster[0].unix()
        cls.api.done("POST", "/1.0/profiles", {"name": "safe", "config": PROTECTED})

    def create(self, name, **fields):
        self.api.done("POST", "/1.0/instances", {"name": name, "source": {"type": "none"}, "devices": ROOT_DISK, **fields})
        self.api.done("POST", f"/1.0/instances/{name}/snapshots", {"name": "old"})
        return f"/1.0/instances/{name}"

    def protection(self, url):
        return {key: value for key, value in self.api.get(url).metadata["expanded_config"].items() if key.startswith("cluster.")}

    def losses(self, name):
        return [one["last_message"] for one in self.api.get("/1.0/warnings?recursion=1&all-projects=true").metadata
                if one["type"] == "Instance has lost its protection" and one["status"] != "resolved" and f"/instances/{name}" in one["entity_url"]]

    def test_a_refresh_keeps_the_protection_and_brings_no_address_of_the_source(self):
        nic = {"eth0": {"type": "nic", "nictype": "p2p"}}
        source, target = self.create("source"), self.create("target", config=PROTECTED)
        self.api.done("PATCH", source, {"devices": nic})
        sent = self.api.get(source).metadata
        self.api.done("PUT", target, {**sent, "config": {**sent["config"], "volatile.eth0.hwaddr": "02:00:00:00:00:01"}})
        self.assertEqual(self.protection(target), PROTECTED)
        self.assertNotEqual(self.api.get(target).metadata["config"].get("volatile.eth0.hwaddr"), "02:00:00:00:00:01")

    def test_a_restore_keeps_the_protection_that_was_in_effect(self):
        for name, at_snapshot, later, expected in (
                ("own", {}, {"config": PROTECTED}, PROTECTED), ("inherited", {}, {"profiles": ["default", "safe"]}, PROTECTED),
                ("ended", {"config": PROTECTED}, {"config": dict.fromkeys(PROTECTED, "")}, {})):
            with self.subTest(name):
                url = self.create(name, **at_snapshot)
                self.api.done("PATCH", url, later)
                self.api.done("PATCH", url, {"config": {"user.later": "yes"}})
                self.api.done("PUT", url, {"restore": "old"})
                self.assertNotIn("user.later", self.api.get(url).metadata["config"])
                self.assertEqual((self.protection(url), self.losses(name)), (expected, []))

    def test_removing_the_protecting_profile_warns_until_the_instance_is_protected_again(self):
        url = self.create("web", profiles=["default", "safe"])
        self.api.done("PATCH", url, {"profiles": ["default"]})
        self.assertEqual(self.losses("web"), ["The instance no longer fails over, after a change of its profiles"])
        self.api.done("PATCH", url, {"config": PROTECTED})
        wait_for(lambda: not self.losses("web"), 30)

    def test_a_move_out_of_a_protecting_project_warns(self):
        self.api.done("POST", "/1.0/projects", {"name": "safe", "config": PROTECTED})
        self.api.done("POST", "/1.0/instances?project=safe", {"name": "db", "source": {"type": "none"}, "devices": ROOT_DISK})
        self.api.done("POST", "/1.0/instances/db?project=safe", {"name": "db", "migration": True, "project": "default"})
        self.assertEqual(self.losses("db"), ["The instance no longer fails over, after a move to another project"])


if __name__ == "__main__":
    unittest.main()
