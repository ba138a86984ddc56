"""Provides test servers that are isolated like real servers: each has its own network, mount and PID namespace and its own /sys.

The test process moves into a private network namespace too, where it plays the servers' router and the outside world.
So no packet leaves the machine, and tests can run side by side. Needs root."""
import concurrent.futures
import contextlib
import ctypes
import glob
import http.client
import json
import os
import signal
import socket
import subprocess
import threading

from clients import make_certificate, trust
from loopback import Client, Clock, Cluster, Member, tls_context, upload_image, wait_for

CLONE_NEWNET, CLONE_NEWPID = 0x40000000, 0x20000000
LINK = "10.78.6"  # server number N has the IPv4 address LINK.N
OUTSIDE = f"{LINK}.254"
LIBC = ctypes.CDLL(None, use_errno=True)
# This script is PID 1 of a test server. It reaps orphans, and exits when the test process closes its standard input.
# liblxc creates cgroups below that of PID 1, and in cgroup v2 only the root may have both processes and children.
# The cluster's directory becomes a shared mount of this server alone, as under systemd.
BOOT = """set -e
[ ! -e /sys/fs/cgroup/cgroup.procs ] || echo 0 > /sys/fs/cgroup/cgroup.procs || :
mount -t sysfs sysfs "$1"
mount --rbind /sys/fs/cgroup "$1/fs/cgroup"
umount -l /sys
mount --move "$1" /sys
mount --make-rprivate --make-shared "$(dirname "$1")"
echo up
exec tini -- cat"""
DHCP_SCRIPT = """#!/bin/sh
[ "$1" = bound ] || exit 0
ip -4 addr flush dev "$interface"
ip addr add "$ip/$mask" dev "$interface"
[ -z "$router" ] || ip route replace default via "$router"
"""


def call_libc(name, *arguments):
    if getattr(LIBC, name)(*arguments) != 0:
        raise OSError(ctypes.get_errno(), f"{name}: {os.strerror(ctypes.get_errno())}")


@contextlib.contextmanager
def entered(namespace_file, kind):
    """Moves the calling thread into a network namespace, or its new child processes into a PID namespace."""
    with open(f"/proc/thread-self/ns/{'net' if kind == CLONE_NEWNET else 'pid'}", "rb") as here, open(namespace_file, "rb") as there:
        call_libc("setns", there.fileno(), kind)
        try:
            yield
        finally:
            call_libc("setns", here.fileno(), kind)


def run(*command, check=True, text=None, timeout_s=60):
    """Runs a command with `text` as its input, and returns its output."""
    done = subprocess.run(command, input=text or "", capture_output=True, text=True, timeout=timeout_s, check=False)
    assert done.returncode == 0 or not check, f"{command} failed: {done.stdout}{done.stderr}"
    return done.stdout


def child_of(pid):
    def children():
        with open(f"/proc/{pid}/task/{pid}/children", encoding="ascii") as listed:
            return listed.read().split()
    return int(wait_for(children)[0])


def in_parallel(function, items):
    with concurrent.futures.ThreadPoolExecutor(32) as pool:
        return list(pool.map(function, items))


class Service:
    """A test service that answers each TCP connection or UDP packet with the service's name and the client's address."""

    def __init__(self, listener, name):
        self.listener, self.name = listener, name
        self.thread = threading.Thread(target=self.serve, daemon=True)
        self.thread.start()

    def reply(self, client):
        return f"{self.name} {client[0].removeprefix('::ffff:')}".encode()

    def serve(self):
        while True:
            try:
                if self.listener.type == socket.SOCK_DGRAM:
                    client = self.listener.recvfrom(100)[1]
                    if client is None:
                        return
                    self.listener.sendto(self.reply(client), client)
                    continue
                connection, client = self.listener.accept()
            except OSError:
                return
            with connection, contextlib.suppress(OSError):  # the client may have closed the connection
                connection.sendall(self.reply(client))

    def close(self):
        with contextlib.suppress(OSError):  # on a UDP socket, shutdown() fails with ENOTCONN but still wakes the thread
            self.listener.shutdown(socket.SHUT_RDWR)
        self.thread.join(5)
        self.listener.close()


class Namespace:
    """A network namespace in which the test runs programs and opens sockets."""

    def __init__(self, name, file=None):
        self.name, self.namespace_file = name, file
        self.services = []

    def nsenter(self, *command):
        """Returns the command line that runs `command` in the network namespace, without an intermediate process."""
        return ["nsenter", f"--net={self.namespace_file}", *command]

    def run(self, *command, **options):
        return run(*self.nsenter(*command), **options)

    def open_socket(self, family, kind, protocol=0):
        with entered(self.namespace_file, CLONE_NEWNET):
            return socket.socket(family, kind, protocol)

    def serve(self, port, kind=socket.SOCK_STREAM):
        listener = self.open_socket(socket.AF_INET6, kind)
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        listener.bind(("::", port))
        if kind == socket.SOCK_STREAM:
            listener.listen(64)
        self.services.append(Service(listener, self.name))
        return self.services[-1]

    def stop_services(self):
        while self.services:
            self.services.pop().close()

    def ask(self, address, port, kind=socket.SOCK_STREAM, source=None, timeout_s=1.0):
        """Connects to a Service and returns [service name, client address], or [] if no answer arrives."""
        with self.open_socket(socket.AF_INET6 if ":" in address else socket.AF_INET, kind) as client:
            client.settimeout(timeout_s)
            if source:
                client.bind(source)
            try:
                client.connect((address, port))
                if kind == socket.SOCK_DGRAM:
                    client.send(b"?")
                return client.recv(200).decode().split()
            except OSError:
                return []

    def reaches(self, address, port, **options):
        """Returns the name of the Service that answers, or None."""
        return next(iter(self.ask(address, port, **options)), None)

    def resolve(self, server, name, *options):
        return self.run("dig", "+short", "+time=1", "+tries=1", f"@{server}", name, *options, check=False).strip()

    def ip(self, *arguments):
        """Runs `ip -j` in the namespace and returns the parsed output."""
        return json.loads(self.run("ip", "-j", *arguments) or "[]")

    def addresses(self, *selection):
        return {address["local"] for link in self.ip("addr", "show", *selection) for address in link.get("addr_info", []) if address}


class Host(Namespace, Member):
    """A test server with its own namespaces, and the musterd that runs on the server.

    The server's mounts, and the PIDs that musterd reports, are visible to the test only below `root`."""

    def __init__(self, directory, number):
        Member.__init__(self, directory, f"n{number}")
        Namespace.__init__(self, self.name)
        self.number, self.port, self.host_address = number, 8443, f"{LINK}.{number}"
        self.advertised = self.host_address  # the address that other members connect to
        self.link = f"hub.{number}"  # the server's port on the bridge in the test's namespace
        self.power = self.init = None

    @property
    def address(self):
        return f"{self.advertised}:{self.port}"

    def tls(self, certificate=None, key=None, timeout=60):
        context = tls_context(certificate, key)
        return Client(lambda: http.client.HTTPSConnection(self.host_address, self.port, timeout=timeout, context=context))

    def run(self, *command, **options):
        return run(*self.prefix, *command, **options)

    def spawn(self, *command, env=None):
        """Boots the server if it is off, and starts its daemon as a child of the test, so that `process` is the daemon itself."""
        if self.power is None:
            self.boot()
        with entered(f"/proc/{self.init}/ns/pid", CLONE_NEWPID), open(self.log, "ab") as log:
            self.process = subprocess.Popen(["nsenter", f"--target={self.init}", "--net", "--mount", *command], stdout=log, stderr=log, env=env)
        return self

    def wait_ready(self, deadline_s=60):
        return super().wait_ready(deadline_s)

    def boot(self):
        """Creates the server's namespaces and its link, without starting musterd."""
        os.makedirs(self.dir + ".sys", exist_ok=True)
        with open(self.log, "ab") as log:
            power = subprocess.Popen(  # as slaves, the copies of other tests' mounts disappear with their originals
                ["unshare", "--net", "--mount", "--propagation=slave", "--pid", "--kill-child", "--mount-proc", "sh", "-c", BOOT, "boot", self.dir + ".sys"],
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log)
        assert power.stdout.readline() == b"up\n", f"{self.name} did not boot: {self.log_text()[-500:]}"
        self.power, self.init = power, child_of(power.pid)
        self.root, self.namespace_file = f"/proc/{self.init}/root", f"/proc/{self.init}/ns/net"
        self.prefix = ["nsenter", f"--target={self.init}", "--net", "--mount", "--pid"]
        self.connect("hub", "eth0", f"{self.host_address}/24")
        self.run("ip", "-batch", "-", text=f"link set lo up\nroute add default via {OUTSIDE}\n")
        return self

    def connect(self, bridge, interface, address):
        """Adds a veth interface to the server, and attaches its peer to a bridge in the test's namespace."""
        run("ip", "link", "add", f"{bridge}.{self.number}", "master", bridge, "up", "type", "veth", "peer", "name", interface,
            "address", f"02:78:06:00:0{interface[-1]}:{self.number:02x}", "netns", str(self.init))
        self.run("ip", "-batch", "-", text=f"addr add {address} dev {interface}\nlink set {interface} up\n")

    def power_off(self):
        """Simulates a power cut: kills all processes of the server at once and keeps only its data directory."""
        if self.power is None:
            return
        self.stop_services()
        for link in json.loads(run("ip", "-j", "link")):
            if link["ifname"].endswith(f".{self.number}"):
                run("ip", "link", "delete", link["ifname"])
        os.kill(self.init, signal.SIGKILL)
        groups = "muster/" + self.dir.replace("/", "-")

        def has_ended():
            for state in glob.glob(f"/sys/fs/cgroup/freezer/{groups}/*/container/freezer.state"):  # under cgroup v1, frozen processes ignore SIGKILL
                with contextlib.suppress(OSError), open(state, "w", encoding="ascii") as file:
                    file.write("THAWED")
            return not self.is_running() and self.power.poll() is not None  # the PID namespace ends only after the test has reaped musterd
        wait_for(has_ended, 60)
        self.power.communicate()
        self.power = None
        for tree in glob.glob(f"/sys/fs/cgroup/{groups}") + glob.glob(f"/sys/fs/cgroup/*/{groups}"):
            for group, _, _ in os.walk(tree, topdown=False):
                with contextlib.suppress(OSError):  # the kernel may still be releasing the cgroup, and muster can reuse a leftover cgroup
                    os.rmdir(group)

    def power_on(self):
        return self.start().wait_ready()

    def power_cycle(self):
        self.power_off()
        return self.power_on()

    @property
    def pid(self):
        """Returns the PID of musterd in the test's PID namespace."""
        return self.process.pid

    def kill(self, sig=signal.SIGKILL):
        """Sends a signal to musterd and waits for its exit. The server's other processes keep running."""
        self.process.send_signal(sig)
        return self.process.wait(60)

    def processes(self, program):
        """Returns the PIDs, in the test's PID namespace, of the processes of `program` on this server."""
        own, found = os.readlink(f"/proc/{self.init}/ns/pid"), []
        for pid in filter(str.isdigit, os.listdir("/proc")):
            with contextlib.suppress(OSError), open(f"/proc/{pid}/comm", encoding="utf-8") as name:
                if name.read().startswith(program) and os.readlink(f"/proc/{pid}/ns/pid") == own and os.readlink(f"/proc/{pid}/exe"):
                    found.append(int(pid))
        return found

    def kill_program(self, program):
        for pid in self.processes(program):
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)

    def namespaces(self):
        """Returns the server's own network namespace and the routers of its overlay networks."""
        mounts = [line.split() for line in self.run("cat", "/proc/self/mounts").splitlines()]
        routers = sorted({path for _, path, kind, *_ in mounts if kind == "nsfs" and path.startswith(f"{self.dir}/networks/")})
        return [Namespace("host", self.namespace_file)] + [Namespace(os.path.relpath(path, self.dir), self.root + path) for path in routers]

    def command_lines(self, program):
        lines = set()
        for pid in self.processes(program):
            with contextlib.suppress(OSError), open(f"/proc/{pid}/cmdline", encoding="utf-8") as line:
                lines.add(line.read().replace("\0", " ").strip())
        return sorted(lines)

    def replace_file(self, path, text):
        """Bind-mounts a file with `text` over `path`, on this server only and until the server is powered off."""
        own = f"{self.dir}.{os.path.basename(path)}"
        with open(own, "w", encoding="utf-8") as file:
            file.write(text)
        os.chmod(own, os.stat(path).st_mode)
        self.run("mount", "--bind", own, path)

    def add_disk(self, path, file_system, size, *options):
        """Mounts a new file system at `path` for the server and for the test, and returns `path`. The mount survives a power cut."""
        run("truncate", f"--size={size}", f"{path}.img")
        run(f"mkfs.{file_system}", "-q", *options, f"{path}.img")
        for mount in (run, self.run):
            mount("mount", "--mkdir", "-o", "loop", f"{path}.img", path)
        return path

    def peak_memory_mib(self):
        with open(f"/proc/{self.pid}/status", encoding="ascii") as status:
            return next(int(line.split()[1]) for line in status if line.startswith("VmHWM")) // 1024


class HostWithClock(Host):
    """A test server whose musterd reads a wall clock that the test can set."""

    def __init__(self, directory, number):
        super().__init__(directory, number)
        self.clock = Clock(self.dir + ".clock")

    def start(self, *more, env=None):
        return super().start(*more, env={**self.clock.env, **(env or {})})


class Container(Namespace):
    def __init__(self, cluster, name, project):
        super().__init__(name)
        self.cluster, self.project = cluster, project
        self.host = self.address = self.pid = None

    def url(self, rest=""):
        return f"/1.0/instances/{self.name}{rest}?project={self.project}"

    def change_state(self, action):
        if action != "start":
            self.stop_services()
        self.cluster.api.done("PUT", self.url("/state"), {"action": action, "force": True})

    def find(self):
        """Waits until the container runs, and records its PID, its server and its network namespace."""
        self.pid = wait_for(lambda: max((self.cluster.api.get(self.url("/state")).metadata or {}).get("pid", 0), 0), 60, 0.1)
        location = self.cluster.api.get(self.url()).metadata["location"]
        self.host = next((host for host in self.cluster.hosts if host.name == location), self.cluster[0])
        self.namespace_file = f"{self.host.root}/proc/{self.pid}/ns/net"
        return self

    def lease(self):
        """Configures eth0 by DHCP, and returns its address."""
        self.run("busybox", "udhcpc", "-i", "eth0", "-n", "-q", "-t", "30", "-T", "1", "-s", self.cluster.dhcp_script)
        self.address, = self.addresses("dev", "eth0") - {address for address in self.addresses() if ":" in address}
        return self.address

    def set_devices(self, **devices):
        """Adds or replaces devices of the container. A value of None removes the device."""
        stored = self.cluster.api.get(self.url()).metadata
        stored["devices"] = {name: device for name, device in {**stored["devices"], **devices}.items() if device}
        self.cluster.api.done("PUT", self.url(), stored)

    def set_nic(self, keys):
        self.set_devices(eth0={**self.cluster.api.get(self.url()).metadata["devices"]["eth0"], **keys})

    def delete(self):
        self.stop_services()
        try:
            self.change_state("stop")  # also if it is stopped, because a failed start may be about to be repeated
        except AssertionError as error:
            if "already stopped" not in str(error):
                raise
        self.cluster.api.done("DELETE", self.url())


class Hosts(Cluster):
    """A cluster of isolated test servers (see Host). `hosts` also lists the servers that have not joined, and `outside` is the test's own
    network namespace."""
    has_image = True  # whether the new cluster gets the container image "tiny"

    def __init__(self, count=3, env=None, host_type=Host, folder=None):
        assert os.geteuid() == 0, "namespaces are made by root only"
        super().__init__(0, env, folder=folder)
        self.host_type, self.hosts, self.containers = host_type, [], []
        self.before = os.open("/proc/thread-self/ns/net", os.O_RDONLY)
        self.outside = Namespace("outside", f"/proc/{os.getpid()}/task/{threading.get_native_id()}/ns/net")
        self.dhcp_script = os.path.join(self.folder, "dhcp-script")
        try:
            call_libc("unshare", CLONE_NEWNET)
            with open(os.open(self.dhcp_script, os.O_WRONLY | os.O_CREAT, 0o755), "w", encoding="ascii") as script:
                script.write(DHCP_SCRIPT)
            run("ip", "link", "set", "lo", "up")
            self.add_link("hub", f"{OUTSIDE}/24")
            for _ in range(count):
                self.join(self.add_host())
            if count and self.has_image:
                upload_image(self.api, self.folder)
        except BaseException:
            self.close()
            raise

    @property
    def api(self):
        """Returns a new API client for n1 with administrator rights."""
        return self[0].unix(90)

    def add_link(self, name, address):
        run("ip", "-batch", "-", text=f"link add {name} address 02:78:06:ff:ff:fe up type bridge\naddr add {address} dev {name}\n")

    def add_host(self, host_type=None):
        """Boots another server, without starting musterd."""
        self.hosts.append((host_type or self.host_type)(self.folder, len(self.hosts) + 1))
        return self.hosts[-1].boot()

    def add(self, name):
        host = self.add_host()
        host.name = name
        return self.join(host)

    def join(self, host):
        super().join(host)
        if host is not self[0]:
            wait_for(lambda: host.name in self.online(), 60)
        return host

    def restart(self, host):
        """Restarts musterd. After a power cut, also waits for the running members, whose pending connection attempts must first time out."""
        was_off = host.power is None
        super().restart(host)
        if was_off:
            running = {member.name: member for member in self.members if member.is_running()}
            wait_for(lambda: all(peer["reachable"] for member in running.values() for peer in member.status()["members"] if peer["name"] in running), 60)

    def online(self):
        return {one["server_name"] for one in self.api.get("/1.0/cluster/members?recursion=1").metadata or [] if one["status"] == "Online"}

    def container(self, name, project="default"):
        """Returns the running container `name`."""
        return Container(self, name, project).find()

    def warnings(self):
        return [one for one in self.api.get("/1.0/warnings?recursion=1").metadata if one["status"] != "resolved"]

    def tenant(self, name, config=None):
        """Creates a restricted project with its own networks. Returns a function that opens a client restricted to that project."""
        self.api.done("POST", "/1.0/projects", {"name": name, "config": {
            "restricted": "true", "features.networks": "true", "features.images": "false", **(config or {})}})
        self.api.done("PATCH", f"/1.0/profiles/default?project={name}", {"devices": {"root": {"type": "disk", "path": "/", "pool": "default"}}})
        pair = make_certificate(self.folder, name)
        trusted = trust(self[0], name, pair, restricted=True, projects=[name])
        assert trusted.status < 300, trusted
        return lambda: self[0].tls(*pair)

    def create(self, name, host, devices, project="default", config=None):
        target = f"&target={host.name}" if len(self.hosts) > 1 else ""
        self.api.done("POST", f"/1.0/instances?project={project}{target}", {
            "name": name, "source": {"type": "image", "alias": "tiny"}, "devices": devices, "config": config or {}})
        self.containers.append(Container(self, name, project))
        return self.containers[-1]

    def launch(self, name, host, network, nic=None, project="default"):
        """Returns a running container whose eth0 has its IPv4 address."""
        container = self.create(name, host, {"eth0": {"type": "nic", "network": network, "name": "eth0", **(nic or {})}}, project)
        container.change_state("start")
        container.find().lease()
        return container

    def close(self):
        for namespace in (self.outside, *self.containers):
            namespace.stop_services()
        for host in self.hosts:
            host.power_off()
        call_libc("setns", self.before, CLONE_NEWNET)
        os.close(self.before)
        super().close()
