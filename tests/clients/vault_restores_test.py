"""Tests which backup `muster vault restore` selects, the restore plan, and the settings of a vault. Needs root and restic."""
import fcntl
import glob
import json
import os
import pty
import re
import shutil
import struct
import subprocess
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from loopback import wait_for
from vaults import VaultCluster, VaultHosts

MANUAL = ("--every", "never", "--check", "never")
SHARED_PROJECT = ("-c", "features.images=false", "-c", "features.profiles=false")


def acl(*entries: tuple[int, int, int]) -> bytes:
    """Encodes (tag, permissions, id) as the kernel stores an ACL."""
    return struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *entry) for entry in entries)


def allocated(path: str) -> int:
    return int(subprocess.check_output(["du", "-sk", path]).split()[0]) << 10


class OnVaultCluster(unittest.TestCase):
    members = 1

    @classmethod
    def setUpClass(cls) -> None:
        cls.c = VaultCluster(cls.members)
        cls.addClassCleanup(cls.c.__exit__, None)
        cls.incus = cls.c.incus

    def create(self, name: str, *more: str, to: str = "") -> str:
        place = self.c.create(name, *more, to=to)
        self.addCleanup(self.c.vault, "delete", name)
        return place

    def with_volume(self, name: str, *more: str, pool: str = "default") -> None:
        """Launches a container with the volume NAME-v at /v."""
        self.incus("launch", "tiny", name, "-s", pool, *more, given="")
        self.incus("storage", "volume", "create", pool, f"{name}-v", *more)
        self.incus("storage", "volume", "attach", pool, f"{name}-v", name, "v", "/v")

    def tmpfs(self, name: str, size: str) -> str:
        path = os.path.join(self.c.folder, name)
        os.mkdir(path)
        subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={size}", name, path], check=True)
        return path


class Essentials(OnVaultCluster):
    def test_deleted_instance_is_restored_with_its_own_volume_and_not_an_unrelated_volume_of_that_name(self) -> None:
        c = self.c
        self.with_volume("db")
        c.put("db/v/state", "monday")
        self.create("kept", "db")
        c.vault("run", "kept")
        c.put("db/v/state", "tuesday")
        self.incus("delete", "-f", "db")
        self.incus("storage", "volume", "rename", "default", "db-v", "db-renamed")
        self.assertIn("volume db-renamed already exists", c.vault("restore", "kept", "db"))
        self.incus("start", "db")
        self.assertEqual(c.get("db/v/state"), "tuesday")
        self.incus("delete", "-f", "db")
        self.incus("storage", "volume", "delete", "default", "db-renamed")
        self.incus("storage", "volume", "create", "default", "db-v")
        self.assertIn("another volume has the name db-v", c.vault("restore", "kept", "--project", "default"))
        self.incus("start", "db")
        self.assertEqual(c.get("db/v/state"), "monday")

    def test_restored_copy_follows_the_mac_pattern_and_owns_its_unmapped_volume(self) -> None:
        self.with_volume("apart")
        for command in ("config set apart security.idmap.isolated=true", "config device add apart eth7 nic nictype=p2p", "restart -f apart",
                        "storage volume set default apart-v security.unmapped=true", "project set default network.hwaddr_pattern=02:aa:bb:xx:xx:xx"):
            self.incus(*command.split())
        self.addCleanup(self.incus, "project", "unset", "default", "network.hwaddr_pattern")
        self.create("twins", "apart")
        self.c.vault("run", "twins")
        self.c.vault("restore", "twins", "apart", "--as", "twin")
        self.incus("start", "twin")
        self.assertIn("02:aa:bb:", self.c.inside("twin", "touch /v/f && cat /sys/class/net/*/address"))

    def test_sparse_files_are_checked_and_restored_in_a_pool_smaller_than_their_size(self) -> None:
        c, disk = self.c, self.tmpfs("thin", "96M")
        self.incus("storage", "create", "thin", "dir", f"source={disk}")
        self.with_volume("holes", pool="thin")
        script = "cd /v; truncate -s 200M disk; for at in 0 77 30000; do dd if=/bin/busybox of=disk bs=4k count=3 seek=$at conv=notrunc; done"
        digest = c.inside("holes", script + "; ln disk same; md5sum disk")
        self.create("sparse", "holes")
        c.vault("run", "sparse")
        used = allocated(disk)
        self.assertIn("matches its digests", c.vault("check", "sparse"))
        c.vault("restore", "sparse", "holes", "--as", "holes2")
        self.assertLess(allocated(disk) - used, 8 << 20)
        self.incus("start", "holes2")
        self.assertEqual(c.inside("holes2", "cd /v; [ disk -ef same ] && md5sum disk"), digest)


class Restores(OnVaultCluster):
    members = 3

    def test_volumes_with_the_same_name_are_each_restored_from_their_own_newest_backup(self) -> None:
        c = self.c
        for member in ("n1", "n2"):
            self.incus("launch", "tiny", f"on-{member}", "--target", member, given="")
            self.incus("storage", "volume", "create", "default", "data", "--target", member)
        self.create("twins")
        c.vault("run", "twins")
        for member in ("n1", "n2"):
            self.incus("config", "device", "add", f"on-{member}", "v", "disk", "pool=default", "source=data", "path=/v")
            c.put(f"on-{member}/v/whose", member)
        c.vault("run", "twins")
        for member in ("n1", "n2"):
            self.incus("config", "device", "remove", f"on-{member}", "v")
            self.incus("storage", "volume", "delete", "default", "data", "--target", member)
        self.assertRegex(c.vault("restore", "twins", "default/data", fails=True), r"different volumes.*--id \w{8} .* on n\d.*--id \w{8} ")
        for member in ("n1", "n2"):
            c.vault("restore", "twins", "default/data", "--target", member)
            self.incus("config", "device", "add", f"on-{member}", "v", "disk", "pool=default", "source=data", "path=/v")
            self.assertEqual(c.get(f"on-{member}/v/whose"), member)

    def test_reused_instance_name_is_ambiguous_and_needs_a_backup_id_to_restore(self) -> None:
        c = self.c
        self.create("reused", "again")
        for text in ("first", "second"):
            self.incus("init", "tiny", "again", given="")
            c.put("again/root/which", text)
            c.vault("run", "reused")
            self.incus("delete", "again")
        second, first = re.findall(r"--id (\w{8})", c.vault("restore", "reused", "again", fails=True))
        c.vault("restore", "reused", first)
        c.vault("restore", "reused", "--id", second, "--as", "later")
        self.assertEqual((c.get("again/root/which"), c.get("later/root/which")), ("first", "second"))
        self.incus("rename", "again", "renamed")
        self.assertEqual(re.findall(r"\b[0-9a-f]{8}\b", c.vault("list", "reused", "renamed")), [first])
        self.assertIn("no backup of default/renamed from", c.vault("restore", "reused", "renamed", "--at", "6h", fails=True))

    def test_other_cluster_must_be_named_with_the_cluster_option_to_restore_its_backups(self) -> None:
        c = self.c
        self.incus("project", "create", "both", *SHARED_PROJECT)
        both = ("--project", "both")
        self.incus("init", "tiny", "web", *both, given="")
        c.put("web/root/whose", "ours", *both)
        place = self.create("shared", *both)
        c.vault("run", "shared")
        with VaultCluster(1) as other:
            other.incus("project", "create", "both", *SHARED_PROJECT)
            for name in ("web", "payroll"):
                other.incus("init", "tiny", name, *both, given="")
                other.put(f"{name}/root/whose", "theirs", *both)
            self.assertIn("Opened the existing", other.vault("create", "shared", "--to", place, "--key-file", c.key_file("shared"), *MANUAL))
            other.vault("run", "shared")
        self.incus("delete", "web", *both)
        c.vault("restore", "shared", *both)
        self.assertEqual((c.names(*both), c.get("web/root/whose", *both)), (["web"], "ours"))
        uuid = re.search(r"--cluster (\S+)", c.vault("restore", "shared", "payroll", *both, fails=True))[1]
        self.assertIn(uuid[:8], c.vault("list", "shared"))
        self.assertIn("another cluster", c.vault("restore", "shared", "web", *both, "--cluster", uuid, "--as", "theirs"))
        self.assertEqual(c.get("theirs/root/whose", *both), "theirs")

    def test_dry_run_of_a_restore_to_another_project_prints_the_plan_and_changes_nothing(self) -> None:
        """Then runs the restore, and checks that the instance uses the chosen project, pool and network."""
        c, networks = self.c, [f"v{side}{os.getpid()}" for side in "ab"]
        for target in [*(["--target", m.name] for m in c.members), []]:
            self.incus("storage", "create", "other", "dir", *target)
            for name in networks:
                self.incus("network", "create", name, "--type", "macvlan", *target, *(["parent=lo"] if target else []))
        self.with_volume("moved", "--target", "n2")
        c.put("moved/v/state", "saved")
        self.incus("stop", "-f", "moved")
        self.incus("config", "device", "add", "moved", "eth0", "nic", f"network={networks[0]}")
        self.create("elsewhere", "moved")
        c.vault("run", "elsewhere")
        self.incus("project", "create", "test", *SHARED_PROJECT)
        words = ("restore", "elsewhere", "moved", "--target-project", "test", "--pool", "other")
        self.assertIn('Network "nosuch" is missing', c.vault(*words, "--network", "nosuch", "--dry-run", fails=True))
        self.assertIn("uses no network", c.vault(*words, "--network", f"typo={networks[1]}", fails=True))
        plan = c.vault(*words, "--network", networks[1], "--dry-run")
        self.assertRegex(plan, r"test/moved would be restored on n2 .*\n  restore volume other/moved-v\n.*\n  pool other needs \d+ MiB")
        self.assertEqual((c.names("--project", "test"), c.volumes("other", "--project", "test"), c.shown("elsewhere")["restores"]), ([], [], []))
        c.vault(*words, "--network", networks[1])
        devices = c[0].unix().get("/1.0/instances/moved?project=test").metadata["expanded_devices"]
        self.assertEqual({d.get("pool") or d["network"] for d in devices.values()}, {"other", networks[1]})
        self.incus("config", "device", "remove", "moved", "eth0", "--project", "test")
        self.incus("start", "moved", "--project", "test")
        self.assertEqual(c.get("moved/v/state", "--project", "test"), "saved")

    def test_restore_into_a_pool_without_enough_space_is_refused_before_writing(self) -> None:
        c, disk = self.c, self.tmpfs("tight", "24M")
        for target in (["--target", "n1", f"source={disk}"], ["--target", "n2"], ["--target", "n3"], []):
            self.incus("storage", "create", "tight", "dir", *target)
        self.incus("launch", "tiny", "large", "--target", "n1", given="")
        c.inside("large", "head -c 30000000 /dev/urandom >/root/much")
        self.create("roomy", "large")
        c.vault("run", "roomy")
        self.assertIn("Not enough space on n1", c.vault("restore", "roomy", "large", "--as", "nofit", "--pool", "tight", fails=True))
        self.assertLess(allocated(disk), 1 << 20)

    def test_failed_project_restore_can_be_finished_after_later_backup_runs(self) -> None:
        c, shop = self.c, ("--project", "shop")
        self.incus("project", "create", "shop", *SHARED_PROJECT)

        def create_pool() -> None:
            for target in [*(["--target", m.name] for m in c.members), []]:
                self.incus("storage", "create", "fast", "dir", *target)
        create_pool()
        self.incus("init", "tiny", "web", *shop, given="")
        self.incus("init", "tiny", "db", "-s", "fast", *shop, given="")
        self.create("steps", *shop, "--expire", "1S")
        c.vault("run", "steps")
        self.incus("delete", "web", "db", *shop)
        self.incus("storage", "delete", "fast")
        self.assertIn("shop/db was not restored", c.vault("restore", "steps", *shop, fails=True))
        self.assertRegex(c.vault("show", "steps"), r"OUTSTANDING RESTORE.*\n +shop/db ")
        c.vault("run", "steps")
        c.vault("run", "steps")
        create_pool()
        c.vault("restore", "steps", *shop)
        self.assertEqual((c.names(*shop), c.shown("steps")["restores"]), (["db", "web"], []))

    def test_project_restore_recreates_a_volume_that_was_deleted_after_the_last_backup(self) -> None:
        c = self.c
        self.with_volume("stays", "--target", "n1")
        c.put("stays/v/state", "saved")
        self.create("parts", "stays")
        c.vault("run", "parts")
        self.incus("config", "device", "remove", "stays", "v")
        self.incus("storage", "volume", "delete", "default", "stays-v")
        self.assertIn("volume stays-v was restored", c.vault("restore", "parts", "--project", "default"))
        self.assertNotIn("was restored", c.vault("restore", "parts", "--project", "default"))
        self.incus("storage", "volume", "attach", "default", "stays-v", "stays", "v", "/v")
        self.assertEqual(c.get("stays/v/state"), "saved")

    def test_restored_replica_of_a_deleted_application_stays_stopped(self) -> None:
        c = self.c
        self.incus("profile", "create", "app")
        self.incus("profile", "set", "app", "application.image=tiny", "application.replicas=1")
        replica = wait_for(lambda: c.names("app-", "status=running"), 60, 0.2)[0]
        self.create("apps", "--profile", "app")
        c.vault("run", "apps")
        self.incus("profile", "set", "app", "application.replicas=0")
        wait_for(lambda: not c.names("app-"), 90, 0.2)
        self.incus("profile", "delete", "app")
        self.assertIn("application app is inactive", c.vault("restore", "apps", replica, "--as", "look"))
        self.assertEqual(self.incus("profile", "get", "app", "application.replicas"), "0\n")
        self.assertEqual(self.incus.rows("list", "look", "-c", "s"), [["STOPPED"]])

    def test_copy_from_a_backup_mounts_the_backed_up_volume_even_if_its_profile_has_changed_since(self) -> None:
        c = self.c
        for name in ("then", "now", "added"):
            self.incus("storage", "volume", "create", "default", name, "--target", "n1")
        self.incus("profile", "create", "disks")
        self.incus("profile", "device", "add", "disks", "v", "disk", "pool=default", "source=then", "path=/v")
        self.incus("launch", "tiny", "user", "-p", "default", "-p", "disks", "--target", "n1", given="")
        c.put("user/v/state", "saved")
        self.create("changed", "user")
        c.vault("run", "changed")
        self.incus("profile", "device", "set", "disks", "v", "source=now")
        self.incus("profile", "device", "add", "disks", "w", "disk", "pool=default", "source=added", "path=/w")
        self.assertIn("with volume added since the backup; it is left out", c.vault("restore", "changed", "user", "--as", "user2"))
        self.incus("start", "user2")
        self.assertEqual(c.inside("user2", "cat /v/state; grep -c ' /w ' /proc/mounts; true"), "saved0\n")
        self.assertIn("is not a valid time", c.vault("restore", "changed", "user", "--as", "user3", "--at", "2026-02-30", fails=True))

    def test_replaced_application_replica_is_not_restored_onto_the_volume_that_the_new_replica_uses(self) -> None:
        c = self.c
        self.incus("storage", "volume", "create", "default", "rows", "--target", "n2")
        self.incus("profile", "create", "base")
        self.incus("profile", "device", "add", "base", "v", "disk", "pool=default", "source=rows", "path=/v")
        self.incus("profile", "set", "base", "application.image=tiny", "application.replicas=1", "application.drain=0", "boot.host_shutdown_timeout=1")
        self.addCleanup(self.incus, "profile", "set", "base", "application.replicas=0")
        old, = wait_for(lambda: c.names("base-", "status=running"), 60, 0.2)
        self.create("replaced", "--profile", "base")
        c.vault("run", "replaced")
        self.incus("profile", "set", "base", "environment.A=1")
        wait_for(lambda: c.names("base-", "status=running") not in ([], [old]), 90, 0.2)
        self.assertIn("has replaced this replica", c.vault("restore", "replaced", old, fails=True))
        self.assertIn("application base has replaced it", c.vault("restore", "replaced", "--project", "default"))
        self.assertNotIn(old, c.names())

    def test_copy_of_a_volume_in_another_project_does_not_prevent_restoring_the_original(self) -> None:
        c, live = self.c, ("--project", "live")
        self.incus("project", "create", "live", *SHARED_PROJECT)
        self.incus("storage", "volume", "create", "default", "d", "--target", "n1", *live)
        self.create("staged", *live)
        c.vault("run", "staged")
        c.vault("restore", "staged", *live, "--target-project", "staging")
        self.incus("storage", "volume", "delete", "default", "d", *live)
        c.vault("restore", "staged", *live)
        self.assertEqual((c.volumes("default", *live), c.volumes("default", "--project", "staging")), (["d"], ["d"]))

    def test_path_restore_keeps_acls_links_and_permissions_and_reports_what_it_skipped(self) -> None:
        c = self.c
        self.incus("launch", "tiny", "meta", "--target", "n2", given="")
        c.inside("meta", "mkdir -pm 700 /root/p; cd /root/p; mkdir d; cd d; echo x >secret; echo y >tool; ln tool hard; ln -s tool link; "
                 "chown -h 33:33 link; mkfifo pipe")

        def in_container(code: str) -> str:
            pid = c[0].unix().get("/1.0/instances/meta/state").metadata["pid"]
            return subprocess.check_output(["nsenter", "-t", str(pid), "--user", "/usr/bin/python3", "-c",
                                            f"import os; os.chdir('/proc/{pid}/root/root/p/d'); {code}"], text=True, cwd="/")
        private = acl((1, 6, -1), (2, 6, 1000), (4, 0, -1), (16, 6, -1), (32, 0, -1))
        capability = struct.pack("<5I", 0x02000001, 1 << 10, 0, 0, 0)
        in_container(f"os.setxattr('secret', 'system.posix_acl_access', {private!r}); os.setxattr('secret', 'user.note', b'kept'); "
                     f"os.setxattr('tool', 'security.capability', {capability!r})")
        describe = ("print([(f, (s := os.lstat(f)).st_mode, s.st_uid, s.st_nlink, "
                    "[(n, os.getxattr(f, n)) for n in sorted(os.listxattr(f)) if n != 'security.capability']) "
                    "for f in ('secret', 'tool', 'hard', 'link')], os.stat('..').st_mode)")
        before = in_container(describe)
        self.create("paths", "meta")
        c.vault("run", "paths")
        for is_stopped in (False, True):
            c.inside("meta", "rm -r /root/p")
            if is_stopped:
                self.incus("stop", "-f", "meta")
            said = c.vault("restore", "paths", "meta", "--path", "/root/p/d")
            self.assertIn("named pipes could not be restored: /root/p/d/pipe", said)
            self.assertIn("security.capability could not be restored", said)
            self.incus.run("start", "meta")
            self.assertEqual(in_container(describe), before)


class ProjectChanges(OnVaultCluster):
    def test_an_instance_that_changes_its_project_during_a_run_is_saved(self) -> None:
        self.with_volume("first")
        self.incus("init", "tiny", "second", given="")
        self.incus("project", "create", "other", *SHARED_PROJECT)
        self.create("all")
        (lock,) = glob.glob(f"{self.c[0].dir}/storage-pools/default/custom/*/lock")
        with ThreadPoolExecutor() as pool, open(lock) as held:
            fcntl.flock(held, fcntl.LOCK_EX)  # the run waits at the first instance
            run = pool.submit(self.c.vault, "run", "all")
            wait_for(lambda: b"Saving default/first" in self.c[0].unix().get("/1.0/operations?recursion=1").body, 60)
            self.incus("move", "second", "--target-project", "other")
        self.assertIn("Backed up other/second", run.result())


class Settings(OnVaultCluster):
    def test_create_command_reports_whether_the_repository_is_new_or_existing(self) -> None:
        """Also checks that, in a terminal, the command asks before it creates a repository on the server's own disk."""
        c, share = self.c, self.tmpfs("share", "32M")
        key = os.path.join(c.folder, "mine.key")
        with open(key, "w") as f:
            f.write("a key of mine")
        words = ("create", "nas", "--to", f"{share}/muster", "--key-file", key, *MANUAL)
        for expected in ("Created a new repository", "Opened the existing repository"):
            said = c.vault(*words)
            self.assertEqual((expected in said, "own disk" in said), (True, False), said)
            c.vault("delete", "nas")
        subprocess.run(["umount", share], check=True)
        self.assertIn("There is no repository", c.vault(*words, "--existing", fails=True))
        keyboard, terminal = pty.openpty()
        os.write(keyboard, b"no\n")
        self.assertEqual(subprocess.run(c[0].muster_command("vault", *words), stdin=terminal, stderr=terminal, timeout=60).returncode, 1)
        self.assertIn(b"Create a new repository there?", os.read(keyboard, 4096))
        self.assertEqual(os.listdir(share), [])
        self.assertRegex(c.vault(*words), "Created a new repository.*\nWarning: .* own disk")
        c.vault("delete", "nas")

    def test_selecting_only_some_instances_excludes_the_cluster_database_from_the_vault_unless_records_is_set_to_true(self) -> None:
        c = self.c
        self.incus("project", "create", "shop", *SHARED_PROJECT)
        self.incus("init", "tiny", "web", "--project", "shop", given="")
        self.create("scoped", "--project", "shop")
        c.vault("run", "scoped")
        self.assertEqual([b["hostname"] == "records" for b in json.loads(c.restic("scoped", "snapshots", "--json"))], [False])
        c.vault("set", "scoped", "records=true")
        c.vault("run", "scoped")
        self.assertEqual(len(c.backups("scoped", "records")), 1)
        c.vault("set", "scoped", "records=")
        self.assertEqual(c.shown("scoped")["config"]["records"], "false")

    def test_utf16_key_file_is_read_completely_and_a_binary_key_file_is_refused(self) -> None:
        c, place = self.c, os.path.join(self.c.folder, "windows")
        for name, content in (("windows", "correct horse\r\n".encode("utf-16")), ("short", "c".encode("utf-16")), ("binary", b"k\0rest")):
            with open(c.key_file(name), "wb") as f:
                f.write(content)
        c.vault("create", "windows", "--to", place, "--key-file", c.key_file("windows"), *MANUAL)
        self.assertIn("chunker", c.restic("windows", "cat", "config"))
        self.assertIn("does not open", c.vault("create", "short", "--to", place, "--key-file", c.key_file("short"), fails=True))
        self.assertIn("is binary", c.vault("create", "binary", "--to", place + "2", "--key-file", c.key_file("binary"), fails=True))
        self.assertEqual(c[0].unix().ask("PATCH", "/1.0/vaults/windows", {"secrets": {"key": "k\0rest"}}).status, 400)

    def test_rotated_key_opens_the_repository_and_the_old_key_does_not(self) -> None:
        c = self.c
        self.incus("init", "tiny", "turn", given="")
        self.create("rotated", "turn")
        c.vault("run", "rotated")
        key = c.vault("rotate-key", "rotated").split()[5]
        with self.assertRaises(subprocess.CalledProcessError):
            c.restic("rotated", "cat", "config")
        with open(c.key_file("rotated"), "w") as f:
            f.write(key)
        self.assertIn("default/turn", c.restic("rotated", "snapshots"))
        c.vault("check", "rotated")

    def test_excluded_paths_are_omitted_from_backups_of_root_disks_and_volumes(self) -> None:
        c = self.c
        self.with_volume("lean")
        c.inside("lean", "mkdir -p /root/a/cache /v/cache; touch /root/a/cache/x /root/a/kept /v/cache/x /v/kept")
        self.create("lean", "lean", "--exclude", "/root/*/cache", "--exclude", "/v/cache")
        c.vault("run", "lean")
        self.assertIn("/v/cache was excluded", c.vault("restore", "lean", "lean", "--as", "lean2"))
        self.incus("start", "lean2")
        self.assertEqual(c.inside("lean2", "find /root/a /v -type f"), "/root/a/kept\n/v/kept\n")

    def test_backups_expire_only_after_their_instance_is_deleted(self) -> None:
        c, old = self.c, ("--project", "old")
        self.incus("project", "create", "old", *SHARED_PROJECT)
        for name in ("deleted", "deselected", "saved"):
            self.incus("init", "tiny", name, *old, given="")
        self.create("expiring", *old, "--expire", "1H")
        c.vault("run", "expiring")
        self.incus("delete", "deleted", *old)
        c.vault("set", "expiring", "instances=saved")
        c.vault("run", "expiring")
        self.assertEqual(len(c.backups("expiring", "old/deleted")), 1)
        c.vault("set", "expiring", "expire=1S")
        self.assertIn("the backups of old/deleted expire", c.vault("run", "expiring"))
        self.assertEqual([len(c.backups("expiring", f"old/{name}")) for name in ("deleted", "deselected")], [0, 1])

    def test_vault_scheduled_for_a_time_of_day_backs_up_at_that_time(self) -> None:
        c = self.c
        self.incus("init", "tiny", "night", given="")
        due = (int(time.time()) + 20) // 60 * 60 + 60
        self.create("nightly", "night", "--every", "1d", "--check", "never", "--at", time.strftime("%H:%M", time.gmtime(due)))
        wait_for(lambda: c.shown("nightly")["contents"], 120, 0.5)
        self.assertEqual(c.backups("nightly", "default/night")[0]["created_at"][:16], time.strftime("%FT%H:%M", time.gmtime(due)))


class Copies(OnVaultCluster):
    members = 2

    def test_copy_on_another_member_gets_a_volume_with_a_name_of_its_own(self) -> None:
        self.with_volume("db", "--target", "n1")
        self.create("nas", "db")
        self.c.vault("run", "nas")
        self.c.vault("restore", "nas", "db", "--as", "copy", "--target", "n2")
        self.assertEqual(self.c.volumes(), ["db-v", "db-v-restored"])

    def test_restore_says_that_the_image_now_counts_towards_the_size(self) -> None:
        self.incus("launch", "tiny", "tight", "--target", "n1", "-d", "root,size=8MiB", given="")
        self.c.inside("tight", "head -c 8000000 /dev/urandom >/root/data")
        self.create("small", "tight")
        self.incus("stop", "-f", "tight")
        self.incus("rename", "tight", "renamed")
        self.assertIn("Backed up default/renamed", self.c.vault("run", "small"))
        self.incus("delete", "renamed")
        advice = re.search("of its size of 8MiB, so writes will fail; to enlarge it: incus (.*)", self.c.vault("restore", "small", "renamed"))
        self.incus(*advice[1].split())
        self.assertNotEqual(self.incus("config", "device", "get", "renamed", "root", "size"), "8MiB\n")


class Interruptions(unittest.TestCase):
    def test_backup_that_its_member_never_confirmed_is_not_listed_and_does_not_count(self) -> None:
        with VaultCluster(1) as c:
            c.incus("launch", "tiny", "db", given="")
            c.create("nas", "db", "--keep", "2")
            c.vault("run", "nas")
            good = c.backups("nas", "default/db")
            c[0].kill()
            c[0].start(env={"MUSTER_TEST_FAULT": "vault.after_restic"}).wait_ready()
            c.vault("run", "nas", fails=True)
            c.restart(c[0])
            self.assertEqual(c.restic("nas", "snapshots", "--json").count("name=default"), 2)
            self.assertEqual(c.backups("nas", "default/db"), good)
            c.vault("run", "nas")
            self.assertEqual(c.restic("nas", "snapshots", "--json").count("name=default"), 2)
            self.assertIn(good[0], c.backups("nas", "default/db"))

    def test_bandwidth_limited_backup_on_another_member_shows_progress_and_can_be_cancelled(self) -> None:
        with VaultCluster() as c, ThreadPoolExecutor() as beside:
            leader = c.leader()
            c.incus("launch", "tiny", "slow", "--target", next(m.name for m in c.members if m is not leader), given="")
            c.inside("slow", "head -c 8000000 /dev/urandom >/root/noise")
            place = c.create("nas", "slow", "--bandwidth", "64KiB")

            def saving() -> list[dict]:
                running = (leader.unix().get("/1.0/operations?recursion=1").metadata or {}).get("running", [])
                return [o for o in running if (o["metadata"] or {}).get("vault_progress") == "Saving default/slow (1 of 1)"]
            for cancel in (lambda o: leader.unix().ask("DELETE", f"/1.0/operations/{o['id']}"), lambda _: c.vault("cancel", "nas", on=c[2])):
                run = beside.submit(c.vault, "run", "nas", fails=True)
                operation = wait_for(saving, 60, 0.2)[0]
                time.sleep(6)
                self.assertLess(allocated(place), 2 << 20)
                cancel(operation)
                self.assertIn("cancelled", run.result(20))
            self.assertEqual(c.backups("nas", "default/slow"), [])
            c.vault("set", "nas", "bandwidth=")
            c.vault("run", "nas")

    def test_restore_interrupted_by_a_crash_leaves_no_partial_instance_and_can_be_repeated(self) -> None:
        with VaultCluster(1) as c:
            files = c.fill("db", "n1")
            c.create("nas", "db")
            c.vault("run", "nas")
            for point in ("vault.after_files", "vault.after_volumes", "copy.after_record", "vault.after_instance"):
                with self.subTest(point):
                    c.incus("delete", "-f", "db")
                    c.incus("storage", "volume", "delete", "default", "db-data")
                    c[0].kill()
                    c[0].start(env={"MUSTER_TEST_FAULT": point}).wait_ready()
                    c.vault("restore", "nas", "db", fails=True)
                    c.restart(c[0])
                    wait_for(lambda: not os.path.exists(f"{c[0].dir}/vault-restore.json"), 30)
                    self.assertEqual((c.names(), c.volumes()), (["db"], ["db-data"]) if point == "vault.after_instance" else ([], []))
                    self.assertEqual([step["name"] for step in c.shown("nas")["restores"]], ["default/db"])
                    c.vault("restore", "nas", "db")
                    self.assertEqual((c.files("db"), c.volumes(), c.shown("nas")["restores"]), (files, ["db-data"], []))

    def test_instance_of_an_offline_member_is_restored_only_after_the_member_is_removed(self) -> None:
        with VaultHosts() as c:
            files = c.fill("db", "n3")
            c.incus("init", "tiny", "web", "--target", "n1", given="")
            c.create("nas")
            c.vault("run", "nas")
            c[2].power_off()
            wait_for(lambda: "OFFLINE" in c.incus("cluster", "list"), 90, 0.5)
            for what in (["db"], ["--project", "default"]):
                self.assertIn("incus cluster remove --force n3", c.vault("restore", "nas", *what, "--target", "n1", fails=True))
            c.incus("cluster", "remove", "--force", "--yes", "n3")
            c.vault("run", "nas")
            c.vault("restore", "nas", "--project", "default")
            self.assertEqual(c.files("db"), files)

    def test_disaster_recovery_keeps_surviving_files_and_restores_only_lost_files(self) -> None:
        with VaultCluster(1) as c:
            os.mkdir(f"{c.folder}/disk")
            c.incus("storage", "create", "data", "dir", f"source={c.folder}/disk")
            layouts = {"both": ("data", "data"), "root": ("data", "default"), "volume": ("default", "data")}
            for name, (root, volume) in layouts.items():
                c.fill(name, "n1", "-s", root, pool=volume)
                c.inside(name, "echo monday | tee /root/state >/v/state")
            place = c.create("nas")
            c.vault("run", "nas")
            for name in layouts:
                c.inside(name, "echo tuesday | tee /root/state >/v/state")
            c.incus("stop", "-f", *layouts)
            wait_for(lambda: len(glob.glob(f"{c.folder}/disk/c*/*/record")) == 4, 60)
            c.lose()
            words = ("restore", "nas", "--everything", "--to", place, "--key-file", c.key_file("nas"), "--name", "n1")
            said = c.vault(*words, fails=True)
            self.assertEqual((said.count("incus admin recover"), c.volumes(), c.volumes("data")), (3, [], []))
            (advice,) = re.findall(r'"muster vault (restore nas [^"]+)"', said)
            c.vault(*advice.split())
            c.incus("admin", "recover", given="yes\nyes\n")
            c.vault(*words)
            for name in layouts:
                c.incus.run("start", name)
            self.assertEqual({name: c.inside(name, "cat /root/state /v/state").split() for name in layouts},
                             {"both": ["tuesday", "tuesday"], "root": ["tuesday", "monday"], "volume": ["monday", "tuesday"]})

    def test_disaster_recovery_starts_one_application_replica_with_its_original_data(self) -> None:
        with VaultCluster() as c:
            c.incus("storage", "volume", "create", "default", "rows", "--target", "n3")
            c.incus("profile", "create", "db")
            c.incus("profile", "device", "add", "db", "v", "disk", "pool=default", "source=rows", "path=/v")
            c.incus("profile", "set", "db", "application.image=tiny", "application.replicas=1")
            replica, = wait_for(lambda: c.names("status=running"), 60, 0.2)
            c.put(f"{replica}/v/state", "saved")
            c.incus("storage", "volume", "create", "default", "rows", "--target", "n1")
            place = c.create("nas")
            c.vault("run", "nas")
            c.lose()
            c.restore_cluster("nas", place)
            self.assertEqual(wait_for(lambda: c.names("status=running"), 60, 0.2), [replica])
            self.assertEqual((c.names(), c.get(f"{replica}/v/state")), ([replica], "saved"))

    def test_replacement_servers_inherit_pool_and_network_settings_unless_overridden(self) -> None:
        with VaultCluster() as c:
            disks = [f"{c.folder}/disk{n}" for n in range(5)]
            for disk in disks:
                os.mkdir(disk)
            for m, disk in zip(c.members, disks):
                c.incus("storage", "create", "data", "dir", f"source={disk}", "--target", m.name)
                c.incus("network", "create", "lan", "--type", "macvlan", "parent=lo", "--target", m.name)
            c.incus("storage", "create", "data", "dir")
            c.incus("network", "create", "lan", "--type", "macvlan")
            files = {f"c{m.name}": c.fill(f"c{m.name}", m.name, "-s", "data", pool="data") for m in c.members}
            place = c.create("nas")
            c.vault("run", "nas")
            c.lose()
            for disk in disks:
                shutil.rmtree(disk)
                os.mkdir(disk)
            words = ("restore", "nas", "--everything", "--to", place, "--key-file", c.key_file("nas"), "--name", "n1")
            self.assertRegex(c.vault(*words, "--dry-run"), f"(?s)would become n1.*pool data: source={disks[0]}.*default/cn1 would be restored")
            self.assertIn("no such pool", c.vault(*words, "--pool", "typo:source=/x", fails=True))
            said = c.vault(*words, "--pool", f"data:source={disks[3]}")
            second, third = (line.split()[2:] for line in said.splitlines() if line.startswith("  muster vault restore"))
            c.vault(*second, on=c[1])
            c.vault(*third, "--pool", f"data:source={disks[4]}", on=c[2])
            self.assertEqual([c.incus("storage", "get", "data", "source", "--target", f"n{n}").strip() for n in (1, 2, 3)], [disks[3], disks[1], disks[4]])
            self.assertEqual(c.incus("network", "get", "lan", "parent", "--target", "n2"), "lo\n")
            self.assertEqual({name: c.files(name) for name in files}, files)


if __name__ == "__main__":
    unittest.main()
