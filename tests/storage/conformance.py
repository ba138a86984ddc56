"""The behaviour that every storage driver must have. Each case gets a new pool, which must leave nothing behind."""
import contextlib
import http.client

from loopback import wait_for
from rigs import TIMEOUT_S

MIB = 1 << 20
C1 = "/1.0/instances/c1"
RARE_SYNCS = {"cluster.replicas": "1", "cluster.replicas.interval": "3600"}
POPULATE = """mkdir d; cd d; head -c 300000 /dev/urandom >data; ln data hard; ln -s data soft; mkfifo fifo; truncate -s 8M sparse
echo x >'a b'; chown 1234:5678 'a b'; chmod 4751 'a b'; touch -t 200102030405 data"""
DESCRIBE = "cd d; stat -c '%N %F %a %u %g %h %s' *; stat -c %Y data; md5sum data sparse"


class PoolCase:
    driver = ""
    config = {}
    cluster_config = {}
    pool = "tested"

    def done(self, method, path, body=None, **more):
        return self.rig.api().done(method, path, body, timeout_s=TIMEOUT_S, **more)

    def until(self, condition):
        return wait_for(condition, TIMEOUT_S, self.rig.poll_interval_s)

    def config_on(self, _member):
        return self.config

    def create_pool(self, config_on=None, is_healthy=True):
        self.url = f"/1.0/storage-pools/{self.pool}"
        self.v1 = f"{self.url}/volumes/custom/v1"
        self.addCleanup(self.delete_pool)
        for member in ("n1", "n2"):
            config = (config_on or self.config_on)(member)
            self.done("POST", f"/1.0/storage-pools?target={member}", {"name": self.pool, "driver": self.driver, "config": config})
        self.done("POST", "/1.0/storage-pools", {"name": self.pool, "driver": self.driver, "config": self.cluster_config})
        if is_healthy:
            self.until(lambda: self.health_metric("n1") == self.health_metric("n2") == "1")  # a slow member finishes after the response

    def delete_pool(self):
        if self.rig.api().get(self.url).status == 404:
            return
        for instance in self.done("GET", "/1.0/instances?recursion=1"):
            if instance["status"] == "Running":
                self.change("stop", instance["name"])
            self.done("DELETE", f"/1.0/instances/{instance['name']}")
        for volume in self.done("GET", f"{self.url}/volumes/custom?recursion=1"):
            if "/" not in volume["name"]:
                self.done("DELETE", f"{self.url}/volumes/custom/{volume['name']}")
        self.done("DELETE", self.url)
        self.until(lambda: self.leftovers() == "")

    def leftovers(self):
        top = self.rig.directory
        return self.rig.run(f"ls -d {top}/n?/storage-pools/{self.pool} {top}/n?/disks/* 2>/dev/null || true")

    def root_disk(self, **keys):
        return {"root": {"type": "disk", "path": "/", "pool": self.pool, **keys}}

    def launch(self, volume=None, config=None, **root):
        """Starts c1 on n2. If `volume` is a configuration, the volume v1 is attached as /mnt."""
        devices = self.root_disk(**root)
        if volume is not None:
            self.done("POST", f"{self.url}/volumes/custom?target=n2", {"name": "v1", "config": volume})
            devices["v1"] = {"type": "disk", "path": "/mnt", "pool": self.pool, "source": "v1"}
        self.done("POST", "/1.0/instances?target=n2",
                  {"name": "c1", "start": True, "devices": devices, "config": config or {}, "source": {"type": "image", "alias": "tiny"}})

    def change(self, action, name="c1"):
        self.done("PUT", f"/1.0/instances/{name}/state", {"action": action, "force": True})

    def shell(self, script, name="c1"):
        request = {"command": ["sh", "-ec", f"exec 2>&1; cd /root; {script}"], "record-output": True}
        ended = self.done("POST", f"/1.0/instances/{name}/exec", request)["metadata"]
        output = self.rig.api().get(ended["output"]["1"]).body.decode().strip()
        self.assertEqual(ended["return"], 0, output)
        return output

    def read(self, path, name="c1"):
        return self.rig.api().get(f"/1.0/instances/{name}/files?path={path}").body.decode().strip()

    def snapshot(self, name, of=C1):
        self.done("POST", f"{of}/snapshots", {"name": name})

    def sync(self):
        self.until(lambda: '"n1"' in self.rig.muster("replica list --json"))
        self.rig.muster("replica sync c1")

    def bytes_sent_by(self, work):
        """Counts all traffic between the members, including Raft's."""
        counter = "cat /sys/class/net/lo/statistics/tx_bytes"
        before = int(self.rig.run(counter))
        work()
        return int(self.rig.run(counter)) - before

    def promote_replica(self):
        self.change("stop")
        self.rig.kill("n2")
        self.addCleanup(self.rig.start, "n2")
        self.until(lambda: self.done("GET", "/1.0/cluster/members/n2")["status"] != "Online")
        self.rig.muster("replica promote c1 --no-start")
        self.change("start")

    def crash_at(self, fault, *request):
        self.rig.kill("n2")
        self.rig.start("n2", fault)
        self.until(lambda: self.health_metric() == "1")
        with contextlib.suppress(OSError, http.client.HTTPException):
            self.rig.api("n2").ask(*request)
        self.until(lambda: not self.rig.is_running("n2"))
        self.rig.recover_from_crash()
        self.until(lambda: self.done("GET", "/1.0/cluster/members/n2")["status"] == "Online")

    def open_warnings(self, kind):
        return [w["last_message"] for w in self.done("GET", "/1.0/warnings?recursion=1") if w["type"] == kind and w["status"] != "resolved"]

    def health_metric(self, member="n2"):
        page = self.rig.api(member).get("/1.0/metrics").body.decode()
        return page.partition(f'muster_storage_pool_healthy{{pool="{self.pool}"}} ')[2][:1]

    def check_degraded(self, text, repair):
        self.until(lambda: text in "".join(self.open_warnings("Storage pool is degraded")))
        self.until(lambda: self.health_metric() == "0")
        self.rig.run(repair)
        self.until(lambda: not self.open_warnings("Storage pool is degraded") and self.health_metric() == "1")


class Files(PoolCase):
    def test_files_are_unchanged_by_copies_moves_and_backups(self):
        self.create_pool()
        self.launch()
        expected = self.shell(f"({POPULATE}); rm /etc/group; {DESCRIBE}")
        self.snapshot("s1")
        self.done("POST", "/1.0/instances?target=n2", {"name": "c2", "source": {"type": "copy", "source": "c1"}, "devices": self.root_disk()})
        self.change("stop")
        self.done("DELETE", C1)
        for pool in ("plain", self.pool):
            self.done("POST", "/1.0/instances/c2", {"name": "c2", "migration": True, "pool": pool})
        self.done("POST", "/1.0/instances/c2?target=n1", {"migration": True})
        self.done("POST", "/1.0/instances/c2/backups", {"name": "b", "compression_algorithm": "none"})
        backup = self.rig.api().get("/1.0/instances/c2/backups/b/export").body
        self.done("POST", "/1.0/instances", backup, headers={"Content-Type": "application/octet-stream", "X-Incus-name": "c3", "X-Incus-pool": self.pool})
        self.done("PUT", "/1.0/instances/c3", {"restore": "s1"})
        for name in ("c2", "c3"):
            self.change("start", name)
            self.assertEqual(self.shell(f"test ! -e /etc/group; {DESCRIBE}", name), expected)

    def test_restoring_a_snapshot_keeps_the_newer_snapshots(self):
        self.create_pool()
        self.launch(volume={})
        for name in ("old", "new"):
            self.shell(f"echo {name} | tee f /mnt/f")
            self.snapshot(name)
            self.snapshot(name, self.v1)
        for name in ("old", "new"):
            self.change("stop")
            for url in (C1, self.v1):
                self.done("PUT", url, {"restore": name})
                self.done("DELETE", f"{url}/snapshots/{name}")
            self.change("start")
            self.assertEqual(self.shell("cat f /mnt/f").split(), [name, name])

    def test_deleted_instance_and_volume_can_be_undeleted(self):
        self.create_pool()
        self.launch(volume={})
        self.shell("echo kept | tee f /mnt/f")
        self.change("stop")
        for url in (C1, self.v1):
            self.done("DELETE", url)
        for name in ("v1", "c1"):
            self.rig.muster(f"undelete {name}")
        self.change("start")
        self.assertEqual(self.shell("cat f /mnt/f").split(), ["kept", "kept"])

    def test_crash_during_an_operation_leaves_the_old_or_the_new_state(self):
        self.create_pool()
        self.launch()
        self.shell("echo old >f")
        self.snapshot("old")
        self.shell("echo new | dd of=f conv=fsync")
        self.change("stop")
        for fault, request, expected in (("snapshot.before_record", ("POST", f"{C1}/snapshots", {"name": "lost"}), "new"),
                                         ("restore.before_record", ("PUT", C1, {"restore": "old"}), "new"),
                                         ("restore.after_record", ("PUT", C1, {"restore": "old"}), "old")):
            self.crash_at(fault, *request)
            self.until(lambda: self.rig.api().get(f"{C1}/files?path=/root").status != 503)  # until n2 has mounted the pool
            self.assertEqual((self.read("/root/f"), self.done("GET", f"{C1}/snapshots")), (expected, [f"{C1}/snapshots/old"]), fault)


class Moves(PoolCase):
    def test_crash_during_a_move_leaves_the_instance_and_its_volume_on_one_member(self):
        self.create_pool()
        self.launch(volume={})
        self.shell("for f in f /mnt/f; do echo kept | dd of=$f conv=fsync; done")
        self.change("stop")
        for fault, member in (("move.before_record", "n2"), ("move.after_record", "n1")):
            self.crash_at(fault, "POST", f"{C1}?target=n1", {"migration": True})
            self.until(lambda: self.read("/root/f") == "kept")
            self.assertEqual([self.done("GET", url)["location"] for url in (C1, self.v1)], [member] * 2, fault)
        self.change("start")
        self.assertEqual(self.shell("cat /mnt/f"), "kept")
        self.until(lambda: self.rig.run(f"ls {self.rig.directory}/n2/storage-pools/{self.pool}/custom") == "")
        self.until(lambda: self.rig.run(f"find {self.rig.directory}/n2/containers -maxdepth 1 -name 'i[0-9]*'") == "")


class Replicas(PoolCase):
    def test_replicated_instance_moves_back_and_forth_with_its_volume_and_snapshots(self):
        self.create_pool()
        self.launch(volume={}, config={"cluster.replicas": "1"})
        expected = self.shell(f"cd /mnt; ({POPULATE}); {DESCRIBE}")
        for member in ("n1", "n2"):
            self.shell(f"echo {member} >>f")
            self.snapshot(member)
            self.snapshot(member, self.v1)
            self.change("stop")
            self.done("POST", f"{C1}?target={member}", {"migration": True})
            self.change("start")
        self.assertEqual((self.shell("cat f"), self.shell(f"cd /mnt; {DESCRIBE}")), ("n1\nn2", expected))
        self.change("stop")
        self.done("PUT", C1, {"restore": "n1"})
        self.assertEqual(self.read("/root/f"), "n1")


class Quotas(PoolCase):
    def test_size_limits_root_disks_and_volumes(self):
        self.create_pool()
        self.launch(volume={"size": "8MiB"}, size="8MiB")
        fill = "for n in $(seq 12); do dd if=/dev/urandom of=f$n bs=1M count=1 conv=fsync; done"
        for directory in ("/root", "/mnt"):
            self.until(lambda: "uota exceeded" in self.shell(f"cd {directory}; ({fill}) || true"))
        self.done("PATCH", C1, {"devices": self.root_disk(size="40MiB")})
        self.done("PATCH", self.v1, {"config": {"size": "40MiB"}})
        self.shell(f"{fill}; cd /mnt; {fill}")
        self.until(lambda: 12 * MIB <= self.done("GET", f"{C1}/state")["disk"]["root"]["usage"] < 14 * MIB)
        self.assertEqual(self.done("GET", f"{self.v1}/state")["usage"]["total"], 40 * MIB)


class FullPool(PoolCase):
    def test_full_pool_refuses_new_volumes_until_an_instance_is_deleted(self):
        def create_volume():
            return self.rig.api().ask("POST", f"{self.url}/volumes/custom?target=n2", {"name": "v1"})
        self.create_pool()
        self.launch()
        self.assertIn("No space left", self.shell("head -c 4000000 /dev/urandom >seed; while dd if=seed bs=1M status=none >>fill; do :; done"))
        self.assertIn("No space left", create_volume().json["error"])
        self.change("stop")
        self.done("DELETE", C1)
        self.until(lambda: create_volume().status < 300)


class VolumeDriver(Moves):
    def test_crash_during_the_creation_or_deletion_of_a_volume_leaves_nothing_behind(self):
        self.create_pool()
        create = ("POST", f"{self.url}/volumes/custom", {"name": "v1"})
        self.crash_at("anchor.before_rename", *create)
        self.assertEqual(self.rig.api().get(self.v1).status, 404)
        self.until(lambda: self.rig.api("n2").ask(*create).status < 300)
        self.done("DELETE", self.v1)
        self.until(lambda: self.rig.run("ls /srv/n2/storage-pools/default/.volumes/pending") == "")
        self.crash_at("anchor.after_release", "DELETE", self.url)
        self.until(lambda: self.leftovers() == "")

    def test_export_is_adopted(self):
        self.create_pool()
        self.launch(pool="plain")
        self.shell("echo adopted >f")
        self.done("POST", f"{C1}/backups", {"name": "b", "compression_algorithm": "none"})
        self.rig.run(f"busybox wget -qO /srv/export.tar http://{self.rig.guest.address}:8081{C1}/backups/b/export")
        self.rig.muster(f"adopt /srv/export.tar --name c2 --storage {self.pool} --yes")
        self.change("start", "c2")
        self.assertEqual((self.shell("cat f", "c2"), self.done("GET", "/1.0/instances/c2")["devices"]["root"]["pool"]), ("adopted", self.pool))

    def test_instance_without_a_record_is_recovered(self):
        self.create_pool()
        self.launch()
        self.shell("echo found >f")
        self.change("stop")
        self.done("DELETE", C1)
        self.rig.run("cd /srv/n2/storage-pools/default/trash; for name in i*; do mv $name ../containers/${name%.*}; done")
        self.rig.api("n2").done("POST", "/internal/recover/import", {"pools": [{"name": self.pool}]})
        self.assertEqual(self.read("/root/f"), "found")
        self.assertIn(f"the {self.driver} pool ", self.rig.run("muster doctor --json --data-dir /srv/n2 || true"))

    def test_vault_restores_an_instance_with_its_volume(self):
        self.create_pool()
        self.launch(volume={})
        self.shell("echo saved | tee f /mnt/f")
        self.rig.run("mkdir /srv/vault")
        self.rig.muster("vault create nas --to /srv/vault")
        self.addCleanup(self.rig.muster, "vault delete nas")
        self.rig.muster("vault run nas")
        self.rig.muster("vault restore nas c1 --as c2")
        self.change("start", "c2")
        self.assertEqual(self.shell("cat f /mnt/f", "c2").split(), ["saved", "saved"])


def prepare_cluster(rig):
    """Adds the pool "plain" as the other end of moves."""
    for target in ("?target=n1", "?target=n2", ""):
        rig.api().done("POST", "/1.0/storage-pools" + target, {"name": "plain", "driver": "dir"})
