"""Operations on networks, NICs, ACLs, address sets, forwards, load balancers and DNS zones."""
import base64
import ipaddress

from hosts import LINK, OUTSIDE

from ..cluster import PRIVATE_PORT, PUBLIC_LINK, PUBLIC_LINK_6, SERVICE_PORT
from ..objects import is_vm, key_of
from ..requests import read
from ..user import NotApplicable, operation

NETWORK = "/1.0/networks/*"


def new_subnet(user):
    """Returns a gateway address, sometimes in the subnet of the servers. Networks often draw the same subnet."""
    return f"{user.choose(LINK, PUBLIC_LINK)}.1/24" if user.chance(0.06) else f"10.{user.random.randrange(20, 28)}.0.1/24"


def is_overlay(key, network):
    return network["type"] == "ovn"


def new_nic(user, network=None):
    return {"type": "nic", "name": "eth0", "network": (network or user.need("network")).name, "connected": "true", "limits.ingress": "1Gbit",
            "limits.ingress.bucket": "1Gbit", "limits.ingress.burst": "2Gbit"}


def connected_container(user):
    return user.need("instance", lambda key, shown: "eth0" in shown["devices"] and not is_vm(shown), "nic-attach")


def update_nic(user, instance, changes):
    nic = {name: value for name, value in {**user.inventory[instance]["devices"]["eth0"], **changes}.items() if value}
    return user.update(instance, {"devices": {"eth0": nic}})


@operation("network-create", "networks", "POST /1.0/networks")
def create_network(user, network_type=""):
    key, kind = user.new_key("network"), network_type or ("bridge" if user.project == "default" and user.chance(0.5) else "ovn")
    subnet = new_subnet(user)
    config = {"ipv4.address": subnet, "ipv4.nat": "false" if user.project == "default" and user.chance(0.2) else "true", "ipv6.address": "none"}
    if kind == "ovn":
        config.update({"ipv6.address": f"fd42:{subnet.split('.')[1]}::1/64", "ipv6.nat": "true"})
    if kind == "bridge":
        config.update({"ipv4.nat.order": "after", "dns.include_hosts": "false"})
    return user.create(key, {"type": kind, "config": config})


@operation("network-configure", "networks", f"PUT {NETWORK}")
def configure_network(user):
    key, subnet = user.need("network"), new_subnet(user)
    return user.update(key, {"config": user.choose({"bridge.mtu": "1300"}, {"dns.domain": "trial"}, {"ipv4.address": subnet})})


@operation("nic-attach", "networks", "PUT /1.0/instances/*", weight=2)
def attach_nic(user, network=None):
    return user.update(user.container("Running"), {"devices": {"eth0": new_nic(user, network)}})


@operation("nic-detach", "networks", "PUT /1.0/instances/*")
def detach_nic(user):
    return user.update(connected_container(user), {"devices": {"eth0": None}})


@operation("nic-set-address", "networks", "PUT /1.0/instances/*")
def set_address(user):
    instance = connected_container(user)
    network = user.inventory[key_of("network", user.project, user.inventory[instance]["devices"]["eth0"]["network"])]
    return update_nic(user, instance, {"ipv4.address": str(ipaddress.ip_interface(network["config"]["ipv4.address"]).ip + user.random.randrange(50, 54))})


def new_rules(user):
    def rule(port, peer_field):
        peer = {peer_field: "$" + user.need("address-set").name} if user.chance(0.2) else {}
        action = user.choose("allow", "allow", "allow", "drop", "reject")
        state = "logged" if peer_field == "source" else "enabled"
        return {"action": action, "state": state, "protocol": "tcp", "destination_port": str(port), **peer}
    return {direction: [rule(port, peer_field) for port in (SERVICE_PORT, PRIVATE_PORT) if user.chance(0.5)]
            for direction, peer_field in (("ingress", "source"), ("egress", "destination"))}


@operation("acl-create", "networks acls", "POST /1.0/network-acls")
def create_acl(user):
    return user.create(user.new_key("acl"), new_rules(user))


@operation("acl-set-rules", "networks acls", "PUT /1.0/network-acls/*", weight=2)
def set_rules(user):
    return user.update(user.need("acl"), new_rules(user))


@operation("acl-assign-to-network", "networks acls", f"PUT {NETWORK}", weight=2)
def assign_to_network(user):
    config = {f"security.acls.default.{direction}.action": user.choose(None, None, "allow", "allow", "reject") for direction in ("ingress", "egress")}
    return user.update(user.need("network"), {"config": {**config, "security.acls": user.need("acl").name if user.chance(0.8) else None}})


@operation("acl-assign-to-nic", "networks acls", "PUT /1.0/instances/*")
def assign_to_nic(user):
    return update_nic(user, connected_container(user), {"security.acls": user.need("acl").name if user.chance(0.8) else None})


def new_addresses(user):
    return {"addresses": user.random.sample(["10.20.0.0/14", "10.24.0.0/14", "10.78.0.0/16"], user.choose(1, 2))}


@operation("address-set-create", "networks acls", "POST /1.0/network-address-sets")
def create_address_set(user):
    return user.create(user.new_key("address-set"), new_addresses(user))


@operation("address-set-change", "networks acls", "PUT /1.0/network-address-sets/*")
def change_address_set(user):
    return user.update(user.need("address-set"), new_addresses(user))


def new_listen_address(user, may_be_ipv6=True):
    number = user.random.randrange(130, 200)
    if user.project == "default" and user.chance(0.25):
        return user.server().public_address
    return f"{PUBLIC_LINK_6}{number}" if may_be_ipv6 and user.chance(0.3) else f"{PUBLIC_LINK}.{number}"


def backend_address(user, listener):
    """Returns the address of a container on the network of a forward or load balancer."""
    network = listener.parent
    instance = user.need("instance", lambda key, shown: shown["devices"].get("eth0", {}).get("network") == network.name and not is_vm(shown),
                         "nic-attach", network=network)
    user.in_state(instance, "Running")
    for lease in read(user.trial.cluster.api, network.url("/leases")):
        if lease["hostname"] == instance.name and (":" in lease["address"]) == (":" in listener.name):
            return lease["address"]
    raise NotApplicable(f"{instance} has no address")


def forwarded_ports(user, key):
    return {"ports": [{"protocol": "tcp", "listen_port": str(SERVICE_PORT), "target_address": backend_address(user, key)}]}


def balanced_ports(target):
    return {"backends": [{"name": "service", "target_address": target, "target_port": str(SERVICE_PORT)}],
            "ports": [{"protocol": "tcp", "listen_port": str(SERVICE_PORT), "target_backend": ["service"]}]}


@operation("forward-create", "networks forwards", f"POST {NETWORK}/forwards", weight=2)
def create_forward(user):
    key = user.need("network", is_overlay, network_type="ovn").child("forward", new_listen_address(user))
    return user.create(key, forwarded_ports(user, key))


@operation("forward-retarget", "networks forwards", f"PUT {NETWORK}/forwards/*")
def retarget_forward(user):
    key = user.need("forward")
    return user.update(key, forwarded_ports(user, key))


@operation("load-balancer-create", "networks forwards", f"POST {NETWORK}/load-balancers")
def create_load_balancer(user):
    key = user.need("network", is_overlay, network_type="ovn").child("load-balancer", new_listen_address(user))
    return user.create(key, balanced_ports(backend_address(user, key)))


@operation("server-serve-zones", "zones", "PATCH /1.0")
def serve_zones(user):
    server = user.server()
    action = user.request("PATCH", f"/1.0?target={server.name}", {"config": {"core.dns_address": server.host_address}})
    action.afterwards = lambda: action.result and user.trial.dns_servers.add(server)
    return action


@operation("zone-create", "zones", "POST /1.0/network-zones")
def create_zone(user):
    user.do(serve_zones(user))
    return user.create(key_of("zone", user.project, user.new_name("zone") + ".test"), {"config": {"peers.outside.address": OUTSIDE}})


@operation("zone-add-peer", "zones", "PUT /1.0/network-zones/*")
def add_peer(user):
    return user.update(user.need("zone"), {"config": {f"peers.{'p' * user.choose(1, 20, 63)}.key": base64.b64encode(user.random.randbytes(32)).decode()}})


@operation("record-create", "zones", "POST /1.0/network-zones/*/records", weight=2)
def create_record(user):
    entries = [{"type": "A", "value": f"{PUBLIC_LINK}.{user.random.randrange(1, 255)}"}]
    return user.create(user.need("zone").child("record", user.new_name("record")), {"entries": entries})
