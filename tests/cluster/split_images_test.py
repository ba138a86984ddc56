"""Images of two files, and of every compression: how they come, lie, go and run."""
import gzip
import hashlib
import io
import os
import subprocess
import tarfile
import unittest

from clients import run_in
from loopback import ROOT, Cluster

# What packs the root: from its tarball to a file.
PACKERS = {
    "tar": "cat", "tar.gz": "gzip -n", "tar.xz": "xz -0", "tar.zst": "zstd -q", "tar.bz2": "bzip2",
    "squashfs": "f=$(mktemp -u); tar2sqfs -q -c xz $f >&2; cat $f; rm $f",
}


def form(*parts, boundary="=x="):
    """[(name, content)] as a multipart body, with its header."""
    body = b"".join(f'--{boundary}\r\nContent-Disposition: form-data; name="{name}"; filename="{name}.x"\r\n\r\n'.encode() + content + b"\r\n"
                    for name, content in parts)
    return body + f"--{boundary}--\r\n".encode(), {"Content-Type": f"multipart/form-data; boundary={boundary}"}


class SplitImages(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(3)
        cls.cluster.wait_voters(3)
        cls.unix = cls.cluster[0].unix(60)
        whole, tree = (os.path.join(cls.cluster.folder, name) for name in ("whole.tar.gz", "apart"))
        subprocess.run([os.path.join(ROOT, "tools/make-image"), whole], check=True)
        os.makedirs(tree)
        subprocess.run(["tar", "-C", tree, "-xf", whole], check=True)
        pack = lambda *what: subprocess.run(["tar", "-C", *what], check=True, capture_output=True).stdout
        cls.metadata = pack(tree, "-czf", "-", "metadata.yaml")
        cls.root = pack(os.path.join(tree, "rootfs"), "-cf", "-", ".")

    @classmethod
    def tearDownClass(cls):
        cls.cluster.__exit__(None, None, None)

    def packed(self, how):
        return subprocess.run(["sh", "-ec", PACKERS[how]], input=self.root, check=True, capture_output=True).stdout

    def upload(self, *parts, **headers):
        body, kind = form(*parts)
        return self.unix.ask("POST", "/1.0/images", body, {**kind, **headers})

    def ended(self, answer):
        return self.unix.get(answer.json["operation"] + "/wait?timeout=60")

    def test_every_compression(self):
        for how in PACKERS:
            with self.subTest(how):
                root = self.packed(how)
                fingerprint = hashlib.sha256(self.metadata + root).hexdigest()
                done = self.ended(self.upload(("metadata", self.metadata), ("rootfs", root), **{"X-Incus-fingerprint": fingerprint}))
                self.assertEqual(done.metadata["metadata"]["fingerprint"], fingerprint)
                shown = self.unix.get(f"/1.0/images/{fingerprint}").metadata
                self.assertEqual((shown["size"], shown["filename"], shown["properties"]["os"]),
                                 (len(self.metadata) + len(root), "rootfs.x", "busybox"))
                there = self.cluster[1].unix().get(f"/1.0/images/{fingerprint}/export")
                self.assertTrue(there.headers["Content-Type"].startswith("multipart/form-data"))
                self.assertIn(f'name="metadata"; filename="meta-{fingerprint}.tar.gz"'.encode(), there.body)
                self.assertIn(f'name="rootfs"; filename="{fingerprint}.{how}"'.encode(), there.body)
                self.assertIn(self.metadata, there.body)
                self.assertIn(root, there.body)
                self.unix.done("POST", "/1.0/instances?target=n3",
                               {"name": "c1", "start": True, "source": {"type": "image", "fingerprint": fingerprint}})
                self.assertEqual(run_in(self.unix, "c1", "stat", "-c", "%u %g %a %F", "/bin/busybox"), (0, "0 0 755 regular file\n"))
                self.unix.done("PUT", "/1.0/instances/c1/state", {"action": "stop", "force": True})
                self.unix.done("DELETE", "/1.0/instances/c1")
                self.unix.done("DELETE", f"/1.0/images/{fingerprint}")

    def test_a_whole_image_may_be_a_squashfs(self):
        tree = os.path.join(self.cluster.folder, "apart")
        whole = subprocess.run(["sh", "-ec", f"tar -C {tree} -cf - . | ({PACKERS['squashfs']})"], check=True, capture_output=True).stdout
        done = self.ended(self.unix.ask("POST", "/1.0/images", whole, {"Content-Type": "application/octet-stream"})).metadata
        self.assertEqual(done["metadata"]["fingerprint"], hashlib.sha256(whole).hexdigest())
        self.unix.done("DELETE", "/1.0/images/" + done["metadata"]["fingerprint"])

    def test_an_instance_of_no_image_has_an_empty_root(self):
        self.unix.done("POST", "/1.0/instances?target=n2", {"name": "bare", "source": {"type": "none"}})
        self.assertNotIn("volatile.base_image", self.unix.get("/1.0/instances/bare").metadata["config"])
        self.assertEqual(self.unix.get("/1.0/instances/bare/files?path=/").metadata, [])
        self.unix.done("DELETE", "/1.0/instances/bare")

    def test_metadata_file_must_be_exactly_one_archive_in_every_compression(self):
        """Otherwise the same bytes, and thus the same fingerprint, could unpack to other files."""
        def archive(*names):
            content = io.BytesIO()
            with tarfile.open(fileobj=content, mode="w", format=tarfile.GNU_FORMAT) as tar:
                for name in names:
                    data = b"architecture: x86_64\n"
                    entry = tarfile.TarInfo(name)
                    entry.size = len(data)
                    tar.addfile(entry, io.BytesIO(data))
            return content.getvalue()

        def imported(first, second):
            done = self.ended(self.upload(("metadata", first), ("rootfs", second)))
            if done.status == 200:
                self.unix.done("DELETE", "/1.0/images/" + done.metadata["metadata"]["fingerprint"])
            return done.status
        entry_bytes = 1024
        unified, root = archive("metadata.yaml", "rootfs/a", "rootfs/b"), archive("a", "b")
        for cut in (entry_bytes, 2 * entry_bytes):
            self.assertEqual(imported(unified[:cut], unified[cut:]), 400, cut)
            self.assertEqual(imported(gzip.compress(unified[:cut]), gzip.compress(unified[cut:])), 400, cut)
        for how, command in PACKERS.items():
            metadata = subprocess.run(["sh", "-ec", command], input=archive("metadata.yaml"), check=True, capture_output=True).stdout
            self.assertEqual([imported(metadata, root), imported(metadata + root[:entry_bytes], root[entry_bytes:])], [200, 400], how)
        self.assertEqual(imported(self.metadata + bytes(1000), root), 200)
        self.assertEqual(imported(self.metadata + gzip.compress(root[:entry_bytes]), gzip.compress(root[entry_bytes:])), 400)

    def test_what_is_refused(self):
        root = self.packed("tar.gz")
        for parts in ([("metadata", self.metadata)], [("rootfs", root), ("metadata", self.metadata)], [("metadata", self.metadata), ("rootfs.img", root)],
                      [("metadata", self.metadata), ("rootfs", root), ("rootfs", root)], []):
            self.assertEqual(self.upload(*parts).status, 400, [name for name, _ in parts])
        squashfs = self.packed("squashfs")
        for bad in (squashfs[:200], squashfs[:len(squashfs) // 2], b"hsqs" + b"\xff" * 400, b"", root[:-200]):
            self.assertEqual(self.ended(self.upload(("metadata", self.metadata), ("rootfs", bad))).status, 400, len(bad))
        self.assertEqual(self.ended(self.upload(("metadata", root), ("rootfs", root))).status, 400)
        self.assertEqual(self.unix.get("/1.0/images").metadata, [])
        for m in self.cluster.members:
            folder = os.path.join(m.dir, "images")
            self.assertEqual(os.listdir(folder) if os.path.exists(folder) else [], [])


if __name__ == "__main__":
    unittest.main()
