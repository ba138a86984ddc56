"""Tests failures that meet an evacuation, a restore or rolling maintenance."""
import os
import pathlib
import unittest

from availability import AvailabilityTest
from disasters import DEADLINE_S, REPLICATED, ROLLBACK_KINDS
from loopback import wait_for
from reboots import rebooting, shut_down_server

STRICT_GROUP = {"user.placement.group": "edge", "user.placement.rigor": "strict"}


class Evacuations(AvailabilityTest):
    def evacuate(self, server, action="evacuate", **more):
        """Returns the error of the operation."""
        return self.error_of("POST", f"/1.0/cluster/members/{server.name}/state", {"action": action, **more})

    def test_evacuated_member_is_the_target_of_last_resort(self):
        n1, n2, _ = self.start_with_witness()
        self.protect("db", n1)
        self.launch("web", n2, {"cluster.healing": "recreate"})
        self.assertEqual(self.evacuate(n1), "")
        self.sync("db")
        wait_for(lambda: self.verdict("db")["to"] == self.verdict("web")["to"] == n1.name, DEADLINE_S, 0.3)
        n2.power_off()
        self.assertEqual(self.wait_moved("db", n2), n1.name)
        wait_for(lambda: self.shown("web")["location"] == n1.name, DEADLINE_S, 0.3)
        self.assertEqual((self.wait_running("web"), self.status_of(n1)), (n1.name, "Online"))
        self.wait_problem("evacuation_overruled")

    def test_instance_returns_to_its_former_files_if_its_new_owner_is_lost_before_the_first_sync(self):
        n1, n2, _ = self.start_with_witness()
        self.protect("db", n1, volume="files")
        self.write("db")
        self.api.done("PATCH", "/1.0?target=n1", {"config": {"cluster.transfer_address": "127.0.0.1:8445"}})  # n2 cannot sync to n1
        self.assertEqual(self.evacuate(n1), "")
        self.assertEqual([one["lineage"] for one in self.verdict("db")["replicas"]], ["previous"])
        n2.power_off()
        self.assertEqual((self.wait_moved("db", n2), self.text_of(("data", "files"))), (n1.name, self.texts["data", "files"]))
        self.api.done("PATCH", "/1.0?target=n1", {"config": {"cluster.transfer_address": ""}})
        self.write("db")
        n2.power_on()
        self.sync("db")
        self.assertEqual((self.problems(*ROLLBACK_KINDS), self.text_of("db")), ([], self.texts["db"]))

    def test_replica_on_an_evacuated_member_is_promoted(self):
        n1, n2, _ = self.start_with_witness()
        self.launch("db", n2, REPLICATED)
        self.sync("db")
        self.assertEqual(self.evacuate(n1), "")
        n2.power_off()
        self.wait_status(n2, "Offline")
        self.muster("replica", "promote", "db", "--yes")
        self.assertEqual(self.wait_moved("db", n2), n1.name)

    def test_restore_returns_the_member_to_service_although_an_instance_cannot_come_back(self):
        n1, n2, _ = self.start_with_witness()
        self.launch("away", n1)
        self.launch("here", n1, {"cluster.evacuate": "stop"})
        self.assertEqual(self.evacuate(n1), "")
        n2.power_off()
        self.wait_status(n2, "Offline")
        self.assertRegex(self.evacuate(n1, "restore"), "n1 is in service again.*default/away: .*offline")
        self.assertEqual((self.status_of(n1), self.wait_running("here")), ("Online", n1.name))
        n2.power_on()
        self.wait_status(n2, "Online")
        self.assertEqual((self.evacuate(n1, "restore"), self.wait_running("away")), ("", n1.name))

    def test_restore_keeps_a_strict_placement_group_apart(self):
        n1, n2, n3 = self.start(3)
        self.launch("b", n2, STRICT_GROUP)
        self.protect("a", n1, STRICT_GROUP)
        self.asked = n2
        n1.power_off()
        self.assertEqual(self.wait_moved("a", n1), n3.name)
        n1.power_on()
        self.wait_status(n1, "Online")
        self.api.done("POST", f"/1.0/instances/b?target={n1.name}", {"migration": True, "live": True})
        self.assertIn("strict placement group", self.evacuate(n1, "restore"))
        self.assertEqual([self.wait_running(name) for name in "ab"], [n3.name, n1.name])

    def test_later_maintenance_leaves_the_instances_of_a_skipped_restore_as_they_are(self):
        _, _, n3 = self.start(3)
        self.launch("web", n3)
        self.launch("old", n3, {"cluster.evacuate": "stop"})
        self.assertEqual(self.evacuate(n3) + self.evacuate(n3, "restore", mode="skip"), "")
        self.assertEqual(self.problems("stopped_by_evacuation"), [])
        location = self.wait_running("web")
        self.assertEqual(self.evacuate(n3) + self.evacuate(n3, "restore"), "")
        self.assertEqual((self.wait_running("web"), self.shown("old")["status"]), (location, "Stopped"))


class Plans(AvailabilityTest):
    def wait_step(self, server, step):
        wait_for(lambda: (self.plan().get("member"), self.plan().get("step")) == (server.name, step), DEADLINE_S, 0.2)

    def test_loss_of_another_server_cancels_the_reboot_and_gives_the_member_back(self):
        _, n2, n3, _ = self.start(4)
        self.launch("here", n2, {"cluster.evacuate": "stop"})
        self.protect("db", n3)
        release = pathlib.Path(self.cluster.folder, "release")
        with rebooting(self.cluster) as (options, rebooted):
            self.muster("maintain", "--members", n2.name, "--detach", *options, "--run", f"sh -c 'until [ -e {release} ]; do sleep 0.2; done'")
            self.wait_step(n2, "command")
            n3.power_off()
            self.assertIn("n3 has gone offline", self.muster("maintain", "show", "--wait", code=1))
            self.wait_moved("db", n3)
            release.touch()
            self.assertEqual((self.wait_running("here"), rebooted), (n2.name, []))
            self.wait_status(n2, "Online")
            n3.power_on()
            self.muster("maintain", "resume", "--wait")
            self.assertEqual((rebooted, self.wait_running("here")), ([n2.name], n2.name))

    def test_broken_container_of_a_tenant_does_not_stop_the_plan(self):
        _, _, n3 = self.start(3)
        self.protect("db", n3)
        self.cluster.tenant("shop")
        self.cluster.create("broken", n3, {}, "shop").change_state("start")
        self.api.done("DELETE", "/1.0/instances/broken/files?project=shop&path=/sbin/init")
        for _ in range(2):
            self.muster("maintain", "--members", n3.name, "--run", "true", "--no-reboot")
            self.assertEqual((self.status_of(n3), self.wait_running("db")), ("Online", n3.name))

    def test_plan_stops_at_a_server_that_its_update_has_broken(self):
        n1, n2, _ = self.start_with_witness()
        self.protect("db", n1)
        request = pathlib.Path(self.cluster.folder, "reboot")
        self.muster("maintain", "--members", n2.name, "--detach", "--timeout", "30", "--reboot", "--reboot-command", f"touch {request}")
        wait_for(request.exists, DEADLINE_S)
        shut_down_server(n2)
        self.boot_with_broken_liblxc(n2)
        self.assertRegex(self.muster("maintain", "show", "--wait", code=1), '"health" failed on n2: .*cannot start instances')
        self.assertIn("cannot start instances", self.verdict("db")["why"])
        self.assertEqual((self.wait_running("db"), self.status_of(n2)), (n1.name, "Evacuated"))
        n2.power_cycle()
        self.wait_status(n2, "Online")

    def test_plan_waits_for_a_server_that_has_lost_a_required_program(self):
        _, n2, _ = self.start(3)
        rsync = os.path.realpath("/usr/bin/rsync")
        self.muster("maintain", "--members", n2.name, "--detach", "--no-reboot", "--run", f"mount --bind /bin/false {rsync}")
        wait_for(lambda: "rsync does not run" in self.plan()["message"], DEADLINE_S, 0.3)
        n2.run("umount", rsync)
        self.muster("maintain", "show", "--wait")

    def test_instance_that_cannot_move_keeps_running_and_the_command_does_not_run(self):
        n1, n2, _ = self.start_with_witness()
        self.launch("db", n1)
        self.launch("here", n1, {"cluster.evacuate": "stop", "boot.stop.priority": "9"})
        # The target refuses the files only when they arrive.
        n2.run("mount", "--mkdir", "-t", "tmpfs", "-o", "ro", "none", f"{self.disk_of(n2)}/containers")
        ran = pathlib.Path(self.cluster.folder, "ran")
        said = self.muster("maintain", "--members", n1.name, "--run", f"touch {ran}", "--no-reboot", code=1)
        self.assertRegex(said, "n1 stays in service, because these instances cannot move: default/db")
        self.assertEqual(([self.wait_running(name) for name in ("db", "here")], os.path.exists(ran)), ([n1.name] * 2, False))
        self.wait_status(n1, "Online")


if __name__ == "__main__":
    unittest.main()
