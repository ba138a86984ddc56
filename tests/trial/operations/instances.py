"""Operations on containers, virtual machines, their snapshots, backups and replicas, and profiles."""
import os

from .. import model
from ..cluster import ROOT_DISK, SERVICE_PORT
from ..objects import TENANTS, is_application, is_vm, key_of, volumes_of
from ..requests import execute, fetch, read
from ..user import Action, operation
from ..workload import ADD_FILES
from .images import BINARY, image_source
from .networks import new_nic

INSTANCE = "/1.0/instances/*"
VM_CONFIG = {"limits.memory": "192MiB", "security.csm": "true", "security.secureboot": "false", "migration.stateful": "true",
             "limits.memory.hotplug": "512MiB", "security.nesting": "false", "smbios11.site": "trial"}
PROFILE_CONFIG = {"limits.processes": "300", "security.syscalls.intercept.mknod": "true", "systemd.credential.note": "two\nlines"}


def protection(user):
    healing = "recreate" if user.has("recreation") and user.chance(0.4) else "replica"
    return {"cluster.healing": healing, "cluster.replicas": user.choose("1", "1", "2"), "cluster.replicas.interval": user.choose("1s", "1s", "10M")}


def new_proxy(user, address="0.0.0.0"):
    return {"type": "proxy", "listen": f"tcp:{address}:{user.choose(8080, 8081)}", "connect": f"tcp:127.0.0.1:{SERVICE_PORT}"}


def plain_profile(user):
    return user.need("profile", lambda key, shown: key.name != "default" and not is_application(shown))


def overcommit(user, body):
    """Gives a new container limits of more than half of a member's memory and of its pool."""
    root = body["devices"]["root"]
    body["config"]["limits.memory"] = f"{os.sysconf('SC_PHYS_PAGES') * os.sysconf('SC_PAGE_SIZE') * 3 // 5 >> 20}MiB"
    root["size"] = "4GiB" if user.inventory[key_of("pool", "", root["pool"])]["driver"] == "dir" else "1200MiB"


@operation("instance-create", "", "POST /1.0/instances", weight=3)
def launch(user, as_vm=False, network=None, pool="", config=None, target=""):
    source, records = image_source(user, as_vm)
    key = user.new_key("instance")
    body = {"name": key.name, "source": source, "start": True, "type": "virtual-machine" if as_vm else "container",
            "config": {}, "devices": {"root": {**ROOT_DISK, "pool": pool or user.pool(for_instance=True)}}}
    if as_vm:
        body["config"].update(VM_CONFIG)
        body["devices"]["root"]["size"] = "160MiB"
        if user.chance(0.5):
            body["devices"]["tpm"] = {"type": "tpm"}
    if network or (user.has("networks") and user.chance(0.85)):
        body["devices"]["eth0"] = new_nic(user, network)
    if user.has("replicas") and user.chance(0.6):
        body["config"].update(protection(user))
    if user.has("overcommit") and not as_vm:
        overcommit(user, body)
    body["config"].update(config or {})
    target = target or (user.server().name if user.chance(0.6) else "")
    return user.request("POST", key.collection_url(target=target), body, model.creates(key, {**body, "location": target}, records),
                        model.powers(key, "Running"), may_stop_halfway=True)


@operation("vm-create", "vms", "POST /1.0/instances", weight=2)
def launch_vm(user):
    return launch(user, as_vm=True)


def register_power_change(action, status, weight):
    operation(f"instance-{action}", "", f"PUT {INSTANCE}/state", weight=weight)(
        lambda user: user.change_power(user.instance(status), action, force=user.chance(0.5)))


for power_change in (("start", "Stopped", 2), ("stop", "Running", 1), ("freeze", "Running", 1), ("unfreeze", "Frozen", 1)):
    register_power_change(*power_change)


@operation("instance-restart", "", f"PUT {INSTANCE}/state", weight=2)
def restart(user):
    key = user.instance("Running")
    action, before = user.change_power(key, "restart", force=user.chance(0.5)), read(user.trial.cluster.api, key.url("/state"))["pid"]
    action.verify = lambda: [f"{key} has kept its process {before}"] if read(user.trial.cluster.api, key.url("/state"))["pid"] == before else []
    return action


@operation("instance-start-all", "", "PUT /1.0/instances", weight=2, is_exclusive=True)
def start_all(user):
    user.instance("Stopped")
    instances = user.existing("instance")
    action = user.request("PUT", f"/1.0/instances?project={user.project}", {"state": {"action": "start"}}, may_stop_halfway=True)
    action.effects = [model.powers(key, "Running", only_from={"Stopped"}) for key in instances]
    action.effects += [model.powers(key, "Running", "Frozen", only_from={"Frozen"}) for key in instances]
    return action


@operation("instance-configure", "", f"PUT {INSTANCE}")
def configure(user):
    name, values = user.choose(("limits.memory", ("64MiB", "128MiB")), ("limits.processes", ("200",)), ("environment.NOTE", ("a b",)),
                               ("cluster.evacuate", ("migrate", "stop")), ("boot.stop.priority", ("1", "5")), ("systemd.credential-binary.key", ("AAE=",)),
                               ("security.syscalls.intercept.sysinfo", ("true",)), ("security.syscalls.intercept.mount", ("true",)),
                               ("security.syscalls.intercept.mount.fuse", ("ext4=fuse2fs",)))
    return user.update(user.container(), {"config": {name: user.choose(None, *values)}})


@operation("instance-add-files", "", f"POST {INSTANCE}/exec")
def add_files(user):
    """Makes copies and moves of the container slow enough to overlap with other operations."""
    key = user.container("Running")
    client = user.client(key.url())
    return Action(f"POST {key.url('/exec')} {ADD_FILES}", lambda: execute(client, key, ADD_FILES), [model.updates(key, {})])


@operation("instance-replace-file", "", f"POST {INSTANCE}/files", f"DELETE {INSTANCE}/files")
def replace_file(user, key=None):
    key = key or user.container()
    url, content = key.url("/files", path="/pushed"), user.random.randbytes(50_000)

    def stored():
        return fetch(user.trial.cluster.api, url, (200, 404))
    push = user.request("POST", url, content, model.updates(key, {}), headers={"X-Incus-type": "file"},
                        verify=lambda: [] if stored().body == content else [f"{url} differs from the pushed file"])
    if user.chance(0.5):
        return push
    user.do(push)
    return user.request("DELETE", url, None, model.updates(key, {}), verify=lambda: [] if stored().status == 404 else [f"{url} was not deleted"])


@operation("instance-proxy", "proxies", f"PUT {INSTANCE}", weight=3)
def set_proxy(user):
    key = user.container()
    address = user.choose("0.0.0.0", user.trial.cluster.named(user.inventory[key]["location"]).host_address)
    return user.update(key, {"devices": {"proxy": None if "proxy" in user.inventory[key]["devices"] else new_proxy(user, address)}})


@operation("instance-copy", "", "POST /1.0/instances")
def copy(user, source=None):
    source, key, with_snapshots = source or user.instance(), user.new_key("instance"), user.chance(0.6)
    name = f"{source.parent.name}/{source.name}" if source.parent else source.name
    target = user.choose("", user.server().name)
    body = {"name": key.name, "type": user.inventory[source.parent or source]["type"],
            "source": {"type": "copy", "source": name, "instance_only": not with_snapshots}}
    placement = [model.updates(key, {"location": target})] if target else []  # the copy is made on the source's member, and then moved
    return user.request("POST", key.collection_url(target=target), body, model.creates(key, source=source, with_snapshots=with_snapshots), *placement)


@operation("instance-refresh", "", "POST /1.0/instances")
def refresh(user):
    source = user.container()
    key = user.in_state(user.need("instance", lambda other, shown: other != source and not is_vm(shown)), "Stopped")
    body = {"name": key.name, "source": {"type": "copy", "source": source.name, "refresh": True, "instance_only": True}}
    return user.request("POST", key.collection_url(), body, model.redefines(key), model.restores(key, source))


@operation("instance-move", "", f"POST {INSTANCE}", weight=3)
def move(user, key=None):
    key = key or user.instance(user.choose("", "", "", "Running", "Frozen"))
    source = user.inventory[key]["location"]
    target = user.server(other_than=source).name

    def may_stay_stopped(state):
        """An instance that an evacuation has stopped in place is not started by a user's move."""
        if any(server.name == source for server in user.trial.evacuated):
            state.change(key, power=state[key].power | {"Stopped"})
    return user.request("POST", key.url(target=target), {"migration": True, "live": user.inventory[key]["status"] != "Stopped"},
                        model.updates(key, {"location": target}), model.Effect((key,), may_stay_stopped),
                        side_effects=("volume location",), may_stop_halfway=True)


def running_vm(user):
    return user.in_state(user.need("instance", lambda key, shown: is_vm(shown), "vm-create"), "Running")


@operation("vm-move", "vms", f"POST {INSTANCE}", weight=3)
def move_vm(user):
    return move(user, running_vm(user))


@operation("vm-stop-stateful", "vms", f"PUT {INSTANCE}/state")
def stop_stateful(user):
    key = running_vm(user)
    return user.request("PUT", key.url("/state"), {"action": "stop", "stateful": True}, model.powers(key, "Stopped"))


@operation("vm-start-stateful", "vms", f"PUT {INSTANCE}/state", weight=2)
def start_stateful(user):
    key = user.need("instance", lambda key, shown: shown["stateful"], "vm-stop-stateful")
    return user.request("PUT", key.url("/state"), {"action": "start", "stateful": True}, model.powers(key, "Running"))


@operation("vm-snapshot-stateful", "vms", f"POST {INSTANCE}/snapshots")
def snapshot_stateful(user):
    key = running_vm(user)
    return user.create(key.child("snapshot", user.new_name("snapshot")), {"stateful": True}, source=key)


@operation("instance-move-to-pool", "pools", f"POST {INSTANCE}", weight=2)
def move_to_pool(user):
    key = user.instance("Stopped")
    root = user.inventory[key]["expanded_devices"]["root"]
    pool = user.need("pool", lambda other, shown: other.name != root["pool"]).name
    return user.request("POST", key.url(), {"migration": True, "pool": pool}, model.updates(key, {"devices": {"root": {**root, "pool": pool}}}))


@operation("instance-move-to-project", "tenants", f"POST {INSTANCE}")
def move_to_project(user):
    user.project, user.is_tenant = "default", False
    key = user.instance("Stopped")
    if user.chance(0.7):
        user.do(user.update(key, {"profiles": ["default"], "devices": dict.fromkeys(user.inventory[key]["devices"].keys() - {"root"})}))
    user.project = user.choose(*TENANTS)
    new = user.new_key("instance")
    # A crashed instance loses its warning in the other project, and stays stopped. An instance that an evacuation has stopped starts at the restore.
    should_run = key in user.trial.state and user.trial.state[key].power != {"Stopped"}
    waits_for_restore = "volatile.evacuate.power" in user.inventory[key]["config"]
    effects = [model.powers(key, "Stopped")] if should_run and not waits_for_restore else []
    # The instance also moves to another member if the project may not use the current member.
    is_restricted = "project-restrict-to-group" in {draw.name for step in user.trial.plan.steps[:user.trial.step_number] for draw in step}
    return user.request("POST", key.url(), {"migration": True, "name": new.name, "project": new.project}, *effects, model.renames(key, new),
                        side_effects=("location",) * is_restricted)


@operation("instance-rebuild", "images", f"POST {INSTANCE}/rebuild")
def rebuild(user):
    key = user.container("Stopped")
    source, records = image_source(user)
    return user.request("POST", key.url("/rebuild"), {"source": source}, model.restores(key, records))


@operation("instance-undelete", "")
def undelete(user, key=None):
    key = key or user.instance("Stopped")
    records, children = user.trial.state[key].records, {child: user.trial.state[child].records for child in user.trial.state.children(key)}
    volumes = volumes_of(key.project, user.inventory[key].get("expanded_devices", {}))
    user.do(user.delete(key))
    # muster records a volume that has gone meanwhile as lost, which the model cannot express.
    return user.command(["undelete", key.name, "--project", key.project], model.creates(key, source=records),
                        *(model.creates(child, source=saved) for child, saved in children.items()),
                        relies_on=frozenset(volumes.keys() & user.inventory.keys()))


@operation("snapshot-create", "snapshots", f"POST {INSTANCE}/snapshots", weight=2)
def create_snapshot(user):
    key = user.instance()
    side_effects = ("volume-snapshot",) if is_vm(user.inventory[key]) else ()  # a VM's snapshot includes its block volumes
    return user.create(key.child("snapshot", user.new_name("snapshot")), source=key, side_effects=side_effects)


@operation("snapshot-restore", "snapshots", f"PUT {INSTANCE}", weight=2)
def restore_snapshot(user):
    snapshot = user.need("snapshot")
    key = snapshot.parent
    return user.request("PUT", key.url(), {"restore": snapshot.name}, model.powers(key, "Running", "Frozen", only_from={"Frozen"}),
                        model.redefines(key), model.restores(key, snapshot), may_stop_halfway=user.inventory[key]["status"] != "Stopped")


@operation("snapshot-copy", "snapshots", "POST /1.0/instances")
def copy_snapshot(user):
    return copy(user, user.need("snapshot"))


@operation("backup-create", "backups", f"POST {INSTANCE}/backups")
def create_backup(user):
    key = user.instance()
    return user.create(key.child("backup", user.new_name("backup")), {"instance_only": True, "compression_algorithm": "zstd"}, source=key)


@operation("backup-import", "backups", "POST /1.0/instances")
def import_backup(user):
    backup, key = user.need("backup"), user.new_key("instance")
    return user.request("POST", key.collection_url(), fetch(user.trial.cluster.api, backup.url("/export")).body,
                        model.creates(key, source=user.trial.state[backup].records), headers={**BINARY, "X-Incus-name": key.name})


@operation("replica-enable", "replicas", f"PUT {INSTANCE}", weight=2)
def enable_replicas(user):
    return user.update(user.instance("Running"), {"config": protection(user)})


def protected_instance(user):
    return user.need("instance", lambda key, shown: "cluster.replicas" in shown["config"], "replica-enable")


@operation("replica-disable", "replicas", f"PUT {INSTANCE}")
def disable_replicas(user):
    return user.update(protected_instance(user), {"config": dict.fromkeys(protection(user))})


@operation("replica-sync", "replicas")
def sync_replicas(user):
    key = protected_instance(user)
    return user.command(["replica", "sync", key.name, "--project", key.project], model.updates(key, {}))


@operation("profile-create", "profiles", "POST /1.0/profiles")
def create_profile(user):
    devices = {"eth0": new_nic(user)} if user.has("networks") and user.chance(0.5) else {}
    return user.create(user.new_key("profile"), {"config": {**PROFILE_CONFIG}, "devices": devices})


@operation("profile-configure", "profiles", "PUT /1.0/profiles/*")
def configure_profile(user):
    config = protection(user) if user.has("replicas") and user.chance(0.5) else {"limits.processes": user.choose("250", None)}
    return user.update(plain_profile(user), {"config": config, "devices": {"eth0": new_nic(user) if user.has("networks") and user.chance(0.5) else None}})


@operation("profile-assign", "profiles", f"PUT {INSTANCE}", weight=2)
def assign_profile(user):
    key, profile = user.container(), plain_profile(user)
    return user.update(key, {"profiles": ["default"] if profile.name in user.inventory[key]["profiles"] else ["default", profile.name]})
