"""Checks that a problem appears in the views that docs/reference/problems.md names for its kind, and in no others."""
import functools
import http.server
import json
import pathlib
import re
import threading
import time
import typing
import unittest

from hosts import OUTSIDE, Hosts
from loopback import ROOT, wait_for

# A message follows its warning by 10 s.
SETTLING_S = 13
DEADLINE_S = 150
# A member that is down is a problem of many scenarios, and the message about it waits for the member's return.
RETURN_S = 240


class Kind(typing.NamedTuple):
    title: str
    warning_type: str
    views: set
    is_held_back: bool


def documented_kinds():
    kinds, page = {}, pathlib.Path(ROOT, "docs/reference/problems.md").read_text()
    for name, title, notes, views in re.findall(r"(?m)^\| `(\w+)` \| `([^`]+)`([^|]*) \| ([a-z, ]+) \|", page):
        other_type = re.search("its warning is `([^`]+)`", notes)
        kinds[name] = Kind(title, other_type[1] if other_type else title, set(views.split(", ")), "held back" in notes)
    return kinds


KINDS = documented_kinds()


def covers(*kinds):
    """Marks a test as the scenario of these kinds. The test fails unless it sees each kind open and end."""
    def decorate(test):
        @functools.wraps(test)
        def checked(self):
            test(self)
            self.assertEqual((set(kinds) - self.seen_open, set(kinds) - self.seen_resolved), (set(), set()))
        checked.kinds = kinds
        return checked
    return decorate


class Inbox(http.server.ThreadingHTTPServer):
    """A webhook that keeps the notifications."""
    status = 200

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            message = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["metadata"]
            self.server.messages[message["id"], message["status"]] = message  # a new leader may repeat a message
            self.send_response(self.server.status)
            self.end_headers()

        def log_message(self, *_):
            pass

    def __init__(self, address):
        super().__init__((address, 0), self.Handler)
        self.messages = {}
        self.config = {"logging.inbox.target.type": "webhook", "logging.inbox.types": "warning",
                       "logging.inbox.target.address": f"http://{address}:{self.server_port}/"}
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def of(self, kind, status="open"):
        return [message for message in list(self.messages.values()) if (message.get("kind"), message["status"]) == (kind, status)]

    def close(self):
        self.shutdown()
        self.server_close()


class ProblemTest(unittest.TestCase):
    """Each test starts its own cluster. `self.member` is the member whose views are read."""

    def setUp(self):
        self.seen_open, self.seen_resolved = set(), set()

    def start(self, count, config=None, cluster_type=Hosts, **options):
        self.cluster = self.enterContext(cluster_type(count, **options))
        self.cluster.wait_voters(3 if count >= 3 else 1)
        self.listen(self.cluster[0], OUTSIDE if isinstance(self.cluster, Hosts) else "127.0.0.1", config)
        return self.cluster

    def listen(self, member, address, config=None):
        self.member, self.inbox = member, Inbox(address)
        self.addCleanup(self.inbox.close)
        self.configure({**self.inbox.config, "cluster.offline_threshold": "10", **(config or {})})

    @property
    def api(self):
        return self.member.unix(120)

    def configure(self, config, target=""):
        self.api.done("PATCH", f"/1.0?target={target}" if target else "/1.0", {"config": config})

    def muster(self, *arguments, code=0):
        done = self.member.muster(*arguments, timeout=300)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout

    def launch(self, name, target="n1", config=None, project="default", **more):
        self.api.done("POST", f"/1.0/instances?target={target}&project={project}", {
            "name": name, "start": True, "source": {"type": "image", "alias": "tiny"}, "config": config or {}, **more})

    def act(self, name, action, project="default"):
        self.api.done("PUT", f"/1.0/instances/{name}/state?project={project}", {"action": action, "force": True})

    def overview(self):
        return json.loads(self.member.muster("status", "--json").stdout or "{}")

    def problems(self, kind):
        return [one for one in self.overview().get("problems", []) if one["kind"] == kind]

    def acknowledge(self, *kinds):
        for problem in self.overview()["problems"]:
            if problem["kind"] in kinds:
                self.api.done("PUT", f"/1.0/warnings/{problem['warning']}", {"status": "acknowledged"})

    def delete_warning(self, kind):
        """Checks that the warning of a lasting cause returns after its deletion."""
        problem, = self.problems(kind)
        self.api.done("DELETE", f"/1.0/warnings/{problem['warning']}")
        wait_for(lambda: self.problems(kind), DEADLINE_S, 1)

    def views(self, kinds):
        """Returns the views in which each kind is open now. An acknowledged problem does not count."""
        overview = self.overview()
        problems = overview.get("problems", [])
        acknowledged = {one["kind"] for one in problems if one.get("acknowledged")}
        shown = {one["kind"] for one in problems if not one.get("acknowledged")}
        measured = set(re.findall(r'(?m)^muster_problems\{.*kind="(\w+)"', self.api.get("/1.0/metrics").body.decode())) - (acknowledged - shown)
        types = {one["type"] for one in self.api.get("/1.0/warnings?recursion=1").json.get("metadata") or [] if one["status"] == "new"}
        return {kind: {view for view, is_open in {
            "status": kind in shown, "metrics": kind in measured, "warning": KINDS[kind].warning_type in types,
            "message": len(self.inbox.of(kind)) > len(self.inbox.of(kind, "resolved"))}.items() if is_open} for kind in kinds}

    def await_views(self, wanted, deadline_s):
        end = time.monotonic() + deadline_s
        while (seen := self.views(wanted)) != wanted and time.monotonic() < end:
            time.sleep(1)
        self.assertEqual(seen, wanted, json.dumps(self.overview().get("problems"), indent=1))

    def expect_open(self, *kinds, without_message=(), deadline_s=DEADLINE_S):
        """`without_message` has the kinds that the message about an outage holds back or describes."""
        wanted = {kind: KINDS[kind].views - ({"message"} if kind in without_message else set()) for kind in kinds}
        self.await_views(wanted, deadline_s)
        if any("message" not in views for views in wanted.values()):
            time.sleep(SETTLING_S)
            self.await_views(wanted, 0)
        overview = self.overview()
        for kind in kinds:
            problem = next(one for one in overview["problems"] if one["kind"] == kind)
            self.assertEqual(problem["title"], KINDS[kind].title)
            self.assertTrue(problem["cause"] and problem["action"], problem)
            if "message" in wanted[kind]:
                self.assertTrue(problem["degrades"] and overview["state"] != "well", problem)
                messages = self.inbox.of(kind)[len(self.inbox.of(kind, "resolved")):]
                self.assertLessEqual(len(messages), sum(one["kind"] == kind for one in overview["problems"]), messages)
                for step in problem["steps"]:
                    self.assertIn(step["command"], "".join(one["text"] for one in messages))
        self.seen_open.update(kinds)

    def expect_resolved(self, *kinds, deadline_s=RETURN_S):
        self.await_views({kind: set() for kind in kinds}, deadline_s)
        for kind in kinds:
            self.assertEqual({one["id"] for one in self.inbox.of(kind)}, {one["id"] for one in self.inbox.of(kind, "resolved")})
        self.seen_resolved.update(kinds)

    def expect_repair(self, kind):
        """A repair is listed in the status and as a resolved warning, and is never open."""
        wait_for(lambda: any(KINDS[kind].title in line for line in self.overview().get("mended", [])), DEADLINE_S, 1)
        time.sleep(SETTLING_S)
        warnings = self.api.get("/1.0/warnings?recursion=1").metadata
        self.assertEqual({one["status"] for one in warnings if one["type"] == KINDS[kind].warning_type}, {"resolved"})
        self.assertEqual((self.views([kind]), self.inbox.of(kind)), ({kind: set()}, []))
        self.seen_open.add(kind)
        self.seen_resolved.add(kind)
