"""Tests keys, headers and fields from Incus's API extensions, and the refusals for extensions that muster does not offer."""
import platform
import socket
import unittest

from clients import run_in
from hosts_case import HostsTest


class ExtensionKeys(HostsTest):
    def start(self, name="c1", **devices):
        container = self.cluster.create(name, self.n1, devices)
        self.addCleanup(container.delete)
        container.change_state("start")
        return container.find()

    def shell(self, script):
        return run_in(self.api, "c1", "sh", "-c", script)[1].strip()

    def error_of(self, method, path, body=None):
        return self.api.ask(method, "/1.0" + path, body).json["error"]

    def test_refusals_name_the_extension_and_the_reason(self):
        for request, words in (
                (("PATCH", "/profiles/default", {"config": {"security.sev.policy.es": "true"}}), "amd_sev. It needs AMD SEV"),
                (("PATCH", "/profiles/default", {"config": {"security.several": "true"}}), "Unknown configuration key"),
                (("PATCH", "/profiles/default", {"devices": {"ib": {"type": "infiniband"}}}), "It needs InfiniBand"),
                (("PATCH", "", {"config": {"authorization.openfga.store.id": "a"}}), "muster access"),
                (("POST", "/storage-pools", {"name": "p", "driver": "linstor"}), "Use replicas"),
                (("GET", "/network-integrations"), "It needs OVN itself"),
                (("GET", "/storage-pools/default/buckets/b/keys"), "It needs an S3 server"),
                (("GET", "/instances/buckets/nothing"), "not found")):
            self.assertIn(words, self.error_of(*request))

    def test_the_server_reports_its_operating_system(self):
        environment, release = self.api.done("GET", "/1.0")["environment"], platform.freedesktop_os_release()
        self.assertEqual((environment["os_name"], environment["os_version"]), (release["NAME"], release.get("VERSION_ID", "")))

    def test_total_memory_of_a_container_is_its_limit(self):
        container = self.start()
        self.api.done("PATCH", container.url(), {"config": {"limits.memory": "64MiB"}})
        self.assertEqual(self.api.done("GET", container.url("/state"))["memory"]["total"], 64 << 20)

    def test_image_locations_are_shown_to_trusted_clients(self):
        url, = self.api.done("GET", "/1.0/images")
        self.api.done("PATCH", url, {"public": True})
        self.assertEqual([client.done("GET", url)["locations"] for client in (self.api, self.n1.tls())], [["n1"], []])

    def test_forced_deletion_removes_a_tree_and_follows_no_link(self):
        container = self.start()
        self.shell("cd /root; mkdir -p tree/a/b kept; touch tree/a/b/.file kept/file; ln -s /root/kept tree/link; ln -s /root/kept link")
        url, force = container.url("/files") + "&path=", {"X-Incus-force": "true"}
        self.assertGreaterEqual(self.api.ask("DELETE", url + "/root/tree").status, 400)
        self.assertEqual(self.api.ask("DELETE", url + "/root/..", headers=force).status, 400)
        for path in ("/root/tree", "/root/link/"):
            self.api.done("DELETE", url + path, headers=force)
        self.assertEqual(self.shell("cd /root; find *").split(), ["kept", "kept/file"])

    def test_a_template_sets_owner_and_mode(self):
        container = self.start()
        self.api.done("POST", container.url("/metadata/templates") + "&path=t.tpl", b"text")
        template = {"when": ["start"], "template": "t.tpl", "uid": "7", "gid": "8", "mode": "640"}
        self.api.done("PATCH", container.url("/metadata"), {"templates": {"/made": template}})
        container.change_state("restart")
        self.assertEqual(self.shell("stat -c '%u %g %a' /made"), "7 8 640")

    def test_an_import_overrides_keys_and_devices(self):
        container = self.start()
        self.api.done("POST", container.url("/backups"), {"name": "b"})
        archive = self.api.get(container.url("/backups/b/export")).body
        headers = {"Content-Type": "application/octet-stream", "X-Incus-name": "copy"}
        self.delete_later("/1.0/instances/copy")
        self.api.done("POST", "/1.0/instances", archive, headers={**headers, "X-Incus-config": "limits.cpu=1 user.a=b,c", "X-Incus-devices": "root,user.d=e"})
        copy = self.api.done("GET", "/1.0/instances/copy")
        self.assertEqual((copy["config"]["limits.cpu"], copy["config"]["user.a"]), ("1", "b,c"))
        self.assertEqual(copy["devices"], {"root": {"type": "disk", "path": "/", "pool": "default", "user.d": "e"}})
        with self.assertRaisesRegex(AssertionError, "Privileged containers are forbidden"):
            self.cluster.tenant("importer")().done(
                "POST", "/1.0/instances?project=importer", archive, headers={**headers, "X-Incus-config": "security.privileged=true"})

    def test_a_detached_disk_is_unmounted_and_kept(self):
        self.create("/1.0/storage-pools/default/volumes/custom", {"name": "data"})
        disk = {"type": "disk", "pool": "default", "source": "data", "path": "/mnt"}
        container = self.start(data=disk)
        self.shell("touch /mnt/file")
        for attached, listing in (("false", ""), ("true", "file")):
            container.set_devices(data={**disk, "attached": attached})
            self.assertEqual(self.shell("ls /mnt"), listing)
        root = {"type": "disk", "pool": "default", "path": "/", "attached": "false"}
        self.assertIn("cannot be detached", self.error_of("PATCH", "/instances/c1", {"devices": {"root": root}}))

    def test_macvlan_mode_applies_at_start_and_live(self):
        container = self.start(eth0={"type": "nic", "nictype": "macvlan", "parent": "eth0", "mode": "private"})
        for mode in ("private", "vepa", ""):
            container.set_nic({"mode": mode})
            self.assertEqual(container.ip("-d", "link", "show", "eth0")[0]["linkinfo"]["info_data"]["mode"], mode or "bridge")

    def test_isolated_ports_reach_only_other_ports(self):
        self.bridge()
        first, second = (self.launch(name, self.n1, "br0", {"security.port_isolation": "true"}, [80]) for name in ("c1", "c2"))
        self.assertIsNone(first.reaches(second.address, 80))
        for isolated, answer in (("false", "c2"), ("true", None)):
            first.set_nic({"security.port_isolation": isolated})
            first.lease()
            self.eventually(lambda: first.reaches(second.address, 80), answer)
        self.overlay()
        nic = {"type": "nic", "network": "lan", "security.port_isolation": "true"}
        self.assertIn("needs a NIC of type bridged", self.error_of("PATCH", "/instances/c1", {"devices": {"eth0": nic}}))

    def test_routed_nics_use_their_gateways_and_tables(self):
        routed = {"type": "nic", "nictype": "routed"}
        container = self.start(
            eth0={**routed, "ipv4.address": "192.0.2.1", "ipv4.host_address": "169.254.0.9", "ipv4.host_table": "100",
                  "ipv6.address": "2001:db8::1", "ipv6.host_address": "fe80::9", "ipv6.host_tables": "103"},
            eth1={**routed, "ipv4.address": "192.0.2.2", "ipv4.gateway": "none", "ipv4.host_tables": "101,102"})
        self.assertEqual([route["gateway"] for family in ("-4", "-6") for route in container.ip(family, "route", "show", "default")],
                         ["169.254.0.9", "fe80::9"])
        routes = self.n1.ip("route", "show", "table", "all")
        for address, tables in (("192.0.2.1", {"main", "100"}), ("192.0.2.2", {"101", "102"}), ("2001:db8::1", {"103"})):
            self.assertEqual({route.get("table", "main") for route in routes if route["dst"] == address}, tables)
        container.serve(80)
        self.eventually(lambda: self.n1.ask("192.0.2.1", 80), ["c1", "169.254.0.9"])

    def test_router_advertisements_can_be_turned_off(self):
        def is_advertised(container):
            with container.open_socket(socket.AF_INET6, socket.SOCK_RAW, socket.IPPROTO_ICMPV6) as probe:
                probe.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_HOPS, 255)
                probe.settimeout(1)
                try:
                    probe.sendto(bytes([133]) + bytes(7), ("ff02::2", 0, 0, container.ip("link", "show", "eth0")[0]["ifindex"]))
                    return any(probe.recv(1500)[0] == 134 for _ in range(20))
                except OSError:
                    return False
        for name, url in (("br0", self.bridge({"ipv6.address": "fd42:1::1/64"})), ("lan", self.overlay({"ipv6.address": "fd42:2::1/64"}))):
            container = self.launch("on-" + name, self.n1, name)
            self.eventually(lambda container=container: is_advertised(container), True)
            self.api.done("PATCH", url, {"config": {"ipv6.ra": "false"}})
            container.lease()
            self.assertFalse(is_advertised(container))

    def test_multicast_snooping_follows_its_key(self):
        url = self.bridge()
        for value, state in (("false", 0), ("", 1)):
            self.api.done("PATCH", url, {"config": {"bridge.multicast_snooping": value}})
            self.assertEqual(self.n1.ip("-d", "link", "show", "br0")[0]["linkinfo"]["info_data"]["mcast_snooping"], state)

    def test_project_metrics_show_counts_limits_and_usage(self):
        tenant = self.cluster.tenant("counted", {"limits.cpu": "4"})
        self.addCleanup(self.cluster.create("c1", self.n1, {}, "counted", {"limits.cpu": "3"}).delete)
        page = tenant().get("/1.0/metrics").body.decode()
        for name, resource, value in (("resources_total", "containers", 1), ("resources_total", "profiles", 1), ("limit", "cpu", 4), ("usage", "cpu", 3)):
            self.assertIn(f'incus_project_{name}{{project="counted",resource="{resource}"}} {value}\n', page)
        self.assertNotIn('project="default"', page)


class RefreshMigration(HostsTest):
    host_count = 2

    def test_an_evacuation_moves_a_container_with_refresh_migrate(self):
        container = self.cluster.create("c1", self.n1, {}, config={"cluster.evacuate": "refresh-migrate"})
        container.change_state("start")
        run_in(self.api, "c1", "touch", "/moved")
        self.api.done("POST", "/1.0/cluster/members/n1/state", {"action": "evacuate"})
        self.assertEqual((container.find().host.name, run_in(self.api, "c1", "ls", "/moved")[0]), ("n2", 0))


if __name__ == "__main__":
    unittest.main()
