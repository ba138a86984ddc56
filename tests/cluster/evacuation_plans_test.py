"""Tests that an evacuation checks its targets first, stops and starts instances in order, and reports the result for each instance."""
import contextlib
import glob
import http.client
import os
import signal
import unittest

from hosts import LINK
from loopback import wait_for
from protected import ProtectedCluster

QUICK = {"boot.host_shutdown_timeout": "1"}
APART = """
def instance_placement(request, candidate_members):
    crowds = [(len([i for i in get_instances(location=m.server_name) if "user.service" in i.config]), m.server_name) for m in candidate_members]
    set_target(sorted(crowds)[0][1])
"""
TIMED = """::sysinit:/bin/sh -c "date +%%s >/started"
::respawn:/bin/sleep 3600
::ctrlaltdel:/bin/poweroff
::shutdown:/bin/sh -c "date +%%s >/told; sleep %d; date +%%s >/ended"
"""


def proxy(listen):
    return {"http": {"type": "proxy", "listen": listen, "connect": "tcp:127.0.0.1:80"}}


class EvacuationPlans(ProtectedCluster):
    threshold_s = 0

    def begin(self, name, target, config=None, **more):
        self.launch(name, target, {**QUICK, **(config or {})}, **more)
        self.addCleanup(self.remove, name)

    def test_target_needs_the_ceph_configuration_and_the_vrf(self):
        self.api.done("POST", "/1.0/profiles", {"name": "ceph"})
        self.begin("shared", "n3", {"cluster.evacuate": "migrate"}, profiles=["default", "ceph"])
        disk = {"type": "disk", "source": "cephfs:data/", "path": "/mnt", "ceph.cluster_name": "absent"}
        self.api.ask("PUT", "/1.0/profiles/ceph", {"devices": {"data": disk}})  # the container keeps running without the disk
        self.assertIn('it lacks /etc/ceph/absent.conf for the device "data"', self.muster("what-if", "--evacuate", "n3", code=1))
        self.api.ask("PUT", "/1.0/profiles/ceph", {"devices": {"eth0": {"type": "nic", "nictype": "routed", "ipv4.address": "10.9.0.1", "vrf": "blue"}}})
        self.assertIn('it lacks the VRF "blue"', self.muster("what-if", "--evacuate", "n3", code=1))

    def test_instances_are_moved_and_evacuated_only_to_members_where_they_can_start(self):
        for name in ("n2", "n3"):
            self.member(name).run("ip", "link", "add", "dmz0", "type", "bridge")
        self.begin("own", "n3", devices=proxy(f"tcp:{LINK}.3:8080"))
        self.begin("port", "n3", devices=proxy("tcp:0.0.0.0:80"))
        self.begin("lan", "n3", devices={"eth0": {"type": "nic", "nictype": "macvlan", "parent": "dmz0"}})
        self.begin("front", "n1", devices=proxy("tcp:0.0.0.0:80"))
        pid = self.api.get("/1.0/instances/port/state").metadata["pid"]
        self.assertIn('Cannot move the running instance "port" to "n1": the proxy device "http" cannot listen on 0.0.0.0 port 80',
                      self.error_of("POST", "/1.0/instances/port?target=n1", {"migration": True, "live": True}))
        self.assertEqual(self.api.get("/1.0/instances/port/state").metadata["pid"], pid)
        plan = self.muster("what-if", "--evacuate", "n3", code=1)
        self.assertRegex(plan, rf"default/own +stop .*cannot listen on {LINK}.3 port 8080")
        self.assertRegex(plan, r'default/lan +move to n2 .*n1: it lacks the interface "dmz0"')
        self.assertIn("default/own: no member can take the instance", self.change_member("n3", "evacuate"))
        self.assertEqual([self.where(name) for name in ("own", "port", "lan")], [("n3", "Stopped"), ("n2", "Running"), ("n2", "Running")])
        self.assertIn('Evacuating cluster member "n3" (instances to move: 2, to leave here: 1); by root', self.member("n3").log_text())
        self.assertIn("is evacuated", self.error_of("PUT", "/1.0/instances", {"state": {"action": "start"}}))
        self.assertEqual(self.where("own"), ("n3", "Stopped"))

        self.assertEqual(self.error_of("POST", "/1.0/cluster/members/n3", {"server_name": "rack2"}), "")
        self.addCleanup(self.error_of, "POST", "/1.0/cluster/members/rack2", {"server_name": "n3"})
        self.assertEqual(self.shown("lan")["config"]["volatile.evacuate.origin"], "rack2")
        self.assertEqual(self.change_member("rack2", "restore"), "")
        self.assertEqual([self.where(name) for name in ("own", "port", "lan")], [("rack2", "Running")] * 3)

    def test_a_failed_start_on_the_planned_target_is_retried_on_another_member(self):
        """The plan chooses n1, where the NIC's parent interface exists. The start fails there because that parent is not an Ethernet interface."""
        self.member("n1").run("ip", "tuntap", "add", "odd0", "mode", "tun")
        for name in ("n2", "n3"):
            self.member(name).run("ip", "link", "add", "odd0", "type", "bridge")
        self.begin("odd", "n3", devices={"eth0": {"type": "nic", "nictype": "macvlan", "parent": "odd0"}})
        self.assertIn("move to n1", self.muster("what-if", "--evacuate", "n3"))
        self.assertEqual((self.change_member("n3", "evacuate"), self.where("odd")), ("", ("n2", "Running")))
        self.assertEqual((self.change_member("n3", "restore"), self.where("odd")), ("", ("n3", "Running")))

    def test_stops_and_starts_during_an_evacuation_follow_the_boot_priorities(self):
        for name, seconds, config in (("app", 3, {"boot.stop.priority": "0", "boot.autostart.priority": "1"}),
                                      ("db", 0, {"boot.stop.priority": "-1", "boot.autostart.priority": "10", "boot.autostart.delay": "3"})):
            self.begin(name, "n2", {**config, "boot.host_shutdown_timeout": "30"}, start=False)
            self.api.done("POST", f"/1.0/instances/{name}/files?path=/etc/inittab", TIMED % seconds, headers={"X-Incus-type": "file"})
            self.act(name, "start")

        def when(name, event):
            return int(wait_for(lambda: self.shell(name, f"cat /{event} 2>/dev/null; true")))
        for action in ("evacuate", "restore"):
            before = when("app", "started")
            self.assertEqual(self.change_member("n2", action), "")
            wait_for(lambda then=before: when("app", "started") > then)
            self.assertGreaterEqual(when("db", "told"), when("app", "ended"), action)
            self.assertGreaterEqual(when("app", "started") - when("db", "ended"), 3, action)

    def test_the_scriptlet_sees_the_placements_made_earlier_in_the_same_evacuation(self):
        for name in ("s1", "s2"):
            self.begin(name, "n3", {"user.service": "s"})
        self.configure({"instances.placement.scriptlet": APART})
        self.addCleanup(self.configure, {"instances.placement.scriptlet": ""})
        self.assertEqual(self.change_member("n3", "evacuate"), "")
        self.assertEqual({self.where(name)[0] for name in ("s1", "s2")}, {"n1", "n2"})
        self.assertEqual(self.change_member("n3", "restore"), "")

    def test_a_paused_instance_stays_paused_and_keeps_its_backup_when_it_is_moved(self):
        self.begin("paused", "n2")
        self.api.done("POST", "/1.0/instances/paused/backups", {"name": "b0"})
        backup = self.api.get("/1.0/instances/paused/backups/b0/export").body
        self.act("paused", "freeze")
        self.api.done("POST", "/1.0/instances/paused?target=n3", {"name": "paused", "migration": True, "live": True})
        self.assertEqual(self.where("paused"), ("n3", "Frozen"))
        self.assertEqual((self.change_member("n3", "evacuate", "stop"), self.change_member("n3", "restore")), ("", ""))
        self.assertEqual(self.where("paused"), ("n3", "Frozen"))
        self.assertEqual(self.api.get("/1.0/instances/paused/backups/b0/export").body, backup)
        self.assertIn("paused/b0", self.error_of("DELETE", "/1.0/cluster/members/n2"))
        files = os.path.join(self.member("n2").dir, "backups/instances/*-*/*")
        self.assertEqual(len(glob.glob(files)), 1)
        self.api.done("DELETE", "/1.0/instances/paused/backups/b0")
        wait_for(lambda: not glob.glob(files))

    def test_the_backups_of_a_volume_stay_available_after_evacuation_and_restore(self):
        volume = "/1.0/storage-pools/default/volumes/custom"
        self.api.done("POST", f"{volume}?target=n2", {"name": "data"})
        self.api.done("POST", f"{volume}/data/backups", {"name": "b0", "volume_only": True, "expires_at": "2100-01-01T00:00:00Z"})
        backup = self.api.get(f"{volume}/data/backups/b0/export").body
        self.begin("user", "n2", devices={"v": {"type": "disk", "pool": "default", "source": "data", "path": "/v"}})
        for action, mode in (("evacuate", "migrate"), ("restore", "")):
            self.assertEqual((self.change_member("n2", action, mode), self.where("user")[1]), ("", "Running"))
            listed = self.api.get(f"{volume}/data/backups?recursion=1").metadata
            self.assertEqual([(b["volume_only"], b["expires_at"][:4]) for b in listed], [(True, "2100")])
            self.assertEqual(self.api.get(f"{volume}/data/backups/b0/export").body, backup)

    def test_the_mode_of_an_evacuation_is_kept_when_it_resumes_after_a_daemon_crash(self):
        """If the evacuation's mode were lost, the instance would stop, because it has cluster.evacuate=stop."""
        self.begin("forced", "n2", {"cluster.evacuate": "stop"})
        member = self.member("n2")
        member.kill(signal.SIGTERM)
        member.start(env={"MUSTER_TEST_FAULT": "move.before_record"}).wait_ready()
        with contextlib.suppress(OSError, http.client.HTTPException):
            wait_for(lambda: self.change_member("n2", "evacuate", "migrate") is not None and not member.is_running(), 30, 0.2)
        self.assertIn("under way", self.muster("what-if", "--evacuate", "n2"))
        self.cluster.restart(member)
        wait_for(lambda: self.member_status("n2") == "Evacuated", 60, 0.2)
        self.assertIn(self.where("forced"), (("n1", "Running"), ("n3", "Running")))
        self.assertEqual(self.change_member("n2", "restore"), "")


if __name__ == "__main__":
    unittest.main()
