"""Tests the networks of a standalone server that joins a cluster and is then reset. Needs root, nft and dnsmasq."""
import os
import signal
import unittest

from hosts import Hosts
from loopback import wait_for


class ServerNetworks(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(Hosts(1))
        self.server = self.cluster.add_host()
        self.unix = self.server.start().wait_ready().unix(60)

    def run_shell(self, command: str) -> str:
        return self.server.run("sh", "-ec", command)

    def test_renamed_bridge_keeps_its_ports(self) -> None:
        self.unix.done("POST", "/1.0/networks", {"name": "old"})
        self.run_shell("ip link add port master old type veth; ip link property add dev eth0 altname taken")
        self.assertIn("has another interface", self.unix.ask("POST", "/1.0/networks/old", {"name": "taken"}).json["error"])
        self.assertIn("master old", self.run_shell("ip link show port"))
        self.unix.done("POST", "/1.0/networks/old", {"name": "new"})
        self.addCleanup(self.unix.done, "DELETE", "/1.0/networks/new")
        self.assertIn("master new", self.run_shell("ip link show port"))
        self.assertEqual(self.run_shell("nft list tables"), "table ip muster_new\n")
        self.assertEqual(os.listdir(os.path.join(self.server.dir, "networks")), ["new"])

    def test_new_bridge_gets_ipv6_only_if_the_host_forwards_ipv6(self) -> None:
        for forwards, address in ((0, "none"), (1, "fd42:")):
            self.run_shell(f"echo {forwards} > /proc/sys/net/ipv6/conf/all/forwarding")
            self.unix.done("POST", "/1.0/networks", {"name": "br0"})
            config = self.unix.get("/1.0/networks/br0").metadata["config"]
            self.unix.done("DELETE", "/1.0/networks/br0")
            self.assertIn(address, config["ipv6.address"])

    def test_join_creates_the_cluster_networks_on_a_server_and_reset_removes_them(self) -> None:
        """Also checks that the join is refused until the server names its parent interface for a macvlan network."""
        first = self.cluster[0].unix(60)
        self.cluster[0].run("ip", "link", "add", "hub", "up", "type", "bridge")
        first.done("POST", "/1.0/networks", {"name": "house", "type": "macvlan", "config": {"parent": "hub"}})
        for name, kind in (("br0", "bridge"), ("lan", "ovn")):
            first.done("POST", "/1.0/networks", {"name": name, "type": kind})
            self.addCleanup(first.done, "DELETE", f"/1.0/networks/{name}")
        traces = "ip -br link | cut -d' ' -f1; ss -Hlun; nft list tables"
        before = self.run_shell(traces)
        join = ("join", self.cluster[0].muster("token", "n2").stdout.strip(), "--address", self.server.address)
        self.assertIn("Missing network", self.server.muster(*join, timeout=60).stderr)
        self.assertEqual(self.server.muster(*join, "--network", "house:parent=eth0", timeout=60).stderr, "")
        self.assertEqual(first.get("/1.0/networks/house?target=n2").metadata["config"], {"parent": "eth0"})
        wait_for(lambda: all(part in self.run_shell(traces) for part in ("br0", "muo", f":{self.server.port}")))
        self.server.kill(signal.SIGTERM)
        self.server.run(*self.server.muster_command("reset", "--yes"))
        self.server.start().wait_ready()
        wait_for(lambda: self.run_shell(traces) == before)
        wait_for(lambda: {"br0", "lan", ".doors"}.isdisjoint(os.listdir(os.path.join(self.server.dir, "networks"))))


if __name__ == "__main__":
    unittest.main()
