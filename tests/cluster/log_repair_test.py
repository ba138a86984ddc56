"""Tests that a member with a damaged Raft log or state repairs itself, and counts towards no quorum before that."""
import os
import signal
import unittest
from pathlib import Path

import raft_damage as damage
from damage_test import launch_database, succeed
from lives import running
from loopback import Cluster, Member, wait_for
from protected import PROTECTED, ProtectedCluster
from raft_damage import damage_problems, overview, written_logs
from writers import profiles_on


def write(member, name, **more):
    wait_for(lambda: member.unix().ask("POST", "/1.0/profiles", {"name": name, **more}).status in (201, 409))


def acknowledge_repair(member, asked):
    """Waits until the member serves again and the cluster has reported its damage. Returns the problem."""
    member.wait_for_quorum()
    problem, = wait_for(lambda: [one for one in damage_problems(asked) if one["member"] == member.name and one["warning"]])
    wait_for(lambda: asked.unix().ask("PUT", f"/1.0/warnings/{problem['warning']}", {"status": "acknowledged"}).status == 200)
    return problem


class Repair(unittest.TestCase):
    def start(self, count):
        self.cluster = self.enterContext(Cluster(count))
        self.cluster.wait_voters(3 if count >= 3 else 1)
        self.written = set()
        self.find_roles()

    def find_roles(self):
        self.leader = self.cluster.leader()
        self.others = [member for member in self.cluster.members if member is not self.leader]

    def write(self, through, count=1, **more):
        for _ in range(count):
            name = f"p{len(self.written)}"
            write(through, name, **more)
            self.written.add(name)

    def assert_complete(self, member):
        member.wait_for_quorum()
        self.assertLessEqual(self.written, set(profiles_on(member)))

    def damage_and_expect_repair(self, member, harm):
        self.write(member, 5)
        member.kill()
        harm(member)
        self.cluster.restart(member)
        problem = acknowledge_repair(member, next(other for other in self.cluster.members if other is not member))
        self.assert_complete(member)
        return problem

    def test_voter_and_leader_repair_each_kind_of_damage_and_keep_their_instance(self):
        self.start(3)
        member = self.others[0]
        pid = launch_database(self.cluster, member)
        for harm in (damage.flip_log_bit, damage.zero_log_end, damage.truncate_log, damage.zero_log_files, damage.delete_log_files,
                     damage.delete_log_directory, damage.delete_log_and_state):
            with self.subTest(harm.__name__):
                self.damage_and_expect_repair(member, harm)
                self.damage_and_expect_repair(self.cluster.leader(), harm)
        self.assertTrue(list(Path(member.dir).glob("before-repair-1/raft/*.log")))
        self.assertEqual(member.unix().get("/1.0/instances/db/state").metadata["pid"], pid)
        wait_for(lambda: overview(member)["quorum"]["may_fail"] == 1)
        next(other for other in self.cluster.members if other is not member).kill()
        self.write(member)  # needs the repaired member's vote or acknowledgement

    def test_missing_first_middle_or_last_file_is_repaired(self):
        self.start(3)
        member = self.others[0]
        for position in (0, 1, -1):
            while len(written_logs(member)) < 3:
                self.write(member, config={f"user.filler{n}": "x" * 60_000 for n in range(3)})
            problem = self.damage_and_expect_repair(member, lambda stopped, at=position: written_logs(stopped)[at][0].unlink())
            self.assertIn("missing", problem["cause"])

    def test_stand_by_spare_and_witness_repair_themselves(self):
        self.start(4)
        self.leader.unix().done("PATCH", "/1.0", {"config": {"cluster.max_standby": "1"}})
        witness = Member(self.cluster.folder, "witness")
        self.cluster.members.append(witness.start().wait_ready())
        succeed(witness, "join", succeed(self.leader, "token", "witness").strip(), "--witness", "--address", witness.address)
        for role in ("stand-by", "spare"):
            name = wait_for(lambda wanted=role: next((one["name"] for one in self.leader.status()["members"] if one["kind"] == wanted), None))
            self.damage_and_expect_repair(next(one for one in self.cluster.members if one.name == name), damage.delete_log_and_state)
        self.damage_and_expect_repair(witness, damage.delete_log_and_state)

    def test_voter_without_its_log_does_not_help_to_elect_a_leader_that_lacks_committed_writes(self):
        self.start(3)
        damaged, behind = self.others
        behind.kill()
        self.write(self.leader, 5)
        self.leader.kill()
        damaged.kill()
        damage.delete_log_files(damaged)
        for member in self.others:
            self.cluster.restart(member)
        self.assertIn("waits for a quorum", wait_for(lambda: damage_problems(behind))[0]["cause"])
        self.assertIn("repairs itself as soon as the other voters have a quorum", damage_problems(damaged)[0]["cause"])
        wait_for(lambda: behind.status()["quorum_silence_ms"] > 5000)  # many elections have failed by then
        self.assertEqual(behind.unix().ask("POST", "/1.0/profiles", {"name": "refused"}).status, 503)
        self.cluster.restart(self.leader)
        acknowledge_repair(damaged, behind)
        for member in self.cluster.members:
            self.assert_complete(member)

    def test_two_damaged_voters_wait_and_the_intact_member_can_recover(self):
        self.start(3)
        self.write(self.leader, 3)
        for member in self.others:
            member.kill()
        for member in self.others:
            damage.zero_log_end(member)
            self.cluster.restart(member)
        wait_for(lambda: len(damage_problems(self.leader)) == 2)
        self.assertEqual(self.leader.unix().get("/1.0/profiles?consistency=strict").status, 503)
        self.leader.kill()
        succeed(self.leader, "recover", "--yes")
        self.cluster.restart(self.leader)
        self.assert_complete(self.leader)

    def test_repair_continues_after_a_crash_at_each_step(self):
        self.start(3)
        member = self.others[0]
        self.write(member, 5)
        member.kill()
        damage.flip_log_bit(member)
        self.assertIn("a quorum of the voters can be reached", member.muster("recover", "--yes").stderr)
        for point in ("repair.before_new_log", "snapshot.chunk_kept", "repair.snapshot_installed"):
            self.assertEqual(member.start(env={"MUSTER_TEST_FAULT": point}).process.wait(60), -signal.SIGKILL)
        self.cluster.restart(member)
        self.assertIn("is corrupt", acknowledge_repair(member, self.leader)["cause"])
        self.assert_complete(member)

    def test_zeroed_end_is_repaired_if_only_the_leader_knows_of_the_lost_entries(self):
        self.start(3)

        def harm(member):
            damage.zero_log_end(member)
            os.remove(os.path.join(member.dir, "applied"))
        self.assertIn("had acknowledged", self.damage_and_expect_repair(self.others[0], harm)["cause"])

    def test_member_that_has_lost_only_its_state_still_completes_a_quorum(self):
        self.start(3)
        member, other = self.others
        self.damage_and_expect_repair(member, damage.delete_log_files)  # the log now begins after a snapshot
        other.kill()
        for harm in (damage.delete_state, damage.flip_state_bit):
            self.write(member)
            member.kill()
            harm(member)
            self.cluster.restart(member)
            self.assertIn("its cluster state was damaged or missing", acknowledge_repair(member, self.leader)["cause"])
            self.assert_complete(member)

    def test_only_voter_that_has_lost_its_state_fetches_that_of_the_stand_by(self):
        self.start(2)
        member, = self.others
        self.damage_and_expect_repair(member, damage.delete_log_files)  # the log now begins after a snapshot
        self.leader.kill(signal.SIGTERM)  # hands its vote over
        self.cluster.restart(self.leader)
        self.assertIs(self.cluster.leader(), member)
        self.write(self.leader)
        member.kill()
        damage.delete_state(member)
        self.cluster.restart(member)
        acknowledge_repair(member, self.leader)
        self.assert_complete(member)


class ProtectedInstances(ProtectedCluster):
    threshold_s = 60

    def test_protected_instance_keeps_running_through_a_repair_and_starts_again_after_a_power_cut(self):
        member = self.member("n2")
        self.launch("db", "n2", PROTECTED)
        self.wait_protected("db")
        pid = self.api.get("/1.0/instances/db/state").metadata["pid"]
        member.kill()
        damage.delete_log_and_state(member)
        self.cluster.restart(member)
        acknowledge_repair(member, self.cluster[0])
        self.assertEqual(self.api.get("/1.0/instances/db/state").metadata["pid"], pid)
        member.power_off()
        damage.zero_log_end(member)
        member.power_on()
        acknowledge_repair(member, self.cluster[0])
        wait_for(lambda: running([member]) and self.where("db") == ("n2", "Running"), 60)


if __name__ == "__main__":
    unittest.main()
