"""Operations on storage pools and custom volumes."""
from .. import model
from ..objects import is_vm, route_of, volumes_of
from ..pool_drivers import cluster_config, member_config, prepared_drivers
from ..requests import FAILED, REFUSED, fetch, send
from ..user import Action, operation
from .images import BINARY
from .instances import replace_file, undelete
from .maintenance import require_current_release

VOLUMES = route_of("volume")


@operation("pool-create", "pools", "POST /1.0/storage-pools", weight=2)
def create_pool(user, driver=""):
    key, existing = user.new_key("pool"), {shown["driver"] for shown in user.inventory.of("pool").values()}
    driver = driver or next((name for name in prepared_drivers(user) if name not in existing), "")
    client, body = user.client(key.url()), {"name": key.name, "driver": driver or user.choose("dir", "btrfs", "btrfs")}
    configs = {server.name: member_config(body["driver"], key.name, server) for server in user.trial.cluster.members}

    def perform():
        for name, config in configs.items():
            result = send(client, "POST", key.collection_url(target=name), {**body, "config": config})
            if not result:
                break
        else:
            result = send(client, "POST", key.collection_url(), {**body, "config": cluster_config(driver)})
        return result._replace(outcome=FAILED) if result.outcome == REFUSED else result  # the earlier requests have left a pending pool
    return Action(f"POST {key.collection_url()} {body}", perform, [model.creates(key)], may_stop_halfway=True)


@operation("volume-create", "volumes", f"POST {VOLUMES}", "POST /1.0/storage-pools/*/volumes")
def create_volume(user, pool="", target="", content_type="filesystem"):
    key, target = user.new_key("volume", pool or user.pool()), target or user.server().name
    body = {"name": key.name, "type": "custom", "content_type": content_type, "config": {"size": "8MiB"} if content_type == "block" else {}}
    url = key.collection_url(target=target)
    return user.request("POST", user.choose(url, url.replace("/custom", "")), body, model.creates(key, {"location": target}))


def unused_volume(user):
    return user.need("volume", lambda key, shown: not shown["used_by"] and shown["content_type"] == "filesystem")


@operation("volume-attach", "volumes", "PUT /1.0/instances/*", weight=3)
def attach(user):
    instance = user.instance()
    shown = user.inventory[instance]
    pool = shown["expanded_devices"]["root"]["pool"] if user.chance(0.8) else user.pool()
    wanted = (pool, shown["location"], "block" if is_vm(shown) else "filesystem")
    volume = user.need("volume", lambda key, found: not found["used_by"] and (key.pool, found["location"], found["content_type"]) == wanted,
                       pool=pool, target=wanted[1], content_type=wanted[2])
    name = user.choose("data1", "data2")
    return user.update(instance, {"devices": {name: {"type": "disk", "pool": pool, "source": volume.name, **({} if is_vm(shown) else {"path": f"/{name}"})}}},
                       model.updates(volume, {}))


@operation("volume-detach", "volumes", "PUT /1.0/instances/*")
def detach(user):
    instance = user.need("instance", lambda key, shown: volumes_of(key.project, shown["devices"]), "volume-attach")
    return user.update(instance, {"devices": {"data1": None, "data2": None}})


@operation("volume-dependent", "volumes snapshots", is_exclusive=True)
def follow_instance(user):
    """A dependent volume follows a snapshot, a move, a restore and the deletion of its container. The model knows only the deletion."""
    require_current_release(user)
    instance, api = user.container("Stopped"), user.trial.cluster.api
    location, pool = user.inventory[instance]["location"], user.inventory[instance]["expanded_devices"]["root"]["pool"]
    volume, target, snapshot = user.new_key("volume", pool), user.server(other_than=location).name, user.new_name("snapshot")
    file, disk = volume.url("/files", path="/note"), {"type": "disk", "pool": pool, "source": volume.name, "path": "/dependent", "dependent": "true"}
    user.do(user.update(instance, {"devices": {"data1": None, "data2": None}}))
    contents = []

    def perform():
        if not (result := send(api, "POST", volume.collection_url(target=location), {"name": volume.name})):
            return result
        if not (result := send(api, "PATCH", instance.url(), {"devices": {"dependent": disk}})):
            assert send(api, "DELETE", volume.url())
            return result
        for request in (("POST", file, b"before"), ("POST", instance.url("/snapshots"), {"name": snapshot}), ("POST", file, b"after"),
                        ("POST", instance.url(target=target), {"migration": True}), ("PUT", instance.url(), {"restore": snapshot})):
            result = send(api, *request)
            assert result or (result.outcome == REFUSED and "target=" in request[1]), (request, result)  # the target may be unsuitable
        contents.append(fetch(api, file).body)
        return send(api, "DELETE", instance.url())
    return Action(f"dependent volume {volume} of {instance}", perform, [model.deletes(instance)],
                  verify=lambda: [f"{volume} has {content} after the restore" for content in contents if content != b"before"])


@operation("volume-resize", "volumes", f"PUT {VOLUMES}/*")
def resize(user):
    return user.update(user.need("volume"), {"config": {"size": user.choose("32MiB", "64MiB")}})


@operation("volume-replace-file", "volumes", f"POST {VOLUMES}/*/files", f"DELETE {VOLUMES}/*/files")
def replace_volume_file(user):
    return replace_file(user, user.need("volume", lambda key, shown: shown["content_type"] == "filesystem"))


@operation("volume-copy", "volumes", f"POST {VOLUMES}")
def copy(user):
    source, target = user.need("volume"), user.server().name
    key, shown = user.new_key("volume", user.pool()), user.inventory[source]
    body = {"name": key.name, "content_type": shown["content_type"],
            "source": {"type": "copy", "name": source.name, "pool": source.pool, "location": shown["location"]}}
    return user.request("POST", key.collection_url(target=target), body, model.creates(key, {"location": target}, source, with_snapshots=True))


@operation("volume-move", "volumes", f"POST {VOLUMES}/*", weight=2)
def move(user):
    key = unused_volume(user) if user.chance(0.7) else user.need("volume")
    location = user.inventory[key]["location"]
    target = user.server(other_than=location).name
    return user.request("POST", key.url(target=target), {"name": key.name, "pool": key.pool, "migration": True, "source": {"location": location}},
                        model.updates(key, {"location": target}))


@operation("volume-move-to-pool", "volumes pools", f"POST {VOLUMES}/*")
def move_to_pool(user):
    key = unused_volume(user) if user.chance(0.7) else user.need("volume")
    new = user.new_key("volume", user.need("pool", lambda pool, shown: pool.name != key.pool).name)
    effect = model.renames(key, new)
    return user.request("POST", key.url(), {"name": new.name, "pool": new.pool}, effect._replace(renames=(*effect.renames, (key.pool, new.pool))))


@operation("volume-undelete", "volumes")
def undelete_volume(user):
    return undelete(user, unused_volume(user))


@operation("volume-snapshot-create", "volumes snapshots", f"POST {VOLUMES}/*/snapshots", weight=2)
def create_snapshot(user):
    key = user.need("volume")
    return user.create(key.child("volume-snapshot", user.new_name("snapshot")), source=key)


@operation("volume-snapshot-restore", "volumes snapshots", f"PUT {VOLUMES}/*")
def restore_snapshot(user):
    snapshot = user.need("volume-snapshot")
    return user.request("PUT", snapshot.parent.url(), {"restore": snapshot.name}, model.restores(snapshot.parent, snapshot))


@operation("volume-backup-create", "volumes backups", f"POST {VOLUMES}/*/backups")
def create_backup(user):
    key = user.need("volume")
    return user.create(key.child("volume-backup", user.new_name("backup")), {"volume_only": True}, source=key)


@operation("volume-backup-import", "volumes backups", f"POST {VOLUMES}")
def import_backup(user):
    backup, key = user.need("volume-backup"), user.new_key("volume", user.pool())
    return user.request("POST", key.collection_url(), fetch(user.trial.cluster.api, backup.url("/export")).body,
                        model.creates(key, source=user.trial.state[backup].records), headers={**BINARY, "X-Incus-name": key.name})
