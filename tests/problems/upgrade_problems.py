"""Provokes the problems that only the data of an earlier release causes."""
import os
import pathlib
import signal

from hosts import run
from loopback import BIN
from views import ProblemTest, covers

LEVEL_BEFORE_ISOLATION = "10"


class EarlierData(ProblemTest):
    def restart_with(self, *changes):
        self.member.kill(signal.SIGTERM)
        for change in changes:
            run(os.path.join(BIN, "muster-change-row"), self.member.dir, *change)
        self.cluster.restart(self.member)

    @covers("network_not_isolated", "vault_holds_secrets")
    def test_network_and_vault_without_the_newer_keys(self):
        self.start(1)
        self.api.done("POST", "/1.0/networks", {"name": "br0", "config": {"ipv4.address": "10.20.0.1/24"}})
        directory, key = pathlib.Path(self.cluster.folder, "nas"), pathlib.Path(self.cluster.folder, "key")
        directory.mkdir()
        key.write_text("a key for the vault")
        self.muster("vault", "create", "nas", "--project", "default", "--to", str(directory), "--key-file", str(key),
                    "--every", "never", "--check", "never", "--yes")
        self.restart_with(("--vault-key", "records", ""), ("--level", LEVEL_BEFORE_ISOLATION))
        self.expect_open("network_not_isolated", "vault_holds_secrets")
        self.api.done("PATCH", "/1.0/networks/br0", {"config": {"security.isolation": "true"}})
        self.muster("vault", "set", "nas", "records=false")
        self.expect_resolved("network_not_isolated", "vault_holds_secrets")

    @covers("pool_bypassed")
    def test_pool_named_default_that_stores_its_instances_in_the_data_directory(self):
        self.start(1)
        pools = "/1.0/storage-pools"
        self.api.done("PUT", "/1.0/profiles/default", {"devices": {}})
        self.api.done("DELETE", f"{pools}/default")
        for name in ("default", "fast"):
            self.api.done("POST", pools, {"name": name, "driver": "btrfs", "config": {"size": "256MiB"}})
        self.restart_with(("--earlier-pool", "default"))
        self.expect_open("pool_bypassed")
        self.launch("web", devices={"root": {"type": "disk", "path": "/", "pool": "default"}})
        self.assertRegex(os.path.realpath(f"{self.member.dir}/containers/web"), f"^{self.member.dir}/containers/i")
        self.act("web", "stop")
        self.api.done("POST", "/1.0/instances/web", {"migration": True, "pool": "fast"})
        self.api.done("DELETE", f"{pools}/default")
        self.expect_resolved("pool_bypassed")
        self.act("web", "start")

    @covers("snapshot_unnamed", "volume_snapshot_deferred")
    def test_invalid_snapshot_pattern_and_postponed_snapshot(self):
        self.start(1)
        self.launch("web", config={"snapshots.schedule": "* * * * *"})
        volumes = "/1.0/storage-pools/default/volumes/custom"
        self.api.done("POST", volumes, {"name": "data", "config": {"snapshots.schedule": "@yearly"}})
        # This release takes a postponed snapshot at once, so the problem lasts only while the snapshot fails.
        directory = f"{self.member.dir}/storage-pools/default/custom"
        self.member.run("mount", "--bind", "-o", "ro", directory, directory)
        self.restart_with(("--instance-key", "snapshots.pattern", "%d-%d"), ("--defer-snapshot", "data"))
        self.expect_open("snapshot_unnamed", "volume_snapshot_deferred")
        self.api.done("PATCH", "/1.0/instances/web", {"config": {"snapshots.pattern": "snap%d"}})
        self.member.run("umount", "--lazy", directory)
        self.expect_resolved("snapshot_unnamed", "volume_snapshot_deferred")
        self.assertTrue(self.api.get(f"{volumes}/data/snapshots").metadata)
