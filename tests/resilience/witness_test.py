"""Tests two servers with a witness, and the suspension of failover."""
import glob
import time
import unittest

from hosts import run
from lives import Watch, running
from loopback import wait_for
from resilience import NIC, WitnessCluster, await_running, launch_web, muster, shell, verdicts

THRESHOLD_S = 10


class Witness(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.c = cls.enterClassContext(WitnessCluster())
        launch_web(cls.c, "web", cls.c[0], NIC)

    def test_a_witness_refuses_objects_and_sets_up_nothing(self):
        c, api = self.c, self.c.witness.unix(90)
        for target in ("?target=n1", "?target=n2", ""):
            api.done("POST", f"/1.0/storage-pools{target}", {"name": "more", "driver": "dir"})
        api.done("POST", "/1.0/networks", {"name": "br0"})
        source = {"type": "image", "alias": "tiny"}
        for name in ("a", "b", "c"):
            api.done("POST", "/1.0/instances", {"name": name, "source": source})
        for url, body in (("instances?target=n3", {"name": "d", "source": source}), ("instances/a?target=n3", {"migration": True}), ("images", b"data"),
                          ("networks/lan/forwards", {"listen_address": c.witness.host_address}),
                          ("storage-pools/default/volumes/custom?target=n3", {"name": "v"}), ("storage-pools?target=n3", {"name": "p", "driver": "dir"})):
            with self.subTest(url), self.assertRaisesRegex(AssertionError, "is a witness"):
                api.done("POST", f"/1.0/{url}", body)
        self.assertEqual([path for kind in ("containers", "images", "storage-pools", "networks") for path in glob.glob(f"{c.witness.dir}/{kind}/*")], [])
        self.assertEqual([link["ifname"] for link in c.witness.ip("link") if link["link_type"] == "ether"], ["eth0"])
        peers = "".join(space.run("bridge", "fdb") + space.run("ip", "route", "show", "table", "all") for space in c[0].namespaces())
        self.assertEqual([host.host_address in peers for host in c.members[1:]], [True, False])
        wait_for(lambda: c.witness.muster("status").returncode == 0, 60, 0.5)
        self.assertRegex(muster(c.witness, "status"), r"n3 +\w+ +Online .* witness")

    def test_isolated_server_keeps_its_instance_while_failover_is_suspended_and_loses_it_afterwards(self):
        c = self.c
        c.api.done("PATCH", "/1.0", {"config": {"cluster.healing_threshold": str(THRESHOLD_S)}})
        muster(c.witness, "protect", "web")
        muster(c[1], "failover", "suspend")
        self.assertIn("suspended", verdicts(c[1])["web"]["why"])
        before = running(c.members)
        run("ip", "link", "set", c[0].link, "nomaster")
        time.sleep(THRESHOLD_S + 3)
        self.assertEqual((running(c.members), before[0][0]), (before, "n1"))
        run("ip", "link", "set", c[0].link, "master", "hub")
        for host in c.members:
            host.wait_for_quorum()
        muster(c[1], "failover", "resume")
        wait_for(lambda: verdicts(c[1])["web"]["possible"], 60, 0.3)
        with Watch(c.members) as watch:
            run("ip", "link", "set", c[0].link, "nomaster")
            self.assertEqual(await_running(c[1], "web", away_from="n1"), "n2")
        self.assertEqual((watch.twice, shell(c[1], "web", "cat /www/index.html")), (set(), "data of web"))
        wait_for(lambda: c.leader(c.members[1:]) is c[1])


if __name__ == "__main__":
    unittest.main()
