"""Tests the keys of networks and NICs from Incus's API extensions. tests/devices/kernel_networks_trial.py has those that need kernel modules."""
import json
import socket
import subprocess
import unittest

from bgp_peer import CLUSTER_ASN, ROUTER_ASN, speaker_config
from hosts import LINK, OUTSIDE
from loopback import wait_for
from uplinks_case import REMOTE, REMOTE_6, ROUTER, ROUTER_6, UplinkTest, address6

ROUTED = {"type": "nic", "nictype": "routed", "ipv4.address": "192.0.2.1"}
UDP = socket.SOCK_DGRAM


def solicit(container):
    """Returns the address that DHCPv6 offers and its lifetime, or None."""
    link, = container.ip("link", "show", "eth0")
    request = bytes.fromhex("01123456" + "0001000a00030001" + link["address"].replace(":", "") + "0003000c00000001") + bytes(8)
    with container.open_socket(socket.AF_INET6, UDP) as client:
        client.settimeout(1)
        client.bind(("::", 546))
        try:
            client.sendto(request, ("ff02::1:2", 547, 0, link["ifindex"]))
            option = client.recv(1500).partition(bytes.fromhex("00050018"))[2]
        except OSError:
            return None
    return (socket.inet_ntop(socket.AF_INET6, option[:16]), int.from_bytes(option[20:24], "big")) if option else None


def dhcp_values(container, variables):
    script = f"{container.cluster.folder}/print-lease"
    with open(script, "w", encoding="ascii") as file:
        file.write(f'#!/bin/sh\n[ "$1" != bound ] || echo {variables}\n')
    container.run("chmod", "+x", script)
    return container.run("busybox", "udhcpc", "-i", "eth0", "-nq", "-t", "30", "-T", "1", "-s", script).strip()


def prefixes(container):
    return {f"{one['local']}/{one['prefixlen']}" for link in container.ip("addr", "show", "scope", "global") for one in link["addr_info"] if one}


class NetworkExtensions(UplinkTest):
    host_count = 1

    def start(self, nic, name="c1", config=None):
        container = self.cluster.create(name, self.n1, {"eth0": {"type": "nic", **nic}}, config=config)
        self.addCleanup(container.delete)
        container.change_state("start")
        return container.find()

    def add_chain(self, namespace, chain):
        namespace.run("nft", f"add table inet test; delete table inet test; table inet test {{ chain test {{ {chain}; }}; }}")
        self.addCleanup(namespace.run, "nft", "add table inet test; delete table inet test")

    def test_leases_have_the_configured_expiry(self):
        self.bridge({"ipv4.dhcp.expiry": "5m", "ipv6.address": "fd42:1::1/64", "ipv6.dhcp.stateful": "true", "ipv6.dhcp.expiry": "7m"})
        container = self.start({"network": "br0"})
        self.assertEqual(dhcp_values(container, "$lease"), "300")
        self.assertEqual(wait_for(lambda: solicit(container), 30, 0.1)[1], 420)

    def test_a_bridge_without_firewall_keeps_nat_in_the_configured_order(self):
        url = self.bridge({"ipv4.routing": "false"})
        container = self.launch("c1", self.n1, "br0")
        self.serve(self.outside, 80)
        self.assertEqual(container.ask(OUTSIDE, 80), [])
        self.n1.run("ip", "addr", "add", f"{LINK}.99/32", "dev", "eth0")
        self.add_chain(self.n1, f"type nat hook postrouting priority srcnat; ip saddr 10.20.0.0/24 snat ip to {LINK}.99")
        for order, source in (("before", self.n1.host_address), ("after", f"{LINK}.99")):
            self.configure(url, {"ipv4.firewall": "false", "ipv4.nat.order": order})
            self.eventually(lambda: container.ask(OUTSIDE, 80), ["outside", source])

    def test_the_hosts_file_is_served_on_request(self):
        self.n1.replace_file("/etc/hosts", "127.0.0.1 localhost\n192.0.2.7 private.incus\n")
        url = self.bridge()
        container = self.launch("c1", self.n1, "br0")
        for value, answer in (("true", "192.0.2.7"), ("false", "")):
            self.configure(url, {"dns.include_hosts": value})
            self.eventually(lambda: container.resolve("10.20.0.1", "private.incus"), answer)

    def test_snat_gives_outbound_connections_the_listen_address(self):
        self.bridge()
        container = self.launch("c1", self.n1, "br0", ports=[80])
        self.create("/1.0/networks/br0/forwards", {"listen_address": "192.0.2.9", "ports": [
            {"protocol": "tcp", "target_address": container.address, "snat": True, **ports}
            for ports in ({"listen_port": "80-81"}, {"listen_port": "90", "target_port": "91"})]})
        self.outside.run("ip", "route", "add", "192.0.2.9", "via", self.n1.host_address)
        self.serve(self.outside, 80)
        self.eventually(lambda: self.outside.ask("192.0.2.9", 80), ["c1", OUTSIDE])
        for port, source in ((81, "192.0.2.9"), (91, "192.0.2.9"), (92, self.n1.host_address)):
            self.assertEqual(container.ask(OUTSIDE, 80, source=("", port), timeout_s=30), ["outside", source])

    def test_vxlan_tunnels_carry_traffic_and_end_with_their_keys(self):
        url = self.bridge()
        self.n1.run("ip", "-batch", "-", text="link set eth1 up\naddr add 172.31.9.2/24 dev eth1\n")
        self.addCleanup(self.n1.run, "ip", "addr", "del", "172.31.9.2/24", "dev", "eth1")
        self.configure(f"{url}&target=n1", {"tunnel.t.interface": "eth1"})
        self.router.run("ip", "-batch", "-", text="link add vx up type vxlan id 7 group 239.0.0.1 dev eth1 dstport 0\naddr add 10.20.0.200/24 dev vx\n")
        self.serve(self.router, 80)
        for keys in ({"tunnel.t.ttl": "9"}, {"tunnel.t.ttl": "5", "tunnel.t.remote": ROUTER}):
            self.add_chain(self.router, f"type filter hook input priority 0; udp dport 8472 ip ttl != {keys['tunnel.t.ttl']} drop")
            self.configure(url, {"tunnel.t.protocol": "vxlan", "tunnel.t.id": "7", **keys})
            self.eventually(lambda: self.n1.ask("10.20.0.200", 80), [self.router.name, "10.20.0.1"])
        self.configure(url, {"tunnel.t.protocol": "", "tunnel.u.protocol": "vxlan", "tunnel.u.id": "7"})
        self.assertEqual([(link["ifname"], link["mtu"]) for link in self.n1.ip("link", "show", "type", "vxlan")], [("br0-u", 1400)])
        self.n1.run("ip", "link", "add", "br0-v", "type", "veth")
        self.assert_refused("already exists", "PATCH", url, {"config": {"tunnel.v.protocol": "vxlan"}})
        self.api.done("DELETE", url)
        self.eventually(lambda: [link["ifname"] for link in self.n1.ip("link") if link["ifname"].startswith("br0")], ["br0-v"])

    def test_replies_to_a_stateless_rule_need_their_own_rule(self):
        acl = self.acl("web")
        self.overlay()
        defaults = {f"security.acls.default.{direction}.action": "reject" for direction in ("ingress", "egress")}
        guarded, other = self.launch("c1", self.n1, "lan", {"security.acls": "web", **defaults}, [80]), self.launch("c2", self.n1, "lan", ports=[80])
        rule = {"action": "allow-stateless", "state": "enabled", "protocol": "tcp"}
        for forth, back, client, server in (("ingress", "egress", other, guarded), ("egress", "ingress", guarded, other)):
            self.api.done("PUT", acl, {forth: [{**rule, "destination_port": "80"}], back: [{**rule, "source_port": "80"}]})
            self.assertEqual(client.reaches(server.address, 80, timeout_s=30), server.name)
            self.api.done("PUT", acl, {forth: [{**rule, "destination_port": "80"}], back: []})
            self.assertIsNone(client.reaches(server.address, 80, timeout_s=0.3))

    def test_default_actions_of_a_nic_apply_and_are_logged(self):
        self.acl("web")
        self.overlay({"security.acls": "web", "security.acls.default.egress.action": "allow"})
        server, client = self.launch("c1", self.n1, "lan", ports=[8081]), self.launch("c2", self.n1, "lan")
        self.assertIsNone(client.reaches(server.address, 8081))
        log = lambda: self.n1.run("sh", "-c", f"cat {self.n1.dir}/network-logs/*.-", check=False)
        server.set_nic({"security.acls.default.ingress.action": "allow", "security.acls.default.ingress.logged": "true"})
        self.eventually(lambda: (client.reaches(server.address, 8081), "8081" in log()), ("c1", True))

    def test_an_overlay_nic_with_none_has_no_address(self):
        self.overlay({"ipv6.address": "fd42:2::1/64"})
        container, other = self.launch("c1", self.n1, "lan"), self.launch("c2", self.n1, "lan")
        container.set_nic({"ipv6.address": "none"})
        self.assertEqual(prefixes(container), {f"{container.address}/24"})
        container.set_nic({"ipv4.address": "none"})
        container.change_state("restart")
        self.assertEqual((prefixes(container.find()), container.run("sysctl", "-n", "net.ipv6.conf.eth0.autoconf")), (set(), "0\n"))
        self.eventually(lambda: other.resolve("10.7.0.1", "c1.incus", "AAAA"), "")
        routes = self.n1.namespaces()[1].ip("route", "show", "table", "all")
        self.assertCountEqual([one["dst"] for one in routes if one.get("dev", "").startswith("c") and one["dst"].startswith(("10.", "fd"))],
                              [other.address, address6(other)])

    def test_overlay_dhcp_gives_single_addresses_and_can_be_turned_off(self):
        url = self.overlay({"ipv6.address": "fd42:2::1/64", "ipv4.l3only": "true", "ipv6.l3only": "true", "ipv6.dhcp.stateful": "true"})
        container, other = self.start({"network": "lan"}), self.start({"network": "lan"}, "c2")
        self.assertEqual(dhcp_values(container, "$mask $staticroutes"), "32 10.7.0.1/32 0.0.0.0 0.0.0.0/0 10.7.0.1")
        self.assertEqual(prefixes(container), {wait_for(lambda: solicit(container), 30, 0.1)[0] + "/128"})
        other.serve(80)
        self.eventually(lambda: container.reaches(address6(other), 80), "c2")
        self.configure(url, {"ipv4.dhcp": "false", "ipv6.dhcp": "false"})
        self.eventually(lambda: prefixes(container), set())
        self.assertNotRegex(self.n1.namespaces()[1].run("ss", "-Hlnuw"), r":(58|67|547)\s")  # router advertisements, DHCP and DHCPv6

    def test_a_nic_can_be_disconnected_and_detached(self):
        self.bridge()
        self.overlay()
        self.serve(self.n1, 80)
        container = self.start(ROUTED)
        flags = lambda: container.ip("link", "show", "eth0")[0]["flags"]
        for nic in (ROUTED, {"network": "br0"}, {"network": "lan"}):
            container.set_devices(eth0={"type": "nic", **nic, "connected": "false"})
            self.assertNotIn("LOWER_UP", flags())
            container.change_state("restart")
            container.find()
            self.assertNotIn("LOWER_UP", flags())
            container.set_nic({"connected": "true"})
            if "network" in nic:
                container.lease()
            self.eventually(lambda: container.reaches(self.n1.host_address, 80), "n1")
            container.set_nic({"attached": "false"})
            self.assertNotIn("eth0", container.run("ip", "link"))

    def test_outgoing_packets_have_the_priority_of_their_nic(self):
        self.bridge()
        self.overlay()
        self.serve(self.outside, 80)
        self.outside.run("ip", "route", "add", "192.0.2.1", "via", self.n1.host_address)
        container = self.start({**ROUTED, "limits.priority": "70000"})
        for network, namespace in ((None, self.n1), ("br0", self.n1), ("lan", self.n1.namespaces()[1])):
            if network:
                container.set_devices(eth0={"type": "nic", "network": network, "limits.priority": "70000"})
                container.lease()
            self.add_chain(namespace, "type filter hook forward priority 9; tcp dport 80 meta priority 70000 reject with tcp reset")
            self.eventually(lambda: container.reaches(OUTSIDE, 80), None)
            container.set_nic({"limits.priority": ""})
            self.eventually(lambda: container.reaches(OUTSIDE, 80), "outside")
        self.assertNotIn("priority set", self.n1.run("nft", "list", "ruleset"))

    def test_a_routed_nic_takes_no_address_or_interface_name_that_is_in_use(self):
        self.outside.run("ip", "-batch", "-", text=f"addr add {LINK}.77/32 dev hub\naddr add fd00:77::1/64 dev hub nodad\n")
        wait_for(lambda: self.n1.addresses("dev", "eth0", "scope", "link", "-tentative"), 30, 0.1)
        nic = {**ROUTED, "parent": "eth0", "host_name": "chosen0"}
        container = self.start(nic)
        self.assertEqual(self.n1.ip("route", "get", "192.0.2.1")[0]["dev"], "chosen0")
        for keys, error, remedy in (({"ipv4.address": f"{LINK}.77"}, "in use on parent network", {"ipv4.neighbor_probe": "false"}),
                                    ({"ipv6.address": "fd00:77::1"}, "in use on parent network", {"ipv6.neighbor_probe": "false"}),
                                    ({"host_name": "eth1"}, "already exists", {"host_name": "chosen0"})):
            container.change_state("stop")
            container.set_devices(eth0={**nic, **keys})
            with self.assertRaisesRegex(AssertionError, error):
                container.change_state("start")
            container.set_nic(remedy)
            container.change_state("start")

    def test_an_uplink_with_gateway_hwaddr_needs_no_discovery(self):
        hwaddr = self.router.ip("link", "show", "eth1")[0]["address"]
        self.uplink({"ipv4.gateway": "172.31.9.250/24", "ipv4.gateway.hwaddr": hwaddr, "ipv6.gateway": f"{ROUTER_6}f/64", "ipv6.gateway.hwaddr": hwaddr})
        self.overlay()
        container = self.launch("c1", self.n1, "lan")
        self.eventually(lambda: [container.reaches(address, 80) for address in (REMOTE, REMOTE_6)], ["remote"] * 2)

    def test_a_nic_leaves_the_uplink_from_its_external_address(self):
        self.uplink()
        self.overlay()
        container = self.launch("c1", self.n1, "lan")
        for key, address, remote in (("ipv4.address.external", "198.51.100.1", REMOTE), ("ipv6.address.external", "2001:db8:1::1", REMOTE_6)):
            with self.assertRaisesRegex(AssertionError, "create that forward first"):
                container.set_nic({key: address})
            self.forward("lan", address)
            container.set_nic({key: address})
            self.eventually(lambda remote=remote: container.ask(remote, 80), ["remote", address])

    def test_an_unnumbered_bgp_peer_gets_ipv4_and_ipv6_routes(self):
        self.outside.run("ip", "link", "add", "p2p", "netns", str(self.n1.init), "type", "veth", "peer", "name", "p2p", "netns", str(self.router.init))
        for host, address in ((self.n1, "fe80::1"), (self.router, "fe80::2")):
            host.run("ip", "-batch", "-", text=f"link set p2p addrgenmode none\nlink set p2p up\naddr add {address}/64 dev p2p nodad\n")
        path = f"{self.cluster.folder}/peer"
        with open(path, "w", encoding="ascii") as config:
            config.write(f"""router id {ROUTER}; protocol device {{}}
                protocol kernel {{ ipv4 {{ export all; }}; }} protocol kernel {{ ipv6 {{ export all; }}; }}
                protocol bgp {{ local as {ROUTER_ASN}; neighbor fe80::1%p2p as {CLUSTER_ASN}; passive;
                  ipv4 {{ import all; export none; extended next hop; }}; ipv6 {{ import all; export none; }}; }}""")
        peer = self.enterContext(subprocess.Popen(self.router.nsenter("bird", "-f", "-c", path, "-s", f"{path}.socket")))
        self.addCleanup(peer.terminate)
        self.api.done("PATCH", "/1.0?target=n1", speaker_config(self.n1))
        self.bridge({"ipv4.nat": "false", "ipv6.address": "fd42:20::1/64", "bgp.peers.tor.interface": "p2p", "bgp.peers.tor.asn": str(ROUTER_ASN)})
        self.eventually(lambda: {route["dst"] for route in self.router.ip("route", "show", "table", "all", "proto", "bird") if "fe80::1" in json.dumps(route)},
                        {"10.20.0.0/24", "fd42:20::/64"}, 60)
        self.eventually(lambda: [(one["address"], one["state"]) for one in self.api.done("GET", "/1.0/cluster/overview")["bgp"]], [("p2p", "Established")])

    def test_an_application_container_has_the_static_addresses_of_its_nic(self):
        self.bridge({"ipv6.address": "fd42:20::1/64"})
        self.overlay({"ipv6.address": "fd42:7::1/64"})
        config = {"image.type": "oci", "oci.entrypoint": "sleep 9999", "oci.dns.nameservers": "192.0.2.53", "oci.dns.search": "example.org"}
        gateways = lambda one: [route["gateway"] for family in ("-4", "-6") for route in one.ip(family, "route", "show", "default")]
        for name, number, way in (("a", 20, {"network": "br0"}), ("b", 7, {"network": "lan"}), ("c", 9, {"nictype": "macvlan", "parent": "eth0"})):
            nic = {**way, "ipv4.address": f"10.{number}.0.50/25", "ipv4.gateway": f"10.{number}.0.1",
                   "ipv6.address": f"fd42:{number}::50/64", "ipv6.gateway": f"fd42:{number}::1"}
            container = self.start(nic, name, config)
            self.assertEqual(prefixes(container), {nic["ipv4.address"], nic["ipv6.address"]})
            self.assertEqual(gateways(container), [nic["ipv4.gateway"], nic["ipv6.gateway"]])
            if "network" in way:
                self.assertIn(f"192.0.2.53\nnameserver 10.{number}.0.1", self.api.get(container.url("/files") + "&path=/etc/resolv.conf").body.decode())
            for gateway in gateways(container) if "network" in way else ():
                self.eventually(lambda container=container, gateway=gateway: container.resolve(gateway, f"{container.name}.incus"), f"10.{number}.0.50")
            with self.assertRaisesRegex(AssertionError, "already defined on another NIC"):
                self.start({**way, "ipv4.address": f"10.{number}.0.50/24"}, "twin", config)
            container.set_nic({"ipv4.gateway": "none", "ipv6.address": "none", "ipv6.gateway": ""})
            self.assertEqual((prefixes(container), gateways(container)), ({nic["ipv4.address"]}, []))
        self.assertEqual(self.api.get(container.url("/files") + "&path=/etc/resolv.conf").body, b"nameserver 192.0.2.53\nsearch example.org\n")

    def test_keys_are_refused_where_they_cannot_act_or_would_affect_other_projects(self):
        self.bridge()
        self.overlay()
        self.cluster.tenant("shop", {"features.networks": "false"})
        bridged, ipvlan = {"network": "br0"}, {"nictype": "ipvlan", "parent": "eth0"}
        for project, nic, error in (
                ("default", {**bridged, "ipv4.address": "10.20.0.5/24"}, "application container"),
                ("default", {**bridged, "vlan.tagged": "5-4095"}, "Invalid value"),
                ("default", {**bridged, "vlan.tagged": "5", "security.ipv4_filtering": "true"}, "cannot filter tagged frames"),
                ("default", {"network": "lan", "queue.discipline": "fq"}, "needs a NIC of type bridged"),
                ("default", {**ipvlan, "hwaddr": "02:00:00:00:00:01"}, "no effect"),
                ("default", {**ipvlan, "connected": "false"}, "needs a NIC of type"),
                ("default", {**ipvlan, "gvrp": "true"}, "set vlan"),
                ("shop", {**bridged, "vlan.tagged": "5"}, "VLAN"),
                ("shop", {**bridged, "limits.priority": "5"}, "other projects"),
                ("shop", {"network": "lan", "ipv4.address.external": "192.0.2.1"}, "only on its own networks")):
            with self.subTest(nic), self.assertRaisesRegex(AssertionError, error):
                self.cluster.create("refused", self.n1, {"eth0": {"type": "nic", **nic}}, project).delete()


if __name__ == "__main__":
    unittest.main()
