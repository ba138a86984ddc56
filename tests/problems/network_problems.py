"""Provokes the problems of networks, uplinks, zones and BGP."""
from bgp_peer import BgpPeer, speaker_config
from hosts import LINK, OUTSIDE, Namespace, run
from loopback import wait_for
from uplinks_case import UPLINK_CONFIG, HostWithUplink
from views import ProblemTest, covers

NFT = "/usr/sbin/nft"


class NetworkProblemTest(ProblemTest):
    def create_network(self, name, config, kind="bridge"):
        self.api.done("POST", "/1.0/networks", {"name": name, "type": kind, "config": {"ipv6.address": "none", **config}})
        return f"/1.0/networks/{name}"


class Bridges(NetworkProblemTest):
    @covers("network_unavailable", "network_traffic_dropped", "instance_routes_missing", "zones_unanswered")
    def test_conflicts_with_the_host_and_a_faulty_zone(self):
        host, = self.start(1).members
        self.create_network("taken", {"ipv4.address": "10.21.0.1/24"})
        host.power_off()
        host.boot().run("ip", "link", "add", "taken", "type", "veth")
        self.cluster.restart(host)
        self.create_network("br0", {"ipv4.address": "10.20.0.1/24"})
        self.cluster.launch("web", host, "br0", {"ipv4.routes": "192.0.2.0/24"})
        host.run("ip", "route", "replace", "blackhole", "192.0.2.0/24")
        host.run("iptables", "-P", "FORWARD", "DROP")
        self.configure({"core.dns_address": host.host_address})
        records = "/1.0/network-zones/shop.example/records"
        self.api.done("POST", "/1.0/network-zones", {"name": "shop.example", "config": {"peers.ns.address": OUTSIDE}})
        self.api.ask("POST", records, {"name": "@", "entries": [{"type": "CNAME", "value": "other.example"}]})
        kinds = "network_unavailable", "network_traffic_dropped", "instance_routes_missing", "zones_unanswered"
        self.expect_open(*kinds)
        host.run("ip", "link", "delete", "taken")
        host.run("ip", "route", "delete", "blackhole", "192.0.2.0/24")
        for bridge in ("br0", "taken"):
            host.run("iptables", "-I", "FORWARD", "-i", bridge, "-j", "ACCEPT")
        self.api.done("DELETE", f"{records}/@")
        self.expect_resolved(*kinds)

    def test_missing_parent_of_a_tenants_nic_reaches_the_operator(self):
        host, = self.start(1).members
        self.cluster.tenant("shop", {"restricted.devices.nic": "allow"})
        host.run("ip", "link", "add", "up0", "type", "veth")
        self.api.done("POST", "/1.0/networks", {"name": "lan", "type": "macvlan", "config": {"parent": "up0"}})
        self.api.done("POST", "/1.0/profiles?project=shop", {"name": "lan"})
        self.launch("web", project="shop", profiles=["default", "lan"])
        host.run("ip", "link", "delete", "up0")
        self.api.ask("PUT", "/1.0/profiles/lan?project=shop", {"devices": {"eth1": {"type": "nic", "nictype": "macvlan", "parent": "up0"}}})
        self.expect_open("devices_not_applied", "network_unavailable")

    @covers("network_repaired", "network_rules_missing")
    def test_deleted_bridge_is_repaired_and_deleted_rules_are_missing_while_nft_fails(self):
        host, = self.start(1).members
        self.create_network("br0", {"ipv4.address": "10.20.0.1/24", "ipv4.nat": "true"})
        host.run("ip", "link", "delete", "br0")
        self.expect_repair("network_repaired")
        host.replace_file(NFT, "#!/bin/sh\necho 'Error: Could not process rule: Operation not supported' >&2\nexit 1\n")
        Namespace.run(host, NFT, "flush", "ruleset")  # outside the server's mount namespace, nft still works
        self.expect_open("network_rules_missing")
        host.run("umount", "--lazy", NFT)
        self.expect_resolved("network_rules_missing")


class Bgp(NetworkProblemTest):
    @covers("bgp_session_down", "bgp_not_applied")
    def test_wrong_password_and_ipv6_subnet_without_a_next_hop(self):
        host, = self.start(1).members
        peer = BgpPeer(self.cluster.folder, OUTSIDE, [host.host_address], "right")
        self.addCleanup(peer.close)
        self.configure(speaker_config(host)["config"])
        bridge = self.create_network("br0", {**peer.keys, "bgp.peers.router.password": "wrong",
                                             "ipv4.address": "10.20.0.1/24", "ipv6.address": "fd42:20::1/64"})
        self.expect_open("bgp_session_down", "bgp_not_applied")
        self.api.done("PATCH", bridge, {"config": peer.keys})
        self.api.done("PATCH", f"{bridge}?target=n1", {"config": {"bgp.ipv6.nexthop": "2001:db8::2"}})
        self.expect_resolved("bgp_session_down", "bgp_not_applied")


class Overlays(NetworkProblemTest):
    @covers("member_networks_unreachable", "forward_addresses_unanswered")
    def test_firewall_that_drops_tunnels_and_vrrp(self):
        hosts = self.start(2).members
        lan = self.create_network("lan", {"ipv4.address": "10.7.0.1/24"}, "ovn")
        shared = f"{LINK}.100"
        self.api.done("POST", f"{lan}/forwards", {"listen_address": shared, "config": {"target_address": "10.7.0.2"}})
        wait_for(lambda: any(shared in host.addresses() for host in hosts), 120, 0.5)
        for host in hosts:
            host.run("nft", "add table ip other; add chain ip other input { type filter hook input priority -10; };"
                            "add rule ip other input iifname eth0 ip protocol { udp, vrrp } drop")
        self.expect_open("member_networks_unreachable", "forward_addresses_unanswered")
        for host in hosts:
            host.run("nft", "delete table ip other")
        self.expect_resolved("member_networks_unreachable", "forward_addresses_unanswered")

    @covers("gateway_unusable", "uplink_without_gateway", "network_value_invalid")
    def test_uplink_without_carrier_and_external_address_without_a_forward(self):
        host, = self.start(1, host_type=HostWithUplink).members
        self.api.done("POST", "/1.0/networks", {"name": "UPLINK", "type": "physical", "config": {**UPLINK_CONFIG, "parent": "eth1"}})
        lan = self.create_network("lan", {"network": "UPLINK", "ipv4.address": "10.7.0.1/24", "ipv4.nat": "true"}, "ovn")
        forward = {"listen_address": "198.51.100.1"}
        self.api.done("POST", f"{lan}/forwards", forward)
        self.cluster.launch("web", host, "lan", {"ipv4.address.external": forward["listen_address"]})
        self.api.done("DELETE", f"{lan}/forwards/{forward['listen_address']}")
        run("ip", "link", "set", "ext.1", "down")
        kinds = "gateway_unusable", "uplink_without_gateway", "network_value_invalid"
        self.expect_open(*kinds)
        run("ip", "link", "set", "ext.1", "up")
        self.api.done("POST", f"{lan}/forwards", forward)
        self.expect_resolved(*kinds)
