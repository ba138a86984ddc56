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
    def edit_beside_a_failing_edit(self, patch, is_saved):
        """Returns the response to the patch, and the instance after both edits have ended."""
        self.launch("web")
        before = self.client().get(WEB).metadata
        with socket.create_server(("127.0.0.1", 0)) as taken, ThreadPoolExecutor() as threads:
            proxy = {"type": "proxy", "listen": f"tcp:127.0.0.1:{taken.getsockname()[1]}", "connect": "tcp:127.0.0.1:80"}
            with open(os.path.join(self.member.dir, "containers", "web", "lock")) as lock:
                fcntl.flock(lock, fcntl.LOCK_EX)  # delays the attachment of the device
                failing = self.client().ask("PUT", WEB, {**before, "devices": {**before["devices"], "port": proxy}})
                wait_for(lambda: "port" in self.client().get(WEB).metadata["devices"])
                edit = threads.submit(self.client().ask, "PATCH", WEB, patch)
                wait_for(lambda: is_saved(self.client().get(WEB).metadata))
            error = self.client().get(failing.json["operation"] + "/wait?timeout=60").json["error"]
            self.assertIn("in use", error)
            self.assertNotIn("The change was saved", error)
            response = edit.result()
        after = self.client().get(WEB).metadata
        self.assertNotIn("port", after["devices"])
        return response, after

    def test_description_and_user_key_that_another_request_has_saved_meanwhile_stay(self):
        response, after = self.edit_beside_a_failing_edit({"description": "edited", "config": {"user.note": "kept"}},
                                                          lambda web: web["description"] == "edited")
        self.assertEqual((response.status, after["description"], after["config"].get("user.note")), (200, "edited", "kept"))

    def test_device_that_another_request_has_added_meanwhile_stays_if_that_request_succeeds(self):
        null = {"type": "unix-char", "source": "/dev/null", "path": "/dev/second-null"}
        response, after = self.edit_beside_a_failing_edit({"devices": {"null": null}}, lambda web: "null" in web["devices"])
        # The second edit fails too if its attempt comes before the revert of the first.
        self.assertEqual("null" in after["devices"], response.status == 200)


if __name__ == "__main__":
    unittest.main()
