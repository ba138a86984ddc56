"""Tests each type of logging target, the heartbeat, and `muster notify test`."""
import base64
import gzip
import pathlib
import socket
import unittest

from loopback import Cluster, wait_for
from receivers import HOOK_PATH, PASSWORD, MailServer, WebServer, target_config


class Targets(unittest.TestCase):
    def setUp(self):
        self.cluster, self.web = Cluster(1), WebServer()
        self.mail = MailServer(self.cluster.folder)
        for one in (self.mail, self.web, self.cluster):
            self.addCleanup(one.close)
        self.member, self.api = self.cluster[0], self.cluster[0].unix()

    def configure(self, name, keys):
        self.api.done("PATCH", "/1.0", {"config": target_config(name, keys)})

    def warnings(self):
        return [one for one in self.api.get("/1.0/warnings?recursion=1").metadata if one["status"] != "resolved"]

    def test_a_webhook_gets_the_selected_events_in_order_after_its_outage(self):
        self.web.status = 503
        self.api.done("POST", "/1.0/projects", {"name": "other"})
        self.configure("hook", {**self.web.keys, "types": "lifecycle", "lifecycle.types": "profile", "lifecycle.projects": "default",
                                "target.username": "u", "target.password": PASSWORD})
        for name in "abc":
            for project in ("other", "default"):
                self.api.done("POST", f"/1.0/profiles?project={project}", {"name": name})
        self.assertIn('"hook": HTTP status 503', wait_for(self.warnings, 40)[0]["last_message"])
        bundle = pathlib.Path(self.cluster.folder, "support.tar.gz")
        self.assertEqual(self.member.muster("support", str(bundle), timeout=120).returncode, 0)
        for text in (gzip.decompress(bundle.read_bytes()).decode(errors="replace"), self.member.log_text(), self.member.muster("history").stdout):
            self.assertIn("HTTP status 503", text)
            self.assertNotIn("hunter2", text)
        self.web.status = 200
        wait_for(lambda: len(self.web.accepted) == 3 and not self.warnings(), 40)
        self.assertEqual(self.web.received("source"), [f"/1.0/profiles/{name}" for name in "abc"])
        self.assertEqual(base64.b64decode(self.web.accepted[0].headers["Authorization"].split()[1]).decode(), f"u:{PASSWORD}")

    def test_loki_gets_the_labels_of_incus(self):
        self.configure("loki", {**self.web.keys, "target.type": "loki", "target.instance": "prod", "target.labels": "requester-username",
                                "types": "lifecycle", "lifecycle.types": "profile"})
        self.api.done("POST", "/1.0/profiles", {"name": "a"})
        push = wait_for(lambda: self.web.accepted)[0]
        self.assertEqual(push.path, HOOK_PATH + "/loki/api/v1/push")
        self.assertEqual(push.json["streams"][0]["stream"], {
            "app": "incus", "type": "lifecycle", "location": "n1", "instance": "prod", "project": "default", "requester_username": "root"})
        self.assertRegex(" ".join(push.json["streams"][0]["values"][0]), r'^\d{19} action="profile-created" .*source="/1.0/profiles/a" profile-created$')

    def test_the_older_loki_keys_configure_a_target(self):
        self.api.done("PATCH", "/1.0", {"config": {
            "loki.api.url": self.web.keys["target.address"], "loki.instance": "prod",
            "loki.auth.username": "u", "loki.auth.password": PASSWORD, "loki.types": "lifecycle", "loki.labels": "requester-username"}})
        push = wait_for(lambda: self.web.accepted)[0]
        labels = push.json["streams"][0]["stream"]
        self.assertEqual((push.path, labels["instance"], labels["requester_username"]), (HOOK_PATH + "/loki/api/v1/push", "prod", "root"))
        self.assertEqual(base64.b64decode(push.headers["Authorization"].split()[1]).decode(), f"u:{PASSWORD}")
        with self.assertRaisesRegex(AssertionError, "Set either loki"):
            self.configure("loki", {"types": "logging"})

    def test_syslog_gets_one_line_for_each_event_over_tcp_and_udp(self):
        with socket.create_server(("127.0.0.1", 0)) as tcp, socket.socket(type=socket.SOCK_DGRAM) as udp:
            udp.bind(("127.0.0.1", 0))
            for name, server in (("udp", udp), ("tcp", tcp)):
                server.settimeout(30)
                self.configure(name, {"target.type": "syslog", "target.address": f"{name}://127.0.0.1:{server.getsockname()[1]}", "target.facility": "local0",
                                      "types": "logging" if server is udp else "lifecycle", "logging.level": "warn"})
            self.assertRegex(tcp.accept()[0].makefile().readline(), r'^<134>20\S+Z n1 incus: type: lifecycle log: {"action":"config-updated".*}\n$')
            self.api.done("POST", "/internal/debug/warnings", {"type_code": 0, "message": "one\ntwo"})
            self.assertRegex(udp.recv(9999).decode(), r"^<132>.* type: logging log: .*one.*two.*\n$")

    def test_one_mail_opens_a_problem_and_one_resolves_it_and_names_stay_text(self):
        self.configure("mail", self.mail.keys)
        self.configure("hook", {**self.web.keys, "types": "warning"})
        name = "<b>Größe =?x?q?=0D=0ABcc:?= \u2028*x*"
        self.assertEqual(self.api.ask("POST", "/1.0/instances", {"name": "a\r\nBcc: x", "source": {"type": "none"}}).status, 400)
        self.api.done("POST", "/1.0/profiles", {"name": name})
        rows = self.api.ask("POST", "/internal/sql", {"database": "global", "query": "SELECT max(id) FROM profiles"}).metadata["Results"][0]["rows"]
        self.api.done("POST", "/internal/debug/warnings", {
            "type_code": 0, "entity_type_code": 2, "entity_id": rows[0][0], "message": "x\r\n.\r\nRCPT TO:<eve@example.org>\r\n<script>"})
        mail = wait_for(lambda: self.mail.mails, 60)[0]
        self.assertEqual((mail["Subject"], mail["Bcc"], mail.get_content_type()), (f'[muster] Undefined warning: profile "{name}"', None, "text/plain"))
        self.assertEqual(mail.recipients, ["ops@example.org", "night@example.org"])
        self.assertIn(rf'profile "{name}": "x\x0d\n.\x0d\nRCPT TO:<eve@example.org>\x0d\n<script>"', mail.get_content())
        self.api.done("DELETE", "/1.0/warnings/" + self.warnings()[0]["uuid"])
        wait_for(lambda: len(self.mail.mails) == 2 and self.web.received("status") == ["open", "resolved"], 60)
        self.assertEqual(self.mail.mails[1]["In-Reply-To"], mail["Message-ID"])
        self.assertEqual(self.web.received("subject"), [f'Undefined warning: profile "{name}"'] * 2)

    def test_the_test_command_reports_each_target(self):
        self.assertIn("No logging target", self.member.muster("notify", "test").stderr)
        self.configure("good", self.mail.keys)
        self.assertEqual(self.member.muster("notify", "test", "good").returncode, 0)
        self.assertEqual(self.mail.subjects(), ["[muster] Test message"])
        for name, change in (("half", {"target.to": ""}), ("password", {"target.password": "wrong"}), ("untrusted", {"target.ca_cert": ""})):
            self.configure(name, {**self.mail.keys, **change})
        done = self.member.muster("notify", "test")
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stdout, r"good: sent\nhalf: failed: logging.half.target.to is not set\n"
                                      r"password: failed: Login denied: 535 .*\nuntrusted: failed: SSL")

    def test_a_refused_recipient_is_named_and_the_others_get_the_mail(self):
        self.configure("mail", {**self.mail.keys, "target.to": "gone@example.org,ops@example.org"})
        self.assertIn("does not accept mail for gone@example.org: 550 No such user\n", self.member.muster("notify", "test").stdout)
        self.assertEqual([mail.recipients for mail in self.mail.mails], [["ops@example.org"]])

    def test_the_test_command_quotes_the_reply_to_a_deferred_recipient_and_to_a_rejected_message(self):
        self.configure("mail", self.mail.keys)
        self.mail.deferred, self.mail.rejected = {"ops@example.org"}, "Test message"
        self.assertEqual(self.member.muster("notify", "test").stdout,
                         "mail: failed: the mail server does not accept mail for ops@example.org: 451 4.7.1 Greylisted, try again later; "
                         "the mail server does not accept the message: 554 5.7.1 Message content rejected\n")

    def test_an_edited_and_renamed_target_keeps_its_queues_and_its_warning(self):
        self.web.status = 503
        keys = {**self.web.keys, "types": "lifecycle,logging", "lifecycle.types": "profile", "logging.level": "warn", "target.retry": "100"}
        self.configure("old", keys)
        self.api.done("POST", "/1.0/profiles", {"name": "a"})
        warning = wait_for(self.warnings, 40)[0]  # its log line waits in the member's memory
        self.configure("old", {"target.username": "u"})
        unset = target_config("old", dict.fromkeys([*keys, "target.username"], ""))
        self.api.done("PATCH", "/1.0", {"config": {**unset, **target_config("new", keys)}})
        wait_for(lambda: any('"new"' in one["last_message"] for one in self.warnings()), 40)
        self.assertEqual([one["uuid"] for one in self.warnings()], [warning["uuid"]])
        self.assertNotIn("resolved", self.member.muster("history").stdout)
        self.web.status = 200
        wait_for(lambda: "/1.0/profiles/a" in self.web.received("source") and not self.warnings(), 40)
        wait_for(lambda: any(r'\"old\"' in str(message) or '"old"' in str(message) for message in self.web.received("message")))

    def test_the_selection_of_projects_follows_a_rename(self):
        self.api.done("POST", "/1.0/projects", {"name": "before"})
        self.configure("hook", {**self.web.keys, "types": "lifecycle", "lifecycle.types": "profile", "lifecycle.projects": "before"})
        self.api.done("POST", "/1.0/projects/before", {"name": "after"})
        self.api.done("POST", "/1.0/profiles?project=after", {"name": "a"})
        wait_for(lambda: "/1.0/profiles/a?project=after" in self.web.received("source"))

    def test_an_event_that_keeps_failing_does_not_block_later_events(self):
        self.web.status = lambda request: 500 if request.json["metadata"]["source"].endswith("/a") else 200
        self.configure("hook", {**self.web.keys, "types": "lifecycle", "lifecycle.types": "profile", "target.retry": "1"})
        for name in "abc":
            self.api.done("POST", "/1.0/profiles", {"name": name})
        wait_for(lambda: self.web.received("source") == ["/1.0/profiles/b", "/1.0/profiles/c"], 40)
        wait_for(lambda: "has missed up to 1 events" in self.member.log_text(), 40)

    def test_a_failing_heartbeat_warns_until_it_works(self):
        self.web.status = 404
        self.api.done("PATCH", "/1.0", {"config": {"notify.heartbeat.url": self.web.url, "notify.heartbeat.interval": "1"}})
        self.assertEqual(wait_for(self.warnings, 40)[0]["type"], "Heartbeat cannot be sent")
        self.web.status = 200
        wait_for(lambda: len(self.web.accepted) >= 2 and not self.warnings())


if __name__ == "__main__":
    unittest.main()
