"""The README's first command. Its build is one of its own, by another compiler."""
import os
import subprocess
import sys
import unittest

from loopback import ROOT


class Demo(unittest.TestCase):
    def test_it_is_built_tells_its_story_and_leaves_nothing(self) -> None:
        built = subprocess.run(["tools/dev", "build", "demo", "--target", "musterd", "muster"], cwd=ROOT,
                               stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
        self.assertEqual(built.returncode, 0, built.stdout[-6000:])
        programs = os.path.join(ROOT, "build/demo/bin")
        told = subprocess.run([sys.executable, "tools/demo.py", "--once"], cwd=ROOT, env={**os.environ, "MUSTER_BIN": programs},
                              capture_output=True, text=True, timeout=300, check=False)
        self.assertEqual(told.returncode, 0, told.stderr)
        self.assertIn("has caught up and found its container", told.stdout)
        self.assertEqual(told.stdout.count("Online"), 3, told.stdout)
        left = subprocess.run(["pgrep", "-af", "--", "--data-dir /tmp/muster-demo/"], capture_output=True, text=True, check=False)
        self.assertEqual((left.stdout, os.path.exists("/tmp/muster-demo")), ("", False))


if __name__ == "__main__":
    unittest.main()
