"""Disasters, each followed by what the manual tells an operator to do. They change the model themselves, so that no record is written meanwhile."""
import contextlib
import glob
import json
import os
import re
import signal
import string
import time

from hosts import run

from .. import harms, model
from ..checks import failover
from ..objects import is_application, volumes_of
from ..requests import SUCCEEDED, Result, read, send
from ..user import Action, NotApplicable, operation
from ..workload import is_accessible, read_records
from . import applications
from .cluster import hosted_on, server_with_instance

POOL_ENTRIES = {"containers", "storage-pools", "disks", "trash"}  # of a data directory; they stand for the disks of the pools
QUIET_S = 15  # muster has compared all files and replicas of a server within this time
RECORD_DELAY_S = 4  # a recovery uses the settings that are stored beside the files, a second or two after each change
RECOVERED = ("location", "instance", "snapshot", "backup", "volume", "volume-snapshot", "volume-backup")  # copies from before a failover


def disaster(name):
    return operation(f"disaster-{name}", "disasters", is_exclusive=True)


def strike(trial, keys, *servers):
    trial.failovers.fault_starts(*servers)
    trial.messages.outage_starts(harms.OUTAGE, *servers)
    trial.has_had_faults = True
    trial.unchecked |= keys
    for key in keys:
        model.powers(key, "Running", "Frozen", only_from={"Frozen"}).apply(trial.state)


def open_problems(server, *kinds):
    return [one for one in json.loads(server.command("status", "--json").metadata or "{}").get("problems", []) if one["kind"] in kinds]


def clear_warnings(trial, *kinds):
    for problem in open_problems(trial.cluster[0], *kinds):
        send(trial.cluster.api, "DELETE", f"/1.0/warnings/{problem['warning']}")


def copy_entries(server, entries, to):
    """Copies while musterd and the btrfs pools stand still, as a snapshot of the server's disks would."""
    frozen = [path for _, path, kind, *_ in map(str.split, server.run("cat", "/proc/self/mounts").splitlines())
              if kind == "btrfs" and os.path.dirname(path) == f"{server.dir}/storage-pools"]
    os.kill(server.pid, signal.SIGSTOP)
    try:
        for path in frozen:
            server.run("fsfreeze", "--freeze", path)
        os.mkdir(to)
        for entry in entries(server):
            run("cp", "-a", f"{server.dir}/{entry}", to, check=False, timeout_s=300)  # a helper process may remove a temporary file
    finally:
        for path in frozen:
            server.run("fsfreeze", "--unfreeze", path, check=False)
        os.kill(server.pid, signal.SIGCONT)


def put_entries_back(server, entries, source):
    server.power_off()
    for entry in entries(server):
        run("find", f"{server.dir}/{entry}", "-mindepth", str(int(entry == "disks")), "-delete", timeout_s=300)
    run("cp", "-a", *glob.glob(f"{source}/*"), server.dir, timeout_s=300)
    run("rm", "-rf", source, timeout_s=300)
    run("sync", "--file-system", server.dir, f"{server.dir}/disks")


def write_and_sync(trial, hosted):
    """Writes a record to each disk, and returns the records that have reached a replica."""
    inventory = trial.read_inventory()
    written = {key: trial.workload.write(trial.cluster.api, key) for key in sorted(hosted) if is_accessible(key, inventory[key])}
    replicated = {}
    for key in sorted(key for key in hosted if key.kind == "instance" and int(inventory[key]["expanded_config"].get("cluster.replicas", 0))):
        if trial.cluster[0].command("replica", "sync", key.name, "--project", key.project):
            replicated.update({disk: written.get(disk) for disk in (key, *volumes_of(key.project, inventory[key]["expanded_devices"]))})
    return {key: number for key, number in replicated.items() if number and number not in trial.workload.unanswered}


def choose_newest_copies(trial, stopped):
    """Follows the problems' advice. An operator prefers a newer replica, and gives muster time to find one."""
    quiet_since = started = time.monotonic()
    while time.monotonic() - quiet_since < QUIET_S and time.monotonic() - started < trial.deadline_s:
        time.sleep(2)
        found = open_problems(trial.cluster[0], "replica_is_newer", "files_set_back")
        quiet_since = time.monotonic() if found else quiet_since
        if time.monotonic() - started < QUIET_S:  # protected instances continue by themselves
            continue
        for problem in [one for one in found if one["kind"] == "replica_is_newer"] or found[:1]:
            command = problem["steps"][0]["command"].split()[1:]
            if problem["kind"] == "replica_is_newer":
                url = problem["entity_url"].partition("?")[0]
                send(trial.cluster.api, "PUT", f"{url}/state?project={problem['project']}", {"action": "stop", "force": True})
                command += ["--no-start"] * (url.rpartition("/")[2] in stopped)
            trial.log(f"    muster {' '.join(command)} {trial.cluster[0].command(*command)}")


def must_succeed(trial, text, attempt):
    def problems():
        result = attempt()
        return [] if result else [f"{text} {result}"]
    trial.expect("recovery", problems)


def prepare_for_rejoin(user):
    """A recovered replica no longer belongs to its application, which the model cannot express. Recovered copies count towards the projects' limits."""
    if user.trial.evacuated or any(shown["status"] != "Created" for shown in user.inventory.of("pool").values()):
        raise NotApplicable("a member is out of service, or a pool is pending")
    for key in [key for key, shown in user.inventory.of("profile").items() if is_application(shown)]:
        user.do(applications.delete(user, key))
    for key in [key for key, shown in user.inventory.of("project").items() if "limits.instances" in shown["config"]]:
        user.do(user.update(key, {"config": {"limits.instances": None}}))
    time.sleep(RECORD_DELAY_S)


def rejoin(trial, server, member):
    """Follows "A server that was removed, or left out"."""
    if server.power is None:
        server.boot()
    if server.is_running():
        server.kill(signal.SIGTERM)
    trial.messages.rebooted += [server] * 2  # the others lose the server when it stops, and again after the reset
    server.run(*server.muster_command("reset", "--yes", "--stop-containers"), timeout_s=300)
    server.start().wait_ready(60)
    must_succeed(trial, f"muster join on {server.name}", lambda: (token := member.command("token", server.name, "--replace"))
                 and server.command("join", token.metadata.strip(), "--address", server.address))
    recover_files(trial, server)


def without_kept_replicas(result):
    """muster keeps and names a replica from before an undelete, unless it knows that the replica has no other writes."""
    complaints = result.error.split("; ")[1:]
    return Result(SUCCEEDED) if complaints and all("was recovered or undeleted" in one for one in complaints) else result


def recover_files(trial, server):
    pools = {"pools": [{"name": key.name} for key in trial.inventory.of("pool")]}
    must_succeed(trial, f"the search for files on {server.name}", lambda: send(server.client(), "POST", "/internal/recover/validate", pools))
    must_succeed(trial, f"incus admin recover on {server.name}",
                 lambda: without_kept_replicas(send(server.client(), "POST", "/internal/recover/import", pools)))


def delete_revived_objects(trial):
    """A server that joins again also offers the replicas of instances and volumes that were deleted while it still had them.
    A replica that the records no longer list becomes the volume NAME-replica."""
    for kind in ("instance", "volume"):
        inventory = trial.read_inventory()
        for key, shown in inventory.of(kind).items():
            awaits_promotion = any("awaits the promotion" in warning["type"] for warning in inventory.warnings_about(key))
            is_former_replica = kind == "volume" and key.name.rstrip(string.digits).endswith("-replica")
            if (shown.get("status") == "Error" or awaits_promotion or is_former_replica) and key not in trial.state:
                trial.log(f"    deletion of the revived {key} {send(trial.cluster.api, 'DELETE', key.url())}")


def delete_offered_replicas(trial):
    """After a rejoin, muster keeps the replica that an undeleted instance had under its former id, and offers it once the instance is gone."""
    pools = {"pools": [{"name": key.name} for key in trial.inventory.of("pool")]}
    for server in trial.cluster.members:
        found = send(server.client(), "POST", "/internal/recover/validate", pools)
        if found and found.metadata["UnknownVolumes"] and all(one.get("replica") for one in found.metadata["UnknownVolumes"]):
            trial.log(f"    {server.name} offers {found.metadata['UnknownVolumes']}")
            recover_files(trial, server)
            delete_revived_objects(trial)
            trial.read_inventory()


def start_again(trial, disks):
    """Starts the recovered instances that ran before the disaster, or had crashed."""
    for key in sorted(key for key in disks if key.kind == "instance"):
        should_run = disks[key]["status"] in ("Running", "Frozen") or "Stopped" not in trial.state[key].power
        if should_run and read(trial.cluster.api, key.url())["status"] == "Stopped":
            trial.log(f"    start of {key} {send(trial.cluster.api, 'PUT', key.url('/state'), {'action': 'start'})}")


def is_excluded(trial, server):
    """Waits until the server either has caught up or is refused as an outdated copy."""
    def answer():
        return server.client().get("/1.0/profiles?consistency=strict")
    trial.expect("members", lambda: [] if (said := answer()).status == 200 or b"cannot act as" in said.body else [f"{server.name} answers {said.body}"])
    return answer().status != 200


def register_rollback(name, entries, *, sets_records_back, sets_pools_back):
    @disaster(name)
    def roll_back(user):
        if sets_records_back:
            prepare_for_rejoin(user)
        trial, server = user.trial, server_with_instance(user)
        hosted, replicated = hosted_on(user, server), {}
        restarted = [key for key, shown in sorted(hosted.items()) if shown.get("status") == "Running" and shown["type"] == "container"][:user.choose(0, 1)]

        def perform():
            strike(trial, hosted.keys(), server)
            copied_at, copy = time.time(), f"{server.dir}.copy"
            copy_entries(server, entries, copy)
            trial.expect("members", trial.busy_members)
            for key in restarted:
                send(trial.cluster.api, "PUT", key.url("/state"), {"action": "restart", "force": True})
            replicated.update(write_and_sync(trial, hosted))
            trial.failovers.fault_starts(server)
            put_entries_back(server, entries, copy)
            for key in hosted.keys() - replicated.keys() if sets_pools_back else []:
                trial.state.lose_writes(None, copied_at, [key])
            server.start().wait_ready(60)
            must_rejoin = is_excluded(trial, server)
            if must_rejoin:
                trial.log(f"    {server.name} is excluded, and joins again")
                rejoin(trial, server, next(other for other in trial.cluster.members if other is not server))
            trial.expect("members", trial.busy_members)
            choose_newest_copies(trial, {key.name for key, shown in hosted.items() if shown.get("status") == "Stopped"})
            if must_rejoin:
                delete_revived_objects(trial)
                start_again(trial, hosted)
            clear_warnings(trial, "rolled_back")
            trial.failovers.poll()
            for recreated in (one.instance for one in trial.failovers.recent if one.lost_since is None and one.instance in trial.recreatable):
                replicated.pop(recreated, None)
            return Result(SUCCEEDED)

        def verify():
            trial.settle()
            return [f"{key} lacks the record {number}, which had reached a replica" for key, number in sorted(replicated.items())
                    if is_accessible(key, trial.read_inventory()[key]) and number not in read_records(trial.cluster.api, key, trial.inventory[key])]
        return Action(f"an older copy of {name.removeprefix('older-')} on {server.name}", perform, [], verify=verify,
                      side_effects=RECOVERED if sets_records_back else ("location",))


register_rollback("older-records", lambda server: set(os.listdir(server.dir)) - POOL_ENTRIES, sets_records_back=True, sets_pools_back=False)
register_rollback("older-pools", lambda server: set(os.listdir(server.dir)) & POOL_ENTRIES, sets_records_back=False, sets_pools_back=True)
register_rollback("older-server", lambda server: set(os.listdir(server.dir)), sets_records_back=True, sets_pools_back=True)


def overwrite(path, offset, data):
    with open(path, "r+b") as file:
        file.seek(offset)
        file.write(data)


@disaster("damaged-log")
def damage_log(user):
    trial, server, how = user.trial, user.server(), user.choose("deleted", "zeroed", "overwritten")
    hosted, loses_power = hosted_on(user, server), user.chance(0.5)

    def perform():
        strike(trial, hosted.keys(), server)
        server.power_off() if loses_power else server.kill()
        for path in glob.glob(f"{server.dir}/raft/*.log"):
            if how == "deleted":
                os.remove(path)
            else:
                overwrite(path, 5000, bytes(os.path.getsize(path) - 5000) if how == "zeroed" else b"XXXX")
        server.start().wait_ready(trial.deadline_s)
        trial.expect("members", trial.busy_members)
        trial.expect("messages", lambda: trial.messages.unreported_fault(("raft_log_damaged",), server))
        clear_warnings(trial, "raft_log_damaged")
        trial.failovers.poll()
        return Result(SUCCEEDED)
    return Action(f"the Raft log of {server.name} is {how}", perform, [])


def log_position(server):
    return tuple(map(int, re.search(r"here: .*term (\d+).* index (\d+)", server.command("recover", "--dry-run").metadata).groups()))


@disaster("lost-quorum")
def lose_quorum(user):
    """Follows "A lost quorum". The lost servers are repaired afterwards, and join again with their disks."""
    trial, members = user.trial, user.trial.cluster.members
    prepare_for_rejoin(user)
    user.instance()
    voters = [trial.cluster.named(one["name"]) for one in failover.overview(trial)["members"] if one["role"] in ("leader", "voter")]
    lost = user.random.sample(voters, len(voters) // 2 + 1)
    disks = {key: shown for server in members for key, shown in hosted_on(user, server).items()}

    def perform():
        strike(trial, disks.keys(), *members)
        for server in lost:
            server.cut_power()
        trial.workload.forget_unsynced_records()
        survivors = [server for server in members if server not in lost]
        for server in survivors:
            server.kill(signal.SIGTERM)
        first = max(survivors, key=log_position)
        must_succeed(trial, "muster recover", lambda: first.command("recover", "--confirm-dead", ",".join(server.name for server in lost), "--yes"))
        first.start().wait_ready(60)
        for server in (*(other for other in survivors if other is not first), *lost):
            rejoin(trial, server, first)
        trial.expect("members", trial.busy_members)
        delete_revived_objects(trial)
        start_again(trial, disks)
        for key in trial.inventory.of("vault"):
            trial.log(f"    resumption of {key} {first.command('vault', 'run', key.name)}")
        with contextlib.suppress(failover.Unavailable):
            trial.failovers.poll()
        return Result(SUCCEEDED)
    return Action(f"the loss of the voters {', '.join(server.name for server in lost)}", perform, [], side_effects=RECOVERED)
