"""Tests which objects are deleted together with a project or profile, and which objects stay usable."""
import unittest

from on_three import WithImage

VOLUMES = "/1.0/storage-pools/default/volumes/custom"


class Projects(WithImage):
    def setUp(self) -> None:
        self.unix = self.cluster[0].unix(60)

    def test_forced_deletion_removes_a_project_with_its_contents(self) -> None:
        self.unix.done("POST", "/1.0/projects", {"name": "p", "config": {"features.images": "false"}})
        inside = "project=p"
        root = {"root": {"type": "disk", "path": "/", "pool": "default"}}
        self.unix.done("POST", f"/1.0/profiles?{inside}", {"name": "web", "devices": root})
        for name, where, start in (("c1", "n1", True), ("c2", "n2", False)):
            self.unix.done("POST", f"/1.0/instances?{inside}&target={where}", {
                "name": name, "start": start, "profiles": ["web"], "source": {"type": "image", "alias": "tiny"}})
            self.unix.done("POST", f"{VOLUMES}?{inside}&target={where}", {"name": "same"})
        self.unix.done("POST", f"{VOLUMES}?{inside}&target=n1", {"name": "data"})
        self.unix.done("PATCH", f"/1.0/profiles/default?{inside}", {"devices": {
            "data": {"type": "disk", "pool": "default", "source": "data", "path": "/data"}}})
        self.unix.done("POST", f"{VOLUMES}?target=n1", {"name": "same"})  # this volume of the same name is in the default project
        self.assertIn("Only empty projects", self.unix.ask("DELETE", "/1.0/projects/p").json["error"])

        key = "security.protection.delete"
        self.unix.done("PATCH", f"/1.0/instances/c2?{inside}", {"config": {key: "true"}})
        refused = self.unix.ask("DELETE", "/1.0/projects/p?force=1")
        self.assertEqual((refused.status, refused.json["error"]),
                         (400, f'Nothing was deleted: instance "c2" is protected by {key}'))
        self.assertEqual(self.unix.get(f"/1.0/instances/c1?{inside}").metadata["status"], "Running")

        self.unix.done("PATCH", f"/1.0/instances/c2?{inside}", {"config": {key: ""}})
        self.assertEqual(self.unix.ask("DELETE", "/1.0/projects/p?force=1").status, 200)
        self.assertEqual(self.unix.get("/1.0/projects").metadata, ["/1.0/projects/default"])
        self.assertEqual(self.unix.get("/1.0/instances?all-projects=true").metadata, [])
        self.assertEqual(self.unix.get(f"{VOLUMES}/same").metadata["project"], "default")
        self.unix.done("DELETE", f"{VOLUMES}/same")
        self.assertEqual(self.unix.get("/1.0/images/aliases/tiny").status, 200)
        self.assertEqual(self.unix.ask("DELETE", "/1.0/projects/default?force=1").status, 403)

    def test_internal_instance_deletion_checks_delete_protection_again(self) -> None:
        """The internal request that deletes an instance while its project is emptied checks the protection again when it runs."""
        self.unix.done("POST", "/1.0/instances", {"name": "g1", "source": {"type": "image", "alias": "tiny"},
                                                  "config": {"security.protection.delete": "true"}})
        self.addCleanup(self.unix.ask, "DELETE", "/1.0/instances/g1")
        rows = self.unix.ask("POST", "/internal/sql", {"database": "global", "query": "SELECT id, project_id FROM instances WHERE name = 'g1'"})
        number, home = rows.json["metadata"]["Results"][0]["rows"][0]
        refused = self.unix.ask("DELETE", f"/internal/instances/{number}?home={home}")
        self.assertEqual((refused.status, refused.json["error"]), (400, "Instance is protected"))
        self.unix.done("PATCH", "/1.0/instances/g1", {"config": {"security.protection.delete": ""}})
        self.assertEqual(self.unix.ask("DELETE", f"/internal/instances/{number}?home={home}").status, 200)
        self.assertEqual(self.unix.get("/1.0/instances/g1").status, 404)
        self.assertEqual(self.unix.ask("DELETE", f"/internal/instances/{number}?home={home}").status, 200)

    def test_an_image_whose_profile_was_deleted_can_be_launched(self) -> None:
        image = "/1.0/images/" + self.unix.get("/1.0/images/aliases/tiny").metadata["target"]
        self.unix.done("POST", "/1.0/profiles", {"name": "web"})
        unknown = self.unix.ask("PATCH", image, {"profiles": ["nope"]})
        self.assertEqual((unknown.status, unknown.json["error"]), (404, 'Profile "nope" not found'))
        self.unix.done("PATCH", image, {"profiles": ["web"]})
        self.unix.done("DELETE", "/1.0/profiles/web")
        self.assertEqual(self.unix.get(image).metadata["profiles"], ["default"])
        self.unix.done("POST", "/1.0/instances", {"name": "c1", "source": {"type": "image", "alias": "tiny"}})
        self.unix.done("DELETE", "/1.0/instances/c1")

    def test_an_etag_stays_valid_across_an_instance_start_and_stop(self) -> None:
        self.unix.done("POST", "/1.0/instances", {"name": "e1", "source": {"type": "image", "alias": "tiny"}})
        path = "/1.0/instances/e1"
        self.addCleanup(self.unix.ask, "DELETE", path)
        power = {"timeout": -1, "force": True}
        for action in ("start", "stop"):
            seen = self.unix.get(path)
            self.unix.done("PUT", path + "/state", {"action": action, **power})
            edited = {**seen.metadata, "description": f"before {action}"}
            self.unix.done("PUT", path, edited, headers={"If-Match": seen.headers["ETag"]})
            now = self.unix.get(path).metadata
            self.assertEqual((now["description"], now["config"].get("volatile.apply_template")), (f"before {action}", None))
        late = self.unix.ask("PUT", path, edited, {"If-Match": seen.headers["ETag"]})
        self.assertEqual(late.status, 412)


if __name__ == "__main__":
    unittest.main()
