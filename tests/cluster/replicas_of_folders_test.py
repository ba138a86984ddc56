"""What replicas_test.py shows, in pools of type dir on XFS; and the pool `default`, whatever it lies on."""
import unittest

import replicas_test
from clients import run_in
from loopback import wait_for


class OnXfs(replicas_test.Replicas):
    disks = "xfs"

    def test_the_pool_that_everybody_has(self) -> None:
        self.unix.done("POST", "/1.0/instances?target=n2", {"name": "d1", "start": True, "source": {"type": "image", "alias": "tiny"}})
        self.begin_writer("d1")
        run_in(self.unix, "d1", "rm", "/bin/vi")  # of the image
        self.unix.done("PATCH", "/1.0/instances/d1", {"config": {"cluster.replicas": "1"}})
        wait_for(lambda: self.is_whole("d1"), 40)
        holder = self.replicas("d1")[0]["on"]
        run_in(self.unix, "d1", "sh", "-c", "echo new > /mark")
        self.move("d1", holder)
        self.assertEqual((self.shown("d1")["location"], self.shown("d1")["status"]), (holder, "Running"))
        self.assertEqual(run_in(self.unix, "d1", "sh", "-c", "test -e /bin/vi || cat /mark")[1], "new\n")


if __name__ == "__main__":
    unittest.main()
