"""Tests PKI mode, the routes of client classes and authorization scriptlets."""
import re
import shutil
import subprocess
from pathlib import Path

from access_case import SECRET, AccessTest
from clients import make_certificate, raw_tls, trust, web_socket

WEB = "/1.0/instances/web"
RULES = """
ALLOWED = {"project:shop": ["can_view", "can_create_instances"], "instance:shop/web": ["can_view", "can_exec", "can_edit"]}
def authorize(details, object, entitlement):
  return entitlement in ALLOWED.get(object, [])
def get_instance_access(project_name, instance_name):
  return [project_name + " " + instance_name]
"""


class Authorization(AccessTest):
    def tearDown(self):
        self.configure(dict.fromkeys((key for key in self.root("GET", "/1.0")["config"] if key.startswith(("authorization.", "core.trust"))), ""))

    def configure(self, config):
        self.root("PATCH", "/1.0", {"config": config})

    def trusted(self, name, **settings):
        pair = make_certificate(self.cluster.folder, name)
        self.assertEqual(trust(self.n1, name, pair, **settings).status, 201)
        return pair

    def snapshot_status(self, pair, name):
        """Takes a snapshot through the member that does not run the container."""
        client = self.n1.tls(*pair)
        begun = client.ask("POST", f"{WEB}/snapshots?project=other", {"name": name})
        return client.get(f"/1.0/operations/{begun.metadata['id']}/wait").metadata["status_code"] if begun.status == 202 else begun.status

    def assert_ends(self, stream):
        with self.assertRaises((EOFError, ConnectionError)):
            for _ in range(100):
                stream.read_any()

    def test_routes_replace_the_rights_of_a_class_and_end_its_streams(self):
        admin, tenant = self.trusted("admin"), self.trusted("tenant", restricted=True, projects=["shop"])
        self.assertEqual(self.snapshot_status(tenant, "routed"), 403)
        stream = web_socket(raw_tls(self.n2, *admin), "/1.0/events")
        self.configure({"authorization.client.default": "deny", "authorization.client.tls-restricted": "allow"})
        self.assert_ends(stream)
        self.assertEqual([self.snapshot_status(pair, "routed") for pair in (admin, tenant)], [403, 200])
        self.assertEqual(self.n1.tls(*admin).get("/1.0?target=n2").metadata["config"], {})
        self.configure({"authorization.client.tls-restricted": "tls"})
        self.assertEqual([self.n2.tls(*tenant).get(f"{WEB}?project={project}").status for project in ("shop", "other")], [200, 403])
        for route, reason in (("tls", "not one of"), ("openfga", "muster access"), ("scriptlet", "authorization.scriptlet must be set")):
            self.assertRaisesRegex(AssertionError, reason, self.configure, {"authorization.client.oidc": route})

    def test_a_scriptlet_decides_for_each_object_on_every_member(self):
        pair = self.trusted("scripted")
        self.root("POST", "/1.0/instances?project=shop", {"name": "hidden", "source": {"type": "none"}})
        self.configure({"authorization.scriptlet": RULES, "authorization.client.tls": "scriptlet"})
        for member in self.cluster.members:
            client = member.tls(*pair, timeout=60)
            self.assertEqual(client.get("/1.0/instances?project=shop").metadata, [f"{WEB}?project=shop"])
            self.assertEqual([(one["project"], one["name"]) for one in client.get("/1.0/instances?all-projects=true&recursion=2").metadata], [("shop", "web")])
            self.assertEqual(client.get("/1.0/projects").metadata, ["/1.0/projects/shop"])
            self.assertEqual(client.done("POST", f"{WEB}/exec?project=shop", {"command": ["true"]})["metadata"]["return"], 0)
            client.done("POST", "/1.0/instances?project=shop&target=n1", {"name": f"copy-{member.name}", "source": {"type": "copy", "source": "web"}})
            for method, path, body in (
                    ("GET", "/1.0/instances/hidden", None), ("PUT", f"{WEB}/state", {"action": "stop"}), ("GET", f"{WEB}/files", None),
                    ("PUT", "/1.0/instances", {"state": {"action": "stop"}}), ("PATCH", "/1.0", {}), ("GET", "/1.0/vaults", None),
                    ("POST", WEB, {"migration": True, "project": "other"}),
                    ("POST", "/1.0/instances", {"name": "a", "source": {"type": "copy", "source": "web", "project": "other"}}),
                    ("POST", "/1.0/instances", {"name": "hidden", "source": {"type": "copy", "source": "web", "refresh": True}}),
                    ("POST", "/1.0/certificates", {"name": "a", "token": True})):
                self.assertEqual(client.ask(method, f"{path}?project=shop", body).status, 403, (method, path, body))
            self.assertRaisesRegex(AssertionError, "unrestricted", client.done, "PATCH", f"{WEB}?project=shop", {"config": {"raw.lxc": "lxc.cap.drop=chown"}})
            for collection in ("instances", "containers", "profiles", "storage-pools/default/volumes"):
                self.assertEqual(client.get(f"/1.0/{collection}?project=other&recursion=1").metadata, [], collection)
            self.assertEqual(web_socket(raw_tls(member, *pair), "/1.0/events?project=shop"), 403)
        self.assertIn({"identifier": "shop web", "role": "unknown", "provider": "scriptlet"}, self.root("GET", f"{WEB}/access?project=shop"))

    def test_metrics_contain_only_the_instances_and_projects_that_the_scriptlet_shows(self):
        pairs = (self.trusted("viewer"), self.trusted("scraper", type="metrics"))
        for visible, expected in ((["instance:shop/web"], {("web", "shop")}), (["project:other"], {("", "other")}), ([], set())):
            rules = ("def authorize(details, object, entitlement):\n"
                     f"  return entitlement == 'can_view_metrics' or (entitlement == 'can_view' and object in {visible})")
            self.configure({"authorization.scriptlet": rules, "authorization.client.tls": "scriptlet"})
            for client in (member.tls(*pair, timeout=60) for member in self.cluster.members for pair in pairs):
                page = client.get("/1.0/metrics?target=n2").body.decode()
                self.assertEqual(set(re.findall(r'(?:name="([^"]*)",)?project="([^"]*)"', page)), expected)
                self.assertRegex(page, r"(?s)\nincus_uptime_seconds .*# EOF\n$")

    def test_shared_images_give_no_access_to_the_instances_of_a_project(self):
        self.root("POST", "/1.0/projects", {"name": "sharing", "config": {"features.images": "false"}})
        self.configure({"authorization.scriptlet": "def authorize(details, object, entitlement): return ':default' in object",
                        "authorization.client.tls": "scriptlet"})
        refusal = self.n1.tls(*self.trusted("publisher")).ask("POST", "/1.0/images?project=sharing", {"source": {"type": "instance", "name": "a"}})
        self.assertIn("project:sharing", refusal.json["error"])

    def test_a_scriptlet_sees_the_certificate_and_denies_when_it_fails(self):
        client = self.n2.tls(*self.trusted("named", description="team"))
        for result, expected in (('details.Chain[0].Subject.CommonName == "named" and details.Certificate.description == "team"', SECRET),
                                 ('details.ProjectName == "other"', "denies can_view"), ('"yes"', "must return a bool"), ("1 // 0", "line 2")):
            self.configure({"authorization.scriptlet": f"def authorize(details, object, entitlement):\n  return {result}",
                            "authorization.client.tls": "scriptlet"})
            self.assertIn(expected, client.get(f"{WEB}?project=shop").body.decode())
        self.assertRaisesRegex(AssertionError, "must define", self.configure, {"authorization.scriptlet": "def authorize(user): pass"})

    def restart_with(self, files):
        for member in self.cluster.members:
            member.kill()
            for name in ("server.ca", "ca.crl"):
                Path(member.socket).with_name(name).unlink(missing_ok=True)
            for name, source in files.items():
                shutil.copy(source, Path(member.socket).with_name(name))
            self.cluster.restart(member)
        for member in self.cluster.members:
            member.wait_for_quorum()

    def test_a_ca_limits_the_trust_store_and_can_replace_it(self):
        directory = Path(self.cluster.folder)
        ca, issued, limited, revoked, foreign = (make_certificate(directory, name) for name in ("ca", "issued", "limited", "revoked", "foreign"))
        (directory / "index").touch()
        (directory / "ca.cnf").write_text("[ca]\ndefault_ca=c\n[c]\ndatabase=index\ncertificate=ca.crt\nprivate_key=ca.key\ndefault_md=sha256\n")
        for command in (*(f"req -x509 -key {name}.key -subj /CN={name} -CA ca.crt -CAkey ca.key -out {name}.crt" for name in ("issued", "limited", "revoked")),
                        "req -x509 -key limited.key -subj /CN=renewed -CA ca.crt -CAkey ca.key -out renewed.crt",
                        "req -x509 -key issued.key -subj /CN=leaf -CA revoked.crt -CAkey revoked.key -out leaf.crt",
                        "ca -config ca.cnf -revoke revoked.crt", "ca -config ca.cnf -gencrl -crldays 1 -out ca.crl"):
            subprocess.run(["openssl", *command.split()], cwd=directory, check=True, capture_output=True)
        self.assertRaisesRegex(AssertionError, "server.ca", self.configure, {"core.trust_ca_certificates": "true"})
        self.assertEqual(trust(self.n1, "revoked", revoked).status, 201)
        self.addCleanup(self.restart_with, {})
        (directory / "both").write_text(Path(ca[0]).read_text() + Path(revoked[0]).read_text())
        self.restart_with({"server.ca": directory / "both", "ca.crl": directory / "ca.crl"})
        self.assertEqual([trust(self.n1, "new", pair, restricted=True, projects=["shop"]).status for pair in (foreign, limited)], [400, 201])
        self.assertEqual(self.snapshot_status(issued, "pki"), 403)
        self.configure({"core.trust_ca_certificates": "true"})
        self.assertEqual([self.snapshot_status(pair, "pki") for pair in (foreign, revoked, limited, issued)], [403, 403, 403, 200])
        for name, key in (("renewed.crt", limited[1]), ("leaf.crt", issued[1])):
            self.assertEqual(self.snapshot_status((directory / name, key), "other"), 403, name)
        self.restart_with({"server.ca": ca[0], "ca.crl": foreign[0]})
        self.assertEqual([self.snapshot_status(pair, "damaged") for pair in (revoked, issued)], [403, 403])
        self.assertIn("ca.crl is not a revocation list", self.n1.log_text())
