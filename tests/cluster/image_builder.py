"""Builds small images, and serves them as a simplestreams server."""
import gzip
import hashlib
import io
import json
import os
import tarfile

from web_images_test import WebServer, architecture

BINARY = {"Content-Type": "application/octet-stream"}
METADATA = f"architecture: {os.uname().machine}\ncreation_date: 1760000000\n".encode()


def archive(files):
    """Returns an uncompressed tar archive of {name: content}."""
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w") as tar:
        for name, content in files.items():
            entry = tarfile.TarInfo(name)
            entry.size = len(content)
            tar.addfile(entry, io.BytesIO(content))
    return packed.getvalue()


def unified(content):
    """Returns a compressed image whose only file is /data. Its instances cannot start."""
    return gzip.compress(archive({"metadata.yaml": METADATA, "rootfs/data": content}), mtime=0)


def fingerprint_of(content):
    return hashlib.sha256(content).hexdigest()


def failure_of(client, method, path, body=None, headers=None):
    """Returns the error of a request or of its operation, or an empty text."""
    answer = client.ask(method, path, body, headers)
    if answer.status == 202:
        answer = client.get(answer.json["operation"].split("?")[0] + "/wait?timeout=100")
    return answer.json.get("error") or (answer.metadata or {}).get("err") or ""


def image_file(member, fingerprint):
    return os.path.join(member.dir, "images", fingerprint)


def damage(member, fingerprint):
    with open(image_file(member, fingerprint), "r+b") as file:
        file.seek(40)
        file.write(b"XXXX")


def has_intact_file(member, fingerprint):
    try:
        with open(image_file(member, fingerprint), "rb") as file:
            return fingerprint_of(file.read()) == fingerprint
    except FileNotFoundError:
        return False


class Streams(WebServer):
    """A simplestreams server. The members must have `certificate` as their SSL_CERT_FILE."""

    def __init__(self, folder):
        super().__init__(folder)
        self.products, self.serial = {}, 0
        self.files["/streams/v1/index.json"] = json.dumps(
            {"index": {"images": {"datatype": "image-downloads", "path": "streams/v1/images.json"}}}).encode()

    def close(self):
        self.server.shutdown()
        self.server.server_close()

    def offer(self, *aliases, content=None):
        """Makes a new image the newest version of the aliases, and returns its fingerprint."""
        self.serial += 1
        content = content or unified(f"version {self.serial}".encode())
        path = f"images/{self.serial}/incus_combined.tar.gz"
        self.files[f"/{path}"] = content
        for alias in aliases:
            product = self.products.setdefault(alias, {"aliases": alias, "arch": architecture(), "versions": {}})
            product["versions"][f"2026{self.serial:04}"] = {"items": {"image": {
                "ftype": "incus_combined.tar.gz", "path": path, "size": len(content), "sha256": fingerprint_of(content)}}}
        self.files["/streams/v1/images.json"] = json.dumps({"products": self.products}).encode()
        return fingerprint_of(content)

    def source(self, alias):
        return {"type": "image", "mode": "pull", "protocol": "simplestreams", "server": self.url, "alias": alias}
