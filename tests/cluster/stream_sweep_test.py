"""A seeded sweep over all streams. It draws a path, a route, a size and a disturbance, and compares the data and the results.

MUSTER_SWEEP=long runs 2,000 draws, of which 120 pause for 15 to 70 s. MUSTER_SEED selects other draws, MUSTER_DRAWS and MUSTER_PAUSE_S
replace their number and the longest pause, and MUSTER_ONLY runs only the draws whose description matches a regular expression."""
import collections
import dataclasses
import itertools
import os
import random
import re
import unittest
from concurrent.futures import ThreadPoolExecutor

import stream_paths_commands  # noqa: F401 - registers its paths
import stream_paths_files  # noqa: F401
from clients import trust
from loopback import TIMEOUT_S, Cluster, upload_image, wait_for
from stream_draw import EARLY_CLOSE, FORWARDER_KILLED, KILLS, PATHS, PAUSES, PLAIN, SLOW_CLIENT, SLOW_INSTANCE, Draw, KillRound
from stream_paths_sockets import InnerServer
from stream_rig import StreamRig


@dataclasses.dataclass
class Extent:
    draws: int
    pauses: int
    pause_s: float  # the longest pause; the shortest is 15/70 of it
    kill_rounds: int


EXTENTS = {"short": Extent(100, 16, 1, 2), "long": Extent(2000, 120, 70, 12)}
DRAWS_PER_KILL = 10
DRAWS_AT_ONCE = 8  # besides those that pause


class SweepRig(StreamRig):
    """Adds a TCP server in the container, and a server outside the cluster."""

    def __init__(self, add_cleanup):
        super().__init__(add_cleanup, {"MUSTER_TEST_LATE_SILENCE_S": "10"})  # on a loaded machine, a child may need more than a second
        self.inner_server = InnerServer(self)
        add_cleanup(self.inner_server.close)
        outside = Cluster(1)
        add_cleanup(outside.close)
        self.far = outside[0]
        trust(self.far, "client", self.certificate)
        upload_image(self.far.unix(), outside.folder)
        self.server_certificates = os.path.join(self.cluster.folder, "servercerts")
        os.mkdir(self.server_certificates)
        for name, member in (("near", self.owner), ("far", self.far)):
            with open(f"{self.server_certificates}/{name}.crt", "w") as file:
                file.write(member.unix().get("/1.0").metadata["environment"]["certificate"])


def plan_draws(rig, seed, extent):
    """Returns the draws without a kill, and the draws of each kill. Every path is drawn at least once."""
    chance, numbers = random.Random(seed), itertools.count()

    def make(drawn_path, disturbance):
        return Draw(rig, seed, next(numbers), drawn_path, disturbance, round(chance.uniform(15 / 70, 1) * extent.pause_s, 1))

    def draw(disturbances, count):
        pairs = [(each, one) for each in PATHS for one in disturbances if one == PLAIN or one in each.disturbances]
        return [make(*pair) for pair in chance.choices(pairs, [each.weight for each, _ in pairs], k=count)]
    kills = [draw([KILLS[number % len(KILLS)]], DRAWS_PER_KILL) for number in range(extent.kill_rounds)]
    draws = [make(each, PLAIN) for each in PATHS] + draw(PAUSES, extent.pauses)
    draws += draw([PLAIN, PLAIN, SLOW_CLIENT, SLOW_INSTANCE, EARLY_CLOSE], extent.draws - len(draws) - DRAWS_PER_KILL * extent.kill_rounds)
    chance.shuffle(draws)
    return draws, kills


def run_draws(draws):
    """Returns the draws' errors. A draw that pauses starts in its turn, but does not hold up the others."""
    with ThreadPoolExecutor(max(1, len(draws))) as pausing, ThreadPoolExecutor(DRAWS_AT_ONCE) as busy:
        started = [busy.submit(pausing.submit, draw.run) if draw.pause_s > 5 else busy.submit(draw.run) for draw in draws]
        return {draw: future.result().result() if draw.pause_s > 5 else future.result() for draw, future in zip(draws, started)}


def run_with_kill(rig, draws):
    kill_round = KillRound()
    for draw in draws:
        draw.kill_round = kill_round
    with ThreadPoolExecutor(len(draws)) as pool:
        errors = pool.map(Draw.run, draws)
        try:
            wait_for(lambda: len(kill_round.arrived) == len(draws), 3 * TIMEOUT_S)
            rig.kill_and_restart(rig.other if draws[0].disturbance == FORWARDER_KILLED else rig.owner)
        finally:
            kill_round.is_over.set()
        return dict(zip(draws, errors))


def summary_of(errors):
    counts = collections.defaultdict(collections.Counter)
    for draw, error in errors.items():
        for row in (draw.path.run.__name__, "all"):
            counts[row].update(draws=1, paused=draw.has_paused, interrupted=draw.was_interrupted, wrong=bool(error))
    columns = ("draws", "paused", "interrupted", "wrong")
    lines = [f"{'path':36}" + "".join(f"{column:>12}" for column in columns)]
    lines += [f"{row:36}" + "".join(f"{counts[row][column]:12}" for column in columns) for row in sorted(counts, key=lambda row: (row == "all", row))]
    pauses = [draw.pause_s for draw in errors if draw.has_paused]
    return "\n".join(["", *lines, f"The pauses lasted {min(pauses, default=0)} to {max(pauses, default=0)} s."])


class Sweep(unittest.TestCase):
    def test_every_draw_is_complete_or_fails(self):
        extent = EXTENTS[os.environ.get("MUSTER_SWEEP", "short")]
        extent.draws = int(os.environ.get("MUSTER_DRAWS", extent.draws))
        extent.pause_s = float(os.environ.get("MUSTER_PAUSE_S", extent.pause_s))
        rig = SweepRig(self.addCleanup)
        draws, kills = plan_draws(rig, os.environ.get("MUSTER_SEED", "1"), extent)

        def selected(among):
            return [draw for draw in among if re.search(os.environ.get("MUSTER_ONLY", ""), str(draw))]
        errors = run_draws(selected(draws))
        for group in filter(None, map(selected, kills)):
            errors |= run_with_kill(rig, group)
        print(summary_of(errors), flush=True)
        self.assertTrue(errors, "MUSTER_ONLY matches no draw")
        self.assertEqual([draw.number for draw, error in errors.items() if error], [], "these draws are wrong; their errors are printed above")
        wait_for(lambda: not [name for name in os.listdir(rig.root + "/root") if name.startswith(".muster-upload")])


if __name__ == "__main__":
    unittest.main()
