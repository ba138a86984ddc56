"""Tests peering between overlay networks."""
import unittest

from hosts import OUTSIDE
from hosts_case import HostsTest
from uplinks_case import address6

NETWORKS = "/1.0/networks"


class Peering(HostsTest):
    host_count = 2

    def network(self, name, number, project="default", **config):
        subnets = {"ipv4.address": f"10.{number}.0.1/24", "ipv4.nat": "true", "ipv6.address": f"fd42:{number}::1/64", "ipv6.nat": "true"}
        return self.create(NETWORKS, {"name": name, "type": "ovn", "config": {**subnets, **config}}, project)

    def peer(self, network, target):
        return self.create(f"{NETWORKS}/{network}/peers", {"name": target, "target_network": target})

    def error_of(self, method, url, body=None):
        return self.api.ask(method, url, body).json["error"]

    def test_tenants_reach_each_other_only_while_both_consent(self):
        tenants, containers = {}, {}
        for number, name in enumerate(("amber", "blue")):
            tenants[name] = self.cluster.tenant(name, {"restricted.networks.uplinks": "any"})
            self.network("lan", 30 + number, name)
            containers[name] = self.launch(name, self.cluster[number], "lan", ports=[80], project=name)
        amber, blue = containers.values()
        url = f"{NETWORKS}/lan/peers/partner?project="
        for own, other, status in (("amber", "blue", "Pending"), ("blue", "amber", "Created")):
            self.assertEqual([amber.reaches(blue.address, 80), blue.reaches(amber.address, 80)], [None, None])
            self.delete_later(url + own)
            body = {"name": "partner", "target_project": other, "target_network": "lan"}
            self.assertEqual(tenants[other]().ask("POST", f"{NETWORKS}/lan/peers?project={own}", body).status, 403)
            tenants[own]().done("POST", f"{NETWORKS}/lan/peers?project={own}", body)
            self.assertEqual(tenants[own]().get(url + own).metadata["status"], status)
        for sender, receiver in ((amber, blue), (blue, amber)):
            self.assertEqual(sender.ask(receiver.address, 80, timeout_s=10), [receiver.name, sender.address])
            self.eventually(lambda: sender.ask(address6(receiver), 80), [receiver.name, address6(sender)])
        amber.stop_services()
        self.n1.power_off()
        self.cluster.restart(self.n1)
        amber.find().lease()
        self.eventually(lambda: amber.reaches(blue.address, 80), "blue")
        tenants["blue"]().done("DELETE", url + "blue")
        self.assertIsNone(amber.reaches(blue.address, 80))
        self.assertEqual(tenants["amber"]().get(url + "amber").metadata["status"], "Pending")

    def test_peer_is_no_way_to_other_peers_or_to_the_outside(self):
        self.network("a", 31, network="none")
        self.network("b", 32)
        self.network("c", 33)
        for pair in ("ab", "ba", "bc", "cb"):
            self.peer(*pair)
        self.serve(self.outside, 80)
        a, c = (self.launch(name, self.n1, name, ports=[80]) for name in "ac")
        b = self.launch("b", self.cluster[1], "b", {"ipv4.routes": "192.0.2.0/24"}, [80])
        b.run("ip", "addr", "add", "192.0.2.9", "dev", "lo")
        self.eventually(lambda: [b.reaches(target, 80) for target in (a.address, c.address, OUTSIDE)], ["a", "c", "outside"])
        self.eventually(lambda: [a.reaches(target, 80) for target in (b.address, "192.0.2.9", c.address, OUTSIDE)], ["b", "b", None, None])

    def test_acl_can_name_a_peer(self):
        self.network("a", 31)
        protected = self.network("b", 32)
        self.peer("a", "b")
        peer = self.peer("b", "a")
        rule = {"action": "allow", "state": "enabled", "protocol": "tcp", "destination_port": "80", "source": "@b/a"}
        self.create("/1.0/network-acls", {"name": "web", "ingress": [rule]})
        self.api.done("PATCH", protected, {"config": {"security.acls": "web"}})
        self.addCleanup(self.api.done, "PATCH", protected, {"config": {"security.acls": ""}})
        a, b, neighbour = (self.launch(name, self.cluster[number % 2], name[0], ports=[80, 81]) for number, name in enumerate(("a", "b", "b2")))
        self.eventually(lambda: a.reaches(b.address, 80), "b")
        self.assertEqual([a.reaches(b.address, 81), neighbour.reaches(b.address, 80), b.reaches(a.address, 80)], [None] * 3)
        self.assertIn('network ACL "web"', self.error_of("DELETE", peer))

    def test_tenant_cannot_divert_the_outside_traffic_of_its_peer(self):
        tenant = self.cluster.tenant("green", {"restricted.networks.uplinks": "any"})
        self.network("a", 31, **{"dns.nameservers": "10.53.0.2"})
        own = self.network("lan", 32, "green")
        offer = self.create(f"{NETWORKS}/a/peers", {"name": "green", "target_project": "green", "target_network": "lan"})
        consent = lambda project: tenant().ask("POST", f"{NETWORKS}/lan/peers?project=green", {"name": "a", "target_project": project, "target_network": "a"})
        self.assertIn("not a valid name", consent("a\n\x1b[31m").json["error"])
        for address, status in (("203.0.113.1/24", 400), ("10.53.0.1/24", 400), (f"{OUTSIDE}/24", 400), ("10.32.0.1/24", 201)):
            tenant().done("PATCH", own, {"config": {"ipv4.address": address}})
            self.assertEqual(consent("default").status, status, address)
        self.assertIn("delete the peer first", tenant().ask("PATCH", own, {"config": {"ipv4.address": "10.33.0.1/24"}}).json["error"])
        self.api.done("DELETE", "/1.0/projects/green?force=1")
        self.assertEqual(self.api.get(offer).metadata["status"], "Errored")

    def test_consent_for_a_future_network_applies_only_to_the_first_of_that_name(self):
        self.network("a", 31)
        earlier = self.peer("a", "b")
        self.api.done("DELETE", self.network("b", 32))
        self.assertEqual(self.api.get(earlier).metadata["status"], "Errored")

    def test_overlapping_subnets_are_refused(self):
        first = self.network("a", 31)
        self.network("b", 32)
        self.network("c", 31)
        for pair in ("ab", "ba", "bc"):
            self.peer(*pair)
        self.assertIn("need different subnets", self.error_of("POST", f"{NETWORKS}/c/peers", {"name": "b", "target_network": "b"}))
        self.assertIn("need different subnets", self.error_of("PATCH", first, {"config": {"ipv4.address": "10.32.0.1/16"}}))
        self.assertIn("delete its peer", self.error_of("DELETE", first))

    def test_consent_does_not_pass_to_a_new_network_of_the_same_name(self):
        self.network("a", 31)
        replaced = self.network("b", 32)
        earlier = self.peer("a", "b")
        self.api.done("DELETE", replaced)
        self.network("b", 32)
        self.assertEqual([self.api.get(url).metadata["status"] for url in (earlier, self.peer("b", "a"))], ["Errored", "Pending"])


if __name__ == "__main__":
    unittest.main()
