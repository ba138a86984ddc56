"""Many who keep the server busy for nothing: others are served meanwhile, and all comes back afterwards."""
import contextlib
import json
import os
import resource
import socket
import unittest

from clients import answer_of, is_established, make_certificate, threads_of, trust
from loopback import Cluster, Member, tls_context, wait_for

CROWD = 1000
WRITES = 100
BLOCKED_S = 2  # less than the server's shortest timeout, so a write cannot succeed by waiting until the crowd is dropped


def descriptors_of(member):
    return len(os.listdir(f"/proc/{member.process.pid}/fd"))


def resident_mib(member):
    with open(f"/proc/{member.process.pid}/statm") as f:
        return int(f.read().split()[1]) * resource.getpagesize() >> 20


class Crowds(unittest.TestCase):
    """The server has 1,024 descriptors, what a shell gives: a crowd does not fit."""

    @classmethod
    def setUpClass(cls):
        _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (min(hard, 8192), hard))
        cls.cluster = Cluster(0)
        cls.node = Member(cls.cluster.folder, "n1")
        cls.cluster.members.append(cls.node)
        cls.node.prefix = ["prlimit", "--nofile=1024:1024"]
        cls.node.start("--bootstrap").wait_ready()
        cls.trusted = make_certificate(cls.cluster.folder, "trusted")
        assert trust(cls.node, "trusted", cls.trusted).status == 201
        cls.context = tls_context(*cls.trusted)
        for n in range(WRITES):  # nothing is done for the first time afterwards
            cls.write(n)

    @classmethod
    def tearDownClass(cls):
        cls.cluster.__exit__(None, None, None)

    @classmethod
    def write(cls, number):
        """Sends a write that must succeed, on a new connection."""
        body = json.dumps({"description": str(number)})
        with cls.shake(BLOCKED_S) as s:
            s.sendall(f"PATCH /1.0/profiles/default HTTP/1.1\r\nHost: m\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
            assert answer_of(s)[0] == 200

    @classmethod
    def shake(cls, timeout=10):
        return cls.context.wrap_socket(socket.create_connection(("127.0.0.1", cls.node.port), timeout=timeout))

    @contextlib.contextmanager
    def crowd(self, what):
        """Others can write while the block's sockets are held, and nothing stays of them."""
        descriptors = descriptors_of(self.node)
        held = []
        yield held
        self.write(0)
        self.assertTrue(any(map(is_established, held)), f"the write was served only after the server had dropped all {what}")
        for n in range(1, WRITES):
            self.write(n)
        with contextlib.suppress(OSError):
            for s in held:
                s.close()
        wait_for(lambda: descriptors_of(self.node) <= descriptors + 5)
        self.assertTrue(self.node.is_running(), self.node.log_text()[-500:])

    def test_stalled_handshakes(self):
        with self.crowd("stalled handshakes") as held:
            for _ in range(CROWD):
                s = socket.create_connection(("127.0.0.1", self.node.port))
                s.sendall(b"\x16\x03\x01")
                held.append(s)

    def test_more_than_there_are_descriptors(self):
        """Whoever has shaken hands comes before those who have not."""
        before = resident_mib(self.node)
        with self.crowd("stalled handshakes, more than fit") as held:
            for _ in range(2 * CROWD):
                s = socket.create_connection(("127.0.0.1", self.node.port))
                with contextlib.suppress(OSError):
                    s.sendall(b"\x16\x03\x01")
                held.append(s)

        wait_for(lambda: resident_mib(self.node) < before + 16, 90)

    def test_half_heads(self):
        with self.crowd("half heads") as held:
            for _ in range(CROWD):
                s = self.shake()
                s.sendall(b"GET /1.0 HTTP/1.1\r\nHost: ")
                held.append(s)

    def test_trickled_bodies(self):
        with self.crowd("trickled bodies") as held:
            for _ in range(448):
                s = self.shake()
                s.sendall(b"POST /1.0/profiles HTTP/1.1\r\nHost: m\r\nContent-Length: 60000\r\n\r\n{")
                held.append(s)
            for s in held:
                with contextlib.suppress(OSError):
                    s.sendall(b" ")

    def test_abandoned_waits(self):
        made = self.node.unix().ask("POST", "/1.0/cluster/members", {"server_name": "never"})
        before = threads_of(self.node)
        path = f"/1.0/operations/{made.metadata['id']}/wait?timeout=-1"
        with self.crowd("waits") as held:
            for _ in range(200):
                s = self.shake()
                s.sendall(f"GET {path} HTTP/1.1\r\nHost: m\r\n\r\n".encode())
                held.append(s)
        self.assertLess(threads_of(self.node), before + 12, "no thread waits for an operation")

    def test_requests_in_one_go(self):
        with self.crowd("pipelining clients") as held:
            for _ in range(4):
                s = self.shake()
                s.setblocking(False)
                with contextlib.suppress(OSError):
                    while len(held) < 100_000 and s.send(b"GET /1.0/profiles HTTP/1.1\r\n\r\n" * 500):
                        pass
                held.append(s)


if __name__ == "__main__":
    unittest.main()
