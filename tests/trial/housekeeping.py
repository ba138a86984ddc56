"""Keeps the objects few and active during a run, and ends a run by restoring a backup and deleting everything."""
import contextlib

from . import uplink
from .checks import failover, instances, leftovers, messages
from .objects import KINDS, TENANTS, is_application, is_vm, key_of
from .operations import applications, cluster, common, disasters, vaults
from .user import NotApplicable, User

LIMITS = (  # a kind, a condition, and the number of such objects that two processor cores carry
    ("instance", is_vm, 1), ("instance", bool, 7), ("profile", is_application, 2),
    ("volume", lambda shown: not shown["used_by"], 4), ("network", lambda shown: not shown["used_by"], 2))


def operator_of(trial, key):
    user = User(trial, trial.step_number, 0)
    user.project, user.is_tenant = key.project or "default", False
    return user


def delete(trial, key):
    user = operator_of(trial, key)
    if key.kind == "profile" and is_application(trial.inventory[key]):
        user.do(applications.delete(user, key))
        return
    if key.kind == "instance" and is_vm(trial.inventory[key]):  # the records of a VM can be read only while the VM runs
        with contextlib.suppress(NotApplicable):
            trial.settle({user.in_state(key, "Running")})
    trial.expect("records", lambda: instances.records(trial, {key}), 0)
    if key.kind == "instance" and trial.inventory[key]["status"] != "Stopped":
        trial.perform_alone(user.change_power(key, "stop"))
    for peer in [peer for peer in trial.inventory.of("peer") if peer.parent == key]:
        user.do(user.delete(peer))
    if key.kind == "group":
        user.do(user.update(key, {"members": []}))
    user.do(user.delete(key))


def delete_surplus(trial):
    for kind, condition, limit in LIMITS:
        keys = [key for key, shown in trial.inventory.of(kind).items() if key in trial.state and condition(shown)]
        for key in sorted(keys, key=lambda key: (trial.inventory[key].get("status") != "Running", key.name[::-1]))[limit:]:
            with contextlib.suppress(NotApplicable):  # the end of the run reports an object that cannot be deleted
                delete(trial, key)


def start_an_instance(trial):
    """Many operations stop an instance first, but most checks need running instances."""
    idle = [key for key, shown in sorted(trial.inventory.of("instance").items()) if key in trial.state and shown["status"] != "Running"]
    if len(idle) > 1:
        key = idle[trial.step_number % len(idle)]
        with contextlib.suppress(NotApplicable):
            operator_of(trial, key).in_state(key, "Running")


def succeeds(trial, check, attempt):
    def problems():
        try:
            trial.read_inventory()
            attempt()
            return []
        except NotApplicable as reason:
            return [str(reason)]
    trial.expect(check, problems)


def restore_backup(trial, key):
    user = operator_of(trial, key)
    user.do(vaults.restore_copy(user, key))
    trial.check_cluster(False)


def finish(trial):
    """Every request here must succeed, because no fault is active and no object is in the way."""
    trial.log("final checks")
    trial.failovers.step_starts()
    trial.check_cluster(True)
    trial.expect("failover verdicts", lambda: failover.unreported_risks(trial))
    trial.expect("messages", trial.refreshing(lambda trial: trial.messages.unreported_harm(0)))
    trial.expect("agreement", trial.messages.disagreements, messages.AFTERMATH_S)
    user = User(trial, 0, 0)
    for tenant in TENANTS:
        trial.perform_alone(user.update(key_of("project", "", tenant), {"config": {"restricted.cluster.groups": None, "limits.instances": None}}))
    running = [key for key, shown in sorted(trial.inventory.of("instance").items()) if key in trial.state and shown["status"] == "Running"]
    for key in running[:1] if trial.inventory.of("vault") else []:
        succeeds(trial, "backups", lambda: restore_backup(trial, key))
    for server in trial.cluster.members:
        trial.perform_alone(user.request("PATCH", f"/1.0?target={server.name}", {"config": {"core.dns_address": "", "cluster.healing_watchdog": ""}}))
    trial.perform_alone(user.request("PATCH", "/1.0", {"config": {"authorization.client.default": ""}}))
    for kind in ("certificate", *reversed(KINDS)):
        for key, shown in trial.inventory.of(kind).items():
            if kind != "member" and not key.parent and not common.is_permanent(key, shown):
                succeeds(trial, "deletion", lambda: key in trial.state and delete(trial, key))
        if kind in ("instance", "volume") and "disasters" in trial.plan.features:
            disasters.delete_offered_replicas(trial)
    if trial.cluster.has_uplink:
        trial.cluster.api.done("DELETE", uplink.URL)
    for server in trial.evacuated & set(trial.cluster.members):
        succeeds(trial, "members", lambda: server in trial.evacuated and user.do(cluster.restore(user, server)))
    trial.expect("leftovers", lambda: leftovers.leftovers(trial))
    trial.expect("leftovers", lambda: leftovers.late_files(trial), leftovers.LATE_FILE_DEADLINE_S)
    trial.expect("messages", trial.messages.unresolved)
    trial.expect("agreement", trial.messages.disagreements)
    trial.expect("messages", trial.messages.unexplained, 0)
    trial.expect("exclusive activity", trial.watch.check, 0)
