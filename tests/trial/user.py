"""The simulated operator or tenant, and the registry of the operations that a user can perform."""
import dataclasses
import random
import re
import typing

from . import model
from .objects import KINDS, TENANTS, is_replica, is_vm, key_of
from .pool_drivers import prepared_drivers
from .requests import REFUSED, Result, Unavailable, fetch, send

OPERATIONS = {}


class Operation(typing.NamedTuple):
    prepare: typing.Callable  # takes a User, creates what the operation needs, and returns an Action
    features: frozenset
    endpoints: tuple
    weight: int
    is_exclusive: bool  # runs without other operations and faults


def operation(name, features, *endpoints, weight=1, is_exclusive=False):
    """Registers an operation. Runs draw the operation if they enable all of the space-separated `features`."""
    def register(prepare):
        assert name not in OPERATIONS, name
        OPERATIONS[name] = Operation(prepare, frozenset(features.split()), endpoints, weight, is_exclusive)
        return prepare
    return register


class NotApplicable(Exception):
    """The objects that an operation needs could not be created."""


@dataclasses.dataclass(eq=False)
class Action:
    """An operation whose objects and arguments are chosen."""
    text: str
    perform: typing.Callable  # returns a Result
    effects: list
    side_effects: tuple = ()  # see model.differences
    may_stop_halfway: bool = False  # the manual says that a failure can leave a part of the effects
    verify: typing.Callable = None  # returns further problems; called after a success without other operations and faults
    afterwards: typing.Callable = None  # called after any outcome, when the objects have been read again
    relies_on: frozenset = frozenset()  # the action is left out if other operations of its step change these objects
    result: Result = None
    name: str = ""

    def uses_one_of(self, endpoints):
        """Returns whether the request matches one of the endpoints. The requests of commands are not known."""
        return not self.text.split()[0].isupper() or any(re.match(endpoint.replace("*", "[^/? ]+") + r"([? ]|$)", self.text) for endpoint in endpoints)


class User:
    """Chooses objects and builds requests for one operation. Users with the same `focus` choose the same objects where possible."""

    def __init__(self, trial, seed, focus):
        self.trial, self.random, self.focus = trial, random.Random(seed), focus
        self.project = random.Random(focus).choice(("default", "default", *TENANTS)) if self.has("tenants") else "default"
        self.is_tenant = self.project != "default" and self.chance(0.7)

    @property
    def inventory(self):
        return self.trial.inventory

    def has(self, feature):
        return feature in self.trial.plan.features

    def chance(self, probability):
        return self.random.random() < probability

    def choose(self, *choices):
        return self.random.choice(choices)

    def server(self, other_than=""):
        """Returns a server, if possible a server that is in service."""
        others = [server for server in self.trial.cluster.members if server.name != other_than]
        return self.random.choice([server for server in others if self.inventory[key_of("member", "", server.name)]["status"] == "Online"] or others)

    def new_name(self, kind):
        """Returns a free name that begins with the project. Objects without data reuse the names of deleted objects."""
        prefix = f"{self.project}-{kind}-" if kind not in KINDS or KINDS[kind].parent else f"{kind}-"
        taken = {key.name for key in self.inventory} | self.trial.reserved_names
        first = 1 if kind in ("profile", "network", "acl", "pool", "group", "alias", "project") else self.random.randrange(100, 1_000_000)
        prefix = prefix.replace("network", "net")  # the name of an interface has at most 15 characters
        name = next(name for number in range(first, first + 1000) if (name := f"{prefix}{number}") not in taken)
        self.trial.reserved_names.add(name)
        return name

    def new_key(self, kind, pool=""):
        return key_of(kind, self.project, self.new_name(kind), pool)

    def existing(self, kind, condition=lambda key, shown: True):
        """Returns the matching objects that the user's project can use, in the order of the user's preference."""
        keys = [key for key, shown in self.inventory.of(kind).items() if key.project in ("", self.project) and not is_replica(key) and condition(key, shown)]
        return sorted(keys, key=lambda key: random.Random(f"{self.focus} {key}").random())

    def need(self, kind, condition=lambda key, shown: True, creator="", **arguments):
        """Returns a matching object. Creates the object if none exists."""
        if not self.existing(kind, condition):
            self.do(OPERATIONS[creator or f"{kind}-create"].prepare(self, **arguments))
        for key in self.existing(kind, condition):
            return key
        raise NotApplicable(f"no suitable {kind} exists")

    def container(self, status=""):
        return self.in_state(self.need("instance", lambda key, shown: not is_vm(shown)), status)

    def instance(self, status=""):
        return self.in_state(self.need("instance"), status)

    def in_state(self, instance, status):
        if status == "Stopped" and self.inventory[instance]["status"] != status:
            self.do(self.change_power(instance, "stop"))
        elif status and self.inventory[instance]["status"] != status:
            if self.inventory[instance]["status"] != "Running":
                self.do(self.change_power(instance, "unfreeze" if self.inventory[instance]["status"] == "Frozen" else "start"))
            if status == "Frozen":
                self.do(self.change_power(instance, "freeze"))
        return instance

    def pool(self, for_instance=False):
        drivers = [name for name in prepared_drivers(self) if name != "cephfs" or not for_instance]
        return self.need("pool", lambda key, shown: shown["status"] == "Created" and (not drivers or shown["driver"] in drivers)).name

    def do(self, action):
        """Performs and checks an action that prepares an operation."""
        self.trial.perform_alone(action)
        if not action.result:
            raise NotApplicable(f"the preparation {action.result}")
        return action.result

    def client(self, url):
        is_restricted = self.is_tenant and f"project={self.project}" in url
        return self.random.choice(self.trial.cluster.members).client(self.trial.cluster.certificates[self.project, "client"] if is_restricted else None)

    def request(self, method, url, body=None, *effects, headers=None, **options):
        client = self.client(url)
        text = f"{method} {url} {f'({len(body)} bytes)' if isinstance(body, bytes) else model.without_empty(body) or ''}"
        return Action(text, lambda: send(client, method, url, body, headers), list(effects), **options)

    def command(self, arguments, *effects, **options):
        server = self.random.choice(self.trial.cluster.members)
        return Action(f"muster {' '.join(arguments)}", lambda: server.command(*arguments), list(effects), **options)

    def create(self, key, fields=None, target="", source=model.NO_RECORDS, **options):
        body = {KINDS[key.kind].name_field: key.name, **(fields or {})}
        return self.request("POST", key.collection_url(target=target), body, model.creates(key, {**body, "location": target}, source), **options)

    def update(self, key, changes, *effects, **options):
        """Reads, changes and writes an object, as the `edit` commands of the client do."""
        client = self.client(key.url())

        def perform():
            try:
                current = fetch(client, key.url())
            except Unavailable as error:
                return Result(REFUSED, str(error))
            return send(client, "PUT", key.url(), model.merged(current.metadata, changes), {"If-Match": current.headers.get("ETag", "")})
        return Action(f"PUT {key.url()} {changes}", perform, [model.updates(key, changes), *effects], **options)

    def delete(self, key, *effects, **options):
        return self.request("DELETE", key.url(), None, model.deletes(key), *effects, **options)

    def rename(self, key, name=""):
        new = key.renamed(name or self.new_name(key.kind))
        return self.request("POST", key.url(), {KINDS[key.kind].name_field: new.name}, model.renames(key, new))

    def change_power(self, instance, action, force=True):
        status = {"stop": "Stopped", "freeze": "Frozen"}.get(action, "Running")
        return self.request("PUT", instance.url("/state"), {"action": action, "force": force, "timeout": 20}, model.powers(instance, status))
