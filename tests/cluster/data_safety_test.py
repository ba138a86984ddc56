"""Tests that a server never deletes files that are still needed or belong to another server, across resets, restores, moves and clock changes."""
import contextlib
import glob
import os
import signal
import subprocess
import time
import unittest
from collections.abc import Iterator

from clients import run_in
from box_requests import box_command
from loopback import Client, Clock, Cluster, Member, upload_image, wait_for

POOLS = "/1.0/storage-pools"


def volume(member: Member, name: str, pool: str = "default") -> str:
    """Creates a volume with one file in it and returns the volume's directory."""
    before = set(glob.glob(f"{member.dir}/storage-pools/{pool}/custom/*/files"))
    member.unix(60).done("POST", f"{POOLS}/{pool}/volumes/custom?target={member.name}", {"name": name})
    made, = set(glob.glob(f"{member.dir}/storage-pools/{pool}/custom/*/files")) - before
    with open(os.path.join(made, "file"), "w") as f:
        f.write(f"in {name}\n")
    return made


def files_of(directory: str, text: str) -> list[str]:
    """Returns the volume files below `directory` that contain `text`."""
    found = subprocess.run(["grep", "-rlxF", "--include=file", text, directory], capture_output=True, text=True, check=False)
    return found.stdout.split()


def has_record_file(member: Member, name: str) -> bool:
    """Returns whether the volume's record has been written next to its files."""
    records = glob.glob(f"{member.dir}/storage-pools/*/custom/*/record")
    return any(name.encode() in open(path, "rb").read() for path in records)


def is_halted(member: Member) -> bool:
    with open(f"/proc/{member.process.pid}/stat") as f:
        return f.read().rsplit(")", 1)[1].split()[0] == "T"


def recover(client: Client, *pools: str) -> list[str]:
    """Does what `incus admin recover` does, and returns the names of the objects found."""
    request = {"pools": [{"name": pool} for pool in pools]}
    found = wait_for(lambda: client.ask("POST", "/internal/recover/validate", request).metadata)
    client.done("POST", "/internal/recover/import", request)
    return sorted(v["name"] for v in found["UnknownVolumes"])


class DataSafety(unittest.TestCase):
    def test_repeated_resets_keep_all_volumes_recoverable(self) -> None:
        with Cluster(1) as c:
            n1 = c[0]
            for name in ("one", "two"):
                volume(n1, name)
                n1.kill(signal.SIGTERM)
                self.assertIn("is kept in", n1.muster("reset", "--yes").stdout)
                self.assertIn("nothing to reset", n1.muster("reset", "--yes").stdout)
                self.assertEqual(len(files_of(n1.dir, f"in {name}")), 1)
                n1.start("--bootstrap").wait_ready()
            self.assertEqual(len(glob.glob(f"{n1.dir}/before-reset*/identity")), 2)
            self.assertEqual(len(files_of(n1.dir, "in one")), 1)
            wait_for(lambda: n1.unix().get(POOLS + "/default").status == 200)
            self.assertEqual(recover(n1.unix(60), "default"), ["one", "two"])
            self.assertEqual(n1.unix().get(f"{POOLS}/default/volumes/custom/two").status, 200)

    def test_documented_recovery_from_quorum_loss_restores_all_files(self) -> None:
        """Follows the manual's procedure from the loss of quorum until all files are recovered."""
        with Cluster(3) as c:
            n1, n2, _ = c.members
            upload_image(n1.unix(60), c.folder)
            volume(n2, "data")
            disk = {"type": "disk", "pool": "default", "source": "data", "path": "/data"}
            n1.unix(60).done("POST", "/1.0/instances?target=n2", {
                "name": "c1", "start": True, "source": {"type": "image", "alias": "tiny"}, "devices": {"d": disk}})
            run_in(n1.unix(60), "c1", "sh", "-c", "echo own > /root/f")
            n1.unix(60).done("PUT", "/1.0/instances/c1/state", {"action": "stop", "force": True})
            wait_for(lambda: has_record_file(n2, "data") and glob.glob(n2.dir + "/containers/i*/record"), 30)
            for m in c.members:
                m.kill()
            self.assertEqual(n1.muster("recover", "--yes").returncode, 0)
            n1.start().wait_ready()
            self.assertEqual(n2.muster("reset", "--yes").returncode, 0)
            n2.start("--join", wait_for(lambda: n1.muster("token", "n2", "--replace").stdout.strip())).wait_ready()
            wait_for(lambda: "n2" in [m["server_name"] for m in n2.unix().get("/1.0/cluster/members?recursion=1").metadata or []])
            self.assertEqual(n1.unix(60).ask("DELETE", "/1.0/cluster/members/n3?force=1").status, 200)
            wait_for(lambda: n2.unix().get(POOLS + "/default/resources?target=n2").status == 200)
            self.assertEqual(recover(n2.unix(60), "default"), ["c1", "data"])
            n2.unix(60).done("PUT", "/1.0/instances/c1/state", {"action": "start"})
            self.assertEqual(run_in(n2.unix(60), "c1", "cat", "/root/f", "/data/file"), (0, "own\nin data\n"))
            n2.unix(60).done("PUT", "/1.0/instances/c1/state", {"action": "stop", "force": True})

    def test_second_server_restored_from_a_backup_on_the_same_host_does_not_touch_the_volumes_of_the_original(self) -> None:
        with Cluster(1) as c:
            n1 = c[0]
            elsewhere = os.path.join(c.folder, "elsewhere")
            os.mkdir(elsewhere, 0o711)
            n1.unix(60).done("POST", POOLS, {"name": "there", "driver": "dir", "config": {"source": elsewhere}})
            file = os.path.join(c.folder, "backup")
            self.assertEqual(n1.muster("backup", file).returncode, 0)
            drill = Member(os.path.join(c.folder, "drill"), "n1")
            os.makedirs(drill.dir)
            done = drill.muster("restore", file, "--name", "n1")
            self.assertEqual(done.returncode, 0, done.stderr)
            made = [volume(n1, "v1"), volume(n1, "v2", "there")]
            drill.start().wait_ready()
            self.addCleanup(lambda: drill.is_running() and drill.kill())
            wait_for(lambda: "is the storage pool of another server on this host" in drill.log_text())
            self.assertEqual(drill.unix(60).ask("POST", POOLS + "/there/volumes/custom", {"name": "x"}).status, 503)
            drill.unix(60).done("POST", POOLS + "/default/volumes/custom", {"name": "x"})
            self.assertEqual([os.listdir(directory) for directory in made], [["file"], ["file"]])
            self.assertEqual(len(glob.glob(n1.dir + "/storage-pools/default/custom/*")), 1)

    def test_restore_does_not_format_another_disk_that_has_the_device_name_of_a_pool(self) -> None:
        """The pool was created with source.wipe=true, and its device name now belongs to another disk."""
        assert os.geteuid() == 0, "only root makes a pool on a disk"
        with Cluster(1) as c:
            n1 = c[0]
            disks = [os.path.join(c.folder, name) for name in ("disk", "other")]
            for path in disks:
                with open(path, "wb") as f:
                    f.truncate(120 << 20)
            device = subprocess.run(["losetup", "-f", "--show", disks[0]], capture_output=True, text=True, check=True).stdout.strip()
            self.addCleanup(subprocess.run, ["losetup", "-d", device], capture_output=True)
            n1.unix(60).done("POST", POOLS, {"name": "fast", "driver": "btrfs", "config": {"source": device, "source.wipe": "true"}})
            self.assertEqual(n1.unix().get(POOLS + "/fast?target=n1").metadata["config"], {"source": device, "volatile.initial_source": device})
            file = os.path.join(c.folder, "backup")
            self.assertEqual(n1.muster("backup", file).returncode, 0)
            n1.kill()
            subprocess.run(["umount", n1.dir + "/storage-pools/fast"], check=True)
            subprocess.run(["losetup", "-d", device], check=True)
            subprocess.run(["mkfs.ext4", "-q", disks[1]], check=True)
            wait_for(lambda: subprocess.run(["losetup", device, disks[1]], capture_output=True, check=False).returncode == 0)
            n1.lose_data_dir()
            self.assertEqual(n1.muster("restore", file, "--name", "n1").returncode, 0)
            n1.start().wait_ready()
            wait_for(lambda: "no longer contains the btrfs file system of this pool" in n1.log_text())
            self.assertIn("ext4", subprocess.run(["blkid", "-p", device], capture_output=True, text=True, check=True).stdout)

    def test_volume_files_copied_back_after_a_restore_are_kept_and_recoverable(self) -> None:
        """Files copied back from elsewhere look newly created, and the restored cluster reuses old ids."""
        with Cluster(1) as c:
            n1 = c[0]
            file = os.path.join(c.folder, "backup")
            self.assertEqual(n1.muster("backup", file).returncode, 0)
            volume(n1, "data")
            client = n1.unix(60)
            client.done("POST", POOLS + "/default/volumes/custom/data/backups", {"name": "monday"})
            wait_for(lambda: has_record_file(n1, "data"), 30)
            n1.kill()
            nightly = os.path.join(c.folder, "nightly")
            subprocess.run(["cp", "-a", n1.dir, nightly], check=True)
            n1.lose_data_dir()
            self.assertEqual(n1.muster("restore", file, "--name", "n1").returncode, 0)
            n1.start().wait_ready()
            for name in ("o1", "o2", "o3", "o4"):
                volume(n1, name)
            for directory in ("storage-pools", "backups"):
                subprocess.run(["cp", "-a", f"{nightly}/{directory}/.", f"{n1.dir}/{directory}/"], check=True)
            n1.kill()  # the first reconciliation runs right after a start
            n1.start().wait_ready()
            wait_for(lambda: has_record_file(n1, "o4"), 40)
            client = n1.unix(60)
            self.assertEqual(recover(client, "default"), ["data"])
            listed = {v: len(client.get(f"{POOLS}/default/volumes/custom/{v}/backups").metadata) for v in ("data", "o1", "o2", "o3", "o4")}
            self.assertEqual(listed, {"data": 1, "o1": 0, "o2": 0, "o3": 0, "o4": 0})
            client.done("POST", POOLS + "/default/volumes/custom/data/snapshots", {"name": "s"})

    @contextlib.contextmanager
    def halted(self, c: Cluster, stop: str, name: str, request: dict) -> Iterator[dict]:
        """Pauses n2 at the point `stop` while it moves or copies a new volume. Yields a dict, which holds the result under "ended" after the context exits."""
        client, n2 = c[0].unix(60), c[1]
        n2.kill(signal.SIGTERM)
        n2.start(env={"MUSTER_TEST_STOP": stop}).wait_ready()
        wait_for(lambda: client.get("/1.0/cluster/members/n2").metadata["status"] == "Online")
        what = {"files": volume(n2, name)}
        path = f"{POOLS}/default/volumes/custom" + ("" if "type" in request["source"] else f"/{name}")
        begun = n2.unix(60).ask("POST", f"{path}?target=n3", request)
        self.assertEqual(begun.status, 202, begun)
        wait_for(lambda: is_halted(n2))
        try:
            yield what
        finally:
            os.kill(n2.process.pid, signal.SIGCONT)
        what["ended"] = n2.unix(60).get(begun.json["operation"] + "/wait")

    def test_interrupted_volume_move_keeps_a_complete_copy(self) -> None:
        """While the sender is paused, the transferred files are deleted or the receiver goes offline."""
        with Cluster(3) as c:
            client, n3 = c[0].unix(60), c[2]
            kept = lambda: [w["status"] for w in client.get("/1.0/warnings?recursion=1").metadata if w["type"].startswith("Former files")]
            for stop, owner in (("volume.before_remake", "n2"), ("volume.after_remake", "n3")):
                with self.subTest(stop):
                    with self.halted(c, stop, stop, {"name": stop, "source": {"location": "n2"}}) as move:
                        arrived, = files_of(n3.dir, f"in {stop}")
                        if owner == "n3":  # the new owner writes the record into the directory
                            wait_for(lambda: has_record_file(n3, stop))
                        os.rename(os.path.dirname(os.path.dirname(arrived)), os.path.join(c.folder, stop))
                    self.assertEqual("has not confirmed that it has the files" in move["ended"].json["error"], owner == "n2", move)
                    self.assertEqual(client.get(f"{POOLS}/default/volumes/custom/{stop}").metadata["location"], owner)
                    self.assertEqual(os.listdir(move["files"]), ["file"])
                    self.assertEqual(len(kept()), int(owner == "n3"))
            with self.halted(c, "volume.after_remake", "late", {"name": "late", "source": {"location": "n2"}}) as move:
                n3.kill()
            self.assertEqual((move["ended"].status, move["ended"].json["error"]), (200, ""), "it has moved")
            self.assertEqual((os.listdir(move["files"]), len(kept())), (["file"], 2))
            c.restart(n3)
            wait_for(lambda: not os.path.exists(move["files"]), 60)
            self.assertEqual(len(files_of(n3.dir, "in late")), 1)
            wait_for(lambda: sorted(kept()) == ["new", "resolved"])

    def test_refused_volume_copy_removes_the_transferred_files(self) -> None:
        with Cluster(3) as c:
            request = {"name": "taken", "source": {"type": "copy", "name": "v", "pool": "default", "location": "n2"}}
            with self.halted(c, "volume.before_remake", "v", request) as copy:
                self.assertEqual(len(files_of(c[2].dir, "in v")), 1)
                volume(c[2], "taken")
            self.assertGreaterEqual(copy["ended"].status, 400)
            self.assertEqual(files_of(c[2].dir, "in v"), [])
            self.assertEqual(len(os.listdir(f"{c[2].dir}/storage-pools/default/custom")), 1)

    def test_pool_whose_disk_is_unmounted_is_not_initialised_again(self) -> None:
        """The pool holds only an instance, and an earlier release left no marker file on the pool's disk."""
        with Cluster(1) as c:
            n1 = c[0]
            upload_image(n1.unix(60), c.folder)
            disk = os.path.join(c.folder, "disk")
            os.mkdir(disk, 0o711)
            client = n1.unix(60)
            client.done("POST", POOLS, {"name": "big", "driver": "dir", "config": {"source": disk}})
            root = {"type": "disk", "path": "/", "pool": "big"}
            client.done("POST", "/1.0/instances", {"name": "c1", "source": {"type": "image", "alias": "tiny"}, "devices": {"root": root}})
            n1.kill()
            os.rename(disk, disk + ".away")
            os.mkdir(disk, 0o711)
            for marks in glob.glob(n1.dir + "/made/*.marked"):
                os.remove(marks)
            n1.start().wait_ready()
            wait_for(lambda: "is its disk mounted?" in n1.log_text())
            self.assertEqual(os.listxattr(disk), [])

    def test_brief_forward_clock_jump_expires_no_snapshots_or_trash(self) -> None:
        with Cluster(0) as c:
            n1 = Member(c.folder, "n1")
            c.members.append(n1)
            clock = Clock(os.path.join(c.folder, "clock"))
            n1.start("--bootstrap", env=clock.env).wait_ready()
            client = n1.unix(60)
            volume(n1, "data")
            volume(n1, "gone")
            client.done("PATCH", POOLS + "/default/volumes/custom/data", {"config": {"snapshots.expiry": "4w"}})
            client.done("POST", POOLS + "/default/volumes/custom/data/snapshots", {"name": "s"})
            client.done("DELETE", POOLS + "/default/volumes/custom/gone")
            n1.kill()
            clock.set_ahead(40 * 86400)
            n1.start(env=clock.env).wait_ready()
            volume(n1, "later")
            wait_for(lambda: has_record_file(n1, "later"), 30)  # the member has reconciled its volumes
            self.assertEqual(len(n1.unix().get(POOLS + "/default/volumes/custom/data/snapshots").metadata), 1)
            self.assertEqual(len(files_of(n1.dir, "in gone")), 1)

    def test_volume_deleted_while_the_clock_was_behind_is_not_purged_from_the_trash_early(self) -> None:
        with Cluster(0) as c:
            n1 = Member(c.folder, "n1")
            c.members.append(n1)
            clock = Clock(os.path.join(c.folder, "clock"))
            clock.set_ahead(-7200)
            n1.start("--bootstrap", env=clock.env).wait_ready()
            volume(n1, "gone")
            n1.unix(60).done("DELETE", POOLS + "/default/volumes/custom/gone")
            n1.kill()
            with open(n1.dir + "/clock", "w") as f:
                f.write(str(int(time.time() * 1000)))  # simulates a server that has trusted the correct time for a long while
            subprocess.run(box_command("sweepTrash", n1.dir), check=True)
            self.assertEqual(len(files_of(n1.dir, "in gone")), 1)

    def test_server_with_volumes_cannot_join_a_cluster(self) -> None:
        with Cluster(1) as c:
            alone = Member(c.folder, "alone").start().wait_ready()
            c.members.append(alone)
            alone.unix(60).done("POST", POOLS, {"name": "own", "driver": "dir"})
            made = volume(alone, "data", "own")
            token = c[0].muster("token", "alone").stdout.strip()
            with contextlib.suppress(AssertionError):
                alone.unix(60).done("PUT", "/1.0/cluster", {"enabled": True, "server_name": "alone",
                                                            "server_address": alone.address, "cluster_token": token})
            self.assertFalse(alone.unix().get("/1.0/cluster").metadata["enabled"])
            self.assertEqual(os.listdir(made), ["file"])


if __name__ == "__main__":
    unittest.main()
