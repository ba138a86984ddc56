"""Tests that muster-box applies each replica sync between two btrfs file systems completely or not at all. Needs root."""
import glob
import os
import shutil
import subprocess
import tempfile
import unittest

from box_requests import box_command, pairs

STORE = "storage-pools/fast/replicas/i7"
VOLUME = "11111111-aaaa"


def run(*command: str) -> str:
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout


def metadata_of(number: int) -> str:
    return (f"cluster: c1\ninstance: u1\ngeneration: 1\ntree: \nnumber: {number}\nlayout: overlay\nfolder: upper\ncoming: 0\n"
            f"came: 0\nvolume: 12 {VOLUME}\nend\n")


def write(path: str, text: bytes) -> None:
    with open(path, "wb") as f:
        f.write(text)


class SyncHelperTest(unittest.TestCase):
    """Runs muster-box commands on test directories."""
    folder: str
    live: list[str]
    above = "/var/tmp"

    def box(self, command: str, *values: object, data: bytes = b"", **named: object) -> subprocess.CompletedProcess[bytes]:
        return subprocess.run(box_command(command, *values, **named), input=data, capture_output=True, check=False)

    def done(self, command: str, *values: object, data: bytes = b"", **named: object) -> bytes:
        ended = self.box(command, *values, data=data, **named)
        self.assertEqual(ended.returncode, 0, ended.stderr)
        return ended.stdout

    def change(self) -> None:
        for place in self.live:
            for n in range(0, 200, 7):
                write(f"{place}/small{n}", os.urandom(3000))
            write(f"{place}/new", os.urandom(2 << 20))

    def sync_point_in(self, store: str) -> tuple[int, list[str]]:
        """Returns the number of the current sync point and the parts that the store holds."""
        with open(f"{store}/round") as f:
            number = int(f.read().split("number: ")[1].split()[0])
        return number, sorted(name for name in os.listdir(store) if os.path.isdir(f"{store}/{name}"))


class BtrfsSyncs(SyncHelperTest):
    size = "300M"

    def setUp(self) -> None:
        assert os.geteuid() == 0, "file systems are made by root only"
        self.folder = tempfile.mkdtemp(dir=self.above)
        self.addCleanup(shutil.rmtree, self.folder)
        self.source, self.replica = (self.make_server(name) for name in ("source", "holder"))
        self.live = [f"{self.source}/containers/i7/upper", f"{self.source}/storage-pools/fast/custom/{VOLUME}"]
        for place in self.live:
            os.makedirs(os.path.dirname(place), exist_ok=True)
            run("btrfs", "subvolume", "create", place)
            for n in range(200):
                write(f"{place}/small{n}", b"%d" % n)
            write(f"{place}/large", os.urandom(4 << 20))

    def make_server(self, name: str) -> str:
        """Creates a data directory with a pool and returns its path."""
        server, image = f"{self.folder}/{name}", f"{self.folder}/{name}.img"
        pool = f"{server}/storage-pools/fast"
        os.makedirs(pool)
        os.makedirs(f"{server}/containers")
        run("truncate", f"--size={self.size}", image)
        run("mkfs.btrfs", "-q", image)
        run("mount", "-o", "loop,noatime", image, pool)
        self.addCleanup(run, "umount", pool)
        os.makedirs(f"{pool}/containers/i7")
        os.makedirs(f"{pool}/replicas/i7")
        os.symlink("../storage-pools/fast/containers/i7", f"{server}/containers/i7")
        return server

    def make_sync(self, number: int, held: int = 0) -> bytes:
        """Returns the stream of sync `number` for a replica member that already has sync `held`."""
        store = f"{self.source}/{STORE}"
        self.done("beginSync", store, f"{self.source}/containers/i7", manifest=metadata_of(number))
        has = {name: run("btrfs", "subvolume", "show", f"{store}/{name}").split("UUID:")[1].split()[0].replace("-", "")
               for name in ((f"round-1-{held}", f"volume-12-1-{held}") if held else ())}
        return self.done("sendSync", store, store, manifest=metadata_of(number), remoteParts=pairs(has))

    def check_like_source(self, store: str, number: int, alone: bool = True) -> None:
        parts = [f"round-1-{number}", f"volume-12-1-{number}"]
        counts, there = self.sync_point_in(store)
        self.assertEqual((counts, there if alone else parts), (number, parts))
        for part in parts:
            run("diff", "--recursive", "--brief", f"{self.source}/{STORE}/{part}", f"{store}/{part}")

    def test_replica_survives_a_power_cut_right_after_a_completed_sync(self) -> None:
        store = f"{self.replica}/{STORE}"
        self.done("receiveSync", store, "1", data=self.make_sync(1))
        self.change()
        changes = self.make_sync(2, held=1)
        self.assertLess(len(changes), 9 << 20)  # a full sync would have 12 MiB
        self.done("receiveSync", store, "1", data=changes)
        cut, place = f"{self.folder}/cut.img", f"{self.folder}/cut"  # a copy of the disk image simulates a power cut
        run("cp", "--sparse=always", f"{self.folder}/holder.img", cut)
        os.mkdir(place)
        if subprocess.run(["mount", "-o", "loop", cut, place], capture_output=True, check=False).returncode != 0:
            run("btrfstune", "-f", "-m", cut)  # kernels before 6.7 mistake the copy for the original
            run("mount", "-o", "loop", cut, place)
        self.addCleanup(run, "umount", place)
        self.check_like_source(f"{place}/replicas/i7", 2, alone=False)  # recently deleted subvolumes may reappear after the power cut

    def test_freed_ranges_and_zeros_arrive_as_holes(self) -> None:
        store, place = f"{self.replica}/{STORE}", self.live[1]
        with open(f"{place}/sparse", "wb") as sparse:
            for block in (0, 100_000, 200_000):
                os.pwrite(sparse.fileno(), os.urandom(4096), block * 4096)
        self.done("receiveSync", store, "1", data=self.make_sync(1))
        run("fallocate", "--punch-hole", "--offset", str(100_000 * 4096), "--length", "4096", f"{place}/sparse")
        # Newer kernels report freed ranges as holes by themselves. They report these zeros as older kernels report all holes.
        run("dd", "if=/dev/zero", f"of={place}/large", "bs=4k", "seek=3", "count=700", "conv=notrunc")
        write(f"{place}/ends-with-zeros", b"start" + bytes(20_000_001))
        changes = self.make_sync(2, held=1)
        self.assertLess(len(changes), 1 << 20)
        self.done("receiveSync", store, "1", data=changes)
        self.check_like_source(store, 2)
        for name, kib_max in (("sparse", 16), ("large", 1500), ("ends-with-zeros", 200)):
            self.assertLess(os.stat(f"{store}/volume-12-1-2/{name}").st_blocks // 2, kib_max, name)

    def test_truncated_sync_stream_leaves_the_replica_at_its_previous_state(self) -> None:
        store = f"{self.replica}/{STORE}"
        self.done("receiveSync", store, "1", data=self.make_sync(1))
        self.change()
        changes = self.make_sync(2, held=1)
        for length in (0, 100, 400, len(changes) // 3, len(changes) // 2, len(changes) - 1):
            self.assertNotEqual(self.box("receiveSync", store, "1", data=changes[:length]).returncode, 0, length)
            self.check_like_source(store, 1)
        self.done("receiveSync", store, "1", data=changes)
        self.check_like_source(store, 2)
        self.assertNotEqual(self.box("receiveSync", store, "1", data=changes).returncode, 0)  # a sync that was already applied is refused

    def test_nested_subvolume_makes_the_sync_fail_and_leaves_the_replica_at_its_previous_state(self) -> None:
        store = f"{self.replica}/{STORE}"
        self.done("receiveSync", store, "1", data=self.make_sync(1))
        run("btrfs", "subvolume", "create", f"{self.live[0]}/within")
        begun = self.box("beginSync", f"{self.source}/{STORE}", f"{self.source}/containers/i7", manifest=metadata_of(2))
        self.assertNotEqual(begun.returncode, 0)
        self.assertIn(b"subvolume", begun.stderr)
        self.check_like_source(store, 1)
        run("btrfs", "subvolume", "delete", f"{self.live[0]}/within")
        self.done("receiveSync", store, "1", data=self.make_sync(3, 1))
        self.check_like_source(store, 3)

    def sync(self, number: int, snapshots: tuple[str, ...] = (), backwards: bool = False, is_full: bool = False) -> int:
        """Runs one sync, using every subvolume that the receiver has as a possible base. Returns the size of the stream."""
        owner, receiver = (self.replica, self.source) if backwards else (self.source, self.replica)
        note = metadata_of(number).replace("volume:", "".join(f"snapshot: {name}\n" for name in snapshots) + "volume:")
        self.done("beginSync", f"{owner}/{STORE}", f"{owner}/containers/i7", manifest=note)
        has = {}
        for part in glob.glob(f"{receiver}/{STORE}/*-*"):
            fields = dict(line.strip().split(":", 1) for line in run("btrfs", "subvolume", "show", part).splitlines() if ":" in line)
            received, own = (fields[key].strip().replace("-", "") for key in ("Received UUID", "UUID"))
            has[os.path.basename(part)] = received or own
        stream = self.done("sendSync", f"{owner}/{STORE}", f"{owner}/containers/i7", manifest=note, remoteParts=pairs(has), isFull=is_full)
        self.done("receiveSync", f"{receiver}/{STORE}", "1", data=stream)
        run("diff", "--recursive", "--brief", f"{owner}/containers/i7/upper", f"{receiver}/{STORE}/round-1-{number}")
        return len(stream)

    def test_incremental_sync_stays_small_when_snapshots_are_created_or_restored(self) -> None:
        snapshot = f"{self.source}/containers/i7/snapshots/s1"
        os.mkdir(os.path.dirname(snapshot))
        run("btrfs", "subvolume", "snapshot", self.live[0], snapshot)
        self.sync(1, ("s1",))
        write(f"{self.live[0]}/large", os.urandom(4 << 20))
        self.assertGreater(self.sync(2, ("s1",)), 4 << 20)
        write(f"{self.live[0]}/small1", b"changed")
        self.assertLess(self.sync(3, ("s1",)), 100_000)
        run("btrfs", "subvolume", "snapshot", self.live[0], snapshot.replace("s1", "s2"))
        self.assertLess(self.sync(4, ("s1", "s2")), 100_000)
        run("btrfs", "subvolume", "delete", self.live[0])
        run("btrfs", "subvolume", "snapshot", snapshot, self.live[0])  # simulates a snapshot restore
        self.assertLess(self.sync(5, ("s1", "s2")), 100_000)
        self.assertGreater(self.sync(6, ("s1", "s2"), is_full=True), 8 << 20)

    def test_a_snapshot_that_is_a_plain_directory_is_synced(self) -> None:
        snapshot = f"{self.source}/containers/i7/snapshots/s1"
        shutil.copytree(self.live[0], snapshot)
        self.sync(1, ("s1",))
        run("diff", "--recursive", "--brief", snapshot, f"{self.replica}/{STORE}/snapshot-s1/files")
        run("btrfs", "subvolume", "delete", f"{self.source}/{STORE}/snapshot-s1")  # the snapshot is then copied again with a new UUID
        self.assertLess(self.sync(2, ("s1",)), 100_000)

    def test_former_owner_accepts_an_incremental_sync_that_contains_reflinked_data(self) -> None:
        self.sync(1)
        for part, live in zip(("round-1-1", "volume-12-1-1"), self.live):
            there = live.replace(self.source, self.replica)
            os.makedirs(os.path.dirname(there), exist_ok=True)
            run("btrfs", "subvolume", "snapshot", f"{self.replica}/{STORE}/{part}", there)
            run("cp", "--reflink=always", f"{there}/large", f"{there}/clone")
        self.assertLess(self.sync(2, backwards=True), 100_000)

    def test_opening_a_replica_for_a_failover_yields_writable_copies_and_can_be_repeated(self) -> None:
        store, there = f"{self.replica}/{STORE}", f"{self.replica}/containers/i7"
        self.done("receiveSync", store, "1", data=self.make_sync(1))
        for _ in range(2):  # a repeated open-round request must give the same result
            self.done("openSync", store, there, "1")
            custom = f"{self.replica}/storage-pools/fast/custom"
            [volume] = os.listdir(custom)
            for old, new in zip(self.live, (f"{there}/arrived/upper", f"{custom}/{volume}")):
                run("diff", "--recursive", "--brief", "--exclude=identity", old, new)
                write(f"{new}/small1", b"it can be written to")
                write(f"{new}/small1", b"1")
            with open(f"{custom}/{volume}/identity") as f:
                self.assertIn(volume, f.read())
        self.assertNotIn(VOLUME, volume)
        self.check_like_source(store, 1)
        self.assertNotEqual(self.box("openSync", store, there, "2").returncode, 0)

    def test_a_failure_to_open_a_replica_again_keeps_the_prepared_files(self) -> None:
        store, there = f"{self.replica}/{STORE}", f"{self.replica}/containers/i7"
        self.done("receiveSync", store, "1", data=self.make_sync(1))
        for _ in range(2):
            self.done("openSync", store, there, "1")
        run("btrfs", "subvolume", "delete", f"{store}/round-1-1")
        self.assertNotEqual(self.box("openSync", store, there, "1").returncode, 0)
        self.assertEqual([name for name in os.listdir(there) if name.startswith("arrived")], ["arrived"])
        run("diff", "--recursive", "--brief", self.live[0], f"{there}/arrived/upper")


if __name__ == "__main__":
    unittest.main()
