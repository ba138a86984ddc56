"""Boots a server with many containers, without a network and on an overlay network."""
import contextlib
import os
import time

from hosts import DHCP_SCRIPT
from loopback import wait_for
from report_cluster import ReportCluster
from report_tables import medians, table

COUNT = 300
MAIN = "[ ! -e /sys/class/net/eth0 ] || udhcpc -f -q -i eth0 -s /lease >/dev/null 2>&1 || exit\necho >/ready"


def boot(cluster, names):
    """Returns the seconds from the start of the daemon until every container runs and has its address."""
    host = cluster[2]
    host.power_off()
    time.sleep(8)  # the kernel is still removing namespaces
    began = time.time()
    host.power_on()

    def ready_after(name):
        with contextlib.suppress(OSError):
            return max(0, os.stat(f"{host.root}{host.dir}/containers/{name}/rootfs/ready").st_mtime - began)
    return [max(wait_for(lambda: ready_after(name), 300, 0.2) for name in names)]


def measure(runs):
    times = []
    for has_network in (False, True):
        with ReportCluster(3) as cluster:
            cluster.wait_voters(3)
            cluster.add_image("client", {"main": MAIN, "lease": DHCP_SCRIPT})
            if has_network:
                cluster.api.done("POST", "/1.0/networks", {"name": "lan", "type": "ovn", "config": {"ipv4.address": "10.90.0.1/16"}})
                cluster.change_profile(devices={"eth0": {"type": "nic", "network": "lan", "name": "eth0"}})
            names = cluster.launch_many(COUNT, "client")
            times += medians(runs, lambda: boot(cluster, names))
    return table(["containers", "on an overlay network, until all have their addresses", "limit: without a network", "ratio"],
                 [[COUNT, f"{times[1]:.1f} s", f"{times[0]:.1f} s", f"{times[1] / times[0]:.1f}"]])
