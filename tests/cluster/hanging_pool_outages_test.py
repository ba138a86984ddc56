"""A pool that hangs keeps no other pool's instances from being fenced, placed, evacuated, restored or shut down."""
import signal
import time
import unittest

from hosts import run
from loopback import wait_for
from protected import PROTECTED, ProtectedCluster
from stalled_storage_test import POOLS, stalled

IN_SLOW_POOL = {"root": {"type": "disk", "path": "/", "pool": "slow"}}


class WithSlowPool(ProtectedCluster):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        for member in cls.cluster.members:
            cls.api.done("POST", f"{POOLS}?target={member.name}", {"name": "slow", "driver": "dir"})
        cls.api.done("POST", POOLS, {"name": "slow", "driver": "dir"})

    def hanging_on(self, name):
        member = self.member(name)
        return stalled(f"{member.dir}/storage-pools/slow", member.prefix)


class Fencing(WithSlowPool):
    def test_guard_kills_protected_instances_while_the_pool_of_a_stopped_one_hangs(self):
        member = self.member("n3")
        self.launch("stopped", "n3", PROTECTED, devices=IN_SLOW_POOL)
        self.launch("db", "n3", PROTECTED)
        for name in ("stopped", "db"):
            self.wait_protected(name)
        self.act("stopped", "stop", force=True)
        init = self.api.get("/1.0/instances/db/state").metadata["pid"]
        self.assertTrue(is_alive(member, init))
        with self.hanging_on("n3"):
            run("ip", "link", "set", member.link, "down")
            self.wait_runs_elsewhere("db", "n3")
            self.assertFalse(is_alive(member, init))


class LateAnswer(WithSlowPool):
    threshold_s = 8

    def test_guard_spares_an_instance_that_lost_its_protection_while_a_pool_hung(self):
        member = self.member("n3")
        self.launch("stalled", "n3", PROTECTED, devices=IN_SLOW_POOL)
        for name in ("web", "db"):
            self.launch(name, "n3", PROTECTED)

        def init_of(name):
            return (self.api.get(f"/1.0/instances/{name}/state").metadata or {}).get("pid", 0)

        def expire_lease(victim):
            others = [self.member(name).process for name in ("n1", "n2")]
            for process in others:
                process.send_signal(signal.SIGSTOP)
            try:
                wait_for(lambda: not is_alive(member, victim), 60)
                time.sleep(1)  # for further rounds of the guard
            finally:
                for process in others:
                    process.send_signal(signal.SIGCONT)
        for name in ("stalled", "web", "db"):
            self.wait_protected(name)
        first = {name: init_of(name) for name in ("web", "db")}
        with self.hanging_on("n3"):
            expire_lease(first["web"])
            wait_for(lambda: all(init_of(name) not in (0, pid) for name, pid in first.items()), 120)
            self.api.done("PATCH", "/1.0/instances/web", {"config": dict.fromkeys(PROTECTED, "")})
        wait_for(lambda: "volatile.healing.guarded" not in self.shown("web")["config"], 60)
        time.sleep(2)  # until the daemon has taken the instance off the guard's list
        web = init_of("web")
        expire_lease(init_of("db"))
        self.assertTrue(is_alive(member, web))


class PlannedWork(WithSlowPool):
    threshold_s = 0

    def test_placement_evacuation_and_shutdown_reach_the_instances_of_other_pools(self):
        member = self.member("n2")
        stuck = [f"stuck{n}" for n in range(5)]
        for name in stuck:
            self.launch(name, "n2", devices=IN_SLOW_POOL)
        self.launch("moving", "n2")
        with self.hanging_on("n2"):
            wait_for(lambda: "does not answer" in member.muster("status").stdout)
            self.api.done("POST", "/1.0/cluster/groups", {"name": "only-n2", "members": ["n2"]})
            self.api.done("POST", "/1.0/profiles", {"name": "slow", "devices": IN_SLOW_POOL})
            explain = ("explain", "--dry-run", "--image=tiny", "--profile=slow")  # the scheduler hears of the pool up to two seconds later
            wait_for(lambda: "its storage pool is not available" in self.cluster[0].muster(*explain).stdout, 30, 0.5)
            empty = {"name": "new", "source": {"type": "none"}, "devices": IN_SLOW_POOL}
            self.assertIn("its storage pool is not available", self.error_of("POST", "/1.0/instances?target=@only-n2", empty))

            refused = self.change_member("n2", "evacuate", "migrate")
            for name in stuck:
                self.assertIn(f'{name}: its storage pool "slow" does not answer', refused)
            self.wait_runs_elsewhere("moving", "n2")

            self.launch("staying", "n2")
            init = self.api.get("/1.0/instances/staying/state").metadata["pid"]
            shutdown = member.muster("shutdown", timeout=120)
            self.assertNotEqual(shutdown.returncode, 0)
            self.assertIn('stuck0: its storage pool "slow" does not answer', shutdown.stderr)
            self.assertFalse(is_alive(member, init))


class Restore(WithSlowPool):
    threshold_s = 0

    def test_restore_skips_the_instances_of_a_pool_that_hangs_and_a_later_restore_finishes(self):
        self.launch("local", "n2", {"cluster.evacuate": "stop"}, devices=IN_SLOW_POOL)
        self.launch("away", "n2", {"cluster.evacuate": "migrate"}, devices=IN_SLOW_POOL)
        self.launch("healthy", "n2", {"cluster.evacuate": "migrate"})
        self.assertEqual(self.change_member("n2", "evacuate"), "")
        away = self.where("away")
        with self.hanging_on("n2"):
            refused = self.change_member("n2", "restore")
            for name in ("local", "away"):
                self.assertRegex(refused, f'{name}: [^;]*its storage pool "slow" does not answer on n2')
            self.assertEqual((self.where("healthy"), self.where("away")), (("n2", "Running"), away))
        wait_for(lambda: "does not answer" not in self.member("n2").muster("status").stdout)
        with self.hanging_on(away[0]):
            self.assertIn(f'away: its storage pool "slow" does not answer on {away[0]}', self.change_member("n2", "restore"))
        wait_for(lambda: "does not answer" not in self.member("n2").muster("status").stdout)
        self.assertEqual(self.change_member("n2", "restore"), "")
        self.assertEqual({self.where(name) for name in ("local", "away", "healthy")}, {("n2", "Running")})


def is_alive(member, pid):
    try:
        with open(f"{member.root}/proc/{pid}/stat") as status:
            return status.read().rsplit(")", 1)[1].split()[0] != "Z"
    except OSError:
        return False


if __name__ == "__main__":
    unittest.main()
