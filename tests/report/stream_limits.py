"""Measures the memory that a long stream costs, and the clients that one proxy device serves."""
import os
import resource
import socket
import subprocess
import time
from pathlib import Path

from hosts import Container, Hosts
from loopback import ROOT
from report_tables import seconds, table

CLIENT = Path(ROOT, "build/incus-client/incus")
STREAM_GIB, UDP_CLIENTS = 10, 20_000
OPEN_FILES_MAX = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
TCP_CONNECTIONS = min(10_000, (OPEN_FILES_MAX - 100) // 2)  # the proxy needs two sockets for each connection
# The service has a process of its own, so that its sockets do not count towards this process's limit of open files.
ECHO_SERVICE = """
import socket, threading
def answer(service):
    while True:
        service.sendto(*service.recvfrom(99))
datagrams = socket.socket(type=socket.SOCK_DGRAM)
datagrams.bind(("127.0.0.1", 53))
threading.Thread(target=answer, args=(datagrams,), daemon=True).start()
listener, connections = socket.create_server(("127.0.0.1", 80), backlog=4096), []
print("ready", flush=True)
while True:
    connections.append(listener.accept()[0])
    connections[-1].sendall(connections[-1].recv(1))
"""


def resident_mib(host):
    return int(Path(f"/proc/{host.pid}/statm").read_text().split()[1]) * os.sysconf("SC_PAGE_SIZE") / 2**20


def memory_growth(cluster):
    """Returns the largest growth on each member, while the reader of a command's output pauses after every 64 MiB."""
    before = [resident_mib(host) for host in cluster.members]
    largest, received = list(before), 0
    command = [CLIENT, "exec", "c", "--", "dd", "if=/dev/zero", "bs=1M", f"count={STREAM_GIB * 1024}", "status=none"]
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, env={**os.environ, "INCUS_DIR": cluster[0].dir}) as client:
        while part := client.stdout.read(64 << 20):
            received += len(part)
            time.sleep(0.2)
            largest = [max(most, resident_mib(host)) for most, host in zip(largest, cluster.members)]
    assert (client.returncode, received) == (0, STREAM_GIB << 30)
    return [most - first for most, first in zip(largest, before)]


def hold_connections(address):
    connections = []
    for _ in range(TCP_CONNECTIONS):
        connections.append(socket.create_connection((address, 8080), 10))
        connections[-1].sendall(b"x")
        assert connections[-1].recv(1) == b"x"
    established = 1
    assert all(one.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 1)[0] == established for one in connections)
    for connection in connections:
        connection.close()


def query_from_new_ports(address):
    for port in range(10_000, 10_000 + UDP_CLIENTS):
        with socket.socket(type=socket.SOCK_DGRAM) as client:
            client.settimeout(10)
            client.bind(("", port))
            client.sendto(b"query", (address, 5353))
            assert client.recv(9) == b"query"


def measure(_runs):
    subprocess.run([Path(ROOT, "tools/get-incus-client"), CLIENT.parent], check=True)
    resource.setrlimit(resource.RLIMIT_NOFILE, (OPEN_FILES_MAX, OPEN_FILES_MAX))
    with Hosts(2) as cluster:
        address = cluster[1].host_address
        devices = {"tcp": {"type": "proxy", "listen": f"tcp:{address}:8080", "connect": "tcp:127.0.0.1:80"},
                   "udp": {"type": "proxy", "listen": f"udp:{address}:5353", "connect": "udp:127.0.0.1:53"}}
        cluster.api.done("POST", "/1.0/instances?target=n2", {"name": "c", "start": True, "devices": devices, "source": {"type": "image", "alias": "tiny"}})
        relaying, owning = memory_growth(cluster)
        container = Container(cluster, "c", "default").find()
        with subprocess.Popen(container.nsenter("python3", "-c", ECHO_SERVICE), stdout=subprocess.PIPE) as service:
            try:
                service.stdout.readline()
                udp_s = seconds(lambda: query_from_new_ports(address))
                tcp_s = seconds(lambda: hold_connections(address))
            finally:
                service.kill()
        return table(["", "one run"], [
            [f"growth of `musterd` while {STREAM_GIB} GiB of output go to a pausing reader: the owner, and the member that relays",
             f"{owning:.1f} MiB, {relaying:.1f} MiB"],
            [f"a proxy device answers {UDP_CLIENTS:,} new UDP clients, one after the other", f"{udp_s:.1f} s"],
            [f"a proxy device opens and holds {TCP_CONNECTIONS:,} TCP connections", f"{tcp_s:.1f} s"]])
