"""Tests API extensions of Incus for servers, clusters, projects, images and instances that no other module covers. Needs root."""
import base64
import contextlib
import datetime
import hashlib
import http.client
import json
import os
import pathlib
import platform
import re
import subprocess
import unittest

from clients import der_of, encoded, make_certificate, run_in, trust
from hosts import Hosts
from hosts_case import HostsTest
from incus_test import Incus
from incusd_test import Incusd
from loopback import ROOT, Client, WebSocket, free_port, tls_context, upload_image, wait_for

ROOT_DISK = {"root": {"type": "disk", "path": "/", "pool": "default"}}
C1 = "/1.0/instances/c1"


def fingerprint_of(pair):
    return hashlib.sha256(base64.b64decode(der_of(pair))).hexdigest()


class ServerExtensions(HostsTest):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Hosts(2, env={"MUSTER_TEST_DAY_MS": "1000"})
        cls.addClassCleanup(cls.cluster.close)
        cls.n1 = cls.cluster[0]
        cls.cluster.api.done("PATCH", "/1.0", {"config": {"images.remote_cache_expiry": "0"}})

    def get(self, url):
        return self.api.done("GET", url)

    def configure(self, config):
        self.api.done("PATCH", "/1.0", {"config": config})
        self.addCleanup(self.api.done, "PATCH", "/1.0", {"config": dict.fromkeys(config, "")})

    def change_state(self, action, name="c1"):
        self.api.done("PUT", f"/1.0/instances/{name}/state", {"action": action, "force": True})

    def instance(self, name="c1", target="n1", project="default", **fields):
        """Creates an instance that is stopped and deleted after the test."""
        def stop():
            if (self.api.get(url).metadata or {}).get("status") == "Running":
                self.change_state("stop", name)
        url = f"/1.0/instances/{name}?project={project}"
        self.delete_later(url)
        self.addCleanup(stop)
        self.api.done("POST", f"/1.0/instances?target={target}&project={project}", {"name": name, "source": {"type": "image", "alias": "tiny"}, **fields})

    def project(self, name, config=None):
        self.api.done("POST", "/1.0/projects", {"name": name, "config": config or {}})
        self.addCleanup(self.api.done, "DELETE", f"/1.0/projects/{name}?force=true")
        self.api.done("PATCH", f"/1.0/profiles/default?project={name}", {"devices": ROOT_DISK})

    def certificate(self, name, **fields):
        pair = make_certificate(self.cluster.folder, name)
        self.assertEqual(trust(self.n1, name, pair, **fields).status, 201)
        self.delete_later(f"/1.0/certificates/{fingerprint_of(pair)}")
        return pair

    def shell(self, script, name="c1"):
        return run_in(self.api, name, "sh", "-c", script)[1].strip()

    def metric(self, name):
        """Returns the sum of the samples of a metric for the instance c1, or None if there is no sample."""
        samples = re.findall(rf'^{name}{{.*name="c1".*}} (\S+)$', self.api.get("/1.0/metrics").body.decode(), re.M)
        return sum(map(float, samples)) if samples else None

    def test_resources_match_the_host(self):
        resources = self.get("/1.0/resources")
        cores = [core for socket in resources["cpu"]["sockets"] for core in socket["cores"]]
        self.assertEqual(sum(thread["online"] for core in cores for thread in core["threads"]), os.cpu_count())
        for core in cores:
            die = pathlib.Path(f"/sys/devices/system/cpu/cpu{core['threads'][0]['id']}/topology/die_id")
            self.assertEqual(core["die"], max(int(die.read_text()), 0) if die.exists() else 0)
        self.assertEqual(resources["cpu"]["architecture"], platform.machine())
        self.assertGreater(resources["memory"]["total"], resources["memory"]["used"])
        self.assertEqual({device["pci_address"] for device in resources["pci"]["devices"]},
                         {path.name for path in pathlib.Path("/sys/bus/pci/devices").glob("*")})
        self.assertIn(resources["system"]["type"], ("physical", "virtual-machine", "container", "unknown"))
        self.assertEqual(set(resources["load"]), {"Average1Min", "Average5Min", "Average10Min", "Processes"})
        self.assertGreater(resources["load"]["Processes"], 0)

    def test_configuration_metadata_describes_keys_by_entity_and_section(self):
        configs = self.get("/1.0/metadata/configuration")["configs"]
        for entity, name in (("instance", "security.nesting"), ("project", "restricted"), ("server", "core.metrics_authentication")):
            self.assertEqual([key[name]["type"] for section in configs[entity].values() for key in section["keys"] if name in key], ["bool"])

    def test_members_report_architecture_leader_role_and_event_mode(self):
        members = self.get("/1.0/cluster/members?recursion=1")
        self.assertEqual({member["architecture"] for member in members}, {platform.machine()})
        self.assertEqual([member["server_name"] for member in members if "database-leader" in member["roles"]], [self.cluster.leader().name])
        for roles, mode in ((["event-hub"], "hub-server"), ([], "full-mesh")):
            for member in members:
                self.api.done("PATCH", f"/1.0/cluster/members/{member['server_name']}", {"roles": member["roles"] + roles})
            self.assertEqual(self.get("/1.0")["environment"]["server_event_mode"], mode)

    def test_client_address_can_differ_from_the_cluster_address(self):
        server, internal = Incusd(self.cluster.folder, "separate").start(), f"127.0.0.1:{free_port()}"  # --address would fix both addresses
        self.addCleanup(server.end)
        server.incus("config", "set", f"core.https_address={server.address}", f"cluster.https_address={internal}")
        server.incus("cluster", "enable", "one")
        self.assertEqual([member["url"] for member in server.incus.json("cluster", "list")], [f"https://{internal}"])
        for address in (server.address, internal):
            client = Client(lambda address=address: http.client.HTTPSConnection(address, timeout=60, context=tls_context()))
            self.assertEqual(client.get("/1.0").status, 200)

    def test_login_challenge_names_the_configured_oidc_scopes(self):
        self.configure({"oidc.issuer": f"https://{self.cluster[1].address}", "oidc.client.id": "muster", "oidc.scopes": "openid,groups"})
        challenge = self.n1.tls().get("/1.0/instances", headers={"Authorization": "Bearer invalid"})
        self.assertEqual((challenge.status, challenge.headers["X-Incus-OIDC-scopes"]), (401, "openid,groups"))

    def test_first_start_sets_the_timestamps_of_an_instance(self):
        self.instance()
        self.assertEqual(self.get(C1)["last_used_at"], "1970-01-01T00:00:00Z")
        self.change_state("start")
        self.eventually(lambda: self.get(C1)["last_used_at"][:19] >= self.get(C1)["created_at"][:19], True)
        started, created = map(datetime.datetime.fromisoformat, (self.get(f"{C1}/state")["started_at"], self.get(C1)["created_at"]))
        self.assertLess(abs(started - created), datetime.timedelta(minutes=10))

    def test_state_and_metrics_report_cpu_time_limits_and_oom_kills(self):
        self.instance(start=True, config={"limits.cpu": "1", "limits.memory": "32MiB", "limits.memory.swap": "false"})
        before = self.get(f"{C1}/state")
        self.assertEqual((before["status"], before["cpu"]["allocated_time"]), ("Running", 10**9))
        self.shell("dd if=/dev/zero of=/dev/null bs=1M count=1000; dd if=/dev/zero of=/dev/null bs=100M count=1")
        self.eventually(lambda: bool(self.metric("incus_memory_OOM_kills_total")), True)
        usage = self.get(f"{C1}/state")["cpu"]["usage"]
        self.assertGreater(usage, before["cpu"]["usage"])
        self.assertGreater(self.metric("incus_cpu_seconds_total"), 0)
        self.assertAlmostEqual(self.metric("incus_cpu_seconds_total"), usage / 1e9, delta=2)
        self.assertEqual(self.metric("incus_cpu_effective_total"), 1)

    def test_exec_records_output_and_uses_the_requested_user_group_and_directory(self):
        self.instance(start=True)
        request = {"command": ["sh", "-c", "id -u; id -g; pwd >&2"], "user": 33, "group": 44, "cwd": "/tmp", "record-output": True}
        output = self.api.done("POST", f"{C1}/exec", request)["metadata"]["output"]
        self.assertEqual([self.api.get(output[stream]).body for stream in "12"], [b"33\n44\n", b"/tmp\n"])

    def test_isolated_container_uses_the_requested_id_base(self):
        self.instance(start=True)
        base = str(int(self.shell("cat /proc/self/uid_map").split()[1]) + 5 * 65536)
        self.instance("c2", start=True, config={"security.idmap.base": base})
        self.assertEqual(self.shell("cat /proc/self/uid_map /proc/self/gid_map", "c2").split(), ["0", base, "65536"] * 2)

    def test_host_mount_appears_only_in_a_disk_with_propagation(self):
        source = os.path.join(self.cluster.folder, "propagation")
        os.makedirs(f"{source}/inner")
        self.instance(start=True, devices={mode: {"type": "disk", "source": source, "path": f"/mnt/{mode}", "propagation": mode}
                                           for mode in ("rslave", "private")})
        self.n1.run("mount", "-t", "tmpfs", "tmpfs", f"{source}/inner")
        self.addCleanup(self.n1.run, "umount", f"{source}/inner")
        self.n1.run("touch", f"{source}/inner/file")
        self.assertEqual(self.shell("ls /mnt/*/inner/file"), "/mnt/rslave/inner/file")

    def test_delete_protection_covers_the_instance_but_not_its_snapshots(self):
        self.instance(config={"security.protection.delete": "true"})
        self.addCleanup(self.api.done, "PATCH", C1, {"config": {"security.protection.delete": "false"}})
        self.api.done("POST", f"{C1}/snapshots", {"name": "s1"})
        self.api.done("DELETE", f"{C1}/snapshots/s1")
        with self.assertRaisesRegex(AssertionError, "protected"):
            self.api.done("DELETE", C1)

    def test_full_instance_has_description_image_properties_state_snapshots_and_backups(self):
        self.instance(description="web server")
        self.api.done("POST", f"{C1}/snapshots", {"name": "s1"})
        self.api.done("POST", f"{C1}/backups", {"name": "b1"})
        for full in (self.get(f"{C1}?recursion=1"), self.get("/1.0/instances?recursion=2")[0]):
            self.assertEqual((full["type"], full["description"], full["config"]["image.os"]), ("container", "web server", "busybox"))
            self.assertEqual((full["state"]["status"], full["snapshots"][0]["name"], full["backups"][0]["name"]), ("Stopped", "s1", "b1"))

    def test_copy_to_another_project_omits_snapshots_on_request(self):
        self.project("copies")
        self.instance()
        self.api.done("POST", f"{C1}/snapshots", {"name": "s1"})
        for name, only in (("full", False), ("bare", True)):
            self.instance(name, project="copies", source={"type": "copy", "source": "c1", "project": "default", "instance_only": only})
            self.assertEqual(len(self.get(f"/1.0/instances/{name}/snapshots?project=copies")), 0 if only else 1)
            self.assertIn(b"root:", self.api.get(f"/1.0/instances/{name}/files?project=copies&path=/etc/passwd").body)

    def test_inconsistent_copy_and_move_succeed_while_files_vanish(self):
        self.instance()
        self.api.done("POST", f"{C1}/files?path=/etc/inittab", b"::respawn:/bin/sh -c 'cd /root; while :; do touch $(seq 20); rm *; done'\n")
        self.change_state("start")
        self.instance("c2", source={"type": "copy", "source": "c1", "allow_inconsistent": True})
        self.api.done("POST", f"{C1}?target=n2", {"migration": True, "refresh": True, "live": False, "allow_inconsistent": True})
        self.assertEqual((self.get(C1)["location"], self.get(C1)["status"]), ("n2", "Running"))
        for name in ("c1", "c2"):
            self.assertIn(b"respawn", self.api.get(f"/1.0/instances/{name}/files?path=/etc/inittab").body)

    def test_move_to_another_project_applies_config_devices_and_profiles(self):
        self.project("moved")
        self.api.done("POST", "/1.0/profiles?project=moved", {"name": "other", "devices": ROOT_DISK})
        self.instance()
        self.api.done("POST", C1, {"migration": True, "project": "moved", "Config": {"user.a": "b"}, "Devices": {"d": {"type": "none"}}, "Profiles": ["other"]})
        moved = self.get(f"{C1}?project=moved")
        self.assertEqual((moved["config"].get("user.a"), moved["devices"].get("d"), moved["profiles"]), ("b", {"type": "none"}, ["other"]))

    def test_used_by_names_instances_with_their_project(self):
        self.project("used", {"features.images": "false"})
        self.bridge()
        self.api.done("POST", "/1.0/storage-pools/default/volumes/custom?project=used&target=n1", {"name": "v"})
        self.instance(project="used", devices={"eth0": {"type": "nic", "network": "br0"},
                                               "v": {"type": "disk", "pool": "default", "source": "v", "path": "/v"}})
        for url in ("profiles/default?project=used", "projects/used", "networks/br0", "storage-pools/default",
                    "storage-pools/default/volumes/custom/v?project=used"):
            self.assertIn(f"{C1}?project=used", self.get(f"/1.0/{url}")["used_by"], url)

    def test_cluster_group_is_used_by_its_instances_and_projects(self):
        group = self.create("/1.0/cluster/groups", {"name": "fast", "members": ["n2"]})
        self.addCleanup(self.api.done, "PUT", group, {"members": []})
        self.project("grouped", {"restricted": "true", "restricted.cluster.groups": "fast"})
        self.instance(target="@fast")
        self.assertCountEqual(self.get(group)["used_by"], [C1, "/1.0/projects/grouped"])

    def test_all_projects_lists_instances_profiles_and_operations_of_other_projects(self):
        self.project("listed", {"features.images": "false"})
        self.instance(project="listed")
        self.api.done("PUT", f"{C1}/state?project=listed", {"action": "start"})
        self.addCleanup(self.api.done, "PUT", f"{C1}/state?project=listed", {"action": "stop", "force": True})
        operation = self.api.ask("POST", f"{C1}/exec?project=listed", {"command": ["sleep", "600"]}).metadata
        self.assertEqual(operation["description"], "Executing command")
        for query, is_listed in (("", False), ("&all-projects=true", True)):
            for collection in ("instances", "profiles"):
                self.assertEqual("listed" in [item["project"] for item in self.get(f"/1.0/{collection}?recursion=1{query}")], is_listed)
            self.assertEqual(operation["id"] in json.dumps(self.get(f"/1.0/operations?recursion=1{query}")), is_listed)

    def test_filters_select_the_items_of_collections(self):
        self.instance()
        self.bridge()
        self.acl("web")
        self.certificate("filtered")
        self.create("/1.0/network-zones", {"name": "example.test"})
        for collection, condition in (("instances", "name eq c1"), ("images", "properties.os eq busybox"), ("profiles", "name eq default"),
                                      ("projects", "name eq default"), ("networks", "name eq br0"), ("network-acls", "name eq web"),
                                      ("network-zones", "name eq example.test"), ("storage-pools", "name eq default"),
                                      ("storage-pools/default/volumes", "name eq c1"), ("certificates", "name eq filtered"),
                                      ("cluster/members", "server_name eq n2"), ("cluster/groups", "name eq default"), ("images/aliases", "name eq tiny")):
            for recursion in (0, 1):
                with self.subTest(collection, recursion=recursion):
                    url = f"/1.0/{collection}?recursion={recursion}&filter={encoded(condition)}"
                    self.assertEqual((len(self.get(url)), len(self.get(url + "-absent"))), (1, 0))

    def test_lifecycle_event_has_location_project_and_name(self):
        self.project("watched", {"features.images": "false"})
        with contextlib.closing(WebSocket.unix(self.n1.socket, "/1.0/events?type=lifecycle&project=watched")) as events:
            self.instance(target="n2", project="watched")
            while (event := json.loads(events.read()[1]))["metadata"]["action"] != "instance-created":
                pass
        self.assertEqual((event["type"], event["location"], event["project"]), ("lifecycle", "n2", "watched"))
        self.assertEqual((event["metadata"]["name"], event["metadata"]["project"]), ("c1", "watched"))
        with contextlib.closing(WebSocket.unix(self.n1.socket, "/1.0/events?type=lifecycle&all-projects=true")) as events:
            self.api.done("PATCH", "/1.0/projects/watched", {"description": "changed"})
            while (event := json.loads(events.read()[1]))["metadata"]["action"] != "project-updated":
                pass
        self.assertEqual(event["project"], "watched")

    def test_certificate_is_updated_with_put_and_patch(self):
        url = f"/1.0/certificates/{fingerprint_of(self.certificate('edited', description='first'))}"
        before = self.api.get(url)
        self.assertEqual(before.metadata["description"], "first")
        self.api.done("PUT", url, {**before.metadata, "name": "renamed"}, headers={"If-Match": before.headers["ETag"]})
        self.api.done("PATCH", url, {"description": "second"})
        self.assertEqual(self.api.ask("PUT", url, before.metadata, {"If-Match": before.headers["ETag"]}).status, 412)
        self.assertEqual((self.get(url)["name"], self.get(url)["description"]), ("renamed", "second"))

    def test_restricted_client_replaces_its_own_certificate(self):
        old, new = self.certificate("old", restricted=True, projects=["default"]), make_certificate(self.cluster.folder, "new")
        self.delete_later(f"/1.0/certificates/{fingerprint_of(new)}")
        self.n1.tls(*old).done("PATCH", f"/1.0/certificates/{fingerprint_of(old)}", {"certificate": der_of(new)})
        self.assertEqual([self.n1.tls(*pair).get("/1.0").metadata["auth"] for pair in (old, new)], ["untrusted", "trusted"])

    def test_trust_token_is_refused_after_its_expiry(self):
        pair = make_certificate(self.cluster.folder, "late")
        self.delete_later(f"/1.0/certificates/{fingerprint_of(pair)}")
        for expiry, auth in (("1S", "untrusted"), ("1H", "trusted")):
            self.configure({"core.remote_token_expiry": expiry})
            issued = self.api.ask("POST", "/1.0/certificates", {"name": expiry, "type": "client", "token": True}).metadata["metadata"]
            if auth == "untrusted":
                expired = datetime.datetime.fromisoformat(issued["expiresAt"]) + datetime.timedelta(seconds=1)
                wait_for(lambda expired=expired: datetime.datetime.now(datetime.timezone.utc) > expired)
            token = {"client_name": expiry, "expires_at": issued["expiresAt"], **{key: issued[key] for key in ("fingerprint", "addresses", "secret")}}
            self.n1.tls(*pair).ask("POST", "/1.0/certificates", {"trust_token": base64.b64encode(json.dumps(token).encode()).decode()})
            self.assertEqual(self.n1.tls(*pair).get("/1.0").metadata["auth"], auth)

    def test_access_lists_name_only_the_clients_of_the_project(self):
        self.project("foreign")
        self.instance()
        allowed, foreign = (fingerprint_of(self.certificate(name, restricted=True, projects=[name])) for name in ("default", "foreign"))
        for url in (C1, "/1.0/projects/default"):
            roles = {entry["identifier"]: entry["role"] for entry in self.get(f"{url}/access")}
            self.assertTrue(roles.get(allowed), roles)
            self.assertNotIn(foreign, roles)

    def test_uploaded_image_gets_aliases_and_its_expiry_and_profiles_can_be_changed(self):
        self.project("uploads")
        archive = pathlib.Path(self.cluster.folder, "tiny.tar.gz").read_bytes()
        self.api.done("POST", "/1.0/images?project=uploads", archive,
                      headers={"Content-Type": "application/octet-stream", "X-Incus-aliases": "alias=tiny&alias=second"})
        url = f"/1.0/images/{hashlib.sha256(archive).hexdigest()}?project=uploads"
        image = self.get(url)
        self.assertEqual((image["type"], sorted(alias["name"] for alias in image["aliases"])), ("container", ["second", "tiny"]))
        self.api.done("POST", "/1.0/profiles?project=uploads", {"name": "other", "devices": ROOT_DISK})
        self.api.done("PUT", url, {**image, "expires_at": "2099-01-01T00:00:00Z", "profiles": ["other"]})
        self.assertEqual(self.get(url)["expires_at"][:19], "2099-01-01T00:00:00")
        self.instance(project="uploads")
        self.assertEqual(self.get(f"{C1}?project=uploads")["profiles"], ["other"])

    def image_source(self):
        """Creates the project "origin" with a public image, and returns the source that downloads this image from n2."""
        self.project("origin")
        fingerprint = upload_image(self.api, self.cluster.folder, "second", "2", "origin")
        self.api.done("PATCH", f"/1.0/images/{fingerprint}?project=origin", {"public": True})
        return {"type": "image", "mode": "pull", "protocol": "incus", "server": f"https://{self.cluster[1].address}", "project": "origin",
                "alias": "second", "certificate": self.get("/1.0")["environment"]["certificate"]}

    def test_image_is_copied_between_projects_with_the_requested_profiles(self):
        source = self.image_source()
        self.project("pulled")
        self.api.done("POST", "/1.0/profiles?project=pulled", {"name": "other"})
        self.api.done("POST", "/1.0/images?project=pulled", {"source": source, "profiles": ["other"]})
        [image] = self.get("/1.0/images?recursion=1&project=pulled")
        self.assertEqual((image["properties"]["release"], image["profiles"]), ("2", ["other"]))

    def test_project_decides_whether_cached_images_are_updated_and_when_they_expire(self):
        source = self.image_source()
        for value in ("true", "false"):
            self.project(f"update-{value}", {"images.auto_update_cached": value})
            self.instance(project=f"update-{value}", source=source)
            [image] = self.get(f"/1.0/images?recursion=1&project=update-{value}")
            self.assertEqual((image["cached"], image["auto_update"]), (True, value == "true"))
        self.api.done("PATCH", "/1.0/projects/update-false", {"config": {"images.remote_cache_expiry": "1"}})

        def image_counts():
            self.api.done("PATCH", "/1.0", {"config": {"user.wake": os.urandom(4).hex()}})  # a change triggers the check for expired images
            return [len(self.get(f"/1.0/images?project=update-{value}")) for value in ("true", "false")]
        self.eventually(image_counts, [1, 0])

    def test_project_selects_the_compression_of_images_and_backups(self):
        self.project("packed", {"images.compression_algorithm": "zstd", "backups.compression_algorithm": "none"})
        upload_image(self.api, self.cluster.folder, project="packed")
        self.instance(project="packed")
        image = self.api.done("POST", "/1.0/images?project=packed", {"source": {"type": "instance", "name": "c1"}})["metadata"]["fingerprint"]
        self.assertEqual(self.api.get(f"/1.0/images/{image}/export?project=packed").body[:4], b"\x28\xb5\x2f\xfd")
        self.api.done("POST", f"{C1}/backups?project=packed", {"name": "b1"})
        self.assertEqual(self.api.get(f"{C1}/backups/b1/export?project=packed").body[257:262], b"ustar")

    def test_preseed_creates_certificates_cluster_groups_and_profiles_in_projects(self):
        self.project("seeded")
        pair = make_certificate(self.cluster.folder, "seeded")
        self.delete_later(f"/1.0/certificates/{fingerprint_of(pair)}")
        self.delete_later("/1.0/cluster/groups/seeded")
        command = [f"{ROOT}/build/incus-client-7/incus", "admin", "init", "--preseed"]  # version 6 does not know these sections
        subprocess.run(command, env=Incus(self.cluster.folder, self.n1.dir).env, check=True, text=True, timeout=60, input=json.dumps({
            "certificates": [{"name": "seeded", "type": "client", "certificate": pathlib.Path(pair[0]).read_text()}],
            "cluster_groups": [{"name": "seeded", "description": "group"}],
            "profiles": [{"name": "web", "project": "seeded", "description": "profile"}]}))
        self.assertEqual(self.n1.tls(*pair).get("/1.0").metadata["auth"], "trusted")
        self.assertEqual(self.get("/1.0/profiles/web?project=seeded")["description"], "profile")
        self.assertEqual(self.get("/1.0/cluster/groups/seeded")["description"], "group")

    def test_evacuation_stops_by_force_cleanly_or_after_the_shutdown_timeout(self):
        for name, mode, timeout, seconds in (("forced", "force-stop", "600", 0), ("clean", "stop", "600", 0), ("slow", "stop", "1", 20)):
            self.instance(name, "n2", config={"cluster.evacuate": mode, "boot.host_shutdown_timeout": timeout})
            self.api.done("POST", f"/1.0/instances/{name}/files?path=/etc/inittab", f"::shutdown:/bin/sh -c 'sleep {seconds}; touch /clean'\n")
            self.change_state("start", name)
        self.api.done("POST", "/1.0/cluster/members/n2/state", {"action": "evacuate"})
        self.addCleanup(self.api.done, "POST", "/1.0/cluster/members/n2/state", {"action": "restore"})
        for name, status in (("forced", 404), ("clean", 200), ("slow", 404)):
            url = f"/1.0/instances/{name}"
            self.assertEqual((self.get(url)["status"], self.api.get(f"{url}/files?path=/clean").status), ("Stopped", status), name)


if __name__ == "__main__":
    unittest.main()
