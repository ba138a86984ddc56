"""Tests that the replica of a volume outlasts the older files that its owner has after a rollback."""
import glob
import unittest

from disasters import DEADLINE_S, REPLICATED
from forgotten_replicas_test import ForgottenTest
from loopback import wait_for


class ForgottenVolumes(ForgottenTest):
    def attach(self, instance):
        self.incus("storage", "volume", "attach", "data", "logs", instance, "logs", "/data")
        self.sync(instance)

    def write_through(self, instance):
        """Returns a text that has reached the replica of the volume."""
        self.attach(instance)
        later = self.write_volume("logs")
        self.sync(instance)
        return later

    def delete_and_keep_volume(self, instance):
        self.incus("delete", "--force", instance)
        wait_for(lambda: not glob.glob(f"{self.disk_of(self.holder)}/replicas/i*"), DEADLINE_S, 0.5)

    def keep_detached_volume(self):
        self.launch("db", self.owner, REPLICATED, volume="logs")
        self.sync("db")
        self.delete_and_keep_volume("db")
        self.launch("web", self.owner, REPLICATED)
        self.sync("web")

    def volumes(self):
        return sorted((one["name"], one["location"]) for one in self.api.get("/1.0/storage-pools/data/volumes/custom?recursion=1").metadata)

    def test_volume_that_was_written_between_two_detachments(self):
        self.keep_detached_volume()
        put_back = self.copy_all_but_the_replicas()
        later = self.write_through("web")
        self.incus("storage", "volume", "snapshot", "create", "data", "logs", "later")
        self.sync("web")
        self.delete_and_keep_volume("web")
        self.boot_from(put_back)
        self.attach("web")
        self.assertEqual(self.recovered_text_of("logs"), later)
        self.assertIn("later", self.incus("storage", "volume", "snapshot", "list", "data", "logs-replica"))
        self.wait_no_problem("files_unlisted", "files_missing")

    def test_volume_that_was_written_between_two_detachments_and_a_rejoin(self):
        self.keep_detached_volume()
        put_back = self.copy_disks(self.owner, self.owner.dir, self.disk_of(self.owner))
        later = self.write_through("web")
        self.delete_and_keep_volume("web")
        self.holder.power_off()
        put_back()
        self.owner.power_on()
        self.rejoin(self.holder)
        self.attach("web")
        self.assertEqual(self.recovered_text_of("logs"), later)

    def test_volume_that_was_attached_to_an_instance_whose_older_files_are_accepted(self):
        self.keep_detached_volume()
        put_back = self.copy_all_but_the_replicas()
        later = self.write_through("web")
        self.boot_from(put_back)
        self.wait_problem("replica_is_newer")
        self.muster("accept-files", "web")
        self.sync("web")
        self.attach("web")
        self.assertEqual(self.recovered_text_of("logs"), later)

    def check_volume_of_a_later_instance(self, rejoins):
        self.launch("db", self.owner, REPLICATED, volume="logs")
        self.sync("db")
        put_back = self.copy_all_but_the_replicas()
        self.incus("delete", "--force", "db")
        text = self.launch("web", self.owner, REPLICATED)
        later = self.write_through("web")
        self.boot_from(put_back)
        if rejoins:
            self.rejoin(self.holder)
        self.sync("db")
        wait_for(lambda: any("replica of instance default/web" in one["cause"] for one in self.problems("files_unlisted")), DEADLINE_S, 0.5)
        self.recover_files(self.holder)
        self.muster("replica", "promote", "web")
        self.assertEqual((self.text_of("web"), self.text_of(("data", "logs-replica"))), (text, later))
        self.assertEqual(self.volumes(), [("logs", "n1"), ("logs-replica", "n2")])

    def test_volume_of_an_instance_that_was_created_after_the_copy(self):
        self.check_volume_of_a_later_instance(rejoins=False)

    def test_volume_of_an_instance_that_was_created_after_the_copy_and_a_rejoin(self):
        self.check_volume_of_a_later_instance(rejoins=True)

    def test_volume_that_is_recovered_from_an_older_pool_waits_for_its_replica(self):
        self.holder, self.owner = self.owner, self.holder  # the only voter stays
        self.keep_detached_volume()
        put_back = self.copy_disks(self.owner, self.disk_of(self.owner))
        later = self.write_through("web")
        self.delete_and_keep_volume("web")
        put_back()
        self.rejoin(self.owner)
        self.recover_files(self.owner)
        self.assertIn("/logs", self.wait_problem("files_set_back")["entity_url"])
        self.muster("replica", "promote", "data/logs")
        self.assertEqual(self.text_of(("data", "logs")), later)

    def test_attached_volume_that_is_recovered_from_an_older_copy_waits(self):
        self.holder, self.owner = self.owner, self.holder
        self.launch("db", self.owner, REPLICATED, volume="logs")
        self.sync("db")
        put_back = self.copy_disks(self.owner, f"{self.disk_of(self.owner)}/custom")
        self.act("db", "restart")
        self.write_volume("logs")
        self.sync("db")
        put_back()
        self.rejoin(self.owner)
        self.recover_files(self.owner)
        self.assertIn("/logs", self.wait_problem("files_set_back")["entity_url"])
        self.assertIn("older than its record", self.error_of("PUT", "/1.0/instances/db/state", {"action": "start"}))


if __name__ == "__main__":
    unittest.main()
