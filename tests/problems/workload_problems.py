"""Provokes the problems of containers, of pools that need no guest, and of images."""
import io
import os
import pathlib
import signal
import tarfile
import time

from archived_files_test import with_entries
from holding import monitor_of
from hosts import run
from image_builder import BINARY, damage, failure_of, unified
from loopback import Cluster, upload_image, wait_for
from stalled_storage_test import stalled
from views import SETTLING_S, ProblemTest, covers


def with_large_template(backup):
    out, template = io.BytesIO(), tarfile.TarInfo("backup/container/templates/motd.tpl")
    template.size = 70_000
    with tarfile.open(fileobj=io.BytesIO(backup)) as old, tarfile.open(fileobj=out, mode="w") as new:
        for member in old:
            new.addfile(member, old.extractfile(member) if member.isreg() else None)
            if member.name.endswith("/metadata.yaml"):
                new.addfile(template, io.BytesIO(bytes(template.size)))
    return out.getvalue()


class WorkloadProblemTest(ProblemTest):
    def start_with_image(self, count=1):
        self.start(count, cluster_type=Cluster)
        upload_image(self.api, self.cluster.folder)

    def create_pool(self, name, driver="dir", **config):
        self.api.done("POST", "/1.0/storage-pools", {"name": name, "driver": driver, "config": config})
        return {"root": {"type": "disk", "path": "/", "pool": name}}


class Containers(WorkloadProblemTest):
    def replace_init(self, name, script, project="default"):
        path = f"/1.0/instances/{name}/files?path=/sbin/init&project={project}"
        self.api.done("DELETE", path)
        self.api.done("POST", path, f"#!/bin/sh\nsleep 8; {script}\n".encode(), headers={"X-Incus-mode": "0755"})
        self.act(name, "restart", project)

    def test_instance_that_keeps_crashing_is_reported_although_it_restarts(self):
        self.start(1, cluster_type=Cluster, env={"MUSTER_TEST_NO_JOB_GRACE": "1"})
        upload_image(self.api, self.cluster.folder)
        self.launch("web", config={"boot.autorestart": "true"})
        self.replace_init("web", "exit 3")
        message, = wait_for(lambda: self.inbox.of("job_failing"), 120, 1)
        self.assertIn("exit code 3", message["text"])

    @covers("instance_crashed", "files_left_out", "templates_left_out")
    def test_crash_and_incomplete_import(self):
        self.start_with_image()
        self.launch("web")
        backup = self.api.ask("POST", "/1.0/instances/web/backups", {}, {"Accept": "application/octet-stream"}).body
        self.api.done("POST", "/1.0/instances", with_large_template(with_entries(backup, "backup/container/rootfs")),
                      headers={"Content-Type": "application/octet-stream", "X-Incus-name": "imported"})
        os.kill(monitor_of(self.api.get("/1.0/instances/web/state").metadata["pid"]), signal.SIGKILL)
        kinds = "instance_crashed", "files_left_out", "templates_left_out"
        self.expect_open(*kinds)
        self.act("web", "start")
        self.acknowledge("files_left_out", "templates_left_out")
        self.expect_resolved(*kinds)

    def test_killed_init_is_reported_although_the_last_crash_was_acknowledged_late(self):
        self.start_with_image()
        self.launch("web")
        for _ in range(2):
            os.kill(self.api.get("/1.0/instances/web/state").metadata["pid"], signal.SIGKILL)
            problem, = wait_for(lambda: self.problems("instance_crashed"), 60, 0.5)
            self.assertTrue(problem["degrades"] and "init process was killed" in problem["cause"], problem)
            wait_for(lambda: self.api.get("/1.0/instances/web").metadata["status"] == "Stopped")
            self.act("web", "start")
            wait_for(lambda: not self.problems("instance_crashed"), 60, 0.5)
            self.api.done("PUT", f"/1.0/warnings/{problem['warning']}", {"status": "acknowledged"})

    def test_crash_of_a_tenant_reaches_the_operator_only_if_the_host_is_the_cause(self):
        self.start_with_image()
        self.api.done("POST", "/1.0/projects", {"name": "shop", "config": {"restricted": "true", "features.images": "false", "features.profiles": "false"}})
        for name in ("greedy", "failing", "killed"):
            self.launch(name, project="shop", config={"limits.memory": "32MiB"})
        os.kill(self.api.get("/1.0/instances/killed/state?project=shop").metadata["pid"], signal.SIGKILL)
        self.replace_init("greedy", "text=x; while :; do text=$text$text; done", "shop")
        self.replace_init("failing", "exit 255", "shop")
        wait_for(lambda: len(self.problems("instance_crashed")) == 3, 60, 0.5)
        self.assertEqual({one["object"].split()[0]: one["fixer"] for one in self.problems("instance_crashed")},
                         {"greedy": "project", "failing": "project", "killed": "operator"})

    @covers("start_failed")
    def test_failed_start_of_a_tenant_reaches_the_operator_if_the_host_is_at_fault(self):
        self.start(1)
        share = pathlib.Path(self.cluster.folder, "share")
        share.mkdir()
        self.cluster.tenant("shop", {"restricted.devices.disk": "allow", "restricted.devices.disk.paths": str(share)})
        self.launch("broken", project="shop")
        self.api.done("DELETE", "/1.0/instances/broken/files?path=/sbin/init&project=shop")
        self.launch("shared", project="shop", devices={"share": {"type": "disk", "source": str(share), "path": "/mnt"}})
        self.cluster[0].power_cycle()
        problem, = wait_for(lambda: self.problems("start_failed"), 90, 1)
        time.sleep(SETTLING_S)
        self.assertEqual((problem["fixer"], self.overview()["state"], self.inbox.messages), ("project", "well", {}))
        self.api.done("DELETE", "/1.0/instances/broken?project=shop")
        share.rmdir()
        self.cluster[0].power_cycle()
        self.expect_open("start_failed")
        share.mkdir()
        self.expect_resolved("start_failed")

    @covers("stopped_by_evacuation")
    def test_instance_that_no_other_member_can_take(self):
        self.start_with_image(2)
        self.launch("web", "n2", {"cluster.evacuate": "migrate"})
        self.api.done("PATCH", "/1.0/cluster/members/n1", {"config": {"scheduler.instance": "manual"}})
        evacuation = self.api.ask("POST", "/1.0/cluster/members/n2/state", {"action": "evacuate"})
        self.api.get(evacuation.json["operation"] + "/wait?timeout=90")
        self.expect_open("stopped_by_evacuation")
        self.api.done("POST", "/1.0/cluster/members/n2/state", {"action": "restore"})
        self.expect_resolved("stopped_by_evacuation")


class Pools(WorkloadProblemTest):
    @covers("pool_read_only", "size_not_enforced", "pool_hanging")
    def test_pools_that_are_read_only_unlimited_or_hanging(self):
        self.start_with_image()
        for name in ("locked", "slow"):
            self.create_pool(name, "tmpfs", size="64MiB")
        disk = pathlib.Path(self.cluster.folder, "disk")
        run("mount", "--mkdir", "-t", "tmpfs", "none", disk)
        root = self.create_pool("plain", source=str(disk))["root"]
        self.launch("sized", devices={"root": {**root, "size": "20MiB"}})
        pools = pathlib.Path(self.member.dir, "storage-pools")
        run("mount", "-o", "remount,ro", pools / "locked")
        with stalled(str(pools / "slow")):
            self.expect_open("pool_read_only", "size_not_enforced", "pool_hanging")
        self.delete_warning("size_not_enforced")
        run("mount", "-o", "remount,rw", pools / "locked")
        self.act("sized", "stop")
        self.api.done("DELETE", "/1.0/instances/sized")
        self.expect_resolved("pool_read_only", "size_not_enforced", "pool_hanging")

    @covers("root_disk_over_size")
    def test_import_whose_image_no_longer_fits_the_size(self):
        self.start_with_image()
        root = self.create_pool("fast", "btrfs", size="256MiB")["root"]
        self.launch("web", devices={"root": {**root, "size": "8MiB"}})
        self.api.done("POST", "/1.0/instances/web/files?path=/root/data", os.urandom(7 << 20))
        backup = self.api.ask("POST", "/1.0/instances/web/backups", {}, {"Accept": "application/octet-stream"}).body
        self.api.done("POST", "/1.0/instances", backup, headers={"Content-Type": "application/octet-stream", "X-Incus-name": "imported"})
        self.expect_open("root_disk_over_size")
        self.assertEqual(["imported" in one["object"] for one in self.problems("root_disk_over_size")], [True])
        self.api.done("PATCH", "/1.0/instances/imported", {"devices": {"root": {**root, "size": "32MiB"}}})
        self.expect_resolved("root_disk_over_size")

    @covers("pool_unavailable")
    def test_pool_whose_disk_is_missing(self):
        self.start(1, cluster_type=Cluster)
        disk = pathlib.Path(self.cluster.folder, "disk")
        disk.mkdir()
        self.create_pool("data", source=str(disk))
        self.member.kill(signal.SIGTERM)
        away = disk.rename(f"{disk}.away")
        self.cluster.restart(self.member)
        self.expect_open("pool_unavailable")
        self.delete_warning("pool_unavailable")
        away.rename(disk)
        self.expect_resolved("pool_unavailable")

    @covers("pool_full")
    def test_pool_whose_disk_is_full(self):
        self.start(1, cluster_type=Cluster)
        disk = pathlib.Path(self.cluster.folder, "disk")
        run("mount", "--mkdir", "-t", "tmpfs", "-o", "size=50m", "none", disk)
        self.create_pool("data", source=str(disk))
        run("fallocate", "-l", "48M", disk / "filler")
        self.expect_open("pool_full")
        (disk / "filler").unlink()
        self.expect_resolved("pool_full")
        run("mount", "-o", "remount,nr_inodes=500", disk)
        self.expect_open("pool_full")

    @covers("image_file_lost")
    def test_image_whose_only_file_is_damaged(self):
        self.start(1, cluster_type=Cluster)
        image = upload_image(self.api, self.cluster.folder)
        damage(self.member, image)
        self.assertEqual(self.api.get(f"/1.0/images/{image}/export").status, 503)
        self.expect_open("image_file_lost")
        content = pathlib.Path(self.cluster.folder, "tiny.tar.gz").read_bytes()
        self.assertIn("was replaced", failure_of(self.api, "POST", "/1.0/images", content, BINARY))
        self.expect_resolved("image_file_lost")

    @covers("project_over_disk_limit")
    def test_project_whose_images_exceed_its_limit(self):
        self.start(1, cluster_type=Cluster)
        config = {"features.images": "true", "limits.disk": "1MiB"}
        self.api.done("POST", "/1.0/projects", {"name": "shop", "config": config})
        image = self.api.done("POST", "/1.0/images?project=shop", unified(bytes(2 << 20)), headers=BINARY)["metadata"]["fingerprint"]
        self.api.done("PATCH", "/1.0/projects/shop", {"config": {**config, "restricted": "true"}})
        self.expect_open("project_over_disk_limit", without_message=["project_over_disk_limit"])  # left to the project
        self.api.done("DELETE", f"/1.0/images/{image}?project=shop")
        self.expect_resolved("project_over_disk_limit")

    @covers("moved_volume_unconfirmed", "image_copies_missing")
    def test_copies_that_wait_for_a_member(self):
        self.start_with_image(4)
        self.configure({"cluster.images_minimal_replica": "-1"})
        source, target = self.cluster[2], self.cluster[3]
        source.kill(signal.SIGTERM)
        source.start(env={"MUSTER_TEST_FAULT": "volume.after_remake"}).wait_ready().wait_for_quorum()
        wait_for(lambda: self.overview()["state"] == "well", 60, 0.5)
        volumes = "/1.0/storage-pools/default/volumes/custom"
        self.api.done("POST", f"{volumes}?target=n3", {"name": "data"})
        self.api.ask("POST", f"{volumes}/data?target=n4", {"name": "data", "migration": True, "source": {"location": "n3"}})
        source.process.wait(60)
        target.kill()
        source.start().wait_ready().wait_for_quorum()
        upload_image(self.api, self.cluster.folder, "newer", "2")
        kinds = "moved_volume_unconfirmed", "image_copies_missing"
        self.expect_open(*kinds, without_message=kinds)
        self.cluster.restart(target)
        self.expect_resolved(*kinds)
