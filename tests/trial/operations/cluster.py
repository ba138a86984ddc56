"""Operations on members, cluster groups, projects and certificates."""
import base64
import hashlib
import json

from clients import der_of, make_certificate

from .. import harms, model
from ..checks import failover, leftovers
from ..objects import TENANTS, key_of, volumes_of
from ..requests import REFUSED, SUCCEEDED, Result, read, send
from ..user import Action, NotApplicable, operation

MEMBER = "/1.0/cluster/members/*"
MEMBERS_MIN, MEMBERS_MAX = 3, 5
REMOVAL = ("members", "deleted backup")  # a backup stays on the member that made the backup, and the API does not show that member


def member_key(server):
    return key_of("member", "", server.name)


def hosted_on(user, server):
    return {key: shown for key, shown in user.inventory.items()
            if key.kind in ("instance", "volume") and key in user.trial.state and shown["location"] == server.name}


def server_with_instance(user):
    instance = user.instance()
    location = user.inventory[instance]["location"]
    return user.trial.cluster.named(location) if user.inventory[key_of("member", "", location)]["status"] == "Online" else user.server()


def change_state(user, server, action, verify):
    def afterwards():
        if user.inventory[member_key(server)]["status"] == "Online":
            user.trial.evacuated.discard(server)
        else:
            user.trial.evacuated.add(server)
        user.trial.unchecked |= user.trial.state.keys()
        if request.result.outcome != REFUSED:  # an interrupted evacuation or restore resumes by itself
            user.trial.pending_side_effects = set() if request.result else {"location"}
    request = user.request("POST", member_key(server).url("/state"), {"action": action}, side_effects=("location",), may_stop_halfway=True,
                           verify=verify, afterwards=afterwards)
    return request


@operation("member-evacuate", "members", f"POST {MEMBER}/state")
def evacuate(user, server=None):
    for evacuated in list(user.trial.evacuated):  # one member at a time, so that the other operations still find members in service
        user.do(restore(user, evacuated))
    server = server or server_with_instance(user)
    return change_state(user, server, "evacuate", lambda: [
        f"{key} still runs on the evacuated member" for key, shown in hosted_on(user, server).items() if shown.get("status") == "Running"])


@operation("member-restore", "members", f"POST {MEMBER}/state", weight=2)
def restore(user, server=None):
    if not server and not user.trial.evacuated:
        user.do(evacuate(user))
    server = server or min(user.trial.evacuated, key=lambda evacuated: evacuated.number)

    def verify():
        origins = {key: shown["config"].get("volatile.evacuate.origin") for key, shown in user.inventory.of("instance").items()
                   if key in user.trial.state and shown["location"] != server.name and not user.inventory.warnings_about(key)}
        return [f"{key} did not return to the restored member" for key, origin in origins.items() if origin in server.names]
    return change_state(user, server, "restore", verify)


@operation("member-set-failure-domain", "members", f"PUT {MEMBER}")
def set_failure_domain(user):
    return user.update(member_key(user.server()), {"failure_domain": user.choose("rack1", "rack2")})


@operation("member-join", "membership", "POST /1.0/cluster/members", is_exclusive=True)
def join(user):
    cluster = user.trial.cluster
    if len(cluster.members) >= MEMBERS_MAX:
        if user.trial.plan.is_ordinary:
            raise NotApplicable("the cluster is full, and a removal may stop instances")
        user.trial.messages.allow(harms.OPERATION_HARMS["member-remove"])
        user.do(remove(user))

    def perform():
        cluster.join(cluster.add_host())
        return Result(SUCCEEDED)
    return Action("musterd --join", perform, [model.creates(key_of("member", "", f"n{len(cluster.hosts) + 1}"))], side_effects=("members",))


def removable_server(user):
    server = server_with_instance(user) if user.chance(0.7) else user.server()
    if len(user.trial.cluster.members) <= MEMBERS_MIN:
        user.do(join(user))
    return server


@operation("member-remove", "membership", f"DELETE {MEMBER}", is_exclusive=True)
def remove(user):
    cluster, server = user.trial.cluster, removable_server(user)
    if any(shown["location"] == server.name for shown in user.inventory.of("instance").values()):
        user.do(evacuate(user, server))
        user.trial.settle()
    is_empty = not any(shown["location"] == server.name for key, shown in user.inventory.items() if key.kind in ("instance", "volume"))
    key, client = member_key(server), user.server(other_than=server.name).client()
    url = key.url(force=int(is_empty and user.chance(0.5)))

    def perform():
        result = send(client, "DELETE", url)
        if result:
            cluster.members.remove(server)
            user.trial.evacuated.discard(server)
            user.trial.expect("leftovers", lambda: leftovers.shared_addresses(server))
            server.power_off()
        return result
    return Action(f"DELETE {url}", perform, [model.deletes(key)], side_effects=REMOVAL)


def volumes_with_kept_replicas(user, member):
    """Returns the volumes of the member that are no longer synced, but have a replica. The empty name stands for a removed member."""
    listed = user.trial.cluster[0].command("replica", "list", "--json")
    named = {(one["project"], one["name"]) for one in json.loads(listed.metadata or "{}").get("volumes", []) if one["member"] == member}
    return {key for key in user.inventory.of("volume") if (key.project, f"{key.pool}/{key.name}") in named}


@operation("member-lose", "membership", f"DELETE {MEMBER}", is_exclusive=True)
def lose(user):
    """Follows the manual for a server that is gone for good. Instances and detached volumes with a complete replica must survive."""
    trial, server = user.trial, removable_server(user)
    if user.inventory[member_key(server)]["status"] != "Online":
        raise NotApplicable("the member is out of service")
    hosted, survivors = hosted_on(user, server), failover.replicated_instances(trial, server)
    survivors |= {volume for key in survivors & hosted.keys() for volume in volumes_of(key.project, hosted[key]["devices"])}
    detached = volumes_with_kept_replicas(user, server.name) - survivors
    key, client, problems = member_key(server), user.server(other_than=server.name).client(), []

    def perform():
        trial.failovers.fault_starts(server)
        trial.messages.outage_starts(harms.OUTAGE, server)
        server.power_off()
        trial.cluster.members.remove(server)
        trial.expect("members", lambda: [f"{key} is not shown as offline"] if read(client, key.url())["status"] not in ("Offline", "Evacuated") else [])
        trial.log(f"    healing {send(client, 'POST', key.url('/state'), {'action': 'evacuate', 'mode': 'heal'})}")
        result = send(client, "DELETE", key.url(force=1))
        if not result:
            trial.cluster.members.append(server.power_on())
            return result
        for kept in sorted(survivors & hosted.keys()):
            if kept.kind == "instance" and (send(client, "GET", kept.url()).metadata or {}).get("status") == "Error":
                options = ["--no-start"] * (hosted[kept]["status"] == "Stopped")
                trial.log(f"    promotion of {kept} {trial.cluster[0].command('replica', 'promote', kept.name, '--project', kept.project, *options)}")
        for kept in sorted(volumes_with_kept_replicas(user, "")):
            if not (promoted := trial.cluster[0].command("replica", "promote", f"{kept.pool}/{kept.name}", "--project", kept.project)):
                problems.append(f"the promotion of {kept} {promoted}")
        problems.extend(f"{kept} had a replica, but is gone" for kept in sorted(detached) if not send(client, "GET", kept.url()))
        return result
    effects = [effect for lost in hosted.keys() - survivors for effect in (model.may_delete(lost), model.redefines(lost))]
    effects += [model.promotes(lost) for lost in hosted.keys() - survivors if lost.kind == "volume"]
    effects += [model.may_delete(backup) for backup in user.inventory.of("volume-backup") if backup.parent in hosted]  # replicas have no backups
    effects += [model.powers(instance, "Running", "Frozen", only_from={"Frozen"}) for instance in hosted]
    return Action(f"DELETE {key.url(force=1)} after a power cut", perform, [model.deletes(key), *effects], side_effects=(*REMOVAL, "location"),
                  verify=lambda: problems)


def some_members(user):
    servers = user.trial.cluster.members
    return {"members": [server.name for server in user.random.sample(servers, user.choose(2, 3) - (len(servers) < MEMBERS_MIN))]}


def custom_group(user):
    return user.need("group", lambda key, shown: key.name != "default")


@operation("group-create", "groups", "POST /1.0/cluster/groups")
def create_group(user):
    return user.create(user.new_key("group"), some_members(user) if user.chance(0.3) else {})


@operation("group-set-members", "groups", "PUT /1.0/cluster/groups/*")
def set_members(user):
    return user.update(custom_group(user), some_members(user))


@operation("project-restrict-to-group", "groups tenants", "PUT /1.0/projects/*")
def restrict_to_group(user):
    return user.update(key_of("project", "", user.choose(*TENANTS)), {"config": {"restricted.cluster.groups": user.choose(None, custom_group(user).name)}})


@operation("project-set-limit", "tenants", "PUT /1.0/projects/*")
def set_limit(user):
    return user.update(key_of("project", "", user.choose(*TENANTS)), {"config": {"limits.instances": user.choose(None, "3", "6")}})


@operation("project-create", "tenants", "POST /1.0/projects")
def create_project(user):
    return user.create(user.new_key("project"))


@operation("certificate-create", "tenants", "POST /1.0/certificates")
def create_certificate(user):
    name = user.new_name("certificate")
    body = {"name": name, "type": "client", "restricted": True, "projects": [user.need("project").name],
            "certificate": der_of(make_certificate(user.trial.cluster.folder, name))}
    key = key_of("certificate", "", hashlib.sha256(base64.b64decode(body["certificate"])).hexdigest())
    return user.request("POST", key.collection_url(), body, model.creates(key, body))
