"""Provokes the problems of settings without effect, and of jobs that fail in the background."""
import glob
import os
import pathlib
import socket
import time

from hosts import run
from loopback import Cluster, upload_image
from unseen_failures_test import immutable
from views import SETTLING_S, Inbox, ProblemTest, covers


class Settings(ProblemTest):
    def start_with_image(self):
        self.start(1, cluster_type=Cluster, env={"MUSTER_TEST_NO_JOB_GRACE": "1"})
        upload_image(self.api, self.cluster.folder)

    def change(self, name, **changes):
        self.api.done("PATCH", f"/1.0/instances/{name}", changes)

    @covers("limit_not_enforced", "setting_without_effect", "soft_limit_not_enforced")
    def test_limits_and_keys_without_effect(self):
        self.start_with_image()
        memory = pathlib.Path(self.cluster.folder, "memory")
        run("mount", "--mkdir", "-t", "tmpfs", "none", memory)
        disk = {"type": "disk", "source": str(memory), "path": "/data"}
        self.launch("limited", devices={"data": {**disk, "limits.write": "1MB"}})
        self.launch("soft", config={"limits.memory": "64MiB", "limits.memory.enforce": "soft"})
        self.launch("ignored", config={"volatile.eth0.hwaddr": "02:00:00:00:00:01"}, devices={"eth0": {"type": "nic", "nictype": "p2p"}}, start=False)
        kinds = "limit_not_enforced", "setting_without_effect", "soft_limit_not_enforced"
        self.expect_open(*kinds)
        self.delete_warning("limit_not_enforced")
        self.change("limited", devices={"data": disk})
        self.change("soft", config={"limits.memory.enforce": ""})
        self.change("ignored", config={"volatile.eth0.hwaddr": ""})
        self.expect_resolved(*kinds)

    @covers("devices_not_applied")
    def test_device_of_a_profile_that_cannot_be_attached(self):
        self.start_with_image()
        self.api.done("POST", "/1.0/profiles", {"name": "web"})
        self.launch("web", profiles=["default", "web"])
        with socket.create_server(("127.0.0.1", 0)) as taken:
            proxy = {"type": "proxy", "listen": f"tcp:127.0.0.1:{taken.getsockname()[1]}", "connect": "tcp:127.0.0.1:80"}
            self.api.ask("PUT", "/1.0/profiles/web", {"devices": {"http": proxy}})
            self.expect_open("devices_not_applied")
            self.delete_warning("devices_not_applied")
            time.sleep(SETTLING_S)
            self.assertEqual([status for _, status in self.inbox.messages], ["open"])
            self.api.done("PUT", "/1.0/profiles/web", {"devices": {}})
        self.expect_resolved("devices_not_applied")

    @covers("snapshot_failed", "job_failing")
    def test_snapshots_that_cannot_be_made_or_deleted(self):
        self.start_with_image()
        self.launch("web")
        self.api.done("POST", "/1.0/instances/web/snapshots", {"name": "old"})
        snapshots, = glob.glob(f"{self.member.dir}/containers/i*/snapshots")
        with immutable(os.path.realpath(snapshots)):
            self.api.ask("PUT", "/1.0/instances/web/snapshots/old", {"expires_at": "2020-01-01T00:00:00Z"})
            self.change("web", config={"snapshots.schedule": "* * * * *"})
            self.expect_open("snapshot_failed", "job_failing")
        self.expect_resolved("snapshot_failed", "job_failing")

    @covers("protection_lost", "notification_rejected")
    def test_protection_that_a_profile_takes_away_and_a_rejected_message_about_it(self):
        self.start_with_image()
        picky = Inbox("127.0.0.1")
        self.addCleanup(picky.close)
        picky.status = 400
        self.configure({key.replace("inbox", "picky"): value for key, value in picky.config.items()})
        self.api.done("POST", "/1.0/profiles", {"name": "safe", "config": {"cluster.healing": "recreate"}})
        self.launch("web", profiles=["default", "safe"], start=False)
        self.change("web", profiles=["default"])
        self.expect_open("protection_lost", "notification_rejected")
        picky.status = 200
        self.change("web", profiles=["default", "safe"])
        self.acknowledge("notification_rejected")
        self.expect_resolved("protection_lost", "notification_rejected")
