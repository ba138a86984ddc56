"""The events that the Raft log does not carry: their way through event hubs, and their arrival when hubs are lost."""
import collections
import contextlib
import itertools
import json
import os
import re
import signal
import socket
import subprocess
import threading
import time
import unittest

from loopback import Cluster, WebSocket, wait_for

SCRIPTLET = """def instance_placement(request, candidate_members):
    log_info("info about ", request.name)
    log_warn("warning about ", request.name)
    log_error("error about ", request.name)
"""


class Listener:
    """Collects the events of all members that a client of one member receives."""

    def __init__(self, member):
        self.socket = WebSocket.unix(member.socket, "/1.0/events?type=operation,logging,network-acl", 600)
        self.events = []
        threading.Thread(target=self.read, daemon=True).start()

    def read(self):
        with contextlib.suppress(OSError, EOFError, AssertionError):
            while (frame := self.socket.read())[0] == 1:
                self.events.append(json.loads(frame[1]))

    def messages(self, kind, origin=None):
        return [event["metadata"]["message"].split(" " * 8)[0] for event in list(self.events)
                if event["type"] == kind and origin in (None, event["location"])]

    def finished_operations(self):
        return collections.Counter(event["metadata"]["id"] for event in list(self.events)
                                   if event["type"] == "operation" and event["metadata"]["status"] == "Success")


class Source:
    """Causes events on one member, and remembers them: lines on its syslog socket, and operations."""

    def __init__(self, member):
        self.member, self.lines, self.operations = member, [], []
        self.api = member.unix()
        self.path = os.path.join(member.dir, "syslog.socket")
        self.api.done("PATCH", "/1.0", {"config": {"core.syslog_socket": "true"}})
        self.api.done("POST", f"/1.0/instances?target={member.name}", {"name": f"on-{member.name}", "source": {"type": "none"}})
        wait_for(lambda: os.path.exists(self.path))

    def send_line(self, size=0):
        self.lines.append(f"line {len(self.lines)}")
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as sender:
            sender.sendto((self.lines[-1] + " " * 8 + "x" * size).encode(), self.path)

    def run_operation(self):
        """A write is refused for a moment while the roles change; such a request causes no successful operation."""
        path = f"/1.0/instances/on-{self.member.name}"
        started = self.api.ask("PUT", path, {"profiles": ["default"], "description": str(len(self.operations))})
        if started.status == 202:
            ended = self.api.get(started.json["operation"] + "/wait?timeout=60")
            if ended.status == 200 and (ended.metadata or {}).get("status") == "Success":
                self.operations.append(ended.metadata["id"])


def bytes_sent_between(members):
    """Returns the kernel's count of the bytes on each TCP connection between these members."""
    pids = {str(member.process.pid) for member in members}
    listing = subprocess.run(["ss", "-HOtinp"], capture_output=True, text=True, check=True).stdout
    ends = {}
    for line in listing.splitlines():
        if pids & set(re.findall(r"pid=(\d+)", line)):
            sent = re.search(r"bytes_sent:(\d+)", line)
            ends[tuple(line.split()[3:5])] = int(sent[1]) if sent else 0
    return {pair: sent for pair, sent in ends.items() if pair[::-1] in ends}


class EventHubs(unittest.TestCase):
    def start(self, count, watched):
        self.cluster = self.enterContext(Cluster(count))
        self.cluster.wait_voters(3)
        self.watched = [self.cluster[i] for i in watched]
        self.sources = [Source(member) for member in self.watched]
        self.listeners = {member.name: Listener(member) for member in self.watched}
        for listener in self.listeners.values():
            self.addCleanup(listener.socket.close)

    def make_hubs(self, hubs):
        for hub in hubs:
            self.cluster[0].unix().done("PATCH", f"/1.0/cluster/members/{hub.name}", {"roles": ["event-hub"]})
        for member in self.watched:
            wait_for(lambda member=member: re.search(f"route: through ({'|'.join(hub.name for hub in hubs)}); sources: 1;",
                                                     member.muster("probe", member.address).stdout))

    def assert_each_event_arrives_once(self):
        for source in self.sources:
            source.send_line()  # an origin's events keep their order, so a repeated event would arrive before this line
        for (name, listener), source in itertools.product(self.listeners.items(), self.sources):
            origin = source.member.name
            wait_for(lambda listener=listener, source=source: source.lines[-1] in listener.messages("network-acl", source.member.name))
            self.assertEqual(listener.messages("network-acl", origin), source.lines, f"from {origin} to {name}")
            wait_for(lambda listener=listener, source=source: set(source.operations) <= set(listener.finished_operations()))
            self.assertEqual({listener.finished_operations()[one] for one in source.operations} - {1}, set(), f"from {origin} to {name}")

    def bytes_between_watched_members(self):
        """Sends 400 kB of events from each watched member."""
        before = bytes_sent_between(self.watched)
        for source in self.sources:
            for _ in range(100):
                source.send_line(4000)
            self.assert_each_event_arrives_once()
        return sum(sent - before.get(pair, 0) for pair, sent in bytes_sent_between(self.watched).items())

    @contextlib.contextmanager
    def steady_events(self):
        stop = threading.Event()

        def produce(source):
            while not stop.wait(0.02):
                source.send_line()
                if len(source.lines) % 10 == 0:
                    source.run_operation()
        threads = [threading.Thread(target=produce, args=[source]) for source in self.sources]
        for thread in threads:
            thread.start()
        try:
            yield
        finally:
            stop.set()
            for thread in threads:
                thread.join()

    def wait_for_new_lines(self):
        """Waits until a line that is sent from now on has reached every listener."""
        counts = {source: len(source.lines) for source in self.sources}
        wait_for(lambda: all(len(listener.messages("network-acl", source.member.name)) > count + 10
                             for listener in self.listeners.values() for source, count in counts.items()), every_s=0.1)

    def lose_hubs_under_load(self, hubs):
        """The first hub falls silent with events in its sockets, like a server without power. The second is killed."""
        with self.steady_events():
            for hub, signal_number in zip(hubs, (signal.SIGSTOP, signal.SIGKILL), strict=True):
                self.wait_for_new_lines()
                hub.process.send_signal(signal_number)
            self.wait_for_new_lines()
        self.assert_each_event_arrives_once()
        self.assertTrue(all(source.operations for source in self.sources))

    def test_events_pass_through_hubs_and_arrive_once_when_the_hubs_are_lost(self):
        self.start(6, range(4))
        hubs = self.cluster.members[4:]
        all_copies = 4 * 3 * 400_000
        self.assertGreater(self.bytes_between_watched_members(), all_copies)
        self.make_hubs(hubs)
        began = time.monotonic()
        sent = self.bytes_between_watched_members()
        self.assertLess(sent, 100_000 + 30_000 * (time.monotonic() - began))  # heartbeats
        self.lose_hubs_under_load(hubs)
        self.assertGreater(self.bytes_between_watched_members(), all_copies)

        with self.steady_events():
            hubs[0].process.send_signal(signal.SIGCONT)
            self.cluster.restart(hubs[1])
            self.make_hubs(hubs)
            self.wait_for_new_lines()
        self.assert_each_event_arrives_once()

    def test_spares_of_a_large_cluster_use_hubs_and_then_the_leader(self):
        self.start(9, (5, 6))
        hubs = self.cluster.members[7:]
        self.assert_each_event_arrives_once()
        self.make_hubs(hubs)
        self.lose_hubs_under_load(hubs)

    def test_log_lines_reach_the_listeners_on_all_members(self):
        self.start(3, range(3))
        self.cluster[0].unix().done("PATCH", "/1.0", {"config": {"instances.placement.scriptlet": SCRIPTLET}})
        self.cluster[1].unix().done("POST", "/1.0/instances", {"name": "placed", "source": {"type": "none"}})
        self.assert_each_event_arrives_once()
        for name, listener in self.listeners.items():
            lines = [event for event in listener.events if event["type"] == "logging" and "about placed" in event["metadata"]["message"]]
            self.assertEqual([line["metadata"]["level"] for line in lines], ["info", "warning", "error"], name)
            debug = {event["location"] for event in listener.events if event["type"] == "logging" and event["metadata"]["level"] == "debug"}
            self.assertLessEqual(debug, {name})


if __name__ == "__main__":
    unittest.main()
