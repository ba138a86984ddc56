"""Runs the steps of a plan against a cluster, and checks the cluster after each step."""
import random
import re
import threading
import time

from loopback import BIN

from . import harms, model
from .checks import availability, failover, instances, reachability, references
from .checks.ledger import Ledger
from .checks.messages import Messages
from .checks.processes import ProcessWatch
from .cluster import HEALING_THRESHOLD_S
from .faults import FAULTS
from .objects import Inventory, is_replica, is_vm, volumes_of
from .requests import FAILED, SUCCEEDED, TIMED_OUT, UNKNOWN, Unavailable, read
from .user import OPERATIONS, NotApplicable, User
from .workload import Workload, is_accessible, read_records

OVERLAP_MAX = 4  # the model tries every order of the operations on one object
FULL_CHECK_INTERVAL = 6  # steps
BREACH_S, BREACH_AFTER_FAULT_S = 3, 15  # how long a forbidden connection may be possible
NETWORK_KINDS = {"network", "acl", "address-set", "forward", "load-balancer", "peer", "zone", "record"}


def without_numbers(problem):
    """With --keep-going, a problem is reported for the first object only."""
    return re.sub(r"[0-9a-f]*\d[0-9a-f]*", "", problem)


class CheckFailed(Exception):
    def __init__(self, check, problems):
        super().__init__(f"{check}: " + "\n    ".join(problems[:20]))
        self.check = check


class Trial:
    def __init__(self, plan, cluster, images, deadline_s, keeps_going):
        self.plan, self.cluster, self.images, self.deadline_s, self.keeps_going = plan, cluster, images, deadline_s, keeps_going
        self.workload, self.failovers, self.watch = Workload(self), failover.Failovers(cluster), ProcessWatch()
        self.step_number, self.history, self.failures, self.reported = 0, [], [], set()
        self.reserved_names = set()  # the names of the objects that the current step creates
        self.evacuated = set()  # the servers that the operator has taken out of service
        self.unchecked = set()  # the objects that have changed since their last check
        self.last_seen = {}  # the instances before the step; a rollout can rename a replica that has just failed over
        self.promised = {}  # see failover.promised_failovers
        self.recreatable = set()  # the instances whose users have allowed a failover that starts from the image
        self.dns_servers, self.pending_side_effects, self.incomplete_vms = set(), set(), set()
        self.has_had_faults, self.probed_endpoints, self.breach_limit_s = False, [], BREACH_S
        self.messages, self.ledger = Messages(self), Ledger(self)
        self.state = model.State(model.adopt([], model.definitions_of(self.read_inventory()), time.time()))

    def log(self, text):
        print(f"{time.strftime('%T', time.gmtime())} {text}", flush=True)

    def read_inventory(self):
        self.inventory = Inventory(self.cluster[self.step_number % len(self.cluster.members)].client(), "tenants" in self.plan.features)
        self.cluster.follow_renames(self.inventory)
        self.recreatable |= {key for key, shown in self.inventory.of("instance").items() if shown["expanded_config"].get("cluster.healing") == "recreate"}
        self.messages.observe(self.inventory)
        return self.inventory

    def expect(self, name, check, deadline_s=None):
        """Repeats a check until the check finds no problem. A check that cannot read the cluster always gets the full deadline."""
        last_problem, breached_since = "", None
        started, deadline_s = time.monotonic(), self.deadline_s if deadline_s is None else deadline_s
        while True:
            try:
                problems, limit_s = [problem for problem in check() if without_numbers(problem) not in self.reported], deadline_s
            except Unavailable as error:
                problems, limit_s = [str(error)], self.deadline_s
            waited_s = time.monotonic() - started
            if not problems:
                if waited_s > 5 and last_problem:
                    self.log(f"    the check of {name} held after {waited_s:.0f} s; before that, {last_problem}")
                return
            breached_since = (breached_since or time.monotonic()) if any(isinstance(problem, reachability.Breach) for problem in problems) else None
            if waited_s >= limit_s or (breached_since and time.monotonic() - breached_since > self.breach_limit_s):
                break
            last_problem = problems[0]
            time.sleep(min(0.2 + waited_s / 5, 3))
        if not self.keeps_going or name == "members":
            raise CheckFailed(name, problems)
        self.failures.append(CheckFailed(name, problems))
        self.reported.update(map(without_numbers, problems))
        self.log(f"FAILED {self.failures[-1]}")

    def run_step(self, draws):
        self.step_number += 1
        self.reserved_names, self.promised, self.recreatable = set(), {}, self.recreatable & self.inventory.keys()
        self.last_seen = dict(self.inventory.of("instance"))
        self.failovers.step_starts()
        self.log(f"step {self.step_number}: {' '.join(map(str, draws))}")
        self.messages.step_starts(draws)
        self.ledger.step_starts(draws)
        fault = next((draw for draw in draws if draw.name in FAULTS), None)
        self.breach_limit_s = BREACH_AFTER_FAULT_S if fault else BREACH_S
        actions = self.prepare([draw for draw in draws if draw is not fault])
        rng = random.Random(draws[0].seed)
        roots = model.roots_of(effect for action in actions for effect in action.effects)
        disks = self.with_volumes(self.state.keys() if fault else roots)
        if "vms" in self.plan.features:
            self.settle(set())  # waits for the VMs that the preparation has started
        for key in sorted(disks):
            if is_accessible(key, self.inventory[key]):
                self.workload.write(self.cluster.api, key)
        if fault:
            self.run_with_fault(fault, actions, roots, rng)
        else:
            with self.workload.writing(rng.choice(self.cluster.members), disks):
                self.finish(self.start(actions, [rng.choice((0, 0.02, 0.2)) * rng.random() for _ in actions]))
        self.check_effects(actions, bool(fault))
        self.history.append((fault and fault.name, [(action.name, bool(action.result)) for action in actions]))
        if any(key.kind == "member" for key in roots):
            self.expect("failover verdicts", lambda: failover.unreported_risks(self))
        self.check_cluster(bool(fault) or self.step_number % FULL_CHECK_INTERVAL == 0, any(key.kind in NETWORK_KINDS for key in roots))
        self.expect("replicas", self.ledger.discarded_replicas, 0)
        self.messages.step_ends()
        self.expect("messages", self.messages.unexplained, 0)
        self.expect("messages", self.refreshing(lambda trial: trial.messages.unreported_harm(self.deadline_s)))

    def with_volumes(self, keys):
        known = keys & self.inventory.keys() & self.state.keys()
        return known | ({volume for key in known for volume in volumes_of(key.project, self.inventory[key].get("expanded_devices") or {})} & self.state.keys())

    def prepare(self, draws):
        actions = []
        for draw in draws:
            operation = OPERATIONS[draw.name]
            try:
                action = operation.prepare(User(self, draw.seed, draw.focus))
                assert action.uses_one_of(operation.endpoints), f"{draw.name} does not declare the endpoint of {action.text}"
                if any(len(group) > OVERLAP_MAX for _, group in model.overlapping([*actions, action])):
                    raise NotApplicable("too many operations on one object")
                action.name = draw.name
                actions.append(action)
            except (NotApplicable, Unavailable) as reason:
                self.log(f"  {draw.name} is left out: {reason}")
        for action in [action for action in actions if action.relies_on]:
            changed = model.roots_of(effect for other in actions if other is not action for effect in other.effects)
            if action.relies_on & changed or action.relies_on - self.inventory.keys():
                self.log(f"  {action.name} is left out: another operation changes an object that it relies on")
                actions.remove(action)
        return actions

    def start(self, actions, delays_s):
        errors = []

        def perform(action):
            try:
                action.result = action.perform()
                self.log(f"  {action.name or '(preparation)'}: {action.text} -> {action.result}")
            except Exception as error:
                errors.append(error)
        threads = [threading.Timer(delay_s, perform, (action,)) for action, delay_s in zip(actions, delays_s)]
        for thread in threads:
            thread.daemon = True
            thread.start()
        return threads, errors

    @staticmethod
    def finish(started):
        threads, errors = started
        for thread in threads:
            thread.join()
        for error in errors:
            raise error

    def perform_alone(self, action):
        self.finish(self.start([action], [0]))
        self.check_effects([action], False)

    def run_with_fault(self, draw, actions, roots, rng):
        """Some operations are in progress when the fault begins, and the other operations start during the fault."""
        fault, self.has_had_faults = FAULTS[draw.name], True
        may_change_verdicts = any(action.name.startswith(failover.VERDICT_CHANGERS) for action in actions)
        protected = failover.protected_instances(self.inventory) if fault.causes_failover or fault.is_planned else set()
        located = {key for key in roots & self.inventory.keys() if key.kind in ("instance", "volume")}
        preferred = sorted(protected & located or protected or located)
        server = rng.choice(self.cluster.members)
        if preferred and rng.random() < 0.85:
            server = self.cluster.named(self.inventory[rng.choice(preferred)]["location"])
        servers = [server, *rng.sample([other for other in self.cluster.with_witnesses if other is not server], fault.server_count - 1)]
        judge = availability.judge_of_fault(self, actions) if protected and fault.causes_failover else None
        if protected and fault.causes_failover:
            self.expect("failover verdicts", lambda: failover.unreported_risks(self))
            altered = model.roots_of(effect for action in actions if action.name not in ("instance-restart", "instance-move") for effect in action.effects)
            self.promised = {key: since for key, since in failover.promised_failovers(self, servers).items() if key not in altered}
        with self.workload.writing(rng.choice(self.cluster.members), self.with_volumes(roots | self.promised.keys())):
            started = self.start(actions, [0.5 + rng.choice((-0.5, -0.1, -0.02, 1.5)) * rng.random() for _ in actions])
            time.sleep(0.5)
            self.failovers.fault_starts(*servers)
            self.messages.outage_starts(harms.FAULT_HARMS[draw.name], *servers)
            self.log(f"  {draw.name} on {' and '.join(lost.name for lost in servers)}; promised failovers: {', '.join(map(str, self.promised)) or 'none'}")
            with fault.inject(self.cluster, rng, *servers):
                time.sleep(rng.uniform(2, 5) + (HEALING_THRESHOLD_S if (fault.causes_failover or fault.is_planned) and rng.random() < 0.5 else 0))
                if self.promised:
                    self.expect("failover", lambda: failover.missing_failovers(self, servers, self.promised, may_change_verdicts))
                if judge:
                    judge.expect_failovers(servers, self.failovers.fault_times[server], f"{draw.name} of a server")
                if fault.reported_as:
                    self.expect("messages", lambda: self.messages.unreported_fault(fault.reported_as, server))
            self.log(f"  {draw.name} has ended")
            self.finish(started)
        if self.cluster.drops_unsynced_data and "power" in draw.name:
            self.workload.forget_unsynced_records()
        if fault.is_planned:
            self.expect("failover", lambda: failover.failovers_despite_shutdown(self, server), 0)
        if may_change_verdicts:  # only the loss in the event still counts
            self.promised = {}

    def busy_members(self, is_writing=False):
        for server in self.cluster.with_witnesses:
            if not server.is_running() and server.process.returncode == 1 and "No space left on device" in server.log_text()[-3000:]:
                server.start().wait_ready(60)  # musterd exits if it cannot store its state, and relies on systemd for the restart
            if not server.is_running():
                raise CheckFailed("members", [f"musterd on {server.name} has exited with {server.process.returncode}"])
            status = read(server.client(), "/internal/status")
            yield from (f"{server.name} cannot reach {member['name']}" for member in status["members"] if not member["reachable"])
        status = failover.overview(self)
        yield from (f"{member['name']} is {member['status']}: {member['message']}" for member in status["members"]
                    if member["status"] not in ("Online", "Evacuated") or member["catching_up"])
        for operation in status["operations"]:
            is_command = operation["description"] == "Executing command"
            if not (is_command and (is_writing or any(shown.get("status") == "Frozen" for shown in self.read_inventory().values()))):
                yield f"the operation \"{operation['description']}\" on {operation['member']} does not end"

    def unfinished_creations(self):
        """muster deletes a new instance whose files have not arrived, or that has not reached its member."""
        for key, shown in self.read_inventory().of("instance").items():
            if key not in self.state and ("volatile.move.destination" in shown["config"]
                                          or b"files are not on this member" in self.cluster.api.get(key.url("/files", path="/")).body):
                yield f"{key} is neither complete nor deleted"

    def check_effects(self, actions, had_fault):
        """Checks that successful operations have their effects, that refused operations have none, and that nothing else has changed."""
        self.expect("deadlines", lambda: [f"{action.text} did not end" for action in actions if action.result.outcome == TIMED_OUT], 0)
        uncertain = [action for action in actions if action.result.outcome in (UNKNOWN, TIMED_OUT)
                     or (action.result.outcome == FAILED and (had_fault or action.may_stop_halfway))]
        if had_fault or uncertain:
            self.expect("members", self.busy_members)
        if uncertain:
            self.expect("instances", self.unfinished_creations)
        self.unchecked |= self.with_volumes(model.roots_of(effect for action in actions for effect in action.effects))
        before, entries = self.inventory, {}

        def compare():
            for key, shown in self.read_inventory().items():
                if uncertain and key not in before and not is_replica(key) and not is_vm(shown) and is_accessible(key, shown):
                    read_records(self.cluster.api, key, shown)  # fails until muster has completed or deleted an interrupted copy
            problems = self.compare_with_model(actions, uncertain, entries)
            if problems or had_fault:
                self.failovers.poll()
                problems = self.compare_with_model(actions, uncertain, entries)
            return problems
        self.expect("effects", compare, self.deadline_s if had_fault or uncertain else 0)
        self.state = model.State(entries)
        self.unchecked |= self.inventory.keys() - before.keys()
        # The files of a stopped VM cannot be read, so muster may still delete an interrupted copy later.
        acknowledged = model.roots_of(effect for action in actions if action.result.outcome == SUCCEEDED for effect in action.effects)
        interrupted = model.roots_of(effect for action in uncertain for effect in action.effects)
        candidates = self.incomplete_vms | (self.inventory.keys() - before.keys() - (acknowledged - interrupted) if uncertain else set())
        self.incomplete_vms = candidates & {key for key, shown in self.inventory.of("instance").items() if is_vm(shown) and shown["status"] == "Stopped"}
        # A volume snapshot that was taken with a VM's snapshot is deleted together with the VM's snapshot.
        linked = {key for key, shown in self.inventory.of("volume-snapshot").items() if shown["description"].startswith("Taken with instance snapshot")}
        for key in (self.incomplete_vms | linked) & self.state.keys():
            self.state.change(key, is_optional=True)
        for key in self.state if had_fault else []:  # a paused instance boots after a power cut
            model.powers(key, "Running", "Frozen", only_from={"Frozen"}).apply(self.state)
        if len(actions) == 1 and actions[0].result and actions[0].verify and not had_fault:
            self.expect("effects", actions[0].verify, 0)
        for action in actions:
            if action.afterwards:
                action.afterwards()

    def apply_failovers(self, state):
        for instance, _, lost_since, _ in self.failovers.recent:
            if lost_since is not None:
                attached = volumes_of(instance.project, self.inventory.get(instance, self.last_seen.get(instance, {})).get("expanded_devices", {}))
                state.lose_writes(instance, max(lost_since, self.promised.get(instance, 0)), attached)
            elif instance in self.recreatable and instance in state:
                state.change(instance, records=model.Records(), has_failed_over=True)
                for snapshot in (child for child in state.children(instance) if child.kind == "snapshot"):
                    state.change(snapshot, is_optional=True)
        return state

    def compare_with_model(self, actions, uncertain, entries):
        """Returns the differences to the closest possible state, and stores the next state in `entries`."""
        effective = [action for action in actions if action.result or action in uncertain]
        renamed = [pair for action in effective for effect in action.effects for pair in effect.renames]
        side_effects = {name for action in effective for name in action.side_effects} | self.pending_side_effects
        observed, initial = model.definitions_of(self.inventory), self.apply_failovers(model.State(self.state, self.state.in_flight))
        groups = model.overlapping(effective)
        untouched = {key.parent or key for key in (*initial, *observed)}.difference(*(roots for roots, _ in groups))
        problems = []
        entries.clear()
        for roots, group in (*groups, (untouched, [])):
            part, seen = ({key: value for key, value in whole.items() if (key.parent or key) in roots} for whole in (initial, observed))
            states = model.possible_states(model.State(part, initial.in_flight), [action.effects for action in group if action.result],
                                           [action.effects for action in group if not action.result])
            states = [model.with_consequences(self.apply_failovers(state), observed, renamed) for state in states]
            found = [model.differences(state, seen, renamed, side_effects) for state in states]
            problems += min(found, key=len)
            entries.update(model.adopt([state for state, differences in zip(states, found) if not differences] or states, seen, time.time()))
        return problems

    def settle(self, keys=None):
        """Waits until the instances are in their expected states. Without `keys`, also waits for the applications."""
        def check(trial):
            vms = {key for key, shown in trial.inventory.of("instance").items() if is_vm(shown)}
            return instances.power_states(self, (keys or set()) | (vms & self.unchecked))
        self.expect("instances", self.refreshing(check), self.deadline_s * (3 if "vms" in self.plan.features else 1))
        if keys is None:
            self.expect("applications", self.refreshing(instances.applications))

    def refreshing(self, check):
        """Returns a check that reads the objects and the failovers again before each repetition."""
        calls = []

        def repeat():
            if calls:
                self.failovers.poll()
                self.read_inventory()
                self.apply_failovers(self.state)
            calls.append(None)
            return check(self)
        return repeat

    def check_cluster(self, is_full, has_network_changed=False):
        """Checks the objects that were changed since the last check or, with `is_full`, all objects."""
        keys, is_upgrading = set(self.state) if is_full else self.unchecked, any(server.programs != BIN for server in self.cluster.members)
        self.settle(keys)
        self.expect("records", self.refreshing(lambda trial: instances.records(trial, keys)), 3)
        self.expect("limits", self.refreshing(lambda trial: instances.kernel_state(trial, keys)))
        self.unchecked = set()
        self.expect("references", self.refreshing(lambda trial: references.dangling_references(trial.inventory)))
        if is_full:
            self.expect("members", self.busy_members)
            self.expect("applications", self.refreshing(instances.applications))
        if is_full and not is_upgrading:
            self.expect("space", self.ledger.inflated_copies, 0)
        self.expect("exclusive activity", self.watch.check, 0)
        if is_upgrading:  # the last release has known faults in the remaining checks
            return
        if is_full and "tenants" in self.plan.features:
            self.expect("tenants", lambda: references.tenant_leaks(self), 0)
        endpoints = list(reachability.endpoints_of(self.inventory))
        if is_full or has_network_changed or endpoints != self.probed_endpoints:
            self.expect("reachability", self.refreshing(reachability.connections))
            self.expect("routes", self.refreshing(reachability.announced_routes))
            self.expect("zones", self.refreshing(reachability.zones))
            self.probed_endpoints = endpoints
