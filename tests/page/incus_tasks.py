"""Defines tasks in Incus's web UI: the starting view, the clicks and inputs, and the expected state of the server afterwards."""
from collections.abc import Callable
from typing import Any

Step = str | tuple[str, str]  # a button label, a (field, value) pair, or a (step type, value) pair; see STEP_TYPES in ./incus
C1 = "project/default/instance/c1"
OF_C1 = C1 + "/configuration"
THE_C1 = "/1.0/instances/c1"
M1 = "project/default/instance/m1"
THE_M1 = "/1.0/instances/m1"
ISOS = "project/default/storage/custom-isos"
THE_ISO = "/1.0/storage-pools/default/volumes/custom/cd"
ALL = "project/default/instances"
OPERATIONS = "/1.0/operations?recursion=1"
EDITOR = ("at", ".view-line")
SCREEN = ("at", ".xterm-helper-textarea")


def has(field: str, value: Any) -> Callable[[Any], bool]:
    return lambda said: bool(said and said[field] == value)


def is_set(key: str, value: str) -> Callable[[Any], bool]:
    return lambda said: bool(said and said["config"].get(key) == value)


def has_device(key: str, value: str) -> Callable[[Any], bool]:
    return lambda said: any(device.get(key) == value for device in said["devices"].values())


def has_done(description: str) -> Callable[[Any], bool]:
    return lambda said: any(one["description"] == description for one in (said or {}).get("success", []))


def is_there(said: Any) -> bool:
    return bool(said)


TASKS: list[tuple[str, str, list[Step], str, Callable[[Any], bool]]] = [
    ("stop", C1, ["Stop", "Stop"], THE_C1, has("status", "Stopped")),
    ("start", C1, ["Start"], THE_C1, has("status", "Running")),
    ("freeze", C1, ["Freeze", "Freeze"], THE_C1, has("status", "Frozen")),
    ("unfreeze", C1, ["Start"], THE_C1, has("status", "Running")),
    ("restart", C1, ["Restart", "Restart"], OPERATIONS, has_done("Restarting instance")),
    ("use the terminal", C1 + "/terminal", [("see", "#"), SCREEN, ("type", "echo typed > /root/typed\n")],
     THE_C1 + "/files?path=/root/typed", lambda said: said == b"typed\n"),
    ("use the console", C1 + "/console", [SCREEN, SCREEN, ("type", "knock\n"), ("see", "knock")],
     THE_C1 + "/console", lambda said: b"knock" in said),
    ("read a log", C1 + "/logs", ["Toggle console.log visibility", ("see", "knock")], THE_C1 + "/logs", is_there),
    ("snapshot", C1 + "/snapshots", ["Create snapshot", ("name", "s1"), "Create snapshot"], THE_C1 + "/snapshots/s1", is_there),
    ("restore a snapshot", C1 + "/snapshots", ["Restore snapshot", "Restore snapshot"], OPERATIONS, has_done("Restoring snapshot")),
    ("export", C1, ["Export", "Export instance"], THE_C1 + "/backups", is_there),
    ("copy", C1, ["Copy", "Copy"], "/1.0/instances/c1-copy", is_there),
    ("publish", "project/default/instance/c1-copy", ["Create Image", ("alias", "mine"), "Create image"],
     "/1.0/images/aliases/mine", is_there),
    ("describe", OF_C1, [("description", "for <b>tests</b>"), "Save 1 change"], THE_C1, has("description", "for <b>tests</b>")),
    ("limit memory", OF_C1 + "/resource-limits", [("row", "Memory limit"), ("limits_memory", "512"), "Save 1 change"],
     THE_C1, is_set("limits.memory", "512GiB")),
    ("schedule snapshots", OF_C1 + "/snapshots", [("row", "Schedule"), ("snapshots_schedule", "@daily"), "Save 1 change"],
     THE_C1, is_set("snapshots.schedule", "@daily")),
    ("attach a proxy", OF_C1 + "/proxy",
     ["New Proxy Device", ("devices.0.listen.address", "127.0.0.1"), ("devices.0.listen.port", "18093"),
      ("devices.0.connect.address", "127.0.0.1"), ("devices.0.connect.port", "80"), "Save 1 change"],
     THE_C1, has_device("listen", "tcp:127.0.0.1:18093")),
    ("attach a network", OF_C1 + "/network", ["Attach network", ("name", "eth0"), "Apply changes", "Save 1 change"],
     THE_C1, lambda said: "eth0" in said["devices"]),
    ("attach a disk", OF_C1 + "/disk",
     ["Attach disk device", "Attach custom volume", "Select", ("at", "input[placeholder^='Enter full path']"), ("type", "/data"), "Save 1 change"],
     THE_C1, has_device("source", "v1")),
    ("edit cloud-init", OF_C1 + "/cloud-init", [("row", "User data"), EDITOR, ("edit", "packages: []"), "Save 1 change"],
     THE_C1, lambda said: "packages: []" in said["config"].get("cloud-init.user-data", "")),
    ("edit YAML", OF_C1 + "/yaml-configuration", [EDITOR, ("edit", "description: by YAML"), "Save changes"],
     THE_C1, has("description", "by YAML")),
    ("upload a backup", ALL + "/create",
     ["Upload instance file", ("file", "backup.tar.gz"), ("upload-instance-name", "back"), "Upload and create"], "/1.0/instances/back", is_there),
    ("rename", "project/default/instance/back", [("at", "[title='Rename back']"), ("name", "forth"), "Save"], "/1.0/instances/forth", is_there),
    ("migrate", "project/default/instance/forth",
     ["Migrate instance", "Migrate instance to a different cluster member", ("row", "n3"), "Migrate"], "/1.0/instances/forth", has("location", "n3")),
    # The UI sends its query 1 ms after Enter, so on a busy host it may still use the previous filter.
    ("search", ALL, [("see", "c1"), ("at", "[name=search-instance]"), ("type", "fort\n"), ("type", "\n"), ("miss", "c1"), ("see", "forth")],
     "/1.0/instances/forth", is_there),
    ("follow operations", C1, ["Restart", "Restart", ("at", "a[href$='/operations']"), ("see", "Restarting instance")],
     OPERATIONS, has_done("Restarting instance")),
    ("upload an image", "project/default/local-images",
     [("at", "button:has(.p-icon--import)"), ("file", "image.tar.gz"), ("alias", "uploaded"), "Import image"],
     "/1.0/images/aliases/uploaded", is_there),
    ("make a network", "project/default/networks/create", [("name", "uibr0"), "Create"], "/1.0/networks/uibr0", is_there),
    ("make a volume", "project/default/storage/volumes/create", [("name", "v2"), "Create"], "/1.0/storage-pools/default/volumes/custom/v2", is_there),
    ("make a project with limits", "projects/create",
     [("name", "small"), "Resource limits", ("row", "Max number of instances"), ("limits_instances", "3"), "Create"],
     "/1.0/projects/small", is_set("limits.instances", "3")),
    ("make a profile", "project/default/profiles/create", [("name", "prof"), "Create"], "/1.0/profiles/prof", is_there),
    ("make a project", "projects/create", [("name", "proj"), "Create"], "/1.0/projects/proj", is_there),
    ("make a pool", "project/default/storage/pools/create", [("name", "pool2"), "Create"], "/1.0/storage-pools/pool2", is_there),
    ("make an ACL", "project/default/network-acls/create", [("name", "acl2"), "Create"], "/1.0/network-acls/acl2", is_there),
    ("group members", "cluster/groups", ["Create group", ("name", "gr"), "Create group"], "/1.0/cluster/groups/gr", is_there),
    ("describe a member", "cluster/member/n2", ["Edit", ("description", "upstairs"), "Save changes"],
     "/1.0/cluster/members/n2", has("description", "upstairs")),
    ("evacuate", "cluster/member/n2", ["Evacuate", "Evacuate cluster member"],
     "/1.0/cluster/members/n2", has("status", "Evacuated")),
    ("restore a member", "cluster/member/n2", ["Restore", "Restore cluster member"],
     "/1.0/cluster/members/n2", has("status", "Online")),
    ("change a server's key", "settings", [("row", "cluster.offline_threshold"), ("cluster.offline_threshold", "30"), "Save"],
     "/1.0", is_set("cluster.offline_threshold", "30")),
    ("create and start", "project/default/instances/create",
     [("name", "c2"), "Browse images", "Select", "Create and start"], "/1.0/instances/c2", has("status", "Running")),
    ("create on a member with limits", "project/default/instances/create",
     [("name", "c3"), "Browse images", "Select", ("target", "clusterMember"), ("clusterMember", "n1"), "Resource limits",
      ("row", "Memory limit"), ("limits_memory", "1"), "Create"],
     "/1.0/instances/c3", lambda said: has("location", "n1")(said) and is_set("limits.memory", "1GiB")(said)),
    ("stop many at once", ALL, [("see", "c1"), ("at", "thead input[type=checkbox]"), "Stop", "Stop"], "/1.0/instances?recursion=1",
     lambda said: {one["status"] for one in said} == {"Stopped"}),
    ("delete", "project/default/instance/c1-copy", ["Delete", "Delete"], "/1.0/instances",
     lambda said: "/1.0/instances/c1-copy" not in said),
    ("upload a machine's image", "project/default/local-images",
     [("at", "button:has(.p-icon--import)"), ("file", "guest.tar"), ("alias", "guest"), "Import image"],
     "/1.0/images/aliases/guest", has("type", "virtual-machine")),
    ("upload a machine's ISO", ISOS, ["Upload custom ISO", ("file", "some.iso"), ("name", "cd"), "Upload"], THE_ISO, has("content_type", "iso")),
    ("create a machine of an ISO", ALL + "/create", [("name", "m2"), "Use custom ISO", "Select", "Create"],
     "/1.0/instances/m2", lambda said: is_there(said) and has_device("source", "cd")(said)),
    # The UI shows no graphical console while the start is still listed among the operations.
    ("start a machine at its screen", "project/default/instance/m2/console", ["Start instance", ("see", "Reconnect")],
     OPERATIONS, lambda said: not has_done("Starting instance")(said)),
    ("see a machine's firmware", "project/default/instance/m2/console", [("drawn", "#spice-screen canvas")],
     "/1.0/instances/m2", has("status", "Running")),
    ("stop a machine by force", "project/default/instance/m2", ["Stop", ("at", ".p-modal input[type=checkbox]"), "Stop"],
     "/1.0/instances/m2", has("status", "Stopped")),
    ("delete a machine", "project/default/instance/m2", ["Delete", "Delete"], "/1.0/instances", lambda said: "/1.0/instances/m2" not in said),
    ("create a machine", ALL + "/create",
     [("name", "m1"), "Browse images", ("row", "guest"), ("target", "clusterMember"), ("clusterMember", "n1"),
      "Security policies", ("row", "Enable secureboot"), ("security_secureboot", "false"), ("row", "Enable CSM"), ("security_csm", "true"),
      "Migration", ("row", "Stateful migration"), ("migration_stateful", "true"), "Create"],
     THE_M1, lambda said: has("type", "virtual-machine")(said) and is_set("migration.stateful", "true")(said)),
    ("boot a machine", M1, ["Start"], THE_M1 + "/state", lambda said: said["processes"] > 0),
    ("see a machine's preview", M1, [("drawn", ".instance-preview img")], THE_M1, is_there),
    ("see a machine's screen", M1 + "/console", [("drawn", "#spice-screen canvas")], THE_M1, is_there),
    ("use a machine's console", M1 + "/console",
     [("at", ".console-radio-wrapper > :last-child input"), SCREEN, SCREEN,
      ("type", "printf '#!/bin/sh\\nexec sh\\n' > /bin/bash; chmod 755 /bin/bash; echo $((6 * 7))is\n"), ("see", "42is")],
     THE_M1 + "/console", lambda said: b"42is" in said),
    ("use a machine's terminal", M1 + "/terminal", [("see", "#"), SCREEN, ("type", "echo typed > /root/typed\n")],
     THE_M1 + "/files?path=/root/typed", lambda said: said == b"typed\n"),
    ("attach an ISO to a machine", M1 + "/console", ["Attach ISO", "Select", ("see", "Detach ISO")], THE_M1, has_device("source", "cd")),
    ("detach a machine's ISO", M1 + "/console", ["Detach ISO", ("see", "Attach ISO")], THE_M1, lambda said: "iso-volume" not in said["devices"]),
    ("snapshot a machine", M1 + "/snapshots", ["Create snapshot", ("name", "s1"), "Create snapshot"], THE_M1 + "/snapshots/s1", is_there),
    ("freeze a machine", M1, ["Freeze", "Freeze"], THE_M1, has("status", "Frozen")),
    ("unfreeze a machine", M1, ["Start"], THE_M1, has("status", "Running")),
    ("move a running machine", M1, ["Migrate instance", "Migrate instance to a different cluster member", ("row", "n3"), "Migrate"],
     THE_M1, lambda said: has("location", "n3")(said) and has("status", "Running")(said)),
    ("see a machine at another member", M1, [("drawn", ".instance-preview img"), "Console", ("drawn", "#spice-screen canvas")], THE_M1, is_there),
    ("stop a machine", M1, ["Stop", "Stop"], THE_M1, has("status", "Stopped")),
    ("delete a machine's ISO", ISOS, ["Delete", "Delete"], THE_ISO, lambda said: not said),
]
