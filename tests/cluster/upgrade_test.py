"""A cluster is upgraded member by member to a build of the next level, and one is left behind.

MUSTER_OLD=PATH has the upgrade under load begin with that musterd, of an older build, and end with this one."""
import os
import threading
import unittest
from unittest import mock

from loopback import Cluster, Member, wait_for
from raft_damage import delete_log_and_state, flip_log_bit, zero_log_end


def statuses(m):
    return {x["server_name"]: (x["status"], x["message"]) for x in
            m.unix().get("/1.0/cluster/members?recursion=1").metadata}


OLD = os.environ.get("MUSTER_OLD", "musterd")
NEW = "musterd" if "MUSTER_OLD" in os.environ else "musterd-next"


def level(m):
    """That its cluster acts at. musterd-next is one further than musterd."""
    return m.status()["level"]


class Upgrade(unittest.TestCase):
    def upgrade(self, m):
        m.kill(15)
        m.program = "musterd-next"
        m.start().wait_ready()

    def write(self, m, name):
        wait_for(lambda: m.unix().ask("POST", "/1.0/profiles", {"name": name}).status in (201, 409))

    def test_the_level_is_raised_when_the_last_is_up_to_date(self):
        with Cluster(3) as c:
            c.wait_voters(3)
            before = level(c[0])
            for i, m in enumerate(c.members):
                self.assertEqual(level(c.leader()), before)
                self.upgrade(m)
                self.write(c[i - 1], f"while-{i}")  # the others serve on
            wait_for(lambda: all(level(m) == before + 1 for m in c.members))
            self.left_behind(c, c[2])

    def left_behind(self, cluster, m):
        """Back at the older build it is blocked and in nobody's way; up to date it goes on."""
        m.kill(15)
        self.write(cluster[0], "newer")
        m.program = "musterd"
        m.start().wait_ready()
        wait_for(lambda: statuses(cluster[0])[m.name] == ("Blocked", "Needs updating to newer version"))
        for n in range(3):
            self.write(cluster[n % 2], f"beside-{n}")
        stale = m.unix().get("/1.0/profiles")
        self.assertEqual(stale.status, 200)
        self.assertIn("X-Muster-Stale", stale.headers)
        refused = m.unix().ask("POST", "/1.0/profiles", {"name": "no"})
        self.assertEqual(refused.status, 503)
        self.assertIn("needs updating", refused.json["error"])
        cluster.leader([cluster[0], cluster[1]])  # not the one left behind, though it votes
        self.upgrade(m)
        wait_for(lambda: statuses(cluster[0])[m.name][0] == "Online")
        wait_for(lambda: m.unix().get("/1.0/profiles/beside-2?consistency=strict").status == 200)

    def test_upgraded_member_repairs_its_log_from_an_older_leader_and_can_be_downgraded(self):
        with mock.patch.object(Member, "program", OLD), Cluster(3) as c:
            c.wait_voters(3)
            leader = c.leader()
            m = next(one for one in c.members if one is not leader)
            m.program = NEW
            for harm in (flip_log_bit, zero_log_end, delete_log_and_state):
                self.write(m, harm.__name__)
                m.kill()
                harm(m)
                m.start().wait_ready().wait_for_quorum()
                self.assertEqual(m.unix().get(f"/1.0/profiles/{harm.__name__}").status, 200)
            self.assertEqual(m.log_text().count("has repaired its damaged Raft log"), 3)
            self.write(m, "repaired")
            m.kill()
            m.program = OLD
            m.start().wait_ready().wait_for_quorum()
            leader.kill()
            self.write(m, "downgraded")
            m.kill()
            m.program = NEW
            m.start().wait_ready().wait_for_quorum()

    def test_one_that_is_away_does_not_hold_up_the_others(self):
        with Cluster(6) as c:
            wait_for(lambda: [m["kind"] for m in c[0].status()["members"]].count("spare") == 1)
            c[0].unix().done("PATCH", "/1.0", {"config": {"cluster.offline_threshold": "10"}})
            spare = next(m["name"] for m in c[0].status()["members"] if m["kind"] == "spare")
            away = next(m for m in c.members if m.name == spare)
            before = level(away)
            away.kill()
            rest = [m for m in c.members if m is not away]
            for m in rest:
                self.upgrade(m)
            wait_for(lambda: statuses(rest[0])[spare][0] == "Offline")
            wait_for(lambda: level(rest[0]) == before + 1)
            away.start().wait_ready()
            wait_for(lambda: statuses(rest[0])[spare][0] == "Blocked")
            self.upgrade(away)
            wait_for(lambda: statuses(rest[0])[spare][0] == "Online" and level(away) == before + 1)


class Clients:
    """They ask members that are not being upgraded, one request after the other; each must be done."""

    def __init__(self, members):
        self.asked, self.failed, self.ends = 0, [], False
        self.locks = {m: threading.Lock() for m in members}  # held while it is asked, or upgraded
        self.threads = [threading.Thread(target=self.run, args=(n, members[n:] + members[:n])) for n in range(len(members))]
        for t in self.threads:
            t.start()

    def run(self, n, members):
        while not self.ends:
            for m in members:
                if self.locks[m].acquire(blocking=False):
                    try:
                        self.ask(m, n)
                    finally:
                        self.locks[m].release()

    def ask(self, m, n):
        self.asked += 1
        url = f"/1.0/profiles/of-{n}"
        for method, path, body in (("POST", "/1.0/profiles", {"name": f"of-{n}"}), ("GET", url + "?consistency=strict", None),
                                   ("PATCH", url, {"description": str(self.asked)}), ("DELETE", url, None)):
            try:
                answer = m.unix().ask(method, path, body)
                if answer.status >= 300:
                    self.failed.append((m.name, method, answer))
            except OSError as e:
                self.failed.append((m.name, method, e))

    def stop(self):
        self.ends = True
        for t in self.threads:
            t.join()


class UnderLoad(unittest.TestCase):
    def upgrade(self, leader_first):
        with mock.patch.object(Member, "program", OLD), Cluster(3) as c:
            c.wait_voters(3)
            clients, first, before = Clients(c.members), c.leader(), level(c[0])
            try:
                others = [m for m in c.members if m is not first]
                for m in [first, *others] if leader_first else [*others, first]:
                    with clients.locks[m]:
                        m.kill(15)
                        m.program = NEW
                        m.start().wait_ready()
                        wait_for(lambda m=m: m.unix().get("/1.0/profiles?consistency=strict").status == 200)
                    served = clients.asked
                    wait_for(lambda served=served: clients.asked > served + 30)
                wait_for(lambda: all(level(m) > before for m in c.members))
                served = clients.asked
                wait_for(lambda: clients.asked > served + 30)
            finally:
                clients.stop()
            self.assertEqual(clients.failed, [])
            self.assertFalse(any(m.status()["condemned"] for m in c.members))

    def test_no_request_fails_when_the_leader_is_upgraded_first(self):
        self.upgrade(leader_first=True)

    def test_no_request_fails_when_the_leader_is_upgraded_last(self):
        self.upgrade(leader_first=False)


if __name__ == "__main__":
    unittest.main()
