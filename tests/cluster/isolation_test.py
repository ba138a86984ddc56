"""Tests that tenant networks are isolated from the members and from other projects, and that ACLs apply to single NICs on a bridge."""
import contextlib
import select
import socket
import struct
import time
from concurrent.futures import ThreadPoolExecutor

from hosts import LINK, OUTSIDE
from hosts_case import HostsTest
from loopback import wait_for

OWN = {"ipv4.address": "10.9.0.1/24", "ipv4.nat": "true"}


class Isolation(HostsTest):
    host_count = 2

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.n2 = cls.cluster[1]
        cls.connect_tenant = staticmethod(cls.cluster.tenant("shop", {
            "restricted.networks.uplinks": "any", "restricted.networks.subnets": f"any:{LINK}.64/28", "restricted.cluster.target": "allow"}))

    def reached_by(self, container, private):
        """Returns which targets the container reaches: the members' services, the operator's container, an external server, and the operator's forward."""
        return [container.reaches(*target) for target in (
            (f"{LINK}.1", 53), (f"{LINK}.1", 22), (f"{LINK}.2", 22), (private.address, 80), (OUTSIDE, 7000), (f"{LINK}.1", 8080))]

    def test_a_tenant_reaches_no_member_or_private_network_until_isolation_is_disabled(self):
        private_bridge = {"name": "private", "config": {"ipv4.address": "10.30.0.1/24", "ipv4.nat": "true", "raw.dnsmasq": "port=0"}}
        self.create("/1.0/networks", private_bridge)
        private = self.launch("private", self.n1, "private", ports=[8080, 80])
        self.forward("private", f"{LINK}.1", [8080], private.address)
        self.serve(self.n1, 22, 53)
        self.serve(self.n2, 22)
        self.serve(self.outside, 7000)
        networks = {"own": self.create("/1.0/networks", {"name": "own", "config": OWN}, "shop"), "lan": self.overlay(),
                    "br0": self.bridge({"raw.dnsmasq": "port=0"})}
        for name, url in networks.items():
            with self.subTest(network=name):
                container = self.launch("on-" + name, self.n1, name, project="shop")
                self.eventually(lambda: self.reached_by(container, private), [None, None, None, None, self.outside.name, "private"])
                self.api.done("PATCH", url, {"config": {"security.isolation": "false"}})
                self.assertEqual(self.reached_by(container, private), ["n1", "n1", "n2", "private", self.outside.name, "private"])
        operators = self.launch("operators", self.n1, "private")
        self.assertEqual(operators.reaches(f"{LINK}.2", 22), "n2")

    def test_a_tenant_publishes_a_forward_only_within_its_allowed_subnets(self):
        self.overlay()
        own = self.create("/1.0/networks", {"name": "own", "config": OWN}, "shop")
        web = self.launch("web", self.n2, "own", ports=[80], project="shop")
        tenant = self.connect_tenant()
        publish = lambda network, last: tenant.ask("POST", f"/1.0/networks/{network}/forwards?project=shop", {
            "listen_address": f"{LINK}.{last}", "config": {"target_address": web.address}}).status
        url = f"/1.0/networks/own/forwards/{LINK}.65?project=shop"
        self.delete_later(url)
        self.assertEqual([publish("own", 100), publish("lan", 66), publish("own", 65)], [403, 404, 201])
        self.eventually(lambda: self.outside.reaches(f"{LINK}.65", 80), "web")
        address_owners = lambda: [host.name for host in self.cluster.hosts if f"{LINK}.65" in host.addresses()]
        self.eventually(lambda: len(address_owners()) == 1 and tenant.get(url).metadata["held_by"] == address_owners(), True)
        self.assertEqual([tenant.get("/1.0/networks/own/state?project=shop").metadata["ovn"]["chassis"]], address_owners())
        self.assertEqual(tenant.ask("PATCH", own, {"config": {"security.isolation": "false"}}).status, 403)

    def test_a_nic_of_a_tenant_cannot_reach_members_while_the_nic_is_being_removed(self):
        self.overlay()
        self.bridge({"dns.mode": "none"})
        for name in ("lan", "br0"):
            with self.subTest(network=name), self.n2.open_socket(socket.AF_INET, socket.SOCK_DGRAM) as service:
                service.bind((f"{LINK}.2", 5000))
                container = self.launch("leaves-" + name, self.n1, name, project="shop")
                url = f"/1.0/instances/{container.name}?project=shop"
                with container.open_socket(socket.AF_INET, socket.SOCK_DGRAM) as sender, ThreadPoolExecutor(1) as pool:
                    removal = pool.submit(self.api.done, "PUT", url, {**self.api.get(url).metadata, "devices": {}})
                    while not removal.done():
                        with contextlib.suppress(OSError):  # the packet is rejected, or the NIC has been removed
                            sender.sendto(b"x", (f"{LINK}.2", 5000))
                        time.sleep(0.001)
                    removal.result()
                self.assertEqual(select.select([service], [], [], 0)[0], [])

    def test_a_forward_on_a_bridge_is_created_on_the_target_member(self):
        self.bridge()
        url = f"/1.0/networks/br0/forwards/{LINK}.2"
        self.delete_later(url)
        self.api.done("POST", "/1.0/networks/br0/forwards?target=n2", {"listen_address": f"{LINK}.2"})
        self.assertEqual(self.api.get(url).metadata["location"], "n2")


class Rules(HostsTest):
    def test_a_running_container_on_a_bridge_keeps_its_address_when_it_gets_an_acl(self):
        self.acl("web", ingress=[80])
        self.bridge()
        a, b = self.launch("a", self.n1, "br0", ports=[22, 80]), self.launch("b", self.n1, "br0", ports=[22])
        a.set_nic({"security.acls": "web"})
        self.assertEqual([b.reaches(a.address, 80), b.reaches(a.address, 22), self.n1.reaches(a.address, 22), a.reaches(b.address, 22)],
                         ["a", None, None, None])
        self.assertEqual(self.n1.reaches(b.address, 22), "b")

    def test_an_ingress_rule_admits_a_neighbour_only_while_the_default_egress_action_is_unset(self):
        self.acl("web", ingress=[80], egress=[22])
        for name, url in (("br0", self.bridge({"security.acls": "web"})), ("lan", self.overlay({"security.acls": "web"}))):
            with self.subTest(network=name):
                a, b = self.launch("a-" + name, self.n1, name), self.launch("b-" + name, self.n1, name, ports=[22, 80])
                self.assertEqual([a.reaches(b.address, 80), a.reaches(b.address, 22)], [b.name, None])
                self.api.done("PATCH", url, {"config": {"security.acls.default.egress.action": "reject"}})
                self.assertIsNone(a.reaches(b.address, 80))

    def test_a_tagged_vlan_frame_does_not_bypass_the_acls_of_a_bridge(self):
        self.acl("shut")
        url = self.bridge()
        a, b = self.launch("a", self.n1, "br0"), self.launch("b", self.n1, "br0")
        macs = b"".join(bytes.fromhex(one.ip("link", "show", "dev", "eth0")[0]["address"].replace(":", "")) for one in (b, a))

        def arrives():
            with b.open_socket(socket.AF_PACKET, socket.SOCK_RAW) as receiver, a.open_socket(socket.AF_PACKET, socket.SOCK_RAW) as sender:
                receiver.bind(("eth0", 0x88b5))
                receiver.settimeout(1)
                sender.sendto(macs + struct.pack(">3H", 0x8100, 0, 0x88b5) + bytes(50), ("eth0", 0))
                try:
                    return bool(receiver.recv(2000))
                except TimeoutError:
                    return False
        self.assertTrue(arrives())
        self.api.done("PATCH", url, {"config": {"security.acls": "shut"}})
        self.assertFalse(arrives())

    def test_a_router_of_an_overlay_gets_its_routes_and_rules_back_after_a_flush(self):
        self.acl("web", ingress=[80])
        self.overlay({"security.acls": "web"})
        a, b = self.launch("a", self.n1, "lan"), self.launch("b", self.n1, "lan", ports=[22, 80])
        router = self.n1.namespaces()[1]
        router.run("ip", "route", "flush", "table", "main")
        router.run("nft", "flush", "ruleset")
        self.eventually(lambda: [a.reaches(b.address, 80), a.reaches(b.address, 22)], ["b", None])

    def test_overlay_instance_names_do_not_resolve_with_dns_mode_none(self):
        url = self.overlay()
        a = self.launch("a", self.n1, "lan")
        wait_for(lambda: a.address in a.resolve("10.7.0.1", "a.incus"))
        self.api.done("PATCH", url, {"config": {"dns.mode": "none"}})
        a.lease()
        self.assertNotIn(a.address, str([a.resolve("10.7.0.1", name) for name in ("a.incus", "a")]))

    def test_a_bridge_recovers_from_an_mtu_that_is_too_small_for_ipv6(self):
        url = self.bridge({"bridge.mtu": "1200"})
        self.api.done("PATCH", url, {"config": {"bridge.mtu": "9000"}})
        self.assertEqual(self.n1.ip("link", "show", "dev", "br0")[0]["mtu"], 9000)
