"""Provides servers whose second interface leads to a router. The router has its own namespace, and another host behind it."""
import socket
import threading
import time

from hosts import Host, Hosts, run
from hosts_case import HostsTest
from loopback import wait_for

ROUTER, ROUTER_6 = "172.31.9.1", "fd00:9::1"
REMOTE, REMOTE_6 = "203.0.113.2", "2001:db8:ffff::2"
UPLINK = "/1.0/networks/UPLINK"
UPLINK_CONFIG = {"ipv4.gateway": f"{ROUTER}/24", "ipv6.gateway": f"{ROUTER_6}/64", "ipv4.ovn.ranges": "172.31.9.10-172.31.9.19",
                 "ipv4.routes": "198.51.100.0/24", "ipv6.routes": "2001:db8:1::/48", "dns.nameservers": REMOTE}
ETH_P_ALL = 3


class HostWithUplink(Host):
    """A test server whose interface eth1 is down and has no address, like an unused port of a real server."""

    def boot(self):
        super().boot()
        if self.number == 1 and "ext" not in run("ip", "-br", "link").split():
            run("ip", "link", "add", "ext", "up", "type", "bridge")
        run("ip", "link", "add", f"ext.{self.number}", "master", "ext", "up", "type", "veth", "peer", "name", "eth1", "netns", str(self.init))
        return self


class AnswerWatch:
    """Asks every member for an address by ARP, 50 times a second, and records which members answer.

    The requests bypass the switch, so a member is also heard if the switch has learned that the address is elsewhere."""

    def __init__(self, outside, hosts, address):
        self.ports, self.address = {f"ext.{host.number}": host.name for host in hosts}, socket.inet_aton(address)
        self.socket = outside.open_socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ETH_P_ALL))
        self.socket.settimeout(0.02)
        self.holders, self.is_done = [], False  # each change of the answering member adds an entry
        self.thread = threading.Thread(target=self.watch)

    def watch(self):
        own = bytes.fromhex("020000000099")
        request = b"\xff" * 6 + own + bytes.fromhex("08060001080006040001") + own + socket.inet_aton("172.31.9.99") + bytes(6) + self.address
        due = 0
        while not self.is_done:
            for port in self.ports if time.monotonic() > due else ():
                due = time.monotonic() + 0.02
                try:
                    self.socket.sendto(request, (port, 0))
                except OSError:
                    continue  # the server is off
            try:
                frame, (port, _, direction, *_) = self.socket.recvfrom(100)
            except TimeoutError:
                continue
            is_answer = direction != socket.PACKET_OUTGOING and frame[12:14] == b"\x08\x06" and frame[28:32] == self.address
            if is_answer and port in self.ports and self.holders[-1:] != [self.ports[port]]:
                self.holders.append(self.ports[port])

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.is_done = True
        self.thread.join()
        self.socket.close()


class UplinkTest(HostsTest):
    host_count = 3

    @classmethod
    def setUpClass(cls):
        cls.cluster = Hosts(cls.host_count, host_type=HostWithUplink)
        cls.addClassCleanup(cls.cluster.close)
        cls.outside, cls.n1, cls.members = cls.cluster.outside, cls.cluster[0], list(cls.cluster.members)
        cls.router, cls.remote = cls.cluster.add_host(), cls.cluster.add_host(Host)
        cls.remote.name = "remote"
        run("ip", "link", "add", "far", "netns", str(cls.router.init), "type", "veth", "peer", "name", "far", "netns", str(cls.remote.init))
        cls.router.run("sysctl", "-q", "net.ipv4.ip_forward=1", "net.ipv6.conf.all.forwarding=1")
        cls.router.run("ip", "-batch", "-", text=f"""link set eth1 up
            link set far up
            addr add {ROUTER}/24 dev eth1
            addr add {ROUTER_6}/64 dev eth1 nodad
            addr add 203.0.113.1/24 dev far
            addr add 2001:db8:ffff::1/64 dev far nodad
            route add 198.51.100.0/24 dev eth1
            route add 2001:db8:1::/48 dev eth1\n""")
        cls.remote.run("ip", "-batch", "-", text=f"""link set far up
            addr add {REMOTE}/24 dev far
            addr add {REMOTE_6}/64 dev far nodad
            route replace default via 203.0.113.1
            route add ::/0 via 2001:db8:ffff::1\n""")
        cls.remote.serve(80)
        cls.remote.run("dnsmasq", "--conf-file=/dev/null", "--pid-file=", "--no-resolv", f"--address=/remote.example/{REMOTE}")
        wait_for(lambda: cls.n1.status()["voters"] == cls.host_count, 60)

    def uplink(self, config=None):
        self.router.run("ip", "neigh", "flush", "dev", "eth1")  # the uplink of an earlier test had another MAC address
        for host in self.members:
            self.api.done("POST", f"/1.0/networks?target={host.name}", {"name": "UPLINK", "type": "physical", "config": {"parent": "eth1"}})
        return self.create("/1.0/networks", {"name": "UPLINK", "type": "physical", "config": {**UPLINK_CONFIG, **(config or {})}})

    def configure(self, url, config):
        self.api.done("PATCH", url, {"config": config})

    def set_chassis(self, *hosts):
        for host in sorted(self.members, key=lambda host: host not in hosts):
            url = f"/1.0/cluster/members/{host.name}"
            shown = self.api.get(url).metadata
            self.api.done("PUT", url, {**shown, "roles": [role for role in shown["roles"] if role != "ovn-chassis"] + ["ovn-chassis"] * (host in hosts)})
        if hosts:
            self.addCleanup(self.set_chassis)

    def state(self, network="lan"):
        return self.api.get(f"/1.0/networks/{network}/state").metadata["ovn"]

    def gateway(self):
        return wait_for(lambda: next((host for host in self.members if host.name == self.state()["chassis"]), None), 30)

    def assert_refused(self, text, method, url, body=None, client=None):
        response = (client or self.api).ask(method, url, body)
        self.assertIn(text, response.json["error"], response.json)


def address6(container):
    return wait_for(lambda: next((address for address in container.addresses("scope", "global", "-tentative") if ":" in address), None), 30, 0.1)
