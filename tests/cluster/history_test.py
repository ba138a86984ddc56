"""Tests that the daemon log and `muster history` record what happened, to which object, and who requested it. Needs root."""
import re
import unittest

from clients import make_certificate, trust
from loopback import wait_for
from on_three import WithImage


def logged(member, pattern, deadline_s=20):
    """Waits for a line in the member's log, and returns all lines that match."""
    return wait_for(lambda: re.findall(f"^.*{pattern}.*$", member.log_text(), re.M), deadline_s, 0.1)


class History(WithImage):
    def history(self, member, *arguments):
        run = member.muster("history", *arguments)
        self.assertEqual(run.returncode, 0, run.stderr)
        return run.stdout

    def test_step_1_successful_joins_write_no_failure_messages_to_the_log(self):
        logged(self.cluster[0], 'info: events: Cluster member "n3" added')
        for member in self.cluster.members:
            self.assertNotRegex(member.log_text(), "with 403|Connection to member|denied|offline|left alone")
        self.assertNotRegex(self.cluster[2].log_text(), "is now the leader.* via n3\n.*added")
        self.assertNotIn('"n2" added', self.cluster[2].log_text(), "a joiner logs only what happens after its join")

    def test_step_2_every_member_logs_a_deletion_once_and_names_the_requesting_client(self):
        first, _, third = self.cluster.members
        first.unix().done("POST", "/1.0/projects", {"name": "shop", "config": {"features.profiles": "false"}})
        pair = make_certificate(self.cluster.folder, "tenant")
        trust(first, "tenant", pair, restricted=True, projects=["shop"])
        tenant = first.tls(*pair)
        tenant.done("POST", "/1.0/instances?project=shop", {"name": "ledger", "source": {"type": "none"}})
        tenant.done("DELETE", "/1.0/instances/ledger?project=shop")
        line = r'Instance "ledger" in project "shop" deleted; by certificate [0-9a-f]{12} "tenant" from 127\.0\.0\.1'
        for member in self.cluster.members:
            logged(member, "info: events: " + line)
        self.cluster.restart(third)
        first.unix().done("POST", "/1.0/profiles", {"name": "after-restart"})
        logged(third, r'Profile "after-restart" created; by root \(unix socket\) via n1')
        self.assertEqual(len(logged(third, line)), 1)
        self.assertRegex(self.history(third, "ledger"), f'(?s)"ledger" in project "shop" created.*{line}')
        self.assertNotIn("after-restart", self.history(third, "ledger"))
        self.assertEqual(tenant.get("/1.0/instances?project=default").status, 403)
        logged(first, 'Request "GET /1.0/instances\\?project=default" denied; by certificate')

    def test_step_3_failover_and_fencing_are_logged_as_automatic_actions(self):
        lost = self.cluster.leader()
        rest = [member for member in self.cluster.members if member is not lost]
        client = rest[0].unix(60)
        client.done("PATCH", "/1.0", {"config": {"cluster.offline_threshold": "10", "cluster.healing_threshold": "10"}})
        client.done("POST", f"/1.0/instances?target={lost.name}", {
            "name": "web", "start": True, "source": {"type": "image", "alias": "tiny"}, "config": {"cluster.healing": "recreate"}})
        logged(lost, "web: start is done")
        wait_for(lambda: "volatile.healing.guarded" in client.get("/1.0/instances/web").metadata["config"])
        wait_for(lambda: lost.muster("status", "images").stdout.count("3 of 3"), 30, 0.2)
        lost.kill()
        failover = f'Instance "web" failed over from "{lost.name}" to "(n\\d)".*; by muster \\(automatic\\)'
        for member in rest:
            line, = logged(member, "warning: events: " + failover.replace("(n\\d)", "n\\d"), 60)
            logged(member, f'warning: events: Cluster member "{lost.name}" is offline')
            logged(member, r"is now the leader .*elected in term \d+")
        for line_of_history in ("is offline", failover):  # the offline and healing thresholds are equal, so either event may come first
            self.assertRegex(self.history(rest[0], "--warnings", lost.name), line_of_history)

        owner, other = sorted(rest, key=lambda member: member.name != re.search(failover, line)[1])
        client = owner.unix(60)
        wait_for(lambda: client.get("/1.0/instances/web").metadata["status"] == "Running", 30)
        wait_for(lambda: client.get("/1.0/instances/web").metadata["config"].get("volatile.healing.guarded", "1") != "1")
        other.kill()
        logged(owner, "warning: instances: Fencing this member.*: web", 30)
        logged(owner, "warning: state: This member has had no contact with a quorum")
        wait_for(lambda: "failed and will be retried" in owner.log_text())
        self.cluster.restart(other)
        wait_for(lambda: "fenced itself and stopped: web" in self.history(other, owner.name), 30, 0.2)
        self.assertLessEqual(owner.log_text().count("failed and will be retried"), 3)
        wait_for(lambda: client.get("/1.0/instances/web/state").metadata["pid"] > 0, 60)
        client.done("PUT", "/1.0/instances/web/state", {"action": "stop", "force": True})


if __name__ == "__main__":
    unittest.main()
