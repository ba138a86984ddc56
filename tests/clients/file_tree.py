"""A directory tree with every kind of file metadata, and a description of a tree that uses only the kernel's answers.

As a program, `fill PID DIR` creates the tree in a privileged container. `describe PID DIR` prints the description as JSON, with the ids
that an unprivileged container sees."""
import ctypes
import hashlib
import json
import os
import stat
import struct
import sys
from pathlib import Path
from typing import Any

NO_ID = 0xffffffff
MODIFIED = 1_700_000_000
# user::rw- user:33:rw- group::--- group:44:r-- mask::rw- other::---
ACL = struct.pack("<I" + "HHI" * 6, 2, 1, 6, NO_ID, 2, 6, 33, 4, 0, NO_ID, 8, 4, 44, 16, 6, NO_ID, 32, 0, NO_ID)
NET_RAW = struct.pack("<5I", 0x02000001, 1 << 13, 0, 0, 0)
HOLE = 8 << 20
FILES = {"plain": (0, 0, 0o644), "setuid": (33, 44, 0o4750), "nobody": (65534, 65534, 0), "acl": (1000, 1000, 0o660), "ping": (0, 0, 0o755),
         "attributes": (5, 6, 0o600), "team/inherits nothing": (7, 8, 0o640), "ünïcode " + "long" * 40: (0, 0, 0o444)}


def fill(top: Path) -> None:
    top.mkdir()
    for name, mode in (("team", 0o2775), ("sticky", 0o1777)):
        (top / name).mkdir()
        os.chown(top / name, 9, 10)
        (top / name).chmod(mode)
    for name, (user, group, mode) in FILES.items():
        (top / name).write_text(name)
        os.chown(top / name, user, group)
        (top / name).chmod(mode)
    os.setxattr(top / "acl", "system.posix_acl_access", ACL)
    os.setxattr(top / "team", "system.posix_acl_default", ACL)
    os.setxattr(top / "ping", "security.capability", NET_RAW)
    os.setxattr(top / "attributes", "user.binary", bytes(range(256)))
    os.setxattr(top / "sticky", "user.text", b"of a directory")
    os.link(top / "plain", top / "sticky/link")
    os.symlink("/nowhere", top / "symlink")
    os.lchown(top / "symlink", 11, 12)
    os.mkfifo(top / "fifo", 0o640)
    os.setxattr(top / "fifo", "system.posix_acl_access", ACL)
    os.mknod(top / "null", stat.S_IFCHR | 0o644, os.makedev(1, 3))
    with open(top / "sparse", "wb") as sparse:
        sparse.seek(HOLE)
        sparse.write(b"between two holes")
        sparse.truncate(2 * HOLE)
    for path in top.rglob("*"):
        os.utime(path, (MODIFIED, MODIFIED), follow_symlinks=False)


def describe(top: Path) -> dict[str, dict[str, Any]]:
    found = {str(path.relative_to(top)): path.lstat() for path in sorted(top.rglob("*"))}
    tree = {}
    for name, about in found.items():
        path = top / name
        tree[name] = {"mode": stat.filemode(about.st_mode), "owner": [about.st_uid, about.st_gid], "device": about.st_rdev,
                      "attributes": {key: os.getxattr(path, key, follow_symlinks=False).hex() for key in os.listxattr(path, follow_symlinks=False)}}
        if stat.S_ISLNK(about.st_mode):
            tree[name]["target"] = os.readlink(path)
        if stat.S_ISREG(about.st_mode):
            tree[name].update(content=hashlib.sha256(path.read_bytes()).hexdigest(), modified=int(about.st_mtime),
                              has_holes=about.st_blocks * 512 + HOLE < about.st_size,
                              names=[other for other, its in found.items() if its.st_ino == about.st_ino])
    return tree


def enter_user_namespace(pid: str) -> None:
    with open(f"/proc/{pid}/ns/user", "rb") as namespace:
        if ctypes.CDLL(None, use_errno=True).setns(namespace.fileno(), 0) != 0:
            raise OSError(ctypes.get_errno(), f"Failed to enter the user namespace of process {pid}")
    os.setgid(0)
    os.setuid(0)


if __name__ == "__main__":
    action, init, directory = sys.argv[1:]
    if action == "describe":
        enter_user_namespace(init)
    print(json.dumps({"fill": fill, "describe": describe}[action](Path(f"/proc/{init}/root{directory}"))))
