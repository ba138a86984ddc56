"""Every way to join takes member-specific values and checks them alike, and a token's holder reads nothing but the questions."""
import json
import os
import re
import subprocess
import time
import unittest

from clients import make_certificate
from hosts import LINK, Hosts
from loopback import BIN, ROOT, Cluster, wait_for

INCUS = os.path.join(ROOT, "build/incus-client/incus")
PARENT = "--network=lan:parent=eth0"


def join_by_command(host, token, options):
    done = subprocess.run([*host.prefix, *host.muster_command("join", token, *options)], capture_output=True, text=True, timeout=90)
    return done.returncode, done.stdout + done.stderr


def join_by_preseed(host, token, options):
    values = [re.fullmatch(r"--(\w+)=(.*?):(.*?)=(.*)", option).groups() for option in options]
    preseed = {"cluster": {"enabled": True, "server_address": host.address, "cluster_token": token, "member_config": [
        {"entity": "network" if kind == "network" else "storage-pool", "name": name, "key": key, "value": value} for kind, name, key, value in values]}}
    done = subprocess.run([*host.prefix, INCUS, "admin", "init", "--preseed"], input=json.dumps(preseed), capture_output=True, text=True, timeout=90,
                          env={**os.environ, "INCUS_DIR": host.dir, "HOME": os.path.dirname(host.dir)})
    return done.returncode, done.stdout + done.stderr


def join_at_start(host, token, options):
    """Restarts the daemon with --join. After a refusal, starts the daemon again as a standalone server."""
    host.kill()
    offset = len(host.log_text())
    host.start("--join", token, *options)
    wait_for(lambda: not host.is_running() or "serves" in host.log_text()[offset:])
    code, output = host.process.poll() or 0, host.log_text()[offset:]
    if code != 0:
        host.start().wait_ready()
    return code, output


WAYS = (join_by_command, join_by_preseed, join_at_start)


class JoinValues(unittest.TestCase):
    def setUp(self):
        self.cluster = Hosts(0)
        self.addCleanup(self.cluster.close)
        self.cluster.join(self.cluster.add_host())
        self.api = self.cluster.api
        self.api.done("POST", "/1.0/storage-pools", {"name": "data", "driver": "dir"})
        self.api.done("POST", "/1.0/networks", {"name": "lan", "type": "macvlan", "config": {"parent": "eth0"}})
        self.api.done("POST", "/1.0/networks", {"name": "br0", "config": {"ipv4.address": "10.90.0.1/24", "ipv6.address": "none"}})

    def new_server(self):
        """Returns a standalone server, its join token, and an empty directory."""
        host = self.cluster.add_host()
        self.cluster.members.append(host)
        host.start().wait_ready()
        os.mkdir(host.dir + ".disk")
        return host, self.cluster[0].muster("token", host.name).stdout.strip(), host.dir + ".disk"

    def is_member(self, host):
        return self.api.get(f"/1.0/cluster/members/{host.name}").status == 200

    def config(self, path, host):
        return self.api.done("GET", f"/1.0/{path}?target={host.name}")["config"]

    def warnings(self, host, kind):
        return [one["last_message"] for one in self.api.done("GET", "/1.0/warnings?recursion=1") if (one["location"], one["type"]) == (host.name, kind)]

    def test_wrong_values_are_refused_in_every_way_and_leave_the_token_usable(self):
        self.api.done("POST", "/1.0/storage-pools", {"name": "fast", "driver": "btrfs", "config": {"size": "120MiB"}})
        for join in WAYS:
            host, token, disk = self.new_server()
            host.unix().done("POST", "/1.0/networks", {"name": "own0", "config": {"ipv4.address": "none", "ipv6.address": "none"}})
            for named, options in (("Missing network", []), ("lna:parent", ["--network=lna:parent=eth0"]),
                                   ("which the join removes", ["--network=lan:parent=own0"]),
                                   ("isn't a directory", [PARENT, "--pool=data:source=/etc/passwd"]),
                                   ("eht0", ["--network=lan:parent=eht0"]),
                                   ("banana", [PARENT, "--network=br0:bgp.ipv4.nexthop=banana"]),
                                   ("eth7", [PARENT, "--network=br0:bridge.external_interfaces=eth7"]),
                                   ("eth8", [PARENT, "--network=br0:bridge.external_interfaces=vlan5/eth8/5"]),
                                   (f"{disk}/missing", [PARENT, f"--pool=data:source={disk}/missing"]),
                                   ("relative", [PARENT, "--pool=data:source=relative"]),
                                   ("/dev/missing", [PARENT, "--pool=fast:source=/dev/missing"]),
                                   ("plenty", [PARENT, "--pool=fast:size=plenty"]),
                                   ("two different values", [PARENT, "--network=lan:parent=lo"])):
                with self.subTest(join.__name__, options=options):
                    code, output = join(host, token, options)
                    self.assertEqual(code, 1, output)
                    self.assertIn(named, output)
                    self.assertFalse(self.is_member(host) or host.unix().done("GET", "/1.0/cluster")["enabled"])
            code, output = join(host, token, [PARENT, f"--pool=data:source={disk}", "--pool=fast:size=130MiB"])
            self.assertEqual(code, 0, output)
            self.assertEqual(os.readlink(os.path.join(host.dir, "storage-pools/data")), disk)
            self.assertEqual(os.path.getsize(os.path.join(host.dir, "disks/fast.img")), 130 << 20)
            self.assertEqual(self.config("networks/lan", host)["parent"], "eth0")
            self.assertEqual(self.warnings(host, "Member-specific values were not used"), [])

    def test_unknown_pools_networks_and_keys_are_named_in_a_warning(self):
        for join in WAYS:
            host, token, disk = self.new_server()
            unused = [f"--pool=dta:source={disk}", f"--pool=data:Source={disk}", "--pool=data:zfs.pool_name=tank", "--network=wan:parent=eth0",
                      "--network=br0:ipv4.address=10.91.0.1/24"]
            code, output = join(host, token, [PARENT, "--pool=blank:source=", *unused])
            self.assertEqual(code, 0, output)
            warning, = self.warnings(host, "Member-specific values were not used")
            for option in unused:
                self.assertIn(option.split("=", 1)[1], warning)
                self.assertIn(option.split("=", 1)[1], host.log_text() if join is join_by_preseed else output)
            self.assertNotIn("blank", warning)
            self.assertNotIn("zfs.pool_name", self.config("storage-pools/data", host))

    def test_parent_and_source_that_the_join_creates_are_accepted(self):
        host, token, _ = self.new_server()
        code, output = join_by_command(host, token, ["--network=lan:parent=br0", f"--pool=data:source={host.dir}/storage-pools/data"])
        self.assertEqual(code, 0, output)
        self.assertNotIn("Warning", output)
        self.assertEqual(self.api.done("GET", "/1.0/networks/lan?target=n2")["status"], "Created")

    def test_pool_and_network_that_fail_after_the_join_are_reported(self):
        for join in (join_by_command, join_at_start):
            host, token, disk = self.new_server()
            os.mkdir(os.path.join(disk, "photos"))
            host.run("ip", "link", "add", "br0", "type", "bridge")
            code, output = join(host, token, [PARENT, f"--pool=data:source={disk}"])
            self.assertEqual((code, self.is_member(host)), (0, True), output)
            self.assertRegex(output, "Storage pool \"data\" is unavailable on this member: .*isn't empty")
            self.assertRegex(output, 'Network "br0" is unavailable on this member: .*already exists')
            self.assertEqual([len(self.warnings(host, kind)) for kind in ("Storage pool unavailable", "Network unavailable")], [1, 1])

    def test_replacement_is_checked_with_the_values_that_it_inherits(self):
        host, token, disk = self.new_server()
        self.assertEqual(join_by_command(host, token, [PARENT, f"--pool=data:source={disk}"])[0], 0)
        settings = {"failure_domain": "rack2", "description": "left", "config": {"scheduler.instance": "manual"}}
        self.api.done("PATCH", "/1.0/cluster/members/n2", {**settings, "roles": ["event-hub"]})
        host.power_off()
        host.lose_data_dir()
        os.rename(disk, disk + ".lost")
        host.power_on()
        token = wait_for(lambda: self.cluster[0].muster("token", host.name, "--replace").stdout.strip(), every_s=0.2)
        code, output = join_by_command(host, token, [])
        self.assertEqual((code, disk in output), (1, True), output)
        self.assertEqual(join_by_command(host, token, ["--pool=data:source="])[0], 0)
        replacement = self.api.done("GET", "/1.0/cluster/members/n2")
        self.assertEqual(({key: replacement[key] for key in settings}, replacement["roles"][0]), (settings, "event-hub"))
        self.assertEqual(self.config("networks/lan", host)["parent"], "eth0")

    def test_witness_asks_the_same_questions_as_a_server(self):
        witness, token, _ = self.new_server()
        self.assertEqual(join_by_command(witness, token, ["--witness"])[0], 0)
        questions = witness.unix().done("GET", "/1.0/cluster")["member_config"]
        self.assertEqual([(one["name"], one["key"]) for one in questions], [("lan", "parent"), ("data", "source"), ("default", "source")])

    def test_daemon_reads_values_from_its_configuration_file_and_only_for_a_join(self):
        host, token, disk = self.new_server()
        host.kill()
        self.assertEqual(host.start("--join", token, "--pool", "data").process.wait(60), os.EX_CONFIG)
        with open(host.dir + ".yaml", "w", encoding="ascii") as file:
            file.write(f"join: {token}\npool: data:source={disk}\nnetwork:\n- lan:parent=eth0\n- br0:bgp.ipv4.nexthop=192.0.2.1\n")
        host.start("--config", host.dir + ".yaml").wait_ready()
        self.assertEqual(self.config("storage-pools/data", host)["source"], disk)
        self.assertEqual(self.config("networks/br0", host)["bgp.ipv4.nexthop"], "192.0.2.1")
        host.kill()
        host.start(PARENT).wait_ready()  # the used token was removed from the configuration
        wait_for(lambda: "--network and --pool have no effect" in host.log_text())

    def test_values_do_not_refer_to_a_tenants_network_of_the_same_name(self):
        self.api.done("POST", "/1.0/projects", {"name": "shop", "config": {"features.networks": "true"}})
        self.api.done("POST", "/1.0/networks?project=shop", {"name": "wan", "type": "ovn", "config": {"network": "none"}})
        self.api.done("POST", "/1.0/networks", {"name": "wan", "type": "macvlan", "config": {"parent": "eth0"}})
        host, token, _ = self.new_server()
        code, output = join_by_command(host, token, [PARENT, "--network=wan:parent=eth0"])
        self.assertEqual(code, 0, output)
        self.assertEqual(self.config("networks/wan", host)["parent"], "eth0")
        self.assertNotIn("parent", self.api.done("GET", "/1.0/networks/wan?project=shop&target=n2")["config"])


class Manual(unittest.TestCase):
    def test_preseeds_of_the_manual_form_a_cluster(self):
        with open(os.path.join(ROOT, "docs/how-to/members.md"), encoding="utf-8") as manual:
            preseeds = re.findall(r"```yaml\n(.*?)```", manual.read(), re.S)
        with Hosts(0) as cluster:
            for preseed in preseeds:
                host = cluster.add_host()
                cluster.members.append(host)
                host.spawn(os.path.join(BIN, "musterd"), "--data-dir", host.dir).wait_ready()
                os.mkdir(host.dir + ".disk")
                preseed = preseed.replace("10.0.0.", f"{LINK}.").replace("/srv/data", host.dir + ".disk")
                if "TOKEN" in preseed:
                    preseed = preseed.replace("TOKEN", cluster[0].muster("token", host.name).stdout.strip())
                host.run("env", f"INCUS_DIR={host.dir}", f"HOME={cluster.folder}", INCUS, "admin", "init", "--preseed", text=preseed)
            self.assertEqual(cluster.api.done("GET", "/1.0/storage-pools/data?target=n2")["config"]["source"], cluster[1].dir + ".disk")
            self.assertEqual(cluster.api.done("GET", "/1.0/networks/lan")["locations"], ["n1", "n2"])


class TokenHolder(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(1)
        self.addCleanup(self.cluster.close)
        self.member = self.cluster[0]

    def claim(self, name, token=None):
        """Presents a token as `incus admin init` does, and returns a client with the claiming certificate."""
        client = self.member.tls(*make_certificate(self.cluster.folder, name))
        token = token or self.member.muster("token", name).stdout.strip()
        self.assertEqual(client.ask("POST", "/1.0/certificates", {"type": "server", "trust_token": token}).status, 201)
        self.assertEqual(client.get("/1.0/cluster").status, 200)
        return client

    def test_holder_gets_what_a_stranger_gets_on_every_route_but_the_questions(self):
        with open(os.path.join(ROOT, "docs/reference/api.md"), encoding="utf-8") as manual:
            routes = re.findall(r"^\| (GET|HEAD|POST|PUT|PATCH|DELETE) \| `(/[^`]*)` \|", manual.read(), re.M)
        self.assertGreater(len(routes), 300)
        holder, stranger = self.claim("n2"), self.member.tls(*make_certificate(self.cluster.folder, "stranger"))
        different = []
        for method, pattern in routes:
            path = re.sub(r"\{[^}]*\}", "default", pattern)
            answers = []
            for client in (holder, stranger):
                answer = client.ask(method, path, None if method in ("GET", "HEAD") else {})
                client.close()
                answers.append((answer.status, answer.body))
            if answers[0] != answers[1]:
                different.append((method, path))
        self.assertEqual(different, [("GET", "/1.0/cluster")])
        shown = holder.done("GET", "/1.0/cluster")
        self.assertEqual((sorted(shown), {one["value"] for one in shown["member_config"]}), (["enabled", "member_config", "server_name"], {""}))

    def test_right_ends_when_the_token_is_revoked_expires_or_is_claimed_again(self):
        api = self.member.unix()
        revoked = self.claim("revoked")
        operation, = (one for one in api.done("GET", "/1.0/operations?recursion=1")["running"] if one["class"] == "token")
        api.done("DELETE", f"/1.0/operations/{operation['id']}")
        self.assertEqual(revoked.get("/1.0/cluster").status, 403)

        token = self.member.muster("token", "wiped").stdout.strip()
        before_wipe = self.claim("before", token)
        self.claim("after", token)
        self.assertEqual(before_wipe.get("/1.0/cluster").status, 403)

        api.done("PATCH", "/1.0", {"config": {"cluster.join_token_expiry": "5S"}})
        expiring = self.claim("expiring")
        time.sleep(5)  # the token's life: the right must end with it, not with the later cleanup
        self.assertEqual(expiring.get("/1.0/cluster").status, 403)


if __name__ == "__main__":
    unittest.main()
