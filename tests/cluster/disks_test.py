"""Files and folders of the server in containers."""
import os
import unittest

from holding import Holding


class HostDisks(Holding):
    def setUp(self):
        super().setUp()
        self.folder = os.path.join(self.cluster.folder, "shared files")
        os.mkdir(self.folder, 0o755)
        with open(os.path.join(self.folder, "file"), "w") as f:
            f.write("of the server\n")

    def disk(self, path, **more):
        return {"type": "disk", "source": self.folder, "path": path, **more}

    def test_a_folder_of_the_server_is_seen_inside(self):
        single = self.disk("/etc/one-file", source=os.path.join(self.folder, "file"))
        self.launch("d1", devices={"a": self.disk("/srv"), "b": self.disk("/own", shift="true"), "c": single,
                                   "d": self.disk("/fixed", shift="true", readonly="true")})
        self.assertEqual(self.run_in("d1", "cat", "/srv/file", "/etc/one-file"), 2 * "of the server\n")
        self.run_in("d1", "sh", "-c", "echo 1 > /srv/no; echo 1 > /fixed/no; echo 1 > /own/yes")
        self.assertEqual(sorted(os.listdir(self.folder)), ["file", "yes"])
        self.assertEqual(os.stat(os.path.join(self.folder, "yes")).st_uid, 0)

    def test_users_of_the_server_that_are_others_inside(self):
        """raw.idmap: who shares a folder, and with whom; also while the instance runs."""
        os.chown(self.folder, 1000, 1000)
        os.mkdir(os.path.join(self.folder, "roots"))
        self.launch("d1", config={"raw.idmap": "both 1000 33"}, devices={"a": self.disk("/srv")})
        owners = ("stat", "-c", "%u:%g", "/srv", "/srv/roots")
        self.assertEqual(self.run_in("d1", *owners).split(), ["33:33", "65534:65534"])
        self.run_in("d1", "sh", "-c", "touch /srv/mine; chown 33:33 /srv/mine")
        self.assertEqual(os.stat(os.path.join(self.folder, "mine")).st_uid, 1000)
        self.client().done("PATCH", "/1.0/instances/d1", {"config": {"raw.idmap": "both 1000 5\ngid 0 7"}})
        self.assertEqual(self.run_in("d1", *owners).split(), ["5:5", "65534:7"])
        self.client().done("PATCH", "/1.0/instances/d1", {"config": {"raw.idmap": ""}})
        self.assertEqual(self.run_in("d1", *owners).split(), 2 * ["65534:65534"])

    def test_a_path_that_is_not_there(self):
        gone = os.path.join(self.folder, "gone")
        self.launch("d1", devices={"a": self.disk("/srv/gone", source=gone, required="no")})
        self.assertEqual(self.run_in("d1", "sh", "-c", "ls /srv/gone 2>/dev/null"), "")
        self.stop("d1")
        self.client().done("PATCH", "/1.0/instances/d1", {"devices": {"a": self.disk("/srv", source=gone)}})
        self.assertIn(f'Missing source path "{gone}" for disk "a"', self.change("d1", "start"))

    def test_restricted_projects_see_none(self):
        bounds = {"restricted": "true", "restricted.devices.disk": "allow", "features.images": "false", "features.profiles": "true"}
        self.client().done("POST", "/1.0/projects", {"name": "p", "config": bounds})
        root = {"root": {"type": "disk", "path": "/", "pool": "default"}}
        wish = {"name": "d1", "source": {"type": "image", "alias": "tiny"}, "devices": {**root, "a": self.disk("/srv")}}
        refused = self.client().ask("POST", "/1.0/instances?project=p", wish)
        self.assertEqual(refused.status, 403, refused)
        # Also if it comes later, by a profile.
        self.client().done("POST", "/1.0/instances?project=p", {**wish, "devices": root})
        refused = self.client().ask("PATCH", "/1.0/profiles/default?project=p", {"devices": {"a": self.disk("/srv")}})
        self.assertEqual(refused.status, 400, refused)
        self.assertIn("Restricted projects may only use the host paths", refused.json["error"])
        self.assertEqual(self.client().get("/1.0/instances/d1?project=p").metadata["expanded_devices"], root)

    def test_restricted_projects_see_what_is_named(self):
        """Links that are made there lead nowhere else."""
        outside = os.path.join(self.cluster.folder, "outside")
        os.mkdir(outside)
        os.mkdir(os.path.join(self.folder, "own"))
        os.symlink(outside, os.path.join(self.folder, "way-out"))
        bounds = {"restricted": "true", "restricted.devices.disk": "allow", "restricted.devices.disk.paths": f"/srv/x,{self.folder}/",
                  "features.images": "false", "features.profiles": "false"}
        self.client().done("POST", "/1.0/projects", {"name": "q", "config": bounds})

        def put(name, source, **more):
            return self.client().ask("POST", "/1.0/instances?project=q", {
                "name": name, "start": True, "source": {"type": "image", "alias": "tiny"},
                "devices": {"a": self.disk("/srv", source=source, **more)}})

        self.assertEqual(put("e1", outside).status, 403)
        self.assertEqual(put("e1", self.folder + "x").status, 403)
        self.assertEqual(put("e1", self.folder, shift="true").status, 403)
        def starts(name, source):
            asked = put(name, source).json["operation"]
            ended = self.client().get(asked + "/wait?timeout=60&project=q")
            if is_started := not ended.json.get("error"):
                self.client().done("PUT", f"/1.0/instances/{name}/state?project=q", {"action": "stop", "force": True})
            return is_started

        for name, source, is_there in (("e1", "own", True), ("e2", "file", True), ("e3", "way-out", False)):
            self.assertEqual(starts(name, os.path.join(self.folder, source)), is_there, source)
        # What an instance needs stays allowed. "/" names all there is, and links lead where they like.
        limit = lambda paths: self.client().ask("PATCH", "/1.0/projects/q", {"config": {"restricted.devices.disk.paths": paths}}).status
        self.assertEqual((limit(""), limit("/")), (400, 200))
        self.assertEqual(put("e4", outside, shift="true").status // 100, 4)
        self.assertTrue(starts("e4", os.path.join(self.folder, "way-out")))


if __name__ == "__main__":
    unittest.main()
