"""Instances that become others: in another pool or project, refreshed, rebuilt. They are the old one or the new one."""
import contextlib
import glob
import http.client
import os
import signal
import unittest

from clients import make_certificate, trust
from loopback import upload_image, wait_for
from on_three import WithImage
from travel_test import FILL, LOOK, SEEN

LEFT = 60  # seconds after which nothing is left of what was cut short


class Remake(WithImage):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        unix = cls.cluster[0].unix(60)
        for name in ("n1", "n2", "n3"):
            unix.done("POST", f"/1.0/storage-pools?target={name}", {"name": "other", "driver": "dir"})
        unix.done("POST", "/1.0/storage-pools", {"name": "other", "driver": "dir"})
        for name in ("shared", "own"):
            unix.done("POST", "/1.0/projects", {"name": name, "config": {
                "features.profiles": "false", "features.images": str(name == "own").lower(),
                "features.storage.volumes": str(name == "own").lower()}})

    def setUp(self):
        self.unix = self.cluster[0].unix(60)

    def launch(self, name, start=True, **more):
        """On n2; asked through n1."""
        self.unix.done("POST", "/1.0/instances?target=n2",
                       {"name": name, "start": start, "source": {"type": "image", "alias": "tiny"}, **more})
        self.addCleanup(self.drop, name)

    def drop(self, name):
        """Wherever it is."""
        for project in ("default", "shared", "own"):
            there = self.unix.get(f"/1.0/instances/{name}?project={project}")
            if there.status == 404:
                continue
            if there.metadata["status"] != "Stopped":
                self.power(name, "stop", project)
            self.unix.done("DELETE", f"/1.0/instances/{name}?project={project}")

    def power(self, name, action, project="default"):
        self.unix.done("PUT", f"/1.0/instances/{name}/state?project={project}", {"action": action, "force": True})

    def shown(self, name, project="default"):
        return self.unix.get(f"/1.0/instances/{name}?project={project}&recursion=1").metadata

    def sh(self, name, script, project="default"):
        o = self.unix.done("POST", f"/1.0/instances/{name}/exec?project={project}",
                           {"command": ["sh", "-c", script], "record-output": True})
        self.assertEqual(o["metadata"]["return"], 0, script)
        return self.unix.get(o["metadata"]["output"]["1"] + f"?project={project}").body.decode()

    def look(self, name, project="default"):
        """What it holds, seen from inside."""
        self.power(name, "start", project)
        seen = self.sh(name, LOOK, project)
        self.power(name, "stop", project)
        return seen

    def lies(self):
        """What of instances lies on n2's disk, but trash: folders by pool."""
        at = self.cluster[1].dir
        folders = glob.glob(os.path.join(at, "containers/i*")) + glob.glob(os.path.join(at, "storage-pools/*/containers/i*")) + \
            glob.glob(os.path.join(at, ".i*"))
        return sorted(os.path.relpath(p, at).split("/i")[0] for p in folders if not os.path.islink(p))

    def filled(self, name, **more):
        self.launch(name, **more)
        self.sh(name, FILL)
        self.unix.done("POST", f"/1.0/instances/{name}/snapshots", {"name": "s1"})
        self.sh(name, "rm /srv/g")
        self.power(name, "stop")

    # --- pools and projects -------------------------------------------------------------------------------

    def test_it_goes_to_another_pool_and_back(self):
        self.filled("a1")
        for pool, folder in (("other", "storage-pools/other/containers"), ("default", "storage-pools/default/containers"),
                             ("other", "storage-pools/other/containers")):
            self.unix.done("POST", "/1.0/instances/a1", {"migration": True, "name": "a1", "pool": pool})
            now = self.shown("a1")
            self.assertEqual((now["status"], now["devices"]["root"]["pool"], [s["name"] for s in now["snapshots"]]),
                             ("Stopped", pool, ["s1"]))
            self.assertEqual(self.lies(), [folder])
            self.power("a1", "start")
            self.assertEqual(self.sh("a1", "cat /srv/f; ls /srv/g || true"), "kept\n")
            self.power("a1", "stop")
        self.unix.done("PUT", "/1.0/instances/a1", {"restore": "s1"})
        self.assertEqual(self.look("a1"), SEEN)
        self.unix.done("POST", "/1.0/instances/a1?target=n1", {"migration": True, "pool": "default", "name": "a2"})
        self.assertEqual((self.shown("a2")["location"], self.look("a2")), ("n1", SEEN))
        self.addCleanup(self.drop, "a2")

    def test_it_goes_to_another_project_with_what_is_kept_of_it(self):
        self.filled("b1")
        answer = self.unix.ask("POST", "/1.0/instances/b1", {"migration": True, "project": "none"})
        self.assertEqual((answer.status, answer.json["error"]), (404, "Project not found"))
        at = "default"
        for project in ("shared", "own", "default"):
            self.unix.done("POST", f"/1.0/instances/b1?project={at}", {"migration": True, "project": project})
            self.assertEqual(self.unix.get(f"/1.0/instances/b1?project={at}").status, 404)
            at = project
            now = self.shown("b1", project)
            self.assertEqual((now["project"], [s["name"] for s in now["snapshots"]]), (project, ["s1"]))
            self.unix.done("PUT", f"/1.0/instances/b1?project={project}", {"restore": "s1"})
            self.assertEqual(self.look("b1", project), SEEN)

    def test_all_that_a_move_names_is_done_in_one(self):
        self.filled("d1")
        self.unix.done("POST", "/1.0/instances/d1?target=n1",
                       {"migration": True, "name": "d2", "project": "own", "pool": "other"})
        self.addCleanup(self.drop, "d2")
        now = self.shown("d2", "own")
        self.assertEqual((now["location"], now["devices"]["root"]["pool"], [s["name"] for s in now["snapshots"]]),
                         ("n1", "other", ["s1"]))
        self.unix.done("PUT", "/1.0/instances/d2?project=own", {"restore": "s1"})
        self.assertEqual(self.look("d2", "own"), SEEN)
        # A rename that names a place as well.
        self.unix.done("POST", "/1.0/instances/d2?project=own", {"name": "d1", "project": "default"})
        self.unix.done("POST", "/1.0/instances/d1?target=n2", {"name": "d2", "pool": "default"})
        now = self.shown("d2")
        self.assertEqual((now["location"], now["devices"]["root"]["pool"]), ("n2", "default"))
        self.assertEqual(self.look("d2"), SEEN)

    def test_copies_are_made_in_other_pools_and_projects(self):
        self.filled("c1")
        root = {"root": {"type": "disk", "path": "/", "pool": "other"}}
        for project, source in (("own", {"source": "c1"}), ("shared", {"source": "c1/s1"}), ("default", {"source": "c1/s1"})):
            self.addCleanup(self.drop, "c2")
            self.unix.done("POST", f"/1.0/instances?project={project}&target=n2", {
                "name": "c2", "devices": root, "source": {"type": "copy", "project": "default", **source}})
            now = self.shown("c2", project)
            self.assertEqual(([s["name"] for s in now["snapshots"] or []], now["location"]),
                             (["s1"] if project == "own" else [], "n2"))
            if project == "own":
                self.unix.done("PUT", f"/1.0/instances/c2?project={project}", {"restore": "s1"})
            self.assertEqual(self.look("c2", project), SEEN)
            self.drop("c2")

    def test_who_sees_one_project_reaches_no_other(self):
        self.launch("f1", start=False)
        self.unix.done("POST", "/1.0/instances?project=own&target=n2", {"name": "f2", "source": {"type": "none"}})
        self.addCleanup(self.drop, "f2")
        pair = make_certificate(self.cluster.folder, "bound")
        self.assertEqual(trust(self.cluster[0], "bound", pair, restricted=True, projects=["own"]).status, 201)
        bound = self.cluster[2].tls(*pair)
        for path, body in (("instances?project=own", {"name": "f3", "source": {"type": "copy", "source": "f1", "project": "default"}}),
                           ("instances/f2?project=own", {"migration": True, "project": "default"}),
                           ("storage-pools/default/volumes/custom?project=own", {
                               "name": "v", "source": {"type": "copy", "name": "v", "project": "default"}})):
            self.assertEqual(bound.ask("POST", "/1.0/" + path, body).status, 403, path)
        self.assertEqual(self.unix.get("/1.0/instances?project=own").metadata, ["/1.0/instances/f2?project=own"])

    # --- refresh and rebuild ------------------------------------------------------------------------------

    def refresh(self, name, source, **more):
        self.unix.done("POST", "/1.0/instances?target=n2", {"name": name, "source": {"type": "copy", "source": source, "refresh": True, **more}})

    def test_a_copy_is_refreshed_as_a_whole(self):
        self.launch("d1")
        self.sh("d1", "echo one > /f")
        self.unix.done("POST", "/1.0/instances/d1/snapshots", {"name": "s1"})
        self.addCleanup(self.drop, "d2")
        self.refresh("d2", "d1")  # it is made
        self.unix.done("PATCH", "/1.0/instances/d2", {"config": {"user.own": "yes"}})
        self.unix.done("POST", "/1.0/instances/d2/snapshots", {"name": "gone"})
        self.sh("d1", "echo two > /f")
        self.unix.done("POST", "/1.0/instances/d1/snapshots", {"name": "s2"})
        self.refresh("d2", "d1")  # from one that runs
        now = self.shown("d2")
        self.assertEqual((now["config"]["user.own"], [s["name"] for s in now["snapshots"]]), ("yes", ["s1", "s2"]))
        self.power("d2", "start")
        self.assertEqual(self.sh("d2", "cat /f"), "two\n")
        answer = self.unix.ask("POST", "/1.0/instances", {"name": "d2", "source": {"type": "copy", "source": "d1", "refresh": True}})
        self.assertEqual((answer.status, answer.json["error"]), (400, "Cannot refresh a running instance"))
        self.power("d2", "stop")
        self.unix.done("PUT", "/1.0/instances/d2", {"restore": "s1"})
        self.power("d2", "start")
        self.assertEqual(self.sh("d2", "cat /f"), "one\n")

    def test_a_rebuild_begins_anew_and_keeps_the_configuration(self):
        self.launch("e1", config={"user.a": "b"})
        self.sh("e1", "echo x > /f")
        answer = self.unix.ask("POST", "/1.0/instances/e1/rebuild", {"source": {"type": "image", "alias": "tiny"}})
        self.assertEqual((answer.status, answer.json["error"]), (400, "Instance must be stopped to be rebuilt"))
        self.power("e1", "stop")
        if self.unix.get("/1.0/images/aliases/newer").status == 404:
            upload_image(self.unix, self.cluster.folder, alias="newer", release="2")
        for source in ({"type": "none"}, {"type": "image", "alias": "newer"}, {"type": "image", "alias": "tiny"}):
            self.unix.done("POST", "/1.0/instances/e1/rebuild", {"source": source})
            config = self.shown("e1")["config"]
            self.assertEqual((config["user.a"], "volatile.base_image" in config), ("b", "alias" in source))
        self.power("e1", "start")
        self.assertEqual(self.sh("e1", "ls /f 2>&1 || true"), "ls: /f: No such file or directory\n")

    # --- cut short ----------------------------------------------------------------------------------------

    def cut_short(self, fault, method, path, body):
        """Asks for something that kills n2 at that point; n2 is back then."""
        broken = self.cluster[1]
        broken.kill(signal.SIGTERM)
        broken.start(env={"MUSTER_TEST_FAULT": fault}).wait_ready()
        wait_for(lambda: self.unix.get("/1.0/cluster/members/n2").metadata["status"] == "Online")
        with contextlib.suppress(AssertionError, OSError, http.client.HTTPException):
            self.unix.done(method, path, body)
        wait_for(lambda: broken.process.poll() is not None)
        self.cluster.restart(broken)
        wait_for(lambda: self.unix.get("/1.0/cluster/members/n2").metadata["status"] == "Online")

    def test_cut_short_it_is_in_one_pool(self):
        for fault, pool in (("remake.before_record", "default"), ("remake.after_record", "other"),
                            ("pool.before_exchange", "other"), ("pool.after_exchange", "other")):
            with self.subTest(fault):
                self.filled("k1")
                self.cut_short(fault, "POST", "/1.0/instances/k1", {"migration": True, "name": "k1", "pool": "other"})
                found = wait_for(lambda: (now := self.shown("k1"))["status"] == "Stopped" and now)
                self.assertEqual(found["expanded_devices"]["root"]["pool"], pool)
                folder = "containers" if pool == "default" else "storage-pools/other/containers"
                wait_for(lambda: self.lies() == [folder], LEFT)
                self.unix.done("PUT", "/1.0/instances/k1", {"restore": "s1"})
                self.assertEqual(self.look("k1"), SEEN)
                self.drop("k1")

    def trees(self):
        """Folders with files of instances on n2."""
        at = os.path.join(self.cluster[1].dir, "containers/i*")
        return len(glob.glob(at + "/tree-*") + glob.glob(at + "/upper") + glob.glob(at + "/snapshots/*"))

    def test_cut_short_a_refresh_is_not_half_done(self):
        self.launch("m1")
        self.sh("m1", "echo old > /f")
        self.unix.done("POST", "/1.0/instances/m1/snapshots", {"name": "s1"})
        self.addCleanup(self.drop, "m2")
        self.refresh("m2", "m1")
        self.sh("m1", "echo new > /f")
        self.unix.done("POST", "/1.0/instances/m1/snapshots", {"name": "s2"})
        self.power("m1", "stop")
        for fault, content, snapshots in (("remake.before_record", "old\n", ["s1"]), ("remake.after_record", "new\n", ["s1", "s2"])):
            with self.subTest(fault):
                self.cut_short(fault, "POST", "/1.0/instances", {
                    "name": "m2", "source": {"type": "copy", "source": "m1", "refresh": True}})
                self.assertEqual([s["name"] for s in self.shown("m2")["snapshots"]], snapshots)
                self.power("m2", "start")
                self.assertEqual(self.sh("m2", "cat /f"), content)
                self.power("m2", "stop")
                wait_for(lambda: self.trees() == 3 + 1 + len(snapshots), LEFT)

    def test_cut_short_a_copy_is_whole_or_gone(self):
        self.filled("o1")
        for fault, is_there in (("copy.after_record", False), ("copy.between_files", False), ("copy.after_files", True)):
            with self.subTest(fault):
                self.cut_short(fault, "POST", "/1.0/instances?target=n2", {"name": "o2", "source": {"type": "copy", "source": "o1"}})
                if is_there:
                    found = wait_for(lambda: (now := self.shown("o2")) and now["status"] == "Stopped" and now)
                    self.assertEqual([s["name"] for s in found["snapshots"]], ["s1"])
                    self.unix.done("PUT", "/1.0/instances/o2", {"restore": "s1"})
                    self.assertEqual(self.look("o2"), SEEN)
                    self.drop("o2")
                wait_for(lambda: self.unix.get("/1.0/instances/o2").status == 404, LEFT)
                wait_for(lambda: self.lies() == ["containers"], LEFT)


if __name__ == "__main__":
    unittest.main()
