"""Runs GoBGP as the router that the members announce their routes to."""
import json
import subprocess

from hosts import run
from loopback import wait_for

ROUTER_ASN, CLUSTER_ASN = 65000, 4200000001
NEXT_HOP_ATTRIBUTES = (3, 14)  # NEXT_HOP and MP_REACH_NLRI


class BgpPeer:
    """Listens in the test's own network namespace. The API of GoBGP is only on that namespace's loopback interface."""

    def __init__(self, directory, address, neighbours, password=""):
        self.keys = {"bgp.peers.router.address": address, "bgp.peers.router.asn": str(ROUTER_ASN), "bgp.peers.router.password": password}
        families = [{"config": {"afi-safi-name": f"ipv{family}-unicast"}} for family in (4, 6)]
        with open(f"{directory}/gobgpd.json", "w", encoding="ascii") as config, open(f"{directory}/gobgpd.log", "ab") as log:
            json.dump({"global": {"config": {"as": ROUTER_ASN, "router-id": "192.0.2.254", "local-address-list": [address]}},
                       "neighbors": [{"config": {"neighbor-address": neighbour, "peer-as": CLUSTER_ASN, "auth-password": password},
                                      "transport": {"config": {"passive-mode": True}}, "afi-safis": families} for neighbour in neighbours]}, config)
            config.flush()
            self.process = subprocess.Popen(["gobgpd", "-t", "json", "-f", config.name, "--api-hosts", "127.0.0.1:50051", "--pprof-disable"],
                                            stdout=log, stderr=log)
        wait_for(lambda: neighbours[-1] in self.command("neighbor", check=False), 30)

    @staticmethod
    def command(arguments, check=True):
        return run("gobgp", "-u", "127.0.0.1", *arguments.split(), check=check)

    def paths(self, family=4):
        return json.loads(self.command(f"global rib -a ipv{family} -j"))

    def routes(self):
        """Maps each prefix to its next hops."""
        return {prefix: {attribute["nexthop"] for path in paths for attribute in path["attrs"] if attribute["type"] in NEXT_HOP_ATTRIBUTES}
                for family in (4, 6) for prefix, paths in self.paths(family).items()}

    def close(self):
        self.process.kill()
        self.process.wait()


def speaker_config(host):
    return {"config": {"core.bgp_address": f"{host.host_address}:179", "core.bgp_asn": str(CLUSTER_ASN), "core.bgp_routerid": host.host_address}}
