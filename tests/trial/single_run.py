"""Runs one plan on a new cluster, and stores the result and the members' logs. The command starts this module in new namespaces."""
import argparse
import contextlib
import json
import pathlib
import shutil
import tempfile
import time
import traceback

from loopback import BIN

from . import housekeeping, plan
from .checks.leftovers import footprint
from .cluster import Cluster
from .images import Images
from .runner import CheckFailed, Trial


def save_evidence(trial, directory):
    for server in trial.cluster.hosts:
        shutil.copy(server.log, directory)
        if server.power:
            listing = server.run("find", server.dir, "-maxdepth", "5", "-printf", "%TT %P %l\n", check=False)
            (directory / f"n{server.number}.files").write_text(listing)
    objects = {**{str(key): shown for key, shown in trial.inventory.items()}, "warnings": trial.inventory.warnings}
    (directory / "objects.json").write_text(json.dumps(objects, indent=1))
    (directory / "status.txt").write_text("".join(trial.cluster[0].command(*command).metadata or "" for command in (["status"], ["replica", "list"])))


def run(trial, end_time):
    try:
        for step in trial.plan.steps:
            if time.time() > end_time:
                break
            trial.run_step(step)
            housekeeping.delete_surplus(trial)
            housekeeping.start_an_instance(trial)
        housekeeping.finish(trial)
    except Exception as error:
        trial.failures.append(error if isinstance(error, CheckFailed) else CheckFailed("unexpected error", [traceback.format_exc()]))
        trial.log(f"FAILED {trial.failures[-1]}")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory", type=pathlib.Path)
    parser.add_argument("--end-time", type=float, required=True)
    parser.add_argument("--deadline", type=int, required=True)
    parser.add_argument("--upgrade-from", default=BIN)
    parser.add_argument("--keep-going", action="store_true")
    options = parser.parse_args()
    steps = plan.parse((options.directory / "steps.txt").read_text())
    with tempfile.TemporaryDirectory(prefix="muster-images.") as directory:
        images = Images(directory)
        with contextlib.closing(images.registry), contextlib.closing(
                Cluster(steps.members, options.upgrade_from, steps.features, footprint)) as cluster:
            cluster.configure(5 if steps.members == 5 and "five-voters" in steps.features else 3)
            trial = Trial(steps, cluster, images, options.deadline, options.keep_going)
            run(trial, options.end_time)
            if trial.failures:
                save_evidence(trial, options.directory)
            (options.directory / "result.json").write_text(json.dumps({
                "failures": [[failure.check, str(failure)] for failure in trial.failures], "step_count": trial.step_number, "steps": trial.history,
                "records": trial.workload.acknowledged, "failovers": trial.failovers.count, "instances": len(trial.watch.seen_instances),
                "messages": len(trial.messages.inbox.messages) if trial.messages.inbox else 0}))


if __name__ == "__main__":
    main()
