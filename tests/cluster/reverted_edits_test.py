"""The revert of an instance's edit undoes only that edit."""
import fcntl
import os
import socket
import unittest
from concurrent.futures import ThreadPoolExecutor

from holding import Holding
from loopback import wait_for

WEB = "/1.0/instances/web"


class RevertedEdits(Holding):
    def test_description_that_another_request_has_saved_meanwhile_stays(self):
        self.launch("web")
        before = self.client().get(WEB).metadata
        with socket.create_server(("127.0.0.1", 0)) as taken, ThreadPoolExecutor() as threads:
            proxy = {"type": "proxy", "listen": f"tcp:127.0.0.1:{taken.getsockname()[1]}", "connect": "tcp:127.0.0.1:80"}
            with open(os.path.join(self.member.dir, "containers", "web", "lock")) as lock:
                fcntl.flock(lock, fcntl.LOCK_EX)  # delays the attachment of the device
                failing = self.client().ask("PUT", WEB, {**before, "devices": {**before["devices"], "port": proxy}})
                wait_for(lambda: "port" in self.client().get(WEB).metadata["devices"])
                edit = threads.submit(self.client().ask, "PATCH", WEB, {"description": "edited"})
                wait_for(lambda: self.client().get(WEB).metadata["description"] == "edited")
            self.assertIn("in use", self.client().get(failing.json["operation"] + "/wait?timeout=60").json["error"])
            # The edit also tries to attach the device, and is reverted itself if its attempt fails before the other revert.
            is_saved = edit.result().status == 200 or "The change was saved" in edit.result().json["error"]
        after = self.client().get(WEB).metadata
        self.assertEqual(after["description"], "edited" if is_saved else before["description"])


if __name__ == "__main__":
    unittest.main()
