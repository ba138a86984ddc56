"""Tests what survives the unpacking of images and backups, and that a warning names the rest."""
import hashlib
import io
import json
import os
import stat
import struct
import tarfile
import unittest

from holding import Holding, state
from loopback import put_image

NO_ID = 0xffffffff
OWNER, USER, GROUP, MASK, OTHER = 1, 2, 4, 16, 32


def acl(user):
    """Returns the extended attribute for `user::rw- user:USER:rw- group::--- mask::rw- other::---`."""
    entries = [(OWNER, 6, NO_ID), (USER, 6, user), (GROUP, 0, NO_ID), (MASK, 6, NO_ID), (OTHER, 0, NO_ID)]
    return struct.pack("<I", 2) + b"".join(struct.pack("<HHI", *entry) for entry in entries)


def entry(name, kind=tarfile.REGTYPE, attribute=None, device=(0, 0)):
    made = tarfile.TarInfo(name)
    made.type, made.mode, (made.devmajor, made.devminor) = kind, 0o660, device
    if attribute:
        made.pax_headers = {f"SCHILY.xattr.system.posix_acl_{attribute}": acl(33).decode(errors="surrogateescape")}
    return made


def with_entries(archive, root):
    out = io.BytesIO()
    with tarfile.open(fileobj=io.BytesIO(archive)) as old, tarfile.open(fileobj=out, mode="w", format=tarfile.PAX_FORMAT) as new:
        for member in old:
            new.addfile(member, old.extractfile(member) if member.isreg() else None)
        for member in (entry(f"{root}/shared", attribute="access"), entry(f"{root}/team", tarfile.DIRTYPE, "default"), entry(f"{root}/team/plain"),
                       entry(f"{root}/null", tarfile.CHRTYPE, device=(1, 3)), entry(f"{root}/memory", tarfile.CHRTYPE, device=(1, 1))):
            new.addfile(member)
    return out.getvalue()


class ArchivedFiles(Holding):
    def assert_acls(self, name):
        root = f"/proc/{state(self.client(), name)['pid']}/root"
        wanted = acl(os.stat(f"{root}/shared").st_uid + 33)
        self.assertEqual(os.getxattr(f"{root}/shared", "system.posix_acl_access"), wanted)
        self.assertEqual(os.getxattr(f"{root}/team", "system.posix_acl_default"), wanted)
        self.assertEqual(os.listxattr(f"{root}/team/plain"), [])
        self.assertFalse(os.path.exists(f"{root}/memory"))
        return root

    def test_image_keeps_its_acls_and_names_the_device_files_that_it_leaves_out(self):
        path = os.path.join(self.cluster.folder, "acls.tar")
        with open(os.path.join(self.cluster.folder, "tiny.tar.gz"), "rb") as tiny, open(path, "wb") as image:
            content = with_entries(with_entries(tiny.read(), "rootfs"), "rootfs/dev")
            image.write(content)
        put_image(self.client(), path, "acls")
        self.launch("c", source={"type": "image", "alias": "acls"})
        self.assert_acls("c")
        self.assertEqual(self.left_out("files"), {f"/1.0/images/{hashlib.sha256(content).hexdigest()}": "device file /memory"})

    def test_backup_keeps_its_acls_and_harmless_devices(self):
        self.launch("c")
        backup = self.client().ask("POST", "/1.0/instances/c/backups", {}, {"Accept": "application/octet-stream"}).body
        self.client().done("POST", "/1.0/instances", with_entries(backup, "backup/container/rootfs"),
                           headers={"Content-Type": "application/octet-stream", "X-Incus-name": "copy"})
        self.assertIsNone(self.change("copy", "start"))
        null = os.stat(self.assert_acls("copy") + "/null")
        self.assertEqual((stat.S_ISCHR(null.st_mode), null.st_rdev), (True, os.makedev(1, 3)))
        self.assertEqual(self.left_out("files"), {"/1.0/instances/copy": "device file /memory"})

    def left_out(self, what):
        kind = {"files": "Import or copy left out files", "templates": "Import left out templates"}[what]
        return {w["entity_url"].split("?")[0]: w["last_message"].removeprefix("Left out: ").split(". Add ")[0] for w in self.warnings(kind)}

    def test_volume_import_names_the_device_files_that_it_leaves_out(self):
        volumes = "/1.0/storage-pools/default/volumes/custom"
        self.client().done("POST", volumes, {"name": "v"})
        backup = self.client().ask("POST", f"{volumes}/v/backups", {}, {"Accept": "application/octet-stream"}).body
        for name, data in (("whole", backup), ("copy", with_entries(backup, "backup/volume"))):
            self.client().done("POST", volumes, data, headers={"Content-Type": "application/octet-stream", "X-Incus-name": name})
        self.assertEqual(self.left_out("files"), {f"{volumes}/copy": "device file /memory"})

    def test_import_keeps_small_templates_and_names_those_that_it_leaves_out(self):
        self.launch("c")
        backup = self.client().ask("POST", "/1.0/instances/c/backups", {}, {"Accept": "application/octet-stream"}).body
        for name, size in (("small", 100), ("large", 70_000)):
            out, template = io.BytesIO(), tarfile.TarInfo("backup/container/templates/motd.tpl")
            template.size = size
            with tarfile.open(fileobj=io.BytesIO(backup)) as old, tarfile.open(fileobj=out, mode="w") as new:
                for member in old:
                    new.addfile(member, old.extractfile(member) if member.isreg() else None)
                    if member.name.endswith("/metadata.yaml"):
                        new.addfile(template, io.BytesIO(b"x" * size))
            self.client().done("POST", "/1.0/instances", out.getvalue(), headers={"Content-Type": "application/octet-stream", "X-Incus-name": name})
        self.assertEqual(self.client().get("/1.0/instances/small/metadata/templates").metadata, ["motd.tpl"])
        self.assertEqual(self.left_out("templates"),
                         {"/1.0/instances/large": "metadata.yaml and all templates (the templates of the backup exceed 64 KiB)"})

    def test_export_has_the_volume_records_and_only_the_keys_that_incus_knows(self):
        self.launch("c", config={"cluster.rebalance": "restart", "user.a": "b"})
        self.client().done("POST", "/1.0/instances/c/snapshots", {"name": "s"})
        backup = self.client().ask("POST", "/1.0/instances/c/backups", {}, {"Accept": "application/octet-stream"}).body
        with tarfile.open(fileobj=io.BytesIO(backup)) as tar:
            written = json.load(tar.extractfile("backup/container/backup.yaml"))
        self.assertEqual([one["name"] for one in (written["volume"], *written["volume_snapshots"])], ["c", "s"])
        for record in (written["container"], *written["snapshots"]):
            self.assertEqual({"user.a", "cluster.rebalance", "volatile.placement"} & set(record["config"]), {"user.a"})
        self.client().done("POST", "/1.0/instances", backup, headers={"Content-Type": "application/octet-stream", "X-Incus-name": "copy"})
        for path in ("copy", "copy/snapshots/s"):
            self.assertEqual(self.client().get(f"/1.0/instances/{path}").metadata["config"]["cluster.rebalance"], "restart")


if __name__ == "__main__":
    unittest.main()
