"""Does the slower kinds of an operator's work in the web UI, and checks each result at the server."""
import json
import os
import unittest

import daily_work_test
from loopback import upload_image
from protected import PROTECTED
from vm_cluster import BIOS, VmCluster
from web_ui import WebUi


class ClusterWork(daily_work_test.WebUiCase):
    def test_backup_verification_and_restore(self):
        ui = self.ui
        self.launch_temporary("files", "n2")
        self.shell("files", "echo saved >/state")
        os.mkdir(directory := os.path.join(self.cluster.folder, "nas"))
        self.muster("vault", "create", "nas", "--to", directory, "--every", "never", "--yes")
        ui.click("Backups")
        ui.click("Back up now")
        ui.wait_task("Back up to nas")
        ui.click("Verify")
        ui.wait_task("Verify a backup in nas")
        self.assertGreater(self.api.get("/1.0/vaults/nas").metadata["restorable_at"], "2")
        for name, original in (("files-restored", "Exists"), ("files", "Deleted")):
            ui.click("Restore", original)
            ui.click("Review")
            ui.wait_text("would be restored", 60)
            self.assertIsNone(self.shown(name))
            self.confirm("Restore", "Restore files" + (f" as {name}" if name != "files" else ""))
            self.act(name, "start")
            self.assertEqual(self.shell(name, "cat /state"), "saved")
            for existing in {name, "files"}:
                self.remove(existing)
            ui.click("Overview")
            ui.wait_text("Last backup to nas")
            ui.click("Backups")

    def test_drill(self):
        self.launch_temporary("drilled", "n2", PROTECTED)
        self.wait_protected("drilled")
        self.ui.click("Protection")
        self.ui.click("Run drill")
        self.confirm("Run drill", "Drill all protected instances")
        self.assertEqual([drill["outcome"] for drill in self.api.get("/1.0/cluster/drills").metadata["drills"]], ["passed"])
        self.ui.wait_text("1 of 1 drill passed")

    def test_rolling_maintenance_fails_and_resumes(self):
        ui = self.ui
        directory = os.path.join(self.cluster.folder, "updated")
        self.launch_temporary("kept", "n2")
        ui.click("Members")
        ui.click("Rolling maintenance")
        ui.choose("Work on each member", "Run a command")
        ui.choose("Reboot", "Never")
        ui.click("n3")
        ui.fill("Command", "true && false")
        ui.click("Start maintenance")
        ui.wait_text("To use shell syntax")
        ui.fill("Command", f"sh -c 'touch {directory}/$MUSTER_MEMBER'")
        ui.click("Start maintenance")
        ui.wait_text("No such file or directory", 60)
        os.mkdir(directory)
        ui.click("Resume")
        ui.wait_text("Completed", 120)
        self.assertEqual((sorted(os.listdir(directory)), self.where("kept")), (["n1", "n2"], ("n2", "Running")))

    def test_rollout_and_undo(self):
        ui = self.ui
        first = self.api.get("/1.0/images/aliases/tiny").metadata["target"]
        second = upload_image(self.api, self.cluster.folder, "next", "2")
        self.api.done("POST", "/1.0/profiles", {"name": "shop", "config": {"application.image": "tiny", "application.replicas": "1"}})

        def runs(images):
            instances = self.api.get("/1.0/instances?recursion=1").metadata
            is_complete = self.api.get("/1.0/applications/shop").metadata["state"] == "complete"
            return is_complete and [i["config"]["volatile.base_image"] for i in instances] == images
        ui.wait_until(lambda: runs([first]), 90)
        ui.click("Applications")
        ui.click("shop")
        ui.click("Update or scale")
        ui.fill("Image", "next")
        ui.fill("Instances", "2")
        ui.click("Roll out")
        ui.wait_until(lambda: runs([second] * 2), 90)
        ui.click("Undo last rollout")
        ui.click("Roll back")
        ui.wait_until(lambda: runs([first] * 2), 90)
        ui.wait_text("3 (latest)")

    def test_a_join_token_can_be_revoked(self):
        self.muster("token", "unwanted")
        self.ui.click("Members")
        self.ui.click("Revoke", "unwanted")
        self.ui.click("Revoke", "Cancel")
        self.ui.wait_until(lambda: "unwanted" not in str(self.api.get("/1.0/operations?recursion=1").metadata.get("running")))

    def test_the_shown_command_adds_a_member(self):
        ui = self.ui
        ui.click("Members")
        ui.click("Add member")
        ui.fill("Name", "n4")
        ui.click("Create join command")
        command = ui.wait_until(lambda: ui.value("document.querySelector('dialog code')?.innerText")).split()
        host = self.cluster.add_host().start().wait_ready()
        joined = host.muster(*command[1:], timeout=90)
        self.assertEqual(joined.returncode, 0, joined.stderr)
        ui.wait_text("n4 has joined", 60)
        self.assertIn("n4", [member["name"] for member in json.loads(self.cluster[0].muster("status", "--json").stdout)["members"]])


class VirtualMachine(unittest.TestCase):
    def test_the_screen_of_a_vm_on_another_member_is_drawn_and_takes_keys(self):
        cluster = self.enterContext(VmCluster(2))
        for target in (["--target", "n1"], ["--target", "n2"], ["ipv6.address=none"]):
            cluster.incus("network", "create", "lan", *target, given="")
        cluster.launch("v1", *BIOS, "--target", "n2", "-n", "lan")
        ui = self.enterContext(WebUi(cluster[0]))
        ui.go("instance/default/v1")
        ui.click("Screen")

        def pixels():
            return ui.value("""(c => c && c.getContext('2d').getImageData(0, 0, c.width, c.height).data.filter((v, n) => n % 4 === 0 && v > 64).length)(
                            document.querySelector('.session canvas'))""") or 0
        cluster.inside("v1", "setsid sh -c 'head -n 1 </dev/tty1 >/typed' >/dev/null 2>&1 & printf '\\033[2J\\033[Hready\\n' >/dev/tty1")
        ui.wait_until(lambda: 0 < pixels() < 1000)
        cluster.inside("v1", "head /proc/meminfo >/dev/tty1")
        ui.wait_until(lambda: pixels() > 2000)
        for key in (*"hello", "Enter"):
            ui.press(key)
        ui.wait_until(lambda: cluster.inside("v1", "cat /typed") == "hello")
        if "MUSTER_PICTURES" in os.environ:
            ui.picture(os.path.join(os.environ["MUSTER_PICTURES"], "screen.png"))
        ui.click("About")
        ui.wait_until(lambda: "Showing screen,RUNNING" not in cluster.incus("operation", "list", "-f", "csv"))
        cluster.inside("v1", "ip link set eth0 up; ip addr add 192.0.2.1/24 dev eth0; setsid ping -s 1400 192.0.2.255 >/dev/null 2>&1 &")
        ui.wait_until(lambda: max(cluster.shown("v1", "/usage")["network_sent"], default=0) > 1000, 90)
        self.assertLess(max(cluster.shown("v1", "/usage")["network_received"]), 500)
        self.assertEqual(ui.problems(), [])


if __name__ == "__main__":
    unittest.main()
