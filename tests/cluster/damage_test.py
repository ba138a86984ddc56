"""Tests that a member without a quorum of others waits with a damaged Raft log, and that the ways out work."""
import os
import signal
import subprocess
import unittest
from pathlib import Path

import raft_damage as damage
from clients import run_in
from data_safety_test import recover
from loopback import BIN, Cluster, upload_image, wait_for
from raft_damage import SECTOR, damage_problems, overview, written_logs
from writers import profiles_on


def succeed(member, *arguments):
    done = member.muster(*arguments, timeout=120)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def launch_database(cluster, member):
    """Returns the process id of the container's init."""
    client = member.unix(60)
    upload_image(client, cluster.folder)
    client.done("POST", f"/1.0/instances?target={member.name}", {"name": "db", "start": True, "source": {"type": "image", "alias": "tiny"}})
    assert run_in(client, "db", "sh", "-c", "echo precious >/root/f")[0] == 0
    return client.get("/1.0/instances/db/state").metadata["pid"]


class WaitingTest(unittest.TestCase):
    def assert_waits(self, member, reason):
        for _ in range(2):  # the first start must not hide the damage from the second
            member.start().wait_ready()
            self.assertEqual(member.unix().get("/1.0/profiles?consistency=stale").status, 503)
            self.assertEqual(member.unix().ask("POST", "/1.0/profiles", {"name": "refused"}).status, 503)
            problem, = damage_problems(member)
            for text in (reason, "muster recover", "Do not delete or move the data directory"):
                self.assertIn(text, problem["cause"])
                self.assertIn(text, member.log_text())
            member.kill()

    def recover_and_start(self, member):
        self.assertIn("The Raft log of this member is damaged", succeed(member, "recover", "--dry-run"))
        succeed(member, "recover", "--yes")
        member.start().wait_ready().wait_for_quorum()
        member.unix().done("POST", "/1.0/profiles", {"name": "recovered"})


class SingleServer(WaitingTest):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(1))
        self.member = self.cluster[0]
        client = self.member.unix()
        self.applied = Path(self.member.dir, "applied")
        self.ends = []
        for n in range(50):
            self.applied_before_last_write = self.applied.read_bytes()
            client.done("POST", "/1.0/profiles", {"name": f"p{n}"})
            self.ends.append(written_logs(self.member)[-1][1])
        self.member.kill()
        self.path = written_logs(self.member)[-1][0]

    def assert_has_profiles(self, count):
        self.assertEqual({name for name in profiles_on(self.member) if name.startswith("p")}, {f"p{n}" for n in range(count)})

    def test_recovery_after_a_flipped_bit_keeps_the_earlier_entries_and_the_damaged_file(self):
        damage.flip(self.path, self.ends[25] + 100)
        damaged = self.path.read_bytes()
        self.assert_waits(self.member, "is corrupt")
        self.assertEqual(Path(self.member.dir, "before-repair-1/raft", self.path.name).read_bytes(), damaged)
        self.recover_and_start(self.member)
        self.assert_has_profiles(26)

    def test_recovery_keeps_the_entries_after_a_damaged_record_that_the_state_covers(self):
        self.member.start().wait_ready().wait_for_quorum()
        self.member.kill(signal.SIGTERM)  # flushes the state
        self.member.start().wait_ready().unix().done("POST", "/1.0/profiles", {"name": "p50"})
        self.member.kill()
        damage.flip(self.path, self.ends[25] + 100)
        damaged = self.path.read_bytes()
        succeed(self.member, "recover", "--dry-run")
        self.assertEqual(self.path.read_bytes(), damaged)
        self.recover_and_start(self.member)
        self.assert_has_profiles(51)
        self.assertEqual(Path(self.member.dir, "before-recover-2/raft", self.path.name).read_bytes(), damaged)

    def test_torn_write_is_no_damage(self):
        start = max((self.ends[-1] - 1) // SECTOR * SECTOR, self.ends[-2] + 8)
        damage.overwrite(self.path, start, bytes(-start % SECTOR or SECTOR))
        self.applied.write_bytes(self.applied_before_last_write)  # a torn write has not been synced or applied
        self.cluster.restart(self.member)
        self.assert_has_profiles(49)
        self.assertEqual(overview(self.member)["state"], "well")

    def test_state_is_rebuilt_from_a_complete_log_without_a_problem(self):
        for harm in (damage.flip_state_bit, damage.delete_state):
            harm(self.member)
            self.cluster.restart(self.member)
            self.assert_has_profiles(50)
            self.assertEqual(overview(self.member)["state"], "well")
            self.member.kill()
        self.assertTrue(list(Path(self.member.dir).glob("before-repair-1/state/*.sst")))

    def test_server_waits_if_its_log_files_are_zeroed_empty_or_missing(self):
        for harm in (damage.zero_log_files, lambda member: written_logs(member)[-1][0].write_bytes(b""), damage.delete_log_files, damage.delete_log_directory):
            harm(self.member)
            self.assert_waits(self.member, "are missing or empty")
        self.recover_and_start(self.member)

    def zero_after_26_profiles(self):
        damage.overwrite(self.path, self.ends[25] + 8, bytes(self.ends[-1] - self.ends[25]))

    def test_server_waits_if_the_end_of_its_log_is_zeroed(self):
        self.zero_after_26_profiles()
        self.assert_waits(self.member, "its Raft log is damaged")
        self.recover_and_start(self.member)
        self.assert_has_profiles(26)

    def test_server_waits_if_its_log_lacks_entries_that_an_earlier_release_has_applied(self):
        start = self.ends[25] // SECTOR * SECTOR
        damage.overwrite(self.path, start, bytes(self.ends[-1] - start))
        self.applied.write_bytes(self.applied.read_bytes()[:256])  # earlier releases wrote only the first half
        self.assert_waits(self.member, "but this member has applied entry")

    def test_second_daemon_on_the_same_directory_is_refused(self):
        self.cluster.restart(self.member)
        again = subprocess.run([os.path.join(BIN, "musterd"), "--data-dir", self.member.dir, "--name", "n1"],
                               capture_output=True, text=True, timeout=20)
        self.assertNotEqual(again.returncode, 0)
        self.assertIn("another musterd is already running", again.stderr)
        self.assertEqual(self.member.unix().get("/1.0").status, 200)

    def test_log_without_identity_stops_the_server(self):
        os.remove(os.path.join(self.member.dir, "identity"))
        self.member.start()
        self.assertNotEqual(self.member.process.wait(20), 0)
        self.assertIn("without an identity", self.member.log_text())


class OnlyVoter(WaitingTest):
    def test_only_voter_keeps_its_instance_and_the_stand_by_recovers_the_cluster(self):
        with Cluster(2) as cluster:
            voter = cluster.leader()
            other, = (member for member in cluster.members if member is not voter)
            pid = launch_database(cluster, voter)
            voter.unix().done("POST", "/1.0/profiles", {"name": "last"})
            self.assertIn("last", profiles_on(other))
            voter.kill()
            damage.delete_log_files(voter)
            self.assert_waits(voter, "No other member can repair it")
            self.assertIn(f"{other.name} has a newer log", voter.muster("recover", "--yes").stderr)

            voter.start().wait_ready()
            problem, = wait_for(lambda: damage_problems(other))
            self.assertEqual((problem["member"], problem["steps"][0]["command"]), (voter.name, "muster recover --dry-run"))
            self.assertEqual(overview(other)["quorum"]["reachable"], 0)
            other.kill()
            self.assertIn("its Raft log is damaged", succeed(other, "recover", "--yes"))
            other.start().wait_ready()
            self.assertIn("last", profiles_on(other))
            wait_for(lambda: "recovered without this member" in voter.muster("status").stdout)
            self.assertTrue(os.path.exists(f"/proc/{pid}"))


class RecoveryAdvice(WaitingTest):
    """Follows the steps that the messages about a damaged member name."""

    def lose_everything_and_reset(self, member):
        member.kill()
        damage.delete_log_and_state(member)
        refused = member.muster("recover", "--yes")
        self.assertNotEqual(refused.returncode, 0)
        self.assertIn("muster reset --yes --stop-containers", refused.stderr)
        succeed(member, "reset", "--yes", "--stop-containers")

    def assert_recovers_files(self, member):
        client = member.unix(60)
        self.assertEqual(recover(client, "default"), ["db"])
        if client.get("/1.0/instances/db").metadata["status"] != "Running":
            client.done("PUT", "/1.0/instances/db/state", {"action": "start"})
        self.assertEqual(run_in(client, "db", "cat", "/root/f"), (0, "precious\n"))

    def test_instance_of_a_single_server_runs_through_the_wait_and_the_recovery(self):
        with Cluster(1) as cluster:
            member = cluster[0]
            pid = launch_database(cluster, member)
            member.kill(signal.SIGTERM)
            damage.delete_log_files(member)
            self.assert_waits(member, "No other member can repair it")
            self.recover_and_start(member)
            self.assertEqual(member.unix(60).get("/1.0/instances/db/state").metadata["pid"], pid)

    def test_single_server_gets_its_instance_back_with_and_without_a_backup(self):
        with Cluster(1) as cluster:
            member, backup = cluster[0], os.path.join(cluster.folder, "backup")
            launch_database(cluster, member)
            succeed(member, "backup", backup)
            for has_backup in (True, False):
                self.lose_everything_and_reset(member)
                if has_backup:
                    succeed(member, "restore", backup, "--name", member.name)
                member.start().wait_ready()
                if not has_backup:
                    member.unix(60).done("POST", "/1.0/storage-pools", {"name": "default", "driver": "dir"})
                self.assert_recovers_files(member)

    def test_member_without_its_identity_joins_again_and_gets_its_instance_back(self):
        with Cluster(3) as cluster:
            cluster.wait_voters(3)
            member = cluster[2]
            launch_database(cluster, member)
            member.kill()
            os.remove(os.path.join(member.dir, "identity"))
            self.assertNotEqual(member.start().process.wait(60), 0)
            self.assertIn("muster reset --yes --stop-containers", member.log_text())
            succeed(member, "reset", "--yes", "--stop-containers")
            member.start().wait_ready()
            succeed(member, "join", wait_for(lambda: cluster[0].muster("token", member.name, "--replace").stdout.strip(), 60))
            self.assert_recovers_files(member)


if __name__ == "__main__":
    unittest.main()
