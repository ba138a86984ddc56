"""Tests that instances are stored where their pool says, and that changes of disks and pools destroy no data by accident."""
import os
import time
import unittest

from hosts import run
from loopback import wait_for
from protected import ProtectedCluster

POOLS = "/1.0/storage-pools"


class OneServer(ProtectedCluster):
    count = 1

    def set_device(self, instance, device, **keys):
        devices = self.shown(instance)["devices"]
        return self.error_of("PATCH", f"/1.0/instances/{instance}", {"devices": {device: {**devices.get(device, {}), **keys}}})

    def test_disks_in_memory_keep_their_files_through_changes(self):
        self.launch("web", "n1", devices={"first": {"type": "disk", "source": "tmpfs:", "path": "/mnt/a/first", "size": "4MiB"}})
        self.addCleanup(self.remove, "web")
        self.assertEqual(self.set_device("web", "later", type="disk", source="tmpfs-overlay:", path="/root", size="4MiB"), "")
        self.shell("web", "echo one > /mnt/a/first/f; echo two > /root/f")
        for device, path in (("first", "/mnt/a/first"), ("later", "/root")):
            self.assertEqual(self.set_device("web", device, size="16MiB"), "")
            self.shell("web", f"head -c 8000000 /dev/zero > {path}/large")
            self.assertIn("more space than the new size", self.set_device("web", device, size="1MiB"))
        self.assertIn("would empty", self.set_device("web", "later", path="/etc"))
        self.assertEqual(self.set_device("web", "above", type="disk", source="tmpfs:", path="/mnt/a"), "")
        self.assertEqual(self.set_device("web", "first", path="/mnt/moved", readonly="true"), "")
        self.assertEqual(self.shell("web", "cat /mnt/moved/f /root/f; touch /mnt/moved/g 2>/dev/null || echo refused").split(), ["one", "two", "refused"])
        self.act("web", "restart", force=True)
        self.assertEqual(self.shell("web", "ls /mnt/moved /root | grep -cx f; :"), "0")

    def test_restart_from_inside_follows_no_link_in_a_disk_that_was_an_overlay(self):
        outside = f"{self.cluster.folder}/outside"
        os.mkdir(outside)
        run("touch", f"{outside}/secret")
        self.launch("linked", "n1", devices={"m": {"type": "disk", "source": "tmpfs-overlay:", "path": "/root"}})
        self.addCleanup(self.remove, "linked")
        self.assertEqual(self.set_device("linked", "m", source="tmpfs:"), "")
        self.shell("linked", f"ln -s {outside} /root/merged; echo '::sysinit:/bin/sh -c \"ls /root >/seen.new; mv /seen.new /seen\"' >>/etc/inittab")
        self.api.ask("POST", "/1.0/instances/linked/exec", {"command": ["reboot", "-f"]})
        wait_for(lambda: self.api.get("/1.0/instances/linked/files?path=/seen").status == 200, 60, 0.2)
        self.assertNotIn(b"secret", self.api.get("/1.0/instances/linked/files?path=/seen").body)

    def test_wipe_expires_when_the_device_name_means_another_disk(self):
        disks = [f"{self.cluster.folder}/{name}" for name in ("meant", "precious")]
        for disk in disks:
            run("truncate", "--size=200M", disk)
            run("mkfs.ext4", "-q", disk)
        device = run("losetup", "--find", "--show", disks[0]).strip()
        self.addCleanup(run, "losetup", "--detach", device, check=False)
        self.api.done("POST", f"{POOLS}?target=n1", {"name": "fast", "driver": "btrfs", "config": {"source": device, "source.wipe": "true"}})
        self.addCleanup(self.api.ask, "DELETE", f"{POOLS}/fast")
        time.sleep(2)  # the member looks at the disk
        run("losetup", "--detach", device)
        wait_for(lambda: run("losetup", device, disks[1], check=False) == "" and disks[1] in run("losetup", device, check=False))
        self.assertIn("has expired", self.error_of("POST", POOLS, {"name": "fast", "driver": "btrfs"}))
        self.assertIn("ext4", run("blkid", "-p", device))


class Extensions(ProtectedCluster):
    count = 1

    def test_volumes_of_a_tenant_hide_no_extension_from_the_admin(self):
        tenant, second = self.cluster.tenant("shop", {"features.storage.volumes": "true"}), self.cluster.add("n2")
        for member in ("n1", second.name):
            self.api.done("POST", f"{POOLS}/default/volumes/custom?project=shop&target={member}", {"name": "data"})
        self.assertIn("direct_backup", self.api.get("/1.0").metadata["api_extensions"])
        self.assertNotIn("direct_backup", tenant().get("/1.0").metadata["api_extensions"])


class DefaultPool(ProtectedCluster):
    def replace_default_pool(self, driver, config_of):
        self.api.done("PUT", "/1.0/profiles/default", {"devices": {}})
        self.api.done("DELETE", f"{POOLS}/default")
        for host in self.cluster.members:
            self.api.done("POST", f"{POOLS}?target={host.name}", {"name": "default", "driver": driver, "config": config_of(host)})
        self.api.done("POST", POOLS, {"name": "default", "driver": driver})
        self.api.done("PUT", "/1.0/profiles/default", {"devices": {"root": {"type": "disk", "path": "/", "pool": "default"}}})

    def test_instances_are_in_the_pool_unless_it_is_a_directory_without_a_source(self):
        def own_directory(host):
            os.mkdir(f"{host.dir}.pool")
            return {"source": f"{host.dir}.pool"}
        owner = self.cluster[1]
        for driver, config_of, is_in_pool in (("dir", own_directory, True), ("btrfs", lambda _: {"size": "512MiB"}, True), ("dir", lambda _: {}, False)):
            self.replace_default_pool(driver, config_of)
            self.launch("web", "n2", {"cluster.replicas": "1"}, devices={"root": {"type": "disk", "path": "/", "pool": "default", "size": "20MiB"}})
            self.shell("web", "echo hello > /root/marker")
            place = owner.run("realpath", f"{owner.dir}/containers/web").strip()
            self.assertEqual(place.startswith(f"{owner.dir}/containers/"), not is_in_pool, place)
            self.assertEqual(len(owner.run("find", place, "-name", "marker", "-path", "*/upper/*").split()), 1)
            if driver == "btrfs":
                self.assertEqual(self.shell("web", "dd if=/dev/urandom of=/root/large bs=1M count=40 conv=fsync 2>&1 | grep -ci quota; rm /root/large"), "1")
            wait_for(lambda: self.verdict("web")["replicas"], 30, 0.2)
            self.muster("replica", "sync", "web")
            self.assertEqual(self.error_of("POST", "/1.0/instances/web?target=n3", {"migration": True, "live": True}), "")
            self.remove("web")
            wait_for(lambda: "default/web" in self.muster("undelete"))
            self.muster("undelete", "web")
            self.act("web", "start")
            self.assertEqual(self.shell("web", "cat /root/marker"), "hello")
            self.remove("web")
            self.assertEqual(self.warnings("Instances of a storage pool are in the data directory"), {})

    def test_instance_from_the_trash_of_an_earlier_pool_is_reported(self):
        self.replace_default_pool("dir", lambda _: {})
        self.launch("early", "n2")
        self.shell("early", "echo hello > /root/marker")
        self.remove("early")
        self.replace_default_pool("btrfs", lambda _: {"size": "512MiB"})
        self.muster("undelete", "early")
        bypassed = "Instances of a storage pool are in the data directory"
        self.assertIn('"early"', str(wait_for(lambda: self.warnings(bypassed), 60, 0.5)))
        self.assertEqual(self.error_of("POST", "/1.0/instances/early?target=n3", {"migration": True}), "")
        self.act("early", "start")
        self.assertEqual(self.shell("early", "cat /root/marker"), "hello")
        wait_for(lambda: not self.warnings(bypassed), 60, 0.5)
        self.remove("early")


class FullReplicaPool(ProtectedCluster):
    def test_sync_that_does_not_fit_keeps_the_reserve_and_frees_its_space(self):
        for member, size in (("n1", "400MiB"), ("n2", "400MiB"), ("n3", "2GiB")):
            self.api.done("POST", f"{POOLS}?target={member}", {"name": "p", "driver": "btrfs", "config": {"size": size}})
        self.api.done("POST", POOLS, {"name": "p", "driver": "btrfs"})
        self.launch("db", "n3", {"cluster.replicas": "1", "cluster.replicas.interval": "1H"}, devices={"root": {"type": "disk", "path": "/", "pool": "p"}})
        holder = self.member(wait_for(lambda: self.verdict("db")["replicas"], 30, 0.2)[0]["member"])
        self.muster("replica", "sync", "db")

        def used_mib():
            pool = f"{holder.dir}/storage-pools/p"
            holder.run("sync", "--file-system", pool)
            return int(holder.run("df", "-m", "--output=used", pool).split()[-1])
        before = used_mib()
        self.shell("db", "dd if=/dev/urandom of=/root/large bs=1M count=600 2>/dev/null")
        self.assertIn("space", self.muster("replica", "sync", "db", code=1))
        self.assertNotIn("No space left on device", holder.log_text())
        wait_for(lambda: used_mib() < before + 20, 90, 1)
        self.assertTrue(self.verdict("db")["replicas"][0]["usable"])


if __name__ == "__main__":
    unittest.main()
