"""Tests replicas from a time that the cluster's records have lost, while the replica member's pool has kept them."""
import glob
import os
import pathlib
import re
import shutil
import time
import unittest

from disasters import DEADLINE_S, REPLICATED, DisasterTest
from loopback import wait_for

MAINTENANCE_S = 25


class ForgottenTest(DisasterTest):
    def setUp(self):
        self.owner, self.holder = self.start(2)

    def copy_all_but_the_replicas(self):
        return self.copy_servers({self.owner: [self.owner.dir, self.disk_of(self.owner)], self.holder: [self.holder.dir]})

    def boot_from(self, put_back, is_late=True):
        """The owner gives the lost ids to other objects before the replica member returns. A late boot comes after the time that a replica counts as in use."""
        put_back()
        for replica in glob.glob(f"{self.disk_of(self.holder)}/replicas/*") if is_late else ():
            os.utime(replica, (time.time() - 3600,) * 2)
        self.owner.power_on()
        for number in range(8):
            self.incus("profile", "create", f"later-{number}")
        self.holder.power_on()
        time.sleep(MAINTENANCE_S)

    def create_btrfs_pool(self):
        for target in (*(f"--target {server.name} size=512MiB" for server in self.cluster.members), ""):
            self.incus("storage", "create", "fast", "btrfs", *target.split())

    def promote_newer_replica(self):
        self.wait_problem("replica_is_newer")
        self.error_of("PUT", "/1.0/instances/db/state", {"action": "stop", "force": True})  # the instance may not have started
        wait_for(lambda: self.asked.muster("replica", "promote", "db").returncode == 0, DEADLINE_S, 0.5)

    def recovered_text_of(self, volume):
        """Recovers the replica of a volume that has other files, after the cleanup has had time to run."""
        time.sleep(MAINTENANCE_S)
        wait_for(lambda: any(f"default/{volume}" in one["cause"] for one in self.problems("files_unlisted")), DEADLINE_S, 0.5)
        self.recover_files(self.holder)
        return self.text_of(("data", f"{volume}-replica"))


class ForgottenReplicas(ForgottenTest):
    def test_instance_waits_for_the_replica_that_it_got_after_the_copy(self):
        self.launch("db", self.owner)
        put_back = self.copy_all_but_the_replicas()
        self.incus("config", "set", "db", "cluster.replicas=1")
        newer = self.write("db")
        self.sync("db")
        self.boot_from(put_back)
        self.promote_newer_replica()
        self.assertEqual(self.text_of("db"), newer)

    def test_replica_of_an_instance_that_was_created_after_the_copy_is_offered(self):
        put_back = self.copy_all_but_the_replicas()
        text = self.launch("db", self.owner, REPLICATED, volume="logs")
        self.sync("db")
        wait_for(lambda: glob.glob(f"{self.disk_of(self.holder)}/replicas/*/records"), DEADLINE_S, 0.5)
        self.boot_from(put_back)
        self.assertIn("replica of instance default/db", self.wait_problem("files_unlisted")["cause"])
        self.recover_files(self.holder)
        self.muster("replica", "promote", "db")
        self.assertEqual((self.text_of("db"), self.text_of(("data", "logs"))), (text, self.texts["data", "logs"]))

    def turn_replica_on_again(self):
        """Returns the text that only the replica has after the rollback, and the function that sets the servers back."""
        self.launch("db", self.owner, REPLICATED)
        self.sync("db")
        self.incus("config", "unset", "db", "cluster.replicas")
        put_back = self.copy_all_but_the_replicas()
        self.incus("config", "set", "db", "cluster.replicas=1")
        newer = self.write("db")
        self.sync("db")
        return newer, put_back

    def test_instance_waits_for_a_replica_that_was_turned_on_again_after_the_copy(self):
        newer, put_back = self.turn_replica_on_again()
        self.boot_from(put_back, is_late=False)
        self.promote_newer_replica()
        self.assertEqual(self.text_of("db"), newer)

    def test_replica_that_was_turned_off_is_offered_if_the_instance_has_lost_its_files(self):
        newer, put_back = self.turn_replica_on_again()
        self.boot_from(lambda: (put_back(), shutil.rmtree(f"{self.disk_of(self.owner)}/containers")))
        wait_for(lambda: any("replica of instance default/db" in one["cause"] for one in self.problems("files_unlisted")), DEADLINE_S, 0.5)
        self.recover_files(self.holder)
        self.muster("replica", "promote", "db")
        self.assertEqual(self.text_of("db"), newer)

    def test_promoted_btrfs_volume_starts_although_its_position_is_later_than_the_record(self):
        self.create_btrfs_pool()
        self.launch("db", self.owner, REPLICATED, "fast", volume="logs")
        self.sync("db")
        put_back = self.copy_servers({self.owner: [self.owner.dir], self.holder: [self.holder.dir]})
        for number in range(3):
            self.incus("storage", "volume", "snapshot", "create", "fast", "logs", f"later-{number}")
            self.wait_until_idle(self.owner)
        newer = self.write_volume("logs", "fast")
        self.sync("db")
        self.holder.power_off()
        shutil.move(image := f"{self.holder.dir}/disks/fast.img", f"{self.holder.dir}.img")
        self.boot_from(lambda: (put_back(), shutil.move(f"{self.holder.dir}.img", image)))
        self.promote_newer_replica()
        self.error_of("PUT", "/1.0/instances/db/state", {"action": "start"})  # the promotion may have started the instance
        self.wait_running("db")
        self.assertEqual(self.text_of(("fast", "logs")), newer)

    def test_promotion_and_a_move_back_keep_a_later_detached_volume_and_the_replaced_files(self):
        older = self.launch("db", self.owner, REPLICATED, volume="logs")
        self.sync("db")
        put_back = self.copy_all_but_the_replicas()
        self.write("db")
        later = self.write_volume("logs")
        self.sync("db")
        self.incus("config", "device", "remove", "db", "data")
        self.sync("db")
        self.boot_from(put_back)
        self.promote_newer_replica()
        self.error_of("PUT", "/1.0/instances/db/state", {"action": "stop", "force": True})
        self.api.done("POST", "/1.0/instances/db?target=n1", {"migration": True})
        self.incus("storage", "volume", "attach", "data", "logs", "db", "data", "/data")
        self.sync("db")
        self.assertEqual(self.recovered_text_of("logs"), later)
        self.muster("undelete", "db-before-failover")
        self.assertEqual(self.text_of("db-before-failover"), older)

    def test_promotion_spares_the_volumes_that_were_attached_after_the_copy(self):
        self.launch("db", self.owner, REPLICATED)
        self.create_volume("older", self.owner)
        self.sync("db")
        put_back = self.copy_all_but_the_replicas()
        self.create_volume("newer", self.owner)
        for name in ("older", "newer"):
            self.incus("storage", "volume", "attach", "data", name, "db", name, f"/{name}")
            self.write_volume(name)
        self.sync("db")
        self.boot_from(put_back)
        self.promote_newer_replica()
        self.error_of("PUT", "/1.0/instances/db/state", {"action": "stop", "force": True})
        for line in ("move db --target n1", "storage volume attach data older db older /older", "config set db cluster.replicas=1"):
            self.incus(*line.split())
        self.sync("db")
        self.assertEqual(self.recovered_text_of("older"), self.texts["data", "older"])
        self.muster("replica", "promote", "data/newer")
        self.assertEqual(self.text_of(("data", "newer")), self.texts["data", "newer"])

    def test_replica_of_an_instance_that_was_undeleted_after_the_copy_stays(self):
        self.launch("db", self.owner, REPLICATED)
        self.sync("db")
        put_back = self.copy_all_but_the_replicas()
        self.incus("delete", "--force", "db")
        wait_for(lambda: self.asked.muster("undelete", "db").returncode == 0, DEADLINE_S, 0.5)
        self.act("db", "start")
        later = self.write("db")
        self.sync("db")
        self.boot_from(put_back)
        named, = re.findall(r"replica in (\S+\d)", self.wait_problem("files_unlisted")["cause"])
        self.assertIn(later, [path.read_text() for path in pathlib.Path(named).glob("**/text")])

    def test_files_of_an_instance_that_was_undeleted_after_the_copy_replace_its_record(self):
        self.launch("db", self.owner)
        put_back = self.copy_servers({self.owner: [self.owner.dir], self.holder: [self.holder.dir]})
        self.incus("delete", "--force", "db")
        wait_for(lambda: self.asked.muster("undelete", "db").returncode == 0, DEADLINE_S, 0.5)
        self.act("db", "start")
        later = self.write("db")
        self.boot_from(put_back)
        self.wait_problem("files_missing")
        self.recover_files(self.owner)
        self.assertEqual(self.text_of("db"), later)

    def test_files_from_before_an_undelete_do_not_replace_a_record_whose_files_are_missing(self):
        self.launch("db", self.owner)
        put_back = self.copy_disks(self.owner, self.disk_of(self.owner))
        self.incus("delete", "--force", "db")
        wait_for(lambda: self.asked.muster("undelete", "db").returncode == 0, DEADLINE_S, 0.5)
        self.act("db", "start")
        self.wait_until_idle(self.owner)
        put_back()
        self.owner.power_on()
        self.wait_problem("files_missing")
        self.assertIn("older than the missing files", self.error_of("POST", "/internal/recover/import", {"pools": [{"name": "data"}]}))

    def test_missing_files_that_return_are_kept_after_older_files_were_recovered_elsewhere(self):
        older = self.launch("db", self.holder)
        put_back = self.copy_servers({server: [self.disk_of(server)] for server in self.cluster.members})
        self.act("db", "stop")
        self.api.done("POST", "/1.0/instances/db?target=n1", {"migration": True})
        self.act("db", "start")
        later = self.write("db")
        put_later_back = self.copy_disks(self.owner, self.disk_of(self.owner))
        self.boot_from(put_back)
        self.wait_problem("files_missing")
        self.recover_files(self.holder)
        self.assertIn("later writes are missing", self.wait_problem("rolled_back")["cause"])
        put_later_back()
        self.owner.power_on()
        wait_for(lambda: self.asked.muster("undelete", "db-before-failover").returncode == 0, DEADLINE_S, 0.5)
        self.assertEqual((self.text_of("db"), self.text_of("db-before-failover")), (older, later))

    def test_replica_of_a_deleted_instance_goes_from_a_pool_that_is_mounted_after_the_boot(self):
        self.create_btrfs_pool()
        self.launch("db", self.owner, REPLICATED, "fast")
        self.sync("db")
        self.holder.power_off()
        note, = glob.glob(f"{self.holder.dir}/begun/replicas/*")
        os.utime(note, (time.time() - 7200,) * 2)
        self.incus("delete", "--force", "db")
        self.holder.power_on()
        wait_for(lambda: self.holder.run("sh", "-c", f"ls {self.holder.dir}/storage-pools/fast/trash", check=False), DEADLINE_S, 0.5)
        wait_for(lambda: not os.path.exists(note), DEADLINE_S, 0.5)
        self.incus("storage", "delete", "fast")

    def test_replica_of_a_volume_that_was_created_and_detached_after_the_copy_stays(self):
        self.launch("db", self.owner, REPLICATED)
        self.sync("db")
        put_back = self.copy_all_but_the_replicas()
        self.create_volume("logs", self.owner)
        self.incus("storage", "volume", "attach", "data", "logs", "db", "logs", "/data")
        self.sync("db")
        self.incus("config", "device", "remove", "db", "logs")
        self.sync("db")
        records, = wait_for(lambda: glob.glob(f"{self.disk_of(self.holder)}/replicas/v*/records"), DEADLINE_S, 0.5)
        self.boot_from(put_back)
        self.assertIn("logs", self.wait_problem("files_unlisted")["cause"])
        self.assertTrue(os.path.exists(records))


if __name__ == "__main__":
    unittest.main()
