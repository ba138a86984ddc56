"""Tests that `incus copy --refresh` sends only the differences, both to another member and to another server."""
import os
import unittest

from hosts import CLONE_NEWNET, call_libc, run
from incus_test import Incus
from loopback import Cluster, upload_image

FIXED = "echo %d > /srv/built; touch -d 2020-01-01 /srv/built"  # changes the content but keeps size and mtime
LIST_FILES = "cd /srv; ls; md5sum *; stat -c '%u %a' *; test -e /bin/vi || echo gone"


def bytes_sent() -> int:
    with open("/proc/self/net/dev") as f:
        return int(next(line for line in f if line.strip().startswith("lo:")).split(":")[1].split()[0])


class Refresh(unittest.TestCase):
    def test_copy_with_refresh_sends_only_the_differences(self) -> None:
        assert os.geteuid() == 0, "bytes are counted in a network of its own"
        call_libc("unshare", CLONE_NEWNET)
        run("ip", "link", "set", "lo", "up")
        near, far = self.enterContext(Cluster(2)), self.enterContext(Cluster(1))
        incus = Incus(near.folder, near[0].dir)
        incus("remote", "add", "far", Incus(far.folder, far[0].dir)("config", "trust", "add", "near", "-q").strip().split()[-1])
        upload_image(near[0].unix(60), near.folder)

        def inside(name: str, script: str) -> str:
            incus("start", name)
            seen = incus("exec", name, "--", "sh", "-c", f"{script}; {LIST_FILES}")
            incus("stop", name, "--force")
            return seen
        incus("init", "tiny", "c1", "--target", "n1")
        first = inside("c1", "mkdir /srv; cd /srv; dd if=/dev/urandom of=large bs=1M count=16; echo 1 > old; " + FIXED % 1)
        incus("snapshot", "create", "c1", "s1")
        incus("copy", "c1", "c2", "--target", "n2")
        incus("copy", "c1", "far:c2")
        inside("c1", "cd /srv; dd if=/dev/urandom of=large bs=4k count=9 seek=77 conv=notrunc; mv old new; chown 7 new; rm /bin/vi")
        last = inside("c1", FIXED % 2)
        incus("snapshot", "create", "c1", "s2")
        for copy in ("c2", "far:c2"):
            with self.subTest(copy):
                inside(copy, "echo its own > /srv/stray")
                before = bytes_sent()
                incus("copy", "c1", copy, "--refresh")
                print(f"{copy}: {bytes_sent() - before} bytes")
                self.assertLess(bytes_sent() - before, 4 << 20)
                self.assertEqual(inside(copy, ":"), last)
                for snapshot, then in (("s1", first), ("s2", last)):
                    incus("snapshot", "restore", copy, snapshot)
                    self.assertEqual(inside(copy, ":"), then)


if __name__ == "__main__":
    unittest.main()
