"""Loses each of two servers and a witness, and cuts each link between them, five times over."""
import contextlib
import itertools
import time
import unittest

from lives import Watch, running
from loopback import wait_for
from resilience import WitnessCluster, await_running, launch_web, muster, shell, verdicts

THRESHOLD_S = 5


@contextlib.contextmanager
def failing(hosts):
    """Powers off one member, or cuts the link between two members."""
    if len(hosts) == 1:
        hosts[0].power_off()
        yield
        hosts[0].power_on()
    else:
        for host, other in itertools.permutations(hosts):
            host.run("nft", "-f", "-", text=f"table ip cut {{ chain in {{ type filter hook input priority 0; ip saddr {other.host_address} drop; }}; }}")
        yield
        for host in hosts:
            host.run("nft", "delete", "table", "ip", "cut")


class WitnessTrial(unittest.TestCase):
    def check_failure(self, c, hosts, data):
        servers, leader, before = c.members[:2], c.leader(), sorted(running(c.members))
        self.assertIsNot(leader, c.witness)
        # If only the link between the servers is cut, the server that does not lead has no contact with a leader.
        lost = next((host for host in servers if hosts == (host,) or (list(hosts) == servers and host is not leader)), None)
        with failing(hosts):
            began = time.monotonic()
            if lost:
                survivor = servers[lost is servers[0]]
                wait_for(lambda: [name for name, _ in running(servers)] == [survivor.name] * 2, 60, 0.1)
                print(f"{[host.name for host in hosts]}: failover to {survivor.name} after {time.monotonic() - began:.1f} s", flush=True)
                await_running(survivor, f"of-{lost.name}", away_from=lost.name)
                self.assertEqual(shell(survivor, f"of-{lost.name}", "cat /data"), data)
            while not lost and time.monotonic() - began < 2 * THRESHOLD_S:
                self.assertEqual(sorted(running(servers)), before)
                time.sleep(0.2)
        for host in c.members:
            wait_for(lambda: all(one["reachable"] for one in host.status()["members"]), 60, 0.2)
            host.wait_for_quorum()
        if lost:
            lost.unix(90).done("POST", f"/1.0/cluster/members/{lost.name}/state", {"action": "restore"})

    def test_instances_fail_over_when_they_should_and_never_run_twice(self):
        with WitnessCluster() as c, Watch(c.members) as watch:
            c.api.done("PATCH", "/1.0", {"config": {"cluster.healing_threshold": str(THRESHOLD_S)}})
            names = [launch_web(c, f"of-{host.name}", host).name for host in c.members[:2]]
            muster(c[0], "protect", "--all")
            for number, hosts in enumerate([hosts for count in (1, 2) for hosts in itertools.combinations(c.members, count)] * 5):
                wait_for(lambda: all(one["possible"] for one in verdicts(c[0]).values()), 90, 0.3)
                for name in names:
                    shell(c[0], name, f"echo {number} >/data")
                    muster(c[0], "replica", "sync", name)
                self.check_failure(c, hosts, str(number))
                self.assertEqual(watch.twice, set())
