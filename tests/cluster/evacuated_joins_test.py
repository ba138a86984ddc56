"""Tests that a server can join a cluster whose members are all out of service."""
import unittest

from loopback import Cluster


class EvacuatedJoins(unittest.TestCase):
    def test_token_of_an_evacuated_member_admits_a_new_member(self):
        with Cluster(1) as cluster:
            client = cluster[0].unix(60)
            client.done("POST", "/1.0/cluster/members/n1/state", {"action": "evacuate"})
            cluster.add("n2")
            members = client.get("/1.0/cluster/members?recursion=1").metadata
            self.assertEqual({member["server_name"]: member["status"] for member in members}, {"n1": "Evacuated", "n2": "Online"})


if __name__ == "__main__":
    unittest.main()
