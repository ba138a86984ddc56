"""Tests that acknowledged changes survive moves and can be recovered, and that ordinary input is accepted. Needs root."""
import concurrent.futures
import glob
import hashlib
import itertools
import os
import unittest

from loopback import Cluster, upload_image, wait_for

POOLS = "/1.0/storage-pools"
FROM_IMAGE = {"type": "image", "alias": "tiny"}


def fill(directory):
    """Creates enough files that copying the directory takes noticeable time."""
    for number in range(3000):
        with open(os.path.join(directory, f"filler{number}"), "w", encoding="ascii") as file:
            file.write("x")


def content(path):
    with open(path, "rb") as file:
        return file.read()


class AcknowledgedChanges(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(2)
        cls.addClassCleanup(cls.cluster.__exit__, None, None, None)
        cls.n1, cls.n2 = cls.cluster.members
        cls.image = upload_image(cls.n1.unix(60), cls.cluster.folder)
        for pool, target in itertools.product("ab", ("?target=n1", "?target=n2", "")):
            cls.n1.unix(60).done("POST", POOLS + target, {"name": pool, "driver": "dir"})

    def setUp(self):
        self.api = self.n1.unix(60)

    def create(self, name, pool="default", target="n1", **more):
        """Creates a container, and returns its directory."""
        self.api.done("POST", f"/1.0/instances?target={target}", {
            "name": name, "source": FROM_IMAGE, "devices": {"root": {"type": "disk", "path": "/", "pool": pool}}, **more})
        return max(glob.glob(f"{self.cluster.folder}/{target}/containers/i*[0-9]"), key=lambda path: int(path.rsplit("/i", 1)[1]))

    def test_files_pushed_during_a_move_to_another_pool_are_kept(self):
        directory = self.create("pushed", "a")
        files = "/1.0/instances/pushed/files?path=/"
        self.assertEqual(self.api.ask("POST", files + "0", b"x").status, 200)  # this request leaves a file session open
        first, = glob.glob(directory + "/*/0") + glob.glob(directory + "/*/*/0")
        fill(os.path.dirname(first))
        acknowledged = set()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            move = pool.submit(self.n1.unix(60).done, "POST", "/1.0/instances/pushed", {"migration": True, "pool": "b"})
            for number in itertools.takewhile(lambda _: not move.done(), itertools.count(1)):
                if self.api.ask("POST", files + str(number), b"x").status == 200:
                    acknowledged.add(str(number))
            move.result()
        self.assertEqual(acknowledged - set(self.api.get(files).metadata), set())

    def test_snapshot_taken_during_a_volume_move_is_kept_or_refused(self):
        volume = f"{POOLS}/a/volumes/custom/data"
        self.api.done("POST", f"{POOLS}/a/volumes?target=n1", {"name": "data", "type": "custom"})
        self.assertEqual(self.api.ask("POST", volume + "/files?path=/mark", b"x").status, 200)
        mark, = glob.glob(f"{self.n1.dir}/storage-pools/a/custom/*/*/mark")
        fill(os.path.dirname(mark))
        snapshot = self.api.ask("POST", volume + "/snapshots", {"name": "keep"}).json["operation"]
        move = self.api.ask("POST", volume + "?target=n1", {"name": "data", "pool": "b"}).json["operation"]
        is_made, is_moved = (self.api.get(url + "/wait?timeout=60").json.get("metadata") for url in (snapshot, move))
        if is_moved and is_moved["status"] == "Success":
            volume = f"{POOLS}/b/volumes/custom/data"
        if is_made and is_made["status"] == "Success":
            self.api.done("PUT", volume, {"restore": "keep"})
        else:
            self.assertEqual(self.api.get(volume + "/snapshots").metadata, [])
        self.assertEqual(len(self.api.get(volume + "/files?path=/").metadata), 3001)

    def test_damaged_image_file_is_replaced_when_an_instance_is_created_from_it(self):
        path = f"{self.n2.dir}/images/{self.image}"
        wait_for(lambda: "2 of 2" in self.n1.muster("status", "images").stdout, 30, 0.2)
        with open(path, "r+b") as file:
            file.seek(2000)
            file.write(bytes([content(path)[2000] ^ 1]))
        self.create("repaired", target="n2")
        self.assertEqual(hashlib.sha256(content(path)).hexdigest(), self.image)

    def test_recovery_record_on_disk_contains_each_instance_change_as_soon_as_the_change_is_acknowledged(self):
        record = self.create("recorded") + "/record"
        self.assertIn(b"recorded", content(record))
        self.api.done("PATCH", "/1.0/instances/recorded", {"description": "patched"})
        self.assertIn(b"patched", content(record))
        self.api.done("POST", "/1.0/instances/recorded/snapshots", {"name": "first-snapshot"})
        self.assertIn(b"first-snapshot", content(record))

    def test_recovery_reports_the_path_of_an_unusable_instance_directory(self):
        directory = f"{self.n1.dir}/storage-pools/b/containers/i999999"
        os.makedirs(directory + "/rootfs")
        asked = {"pools": [{"name": "b"}]}
        found = self.api.ask("POST", "/internal/recover/validate", asked).metadata
        self.assertEqual((len(found["SkippedDirectories"]), found["DependencyErrors"]), (1, found["SkippedDirectories"]))
        self.assertIn(directory, self.api.ask("POST", "/internal/recover/import", asked).json["error"])

    def test_member_update_with_outdated_database_roles_is_accepted(self):
        url = "/1.0/cluster/members/n2"
        read = {**self.api.get(url).metadata, "roles": ["database-leader", "database"], "description": "edited"}
        self.api.done("PUT", url, read)
        now = self.api.get(url).metadata
        self.assertEqual((now["description"], "database-leader" in now["roles"]), ("edited", False))

    def test_body_above_the_size_limit_gets_413_and_the_error_states_the_limit(self):
        answer = self.api.ask("POST", "/1.0/profiles", headers={"Content-Length": str(1 << 30)})
        self.assertEqual(answer.status, 413)
        self.assertRegex(answer.json["error"], r"the limit is \d+ bytes")

    def test_metrics_filtered_by_project_omit_other_projects(self):
        self.api.done("POST", "/1.0/projects", {"name": "other", "config": {"features.profiles": "false"}})
        self.api.done("POST", "/1.0/instances?project=other&target=n1", {"name": "apart", "source": {"type": "none"}})
        shown = {query: b'project="other"' in self.api.get("/1.0/metrics" + query).body for query in ("", "?project=other", "?project=default")}
        self.assertEqual(shown, {"": True, "?project=other": True, "?project=default": False})


if __name__ == "__main__":
    unittest.main()
