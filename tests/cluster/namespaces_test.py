"""Tests the launcher that gives each test its own namespaces. Needs root."""
import os
import subprocess
import sys
import unittest

from hosts import run
from loopback import ROOT, wait_for

ISOLATE = [sys.executable, f"{ROOT}/tests/support/isolate.py"]
# Leaves a process, a mount, an interface, a loop device and files behind, prints its directory, and waits for its input to end.
UNTIDY = """set -e
setsid sleep 987654 >/dev/null &
mkdir "$TMPDIR/mounted" /run/untidy
mount -t tmpfs untidy "$TMPDIR/mounted"
ip link add untidy type bridge
truncate --size=1M "$TMPDIR/disk"
losetup --find "$TMPDIR/disk"
echo "$TMPDIR"
cat
exit 7"""


def leftovers(directory):
    found = {"process": run("pgrep", "-xf", "sleep 987654", check=False), "mount": run("findmnt", "--source", "untidy", check=False),
             "interface": "untidy" in run("ip", "link"), "loop device": os.path.basename(directory) in run("losetup", "--list"),
             "directory": os.path.exists(directory), "file in /run": os.path.exists("/run/untidy")}
    return {kind for kind, exists in found.items() if exists}


class Namespaces(unittest.TestCase):
    def start_untidy_test(self):
        launcher = self.enterContext(subprocess.Popen([*ISOLATE, "sh", "-c", UNTIDY], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        directory = launcher.stdout.readline().strip()
        wait_for(lambda: leftovers(directory) == {"process", "loop device", "directory"})  # the others are private
        return launcher, directory

    def test_finished_test_keeps_its_exit_code_and_leaves_nothing(self):
        launcher, directory = self.start_untidy_test()
        launcher.stdin.close()
        self.assertEqual(launcher.wait(), 7)
        wait_for(lambda: not leftovers(directory))

    def test_killed_test_leaves_nothing(self):
        launcher, directory = self.start_untidy_test()
        launcher.kill()
        wait_for(lambda: not leftovers(directory))

    def test_only_a_test_that_downloads_shares_the_network(self):
        def shared(*options):
            return [kind for kind in ("mnt", "net", "pid")
                    if run(*ISOLATE, *options, "readlink", f"/proc/self/ns/{kind}").strip() == os.readlink(f"/proc/self/ns/{kind}")]
        self.assertEqual(shared(), [])
        self.assertEqual(shared("--downloads"), ["net"])


if __name__ == "__main__":
    unittest.main()
