"""Runs random operations and faults against real clusters. Exits with 0 only if every check held. Needs root."""
import argparse
import concurrent.futures
import contextlib
import dataclasses
import itertools
import json
import math
import os
import pathlib
import random
import shlex
import signal
import subprocess
import sys
import tempfile
import threading
import time

from hosts import child_of
from loopback import BIN, ROOT

from .coverage import Coverage
from .images import Images
from .plan import FEATURES, draw_plan, ordinary_plan, parse, shrink

# Each process and mount of a run ends with the run. tini passes Ctrl-C on to the run, and reaps orphans.
ISOLATED = ["setpriv", "--pdeathsig=KILL", "unshare", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc", "tini", "--"]
CLEANUP_TIMEOUT_S = 120
DEFAULT_STEPS = 70
DEADLINE_S = 120  # muster retries a failed start once a minute


def program_directory(text):
    if not all(os.access(os.path.join(text, program), os.X_OK) for program in ("musterd", "muster", "muster-box")):
        raise argparse.ArgumentTypeError(f"{text} does not contain the programs musterd, muster and muster-box")
    return os.path.abspath(text)


def stored_plan(path):
    try:
        return parse(pathlib.Path(path).read_text(encoding="utf-8-sig"))
    except (OSError, ValueError) as error:
        raise argparse.ArgumentTypeError(f"cannot read the steps in {path}: {error}") from error


def between(lowest, highest):
    def number(text):
        if not lowest <= int(text) <= highest:
            raise argparse.ArgumentTypeError(f"{text} is not between {lowest} and {highest}")
        return int(text)
    return number


def parse_options():
    parser = argparse.ArgumentParser(prog="tools/dev trial", description=__doc__)
    add = parser.add_argument
    add("--minutes", type=between(1, 100_000), metavar="N", help="run one seed after another for this long (default: one seed per job)")
    add("--seed", type=between(0, 1 << 62), metavar="S", help="begin with this seed (default: a random seed)")
    add("--bin", type=program_directory, default=BIN, metavar="DIR", help="test the programs in this directory (default: the release build)")
    add("--jobs", type=between(1, 32), metavar="N", help="run this many clusters at once (default: 1)")
    add("--steps", type=between(1, 10_000), metavar="N", help=f"draw this many steps from each seed (default: {DEFAULT_STEPS})")
    add("--features", nargs="*", choices=FEATURES, metavar="NAME", help=f"enable these features instead of a random subset of: {', '.join(FEATURES)}")
    add("--add-features", nargs="+", choices=FEATURES, metavar="NAME", help="enable these features in addition to the random subset")
    add("--ordinary", action="store_true", default=None, help="do ordinary work and a rolling maintenance without faults, and accept no message")
    add("--upgrade-from", type=program_directory, metavar="DIR", help="start the members with the release in this directory, and upgrade them")
    add("--replay", type=stored_plan, metavar="FILE", help="run the steps in this file")
    add("--deadline", type=between(1, 3600), default=DEADLINE_S, metavar="S", help=f"give the cluster this many seconds to settle (default: {DEADLINE_S})")
    add("--keep-going", action="store_true", help="continue after a failed check")
    add("--shrink-minutes", type=between(0, 100_000), default=15, metavar="N", help="shrink the steps of the first failure for this long (default: 15)")
    add("--output", type=pathlib.Path, default=pathlib.Path(ROOT, "build/trial"), metavar="DIR", help="store the logs here (default: build/trial)")
    options = parser.parse_args()
    for name in ("minutes", "seed", "jobs", "steps", "features", "add_features", "ordinary"):
        if options.replay and getattr(options, name) is not None:
            parser.error(f"--{name.replace('_', '-')} cannot be combined with --replay")
    if options.ordinary and (options.upgrade_from or options.add_features):
        parser.error("--ordinary cannot be combined with --upgrade-from or --add-features")
    if os.geteuid() != 0:
        parser.error("the trial creates namespaces and needs root")
    try:
        options.output.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        parser.error(f"cannot create the directory for --output: {error}")
    return options


class Interrupted(Exception):
    pass


class Campaign:
    def __init__(self, options):
        self.options, self.results, self.lock, self.is_interrupted = options, [], threading.Lock(), False
        self.seeds = itertools.count(random.randrange(1 << 30) if options.seed is None else options.seed)
        self.end_time = time.time() + 60 * (options.minutes or math.inf)
        self.run_options = [f"--deadline={options.deadline}", *["--keep-going"] * options.keep_going,
                            *["--upgrade-from", options.upgrade_from] * bool(options.upgrade_from)]

    def interrupt(self, *_):
        self.is_interrupted = True

    def supervise(self, command, log):
        """After an interrupt, the run gets one SIGINT and time to delete its cluster."""
        environment = {**os.environ, "MUSTER_BIN": self.options.bin}
        with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=environment, start_new_session=True) as process:
            while process.poll() is None and not self.is_interrupted:
                time.sleep(0.2)
            if process.poll() is None:
                os.kill(child_of(process.pid), signal.SIGINT)
            try:
                return process.wait(CLEANUP_TIMEOUT_S)
            finally:
                process.kill()

    def run(self, plan, name, end_time=math.inf):
        """Runs a plan in its own process. The plan in the result ends with the last step that was started."""
        if "vms" in plan.features:
            with self.lock:
                Images.vm()  # downloads a kernel, which a run cannot do from its network namespace
        directory, started = pathlib.Path(tempfile.mkdtemp(prefix=f"{name.replace(' ', '-')}.", dir=self.options.output)), time.monotonic()
        (directory / "steps.txt").write_text(str(plan))
        print(f"{name}: {plan.members} members with {' '.join(plan.features) or 'no optional feature'}; see {directory}/log.txt", flush=True)
        with open(directory / "log.txt", "wb") as log:
            code = self.supervise([*ISOLATED, sys.executable, "-m", "trial.single_run", str(directory), f"--end-time={end_time}", *self.run_options], log)
        if self.is_interrupted:
            raise Interrupted
        result = json.loads((directory / "result.json").read_text()) if code == 0 else {
            "failures": [["fixture", (directory / "log.txt").read_text()[-3000:]]], "step_count": len(plan.steps), "steps": []}
        plan = dataclasses.replace(plan, steps=plan.steps[:result["step_count"]])
        (directory / "steps.txt").write_text(str(plan))
        return {**result, "name": name, "plan": plan, "directory": directory, "seconds": time.monotonic() - started}

    def failed(self):
        return [result for result in self.results if result["failures"]]

    def run_seeds(self):
        options = self.options
        while True:
            seed = next(self.seeds)
            drawn = (seed, options.steps or DEFAULT_STEPS, options.features)
            plan = options.replay or (ordinary_plan(*drawn) if options.ordinary else draw_plan(*drawn, bool(options.upgrade_from), options.add_features or ()))
            result = self.run(plan, "replay" if options.replay else f"seed {seed}", self.end_time)
            self.results.append(result)
            outcome = "".join(f"\n  FAILED {text}" for _, text in result["failures"]) or (
                f" passed with {result['instances']} instances, {result['records']} records, {result['failovers']} failovers and {result['messages']} messages")
            print(f"{result['name']}: {result['step_count']} steps in {result['seconds']:.0f} s{outcome}", flush=True)
            if not options.minutes or time.time() > self.end_time or (self.failed() and not options.keep_going):
                return

    def print_steps(self, title, result):
        command = ["tools/dev", "trial", "--replay", f"{result['directory']}/steps.txt", *["--bin", self.options.bin] * (self.options.bin != BIN)]
        print(f"\n{title}:\n{result['plan']}Repeat these steps with: {shlex.join(command + self.run_options)}", flush=True)

    def explain(self, failure):
        self.print_steps(f"The steps of {failure['name']}", failure)
        check, end_time, reproductions = failure["failures"][0][0], time.time() + 60 * self.options.shrink_minutes, []

        def still_fails(plan):
            if time.time() >= end_time:
                return False
            result = self.run(plan, f"shrinking to length {sum(map(len, plan.steps))}", end_time)
            fails = check in dict(result["failures"])
            reproductions.extend([result] * fails)
            return fails
        if self.options.shrink_minutes and not self.is_interrupted and check != "fixture":
            with contextlib.suppress(Interrupted):
                shrink(failure["plan"], still_fails)
            if reproductions:
                self.print_steps(f"The shortest steps found that fail the check of {check}", reproductions[-1])
            else:
                print(f"No shorter list of steps failed the check of {check}.")


def main():
    campaign = Campaign(parse_options())
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, campaign.interrupt)
    jobs = campaign.options.jobs or 1
    with concurrent.futures.ThreadPoolExecutor(jobs) as pool:
        for job in [pool.submit(campaign.run_seeds) for _ in range(jobs)]:
            with contextlib.suppress(Interrupted):
                job.result()
    coverage, table = Coverage(result["steps"] for result in campaign.results), campaign.options.output / "coverage.csv"
    coverage.write_table(table)
    print(f"\n{coverage.summary()}\nEach pair is listed in {table}.")
    failed = campaign.failed()
    if failed:
        campaign.explain(failed[0])
    print(f"{len(failed)} of {len(campaign.results)} runs failed; {sum(result['seconds'] for result in campaign.results) / 60:.1f} minutes in total")
    if campaign.is_interrupted:
        print("The trial was interrupted, and its unfinished runs are not counted.")
    return 130 if campaign.is_interrupted else int(bool(failed))


if __name__ == "__main__":
    sys.exit(main())
