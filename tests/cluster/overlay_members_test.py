"""Tests the overlay network and its shared (floating) addresses across servers in separate namespaces."""
import signal

from hosts import LINK, OUTSIDE
from hosts_case import HostsTest

PUBLIC = "10.78.7"
STRICT_FIREWALL = """table inet filter { chain input { type filter hook input priority 0; policy drop;
  ct state established,related accept; iifname "lo" accept; meta l4proto { icmp, ipv6-icmp } accept; tcp dport { 22, 8443 } accept; }; }"""


class SeveralServers(HostsTest):
    def members_with_address(self, address):
        return [host.name for host in self.cluster.hosts if address in host.addresses()]


class TwoServers(SeveralServers):
    """Each server also has an IPv6 address, and an address on a second link."""
    host_count = 2

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.n2 = cls.cluster[1]
        cls.cluster.add_link("pub", f"{PUBLIC}.254/24")
        cls.outside.run("ip", "addr", "add", "fd78:6::fe/64", "dev", "hub", "nodad")
        for host in cls.cluster.hosts:
            host.connect("pub", "eth1", f"{PUBLIC}.{host.number}/24")
            host.run("ip", "addr", "add", f"fd78:6::{host.number}/64", "dev", "eth0", "nodad")

    def test_a_forward_on_a_members_second_address_captures_only_the_forwarded_ports(self):
        self.overlay()
        web = self.launch("web", self.n2, "lan", ports=[22, 80])
        self.serve(self.n2, 22)
        self.forward("lan", f"{PUBLIC}.2", [80], web.address)
        # By the time this later shared address answers, keepalived would also have claimed the member's address if it were going to.
        self.forward("lan", f"{PUBLIC}.101", [80], web.address)
        self.eventually(lambda: self.outside.reaches(f"{PUBLIC}.101", 80), "web")
        self.eventually(lambda: self.outside.reaches(f"{PUBLIC}.2", 80), "web")
        self.assertEqual(self.members_with_address(f"{PUBLIC}.2"), ["n2"])
        self.assertEqual(self.outside.reaches(f"{PUBLIC}.2", 22), "n2")

    def test_one_member_alone_holds_a_shared_listen_address_despite_strict_host_firewalls(self):
        for host in self.cluster.hosts:
            host.run("nft", STRICT_FIREWALL)
            self.addCleanup(host.run, "nft", "delete", "table", "inet", "filter")
        self.overlay()
        web = self.launch("web", self.n2, "lan", ports=[80])
        self.forward("lan", f"{PUBLIC}.100", target=web.address)
        self.eventually(lambda: self.outside.reaches(f"{PUBLIC}.100", 80), "web")
        # A member claims the address after missing three VRRP advertisements, so wait until more than three have been sent.
        for host in self.cluster.hosts:
            host.run("nft", "add chain inet filter heard { type filter hook input priority 10; }; add rule inet filter heard meta l4proto vrrp counter")
        heard = lambda host: int(host.run("nft", "list", "chain", "inet", "filter", "heard").split("packets")[1].split()[0])
        self.eventually(lambda: max(map(heard, self.cluster.hosts)) >= 8, True)
        self.eventually(lambda: len(self.members_with_address(f"{PUBLIC}.100")), 1)

    def test_an_ipv6_forward_address_works_with_and_without_an_ipv4_forward(self):
        self.overlay({"ipv6.address": "fd42:7::1/64", "ipv6.nat": "true"})
        self.launch("web", self.n2, "lan", {"hwaddr": "10:66:6a:00:00:10"}, ports=[80])
        target = "fd42:7::1266:6aff:fe00:10"
        both = [self.forward("lan", f"{LINK}.100"), self.forward("lan", "fd78:6::101", target=target)]
        self.eventually(lambda: self.outside.reaches("fd78:6::101", 80), "web")
        for url in both:
            self.api.done("DELETE", url)
        self.eventually(lambda: self.members_with_address(f"{LINK}.100") + self.members_with_address("fd78:6::101"), [])
        self.forward("lan", "fd78:6::100", target=target)
        self.eventually(lambda: self.outside.reaches("fd78:6::100", 80), "web")

    def test_without_nat_containers_on_all_members_reach_the_outside_through_a_route_to_one_member(self):
        self.serve(self.outside, 7000)
        self.overlay({"ipv4.nat": "false"})
        self.outside.run("ip", "route", "add", "10.7.0.0/24", "via", self.n1.host_address)
        self.addCleanup(self.outside.run, "ip", "route", "del", "10.7.0.0/24")
        a, b = self.launch("a", self.n1, "lan"), self.launch("b", self.n2, "lan", ports=[80])
        self.eventually(lambda: self.outside.reaches(b.address, 80), "b")
        for container in (a, b):
            self.eventually(lambda: container.ask(OUTSIDE, 7000), ["outside", container.address])

    def test_a_fixed_ipv6_address_is_routed_between_members(self):
        self.overlay({"ipv6.address": "fd42:7::1/64"})
        a = self.launch("a", self.n1, "lan", {"ipv6.address": "fd42:7::a"})
        self.launch("b", self.n2, "lan", {"ipv6.address": "fd42:7::b"}, ports=[80])
        self.eventually(lambda: a.ask("fd42:7::b", 80), ["b", "fd42:7::a"])


class StoppedDaemon(SeveralServers):
    host_count = 3

    def test_new_acl_blocks_traffic_from_a_member_whose_daemon_is_stopped(self):
        self.api.done("PATCH", "/1.0", {"config": {"cluster.offline_threshold": "10"}})
        self.overlay()
        self.acl("shut")
        db = self.launch("db", self.n1, "lan", ports=[5432])
        clients = [self.launch(name, self.cluster[i], "lan") for i, name in ((1, "near"), (2, "far"))]
        for client in clients:
            self.eventually(lambda: client.reaches(db.address, 5432), "db")
        self.cluster[2].kill(signal.SIGTERM)
        self.addCleanup(lambda: (self.cluster[2].start().wait_ready(60), self.eventually(self.cluster.online, {"n1", "n2", "n3"})))
        self.eventually(self.cluster.online, {"n1", "n2"}, 60)
        db.set_nic({"security.acls": "shut"})
        self.assertEqual([client.reaches(db.address, 5432) for client in clients], [None, None])


class RemovedMember(SeveralServers):
    host_count = 3

    def test_a_member_removed_by_force_releases_its_shared_address_and_dns_server(self):
        n3, shared = self.cluster[2], f"{LINK}.100"
        self.overlay()
        web = self.launch("web", self.n1, "lan", ports=[80])
        member = self.api.get("/1.0/cluster/members/n3").metadata
        self.api.done("PUT", "/1.0/cluster/members/n3", {**member, "roles": member["roles"] + ["ovn-chassis"]})
        n3.unix().done("PATCH", "/1.0", {"config": {"core.dns_address": n3.host_address}})
        self.forward("lan", shared, target=web.address)
        self.eventually(lambda: (self.members_with_address(shared), bool(n3.processes("nsd"))), (["n3"], True))
        self.eventually(lambda: self.outside.reaches(shared, 80), "web")
        self.api.done("DELETE", "/1.0/cluster/members/n3?force=1")
        self.eventually(lambda: self.members_with_address(shared) in (["n1"], ["n2"]), True)
        self.eventually(lambda: n3.processes("keepalived") + n3.processes("nsd"), [])
        self.eventually(lambda: self.outside.reaches(shared, 80), "web")


class NamedMember(SeveralServers):
    def test_overlay_reaches_a_member_whose_address_is_a_host_name(self):
        n2 = self.cluster.add_host()
        n2.advertised = "n2.test"
        for host in self.cluster.hosts:
            host.replace_file("/etc/hosts", f"127.0.0.1 localhost\n{n2.host_address} n2.test\n")
        self.cluster.join(n2)
        self.overlay()
        a, b = self.launch("a", self.n1, "lan"), self.launch("b", n2, "lan", ports=[80])
        self.eventually(lambda: a.reaches(b.address, 80), "b")
