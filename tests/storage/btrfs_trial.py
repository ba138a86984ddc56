"""Removes a disk from a btrfs mirror. That has exposed a kernel bug, so it is done only in a guest."""
import unittest

import conformance
from guest import program_files
from storage_guests import guest_rig


class Btrfs(conformance.PoolCase, unittest.TestCase):
    driver = "btrfs"
    config = {"size": "300MiB"}

    @classmethod
    def setUpClass(cls):
        cls.rig = cls.enterClassContext(guest_rig(files=program_files("/usr/bin/btrfs", "/usr/sbin/mkfs.btrfs")))

    def test_missing_mirror_disk_raises_a_warning_until_it_is_removed(self):
        top = self.rig.directory
        self.rig.run(f"cd {top}; truncate -s 300M a b; mkfs.btrfs -q -d raid1 -m raid1 a b; mount --mkdir -o loop,degraded a mirror; rm a b")
        self.create_pool(lambda member: {"source": f"{top}/mirror"} if member == "n2" else self.config, is_healthy=False)
        self.check_degraded("device 2 is missing", f"cd {top}; btrfs balance start -f -dconvert=single -mconvert=single mirror; "
                                                   "btrfs device remove missing mirror")
