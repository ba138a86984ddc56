"""Tests that ACLs and permitted device files survive the unpacking of images and backups."""
import io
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

    def test_image_keeps_its_acls(self):
        path = os.path.join(self.cluster.folder, "acls.tar")
        with open(os.path.join(self.cluster.folder, "tiny.tar.gz"), "rb") as tiny, open(path, "wb") as image:
            image.write(with_entries(tiny.read(), "rootfs"))
        put_image(self.client(), path, "acls")
        self.launch("c", source={"type": "image", "alias": "acls"})
        self.assert_acls("c")

    def test_backup_keeps_its_acls_and_harmless_devices(self):
        self.launch("c")
        backup = self.client().ask("POST", "/1.0/instances/c/backups", {}, {"Accept": "application/octet-stream"}).body
        self.client().done("POST", "/1.0/instances", with_entries(backup, "backup/container/rootfs"),
                           headers={"Content-Type": "application/octet-stream", "X-Incus-name": "copy"})
        self.assertIsNone(self.change("copy", "start"))
        null = os.stat(self.assert_acls("copy") + "/null")
        self.assertEqual((stat.S_ISCHR(null.st_mode), null.st_rdev), (True, os.makedev(1, 3)))


if __name__ == "__main__":
    unittest.main()
