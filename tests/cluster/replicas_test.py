"""Tests that the containers of a failed server restart on other members with their files. Needs root and btrfs."""
import os
import time
import unittest
from typing import Any

from clients import run_in
from hosts import Host, Hosts
from lives import running
from loopback import wait_for

POOLS = "/1.0/storage-pools"
HEALING_THRESHOLD_S = 4
REPLICATED = {"cluster.replicas": "1", "cluster.replicas.interval": "5s", "cluster.healing": "replica"}
# This script appends numbered lines to the root disk and the volume. It works inside /v, so that writes fail once init has unmounted the volume.
WRITER = """n=$(tail -n 1 /lines | cut -d' ' -f1)
[ ! -d /v ] || cd /v
while :; do
  n=$((n + 1))
  [ ! -d /v ] || echo $n >> lines || { n=$((n - 1)); usleep 20000; continue; }
  echo $n $(date +%s) >> /lines
  usleep 20000
done"""


class ReplicaCluster(unittest.TestCase):
    """Three members with the pool `fast`, and helpers for tests of replicas."""
    size = "400MiB"  # size of the pools
    disks = "btrfs"  # file system of the pools

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = Hosts(3)
        cls.cluster.wait_voters(3)
        cls.unix = cls.cluster[2].unix(60)
        pool = {"name": "fast", "driver": "btrfs" if cls.disks == "btrfs" else "dir"}
        for member in cls.cluster.members:
            config = {"size": cls.size} if cls.disks == "btrfs" else {"source": cls.make_disk(member)}
            cls.unix.done("POST", f"{POOLS}?target={member.name}", {**pool, "config": config})
        cls.unix.done("POST", POOLS, pool)
        cls.unix.done("PATCH", "/1.0", {"config": {"cluster.healing_threshold": str(HEALING_THRESHOLD_S), "cluster.offline_threshold": "10"}})

    @classmethod
    def make_disk(cls, member: Host) -> str:
        """Creates a disk for the member and returns an empty directory on it."""
        place = member.add_disk(f"{cls.cluster.folder}/disk-of-{member.name}", cls.disks, cls.size)
        os.mkdir(f"{place}/pool")
        return f"{place}/pool"

    @classmethod
    def tearDownClass(cls) -> None:
        cls.cluster.close()

    def launch(self, name: str, target: str, config: dict[str, str], volume: str = "",
               image: str = "tiny") -> None:
        """Launches a container, optionally with its own volume at /v."""
        devices = {"root": {"type": "disk", "path": "/", "pool": "fast"}}
        if volume:
            self.unix.done("POST", f"{POOLS}/fast/volumes/custom?target={target}", {"name": volume})
            devices["v"] = {"type": "disk", "path": "/v", "pool": "fast", "source": volume}
        self.unix.done("POST", f"/1.0/instances?target={target}", {
            "name": name, "start": True, "source": {"type": "image", "alias": image}, "devices": devices, "config": config})

    def shown(self, name: str) -> dict[str, Any]:
        return self.unix.get(f"/1.0/instances/{name}").metadata

    def replicas(self, name: str) -> list[dict[str, Any]]:
        return [r for r in self.unix.get("/internal/overview").metadata["replicas"] if r["name"] == name]

    def has_complete_replica(self, name: str) -> bool:
        now = self.replicas(name)
        return len(now) == 1 and now[0]["age_ms"] is not None

    def lines(self, name: str) -> list[list[int]]:
        return [[int(n) for n in line.split()] for line in run_in(self.unix, name, "cat", "/lines")[1].splitlines()]

    def check_volume(self, name: str) -> None:
        """Checks that the volume lacks no number. Each number is written to the volume before the root disk, so one may repeat where the writer resumed."""
        seen = [int(n) for n in run_in(self.unix, name, "cat", "/v/lines")[1].splitlines()]
        self.assertEqual({after - before for before, after in zip(seen, seen[1:])} - {0}, {1})
        self.assertGreaterEqual(seen[-1], self.lines(name)[-1][0] - 100)

    def start_writer(self, name: str) -> None:
        self.unix.done("POST", f"/1.0/instances/{name}/files?path=/writer", WRITER, headers={"X-Incus-type": "file"})
        run_in(self.unix, name, "sh", "-c", "echo 0 0 > /lines; echo '::respawn:/bin/sh /writer' >> /etc/inittab; echo old > /mark; "
               "dd if=/dev/urandom of=/noise bs=1M count=20")

    def limit(self, name: str) -> None:
        root = self.shown(name)["devices"]["root"]
        self.unix.done("PATCH", f"/1.0/instances/{name}", {"devices": {"root": {**root, "size": "40MiB"}}})

    def check_limit(self, name: str) -> None:
        """Checks that transferred data counts towards the size limit. Of the file systems in these tests, only btrfs enforces the limit."""
        filled = run_in(self.unix, name, "sh", "-c", "fallocate -l 30M /more; echo $?; rm /more")[1]
        self.assertEqual(filled, "1\n" if self.disks == "btrfs" else "0\n")

    def move(self, name: str, target: str) -> None:
        """Moves a running container and checks that all writes up to its stop arrive."""
        begun = self.unix.ask("POST", f"/1.0/instances/{name}?target={target}", {"name": name, "migration": True, "live": True})
        operation, seen = begun.json["operation"].split("?")[0], []
        while self.unix.get(operation).metadata["status"] == "Running":
            try:
                seen.append(self.lines(name)[-1])
            except (AssertionError, IndexError, TypeError):  # the instance is still moving
                continue
        ended = self.unix.get(operation + "/wait?timeout=60")
        self.assertEqual(ended.metadata["status"], "Success", ended)
        lines = self.lines(name)
        self.assertEqual([line for line in seen if line not in lines], [])


class Replicas(ReplicaCluster):
    def test_a_replica_from_before_its_instance_moved_away_and_back_is_not_listed_as_current(self) -> None:
        """Failover would not use such an outdated replica. The first sync after a move does not wait for the long sync interval."""
        self.launch("b1", "n2", {"cluster.replicas": "1", "cluster.replicas.interval": "1H"})
        self.addCleanup(self.unix.done, "DELETE", "/1.0/instances/b1")
        self.addCleanup(self.unix.done, "PUT", "/1.0/instances/b1/state", {"action": "stop", "force": True})
        wait_for(lambda: self.has_complete_replica("b1"))
        for target in ("n1" if self.replicas("b1")[0]["on"] == "n3" else "n3", "n2"):
            begun = time.monotonic()
            self.unix.done("POST", f"/1.0/instances/b1?target={target}", {"name": "b1", "migration": True, "live": True})
        wait_for(lambda: self.has_complete_replica("b1"))
        self.assertLess(self.replicas("b1")[0]["age_ms"] / 1000, time.monotonic() - begun)

    def test_a_running_container_moves_with_short_downtime_and_loses_no_writes(self) -> None:
        """Nearly all files are sent before the container stops, and a second move finds most of them on the target."""
        self.launch("m1", "n2", {}, "own")
        self.unix.done("POST", f"{POOLS}/fast/volumes/custom/own/snapshots?target=n2", {"name": "before"})
        self.start_writer("m1")
        self.unix.done("PUT", "/1.0/instances/m1/state", {"action": "restart", "force": True})
        wait_for(lambda: self.lines("m1")[-1][0] > 20)
        self.unix.done("POST", "/1.0/instances/m1/snapshots", {"name": "before"})
        for target in ("n3", "n2"):
            self.move("m1", target)
            self.assertEqual((self.shown("m1")["location"], self.shown("m1")["status"]), (target, "Running"))
            seen = self.lines("m1")[-1][0]
            wait_for(lambda: self.lines("m1")[-1][0] > seen)
            self.check_volume("m1")
        lines = self.lines("m1")
        self.assertEqual([n for n, _ in lines], list(range(len(lines))))
        away = max(after - before for (_, before), (_, after) in zip(lines[1:], lines[2:]))
        print(f"away for {away} s")
        self.assertLessEqual(away, 4)
        self.unix.done("PUT", "/1.0/instances/m1", {**self.shown("m1"), "restore": "before"})
        self.assertGreater(self.lines("m1")[-1][0], 0)

    def test_a_server_failure_restarts_its_container_from_the_replica(self) -> None:
        self.launch("w1", "n1", REPLICATED, "data")
        self.start_writer("w1")
        self.limit("w1")
        self.unix.done("POST", "/1.0/instances/w1/snapshots", {"name": "before"})
        run_in(self.unix, "w1", "sh", "-c", "echo new > /mark")
        self.unix.done("PUT", "/1.0/instances/w1/state", {"action": "restart", "force": True})
        self.launch("h1", "n1", {"cluster.replicas": "1", "cluster.replicas.interval": "5s"})
        self.launch("o1", "n1", {**REPLICATED, "cluster.replicas.interval": "1H", "cluster.replicas.oldest": "1S"})
        wait_for(lambda: self.has_complete_replica("h1"))
        run_in(self.unix, "h1", "sh", "-c", "echo mine > /mark")
        wait_for(lambda: self.has_complete_replica("w1") and self.lines("w1")[-1][0] > 100, 30)
        before = self.shown("w1")
        wait_for(lambda: "volatile.healing.guarded" in self.shown("w1")["config"])
        synced, since = self.lines("w1")[-1], time.monotonic()
        for name in ("w1", "h1"):  # waits for replicas that are newer than that line and the marks
            wait_for(lambda name=name: (time.monotonic() - since) * 1000 > self.replicas(name)[0]["age_ms"])
        ended = time.time()
        self.cluster[0].power_off()
        place = os.path.basename(os.readlink(os.path.join(self.cluster[0].dir, "containers/w1")))
        wait_for(lambda: [on for on, _ in running(self.cluster.members, place) if on != "n1"])
        took = time.time() - ended
        wait_for(lambda: self.shown("w1")["status"] == "Running")
        now = self.shown("w1")
        self.assertNotEqual(now["location"], "n1")
        lines = self.lines("w1")
        self.assertEqual([n for n, _ in lines], list(range(len(lines))))
        last = max(at for _, at in lines if at <= ended)
        print(f"elsewhere after {took:.1f} s, {ended - last:.1f} s of lines lost")
        self.assertEqual(lines[synced[0]], synced)
        self.assertEqual(now["config"]["volatile.uuid"], before["config"]["volatile.uuid"])  # MAC addresses are derived from the UUID
        self.assertEqual(run_in(self.unix, "w1", "cat", "/mark")[1], "new\n")
        self.check_volume("w1")
        self.check_limit("w1")
        self.unix.done("PUT", "/1.0/instances/w1", {**now, "restore": "before"})
        self.assertEqual(run_in(self.unix, "w1", "cat", "/mark")[1], "old\n")
        warned = [w["last_message"] for w in self.unix.get("/1.0/warnings?recursion=1").metadata if "replica" in w["type"]]
        self.assertIn("muster undelete", warned[0])
        self.assertIn(warned[0], self.unix.get("/1.0/instances/w1/logs/lxc.log").body.decode())
        self.assertEqual(self.shown("o1")["location"], "n1")  # o1 stays because its replica is older than cluster.replicas.oldest
        self.fail_over_manually("h1")
        wait_for(lambda: self.shown("o1")["location"] != "n1")
        self.check_return_of_failed_server("w1")

    def fail_over_manually(self, name: str) -> None:
        """Requests the failover of an instance that has no automatic failover configured."""
        self.assertEqual(self.shown(name)["location"], "n1")

        def heal() -> bool:
            return self.unix.ask("POST", "/1.0/cluster/members/n1/state", {"action": "evacuate", "mode": "heal"}).status == 202
        wait_for(heal)
        wait_for(lambda: (self.shown(name)["location"] != "n1", self.shown(name)["status"]) == (True, "Running"))
        self.assertEqual(run_in(self.unix, name, "cat", "/mark")[1], "mine\n")

    def check_return_of_failed_server(self, name: str) -> None:
        """Restarts the failed server. Checks that it keeps its unsynced files for `muster undelete`, and gets only the changes as a replica."""
        n1 = self.cluster[0]
        self.cluster.restart(n1)
        for left in (name, "data"):
            wait_for(lambda one=left: f"{one}-before-failover  on n1  left behind" in n1.muster("undelete").stdout, 40)

        def to_n1() -> list[dict[str, Any]]:
            return [r for r in self.replicas(name) if r["on"] == "n1" and r["age_ms"] is not None]
        wait_for(to_n1, 40)
        self.assertLess(to_n1()[0]["bytes"], 5 << 20)
        self.unix.done("POST", "/1.0/cluster/members/n1/state", {"action": "restore"})
        self.assertEqual((self.shown(name)["location"], self.shown(name)["status"]), ("n1", "Running"))
        back = n1.muster("undelete", f"{name}-before-failover", timeout=60)
        self.assertEqual(back.returncode, 0, back.stderr)
        self.unix.done("PUT", f"/1.0/instances/{name}-before-failover/state", {"action": "start"})
        wait_for(lambda: self.lines(f"{name}-before-failover")[-1][0] > 0)
        self.assertEqual(self.shown(f"{name}-before-failover")["location"], "n1")
        self.check_volume(f"{name}-before-failover")


if __name__ == "__main__":
    unittest.main()
