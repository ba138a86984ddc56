"""A real OpenID provider on loopback: Debian's glewlwyd, which `get-oidc-provider build/oidc-provider` extracts.

In glewlwyd's access tokens, `groups` is a comma-separated string, `aud` repeats the scopes, and `client_id` names the client.
"""
import contextlib
import glob
import http.client
import json
import secrets
import shutil
import sqlite3
import subprocess
import tempfile
from collections.abc import Iterable
from pathlib import Path
from typing import Any
from urllib.parse import urlencode, urlsplit

import jwt
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import rsa

from loopback import ROOT, Answer, Client, free_port, wait_for

PACKAGES = Path(ROOT, "build/oidc-provider/root")
CLIENT_ID = "muster"
SCOPES = ["openid", "offline_access", "email", "profile", "groups"]
CONFIGURATION = """
port = {port}
bind_address = "127.0.0.1"
external_url = "{origin}"
api_prefix = "api"
login_url = "login.html"
log_mode = "console"
log_level = "DEBUG"
cookie_secure = 0
cookie_same_site = "lax"
session_key = "GLEWLWYD_{port}"
admin_scope = "g_admin"
profile_scope = "g_profile"
hash_algorithm = "SHA512"
database = {{ type = "sqlite3"; path = "{directory}/database" }}
user_module_path = "{packages}/usr/lib/glewlwyd/user"
user_middleware_module_path = "{directory}/empty"
user_auth_scheme_module_path = "{directory}/empty"
client_module_path = "{packages}/usr/lib/glewlwyd/client"
plugin_module_path = "{packages}/usr/lib/glewlwyd/plugin"
static_files_path = "{packages}/webapp/"
static_files_mime_types = (
  {{ extension = ".html"; mime_type = "text/html" }},
  {{ extension = ".css"; mime_type = "text/css" }},
  {{ extension = ".js"; mime_type = "application/javascript" }},
  {{ extension = ".json"; mime_type = "application/json" }}
)
"""


class Provider:
    """A running provider with one public client. The code flow requires PKCE, and each refresh token is valid once."""

    def __init__(self, redirect_uris: list[str], token_seconds: int = 300) -> None:
        assert PACKAGES.exists(), f"Cannot start glewlwyd: {PACKAGES} is missing. Run tests/identity/get-oidc-provider build/oidc-provider"
        self.port = free_port()
        self.origin = f"http://localhost:{self.port}"
        self.issuer = f"{self.origin}/api/oidc"
        self.server_config = {"oidc.issuer": self.issuer, "oidc.client.id": CLIENT_ID}
        self._token_seconds = token_seconds
        self._password = secrets.token_hex(12)
        self._process: subprocess.Popen[bytes] | None = None
        self._generate_key()
        self._directory = Path(tempfile.mkdtemp(prefix="muster.oidc."))
        try:
            self._create_files()
            self.start()
            self._administrator = self._log_in("admin", "password")  # The packaged schema sets this password.
            self._configure(redirect_uris)
        except BaseException:
            self.close()
            raise

    def __enter__(self) -> "Provider":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def start(self) -> None:
        """Starts a stopped provider with its previous port, key, users and refresh tokens."""
        if self._process is not None:
            return
        environment = {"LD_LIBRARY_PATH": ":".join(glob.glob(f"{PACKAGES}/usr/lib/*-linux-*") + glob.glob(f"{PACKAGES}/lib/*-linux-*"))}
        with open(self._directory / "log", "ab") as log:
            self._process = subprocess.Popen([PACKAGES / "usr/bin/glewlwyd", f"--config-file={self._directory}/configuration"],
                                             env=environment, stdout=log, stderr=log)
        wait_for(self._is_ready)

    def stop(self) -> None:
        if self._process is not None:
            self._process.kill()
            self._process.wait()
            self._process = None

    def close(self) -> None:
        self.stop()
        shutil.rmtree(self._directory, ignore_errors=True)

    def log_text(self) -> str:
        return (self._directory / "log").read_text(errors="replace")

    def add_user(self, name: str, groups: Iterable[str] = ()) -> None:
        """Adds a user who has already consented to the client's scopes. The name `admin` is reserved."""
        user = {"username": name, "name": name, "email": f"{name}@example.org", "password": self._password, "scope": [*SCOPES, "g_profile"]}
        self._request("POST", "/api/user/", {**user, "groups": list(groups)}, self._administrator)
        self._request("PUT", f"/api/auth/grant/{CLIENT_ID}", {"scope": " ".join(SCOPES)}, self._log_in(name, self._password))

    def access_token(self, name: str) -> str:
        """Returns an access token from the device flow."""
        device = self._post_form("device_authorization", scope="openid email")
        self.approve_device(device["verification_uri_complete"], name)
        return str(self._post_form("token", grant_type="urn:ietf:params:oauth:grant-type:device_code", device_code=device["device_code"])["access_token"])

    def approve_device(self, url: str, name: str) -> None:
        """Approves the device login whose URL the incus client has printed."""
        location = self.authorize(url, name)
        assert "prompt=deviceComplete" in location, f"Cannot approve {url} as {name}: glewlwyd redirected to {location}"

    def authorize(self, url: str, name: str) -> str:
        """Sends an authorization request as a logged-in user, and returns the redirect URL, which has either a code or an error."""
        assert url.startswith(self.issuer + "/"), f"{url} does not belong to the issuer {self.issuer}"
        parts = urlsplit(url)
        # The Continue button of the login page appends g_continue.
        return str(self._request("GET", f"{parts.path}?{parts.query}&g_continue", headers=self._log_in(name, self._password)).headers["Location"])

    def log_in_browser(self, browser: Any, name: str) -> None:
        """Fills in the login page in a Browser of tests/page/browser.py, and waits until the browser has left the provider."""
        def is_at_provider() -> bool:
            return bool(browser.call("Target.getTargetInfo")["targetInfo"]["url"].startswith(self.origin + "/"))

        wait_for(is_at_provider)
        wait_for(lambda: browser.value("!!document.querySelector('#username') && !!document.querySelector('#password')"))
        for field, text in (("username", name), ("password", self._password + "\n")):
            browser.value(f"document.querySelector('#{field}').focus()")
            browser.type(text)
        browser.click("Continue")
        wait_for(lambda: not is_at_provider())
        # Without the provider's session, the next login in this browser shows the same form.
        browser.call("Network.deleteCookies", name=f"GLEWLWYD_{self.port}", url=self.origin)

    def sign(self, claims: dict[str, Any], headers: dict[str, Any] | None = None) -> str:
        """Returns a JWT with exactly these claims, signed with the current key."""
        return jwt.encode(claims, self._key, "RS256", {"kid": self.key_id, **(headers or {})})

    @property
    def public_key_pem(self) -> str:
        return self._key.public_key().public_bytes(serialization.Encoding.PEM, serialization.PublicFormat.SubjectPublicKeyInfo).decode()

    def rotate_key(self) -> None:
        """Replaces the signing key of the running provider. The previous key is no longer published."""
        self._generate_key()
        self._request("PUT", "/api/mod/plugin/oidc", self._plugin(), self._administrator)
        self.stop()
        self.start()

    def _generate_key(self) -> None:
        self._key = rsa.generate_private_key(public_exponent=65537, key_size=2048)
        self.key_id = secrets.token_hex(8)

    def _create_files(self) -> None:
        (self._directory / "empty").mkdir()
        (self._directory / "configuration").write_text(CONFIGURATION.format(port=self.port, origin=self.origin, directory=self._directory, packages=PACKAGES))
        schema = (PACKAGES / "usr/share/dbconfig-common/data/glewlwyd/install/sqlite3").read_text()
        users = {"use-glewlwyd-connection": True, "pbkdf2-iterations": 1000, "data-format": {"groups": {"multiple": True, "read": True, "write": True}}}
        with contextlib.closing(sqlite3.connect(self._directory / "database", isolation_level=None)) as database:
            database.executescript("PRAGMA synchronous = OFF; PRAGMA journal_mode = WAL;" + schema)
            database.execute("UPDATE g_user_module_instance SET gumi_parameters = ?", [json.dumps(users)])
            # By default, the administrator's session lasts only ten minutes, and the scope openid does not ask for a password.
            database.execute("UPDATE g_scope SET gs_password_max_age = 0, gs_password_required = 1")

    def _configure(self, redirect_uris: list[str]) -> None:
        self._request("PUT", "/api/profile/password", {"old_password": "password", "password": self._password}, self._administrator)
        for scope in set(SCOPES) - {"openid"}:
            self._request("POST", "/api/scope/", {"name": scope, "display_name": scope, "password_required": True, "password_max_age": 0}, self._administrator)
        self._request("POST", "/api/mod/plugin/", self._plugin(), self._administrator)
        client = {"client_id": CLIENT_ID, "name": CLIENT_ID, "confidential": False, "enabled": True, "scope": [], "redirect_uri": redirect_uris,
                  "authorization_type": ["code", "refresh_token", "device_authorization"]}
        self._request("POST", "/api/client/", client, self._administrator)

    def _plugin(self) -> dict[str, Any]:
        key = {**json.loads(jwt.algorithms.RSAAlgorithm.to_jwk(self._key)), "kid": self.key_id, "alg": "RS256", "use": "sig"}
        del key["key_ops"]
        return {"module": "oidc", "name": "oidc", "display_name": "OIDC", "parameters": {
            "iss": self.issuer,
            "jwks-private": json.dumps({"keys": [key]}),
            "default-kid": self.key_id,
            "jwks-show": True,
            "subject-type": "public",
            "allowed-scope": SCOPES,
            "access-token-duration": self._token_seconds,
            "refresh-token-duration": 86400,
            "refresh-token-one-use": "always",
            "auth-type-code-enabled": True,
            "auth-type-refresh-enabled": True,
            "auth-type-device-enabled": True,
            "device-authorization-expiration": 600,
            "device-authorization-interval": 1,
            "pkce-allowed": True,
            "pkce-required": True,
            "email-claim": "mandatory",
            "claims": [{"name": "groups", "user-property": "groups", "type": "string", "mandatory": True}],
            "additional-parameters": [{"user-parameter": claim, "token-parameter": claim} for claim in ("email", "groups")],
        }}

    def _is_ready(self) -> bool:
        assert self._process is not None and self._process.poll() is None, f"glewlwyd exited: {self.log_text()[-2000:]}"
        try:
            return bool(self._request("GET", "/config").status == 200)
        except OSError:
            return False

    def _log_in(self, name: str, password: str) -> dict[str, str]:
        """Returns the request headers of a new session."""
        response = self._request("POST", "/api/auth/", {"username": name, "password": password})
        return {"Cookie": response.headers["Set-Cookie"].split(";")[0]}

    def _post_form(self, endpoint: str, **fields: str) -> Any:
        form = urlencode({"client_id": CLIENT_ID, **fields})
        return self._request("POST", f"/api/oidc/{endpoint}", form, {"Content-Type": "application/x-www-form-urlencoded"}).json

    def _request(self, method: str, path: str, body: Any = None, headers: dict[str, str] | None = None) -> Answer:
        with contextlib.closing(Client(lambda: http.client.HTTPConnection("127.0.0.1", self.port, timeout=20))) as client:
            response = client.ask(method, path, body, headers)
        assert response.status < 400, f"glewlwyd refused {method} {path}: {response}\n{self.log_text()[-2000:]}"
        return response
