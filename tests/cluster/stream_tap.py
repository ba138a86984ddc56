"""A relay between a client and a member. It makes any client slow, lets it pause, or cuts its connections in the middle of a transfer."""
import contextlib
import fcntl
import select
import socket
import struct
import termios
import threading
import time

from loopback import TIMEOUT_S, wait_for
from stream_clients import open_socket

CHECK_INTERVAL_S = 0.1


def reset_on_close(connection):
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))


def has_delivered(connection):
    """Returns whether the peer has taken all bytes, or has gone."""
    poller = select.poll()
    poller.register(connection, 0)
    return bool(poller.poll(0)) or fcntl.ioctl(connection, termios.TIOCOUTQ, bytes(4)) == bytes(4)


class Flow:
    """One direction of a connection."""

    def __init__(self, source, target):
        self.source, self.target, self.pending, self.count, self.is_open = source, target, b"", 0, True
        self.was_source_reset = False

    def read(self, size):
        try:
            self.pending = self.source.recv(size)
        except BlockingIOError:
            return
        except ConnectionError:
            self.was_source_reset = True
        self.count += len(self.pending)
        self.is_open = bool(self.pending)
        if not self.is_open and not self.was_source_reset:
            with contextlib.suppress(OSError):  # the opposite flow notices a lost target
                self.target.shutdown(socket.SHUT_WR)

    def write(self, opposite):
        try:
            self.pending = self.pending[self.target.send(self.pending):]
        except BlockingIOError:
            return
        except ConnectionError as error:  # the kernel reports a reset only once
            opposite.was_source_reset |= isinstance(error, ConnectionResetError)
            self.pending, self.is_open = b"", False


class Tap:
    """Relays to `target`, a socket's path or a port. Calls `midway` once, when one flow has carried `midway_bytes`; that connection waits."""

    def __init__(self, target, path, midway_bytes, midway, slow_part_bytes=0):
        self.target, self.midway_bytes, self.slow_part_bytes = target, midway_bytes, slow_part_bytes
        self.pending_calls, self.is_cut = [midway], False
        if isinstance(target, str):
            self.listener, self.address = socket.create_server(path, family=socket.AF_UNIX), path
        else:
            self.listener = socket.create_server(("127.0.0.1", 0))
            self.address = self.listener.getsockname()[1]
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with self.listener, contextlib.suppress(OSError):  # `cut` shuts the listener down
            while True:
                threading.Thread(target=self.serve, args=(self.listener.accept()[0],), daemon=True).start()

    def serve(self, client):
        with client, contextlib.suppress(ConnectionRefusedError, FileNotFoundError), open_socket(self.target) as server:
            for connection in (client, server):
                connection.setblocking(False)
                if connection.family == socket.AF_INET:
                    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            if not self.carry(Flow(client, server), Flow(server, client)):
                reset_on_close(client)
                reset_on_close(server)

    def carry(self, up, down):
        """Returns whether the connection has ended in order."""
        while (up.is_open or down.is_open) and not self.is_cut:
            events = {up.source: 0, down.source: 0}
            for flow, opposite in ((up, down), (down, up)):
                if flow.is_open and not flow.pending:
                    self.read(flow, opposite)
                if flow.pending and not self.is_cut:
                    flow.write(opposite)
                if not flow.is_open and flow.was_source_reset:
                    wait_for(lambda target=flow.target: self.is_cut or has_delivered(target), 3 * TIMEOUT_S)
                    return False
                if flow.is_open:
                    events[flow.target if flow.pending else flow.source] |= select.POLLOUT if flow.pending else select.POLLIN
            poller = select.poll()
            for connection in filter(events.get, events):
                poller.register(connection, events[connection])
            poller.poll(1000 * CHECK_INTERVAL_S if any(events.values()) else 0)
        return not self.is_cut

    def read(self, flow, opposite):
        # The first part is always passed on. A unix socket that closes before its first byte is an empty stream, not a broken one.
        flow.read(min(self.slow_part_bytes or 1 << 17, self.midway_bytes // 2))
        if flow.pending and self.slow_part_bytes:
            time.sleep(0.002)
        if flow.count >= self.midway_bytes and self.pending_calls:
            if opposite.is_open and not opposite.pending:  # what the peer has already answered still arrives
                opposite.read(1 << 17)
            if opposite.pending:
                opposite.write(flow)
            with contextlib.suppress(IndexError):  # another connection was first
                self.pending_calls.pop()()

    def cut(self):
        """Resets all connections. A unix socket, which has no reset, is closed."""
        if not self.is_cut:
            self.is_cut = True
            self.listener.shutdown(socket.SHUT_RDWR)
