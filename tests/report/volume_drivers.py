"""Counts the bytes and commands of syncs on ZFS and LVM, in an emulated guest."""
import time
import unittest

import conformance
import zfs_build
from conformance import C1, MIB, RARE_SYNCS
from report_tables import medians, table
from storage_guests import CACHE, guest_image, guest_rig

BOOT = "insmod /root/spl.ko; insmod /root/zfs.ko; ln -sf /dev/null /etc/udev/rules.d/69-lvm.rules"
IDLE_S = 60


class Pool(conformance.PoolCase, unittest.TestCase):
    pool = "default"

    def __init__(self, rig, driver, name_key):
        super().__init__()
        self.rig, self.driver, self.name_key = rig, driver, name_key

    def config_on(self, member):
        return {"size": "400MiB", self.name_key: f"of-{member}"}

    def sync_one_mib(self):
        self.shell("dd if=/dev/urandom of=f bs=1M count=1 seek=10 conv=notrunc")
        sent = []
        commands = self.rig.storage_commands_during(lambda: sent.append(self.bytes_sent_by(self.sync)))
        return sent[0] / MIB, len(commands)

    def idle_commands(self, interval):
        self.done("PATCH", C1, {"config": {"cluster.replicas.interval": interval}})
        time.sleep(15)
        return len(self.rig.storage_commands_during(lambda: time.sleep(IDLE_S)))

    def row(self, runs):
        self.create_pool()
        self.launch(config=RARE_SYNCS)
        self.shell("dd if=/dev/urandom of=f bs=1M count=20")
        self.sync()
        sent, commands = medians(runs, self.sync_one_mib)
        background, idle = self.idle_commands("1H"), self.idle_commands("1s")
        self.delete_pool()
        return [f"`{self.driver}`", f"{sent:.2f} MiB", f"{commands:.0f}", idle, background]


def measure(runs):
    with guest_rig(BOOT, zfs_build.files_for(guest_image(), CACHE / "zfs")) as rig:
        rows = [Pool(rig, driver, key).row(runs) for driver, key in (("zfs", "zfs.pool_name"), ("lvm", "lvm.vg_name"))]
    return table(["pool", "sent for a change (limit: 1 MiB)", "commands for that sync", "commands in an idle minute", "limit: in a minute without syncs"], rows)
