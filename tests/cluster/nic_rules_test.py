"""Tests that the NICs and proxy devices of running instances follow their configuration, and that no shell script is involved."""
import glob
import os
import socket
import struct

from clients import run_in
from hosts import LINK, OUTSIDE, Container
from hosts_case import HostsTest
from loopback import wait_for

FILTERED = {"ipv4.address": "10.20.0.10", "security.ipv4_filtering": "true"}
PEER = {"ipv4.address": "10.20.0.11"}  # a dynamic lease could be the address that a test spoofs
EXPERIMENTAL_ETHER_TYPE = 0x88b5


def link_of(namespace, name="eth0"):
    return namespace.ip("link", "show", "dev", name)[0]


class NicRules(HostsTest):
    def chains(self):
        return sorted(line.split()[1] for line in self.n1.run("nft", "list", "chains", "bridge").splitlines() if ".a." in line or "nic/" in line)

    def frame_arrives(self, sender, receiver, ether_type, payload):
        """Sends a raw frame to the receiver's MAC address."""
        macs = b"".join(bytes.fromhex(link_of(one)["address"].replace(":", "")) for one in (receiver, sender))
        with receiver.open_socket(socket.AF_PACKET, socket.SOCK_RAW) as receiving, sender.open_socket(socket.AF_PACKET, socket.SOCK_RAW) as sending:
            receiving.bind(("eth0", ether_type))
            receiving.settimeout(1)
            sending.sendto(macs + struct.pack(">H", ether_type) + payload, ("eth0", 0))
            try:
                return bool(receiving.recv(2000))
            except TimeoutError:
                return False

    def test_filters_and_proxy_rules_are_restored_after_tampering_and_removed_on_stop(self):
        self.bridge()
        a, b = self.launch("a", self.n1, "br0", FILTERED, ports=[80]), self.launch("b", self.n1, "br0", PEER, ports=[80])
        a.set_devices(web={"type": "proxy", "nat": "true", "listen": f"tcp:{LINK}.1:8080", "connect": "tcp:10.20.0.10:80"})
        a.run("ip", "addr", "add", "10.20.0.99/24", "dev", "eth0")
        observe = lambda: (a.reaches(b.address, 80), a.reaches(b.address, 80, source=("10.20.0.99", 0)), self.outside.reaches(f"{LINK}.1", 8080))
        for damage in ("list tables", "flush ruleset", "flush chain bridge incus fwd.a.eth0", "insert rule bridge incus fwd.a.eth0 accept"):
            self.n1.run("nft", damage)
            self.eventually(observe, ("b", None, "a"))
        a.change_state("stop")
        self.assertEqual(self.chains(), [])
        self.assertNotIn("8080", self.n1.run("nft", "list", "ruleset"))

    def test_a_running_container_on_an_overlay_gets_its_new_fixed_address(self):
        self.overlay()
        a, b = self.launch("a", self.n1, "lan", ports=[80]), self.launch("b", self.n1, "lan")
        a.set_nic({"ipv4.address": "10.7.0.53"})
        self.eventually(a.lease, "10.7.0.53")
        self.eventually(lambda: b.reaches("10.7.0.53", 80), "a")

    def test_rules_stored_in_the_format_of_an_earlier_release_are_restored_after_a_flush(self):
        self.bridge()
        a = self.launch("a", self.n1, "br0", FILTERED, ports=[80])
        a.set_devices(web={"type": "proxy", "nat": "true", "listen": f"tcp:{LINK}.1:8080", "connect": "tcp:10.20.0.10:80"})
        self.n1.kill()
        for name, text in (("filter.eth0", "a.eth0"), ("forward.web", "\n")):
            path, = glob.glob(f"{self.n1.dir}/containers/i[0-9]*/{name}")
            with open(path, "w", encoding="ascii") as file:
                file.write(text)
        self.n1.run("nft", "flush", "ruleset")
        self.n1.start().wait_ready(60)
        self.eventually(lambda: (self.chains(), self.outside.reaches(f"{LINK}.1", 8080)), (["fwd.a.eth0", "in.a.eth0"], "a"))

    def test_a_virtual_machine_has_its_firewall_rules_restored_after_a_flush(self):
        """Also checks the VM's routes, the MTU of its tap, and the cleanup when the VM stops."""
        bridge = self.bridge()
        self.overlay()
        self.api.done("POST", "/1.0/instances", {
            "name": "a", "type": "virtual-machine", "source": {"type": "none"}, "config": {"limits.memory": "256MiB", "security.secureboot": "false"},
            "devices": {"eth0": {"type": "nic", "network": "br0", "host_name": "tap0", **FILTERED},
                        "eth1": {"type": "nic", "network": "lan", "ipv4.address": "10.7.0.10"},
                        "eth2": {"type": "nic", "nictype": "routed", "parent": "eth0", "ipv4.address": f"{LINK}.77"},
                        "web": {"type": "proxy", "nat": "true", "listen": f"tcp:{LINK}.1:8080", "connect": "tcp:10.20.0.10:80"}}})
        vm = Container(self.cluster, "a", "default")
        self.addCleanup(vm.delete)
        vm.change_state("start")
        routed = {route["dst"] for namespace in self.n1.namespaces() for route in namespace.ip("route")}
        self.assertLessEqual({"10.7.0.10", f"{LINK}.77"}, routed)
        observe = lambda: (self.chains(), "8080" in self.n1.run("nft", "list", "ruleset"), len(self.n1.ip("neigh", "show", "proxy")))
        for damage in ("list tables", "flush ruleset"):
            self.n1.run("nft", damage)
            self.eventually(observe, (["fwd.a.eth0", "in.a.eth0"], True, 1))
        for value, mtu in (("1300", 1300), ("", 1500)):
            self.api.done("PATCH", bridge, {"config": {"bridge.mtu": value}})
            self.eventually(lambda: link_of(self.n1, "tap0")["mtu"], mtu)
        vm.change_state("stop")
        self.assertEqual(observe(), ([], False, 0))

    def test_a_udp_flow_stops_when_its_proxy_device_is_removed(self):
        self.bridge()
        a = self.launch("a", self.n1, "br0", {"ipv4.address": "10.20.0.10"})
        a.serve(514, socket.SOCK_DGRAM)
        send = lambda: self.outside.reaches(f"{LINK}.1", 514, kind=socket.SOCK_DGRAM, source=(OUTSIDE, 40000))
        self.assertIsNone(send())
        a.set_devices(log={"type": "proxy", "nat": "true", "listen": f"udp:{LINK}.1:514", "connect": "udp:10.20.0.10:514"})
        self.eventually(send, "a")
        a.set_devices(log=None)
        self.assertIsNone(send())

    def test_an_ip_filter_drops_frames_of_unknown_ether_types(self):
        self.bridge({"ipv6.address": "fd42:20::1/64"})
        a, b = self.launch("a", self.n1, "br0", {"ipv4.address": "10.20.0.10"}), self.launch("b", self.n1, "br0")
        self.assertTrue(self.frame_arrives(a, b, EXPERIMENTAL_ETHER_TYPE, bytes(50)))
        a.set_nic({"security.ipv4_filtering": "true", "security.ipv6_filtering": "true", "ipv6.routes": "2001:db8:0:10::/60"})
        self.assertFalse(self.frame_arrives(a, b, EXPERIMENTAL_ETHER_TYPE, bytes(50)))

    def test_a_restricted_nic_with_acls_cannot_send_or_receive_with_a_spoofed_address(self):
        self.cluster.tenant("shop", {"features.networks": "false"})
        self.bridge({"ipv6.address": "fd42:20::1/64"})
        a = self.launch("a", self.n1, "br0", {"ipv4.address": "10.20.0.10", "ipv6.address": "fd42:20::10", **{
            f"security.acls.default.{direction}.action": "allow" for direction in ("ingress", "egress")}}, ports=[80], project="shop")
        b = self.launch("b", self.n1, "br0", PEER, ports=[80])
        for container, address in ((a, "fd42:20::10"), (b, "fd42:20::11")):
            container.run("ip", "addr", "add", f"{address}/64", "dev", "eth0", "nodad")
        a.run("ip", "addr", "add", "10.20.0.99/24", "dev", "eth0")
        self.eventually(lambda: (b.reaches(a.address, 80), b.reaches("fd42:20::10", 80), a.reaches(b.address, 80)), ("a", "a", "b"))
        self.assertIsNone(a.reaches(b.address, 80, source=("10.20.0.99", 0)))
        for sender, interface in ((b, "eth0"), (self.n1, "br0")):
            sender.run("ip", "neigh", "replace", "10.20.0.99", "lladdr", link_of(a)["address"], "dev", interface)
            with a.open_socket(socket.AF_INET, socket.SOCK_DGRAM) as receiving, sender.open_socket(socket.AF_INET, socket.SOCK_DGRAM) as sending:
                receiving.bind(("", 9000))
                receiving.settimeout(10)
                for address in ("10.20.0.99", a.address):
                    sending.sendto(address.encode(), (address, 9000))
                self.assertEqual(receiving.recv(100).decode(), a.address)

    def test_a_device_name_cannot_inject_an_nftables_command(self):
        self.bridge()
        a = self.launch("a", self.n1, "br0")
        name = "x;add table ip injected;add chain bridge incus y"
        a.set_devices(**{name: {"type": "nic", "network": "br0", "security.mac_filtering": "true"}})
        self.assertEqual(len(self.chains()), 2)
        self.assertNotIn("injected", self.n1.run("nft", "list", "tables"))
        a.set_devices(**{name: None})
        self.assertEqual(self.chains(), [])

    def test_a_new_network_mtu_is_applied_to_running_containers(self):
        for url, name, network, usual in ((self.bridge(), "a", "br0", 1500), (self.overlay(), "b", "lan", None)):
            container = self.launch(name, self.n1, network)
            self.api.done("PATCH", url, {"config": {"bridge.mtu": "1300"}})
            self.eventually(lambda: link_of(container)["mtu"], 1300)
            self.api.done("PATCH", url, {"config": {"bridge.mtu": "" if usual else "1400"}})
            self.eventually(lambda: link_of(container)["mtu"], usual or 1400)
            self.assertIn(container.address, container.addresses())

    def test_a_fixed_ipv6_address_on_the_overlay_is_configured_and_routed(self):
        self.overlay({"ipv6.address": "fd42:7::1/64"})
        a = self.launch("a", self.n1, "lan", {"ipv6.address": "fd42:7::a"})
        b = self.launch("b", self.n1, "lan", ports=[80])
        for address in ("fd42:7::b", "fd42:7::c"):
            b.set_nic({"ipv6.address": address})
            self.eventually(lambda: a.ask(address, 80), ["b", "fd42:7::a"])
        self.assertEqual({one for one in b.addresses("dev", "eth0") if not one.startswith("fe80")}, {b.address, "fd42:7::c"})
        for address in ("fd42:8::1", "fd42:7::1"):
            refused = self.api.ask("PATCH", b.url(), {"devices": {"eth0": {"type": "nic", "network": "lan", "ipv6.address": address}}})
            self.assertEqual(refused.status, 400, refused)

    def test_hooks_configure_nics_and_sysctls_again_when_a_container_reboots(self):
        """Also checks that the hook commands are fixed text without user input."""
        self.overlay()
        a = self.cluster.create("a", self.n1, {
            "eth0": {"type": "nic", "network": "lan", "name": "eth0"},
            "eth1": {"type": "nic", "nictype": "routed", "parent": "eth0", "name": "eth1", "ipv4.address": f"{LINK}.77"},
        }, config={"linux.sysctl.kernel.domainname": "hooked.test"})
        self.addCleanup(a.delete)
        a.change_state("start")
        first = a.find().pid
        directory = os.path.dirname(*glob.glob(f"{self.n1.dir}/containers/i[0-9]*/hook"))
        with open(f"{directory}/config", encoding="utf-8") as config:
            hooks = [line.split(" = ")[1].strip() for line in config if line.startswith("lxc.hook.")]
        request, reply = (f"'{directory}'/hook.{name}" for name in ("request", "reply"))
        call_server = f"</dev/null; if [ -p {request} ]; then code=; {{ echo $LXC_PID; read code; }} <{reply} >{request}; exit ${{code:-1}}; fi"
        self.assertCountEqual(hooks, [f"{call_server}; exec /proc/$PPID/exe hook start '{directory}'", f"/proc/$PPID/exe hook stop '{directory}'"])
        self.n1.run("kill", "-TERM", str(first))  # SIGTERM makes BusyBox's init reboot the container
        wait_for(lambda: a.find().pid != first, 60, 0.1)
        a.serve(80)
        self.eventually(lambda: self.outside.reaches(f"{LINK}.77", 80), "a")
        self.assertEqual(run_in(self.api, "a", "cat", "/proc/sys/kernel/domainname"), (0, "hooked.test\n"))
        self.assertTrue(a.lease().startswith("10.7.0."))
        a.change_state("stop")
        self.assertEqual(self.n1.ip("neigh", "show", "proxy"), [])
