"""Tests how `tools/dev test` records, resumes and summarizes results. Uses the real ctest and git on a temporary project."""
import pathlib
import shutil
import subprocess
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
# Each test logs its run. The test "flaky" fails only the first time.
TESTS = """
add_test(first sh -c "echo first >>runs")
add_test(second sh -c "echo second >>runs; sleep 1")
add_test(flaky sh -c "echo flaky >>runs; test -e failed || { touch failed; exit 1; }")
set_tests_properties(first second flaky PROPERTIES LABELS extended)
"""
# The project needs neither packages nor a build.
DEV = """set -euo pipefail
. tools/development/tests.sh
install_for_tier() { :; }; configure() { :; }; compile() { :; }; cmake() { :; }; usage() { exit 2; }
run_tests --extended "$@"
"""


class Results(unittest.TestCase):
    def setUp(self):
        self.project = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(ROOT / "tools/development", self.project / "tools/development")
        self.build = self.project / "build/release"
        self.build.mkdir(parents=True)
        (self.build / "CTestTestfile.cmake").write_text(TESTS)
        (self.project / ".gitignore").write_text("build\n")
        self.git("init")
        self.git("add", ".")
        self.git("-c", "user.name=test", "-c", "user.email=test@example.org", "commit", "-m", "Add the project")

    def git(self, *arguments):
        return subprocess.run(["git", *arguments], cwd=self.project, capture_output=True, text=True, check=True).stdout.strip()

    def run_tier(self, *options):
        """Returns the exit code, the last line of the output, and the tests that ran."""
        (self.build / "runs").write_text("")
        done = subprocess.run(["bash", "-c", DEV, "dev", *options], cwd=self.project, capture_output=True, text=True, check=False)
        self.output = done.stdout + done.stderr
        return done.returncode, (done.stdout.splitlines() or [""])[-1], sorted((self.build / "runs").read_text().split())

    def test_summary_names_the_commit_the_failures_and_the_most_expensive_tests(self):
        self.assertEqual(self.run_tier(), (1, "2 passed, 1 failed", ["first", "flaky", "second"]))
        self.assertIn(f"Results of commit {self.git('rev-parse', '--short=12', 'HEAD')}:\n  FAILED: flaky (Failed)\n", self.output)
        self.assertRegex(self.output, r"The most expensive tests:\n.*\n( +[\d.]+ +(first|flaky|second)\n){3}")

    def test_resumed_tier_runs_only_the_remaining_tests_and_counts_all(self):
        (self.build / "failed").touch()
        self.assertEqual(self.run_tier("--resume", "first"), (0, "1 passed, 0 failed", ["first"]))
        self.assertEqual(self.run_tier("--resume"), (0, "3 passed, 0 failed", ["flaky", "second"]))
        self.assertEqual(self.run_tier("--resume"), (0, "3 passed, 0 failed", []))

    def test_failure_is_neither_retried_nor_forgotten_when_the_tier_is_resumed(self):
        self.run_tier()
        self.assertEqual(self.run_tier("flaky"), (0, "1 passed, 0 failed", ["flaky"]))
        self.assertEqual(self.run_tier("--resume"), (1, "2 passed, 1 failed", []))

    def test_results_of_other_sources_are_not_resumed(self):
        self.run_tier("--resume", "first")
        for content in ("new", "changed"):
            (self.project / "source").write_text(content)
            self.assertEqual(self.run_tier("--resume", "first"), (0, "1 passed, 0 failed", ["first"]))
            self.assertIn("with uncommitted changes", self.output)

    def test_test_without_a_result_counts_as_failed(self):
        (self.build / "CTestTestfile.cmake").write_text('add_test(fatal sh -c "kill -KILL $PPID")\nset_tests_properties(fatal PROPERTIES LABELS extended)\n')
        self.assertEqual(self.run_tier()[:2], (1, "0 passed, 1 failed"))
        self.assertIn("FAILED: fatal (no result)", self.output)

    def test_repetition_without_a_result_counts_as_failed(self):
        (self.build / "CTestTestfile.cmake").write_text(
            'add_test(late sh -c "mkdir ran || kill -KILL $PPID")\nset_tests_properties(late PROPERTIES LABELS extended)\n')
        self.assertEqual(self.run_tier("--repeat", "2")[:2], (1, "1 passed, 1 failed"))

    def test_repetition_counts_every_run(self):
        self.assertEqual(self.run_tier("--repeat", "3", "flaky"), (1, "2 passed, 1 failed", ["flaky"] * 3))
        self.assertEqual(self.run_tier("--repeat", "0", "flaky"), (2, "", []))


if __name__ == "__main__":
    unittest.main()
