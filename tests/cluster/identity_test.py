"""Tests that a copy of a member's disk cannot act as that member, and that a voter counts as healthy only while it accepts log entries."""
import contextlib
import glob
import json
import os
import signal
import unittest

from hosts import call_libc
from loopback import Cluster, Member, wait_for

DUPLICATED = "Cluster member identity is duplicated"
OUTDATED = "Cluster member has an outdated disk"
PTRACE_DETACH, PTRACE_SEIZE, PTRACE_INTERRUPT, WAIT_FOR_THREADS = 17, 0x4206, 0x4207, 0x40000000


def status_of(member):
    return json.loads(member.muster("status", "--json").stdout)


@contextlib.contextmanager
def hanging_disk(member):
    """Simulates a hung disk by stopping the thread that writes the member's Raft log."""
    def name_of(task):
        with contextlib.suppress(OSError), open(task + "/comm", encoding="utf-8") as name:
            return name.read().strip()
    thread, = (int(os.path.basename(task)) for task in glob.glob(f"/proc/{member.process.pid}/task/*") if name_of(task) == "log-writer")
    call_libc("ptrace", PTRACE_SEIZE, thread, None, None)
    call_libc("ptrace", PTRACE_INTERRUPT, thread, None, None)
    os.waitpid(thread, WAIT_FOR_THREADS)
    try:
        yield
    finally:
        call_libc("ptrace", PTRACE_DETACH, thread, None, None)


class Identity(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(3)
        self.addCleanup(self.cluster.__exit__, None, None, None)
        self.cluster.wait_voters(3)
        self.leader = self.cluster.leader()
        self.other, self.member = (member for member in self.cluster.members if member is not self.leader)

    def write(self, name, through=None):
        wait_for(lambda: (through or self.member).unix().ask("POST", "/1.0/profiles", {"name": name}).status in (201, 409))

    def reason(self, text, asked=None):
        """Waits until `muster status` lists a reason that contains `text`, and returns that reason."""
        return wait_for(lambda: [one for one in status_of(asked or self.other)["reasons"] if text in one], 30, 0.2)[0]

    def assert_excluded(self, server, why):
        self.assertIn("neither votes nor starts instances", self.reason(why, server))
        self.assertEqual(status_of(server)["state"], "cut off")
        wait_for(lambda: not any(one["reachable"] for one in server.status()["members"] if one["name"] != self.member.name))

    def put_back(self, copy):
        os.rename(self.member.dir, self.member.dir + ".newer")
        os.rename(copy, self.member.dir)
        self.member.start().wait_ready()

    def test_clone_of_a_running_member_at_another_address_is_refused(self):
        for self.member in (self.cluster[0], self.cluster[2]):  # the first member opens its links to the others, and the last member accepts them
            self.other = self.cluster[1]
            clone = Member(self.cluster.folder, self.member.name + "-clone")
            self.member.process.send_signal(signal.SIGSTOP)
            self.member.copy_data_dir(clone.dir)
            self.member.process.send_signal(signal.SIGCONT)
            self.write("before-" + clone.name)
            self.cluster.members.append(clone.start().wait_ready())
            self.assert_excluded(clone, "another server with the same identity is running at " + self.member.address)
            reason = self.reason(f"{self.member.name}: {DUPLICATED}")
            self.assertIn(self.member.address, reason)
            self.assertIn(clone.address, reason)
            self.write("after-" + clone.name)
            url = self.other.unix().get(f"/1.0/cluster/members/{self.member.name}").metadata["url"]
            self.assertEqual(url, f"https://{self.member.address}")
        self.member.kill()
        self.cluster.restart(clone)
        self.assert_excluded(clone, "same identity")

    def test_member_started_from_an_outdated_disk_cannot_vote_but_can_be_used_for_quorum_recovery(self):
        self.member.kill()
        copy = self.member.copy_data_dir(self.member.dir + ".copy")
        self.cluster.restart(self.member)
        self.write("later")
        wait_for(lambda: self.other.unix().get("/1.0/profiles/later").status == 200)
        self.member.kill()
        self.leader.kill()
        self.put_back(copy)
        self.assert_excluded(self.member, "its disk is an outdated copy")
        self.assertEqual(self.other.unix().ask("POST", "/1.0/profiles", {"name": "without-quorum"}).status, 503)
        self.cluster.restart(self.leader)
        self.reason(f"{self.member.name}: {OUTDATED}")

        for member in self.cluster.members:
            member.kill()
        recovered = self.member.muster("recover", "--confirm-dead", f"{self.leader.name},{self.other.name}", "--yes")
        self.assertEqual(recovered.returncode, 0, recovered.stderr)
        self.cluster.restart(self.member)
        self.write("recovered")

    def test_member_whose_raft_log_lost_acknowledged_entries_is_excluded(self):
        self.write("early")
        self.member.process.send_signal(signal.SIGSTOP)
        copy = self.member.copy_data_dir(self.member.dir + ".copy")
        self.member.process.send_signal(signal.SIGCONT)
        self.write("later")
        wait_for(lambda: not any(one.get("lag") for one in self.cluster.leader().status()["members"]))
        self.member.kill()
        self.put_back(copy)
        self.assert_excluded(self.member, "its log has gone backwards")
        self.reason(f"{self.member.name}: {OUTDATED}")

    def test_voter_that_accepts_no_log_entries_is_not_counted_as_reachable(self):
        with hanging_disk(self.member):
            self.write("unseen", self.leader)
            self.reason(f"{self.member.name}: Cluster member does not accept log entries")
            quorum = status_of(self.leader)["quorum"]
            self.assertEqual((quorum["reachable"], quorum["may_fail"]), (2, 0))
        wait_for(lambda: status_of(self.leader)["quorum"]["may_fail"] == 1, 20, 0.2)


if __name__ == "__main__":
    unittest.main()
