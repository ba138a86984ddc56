"""Files of instances: with the stock client and by requests, through any member; and what a hostile container lays out."""
import contextlib
import glob
import itertools
import os
import signal
import socket
import struct
import subprocess
import tarfile
import threading
import unittest

from clients import make_certificate, run_in, trust
from loopback import ROOT, Cluster, upload_image, wait_for

INCUS = os.environ.get("MUSTER_INCUS", os.path.join(ROOT, "build/incus-client/incus"))
HOST_WORD = "only the host has this"


class Sftp:
    """Version 3, one question at a time."""

    def __init__(self, member, name, sock=None):
        self.sock = sock or socket.socket(socket.AF_UNIX)
        if not sock:
            self.sock.settimeout(30)
            self.sock.connect(member.socket)
        self.sock.sendall(f"GET /1.0/instances/{name}/sftp HTTP/1.1\r\nHost: m\r\nConnection: Upgrade\r\nUpgrade: sftp\r\n\r\n".encode())
        self.file = self.sock.makefile("rb")
        self.head = self.file.readline().decode()
        while self.file.readline().strip():
            pass
        if " 101 " in self.head:
            assert self.ask(1, struct.pack(">I", 3))[0] == 2

    def ask(self, kind, body):
        self.sock.sendall(struct.pack(">IB", len(body) + 1, kind) + body)
        return self.hear()

    def hear(self):
        size = self.file.read(4)
        return self.file.read(struct.unpack(">I", size)[0]) if len(size) == 4 else b""

    def status_of(self, kind, *texts):
        """Code of a refusal, or None."""
        body = struct.pack(">I", 1) + b"".join(struct.pack(">I", len(t)) + t.encode() for t in texts) + struct.pack(">II", kind == 3, 0)
        answer = self.ask(kind, body)
        return struct.unpack(">I", answer[5:9])[0] if answer[0] == 101 else None

    def close(self):
        self.file.close()
        self.sock.close()


def servers_of(member):
    """Processes that serve files from its folder; none is a child of the daemon."""
    found = []
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError), open(f"/proc/{pid}/cmdline", "rb") as f:
            if b"muster-box\0serve-files\0" in f.read() and os.readlink(f"/proc/{pid}/fd/3").startswith(member.dir):
                found.append(int(pid))
    return found


class Files(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(2)
        cls.n1, cls.n2 = cls.cluster.members
        cls.unix = cls.n1.unix(60)
        upload_image(cls.unix, cls.cluster.folder)
        cls.secret = os.path.join(cls.cluster.folder, "secret")
        with open(cls.secret, "w") as f:
            f.write(HOST_WORD)
        os.chmod(cls.secret, 0o644)
        cls.make("run", "n2", start=True)
        cls.make("off", "n2")
        cls.make("own", "n1")
        cls.make("root", "n1", config={"security.privileged": "true"})
        cls.all = ("run", "off", "own", "root")

    @classmethod
    def tearDownClass(cls):
        cls.cluster.__exit__(None, None, None)

    @classmethod
    def make(cls, name, target, start=False, config=None):
        cls.unix.done("POST", f"/1.0/instances?target={target}",
                      {"name": name, "start": start, "config": config or {}, "source": {"type": "image", "alias": "tiny"}})

    def ask(self, method, name, path, body=None, **headers):
        return self.unix.ask(method, f"/1.0/instances/{name}/files?path={path}", body,
                             {"X-Incus-" + key: value for key, value in headers.items()})

    def incus(self, *arguments, given=None):
        env = {**os.environ, "INCUS_CONF": os.path.join(self.cluster.folder, "conf"), "INCUS_DIR": self.n1.dir}
        return subprocess.run([INCUS, *arguments], env=env, capture_output=True, text=True, timeout=60, input=given)

    def test_requests(self):
        for name in self.all:
            with self.subTest(name):
                self.assertEqual(self.ask("GET", name, "/srv/f").status, 404)
                self.assertEqual(self.ask("POST", name, "/srv/f", b"1").status, 404, "no folder is made by the way")
                self.assertEqual(self.ask("POST", name, "/srv", type="directory", uid="3", gid="4", mode="0711").status, 200)
                self.assertEqual(self.ask("POST", name, "/srv", type="directory").status, 200, "once more changes nothing")
                self.assertEqual(self.ask("POST", name, "/srv/f", b"one\n", uid="33", gid="44", mode="0640").status, 200)
                self.assertEqual(self.ask("POST", name, "srv/f", b"two\n", write="append", mode="0777").status, 200)
                shown = self.ask("GET", name, "/srv/f")
                self.assertEqual(shown.body, b"one\ntwo\n")
                self.assertEqual([shown.headers["X-Incus-" + k] for k in ("uid", "gid", "mode", "type")], ["33", "44", "0640", "file"])
                head = self.ask("HEAD", name, "/srv/f")
                self.assertEqual((head.status, head.body, head.headers["Content-Length"], head.headers["X-Incus-mode"]),
                                 (200, b"", "8", "0640"))
                self.assertEqual(self.ask("POST", name, "/srv/l", b"f", type="symlink").status, 200)
                self.assertEqual(self.ask("GET", name, "/srv/l").body, b"/srv/f", "from the root on, as Incus has it")
                folder = self.ask("GET", name, "/srv")
                self.assertEqual((folder.metadata, folder.headers["X-Incus-type"], folder.headers["X-Incus-uid"], folder.headers["X-Incus-mode"]),
                                 (["f", "l"], "directory", "3", "0711"))
                self.assertNotEqual(self.ask("DELETE", name, "/srv").status, 200, "it is not empty")
                for path in ("/srv/l", "/srv/f", "/srv"):
                    self.assertEqual(self.ask("DELETE", name, path).status, 200)
                self.assertEqual(self.ask("DELETE", name, "/srv").status, 404)

    def test_what_is_wrong_is_said(self):
        self.assertEqual(self.unix.get("/1.0/instances/off/files").status, 400)
        self.assertEqual(self.unix.get("/1.0/instances/off/sftp").status, 400)
        self.assertEqual(self.ask("GET", "nobody", "/").status, 404)
        self.assertEqual(self.ask("POST", "off", "/x", b"", type="fifo").status, 400)
        self.assertEqual(self.ask("POST", "off", "/x", b"", write="over").status, 400)
        self.assertIn("404", Sftp(self.n1, "nobody").head)

    def test_large_files(self):
        data = os.urandom(5 << 20)
        for name in ("run", "own"):
            self.assertEqual(self.ask("POST", name, "/large", data).status, 200)
            self.assertEqual(self.ask("GET", name, "/large").body, data)
            self.assertEqual(self.ask("POST", name, "/large", b"").status, 200)
            self.assertEqual(self.ask("GET", name, "/large").body, b"")

    def test_the_log_of_a_start(self):
        self.assertEqual(self.unix.get("/1.0/instances/run/logs").metadata, [f"/1.0/instances/run/logs/{name}.log" for name in ("console", "lxc")])
        self.assertEqual(self.unix.get("/1.0/instances/run/logs/lxc.log").status, 200)
        for name in ("identity", "..%2fidentity", "lxc.log%2f..%2frun", "console.log.1"):
            self.assertEqual(self.unix.get("/1.0/instances/run/logs/" + name).status, 404)
        self.assertIn("Log:", self.incus("info", "--show-log", "run").stdout)

    def test_metadata_and_templates_go_where_the_instance_goes(self):
        self.make("texts", "n2")
        base = "/1.0/instances/texts/metadata"
        was = self.unix.get(base).metadata
        self.assertEqual((was["properties"]["os"], was["templates"]), ("busybox", {}))
        self.assertEqual(self.unix.get(base + "/templates").metadata, [])
        for name in ("", "..", "a%2fb", "..%2f..%2fidentity", "a%0ab", "x" * 300):
            self.assertEqual(self.unix.ask("POST", f"{base}/templates?path={name}", b"x").status, 400, name)
        self.assertEqual(self.unix.get(base + "/templates?path=..%2fmetadata.yaml").status, 404)
        self.assertEqual(self.unix.ask("POST", base + "/templates?path=my.tpl", b"name: \"{{ x }}\"\n\t").status, 200)
        self.assertEqual(self.unix.ask("POST", base + "/templates?path=gone.tpl", b"").status, 200)
        self.assertEqual(self.unix.ask("DELETE", base + "/templates?path=gone.tpl").status, 200)
        entry = {"when": ["create"], "create_only": False, "template": "my.tpl", "properties": {}}
        self.assertEqual(self.unix.ask("PUT", base, {**was, "properties": {"os": "mine"}, "templates": {"/f": entry}}).status, 200)
        self.assertEqual(self.unix.ask("PUT", base, {"properties": 7}).status, 400)
        self.unix.done("POST", "/1.0/instances/texts?target=n1", {"migration": True})
        now = self.unix.get(base).metadata
        self.assertEqual((now["properties"], now["templates"], now["creation_date"]), ({"os": "mine"}, {"/f": entry}, was["creation_date"]))
        made = self.unix.done("POST", "/1.0/images", {"source": {"type": "instance", "name": "texts"}})["metadata"]["fingerprint"]
        with tarfile.open(os.path.join(self.n1.dir, "images", made)) as tar:
            self.assertEqual(tar.extractfile("templates/my.tpl").read(), b"name: \"{{ x }}\"\n\t")
            self.assertIn(b"mine", tar.extractfile("metadata.yaml").read())

    # --- hostile containers ----------------------------------------------------------------------

    def test_no_link_leads_out(self):
        up = "../" * 20
        for name in self.all:
            for link in (self.secret, up + self.secret, "/proc/1/root" + self.secret, "/proc/self/root" + self.secret, "/proc/self/cwd" + self.secret):
                with self.subTest(name=name, link=link):
                    self.assertEqual(self.ask("POST", name, "/out", link.encode(), type="symlink").status, 200)
                    for path in ("/out", link, up + link):
                        peer = Sftp(self.n1, name)
                        self.assertIn(peer.status_of(3, path), (2, 3, 4))
                        peer.close()
                    self.ask("POST", name, "/out", b"changed")
                    with open(self.secret) as f:
                        self.assertEqual(f.read(), HOST_WORD)
                    self.ask("DELETE", name, "/out")
            self.assertEqual(self.ask("POST", name, "/folder", os.path.dirname(self.secret).encode(), type="symlink").status, 200)
            self.assertNotEqual(self.ask("GET", name, "/folder/secret").status, 200)
            self.assertNotEqual(self.ask("POST", name, "/folder/new", b"x").status, 200)
            self.assertFalse(os.path.exists(os.path.join(os.path.dirname(self.secret), "new")))
            self.ask("DELETE", name, "/folder")

    def test_what_is_no_file_is_not_read(self):
        run_in(self.unix, "run", "sh", "-c", "mkfifo /fifo; mkdir -p /full/of; ln -s /dev/zero /zero; ln -s loop /loop")
        for path in ("/fifo", "/dev/zero", "/loop/x", "/full/of"):
            with self.subTest(path):
                self.assertGreaterEqual(self.ask("POST", "run", path, b"x").status, 400)
        for path in ("/fifo", "/dev/zero"):
            self.assertGreaterEqual(self.ask("GET", "run", path).status, 400)
        self.assertEqual(self.ask("GET", "run", "/zero").body, b"/dev/zero")

    def test_a_device_that_the_container_has_made(self):
        self.assertEqual(self.ask("POST", "root", "/node", b"").status, 200)
        made, = glob.glob(os.path.join(self.n1.dir, "containers/i*[0-9]/[ur]*/node"))  # in its upper layer, or its whole root
        os.mknod(os.path.join(os.path.dirname(made), "zero"), 0o20666, os.makedev(1, 5))
        for peer in servers_of(self.n1):  # an overlay does not see what is changed below it
            os.kill(peer, signal.SIGKILL)
        self.assertGreaterEqual(self.ask("GET", "root", "/zero").status, 400)

    def test_it_has_few_rights_and_ends(self):
        before = servers_of(self.n1)
        peer = Sftp(self.n1, "root")
        pid, = set(servers_of(self.n1)) - set(before)
        with open(f"/proc/{pid}/status") as f:
            fields = dict(line.split(":\t", 1) for line in f.read().splitlines() if ":\t" in line)
        self.assertEqual(int(fields["CapPrm"], 16) & ~0b11011, 0, "owners and modes, nothing else")
        self.assertEqual(fields["NoNewPrivs"].strip(), "1")
        self.assertLessEqual(len(os.listdir(f"/proc/{pid}/fd")), 4)
        peer.close()
        wait_for(lambda: not os.path.exists(f"/proc/{pid}"))

    def test_start_and_removal_do_not_wait_for_it(self):
        self.make("brief", "n2")
        peers = [Sftp(m, "brief") for m in self.cluster.members]
        for action in ("start", "stop"):
            self.unix.done("PUT", "/1.0/instances/brief/state", {"action": action, "force": True})
            for peer in peers:
                self.assertEqual(peer.hear(), b"", "its connection has ended")
            peers = [Sftp(m, "brief") for m in self.cluster.members]
        self.unix.done("DELETE", "/1.0/instances/brief")
        for peer in peers:
            self.assertEqual(peer.hear(), b"")

    def test_what_was_taken_is_there_whatever_happens_to_the_instance(self):
        """Somebody pushes all the while, through the other member."""
        self.make("busy", "n1")
        taken, refused, ends = [], [], threading.Event()

        def push():
            client = self.n2.unix(60)
            for i in itertools.count():
                if ends.is_set():
                    return
                answer = client.ask("POST", f"/1.0/instances/busy/files?path=/f{i}", str(i).encode())
                (taken if answer.status == 200 else refused).append((i, answer))

        pusher = threading.Thread(target=push)
        pusher.start()
        try:
            for what in ("start", "stop", "n2", "n1", "start", "stop", "n2"):
                before = len(taken)
                if what.startswith("n"):
                    self.unix.done("POST", f"/1.0/instances/busy?target={what}", {"migration": True})
                else:
                    self.unix.done("PUT", "/1.0/instances/busy/state", {"action": what, "force": True})
                wait_for(lambda: len(taken) > before + 5)
        finally:
            ends.set()
            pusher.join()
        self.assertEqual({a.status for _, a in refused} - {500, 503}, set(), refused[:3])
        there = set(self.ask("GET", "busy", "/").metadata)
        self.assertEqual([i for i, _ in taken if f"f{i}" not in there], [])
        self.assertEqual([i for i, _ in taken[::20] if self.ask("GET", "busy", f"/f{i}").body != str(i).encode()], [])

    def test_a_restore_is_not_undone_by_who_was_connected(self):
        self.make("back", "n2")
        self.unix.done("POST", "/1.0/instances/back/snapshots", {"name": "s"})
        old = Sftp(self.n1, "back")
        self.assertEqual(old.status_of(14, "/later"), 0)
        self.unix.done("PUT", "/1.0/instances/back", {"restore": "s"})
        self.assertEqual(old.hear(), b"")
        self.assertEqual(self.ask("GET", "back", "/later").status, 404)

    def test_two_who_write_see_each_other(self):
        """Also of a container that does not run: there is one mount of its files."""
        one, other = Sftp(self.n1, "off"), Sftp(self.n2, "off")
        self.assertEqual(one.status_of(17, "/tmp/seen"), 2)
        self.assertEqual(other.status_of(14, "/tmp/seen"), 0)
        self.assertIsNone(one.status_of(17, "/tmp/seen"))
        self.assertEqual(one.status_of(15, "/tmp/seen"), 0)
        one.close()
        other.close()

    def test_nonsense_ends_the_connection(self):
        for bytes_sent in (b"\0\0\0\0", b"\xff\xff\xff\xff\3", b"\0\0\0\5\1\0\0\0\3"):
            peer = Sftp(self.n1, "off")
            peer.sock.sendall(bytes_sent)
            self.assertEqual(peer.hear(), b"")
            peer.close()
        self.assertTrue(self.n1.is_running() and self.n2.is_running())

    # --- who may ---------------------------------------------------------------------------------

    def test_only_who_sees_the_project(self):
        self.unix.done("POST", "/1.0/projects", {"name": "other", "config": {}})
        bound = make_certificate(self.cluster.folder, "bound")
        self.assertEqual(trust(self.n1, "bound", bound, restricted=True, projects=["other"]).status, 201)
        client = self.n1.tls(*bound)
        for method, end in (("GET", "files?path=/"), ("POST", "files?path=/x"), ("DELETE", "files?path=/x"), ("GET", "sftp")):
            self.assertEqual(client.ask(method, f"/1.0/instances/off/{end}").status, 403)
        client.close()
        client.connection = client.connect()
        client.connection.connect()
        self.assertIn(" 403 ", Sftp(self.n1, "off", client.connection.sock).head)

    # --- the stock client ------------------------------------------------------------------------

    def test_the_stock_client(self):
        source = os.path.join(self.cluster.folder, "source")
        os.makedirs(os.path.join(source, "below"))
        with open(os.path.join(source, "below/a file"), "w") as f:
            f.write("text")
        os.symlink("below", os.path.join(source, "link"))
        for name in self.all:
            with self.subTest(name):
                def run(*arguments, given=None):
                    done = self.incus("file", *arguments, given=given)
                    self.assertEqual(done.returncode, 0, done.stderr)
                    return done.stdout
                run("push", "-", name + "/tmp/f", "--uid", "5", "--gid", "6", "--mode", "600", given="from here")
                self.assertEqual(run("pull", name + "/tmp/f", "-"), "from here")
                self.assertEqual([self.ask("HEAD", name, "/tmp/f").headers["X-Incus-" + k] for k in ("uid", "gid", "mode")], ["5", "6", "0600"])
                run("edit", name + "/tmp/f", given="edited")
                self.assertEqual(run("pull", name + "/tmp/f", "-"), "edited")
                self.assertEqual(self.ask("HEAD", name, "/tmp/f").headers["X-Incus-mode"], "0600")
                run("push", "-r", "-p", source, name + "/new/place")
                back = os.path.join(self.cluster.folder, "back." + name)
                run("pull", "-r", name + "/new/place/source", back)
                with open(os.path.join(back, "source/below/a file")) as f:
                    self.assertEqual(f.read(), "text")
                run("create", "-p", "--type=directory", name + "/made/here")
                run("create", "--type=symlink", name + "/made/link", "here")
                self.assertEqual(self.ask("GET", name, "/made").metadata, ["here", "link"])
                run("delete", name + "/made/link", name + "/tmp/f")
                run("delete", "-f", name + "/made")
                self.assertEqual(self.ask("GET", name, "/made").status, 404)


if __name__ == "__main__":
    unittest.main()
