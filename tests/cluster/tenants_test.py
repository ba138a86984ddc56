"""Tests restricted clients: their rights when a change is committed, what they can see, and their resource limits on a member."""
import contextlib
import glob
import hashlib
import json
import os
import re
import ssl
import subprocess
import sys
import tarfile
import time
import unittest

from clients import der_of, encoded, make_certificate, raw_tls, raw_unix, trust, web_socket
from loopback import Cluster, upload_image, wait_for

ROOT_DISK = {"root": {"type": "disk", "path": "/", "pool": "default"}}
NO_FILES = {"type": "none"}
BINARY = {"Content-Type": "application/octet-stream"}
PAUSE_S = 1.5  # longer than the interval at which a server checks the rights of a client that has paused

# This script opens more connections than the guest API allows, and leaves the responses unread.
GUEST_API_HOG = """
import socket, sys
held = []
for _ in range(140):
    held.append(s := socket.socket(socket.AF_UNIX))
    s.connect(sys.argv[1])
    s.sendall(b"GET /1.0/config/user.big HTTP/1.1\\r\\nHost: guest\\r\\n\\r\\n" * 8)
    s.recv(1)
print("held", flush=True)
sys.stdin.read()
"""
GUEST_API_READER = """
import socket, sys
s = socket.socket(socket.AF_UNIX)
s.settimeout(10)
s.connect(sys.argv[1])
s.sendall(b"GET /1.0/config/user.name HTTP/1.1\\r\\nHost: guest\\r\\n\\r\\n")
print(s.recv(4096).decode())
"""


def fingerprint_of(pair):
    with open(pair[0], encoding="ascii") as f:
        return hashlib.sha256(ssl.PEM_cert_to_DER_cert(f.read())).hexdigest()


class Tenants(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(2)
        cls.addClassCleanup(cls.cluster.__exit__, None)
        cls.node, cls.other = cls.cluster.members
        cls.admin = cls.node.unix(60)
        cls.image = upload_image(cls.admin, cls.cluster.folder)

    def client_of(self, project, name=None, **more):
        """Trusts a new certificate that is restricted to the project; returns its files."""
        pair = make_certificate(self.cluster.folder, name or project)
        self.assertEqual(trust(self.node, name or project, pair, restricted=True, projects=[project], **more).status, 201)
        return pair

    def tenant(self, project, config=None):
        """Creates a restricted project with a root disk; returns the certificate of its client."""
        self.admin.done("POST", "/1.0/projects", {
            "name": project, "config": {"restricted": "true", "features.images": "false", **(config or {})}})
        self.admin.done("PATCH", f"/1.0/profiles/default?project={project}", {"devices": ROOT_DISK})
        return self.client_of(project)

    def launch(self, name, project="default", config=None):
        self.admin.done("POST", f"/1.0/instances?project={project}&target=n1", {
            "name": name, "start": True, "config": config or {}, "source": {"type": "image", "fingerprint": self.image}})
        return self.admin.get(f"/1.0/instances/{name}/state?project={project}").metadata["pid"]

    def backup_with(self, name, config):
        self.admin.done("POST", "/1.0/instances?target=n1", {"name": name, "config": config, "source": NO_FILES})
        self.admin.done("POST", f"/1.0/instances/{name}/backups", {"name": "b", "compression_algorithm": "none"})
        padding = bytes(1 << 20)  # a small body would be read whole before the request is handled
        return self.admin.get(f"/1.0/instances/{name}/backups/b/export").body + padding

    def import_around(self, pair, project, name, backup, meanwhile):
        """Uploads a backup and calls `meanwhile` halfway through. Returns whether the instance was created.

        Raises OSError if the server closes the connection."""
        uploads = os.path.join(self.node.dir, "images/.upload.*")
        before = set(glob.glob(uploads))

        def is_uploading():
            return set(glob.glob(uploads)) - before

        def parts():
            yield backup[:len(backup) // 2]
            wait_for(is_uploading)
            meanwhile()
            yield backup[len(backup) // 2:]

        connection = self.node.tls(*pair).connect()
        self.addCleanup(connection.close)
        connection.request("POST", f"/1.0/instances?project={project}", parts(),
                           {**BINARY, "X-Incus-name": name, "Content-Length": str(len(backup))})
        if operation := json.loads(connection.getresponse().read()).get("operation"):
            self.admin.get(operation.split("?")[0] + "/wait?timeout=50")
        return self.admin.get(f"/1.0/instances/{name}?project={project}").status == 200

    def renew(self, pair, name):
        renewed = make_certificate(self.cluster.folder, name)
        self.node.tls(*pair).done("PATCH", "/1.0/certificates/" + fingerprint_of(pair), {"certificate": der_of(renewed)})
        time.sleep(PAUSE_S)
        return renewed

    def remove(self, pair):
        self.admin.done("DELETE", "/1.0/certificates/" + fingerprint_of(pair))

    def test_a_client_stays_restricted_when_it_renews_its_certificate_during_an_upload(self):
        pair = self.tenant("renewing", {"restricted.containers.lowlevel": "allow"})
        raw = self.backup_with("raw", {"raw.lxc": "lxc.environment = A=1"})
        self.assertFalse(self.import_around(pair, "renewing", "raw", raw, lambda: self.renew(pair, "renewed")))
        second = self.client_of("renewing", "second")
        plain = self.backup_with("plain", {})
        self.assertTrue(self.import_around(second, "renewing", "plain", plain, lambda: self.renew(second, "renewed-second")))

    def test_an_upload_is_denied_when_its_certificate_is_removed_meanwhile(self):
        pair = self.tenant("leaving")
        backup = self.backup_with("late", {})
        with contextlib.suppress(ssl.SSLEOFError, ConnectionError):  # the server aborts the upload if it has to wait for the client
            self.import_around(pair, "leaving", "late", backup, lambda: self.remove(pair))
        self.assertEqual(self.admin.get("/1.0/instances/late?project=leaving").status, 404)

    def test_an_upload_is_aborted_when_its_certificate_is_renewed_and_then_removed(self):
        pair = self.tenant("twice")
        backup = self.backup_with("twice", {})

        def renew_and_remove():
            uploads = glob.glob(os.path.join(self.node.dir, "images/.upload.*"))
            self.remove(self.renew(pair, "twice-renewed"))
            wait_for(lambda: not all(map(os.path.exists, uploads)))  # although the client is still paused
        with contextlib.suppress(ssl.SSLEOFError, ConnectionError):
            self.import_around(pair, "twice", "twice", backup, renew_and_remove)
        self.assertEqual(self.admin.get("/1.0/instances/twice?project=twice").status, 404)

    def test_a_tenant_may_use_replicas_and_may_disable_the_guest_api(self):
        client = self.node.tls(*self.tenant("keys"))
        keys = {"cluster.replicas": "1", "cluster.replicas.interval": "30s", "security.guestapi": "false"}
        client.done("POST", "/1.0/profiles?project=keys", {"name": "p", "config": keys})
        refused = client.ask("PATCH", "/1.0/profiles/p?project=keys", {"config": {"application.replicas": "1001"}})
        self.assertIn("limit of 1000", refused.json["error"])

    def test_all_projects_listing_of_images_shows_a_tenant_only_its_own_images(self):
        client = self.node.tls(*self.tenant("pictures", {"features.images": "true"}))
        own = upload_image(client, self.cluster.folder, "own", "2", "pictures")
        self.assertEqual([i["fingerprint"] for i in client.get("/1.0/images?all-projects=true&recursion=1").metadata], [own])
        for path in (f"/1.0/images/{self.image}", f"/1.0/images/{self.image}/export", "/1.0/images/aliases/tiny"):
            self.assertEqual(client.get(path + "?all-projects=true").status, 403, path)

    def test_a_tenant_refreshes_an_instance_copy_on_another_member_and_the_copy_keeps_its_uuid(self):
        client = self.other.tls(*self.tenant("copying", {"restricted.cluster.target": "allow"}), timeout=60)
        client.done("POST", "/1.0/instances?project=copying&target=n1", {"name": "a", "source": NO_FILES})
        copy = {"name": "b", "source": {"type": "copy", "source": "a"}}
        client.done("POST", "/1.0/instances?project=copying&target=n2", copy)
        source, before = (client.get(f"/1.0/instances/{name}?project=copying").metadata for name in "ab")
        client.done("POST", "/1.0/instances?project=copying", {**copy, "source": {**copy["source"], "refresh": True}})
        path = "/1.0/instances/b?project=copying"
        client.done("PUT", path, source)  # the incus client sends this request after a refresh
        now = client.get(path).metadata
        self.assertEqual(now["config"]["volatile.uuid"], before["config"]["volatile.uuid"])
        chosen = {**now, "config": {**now["config"], "volatile.uuid": source["config"]["volatile.uuid"]}}
        self.assertEqual(client.ask("PUT", path, chosen).status, 403)

    def test_a_tenant_reads_only_its_own_warnings(self):
        """Also checks that a tenant's warnings do not make `muster status` fail."""
        client = self.node.tls(*self.tenant("faulty"))
        neighbour = self.node.tls(*self.tenant("neighbour"))
        names = [f"p{i}" for i in range(20)]
        for name in names:
            client.done("POST", "/1.0/profiles?project=faulty", {
                "name": name, "config": {"application.replicas": "1", "application.image": "typo"}})

        def warnings():
            return client.get("/1.0/warnings?project=faulty&recursion=1").metadata

        wait_for(lambda: len(warnings()) == len(names))
        self.assertIn("typo", warnings()[0]["last_message"])
        path = "/1.0/warnings/" + warnings()[0]["uuid"]
        self.assertEqual((client.get(path).status, neighbour.get(path).status), (200, 404))
        self.assertEqual(neighbour.get("/1.0/warnings?project=faulty").status, 403)
        self.assertEqual(neighbour.get("/1.0/warnings?project=faulty&all-projects=true").metadata, [])
        self.assertEqual(client.ask("DELETE", path).status, 403)
        status = self.node.muster("status")
        self.assertEqual(status.returncode, 0, status.stdout)
        self.assertIn("typo", status.stdout)
        for name in names:
            client.done("DELETE", f"/1.0/profiles/{name}?project=faulty")
        self.assertEqual(warnings(), [])

    def test_an_application_with_a_missing_image_starts_once_the_image_exists(self):
        client = self.node.tls(*self.tenant("waiting"))
        client.done("POST", "/1.0/profiles?project=waiting", {
            "name": "web", "config": {"application.replicas": "1", "application.image": "later"}})

        def open_warnings():
            return [w for w in client.get("/1.0/warnings?project=waiting&recursion=1").metadata if w["status"] != "resolved"]

        wait_for(open_warnings)
        self.admin.done("POST", "/1.0/images/aliases", {"name": "later", "target": self.image})
        wait_for(lambda: [i["status"] for i in client.get("/1.0/instances?project=waiting&recursion=1").metadata] == ["Running"])
        wait_for(lambda: not open_warnings())

    def test_a_restricted_metrics_certificate_reads_only_its_projects(self):
        self.tenant("scraped")
        self.launch("visible", "scraped")
        self.launch("private")
        pair = self.client_of("scraped", "scraper", type="metrics")
        for member in self.cluster.members:
            text = member.tls(*pair).get("/1.0/metrics?target=n1").body.decode()
            self.assertIn('name="visible"', text)
            for hidden in ('project="default"', "muster_log_term", "incus_warnings_total"):
                self.assertNotIn(hidden, text)

    def test_the_log_of_a_shared_acl_cannot_be_read_by_tenants(self):
        sharing = self.node.tls(*self.tenant("sharing"))
        owning = self.node.tls(*self.tenant("owning", {"features.networks": "true"}))
        self.admin.done("POST", "/1.0/network-acls", {"name": "web"})
        owning.done("POST", "/1.0/network-acls?project=owning", {"name": "web"})
        self.assertEqual(sharing.get("/1.0/network-acls/web?project=sharing").status, 200)
        self.assertEqual(sharing.get("/1.0/network-acls/web/log?project=sharing").status, 403)
        self.assertEqual(owning.get("/1.0/network-acls/web/log?project=owning").status, 200)

    def test_listings_of_acls_and_address_sets_include_the_used_by_field(self):
        client = self.node.tls(*self.tenant("listing", {"features.networks": "true"}))
        client.done("POST", "/1.0/network-address-sets?project=listing", {"name": "office", "addresses": ["192.0.2.1"]})
        client.done("POST", "/1.0/network-acls?project=listing", {"name": "db"})
        client.done("POST", "/1.0/network-acls?project=listing", {
            "name": "app", "ingress": [{"action": "allow", "source": "192.0.2.2, $office"}, {"action": "allow", "source": "db"}]})
        app = ["/1.0/network-acls/app?project=listing"]
        for kind, users in (("network-acls", {"db": app, "app": []}), ("network-address-sets", {"office": app})):
            listed = client.get(f"/1.0/{kind}?project=listing&recursion=1").metadata
            self.assertEqual({one["name"]: one["used_by"] for one in listed}, users)

    def test_a_browser_request_is_accepted_only_from_the_allowed_origin(self):
        client = self.node.tls(*self.tenant("dashboard"))
        site = "https://dash.example"
        self.admin.done("PATCH", "/1.0", {"config": {"core.https_allowed_origin": site}})
        self.addCleanup(self.admin.done, "PATCH", "/1.0", {"config": {"core.https_allowed_origin": ""}})
        for origin, status in ((site, 200), ("https://other.example", 403), (None, 403)):
            for relation in ("cross-site", "same-site"):
                headers = {"Sec-Fetch-Site": relation, **({"Origin": origin} if origin else {})}
                for method, body in (("GET", None), ("PATCH", {"description": "x"})):
                    answer = client.ask(method, "/1.0/profiles/default?project=dashboard", body, headers)
                    self.assertEqual(answer.status, status, (origin, relation, method))

    def test_a_quota_on_profiles_is_enforced_and_shown_in_the_project_state(self):
        client = self.node.tls(*self.tenant("counted", {"limits.profiles": "2"}))
        client.done("POST", "/1.0/profiles?project=counted", {"name": "second"})
        self.assertIn("limits.profiles", client.ask("POST", "/1.0/profiles?project=counted", {"name": "third"}).json["error"])
        resources = client.get("/1.0/projects/counted/state").metadata["resources"]
        self.assertEqual(resources["profiles"], {"Limit": 2, "Usage": 2})
        self.assertEqual(resources["network-acls"], {"Limit": 1000, "Usage": 0})

    def test_a_project_at_its_connection_limit_does_not_block_other_projects(self):
        pair = self.tenant("crowded", {"limits.connections": "2"})
        held = [web_socket(raw_tls(self.node, *pair), "/1.0/events?project=crowded") for _ in range(2)]
        refused = self.node.tls(*self.client_of("crowded", "colleague")).get("/1.0")
        self.assertEqual(refused.status, 429)
        self.assertIn("limits.connections", refused.json["error"])
        self.assertEqual(self.node.tls(*self.tenant("calm")).get("/1.0").status, 200)
        for socket in held:
            socket.close()
        wait_for(lambda: self.node.tls(*pair).get("/1.0").status == 200)

    def test_a_container_that_exhausts_guest_api_connections_does_not_block_other_containers(self):
        def inside(pid, program):
            return ["nsenter", "-t", str(pid), "--pid", sys.executable, "-c", program, os.path.join(self.node.dir, "guestapi/sock")]

        hog = self.launch("hog", config={"user.big": "x" * 60000})
        reader = self.launch("reader", config={"user.name": "answered"})
        with subprocess.Popen(inside(hog, GUEST_API_HOG), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as holder:
            self.assertEqual(holder.stdout.readline(), "held\n")
            read = subprocess.run(inside(reader, GUEST_API_READER), capture_output=True, text=True, check=False)
        self.assertIn("answered", read.stdout, read.stderr)

    def test_the_support_archive_masks_values_that_may_be_secret(self):
        self.admin.done("POST", "/1.0/profiles", {
            "name": "cache", "description": "hidden-description",
            "config": {"oci.entrypoint": "redis --requirepass hidden-argument", "oci.healthcheck": "cli -a hidden-check",
                       "image.note": "hidden-property", "limits.memory": "123MiB"},
            "devices": {"root": {**ROOT_DISK["root"], "initial.user.note": "hidden-initial", "user.note": "hidden-device"}}})
        self.admin.done("POST", "/1.0/instances?target=n1", {"name": "noted", "source": NO_FILES})
        self.admin.done("PATCH", "/1.0/storage-pools/default/volumes/container/noted", {"config": {"user.note": "hidden-volume"}})
        self.admin.done("PATCH", "/1.0", {"config": {"core.proxy_http": "me:hidden/password@proxy.example:3128"}})
        path = os.path.join(self.cluster.folder, "support.tar.gz")
        self.assertEqual(self.node.muster("support", path).returncode, 0)
        with tarfile.open(path) as archive:
            text = "".join(archive.extractfile(entry).read().decode() for entry in archive)
        self.assertNotIn("hidden", text)
        self.assertNotIn('"volatile.uuid":"(masked)"', text)
        for shown in ('"limits.memory":"123MiB"', '"pool":"default"', "@proxy.example:3128", f'"cluster.https_address":"{self.node.address}"'):
            self.assertIn(shown, text)


class EventHistory(unittest.TestCase):
    def test_busy_project_does_not_evict_the_event_history_of_another_project(self):
        with Cluster(1) as cluster:
            admin = cluster[0].unix()
            admin.done("PATCH", "/1.0", {"config": {"cluster.events_kept": "1MiB"}})
            for project in ("quiet", "busy"):
                admin.done("POST", "/1.0/projects", {"name": project})
            admin.done("POST", "/1.0/profiles?project=quiet", {"name": "ledger"})
            names = ["%" * 160 + end for end in "ab"]  # these names become long in an event's source URL
            admin.done("POST", "/1.0/profiles?project=busy", {"name": names[0]})
            for i in range(1300):
                admin.done("POST", f"/1.0/profiles/{encoded(names[i % 2])}?project=busy", {"name": names[1 - i % 2]})
            self.assertEqual(web_socket(raw_unix(cluster[0]), "/1.0/events?all-projects=true&since=1"), 410)
            refusal = cluster[0].muster("events", "--since", "1").stderr
            oldest = int(re.search(r"the oldest is (\d+);", refusal).group(1))
            command = cluster[0].muster_command("events", "--since", str(oldest - 1))
            with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as follower:
                try:
                    first_of_a_project = next(line for line in follower.stdout if "?project=" in line)
                finally:
                    follower.kill()
            self.assertIn("/1.0/profiles/ledger?project=quiet", first_of_a_project)


if __name__ == "__main__":
    unittest.main()
