"""Runs Debian's docker-registry on loopback, and builds images for it with umoci. Needs root."""
import hashlib
import io
import json
import os
import shutil
import socket
import subprocess
import tarfile
import urllib.request
from typing import Any

from hosts import OUTSIDE, run
from loopback import free_port, tls_context, wait_for

# The hash of the password "o p:en". The registry accepts only bcrypt.
USERS = "me:$2y$04$eis7WXPcCs.G17ZMJTN1YeteNnas3YENgjm5TikutRdST8ZQLCFo6\n"
Entry = tuple[str, dict[str, Any]]


def file(name: str, content: bytes | str = b"", **facts: Any) -> Entry:
    return name, {"content": content.encode() if isinstance(content, str) else content, **facts}


def directory(name: str, **facts: Any) -> Entry:
    return name, {"type": tarfile.DIRTYPE, "mode": 0o755, **facts}


def link(name: str, to: str, kind: bytes = tarfile.SYMTYPE) -> Entry:
    return name, {"type": kind, "linkname": to}


def busybox() -> list[Entry]:
    with open("/bin/busybox", "rb") as f:
        return [directory("bin"), directory("etc"), directory("tmp", mode=0o1777), file("bin/busybox", f.read(), mode=0o755),
                *(link(f"bin/{name}", "busybox") for name in run("/bin/busybox", "--list").split() if name != "busybox"),
                file("etc/passwd", "root:x:0:0::/root:/bin/sh\nwww:x:33:34::/home/www:/bin/sh\n"), file("etc/group", "root:x:0:\nwww:x:34:\nmore:x:50:www\n")]


def write_archive(to: str, entries: list[Entry]) -> str:
    with tarfile.open(to, "w") as tar:
        for path, facts in entries:
            entry, content = tarfile.TarInfo(path), facts.get("content", b"")
            entry.size = len(content)
            for key in facts.keys() - {"content"}:
                setattr(entry, key, facts[key])
            tar.addfile(entry, io.BytesIO(content))
    return to


class Registry:
    """Two registries with the same images: `url` is open to all, and `private_url` requires a password."""

    def __init__(self, place: str) -> None:
        self.place, self.servers = place, []
        self.certificate, self.layout = f"{place}/ca.pem", f"{place}/layout"
        os.makedirs(place)
        run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=registry", "-days", "2",
            "-addext", f"subjectAltName=IP:127.0.0.1,IP:{OUTSIDE}", "-keyout", f"{place}/key", "-out", self.certificate)
        with open(f"{place}/users", "w") as f:
            f.write(USERS)
        run("umoci", "init", "--layout", self.layout)

    def serve(self, address: str = "127.0.0.1") -> None:
        self.host = self.serve_one(address, {})
        self.url = f"https://{self.host}"
        self.private_url = "https://" + self.serve_one(address, {"auth": {"htpasswd": {"realm": "ours", "path": f"{self.place}/users"}}})

    def serve_one(self, address: str, more: dict[str, Any]) -> str:
        port = free_port()
        with open(f"{self.place}/{port}.yml", "w") as f:
            json.dump({"version": "0.1", "storage": {"filesystem": {"rootdirectory": f"{self.place}/store"}},
                       "validation": {"disabled": True}, **more,
                       "http": {"addr": f"{address}:{port}", "tls": {"certificate": self.certificate, "key": f"{self.place}/key"}}}, f)
        with open(f"{self.place}/log", "a") as log:
            self.servers.append(subprocess.Popen(["docker-registry", "serve", f.name], stdout=log, stderr=subprocess.DEVNULL))
        wait_for(lambda: socket.socket().connect_ex((address, port)) == 0)
        return f"{address}:{port}"

    def close(self) -> None:
        for server in self.servers:
            server.kill()
            server.wait()
        shutil.rmtree(self.place, ignore_errors=True)

    def make(self, name: str, layers: list[Any], *config: str, over: str = "base", push: tuple[str, ...] | None = ()) -> None:
        """Builds an image and pushes it to the registry.
        @param layers each is a list of entries, or an archive
        @param config options for `umoci config`
        @param push options for `skopeo copy`; None skips the push"""
        image = f"{self.layout}:{name.replace(':', '-').replace('/', '-')}"
        if over:
            run("umoci", "tag", "--image", f"{self.layout}:{over}", image.split(":")[1])
        else:
            run("umoci", "new", "--image", image)
        for entries in layers:
            layer = entries if isinstance(entries, str) else write_archive(f"{self.place}/layer.tar", entries)
            run("umoci", "raw", "add-layer", "--image", image, layer)
        if config:
            run("umoci", "config", "--image", image, *config)
        if push is not None:
            run("skopeo", "copy", "-q", "--dest-tls-verify=false", *push, f"oci:{image}", f"docker://{self.host}/{name}")

    def ask(self, method: str, path: str, body: bytes | None = None, kind: str = "application/octet-stream") -> Any:
        accept = "application/vnd.oci.image.manifest.v1+json, application/vnd.docker.distribution.manifest.v2+json"
        url = path if path.startswith("https:") else f"{self.url}/v2/{path}"
        return urllib.request.urlopen(urllib.request.Request(url, body, {"Content-Type": kind, "Accept": accept}, method=method), context=tls_context())

    def described(self, name: str, tag: str = "latest") -> dict[str, Any]:
        with self.ask("GET", f"{name}/manifests/{tag}") as answer:
            return {"mediaType": answer.headers["Content-Type"], "size": len(answer.read()), "digest": answer.headers["Docker-Content-Digest"]}

    def put_manifest(self, name: str, manifest: dict[str, Any]) -> None:
        self.ask("PUT", f"{name}/manifests/latest", json.dumps(manifest).encode(), manifest["mediaType"]).close()

    def put_blob(self, name: str, content: bytes) -> dict[str, Any]:
        digest = "sha256:" + hashlib.sha256(content).hexdigest()
        self.ask("PUT", f"{self.ask('POST', f'{name}/blobs/uploads/').headers['Location']}&digest={digest}", content).close()
        return {"digest": digest, "size": len(content)}

    def change_config(self, name: str, **more: Any) -> None:
        """Sets configuration fields that umoci cannot set. The image must have been pushed in Docker's format."""
        manifest = json.load(self.ask("GET", f"{name}/manifests/latest"))
        config = json.load(self.ask("GET", f"{name}/blobs/{manifest['config']['digest']}"))
        config["config"].update(more)
        manifest["config"].update(self.put_blob(name, json.dumps(config).encode()))
        self.put_manifest(name, manifest)

    def times_fetched(self, digest: str) -> int:
        with open(f"{self.place}/log") as log:
            return sum('"GET ' in line and f"/blobs/{digest}" in line for line in log)


def command(script: str) -> tuple[str, ...]:
    return "--config.cmd=sh", "--config.cmd=-c", f"--config.cmd={script}"
