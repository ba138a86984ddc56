"""Five members, each an isolated server, with one overlay network and a container on each member. The probes run in the
containers' namespaces without starting a program, so they can measure milliseconds."""
import contextlib
import itertools
import os
import socket
import struct
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any

from hosts import Host, Hosts, Namespace, run
from loopback import ROOT, put_image, wait_for

GATEWAY = "10.7.0.1"
TIMEOUT_S = int(os.environ.get("MUSTER_TRIAL_TIMEOUT_S", "40"))  # seconds; raise this timeout on an emulated host
BOOT = {"etc/init.d/rcS": "#!/bin/sh\n: > /root/begun\nudhcpc -i eth0 -n -q -t 100 -T 1 -s /etc/lease &\nip link set lo up\n",
        "etc/lease": '#!/bin/sh\n[ "$1" = bound ] || exit 0\nip addr add $ip/$mask dev eth0\nip route add default via $router\n: > /root/has\n'}
numbers = itertools.count(1)


def run_shell(space: Namespace, command: str) -> str:
    return space.run("sh", "-ec", command, timeout_s=TIMEOUT_S * 3)


def resolve(space: Namespace, name: str, family: int = socket.AF_INET, within: float = 1) -> str:
    """Resolves NAME.incus at the gateway. Returns "" if the gateway has no address for the name."""
    kind, size = (1, 4) if family == socket.AF_INET else (28, 16)
    with space.open_socket(socket.AF_INET, socket.SOCK_DGRAM) as s, contextlib.suppress(OSError):
        s.settimeout(within)
        s.sendto(struct.pack(">6HB", 7, 256, 1, 0, 0, 0, len(name)) + name.encode() + b"\5incus\0" + struct.pack(">2H", kind, 1), (GATEWAY, 53))
        got = s.recv(512)
        return socket.inet_ntop(family, got[-size:]) if got[7] else ""
    return ""


def answers(space: Namespace, address: str, within: float = 1) -> bool:
    """Sends one ping and returns whether a reply arrived."""
    number, is_v6 = next(numbers) % 30000, ":" in address
    family, protocol, ask, answer, head = (socket.AF_INET6, 58, 128, 129, 0) if is_v6 else (socket.AF_INET, 1, 8, 0, 20)
    with space.open_socket(family, socket.SOCK_RAW, protocol) as s, contextlib.suppress(OSError):
        end = time.monotonic() + within
        s.sendto(struct.pack(">BB3H", ask, 0, 0xffff - (ask << 8) - number, 0, number), (address, 0))
        while True:
            s.settimeout(max(end - time.monotonic(), 1e-4))
            if struct.unpack_from(">B5xH", s.recv(999), head) == (answer, number):
                return True
    return False


def reaches(space: Namespace, name: str, family: int = socket.AF_INET, within: float = 1) -> bool:
    address = resolve(space, name, family)
    return bool(address) and answers(space, address, within)


def seconds_until(what: Callable[[], object]) -> float:
    begun = time.monotonic()
    wait_for(what, TIMEOUT_S, 0.002)
    return time.monotonic() - begun


def report(what: str, figure: str) -> None:
    print(f"{what}: {figure} (load {os.getloadavg()[0]:.1f})", flush=True)


@contextlib.contextmanager
def watched(what: str, ask: Callable[[], bool]) -> Iterator[list[float]]:
    """Calls `ask` every 10 ms while the context is open. Yields the times at which it failed."""
    good: list[float] = [time.monotonic()]
    lost: list[float] = []
    ends = threading.Event()

    def watch() -> None:
        while not ends.wait(0.01):
            (good if ask() else lost).append(time.monotonic())
    thread = threading.Thread(target=watch)
    thread.start()
    try:
        yield lost
        count = len(good)
        wait_for(lambda: len(good) > count + 20, TIMEOUT_S)
    finally:
        ends.set()
        thread.join()
    report(what, f"{len(lost)} of {len(good) + len(lost)} lost, longest silence {max(b - a for a, b in itertools.pairwise(good)):.2f} s")


class Lan(Hosts):
    """A cluster with the overlay network `lan`, in which container cN runs on member nN."""
    has_image = False

    def begin(self) -> None:
        self.wait_voters(3)
        put_image(self[0].unix(TIMEOUT_S), self.make_image(), "dhcp")
        self.traces_before = [self.traces(m) for m in self.members]
        self.do("POST", "/networks", {"name": "lan", "type": "ovn", "config": {"ipv4.address": GATEWAY + "/16", "ipv4.nat": "true"}})
        for m in self.members:
            self.make("c" + m.name[1:], m.name, start=True)
        self.all_reach_all()

    def make_image(self) -> str:
        path, tree = os.path.join(self.folder, "dhcp.tar.gz"), os.path.join(self.folder, "tree")
        os.mkdir(tree)
        run(os.path.join(ROOT, "tools/make-image"), path)
        run("tar", "-C", tree, "-xf", path)
        for name, text in BOOT.items():
            with open(os.path.join(tree, "rootfs", name), "w", encoding="ascii") as f:
                f.write(text)
                os.fchmod(f.fileno(), 0o755)
        run("tar", "-C", tree, "-czf", path, "metadata.yaml", "rootfs")
        return path

    def do(self, method: str, path: str, body: object = None) -> Any:
        return self[0].unix(TIMEOUT_S * 5).done(method, "/1.0" + path, body, TIMEOUT_S * 5)

    def make(self, name: str, target: str, nic: dict[str, str] | None = None, project: str = "default", **more: object) -> None:
        self.do("POST", f"/instances?target={target}&project={project}", {
            "name": name, "source": {"type": "image", "alias": "dhcp"}, "devices": {"eth0": {"type": "nic", **(nic or {"network": "lan"})}}, **more})

    def power(self, name: str, action: str) -> None:
        self.do("PUT", f"/instances/{name}/state", {"action": action, "force": True})

    def remove(self, name: str) -> None:
        if self.init(name) > 0:
            self.power(name, "stop")
        self.do("DELETE", f"/instances/{name}")

    def init(self, name: str) -> int:
        return int(self.do("GET", f"/instances/{name}/state")["pid"])

    def all_reach_all(self) -> None:
        names = ["c" + m.name[1:] for m in self.members]
        for space, name, family in itertools.product(map(self.container, names), names, (socket.AF_INET, socket.AF_INET6)):
            wait_for(lambda: reaches(space, name, family), TIMEOUT_S)

    def back(self, *members: Host) -> None:
        for m in members:
            m.start()
        for m in members:
            m.wait_ready(TIMEOUT_S)
        self.all_online()

    def all_online(self) -> None:
        wait_for(lambda: all(one["reachable"] for m in self.members for one in m.status()["members"]), TIMEOUT_S, 0.2)
        self.leader()

    def traces(self, member: Host) -> set[str]:
        """Returns the state that networks can leave on a server: interfaces, addresses, routes, rules, sockets, files, mounts and processes."""
        directory = os.path.join(member.dir, "networks")
        return set(run_shell(member, f"""ip -br -4 addr; ip -br link | cut -d' ' -f1; ip route; ss -Hlun
            nft list ruleset 2>&1 | grep muster || :; ls -A {directory} 2>/dev/null || :
            cat /proc/mounts /proc/[0-9]*/cmdline 2>/dev/null | grep -ao '{directory}[/][a-z./]*' || :""").splitlines())
