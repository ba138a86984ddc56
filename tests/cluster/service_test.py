"""What a service manager, a boot and a container engine need of musterd and muster."""
import base64
import contextlib
import http.client
import json
import os
import signal
import socket
import subprocess
import unittest

from loopback import BIN, ROOT, Cluster, Member, wait_for


class Configured(Member):
    """Started with a configuration file alone."""

    def start(self, *prefix, env=None, **options):
        path = self.dir + ".yaml"
        options = {"data-dir": self.dir, "name": self.name, "address": f"lo:{self.port}", **options}
        with open(path, "w") as f:
            f.write("# as an administrator writes it\n" + "".join(f"{k}: {v}\n" for k, v in options.items()))
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen([*prefix, os.path.join(BIN, "musterd"), "--config", path], stdout=log,
                                            stderr=log, env={**os.environ, **(env or {})})
        return self


class Service(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(0)
        self.addCleanup(self.cluster.__exit__, None)

    def member(self, name, kind=Configured):
        m = kind(self.cluster.folder, name)
        self.cluster.members.append(m)
        return m

    def test_an_interface_is_an_address_and_a_token_may_come_later(self):
        first = self.member("n1").start(bootstrap="true")
        self.assertEqual(first.muster("ready", "--wait", "20").returncode, 0)
        shown = first.unix().get("/1.0/cluster/members/n1").metadata
        self.assertEqual(shown["url"], f"https://127.0.0.1:{first.port}")
        path = os.path.join(self.cluster.folder, "token")
        second = self.member("n2").start(**{"join-file": path})
        wait_for(lambda: "waiting for a token" in second.log_text())
        self.assertNotEqual(second.muster("ready").returncode, 0)
        token = first.muster("token", "n2").stdout
        with open(path, "w") as f:
            f.write(token[:40])
        wait_for(lambda: second.log_text().count("waiting for a token") == 2)
        with open(path, "w") as f:
            f.write(token)
        self.assertEqual(second.muster("ready", "--wait", "20").returncode, 0)
        self.assertEqual(len(second.unix().get("/1.0/cluster/members").metadata), 2)
        os.unlink(path)  # a member needs it no more
        second.kill(signal.SIGTERM)
        second.start(**{"join-file": path})
        self.assertEqual(second.muster("ready", "--wait", "20").returncode, 0)

    def test_who_waits_for_a_token_can_be_stopped(self):
        m = self.member("n1").start(**{"join-file": "/nowhere"})
        wait_for(lambda: "waiting for a token" in m.log_text())
        self.assertEqual(m.kill(signal.SIGTERM), 0)

    def test_who_joins_silent_members_can_be_stopped(self):
        with contextlib.ExitStack() as held:
            silent = [held.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in range(12)]
            addresses = [f"127.0.0.1:{s.getsockname()[1]}" for s in silent]
            token = {"server_name": "n1", "fingerprint": "0" * 64, "addresses": addresses, "secret": "0" * 64,
                     "expires_at": "2999-01-01T00:00:00Z"}
            m = self.member("n1", Member).start("--join", base64.b64encode(json.dumps(token).encode()).decode())
            wait_for(lambda: os.path.exists(m.socket))
            self.assertEqual(m.kill(signal.SIGTERM), 0)

    def test_a_log_that_nobody_reads_holds_up_nobody(self):
        reads, writes = os.pipe()
        self.addCleanup(os.close, reads)
        m = self.member("n1", Member)
        command = [os.path.join(BIN, "musterd"), "--data-dir", m.dir, "--name", "n1", "--log-level", "debug"]
        m.process = subprocess.Popen(command, stdout=writes, stderr=writes)
        os.close(writes)
        open(m.log, "w").close()
        m.wait_ready()
        client = m.unix()
        for n in range(40):  # more than the pipe holds
            self.assertEqual(client.get(f"/1.0?x={n}" + "x" * 5000).status, 200)
        self.assertEqual(m.kill(signal.SIGTERM), 0)

    def test_servers_that_run_become_a_cluster(self):
        servers = [self.member(name).start(address="") for name in ("n1", "n2")]
        for s in servers:
            self.assertEqual(s.muster("ready", "--wait", "20").returncode, 0)
        done = servers[0].muster("init", "--address", f"lo:{servers[0].port}")
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        self.assertRegex(done.stdout, "^.*Next.*`muster token NAME`.*\n"
                         "The pool .*\n  incus storage create data btrfs .*\n  incus profile device set default root pool=data\n"
                         "To use the incus client here, run: export INCUS_DIR=.*/n1\n$")
        token = servers[0].muster("token", "n2").stdout.strip()
        done = servers[1].muster("join", token, "--address", f"127.0.0.1:{servers[1].port}", timeout=60)
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        self.assertRegex(done.stdout, "^.*member n2. Next: `muster status`.*\n$")
        self.assertEqual(len(servers[1].unix().get("/1.0/cluster/members").metadata), 2)
        self.assertEqual(servers[0].unix().get("/1.0/storage-pools").metadata, ["/1.0/storage-pools/default"])
        again = servers[1].muster("join", token)
        self.assertEqual((again.returncode, again.stderr), (1, "muster: This server is already clustered\n"))

    def test_an_address_that_is_not_there_yet(self):
        m = self.member("n1").start(address=f"192.0.2.7:{free_of(self)}", bootstrap="true")
        self.assertEqual(m.muster("ready", "--wait", "20").returncode, 0)
        self.assertIn("not an address of this server yet", m.log_text())
        refused = m.unix().ask("PATCH", "/1.0", {"config": {"core.metrics_address": "192.0.2.7:9"}})
        self.assertEqual(refused.status, 503, refused)

    def test_the_first_call_starts_it(self):
        m = self.member("n1")
        os.mkdir(m.dir)
        for_sanitizers = [f"--setenv={name}" for name in ("TSAN_OPTIONS", "LD_LIBRARY_PATH") if name in os.environ]
        m.start("systemd-socket-activate", f"--listen={m.socket}", *for_sanitizers, address="")
        wait_for(lambda: os.path.exists(m.socket))
        self.assertEqual(os.listdir(m.dir), ["unix.socket"])

        def ask():
            try:
                return m.unix().get("/1.0")
            except ConnectionRefusedError:  # the socket has its name a moment before anybody hears
                return None
        self.assertEqual(wait_for(ask).metadata["auth"], "trusted")
        self.assertEqual(m.kill(signal.SIGTERM), 0)
        self.assertTrue(os.path.exists(m.socket), "whoever opened it still hears there")

    def test_wrong_options_are_told_apart(self):
        m = self.member("n1").start(colour="red")
        self.assertEqual(m.process.wait(20), 78)
        with open(os.path.join(ROOT, "deploy/package/muster.service")) as f:
            self.assertIn("RestartPreventExitStatus=78\n", f.read())

    def test_a_full_disk_is_waited_for(self):
        m = self.member("n1")
        os.mkdir(m.dir)
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=100m,mode=711", "tmpfs", m.dir], check=True)
        self.assertEqual(m.start(bootstrap="true").muster("ready", "--wait", "20").returncode, 0)
        with open(os.path.join(m.dir, "others"), "wb", buffering=0) as f, self.assertRaises(OSError):
            while True:
                f.write(bytes(4096))
        done = 0
        with contextlib.suppress(OSError, http.client.HTTPException):
            while m.unix().ask("POST", "/1.0/profiles", {"name": f"p{done}", "description": "x" * 4000}).status == 201:
                done += 1
        self.assertEqual(m.process.wait(20), 1)
        self.assertIn("No space left on device", m.log_text())
        os.unlink(m.socket)
        m.start("systemd-socket-activate", f"--listen={m.socket}")
        wait_for(lambda: os.path.exists(m.socket))
        refused = m.unix().get("/1.0")
        self.assertEqual((refused.status, refused.json["error"]), (503, f"the disk of {m.dir} is full"))
        wait_for(lambda: "is full: this server starts when" in m.log_text())
        os.unlink(os.path.join(m.dir, "others"))
        self.assertEqual(m.muster("ready", "--wait", "20").returncode, 0)
        there = m.unix().get("/1.0/profiles").metadata
        self.assertLessEqual({f"/1.0/profiles/p{i}" for i in range(done)}, set(there))

    def test_systemd_is_told(self):
        path = os.path.join(self.cluster.folder, "notify")
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
            manager.bind(path)
            manager.settimeout(20)
            m = self.member("n1").start(env={"NOTIFY_SOCKET": path}, bootstrap="true")
            self.assertIn(b"READY=1\nSTATUS=member n1 serves 127.0.0.1", manager.recv(4096))
            self.assertEqual([manager.recv(4096) for _ in range(2)], [b"WATCHDOG=1"] * 2)
            m.kill(signal.SIGTERM)
            said = b"WATCHDOG=1"
            while said == b"WATCHDOG=1":
                said = manager.recv(4096)
            self.assertEqual(said, b"STOPPING=1")

    def test_the_first_process_of_a_container_takes_the_ends_of_others(self):
        m = self.member("n1").start("unshare", "--pid", "--fork", "--kill-child", "--mount-proc", bootstrap="true")
        self.assertEqual(m.muster("ready", "--wait", "20").returncode, 0)
        first = int(children_of(m.process.pid)[0])
        server = int(children_of(first)[0])
        # One whose parent ends before it is given to the first process.
        subprocess.run(["nsenter", "-t", str(server), "--pid", "sh", "-c", "(sleep 0.2 &)"], check=True)
        wait_for(lambda: [int(c) for c in children_of(first)] == [server])
        os.kill(first, signal.SIGTERM)
        self.assertEqual(m.process.wait(20), 0)

    def test_variables_of_tests_are_not_obeyed(self):
        m = self.member("n1").start(env={"MUSTER_TEST_FAULT": "accept.before_write"}, bootstrap="true")
        m.wait_ready()
        second = self.member("n2", Member).start("--join", m.muster("token", "n2").stdout.strip())
        self.assertEqual(second.muster("ready", "--wait", "20").returncode, 0)


def free_of(test):
    return Member(test.cluster.folder, "port").port


def children_of(pid):
    with open(f"/proc/{pid}/task/{pid}/children") as f:
        return f.read().split()


if __name__ == "__main__":
    unittest.main()
