"""Tests `incus console` in a terminal, through a member that does not host the instance."""
import itertools
import os
import select
import signal
import subprocess
import termios
import unittest

from incus_test import INCUS, Incus
from loopback import Cluster, upload_image, wait_for

LEAVE = itertools.cycle([b"\x01", b"q"])  # the detach sequence Ctrl-A q, which the client accepts only one key at a time


class Terminal:
    """Runs the client in a terminal and collects its screen output."""

    def __init__(self, incus: Incus, *arguments: str) -> None:
        self.line, theirs = os.openpty()
        termios.tcsetwinsize(self.line, (30, 100))
        self.client = subprocess.Popen([INCUS, *arguments], stdin=theirs, stdout=theirs, stderr=theirs, env=incus.env)
        os.close(theirs)
        self.seen = b""

    def close(self) -> None:
        self.client.kill()
        self.client.wait()
        os.close(self.line)

    def shows(self, wanted: str) -> bool:
        while select.select([self.line], [], [], 0)[0]:
            self.seen += os.read(self.line, 65536)
        return wanted.encode() in self.seen

    def ask(self, command: str, wanted: str) -> None:
        """Types the command repeatedly until `wanted` appears, because input is lost until the shell has started."""
        wait_for(lambda: os.write(self.line, command.encode() + b"\n") and self.shows(wanted), 30, 0.1)

    def resize(self, rows: int, columns: int) -> None:
        termios.tcsetwinsize(self.line, (rows, columns))
        self.client.send_signal(signal.SIGWINCH)


class Console(unittest.TestCase):
    def terminal(self, incus: Incus, *arguments: str) -> Terminal:
        made = Terminal(incus, *arguments)
        self.addCleanup(made.close)
        wait_for(lambda: made.shows("To detach"), 60)
        return made

    def test_console_follows_terminal_resizes_and_its_shell_survives_a_daemon_restart(self) -> None:
        with Cluster(3) as cluster:
            cluster.wait_voters(3)
            upload_image(cluster[0].unix(60), cluster.folder)
            incus = Incus(cluster.folder, cluster[0].dir)
            first = self.terminal(incus, "launch", "tiny", "c1", "--target", "n3", "--console")
            incus("exec", "c1", "--", "sh", "-c", "echo ::respawn:-/bin/sh >> /etc/inittab; kill -HUP 1")
            first.ask("kept=42; stty size", "30 100")
            first.resize(41, 133)
            first.ask("stty size", "41 133")

            cluster[2].kill()
            first.client.wait(30)
            cluster.restart(cluster[2])
            other = Incus(cluster.folder, cluster[1].dir)
            wait_for(lambda: "41 133" in other.run("console", "c1", "--show-log").stdout, 60)
            second = self.terminal(other, "console", "c1")
            second.ask("echo still $kept", "still 42")
            wait_for(lambda: second.client.poll() is not None or not os.write(second.line, next(LEAVE)), 30, 0.1)
            self.assertEqual(second.client.returncode, 0)


if __name__ == "__main__":
    unittest.main()
