"""Tests what a server brings along when it joins again, and what remains of a server that does not."""
import glob
import json
import os
import shutil
import signal
import time
import unittest

from disasters import DEADLINE_S, REPLICATED, ROLLBACK_KINDS, DisasterTest
from image_builder import damage, fingerprint_of
from loopback import wait_for

VOLUMES = "/1.0/storage-pools/data/volumes/custom"
MAINTENANCE_S = 25  # the replicas are maintained every 20 s


class ReplicaTest(DisasterTest):
    def setUp(self):
        self.start(4)

    def replicate(self):
        """Returns the owner of a new instance, and the server with its replica. Neither is asked afterwards."""
        owner = self.cluster[3]
        self.launch("db", owner, REPLICATED, volume="logs")
        self.api.done("POST", "/1.0/instances/db/snapshots", {"name": "first"})
        holder, = self.sync("db")
        self.asked = next(server for server in self.cluster.members if server not in (owner, holder))
        return owner, holder


class Replicas(ReplicaTest):
    def assert_promotion_restores_everything(self):
        self.muster("replica", "promote", "db")
        self.assertEqual({disk: self.text_of(disk) for disk in self.texts}, self.texts)
        self.assertEqual((self.snapshots_of("db"), self.running_texts()), (["first"], [self.texts["db"]]))

    def recover_quorum_without(self, *dead):
        for server in self.cluster.members:
            server.power_off()
        self.muster("recover", "--confirm-dead", ",".join(server.name for server in dead), "--yes")
        self.asked.power_on()

    def test_replica_survives_the_replacement_of_its_member(self):
        owner, holder = self.replicate()
        self.recover_quorum_without(owner)
        self.assertIn("replica of instance default/db", self.reset(holder))
        asked = self.asked.muster("token", holder.name, "--replace")
        self.assertRegex(asked.stderr, "has the only copy of: instance default/db, storage volume default/logs")
        self.muster("join", asked.stdout.strip(), on=holder)
        self.incus("cluster", "remove", "--force", "--yes", owner.name)
        wait_for(lambda: json.loads(self.muster("replica", "list", "db", "--json"))["instances"][0]["replicas"][0]["usable"], DEADLINE_S, 0.5)
        self.assert_promotion_restores_everything()

    def test_replica_is_offered_after_the_cluster_has_lost_its_record(self):
        owner, holder = self.replicate()
        wait_for(lambda: b"first" in holder.run("sh", "-c", f"cat {self.disk_of(holder)}/replicas/*/records | tr -cd a-z").encode(), DEADLINE_S, 1)
        self.recover_quorum_without(owner)
        for server in (holder, owner):
            self.incus("cluster", "remove", "--force", "--yes", server.name)
        self.assertEqual(self.shown("db"), {})
        self.reset(holder)
        self.muster("join", self.muster("token", holder.name).strip(), "--pool", f"data:source={self.disk_of(holder)}", on=holder)
        self.assertIn("replica of instance default/db", self.wait_problem("files_unlisted")["cause"])
        self.assertIn('Container "db"', self.recover_files(holder))
        self.wait_problem("promotion_awaited")
        self.assert_promotion_restores_everything()
        self.wait_no_problem("files_unlisted", "promotion_awaited")

    def test_owner_that_joins_again_with_an_older_disk_does_not_overwrite_the_replica(self):
        owner, holder = self.replicate()
        put_back = self.copy_disks(owner, self.disk_of(owner))
        self.write("db")
        self.write_volume("logs")
        self.sync("db")
        put_back()
        self.rejoin(owner)
        self.recover_files(owner)
        self.wait_problem("replica_is_newer")
        self.assertIn("older than its replica", self.error_of("PUT", "/1.0/instances/db/state", {"action": "start"}))
        self.assert_promotion_restores_everything()

    def test_replica_from_before_a_move_to_the_server_goes_with_the_instance_after_a_rejoin(self):
        self.launch("db", self.cluster[3], REPLICATED)
        holder, = self.sync("db")
        self.asked = next(server for server in self.cluster.members if server is not holder)
        self.act("db", "stop")
        self.api.done("POST", "/1.0/instances/db", {"migration": True, "pool": "default"})
        self.incus("move", "db", "--target", holder.name)
        self.sync("db")
        replica, = glob.glob(f"{self.disk_of(holder)}/replicas/*")
        self.rejoin(holder)
        self.recover_files(holder)
        time.sleep(MAINTENANCE_S)
        self.incus("delete", "db")
        wait_for(lambda: not os.path.exists(replica), DEADLINE_S, 0.5)

    def test_directory_that_a_move_has_left_goes_with_the_instance_after_a_rejoin(self):
        self.launch("db", self.cluster[3])
        self.incus("move", "db", "--target", "n3")
        left, = glob.glob(f"{self.disk_of(self.cluster[2])}/replicas/*")
        self.rejoin(self.cluster[2])
        self.recover_files(self.cluster[2])
        self.incus("delete", "--force", "db")
        wait_for(lambda: not os.path.exists(left), DEADLINE_S, 0.5)

    def test_directory_that_a_move_has_left_does_not_block_the_deletion_of_its_pool(self):
        self.launch("db", self.cluster[3])
        self.incus("move", "db", "--target", "n3")
        left, = glob.glob(f"{self.disk_of(self.cluster[2])}/replicas/*")
        self.rejoin(self.cluster[2])
        self.recover_files(self.cluster[2])
        self.incus("delete", "--force", "db")
        self.incus("storage", "delete", "data")
        self.assertFalse(os.path.exists(left))

    def test_replica_that_was_turned_off_goes_after_both_servers_have_joined_again(self):
        owner, holder = self.replicate()
        replica, = glob.glob(f"{self.disk_of(holder)}/replicas/*")
        holder.power_off()
        self.incus("config", "unset", "db", "cluster.replicas")
        wait_for(lambda: not any(one["replicas"] for one in json.loads(self.muster("replica", "list", "--json"))["instances"]), DEADLINE_S, 0.5)
        self.rejoin(owner)
        self.recover_files(owner)
        self.rejoin(holder)
        wait_for(lambda: not os.path.exists(replica), DEADLINE_S, 0.5)
        self.assertEqual({disk: self.text_of(disk) for disk in self.texts}, self.texts)

    def test_sent_syncs_outlast_a_rejoin_only_while_the_instance_has_no_files(self):
        owner, _ = self.replicate()
        sent, = glob.glob(f"{self.disk_of(owner)}/replicas/*")
        self.rejoin(owner)
        os.utime(sent, (0, 0))  # a directory that has just changed is kept in any case
        time.sleep(MAINTENANCE_S)
        self.assertEqual((self.shown("db")["status"], os.path.exists(sent)), ("Error", True))
        self.recover_files(owner)
        self.incus("delete", "--force", "db")
        wait_for(lambda: not os.path.exists(sent), DEADLINE_S, 0.5)


class Volumes(DisasterTest):
    def setUp(self):
        self.server = self.start(3)[2]

    def test_backup_for_an_instance_of_another_member_survives_a_rejoin(self):
        self.launch("db", self.server, REPLICATED)
        self.sync("db")
        self.api.done("POST", "/1.0/instances/db/backups", {"name": "kept"})
        before = self.api.get("/1.0/instances/db/backups/kept/export").body
        self.server.power_off()
        wait_for(lambda: self.asked.muster("replica", "promote", "db").returncode == 0, DEADLINE_S, 1)
        self.rejoin(self.server)
        wait_for(lambda: self.api.get("/1.0/instances/db/backups/kept/export").body == before, DEADLINE_S, 0.5)

    def test_backup_of_a_promoted_instance_survives_the_rejoin_of_its_former_owner(self):
        self.launch("db", self.cluster[2], REPLICATED)
        self.sync("db")
        self.api.done("POST", "/1.0/instances/db/backups", {"name": "kept"})
        backup = self.api.get("/1.0/instances/db/backups/kept/export").body
        self.rejoin(self.cluster[2])
        wait_for(lambda: self.asked.muster("replica", "promote", "db").returncode == 0, DEADLINE_S, 0.5)
        self.recover_files(self.cluster[2])
        self.assertEqual(self.api.get("/1.0/instances/db/backups/kept/export").body, backup)

    def test_records_of_lost_volumes_stay(self):
        self.launch("db", self.server, pool="default")
        self.create_volume("logs", self.server)
        self.api.done("PATCH", "/1.0/instances/db", {"devices": {"data": {"type": "disk", "pool": "data", "source": "logs", "path": "/data"}}})
        self.server.power_off()
        shutil.rmtree(self.disk_of(self.server))
        os.mkdir(self.disk_of(self.server))
        self.rejoin(self.server)
        self.assertEqual((self.wait_problem("files_missing")["object"], self.api.get(f"{VOLUMES}/logs").metadata["status"]), ("logs on n3", "Error"))
        self.assertIn("are lost", self.api.get(f"{VOLUMES}/logs/files?path=/").json["error"])
        self.recover_files(self.server)
        self.assertEqual(self.text_of("db"), self.texts["db"])
        self.assertIn('storage volume "logs" are lost', self.error_of("PUT", "/1.0/instances/db/state", {"action": "start"}))
        self.incus("config", "device", "remove", "db", "data")
        self.api.done("DELETE", f"{VOLUMES}/logs")
        self.act("db", "start")
        self.assertEqual(self.problems(*ROLLBACK_KINDS), [])

    def test_deleting_the_record_of_a_lost_volume_leaves_its_surviving_files(self):
        for name in ("logs", "mail"):
            self.create_volume(name, self.server)
        self.api.done("POST", f"{VOLUMES}/mail/snapshots", {"name": "first"})
        self.rejoin(self.server)
        self.assertEqual({one["object"] for one in self.problems("files_missing")}, {"logs on n3", "mail on n3"})
        self.api.done("DELETE", f"{VOLUMES}/logs")
        time.sleep(35)  # the cleanup discards a volume without a record after 20 s, and runs every 10 s
        self.recover_files(self.server)
        self.assertEqual({disk: self.text_of(disk) for disk in self.texts}, self.texts)
        self.assertEqual((len(self.api.get(f"{VOLUMES}/mail/snapshots").metadata), self.problems(*ROLLBACK_KINDS)), (1, []))


class Images(DisasterTest):
    def test_only_intact_file_of_an_image_survives_a_rejoin(self):
        first, second = self.start(2)
        fingerprint = self.api.get("/1.0/images/aliases/tiny").metadata["target"]
        wait_for(lambda: len(self.api.get(f"/1.0/images/{fingerprint}").metadata["locations"]) == 2, DEADLINE_S, 0.3)
        self.reset(second)
        damage(first, fingerprint)
        self.muster("join", self.replacement_token(second), on=second)
        wait_for(lambda: "n2" in self.api.get(f"/1.0/images/{fingerprint}").metadata["locations"], DEADLINE_S, 0.3)
        self.assertEqual(fingerprint_of(self.api.get(f"/1.0/images/{fingerprint}/export").body), fingerprint)


class RunningContainers(DisasterTest):
    def test_server_does_not_start_beside_containers_that_it_has_forgotten(self):
        server, = self.start(1)
        text = self.launch("db", server, pool="default")
        server.kill(signal.SIGTERM)
        os.rename(server.dir, f"{server.dir}.aside")
        self.assertEqual(server.start().process.wait(60), 1)
        self.assertRegex(server.log_text(), r"still run.*i\d+ \(process \d+\).*muster shutdown --data-dir")
        self.assertEqual(self.running_texts(), [text])
        self.muster("shutdown")
        self.assertEqual(self.running_texts(), [])
        server.start().wait_ready()

    def test_reset_names_the_instances_in_memory(self):
        server, = self.start(1)
        self.api.done("POST", "/1.0/storage-pools", {"name": "memory", "driver": "tmpfs", "config": {"size": "64MiB"}})
        self.launch("cache", server, pool="memory")
        self.launch("db", server, volume="logs")
        server.kill(signal.SIGTERM)
        refusal = self.muster("reset", "--stop-containers", code=1)
        self.assertRegex(refusal, "stay on the disk.*: instance default/db, storage volume default/logs")
        self.assertRegex(refusal, "a reset empties: instance default/cache")
        self.assertEqual(len(self.running_texts()), 2)


if __name__ == "__main__":
    unittest.main()
