"""Outages that meet planned work, or that leave a member alive. Each runs alone, and lasts until the protected instances run again."""
import concurrent.futures
import math
import os
import pathlib
import re
import signal
import time

from hosts import run
from reboots import power_on_all, shut_down_server
from volatile_disk import Disk

from .. import harms, model
from ..availability import Condition, Subject
from ..checks import availability
from ..cluster import HEALING_THRESHOLD_S
from ..requests import SUCCEEDED, Result, read, send
from ..user import Action, NotApplicable, operation
from ..workload import read_records
from . import cluster, instances, maintenance

GRACE_S = 25
MAINTENANCE_STEPS = ("check", "evacuate", "command", "reboot", "health", "restore", "replicas")
STEP_TIMEOUT_S = 45
EVENT_TIMEOUT_S = 2  # a member that has just started is slow to send its events
REPLICATED = {"cluster.healing": "replica", "cluster.replicas": "1"}


def outage(name, weight=1):
    return operation(f"outage-{name}", availability.FEATURE, weight=weight, is_exclusive=True)


def members_out_of_service(trial, servers):
    client = next(server for server in trial.cluster.with_witnesses if server.is_running()).client()
    return [f"{server.name} does not return to service" for server in servers if read(client, cluster.member_key(server).url())["status"] != "Online"]


class Outage:
    """Prepares a cluster whose members are all in service, with a replicated container on `owner`."""

    def __init__(self, user, pool=""):
        self.user, self.trial, self.servers = user, user.trial, user.trial.cluster.with_witnesses
        if not availability.is_judged(self.trial):
            raise NotApplicable("a member runs an earlier release")
        for server in list(self.trial.evacuated):
            user.do(cluster.restore(user, server))
        self.trial.expect("members", lambda: members_out_of_service(self.trial, self.servers))
        self.trial.read_inventory()
        self.key = self.replicated_container(pool)
        self.judge = availability.Judge(self.trial)
        if self.key not in self.judge.subjects:
            raise NotApplicable(f"{self.key} has stopped")
        self.owner, self.grace_s, self.started = self.judge.subjects[self.key].owner, None, None
        self.loses_unsynced_data = self.trial.cluster.drops_unsynced_data

    def replicated_container(self, pool):
        def is_suitable(key, shown):
            return (key in availability.protected_containers(self.trial) and shown["expanded_config"]["cluster.healing"] == "replica"
                    and pool in ("", availability.pool_of(shown)))
        config = {**REPLICATED, "cluster.replicas.interval": self.user.choose("1s", "10M")}
        return self.user.need("instance", is_suitable, pool=pool, config=config)

    def replica_member(self):
        """Returns a server with a replica of the container, or another server if the container has no replica."""
        holders = self.judge.subjects[self.key].with_data
        others = [server for server in self.trial.cluster.members if server is not self.owner]
        return self.user.choose(*[server for server in others if server in holders] or others)

    def set_grace(self, grace_s):
        """A build that refuses the key is judged as if it had accepted the key."""
        self.grace_s, value = grace_s, {None: "", math.inf: "never"}.get(grace_s, str(grace_s))
        self.trial.log(f"    cluster.healing_grace={value} {send(self.trial.cluster.api, 'PATCH', '/1.0', {'config': {'cluster.healing_grace': value}})}")

    def strike(self, *servers, kinds=harms.OUTAGE):
        self.trial.failovers.fault_starts(*servers)
        self.trial.messages.outage_starts(kinds, *servers)
        self.trial.has_had_faults, self.started = True, time.time()

    def expect_running(self, cause, conditions, missing_pools=(), **options):
        situation = self.judge.situation(conditions, missing_pools=frozenset(missing_pools), grace_s=self.grace_s)
        self.judge.expect_running(situation, self.started, cause, **options)
        return situation

    def cut_power_for_repair(self, server):
        self.trial.messages.rebooted.append(server)
        server.cut_power()

    def recover(self):
        """Starts the servers that are down, waits for the cluster, and reads the failovers."""
        power_on_all([server for server in self.servers if not server.is_running()])
        self.trial.expect("members", lambda: self.trial.busy_members(is_writing=True))
        self.trial.expect("members", lambda: self.trial.failovers.poll(EVENT_TIMEOUT_S) or [])

    def action(self, text, perform, *effects):
        def perform_and_recover():
            perform()
            self.recover()
            if self.grace_s is not None:
                self.set_grace(None)
            return Result(SUCCEEDED)

        def afterwards():
            self.trial.unchecked |= self.trial.state.keys()
            if self.loses_unsynced_data:
                self.trial.workload.forget_unsynced_records()
        return Action(text, perform_and_recover, [*maintenance.unfreezes_all(self.user), *effects], side_effects=("location",), afterwards=afterwards)


def btrfs_pool(user):
    """Returns a pool with a disk of its own."""
    return user.need("pool", lambda key, shown: shown["status"] == "Created" and shown["driver"] == "btrfs", driver="btrfs").name


class LoopDevice(Disk):
    """The loop device that holds a pool of a server."""

    def __init__(self, server, pool):
        self.device = server.run("findmnt", "--noheadings", "--nofsroot", "--output=SOURCE", f"{server.dir}/storage-pools/{pool}").split()[0]
        name = os.path.basename(pathlib.Path(f"/sys/block/{os.path.basename(self.device)}/loop/backing_file").read_text().strip())
        self.file = f"{server.dir}/disks/{name}"
        assert run("losetup", "--noheadings", "--output=NAME", "--associated", self.file).split() == [self.device], self.file


@outage("missing-disk")
def lose_disk_at_boot(user):
    pool = btrfs_pool(user)
    case, grace_s = Outage(user, pool), user.choose(None, GRACE_S)
    server, file = case.owner, LoopDevice(case.owner, pool).file

    def perform():
        case.set_grace(grace_s)
        case.strike(server, kinds=harms.LOST_DISK)
        server.cut_power()
        os.rename(file, f"{file}.away")
        run("sync", os.path.dirname(file))
        server.power_on()
        case.expect_running("a server has booted without the disk of a pool", {}, [(server, pool)])
        case.cut_power_for_repair(server)
        os.rename(f"{file}.away", file)
        run("sync", os.path.dirname(file))
    return case.action(f"a boot of {server.name} without the disk of {pool}", perform)


@outage("failed-disk")
def fail_disk(user):
    pool = btrfs_pool(user)
    case, grace_s = Outage(user, pool), user.choose(None, GRACE_S)
    server, device, case.loses_unsynced_data = case.owner, LoopDevice(case.owner, pool), True

    def perform():
        case.set_grace(grace_s)
        case.strike(server, kinds=harms.LOST_DISK)
        device.shrink_device()
        situation = case.expect_running("the disk of a pool has failed in a running server", {}, [(server, pool)])
        case.cut_power_for_repair(server)
        repaired = time.time()
        case.recover()
        case.trial.expect(availability.FEATURE, lambda: case.judge.early_failovers(situation, case.started, repaired), 0)
    return case.action(f"a failure of the disk of {pool} on {server.name}", perform)


def boot_without_liblxc(server):
    """The damage is in the server's mount namespace, so the next power cut repairs it."""
    library = re.search(r"liblxc\S* => (\S+)", run("ldd", f"{server.programs}/muster-box"))[1]
    server.boot().replace_file(os.path.realpath(library), "")
    server.power_on()


@outage("broken-host")
def break_host(user):
    case, is_orderly, grace_s = Outage(user), user.chance(0.5), user.choose(None, GRACE_S)
    server = case.owner

    def perform():
        case.set_grace(grace_s)
        case.strike(server, kinds=harms.BROKEN_HOST)
        shut_down_server(server) if is_orderly else server.cut_power()
        boot_without_liblxc(server)
        case.expect_running("a server has booted with a damaged liblxc", {server: Condition.BROKEN})
        case.cut_power_for_repair(server)
    return case.action(f"a boot of {server.name} with a damaged liblxc", perform)


def planned_stop(case, cause, condition, stop, saves_all_records):
    """The owner stops in order, and stays away for longer than the grace time."""
    trial, grace_s = case.trial, case.user.choose(GRACE_S, GRACE_S, GRACE_S, GRACE_S, math.inf)

    def perform():
        case.set_grace(grace_s)
        saved = {key: set(trial.state[key].records.required) - trial.workload.unsynced for key, subject in case.judge.subjects.items()
                 if saves_all_records and subject.owner is case.owner and not subject.is_recreated}
        case.strike(case.owner)
        stopped = case.started
        stop()
        case.started = time.time()
        if grace_s == math.inf:
            time.sleep(GRACE_S)
        situation = case.expect_running(cause, {case.owner: condition})
        case.recover()
        trial.expect(availability.FEATURE, lambda: case.judge.early_failovers(situation, stopped), 0)
        moved = {failover.instance for failover in trial.failovers.recent} & saved.keys()
        trial.expect(availability.FEATURE, lambda: [f"{key} has lost acknowledged records although {cause}" for key in sorted(moved)
                                                    if saved[key] - read_records(trial.cluster.api, key, trial.inventory[key])], 0)
    return case.action(f"{cause}: {case.owner.name}", perform)


@outage("shutdown")
def shut_down_for_good(user):
    case = Outage(user)
    return planned_stop(case, "a server has not returned from muster shutdown", Condition.SHUT_DOWN, lambda: shut_down_server(case.owner), True)


@outage("cluster-shutdown")
def shut_down_cluster(user):
    case = Outage(user)
    coordinator, others = user.choose(*case.servers), [server for server in case.servers if server is not case.owner]

    def stop():
        case.trial.messages.outage_starts(harms.OUTAGE, *others)
        result = coordinator.command("shutdown", "--cluster")
        assert result, f"muster shutdown --cluster {result}"
        for server in case.servers:
            server.power_off()
        power_on_all(others)
    return planned_stop(case, "a server has not returned from muster shutdown --cluster", Condition.SHUT_DOWN, stop, True)


@outage("daemon-stop")
def stop_daemon_for_good(user):
    case, loses_power = Outage(user), user.chance(0.5)
    server = case.owner
    process = f"{server.root}/proc/{read(server.client(), case.key.url('/state'))['pid']}"

    def stop():
        server.kill(signal.SIGTERM)
        if loses_power:
            server.cut_power()
            return
        time.sleep(max(0, case.started + HEALING_THRESHOLD_S + 3 - time.time()))
        if not os.path.exists(process) and time.time() < case.started + GRACE_S - 5:
            case.trial.expect(availability.FEATURE, lambda: [f"{case.key} was stopped before the grace time of its stopped daemon had ended"], 0)
    cause = f"a server has {'lost its power' if loses_power else 'kept running'} after SIGTERM of musterd"
    return planned_stop(case, cause, Condition.DAEMON_STOPPED, stop, False)


class Maintenance:
    """A rolling maintenance whose command waits for `release`, and whose reboots happen in `serve_reboots`."""

    def __init__(self, case, servers, boot=lambda server: server.power_on()):
        self.case, self.servers, self.boot = case, servers, boot
        self.prefix = f"{case.trial.cluster.folder}/maintenance-{case.trial.step_number}"
        for key in list(case.judge.subjects):  # the user has chosen that an evacuation stops these instances
            if case.trial.inventory[key]["expanded_config"].get("cluster.evacuate") == "stop":
                del case.judge.subjects[key]

    def start(self):
        self.case.trial.messages.outage_starts(harms.INTERRUPTED_MAINTENANCE, *self.servers)
        result = self.servers[0].command("maintain", "--members", ",".join(server.name for server in self.servers), "--detach",
                                         "--run", f"sh -c 'until [ -e {self.prefix}.released ]; do sleep 0.2; done'", "--timeout", str(STEP_TIMEOUT_S),
                                         "--reboot", "--reboot-command", f"sh -c 'touch {self.prefix}.reboot-$MUSTER_MEMBER'")
        assert result, f"muster maintain {result}"

    def release(self):
        pathlib.Path(f"{self.prefix}.released").touch()

    def plan(self):
        return next(server for server in self.case.servers if server.is_running()).client().get("/1.0/cluster/maintenance").metadata or {"state": "running"}

    def shut_down_on_request(self):
        """Returns the server that has asked for a reboot, or None."""
        for server in self.servers:
            if server.is_running() and os.path.exists(request := f"{self.prefix}.reboot-{server.name}"):
                os.unlink(request)
                self.case.trial.messages.rebooted.append(server)
                shut_down_server(server)
                return server
        return None

    def serve_reboots(self):
        if server := self.shut_down_on_request():
            self.boot(server)

    def run_until(self, step):
        """Returns at this step or a later step, or when the plan stops. At the step "reboot", the server is off."""
        later = MAINTENANCE_STEPS[MAINTENANCE_STEPS.index(step):] if step and step != "reboot" else ()
        end = time.monotonic() + len(self.servers) * len(MAINTENANCE_STEPS) * STEP_TIMEOUT_S
        while (plan := self.plan())["state"] == "running" and plan.get("step") not in later and time.monotonic() < end:
            if step != "reboot":
                self.serve_reboots()
            elif self.shut_down_on_request():
                break
            time.sleep(0.03)
        self.case.trial.log(f"    the maintenance is {plan['state']} at the step {plan.get('step')} of {plan.get('member')}: {plan.get('message')}")

    def end(self):
        """Does what an operator does in the morning."""
        trial = self.case.trial
        self.case.recover()
        trial.cluster[0].command("maintain", "cancel")

        def restore():
            self.serve_reboots()
            for server in self.servers:
                if members_out_of_service(trial, [server]):
                    trial.log(f"    restore of {server.name} {send(server.client(), 'POST', cluster.member_key(server).url('/state'), {'action': 'restore'})}")
            return members_out_of_service(trial, self.servers)
        trial.expect("members", restore)


@outage("during-maintenance", weight=3)
def lose_server_during_maintenance(user):
    case = Outage(user)
    maintained, other = user.random.sample([case.owner, case.replica_member()], 2)
    lost = user.choose(maintained, other, other, other, *case.trial.cluster.witnesses)
    step, work = user.choose("command", *MAINTENANCE_STEPS), Maintenance(case, [maintained])
    cause = f"{'the member in maintenance' if lost is maintained else 'another member'} was lost during a maintenance"

    def perform():
        if step != "command":
            work.release()
        work.start()
        work.run_until(step)
        case.strike(lost)
        lost.cut_power()
        if lost is not maintained and not maintained.is_running():
            maintained.power_on()
        time.sleep(user.choose(0, 5))
        work.release()
        if lost in case.trial.cluster.members:  # the maintenance may have moved any instance to the lost server
            case.judge.subjects = {key: subject._replace(owner=lost) if subject.owner is maintained and lost in subject.permitted else subject
                                   for key, subject in case.judge.subjects.items()}
        case.expect_running(cause, {lost: Condition.LOST}, meanwhile=work.serve_reboots)
        if lost is other:
            case.trial.expect(availability.FEATURE, lambda: work.serve_reboots() or [
                f"{problem} although {cause}" for problem in members_out_of_service(case.trial, [maintained])])
            case.expect_running(cause, {lost: Condition.LOST}, meanwhile=work.serve_reboots)
        work.end()
    return case.action(f"a power loss of {lost.name} at the step {step} of the maintenance of {maintained.name}", perform)


@outage("broken-update")
def break_host_during_maintenance(user):
    case, broken = Outage(user), []

    def boot(server):
        if broken:
            server.power_on()
            return
        broken.append(server)
        case.strike(server, kinds=harms.BROKEN_HOST)
        boot_without_liblxc(server)
    work = Maintenance(case, [case.replica_member(), case.owner], boot)

    def perform():
        work.release()
        work.start()
        work.run_until(None)
        for server in broken:
            cause, is_done = "an update has damaged the liblxc of a server", server.name in work.plan().get("done", [])
            case.trial.expect(availability.FEATURE, lambda: [f"the maintenance has continued although {cause}"] * is_done, 0)
            case.expect_running(cause, {server: Condition.BROKEN})
            case.cut_power_for_repair(server)
        work.end()
    return case.action("a maintenance whose update damages the first server", perform)


@outage("during-drill")
def lose_server_during_drill(user):
    case, delay_s = Outage(user), user.choose(0.3, 1, 4) * user.random.random()
    lost = user.choose(case.owner, case.owner, case.replica_member())
    caller = user.choose(*(server for server in case.servers if server is not lost))

    def perform():
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            drill = pool.submit(caller.command, "drill", case.key.name, "--project", case.key.project, "--check", "sleep 5")
            time.sleep(delay_s)
            case.strike(lost)
            lost.cut_power()
            case.expect_running("a server was lost during a drill", {lost: Condition.LOST})
            case.recover()
            case.trial.log(f"    the drill {drill.result()}")
    return case.action(f"a power loss of {lost.name} during a drill of {case.key}", perform)


@outage("after-launch")
def lose_server_after_launch(user):
    case, healing = Outage(user), user.choose("recreate", "recreate", "replica")
    trial, server, pool = case.trial, case.owner, user.pool(for_instance=True)
    launches = [instances.launch(user, pool=pool, config={**REPLICATED, "cluster.healing": healing}, target=server.name) for _ in range(user.choose(1, 3))]
    keys = [launch.effects[0].keys[0] for launch in launches]

    def perform():
        trial.finish(trial.start(launches, [0] * len(launches)))
        case.strike(server)
        server.cut_power()
        for launch, key in zip(launches, keys):
            if not launch.result:
                action.effects += [model.creates(key), model.powers(key, *model.ANY_POWER), model.may_delete(key)]
                continue
            action.effects += launch.effects
            if healing == "recreate":
                image = read(case.replica_member().client(), key.url())["config"]["volatile.base_image"]
                case.judge.subjects[key] = Subject(server, pool, True, availability.permitted_servers(trial, key.project),
                                                   availability.servers_with_image(trial, key.project, image))
        case.expect_running("a server was lost right after a launch", {server: Condition.LOST})
    action = case.action(f"a power loss of {server.name} right after the launch of {', '.join(map(str, keys))}", perform)
    return action


@outage("all-servers")
def cut_all_power(user):
    case = Outage(user)
    missing, order = [case.owner] * user.chance(0.25), user.random.sample(case.servers, len(case.servers))

    def perform():
        case.strike(*case.servers)
        for server in order:
            run("ip", "link", "set", server.link, "down")  # no member may notice that another member has lost its power first
        for server in order:
            server.cut_power()
        power_on_all([server for server in order if server not in missing])
        case.started = time.time()
        case.expect_running(f"all servers have lost their power, and {'one has not' if missing else 'all have'} returned",
                            dict.fromkeys(missing, Condition.UNHEARD))
        case.recover()
        case.trial.expect(availability.FEATURE, case.judge.overstated_losses, 0)
    return case.action(f"a power cut of all servers{''.join(f', from which {server.name} does not return' for server in missing)}", perform)
