"""Runs the README's first command, with the programs in MUSTER_BIN."""
import os
import subprocess
import sys
import unittest

from loopback import ROOT


class Demo(unittest.TestCase):
    def test_demo_runs_to_completion_and_cleans_up(self) -> None:
        done = subprocess.run([sys.executable, "tools/demo.py", "--once"], cwd=ROOT, capture_output=True, text=True, timeout=300, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertRegex(done.stdout, r'(?s)hello runs on n1. (http://\S+ answers "written on n1 at [\d:]+").*hello runs on n[23]. \1')
        self.assertEqual(done.stdout.count("Online"), 3, done.stdout)
        left = subprocess.run(["pgrep", "-af", "--", "--data-dir /tmp/muster-demo/"], capture_output=True, text=True, check=False)
        self.assertEqual((left.stdout, os.path.exists("/tmp/muster-demo")), ("", False))


if __name__ == "__main__":
    unittest.main()
