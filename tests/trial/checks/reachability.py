"""Compares who reaches whom with a model of networks, projects and ACLs. The model follows docs/how-to/networks.md."""
import ipaddress
import re
import typing

from hosts import OUTSIDE, in_parallel, run

from ..cluster import PRIVATE_PORT, PUBLIC_LINK, PUBLIC_LINK_6, SERVICE_PORT
from ..images import LISTENERS
from ..objects import TENANTS, is_replica, is_vm, key_of
from ..requests import output_of
from .references import listed

PORTS = (SERVICE_PORT, PRIVATE_PORT)
RENEW_ADDRESS = "ip link set eth0 up; ip -4 addr flush dev eth0; udhcpc -i eth0 -n -q -t 5 -T 1 -s /etc/address >&2; ip -o addr show dev eth0 scope global; :"
START_LISTENERS = "".join(f"setsid {listener} </dev/null >/dev/null 2>&1 & " for listener in LISTENERS)


class Breach(str):
    """A problem that the cluster gets only seconds to repair: a forbidden connection is possible."""


def subnet_of(config):
    return ipaddress.ip_interface(config["ipv4.address"]).network


class Endpoint(typing.NamedTuple):
    """The NIC of a running instance."""
    instance: tuple
    location: str
    network: tuple
    is_bridged: bool
    config: dict  # of the network
    acls: list
    address_sets: dict
    peers: dict  # the configurations of the peered networks
    addresses: tuple = ()  # the IPv4 address is first

    def hides(self, address):
        """Returns whether the address is in the subnet of the NIC or of a peer, so that the instance cannot reach an outside host with that address."""
        return any(ipaddress.ip_address(address) in subnet_of(config) for config in (self.config, *self.peers.values()))

    def default_action(self, direction):
        return self.config.get(f"security.acls.default.{direction}.action")

    def matching_actions(self, direction, peer, port):
        def matches(subject):
            return not subject or any(ipaddress.ip_address(peer) in ipaddress.ip_network(subnet) for subnet in self.address_sets[subject[1:]])
        return {rule["action"] for acl in self.acls for rule in acl[direction] or []
                if rule["destination_port"] == str(port) and matches(rule.get("source") or rule.get("destination"))}

    def allows(self, direction, peer, port):
        actions = self.matching_actions(direction, peer, port)
        if not actions:
            return not self.acls or self.default_action(direction) == "allow"
        allow_comes_first = all(self.default_action(side) == "allow" for side in (("ingress", "egress") if self.is_bridged else (direction,)))
        return "allow" in actions if allow_comes_first else actions == {"allow"}


def may_connect(sender, receiver, port):
    """Returns None where the manual promises neither answer."""
    if receiver.network in sender.peers:
        return receiver.allows("ingress", sender.addresses[0], port) and sender.allows("egress", receiver.addresses[0], port)
    if sender.network != receiver.network:
        return False if sender.network.project != receiver.network.project else None
    if sender.is_bridged and sender.location != receiver.location:
        return False
    source, destination = sender.addresses[0], receiver.addresses[0]
    needs_no_egress_rule = (not sender.default_action("egress") and not sender.matching_actions("egress", destination, port)
                            and "allow" in receiver.matching_actions("ingress", source, port))
    return receiver.allows("ingress", source, port) and (needs_no_egress_rule or sender.allows("egress", destination, port))


def endpoints_of(inventory):
    for key, shown in sorted(inventory.of("instance").items()):
        nic = shown["expanded_devices"].get("eth0")
        if nic and shown["status"] == "Running" and (network := key_of("network", key.project, nic["network"])) in inventory:
            config = inventory[network]["config"]
            acls = [inventory[key_of("acl", network.project, name)] for settings in (config, nic) for name in listed(settings, "security.acls")]
            sets = {address_set.name: found["addresses"] for address_set, found in inventory.of("address-set").items()}
            peers = [key_of("network", peer["target_project"], peer["target_network"])
                     for consent, peer in inventory.of("peer").items() if consent.parent == network and peer["status"] == "Created"]
            yield Endpoint(key, shown["location"], network, inventory[network]["type"] == "bridge", config, acls, sets,
                           {peer: inventory[peer]["config"] for peer in peers})


def with_addresses(trial, endpoint):
    key = endpoint.instance
    prefix = f"hostname {key.name}; " + (START_LISTENERS if is_vm(trial.inventory[key]) else "")
    return endpoint._replace(addresses=tuple(re.findall(r"inet6? ([^/]+)/", output_of(trial.cluster.api, key, prefix + RENEW_ADDRESS))))


def connections_from(trial, sender, endpoints):
    probes = [(receiver.addresses[0], port, receiver.instance.name, may_connect(sender, receiver, port))
              for receiver in endpoints for port in PORTS if receiver is not sender]
    is_routed = sender.config["ipv4.nat"] != "true" and not sender.is_bridged
    if is_routed:  # the router may send the overlay's subnet to any member
        run("ip", "route", "replace", str(ipaddress.ip_interface(sender.config["ipv4.address"]).network), "via", trial.cluster[0].host_address)
    if (is_routed or sender.config["ipv4.nat"] == "true") and not sender.hides(OUTSIDE):
        probes.append((OUTSIDE, SERVICE_PORT, "outside", sender.allows("egress", OUTSIDE, SERVICE_PORT)))
    is_exempt = trial.cluster.is_earlier_release() or any("not isolated" in warning["type"] for warning in trial.inventory.warnings_about(sender.network))
    if sender.instance.project in TENANTS and not is_exempt:
        probes += [(server.host_address, PRIVATE_PORT, name, False) for server in trial.cluster.members for name in server.names]
    targets = {(address, port) for address, port, _, expected in probes if expected is not None}
    timeout_s = 5 if any(is_vm(trial.inventory[endpoint.instance]) for endpoint in endpoints) else 1
    script = "".join(f'echo "{address} {port} $(timeout 10 nc -w {timeout_s} {address} {port} </dev/null)" & ' for address, port in targets) + "wait"
    answers = {tuple(line.split()[:3]) for line in output_of(trial.cluster.api, sender.instance, script).splitlines()}
    return [(str if expected else Breach)(f"{sender.instance} on {sender.location} {'cannot reach' if expected else 'reaches'} {name} at {address}:{port}")
            for address, port, name, expected in probes if expected is not None and ((address, str(port), name) in answers) != expected]


def published_service(trial, key, shown, endpoints):
    """Connects to a forward or load balancer from the outside."""
    outside, client = trial.cluster.outside, f"{PUBLIC_LINK_6}fe" if ":" in key.name else f"{PUBLIC_LINK}.254"
    targets = {target["target_address"] for target in shown.get("backends") or shown["ports"] or []}
    replicas = {replica for target in targets for replica in trial.inventory.replicas_of(key_of("profile", key.project, target.removeprefix("@")))}
    backends = [endpoint for endpoint in endpoints if endpoint.network == key.parent and (targets & set(endpoint.addresses) or endpoint.instance in replicas)]
    expected = {backend.instance.name for backend in backends if backend.allows("ingress", client, SERVICE_PORT)}
    answer = outside.reaches(key.name, SERVICE_PORT)
    may_be_replica = any(is_replica(endpoint.instance) for endpoint in endpoints)  # the addresses of replicas are not read
    if answer not in (expected or {None}) and (backends or not may_be_replica) and not any(backend.hides(client) for backend in backends):
        yield f"{key} is answered by {answer} instead of {sorted(expected) or None}"
    owners = {name for server in trial.cluster.members if server.public_address == key.name for name in server.names}
    if (answer := outside.reaches(key.name, PRIVATE_PORT)) not in (owners or {None}):
        yield f"port {PRIVATE_PORT} of {key}, which is not forwarded, is answered by {answer} instead of {sorted(owners) or None}"
    if len(holders := [server.name for server in trial.cluster.members if key.name in server.addresses()]) > 1:
        yield f"the address of {key} is on {holders} at once"


def connections(trial):
    inventory = trial.inventory
    configured = list(endpoints_of(inventory))
    probed = in_parallel(lambda endpoint: with_addresses(trial, endpoint), [endpoint for endpoint in configured if not is_replica(endpoint.instance)])
    addressed = [endpoint for endpoint in probed if endpoint.addresses and "." in endpoint.addresses[0]]
    yield from (f"{endpoint.instance} gets no address from {endpoint.network}" for endpoint in probed if endpoint not in addressed)
    for endpoint in addressed:
        fixed = inventory[endpoint.instance]["expanded_devices"]["eth0"].get("ipv4.address")
        if fixed and fixed != endpoint.addresses[0]:
            yield f"{endpoint.instance} gets the address {endpoint.addresses[0]} instead of {fixed}"
    for problems in in_parallel(lambda sender: connections_from(trial, sender, addressed), addressed):
        yield from problems
    backends = addressed + [endpoint for endpoint in configured if is_replica(endpoint.instance)]
    listeners = {**inventory.of("forward"), **inventory.of("load-balancer")}
    for problems in in_parallel(lambda key: list(published_service(trial, key, listeners[key], backends)), listeners):
        yield from problems


def announced_routes(trial):
    """Compares the IPv4 prefixes that the BGP peer has received with the networks, forwards and load balancers."""
    cluster, inventory = trial.cluster, trial.inventory
    if not cluster.bgp_speakers & set(cluster.members):
        return
    expected = {str(subnet_of(shown["config"])) for shown in inventory.of("network").values() if shown["config"]["ipv4.nat"] != "true"}
    expected |= {f"{key.name}/32" for key in (*inventory.of("forward"), *inventory.of("load-balancer"))
                 if "." in key.name and ipaddress.ip_address(key.name) not in subnet_of(inventory[key.parent]["config"])}
    expected -= {f"{server.public_address}/32" for server in cluster.members}
    if (received := set(cluster.bgp_peer.paths())) != expected:
        yield f"the BGP peer has the routes {sorted(received)} instead of {sorted(expected)}"


def zones(trial):
    for server in trial.cluster.members:
        if server in trial.dns_servers:
            for key, record in trial.inventory.of("record").items():
                answer = trial.cluster.outside.resolve(server.host_address, f"{key.name}.{key.parent.name}")
                if answer.split() != [entry["value"] for entry in record["entries"]]:
                    yield f"{server.name} resolves {key} to {answer[:60]!r}"
