"""Checks that instances and applications run as their users asked, and that disks hold their records."""
import math
import pathlib
import re
import time

from ..cluster import SERVICE_PORT
from ..images import CRASHING_VERSION
from ..model import Records
from ..objects import is_application, is_vm, key_of
from ..requests import Unavailable, execute, read
from ..workload import is_accessible, missing_files, read_records

EXPLANATIONS = ("Failed to autostart instance", "Instance crashed", "Instance stopped by an evacuation",
                "Instance awaits the promotion of a replica")
CGROUP_FILES = {"limits.memory": ("memory", "memory.limit_in_bytes"), "limits.processes": ("pids", "pids.max")}


def is_explained(inventory, key):
    return any(warning["type"] in EXPLANATIONS for warning in inventory.warnings_about(key))


def power_states(trial, keys):
    """`keys` selects the instances in which a command must succeed if they are shown as running."""
    inventory, evacuated = trial.inventory, {server.name for server in trial.evacuated}
    for key, shown in inventory.of("instance").items():
        if key not in trial.state:
            continue
        expected = trial.state[key].power
        is_down = shown["status"] in ("Stopped", "Error")
        if shown["status"] not in expected and not (is_down and (is_explained(inventory, key) or shown["location"] in evacuated)):
            yield f"{key} is {shown['status']} on {shown['location']} instead of {' or '.join(sorted(expected))}, and no warning says why"
        elif shown["status"] == "Running" and key in keys and not (result := execute(trial.cluster.api, key, "true")):
            yield f"{key} is shown as running, but a command in the instance {result}"


def kernel_state(trial, keys):
    """Compares the running containers' members and limits with the cgroups of their processes."""
    for key, shown in trial.inventory.of("instance").items():
        if key not in keys or shown["status"] != "Running" or is_vm(shown):
            continue
        server, pid = trial.cluster.named(shown["location"]), read(trial.cluster.api, key.url("/state"))["pid"]
        try:
            groups = dict(re.findall(r":([^:]*):(.*/muster/.*/container)", pathlib.Path(f"{server.root}/proc/{pid}/cgroup").read_text()))
            if not any(f"/{server.dir.replace('/', '-')}/" in group for group in groups.values()):
                yield f"{key} does not run on {shown['location']}"
                continue
            for name, (controller, version_1_file) in CGROUP_FILES.items():
                if limit := shown["expanded_config"].get(name):
                    path = f"{controller}{groups[controller]}/{version_1_file}" if controller in groups else f"{groups['']}/{controller}.max"
                    actual = pathlib.Path(f"/sys/fs/cgroup/{path}").read_text().strip()
                    if actual != str(int(limit.removesuffix("MiB")) << (20 * limit.endswith("MiB"))):
                        yield f"{key} has {name}={limit}, but its cgroup has the limit {actual}"
        except OSError as error:
            raise Unavailable(f"the cgroups of {key} cannot be read: {error}") from error


def records(trial, keys):
    for key in keys & trial.inventory.keys() & trial.state.keys():
        if is_accessible(key, trial.inventory[key]):
            if trial.inventory[key]["type"] == "container" and (missing := missing_files(trial.cluster.api, key)):
                yield f"{key} lacks {len(missing)} of its files"
            found, expected = read_records(trial.cluster.api, key, trial.inventory[key]), trial.state[key].records
            if problem := expected.allowing(trial.workload.unanswered).problem(found):
                yield f"{key} {problem}"
            else:
                stored = {number: min(expected.required.get(number, math.inf), time.time()) for number in found - trial.workload.unanswered}
                trial.state.change(key, records=Records(stored, frozenset(found), expected.former | (expected.allowed or frozenset()) - found))


def applications(trial):
    inventory = trial.inventory
    for key, profile in inventory.of("profile").items():
        if not is_application(profile):
            continue
        replicas, wanted, version = inventory.replicas_of(key), int(profile["config"]["application.replicas"]), profile["config"]["environment.VERSION"]
        probe = f'[ "$VERSION" = {version} ] && [ "$(nc 127.0.0.1 {SERVICE_PORT} </dev/null)" = "$(hostname)" ]'
        serving = [replica for replica, shown in replicas.items() if shown["status"] == "Running" and execute(trial.cluster.api, replica, probe)]
        if len(serving) == len(replicas) == wanted:
            continue
        reasons = [warning["last_message"] for subject in (key, *replicas) for warning in inventory.warnings_about(subject)]
        if not wanted or not reasons or not (has_obstacle(trial, key, profile) or version == CRASHING_VERSION):
            yield f"{key} has {len(replicas)} replicas, of which {len(serving)} serve version {version}, instead of {wanted}; warnings: {sorted(set(reasons))}"


def has_obstacle(trial, key, profile):
    """Returns whether users may have made the application impossible to run. A warning is acceptable only then."""
    inventory, image = trial.inventory, profile["config"]["application.image"]
    project = inventory[key_of("project", "", key.project)]["config"]
    own = {key, *inventory.replicas_of(key)}
    has_rival = any("proxy" in (shown.get("devices") or {}) for other, shown in inventory.items() if other not in own)
    fingerprint = inventory.get(key_of("alias", key.project, image), {}).get("target", image)
    has_image = "update_source" in inventory.get(key_of("image", key.project, fingerprint), {})  # a reused alias may name a system image
    is_whole = all(member["status"] == "Online" for member in inventory.of("member").values())
    return (not has_image or not is_whole or "data" in profile["devices"] or ("proxy" in profile["devices"] and (has_rival or trial.has_had_faults))
            or bool(project.keys() & {"limits.instances", "restricted.cluster.groups"}))
