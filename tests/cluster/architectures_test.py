"""Tests a cluster with two CPU architectures. A preloaded library makes uname report the foreign architecture on n3 and n4."""
import hashlib
import io
import json
import os
import subprocess
import tarfile
import unittest

from clients import make_certificate, trust
from loopback import ROOT, Cluster, put_image, wait_for
from web_images_test import WebServer

NATIVE = os.uname().machine
FOREIGN = "aarch64" if NATIVE == "x86_64" else "x86_64"
LISTED = {"x86_64": "amd64", "aarch64": "arm64"}
UNAME = """#include <string.h>
#include <sys/syscall.h>
#include <sys/utsname.h>
#include <unistd.h>
int uname(struct utsname* to) {
  int done = (int)syscall(SYS_uname, to);
  strcpy(to->machine, "%s");
  return done;
}"""


def metadata(architecture, serial):
    text = f"architecture: {architecture}\ncreation_date: {serial}\n".encode()
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w:xz") as archive:
        entry = tarfile.TarInfo("metadata.yaml")
        entry.size = len(text)
        archive.addfile(entry, io.BytesIO(text))
    return packed.getvalue()


class MixedCluster(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(0)
        cls.addClassCleanup(cls.cluster.__exit__, None)
        directory = cls.cluster.folder
        cls.web = WebServer(directory)
        cls.addClassCleanup(cls.web.server.shutdown)
        subprocess.run(["cc", "-shared", "-fPIC", "-xc", "-", "-o", f"{directory}/uname.so"], input=UNAME % FOREIGN, text=True, check=True)
        native = {"SSL_CERT_FILE": cls.web.certificate}
        cls.foreign = {**native, "LD_PRELOAD": f"{directory}/uname.so", "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}
        for name, cls.cluster.env in (("n1", native), ("n2", native), ("n3", cls.foreign), ("n4", cls.foreign)):
            cls.cluster.add(name)
        cls.cluster.wait_voters(3)
        cls.api = cls.cluster[0].unix(60)
        subprocess.run([f"{ROOT}/tools/make-image", f"{directory}/tiny.tar.gz"], check=True)
        put_image(cls.api, f"{directory}/tiny.tar.gz", "native")
        os.mkdir(f"{directory}/tree")
        subprocess.run(["tar", "-C", f"{directory}/tree", "-xf", f"{directory}/tiny.tar.gz"], check=True)
        cls.web.files["/root.tar.xz"] = subprocess.run(["tar", "-C", f"{directory}/tree/rootfs", "-I", "xz -0", "-cf", "-", "."],
                                                       check=True, capture_output=True).stdout
        cls.web.files["/streams/v1/index.json"] = json.dumps(
            {"index": {"images": {"datatype": "image-downloads", "path": "images.json", "products": ["tiny"]}}}).encode()
        cls.publish(1)

    @classmethod
    def publish(cls, serial):
        """Publishes an image per architecture, each with the shared alias "both" and its own alias "only-ARCHITECTURE"."""
        root, products, cls.newest = cls.web.files["/root.tar.xz"], {}, {}
        for architecture in (NATIVE, FOREIGN):
            packed = cls.web.files[f"/{architecture}.tar.xz"] = metadata(architecture, serial)
            cls.newest[architecture] = hashlib.sha256(packed + root).hexdigest()
            products[architecture] = {"aliases": f"both,only-{architecture}", "arch": LISTED[architecture], "versions": {f"202601{serial:02}_00:00": {"items": {
                "incus.tar.xz": {"ftype": "incus.tar.xz", "path": f"{architecture}.tar.xz", "size": len(packed),
                                 "combined_rootxz_sha256": cls.newest[architecture]},
                "root.tar.xz": {"ftype": "root.tar.xz", "path": "root.tar.xz", "size": len(root)}}}}}
        cls.web.files["/images.json"] = json.dumps({"products": products}).encode()

    def tearDown(self):
        for shown in self.instances():
            if shown["status"] != "Stopped":
                self.api.done("PUT", f"/1.0/instances/{shown['name']}/state", {"action": "stop", "force": True})
            self.api.done("DELETE", f"/1.0/instances/{shown['name']}")

    def remote(self, alias):
        return {"type": "image", "protocol": "simplestreams", "server": self.web.url, "alias": alias}

    def create(self, name, target, source, **more):
        self.api.done("POST", f"/1.0/instances?target={target}", {"name": name, "source": source, **more})
        return self.place(name)

    def place(self, name):
        shown = self.api.get(f"/1.0/instances/{name}").metadata
        return shown["location"], shown["architecture"]

    def refused(self, path, body, text):
        answer = self.api.ask("POST", path, body)
        self.assertEqual(answer.status, 400, answer)
        self.assertIn(text, answer.json["error"])

    def instances(self):
        return self.api.get("/1.0/instances?recursion=1").metadata

    def statuses(self):
        return {one["name"]: (one["location"], one["status"]) for one in self.instances()}

    def set_state(self, member, action):
        self.api.done("POST", f"/1.0/cluster/members/{member}/state", {"action": action})

    def replicas(self):
        return self.api.get("/internal/overview").metadata["replicas"]

    def test_each_member_reports_its_own_architecture(self):
        for name, expected in (("n2", NATIVE), ("n3", FOREIGN)):
            environment = self.api.get(f"/1.0?target={name}").metadata["environment"]
            self.assertEqual([environment["architectures"][0], environment["kernel_architecture"],
                              self.api.get(f"/1.0/cluster/members/{name}").metadata["architecture"],
                              self.api.get(f"/1.0/resources?target={name}").metadata["cpu"]["architecture"]], [expected] * 4)

    def test_a_remote_alias_resolves_to_the_architecture_of_the_target_member_even_when_cached(self):
        for number, (target, expected) in enumerate([("n2", NATIVE), ("n3", FOREIGN), ("n1", NATIVE), ("n4", FOREIGN)]):
            self.assertEqual(self.create(f"c{number}", target, self.remote("both")), (target, expected))

    def test_without_a_target_instances_spread_over_all_architectures(self):
        self.assertEqual({self.create(f"c{number}", "", self.remote("both")) for number in range(4)},
                         {("n1", NATIVE), ("n2", NATIVE), ("n3", FOREIGN), ("n4", FOREIGN)})

    def test_an_alias_with_one_architecture_is_placed_on_a_member_of_that_architecture(self):
        self.assertEqual(self.create("c1", "", self.remote(f"only-{FOREIGN}")), ("n3", FOREIGN))

    def test_an_empty_instance_gets_the_requested_architecture_and_defaults_to_that_of_its_member(self):
        self.assertEqual(self.create("c1", "n3", {"type": "none"}), ("n3", FOREIGN))
        self.assertEqual(self.create("c2", "", {"type": "none"}, architecture=FOREIGN), ("n4", FOREIGN))

    def set_server_key(self, key, value):
        self.api.done("PATCH", "/1.0", {"config": {key: value}})
        self.addCleanup(self.api.done, "PATCH", "/1.0", {"config": {key: ""}})

    def test_a_scriptlet_can_place_an_instance_on_any_architecture_that_the_alias_offers(self):
        for number, (member, architecture) in enumerate((("n3", FOREIGN), ("n3", FOREIGN), ("n1", NATIVE), ("n1", NATIVE))):
            self.set_server_key("instances.placement.scriptlet", f'def instance_placement(request, candidate_members):\n  set_target("{member}")\n')
            self.assertEqual(self.create(f"c{number}", "", self.remote("both")), (member, architecture))

    def test_the_default_architecture_is_ignored_when_the_target_group_cannot_run_it(self):
        self.api.done("POST", "/1.0/cluster/groups", {"name": "emulated", "members": ["n3"]})
        self.addCleanup(self.api.done, "DELETE", "/1.0/cluster/groups/emulated")
        self.addCleanup(self.api.done, "PUT", "/1.0/cluster/groups/emulated", {"members": []})
        self.set_server_key("images.default_architecture", NATIVE)
        self.assertEqual(self.create("c1", "@emulated", self.remote("both")), ("n3", FOREIGN))
        self.assertEqual(self.create("c2", "", self.remote("both"))[1], NATIVE)

    def test_an_empty_rebuild_without_an_image_keeps_the_32_bit_architecture_of_the_instance(self):
        small = {"x86_64": "i686", "aarch64": "armv7l"}[NATIVE]
        self.create("c1", "n1", {"type": "none"}, architecture=small)
        self.api.done("POST", "/1.0/instances/c1/rebuild", {"source": {"type": "none"}})
        self.assertEqual(self.place("c1"), ("n1", small))

    def test_an_update_of_cached_images_keeps_the_architecture_of_each_image(self):
        self.create("c1", "n1", self.remote("both"))
        self.create("c2", "n3", self.remote("both"))
        old = self.newest
        self.publish(2)
        for fingerprint in old.values():
            self.api.done("POST", f"/1.0/images/{fingerprint}/refresh")
        cached = {one["architecture"]: one["fingerprint"] for one in self.api.get("/1.0/images?recursion=1").metadata if one["cached"]}
        self.assertEqual(cached, self.newest)

    def test_a_target_member_of_another_architecture_is_refused_and_nothing_changes(self):
        local = {"type": "image", "alias": "native"}
        self.create("c1", "n1", local)
        self.create("c2", "n3", self.remote("both"))
        text = f'Cluster member "n3" ({FOREIGN}) cannot run the instance'
        self.refused("/1.0/instances?target=n3", {"name": "c3", "source": local}, text)
        self.refused("/1.0/instances?target=n3", {"name": "c3", "source": {"type": "copy", "source": "c1"}}, text)
        self.refused("/1.0/instances?target=n3", {"name": "c3", "architecture": NATIVE, "source": {"type": "migration", "mode": "push"}}, text)
        self.refused("/1.0/instances/c1?target=n3", {"migration": True}, text)
        self.refused("/1.0/instances/c2/rebuild", {"source": local}, text)
        self.refused("/1.0/instances", {"name": "c2", "source": {"type": "copy", "source": "c1", "refresh": True}}, text)
        self.assertEqual(len(self.api.get("/1.0/instances").metadata), 2)
        self.assertEqual([self.place("c1"), self.place("c2")], [("n1", NATIVE), ("n3", FOREIGN)])

    def test_a_virtual_machine_is_refused_on_an_aarch64_member(self):
        target = "n3" if FOREIGN == "aarch64" else "n2"
        self.refused(f"/1.0/instances?target={target}", {"name": "v1", "type": "virtual-machine", "source": {"type": "none"}},
                     "virtual machines run on x86_64 only")

    def test_a_backup_is_imported_on_a_member_of_its_architecture(self):
        self.create("c1", "n3", self.remote("both"))
        self.api.done("POST", "/1.0/instances/c1/backups", {"name": "b"})
        backup = self.api.get("/1.0/instances/c1/backups/b/export").body
        self.api.done("POST", "/1.0/instances", backup, headers={"Content-Type": "application/octet-stream", "X-Incus-name": "c2"})
        self.assertEqual(self.place("c2"), ("n4", FOREIGN))

    def test_evacuation_moves_instances_to_a_member_of_the_same_architecture(self):
        self.create("c1", "n3", self.remote("both"))
        self.create("c2", "n4", self.remote("both"))
        self.api.done("POST", "/1.0/cluster/members/n4/state", {"action": "evacuate"})
        self.assertEqual(self.place("c2"), ("n3", FOREIGN))
        self.api.done("POST", "/1.0/cluster/members/n4/state", {"action": "restore"})

    def test_evacuation_of_the_last_member_of_an_architecture_stops_its_instances_until_the_restore(self):
        self.create("c1", "n3", self.remote("both"), start=True)
        self.set_state("n4", "evacuate")
        with self.assertRaisesRegex(AssertionError, "stopped there until it is restored"):
            self.set_state("n3", "evacuate")
        self.assertEqual(self.statuses(), {"c1": ("n3", "Stopped")})
        self.assertEqual(self.create("c2", "", self.remote("both"))[1], NATIVE)
        for name in ("n4", "n3"):
            self.set_state(name, "restore")
        self.assertEqual(self.statuses()["c1"], ("n3", "Running"))

    def test_failover_and_restore_use_only_members_of_the_same_architecture(self):
        self.api.done("PATCH", "/1.0", {"config": {"cluster.healing_threshold": "4"}})
        self.addCleanup(self.api.done, "PATCH", "/1.0", {"config": {"cluster.healing_threshold": ""}})
        self.create("recreated", "n4", self.remote("both"), start=True, config={"cluster.healing": "recreate"})
        self.create("replicated", "n4", self.remote("both"), start=True, config={"cluster.healing": "replica", "cluster.replicas": "1"})
        wait_for(lambda: any(one["name"] == "replicated" and one["age_ms"] is not None for one in self.replicas()), 40, 0.2)
        wait_for(lambda: all("volatile.healing.guarded" in one["config"] for one in self.instances()), 20, 0.2)
        self.cluster[3].kill()
        try:
            wait_for(lambda: set(self.statuses().values()) == {("n3", "Running")}, 60, 0.2)
        finally:
            self.cluster[3].start(env=self.foreign).wait_ready()
        self.set_state("n4", "restore")
        self.assertEqual(set(self.statuses().values()), {("n4", "Running")})

    def test_a_vault_restores_an_instance_only_on_a_member_of_its_architecture(self):
        def vault(*arguments):
            return self.cluster[0].muster("vault", *arguments, timeout=120)
        self.create("c1", "n3", self.remote("both"))
        os.mkdir(f"{self.cluster.folder}/vault")
        for arguments in (("create", "nas", "c1", "--to", f"{self.cluster.folder}/vault", "--every", "never"), ("run", "nas"),
                          ("restore", "nas", "c1", "--as", "c2")):
            done = vault(*arguments)
            self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn(f'Cluster member "n1" ({NATIVE}) cannot run', vault("restore", "nas", "c1", "--as", "c3", "--target", "n1").stderr)
        self.assertEqual(self.statuses(), {"c1": ("n3", "Stopped"), "c2": ("n3", "Stopped")})

    def test_an_application_runs_only_on_members_of_the_architecture_of_its_image(self):
        self.create("c1", "n3", self.remote("both"))  # creating an instance caches the remote image
        self.api.done("POST", "/1.0/profiles", {"name": "shop", "config": {"application.image": self.newest[FOREIGN], "application.replicas": "2"}})

        def members_and_states():
            return [status for name, status in self.statuses().items() if name != "c1"]
        wait_for(lambda: [status for _, status in members_and_states()] == ["Running"] * 2, 40, 0.2)
        members = {member for member, _ in members_and_states()}
        self.api.done("PATCH", "/1.0/profiles/shop", {"config": {"application.replicas": "0"}})
        wait_for(lambda: not members_and_states(), 40, 0.2)
        self.assertEqual(members, {"n3", "n4"})

    def test_a_restricted_project_gets_the_architecture_of_its_cluster_group(self):
        self.api.done("POST", "/1.0/cluster/groups", {"name": "foreign", "members": ["n3", "n4"]})
        self.api.done("POST", "/1.0/projects", {"name": "tenant", "config": {
            "features.profiles": "false", "features.images": "false", "restricted": "true", "restricted.cluster.groups": "foreign"}})
        certificate = make_certificate(self.cluster.folder, "tenant")
        trust(self.cluster[0], "tenant", certificate, restricted=True, projects=["tenant"])
        tenant = self.cluster[0].tls(*certificate, timeout=60)
        self.api.done("POST", "/1.0/instances?project=tenant", {"name": "c1", "source": self.remote("both")})
        tenant.done("POST", "/1.0/instances?project=tenant", {"name": "c2", "source": {"type": "none"}})
        answer = tenant.ask("POST", "/1.0/instances?project=tenant", {"name": "c3", "source": {"type": "image", "alias": "native"}})
        self.assertIn("no member can take the instance", answer.json["error"])
        shown = tenant.get("/1.0/instances?project=tenant&recursion=1").metadata
        for one in shown:
            tenant.done("DELETE", f"/1.0/instances/{one['name']}?project=tenant")
        self.assertEqual({(one["location"], one["architecture"]) for one in shown}, {("n3", FOREIGN), ("n4", FOREIGN)})

    def test_replicas_are_kept_only_on_members_of_the_same_architecture(self):
        self.create("c1", "n3", self.remote("both"), config={"cluster.replicas": "2"})
        wait_for(lambda: any(one["on"] for one in self.replicas()), 40, 0.2)
        self.assertEqual({one["on"] for one in self.replicas() if one["on"]}, {"n4"})

    def test_without_a_second_member_of_the_same_architecture_muster_status_explains_why_there_is_no_replica(self):
        with Cluster(1) as small:
            small.env = self.foreign
            small.add("n2")
            api = small[0].unix(60)
            api.done("POST", "/1.0/instances?target=n2", {"name": "c1", "source": {"type": "none"}, "config": {"cluster.replicas": "1"}})
            wait_for(lambda: f"no other member can run its architecture, {FOREIGN}" in small[0].muster("status").stdout, 20, 0.2)


if __name__ == "__main__":
    unittest.main()
