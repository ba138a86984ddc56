"""What a bridge gives the containers on it: addresses, names, routes. Needs root, bridges, nft and dnsmasq: where one
is missing the test fails and says so."""
import json
import os
import secrets
import select
import signal
import socket
import subprocess
import unittest

from clients import make_certificate, run_in, trust
from hosts import Hosts, run
from loopback import Cluster, upload_image, wait_for

ASK = "ip link set eth0 up; udhcpc -i eth0 -n -q -t 10 -s /root/lease 2>&1"
LEASE = """#!/bin/sh
[ "$1" = bound ] || exit 0
ip addr add $ip/$mask dev eth0
echo "has $ip, routes $staticroutes, search $search, dns $dns, router $router, domain $domain, for $lease s"
"""
WEB = """
import socket
s = socket.create_server(("0.0.0.0", 80))
print("ready", flush=True)
while True:
    c, who = s.accept()
    c.sendall(who[0].encode())
    c.close()
"""


class Networks(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        assert os.geteuid() == 0, "bridges are made by root only"
        cls.cluster = Cluster(1)
        cls.unix = cls.cluster[0].unix(60)
        upload_image(cls.unix, cls.cluster.folder)
        cls.bridge = "mt" + secrets.token_hex(4)
        cls.net = f"10.213.{secrets.randbelow(256)}"
        cls.unix.done("POST", "/1.0/networks", {"name": cls.bridge, "type": "bridge", "config": {
            "ipv4.address": f"{cls.net}.1/24", "ipv4.dhcp.ranges": f"{cls.net}.50-{cls.net}.59, {cls.net}.70-{cls.net}.79",
            "ipv4.dhcp.routes": f"192.168.77.0/24,{cls.net}.2", "ipv6.address": "auto", "dns.search": "example.org"}})

    @classmethod
    def tearDownClass(cls):
        for i in cls.unix.get("/1.0/instances?recursion=1").metadata:
            if i["status"] == "Running":
                cls.unix.done("PUT", f"/1.0/instances/{i['name']}/state", {"action": "stop", "force": True})
            cls.unix.done("DELETE", f"/1.0/instances/{i['name']}")
        cls.unix.done("DELETE", f"/1.0/networks/{cls.bridge}")
        cls.cluster.__exit__(None, None, None)
        subprocess.run(["ip", "link", "del", cls.bridge], capture_output=True)

    def make(self, name, **nic):
        return self.unix.ask("POST", "/1.0/instances", {
            "name": name, "start": True, "devices": {"eth0": {"type": "nic", "network": self.bridge, **nic}},
            "source": {"type": "image", "alias": "tiny"}})

    def launch(self, name, **nic):
        """Gives what DHCP has told it."""
        made = self.make(name, **nic)
        self.assertEqual(made.status, 202, made)
        self.assertEqual(self.unix.get(made.json["operation"] + "/wait?timeout=60").metadata["status"], "Success")
        return self.ask(name)

    def ask(self, name):
        run_in(self.unix, name, "sh", "-c", f"cat > /root/lease <<'E'\n{LEASE}E\nchmod 755 /root/lease")
        return run_in(self.unix, name, "sh", "-c", ASK)[1]

    def finds(self, asker, name):
        return run_in(self.unix, asker, "nslookup", name, f"{self.net}.1")[1]

    def test_containers_get_addresses_names_and_routes(self):
        told = self.launch("a1", **{"ipv4.address": f"{self.net}.9"})
        self.assertIn(f"has {self.net}.9, routes 192.168.77.0/24 {self.net}.2, search example.org, dns {self.net}.1", told)
        self.assertRegex(self.launch("a2"), rf"has {self.net}\.[57]\d,")
        self.assertIn(f"{self.net}.9", self.finds("a2", "a1.incus"))
        leases = self.unix.get(f"/1.0/networks/{self.bridge}/leases").metadata
        self.assertRegex(" ".join(x["address"] for x in leases if x["hostname"] == "a2"), "ff:fe")
        others = ("b2", "d1")  # of other tests
        self.assertEqual({(x["hostname"], x["type"]) for x in leases if "." in x["address"] and x["hostname"] not in others},
                         {(self.bridge + ".gw", "gateway"), ("a1", "static"), ("a2", "dynamic")})
        # They make an address of what the bridge advertises, and leave through the server.
        config = self.unix.get(f"/1.0/networks/{self.bridge}").metadata["config"]
        self.assertEqual(config["ipv6.nat"], "true")
        prefix = config["ipv6.address"].split("::")[0]
        wait_for(lambda: prefix in run_in(self.unix, "a2", "ip", "-6", "addr", "show", "dev", "eth0")[1], 20)
        self.assertIn("masquerade", subprocess.run(["nft", "list", "table", "ip6", "muster_" + self.bridge],
                                                   capture_output=True, text=True).stdout)
        # Another address while it runs, for its next question; the old one is anybody's.
        device = {"type": "nic", "network": self.bridge}
        self.unix.done("PATCH", "/1.0/instances/a1", {"devices": {"eth0": {**device, "ipv4.address": f"{self.net}.10"}}})
        self.assertIn(f"has {self.net}.10,", self.ask("a1"))

    def test_what_others_have_is_not_given_twice(self) -> None:
        self.launch("o1")
        own = run_in(self.unix, "o1", "cat", "/sys/class/net/eth0/address")[1].strip()
        taken = self.make("o2", hwaddr=own.upper())  # which the server has made up
        self.assertIn("already defined on another NIC", taken.json["error"])
        self.assertIn("is that of the network's gateway", self.make("o2", **{"ipv4.address": f"{self.net}.1"}).json["error"])
        self.unix.done("POST", "/1.0/projects", {"name": "more", "config": {"features.images": "false", "features.profiles": "false"}})
        taken = self.unix.ask("POST", "/1.0/instances?project=more", {
            "name": "O1", "source": {"type": "image", "alias": "tiny"}, "devices": {"eth0": {"type": "nic", "network": self.bridge}}})
        self.assertEqual((taken.status, taken.json["error"]), (409, f'Instance DNS name "O1" already used on network "{self.bridge}"'))
        self.unix.done("DELETE", "/1.0/projects/more")

    def test_a_filtered_interface_gets_no_address_that_is_lent(self) -> None:
        small = self.bridge + "s"
        net = self.net.replace("10.213.", "10.214.")
        self.unix.done("POST", "/1.0/networks", {
            "name": small, "config": {"ipv4.address": f"{net}.1/29", "ipv4.dhcp.ranges": f"{net}.2-{net}.2"}})
        self.addCleanup(self.unix.done, "DELETE", f"/1.0/networks/{small}")
        for name, last, more in (("l1", 2, {}), ("l2", 3, {"security.ipv4_filtering": "true"})):
            told = self.launch(name, network=small, **more)
            self.addCleanup(self.unix.done, "DELETE", f"/1.0/instances/{name}")
            self.addCleanup(self.unix.done, "PUT", f"/1.0/instances/{name}/state", {"action": "stop", "force": True})
            self.assertIn(f"has {net}.{last},", told)
            self.unix.done("PATCH", f"/1.0/networks/{small}", {"config": {"ipv4.dhcp.ranges": ""}})

    def test_snapshots_of_a_copy_have_its_addresses(self) -> None:
        nic, path = {"type": "nic", "network": self.bridge}, "/1.0/instances"
        made = self.make("s1", **{"ipv4.address": f"{self.net}.44"})
        self.unix.get(made.json["operation"] + "/wait?timeout=60")
        self.unix.done("POST", f"{path}/s1/snapshots", {"name": "s0"})
        self.unix.done("POST", path, {"name": "s2", "devices": {"eth0": nic}, "source": {"type": "copy", "source": "s1"}})
        self.unix.done("PUT", f"{path}/s2", {"restore": "s0"})
        self.assertEqual(self.unix.get(f"{path}/s2").metadata["devices"]["eth0"], nic)

    def dhcp_server(self) -> int:
        with open(os.path.join(self.cluster[0].dir, f"networks/{self.bridge}/dnsmasq.pid"), encoding="utf-8") as f:
            return int(f.read())

    def test_its_server_outlives_each_change(self) -> None:
        path = f"/1.0/networks/{self.bridge}"
        for n in range(12):
            self.unix.done("PATCH", path, {"config": {"user.x": str(n)}})
            os.kill(self.dhcp_server(), 0)
        refused = self.unix.ask("PATCH", path, {"config": {"ipv4.dhcp.expiry": "1.5h"}})
        self.assertEqual(refused.status, 400, refused)
        os.kill(self.dhcp_server(), 0)

    def test_a_bridge_that_somebody_has_deleted_is_there_again(self) -> None:
        self.launch("g1", **{"ipv4.address": f"{self.net}.45"})
        subprocess.run(["ip", "link", "del", self.bridge], check=True)
        wait_for(lambda: run_in(self.unix, "g1", "ping", "-c", "1", "-W", "1", f"{self.net}.1")[0] == 0)
        self.assertIn("the bridge was missing; it was restored", self.cluster[0].muster("status").stdout)
        self.unix.done("PUT", "/1.0/instances/g1/state", {"action": "stop", "force": True})
        self.unix.done("DELETE", "/1.0/instances/g1")

    def test_a_server_that_cannot_run_is_told(self) -> None:
        path, old = f"/1.0/networks/{self.bridge}", self.dhcp_server()
        ended = os.pidfd_open(old)
        os.kill(old, signal.SIGKILL)
        select.select([ended], [], [], 10)
        os.close(ended)
        with socket.create_server((f"{self.net}.1", 53)):
            failed = self.unix.ask("PATCH", path, {"config": {"user.x": "y"}})
            self.assertIn("Address already in use", failed.json["error"])
            wait_for(lambda: "Address already in use" in str(self.unix.get("/1.0/warnings?recursion=1").metadata))
        self.unix.done("PATCH", path, {"config": {"user.x": "z"}})
        os.kill(self.dhcp_server(), 0)

    def test_who_is_on_it_is_not_for_everybody_to_read(self) -> None:
        self.launch("r1", **{"ipv4.address": f"{self.net}.33"})
        above = os.path.join(self.cluster[0].dir, "networks", self.bridge)
        hosts = os.path.join(above, "dnsmasq.hosts")
        files = [os.stat(os.path.join(hosts, one)) for one in os.listdir(hosts)]
        self.assertEqual({f.st_mode & 0o777 for f in files}, {0o400})
        self.assertNotIn(0, {f.st_uid for f in files})
        self.assertEqual(os.stat(os.path.join(above, "dnsmasq.leases")).st_mode & 0o777, 0o600)
        # Root works in the folders: nobody else puts links there.
        self.assertEqual([(os.stat(folder).st_uid, os.stat(folder).st_mode & 0o022) for folder in (above, hosts)], [(0, 0)] * 2)

    def test_who_may_not_use_it_does_not_see_it(self) -> None:
        bounds = {"restricted": "true", "restricted.networks.access": "another"}
        self.unix.done("POST", "/1.0/projects", {"name": "blind", "config": bounds})
        pair = make_certificate(self.cluster.folder, "blind")
        self.assertEqual(trust(self.cluster[0], "blind", pair, restricted=True, projects=["blind"]).status, 201)
        client = self.cluster[0].tls(*pair)
        for names, status in ((f"another,{self.bridge}", 200), ("another", 404)):
            self.unix.done("PATCH", "/1.0/projects/blind", {"config": {"restricted.networks.access": names}})
            self.assertEqual(client.get(f"/1.0/networks/{self.bridge}?project=blind").status, status)
            for query in ("", "&recursion=1"):
                self.assertEqual(self.bridge.encode() in client.get("/1.0/networks?project=blind" + query).body, status == 200)
        self.unix.done("DELETE", "/1.0/projects/blind")

    def link(self, name: str) -> dict:
        return json.loads(subprocess.run(["ip", "-j", "link", "show", "dev", name], capture_output=True, check=True).stdout)[0]

    def test_what_is_unset_is_as_it_was(self) -> None:
        path, port = f"/1.0/networks/{self.bridge}", "mu" + secrets.token_hex(4)
        run("ip", "link", "add", port, "mtu", "1300", "type", "veth", "peer", "name", port + "p")
        self.addCleanup(subprocess.run, ["ip", "link", "del", port], capture_output=True)
        usual = self.link(self.bridge)["address"]
        own = {"bridge.mtu": "1400", "bridge.hwaddr": "00:16:3e:00:00:09"}
        shown = lambda: (self.link(port).get("master"), self.link(self.bridge)["mtu"], self.link(self.bridge)["address"])
        hold = lambda port: self.unix.done("PATCH", path + "?target=n1", {"config": {"bridge.external_interfaces": port}})
        for method in ("PATCH", "PUT"):
            hold(port)
            self.unix.done("PATCH", path, {"config": own})
            self.assertEqual(shown(), (self.bridge, 1400, own["bridge.hwaddr"]))
            hold("")
            config = {k: v for k, v in self.unix.get(path).metadata["config"].items() if k not in own}
            self.unix.done(method, path, {"config": config if method == "PUT" else dict.fromkeys(own, "")})
            self.assertEqual(shown(), (None, 1500, usual))
        hold(port)  # one that is smaller does not make it so
        self.assertEqual(shown(), (self.bridge, 1500, usual))
        hold("")

    def test_what_containers_are_told_follows_the_keys(self) -> None:
        self.launch("t1")
        set_keys = lambda **config: self.unix.done("PATCH", f"/1.0/networks/{self.bridge}", {
            "config": {key.replace("_", "."): value for key, value in config.items()}})
        usual = (f"dns {self.net}.1, router {self.net}.1, domain incus, for 3600 s", "t1.incus")
        other = (f"dns 9.9.9.9, router {self.net}.7, domain example.com, for 7200 s", "t1.example.com")
        keys = ("dns_nameservers", "ipv4_dhcp_gateway", "dns_domain", "ipv4_dhcp_expiry")
        self.assertIn(usual[0], self.ask("t1"))
        for values, (told, name) in (("9.9.9.9", f"{self.net}.7", "example.com", "2h"), other), (("",) * 4, usual):
            set_keys(**dict(zip(keys, values)))
            self.assertIn(told, self.ask("t1"))
            self.assertIn(self.net, self.finds("t1", name).partition("Name:")[2])  # IPv6 may follow
        for mode, is_there in (("none", False), ("", True)):
            set_keys(dns_mode=mode)
            self.assertEqual("Name:" in self.finds("t1", "t1.incus"), is_there, mode)
        nat = lambda: "masquerade" in subprocess.run(["nft", "list", "table", "ip", "muster_" + self.bridge], capture_output=True, text=True).stdout
        for value, is_there in (("false", False), ("true", True), ("", False), ("true", True)):
            set_keys(ipv4_nat=value)
            self.assertEqual(nat(), is_there, value)
        for value, is_there in (("false", False), ("", True)):
            set_keys(ipv4_dhcp=value)
            tried = run_in(self.unix, "t1", "udhcpc", "-i", "eth0", "-n", "-q", "-t", "2", "-T", "1", "-s", "/root/lease")
            self.assertEqual("has " in tried[1], is_there, value)

    def reaches(self, asker: str, address: str) -> bool:
        return run_in(self.unix, asker, "ping", "-c", "1", "-W", "1", address)[0] == 0

    def test_rules_on_what_passes(self) -> None:
        """Also between two containers of one server; names and addresses come in any case."""
        acl, network = "/1.0/network-acls/shut", f"/1.0/networks/{self.bridge}"
        self.unix.done("POST", "/1.0/network-acls", {"name": "shut"})
        self.launch("w1", **{"ipv4.address": f"{self.net}.61"})
        self.launch("w2", **{"ipv4.address": f"{self.net}.62"})
        both = lambda: (self.reaches("w1", f"{self.net}.62"), self.reaches("w1", f"{self.net}.1"))
        self.assertEqual(both(), (True, True))
        self.unix.done("PATCH", network, {"config": {"security.acls": "shut"}})
        self.addCleanup(self.unix.done, "DELETE", acl)
        self.addCleanup(self.unix.done, "PATCH", network, {"config": {"security.acls": ""}})
        self.assertEqual(both(), (False, False))
        self.assertIn(f"has {self.net}.61,", self.ask("w1"))
        self.assertIn(f"{self.net}.62", self.finds("w1", "w2.incus"))
        rule = {"action": "allow", "protocol": "icmp4", "source": f"{self.net}.61", "state": "enabled"}
        self.unix.done("PATCH", acl, {"ingress": [rule]})
        self.assertEqual(both(), (True, False))
        self.assertFalse(self.reaches("w2", f"{self.net}.61"))
        self.assertEqual(self.unix.ask("DELETE", acl).json["error"], "Cannot delete an ACL that is in use")

    def test_who_sends_under_another_address_is_not_heard(self) -> None:
        self.launch("f1", **{"security.ipv4_filtering": "true"})
        own = run_in(self.unix, "f1", "ip", "-4", "addr", "show", "dev", "eth0")[1].split("inet ")[1].split("/")[0]
        self.assertTrue(self.reaches("f1", f"{self.net}.1"))
        for change in (f"addr add {self.net}.99/24 dev eth0; ip addr del {own}/24 dev eth0",
                       f"addr add {own}/24 dev eth0; ip link set dev eth0 address 02:00:00:00:00:09"):
            run_in(self.unix, "f1", "sh", "-c", "ip " + change)
            self.assertFalse(self.reaches("f1", f"{self.net}.1"), change)
        self.unix.done("PUT", "/1.0/instances/f1/state", {"action": "stop", "force": True})
        left = subprocess.run(["nft", "list", "chains", "bridge"], capture_output=True, text=True, check=True).stdout
        self.assertNotIn("f1.eth0", left)

    def test_on_a_bridge_without_addresses_one_is_held_to_what_it_states(self) -> None:
        bare = self.bridge + "b"
        self.unix.done("POST", "/1.0/networks", {"name": bare, "config": {"ipv4.address": "none", "ipv6.address": "none"}})
        self.addCleanup(self.unix.done, "DELETE", f"/1.0/networks/{bare}")
        for name, more in (("k1", {"ipv4.address": "192.0.2.2", "security.ipv4_filtering": "true"}), ("k2", {})):
            self.unix.done("POST", "/1.0/instances", {"name": name, "start": True, "source": {"type": "image", "alias": "tiny"},
                                                      "devices": {"eth0": {"type": "nic", "network": bare, **more}}})
            self.addCleanup(self.unix.done, "DELETE", f"/1.0/instances/{name}")
            self.addCleanup(self.unix.done, "PUT", f"/1.0/instances/{name}/state", {"action": "stop", "force": True})
        for name, last, is_heard in (("k2", 9, True), ("k1", 2, True), ("k1", 3, False)):
            run_in(self.unix, name, "sh", "-c", f"ip -4 addr flush dev eth0; ip addr add 192.0.2.{last}/24 dev eth0; ip link set lo up")
            self.assertEqual(self.reaches(name, "192.0.2.9"), is_heard, (name, last))

    def test_a_forward_leads_to_a_container(self) -> None:
        self.launch("d1", **{"ipv4.address": f"{self.net}.63"})
        path = f"/1.0/networks/{self.bridge}/forwards"
        self.unix.done("POST", path, {"listen_address": f"{self.net}.200", "config": {"target_address": f"{self.net}.63"}})
        self.addCleanup(self.unix.done, "DELETE", path + f"/{self.net}.200")
        init = self.unix.get("/1.0/instances/d1/state").metadata["pid"]
        web = subprocess.Popen(["nsenter", "--target", str(init), "--net", "python3", "-c", WEB], stdout=subprocess.PIPE)
        self.addCleanup(web.wait)
        self.addCleanup(web.kill)
        self.assertEqual(web.stdout.readline(), b"ready\n")
        with socket.create_connection((f"{self.net}.200", 80), 10) as s:
            self.assertNotEqual(s.recv(100), b"")

    def test_the_server_takes_no_address_from_those_on_it(self) -> None:
        at = f"/proc/sys/net/ipv6/conf/{self.bridge}/"
        values = {}
        for key in ("accept_ra", "autoconf", "disable_ipv6"):
            with open(at + key, encoding="utf-8") as f:
                values[key] = f.read().strip()
        self.assertEqual(values, {"accept_ra": "0", "autoconf": "0", "disable_ipv6": "0"})

    def test_names_that_are_orders_to_its_server(self) -> None:
        self.assertRegex(self.launch("ignore"), rf"has {self.net}\.[57]\d,")
        self.launch("infinite")
        with open(os.path.join(self.cluster[0].dir, f"networks/{self.bridge}/dnsmasq.leases"), encoding="utf-8") as f:
            ends = [int(line.split()[0]) for line in f if f" {self.net}." in line]
        self.assertTrue(ends and 0 not in ends, ends)  # 0: never

    def test_addresses_that_nobody_can_have(self) -> None:
        for last, why in ((".0", "not within"), (".255", "not within"), (".1", "gateway")):
            self.assertIn(why, self.make("z1", **{"ipv4.address": self.net + last}).json["error"])
        refused = self.unix.ask("PATCH", f"/1.0/networks/{self.bridge}", {"config": {"ipv4.dhcp.ranges": "10.1.1.5-10.1.1.9"}})
        self.assertEqual(refused.status, 400, refused)

    def test_the_firewall_passes_connections_on(self):
        """The container sees who asks: here the bridge's own address."""
        self.launch("n1", **{"ipv4.address": f"{self.net}.30"})
        init = self.unix.get("/1.0/instances/n1/state").metadata["pid"]
        web = subprocess.Popen(["nsenter", "--target", str(init), "--net", "python3", "-c", WEB], stdout=subprocess.PIPE)
        self.addCleanup(web.wait)
        self.addCleanup(web.kill)
        self.assertEqual(web.stdout.readline(), b"ready\n")
        proxy = {"type": "proxy", "listen": f"tcp:{self.net}.1:8080", "connect": "tcp:0.0.0.0:80", "nat": "true"}
        self.unix.done("PATCH", "/1.0/instances/n1", {"devices": {"web": proxy}})

        def heard():
            with socket.create_connection((f"{self.net}.1", 8080), 10) as s:
                return s.recv(1000).decode()

        self.assertEqual(heard(), f"{self.net}.1")
        neighbour = run_in(self.unix, "n1", "sh", "-c", f"nc {self.net}.1 8080 </dev/null")
        self.assertEqual(neighbour, (0, f"{self.net}.1"))  # by way of the server, else no answer came back
        self.unix.done("PUT", "/1.0/instances/n1/state", {"action": "stop", "force": True})
        with self.assertRaises(ConnectionRefusedError):
            heard()

    def test_interfaces_are_named_by_their_address(self):
        """From the next start on: a container that runs keeps what it has."""
        self.launch("h1", hwaddr="10:66:6A:00:00:01")
        ports = lambda: set(os.listdir(f"/sys/class/net/{self.bridge}/brif"))
        before = ports()
        self.unix.done("PATCH", "/1.0", {"config": {"instances.nic.host_name": "mac"}})
        self.addCleanup(self.unix.done, "PATCH", "/1.0", {"config": {"instances.nic.host_name": ""}})
        self.unix.done("PATCH", "/1.0/instances/h1", {"config": {"limits.processes": "100"}})
        self.assertEqual(ports(), before)
        self.unix.done("PUT", "/1.0/instances/h1/state", {"action": "restart", "force": True})
        self.assertIn("inc666a000001", ports())

    def test_a_bridge_that_an_interface_is_on_stays(self):
        """Also if the interface names it as its parent, as any other bridge of the server."""
        made = self.unix.ask("POST", "/1.0/instances", {
            "name": "p1", "source": {"type": "none"},
            "devices": {"eth0": {"type": "nic", "nictype": "bridged", "parent": self.bridge}}})
        self.assertEqual(made.status, 202, made)
        self.unix.get(made.json["operation"] + "/wait?timeout=60")
        refused = self.unix.ask("DELETE", f"/1.0/networks/{self.bridge}")
        self.assertEqual((refused.status, refused.json["error"]), (400, "The network is currently in use"))
        self.assertIn("/1.0/instances/p1", self.unix.get(f"/1.0/networks/{self.bridge}").metadata["used_by"])

    def test_addresses_that_nobody_can_have_are_refused(self):
        for address, why in (("10.1.1.1", "not within"), ("x", "Invalid value"), (f"{self.net}.300", "Invalid value")):
            refused = self.make("b1", **{"ipv4.address": address})
            self.assertEqual((refused.status, why in refused.json["error"]), (400, True), refused.json)
        self.launch("b2", **{"ipv4.address": f"{self.net}.20"})
        taken = self.make("b3", **{"ipv4.address": f"{self.net}.20"})
        self.assertIn("already defined on another NIC", taken.json["error"])


class OtherFirewalls(unittest.TestCase):
    def test_who_drops_what_a_bridge_sends_is_told(self):
        """As where Docker or ufw is installed."""
        with Hosts(1) as cluster:
            unix = cluster[0].unix(60)
            unix.done("POST", "/1.0/networks", {"name": "mbr", "type": "bridge", "config": {"ipv4.address": "10.214.1.1/24"}})

            def said():
                return [(w["status"], w["last_message"]) for w in unix.get("/1.0/warnings?recursion=1").metadata
                        if w["type"] == "Network traffic is dropped by a firewall"]
            for command, status in (("-P FORWARD DROP", "new"), ("-I FORWARD -i mbr -j ACCEPT", "resolved")):
                cluster[0].run("iptables", *command.split())
                wait_for(lambda: [how for how, _ in said()] == [status])
            self.assertIn("none of its rules names mbr", said()[0][1])


if __name__ == "__main__":
    unittest.main()
