"""One id leads from the request to everything that was done for it, on every member."""
import json
import os
import re
import subprocess

from loopback import upload_image, wait_for
from on_three import OnThree, unittest


class Logs(OnThree):
    def lines(self, member, request):
        return [line for line in member.log_text().splitlines() if f"[{request}]" in line]

    def test_the_story_of_a_request(self):
        members = self.cluster.members[:3]
        for m in members:
            self.assertEqual(m.muster("log-level", "http=debug", "state=debug").returncode, 0)
        client = self.cluster[0].unix(60)
        image = self.image()
        made = client.ask("POST", "/1.0/instances?target=n2", {"name": "c1", "start": True, "source": {"type": "image", "fingerprint": image}})
        request = made.headers["X-Muster-Request"]
        self.assertEqual(client.get(made.json["operation"] + "/wait?timeout=60").metadata["status"], "Success")
        wait_for(lambda: any(re.search(r" state: .* entry \d+ instance-started", line) for line in self.lines(self.cluster[2], request)))
        for m in members:
            self.assertTrue(any(re.search(r" state: .* entry \d+ instance-created", line) for line in self.lines(m, request)), m.name)
        for m in members[:2]:
            self.assertTrue(any(" http: " in line and "POST /1.0/instances for" in line for line in self.lines(m, request)), m.name)
        done = [line.split("] ", 1)[1] for line in self.lines(self.cluster[1], request) if " instances: " in line]
        self.assertEqual([re.sub(r"^\S+: ", "", line) for line in done], ["create is done", "start is done"])

    def test_levels_are_set_while_it_runs(self):
        m = self.cluster[1]
        asked = lambda: m.log_text().count("GET /1.0/profiles ")
        m.muster("log-level", "http=info")
        before = asked()
        m.unix().get("/1.0/profiles")
        self.assertIn("http       debug\n", m.muster("log-level", "http=debug").stdout)
        m.unix().get("/1.0/profiles")
        wait_for(lambda: asked() == before + 1)
        self.assertIn("http       info\n", m.muster("log-level", "http=info").stdout)
        for wrong, why in (("htp=debug", 'there is no log part "htp"'), ("http=loud", "the level of http must be"), ("http", "is not PART=LEVEL")):
            run = m.muster("log-level", wrong)
            self.assertEqual(run.returncode, 1)
            self.assertIn(why, run.stderr)

    def test_error_that_the_helper_ignores_is_logged_with_its_reason(self):
        m = self.cluster[0]
        client = m.unix(60)
        source = os.path.join(self.cluster.folder, "without-quotas")
        os.mkdir(source)
        subprocess.run(["mount", "-t", "tmpfs", "-o", "mode=711", "tmpfs", source], check=True)
        self.addCleanup(subprocess.run, ["umount", "--lazy", source], check=True)
        for member in client.get("/1.0/cluster/members?recursion=1").metadata:
            config = {"source": source} if member["server_name"] == "n1" else {}
            client.done("POST", f"/1.0/storage-pools?target={member['server_name']}", {"name": "plain", "driver": "dir", "config": config})
        client.done("POST", "/1.0/storage-pools", {"name": "plain", "driver": "dir"})
        self.assertEqual(m.muster("log-level", "server=debug").returncode, 0)
        client.done("POST", "/1.0/instances?target=n1", {
            "name": "sized", "start": True, "source": {"type": "image", "fingerprint": self.image()},
            "devices": {"root": {"type": "disk", "path": "/", "pool": "plain", "size": "1GiB"}}})
        self.addCleanup(client.done, "PUT", "/1.0/instances/sized/state", {"action": "stop", "force": True})
        wait_for(lambda: re.search("muster-box start: Ignoring an error, because a warning reports a size .*has no quota", m.log_text()))

    def image(self):
        client = self.cluster[0].unix(60)
        images = client.get("/1.0/images?recursion=1").metadata
        return images[0]["fingerprint"] if images else upload_image(client, self.cluster.folder)

    def test_structured_lines(self):
        m = self.cluster.add("n4")
        m.kill()
        before = len(m.log_text())
        m.start("--log-format", "json", "--log-level", "debug").wait_ready()
        request = m.unix().get("/1.0/profiles").headers["X-Muster-Request"]
        lines = lambda: [json.loads(line) for line in m.log_text()[before:].splitlines()]
        found = wait_for(lambda: [line for line in lines() if line.get("request") == request])
        self.assertEqual((found[0]["part"], found[0]["level"], sorted(found[0])),
                         ("http", "debug", ["level", "message", "part", "request", "time"]))


if __name__ == "__main__":
    unittest.main()
