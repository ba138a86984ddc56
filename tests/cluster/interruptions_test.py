"""Tests what muster reports and repairs when a container's reboot, stop, command or move is interrupted."""
import os
import unittest

from holding import Holding, state
from loopback import Cluster, upload_image, wait_for


class Interruptions(Holding):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(2)
        cls.addClassCleanup(cls.cluster.__exit__, None, None, None)
        upload_image(cls.cluster[0].unix(60), cls.cluster.folder)

    def setUp(self):
        """The cases share one cluster, and each creates the container c1."""
        self.addCleanup(lambda: self.client().done("DELETE", "/1.0/instances/c1"))
        self.addCleanup(self.change, "c1", "stop", force=True)

    def wait_for_new_init(self, old):
        return wait_for(lambda: (pid := state(self.client(), "c1")["pid"]) > 0 and pid != old and pid)

    def test_pid_of_a_rebooting_container_is_reported_only_after_its_setup(self):
        old = self.launch("c1", config={"raw.lxc": "lxc.hook.pre-mount = /bin/sh -c '/bin/sleep 0.3'"})
        self.run_in("c1", "reboot", "-f")
        pid = self.wait_for_new_init(old)
        for shared in ("ns/net", "root"):
            self.assertFalse(os.path.samefile(f"/proc/{pid}/{shared}", f"/proc/self/{shared}"), shared)


if __name__ == "__main__":
    unittest.main()
