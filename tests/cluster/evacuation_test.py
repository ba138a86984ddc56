"""Members go out of service and come back: their containers run elsewhere meanwhile, whoever dies on the way."""
import contextlib
import glob
import http.client
import os
import signal
import unittest

from clients import run_in
from lives import Watch, running
from loopback import wait_for
from on_three import WithImage

MANY = int(os.environ.get("EVACUATION_COUNT", "6"))


class Evacuation(WithImage):
    def setUp(self):
        self.unix = self.cluster[2].unix(60)

    def launch(self, name, target, start=True, **config):
        self.unix.done("POST", f"/1.0/instances?target={target}", {
            "name": name, "start": start, "source": {"type": "image", "alias": "tiny"},
            "config": {"boot.host_shutdown_timeout": "1", **config}})
        self.addCleanup(self.drop, name)

    def drop(self, name):
        if self.shown(name)[1] != "Stopped":
            self.unix.done("PUT", f"/1.0/instances/{name}/state", {"action": "stop", "force": True})
        self.unix.done("DELETE", f"/1.0/instances/{name}")

    def shown(self, name):
        found = self.unix.get(f"/1.0/instances/{name}").metadata
        return found["location"], found["status"]

    def containers_of(self, member):
        """Folders of those that are there, and of those that have gone and are not cleared away yet."""
        return glob.glob(os.path.join(member.dir, "containers/i*[0-9]"))

    def turn(self, member, action, mode=""):
        return self.unix.done("POST", f"/1.0/cluster/members/{member}/state", {"action": action, "mode": mode})

    def status_of(self, member):
        return self.unix.get(f"/1.0/cluster/members/{member}").metadata["status"]

    def test_containers_run_elsewhere_and_come_back(self):
        self.launch("c1", "n1")
        self.launch("c2", "n1", **{"cluster.evacuate": "stop"})
        self.launch("c3", "n1", start=False)
        self.launch("c4", "n2")
        run_in(self.unix, "c1", "sh", "-c", "echo kept > /root/f")
        ended = self.turn("n1", "evacuate")
        self.assertEqual(ended["metadata"], {"evacuation_progress": "2 moved, 1 stopped: c2"})
        self.assertEqual(self.status_of("n1"), "Evacuated")
        (place, status), here = self.shown("c1"), self.shown("c2")
        self.assertEqual((place != "n1", status, here), (True, "Running", ("n1", "Stopped")))
        self.assertEqual(run_in(self.unix, "c1", "cat", "/root/f"), (0, "kept\n"))
        place, status = self.shown("c3")
        self.assertEqual((place != "n1", status, self.shown("c4")), (True, "Stopped", ("n2", "Running")))
        for method, path, body in (("PUT", "/1.0/instances/c2/state", {"action": "start"}),
                                   ("POST", "/1.0/instances?target=n1", {"name": "c5", "source": {"type": "image", "alias": "tiny"}})):
            self.assertEqual(self.unix.ask(method, path, body).status, 403)
        again = self.unix.ask("POST", "/1.0/cluster/members/n1/state", {"action": "evacuate"})
        self.assertEqual((again.status, again.json["error"]), (400, "Cluster member is already evacuated"))
        # Out of service it leads nobody, and votes only if nobody else can.
        wait_for(lambda: "database-leader" not in self.unix.get("/1.0/cluster/members/n1").metadata["roles"])
        self.turn("n1", "restore")
        self.assertEqual(self.status_of("n1"), "Online")
        self.assertEqual([self.shown(c) for c in ("c1", "c2", "c3", "c4")],
                         [("n1", "Running"), ("n1", "Running"), ("n1", "Stopped"), ("n2", "Running")])
        config = self.unix.get("/1.0/instances/c1").metadata["config"]
        self.assertEqual([key for key in config if key.startswith("volatile.evacuate")], [])
        wait_for(lambda: [len(self.containers_of(m)) for m in self.cluster.members] == [3, 1, 0])

    def test_instance_stopped_by_an_evacuation_stays_stopped_after_a_users_stop_or_move(self):
        for name in ("stopped", "moved"):
            self.launch(name, "n1", **{"cluster.evacuate": "stop"})
        self.turn("n1", "evacuate")
        self.unix.done("PUT", "/1.0/instances/stopped/state", {"action": "stop"})
        self.unix.done("POST", "/1.0/instances/moved?target=n2", {"migration": True})
        for member, action in (("n1", "restore"), ("n2", "evacuate"), ("n2", "restore")):
            self.turn(member, action)
        self.assertEqual([self.shown("stopped"), self.shown("moved")], [("n1", "Stopped"), ("n2", "Stopped")])

    def warnings_of(self, name):
        return [w["last_message"] for w in self.unix.get("/1.0/warnings?recursion=1").metadata
                if w["status"] != "resolved" and w["entity_url"].startswith(f"/1.0/instances/{name}")]

    def test_what_cannot_move_waits_here(self):
        """What is on this server keeps it; what is ephemeral moves, or stops, and is there afterwards."""
        self.launch("c1", "n1")
        self.unix.done("POST", "/1.0/storage-pools/default/volumes/custom?target=n1", {"name": "own"})
        self.addCleanup(self.unix.done, "DELETE", "/1.0/storage-pools/default/volumes/custom/own?target=n1")
        devices = {"own": {"type": "disk", "pool": "default", "source": "own", "path": "/own"}}
        for name, more in (("c2", {"devices": devices}), ("c3", {"ephemeral": True}),
                           ("c4", {"ephemeral": True, "config": {"cluster.evacuate": "stop"}})):
            self.unix.done("POST", "/1.0/instances?target=n1", {"name": name, "start": True, "source": {"type": "image", "alias": "tiny"}, **more})
        self.addCleanup(self.drop, "c2")
        self.turn("n1", "evacuate")
        names = ("c1", "c2", "c3", "c4")
        self.assertEqual([(place == "n1", status) for place, status in map(self.shown, names)],
                         [(False, "Running"), (True, "Stopped"), (False, "Running"), (True, "Stopped")])
        self.assertEqual(self.warnings_of("c2"), ['c2: its device "own" is on this server'])
        self.turn("n1", "restore")
        self.assertEqual([self.shown(c) for c in names], [("n1", "Running")] * 4)
        self.assertEqual(self.warnings_of("c2"), [])
        for name in ("c3", "c4"):
            self.unix.done("PUT", f"/1.0/instances/{name}/state", {"action": "stop", "force": True})
            self.assertEqual(self.unix.get(f"/1.0/instances/{name}").status, 404)

    def test_who_finds_no_place_is_named_and_stays_in_its_group(self):
        self.unix.done("POST", "/1.0/cluster/groups", {"name": "gpu", "members": ["n1", "n2"]})
        self.addCleanup(self.unix.done, "DELETE", "/1.0/cluster/groups/gpu")
        self.addCleanup(self.unix.done, "PUT", "/1.0/cluster/groups/gpu", {"members": []})
        self.unix.done("POST", "/1.0/instances?target=@gpu", {"name": "c1", "start": True, "source": {"type": "image", "alias": "tiny"}})
        self.addCleanup(self.drop, "c1")
        first = self.shown("c1")[0]
        second = {"n1": "n2", "n2": "n1"}[first]
        self.turn(first, "evacuate")
        self.assertEqual(self.shown("c1"), (second, "Running"))
        asked = self.unix.ask("POST", f"/1.0/cluster/members/{second}/state", {"action": "evacuate"})
        ended = self.unix.get(asked.json["operation"] + "/wait?timeout=60")
        self.assertIn("stopped there until it is restored, as no other member could take them: default/c1: ", ended.json["error"])
        self.assertEqual((self.shown("c1"), self.status_of(second)), ((second, "Stopped"), "Evacuated"))
        for member in (second, first):
            self.turn(member, "restore")
        self.assertEqual(self.shown("c1"), (first, "Running"))

    def test_who_dies_on_the_way_goes_on_when_it_is_back(self):
        for name in ("c1", "c2", "c3"):
            self.launch(name, "n1")
        member = self.cluster[0]
        member.kill(signal.SIGTERM)
        member.start(env={"MUSTER_TEST_FAULT": "move.before_record:2"}).wait_ready()
        with contextlib.suppress(AssertionError, OSError, http.client.HTTPException):
            self.turn("n1", "evacuate")
        member.process.wait(30)
        self.assertEqual(self.status_of("n1"), "Evacuating")
        self.cluster.restart(member)
        wait_for(lambda: self.status_of("n1") == "Evacuated", 60)
        self.assertEqual([(place != "n1", status) for place, status in map(self.shown, ("c1", "c2", "c3"))],
                         [(True, "Running")] * 3)
        self.turn("n1", "restore")
        self.assertEqual([self.shown(c) for c in ("c1", "c2", "c3")], [("n1", "Running")] * 3)
        # What came for an instance that went elsewhere in the end goes after a while.
        for m in self.cluster.members[1:]:
            for left in glob.glob(os.path.join(m.dir, "containers/i*[0-9]")):
                os.utime(left, (0, 0))
            wait_for(lambda m=m: not self.containers_of(m))

    def test_none_is_lost_or_runs_twice_when_the_leader_dies_too(self):
        names = [f"m{i}" for i in range(MANY)]
        for name in names:
            self.launch(name, "n1")
        with Watch(self.cluster.members) as watch:
            self.unix.ask("POST", "/1.0/cluster/members/n1/state", {"action": "evacuate"})
            wait_for(lambda: len(running(self.cluster.members[1:])) >= MANY // 3, 60)
            leader = self.cluster.leader()
            lost = [self.cluster[0]] if leader is self.cluster[0] else [self.cluster[0], leader]
            for m in lost:
                m.kill()
            for m in lost:
                self.cluster.restart(m)
            self.unix = self.cluster[2].unix(60)  # it may have been one of them
            wait_for(lambda: self.status_of("n1") == "Evacuated", 120)
            found = [self.shown(name) for name in names]
            self.assertEqual([(place != "n1", status) for place, status in found], [(True, "Running")] * MANY)
            wait_for(lambda: len(running(self.cluster.members)) == MANY)
        self.assertEqual(watch.twice, set())
        self.turn("n1", "restore")


if __name__ == "__main__":
    unittest.main()
