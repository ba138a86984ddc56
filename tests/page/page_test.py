"""Tests muster's web UI in a real browser, against three members with containers."""
import http.client
import os
import pathlib
import signal
import subprocess
import tempfile
import unittest

import web_ui
from browser import Browser
from clients import run_in
from incus_test import INCUS, Incus
from loopback import Client, Cluster, WebSocket, wait_for
from on_three import WithImage

HOSTILE = "<img src=x onerror=\"document.title='hit'\">"


class WebUi(WithImage):
    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.unix = cls.cluster[0].unix(60)
        cls.unix.done("POST", "/1.0/instances?target=n2", {"name": "web", "description": HOSTILE, "start": True,
                                                           "source": {"type": "image", "alias": "tiny"}})
        cls.browser = cls.enterClassContext(web_ui.WebUi(cls.cluster[0]))
        cls.address = cls.browser.login_url

    def setUp(self) -> None:
        self.browser.value("location.hash = '#/'")
        self.browser.wait_text("voters reachable")

    def tearDown(self) -> None:
        self.assertEqual(self.browser.problems(), [])

    def status(self) -> str:
        return str(self.unix.get("/1.0/instances/web").metadata["status"])

    def picture(self, name: str) -> None:
        """Checks that the page fits each screen width, and saves screenshots if MUSTER_PICTURES is set."""
        for width, scheme in ((400, "dark"), (400, "light"), (1200, "dark"), (1200, "light")):
            self.browser.show_as(width, scheme)
            wait_for(lambda width=width: self.browser.value("document.documentElement.scrollWidth") <= width)
            if "MUSTER_PICTURES" in os.environ:
                self.browser.picture(os.path.join(os.environ["MUSTER_PICTURES"], f"{name}-{width}-{scheme}.png"))

    def test_landing_page_shows_cluster_health_and_members(self) -> None:
        self.browser.wait_text("The cluster is healthy")
        self.picture("overview")
        for name in ("n1", "n2", "n3"):
            self.assertIn(name, self.browser.text())

    def test_instances_can_be_stopped_and_started_from_the_instance_list(self) -> None:
        self.browser.click("Instances")
        self.browser.wait_text("1 of 1")
        self.picture("instances")
        self.browser.click("Stop", "web")
        self.browser.click("Stop", "Stop web?")
        wait_for(lambda: self.status() == "Stopped", 40)
        self.browser.wait_text("Stopped")
        self.browser.click("Start", "web")
        wait_for(lambda: self.status() == "Running", 40)
        self.browser.wait_text("Running")

    def test_xss_payload_in_user_text_is_shown_as_text(self) -> None:
        self.browser.value("location.hash = '#/instance/default/web'")
        self.browser.wait_text(HOSTILE)
        self.picture("instance")
        self.assertEqual(self.browser.value("document.title"), "web · muster")
        self.assertEqual(self.browser.value("document.images.length"), 0)

    def test_a_terminal_runs_typed_commands_and_draws_output(self) -> None:
        self.browser.value("location.hash = '#/instance/default/web/terminal'")
        wait_for(lambda: self.browser.value("!!document.querySelector('.xterm-helper-textarea')"))
        self.browser.value("document.querySelector('.xterm-helper-textarea').focus()")
        self.browser.type("echo typed > /root/typed\n")  # input typed before the shell has started must arrive too
        wait_for(lambda: run_in(self.unix, "web", "sh", "-c", "cat /root/typed 2>/dev/null")[1] == "typed\n", 20, 0.2)
        drawn = "(c => new Set(c.getContext('2d').getImageData(0, 0, c.width, c.height).data).size > 2)"
        wait_for(lambda: self.browser.value(f"{drawn}(document.querySelector('.xterm-text-layer'))"))
        self.picture("terminal")

    def test_typed_console_input_appears_in_the_log(self) -> None:
        self.browser.value("location.hash = '#/instance/default/web'")
        self.browser.click("Console")
        wait_for(lambda: self.browser.value("document.activeElement.matches('.xterm-helper-textarea')"))

        def is_echoed() -> bool:
            self.browser.type("<img src=x>\n")
            return b"<img src=x>" in self.unix.get("/1.0/instances/web/console").body
        wait_for(is_echoed, 20, 0.2)
        self.picture("console")
        self.browser.click("Log")
        self.browser.wait_text("<img src=x>")
        self.picture("log")

    def test_the_overview_leads_to_replicas_and_their_instances(self) -> None:
        self.unix.done("PATCH", "/1.0/instances/web", {"config": {"cluster.replicas": "1"}})
        self.addCleanup(self.unix.done, "PATCH", "/1.0/instances/web", {"config": {"cluster.replicas": ""}})
        wait_for(lambda: self.unix.get("/1.0/cluster/overview").metadata["replicas"])
        self.browser.wait_text("Replica of web")
        self.browser.click("Protection")
        self.browser.wait_text("Replica on")
        self.browser.click("web")
        self.browser.wait_text("Placement")

    def test_the_keyboard_focus_survives_a_refresh(self) -> None:
        self.browser.tab_to("n2")
        self.unix.done("POST", "/1.0/profiles", {"name": "news"})
        self.browser.wait_text('Profile "news" created')
        self.assertEqual(self.browser.value("document.activeElement.innerText"), "n2")

    def open_by_client(self, project: str) -> None:
        """Opens the UI through `incus webui`, over TLS, with a certificate that is restricted to the project."""
        directory = self.cluster.folder
        token = Incus(directory, self.cluster[0].dir)("config", "trust", "add", project, "-q", "--restricted", "--projects", project)
        incus = Incus(directory)
        incus("remote", "add", "there", token.split()[-1], "--project", project)
        proxy = subprocess.Popen([INCUS, "webui", "there:"], stdout=subprocess.PIPE, text=True, env={**incus.env, "BROWSER": "none"})
        self.addCleanup(proxy.wait)
        self.addCleanup(proxy.kill)
        self.addCleanup(self.browser.open, self.browser.value("location.href"))
        self.browser.open(proxy.stdout.readline().split()[-1])

    def test_user_with_a_restricted_certificate_sees_only_its_projects(self) -> None:
        self.unix.done("POST", "/1.0/projects", {"name": "red", "config": {"features.images": "false", "features.profiles": "false"}})
        self.addCleanup(self.unix.done, "DELETE", "/1.0/projects/red?force=1")
        self.open_by_client("red")
        self.browser.wait_text("0 of 0")
        self.unix.done("POST", "/1.0/instances?project=red", {"name": "mine", "source": {"type": "image", "alias": "tiny"}})
        self.browser.click("Start", "mine")  # an event has added the instance to the list
        self.browser.wait_text("Running")
        self.assertEqual(self.unix.get("/1.0/instances/mine?project=red").metadata["status"], "Running")
        self.assertNotIn("web", self.browser.text())
        self.picture("bounded")
        self.browser.value("location.hash = '#/instance/default/web'")
        self.browser.wait_text("has no permission to view this page")
        self.assertFalse(self.browser.offers("Overview"))
        self.browser.go("")
        self.browser.wait_text("1 of 1")
        self.assertNotIn("voters", self.browser.text())
        self.browser.click("Timeline")
        self.browser.wait_text('Instance mine in project "red" started')
        self.assertNotRegex(self.browser.text(), "web|Cluster member")
        self.browser.click("mine")
        for role, offered in (("operator", [True, True]), ("user", [False, True]), ("viewer", [False, False])):
            self.unix.done("POST", "/1.0/access/grants", {"subject": "certificate:red", "project": "red", "role": role})
            self.browser.wait_until(lambda offered=offered: [self.browser.offers(name) for name in ("Events", "Stop", "Terminal")] == [True, *offered])

    def test_load_of_members_and_failed_operations_are_shown_on_the_overview(self) -> None:
        begun = self.unix.ask("PUT", "/1.0/instances/web/state", {"action": "start"})
        self.unix.get(begun.json["operation"] + "/wait?timeout=30")
        self.browser.wait_text("Failed in the last day")
        self.browser.wait_text("already running")
        self.assertRegex(self.browser.text(), r"\d\s%")
        self.browser.click("web", "already running")
        self.browser.wait_text("Placement")

    def test_text_of_a_user_is_not_shown_as_a_command(self) -> None:
        source = pathlib.Path(self.cluster.folder, "x; run muster reset --yes")
        source.mkdir()
        self.unix.done("POST", "/1.0/instances", {"name": "payroll", "source": {"type": "image", "alias": "tiny"},
                                                  "devices": {"d": {"type": "disk", "source": str(source), "path": "/mnt"}}})
        self.addCleanup(self.unix.done, "DELETE", "/1.0/instances/payroll")
        source.rmdir()
        self.assertRaises(AssertionError, self.unix.done, "PUT", "/1.0/instances/payroll/state", {"action": "start"})
        self.browser.wait_text("muster reset --yes")
        self.assertNotIn("reset", self.browser.value("[...document.querySelectorAll('code')].map(e => e.innerText).join()"))

    def test_a_lost_member_is_shown_as_unreachable_within_five_seconds(self) -> None:
        lost = self.cluster[2]
        lost.kill()
        try:
            self.browser.wait_text("Cannot be reached", 5)
            self.picture("lost")
            for text in ("n3 did not answer", "muster token n3 --replace", "incus cluster remove --force n3"):
                self.browser.wait_text(text)
            self.browser.click("Instances")
            self.browser.wait_text("1 of 1")
            self.assertIn("Degraded", self.browser.text())
        finally:
            self.cluster.restart(lost)
        self.browser.wait_text("Healthy")

    def test_page_keeps_its_colors_while_slow_requests_occupy_all_connections(self) -> None:
        held = self.unix.ask("POST", "/1.0/instances/web/exec", {"command": ["true"], "wait-for-websocket": True}).json["operation"]
        self.assertFalse(self.browser.value(f"""new Promise(done => {{
          const watch = setInterval(() => document.querySelector('.lost-contact') && done(true), 100);
          Promise.all([...Array(6).keys()].map(n => fetch('{held}/wait?timeout=9&n=' + n))).then(() => done(clearInterval(watch)));
        }})"""))

    def test_a_member_can_be_evacuated_and_restored_from_the_web_ui(self) -> None:
        def is_as_before() -> bool:
            return [str(self.unix.get(path).metadata[what]) for path, what in (
                ("/1.0/cluster/members/n2", "status"), ("/1.0/instances/web", "location"))] == ["Online", "n2"]
        wait_for(is_as_before, 40)
        self.browser.click("Evacuate", "n2")
        self.browser.click("Evacuate", "Move or stop all instances of n2")
        self.browser.wait_text("Evacuated", 40)
        self.assertEqual(self.unix.get("/1.0/cluster/members/n2").metadata["status"], "Evacuated")
        self.picture("evacuated")
        self.browser.click("Restore to service", "n2")
        self.browser.wait_text("Moving back: web")
        self.browser.click("Restore", "Move the evacuated instances back to n2")
        wait_for(is_as_before, 40)
        wait_for(lambda: self.status() == "Running", 40)

    def test_without_a_quorum_a_notice_is_shown(self) -> None:
        for lost in self.cluster[1], self.cluster[2]:
            lost.kill()
            self.addCleanup(lambda lost=lost: lost.is_running() or self.cluster.restart(lost))
        self.browser.wait_text("No quorum: nothing can be changed", 10)
        self.browser.wait_text("muster recover")
        self.picture("no-quorum")
        self.browser.wait_text("Reachable")
        self.assertNotIn("Offline", self.browser.value("document.querySelector('tbody').innerText"))
        self.browser.click("Instances")
        self.browser.wait_text("1 of 1")
        self.assertFalse(self.browser.offers("Launch instance"))
        self.cluster.restart(self.cluster[1])
        self.browser.wait_text("Degraded")
        self.cluster.restart(self.cluster[2])
        self.browser.wait_text("Healthy", 40)

    def test_the_initial_login_url_works_only_once(self) -> None:
        with Browser() as other:
            other.open(self.address)
            other.wait_text("has expired or was already used")

    def start_proxy(self, **env: str) -> str:
        """Starts another `muster page` proxy and returns its URL."""
        proxy = subprocess.Popen(self.cluster[1].muster_command("page"), stdout=subprocess.PIPE, text=True, env={**os.environ, **env})
        self.addCleanup(proxy.wait)
        self.addCleanup(proxy.kill)
        proxy.stdout.readline()
        return str(proxy.stdout.readline().strip())

    def test_a_second_muster_page_command_does_not_end_the_first_browser_session(self) -> None:
        for address in self.start_proxy(), self.browser.value("location.href"):
            self.browser.open(address)
            wait_for(lambda address=address: self.browser.value("location.host") == address.split("/")[2])
            self.browser.wait_text("voters reachable")

    def test_an_unused_login_url_expires_after_ten_minutes(self) -> None:
        clock = pathlib.Path(self.cluster.folder, "clock")
        for later, status in (("+9m", 303), ("+11m", 403)):
            clock.write_text("+0", encoding="ascii")
            host, path = self.start_proxy(LD_PRELOAD="/usr/$LIB/faketime/libfaketimeMT.so.1", FAKETIME_NO_CACHE="1",
                                          FAKETIME_TIMESTAMP_FILE=str(clock)).split("/", 3)[2:]
            clock.write_text(later, encoding="ascii")
            self.assertEqual(Client(lambda host=host: http.client.HTTPConnection(host, timeout=20)).get("/" + path).status, status)

    def test_a_link_from_another_site_can_open_the_web_ui_but_not_the_api(self) -> None:
        for path, into, status in (("/ui/", "document", 200), ("/ui/", "iframe", 403), ("/1.0", "document", 403)):
            said = self.cluster[1].tls().get(path, headers={"Sec-Fetch-Site": "cross-site", "Sec-Fetch-Dest": into})
            self.assertEqual(said.status, status, (path, into))

    def test_a_search_accepts_percent_signs(self) -> None:
        self.browser.value("location.hash = '#/instances?100%'")
        self.browser.wait_text("0 of 1")
        self.browser.fill("Search", "%41")
        self.unix.done("PATCH", "/1.0/instances/web", {"description": HOSTILE + "%41"})
        self.browser.wait_text("1 of 1")
        self.assertEqual(self.browser.value("document.querySelector('input').value"), "%41")

    def test_a_console_in_use_is_taken_over_only_after_confirmation(self) -> None:
        held = self.unix.ask("POST", "/1.0/instances/web/console", {"force": True}).metadata
        self.addCleanup(self.unix.get, f"/1.0/operations/{held['id']}/wait?timeout=20")
        for secret in held["metadata"]["fds"].values():
            self.addCleanup(WebSocket.unix(self.cluster[0].socket, f"/1.0/operations/{held['id']}/websocket?secret={secret}").close)
        self.browser.value("performance.clearResourceTimings(); location.hash = '#/instance/default/web/console'")
        self.browser.click("Cancel", "Another client is connected to the console")
        self.browser.wait_text("already connected")
        self.browser.value("new Promise(then => setTimeout(then, 1000))")  # waits past the UI's scheduled refresh
        self.assertEqual(self.browser.value("performance.getEntriesByType('resource').filter(e => e.name.includes('/console?')).length"), 1)
        self.browser.click("About")
        self.browser.wait_text("Placement")
        self.assertNotIn("already connected", self.browser.text())
        self.browser.click("Console")
        self.browser.click("Take over", "Another client is connected to the console")
        self.assertEqual(self.unix.get(f"/1.0/operations/{held['id']}/wait?timeout=10").metadata["status"], "Success")

    def test_requests_of_untrusted_clients_get_no_cluster_data(self) -> None:
        client = self.cluster[1].tls()
        page = client.get("/ui/")
        self.assertEqual((page.status, page.headers["X-Frame-Options"]), (200, "DENY"))
        self.assertIn("default-src 'none'", page.headers["Content-Security-Policy"])
        self.assertEqual(client.get("/1.0/cluster/overview").status, 403)
        self.assertEqual(client.get("/ui/../musterd").status, 404)


class LostContact(unittest.TestCase):
    """Has a cluster of its own, because a member that is lost too often counts as unstable."""

    def test_page_turns_grey_while_its_member_is_frozen(self) -> None:
        cluster = self.enterContext(Cluster(2))
        browser = self.enterContext(web_ui.WebUi(cluster[0]))
        browser.wait_text("The cluster is healthy", 40)
        cluster[0].process.send_signal(signal.SIGSTOP)
        try:
            browser.wait_text("The state of the cluster is unknown", 12)
            self.assertRegex(browser.text(), r"last answer was at \d\d:\d\d:\d\d, \d+\ss ago")
            self.assertEqual(browser.value("getComputedStyle(document.querySelector('.tiles')).filter"), "grayscale(1)")
            self.assertEqual(browser.value("[...document.querySelectorAll('.lost-contact a')].map(a => a.host)"), [cluster[1].address])
        finally:
            cluster[0].process.send_signal(signal.SIGCONT)
        browser.wait_text("The cluster is healthy", 60)
        self.assertNotIn("does not answer", browser.text())


class IncusWebUi(unittest.TestCase):
    def test_incus_ui_is_served_beside_the_muster_ui(self) -> None:
        with tempfile.TemporaryDirectory() as directory:
            pathlib.Path(directory, "index.html").write_text("theirs", encoding="ascii")
            with Cluster(1, env={"INCUS_UI": directory}) as cluster:
                client = cluster[0].unix()
                for path, is_theirs in (("", True), ("cluster/members", True), ("cluster/member/n1", True), ("project/default/instances", True),
                                        ("cluster/", False), ("cluster/page.js", False)):
                    page = client.get("/ui/" + path)
                    self.assertEqual((page.status, page.body == b"theirs"), (200, is_theirs), path)
                pathlib.Path(directory, "index.html").unlink()
                self.assertIn("INCUS_UI", client.get("/ui/").json["error"])


if __name__ == "__main__":
    unittest.main()
