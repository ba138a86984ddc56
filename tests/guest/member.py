"""A muster server that is installed from the Debian package in a guest with systemd."""
import http.client
from pathlib import Path

import debian
from guest import TIMEOUT_S, Guest
from loopback import BIN, ROOT, Client

PACKAGE = "/root/muster.deb"  # path inside the guest
API_PORT = 8080


def build_package(directory: Path) -> Path:
    """Creates the package from the current build and returns its file."""
    debian.output(Path(ROOT, "deploy/package/build"), "--no-checks", "--output", directory, Path(BIN).parent)
    (package,) = directory.glob("muster_*.deb")
    return package


class PackagedMember:
    """Installs PACKAGE and gives the test access to the server's API."""

    def __init__(self, guest: Guest):
        self.guest = guest
        guest.run(f"apt-get install -y --no-install-recommends {PACKAGE}; muster ready --wait {TIMEOUT_S}")
        # The test's client runs on the host, because a client in the emulated guest would be slow.
        guest.run(f"systemd-run --unit=api-proxy --socket-property=ListenStream={guest.address}:{API_PORT} "
                  "/lib/systemd/systemd-socket-proxyd /var/lib/muster/unix.socket")

    def client(self) -> Client:
        return Client(lambda: http.client.HTTPConnection(self.guest.address, API_PORT, timeout=TIMEOUT_S + 30))

    def request(self, method: str, path: str, body: object = None) -> dict:
        """Sends a request that must succeed, waits for its operation and returns the metadata."""
        return self.client().done(method, path, body, timeout_s=TIMEOUT_S)


def execute(client: Client, instance: str, script: str) -> tuple[int, str]:
    """Runs a shell script in an instance through the API and returns its exit status and its output."""
    request = {"command": ["sh", "-c", f"exec 2>&1; {script}"], "record-output": True}
    result = client.done("POST", f"/1.0/instances/{instance}/exec", request, timeout_s=TIMEOUT_S)["metadata"]
    return result["return"], client.get(result["output"]["1"]).body.decode(errors="replace").strip()
