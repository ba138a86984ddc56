"""Provides the base class for tests in which servers lose disks, or get older copies of their disks back."""
import contextlib
import json
import os
import pathlib
import secrets
import shutil
import signal
import subprocess
import time
import unittest

from clients import run_in
from hosts import Hosts, child_of, run
from loopback import ROOT, wait_for

INCUS = os.environ.get("MUSTER_INCUS", os.path.join(ROOT, "build/incus-client/incus"))
REPLICATED = {"cluster.replicas": "1", "cluster.replicas.interval": "5s"}
PROTECTED = {**REPLICATED, "cluster.healing": "replica"}
ROLLBACK_KINDS = {"files_set_back", "replica_is_newer", "rolled_back", "files_missing"}
DEADLINE_S = 120
# The cleanup discards a tree without a record after 20 s, and runs every 10 s.
CLEANUP_S = 35


class DisasterTest(unittest.TestCase):
    """Each test starts its own cluster. `self.asked` is the member that gets the requests, and the pool "data" is on a disk of its own."""

    maxDiff = None

    def run(self, result=None):
        """Prints the ends of the servers' logs after a failure."""
        self.logs, before = {}, len(result.failures + result.errors)
        super().run(result)
        for name, text in self.logs.items() if len(result.failures + result.errors) > before else ():
            print(f"--- log of {name}\n{text[-3000:]}", flush=True)

    def start(self, count, config=None):
        self.cluster = self.enterContext(Hosts(count))
        self.addCleanup(self.check_logs)
        self.cluster.wait_voters(3 if count >= 3 else 1)
        self.asked, self.texts = self.cluster[0], {}
        self.api.done("PATCH", "/1.0", {"config": {"cluster.offline_threshold": "10", **(config or {})}})
        for server in self.cluster.members:
            os.mkdir(self.disk_of(server))
            self.api.done("POST", f"/1.0/storage-pools?target={server.name}", {"name": "data", "driver": "dir", "config": {"source": self.disk_of(server)}})
        self.api.done("POST", "/1.0/storage-pools", {"name": "data", "driver": "dir"})
        return self.cluster.members

    def check_logs(self):
        self.logs.update({server.name: server.log_text() for server in self.cluster.hosts})
        self.assertEqual([name for name, text in self.logs.items() if "differs from the majority" in text], [])

    @property
    def api(self):
        return self.asked.unix(DEADLINE_S)

    @staticmethod
    def disk_of(server):
        return f"{server.dir}.data"

    def muster(self, *arguments, on=None, code=0):
        """Runs the command inside the server, where it sees the server's processes and mounts."""
        server = on or self.asked
        done = subprocess.run([*(server.prefix if server.power else []), *server.muster_command(*arguments)], stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, timeout=DEADLINE_S + 30, check=False)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def incus(self, *arguments, on=None, answers="", code=0):
        environment = {**os.environ, "INCUS_DIR": (on or self.asked).dir, "INCUS_CONF": f"{self.cluster.folder}/client"}
        done = subprocess.run([INCUS, *arguments], input=answers, env=environment, capture_output=True, text=True, timeout=DEADLINE_S, check=False)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def error_of(self, method, path, body=None):
        answer = self.api.ask(method, path, body)
        if answer.status == 202:
            answer = self.api.get(f"{answer.json['operation'].partition('?')[0]}/wait?timeout={DEADLINE_S - 10}")
        return answer.json.get("error") or (answer.metadata or {}).get("err", "")

    def create_volume(self, name, server, pool="data"):
        self.api.done("POST", f"/1.0/storage-pools/{pool}/volumes/custom?target={server.name}", {"name": name})
        self.write_volume(name, pool)

    def launch(self, name, server, config=None, pool="data", volume=""):
        devices = {"root": {"type": "disk", "path": "/", "pool": pool}}
        if volume:
            self.create_volume(volume, server, pool)
            devices["data"] = {"type": "disk", "path": "/data", "pool": pool, "source": volume}
        self.api.done("POST", f"/1.0/instances?target={server.name}", {
            "name": name, "start": True, "source": {"type": "image", "alias": "tiny"}, "config": config or {}, "devices": devices})
        return self.write(name)

    def act(self, name, action):
        self.api.done("PUT", f"/1.0/instances/{name}/state", {"action": action, "force": True})

    def write(self, name):
        """Writes a new random text to the instance, and remembers that text."""
        self.texts[name] = f"{name}:{secrets.token_hex(16)}"
        self.assertEqual(run_in(self.api, name, "sh", "-c", f"printf {self.texts[name]} >/text && sync /text")[0], 0)
        return self.texts[name]

    def write_volume(self, name, pool="data"):
        text = self.texts[pool, name] = f"{name}:{secrets.token_hex(16)}"
        self.api.done("POST", f"/1.0/storage-pools/{pool}/volumes/custom/{name}/files?path=/text", text, {"X-Incus-type": "file"})
        return text

    def text_of(self, disk):
        """`disk` is the name of an instance, or a pair of a pool and a volume."""
        url = f"/1.0/instances/{disk}" if isinstance(disk, str) else f"/1.0/storage-pools/{disk[0]}/volumes/custom/{disk[1]}"
        return self.api.get(f"{url}/files?path=/text").body.decode()

    def shown(self, name):
        return self.api.get(f"/1.0/instances/{name}").metadata or {}

    def snapshots_of(self, name):
        return [url.rpartition("/")[2] for url in self.api.get(f"/1.0/instances/{name}/snapshots").metadata]

    def wait_running(self, name):
        """Returns the member on which a command in the instance has succeeded."""
        wait_for(lambda: self.shown(name).get("status") == "Running" and not self.error_of("POST", f"/1.0/instances/{name}/exec", {"command": ["true"]}),
                 DEADLINE_S, 0.3)
        return self.shown(name)["location"]

    def sync(self, name, count=1):
        """Syncs the instance's replicas, and returns the servers that have them."""
        def replicas():
            listed = json.loads(self.muster("replica", "list", name, "--json"))["instances"][0]["replicas"]
            return [one["member"] for one in listed if one["lineage"] == "current"]
        wait_for(lambda: len(replicas()) >= count, DEADLINE_S, 0.3)
        self.muster("replica", "sync", name)
        return [server for server in self.cluster.members if server.name in replicas()]

    def problems(self, *kinds):
        listed = json.loads(self.asked.muster("status", "--json").stdout or "{}").get("problems", [])
        return [one for one in listed if one["kind"] in kinds]

    def wait_problem(self, kind):
        return wait_for(lambda: self.problems(kind), DEADLINE_S, 0.5)[0]

    def wait_no_problem(self, *kinds):
        wait_for(lambda: not self.problems(*kinds), DEADLINE_S, 0.5)

    @staticmethod
    def wait_until_idle(server):
        """The upkeep records the position of changed files within a second."""
        def is_idle():
            before = server.status()["applied"]
            time.sleep(2)
            return server.status()["applied"] == before
        wait_for(is_idle, DEADLINE_S)

    def change_leader(self):
        """The leader that a member has acknowledged later entries to would exclude an older copy of that member."""
        running = [server for server in self.cluster.members if server.is_running()]
        leader = self.cluster.leader(running)
        leader.kill(signal.SIGTERM)
        leader.start().wait_ready()
        self.cluster.leader(running)

    def copy_disks(self, server, *directories):
        """Copies directories of a running server at one moment, as a snapshot of its disks would. Returns a function that puts them back."""
        return self.copy_servers({server: directories})

    def copy_servers(self, directories_of):
        """Copies the directories of several servers at one moment, so that their Raft logs agree."""
        for server in directories_of:
            self.wait_until_idle(server)
        copies = {directory: f"{directory}.{secrets.token_hex(4)}" for directories in directories_of.values() for directory in directories}
        for server in directories_of:
            os.kill(server.pid, signal.SIGSTOP)
        try:
            for directory, copy in copies.items():
                wait_for(lambda: shutil.rmtree(copy, ignore_errors=True) or subprocess.run(["cp", "-ax", directory, copy], check=False).returncode == 0)
        finally:
            for server in directories_of:
                os.kill(server.pid, signal.SIGCONT)
        for server in directories_of:
            wait_for(lambda: server.unix().get("/1.0/profiles?consistency=strict").status == 200, DEADLINE_S)

        def put_back():
            for server in directories_of:
                server.power_off()
            for directory, copy in copies.items():
                run("rm", "-rf", "--one-file-system", directory)
                os.rename(copy, directory)
        return put_back

    def running_texts(self):
        """Reads the text of each container that really runs, on any server, from the process table."""
        found = []
        for server in self.cluster.hosts:
            for pid in server.processes("") if server.power else []:
                with contextlib.suppress(OSError, AssertionError):
                    if pathlib.Path(f"/proc/{pid}/cmdline").read_text().startswith("[lxc monitor]"):
                        found.append(pathlib.Path(f"/proc/{child_of(pid)}/root/text").read_text())
        return found

    def assert_nothing_runs_twice(self):
        names = [text.partition(":")[0] for text in self.running_texts()]
        self.assertEqual(sorted(names), sorted(set(names)))

    def reset(self, server):
        """Returns the output of the reset."""
        if server.power is None:
            server.boot()
        if server.is_running():
            server.kill(signal.SIGTERM)
        said = self.muster("reset", "--yes", "--stop-containers", on=server)
        server.start().wait_ready()
        return said

    def replacement_token(self, server):
        return wait_for(lambda: self.asked.muster("token", server.name, "--replace").stdout.strip(), DEADLINE_S, 0.5)

    def rejoin(self, server):
        self.reset(server)
        self.muster("join", self.replacement_token(server), on=server)

    def recover_files(self, server):
        """Runs `incus admin recover` once the server's pools are set up."""
        pools = [{"name": url.rpartition("/")[2]} for url in self.api.get("/1.0/storage-pools").metadata]
        wait_for(lambda: server.unix().ask("POST", "/internal/recover/validate", {"pools": pools}).status == 200, DEADLINE_S, 0.3)
        return self.incus("admin", "recover", on=server, answers="yes\nyes\n")
