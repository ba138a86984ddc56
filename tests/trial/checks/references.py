"""Checks that every reference between objects resolves, and that a tenant sees nothing of the other tenant."""
import itertools
import random

from ..objects import KINDS, TENANTS, key_of, volumes_of
from ..requests import fetch
from .instances import is_explained


def listed(config, name):
    return filter(None, config.get(name, "").split(","))


def referenced_by(key, shown):
    """Yields the kind and the name of each object to which `shown` refers, except volumes."""
    config = shown.get("config") or {}
    for settings in (config, *(shown.get("devices") or {}).values()):
        for kind, name in (("acl", "security.acls"), ("pool", "pool"), ("group", "restricted.cluster.groups")):
            yield from ((kind, value) for value in listed(settings, name))
        if settings.get("type") == "nic":
            yield "network", settings["network"]
    for kind, field in (("profile", "profiles"), ("member", "members"), ("group", "groups"), ("project", "projects")):
        yield from ((kind, name) for name in shown.get(field) or [] if key.kind != "image")
    for rule in (shown.get("ingress") or []) + (shown.get("egress") or []):
        yield from (("address-set", rule[side][1:]) for side in ("source", "destination") if rule.get(side, "").startswith("$"))
    yield from (("profile", backend["target_address"][1:]) for backend in shown.get("backends") or [] if backend["target_address"].startswith("@"))
    if key.kind in ("instance", "volume"):
        yield "member", shown["location"]
    if key.kind == "alias":
        yield "image", shown["target"]


def dangling_references(inventory):
    yield from (f"{key} exists twice" for key in inventory.duplicates)
    reported = " ".join(warning["last_message"] for warning in inventory.warnings)
    for key, shown in inventory.items():
        if key.kind == "snapshot":  # a snapshot keeps the names of its time
            continue
        for kind, name in referenced_by(key, shown):
            if key_of(kind, key.project, name) not in inventory and not (key.kind == "load-balancer" and name in reported):
                yield f"{key} refers to the {kind} {name}, which does not exist"
        for volume in volumes_of(key.project, shown["expanded_devices"]) if key.kind == "instance" and not is_explained(inventory, key) else []:
            is_on_all_members = volume in inventory and inventory[key_of("pool", key.project, volume.pool)]["driver"] == "cephfs"
            if not is_on_all_members and inventory.get(volume, {}).get("location") != shown["location"]:
                yield f"{key} uses {volume}, which is not on its member"
    urls = {f"/1.0/{key.path}" for key in inventory} | {"", "/1.0"}
    for warning in inventory.warnings:
        if warning["entity_url"].partition("?")[0] not in urls:
            yield f"the warning \"{warning['type']}\" refers to {warning['entity_url']}, which does not exist"


def tenant_leaks(trial):
    """The name of each object begins with its project, so any occurrence of that prefix in an answer is a leak. Tries a sample of the requests."""
    rng = random.Random(trial.step_number)
    lists = [kind.collection.replace("*", "default") for kind in KINDS.values() if kind.parent in ("", "project")] + ["warnings", "operations", "metrics"]
    for (tenant, other), server in zip(itertools.permutations(TENANTS), reversed(trial.cluster.members)):
        queries = ("all-projects=true", f"project={tenant}", f"project={other}")
        for certificate, paths in (("client", lists), ("metrics", ["metrics", "instances"])):
            client = server.client(trial.cluster.certificates[tenant, certificate])
            for url in (f"/1.0/{path}?recursion=1&{query}" for path in paths for query in rng.sample(queries, 1)):
                if f"{other}-".encode() in fetch(client, url, range(200, 500)).body:
                    yield f"the {certificate} certificate of {tenant} sees objects of {other} in {url}"
            for key in trial.inventory:
                if key.project == other and rng.random() < 0.3 and fetch(client, key.url(), range(200, 500)).status not in (403, 404):
                    yield f"the {certificate} certificate of {tenant} may read {key}"
