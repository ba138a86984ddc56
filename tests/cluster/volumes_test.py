"""Custom volumes that are copied, refreshed and moved: whole, once, and whatever breaks, in one place."""
import contextlib
import http.client
import os
import signal
import stat
import time
import unittest

from clients import run_in
from loopback import wait_for
from on_three import WithImage

LEFT = 60  # seconds after which nothing is left of what was cut short
POOLS = "/1.0/storage-pools"


class Volumes(WithImage):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        unix = cls.cluster[0].unix(60)
        for name in ("n1", "n2", "n3"):
            unix.done("POST", f"{POOLS}?target={name}", {"name": "other", "driver": "dir"})
        unix.done("POST", POOLS, {"name": "other", "driver": "dir"})
        unix.done("POST", "/1.0/projects", {"name": "own", "config": {"features.storage.volumes": "true", "features.profiles": "false"}})

    def setUp(self):
        self.unix = self.cluster[0].unix(60)
        self.addCleanup(self.empty)

    def empty(self):
        for i in self.unix.get("/1.0/instances?recursion=1").metadata:
            if i["status"] != "Stopped":
                self.unix.done("PUT", f"/1.0/instances/{i['name']}/state", {"action": "stop", "force": True})
            self.unix.done("DELETE", f"/1.0/instances/{i['name']}")
        for pool in ("default", "other"):
            for project in ("default", "own"):
                for v in self.unix.get(f"{POOLS}/{pool}/volumes/custom?recursion=1&project={project}").metadata:
                    if "/" not in v["name"]:
                        self.unix.done("DELETE", f"{POOLS}/{pool}/volumes/custom/{v['name']}?target={v['location']}&project={project}")

    def path(self, pool, name="", **more):
        return f"{POOLS}/{pool}/volumes/custom" + (f"/{name}" if name else "") + "?" + "&".join(f"{k}={v}" for k, v in more.items())

    def make(self, name):
        """On n2, with a file of 5:6 and a snapshot in which it is older."""
        self.unix.done("POST", self.path("default", target="n2"), {"name": name, "config": {"user.a": "1"}})
        self.inside(name, "default", "echo one > /v/f; ln /v/f /v/g; ln -s /nowhere /v/l; chown 5:6 /v/f")
        self.unix.done("POST", self.path("default", name + "/snapshots", target="n2"), {"name": "s"})
        self.inside(name, "default", "echo two > /v/f")

    def test_an_instance_is_where_its_volumes_are(self) -> None:
        self.unix.done("POST", self.path("default", target="n3"), {"name": "data"})
        disk = {"type": "disk", "pool": "default", "source": "data", "path": "/v"}
        wish = {"source": {"type": "image", "alias": "tiny"}, "devices": {"v": disk}}
        self.unix.done("POST", "/1.0/instances", {"name": "i1", **wish})
        self.assertEqual(self.unix.get("/1.0/instances/i1").metadata["location"], "n3")
        self.unix.done("POST", "/1.0/instances?target=n1", {"name": "i2", "source": wish["source"]})
        told = 'Storage volume "data" is on "n3", and the instance "i2" on "n1"'
        refused = self.unix.ask("PATCH", "/1.0/instances/i2", {"devices": {"v": disk}})
        self.assertIn(told, refused.json["error"])
        begun = self.unix.ask("POST", "/1.0/instances?target=n1", {"name": "i3", **wish})
        ended = self.unix.get(begun.json["operation"] + "/wait?timeout=60")
        self.assertIn('Storage volume "data" is on "n3"', ended.json["error"], (begun, ended))
        self.assertEqual(self.unix.get("/1.0/instances/i3").status, 404)

    def inside(self, name, pool, script, target="n2", project="default"):
        """What a script says in a container that has the volume at /v."""
        self.unix.done("POST", f"/1.0/instances?target={target}&project={project}", {
            "name": "w", "start": True, "source": {"type": "image", "alias": "tiny"},
            "devices": {"v": {"type": "disk", "pool": pool, "source": name, "path": "/v"}}})
        o = self.unix.done("POST", f"/1.0/instances/w/exec?project={project}", {"command": ["sh", "-c", script], "record-output": True})
        said = self.unix.get(o["metadata"]["output"]["1"] + f"?project={project}").body.decode()
        self.unix.done("PUT", f"/1.0/instances/w/state?project={project}", {"action": "stop", "force": True})
        self.unix.done("DELETE", f"/1.0/instances/w?project={project}")
        return said

    def check(self, pool, name, target, project="default", content="two"):
        """With its snapshot."""
        look = "cat /v/g; stat -c '%u %g %h' /v/f; readlink /v/l"
        self.assertEqual(self.inside(name, pool, look, target, project), f"{content}\n5 6 2\n/nowhere\n")
        snapshots = self.unix.get(self.path(pool, name + "/snapshots", target=target, project=project, recursion=1)).metadata
        self.assertEqual([s["name"].split("/")[-1] for s in snapshots], ["s"])
        self.unix.done("PUT", self.path(pool, name, target=target, project=project), {"restore": "s"})
        self.assertEqual(self.inside(name, pool, look, target, project), "one\n5 6 2\n/nowhere\n")

    def lies(self):
        """Folders of volumes, by member and pool."""
        found = {}
        for m in self.cluster.members:
            for pool in ("default", "other"):
                with contextlib.suppress(FileNotFoundError):
                    if count := len(os.listdir(os.path.join(m.dir, "storage-pools", pool, "custom"))):
                        found[m.name, pool] = count
        return found

    def test_copies_are_whole_wherever_they_go(self):
        self.make("a")
        for pool, target in (("default", "n2"), ("other", "n2"), ("other", "n3"), ("default", "n1")):
            self.unix.done("POST", self.path(pool, target=target), {
                "name": "b", "source": {"type": "copy", "pool": "default", "name": "a", "location": "n2"}})
            self.assertEqual(self.unix.get(self.path(pool, "b", target=target)).metadata["config"], {"user.a": "1"})
            self.check(pool, "b", target)
        self.unix.done("POST", self.path("default", target="n2"), {
            "name": "c", "source": {"type": "copy", "pool": "default", "name": "a/s"}})
        self.assertEqual(self.inside("c", "default", "cat /v/f"), "one\n")
        self.unix.done("POST", self.path("default", target="n2"), {
            "name": "d", "source": {"type": "copy", "pool": "default", "name": "a", "volume_only": True}})
        self.assertEqual(self.unix.get(self.path("default", "d/snapshots", target="n2")).metadata, [])
        answer = self.unix.ask("POST", self.path("default", target="n2"), {"name": "d", "source": {"type": "copy", "pool": "default", "name": "a"}})
        self.assertEqual((answer.status, answer.json["error"]), (409, "Volume by that name already exists"))

    def test_copy_of_a_snapshot_refuses_a_key_of_another_driver(self):
        client, volumes = self.unix, "/1.0/storage-pools/default/volumes/custom"
        client.done("POST", volumes, {"name": "keyed"})
        client.done("POST", f"{volumes}/keyed/snapshots", {"name": "s"})
        copy = {"name": "keyed2", "config": {"zfs.blocksize": "16KiB"}, "source": {"type": "copy", "pool": "default", "name": "keyed/s"}}
        self.assertIn("zfs.blocksize", client.ask("POST", volumes, copy).json["error"])
        client.done("DELETE", f"{volumes}/keyed")

    def test_a_refresh_replaces_files_and_snapshots(self):
        self.make("a")
        copy = {"name": "b", "source": {"type": "copy", "pool": "default", "name": "a", "location": "n2", "refresh": True}}
        for target in ("n2", "n3"):
            self.unix.done("POST", self.path("other", target=target), copy)
            self.unix.done("PATCH", self.path("other", "b", target=target), {"config": {"user.a": "mine"}})
            self.unix.done("POST", self.path("other", "b/snapshots", target=target), {"name": "gone"})
            self.inside("b", "other", "echo else > /v/f", target)
            self.unix.done("POST", self.path("other", target=target), copy)
            self.assertEqual(self.unix.get(self.path("other", "b", target=target)).metadata["config"], {"user.a": "mine"})
            self.check("other", "b", target)

    def test_moves_leave_nothing_behind(self):
        self.make("a")
        at = ("default", "n2", "default")
        for pool, member, project in (("other", "n2", "default"), ("other", "n1", "default"), ("default", "n3", "default"),
                                      ("default", "n3", "own"), ("other", "n3", "default")):
            body = {"name": "a", "pool": pool}
            more = {"project": at[2]}
            if project != at[2]:
                body["project"] = project
            if member != at[1]:
                body |= {"migration": True, "source": {"location": at[1]}}
                more["target"] = member
            self.unix.done("POST", self.path(at[0], "a", **more), body)
            self.assertEqual(self.unix.get(self.path(at[0], "a", project=at[2])).status, 200 if at[0] == pool and at[2] == project else 404)
            at = (pool, member, project)
            self.assertEqual(self.unix.get(self.path(pool, "a", project=project)).metadata["location"], member)
            self.assertEqual(self.lies(), {(member, pool): 2})
        self.check("other", "a", "n3")

    def test_copies_to_others_go_no_faster_than_the_pool_says(self):
        self.unix.done("PATCH", f"{POOLS}/default", {"config": {"rsync.bwlimit": "1M"}})
        self.addCleanup(self.unix.done, "PATCH", f"{POOLS}/default", {"config": {"rsync.bwlimit": ""}})
        self.unix.done("POST", self.path("default", target="n2"), {"name": "v"})
        self.inside("v", "default", "dd if=/dev/urandom of=/v/f bs=1M count=3")
        begun = time.monotonic()
        self.unix.done("POST", self.path("default", "v", target="n3"), {"name": "v", "pool": "default", "source": {"location": "n2"}})
        self.assertGreater(time.monotonic() - begun, 2.5)

    def test_a_snapshot_that_ends_while_a_move_waits_goes_along(self):
        self.unix.done("POST", self.path("default", target="n2"), {"name": "v"})
        self.inside("v", "default", "dd if=/dev/urandom of=/v/f bs=1M count=150")
        above = os.path.join(self.cluster[1].dir, "storage-pools/default/custom")
        before = set(os.listdir(above))
        begun = self.unix.ask("POST", self.path("default", "v/snapshots"), {"name": "s"})
        wait_for(lambda: set(os.listdir(above)) - before)  # the snapshot has locked the volume
        with contextlib.suppress(AssertionError):  # it may be refused for it
            self.unix.done("POST", self.path("default", "v"), {"name": "v", "pool": "other"})
        self.assertEqual(self.unix.get(begun.json["operation"] + "/wait?timeout=60").metadata["status"], "Success")
        pool, = [p for p in ("default", "other") if self.unix.get(self.path(p, "v")).status == 200]
        self.assertEqual(len(self.unix.get(self.path(pool, "v/snapshots")).metadata), 1)

    def test_layers_are_after_an_import_what_they_were(self):
        """As overlayfs notes them: what was deleted, and a folder that took the place of another."""
        self.unix.done("POST", self.path("default", target="n2"), {"name": "v"})
        above = os.path.join(self.cluster[1].dir, "storage-pools/default/custom")
        first, = os.listdir(above)
        files = os.path.join(above, first, "files")
        os.mkdir(files + "/opt")
        os.setxattr(files + "/opt", "trusted.overlay.opaque", b"y")
        os.mknod(files + "/deleted", stat.S_IFCHR, 0)
        os.mknod(files + "/null", stat.S_IFCHR, os.makedev(1, 3))
        os.mknod(files + "/memory", stat.S_IFCHR, os.makedev(1, 1))
        self.unix.done("POST", self.path("default", "v/backups"), {"name": "b"})
        data = self.unix.get(self.path("default", "v/backups/b/export")).body
        there = self.cluster[1].unix(60)
        begun = there.ask("POST", self.path("default"), data, {"Content-Type": "application/octet-stream", "X-Incus-name": "w"})
        self.assertEqual(there.get(begun.json["operation"] + "/wait?timeout=60").metadata["status"], "Success")
        second, = set(os.listdir(above)) - {first}
        files = os.path.join(above, second, "files")
        self.assertEqual(sorted(os.listdir(files)), ["deleted", "null", "opt"])
        self.assertEqual(os.getxattr(files + "/opt", "trusted.overlay.opaque"), b"y")
        self.assertEqual(os.stat(files + "/deleted").st_rdev, 0)

    def test_one_whose_container_is_being_stopped(self):
        """A snapshot waits for its turn, and is whole."""
        self.unix.done("POST", self.path("default", target="n2"), {"name": "v"})
        self.unix.done("POST", "/1.0/instances?target=n2", {
            "name": "s1", "start": True, "source": {"type": "image", "alias": "tiny"},
            "devices": {"v": {"type": "disk", "pool": "default", "source": "v", "path": "/v"}}})
        run_in(self.unix, "s1", "sh", "-c", "echo one > /v/f; kill -STOP 1")
        stopping = self.unix.ask("PUT", "/1.0/instances/s1/state", {"action": "stop", "timeout": 4})
        wait_for(lambda: self.unix.get(stopping.json["operation"]).metadata["status"] == "Running")
        self.unix.done("POST", self.path("default", "v/snapshots"), {"name": "s"})
        self.assertNotEqual(self.unix.get(stopping.json["operation"]).metadata["status"], "Running")
        self.unix.ask("PUT", "/1.0/instances/s1/state", {"action": "stop", "force": True})
        wait_for(lambda: self.unix.get("/1.0/instances/s1").metadata["status"] == "Stopped")
        self.unix.done("PUT", self.path("default", "v"), {"restore": "s"})
        self.assertEqual(self.inside("v", "default", "cat /v/f"), "one\n")

    def test_a_backup_becomes_a_volume_again(self):
        self.make("a")
        backups = self.path("default", "a/backups")
        soon = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + 3600))
        self.unix.done("POST", backups, {"name": "b", "expires_at": soon})
        self.unix.done("POST", backups, {"volume_only": True, "compression_algorithm": "none"})
        seen = self.unix.get(backups + "recursion=1").metadata
        self.assertEqual([(b["name"], b["volume_only"], b["expires_at"][:4] == soon[:4]) for b in seen], [("b", False, True), ("backup0", True, False)])
        self.unix.done("POST", self.path("default", "a/backups/backup0"), {"name": "c"})
        with self.assertRaises(AssertionError):
            self.unix.done("POST", self.path("default", "a"), {"name": "a", "pool": "other"})  # they would stay behind
        there = self.cluster[1].unix(60)
        for backup, kept in (("b", ["s"]), ("c", [])):
            data = self.unix.get(self.path("default", f"a/backups/{backup}/export")).body
            begun = there.ask("POST", self.path("other"), data, {"Content-Type": "application/octet-stream", "X-Incus-name": backup})
            self.assertEqual(begun.status, 202, begun)
            self.assertEqual(there.get(begun.json["operation"] + "/wait?timeout=60").metadata["status"], "Success")
            self.assertEqual(self.unix.get(self.path("other", backup)).metadata["config"], {"user.a": "1"})
            if kept:
                self.check("other", backup, "n2")
        self.assertEqual(self.unix.get(self.path("other", "c/snapshots")).metadata, [])
        self.unix.done("DELETE", self.path("default", "a"))
        kept = os.path.join(self.cluster[1].dir, "backups", "custom")
        self.assertEqual([files for _, _, files in os.walk(kept) if files], [])

    def test_restricted_projects_back_nothing_up(self):
        self.unix.done("POST", "/1.0/projects", {"name": "bound", "config": {"features.storage.volumes": "true", "restricted": "true"}})
        self.addCleanup(self.unix.done, "DELETE", "/1.0/projects/bound")
        self.unix.done("POST", self.path("default", target="n2", project="bound"), {"name": "a"})
        self.addCleanup(self.unix.done, "DELETE", self.path("default", "a", project="bound"))
        answer = self.unix.ask("POST", self.path("default", "a/backups", project="bound"), {"name": "b"})
        self.assertEqual((answer.status, answer.json["error"]), (403, 'Project "bound" doesn\'t allow for backup creation'))

    def test_one_that_is_used_stays(self):
        self.make("a")
        self.unix.done("POST", "/1.0/instances?target=n2", {
            "name": "u", "source": {"type": "image", "alias": "tiny"},
            "devices": {"v": {"type": "disk", "pool": "default", "source": "a", "path": "/v"}}})
        with self.assertRaises(AssertionError):
            self.unix.done("POST", self.path("default", "a"), {"name": "a", "pool": "other"})
        wait_for(lambda: self.lies() == {("n2", "default"): 2}, LEFT)

    def test_names_of_strangers_reach_nothing(self):
        self.make("a")
        for name in ("../a", "a/../../x", "", "a/none"):
            answer = self.unix.ask("POST", self.path("default", target="n2"), {"name": "x", "source": {"type": "copy", "pool": "default", "name": name}})
            self.assertEqual(answer.status, 404, name)
        for uuids in ("", "..", "../../../x", "a" * 36 + ",.."):
            answer = self.unix.ask("PUT", f"/internal/arrivals/volumes/default?uuids={uuids}", b"")
            self.assertEqual(answer.status, 400, uuids)

    def test_a_schedule_takes_snapshots_and_they_end(self):
        self.unix.done("POST", self.path("default", target="n2"), {"name": "s", "config": {
            "snapshots.schedule": "* * * * *", "snapshots.pattern": "auto%d", "snapshots.expiry": "1H"}})
        snapshots = self.path("default", "s/snapshots", recursion=1)
        taken = wait_for(lambda: self.unix.get(snapshots).metadata, 80)
        self.assertEqual(taken[0]["name"], "s/auto0")
        self.assertTrue(taken[0]["expires_at"])
        self.unix.done("PATCH", self.path("default", "s"), {"config": {"snapshots.schedule": ""}})
        soon = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + 1))
        for one in self.unix.get(snapshots).metadata:
            self.unix.done("PUT", self.path("default", "s/snapshots/" + one["name"].split("/")[-1]), {"expires_at": soon})
        wait_for(lambda: self.unix.get(snapshots).metadata == [] and self.lies() == {("n2", "default"): 1}, 30)

    def cut_short(self, fault, path, body):
        """Asks for something that kills n2 at that point; n2 is back then."""
        broken = self.cluster[1]
        broken.kill(signal.SIGTERM)
        broken.start(env={"MUSTER_TEST_FAULT": fault}).wait_ready()
        online = lambda: self.unix.get("/1.0/cluster/members/n2").metadata["status"] == "Online"
        wait_for(online)
        with contextlib.suppress(AssertionError, OSError, http.client.HTTPException):
            self.unix.done("POST", path, body)
        wait_for(lambda: broken.process.poll() is not None)
        self.cluster.restart(broken)
        wait_for(online)

    def test_cut_short_it_is_in_one_place(self):
        self.make("a")
        for fault, pool in (("volume.before_remake", "default"), ("volume.after_remake", "other")):
            with self.subTest(fault):
                self.cut_short(fault, self.path("default", "a"), {"name": "a", "pool": "other"})
                self.assertEqual(self.unix.get(self.path(pool, "a")).status, 200)
                wait_for(lambda: self.lies() == {("n2", pool): 2}, LEFT)
        self.check("other", "a", "n2")
        for fault, there in (("volume.before_remake", {}), ("volume.after_remake", {("n3", "default"): 2})):
            with self.subTest("copy, " + fault):
                self.cut_short(fault, self.path("default", target="n3"), {
                    "name": "b", "source": {"type": "copy", "pool": "other", "name": "a"}})
                self.assertEqual(self.unix.get(self.path("default", "b")).status, 200 if there else 404)
                wait_for(lambda: self.lies() == {("n2", "other"): 2, **there}, LEFT)
        self.check("default", "b", "n3", content="one")

    def test_the_root_disk_has_keys_of_users(self):
        self.unix.done("POST", "/1.0/instances?target=n2", {"name": "r", "source": {"type": "image", "alias": "tiny"}})
        one = f"{POOLS}/default/volumes/container/r"
        note = lambda value: self.unix.done("PUT", one, {"config": {"user.foo": value}, "description": ""})
        note("before")
        self.unix.done("POST", "/1.0/instances/r/snapshots", {"name": "s"})
        note("after")
        self.assertEqual(self.unix.get(one).metadata["config"], {"user.foo": "after"})
        self.assertEqual(self.unix.get(one + "/snapshots/s").metadata["config"], {"user.foo": "before"})
        self.unix.done("PUT", "/1.0/instances/r", {"restore": "s"})
        self.assertEqual(self.unix.get(one).metadata["config"], {"user.foo": "before"})
        answer = self.unix.ask("PATCH", one, {"config": {"size": "1GiB"}})
        self.assertEqual(answer.status, 400)
        self.assertIn("disk device", answer.json["error"])


if __name__ == "__main__":
    unittest.main()
