"""Judges availability from the users' configuration, the members' disks and the trial's own faults. Never asks for muster's verdict."""
import math
import os
import time

from loopback import BIN

from ..availability import ANSWERING, Condition, Situation, Subject
from ..cluster import HEALING_THRESHOLD_S
from ..model import roots_of
from ..objects import is_vm, key_of, volumes_of
from ..requests import Unavailable, execute, read
from .failover import overview
from .ledger import records_in_replicas

FEATURE = "availability"
READABLE_DRIVERS = ("dir", "btrfs")  # the replicas in these pools are directories
PROBE = "echo >/probe && sync /probe"  # an instance on a failed disk can still run commands from the cache
CLOCK_MARGIN_S, LOSS_MARGIN_S = 2, 60
FAR_REACHING = ("member-evacuate", "member-restore", "member-rename", "group-")  # operations that affect instances which they do not name


def is_judged(trial):
    return FEATURE in trial.plan.features and all(server.programs == BIN for server in trial.cluster.members)


def pool_of(shown):
    return shown["expanded_devices"]["root"]["pool"]


def has_portable_devices(inventory, key, shown):
    """Returns whether the instance's volumes can follow it, and whether its proxy device can listen on every member."""
    volumes = volumes_of(key.project, shown["expanded_devices"])
    if volumes and shown["expanded_config"]["cluster.healing"] == "recreate":
        return False
    if any(volume.pool != pool_of(shown) or len(inventory.get(volume, {}).get("used_by") or []) != 1 for volume in volumes):
        return False
    listens = {other: device["listen"] for other, found in inventory.items() if other.kind in ("instance", "profile")
               for device in (found.get("expanded_devices") or found["devices"]).values() if device["type"] == "proxy"}
    own = listens.pop(key, None)
    return not own or (own.startswith("tcp:0.0.0.0:") and all(own.rpartition(":")[2] != other.rpartition(":")[2] for other in listens.values()))


def permitted_servers(trial, project):
    group = trial.inventory[key_of("project", "", project)]["config"].get("restricted.cluster.groups")
    return frozenset(server for server in trial.cluster.members if not group or group in trial.inventory[key_of("member", "", server.name)]["groups"])


def servers_with_image(trial, project, fingerprint):
    if key_of("image", project, fingerprint) not in trial.inventory:
        return frozenset()
    return frozenset(server for server in trial.cluster.members if os.path.exists(f"{server.dir}/images/{fingerprint}"))


def protected_containers(trial):
    """Returns the running containers whose protection the judge can follow."""
    inventory = trial.inventory
    return {key: shown for key, shown in inventory.of("instance").items()
            if key in trial.state and shown["status"] == "Running" and not is_vm(shown) and shown["expanded_config"].get("cluster.healing")
            and inventory[key_of("pool", "", pool_of(shown))]["driver"] in READABLE_DRIVERS and has_portable_devices(inventory, key, shown)}


class Judge:
    """Surveys the protected instances before an outage. No other thread may write records during the survey."""

    def __init__(self, trial):
        self.trial, self.subjects, self.markers, self.surveyed = trial, {}, {}, time.time()
        trial.read_inventory()
        for key, shown in sorted(protected_containers(trial).items()):
            self.add(key, shown)
        trial.expect(FEATURE, self.missing_replicas)
        names = {member["name"] for member in overview(trial)["members"] if member["role"] in ("leader", "voter")}
        self.voters = frozenset(server for server in trial.cluster.with_witnesses if server.name in names)

    def add(self, key, shown):
        """A new record on each disk shows which replicas are current."""
        trial, config = self.trial, shown["expanded_config"]
        is_recreated = config["cluster.healing"] == "recreate"
        with_image = servers_with_image(trial, key.project, config.get("volatile.base_image", "")) if is_recreated else frozenset()
        self.subjects[key] = Subject(trial.cluster.named(shown["location"]), pool_of(shown), is_recreated, permitted_servers(trial, key.project), with_image)
        if not is_recreated and int(config.get("cluster.replicas", 0)):
            markers = {trial.workload.write(trial.cluster.api, disk) for disk in (key, *volumes_of(key.project, shown["expanded_devices"]))}
            if not markers & trial.workload.unanswered:
                self.markers[key] = markers

    def servers_with_replica(self, key):
        return frozenset(server for server in self.trial.cluster.members if server.power and server is not self.subjects[key].owner
                         and self.markers[key] <= records_in_replicas(f"{server.root}{server.dir}/storage-pools/{self.subjects[key].pool}"))

    def missing_replicas(self):
        """The trial's pools are nearly empty, so every member in service has room for a replica."""
        for key in self.markers:
            subject = self.subjects[key]
            if not self.servers_with_replica(key) & subject.permitted:
                self.trial.log(f"    sync of {key} {subject.owner.command('replica', 'sync', key.name, '--project', key.project)}")
            holders, eligible = self.servers_with_replica(key), subject.permitted - {subject.owner} - self.trial.evacuated
            self.subjects[key] = subject._replace(with_data=holders | {subject.owner})
            if eligible and not holders & subject.permitted:
                yield f"{key} has no current replica on a member that can run it, although such a member is in service and has room"

    def situation(self, conditions, **facts):
        return Situation(HEALING_THRESHOLD_S, self.voters, conditions, **facts)

    def expect_running(self, situation, started, cause, meanwhile=lambda: None):
        """Waits until every instance runs that the rule covers. `started` is the start of the outage, and `cause` describes the outage."""
        trial = self.trial
        due = {key: due_s for key, subject in self.subjects.items() if (due_s := situation.due_s(subject)) < math.inf}
        displaced = [f"{key} after {due_s:.0f} s" for key, due_s in due.items() if due_s]
        trial.log(f"    {cause}; {len(due)} of {len(self.subjects)} protected instances must run; due elsewhere: {', '.join(displaced) or 'none'}")
        reasons = {}

        def problems():
            meanwhile()
            for key in due:
                reason = self.why_down(key, situation)
                if reason != reasons.get(key, ""):
                    trial.log(f"    after {time.time() - started:.0f} s, {key} {reason or 'runs'}")
                reasons[key] = reason
                if reason:
                    yield f"{key} does not run although the rule of availability covers it: {cause}"
        trial.expect(FEATURE, problems, max(0, started + max(due.values(), default=0) - time.time()) + trial.deadline_s / 2)

    def why_down(self, key, situation):
        """Returns an empty text if the instance runs and can write to its disk."""
        reachable = [server for server in self.trial.cluster.with_witnesses if situation.condition_of(server) in ANSWERING and server.is_running()]
        try:
            location = read(reachable[0].client(), key.url())["location"]
        except Unavailable as error:
            return f"cannot be read: {error}"
        owner = next((server for server in reachable if location in server.names), None)
        if not owner:
            return f"is on {location}, which is down"
        result = execute(owner.client(), key, PROBE, timeout_s=10)
        return "" if result else f"is on {location}, where a command {result}"

    def early_failovers(self, situation, started, ended=math.inf):
        for failover in (failover for failover in self.trial.failovers.recent if failover.time < ended):
            subject = self.subjects.get(failover.instance)
            if subject and failover.source in subject.owner.names and failover.time - started < situation.earliest_failover_s(subject) - CLOCK_MARGIN_S:
                yield (f"{failover.instance} failed over after {failover.time - started:.0f} s, but had to wait for "
                       f"{situation.earliest_failover_s(subject)} s")

    def overstated_losses(self):
        """The replicas were current at the survey. Time in which no server had power is no loss."""
        return [f"the failover of {failover.instance} announces a loss from {self.surveyed - failover.lost_since:.0f} s before its last sync"
                for failover in self.trial.failovers.recent
                if failover.instance in self.markers and failover.lost_since and failover.lost_since < self.surveyed - LOSS_MARGIN_S]

    def expect_failovers(self, servers, started, cause):
        """Judges the sudden loss of the servers."""
        self.expect_running(self.situation(dict.fromkeys(servers, Condition.LOST)), started, cause)


def judge_of_fault(trial, actions):
    """Returns a judge for the instances that the concurrent operations leave alone, or None if these operations may affect any instance."""
    if not is_judged(trial) or any(action.name.startswith(FAR_REACHING) for action in actions):
        return None
    judge = Judge(trial)
    touched = roots_of(effect for action in actions if action.name != "instance-restart" for effect in action.effects)
    for key in list(judge.subjects):
        shown = trial.inventory[key]
        used = {*trial.with_volumes({key}), *(key_of("profile", key.project, name) for name in shown["profiles"]), key_of("project", "", key.project),
                key_of("image", key.project, shown["config"].get("volatile.base_image", ""))}
        may_get_rival = actions and ("proxy" in shown["expanded_devices"] or any(volumes_of(key.project, shown["expanded_devices"])))
        if used & touched or may_get_rival:  # a copy of any instance or backup may use the same port or volume
            del judge.subjects[key]
    return judge
