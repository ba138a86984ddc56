"""Devices that come to containers that run, and go from them."""
import json
import os
import stat
import subprocess
import unittest

from holding import Holding
from loopback import wait_for


def output(*command):
    return subprocess.run(command, capture_output=True, text=True, check=False).stdout


class LiveDevices(Holding):
    def setUp(self):
        super().setUp()
        self.folder = os.path.join(self.cluster.folder, "shared")
        os.makedirs(os.path.join(self.folder, "below"))
        for name in ("file", "below/deep"):
            with open(os.path.join(self.folder, name), "w") as f:
                f.write(f"{name}\n")

    def disk(self, path, **more):
        return {"type": "disk", "source": self.folder, "path": path, **more}

    def change_devices(self, name, devices, what="instances"):
        return self.client().ask("PATCH", f"/1.0/{what}/{name}", {"devices": devices})

    def set_devices(self, name, devices):
        self.client().done("PUT", f"/1.0/instances/{name}", {"devices": devices, "profiles": ["default"]})

    def shown(self, name, *paths):
        return self.run_in(name, "sh", "-c", f"cat {' '.join(paths)} 2>/dev/null")

    def test_disks_come_and_go(self):
        self.launch("a1")
        disks = {"a": self.disk("/srv/here", readonly="true"), "b": self.disk("/one", source=self.folder + "/file", shift="true")}
        self.set_devices("a1", disks)
        self.assertEqual(self.shown("a1", "/srv/here/below/deep", "/one"), "below/deep\nfile\n")
        self.run_in("a1", "sh", "-c", "echo 1 > /srv/here/no; echo changed > /one")
        self.assertFalse(os.path.exists(self.folder + "/no"))
        self.assertEqual(self.shown("a1", "/one"), "changed\n")
        # One that lies below another comes again with it.
        self.set_devices("a1", {**disks, "c": self.disk("/srv/here/below", source=self.folder + "/below")})
        self.set_devices("a1", {"a": self.disk("/srv/here"), "c": self.disk("/srv/here/below", source=self.folder)})
        self.assertEqual(self.shown("a1", "/srv/here/below/file", "/one"), "changed\n")
        self.set_devices("a1", {})
        self.assertEqual(self.shown("a1", "/srv/here/file", "/one", "/srv/here/below/file"), "")
        self.stop("a1")
        self.assertIsNone(self.change("a1", "start"))
        self.assertEqual(self.shown("a1", "/srv/here/file"), "")

    def test_what_is_mounted_inside_stays_inside(self):
        """Also where the server shares its mounts, as systemd does."""
        self.launch("a1")
        self.set_devices("a1", {"a": self.disk("/srv", shift="true"), "b": self.disk("/mnt")})
        self.assertEqual(self.run_in("a1", "sh", "-c", "mount -t tmpfs x /srv/below && mount -t tmpfs x /mnt/below && echo done"), "done\n")
        self.assertEqual(os.listdir(self.folder + "/below"), ["deep"])

    def test_those_of_a_profile_are_there_for_the_next_command(self):
        for name in ("a1", "a2"):
            self.launch(name)
        self.assertEqual(self.change_devices("default", {"a": self.disk("/mnt")}, "profiles").status, 200)
        self.assertEqual([self.shown(name, "/mnt/file") for name in ("a1", "a2")], ["file\n"] * 2)

    def test_what_cannot_come_is_refused_and_leaves_nothing(self):
        self.launch("a1")
        gone = self.folder + "/gone"
        both = {"a": self.disk("/x", source=gone), "b": self.disk("/y")}
        refused = self.change_devices("a1", both)
        self.assertIn(f'device "a": Failed to start device "a": Missing source path "{gone}"', refused.json["error"])
        self.assertEqual(self.shown("a1", "/y/file"), "")
        os.mkdir(gone)
        self.assertEqual(self.change_devices("a1", both).status, 200)
        self.assertEqual(self.run_in("a1", "sh", "-c", "test -d /x && cat /y/file"), "file\n")

    def test_devices_of_the_server_that_come_and_go(self):
        node = self.folder + "/modem"
        self.launch("a1")
        self.set_devices("a1", {"m": {"type": "unix-char", "source": node, "path": "/dev/modem", "required": "false"}})
        there = lambda: self.run_in("a1", "sh", "-c", "stat -c %t:%T /dev/modem 2>/dev/null || echo none")
        self.assertEqual(there(), "none\n")
        os.mknod(node, 0o600 | stat.S_IFCHR, os.makedev(1, 5))
        wait_for(lambda: there() == "1:5\n")
        os.unlink(node)
        wait_for(lambda: there() == "none\n")

    def test_devices_of_the_server(self):
        zero = {"type": "unix-char", "source": "/dev/zero", "path": "/dev/nothing", "mode": "0640", "uid": "5", "gid": "6"}
        look = lambda name, path: self.run_in(name, "sh", "-c", f"stat -c '%F %u %g %a %t:%T' {path}; head -c 4 {path} | tr '\\0' 0")
        for name, config in (("a1", {}), ("a2", {"security.privileged": "true"})):
            self.launch(name, devices={"a": zero}, config=config)
            self.assertEqual(look(name, "/dev/nothing"), "character special file 5 6 640 1:5\n0000")
            full = {"type": "unix-char", "path": "/dev/other", "major": "1", "minor": "5"}
            self.set_devices(name, {"b": full})
            self.assertEqual(look(name, "/dev/other"), "character special file 0 0 660 1:5\n0000")
            self.assertEqual(look(name, "/dev/nothing"), "", "it is gone")
        missing = self.change_devices("a1", {"c": {"type": "unix-block", "source": "/dev/zero"}})
        self.assertIn("/dev/zero is not a block device on this server", missing.json["error"])
        self.set_devices("a1", {"c": {"type": "unix-block", "source": "/dev/none", "required": "false"}})
        self.stop("a1")
        self.assertIsNone(self.change("a1", "start"))

    def test_a_file_system_on_a_block_device(self):
        image = os.path.join(self.cluster.folder, "fs")
        subprocess.run(["truncate", "-s", "8M", image], check=True)
        subprocess.run(["mkfs.ext4", "-q", image], check=True)
        device = output("losetup", "--show", "-f", image).strip()
        self.assertTrue(device.startswith("/dev/loop"), device)
        self.addCleanup(subprocess.run, ["losetup", "-d", device])
        self.launch("a1", devices={"a": self.disk("/first", source=device)})
        self.assertIn("lost+found", self.run_in("a1", "ls", "/first"))
        self.set_devices("a1", {"b": self.disk("/second", source=device)})
        self.assertIn("lost+found", self.run_in("a1", "ls", "/second"))
        self.assertNotIn(self.member.dir + "/containers/i", "\n".join(
            line for line in output("cat", "/proc/mounts").splitlines() if line.startswith(device)))
        self.stop("a1")

    def links(self, name):
        return {link["ifname"]: link for link in json.loads(output(
            "nsenter", "-t", str(self.wait_running(name)), "-n", "ip", "-j", "link"))}

    def test_interfaces_come_and_go(self):
        self.launch("a1", devices={"x": {"type": "nic", "nictype": "p2p", "mtu": "1400", "hwaddr": "10:66:6a:00:00:07"}})
        first = self.links("a1")["eth0"]
        self.assertEqual((first["mtu"], first["address"]), (1400, "10:66:6a:00:00:07"))
        host = "mt" + os.urandom(4).hex()
        added = {"type": "nic", "nictype": "p2p", "name": "eth10", "host_name": host, "queue.tx.length": "55"}
        self.assertEqual(self.change_devices("a1", {"a": added, "b": {"type": "nic", "nictype": "p2p"}}).status, 200)
        now = self.links("a1")
        self.assertEqual(sorted(now), ["eth0", "eth1", "eth10", "lo"])
        self.assertEqual((now["eth10"]["txqlen"], "UP" in now["eth10"]["flags"]), (55, True))
        self.assertEqual(now["eth0"]["address"], first["address"])
        # What can change while it stays does.
        self.assertEqual(self.change_devices("a1", {"a": {**added, "mtu": "1300", "limits.ingress": "10Mbit"}}).status, 200)
        self.assertEqual(self.links("a1")["eth10"]["mtu"], 1300)
        self.assertEqual(self.links("a1")["eth10"]["ifindex"], now["eth10"]["ifindex"])
        self.assertIn("tbf", output("tc", "qdisc", "show", "dev", host))
        self.assertIn("rate 10Mbit", output("tc", "qdisc", "show", "dev", host))
        self.set_devices("a1", {"b": {"type": "nic", "nictype": "p2p"}})
        self.assertEqual(sorted(self.links("a1")), ["eth1", "lo"])
        self.assertEqual(output("ip", "link", "show", "dev", host), "")

    def test_interfaces_end_with_it_though_its_network_is_held(self) -> None:
        self.launch("a1")
        host = "mt" + os.urandom(4).hex()
        self.assertEqual(self.change_devices("a1", {
            "a": {"type": "nic", "nictype": "p2p", "host_name": host},
            "b": {"type": "nic", "nictype": "routed", "ipv4.address": "192.0.2.77"}}).status, 200)
        init = self.client().get("/1.0/instances/a1/state").metadata["pid"]
        self.addCleanup(os.close, os.open(f"/proc/{init}/ns/net", os.O_RDONLY))

        def there() -> list[bool]:
            return [bool(output("ip", "link", "show", "dev", host)), bool(output("ip", "route", "show", "192.0.2.77"))]

        self.assertEqual(there(), [True, True])
        self.client().done("PUT", "/1.0/instances/a1/state", {"action": "stop", "force": True})
        self.assertEqual(there(), [False, False])

    def test_an_interface_that_has_the_name_of_its_last_end_stays(self) -> None:
        bridge, host = ("mt" + os.urandom(4).hex() for _ in range(2))
        subprocess.run(["ip", "link", "add", bridge, "type", "bridge"], check=True)
        self.addCleanup(output, "ip", "link", "del", bridge)
        self.launch("a1", devices={"a": {"type": "nic", "nictype": "bridged", "parent": bridge, "host_name": host}})
        self.client().done("PUT", "/1.0/instances/a1/state", {"action": "stop", "force": True})
        subprocess.run(["ip", "link", "add", host, "master", bridge, "type", "veth", "peer", "name", host + "b"], check=True)
        self.addCleanup(output, "ip", "link", "del", host)
        with self.assertRaisesRegex(AssertionError, f"an interface named {host} already exists"):
            self.client().done("PUT", "/1.0/instances/a1/state", {"action": "start"})
        self.assertIn(host, output("ip", "link", "show", "master", bridge))

    def test_its_end_leaves_the_interface_of_who_has_its_address_now(self) -> None:
        self.client().done("PATCH", "/1.0", {"config": {"instances.nic.host_name": "mac"}})
        self.addCleanup(self.client().done, "PATCH", "/1.0", {"config": {"instances.nic.host_name": ""}})
        devices = {"a": {"type": "nic", "nictype": "routed", "hwaddr": "10:66:6a:00:00:09", "ipv4.address": "192.0.2.78"}}
        self.launch("a1", devices=devices)
        self.set_devices("a1", {})
        self.launch("a2", devices=devices)
        self.client().done("PUT", "/1.0/instances/a1/state", {"action": "stop", "force": True})
        self.assertIn("inc666a000009", output("ip", "route", "show", "192.0.2.78"))

    def test_they_come_again_after_a_restart_from_inside(self):
        """Also those that were made for the start: a device of the server, which stays or has gone meanwhile."""
        null = {"type": "unix-char", "source": "/dev/null"}
        first = self.launch("a1", devices={"n": {**null, "path": "/dev/n"}, "m": {**null, "path": "/dev/m"}})
        self.set_devices("a1", {"a": self.disk("/mnt"), "n": {**null, "path": "/dev/n"}})
        self.run_in("a1", "reboot", "-f")
        wait_for(lambda: self.wait_running("a1") != first)
        inside = f"/proc/{self.wait_running('a1')}/root"
        wait_for(lambda: os.path.exists(inside + "/mnt/file"))
        wait_for(lambda: not os.path.exists(inside + "/dev/m"))
        self.assertEqual(os.stat(inside + "/dev/n").st_rdev, os.stat("/dev/null").st_rdev)

    def test_they_come_while_the_server_is_away(self):
        self.launch("a1")
        self.member.kill()
        self.cluster.restart(self.member)
        self.assertEqual(self.change_devices("default", {"a": self.disk("/mnt")}, "profiles").status, 200)
        inside = f"/proc/{self.wait_running('a1')}/root/mnt/file"
        wait_for(lambda: os.path.exists(inside))


if __name__ == "__main__":
    unittest.main()
