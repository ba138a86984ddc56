"""Tests that muster tells a crashed VM from a VM that has powered off. The VMs are empty, so only their firmware runs."""
import contextlib
import json
import os
import signal
import socket
import unittest

from loopback import Cluster, wait_for

POWER_OFF = "o /h 0x604 0x2000"  # writes the sleep state S5 to the ACPI control port, as a guest's kernel does


class VmCrashes(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.api = cls.enterClassContext(Cluster(1))[0].unix(60)

    def launch(self, name, config=None):
        self.api.done("POST", "/1.0/instances", {"name": name, "type": "virtual-machine", "source": {"type": "none"}, "start": True, "config": {
            "limits.memory": "64MiB", "security.csm": "true", "security.secureboot": "false", **(config or {})}})
        return self.qemu_pid(name)

    def qemu_pid(self, name):
        return max(self.api.get(f"/1.0/instances/{name}/state").metadata["pid"], 0)

    def crash_warnings(self, name):
        return [warning["last_message"] for warning in self.api.get("/1.0/warnings?recursion=1").metadata
                if (warning["type"], warning["entity_url"]) == ("Instance crashed", f"/1.0/instances/{name}") and warning["status"] != "resolved"]

    def power_off_from_inside(self, name):
        run_directory = os.path.dirname(os.readlink(f"/proc/{self.qemu_pid(name)}/fd/2"))

        def has_stopped():  # the port exists only after the firmware has set it up
            with contextlib.suppress(OSError), socket.socket(socket.AF_UNIX) as monitor:
                monitor.settimeout(30)
                monitor.connect(f"{run_directory}/screen")
                for command in ({"execute": "qmp_capabilities"}, {"execute": "human-monitor-command", "arguments": {"command-line": POWER_OFF}, "id": 1}):
                    monitor.sendall(json.dumps(command).encode())
                any("id" in json.loads(line) for line in monitor.makefile())
            return self.api.get(f"/1.0/instances/{name}").metadata["config"].get("volatile.last_state.power") != "RUNNING"
        wait_for(has_stopped, 60, 0.2)

    def test_killed_qemu_raises_a_warning_until_the_next_start(self):
        for signal_number in (signal.SIGKILL, signal.SIGTERM):
            name = f"killed-{signal_number}"
            os.kill(self.launch(name), signal_number)
            self.assertEqual(wait_for(lambda: self.crash_warnings(name)), ["QEMU has failed, or QEMU or its monitor was killed: run incus start"])
            wait_for(lambda: self.api.get(f"/1.0/instances/{name}").metadata["config"].get("volatile.last_state.power") != "RUNNING")
            self.api.done("PUT", f"/1.0/instances/{name}/state", {"action": "start"})
            self.assertEqual(self.crash_warnings(name), [])
            self.power_off_from_inside(name)
            self.assertEqual(self.crash_warnings(name), [])

    def test_protected_vm_restarts_after_a_crash_and_stays_off_after_a_poweroff(self):
        old = self.launch("protected", {"cluster.healing": "recreate"})
        os.kill(old, signal.SIGKILL)
        wait_for(lambda: self.qemu_pid("protected") not in (0, old) and self.api.get("/1.0/instances/protected").metadata["status"] == "Running", 60)
        self.power_off_from_inside("protected")
        self.assertEqual((self.qemu_pid("protected"), self.crash_warnings("protected")), (0, []))


if __name__ == "__main__":
    unittest.main()
