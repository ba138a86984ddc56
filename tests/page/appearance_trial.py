"""Checks every view and dialog in both themes and at two widths: accessibility, overflow, script errors and hostile text.
Saves screenshots in $MUSTER_PICTURES, if that is set."""
import base64
import os
import subprocess
import tarfile
import tempfile
import unittest

from clients import encoded
from sample_cluster import SampleCluster
from web_ui import WebUi

AXE = "axe-core@4.14.1"  # Debian has no package
HOSTILE = "<img src=x onerror=alert(1)>"
DB = "instance/default/db"
# Each scene is a path, followed by the controls to click.
SCENES = {
    "overview": [""], "map": ["map"], "map-failure": ["map", "n3"], "map-evacuation": ["map", "n2", "Evacuation"], "timeline": ["timeline"],
    "instances": ["instances", "Select cache", "Select git"], "instance": [DB], "snapshots": [DB, "Snapshots"], "instance-backups": [DB + "/backups"],
    "events": [DB, "Events"], "terminal": [DB, "Terminal"], "log": [DB, "Log"], "applications": ["applications"], "application": ["applications", "shop"],
    "protection": ["protection"], "backups": ["backups"], "members": ["members"], "member": ["member/n3"], "networks": ["networks"], "storage": ["storage"],
    "images": ["images"], "launch": ["instances", "Launch instance"], "stop": [DB, "Stop"], "move": [DB, "Move"], "delete": [DB, "Delete"],
    "limits": [DB, "Change limits"], "protect": ["instance/default/cache", "Protect"], "restore": ["backups", "Restore"],
    "evacuate": ["member/n3", "Evacuate"], "maintenance": ["members", "Rolling maintenance"], "add-member": ["members", "Add member"],
    "update": ["applications", "shop", "Update or scale"], "undo": ["applications", "shop", "Undo last rollout"]}
OVERFLOWS = "[...document.querySelectorAll('.card, dialog')].some(e => e.scrollWidth > e.offsetWidth)"
AUDIT = """axe.run({resultTypes: ['violations'], preload: false}).then(({violations}) =>
  violations.map(v => `${v.impact} ${v.id}: ${v.nodes[0].html.slice(0, 150)}`))"""


def axe_source():
    with tempfile.TemporaryDirectory() as directory:
        name = subprocess.run(["npm", "pack", "--silent", AXE], cwd=directory, capture_output=True, text=True, check=True, timeout=120).stdout.strip()
        with tarfile.open(os.path.join(directory, name)) as archive:
            return archive.extractfile("package/axe.min.js").read().decode()


def load_axe(ui, script):
    source = base64.b64encode(script.encode()).decode()
    ui.value("window.source = ''")
    for start in range(0, len(source), 60_000):  # the test's WebSocket sends at most 64 KiB at once
        ui.value(f"void (source += '{source[start:start + 60_000]}')")
    ui.value("void (0, eval)(new TextDecoder().decode(Uint8Array.from(atob(source), c => c.charCodeAt(0))))")


def inspect(ui, name, path, *clicks):
    """Opens a scene, and returns its faults."""
    ui.go("nowhere")
    ui.go(path)
    for control in clicks:
        ui.click(control)
    ui.wait_until(lambda: "Loading…" not in ui.text())
    faults = []
    for width, scheme in ((400, "dark"), (400, "light"), (1280, "dark"), (1280, "light")):
        ui.show_as(width, scheme, 1000)
        ui.value("new Promise(done => { scrollTo(0, 0); setTimeout(done, 300); })")
        found = ui.value(AUDIT) + ui.problems()
        if ui.value("document.documentElement.scrollWidth") > width or ui.value(OVERFLOWS):
            found.append("content overflows")
        if ui.value("document.images.length") or "failed to show this view" in ui.text():
            found.append(ui.text())
        faults += [f"{name}, {width} px, {scheme}: {fault}" for fault in found]
        if "MUSTER_PICTURES" in os.environ:
            ui.picture(os.path.join(os.environ["MUSTER_PICTURES"], f"{name}-{width}-{scheme}.png"))
    return faults


class Appearance(unittest.TestCase):
    maxDiff = None

    def test_every_view_and_dialog(self):
        source = axe_source()  # the cluster's network has no way out
        cluster = self.enterContext(SampleCluster()).populate()
        ui = self.enterContext(WebUi(cluster[0]))
        load_axe(ui, source)
        faults = [fault for name, scene in SCENES.items() for fault in inspect(ui, name, *scene)]

        api = cluster.api
        text = HOSTILE + "w" * 30
        for path in ("instances/db", "networks/lan", "storage-pools/default"):
            api.done("PATCH", f"/1.0/{path}", {"description": text})
        api.done("PATCH", "/1.0/cluster/members/n4", {"failure_domain": text})
        api.done("POST", "/1.0/images/aliases/shop-v2", {"name": text})
        for path in ("instances", DB, "networks", "storage", "images", "timeline", "member/n4", "map?" + encoded("domain=" + text)):
            faults += inspect(ui, "hostile-" + path.split("/")[0].split("?")[0], path)
            self.assertIn(HOSTILE, ui.text())

        ui.go("")
        cluster[2].power_off()
        ui.wait_text("2 instances failed over", 90)
        for name in ("overview", "map", "timeline", "instances", "member", "storage"):
            faults += inspect(ui, "outage-" + name, *SCENES[name])
        cluster[1].power_off()
        cluster[3].power_off()
        ui.wait_text("No quorum", 60)
        for name in ("overview", "map", "timeline", "instances", "instance", "applications"):
            faults += inspect(ui, "no-quorum-" + name, *SCENES[name])
        self.assertEqual(faults, [])


if __name__ == "__main__":
    unittest.main()
