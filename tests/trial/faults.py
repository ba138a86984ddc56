"""The faults. Each is a context manager that injects the fault into a server, and repairs the server at its end."""
import contextlib
import errno
import os
import signal
import typing

from hosts import run
from loopback import BIN

from .cluster import DISK_GIB

FAULTS = {}


class Fault(typing.NamedTuple):
    inject: typing.Callable  # takes the cluster, a server and a random number generator
    causes_failover: bool  # the fault lasts until the protected instances run elsewhere


def fault(name, causes_failover=False):
    def register(generator):
        FAULTS[name] = Fault(contextlib.contextmanager(generator), causes_failover)
        return generator
    return register


@fault("power-cycle")
@fault("power-loss", causes_failover=True)
def cut_power(cluster, server, random):
    server.power_off()
    yield
    server.power_on()


@fault("daemon-kill")
def kill_daemon(cluster, server, random):
    server.kill()
    yield
    server.start().wait_ready(60)


@fault("partition", causes_failover=True)
def partition(cluster, server, random):
    run("ip", "link", "set", f"hub.{server.number}", "nomaster")
    yield
    run("ip", "link", "set", f"hub.{server.number}", "master", "hub")


@fault("slow-link")
def slow_down_link(cluster, server, random):
    shape = ("root", "tbf", "rate", random.choice(("1mbit", "5mbit")), "burst", "16kb", "latency", "200ms")
    run("tc", "qdisc", "add", "dev", f"hub.{server.number}", *shape)
    server.run("tc", "qdisc", "add", "dev", "eth0", *shape)
    yield
    run("tc", "qdisc", "del", "dev", f"hub.{server.number}", "root")
    server.run("tc", "qdisc", "del", "dev", "eth0", "root")


@fault("full-disk")
def fill_disk(cluster, server, random):
    filler = os.open(server.dir, os.O_TMPFILE | os.O_WRONLY)
    size, increment = 0, DISK_GIB << 30
    while increment >= 4096:
        try:
            os.posix_fallocate(filler, size, increment)
            size += increment
        except OSError as error:
            if error.errno != errno.ENOSPC:
                raise
            increment //= 2
    yield
    os.close(filler)
    run("sync", "--file-system", server.dir)  # ext4 reuses freed blocks only after a commit


@fault("firewall-flush")
def flush_firewall(cluster, server, random):
    server.run("nft", "flush", "ruleset")
    yield


@fault("helper-kill")
def kill_helpers(cluster, server, random):
    running = [program for program in ("dnsmasq", "keepalived", "nsd", "restic") if server.processes(program)]
    server.kill_program(random.choice([*running, "muster-box"]))
    yield


@fault("upgrade")
def upgrade(cluster, server, random):
    """Restarts the next member that runs the earlier release with the current build, or restarts `server` if all members are upgraded."""
    server = next((member for member in (server, *cluster.members) if member.programs != BIN), server)
    server.kill(signal.SIGTERM)
    server.programs = cluster.programs = BIN
    yield
    server.start().wait_ready(60)
