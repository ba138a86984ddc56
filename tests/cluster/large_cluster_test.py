"""Tests that a large cluster gives the same guarantees as a small cluster. In a large cluster, only the voters and stand-bys (the hubs) are
linked to all members; spares are linked only to the hubs."""
import json
import signal
import unittest

from clients import make_certificate, trust
from loopback import Cluster, Member, WebSocket, upload_image, wait_for

MEMBERS = 11
SOURCE = {"type": "image", "alias": "tiny"}


def names(member: Member, field: str) -> set[str]:
    return {m["name"] for m in member.status()["members"] if m[field]}


def metric(member: Member, name: str) -> float:
    lines = member.unix().get("/1.0/metrics").body.decode().split("\n")
    return next(float(line.split()[-1]) for line in lines if line.startswith(name))


def messages_sent(member: Member) -> float:
    return metric(member, "muster_link_messages_sent_total")


def silence(at: Member, of: Member) -> float:
    return metric(at, f'muster_member_silent_seconds{{member="{of.name}"')


def final_event_of(events: WebSocket, operation: str) -> dict:
    while True:
        said = json.loads(events.read()[1])["metadata"]
        if said["id"] == operation and said["status_code"] >= 200:
            return said


class LargeCluster(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = Cluster(MEMBERS)
        cls.addClassCleanup(cls.cluster.__exit__, None)
        upload_image(cls.cluster[0].unix(60), cls.cluster.folder)

    def setUp(self) -> None:
        for m in self.cluster.members:
            if not m.is_running():
                self.cluster.restart(m)
        wait_for(self.is_settled, 60)

    def running(self) -> list[Member]:
        return [m for m in self.cluster.members if m.is_running()]

    def of_kind(self, *kinds: str) -> list[Member]:
        said = {m["name"]: m["kind"] for m in self.cluster.leader().status()["members"]}
        return [m for m in self.running() if said.get(m.name) in kinds]

    def is_settled(self) -> bool:
        """Returns whether the topology has settled: five hubs are linked to all members, the others only to the hubs, and all see each other as reachable."""
        everybody = {m.name for m in self.running()}
        hubs = {m.name for m in self.of_kind("voter", "stand-by")}
        return len(hubs) == 5 and all(
            names(m, "reachable") == everybody and names(m, "linked") == (everybody - {m.name} if m.name in hubs else hubs)
            for m in self.running())

    def test_spares_learn_from_the_leader_whether_other_spares_are_reachable(self) -> None:
        one, other = self.of_kind("spare")[:2]
        asked = f"/1.0?target={other.name}"
        self.assertEqual(one.unix().get(asked).metadata["environment"]["server_name"], other.name)
        other.kill()
        wait_for(lambda: other.name not in names(one, "reachable"))
        self.assertIn("Not reachable", one.unix().get(f"/1.0/cluster/members/{other.name}").metadata["message"])
        self.cluster.restart(other)
        wait_for(lambda: one.unix().get(f"/1.0/cluster/members/{other.name}").metadata["message"] == "Fully operational")

    def idle_link(self) -> tuple[Member, Member]:
        """Returns a stand-by and a spare whose link has been idle for longer than the 3 s timeout of an active link."""
        hub, spare = self.of_kind("stand-by")[0], self.of_kind("spare")[0]
        wait_for(lambda: min(silence(hub, spare), silence(spare, hub)) > 3.6 and spare.name in names(hub, "linked"), 40)
        return hub, spare

    def suspend(self, member: Member) -> None:
        member.process.send_signal(signal.SIGSTOP)
        self.addCleanup(member.process.send_signal, signal.SIGCONT)

    def test_a_link_between_two_spare_members_stays_open_until_the_leader_reports_the_peer_unreachable(self) -> None:
        (hub, spare), leader = self.idle_link(), self.cluster.leader()
        closed = metric(hub, "muster_sessions_closed_total")
        wait_for(lambda: silence(hub, spare) < 3)
        self.assertEqual(metric(hub, "muster_sessions_closed_total"), closed)
        wait_for(lambda: silence(hub, spare) > silence(leader, spare))  # the leader's 3 s timeout starts no earlier than the hub's
        self.suspend(spare)
        wait_for(lambda: spare.name not in names(hub, "reachable"))
        self.assertIn(spare.name, names(hub, "linked"))  # the leader's report arrived before the hub's own timeout
        leader.kill()

        def has_ended() -> bool:
            self.assertNotIn(spare.name, names(hub, "reachable"))
            return spare.name not in names(hub, "linked")
        wait_for(has_ended)
        self.assertGreater(silence(hub, spare), 6)  # the leader's timeout of 3 s, followed by the hub's timeout of 3 s
        self.assertLess(silence(hub, spare), 15)  # an idle link would time out after 15 s

    def test_a_new_leader_detects_a_spare_that_failed_at_the_same_time_as_the_old_leader(self) -> None:
        (hub, spare), old = self.idle_link(), self.cluster.leader()
        self.suspend(spare)
        old.kill()
        others = [m for m in self.running() if m is not spare]
        wait_for(lambda: spare.name not in names(hub, "linked"))
        self.assertLess(silence(hub, spare), 15)
        wait_for(lambda: all(names(m, "reachable") == {one.name for one in others} for m in others))

    def test_a_listener_on_one_spare_receives_each_operation_event_from_another_spare_once(self) -> None:
        one, other = self.of_kind("spare")[-2:]
        events = WebSocket.unix(one.socket, "/1.0/events?type=operation")
        self.addCleanup(events.close)
        client, heard = one.unix(60), []
        ids = [client.done("POST", f"/1.0/instances?target={other.name}", {"name": "heard", "source": SOURCE})["id"],
               client.done("DELETE", "/1.0/instances/heard")["id"]]
        while (ids[1], "Success") not in heard:
            said = json.loads(events.read()[1])["metadata"]
            heard.append((said["id"], said["status"]))
        self.assertEqual([step for step in heard if step[1] == "Success"], [(one_id, "Success") for one_id in ids])

    def test_subscriber_that_joins_late_is_notified_when_the_member_running_an_operation_fails(self) -> None:
        other, one = self.of_kind("spare")[:2]
        self.assertEqual(one.kill(signal.SIGTERM), 0)  # after the restart, this member has no event subscriptions
        client = other.unix(60)
        client.done("POST", "/1.0/projects", {"name": "own", "config": {"features.images": "false", "features.profiles": "false"}})
        client.done("POST", f"/1.0/instances?project=own&target={other.name}", {"name": "slow", "start": True, "source": SOURCE})
        begun = client.ask("POST", "/1.0/instances/slow/exec?project=own", {"command": ["sleep", "600"]}).metadata["id"]
        self.cluster.restart(one)
        wait_for(lambda: one.unix().get("/1.0/projects/own").status == 200)
        events = WebSocket.unix(one.socket, "/1.0/events?type=operation&project=own", 40)
        self.addCleanup(events.close)
        wait_for(lambda: one.unix().get(f"/1.0/operations/{begun}").status == 200)  # the request need not name the operation's project
        other.kill()
        self.assertIn("may have taken effect", final_event_of(events, begun)["err"])

    def test_a_certificate_is_trusted_on_all_members_as_soon_as_it_is_added(self) -> None:
        pair = make_certificate(self.cluster.folder, "new")
        self.assertEqual(trust(self.of_kind("spare")[0], "new", pair).status, 201)
        for m in self.running():
            self.assertEqual(m.tls(*pair).get("/1.0/profiles?consistency=stale").status, 200, m.name)

    def test_a_member_reconnects_after_all_voters_and_stand_bys_that_it_knew_were_replaced(self) -> None:
        away, hubs = self.of_kind("spare")[-1], self.of_kind("voter", "stand-by")
        away.kill()
        for hub in hubs:
            self.assertEqual(hub.kill(signal.SIGTERM), 0)
            wait_for(self.is_settled, 60)
        self.cluster.restart(away)
        wait_for(self.is_settled, 60)
        away.unix().done("PATCH", "/1.0/profiles/default", {"description": "back"})

    def test_a_removed_member_learns_of_its_removal_after_all_voters_that_it_knew_were_replaced(self) -> None:
        hubs = self.of_kind("voter", "stand-by")
        gone = self.cluster.add("gone")
        self.addCleanup(self.cluster.members.remove, gone)
        self.addCleanup(gone.kill)
        gone.kill()
        for hub in hubs:
            self.assertEqual(hub.kill(signal.SIGTERM), 0)
            wait_for(self.is_settled, 60)
        self.cluster.leader().unix(60).done("DELETE", "/1.0/cluster/members/gone?force=1")
        self.cluster.restart(gone)
        wait_for(lambda: gone.status()["removed"], 60)

    def test_killed_leaders_are_replaced_while_the_other_members_stay_reachable(self) -> None:
        asked = self.of_kind("spare")[-1]
        for _ in range(2):
            self.cluster.leader().kill()
            everybody = {m.name for m in self.running()}

            def is_replaced() -> bool:
                self.assertLessEqual(everybody, names(asked, "reachable"))
                return self.is_settled()
            wait_for(lambda: everybody <= names(asked, "reachable") and asked.status()["leader"] in everybody)
            wait_for(is_replaced, 60)
            asked.unix().done("PATCH", "/1.0/profiles/default", {"description": "on"})

    def test_without_any_running_voter_or_stand_by_spares_are_not_reported_offline(self) -> None:
        one, *others = self.of_kind("spare")
        hubs = self.of_kind("voter", "stand-by")
        for sig in (signal.SIGSTOP, signal.SIGKILL):  # stopping all hubs first keeps each from seeing the others die
            for hub in hubs:
                hub.process.send_signal(sig)
        for hub in hubs:
            hub.process.wait(20)

        def said() -> set[str]:
            return {m["message"].split(":")[0] for m in one.unix().get("/1.0/cluster/members?recursion=1&consistency=stale").metadata
                    if m["server_name"] in {other.name for other in others}}
        wait_for(lambda: "Status unknown" in said())
        wait_for(lambda: "Reachable, but the cluster has no leader" in said())
        for hub in hubs:
            hub.start()
        for hub in hubs:
            hub.wait_ready(60)

    def test_a_read_on_one_spare_causes_no_messages_on_other_spares(self) -> None:
        one, other = self.of_kind("spare")[:2]
        before, client = messages_sent(other), one.unix()
        for _ in range(2000):
            self.assertEqual(client.get("/1.0/profiles/default?consistency=strict").status, 200)
        self.assertLess(messages_sent(other) - before, 1000)  # the limit allows for the heartbeats sent meanwhile


if __name__ == "__main__":
    unittest.main()
