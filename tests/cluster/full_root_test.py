"""Tests that with rootfs.full_copy the files of the image behave as on a plain file system, wherever the container goes."""
import io
import os
import sys
import tarfile
import unittest

from loopback import put_image
from protected import PROTECTED, ProtectedCluster

FULL_COPY = {"rootfs.full_copy": "true"}
# busybox's mv would hide a failed rename(2) by copying the directory.
RENAME = """import os, sys
os.chroot(f"/proc/{sys.argv[1]}/root")
root = os.stat("/").st_uid
os.setgid(root)
os.setuid(root)
try:
    for path in ("/etc/init.d", "/usr"):
        os.rename(path, path + ".old")
        os.rename(path + ".old", path)
except OSError as error:
    print(error.strerror, end="")
"""


class FullRoot(ProtectedCluster):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        path = os.path.join(cls.cluster.folder, "links.tar")
        with tarfile.open(os.path.join(cls.cluster.folder, "tiny.tar.gz")) as tiny, tarfile.open(path, "w") as image:
            for member in tiny:
                image.addfile(member, tiny.extractfile(member) if member.isreg() else None)
            first, second = tarfile.TarInfo("rootfs/etc/first"), tarfile.TarInfo("rootfs/root/second")
            first.uid, second.uid, second.type, second.linkname = 33, 33, tarfile.LNKTYPE, first.name
            image.addfile(first, io.BytesIO())
            image.addfile(second)
        put_image(cls.api, path, "links")

    def rename_error(self, name):
        pid = self.api.get(f"/1.0/instances/{name}/state").metadata["pid"]
        return self.member(self.where(name)[0]).run(sys.executable, "-c", RENAME, str(pid))

    def assert_plain(self, name, step):
        with self.subTest(step):
            if self.where(name)[1] == "Stopped":
                self.act(name, "start")
            self.assertEqual(self.rename_error(name), "")
            self.assertEqual(self.shell(name, f"echo {step} >/etc/first; cat /root/second; stat -c '%u %h' /root/second"), f"{step}\n33 2")

    def test_container_without_the_key_stays_an_overlay(self):
        self.launch("thin", "n1", image="links")
        self.assertEqual(self.rename_error("thin"), "Invalid cross-device link")
        self.api.done("PATCH", "/1.0/instances/thin", {"config": FULL_COPY})
        self.act("thin", "stop", force=True)
        self.api.done("POST", "/1.0/instances/thin/rebuild", {"source": {"type": "image", "alias": "links"}})
        self.assert_plain("thin", "rebuild")

    def test_full_copy_in_a_btrfs_pool_survives_restore_and_move(self):
        pool = {"name": "fast", "driver": "btrfs"}
        for member in self.cluster.members:
            self.api.done("POST", f"/1.0/storage-pools?target={member.name}", {**pool, "config": {"size": "400MiB"}})
        self.api.done("POST", "/1.0/storage-pools", pool)
        self.launch("b", "n1", FULL_COPY, image="links", devices={"root": {"type": "disk", "path": "/", "pool": "fast"}})
        self.api.done("POST", "/1.0/instances/b/snapshots", {"name": "fresh"})
        self.assert_plain("b", "launch")
        self.api.done("PUT", "/1.0/instances/b", {"restore": "fresh"})
        self.assert_plain("b", "restore")
        self.act("b", "stop", force=True)
        self.api.done("POST", "/1.0/instances/b?target=n2", {"name": "b", "migration": True})
        self.assert_plain("b", "move")
        self.remove("b")

    def test_full_copy_survives_restore_copy_move_export_and_failover(self):
        self.launch("c", "n2", FULL_COPY, image="links")
        self.api.done("POST", "/1.0/instances/c/snapshots", {"name": "fresh"})
        self.assert_plain("c", "launch")
        self.api.done("PUT", "/1.0/instances/c", {"restore": "fresh"})
        self.assert_plain("c", "restore")
        self.shell("c", "rm -r /bin/vi /var")
        self.api.done("PATCH", "/1.0/instances/c", {"config": {"rootfs.full_copy": "false"}})  # only a creation reads the key
        self.act("c", "stop", force=True)
        self.api.done("POST", "/1.0/instances?target=n1", {"name": "copy", "source": {"type": "copy", "source": "c"}})
        self.assert_plain("copy", "copy")
        backup = self.api.ask("POST", "/1.0/instances/c/backups", {}, {"Accept": "application/octet-stream"}).body
        self.api.done("POST", "/1.0/instances", backup, headers={"Content-Type": "application/octet-stream", "X-Incus-name": "imported"})
        self.assert_plain("imported", "import")
        self.api.done("POST", "/1.0/instances/c?target=n3", {"name": "c", "migration": True})
        self.assert_plain("c", "move")
        self.api.done("PATCH", "/1.0/instances/c", {"config": PROTECTED})
        self.wait_protected("c")
        self.power_off("n3")
        self.wait_runs_elsewhere("c", "n3")
        self.assert_plain("c", "failover")
        for name in ("c", "copy", "imported"):
            self.assertEqual(self.shell(name, "ls -d /var /bin/vi /bin/sh 2>/dev/null; true"), "/bin/sh")


if __name__ == "__main__":
    unittest.main()
