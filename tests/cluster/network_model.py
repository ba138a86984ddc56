"""Applies random changes and faults to networks, ACLs and forwards, and compares the outcome with a model.

After the changes, reachability must match the model's prediction, and the kernel state of each member must equal
the state that the same member builds from scratch after a power cycle."""
import ipaddress
import json
import random

from hosts import LINK, OUTSIDE, in_parallel
from hosts_case import HostsTest

PORTS = (80, 81)
SUBNETS = {"lan": "10.7.0", "br0": "10.20.0"}
# Maps each container to its network, server index and address. A bridge connects only the containers of one server.
CONTAINERS = {"a": ("lan", 0, "10.7.0.10"), "b": ("lan", 1, "10.7.0.11"), "c": ("lan", 1, "10.7.0.12"),
              "d": ("br0", 0, "10.20.0.10"), "e": ("br0", 0, "10.20.0.11")}
ADDRESSES = {"outside": OUTSIDE, **{name: address for name, (_, _, address) in CONTAINERS.items()}}
SHARED_ADDRESS = f"{LINK}.100"
LISTENERS = {SHARED_ADDRESS: "lan", f"{LINK}.2": "lan", f"{LINK}.1": "br0"}
ACLS = ("acl0", "acl1", "acl2")
DEFAULT_KEYS = {direction: f"security.acls.default.{direction}.action" for direction in ("ingress", "egress")}


class Model:
    """Holds the network configuration in the API's format, and predicts which connections are allowed."""

    def __init__(self):
        # The model assumes that both ends must allow a connection. That holds only with an explicit default egress action; see docs/how-to/networks.md.
        self.networks = {name: {DEFAULT_KEYS["egress"]: "reject"} for name in SUBNETS}
        self.nics = {name: {} for name in CONTAINERS}
        self.acls = {name: {"ingress": [], "egress": []} for name in ACLS}
        self.address_set = [OUTSIDE]
        self.forwards = {}  # maps a listen address to {listen port: (container, port)}

    def covers(self, subject, address):
        ranges = self.address_set if subject == "$some" else [subject or "0.0.0.0/0"]
        return any(ipaddress.ip_address(address) in ipaddress.ip_network(one) for one in ranges)

    def allows(self, name, direction, sender, receiver, port):
        if name == "outside":
            return True
        network = CONTAINERS[name][0]
        levels = (self.nics[name], self.networks[network])
        acls = [acl for level in levels for acl in level.get("security.acls", "").split(",") if acl]
        if not acls:
            return True
        defaults = {side: next((level[key] for level in levels if level.get(key)), "reject") for side, key in DEFAULT_KEYS.items()}
        actions = {rule["action"] for acl in acls for rule in self.acls[acl][direction]
                   if rule["state"] != "disabled" and rule["destination_port"] in ("", str(port))
                   and self.covers(rule["source"], ADDRESSES[sender]) and self.covers(rule["destination"], ADDRESSES[receiver])}
        allow_comes_first = defaults[direction] == "allow" if network == "lan" else set(defaults.values()) == {"allow"}
        order = ("allow", "drop", "reject") if allow_comes_first else ("drop", "reject", "allow")
        return next((action for action in order if action in actions), defaults[direction]) == "allow"

    def connects(self, sender, receiver, port):
        return self.allows(sender, "egress", sender, receiver, port) and self.allows(receiver, "ingress", sender, receiver, port)

    def matrix(self):
        """Maps each (sender, address, port) to the name of the container that should answer, or to None."""
        pairs = [(sender, receiver) for sender in CONTAINERS for receiver in ADDRESSES
                 if receiver == "outside" or (receiver != sender and CONTAINERS[receiver][0] == CONTAINERS[sender][0])]
        answers = {(sender, ADDRESSES[receiver], port): receiver if self.connects(sender, receiver, port) else None
                   for sender, receiver in pairs for port in PORTS}
        for address in LISTENERS:
            for port in PORTS:
                target = self.forwards.get(address, {}).get(port)
                answers["outside", address, port] = target[0] if target and self.connects("outside", *target) else None
        return answers


def firewall_of(namespace):
    """Returns one line per nftables object. Rules include their position in the chain, because only that order matters."""
    lines, positions = [], {}
    for item in json.loads(namespace.run("nft", "-j", "-s", "list", "ruleset"))["nftables"]:
        (kind, fields), = item.items()
        fields.pop("handle", None)
        if kind == "rule":
            chain = (fields["family"], fields["table"], fields["chain"])
            fields["position"] = positions[chain] = positions.get(chain, 0) + 1
        if "elem" in fields:
            fields["elem"].sort(key=json.dumps)
        if kind not in ("metainfo", "table"):  # an empty table has no effect
            lines.append(f"{kind} {json.dumps(fields, sort_keys=True)}")
    return lines


def kernel_state(host):
    """Returns the server's network state as a set of lines, without the parts that the kernel or an election decides."""
    lines = {f"program {line}" for program in ("dnsmasq", "keepalived") for line in host.command_lines(program)}
    pick = lambda item, *keys: json.dumps({key: item[key] for key in keys if key in item})
    for namespace in host.namespaces():
        found = firewall_of(namespace)
        for link in namespace.ip("addr"):
            found.append(f"link {pick(link, 'ifname', 'mtu', 'master')} {'UP' in link['flags']}")
            found += [f"address {link['ifname']} {pick(one, 'local', 'prefixlen')}" for one in link["addr_info"] if one["scope"] != "link"]
        for family in ("-4", "-6"):
            found += [f"route {pick(route, 'type', 'dst', 'gateway', 'via', 'dev', 'table', 'metric', 'metrics')}"
                      for route in namespace.ip(family, "route", "show", "table", "all") if route.get("protocol") != "kernel"]
            found += [f"policy {family} {json.dumps(rule)}" for rule in namespace.ip(family, "rule")]
        # With each DHCP reply, dnsmasq makes the container's permanent neighbour entry dynamic, so those entries are skipped.
        found += [f"neighbour {pick(one, 'dst', 'dev', 'lladdr')}" for one in namespace.ip("neigh", "show", "nud", "permanent")
                  if not (one["dev"].startswith("c") and "." in one["dst"])]
        is_elected = lambda line: line.startswith("address") and f'"{SHARED_ADDRESS}"' in line
        lines |= {f"{namespace.name}: {line}" for line in found if not is_elected(line)}
    return lines


class RandomChanges(HostsTest):
    host_count = 2
    maxDiff = None

    def setUp(self):
        self.model = Model()
        self.spare_networks = set()
        for name in ACLS:
            self.api.done("POST", "/1.0/network-acls", {"name": name})
        self.api.done("POST", "/1.0/network-address-sets", {"name": "some", "addresses": self.model.address_set})
        for name, subnet in SUBNETS.items():
            self.api.done("POST", "/1.0/networks", {"name": name, "type": "ovn" if name == "lan" else "bridge", "config": {
                "ipv4.address": f"{subnet}.1/24", "ipv4.nat": "true", "ipv6.address": "none", **self.model.networks[name]}})
            self.outside.run("ip", "route", "add", f"{subnet}.0/24", "via", self.n1.host_address)  # this route is needed while NAT is off
        self.serve(self.outside, *PORTS)
        self.senders = {"outside": self.outside}
        for name, (network, host, address) in CONTAINERS.items():
            self.senders[name] = self.cluster.launch(name, self.cluster[host], network, {"ipv4.address": address})
            for port in PORTS:
                self.senders[name].serve(port)

    def change(self, method, url, body=None):
        print(" ", method, url, json.dumps(body), flush=True)
        self.assertFalse((self.api.done(method, url, body) or {}).get("missing_members"), self.cluster.warnings())

    def acl_setting(self):
        if self.random.random() < 0.5:
            return {"security.acls": ",".join(self.random.sample(ACLS, self.random.choice((0, 1, 1, 2))))}
        return {self.random.choice(list(DEFAULT_KEYS.values())): self.random.choice(("", "allow", "allow", "allow", "drop", "reject"))}

    def subject(self):
        return self.random.choice(["", "", "", "$some", f"{self.random.choice(list(SUBNETS.values()))}.0/24", self.random.choice(list(ADDRESSES.values()))])

    def change_acl(self):
        choice, name = self.random.choice, self.random.choice(ACLS)
        for direction in DEFAULT_KEYS:
            rules = [{"action": choice(("allow", "allow", "allow", "drop", "reject")), "state": choice(("enabled", "enabled", "logged", "disabled")),
                      "protocol": "tcp", "source": self.subject(), "destination": self.subject(), "destination_port": choice(("", *map(str, PORTS)))}
                     for _ in range(self.random.randrange(5))]
            self.model.acls[name][direction] = [rule for at, rule in enumerate(rules) if rule not in rules[:at]]
        self.change("PUT", f"/1.0/network-acls/{name}", self.model.acls[name])

    def change_address_set(self):
        self.model.address_set = self.random.sample(list(ADDRESSES.values()), self.random.randrange(1, 4))
        self.change("PUT", "/1.0/network-address-sets/some", {"addresses": self.model.address_set})

    def change_network_acls(self):
        name, setting = self.random.choice(list(SUBNETS)), self.acl_setting()
        if setting.get(DEFAULT_KEYS["egress"]) == "":
            setting = {DEFAULT_KEYS["egress"]: "reject"}
        self.model.networks[name].update(setting)
        self.change("PATCH", f"/1.0/networks/{name}", {"config": setting})

    def change_nic(self):
        name = self.random.choice(list(CONTAINERS))
        self.model.nics[name].update(self.acl_setting())
        network, _, address = CONTAINERS[name]
        keys = {key: value for key, value in self.model.nics[name].items() if value}
        nic = {"type": "nic", "network": network, "name": "eth0", "ipv4.address": address, **keys}
        self.change("PATCH", f"/1.0/instances/{name}", {"devices": {"eth0": nic}})

    def change_network_key(self):
        name = self.random.choice(list(SUBNETS))
        number = SUBNETS[name].split(".")[1]
        key, values = self.random.choice([
            ("ipv4.nat", ("true", "false", "")), ("bridge.mtu", ("1300", "1400")), ("dns.domain", ("", "lan.test")), ("dns.mode", ("", "none")),
            ("ipv6.address", ("none", f"fd42:{number}::1/64", f"fd43:{number}::1/64")), ("ipv6.nat", ("true", "")), ("ipv4.dhcp.expiry", ("", "2h"))])
        self.change("PATCH", f"/1.0/networks/{name}", {"config": {key: self.random.choice(values)}})

    def change_spare_network(self):
        number = self.random.randrange(3)
        self.spare_networks ^= {number}
        if number not in self.spare_networks:
            return self.change("DELETE", f"/1.0/networks/spare{number}")
        return self.change("POST", "/1.0/networks", {"name": f"spare{number}", "type": self.random.choice(("ovn", "bridge")), "config": {
            "ipv4.address": f"10.30.{number}.1/24", "ipv4.nat": self.random.choice(("true", "false"))}})

    def change_forward(self):
        address = self.random.choice(list(LISTENERS))
        url, exists = f"/1.0/networks/{LISTENERS[address]}/forwards", address in self.model.forwards
        if exists and self.random.random() < 0.3:
            del self.model.forwards[address]
            return self.change("DELETE", f"{url}/{address}")
        targets = [name for name, (network, _, _) in CONTAINERS.items() if network == LISTENERS[address]]
        ports = self.model.forwards[address] = {port: (self.random.choice(targets), self.random.choice(PORTS))
                                                for port in self.random.sample(PORTS, self.random.randrange(1, 3))}
        body = {"listen_address": address, "ports": [
            {"protocol": "tcp", "listen_port": str(listen), "target_address": ADDRESSES[name], "target_port": str(port)}
            for listen, (name, port) in ports.items()]}
        return self.change("PUT", f"{url}/{address}", body) if exists else self.change("POST", url, body)

    def flush_firewall(self, host):
        host.run("nft", "flush", "ruleset")

    def kill_dnsmasq(self, host):
        host.kill_program("dnsmasq")

    def kill_keepalived(self, host):
        host.kill_program("keepalived")

    def cut_power(self, host):
        containers = [container for container in self.cluster.containers if container.host is host]
        for container in containers:
            container.stop_services()
        host.power_cycle()
        self.eventually(self.cluster.online, {"n1", "n2"}, 60)
        for container in containers:
            container.find().lease()
            for port in PORTS:
                container.serve(port)

    def assert_matrix(self):
        expected = self.model.matrix()

        def differences():
            answers = in_parallel(lambda probe: self.senders[probe[0]].reaches(*probe[1:]), expected)
            return {probe: f"{answer} instead of {expected[probe]}" for probe, answer in zip(expected, answers) if answer != expected[probe]}
        self.eventually(differences, {})
        print(f"  {sum(map(bool, expected.values()))} of {len(expected)} connections pass, as predicted", flush=True)

    def settled_state(self, host):
        """Returns the server's kernel state once that state has stayed the same across three reachability checks."""
        states = []
        while len(states) < 4 or any(state != states[-1] for state in states[-4:]):
            self.assertLess(len(states), 30, f"the state of {host.name} keeps changing")
            self.assert_matrix()
            states.append(kernel_state(host))
        return states[-1]

    def run_changes(self, seed, count, power_cuts):
        print(f"seed {seed}", flush=True)
        self.random = random.Random(seed)
        changes = [self.change_acl] * 4 + [self.change_nic] * 4 + [self.change_network_acls, self.change_network_key, self.change_forward] * 3 + [
            self.change_address_set, self.change_spare_network]
        faults = [self.cut_power] * power_cuts + [self.flush_firewall, self.kill_dnsmasq, self.kill_keepalived] * (count // 20)
        # Power cuts happen in the first two thirds of the run, so that enough later changes remain for the final comparison.
        steps = [self.random.randrange(count * 2 // 3 if fault == self.cut_power else count) for fault in faults]
        for step in range(count):
            self.random.choice(changes)()
            for fault in (fault for fault, at in zip(faults, steps) if at == step):
                host = self.random.choice(self.cluster.hosts)
                print(" ", fault.__name__, host.name, flush=True)
                fault(host)
            if step % 10 == 9:
                self.assert_matrix()
        for host, reconciled in [(host, self.settled_state(host)) for host in self.cluster.hosts]:
            self.cut_power(host)
            self.eventually(lambda: sorted(("fresh only " if line not in reconciled else "reconciled only ") + line
                                           for line in kernel_state(host) ^ reconciled), [])
        self.assert_matrix()
