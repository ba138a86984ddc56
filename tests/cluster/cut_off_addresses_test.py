"""Tests that a member which is cut off from the cluster, but not from the LAN, gives up its shared addresses and routes."""
import contextlib
import os
import signal
import time
import unittest

from bgp_peer import BgpPeer, speaker_config
from hosts import LINK, OUTSIDE
from hosts_case import HostsTest
from loopback import wait_for

LAN = "10.78.7"
SHARED = f"{LAN}.100"
MULTI_EXIT_DISCRIMINATOR = 4
DROP_MEMBERS = f"""table ip cut {{
  chain input {{ type filter hook input priority -10; ip saddr {LINK}.1-{LINK}.3 iifname eth0 drop; }}
  chain output {{ type filter hook output priority -10; ip daddr {LINK}.1-{LINK}.3 oifname eth0 drop; }}; }}"""


class CutOff(HostsTest):
    """The forward at SHARED leads to the container `web`, which runs on `self.owner`. `self.holder` is another member, and has the address."""
    host_count = 3

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster.wait_voters(3)
        cls.cluster.add_link("lan", f"{LAN}.254/24")
        for host in cls.cluster.hosts:
            host.connect("lan", "eth1", f"{LAN}.{host.number}/24")

    def setUp(self):
        self.overlay()
        url = self.forward("lan", SHARED)
        self.holder = self.await_single_holder()
        self.owner = next(host for host in self.cluster.hosts if host is not self.holder)
        self.web = self.launch("web", self.owner, "lan", ports=[80])
        self.api.done("PATCH", url, {"config": {"target_address": self.web.address}})
        self.eventually(self.served, "web")
        self.assertEqual(self.holders(), [self.holder])

    def holders(self):
        return [host for host in self.cluster.hosts if SHARED in host.addresses()]

    def await_single_holder(self):
        return wait_for(lambda: len(found := self.holders()) == 1 and found[0], 60, 0.5)

    def served(self):
        return self.outside.reaches(SHARED, 80)

    def configure(self, config):
        self.api.done("PATCH", "/1.0", {"config": config})

    @contextlib.contextmanager
    def cut_off(self, *hosts):
        for host in hosts:
            host.run("nft", DROP_MEMBERS)
        try:
            yield
        finally:
            for host in hosts:
                host.run("nft", "delete table ip cut")
            wait_for(lambda: all(host.unix(10).get("/1.0/networks").status == 200 for host in self.cluster.hosts), 90, 0.5)
            self.eventually(self.cluster.online, {"n1", "n2", "n3"}, 90)

    def test_guard_releases_the_address_of_a_fenced_member_whose_daemon_hangs(self):
        self.configure({"cluster.healing_threshold": "10"})
        self.addCleanup(self.configure, {"cluster.healing_threshold": ""})
        wait_for(lambda: os.path.exists(f"{self.holder.dir}/guard"), 30)
        time.sleep(5)  # for the first lease
        with self.cut_off(self.holder):
            os.kill(self.holder.pid, signal.SIGSTOP)
            try:
                self.eventually(lambda: (self.holder in self.holders(), self.served()), (False, "web"), 60)
            finally:
                os.kill(self.holder.pid, signal.SIGCONT)
            time.sleep(7)  # two runs of the job that would start keepalived again
            self.assertEqual(self.holder.processes("keepalived"), [])
        self.eventually(lambda: bool(self.holder.processes("keepalived")), True)

    def test_without_failover_the_address_goes_to_a_member_that_reaches_the_target(self):
        with self.cut_off(self.holder):
            self.eventually(lambda: (self.holder in self.holders(), self.served()), (False, "web"), 60)

    def test_without_any_quorum_the_address_goes_to_the_member_with_the_target(self):
        with self.cut_off(*self.cluster.hosts):
            self.eventually(lambda: (self.holders(), self.served()), ([self.owner], "web"), 60)

    def test_routes_of_a_cut_off_member_lose_their_preference(self):
        peer = BgpPeer(self.cluster.folder, OUTSIDE, [host.host_address for host in self.cluster.hosts])
        self.addCleanup(peer.close)
        for host in self.cluster.hosts:
            self.api.done("PATCH", f"/1.0?target={host.name}", speaker_config(host))
        self.bridge(peer.keys)
        self.forward("lan", "198.51.100.1", target=self.web.address)

        def preferred():
            paths = peer.paths().get("198.51.100.1/32", [])
            return len(paths), {path["neighbor-ip"] for path in paths if all(one["type"] != MULTI_EXIT_DISCRIMINATOR for one in path["attrs"])}

        everybody = {host.host_address for host in self.cluster.hosts}
        self.eventually(preferred, (3, everybody), 60)
        with self.cut_off(self.holder):
            self.eventually(preferred, (3, everybody - {self.holder.host_address}), 60)
        self.eventually(preferred, (3, everybody), 60)


if __name__ == "__main__":
    unittest.main()
