"""Lets the isolated test servers reboot on the request of `muster maintain`."""
import concurrent.futures
import contextlib
import os
import signal
import threading

from hosts import in_parallel
from loopback import wait_for


def shut_down_server(host):
    """Does what systemd does: stops muster's units, terminates the remaining helpers, and powers off."""
    host.muster("shutdown", timeout=120)
    host.process.wait(60)
    for pid in host.processes("keepalived"):
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGTERM)
    wait_for(lambda: not host.processes("keepalived"))
    host.power_off()


@contextlib.contextmanager
def rebooting(cluster):
    """Yields the options for `muster maintain`, and the list of the servers that have rebooted."""
    rebooted, ended = [], threading.Event()

    def serve_requests():
        while not ended.wait(0.1):
            for host in cluster.members:
                if os.path.exists(request := f"{cluster.folder}/reboot-{host.name}"):
                    os.unlink(request)
                    shut_down_server(host)
                    rebooted.append(host.name)
                    host.power_on()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        served = pool.submit(serve_requests)
        try:
            yield ["--reboot", "--reboot-command", f"sh -c 'touch {cluster.folder}/reboot-$MUSTER_MEMBER'"], rebooted
        finally:
            ended.set()
            served.result()


def power_on_all(hosts):
    in_parallel(lambda host: host.wait_ready().wait_for_quorum(), [host.start() for host in hosts])
