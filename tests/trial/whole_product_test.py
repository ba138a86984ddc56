"""Replays the stored steps of fixed seeds, each on its own cluster."""
import json
import pathlib
import subprocess
import sys
import tempfile
import unittest

from hosts import in_parallel

HERE = pathlib.Path(__file__).resolve().parent


def replay(steps):
    """Returns the exit code, the output with the end of the log, and the result of the run."""
    with tempfile.TemporaryDirectory() as output:
        done = subprocess.run([sys.executable, "-m", "trial", "--replay", steps, "--shrink-minutes=0", "--output", output],
                              cwd=HERE.parent, capture_output=True, text=True, check=False)
        log, result = ("".join(path.read_text() for path in pathlib.Path(output).glob(f"*/{name}")) for name in ("log.txt", "result.json"))
        return done.returncode, done.stdout + done.stderr + log[-10_000:], json.loads(result or "{}")


class WholeProduct(unittest.TestCase):
    def test_every_check_holds_for_the_stored_seeds(self):
        seeds = sorted(HERE.glob("seeds/*.txt"))
        self.assertTrue(seeds)
        for seed, (code, output, result) in zip(seeds, in_parallel(replay, seeds)):
            with self.subTest(seed.name):
                self.assertEqual(code, 0, output)
                # A cluster that refuses everything would pass the checks.
                outcomes = [succeeded for _, operations in result["steps"] for _, succeeded in operations]
                self.assertGreater(sum(outcomes), len(outcomes) / 2, output)
                self.assertGreater(result["records"], 20, output)
                self.assertGreater(result["instances"], 3, output)


if __name__ == "__main__":
    unittest.main()
