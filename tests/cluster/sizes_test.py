"""Root disks and volumes that hold no more than their size, on btrfs. Needs root and btrfs: where one is missing the
test fails and says so."""
import os
import unittest

from clients import run_in
from loopback import Cluster, upload_image, wait_for

POOLS = "/1.0/storage-pools"
MIB = 1 << 20


class Sizes(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        assert os.geteuid() == 0, "pools on loop files are made by root only"
        cls.cluster = Cluster(2)
        cls.unix = cls.cluster[0].unix(60)
        upload_image(cls.unix, cls.cluster.folder)
        for name in ("n1", "n2"):
            cls.unix.done("POST", f"{POOLS}?target={name}", {"name": "fast", "driver": "btrfs", "config": {"size": "400MiB"}})
        cls.unix.done("POST", POOLS, {"name": "fast", "driver": "btrfs"})

    @classmethod
    def tearDownClass(cls):
        for i in cls.unix.get("/1.0/instances?recursion=1").metadata:
            if i["status"] == "Running":
                cls.unix.done("PUT", f"/1.0/instances/{i['name']}/state", {"action": "stop", "force": True})
            cls.unix.done("DELETE", f"/1.0/instances/{i['name']}")
        for v in cls.unix.get(f"{POOLS}/fast/volumes/custom?recursion=1").metadata:
            if "/" not in v["name"]:
                cls.unix.done("DELETE", f"{POOLS}/fast/volumes/custom/{v['name']}")
        cls.unix.done("DELETE", f"{POOLS}/fast")
        cls.cluster.__exit__(None, None, None)

    def launch(self, name, size, pool="fast", target="n1", **devices):
        root = {"type": "disk", "path": "/", "pool": pool, "size": size}
        self.unix.done("POST", f"/1.0/instances?target={target}", {
            "name": name, "start": True, "devices": {"root": root, **devices}, "source": {"type": "image", "alias": "tiny"}})

    def write(self, name, mib, file="/root/f"):
        """Whether so much has room."""
        return run_in(self.unix, name, "sh", "-c", f"dd if=/dev/urandom of={file} bs=1M count={mib} && sync")[0] == 0

    def resize(self, name, size):
        root = self.unix.get(f"/1.0/instances/{name}").metadata["devices"]["root"]
        self.unix.done("PATCH", f"/1.0/instances/{name}", {"devices": {"root": {**root, "size": size}}})

    def state(self, name, action):
        self.unix.done("PUT", f"/1.0/instances/{name}/state", {"action": action, "force": True})

    def disk(self, name, device="root"):
        return self.unix.get(f"/1.0/instances/{name}/state").metadata["disk"].get(device)

    def test_a_root_disk_is_held_to_its_size_whatever_becomes_of_it(self):
        self.launch("c1", "20MiB")
        self.assertFalse(self.write("c1", 30))
        for size in range(21, 41):  # while it runs, and while the member looks after it
            self.resize("c1", f"{size}MiB")
            self.assertEqual(self.disk("c1")["total"], size * MIB)
        self.resize("c1", "")
        self.assertEqual(self.disk("c1")["total"], 0)
        self.assertTrue(self.write("c1", 45))
        self.assertTrue(self.write("c1", 30))
        self.resize("c1", "40MiB")
        wait_for(lambda: self.disk("c1")["usage"] > 30 * MIB)
        self.assertEqual(self.disk("c1")["total"], 40 * MIB)
        self.unix.done("POST", "/1.0/instances/c1/snapshots", {"name": "s"})  # which does not count
        self.assertTrue(self.write("c1", 35))
        self.unix.done("PUT", "/1.0/instances/c1", {**self.unix.get("/1.0/instances/c1").metadata, "restore": "s"})
        self.assertEqual(run_in(self.unix, "c1", "stat", "-c", "%s", "/root/f")[1], f"{30 * MIB}\n")
        self.assertFalse(self.write("c1", 20, "/root/g"))
        self.state("c1", "stop")
        self.unix.done("POST", "/1.0/instances", {"name": "c2", "source": {"type": "copy", "source": "c1"}})
        self.unix.done("POST", "/1.0/instances/c1?target=n2", {"name": "c1", "migration": True})
        for name in ("c1", "c2"):
            self.state(name, "start")
            self.assertEqual(run_in(self.unix, name, "stat", "-c", "%s", "/root/f")[1], f"{30 * MIB}\n")
            self.assertFalse(self.write(name, 20, "/root/h"))
            self.assertEqual(self.disk(name)["total"], 40 * MIB)

    def test_a_volume_is_held_to_its_size_whatever_becomes_of_it(self):
        path = f"{POOLS}/fast/volumes/custom"
        self.unix.done("POST", path, {"name": "v", "config": {"size": "10MiB"}})
        device = {"type": "disk", "pool": "fast", "source": "v", "path": "/v"}
        self.launch("d1", "", v=device)
        self.assertFalse(self.write("d1", 15, "/v/f"))
        self.unix.done("PATCH", f"{path}/v", {"config": {"size": "20MiB"}})
        self.assertTrue(self.write("d1", 15, "/v/f"))
        self.assertEqual(self.disk("d1", "v")["total"], 20 * MIB)
        self.state("d1", "stop")
        self.unix.done("DELETE", "/1.0/instances/d1")
        self.unix.done("POST", f"{path}/v/snapshots", {"name": "s"})
        self.unix.done("POST", f"{path}/v?target=n2", {"name": "v", "pool": "fast", "source": {"location": "n1"}})
        self.launch("d2", "", target="n2", v=device)
        self.assertEqual(run_in(self.unix, "d2", "stat", "-c", "%s", "/v/f")[1], f"{15 * MIB}\n")
        self.assertEqual(self.disk("d2", "v")["total"], 20 * MIB)
        self.assertFalse(self.write("d2", 10, "/v/g"))
        self.unix.done("PATCH", f"{path}/v", {"config": {"size": ""}})
        self.assertTrue(self.write("d2", 10, "/v/g"))

    def test_a_size_below_what_is_used_is_refused(self):
        path = f"{POOLS}/fast/volumes/custom"
        self.unix.done("POST", path, {"name": "u"})
        device = {"type": "disk", "pool": "fast", "source": "u", "path": "/v"}
        self.launch("f1", "", v=device)
        self.assertTrue(self.write("f1", 30, "/v/f"))
        refused = self.unix.ask("PATCH", f"{path}/u", {"config": {"size": "20MiB"}})
        self.assertEqual(refused.status, 400)
        self.assertIn("it needs 31MiB", refused.json["error"])
        self.unix.done("PATCH", f"{path}/u", {"config": {"size": "35MiB"}})
        self.assertFalse(self.write("f1", 10, "/v/g"))
        self.state("f1", "stop")

    def test_where_nobody_counts_a_warning_says_so(self):
        """The folder of this test lies on such a file system, or on one that counts."""
        self.launch("e1", "20MiB", "default")

        def is_told():
            told = [w["type"] for w in self.unix.get("/1.0/warnings?recursion=1").metadata]
            return "Storage pool does not hold sizes" in told

        if self.disk("e1")["usage"] >= 0:
            self.assertFalse(self.write("e1", 30))
        else:
            wait_for(is_told)
            self.state("e1", "stop")
            self.unix.done("DELETE", "/1.0/instances/e1")
            wait_for(lambda: all(w["status"] == "resolved" for w in self.unix.get("/1.0/warnings?recursion=1").metadata
                                 if w["type"] == "Storage pool does not hold sizes" and w["location"] == "n1"), 60, 0.2)


if __name__ == "__main__":
    unittest.main()
