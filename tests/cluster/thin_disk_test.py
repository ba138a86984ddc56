"""Tests that lost writes are reported as errors on a disk that runs out of space while reporting free space, as a thin volume does."""
import os
import subprocess
import unittest

from box_requests import box_command
from loopback import Cluster, Member, big_image

MIB = 1 << 20


class ThinDisk(unittest.TestCase):
    def setUp(self) -> None:
        assert os.geteuid() == 0, "only root mounts a disk"
        self.cluster = Cluster(0)
        self.addCleanup(self.cluster.__exit__, None, None, None)
        below, self.disk = (os.path.join(self.cluster.folder, name) for name in ("below", "disk"))
        for place in (below, self.disk):
            os.mkdir(place, 0o711)
            self.addCleanup(subprocess.run, ["umount", "-l", place], capture_output=True)
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=24m", "thin", below], check=True)
        with open(below + "/disk", "wb") as f:
            f.truncate(400 * MIB)
        subprocess.run(["mkfs.ext4", "-q", "-O", "^has_journal", below + "/disk"], check=True)
        subprocess.run(["mount", "-o", "loop", below + "/disk", self.disk], check=True)

    def test_directory_copy_fails_when_the_disk_loses_its_writes(self) -> None:
        source = os.path.join(self.cluster.folder, "source")
        os.mkdir(source)
        for n in range(30):
            with open(f"{source}/{n}", "wb") as f:
                f.write(os.urandom(2 * MIB))
        done = subprocess.run(box_command("copyDirectory", source, self.disk + "/copy"), capture_output=True, text=True, check=False)
        self.assertNotEqual(done.returncode, 0)

    def test_image_import_fails_when_the_disk_loses_its_writes(self) -> None:
        n1 = Member(self.cluster.folder, "n1")
        self.cluster.members.append(n1)
        os.makedirs(n1.dir + "/images")
        self.addCleanup(subprocess.run, ["umount", "-l", n1.dir + "/images"], capture_output=True)
        subprocess.run(["mount", "--bind", self.disk, n1.dir + "/images"], check=True)
        n1.start("--bootstrap").wait_ready()
        with open(big_image(self.cluster.folder, 60), "rb") as f:
            begun = n1.unix(60).ask("POST", "/1.0/images", f.read(), {"Content-Type": "application/octet-stream"})
        if begun.status == 202:
            begun = n1.unix(60).get(begun.json["operation"] + "/wait?timeout=60")
        self.assertIn("cannot write", begun.json["error"])
        self.assertEqual(n1.unix().get("/1.0/images").metadata, [])


if __name__ == "__main__":
    unittest.main()
