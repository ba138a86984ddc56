"""Operations that test who owns data: released volumes, volumes of the same name, sparse files, and applications with replicas."""
from .. import model
from ..checks.ledger import SPARSE_FILE
from ..objects import is_vm, volumes_of
from ..pool_drivers import prepared_drivers
from ..requests import SUCCEEDED, Result, execute, fetch, read, send
from ..user import Action, operation
from ..workload import is_accessible
from . import applications, vaults
from .instances import protection
from .maintenance import require_current_release

SPARSE_BLOCKS = (0, 8000, 16000)  # of 4 KiB each


class ScratchVolume:
    """A volume that exists only during one operation, so the model does not know the volume."""

    def __init__(self, user, key, member):
        self.api, self.key, self.member = user.trial.cluster.api, key, member

    def create(self, content):
        created = send(self.api, "POST", self.key.collection_url(target=self.member), {"name": self.key.name})
        return created and self.write(content)

    def write(self, content):
        return send(self.api, "POST", self.key.url("/files", path="/note", target=self.member), content)

    def content(self):
        answer = fetch(self.api, self.key.url("/files", path="/note", target=self.member), (200, 404))
        return answer.body if answer.status == 200 else None

    def delete(self):
        """Returns the problems."""
        result = send(self.api, "DELETE", self.key.url(target=self.member))
        return [] if result else [f"the deletion of {self.key} on {self.member} {result}"]

    def device(self, **keys):
        return {"type": "disk", "pool": self.key.pool, "source": self.key.name, "path": "/scratch", **keys}


def container_with_scratch_volume(user):
    require_current_release(user)
    instance = user.container("Stopped")
    user.do(user.update(instance, {"devices": {"data1": None, "data2": None}}))
    shown = user.inventory[instance]
    return instance, ScratchVolume(user, user.new_key("volume", shown["expanded_devices"]["root"]["pool"]), shown["location"])


@operation("volume-release", "volumes snapshots", weight=2, is_exclusive=True)
def release(user):
    """An old configuration of the instance returns after the volume was released. Neither that nor the instance's deletion may change the volume."""
    (instance, volume), server, problems = container_with_scratch_volume(user), user.trial.cluster[0], []
    api, snapshot, vault = volume.api, user.new_name("snapshot"), user.need("vault") if user.has("vaults") else None
    if vault:
        user.do(vaults.select(user, vault, instance))

    def release_volume():
        assert send(api, "PATCH", instance.url(), {"devices": {"scratch": volume.device()}}) and volume.write(b"after")

    def check(event):
        if (content := volume.content()) != b"after":
            problems.append(f"after {event}, the released volume {volume.key} has {content}")

    def perform():
        if not (result := volume.create(b"before")):
            return result
        if not (result := send(api, "PATCH", instance.url(), {"devices": {"scratch": volume.device(dependent="true")}})):
            problems.extend(volume.delete())
            return result
        is_saved = vault and server.command("vault", "run", vault.name)
        send(api, "POST", instance.url("/snapshots"), {"name": snapshot})
        release_volume()
        user.trial.log(f"    restore {send(api, 'PUT', instance.url(), {'restore': snapshot})}")
        check("a snapshot restore")
        is_back = True
        if is_saved:
            release_volume()
            assert send(api, "DELETE", instance.url())
            is_back = server.command("vault", "restore", vault.name, instance.name, "--project", instance.project)
        result = send(api, "DELETE", instance.url()) if is_back else Result(SUCCEEDED)
        check(f"a {'vault' if is_saved else 'snapshot'} restore and the deletion of the instance")
        problems.extend([] if volume.content() is None else volume.delete())
        return result
    return Action(f"release of {volume.key} from {instance}, and a restore from {snapshot}{f' and {vault}' if vault else ''}", perform,
                  [model.deletes(instance)], side_effects=vaults.RESTORED_WITH_INSTANCE if vault else (), verify=lambda: problems)


@operation("volume-namesake", "volumes", is_exclusive=True)
def move_to_namesake(user):
    """The target of a move has another volume of the same name. The move is refused, or the instance keeps its own data."""
    (instance, own), problems = container_with_scratch_volume(user), []
    api, other = own.api, ScratchVolume(user, own.key, user.server(other_than=own.member).name)

    def perform():
        if not (result := own.create(b"own")):
            return result
        has_other = other.create(b"other")
        if has_other and send(api, "PATCH", instance.url(), {"devices": {"scratch": own.device()}}):
            user.trial.log(f"    move {send(api, 'POST', instance.url(target=other.member), {'migration': True})}")
            shown = read(api, instance.url())
            used = own if shown["location"] == own.member else other
            if (contents := (used.content(), other.content())) != (b"own", b"other"):
                problems.append(f"the volume of {instance} and the other volume {own.key} on {other.member} have {contents}")
            del shown["devices"]["scratch"]
            assert send(api, "PUT", instance.url(), shown)
        problems.extend(own.delete() + (other.delete() if has_other else []))
        return result
    return Action(f"move of {instance} to a member with another volume {own.key}", perform, [model.updates(instance, {})],
                  side_effects=("location",), verify=lambda: problems)


def container_on_btrfs(user):
    pool = user.need("pool", lambda key, shown: (shown["driver"], shown["status"]) == ("btrfs", "Created"), driver="btrfs").name
    return user.need("instance", lambda key, shown: not is_vm(shown) and shown["expanded_devices"]["root"]["pool"] == pool, pool=pool)


@operation("instance-punch-hole", "", weight=2, is_exclusive=True)
def punch_hole(user):
    """Frees a block of a sparse file, as the discard of a guest does. The ledger checks the size of every copy of the file."""
    key = user.in_state(container_on_btrfs(user), "Running") if user.has("pools") and not prepared_drivers(user) else user.container("Running")
    if user.has("replicas") and "cluster.replicas" not in user.inventory[key]["expanded_config"]:
        user.do(user.update(key, {"config": protection(user)}))
    api, server = user.trial.cluster.api, user.trial.cluster.named(user.inventory[key]["location"])
    script = " && ".join(f"dd if=/dev/urandom of=/{SPARSE_FILE} bs=4k count=1 seek={block} conv=notrunc" for block in SPARSE_BLOCKS)

    def sync():
        if "cluster.replicas" in user.inventory[key]["expanded_config"]:
            user.trial.log(f"    sync {server.command('replica', 'sync', key.name, '--project', key.project)}")

    def perform():
        if result := execute(api, key, script):
            sync()
            path = f"/proc/{read(api, key.url('/state'))['pid']}/root/{SPARSE_FILE}"
            server.run("fallocate", "--punch-hole", "--offset", str(SPARSE_BLOCKS[1] * 4096), "--length", "4096", path)
            sync()
        return result
    return Action(f"hole in a sparse file of {key}", perform, [model.updates(key, {})])


@operation("application-protect", "applications volumes replicas", "PUT /1.0/profiles/*", weight=2)
def update_protected_application(user):
    """Updates an application whose volume has a replica, which the ledger watches."""
    require_current_release(user)

    def is_stateful(key, shown):
        return shown["config"].get("application.replicas") == "1" and "data" in shown["devices"]
    key = user.need("profile", is_stateful, "application-create", has_volume=True)
    if "cluster.replicas" not in user.inventory[key]["config"]:
        user.do(user.update(key, {"config": {"cluster.replicas": "1", "cluster.replicas.interval": "1s", "cluster.healing": "replica"}}))
    trial = user.trial
    trial.settle()
    volume, = volumes_of(key.project, user.inventory[key]["devices"])
    if volume in trial.state and is_accessible(volume, user.inventory[volume]):
        record = trial.workload.write(trial.cluster.api, volume)
        for replica in user.inventory.of("instance"):
            if replica.project == key.project and replica.name.startswith(f"{key.name}-"):
                trial.log(f"    sync {trial.cluster[0].command('replica', 'sync', replica.name, '--project', key.project)}")
        trial.ledger.watch_newest({record})
    return applications.update(user, key)
