"""Provokes the problems of btrfs and Ceph pools."""
import os
import re
import shutil
import signal
from unittest import mock

from ceph_cluster import POOL_CONFIG, CephCluster
from ceph_hosts import CephHosts
from clients import run_in
from guest import HOST_ADDRESS
from hosts import run
from loopback import wait_for
from views import ProblemTest, covers

MAINTENANCE_S = 400  # up to five minutes pass between two maintenances of a pool


class Btrfs(ProblemTest):
    @covers("pool_degraded")
    def test_disk_with_checksum_errors(self):
        host, = self.start(1).members
        self.api.done("POST", "/1.0/storage-pools", {"name": "fast", "driver": "btrfs", "config": {"size": "256MiB"}})
        pool, line = f"{host.dir}/storage-pools/fast", "to-be-damaged\n"
        host.run("dd", f"of={pool}/file", "conv=fsync", text=line * 10_000)
        with open(f"{host.dir}/disks/fast.img", "r+b") as disk:
            for match in re.finditer(line.encode() * 100, disk.read()):
                os.pwrite(disk.fileno(), b"!", match.start())
            os.fsync(disk.fileno())
        host.run("dd", f"if={pool}/file", "iflag=nocache", "count=0")
        host.run("md5sum", f"{pool}/file", check=False)
        self.expect_open("pool_degraded")
        host.run("rm", f"{pool}/file")
        host.run("btrfs", "device", "stats", "--reset", pool)
        self.expect_resolved("pool_degraded")


class Ceph(ProblemTest):
    """The pool has no volumes, so the server needs no kernel with the module rbd."""

    def allow(self, osd_rights):
        self.ceph.run("ceph auth caps client.muster", "mon", "profile rbd", "osd", osd_rights)

    @covers("shared_storage_outdated", "pool_maintenance_failed")
    def test_user_that_may_not_list_images_and_damaged_python_module(self):
        self.enterContext(mock.patch.dict(os.environ, PATH="/usr/sbin:/usr/bin"))  # only the system's Python has the module rados
        host, = self.start(1).members
        run("ip", "address", "add", f"{HOST_ADDRESS}/24", "dev", "hub")
        self.ceph = self.enterContext(CephCluster())
        host.run("mount", "-t", "tmpfs", "none", "/etc/ceph")
        for path, source in self.ceph.client_files().items():
            shutil.copy(source, host.root + path)
        host.replace_file(shutil.which("modprobe"), "#!/bin/sh\n")
        self.api.done("POST", "/1.0/storage-pools", {"name": "shared", "driver": "ceph", "config": POOL_CONFIG})
        host.kill(signal.SIGTERM)  # after a success, a member lists the images only every ten minutes
        self.allow("allow rwx pool=disks object_prefix muster")
        module = run("python3", "-c", "import rados; print(rados.__file__)").strip()
        host.replace_file(module, "")
        self.cluster.restart(host)
        self.expect_open("shared_storage_outdated", "pool_maintenance_failed", deadline_s=MAINTENANCE_S)
        self.allow("profile rbd pool=disks")
        host.run("umount", "--lazy", module)
        self.expect_resolved("shared_storage_outdated", "pool_maintenance_failed", deadline_s=MAINTENANCE_S)


class CephFaults(ProblemTest):
    @covers("shared_fence_unavailable", "volume_failed")
    def test_client_that_ceph_rejects_and_user_that_may_not_blocklist(self):
        cluster = self.start(1, cluster_type=CephHosts)
        host, = cluster.members
        cluster.create_pool("remote")
        self.launch("db", devices={"root": {"type": "disk", "path": "/", "pool": "remote"}})
        client, = host.clients()
        cluster.ceph.run(f"ceph osd blocklist add {client}")
        wait_for(lambda: run_in(self.api, "db", "sh", "-c", "date >/root/probe && sync /root/probe")[0] != 0, 60, 0.2)
        cluster.allow("allow r")
        host.kill(signal.SIGTERM)  # after a success, a member tries the fence only every ten minutes
        cluster.restart(host)
        self.expect_open("shared_fence_unavailable", "volume_failed")
        cluster.allow('profile rbd, allow command "osd blocklist"')
        self.act("db", "restart")
        self.expect_resolved("shared_fence_unavailable", "volume_failed")
