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
    inject: typing.Callable  # takes the cluster, a random number generator and the servers
    causes_failover: bool = False  # the fault lasts until the protected instances run elsewhere
    is_planned: bool = False  # the fault may outlast the failover threshold, but must not cause a failover
    server_count: int = 1
    reported_as: tuple = ()  # the fault lasts until a message of one of these kinds names the server


def fault(name, **properties):
    def register(generator):
        FAULTS[name] = Fault(contextlib.contextmanager(generator), **properties)
        return generator
    return register


@fault("power-cycle")
@fault("power-loss", causes_failover=True)
@fault("long-power-loss", causes_failover=True, reported_as=("member_down",))
@fault("double-power-loss", causes_failover=True, server_count=2)
def cut_power(cluster, random, *servers):
    for server in servers:
        server.cut_power()
    yield
    for server in [server.start() for server in servers]:
        server.wait_ready(60)


@fault("shutdown", is_planned=True)
def shut_down(cluster, random, server):
    result = server.command("shutdown")
    assert result, f"muster shutdown {result}"
    server.process.wait(60)
    server.power_off()
    yield from cut_power(cluster, random, server)


@fault("daemon-pause", causes_failover=True)
def pause_daemon(cluster, random, server):
    os.kill(server.pid, signal.SIGSTOP)
    yield
    os.kill(server.pid, signal.SIGCONT)


@fault("daemon-kill")
def kill_daemon(cluster, random, server):
    server.kill()
    yield
    server.start().wait_ready(60)


@fault("partition", causes_failover=True)
def partition(cluster, random, server):
    run("ip", "link", "set", f"hub.{server.number}", "nomaster")
    yield
    run("ip", "link", "set", f"hub.{server.number}", "master", "hub")


@fault("slow-link")
def slow_down_link(cluster, random, server):
    shape = ("root", "tbf", "rate", random.choice(("1mbit", "5mbit")), "burst", "16kb", "latency", "200ms")
    run("tc", "qdisc", "add", "dev", f"hub.{server.number}", *shape)
    server.run("tc", "qdisc", "add", "dev", "eth0", *shape)
    yield
    run("tc", "qdisc", "del", "dev", f"hub.{server.number}", "root")
    server.run("tc", "qdisc", "del", "dev", "eth0", "root")


@fault("full-disk")
@fault("long-full-disk", reported_as=("disk_full",))
def fill_disk(cluster, random, server):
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
def flush_firewall(cluster, random, server):
    server.run("nft", "flush", "ruleset")
    yield


@fault("helper-kill")
def kill_helpers(cluster, random, server):
    running = [program for program in ("dnsmasq", "keepalived", "nsd", "restic") if server.processes(program)]
    server.kill_program(random.choice([*running, "muster-box"]))
    yield


@fault("upgrade")
def upgrade(cluster, random, server):
    """Restarts the next member that runs the earlier release with the current build, or restarts `server` if all members are upgraded."""
    server = next((member for member in (server, *cluster.members) if member.programs != BIN), server)
    server.kill(signal.SIGTERM)
    server.programs = cluster.programs = BIN
    yield
    server.start().wait_ready(60)
