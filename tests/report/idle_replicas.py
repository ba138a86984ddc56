"""Measures what idle protected containers cost their member."""
import os
import time
from pathlib import Path

from report_cluster import ReportCluster
from report_tables import medians, table

COUNT = 100
WINDOW_S = 60  # includes one sample of the usage history


def counters(cluster):
    """Returns the processor time of the daemons of n3 and n2 with their helpers, and the write requests to all pools."""
    ticks = [sum(map(int, Path(f"/proc/{host.pid}/stat").read_text().rsplit(")", 1)[1].split()[11:15])) for host in (cluster[2], cluster[1])]
    disks = [file.parents[1] for file in Path("/sys/block").glob("loop*/loop/backing_file") if cluster.folder in file.read_text()]
    assert len(disks) == 3, disks
    return [100 * one / os.sysconf("SC_CLK_TCK") / WINDOW_S for one in ticks] + [sum(int((disk / "stat").read_text().split()[4]) for disk in disks)]


def idle_cost(cluster, runs):
    def window():
        before = counters(cluster)
        time.sleep(WINDOW_S)
        return [after - was for after, was in zip(counters(cluster), before)]
    time.sleep(10)
    os.sync()
    return medians(runs, window)


def measure(runs):
    with ReportCluster(3) as cluster:
        cluster.use_btrfs()
        empty = idle_cost(cluster, runs)
        cluster.launch_many(COUNT)
        cluster.protect(COUNT)
        full = idle_cost(cluster, runs)
        assert max(one["age_ms"] for one in cluster.complete_replicas()) < 3000, "the replicas are not being confirmed"
    costs = {"limit: no containers": empty, f"{COUNT} idle protected containers": full, "difference": [a - b for a, b in zip(full, empty)]}
    rows = [[title, f"{owner:.2f} %", f"{other:.2f} %", f"{writes:.0f}"] for title, (owner, other, writes) in costs.items()]
    return table(["", "share of a core on their member", "on a member with half of the replicas", "writes to the pools in a minute"], rows)
