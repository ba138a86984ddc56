"""Streams between members end when a member loses power, although no packet announces that."""
import contextlib
import struct
import unittest

from hosts import Hosts
from loopback import wait_for
from stream_clients import BINARY, Route, frame


class LostRelay(unittest.TestCase):
    def test_power_cut_breaks_the_streams_that_the_member_relays_or_serves(self):
        cluster = self.enterContext(Hosts(3))
        cluster.wait_voters(3)
        survivor, lost = cluster[0], cluster[1]
        for name, host in (("c", survivor), ("gone", lost)):
            cluster.create(name, host, {}).change_state("start")
        operation, channels = self.enterContext(contextlib.closing(Route(lost))).exec("cat; touch /root/saw-the-end")
        channels["0"].sock.sendall(frame(BINARY, b"first half"))
        self.assertEqual(channels["1"].read()[1], b"first half")
        files = self.enterContext(contextlib.closing(Route(survivor, timeout_s=150))).upgrade("GET", "/1.0/instances/gone/sftp", "sftp")
        lost.power_off()
        files.sendall(struct.pack(">IBI", 5, 1, 3))  # unacknowledged bytes suspend TCP keepalive

        wait_for(lambda: survivor.unix().get(operation).metadata["status"] != "Running", 150, 0.5)
        self.assertIn("connection to its client broke", survivor.unix().get(operation).metadata["err"])
        self.assertEqual(survivor.unix().get("/1.0/instances/c/files?path=/root/saw-the-end").status, 404)
        self.assertEqual(files.recv(1), b"")


if __name__ == "__main__":
    unittest.main()
