"""Tests the less common values and combinations that Incus documents for networks, NICs, projects and the server."""
import json
import socket
import unittest
import urllib.parse

from hosts import LINK, OUTSIDE, Container
from loopback import wait_for
from network_extensions_test import UDP, dhcp_values, solicit
from uplinks_case import UplinkTest, address6

DUAL_STACK = {"ipv6.address": "fd42:20::1/64"}


class NetworkDetails(UplinkTest):
    host_count = 3

    def project(self, name, config):
        return self.create("/1.0/projects", {"name": name, "config": {"features.images": "false", "features.profiles": "false", **config}})

    def configure_server(self, config):
        self.configure("/1.0", config)
        self.addCleanup(self.configure, "/1.0", dict.fromkeys(config, ""))

    def leases(self, network, project="default"):
        return {(one["hostname"], one["address"], one["type"]) for one in self.api.done("GET", f"/1.0/networks/{network}/leases?project={project}")
                if one["type"] != "gateway"}

    def test_a_bridge_announces_its_ranges_and_options(self):
        self.configure_server({"network.hwaddr_pattern": "02:aa:xx:xx:xx:xx"})
        url = self.bridge({**DUAL_STACK, "ipv6.dhcp.stateful": "true", "ipv6.dhcp.ranges": "fd42:20::77-fd42:20::77"})
        self.assertRegex(self.n1.ip("link", "show", "br0")[0]["address"], "^02:aa:")
        container = self.launch("c1", self.n1, "br0")
        self.assertEqual(wait_for(lambda: solicit(container), 30, 0.1)[0], "fd42:20::77")
        self.configure(url, {"ipv4.dhcp.gateway": "none", "bridge.mtu": "1400", "dns.nameservers": "fd42::53", "ipv4.dhcp.expiry": "1h30m"})
        self.assertEqual(dhcp_values(container, "$router/$dns/$mtu/$lease"), "//1400/5400")

    def test_a_bridge_serves_dns_without_names_or_dhcp(self):
        self.n1.run("sysctl", "net.ipv4.ip_forward=0")
        url = self.bridge({"ipv4.nat": "false", "dns.mode": "none", "raw.dnsmasq": "host-record=a.test,192.0.2.7\nno-resolv"})
        self.assertEqual(self.n1.run("sysctl", "-n", "net.ipv4.ip_forward").strip(), "1")
        container = self.launch("c1", self.n1, "br0")
        self.eventually(lambda: [container.resolve("10.20.0.1", name) for name in ("a.test", "c1")], ["192.0.2.7", ""])
        self.configure(url, {"dns.mode": "", "ipv4.dhcp": "false"})
        self.eventually(lambda: container.resolve("10.20.0.1", "a.test"), "192.0.2.7")

    def test_an_overlay_answers_dns_over_tcp_and_lists_all_leases(self):
        self.overlay(DUAL_STACK)
        container = self.launch("c1", self.n1, "lan")
        for server in ("10.7.0.1", "fd42:20::1"):
            self.eventually(lambda: container.resolve(server, "c1.incus", "+tcp"), container.address)
        self.eventually(lambda: container.address in container.resolve("10.7.0.1", "c1.incus", "ANY"), True)
        self.assertEqual(self.leases("lan"), {("c1", container.address, "dynamic"), ("c1", address6(container), "dynamic")})

    def test_zones_cover_other_members_projects_and_uplink_addresses(self):
        self.project("shop", {"features.networks.zones": "true"})
        for name, project in (("main.test", "default"), ("shop.test", "shop"), ("20.10.in-addr.arpa", "default")):
            self.create("/1.0/network-zones", {"name": name, "config": {"peers.ns.address": OUTSIDE}}, project)
        self.bridge({"dns.zone.forward": "main.test,shop.test", "dns.zone.reverse.ipv4": "20.10.in-addr.arpa",
                     "ipv4.dhcp.ranges": "10.20.0.50-10.20.0.59", "ipv4.ovn.ranges": "10.20.0.70-10.20.0.79"})
        self.overlay({"network": "br0", "ipv6.address": "none"})
        self.assertEqual(self.launch("a", self.cluster[1], "br0", project="shop").address, "10.20.0.50")
        self.configure_server({"core.dns_address": f"{self.n1.host_address}:5353"})
        for query, answer in (("a.shop.test", "10.20.0.50"), ("-x 10.20.0.50", "a.shop.test."), ("default-lan.uplink.main.test", "10.20.0.70"),
                              ("br0.gw.shop.test", "")):
            self.eventually(lambda: self.outside.resolve(self.n1.host_address, *query.split(), "-p", "5353"), answer)
        self.assertEqual(self.leases("br0", "shop") - self.leases("br0"), {("a", "10.20.0.50", "dynamic")})

    def test_a_zone_does_not_prevent_a_start_when_the_range_is_used_up(self):
        self.create("/1.0/network-zones", {"name": "main.test"})
        self.bridge({"dns.zone.forward": "main.test", "ipv4.dhcp.ranges": "10.20.0.50-10.20.0.50"})
        self.assertEqual([self.launch(name, host, "br0").address for name, host in zip("ab", self.members)], ["10.20.0.50"] * 2)

    def test_nat_proxies_take_wildcards_and_ipv6(self):
        self.bridge(DUAL_STACK)
        server, client = self.launch("a", self.n1, "br0", ports=[80]), self.launch("b", self.n1, "br0")
        proxy = lambda host, port: {"type": "proxy", "nat": "true", "listen": f"tcp:{host}:{port}", "connect": f"tcp:{host}:80"}
        server.set_devices(four=proxy("0.0.0.0", 8080), six=proxy("[::]", 8080))
        self.serve(self.outside, 8080)
        self.eventually(lambda: self.outside.ask(f"{LINK}.1", 8080), ["a", OUTSIDE])
        self.eventually(lambda: (client.reaches("fd42:20::1", 8080), client.reaches(OUTSIDE, 8080)), ("a", "outside"))
        with self.assertRaisesRegex(AssertionError, "8443"):
            server.set_devices(api=proxy("0.0.0.0", 8443))
        with self.assertRaisesRegex(AssertionError, "need port 53"):
            server.set_devices(dns=proxy("0.0.0.0", 53))
        server.change_state("stop")
        self.assertNotIn("8080", self.n1.run("nft", "list", "ruleset"))

    def test_acls_of_a_bridged_nic_apply_to_any_address(self):
        self.acl("web", ingress=[80], egress=[81])
        self.bridge(DUAL_STACK)
        guarded = self.launch("a", self.n1, "br0", {"security.acls": "web"}, [80, 22])
        other = self.launch("b", self.n1, "br0", {"ipv4.address": "10.20.0.11"}, [81, 22])
        self.serve(self.outside, 81, 22)
        self.outside.run("ip", "route", "replace", "10.20.0.0/24", "via", self.n1.host_address)
        guarded.run("ip", "-batch", "-", text="addr add 10.20.0.99/24 dev eth0\naddr add fd42:20::99/64 dev eth0 nodad\n")
        for address in (guarded.address, "10.20.0.99"):
            for client in (other, self.n1, self.outside):
                self.eventually(lambda: [client.reaches(address, port, timeout_s=0.2) for port in (80, 22)], ["a", None])
            for server, name in ((other.address, "b"), (OUTSIDE, "outside")):
                self.eventually(lambda: [guarded.reaches(server, port, source=(address, 0), timeout_s=0.2) for port in (81, 22)], [name, None])
        self.eventually(lambda: [self.n1.reaches("fd42:20::99", port, timeout_s=0.2) for port in (80, 22)], ["a", None])
        # A dropped request must not open a path for replies.
        with self.outside.open_socket(socket.AF_INET, UDP) as outer, guarded.open_socket(socket.AF_INET, UDP) as inner:
            inner.bind(("10.20.0.99", 9000))
            outer.settimeout(0.2)
            outer.sendto(b"request", inner.getsockname())
            inner.sendto(b"reply", (OUTSIDE, outer.getsockname()[1]))
            self.assertRaises(TimeoutError, outer.recv, 10)

    def test_routed_macvlan_and_filtered_nics_have_their_documented_settings(self):
        self.bridge(DUAL_STACK)
        for host in self.members:
            self.api.done("POST", f"/1.0/networks?target={host.name}", {"name": "mv", "type": "macvlan", "config": {"parent": "eth0"}})
        self.create("/1.0/networks", {"name": "mv", "type": "macvlan", "config": {"mtu": "1300"}})
        container = self.launch("c1", self.n1, "br0", {"security.ipv6_filtering": "true"}, [80])
        container.set_devices(eth1={"type": "nic", "network": "mv"}, eth2={
            "type": "nic", "nictype": "routed", "parent": "eth0", "ipv6.address": "fd42:9::1", "ipv6.routes": "fd42:8::/64", "ipv6.gateway": "none",
            "ipv6.neighbor_probe": "false"})
        self.assertEqual(container.ip("link", "show", "eth1")[0]["mtu"], 1300)
        self.assertEqual(self.n1.ip("-6", "route", "show", "fd42:8::/64")[0]["gateway"], "fd42:9::1")
        self.assertEqual(self.api.done("GET", "/1.0/networks/eth0")["used_by"], ["/1.0/instances/c1"])
        link_local, = container.addresses("dev", "eth0", "scope", "link")
        self.eventually(lambda: "1 packets received" in self.n1.run("busybox", "ping", "-c1", "-w1", f"{link_local}%br0", check=False), True)
        for key, value in (("name", "p"), ("vrf", "blue"), ("nested", "eth1")):
            with self.assertRaisesRegex(AssertionError, key):
                container.set_nic({key: value})

    def test_a_vm_has_a_macvtap_while_it_has_the_nic(self):
        nic = {"type": "nic", "nictype": "macvlan", "parent": "eth0"}
        self.api.done("POST", "/1.0/instances?target=n1", {"name": "v", "type": "virtual-machine", "source": {"type": "none"}, "devices": {"eth0": nic},
                                                           "config": {"limits.memory": "256MiB", "limits.cpu": "2", "security.secureboot": "false"}})
        vm = Container(self.cluster, "v", "default")
        self.addCleanup(vm.delete)
        modes = lambda: [link["linkinfo"]["info_data"]["mode"] for link in self.n1.ip("-d", "link", "show", "type", "macvtap") if link]
        vm.change_state("start")
        self.assertEqual(modes(), ["bridge"])
        vm.set_nic({"mode": "vepa"})
        self.assertEqual(modes(), ["vepa"])
        vm.change_state("stop")
        self.assertEqual(modes(), [])

    def test_a_project_without_subnets_uses_the_routes_that_no_other_project_has(self):
        self.uplink()
        self.project("other", {"restricted.networks.subnets": "UPLINK:198.51.100.64/28"})
        tenant = self.cluster.tenant("open", {"restricted.networks.uplinks": "UPLINK"})
        self.create("/1.0/networks", {"name": "own", "config": {"ipv4.address": "198.51.100.17/28"}}, "open")
        forwards = "/1.0/networks/own/forwards?project=open"
        tenant().done("POST", forwards, {"listen_address": "198.51.100.1"})
        for address in ("198.51.100.65", "172.31.9.200"):
            self.assert_refused("restricted.networks.subnets", "POST", forwards, {"listen_address": address}, tenant())

    def test_project_access_usage_and_filters(self):
        self.project("p", {"restricted": "true", "restricted.devices.nic": "allow", "restricted.networks.access": "eth0", "limits.disk.pool.default": "9GiB"})
        root = {"root": {"type": "disk", "path": "/", "pool": "default", "size": "1GiB"}}
        for name, config in (("a", {"limits.cpu": "2", "user.role": "web"}), ("b", {})):
            container = self.cluster.create(name, self.n1, root, "p", config)
            self.addCleanup(container.delete)
        container.set_devices(eth0={"type": "nic", "nictype": "macvlan", "parent": "eth0"})
        with self.assertRaisesRegex(AssertionError, "not allowed"):
            container.set_nic({"parent": "eth1"})
        used = self.api.done("GET", "/1.0/projects/p/state")["resources"]
        self.assertEqual((used["cpu"]["Usage"], used["disk.default"]), (2, {"Limit": 9 << 30, "Usage": 2 << 30}))
        self.assertEqual(self.api.done("GET", "/1.0?project=p")["environment"]["project"], "p")
        for text, names in (("status eq running,stopped", "ab"), ("expanded_config.u.role eq web", "a"), ("ExpandedConfig.user.role ne web", "b"),
                            ('profiles eq ["default"]', "ab")):
            found = self.api.done("GET", f"/1.0/instances?project=p&recursion=1&filter={urllib.parse.quote(text)}")
            self.assertEqual("".join(one["name"] for one in found), names, text)

    def test_an_attached_volume_has_metrics_and_is_renamed_in_a_stopped_instance(self):
        volumes = "/1.0/storage-pools/default/volumes/custom"
        self.api.done("POST", f"{volumes}?target=n1", {"name": "old"})
        self.delete_later(f"{volumes}/new")
        container = self.cluster.create("c1", self.n1, {"data": {"type": "disk", "pool": "default", "source": "old", "path": "/mnt"}})
        self.addCleanup(container.delete)
        container.change_state("start")
        self.assert_refused("running instance", "POST", f"{volumes}/old", {"name": "new"})
        container.change_state("stop")
        self.api.done("POST", f"{volumes}/old", {"name": "new"})
        container.change_state("start")
        metrics = self.api.get("/1.0/metrics").body.decode()
        for pattern in (r'size_bytes{device="[^"]+",fstype="\w+",mountpoint="/mnt"', r'incus_boot_time_seconds{name="c1".* [1-9]', 'driver="dir"',
                        "incus_memory_Swap_bytes{", 'status="evacuating"'):
            self.assertRegex(metrics, pattern)

    def test_plain_http_requests_use_the_proxy(self):
        with self.outside.open_socket(socket.AF_INET, socket.SOCK_STREAM) as proxy:
            proxy.bind((OUTSIDE, 3128))
            proxy.listen()
            proxy.settimeout(30)
            self.configure_server({"core.proxy_http": f"http://{OUTSIDE}:3128", "notify.heartbeat.url": f"http://{OUTSIDE}:81/beat"})
            with proxy.accept()[0] as connection:
                self.assertIn(f"http://{OUTSIDE}:81/beat", connection.recv(1000).decode())

    def test_members_warn_of_ineffective_keys_and_missing_pki_files(self):
        self.configure_server({"core.debug_address": "127.0.0.1:8444", "storage.logs_volume": "default/logs"})
        other = self.cluster[1]
        with open(f"{other.dir}/server.ca", "w", encoding="ascii") as file:
            file.write(self.api.done("GET", "/1.0")["environment"]["certificate"])
        self.cluster.restart(other)
        self.eventually(lambda: [text in json.dumps(self.cluster.warnings()) for text in ("core.debug_address", "logs_volume", "server.ca")], [True] * 3)


if __name__ == "__main__":
    unittest.main()
