"""Tests pulls from registries that send false data, stall or redirect, and uploads that pose as application images."""
import contextlib
import glob
import http.server
import json
import os
import ssl
import subprocess
import tarfile
import tempfile
import threading
import unittest
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from incus_test import Incus
from loopback import Cluster, wait_for
from registry import Registry, busybox, command, file, directory, link, write_archive

MANIFEST = "application/vnd.oci.image.manifest.v1+json"


class MockHandler(http.server.BaseHTTPRequestHandler):
    """Request handler of a mock registry. `server.handlers` maps a path suffix to the function that answers the request."""

    def do_GET(self) -> None:
        self.server.seen.append((self.path, self.headers["Authorization"]))
        handler = next((handler for end, handler in self.server.handlers.items() if self.path.endswith(end)), None)
        with contextlib.suppress(OSError):
            handler(self) if handler else self.respond(b"{}", 200 if self.path == "/v2/" else 404)

    def respond(self, body: bytes, code: int = 200, **headers: str) -> None:
        self.send_response(code)
        for name, value in {"Content-Type": MANIFEST, "Content-Length": str(len(body)), **headers}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    def respond_endlessly(self) -> None:
        self.respond(b"", **{"Content-Length": str(1 << 50)})
        while True:
            self.wfile.write(b" " * (1 << 20))

    def log_message(self, *_: object) -> None:
        pass


class RogueRegistry(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.registry = Registry(tempfile.mktemp(prefix="registry."))
        cls.addClassCleanup(cls.registry.close)
        os.environ["SSL_CERT_FILE"] = cls.registry.certificate
        cls.registry.serve()
        cls.registry.make("base", [busybox()], *command("echo runs; exec sleep 9999"), over="")
        cls.manifest = json.load(cls.registry.ask("GET", "base/manifests/latest"))
        cls.c = cls.enterClassContext(Cluster(1, env={"MUSTER_TEST_REGISTRY_SILENCE_S": "15"}))
        cls.incus = Incus(cls.c.folder, cls.c[0].dir)

    def tearDown(self) -> None:
        wait_for(lambda: not glob.glob(f"{self.c[0].dir}/stages"))

    def serve(self, handlers: dict[str, Callable[[MockHandler], object]]) -> Any:
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), MockHandler)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(self.registry.certificate, f"{self.registry.place}/key")
        server.socket, server.handlers, server.seen = tls.wrap_socket(server.socket, server_side=True), handlers, []
        server.url = f"https://127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return server

    def offering(self, manifest: dict[str, Any], layer: Callable[[MockHandler], object]) -> Any:
        """Starts a mock registry that serves the manifest and its configuration. `layer` answers requests for layers."""
        config = self.registry.ask("GET", f"base/blobs/{self.manifest['config']['digest']}").read()
        return self.serve({manifest["layers"][0]["digest"]: layer, manifest["config"]["digest"]: lambda a: a.respond(config),
                           "/v2/": lambda a: a.respond(b"{}"), "": lambda a: a.respond(json.dumps(manifest).encode())})

    def pull(self, url: str, alias: str, project: str) -> str:
        """Pulls an image into a new project and returns the error text."""
        self.incus.run("project", "create", project)
        source = {"type": "image", "mode": "pull", "protocol": "oci", "server": url, "alias": alias}
        try:
            self.c[0].unix(120).done("POST", f"/1.0/images?project={project}", {"source": source})
        except AssertionError as why:
            self.assertEqual(self.incus.rows("image", "list", "--project", project), [])
            return str(why)
        return ""

    def test_stalled_pull_times_out_and_does_not_block_other_pulls(self) -> None:
        over = threading.Event()
        silent = self.serve({"/latest": lambda _: over.wait()})
        halted = self.offering(self.manifest, lambda a: (a.respond(b"\x1f", **{"Content-Length": "99999"}), over.wait()))
        self.addCleanup(over.set)
        self.registry.make("pipe", [[("etc/passwd", {"type": tarfile.FIFOTYPE})]], "--config.user=www")
        with ThreadPoolExecutor() as beside:
            pulls = [beside.submit(self.pull, url, alias, f"stalls{n}")
                     for n, (url, alias) in enumerate(((silent.url, "base"), (halted.url, "base"), (self.registry.url, "pipe")))]
            self.assertEqual(self.pull(self.registry.url, "base", "beside"), "")
        for pull in pulls:
            self.assertIn("made no progress for 15 s", pull.result())
        wait_for(lambda: subprocess.run(["pgrep", "-f", f"skopeo .*{self.c.folder}"], capture_output=True).returncode == 1)
        self.assertEqual(self.pull(self.registry.url, "base", "stalls2"), "")

    def test_endless_responses_and_redirects_are_refused(self) -> None:
        for n, (why, server) in enumerate((
                ("redirects", self.serve({"/latest": lambda a: a.respond(b"", 307, Location=a.path)})),
                ("maximum allowed size", self.serve({"/latest": MockHandler.respond_endlessly})),
                ("exceeds the limit for an input of this size", self.offering(self.manifest, MockHandler.respond_endlessly)))):
            with self.subTest(why):
                self.assertIn(why, self.pull(server.url, "base", f"endless{n}"))

    def test_a_redirected_layer_is_verified_against_its_digest(self) -> None:
        elsewhere = self.serve({"/layer": lambda a: a.respond(b"x" * self.manifest["layers"][0]["size"])})
        sends = self.offering(self.manifest, lambda a: a.respond(b"", 307, Location=f"{elsewhere.url}/layer"))
        self.assertIn("igest", self.pull(sends.url, "base", "sent"))
        self.assertEqual(set(elsewhere.seen), {("/layer", None)})

    def test_stored_layer_is_not_reused_for_an_image_from_a_registry_that_cannot_serve_that_layer(self) -> None:
        self.assertEqual(self.pull(self.registry.url, "base", "owner"), "")
        names = self.offering(self.manifest, lambda a: a.respond(b"{}", 404))
        self.assertIn("404", self.pull(names.url, "base", "neighbour"))

    def test_a_digest_with_path_traversal_is_refused(self) -> None:
        digest = f"sha256:../../../../../../..{self.c.folder}/planted"
        forged = self.offering(self.manifest | {"layers": [self.manifest["layers"][0] | {"digest": digest}]}, lambda a: a.respond(b"x"))
        self.assertIn("igest", self.pull(forged.url, "base", "paths"))
        self.assertFalse(os.path.exists(f"{self.c.folder}/planted"))

    def test_host_users_cannot_access_unpacked_image_files(self) -> None:
        self.registry.make("setuid", [[file("raises", "#!/bin/sh\n", mode=0o4777)]])
        self.incus("remote", "add", "ours", self.registry.url, "--protocol=oci")
        self.incus("launch", "ours:setuid", "setuid", given="")
        self.addCleanup(self.incus, "delete", "-f", "setuid")
        found = subprocess.check_output(["find", self.c[0].dir, "-name", "raises", "-o", "-path", "*/layers/*", "-type", "f"], text=True).split()
        self.assertGreater(len(found), 3)
        self.assertEqual([path for path in found if subprocess.run(["test", "-e", path], user=65534, group=65534, extra_groups=[]).returncode == 0], [])

    def test_an_uploaded_image_cannot_set_mounts_hooks_or_namespaces(self) -> None:
        bait = f"{self.c.folder}/bait"
        os.mkdir(bait)
        process = {"args": ["sh", "-c", "echo $(ls -A /bait) $(head -1 /proc/self/uid_map) end; exec sleep 9999"], "cwd": "/", "env": ["PATH=/bin"]}
        hook = f"\nlxc.hook.pre-start = touch {bait}/new"
        spec = {"process": process, "root": {"path": "/"}, "mounts": [{"destination": "/bait", "type": "bind", "source": bait, "options": ["rbind"]}],
                "hooks": {"prestart": [{"path": "/bin/touch", "args": ["touch", f"{bait}/new"]}]}, "linux": {"namespaces": [], "uidMappings": []}}
        with open(f"{bait}/secret", "w") as f:
            json.dump({"process": process}, f)
        for name, runs, config, properties in (
                ("wishes", True, file("config.json", json.dumps(spec)), {}),
                ("lines", False, file("config.json", json.dumps({"process": process | {"env": ["A=1" + hook]}})), {}),
                ("deep", False, file("config.json", "[" * 100_000), {}),
                ("link", False, link("config.json", f"{bait}/secret"), {}),
                ("signal", False, file("config.json", json.dumps(spec)), {"oci.signal": "15" + hook}),
                ("groups", False, file("config.json", json.dumps(spec)), {"oci.groups": "1" + hook})):
            with self.subTest(name):
                metadata = json.dumps({"architecture": os.uname().machine, "creation_date": 1, "properties": properties})
                write_archive(f"{self.c.folder}/upload.tar", [file("metadata.yaml", metadata), config, directory("rootfs"),
                                                              *((f"rootfs/{path}", facts) for path, facts in busybox())])
                self.incus.run("image", "import", f"{self.c.folder}/upload.tar", "--alias", name)
                done = self.incus.run("launch", name, name, given="")
                self.addCleanup(self.incus.run, "delete", "-f", name)
                self.assertEqual((done.returncode == 0, os.listdir(bait)), (runs, ["secret"]), done.stderr)
        wait_for(lambda: "end" in self.c[0].muster("logs", "wishes").stdout)
        self.assertRegex(self.c[0].muster("logs", "wishes").stdout, r"(?m)^0 [1-9]\d+ \d+ end")


if __name__ == "__main__":
    unittest.main()
