"""The clients of the stream tests: raw connections and the stock client, on a unix socket or over HTTPS."""
import hashlib
import http.client
import json
import os
import shutil
import socket
import ssl
import struct
import subprocess
import tempfile
import time

from loopback import ROOT, TIMEOUT_S, WebSocket, tls_context

INCUS = os.environ.get("MUSTER_INCUS", os.path.join(ROOT, "build/incus-client/incus"))
TEXT, BINARY, CLOSE, PING, PONG = 1, 2, 8, 9, 10
OP_IGNORE_UNEXPECTED_EOF = 0x80  # of OpenSSL 3; hides the difference between an end and a break


class TransferFailed(Exception):
    """The client or the server has reported a failure."""


def checksum(data):
    return f"{len(data)} bytes, MD5 {hashlib.md5(data).hexdigest()}"


def frame(opcode, payload=b""):
    size = bytes([0x80 | len(payload)]) if len(payload) < 126 else b"\xff" + struct.pack(">Q", len(payload))
    return bytes([0x80 | opcode]) + size + bytes(4) + payload


def messages_of(connection):
    """Yields the messages, and answers pings. Unlike the socket's timeout, the deadline is not extended by pings."""
    last_data_at = time.monotonic()
    while True:
        opcode, payload = connection.read_any()
        if opcode != PING:
            last_data_at = time.monotonic()
        elif time.monotonic() > last_data_at + connection.sock.gettimeout():
            raise TimeoutError("the WebSocket carries only pings")
        else:
            connection.sock.sendall(frame(PONG, payload))
        yield opcode, payload


def output_parts(connection):
    """Reads like the stock client: answers pings, and takes the end marker, a close frame and a lost connection for the end."""
    try:
        for opcode, payload in messages_of(connection):
            if opcode in (TEXT, CLOSE):
                return
            if opcode == BINARY:
                yield payload
    except (EOFError, ConnectionError, ssl.SSLError):
        return


def read_output(connection):
    return b"".join(output_parts(connection))


def answer_first_ping(connection):
    """Returns the output before the ping, which follows the first 32 KiB."""
    output, messages = b"", messages_of(connection)
    while (message := next(messages))[0] != PING or len(output) < 32 << 10:
        output += message[1] if message[0] == BINARY else b""
    return output


def body_of(connection):
    """Returns the body of a successful response."""
    response = http.client.HTTPResponse(connection)
    response.begin()
    body = response.read()
    if response.status >= 400:
        raise TransferFailed(f"{response.status} {body[:300]}")
    return body


def open_socket(address):
    """Connects to the path of a unix socket, or to a port on loopback."""
    connection = socket.socket(socket.AF_UNIX if isinstance(address, str) else socket.AF_INET)
    try:
        connection.connect(address if isinstance(address, str) else ("127.0.0.1", address))
    except OSError:
        connection.close()
        raise
    return connection


class Route:
    """A client of one member: over HTTPS if it has a certificate. `address` is that of the member, or of a tap in front of the member."""

    def __init__(self, member, certificate=None, address=None, timeout_s=TIMEOUT_S):
        self.member, self.certificate, self.timeout_s = member, certificate, timeout_s
        self.address = address or (member.port if certificate else member.socket)
        self.sockets = []

    def connect(self):
        connection = open_socket(self.address)
        connection.settimeout(self.timeout_s)
        if self.certificate:
            context = tls_context(*self.certificate)
            context.options &= ~OP_IGNORE_UNEXPECTED_EOF
            connection = context.wrap_socket(connection, suppress_ragged_eofs=False)
        self.sockets.append(connection)
        return connection

    def request(self, method, path, length=0, headers=""):
        connection = self.connect()
        connection.sendall(f"{method} {path} HTTP/1.1\r\nHost: m\r\nContent-Length: {length}\r\n{headers}\r\n".encode())
        return connection

    def send(self, method, path, body=b""):
        with self.request(method, path, len(body)) as connection:
            connection.sendall(body)
            return body_of(connection)

    def upgrade(self, method, path, protocol, body=b""):
        connection = self.request(method, path, len(body), f"Connection: Upgrade\r\nUpgrade: {protocol}\r\n")
        connection.sendall(body)
        head = b""
        while not head.endswith(b"\r\n\r\n") and (byte := connection.recv(1)):
            head += byte
        if b" 101 " not in head:
            raise TransferFailed(head)
        return connection

    def open_channels(self, path, request):
        """Starts an operation. Returns its URL, and its WebSockets by name."""
        begun = json.loads(self.send("POST", path, json.dumps(request).encode()))
        url, secrets = begun["operation"], begun["metadata"]["metadata"]["fds"]
        return url, {name: WebSocket(self.connect(), f"{url}/websocket?secret={secrets[name]}") for name in sorted(secrets, reverse=True)}

    def exec(self, script, **options):
        return self.open_channels("/1.0/instances/c/exec", {"command": ["sh", "-c", script], "wait-for-websocket": True, **options})

    def close(self):
        for connection in self.sockets:
            connection.close()


class StockClient:
    """The `incus` program. Its default remote `near` is a route, and its remote `far` is a server outside the cluster."""

    def __init__(self, folder, route, far, certificate, server_certificates):
        self.folder, self.timeout_s = tempfile.mkdtemp(dir=folder), route.timeout_s
        near = f"https://127.0.0.1:{route.address}" if route.certificate else f"unix://{route.address}"
        remotes = {name: {"addr": address, "protocol": "incus", "auth_type": "tls"}
                   for name, address in (("near", near), ("far", f"https://{far.address}"))}
        with open(f"{self.folder}/config.yml", "w") as file:
            json.dump({"default-remote": "near", "remotes": remotes}, file)
        os.symlink(server_certificates, f"{self.folder}/servercerts")
        for source, name in zip(certificate, ("client.crt", "client.key")):
            os.symlink(source, f"{self.folder}/{name}")

    def run(self, *arguments, given=b"", exit_code=0):
        """Returns the standard output. Files are named relative to `folder`."""
        done = subprocess.run([INCUS, "--quiet", *arguments], input=given, capture_output=True, check=False, cwd=self.folder, timeout=self.timeout_s,
                              env={**os.environ, "INCUS_CONF": self.folder, "HOME": self.folder})
        if done.returncode != exit_code:
            raise TransferFailed(f"incus {arguments[0]} exited with {done.returncode}: {done.stderr[-400:]}")
        return done.stdout

    def write(self, name, data):
        with open(f"{self.folder}/{name}", "wb") as file:
            file.write(data)
        return name

    def read(self, name):
        with open(f"{self.folder}/{name}", "rb") as file:
            return file.read()

    def close(self):
        shutil.rmtree(self.folder)
