"""Cuts the power of a server whose containers all write."""
import os
import time

from hosts import in_parallel
from loopback import wait_for
from report_cluster import THRESHOLD_S, ReportCluster
from report_tables import medians, seconds, table

WRITER = "[ -e /log ] || while sleep 1; do echo line >>/log; done"  # the file is left alone after the failover


def fail_over(count):
    with ReportCluster(3) as cluster:
        cluster.use_btrfs()
        cluster.add_image("writer", {"main": WRITER})
        names = cluster.launch_many(count, "writer")
        cluster.protect(count)
        time.sleep(5)
        oldest_ms = 0
        for _ in range(7):
            time.sleep(1.3)
            oldest_ms = max(oldest_ms, *(one["age_ms"] for one in cluster.complete_replicas()))
        api, cut = cluster.api, time.time()
        cluster[2].power_off()
        locations = {}

        def runs_elsewhere(name):
            found = api.done("GET", f"/1.0/instances/{name}")
            locations[name] = next(host for host in cluster.hosts if host.name == found["location"])
            return found["status"] == "Running" and found["location"] != "n3"
        time.sleep(max(0, cut + THRESHOLD_S - 0.5 - time.time()))
        for name in names:
            wait_for(lambda: runs_elsewhere(name), 300, 0.03)
        beyond_threshold = time.time() - cut - THRESHOLD_S
        lost = cut - min(os.stat(f"{host.root}/proc/{cluster.container(name).pid}/root/log").st_mtime for name, host in locations.items())

        def change_all(action):
            in_parallel(lambda name: locations[name].unix(300).done("PUT", f"/1.0/instances/{name}/state", {"action": action, "force": True}), names)
        cluster.change_profile(config={"cluster.replicas": "0"})  # no sync may slow down the limit
        change_all("stop")
        time.sleep(3)
        plain = seconds(lambda: change_all("start"))
        return beyond_threshold, plain, beyond_threshold / plain, oldest_ms / 1000, lost


def measure(runs):
    rows = []
    for count in (10, 100, 300):
        took, plain, ratio, oldest, lost = medians(runs, lambda: fail_over(count))
        rows.append([count, f"{took:.2f} s", f"{plain:.2f} s", f"{ratio:.1f}", f"{oldest:.1f} s", f"{lost:.1f} s"])
    return table(["containers", "the last one runs, after the threshold", "limit: a plain start of all", "ratio",
                  "oldest replica (limit: 1 s)", "most data lost (limit: 2 s)"], rows)
