"""Records the results that ctest prints, and summarizes them. `tools/dev test` calls this program.

A results file has a line with the state of the sources, and then one line of JSON for each run of a test."""
import argparse
import dataclasses
import hashlib
import json
import re
import subprocess
import sys
from collections import Counter
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
RESULT_LINE = re.compile(r" *(?:\d+/\d+ )?Test +#\d+: (?P<name>\S+) \.* *(?P<outcome>Passed|\*\*\*.*?) +(?P<seconds>\d+\.\d+) sec$")
EXPENSIVE_TESTS_SHOWN = 10


@dataclasses.dataclass(frozen=True)
class Run:
    name: str
    outcome: str
    seconds: float
    cpu_seconds: float | None  # known for the tests that run in their own namespaces


def git(*arguments: str) -> bytes:
    return subprocess.run(["git", "-C", ROOT, *arguments], capture_output=True, check=True).stdout


def source_state() -> str | None:
    """Names the commit, with a checksum of any uncommitted changes. Returns None outside a git repository."""
    try:
        commit = git("rev-parse", "--short=12", "HEAD").decode().strip()
    except (OSError, subprocess.CalledProcessError):
        return None
    changes = git("diff", "--binary", "HEAD")
    for name in filter(None, git("ls-files", "-z", "--others", "--exclude-standard").split(b"\0")):
        path = ROOT / name.decode(errors="surrogateescape")
        changes += name + (path.read_bytes() if path.is_file() else b"")
    return f"commit {commit}" + (f" with uncommitted changes {hashlib.sha256(changes).hexdigest()[:8]}" if changes else "")


def read(results: Path) -> tuple[str, list[Run]]:
    state, *lines = results.read_text().splitlines()
    return state, [Run(**json.loads(line)) for line in lines]


def begin(results: Path, resume: bool) -> int:
    """Starts a results file. With `resume`, keeps the results of the same sources, and prints the names of their tests."""
    state = source_state()
    if resume and state is None:
        print("Cannot resume the tests: the sources are not in a git repository, so changes to them cannot be detected.", file=sys.stderr)
        return 1
    if resume and results.exists():
        recorded_state, runs = read(results)
        if recorded_state == state:
            print("|".join(sorted({run.name for run in runs})))
            return 0
        print(f"Starting from the beginning: the recorded results are those of {recorded_state}.", file=sys.stderr)
    results.write_text(f"{state or 'sources outside a git repository'}\n")
    return 0


def record(results: Path) -> int:
    """Copies the output of ctest, and stores each result at once, so that an interrupted run can be resumed."""
    for line in sys.stdin.buffer:
        if found := RESULT_LINE.match(line.decode(errors="replace")):
            report = results.parent / "cpu-seconds" / found["name"]
            cpu_seconds = float(report.read_text()) if report.exists() else None
            report.unlink(missing_ok=True)
            run = Run(found["name"], found["outcome"].lstrip("*").strip(), float(found["seconds"]), cpu_seconds)
            with results.open("a") as file:
                file.write(json.dumps(dataclasses.asdict(run)) + "\n")
        sys.stdout.buffer.write(line)
        sys.stdout.buffer.flush()
    return 0


def summarize(results: Path, expected: list[str]) -> int:
    """Prints the summary. A test without a result counts as failed, and a later pass never cancels a failure."""
    state, runs = read(results)
    slowest = {run.name: run for run in sorted(runs, key=lambda run: run.seconds)}
    print(f"\nThe most expensive tests:\n{'seconds':>9}{'CPU seconds':>13}  test")
    for run in sorted(slowest.values(), key=lambda run: -run.seconds)[:EXPENSIVE_TESTS_SHOWN]:
        print(f"{run.seconds:9.1f}{'' if run.cpu_seconds is None else run.cpu_seconds:>13}  {run.name}")
    failures = [f"{run.name} ({run.outcome})" for run in runs if run.outcome != "Passed"]
    missing = [f"{name} (no result)" for name in (Counter(expected) - Counter(run.name for run in runs)).elements()]
    print(f"\nResults of {state}:")
    for failure in failures + missing:
        print(f"  FAILED: {failure}")
    print(f"{len(runs) - len(failures)} passed, {len(failures) + len(missing)} failed")
    return 1 if failures or missing or not runs else 0


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("action", choices=["begin", "resume", "record", "summarize"])
    parser.add_argument("results", type=Path)
    parser.add_argument("expected", nargs="*", help="the tests that must have a result, once for each run")
    options = parser.parse_args()
    if options.action == "record":
        return record(options.results)
    if options.action == "summarize":
        return summarize(options.results, options.expected)
    return begin(options.results, resume=options.action == "resume")


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(130)
