"""Tests how muster interprets and pulls OCI images, and how it handles the files and logs of application containers."""
import contextlib
import http.server
import json
import os
import re
import ssl
import tempfile
import threading
import time
import unittest
from unittest import mock

from image_builder import damage, has_intact_file
from incus_test import Incus
from loopback import Cluster, wait_for
from registry import Registry, busybox, command, file, directory, link

KEEP_RUNNING = "; trap exit TERM; sleep 9999 & wait"
DOCKER = ("--format=v2s2",)
INDEX = "application/vnd.oci.image.index.v1+json"
SECOND = 10**9


class OciImages(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.registry = Registry(tempfile.mktemp(prefix="registry."))
        cls.addClassCleanup(cls.registry.close)
        os.environ["SSL_CERT_FILE"] = cls.registry.certificate
        cls.registry.serve()
        cls.registry.make("base", [busybox()], over="")
        cls.c = cls.enterClassContext(Cluster(2))
        cls.incus = Incus(cls.c.folder, cls.c[0].dir)
        cls.incus("remote", "add", "ours", cls.registry.url, "--protocol=oci")

    def launch(self, image: str, name: str, *more: str) -> None:
        self.incus("launch", f"ours:{image}", name, "--target", "n1", *more, given="")
        self.addCleanup(self.incus.run, "delete", "-f", name)

    def inside(self, name: str, script: str) -> str:
        return self.incus("exec", name, "--", "sh", "-c", script, given="").strip()

    def log_of(self, name: str) -> str:
        return self.c[0].muster("logs", name).stdout

    def key(self, name: str, key: str) -> str:
        return self.incus("config", "get", name, key).strip()

    def pull(self, server: str, name: str, **more: object) -> None:
        self.c[0].unix(60).done("POST", "/1.0/images", {"source": {"type": "image", "protocol": "oci", "server": server, "alias": name}, **more})

    def test_home_of_the_image_wins_against_the_entry_in_passwd(self) -> None:
        for name, user, variables, home in (("named", "www", ["HOME=/data"], "/data"), ("numbered", "1001", ["HOME=/data"], "/data"),
                                            ("homeless", "www", [], "/home/www")):
            self.registry.make(name, [], f"--config.user={user}", *(f"--config.env={one}" for one in variables),
                               *command('echo "HOME=$HOME."' + KEEP_RUNNING))
            self.launch(name, name)
            self.assertIn(f"HOME={home}.", wait_for(lambda name=name: self.log_of(name)))

    def test_image_settings_are_overridden_by_profiles_and_instance_keys(self) -> None:
        self.registry.make("layer", [], "--config.user=www", "--config.env=V=image", "--config.env=EMPTY=",
                           *command('echo "$(id -u) $V ${EMPTY-unset}."' + KEEP_RUNNING))
        self.incus("profile", "create", "above")
        self.launch("layer", "layer", "-p", "default", "-p", "above", "-c", "oci.uid=0")
        self.assertEqual(self.key("layer", "environment.V"), "image")
        self.incus("config", "set", "layer", "oci.entrypoint=true", "user.other=1")
        for key in ("oci.uid", "oci.entrypoint"):
            self.incus("config", "unset", "layer", key)
        self.incus("profile", "set", "above", "environment.V=profile")
        self.incus("restart", "layer")
        self.incus("config", "set", "layer", "environment.V=image")
        self.incus("restart", "layer")
        wait_for(lambda: self.log_of("layer") == "0 image .\n33 profile .\n33 image .\n")
        self.assertEqual(self.key("layer", "oci.uid"), "33")

    def test_failures_of_health_checks_during_a_slow_start_do_not_restart_the_container(self) -> None:
        self.registry.make("slow", [], *command("echo begins; sleep 4; touch /tmp/up" + KEEP_RUNNING), push=DOCKER)
        self.registry.change_config("slow", Healthcheck={"Test": ["CMD-SHELL", "test -e /tmp/up"], "StartPeriod": SECOND})
        self.launch("slow", "slow")
        wait_for(lambda: self.key("slow", "volatile.health") == "healthy", 30, 0.2)
        self.assertEqual(self.log_of("slow"), "begins\n")

    def test_unhealthy_container_gets_its_stop_signal_and_starts_again(self) -> None:
        self.registry.make("ill", [], "--config.stopsignal=SIGUSR1", *command("trap 'echo ends; exit' USR1; echo begins; sleep 9999 & wait"))
        self.launch("ill", "ill", *(f"-coci.healthcheck{key}" for key in ("=false", ".start=1", ".interval=1", ".retries=1")))
        wait_for(lambda: self.log_of("ill").startswith("begins\nends\nbegins\n"), 30, 0.2)

    def test_port_health_check_passes_without_a_network_interface(self) -> None:
        self.registry.make("alone", [], *command("httpd -p 80" + KEEP_RUNNING))
        self.launch("alone", "alone", "-c", "oci.healthcheck=tcp:80")
        wait_for(lambda: self.key("alone", "volatile.health") == "healthy")

    def test_timed_out_health_checks_leave_no_processes(self) -> None:
        self.registry.make("hangs", [], *command("true" + KEEP_RUNNING))
        self.launch("hangs", "hangs", "-c", "oci.healthcheck=sh -c 'echo >>/tmp/tries; sleep 777 || false'", "-c", "oci.healthcheck.timeout=1")
        wait_for(lambda: int(self.inside("hangs", "cat /tmp/tries | wc -l")) >= 4, 30, 0.5)
        self.assertLessEqual(int(self.inside("hangs", "ps | grep -c '  sleep 77[7]' || true")), 1)

    def test_rebuild_keeps_the_data_in_volumes_that_the_image_declares(self) -> None:
        for version in "12":
            layer = [directory("srv"), directory("srv/data", uid=33), file("srv/data/seed", version), file("srv/data/removed"), file("version", version)]
            self.registry.make(f"db:{version}", [[*layer, link("way", "/srv")]], "--config.volume=/way/data", *command("true" + KEEP_RUNNING))
        self.launch("db:1", "db")
        self.inside("db", "cd /srv/data; echo rows >table; chown 33:34 table; rm removed; touch /other")
        self.incus("stop", "db")
        self.registry.make("db:none", [[directory("srv"), link("way", "/srv")]], *command("true" + KEEP_RUNNING))
        self.incus("rebuild", "ours:db:none", "db")  # this image declares no volume, and the next rebuild must still keep the data
        self.incus("rebuild", "ours:db:2", "db")
        self.incus("start", "db")
        self.assertEqual(self.inside("db", "cd /srv/data; echo $(ls . /other 2>/dev/null) $(cat seed table /version) $(stat -c %u:%g . table)"),
                         ".: seed table 1rows 2 33:0 33:34")

    def test_empty_volume_is_initialised_with_the_content_and_owner_from_the_image(self) -> None:
        self.registry.make("seeds", [[directory("data", uid=33, mode=0o700), file("data/seed", "first", uid=33)]], *command("true" + KEEP_RUNNING))
        self.incus("storage", "volume", "create", "default", "seeded", "--target", "n1")
        self.launch("seeds", "seeds")
        self.incus("stop", "seeds")
        self.incus("config", "device", "add", "seeds", "data", "disk", "pool=default", "source=seeded", "path=/data")
        self.incus("start", "seeds")
        self.assertEqual(self.inside("seeds", "stat -c '%u %a' /data; cat /data/seed; rm /data/seed"), "33 700\nfirst")
        self.incus("restart", "seeds")
        self.assertEqual(self.inside("seeds", "ls /data"), "")

    def test_configured_oci_files_are_read_only_and_not_stored_in_the_root_disk(self) -> None:
        self.registry.make("files", [], "--config.user=www", *command("true" + KEEP_RUNNING))
        self.launch("files", "files", "-c", "oci.files.key.pem.content=two\nlines", "-c", "oci.files.key.pem.mode=0400",
                    "-c", "oci.files.conf.content=a=b", "-c", "oci.files.conf.path=/etc/my app/conf")
        self.assertEqual(self.inside("files", "cd /run/secrets; stat -c '%u %a' key.pem; echo x 2>/dev/null >key.pem; cat key.pem '/etc/my app/conf'"),
                         "33 400\ntwo\nlinesa=b")
        self.incus("stop", "files")
        self.assertEqual(self.incus("file", "pull", "files/run/secrets/key.pem", "-"), "")
        self.assertIn("collides", self.incus.run("config", "set", "files", "oci.files.b.content=x", "oci.files.b.path=/etc//my app/conf/b").stderr)
        self.incus("config", "set", "files", "oci.files.conf.content=", "oci.files.conf.path=")
        self.incus("start", "files")
        self.assertEqual(self.inside("files", "ls '/etc/my app' /run/secrets").split("\n"), ["/etc/my app:", "", "/run/secrets:", "key.pem"])
        for key in ("oci.files.a.path=relative", "oci.files.a.path=/a/../../b", "oci.files.a.mode=4755", "oci.files.a=b", "oci.files.a.owner=1"):
            self.assertIn(key.split("=")[0], self.incus.run("config", "set", "files", key).stderr)

    def test_log_of_a_container_survives_a_move_and_reports_dropped_lines(self) -> None:
        """Also checks the format of the timestamps."""
        self.registry.make("talks", [], *command("[ -e /tmp/ran ] && echo again || { touch /tmp/ran; seq 100000; echo last; }" + KEEP_RUNNING))
        self.launch("talks", "talks")
        wait_for(lambda: self.log_of("talks").endswith("last\n"), 60, 0.5)
        self.incus("move", "talks", "--target", "n2")
        wait_for(lambda: self.log_of("talks").endswith("last\nagain\n"), 30, 0.5)
        shown = self.c[0].muster("logs", "talks", "--timestamps")
        missed = int(re.search(r"Gap in the log of talks: (\d+) lines", shown.stderr)[1])
        lines = shown.stdout.splitlines()
        self.assertEqual([line.split()[1] for line in lines], [*map(str, range(missed + 1, 100_001)), "last", "again"])
        self.assertRegex(lines[-1], r"^\d{4}-\d\d-\d\dT[\d:.]+Z again$")
        self.assertRegex(self.incus("console", "talks", "--show-log"), r"last\s+again\s+$")

    def test_nested_image_index_selects_the_first_manifest_for_the_baseline_cpu(self) -> None:
        entries = []
        for name, variant in (("later", {"variant": "v4"}), ("first", {}), ("second", {})):
            self.registry.make(f"variants:{name}", [], *command(f"echo {name}" + KEEP_RUNNING))
            entries.append(self.registry.described("variants", name) | {"platform": {"os": "linux", "architecture": "amd64", **variant}})
        inner = json.dumps({"schemaVersion": 2, "mediaType": INDEX, "manifests": entries}).encode()
        with self.registry.ask("PUT", "variants/manifests/inner", inner, INDEX) as stored:
            nested = {"mediaType": INDEX, "size": len(inner), "digest": stored.headers["Docker-Content-Digest"]}
        self.registry.put_manifest("variants", {"schemaVersion": 2, "mediaType": INDEX, "manifests": [nested]})
        self.launch("variants", "variants")
        self.assertEqual(wait_for(lambda: self.log_of("variants")), "first\n")

    def test_pull_of_two_images_downloads_their_shared_zstd_layer_once(self) -> None:
        """Also checks that each pull reads the manifest only twice."""
        self.registry.make("packed:base", [[file("shared", os.urandom(1000))]], push=None)
        for tag in "12":
            self.registry.make(f"packed:{tag}", [], *command(f"echo {tag}"), over="packed-base", push=("--dest-compress-format=zstd",))
        layer = json.load(self.registry.ask("GET", "packed/manifests/1"))["layers"][-1]
        self.assertIn("zstd", layer["mediaType"])

        def manifest_requests() -> int:
            with open(f"{self.registry.place}/log") as log:
                return sum('"GET /v2/packed/manifests/' in line for line in log)
        before = manifest_requests()
        for tag in "12":
            self.pull(self.registry.url, f"packed:{tag}")
        self.assertEqual((manifest_requests() - before, self.registry.times_fetched(layer["digest"])), (4, 1))

    @contextlib.contextmanager
    def registry_front(self, state: dict[str, object]):
        """Runs a proxy that redirects to the registry. If `state` has a "status", the proxy answers with that status instead. If `state`
        has a "login", the proxy requires that Authorization header."""
        registry = self.registry

        class Front(http.server.BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                refused = state.get("login") not in (None, self.headers["Authorization"])
                self.send_response(401 if refused else 200 if self.path == "/v2/" else state.get("status", 307))
                for name, value in (("Location", registry.url + self.path), ("WWW-Authenticate", 'Basic realm="test"'), ("Retry-After", "0")):
                    self.send_header(name, value)
                self.end_headers()

            def log_message(self, *_: object) -> None:
                pass
        with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Front) as server:
            tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            tls.load_cert_chain(registry.certificate, f"{registry.place}/key")
            server.socket = tls.wrap_socket(server.socket, server_side=True)
            threading.Thread(target=server.serve_forever, daemon=True).start()
            yield f"127.0.0.1:{server.server_port}"
            server.shutdown()

    def test_stored_image_launches_while_the_registry_answers_429_or_503(self) -> None:
        self.registry.make("limited", [], *command("true"))
        state: dict[str, object] = {}
        with self.registry_front(state) as host:
            self.pull(f"https://{host}", "limited")
            source = {"type": "image", "protocol": "oci", "server": f"https://{host}", "alias": "limited"}
            for state["status"] in (429, 503):
                self.c[0].unix(90).done("POST", "/1.0/instances", {"name": f"c{state['status']}", "source": source})
        self.assertIn("Using the stored copy of image limited", "".join(m.log_text() for m in self.c.members))

    def test_copy_and_refresh_pull_an_image_again_whose_files_are_lost(self) -> None:
        self.registry.make("lost", [], *command("true"))
        self.pull(self.registry.url, "lost", aliases=[{"name": "lost"}])

        def target() -> str:
            return self.c[0].unix().get("/1.0/images/aliases/lost").metadata["target"]
        for repair in (lambda: self.pull(self.registry.url, "lost"), lambda: self.incus("image", "refresh", "lost")):
            wait_for(lambda: all(has_intact_file(member, target()) for member in self.c.members))
            for member in self.c.members:
                damage(member, target())
            repair()
            self.assertTrue(any(has_intact_file(member, target()) for member in self.c.members))

    def test_new_registry_password_also_applies_to_images_pulled_earlier(self) -> None:
        for name in ("one", "two"):
            self.registry.make(name, [], *command(f"echo {name}"))
        state: dict[str, object] = {"login": "Basic bWU6Zmlyc3Q="}  # Base64 of "me:first"
        with self.registry_front(state) as host:
            self.pull(f"https://me:first@{host}", "one", aliases=[{"name": "one"}], auto_update=True)
            state["login"] = "Basic bWU6c2Vjb25k"  # Base64 of "me:second"
            self.assertNotEqual(self.incus.run("image", "refresh", "one").returncode, 0)
            self.pull(f"https://me:second@{host}", "two")
            self.registry.make("one", [], *command("echo newer"))
            self.assertIn("refreshed successfully", self.incus("image", "refresh", "one"))


class WithoutQuorum(unittest.TestCase):
    def test_container_that_became_unhealthy_is_restarted_when_the_quorum_returns(self) -> None:
        registry = Registry(tempfile.mktemp(prefix="registry."))
        self.addCleanup(registry.close)
        self.enterContext(mock.patch.dict(os.environ, SSL_CERT_FILE=registry.certificate))
        registry.serve()
        registry.make("app", [busybox()], *command("touch /tmp/well" + KEEP_RUNNING), over="")
        cluster = self.enterContext(Cluster(3))
        cluster.wait_voters(3)
        api = cluster[0].unix(120)
        api.done("POST", "/1.0/instances?target=n1", {
            "name": "app", "start": True, "source": {"type": "image", "protocol": "oci", "server": registry.url, "alias": "app"},
            "config": {"oci.healthcheck": "test -e /tmp/well", "oci.healthcheck.interval": "1", "oci.healthcheck.retries": "1"}})

        def pid() -> int:
            return (api.get("/1.0/instances/app/state").metadata or {}).get("pid", 0)

        wait_for(lambda: api.get("/1.0/instances/app").metadata["config"].get("volatile.health") == "healthy", 60, 0.2)
        old = pid()
        for member in cluster.members[1:]:
            member.kill()
        time.sleep(5)  # a write that the leader still accepts would be committed later
        os.unlink(f"/proc/{old}/root/tmp/well")
        time.sleep(15)  # longer than a write waits for a leader
        for member in cluster.members[1:]:
            member.start()
        wait_for(lambda: pid() not in (-1, 0, old), 90, 0.5)


if __name__ == "__main__":
    unittest.main()
