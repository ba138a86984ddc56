"""Tests the routes that members announce, as an independent BGP speaker receives them."""
import os
import re
import signal
import socket
import unittest

from bgp_peer import BgpPeer, speaker_config
from hosts import OUTSIDE
from loopback import ROOT, wait_for
from uplinks_case import UplinkTest, address6


class BgpTest(UplinkTest):
    def setUp(self):
        self.peer = BgpPeer(self.cluster.folder, OUTSIDE, [host.host_address for host in self.members], "a b;}#$'c")
        self.addCleanup(self.peer.close)
        for host in self.members:
            self.api.done("PATCH", f"/1.0?target={host.name}", speaker_config(host))

    def sessions(self):
        return {session["member"]: session["state"] for session in self.api.get("/1.0/cluster/overview").metadata["bgp"]}

    def await_sessions(self):
        self.eventually(self.sessions, {host.name: "Established" for host in self.members}, 60)


class Bgp(BgpTest):
    def test_external_addresses_of_an_overlay_are_announced_with_its_outside_address(self):
        self.uplink(self.peer.keys)
        self.overlay({"ipv4.nat.address": "198.51.100.7", "ipv6.address": "2001:db8:1:1::1/64"})
        self.launch("c2", self.members[1], "lan", {"ipv4.routes.external": "198.51.100.16/28", "ipv4.routes": "192.0.2.0/24"})
        forward = self.forward("lan", "198.51.100.1")
        self.forward("lan", "10.7.0.200")
        self.create("/1.0/networks/lan/load-balancers", {"listen_address": "198.51.100.2"})
        expected = {f"198.51.100.{end}": {"172.31.9.10"} for end in ("1/32", "2/32", "7/32", "16/28")}
        expected["2001:db8:1:1::/64"] = {self.state()["uplink_ipv6"]}
        self.await_sessions()
        self.eventually(self.peer.routes, expected)
        self.api.done("DELETE", forward)
        del expected["198.51.100.1/32"]
        self.eventually(self.peer.routes, expected)
        self.assertEqual(self.cluster.warnings(), [])
        overview = self.api.get("/1.0/cluster/overview").metadata
        with open(os.path.join(ROOT, "docs/reference/api.md"), encoding="utf-8") as page:
            self.assertCountEqual(re.findall(r"^\| `(uplinks|bgp)\.(\w+)` \|", page.read(), re.M),
                                  [(part, field) for part in ("uplinks", "bgp") for field in overview[part][0]])

    def test_bridge_is_announced_with_the_next_hop_of_each_member(self):
        n1, n2, n3 = self.members
        bridge = self.bridge({**self.peer.keys, "ipv4.nat": "false", "ipv6.address": "fd42:20::1/64",
                              "bgp.ipv4.instances": "true", "bgp.ipv6.instances": "true"})
        self.configure(f"{bridge}&target=n2", {"bgp.ipv4.nexthop": "192.0.2.2", "bgp.ipv6.nexthop": "2001:db8::2"})
        self.forward("br0", "198.51.100.1")
        self.forward("br0", n1.host_address)
        container = self.launch("c2", n2, "br0")
        self.eventually(self.peer.routes, {
            "10.20.0.0/24": {n1.host_address, "192.0.2.2", n3.host_address}, "198.51.100.1/32": {n1.host_address}, f"{container.address}/32": {"192.0.2.2"},
            "fd42:20::/64": {"2001:db8::2"}, f"{address6(container)}/128": {"2001:db8::2"}}, 60)
        self.assertCountEqual([warning["location"] for warning in self.cluster.warnings() if "bgp.ipv6.nexthop" in warning["last_message"]], ["n1", "n3"])
        self.configure(bridge, {"bgp.ipv4.instances": "", "bgp.ipv6.instances": ""})
        self.eventually(lambda: set(self.peer.routes()), {"10.20.0.0/24", "198.51.100.1/32", "fd42:20::/64"})
        self.configure(f"{bridge}&target=n2", {"bgp.ipv4.nexthop": "", "bgp.ipv6.nexthop": ""})
        self.eventually(self.peer.routes, {"10.20.0.0/24": {host.host_address for host in self.members}, "198.51.100.1/32": {n1.host_address}}, 60)

    def test_nothing_is_learned_and_no_route_of_the_host_is_announced(self):
        self.bridge(self.peer.keys)
        self.await_sessions()
        self.peer.command("global rib add 192.0.2.0/24")
        bird = lambda *command: self.n1.run("birdc", "-s", f"{self.n1.dir}/networks/@bgp/run/socket", *command)
        wait_for(lambda: "Import updates: 1 0 1" in " ".join(bird("show", "protocols", "all").split()), 30)  # received, rejected, filtered
        self.assertNotIn("192.0.2.0", bird("show", "route") + self.n1.run("ip", "route", "show", "table", "all"))
        self.assertEqual(self.peer.routes(), {"192.0.2.0/24": {"0.0.0.0"}})

    def test_routes_survive_a_restart_of_the_daemon_and_end_with_the_last_peer(self):
        bridge = self.bridge(self.peer.keys)
        self.forward("br0", "198.51.100.1")
        before, bird = wait_for(self.peer.paths, 60), self.n1.processes("bird")
        for sent in (signal.SIGTERM, signal.SIGKILL):
            self.n1.kill(sent)
            self.assertEqual(self.peer.paths(), before)
            self.cluster.restart(self.n1)
            self.configure(bridge, {"user.restart": sent.name})
        self.assertEqual((self.peer.paths(), self.n1.processes("bird")), (before, bird))  # a path includes the time of its arrival
        self.configure(bridge, dict.fromkeys(self.peer.keys, ""))
        self.eventually(self.peer.routes, {})
        self.assertEqual(self.n1.processes("bird"), [])

    def test_status_metrics_and_a_warning_show_a_session_that_is_down(self):
        bridge = self.bridge(self.peer.keys)
        metric = f'muster_bgp_session_established{{address="{OUTSIDE}",peer="router"}} '
        self.await_sessions()
        self.assertIn(metric + "1", self.api.get("/1.0/metrics").body.decode())
        self.assertRegex(self.n1.muster("status").stdout, rf"n1 +router +{OUTSIDE} +65000 +Established")
        self.configure(bridge, {"bgp.peers.router.password": "wrong"})
        self.eventually(lambda: [warning["type"] for warning in self.cluster.warnings()], ["BGP session is down"] * 3, 60)
        self.assertIn(metric + "0", self.api.get("/1.0/metrics").body.decode())
        self.assertNotIn("Established", self.sessions().values())

    def test_session_comes_up_once_the_port_is_free(self):
        with self.n1.open_socket(socket.AF_INET, socket.SOCK_STREAM) as occupant:
            occupant.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            occupant.bind(("", 179))
            occupant.listen()
            self.bridge(self.peer.keys)
            wait_for(lambda: "No listening socket" in self.n1.muster("status").stdout, 30, 0.2)
        self.await_sessions()

    def test_peer_that_another_network_has_with_other_settings_is_refused(self):
        self.bridge(self.peer.keys)
        self.assert_refused("with other settings", "POST", "/1.0/networks", {"name": "br1", "config": {**self.peer.keys, "bgp.peers.router.asn": "7"}})


class RouteOfAnInstance(BgpTest):
    def test_route_follows_a_move_and_a_failover(self):
        n1, n2, n3 = self.members
        self.configure("/1.0", {"cluster.healing_threshold": "10"})
        self.bridge(self.peer.keys)
        container = self.launch("c1", n2, "br0", {"ipv4.routes.external": "198.51.100.8/30"})
        next_hops = lambda: self.peer.routes().get("198.51.100.8/30", set())
        self.eventually(next_hops, {n2.host_address}, 60)
        container.change_state("stop")
        self.eventually(next_hops, set())
        self.api.done("POST", container.url() + "&target=n3", {"migration": True})
        self.configure(container.url(), {"cluster.healing": "recreate"})
        container.change_state("start")
        self.eventually(next_hops, {n3.host_address})
        wait_for(lambda: "volatile.healing.guarded" in self.api.get(container.url()).metadata["config"], 30)
        os.kill(n3.pid, signal.SIGSTOP)  # BIRD keeps running, so only the fence can withdraw the route
        try:
            self.assertIn(wait_for(lambda: (hops := next_hops()) - {n3.host_address} and hops, 90), ({n1.host_address}, {n2.host_address}))
        finally:
            os.kill(n3.pid, signal.SIGCONT)
        self.await_sessions()
        self.assertEqual(next_hops(), {container.find().host.host_address})


if __name__ == "__main__":
    unittest.main()
