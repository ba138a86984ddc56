"""Runs VMs with vhost-net and huge pages on members that are guests with Debian's kernel. The VM's boot ROM sends the packets."""
import unittest
from pathlib import Path

import counter_vm
from guest import TIMEOUT_S
from guest_cluster import GuestCluster
from loopback import wait_for
from storage_guests import enter_guest_network, guest_image

V1 = "/1.0/instances/v1"


class FastPaths(unittest.TestCase):
    def done(self, method, url, body=None, **options):
        return self.cluster.api().done(method, url, body, timeout_s=TIMEOUT_S, **options)

    def test_vhost_net_carries_packets_and_huge_pages_are_taken_from_the_reserve(self):
        image = guest_image()
        enter_guest_network()
        self.cluster = self.enterContext(GuestCluster({**counter_vm.qemu_files(), "/usr/lib/ipxe/qemu": Path("/usr/lib/ipxe/qemu")}, image))
        n2 = self.cluster.guests["n2"]
        n2.run("modprobe -a tun vhost_net")
        self.done("PATCH", "/1.0", {"config": {"cluster.election_timeout": "2400"}})  # the start of a VM stalls an emulated member for seconds
        self.done("POST", "/1.0/instances?target=n2", {
            "name": "v1", "type": "virtual-machine", "source": {"type": "none"},
            "config": {**counter_vm.CONFIG, "limits.memory": "64MiB", "limits.memory.hugepages": "true", "migration.stateful": "true"},
            "devices": {"root": {"type": "disk", "path": "/", "pool": "default", "size": "16MiB"},
                        "eth0": {"type": "nic", "nictype": "p2p", "host_name": "guest0", "boot.priority": "9"}}})
        with self.assertRaisesRegex(AssertionError, "needs 32 huge pages of 2 MiB, and 0 are free"):
            self.done("PUT", f"{V1}/state", {"action": "start"})
        n2.run("echo 3 >/proc/sys/vm/drop_caches; echo 33 >/proc/sys/vm/nr_hugepages")
        self.done("PUT", f"{V1}/state", {"action": "start"})
        self.assertEqual(n2.run("cat /sys/kernel/mm/hugepages/hugepages-2048kB/free_hugepages"), "1")
        self.done("PUT", f"{V1}/state", {"action": "stop", "force": True})
        self.done("PATCH", V1, {"config": {"limits.memory.hugepages": "false"}})
        self.done("PUT", f"{V1}/state", {"action": "start"})
        wait_for(lambda: n2.run("cat /sys/class/net/guest0/statistics/rx_packets") != "0", 300, 1)
        self.assertEqual(n2.run("cat /proc/[0-9]*/task/*/comm 2>/dev/null | grep -c ^vhost-"), "2")
        self.assertNotIn("falling back", n2.run("cat /srv/data/containers/v1/machine/qemu.log"))
        self.assertEqual(self.done("GET", f"{V1}/state")["hardware"]["devices"]["eth0"]["engine"], "vhost-net")
        self.done("POST", f"{V1}?target=n1", {"migration": True, "live": True})
        self.assertEqual(self.done("GET", V1)["location"], "n1")
        self.done("PUT", f"{V1}/state", {"action": "stop", "force": True})
