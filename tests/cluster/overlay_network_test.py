"""Tests an overlay network that spans all members, on which containers reach each other by name wherever they run. Each member has its own
network namespace. Needs root, nft and dnsmasq."""
import contextlib
import os
import signal
import socket
import subprocess
import time
import unittest

from apart import Apart, sh
from clients import run_in
from loopback import upload_image, wait_for
from networks_test import WEB

SO_RCVBUFFORCE = 33
BRIDGE_NETFILTER_SYSCTL = "/proc/sys/net/bridge/bridge-nf-call-iptables"
GET = "import socket; print(socket.create_connection(('10.77.0.100', 80), 0.3).recv(99).decode())"
SECRET = "bXVzdGVyLXRlc3QtbXVzdGVyLXRlc3QtbXVzdGVyLXRlc3Q="
ASK_MANY = """
import socket
print(sum(bool(socket.create_connection(("10.77.0.1", 8081), 0.3).recv(99)) for _ in range(20)))
"""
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
        assert os.geteuid() == 0, "networks are made by root only"
        cls.cluster = Apart(3)
        cls.addClassCleanup(cls.cluster.__exit__, None, None, None)
        cls.cluster.wait_voters(3)
        cls.unix = cls.cluster[0].unix(60)
        upload_image(cls.unix, cls.cluster.folder)
        cls.unix.done("POST", "/1.0/networks", {"name": "lan", "type": "ovn", "config": {
            "ipv4.address": "10.7.0.1/24", "ipv4.nat": "true"}})
        cls.addresses = {name: cls.launch(name, f"n{i + 1}") for i, name in enumerate("abc")}

    @classmethod
    def tearDownClass(cls) -> None:
        for name in cls.addresses:
            cls.unix.done("PUT", f"/1.0/instances/{name}/state", {"action": "stop", "force": True})
            cls.unix.done("DELETE", f"/1.0/instances/{name}")
        cls.unix.done("DELETE", "/1.0/networks/lan")  # without the deletion, the network's DHCP servers would keep running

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

    def test_all_instances_reach_each_other_by_dns_name(self) -> None:
        self.assertEqual(self.addresses, {"a": "10.7.0.2", "b": "10.7.0.3", "c": "10.7.0.4"})
        for asker in "abc":
            for whom in "abc":
                self.assertTrue(self.reaches(asker, whom + ".incus"), f"{asker} does not reach {whom}")
                self.assertTrue(self.reaches(asker, whom + ".incus", "-6"), f"{asker} does not reach {whom} by IPv6")
        self.assertFalse(self.reaches("a", "10.7.0.99"))
        self.assertTrue(self.reaches("a", "10.77.0.2"))  # outbound traffic leaves through the container's own member
        leases = self.unix.get("/1.0/networks/lan/leases").metadata
        self.assertEqual({(x["hostname"], x["address"]) for x in leases if x["type"] != "gateway"},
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
        n2 = self.cluster[1]
        sh("ip", "route", "add", "203.0.113.0/24", "via", n2.ip)
        self.addCleanup(sh, "ip", "route", "del", "203.0.113.0/24")
        sh(*n2.prefix, "nft", "table inet seen { chain come { type filter hook prerouting priority 0; "
           "udp length 14 udp dport 7 counter accept; udp length 14 counter; }; }")
        self.addCleanup(sh, *n2.prefix, "nft", "delete table inet seen")
        init = str(self.unix.get("/1.0/instances/a/state").metadata["pid"])
        for to in (f"{n2.ip}/{n2.port}", "203.0.113.5/9", f"{n2.ip}/7"):  # only the last destination is allowed
            sh("nsenter", "--target", init, "--net", "bash", "-c", f"echo hello > /dev/udp/{to}")

        def counted() -> str:
            return subprocess.run([*n2.prefix, "nft", "list table inet seen"], capture_output=True, text=True, check=True).stdout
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
        wait_for(lambda: not os.path.exists(left), 2.5)  # this timeout ends before the periodic cleanup would remove the stale entry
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
        wait_for(lambda: self.reaches("a", "m.incus"), 1)
        self.assertTrue(self.reaches("c", "m.incus"))

    def test_instances_lose_no_packets_while_all_daemons_restart(self) -> None:
        """Kills all daemons during a ping, restarts one daemon without a quorum, and then restarts the others."""
        init = self.unix.get("/1.0/instances/a/state").metadata["pid"]
        talk = subprocess.Popen(["nsenter", "--target", str(init), "--net", "ping", "-q", "-i", "0.05",
                                 self.addresses["b"]], stdout=subprocess.PIPE, text=True)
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
        init = second.unix().get("/1.0/instances/b/state").metadata["pid"]
        ping = ["nsenter", "--target", str(init), "--net", "ping", "-q", "-i", "0.01", "-W", "0.2", self.addresses["c"]]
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
            m.wait_ready()
        type(self).unix = self.cluster[0].unix(60)
        wait_for(lambda: all(one["reachable"] for m in self.cluster.members for one in m.status()["members"]))
        self.unix.done("PATCH", "/1.0/instances/c", {"devices": {"eth0": device}})
        self.assertIn(" 0 received", early)
        self.assertIn(" 0 received", output)
        self.assertTrue(self.reaches("b", self.addresses["c"]))

    def test_with_the_gateway_member_down_another_member_serves_the_forward(self) -> None:
        if os.path.exists(BRIDGE_NETFILTER_SYSCTL):
            with open(BRIDGE_NETFILTER_SYSCTL, "w", encoding="ascii") as f:
                f.write("0")  # without this, n1's firewall would filter the traffic that crosses its bridge
        outside = self.cluster.member("outside")
        self.cluster.host(outside, 9)
        for name in ("n2", "n3"):
            path = f"/1.0/cluster/members/{name}"
            self.unix.done("PATCH", path, {"roles": [*self.unix.get(path).metadata["roles"], "ovn-chassis"]})
        init = self.unix.get("/1.0/instances/a/state").metadata["pid"]
        web = subprocess.Popen(["nsenter", "--target", str(init), "--net", "python3", "-c", WEB], stdout=subprocess.PIPE)
        self.addCleanup(web.wait)
        self.addCleanup(web.kill)
        self.assertEqual(web.stdout.readline(), b"ready\n")
        self.unix.done("POST", "/1.0/networks/lan/forwards", {
            "listen_address": "10.77.0.100", "config": {"target_address": self.addresses["a"]}})
        self.addCleanup(self.unix.done, "DELETE", "/1.0/networks/lan/forwards/10.77.0.100")
        asks = lambda: subprocess.run([*outside.prefix, "python3", "-c", GET], capture_output=True, text=True).stdout
        wait_for(lambda: asks() == "10.77.0.9\n", 5)
        shown = [subprocess.run([*m.prefix, "ip", "-o", "addr"], capture_output=True, text=True, check=True).stdout
                 for m in self.cluster.members]
        link = "v" + str([" 10.77.0.100/" in one for one in shown].index(True) + 1)
        subprocess.run(["ip", "link", "set", link, "down"], check=True)
        self.addCleanup(subprocess.run, ["ip", "link", "set", link, "up"], check=True)
        time.sleep(1)
        self.assertEqual(asks(), "10.77.0.9\n")

    def test_the_host_routes_the_addresses_of_a_routed_nic(self) -> None:
        self.unix.done("POST", "/1.0/instances?target=n1", {
            "name": "led", "start": True, "source": {"type": "image", "alias": "tiny"},
            "devices": {"it's": {"type": "nic", "nictype": "routed", "parent": "hub",
                                 "ipv4.address": "10.77.0.50, 10.77.0.51", "ipv4.routes": "198.51.100.0/24"}}})
        self.addCleanup(self.unix.done, "DELETE", "/1.0/instances/led")
        reached = lambda address: subprocess.run([*self.cluster[1].prefix, "ping", "-c", "1", "-W", "1", address],
                                                 capture_output=True, check=False).returncode == 0
        known = lambda: subprocess.run(["sh", "-c", "ip route; ip neigh show proxy"], capture_output=True, text=True, check=True).stdout
        for address in ("10.77.0.50", "10.77.0.51"):  # another member reaches both addresses on its link
            wait_for(lambda: reached(address), 5)
        self.assertTrue(self.reaches("led", "10.77.0.2"))
        self.assertIn("198.51.100.0/24", known())
        self.unix.done("PUT", "/1.0/instances/led/state", {"action": "stop", "force": True})
        wait_for(lambda: "10.77.0.50" not in known(), 5)

    def test_patch_keeps_omitted_fields_and_put_resets_them(self) -> None:
        self.unix.done("POST", "/1.0/network-zones", {"name": "patch.test"})
        self.addCleanup(self.unix.done, "DELETE", "/1.0/network-zones/patch.test")
        port, target = {"protocol": "tcp", "listen_port": "8099"}, {"target_address": "10.7.0.99"}
        for collection, key, name, lists in (
                ("networks/lan/forwards", "listen_address", "10.77.0.1", {"ports": [{**port, **target}]}),
                ("networks/lan/load-balancers", "listen_address", "10.77.0.2", {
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
            ["nsenter", "--target", str(self.unix.get(f"{path}/state?project={project}").metadata["pid"]), "--net", *command],
            capture_output=True, text=True, check=False)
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
            init = self.unix.get("/1.0/instances/ends/state").metadata["pid"]
            self.addCleanup(os.close, os.open(f"/proc/{init}/ns/net", os.O_RDONLY))
            self.assertEqual([self.reaches(asker, address) for asker in "ab"], [True, True])
            self.unix.done("PUT", "/1.0/instances/ends/state", {"action": "stop", "force": True})
            self.assertEqual([self.reaches(asker, address) for asker in "ab"], [False, False])
            self.unix.done("PUT", "/1.0/instances/ends/state", {"action": "start"})
            self.assertEqual(self.ask("ends"), address)
        self.unix.done("PUT", "/1.0/instances/ends/state", {"action": "stop", "force": True})

    def test_a_backend_that_fails_its_health_check_gets_no_traffic(self) -> None:
        webs = []
        for name in "ab":
            init = self.unix.get(f"/1.0/instances/{name}/state").metadata["pid"]
            webs.append(subprocess.Popen(["nsenter", "--target", str(init), "--net", "python3", "-c",
                                          WEB.replace("80)", "81)")], stdout=subprocess.PIPE))
            self.addCleanup(webs[-1].wait)
            self.addCleanup(webs[-1].kill)
            self.assertEqual(webs[-1].stdout.readline(), b"ready\n")
        path = "/1.0/networks/lan/load-balancers"
        self.unix.done("POST", path, {
            "listen_address": "10.77.0.1",
            "config": {"healthcheck": "true", **{f"healthcheck.{key}": "1" for key in
                                                 ("interval", "timeout", "success_count", "failure_count")}},
            "backends": [{"name": name, "target_address": self.addresses[name], "target_port": "81"} for name in "ab"],
            "ports": [{"protocol": "tcp", "listen_port": "8081", "target_backend": ["a", "b"]}]})
        path += "/10.77.0.1"
        self.addCleanup(self.unix.done, "DELETE", path)
        health = lambda: {name: one["ports"][0]["status"] for name, one in
                          self.unix.get(path + "/state").metadata["backend_health"].items()}
        wait_for(lambda: health() == {"a": "online", "b": "online"}, 10)
        webs[1].kill()
        wait_for(lambda: health() == {"a": "online", "b": "offline"}, 10)
        asks = lambda: subprocess.run([*self.cluster[1].prefix, "python3", "-c", ASK_MANY],
                                      capture_output=True, text=True, check=False).stdout
        wait_for(lambda: asks() == "20\n", 5)

    def test_a_zone_is_served_only_to_its_configured_dns_peers(self) -> None:
        self.unix.done("POST", "/1.0/network-zones", {"name": "lan.test", "config": {
            "peers.ns.address": "10.77.0.2", "peers.ns.key": SECRET}})
        self.addCleanup(self.unix.done, "DELETE", "/1.0/network-zones/lan.test")
        self.unix.done("POST", "/1.0/network-zones/lan.test/records", {"name": "@", "entries": [
            {"type": "MX", "value": "10 mail.lan.test"}]})
        self.unix.done("PATCH", "/1.0/networks/lan", {"config": {"dns.zone.forward": "lan.test"}})
        self.addCleanup(self.unix.done, "PATCH", "/1.0/networks/lan", {"config": {"dns.zone.forward": ""}})
        self.unix.done("PATCH", "/1.0", {"config": {"core.dns_address": "10.77.0.1:5353"}})
        self.addCleanup(self.unix.done, "PATCH", "/1.0", {"config": {"core.dns_address": ""}})
        dig = lambda m, *more: subprocess.run([*m.prefix, "dig", "+short", "+time=1", "+tries=1", "-p", "5353", "@10.77.0.1", *more],
                                              capture_output=True, text=True, check=False).stdout
        key = ("-y", f"hmac-sha256:lan.test_ns.:{SECRET}")
        wait_for(lambda: dig(self.cluster[1], *key, "a.lan.test") == self.addresses["a"] + "\n", 5)
        whole = dig(self.cluster[1], *key, "lan.test", "AXFR")
        for part in ("10 mail.lan.test.", "10.7.0.1", *self.addresses.values()):
            self.assertIn(part, whole)
        self.assertEqual(dig(self.cluster[1], "a.lan.test"), "")  # a query without the key gets no answer
        self.assertNotIn("10.7.0", dig(self.cluster[2], *key, "lan.test", "AXFR"))
        # A zone that the DNS server cannot load is reported only in responses to changes of that zone.
        self.unix.done("POST", "/1.0/network-zones", {"name": "bad.test", "config": {"peers.ns.address": "10.77.0.2"}})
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
            link.bind(("v2", 3))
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
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as taken:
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

    def test_a_firewall_reload_does_not_break_connectivity(self) -> None:
        nft = (*self.cluster[1].prefix, "nft")
        sh(*nft, "flush ruleset; table inet other { chain coming { type filter hook input priority 0; policy drop; ip protocol tcp accept; };"
                 "chain passing { type filter hook forward priority 0; policy drop; }; }")
        self.addCleanup(sh, *nft, "delete table inet other")
        wait_for(lambda: self.reaches("b", "c.incus") and self.reaches("b", "10.77.0.3"))

    def test_with_router_advertisements_a_container_gets_an_ipv6_default_route(self) -> None:
        pid = self.unix.get("/1.0/instances/a/state").metadata["pid"]
        wait_for(lambda: subprocess.check_output(["nsenter", "--net", "-t", str(pid), "ip", "-6", "route", "show", "default", "proto", "ra"]))

    def test_the_outside_network_is_reachable_from_a_container_over_ipv6(self) -> None:
        for n in (1, 2):
            sh(*self.cluster[n].prefix, "ip", "addr", "add", f"fd77::{n}/64", "dev", "eth0", "nodad")
        wait_for(lambda: self.reaches("b", "fd77::2", "-6"))

    def test_unsupported_vlan_and_peering_are_refused(self) -> None:
        for vlan, why in (("10", "needs a bridge or a parent"), ("4095", "Invalid value")):
            refused = self.unix.ask("PATCH", "/1.0/instances/a", {"devices": {"eth0": {"type": "nic", "network": "lan", "vlan": vlan}}})
            self.assertIn(why, refused.json["error"])
        self.assertIn("does not support peering", self.unix.ask("POST", "/1.0/networks/lan/peers", {"name": "x"}).json["error"])

    def test_network_deletion_removes_its_interfaces_and_files(self) -> None:
        self.unix.done("POST", "/1.0/networks", {"name": "gone", "type": "ovn"})
        links = lambda: subprocess.run(["ip", "-o", "link"], capture_output=True, text=True, check=True).stdout.count("muo")
        self.assertEqual(links(), 2)
        self.unix.done("DELETE", "/1.0/networks/gone")
        self.assertEqual(links(), 1)
        self.assertFalse(os.path.exists(os.path.join(self.cluster[0].dir, "networks/gone")))


class MissingProgram(unittest.TestCase):
    def test_overlay_network_is_refused_if_the_program_dhcp_release_is_missing(self) -> None:
        with Apart(0) as cluster:
            m = cluster.member("n1")
            cluster.members.append(m)
            m.prefix = ["unshare", "--mount", "sh", "-ec", 'mount --bind /dev/null /usr/bin/dhcp_release; exec "$@"', "sh"]
            m.start("--bootstrap").wait_ready()
            refused = m.unix().ask("POST", "/1.0/networks", {"name": "lan", "type": "ovn"})
            self.assertIn("install the Debian package dnsmasq-utils", refused.json["error"])


if __name__ == "__main__":
    unittest.main()
