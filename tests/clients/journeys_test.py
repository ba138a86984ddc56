"""Instances, their files and volumes travel as the stock client asks; what arrives is looked at from inside."""
import os
import subprocess
import unittest

from incus_test import Incus
from loopback import ROOT, Cluster

LOOK = "cat /srv/f; stat -c '%u %g %a' /srv/f"


class Journeys(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(3)
        cls.cluster.wait_voters(3)
        cls.incus = Incus(cls.cluster.folder, cls.cluster[0].dir)
        image = os.path.join(cls.cluster.folder, "tiny.tar.gz")
        subprocess.run([os.path.join(ROOT, "tools/make-image"), image], check=True)
        cls.incus("image", "import", image, "--alias", "tiny")
        for name in ("n1", "n2", "n3"):
            cls.incus("storage", "create", "other", "dir", "--target", name)
        cls.incus("storage", "create", "other", "dir")
        cls.incus("project", "create", "p", "-c", "features.profiles=false", "-c", "features.images=false")

    @classmethod
    def tearDownClass(cls):
        cls.cluster.__exit__(None, None, None)

    def inside(self, name, script, *more):
        return self.incus("exec", name, *more, "--", "sh", "-c", script)

    def location(self, name):
        return self.incus.json("list", name)[0]["location"]

    def test_an_instance_goes_round(self):
        incus = self.incus
        incus("launch", "tiny", "c1", "--target", "n1")
        self.inside("c1", "mkdir /srv; echo one > /srv/f; chown 33:44 /srv/f; chmod 640 /srv/f")
        incus("snapshot", "create", "c1", "s1")
        self.inside("c1", "echo two > /srv/f")
        refused = incus.run("move", "c1", "--target", "n2", "--storage", "other")
        self.assertIn("stop it first", refused.stderr)
        incus("move", "c1", "--target", "n3")
        self.assertEqual((self.location("c1"), self.inside("c1", LOOK)), ("n3", "two\n33 44 640\n"))
        incus("stop", "c1", "--force")
        for arguments, name, where in ((["--target", "n2"], "c1", "n2"), (["c2"], "c2", "n2"), (["c1", "--target", "n3"], "c1", "n3"),
                                       (["--storage", "other"], "c1", "n3"), (["--storage", "default"], "c1", "n3")):
            old = self.incus.json("list")[0]["name"]
            incus("move", old, *arguments)
            self.assertEqual(self.location(name), where, arguments)
            incus("start", name)
            self.assertEqual(self.inside(name, LOOK), "two\n33 44 640\n")
            incus("stop", name, "--force")
        incus("move", "c1", "c1", "--target-project", "p")
        self.assertEqual(incus.json("list"), [])
        incus("snapshot", "restore", "c1", "s1", "--project", "p")
        incus("start", "c1", "--project", "p")
        self.assertEqual(self.inside("c1", LOOK, "--project", "p"), "one\n33 44 640\n")
        incus("stop", "c1", "--force", "--project", "p")
        incus("move", "c1", "c1", "--project", "p", "--target-project", "default")
        for arguments in (["c1", "d1"], ["c1", "d2", "--target", "n1"], ["c1", "d3", "--storage", "other"], ["c1/s1", "d4"],
                          ["c1", "d5", "--instance-only"], ["c1", "d6", "--target", "n2", "--storage", "other"]):
            incus("copy", *arguments)
            incus("start", arguments[1])
            self.assertEqual(self.inside(arguments[1], LOOK), "one\n33 44 640\n")
        incus("copy", "c1", "c1", "--target-project", "p")
        incus("start", "c1")
        self.inside("c1", "echo three > /srv/f")
        incus("stop", "d1", "--force")
        incus("copy", "c1", "d1", "--refresh")
        incus("start", "d1")
        self.assertEqual(self.inside("d1", LOOK), "three\n33 44 640\n")
        incus("stop", "d5", "--force")
        incus("rebuild", "tiny", "d5")
        incus("start", "d5")
        self.assertEqual(self.inside("d5", "ls /srv 2>/dev/null | wc -l"), "0\n")
        incus("stop", "d5", "--force")
        incus("rebuild", "d5", "--empty")
        self.assertNotIn("volatile.base_image", incus("config", "show", "d5"))
        incus("delete", "-f", "c1", "d1", "d2", "d3", "d4", "d5", "d6")
        incus("delete", "-f", "c1", "--project", "p")

    def test_a_volume_goes_round(self):
        incus = self.incus
        incus("storage", "volume", "create", "default", "v", "--target", "n1")
        incus("launch", "tiny", "w", "--target", "n1")
        incus("storage", "volume", "attach", "default", "v", "w", "d", "/v")
        self.inside("w", "echo one > /v/f")
        incus("storage", "volume", "detach", "default", "v", "w")
        incus("storage", "volume", "snapshot", "create", "default", "v", "s")
        incus("storage", "volume", "copy", "default/v", "other/x")
        incus("storage", "volume", "copy", "default/v", "default/v", "--target", "n1", "--destination-target", "n2")
        incus("storage", "volume", "copy", "default/v", "default/v", "--target", "n1", "--destination-target", "n2", "--refresh")
        self.assertIn("location: n2", incus("storage", "volume", "show", "default", "v", "--target", "n2"))
        incus("storage", "volume", "copy", "default/v/s", "other/y", "--target", "n1")
        incus("storage", "volume", "move", "other/x", "other/z")
        incus("storage", "volume", "move", "other/z", "default/z")
        incus("storage", "volume", "move", "default/z", "other/z", "--target", "n1", "--destination-target", "n3")
        self.assertIn("location: n3", incus("storage", "volume", "show", "other", "z"))
        file = os.path.join(self.cluster.folder, "volume.tar.gz")
        incus("storage", "volume", "export", "default", "v", file, "--target", "n1")
        incus("storage", "volume", "import", "other", file, "again", "--target", "n1")
        self.assertIn("s", [row[0] for row in incus.rows("storage", "volume", "snapshot", "list", "other", "again")])
        for name in ("again", "y"):
            incus("storage", "volume", "attach", "other", name, "w", "d", "/v")
            self.assertEqual(self.inside("w", "cat /v/f"), "one\n")
            incus("storage", "volume", "detach", "other", name, "w")
        incus("storage", "volume", "delete", "other", "again", "--target", "n1")
        incus("delete", "-f", "w")
        incus("launch", "tiny", "w", "--target", "n3")
        incus("storage", "volume", "attach", "other", "z", "w", "d", "/v")
        self.assertEqual(self.inside("w", "cat /v/f"), "one\n")
        incus("delete", "-f", "w")
        incus("storage", "volume", "set", "other", "z", "user.a=b")
        self.assertEqual(incus("storage", "volume", "get", "other", "z", "user.a"), "b\n")
        listed = {(v[1], v[-1]) for v in incus.rows("storage", "volume", "list", "other") if v[0] == "custom"}
        self.assertLessEqual({("y", "n1"), ("z", "n3")}, listed)
        for pool, name, target in (("default", "v", "n1"), ("default", "v", "n2"), ("other", "y", "n1"), ("other", "z", "n3")):
            incus("storage", "volume", "delete", pool, name, "--target", target)


if __name__ == "__main__":
    unittest.main()
