"""Names the objects of the API, and reads all objects of a cluster."""
import typing

from .requests import read


class Kind(typing.NamedTuple):
    collection: str
    parent: str = ""  # the kind whose objects contain the collection
    name_field: str = "name"


KINDS = {  # parents come before their children
    "member": Kind("cluster/members", name_field="server_name"),
    "group": Kind("cluster/groups"),
    "certificate": Kind("certificates", name_field="fingerprint"),
    "pool": Kind("storage-pools"),
    "vault": Kind("vaults"),
    "project": Kind("projects"),
    "image": Kind("images", "project", "fingerprint"),
    "alias": Kind("images/aliases", "project"),
    "address-set": Kind("network-address-sets", "project"),
    "acl": Kind("network-acls", "project"),
    "zone": Kind("network-zones", "project"),
    "record": Kind("records", "zone"),
    "network": Kind("networks", "project"),
    "volume": Kind("storage-pools/*/volumes/custom", "project"),
    "volume-snapshot": Kind("snapshots", "volume"),
    "volume-backup": Kind("backups", "volume"),
    "profile": Kind("profiles", "project"),
    "forward": Kind("forwards", "network", "listen_address"),
    "load-balancer": Kind("load-balancers", "network", "listen_address"),
    "peer": Kind("peers", "network"),
    "instance": Kind("instances", "project"),
    "snapshot": Kind("snapshots", "instance"),
    "backup": Kind("backups", "instance"),
}
TENANTS = ("amber", "blue")
PROJECTS = ("default", *TENANTS)  # the projects that hold objects


class Key(typing.NamedTuple):
    """Identifies an object. `project` is empty for objects of the whole cluster."""
    kind: str
    project: str
    path: str

    @property
    def name(self):
        return self.path.rpartition("/")[2]

    @property
    def parent(self):
        kind = KINDS[self.kind].parent
        return None if kind in ("", "project") else Key(kind, self.project, self.path.rsplit("/", 2)[0])

    @property
    def pool(self):
        return self.path.split("/")[1]

    def child(self, kind, name):
        return Key(kind, self.project, f"{self.path}/{KINDS[kind].collection}/{name}")

    def renamed(self, name):
        return self._replace(path=f"{self.path.rpartition('/')[0]}/{name}")

    def url(self, suffix="", **query):
        parameters = "&".join(f"{name}={value}" for name, value in {"project": self.project, **query}.items() if value)
        return f"/1.0/{self.path}{suffix}?{parameters}".rstrip("?")

    def collection_url(self, **query):
        return self._replace(path=self.path.rpartition("/")[0]).url(**query)

    def __str__(self):
        return f"{self.project}:{self.path}".lstrip(":")


def key_of(kind, project, name, pool=""):
    if kind == "network" and name.startswith("default-"):  # other projects may use the networks of the default project
        project = "default"
    return Key(kind, project if KINDS[kind].parent else "", f"{KINDS[kind].collection.replace('*', pool)}/{name}")


def route_of(kind):
    """Returns the route of a kind's collection, with "*" for each name."""
    collection, parent, _ = KINDS[kind]
    return ("/1.0" if parent in ("", "project") else route_of(parent) + "/*") + "/" + collection.replace("custom", "*")


def is_application(profile):
    return "application.replicas" in profile["config"]


def is_replica(key):
    """Returns whether muster created the instance for an application."""
    return key.kind == "instance" and "-application-" in key.name


def is_vm(instance):
    return instance.get("type") == "virtual-machine"


def volumes_of(project, devices):
    """Maps the custom volumes among the devices to their mount points."""
    return {key_of("volume", project, device["source"], device["pool"]): device.get("path")
            for device in devices.values() if device.get("pool") and device.get("source")}


def is_listed_by_owner(key, shown):
    """A project also lists the networks that the project may use. Other lists include the members' certificates and the volumes' snapshots."""
    if key.kind == "volume":
        return "/" not in shown["name"]
    return key.name.startswith(f"{key.project}-") if key.kind == "network" else shown.get("type") != "server"


class Inventory(dict):
    """Maps the key of each object to the object as the API shows it."""

    def __init__(self, client, with_tenants):
        super().__init__()
        self.duplicates, self.projects = [], PROJECTS if with_tenants else ("default",)
        for kind, description in KINDS.items():
            for collection in self.collections(kind):
                for shown in read(client, collection.collection_url(recursion=1)) or []:
                    key = collection.renamed(shown[description.name_field].rpartition("/")[2])
                    if key in self:
                        self.duplicates.append(key)
                    if is_listed_by_owner(key, shown):
                        self[key] = shown
        self.warnings = [warning for warning in read(client, "/1.0/warnings?recursion=1&all-projects=true") if warning["status"] != "resolved"]

    def collections(self, kind):
        parent = KINDS[kind].parent
        if parent not in ("", "project"):
            return [key.child(kind, "") for key, shown in self.of(parent).items()
                    if not is_replica(key) and (parent != "network" or shown["type"] == "ovn" or kind == "forward")]
        pools = [key.name for key in self.of("pool")] if kind == "volume" else [""]
        return [key_of(kind, project, "", pool) for project in (self.projects if parent else [""]) for pool in pools]

    def of(self, kind):
        return {key: shown for key, shown in self.items() if key.kind == kind}

    def replicas_of(self, profile):
        return {key: shown for key, shown in self.of("instance").items()
                if is_replica(key) and key.project == profile.project and profile.name in shown["profiles"]}

    def warnings_about(self, key):
        return [warning for warning in self.warnings if warning["entity_url"].partition("?")[0] == f"/1.0/{key.path}" and warning["last_message"]]
