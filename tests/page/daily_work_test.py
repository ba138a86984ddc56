"""Does an operator's work in the web UI, and checks each result at the server."""
import unittest

from protected import ProtectedCluster
from web_ui import WebUi


class WebUiCase(ProtectedCluster):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.ui = cls.enterClassContext(WebUi(cls.cluster[0]))

    def setUp(self):
        self.ui.go("")
        self.ui.go("instances")

    def tearDown(self):
        self.assertEqual(self.ui.problems(), [])

    def launch_temporary(self, name, target, config=None):
        self.launch(name, target, config)
        self.addCleanup(lambda: self.shown(name) and self.remove(name))

    def confirm(self, verb, title, outcome="done"):
        self.ui.click(verb, "Cancel")
        return self.ui.wait_task(title, outcome)


class Instances(WebUiCase):
    def test_launch_limits_and_snapshots(self):
        ui = self.ui
        ui.click("Launch instance")
        ui.fill("Name", "web")
        ui.fill("Memory", "128")
        ui.choose("Member", "n2")
        ui.click("Launch")
        ui.wait_text("Memory needs a unit")
        ui.fill("Memory", "128 MiB")
        self.confirm("Launch", "Launch web")
        self.addCleanup(self.remove, "web")
        self.assertEqual((self.where("web"), self.shown("web")["config"]["limits.memory"]), (("n2", "Running"), "128MiB"))
        ui.click("web")
        ui.click("Change limits")
        ui.fill("CPUs", "1")
        ui.fill("Memory", "")
        self.confirm("Save", "Change the limits of web")
        self.assertEqual((self.shell("web", "nproc"), self.shown("web")["config"].get("limits.memory")), ("1", None))
        self.shell("web", "echo before >/state")
        ui.click("Snapshots")
        ui.click("Create snapshot")
        ui.fill("Name", "first")
        self.confirm("Create", "Create a snapshot of web")
        self.shell("web", "echo after >/state")
        ui.click("Restore", "first")
        ui.wait_text("You will lose all changes")
        self.confirm("Restore", "Restore snapshot first")
        self.assertEqual(self.shell("web", "cat /state"), "before")
        ui.click("Delete", "first")
        self.confirm("Delete", "Delete snapshot first")
        self.assertEqual(self.api.get("/1.0/instances/web/snapshots").metadata, [])

    def test_bulk_actions_apply_to_the_selected_instances_that_the_search_shows(self):
        ui = self.ui
        for name in ("bulk-1", "bulk-2", "other"):
            self.launch_temporary(name, "n1")
        ui.wait_text("3 of 3")
        ui.click("Select all")
        ui.fill("Search", "bulk")

        def expect(place, status):
            self.assertEqual([self.where(name) for name in ("bulk-1", "bulk-2", "other")], [(place, status)] * 2 + [("n1", "Running")])
            ui.wait_until(lambda: ui.text().count(status) == 2)
        expect("n1", "Running")
        ui.click("Stop", "2 selected")
        self.confirm("Stop", "Stop 2 instances")
        expect("n1", "Stopped")
        ui.click("Start", "2 selected")
        ui.wait_task("Start 2 instances")
        ui.click("Move", "2 selected")
        ui.choose("Move to", "n3")
        self.confirm("Move", "Move 2 instances")
        expect("n3", "Running")
        self.api.done("PATCH", "/1.0/instances/bulk-2", {"config": {"security.protection.delete": "true"}})
        self.addCleanup(self.api.done, "PATCH", "/1.0/instances/bulk-2", {"config": {"security.protection.delete": ""}})
        ui.click("Delete", "2 selected")
        ui.wait_text("You will lose all files")
        self.assertIn("1 of 2 succeeded\nbulk-2: ", self.confirm("Delete", "Delete 2 instances", "failed"))
        self.assertEqual((self.shown("bulk-1"), self.where("bulk-2")), (None, ("n3", "Running")))

    def test_a_confirmation_does_not_apply_to_a_new_instance_with_the_same_name(self):
        self.launch_temporary("reused", "n1")
        self.ui.click("reused")
        self.ui.click("Delete")
        self.remove("reused")
        self.launch("reused", "n1")
        self.assertIn("Another instance has taken this name", self.confirm("Delete", "Delete reused", "failed"))
        self.assertEqual(self.where("reused"), ("n1", "Running"))

    def test_the_events_of_an_instance_lead_to_its_earlier_name_and_exclude_other_objects(self):
        self.launch_temporary("neighbor", "n2")
        self.launch("earlier", "n1", start=False)
        self.api.done("POST", "/1.0/instances/earlier", {"name": "n2"})
        self.addCleanup(self.remove, "n2")
        self.ui.go("instance/default/n2/events")
        self.ui.wait_text("renamed")
        self.assertNotIn("neighbor", self.ui.text())
        self.ui.click("Events under the earlier name")
        self.ui.wait_text("Instance earlier created")

    def test_the_keyboard_alone_launches_an_instance_and_leaves_its_terminal(self):
        ui = self.ui
        ui.tab_to("Launch instance")
        ui.press("Enter")
        ui.wait_text("Launch an instance")
        ui.type("typed")
        ui.tab_to("Launch")
        ui.press("Enter")
        ui.wait_task("Launch typed")
        self.addCleanup(self.remove, "typed")
        self.assertEqual((self.where("typed")[1], ui.focused()), ("Running", "Launch instance"))
        for link in ("typed", "Terminal"):
            ui.tab_to(link)
            ui.press("Enter")
        ui.wait_until(lambda: ui.value("document.activeElement.matches('.xterm-helper-textarea')"))
        ui.press("F9")
        self.assertEqual(ui.focused(), "Reconnect")

    def test_watching_a_power_cut_from_the_overview(self):
        ui = self.ui
        self.launch("db", "n3")
        self.launch("scratch", "n3")
        ui.click("db")
        ui.click("Protect")
        self.confirm("Protect", "Protect db")
        target = self.wait_protected("db")["to"]
        ui.wait_text(f"Would fail over to {target}")
        ui.click("Map")
        ui.click("n3")
        for text in ("1 of 2 instances would fail over", f"Would fail over to {target}", "Would take db"):
            ui.wait_text(text)
        ui.click("Evacuation")
        ui.wait_text("Moves to n")
        ui.click("Overview")
        ui.wait_text("Would fail over now\n1 of 2")
        self.power_off("n3")
        for text in ("Cluster member is down: ", "Outage of n3: 1 instance failed over", f"db failed over to {target} and started", "Show 1 instance"):
            ui.wait_text(text, 60)
        self.assertEqual(self.where("db"), (target, "Running"))
        ui.click("Acknowledge", "Instance failed over")
        ui.wait_task("Acknowledge the warning")
        self.assertEqual([w["status"] for w in self.cluster.warnings() if w["type"] == "Instance went on from a replica"], ["acknowledged"])
        ui.wait_text("n3 was declared offline", 60)
        ui.wait_until(lambda: "1 of 1 replica synced" in ui.text(), 90)  # the place that is reserved on n3 does not count
        ui.go("map?n2")
        ui.wait_text("would have no quorum, with 1 of 3 voters left")
        ui.click("scratch")
        ui.wait_text("The member n3 cannot be reached")
        self.assertFalse(ui.offers("Delete"))
        self.power_on("n3")
        ui.click("Timeline")
        ui.wait_text("n3 came back online", 60)
        self.assertEqual(ui.text().count("Outage of n3"), 1)
        ui.fill("Object", "db")
        ui.fill("Person", "root")
        ui.wait_until(lambda: "Instance db created" in (text := ui.text()) and "scratch" not in text and "failed over" not in text)


if __name__ == "__main__":
    unittest.main()
