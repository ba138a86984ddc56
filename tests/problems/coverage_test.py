"""Fails for a kind of problem that no scenario in this directory provokes."""
import pathlib
import re
import unittest

HERE = pathlib.Path(__file__).parent


class Coverage(unittest.TestCase):
    def test_every_kind_has_a_scenario_that_ctest_runs(self):
        declared = set(re.findall(r"(?m)^KIND\((\w+),", (HERE / "../../schemas/problems/kinds.inc").read_text()))
        registered = set(re.findall(r"\w+", (HERE / "CMakeLists.txt").read_text()))
        covered = {kind for module in HERE.glob("*.py") if module.stem in registered
                   for arguments in re.findall(r"(?m)^ +@covers\(([^)]*)\)", module.read_text()) for kind in re.findall(r'"(\w+)"', arguments)}
        self.assertEqual(covered, declared)


if __name__ == "__main__":
    unittest.main()
