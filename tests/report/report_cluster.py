"""Provides three isolated servers with many containers."""
import tempfile
from pathlib import Path

from hosts import Hosts, in_parallel, run
from loopback import put_image, wait_for

THRESHOLD_S = 10
EVERY_SECOND = {"cluster.replicas": "1", "cluster.replicas.interval": "1s", "cluster.healing": "replica"}


class ReportCluster(Hosts):
    """The containers run on n3, which is not the leader."""

    def use_btrfs(self, size="4GiB", create_options=""):
        self.wait_voters(3)
        for member in self.members:
            self.api.done("POST", f"/1.0/storage-pools?target={member.name}", {"name": "fast", "driver": "btrfs", "config": {"size": size}})
        config = {"btrfs.create_options": create_options} if create_options else {}
        self.api.done("POST", "/1.0/storage-pools", {"name": "fast", "driver": "btrfs", "config": config})
        self.api.done("PATCH", "/1.0", {"config": {"cluster.healing_threshold": str(THRESHOLD_S), "cluster.offline_threshold": "10"}})
        self.change_profile(devices={"root": {"type": "disk", "path": "/", "pool": "fast"}})

    def change_profile(self, **fields):
        self[0].unix(600).done("PATCH", "/1.0/profiles/default", fields)

    def add_image(self, alias, scripts):
        """Adds the tiny image with these scripts in its root directory. Its init runs the script `main` once."""
        with tempfile.TemporaryDirectory() as tree:
            run("tar", "-C", tree, "-xf", f"{self.folder}/tiny.tar.gz")
            for name, text in scripts.items():
                Path(tree, "rootfs", name).write_text(f"#!/bin/sh\n{text}\n")
                Path(tree, "rootfs", name).chmod(0o755)
            with open(f"{tree}/rootfs/etc/inittab", "a", encoding="ascii") as inittab:
                inittab.write("::once:/main\n")
            run("tar", "-C", tree, "-cf", f"{tree}/image", "metadata.yaml", "rootfs")
            put_image(self.api, f"{tree}/image", alias)

    def launch_many(self, count, image="tiny"):
        names = [f"c{n}" for n in range(count)]
        in_parallel(lambda name: self[2].unix(300).done("POST", "/1.0/instances?target=n3", {
            "name": name, "start": True, "source": {"type": "image", "alias": image}}, 300), names)
        return names

    def complete_replicas(self):
        return [one for one in self.api.get("/internal/overview").metadata["replicas"] if one["age_ms"] is not None]

    def protect(self, count):
        self.change_profile(config=EVERY_SECOND)
        wait_for(lambda: len(self.complete_replicas()) == count, 600, 1)
        wait_for(lambda: all("volatile.healing.guarded" in one["config"] for one in self.api.done("GET", "/1.0/instances?recursion=1")), 60, 1)
