"""When a join returns, every member can reach the new member."""
import unittest

from loopback import Cluster, Member


class JoinSessions(unittest.TestCase):
    def test_no_member_takes_a_member_that_has_just_joined_for_offline(self):
        with Cluster(2) as cluster:
            for name in ("n3", "n4", "n5", "n6"):
                token = cluster[0].muster("token", name).stdout.strip()
                earlier = [member.unix() for member in cluster.members]
                cluster.members.append(Member(cluster.folder, name))
                cluster[-1].start("--join", token).wait_ready()
                for api in earlier:
                    status = api.get("/internal/status").metadata
                    self.assertEqual([one["name"] for one in status["members"] if not one["reachable"]], [], status["name"])


if __name__ == "__main__":
    unittest.main()
