"""A member that vanishes without a word, as when its power fails, between two requests that are passed on to it. Needs
root."""
import os
import time
import unittest

from hosts import Hosts, run

FORWARD_DEADLINE_S = 30  # a request that waits for the answer of the vanished member takes this long


class Vanishing(unittest.TestCase):
    def test_a_request_on_a_connection_that_was_kept_does_not_hang(self):
        with Hosts() as c:
            client = c[0].unix(60)
            for path, codes in (("/1.0?target=n2", (503,)), ("/1.0/resources?target=n3", (503,))):
                self.assertEqual(client.get(path).status, 200)
                run("ip", "link", "set", "hub." + path[-1], "down")
                for _ in range(3):
                    began = time.monotonic()
                    self.assertIn(client.get(path).status, codes)
                    self.assertLess(time.monotonic() - began, FORWARD_DEADLINE_S)


if __name__ == "__main__":
    assert os.geteuid() == 0, "network namespaces and bridges are made by root only"
    unittest.main()
