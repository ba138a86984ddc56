"""Images from web servers: lists of files (simplestreams), URLs; newer versions, and images that nobody uses any more."""
import hashlib
import http.server
import json
import os
import select
import socket
import ssl
import subprocess
import threading
import unittest

from clients import make_certificate, trust
from loopback import ROOT, Cluster, free_port, wait_for


class WebServer:
    """Serves `files` (path → bytes, or a place to go to) with a certificate for 127.0.0.1."""

    def __init__(self, folder):
        self.files, self.headers, self.asked, self.heard = {}, {}, [], {}
        self.hints = False  # a first answer comes before each
        self.certificate, key = (os.path.join(folder, f"web.{end}") for end in ("crt", "key"))
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=web",
                        "-addext", "subjectAltName=IP:127.0.0.1,DNS:images.test", "-days", "2", "-out", self.certificate, "-keyout", key],
                       check=True, capture_output=True)
        web = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                web.asked.append(self.path)
                web.heard[self.path] = dict(self.headers)
                found = web.files.get(self.path)
                if web.hints:
                    self.wfile.write(b"HTTP/1.1 103 Early Hints\r\nLink: </a.css>\r\n\r\n")
                self.send_response(404 if found is None else 200 if isinstance(found, bytes) else 302)
                body = found if isinstance(found, bytes) else b""
                for name, value in web.headers.get(self.path, {}).items():
                    self.send_header(name, value)
                if isinstance(found, str):
                    self.send_header("Location", found)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                if self.command == "GET":
                    self.wfile.write(body)

            do_HEAD = do_GET

            def log_message(self, *_):
                pass

        self.port = free_port()
        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", self.port), Handler)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.certificate, key)
        self.server.socket = context.wrap_socket(self.server.socket, server_side=True)
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    @property
    def url(self):
        return f"https://127.0.0.1:{self.port}"


class Proxy:
    """Connects to one port, whatever server it is asked for."""

    def __init__(self, port):
        self.asked = []
        proxy = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_CONNECT(self):
                proxy.asked.append((self.path, self.headers.get("Proxy-Authorization")))
                self.close_connection = True
                with socket.create_connection(("127.0.0.1", port)) as there:
                    self.connection.sendall(b"HTTP/1.1 200 Connected\r\n\r\n")
                    other = {self.connection: there, there: self.connection}
                    while True:
                        for one in select.select(list(other), [], [])[0]:
                            if not (some := one.recv(1 << 16)):
                                return
                            other[one].sendall(some)

            def log_message(self, *_):
                pass

        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.url = f"http://me:a%40b@127.0.0.1:{self.server.server_port}"
        threading.Thread(target=self.server.serve_forever, daemon=True).start()


def architecture():
    return {"x86_64": "amd64", "aarch64": "arm64"}.get(os.uname().machine, os.uname().machine)


class WebImages(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(0)
        cls.web = WebServer(cls.cluster.folder)
        cls.cluster.env = {"SSL_CERT_FILE": cls.web.certificate, "MUSTER_TEST_DAY_MS": "2000"}
        for name in ("n1", "n2", "n3"):
            cls.cluster.add(name)
        cls.cluster.wait_voters(3)
        cls.unix = cls.cluster[0].unix(60)
        tree, whole = (os.path.join(cls.cluster.folder, name) for name in ("apart", "whole.tar.gz"))
        subprocess.run([os.path.join(ROOT, "tools/make-image"), whole], check=True)
        os.makedirs(tree)
        subprocess.run(["tar", "-C", tree, "-xf", whole], check=True)
        cls.tree = tree
        cls.publish()

    @classmethod
    def tearDownClass(cls):
        cls.web.server.shutdown()
        cls.cluster.__exit__(None, None, None)

    @classmethod
    def publish(cls):
        """The newest of the versions that the list names; gives its fingerprint."""
        serial = f"202601{len(getattr(cls, 'versions', {})) + 1:02}_07:42"
        with open(os.path.join(cls.tree, "rootfs/etc/serial"), "w") as f:
            f.write(serial)
        pack = lambda *what: subprocess.run(["tar", "-C", *what], check=True, capture_output=True).stdout
        metadata = pack(cls.tree, "-cJf", "-", "metadata.yaml")
        root = pack(os.path.join(cls.tree, "rootfs"), "-cJf", "-", ".")
        fingerprint = hashlib.sha256(metadata + root).hexdigest()
        cls.web.files |= {f"/images/{serial}/incus.tar.xz": metadata, f"/images/{serial}/root.tar.xz": root}
        cls.versions = getattr(cls, "versions", {}) | {serial: {"items": {
            "incus.tar.xz": {"ftype": "incus.tar.xz", "path": f"images/{serial}/incus.tar.xz", "size": len(metadata),
                             "combined_rootxz_sha256": fingerprint},
            "root.tar.xz": {"ftype": "root.tar.xz", "path": f"images/{serial}/root.tar.xz", "size": len(root)}}}}
        cls.web.files["/streams/v1/index.json"] = json.dumps(
            {"index": {"images": {"datatype": "image-downloads", "path": "streams/v1/images.json", "products": ["tiny"]}}}).encode()
        cls.web.files["/streams/v1/images.json"] = json.dumps({"products": {"tiny:1:amd64:default": {
            "aliases": "tiny/1,tiny", "arch": architecture(), "os": "Tiny", "release": "1", "release_title": "one", "versions": cls.versions}}}).encode()
        return fingerprint

    def source(self, **more):
        return {"type": "image", "mode": "pull", "protocol": "simplestreams", "server": self.web.url, **more}

    def images(self):
        return {i["fingerprint"]: i for i in self.unix.get("/1.0/images?recursion=1").metadata}

    def clean(self):
        for i in self.unix.get("/1.0/instances").metadata:
            self.unix.done("DELETE", i)
        for f in self.images():
            self.unix.done("DELETE", f"/1.0/images/{f}")

    def setUp(self):
        self.addCleanup(self.clean)

    def test_by_name_and_by_fingerprint(self):
        newest = self.publish()
        self.unix.done("POST", "/1.0/images", {"source": self.source(alias="tiny/1"), "aliases": [{"name": "t"}]})
        shown = self.images()[newest]
        self.assertEqual((shown["properties"]["os"], shown["properties"]["serial"]), ("Tiny", max(self.versions)))
        self.assertEqual({k: shown["update_source"][k] for k in ("server", "protocol", "alias")},
                         {"server": self.web.url, "protocol": "simplestreams", "alias": "tiny/1"})
        older = self.versions[min(self.versions)]["items"]["incus.tar.xz"]["combined_rootxz_sha256"]
        self.unix.done("POST", "/1.0/images", {"source": self.source(fingerprint=older[:12])})
        self.assertNotIn("update_source", self.images()[older], "a fingerprint is always the same image")
        for name in ("no", "tiny/2", "tiny/1/mips", "../x"):
            self.assertEqual(self.unix.ask("POST", "/1.0/images", {"source": self.source(alias=name)}).status, 404, name)
        machine = self.unix.ask("POST", "/1.0/images", {"source": self.source(alias="tiny/1", image_type="virtual-machine")})
        self.assertEqual(machine.status, 404, "the name stands for a container's image only")

    def test_hints_come_before_answers(self) -> None:
        newest = self.publish()
        self.web.hints = True
        self.addCleanup(setattr, self.web, "hints", False)
        self.unix.done("POST", "/1.0/images", {"source": self.source(alias="tiny/1")})
        self.assertIn(newest, self.images())

    def test_each_file_of_a_version_is_an_image(self):
        """Those without a fingerprint are none."""
        listed = self.web.files["/streams/v1/images.json"]
        self.addCleanup(self.web.files.__setitem__, "/streams/v1/images.json", listed)
        all_now = json.loads(listed)
        items = all_now["products"]["tiny:1:amd64:default"]["versions"][max(self.versions)]["items"]
        whole = items["incus.tar.xz"].pop("combined_rootxz_sha256")
        items["incus.tar.xz"]["combined_sha256"] = whole
        items["root.squashfs"] = {"ftype": "squashfs", "path": "none", "size": 1}
        put = lambda: self.web.files.__setitem__("/streams/v1/images.json", json.dumps(all_now).encode())
        put()
        self.unix.done("POST", "/1.0/images", {"source": self.source(alias="tiny")})
        self.assertEqual(list(self.images()), [whole])
        self.clean()
        items["incus.tar.xz"]["combined_squashfs_sha256"] = whole[:1] + "0" * 63
        put()
        self.unix.done("POST", "/1.0/images", {"source": self.source(fingerprint=whole[:12])})
        self.assertEqual(list(self.images()), [whole])
        several = self.unix.ask("POST", "/1.0/images", {"source": self.source(fingerprint=whole[:1])})
        self.assertEqual((several.status, several.json["error"]), (400, "More than one match for the provided partial fingerprint"))

    def test_a_proxy_connects(self):
        """Only it knows where the server is."""
        newest, proxy = self.publish(), Proxy(self.web.port)
        self.addCleanup(proxy.server.server_close)
        self.addCleanup(proxy.server.shutdown)
        self.unix.done("PATCH", "/1.0", {"config": {"core.proxy_https": proxy.url}})
        self.addCleanup(self.unix.done, "PATCH", "/1.0", {"config": {"core.proxy_https": ""}})
        self.unix.done("POST", "/1.0/images", {"source": self.source(alias="tiny", server="https://images.test")})
        self.assertIn(newest, self.images())
        self.assertEqual(set(proxy.asked), {("images.test:443", "Basic bWU6YUBi")})

    def test_of_another_architecture(self):
        listed = self.web.files["/streams/v1/images.json"]
        self.addCleanup(self.web.files.__setitem__, "/streams/v1/images.json", listed)
        self.web.files["/streams/v1/images.json"] = listed.replace(f'"arch": "{architecture()}"'.encode(), b'"arch": "ppc64el"')
        get = lambda: self.unix.ask("POST", "/1.0/images", {"source": self.source(alias="tiny")}).status
        self.assertEqual(get(), 404)
        named = self.unix.ask("POST", "/1.0/instances", {"name": "c1", "source": self.source(alias="tiny/1/ppc64el")})
        self.assertIn("no member can take the instance", named.json["error"])
        self.unix.done("PATCH", "/1.0/projects/default", {"config": {"images.default_architecture": "ppc64le"}})
        self.addCleanup(self.unix.done, "PATCH", "/1.0/projects/default", {"config": {"images.default_architecture": ""}})
        self.assertEqual(get(), 202)
        wait_for(self.images)

    def test_a_server_that_cannot_show_who_it_is_gives_nothing(self):
        for m in self.cluster.members:
            asked = len(self.web.asked)
            answer = self.unix.ask("POST", "/1.0/images", {"source": {**self.source(alias="tiny"), "server": f"https://localhost:{self.web.port}"}})
            self.assertIn("certificate", answer.json["error"])
            self.assertEqual(len(self.web.asked), asked)

    def test_by_url(self):
        with open(os.path.join(self.cluster.folder, "whole.tar.gz"), "rb") as f:
            whole = f.read()
        fingerprint = hashlib.sha256(whole).hexdigest()
        self.web.files |= {"/get": b"", "/there": "/file", "/file": whole}
        self.web.headers["/get"] = {"Incus-Image-Hash": fingerprint, "Incus-Image-URL": self.web.url + "/there"}
        self.unix.done("POST", "/1.0/images", {"source": {"type": "url", "url": self.web.url + "/get"}, "aliases": [{"name": "u"}]})
        self.assertEqual(self.unix.get("/1.0/images/aliases/u").metadata["target"], fingerprint)
        self.assertEqual({k: v for k, v in self.web.heard["/get"].items() if k.startswith("Incus-Server")},
                         {"Incus-Server-Architectures": os.uname().machine, "Incus-Server-Version": "6.0.4"})
        self.clean()
        for wrong in ("../../x", "0" * 64, ""):
            self.web.headers["/get"]["Incus-Image-Hash"] = wrong
            answer = self.unix.ask("POST", "/1.0/images", {"source": {"type": "url", "url": self.web.url + "/get"}})
            ended = self.unix.get(answer.json["operation"] + "/wait?timeout=60") if answer.status == 202 else answer
            self.assertGreaterEqual(ended.status, 400, wrong)
        self.web.files |= {"/round": "/round"}
        self.assertEqual(self.unix.ask("POST", "/1.0/images", {"source": {"type": "url", "url": self.web.url + "/round"}}).status, 503)
        self.assertEqual(self.unix.ask("POST", "/1.0/images", {"source": {"type": "url", "url": self.web.url.replace("https", "http")}}).status, 400)
        self.assertEqual(self.images(), {})

    def test_who_is_bounded_has_nobody_near_asked(self):
        self.unix.ask("POST", "/1.0/projects", {"name": "own", "config": {"features.images": "true"}})
        pair = make_certificate(self.cluster.folder, "bounded")
        trust(self.cluster[0], "bounded", pair, restricted=True, projects=["own"])
        bounded, asked = self.cluster[0].tls(*pair), len(self.web.asked)
        for server in (self.web.url, f"https://localhost:{self.web.port}", f"https://[::ffff:127.0.0.1]:{self.web.port}", f"https://0.0.0.0:{self.web.port}",
                       "https://169.254.169.254"):
            for source in (self.source(alias="tiny", server=server), {"type": "url", "url": server + "/get"}):
                self.assertEqual(bounded.ask("POST", "/1.0/images?project=own", {"source": {**source, "server": server}}).status, 503, server)
        self.assertEqual(len(self.web.asked), asked)
        # Nor for a newer version; who has no bounds has it asked for what such a one has brought.
        self.unix.done("POST", "/1.0/images?project=own", {"source": self.source(alias="tiny"), "auto_update": True})
        there, = self.unix.get("/1.0/images?project=own&recursion=1").metadata
        asked, path = len(self.web.asked), f"/1.0/images/{there['fingerprint']}"
        refresh = lambda client: client.get(client.ask("POST", f"{path}/refresh?project=own", {}).json["operation"] + "/wait?timeout=30").json["error"]
        self.assertIn("cannot connect", refresh(bounded))
        self.assertEqual(len(self.web.asked), asked)
        self.assertEqual(refresh(self.unix), "")
        self.assertGreater(len(self.web.asked), asked)
        self.unix.done("DELETE", path + "?project=own")

    def test_a_newer_version_takes_its_place_once(self):
        old = self.publish()
        self.unix.done("POST", "/1.0/images", {"source": self.source(alias="tiny"), "aliases": [{"name": "t"}], "auto_update": True, "public": True})
        refresh = lambda: self.unix.done("POST", f"/1.0/images/{next(iter(self.images()))}/refresh", {})["metadata"]
        self.assertEqual(refresh(), {"refreshed": False})
        new = self.publish()
        self.assertEqual(refresh(), {"refreshed": True})
        self.assertEqual(list(self.images()), [new])
        self.assertTrue(self.images()[new]["public"])
        self.assertEqual(self.unix.get("/1.0/images/aliases/t").metadata["target"], new)
        newest, asked = self.publish(), len(self.web.asked)
        threads = [threading.Thread(target=lambda m=m: m.unix(60).get("/internal/debug/image-refresh")) for m in self.cluster.members]
        for t in threads:
            t.start()
        for t in threads:
            t.join()
        self.assertEqual(list(self.images()), [newest])
        self.assertEqual(self.web.asked[asked:].count(f"/images/{max(self.versions)}/root.tar.xz"), 1, "one member acts")
        self.assertNotEqual(old, new)

    def launch(self, name="c1", **more):
        self.unix.done("POST", "/1.0/instances", {"name": name, "source": self.source(alias="tiny/1"), **more})
        return self.unix.get(f"/1.0/instances/{name}").metadata

    def test_the_first_instance_knows_its_architecture(self):
        self.assertEqual(self.launch()["architecture"], os.uname().machine)

    def test_who_copies_an_image_keeps_it(self):
        """Also if an instance has brought it, or the version that takes its place."""
        first = self.publish()
        self.launch()
        self.assertTrue(self.images()[first]["cached"])
        self.unix.done("POST", "/1.0/images", {"source": self.source(alias="tiny"), "aliases": [{"name": "keep"}], "auto_update": True})
        now = self.images()[first]
        self.assertEqual((now["cached"], now["update_source"]["alias"], now["auto_update"]), (False, "tiny", True))
        second = self.publish()
        self.launch("c2")
        self.assertTrue(self.images()[second]["cached"])
        self.unix.done("POST", f"/1.0/images/{first}/refresh", {})
        now = self.images()[second]
        self.assertEqual((now["cached"], now["update_source"]["alias"], [a["name"] for a in now["aliases"]]), (False, "tiny", ["keep"]))

    def test_what_an_image_requires(self):
        self.unix.done("POST", "/1.0/images", {"source": self.source(alias="tiny"), "aliases": [{"name": "t"}], "properties": {"requirements.nesting": "true", "x": "y"}})
        self.unix.done("PATCH", f"/1.0/images/{next(iter(self.images()))}", {"properties": {"x": ""}})
        self.unix.done("POST", "/1.0/instances", {"name": "c1", "source": {"type": "image", "alias": "t"}})
        self.assertNotIn("image.x", self.unix.get("/1.0/instances/c1").metadata["config"], "what has no value is not there")
        begun = self.unix.ask("PUT", "/1.0/instances/c1/state", {"action": "start"})
        ended = self.unix.get(begun.json["operation"] + "/wait?timeout=30")
        self.assertIn("Please set security.nesting=true", ended.json["error"])
        self.unix.done("PATCH", "/1.0/instances/c1", {"config": {"security.nesting": "true"}})
        self.unix.done("PUT", "/1.0/instances/c1/state", {"action": "start"})
        self.unix.done("PUT", "/1.0/instances/c1/state", {"action": "stop", "force": True})

    def test_what_came_with_an_instance(self):
        self.publish()
        make = lambda name: self.unix.done("POST", "/1.0/instances", {"name": name, "source": self.source(alias="tiny")})
        make("c1")
        first, = self.images()
        self.assertTrue(self.images()[first]["cached"] and self.images()[first]["auto_update"])
        self.publish()
        make("c2")
        self.assertEqual(list(self.images()), [first], "what is kept and updated is as good")
        self.unix.done("PATCH", "/1.0", {"config": {"images.remote_cache_expiry": "1"}})
        self.addCleanup(lambda: self.unix.done("PATCH", "/1.0", {"config": {"images.remote_cache_expiry": ""}}))
        wait_for(lambda: self.images() == {} or self.unix.done("PATCH", "/1.0", {"config": {"user.x": os.urandom(4).hex()}}) and False, 30)
        for name in ("c1", "c2"):
            self.unix.done("PUT", f"/1.0/instances/{name}/state", {"action": "start"})
            self.unix.done("PUT", f"/1.0/instances/{name}/state", {"action": "stop", "force": True})


if __name__ == "__main__":
    unittest.main()
