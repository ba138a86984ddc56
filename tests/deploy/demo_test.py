"""The README's first command, with the programs of this build. tests/platforms/fresh also tries its own build, by clang."""
import os
import subprocess
import sys
import tempfile
import unittest

from loopback import ROOT


class Demo(unittest.TestCase):
    def test_demo_preset_uses_clang_and_needs_no_go(self) -> None:
        with tempfile.TemporaryDirectory() as build:
            for command in (["cmake", "--preset", "demo", "-B", build], ["ninja", "-C", build, "-t", "commands", "musterd", "muster"]):
                done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
                self.assertEqual(done.returncode, 0, done.stdout[-3000:] + done.stderr)
        self.assertIn("clang++", done.stdout)
        self.assertNotIn("muster-scriptlet", done.stdout)  # the demo does not install Go

    def test_demo_tells_its_story_and_leaves_nothing(self) -> None:
        told = subprocess.run([sys.executable, "tools/demo.py", "--once"], cwd=ROOT, capture_output=True, text=True, timeout=300, check=False)
        self.assertEqual(told.returncode, 0, told.stderr)
        self.assertIn("has caught up and found its container", told.stdout)
        self.assertEqual(told.stdout.count("Online"), 3, told.stdout)
        left = subprocess.run(["pgrep", "-af", "--", "--data-dir /tmp/muster-demo/"], capture_output=True, text=True, check=False)
        self.assertEqual((left.stdout, os.path.exists("/tmp/muster-demo")), ("", False))


if __name__ == "__main__":
    unittest.main()
