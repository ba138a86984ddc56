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

    def test_failing_command_never_reports_success_during_a_forced_stop(self):
        self.launch("c1")
        client, command = self.client(), {"command": ["false"], "record-output": True}
        for _ in range(10):
            stop = client.ask("PUT", "/1.0/instances/c1/state", {"action": "stop", "force": True})
            for asked in [client.ask("POST", "/1.0/instances/c1/exec", command) for _ in range(6)] + [stop]:
                if asked.status == 202:
                    ended = client.get(asked.json["operation"] + "/wait?timeout=50").metadata or {}
                    self.assertNotEqual((ended.get("metadata") or {}).get("return"), 0)
            self.assertIsNone(self.change("c1", "start"))


if __name__ == "__main__":
    unittest.main()
