"""Which containers start with a server, and in what order."""
import os
import signal
import unittest

from holding import Holding, state
from loopback import wait_for


def started(pid):
    with open(f"/proc/{pid}/stat") as f:
        return int(f.read().rsplit(")", 1)[1].split()[19])


def parent_of(pid):
    with open(f"/proc/{pid}/stat") as f:
        return int(f.read().rsplit(")", 1)[1].split()[1])


class Autostart(Holding):
    def go_down(self, *pids):
        """As the whole server does: nothing of it is left running."""
        self.member.kill()
        monitors = [parent_of(pid) for pid in pids]  # while its monitor lives, a container counts as rebooting
        for pid in pids:
            os.kill(pid, signal.SIGKILL)
        wait_for(lambda: not any(os.path.exists(f"/proc/{pid}/root") for pid in (*pids, *monitors)))

    def test_who_starts_with_the_server_and_when(self):
        was_up = self.launch("was-up", config={"boot.autostart": "last-state"})
        last = self.launch("last", config={"boot.autostart.priority": "0"})
        not_again = self.launch("not-again", config={"boot.autostart": "false"})
        self.launch("always", config={"boot.autostart": "true", "boot.autostart.priority": "5", "boot.autostart.delay": "2"})
        self.stop("always")
        self.launch("first", config={"boot.autostart": "true", "boot.autostart.priority": "9"})
        self.stop("first")
        self.launch("was-down")
        self.stop("was-down")
        self.go_down(was_up, last, not_again)
        self.cluster.restart(self.member)
        self.wait_running("last")
        # Who has neither priority nor delay comes before all that have.
        began = [started(state(self.client(), name)["pid"]) for name in ("was-up", "first", "always", "last")]
        self.assertEqual(began, sorted(began))
        self.assertGreaterEqual(began[3] - began[2], 2 * os.sysconf("SC_CLK_TCK"))
        wait_for(lambda: (self.status("not-again"), self.status("was-down")) == ("Stopped", "Stopped"))

    def test_a_restart_from_inside_that_fails_is_tried_again(self) -> None:
        folder = os.path.join(self.cluster.folder, "needed")
        os.mkdir(folder)
        was = self.launch("again", devices={"needed": {"type": "disk", "source": folder, "path": "/needed"}})
        os.rmdir(folder)
        self.run_in("again", "reboot", "-f")
        wait_for(lambda: folder in str(self.warnings("Failed to autostart instance")), 40)
        refused = self.change("again", "start")  # the first thing that everybody tries
        self.assertIn(folder, refused)
        os.mkdir(folder)
        self.assertNotEqual(self.wait_running("again", 90), was)


if __name__ == "__main__":
    unittest.main()
