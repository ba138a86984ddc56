"""Runs the cases of replicas_test.py in dir pools on XFS, and adds cases for dir pools and for the pool `default`."""
import glob
import os
import shutil
import socket
import time
import unittest

import replicas_test
from clients import run_in
from loopback import wait_for


class OnXfs(replicas_test.Replicas):
    disks = "xfs"

    def test_the_replica_moves_to_another_member_when_its_disk_is_full(self) -> None:
        self.launch("f1", "n2", {"cluster.replicas": "1", "cluster.replicas.interval": "5s"})
        wait_for(lambda: self.has_complete_replica("f1"))
        full = self.replicas("f1")[0]["on"]
        with open(f"{self.cluster.folder}/disk-of-{full}/filler", "wb") as filler:
            self.addCleanup(os.remove, filler.name)
            os.posix_fallocate(filler.fileno(), 0, shutil.disk_usage(filler.name).free - (4 << 20))
        wait_for(lambda: self.has_complete_replica("f1") and self.replicas("f1")[0]["on"] != full, 60, 0.2)

    def test_a_paused_container_resumes_after_the_sync_that_paused_it_was_killed(self) -> None:
        self.launch("p1", "n2", {"cluster.replicas": "1", "cluster.replicas.interval": "5s"})
        wait_for(lambda: self.has_complete_replica("p1"))
        place = os.path.realpath(f"{self.cluster[1].dir}/containers/p1")
        group = f"muster/{self.cluster[1].dir.replace('/', '-')}/{os.path.basename(place)}/container"
        order = (glob.glob(f"/sys/fs/cgroup/freezer/{group}/freezer.state") or [f"/sys/fs/cgroup/{group}/cgroup.freeze"])[0]
        frozen = "FROZEN" if order.endswith("state") else "1"
        for path, text in ((order, frozen), (f"{place}/paused", "")):
            with open(path, "w") as f:
                f.write(text)
        wait_for(lambda: not os.path.exists(f"{place}/paused"))
        self.assertEqual(run_in(self.unix, "p1", "echo", "here")[1], "here\n")

    def test_sftp_sessions_are_closed_when_the_volume_moves_with_its_instance(self) -> None:
        self.launch("s1", "n2", {}, "served")
        self.start_writer("s1")
        with socket.socket(socket.AF_UNIX) as session, session.makefile("rb") as heard:
            session.settimeout(20)
            session.connect(self.cluster[1].socket)
            session.sendall(b"GET /1.0/storage-pools/fast/volumes/custom/served/sftp HTTP/1.1\r\n"
                            b"Host: m\r\nUpgrade: sftp\r\nConnection: Upgrade\r\n\r\n")
            self.assertIn(b" 101 ", heard.readline())
            self.move("s1", "n3")
            self.assertTrue(heard.read().endswith(b"\r\n\r\n"))

    def test_volume_that_moves_away_and_back_at_once_leaves_no_outdated_copy(self) -> None:
        before = set(glob.glob(f"{self.cluster.folder}/n*/storage-pools/fast/custom/*/files"))
        self.launch("t1", "n2", {}, "twice")
        self.unix.done("PUT", "/1.0/instances/t1/state", {"action": "stop", "force": True})
        for target in ("n3", "n2"):
            self.unix.done("POST", f"/1.0/instances/t1?target={target}", {"name": "t1", "migration": True})
        wait_for(lambda: len(set(glob.glob(f"{self.cluster.folder}/n*/storage-pools/fast/custom/*/files")) - before) == 1, 60)
        self.assertEqual([w for w in self.unix.get("/1.0/warnings?recursion=1").metadata
                          if w["type"].startswith("Former files") and "twice" in w["entity_url"] and w["status"] == "new"], [])

    def test_volumes_that_move_at_the_same_time_and_are_deleted_leave_no_outdated_copy(self) -> None:
        before = set(glob.glob(f"{self.cluster.folder}/n*/storage-pools/fast/custom/*/files"))
        names = [f"u{n}" for n in range(4)]
        for name in names:
            self.launch(name, "n2", {}, name)
            self.unix.done("PUT", f"/1.0/instances/{name}/state", {"action": "stop", "force": True})
        moves = [self.unix.ask("POST", f"/1.0/instances/{name}?target=n3", {"name": name, "migration": True}) for name in names]
        for move in moves:
            self.assertEqual(self.unix.get(move.json["operation"].split("?")[0] + "/wait?timeout=60").metadata["status"], "Success")
        time.sleep(2)  # far less than the interval of the periodic cleanup
        for name in names:
            self.unix.done("DELETE", f"/1.0/instances/{name}")
            self.unix.done("DELETE", f"/1.0/storage-pools/fast/volumes/custom/{name}")
        wait_for(lambda: set(glob.glob(f"{self.cluster.folder}/n*/storage-pools/fast/custom/*/files")) <= before, 60)

    def test_with_the_default_pool_a_container_is_replicated_and_moved(self) -> None:
        self.unix.done("POST", "/1.0/instances?target=n2", {"name": "d1", "start": True, "source": {"type": "image", "alias": "tiny"}})
        self.start_writer("d1")
        run_in(self.unix, "d1", "rm", "/bin/vi")  # deletes a file that comes from the image
        self.unix.done("PATCH", "/1.0/instances/d1", {"config": {"cluster.replicas": "1"}})
        wait_for(lambda: self.has_complete_replica("d1"), 40)
        replica_member = self.replicas("d1")[0]["on"]
        run_in(self.unix, "d1", "sh", "-c", "echo new > /mark")
        self.move("d1", replica_member)
        self.assertEqual((self.shown("d1")["location"], self.shown("d1")["status"]), (replica_member, "Running"))
        self.assertEqual(run_in(self.unix, "d1", "sh", "-c", "test -e /bin/vi || cat /mark")[1], "new\n")


if __name__ == "__main__":
    unittest.main()
