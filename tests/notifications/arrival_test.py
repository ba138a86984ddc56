"""Tests that notifications arrive although servers defer, reject or limit them, and that chat services accept them."""
import email.header
import re
import time
import unittest

from loopback import Cluster, wait_for
from receivers import RETRY_AFTER_S, MailServer, WebServer, target_config

OPS, NIGHT = "ops@example.org", "night@example.org"
OPENED, RESOLVED = "[muster] Undefined warning", "[muster] Resolved: Undefined warning"
REJECTION = "Logging target has rejected a notification"


def is_example(request):
    return request.json["metadata"]["subject"] == "Undefined warning"


def about_example(subjects):
    return [subject for subject in subjects if subject in (OPENED, RESOLVED)]


class Arrival(unittest.TestCase):
    def start(self, members):
        self.cluster = Cluster(members)
        self.addCleanup(self.cluster.close)
        self.mail, self.api = MailServer(self.cluster.folder), self.cluster[0].unix()
        self.addCleanup(self.mail.close)

    def configure(self, name, keys):
        self.api.done("PATCH", "/1.0", {"config": target_config(name, keys)})

    def webhook(self, name, status=200, **keys):
        server = WebServer()
        self.addCleanup(server.close)
        server.status = status
        self.configure(name, {**server.keys, "types": "warning", **{f"target.{key}": value for key, value in keys.items()}})
        return server

    def raise_example(self, message="example", **fields):
        self.api.done("POST", "/internal/debug/warnings", {"type_code": 0, "message": message, **fields})

    def warnings(self, kind):
        return [one for one in self.api.get("/1.0/warnings?recursion=1").metadata if one["type"] == kind]

    def test_slow_confirmation_and_too_many_recipients_give_each_recipient_one_mail(self):
        self.start(1)
        self.mail.confirmation_delay_s = 35
        self.configure("mail", {**self.mail.keys, "target.to": f"{OPS},surplus@example.org"})
        self.raise_example()
        wait_for(self.mail.subjects, 60)
        time.sleep(1)
        self.mail.confirmation_delay_s = 0
        wait_for(lambda: self.mail.subjects("surplus@example.org"), 90)
        self.assertEqual([mail.recipients for mail in self.mail.mails], [[OPS], ["surplus@example.org"]])

    def test_each_rejection_is_reported_although_the_first_report_was_rejected_too(self):
        self.start(1)
        self.mail.rejected = "[muster]"
        self.configure("mail", self.mail.keys)
        self.raise_example()
        wait_for(lambda: any(REJECTION in subject for subject in self.mail.refusals), 90)
        self.mail.rejected = "Undefined warning"

        def reports():
            return sum(REJECTION in subject for subject in self.mail.subjects())
        wait_for(reports, 90)
        self.api.done("DELETE", "/1.0/warnings/" + self.warnings("Undefined warning")[0]["uuid"])
        wait_for(lambda: reports() == 2, 120)

    def test_deferred_and_rejected_messages_hold_back_neither_other_recipients_nor_later_messages(self):
        self.start(1)
        self.mail.deferred = {NIGHT}
        self.configure("mail", {**self.mail.keys, "target.to": f"{NIGHT},gone@example.org,{OPS}"})
        hooks = {status: self.webhook(f"hook{status}", lambda request, status=status: status if is_example(request) else 200)
                 for status in (400, 403, 500, 503)}
        self.raise_example()
        wait_for(lambda: any(REJECTION in subject for subject in self.mail.subjects(OPS)), 60)
        for hook in hooks.values():
            wait_for(lambda: any(REJECTION in subject for subject in hook.received("subject")), 60)
        own = next(one for one in self.warnings(REJECTION) if '"mail"' in one["last_message"])
        self.assertIn("gone@example.org: 550 No such user", own["last_message"])
        self.assertNotIn(REJECTION, own["last_message"])
        wait_for(lambda: {re.search(r'"(\w+)"', one["last_message"])[1] for one in self.warnings(REJECTION)} == {"mail", "hook400", "hook403"}, 60)

        self.api.done("DELETE", "/1.0/warnings/" + self.warnings("Undefined warning")[0]["uuid"])
        wait_for(lambda: RESOLVED in self.mail.subjects(OPS), 60)
        self.assertEqual(self.mail.subjects(NIGHT), [])
        self.mail.deferred, hooks[500].status = set(), 200
        wait_for(lambda: RESOLVED in self.mail.subjects(NIGHT) and hooks[500].received("subject").count("Undefined warning") == 2, 120)
        for recipient in (OPS, NIGHT):
            self.assertEqual(about_example(self.mail.subjects(recipient)), [OPENED, RESOLVED])
        self.assertEqual([one.json["metadata"]["status"] for one in hooks[500].accepted if is_example(one)], ["open", "resolved"])

    def test_the_next_leader_sends_what_was_deferred_or_lacked_the_password_and_every_member_shows_the_backlog(self):
        self.start(3)
        self.cluster.wait_voters(3)
        self.mail.deferred = {NIGHT}
        self.configure("mail", self.mail.keys)
        self.configure("locked", {**self.mail.keys, "target.to": "locked@example.org", "target.password": "wrong"})
        self.raise_example()
        wait_for(lambda: OPENED in self.mail.subjects(OPS), 60)
        leader = self.cluster.leader()
        other = next(member for member in self.cluster.members if member is not leader)
        backlog = r"mail: \d+ notifications? (is|are) not delivered yet, the oldest for \d+ s. Last error: .*night@example.org: 451 4.7.1 Greylisted"
        wait_for(lambda: re.search(backlog, other.muster("notify", "test", "mail").stdout), 30, 0.5)
        leader.kill()
        self.mail.deferred, self.api = set(), other.unix()
        wait_for(lambda: OPENED in self.mail.subjects(NIGHT), 60)
        self.configure("locked", {"target.password": self.mail.keys["target.password"]})
        wait_for(lambda: OPENED in self.mail.subjects("locked@example.org"), 60)
        self.assertEqual(about_example(self.mail.subjects(OPS)), [OPENED])

    def test_chat_services_get_bounded_messages_without_mentions_after_their_pause(self):
        self.start(1)
        plain = self.webhook("plain", lambda request: 429 if len(plain.attempts) == 1 else 200)
        mattermost, ntfy = self.webhook("mattermost", format="mattermost"), self.webhook("ntfy", format="ntfy")
        with self.assertRaisesRegex(AssertionError, "for a target of the format ntfy"):
            self.configure("ntfy", {"types": "lifecycle"})
        self.api.done("POST", "/1.0/profiles", {"name": "Größe"})
        rows = self.api.ask("POST", "/internal/sql", {"database": "global", "query": "SELECT max(id) FROM profiles"}).metadata["Results"][0]["rows"]
        self.raise_example("@everyone <!channel> ``` ä" + "\x01" * 2000, entity_type_code=2, entity_id=rows[0][0])
        event, post, push = (wait_for(lambda: server.accepted, 60)[0] for server in (plain, mattermost, ntfy))
        self.assertGreaterEqual(event.arrived - plain.attempts[0].arrived, RETRY_AFTER_S)
        self.assertGreater(len(event.json["metadata"]["text"]), 2000)
        self.assertIn("@everyone &lt;!channel&gt;", event.json["text"])
        self.assertEqual((event.json["type"], event.json["mrkdwn"], event.json["allowed_mentions"]), ("warning", False, {"parse": []}))
        self.assertEqual(list(post.json), ["text"])
        for block, limit in ((event.json["content"], 2000), (post.json["text"], 4000)):
            self.assertRegex(block, r"(?s)^```\n\[muster\] Undefined warning.*@everyone.*\n```$")
            self.assertEqual(block.count("```"), 2)
            self.assertLessEqual(len(block), limit)
        self.assertEqual(str(email.header.make_header(email.header.decode_header(push.headers["Title"]))), OPENED + ': profile "Größe"')
        self.assertIn("@everyone <!channel> ``` ä", push.body.decode())
        self.assertLessEqual(len(push.body), 4096)


if __name__ == "__main__":
    unittest.main()
