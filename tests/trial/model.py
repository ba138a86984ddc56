"""Predicts the objects of the cluster from the outcomes of operations. This module does no I/O.

A state maps keys to entries. An effect changes a state. Concurrent operations and unknown outcomes give several possible states, and the
cluster must match one of these states."""
import dataclasses
import itertools
import json
import math
import re
import typing

from .objects import is_replica, volumes_of

# The fields that only a user's request may change.
FIELDS = ("description", "config", "devices", "profiles", "location", "ingress", "egress", "addresses", "ports", "backends", "entries",
          "members", "target", "properties", "failure_domain", "restricted", "projects", "expires_at", "public", "auto_update", "ephemeral")
AUTOMATIC_KEYS = ("volatile.", "image.", "application.restarted")
ANY_POWER = frozenset({"Running", "Frozen", "Stopped"})


@dataclasses.dataclass(frozen=True)
class Records:
    """The numbered records that a disk holds."""
    required: dict = dataclasses.field(default_factory=dict)  # maps each number to the time at which the disk acknowledged the record
    allowed: frozenset | None = None  # None allows any further record
    former: frozenset = frozenset()  # the records that a restore has removed; a failover to an earlier time brings them back

    def allowing(self, numbers):
        return Records(self.required, None if self.allowed is None or numbers is None else self.allowed | frozenset(numbers), self.former)

    def either(self, other):
        both = {number: max(at, other.required[number]) for number, at in self.required.items() if number in other.required}
        return Records(both, self.allowed, self.former | other.former).allowing(other.allowed)

    def since_lost(self, time):
        return Records({number: at for number, at in self.required.items() if at < time}, self.allowed, self.former).allowing(self.former)

    def problem(self, found):
        missing, surplus = self.required.keys() - found, set() if self.allowed is None else found - self.allowed
        if missing:
            return f"lacks the acknowledged records {sorted(missing)}"
        return f"has the records {sorted(surplus)}, which belong to another disk or time" if surplus else ""


NO_RECORDS = Records({}, frozenset())


@dataclasses.dataclass(frozen=True)
class Entry:
    definition: dict
    is_complete: bool = True  # if False, the object may have more fields than `definition`
    is_optional: bool = False  # the object may be absent
    records: Records = Records()
    power: frozenset = ANY_POWER  # the states in which an instance may be
    has_failed_over: bool = False
    first_seen: float = math.inf


class State(dict):
    def __init__(self, entries=(), in_flight=frozenset()):
        super().__init__(entries)
        self.in_flight = in_flight  # records that were written while the operations ran

    def change(self, key, **fields):
        self[key] = dataclasses.replace(self[key], **fields)

    def children(self, parent):
        return [key for key in self if key.parent == parent]

    def copied_records(self, source):
        """Returns the records of a copy of `source`, which is a key or a Records. The time of each record is unknown until it is read."""
        records = source if isinstance(source, Records) else self[source].records
        return Records(dict.fromkeys(records.required.keys() - self.in_flight, math.inf), records.allowed).allowing(self.in_flight)

    def lose_writes(self, instance, since, volumes=()):
        """Applies the loss that a failover has announced."""
        if instance in self:
            volumes = [*volumes, *volumes_of(instance.project, self[instance].definition.get("devices", {}))]
        for disk in {instance, *volumes} & self.keys():
            self.change(disk, records=self[disk].records.since_lost(since), has_failed_over=True)
            for child in self.children(disk):  # backups are not lost: they return with their member
                if child.kind.endswith("snapshot") and self[child].first_seen >= since:
                    self.change(child, is_optional=True)


def without_empty(value):
    if isinstance(value, dict):
        return {name: kept for name, item in value.items() if (kept := without_empty(item))}
    return [without_empty(item) for item in value] if isinstance(value, list) else value


def definition_of(key, shown):
    if key.kind in ("snapshot", "volume-snapshot", "backup", "volume-backup"):  # their other fields follow the parent
        return without_empty({"expires_at": shown.get("expires_at")})
    definition = {field: shown.get(field) for field in FIELDS}
    definition["config"] = {name: value for name, value in (shown.get("config") or {}).items() if not name.startswith(AUTOMATIC_KEYS)}
    return without_empty(definition)


def definitions_of(inventory):
    return {key: definition_of(key, shown) for key, shown in inventory.items() if not is_replica(key)}


def merged(fields, changes):
    """Applies `changes` to the fields of an object. Dictionaries are merged by key, and None removes a key."""
    return {**fields, **{field: {name: item for name, item in {**(fields.get(field) or {}), **change}.items() if item is not None}
                         if isinstance(change, dict) else change for field, change in changes.items()}}


class Effect(typing.NamedTuple):
    keys: tuple  # the objects that the effect reads or changes
    apply: typing.Callable  # changes a State, and raises KeyError if an object is missing
    renames: tuple = ()  # pairs of an old and a new name; references may follow


def creates(key, fields=None, source=NO_RECORDS, power="Stopped", with_snapshots=False):
    def apply(state):
        if key.parent and key.parent not in state:
            raise KeyError(key.parent)
        state[key] = Entry(definition_of(key, fields or {}), False, False, state.copied_records(source), frozenset({power}))
        for child in state.children(source) if with_snapshots else []:
            if child.kind.endswith("snapshot"):
                state[key.child(child.kind, child.name)] = dataclasses.replace(state[child], definition={}, is_complete=False, first_seen=math.inf)
    return Effect((key,) if isinstance(source, Records) else (key, source), apply)


def updates(key, changes):
    return Effect((key,), lambda state: state.change(key, definition=without_empty(merged(state[key].definition, changes))))


def deletes(key):
    def apply(state):
        for deleted in (key, *state.children(key)):
            del state[deleted]
    return Effect((key,), apply)


def renames(key, new):
    def apply(state):
        state[new] = state.pop(key)
        for child in state.children(key):
            state[new.child(child.kind, child.name)] = state.pop(child)
    # A vault may list an instance as PROJECT/NAME before or after the rename.
    qualified = [f"{one.project}/{one.name}" for one in (key, new) if key.kind == "instance"]
    return Effect((key, new), apply, tuple((key.name, name) for name in (*qualified, new.name)))


def restores(key, source):
    def apply(state):
        replaced = state[key].records
        state.change(key, records=dataclasses.replace(state.copied_records(source), former=replaced.former | (replaced.allowed or frozenset())))
    return Effect((key,) if isinstance(source, Records) else (key, source), apply)


def powers(key, *states, only_from=ANY_POWER):
    def apply(state):
        if state[key].power & only_from:
            state.change(key, power=frozenset(states) | (state[key].power - only_from))
    return Effect((key,), apply)


def redefines(key):
    """The object gets a definition that the model does not predict."""
    return Effect((key,), lambda state: state.change(key, definition={}, is_complete=False))


def promotes(volume):
    """The volume continues from a replica of any age."""
    return Effect((volume,), lambda state: state.lose_writes(None, 0, [volume]))


def may_delete(key):
    def apply(state):
        for affected in {key, *state.children(key)} & state.keys():
            state.change(affected, is_optional=True)
    return Effect((key,), apply)


def roots_of(effects):
    return {key.parent or key for effect in effects for key in effect.keys}


def overlapping(actions):
    """Groups the actions that affect the same objects. Returns pairs of these objects and their actions."""
    groups = []
    for action in actions:
        roots, members = roots_of(action.effects), [action]
        for group in [group for group in groups if group[0] & roots]:
            groups.remove(group)
            roots, members = roots | group[0], group[1] + members
        groups.append((roots, members))
    return groups


def possible_states(initial, certain, uncertain):
    """Applies all lists of effects in `certain`, and each prefix of the lists in `uncertain`, in every order.

    An order in which an effect misses its object counts only if no other order explains the outcomes. For example, a deletion and a
    rename can both succeed, because both find the object before either commits."""
    states = []
    for lengths in itertools.product(*(range(len(effects) + 1) if len(effects) < 4 else (0, len(effects)) for effects in uncertain)):
        serial, overlapped = [], []
        for order in itertools.permutations(certain + [effects[:length] for effects, length in zip(uncertain, lengths) if length]):
            state, results = State(initial, initial.in_flight), serial
            for effect in itertools.chain(*order):
                try:
                    effect.apply(state)
                except KeyError:
                    results = overlapped
            results.append(state)
        states += serial or overlapped
    return states


def with_consequences(state, observed, renamed=()):
    """An alias is deleted with its image, and a certificate loses a deleted project."""
    images = {(key.project, key.name) for key in observed if key.kind == "image"}
    projects = {key.name for key in observed if key.kind == "project"}
    projects |= {old for old, new in renamed if new in projects}
    for key, entry in state.items():
        if key.kind == "certificate" and "projects" in entry.definition:
            remaining = [name for name in entry.definition["projects"] if name in projects]
            state.change(key, definition=without_empty({**entry.definition, "projects": remaining}))
        if key.kind == "alias" and "target" in entry.definition and (key.project, entry.definition["target"]) not in images:
            state.change(key, is_optional=True)
    return state


def flattened(definition, renamed, ignored):
    """Maps the path of each field to its text, in which the new names of renamed objects are replaced with the old names."""
    def text(value):
        result = json.dumps(value, sort_keys=True)
        for old, new in sorted(renamed, key=lambda pair: "/" not in pair[1]):  # PROJECT/NAME contains NAME, so it is replaced first
            result = re.sub(rf"(?<![\w-]){re.escape(new)}(?![\w-])", old, result)
        return result
    fields = {}
    for field, value in definition.items():
        if isinstance(value, dict):
            fields.update({f"{field}.{name}": text(item) for name, item in value.items()})
        elif field not in ignored:
            fields[field] = " ".join(sorted(map(text, value))) if field in ("members", "addresses") else text(value)
    return fields


def differences(state, observed, renamed=(), side_effects=()):
    """Compares a state with observed definitions.

    `side_effects` names what may differ: "KIND" for new objects, "FIELD" or "KIND FIELD" for values, and "deleted KIND" for missing objects."""
    found = [f"{key} exists, but no successful operation explains it" for key in observed if key not in state and key.kind not in side_effects]
    for key, entry in state.items():
        if key not in observed:
            found += [] if entry.is_optional or f"deleted {key.kind}" in side_effects else [f"{key} is missing"]
        elif entry.definition != observed[key]:
            ignored = {name.removeprefix(f"{key.kind} ") for name in side_effects} | ({"location"} if entry.has_failed_over else set())
            expected, actual = (flattened(definition, renamed, ignored) for definition in (entry.definition, observed[key]))
            found += [f"{key} has {field}={actual.get(field)} instead of {expected.get(field)}"
                      for field in sorted(expected.keys() | (actual.keys() if entry.is_complete else set())) if expected.get(field) != actual.get(field)]
    return found


def adopt(states, observed, now):
    """Returns entries with the observed definitions, which allow the records and power states of any of `states`."""
    entries = {}
    for key, definition in observed.items():
        first, *others = [state[key] for state in states if key in state] or [Entry({})]
        records = first.records
        for other in others:
            records = records.either(other.records)
        entries[key] = Entry(definition, records=records, power=first.power.union(*(other.power for other in others)),
                             first_seen=min(first.first_seen, now))
    return entries
