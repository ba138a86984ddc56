"""Tests that an application's volume keeps its replica through updates, also if the power fails at any step."""
import glob
import json
import os
import re
import time
import unittest

from hosts import run
from loopback import wait_for
from registry import command
from rollouts_test import WithApplications

# Writes the time and the replica's name ten times a second.
JOURNAL = ('trap exit TERM; [ -z "$BROKEN" ] || exit 1; httpd -p 80; '
           'while :; do echo "$(date +%s) $(hostname)" >>/data/journal; sleep 0.1; done')
CHOSEN_MIB = int(os.environ.get("MUSTER_TEST_VOLUME_MIB", "0"))  # replaces the default sizes of the updated volumes
VOLUME_MIB = CHOSEN_MIB or 100


class OnBtrfs(WithApplications):
    driver = "btrfs"

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        for version in "12":
            cls.c.registry.make(f"journal{version}", [], *command(f": {version}; {JOURNAL}"))
            cls.incus("image", "copy", f"ours:journal{version}", "local:", "--alias", f"journal{version}")
        for host in cls.c.members:
            cls.incus("storage", "create", "p", cls.driver, *["size=16GiB"] * (cls.driver == "btrfs"), "--target", host.name)
        cls.incus("storage", "create", "p", cls.driver)
        cls.incus("config", "set", "cluster.healing_threshold=8", "cluster.offline_threshold=10")

    def deploy(self, name, mib):
        self.incus("storage", "volume", "create", "p", name, "--target", "n3")
        self.create(name, "root disk pool=p path=/", f"data disk pool=p source={name} path=/data", image="journal1", replicas=0)
        self.incus("profile", "set", name, "cluster.healing=replica", "cluster.replicas=1", "cluster.replicas.interval=1s", "application.replicas=1")
        replica = self.current(name)
        self.c.inside(replica, f"dd if=/dev/urandom of=/data/table bs=1M count={mib} conv=fsync 2>/dev/null")
        self.sync(replica)
        return self.c.inside(replica, "md5sum /data/table")

    def current(self, application):
        replica, = self.rolled_out(application)
        return replica["name"]

    def verdict(self, name):
        return json.loads(self.c[0].muster("replica", "list", name, "--json").stdout)["instances"][0]

    def sync(self, name):
        wait_for(lambda: self.verdict(name)["possible"], 300, 0.5)
        self.muster("replica", "sync", name)

    def bytes_sent_by_n3(self):
        return json.loads(run("ip", "-s", "-j", "link", "show", "hub.3"))[0]["stats64"]["rx"]["bytes"]

    def test_updates_send_little_of_the_volume(self):
        checksum, names = self.deploy("db", VOLUME_MIB), set()
        for update in range(5):
            names.add(self.current("db"))
            before = self.bytes_sent_by_n3()
            self.incus("profile", "set", "db", f"environment.UPDATE={update}", f"application.image=journal{2 - update % 2}")
            wait_for(lambda: self.current("db") not in names, 120, 0.5)
            verdict = self.verdict(self.current("db"))
            self.assertTrue(verdict["possible"], verdict)
            self.sync(self.current("db"))
            sent = self.bytes_sent_by_n3() - before
            print(f"update {update + 1} on {self.driver}: {sent >> 10} KiB sent for a volume of {VOLUME_MIB} MiB")
            self.assertLess(sent, (VOLUME_MIB << 20) // 20)
        self.assertEqual(self.c.inside(self.current("db"), "md5sum /data/table"), checksum)

    def test_failed_update_is_rolled_back_in_place(self):
        checksum = self.deploy("broken", 1)
        self.incus("profile", "set", "broken", "environment.BROKEN=1")
        self.assertIn("keeps exiting", self.app("status", "broken", "--wait", code=1))
        replica, = wait_for(lambda: [one for one in self.serving("broken") if one["revision"] == 1], 120, 0.5)
        self.assertEqual((self.c.inside(replica["name"], "md5sum /data/table"), self.verdict(replica["name"])["possible"]), (checksum, True))

    def test_update_whose_successor_cannot_be_created_is_rolled_back(self):
        checksum, first = self.deploy("refused", 1), self.current("refused")
        nic = ("eth0", "nic", "network=lan", "ipv4.address=10.95.0.77")
        self.incus("create", "web", "holder")
        self.addCleanup(self.incus, "delete", "holder")
        self.incus("config", "device", "add", "holder", *nic)
        self.incus("profile", "device", "add", "refused", *nic)
        self.assertIn("already defined", self.app("status", "refused", "--wait", code=1))
        replica, = wait_for(lambda: [one for one in self.serving("refused") if one["revision"] == 1 and one["name"] != first], 120, 0.5)
        self.assertEqual((self.c.inside(replica["name"], "md5sum /data/table"), self.verdict(replica["name"])["possible"]), (checksum, True))

    def test_rollback_is_retried_after_its_first_attempt_was_interrupted(self):
        checksum, owner = self.deploy("retried", 1), self.c[2]
        owner.kill()
        owner.start(env={"MUSTER_TEST_FAULT": "succession.after_stop:4"}).wait_ready()  # the update fails three times before its rollback
        first = self.current("retried")
        nic = ("eth0", "nic", "network=lan", "ipv4.address=10.95.0.78")
        self.incus("create", "web", "squatter")
        self.addCleanup(self.incus, "delete", "squatter")
        self.incus("config", "device", "add", "squatter", *nic)
        self.incus("profile", "device", "add", "retried", *nic)
        wait_for(lambda: not owner.is_running(), 120, 0.05)
        owner.start().wait_ready()
        replica, = wait_for(lambda: [one for one in self.serving("retried") if one["revision"] == 1 and one["name"] != first], 120, 0.5)
        self.assertEqual(self.c.inside(replica["name"], "md5sum /data/table"), checksum)

    def cut_power_during_update(self, name, fault_point):
        """Without a fault point, cuts the power when the update is complete, but its sync is not."""
        checksum, owner = self.deploy(name, CHOSEN_MIB or 1), self.c[2]
        if fault_point:
            owner.kill()
            owner.start(env={"MUSTER_TEST_FAULT": fault_point}).wait_ready()
        first = self.current(name)
        self.sync(first)
        self.addCleanup(self.incus, "config", "unset", "cluster.sync_bandwidth")
        if not fault_point:
            self.incus("config", "set", "cluster.sync_bandwidth=1Mbit")
            self.c.inside(first, "dd if=/dev/urandom of=/data/slow bs=1M count=20 2>/dev/null")
        self.incus("profile", "set", name, "application.image=journal2")
        wait_for(lambda: not owner.is_running() if fault_point else self.current(name) != first, 120, 0.05)
        journal = max(glob.glob(f"{owner.root}{owner.dir}/storage-pools/p/custom/*/files/journal"), key=os.path.getmtime)
        with open(journal, encoding="ascii") as lines:
            last_write = int(lines.readlines()[-1].split()[0])
        owner.power_off()
        cut = time.time()
        self.addCleanup(self.return_to_service, owner)

        replica, = wait_for(lambda: [one for one in self.serving(name) if one["location"] != "n3" and one["revision"] == 2], 180, 0.5)
        self.assertEqual(self.c.inside(replica["name"], "md5sum /data/table"), checksum)
        times = [int(line.split()[0]) for line in self.c.inside(replica["name"], "cat /data/journal").splitlines()]
        announced_s = int(re.findall(r"Up to (\d+) s of writes were lost", self.c.warnings())[-1])
        lost_s = last_write - max(one for one in times if one <= cut)
        print(f"{fault_point or 'before the sync'} on {self.driver}: {lost_s} s lost, {announced_s} s announced")
        self.assertLessEqual(lost_s, announced_s + 1)  # the journal has whole seconds

    def return_to_service(self, host):
        self.c.restart(host)
        wait_for(lambda: self.incus.run("cluster", "restore", host.name, "--force", "--action=skip") and host.name in self.c.online(), 120, 1)

    def test_power_cut_after_the_stop_of_the_predecessor(self):
        self.cut_power_during_update("stopped", "succession.after_stop")

    def test_power_cut_before_the_start_of_the_successor(self):
        self.cut_power_during_update("replaced", "remake.after_record")

    def test_power_cut_before_the_first_sync_of_the_successor(self):
        self.cut_power_during_update("running", "")


class OnDir(OnBtrfs):
    driver = "dir"


if __name__ == "__main__":
    unittest.main()
