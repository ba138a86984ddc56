"""Containers of a member that is lost are made anew elsewhere, and never run twice. HEALING_ROUNDS: how often; HEALING_SECONDS: the threshold."""
import os
import re
import signal
import statistics
import subprocess
import time
import unittest

from clients import run_in
from hosts import Hosts, HostWithClock, run
from lives import Watch, running
from loopback import upload_image, wait_for

ROUNDS = int(os.environ.get("HEALING_ROUNDS", "1"))
SECONDS = int(os.environ.get("HEALING_SECONDS", "5"))


class Healing(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.cluster = Hosts(3, host_type=HostWithClock)
        cls.cluster.wait_voters(3)
        unix = cls.cluster[0].unix(60)
        unix.done("PATCH", "/1.0", {"config": {"cluster.healing_threshold": str(SECONDS)}})

    @classmethod
    def tearDownClass(cls):
        cls.cluster.__exit__(None, None, None)

    def setUp(self):
        self.unix = self.cluster[2].unix(60)
        self.generation = 1

    def launch(self, name, target, **config):
        self.unix.done("POST", f"/1.0/instances?target={target}", {
            "name": name, "start": True, "source": {"type": "image", "alias": "tiny"}, "config": config})
        self.addCleanup(self.drop, name)

    def drop(self, name):
        if self.shown(name)["status"] != "Stopped":
            self.unix.done("PUT", f"/1.0/instances/{name}/state", {"action": "stop", "force": True})
        self.unix.done("DELETE", f"/1.0/instances/{name}")

    def shown(self, name):
        return self.unix.get(f"/1.0/instances/{name}").metadata

    def is_guarded(self):
        """By its owner of now: each round has given it two new ones."""
        return int(self.shown("c1")["config"].get("volatile.healing.guarded", 0)) >= self.generation

    def running(self):
        """Members on which c1 runs."""
        return [member for member, _ in running(self.cluster.members, self.c1)]

    def lose(self, member, how, back):
        """c1 runs on it, and is to run elsewhere; gives the seconds until then."""
        wait_for(self.is_guarded)
        self.generation += 2
        wait_for(lambda: self.running() == [member.name])
        begin, end, places = time.monotonic(), None, []
        how(member)
        while not places or places[-1] in ([], [member.name]):
            now = self.running()
            self.assertLessEqual(len(now), 1, "it runs twice")
            if not places or places[-1] != now:
                places.append(now)
                end = time.monotonic()
            self.assertLess(time.monotonic() - begin, 90, places)
        self.assertEqual(places[:2], [[member.name], []], "the old one ends first")
        wait_for(lambda: self.shown("c1")["status"] == "Running")
        back(member)
        wait_for(lambda: member.unix().get("/1.0/profiles?consistency=strict").status == 200)
        self.assertEqual(self.unix.get(f"/1.0/cluster/members/{member.name}").metadata["status"], "Evacuated")
        self.assertEqual(self.running(), places[-1])
        self.unix.done("POST", f"/1.0/cluster/members/{member.name}/state", {"action": "restore"})
        self.assertEqual((self.shown("c1")["location"], self.shown("c1")["status"]), (member.name, "Running"))
        return end - begin

    def tell(self, what, seconds):
        print(f"{what}: elsewhere after {statistics.median(seconds):.2f} s, at most {max(seconds):.2f} s, {len(seconds)} rounds")

    def guard_of(self, member):
        found = subprocess.run(["pgrep", "-f", f"container-guard {member.dir}$"], capture_output=True, text=True).stdout
        return int(found) if len(found.split()) == 1 else None  # a new guard has a parent for a moment

    def cut(self, member):
        run("ip", "link", "set", member.link, "down")

    def cut_after_the_guard_was_killed(self, member):
        before = self.guard_of(member)
        os.kill(before, signal.SIGKILL)
        wait_for(lambda: self.guard_of(member) not in (None, before))
        self.cut(member)

    def cut_with_a_clock(self, ahead_s):
        def how(member):
            member.clock.set_ahead(ahead_s)
            self.cut(member)
        return how

    def join_again(self, member):
        member.clock.set_ahead(0)
        run("ip", "link", "set", member.link, "up")

    def test_a_member_that_is_lost(self):
        self.launch("c1", "n2", **{"cluster.healing": "recreate"})
        self.launch("c2", "n2")
        self.c1 = os.readlink(os.path.join(self.cluster[1].dir, "containers/c1"))
        for what, how, back in (
                ("killed", lambda m: m.kill(), self.cluster.restart),
                ("stopped", lambda m: m.process.send_signal(signal.SIGSTOP), lambda m: m.process.send_signal(signal.SIGCONT)),
                ("cut off", self.cut, self.join_again),
                ("cut off, with a new guard", self.cut_after_the_guard_was_killed, self.join_again),
                ("cut off, an hour ahead", self.cut_with_a_clock(3600), self.join_again),
                ("cut off, an hour behind", self.cut_with_a_clock(-3600), self.join_again)):
            self.tell(what, [self.lose(self.cluster[1], how, back) for _ in range(ROUNDS)])
            self.assertEqual(self.shown("c2")["location"], "n2")

    def test_the_leader_that_is_lost(self):
        self.launch("c1", "n1", **{"cluster.healing": "recreate"})
        self.c1 = os.readlink(os.path.join(self.cluster[0].dir, "containers/c1"))
        self.tell("leader killed", [self.lose(self.cluster[0], lambda m: m.kill(), self.cluster.restart) for _ in range(ROUNDS)])

    def turn(self, action: str, mode: str = "") -> None:
        self.unix.done("POST", "/1.0/cluster/members/n2/state", {"action": action, "mode": mode})

    def begin_healable(self, name: str, **config: str) -> None:
        self.launch(name, "n2", **{"cluster.healing": "recreate", **config})
        wait_for(lambda: "volatile.healing.guarded" in self.shown(name)["config"])

    def heal(self, name: str) -> None:
        self.cluster[1].kill()
        wait_for(lambda: (self.shown(name)["location"] != "n2", self.shown(name)["status"]) == (True, "Running"), 40)

    def test_who_was_evacuated_on_purpose_is_not_taken_back(self) -> None:
        self.begin_healable("e1", **{"boot.autostart": "true"})
        self.turn("evacuate", "stop")
        self.cluster[1].kill(signal.SIGTERM)
        self.cluster.restart(self.cluster[1])
        self.unix.done("POST", "/1.0/instances/e1?target=n3", {"name": "e1", "migration": True})
        self.assertEqual(self.unix.get("/1.0/cluster/members/n2").metadata["status"], "Evacuated")
        self.assertEqual((self.shown("e1")["location"], self.shown("e1")["status"]), ("n3", "Stopped"))
        self.turn("restore")

    def test_what_was_made_anew_comes_home_whatever_is_wished_by_then(self) -> None:
        self.begin_healable("h1")
        self.heal("h1")
        self.unix.done("PATCH", "/1.0/instances/h1", {"config": {"cluster.healing": ""}})
        self.cluster.restart(self.cluster[1])
        self.turn("restore")
        self.assertEqual((self.shown("h1")["location"], self.shown("h1")["status"]), ("n2", "Running"))

    def test_what_is_made_anew_has_nothing_of_a_move_that_was_cut_short(self) -> None:
        member = self.cluster[1]
        self.unix.done("PATCH", "/1.0/cluster/members/n1", {"config": {"scheduler.instance": "manual"}})
        self.addCleanup(self.unix.done, "PATCH", "/1.0/cluster/members/n1", {"config": {"scheduler.instance": ""}})
        member.kill(signal.SIGTERM)
        member.start(env={"MUSTER_TEST_FAULT": "move.before_record"}).wait_ready()
        self.begin_healable("a1")
        run_in(self.unix, "a1", "sh", "-c", "echo old > /mark")
        self.unix.done("PUT", "/1.0/instances/a1/state", {"action": "stop", "force": True})
        self.unix.ask("POST", "/1.0/instances/a1?target=n3", {"name": "a1", "migration": True})
        member.process.wait(30)
        self.cluster.restart(member)
        before = int(self.shown("a1")["config"]["volatile.healing.guarded"])
        self.unix.done("PUT", "/1.0/instances/a1/state", {"action": "start"})
        wait_for(lambda: int(self.shown("a1")["config"]["volatile.healing.guarded"]) >= before)
        time.sleep(1)  # its guard is told of it by then
        self.heal("a1")
        self.assertNotEqual(run_in(self.unix, "a1", "cat", "/mark")[0], 0)
        self.cluster.restart(member)
        self.turn("restore")

    def test_a_member_that_is_back_in_the_middle_keeps_the_rest(self):
        member = self.cluster[1]
        names = [f"m{n}" for n in range(5)]
        for name in names:
            self.launch(name, "n2", **{"cluster.healing": "recreate"})
        wait_for(lambda: all("volatile.healing.guarded" in self.shown(name)["config"] for name in names))
        with Watch(self.cluster.members) as watch:
            member.process.send_signal(signal.SIGSTOP)
            wait_for(lambda: [on for on, _ in running(self.cluster.members) if on != "n2"])
            member.process.send_signal(signal.SIGCONT)
            wait_for(lambda: len(running(self.cluster.members)) == len(names))
            wait_for(lambda: all(self.shown(name)["status"] == "Running" for name in names))
        self.assertEqual(watch.twice, set())
        wait_for(lambda: member.unix().get("/1.0/profiles?consistency=strict").status == 200)
        if self.unix.get("/1.0/cluster/members/n2").metadata["status"] == "Evacuated":
            self.unix.done("POST", "/1.0/cluster/members/n2/state", {"action": "restore"})

    def test_what_cannot_be_made_anew_stays_with_its_files(self):
        """Its image is gone, or it is stopped and has nothing to gain."""
        member = self.cluster[1]
        lost = upload_image(self.unix, self.cluster.folder, "lost", "2")
        for name, alias in (("c1", "tiny"), ("c2", "lost"), ("c3", "tiny")):
            self.unix.done("POST", "/1.0/instances?target=n2", {"name": name, "start": True, "source": {"type": "image", "alias": alias}})
            self.addCleanup(self.drop, name)
        self.unix.done("DELETE", f"/1.0/images/{lost}")
        for name in ("c1", "c2", "c3"):
            self.unix.done("PATCH", f"/1.0/instances/{name}", {"config": {"cluster.healing": "recreate"}})
        self.unix.done("PUT", "/1.0/instances/c3/state", {"action": "stop", "force": True})
        wait_for(lambda: "volatile.healing.guarded" in self.shown("c1")["config"])
        member.kill()
        wait_for(lambda: self.shown("c1")["location"] != "n2" and self.shown("c1")["status"] == "Running")
        self.assertEqual([self.shown(name)["location"] for name in ("c2", "c3")], ["n2", "n2"])
        self.cluster.restart(member)
        self.unix.done("POST", "/1.0/cluster/members/n2/state", {"action": "restore"})
        self.unix.done("PUT", "/1.0/instances/c3/state", {"action": "start"})
        wait_for(lambda: [self.shown(name)["status"] for name in ("c1", "c2", "c3")] == ["Running"] * 3)

    def test_a_planned_shutdown_is_no_loss(self):
        """However long its containers take to end."""
        member = self.cluster[1]
        self.launch("c1", "n2", **{"cluster.healing": "recreate"})
        self.assertEqual(run_in(self.unix, "c1", "sh", "-c", f"echo '::shutdown:/bin/sleep {SECONDS}' >> /etc/inittab")[0], 0)
        self.unix.done("PUT", "/1.0/instances/c1/state", {"action": "restart", "force": True})
        wait_for(lambda: "volatile.healing.guarded" in self.shown("c1")["config"])
        self.assertEqual(member.muster("shutdown", timeout=60).returncode, 0)
        member.process.wait(20)
        ended = time.monotonic()
        wait_for(lambda: self.assertEqual(self.shown("c1")["location"], "n2") or time.monotonic() > ended + SECONDS + 2)
        self.cluster.restart(member)
        self.assertEqual(self.unix.get("/1.0/cluster/members/n2").metadata["status"], "Online")
        wait_for(lambda: self.shown("c1")["status"] == "Running")

    def test_clocks_that_jump_lose_nobody(self):
        self.launch("c1", "n2", **{"cluster.healing": "recreate"})
        self.c1 = os.readlink(os.path.join(self.cluster[1].dir, "containers/c1"))
        wait_for(self.is_guarded)
        for hours in ((1, -1, 0), (-1, 0, 1), (0, 0, 0)):
            for member, ahead in zip(self.cluster.members, hours):
                member.clock.set_ahead(3600 * ahead)
            end = time.monotonic() + SECONDS + 1  # as long as it would take to lose one
            wait_for(lambda: self.assertEqual(self.running(), ["n2"]) or time.monotonic() > end, SECONDS + 5)

    def test_a_member_that_has_stopped_is_not_lost(self):
        """Its containers run on until it is back."""
        member = self.cluster[1]
        self.launch("c1", "n2", **{"cluster.healing": "recreate"})
        self.c1 = os.readlink(os.path.join(member.dir, "containers/c1"))
        wait_for(self.is_guarded)
        member.kill(signal.SIGTERM)
        wait_for(lambda: self.guard_of(member) is None)

        def silent_s():
            text = self.unix.get("/1.0/metrics").body.decode()
            return float(re.search(r'muster_member_silent_seconds{member="n2"} (\S+)', text)[1])
        wait_for(lambda: silent_s() > SECONDS + 2)
        self.assertEqual(self.running(), ["n2"])
        self.cluster.restart(member)
        self.assertEqual(self.running(), ["n2"])


if __name__ == "__main__":
    unittest.main()
