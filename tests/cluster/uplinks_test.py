"""Tests overlay networks whose outside traffic passes an uplink network."""
import os
import re
import signal
import socket
import subprocess
import unittest

from hosts import OUTSIDE, run
from loopback import ROOT, wait_for
from uplinks_case import REMOTE, REMOTE_6, ROUTER, ROUTER_6, UPLINK, AnswerWatch, UplinkTest, address6

NETWORKS, LAN = "/1.0/networks", "/1.0/networks/lan"
FIRST = "172.31.9.10"
INCUS = os.environ.get("MUSTER_INCUS", os.path.join(ROOT, "build/incus-client/incus"))


class Traffic(UplinkTest):
    def incus(self, command, text=""):
        environment = {**os.environ, "INCUS_DIR": self.n1.dir, "INCUS_CONF": f"{self.cluster.folder}/client"}
        done = subprocess.run([INCUS, *command.split()], input=text, env=environment, capture_output=True, text=True, timeout=90)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def define_with_the_client(self, name, kind, parent, keys=""):
        self.router.run("ip", "neigh", "flush", "dev", "eth1")
        self.delete_later(f"{NETWORKS}/{name}")
        for host in self.members:
            self.incus(f"network create {name} --type={kind} parent={parent} --target={host.name}")
        self.incus(f"network create {name} --type={kind} {keys}")

    def check_both_directions(self, network):
        state, gateway = self.state(network), self.api.get(f"{NETWORKS}/{network}").metadata["config"]["ipv4.address"].split("/")[0]
        for host in self.members[:2]:
            container = self.launch(f"c{host.number}", host, network, ports=[80])
            self.eventually(lambda: container.ask(REMOTE, 80), ["remote", state["uplink_ipv4"]])
            self.eventually(lambda: container.ask(REMOTE_6, 80), ["remote", state["uplink_ipv6"]])
            self.eventually(lambda: container.resolve(gateway, "remote.example"), REMOTE)
            for listen, target, client in ((f"172.31.9.3{host.number}", container.address, REMOTE), (f"fd00:9::3{host.number}", address6(container), REMOTE_6)):
                self.forward(network, listen, [80], target)
                self.eventually(lambda: self.remote.ask(listen, 80), [container.name, client])
        for address in (state["uplink_ipv4"], state["uplink_ipv6"]):
            for sender in (self.remote, self.router):
                self.router.run("ip", "neigh", "flush", "dev", "eth1")
                sender.run("ping", "-c1", "-w20", address)
        self.assertEqual(self.cluster.warnings(), [])

    def test_networks_as_incus_deploy_defines_them_carry_traffic(self):
        self.define_with_the_client("LOCAL", "macvlan", "eth0")
        self.define_with_the_client("UPLINK", "physical", "eth1", f"ipv4.gateway={ROUTER}/24 ipv6.gateway={ROUTER_6}/64 "
                                    f"ipv4.ovn.ranges={FIRST}-172.31.9.19 dns.nameservers={REMOTE}")
        self.delete_later(f"{NETWORKS}/default")
        self.incus("network create default --type=ovn network=UPLINK")
        self.check_both_directions("default")

    def test_cluster_of_the_ovn_how_to_carries_traffic(self):
        self.define_with_the_client("UPLINK", "physical", "eth1", f"ipv4.ovn.ranges={FIRST}-172.31.9.19 ipv6.ovn.ranges=fd00:9::10-fd00:9::19 "
                                    f"ipv4.gateway={ROUTER}/24 ipv6.gateway={ROUTER_6}/64 dns.nameservers={REMOTE_6}")
        self.incus("config set network.ovn.northbound_connection=tcp:10.78.6.1:6641")
        self.delete_later(f"{NETWORKS}/my-ovn")
        self.incus("network create my-ovn --type=ovn")
        self.eventually(lambda: [warning["type"] for warning in self.cluster.warnings()], ["Server configuration key has no effect"])
        self.incus("config unset network.ovn.northbound_connection")
        self.eventually(self.cluster.warnings, [])
        self.assertEqual([self.state("my-ovn")[key] for key in ("uplink_ipv4", "uplink_ipv6")], [FIRST, "fd00:9::10"])
        self.check_both_directions("my-ovn")
        self.assertIn("uplink   UPLINK: the gateway is n", self.n1.muster("status").stdout)

    def test_bridge_of_the_ovn_how_to_serves_as_an_uplink(self):
        self.set_chassis(self.n1)
        bridge = self.bridge({"ipv6.address": "fd42:20::1/64", "ipv4.routes": "192.0.2.0/24", "ipv6.routes": "2001:db8:2::/64"})
        self.assert_refused("also assigned by DHCP", "PATCH", bridge, {"config": {"ipv4.ovn.ranges": "10.20.0.200-10.20.0.210"}})
        self.incus("network set br0 ipv4.dhcp.ranges=10.20.0.2-10.20.0.99 ipv4.ovn.ranges=10.20.0.200-10.20.0.210")
        self.overlay({"network": "br0"})
        self.serve(self.outside, 80)
        neighbour, container = self.launch("b1", self.n1, "br0", ports=[80]), self.launch("c2", self.members[1], "lan", ports=[80])
        self.eventually(lambda: container.ask(OUTSIDE, 80), ["outside", self.n1.host_address])
        self.eventually(lambda: container.ask(neighbour.address, 80), ["b1", "10.20.0.200"])
        self.eventually(lambda: container.ask(address6(neighbour), 80), ["b1", self.state()["uplink_ipv6"]])
        for listen, target in (("192.0.2.5", container.address), ("2001:db8:2::5", address6(container))):
            self.forward("lan", listen, [80], target)
            self.eventually(lambda: self.n1.reaches(listen, 80), "c2")
        self.cluster.tenant("guest", {"restricted.networks.uplinks": "br0"})
        self.create(NETWORKS, {"name": "other", "type": "ovn"}, "guest")
        isolated = self.launch("i1", self.n1, "other", project="guest")
        self.eventually(lambda: [isolated.reaches(target, 80) for target in ("192.0.2.5", neighbour.address)], ["c2", None])
        self.assertIn("default-lan.uplink,,10.20.0.200,UPLINK", self.incus("network list-leases br0 -f csv"))

    def test_network_without_nat_reaches_the_forward_of_its_peer(self):
        self.uplink()
        for name, address in (("p", "198.51.100.65/28"), ("q", "198.51.100.81/28")):
            self.create(NETWORKS, {"name": name, "type": "ovn", "config": {"ipv4.address": address, "ipv4.nat": "false"}})
        client, server = self.launch("c1", self.n1, "p"), self.launch("c2", self.members[1], "q", ports=[80])
        for own, other in ("pq", "qp"):
            self.create(f"{NETWORKS}/{own}/peers", {"name": other, "target_network": other})
        self.forward("q", "198.51.100.5", [80], server.address)
        self.eventually(lambda: client.ask("198.51.100.5", 80), ["c2", client.address])

    def test_subnets_without_nat_are_answered_for_or_routed(self):
        self.uplink()
        self.overlay({"ipv4.address": "198.51.100.1/26", "ipv4.nat": "false", "ipv6.address": "2001:db8:1:1::1/64"})
        container = self.launch("c2", self.members[1], "lan", ports=[80])
        for own, remote in ((container.address, REMOTE), (address6(container), REMOTE_6)):
            self.eventually(lambda: self.remote.ask(own, 80), ["c2", remote])
            self.eventually(lambda: container.ask(remote, 80), ["remote", own])
            self.assertRegex(self.remote.run("ping", "-c2", "-w10", "-Mdo", "-s1440", own, check=False), "mtu ?= ?1430")
        self.configure(UPLINK, {"ovn.ingress_mode": "routed"})
        for own, next_hop in ((container.address, FIRST), (address6(container), self.state()["uplink_ipv6"])):
            self.eventually(lambda: self.router.run("ip", "neigh", "flush", "dev", "eth1") or self.remote.reaches(own, 80), None)
            self.router.run("ip", "route", "add", own, "via", next_hop)
            self.addCleanup(self.router.run, "ip", "route", "del", own)
            self.eventually(lambda: self.remote.reaches(own, 80), "c2")

    def test_nat_address_and_external_routes_are_used_outside(self):
        self.uplink()
        self.overlay({"ipv4.nat.address": "198.51.100.77", "ipv6.nat.address": "2001:db8:1::77"})
        container = self.launch("c2", self.members[1], "lan", {"ipv4.routes.external": "198.51.100.80/30", "ipv4.routes": "198.51.100.90/32"}, [80])
        self.eventually(lambda: container.ask(REMOTE, 80), ["remote", "198.51.100.77"])
        self.eventually(lambda: container.ask(REMOTE_6, 80), ["remote", "2001:db8:1::77"])
        with self.remote.open_socket(socket.AF_INET, socket.SOCK_DGRAM) as receiver:
            receiver.bind(("", 99))
            receiver.settimeout(10)
            for source in ("198.51.100.90", "198.51.100.81"):  # only the external route may appear outside
                container.run("ip", "addr", "add", source, "dev", "lo")
                container.ask(REMOTE, 99, socket.SOCK_DGRAM, (source, 0), 0.2)
            self.assertEqual(receiver.recvfrom(10)[1][0], "198.51.100.81")
        self.eventually(lambda: self.remote.reaches("198.51.100.81", 80), "c2")
        self.assert_refused("198.51.100.77/32", "PATCH", UPLINK, {"config": {"ipv4.routes": "198.51.100.80/28"}})

    def test_ingress_rule_does_not_allow_traffic_to_the_gateway_on_another_member(self):
        self.uplink()
        acl = self.acl("web", ingress=[80], egress=[81])
        self.overlay({"security.acls": "web"})
        self.addCleanup(self.remote.serve(81).close)
        for host in self.members[:2]:
            container = self.launch(f"c{host.number}", host, "lan", ports=[80, 81])
            listen = f"198.51.100.{host.number}"
            self.forward("lan", listen, target=container.address)
            self.eventually(lambda: [container.reaches(REMOTE, port) for port in (80, 81)], [None, "remote"])
            self.eventually(lambda: [self.remote.reaches(listen, port) for port in (80, 81)], [container.name, None])
        self.assertTrue(self.api.get(acl).metadata["used_by"])

    def test_network_changes_between_the_hosts_and_the_uplink_and_leaves_nothing_behind(self):
        self.overlay()
        self.uplink()
        self.serve(self.outside, 80)
        container = self.launch("c2", self.members[1], "lan")
        self.configure(LAN, {"network": "UPLINK"})
        self.eventually(lambda: container.ask(REMOTE, 80), ["remote", FIRST])
        self.assertEqual(self.api.get(UPLINK).metadata["used_by"], [LAN])
        self.assert_refused("in use as the uplink", "DELETE", UPLINK)
        self.configure(LAN, {"network": ""})
        self.eventually(lambda: container.ask(OUTSIDE, 80), ["outside", container.host.host_address])
        self.assertEqual(self.state()["uplink_ipv4"], "")
        self.assertEqual([space.name for host in self.members for space in host.namespaces() if "uplink" in space.name], [])

    def test_tenant_is_limited_to_its_uplink_and_subnets_and_cannot_reach_the_members(self):
        self.uplink()
        tenant = self.cluster.tenant("shop", {"restricted.networks.uplinks": "any", "restricted.networks.subnets": "UPLINK:198.51.100.64/28"})
        own, forwards = f"{LAN}?project=shop", f"{LAN}/forwards?project=shop"
        self.assert_refused("restricted.networks.uplinks", "POST", f"{NETWORKS}?project=shop", {"name": "lan", "config": {"network": "UPLINK"}}, tenant())
        project = self.api.get("/1.0/projects/shop").metadata
        self.api.done("PUT", "/1.0/projects/shop", {"config": {**project["config"], "restricted.networks.uplinks": "UPLINK"}})
        self.delete_later(own)
        tenant().done("POST", f"{NETWORKS}?project=shop", {"name": "lan"})
        for key, value, text in (("network", "", "restricted.networks.uplinks"), ("ipv4.nat.address", "198.51.100.1", "restricted.networks.subnets"),
                                 ("volatile.network.ipv4.address", "172.31.9.50", "restricted client")):
            self.assert_refused(text, "PATCH", own, {"config": {key: value}}, tenant())
        container = self.launch("t2", self.members[1], "lan", {"ipv4.routes.external": "198.51.100.66/32"}, [80], "shop")
        self.assert_refused("restricted.networks.subnets", "POST", forwards, {"listen_address": "198.51.100.1"}, tenant())
        tenant().done("POST", forwards, {"listen_address": "198.51.100.65", "config": {"target_address": container.address}})
        self.eventually(lambda: self.remote.reaches("198.51.100.65", 80), "t2")
        n3 = self.members[2]
        self.serve(n3, 22)
        n3.run("ip", "route", "add", FIRST, "via", self.router.host_address)
        self.addCleanup(n3.run, "ip", "route", "del", FIRST)
        self.eventually(lambda: container.reaches(REMOTE, 80), "remote")
        self.assertIsNone(container.reaches(n3.host_address, 22))
        self.configure(own, {"security.isolation": "false"})
        self.eventually(lambda: container.reaches(n3.host_address, 22), "n3")


class Failover(UplinkTest):
    def setUp(self):
        self.set_chassis(*self.members[1:])
        self.uplink()
        self.overlay()
        self.container = self.launch("c1", self.n1, "lan", ports=[80])
        self.forward("lan", "198.51.100.1", [80], self.container.address)
        self.check_traffic()
        self.first = self.gateway()
        self.second, = set(self.members[1:]) - {self.first}

    def check_traffic(self):
        self.eventually(lambda: [self.container.reaches(REMOTE, 80), self.container.reaches(REMOTE_6, 80), self.remote.reaches("198.51.100.1", 80)],
                        ["remote", "remote", "c1"])

    def assigned_gateways(self):
        """An overloaded machine can cause further changes of the gateway, so the tests compare the answers with this history."""
        return re.findall(r"gateway\W+(n\d)", self.n1.muster("history", "UPLINK").stdout)

    def check_takeover(self, fault, repair):
        earlier = len(self.assigned_gateways()) - 1
        with AnswerWatch(self.outside, self.members, FIRST) as watch:
            wait_for(lambda: watch.holders, 30)
            fault()
            try:
                self.eventually(lambda: watch.holders[-1], self.second.name)
                self.check_traffic()
            finally:
                repair()
            self.eventually(lambda: [link for space in self.first.namespaces() for link in space.ip("link") if link["ifname"] == "port"], [])
            self.eventually(lambda: self.first.unix().get(f"{LAN}?consistency=strict").status, 200)
        assigned = iter(self.assigned_gateways()[earlier:])
        self.assertTrue(all(holder in assigned for holder in watch.holders), watch.holders)

    def test_gateway_loses_power(self):
        self.check_takeover(self.first.power_off, lambda: self.cluster.restart(self.first))

    def test_gateway_is_cut_off_from_the_cluster_but_not_from_the_uplink(self):
        self.check_takeover(lambda: run("ip", "link", "set", self.first.link, "nomaster"), lambda: run("ip", "link", "set", self.first.link, "master", "hub"))

    def test_daemon_of_the_gateway_is_frozen(self):
        self.check_takeover(lambda: os.kill(self.first.pid, signal.SIGSTOP), lambda: os.kill(self.first.pid, signal.SIGCONT))

    def test_uplink_cable_of_the_gateway_is_pulled(self):
        def pull():
            run("ip", "link", "set", f"ext.{self.first.number}", "down")
            self.eventually(lambda: [warning["location"] for warning in self.cluster.warnings() if "no carrier" in warning["last_message"]], [self.first.name])
        self.check_takeover(pull, lambda: run("ip", "link", "set", f"ext.{self.first.number}", "up"))

    def test_open_connection_continues_when_its_own_member_becomes_the_gateway_and_hands_over(self):
        with self.remote.open_socket(socket.AF_INET, socket.SOCK_STREAM) as listener, self.container.open_socket(socket.AF_INET, socket.SOCK_STREAM) as client:
            listener.bind(("", 0))
            listener.listen()
            client.settimeout(60)
            client.connect((REMOTE, listener.getsockname()[1]))
            with listener.accept()[0] as server:
                server.settimeout(60)
                for host in (self.n1, self.second):
                    self.set_chassis(host)
                    self.eventually(self.gateway, host)
                    for sender, receiver in ((client, server), (server, client)):
                        sender.send(b"x")
                        self.assertEqual(receiver.recv(1), b"x")

    def test_gateway_without_a_quorum_stops_answering(self):
        answers = lambda: " 0% packet loss" in self.remote.run("ping", "-c1", "-w1", FIRST, check=False)
        self.eventually(answers, True)
        for sent, expected in ((signal.SIGSTOP, False), (signal.SIGCONT, True)):
            for host in (self.n1, self.second):
                os.kill(host.pid, sent)
            wait_for(lambda: answers() == expected, 30)
        self.check_traffic()


class SingleServer(UplinkTest):
    host_count = 1

    def test_traffic_does_not_depend_on_the_daemon(self):
        self.uplink()
        self.overlay()
        container = self.launch("c1", self.n1, "lan")
        self.eventually(lambda: container.reaches(REMOTE, 80), "remote")
        self.n1.kill()
        self.addCleanup(self.cluster.restart, self.n1)
        self.assertIn(" 0% packet loss", container.run("ping", "-c4", REMOTE))

    def test_outside_addresses_are_unique_and_follow_the_uplink(self):
        self.uplink({"ipv4.ovn.ranges": "172.31.9.0-172.31.9.3", "ipv6.gateway": ""})
        for name in ("one", "two"):
            self.create(NETWORKS, {"name": name, "type": "ovn"})
        addresses = lambda field="uplink_ipv4": [self.state(name)[field] for name in ("one", "two")]
        self.assertEqual(addresses(), ["172.31.9.2", "172.31.9.3"])
        self.assert_refused("has no free address", "POST", NETWORKS, {"name": "three", "type": "ovn"})
        self.assert_refused("not a free address", "PATCH", f"{NETWORKS}/two", {"config": {"volatile.network.ipv4.address": "172.31.9.2"}})
        self.assert_refused("has no free address", "PATCH", UPLINK, {"config": {"ipv4.gateway": "172.31.8.1/24", "ipv4.ovn.ranges": "172.31.8.5-172.31.8.5"}})
        self.configure(UPLINK, {"ipv4.gateway": "172.31.8.1/24", "ipv4.ovn.ranges": "172.31.8.5-172.31.8.6", "ipv6.gateway": f"{ROUTER_6}/64"})
        self.assertEqual(addresses(), ["172.31.8.5", "172.31.8.6"])
        for address in addresses("uplink_ipv6"):
            wait_for(lambda: " 0% packet loss" in self.remote.run("ping", "-c1", "-w1", address, check=False), 30)

    def test_no_external_address_is_given_out_twice(self):
        self.uplink()
        routed = {"ipv4.address": "172.31.9.129/28", "ipv4.nat": "false"}
        self.create(NETWORKS, {"name": "routed", "type": "ovn", "config": routed})
        self.assert_refused("overlaps", "POST", NETWORKS, {"name": "plain", "type": "ovn", "config": {**routed, "network": ""}})
        self.create(NETWORKS, {"name": "plain", "type": "ovn", "config": {"network": ""}})
        self.forward("plain", "198.51.100.70")
        self.overlay()
        self.assert_refused("overlaps", "PATCH", LAN, {"config": {"ipv4.nat.address": "198.51.100.70"}})
        self.assert_refused("not a free address", "PATCH", LAN, {"config": {"volatile.network.ipv4.address": "172.31.9.130"}})
        nic = {"type": "nic", "network": "lan", "ipv4.routes.external": "198.51.100.8/30"}
        self.launch("c1", self.n1, "lan", nic).set_nic({"ipv4.routes.external": "198.51.100.8/29"})
        self.assert_refused("overlaps", "POST", f"{LAN}/forwards", {"listen_address": "198.51.100.9"})
        with self.assertRaisesRegex(AssertionError, "overlaps"):
            self.cluster.create("c2", self.n1, {"eth0": nic})
        bridge = self.bridge()
        self.launch("b1", self.n1, "br0", {"ipv4.address": "10.20.0.200"})
        self.configure(bridge, {"ipv4.dhcp.ranges": "10.20.0.2-10.20.0.99", "ipv4.ovn.ranges": "10.20.0.200-10.20.0.210"})
        self.assert_refused("several uplink networks", "POST", NETWORKS, {"name": "behind", "type": "ovn"})
        self.create(NETWORKS, {"name": "behind", "type": "ovn", "config": {"network": "br0"}})
        self.assertEqual(self.state("behind")["uplink_ipv4"], "10.20.0.201")

    def test_addresses_that_the_uplink_does_not_offer_are_refused(self):
        self.uplink()
        self.overlay({"ipv4.nat.address": "198.51.100.7"})
        self.create(NETWORKS, {"name": "other", "type": "ovn"})
        for listen, text in (("192.0.2.1", "not within ipv4.routes"), (ROUTER, "contains the gateway"), ("172.31.9.15", "ipv4.ovn.ranges"),
                             ("198.51.100.7", "overlaps with another network")):
            self.assert_refused(text, "POST", f"{NETWORKS}/other/forwards", {"listen_address": listen})
        for config, text in (({"ipv4.nat": "false"}, "not within ipv4.routes"), ({"network": "other"}, "cannot be an uplink"),
                             ({"network": "none"}, "needs an uplink network")):
            self.assert_refused(text, "PATCH", LAN, {"config": config})
        with self.assertRaisesRegex(AssertionError, "needs its parent interface"):
            self.cluster.create("c1", self.n1, {"eth0": {"type": "nic", "network": "UPLINK"}})


if __name__ == "__main__":
    unittest.main()
