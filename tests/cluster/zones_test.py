"""Tests that a faulty or oversized network zone cannot keep the DNS server from answering for other zones."""
import os
import signal

from hosts import OUTSIDE
from hosts_case import HostsTest

SECRET = "c2VjcmV0c2VjcmV0"


class Zones(HostsTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster.api.done("PATCH", "/1.0", {"config": {"core.dns_address": cls.n1.host_address}})
        cls.cluster.api.done("POST", "/1.0/network-zones", {"name": "good.example", "config": {"peers.ns.address": OUTSIDE}})

    def zone(self, name, config=None):
        return self.create("/1.0/network-zones", {"name": name, "config": {"peers.ns.address": OUTSIDE, **(config or {})}})

    def add_record(self, zone, name, *entries):
        return self.api.ask("POST", f"/1.0/network-zones/{zone}/records", {"name": name, "entries": list(entries)})

    def assert_served(self, name):
        self.eventually(lambda: self.outside.resolve(self.n1.host_address, name), "192.0.2.1")

    def assert_new_record_is_served(self, name, zone="good.example"):
        self.assertEqual(self.add_record(zone, name, {"type": "A", "value": "192.0.2.1"}).status, 201)
        self.assert_served(f"{name}.{zone}")

    def test_a_tenants_zone_with_an_invalid_peer_key_or_dns_name_is_refused(self):
        connect = self.cluster.tenant("a", {"features.networks.zones": "true", "restricted.networks.zones": "a.example"})
        for config in ({f"peers.{'x' * 60}.key": SECRET}, {f"peers.{'x' * 63}.key": SECRET}, {"peers.ns..key": SECRET},
                       {"peers.ns.key": "QR=="}, {"peers.ns.key": SECRET, "peers.NS.key": SECRET},
                       {"dns.nameservers": ".".join(["x" * 61] * 4)}, {"dns.contact": "a.@b.example"}):
            created = connect().ask("POST", "/1.0/network-zones?project=a", {"name": "a.example", "config": config})
            self.assertEqual(created.status, 400, (config, created))
        self.assert_new_record_is_served("one")
        self.n1.power_cycle()
        self.assert_served("one.good.example")

    def test_a_zone_with_5000_entries_is_served_and_further_entries_are_refused(self):
        self.zone("large.example")
        for record in range(5):
            entries = [{"type": "A", "value": f"10.{record}.{i // 250}.{i % 250}"} for i in range(1000 if record else 999)]
            self.assertEqual(self.add_record("large.example", f"r{record}", *entries).status, 201)
        self.assert_new_record_is_served("last", "large.example")
        refused = self.add_record("large.example", "more", {"type": "A", "value": "192.0.2.1"})
        self.assertEqual(refused.status, 400)
        self.assertIn("5000 entries", refused.json["error"])
        self.assert_new_record_is_served("beside-large")

    def test_a_faulty_zone_raises_a_warning_while_other_zones_are_still_served(self):
        self.assert_new_record_is_served("before")
        first = min(self.n1.processes("nsd"))
        url = self.zone("bad.example")
        self.assert_new_record_is_served("www", "bad.example")
        self.add_record("bad.example", "@", {"type": "CNAME", "value": "good.example"})
        about_zone = lambda: [one for one in self.cluster.warnings() if "bad.example" in one["last_message"]]
        self.eventually(lambda: len(about_zone()), 1)
        self.assert_new_record_is_served("beside-bad")
        self.assert_served("www.bad.example")
        self.api.done("DELETE", url)
        self.eventually(about_zone, [])
        self.eventually(lambda: self.outside.resolve(self.n1.host_address, "www.bad.example"), "")
        self.assertIn(first, self.n1.processes("nsd"))

    def test_nsd_answers_again_after_any_of_its_processes_is_killed(self):
        self.assert_new_record_is_served("alive")
        for index in range(3):
            self.eventually(lambda: len(self.n1.processes("nsd")), 3)
            os.kill(sorted(self.n1.processes("nsd"))[index], signal.SIGKILL)
            self.assert_new_record_is_served(f"after{index}")
        self.n1.kill_program("nsd")
        self.assert_served("alive.good.example")
