"""Tests that a protected instance runs again when its member is online, but cannot run the instance or fails to start it."""
import os
import signal
import time
import unittest

from availability import THRESHOLD_S, AvailabilityTest
from disasters import DEADLINE_S, PROTECTED, REPLICATED
from hosts import child_of, run
from loopback import wait_for

RESCUE_S = 15


def proxy(listen, **more):
    return {"type": "proxy", "listen": listen, "connect": "tcp:127.0.0.1:80", **more}


class StrandedTest(AvailabilityTest):
    def add_device(self, name, device):
        self.api.done("PATCH", f"/1.0/instances/{name}", {"devices": {"extra": device}})

    def wait_refusal(self, name, text):
        wait_for(lambda: text in self.verdict(name)["why"], DEADLINE_S, 0.5)


class FailedMembers(StrandedTest):
    def test_instances_of_a_lost_disk_fail_over_or_wait_as_their_settings_say(self):
        _, n2, _ = self.start(3, {"cluster.healing_threshold": "20"})
        self.protect("db", n2, volume="files")
        self.launch("manual", n2, REPLICATED)
        self.sync("manual")
        self.launch("web", n2, {"cluster.healing": "recreate"})
        self.launch("other", n2, PROTECTED, pool="default")
        mount_disk = self.boot_without_disk(n2)
        self.wait_moved("db", n2)
        self.assertEqual(self.text_of(("data", "files")), self.texts["data", "files"])
        self.assertEqual((self.wait_running("other"), self.status_of(n2)), (n2.name, "Online"))
        self.assert_stays("web", n2, 5, runs=False)
        self.muster("replica", "promote", "manual", "--yes")
        self.wait_moved("manual", n2)
        mount_disk()
        self.assertEqual((self.wait_running("web"), self.text_of("web")), (n2.name, self.texts["web"]))
        wait_for(lambda: "db-before-failover" in self.muster("undelete", on=n2), DEADLINE_S, 1)

    def test_instance_of_a_lost_disk_is_recreated_if_the_grace_time_is_set(self):
        _, n2, _ = self.start(3, {"cluster.healing_threshold": "20", "cluster.healing_grace": "900"})
        self.launch("web", n2, {"cluster.healing": "recreate"})
        wait_for(lambda: self.verdict("web")["possible"], DEADLINE_S, 0.3)
        self.boot_without_disk(n2)
        wait_for(lambda: self.shown("web")["location"] != n2.name, DEADLINE_S, 0.5)
        self.wait_running("web")

    def test_host_with_a_broken_liblxc_loses_its_instance_and_gets_no_other(self):
        n1, n2, n3 = self.start(3, {"cluster.healing_threshold": "20"})
        self.protect("db", n2)
        self.boot_with_broken_liblxc(n2)
        self.assertIn("liblxc", self.wait_problem("host_defective")["cause"])
        self.wait_moved("db", n2)
        for name in ("a", "b", "c"):
            self.api.done("POST", "/1.0/instances", {"name": name, "start": True, "source": {"type": "image", "alias": "tiny"}})
            self.assertIn(self.shown(name)["location"], (n1.name, n3.name))
        self.assertIn("cannot start instances", self.error_of("POST", f"/1.0/instances/a?target={n2.name}", {"migration": True, "live": True}))
        n2.power_cycle()
        self.wait_no_problem("host_defective")

    def test_running_instance_leaves_a_pool_that_has_become_read_only(self):
        _, n2, _ = self.start(3)
        for server in self.cluster.members:
            disk = server.add_disk(f"{server.dir}.ext4", "ext4", "512M") if server is n2 else f"{server.dir}.ext4"
            os.makedirs(f"{disk}/pool")
            self.api.done("POST", f"/1.0/storage-pools?target={server.name}", {"name": "old", "driver": "dir", "config": {"source": f"{disk}/pool"}})
        self.api.done("POST", "/1.0/storage-pools", {"name": "old", "driver": "dir"})
        self.protect("db", n2, pool="old")
        device = os.path.basename(n2.run("findmnt", "-no", "SOURCE", f"{n2.dir}.ext4").strip())
        n2.run("mount", "-o", "remount,errors=remount-ro", f"{n2.dir}.ext4")
        n2.run("sh", "-c", f"echo test >/sys/fs/ext4/{device}/trigger_fs_error")
        self.wait_moved("db", n2)

    def test_instance_whose_port_is_taken_moves_with_its_newest_files(self):
        _, n2, _ = self.start(3)
        self.protect("db", n2, {"cluster.replicas.interval": "1H"})
        self.add_device("db", proxy("tcp:0.0.0.0:8080"))
        self.write("db")
        self.muster("shutdown", on=n2)
        n2.process.wait(60)
        n2.serve(8080)
        n2.start().wait_ready()
        self.wait_moved("db", n2)
        self.assertEqual(self.problems("failed_over"), [])

    def test_failback_waits_for_a_disk_that_is_mounted_late(self):
        _, n2, _ = self.start(3, {"cluster.healing_failback": "true"})
        self.protect("db", n2)
        n2.power_off()
        self.wait_moved("db", n2)
        mount_disk = self.boot_without_disk(n2)
        time.sleep(40)
        mount_disk()
        wait_for(lambda: self.shown("db")["location"] == n2.name, DEADLINE_S, 0.5)
        self.wait_running("db")


class FailedStarts(StrandedTest):
    def break_init(self, name):
        """Returns a function that repairs the container."""
        url = f"/1.0/instances/{name}/files?path=/sbin/init"
        self.api.done("DELETE", url)
        return lambda: self.api.done("POST", url, "../bin/busybox", headers={"X-Incus-type": "symlink"})

    def test_start_that_fails_after_a_move_or_a_restart_is_repeated_where_the_instance_is(self):
        _, n2, n3 = self.start(3)
        self.protect("db", n2)
        requests = (("POST", f"/1.0/instances/db?target={n3.name}", {"migration": True, "live": True}),
                    ("PUT", "/1.0/instances/db/state", {"action": "restart", "force": True}))
        for request in requests:
            repair = self.break_init("db")
            self.assertNotEqual(self.error_of(*request), "")
            self.assertTrue(self.verdict("db")["protected"])
            self.wait_problem("start_failed")
            time.sleep(RESCUE_S + 5)
            repair()
            self.assertEqual(self.wait_running("db"), n3.name)

    def test_failed_start_of_a_stopped_instance_leaves_the_instance_stopped(self):
        n1, = self.start(1)
        self.launch("db", n1, {"cluster.healing": "recreate"})
        repair = self.break_init("db")
        self.act("db", "stop")
        self.assertNotEqual(self.error_of("PUT", "/1.0/instances/db/state", {"action": "start"}), "")
        repair()
        self.assert_stays("db", n1, 5, runs=False)

    def test_protected_instance_runs_again_after_a_series_of_crashes(self):
        n1, = self.start(1)
        self.launch("db", n1, {"cluster.healing": "recreate"})

        def inits():
            return [child_of(pid) for pid in n1.processes("") if run("ps", "-o", "args=", "-p", str(pid), check=False).startswith("[lxc monitor]")]
        killed = []
        for _ in range(13):
            self.wait_running("db")
            killed += wait_for(lambda: [pid for pid in inits() if pid not in killed], DEADLINE_S, 0.1)
            os.kill(killed[-1], signal.SIGKILL)
            wait_for(lambda: not os.path.exists(f"/proc/{killed[-1]}"))
        self.wait_running("db")


class Verdicts(StrandedTest):
    def test_instance_is_protected_when_its_launch_returns(self):
        _, n2, _ = self.start(3, {"cluster.healing_threshold": "20"})
        self.launch("first", n2, {"cluster.healing": "recreate"})
        wait_for(lambda: self.verdict("first")["possible"], DEADLINE_S, 0.3)
        self.api.done("POST", f"/1.0/instances?target={n2.name}", {
            "name": "web", "start": True, "source": {"type": "image", "alias": "tiny"}, "config": {"cluster.healing": "recreate"}})
        n2.power_off()
        wait_for(lambda: self.shown("web").get("location") not in (None, n2.name), DEADLINE_S, 0.3)
        self.wait_running("web")

    def test_instance_with_a_snapshot_is_recreated_and_its_old_files_keep_the_snapshot(self):
        _, n2, _ = self.start(3)
        self.launch("web", n2, {"cluster.healing": "recreate"})
        self.api.done("POST", "/1.0/instances/web/snapshots", {"name": "daily"})
        self.assertTrue(wait_for(lambda: self.verdict("web")["possible"], DEADLINE_S, 0.3))
        self.wait_until_idle(n2)
        n2.power_off()
        wait_for(lambda: self.shown("web").get("location") not in (None, n2.name), DEADLINE_S, 0.3)
        self.wait_running("web")
        self.assertEqual(self.snapshots_of("web"), [])
        self.assertIn("snapshots stay there for a week", self.wait_problem("failed_over")["cause"])
        n2.power_on()
        wait_for(lambda: "web-before-failover" in self.muster("undelete", on=n2), DEADLINE_S, 1)
        self.wait_status(n2, "Online")
        self.muster("undelete", "web-before-failover", on=n2)
        self.assertEqual((self.snapshots_of("web-before-failover"), self.text_of("web-before-failover")), (["daily"], self.texts["web"]))

    def test_verdict_names_a_missing_socket_directory_and_a_foreign_nat_address(self):
        _, n2, _ = self.start(3)
        self.api.done("POST", "/1.0/networks", {"name": "lan", "type": "bridge", "config": {"ipv4.address": "10.30.0.1/24", "ipv6.address": "none"}})
        directory = f"{self.cluster.folder}/run"
        n2.run("sh", "-c", f"mount --mkdir -t tmpfs none {directory} && mkdir {directory}/php")
        self.protect("php", n2)
        self.add_device("php", proxy(f"unix:{directory}/php/fpm.sock"))
        self.protect("web", n2)
        self.api.done("PATCH", "/1.0/instances/web", {"devices": {"eth0": {"type": "nic", "network": "lan", "ipv4.address": "10.30.0.5"}}})
        self.add_device("web", proxy(f"tcp:{n2.host_address}:8080", connect="tcp:10.30.0.5:80", nat="true"))
        self.wait_refusal("php", f"lacks the directory {directory}/php")
        self.wait_refusal("web", f"lacks the address {n2.host_address}")
        n2.power_off()
        self.wait_moved("web", n2)

    def test_verdict_names_a_target_without_cgroups_which_still_takes_the_instance(self):
        n1, n2, _ = self.start_with_witness({"cluster.healing_threshold": "20"})
        self.protect("db", n2)
        n1.power_off()
        n1.boot().run("umount", "--recursive", "--lazy", "/sys/fs/cgroup")
        n1.power_on()
        self.wait_refusal("db", "n1: it has no cgroup file system")
        n2.power_off()
        self.wait_moved("db", n2)

    def test_higher_priority_gets_the_only_free_port(self):
        n1, n2, _ = self.start_with_witness()
        self.api.done("POST", "/1.0/profiles", {"name": "port"})
        for name, priority in (("a-low", "1"), ("b-high", "9")):
            self.protect(name, n2, {"boot.autostart.priority": priority})
            self.api.done("PATCH", f"/1.0/instances/{name}", {"profiles": ["default", "port"]})
        n2.kill()  # the owner could not give the port to both instances
        self.api.done("PATCH", "/1.0/profiles/port", {"devices": {"http": proxy("tcp:0.0.0.0:8080")}})
        self.assertEqual(self.wait_moved("b-high", n2), n1.name)
        self.assert_stays("a-low", n2, THRESHOLD_S, runs=False)

    def test_size_limits_that_add_up_to_more_than_the_pool_do_not_prevent_replicas(self):
        servers = self.start(3)
        for server in servers:
            self.api.done("POST", f"/1.0/storage-pools?target={server.name}", {"name": "fast", "driver": "btrfs", "config": {"size": "1GiB"}})
        self.api.done("POST", "/1.0/storage-pools", {"name": "fast", "driver": "btrfs"})
        for server in servers:
            self.launch(server.name, server, pool="fast")
            self.api.done("PATCH", f"/1.0/instances/{server.name}", {"devices": {"root": {"type": "disk", "path": "/", "pool": "fast", "size": "600MiB"}}})
        self.muster("protect", "--all", "--timeout", "60")
        self.assertEqual([self.verdict(server.name)["possible"] for server in servers], [True] * 3)


if __name__ == "__main__":
    unittest.main()
