"""`muster status`: one screen and one exit code, alike on every member."""
import json
import os
import re
import subprocess
import unittest

from loopback import ROOT, Cluster, upload_image, wait_for

WELL, DEGRADED, NO_QUORUM, NOT_ASKED = range(4)


def code(m):
    return m.muster("status").returncode


def seen_by(m):
    run = m.muster("status", "--json")
    return run.returncode, json.loads(run.stdout)


def fields(value, at=""):
    """Dotted names of everything in an object; of lists, what their objects have."""
    if isinstance(value, list):
        return set().union(*(fields(v, at) for v in value)) if value else {at}
    if not isinstance(value, dict):
        return {at}
    return set().union(*(fields(v, f"{at}.{k}".lstrip(".")) for k, v in value.items()))


class Status(unittest.TestCase):
    def test_well_degraded_and_no_quorum(self):
        with Cluster(3) as c:
            c.wait_voters(3)
            for m in c.members:
                wait_for(lambda m=m: code(m) == WELL)
            screen = c[1].muster("status").stdout
            self.assertIn("2 of 3 voters needed, 3 reachable: 1 more may fail", screen)
            leader = c.leader()
            self.assertRegex(screen, rf"(?m)^  {leader.name} +leader +Online +- +- ")
            lost = next(m for m in c.members if m is not leader)
            lost.kill()
            rest = [m for m in c.members if m is not lost]
            for m in rest:
                wait_for(lambda m=m: code(m) == DEGRADED)
                how, seen = seen_by(m)
                self.assertEqual((how, seen["state"], seen["quorum"]["may_fail"], seen["seen_by"]),
                                 (DEGRADED, "degraded", 0, c.leader(rest).name))
                self.assertIn(f"{lost.name}: cannot be reached", seen["reasons"])
            self.assertEqual(code(lost), NOT_ASKED)
            self.assertRegex(rest[0].muster("status").stdout, rf"(?m)^  {lost.name} +\S+ +unreachable ")
            last = rest[1]
            rest[0].kill()
            wait_for(lambda: code(last) == NO_QUORUM)
            screen = last.muster("status").stdout
            self.assertIn("state    no quorum", screen)
            self.assertIn("2 of 3 voters needed, 1 reachable: writes are refused", screen)
            for m in (lost, rest[0]):
                c.restart(m)
            for m in c.members:
                wait_for(lambda m=m: code(m) == WELL, 40)

    def test_one_server(self):
        with Cluster(1) as c:
            self.assertEqual(code(c[0]), WELL)
            self.assertIn("none may fail", c[0].muster("status").stdout)

    def test_the_object_is_as_documented(self):
        with Cluster(2) as c:
            client = c[0].unix(60)
            image = upload_image(client, c.folder)
            made = client.ask("POST", "/1.0/instances?target=n2", {"name": "c1", "start": True, "source": {"type": "image", "fingerprint": image}})
            client.done("GET", made.json["operation"] + "/wait?timeout=60")
            self.pool_that_cannot_be_made(client)
            running = client.ask("POST", "/1.0/instances/c1/exec", {"command": ["sleep", "1000"]})
            wait_for(lambda: all(member["cpu"] for member in seen_by(c[0])[1]["members"]))  # a CPU rate needs two readings
            how, seen = seen_by(c[0])
            self.assertEqual(how, DEGRADED)

            self.assertEqual([(o["member"], o["description"]) for o in seen["operations"]], [("n2", "Executing command")])
            client.ask("DELETE", running.json["operation"])
            counts = {m["name"]: (m["instances"], m["instances_running"], m["warnings"]) for m in seen["members"]}
            self.assertEqual(counts, {"n1": (0, 0, 0), "n2": (1, 1, 1)})
            self.assertEqual([w["type"] for w in seen["warnings"]], ["Storage pool unavailable"])
            with open(os.path.join(ROOT, "docs/reference/api.md")) as f:
                listed = set(re.findall(r"^\| `([a-z_.]+)` \|", f.read(), re.M))
            found = {"warnings" if name.startswith("warnings.") else name for name in fields(seen)}
            elsewhere = ("failover", "failures", "image_copies", "replicas", "vaults", "uplinks", "bgp", "drills")  # there are none here
            self.assertEqual({n for n in found if not n.startswith(elsewhere)}, {n for n in listed if not n.startswith(elsewhere)})
            client.done("PUT", "/1.0/warnings/" + seen["warnings"][0]["uuid"], {"status": "acknowledged"})
            wait_for(lambda: code(c[1]) == WELL)

    def pool_that_cannot_be_made(self, client):
        for name, source in (("n1", ""), ("n2", "/no/such")):
            client.done("POST", f"/1.0/storage-pools?target={name}",
                        {"name": "p", "driver": "dir", "config": {"source": source} if source else {}})
        self.assertEqual(client.ask("POST", "/1.0/storage-pools", {"name": "p", "driver": "dir"}).status, 500)

    def test_watching(self):
        with Cluster(1) as c:
            run = subprocess.Popen(c[0].muster_command("status", "--watch", "--json"), stdout=subprocess.PIPE, text=True)
            try:
                self.assertEqual([json.loads(run.stdout.readline())["state"] for _ in range(3)], ["well"] * 3)
            finally:
                run.kill()
                run.communicate()


if __name__ == "__main__":
    unittest.main()
