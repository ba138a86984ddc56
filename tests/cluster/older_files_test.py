"""Tests `incus admin recover` on files that are older than the record that they would replace."""
import glob
import os
import shutil
import unittest

from disasters import DEADLINE_S, REPLICATED, DisasterTest
from loopback import wait_for

LOGS = ("data", "logs")


class OlderFiles(DisasterTest):
    def setUp(self):
        self.holder, self.owner = self.start(2)

    def copy_pool(self):
        return self.copy_disks(self.owner, self.disk_of(self.owner))

    def undelete(self, name):
        wait_for(lambda: self.asked.muster("undelete", name).returncode == 0, DEADLINE_S, 0.5)

    def delete_keeping_volume(self, name, holder):
        self.incus("delete", "--force", name)
        wait_for(lambda: not glob.glob(f"{self.disk_of(holder)}/replicas/i*"), DEADLINE_S, 0.5)

    def assert_refusal_leads_to_replica(self, name, disk):
        """Runs the command that the refusal names, and expects the last text of the disk."""
        request = {"pools": [{"name": "data"}]}
        wait_for(lambda: self.owner.unix().ask("POST", "/internal/recover/validate", request).status == 200, DEADLINE_S, 0.3)
        self.assertIn(f'"muster replica promote {name}"', self.owner.unix(DEADLINE_S).ask("POST", "/internal/recover/import", request).json["error"])
        self.muster("replica", "promote", name)
        self.assertEqual(self.text_of(disk), self.texts[disk])

    def test_instance_from_before_an_undelete_yields_to_its_replica_after_a_rejoin(self):
        self.launch("db", self.owner, REPLICATED)
        self.sync("db")
        put_back = self.copy_pool()
        self.incus("delete", "--force", "db")
        self.undelete("db")
        self.act("db", "start")
        self.write("db")
        self.sync("db")
        put_back()
        self.rejoin(self.owner)
        self.assert_refusal_leads_to_replica("db", "db")

    def test_volume_from_before_an_undelete_yields_to_its_replica_after_a_rejoin(self):
        self.create_volume("logs", self.owner)
        put_back = self.copy_pool()
        self.incus("storage", "volume", "delete", *LOGS)
        self.undelete("logs")
        self.launch("web", self.owner, REPLICATED)
        self.incus("storage", "volume", "attach", *LOGS, "web", "logs", "/data")
        self.write_volume("logs")
        self.sync("web")
        self.delete_keeping_volume("web", self.holder)
        put_back()
        self.rejoin(self.owner)
        self.assert_refusal_leads_to_replica("data/logs", LOGS)

    def test_earlier_volume_of_the_same_name_yields_to_the_replica(self):
        self.create_volume("logs", self.owner)
        put_back = self.copy_pool()
        self.incus("storage", "volume", "delete", *LOGS)
        self.launch("db", self.owner, REPLICATED, volume="logs")
        self.sync("db")
        self.delete_keeping_volume("db", self.holder)
        put_back()
        self.owner.power_on()
        self.wait_problem("files_missing")
        self.assert_refusal_leads_to_replica("data/logs", LOGS)

    def test_later_volume_of_the_same_name_yields_to_the_replica(self):
        self.launch("db", self.holder, volume="logs")
        self.api.done("POST", f"/1.0/storage-pools/data/volumes/custom?target={self.owner.name}", {"name": "logs"})
        put_back = self.copy_pool()
        self.incus("storage", "volume", "delete", *LOGS, "--target", self.owner.name)
        self.act("db", "stop")
        self.incus("move", "db", "--target", self.owner.name)
        self.incus("config", "set", "db", "cluster.replicas=1")
        self.write_volume("logs")
        self.sync("db")
        self.delete_keeping_volume("db", self.holder)
        put_back()
        self.owner.power_on()
        self.wait_problem("files_missing")
        self.assert_refusal_leads_to_replica("data/logs", LOGS)

    def test_older_instance_raises_a_warning_if_its_replica_is_not_newer(self):
        self.launch("db", self.owner, {"cluster.replicas": "1", "cluster.replicas.interval": "1H"})
        self.sync("db")
        put_back = self.copy_pool()
        self.api.done("POST", "/1.0/instances/db/snapshots", {"name": "later"})
        self.wait_until_idle(self.owner)
        put_back()
        self.rejoin(self.owner)
        self.recover_files(self.owner)
        self.assertEqual([one["entity_url"] for one in self.problems("rolled_back")], ["/1.0/instances/db"])

    def test_renamed_volume_gets_its_own_record_instead_of_its_former_name(self):
        self.create_volume("logs", self.owner)
        first = self.texts[LOGS]
        put_back = self.copy_pool()
        self.incus("storage", "volume", "rename", *LOGS, "logs-old")
        self.create_volume("logs", self.owner)
        self.wait_until_idle(self.owner)
        put_back()
        self.rejoin(self.owner)
        self.recover_files(self.owner)
        self.assertEqual(self.text_of(("data", "logs-old")), first)
        self.assertEqual([one["entity_url"].rpartition("/")[2] for one in self.problems("files_missing")], ["logs"])

    def test_only_older_files_raise_a_warning_after_a_rejoin(self):
        older = self.launch("db", self.owner, volume="logs")
        self.launch("unchanged", self.owner, pool="default")
        put_back = self.copy_pool()
        self.act("db", "restart")
        self.write("db")
        self.wait_until_idle(self.owner)
        put_back()
        self.rejoin(self.owner)
        self.recover_files(self.owner)
        self.assertEqual(self.text_of("db"), older)
        self.assertEqual({one["entity_url"].rpartition("/")[2] for one in self.problems("rolled_back")}, {"db", "logs"})

    def test_files_from_before_a_move_to_another_pool_raise_a_warning(self):
        for server in self.cluster.members:
            os.mkdir(f"{server.dir}.other")
            self.incus("storage", "create", "other", "dir", "--target", server.name, f"source={server.dir}.other")
        self.incus("storage", "create", "other", "dir")
        older = self.launch("db", self.owner)
        put_back = self.copy_disks(self.owner, self.disk_of(self.owner), f"{self.owner.dir}.other")
        self.act("db", "stop")
        self.api.done("POST", "/1.0/instances/db", {"migration": True, "pool": "other"})
        self.wait_until_idle(self.owner)
        put_back()
        self.owner.power_on()
        self.wait_problem("files_missing")
        self.recover_files(self.owner)
        self.assertIn("later writes are missing", self.wait_problem("rolled_back")["cause"])
        self.assertEqual(self.text_of("db"), older)

    def test_volume_from_before_a_move_is_held(self):
        self.launch("db", self.owner, volume="logs")
        older = self.texts[LOGS]
        put_back = self.copy_servers({server: [self.disk_of(server)] for server in self.cluster.members})
        self.act("db", "stop")
        self.incus("move", "db", "--target", self.holder.name)
        self.write_volume("logs")
        self.incus("delete", "db")
        self.wait_until_idle(self.holder)
        put_back()
        for server in self.cluster.members:
            server.power_on()
        self.wait_problem("files_missing")
        self.recover_files(self.owner)
        self.assertIn("/logs", self.wait_problem("files_set_back")["entity_url"])
        self.muster("accept-files", "data/logs")
        self.assertEqual(self.text_of(LOGS), older)

    def test_files_that_are_lost_before_their_first_position_are_reported(self):
        self.api.done("POST", f"/1.0/instances?target={self.owner.name}", {
            "name": "db", "start": True, "source": {"type": "image", "alias": "tiny"}, "devices": {"root": {"type": "disk", "path": "/", "pool": "data"}}})
        self.owner.power_off()
        directory, = glob.glob(f"{self.disk_of(self.owner)}/containers/*")
        shutil.rmtree(directory)
        self.owner.power_on()
        self.assertEqual(self.wait_problem("files_missing")["entity_url"], "/1.0/instances/db")


if __name__ == "__main__":
    unittest.main()
