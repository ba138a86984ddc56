"""Provides a cluster with helpers for tests of vaults (backup repositories). Needs root and restic."""
import contextlib
import json
import os
import socket
import subprocess
from collections.abc import Iterator
from typing import Any

from hosts import Hosts
from incus_test import Incus
from loopback import Cluster, Member, free_port, upload_image, wait_for

FILL = """cd {0}; mkdir -p d/'a [b]*'; head -c 99999 /dev/urandom >d/noise; echo $RANDOM >d/'a [b]*'/odd; ln d/noise hard; ln -s /etc soft
mkfifo pipe; chown 7:8 hard; chmod 4604 hard; chown 9 d"""
# Lists name, mode, owner, group, link count, type, time and content of all persistent files.
FILES = """find / /v -xdev -mindepth 1 2>/dev/null | grep -Ev '^/(proc|sys|dev|run|tmp)(/|$)' | sort -u | while read -r f; do
if [ -f "$f" ] && [ ! -L "$f" ]; then stat -c '%n %a %u %g %h %Y' "$f"; md5sum <"$f"; else stat -c '%N %a %u %g %F' "$f"; fi; done"""


@contextlib.contextmanager
def sftp_server(directory: str) -> Iterator[tuple[str, tuple[str, ...]]]:
    """Runs an sshd on loopback. Yields the SFTP location for a vault, and the `muster vault` options for the SSH login."""
    port, ssh = free_port(), os.path.join(directory, "ssh")
    os.makedirs("/run/sshd", exist_ok=True)
    os.mkdir(ssh)
    for key in ("host", "client"):
        subprocess.run(["ssh-keygen", "-qt", "ed25519", "-N", "", "-f", f"{ssh}/{key}"], check=True)
    with open(f"{ssh}/host.pub") as public, open(f"{ssh}/known", "w") as known:
        known.write(f"[127.0.0.1]:{port} {public.read()}")
    options = (f"ListenAddress=127.0.0.1:{port}", f"HostKey={ssh}/host", f"AuthorizedKeysFile={ssh}/client.pub", "StrictModes=no",
               "PidFile=none", "Subsystem=sftp internal-sftp", "UsePAM=yes")
    with subprocess.Popen(["/usr/sbin/sshd", "-Df", "/dev/null", *(f"-o{one}" for one in options)]) as server:
        try:
            wait_for(lambda: socket.socket().connect_ex(("127.0.0.1", port)) == 0)
            yield f"sftp://root@127.0.0.1:{port}{ssh}/vault", ("--ssh-key", f"{ssh}/client", "--known-hosts", f"{ssh}/known")
        finally:
            server.kill()


class VaultCluster(Cluster):
    def __init__(self, count: int = 3, env: dict[str, str] | None = None) -> None:
        super().__init__(count, env)
        self.wait_voters(count if count > 2 else 1)
        self.incus = Incus(self.folder, self[0].dir)
        upload_image(self[0].unix(60), self.folder)

    def vault(self, *arguments: str, on: Member | None = None, fails: bool = False) -> str:
        done = (on or self[0]).muster("vault", *arguments, timeout=600)
        assert (done.returncode != 0) == fails, (arguments, done.stdout, done.stderr)
        return done.stdout + done.stderr

    def create(self, name: str, *more: str, to: str = "") -> str:
        """Creates a vault and returns its location. Scheduled runs and checks are off unless `more` contains --every."""
        to = to or os.path.join(self.folder, name)
        every = [] if "--every" in more else ["--every", "never", "--check", "never"]
        key = self.vault("create", name, "--to", to, *every, *more).split()[5]
        with open(self.key_file(name), "w") as f:
            f.write(f"\ufeff{key}\r\n")
        return to

    def key_file(self, name: str) -> str:
        return os.path.join(self.folder, name + ".key")

    def restic(self, name: str, *arguments: str, to: str = "") -> str:
        return subprocess.run(["restic", "--no-cache", "-r", to or os.path.join(self.folder, name), "-p", self.key_file(name), *arguments],
                              check=True, capture_output=True, text=True).stdout

    def shown(self, name: str) -> dict[str, Any]:
        return self[0].unix().get(f"/1.0/vaults/{name}").metadata

    def backups(self, name: str, of: str) -> list[dict[str, str]]:
        return [b for b in self[0].unix(60).get(f"/1.0/vaults/{name}/backups").metadata if b["name"] == of]

    def inside(self, name: str, script: str, *project: str) -> str:
        return self.incus("exec", name, *project, "--", "sh", "-c", script, given="")

    def fill(self, name: str, target: str, *more: str, pool: str = "default") -> str:
        """Launches a container with a volume and returns the listing of its files."""
        project = more[more.index("--project"):][:2] if "--project" in more else ()
        self.incus("init", "tiny", name, "--target", target, *more, given="")
        self.incus("storage", "volume", "create", pool, f"{name}-data", "--target", target, *project)
        self.incus("config", "device", "add", name, "v", "disk", f"pool={pool}", f"source={name}-data", "path=/v", *project)
        self.incus("start", name, *project)
        return self.inside(name, f"rm /bin/vi; {FILL.format('/root')}; {FILL.format('/v')}; {FILES}", *project)

    def files(self, name: str, *project: str) -> str:
        self.incus.run("start", name, *project)
        return self.inside(name, FILES, *project)

    def put(self, path: str, text: str, *more: str) -> None:
        """Writes `text` to a file in an instance. `path` has the form INSTANCE/PATH."""
        self.incus("file", "push", "-", path, "--mode", "0644", *more, given=text)

    def get(self, path: str, *more: str) -> str:
        return self.incus("file", "pull", path, "-", *more)

    def names(self, *more: str) -> list[str]:
        return [row[0] for row in self.incus.rows("list", "-c", "n", *more)]

    def volumes(self, pool: str = "default", *more: str) -> list[str]:
        return sorted(v["name"] for v in self.incus.json("storage", "volume", "list", pool, *more) if v["type"] == "custom")

    def warnings(self) -> str:
        return json.dumps([w for w in self[0].unix().get("/1.0/warnings?recursion=1").metadata if w["status"] == "new"])

    def lose(self) -> None:
        """Destroys all servers including their disks, and starts empty servers in their place."""
        for m in self.members:
            m.kill()
        wait_for(lambda: subprocess.run(["pkill", "-KILL", "-f", f"lxc monitor.*{self.folder}/n"]).returncode != 0)
        with open("/proc/self/mounts") as mounts:
            for point in reversed([line.split()[1] for line in mounts if line.split()[1].startswith((self.folder + "/n", self.folder + "/disk"))]):
                subprocess.run(["umount", "-l", point])
        for m in self.members:
            m.lose_data_dir()
        self.members = [Member(self.folder, m.name + "-new").start().wait_ready() for m in self.members]
        self.incus = Incus(self.folder, self[0].dir)

    def restore_cluster(self, name: str, to: str) -> str:
        """Restores the whole cluster from the vault with one command per server, and returns the output."""
        said = self.vault("restore", name, "--everything", "--to", to, "--key-file", self.key_file(name), "--name", "n1")
        commands = [line.split()[2:] for line in said.splitlines() if line.startswith("  muster vault restore")]
        assert len(commands) == len(self.members) - 1, said
        return said + "".join(self.vault(*command, on=m) for m, command in zip(self.members[1:], commands))


class VaultHosts(VaultCluster, Hosts):
    """A VaultCluster on isolated servers, for tests that cut the power."""
    has_image = False  # VaultCluster uploads the image

    def lose(self) -> None:
        for host in self.hosts:
            host.power_off()
        super().lose()
