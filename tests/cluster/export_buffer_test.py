"""A paused export whose buffer would take too much of the data disk."""
import contextlib
import http.client
import os
import random
import shutil
import signal
import unittest

from holding import state
from hosts import run
from loopback import Cluster, Member, upload_image, wait_for


class ExportBuffer(unittest.TestCase):
    def test_buffer_leaves_most_space_free_and_the_export_gives_way_to_a_restart(self):
        cluster = self.enterContext(Cluster(0))
        member = Member(cluster.folder, "n1")
        run("mount", "--mkdir", "-t", "tmpfs", "-o", "size=200M,mode=711", "tmpfs", member.dir)
        self.addCleanup(run, "umount", "--lazy", member.dir, check=False)
        cluster.join(member)
        client, pool = member.unix(90), os.path.join(cluster.folder, "pool")
        os.mkdir(pool)
        upload_image(client, cluster.folder)
        client.done("POST", "/1.0/storage-pools", {"name": "large", "driver": "dir", "config": {"source": pool}})
        client.done("POST", "/1.0/instances", {"name": "c", "start": True, "source": {"type": "image", "alias": "tiny"},
                                               "config": {"boot.autorestart": "true", "security.privileged": "true"},
                                               "devices": {"root": {"type": "disk", "path": "/", "pool": "large"}}})
        pid, free_before = state(client, "c")["pid"], shutil.disk_usage(member.dir).free
        with open(f"/proc/{pid}/root/data", "wb") as file:
            file.write(random.randbytes(100_000_000))

        connection = self.enterContext(contextlib.closing(client.connect()))
        connection.request("POST", "/1.0/instances/c/backups", '{"compression_algorithm": "none"}', {"Accept": "application/octet-stream"})
        response = connection.getresponse()
        wait_for(lambda: shutil.disk_usage(member.dir).free < free_before - 20_000_000, 90)
        os.kill(pid, signal.SIGKILL)
        free_bytes = []

        def has_restarted():
            free_bytes.append(shutil.disk_usage(member.dir).free)
            return state(client, "c")["pid"] not in (pid, 0, -1)
        wait_for(has_restarted, 90, 0.2)
        self.assertGreater(min(free_bytes), free_before * 0.7)
        self.assertRaises(http.client.IncompleteRead, response.read)


if __name__ == "__main__":
    unittest.main()
