"""The stock clients 6.0 and 7.0 run their interactive commands at a pseudo-terminal. The tests check each effect through the API."""
import json
import os
import subprocess
import unittest

from hosts import Hosts
from loopback import BIN, upload_image, wait_for
from terminal import CLIENT_6, CLIENT_7, TerminalClient

PRESEED = {"preseed to be printed": "no"}
SERVER_SETTINGS = {"stale cached images": "yes", **PRESEED}
# The client asks this only where the server's own user namespace lacks a range of IDs.
SHARED_IDS = {"share their parent's allocation": "no"}


class Dialogues:
    program = None

    def start(self, count):
        self.cluster = Hosts(count)
        self.addCleanup(self.cluster.close)
        self.directory = self.cluster.folder

    def new_server(self):
        """Starts a server as the package does: without an address."""
        host = self.cluster.add_host()
        self.cluster.members.append(host)
        return self.start_empty(host)

    @staticmethod
    def start_empty(host):
        return host.spawn(os.path.join(BIN, "musterd"), "--data-dir", host.dir).wait_ready()

    def client(self, server=None):
        return TerminalClient(self.program, self.directory, server)

    def new_directory(self, name):
        os.mkdir(os.path.join(self.directory, name))
        return os.path.join(self.directory, name)

    def member_names(self):
        return [member["server_name"] for member in self.cluster.api.done("GET", "/1.0/cluster/members?recursion=1")]

    def join(self, host, token, source, parent, fails=False):
        return self.client(host)("admin", "init", fails=fails, answers={
            "use clustering": "yes", "IP address or DNS name": host.host_address, "joining an existing cluster": "yes", "join token": token,
            "existing data is lost": "yes", '"parent" property for network "lan"': parent, '"source" property for storage pool "data"': source,
            '"source" property for storage pool "local"': "", **PRESEED})

    def test_questions_bootstrap_a_cluster_and_join_it_after_refused_attempts(self):
        self.start(0)
        first, second = self.new_server(), self.new_server()
        incus = self.client(first)
        incus("admin", "init", optional={**SHARED_IDS, "remote storage pool": "no", "store its data": ""}, answers={
            "use clustering": "yes", "IP address or DNS name": first.host_address, "joining an existing cluster": "no", "member name": "n1",
            "new local storage pool": "yes", "storage backend": "dir", "existing bridge or host interface?": "no", **SERVER_SETTINGS})
        self.assertEqual(self.member_names(), ["n1"])
        incus("storage", "create", "data", "dir", f"source={self.new_directory('disk1')}")
        incus("network", "create", "lan", "--type=macvlan", "parent=eth0")
        token = incus("cluster", "add", "n2", "--quiet").split()[-1]
        source = self.new_directory("disk2")

        self.assertIn('"eht0"', self.join(second, token, source, "eht0", fails=True).split("Error:")[1])
        self.assertIn("/missing", self.join(second, token, source + "/missing", "eth0", fails=True).split("Error:")[1])
        self.assertEqual(self.member_names(), ["n1"])
        second.kill()
        second.lose_data_dir()
        self.join(self.start_empty(second), token, source, "eth0")

        self.assertEqual(self.member_names(), ["n1", "n2"])
        self.assertEqual(os.readlink(os.path.join(second.dir, "storage-pools/data")), source)
        network = self.cluster.api.done("GET", "/1.0/networks/lan?target=n2")
        self.assertEqual((network["status"], network["config"]["parent"]), ("Created", "eth0"))

    def test_questions_set_up_a_standalone_server(self):
        self.start(0)
        host = self.new_server()
        self.client(host)("admin", "init", optional={**SHARED_IDS, "store its data": ""}, answers={
            "use clustering": "no", "new storage pool?": "yes", "Name of the new storage pool": "main", "storage backend": "dir",
            "new local network bridge": "yes", "new bridge be called": "br0", "IPv4 address": "auto", "IPv6 address": "none",
            "available over the network": "yes", "Address to bind to": "all", "Port to bind to": "8443", **SERVER_SETTINGS})
        devices = host.unix().done("GET", "/1.0/profiles/default")["devices"]
        self.assertEqual((devices["root"]["pool"], devices["eth0"]["network"]), ("main", "br0"))
        self.assertEqual(len(host.addresses("dev", "br0") - {address for address in host.addresses() if ":" in address}), 1)
        self.assertEqual(host.tls().get("/1.0").status, 200)

    def test_remote_is_added_with_a_token_and_with_questions(self):
        self.start(1)
        host, api = self.cluster[0], self.cluster.api
        for name in ("shop", "blog"):
            api.done("POST", "/1.0/projects", {"name": name})

        def token(*arguments):
            return self.client(host)("config", "trust", "add", "--quiet", *arguments).split()[-1]
        admin, tenant = self.client(), self.client()
        admin("remote", "add", "there", token("admin"))
        self.assertIn("n1", admin("cluster", "list", "there:"))
        tenant("remote", "add", "there", host.address, answers={
            "ok (y/n": "y", "Trust token": token("tenant", "--restricted", "--projects", "shop,blog"), "Name of the project": "blog"})
        self.assertEqual(sorted(project["name"] for project in json.loads(tenant("query", "there:/1.0/projects?recursion=1"))), ["blog", "shop"])

    def test_confirmations_evacuate_restore_delete_and_remove(self):
        self.start(2)
        api, incus = self.cluster.api, self.client(self.cluster[0])
        incus("init", "tiny", "web", "--target", "n2")
        for verb, location in (("evacuate", "n1"), ("restore", "n2")):
            incus("cluster", verb, "n2", answers={"Are you sure": "yes"})
            self.assertEqual(api.done("GET", "/1.0/instances/web")["location"], location)
        incus("snapshot", "create", "web", "before")
        incus("snapshot", "delete", "--interactive", "web", "before", answers={"(yes/no)": "yes"})
        self.assertEqual(api.done("GET", "/1.0/instances/web/snapshots"), [])
        incus("delete", "--interactive", "web", answers={"(yes/no)": "yes"})
        self.assertEqual(api.done("GET", "/1.0/instances"), [])

        incus("project", "create", "shop")
        upload_image(api, self.directory, project="shop")
        for command in ("profile create extra", "storage volume create default files", "launch tiny web --storage default --profile extra"):
            incus(*command.split(), "--project", "shop")
        incus("project", "delete", "--force", "shop", answers={"(yes/no)": "yes"})
        self.assertEqual(api.done("GET", "/1.0/projects"), ["/1.0/projects/default"])

        self.cluster[1].power_off()
        incus("cluster", "remove", "--force", "n2", answers={"(yes/no)": "yes"})
        self.assertEqual(self.member_names(), ["n1"])

    def test_recovery_finds_the_instances_of_a_lost_database(self):
        self.start(0)
        host, source = self.new_server(), self.new_directory("disk")
        incus = self.client(host)
        incus("storage", "create", "data", "dir", f"source={source}")
        image = upload_image(host.unix(), self.directory)
        incus("init", "tiny", "web", "--storage", "data")
        host.kill()
        host.lose_data_dir()
        self.start_empty(host)
        refusal = incus("admin", "recover", fails=True, answers={
            "recover another storage pool": "yes", "Name of the storage pool": "data", "storage backend": "dir", "Source of the storage pool": source,
            "Additional storage pool configuration": "", "another storage pool": "no", "continue with scanning": "yes"})
        self.assertIn("Create it first", refusal)  # unlike Incus, the recovery creates no pools
        with open(os.path.join(source, ".muster-pool"), "w", encoding="ascii"):  # an empty marker releases the pool from its former server
            pass
        incus("storage", "create", "data", "dir", f"source={source}")
        answers = {"another storage pool": "no", "continue with scanning": "yes", "those to be recovered": "yes"}
        self.assertIn(f"needs the image {image[:12]}", incus("admin", "recover", answers=answers, fails=True))  # the instance has never run
        incus("image", "import", os.path.join(self.directory, "tiny.tar.gz"))
        incus("admin", "recover", answers=answers)
        self.assertEqual(host.unix().done("GET", "/1.0/instances"), ["/1.0/instances/web"])

    def test_edit_commands_store_what_the_editor_has_written(self):
        self.start(1)
        api, incus = self.cluster.api, self.client(self.cluster[0])
        for command in ("init tiny web", "snapshot create web s", "storage volume create default files", "storage volume snapshot create default files s",
                        "network create br0 ipv4.address=10.90.0.1/24 ipv6.address=none", "network acl create rules", "network zone create example.org",
                        "network zone record create example.org www", "network forward create br0 192.0.2.1", "cluster group create fast",
                        "network create lan --type=ovn ipv4.address=10.91.0.1/24 ipv6.address=none", "network load-balancer create lan 192.0.2.2"):
            incus(*command.split())
        self.client()("remote", "add", "there", incus("config", "trust", "add", "--quiet", "laptop").split()[-1])
        certificate, = (one["fingerprint"] for one in api.done("GET", "/1.0/certificates?recursion=1") if one["name"] == "laptop")
        volume, image = "storage-pools/default/volumes/custom/files", api.done("GET", "/1.0/images/aliases/tiny")["target"]

        def edit(command, script):
            editor = os.path.join(self.directory, "editor")
            with open(os.open(editor, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o755), "w", encoding="ascii") as file:
                file.write(f"#!/bin/sh\nexec sed -i '{script}' \"$1\"\n")
            if self.program == CLIENT_7 and "zone record" in command:  # this client fails to render a record for the editor
                subprocess.run([*incus.command, *command.split()], input="description: edited", text=True, env=incus.env, timeout=60, check=True)
                return
            incus(*command.split(), env={"VISUAL": editor, "EDITOR": editor})

        for command, path in {
                "cluster edit n1": "cluster/members/n1", "cluster group edit fast": "cluster/groups/fast", "config edit web": "instances/web",
                f"config trust edit {certificate}": f"certificates/{certificate}", "network edit br0": "networks/br0",
                "network acl edit rules": "network-acls/rules", "network zone edit example.org": "network-zones/example.org",
                "network zone record edit example.org www": "network-zones/example.org/records/www",
                "network forward edit br0 192.0.2.1": "networks/br0/forwards/192.0.2.1",
                "network load-balancer edit lan 192.0.2.2": "networks/lan/load-balancers/192.0.2.2", "profile edit default": "profiles/default",
                "project edit default": "projects/default", "storage edit default": "storage-pools/default", "storage volume edit default files": volume,
                "storage volume edit default files/s": f"{volume}/snapshots/s"}.items():
            with self.subTest(command):
                edit(command, "s/^description:.*/description: edited/")
                self.assertEqual(api.done("GET", f"/1.0/{path}")["description"], "edited")
        api.done("PATCH", "/1.0", {"config": {"user.note": "before"}})
        for command, script, path, expected in (
                ("config edit", "s/user.note:.*/user.note: edited/", "", '"user.note": "edited"'),
                ("image edit tiny", "s/^public:.*/public: true/", f"/images/{image}", '"public": true'),
                ("config edit web/s", "s/^expires_at:.*/expires_at: 2099-01-01T00:00:00Z/", "/instances/web/snapshots/s", '"expires_at": "2099-'),
                ("config metadata edit web", "s/^creation_date:.*/creation_date: 12345/", "/instances/web/metadata", '"creation_date": 12345')):
            with self.subTest(command):
                edit(command, script)
                self.assertIn(expected, json.dumps(api.done("GET", f"/1.0{path}")))

    def test_automatic_roles_are_neither_added_nor_removed(self):
        self.start(2)
        api, incus = self.cluster.api, self.client(self.cluster[0])

        def roles():
            return [sorted(member["roles"]) for member in api.done("GET", "/1.0/cluster/members?recursion=1")]
        automatic = [["database", "database-leader"], ["database-standby"]]
        wait_for(lambda: roles() == automatic)
        for name, held in zip(("n1", "n2"), automatic):
            for role in ("database", "database-leader", "database-standby"):
                verb, refusal = ("remove", "dropped") if role in held else ("add", "added")
                self.assertIn(f'"{role}" role cannot be {refusal}', incus("cluster", "role", verb, name, role, fails=True))
            incus("cluster", "role", "add", name, "event-hub")
        self.assertEqual(roles(), [held + ["event-hub"] for held in automatic])


class Client6(Dialogues, unittest.TestCase):
    program = CLIENT_6


class Client7(Dialogues, unittest.TestCase):
    program = CLIENT_7


if __name__ == "__main__":
    unittest.main()
