"""Probes leave no memory behind, so a monitoring system may probe a member all the time."""
import pathlib
import re
import unittest

from loopback import Cluster


class ProbeMemory(unittest.TestCase):
    def test_memory_does_not_grow_with_the_number_of_probes(self):
        with Cluster(1) as cluster:
            member = cluster[0]

            def kib_after(probes):
                for _ in range(probes):
                    member.muster("probe", member.address)
                return int(re.search(r"Anonymous: +(\d+)", pathlib.Path(f"/proc/{member.process.pid}/smaps_rollup").read_text())[1])
            before_kib = kib_after(10)
            growth_kib = kib_after(500) - before_kib
            print(f"grew by {growth_kib} KiB", end=" ")
            self.assertLess(growth_kib, 2000)  # includes the allocator's caches, which fill once
            self.assertEqual(member.muster("probe", member.address).stdout.count("answered in"), 7)


if __name__ == "__main__":
    unittest.main()
