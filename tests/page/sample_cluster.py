"""A cluster with one of everything that the web UI shows."""
import os

from clients import run_in
from hosts import Hosts
from loopback import upload_image, wait_for
from protected import PROTECTED

INSTANCES = {"db": "n3", "git": "n3", "mail": "n2", "wiki": "n4", "proxy": "n1", "cache": "n3", "build": "n2"}
UNPROTECTED = ("cache", "build")
WORKLOAD = "while :; do dd if=/dev/urandom of=/data bs=64k count=$((RANDOM % 30)) conv=fsync; sleep $((RANDOM % 20)); done"


class SampleCluster(Hosts):
    def __init__(self):
        super().__init__(4)

    def muster(self, *arguments):
        done = self[0].muster(*arguments, timeout=300)
        assert done.returncode == 0, done.stdout + done.stderr

    def populate(self):
        api = self.api
        self.wait_voters(3)
        api.done("PATCH", "/1.0", {"config": {"cluster.healing_threshold": "20"}})
        for host, domain in zip(self.members, ("rack-a", "rack-a", "rack-b", "rack-b")):
            api.done("PATCH", f"/1.0/cluster/members/{host.name}", {"failure_domain": domain})
        api.done("POST", "/1.0/networks", {"name": "lan", "type": "ovn", "config": {"ipv4.address": "10.20.0.1/24"}})
        for name, target in INSTANCES.items():
            api.done("POST", f"/1.0/instances?target={target}", {
                "name": name, "start": True, "source": {"type": "image", "alias": "tiny"}, "devices": {"eth0": {"type": "nic", "network": "lan"}},
                "config": {"limits.memory": "256MiB", **({} if name in UNPROTECTED else {**PROTECTED, "cluster.replicas.interval": "10s"})}})
            self.container(name).lease()
        run_in(api, "db", "sh", "-c", f"setsid sh -c '{WORKLOAD}' >/dev/null 2>&1 </dev/null &")
        api.done("POST", "/1.0/instances/db/snapshots", {"name": "before-upgrade"})
        os.mkdir(directory := os.path.join(self.folder, "nas"))
        self.muster("vault", "create", "nas", "db", "wiki", "--to", directory, "--every", "never", "--yes")
        self.muster("vault", "run", "nas")
        self.muster("vault", "check", "nas")
        api.done("POST", "/1.0/profiles", {"name": "shop"})
        for version in ("2", "3"):
            upload_image(api, self.folder, f"shop-v{version}", version)
            api.done("PATCH", "/1.0/profiles/shop", {"config": {"application.image": f"shop-v{version}", "application.replicas": "2"}})
            wait_for(lambda: api.get("/1.0/applications/shop").metadata["state"] == "complete", 120, 0.5)
        self.tenant("staging")
        self.muster("drill", "db")
        return self
