"""Operations on uplinks, BGP and the peers of networks."""
from bgp_peer import speaker_config

from ..cluster import TENANT_CONFIG, UPLINK
from ..objects import key_of
from ..uplink import ensure_bgp_peer, ensure_uplink
from ..user import operation
from .networks import NETWORK, is_overlay


def overlay_with_container(user, other_than=None):
    network = user.need("network", lambda key, shown: is_overlay(key, shown) and key != other_than, network_type="ovn")
    user.need("instance", lambda key, shown: shown["devices"].get("eth0", {}).get("network") == network.name, network=network)
    return network


@operation("network-set-uplink", "networks uplinks", f"PUT {NETWORK}", weight=3)
def set_uplink(user):
    network = overlay_with_container(user)
    ensure_uplink(user.trial.cluster)
    if user.project != "default":
        subnets = TENANT_CONFIG["restricted.networks.subnets"].replace("any", UPLINK)
        user.do(user.update(key_of("project", "", user.project), {"config": {"restricted.networks.uplinks": UPLINK, "restricted.networks.subnets": subnets}}))
    return user.update(network, {"config": {"network": UPLINK if user.chance(0.8) else None}})


@operation("server-speak-bgp", "networks uplinks", "PATCH /1.0", weight=2)
def speak_bgp(user):
    ensure_bgp_peer(user.trial.cluster)
    server = user.server()
    action = user.request("PATCH", f"/1.0?target={server.name}", speaker_config(server))
    action.afterwards = lambda: action.result and user.trial.cluster.bgp_speakers.add(server)
    return action


@operation("peer-create", "networks peers", f"POST {NETWORK}/peers", weight=2)
def create_peer(user):
    """Peers two networks, often of different projects. Sometimes only one of them consents."""
    def consent(own, other):
        return user.create(own.child("peer", other.name), {"target_project": other.project, "target_network": other.name})
    own = overlay_with_container(user)
    foreign = sorted(key for key, shown in user.inventory.of("network").items() if is_overlay(key, shown) and key.project != user.project)
    other = user.choose(*foreign) if foreign and user.chance(0.6) else overlay_with_container(user, own)
    if user.chance(0.8) and other.child("peer", own.name) not in user.inventory:
        user.do(consent(other, own))
    return consent(own, other)
