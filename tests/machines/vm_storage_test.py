"""Checks dependent disks and split images of a VM, with the client of Incus 7.0. No guest boots."""
import unittest
from pathlib import Path

from vm_cluster import BIOS, VmCluster


class VmStorage(unittest.TestCase):
    def test_vm_takes_its_dependent_disk_along_and_is_published_as_a_split_image(self) -> None:
        cluster = VmCluster(1)
        self.addCleanup(cluster.__exit__, None)

        def incus(*commands: str) -> str:
            return [cluster.incus(*command.split(), given="") for command in commands][-1]

        def disks() -> list[Path]:
            return list(Path(cluster[0].dir).glob("storage-pools/default/custom/*/files/disk"))

        incus(f"init v1 --empty --vm -d root,size=16MiB {' '.join(BIOS)}", "storage volume create default data --type=block size=1MiB",
              "config device add v1 data disk pool=default source=data dependent=true")
        (disk,) = disks()
        disk.write_bytes(b"a" * (1 << 20))
        incus("start v1", "snapshot create v1 s1")
        with disk.open("r+b") as file:
            file.write(b"b")
        incus(f"export v1 {cluster.folder}/v1.tar.gz", "delete -f v1")
        self.assertEqual(disks(), [])
        incus(f"import {cluster.folder}/v1.tar.gz", "start v1")
        self.assertCountEqual([one.read_bytes()[:2] for one in disks()], [b"aa", b"ba"])
        incus("snapshot restore v1 s1", "stop -f v1")
        self.assertEqual([one.read_bytes()[:2] for one in disks()], [b"aa", b"aa"])
        incus("publish v1 --format split --alias split", f"image export split {cluster.folder} --vm", "init split v2 --vm")
        self.assertEqual(len(list(Path(cluster.folder).glob("*.qcow2"))), 1)


if __name__ == "__main__":
    unittest.main()
