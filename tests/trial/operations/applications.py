"""Operations on applications."""
from .. import model
from ..cluster import SERVICE_PORT
from ..images import CRASHING_VERSION
from ..objects import is_application, key_of
from ..pool_drivers import prepared_drivers
from ..user import operation
from .instances import ROOT_DISK, new_proxy
from .networks import balanced_ports, is_overlay, new_listen_address, new_nic
from .storage import unused_volume

PROFILE = "/1.0/profiles/*"
DATA_DIRECTORY = "/exclusive"
FAST_ROLLOUT = {"application.min_healthy": "1", "application.drain": "0", "application.timeout": "30"}


def application(user):
    return user.need("profile", lambda key, shown: is_application(shown), "application-create")


def pulled_alias(user):
    return user.need("alias", lambda key, shown: user.inventory[key_of("image", key.project, shown["target"])].get("update_source"), "image-pull")


@operation("image-pull", "applications", "POST /1.0/images")
def pull(user):
    user.is_tenant = False
    alias, source = user.new_key("alias"), user.trial.images.push_application(user.random.randrange(10_000))
    return user.request("POST", f"/1.0/images?project={user.project}", {"source": source, "auto_update": True, "aliases": [{"name": alias.name}]},
                        model.creates(alias), side_effects=("image",))


@operation("image-refresh", "applications", "POST /1.0/images/*/refresh")
def refresh(user):
    alias = pulled_alias(user)
    image = key_of("image", user.project, user.inventory[alias]["target"])
    user.is_tenant = False
    user.trial.images.push_application(user.random.randrange(10_000))
    return user.request("POST", image.url("/refresh"), None, side_effects=("image", "deleted image", "alias target", "auto_update"),
                        verify=lambda: [f"{alias} still names the old image"] if user.inventory[alias]["target"] == image.name else [])


@operation("application-create", "applications", "POST /1.0/profiles")
def create(user, is_connected=False, has_volume=False):
    config = {"application.image": pulled_alias(user).name, "application.replicas": user.choose("1", "2", "3"), "environment.VERSION": "1"}
    devices = {"root": {**ROOT_DISK, "pool": user.pool(for_instance=True)}} if prepared_drivers(user) else {}
    if not user.trial.cluster.is_earlier_release():
        config.update(FAST_ROLLOUT)
    if user.chance(0.6):
        config.update({"oci.healthcheck": f"tcp:{SERVICE_PORT}", "oci.healthcheck.start": "10"})
    if is_connected or (user.has("networks") and user.chance(0.7)):
        devices["eth0"] = new_nic(user, user.need("network", is_overlay, network_type="ovn"))
    if user.has("proxies") and user.chance(0.4):
        devices["proxy"] = new_proxy(user)
    if has_volume or (user.has("volumes") and user.chance(0.5)):
        volume = unused_volume(user)
        if has_volume:  # a replica contains only the volumes in the pool of the root disk
            devices["root"] = {**ROOT_DISK, "pool": volume.pool}
        devices["data"] = {"type": "disk", "pool": volume.pool, "source": volume.name, "path": DATA_DIRECTORY}
        config["application.replicas"] = "1"
    return user.create(key_of("profile", user.project, user.new_name("application")), {"config": config, "devices": devices})


@operation("application-scale", "applications", f"PUT {PROFILE}")
def scale(user):
    key = application(user)
    return user.update(key, {"config": {"application.replicas": str(user.random.randrange(2 if "data" in user.inventory[key]["devices"] else 4))}})


@operation("application-update", "applications", f"PUT {PROFILE}", weight=2)
def update(user, key=None):
    version = CRASHING_VERSION if user.chance(0.25) and not user.trial.plan.is_ordinary else str(user.random.randrange(10_000))
    return user.update(key or application(user), {"config": {"environment.VERSION": version}})


@operation("application-undo", "applications", "POST /1.0/applications/*")
def undo(user):
    key = application(user)
    user.trial.settle()
    user.do(update(user, key))
    user.trial.settle()
    return user.request("POST", f"/1.0/applications/{key.name}?project={key.project}", {"action": "undo"}, model.redefines(key))


@operation("application-restart", "applications", "POST /1.0/applications/*")
def restart(user):
    key = application(user)
    return user.request("POST", f"/1.0/applications/{key.name}?project={key.project}", {"action": "restart"}, model.updates(key, {}))


@operation("application-rename", "applications", f"POST {PROFILE}")
def rename(user):
    return user.rename(application(user), user.new_name("application"))


@operation("application-publish", "applications networks", "POST /1.0/networks/*/load-balancers")
def publish(user):
    profile = user.need("profile", lambda key, shown: is_application(shown) and "eth0" in shown["devices"], "application-create", is_connected=True)
    network = key_of("network", user.project, user.inventory[profile]["devices"]["eth0"]["network"])
    return user.create(network.child("load-balancer", new_listen_address(user, may_be_ipv6=False)), balanced_ports(f"@{profile.name}"))


@operation("application-delete", "applications", f"DELETE {PROFILE}")
def delete(user, key=None):
    key = key or application(user)
    user.do(user.update(key, {"config": {"application.replicas": "0"}}))
    user.trial.settle()
    return user.delete(key)
