"""Real pools and networks of a server, and containers on them. Needs root, btrfs, bridges, nft and dnsmasq:
where one is missing the test fails and says so."""
import http.client
import os
import secrets
import signal
import subprocess
import unittest

from clients import run_in
from loopback import Cluster, Member, upload_image, wait_for


def output(*command):
    return subprocess.run(command, capture_output=True, text=True).stdout


def is_mounted(place):
    with open("/proc/self/mounts") as mounts:
        return any(line.split()[1] == place for line in mounts)


def is_running(pid):
    """A process that has ended and was not waited for has no command line."""
    try:
        with open(f"/proc/{pid}/cmdline") as f:
            return f.read() != ""
    except FileNotFoundError:
        return False


class Devices(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        assert os.geteuid() == 0, "pools on loop files and bridges are made by root only"
        cls.cluster = Cluster(1)
        cls.member = cls.cluster[0]
        upload_image(cls.client(), cls.cluster.folder)

    @classmethod
    def tearDownClass(cls):
        cls.cluster.__exit__(None, None, None)

    @classmethod
    def client(cls):
        return cls.member.unix(60)

    def launch(self, name, devices):
        self.client().done("POST", "/1.0/instances", {"name": name, "start": True, "devices": devices,
                                                      "source": {"type": "image", "alias": "tiny"}})
        self.addCleanup(self.delete, name)

    def delete(self, name):
        c = self.client()
        shown = c.get(f"/1.0/instances/{name}")
        if shown.status == 404:
            return
        if shown.metadata["status"] == "Running":
            c.done("PUT", f"/1.0/instances/{name}/state", {"action": "stop", "force": True})
        c.done("DELETE", f"/1.0/instances/{name}")

    def run_in(self, name, *command):
        return run_in(self.client(), name, *command)[1]

    def make(self, path, body):
        made = self.client().ask("POST", path, body)
        self.assertEqual(made.status, 201, made)
        self.addCleanup(self.client().ask, "DELETE", f"{path}/{body['name']}")

    def test_a_btrfs_pool_on_a_file_holds_containers_and_is_mounted_again(self):
        self.make("/1.0/storage-pools", {"name": "fast", "driver": "btrfs", "config": {"size": "200MiB"}})
        place = os.path.join(self.member.dir, "storage-pools/fast")
        disk = os.path.join(self.member.dir, "disks/fast.img")
        self.assertTrue(is_mounted(place))
        shown = self.client().get("/1.0/storage-pools/fast?target=n1").metadata["config"]
        self.assertEqual(shown, {"size": "200MiB", "source": disk})
        space = self.client().get("/1.0/storage-pools/fast/resources").metadata["space"]
        self.assertLess(space["total"], 210 << 20)
        self.launch("b1", {"root": {"type": "disk", "path": "/", "pool": "fast"}})
        self.run_in("b1", "sh", "-c", "echo kept > /root/mark")
        self.assertEqual(len(os.listdir(os.path.join(place, "containers"))), 1)
        used = self.client().ask("DELETE", "/1.0/storage-pools/fast")
        self.assertEqual((used.status, used.json["error"]), (400, "The storage pool is currently in use"))
        self.client().done("PUT", "/1.0/instances/b1/state", {"action": "stop", "force": True})
        self.member.kill()
        subprocess.run(["umount", place], check=True)
        self.cluster.restart(self.member)
        wait_for(lambda: is_mounted(place))
        self.client().done("PUT", "/1.0/instances/b1/state", {"action": "start"})
        self.assertEqual(self.run_in("b1", "cat", "/root/mark"), "kept\n")
        self.client().done("PATCH", "/1.0/storage-pools/fast?target=n1", {"config": {"size": "300MiB"}})
        self.assertEqual(os.path.getsize(disk), 300 << 20)
        grown = self.client().get("/1.0/storage-pools/fast/resources").metadata["space"]["total"]
        self.assertGreater(grown, space["total"])
        self.delete("b1")
        self.client().done("DELETE", "/1.0/storage-pools/fast")
        self.assertFalse(is_mounted(place) or os.path.exists(place) or os.path.exists(disk))

    def test_a_dir_pool_elsewhere_holds_containers(self):
        elsewhere = os.path.join(self.cluster.folder, "elsewhere")
        os.mkdir(elsewhere)
        os.chmod(elsewhere, 0o711)
        self.make("/1.0/storage-pools", {"name": "there", "driver": "dir", "config": {"source": elsewhere}})
        self.launch("d1", {"root": {"type": "disk", "path": "/", "pool": "there"}})
        self.assertEqual(sorted(os.listdir(elsewhere)), ["containers", "images"])
        self.delete("d1")
        self.assertEqual(os.listdir(os.path.join(elsewhere, "containers")), [])

    def loop_device(self, size):
        path = os.path.join(self.cluster.folder, "disk" + secrets.token_hex(4))
        with open(path, "wb") as f:
            f.truncate(size)
        device = output("losetup", "-f", "--show", path).strip()
        self.addCleanup(subprocess.run, ["losetup", "-d", device], capture_output=True)
        return device

    def test_a_file_system_on_a_disk_has_its_options(self):
        device = self.loop_device(30 << 20)
        subprocess.run(["mkfs.ext4", "-q", device], check=True)
        self.launch("opt", {"d": {"type": "disk", "source": device, "path": "/mnt", "raw.mount.options": "noatime"}})
        self.assertIn("noatime", run_in(self.client(), "opt", "grep", " /mnt ", "/proc/self/mounts")[1])

    def fill(self, device, *names):
        """Files of somebody on a disk."""
        place = os.path.join(self.cluster.folder, "mnt" + secrets.token_hex(4))
        os.mkdir(place)
        subprocess.run(["mount", device, place], check=True)
        for name in names:
            os.makedirs(os.path.dirname(os.path.join(place, name)), exist_ok=True)
            with open(os.path.join(place, name), "w") as f:
                f.write("dear\n")
        subprocess.run(["umount", place], check=True)
        return place

    def test_files_of_somebody_become_no_pool_by_their_names(self):
        """Nor by the label of their disk; an order to wipe it is followed once."""
        c = self.client()
        for folder in ("images", "trash", "custom"):
            source = os.path.join(self.cluster.folder, "of-" + folder)
            os.makedirs(os.path.join(source, folder, "photos.2019"))
            refused = c.ask("POST", "/1.0/storage-pools", {"name": "x", "driver": "dir", "config": {"source": source}})
            self.assertIn("isn't empty", refused.json["error"])
            self.assertEqual(os.listdir(os.path.join(source, folder)), ["photos.2019"])
        device = self.loop_device(120 << 20)
        subprocess.run(["mkfs.btrfs", "-q", "-L", "backup", device], check=True)
        place = self.fill(device, "letters/a", "images/b")
        pool = {"name": "backup", "driver": "btrfs", "config": {"source": device}}
        self.assertIn("isn't empty", c.ask("POST", "/1.0/storage-pools", pool).json["error"])
        subprocess.run(["mount", device, place], check=True)
        self.assertEqual(sorted(os.listdir(place)), ["images", "letters"])
        subprocess.run(["umount", place], check=True)
        pool["config"]["source.wipe"] = "true"
        c.done("POST", "/1.0/storage-pools", pool)
        c.done("DELETE", "/1.0/storage-pools/backup")

    def test_wipe_request_works_in_a_join_and_must_be_repeated_after_a_failure(self) -> None:
        devices = [self.loop_device(120 << 20) for _ in range(3)]
        for device in devices[1:]:
            subprocess.run(["mkfs.ext4", "-q", device], check=True)
        with Cluster(1) as cluster:
            c = cluster[0].unix(120)
            c.done("POST", "/1.0/storage-pools", {"name": "joined", "driver": "btrfs", "config": {"source": devices[0]}})
            joiner = Member(cluster.folder, "n2").start().wait_ready()
            cluster.members.append(joiner)
            config = {"source": devices[1], "source.wipe": "true"}
            keys = [{"entity": "storage-pool", "name": "joined", "key": key, "value": value} for key, value in config.items()]
            joiner.unix(120).ask("PUT", "/1.0/cluster", {"server_name": "n2", "enabled": True, "server_address": joiner.address, "member_config": keys,
                                                         "cluster_token": cluster[0].muster("token", "n2").stdout.strip()})
            wait_for(lambda: is_mounted(os.path.join(joiner.dir, "storage-pools/joined")), 120)

            link = os.path.join(cluster.folder, "appears-later")
            for member, config in (("n1", {"source": link, "source.wipe": "true"}), ("n2", {"size": "120MiB"})):
                c.done("POST", f"/1.0/storage-pools?target={member}", {"name": "late", "driver": "btrfs", "config": config})
            self.assertEqual(c.ask("POST", "/1.0/storage-pools", {"name": "late", "driver": "btrfs"}).status, 500)
            os.symlink(devices[2], link)
            self.assertEqual(c.ask("POST", "/1.0/storage-pools", {"name": "late", "driver": "btrfs"}).status, 500)
            self.assertIn("ext4", output("blkid", "-p", devices[2]))
            c.done("PATCH", "/1.0/storage-pools/late?target=n1", {"config": {"source.wipe": "true"}})
            self.assertIn("btrfs", output("blkid", "-p", devices[2]))

    def test_a_disk_with_files_of_somebody_is_not_wiped(self) -> None:
        c = self.client()
        device, made = self.loop_device(120 << 20), os.path.join(self.member.dir, "made")
        before = os.listdir(made)
        c.done("POST", "/1.0/storage-pools", {"name": "fast", "driver": "btrfs", "config": {"source": device}})
        photos = os.path.join(self.member.dir, "storage-pools/fast/photos")
        os.mkdir(photos)
        refused = c.ask("DELETE", "/1.0/storage-pools/fast")
        self.assertIn("move it away first", refused.json["error"])
        self.assertTrue(os.path.isdir(photos))
        os.rmdir(photos)
        wait_for(lambda: os.listdir(made) == before, 30)  # it is tried again
        self.assertFalse(is_mounted(os.path.dirname(photos)))

    def test_nothing_is_made_where_a_disk_is_not_mounted(self):
        """Neither after a start nor when it goes while the server runs."""
        c = self.client()
        device = self.loop_device(60 << 20)
        subprocess.run(["mkfs.ext4", "-q", device], check=True)
        place = self.fill(device)
        subprocess.run(["mount", device, place], check=True)
        self.addCleanup(subprocess.run, ["umount", place], capture_output=True)
        c.done("POST", "/1.0/storage-pools", {"name": "big", "driver": "dir", "config": {"source": place}})
        volumes = "/1.0/storage-pools/big/volumes/custom"
        c.done("POST", volumes, {"name": "v"})
        subprocess.run(["umount", place], check=True)
        self.assertIn("not mounted", c.ask("POST", volumes, {"name": "w"}).json["error"])
        self.member.kill()
        self.cluster.restart(self.member)
        c = self.client()
        wait_for(lambda: [w for w in c.get("/1.0/warnings?recursion=1").metadata if "is its disk mounted?" in w["last_message"]])
        self.assertEqual(c.ask("POST", volumes, {"name": "w"}).status, 503)
        self.assertEqual(os.listdir(place), [])
        subprocess.run(["mount", device, place], check=True)
        wait_for(lambda: c.ask("POST", volumes + "/v/snapshots", {"name": "s"}).status == 202, 30)
        c.done("DELETE", volumes + "/v")
        c.done("DELETE", "/1.0/storage-pools/big")

    def test_backups_stay_in_a_volume_whose_pool_is_away(self):
        c = self.client()
        c.done("POST", "/1.0/storage-pools", {"name": "ext", "driver": "btrfs", "config": {"size": "200MiB"}})
        c.done("POST", "/1.0/storage-pools/ext/volumes/custom", {"name": "srv"})
        own = lambda value: self.client().ask("PATCH", "/1.0", {"config": {"storage.backups_volume": value}})
        self.assertEqual(own("ext/srv").status, 200)
        place, disk = os.path.join(self.member.dir, "storage-pools/ext"), os.path.join(self.member.dir, "disks/ext.img")
        backups = os.path.join(self.member.dir, "backups/file")
        with open(backups, "w"):
            pass
        self.member.kill()
        subprocess.run(["umount", place], check=True)
        os.rename(disk, disk + ".away")
        self.cluster.restart(self.member)
        self.assertIn("Is its storage pool mounted?", own("").json["error"])
        os.rename(disk + ".away", disk)
        wait_for(lambda: is_mounted(place), 30)
        self.assertTrue(os.path.exists(backups))
        self.assertEqual(own("").status, 200)
        self.assertTrue(os.path.exists(backups) and not os.path.islink(os.path.dirname(backups)))
        self.client().done("DELETE", "/1.0/storage-pools/ext/volumes/custom/srv")
        self.client().done("DELETE", "/1.0/storage-pools/ext")

    def test_a_full_pool_has_room_again_soon(self):
        """What never was goes at once; what was thrown away, when the disk is short."""
        c = self.client()
        device = self.loop_device(120 << 20)
        subprocess.run(["mkfs.ext4", "-q", "-m0", device], check=True)
        place = self.fill(device)
        subprocess.run(["mount", device, place], check=True)
        self.addCleanup(subprocess.run, ["umount", place], capture_output=True)
        c.done("POST", "/1.0/storage-pools", {"name": "small", "driver": "dir", "config": {"source": place}})
        volumes = "/1.0/storage-pools/small/volumes/custom"
        c.done("POST", volumes, {"name": "v"})
        custom, trash = os.path.join(place, "custom"), os.path.join(place, "trash")
        with open(os.path.join(custom, os.listdir(custom)[0], "files/f"), "wb") as f:
            f.write(os.urandom(60 << 20))
        os.sync()
        with self.assertRaises(AssertionError):
            c.done("POST", volumes + "/v/snapshots", {"name": "s"})
        self.assertEqual((len(os.listdir(custom)), os.listdir(trash)), (1, []))
        c.done("DELETE", volumes + "/v")
        self.assertEqual(len(os.listdir(trash)), 1)
        with open(os.path.join(place, "filler"), "wb") as f:
            f.write(os.urandom(40 << 20))
            os.fsync(f.fileno())
        wait_for(lambda: os.listdir(trash) == [], 30)
        os.remove(f.name)
        c.done("DELETE", "/1.0/storage-pools/small")

    def test_what_cannot_be_made_leaves_nothing(self):
        c = self.client()
        small = c.ask("POST", "/1.0/storage-pools", {"name": "s", "driver": "btrfs", "config": {"size": "1MiB"}})
        self.assertEqual(small.status, 500)
        self.assertIn("too small", small.json["error"])
        self.assertEqual(c.get("/1.0/storage-pools/s").status, 404)
        self.assertFalse(os.path.exists(os.path.join(self.member.dir, "disks/s.img")))
        taken = c.ask("POST", "/1.0/networks", {"name": "lo", "type": "bridge"})
        self.assertIn('Network interface "lo" already exists', taken.json["error"])
        for body in ({"name": "z", "driver": "unknown"}, {"name": "z", "driver": "dir", "config": {"bogus": "1"}},
                     {"name": "a/b", "driver": "dir"}, {"name": "z", "driver": "dir", "config": {"source": "x"}}):
            self.assertEqual(c.ask("POST", "/1.0/storage-pools", body).status, 400, body)

    def test_a_bridge_gives_addresses_and_goes_without_a_trace(self):
        name = "mt" + secrets.token_hex(4)
        self.addCleanup(subprocess.run, ["ip", "link", "del", name], capture_output=True)
        self.make("/1.0/networks", {"name": name, "type": "bridge"})
        config = self.client().get(f"/1.0/networks/{name}").metadata["config"]
        gateway = config["ipv4.address"].split("/")[0]
        self.assertEqual((config["ipv4.nat"], config["ipv6.address"]), ("true", "none"))
        self.assertIn(config["ipv4.address"], output("ip", "addr", "show", "dev", name))
        self.assertIn("masquerade", output("nft", "list", "table", "ip", "muster_" + name))
        with open(os.path.join(self.member.dir, f"networks/{name}/dnsmasq.pid")) as f:
            dnsmasq = int(f.read())
        self.launch("e1", {"eth0": {"type": "nic", "network": name}})
        self.assertEqual(self.client().get(f"/1.0/networks/{name}").metadata["used_by"], ["/1.0/instances/e1"])
        self.assertIn("eth0", self.run_in("e1", "ip", "link"))
        lease = self.run_in("e1", "sh", "-c", "ip link set eth0 up; udhcpc -i eth0 -n -q -t 10 -s /bin/true 2>&1")
        self.assertIn("obtained", lease)
        self.assertIn(".".join(gateway.split(".")[:3]) + ".", lease)
        self.shows_state_and_leases(name, gateway)
        own = ".".join(gateway.split(".")[:3]) + ".99/24"
        self.assertIn(" 0% packet loss", self.run_in(
            "e1", "sh", "-c", f"ip addr add {own} dev eth0; ping -c 1 -W 5 {gateway}"))
        seen = self.client().get("/1.0/instances/e1/state").metadata["network"]["eth0"]["addresses"]
        self.assertIn({"family": "inet", "address": own.split("/")[0], "netmask": "24", "scope": "global"}, seen)
        address = self.run_in("e1", "cat", "/sys/class/net/eth0/address")
        self.client().done("PUT", "/1.0/instances/e1/state", {"action": "restart", "force": True})
        self.assertEqual(self.run_in("e1", "cat", "/sys/class/net/eth0/address"), address)
        self.client().done("PATCH", f"/1.0/networks/{name}", {"config": {"ipv4.address": "10.213.7.1/24"}})
        self.assertIn("10.213.7.1/24", output("ip", "addr", "show", "dev", name))
        self.assertNotIn(gateway, output("ip", "addr", "show", "dev", name))
        self.delete("e1")
        self.client().done("DELETE", f"/1.0/networks/{name}")
        self.assertEqual(output("ip", "link", "show", "dev", name), "")
        self.assertNotIn("muster_" + name, output("nft", "list", "tables"))
        self.assertFalse(is_running(dnsmasq))

    def shows_state_and_leases(self, name, gateway):
        inside = self.client().get("/1.0/instances/e1/state").metadata["network"]["eth0"]
        self.assertEqual((inside["hwaddr"], inside["mtu"], inside["state"], inside["type"]),
                         (self.run_in("e1", "cat", "/sys/class/net/eth0/address").strip(), 1500, "up", "broadcast"))
        shown = self.client().get(f"/1.0/networks/{name}/state").metadata
        self.assertIn({"family": "inet", "address": gateway, "netmask": "24", "scope": "global"}, shown["addresses"])
        self.assertEqual((shown["state"], shown["mtu"], len(shown["bridge"]["upper_devices"])), ("up", 1500, 1))
        with open(f"/sys/class/net/{name}/address") as f:
            self.assertEqual(shown["hwaddr"], f.read().strip())
        self.assertGreater(shown["counters"]["packets_received"], 0)
        leases = self.client().get(f"/1.0/networks/{name}/leases").metadata
        self.assertEqual([(x["address"], x["type"]) for x in leases][0], (gateway, "gateway"))
        self.assertEqual([(x["hwaddr"], x["type"], x["location"]) for x in leases][1:],
                         [(inside["hwaddr"], "dynamic", "n1")])

    def test_what_was_being_made_when_the_server_died_is_known(self):
        """Killed after the bridge and the file system were made and before it was noted: one is wanted when it is
        back, the other is not. Nothing else is there, whose making would come first."""
        name = "mt" + secrets.token_hex(4)
        self.addCleanup(subprocess.run, ["ip", "link", "del", name], capture_output=True)
        with Cluster(1) as cluster:
            member = cluster[0]
            member.unix().done("PUT", "/1.0/profiles/default", {"config": {}, "devices": {}, "description": ""})
            member.unix().done("DELETE", "/1.0/storage-pools/default")
            self.check_cut_short(cluster, member, "/1.0/networks", {"name": name, "type": "bridge"})
            wait_for(lambda: output("ip", "link", "show", "dev", name) != "")
            member.unix().done("DELETE", f"/1.0/networks/{name}")
            self.assertEqual(output("ip", "link", "show", "dev", name), "")
            self.check_cut_short(cluster, member, "/1.0/storage-pools",
                                 {"name": "cut", "driver": "btrfs", "config": {"size": "200MiB"}})
            place = os.path.join(member.dir, "storage-pools/cut")
            wait_for(lambda: is_mounted(place))
            member.unix().done("DELETE", "/1.0/storage-pools/cut")
            self.assertFalse(is_mounted(place) or os.path.exists(os.path.join(member.dir, "disks/cut.img")))
            self.assertEqual(os.listdir(os.path.join(member.dir, "made")), [])

    def check_cut_short(self, cluster, member, path, body):
        member.kill()
        member.start(env={"MUSTER_TEST_FAULT": "keeper.after_make"}).wait_ready()
        with self.assertRaises((OSError, http.client.HTTPException)):
            member.unix().ask("POST", path, body)
        member.process.wait(20)
        cluster.restart(member)
        wait_for(lambda: member.unix().get(f"{path}/{body['name']}").metadata["status"] == "Created")

    def test_macvlan_and_physical_go_out_by_their_parent(self):
        a, b = "mu" + secrets.token_hex(4), "mu" + secrets.token_hex(4)
        subprocess.run(["ip", "link", "add", a, "type", "veth", "peer", "name", b], check=True)
        self.addCleanup(subprocess.run, ["ip", "link", "del", a], capture_output=True)
        self.make("/1.0/networks", {"name": "mv", "type": "macvlan", "config": {"parent": a}})
        self.make("/1.0/networks", {"name": "ph", "type": "physical", "config": {"parent": b}})
        self.launch("m1", {"net0": {"type": "nic", "network": "mv"}, "net1": {"type": "nic", "network": "ph"}})
        self.assertIn("eth1", self.run_in("m1", "ip", "link"))
        self.assertEqual(output("ip", "link", "show", "dev", b), "")  # it is inside
        self.delete("m1")
        wait_for(lambda: b in output("ip", "link", "show", "dev", b))

    def test_an_ordinary_user_is_told_why(self):
        m = Member(self.cluster.folder, "plain")
        os.makedirs(m.dir)
        os.chown(m.dir, 65534, 65534)
        os.chmod(self.cluster.folder, 0o755)
        m.prefix = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", "--"]
        m.start().wait_ready()
        self.addCleanup(m.kill, signal.SIGKILL)
        c = m.unix(60)
        for path, body in (("/1.0/storage-pools", {"name": "p", "driver": "btrfs"}),
                           ("/1.0/networks", {"name": "mtx", "type": "bridge"})):
            refused = c.ask("POST", path, body)
            self.assertEqual(refused.status, 500)
            self.assertIn("needs root: this server runs as an ordinary user", refused.json["error"])
        self.assertEqual(c.ask("POST", "/1.0/storage-pools", {"name": "p", "driver": "dir"}).status, 201)


class Blank(unittest.TestCase):
    def test_a_btrfs_pool_below_a_path_with_a_blank_is_mounted_again(self) -> None:
        with Cluster(0) as c:
            m = Member(c.folder, "my n1")
            m.name = "n1"
            c.members.append(m)
            m.start("--bootstrap").wait_ready()
            place = os.path.join(m.dir, "storage-pools/fast")
            self.addCleanup(subprocess.run, ["umount", place], capture_output=True)
            pool = "/1.0/storage-pools/fast"
            m.unix(60).done("POST", "/1.0/storage-pools", {"name": "fast", "driver": "btrfs", "config": {"size": "200MiB"}})
            m.kill()
            c.restart(m)
            wait_for(lambda: m.unix().get(pool).metadata["status"] == "Created")
            m.unix(60).done("PATCH", pool + "?target=n1", {"config": {"size": "300MiB"}})
            m.unix(60).done("DELETE", pool)
            self.assertFalse(os.path.exists(place))


if __name__ == "__main__":
    unittest.main()
