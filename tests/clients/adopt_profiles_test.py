"""Tests what `muster adopt` takes from the profiles of an export."""
import os
import unittest

from incus_test import Incus
from loopback import Cluster, upload_image


class AdoptProfiles(unittest.TestCase):
    def test_last_profile_counts_and_differences_of_local_profiles_are_named(self) -> None:
        cluster = self.enterContext(Cluster(1))
        incus, path = Incus(cluster.folder, cluster[0].dir), os.path.join(cluster.folder, "export.tar.gz")
        upload_image(cluster[0].unix(60), cluster.folder)
        for name, size in (("a", "1GiB"), ("b", "9GiB")):
            incus("profile", "create", name, given="")
            incus("profile", "set", name, f"user.from={name}", "cluster.drill.timeout=77")
            incus("profile", "device", "add", name, "root", "disk", "path=/", "pool=default", f"size={size}")
        incus("profile", "set", "default", "security.nesting=true", "user.same=1")
        incus("profile", "device", "add", "default", "scratch", "disk", "path=/scratch", "source=tmpfs:")
        incus("init", "tiny", "c", "-p", "default", "-p", "a", "-p", "b", "-c", "cluster.rebalance=restart", given="")
        incus("export", "c", path)
        for command in ("delete c", "profile delete a", "profile delete b", "profile unset default security.nesting",
                        "profile device remove default scratch"):
            incus(*command.split())
        adopted = cluster[0].muster("adopt", path, "--yes")
        self.assertEqual(adopted.returncode, 0, adopted.stderr)
        self.assertEqual([line.split(": ")[1] for line in adopted.stdout.splitlines() if "left out" in line],
                         ["security.nesting=true", "device scratch"])
        shown = incus.json("list", "c")[0]
        self.assertEqual(shown["expanded_devices"]["root"]["size"], "9GiB")
        self.assertEqual([shown["config"].get(key) for key in ("user.from", "cluster.drill.timeout", "cluster.rebalance")], ["b", "77", "restart"])


if __name__ == "__main__":
    unittest.main()
