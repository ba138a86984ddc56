"""Instances go to other members: whole, once, and whatever breaks, they are on one of the two."""
import glob
import os
import signal
import subprocess
import unittest

from clients import run_in
from loopback import upload_image, wait_for
from on_three import WithImage

# What an upper layer can hold: owners, modes, hard links, capabilities, holes, what is gone from the image, a folder in
# the place of one of the image.
FILL = """mkdir /srv; echo kept > /srv/f; chown 33:44 /srv/f; chmod 4750 /srv/f; ln /srv/f /srv/g; ln -s /nowhere /srv/l;
mkfifo /srv/p; rm -r /etc/network 2>/dev/null; rm /etc/passwd; mkdir /etc/passwd; echo x > '/srv/a b'"""
LOOK = """cat /srv/g; stat -c '%u %g %a %h' /srv/f; readlink /srv/l; test -p /srv/p && test -d /etc/passwd && echo as it was"""
SEEN = "kept\n33 44 4750 2\n/nowhere\nas it was\n"


class Travel(WithImage):
    def setUp(self):
        self.unix = self.cluster[0].unix(60)

    def launch(self, name, target):
        self.unix.done("POST", f"/1.0/instances?target={target}",
                       {"name": name, "start": True, "source": {"type": "image", "alias": "tiny"}})
        self.addCleanup(self.drop, name)

    def drop(self, name):
        if self.unix.get(f"/1.0/instances/{name}").status == 404:
            return
        if self.shown(name)["status"] != "Stopped":
            self.power(name, "stop")
        self.unix.done("DELETE", f"/1.0/instances/{name}")

    def power(self, name, action):
        self.unix.done("PUT", f"/1.0/instances/{name}/state", {"action": action, "force": True})

    def move(self, name, target, **more):
        return self.unix.done("POST", f"/1.0/instances/{name}?target={target}", {"migration": True, **more})

    def shown(self, name):
        return self.unix.get(f"/1.0/instances/{name}").metadata

    def places(self):
        """By member: its folders of containers."""
        return {m.name: [os.path.basename(p) for p in glob.glob(os.path.join(m.dir, "containers/i*"))]
                for m in self.cluster.members}

    def test_it_comes_whole_with_its_snapshots_and_back(self):
        self.launch("c1", "n1")
        self.assertEqual(run_in(self.unix, "c1", "sh", "-c", FILL)[0], 0)
        self.unix.done("POST", "/1.0/instances/c1/snapshots", {"name": "s1"})
        run_in(self.unix, "c1", "sh", "-c", "echo later > /srv/later")
        answer = self.unix.ask("POST", "/1.0/instances/c1?target=n2", {"migration": True})
        self.assertEqual((answer.status, answer.json["error"]), (400, "Instance must be stopped to be moved statelessly"))
        self.power("c1", "stop")
        before = self.shown("c1")["config"]
        for target in ("n2", "n3", "n1", "n2"):
            self.move("c1", target)
            now = self.shown("c1")
            before["volatile.placement"] = f"{target}: asked for by name"
            self.assertEqual((now["location"], now["status"], now["config"]), (target, "Stopped", before))
            self.power("c1", "start")
            self.assertEqual(run_in(self.unix, "c1", "sh", "-c", LOOK + "; cat /srv/later"), (0, SEEN + "later\n"))
            self.power("c1", "stop")
        self.unix.done("PUT", "/1.0/instances/c1", {"restore": "s1"})
        self.power("c1", "start")
        self.assertEqual(run_in(self.unix, "c1", "sh", "-c", LOOK + "; ls /srv/later"), (1, SEEN))
        wait_for(lambda: [len(there) for there in self.places().values()] == [0, 1, 0])

    def test_files_go_on_where_a_connection_has_broken_off(self):
        """Not from the beginning: what had come is not sent again."""
        self.launch("c1", "n1")
        run_in(self.unix, "c1", "sh", "-c", "dd if=/dev/urandom of=/f bs=1M count=30; md5sum /f > /sum")
        self.power("c1", "stop")
        pool = "/1.0/storage-pools/default"
        self.unix.done("PATCH", pool, {"config": {"rsync.bwlimit": "10M"}})
        self.addCleanup(self.unix.done, "PATCH", pool, {"config": {"rsync.bwlimit": ""}})
        target = self.cluster[1]
        seen = [0]

        def has_come(least):
            seen.append(self.arrived(target))
            self.assertGreaterEqual(seen[-1], seen[-2])
            return seen[-1] > least
        begun = self.unix.ask("POST", "/1.0/instances/c1?target=n2", {"migration": True}).json["operation"]
        for _ in range(3):
            least = seen[-1] + (5 << 20)
            wait_for(lambda: has_come(least))
            cut = subprocess.run(["ss", "-K", "dst", "127.0.0.1", f"dport = :{target.port}"], capture_output=True, text=True, check=True)
            self.assertIn(f":{target.port}", cut.stdout)
        self.assertEqual(self.unix.get(f"{begun}/wait?timeout=60").metadata["status"], "Success")
        self.power("c1", "start")
        self.assertEqual(run_in(self.unix, "c1", "sh", "-c", "md5sum /f | cmp - /sum")[0], 0)

    def test_of_two_who_move_it_one_is_refused(self):
        """The second does not clear away what the first has brought there."""
        self.launch("c1", "n1")
        run_in(self.unix, "c1", "sh", "-c", FILL)
        self.power("c1", "stop")
        begun = [self.unix.ask("POST", "/1.0/instances/c1?target=n2", {"migration": True}).json["operation"] for _ in range(4)]
        ends = [self.unix.get(f"{one}/wait?timeout=60") for one in begun if one]
        self.assertEqual([end.status for end in ends].count(200), 1, ends)
        self.power("c1", "start")
        self.assertEqual((self.shown("c1")["location"], run_in(self.unix, "c1", "sh", "-c", LOOK)), ("n2", (0, SEEN)))

    def begin(self, method, path, body):
        """An operation that is waited for later."""
        return self.unix.ask(method, path, body).json["operation"]

    def ended(self, operation):
        """Whether it was done, or refused."""
        return self.unix.get(f"{operation}/wait?timeout=60").status == 200

    def files_of(self, name):
        return len(self.unix.get(f"/1.0/instances/{name}/files?path=/many").metadata)

    def test_what_comes_between_two_orders_loses_nothing(self):
        """Each works on the files that are there when its turn has come."""
        many = 4000  # so that a copy takes as long as it takes to ask for something else
        self.launch("c1", "n1")
        run_in(self.unix, "c1", "sh", "-c", f"mkdir /many; i=0; while [ $i -lt {many} ]; do echo >/many/$i; i=$((i+1)); done")
        self.power("c1", "stop")
        copy = {"type": "copy", "source": "c1"}
        self.unix.done("POST", "/1.0/instances?target=n1", {"name": "c2", "source": copy})
        self.addCleanup(self.drop, "c2")
        refresh = self.begin("POST", "/1.0/instances", {"name": "c2", "source": {**copy, "refresh": True}})
        move = self.begin("POST", "/1.0/instances/c2?target=n2", {"migration": True})
        self.assertTrue(self.ended(refresh))
        self.assertEqual((self.ended(move), self.shown("c2")["location"], self.files_of("c2")), (True, "n2", many))
        snapshot = self.begin("POST", "/1.0/instances/c1/snapshots", {"name": "s"})
        move = self.begin("POST", "/1.0/instances/c1?target=n2", {"migration": True})
        self.assertEqual((self.ended(snapshot), self.ended(move)), (True, True))
        restore = self.begin("PUT", "/1.0/instances/c1", {"restore": "s"})
        made = self.begin("POST", "/1.0/instances", {"name": "c3", "source": copy})
        again = self.begin("POST", "/1.0/instances", {"name": "c2", "source": {**copy, "refresh": True}})
        self.assertTrue(self.ended(restore))
        if self.ended(made):
            self.addCleanup(self.drop, "c3")
            self.assertEqual(self.files_of("c3"), many)
        self.ended(again)
        self.assertEqual((self.files_of("c1"), self.files_of("c2")), (many, many))

    def test_a_copy_is_nobody_else_s_while_it_is_made(self):
        self.launch("c1", "n1")
        run_in(self.unix, "c1", "sh", "-c", "mkdir /many; i=0; while [ $i -lt 4000 ]; do echo >/many/$i; i=$((i+1)); done")
        self.power("c1", "stop")
        made = self.begin("POST", "/1.0/instances", {"name": "c2", "source": {"type": "copy", "source": "c1"}})
        self.addCleanup(self.drop, "c2")
        renamed = self.unix.ask("POST", "/1.0/instances/c2", {"name": "c3", "migration": True})
        refused = renamed.status != 202 or not self.ended(renamed.json["operation"])
        self.assertEqual((refused, self.ended(made), self.files_of("c2")), (True, True, 4000))

    def test_it_stays_where_the_other_member_is_lost(self):
        self.unix.done("PATCH", "/1.0", {"config": {"cluster.offline_threshold": "11"}})
        self.addCleanup(self.unix.done, "PATCH", "/1.0", {"config": {"cluster.offline_threshold": ""}})
        self.launch("c1", "n1")
        run_in(self.unix, "c1", "sh", "-c", FILL)
        self.power("c1", "stop")
        target = self.cluster[1]
        self.addCleanup(self.cluster.restart, target)
        target.kill(signal.SIGTERM)
        target.start(env={"MUSTER_TEST_FAULT": "arrival.before_files"}).wait_ready()
        begun = wait_for(lambda: self.unix.ask("POST", "/1.0/instances/c1?target=n2", {"migration": True}).json["operation"])
        self.assertEqual(self.unix.get(f"{begun}/wait?timeout=30").json["error"], 'Cluster member "n2" is offline')
        self.power("c1", "start")
        self.assertEqual((self.shown("c1")["location"], run_in(self.unix, "c1", "sh", "-c", LOOK)), ("n1", (0, SEEN)))

    @staticmethod
    def arrived(member):
        """Bytes of what has come for c1 so far."""
        files = [os.path.join(top, name) for top, _, names in os.walk(os.path.join(member.dir, "containers")) for name in names]
        return sum(os.lstat(f).st_size for f in files if os.path.lexists(f) and os.path.basename(f) == "f")

    def break_at(self, member, point, path, body):
        """Asks for something that kills the member at that point; all are back then."""
        member.kill(signal.SIGTERM)
        member.start(env={"MUSTER_TEST_FAULT": point}).wait_ready()
        self.unix = self.cluster[2].unix(60)
        wait_for(lambda: self.unix.ask("POST", path, body).json["operation"])
        wait_for(lambda: member.process.poll() is not None)
        self.cluster.restart(member)
        wait_for(lambda: all(x["reachable"] for m in self.cluster.members for x in m.status()["members"]))

    def broken_move(self, name, where, point):
        """`name` goes from n1 to n2, and the member `where` is killed at `point`. Gives where it is when all are back."""
        self.launch(name, "n1")
        run_in(self.unix, name, "sh", "-c", FILL)
        self.power(name, "stop")
        self.break_at(self.cluster[where], point, f"/1.0/instances/{name}?target=n2", {"migration": True})
        wait_for(lambda: self.shown(name)["status"] == "Stopped")
        found = self.shown(name)["location"]
        if found == "n1":
            self.move(name, "n2")  # what was left by the first attempt is in nobody's way
        self.power(name, "start")
        self.assertEqual(run_in(self.unix, name, "sh", "-c", LOOK), (0, SEEN))
        return found

    def test_who_is_killed_on_the_way_leaves_it_on_one_of_the_two(self):
        steps = ((0, "move.before_record", "n1"), (0, "move.after_record", "n2"), (1, "arrival.before_files", "n1"),
                 (1, "arrival.after_files", "n1"), (1, "arrival.before_create", "n2"))
        for number, (where, point, found) in enumerate(steps):
            with self.subTest(point):
                self.assertEqual(self.broken_move(f"c{number}", where, point), found)
        wait_for(lambda: [len(there) for there in self.places().values()] == [0, len(steps), 0], 30)

    def test_copy_is_rolled_back_if_the_target_dies_before_it_confirms_the_files(self):
        self.launch("c1", "n1")
        self.power("c1", "stop")
        self.addCleanup(self.drop, "c2")
        self.break_at(self.cluster[1], "arrival.before_check", "/1.0/instances?target=n2", {"name": "c2", "source": {"type": "copy", "source": "c1"}})
        wait_for(lambda: self.unix.ask("GET", "/1.0/instances/c2").status == 404)
        # The target keeps unconfirmed files for a while, in case their record is still on its way.
        (unconfirmed,) = glob.glob(os.path.join(self.cluster[1].dir, "containers/i*"))
        os.utime(unconfirmed, (0, 0))
        wait_for(lambda: [len(there) for there in self.places().values()] == [1, 0, 0], 40)

    def test_a_copy_is_made_on_another_member(self):
        self.launch("c1", "n1")
        run_in(self.unix, "c1", "sh", "-c", FILL)
        self.unix.done("POST", "/1.0/instances/c1/snapshots", {"name": "s1"})
        for name, source, snapshots in (("c2", "c1", 1), ("c3", "c1/s1", 0)):
            self.addCleanup(self.drop, name)
            self.unix.done("POST", "/1.0/instances?target=n3", {
                "name": name, "start": True, "source": {"type": "copy", "source": source}})
            shown = self.unix.get(f"/1.0/instances/{name}?recursion=1").metadata
            self.assertEqual((shown["location"], shown["status"], len(shown["snapshots"] or [])), ("n3", "Running", snapshots))
            self.assertEqual(run_in(self.unix, name, "sh", "-c", LOOK), (0, SEEN))
        self.assertEqual(self.shown("c1")["status"], "Running")
        wait_for(lambda: [len(there) for there in self.places().values()] == [1, 0, 2])

    def refresh(self, name, source):
        return {"name": name, "source": {"type": "copy", "source": source, "refresh": True}}

    def test_a_copy_is_refreshed_from_another_member(self):
        """From one that runs; and it is the old one or the new one, whoever is killed on the way."""
        self.launch("c1", "n1")
        run_in(self.unix, "c1", "sh", "-c", FILL)
        self.addCleanup(self.drop, "c2")
        self.unix.done("POST", "/1.0/instances?target=n2", self.refresh("c2", "c1"))
        self.unix.done("PATCH", "/1.0/instances/c2", {"config": {"user.own": "yes"}})
        self.unix.done("POST", "/1.0/instances/c2/snapshots", {"name": "gone"})
        steps = ((1, "remake.before_record"), (1, "remake.after_record"), (0, "send.before_copy"), (None, ""))
        for number, (where, point) in enumerate(steps):
            with self.subTest(point):
                now = str(number)
                run_in(self.unix, "c1", "sh", "-c", f"echo {now} > /srv/now")
                self.unix.done("POST", "/1.0/instances/c1/snapshots", {"name": "s" + now})
                if where is None:
                    self.unix.done("POST", "/1.0/instances", self.refresh("c2", "c1"))
                else:
                    self.break_at(self.cluster[where], point, "/1.0/instances", self.refresh("c2", "c1"))
                is_new = point in ("", "remake.after_record")
                found = self.unix.get("/1.0/instances/c2?recursion=1").metadata
                expected = ["s0", "s1", "s2", "s3"][:number + 1] if is_new else ["gone"] if number == 0 else ["s0", "s1"]
                self.assertEqual(([s["name"] for s in found["snapshots"]], found["location"], found["config"]["user.own"]),
                                 (expected, "n2", "yes"))
                self.power("c2", "start")
                if is_new:
                    self.assertEqual(run_in(self.unix, "c2", "cat", "/srv/now"), (0, now + "\n"))
                self.assertEqual(run_in(self.unix, "c2", "sh", "-c", LOOK), (0, SEEN))
                self.power("c2", "stop")
        self.unix.done("PUT", "/1.0/instances/c2", {"restore": "s0"})
        self.power("c2", "start")
        self.assertEqual(run_in(self.unix, "c2", "cat", "/srv/now"), (0, "0\n"))
        self.power("c2", "stop")
        wait_for(lambda: self.trees() == [1 + 4, 1 + 4, 0], 60)

    def trees(self):
        """By member: how many folders with files of instances, their snapshots and what came for them."""
        count = lambda m, what: len(glob.glob(os.path.join(m.dir, "containers/i*", what)))
        return [sum(count(m, what) for what in ("tree-*", "upper", "snapshots/*", "arrived*")) for m in self.cluster.members]

    def test_a_copy_may_lie_in_another_pool(self):
        for where in ("?target=n1", "?target=n2", "?target=n3", ""):
            self.unix.done("POST", "/1.0/storage-pools" + where, {"name": "other", "driver": "dir"})
        self.addCleanup(self.unix.done, "DELETE", "/1.0/storage-pools/other")
        self.launch("c1", "n1")
        run_in(self.unix, "c1", "sh", "-c", FILL)
        for name, source, pool in (("c2", "c1", "other"), ("c3", "c2", "default")):
            self.addCleanup(self.drop, name)
            self.unix.done("POST", "/1.0/instances", {
                "name": name, "start": True, "source": {"type": "copy", "source": source},
                "devices": {"root": {"type": "disk", "path": "/", "pool": pool}}})
            self.assertEqual(run_in(self.unix, name, "sh", "-c", LOOK), (0, SEEN))
        self.power("c2", "stop")
        self.move("c2", "n3")
        self.power("c2", "start")
        self.assertEqual(run_in(self.unix, "c2", "sh", "-c", LOOK), (0, SEEN))

    def test_the_image_that_was_deleted_comes_along(self):
        self.unix.done("POST", "/1.0/instances?target=n1",
                       {"name": "c0", "source": {"type": "image", "alias": "tiny"}})
        self.addCleanup(self.drop, "c0")
        upload_image(self.unix, self.cluster.folder, alias="other", release="2")
        self.unix.done("POST", "/1.0/instances?target=n1",
                       {"name": "c1", "start": True, "source": {"type": "image", "alias": "other"}})
        self.addCleanup(self.drop, "c1")
        run_in(self.unix, "c1", "sh", "-c", FILL)
        self.power("c1", "stop")
        image = self.shown("c1")["config"]["volatile.base_image"]
        self.unix.done("DELETE", f"/1.0/images/{image}")
        self.move("c1", "n2")
        self.power("c1", "start")
        self.assertEqual(run_in(self.unix, "c1", "sh", "-c", LOOK), (0, SEEN))

    def test_what_holds_it_is_told(self):
        self.launch("c1", "n1")
        self.power("c1", "stop")
        for target, status, why in (
                ("n1", 400, "Requested target server is the same as current server"),
                ("n9", 404, "Cluster member \"n9\" not found")):
            answer = self.unix.ask("POST", f"/1.0/instances/c1?target={target}", {"migration": True})
            self.assertEqual((answer.status, answer.json["error"]), (status, why))
        self.unix.done("POST", "/1.0/instances/c1/backups", {"name": "b1"})
        answer = self.unix.ask("POST", "/1.0/instances/c1?target=n2", {"migration": True})
        self.assertEqual((answer.status, answer.json["error"]), (400, "Instances with backups cannot be moved"))


if __name__ == "__main__":
    unittest.main()
