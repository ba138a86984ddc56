"""Kills the leader of a small and of a large cluster repeatedly."""
import statistics
import sys
import time

from loopback import ROOT, Cluster
from report_tables import seconds, table

sys.path.append(f"{ROOT}/tools/bench")
import members  # noqa: E402

KILLS = 20


def kill_leader(cluster):
    """Returns the seconds from the kill until a write through another member has succeeded."""
    time.sleep(1)
    leader, asked = cluster.leader(), members.last_follower(cluster)
    took = seconds(lambda: (leader.kill(), members.write(asked)))
    print(f"  {len(cluster.members)} members: {took:.2f} s", flush=True)
    cluster.restart(leader)
    members.wait_converged(cluster)
    return took


def measure(_runs):
    rows = []
    with Cluster(3) as cluster:
        cluster.wait_voters(3)
        for title, count in (("limit: 3 members", 3), ("100 members", 100)):
            members.grow(cluster, count)
            members.wait_converged(cluster)
            times = [kill_leader(cluster) for _ in range(KILLS)]
            rows.append([title, f"{statistics.median(times):.2f} s", f"{max(times):.2f} s"])
    return table([f"until the next write, in {KILLS} kills", "median", "worst"], rows)
