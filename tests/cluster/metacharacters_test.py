"""Tests that every string the API accepts is stored as plain text and has no effect on a shell or a helper program."""
import contextlib
import copy
import os

from clients import encoded
from hosts import LINK, OUTSIDE
from hosts_case import HostsTest

# On the test server, `tac` is replaced by a script that records its execution. "zq" marks text that must not reach a program.
ONE_LINE = ["$(tac)", "`tac`", ";tac;", "';tac;'", '";tac;"', "|tac&", " --zq=1",  # injections into a shell or a command line
            ";add table ip zq;", '";add table ip zq;#', "}zq{", " accept #zq",  # injections into nftables rules
            ",option:zq", "/zq/#",  # injections into the dnsmasq configuration
            '" include: "zq', "(zq\\"]  # injections into the nsd configuration
SEVERAL_LINES = ["\ntac\n", "\n}\ntable ip zq {\n", "\nconf-file=zq\n", '"\nzone:\nname: "zq', "\n$INCLUDE zq\n", "\n}\nnotify_master zq\n"]
PAYLOADS = ONE_LINE + SEVERAL_LINES
# A validator may check only part of a value, so the payloads are inserted into these valid sample values.
SAMPLES = {
    "ipv4.address": "10.7.0.1/24", "ipv6.address": "fd42:7:a::1/64", "ipv4.dhcp.gateway": "10.7.0.1", "ipv4.dhcp.expiry": "10h",
    "ipv4.dhcp.ranges": "10.7.0.2-10.7.0.99", "ipv4.dhcp.routes": "192.0.2.0/24,10.7.0.9", "ipv4.nat.address": f"{LINK}.1",
    "ipv6.nat.address": "fd78:6::1", "ipv4.routes": "198.51.100.0/24", "ipv6.routes": "2001:db8:1::/64", "bridge.hwaddr": "10:66:6a:00:00:01",
    "ipv4.routes.external": "203.0.113.0/24", "ipv6.routes.external": "2001:db8:2::/64", "hwaddr": "10:66:6a:00:00:02", "host_name": "end0",
    "dns.domain": "lan.test", "dns.search": "a.test,b.test", "dns.nameservers": "192.0.2.53", "dns.zone.forward": "zone.test", "name": "eth0",
    "security.acls": "web", "limits.ingress": "10Mbit", "limits.egress": "10Mbit", "parent": "eth0", "core.dns_address": f"{LINK}.1:53",
    "linux.sysctl.kernel.domainname": "lan.test", "oci.address": "192.0.2.7/24", "oci.gateway": "192.0.2.1", "bridge.mtu": "1400", "mtu": "1400"}
# raw.dnsmasq is documented to be passed to dnsmasq as configuration. Only administrators can set it.
PASSED_THROUGH = {"raw.dnsmasq"}


def variants(sample, payload):
    """Returns the sample with the payload inserted at the start, at the end, and before its last separators."""
    places = {0, len(sample)} | {sample.rfind(mark) for mark in ("::", "/", ".", ":", "-") if mark in sample}
    return [sample[:at] + payload + sample[at:] for at in sorted(places)]


def string_paths(document, path=()):
    if isinstance(document, str):
        return [path]
    items = document.items() if isinstance(document, dict) else enumerate(document)
    return [found for key, value in items for found in string_paths(value, (*path, key))]


def value_at(document, path):
    for key in path:
        document = document.get(key) if isinstance(document, dict) else document[key] if document and key < len(document) else None
    return document


def with_value(document, path, value):
    document = copy.deepcopy(document)
    value_at(document, path[:-1])[path[-1]] = value
    return document


class Metacharacters(HostsTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.trace = os.path.join(cls.cluster.folder, "trace")
        cls.n1.replace_file("/usr/bin/tac", f"#!/bin/sh\necho run >> {cls.trace}\n")
        api = cls.cluster.api
        api.done("PATCH", "/1.0", {"config": {"core.dns_address": f"{LINK}.1:53"}})
        api.done("POST", "/1.0/network-acls", {"name": "web"})
        api.done("POST", "/1.0/network-zones", {"name": "zone.test", "config": {"peers.ns.address": OUTSIDE}})
        cls.tables = {entity: {group: [name for key in table["keys"] for name in key] for group, table in groups.items()}
                      for entity, groups in api.get("/1.0/metadata/configuration").metadata["configs"].items()}

    def setUp(self):
        self.client = self.cluster.api

    def request(self, method, url, body=None):
        """Waits for the operation, if there is one. Returns whether the request succeeded."""
        answer = self.client.ask(method, url, body)
        if answer.status == 202:
            ended = self.client.get(answer.json["operation"].split("?")[0] + "/wait?timeout=60")
            return ended.status == 200 and (ended.metadata or {}).get("status") == "Success"
        self.assertNotIn(b"missing_members", answer.body, f"{url} {body}")
        return answer.status < 300

    def generated_texts(self):
        texts = [namespace.run("nft", "list", "ruleset", check=False) for namespace in self.n1.namespaces()]
        texts += [line for program in ("dnsmasq", "keepalived", "nsd") for line in self.n1.command_lines(program)]
        for directory, _, names in os.walk(f"{self.n1.dir}/networks"):
            # dnsmasq.raw.next holds a value of raw.dnsmasq that dnsmasq has rejected, so that file is skipped.
            for path in filter(os.path.isfile, (os.path.join(directory, name) for name in names if name != "dnsmasq.raw.next")):
                with contextlib.suppress(OSError), open(path, errors="replace", encoding="utf-8") as file:  # the file may be replaced meanwhile
                    texts += [line for line in file if " IN TXT " not in line and " IN CAA " not in line]  # TXT and CAA records hold quoted text
        return texts

    def assert_no_effect(self, what, reaches_programs=False):
        self.assertFalse(os.path.exists(self.trace), f"a shell evaluated {what}")
        if not reaches_programs:
            self.assertEqual([text[-300:] for text in self.generated_texts() if "zq" in text or "tac)" in text or ";tac" in text], [], what)

    def send_payloads(self, sample, attempt):
        """Calls `attempt` with all payloads joined to `sample`. If that value is refused, tries each payload separately."""
        for group in (ONE_LINE, SEVERAL_LINES):
            if not attempt(sample + "".join(group)):
                for value in (value for payload in group for value in variants(sample, payload)):
                    attempt(value)

    def check_field(self, url, document, path, exercise=None, method="PUT"):
        def attempt(value):
            is_accepted = self.request(method, url, with_value(document, path, value))
            # The server ignores client values for volatile keys, and stores raw.dnsmasq even if dnsmasq rejects the value.
            is_stored_if_accepted = not str(path[-1]).startswith("volatile.") and path[-1] not in PASSED_THROUGH
            if is_stored_if_accepted and (is_accepted or value.endswith((ONE_LINE[0], ONE_LINE[-1], SEVERAL_LINES[-1]))):
                stored = value_at(self.client.get(url).metadata, path)
                self.assertEqual(stored == value, is_accepted, f"{value!r} is stored as {stored!r}")
            if is_accepted:
                if exercise:
                    exercise()
                self.assert_no_effect(repr(value), path[-1] in PASSED_THROUGH)
            return is_accepted
        with self.subTest(url=url, field=path):
            self.send_payloads(value_at(document, path), attempt)

    def check_fields(self, url, document, exercise=None):
        self.client.done("PUT", url, document)
        for path in string_paths(document):
            self.check_field(url, document, path, exercise)
        self.client.done("PUT", url, document)

    def check_keys(self, url, document, keys, place=("config",), samples=None, exercise=None):
        """Sends the payloads as the value of each key, and as a part of the key where it ends in a wildcard."""
        base = value_at(document, place)
        for pattern in keys:
            key = pattern.replace("*", "x")
            sample = {**SAMPLES, **(samples or {}), **base}.get(key, "")
            self.check_field(url, with_value(document, (*place, key), sample), (*place, key), exercise)
            if pattern.endswith("*"):
                def attempt(name):
                    is_accepted = self.request("PUT", url, with_value(document, (*place, name), "1"))
                    if is_accepted and exercise:
                        exercise()
                    return is_accepted
                self.send_payloads(key, attempt)
        self.client.done("PUT", url, document)
        self.assert_no_effect(url)

    def start_and_stop(self, name):
        """Starts and stops the instance. The start may fail, for example because a payload has made a disk path invalid."""
        url = f"/1.0/instances/{encoded(name)}/state"
        if self.request("PUT", url, {"action": "start"}):
            self.assert_no_effect(f"the start of {name}")
            self.request("PUT", url, {"action": "stop", "force": True})

    def instance(self, nic):
        container = self.cluster.create("c", self.n1, {"eth0": nic})
        self.addCleanup(container.delete)
        return container.url(), self.client.get(container.url()).metadata

    def network(self, kind, config):
        url = self.create("/1.0/networks", {"name": "net0", "type": kind, "config": config})
        return url, {"config": self.client.get(url).metadata["config"]}

    def test_every_table_of_configuration_keys_is_covered_by_an_injection_test(self):
        known = {"server", "instance", "project", "cluster", "cluster-group", "devices"}
        self.assertEqual([entity for entity in self.tables if entity not in known and not entity.startswith(("network-", "storage-"))], [])

    def test_keys_of_server_member_group_and_project_allow_no_injection(self):
        for entity, url in (("server", "/1.0"), ("cluster", "/1.0/cluster/members/n1"), ("cluster-group", "/1.0/cluster/groups/default"),
                            ("project", self.create("/1.0/projects", {"name": "other"}))):
            stored = self.client.get(url).metadata
            document = {"config": stored["config"]} if entity == "server" else {**stored, "config": stored.get("config") or {}}
            self.check_keys(url, document, self.tables[entity][entity])

    def test_keys_of_networks_allow_no_injection(self):
        for entity in (name for name in self.tables if name.startswith("network-")):
            keys, kind = self.tables[entity]["common"], entity.removeprefix("network-")
            url, document = self.network(kind, {key: SAMPLES[key] for key in ("ipv4.address", "ipv6.address", "parent") if key in keys})
            if "parent" in keys:  # the parent interface is a member-specific key
                url += "&target=n1"
                document = {"config": self.client.get(url).metadata["config"]}
            self.check_keys(url, document, keys)
            self.client.done("DELETE", "/1.0/networks/net0")

    def test_keys_of_pools_and_volumes_allow_no_injection(self):
        for entity in (name for name in self.tables if name.startswith("storage-") and name != "storage-volume"):
            for key in (pattern.replace("*", "size") for pattern in self.tables[entity]["common"]):
                def attempt(value):
                    is_accepted = self.request("POST", "/1.0/storage-pools", {"name": "p", "driver": entity.removeprefix("storage-"), "config": {key: value}})
                    if is_accepted:
                        self.assertEqual(self.client.get("/1.0/storage-pools/p?target=n1").metadata["config"][key], value)
                    self.request("DELETE", "/1.0/storage-pools/p")
                    return is_accepted
                # The prefix keeps a pool's source below the test's directory, whatever the payload is.
                is_path = key == "source"
                self.send_payloads("" if is_path else "1GiB", lambda value: attempt(f"{self.cluster.folder}/pool{value}" if is_path else value))
        url = self.create("/1.0/storage-pools/default/volumes/custom", {"name": "data"})
        self.check_keys(url, {"config": self.client.get(url).metadata["config"]}, self.tables["storage-volume"]["common"])

    def test_keys_of_instances_allow_no_injection(self):
        self.overlay()
        url, document = self.instance({"type": "nic", "network": "lan"})
        keys = self.tables["instance"]["instance"] + ["linux.sysctl.kernel.domainname", "linux.sysctl.net.ipv4.ip_forward"]
        self.check_keys(url, document, keys, exercise=lambda: self.start_and_stop("c"))

    def test_keys_of_devices_allow_no_injection(self):
        self.overlay({"ipv6.address": "fd42:7:a::1/64"})
        self.bridge()
        url, document = self.instance({"type": "nic", "network": "br0", "ipv4.address": "10.20.0.10"})
        addresses = {"ipv4.address": "10.7.0.9", "ipv6.address": "fd42:7:a::9"}
        devices = {
            "nic": [{"network": "lan"}, {"nictype": "routed", "parent": "eth0", "ipv4.address": f"{LINK}.77"},
                    {"network": "br0", "ipv4.address": "10.20.0.11", "security.ipv4_filtering": "true", "security.ipv6_filtering": "true"}],
            "proxy": [{"listen": f"tcp:{LINK}.1:8080", "connect": "tcp:10.20.0.10:80", "nat": "true"}],
            "disk": [{"source": "tmpfs:", "path": "/mnt"}], "none": [{}],
            **dict.fromkeys(("gpu", "usb", "unix-hotplug"), [{"vendorid": "abcd"}]), "pci": [], "tpm": [],  # only the VM below can have these two
            "unix-char": [{"source": "/dev/null", "path": "/dev/other"}], "unix-block": [{"path": "/dev/other", "required": "false"}]}
        for kind, keys in self.tables["devices"].items():
            for device in devices[kind]:
                self.check_keys(url, with_value(document, ("devices", "d"), {"type": kind, **device}), keys, ("devices", "d"), addresses,
                                lambda: self.start_and_stop("c"))
        url = self.create("/1.0/instances", {"name": "vm", "type": "virtual-machine", "source": {"type": "none"},
                                             "devices": {"d": {"type": "pci", "address": "00ee:00:00.0"}, "t": {"type": "tpm"}}})
        self.check_keys(url, self.client.get(url).metadata, self.tables["devices"]["pci"], ("devices", "d"))
        self.check_keys(url, self.client.get(url).metadata, self.tables["devices"]["tpm"], ("devices", "t"))

    def test_fields_of_acls_address_sets_forwards_and_load_balancers_allow_no_injection(self):
        texts = {"description": "text", "config": {"user.note": "text"}}
        addresses = self.create("/1.0/network-address-sets", {"name": "known"})
        acl = self.create("/1.0/network-acls", {"name": "rules"})
        self.overlay({"security.acls": "rules"})
        self.bridge({"security.acls": "rules"})
        self.launch("a", self.n1, "lan")
        rule = {"action": "allow", "state": "logged", "description": "text", "source": "$known,192.0.2.0/24", "destination": "10.7.0.2-10.7.0.9"}
        self.check_fields(acl, {**texts, "ingress": [{**rule, "protocol": "tcp", "source_port": "1024-2048", "destination_port": "80,443"}],
                                "egress": [{**rule, "protocol": "icmp4", "icmp_type": "8", "icmp_code": "0"}]})
        self.check_fields(addresses, {**texts, "addresses": ["192.0.2.1", "2001:db8::/64"]})
        port = {"description": "text", "protocol": "tcp", "listen_port": "80-81"}
        for network, listen, subnet in (("lan", f"{LINK}.100", "10.7.0"), ("br0", "192.0.2.100", "10.20.0")):
            self.check_fields(self.forward(network, listen), {"description": "text", "config": {"target_address": f"{subnet}.3"}, "ports": [
                {**port, "target_address": f"{subnet}.2", "target_port": "90-91"}]})
        health = {"healthcheck": "true", **{f"healthcheck.{key}": "5" for key in ("interval", "timeout", "failure_count", "success_count")}}
        self.check_fields(self.create("/1.0/networks/lan/load-balancers", {"listen_address": f"{LINK}.101"}), {
            "description": "text", "config": health, "ports": [{**port, "target_backend": ["one"]}],
            "backends": [{"name": "one", "description": "text", "target_address": "10.7.0.2", "target_port": "90"}]})

    def test_fields_of_zones_and_records_allow_no_injection(self):
        url = self.create("/1.0/network-zones", {"name": "fields.test"})
        zone = {"description": "text", "config": {"peers.ns.address": OUTSIDE, "peers.signed.key": "c2VjcmV0", "network.nat": "true",
                                                  "dns.nameservers": "ns.fields.test", "dns.contact": "admin@fields.test", "user.note": "text"}}
        self.send_payloads("ns", lambda name: self.assertFalse(self.request("PUT", url, with_value(zone, ("config", f"peers.{name}.key"), "c2VjcmV0"))))
        self.check_fields(url, zone)
        record = self.create("/1.0/network-zones/fields.test/records", {"name": "www"})
        for kind, value in (("A", "192.0.2.1"), ("AAAA", "2001:db8::1"), ("CNAME", "a.test"), ("MX", "10 a.test"), ("SSHFP", "1 1 abcd"),
                            ("TXT", "text"), ("CAA", '0 issue "a.test"')):
            self.check_fields(record, {"description": "text", "entries": [{"type": kind, "value": value}]})
        self.client.done("PUT", record, {"entries": [{"type": "TXT", "value": r'"a\" ; (b) $INCLUDE \\"'}]})
        self.eventually(lambda: self.outside.resolve(f"{LINK}.1", "www.fields.test", "TXT"), r'"a\" ; (b) $INCLUDE \\"')

    def test_names_of_objects_allow_no_injection(self):
        self.overlay({"dns.zone.forward": "zone.test"})
        self.bridge()
        nics = {"eth0": {"type": "nic", "network": "lan"}, "eth1": {"type": "nic", "network": "br0", "security.mac_filtering": "true"}}
        for collection, field, sample, body in (
                ("networks", "name", "n", {}), ("networks", "name", "n", {"type": "ovn"}), ("network-acls", "name", "a", {}),
                ("network-address-sets", "name", "s", {}), ("network-zones", "name", "z.test", {"config": {"peers.ns.address": OUTSIDE}}),
                ("network-zones/zone.test/records", "name", "r", {"entries": [{"type": "A", "value": "192.0.2.1"}]}),
                ("networks/lan/forwards", "listen_address", f"{LINK}.100", {}), ("networks/lan/load-balancers", "listen_address", "fd78:6::100", {}),
                ("projects", "name", "p", {}), ("profiles", "name", "p", {}), ("cluster/groups", "name", "g", {}),
                ("storage-pools", "name", "p", {"driver": "dir"}), ("storage-pools/default/volumes/custom", "name", "v", {}),
                ("instances", "name", "i", {"source": {"type": "none"}, "devices": nics})):
            def attempt(name):
                is_accepted = self.request("POST", f"/1.0/{collection}", {field: name, **body})
                if is_accepted:
                    url = f"/1.0/{collection}/{encoded(name)}"
                    self.assertEqual(self.client.get(url).metadata[field], name)
                    self.assert_no_effect(repr(name))
                    self.client.done("DELETE", url)
                return is_accepted
            with self.subTest(collection=collection):
                self.send_payloads(sample, attempt)
        url, document = self.instance(nics["eth0"])
        for nic in nics.values():
            def attempt_device(name):
                is_accepted = self.request("PUT", url, {**document, "devices": {name: nic}})
                if is_accepted:
                    self.client.done("PUT", "/1.0/instances/c/state", {"action": "start"})
                    self.assert_no_effect(repr(name))
                    self.client.done("PUT", "/1.0/instances/c/state", {"action": "stop", "force": True})
                return is_accepted
            self.send_payloads("d", attempt_device)
