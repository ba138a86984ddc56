"""One draw of the stream sweep: its path, route, data and disturbance.

A path is a function of a draw. It runs its transfer inside `with draw.transfer()`, and compares the data inside that block, because a
reported success must mean that all data has arrived. Only an interrupted draw may leave the block with a reported failure."""
import contextlib
import dataclasses
import functools
import http.client
import random
import socket
import threading
import time
from collections.abc import Callable

from loopback import TIMEOUT_S
from stream_clients import Route, StockClient, TransferFailed, checksum
from stream_tap import Tap

BUFFER_SIZES = [0, 125, 4096, 16 << 10, 32 << 10, 64 << 10, 128 << 10, 256 << 10, 512 << 10, 1 << 20, 4 << 20]
MIDWAY_BYTES_MIN = 96 << 10  # more than any handshake or document, which must arrive within seconds

PLAIN, SLOW_CLIENT, SLOW_INSTANCE, CLIENT_PAUSE, INSTANCE_PAUSE = "plain", "slow client", "slow instance", "client pause", "instance pause"
EARLY_CLOSE, FORWARDER_KILLED, OWNER_KILLED = "early close", "forwarder killed", "owner killed"
PAUSES, KILLS = (CLIENT_PAUSE, INSTANCE_PAUSE), (FORWARDER_KILLED, OWNER_KILLED)
INTERRUPTIONS = (EARLY_CLOSE, *KILLS)
OF_CLIENT = (SLOW_CLIENT, CLIENT_PAUSE, *INTERRUPTIONS)
OF_BOTH_SIDES = (*OF_CLIENT, SLOW_INSTANCE, INSTANCE_PAUSE)


@dataclasses.dataclass(frozen=True)
class Path:
    run: Callable
    weight: int  # expensive paths are drawn less often
    disturbances: tuple


PATHS: list[Path] = []


def path(weight, disturbances):
    """Adds a function to the paths of the sweep."""
    def register(function):
        PATHS.append(Path(function, weight, disturbances))
        return function
    return register


class KillRound:
    """Holds several draws in the middle of their transfers until a member has been killed."""

    def __init__(self):
        self.arrived, self.is_over = set(), threading.Event()


class Draw:
    def __init__(self, rig, seed, number, drawn_path, disturbance, pause_s):
        self.rig, self.number, self.path, self.disturbance = rig, number, drawn_path, disturbance
        self.random = random.Random(f"{seed} {number}")
        self.name, self.file = f"draw-{number}-x", f"/root/draw-{number}-x"
        self.member = rig.other if disturbance == FORWARDER_KILLED else self.random.choice([rig.owner, rig.other])
        self.is_https = self.random.random() < 0.5
        sizes = [size for size in BUFFER_SIZES if size > MIDWAY_BYTES_MIN or disturbance not in (CLIENT_PAUSE, *INTERRUPTIONS)]
        self.size = max(0, self.random.choice(sizes) * self.random.choice([1, 1, 3]) + self.random.randint(-1, 1))
        self.pause_s = pause_s if disturbance in PAUSES else 0
        self.timeout_s = 2 * TIMEOUT_S + self.pause_s
        self.has_paused = self.was_interrupted = self.has_failed = False
        self.kill_round = None
        self.cleanups = contextlib.ExitStack()

    def __str__(self):
        return (f"draw {self.number}: {self.path.run.__name__} of {self.size} bytes on {self.member.name} over "
                f"{'HTTPS' if self.is_https else 'the unix socket'}, {self.disturbance}" + (f" of {self.pause_s} s" if self.pause_s else ""))

    def run(self):
        """Returns what is wrong, or None."""
        self.data = self.random.randbytes(self.size)
        try:
            with self.cleanups:
                self.path.run(self)
            assert self.has_paused or self.disturbance not in PAUSES, "the draw has not paused"
            assert self.was_interrupted or self.disturbance not in INTERRUPTIONS, "the draw was not interrupted"
        except Exception as error:  # noqa: BLE001 - the sweep reports every draw
            print(wrong := f"{self}: {error!r}"[:900], flush=True)
            return wrong
        finally:
            self.data = b""
            if self.kill_round:
                self.kill_round.arrived.add(self)
        return None

    def tapped(self, address):
        """Returns the address for the client: that of a tap, if the client's side is disturbed."""
        if self.disturbance not in OF_CLIENT:
            return address
        midway_bytes = self.random.randint(MIDWAY_BYTES_MIN, max(MIDWAY_BYTES_MIN, self.size))
        slow_part_bytes = max(4000, self.size // 200) if self.disturbance == SLOW_CLIENT else 0
        tap = Tap(address, f"{self.rig.cluster.folder}/{self.name}", midway_bytes, lambda: self.disturb(tap), slow_part_bytes)
        self.cleanups.callback(tap.cut)
        return tap.address

    def disturb(self, tap):
        self.was_interrupted = self.disturbance in INTERRUPTIONS
        if self.disturbance == CLIENT_PAUSE:
            self.has_paused = True
            time.sleep(self.pause_s)
        elif self.disturbance == EARLY_CLOSE:
            tap.cut()
        elif self.kill_round:
            self.kill_round.arrived.add(self)
            self.kill_round.is_over.wait(self.timeout_s)

    def take_instance_pause_s(self):
        """Returns how long the instance's side must pause."""
        self.has_paused |= self.disturbance == INSTANCE_PAUSE
        return self.pause_s if self.disturbance == INSTANCE_PAUSE else 0

    @functools.cached_property
    def route(self):
        address = self.tapped(self.member.port if self.is_https else self.member.socket)
        route = Route(self.member, self.rig.certificate if self.is_https else None, address, self.timeout_s)
        return self.cleanups.enter_context(contextlib.closing(route))

    @functools.cached_property
    def incus(self):
        client = StockClient(self.rig.cluster.folder, self.route, self.rig.far, self.rig.certificate, self.rig.server_certificates)
        return self.cleanups.enter_context(contextlib.closing(client))

    @contextlib.contextmanager
    def transfer(self):
        try:
            yield
        except socket.timeout:  # a hang is not a reported failure
            raise
        except (TransferFailed, OSError, EOFError, http.client.HTTPException):
            if not self.was_interrupted:
                raise
            self.has_failed = True
        finally:
            if self.kill_round and self.was_interrupted:
                self.kill_round.is_over.wait(self.timeout_s)

    def compare(self, arrived):
        assert arrived == self.data, f"success with {checksum(arrived)} instead of {checksum(self.data)}"

    def use_file(self, content=None):
        """Has `file` removed after the draw, and stores `content` in it."""
        self.cleanups.callback(self.remove_files)
        if content is not None:
            self.rig.store(self.file, content)

    def remove_files(self):
        for name in filter(self.rig.exists, (self.file, self.file + ".link", self.file + ".done")):
            self.rig.owner.unix().done("DELETE", f"/1.0/instances/c/files?path={name}")
