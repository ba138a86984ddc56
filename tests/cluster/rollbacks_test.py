"""Tests servers that get an older copy of their data directory, of a pool, or of both."""
import glob
import os
import shutil
import signal
import time
import unittest

from disasters import CLEANUP_S, DEADLINE_S, PROTECTED, REPLICATED, ROLLBACK_KINDS, DisasterTest
from hosts import run
from loopback import wait_for

VOLUME = "/1.0/storage-pools/data/volumes/custom/logs"


class OlderRecords(DisasterTest):
    """A single server whose data directory is set back, while its pool is not."""

    def setUp(self):
        self.server, = self.start(1)

    def copy_records(self):
        return self.copy_disks(self.server, self.server.dir)

    def boot_from(self, put_back):
        put_back()
        self.server.power_on()

    def test_newer_files_are_kept_until_an_operator_accepts_them(self):
        self.launch("db", self.server)
        self.api.done("POST", "/1.0/instances/db/snapshots", {"name": "first"})
        put_back = self.copy_records()
        self.api.done("PUT", "/1.0/instances/db", {"restore": "first"})
        snapped = self.write("db")
        self.api.done("POST", "/1.0/instances/db/snapshots", {"name": "second"})
        newest = self.write("db")
        self.boot_from(put_back)
        problem = self.wait_problem("files_set_back")
        self.assertRegex(problem["cause"], r"records were set back.*position \d+ .*snapshots: 2.*position \d+ .*snapshots: 1")
        self.assertEqual(problem["steps"][0]["command"], "muster accept-files db")
        self.assertIn("newer than its record", self.error_of("PUT", "/1.0/instances/db/state", {"action": "start"}))
        self.assertIn("newer than its record", self.error_of("PUT", "/1.0/instances/db", {"restore": "first"}))
        time.sleep(CLEANUP_S)
        self.assertEqual((self.running_texts(), glob.glob(f"{self.disk_of(self.server)}/trash/*/*/text")), ([], []))
        self.muster("accept-files", "db")
        self.assertEqual((self.running_texts(), self.snapshots_of("db")), ([newest], ["first", "second"]))
        self.assertEqual(self.problems(*ROLLBACK_KINDS), [])
        self.api.done("PUT", "/1.0/instances/db", {"restore": "second"})
        self.assertEqual(self.text_of("db"), snapped)

    def test_instance_whose_records_agree_continues_and_reports_the_rollback(self):
        self.launch("db", self.server)
        self.act("db", "restart")
        put_back = self.copy_records()
        self.act("db", "restart")
        newest = self.write("db")
        self.boot_from(put_back)
        self.wait_running("db")
        self.assertEqual(self.text_of("db"), newest)
        self.assertEqual([one["kind"] for one in self.problems(*ROLLBACK_KINDS)], ["rolled_back"])

    def test_restored_volume_and_later_objects_are_recovered(self):
        self.create_volume("logs", self.server)
        self.api.done("POST", f"{VOLUME}/snapshots", {"name": "first"})
        put_back = self.copy_records()
        self.api.done("PUT", VOLUME, {"restore": "first"})
        self.write_volume("logs")
        self.launch("later", self.server)
        self.boot_from(put_back)
        self.wait_problem("files_missing")
        self.assertIn("instance default/later", self.wait_problem("files_unlisted")["cause"])
        self.assertEqual(self.api.get(VOLUME).metadata["status"], "Error")
        for number in range(4):  # one of these instances gets the id of "later"
            self.launch(f"new{number}", self.server)
        self.recover_files(self.server)
        self.assertEqual({disk: self.text_of(disk) for disk in self.texts}, self.texts)
        self.wait_no_problem("files_unlisted", *ROLLBACK_KINDS)

    def test_accepted_instances_get_their_volumes_under_the_later_names(self):
        self.launch("db", self.server, volume="logs")
        self.launch("web", self.server, volume="www")
        put_back = self.copy_records()
        self.incus("stop", "-f", "db", "web")
        for line in ("rename data www www2", "detach data logs db", "rename data logs logs-old"):
            self.incus("storage", "volume", *line.split())
        retired = self.texts["data", "logs"]
        self.create_volume("logs", self.server)
        self.incus("storage", "volume", "attach", "data", "logs", "db", "data", "/data")
        self.incus("start", "db", "web")
        self.wait_until_idle(self.server)
        self.boot_from(put_back)
        wait_for(lambda: len(self.problems("files_set_back")) >= 3, DEADLINE_S, 0.3)
        for name, volume in (("db", "logs"), ("web", "www")):
            self.muster("accept-files", name)
            self.assertIn(self.texts["data", volume], self.incus("exec", name, "--", "cat", "/data/text"))
        self.assertEqual((self.text_of(("data", "logs-old")), self.problems("files_set_back", "files_missing")), (retired, []))

    def test_later_volume_stays_if_only_the_database_is_set_back(self):
        self.server.kill(signal.SIGTERM)
        database = [os.path.join(self.server.dir, name) for name in ("raft", "state", "applied")]
        os.mkdir(copy := self.server.dir + ".database")
        run("cp", "-a", *database, copy)
        self.server.start().wait_ready()
        self.create_volume("logs", self.server)
        text = self.texts["data", "logs"]
        wait_for(lambda: os.path.exists(f"{self.server.dir}/begun/recorded-index"), DEADLINE_S)
        self.server.power_off()
        run("rm", "-r", *database)
        run("cp", "-a", f"{copy}/.", self.server.dir)
        self.server.power_on()
        self.assertIn("storage volume default/logs", self.wait_problem("files_unlisted")["cause"])
        time.sleep(CLEANUP_S)
        self.recover_files(self.server)
        self.assertEqual(self.text_of(("data", "logs")), text)

    def test_instance_that_has_moved_to_another_pool_does_not_start_from_its_old_files(self):
        self.launch("db", self.server, pool="default")
        self.act("db", "restart")
        put_back = self.copy_records()
        self.act("db", "stop")
        self.api.done("POST", "/1.0/instances/db", {"migration": True, "pool": "data"})
        self.act("db", "start")
        newest = self.write("db")
        self.boot_from(put_back)
        self.assertIn("has since moved to", self.wait_problem("files_set_back")["cause"])
        self.assertEqual(self.running_texts(), [])
        self.muster("accept-files", "db")
        self.assertEqual((self.running_texts(), self.shown("db")["devices"]["root"]["pool"]), ([newest], "data"))


class OlderPool(DisasterTest):
    """A single server whose pool is set back."""

    def setUp(self):
        self.server, = self.start(1)

    def test_older_instance_and_volume_wait_for_an_operator(self):
        older = self.launch("db", self.server, volume="logs"), self.texts["data", "logs"]
        self.api.done("POST", "/1.0/instances/db/snapshots", {"name": "first"})
        put_back = self.copy_disks(self.server, self.disk_of(self.server))
        self.write("db")
        self.write_volume("logs")
        self.api.done("POST", "/1.0/instances/db/snapshots", {"name": "second"})
        self.api.done("PATCH", "/1.0/instances/db", {"config": {"user.note": "later"}})
        put_back()
        self.server.power_on()
        wait_for(lambda: len(self.problems("files_set_back")) == 2, DEADLINE_S, 0.5)
        self.assertEqual({one["steps"][0]["command"] for one in self.problems("files_set_back")}, {"muster accept-files db", "muster accept-files data/logs"})
        self.assertIn("older than its record", self.error_of("POST", f"{VOLUME}/snapshots", {"name": "s"}))
        self.assertEqual(self.running_texts(), [])
        self.muster("accept-files", "db")
        self.assertEqual((self.text_of("db"), self.text_of(("data", "logs"))), older)
        self.assertEqual((self.snapshots_of("db"), self.shown("db")["config"]["user.note"], self.shown("db")["status"]), (["first"], "later", "Running"))
        self.assertIn("nothing to accept", self.muster("accept-files", "db", code=1))
        self.server.power_cycle()
        self.wait_running("db")
        self.assertEqual(self.problems(*ROLLBACK_KINDS), [])

    def test_missing_tree_is_not_replaced_by_an_empty_tree(self):
        text = self.launch("db", self.server)
        self.act("db", "restart")
        self.server.power_off()
        tree, = (os.path.dirname(path) for path in glob.glob(f"{self.disk_of(self.server)}/containers/i*/upper/text"))
        os.rename(tree, f"{self.cluster.folder}/tree")
        self.server.power_on()
        self.assertIn("upper", self.wait_problem("files_missing")["cause"])
        self.assertIn("not on this member", self.error_of("PUT", "/1.0/instances/db/state", {"action": "start"}))
        self.assertNotEqual(self.api.ask("POST", "/1.0/instances/db/files?path=/new", "", {"X-Incus-type": "file"}).status, 200)
        self.assertFalse(os.path.exists(tree))
        os.rename(f"{self.cluster.folder}/tree", tree)
        self.wait_running("db")
        self.assertEqual((self.text_of("db"), self.problems(*ROLLBACK_KINDS)), (text, []))


class OlderServer(DisasterTest):
    """A member of a cluster whose disks are set back, while a replica has later writes."""
    pool = "data"

    def setUp(self):
        self.owner = self.start(3, {"cluster.healing_threshold": "600"})[2]

    def set_back(self, config):
        """Leaves the owner off, with its older disks. Returns the older text, the newer text and the server with the replica."""
        older = self.launch("db", self.owner, config, self.pool)
        self.sync("db")
        wait_for(lambda: os.path.islink(next(glob.iglob(f"{self.owner.dir}/containers/*/position"), "")), DEADLINE_S)
        # The confirmation of the fencing changes the record, and so advances the position.
        wait_for(lambda: "cluster.healing" not in config or "volatile.healing.guarded" in self.shown("db")["config"], DEADLINE_S, 0.3)
        put_back = self.copy_disks(self.owner, self.owner.dir, self.disk_of(self.owner))
        newer = self.write("db")
        holder, = self.sync("db")
        self.asked = next(server for server in self.cluster.members if server not in (self.owner, holder))
        put_back()
        self.change_leader()
        return older, newer, holder

    def test_protected_instance_continues_from_its_newer_replica(self):
        older, newer, holder = self.set_back(PROTECTED)
        self.owner.start()
        wait_for(lambda: self.shown("db")["location"] == holder.name, DEADLINE_S, 0.3)
        self.wait_running("db")
        self.assertEqual(self.running_texts(), [newer])
        self.assertIn("were set back", self.wait_problem("failed_over")["cause"])
        wait_for(lambda: "db-before-failover" in self.muster("undelete"), DEADLINE_S, 0.5)
        self.muster("undelete", "db-before-failover")
        self.assertEqual((self.text_of("db-before-failover"), self.problems(*ROLLBACK_KINDS)), (older, []))

    def set_back_volume(self, before_rollback):
        """Starts the owner with an older pool. Returns the newer text of the volume, which only the replica has."""
        self.launch("db", self.owner, REPLICATED, volume="logs")
        self.sync("db")
        put_back = self.copy_disks(self.owner, self.disk_of(self.owner))
        newer = self.write_volume("logs")
        self.sync("db")
        before_rollback()
        put_back()
        self.cluster.restart(self.owner)
        return newer

    def detach_volume(self):
        self.incus("config", "device", "remove", "db", "data")

    def promote_held_volume(self):
        problem, = wait_for(lambda: [one for one in self.problems("files_set_back") if "data/logs" in one["steps"][0]["command"]], DEADLINE_S, 0.3)
        self.assertEqual(problem["steps"][1]["command"], "muster replica promote data/logs")
        self.muster("replica", "promote", "data/logs")
        return self.text_of(("data", "logs"))

    def test_volume_that_was_detached_before_the_rollback_waits_for_its_newer_replica(self):
        def detach():
            link, = glob.glob(f"{self.disk_of(self.owner)}/custom/*/position")
            before = os.readlink(link)
            self.detach_volume()
            wait_for(lambda: os.readlink(link) != before, DEADLINE_S)
            self.wait_until_idle(self.owner)
        self.assertEqual(self.set_back_volume(detach), self.promote_held_volume())

    def test_volume_that_is_detached_from_a_held_instance_waits_for_its_newer_replica(self):
        newer = self.set_back_volume(lambda: None)
        self.wait_problem("replica_is_newer")
        self.detach_volume()
        self.assertEqual(self.promote_held_volume(), newer)

    def test_unprotected_instance_waits_for_the_promotion(self):
        _, newer, holder = self.set_back(REPLICATED)
        self.owner.start()
        problem = self.wait_problem("replica_is_newer")
        self.assertRegex(problem["cause"], f"replica on {holder.name} .* files on {self.owner.name} lack")
        self.assertIn("lack", self.muster("replica", "sync", "db", code=1))
        self.assertIn("older than its replica", self.error_of("POST", f"/1.0/instances/db?target={self.asked.name}", {"migration": True, "live": True}))
        self.assertEqual(self.running_texts(), [])
        self.muster(*problem["steps"][0]["command"].split()[1:])
        self.assertEqual((self.running_texts(), self.problems(*ROLLBACK_KINDS)), ([newer], []))

    def test_unreachable_replica_does_not_delay_the_start_and_is_kept_when_the_copies_have_diverged(self):
        older, newer, holder = self.set_back(PROTECTED)
        os.kill(holder.pid, signal.SIGSTOP)
        self.owner.start()
        self.assertEqual((self.wait_running("db"), self.running_texts()), (self.owner.name, [older]))
        diverged = self.write("db")
        self.act("db", "stop")
        os.kill(holder.pid, signal.SIGCONT)
        self.assertIn("writes of its own", self.wait_problem("replica_is_newer")["cause"])
        time.sleep(10)  # two sync intervals
        self.assertEqual(self.shown("db")["location"], self.owner.name)
        self.assertIn(newer, run("grep", "-rh", "--include=text", "db:", f"{self.disk_of(holder)}/replicas"))
        self.muster("accept-files", "db")
        self.act("db", "start")
        self.sync("db")
        self.assertEqual((self.running_texts(), self.problems(*ROLLBACK_KINDS)), ([diverged], []))

    def test_protected_instance_continues_from_its_replica_if_the_pool_is_older_than_the_instance(self):
        put_back = self.copy_disks(self.owner, self.disk_of(self.owner))
        text = self.launch("db", self.owner, PROTECTED, volume="logs")
        holder, = self.sync("db")
        put_back()
        self.owner.start()
        wait_for(lambda: self.shown("db")["location"] == holder.name, DEADLINE_S, 0.3)
        self.wait_running("db")
        self.assertEqual((self.text_of("db"), self.text_of(("data", "logs"))), (text, self.texts["data", "logs"]))
        self.wait_no_problem(*ROLLBACK_KINDS)

    def test_older_replica_is_brought_up_to_date_without_a_problem(self):
        self.launch("db", self.owner, PROTECTED)
        holder, = self.sync("db")
        self.asked = self.owner
        put_back = self.copy_disks(holder, self.disk_of(holder))
        newer = self.write("db")
        self.sync("db")
        put_back()
        self.cluster.restart(holder)
        wait_for(lambda: self.asked.muster("replica", "sync", "db").returncode == 0, DEADLINE_S, 0.5)
        self.assertIn(newer, run("grep", "-rh", "--include=text", "db:", f"{self.disk_of(holder)}/replicas"))
        self.assertEqual(self.problems(*ROLLBACK_KINDS), [])

    def test_power_cuts_and_recorded_restores_raise_no_problem(self):
        self.launch("db", self.owner, PROTECTED, volume="logs")
        self.api.done("POST", "/1.0/instances/db/snapshots", {"name": "first"})
        for changes in (lambda: self.write("db"), lambda: self.api.done("PUT", "/1.0/instances/db", {"restore": "first"})):
            self.sync("db")
            changes()
            self.owner.power_off()
            self.cluster.restart(self.owner)
            self.assertEqual(self.wait_running("db"), self.owner.name)
        self.sync("db")
        types = {one["type"] for one in self.api.get("/1.0/warnings?recursion=1").metadata}
        self.assertEqual({one for one in types if "rollback" in one or "lacks" in one or "gone" in one}, set())


class OlderBtrfsPool(DisasterTest):
    def test_replica_of_snapshots_is_not_overwritten(self):
        owner = self.start(3, {"cluster.healing_threshold": "600"})[2]
        for server in self.cluster.members:
            self.api.done("POST", f"/1.0/storage-pools?target={server.name}", {"name": "fast", "driver": "btrfs", "config": {"size": "512MiB"}})
        self.api.done("POST", "/1.0/storage-pools", {"name": "fast", "driver": "btrfs"})
        self.launch("db", owner, PROTECTED, "fast")
        self.sync("db")
        pool, image = f"{owner.dir}/storage-pools/fast", f"{owner.dir}/disks/fast.img"
        owner.run("fsfreeze", "--freeze", pool)
        run("cp", "--sparse=always", image, f"{image}.copy")
        owner.run("fsfreeze", "--unfreeze", pool)
        newer = self.write("db")
        holder, = self.sync("db")
        owner.power_off()
        shutil.move(f"{image}.copy", image)
        owner.start()
        wait_for(lambda: self.shown("db")["location"] == holder.name, DEADLINE_S, 0.3)
        self.wait_running("db")
        self.assertEqual(self.running_texts(), [newer])

    def test_write_that_btrfs_replays_after_a_power_cut_reaches_the_replica(self):
        owner = self.start(3)[2]
        for server in self.cluster.members:
            self.api.done("POST", f"/1.0/storage-pools?target={server.name}", {"name": "fast", "driver": "btrfs", "config": {"size": "512MiB"}})
        self.api.done("POST", "/1.0/storage-pools", {"name": "fast", "driver": "btrfs"})
        self.launch("db", owner, {"cluster.replicas": "1", "cluster.replicas.interval": "1H", "boot.autostart": "false"}, "fast")
        self.wait_until_idle(owner)
        self.sync("db")
        newer, image = self.write("db"), f"{owner.dir}/disks/fast.img"
        run("cp", "--sparse=always", image, f"{image}.copy")  # the write is only in the log, because btrfs commits every 30 s
        owner.power_off()
        shutil.move(f"{image}.copy", image)
        self.cluster.restart(owner)
        wait_for(lambda: self.asked.muster("replica", "sync", "db").returncode == 0, DEADLINE_S, 0.5)
        owner.power_off()
        wait_for(lambda: self.asked.muster("replica", "promote", "db").returncode == 0, DEADLINE_S, 0.5)
        self.assertEqual(self.text_of("db"), newer)

    def test_reset_keeps_the_disk_that_an_operator_has_mounted_for_the_loop_files(self):
        server, = self.start(1)
        os.mkdir(disk := f"{server.dir}.loop-files")
        server.run("mount", "--bind", "--mkdir", disk, f"{server.dir}/disks")
        self.api.done("POST", "/1.0/storage-pools", {"name": "fast", "driver": "btrfs", "config": {"size": "512MiB"}})
        self.launch("db", server, pool="fast")
        self.reset(server)
        self.assertEqual(server.run("ls", f"{server.dir}/disks").split(), ["fast.img"])

    def test_reset_keeps_the_disk_that_an_operator_has_mounted_on_the_directory_of_a_pool(self):
        server, = self.start(1)
        disk = server.add_disk(f"{server.dir}/storage-pools/large", "ext4", "256M")
        self.addCleanup(run, "umount", "--lazy", disk)
        os.rmdir(f"{disk}/lost+found")
        self.api.done("POST", "/1.0/storage-pools", {"name": "large", "driver": "dir"})
        self.api.done("POST", "/1.0/storage-pools", {"name": "fast", "driver": "btrfs", "config": {"size": "512MiB"}})
        self.reset(server)
        self.assertEqual([line.split()[1] for line in server.run("cat", "/proc/self/mounts").splitlines() if f" {server.dir}/" in line], [disk])

    def test_deletion_waits_for_a_pool_that_is_still_in_use(self):
        server, = self.start(1)
        for driver in ("btrfs", "tmpfs"):
            self.api.done("POST", "/1.0/storage-pools", {"name": driver, "driver": driver, "config": {"size": "512MiB"}})
            server.run("sh", "-c", f"cd {server.dir}/storage-pools/{driver}; sleep 2 >/dev/null 2>&1 &")
            self.assertEqual(self.error_of("DELETE", f"/1.0/storage-pools/{driver}"), "")

    def test_pool_that_is_in_use_for_long_loses_its_file_and_its_abandoned_copies_later(self):
        server, = self.start(1)
        self.api.done("POST", "/1.0/storage-pools", {"name": "fast", "driver": "btrfs", "config": {"size": "512MiB"}})
        stages = f"{server.dir}/storage-pools/fast/stages"
        server.run("sh", "-c", f"mkdir -p {stages}/abandoned; touch {stages}/abandoned/copy; sync -f {stages}")
        server.power_off()
        server.power_on()
        wait_for(lambda: "containers" in (listed := server.run("ls", "-A", os.path.dirname(stages), check=False)) and "stages" not in listed, DEADLINE_S, 0.5)
        server.run("sh", "-c", f"cd {server.dir}/storage-pools/fast; sleep 12 >/dev/null 2>&1 &")
        self.error_of("DELETE", "/1.0/storage-pools/fast")
        wait_for(lambda: not os.path.exists(f"{server.dir}/disks/fast.img"), DEADLINE_S, 0.5)

    def test_reset_waits_for_a_pool_that_is_still_in_use(self):
        server, = self.start(1)
        self.api.done("POST", "/1.0/storage-pools", {"name": "fast", "driver": "btrfs", "config": {"size": "512MiB"}})
        server.run("sh", "-c", f"cd {server.dir}/storage-pools/fast; sleep 5 >/dev/null 2>&1 &")
        self.assertIn("the old state is kept", self.reset(server))

    def test_reset_names_a_pool_that_it_cannot_list(self):
        server, = self.start(1)
        self.api.done("POST", "/1.0/storage-pools", {"name": "fast", "driver": "btrfs", "config": {"size": "512MiB"}})
        self.launch("db", server, pool="fast")
        server.power_off()
        self.assertIn("anything in storage pool fast (not mounted", self.reset(server))


if __name__ == "__main__":
    unittest.main()
