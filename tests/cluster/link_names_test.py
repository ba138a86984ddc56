"""Tests that a container changes only its own host interfaces, even if an unrelated interface has taken one of their names."""
import json
import os
import secrets
import subprocess
import unittest
from typing import Any

from holding import Holding, directory_of
from loopback import wait_for


def output(*command: str) -> str:
    return subprocess.run(command, capture_output=True, text=True, check=False).stdout


def kind_of(name: str) -> str:
    shown = output("ip", "-d", "-j", "link", "show", "dev", name)
    return json.loads(shown)[0].get("linkinfo", {}).get("info_kind", "") if shown else "none"


class LinkNames(Holding):
    def name(self) -> str:
        name = "mt" + secrets.token_hex(4)
        self.addCleanup(subprocess.run, ["ip", "link", "del", name], capture_output=True)
        return name

    def make_link(self, name: str) -> None:
        subprocess.run(["ip", "link", "add", name, "type", "bridge"], check=True)

    def set_nic(self, instance: str, **more: str) -> Any:
        nic = {"type": "nic", "nictype": "p2p", "name": "eth0", **more}
        return self.client().ask("PATCH", f"/1.0/instances/{instance}", {"devices": {"a": nic}})

    def test_unrelated_interface_that_reuses_the_former_host_interface_name_of_a_nic_is_left_alone(self) -> None:
        first, second = self.name(), self.name()
        nic = {"type": "nic", "nictype": "p2p", "name": "eth0", "host_name": first, "limits.ingress": "10Mbit"}
        before = self.launch("a1", devices={"a": nic})
        self.assertEqual(kind_of(first), "veth")
        self.assertEqual(self.client().get("/1.0/instances/a1/state").metadata["network"]["eth0"]["host_name"], first)
        inside = self.run_in("a1", "cat", "/sys/class/net/eth0/ifindex")
        self.assertEqual(self.set_nic("a1", host_name=second, **{"limits.ingress": "10Mbit"}).status, 200)
        self.assertEqual((kind_of(first), kind_of(second)), ("none", "veth"))
        self.assertEqual(self.run_in("a1", "cat", "/sys/class/net/eth0/ifindex"), inside)
        self.make_link(first)
        self.run_in("a1", "reboot", "-f")
        wait_for(lambda: self.wait_running("a1") != before)
        wait_for(lambda: kind_of(second) == "veth" and "tbf" in output("tc", "qdisc", "show", "dev", second))
        self.assertEqual(kind_of(first), "bridge")
        self.stop("a1")
        self.assertEqual(kind_of(first), "bridge")
        wait_for(lambda: kind_of(second) == "none")

    def test_start_fails_if_the_host_interface_name_of_a_nic_is_already_in_use(self) -> None:
        taken = self.name()
        self.make_link(taken)
        self.launch("a1")
        self.stop("a1")
        self.assertEqual(self.set_nic("a1", host_name=taken).status, 200)
        self.assertIn(f"an interface named {taken} already exists on this server", self.change("a1", "start"))
        self.assertEqual(kind_of(taken), "bridge")

    def test_recreated_bridge_reattaches_only_its_own_ports(self) -> None:
        name, bridge = self.name(), self.name()
        self.client().done("POST", "/1.0/networks", {"name": bridge, "type": "bridge", "config": {"ipv4.address": "none", "ipv6.address": "none"}})
        on_it = {"type": "nic", "network": bridge, "name": "eth0"}
        self.launch("a1", devices={"a": {**on_it, "host_name": name}})
        self.launch("a2", devices={"a": on_it})
        self.stop("a1")
        wait_for(lambda: kind_of(name) == "none")
        self.make_link(name)
        ports = lambda: [link["ifname"] for link in json.loads(output("ip", "-j", "link", "show", "master", bridge) or "[]")]
        before = ports()
        self.assertEqual(len(before), 1)
        subprocess.run(["ip", "link", "del", bridge], check=True)
        wait_for(lambda: ports() == before)

    def test_physical_nic_renamed_in_the_container_returns_to_the_host(self) -> None:
        parent, other = self.name(), self.name()
        subprocess.run(["ip", "link", "add", parent, "type", "veth", "peer", "name", other], check=True)
        link_details = lambda: {key: value for key, value in json.loads(output("ip", "-j", "link", "show", "dev", parent))[0].items()
                                if key in ("address", "link", "ifindex", "mtu")}
        before = link_details()
        nic = {"type": "nic", "nictype": "physical", "parent": parent, "name": "eth0"}
        self.launch("a1", devices={"a": nic})
        self.run_in("a1", "sh", "-c", "ip link set eth0 down; ip link set eth0 name kept; ip link set kept up; ip link add eth0 type veth")
        self.client().done("PUT", "/1.0/instances/a1", {"devices": {}, "profiles": ["default"]})
        self.assertEqual(link_details(), before)
        self.assertNotIn("kept", self.run_in("a1", "ls", "/sys/class/net"))

    def test_physical_nic_returns_to_the_host_despite_an_ifindex_conflict(self) -> None:
        parent, other = self.name(), self.name()
        subprocess.run(["ip", "link", "add", parent, "type", "veth", "peer", "name", other], check=True)
        number = json.loads(output("ip", "-j", "link", "show", "dev", parent))[0]["ifindex"]
        pid = self.launch("a1")
        subprocess.run(["nsenter", "-t", str(pid), "-n", "ip", "link", "add", "own0", "index", str(number), "type", "veth", "peer", "name", "own1"], check=True)
        nic = {"type": "nic", "nictype": "physical", "parent": parent, "name": "lan"}
        self.client().done("PATCH", "/1.0/instances/a1", {"devices": {"a": nic}})
        self.client().done("PUT", "/1.0/instances/a1", {"devices": {}, "profiles": ["default"]})
        self.assertEqual(json.loads(output("ip", "-j", "link", "show", "dev", parent))[0]["link"], other)
        self.assertIn("own0", self.run_in("a1", "ls", "/sys/class/net").split())

    def test_physical_nic_stays_on_the_host_if_its_settings_cannot_be_recorded(self) -> None:
        parent, other = self.name(), self.name()
        subprocess.run(["ip", "link", "add", parent, "type", "veth", "peer", "name", other], check=True)
        devices = {"devices": {"a": {"type": "nic", "nictype": "physical", "parent": parent, "name": "lan"}}}
        error = f"Failed to record the settings of the host's interface {parent}"
        self.launch("a1")
        # A directory in place of the temporary file makes the write fail.
        os.mkdir(os.path.join(directory_of(self.cluster.members[0]), "lent.a.new"))
        self.assertIn(error, self.client().ask("PATCH", "/1.0/instances/a1", devices).json["error"])
        self.assertEqual(kind_of(parent), "veth")
        self.stop("a1")
        self.client().done("PATCH", "/1.0/instances/a1", devices)
        self.assertIn(error, self.change("a1", "start"))
        self.assertEqual(kind_of(parent), "veth")

    def test_hot_plugged_physical_nic_returns_to_the_host_on_stop(self) -> None:
        parent, other = self.name(), self.name()
        subprocess.run(["ip", "link", "add", parent, "type", "veth", "peer", "name", other], check=True)
        nic = {"type": "nic", "nictype": "physical", "parent": parent, "name": "lan"}
        first = self.launch("a1")
        self.client().done("PATCH", "/1.0/instances/a1", {"devices": {"a": nic}})
        self.assertEqual(kind_of(parent), "none")
        self.run_in("a1", "reboot", "-f")
        wait_for(lambda: self.wait_running("a1") != first)
        wait_for(lambda: "lan" in self.run_in("a1", "ls", "/sys/class/net").split())
        self.stop("a1")
        self.assertEqual(kind_of(parent), "veth")
        self.assertIsNone(self.change("a1", "start"))
        self.stop("a1")
        self.assertEqual(kind_of(parent), "veth")


if __name__ == "__main__":
    unittest.main()
