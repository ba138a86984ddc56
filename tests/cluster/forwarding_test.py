"""Tests requests that one member forwards to another member. Needs root."""
import unittest

from hosts_case import HostsTest
from loopback import wait_for


class Forwarding(HostsTest):
    host_count = 2

    def test_first_request_after_a_power_cut_does_not_use_a_dead_connection(self):
        self.assertEqual(self.api.get("/1.0?target=n2").status, 200)  # n1 keeps its connection to n2 open after this request
        self.cluster[1].power_cycle()
        wait_for(lambda: all(one["linked"] for one in self.cluster[1].status()["members"] if one["name"] == "n1"))
        wait_for(lambda: all(one["reachable"] for one in self.n1.status()["members"]))
        self.assertEqual(self.api.get("/1.0?target=n2").status, 200)


if __name__ == "__main__":
    unittest.main()
