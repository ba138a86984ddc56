"""Runs the cases of a unittest module, or a part of them, and prints the time of each.

    run_cases.py MODULE [--only NAME ... | --except NAME ...]

A NAME is a class or Class.case. The same names after --only and after --except select two parts
that together are the whole module. The module is imported from the working directory.
"""
import argparse
import importlib
import os
import sys
import time
import unittest


def cases_in(suite):
    for item in suite:
        yield from cases_in(item) if isinstance(item, unittest.TestSuite) else [item]


def select(cases, names, keep_named):
    """Returns the named cases, or all others. A name that matches no case is an error."""
    def names_of(case):
        _, test_class, method = case.id().rsplit(".", 2)
        return {test_class, f"{test_class}.{method}"}
    unknown = set(names).difference(*map(names_of, cases))
    if unknown:
        raise LookupError(f"no such test case: {', '.join(sorted(unknown))}")
    return [case for case in cases if bool(names_of(case) & set(names)) == keep_named]


class TimedResult(unittest.TextTestResult):
    def startTest(self, test):
        self.started = time.monotonic()
        super().startTest(test)

    def addSuccess(self, test):
        self.stream.write(f"{time.monotonic() - self.started:.1f} s ")
        super().addSuccess(test)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("module")
    part = parser.add_mutually_exclusive_group()
    part.add_argument("--only", nargs="+")
    part.add_argument("--except", nargs="+", dest="excluded", default=[])
    options = parser.parse_args()
    sys.path.insert(0, os.getcwd())
    cases = list(cases_in(unittest.defaultTestLoader.loadTestsFromModule(importlib.import_module(options.module))))
    chosen = select(cases, options.only or options.excluded, bool(options.only))
    if not chosen:
        sys.exit(f"No case of {options.module} is selected")
    result = unittest.TextTestRunner(verbosity=2, resultclass=TimedResult).run(unittest.TestSuite(chosen))
    used = os.times()
    print(f"CPU time: {used.user + used.system:.1f} s in the test, {used.children_user + used.children_system:.1f} s in its children", file=sys.stderr)
    broken_rules = sorted(getattr(sys.modules.get("loopback"), "BROKEN_RULES", ()))
    for line in broken_rules:
        print(f"FAILED: a server has logged: {line}", file=sys.stderr)
    sys.exit(not result.wasSuccessful() or bool(broken_rules))


if __name__ == "__main__":
    main()
