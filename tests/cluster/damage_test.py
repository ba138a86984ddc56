"""Damage in the raft store: in the middle it stops the member with a sentence; a torn end does not."""
import glob
import os
import subprocess
import unittest
from pathlib import Path

from clients import run_in
from data_safety_test import recover
from loopback import BIN, Cluster, upload_image, wait_for
from writers import profiles_on


SECTOR = 512


def written_log(member):
    """The file that is written to, and where its last record ends: zeros follow."""
    for path in sorted(glob.glob(os.path.join(member.dir, "raft", "*.log")), reverse=True):
        with open(path, "rb") as f:
            end = len(f.read().rstrip(b"\0"))
        if end:
            return path, end
    raise AssertionError("there is no log")


class Damage(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(1)
        self.member = self.cluster[0]
        client = self.member.unix()
        self.applied = Path(self.member.dir, "applied")
        for n in range(50):
            self.applied_before_last_write = self.applied.read_bytes()
            client.done("POST", "/1.0/profiles", {"name": f"p{n}"})
            if n == 25:
                self.middle = written_log(self.member)[1]
        self.member.kill()

    def tearDown(self):
        self.cluster.__exit__(None, None, None)

    def test_a_flipped_byte_in_the_middle(self):
        path, end = written_log(self.member)
        with open(path, "r+b") as f:
            f.seek(end // 2)
            byte = f.read(1)
            f.seek(-1, os.SEEK_CUR)
            f.write(bytes([byte[0] ^ 1]))
        self.member.start()
        self.assertNotEqual(self.member.process.wait(20), 0)
        self.assertIn("damaged", self.member.log_text())

    def test_a_torn_end(self):
        path, end = written_log(self.member)
        with open(path, "r+b") as f:
            f.seek((end - 1) // SECTOR * SECTOR)
            f.write(bytes(SECTOR))
        self.applied.write_bytes(self.applied_before_last_write)  # a torn write has not been applied
        self.cluster.restart(self.member)
        self.assertGreaterEqual(len(profiles_on(self.member)), 49)

    def assert_stops_with(self, reason):
        for _ in range(2):  # the first start must not hide the damage from the second
            self.member.start()
            self.assertNotEqual(self.member.process.wait(60), 0)
        self.assertIn(reason, self.member.log_text())
        self.assertIn("Do not delete or move the data directory", self.member.log_text())

    def test_log_files_that_are_zeroed_empty_or_missing_stop_the_member(self):
        for damage in (lambda path: path.write_bytes(bytes(path.stat().st_size)), lambda path: path.write_bytes(b""), Path.unlink):
            for path in Path(self.member.dir, "raft").glob("*.log"):
                damage(path)
            self.assert_stops_with("the raft log is missing or damaged")

    def test_a_log_that_lacks_applied_entries_stops_the_only_voter(self):
        path, end = written_log(self.member)
        start = self.middle // SECTOR * SECTOR
        with open(path, "r+b") as f:
            f.seek(start)
            f.write(bytes(end - start))
        self.assert_stops_with("but this member has applied entry")

    def test_a_second_daemon_on_the_same_directory(self):
        self.cluster.restart(self.member)
        again = subprocess.run([os.path.join(BIN, "musterd"), "--data-dir", self.member.dir, "--name", "n1"],
                               capture_output=True, text=True, timeout=20)
        self.assertNotEqual(again.returncode, 0)
        self.assertIn("another musterd is already running", again.stderr)
        self.assertEqual(self.member.unix().get("/1.0").status, 200)

    def test_a_log_without_identity(self):
        os.remove(os.path.join(self.member.dir, "identity"))
        self.member.start()
        self.assertNotEqual(self.member.process.wait(20), 0)
        self.assertIn("without an identity", self.member.log_text())


class RecoveryAdvice(unittest.TestCase):
    """Follows the steps that the error about a damaged log names."""

    def launch(self, cluster, member):
        client = member.unix(60)
        upload_image(client, cluster.folder)
        client.done("POST", f"/1.0/instances?target={member.name}", {"name": "db", "start": True, "source": {"type": "image", "alias": "tiny"}})
        self.assertEqual(run_in(client, "db", "sh", "-c", "echo precious >/root/f")[0], 0)

    def lose_log_and_reset(self, member):
        member.kill()
        for path in Path(member.dir, "raft").glob("*.log"):
            path.unlink()
        member.start()
        self.assertNotEqual(member.process.wait(60), 0)
        self.assertIn("muster reset --yes --stop-containers", member.log_text())
        done = member.muster("reset", "--yes", "--stop-containers", timeout=120)
        self.assertEqual(done.returncode, 0, done.stderr)

    def assert_recovers_files(self, member):
        client = member.unix(60)
        self.assertEqual(recover(client, "default"), ["db"])
        if client.get("/1.0/instances/db").metadata["status"] != "Running":
            client.done("PUT", "/1.0/instances/db/state", {"action": "start"})
        self.assertEqual(run_in(client, "db", "cat", "/root/f"), (0, "precious\n"))

    def test_single_server_gets_its_instance_back_with_and_without_a_backup(self):
        with Cluster(1) as cluster:
            member, backup = cluster[0], os.path.join(cluster.folder, "backup")
            self.launch(cluster, member)
            self.assertEqual(member.muster("backup", backup).returncode, 0)
            for has_backup in (True, False):
                self.lose_log_and_reset(member)
                if has_backup:
                    self.assertEqual(member.muster("restore", backup, "--name", member.name).returncode, 0)
                member.start().wait_ready()
                if not has_backup:
                    member.unix(60).done("POST", "/1.0/storage-pools", {"name": "default", "driver": "dir"})
                self.assert_recovers_files(member)

    def test_member_joins_again_and_gets_its_instance_back(self):
        with Cluster(3) as cluster:
            cluster.wait_voters(3)
            member = cluster[2]
            self.launch(cluster, member)
            self.lose_log_and_reset(member)
            member.start().wait_ready()
            token = wait_for(lambda: cluster[0].muster("token", member.name, "--replace").stdout.strip(), 60)
            done = member.muster("join", token, timeout=120)
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assert_recovers_files(member)


if __name__ == "__main__":
    unittest.main()
