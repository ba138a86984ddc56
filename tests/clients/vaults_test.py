"""Tests `muster vault` with restic, real containers, and an sshd on loopback."""
import glob
import json
import mmap
import os
import re
import shutil
import signal
import subprocess
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from loopback import ROOT, wait_for
from vaults import VaultCluster, VaultHosts, sftp_server


def restics_of(place: str) -> list[int]:
    found = []
    for path in glob.glob("/proc/[0-9]*/environ"):
        try:
            with open(path, "rb") as f, open(path.replace("environ", "cmdline"), "rb") as words:
                found += [int(path.split("/")[2])] if f"local:{place}\0".encode() in f.read() and b"\0backup\0" in words.read() else []
        except OSError:  # the process has exited
            continue
    return found


class Vaults(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.c = VaultCluster(env={"MUSTER_TEST_VAULT_SILENCE_S": "20"})
        cls.addClassCleanup(cls.c.__exit__, None)
        cls.incus = cls.c.incus

    def create(self, name: str, *more: str, to: str = "") -> str:
        place = self.c.create(name, *more, to=to)
        self.addCleanup(self.c.vault, "delete", name)
        return place

    def test_full_copy_of_the_image_is_restored_with_its_hard_links(self) -> None:
        c = self.c
        self.incus("launch", "tiny", "full", "-c", "rootfs.full_copy=true", given="")
        c.inside("full", "ln /etc/group /root/group; rm /bin/vi")
        self.create("fulls", "full")
        c.vault("run", "fulls")
        self.incus("delete", "-f", "full")
        c.vault("restore", "fulls", "full")
        self.addCleanup(self.incus, "delete", "-f", "full")
        self.incus.run("start", "full")
        # A mv that had to copy the directory would change its inode number.
        self.assertEqual(c.inside("full", "echo new >/etc/group; cat /root/group; ! test -e /bin/vi && before=$(stat -c %i /etc/init.d) && "
                                          "mv /etc/init.d /etc/moved && test $before = $(stat -c %i /etc/moved)"), "new\n")

    def test_generated_name_of_a_restored_volume_is_unused_on_all_members(self) -> None:
        c = self.c
        c.fill("twin", "n2")
        self.create("twins", "twin")
        c.vault("run", "twins")
        c[0].unix(60).done("POST", "/1.0/storage-pools/default/volumes/custom?target=n1", {"name": "twin-data-restored"})
        self.assertIn("volume twin-data-restored2 was restored", c.vault("restore", "twins", "twin", "--as", "second-twin", "--target", "n2"))

    def test_an_instance_is_restored_with_its_files_and_metadata(self) -> None:
        c = self.c
        files = c.fill("web", "n2", "-c", "user.note=a secret of ours")
        place = self.create("nas", "--keep", "5", "web")
        self.assertIn("Backed up default/web on n2", c.vault("run", "nas", on=c[2]))
        self.assertEqual({b["name"] for b in json.loads(c.vault("list", "nas", "web", "--format", "json"))}, {"default/web"})
        self.assertEqual(subprocess.run(["grep", "-rq", "a secret of ours", place]).returncode, 1)
        then = c.backups("nas", "default/web")[0]["created_at"]
        later = c.inside("web", "echo more >>/root/d/noise; rm /v/soft; echo later >/v/d/new") or c.files("web")
        c.vault("run", "nas")
        self.assertEqual(c.vault("list", "nas", "web").count("default/web"), 2)

        self.assertIn("--as", c.vault("restore", "nas", "web", fails=True))
        self.assertIn("volume web-data-restored was restored", c.vault("restore", "nas", "web", "--as", "then", "--at", then, "--target", "n2"))
        self.assertEqual(c.files("then"), files)
        self.assertEqual(c.files("web"), later)

        self.assertIn("as /v/d.restored", c.vault("restore", "nas", "web", "--path", "/v/d/", "--at", then))
        self.assertEqual(c.inside("web", "cd /v; stat -c '%a %u %g' d.restored/noise d.restored; cmp d/noise d.restored/noise; ls d.restored"),
                         "4604 7 8\n755 9 0\na [b]*\nnoise\n")
        c.inside("web", "rm -r /root/d/a*")
        self.assertIn("as /root/d/a [b]*/odd", c.vault("restore", "nas", "web", "--path", "/root/d/a [b]*/odd"))
        self.assertIn("has no /root/soft/passwd", c.vault("restore", "nas", "web", "--path", "/root/soft/passwd", fails=True))

        self.incus("delete", "-f", "web")
        self.incus("storage", "volume", "delete", "default", "web-data")
        self.assertIn("default/web was restored on n2", c.vault("restore", "nas", "web"))
        self.assertEqual(c.files("web"), later)
        self.assertEqual(self.incus("config", "get", "web", "user.note"), "a secret of ours\n")
        self.assertEqual(glob.glob(f"{c.folder}/n?/stages"), [])

        alone = os.path.join(c.folder, "alone")
        c.restic("nas", "restore", "latest", "--tag", "name=default/web", "--target", alone)
        with open(f"{alone}/record.json") as record, open(f"{alone}/volumes/default/web-data/d/new") as new:
            self.assertEqual((json.load(record)["instance"]["name"], new.read()), ("web", "later\n"))
        about = os.stat(f"{alone}/rootfs/root/hard")
        self.assertEqual((about.st_uid, about.st_gid, about.st_nlink, os.stat(f"{alone}/rootfs/bin/busybox").st_uid), (7, 8, 2, 0))
        self.assertFalse(os.path.lexists(f"{alone}/rootfs/bin/vi"))

    def test_restore_works_from_a_read_only_or_locked_repository(self) -> None:
        c = self.c
        files = c.fill("locked", "n1")
        place = self.create("shut", "locked")
        c.vault("run", "shut")
        subprocess.run(["mount", "--bind", "-o", "ro", place, place], check=True)
        c.vault("restore", "shut", "locked", "--as", "read-only")
        subprocess.run(["umount", place], check=True)
        alone = ["restic", "--no-cache", "-r", place, "-p", c.key_file("shut"), "key", "passwd"]  # this command takes an exclusive lock and waits for input
        with subprocess.Popen(alone, stdin=subprocess.PIPE) as lost:
            try:
                wait_for(lambda: any(len(name) == 64 for name in os.listdir(f"{place}/locks")), 60)
                c.vault("restore", "shut", "locked", "--as", "despite")
                self.assertIsNone(lost.poll())
            finally:
                lost.kill()
                lost.wait()
        self.assertEqual((c.files("read-only"), c.files("despite")), (files, files))

    def test_target_failure_during_a_backup_raises_a_warning_and_keeps_earlier_backups(self) -> None:
        c, disk = self.c, os.path.join(self.c.folder, "disk")
        os.mkdir(disk)
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=24M", "nas", disk], check=True)
        files = c.fill("kept", "n1")
        place = self.create("small", "--keep", "1", "kept", to=disk + "/vault")
        c.vault("run", "small")
        first = c.backups("small", "default/kept")

        def fails(why: str) -> None:
            self.assertIn(why, c.vault("run", "small", fails=True))
            self.assertIn(why, c.warnings())
        c.inside("kept", "head -c 30000000 /dev/urandom >/root/much")
        fails("no space is left")
        self.assertIn(b'muster_vault_failing{vault="small"} 1', c[1].unix().get("/1.0/metrics").body)
        self.assertIn("Backup to a vault has failed", c[1].muster("status").stdout)
        subprocess.run(["mount", "-o", "remount,size=200M", disk], check=True)

        subprocess.run(["mount", "-t", "tmpfs", "away", disk], check=True)
        fails("check that it is mounted")
        self.assertEqual(os.listdir(disk), [])
        subprocess.run(["umount", disk], check=True)

        for sent, why in ((signal.SIGKILL, "restic was killed"), (signal.SIGSTOP, "made no progress for 20 s")):
            with ThreadPoolExecutor() as beside:
                run = beside.submit(fails, why)
                os.kill(wait_for(lambda: restics_of(place), 60, 0.01)[0], sent)
                run.result()

        self.incus("init", "tiny", "holes", "--target", "n1", given="")
        self.incus("start", "holes")
        c.inside("holes", "truncate -s 1000G /root/holes")
        c.vault("set", "small", "instances=holes")
        with ThreadPoolExecutor() as beside:
            run = beside.submit(fails, "taken out of the vault")
            wait_for(lambda: restics_of(place), 60, 0.01)
            c.vault("set", "small", "instances=kept")
            run.result()
        self.incus("delete", "-f", "holes")

        wrong = os.path.join(c.folder, "wrong")
        with open(wrong, "w") as f:
            f.write("another key")
        self.assertIn("the key does not open", c.vault("set", "small", "--key-file", wrong, fails=True))
        self.assertIn("the key does not open", c.vault("create", "second", "--to", place, fails=True))
        self.assertNotIn("second", c.vault("list"))

        self.assertEqual(c.backups("small", "default/kept"), first)
        c.vault("restore", "small", "kept", "--as", "kept2")
        self.assertEqual(c.files("kept2"), files)
        c.vault("run", "small")
        self.assertEqual([b["id"] == first[0]["id"] for b in c.backups("small", "default/kept")], [False])
        self.assertNotIn("Backup to a vault", c.warnings())

    def test_scheduled_backup_is_verified_and_later_repository_damage_is_detected(self) -> None:
        c = self.c
        c.fill("daily", "n2")
        place = self.create("auto", "--every", "1d", "daily")
        wait_for(lambda: not c.shown("auto")["restorable_at"].startswith("0001"), 120, 0.2)
        self.assertRegex(c[2].muster("status").stdout, r"vault    auto: last backup 2\S+ \S+, last verified 2")
        self.assertRegex(c[2].unix().get("/1.0/metrics").body.decode(), r'muster_vault_restorable_timestamp_seconds\{vault="auto"\} \d{10}')
        with open(os.path.join(ROOT, "docs/reference/api.md")) as f:
            listed = set(re.findall(r"^\| `vaults\.(\w+)` \|", f.read(), re.M))
        self.assertEqual(set(json.loads(c[2].muster("status", "--json").stdout)["vaults"][0]), listed)
        self.assertNotIn(c.vault("show", "auto", "--key").strip(), json.dumps(c.shown("auto")) + c.vault("show", "auto"))
        for pack in glob.glob(f"{place}/data/*/*"):
            with open(pack, "r+b") as f:
                f.seek(os.path.getsize(pack) // 2)
                f.write(b"rot")
        c.vault("check", "auto", fails=True)
        self.assertIn("could not be restored", c.warnings())
        self.assertIn(b'muster_vault_unrestorable{vault="auto"} 1', c[1].unix().get("/1.0/metrics").body)
        c.vault("restore", "auto", "daily", "--as", "half", fails=True)
        self.assertNotIn("half", self.incus("list") + self.incus("storage", "volume", "list", "default"))

    def test_unsupported_option_values_are_refused_with_a_reason(self) -> None:
        for words, why in ((("--to", "nas"), "is not a valid vault location"), (("--to", "sftp:-oProxyCommand=x:/y"), "is not a valid vault location"),
                           (("--to", "/x", "--keep", "7x"), "keep: "), (("--to", "/x", "--every", "daily"), "every: "),
                           (("--to", "/x", "--keep", ","), "keep: "), (("--to", "/x", "--every", "30m"), "minutes or months"),
                           (("--to", "s3:https://127.0.0.1:1/bucket"), "AWS_ACCESS_KEY_ID")):
            self.assertIn(why, self.c.vault("create", "odd", *words, fails=True))
        self.assertIn("letters, digits", self.c.vault("create", "a,b", "--to", "/x", fails=True))
        self.assertIn("is not a valid time", self.c.vault("restore", "odd", "web", "--at", "noon", fails=True))


class HangingBackup(unittest.TestCase):
    """Uses the default timeout, so that the hanging backup outlasts the other backup on a slow machine."""

    def test_backup_that_hangs_delays_no_other_vault(self) -> None:
        c = self.enterContext(VaultCluster())
        c.incus("launch", "tiny", "twice", "--target", "n1", given="")
        slow = c.create("hanging", "twice")
        c.create("prompt", "twice")
        with ThreadPoolExecutor() as beside:
            run = beside.submit(c.vault, "run", "hanging")
            restic = wait_for(lambda: restics_of(slow), 60, 0.01)[0]
            os.kill(restic, signal.SIGSTOP)
            try:
                self.assertIn("Backed up default/twice", c.vault("run", "prompt"))
                self.assertFalse(run.done())
            finally:
                os.kill(restic, signal.SIGCONT)
            self.assertIn("Backed up default/twice", run.result())


class Sftp(unittest.TestCase):
    """Uses the default timeout, because several members back up at once, and restic 0.14 retries for about a minute if another member's
    lock disappears before restic reads it."""

    def test_project_is_restored_from_an_sftp_repository(self) -> None:
        c = self.enterContext(VaultCluster())
        place, login = self.enterContext(sftp_server(c.folder))
        shop = ("--project", "shop")
        c.incus("project", "create", "shop", "-c", "features.images=false", "-c", "limits.instances=3")
        c.incus("profile", "device", "add", "default", "root", "disk", "path=/", "pool=default", *shop)
        c.incus("storage", "volume", "create", "default", "alone", "size=1GiB", "--target", "n1", *shop)
        files = c.fill("db", "n3", *shop)
        c.create("far", *shop, *login, to=place)
        c.incus("init", "tiny", "gone", *shop, given="")
        c.vault("run", "far")
        c.incus("delete", "gone", *shop)
        c.vault("run", "far")
        c.incus("project", "delete", "shop", "--force", given="yes\n")
        self.assertIn("there is no project shop", c.vault("run", "far", fails=True))
        self.assertIn("shop/gone was deleted before", c.vault("restore", "far", *shop))
        self.assertEqual(c.files("db", *shop), files)
        self.assertEqual(c.incus("project", "get", "shop", "limits.instances"), "3\n")
        self.assertEqual(c.incus("storage", "volume", "get", "default", "alone", "size", *shop), "1GiB\n")
        self.assertEqual(c.vault("restore", "far", *shop).count("already exists, and stays"), 2)


class Losses(unittest.TestCase):
    def test_whole_cluster_is_restored_including_an_instance_that_was_backed_up_from_its_replica(self) -> None:
        """The member of c3 is down during the backup, so the member with its replica makes the backup."""
        with VaultHosts() as c:
            for target in [*(["--target", m.name, "size=400MiB"] for m in c.members), []]:
                c.incus("storage", "create", "fast", "btrfs", *target)
            files = {"c1": c.fill("c1", "n1"), "c2": c.fill("c2", "n2", "-c", "security.privileged=true"), "c3": c.fill("c3", "n3", "-s", "fast", pool="fast")}
            c.incus("stop", "-f", "c2")
            c.incus("storage", "volume", "create", "default", "alone", "--target", "n2")
            c.incus("config", "set", "c3", "cluster.replicas=1")
            wait_for(lambda: any(r["age_ms"] is not None for r in c[0].unix().get("/1.0/cluster/overview").metadata["replicas"]), 60, 0.2)
            place = c.create("nas")
            c[2].power_off()
            c.leader()
            self.assertRegex(c.vault("run", "nas"), "Backed up default/c3 on n[12]")
            self.assertRegex(c.vault("run", "nas", fails=True), "its replica has nothing new; n3: .")
            c.restart(c[2])

            c.lose()
            shutil.move(place, place + "-moved")
            self.assertIn("has no member", c.vault("restore", "nas", "--everything", "--to", place + "-moved", "--key-file", c.key_file("nas"), fails=True))
            began = time.time()
            said = c.restore_cluster("nas", place + "-moved")
            self.assertIn("vault nas resumes its backups", said)
            self.assertEqual(c.incus.rows("list", "-c", "nsL"), [["c1", "RUNNING", "n1"], ["c2", "STOPPED", "n2"], ["c3", "RUNNING", "n3"]])
            self.assertEqual({name: c.files(name) for name in files}, files)
            self.assertIn("location: n2", c.incus("storage", "volume", "show", "default", "alone"))
            self.assertLess(max(os.path.getmtime(f) for f in glob.glob(f"{place}-moved/snapshots/*")), began)
            c.wait_voters(3)

    def test_replica_is_backed_up_when_the_owner_counts_as_online_but_does_not_answer(self) -> None:
        """The owner refuses new connections, as it does between its failure and the moment the cluster notices."""
        with VaultHosts() as c:
            c.incus("launch", "tiny", "c1", "--target", "n3", "-c", "cluster.replicas=1", given="")
            wait_for(lambda: any(r["age_ms"] is not None for r in c[0].unix().get("/1.0/cluster/overview").metadata["replicas"]), 60, 0.2)
            c.create("nas")
            c[2].run("nft", "add table ip t; add chain ip t c { type filter hook input priority 0; }; "
                            f"add rule ip t c tcp dport {c[2].port} tcp flags == syn reject with tcp reset")
            self.assertRegex(c.vault("run", "nas"), "Backed up default/c1 on n[12]")
            self.assertEqual(c[0].unix().get("/1.0/cluster/members/n3").metadata["status"], "Online")

    def test_check_passes_on_another_member_if_the_owner_is_lost_meanwhile(self) -> None:
        with VaultHosts() as c, ThreadPoolExecutor() as pool:
            c.incus("config", "set", "cluster.offline_threshold=10")
            c.incus("init", "tiny", "c1", "--target", "n3", given="")
            c.create("nas")
            c.vault("run", "nas")
            c[2].replace_file(shutil.which("restic"), "#!/bin/sh\nexec sleep 599\n")
            check = pool.submit(c.vault, "check", "nas")
            wait_for(lambda: "sleep 599" in c[2].command_lines("sleep"), 60, 0.2)
            c[2].power_off()
            self.assertIn("was read completely", check.result())
            self.assertNotIn("could not be restored", c.warnings())

    def test_write_whose_timestamp_a_power_cut_has_lost_is_backed_up(self) -> None:
        """The test writes to the pool's image, so the file gets new content and keeps its inode."""
        old, new = os.urandom(4096).hex().encode(), os.urandom(4096).hex().encode()
        with VaultHosts(1) as c:
            c.incus("storage", "create", "fast", "btrfs", "size=400MiB")
            c.incus("storage", "volume", "create", "fast", "data")
            files = c[0].run("sh", "-c", f"echo {c[0].dir}/storage-pools/fast/custom/*/files").strip()
            c[0].run("sh", "-ec", f"cd {files}; touch table; chattr +C table; printf {old.decode()} >>table; sync -f .")  # without checksums
            c.create("nas")
            for _ in range(2):
                c.vault("run", "nas")
            self.assertIn("parent", json.loads(c.restic("nas", "snapshots", "--json", "--tag=name=default/fast/data"))[-1])
            c[0].power_off()
            with open(f"{c[0].dir}/disks/fast.img", "r+b") as image, mmap.mmap(image.fileno(), 0) as blocks:
                at = blocks.find(old)
                blocks[at:at + len(old)] = new
            c.restart(c[0])
            wait_for(lambda: c[0].run("cat", f"{files}/table", check=False) == new.decode(), 60, 0.2)
            c.vault("run", "nas")
            self.assertEqual(c.restic("nas", "dump", "--tag=name=default/fast/data", "latest", "/volumes/fast/data/table"), new.decode())

    def test_interrupted_creation_is_reported_and_can_be_repeated(self) -> None:
        with VaultCluster(1) as c:
            c[0].kill()
            c[0].start(env={"MUSTER_TEST_FAULT": "vault.before_repository"}).wait_ready()
            c.vault("create", "nas", "--to", f"{c.folder}/nas", fails=True)
            wait_for(lambda: not c[0].is_running())
            c.restart(c[0])
            self.assertIn("its creation has not finished", c.vault("show", "nas"))
            self.assertIn("run muster vault delete nas, and create the vault again", c.vault("run", "nas", fails=True))
            wait_for(lambda: "vault nas makes no backups" in c[0].muster("status").stdout, 60, 1)
            c.vault("delete", "nas")
            c.create("nas")
            c.vault("run", "nas")


if __name__ == "__main__":
    unittest.main()
