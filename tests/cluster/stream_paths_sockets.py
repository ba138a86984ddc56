"""The sweep's paths to a TCP server in the instance: forwarded ports and proxy devices.

These streams have no exit code: a reader takes an orderly end for a success, and a reset for a failure."""
import contextlib
import ctypes
import json
import queue
import socket
import ssl
import struct
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from loopback import free_port
from stream_clients import TransferFailed, open_socket
from stream_draw import EARLY_CLOSE, KILLS, OF_BOTH_SIDES, SLOW_INSTANCE, path

INNER_PORT = 4321
WITHOUT_KILLS = tuple(each for each in OF_BOTH_SIDES if each not in KILLS)  # no member carries the connections of a proxy device


def listen_inside(init):
    """Moves the calling thread into the container's network namespace."""
    with open(f"/proc/{init}/ns/net") as namespace:
        if ctypes.CDLL(None, use_errno=True).setns(namespace.fileno(), 0) != 0:
            raise OSError(ctypes.get_errno(), "setns")
    return socket.create_server(("0.0.0.0", INNER_PORT), backlog=1024)


class InnerServer:
    """Listens in the container, also behind a proxy device. Hands each connection to the draw whose number is in its first four bytes."""

    def __init__(self, rig):
        with ThreadPoolExecutor(1) as thread:
            self.listener = thread.submit(listen_inside, rig.init).result()
        self.waiting, self.proxy_port = {}, free_port()
        proxy = {"type": "proxy", "listen": f"tcp:127.0.0.1:{self.proxy_port}", "connect": f"tcp:127.0.0.1:{INNER_PORT}"}
        rig.owner.unix().done("PATCH", "/1.0/instances/c", {"devices": {"p": proxy}})
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with self.listener, contextlib.suppress(OSError):  # `close` shuts the listener down
            while True:
                threading.Thread(target=self.hand_over, args=(self.listener.accept()[0],), daemon=True).start()

    def hand_over(self, connection):
        self.waiting.pop(connection.recv(4, socket.MSG_WAITALL)).put(connection)

    def peer_of(self, draw, client):
        key = struct.pack(">I", draw.number)
        accepted = self.waiting[key] = queue.SimpleQueue()
        client.sendall(key)
        peer = draw.cleanups.enter_context(accepted.get(timeout=draw.timeout_s))
        peer.settimeout(draw.timeout_s)
        return peer

    def close(self):
        self.listener.shutdown(socket.SHUT_RDWR)


def paced_parts(draw, is_instance):
    """Yields the sizes of a side's reads or writes, at the pace of the draw."""
    is_slow = is_instance and draw.disturbance == SLOW_INSTANCE
    time.sleep(draw.take_instance_pause_s() if is_instance else 0)
    while True:
        yield max(1000, draw.size // 200) if is_slow else 1 << 17
        time.sleep(0.002 if is_slow else 0)


def send_and_close(draw, connection, is_instance):
    with connection:
        at, sizes = 0, paced_parts(draw, is_instance)
        while (size := next(sizes)) and at < draw.size:
            connection.sendall(draw.data[at:at + size])
            at += size
        if isinstance(connection, ssl.SSLSocket):
            connection.unwrap()


def receive_and_close(draw, connection, is_instance):
    with connection:
        parts, sizes = [], paced_parts(draw, is_instance)
        while part := connection.recv(next(sizes)):
            parts.append(part)
        return b"".join(parts)


def carry(draw, client, is_upload):
    peer = draw.rig.inner_server.peer_of(draw, client)
    sender, receiver = (client, peer) if is_upload else (peer, client)
    # A unix socket has no reset: neither its client nor the member can tell a break on it from an end.
    hides_breaks = client.family == socket.AF_UNIX and (not is_upload or draw.disturbance == EARLY_CLOSE)
    with ThreadPoolExecutor(1) as thread, draw.transfer():
        sent = thread.submit(send_and_close, draw, sender, not is_upload)
        arrived = receive_and_close(draw, receiver, is_upload)
        if hides_breaks and len(arrived) < draw.size and draw.data.startswith(arrived):
            raise TransferFailed(f"the stream has ended after {len(arrived)} bytes")
        draw.compare(arrived)
        sent.result()


def forwarded_port(draw):
    return draw.route.upgrade("POST", "/1.0/instances/c/port-forward", "tcp", json.dumps({"address": "127.0.0.1", "port": INNER_PORT}).encode())


def proxy_port(draw):
    client = draw.cleanups.enter_context(open_socket(draw.tapped(draw.rig.inner_server.proxy_port)))
    client.settimeout(draw.timeout_s)
    return client


@path(3, OF_BOTH_SIDES)
def port_forward_upload(draw):
    carry(draw, forwarded_port(draw), True)


@path(3, OF_BOTH_SIDES)
def port_forward_download(draw):
    carry(draw, forwarded_port(draw), False)


@path(2, WITHOUT_KILLS)
def proxy_upload(draw):
    carry(draw, proxy_port(draw), True)


@path(2, WITHOUT_KILLS)
def proxy_download(draw):
    carry(draw, proxy_port(draw), False)
