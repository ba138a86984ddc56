"""Tests that a cluster obtains and renews its certificate from pebble. Needs root."""
import os
import pathlib
import signal
import socket
import ssl
import unittest

from hosts import OUTSIDE, Hosts, run
from incus_test import Incus
from loopback import wait_for
from pebble import Pebble

DOMAIN = "cluster.example.org"


class Acme(unittest.TestCase):
    def start(self, members, lifetime_s, **settings):
        self.cluster = Hosts(members)
        self.addCleanup(self.cluster.close)
        self.pebble = Pebble(self.cluster.folder, lifetime_s, **settings)
        self.addCleanup(self.pebble.close)

    def configure(self, config):
        self.cluster.api.done("PATCH", "/1.0", {"config": {**self.pebble.server_config, **config}})

    def serial(self, member, name=DOMAIN):
        """Returns the serial number of the member's certificate if a client that trusts only pebble accepts the certificate."""
        try:
            with ssl.create_default_context(cadata=self.pebble.root).wrap_socket(
                    socket.create_connection((member.host_address, member.port), 10), server_hostname=name) as connection:
                return connection.getpeercert()["serialNumber"]
        except ssl.SSLCertVerificationError:
            return None

    def wait_for_certificate(self, members, other_than=None, name=DOMAIN):
        def common():
            serials = {self.serial(member, name) for member in members}
            return len(serials) == 1 and other_than not in serials and serials.pop()
        return wait_for(common, 90, 0.3)

    def warning(self, member):
        return "".join(one["last_message"] for one in member.unix().get("/1.0/warnings?recursion=1").metadata
                       if one["type"].startswith("ACME") and one["status"] != "resolved")

    def test_http_challenge_renewal_survives_the_leader_and_keeps_pins_and_tokens(self):
        self.start(3, 30)
        self.cluster.wait_voters(3)
        leader = self.cluster.leader()
        followers = [member for member in self.cluster.members if member is not leader]
        pinned = Incus(self.cluster.folder)
        pinned("remote", "add", "m", Incus(self.cluster.folder, followers[0].dir)("config", "trust", "add", "laptop", "--quiet").strip())
        token = followers[0].muster("token", "n4").stdout.strip()
        self.pebble.point_names_at(followers[0].host_address)
        self.configure({"acme.domain": DOMAIN})
        first = self.wait_for_certificate(self.cluster.members)

        self.pebble.server.send_signal(signal.SIGSTOP)  # holds the renewal until the leader is dead
        leader = wait_for(lambda: next((member for member in self.cluster.members if member.processes("lego")), None), 60, 0.2)
        followers = [member for member in self.cluster.members if member is not leader]
        self.pebble.point_names_at(followers[0].host_address)
        leader.kill()
        wait_for(lambda: not leader.processes("lego"))
        self.pebble.server.send_signal(signal.SIGCONT)
        self.wait_for_certificate(followers, first)
        self.assertNotIn("now 2 accounts", self.pebble.log.read_text())

        self.cluster.restart(leader)
        pinned("list", "m:")
        newcomer = self.cluster.add_host()
        newcomer.start("--join", token).wait_ready()
        self.wait_for_certificate([leader, newcomer], first)

        self.pebble.server.kill()
        self.assertRegex(wait_for(lambda: self.warning(newcomer), 90, 0.3), r"Failed to renew the certificate, which expires at 20.*: lego: ")

    def test_an_account_is_bound_externally_and_validated_on_another_port(self):
        self.start(1, 86400, httpPort=8080, externalAccountBindingRequired=True, externalAccountMACKeys={"ops": "A" * 64})
        self.pebble.point_names_at(self.cluster[0].host_address)
        self.configure({"acme.domain": DOMAIN, "acme.http.port": ":8080", "acme.eab.kid": "ops", "acme.eab.hmac": "A" * 64})
        self.wait_for_certificate(self.cluster.members)

    def test_dns_challenge_gives_a_wildcard_and_failures_warn_without_credentials(self):
        self.start(1, 86400)
        member = self.cluster[0]
        config = {"acme.domain": "*.example.org", "acme.challenge": "DNS-01", "acme.provider.resolvers": f"{OUTSIDE}:53",
                  "acme.provider.propagation_check": "false"}
        self.configure(config)
        wait_for(lambda: "set acme.provider" in self.warning(member))
        self.configure({"acme.provider": "exec", "acme.provider.environment": self.pebble.environment + "EXEC_PATH=/hunter2-secret"})
        wait_for(lambda: "(masked)" in self.warning(member), 60)
        self.configure({"acme.provider.environment": self.pebble.environment + f"EXEC_PATH={self.pebble.hook}\nEXEC_POLLING_INTERVAL=1"})
        self.wait_for_certificate([member])
        wait_for(lambda: not self.warning(member) and not os.path.exists(f"{member.dir}/acme-order"))
        self.assertNotIn("hunter2", member.log_text())
        pair = [pathlib.Path(self.cluster.folder, name) for name in ("own.crt", "own.key")]
        run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=own", "-addext", "subjectAltName=DNS:own.example.org",
            "-out", pair[0], "-keyout", pair[1])
        self.cluster.api.done("PUT", "/1.0/cluster/certificate", {"cluster_certificate": pair[0].read_text(), "cluster_certificate_key": pair[1].read_text()})
        wait_for(lambda: self.serial(member) and not self.serial(member, "own.example.org"))
        with self.assertRaisesRegex(AssertionError, "clients expect the cluster certificate"):
            self.configure({"acme.domain": "OWN.example.org"})
        self.configure({"acme.domain": ""})
        wait_for(lambda: not self.serial(member))


if __name__ == "__main__":
    unittest.main()
