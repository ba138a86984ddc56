"""`muster probe` reports on the seven named actors, and names an actor that is stuck."""
import contextlib
import ctypes
import os
import pathlib
import re
import unittest

from loopback import Cluster, WebSocket, wait_for

ACTORS = {"Raft log", "health monitor", "event hub", "role balancer", "image replicator", "scheduler", "HTTP front"}
PTRACE_SEIZE, PTRACE_INTERRUPT, PTRACE_DETACH, WAIT_FOR_THREADS = 0x4206, 0x4207, 17, 0x40000000


@contextlib.contextmanager
def stopped_thread(member, name):
    """Stops the member's oldest thread of that name, while the other threads continue."""
    tasks = pathlib.Path(f"/proc/{member.process.pid}/task")
    started = {}
    for task in tasks.iterdir():
        with contextlib.suppress(OSError):  # the thread has ended
            if (task / "comm").read_text().strip() == name:
                started[int(task.name)] = int((task / "stat").read_text().rsplit(")", 1)[1].split()[19])
    thread = min(started, key=lambda one: (started[one], one))
    libc = ctypes.CDLL(None, use_errno=True)

    def trace(request):
        assert libc.ptrace(request, thread, None, None) == 0, os.strerror(ctypes.get_errno())
    trace(PTRACE_SEIZE)
    trace(PTRACE_INTERRUPT)
    os.waitpid(thread, WAIT_FOR_THREADS)
    try:
        yield
    finally:
        trace(PTRACE_DETACH)


def actors_in(output):
    return dict(re.findall(r"^actor +([^:]+): (.*)$", output, re.M))


class Probe(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(3))
        cls.cluster.wait_voters(3)
        cls.member = cls.cluster[2]

    def probe(self):
        return self.cluster[0].muster("probe", self.member.address)

    def healthy_report(self):
        """A loaded machine may keep a thread waiting for longer than the probe does."""
        return wait_for(lambda: (done := self.probe()).returncode == 0 and done.stdout)

    def test_every_named_actor_answers_with_its_time_and_facts(self):
        listener = WebSocket.unix(self.member.socket, "/1.0/events?type=lifecycle")
        self.addCleanup(listener.close)
        report = self.healthy_report()
        actors = actors_in(report)
        self.assertEqual(set(actors), ACTORS)
        for name, line in actors.items():
            self.assertRegex(line, r"^answered in \d+\.\d\d ms; [a-z -]+: \w", name)
        for name, fact in (("event hub", "listeners: 1"), ("health monitor", "sessions: 2"), ("role balancer", "voters: 3"),
                           ("HTTP front", "listeners: 2")):
            self.assertIn(fact, actors[name].split("; "))
        self.assertEqual([line.split()[0] for line in report.splitlines()[:9]],
                         ["name", "version", "role", "term", "leader", "commit", "applied", "members", "uptime"])

    def test_a_stuck_actor_is_named_until_it_continues(self):
        for thread, actor, part in (("log-writer", "Raft log", "log writer"), ("events", "event hub", "event writer")):
            with self.subTest(actor), stopped_thread(self.member, thread):
                for _ in range(2):
                    done = wait_for(lambda: (done := self.probe()).stdout.count("answered in") == len(ACTORS) - 1 and done)
                    self.assertEqual(done.returncode, 1)
                    self.assertIn(f"STUCK ({part}", actors_in(done.stdout)[actor])
                    self.assertIn(f'member "n3" do not answer: {actor}.', done.stderr)
            self.healthy_report()

    def test_a_stuck_front_is_named_as_a_cause_of_silence(self):
        with stopped_thread(self.member, "http"):
            done = self.probe()
        self.assertEqual(done.returncode, 1)
        self.assertIn("HTTP front is stuck", done.stderr)
        self.healthy_report()


if __name__ == "__main__":
    unittest.main()
