"""Provokes the problems of applications and of images that update themselves."""
import os
import tempfile
from unittest import mock

from hosts import LINK, OUTSIDE
from registry import Registry, busybox, command
from views import ProblemTest, covers


class Applications(ProblemTest):
    def setUp(self):
        super().setUp()
        self.registry = Registry(tempfile.mktemp(prefix="registry."))
        self.addCleanup(self.registry.close)
        self.enterContext(mock.patch.dict(os.environ, SSL_CERT_FILE=self.registry.certificate))
        self.start(1)
        self.registry.serve(OUTSIDE)
        self.registry.make("idle", [busybox()], *command("exec sleep 9999"), over="")
        self.api.done("POST", "/1.0/images", {"source": {"type": "image", "protocol": "oci", "server": self.registry.url, "alias": "idle"},
                                              "aliases": [{"name": "idle"}], "auto_update": True})

    @covers("application_exits", "application_unhealthy")
    def test_programs_that_exit_or_fail_their_health_check(self):
        source = {"type": "image", "alias": "idle"}
        self.launch("exits", source=source, config={"oci.entrypoint": "sh -c 'test -e /repaired && exec sleep 9999'"})
        self.launch("unhealthy", source=source, config={
            "oci.healthcheck": "test -e /repaired", "oci.healthcheck.interval": "1", "oci.healthcheck.start": "1", "boot.autorestart": "false"})
        self.expect_open("application_exits", "application_unhealthy")
        for name in ("exits", "unhealthy"):
            self.api.done("POST", f"/1.0/instances/{name}/files?path=/repaired", b"")
        self.expect_resolved("application_exits", "application_unhealthy")

    @covers("application_degraded", "backend_without_application", "image_update_failed")
    def test_missing_image_application_and_registry(self):
        self.api.done("POST", "/1.0/networks", {"name": "lan", "type": "ovn", "config": {"ipv4.address": "10.7.0.1/24", "ipv6.address": "none"}})
        self.api.done("POST", "/1.0/profiles", {"name": "blog"})
        self.api.done("POST", "/1.0/networks/lan/load-balancers", {
            "listen_address": f"{LINK}.100", "backends": [{"name": "blog", "target_address": "@blog", "target_port": "8080"}]})
        self.api.done("DELETE", "/1.0/profiles/blog")
        self.api.done("POST", "/1.0/profiles", {"name": "shop", "config": {"application.image": "shop", "application.replicas": "1"}})
        self.member.run("nft", "add table ip other; add chain ip other output { type filter hook output priority 0; };"
                               f"add rule ip other output tcp dport {self.registry.host.rpartition(':')[2]} reject with tcp reset")
        self.api.done("GET", "/internal/debug/image-refresh")
        kinds = "application_degraded", "backend_without_application", "image_update_failed"
        self.expect_open(*kinds)
        image = self.api.get("/1.0/images/aliases/idle").metadata["target"]
        self.api.done("POST", "/1.0/images/aliases", {"name": "shop", "target": image})
        self.api.done("POST", "/1.0/profiles", {"name": "blog", "config": {"application.image": "idle", "application.replicas": "1"},
                                                "devices": {"eth0": {"type": "nic", "network": "lan"}}})
        self.member.run("nft", "delete table ip other")
        self.api.done("POST", f"/1.0/images/{image}/refresh")
        self.expect_resolved(*kinds)
