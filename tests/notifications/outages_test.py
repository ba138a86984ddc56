"""Tests the notifications about dead members, and their delivery when members die."""
import datetime
import json
import unittest

import replicas_test
from hosts import OUTSIDE
from loopback import Cluster, wait_for
from receivers import MailServer, WebServer, target_config


class LostLeader(unittest.TestCase):
    def test_lost_quorum_is_reported_although_the_member_restarts_before_the_target_works(self):
        web = WebServer()
        self.addCleanup(web.close)
        web.status = 503
        with Cluster(3) as cluster:
            cluster.wait_voters(3)
            cluster[0].unix().done("PATCH", "/1.0", {"config": target_config("hook", {**web.keys, "types": "warning"})})
            for member in cluster.members[1:]:
                member.kill()
            first = wait_for(lambda: [one.json["metadata"] for one in web.attempts if one.json["metadata"].get("kind") == "no_quorum"], 90)[0]
            cluster[0].kill()
            web.status = 200
            cluster[0].start()
            wait_for(lambda: first["id"] in web.received("id"), 90)

    def test_lost_quorum_is_resolved_after_the_member_was_reset_and_has_joined_again(self):
        web = WebServer()
        self.addCleanup(web.close)

        def statuses():
            return [status for kind, status in zip(web.received("kind"), web.received("status")) if kind == "no_quorum"]
        with Cluster(3) as cluster:
            cluster.wait_voters(3)
            first, *others = cluster.members
            first.unix().done("PATCH", "/1.0", {"config": target_config("hook", {**web.keys, "types": "warning"})})
            for member in others:
                member.kill()
            wait_for(statuses, 60)
            first.kill()
            for member in others:
                member.start()
            self.assertEqual(first.muster("reset", "--yes").returncode, 0)
            first.start().wait_ready()
            token = wait_for(lambda: others[0].muster("token", first.name, "--replace").stdout.strip(), 90, 0.5)
            joined = first.muster("join", token, "--address", first.address)
            self.assertEqual(joined.returncode, 0, joined.stderr)
            wait_for(lambda: statuses() == ["open", "resolved"], 60)

    def test_the_next_leader_delivers_and_the_last_member_reports_the_lost_quorum(self):
        web, hanging, heartbeat = servers = [WebServer() for _ in range(3)]
        for server in servers:
            self.addCleanup(server.close)
        web.status = hanging.status = None
        with Cluster(3) as cluster:
            def wait_for_message(subject, status="open"):
                wait_for(lambda: (subject, status) in zip(web.received("subject"), web.received("status")), 90, 0.1)
            cluster.wait_voters(3)
            cluster[0].unix().done("PATCH", "/1.0", {"config": {
                **target_config("hook", {**web.keys, "types": "warning"}), **target_config("hanging", hanging.keys),
                "cluster.offline_threshold": "10", "notify.heartbeat.url": heartbeat.url, "notify.heartbeat.interval": "1"}})
            cluster[0].unix().done("POST", "/internal/debug/warnings", {"type_code": 0, "message": "example"})
            wait_for(lambda: web.attempts and hanging.attempts, 60)
            first = cluster.leader()
            first.kill()
            beats, web.status = len(heartbeat.accepted), 200
            wait_for_message("Undefined warning")
            self.assertEqual(web.accepted[0].json, web.attempts[0].json)
            wait_for_message(f'Cluster member "{first.name}" is down')
            self.assertGreater(len(heartbeat.accepted), beats + 1)

            last = cluster.leader()
            second = next(member for member in cluster.members if member not in (first, last))
            second.kill()
            beats = len(heartbeat.accepted)
            wait_for_message(f'Cluster member "{last.name}" has no quorum')
            self.assertLessEqual(len(heartbeat.accepted), beats + 1)
            for member in (first, second):
                cluster.restart(member)
            wait_for_message(f'Cluster member "{last.name}" has no quorum', "resolved")
            wait_for_message(f'Cluster member "{first.name}" is down', "resolved")


class DeadServer(replicas_test.ReplicaCluster):
    size = "1GiB"

    def test_a_dead_leader_with_20_protected_instances_causes_one_mail(self):
        mail = MailServer(self.cluster.folder, OUTSIDE)
        self.addCleanup(mail.close)
        victim, names = self.cluster[0], [f"c{number}" for number in range(20)]
        for name in names:
            self.launch(name, victim.name, replicas_test.REPLICATED)
        self.launch("plain", victim.name, {})
        wait_for(lambda: all(map(self.has_complete_replica, names)) and not self.cluster.warnings(), 180, 1)
        self.unix.done("PATCH", "/1.0", {"config": target_config("mail", mail.keys)})
        victim.power_off()
        first = wait_for(lambda: mail.mails, 120)[0]
        failover = next(event for event in json.loads(self.cluster[2].muster("history", "--json").stdout) if event["metadata"]["action"] == "instance-migrated")
        print(first.get_content(), f"{first.arrived - datetime.datetime.fromisoformat(failover['timestamp']).timestamp():.1f} s after the first failover")
        for name in names:
            self.assertRegex(first.get_content(), f'instance "{name}" runs on "n[23]"')
        self.assertRegex(first.get_content(), r'not protected.*\s+- instance "plain"')
        victim.power_on()
        wait_for(lambda: len(mail.mails) > 1, 180)
        subject = 'Cluster member "n1" is down, 20 instances failed over, 1 instance unavailable'
        self.assertEqual(mail.subjects(), [f"[muster] {subject}", f"[muster] Resolved: {subject}"])


if __name__ == "__main__":
    unittest.main()
