"""Checks the API extensions for volumes, backups and images with the client of Incus 7.0."""
import io
import json
import os
import tarfile
import tempfile
import time
import unittest
from pathlib import Path

from incus_test import Incus
from loopback import Cluster, upload_image, wait_for

VOLUMES = "/1.0/storage-pools/default/volumes"
DEPENDENT = "disk pool=default source=v1 path=/mnt dependent=true"


class StorageExtensions(unittest.TestCase):
    """The client talks to n1, and most objects are on n2. The remote "far" is another server."""

    @classmethod
    def setUpClass(cls):
        cls.cluster, cls.far = cls.enterClassContext(Cluster(2)), cls.enterClassContext(Cluster(1))
        cls.directory = Path(cls.cluster.folder)
        cls.client, cls.api = Incus(cls.cluster.folder, cls.cluster[0].dir), cls.cluster[0].unix(60)
        cls.client("remote", "add", "far", Incus(cls.far.folder, cls.far[0].dir)("config", "trust", "add", "laptop", "-q").split()[-1])
        upload_image(cls.api, cls.cluster.folder)

    def tearDown(self):
        for api in (self.api, self.far[0].unix(60)):
            for instance in api.done("GET", "/1.0/instances?recursion=1"):
                if instance["status"] == "Running":
                    api.done("PUT", f"/1.0/instances/{instance['name']}/state", {"action": "stop", "force": True})
                api.done("DELETE", f"/1.0/instances/{instance['name']}")
            for url in api.done("GET", "/1.0/projects/default")["used_by"]:
                if "/volumes/" in url:
                    api.done("DELETE", url)

    def incus(self, *commands):
        return [self.client(*command.split(), given="") for command in commands][-1].strip()

    def refused(self, command, reason):
        self.assertIn(reason, self.client.run(*command.split(), given="").stderr, command)

    def get(self, url):
        return self.api.done("GET", url)

    def names(self, command):
        return [row["name"].split("/")[-1] for row in self.client.json(*command.split())]

    def shell(self, name, script):
        return self.client("exec", name, "--", "sh", "-ec", script, given="").split()

    def write(self, volume, content):
        self.api.done("POST", f"{VOLUMES}/custom/{volume}/files?path=/f", content)

    def read(self, volume):
        return self.api.get(f"{VOLUMES}/custom/{volume}/files?path=/f").body.decode().strip()

    def launch_with_dependent_volume(self):
        """The root disk and the volume hold "old" in the snapshot s1, and "new" now."""
        self.incus("storage volume create default v1 --target n2", "launch tiny c1 --target n2", f"config device add c1 data {DEPENDENT}")
        self.shell("c1", "echo old | tee /f /mnt/f")
        self.incus("snapshot create c1 s1")
        self.shell("c1", "echo new | tee /f /mnt/f")

    def check_restore(self, name):
        self.assertEqual(self.shell(name, "cat /f /mnt/f"), ["new", "new"])
        self.incus(f"snapshot restore {name} s1")
        self.assertEqual(self.shell(name, "cat /f /mnt/f"), ["old", "old"])

    def test_dependent_volume_follows_snapshots_moves_and_deletion(self):
        self.launch_with_dependent_volume()
        self.assertEqual(self.incus("storage volume set default v1 user.a=b", "storage volume get default v1 dependent"), "true")
        self.incus("snapshot create c1 s2", "snapshot create c1 s3", "snapshot delete c1 s2", "snapshot rename c1 s3 last")
        self.assertEqual(self.names("storage volume snapshot list default v1"), ["s1", "last"])
        self.incus("stop -f c1", "storage volume create default v1 --target n1")
        self.refused("move c1 --target n1", "is not the instance's dependent volume")
        self.incus("storage volume delete default v1 --target n1", "move c1 --target n1", "start c1")
        self.assertEqual(self.get(f"{VOLUMES}/custom/v1")["location"], "n1")
        self.incus("project create other -c features.images=false -c features.profiles=false", "stop -f c1", "move c1 --target-project other")
        self.assertEqual(self.names("storage volume snapshot list default v1 --project other"), ["s1", "last"])
        self.incus("move c1 --project other --target-project default --target n2", "project delete other", "start c1")
        self.check_restore("c1")
        self.incus("delete -f c1")
        self.assertEqual(self.get(f"{VOLUMES}/custom"), [])

    def test_a_restore_attaches_only_the_volume_that_the_snapshot_was_taken_with(self):
        self.launch_with_dependent_volume()
        self.incus("config device remove c1 data", "snapshot restore c1 s1")
        self.assertEqual(self.shell("c1", "cat /f /mnt/f"), ["old", "new"])
        self.incus("config device remove c1 data", "storage volume delete default v1", "storage volume create default v1 --target n2")
        self.refused("snapshot restore c1 s1", "was taken with another storage volume")
        self.incus("delete -f c1")
        self.assertEqual(len(self.get(f"{VOLUMES}/custom")), 1)

    def test_released_volume_survives_a_snapshot_restore_and_the_deletion_of_its_instance(self):
        self.launch_with_dependent_volume()
        self.incus("config device set c1 data dependent=false", "snapshot restore c1 s1")
        self.assertEqual(self.shell("c1", "cat /f /mnt/f"), ["old", "new"])
        self.incus("delete -f c1")
        self.assertEqual(self.read("v1"), "new")

    def muster(self, *arguments):
        done = self.cluster[0].muster(*arguments, timeout=600)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def test_vault_restore_makes_only_a_volume_from_the_backup_dependent(self):
        self.launch_with_dependent_volume()
        (self.directory / "nas").mkdir()
        self.muster("vault", "create", "nas", "c1", "--to", str(self.directory / "nas"), "--every", "never", "--check", "never")
        self.addCleanup(self.muster, "vault", "delete", "nas")
        self.muster("vault", "run", "nas")
        self.incus("delete -f c1")
        self.muster("vault", "restore", "nas", "c1", "--target", "n2")
        self.assertEqual(self.incus("storage volume get default v1 dependent"), "true")
        self.write("v1", "newest")
        self.incus("config device set c1 data dependent=false", "delete -f c1")
        self.assertIn("without dependent=true", self.muster("vault", "restore", "nas", "c1", "--target", "n2"))
        self.incus("delete -f c1")
        self.assertEqual(self.read("v1"), "newest")

    def test_undelete_makes_only_the_undeleted_volume_dependent(self):
        self.incus("storage volume create default own --target n2", "init tiny undeleted --target n2",
                   "config device add undeleted data disk pool=default source=own path=/mnt dependent=true", "delete undeleted")
        self.undelete("undeleted")
        self.assertEqual(self.incus("storage volume get default own dependent"), "true")
        self.incus("delete undeleted", "storage volume create default own --target n2")
        self.write("own", "unrelated")
        wait_for(lambda: self.cluster[0].muster("undelete", "undeleted").returncode == 0, 120, 0.5)
        self.incus("delete undeleted")
        self.assertEqual(self.read("own"), "unrelated")

    def delete_with_dependent_volume(self, name):
        self.incus(f"storage volume create default {name}-data --target n2", f"init tiny {name} --target n2",
                   f"config device add {name} data disk pool=default source={name}-data path=/mnt dependent=true")
        self.write(f"{name}-data", "own")
        self.incus(f"delete {name}")

    def undelete(self, name):
        """Returns the warnings."""
        return wait_for(lambda: (done := self.cluster[0].muster("undelete", name)).returncode == 0 and done, 120, 0.5).stderr

    def test_undelete_of_an_instance_brings_back_its_dependent_volume(self):
        self.delete_with_dependent_volume("both")
        self.assertEqual(self.undelete("both"), "")
        self.assertEqual((self.incus("storage volume get default both-data dependent"), self.read("both-data")), ("true", "own"))

    def test_undeleted_instance_takes_no_older_volume_that_was_undeleted_under_its_name(self):
        self.incus("storage volume create default older --target n2")
        self.write("older", "unrelated")
        self.delete_with_dependent_volume("heir")
        self.incus("storage volume rename default older heir-data", "storage volume delete default heir-data")
        self.undelete("heir-data")
        self.assertEqual(self.read("heir-data"), "unrelated")
        self.assertIn('the disk "data" is attached without dependent=true', self.undelete("heir"))
        self.incus("delete heir")
        self.assertEqual(self.read("heir-data"), "unrelated")

    def test_undeleted_instance_takes_no_volume_that_was_undeleted_separately(self):
        self.delete_with_dependent_volume("first")
        self.undelete("first-data")
        self.write("first-data", "later")
        self.assertIn("without dependent=true", self.undelete("first"))
        self.incus("delete first")
        self.assertEqual(self.read("first-data"), "later")

    def test_undelete_asks_for_a_rename_if_another_instance_owns_a_volume_of_that_name(self):
        self.delete_with_dependent_volume("early")
        self.incus("storage volume create default early-data --target n2", "init tiny late --target n2",
                   "config device add late data disk pool=default source=early-data path=/mnt dependent=true")
        self.assertIn('another volume named "early-data" exists, and depends on the instance "late"', self.cluster[0].muster("undelete", "early").stderr)
        self.incus("config device unset late data dependent", "storage volume rename default early-data late-data")
        self.assertEqual((self.undelete("early"), self.read("early-data")), ("", "own"))

    def test_copied_and_imported_instances_take_their_released_volumes_back(self):
        self.launch_with_dependent_volume()
        backup = self.directory / "released.tar"
        self.incus("copy c1 c2 -d data,source=v2", f"export c1 {backup} --compression none", f"import {backup} c3 --device data,source=v3")
        for name in ("c2", "c3"):
            self.incus(f"config device set {name} data dependent=false", f"config device set {name} data dependent=true", f"start {name}")
            self.check_restore(name)

    def test_a_newer_snapshot_can_be_restored_after_one_without_the_dependent_disk(self):
        self.incus("storage volume create default v1 --target n2", "launch tiny c1 --target n2", "snapshot create c1 before",
                   f"config device add c1 data {DEPENDENT}")
        self.shell("c1", "echo kept >/mnt/f")
        self.incus("snapshot create c1 after", "snapshot restore c1 before", "snapshot restore c1 after",
                   "snapshot delete c1 before", "snapshot delete c1 after")
        with self.assertRaisesRegex(AssertionError, "running"):
            self.api.done("POST", f"{VOLUMES}/custom/v1/rebuild", {})
        self.assertEqual(self.shell("c1", "cat /mnt/f"), ["kept"])

    def test_a_clash_of_volume_names_is_found_before_the_project_changes(self):
        self.launch_with_dependent_volume()
        self.incus("project create clash -c features.profiles=false", "storage volume create default v1 --target n1 --project clash")
        self.addCleanup(self.incus, "storage volume delete default v1 --project clash", "project delete clash")
        self.refused("move c1 --target n1 --target-project clash", "has a volume of that name")
        self.assertEqual(self.get("/1.0/instances/c1")["status"], "Running")

    def test_dependent_volume_is_copied_exported_and_imported(self):
        self.launch_with_dependent_volume()
        self.refused("copy c1 c2", "--device data,source=NAME")
        self.refused("copy c1 c2 -d data,source=v2 -d data,readonly=perhaps", "readonly")
        self.incus("copy c1 c2 -d data,source=v2 --target n1", "start c2", "copy c1/s1 c3 -d data,source=v3")
        self.check_restore("c2")
        self.assertEqual((self.read("v1"), self.read("v3")), ("new", "old"))
        whole, root = self.directory / "whole.tar", self.directory / "root.tar"
        self.incus(f"export c1 {whole} --compression none", f"export c1 {root} --root-only --compression none", "delete -f c1", f"import {whole}", "start c1")
        self.check_restore("c1")
        self.refused(f"import {whole} c4", "that name is taken")
        self.incus(f"import {whole} c4 --device data,source=v4", f"import {root} c5")
        self.assertEqual(self.read("v4"), "new")
        self.incus("snapshot restore c5 s1")
        self.assertNotIn("data", self.get("/1.0/instances/c5")["devices"])

    def test_dependent_volume_refuses_other_uses_until_it_is_detached(self):
        self.incus("storage volume create default v1 --target n2", "init tiny c1 --target n2", "init tiny c2 --target n2", "snapshot create c1 s1")
        self.refused(f"profile device add default data {DEPENDENT}", "instead of a profile")
        self.refused("storage volume create default v2 dependent=true", "cannot be changed")
        self.incus(f"config device add c1 data {DEPENDENT}")
        self.assertEqual(self.names("storage volume snapshot list default v1"), ["s1"])
        for command in ("create default v1", "delete default v1 s1", "rename default v1 s1 s2"):
            self.refused(f"storage volume snapshot {command}", "follow those of its instance")
        self.refused("storage volume set default v1 snapshots.schedule=@daily", "cannot have the key")
        self.refused("storage volume unset default v1 dependent", "cannot be changed")
        self.refused("storage volume attach default v1 c2 data /mnt", "depends on another instance")
        self.refused("copy c1 far:c1", "export and import")
        self.incus("config device remove c1 data", "delete c1")
        self.assertEqual(self.get(f"{VOLUMES}/custom/v1")["config"], {})
        self.refused(f"config device add c2 data {DEPENDENT}", "volume with snapshots")

    def test_used_by_lists_name_the_project_the_member_and_the_server_key(self):
        self.incus("project create p", "storage volume create default v1 --target n2 --project p", "storage volume create default v2 --target n2")
        self.addCleanup(self.api.done, "DELETE", "/1.0/projects/p?force=1")
        for url in ("/1.0/storage-pools/default", "/1.0/projects/p"):
            self.assertIn(f"{VOLUMES}/custom/v1?project=p&target=n2", self.get(url)["used_by"])
        self.assertIn("v2", self.incus("storage info default"))
        self.incus("config set storage.backups_volume=default/v2 --target n2")
        self.assertEqual(self.get(f"{VOLUMES}/custom/v2")["used_by"], ["/1.0?target=n2#storage.backups_volume"])
        self.incus("config unset storage.backups_volume --target n2")

    def test_recursion_adds_snapshots_backups_and_state_from_the_owner(self):
        self.incus("storage volume create default v1 --target n2", "storage volume snapshot create default v1 s1", "init tiny c1 --target n1")
        self.api.done("POST", f"{VOLUMES}/custom/v1/backups", {"name": "b1"})
        full = self.get(f"{VOLUMES}/custom/v1?recursion=1")
        self.assertEqual([one["name"] for one in full["snapshots"] + full["backups"]], ["s1", "b1"])
        self.assertEqual(full["state"], self.get(f"{VOLUMES}/custom/v1/state"))
        listed = self.get(f"{VOLUMES}?recursion=2")
        self.assertCountEqual([one for one in listed if "/" not in one["name"]], [full, self.get(f"{VOLUMES}/container/c1?recursion=1")])
        self.assertEqual(self.get(f"{VOLUMES}?recursion=2&filter=name%20eq%20v1"), [full])
        self.assertRegex(self.incus("storage volume info default v1"), "(?s)s1.*b1")

    def test_rebuild_empties_a_volume_without_snapshots(self):
        self.incus("storage volume create default v1 user.a=b --target n2", "storage volume snapshot create default v1 s1")
        self.write("v1", "data")
        with self.assertRaisesRegex(AssertionError, "delete its snapshots"):
            self.api.done("POST", f"{VOLUMES}/custom/v1/rebuild", {})
        self.incus("storage volume snapshot delete default v1 s1")
        self.api.done("POST", f"{VOLUMES}/custom/v1/rebuild", {})
        self.assertEqual((self.get(f"{VOLUMES}/custom/v1/files?path=/"), self.get(f"{VOLUMES}/custom/v1")["config"]), ([], {"user.a": "b"}))

    def test_backup_of_an_iso_volume_is_the_iso_file(self):
        given, exported = self.directory / "given.iso", self.directory / "exported.iso"
        given.write_bytes(os.urandom(3 << 20))
        self.incus(f"storage volume import default {given} cd")
        self.incus(f"storage volume export default cd {exported}")
        self.assertTrue(given.read_bytes() == exported.read_bytes())
        self.assertIn("ISO volumes cannot be backed up", self.api.ask("POST", f"{VOLUMES}/custom/cd/backups", {}).json["error"])  # as the 6.0 client asks

    def test_direct_backup_is_streamed_through_any_member_and_not_stored(self):
        self.incus("storage volume create default v1 --target n2", "init tiny c1 --target n2")
        self.write("v1", "data")
        file, accept = self.directory / "direct", {"Accept": "application/octet-stream"}
        for url, entry in ((f"{VOLUMES}/custom/v1/backups", "backup/volume/f"), ("/1.0/instances/c1/backups", "backup/container/rootfs/bin")):
            for member in self.cluster.members:
                file.write_bytes(member.unix(60).ask("POST", url, {}, headers=accept).body)
                with tarfile.open(file) as backup:
                    self.assertIn(entry, backup.getnames())
            self.assertEqual(self.get(url), [])
            self.assertIn("Invalid compression", self.api.ask("POST", url, {"compression_algorithm": "rar"}, headers=accept).json["error"])

    def test_initial_copy_fills_an_empty_volume_once(self):
        self.incus("storage volume create default v1 --target n2", "storage volume create default v2 --target n2", "launch tiny c1 --target n2")
        describe = "cd /etc; stat -c '%N %a %u %g %Y' own link passwd; ls"
        expected = self.shell("c1", f"cd /etc; echo a >own; chown 7:8 own; chmod 640 own; ln -s /nowhere link; rm group; mkdir /d; echo b >/d/f; {describe}")
        add = "config device add c1 etc disk pool=default source=v1 path=/etc initial.copy=true"
        self.refused(add, "stop the container first")
        self.incus("stop -f c1", add, "config device add c1 d disk pool=default source=v2/part path=/d initial.copy=true initial.mode=0755", "start c1")
        self.assertEqual(self.shell("c1", describe), expected)
        self.assertEqual(self.shell("c1", "cat /d/f; rm /d/f"), ["b"])
        self.assertEqual(self.incus("restart -f c1", "storage volume get default v2 volatile.initial.copied"), "true")
        self.assertEqual(self.shell("c1", "ls /d"), [])

    def test_initial_copy_is_repeated_after_a_restore_has_emptied_the_volume(self):
        self.incus("storage volume create default v1 --target n2", "init tiny c1 --target n2",
                   "config device add c1 etc disk pool=default source=v1 path=/etc initial.copy=true dependent=true",
                   "snapshot create c1 empty", "start c1", "stop -f c1", "snapshot restore c1 empty", "start c1")
        self.assertIn("passwd", self.shell("c1", "ls /etc"))

    def test_unmapped_volume_belongs_to_the_id_map_that_had_it(self):
        self.incus("storage volume create default v1 --target n2", "launch tiny c1 --target n2", "launch tiny c2 --target n2 -c security.idmap.isolated=true",
                   "storage volume attach default v1 c1 data /mnt", "storage volume set default v1 security.unmapped=true",
                   "storage volume attach default v1 c2 data /mnt", "restart -f c1")
        self.shell("c1", "echo a >/mnt/f")
        self.assertEqual(self.shell("c2", "stat -c %u /mnt/f; cat /mnt/f; touch /mnt/g 2>/dev/null || echo denied"), ["65534", "a", "denied"])
        self.incus("storage volume unset default v1 security.unmapped", "restart -f c2")
        self.shell("c2", "touch /mnt/g")

    def test_unmapped_dependent_volume_belongs_to_the_copy_of_its_container(self):
        self.incus("storage volume create default v1 --target n1", "init tiny c1 --target n1 -c security.idmap.isolated=true",
                   f"config device add c1 data {DEPENDENT}", "storage volume set default v1 security.unmapped=true", "copy c1 c2 -d data,source=v2",
                   f"export c1 {self.directory}/unmapped", f"import {self.directory}/unmapped c3 -d data,source=v3", "start c2 c3")
        for name in ("c2", "c3"):
            self.shell(name, "touch /mnt/f")

    def test_unmapped_volume_ignores_the_pools_default_for_shifting(self):
        self.incus("storage set default volume.security.shifted=true")
        self.addCleanup(self.incus, "storage unset default volume.security.shifted")
        self.assertEqual(self.incus("storage volume create default v1 security.unmapped=true", "storage volume get default v1 security.shifted"), "false")

    def test_state_has_the_sizes_of_disks_in_a_pool_without_quotas(self):
        self.incus("storage volume create default v1 size=9MiB --target n2", "storage volume create default v2 size=8MiB --type block",
                   "init tiny c1 --target n2 -d root,size=70MiB", "storage volume attach default v1 c1 data /mnt")
        self.assertEqual({name: disk["total"] >> 20 for name, disk in self.get("/1.0/instances/c1/state")["disk"].items()}, {"root": 70, "data": 9})
        self.assertEqual([self.get(f"{VOLUMES}/{name}/state")["usage"]["total"] >> 20 for name in ("container/c1", "custom/v1", "custom/v2")], [70, 9, 8])

    def test_root_disk_keys_survive_a_move_and_an_import_into_another_pool(self):
        self.incus(*(f"storage create roots dir {target}" for target in ("--target n1", "--target n2", "")))
        self.addCleanup(self.incus, "storage delete roots")
        self.incus("init tiny c1", "move c1 -s roots -d root,size=70MiB", f"export c1 {self.directory}/sized", f"import {self.directory}/sized c2 -s default")
        self.assertEqual(self.get("/1.0/instances/c2")["devices"]["root"], {"type": "disk", "path": "/", "pool": "default", "size": "70MiB"})

    def test_import_keeps_the_templates_and_a_rebuild_drops_them(self):
        self.incus("init tiny c1")
        self.api.done("POST", "/1.0/instances/c1/metadata/templates?path=name.tpl", "{{ instance.name }}\n")
        self.api.done("PATCH", "/1.0/instances/c1/metadata", {"templates": {"/name": {"when": ["copy"], "template": "name.tpl"}}})
        self.incus("snapshot create c1 s", f"export c1 {self.directory}/templated", f"import {self.directory}/templated c2", "copy c2/s c3", "start c3")
        self.assertEqual(self.shell("c3", "cat /name"), ["c3"])
        self.incus("rebuild -f tiny c3")
        self.assertEqual(["name.tpl" in self.get(f"/1.0/instances/{name}/metadata/templates") for name in ("c2", "c3")], [True, False])

    def test_volume_is_imported_and_refreshed_on_another_member(self):
        (iso := self.directory / "targeted.iso").write_bytes(os.urandom(3 << 20))
        self.incus("storage volume create default v1 --target n1", f"storage volume export default v1 {self.directory}/targeted",
                   f"storage volume import default {self.directory}/targeted v2 --target n2", f"storage volume import default {iso} v3 --target n2")
        self.refused(f"storage volume import default {iso} v3 --target n2", "already exists")
        self.write("v1", "new")
        self.incus("storage volume copy default/v1 default/v2 --refresh")
        self.assertEqual((self.read("v2"), *(self.get(f"{VOLUMES}/custom/{name}")["location"] for name in ("v2", "v3"))), ("new", "n2", "n2"))

    def volume_backup(self, content_type, entries):
        """Writes the backup of a volume of 1 MiB with the snapshot s1. An entry is the content of a file, or another tar type and a link target."""
        volume = {"name": "v1", "content_type": content_type, "config": {"size": "1MiB"}}
        index = {"name": "v1", "type": "custom", "config": {"volume": volume, "volume_snapshots": [{"name": "s1"}]}}
        with tarfile.open(path := self.directory / "crafted.tar.gz", "w:gz") as backup:
            for name, entry in {"index.yaml": json.dumps(index).encode(), **entries}.items():
                info = tarfile.TarInfo(f"backup/{name}")
                if isinstance(entry, bytes):
                    info.size = len(entry)
                else:
                    info.type, info.linkname = entry
                backup.addfile(info, io.BytesIO(entry) if info.size else None)
        return path

    def test_block_volume_is_imported_from_both_layouts_and_exported_in_that_of_incus(self):
        disk, snapshot = os.urandom(1 << 20) + bytes(1 << 20), os.urandom(1 << 20)
        for suffix in (".img", "/disk"):
            backup = self.volume_backup("block", {f"volume-snapshots/s1{suffix}": snapshot, f"volume{suffix}": disk})
            self.incus(f"storage volume import default {backup} v1", f"storage volume export default v1 {self.directory}/disk.tar.gz")
            with tarfile.open(self.directory / "disk.tar.gz") as exported:
                self.assertTrue(exported.extractfile("backup/volume.img").read() == disk, suffix)
                self.assertTrue(exported.extractfile("backup/volume-snapshots/s1.img").read() == snapshot, suffix)
            self.assertEqual(self.incus("storage volume get default v1 size"), str(len(disk)))
            self.incus("storage volume delete default v1")
            (self.directory / "disk.tar.gz").unlink()

    def test_backup_without_the_contents_of_its_volume_or_snapshot_is_refused(self):
        pipe, link, device = (tarfile.FIFOTYPE, ""), (tarfile.SYMTYPE, "other"), (tarfile.BLKTYPE, "")
        for content_type, entries, reason in (
                ("block", {"volume/disk": pipe, "volume-snapshots/s1/disk": b"a"}, "file backup/volume.img"),
                ("block", {"volume.img": device, "volume-snapshots/s1.img": b"a"}, "file backup/volume.img"),
                ("block", {"volume.img": b"a", "volume-snapshots/s1.img": link}, "file backup/volume-snapshots/s1.img"),
                ("block", {"volume.img": b"a", "volume-snapshots/s1.img": (tarfile.LNKTYPE, "backup/volume.img")}, "file backup/volume-snapshots/s1.img"),
                ("block", {"volume.img": b"a"}, "file backup/volume-snapshots/s1.img"),
                ("iso", {"volume/disk": pipe, "volume-snapshots/s1/disk": b"a"}, "file backup/volume.img"),
                ("filesystem", {"volume.img": b"a", "volume-snapshots/s1.img": b"a"}, "directory backup/volume"),
                ("filesystem", {"volume/f": b"a"}, "directory backup/volume-snapshots/s1")):
            self.refused(f"storage volume import default {self.volume_backup(content_type, entries)} v1", reason)
        self.assertEqual(self.get(f"{VOLUMES}/custom"), [])

    def test_block_volume_is_not_refreshed_from_a_file_system_volume(self):
        self.incus("storage volume create default v1 --target n1", "storage volume create default v2 --type block size=1MiB --target n1",
                   "storage volume snapshot create default v2 s1", "storage volume copy default/v2 far:default/v2 --mode relay")
        self.write("v1", "data")
        self.refused("storage volume copy default/v1 default/v2 --refresh", "content types differ")
        self.refused("storage volume copy default/v1 far:default/v2 --refresh --mode relay", "one regular file")

    def test_named_pipe_from_an_earlier_import_does_not_block_the_member(self):
        self.incus("storage volume create default v1 --type block size=1MiB --target n1")
        disk, = Path(self.cluster[0].dir).glob("storage-pools/default/custom/*/files/disk")
        disk.unlink()
        os.mkfifo(disk)
        self.client.run("storage", "volume", "set", "default", "v1", "size=2MiB", given="")
        wait_for(lambda: "is not a regular file" in json.dumps(self.get("/1.0/warnings?recursion=1")), 180, 0.5)
        self.incus("launch tiny c1 --target n1")

    def test_image_is_selected_by_its_properties(self):
        self.incus("image set-property tiny flavour mint")
        self.api.done("POST", "/1.0/instances", {"name": "c1", "source": {"type": "image", "properties": {"flavour": "mint"}}})
        self.refused('query -X POST /1.0/instances -d {"source":{"type":"image","properties":{"flavour":"lime"}}}', "matches source.properties")

    def test_copy_to_another_server_keeps_to_the_bandwidth_limit(self):
        self.incus("storage volume create default v1", "storage set default rsync.bwlimit=300")
        self.addCleanup(self.incus, "storage unset default rsync.bwlimit")
        self.write("v1", os.urandom(900 << 10))
        began = time.monotonic()
        self.incus("storage volume copy default/v1 far:default/v1")
        self.assertGreater(time.monotonic() - began, 3)

    def test_container_cannot_remount_a_read_only_disk(self):
        directory = self.enterContext(tempfile.TemporaryDirectory(dir="/dev/shm"))
        disks = {"a": "pool=default source=v1 readonly=true", "b": f"source={directory} raw.mount.options=ro",
                 "c": f"source={self.enterContext(tempfile.NamedTemporaryFile()).name} readonly=true", "d": "pool=default source=v1/d readonly=true"}
        self.incus("storage volume create default v1 --target n2", "launch tiny c1 --target n2",
                   *(f"config device add c1 {name} disk path=/{name} {keys}" for name, keys in disks.items()))
        for _ in ("hot-plugged", "at the start"):
            script = "for d in a b c d; do mount -o remount,bind,rw /$d 2>/dev/null || true; done; grep -c ' /[abcd] .* ro,' /proc/mounts"
            self.assertEqual(self.shell("c1", script), ["4"])
            self.incus("config device remove c1 a", f"config device add c1 a disk path=/a {disks['a']}", "restart -f c1")

    def test_devices_and_snapshots_follow_a_renamed_volume(self):
        self.incus("storage volume create default v1 --target n2", "launch tiny c1 --target n2", "storage volume attach default v1 c1 a /a")
        self.shell("c1", "echo kept >/a/f")
        self.incus("snapshot create c1 s1", "stop -f c1", "storage volume rename default v1 v2", "snapshot restore c1 s1", "start c1")
        self.assertEqual(self.shell("c1", "cat /a/f"), ["kept"])

    def test_missing_subpath_is_created_and_directories_get_mount_flags(self):
        self.incus("storage volume create default v1 --target n2", "launch tiny c1 --target n2", "config device add c1 a disk pool=default source=v1/a path=/a",
                   "config device add c1 b disk pool=default source=v1 path=/b raw.mount.options=ro,noexec,noatime",
                   "config device add c1 c disk source=/usr/share path=/c raw.mount.options=ro,noexec,noatime",
                   "config device add c1 null unix-char source=/dev/zero minor=3 path=dev/other")
        for _ in ("hot-plugged", "at the start"):
            self.assertEqual(self.shell("c1", "stat -c %u:%a /b/a; stat -c %t:%T /dev/other; grep -c ' /[bc] .* ro,.*noexec,noatime' /proc/mounts"),
                             ["0:711", "1:3", "2"])
            self.incus("restart -f c1")
        self.refused("config device set c1 c raw.mount.options=discard", "needs a block device")

    def test_snapshot_pattern_formats_the_date_and_an_empty_expiry_disables_expiry(self):
        self.incus("init tiny c1 -c snapshots.expiry=1d", "config set c1 snapshots.pattern={{creation_date.Unix}}-{{creation_date.Format('Monday')}}",
                   "snapshot create c1")
        url, = self.get("/1.0/instances/c1/snapshots")
        self.assertRegex(url, r"/\d{10}-(Sun|Mon|Tues|Wednes|Thurs|Fri|Satur)day$")
        self.api.done("PUT", url, {"expires_at": ""})
        self.assertEqual(self.get(url)["expires_at"], "0001-01-01T00:00:00Z")

    def test_image_is_copied_in_push_and_relay_mode(self):
        self.incus("init tiny c1", "publish c1 --alias split --format split --compression none")
        self.addCleanup(self.incus, "image delete split")
        for name, mode in (("tiny", "push"), ("split", "push"), ("tiny", "relay")):
            self.incus(f"image copy {name} far: --mode {mode} --alias copied")
            self.assertEqual(self.client.json("image", "list", "far:", "copied")[0]["fingerprint"], self.get(f"/1.0/images/aliases/{name}")["target"])
            self.refused(f"image copy {name} far: --mode push", "already exists")
            self.incus("image delete far:copied")

    def test_push_secret_allows_one_upload_of_one_image(self):
        far, fingerprint = self.far[0].unix(60), self.get("/1.0/images/aliases/tiny")["target"]
        secret = far.ask("POST", "/1.0/images", {"source": {"mode": "push", "fingerprint": "0" * 64}}).metadata["metadata"]["secret"]
        push = {"target": f"https://{self.far[0].address}", "certificate": far.done("GET", "/1.0")["environment"]["certificate"], "secret": secret}
        for change, reason in (({"secret": "wrong"}, "not authorized"), ({"project": "other"}, "not authorized"), ({}, "t match"), ({}, "not authorized")):
            with self.assertRaisesRegex(AssertionError, reason):
                self.api.done("POST", f"/1.0/images/{fingerprint}/export", {**push, **change})

    def test_tenant_cannot_use_the_servers_network_or_ceph_credentials(self):
        far, config = self.far[0].unix(60), self.directory / "tenant"
        config.mkdir()
        tenant = Incus(str(config), self.far[0].dir)
        far.done("POST", "/1.0/projects", {"name": "t", "config": {"restricted": "true", "restricted.devices.disk": "allow"}})
        tenant("remote", "add", "own", tenant("config", "trust", "add", "tenant", "-q", "--restricted", "--projects", "t").split()[-1])
        backup = json.dumps({"target": {"protocol": "s3", "url": f"https://{self.far[0].address}"}})
        self.assertIn("only an admin", tenant.run("query", "-X", "POST", "-d", backup, "own:/1.0/instances/c1/backups?project=t").stderr)
        self.assertIn("Ceph credentials", tenant.run(*"profile device add own:default d disk source=ceph:a/b path=/mnt --project t".split()).stderr)

    def test_a_container_that_has_never_run_moves_with_its_volume(self):
        self.incus("storage volume create default v1 --target n1", "init tiny c1 --target n1")
        self.write("v1", "data")
        self.incus("config device add c1 d disk pool=default source=v1 path=/mnt dependent=true", "move c1 --target n2", "start c1")
        self.shell("c1", "grep data /mnt/f")

    def test_an_export_chooses_among_volumes_of_the_same_name(self):
        self.incus("storage volume create default v1 --target n2")
        self.write("v1", "data")
        self.incus("storage volume create default v1 --target n1", f"storage volume export default v1 {self.directory}/chosen --target n2",
                   "storage volume delete default v1 --target n1")
        self.assertIn("direct_backup", self.get("/1.0")["api_extensions"])  # it was hidden while the name was ambiguous
        with tarfile.open(self.directory / "chosen") as backup:
            self.assertIn("backup/volume/f", backup.getnames())

    def test_snapshot_has_a_size_and_a_disk_only_restore_keeps_the_configuration(self):
        self.incus("launch tiny c1 --target n2 -c user.a=old", "snapshot create c1 empty")
        self.shell("c1", "head -c 1048576 /dev/urandom >/f")
        self.incus("snapshot create c1 filled", "config set c1 user.a=new", "snapshot restore c1 empty --diskonly")
        self.shell("c1", "test ! -e /f")
        self.assertEqual(self.incus("config get c1 user.a"), "new")
        empty, filled = (self.get(f"/1.0/instances/c1/snapshots/{name}")["size"] for name in ("empty", "filled"))
        self.assertAlmostEqual(filled - empty, 1 << 20, delta=1 << 17)

    def test_refresh_can_exclude_snapshots_older_than_the_newest_on_the_target(self):
        self.incus("storage volume create default v1 --target n1", "init tiny c1 --target n1")
        instances = [("copy c1 c2 --target n1", "c2"), ("copy c1 c3 --target n2", "c3"), ("copy c1 far:c2", "far:c2")]
        volumes = [(f"storage volume copy default/v1 {pool}/v2", f"{pool} v2") for pool in ("default", "far:default")]
        for snapshot, source, copies in (("snapshot", "c1", instances), ("storage volume snapshot", "default v1", volumes)):
            self.incus(f"{snapshot} create {source} s1", f"{snapshot} create {source} s2", *(copy for copy, _ in copies), f"{snapshot} create {source} s3")
            for copy, target in copies:
                self.incus(f"{snapshot} delete {target} s1", f"{copy} --refresh --refresh-exclude-older")
                self.assertEqual(self.names(f"{snapshot} list {target}"), ["s2", "s3"], copy)
                self.incus(f"{snapshot} restore {target} s3")

    def test_split_image_has_two_files_and_can_be_launched(self):
        self.incus("init tiny c1 --target n2", "file create c1/published", "publish c1 --format split --alias split", "launch split c2")
        self.shell("c2", "test -e /published")
        (exported := self.directory / "split").mkdir()
        self.incus(f"image export split {exported}")
        for file, entry in zip(sorted(exported.iterdir()), ("./published", "metadata.yaml"), strict=True):
            with tarfile.open(file) as archive:
                self.assertIn(entry, archive.getnames())

    def test_squashfs_images_and_backups_can_be_used_again(self):
        self.incus("storage volume create default v1", "launch tiny c1")
        self.write("v1", "data")
        self.shell("c1", "echo x >/f; ln /f /g; chown 33:44 /f; chmod 4750 /f")
        files = [self.directory / f"{name}.squashfs" for name in ("instance", "volume", "image")]
        self.incus("stop -f c1", f"export c1 {files[0]} --compression squashfs", f"storage volume export default v1 {files[1]} --compression squashfs",
                   "publish c1 --compression squashfs --alias squashed", f"image export squashed {self.directory}/image")
        self.assertEqual([file.read_bytes()[:4] for file in files], [b"hsqs"] * 3)
        self.incus(f"import {files[0]} c2", "start c2", "launch squashed c3", f"storage volume import default {files[1]} v2")
        for name in ("c2", "c3"):
            self.assertEqual(self.shell(name, "stat -c '%u %g %a %h' /f"), ["33", "44", "4750", "2"])
        self.assertEqual(self.read("v2"), "data")

    def test_migration_reports_progress_and_is_compressed_unless_a_pool_forbids_it(self):
        def kilobytes_of_copy(name):
            far = self.far[0].unix(60)
            sending = self.api.ask("POST", f"{VOLUMES}/custom/v1", {"name": "v1", "migration": True}).metadata
            server = self.get("/1.0")["environment"]
            source = {"type": "migration", "mode": "pull", "secrets": sending["metadata"], "certificate": server["certificate"],
                      "operation": f"https://{server['addresses'][0]}/1.0/operations/{sending['id']}"}
            ends = far.done("POST", f"{VOLUMES}/custom", {"name": name, "source": source}), self.get(f"/1.0/operations/{sending['id']}/wait")
            return [int(end["metadata"]["fs_progress"].split("kB")[0]) for end in ends]
        self.incus("storage volume create default v1 --target n1")
        self.write("v1", "x" * 900000)
        self.assertLess(max(kilobytes_of_copy("compressed")), 100)
        for remote in ("local", "far"):
            self.incus(f"storage set {remote}:default rsync.compression=false")
            self.assertGreaterEqual(min(kilobytes_of_copy(remote)), 900)
            self.incus(f"storage unset {remote}:default rsync.compression")

    def test_pool_records_the_source_that_it_was_created_with(self):
        (source := self.directory / "source").mkdir()
        self.incus(f"storage create given dir source={source} --target n1", "storage create given dir --target n2", "storage create given dir")
        self.addCleanup(self.incus, "storage delete given")
        self.assertEqual([self.incus(f"storage get given volatile.initial_source --target {name}") for name in ("n1", "n2")], [str(source), ""])
        self.assertNotIn("initial_source", json.dumps(self.get("/1.0/cluster")))


if __name__ == "__main__":
    unittest.main()
