"""Protection, drills, rolling maintenance, witnesses and planned outages."""
import json
import time

from hosts import Host, run
from reboots import power_on_all, rebooting

from .. import harms, model
from ..checks import failover
from ..cluster import HEALING_THRESHOLD_S
from ..requests import FAILED, SUCCEEDED, Result, read, send
from ..user import Action, NotApplicable, operation
from . import cluster, vaults


def require_current_release(user):
    if user.trial.cluster.is_earlier_release():
        raise NotApplicable("the cluster runs an earlier release")


def unfreezes_all(user):
    return [model.powers(key, "Running", "Frozen", only_from={"Frozen"}) for key in user.inventory.of("instance") if key in user.trial.state]


@operation("instance-protect", "replicas", is_exclusive=True)
def protect(user, key=None):
    require_current_release(user)
    key = key or user.instance("Running")

    def verify():
        is_possible = any(row["possible"] for row in failover.overview(user.trial)["failover"] if failover.instance_of(row) == key)
        return [] if is_possible else [f"{key} cannot fail over after muster protect"]
    return user.command(["protect", key.name, "--project", key.project, "--timeout", "30"], model.redefines(key), may_stop_halfway=True, verify=verify)


def drill_command(user, key, *options):
    """No operation or fault damages a replica, so a drill must not report damage."""
    def afterwards():
        user.trial.expect("drills", lambda: [str(action.result)] if "is damaged" in (action.result.metadata or "") else [], 0)
    action = user.command(["drill", key.name, "--project", key.project, "--check", "true", *options], model.updates(key, {}), afterwards=afterwards)
    return action


@operation("replica-drill", "replicas", "POST /1.0/cluster/drills", weight=2)
def drill_replica(user):
    key = user.instance("Running")
    user.do(protect(user, key))
    return drill_command(user, key)


@operation("vault-drill", "vaults", "POST /1.0/cluster/drills")
def drill_backup(user):
    require_current_release(user)
    key = user.instance()
    return drill_command(user, key, "--vault", vaults.back_up(user, key)[0].name)


@operation("member-maintain", "members", "POST /1.0/cluster/maintenance", "PATCH /1.0/cluster/maintenance", is_exclusive=True)
def maintain(user):
    require_current_release(user)
    trial, server = user.trial, cluster.server_with_instance(user)
    other = user.server(other_than=server.name)
    members = [] if trial.plan.is_ordinary else ["--members", server.name]

    def perform():
        started = time.time()
        with rebooting(trial.cluster) as (options, rebooted):
            done = other.muster("maintain", "--run", "true", *members, "--timeout", "90", "--json", *options, timeout=700)
        trial.messages.rebooted += [one for one in trial.cluster.members if one.name in rebooted]
        if done.returncode == 0:
            return Result(SUCCEEDED)
        assert not trial.plan.is_ordinary and other.command("maintain", "cancel"), done
        trial.messages.allow(harms.EVACUATION | {"maintenance_failed"}, since=started)
        trial.expect("members", trial.busy_members)
        if read(other.client(), cluster.member_key(server).url())["status"] != "Online":
            trial.evacuated.add(server)
        return Result(FAILED, json.loads(done.stdout)["message"])
    return Action(" ".join(["muster maintain --reboot", *members]), perform, unfreezes_all(user), side_effects=("location",), may_stop_halfway=True)


@operation("cluster-shutdown", "members", is_exclusive=True)
def shut_down(user):
    require_current_release(user)
    servers, coordinator = user.trial.cluster.with_witnesses, user.server()

    def perform():
        result = coordinator.command("shutdown", "--cluster")
        assert result, f"muster shutdown --cluster {result}"
        for server in servers:
            server.power_off()
        power_on_all(servers)
        user.trial.expect("members", user.trial.busy_members)
        return result
    return Action("muster shutdown --cluster", perform, unfreezes_all(user),
                  verify=lambda: [problem for server in servers for problem in failover.failovers_despite_shutdown(user.trial, server)])


@operation("failover-suspend", "replicas", "PUT /1.0/cluster/failover", is_exclusive=True)
def suspend_failover(user):
    """Cuts off the server of a protected instance for longer than the threshold. The instance must keep its process."""
    key = user.instance("Running")
    user.do(protect(user, key))
    server = user.trial.cluster.named(user.inventory[key]["location"])
    pid = read(server.client(), key.url("/state"))["pid"]

    def perform():
        if result := server.command("failover", "suspend"):
            user.trial.messages.outage_starts(harms.OUTAGE, server)
            run("ip", "link", "set", server.link, "nomaster")
            time.sleep(HEALING_THRESHOLD_S + 3)
            run("ip", "link", "set", server.link, "master", "hub")
            user.trial.expect("members", user.trial.busy_members)
        server.wait_for_quorum()
        assert server.command("failover", "resume")
        return result
    return Action("muster failover suspend", perform, [model.updates(key, {})],
                  verify=lambda: [] if read(server.client(), key.url("/state"))["pid"] == pid else [f"{key} was fenced while failover was suspended"])


@operation("member-witness", "membership", is_exclusive=True)
def add_and_remove_witness(user):
    require_current_release(user)
    servers = user.trial.cluster

    def perform():
        witness = Host(servers.folder, 100 + user.trial.step_number % 100)
        try:
            token = servers[0].command("token", witness.name).metadata.strip()
            joined = witness.start().wait_ready().muster("join", token, "--witness", "--address", witness.address, timeout=120)
            assert joined.returncode == 0, joined
            user.trial.expect("members", user.trial.busy_members)
            return send(servers.api, "DELETE", f"/1.0/cluster/members/{witness.name}")  # without force, so the witness must hold nothing
        finally:
            witness.power_off()
            witness.lose_data_dir()
    return Action("muster join --witness, and its removal", perform, [])


@operation("server-set-instance-defaults", "", "PATCH /1.0")
def set_instance_defaults(user):
    require_current_release(user)
    return user.request("PATCH", "/1.0", {"config": {"network.hwaddr_pattern": user.choose("", "02:xx:xx:xx:xx:xx"),
                                                     "instances.lxcfs.per_instance": user.choose("", "true")}})


@operation("member-set-watchdog", "members replicas", "PATCH /1.0", is_exclusive=True)
def set_watchdog(user):
    """The test servers share their kernel, so they name a device that does not exist. Fencing must work without the device."""
    require_current_release(user)
    return user.request("PATCH", f"/1.0?target={user.server().name}",
                        {"config": {"cluster.healing_watchdog": "/dev/watchdog31", "cluster.healing_watchdog_timeout": "5"}})
