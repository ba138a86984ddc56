"""Runs the conformance suite, and what is special to ZFS, in a guest with Debian's kernel and Debian's OpenZFS."""
import itertools
import statistics
import sys
import tempfile
import time
import unittest
from pathlib import Path

import conformance
import counter_vm
import debian
import zfs_build
from conformance import C1, MIB, RARE_SYNCS
from loopback import ROOT
from storage_guests import CACHE, guest_image, guest_rig


def image_of_size(mib):
    with tempfile.TemporaryDirectory(dir="/var/tmp") as name:
        debian.output("env", "-C", name, "sh", "-ec", f'"$0" base; tar -xf base; yes | head -c {mib}M >rootfs/ballast; tar -czf image metadata.yaml rootfs',
                      f"{ROOT}/tools/make-image")
        return Path(name, "image").read_bytes()


class Zfs(conformance.Files, conformance.Replicas, conformance.Quotas, conformance.FullPool, conformance.VolumeDriver, counter_vm.Vms, unittest.TestCase):
    driver = "zfs"
    pool = "default"

    @classmethod
    def setUpClass(cls):
        cls.rig = cls.enterClassContext(guest_rig("insmod /root/spl.ko; insmod /root/zfs.ko", zfs_build.files_for(guest_image(), CACHE / "zfs")))

    def config_on(self, member):
        return {"size": "400MiB", "zfs.pool_name": f"of-{member}"}

    def leftovers(self):
        return super().leftovers() + self.rig.run("zfs list -H -t all -o name | grep -e /muster -e ^of- || true")

    def create_tank(self, layout="/srv/a"):
        self.rig.run(f"truncate -s 400M /srv/a /srv/b; zpool create -m none tank {layout}")
        self.addCleanup(self.rig.run, "zpool destroy tank; rm /srv/a /srv/b")

    def test_sync_sends_only_the_changes_and_the_replica_takes_over(self):
        self.create_pool()
        self.launch(config=RARE_SYNCS)
        self.sync()
        self.shell("dd if=/dev/urandom of=f bs=1M count=100")
        self.snapshot("s1")
        self.assertLess(self.bytes_sent_by(self.sync), 105 * MIB)
        expected = self.shell("dd if=/dev/urandom of=f bs=1M count=1 seek=50 conv=notrunc status=none; md5sum f")
        sent = self.bytes_sent_by(self.sync)
        print(f"{sent / MIB:.3f} MiB sent for 1 MiB changed ... ", end="", file=sys.stderr)
        self.assertTrue(MIB < sent <= 1.2 * MIB, sent)
        count = "zfs list -H -t all | wc -l"
        before = self.rig.run(count)
        self.sync()
        self.until(lambda: self.rig.run(count) == before)
        self.promote_replica()
        self.assertEqual(self.shell("md5sum f"), expected)

    def test_idle_instance_starts_no_program_and_its_next_write_is_synced(self):
        def wait_until_current():
            since = time.monotonic()

            def is_current():
                waited_ms = 1000 * (time.monotonic() - since)
                return any(one["age_ms"] is not None and one["age_ms"] < waited_ms for one in self.done("GET", "/internal/overview")["replicas"])
            self.until(is_current)
        self.create_pool()
        self.launch(config={"cluster.replicas": "1", "cluster.replicas.interval": "1s"})
        self.until(lambda: not self.rig.storage_commands_during(wait_until_current))  # the health check runs now and then
        self.assertIn("zfs", self.rig.storage_commands_during(lambda: (self.shell("echo new >f"), wait_until_current())))
        self.promote_replica()
        self.assertEqual(self.shell("cat f"), "new")

    def test_interrupted_sync_resumes_after_a_power_cut(self):
        self.create_pool()
        self.launch()
        expected = self.shell("dd if=/dev/urandom of=f bs=1M count=60 status=none; md5sum f")
        self.rig.run("tc qdisc add dev lo root tbf rate 16mbit burst 256k limit 400k")
        self.done("PATCH", C1, {"config": RARE_SYNCS})
        self.until(lambda: int(self.rig.run("zpool sync of-n1; zfs get -Hp -o value logicalused of-n1")) > 30 * MIB)
        self.assertTrue(self.rig.run("zfs list -H -o receive_resume_token").strip("-\n"))
        self.rig.recover_from_crash()
        self.until(lambda: self.done("GET", f"{C1}/state")["status"] == "Running")
        self.sync()
        self.assertLess(int(self.rig.run("cat /sys/class/net/lo/statistics/tx_bytes")), 40 * MIB)
        self.promote_replica()
        self.assertEqual(self.shell("md5sum f"), expected)

    def test_operators_encryption_compression_and_snapshots_are_left_alone(self):
        self.create_tank()
        self.rig.run("head -c 32 /dev/urandom >/srv/key; "
                     "zfs create -o encryption=on -o keyformat=raw -o keylocation=file:///srv/key -o compression=gzip-1 tank/own")
        self.create_pool(lambda member: {"source": f"tank/own/{member}"})
        self.launch(config=RARE_SYNCS)
        self.sync()
        foreign = "zfs list -H -t snapshot -o guid,name | grep @daily | cut -f1 | sort"
        before = self.rig.run(f"zfs snapshot -r tank/own@daily; {foreign}")
        self.shell("echo moved >f")
        self.change("stop")
        self.done("POST", f"{C1}?target=n1", {"migration": True})
        self.rig.run("zpool sync; sync")
        self.rig.recover_from_crash()
        self.rig.run("zpool import -d /srv/a tank")  # muster loads the key
        self.until(lambda: self.read("/root/f") == "moved" and self.health_metric() == "1")
        self.assertEqual(self.rig.run("zfs list -H -r -o encryptionroot,compression tank/own | sort -u"), "tank/own\tgzip-1")
        with self.assertRaisesRegex(AssertionError, "muster did not create its snapshot"):
            self.delete_pool()
        self.assertEqual(self.rig.run(foreign), before)
        self.rig.run("zfs destroy -r tank/own@daily")
        self.until(lambda: self.rig.run("zfs list -H -o name").split() == ["tank", "tank/own"])

    def test_failed_mirror_disk_and_checksum_errors_raise_a_warning(self):
        self.create_tank("mirror /srv/a /srv/b")
        self.create_pool(lambda member: {"source": f"tank/{member}"})
        self.rig.run("zpool offline -f tank /srv/b")
        self.check_degraded("the zpool tank is DEGRADED", "zpool clear tank; zpool wait -t resilver tank")
        self.rig.run("dd if=/dev/zero of=/srv/b bs=1M seek=4 count=300 conv=notrunc; zpool scrub -w tank")
        self.check_degraded("/srv/b has read, write or checksum errors", "zpool clear tank")

    def test_disk_with_data_is_wiped_only_on_request(self):
        def on_disk(**keys):
            return lambda member: self.config_on(member) if member == "n1" else {"source": "/dev/vdc", "zfs.pool_name": "of-n2", **keys}
        self.rig.run("mkswap -L precious /dev/vdc")
        with self.assertRaisesRegex(AssertionError, "/dev/vdc holds data"):
            self.create_pool(on_disk())
        self.delete_pool()
        self.assertIn("precious", self.rig.run("blkid -p /dev/vdc"))
        self.create_pool(on_disk(**{"source.wipe": "true"}))
        self.launch()
        self.shell("echo synced | dd of=f conv=fsync")
        self.rig.recover_from_crash()
        self.until(lambda: self.done("GET", f"{C1}/state")["status"] == "Running")
        self.assertEqual(self.read("/root/f"), "synced")

    def test_stopped_instance_and_idle_volume_survive_the_maintenance(self):
        self.create_pool()
        self.launch(volume={})
        self.shell("echo kept | tee f /mnt/f")
        self.change("stop")
        self.done("PATCH", f"{self.url}?target=n2", {"config": {"size": "500MiB"}})  # each change of the pool runs the maintenance
        self.change("start")
        self.assertEqual(self.shell("cat f /mnt/f").split(), ["kept", "kept"])

    def test_loop_file_grows(self):
        self.create_pool()
        self.done("PATCH", f"{self.url}?target=n1", {"config": {"size": "1GiB"}})
        self.until(lambda: self.done("GET", f"{self.url}/resources?target=n1")["space"]["total"] > 700 * MIB)

    def test_block_size_follows_the_volumes_key_also_after_a_restore(self):
        def record_size(member):
            mount = f"/proc/{self.done('GET', f'{C1}/state')['pid']}/mounts"
            return self.rig.run(f"zfs get -H -o value recordsize $(grep '^of-{member}.* /mnt ' {mount} | cut -d' ' -f1)")
        self.create_pool()
        self.done("PATCH", self.url, {"config": {"volume.zfs.blocksize": "16KiB", "volume.zfs.use_refquota": "true"}})
        self.launch(volume={})
        self.assertEqual(record_size("n2"), "16K")
        self.snapshot("s1", self.v1)
        self.change("stop")
        self.done("PUT", self.v1, {"restore": "s1"})
        self.change("start")
        self.assertEqual(record_size("n2"), "16K")
        copies = "/1.0/storage-pools/plain/volumes/custom"
        self.done("POST", copies, {"name": "v2", "source": {"type": "copy", "pool": self.pool, "name": "v1"}})
        self.assertNotIn("zfs.blocksize", self.done("GET", f"{copies}/v2")["config"])
        self.done("PUT", self.v1, {"config": {}})
        self.assertEqual(record_size("n2"), "128K")
        self.assertIn("only false is supported", self.rig.api().ask("PATCH", self.v1, {"config": {"zfs.delegate": "true"}}).json["error"])

    def test_launch_and_snapshot_copy_no_data(self):
        def launch(mib, name):
            self.done("POST", "/1.0/instances?target=n1", {"name": f"c{mib}{name}", "start": True, "devices": self.root_disk(), "source": sources[mib]})

        def used():
            return int(self.rig.run("zpool sync of-n1; zfs get -Hp -o value logicalused of-n1"))
        self.create_pool(lambda member: {**self.config_on(member), "size": "4GiB"})
        self.done("PATCH", "/1.0", {"config": {"cluster.images_minimal_replica": "1"}})
        sources, seconds = {}, {}
        for mib in (10, 1024):
            image = self.done("POST", "/1.0/images", image_of_size(mib), headers={"Content-Type": "application/octet-stream"})["metadata"]["fingerprint"]
            self.addCleanup(self.done, "DELETE", f"/1.0/images/{image}")
            sources[mib] = {"type": "image", "fingerprint": image}
            launch(mib, "")  # unpacks the image
            self.shell("dd if=/ballast of=own bs=1M", f"c{mib}")
        before = used()
        self.assertGreater(before, 2048 * MIB)
        for name, mib in itertools.product("abc", sources):
            for kind, work in (("launch", launch), ("snapshot", lambda mib, name: self.snapshot(name, f"/1.0/instances/c{mib}"))):
                began = time.monotonic()
                work(mib, name)
                seconds.setdefault(f"{kind} of {mib} MiB", []).append(time.monotonic() - began)
        print({case: round(statistics.median(times), 1) for case, times in seconds.items()}, "... ", end="", file=sys.stderr)
        self.assertLess(used() - before, 10 * MIB)
