"""Exports with slow peers and through another member, and imports of backups that exceed the limits of images."""
import contextlib
import gzip
import io
import os
import random
import signal
import tarfile
import unittest

from holding import Holding, state
from loopback import WebSocket, wait_for
from stream_clients import BINARY, Route, frame


class BackupTransfers(Holding):
    count = 2

    def backup_with(self, content):
        root = f"/proc/{self.launch('c')}/root"
        with open(f"{root}/data", "wb") as file:
            file.write(content)
        self.client().done("POST", "/1.0/instances/c/backups", {"name": "b", "compression_algorithm": "none"})
        return self.client().get("/1.0/instances/c/backups/b/export").body

    def import_and_start(self, backup):
        self.client().done("POST", "/1.0/instances", backup, 300, {"Content-Type": "application/octet-stream", "X-Incus-name": "copy"})
        self.assertIsNone(self.change("copy", "start"))
        return f"/proc/{state(self.client(), 'copy')['pid']}/root/data"

    def test_another_member_relays_the_length_and_ranges(self):
        backup, path = self.backup_with(random.randbytes(9_000_000)), "/1.0/instances/c/backups/b/export"
        whole = self.client(1).get(path)
        self.assertEqual((whole.status, whole.headers["Content-Length"], whole.body == backup), (200, str(len(backup)), True))
        rest = self.client(1).get(path, headers={"Range": "bytes=5000000-"})
        self.assertEqual((rest.status, rest.body == backup[5_000_000:]), (206, True))
        self.assertEqual(rest.headers["Content-Range"], f"bytes 5000000-{len(backup) - 1}/{len(backup)}")
        self.assertEqual(self.client(1).get(path, headers={"Range": "bytes=99000000-"}).status, 416)

    def test_backup_of_a_running_container_leaves_no_copy_of_its_files(self):
        content = random.randbytes(100_000)
        self.assertIn(content, self.backup_with(content))
        copies = [os.path.join(directory, "data") for directory, _, files in os.walk(self.member.dir) if "data" in files]
        self.assertEqual([os.path.relpath(path, self.member.dir) for path in copies if "/upper/" not in path and "/rootfs/" not in path], [])

    def test_paused_export_does_not_block_its_instance(self):
        content = random.randbytes(30_000_000)
        self.backup_with(content)
        for name, member in zip(("near", "far"), self.cluster.members):
            with contextlib.closing(member.unix(60).connect()) as connection:
                connection.request("POST", "/1.0/instances/c/backups", '{"compression_algorithm": "none"}', {"Accept": "application/octet-stream"})
                response = connection.getresponse()
                begun = response.read(1000)
                self.client().done("POST", "/1.0/instances/c/snapshots", {"name": name})
                with tarfile.open(fileobj=io.BytesIO(begun + response.read())) as archive:
                    self.assertTrue(archive.extractfile("backup/container/rootfs/data").read() == content)

    def test_stalled_copy_to_another_server_gives_way_to_a_restart(self):
        pid = self.launch("c", config={"boot.autorestart": "true"})
        route = self.enterContext(contextlib.closing(Route(self.member)))
        begun = self.client().ask("POST", "/1.0/instances/c", {"migration": True})
        operation, secrets = begun.json["operation"], begun.metadata["metadata"]
        channels = {name: WebSocket(route.connect(), f"{operation}/websocket?secret={secrets[name]}") for name in ("control", "fs")}
        channels["control"].sock.sendall(frame(BINARY, channels["control"].read()[1]))  # accepts the offer
        channels["fs"].read()  # rsync has started, and waits for an answer
        os.kill(pid, signal.SIGKILL)
        wait_for(lambda: state(self.client(), "c")["pid"] not in (pid, 0, -1), 90)
        ended = self.client().get(operation + "/wait?timeout=50")
        self.assertIn("the transfer delayed its restart", ended.json.get("error") or ended.metadata["err"])

    def test_written_zeros_become_holes_wherever_they_lie(self):
        content = b"".join(bytes(zeros) + random.randbytes(5000) for zeros in (3_000_001, 4095, 4097, 262_144, 9_000_000)) + bytes(2_000_003)
        path = self.import_and_start(self.backup_with(content))
        with open(path, "rb") as file:
            self.assertTrue(file.read() == content)
        self.assertLess(os.stat(path).st_blocks * 512, 200_000)

    def test_backup_with_more_than_a_million_entries_is_imported(self):
        backup = self.backup_with(b"kept")
        with tarfile.open(fileobj=io.BytesIO(backup)) as archive:
            archive.getmembers()
            end = archive.offset
        ignored_entries = gzip.compress(tarfile.TarInfo("backup/ignored").tobuf() * 10_000)
        with open(self.import_and_start(gzip.compress(backup[:end]) + ignored_entries * 101 + gzip.compress(bytes(1024))), "rb") as file:
            self.assertEqual(file.read(), b"kept")

    def test_truncated_backup_is_refused(self):
        backup = self.backup_with(random.randbytes(9_000_000))
        with self.assertRaisesRegex(AssertionError, "(?i)truncated"):
            self.import_and_start(backup[:len(backup) - 4_000_000])
        self.assertEqual(self.client().get("/1.0/instances/copy").status, 404)


if __name__ == "__main__":
    unittest.main()
