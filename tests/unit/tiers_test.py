"""Checks that every test is in exactly one tier, so that no test is left out unnoticed."""
import glob
import json
import os
import subprocess
import sys
import tempfile
import unittest

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
BUILD = os.environ.get("MUSTER_BUILD", os.path.join(ROOT, "build/quick"))
RUN_CASES = os.path.join(ROOT, "tests/support/run_cases.py")
REGULAR_TIERS = {"unit", "actor", "cluster", "ci", "extended"}
MODULE = """import unittest
class First(unittest.TestCase):
    def test_a(self): print("a")
    def test_ab(self): print("ab")
class Second(unittest.TestCase):
    def test_a(self): print("c"); self.fail()
"""


def registered_tests():
    with tempfile.TemporaryDirectory() as directory:  # ctest rewrites the log in its test directory, so the running ctest's directory is avoided
        with open(os.path.join(directory, "CTestTestfile.cmake"), "w") as f:
            f.write(f'subdirs("{BUILD}")\n')
        listed = subprocess.run(["ctest", "--test-dir", directory, "-C", "long", "--show-only=json-v1"], capture_output=True, check=True)
    return [{**test, **{p["name"]: p["value"] for p in test["properties"]}} for test in json.loads(listed.stdout)["tests"]]


class Tiers(unittest.TestCase):
    def test_each_ctest_test_belongs_to_exactly_one_tier(self):
        tests = registered_tests()
        self.assertGreater(len(tests), 100)
        self.assertEqual([t["name"] for t in tests if t.get("LABELS") not in [[tier] for tier in (*REGULAR_TIERS, "long")]], [])

    def test_each_python_test_module_runs_in_a_regular_tier(self):
        registered = {os.path.join(t["WORKING_DIRECTORY"], word.removesuffix(".py") + ".py")
                      for t in registered_tests() if t["LABELS"][0] in REGULAR_TIERS for word in t.get("command", [])}
        left_out = {"platforms"} | (set() if os.uname().machine == "x86_64" else {"machines", "guest"})
        with open(os.path.join(BUILD, "CMakeCache.txt")) as cache:
            left_out |= set() if "CMAKE_CXX_FLAGS:STRING=-O2" in cache.read() else {"guest"}
        modules = [path for path in glob.glob(os.path.join(ROOT, "tests/*/*_test.py")) if path.split("/")[-2] not in left_out]
        self.assertEqual([path for path in modules if path not in registered], [])

    def test_each_python_module_with_servers_runs_in_its_own_namespaces(self):
        commands = {t["name"]: " ".join(t.get("command", [])) for t in registered_tests() if t["LABELS"][0] in REGULAR_TIERS}
        with_servers = [name for name, command in commands.items() if "run_cases.py" in command]
        self.assertGreater(len(with_servers), 100)
        self.assertEqual([name for name in with_servers if "isolate.py" not in commands[name] or "--downloads" in commands[name]], [])

    def run_cases(self, *options):
        with tempfile.TemporaryDirectory() as directory:
            with open(os.path.join(directory, "sample.py"), "w") as f:
                f.write(MODULE)
            done = subprocess.run([sys.executable, RUN_CASES, "sample", *options], cwd=directory, capture_output=True, text=True, check=False)
        return done.returncode, done.stdout.split()

    def test_run_cases_script_selects_complementary_tests_with_its_only_and_except_options(self):
        self.assertEqual(self.run_cases(), (1, ["a", "ab", "c"]))
        self.assertEqual(self.run_cases("--only", "First.test_a"), (0, ["a"]))
        self.assertEqual(self.run_cases("--except", "First.test_a"), (1, ["ab", "c"]))
        self.assertEqual(self.run_cases("--except", "Second"), (0, ["a", "ab"]))

    def test_run_cases_script_fails_for_an_unknown_test_or_an_empty_selection(self):
        self.assertEqual(self.run_cases("--only", "First.test_a", "First.test_renamed"), (1, []))
        self.assertEqual(self.run_cases("--except", "First", "Second"), (1, []))


if __name__ == "__main__":
    unittest.main()
