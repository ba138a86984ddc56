"""Checks the effects of API extensions for networks, storage and devices that no other module covers."""
import datetime
import json
import os
import socket
import struct
import subprocess
import unittest
import urllib.parse

from bgp_peer import BgpPeer, speaker_config
from clients import run_in
from hosts import OUTSIDE
from hosts_case import HostsTest
from loopback import ROOT, wait_for

INCUS = os.environ.get("MUSTER_INCUS", os.path.join(ROOT, "build/incus-client/incus"))
VOLUMES = "/1.0/storage-pools/default/volumes/custom"


class DeviceExtensions(HostsTest):
    host_count = 2

    def start(self, name, devices, config=None):
        container = self.cluster.create(name, self.n1, devices, config=config)
        self.addCleanup(container.delete)
        container.change_state("start")
        return container.find()

    def volume(self, name, config=None, project="default", **fields):
        self.delete_later(f"{VOLUMES}/{name}?project={project}")
        self.api.done("POST", f"{VOLUMES}?target=n1&project={project}", {"name": name, "config": config or {}, **fields})
        return f"{VOLUMES}/{name}"

    def project(self, name, config=None):
        return self.create("/1.0/projects", {"name": name, "config": {"features.images": "false", "features.profiles": "false", **(config or {})}})

    def configure_server(self, config):
        self.api.done("PATCH", "/1.0", {"config": config})
        self.addCleanup(self.api.done, "PATCH", "/1.0", {"config": dict.fromkeys(config, "")})

    def add_address(self, namespace, interface, address):
        namespace.run("ip", "addr", "add", address, "dev", interface, *["nodad"] * (":" in address))
        self.addCleanup(namespace.run, "ip", "addr", "del", address, "dev", interface)

    def shell(self, name, script):
        status, output = run_in(self.api, name, "sh", "-ec", script)
        self.assertEqual(status, 0, output)
        return output.strip()

    def test_bridge_translates_outbound_traffic_to_its_nat_addresses(self):
        self.add_address(self.outside, "hub", "fd78:6::fe/64")
        self.add_address(self.n1, "eth0", "fd78:6::1/64")
        self.serve(self.outside, 80)
        self.bridge({"ipv4.nat.address": "198.51.100.7", "ipv6.address": "fd42:20::1/64", "ipv6.nat": "true", "ipv6.nat.address": "2001:db8::7"})
        container = self.launch("a", self.n1, "br0")
        for source, next_hop, target in (("198.51.100.7", self.n1.host_address, OUTSIDE), ("2001:db8::7", "fd78:6::1", "fd78:6::fe")):
            self.outside.run("ip", "route", "add", source, "via", next_hop)
            self.addCleanup(self.outside.run, "ip", "route", "del", source)
            self.eventually(lambda: container.ask(target, 80), ["outside", source])

    def test_routes_of_a_bridged_nic_are_added_to_the_host(self):
        self.bridge({"ipv6.address": "fd42:20::1/64"})
        container = self.launch("a", self.n1, "br0", {"ipv4.routes": "192.0.2.0/24", "ipv6.routes": "2001:db8:5::/64"}, [80])
        self.eventually(lambda: [route["dev"] for route in self.n1.ip("-6", "route", "show", "2001:db8:5::/64")], ["br0"])
        container.run("ip", "addr", "add", "192.0.2.9", "dev", "eth0")
        self.eventually(lambda: self.n1.reaches("192.0.2.9", 80), "a")
        container.set_nic({"ipv4.routes": ""})
        self.eventually(lambda: self.n1.ip("route", "show", "192.0.2.0/24"), [])

    def test_leases_and_allocations_name_the_member_and_the_network_of_an_address(self):
        self.bridge()
        containers = [self.launch(f"on-{host.name}", host, "br0") for host in self.cluster.members]
        self.forward("br0", "198.51.100.1")
        self.eventually(lambda: {(one["address"], one["location"]) for one in self.api.done("GET", "/1.0/networks/br0/leases") if one["type"] == "dynamic"},
                        {(container.address, container.host.name) for container in containers})
        allocations = {one["addresses"]: (one["type"], one["network"], one["nat"]) for one in self.api.done("GET", "/1.0/network-allocations")}
        self.assertEqual(allocations, {"10.20.0.1/24": ("network", "br0", True), "198.51.100.1/32": ("network-forward", "br0", False),
                                       **{f"{container.address}/32": ("instance", "br0", True) for container in containers}})

    def test_acl_admits_and_logs_only_the_range_of_an_address_set(self):
        addresses = self.create("/1.0/network-address-sets", {"name": "clients", "addresses": ["10.7.0.20-10.7.0.22"]})
        self.create("/1.0/network-acls", {"name": "web", "ingress": [{"action": "allow", "state": "logged", "source": "$clients"}]})
        self.overlay()
        server = self.launch("a", self.n1, "lan", {"security.acls": "web"}, [80])
        client = self.launch("b", self.n1, "lan", {"ipv4.address": "10.7.0.21"})
        self.eventually(lambda: client.reaches(server.address, 80), "a")
        log = wait_for(lambda: client.reaches(server.address, 80) and self.api.get("/1.0/network-acls/web/log").body)
        entry = json.loads(log.splitlines()[0])
        self.assertEqual([entry[key] for key in ("src", "dst", "dst_port", "action")], [client.address, server.address, "80", "allow"])
        self.api.done("PUT", addresses, {"addresses": ["10.7.0.22-10.7.0.30"]})
        self.eventually(lambda: client.reaches(server.address, 80), None)

    def test_acl_log_begins_when_another_reader_has_released_the_nflog_group(self):
        netfilter, configure, request, group, bind = 12, 0x401, 1, 28021, struct.pack("HHB3x", 5, 1, 1)
        with self.n1.open_socket(socket.AF_NETLINK, socket.SOCK_RAW, netfilter) as other:
            def holds_group():
                """The member may still read the group for the ACL of an earlier test."""
                other.send(struct.pack("IHHII", 28, configure, request, 0, 0) + struct.pack(">BBH", 0, 0, group) + bind)
                port = str(other.getsockname()[0])
                return [str(group), port] in [line.split()[:2] for line in self.n1.run("cat", "/proc/net/netfilter/nfnetlink_log").splitlines()]
            wait_for(holds_group)
            self.create("/1.0/network-acls", {"name": "all", "ingress": [{"action": "allow", "state": "logged"}]})
            self.bridge({"security.acls": "all"})
            server = self.launch("a", self.n1, "br0", ports=[80])
            wait_for(lambda: "Failed to read the packets that ACLs log on the host" in self.n1.log_text())
        wait_for(lambda: self.n1.reaches(server.address, 80) and self.api.get("/1.0/network-acls/all/log").body)

    def test_overlay_announces_its_dhcp_options(self):
        self.overlay({"ipv4.dhcp.expiry": "2h", "ipv4.dhcp.routes": "192.0.2.0/24,10.7.0.9", "dns.nameservers": "10.7.0.53"})
        self.launch("a", self.n1, "lan")
        script = '#!/bin/sh\n[ "$1" != bound ] || echo "$lease,$dns,$staticroutes"\n'
        self.api.done("POST", "/1.0/instances/a/files?path=/report", script, headers={"X-Incus-mode": "0755"})
        self.assertRegex(self.shell("a", "udhcpc -i eth0 -n -q -t 30 -T 1 -s /report"), "7200,10.7.0.53,.*192.0.2.0/24 10.7.0.9")

    def test_ingress_limit_of_a_routed_nic_shapes_its_host_interface(self):
        container = self.start("a", {"eth0": {"type": "nic", "nictype": "routed", "ipv4.address": "192.0.2.5", "limits.ingress": "10Mbit"}})
        queues = lambda: self.n1.run("tc", "qdisc", "show", "dev", self.n1.ip("route", "show", "192.0.2.5")[0]["dev"])
        self.assertIn("rate 10Mbit", queues())
        container.set_nic({"limits.ingress": "20Mbit"})
        self.assertIn("rate 20Mbit", queues())

    def test_zone_of_a_project_has_its_contact_and_instances_and_can_omit_nat_addresses(self):
        self.project("shop", {"features.networks.zones": "true"})
        zone = self.create("/1.0/network-zones", {"name": "shop.test", "config": {"peers.ns.address": OUTSIDE, "dns.contact": "admin@shop.test"}}, "shop")
        self.assertEqual(self.api.done("GET", "/1.0/network-zones"), [])
        self.overlay({"dns.zone.forward": "shop.test"})
        own = self.launch("a", self.n1, "lan", project="shop")
        self.launch("b", self.n1, "lan")
        self.configure_server({"core.dns_address": f"{self.n1.host_address}:5353"})
        resolve = lambda name, kind="A": self.outside.resolve(self.n1.host_address, name, kind, "-p", "5353")
        self.eventually(lambda: [resolve("a.shop.test"), resolve("b.shop.test")], [own.address, ""])
        self.eventually(lambda: resolve("shop.test", "SOA").split()[1:2], ["admin.shop.test."])
        self.api.done("PATCH", zone, {"config": {"network.nat": "false"}})
        self.eventually(lambda: (resolve("a.shop.test"), "admin" in resolve("shop.test", "SOA")), ("", True))

    def test_bgp_session_negotiates_the_hold_time_of_the_peer(self):
        peer = BgpPeer(self.cluster.folder, OUTSIDE, [self.n1.host_address])
        self.addCleanup(peer.close)
        self.configure_server(speaker_config(self.n1)["config"])
        self.bridge({**peer.keys, "bgp.peers.router.holdtime": "33"})
        self.eventually(lambda: json.loads(peer.command(f"neighbor {self.n1.host_address} -j"))["timers"]["state"].get("negotiated_hold_time"), 33, 60)

    def test_listings_with_all_projects_include_the_objects_of_other_projects(self):
        self.project("shop", {"features.networks": "true", "features.networks.zones": "true"})
        self.volume("own", project="shop")
        collections = ("/1.0/networks", "/1.0/network-acls", "/1.0/network-zones")
        for collection in collections:
            self.create(collection, {"name": "own"}, "shop")
        for collection in (*collections, VOLUMES, os.path.dirname(VOLUMES)):
            for query, projects in (("", []), ("&all-projects=true", ["shop"])):
                with self.subTest(collection + query):
                    self.assertEqual([one["project"] for one in self.api.done("GET", f"{collection}?recursion=1{query}") if one["name"] == "own"], projects)

    def test_server_reports_the_firewall_that_holds_its_rules(self):
        self.bridge()
        self.assertEqual(self.api.done("GET", "/1.0")["environment"]["firewall"], "nftables")
        self.assertIn("muster_br0", self.n1.run("nft", "list", "tables"))

    def test_state_of_an_instance_counts_dropped_packets(self):
        container = self.start("a", {"eth0": {"type": "nic", "nictype": "p2p", "name": "eth0", "host_name": "peer0"}})
        self.n1.run("ip", "link", "set", "peer0", "mtu", "600")
        with container.open_socket(socket.AF_PACKET, socket.SOCK_RAW) as sender, self.assertRaises(OSError):
            sender.sendto(bytes(1400), ("eth0", 0))  # the frame exceeds the MTU of the host interface
        counters = self.api.done("GET", container.url("/state"))["network"]["eth0"]["counters"]
        self.assertGreater(counters["packets_dropped_outbound"], 0)
        self.assertEqual([counters["errors_received"], counters["errors_sent"]], [0, 0])
        self.assertIn("packets_dropped_inbound", counters)

    def test_proxies_map_port_ranges_and_unix_sockets(self):
        path, address = f"{self.cluster.folder}/proxy.socket", self.n1.host_address
        proxy = lambda listen, ports, **keys: {"type": "proxy", "listen": listen, "connect": f"tcp:127.0.0.1:{ports}", **keys}
        container = self.start("a", {"range": proxy(f"tcp:{address}:8080-8081", "80-81"), "single": proxy(f"tcp:{address}:8090-8091", 81),
                                     "file": proxy(f"unix:{path}", 80, uid="7", gid="8", mode="0640"), "abstract": proxy("unix:@proxy", 80)})
        container.run("ip", "link", "set", "lo", "up")
        for port in (80, 81):
            container.serve(port).name = str(port)
        self.eventually(lambda: [self.outside.reaches(address, port) for port in (8080, 8081, 8090, 8091)], ["80", "81", "81", "81"])
        status = os.stat(path)
        self.assertEqual((status.st_uid, status.st_gid, status.st_mode & 0o777), (7, 8, 0o640))
        for name in (path, "\0proxy"):
            with self.n1.open_socket(socket.AF_UNIX, socket.SOCK_STREAM) as client:
                client.settimeout(20)
                client.connect(name)
                self.assertEqual(client.recv(100), b"80 127.0.0.1")

    def test_isolated_containers_see_the_same_owners_on_shifted_disks(self):
        self.volume("shared", {"security.shifted": "true"})
        source = f"{self.cluster.folder}/source"
        os.mkdir(source)
        devices = {"volume": {"type": "disk", "pool": "default", "source": "shared", "path": "/volume"},
                   "shifted": {"type": "disk", "source": source, "path": "/shifted", "shift": "true"},
                   "plain": {"type": "disk", "source": source, "path": "/plain"}}
        for name in "ab":
            self.start(name, devices, {"security.idmap.isolated": "true"})
            owners = self.shell(name, f"echo {name} >>/volume/f; touch /shifted/f; stat -c %u /volume/f /shifted/f /plain")
            self.assertEqual(owners.split(), ["0", "0", "65534"])
        self.assertEqual(self.shell("a", "cat /volume/f"), "a\nb")

    def test_backup_uses_the_compression_of_the_request_or_else_of_the_server(self):
        self.configure_server({"backups.compression_algorithm": "zstd"})
        self.create("/1.0/instances", {"name": "empty", "source": {"type": "none"}})
        for name, fields, magic in (("server", {}, b"\x28\xb5"), ("request", {"compression_algorithm": "gzip"}, b"\x1f\x8b")):
            self.api.done("POST", "/1.0/instances/empty/backups", {"name": name, **fields})
            self.assertEqual(self.api.get(f"/1.0/instances/empty/backups/{name}/export").body[:2], magic)

    def test_backup_is_imported_with_the_requested_name_and_pool(self):
        for host in self.cluster.members:
            self.api.done("POST", f"/1.0/storage-pools?target={host.name}", {"name": "other", "driver": "dir"})
        self.create("/1.0/storage-pools", {"name": "other", "driver": "dir"})
        self.create("/1.0/instances", {"name": "empty", "source": {"type": "none"}})
        self.api.done("POST", "/1.0/instances/empty/backups", {"name": "b"})
        self.delete_later("/1.0/instances/imported")
        self.api.done("POST", "/1.0/instances", self.api.get("/1.0/instances/empty/backups/b/export").body,
                      headers={"Content-Type": "application/octet-stream", "X-Incus-name": "imported", "X-Incus-pool": "other"})
        self.assertEqual([one["name"] for one in self.api.done("GET", "/1.0/storage-pools/other/volumes?recursion=1")], ["imported"])

    def test_manual_snapshot_expires_as_requested_or_else_by_the_manual_key(self):
        config = {"snapshots.expiry": "1d", "snapshots.expiry.manual": "3d"}
        self.create("/1.0/instances", {"name": "empty", "source": {"type": "none"}, "config": config})
        for url in ("/1.0/instances/empty", self.volume("data", config)):
            self.api.done("POST", f"{url}/snapshots", {"name": "manual"})
            snapshot = self.api.done("GET", f"{url}/snapshots/manual")
            created, expires = (datetime.datetime.fromisoformat(snapshot[key]) for key in ("created_at", "expires_at"))
            self.assertEqual(round((expires - created) / datetime.timedelta(days=1)), 3, url)
            self.api.done("POST", f"{url}/snapshots", {"name": "dated", "expires_at": "2100-01-02T03:04:05Z"})
            self.assertEqual(self.api.done("GET", f"{url}/snapshots/dated")["expires_at"], "2100-01-02T03:04:05Z")

    def test_volume_and_its_snapshot_report_their_creation_times(self):
        before = datetime.datetime.now(datetime.timezone.utc).replace(microsecond=0)
        url = self.volume("data")
        self.api.done("POST", f"{url}/snapshots", {"name": "s"})
        created = [datetime.datetime.fromisoformat(self.api.done("GET", one)["created_at"]) for one in (url, f"{url}/snapshots/s")]
        times = [before, *created, datetime.datetime.now(datetime.timezone.utc)]
        self.assertEqual(times, sorted(times))

    def test_filter_selects_volumes_by_name_and_configuration(self):
        for name in ("gold", "silver"):
            self.volume(name, {"user.tier": name})
        for collection in (VOLUMES, os.path.dirname(VOLUMES)):
            for condition, name in (("name eq gold", "gold"), ("config.user.tier eq silver", "silver")):
                self.assertEqual([one["name"] for one in self.api.done("GET", f"{collection}?recursion=1&filter={urllib.parse.quote(condition)}")], [name])

    def test_volume_keeps_its_files_when_it_is_renamed_and_copied_to_another_project(self):
        self.project("shop")
        url = self.volume("data")
        self.api.done("POST", f"{url}/files?path=/f", b"kept")
        self.delete_later(f"{VOLUMES}/renamed")
        self.api.done("POST", url, {"name": "renamed"})
        self.assertEqual(self.api.get(url).status, 404)
        copy = self.volume("copy", project="shop", source={"type": "copy", "pool": "default", "name": "renamed", "project": "default"})
        self.assertEqual((self.api.get(f"{copy}/files?path=/f&project=shop").body, self.api.get(copy).status), (b"kept", 404))

    def test_restricted_project_needs_permission_for_backups_and_snapshots(self):
        project = self.project("shop", {"restricted": "true", "features.profiles": "true"})
        url = self.volume("data", project="shop")
        for kind in ("backups", "snapshots"):
            with self.assertRaisesRegex(AssertionError, "allow for"):
                self.api.done("POST", f"{url}/{kind}?project=shop", {"name": "first"})
            self.api.done("PUT", project, {"config": {**self.api.done("GET", project)["config"], f"restricted.{kind}": "allow"}})
            self.api.done("POST", f"{url}/{kind}?project=shop", {"name": "first"})

    def test_preseed_creates_a_storage_volume(self):
        self.delete_later(f"{VOLUMES}/seeded")
        preseed = {"storage_volumes": [{"name": "seeded", "pool": "default", "config": {"user.tier": "gold"}}]}
        subprocess.run([INCUS, "admin", "init", "--preseed"], input=json.dumps(preseed), text=True, check=True, timeout=90,
                       env={**os.environ, "INCUS_DIR": self.n1.dir, "INCUS_CONF": f"{self.cluster.folder}/client"})
        self.assertEqual(self.api.done("GET", f"{VOLUMES}/seeded")["config"]["user.tier"], "gold")


if __name__ == "__main__":
    unittest.main()
