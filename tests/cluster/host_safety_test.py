"""Tests on one server that a network of a tenant or an administrator cannot take over or damage resources of the host or of other projects."""
import socket

from hosts import LINK, OUTSIDE, in_parallel
from hosts_case import HostsTest
from loopback import wait_for

OPERATOR_FIREWALL = f"""table inet filter {{ chain forward {{ type filter hook forward priority 0; policy drop;
  ip daddr {OUTSIDE} tcp dport 7000 drop
  ct state established,related accept
  oifname "eth0" accept
}}; }}"""


class OneServer(HostsTest):
    def tenant_network(self, connect, project, name, config):
        self.delete_later(f"/1.0/networks/{name}?project={project}")
        return connect().ask("POST", f"/1.0/networks?project={project}", {"name": name, "config": config})

    def test_command_substitution_in_an_address_is_refused(self):
        connect = self.cluster.tenant("shell")
        create = lambda name, address: self.tenant_network(connect, "shell", name, {"network": "none", "ipv6.address": address})
        self.assertEqual(create("good", "fd42:7::1/64").status, 201)
        self.assertEqual(create("odd", "fd42:7:a$(id$IFS-u)::1/64").status, 400)
        changed = connect().ask("PATCH", "/1.0/networks/good?project=shell", {"config": {"ipv6.address": "fd42:7:b`id$IFS-u`::1/64"}})
        self.assertEqual(changed.status, 400)
        addresses = set().union(*(namespace.addresses() for namespace in self.n1.namespaces()))
        self.assertEqual(addresses & {"fd42:7::1", "fd42:7:a0::1", "fd42:7:b0::1"}, {"fd42:7::1"})

    def test_a_network_whose_subnet_overlaps_the_servers_own_link_is_refused(self):
        connect = self.cluster.tenant("routes", {"restricted.networks.uplinks": "any"})
        for name, subnet in (("plain", f"{LINK}.0/24"), ("padded", "10.78.06.0/24")):
            self.assertEqual(self.tenant_network(connect, "routes", name, {"ipv4.address": subnet}).status // 100, 4, subnet)
        self.delete_later("/1.0/networks/lan")
        created = self.api.ask("POST", "/1.0/networks", {"name": "lan", "type": "ovn", "config": {"ipv4.address": f"{LINK}.200/24"}})
        self.assertEqual(created.status // 100, 4, created)
        self.assertEqual(self.n1.ip("route", "get", OUTSIDE)[0]["dev"], "eth0")
        self.assertEqual([route["dev"] for route in self.n1.ip("route", "show", f"{LINK}.0/24")], ["eth0"])

    def test_a_bridge_gets_its_rules_back_after_a_firewall_flush(self):
        self.serve(self.outside, 7000)
        self.acl("web", ingress=[80], egress=[80, 22, 7000])
        self.bridge({"security.acls": "web"})
        a = self.launch("a", self.n1, "br0", {"ipv4.address": "10.20.0.10", "security.ipv4_filtering": "true"})
        b = self.launch("b", self.n1, "br0", {"ipv4.address": "10.20.0.11"}, ports=[22, 80])
        self.forward("br0", self.n1.host_address, [80], b.address)
        a.run("ip", "addr", "add", "10.20.0.99/24", "dev", "eth0")
        observe = lambda: {"allowed": a.reaches(b.address, 80), "acl": a.reaches(b.address, 22), "nat": a.ask(OUTSIDE, 7000),
                           "forward": self.outside.reaches(self.n1.host_address, 80), "filter": a.reaches(b.address, 80, source=("10.20.0.99", 0))}
        expected = {"allowed": "b", "acl": None, "nat": ["outside", self.n1.host_address], "forward": "b", "filter": None}
        self.eventually(observe, expected)
        self.n1.run("nft", "flush", "ruleset")
        self.eventually(observe, expected)

    def test_a_drop_rule_in_the_host_firewall_also_applies_to_tenant_traffic(self):
        self.serve(self.outside, 7000, 7001)
        self.n1.run("nft", OPERATOR_FIREWALL)
        self.addCleanup(self.n1.run, "nft", "delete", "table", "inet", "filter")
        connect = self.cluster.tenant("egress", {"restricted.networks.uplinks": "any"})
        self.assertEqual(self.tenant_network(connect, "egress", "own", {}).status, 201)
        a = self.launch("a", self.n1, "own", project="egress")
        self.eventually(lambda: a.reaches(OUTSIDE, 7001), "outside")
        self.assertIsNone(a.reaches(OUTSIDE, 7000))

    def test_a_wildcard_rule_for_a_bridge_in_the_host_firewall_clears_the_firewall_warning(self):
        self.n1.run("nft", OPERATOR_FIREWALL)
        self.addCleanup(self.n1.run, "nft", "delete", "table", "inet", "filter")
        self.bridge()
        is_warned = lambda: any("none of its rules names br0" in one["last_message"] for one in self.cluster.warnings())
        self.eventually(is_warned, True)
        self.n1.run("nft", 'add rule inet filter forward iifname "br*" accept')
        self.eventually(is_warned, False)

    def test_default_egress_action_allow_does_not_bypass_the_ingress_rules_of_containers_on_the_same_bridge(self):
        self.acl("web", ingress=[80])
        self.bridge({"security.acls": "web", "security.acls.default.egress.action": "allow"})
        a, b = self.launch("a", self.n1, "br0"), self.launch("b", self.n1, "br0", ports=[22, 80])
        self.eventually(lambda: a.reaches(b.address, 80), "b")
        self.assertIsNone(a.reaches(b.address, 22))

    def test_a_shared_listen_address_of_a_forward_does_not_expose_the_ports_of_the_host(self):
        self.overlay()
        web = self.launch("web", self.n1, "lan", ports=[80])
        self.serve(self.n1, 22)
        self.forward("lan", f"{LINK}.100", [80], web.address)
        self.eventually(lambda: self.outside.reaches(f"{LINK}.100", 80), "web")
        self.assertIsNone(self.outside.reaches(f"{LINK}.100", 22))
        self.assertEqual(self.outside.reaches(self.n1.host_address, 22), "n1")

    def test_a_udp_flow_switches_backend_when_its_load_balancer_changes(self):
        self.overlay()
        backends = [self.launch(name, self.n1, "lan") for name in "ab"]
        for backend in backends:
            backend.serve(514, socket.SOCK_DGRAM)
        url = self.create("/1.0/networks/lan/load-balancers", {"listen_address": self.n1.host_address})
        send = lambda: self.outside.reaches(self.n1.host_address, 514, kind=socket.SOCK_DGRAM, source=(OUTSIDE, 40000))
        for backend in backends:
            self.api.done("PUT", url, {"backends": [{"name": "one", "target_address": backend.address}],
                                       "ports": [{"protocol": "udp", "listen_port": "514", "target_backend": ["one"]}]})
            self.eventually(send, backend.name)
        self.api.done("DELETE", url)
        self.eventually(send, None)

    def test_a_removed_nic_frees_its_address(self):
        self.overlay()
        a = self.launch("a", self.n1, "lan", {"ipv4.address": "10.7.0.50"})
        a.change_state("stop")
        a.set_devices(eth0=None)
        self.assertEqual(self.launch("b", self.n1, "lan", {"ipv4.address": "10.7.0.50"}).address, "10.7.0.50")

    def test_a_subnet_change_that_excludes_the_static_address_of_a_nic_is_refused(self):
        url = self.overlay()
        self.launch("a", self.n1, "lan", {"ipv4.address": "10.7.0.60"})
        changed = self.api.ask("PATCH", url, {"config": {"ipv4.address": "10.9.0.1/24"}})
        self.assertEqual(changed.status // 100, 4, changed)
        self.assertEqual(self.api.get(url).metadata["config"]["ipv4.address"], "10.7.0.1/24")

    def test_a_wide_port_range_in_a_forward_is_either_applied_or_refused_immediately(self):
        self.overlay()
        url = f"/1.0/networks/lan/forwards/{self.n1.host_address}"
        self.delete_later(url)
        for listen, target, may_be_refused in (("10000-10099", "30000-30099", False), ("10000-29999", "30000-49999", True)):
            created = self.api.ask("POST", "/1.0/networks/lan/forwards", {"listen_address": self.n1.host_address, "ports": [
                {"protocol": "udp", "listen_port": listen, "target_port": target, "target_address": "10.7.0.5"}]})
            if not may_be_refused or created.status // 100 != 4:
                self.assertEqual((created.status, created.metadata or None), (201, None), created)
                self.api.done("DELETE", url)
        self.assertEqual([one for one in self.cluster.warnings() if "not in force" in one["type"]], [])


class LargeAcl(HostsTest):
    def test_acl_rule_with_many_address_sets_uses_little_memory_and_does_not_block_other_tenants(self):
        a, b = self.cluster.tenant("a"), self.cluster.tenant("b")
        sets = [{"name": f"s{i}", "addresses": [f"2001:db8::{i}"]} for i in range(300)]
        answers = in_parallel(lambda body: a().ask("POST", "/1.0/network-address-sets?project=a", body), sets)
        names = ",".join("$" + body["name"] for body, answer in zip(sets, answers) if answer.status < 300)
        self.assertGreaterEqual(names.count("$"), 100)
        a().done("POST", "/1.0/network-acls?project=a", {"name": "r"})
        a().done("POST", "/1.0/networks?project=a", {"name": "lan", "type": "ovn", "config": {"network": "none"}})
        a().done("POST", "/1.0/instances?project=a", {"name": "c", "source": {"type": "none"}, "devices": {
            "eth0": {"type": "nic", "network": "lan", "security.acls": "r"}}})
        before = self.n1.peak_memory_mib()
        changed = a().ask("PUT", "/1.0/network-acls/r?project=a", {"ingress": [{"action": "allow", "source": names, "destination": names}]})
        if changed.status // 100 != 4:
            self.assertEqual((changed.status, changed.metadata or None), (200, None), changed)
        self.assertLess(self.n1.peak_memory_mib() - before, 30)
        self.assertEqual(b().ask("POST", "/1.0/network-acls?project=b", {"name": "web"}).status, 201)


class AgedCluster(HostsTest):
    def test_networks_whose_record_ids_differ_by_4096_do_not_share_an_uplink(self):
        connect = self.cluster.tenant("web")
        self.serve(self.outside, 7000)
        self.overlay()
        a = self.launch("a", self.n1, "lan")
        self.eventually(lambda: a.reaches(OUTSIDE, 7000), "outside")

        def create_profiles(first):
            api = self.api
            for number in range(first, 4084, 16):
                api.done("POST", "/1.0/profiles", {"name": f"p{number}"})
        in_parallel(create_profiles, range(16))
        for number in range(14):
            connect().done("POST", "/1.0/networks?project=web", {"name": f"own{number}", "config": {"network": "none"}})
            self.assertEqual(a.reaches(OUTSIDE, 7000, timeout_s=5), "outside")


class LocalResolver(HostsTest):
    def test_containers_use_a_resolver_at_the_servers_loopback_address(self):
        self.n1.replace_file("/etc/resolv.conf", "nameserver 127.0.0.1\n")
        self.n1.run("dnsmasq", "--conf-file=/dev/null", "--no-resolv", "--listen-address=127.0.0.1", "--bind-interfaces",
                    "--address=/outside.test/192.0.2.9", f"--pid-file={self.cluster.folder}/resolver.pid")
        wait_for(lambda: self.n1.resolve("127.0.0.1", "www.outside.test") == "192.0.2.9")
        self.bridge()
        self.overlay()
        for name, network, gateway in (("a", "br0", "10.20.0.1"), ("b", "lan", "10.7.0.1")):
            container = self.launch(name, self.n1, network)
            self.eventually(lambda: container.resolve(gateway, "www.outside.test"), "192.0.2.9")
