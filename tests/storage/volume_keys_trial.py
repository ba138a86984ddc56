"""Checks the driver keys of ZFS, LVM and Ceph pools and volumes, in one guest with Debian's kernel."""
import json
import shutil
import threading
import unittest

import conformance
import zfs_build
from ceph_cluster import POOL_CONFIG, CephCluster
from conformance import C1, MIB, RARE_SYNCS
from guest import program_files
from storage_guests import CACHE, enter_guest_network, guest_image, guest_rig

TOOLS = ("mkfs.xfs", "xfs_growfs", "mkfs.btrfs", "btrfs", "btrfstune")
BOOT = "insmod /root/spl.ko; insmod /root/zfs.ko; ln -sf /dev/null /etc/udev/rules.d/69-lvm.rules"


def setUpModule():
    files = {**zfs_build.files_for(guest_image(), CACHE / "zfs"), **program_files(*map(shutil.which, TOOLS))}
    enter_guest_network()
    KeyCase.ceph = unittest.enterModuleContext(CephCluster())
    KeyCase.rig = unittest.enterModuleContext(guest_rig(BOOT, {**files, **KeyCase.ceph.client_files()}))


class KeyCase(conformance.PoolCase, unittest.TestCase):
    def set(self, url, **config):
        self.done("PATCH", url, {"config": config})

    def refused(self, reason, *request):
        with self.assertRaisesRegex(AssertionError, reason):
            self.done(*request)

    def mount(self, path="/mnt", name="c1"):
        """Returns the source, the type and the options of a mount in a running container."""
        fields = self.shell(f"grep ' {path} ' /proc/mounts", name).split()
        return fields[0], fields[2], fields[3].split(",")

    def root_mount(self, member="n2"):
        """Returns the source and the type of the only root volume on a member."""
        return self.rig.run(f"grep /srv/{member}/storage-pools/tested/containers/ /proc/mounts | grep -E '/(upper|tree-[^/ ]*) ' | cut -d' ' -f1,3").split()

    def fits(self, path, mib):
        return self.shell(f"dd if=/dev/urandom of={path} bs=1M count={mib} conv=fsync 2>/dev/null && echo yes || true") == "yes"

    def check_file_system(self, name, moves=True, **keys):
        """The file system enforces the size, and survives a restore and a move to another member."""
        self.launch(volume={"block.filesystem": name, "size": "16MiB", **keys})
        self.shell("echo old >/mnt/f")
        self.snapshot("s1", self.v1)
        self.shell("echo new >/mnt/f")
        self.assertFalse(self.fits("/mnt/large", 24))
        self.refused("cannot be changed", "PATCH", self.v1, {"config": {"block.filesystem": "ext4" if name != "ext4" else "xfs"}})
        self.change("stop")
        self.done("PUT", self.v1, {"restore": "s1"})
        if moves:
            self.done("POST", f"{C1}?target=n1", {"migration": True})
        self.change("start")
        self.assertEqual((self.mount()[1], self.shell("cat /mnt/f")), (name, "old"))
        self.assertFalse(self.fits("/mnt/large", 24))


class Zfs(KeyCase):
    driver = "zfs"

    def config_on(self, member):
        return {"size": "1GiB", "zfs.pool_name": f"of-{member}"}

    def get(self, dataset, names):
        return self.rig.run(f"zfs get -H -o value {names} {dataset}").split()

    def test_restore_deletes_newer_snapshots_only_with_remove_snapshots(self):
        self.create_pool()
        self.launch(volume={})
        self.change("stop")
        for url, volume in ((C1, f"{self.url}/volumes/container/c1"), (self.v1, self.v1)):
            for name in ("s1", "s2", "s3"):
                self.snapshot(name, url)
            for value, kept in (("false", ["s1", "s2", "s3"]), ("true", ["s1", "s2"])):
                self.set(volume, **{"zfs.remove_snapshots": value})
                self.done("PUT", url, {"restore": "s2"})
                self.assertEqual([one["name"][-2:] for one in self.done("GET", f"{url}/snapshots?recursion=1")], kept)

    def test_snapshots_count_towards_the_size_without_use_refquota(self):
        self.cluster_config = {"volume.zfs.use_refquota": "false"}
        self.create_pool()
        self.launch(volume={"size": "20MiB"}, size="30MiB")
        self.assertEqual(self.get(self.root_mount()[0], "quota"), ["30M"])
        self.assertTrue(self.fits("/mnt/f", 15))
        self.snapshot("s1", self.v1)
        self.shell("rm /mnt/f")
        self.rig.run("zpool sync")
        self.assertGreater(self.done("GET", f"{self.v1}/state")["usage"]["used"], 15 * MIB)
        self.assertFalse(self.fits("/mnt/f", 15))
        self.set(self.v1, **{"zfs.use_refquota": "true"})
        self.assertTrue(self.fits("/mnt/f", 15))

    def test_reservation_follows_the_size_and_ends_with_the_volume(self):
        self.cluster_config = {"volume.zfs.reserve_space": "true"}
        self.create_pool()
        self.launch(volume={"size": "20MiB"}, size="30MiB")
        volume, root = self.mount()[0], self.root_mount()[0]
        self.assertEqual(self.get(volume, "refreservation") + self.get(root, "refreservation"), ["20M", "30M"])
        for config, expected in (({"size": "40MiB"}, ["40M", "40M", "none"]), ({"size": "10MiB", "zfs.use_refquota": "false"}, ["10M", "none", "10M"])):
            self.set(self.v1, **config)
            self.assertEqual(self.get(volume, "refquota,refreservation,reservation"), expected)
        self.refused("Failed to reserve", "PATCH", self.v1, {"config": {"size": "5GiB"}})
        self.assertEqual(self.get(volume, "quota,reservation"), ["10M", "10M"])
        self.refused("Failed to reserve", "POST", f"{self.url}/volumes/custom", {"name": "v2", "config": {"size": "5GiB"}})
        self.set(f"{self.url}/volumes/container/c1", **{"zfs.reserve_space": "false"})
        self.until(lambda: self.get(root, "refreservation") == ["none"])
        self.done("PUT", C1, {**self.done("GET", C1), "devices": self.root_disk()})
        self.done("DELETE", self.v1)
        self.until(lambda: "10M" not in self.rig.run("zfs list -H -o reservation").split())

    def test_copies_are_clones_only_with_clone_copy(self):
        def clones():
            return int(self.rig.run("zfs list -H -o origin,mounted | grep -c '@.*yes' || true"))
        self.create_pool()
        self.launch()
        self.shell("echo own >f")
        self.done("POST", f"{self.url}/volumes/custom?target=n2", {"name": "v1"})
        self.done("POST", f"{self.v1}/files?path=/f", "data")
        for mode, expected in (("false", 0), ("rebase", 0), ("true", 2)):
            self.set(self.url, **{"zfs.clone_copy": mode})
            self.done("POST", "/1.0/instances?target=n2", {"name": mode, "source": {"type": "copy", "source": "c1"}})
            self.done("POST", f"{self.url}/volumes/custom", {"name": mode, "source": {"type": "copy", "name": "v1"}})
            self.assertEqual(clones(), expected)
            self.assertEqual((self.read("/root/f", mode), self.rig.api().get(f"{self.url}/volumes/custom/{mode}/files?path=/f").body), ("own", b"data"))
        self.change("start", "rebase")
        self.assertIn("lowerdir", "".join(self.mount("/", "rebase")[2]))  # the image is still shared

    def test_shutdown_exports_the_zpool_only_on_request(self):
        self.create_pool()
        self.launch(volume={})
        self.shell("echo kept >/mnt/f")
        for value in ("false", "true"):
            self.set(self.url, **{"zfs.export": value})
            self.rig.run("muster shutdown --data-dir /srv/n2")
            self.until(lambda: not self.rig.is_running("n2"))
            imported = self.rig.run("zpool list -H -o name")
            self.rig.start("n2")
            self.until(lambda: self.done("GET", f"{C1}/state")["status"] == "Running")
            self.assertEqual(("of-n2" in imported, self.shell("cat /mnt/f")), (value == "false", "kept"))

    def test_source_names_a_vdev_of_several_devices(self):
        disks = self.rig.run("cd /srv; for n in 1 2 3 4 5 6; do truncate -s 300M disk$n; losetup -f --show disk$n; done").split()
        self.addCleanup(self.rig.run, f"losetup -d {' '.join(disks)}; rm /srv/disk?")

        def layouts(first, second, **keys):
            sources = {"n1": first + ",".join(disks[:3]), "n2": second + ",".join(disks[3:])}
            self.create_pool(lambda member: {"source": sources[member], "zfs.pool_name": f"of-{member}", **keys})
            found = [word for word in self.rig.run("zpool status").split() if word.startswith(("mirror", "raidz", "loop"))]
            self.delete_pool()
            return [word.rstrip("0123456789") for word in found]
        three = ["loop"] * 3
        self.rig.run(f"mkswap {disks[5]}")
        with self.assertRaisesRegex(AssertionError, f"{disks[5]} holds data"):
            layouts("stripe=", "mirror=")
        self.delete_pool()
        self.assertEqual(layouts("", "mirror=", **{"source.wipe": "true"}), [*three, "mirror-", *three])
        self.assertEqual(layouts("raidz1=", "raidz2=", **{"source.wipe": "true"}), ["raidz1-", *three, "raidz2-", *three])

    def test_block_mode_puts_volumes_and_root_disks_on_zvols(self):
        self.create_pool()
        self.refused("needs zfs.block_mode", "POST", f"{self.url}/volumes/custom", {"name": "v1", "config": {"block.filesystem": "xfs"}})
        self.set(self.url, **{"volume.zfs.block_mode": "true", "volume.zfs.blocksize": "32KiB"})
        self.check_file_system("xfs")
        self.assertRegex(" ".join(self.root_mount("n1")), r"^/dev/zd\d+ ext4$")
        self.assertEqual(self.rig.run("zfs list -H -t volume -o volblocksize | sort -u"), "32K")

    def test_initial_keys_shape_only_a_new_root_volume_and_its_replica(self):
        self.create_pool()
        with self.assertRaisesRegex(AssertionError, "zfs.blocksize"):
            self.launch(**{"initial.zfs.blocksize": "3KiB"})
        self.launch(config=RARE_SYNCS, **{"initial.zfs.block_mode": "true", "initial.block.filesystem": "btrfs"})
        self.done("PATCH", C1, {"devices": self.root_disk()})
        self.assertEqual(self.done("GET", f"{self.url}/volumes/container/c1")["config"], {"zfs.block_mode": "true", "block.filesystem": "btrfs"})
        self.sync()
        self.shell("echo synced >f")
        self.sync()
        self.promote_replica()
        self.assertEqual((self.root_mount("n1")[1], self.shell("cat f")), ("btrfs", "synced"))


class Lvm(KeyCase):
    driver = "lvm"

    def config_on(self, member):
        return {"size": "1GiB", "lvm.vg_name": f"of-{member}"}

    def check_growth(self):
        self.set(self.v1, size="300GiB")
        self.set(f"{self.url}?target={self.done('GET', C1)['location']}", size="330GiB")
        self.until(lambda: int(self.shell("df -m /mnt").split()[-5]) >= 300 << 10)

    def test_volumes_can_have_btrfs(self):
        self.cluster_config = {"volume.block.filesystem": "btrfs"}
        self.create_pool()
        self.check_file_system("btrfs", moves=False, **{"block.mount_options": "compress=zstd:3"})
        self.assertEqual(self.root_mount()[1], "btrfs")
        self.assertIn("compress=zstd:3", self.mount()[2])

    def test_volumes_can_have_xfs(self):
        self.cluster_config = {"volume.block.filesystem": "xfs"}
        self.create_pool()
        self.check_file_system("xfs", moves=False)
        self.assertEqual(self.root_mount()[1], "xfs")
        self.check_growth()

    def test_mount_options_apply_to_volumes_and_root_disks_and_can_be_changed(self):
        self.cluster_config = {"volume.block.mount_options": "noatime,commit=30"}
        self.create_pool()
        self.launch(volume={})
        self.assertLessEqual({"noatime", "commit=30", "discard", "prjquota"}, set(self.mount()[2]))
        self.assertIn("noatime", self.mount("/")[2])
        self.refused("noquota.* is not supported", "PATCH", self.v1, {"config": {"block.mount_options": "noquota"}})
        self.set(self.v1, **{"block.mount_options": "noexec"})
        self.change("restart")
        self.assertEqual({"noatime", "commit=30", "noexec"} & set(self.mount()[2]), {"noexec"})

    def test_create_options_reach_mkfs_also_for_a_copy_on_another_member(self):
        self.create_pool()
        volumes = f"{self.url}/volumes/custom"
        for name, options in (("ext4", "-L ext4 -E stride=16"), ("xfs", "-Lxfs -m reflink=0"), ("btrfs", "--label=btrfs --csum xxhash")):
            self.done("POST", f"{volumes}?target=n2", {"name": name, "config": {"block.filesystem": name, "block.create_options": options}})
        self.done("POST", f"{volumes}?target=n1", {"name": "copy", "source": {"type": "copy", "name": "xfs"}})
        self.assertCountEqual(self.rig.run("blkid -p -s LABEL -o value /dev/mapper/*muster_*").split(), ["ext4", "xfs", "xfs", "btrfs"])
        for options in ("-d /srv", "-O ^quota", "/dev/vdc", "-L"):
            self.refused("is not supported for mkfs.ext4", "POST", volumes, {"name": "v1", "config": {"block.create_options": options}})
        self.done("POST", "/1.0/projects", {"name": "tenant", "config": {"restricted": "true"}})
        self.addCleanup(self.done, "DELETE", "/1.0/projects/tenant")
        self.refused("restricted project cannot", "POST", f"{volumes}?project=tenant", {"name": "v1", "config": {"block.filesystem": "btrfs"}})
        instance = {"name": "c1", "source": {"type": "none"}, "devices": self.root_disk(**{"initial.block.filesystem": "btrfs"})}
        self.refused("restricted project cannot", "POST", "/1.0/instances?project=tenant", instance)
        self.delete_pool()
        self.driver, self.cluster_config = "btrfs", {"btrfs.create_options": "--nodesize 32768"}
        self.create_pool(lambda _: {"size": "400MiB"})
        self.assertRegex(self.rig.run("btrfs inspect-internal dump-super /srv/n2/disks/tested.img"), r"nodesize\s+32768")

    def test_volume_group_and_thin_pool_are_renamed_while_an_instance_runs(self):
        self.create_pool()
        self.launch(volume={})
        self.shell("echo kept >/mnt/f; sync")
        self.refused("Failed to rename", "PATCH", f"{self.url}?target=n2", {"config": {"lvm.vg_name": "of-n1"}})
        self.set(f"{self.url}?target=n2", **{"lvm.vg_name": "renamed"})
        self.set(f"{self.url}?target=n2", **{"lvm.thinpool_name": "thin"})
        self.until(lambda: self.rig.run("cat /srv/n2/storage-pools/tested/.volumes/driver") == "lvm renamed/thin")  # a slow member finishes later
        self.assertEqual(set(self.rig.run("lvs --noheadings -o pool_lv renamed").split()), {"thin"})
        self.snapshot("s1")
        self.check_growth()
        self.set(self.v1, **{"block.mount_options": "noatime"})
        self.rig.run("sync")
        self.rig.recover_from_crash()
        self.until(lambda: self.done("GET", f"{C1}/state")["status"] == "Running")
        self.assertEqual(self.shell("cat /mnt/f"), "kept")
        self.assertIn("noatime", self.mount()[2])


class Ceph(KeyCase):
    driver = "ceph"
    cluster_config = POOL_CONFIG

    def test_new_images_have_the_configured_features(self):
        self.cluster_config = {**POOL_CONFIG, "ceph.rbd.features": "layering"}
        self.create_pool()
        self.refused("must have layering", "PATCH", self.url, {"config": {"ceph.rbd.features": "exclusive-lock"}})
        self.done("POST", f"{self.url}/volumes/custom?target=n2", {"name": "v1"})
        (image,) = self.ceph.run("rbd ls disks").split()
        self.assertEqual(json.loads(self.ceph.run(f"rbd info --format json disks/{image}"))["features"], ["layering"])
        self.done("POST", f"{self.v1}/files?path=/f", "data")
        self.assertEqual(self.rig.api().get(f"{self.v1}/files?path=/f").body, b"data")
        # Without an object map, the emulated guest needs many minutes to delete the image.
        self.rig.run("sync")
        self.ceph.run(f"rbd feature enable disks/{image} exclusive-lock object-map")
        self.ceph.run(f"rbd object-map rebuild disks/{image}")

    def test_usage_of_a_stopped_instance_is_reported_only_with_du(self):
        def has_usage():
            return self.done("GET", f"{self.url}/volumes/container/c1/state")["usage"]["used"] > 0
        self.cluster_config = {**POOL_CONFIG, "ceph.rbd.du": "false"}
        self.create_pool()
        self.launch()
        self.assertTrue(has_usage())
        self.change("stop")
        self.assertFalse(has_usage())
        self.set(self.url, **{"ceph.rbd.du": "true"})
        self.assertTrue(has_usage())

    def test_osd_pool_of_an_incus_server_needs_force_reuse(self):
        self.ceph.run("rbd create --size 0 disks/incus_disks")
        self.addCleanup(self.ceph.run, "rbd rm disks/incus_disks")  # fails if muster has removed the image
        with self.assertRaisesRegex(AssertionError, "ceph.osd.force_reuse"):
            self.create_pool()
        self.delete_pool()
        self.cluster_config = {**POOL_CONFIG, "ceph.osd.force_reuse": "true"}
        self.create_pool()

    def test_disks_mount_an_existing_image_and_file_system(self):
        self.ceph.create_file_system()
        self.ceph.run("rbd create --size 32M disks/own")
        self.addCleanup(self.ceph.run, "rbd rm disks/own")
        self.rig.run("d=$(rbd --id muster map disks/own); mkfs.ext4 -q $d; rbd --id muster unmap $d")
        disks = {name: {"type": "disk", "source": source, "path": f"/{name}", "ceph.user_name": "muster", "shift": shift}
                 for name, source, shift in (("image", "ceph:disks/own", "true"), ("files", "cephfs:files/", "false"))}
        self.driver, self.cluster_config = "dir", {}
        self.create_pool(is_healthy=False)
        self.launch()
        self.done("PATCH", C1, {"devices": disks})
        self.shell("echo kept >/image/f")
        self.change("restart")
        self.assertEqual((self.shell("cat /image/f"), self.mount("/files")[1]), ("kept", "ceph"))
        second = {"name": "c2", "start": True, "devices": {**disks, **self.root_disk()}, "source": {"type": "image", "alias": "tiny"}}
        self.refused("is in use", "POST", "/1.0/instances", second)
        self.done("PUT", C1, {**self.done("GET", C1), "devices": self.root_disk()})
        self.change("start", "c2")
        self.change("stop", "c2")
        self.assertEqual(self.rig.run("ls /sys/bus/rbd/devices"), "")

    def test_slow_cephfs_pool_is_pending_until_it_is_mounted(self):
        self.ceph.create_file_system()
        self.rig.run("m=$(command -v mount.ceph); cp $m /srv/mount.ceph; printf '#!/bin/sh\\nsleep 23; exec /srv/mount.ceph \"$@\"' >$m")
        self.addCleanup(self.rig.run, "cp /srv/mount.ceph $(command -v mount.ceph)")
        self.driver, self.cluster_config, seen = "cephfs", {"cephfs.user.name": "muster"}, []
        threading.Timer(15, lambda: seen.append(self.done("GET", self.url)["status"])).start()
        self.create_pool(lambda _: {"source": "files"}, is_healthy=False)
        self.assertEqual(seen + [self.done("GET", f"{self.url}?target={member}")["status"] for member in ("n1", "n2")], ["Pending", "Created", "Created"])
