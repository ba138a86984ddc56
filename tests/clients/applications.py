"""Three members on separate hosts, a registry, an overlay network, and an external client that queries a load balancer."""
import contextlib
import http.client
import os
import tempfile
import threading
import time
from collections.abc import Iterator
from typing import Any

from hosts import LINK, OUTSIDE, Hosts
from incus_test import Incus
from loopback import wait_for
from registry import Registry, busybox, command, file, directory

LISTEN_ADDRESS = f"{LINK}.100"


class ApplicationCluster(Hosts):
    has_image = False

    def __init__(self) -> None:
        self.registry = Registry(tempfile.mktemp(prefix="registry."))
        os.environ["SSL_CERT_FILE"] = self.registry.certificate
        super().__init__(3)
        try:
            self.wait_voters(3)
            self.registry.serve(OUTSIDE)
            self.registry.make("base", [busybox()], over="")
            self.incus = Incus(self.folder, self[0].dir)
            self.incus("remote", "add", "ours", self.registry.url, "--protocol=oci")
            self.incus("network", "create", "lan", "--type=ovn", "ipv4.address=10.95.0.1/24", "ipv6.address=none")
        except BaseException:
            self.__exit__(True)
            raise

    def close(self) -> None:
        self.registry.close()
        super().close()

    def shown(self, name: str) -> dict[str, Any]:
        return self[0].unix(60).get(f"/1.0/instances/{name}").metadata

    def inside(self, name: str, script: str) -> str:
        return self.incus("exec", name, "--", "sh", "-c", script, given="").strip()

    def log_of(self, name: str) -> str:
        return self[0].muster("logs", name).stdout

    def warnings(self) -> str:
        return "\n".join(f"{w['type']}: {w['last_message']}" for w in self[0].unix().get("/1.0/warnings?recursion=1").metadata if w["status"] == "new")

    def publish(self, version: str) -> None:
        """Publishes the image of a web server that starts after one second and serves its version."""
        self.registry.make("shop:stable", [[directory("www"), file("www/index.html", version)]], *command("sleep 1; exec httpd -f -h /www -p 8080"))

    def replicas(self) -> list[dict[str, Any]]:
        return [i for i in self[0].unix().get("/1.0/instances?recursion=1").metadata if "shop" in i["profiles"]]

    def wait_replicas(self, count: int, fingerprint: str = "") -> list[dict[str, Any]]:
        def all_there() -> list[dict[str, Any]]:
            found = self.replicas()
            well = [i for i in found if i["config"].get("volatile.health") == "healthy" and i["config"]["volatile.base_image"].startswith(fingerprint)]
            return found if len(found) == len(well) == count else []
        return wait_for(all_there, 120, 0.1)

    def deploy_shop(self) -> None:
        self.publish("one")
        self.incus("image", "copy", "ours:shop:stable", "local:", "--alias", "shop", "--auto-update")
        self.incus("profile", "create", "shop")
        self.incus("profile", "device", "add", "shop", "eth0", "nic", "network=lan")
        self.incus("profile", "set", "shop", "application.image=shop", "application.replicas=3", "oci.healthcheck=http:8080/", "oci.healthcheck.start=4",
                   "oci.healthcheck.interval=1")
        self.incus("network", "load-balancer", "create", "lan", LISTEN_ADDRESS)
        self.incus("network", "load-balancer", "backend", "add", "lan", LISTEN_ADDRESS, "shop", "@shop", "8080")
        self.incus("network", "load-balancer", "port", "add", "lan", LISTEN_ADDRESS, "tcp", "80", "shop")
        self.wait_replicas(3)
        wait_for(lambda: all(ask(1) == "one" for _ in range(20)), 30)

    def renew(self, version: str) -> str:
        """Publishes a new version of the image and returns its fingerprint."""
        self.publish(version)
        self.incus("image", "refresh", "shop")
        return self[0].unix().get("/1.0/images/aliases/shop").metadata["target"]


def ask(within: float) -> str:
    """Sends a request to the load balancer. Returns the response, or "" on failure."""
    with contextlib.closing(http.client.HTTPConnection(LISTEN_ADDRESS, timeout=within)) as to:
        try:
            to.request("GET", "/")
            return to.getresponse().read().decode()
        except (OSError, http.client.HTTPException):
            return ""


@contextlib.contextmanager
def asked(within: float, every: float = 0.02) -> Iterator[list[tuple[float, str]]]:
    """Sends concurrent requests at a fixed interval. Yields the start time and response of each."""
    answers: list[tuple[float, str]] = []
    ends, all_asking = threading.Event(), []

    def again() -> None:
        while not ends.wait(every):
            all_asking.append(threading.Thread(target=lambda at=time.time(): answers.append((at, ask(within)))))
            all_asking[-1].start()
    first = threading.Thread(target=again)
    first.start()
    try:
        yield answers
    finally:
        ends.set()
        first.join()
        for one in all_asking:
            one.join()
