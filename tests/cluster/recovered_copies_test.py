"""Tests the recovery of files and replicas whose instance has continued elsewhere, or was deleted."""
import glob
import json
import pathlib
import time
import unittest

from clients import run_in
from disasters import DEADLINE_S, REPLICATED
from loopback import wait_for
from surviving_disks_test import MAINTENANCE_S, VOLUMES, ReplicaTest


class RecoveredCopies(ReplicaTest):
    def test_second_copy_from_before_a_promotion_gets_other_names(self):
        self.launch("db", self.cluster[3], REPLICATED, volume="logs")
        copies = {}
        for suffix in ("-before-failover", "-before-failover-2"):
            self.sync("db")
            copies[f"db{suffix}"] = self.write("db") + self.write_volume("logs")
            self.cluster[3].power_off()
            self.rejoin(self.cluster[3])
            wait_for(lambda: self.asked.muster("replica", "promote", "db").returncode == 0, DEADLINE_S, 0.5)
            self.recover_files(self.cluster[3])
            self.incus("move", "db", "--target", "n4")
        for name, texts in copies.items():
            self.incus("start", name)
            self.assertEqual(self.incus("exec", name, "--", "cat", "/text", "/data/text"), texts)

    def abandon_files(self):
        """Lets "db" continue from its replica, while n4 joins again with later files."""
        self.cluster[3].power_off()
        self.rejoin(self.cluster[3])
        wait_for(lambda: self.asked.muster("replica", "promote", "db").returncode == 0, DEADLINE_S, 0.5)

    def test_copy_keeps_its_own_volume_if_its_recovery_is_repeated(self):
        self.launch("db", self.cluster[3], REPLICATED, volume="logs")
        self.create_volume("logs-before-failover", self.cluster[2])
        self.sync("db")
        later = self.write("db") + self.write_volume("logs")
        self.abandon_files()
        self.incus("project", "set", "default", "limits.instances=1")
        wait_for(lambda: "Reached maximum" in self.cluster[3].unix().ask("POST", "/internal/recover/import", {"pools": [{"name": "data"}]}).json["error"],
                 DEADLINE_S, 0.5)
        self.incus("project", "unset", "default", "limits.instances")
        self.recover_files(self.cluster[3])
        self.incus("start", "db-before-failover-2")
        self.assertEqual(self.incus("exec", "db-before-failover-2", "--", "cat", "/text", "/data/text"), later)

    def test_copies_of_volumes_with_long_names_stay_apart(self):
        first, second = ("customer-billing-shard-in-the-central-region-of-europe-" + end for end in ("data", "wal"))
        self.launch("db", self.cluster[3], REPLICATED, volume=first)
        self.create_volume(second, self.cluster[3])
        self.incus("storage", "volume", "attach", "data", second, "db", "wal", "/wal")
        self.sync("db")
        later = self.write_volume(first) + self.write_volume(second)
        self.abandon_files()
        self.recover_files(self.cluster[3])
        self.incus("start", "db-before-failover")
        self.assertEqual(self.incus("exec", "db-before-failover", "--", "cat", "/data/text", "/wal/text"), later)

    def test_replica_from_before_a_move_to_another_project_is_recovered(self):
        owner = self.cluster[3]
        text = self.launch("db", owner, REPLICATED)
        holder, = self.sync("db")
        self.asked = next(server for server in self.cluster.members if server not in (owner, holder))
        holder.power_off()
        self.incus("project", "create", "other", "--config=features.images=false", "--config=features.profiles=false")
        for line in ("stop -f db", "config unset db cluster.replicas", "move db --target-project other"):
            self.incus(*line.split())
        wait_for(lambda: not any(one["replicas"] for one in json.loads(self.muster("replica", "list", "--json"))["instances"]), DEADLINE_S, 0.5)
        self.rejoin(owner)
        self.rejoin(holder)
        self.recover_files(holder)
        self.muster("replica", "promote", "db", "--project", "other")
        self.assertEqual(self.api.get("/1.0/instances/db/files?path=/text&project=other").body.decode(), text)

    def test_replica_of_a_deleted_instance_is_recovered_beside_its_namesakes(self):
        owner, holder = self.replicate()
        wait_for(lambda: b"first" in holder.run("sh", "-c", f"cat {self.disk_of(holder)}/replicas/*/records | tr -cd a-z").encode(), DEADLINE_S, 1)
        deleted = self.texts["db"] + self.texts["data", "logs"]
        holder.power_off()
        self.incus("delete", "--force", "db")
        self.incus("storage", "volume", "delete", "data", "logs")
        self.rejoin(holder)
        wait_for(lambda: not self.error_of("POST", f"{VOLUMES}?target={holder.name}", {"name": "logs"}), DEADLINE_S, 0.5)
        namesakes = self.launch("db", owner), self.write_volume("logs")
        self.recover_files(holder)
        self.muster("replica", "promote", "db-replica")
        self.assertEqual(run_in(self.api, "db-replica", "cat", "/text", "/data/text")[1], deleted)
        self.assertEqual((self.text_of("db"), self.text_of(("data", "logs"))), namesakes)

    def test_replica_of_a_deleted_instance_is_recovered_without_touching_its_volume(self):
        _, holder = self.replicate()
        synced = self.texts["data", "logs"]
        holder.power_off()
        self.incus("delete", "--force", "db")
        self.write_volume("logs")
        self.rejoin(holder)
        self.recover_files(holder)
        self.muster("replica", "promote", "db")
        self.assertEqual({disk: self.text_of(disk) for disk in self.texts}, self.texts)
        self.assertEqual((self.text_of(("data", "logs-replica")), self.problems("files_missing")), (synced, []))

    def test_promotion_of_an_adopted_replica_spares_a_volume_that_has_moved_to_its_member(self):
        _, holder = self.replicate()
        holder.power_off()
        self.incus("delete", "--force", "db")
        self.write_volume("logs")
        self.rejoin(holder)
        wait_for(lambda: not self.error_of("POST", f"{VOLUMES}/logs?target={holder.name}", {
            "name": "logs", "pool": "data", "migration": True, "source": {"location": "n4"}}), DEADLINE_S, 0.5)
        self.recover_files(holder)
        self.muster("replica", "promote", "db")
        self.assertEqual({disk: self.text_of(disk) for disk in self.texts}, self.texts)

    def test_later_replica_stays_and_is_named_if_its_instance_was_recovered_from_an_older_disk(self):
        owner = self.cluster[3]
        self.launch("db", owner)
        put_back = self.copy_disks(owner, self.disk_of(owner))
        self.incus("config", "set", "db", "cluster.replicas=1")
        newer = self.write("db")
        holder, = self.sync("db")
        self.asked = next(server for server in self.cluster.members if server not in (owner, holder))
        holder.power_off()
        self.incus("config", "unset", "db", "cluster.replicas")  # an instance without replicas gets a new id from its recovery
        wait_for(lambda: not any(one["replicas"] for one in json.loads(self.muster("replica", "list", "--json"))["instances"]), DEADLINE_S, 0.5)
        put_back()
        self.rejoin(owner)
        self.recover_files(owner)
        self.rejoin(holder)
        time.sleep(MAINTENANCE_S)
        wait_for(lambda: any("replica in " in one["cause"] for one in self.problems("files_unlisted")), DEADLINE_S, 0.5)
        refusal = holder.unix().ask("POST", "/internal/recover/import", {"pools": [{"name": "data"}]}).json["error"]
        self.assertRegex(refusal, 'replicas/i.* from before the instance "db" was recovered')
        self.assertEqual([pathlib.Path(path).read_text() for path in glob.glob(f"{self.disk_of(holder)}/replicas/*/own/**/text", recursive=True)], [newer])

    def test_sync_of_a_move_does_not_fail_the_recovery_of_a_removed_member(self):
        for target in (*(f"--target {server.name} size=512MiB" for server in self.cluster.members), ""):
            self.incus("storage", "create", "fast", "btrfs", *target.split())
        text, target = self.launch("db", self.cluster[2], pool="fast"), self.cluster[3]
        self.incus("move", "db", "--target", target.name)
        target.power_off()
        wait_for(lambda: not self.error_of("DELETE", f"/1.0/cluster/members/{target.name}?force=1"), DEADLINE_S, 0.5)
        self.reset(target)
        self.muster("join", self.muster("token", target.name).strip(), on=target)
        self.recover_files(target)
        self.assertEqual(self.text_of("db"), text)

    def assert_backup_elsewhere_survives_two_rejoins(self, replicas):
        """The backup's member joins again while the owner is down, so the record beside the owner's files names its former id."""
        keeper = self.cluster[3]
        self.launch("db", keeper, {"cluster.replicas": "1"}, pool="default")
        owner, = self.sync("db")
        self.asked = next(server for server in self.cluster.members if server not in (keeper, owner))
        self.api.done("POST", "/1.0/instances/db/backups", {"name": "kept"})
        url = "/1.0/instances/db/backups/kept"
        before = self.api.get(url).metadata["created_at"], self.api.get(f"{url}/export").body
        keeper.power_off()
        wait_for(lambda: self.asked.muster("replica", "promote", "db").returncode == 0, DEADLINE_S, 1)
        self.incus("config", "set", "db", f"cluster.replicas={replicas}")
        if replicas:
            wait_for(lambda: "current" in self.muster("replica", "list", "db"), DEADLINE_S, 0.5)
        self.wait_until_idle(owner)
        owner.power_off()
        self.rejoin(keeper)
        self.rejoin(owner)
        self.recover_files(owner)
        wait_for(lambda: self.api.get(f"{url}/export").status == 200, DEADLINE_S, 0.5)
        self.assertEqual((self.api.get(url).metadata["created_at"], self.api.get(f"{url}/export").body), before)

    def test_backup_on_another_member_survives_when_both_members_join_again(self):
        self.assert_backup_elsewhere_survives_two_rejoins(0)

    def test_backup_of_a_replicated_instance_survives_when_both_members_join_again(self):
        self.assert_backup_elsewhere_survives_two_rejoins(2)


if __name__ == "__main__":
    unittest.main()
