"""Tests an overlay network that spans all members, on which containers reach each other by name wherever they run. Each member is an
isolated server. Needs root, nft and dnsmasq."""
import contextlib
import os
import signal
import socket
import subprocess
import time
import unittest

from clients import run_in
from hosts import LINK, OUTSIDE, Container, Hosts, run
from loopback import wait_for

SO_RCVBUFFORCE = 33
SECRET = "bXVzdGVyLXRlc3QtbXVzdGVyLXRlc3QtbXVzdGVyLXRlc3Q="
# This script asks the gateway's DNS server for the instances of the caller's project and of the other project.
NAMES = """
import random, socket, struct
def ask(name):
    s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    s.settimeout(1)
    labels = b"".join(bytes([len(p)]) + p.encode() for p in name.split("."))
    s.sendto(struct.pack(">6H", 7, 256, 1, 0, 0, 0) + labels + b"\\0\\0\\1\\0\\1", ("10.9.0.1", 53))
    got = s.recv(512)
    return socket.inet_ntoa(got[-4:]) if struct.unpack(">H", got[6:8])[0] else "none"
own, other = ("one", "two") if "{0}" == "one" else ("two", "one")
print(*(ask(name + ".incus") for name in (own + "x", own + "y", other + "x", other + "y")))
"""
LEASE = """#!/bin/sh
[ "$1" = bound ] || exit 0
ip addr replace $ip/$mask dev eth0
ip route replace default via $router
echo "nameserver $dns" > /etc/resolv.conf
echo "has $ip, mtu $mtu, domain $domain"
"""


class Lan(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Hosts(3))
        cls.cluster.wait_voters(3)
        cls.unix = cls.cluster[0].unix(60)
        cls.unix.done("POST", "/1.0/networks", {"name": "lan", "type": "ovn", "config": {
            "ipv4.address": "10.7.0.1/24", "ipv4.nat": "true"}})
        cls.addresses = {name: cls.launch(name, f"n{i + 1}") for i, name in enumerate("abc")}

    @classmethod
    def launch(cls, name: str, target: str, **nic: str) -> str:
        """Launches a container and returns its IP address."""
        cls.unix.done("POST", f"/1.0/instances?target={target}", {
            "name": name, "start": True, "source": {"type": "image", "alias": "tiny"},
            "devices": {"eth0": {"type": "nic", "network": "lan", **nic}}})
        return cls.ask(name)

    @classmethod
    def ask(cls, name: str) -> str:
        run_in(cls.unix, name, "sh", "-c", f"cat > /root/lease <<'E'\n{LEASE}E\nchmod 755 /root/lease")
        output = run_in(cls.unix, name, "sh", "-c", "udhcpc -i eth0 -O mtu -n -q -t 10 -T 1 -s /root/lease 2>&1")[1]
        assert "has 10.7.0." in output, output
        return output.split("has ")[1].split(",")[0]

    def reaches(self, asker: str, whom: str, family: str = "-4") -> bool:
        return run_in(self.unix, asker, "ping", family, "-c", "1", "-W", "1", whom)[0] == 0

    def serve(self, name: str, port: int) -> Container:
        container = self.cluster.container(name)
        container.serve(port)
        self.addCleanup(container.stop_services)
        return container

    def test_all_instances_reach_each_other_by_dns_name(self) -> None:
        self.assertEqual(self.addresses, {"a": "10.7.0.2", "b": "10.7.0.3", "c": "10.7.0.4"})
        for asker in "abc":
            for whom in "abc":
                self.assertTrue(self.reaches(asker, whom + ".incus"), f"{asker} does not reach {whom}")
                self.assertTrue(self.reaches(asker, whom + ".incus", "-6"), f"{asker} does not reach {whom} by IPv6")
        self.assertFalse(self.reaches("a", "10.7.0.99"))
        self.assertTrue(self.reaches("a", f"{LINK}.2"))  # outbound traffic leaves through the container's own member
        leases = self.unix.get("/1.0/networks/lan/leases").metadata
        self.assertEqual({(x["hostname"], x["address"]) for x in leases if x["type"] != "gateway" and "." in x["address"]},
                         set(self.addresses.items()))

    def test_rules_of_acls_apply_on_all_members(self) -> None:
        for name in ("shut", "open"):
            self.unix.done("POST", "/1.0/network-acls", {"name": name})
        device = {"type": "nic", "network": "lan"}
        acl = lambda name, acls: self.unix.done("PATCH", f"/1.0/instances/{name}", {
            "devices": {"eth0": {**device, **({"security.acls": acls} if acls else {})}}})
        acl("c", "shut")
        self.addCleanup(acl, "c", "")
        self.assertFalse(self.reaches("a", self.addresses["c"]))
        self.assertTrue(self.reaches("a", self.addresses["b"]))
        rule = {"action": "allow", "protocol": "icmp4", "source": "open", "state": "enabled"}
        self.unix.done("PATCH", "/1.0/network-acls/shut", {"ingress": [rule]})
        self.assertFalse(self.reaches("a", self.addresses["c"]))
        acl("a", "open")
        self.addCleanup(acl, "a", "")
        self.assertTrue(self.reaches("a", self.addresses["c"]))
        self.assertFalse(self.reaches("b", self.addresses["c"]))

    def test_packets_from_a_container_to_the_tunnel_port_or_to_the_routes_of_a_stopped_instance_are_dropped(self) -> None:
        self.unix.done("POST", "/1.0/instances?target=n1", {"name": "off", "source": {"type": "image", "alias": "tiny"}, "devices": {
            "eth0": {"type": "nic", "network": "lan", "ipv4.routes": "203.0.113.0/24"}}})
        self.addCleanup(self.unix.done, "DELETE", "/1.0/instances/off")
        self.unix.done("PATCH", "/1.0/networks/lan", {"description": "all have followed"})
        n1, n2 = self.cluster.members[:2]
        n1.run("ip", "route", "add", "203.0.113.0/24", "via", n2.host_address)
        self.addCleanup(n1.run, "ip", "route", "del", "203.0.113.0/24")
        n2.run("nft", "table inet seen { chain come { type filter hook prerouting priority 0; "
               "udp length 14 udp dport 7 counter accept; udp length 14 counter; }; }")
        self.addCleanup(n2.run, "nft", "delete table inet seen")
        for to in (f"{n2.host_address}/{n2.port}", "203.0.113.5/9", f"{n2.host_address}/7"):  # only the last destination is allowed
            self.cluster.container("a").run("bash", "-c", f"echo hello > /dev/udp/{to}")
        counted = lambda: n2.run("nft", "list table inet seen")
        wait_for(lambda: "packets 1 bytes 34 accept" in counted())
        self.assertIn("counter packets 0 bytes 0\n", counted())

    def test_keys_for_mtu_and_mac_address_return_to_their_defaults_when_unset(self) -> None:
        before = self.unix.get("/1.0/networks/lan").metadata["config"]
        self.unix.done("PATCH", "/1.0/networks/lan", {"config": {"bridge.mtu": "", "bridge.hwaddr": ""}})
        now = self.unix.get("/1.0/networks/lan").metadata["config"]
        self.assertEqual((now["bridge.mtu"], now["bridge.hwaddr"]), ("1430", before["bridge.hwaddr"]))

    def test_the_stale_dhcp_entry_of_a_deleted_instance_does_not_block_its_address(self) -> None:
        left = os.path.join(self.cluster[1].dir, "networks/lan/dnsmasq.hosts/gone.eth0")
        with open(left, "w", encoding="ascii") as f:
            f.write("10:66:6a:00:00:01,10.7.0.77,gone\n")
        self.unix.done("POST", "/1.0/instances?target=n2", {"name": "heir", "start": True, "source": {"type": "image", "alias": "tiny"},
                       "devices": {"eth0": {"type": "nic", "network": "lan", "ipv4.address": "10.7.0.77"}}})
        self.addCleanup(self.unix.done, "DELETE", "/1.0/instances/heir")
        self.addCleanup(self.unix.done, "PUT", "/1.0/instances/heir/state", {"action": "stop", "force": True})
        wait_for(lambda: not os.path.exists(left))  # dhcp_reservations_test shows that this needs no periodic cleanup
        self.assertEqual(self.ask("heir"), "10.7.0.77")

    def test_address_and_dns_name_follow_a_moved_instance(self) -> None:
        self.launch("m", "n2")
        self.addCleanup(self.unix.done, "DELETE", "/1.0/instances/m")
        self.addCleanup(self.unix.done, "PUT", "/1.0/instances/m/state", {"action": "stop", "force": True})
        before = self.ask("m")
        self.unix.done("PUT", "/1.0/instances/m/state", {"action": "stop", "force": True})
        self.unix.done("POST", "/1.0/instances/m?target=n3", {"name": "m", "migration": True})
        self.unix.done("PUT", "/1.0/instances/m/state", {"action": "start"})
        self.assertEqual(self.ask("m"), before)
        wait_for(lambda: self.reaches("a", "m.incus"))
        self.assertTrue(self.reaches("c", "m.incus"))

    def test_instances_lose_no_packets_while_all_daemons_restart(self) -> None:
        """Kills all daemons during a ping, restarts one daemon without a quorum, and then restarts the others."""
        talk = subprocess.Popen(self.cluster.container("a").nsenter("ping", "-q", "-i", "0.05", self.addresses["b"]), stdout=subprocess.PIPE, text=True)
        self.addCleanup(talk.wait)
        self.addCleanup(talk.kill)
        for m in self.cluster.members:
            m.kill()
        self.cluster[0].start()
        time.sleep(1)
        for m in self.cluster.members[1:]:
            m.start()
        for m in self.cluster.members:
            m.wait_ready()
        type(self).unix = self.cluster[0].unix(60)
        wait_for(lambda: self.unix.get("/1.0/networks/lan?consistency=strict").status == 200)
        talk.send_signal(2)
        output = talk.communicate()[0]
        self.assertIn(" 0% packet loss", output)

    def test_a_crash_does_not_restore_outdated_acl_rules(self) -> None:
        """After a crash, the state on a server's disk is that of its last clean shutdown, and there is no quorum to update it."""
        self.unix.done("POST", "/1.0/network-acls", {"name": "closed"})
        self.check_crash_after_acl_change(writes=4000, has_mark=True)  # with many writes, replaying the Raft log takes noticeable time
        self.check_crash_after_acl_change(writes=0, has_mark=False)  # an earlier release leaves no "applied" file on disk

    def check_crash_after_acl_change(self, writes: int, has_mark: bool) -> None:
        second, device = self.cluster[1], {"type": "nic", "network": "lan"}
        second.kill(signal.SIGTERM)
        second.start().wait_ready()
        wait_for(lambda: all(one["reachable"] for m in self.cluster.members for one in m.status()["members"]))
        ping = self.cluster.container("b").nsenter("ping", "-q", "-i", "0.01", "-W", "0.2", self.addresses["c"])
        for n in range(writes):
            self.unix.done("PATCH", "/1.0/profiles/default", {"description": str(n)})
        self.unix.done("PATCH", "/1.0/instances/c", {"devices": {"eth0": {**device, "security.acls": "closed"}}})
        for m in self.cluster.members:
            m.kill()
        if not has_mark:
            os.unlink(os.path.join(second.dir, "applied"))
        served = second.log_text().count("serves")
        meanwhile = subprocess.Popen(ping, stdout=subprocess.PIPE, text=True)
        self.addCleanup(meanwhile.kill)
        second.start()
        wait_for(lambda: second.log_text().count("serves") > served)
        output = subprocess.run([*ping, "-w", "1"], capture_output=True, text=True, check=False).stdout
        meanwhile.send_signal(signal.SIGINT)
        early = meanwhile.communicate(timeout=10)[0]
        for m in self.cluster.members[::2]:
            m.start()
        for m in self.cluster.members:
            m.wait_ready().wait_for_quorum()
        type(self).unix = self.cluster[0].unix(60)
        wait_for(lambda: all(one["reachable"] for m in self.cluster.members for one in m.status()["members"]))
        self.unix.done("PATCH", "/1.0/instances/c", {"devices": {"eth0": device}})
        self.assertIn(" 0 received", early)
        self.assertIn(" 0 received", output)
        self.assertTrue(self.reaches("b", self.addresses["c"]))

    def test_with_the_gateway_member_down_another_member_serves_the_forward(self) -> None:
        for name in ("n2", "n3"):
            path = f"/1.0/cluster/members/{name}"
            self.unix.done("PATCH", path, {"roles": [*self.unix.get(path).metadata["roles"], "ovn-chassis"]})
        self.serve("a", 80)
        self.unix.done("POST", "/1.0/networks/lan/forwards", {
            "listen_address": f"{LINK}.100", "config": {"target_address": self.addresses["a"]}})
        self.addCleanup(self.unix.done, "DELETE", f"/1.0/networks/lan/forwards/{LINK}.100")
        asks = lambda: self.cluster.outside.ask(f"{LINK}.100", 80, timeout_s=0.3)
        wait_for(lambda: asks() == ["a", OUTSIDE])
        link = next(m.link for m in self.cluster.members if f"{LINK}.100" in m.addresses())
        run("ip", "link", "set", link, "down")
        self.addCleanup(run, "ip", "link", "set", link, "up")
        wait_for(lambda: asks() == ["a", OUTSIDE])

    def test_the_host_routes_the_addresses_of_a_routed_nic(self) -> None:
        self.unix.done("POST", "/1.0/instances?target=n1", {
            "name": "led", "start": True, "source": {"type": "image", "alias": "tiny"},
            "devices": {"it's": {"type": "nic", "nictype": "routed", "parent": "eth0",
                                 "ipv4.address": f"{LINK}.50, {LINK}.51", "ipv4.routes": "198.51.100.0/24"}}})
        self.addCleanup(self.unix.done, "DELETE", "/1.0/instances/led")
        reached = lambda address: " 1 received" in self.cluster[1].run("ping", "-c", "1", "-W", "1", address, check=False)
        known = lambda: self.cluster[0].run("sh", "-c", "ip route; ip neigh show proxy")
        for address in (f"{LINK}.50", f"{LINK}.51"):  # another member reaches both addresses on its link
            wait_for(lambda: reached(address))
        self.assertTrue(self.reaches("led", f"{LINK}.2"))
        self.assertIn("198.51.100.0/24", known())
        self.unix.done("PUT", "/1.0/instances/led/state", {"action": "stop", "force": True})
        wait_for(lambda: f"{LINK}.50" not in known())

    def test_patch_keeps_omitted_fields_and_put_resets_them(self) -> None:
        self.unix.done("POST", "/1.0/network-zones", {"name": "patch.test"})
        self.addCleanup(self.unix.done, "DELETE", "/1.0/network-zones/patch.test")
        port, target = {"protocol": "tcp", "listen_port": "8099"}, {"target_address": "10.7.0.99"}
        for collection, key, name, lists in (
                ("networks/lan/forwards", "listen_address", f"{LINK}.1", {"ports": [{**port, **target}]}),
                ("networks/lan/load-balancers", "listen_address", f"{LINK}.2", {
                    "backends": [{"name": "web", **target}], "ports": [{**port, "target_backend": ["web"]}]}),
                ("network-address-sets", "name", "patched", {"addresses": ["10.7.0.99"]}),
                ("network-zones/patch.test/records", "name", "web", {"entries": [{"type": "A", "value": "10.7.0.99"}]})):
            path = f"/1.0/{collection}/{name}"
            self.unix.done("POST", f"/1.0/{collection}", {key: name, **lists})
            self.addCleanup(self.unix.done, "DELETE", path)
            for method, body, description, length in (("PATCH", {"description": "new"}, "new", 1), ("PATCH", dict.fromkeys(lists, []), "new", 0),
                                                      ("PATCH", lists, "new", 1), ("PUT", {}, "", 0)):
                self.unix.done(method, path, body)
                shown = self.unix.get(path).metadata
                self.assertEqual((shown["description"], {len(shown[field]) for field in lists}), (description, {length}), (path, body))

    def test_new_profile_can_use_a_network_of_its_own_project(self) -> None:
        self.unix.done("POST", "/1.0/projects", {"name": "team", "config": {"features.networks": "true", "features.profiles": "true"}})
        self.addCleanup(self.unix.done, "DELETE", "/1.0/projects/team")
        self.unix.done("POST", "/1.0/networks?project=team", {"name": "own", "config": {"ipv4.address": "10.9.0.1/24"}})
        self.addCleanup(self.unix.done, "DELETE", "/1.0/networks/own?project=team")
        self.unix.done("POST", "/1.0/profiles?project=team", {"name": "web", "devices": {"eth0": {"type": "nic", "network": "own"}}})
        self.unix.done("DELETE", "/1.0/profiles/web?project=team")

    def test_projects_with_identical_networks_are_isolated(self) -> None:
        """Both projects have a network with the same name, subnet and addresses."""
        made = []
        for project, members in (("one", ("n1", "n2")), ("two", ("n2", "n3"))):
            self.unix.done("POST", "/1.0/projects", {"name": project, "config": {
                "features.networks": "true", "features.networks.zones": "true", "features.images": "false", "features.profiles": "false"}})
            self.unix.done("POST", f"/1.0/networks?project={project}", {"name": "own", "config": {
                "ipv4.address": "10.9.0.1/24", "ipv4.nat": "true"}})
            for name, target in zip((project + "x", project + "y"), members):
                path = f"/1.0/instances/{name}"
                self.unix.done("POST", f"/1.0/instances?target={target}&project={project}", {
                    "name": name, "start": True, "source": {"type": "image", "alias": "tiny"},
                    "devices": {"eth0": {"type": "nic", "network": "own"}}})
                made.append((path, project))
        inside = lambda path, project, *command: subprocess.run(
            self.cluster.container(os.path.basename(path), project).nsenter(*command), capture_output=True, text=True, check=False)
        for path, project in made[::2]:
            for line in ("addr add 10.9.0.2/24 dev eth0", "route add default via 10.9.0.1"):
                inside(path, project, "ip", *line.split())
        for path, project in made[1::2]:
            for line in ("addr add 10.9.0.3/24 dev eth0", "route add default via 10.9.0.1"):
                inside(path, project, "ip", *line.split())
        for path, project in made:
            known = inside(path, project, "python3", "-c", NAMES.format(project)).stdout
            self.assertEqual(known, "10.9.0.2 10.9.0.3 none none\n", (path, known))
        self.assertEqual(inside(*made[0], "ping", "-c", "1", "-W", "1", "10.9.0.3").returncode, 0)
        self.unix.done("PUT", f"{made[1][0]}/state?project=one", {"action": "stop", "force": True})
        self.assertNotEqual(inside(*made[0], "ping", "-c", "1", "-W", "1", "10.9.0.3").returncode, 0)
        self.assertEqual([n["name"] for n in self.unix.get("/1.0/networks?recursion=1").metadata if n["managed"]], ["lan"])
        for kind, body in (("address-sets", {"name": "set"}), ("acls", {"name": "first"}), ("zones", {"name": "one.test"}),
                           ("acls", {"name": "second", "ingress": [{"action": "allow", "source": "first,$set", "state": "enabled"}]})):
            self.unix.done("POST", f"/1.0/network-{kind}?project=one", body)
        self.unix.done("PATCH", "/1.0/networks/own?project=one", {"config": {"security.acls": "second", "dns.zone.forward": "one.test"}})
        for project in ("one", "two"):
            self.unix.done("DELETE", f"/1.0/projects/{project}?force=1")
        self.assertEqual([name for name in os.listdir(os.path.join(self.cluster[1].dir, "networks")) if "own" in name], [])

    def test_the_stopped_container_does_not_answer_pings_even_if_its_network_namespace_still_exists(self) -> None:
        """The kernel keeps a container's network namespace for a while after the stop, and for as long as a process holds it open."""
        address = self.launch("ends", "n2")
        self.addCleanup(self.unix.done, "DELETE", "/1.0/instances/ends")
        for _ in range(2):  # the second start finds the interface that the first run left behind
            self.addCleanup(os.close, os.open(self.cluster.container("ends").namespace_file, os.O_RDONLY))
            self.assertEqual([self.reaches(asker, address) for asker in "ab"], [True, True])
            self.unix.done("PUT", "/1.0/instances/ends/state", {"action": "stop", "force": True})
            self.assertEqual([self.reaches(asker, address) for asker in "ab"], [False, False])
            self.unix.done("PUT", "/1.0/instances/ends/state", {"action": "start"})
            self.assertEqual(self.ask("ends"), address)
        self.unix.done("PUT", "/1.0/instances/ends/state", {"action": "stop", "force": True})

    def test_a_backend_that_fails_its_health_check_gets_no_traffic(self) -> None:
        webs = [self.serve(name, 81) for name in "ab"]
        path = "/1.0/networks/lan/load-balancers"
        self.unix.done("POST", path, {
            "listen_address": f"{LINK}.1",
            "config": {"healthcheck": "true", **{f"healthcheck.{key}": "1" for key in
                                                 ("interval", "timeout", "success_count", "failure_count")}},
            "backends": [{"name": name, "target_address": self.addresses[name], "target_port": "81"} for name in "ab"],
            "ports": [{"protocol": "tcp", "listen_port": "8081", "target_backend": ["a", "b"]}]})
        path += f"/{LINK}.1"
        self.addCleanup(self.unix.done, "DELETE", path)
        health = lambda: {name: one["ports"][0]["status"] for name, one in
                          self.unix.get(path + "/state").metadata["backend_health"].items()}
        wait_for(lambda: health() == {"a": "online", "b": "online"})
        webs[1].stop_services()
        wait_for(lambda: health() == {"a": "online", "b": "offline"})
        wait_for(lambda: all(self.cluster[1].reaches(f"{LINK}.1", 8081, timeout_s=0.3) for _ in range(20)))

    def test_a_zone_is_served_only_to_its_configured_dns_peers(self) -> None:
        self.unix.done("POST", "/1.0/network-zones", {"name": "lan.test", "config": {
            "peers.ns.address": f"{LINK}.2", "peers.ns.key": SECRET}})
        self.addCleanup(self.unix.done, "DELETE", "/1.0/network-zones/lan.test")
        self.unix.done("POST", "/1.0/network-zones/lan.test/records", {"name": "@", "entries": [
            {"type": "MX", "value": "10 mail.lan.test"}]})
        self.unix.done("PATCH", "/1.0/networks/lan", {"config": {"dns.zone.forward": "lan.test"}})
        self.addCleanup(self.unix.done, "PATCH", "/1.0/networks/lan", {"config": {"dns.zone.forward": ""}})
        self.unix.done("PATCH", "/1.0", {"config": {"core.dns_address": f"{LINK}.1:5353"}})
        self.addCleanup(self.unix.done, "PATCH", "/1.0", {"config": {"core.dns_address": ""}})
        dig = lambda m, *more: m.run("dig", "+short", "+time=1", "+tries=1", "-p", "5353", f"@{LINK}.1", *more, check=False)
        key = ("-y", f"hmac-sha256:lan.test_ns.:{SECRET}")
        wait_for(lambda: dig(self.cluster[1], *key, "a.lan.test") == self.addresses["a"] + "\n")
        whole = dig(self.cluster[1], *key, "lan.test", "AXFR")
        for part in ("10 mail.lan.test.", "10.7.0.1", *self.addresses.values()):
            self.assertIn(part, whole)
        self.assertEqual(dig(self.cluster[1], "a.lan.test"), "")  # a query without the key gets no answer
        self.assertNotIn("10.7.0", dig(self.cluster[2], *key, "lan.test", "AXFR"))
        # A zone that the DNS server cannot load is reported only in responses to changes of that zone.
        self.unix.done("POST", "/1.0/network-zones", {"name": "bad.test", "config": {"peers.ns.address": f"{LINK}.2"}})
        self.addCleanup(self.unix.done, "DELETE", "/1.0/network-zones/bad.test")
        alias = {"name": "@", "entries": [{"type": "CNAME", "value": "a.lan.test"}]}
        self.assertEqual(self.unix.done("POST", "/1.0/network-zones/bad.test/records", alias), {"missing_members": ["n1"]})
        self.assertFalse(self.unix.done("POST", "/1.0/network-zones/lan.test/records", {**alias, "name": "www"}))

    def test_an_address_of_a_deleted_instance_is_reused_at_once(self) -> None:
        given = set()
        for name in ("old", "new"):
            given.add(self.launch(name, "n1"))
            self.unix.done("PUT", f"/1.0/instances/{name}/state", {"action": "stop", "force": True})
            self.unix.done("DELETE", f"/1.0/instances/{name}")
        self.assertEqual(len(given), 1)

    def is_readable_in_transit(self) -> bool:
        """Returns whether traffic from b to c is readable between the members."""
        wait_for(lambda: self.reaches("b", "c.incus"), 30)
        with socket.socket(socket.AF_PACKET, socket.SOCK_RAW) as link:
            link.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 1 << 24)
            link.bind((self.cluster[1].link, 3))
            self.assertEqual(run_in(self.unix, "b", "ping", "-c", "1", "-p", "5a", "c.incus")[0], 0)
            link.setblocking(False)
            with contextlib.suppress(BlockingIOError):
                while b"Z" * 32 not in link.recv(2000):
                    continue
                return True
        return False

    def test_encryption_hides_traffic_between_members(self) -> None:
        path, key = "/1.0/networks/lan", "volatile.wireguard.public_key"
        self.addCleanup(self.unix.done, "PATCH", path, {"config": {"security.encryption": ""}})
        with self.cluster[0].open_socket(socket.AF_INET, socket.SOCK_DGRAM) as taken:
            taken.bind(("", self.cluster[0].port + 1))
            failed = self.unix.ask("PATCH", path, {"config": {"security.encryption": "true"}})
            self.assertRegex(failed.json["error"], f"not yet in force on n1.*UDP port {self.cluster[0].port + 1}")
            self.assertFalse(self.reaches("a", "b.incus"))
        self.unix.done("PATCH", path + "?target=n2", {"config": {key: "another"}})
        self.assertEqual(len(self.unix.get(path + "?target=n2").metadata["config"][key]), 44)
        wait_for(lambda: self.reaches("a", "b.incus"), 30)
        self.assertFalse(self.is_readable_in_transit())
        self.unix.done("PATCH", path, {"config": {"security.encryption": ""}})
        self.assertTrue(self.is_readable_in_transit())
        self.assertNotIn(".wireguard", os.listdir(os.path.join(self.cluster[1].dir, "networks")))

    def test_restart_of_the_daemon_restores_the_address_of_the_wireguard_interface(self) -> None:
        self.addCleanup(self.unix.done, "PATCH", "/1.0/networks/lan", {"config": {"security.encryption": ""}})
        self.unix.done("PATCH", "/1.0/networks/lan", {"config": {"security.encryption": "true"}})
        wait_for(lambda: self.reaches("a", "b.incus"), 30)
        server = self.cluster[1]
        server.kill()
        tunnel = next(namespace for namespace in server.namespaces() if "wireguard" in namespace.name)
        tunnel.run("ip", "addr", "flush", "dev", next(link["ifname"] for link in tunnel.ip("link") if link["ifname"].startswith("muw")))
        self.cluster.restart(server)
        wait_for(lambda: self.reaches("a", "b.incus"), 30)

    def test_a_firewall_reload_does_not_break_connectivity(self) -> None:
        self.cluster[1].run("nft", "flush ruleset; table inet other { chain passing { type filter hook forward priority 0; policy drop; };"
                                   "chain coming { type filter hook input priority 0; policy drop; ip protocol tcp accept; }; }")
        self.addCleanup(self.cluster[1].run, "nft", "delete table inet other")
        wait_for(lambda: self.reaches("b", "c.incus") and self.reaches("b", f"{LINK}.3"))

    def test_with_router_advertisements_a_container_gets_an_ipv6_default_route(self) -> None:
        wait_for(lambda: self.cluster.container("a").run("ip", "-6", "route", "show", "default", "proto", "ra"))

    def test_the_outside_network_is_reachable_from_a_container_over_ipv6(self) -> None:
        for n in (1, 2):
            self.cluster[n].run("ip", "addr", "add", f"fd77::{n}/64", "dev", "eth0", "nodad")
        wait_for(lambda: self.reaches("b", "fd77::2", "-6"))

    def test_unsupported_vlan_and_peering_are_refused(self) -> None:
        for vlan, why in (("10", "needs a bridge or a parent"), ("4095", "Invalid value")):
            refused = self.unix.ask("PATCH", "/1.0/instances/a", {"devices": {"eth0": {"type": "nic", "network": "lan", "vlan": vlan}}})
            self.assertIn(why, refused.json["error"])
        self.assertIn("target_network or target_project is not a valid name", self.unix.ask("POST", "/1.0/networks/lan/peers", {"name": "x"}).json["error"])

    def test_network_deletion_removes_its_interfaces_and_files(self) -> None:
        self.unix.done("POST", "/1.0/networks", {"name": "gone", "type": "ovn"})
        links = lambda: self.cluster[0].run("ip", "-o", "link").count("muo")
        self.assertEqual(links(), 2)
        self.unix.done("DELETE", "/1.0/networks/gone")
        self.assertEqual(links(), 1)
        self.assertFalse(os.path.exists(os.path.join(self.cluster[0].dir, "networks/gone")))


class MissingProgram(unittest.TestCase):
    def test_overlay_network_is_refused_if_the_program_dhcp_release_is_missing(self) -> None:
        with Hosts(0) as cluster:
            m = cluster.add_host()
            m.run("mount", "--bind", "/dev/null", "/usr/bin/dhcp_release")
            cluster.join(m)
            refused = m.unix().ask("POST", "/1.0/networks", {"name": "lan", "type": "ovn"})
            self.assertIn("install the Debian package dnsmasq-utils", refused.json["error"])


if __name__ == "__main__":
    unittest.main()
