"""Proxy devices: connections that go through the border of a container, either way."""
import os
import resource
import socket
import struct
import subprocess
import unittest

from loopback import free_port, wait_for
from on_three import WithImage

ECHO = """
import socket, sys
how, where = sys.argv[1], sys.argv[2]
kind = socket.SOCK_DGRAM if how == "udp" else socket.SOCK_STREAM
s = socket.socket(socket.AF_UNIX if how == "unix" else socket.AF_INET, kind)
s.bind(where if how == "unix" else ("127.0.0.1", int(where)))
if how == "udp":
    print("ready", flush=True)
    while True:
        data, who = s.recvfrom(65536)
        s.sendto(data, who)
s.listen(5)
print("ready", flush=True)
while True:
    c, _ = s.accept()
    while data := c.recv(65536):
        c.sendall(data)
    c.close()
"""


class Proxies(WithImage):
    def setUp(self):
        self.unix = self.cluster[0].unix(60)
        self.unix.done("POST", "/1.0/instances?target=n1",
                       {"name": "c1", "start": True, "source": {"type": "image", "alias": "tiny"}})
        self.addCleanup(self.drop)

    def drop(self):
        if self.unix.get("/1.0/instances/c1").metadata["status"] != "Stopped":
            self.power("stop")
        self.unix.done("DELETE", "/1.0/instances/c1")

    def power(self, action):
        self.unix.done("PUT", "/1.0/instances/c1/state", {"action": action, "force": True})

    def init(self):
        return self.unix.get("/1.0/instances/c1/state").metadata["pid"]

    def echo(self, how, where, inside=True):
        """Somebody who says what he hears, in the container or on the server."""
        enter = ["nsenter", "--target", str(self.init()), "--net"] if inside else []
        one = subprocess.Popen([*enter, "python3", "-c", ECHO, how, str(where)], stdout=subprocess.PIPE)
        self.addCleanup(one.wait)
        self.addCleanup(one.kill)
        self.assertEqual(one.stdout.readline(), b"ready\n")
        return one

    def put(self, devices):
        self.unix.done("PUT", "/1.0/instances/c1", {**self.unix.get("/1.0/instances/c1").metadata, "devices": devices})

    def hear(self, family, where, kind=socket.SOCK_STREAM, data=b"hello" * 1000):
        with socket.socket(family, kind) as s:
            s.settimeout(10)
            s.connect(where)
            s.sendall(data)
            if kind == socket.SOCK_STREAM:
                s.shutdown(socket.SHUT_WR)
            heard = b""
            while len(heard) < len(data):
                if not (more := s.recv(65536)):
                    break
                heard += more
            return heard == data

    def test_a_port_is_one_instances(self) -> None:
        """All who listen are root's: the kernel would share its clients among them."""
        port = free_port()
        proxy = {"type": "proxy", "listen": f"udp:127.0.0.1:{port}", "connect": "udp:127.0.0.1:4321"}
        self.echo("udp", 4321)
        self.put({"p": proxy})
        self.unix.done("POST", "/1.0/instances?target=n1",
                       {"name": "c2", "start": True, "source": {"type": "image", "alias": "tiny"}})
        refused = self.unix.ask("PATCH", "/1.0/instances/c2", {"devices": {"p": proxy}})
        self.unix.done("PUT", "/1.0/instances/c2/state", {"action": "stop", "force": True})
        self.unix.done("DELETE", "/1.0/instances/c2")
        self.assertIn("Address already in use", refused.json["error"])
        for _ in range(5):  # each is a client of its own
            self.assertTrue(self.hear(socket.AF_INET, ("127.0.0.1", port), socket.SOCK_DGRAM, b"x"))

    def test_into_the_container(self):
        first, second = free_port(), free_port()
        self.echo("tcp", 4321)
        self.put({"p": {"type": "proxy", "listen": f"tcp:127.0.0.1:{first},{second}", "connect": "tcp:127.0.0.1:4321"}})
        for port in (first, second):
            self.assertTrue(self.hear(socket.AF_INET, ("127.0.0.1", port), data=b"x" * 5_000_000))
        self.power("restart")
        self.echo("tcp", 4321)
        self.assertTrue(self.hear(socket.AF_INET, ("127.0.0.1", first)))
        self.put({})
        with self.assertRaises(ConnectionRefusedError):
            self.hear(socket.AF_INET, ("127.0.0.1", first))
        with socket.create_server(("127.0.0.1", first)):  # a start that cannot listen is told
            self.power("stop")
            self.put({"p": {"type": "proxy", "listen": f"tcp:127.0.0.1:{first}", "connect": "tcp:127.0.0.1:4321"}})
            with self.assertRaisesRegex(AssertionError, "Address already in use"):
                self.power("start")

    def test_datagrams_and_sockets_with_a_path(self):
        port, path = free_port(), os.path.join(self.cluster.folder, "p.sock")
        self.echo("udp", 4322)
        inside = f"/proc/{self.init()}/root/run.sock"
        self.echo("unix", inside, inside=False)
        self.put({"u": {"type": "proxy", "listen": f"udp:127.0.0.1:{port}", "connect": "udp:127.0.0.1:4322"},
                  "s": {"type": "proxy", "listen": f"unix:{path}", "connect": "unix:/run.sock", "mode": "0600"}})
        for n in range(3):
            self.assertTrue(self.hear(socket.AF_INET, ("127.0.0.1", port), socket.SOCK_DGRAM, b"%d" % n))
        self.assertTrue(self.hear(socket.AF_UNIX, path))
        self.assertEqual(os.stat(path).st_mode & 0o777, 0o600)

    def service(self, kind):
        """Returns a socket of this process on the container's side of a new proxy device, and the device's address."""
        service, address = socket.socket(type=kind), ("127.0.0.1", free_port())
        self.addCleanup(service.close)
        service.settimeout(60)
        service.bind(("127.0.0.1", 0))
        how = "udp" if kind == socket.SOCK_DGRAM else "tcp"
        # The connection enters the container through one device, and leaves it through a second device.
        self.put({"in": {"type": "proxy", "listen": f"{how}:127.0.0.1:{address[1]}", "connect": f"{how}:127.0.0.1:99"},
                  "out": {"type": "proxy", "listen": f"{how}:127.0.0.1:99", "connect": f"{how}:127.0.0.1:{service.getsockname()[1]}",
                          "bind": "instance"}})
        return service, address

    def test_more_udp_clients_than_the_table_holds_are_served_from_one_port_each(self):
        service, address = self.service(socket.SOCK_DGRAM)
        for number in range(17_000):
            with socket.socket(type=socket.SOCK_DGRAM) as client:
                client.settimeout(60)
                client.bind((f"127.1.{number // 250}.{1 + number % 250}", 0))
                burst = 5 if number % 500 == 0 else 1
                for _ in range(burst):
                    client.sendto(b"query", address)
                [sender] = {service.recvfrom(9)[1] for _ in range(burst)}
                service.sendto(b"answer", sender)
                self.assertEqual(client.recv(9), b"answer")

    def test_1500_tcp_connections_are_served_at_once_and_a_reset_is_passed_on(self):
        resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
        service, address = self.service(socket.SOCK_STREAM)
        service.listen()
        for _ in range(1500):
            client = socket.create_connection(address, 60)
            accepted = service.accept()[0]
            self.addCleanup(client.close)
            self.addCleanup(accepted.close)
        accepted.sendall(b"part")
        self.assertEqual(client.recv(9), b"part")
        accepted.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        accepted.close()
        self.assertRaises(ConnectionResetError, client.recv, 9)

    def test_out_of_the_container(self):
        port = free_port()
        self.echo("tcp", port, inside=False)
        self.put({"p": {"type": "proxy", "listen": "tcp:127.0.0.1:99", "connect": f"tcp:127.0.0.1:{port}", "bind": "instance"}})
        ask = "import socket; s = socket.create_connection(('127.0.0.1', 99)); s.sendall(b'hi'); print(s.recv(9))"
        said = subprocess.run(["nsenter", "--target", str(self.init()), "--net", "python3", "-c", ask], capture_output=True, text=True)
        self.assertEqual(said.stdout, "b'hi'\n", said.stderr)
        init = self.init()
        self.power("stop")
        wait_for(lambda: not os.path.exists(f"/proc/{init}"))


if __name__ == "__main__":
    unittest.main()
