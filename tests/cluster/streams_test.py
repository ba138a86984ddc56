"""A seeded sweep over the paths of streams, which compares checksums and results.

MUSTER_DRAWS, MUSTER_SEED and MUSTER_PAUSE_S set the number of draws, their seed, and the longest pause."""
import contextlib
import hashlib
import http.client
import os
import random
import socket
import struct
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from clients import make_certificate, raw_tls, raw_unix, run_in, trust
from loopback import TIMEOUT_S, Cluster, WebSocket, upload_image, wait_for

BUFFER_SIZES = [0, 125, 4096, 16 << 10, 32 << 10, 64 << 10, 128 << 10, 256 << 10, 512 << 10, 1 << 20, 4 << 20]
PAUSE_S = float(os.environ.get("MUSTER_PAUSE_S", "1"))
TEXT, BINARY, CLOSE, PING, PONG = 1, 2, 8, 9, 10


def frame(opcode, payload=b""):
    size = bytes([0x80 | len(payload)]) if len(payload) < 126 else b"\xff" + struct.pack(">Q", len(payload))
    return bytes([0x80 | opcode]) + size + bytes(4) + payload


def read_output(connection):
    """Reads like the stock client: answers pings, and stops at the end marker."""
    parts = []
    while (message := connection.read_any())[0] != TEXT:
        if message[0] == PING:
            connection.sock.sendall(frame(PONG, message[1]))
        else:
            parts.append(message[1])
    return b"".join(parts)


def checksum(data):
    return hashlib.md5(data).hexdigest()


class Route:
    """A client of one member, on its unix socket or over HTTPS."""

    def __init__(self, member, certificate):
        self.member, self.certificate = member, certificate
        self.api = member.tls(*certificate) if certificate else member.unix()
        self.sockets = []

    def connect(self):
        self.sockets.append(raw_tls(self.member, *self.certificate) if self.certificate else raw_unix(self.member))
        self.sockets[-1].settimeout(TIMEOUT_S + PAUSE_S)
        return self.sockets[-1]

    def exec(self, script):
        begun = self.api.ask("POST", "/1.0/instances/c/exec", {"command": ["sh", "-c", script], "wait-for-websocket": True})
        url, secrets = begun.json["operation"], begun.metadata["metadata"]["fds"]
        self.api.close()
        return url, {name: WebSocket(self.connect(), f"{url}/websocket?secret={secrets[name]}") for name in ("control", "0", "1", "2")}

    def request(self, method, path, length=0):
        connection = self.connect()
        connection.sendall(f"{method} {path} HTTP/1.1\r\nHost: m\r\nContent-Length: {length}\r\n\r\n".encode())
        return connection

    def close(self):
        for one in (self.api, *self.sockets):
            one.close()


def response_of(connection):
    response = http.client.HTTPResponse(connection)
    response.begin()
    return response


class Streams(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(3)
        cls.addClassCleanup(cls.cluster.close)
        cls.cluster.wait_voters(3)
        cls.owner, cls.other, _ = cls.cluster.members
        cls.certificate = make_certificate(cls.cluster.folder, "client")
        trust(cls.owner, "client", cls.certificate)
        upload_image(cls.owner.unix(), cls.cluster.folder)
        cls.owner.unix().done("POST", "/1.0/instances?target=n1", {"name": "c", "start": True, "source": {"type": "image", "alias": "tiny"}})
        cls.root = f"/proc/{cls.owner.unix().get('/1.0/instances/c/state').metadata['pid']}/root"

    def inside(self, script):
        return run_in(self.owner.unix(), "c", "sh", "-c", script)[1]

    def store(self, path, data):
        self.inside(f"touch {path}")
        with open(self.root + path, "wb") as file:
            file.write(data)

    def stored(self, path):
        with open(self.root + path, "rb") as file:
            return checksum(file.read())

    def result_of(self, operation):
        """Returns the exit code, or the error of a failed operation."""
        ended = self.owner.unix().get(operation + "/wait?timeout=50")
        return ended.json.get("error") or ended.metadata["metadata"]["return"]

    def exec_input(self, route, path, data, pause_s, draw):
        operation, channels = route.exec(f"sleep {pause_s}; md5sum")
        size = draw.choice([4096, 32 << 10, len(data) + 1])
        for at in range(0, len(data), size):
            channels["0"].sock.sendall(frame(BINARY, data[at:at + size]))
        channels["0"].sock.sendall(frame(draw.choice([TEXT, CLOSE])))
        self.assertEqual((read_output(channels["1"])[:32].decode(), self.result_of(operation)), (checksum(data), 0))

    def broken_exec_input(self, route, path, data, pause_s, draw):
        operation, channels = route.exec(f"(echo started; cat >/dev/null; touch {path}); true")
        channels["1"].read()
        channels["0"].sock.sendall(frame(BINARY, data + b"..")[:-1])
        channels["0"].sock.close()
        self.assertIn("input may be incomplete", str(self.result_of(operation)))
        self.assertFalse(os.path.exists(self.root + path))

    def exec_output(self, route, path, data, pause_s, draw):
        self.store(path, data)
        operation, channels = route.exec(f"(sleep 0.1; cat {path}) & exit 3" if draw.random() < 0.3 else f"cat {path}; exit 3")
        time.sleep(pause_s)
        self.assertEqual((checksum(read_output(channels["1"])), self.result_of(operation)), (checksum(data), 3))

    def recorded_output(self, route, path, data, pause_s, draw):
        self.store(path, data)
        done = route.api.done("POST", "/1.0/instances/c/exec", {"command": ["cat", path], "record-output": True})
        connection = route.request("GET", done["metadata"]["output"]["1"])
        time.sleep(pause_s)
        self.assertEqual(checksum(response_of(connection).read()), checksum(data))

    def file_download(self, route, path, data, pause_s, draw):
        self.store(path, data)
        connection = route.request("GET", f"/1.0/instances/c/files?path={path}")
        time.sleep(pause_s)
        self.assertEqual(checksum(response_of(connection).read()), checksum(data))

    def file_upload(self, route, path, data, pause_s, draw):
        self.store(path, b"old")
        os.setxattr(self.root + path, "user.note", b"kept")
        self.inside(f"chown 7:8 {path}; chmod 640 {path}" + draw.choice(["", f"; ln {path} {path}.link"]))
        before = os.stat(self.root + path)
        connection, half = route.request("POST", f"/1.0/instances/c/files?path={path}", len(data)), len(data) // 2
        connection.sendall(data[:half])
        time.sleep(pause_s if len(data) > 64 << 10 else 0)  # a smaller body must arrive within ten seconds
        connection.sendall(data[half:])
        self.assertEqual((response_of(connection).status, self.stored(path)), (200, checksum(data)))
        after = os.stat(self.root + path)
        self.assertEqual((after.st_uid, after.st_gid, after.st_mode, after.st_nlink, os.getxattr(self.root + path, "user.note")),
                         (before.st_uid, before.st_gid, before.st_mode, before.st_nlink, b"kept"))

    def broken_file_upload(self, route, path, data, pause_s, draw):
        self.store(path, b"old")
        connection = route.request("POST", f"/1.0/instances/c/files?path={path}", len(data) + 1)
        connection.sendall(data)
        socket.socket.shutdown(connection, socket.SHUT_WR)
        with contextlib.suppress(OSError):
            while connection.recv(4096):
                pass
        self.assertEqual(self.stored(path), checksum(b"old"))

    def test_every_draw_is_complete_or_fails(self):
        seed = os.environ.get("MUSTER_SEED", "1")
        paths = [self.exec_input, self.broken_exec_input, self.exec_output, self.recorded_output, self.file_download, self.file_upload,
                 self.broken_file_upload]

        def run(number):
            draw = random.Random(f"{seed} {number}")
            path, member, is_https = paths[number % len(paths)], draw.choice([self.owner, self.other]), draw.random() < 0.5
            size = max(0, draw.choice(BUFFER_SIZES) * draw.choice([1, 1, 3]) + draw.randint(-1, 1))
            pause_s = round(draw.uniform(0.2, 1) * PAUSE_S, 1) if draw.random() < 0.2 else 0
            with contextlib.closing(Route(member, self.certificate if is_https else None)) as route:
                try:
                    path(route, f"/root/draw-{number}", draw.randbytes(size), pause_s, draw)
                except (AssertionError, OSError, EOFError, http.client.HTTPException) as error:
                    return f"draw {number}: {path.__name__} of {size} bytes on {member.name}, HTTPS {is_https}, pause {pause_s} s: {error!r}"
            self.inside(f"rm -f /root/draw-{number} /root/draw-{number}.link")
            return None
        with ThreadPoolExecutor(int(8 + PAUSE_S)) as pool:
            self.assertEqual([error for error in pool.map(run, range(int(os.environ.get("MUSTER_DRAWS", "70")))) if error], [])
        wait_for(lambda: not [name for name in os.listdir(self.root + "/root") if name.startswith(".muster-upload")])

    def test_loss_of_the_forwarding_member_fails_the_operations_whose_streams_it_carried(self):
        route = Route(self.other, None)
        self.addCleanup(route.close)
        reader, inputs = route.exec("(echo ready; cat; touch /root/saw-the-end); true")
        inputs["0"].sock.sendall(frame(BINARY, b"first half"))
        echoed = b""
        while not echoed.endswith(b"half"):
            echoed += inputs["1"].read()[1]
        writer, outputs = route.exec("head -c 100000 /dev/zero; read line; head -c 900000 /dev/zero; touch /root/written")
        while (message := outputs["1"].read_any()) != (PING, b"output begun"):
            pass
        outputs["1"].sock.sendall(frame(PONG, message[1]))
        outputs["0"].sock.sendall(frame(TEXT))
        wait_for(lambda: os.path.exists(self.root + "/root/written"))
        self.other.kill()
        self.addCleanup(self.other.wait_for_quorum)
        self.addCleanup(self.cluster.restart, self.other)
        self.assertIn("input may be incomplete", str(self.result_of(reader)))
        self.assertFalse(os.path.exists(self.root + "/root/saw-the-end"))
        self.assertIn("connection to its client", str(self.result_of(writer)))

    def test_client_that_ignores_pings_may_reset_its_connection_after_the_end_marker(self):
        with contextlib.closing(Route(self.owner, self.certificate)) as route:
            operation, channels = route.exec("head -c 100000 /dev/zero")
            while channels["1"].read()[0] != TEXT:
                pass
            channels["1"].sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            channels["1"].close()
            self.assertEqual(self.result_of(operation), 0)

    def test_client_that_leaves_before_the_start_is_not_reported_as_a_timeout(self):
        begun = self.owner.unix().ask("POST", "/1.0/instances/c/exec", {"command": ["true"], "wait-for-websocket": True})
        operation = begun.json["operation"]
        WebSocket.unix(self.owner.socket, f"{operation}/websocket?secret={begun.metadata['metadata']['fds']['control']}").close()
        self.assertIn("its client left", self.result_of(operation))

    def test_child_of_a_command_whose_client_has_left_gets_sigpipe(self):
        with contextlib.closing(Route(self.owner, None)) as route:
            operation, channels = route.exec("(yes; touch /root/pipe-closed); true")
            channels["1"].read()
        wait_for(lambda: os.path.exists(self.root + "/root/pipe-closed"))
        self.assertNotEqual(self.result_of(operation), 0)

    def test_more_paused_uploads_than_http_workers_do_not_block_requests(self):
        with contextlib.closing(Route(self.owner, None)) as route:
            for _ in range(460):
                route.request("POST", "/1.0/images", 1 << 20).sendall(b"x")
            self.assertEqual(self.inside("echo served"), "served\n")


if __name__ == "__main__":
    unittest.main()
