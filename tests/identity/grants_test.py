"""Tests roles, grants and the audit trail with client certificates."""
import json
import pathlib
import re
import unittest

from access_case import GRANTS, SECRET, AccessTest
from clients import encoded, make_certificate, raw_tls, trust, web_socket
from loopback import ROOT, wait_for

ROLES = ("none", "viewer", "user", "operator", "admin")
SERVER_SECRET = "canary-server"
# The method, the path, the role and the audience of each endpoint. keys_test.cpp compares the page with the code.
ENDPOINTS = re.findall(r"^\| ([A-Z]+) \| `([^`]+)` \| (\w+) \| (.*) \|$", pathlib.Path(ROOT, "docs/reference/api.md").read_text(), re.M)


def is_denied(answer):
    return answer.status == 403 and b"not authorized" in answer.body


class Roles(AccessTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.pairs = {}
        config = {"user.token": SECRET}
        cls.root("POST", "/1.0/instances/web/snapshots?project=shop", {"name": "web"})
        cls.root("POST", "/1.0/instances/web/backups?project=shop", {"name": "web"})
        cls.root("POST", "/1.0/instances/web/exec?project=shop", {"command": ["echo", SECRET], "record-output": True})
        for collection in ("profiles", "network-acls", "network-address-sets", "storage-pools/default/volumes/custom"):
            cls.root("POST", f"/1.0/{collection}?project=shop", {"name": "web", "config": config})
        cls.root("POST", "/1.0/network-zones?project=shop", {"name": "web", "config": {"peers.a.key": "Y2FuYXJ5", "peers.a.address": "192.0.2.1"}})
        cls.root("PATCH", "/1.0/cluster/members/n1", {"config": config})
        cls.root("PATCH", "/1.0", {"config": {"logging.x.target.password": SERVER_SECRET, "acme.provider.environment": f"KEY={SERVER_SECRET}"}})
        cls.token = cls.n1.unix().ask("POST", "/1.0/certificates", {"name": "new", "token": True}).metadata["metadata"]["secret"]

    def client(self, name, role=None, project="shop", **settings):
        if name not in self.pairs:
            self.pairs[name] = make_certificate(self.cluster.folder, name)
            self.assertEqual(trust(self.n1, name, self.pairs[name], **settings).status, 201)
        if role:
            self.grant(f"certificate:{name}", role, project)
        return self.n1.tls(*self.pairs[name], timeout=60)

    def test_every_endpoint_admits_exactly_the_documented_roles(self):
        self.assertGreater(len(ENDPOINTS), 290)
        wrong = []
        for role, scope in ((role, scope) for role in ROLES[1:] for scope in ("shop", "")):
            client = self.client("probe-" + scope, role, scope)
            for project, (method, path, needed, audience) in ((project, row) for project in ("shop", "other") for row in ENDPOINTS):
                is_root = (role, scope) == ("admin", "")
                in_scope = not scope or audience.startswith("every client") or (project == scope and audience.startswith("clients with access"))
                if audience.startswith(("anybody", "members", "the client that owns")):
                    expected = audience.startswith("anybody") or (is_root and not audience.startswith("members"))
                else:
                    expected = in_scope and ROLES.index(role) >= ROLES.index(needed)
                name = project if "named project" in audience else "nothing"
                answer = client.ask(method, re.sub(r"{[^}]*}", name, path) + f"?project={project}", None if method == "GET" else b"{")
                if is_denied(answer) == expected:
                    wrong.append((role, scope, project, method, path, answer.status))
        self.assertEqual(wrong, [])

    def test_the_table_gives_viewers_no_change_and_users_only_the_inside_of_instances(self):
        changes = {(needed, path) for method, path, needed, _ in ENDPOINTS if method != "GET" and needed in ROLES[:3]}
        self.assertEqual(changes, {("none", "/1.0/certificates"), ("none", "/internal/cluster/join"), ("none", "/internal/cluster/witness"),
                                   ("none", "/internal/cluster/check"),
                                   ("user", "/1.0/certificates/{fingerprint}"),
                                   *(("user", "/1.0/instances/{name}/" + part) for part in ("exec", "console", "files", "port-forward"))})

    def everything_readable_by(self, client):
        values = {"pool": "default", "type": "custom", "fingerprint": self.image, "file": "lxc.conf"}
        paths = [re.sub(r"{([^}]*)}", lambda part: values.get(part[1], "web"), path) for method, path, _, _ in ENDPOINTS if method == "GET"]
        return {path + query: client.get(path + query).body for path in (*paths, "/1.0/projects/shop") if path.startswith("/1.0")
                for query in ("?project=shop&recursion=2", "?all-projects=true&recursion=1")}

    def test_viewers_read_no_secret_and_operators_none_of_the_server(self):
        for role, scope in (("viewer", "shop"), ("viewer", ""), ("operator", "")):
            bodies = self.everything_readable_by(self.client("reader", role, scope))
            for secret in (SECRET, "Y2FuYXJ5", SERVER_SECRET, self.token):
                leaks = [path for path, body in bodies.items() if secret.encode() in body]
                self.assertEqual(bool(leaks), role == "operator" and secret in (SECRET, "Y2FuYXJ5"), (role, scope, secret, leaks))

    def test_roles_in_two_projects_stay_apart(self):
        self.client("mixed", "viewer", "other")
        client = self.client("mixed", "operator")
        listed = {one["project"]: one["config"] for one in client.get("/1.0/instances?all-projects=true&recursion=1").metadata}
        self.assertEqual((listed["shop"]["user.token"], listed["other"]["user.token"], listed["other"]["limits.processes"]), (SECRET, "(masked)", "500"))
        guess = encoded(f"config.user.token eq {SECRET}")
        self.assertEqual(client.get(f"/1.0/instances?all-projects=true&filter={guess}").metadata, ["/1.0/instances/web?project=shop"])
        self.assertEqual(client.get("/1.0/cluster/members/n1?project=shop").metadata["config"], {"user.token": "(masked)"})
        self.assertIn("Cannot store", client.ask("POST", "/1.0/profiles?project=shop", {"name": "copy", "config": {"user.a": "(masked)"}}).json["error"])
        self.assertNotIn("ETag", client.get("/1.0/instances/web?project=other").headers)
        self.assertTrue(is_denied(client.ask("POST", "/1.0/instances?project=shop", {
            "name": "stolen", "source": {"type": "copy", "source": "web", "project": "other"}})))
        client.done("POST", "/1.0/instances?project=shop&target=n1", {"name": "copy", "source": {"type": "copy", "source": "web"}})
        self.assertTrue(is_denied(client.ask("POST", "/1.0/instances/copy?project=shop", {"name": "copy", "migration": True, "project": "other"})))
        client.done("DELETE", "/1.0/instances/copy?project=shop")

    def test_a_viewer_receives_no_operations_and_no_log(self):
        self.client("listener", "viewer", "")
        events = web_socket(raw_tls(self.n1, *self.pairs["listener"]), "/1.0/events?all-projects=true")
        self.root("POST", "/1.0/instances/web/exec?project=shop", {"command": ["echo", SECRET]})
        self.root("POST", "/1.0/projects", {"name": "later"})
        while b"project-created" not in (text := events.read()[1]):
            self.assertEqual(json.loads(text)["type"], "lifecycle")
            self.assertNotIn(SECRET.encode(), text)

    def test_a_certificate_that_loses_its_last_role_does_not_become_an_admin(self):
        self.assertEqual(self.client("laptop").get("/1.0/certificates").status, 200)
        self.root("POST", "/1.0/projects", {"name": "brief"})
        self.muster("access", "grant", "user", "certificate:laptop", "--project", "brief")
        self.root("POST", "/1.0/projects/brief", {"name": "renamed"})
        self.assertEqual(self.client("laptop").get("/1.0/instances?project=renamed").status, 200)
        self.assertRegex(self.muster("access", "explain", "certificate:laptop"), r"Role user in project renamed:\n  may view.*\n  may use.*\n  may not")
        self.root("DELETE", "/1.0/projects/renamed")
        self.root("POST", "/1.0/projects", {"name": "renamed"})
        self.assertTrue(is_denied(self.client("laptop").get("/1.0/instances?project=renamed")))
        self.assertRegex(self.muster("access", "list"), r"\(laptop\) +none")
        self.muster("access", "reset", "certificate:laptop")
        self.assertEqual(self.client("laptop").get("/1.0/certificates").status, 200)

    def test_a_project_admin_manages_only_the_users_and_groups_of_that_project(self):
        client = self.client("lead", "admin")
        self.grant("group:foreign", "user", "other")
        for subject, project, status in (("group:team", "shop", 200), ("group:team", "other", 403), ("group:team", "", 403),
                                         ("certificate:lead", "shop", 403), ("team", "shop", 400), ("user:a\nb", "shop", 400)):
            self.assertEqual(client.ask("POST", GRANTS, {"subject": subject, "role": "user", "project": project}).status, status, (subject, project))
        self.assertEqual({row["project"] for row in client.get(GRANTS).metadata["grants"]}, {"shop"})
        for scope in ((), ("--project", "")):
            self.assertIn("--cluster", self.n1.muster("access", "grant", "admin", "group:team", *scope).stderr)

    def test_a_revocation_ends_consoles_commands_and_event_streams(self):
        self.client("leaver")
        pair = self.pairs["leaver"]
        self.check_revocation_ends_streams("certificate:leaver", lambda member: member.tls(*pair), lambda member: raw_tls(member, *pair))
        self.wait_for_actions("leaver", "instance-exec", "instance-console")

    def test_an_offered_migration_is_recorded_and_ends_with_the_role(self):
        client = self.client("mover", "operator")
        self.assertEqual(client.get(f"/1.0/images/{self.image}/export?project=shop").status, 200)
        offer = client.ask("POST", "/1.0/instances/web?project=shop", {"migration": True}).metadata
        self.assertEqual(self.n1.unix().get(f"/1.0/operations/{offer['id']}").metadata["status"], "Running")
        self.grant("certificate:mover", "user")
        wait_for(lambda: self.n1.unix().get(f"/1.0/operations/{offer['id']}").metadata["status"] == "Cancelled")
        self.assertEqual(web_socket(raw_tls(self.n2), f"/1.0/operations/{offer['id']}/websocket?secret={offer['metadata']['fs']}"), 404)
        self.wait_for_actions("mover", "instance-transfer-requested", "image-retrieved")

    def test_a_tenant_cannot_place_events_in_another_project(self):
        client = self.client("neighbour", "operator")
        offer = client.ask("POST", "/1.0/instances/web?project=shop", {"migration": True}).metadata
        client.done("DELETE", f"/1.0/operations/{offer['id']}?project=other")
        self.wait_for_actions("neighbour", "operation-cancelled")
        self.assertEqual(self.muster("history", "--user", "neighbour", "--project", "other"), "")

    def test_a_cluster_operator_reads_but_does_not_change_shared_networks(self):
        self.root("POST", "/1.0/networks?target=n1", {"name": "pending0", "type": "bridge"})
        client = self.client("noc", "operator", "")
        self.assertEqual(client.get("/1.0/networks/pending0/forwards").metadata, [])
        self.assertIn("role admin for the whole cluster", client.ask("POST", "/1.0/networks/pending0/forwards", {}).json["error"])

    def test_the_history_names_the_certificate_for_changes_commands_and_denials(self):
        client = self.client("carol", restricted=True, projects=["shop"])
        client.done("PATCH", "/1.0/instances/web?project=shop", {"description": "changed"})
        client.done("POST", "/1.0/instances/web/exec?project=shop", {"command": ["echo", SECRET]})
        self.assertEqual(client.ask("DELETE", "/1.0/instances/web?project=other").status, 403)
        self.wait_for_actions("carol", "request-denied")
        self.assertEqual([(event["action"], event.get("context")) for event in self.history("carol")], [
            ("instance-updated", None), ("instance-exec", {"program": "echo"}), ("request-denied", {"request": "DELETE /1.0/instances/web?project=other"})])
        wait_for(lambda: re.search(r'denied; by certificate \w{12} "carol" from', self.n2.log_text()))


if __name__ == "__main__":
    unittest.main()
