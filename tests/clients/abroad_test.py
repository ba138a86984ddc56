"""The stock client copies and moves instances between servers that know nothing of each other."""
import os
import unittest

from incus_test import Incus
from loopback import Cluster, upload_image

# Owners, modes, capabilities, links, a device and what is gone from the image.
FILL = """mkdir /srv; echo one > /srv/f; chown 33:44 /srv/f; chmod 4750 /srv/f; ln -s /nowhere /srv/l; mkfifo /srv/p; rm /etc/passwd"""
LOOK = "cat /srv/f; stat -c '%u %g %a' /srv/f; readlink /srv/l; test -p /srv/p && test ! -e /etc/passwd && echo as it was"


def seen(text):
    """A file that is written to in a container is setuid no more."""
    return f"{text}\n33 44 {4750 if text == 'one' else 750}\n/nowhere\nas it was\n"


class Abroad(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.far, cls.near = Cluster(1), Cluster(2)
        cls.incus = Incus(cls.far.folder)
        for name, cluster in (("far", cls.far), ("near", cls.near)):
            token = Incus(cluster.folder, cluster[0].dir)("config", "trust", "add", "laptop", "-q").strip().split()[-1]
            cls.incus("remote", "add", name, token)
        upload_image(cls.far[0].unix(60), cls.far.folder)
        cls.incus("launch", "far:tiny", "far:c1", "-c", "user.a=b")
        cls.inside("far:c1", FILL)
        cls.incus("snapshot", "create", "far:c1", "s1")
        cls.inside("far:c1", "echo two > /srv/f")
        cls.incus("snapshot", "create", "far:c1", "s2")
        cls.inside("far:c1", "echo three > /srv/f")

    @classmethod
    def tearDownClass(cls):
        cls.near.__exit__(None, None, None)
        cls.far.__exit__(None, None, None)

    @classmethod
    def inside(cls, name, script):
        return cls.incus("exec", name, "--", "sh", "-c", script)

    def check(self, name):
        """It is all there, with its snapshots."""
        self.assertEqual(self.incus("config", "get", name, "user.a"), "b\n")
        self.assertEqual([row[0] for row in self.incus.rows("snapshot", "list", name)], ["s1", "s2"])
        self.incus("start", name)
        self.assertEqual(self.inside(name, LOOK), seen("three"))
        self.incus("stop", name, "--force")
        self.incus("snapshot", "restore", name, "s1")
        self.incus("start", name)
        self.assertEqual(self.inside(name, LOOK), seen("one"))
        self.incus("stop", name, "--force")

    def test_it_goes_there_and_back(self):
        refused = self.incus.run("copy", "far:c1", "near:c1")
        self.assertIn("while they run", refused.stderr)
        self.incus("copy", "far:c1", "near:running", "--stateless")
        self.check("near:running")
        self.incus("stop", "far:c1", "--force")
        for mode, target in (("pull", "n1"), ("push", "n2"), ("relay", "n2")):
            with self.subTest(mode):
                self.incus("copy", "far:c1", f"near:{mode}", "--mode", mode, "--target", target)
                self.assertEqual(self.near[0].unix().get(f"/1.0/instances/{mode}").metadata["location"], target)
                self.check(f"near:{mode}")
        self.incus("start", "far:c1")
        self.inside("far:c1", "echo four > /srv/f")
        self.incus("stop", "far:c1", "--force")
        self.incus("snapshot", "create", "far:c1", "s3")
        self.incus("project", "set", "near:default", f"limits.instances={len(self.incus.rows('list', 'near:'))}")
        self.assertIn("Reached maximum", self.incus.run("copy", "far:c1", "near:more", "--refresh").stderr)
        self.incus("copy", "far:c1", "near:relay", "--refresh")  # its member is not the one that is asked
        self.incus("project", "unset", "near:default", "limits.instances")
        self.assertEqual([row[0] for row in self.incus.rows("snapshot", "list", "near:relay")], ["s1", "s2", "s3"])
        self.incus("start", "near:relay")
        self.assertEqual(self.inside("near:relay", LOOK), seen("four"))
        refused = self.incus.run("copy", "far:c1", "near:relay", "--refresh")
        self.assertIn("must be stopped", refused.stderr)
        self.incus("stop", "near:relay", "--force")
        self.incus("move", "near:push", "far:back")
        self.assertEqual(self.near[0].unix().get("/1.0/instances/push").status, 404)
        self.incus("start", "far:back")
        self.assertEqual(self.inside("far:back", LOOK), seen("one"))
        self.incus("copy", "far:c1/s2", "near:old")
        self.incus("start", "near:old")
        self.assertEqual(self.inside("near:old", LOOK), seen("two"))

    def test_volumes_go_there_and_back(self):
        incus = self.incus
        incus("storage", "volume", "create", "far:default", "v", "user.a=b")
        incus("launch", "far:tiny", "far:w")
        incus("storage", "volume", "attach", "far:default", "v", "w", "d", "/v")
        self.inside("far:w", "echo one > /v/f; chown 33:44 /v/f; ln -s /nowhere /v/l; echo gone > /v/g")
        incus("storage", "volume", "copy", "far:default/v", "near:default/live", "--destination-target", "n1")
        self.assertEqual(self.read("near:default/live", "n1"), "one\n33 44\n/nowhere\ng\nl\n")
        incus("stop", "far:w", "--force")
        incus("storage", "volume", "detach", "far:default", "v", "w")
        incus("storage", "volume", "snapshot", "create", "far:default", "v", "s")
        incus("storage", "volume", "attach", "far:default", "v", "w", "d", "/v")
        incus("start", "far:w")
        self.inside("far:w", "echo two > /v/f; rm /v/g")
        incus("delete", "far:w", "--force")
        for mode, target in (("pull", "n1"), ("push", "n2"), ("relay", "n2")):
            with self.subTest(mode):
                incus("storage", "volume", "copy", "far:default/v", f"near:default/{mode}", "--mode", mode, "--destination-target", target)
                self.assertEqual(self.read(f"near:default/{mode}", target), "two\n33 44\n/nowhere\nl\n")
                shown = self.near[0].unix().get(f"/1.0/storage-pools/default/volumes/custom/{mode}/snapshots?recursion=1").metadata
                self.assertEqual([s["name"].split("/")[-1] for s in shown], ["s"])
                incus("storage", "volume", "snapshot", "restore", "near:default", mode, "s", "--target", target)
                self.assertEqual(self.read(f"near:default/{mode}", target), "one\n33 44\n/nowhere\ng\nl\n")
        incus("storage", "volume", "copy", "far:default/v/s", "near:default/old")
        self.assertEqual(self.read("near:default/old", "n1"), "one\n33 44\n/nowhere\ng\nl\n")
        incus("storage", "volume", "move", "near:default/pull", "far:default/back")
        self.assertEqual(self.near[0].unix().get("/1.0/storage-pools/default/volumes/custom/pull").status, 404)
        self.assertEqual(incus("storage", "volume", "get", "far:default", "back", "user.a"), "b\n")

    def read(self, path, target):
        """What lies in a volume, by a container that has it for a moment."""
        remote, (pool, name) = path.split(":")[0], path.split(":")[1].split("/")
        if not self.incus.run("image", "show", f"{remote}:tiny").stdout:
            self.incus("image", "copy", "far:tiny", f"{remote}:", "--copy-aliases")
        self.incus("launch", f"{remote}:tiny", f"{remote}:reader", "--target", target)
        self.incus("storage", "volume", "attach", f"{remote}:{pool}", name, "reader", "d", "/v")
        seen = self.inside(f"{remote}:reader", "cat /v/f; stat -c '%u %g' /v/f; readlink /v/l; cd /v; ls | grep -v f")
        self.incus("delete", f"{remote}:reader", "--force")
        return seen

    def test_nobody_connects_without_the_secret(self):
        far = self.far[0]
        begun = far.unix().ask("POST", "/1.0/instances/c1", {"migration": True, "name": ""}).json["metadata"]
        self.assertEqual(sorted(begun["metadata"]), ["control", "fs"])
        seen = far.unix().get(f"/1.0/operations/{begun['id']}").metadata
        self.assertEqual(seen["metadata"], {})
        head = {"Upgrade": "websocket", "Connection": "Upgrade", "Sec-WebSocket-Key": "x" * 24, "Sec-WebSocket-Version": "13"}
        for secret in ("", "x", begun["metadata"]["fs"][:-1]):
            answer = far.tls().ask("GET", f"/1.0/operations/{begun['id']}/websocket?secret={secret}", headers=head)
            self.assertEqual(answer.status, 403)
        far.unix().done("DELETE", f"/1.0/operations/{begun['id']}")


if __name__ == "__main__":
    unittest.main()
