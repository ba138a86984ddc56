"""Tests application containers from an OCI registry with the incus client: many kinds of images, malicious images, and replicas."""
import contextlib
import glob
import json
import os
import secrets
import subprocess
import tarfile
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor

from applications import ApplicationCluster, ask, asked
from hosts import run
from incus_test import INCUS, Incus
from loopback import Cluster, wait_for
from registry import Registry, busybox, command, file, directory, link

KEEP_RUNNING = "; exec sleep 9999"
DOCKER = ("--format=v2s2",)


class Applications(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.c = ApplicationCluster()
        cls.addClassCleanup(cls.c.__exit__, None)
        cls.incus, cls.registry = cls.c.incus, cls.c.registry
        cls.registry.make("idle", [], *command("echo idle" + KEEP_RUNNING))

    def launch(self, image: str, name: str, *more: str) -> None:
        self.incus("launch", image if ":" in image else f"ours:{image}", name, *more, given="")
        self.addCleanup(self.incus.run, "delete", "-f", name)

    def wait_log(self, name: str, text: str) -> None:
        try:
            wait_for(lambda: text in self.c.log_of(name), 20, 0.05)
        except AssertionError:
            self.fail(f"{name} has said {self.c.log_of(name)!r}, not {text!r}")

    def refused(self, *arguments: str) -> str:
        done = self.incus.run(*arguments, given="")
        self.assertNotEqual(done.returncode, 0, arguments)
        return done.stderr

    def test_images_of_many_kinds_run_with_their_configured_user_and_command(self) -> None:
        make = self.registry.make
        with open("/bin/busybox", "rb") as f:
            only = [[file("echo", f.read(), mode=0o755)]]
        words = ("--config.entrypoint=sh", "--config.entrypoint=-c", '--config.entrypoint=printf "<%s>" "$@"\nsleep 9999', "--config.cmd=0")
        kinds = {
            "named-user": ("33 34 /home/www\n", [], "--config.user=www", *command("echo $(id -u) $(id -g) $HOME >/dev/stdout" + KEEP_RUNNING)),
            "numbered-user": ("1234 99 bound\n", [], "--config.user=1234:99", *command("httpd -p 80 && echo $(id -u) $(id -g) bound" + KEEP_RUNNING)),
            "entry-point": ("<a b><it's \"so\">", [], *words, "--config.cmd=a b", "--config.cmd=it's \"so\""),
            "environment": ("a=b c $x|/opt:/bin\n", [], "--config.env=V=a=b c $x", "--config.env=PATH=/opt:/bin", *command('echo "$V|$PATH"' + KEEP_RUNNING)),
            "folder": ("/not/there\n", [], "--config.workingdir=/not/there", *command("pwd" + KEEP_RUNNING)),
            "volumes": ("first new\n", [[directory("data"), file("data/seed", "first")]], "--config.volume=/data", "--config.volume=/more",
                        *command("echo new >/more/f; echo $(cat /data/seed) $(cat /more/f)" + KEEP_RUNNING)),
            "whiteouts": ("kept again\n", [[directory("d"), file("d/gone"), file("d/kept"), directory("e"), file("e/old")],
                                           [file("d/.wh.gone"), directory("e"), file("e/.wh..wh..opq"), file("e/again")]],
                          *command("echo $(ls -A /d) $(ls -A /e)" + KEEP_RUNNING)),
            "many-layers": ("40 39\n", [[directory("l"), file(f"l/{n}"), file("last", str(n))] for n in range(40)],
                            *command("echo $(ls /l | wc -l) $(cat /last)" + KEEP_RUNNING)),
            "links": ("2 4750 7 through\n", [[file("a", mode=0o4750, uid=7), link("b", "a", tarfile.LNKTYPE), link("etc/resolv.conf", "../run/none")],
                                             [directory("real"), link("way", "real")], [file("way/f", "through")]],
                      *command("echo $(stat -c '%h %a %u' /b) $(cat /real/f)" + KEEP_RUNNING)),
            "own-init": ("1\n", [[file("init", "#!/bin/sh\necho $$" + KEEP_RUNNING, mode=0o755)]], "--config.entrypoint=/init"),
        }
        for name, (said, layers, *config) in kinds.items():
            make(name, layers, *config)
        make("scratch", only, "--config.entrypoint=/echo", "--config.cmd=nothing else", over="")
        make("of-docker", [], *command("echo of docker" + KEEP_RUNNING), push=DOCKER)
        self.registry.change_config("of-docker", Cmd=["sh", "-c", "echo of docker $#" + KEEP_RUNNING, "0", "", ""])
        make("deep/er/name:v1.2", [], *command("echo tagged" + KEEP_RUNNING))
        make("zstd", [[file("z", "squeezed\n")]], *command("cat /z" + KEEP_RUNNING), push=("--dest-compress-format=zstd",))
        for architecture in ("arm64", "amd64"):
            make(f"several:{architecture}", [], f"--architecture={architecture}", *command(f"echo {architecture}" + KEEP_RUNNING))
        parts = [{**self.registry.described("several", one), "platform": {"os": system, "architecture": shown}}
                 for one, system, shown in (("arm64", "linux", "arm64"), ("arm64", "unknown", "unknown"), ("amd64", "linux", "amd64"))]
        self.registry.put_manifest("several", {"schemaVersion": 2, "mediaType": "application/vnd.oci.image.index.v1+json", "manifests": parts})
        expected = {name: kind[0] for name, kind in kinds.items()} | {
            "scratch": "nothing else\n", "of-docker": "of docker 2\n", "deep/er/name:v1.2": "tagged\n", "zstd": "squeezed\n", "several": "amd64\n",
            f"idle:any@{self.registry.described('idle')['digest']}": "idle\n"}
        base = json.load(self.registry.ask("GET", "idle/manifests/latest"))["layers"][0]["digest"]
        for n, (image, said) in enumerate(expected.items()):
            with self.subTest(image):
                self.launch(f"ours:{image}", f"k{n}", "--target", "n2")
                self.wait_log(f"k{n}", said)
        self.assertIn("33 34 /home/www", self.incus("console", "k0", "--show-log"))
        self.assertIn("CONTAINER (APP)", self.incus("list", "k0"))
        self.assertEqual(self.registry.times_fetched(base), 1)
        self.assertGreater(max(os.stat(f).st_nlink for f in glob.glob(f"{self.c[1].dir}/storage-pools/default/images/*/rootfs/bin/busybox")), 10)
        self.assertRegex(self.refused("launch", "ours:several:arm64", "arm"), "aarch64|architecture")

    def test_keys_of_the_instance_override_image_settings_and_survive_a_rebuild(self) -> None:
        for version in "12":
            self.registry.make(f"app:{version}", [], f"--config.env=V={version}", "--config.env=W=image", "--config.stopsignal=SIGUSR1",
                               *command(f"trap 'sleep 2; echo calmly; exit' USR1; echo {version} $V $W $(id -u); sleep 9999 & wait"))
        self.launch("ours:app:1", "app", "-c", "environment.W=mine", "-c", "oci.uid=5")
        self.wait_log("app", "1 1 mine 5\n")
        self.incus("stop", "app")
        self.wait_log("app", "calmly")
        self.incus("publish", "app", "--alias", "published")
        self.incus("rebuild", "ours:app:2", "app")
        self.incus("start", "app")
        self.wait_log("app", "2 2 mine 5\n")
        self.launch("local:published", "again")
        self.wait_log("again", "1 1 image 5\n")
        for key in ("oci.entrypoint='open", "oci.dns.search=a\nnameserver 6.6.6.6", "oci.dns.nameservers=x", "oci.healthcheck=http:x",
                    "application.replicas=2"):
            self.assertIn(key.split("=")[0], self.refused("config", "set", "app", key))

    def test_static_addresses_and_dns_names_work_without_dhcp(self) -> None:
        self.launch("idle", "near", "-n", "lan", "--target", "n2")
        self.launch("idle", "far", "-n", "lan", "--target", "n3")
        for name in ("far", "localhost"):
            wait_for(lambda: self.incus.run("exec", "near", "--", "ping", "-c1", "-W1", name, given="").returncode == 0)
        self.launch("idle", "stated", "-c", "oci.address=192.0.2.7/24", "-c", "oci.gateway=192.0.2.1", "-c", "oci.dns.nameservers=192.0.2.53")
        self.incus("config", "device", "add", "stated", "eth0", "nic", "nictype=p2p")
        self.assertRegex(self.c.inside("stated", "ip route; cat /etc/resolv.conf"), r"(?s)via 192.0.2.1 .*src 192.0.2.7.*nameserver 192.0.2.53")

    def test_process_failure_restarts_the_container_with_backoff(self) -> None:
        self.launch("idle", "fails", "-c", "oci.entrypoint=sh -c 'echo try; exit 3'")
        self.launch("idle", "done", "-c", "oci.entrypoint=echo once")
        self.launch("idle", "gone", "-c", "oci.entrypoint=false", "--ephemeral")
        wait_for(lambda: "code 3 and will be restarted in 4 s" in self.c.warnings(), 40)
        self.assertEqual((self.c.log_of("fails"), self.c.log_of("done")), ("try\n" * 4, "once\n"))
        wait_for(lambda: self.c.shown("gone") is None, 40)  # its deletion is independent of the other containers' restarts
        self.assertEqual(self.c.shown("done")["status"], "Stopped")
        self.incus("stop", "fails")
        self.assertNotIn("volatile.last_state.power", self.c.shown("fails")["config"])

    def test_process_that_fails_the_health_check_of_its_image_is_restarted(self) -> None:
        self.registry.make("checked", [], *command("touch /tmp/well; echo up" + KEEP_RUNNING), push=DOCKER)
        self.registry.change_config("checked", Healthcheck={"Test": ["CMD-SHELL", "test -e /tmp/well"], "Interval": 10**9, "Retries": 2})
        self.launch("checked", "checked")
        wait_for(lambda: self.c.shown("checked")["config"].get("volatile.health") == "healthy")
        self.c.inside("checked", "rm /tmp/well")
        self.wait_log("checked", "up\nup\n")
        wait_for(lambda: "unhealthy" not in self.c.warnings() and self.c.shown("checked")["config"]["volatile.health"] == "healthy")

    def test_a_private_registry_requires_a_password_that_is_never_shown_or_logged(self) -> None:
        self.registry.make("private", [], *command("echo private" + KEEP_RUNNING))
        self.incus("remote", "add", "locked", self.registry.private_url, "--protocol=oci")
        self.assertIn("USER:PASSWORD", self.refused("launch", "locked:private", "p"))
        source = {"type": "image", "protocol": "oci", "alias": "private", "server": self.registry.private_url.replace("//", "//me:o%20p%3Aen@")}
        self.c[0].unix(60).done("POST", "/1.0/instances", {"name": "p", "source": source, "start": True})
        self.wait_log("p", "private")
        self.assertNotIn("o%20p", self.incus("query", "/1.0/images?recursion=1") + "".join(m.log_text() for m in self.c.members))
        self.assertIn("unknown", self.refused("launch", "ours:nowhere", "q"))

    def test_clients_of_restricted_projects_pull_only_from_allowed_registries(self) -> None:
        key, certificate = f"{self.c.folder}/tenant.key", f"{self.c.folder}/tenant.crt"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=t",
                        "-keyout", key, "-out", certificate], check=True, capture_output=True)
        self.incus("project", "create", "tenant", "-c", "restricted=true")
        self.incus("config", "trust", "add-certificate", certificate, "--restricted", "--projects", "tenant")
        tenant = self.c[1].tls(certificate, key, 60)
        request = {"name": "t", "start": True, "config": {"oci.uid": "7"}, "devices": {"root": {"type": "disk", "path": "/", "pool": "default"}},
                   "source": {"type": "image", "protocol": "oci", "alias": "base", "server": self.registry.url}}
        with self.assertRaisesRegex(AssertionError, "images.registries"):
            tenant.done("POST", "/1.0/instances?project=tenant", request)
        self.incus("config", "set", f"images.registries={self.registry.host}")
        self.registry.make("tenants", [[file("t")]], *command("id" + KEEP_RUNNING), over="", push=())
        tenant.done("POST", "/1.0/instances?project=tenant", {**request, "start": False, "source": {**request["source"], "alias": "tenants"}})

    def test_hostile_images_cannot_modify_host_files(self) -> None:
        bait = os.path.join(self.c.folder, "bait")
        os.mkdir(bait)
        with open(f"{bait}/secret", "w") as f:
            f.write("secret:x:77:77::/:/bin/sh\n")
        node = {"type": tarfile.BLKTYPE, "devmajor": 254, "mode": 0o666}
        hostile = {
            "dots": ([[file(f"../../../../../../../..{bait}/secret", "x"), file(f"{bait}/new", "x")]],),
            "through-a-link": ([[link("out", bait)], [file("out/secret", "x"), file("out/new", "x")]],),
            "whiteout-through-a-link": ([[link("out", bait)], [file("out/.wh.secret"), file("out/.wh..wh..opq")]],),
            "hard-link-out": ([[link("mine", f"../../../../../../..{bait}/secret", tarfile.LNKTYPE)]],),
            "root-is-a-link": ([[link(".", bait), file("new", "x")]],),
            "etc-is-a-link": ([[file(".wh.etc")], [link("etc", bait)]],),
            "own-files-are-links": ([[link(f"etc/{name}", f"{bait}/secret") for name in ("hosts", "hostname", "resolv.conf")]],),
            "mount-points-are-links": ([[link(name, bait) for name in ("dev", "proc", "sys")]],),
            "volume-through-a-link": ([[link("out", bait)]], "--config.volume=/out/new", "--config.workingdir=/out/../../../bait/newer"),
            "users-of-the-server": ([[link("etc/passwd", f"{bait}/secret")]], "--config.user=secret"),
            "users-on-a-disk": ([[("etc/passwd", node)]], "--config.user=www"),
            "devices-are-links": ([[directory("dev"), *(link(f"dev/{name}", f"{bait}/secret") for name in ("null", "console", ".init", "shm"))]],),
            "device": ([[("disk", node)]],),
            "overlay-notes": ([[directory("d", pax_headers={"SCHILY.xattr.trusted.overlay.redirect": bait})]],),
            "lines-in-environment": ([], f"--config.env=A=1\nlxc.hook.pre-start = touch {bait}/new"),
            "lines-in-folder": ([], f"--config.workingdir=/\nlxc.hook.pre-start = touch {bait}/new"),
            "lines-in-signal": ([], f"--config.stopsignal=15\nlxc.hook.pre-start = touch {bait}/new"),
        }
        privileged = {"etc-is-a-link", "own-files-are-links", "devices-are-links", "volume-through-a-link"}
        refused = {"hard-link-out", "root-is-a-link", "mount-points-are-links", "users-of-the-server", "users-on-a-disk", "lines-in-environment",
                   "lines-in-folder", "volume-through-a-link"}
        pids = [m.process.pid for m in self.c.members]
        for name, (layers, *config) in hostile.items():
            with self.subTest(name):
                self.registry.make(name, layers, *config, *command("cat /mine /etc/passwd /d/* 2>/dev/null; ls /disk; id -u; echo end" + KEEP_RUNNING))
                self.incus.run("delete", "-f", "hostile")
                done = self.incus.run("launch", f"ours:{name}", "hostile", "-n", "lan", "-c", f"security.privileged={name in privileged}", given="")
                self.assertEqual(done.returncode != 0, name in refused, done.stderr)
                if done.returncode == 0:
                    self.wait_log("hostile", "end")
                    self.assertNotRegex(self.c.log_of("hostile"), r"(?m)secret:x|^77$|^/disk")
                else:
                    self.assertRegex(done.stderr, "the image|Failed to start")
                self.incus.run("delete", "-f", "hostile")
                with open(f"{bait}/secret") as f:
                    self.assertEqual((os.listdir(bait), f.read()[:8], os.stat(f.name).st_nlink), (["secret"], "secret:x", 1))
        self.assertEqual([m.process.pid for m in self.c.members if m.is_running()], pids)
        wait_for(lambda: not glob.glob(f"{self.c.folder}/n?/stages"))  # a background job may still have one

    def test_hostile_manifests_are_refused(self) -> None:
        self.registry.make("honest", [[file("honest", os.urandom(100_000))]], *command("true"))
        honest = json.load(self.registry.ask("GET", "honest/manifests/latest")) | {"mediaType": "application/vnd.oci.image.manifest.v1+json"}
        elsewhere = {**honest["config"], "urls": [f"{self.registry.url}/elsewhere"]}
        cut = self.registry.ask("GET", f"honest/blobs/{honest['layers'][1]['digest']}").read()[:50_000]
        for why, change in (("outside its registry", {"config": elsewhere}),
                            ("cannot be unpacked", {"layers": [honest["layers"][0], honest["layers"][1] | self.registry.put_blob("honest", cut)]}),
                            ("", {"config": honest["config"] | self.registry.put_blob("honest", b"[" * 100_000)}),
                            ("", {"config": honest["config"] | self.registry.put_blob("honest", b'{"config": {"Cmd": 7}}')})):
            self.registry.put_manifest("honest", honest | change)
            self.assertIn(why, self.refused("launch", "ours:honest", "honest"))
        self.assertNotIn("honest", self.incus("image", "list"))
        with open(f"{self.registry.place}/log") as log:
            self.assertNotIn("/elsewhere", log.read())

    def test_a_layer_that_exceeds_the_unpacked_size_limit_is_refused(self) -> None:
        with open(f"{self.c.folder}/holes", "wb") as f:
            f.truncate(100 << 30)
        run("tar", "--sparse", "--format=posix", "-C", self.c.folder, "-cf", f"{self.c.folder}/bomb.tar", "holes")
        self.registry.make("bomb", [f"{self.c.folder}/bomb.tar"], *command("true"))
        self.assertIn("cannot be unpacked", self.refused("launch", "ours:bomb", "bomb"))
        self.assertEqual(glob.glob(f"{self.c.folder}/n?/stages"), [])

    def test_an_image_cannot_pass_the_bash_env_variable_to_an_lxc_hook_on_the_host(self) -> None:
        self.registry.make("steers", [], f"--config.env=BASH_ENV=$(touch {self.c.folder}/steered)", *command("echo runs" + KEEP_RUNNING))
        self.incus("init", "ours:steers", "steers", "-c", "raw.lxc=lxc.hook.mount=/bin/true", given="")
        self.addCleanup(self.incus.run, "delete", "-f", "steers")
        self.assertIn("environment.BASH_ENV", self.refused("start", "steers"))
        self.incus("config", "unset", "steers", "environment.BASH_ENV")
        self.incus("start", "steers")

    def test_each_image_tag_is_updated_when_only_the_health_check_of_its_image_has_changed(self) -> None:
        self.registry.make("tagged:moves", [], *command("true"), push=DOCKER)
        self.registry.make("tagged:stays", [], over="tagged-moves", push=DOCKER)
        self.registry.make("tagged", [], over="tagged-moves", push=DOCKER)
        for tag in ("latest", "stays"):
            self.incus("image", "copy", f"ours:tagged:{tag}", "local:", "--alias", tag, "--auto-update")
        self.registry.change_config("tagged", Healthcheck={"Test": ["CMD", "true"]})
        self.incus("image", "refresh", "latest")
        self.assertEqual(["oci.healthcheck" in self.incus("image", "show", tag) for tag in ("latest", "stays")], [True, False])

    def test_a_disk_of_type_tmpfs_has_a_size_limit_and_is_empty_after_a_restart(self) -> None:
        self.launch("idle", "memory")
        self.incus("config", "device", "add", "memory", "t", "disk", "source=tmpfs:", "path=/t", "size=1MiB", "initial.uid=33")
        for _ in range(2):
            self.assertEqual(self.c.inside("memory", "ls /t; head -c 2000000 /dev/zero >/t/f; stat -c '%a %u' /t; wc -c </t/f"), "1777 33\n1048576")
            self.incus("restart", "-f", "memory")

    def test_a_layer_with_a_wrong_digest_is_refused(self) -> None:
        self.registry.make("forged", [[file("f", "as it was made")]])
        digest = json.load(self.registry.ask("GET", "forged/manifests/latest"))["layers"][-1]["digest"][7:]
        with open(f"{self.registry.place}/store/docker/registry/v2/blobs/sha256/{digest[:2]}/{digest}/data", "r+b") as f:
            f.seek(4)
            f.write(b"\1")
        self.assertIn("igest", self.refused("launch", "ours:forged", "forged"))
        self.assertNotIn("forged", self.incus("list") + self.incus("image", "list"))


class OnABridge(unittest.TestCase):
    def test_application_containers_on_a_bridge_reach_each_other_by_name(self) -> None:
        """Also checks that `incus launch --console` shows the output of a container."""
        registry = Registry(tempfile.mktemp(prefix="registry."))
        self.addCleanup(registry.close)
        os.environ["SSL_CERT_FILE"] = registry.certificate
        registry.serve()
        registry.make("idle", [busybox()], *command("sleep 9999"), over="")
        registry.make("hello", [], *command("echo Hello, all"), over="idle")
        with Cluster(1) as c, contextlib.ExitStack() as afterwards:
            incus, bridge = Incus(c.folder, c[0].dir), "mt" + secrets.token_hex(4)
            incus("remote", "add", "ours", registry.url, "--protocol=oci")
            # A failed run may have left its bridge behind.
            taken = subprocess.check_output(["ip", "address"], text=True)
            gateway = next(address for n in range(96, 255) if (address := f"10.214.{n}.1") not in taken)
            incus("network", "create", bridge, f"ipv4.address={gateway}/24", "ipv6.address=none")
            afterwards.callback(incus, "network", "delete", bridge)
            for name in ("one", "two"):
                incus("launch", "ours:idle", name, "-n", bridge, given="")
                afterwards.callback(incus, "delete", "-f", name)
            wait_for(lambda: incus.run("exec", "one", "--", "ping", "-c1", "-W1", "two", given="").returncode == 0)
            self.assertIn(f"default via {gateway}", incus("exec", "one", "--", "ip", "route", given=""))
            keys, terminal = os.openpty()
            said = subprocess.run([INCUS, "launch", "ours:hello", "--console", "--ephemeral", "-n", bridge], env=incus.env, stdin=terminal,
                                  capture_output=True, text=True, timeout=60)
            os.close(keys), os.close(terminal)
            self.assertEqual((said.returncode, "Hello, all" in said.stdout), (0, True), said)
            wait_for(lambda: len(incus.rows("list")) == 2)


class Replicas(unittest.TestCase):
    def test_application_keeps_its_replicas_through_a_rollout_and_a_member_failure(self) -> None:
        with ApplicationCluster() as c:
            c.incus("profile", "device", "add", "default", "late", "disk", f"source={c.folder}/late", "path=/late")
            with ThreadPoolExecutor() as beside:
                begun = beside.submit(c.deploy_shop)
                wait_for(lambda: "Missing source path" in c.warnings(), 60)
                os.mkdir(f"{c.folder}/late")
                begun.result()
            self.assertEqual(sorted(i["location"] for i in c.replicas()), ["n1", "n2", "n3"])
            with asked(10) as answers:
                old = {i["name"] for i in c.replicas()}
                c.incus("profile", "set", "shop", "oci.healthcheck=http:8080/typo")
                wait_for(lambda: "does not serve" in c.warnings(), 60)
                self.assertEqual((len(c.replicas()), old <= {i["name"] for i in c.replicas()}), (4, True))
                fingerprint = c.renew("two")
                c.incus("profile", "set", "shop", "oci.healthcheck=http:8080/")
                new = c.wait_replicas(3, fingerprint)
            self.assertEqual({said for _, said in answers}, {"one", "two"})
            self.assertEqual(sorted(i["location"] for i in new), ["n1", "n2", "n3"])

            c.incus("config", "set", "cluster.offline_threshold=10")
            c[2].power_off()
            wait_for(lambda: all(ask(1) == "two" for _ in range(30)))
            wait_for(lambda: sum(i["location"] != "n3" and i["config"].get("volatile.health") == "healthy" for i in c.replicas()) == 3, 60, 0.2)
            c.restart(c[2])
            self.assertEqual(len({i["location"] for i in c.wait_replicas(3)}), 3)
            c.incus("profile", "set", "shop", "application.replicas=0")
            wait_for(lambda: not c.replicas(), 60, 0.2)


if __name__ == "__main__":
    unittest.main()
