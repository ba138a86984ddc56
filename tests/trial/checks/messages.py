"""Checks that the harm which the trial causes is reported and resolved, that nothing else is, and that status, metrics and messages agree."""
import collections
import math
import re
import time

from loopback import BIN

from .. import harms
from ..cluster import HEALING_THRESHOLD_S
from ..images import CRASHING_VERSION
from ..inbox import Inbox
from ..objects import volumes_of
from ..requests import fetch, read
from .failover import overview

RECORDS_LEVEL = 12  # from this level on, messages have a kind
AFTERMATH_S = 180  # muster holds the consequences of an outage back for two minutes
STOPPED_S = 60  # an instance that should run has suffered lasting harm after this time
UNSTABLE_OUTAGES = 3  # after so many outages, a member counts as unstable for ten minutes
GAUGE = re.compile(r"^muster_problems\{(.*)\} (\d+)$", re.MULTILINE)


class Messages:
    """Derives its expectations from the steps of the run and from the model, never from muster's warnings."""

    def __init__(self, trial):
        self.trial, self.inbox = trial, None
        self.causes = []  # the kinds, the servers that were hit, and the start and the end of the time in which these kinds may be reported
        self.failovers, self.stopped_since = [], {}
        self.rebooted = []  # the servers that a maintenance has rebooted; each reboot counts towards member_unstable
        for feature in trial.plan.features:
            self.allow(harms.FEATURE_HARMS.get(feature, set()))

    def allow(self, kinds, servers=(), since=None):
        self.causes.append({"kinds": kinds, "servers": servers, "start": since or time.time(), "end": math.inf})

    def step_starts(self, draws):
        cluster = self.trial.cluster
        if not self.inbox and all(server.programs == BIN for server in cluster.members) and read(cluster.api, "/internal/status")["level"] >= RECORDS_LEVEL:
            self.inbox = Inbox()
            cluster.api.done("PATCH", "/1.0", {"config": self.inbox.config})
        for draw in draws:
            self.allow(harms.OPERATION_HARMS.get(draw.name, set()))

    def outage_starts(self, kinds, *servers):
        self.allow(kinds, servers)

    def step_ends(self):
        """Ends the outages, and records the harm that the model shows."""
        trial, now = self.trial, time.time()
        for failover in [] if trial.plan.is_ordinary else trial.failovers.recent:  # an overloaded member can lose its lease without a fault
            servers = [server for server in trial.cluster.hosts if failover.source in server.names and server not in trial.failovers.fault_times]
            if servers:
                self.allow(harms.OUTAGE, servers, failover.time - 2 * HEALING_THRESHOLD_S)
        for cause in self.causes:
            if cause["servers"]:
                cause["end"] = min(cause["end"], now + AFTERMATH_S)
        self.failovers += [(failover, now) for failover in trial.failovers.recent if self.inbox]
        self.failovers = [(failover, at) for failover, at in self.failovers if failover.instance in trial.state]
        evacuated = {server.name for server in trial.evacuated}
        self.stopped_since = {key: self.stopped_since.get(key, now) for key, shown in trial.inventory.of("instance").items()
                              if key in trial.state and key.project == "default" and "Stopped" not in trial.state[key].power
                              and shown["status"] in ("Stopped", "Error") and shown["location"] not in evacuated}

    def observe(self, inventory):
        """Allows the consequences of what users have configured."""
        if self.trial.plan.is_ordinary:
            return
        allowed, kinds = {kind for cause in self.causes if not cause["servers"] for kind in cause["kinds"]}, set()
        if any(shown["config"].get("environment.VERSION") == CRASHING_VERSION for shown in inventory.of("profile").values()):
            kinds |= harms.CRASHING_APPLICATION
        for key, shown in inventory.of("instance").items():
            if "cluster.healing" in shown["expanded_config"] and any(volumes_of(key.project, shown["expanded_devices"])):
                kinds.add("failover_impossible")  # the volume may be shared, or in another pool
            if shown["expanded_config"].get("cluster.healing") == "recreate" and "snapshots" in self.trial.plan.features:
                kinds.add("failover_impossible")  # an instance with snapshots is not recreated
        if kinds - allowed:
            self.allow(kinds)

    def unstable_names(self):
        outages = collections.Counter(server for cause in self.causes if cause["kinds"] >= harms.OUTAGE for server in cause["servers"])
        outages.update(self.rebooted)
        return {name for server, count in outages.items() if count >= UNSTABLE_OUTAGES for name in server.names}

    def has_cause(self, message):
        if message.kind == "member_unstable":
            return message.names(*self.unstable_names())

        def explains(cause):
            is_about_server = message.kind != "member_down" or any(message.names(*server.names) for server in cause["servers"])
            return message.kind in cause["kinds"] and cause["start"] <= message.arrived <= cause["end"] and is_about_server
        return any(map(explains, self.causes))

    def unexplained(self):
        if not self.inbox:
            return
        yield from (f"no fault or operation explains the message {message}" for message in self.inbox.openings() if not self.has_cause(message))
        opened = set()
        for message in list(self.inbox.messages):
            # A member that was cut off could not send the opening.
            if message.status == "resolved" and message.id not in opened and (message.kind != "no_quorum" or not self.has_cause(message)):
                yield f"a problem that was never reported is resolved: {message}"
            opened.add(message.id)

    def unreported_fault(self, kinds, server):
        if not server.is_running():  # musterd exits on a completely full disk, possibly before a survey has seen that disk
            kinds = {*kinds, "member_down"}
        if self.inbox and not any(message.kind in kinds and message.names(*server.names) for message in self.inbox.unresolved()):
            yield f"no open message of the kind {' or '.join(sorted(kinds))} names {server.name}"

    def unreported_harm(self, age_s):
        """Lists the failovers that are at least `age_s` old, and the instances that stay stopped, without a message."""
        if not self.inbox:
            return
        for failover, seen in self.failovers:
            if time.time() - seen >= age_s and not any(message.kind in ("member_down", "failed_over") and message.names(failover.instance.name)
                                                       and message.arrived >= failover.time for message in self.inbox.openings()):
                yield f"no message reports that {failover.instance} failed over from {failover.source}"
        for key, since in self.stopped_since.items():
            is_stopped = self.trial.inventory.get(key, {}).get("status") in ("Stopped", "Error")
            if is_stopped and time.time() - since >= STOPPED_S and not any(message.names(key.name) for message in self.inbox.unresolved()):
                yield f"{key} should run and has been stopped for a minute, but no open message names it"

    def disagreements(self):
        if not self.inbox:
            return
        problems = overview(self.trial)["problems"]
        counted = collections.Counter((one["kind"], one["fixer"], str(one["degrades"]).lower()) for one in problems)
        for server in self.trial.cluster.members:
            gauges = collections.Counter()
            for text, value in GAUGE.findall(fetch(server.client(), "/1.0/metrics").body.decode()):
                labels = dict(re.findall(r'(\w+)="([^"]*)"', text))
                gauges[labels["kind"], labels["fixer"], labels["degrades"]] = int(value)
            if gauges != counted:
                yield f"the metrics of {server.name} count {dict(gauges)}, but the status has {dict(counted)}"
        shown, told = {one["kind"] for one in problems if one["degrades"]}, {message.kind for message in self.inbox.unresolved()}
        # The message about an outage also reports its failovers, and is resolved when the member is back.
        yield from (f"the status has a problem of the kind {kind}, but no message is open" for kind in shown - told - {"failed_over"})
        # A message stays open if its problem lasts, but has passed to a restricted project.
        shown |= {one["kind"] for one in problems if one["fixer"] == "project"}
        yield from (f"the status lacks the problem of the open message {message}" for message in self.inbox.unresolved() if message.kind not in shown)

    def unresolved(self):
        """After everything is deleted, only the record of a member's recent failures may remain."""
        return [f"the message is never resolved: {message}" for message in (self.inbox.unresolved() if self.inbox else []) if message.kind != "member_unstable"]
