"""Edits, renames and deletes the kinds of objects that need no special treatment."""
from .. import model
from ..objects import PROJECTS, is_application, route_of
from ..user import operation

ALL = ("edit", "rename", "delete")
VERBS = {  # the features and the verbs of each kind
    "member": ("members", ("edit", "rename")),
    "group": ("groups", ALL),
    "certificate": ("tenants", ("edit", "delete")),
    "project": ("tenants", ALL),
    "pool": ("pools", ("edit", "delete")),
    "image": ("images", ("edit", "delete")),
    "alias": ("images", ALL),
    "profile": ("profiles", ALL),
    "network": ("networks", ("edit", "delete")),
    "acl": ("networks acls", ALL),
    "address-set": ("networks acls", ALL),
    "forward": ("networks forwards", ("edit", "delete")),
    "load-balancer": ("networks forwards", ("edit", "delete")),
    "peer": ("networks peers", ("edit", "delete")),
    "zone": ("zones", ("edit", "delete")),
    "record": ("zones", ("edit", "delete")),
    "volume": ("volumes", ALL),
    "volume-snapshot": ("volumes snapshots", ALL),
    "volume-backup": ("volumes backups", ("rename", "delete")),
    "instance": ("", ALL),
    "snapshot": ("snapshots", ALL),
    "backup": ("backups", ("rename", "delete")),
    "vault": ("vaults", ("delete",)),
}


def is_permanent(key, shown):
    """Returns whether the trial needs the object until the end of the run."""
    return key.name in PROJECTS or (key.kind == "certificate" and not shown["name"].startswith("certificate"))


def disposable(user, kind):
    """Returns an object to rename or delete. The object is often in use, so that muster must refuse the request or follow the change."""
    if kind == "instance":
        return user.instance("Stopped" if user.chance(0.9) else "")
    may_be_used = user.chance(0.4)
    return user.need(kind, lambda key, shown: not is_permanent(key, shown) and (may_be_used or not (shown.get("used_by") or shown.get("members")))
                     and not (kind == "profile" and is_application(shown)))


def edit(user, kind):
    key, text = user.need(kind), f"edit {user.random.randrange(10_000)} " + user.choose("", "Grüße", "'a' \"b\" $c; d")
    if kind.endswith("snapshot"):
        changes = {"expires_at": f"{user.random.randrange(2100, 2200)}-01-01T00:00:00Z"}
    else:
        changes = {"properties": {"note": text}} if kind == "image" else {"description": text}
    if kind == "acl":  # as in Incus, a PATCH replaces the rules
        changes.update({direction: user.inventory[key][direction] for direction in ("ingress", "egress")})
    return user.update(key, changes) if user.chance(0.5) else user.request("PATCH", key.url(), changes, model.updates(key, changes))


def register(kind, features, verbs):
    route = f"{route_of(kind)}/*"
    if "edit" in verbs:
        operation(f"{kind}-edit", features, f"PUT {route}", f"PATCH {route}")(lambda user: edit(user, kind))
    if "rename" in verbs:
        operation(f"{kind}-rename", features, f"POST {route}")(lambda user: user.rename(disposable(user, kind)))
    if "delete" in verbs:
        operation(f"{kind}-delete", features, f"DELETE {route}")(lambda user: user.delete(disposable(user, kind)))


for registered, (required_features, offered_verbs) in VERBS.items():
    register(registered, required_features, offered_verbs)
