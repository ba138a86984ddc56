"""Draws the steps of a run from a seed, stores the steps as text, and shrinks the steps of a failed run."""
import dataclasses
import random
import typing

from . import operations  # noqa: F401
from .faults import FAULTS
from .harms import FEATURE_HARMS, OPERATION_HARMS
from .pool_drivers import PREPARED_DRIVERS
from .user import OPERATIONS

SETTINGS = {"five-voters", "hard-power-cuts", "host-names", "recreation"}  # features that have no operations of their own
FEATURES = sorted({feature for operation in OPERATIONS.values() for feature in operation.features} | SETTINGS)
ORDINARY = "ordinary"  # marks a run without faults and harmful operations, which must send no message
OVERCOMMIT = "overcommit"  # marks a run in which the limits of two containers exceed a member's memory and pool
FEATURE_PROBABILITIES = {"networks": 0.8, "replicas": 0.75, "volumes": 0.75, "vms": 0.25, "vaults": 0.4, "host-names": 0.3, "recreation": 0.3,
                         "hard-power-cuts": 0.8, "availability": 0}
SOLITARY_PROBABILITIES = {"disasters": 0.12, "availability": 0.15}  # of a step that is a disaster or an outage
NEED_THREE_SERVERS = {"disasters", "membership"}


class Draw(typing.NamedTuple):
    """An operation or a fault. `seed` decides its arguments and timing, and `focus` decides its objects."""
    name: str
    seed: int
    focus: int

    def __str__(self):
        return f"{self.name}:{self.seed}:{self.focus}"


@dataclasses.dataclass
class Plan:
    members: int
    features: list
    steps: list  # each step is a list of draws that run concurrently, with at most one fault

    @property
    def is_ordinary(self):
        return ORDINARY in self.features

    def __str__(self):
        lines = [f"members {self.members}", " ".join(["features", *self.features]), *(" ".join(map(str, step)) for step in self.steps)]
        return "\n".join(lines) + "\n"


def parse(text):
    lines = [line.split() for line in text.splitlines() if line.strip()]
    if [words[0] for words in lines[:2]] != ["members", "features"] or lines[0][1:] not in (["2"], ["3"], ["4"], ["5"]):
        raise ValueError('the first lines must be "members N" with N from 2 to 5, and "features NAME ..."')
    for feature in set(lines[1][1:]) - {*FEATURES, *PREPARED_DRIVERS, ORDINARY, OVERCOMMIT}:
        raise ValueError(f'"{feature}" is not a feature')
    steps = [[parse_draw(word) for word in words] for words in lines[2:]]
    for step in steps:
        if sum(draw.name in FAULTS for draw in step) > 1 or (len(step) > 1 and any(map(is_exclusive, step))):
            raise ValueError(f"{', '.join(draw.name for draw in step)} cannot run in one step")
    return Plan(int(lines[0][1]), lines[1][1:], steps)


def parse_draw(word):
    name, *numbers = word.split(":")
    if (name not in OPERATIONS and name not in FAULTS) or len(numbers) != 2 or not all(map(str.isdecimal, numbers)):
        raise ValueError(f'"{word}" is not NAME:SEED:FOCUS with the name of an operation or fault')
    return Draw(name, *map(int, numbers))


def is_exclusive(draw):
    return draw.name in OPERATIONS and OPERATIONS[draw.name].is_exclusive


def shuffled_forever(rng, names):
    """Yields every name once before any name repeats, so that even a short run covers most names."""
    while True:
        yield from rng.sample(names, len(names))


def vary_cluster(plan, seed):
    """Gives every third seed two servers and a witness, and lets every second seed overcommit."""
    features = {*plan.features, "replicas", *[OVERCOMMIT] * (seed % 2 == 0)}
    if seed % 3 == 0:
        plan.members, features = 2, features - NEED_THREE_SERVERS
    plan.features = sorted(features)


def draw_plan(seed, step_count, features=None, upgrades=False, added_features=()):
    rng = random.Random(seed)
    drawn = [feature for feature in FEATURES if rng.random() < FEATURE_PROBABILITIES.get(feature, 0.6)]
    plan = Plan(rng.choice((3, 3, 4, 5)), sorted({*(drawn if features is None else features), *added_features}), [])
    if "availability" in plan.features:
        vary_cluster(plan, seed)
    names = shuffled_forever(rng, [name for name, operation in sorted(OPERATIONS.items())
                                   if operation.features <= set(plan.features) - SOLITARY_PROBABILITIES.keys() for _ in range(operation.weight)])
    solitary = {feature: shuffled_forever(rng, [name for name, operation in sorted(OPERATIONS.items()) if feature in operation.features
                                                for _ in range(operation.weight)]) for feature in SOLITARY_PROBABILITIES if feature in plan.features}
    faults, fault_probability = shuffled_forever(rng, sorted(FAULTS) + ["power-loss"] * 2 * ("replicas" in plan.features)), rng.choice((0.15, 0.25, 0.4))
    while len(plan.steps) < step_count:
        focus = rng.randrange(1000)
        if len(plan.steps) < 2:
            chosen = ["instance-create"] * 3
        elif upgrades and len(plan.steps) >= 4 and sum(draw.name == "upgrade" for step in plan.steps for draw in step) < plan.members:
            chosen = ["upgrade", "instance-create", rng.choice(("instance-restart", "instance-copy", "instance-edit"))]
        elif upgrades and len(plan.steps) < 4:  # the earlier release has known faults, so it only creates objects
            chosen = rng.choices([name for name, operation in sorted(OPERATIONS.items()) if operation.features <= set(plan.features)
                                  and name.removesuffix("-create") in ("instance", "snapshot", "volume", "pool", "acl", "record", "backup", "vault")], k=4)
        elif due := [feature for feature in solitary if rng.random() < SOLITARY_PROBABILITIES[feature]]:
            chosen = [next(solitary[due[0]])]
        elif rng.random() < fault_probability:
            chosen = [next(faults), *(next(names) for _ in range(rng.choice((0, 3, 6, 9))))]
        else:
            chosen = [next(names) for _ in range(rng.choice((1, 1, 2, 2, 3)))]
        draws = [Draw(name, rng.randrange(100_000), focus if rng.random() < 0.6 else rng.randrange(1000)) for name in chosen]
        plan.steps += filter(None, [[draw for draw in draws if not is_exclusive(draw)], *([draw] for draw in draws if is_exclusive(draw))])
    del plan.steps[step_count:]
    return plan


def ordinary_plan(seed, step_count, features=None):
    """Draws a plan without faults and harmful operations, with a rolling maintenance of all members in its middle."""
    drawn = draw_plan(seed, 1, features).features
    harmful = {*FEATURE_HARMS, *SOLITARY_PROBABILITIES, *(["recreation"] if "snapshots" in drawn else [])}  # an instance with snapshots is not recreated
    if {"replicas", "volumes"} <= set(drawn):  # a volume that a copy shares, or that is in another pool, ends an instance's protection
        harmful.add("volumes" if seed % 2 else "replicas")
    plan = draw_plan(seed, 3 * step_count, sorted({*drawn, "members"} - harmful))
    steps = [[draw for draw in step if draw.name not in {*FAULTS, *OPERATION_HARMS, "member-maintain"}][:3] for step in plan.steps]
    steps = list(filter(None, steps))[:step_count - 1]
    steps.insert((len(steps) + 1) // 2, [Draw("member-maintain", seed % 100_000, 0)])
    return Plan(plan.members, [*plan.features, ORDINARY], steps)


def shrink(plan, still_fails):
    """Removes draws for as long as `still_fails(plan)` holds. Each operation creates the objects that it needs, so every subset can run."""
    def reduced(kept):
        steps = [[draw for position, draw in enumerate(step) if (number, position) in kept] for number, step in enumerate(plan.steps)]
        return dataclasses.replace(plan, steps=list(filter(None, steps)))
    kept = [(number, position) for number, step in enumerate(plan.steps) for position in range(len(step))]
    last_step = [place for place in kept if place[0] == len(plan.steps) - 1]
    if last_step != kept and still_fails(reduced(last_step)):
        kept = last_step
    size = len(kept) // 2
    while size:
        start = 0
        while start < len(kept):
            candidate = kept[:start] + kept[start + size:]
            if candidate and still_fails(reduced(candidate)):
                kept = candidate
            else:
                start += size
        size //= 2
    return reduced(kept)
