"""Tests replica syncs between three members on isolated servers: scheduling, fallback to full copies, disk space and bandwidth.
Needs root, btrfs and tc."""
import contextlib
import fcntl
import glob
import mmap
import os
import shutil
import struct
import subprocess
import time
import unittest
from typing import Any

from clients import run_in
from hosts import Host, run
from loopback import upload_image, wait_for
from replicas_test import POOLS, ReplicaCluster

OFTEN = {"cluster.replicas": "1", "cluster.replicas.interval": "5s"}
EVERY_SECOND = {"cluster.replicas": "1", "cluster.replicas.interval": "1s"}
SELDOM = {"cluster.replicas": "1", "cluster.replicas.interval": "1H"}


def fill(directory: str, leave: int) -> str:
    """Fills the file system of a directory until `leave` bytes are free. Returns the path of the filler file."""
    with open(f"{directory}/filler", "ab") as filler:
        os.posix_fallocate(filler.fileno(), filler.tell(), max(1, shutil.disk_usage(directory).free - leave))
    return filler.name


def set_read_only(subvolume: str, is_read_only: bool) -> None:
    """Sets a subvolume's read-only flag by ioctl, because `btrfs property set` would clear the received UUID."""
    set_flags, read_only = 0x4008941a, 2
    fd = os.open(subvolume, os.O_RDONLY)
    try:
        fcntl.ioctl(fd, set_flags, struct.pack("Q", read_only if is_read_only else 0))
    finally:
        os.close(fd)


class Syncs(ReplicaCluster):
    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.unix = cls.cluster[0].unix(60)  # n1 is never stopped
        cls.disk = cls.make_small_pool("small")
        cls.tight = cls.make_small_pool("tight")  # a second pool, free of the trash that other cases leave in the first

    @classmethod
    def make_small_pool(cls, pool: str) -> dict[str, str]:
        """Creates a small pool and returns the mount point of its disk on each member."""
        disks = {m.name: m.add_disk(f"{cls.cluster.folder}/{pool}-{m.name}", "ext4", "100M", "-m0") for m in cls.cluster.members}
        for name, directory in disks.items():
            os.mkdir(f"{directory}/pool")
            cls.unix.done("POST", f"{POOLS}?target={name}", {"name": pool, "driver": "dir", "config": {"source": f"{directory}/pool"}})
        cls.unix.done("POST", POOLS, {"name": pool, "driver": "dir"})
        return disks

    def begin(self, name: str, config: dict[str, str], mib: int = 0, target: str = "n1", pool: str = "fast", image: str = "tiny") -> None:
        self.unix.done("POST", f"/1.0/instances?target={target}", {
            "name": name, "start": True, "source": {"type": "image", "alias": image},
            "devices": {"root": {"type": "disk", "path": "/", "pool": pool}}})
        self.addCleanup(self.remove, name)
        self.shell(name, f"dd if=/dev/urandom of=/table bs=1M count={mib}; sync")
        self.configure(name, config)

    def remove(self, name: str) -> None:
        if self.unix.get(f"/1.0/instances/{name}").status == 200:
            self.unix.done("PUT", f"/1.0/instances/{name}/state", {"action": "stop", "force": True})
            self.unix.done("DELETE", f"/1.0/instances/{name}")

    def shell(self, name: str, script: str) -> None:
        self.assertEqual(run_in(self.unix, name, "sh", "-ec", script)[0], 0)

    def configure(self, name: str, config: dict[str, str]) -> None:
        self.unix.done("PATCH", f"/1.0/instances/{name}", {"config": config})

    def set_key(self, key: str, value: str, target: str = "n1") -> None:
        self.unix.done("PATCH", f"/1.0?target={target}", {"config": {key: value}})
        self.addCleanup(self.unix.done, "PATCH", f"/1.0?target={target}", {"config": {key: ""}})

    def member(self, name: str) -> Host:
        return self.cluster[int(name[1:]) - 1]

    def pool_of(self, name: str) -> str:
        """Returns the directory of the pool `fast`, which only the member itself has mounted."""
        return f"{self.member(name).root}{self.member(name).dir}/storage-pools/fast"

    def place(self, name: str, owner: str = "n1") -> str:
        """Returns the instance's directory name, such as i7."""
        return os.path.basename(os.readlink(f"{self.member(owner).dir}/containers/{name}"))

    def replica_on(self, name: str, on: str) -> dict[str, Any]:
        return next((r for r in self.replicas(name) if r["on"] == on), {"age_ms": None, "why": ""})

    def next_sync(self, name: str, on: str = "", since: float = 0) -> dict[str, Any]:
        """Waits for a complete replica whose state is newer than `since`, by default now."""
        begun = since or time.monotonic()

        def find() -> list[dict[str, Any]]:
            waited_ms = (time.monotonic() - begun) * 1000
            return [r for r in self.replicas(name) if on in ("", r["on"]) and r["age_ms"] is not None and r["age_ms"] < waited_ms]
        return wait_for(find, 40, 0.1)[0]

    def first_sync(self, name: str) -> dict[str, Any]:
        wait_for(lambda: self.has_complete_replica(name), 40, 0.1)
        return self.replicas(name)[0]

    def described(self, place: str, on: str) -> dict[str, Any]:
        return self.member(on).unix().get(f"/internal/replicas/{place[1:]}").json

    def wait_confirmed(self, place: str, on: str, seconds: int) -> int:
        """Waits until the owner has confirmed one sync for this long, and returns the number of that sync."""
        first_times: dict[int, float] = {}

        def confirmed_number() -> int:
            now = self.described(place, on)
            as_of = time.time() - now["age_ms"] / 1000
            return now["number"] if as_of - first_times.setdefault(now["number"], as_of) > seconds else 0
        return wait_for(confirmed_number, 40, 0.2)

    def wait_idle(self, name: str, on: str) -> int:
        self.next_sync(name)
        return self.wait_confirmed(self.place(name), on, 2)

    def test_an_idle_instance_stays_current_without_snapshots_or_writes(self) -> None:
        self.begin("quiet", EVERY_SECOND)
        on = self.first_sync("quiet")["on"]
        self.wait_idle("quiet", on)

        def stored() -> dict[str, int]:
            return {path: os.stat(path).st_ctime_ns for m in ("n1", on) for path in glob.glob(f"{self.pool_of(m)}/replicas/{self.place('quiet')}/*")}
        # The first sync changes the instance's record, and the next maintenance of the replica copies that record.
        time.sleep(25)  # the maintenance runs every 20 s
        before = stored()
        for _ in range(6):
            self.assertEqual(self.next_sync("quiet")["interval_ms"], 1000)
        self.assertEqual(stored(), before)
        self.assertEqual(sum("/round-" in path for path in before), 2)

    def test_every_kind_of_change_to_an_idle_instance_is_synced(self) -> None:
        self.launch("dozing", "n1", EVERY_SECOND, "dozing")
        self.addCleanup(self.remove, "dozing")
        self.shell("dozing", "echo old >/mapped")
        on = self.first_sync("dozing")["on"]
        store = f"{self.pool_of(on)}/replicas/{self.place('dozing')}"
        with open(f"{self.cluster[0].root}/proc/{self.cluster.container('dozing').pid}/root/mapped", "r+b") as file, mmap.mmap(file.fileno(), 0) as mapped:
            mapped.write(b"n")
            for kind, change in (("memory mapping", lambda: mapped.write(b"ew")),
                                 ("mode", lambda: os.fchmod(file.fileno(), 0o600)),
                                 ("volume", lambda: self.shell("dozing", "echo >/v/file")),
                                 ("snapshot", lambda: self.unix.done("POST", f"{POOLS}/fast/volumes/custom/dozing/snapshots", {"name": "s1"}))):
                before = self.wait_idle("dozing", on)
                change()
                self.next_sync("dozing", since=time.monotonic() + 0.5)
                self.assertGreater(self.described(self.place("dozing"), on)["number"], before, kind)
        self.wait_idle("dozing", on)
        self.assertEqual(run("find", store, "-name", "mapped", "-perm", "600", "-exec", "cat", "{}", "+"), "new\n")
        os.remove(f"{store}/round")  # the replica member must stop accepting confirmations
        wait_for(lambda: os.path.exists(f"{store}/round"), 40, 0.2)

    def test_a_pool_that_has_to_scan_for_changes_reports_its_longer_interval(self) -> None:
        self.begin("scanned", EVERY_SECOND, pool="small")
        self.assertEqual(self.first_sync("scanned")["interval_ms"], 30_000)

    def test_a_slow_replica_member_does_not_delay_syncs_to_another_member(self) -> None:
        self.begin("slow", OFTEN, 20)
        good = self.first_sync("slow")["on"]
        other = "n2" if good == "n3" else "n3"
        run("tc", "qdisc", "add", "dev", self.member(other).link, "root", "tbf", "rate", "3mbit", "burst", "32kb", "latency", "50ms")
        self.addCleanup(run, "tc", "qdisc", "del", "dev", self.member(other).link, "root")
        self.configure("slow", {"cluster.replicas": "2"})
        wait_for(lambda: glob.glob(f"{self.pool_of(other)}/replicas/{self.place('slow')}/round-*"))
        self.shell("slow", "echo more >> /log")
        self.next_sync("slow", good)
        self.assertIsNone(self.replica_on("slow", other)["age_ms"])

    def test_a_failed_incremental_sync_is_followed_by_a_full_copy(self) -> None:
        self.begin("broken", OFTEN, 1)
        on = self.first_sync("broken")["on"]
        self.next_sync("broken")
        parts = f"{self.pool_of(on)}/replicas/{self.place('broken')}/round-*"
        [base] = glob.glob(parts)
        set_read_only(base, False)
        os.remove(f"{base}/files/table")
        set_read_only(base, True)
        self.shell("broken", "echo more >> /table")
        self.next_sync("broken")
        self.assertEqual([os.path.getsize(path) for path in glob.glob(f"{parts}/files/table")], [2**20 + 5])
        self.assertIn("sending a full copy", self.cluster[0].log_text())

    def test_changes_that_invalidate_a_replica_start_a_sync_at_once(self) -> None:
        self.begin("changed", SELDOM)
        on, place = self.first_sync("changed")["on"], self.place("changed")
        self.unix.done("POST", f"{POOLS}/fast/volumes/custom?target=n1", {"name": "data"})
        self.unix.done("POST", f"{POOLS}/fast/volumes/custom/data/snapshots?target=n1", {"name": "empty"})
        self.unix.done("PATCH", "/1.0/instances/changed", {"devices": {"v": {"type": "disk", "path": "/v", "pool": "fast", "source": "data"}}})
        attached = wait_for(lambda: self.described(place, on)["volumes"])
        self.unix.done("POST", "/1.0/instances/changed/snapshots", {"name": "before"})
        tree = self.described(place, on)["tree"]
        self.unix.done("PUT", "/1.0/instances/changed", {**self.shown("changed"), "restore": "before"})
        wait_for(lambda: self.described(place, on)["tree"] != tree)
        self.unix.done("PUT", "/1.0/instances/changed/state", {"action": "stop", "force": True})
        self.unix.done("PUT", f"{POOLS}/fast/volumes/custom/data?target=n1", {"restore": "empty"})
        wait_for(lambda: self.described(place, on)["volumes"] != attached)
        self.unix.done("DELETE", "/1.0/instances/changed")

    def test_a_missing_base_image_is_resent_to_the_replica_even_after_the_image_was_deleted(self) -> None:
        fingerprint = upload_image(self.unix, self.cluster.folder, "doomed", "2")
        self.begin("based", OFTEN, image="doomed")
        on, place = self.first_sync("based")["on"], self.place("based")
        self.assertEqual(self.described(place, on)["image"], fingerprint)
        self.unix.done("DELETE", f"/1.0/images/{fingerprint}")
        unpacked = f"{self.pool_of(on)}/images/{fingerprint}"
        wait_for(lambda: not glob.glob(f"{self.member(on).dir}/images/{fingerprint}"))
        subprocess.run(["mv", unpacked, f"{self.pool_of(on)}/gone"], check=False, capture_output=True)
        wait_for(lambda: os.path.exists(unpacked))

    def test_the_last_confirmed_sync_time_survives_a_restart_of_the_replica_member(self) -> None:
        self.begin("idle", OFTEN, target="n2")
        self.configure("idle", {"cluster.replicas": "2"})
        wait_for(lambda: self.replica_on("idle", "n3")["age_ms"] is not None, 40, 0.1)
        place = self.place("idle", "n2")
        self.wait_confirmed(place, "n3", 4)
        self.cluster[1].kill()
        self.addCleanup(wait_for, lambda: all(one["reachable"] for m in self.cluster.members for one in m.status()["members"]))
        self.addCleanup(self.cluster.restart, self.cluster[1])
        confirmed = time.time() - self.described(place, "n3")["age_ms"] / 1000
        self.cluster.restart(self.cluster[2])
        self.assertAlmostEqual(time.time() - self.described(place, "n3")["age_ms"] / 1000, confirmed, delta=2)

    def test_a_first_sync_is_refused_until_the_replica_member_has_enough_disk_space(self) -> None:
        filler = fill(self.disk["n2"], 25 << 20)
        self.begin("large", {"cluster.replicas": "2"}, 20, pool="small")
        wait_for(lambda: "its first sync needs 20 MiB" in self.replica_on("large", "n2")["why"], 40, 0.05)
        self.assertGreater(shutil.disk_usage(filler).free, 15 << 20)
        os.remove(filler)
        wait_for(lambda: self.replica_on("large", "n2")["age_ms"] is not None, 45, 0.2)

    def test_a_new_snapshot_in_a_dir_pool_is_synced_incrementally(self) -> None:
        self.begin("saved", SELDOM, 8, pool="small")
        self.shell("saved", "echo old > /gone")
        first, place = self.first_sync("saved"), self.place("saved")
        self.shell("saved", "rm /gone; echo new >> /table")
        self.unix.done("POST", "/1.0/instances/saved/snapshots", {"name": "before"})
        self.unix.done("PUT", "/1.0/instances/saved", {**self.shown("saved"), "restore": "before"})  # restoring a snapshot starts a sync
        later = wait_for(lambda: [r for r in self.replicas("saved") if r["age_ms"] is not None and r["bytes"] != first["bytes"]], 40, 0.1)
        self.assertLess(later[0]["bytes"], 1 << 20)
        [there] = glob.glob(f"{self.disk[first['on']]}/pool/replicas/{place}/snapshot-*/files")
        [here] = glob.glob(f"{self.disk['n1']}/pool/containers/{place}/snapshots/*")
        run("cmp", f"{here}/table", f"{there}/table")
        self.assertEqual(sorted(os.listdir(here)), sorted(os.listdir(there)))

    def warnings_on_full_disk(self, words: str, free_mib: float) -> list[dict[str, Any]]:
        """Fills n3's disk again, because purging the trash frees space. Returns the warnings whose type contains `words`."""
        fill(self.disk["n3"], int(free_mib * 2**20))
        return [w for w in self.unix.get("/1.0/warnings?recursion=1").metadata if words in w["type"]]

    def fill_beside_kept_files(self) -> str:
        """Fills n3's disk until muster purges ordinary trash and warns about files kept after a failover. Returns their directory."""
        thrown = {}
        for name in ("kept", "plain"):
            self.begin(name, {}, target="n3", pool="small")
            pattern = f"{self.disk['n3']}/pool/trash/{self.place(name, 'n3')}.*"
            self.remove(name)
            [thrown[name]] = wait_for(lambda paths=pattern: glob.glob(paths))
        with open(f"{thrown['kept']}/lost", "w", encoding="ascii"):
            self.addCleanup(os.remove, fill(self.disk["n3"], 3 << 20))
        wait_for(lambda: self.warnings_on_full_disk("may be deleted early", 3) and not os.path.exists(thrown["plain"]), 60, 0.2)
        return thrown["kept"]

    def test_files_kept_after_a_failover_are_purged_last_from_a_full_disk_and_raise_a_warning(self) -> None:
        self.assertTrue(os.path.exists(self.fill_beside_kept_files()))
        self.assertIn("kept-before-failover", self.warnings_on_full_disk("may be deleted early", 3)[0]["last_message"])

    def test_syncs_and_moves_have_separate_bandwidth_limits(self) -> None:
        self.assertEqual(self.unix.ask("PATCH", "/1.0", {"config": {"cluster.sync_bandwidth": "fast"}}).status, 400)
        self.set_key("cluster.sync_bandwidth", "16Mbit")
        self.set_key("cluster.move_bandwidth", "1Mbit")
        self.begin("limited", SELDOM, 4)
        first = self.first_sync("limited")
        self.assertTrue(1900 < first["took_ms"] < 25000, first)
        self.set_key("cluster.move_bandwidth", "12Mbit")
        begun = time.monotonic()
        self.unix.done("POST", f"/1.0/instances/limited?target={'n2' if first['on'] == 'n3' else 'n3'}", {"migration": True, "live": True})
        self.assertGreater(time.monotonic() - begun, 2.6)

    def test_a_sync_that_delays_a_move_uses_the_bandwidth_limit_for_moves(self) -> None:
        self.set_key("cluster.sync_bandwidth", "1Mbit")
        self.begin("urgent", SELDOM, 20)  # at the sync bandwidth, this data would take longer than the move's timeout
        [on] = wait_for(lambda: [r["on"] for r in self.replicas("urgent") if r["on"]], 40, 0.1)
        wait_for(lambda: glob.glob(f"{self.pool_of(on)}/replicas/{self.place('urgent')}/round-*"))
        self.unix.done("POST", f"/1.0/instances/urgent?target={on}", {"migration": True, "live": True})
        self.assertEqual(self.shown("urgent")["location"], on)

    def test_a_complete_replica_on_a_full_disk_is_reported_as_unusable_for_failover(self) -> None:
        """Also checks that the replica member has unpacked the instance's image in advance."""
        fingerprint = upload_image(self.unix, self.cluster.folder, "fresh", "3")
        self.begin("cramped", {**SELDOM, "cluster.replicas": "2"}, pool="tight", image="fresh")
        wait_for(lambda: self.replica_on("cramped", "n2")["age_ms"] is not None, 40, 0.1)
        self.assertTrue(os.path.isdir(f"{self.tight['n2']}/pool/images/{fingerprint}"))
        self.addCleanup(os.remove, f"{self.tight['n2']}/filler")

        def problem_on_full_disk() -> str:
            with contextlib.suppress(OSError):  # the disk is already full
                fill(self.tight["n2"], 100 << 10)
            [verdict] = self.unix.get("/internal/failover/replicas?name=cramped&project=default").metadata["instances"]
            return next(r["problem"] for r in verdict["replicas"] if r["member"] == "n2")
        wait_for(lambda: problem_on_full_disk() == 'its storage pool "tight" has no space left for a start', 30, 0.2)

    def sync_to_full_disk(self, name: str, free_mib: int) -> str:
        """Runs a sync to n2 and returns its error. Keeps refilling n2's disk meanwhile, because purging the trash frees space."""
        def keep_full() -> bool:
            with contextlib.suppress(OSError):  # the running sync has already filled the disk
                fill(self.tight["n2"], free_mib << 20)
            return True
        keep_full()
        sync = subprocess.Popen(self.cluster[0].muster_command("replica", "sync", name, "--member", "n2"), stderr=subprocess.PIPE, text=True)
        self.addCleanup(sync.kill)
        try:
            wait_for(lambda: keep_full() and sync.poll() is not None, 60, 0.2)
        finally:
            os.remove(f"{self.tight['n2']}/filler")
        return sync.communicate()[1]

    def test_a_sync_that_fills_the_disk_fails_and_is_repeated_when_there_is_space(self) -> None:
        self.begin("growing", {**SELDOM, "cluster.replicas": "2"}, pool="tight")
        wait_for(lambda: self.replica_on("growing", "n2")["age_ms"] is not None, 40, 0.1)
        self.shell("growing", "dd if=/dev/urandom of=/table bs=1M count=40; sync")
        self.assertIn("No space left", self.sync_to_full_disk("growing", 20))
        self.set_key("cluster.sync_bandwidth", "2Mbit")  # sending all of the refused data would take minutes
        self.assertIn("No space left", self.sync_to_full_disk("growing", 1))
        self.set_key("cluster.sync_bandwidth", "")
        self.shell("growing", "dd if=/dev/urandom of=/table bs=1M count=1; sync")
        self.assertEqual(self.cluster[0].muster("replica", "sync", "growing", timeout=60).stderr, "")

    def test_syncs_use_the_transfer_address_and_report_when_it_is_unreachable(self) -> None:
        self.cluster.add_link("bulk", "10.77.1.254/24")
        for member in self.cluster.members[:2]:
            member.connect("bulk", "eth1", f"10.77.1.{member.number}/24")
        for wrong in ("0.0.0.0:9443", "10.77.1.99:9443"):
            self.assertNotEqual(self.unix.ask("PATCH", "/1.0?target=n2", {"config": {"cluster.transfer_address": wrong}}).status, 200)
        self.set_key("cluster.transfer_address", "10.77.1.2", "n2")
        self.begin("apart", {**OFTEN, "cluster.replicas": "2"}, 3)
        wait_for(lambda: self.replica_on("apart", "n2")["age_ms"] is not None, 40, 0.1)
        self.assertGreater(self.cluster[0].ip("-s", "link", "show", "eth1")[0]["stats64"]["tx"]["bytes"], 3 << 20)
        self.cluster[1].run("ip", "addr", "flush", "dev", "eth1")
        self.shell("apart", "echo more >> /log")
        wait_for(lambda: "cluster.transfer_address" in self.replica_on("apart", "n2")["why"], 40, 0.2)


if __name__ == "__main__":
    unittest.main()
