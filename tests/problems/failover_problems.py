"""Provokes the problems of failovers and replicas."""
import contextlib
import glob
import json
import os
import pathlib
import shutil
import time

from hosts import run
from loopback import wait_for
from protected import PROTECTED
from reboots import power_on_all
from views import SETTLING_S, ProblemTest, covers

FAILOVER = {"cluster.healing_threshold": "6"}


class FailoverProblemTest(ProblemTest):
    def wait_protected(self, name, project="default"):
        wait_for(lambda: json.loads(self.muster("replica", "list", name, "--project", project, "--json"))["instances"][0]["possible"], 120, 0.5)

    def wait_running(self, name, away_from=""):
        def runs():
            shown = self.api.get(f"/1.0/instances/{name}").metadata
            return shown and shown["status"] == "Running" and shown["location"] != away_from
        wait_for(runs, 120, 0.5)

    def add_small_pool(self, size):
        """Creates the pool "small" with a disk of its own on each member, and returns the disks."""
        disks = {}
        for host in self.cluster.members:
            disks[host.name] = host.add_disk(f"{self.cluster.folder}/disk-of-{host.name}", "ext4", size, "-m0")
            os.mkdir(f"{disks[host.name]}/pool")
            self.api.done("POST", f"/1.0/storage-pools?target={host.name}",
                          {"name": "small", "driver": "dir", "config": {"source": f"{disks[host.name]}/pool"}})
        self.api.done("POST", "/1.0/storage-pools", {"name": "small", "driver": "dir"})
        return disks

    def launch_in_small_pool(self, name, target, config=None):
        self.launch(name, target, config, devices={"root": {"type": "disk", "path": "/", "pool": "small"}})


def fill(disk, free_bytes):
    run("fallocate", "-l", str(shutil.disk_usage(disk).free - free_bytes), f"{disk}/filler")


class Failovers(FailoverProblemTest):
    @covers("failed_over", "scriptlet_failed")
    def test_each_failover_is_a_new_problem(self):
        self.start(3, FAILOVER)
        self.launch("db", "n3", PROTECTED)
        warnings = set()
        for scriptlet in ("", 'def instance_placement(request, candidate_members):\n  fail("broken")'):
            self.wait_protected("db")
            self.configure({"instances.placement.scriptlet": scriptlet})
            self.cluster[2].power_off()
            kinds = ("member_down", "failed_over", *["scriptlet_failed"] * bool(scriptlet))
            self.expect_open(*kinds, without_message=("failed_over",))
            self.assertIn("1 instance failed over", self.inbox.of("member_down")[-1]["subject"])
            warnings |= {one["warning"] for one in self.problems("failed_over") if not one["acknowledged"]}
            self.acknowledge("failed_over", "scriptlet_failed")
            self.configure({"instances.placement.scriptlet": ""})
            self.cluster.restart(self.cluster[2])
            self.expect_resolved(*kinds)
            self.api.done("POST", "/1.0/cluster/members/n3/state", {"action": "restore"})
        self.assertEqual(len(warnings), 2)

    def test_member_that_dies_while_failover_is_suspended_gets_the_advice_to_promote(self):
        self.start(3, FAILOVER)
        self.launch("db", "n3", PROTECTED)
        self.wait_protected("db")
        self.muster("failover", "suspend")
        self.cluster[2].power_off()
        message, = wait_for(lambda: self.inbox.of("member_down"), 120, 1)
        self.assertIn("muster replica promote db --member-is-off", message["text"])
        self.assertNotRegex(message["text"], "fails its protected|failover begins")
        self.muster("failover", "resume")
        self.assertRegex(self.problems("member_down")[0]["action"], "until about .* UTC. They fail over after that time")

    @covers("evacuation_overruled", "failback_failed")
    def test_evacuated_member_takes_an_instance_that_cannot_move_back(self):
        n3 = self.start(3, {**FAILOVER, "cluster.healing_failback": "true"})[2]
        self.api.done("PATCH", "/1.0/cluster/members/n1", {"config": {"scheduler.instance": "manual"}})
        self.launch("db", "n3", PROTECTED, devices={"web": {"type": "proxy", "listen": "tcp:0.0.0.0:8080", "connect": "tcp:127.0.0.1:80"}})
        self.wait_protected("db")
        self.api.done("POST", "/1.0/cluster/members/n2/state", {"action": "evacuate"})
        n3.power_off()
        self.wait_running("db", away_from="n3")
        self.expect_open("evacuation_overruled")
        self.acknowledge("evacuation_overruled")
        self.expect_resolved("evacuation_overruled")
        n3.boot().serve(8080)
        n3.power_on()
        self.expect_open("failback_failed")
        self.assertIn("8080", self.problems("failback_failed")[0]["cause"])
        n3.stop_services()
        self.api.done("POST", "/1.0/cluster/members/n3/state", {"action": "restore"})
        self.expect_resolved("failback_failed")

    @covers("host_defective")
    def test_member_whose_liblxc_has_no_configuration_cannot_start_instances(self):
        host = self.start(3)[1]
        host.run("mount", "-t", "tmpfs", "none", "/usr/share/lxc/config")
        self.expect_open("host_defective")
        self.delete_warning("host_defective")
        host.run("umount", "/usr/share/lxc/config")
        self.expect_resolved("host_defective")

    @covers("promotion_awaited", "volume_promotion_awaited", "instance_files_missing")
    def test_replaced_member_leaves_instances_without_files(self):
        self.start(3)
        self.api.done("POST", "/1.0/storage-pools/default/volumes/custom?target=n3", {"name": "data"})
        self.launch("kept", "n3", {"cluster.replicas": "1"}, devices={"data": {"type": "disk", "pool": "default", "source": "data", "path": "/data"}})
        self.launch("bare", "n3")
        wait_for(lambda: any(one["age_ms"] is not None for one in self.overview()["replicas"]), 120, 0.5)
        self.muster("replica", "sync", "kept")
        self.api.done("PUT", "/1.0/instances/kept", {**self.api.get("/1.0/instances/kept").metadata, "devices": {}})
        lost = self.cluster[2]
        lost.power_off()
        self.expect_open("member_down")
        lost.lose_data_dir()
        lost.start("--join", self.muster("token", "n3", "--replace").strip()).wait_ready()
        self.expect_open("promotion_awaited", "volume_promotion_awaited", "instance_files_missing")
        self.assertIn("muster replica promote default/data", self.inbox.of("volume_promotion_awaited")[0]["text"])
        self.muster("replica", "promote", "default/data")
        self.muster("replica", "promote", "kept")
        self.api.done("DELETE", "/1.0/instances/bare")
        self.expect_resolved("promotion_awaited", "volume_promotion_awaited", "instance_files_missing", "member_down")


class Protection(FailoverProblemTest):
    @covers("failover_impossible")
    def test_problem_of_a_tenant_reaches_the_operator_only_if_the_operator_must_fix_it(self):
        self.start(3, FAILOVER)
        self.cluster.tenant("shop")
        self.launch("db", "n2", {"cluster.healing": "replica"}, "shop")
        problem, = wait_for(lambda: self.problems("failover_impossible"), 90, 1)
        time.sleep(SETTLING_S)
        self.assertEqual((problem["fixer"], self.overview()["state"], self.inbox.messages), ("project", "well", {}))
        self.api.done("PATCH", "/1.0/instances/db?project=shop", {"config": PROTECTED})
        self.configure({"cluster.healing_threshold": ""})
        self.expect_open("failover_impossible")
        self.assertIn("cluster.healing_threshold is not set", self.inbox.of("failover_impossible")[0]["text"])
        self.configure(FAILOVER)
        self.expect_resolved("failover_impossible")

    @covers("too_few_voters", "watchdog_unavailable")
    def test_failover_that_is_set_up_incompletely(self):
        self.assertFalse(os.path.exists("/dev/watchdog31"))
        self.start(2, FAILOVER)
        self.configure({"cluster.healing_watchdog": "/dev/watchdog31"}, "n2")
        self.expect_open("too_few_voters", "watchdog_unavailable")
        self.configure({"cluster.healing_watchdog": ""}, "n2")
        self.cluster.add("n3")
        self.expect_resolved("too_few_voters", "watchdog_unavailable")

    @covers("replica_late")
    def test_syncs_that_keep_failing_send_a_message(self):
        self.start(2)
        disks = self.add_small_pool("100M")
        self.launch_in_small_pool("db", "n1", {"cluster.replicas": "1", "cluster.replicas.interval": "1s"})
        wait_for(lambda: any(one["age_ms"] is not None for one in self.overview()["replicas"]), 120, 0.5)
        fill(disks["n2"], 1 << 20)
        self.api.done("POST", "/1.0/instances/db/files?path=/data", os.urandom(8 << 20), headers={"X-Incus-type": "file"})
        self.expect_open("replica_late", deadline_s=300)
        os.remove(f"{disks['n2']}/filler")
        self.expect_resolved("replica_late")

    def test_replica_is_synced_soon_after_a_shutdown_of_the_cluster(self):
        """The first sync after a boot may find the pool not mounted yet."""
        self.start(3)
        for host in self.cluster.members:
            self.api.done("POST", f"/1.0/storage-pools?target={host.name}", {"name": "fast", "driver": "btrfs", "config": {"size": "512MiB"}})
        self.api.done("POST", "/1.0/storage-pools", {"name": "fast", "driver": "btrfs"})
        for host in self.cluster.members:
            self.launch(f"db-{host.name}", host.name, {"cluster.replicas": "1", "cluster.replicas.interval": "10M"},
                        devices={"root": {"type": "disk", "path": "/", "pool": "fast"}})

        def are_synced():
            return sum(one["age_ms"] is not None for one in self.overview()["replicas"]) == 3
        wait_for(are_synced, 120, 0.5)
        self.muster("shutdown", "--cluster")
        for host in self.cluster.members:
            host.power_off()
        power_on_all(self.cluster.members)
        wait_for(are_synced, 120, 0.5)
        self.assertEqual([one for one in self.api.get("/1.0/warnings?recursion=1").metadata if one["type"] == "Replica is late"], [])

    @covers("failover_drill_failed")
    def test_damaged_replica_of_a_tenant_reaches_the_operator(self):
        self.start(3, FAILOVER)
        self.cluster.tenant("shop")
        self.launch("web", "n1", {**PROTECTED, "cluster.replicas.interval": "1H", "cluster.drill.timeout": "10"}, "shop")
        self.api.done("POST", "/1.0/instances/web/files?path=/precious&project=shop", "content", headers={"X-Incus-type": "file"})
        self.wait_protected("web", "shop")
        self.muster("replica", "sync", "web", "--project", "shop")
        self.muster("drill", "web", "--project", "shop", "--check", "false", code=1)
        self.assertEqual([one["fixer"] for one in self.problems("failover_drill_failed")], ["project"])
        copy, = (path for host in self.cluster.members[1:] for path in pathlib.Path(host.dir).rglob("precious"))
        copy.unlink()
        self.muster("drill", "web", "--project", "shop", code=1)
        self.expect_open("failover_drill_failed")
        self.muster("replica", "sync", "--full", "web", "--project", "shop")
        self.muster("drill", "web", "--project", "shop")
        self.expect_resolved("failover_drill_failed")

    @covers("kept_files_at_risk", "kept_files_deleted")
    def test_files_kept_after_a_failover_on_a_full_disk(self):
        self.start(3, FAILOVER)
        disk = self.add_small_pool("200M")["n3"]
        self.launch_in_small_pool("db", "n3", PROTECTED)
        self.wait_protected("db")
        self.cluster[2].power_off()
        self.wait_running("db", "n3")
        self.cluster.restart(self.cluster[2])
        wait_for(lambda: glob.glob(f"{disk}/pool/trash/*/lost"), 120, 1)
        fill(disk, 7 << 20)
        self.expect_open("kept_files_at_risk")
        with contextlib.suppress(OSError), open(f"{disk}/more", "wb") as more:
            more.write(bytes(20 << 20))
        self.expect_open("kept_files_deleted")
        self.acknowledge("kept_files_deleted")
        self.expect_resolved("kept_files_at_risk", "kept_files_deleted")


class Quorum(FailoverProblemTest):
    @covers("instances_fenced")
    def test_lost_quorum_is_explained_while_it_lasts_and_afterwards(self):
        self.start(3, FAILOVER)
        self.launch("web", "n1", PROTECTED)
        self.wait_protected("web")
        for host in self.cluster.members[1:]:
            host.power_off()
        self.expect_open("no_quorum")
        self.assertRegex(self.muster("status", code=2), "n1: has stopped its protected instances.*: web. They start when the quorum returns")
        self.assertIn("They start when the quorum returns", self.inbox.of("no_quorum")[0]["text"])
        for host in self.cluster.members[1:]:
            host.power_on()
        self.expect_resolved("no_quorum")
        self.expect_repair("instances_fenced")
        self.assertEqual(self.muster("history").count("had no quorum from"), 1)
