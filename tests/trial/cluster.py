"""Adds what the trial needs to the shared fixture of isolated servers: disks, a second link, tenants, and a choice of builds."""
import http.client
import os
import socket
import subprocess

from clients import make_certificate, trust
from hosts import LINK, Host, Hosts, run
from loopback import Client, tls_context, wait_for
from volatile_disk import Disk

from .objects import TENANTS
from .requests import FAILED, OPERATION_TIMEOUT_S, SUCCEEDED, TIMED_OUT, UNKNOWN, Result, read

HEALING_THRESHOLD_S = 10
PUBLIC_LINK, PUBLIC_LINK_6 = "10.78.7", "fd78:7::"  # the link of the forwards and load balancers
SERVICE_PORT, PRIVATE_PORT = 80, 22  # instances listen on both ports, and servers on the private port
DISK_GIB, POOLS_DISK_GIB = 6, 64
UPLINK = "UPLINK"
ROOT_DISK = {"type": "disk", "path": "/", "pool": "default"}
TENANT_CONFIG = {
    "restricted": "true", "features.networks": "true", "features.networks.zones": "true", "restricted.snapshots": "allow",
    "restricted.backups": "allow", "restricted.cluster.target": "allow", "restricted.devices.proxy": "allow", "restricted.networks.zones": "test",
    "restricted.containers.interception": "allow", "restricted.virtual-machines.nesting": "block",
    "restricted.networks.uplinks": "any", "restricted.networks.subnets": f"any:{PUBLIC_LINK}.128/25,any:{PUBLIC_LINK_6}100/120"}


class Server(Host):
    """A server whose data directory is a small ext4 file system."""

    def __init__(self, directory, number, programs, drops_unsynced_data):
        super().__init__(directory, number)
        self.programs, self.public_address = programs, f"{PUBLIC_LINK}.{number}"
        self.names = {self.name}  # the current and all former names
        self.drops_unsynced_data = drops_unsynced_data
        # The loop files of pools are on another disk, because btrfs does not survive a full disk below its loop file.
        self.disks = [Disk(self.dir, f"{self.dir}.disk", DISK_GIB)]
        if drops_unsynced_data:
            self.disks.append(Disk(f"{self.dir}/disks", f"{self.dir}.pools", POOLS_DISK_GIB))
        else:
            os.mkdir(f"{self.dir}.pools")
            run("mount", "--bind", "--mkdir", f"{self.dir}.pools", f"{self.dir}/disks")

    def cut_power(self):
        if not self.drops_unsynced_data or self.power is None:
            self.power_off()
            return
        run("ip", "link", "set", self.link, "down")  # no other member may learn of the failing writes
        for disk in reversed(self.disks):
            disk.stop_writing()
        self.power_off()
        run("umount", "--lazy", self.dir)
        for disk in self.disks:
            disk.mount()

    @property
    def program(self):
        return os.path.join(self.programs, "musterd")

    def boot(self):
        super().boot()
        self.connect("public", "eth1", f"{self.public_address}/24")
        self.run("ip", "addr", "add", f"{PUBLIC_LINK_6}{self.number}/64", "dev", "eth1", "nodad")
        self.serve(PRIVATE_PORT)
        return self

    def muster_command(self, *arguments):
        return [os.path.join(self.programs, "muster"), *arguments, "--data-dir", self.dir]

    def command(self, *arguments):
        """Runs `muster`. The metadata of the result is the standard output."""
        try:
            done = self.muster(*arguments, timeout=OPERATION_TIMEOUT_S)
        except subprocess.TimeoutExpired as error:
            return Result(TIMED_OUT, str(error))
        if done.returncode == 0:
            return Result(SUCCEEDED, metadata=done.stdout)
        return Result(UNKNOWN if "may or may not" in done.stderr else FAILED, " ".join((done.stdout + done.stderr).split())[-600:], done.stdout)

    def client(self, certificate=None):
        """Returns a client of the unix socket, or a TLS client that notices a power cut of the server."""
        def connect():
            connection = http.client.HTTPConnection(self.host_address, self.port, timeout=OPERATION_TIMEOUT_S + 10)
            connection.connect()
            connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
            for option in (socket.TCP_KEEPIDLE, socket.TCP_KEEPINTVL):
                connection.sock.setsockopt(socket.IPPROTO_TCP, option, 2)
            connection.sock = tls_context(*certificate).wrap_socket(connection.sock)
            return connection
        return Client(connect) if certificate else self.unix(OPERATION_TIMEOUT_S + 10)


class Cluster(Hosts):
    """`members` lists the servers that belong to the cluster; `hosts` also lists the witness and the removed servers.

    Two servers get a witness. Needs a private mount namespace."""

    def __init__(self, count, programs, features, footprint):
        self.footprint = footprint  # lists what is on a server
        self.programs, self.uses_host_names, self.members, self.certificates = programs, "host-names" in features, [], {}
        self.drops_unsynced_data = "hard-power-cuts" in features
        self.has_uplink, self.bgp_peer, self.bgp_speakers = False, None, set()
        self.witnesses = []
        super().__init__(count)

    @property
    def with_witnesses(self):
        return [*self.members, *self.witnesses]

    def __getitem__(self, index):
        return self.members[index]

    def add_host(self):
        if not self.hosts:
            self.add_link("public", f"{PUBLIC_LINK}.254/24")
            run("ip", "addr", "add", f"{PUBLIC_LINK_6}fe/64", "dev", "public", "nodad")
            with open(f"{self.folder}/hosts", "w", encoding="ascii") as names:
                names.writelines(["127.0.0.1 localhost\n", *(f"{LINK}.{number} server{number}.test\n" for number in range(1, 100))])
            run("mount", "--bind", names.name, "/etc/hosts")
        server = Server(self.folder, len(self.hosts) + 1, self.programs, self.drops_unsynced_data)
        if self.uses_host_names:
            server.advertised = f"server{server.number}.test"
        self.hosts.append(server)
        self.members.append(server)
        server.empty_footprint = self.footprint(server.boot())
        return server

    def join(self, server):
        if not self.has_uplink:
            return super().join(server)
        token = self[0].command("token", server.name).metadata.strip()
        joined = server.start().wait_ready().command("join", token, "--address", server.address, "--network", f"{UPLINK}:parent=eth1")
        assert joined, joined
        wait_for(lambda: server.name in self.online(), 60)
        return server

    def add_witness(self):
        witness = self.add_host()
        self.witnesses.append(self.members.pop())
        token = self[0].command("token", witness.name).metadata.strip()
        joined = witness.start().wait_ready().command("join", token, "--witness", "--address", witness.address)
        assert joined, joined
        wait_for(lambda: witness.name in self.online(), 60)

    def configure(self, voters):
        if len(self.members) < voters:
            self.add_witness()
        self.api.done("PATCH", "/1.0", {"config": {"cluster.max_voters": str(voters), "cluster.healing_threshold": str(HEALING_THRESHOLD_S),
                                                   "cluster.offline_threshold": "10", "images.auto_update_interval": "0"}})
        wait_for(lambda: self[0].status()["voters"] == voters, 60, 0.1)
        self.api.done("DELETE", "/1.0/images/" + self.api.get("/1.0/images/aliases/tiny").metadata["target"])
        self.outside.serve(SERVICE_PORT)
        for tenant in TENANTS:
            self.api.done("POST", "/1.0/projects", {"name": tenant, "config": TENANT_CONFIG})
            self.api.done("PATCH", f"/1.0/profiles/default?project={tenant}", {"devices": {"root": ROOT_DISK}})
            for kind in ("client", "metrics"):
                self.certificates[tenant, kind] = make_certificate(self.folder, f"{tenant}-{kind}")
                trusted = trust(self[0], f"{tenant}-{kind}", self.certificates[tenant, kind], type=kind, restricted=True, projects=[tenant])
                assert trusted.status < 300, trusted

    def is_earlier_release(self):
        """Returns whether the cluster lacks tenant isolation and the revisions of applications, which came with level 11."""
        return read(self.api, "/internal/status")["level"] < 11

    def named(self, name):
        return next(server for server in self.members if server.name == name)

    def follow_renames(self, inventory):
        names = {member["url"]: key.name for key, member in inventory.of("member").items()}
        for server in self.with_witnesses:
            server.name = names.get(f"https://{server.address}", server.name)
            server.names.add(server.name)

    def close(self):
        if self.bgp_peer:
            self.bgp_peer.close()
        for server in self.hosts:
            server.power_off()
            run("umount", "--lazy", server.dir)
        super().close()
