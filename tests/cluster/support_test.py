"""`muster support`: one file that helps, and gives nothing away."""
import base64
import json
import os
import tarfile
import unittest

from loopback import Cluster, upload_image


def content(path):
    with open(path) as f:
        return f.read()


def key_lines(data_dir):
    """The lines of every private key of a member."""
    for at, _, names in os.walk(data_dir):
        for name in names:
            if name.endswith(".key"):
                yield from (line for line in content(os.path.join(at, name)).splitlines() if len(line) > 30 and "-----" not in line)


class Support(unittest.TestCase):
    def unpack(self, path):
        with tarfile.open(path) as all_files:
            return {os.path.basename(m.name): all_files.extractfile(m).read().decode() for m in all_files}

    def test_it_helps_and_has_no_secrets(self):
        with Cluster(2) as c:
            client = c[0].unix(60)
            secrets = {name: f"S3cret-{name}-value" for name in ("user", "environment", "password", "profile", "project", "group", "init", "exec", "argument")}
            client.done("PATCH", "/1.0", {"config": {"user.a": secrets["user"], "core.proxy_http": f"http://me:{secrets['password']}@proxy.example:3128"}})
            client.done("POST", "/1.0/profiles", {"name": "p", "config": {"user.b": secrets["profile"], "cloud-init.user-data": secrets["init"]}})
            client.done("POST", "/1.0/projects", {"name": "q", "config": {"user.c": secrets["project"]}})
            client.done("POST", "/1.0/cluster/groups", {"name": "g", "config": {"user.d": secrets["group"]}})
            image = upload_image(client, c.folder)
            made = client.ask("POST", "/1.0/instances?target=n1", {
                "name": "c1", "start": True, "config": {"environment.E": secrets["environment"]}, "source": {"type": "image", "fingerprint": image}})
            client.get(made.json["operation"] + "/wait?timeout=60")
            running = client.ask("POST", "/1.0/instances/c1/exec", {"command": ["sleep", "1000", secrets["argument"]], "environment": {"X": secrets["exec"]}})
            token = c[0].muster("token", "n9").stdout.strip()
            secrets["token"] = json.loads(base64.b64decode(token))["secret"]
            secrets.update({f"key {i}": line for i, line in enumerate(key_lines(c[0].dir))})
            self.assertGreater(len(secrets), 12)
            path = os.path.join(c.folder, "help.tar.gz")
            run = c[0].muster("support", path)
            client.ask("DELETE", running.json["operation"])
            self.assertEqual(run.returncode, 0, run.stderr)
            files = self.unpack(path)
            for name, text in files.items():
                self.assertNotIn("not told", text, name)
                for what, secret in secrets.items():
                    self.assertNotIn(secret, text, f"{what} is in {name}")
            self.assertIn("http://(masked)@proxy.example:3128", files["server.json"])
            self.assertIn('"user.b":"(masked)"', files["profiles.json"])
            self.assertEqual(json.loads(files["status.json"])["quorum"]["voters"], 1)
            self.assertEqual([m["server_name"] for m in json.loads(files["members.json"])], ["n1", "n2"])
            self.assertIn("Executing command", files["operations.json"])
            self.assertIn("member n1 serves", files["log.txt"])
            self.assertIn("muster_log_term", files["metrics.txt"])
            self.assertIn(os.uname().release, files["system.txt"])
            self.assertIn("/proc proc", files["mounts.txt"])
            self.assertEqual(os.stat(path).st_mode & 0o777, 0o600)
            again = c[0].muster("support", path)
            self.assertEqual(again.returncode, 1)
            self.assertIn("already exists", again.stderr)

    def test_a_member_that_does_not_run_is_of_help_too(self):
        with Cluster(1) as c:
            c[0].kill()
            path = os.path.join(c.folder, "help.tar.gz")
            self.assertEqual(c[0].muster("support", path).returncode, 0)
            files = self.unpack(path)
            self.assertIn("not told: Failed to connect to musterd", files["status.json"])
            self.assertIn("bytes free", files["system.txt"])


if __name__ == "__main__":
    unittest.main()
