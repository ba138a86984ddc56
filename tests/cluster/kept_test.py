"""Snapshots and backups of instances, and custom volumes: real files, whole after kill -9 at each step."""
import io
import os
import signal
import subprocess
import tarfile
import time
import unittest
from concurrent import futures

from clients import run_in
from loopback import Cluster, upload_image, wait_for

POOL = "/1.0/storage-pools/default/volumes"
LEFT = 45  # seconds after which nothing is left of what was cut short


def names(member, *folders):
    """What lies in a folder of the member's disk."""
    try:
        return sorted(os.listdir(os.path.join(member.dir, *folders)))
    except FileNotFoundError:
        return []


class Kept(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(3)
        cls.cluster.wait_voters(3)
        cls.unix = cls.cluster[0].unix(60)
        upload_image(cls.unix, cls.cluster.folder)

    @classmethod
    def tearDownClass(cls):
        cls.cluster.__exit__(None, None, None)

    def launch(self, name, start=True, **more):
        """On n2; asked through n1."""
        self.unix.done("POST", "/1.0/instances?target=n2",
                       {"name": name, "start": start, "source": {"type": "image", "alias": "tiny"}, **more})
        self.addCleanup(self.delete, name)

    def delete(self, name):
        if self.unix.get(f"/1.0/instances/{name}").metadata["status"] != "Stopped":
            self.state(name, "stop")
        self.unix.done("DELETE", f"/1.0/instances/{name}")

    def state(self, name, action):
        self.unix.done("PUT", f"/1.0/instances/{name}/state", {"action": action, "force": True})

    def sh(self, name, script):
        code, text = run_in(self.unix, name, "sh", "-c", script)
        self.assertEqual(code, 0, text)
        return text

    def folder(self, name):
        """Of the instance on n2's disk."""
        uuid = self.unix.get(f"/1.0/instances/{name}").metadata["config"]["volatile.uuid"]
        for one in names(self.cluster[1], "containers"):
            with open(os.path.join(self.cluster[1].dir, "containers", one, "identity")) as f:
                if uuid in f.read():
                    return "containers", one
        raise AssertionError(name)

    def trees(self, name):
        at = self.folder(name)
        return [x for x in names(self.cluster[1], *at) if x == "upper" or x.startswith("tree-")], \
            names(self.cluster[1], *at, "snapshots")

    def test_what_stands_still_while_it_is_copied_counts_as_running(self):
        """Else it would be thawed, and its copy be of two moments."""
        for name in ("s1", "s2"):
            self.launch(name)
        self.sh("s1", "mkdir /srv/many; cd /srv/many; for i in $(seq 20000); do echo $i > $i; done")
        with futures.ThreadPoolExecutor(1) as beside:
            copy = beside.submit(self.cluster[1].unix(60).done, "POST", "/1.0/instances?target=n2",
                                 {"name": "s3", "source": {"type": "copy", "source": "s1"}})
            self.addCleanup(self.delete, "s3")
            copier = int(wait_for(lambda: subprocess.run(["pgrep", "-f", f"^cp .*{self.cluster[1].dir}/"], text=True,
                                                         stdout=subprocess.PIPE).stdout, every_s=0))
            os.kill(copier, signal.SIGSTOP)
            try:
                os.utime(os.path.join(self.cluster[1].dir, *self.folder("s1")))  # so that it is looked at anew
                os.kill(self.unix.get("/1.0/instances/s2/state").metadata["pid"], signal.SIGKILL)
                # When its end is seen, all have been looked at.
                wait_for(lambda: self.unix.get("/1.0/instances/s2").metadata["status"] == "Stopped")
                self.assertEqual(self.unix.get("/1.0/instances/s1").metadata["status"], "Running")
            finally:
                os.kill(copier, signal.SIGCONT)
            copy.result()

    # --- snapshots ----------------------------------------------------------------------------------------

    def test_a_restore_brings_back_all_that_files_have(self):
        self.launch("a1")
        look = "cat /srv/f; stat -c '%u %g %a %h' /srv/f /srv/g; readlink /srv/l; stat -c %F /srv/p; ls /etc; du -k /srv/hole"
        self.sh("a1", "mkdir /srv; echo one > /srv/f; chown 33:44 /srv/f; chmod 4750 /srv/f; ln /srv/f /srv/g;"
                "ln -s /nowhere /srv/l; mkfifo /srv/p; rm /etc/passwd; dd if=/dev/null of=/srv/hole bs=1M seek=50 2>/dev/null")
        before = self.sh("a1", look)
        pid = self.unix.get("/1.0/instances/a1/state").metadata["pid"]
        self.unix.done("POST", "/1.0/instances/a1/snapshots", {"name": "s"})
        self.assertEqual(self.unix.get("/1.0/instances/a1/state").metadata["pid"], pid, "it ran on")
        self.sh("a1", "rm -r /srv; echo x > /etc/passwd; mkdir /srv; echo two > /srv/f")
        self.unix.done("PATCH", "/1.0/instances/a1", {"config": {"user.later": "1"}})
        self.cluster[2].unix(60).done("PUT", "/1.0/instances/a1", {"restore": "s"})
        self.assertEqual(self.sh("a1", look), before)
        self.assertNotIn("user.later", self.unix.get("/1.0/instances/a1").metadata["config"])
        trees, kept = self.trees("a1")
        self.assertEqual((len(trees), len(kept)), (1, 1))

    def test_a_schedule_takes_one_a_minute(self):
        self.launch("s1", config={"snapshots.schedule": "* * * * *", "snapshots.expiry": "1H", "snapshots.pattern": "auto%d"})
        self.launch("s2", start=False, config={"snapshots.schedule": "* * * * *"})

        def taken(name):
            return [s["name"] for s in self.unix.get(f"/1.0/instances/{name}/snapshots?recursion=1").metadata]

        wait_for(lambda: taken("s1"), 80)
        self.assertEqual((taken("s1")[0], taken("s2")), ("auto0", []))
        self.assertNotIn("0001-01-01", self.unix.get("/1.0/instances/s1/snapshots/auto0").metadata["expires_at"])

    def test_names_ends_and_refusals(self):
        self.launch("b1", start=False, config={"snapshots.pattern": "day%d", "snapshots.expiry": "1d"})
        path = "/1.0/instances/b1/snapshots"
        for _ in range(2):
            self.unix.done("POST", path, {})
        self.assertEqual(self.unix.get(path).metadata, [path + "/day0", path + "/day1"])
        self.assertGreater(self.unix.get(path + "/day0").metadata["expires_at"], "2026")
        self.unix.done("POST", path + "/day0", {"name": "kept"})
        self.unix.done("PUT", path + "/kept", {"expires_at": "0001-01-01T00:00:00Z"})
        self.assertEqual(self.unix.get(path + "/kept").metadata["expires_at"], "0001-01-01T00:00:00Z")
        for body, status in (({"name": "kept"}, 409), ({"name": "a/b"}, 400), ({"name": ".."}, 400),
                             ({"name": "x", "stateful": True}, 400), ({"name": "x", "expires_at": "soon"}, 400)):
            self.assertEqual(self.unix.ask("POST", path, body).status, status, body)
        self.assertEqual(self.unix.ask("PUT", "/1.0/instances/b1", {"restore": "none"}).status, 404)
        soon = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + 1))
        self.unix.done("PUT", path + "/day1", {"expires_at": soon})
        wait_for(lambda: self.unix.get(path).metadata == [path + "/kept"], 30)
        wait_for(lambda: len(self.trees("b1")[1]) == 1, 30)
        whole = self.unix.get("/1.0/instances?recursion=2").metadata
        self.assertEqual([[s["name"] for s in i["snapshots"]] for i in whole if i["name"] == "b1"], [["kept"]])

    def restart_with(self, fault):
        node = self.cluster[1]
        node.kill(15)
        node.start(env={"MUSTER_TEST_FAULT": fault}).wait_ready()
        wait_for(lambda: self.unix.get("/1.0/cluster/members/n2").metadata["status"] == "Online")

    def cut_short(self, fault, method, path, body):
        """Asks for something that kills n2 in the middle; n2 is back then."""
        self.restart_with(fault)
        self.unix.ask(method, path, body)
        wait_for(lambda: not self.cluster[1].is_running())
        self.cluster.restart(self.cluster[1])
        wait_for(lambda: self.unix.get("/1.0/cluster/members/n2").metadata["status"] == "Online")

    def test_cut_short_it_is_old_or_new_and_nothing_is_left(self):
        self.launch("k1")
        self.sh("k1", "echo old > /f")
        path = "/1.0/instances/k1/snapshots"
        self.unix.done("POST", path, {"name": "s"})
        self.sh("k1", "echo new > /f")
        self.cut_short("snapshot.before_record", "POST", path, {"name": "t"})
        self.assertEqual(self.unix.get(path).metadata, [path + "/s"])
        wait_for(lambda: self.trees("k1")[1].__len__() == 1, LEFT)
        for fault, content in (("restore.before_record", "new\n"), ("restore.after_record", "old\n")):
            self.cut_short(fault, "PUT", "/1.0/instances/k1", {"restore": "s"})
            wait_for(lambda: self.unix.get("/1.0/instances/k1/state").metadata["pid"])  # it is started again
            self.assertEqual(self.sh("k1", "cat /f"), content)
            wait_for(lambda: len(self.trees("k1")[0]) == 1, LEFT)

    def test_a_copy_has_its_own_files(self):
        self.launch("o1")
        self.sh("o1", "echo one > /f; chown 33:44 /f")
        self.unix.done("POST", "/1.0/instances/o1/snapshots", {"name": "s"})
        self.sh("o1", "echo two > /f")
        for name, source, content in (("o2", "o1", "two\n"), ("o3", "o1/s", "one\n")):
            self.cluster[2].unix(60).done("POST", "/1.0/instances?target=n2", {
                "name": name, "start": True, "source": {"type": "copy", "source": source}})
            self.addCleanup(self.delete, name)
            self.assertEqual(self.sh(name, "cat /f; stat -c '%u %g' /f; hostname"), content + "33 44\n" + name + "\n")
            self.assertEqual(self.unix.get(f"/1.0/instances/{name}").metadata["location"], "n2")
        self.sh("o2", "echo other > /f")
        self.assertEqual(self.sh("o1", "cat /f"), "two\n")
        self.unix.done("PUT", "/1.0/instances/o2", {"restore": "s"})
        self.assertEqual(self.sh("o2", "cat /f"), "one\n")
        self.assertEqual(self.unix.get("/1.0/instances/o3/snapshots").metadata, [])
        self.assertEqual(self.unix.ask("POST", "/1.0/instances", {"name": "o4", "source": {"type": "copy", "source": "o1/none"}}).status, 404)

    # --- backups ------------------------------------------------------------------------------------------

    def test_a_backup_holds_the_instance_and_its_snapshots(self):
        self.launch("c1")
        self.sh("c1", "echo one > /f; chown 33:44 /f")
        self.unix.done("POST", "/1.0/instances/c1/snapshots", {"name": "s"})
        self.sh("c1", "echo two > /f")
        path = "/1.0/instances/c1/backups"
        self.unix.done("POST", path, {"name": "b", "compression_algorithm": "none"})
        for m in self.cluster.members:
            got = m.unix(60).get(path + "/b/export")
            self.assertEqual(got.status, 200)
            with tarfile.open(fileobj=io.BytesIO(got.body)) as tar:
                index = tar.extractfile("backup/index.yaml").read().decode()
                for folder, content in (("container", b"two\n"), ("snapshots/s", b"one\n")):
                    f = tar.getmember(f"backup/{folder}/rootfs/f")
                    self.assertEqual((f.uid, f.gid, tar.extractfile(f).read()), (33, 44, content))
            self.assertIn("\nsnapshots:\n- s\n", index)
        self.assertEqual(self.unix.get(path + "/b").metadata["instance_only"], False)
        self.unix.done("POST", path + "/b", {"name": "c"})
        self.assertEqual(self.unix.get(path).metadata, [path + "/c"])
        self.unix.done("DELETE", path + "/c")
        uuid = self.unix.get("/1.0/instances/c1").metadata["config"]["volatile.uuid"]
        self.assertEqual(names(self.cluster[1], "backups", "instances", uuid), [])
        self.assertEqual(len(self.trees("c1")[0]), 1)
        self.assertEqual(self.unix.ask("POST", path, {"compression_algorithm": "rot13"}).status, 400)

    # --- volumes ------------------------------------------------------------------------------------------

    def test_a_volume_outlives_its_instances(self):
        self.assertEqual(self.unix.ask("POST", POOL + "/custom?target=n2", {"name": "v"}).status, 200)
        one = POOL + "/custom/v"
        disk = {"d": {"type": "disk", "pool": "default", "source": "v", "path": "/mnt/v"}}
        self.launch("d1", devices=disk)
        self.sh("d1", "echo one > /mnt/v/f; chown 5:6 /mnt/v/f")
        self.assertEqual(self.unix.get(one).metadata["used_by"], ["/1.0/instances/d1"])
        self.assertEqual(self.unix.ask("DELETE", one).status, 400)
        self.unix.done("POST", one + "/snapshots", {})
        self.state("d1", "stop")
        self.launch("d2", devices=disk, config={"security.privileged": "true"})
        self.assertEqual(self.sh("d2", "stat -c '%u %g' /mnt/v/f; echo two > /mnt/v/f"), "5 6\n")
        self.assertEqual(self.unix.ask("PUT", one, {"restore": "snap0"}).status, 400)
        self.state("d2", "stop")
        self.assertEqual(self.unix.ask("PUT", one, {"restore": "snap0"}).status, 200)
        self.state("d1", "start")
        self.assertEqual(self.sh("d1", "cat /mnt/v/f; stat -c '%u %g' /mnt/v/f"), "one\n5 6\n")
        for name in ("d1", "d2"):
            self.state(name, "stop") if name == "d1" else None
            self.unix.done("PUT", f"/1.0/instances/{name}", {"devices": {}, "profiles": ["default"]})
        self.assertEqual(self.unix.ask("POST", one, {"name": "w"}).status, 201)
        self.assertEqual(self.unix.ask("DELETE", POOL + "/custom/w").status, 200)
        self.assertEqual(names(self.cluster[1], "storage-pools/default/custom"), [])
        self.assertEqual(self.unix.ask("POST", POOL + "/custom", {"name": "b", "content_type": "iso"}).status, 400)
        for bad in ("..", "a/b", ""):
            self.assertEqual(self.unix.ask("POST", POOL + "/custom", {"name": bad}).status, 400)

    def test_a_volume_cut_short_leaves_nothing(self):
        self.cut_short("volume.before_record", "POST", POOL + "/custom?target=n2", {"name": "x"})
        self.assertEqual(self.unix.get(POOL).metadata, [])
        wait_for(lambda: names(self.cluster[1], "storage-pools/default/custom") == [], LEFT)

    def test_pool_can_be_deleted_right_after_an_interrupted_volume_creation(self):
        for target in ("?target=n1", "?target=n2", "?target=n3", ""):
            self.unix.done("POST", f"/1.0/storage-pools{target}", {"name": "brief", "driver": "dir"})
        self.cut_short("volume.before_record", "POST", "/1.0/storage-pools/brief/volumes/custom?target=n2", {"name": "x"})
        self.assertEqual(len(names(self.cluster[1], "storage-pools/brief/custom")), 1)
        self.unix.done("DELETE", "/1.0/storage-pools/brief")
        wait_for(lambda: "brief" not in names(self.cluster[1], "storage-pools"), 2 * LEFT)

    def test_pool_can_be_deleted_right_after_an_interrupted_move_into_it(self):
        for target in ("?target=n1", "?target=n2", "?target=n3", ""):
            self.unix.done("POST", f"/1.0/storage-pools{target}", {"name": "moved", "driver": "dir"})
        self.unix.done("POST", "/1.0/instances?target=n2", {"name": "mover", "source": {"type": "image", "alias": "tiny"},
                                                            "devices": {"root": {"type": "disk", "path": "/", "pool": "moved"}}})
        self.cut_short("move.before_record", "POST", "/1.0/instances/mover?target=n1", {"migration": True})
        (left,) = names(self.cluster[0], "storage-pools/moved/containers")
        self.unix.done("DELETE", "/1.0/instances/mover")
        self.unix.done("DELETE", "/1.0/storage-pools/moved")
        if left in names(self.cluster[0], "storage-pools/moved/containers"):
            os.utime(os.path.join(self.cluster[0].dir, "containers", left), (0, 0))  # skips the grace period
        wait_for(lambda: "moved" not in names(self.cluster[0], "storage-pools"), 2 * LEFT)

    def test_images_and_backups_move_to_a_volume_whole(self):
        n2 = self.cluster[1]
        before = names(n2, "images")
        self.assertTrue(before)
        self.unix.ask("POST", POOL + "/custom?target=n2", {"name": "i"})
        own = lambda value: n2.unix(60).ask("PATCH", "/1.0", {"config": {"storage.images_volume": value}})
        self.assertEqual(own("default/none").status, 404)
        self.cut_short("folders.before_exchange", "PATCH", "/1.0?target=n2", {"config": {"storage.images_volume": "default/i"}})
        wait_for(lambda: os.path.islink(os.path.join(n2.dir, "images")))
        self.assertEqual(names(n2, "images"), before)
        self.assertEqual(self.unix.ask("DELETE", POOL + "/custom/i").status, 400)
        self.launch("e1")
        self.assertEqual(own("").status, 200)
        self.assertFalse(os.path.islink(os.path.join(n2.dir, "images")))
        self.assertEqual(names(n2, "images"), before)
        self.assertEqual(self.unix.ask("DELETE", POOL + "/custom/i").status, 200)

    def test_a_volume_that_somebody_uses_is_not_the_servers(self):
        n2 = self.cluster[1]
        own = lambda value: n2.unix(60).ask("PATCH", "/1.0", {"config": {"storage.backups_volume": value}})
        for name in ("full", "used", "empty"):
            self.unix.done("POST", POOL + "/custom?target=n2", {"name": name})
            self.addCleanup(self.unix.ask, "DELETE", POOL + "/custom/" + name)
        disk = lambda name: {"d": {"type": "disk", "pool": "default", "source": name, "path": "/mnt/v"}}
        self.launch("g1", devices=disk("full"))
        self.sh("g1", "mkdir /mnt/v/backups; echo dump > /mnt/v/backups/db.sql")
        self.state("g1", "stop")
        self.unix.done("PUT", "/1.0/instances/g1", {"devices": disk("used"), "profiles": ["default"]})
        self.assertIn("isn't empty", own("default/full").json["error"])
        self.assertIn("used by instances", own("default/used").json["error"])
        self.assertEqual(own("default/empty").status, 200)
        self.addCleanup(own, "")
        with self.assertRaisesRegex(AssertionError, "used by Incus itself"):
            self.unix.done("PUT", "/1.0/instances/g1", {"devices": disk("empty"), "profiles": ["default"]})
        self.unix.done("PUT", "/1.0/instances/g1", {"devices": disk("full"), "profiles": ["default"]})
        self.state("g1", "start")
        self.assertEqual(self.sh("g1", "cat /mnt/v/backups/db.sql"), "dump\n")


if __name__ == "__main__":
    unittest.main()
