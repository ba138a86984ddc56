"""Tests single sign-on against a real provider, with both stock clients and a browser."""
import base64
import hmac
import json
import os
import pathlib
import subprocess
import tempfile
import time
import unittest

import jwt

from access_case import AccessTest
from browser import Browser
from clients import raw_tls, web_socket
from loopback import BIN, ROOT, wait_for
from oidc_provider import Provider

INSTANCES = "/1.0/instances?project=shop"


def bearer(token):
    return {"Authorization": f"Bearer {token}"}


def base64url(value):
    return base64.urlsafe_b64encode(value if isinstance(value, bytes) else json.dumps(value).encode()).decode().rstrip("=")


def cookies_of(answer):
    return {"Cookie": "; ".join(cookie.split(";")[0] for cookie in answer.headers.get_all("Set-Cookie"))}


def wait_for_expiry(token):
    wait_for(lambda: time.time() > jwt.decode(token, options={"verify_signature": False})["exp"], 40)


class SingleSignOn(AccessTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.provider = Provider([f"https://{member.address}/oidc/callback" for member in cls.cluster.members], token_seconds=20)
        cls.addClassCleanup(cls.provider.close)
        cls.provider.add_user("ann", ("staff", "web"))
        cls.root("PATCH", "/1.0", {"config": cls.provider.server_config})
        cls.grant("group:web", "operator")
        for member in cls.cluster.members:
            member.muster("log-level", "http=debug").check_returncode()

    def tearDown(self):
        for text in (self.n1.log_text(), self.n2.log_text(), self.muster("history", "--json")):
            self.assertNotRegex(text, r"eyJ[\w-]+\.eyJ|code=\w{8}")

    def claims(self, **changes):
        claims = {"iss": self.provider.issuer, "aud": ["muster"], "sub": "1", "email": "bob@example.org", "groups": ["web"], "exp": time.time() + 600}
        return {name: value for name, value in {**claims, **changes}.items() if value is not None}

    def token(self, **changes):
        return self.provider.sign(self.claims(**changes))

    def ask(self, token, member=None, path=INSTANCES):
        return (member or self.n1).tls(timeout=30).get(path, headers=bearer(token))

    def configure(self, config):
        self.root("PATCH", "/1.0", {"config": config})
        self.addCleanup(self.root, "PATCH", "/1.0", {"config": dict.fromkeys(config, "")})

    def test_a_scriptlet_decides_by_the_claims_of_the_token(self):
        self.configure({"authorization.client.oidc": "scriptlet",
                        "authorization.scriptlet": "def authorize(details, object, entitlement): return details.Claims.get('team') == details.ProjectName"})
        for claims, status in (({"team": "shop", "groups": None}, 200), ({"team": "other"}, 403)):
            self.assertEqual(self.ask(self.token(**claims), path="/1.0/instances/web/state?project=shop").status, status)

    def log_in_client(self, directory):
        """Logs in with the client in build/DIRECTORY, and returns a function that checks the refresh of its token."""
        program, home = f"{ROOT}/build/{directory}/incus", tempfile.mkdtemp(dir=self.cluster.folder)
        options = {"env": {**os.environ, "INCUS_CONF": home, "BROWSER": "none"}, "text": True, "stdin": subprocess.DEVNULL}

        def incus(*arguments):
            return subprocess.check_output([program, *arguments], timeout=60, **options)

        def stored_token():
            return json.loads(pathlib.Path(home, "oidctokens/m.json").read_text())["access_token"]
        login = subprocess.Popen([program, "remote", "add", "m", f"https://{self.n1.address}", "--auth-type=oidc", "--accept-certificate"],
                                 stdout=subprocess.PIPE, **options)
        self.addCleanup(login.kill)
        self.provider.approve_device(next(line for line in login.stdout if line.startswith("URL:")).split()[1], "ann")
        self.assertEqual(login.wait(60), 0)
        first = stored_token()

        def check_refresh():
            wait_for_expiry(first)
            self.assertEqual(incus("exec", "m:web", "--", "echo", "hello"), "hello\n")
            self.assertNotEqual(stored_token(), first)
            self.assertIn("Role operator in project shop", subprocess.check_output([f"{BIN}/muster", "access", "explain", "--remote", "m"], **options))
            self.assertIn("ann@example.org", subprocess.check_output([f"{BIN}/muster", "history", "--remote", "m"], **options))
            incus("snapshot", "create", "m:web", directory)
        return check_refresh

    def test_clients_6_and_7_log_in_and_refresh(self):
        # The clients take turns, because glewlwyd's SQL queries fail when it serves two logins at once.
        for check_refresh in [self.log_in_client(directory) for directory in ("incus-client", "incus-client-7")]:
            check_refresh()
        self.wait_for_actions("ann@example.org", "instance-exec", "instance-snapshot-created")

    def test_a_browser_logs_in_refreshes_and_logs_out(self):
        with Browser() as browser:
            def access_token():
                return next(one["value"] for one in browser.call("Network.getCookies")["cookies"] if one["name"].endswith("-access"))
            browser.call("Security.setIgnoreCertificateErrors", ignore=True)
            browser.open(f"https://{self.n1.address}/ui/")
            browser.wait_text("You are not logged in", 60)
            browser.click("Log in with single sign-on")
            self.provider.log_in_browser(browser, "ann")
            browser.wait_text("ann@example.org", 60)
            browser.wait_text("1 of 1")
            self.assertEqual(browser.value("document.cookie"), "")
            first = access_token()
            wait_for_expiry(first)
            self.assertEqual(browser.value(f"Promise.all([1, 2, 3, 4].map(async n => (await fetch('{INSTANCES}&n=' + n)).status))"), [200] * 4)
            self.assertNotEqual(access_token(), first)
            browser.click("Log out")
            browser.wait_text("You are not logged in")

    def test_a_state_is_valid_once_and_only_in_the_browser_that_began_the_login(self):
        begun, other = (self.n1.tls().get("/oidc/login") for _ in range(2))
        self.assertIn("code_challenge_method=S256", begun.headers["Location"])
        first, second = (self.provider.authorize(begun.headers["Location"], "ann").partition(self.n1.address)[2] for _ in range(2))
        for cookies in ({}, cookies_of(other)):
            self.assertEqual(self.n1.tls().get(first, headers=cookies).status, 403)
        session = cookies_of(self.n1.tls().get(first, headers=cookies_of(begun)))
        self.assertEqual(self.n2.tls().get(INSTANCES, headers=session).status, 200)
        for callback in (first, second):
            self.assertIn(b"already used", self.n1.tls().get(callback, headers=cookies_of(begun)).body)
        self.assertEqual(self.n2.tls().get(first, headers={**cookies_of(begun), "Host": self.n1.address}).status, 403)
        self.assertEqual(self.n1.tls().ask("POST", "/1.0/profiles?project=shop", {"name": "x"}, {**session, "Origin": "https://a.example"}).status, 403)

    def test_each_invalid_token_is_refused_with_its_reason(self):
        self.assertEqual(self.ask(self.token()).status, 200)
        header, payload, signature = self.token().split(".")
        symmetric = f"{base64url({'alg': 'HS256', 'kid': self.provider.key_id})}.{payload}"
        public_key = self.provider.public_key_pem
        for token, reason in (
                (self.token(exp=time.time() - 1), "expired"), (self.token(exp=None), "expired"), (self.token(nbf=time.time() + 600), "not valid yet"),
                (self.token(aud="wiki"), "audience"), (self.token(aud=None), "audience"), (self.token(iss=self.provider.issuer + "x"), "issuer"),
                (f"{base64url({'alg': 'none'})}.{payload}.", "algorithm"),
                (f"{symmetric}.{base64url(hmac.digest(os.fsencode(public_key), symmetric.encode(), 'sha256'))}", "algorithm"),
                (f"{header}.{base64url(self.claims(email='root@example.org'))}.{signature}", "signature"), (f"{header}.{payload}.", "signature"),
                (self.token(email_verified=False), "unverified"), (self.token(email="a\r\nX: y"), "user name"), ("opaque", "JWT"), ("..", "malformed"),
                (self.token(**{"incus.allowed_subnets": ["192.0.2.0/24"]}), "address"), ("", "missing")):
            answer = self.ask(token)
            self.assertEqual((answer.status, answer.headers["X-Incus-OIDC-issuer"]), (401, self.provider.issuer), reason)
            self.assertIn(reason, answer.json["error"])

    def test_the_configured_audience_and_claims_are_used(self):
        self.configure({"oidc.audience": "api", "oidc.claim": "login", "oidc.groups.claim": "realm.roles"})
        self.assertEqual(self.ask(self.token(login="bob", azp="muster")).status, 401)
        self.assertEqual(self.ask(self.token(aud="api", login="bob")).status, 403)
        server = self.ask(self.token(aud="api", login="bob", realm={"roles": ["web"]}), path="/1.0").metadata
        self.assertEqual((server["auth"], server["auth_user_name"], server["auth_user_method"]), ("trusted", "bob", "oidc"))

    def test_a_user_without_a_grant_has_no_rights(self):
        token = self.token(email="eve@example.org", groups=["staff"])
        self.assertEqual(self.ask(token, path="/1.0").metadata["auth"], "untrusted")
        for path in (INSTANCES, "/1.0/projects", "/1.0/cluster/members", "/1.0/metrics"):
            self.assertIn("you have no role", self.ask(token, path=path).json["error"])
        forged = {"X-Incus-forwarded-protocol": "oidc", "X-Incus-forwarded-username": "x", "X-Incus-forwarded-grants": ",".join(map(str, range(200)))}
        self.assertEqual(self.n1.tls().get(INSTANCES, headers={**bearer(token), **forged}).status, 403)
        self.wait_for_actions("eve@example.org", "request-denied")

    def test_a_new_key_works_at_once_and_while_the_provider_is_down(self):
        old = self.token()
        self.assertEqual(self.ask(old).status, 200)
        self.provider.rotate_key()
        new = self.token()
        self.assertEqual((self.ask(new).status, self.ask(old).status), (200, 401))
        self.provider.stop()
        self.addCleanup(self.provider.start)
        self.cluster.restart(self.n2)
        self.n2.wait_for_quorum()
        self.assertEqual((self.ask(old, self.n2).status, self.ask(new, self.n2).status), (401, 200))
        self.assertIn("provider is unavailable", self.ask(old, self.n2).json["error"])
        wait_for(lambda: self.n1.unix().get("/1.0/instances/web/state?project=shop").status == 200)

    def test_a_revocation_ends_the_streams_of_a_group(self):
        self.check_revocation_ends_streams("group:night", lambda member: member.tls(), raw_tls, bearer(self.token(groups=["night"])))

    def test_connections_count_against_the_project_and_not_as_untrusted(self):
        self.root("POST", "/1.0/projects", {"name": "crowd", "config": {"limits.connections": "70"}})
        self.grant("group:crowd", "viewer", "crowd")
        token = self.token(groups=["crowd"])
        self.assertEqual(self.ask(self.token()).status, 200)
        streams = [web_socket(raw_tls(self.n1), "/1.0/events?project=crowd", f"Authorization: Bearer {token}\r\n") for _ in range(71)]
        self.assertEqual([stream for stream in streams if isinstance(stream, int)], [429])


if __name__ == "__main__":
    unittest.main()
