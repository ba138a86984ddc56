"""The uplink network on the public link, and its BGP peer. Operations create them on first use, and they stay until the end of the run."""
from bgp_peer import BgpPeer
from hosts import LINK, OUTSIDE

from .cluster import PUBLIC_LINK, PUBLIC_LINK_6, UPLINK
from .user import NotApplicable

CONFIG = {"ipv4.gateway": f"{PUBLIC_LINK}.254/24", "ipv4.ovn.ranges": f"{PUBLIC_LINK}.60-{PUBLIC_LINK}.120", "ipv6.gateway": f"{PUBLIC_LINK_6}fe/64"}
URL = f"/1.0/networks/{UPLINK}"


def ensure_uplink(cluster):
    if cluster.is_earlier_release():
        raise NotApplicable("the earlier release has no uplinks")
    if not cluster.has_uplink:
        for server in cluster.members:
            cluster.api.done("POST", f"/1.0/networks?target={server.name}", {"name": UPLINK, "type": "physical", "config": {"parent": "eth1"}})
        cluster.api.done("POST", "/1.0/networks", {"name": UPLINK, "type": "physical", "config": CONFIG})
        cluster.has_uplink = True


def ensure_bgp_peer(cluster):
    ensure_uplink(cluster)
    if not cluster.bgp_peer:
        cluster.bgp_peer = BgpPeer(cluster.folder, OUTSIDE, [f"{LINK}.{number}" for number in range(1, 30)])
        cluster.api.done("PATCH", URL, {"config": {**cluster.bgp_peer.keys, "bgp.peers.router.holdtime": "9"}})
