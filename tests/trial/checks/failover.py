"""Checks that predicted failovers happen, and collects the data losses that muster announces."""
import contextlib
import datetime
import json
import time
import typing

from loopback import WebSocket

from ..cluster import HEALING_THRESHOLD_S
from ..objects import is_replica, key_of
from ..requests import Unavailable, execute, read

CLOCK_MARGIN_S = 1
FAILOVER_WARNINGS = ("Instance cannot fail over", "Failed to autostart instance")
# Operations whose names begin like this can change the verdict of an instance that they do not name.
VERDICT_CHANGERS = ("member-", "group-", "project-", "profile-", "application-", "volume-", "instance-move", "instance-proxy", "instance-start",
                    "instance-copy", "snapshot-copy", "snapshot-restore", "backup-import", "instance-undelete", "vault-restore")


class Failover(typing.NamedTuple):
    instance: tuple
    source: str  # the name of the lost member
    lost_since: float | None  # later writes may be missing; None if the instance was recreated from its image
    time: float


def time_of(event):
    return datetime.datetime.fromisoformat(event["timestamp"]).timestamp()


class Failovers:
    """Reads the failovers of the current step from the cluster's events."""

    def __init__(self, cluster):
        self.cluster, self.last_event, self.recent, self.count, self.fault_times = cluster, 1, [], 0, {}

    def step_starts(self):
        self.recent, self.fault_times = [], {}

    def fault_starts(self, *servers):
        self.fault_times.update(dict.fromkeys(servers, time.time()))

    def poll(self, timeout_s=0.1):
        """Reads the new events, until a stored event is later than this call or no event arrives for `timeout_s`."""
        started = time.time()
        try:
            events = WebSocket.unix(self.cluster[0].socket, f"/1.0/events?type=lifecycle&all-projects=true&since={self.last_event}")
        except (OSError, EOFError, AssertionError) as error:
            raise Unavailable(f"the events cannot be read: {error}") from error
        with contextlib.closing(events), contextlib.suppress(TimeoutError):
            events.sock.settimeout(timeout_s)
            while True:
                self.add(event := json.loads(events.read()[1]))
                if event.keys() >= {"number", "timestamp"} and time_of(event) > started:  # each record that the workload writes causes an event
                    return

    def add(self, event):
        self.last_event, details = event.get("number", self.last_event), event.get("metadata", {})
        context = details.get("context") or {}
        if details.get("action") == "instance-migrated" and "from" in context:
            # An overloaded member can lose its lease without an injected fault.
            happened = time_of(event)
            lease_start = happened - 2 * HEALING_THRESHOLD_S
            silent_since = next((at for server, at in self.fault_times.items() if context["from"] in server.names), lease_start)
            instance = key_of("instance", event["project"], details["source"].partition("?")[0].rpartition("/")[2])
            lost_since = silent_since - int(context["lost_seconds"]) - CLOCK_MARGIN_S if "lost_seconds" in context else None
            self.recent.append(Failover(instance, context["from"], lost_since, happened))
            self.count += 1
            print(f"  {instance} failed over{' WITHOUT AN INJECTED FAULT' * (silent_since == lease_start)}: {context}", flush=True)


def overview(trial):
    return read(trial.cluster.api, "/internal/overview")


def instance_of(row):
    return key_of("instance", row["project"], row["name"])


def protected_instances(inventory):
    shared = {key.name for key, shown in inventory.of("pool").items() if shown["driver"] == "ceph"}
    return {key for key, shown in inventory.of("instance").items() if shown["status"] == "Running"
            and (shown["expanded_config"].get("cluster.healing") or shown["expanded_devices"].get("root", {}).get("pool") in shared)}


def replicated_instances(trial, server):
    """Returns the instances of the server for which the status shows a complete replica."""
    return {instance_of(row) for row in overview(trial)["replicas"] if row["member"] == server.name and row["age_ms"] is not None and not row["why"]}


def promised_failovers(trial, lost):
    """Maps the instances that would fail over from these servers, according to muster, to the time before which all their writes would survive."""
    asked, status, names = time.time(), overview(trial), [server.name for server in lost]
    if "failover" not in status:  # releases without verdicts show only the replicas
        guarded = {key for key in protected_instances(trial.inventory) if "volatile.healing.guarded" in trial.inventory[key]["config"]}
        return dict.fromkeys(replicated_instances(trial, lost[0]) & guarded if len(lost) == 1 else [], 0)
    if len(lost) > 1:
        status = read(trial.cluster.api, f"/internal/what-if?lose={','.join(names)}")
    return {instance_of(row): 0 if row["loss_seconds"] is None else asked - row["loss_seconds"] - CLOCK_MARGIN_S
            for row in status["failover"] if row["member"] in names and row["protected"] and row["possible"]}


def unreported_risks(trial):
    """A protected instance can fail over, or muster reports that the instance cannot."""
    inventory = trial.read_inventory()
    promised = {key for server in trial.cluster.members for key in promised_failovers(trial, [server])}
    late = {instance_of(row) for row in overview(trial)["replicas"] if row["late"]}
    for key in protected_instances(inventory) - promised - late:
        if not any("fail over" in warning["type"] for warning in inventory.warnings_about(key)):
            yield f"{key} is protected and cannot fail over, but neither the status nor a warning says so"


def missing_failovers(trial, lost, promised, may_have_changed):
    """If concurrent operations may have changed the verdicts, a warning about the failover or the start is acceptable."""
    client = next(server for server in trial.cluster.members if server not in lost).client()
    warned = {warning["entity_url"].partition("?")[0] for warning in read(client, "/1.0/warnings?recursion=1&all-projects=true")
              if may_have_changed and warning["status"] != "resolved" and warning["type"] in FAILOVER_WARNINGS}
    for key in promised:
        if not is_replica(key) and f"/1.0/{key.path}" not in warned:
            shown = read(client, key.url())
            if may_have_changed and "cluster.healing" not in shown["expanded_config"]:
                continue
            member = read(client, f"/1.0/cluster/members/{shown['location']}")
            group = trial.inventory[key_of("project", "", key.project)]["config"].get("restricted.cluster.groups")
            if member["url"] in {f"https://{server.address}" for server in lost}:
                yield f"{key} did not fail over, although the status had promised a failover"
            elif group and group not in member["groups"] and not may_have_changed:
                yield f"{key} failed over to {shown['location']}, which its project may not use"
            elif shown["status"] != "Frozen" and not execute(client, key, "true"):
                yield f"{key} failed over, but does not run"


def failovers_despite_shutdown(trial, server):
    trial.failovers.poll()
    return [f"{instance} failed over from {source}, which was shut down on purpose"
            for instance, source, *_ in trial.failovers.recent if source in server.names]
