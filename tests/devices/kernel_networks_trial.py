"""Tests VLANs, ipvlan, bonds, GRE and traffic control, which need modules of Debian's kernel.

The guest's interface "up0" leads to the namespace "lan", which has the address 10.0.N.1 in VLAN N, and 10.0.0.1 without a tag."""
import json
import tempfile
import unittest
from pathlib import Path

from loopback import upload_image
from rigs import RARE_HEARTBEATS, TIMEOUT_S, GuestRig
from storage_guests import ResettableGuest, enter_guest_network, guest_image

LAN = """echo root:1000000:1000000000 | tee /etc/subuid >/etc/subgid
ip netns add lan
ip link add up0 up type veth peer name eth0 netns lan
{ echo link set eth0 up; echo addr add 10.0.0.1/24 dev eth0; echo addr add fd00::1/64 dev eth0 nodad
  for n in 10 11 12 13 14; do echo link add v$n up link eth0 type vlan id $n; echo addr add 10.0.$n.1/24 dev v$n; done; } | ip -n lan -batch -"""
PING = "busybox ping -c1 -w60"
CONTAINER = "/1.0/instances/c1"


class SingleMember(GuestRig):
    def __init__(self, guest):
        self.guest, self.run, self.boot_script = guest, guest.run, LAN
        self.prepare_boot()
        self.start("n1", arguments="--bootstrap")


class KernelNetworks(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        enter_guest_network()
        directory = cls.enterClassContext(tempfile.TemporaryDirectory(dir="/var/tmp"))
        cls.guest = cls.enterClassContext(ResettableGuest(guest_image(), Path(directory), GuestRig.programs))
        cls.rig = SingleMember(cls.guest)
        cls.done("PATCH", "/1.0", RARE_HEARTBEATS)
        upload_image(cls.rig.api(), directory)
        cls.done("POST", "/1.0/instances", {"name": "c1", "start": True, "source": {"type": "image", "alias": "tiny"}})

    @classmethod
    def done(cls, *request):
        return cls.rig.api().done(*request, timeout_s=TIMEOUT_S)

    def tearDown(self):
        self.plug()

    def network(self, name, kind, config, own=None):
        self.done("POST", "/1.0/networks?target=n1", {"name": name, "type": kind, "config": own or {}})
        self.addCleanup(self.done, "DELETE", f"/1.0/networks/{name}")
        self.done("POST", "/1.0/networks", {"name": name, "type": kind, "config": config})

    def plug(self, **nics):
        self.done("PUT", CONTAINER, {**self.done("GET", CONTAINER), "devices": {name: {"type": "nic", "name": name, **nic} for name, nic in nics.items()}})

    def inside(self, script):
        return self.guest.run(f"nsenter -n -t {self.done('GET', f'{CONTAINER}/state')['pid']} sh -ec '{script}'")

    def check_before_and_after_restart(self, script):
        self.inside(script)
        self.done("PUT", f"{CONTAINER}/state", {"action": "restart", "force": True})
        self.inside(script)

    def test_macvlan_and_physical_nics_create_or_find_their_vlan(self):
        self.guest.run("ip link add eleven link up0 type vlan id 11; ip link add thirteen link up0 type vlan id 13")
        self.plug(**{f"v{vlan}": {"nictype": kind, "parent": "up0", "vlan": str(vlan)}
                     for vlan, kind in ((10, "macvlan"), (11, "macvlan"), (12, "physical"), (13, "physical"))})
        self.check_before_and_after_restart(f"for n in 10 11 12 13; do ip addr add 10.0.$n.2/24 dev v$n; {PING} 10.0.$n.1; done")
        self.plug()
        self.assertEqual(self.done("GET", "/1.0/networks/thirteen/state")["vlan"], {"lower_device": "up0", "vid": 13})
        self.assertNotIn("up0.12", self.guest.run("ip link"))

    def test_a_routed_nic_joins_its_vrf(self):
        self.guest.run("ip link add blue up type vrf table 77")
        self.plug(eth0={"nictype": "routed", "vrf": "blue", "ipv4.address": "192.0.2.1", "ipv6.address": "fd42::1", "ipv4.routes": "198.51.100.0/24",
                        "ipv6.routes": "fd43::/64"})
        self.check_before_and_after_restart(f"{PING} 169.254.0.1")
        self.assertIn("198.51.100.0/24 via 192.0.2.1", self.guest.run("ip route show vrf blue"))
        self.assertNotIn("192.0.2.1", self.guest.run("ip route"))

    def test_a_nested_nic_reaches_its_network_through_a_vlan_of_its_parent(self):
        for name, subnet in (("outer", 7), ("inner", 8)):
            self.network(name, "ovn", {"ipv4.address": f"10.{subnet}.0.1/24", "ipv4.nat": "true"})
        nested = lambda network, vlan: {"network": network, "name": "", "nested": "eth0", "vlan": str(vlan), "hwaddr": f"02:00:00:00:00:0{vlan}"}
        self.plug(eth0={"network": "outer"}, a={**nested("outer", 7), "ipv4.address": "10.7.0.9"}, b={**nested("inner", 8), "ipv4.address": "10.8.0.9"})
        self.check_before_and_after_restart(
            "for n in 7 8; do ip link add v$n up address 02:00:00:00:00:0$n link eth0 type vlan id $n; "
            "busybox udhcpc -i v$n -nq -t30 -s /bin/true 2>&1 | grep 10.$n.0.9; ip addr add 10.$n.0.9/24 dev v$n; "
            "busybox ping -c5 -w60 10.$n.0.1; done")
        self.plug(eth0={"network": "outer"})
        self.inside("for n in $(seq 30); do busybox ping -c1 -w2 10.8.0.1 || exit 0; sleep 1; done; false")

    def test_gvrp_registers_the_vlans_of_nics_and_networks(self):
        self.network("mv", "macvlan", {"vlan": "21", "gvrp": "true"}, {"parent": "up0"})
        self.guest.run("ip netns exec lan nft 'table netdev t { chain c { type filter hook ingress device eth0 priority 0; "
                       "ether daddr 01:80:c2:00:00:21 counter; }; }'")
        self.plug(eth0={"nictype": "macvlan", "parent": "up0", "vlan": "20", "gvrp": "true"}, eth1={"network": "mv"})
        self.guest.run("for n in 20 21; do ip -d link show up0.$n | grep GVRP; done")
        self.guest.run("for n in $(seq 30); do ip netns exec lan nft list ruleset | grep 'packets [1-9]' && exit; sleep 1; done; false")
        self.assertEqual(self.done("GET", "/1.0/networks/mv/state")["vlan"], {"lower_device": "up0", "vid": 21})

    def test_bridged_nics_join_untagged_and_tagged_vlans(self):
        self.network("br0", "bridge", {"ipv4.address": "none"})
        self.plug(eth0={"network": "br0", "vlan": "5"}, eth1={"network": "br0", "vlan": "none", "vlan.tagged": "4-5,9"},
                  eth2={"network": "br0", "vlan.tagged": "7"})
        self.check_before_and_after_restart("ip link add b5 up link eth1 type vlan id 5; ip addr add 10.5.0.1/24 dev b5; "
                                            "busybox arping -D -w30 -I eth0 10.5.0.1 | grep reply")
        ports = [[(vlan["vlan"], "flags" in vlan) for vlan in port["vlans"]] for port in json.loads(self.guest.run("bridge -j vlan show"))
                 if port["ifname"].startswith("veth")]
        self.assertCountEqual(ports, [[(5, True)], [(4, False), (5, False), (9, False)], [(1, True), (7, False)]])

    def test_a_bridge_creates_and_deletes_its_vlan_and_gre_ports(self):
        self.guest.run("ip -n lan link add far up type gretap remote 10.0.0.9; ip -n lan addr add fd00:14::1/64 dev far nodad; ip addr add 10.0.0.9/24 dev up0")
        self.network("br1", "bridge", {"ipv4.address": "10.0.14.2/24", "ipv6.address": "fd00:14::2/64", "tunnel.g.protocol": "gre",
                                       "tunnel.g.remote": "10.0.0.1"}, {"bridge.external_interfaces": "ext14/up0/14", "tunnel.g.local": "10.0.0.9"})
        self.guest.run(f"{PING} fd00:14::1")
        self.done("PATCH", "/1.0/networks/br1", {"config": {"tunnel.g.protocol": ""}})
        self.guest.run(f"{PING} 10.0.14.1; ip addr del 10.0.0.9/24 dev up0")
        self.done("PATCH", "/1.0/networks/br1?target=n1", {"config": {"bridge.external_interfaces": ""}})
        self.assertNotRegex(self.guest.run("ip link"), "ext14|br1-g")

    def test_state_describes_bonds_and_bridges(self):
        self.guest.run("ip link add b0 type bridge stp_state 1; ip link add bond1 master b0 type bond mode balance-xor miimon 100 updelay 200 "
                       "downdelay 300 xmit_hash_policy layer3+4; ip link add d0 master bond1 type veth")
        self.assertEqual(self.done("GET", "/1.0/networks/bond1/state")["bond"], {
            "mode": "balance-xor", "transmit_policy": "layer3+4", "up_delay": 200, "down_delay": 300, "mii_frequency": 100, "mii_state": "down",
            "lower_devices": ["d0"]})
        bridge = self.done("GET", "/1.0/networks/b0/state")["bridge"]
        self.assertEqual((bridge["stp"], bridge["vlan_default"], bridge["upper_devices"]), (True, 1, ["bond1"]))

    def test_ipvlan_l3s_uses_its_gateways_and_tables(self):
        self.guest.run("ip addr add 10.0.0.8/24 dev up0; ip addr add fd00::8/64 dev up0 nodad")
        self.addCleanup(self.guest.run, "ip addr flush dev up0 scope global")
        ipvlan = {"nictype": "ipvlan", "parent": "up0"}
        self.plug(eth0={**ipvlan, "ipv4.address": "10.0.0.20,10.0.0.21", "ipv6.address": "fd00::20", "ipv4.host_table": "100", "ipv6.host_table": "101"},
                  eth1={**ipvlan, "ipv4.address": "10.0.0.22", "ipv4.gateway": "none"})
        self.check_before_and_after_restart(f"{PING} -I 10.0.0.21 10.0.0.1; {PING} fd00::1")
        self.assertEqual([route["dev"] for route in json.loads(self.inside("ip -j route show default"))], ["eth0"])
        self.guest.run("ip route show table 100 | grep 10.0.0.21; ip -6 route show table 101 | grep fd00::20")
        self.done("PUT", f"{CONTAINER}/state", {"action": "stop", "force": True})
        self.addCleanup(self.done, "PUT", f"{CONTAINER}/state", {"action": "start"})
        self.assertNotRegex(self.guest.run("ip route show table all; ip neigh show proxy"), r"(10\.0\.0\.|fd00::)2\d ")

    def test_ipvlan_l2_has_subnets_and_gateways(self):
        self.plug(eth0={"nictype": "ipvlan", "parent": "up0", "mode": "l2", "ipv4.address": "10.0.0.30,10.9.0.1/16", "ipv4.gateway": "10.0.0.1",
                        "ipv6.address": "fd00::30", "ipv6.gateway": "fd00::1"})
        self.check_before_and_after_restart(f"{PING} 10.0.10.1; {PING} fd00::1; ip -6 route | grep default.via.fd00::1")
        self.assertIn("10.0.0.30/24 10.9.0.1/16 fd00::30/64", self.inside("ip -br addr show eth0"))

    def test_queuing_discipline_is_at_the_root_or_below_the_limit(self):
        for keys, kinds in (({"queue.discipline": "fq_codel"}, ["fq_codel"]), ({"queue.discipline": "sfq", "limits.ingress": "1Mbit"}, ["tbf", "sfq"]),
                            ({}, ["noqueue"])):
            self.plug(eth0={"nictype": "routed", "ipv4.address": "192.0.2.1", "host_name": "queued", **keys})
            self.assertEqual([qdisc["kind"] for qdisc in json.loads(self.guest.run("tc -j qdisc show dev queued"))], kinds)

    def test_a_bucket_admits_traffic_above_the_limit_at_the_burst_rate(self):
        for direction in ("ingress", "egress"):
            for keys, passes in (({}, False), ({".bucket": "8Mbit", ".burst": "1Gbit"}, True), ({".bucket": "8Mbit", ".burst": "48kbit"}, False)):
                limits = {f"limits.{direction}{suffix}": value for suffix, value in {"": "40kbit", **keys}.items()}
                self.plug(eth0={"nictype": "routed", "ipv4.address": "192.0.2.1", **limits})
                report = self.inside("busybox ping -q -c20 -i0.05 -W5 -s20000 169.254.0.1 || true")
                self.assertEqual(" 20 packets received" in report, passes, (limits, report))

    def test_limits_of_an_overlay_nic_drop_excess_traffic(self):
        self.network("ov", "ovn", {"ipv4.address": "10.7.0.1/24", "ipv4.nat": "true", "ipv6.address": "none"})
        for key in ("limits.ingress", "limits.egress", "limits.max", "user.unlimited"):
            self.plug(eth0={"network": "ov", "ipv4.address": "10.7.0.2", key: "8kbit"})
            report = self.inside("ip addr replace 10.7.0.2/24 dev eth0; busybox ping -q -c10 -i0.1 -W2 -s20000 10.7.0.1")
            self.assertEqual("10 packets received" in report, key == "user.unlimited", (key, report))
