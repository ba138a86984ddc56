"""Provokes the problems of the cluster and its members."""
import contextlib
import os
import pathlib
import shutil
import signal
import subprocess
import time

from hosts import run
from identity_test import hanging_disk
from loopback import BIN, Cluster, Member, wait_for
from raft_damage import flip_log_bit
from stalled_storage_test import stalled
from views import ProblemTest, covers

FAKETIME = {"LD_PRELOAD": "/usr/$LIB/faketime/libfaketimeMT.so.1", "FAKETIME_DONT_FAKE_MONOTONIC": "1"}


def make_pair(directory, name, days, age="+0d"):
    """Returns the paths of a certificate that was issued at the relative time `age`, and of its key."""
    certificate, key = (os.path.join(directory, f"{name}.{end}") for end in ("crt", "key"))
    run("faketime", "-f", age, "openssl", "req", "-x509", "-nodes", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:secp384r1", "-days", str(days),
        "-subj", f"/CN={name}", "-keyout", key, "-out", certificate)
    return certificate, key


class MemberProblemTest(ProblemTest):
    def start_three(self):
        """Reads the views from the leader, and returns the two followers."""
        self.start(3, cluster_type=Cluster)
        self.member = self.cluster.leader()
        return [one for one in self.cluster.members if one is not self.member]

    def create_pool(self, name):
        for member in self.cluster.members:
            self.api.done("POST", f"/1.0/storage-pools?target={member.name}", {"name": name, "driver": "dir"})
        self.api.done("POST", "/1.0/storage-pools", {"name": name, "driver": "dir"})

    def install_certificate(self, pair):
        certificate, key = (pathlib.Path(path).read_text() for path in pair)
        self.api.done("PUT", "/1.0/cluster/certificate", {"cluster_certificate": certificate, "cluster_certificate_key": key})

    def new_server(self, name, pair=None, size=None):
        """Returns a server that has not joined, with a certificate or a disk of its own."""
        server = Member(self.cluster.folder, name)
        os.mkdir(server.dir)
        if size:
            run("mount", "-t", "tmpfs", "-o", f"size={size},mode=711", "none", server.dir)
        for path, end in zip(pair or (), ("crt", "key")):
            shutil.copy(path, f"{server.dir}/server.{end}")
        return server


class Summary(MemberProblemTest):
    @covers("disk_full", "certificate_expiring", "key_without_effect", "failover_suspended", "other")
    def test_full_disk_and_expiring_certificate_send_a_message(self):
        self.start(1, cluster_type=Cluster)
        small = self.cluster.join(self.new_server("n2", size="200m"))
        free = shutil.disk_usage(small.dir).free
        run("fallocate", "-l", str(free - (4 << 20)), f"{small.dir}/filler")
        self.install_certificate(make_pair(self.cluster.folder, "soon", 10))
        self.configure({"core.debug_address": "127.0.0.1:1"}, "n1")
        self.muster("failover", "suspend")
        self.api.done("POST", "/internal/debug/warnings", {"type_code": 0, "message": "example"})
        kinds = "disk_full", "certificate_expiring", "key_without_effect", "failover_suspended", "other"
        self.expect_open(*kinds)
        self.assertIn(small.dir, self.inbox.of("disk_full")[0]["text"])
        os.remove(f"{small.dir}/filler")
        self.install_certificate(make_pair(self.cluster.folder, "late", 365))
        self.configure({"core.debug_address": ""}, "n1")
        self.muster("failover", "resume")
        self.acknowledge("other")
        self.expect_resolved(*kinds)
        self.assertEqual((self.overview()["state"], len(self.inbox.messages)), ("well", 2 * len(kinds)))


class Hosts(MemberProblemTest):
    @covers("certificate_expired", "member_certificate_expiring", "clock_skew", "pki_files_differ")
    def test_certificates_and_clocks(self):
        self.start(1, cluster_type=Cluster)
        short = self.cluster.join(self.new_server("n2", make_pair(self.cluster.folder, "short", 10)))
        other = self.cluster.add("n3")
        self.cluster.wait_voters(3)
        self.install_certificate(make_pair(self.cluster.folder, "ending", 1, "-86398"))
        other.kill(signal.SIGTERM)
        shutil.copy(make_pair(self.cluster.folder, "authority", 365)[0], f"{other.dir}/server.ca")
        other.start(env={**FAKETIME, "FAKETIME": "+60s"}).wait_ready()
        self.expect_open("certificate_expired", "member_certificate_expiring", "clock_skew", "pki_files_differ")
        other.kill(signal.SIGTERM)
        os.remove(f"{other.dir}/server.ca")
        other.start().wait_ready()
        other.wait_for_quorum()
        self.install_certificate(make_pair(self.cluster.folder, "late", 365))
        self.api.done("DELETE", f"/1.0/cluster/members/{short.name}")
        self.expect_resolved("certificate_expired", "member_certificate_expiring", "clock_skew", "pki_files_differ")

    @covers("maintenance_failed", "join_values_unused")
    def test_failed_maintenance_and_unused_join_values(self):
        self.start(2, cluster_type=Cluster)
        third = Member(self.cluster.folder, "n3")
        self.cluster.members.append(third.start().wait_ready())
        joined = third.muster("join", self.muster("token", "n3").strip(), "--pool=missing:source=/srv")
        self.assertEqual(joined.returncode, 0, joined.stderr)
        self.cluster.wait_voters(3)
        repaired = pathlib.Path(self.cluster.folder, "repaired")
        self.muster("maintain", "--run", f"test -e {repaired}", "--no-reboot", "--members", "n2", code=1)
        self.expect_open("maintenance_failed", "join_values_unused")
        repaired.touch()
        self.muster("maintain", "resume", "--wait")
        self.acknowledge("join_values_unused")
        self.expect_resolved("maintenance_failed", "join_values_unused")


class Outages(MemberProblemTest):
    @covers("member_down", "change_missed", "certificate_missed")
    def test_member_that_is_down_causes_one_message(self):
        absent, _ = self.start_three()
        self.create_pool("more")
        first = make_pair(self.cluster.folder, "first", 365)
        self.install_certificate(first)
        absent.kill()
        self.expect_open("member_down")
        self.api.done("DELETE", "/1.0/storage-pools/more")
        run("openssl", "req", "-x509", "-key", first[1], "-days", "400", "-subj", "/CN=second", "-out", first[0])
        self.install_certificate(first)
        self.expect_open("change_missed", "certificate_missed", without_message=("change_missed", "certificate_missed"))
        self.cluster.restart(absent)
        self.expect_resolved("member_down", "change_missed", "certificate_missed")
        self.assertEqual(len(self.inbox.messages), 2)

    @covers("member_certificate_replaced")
    def test_message_about_a_member_names_its_replaced_certificate(self):
        member, _ = self.start_three()
        member.kill(signal.SIGTERM)
        for path, end in zip(make_pair(self.cluster.folder, "other", 365), ("crt", "key")):
            os.rename(f"{member.dir}/server.{end}", f"{member.dir}.{end}")
            shutil.copy(path, f"{member.dir}/server.{end}")
        member.start()
        self.expect_open("member_down", "member_certificate_replaced", without_message=("member_certificate_replaced",))
        self.assertIn("Put the old server.crt and server.key back", self.inbox.of("member_down")[0]["text"])
        member.kill()
        for end in ("crt", "key"):
            os.rename(f"{member.dir}.{end}", f"{member.dir}/server.{end}")
        self.cluster.restart(member)
        self.expect_resolved("member_down", "member_certificate_replaced")

    @covers("no_quorum", "member_left_out")
    def test_messages_after_a_recovery_name_the_reset(self):
        lost = self.start_three()
        for member in lost:
            member.kill()
        self.expect_open("no_quorum")
        self.cluster.restart(self.member)
        time.sleep(5)
        self.assertEqual(self.inbox.of("no_quorum", "resolved"), [])
        self.member.kill(signal.SIGTERM)
        self.muster("recover", "--confirm-dead", ",".join(member.name for member in lost), "--yes")
        self.cluster.restart(self.member)
        self.expect_resolved("no_quorum")
        self.assertRegex(self.muster("history"), f'"{self.member.name}" had no quorum from 2\\S+ to 2')
        self.expect_open("member_left_out", without_message=("member_left_out",))
        wait_for(lambda: len(self.inbox.of("member_down")) == 2, 90, 1)
        for message in self.inbox.of("member_down"):
            self.assertRegex(message["text"], "(?s)muster reset.*muster token n. --replace")
            self.assertNotIn("by itself", message["text"])
        for member in lost:
            self.api.done("DELETE", f"/1.0/cluster/members/{member.name}?force=1")
        self.expect_resolved("member_left_out", "member_down")

    def test_member_that_dies_during_its_evacuation_is_reported(self):
        self.start(3)
        self.launch("slow", "n3", {"boot.host_shutdown_timeout": "200", "raw.lxc": "lxc.signal.halt=SIGWINCH"})
        self.muster("maintain", "--run", "true", "--no-reboot", "--members", "n3", "--detach")
        wait_for(lambda: self.api.get("/1.0/cluster/maintenance").metadata["step"] == "evacuate")
        self.cluster[2].power_off()
        self.assertIn('"n3" is down', wait_for(lambda: self.inbox.of("member_down"), 90, 1)[0]["subject"])


class Identities(MemberProblemTest):
    @covers("identity_duplicated", "cut_off")
    def test_clone_of_a_member(self):
        original, _ = self.start_three()
        clone = Member(self.cluster.folder, "clone")
        original.process.send_signal(signal.SIGSTOP)
        original.copy_data_dir(clone.dir)
        original.process.send_signal(signal.SIGCONT)
        self.cluster.members.append(clone.start().wait_ready())
        self.expect_open("identity_duplicated")
        leader, self.member = self.member, clone
        self.expect_open("cut_off")
        clone.kill()
        self.assertEqual(clone.muster("reset", "--yes").returncode, 0)
        clone.start().wait_ready()
        self.expect_resolved("cut_off")
        self.member = leader
        self.expect_resolved("identity_duplicated", deadline_s=400)

    @covers("disk_outdated")
    def test_member_from_an_outdated_disk(self):
        member, _ = self.start_three()
        member.kill()
        copy = member.copy_data_dir(member.dir + ".copy")
        self.cluster.restart(member)
        member.wait_for_quorum()
        member.unix().done("POST", "/1.0/profiles", {"name": "later"})
        member.kill()
        os.rename(member.dir, member.dir + ".newer")
        os.rename(copy, member.dir)
        member.start().wait_ready()
        self.expect_open("disk_outdated")
        member.kill()
        self.api.done("DELETE", f"/1.0/cluster/members/{member.name}?force=1")
        self.expect_resolved("disk_outdated")

    @covers("records_set_back")
    def test_only_voter_from_an_older_disk(self):
        self.start(2, cluster_type=Cluster)
        voter, stand_by = self.cluster.members
        voter.process.send_signal(signal.SIGSTOP)
        copy = voter.copy_data_dir(voter.dir + ".copy")
        voter.process.send_signal(signal.SIGCONT)
        stand_by.wait_for_quorum()
        stand_by.unix().done("POST", "/1.0/profiles", {"name": "later"})
        voter.kill()
        os.rename(voter.dir, voter.dir + ".newer")
        os.rename(copy, voter.dir)
        voter.start().wait_ready()
        self.expect_open("records_set_back")
        stand_by.kill()
        self.api.done("DELETE", f"/1.0/cluster/members/{stand_by.name}?force=1")
        self.expect_resolved("records_set_back")


class Replication(MemberProblemTest):
    @covers("voter_stalled")
    def test_member_whose_disk_hangs(self):
        member, _ = self.start_three()
        with hanging_disk(member):
            self.api.done("POST", "/1.0/profiles", {"name": "unseen"})
            self.expect_open("voter_stalled")
        self.expect_resolved("voter_stalled")

    @covers("member_catching_up")
    def test_member_that_cannot_apply_a_missed_change(self):
        member, _ = self.start_three()
        self.create_pool("more")
        member.kill()
        self.expect_open("member_down")
        self.api.done("DELETE", "/1.0/storage-pools/more")
        with stalled(f"{member.dir}/storage-pools/more"):
            member.start()
            self.expect_open("member_catching_up", deadline_s=240)
        self.expect_resolved("member_catching_up", "member_down")

    def test_leader_that_was_cut_off_does_not_blame_its_peers(self):
        self.start(3)
        for _ in range(3):
            run("ip", "link", "set", self.member.link, "down")
            wait_for(lambda: not any(one["reachable"] for one in self.member.status()["members"] if one["name"] != "n1"))
            alone = {one["kind"] for one in self.overview()["problems"]}
            run("ip", "link", "set", self.member.link, "up")
            wait_for(lambda: all(one["reachable"] for one in self.member.status()["members"]))
        self.assertEqual(alone, {"no_quorum", "member_down"})

    @covers("member_outdated")
    def test_member_with_an_earlier_build(self):
        self.start(3, cluster_type=Cluster)
        before = self.member.status()["level"]

        def restart(member, program):
            member.kill(signal.SIGTERM)
            member.program = program
            member.start().wait_ready()
        for member in self.cluster.members:
            restart(member, "musterd-next")
            member.wait_for_quorum()
        wait_for(lambda: self.member.status()["level"] == before + 1)
        restart(self.cluster[2], "musterd")
        self.expect_open("member_outdated")
        restart(self.cluster[2], "musterd-next")
        self.expect_resolved("member_outdated")

    def falsify(self, member, value):
        member.kill(signal.SIGTERM)
        subprocess.run([os.path.join(BIN, "muster-change-row"), member.dir, "user.wrong", value], check=True)

    @covers("member_disagrees")
    def test_state_that_no_majority_can_judge(self):
        wrong, absent = self.start_three()
        absent.kill()
        self.configure({"user.unseen": "yes"})  # otherwise the absent member's last digest could complete a majority
        wait_for(lambda: "user.unseen" in wrong.unix().get("/1.0?consistency=strict").metadata["config"])
        self.falsify(wrong, "x")
        self.cluster.restart(wrong)
        wrong.wait_for_quorum()
        self.member = self.cluster.leader()
        self.configure({"user.compared": "yes"})
        self.expect_open("member_disagrees")
        self.cluster.restart(absent)
        self.expect_resolved("member_disagrees")

    @covers("member_diverged", "state_replaced")
    def test_diverged_member_that_cannot_store_a_new_state(self):
        wrong, _ = self.start_three()
        self.falsify(wrong, "x")
        with contextlib.ExitStack() as repair:
            run("chattr", "+i", f"{wrong.dir}/state")
            repair.callback(run, "chattr", "-i", f"{wrong.dir}/state")
            wrong.start()
            self.configure({"user.compared": "yes"})
            self.expect_open("member_diverged")
        self.expect_resolved("member_diverged")
        self.expect_open("state_replaced")
        self.acknowledge("state_replaced")
        self.expect_resolved("state_replaced")

    @covers("raft_log_damaged")
    def test_member_with_a_damaged_log(self):
        member, _ = self.start_three()
        member.kill()
        flip_log_bit(member)
        self.cluster.restart(member)
        member.wait_for_quorum()
        self.expect_open("raft_log_damaged")
        self.acknowledge("raft_log_damaged")
        self.expect_resolved("raft_log_damaged")


class Instability(MemberProblemTest):
    @covers("member_unstable")
    def test_member_that_keeps_stalling(self):
        member, _ = self.start_three()
        while not self.problems("member_unstable"):
            member.process.send_signal(signal.SIGSTOP)
            time.sleep(4)
            member.process.send_signal(signal.SIGCONT)
            member.wait_for_quorum()
        self.expect_open("member_unstable")
        self.expect_resolved("member_unstable", deadline_s=700)
