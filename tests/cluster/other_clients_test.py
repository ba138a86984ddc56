"""Tests requests from clients other than the incus command: web UIs, pylxd, lxc and Prometheus."""
import os
import unittest

from clients import make_certificate_between, run_in
from holding import state
from loopback import Cluster, upload_image

ALL = "?all-projects=1"


class OtherClients(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = Cluster(1)
        cls.addClassCleanup(cls.cluster.__exit__, None, None, None)
        cls.unix = cls.cluster[0].unix(60)
        upload_image(cls.unix, cls.cluster.folder)
        cls.unix.done("POST", "/1.0/instances", {"name": "c1", "start": True, "source": {"type": "image", "alias": "tiny"}})

    def names(self, path: str, field: str = "name") -> list[tuple[str, str]]:
        return sorted((x[field], x["project"]) for x in self.unix.get(path + "&recursion=1").metadata)

    def test_lists_with_all_projects_include_every_project(self) -> None:
        self.unix.done("POST", "/1.0/projects", {"name": "p", "config": {"features.images": "true", "features.storage.volumes": "true"}})
        upload_image(self.unix, self.cluster.folder, project="p")
        volumes = "/1.0/storage-pools/default/volumes"
        for project in ("default", "p"):
            self.unix.done("POST", f"{volumes}/custom?project={project}", {"name": "v"})
        self.assertEqual([p for _, p in self.names("/1.0/images" + ALL, "fingerprint")], ["default", "p"])
        self.assertEqual(self.names(f"{volumes}/custom{ALL}"), [("v", "default"), ("v", "p")])
        self.assertEqual([p for _, p in self.names("/1.0/images?all-projects=no", "fingerprint")], ["default"])
        self.assertEqual(self.unix.get("/1.0/networks" + ALL).status, 200)

    def test_state_of_volumes_and_host_interfaces_is_reported(self) -> None:
        root = self.unix.get("/1.0/storage-pools/default/volumes/container/c1/state").metadata
        self.assertIn(type(root["usage"]), (dict, type(None)))
        self.assertEqual(self.unix.get("/1.0/storage-pools/default/volumes/container/c9/state").status, 404)
        self.assertIn("127.0.0.1", str(self.unix.get("/1.0/networks/lo/state").metadata["addresses"]))
        self.assertEqual(self.unix.get("/1.0/networks/no-such/state").status, 404)
        self.assertEqual(self.unix.get("/1.0/metrics?target=n9").status, 404)

    def test_file_api_accepts_lxd_headers(self) -> None:
        headers = {"X-LXD-type": "directory", "X-LXD-mode": "0750", "X-LXD-uid": "3"}
        made = self.unix.ask("POST", "/1.0/instances/c1/files?path=/root/d", headers=headers)
        self.assertEqual(made.status, 200, made)
        self.assertEqual(run_in(self.unix, "c1", "stat", "-c", "%F %a %u", "/root/d")[1], "directory 750 3\n")
        self.assertEqual(self.unix.get("/1.0/instances/c1/files?path=/root/d").headers["X-LXD-type"], "directory")

    def test_backup_request_with_optimized_storage_creates_an_ordinary_backup(self) -> None:
        self.unix.done("POST", "/1.0/instances/c1/backups", {"name": "b", "optimized_storage": True})
        self.assertFalse(self.unix.get("/1.0/instances/c1/backups/b").metadata["optimized_storage"])

    def test_devices_tun_and_fuse_exist_in_every_container(self) -> None:
        for device in ("/dev/net/tun", "/dev/fuse"):
            there = os.path.exists(device)
            self.assertEqual(run_in(self.unix, "c1", "test", "-c", device)[0] == 0, there, device)

    def test_shutdown_with_timeout_zero_kills_the_container(self) -> None:
        self.unix.done("POST", "/1.0/instances", {"name": "c2", "start": True, "source": {"type": "image", "alias": "tiny"}})
        pid = state(self.unix, "c2")["pid"]
        run_in(self.unix, "c2", "sh", "-c", "kill -STOP -1")  # no process in the container can exit by itself now
        self.unix.done("PUT", "/1.0/instances/c2/state", {"action": "stop", "timeout": 0})
        self.assertFalse(os.path.exists(f"/proc/{pid}/root"))

    def test_cluster_certificate_that_has_expired_is_refused(self) -> None:
        old, key = make_certificate_between(self.cluster.folder, "old", -7200, -3600)
        with open(key, encoding="utf-8") as k, open(old, encoding="utf-8") as c:
            refused = self.unix.ask("PUT", "/1.0/cluster/certificate", {"cluster_certificate": c.read(), "cluster_certificate_key": k.read()})
        self.assertEqual((refused.status, "has expired" in refused.json["error"]), (400, True), refused)


if __name__ == "__main__":
    unittest.main()
