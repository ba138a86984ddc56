"""Probes leave no memory behind, so a monitoring system may probe a member all the time."""
import pathlib
import re
import unittest
from concurrent.futures import ThreadPoolExecutor

from loopback import Cluster


class ProbeMemory(unittest.TestCase):
    def test_memory_does_not_grow_with_the_number_of_probes(self):
        with Cluster(1) as cluster:
            member = cluster[0]

            def probe_and_measure_kib(_):
                member.muster("probe", member.address)
                return int(re.search(r"Anonymous: +(\d+)", pathlib.Path(f"/proc/{member.process.pid}/smaps_rollup").read_text())[1])

            def lowest_kib_after(probes):
                """The member replaces the probes' actor system after 200 probes, so its memory rises and falls."""
                with ThreadPoolExecutor(3) as threads:
                    return min(list(threads.map(probe_and_measure_kib, range(probes)))[-200:])
            before_kib = lowest_kib_after(500)  # the allocator's caches fill once
            growth_kib = lowest_kib_after(1200) - before_kib
            print(f"grew by {growth_kib} KiB", end=" ")
            self.assertLess(growth_kib, 840)
            self.assertEqual(member.muster("probe", member.address).stdout.count("answered in"), 7)


if __name__ == "__main__":
    unittest.main()
