"""Setting and then unsetting a key leaves a running container or a bridge exactly as it was. Each new live-updatable key must be listed
here, with values to try."""
import json
import os
import re
import secrets
import subprocess
import unittest

from holding import state
from loopback import Cluster, cgroups_matching, upload_image

# Keys that do not change a running container and only affect later operations on it.
NOT_APPLIED_LIVE = ("application.", "backups.", "boot.", "cloud-init.", "cluster.", "image.", "initial.", "oci.", "rootfs.", "security.protection.",
                    "security.agent.metrics", "security.guestapi.images", "snapshots.", "systemd.", "user.", "volatile.")
INSTANCE = {
    "limits.cpu": ("1", "0-0"), "limits.cpu.allowance": ("50%", "20ms/50ms"), "limits.cpu.nodes": ("0", "balanced"),
    "limits.cpu.priority": ("0", "5"), "limits.disk.priority": ("0", "9"), "limits.hugepages.1GB": ("1GiB",),
    "limits.hugepages.1MB": ("1MiB",), "limits.hugepages.2MB": ("4MiB",), "limits.hugepages.64KB": ("64KiB",),
    "limits.memory": ("64MiB", "50%"), "limits.memory.enforce": ("soft",), "limits.memory.swap": ("false", "true", "1MiB"),
    "limits.memory.swap.priority": ("0", "10"), "limits.memory.oom_priority": ("500",), "limits.processes": ("99",), "raw.idmap": ("both 0 7",)}
DISK = {"limits.max": "2MB", "limits.read": "1MB", "limits.write": "50iops", "path": "/srv", "propagation": "rslave", "readonly": "true", "recursive": "true",
        "attached": "false", "required": "false", "shift": "true", "source": "/usr"}
NIC = {"host_name": "", "hwaddr": "00:16:3e:00:00:08", "limits.ingress": "1Mbit", "mtu": "1300", "name": "lan", "queue.tx.length": "7",
       "attached": "false", "limits.priority": "5", "queue.discipline": "pfifo"}
# Other tests cover these keys.
INSTANCE_KEYS_TESTED_ELSEWHERE = [f"security.syscalls.intercept.mount.{what}" for what in ("allowed", "fuse", "shift")]
TESTED_ELSEWHERE = {"disk": ("ceph.cluster_name", "ceph.user_name", "dependent", "initial.*",
                             "initial.gid", "initial.mode", "initial.uid", "initial.user.*", "pool", "raw.mount.options", "size",
                             "size.state", *(f"limits.{kind}.burst{end}" for kind in ("max", "read", "write") for end in ("", ".length"))), "nic": (
    "ipv4.address", "ipv6.address", "network", "nictype", "parent", "limits.egress", "limits.max", "security.mac_filtering",
    "security.ipv4_filtering", "security.ipv6_filtering", "security.acls", "security.acls.default.egress.action",
    "security.acls.default.ingress.action", "ipv4.routes", "ipv4.routes.external", "ipv6.routes", "ipv6.routes.external", "vlan",
    "connected", "gvrp", "vlan.tagged", "queue.discipline.attach", "security.acls.default.egress.logged", "security.acls.default.ingress.logged",
    "ipv4.address.external", "ipv6.address.external", "ipv4.neighbor_probe", "ipv6.neighbor_probe", "nested", "vrf",
    *(f"limits.{direction}.{what}" for direction in ("egress", "ingress", "max") for what in ("bucket", "burst")),
    "mode", "security.port_isolation", *(f"ipv{family}.{what}" for family in (4, 6) for what in ("gateway", "host_address", "host_table", "host_tables")))}
BRIDGE = {
    "bridge.hwaddr": "00:16:3e:00:00:09", "bridge.mtu": "1400", "dns.domain": "a.example", "dns.mode": "none", "dns.nameservers": "9.9.9.9",
    "dns.search": "b.example", "ipv4.dhcp": "false", "ipv4.dhcp.expiry": "2h", "ipv4.dhcp.gateway": "10.214.3.9",
    "ipv4.dhcp.ranges": "10.214.3.20-10.214.3.29", "ipv4.dhcp.routes": "10.9.0.0/16,10.214.3.3", "ipv4.nat": "true",
    "ipv6.address": "none", "ipv6.dhcp": "false", "ipv6.nat": "true", "bridge.external_interfaces": "", "ipv6.ra": "false",
    "bridge.multicast_snooping": "false", "dns.include_hosts": "true"}
BRIDGE_KEYS_TESTED_ELSEWHERE = {
    "ipv4.address", "ipv4.routing", "ipv6.routing", "ipv6.dhcp.stateful", "raw.dnsmasq", "security.acls", "security.isolation", "bridge.driver",
    "dns.zone.forward", "dns.zone.reverse.ipv4", "dns.zone.reverse.ipv6", "ipv4.nat.address", "ipv4.routes", "ipv6.nat.address", "ipv6.routes",
    "ipv4.ovn.ranges", "ipv6.ovn.ranges", *(f"bgp.ipv{family}.{what}" for family in (4, 6) for what in ("instances", "nexthop")),
    *(f"bgp.peers.NAME.{what}" for what in ("address", "asn", "holdtime", "interface", "password")),
    *(f"tunnel.NAME.{what}" for what in ("group", "id", "interface", "local", "port", "protocol", "remote", "ttl")),
    "ipv4.firewall", "ipv6.firewall", "ipv4.nat.order", "ipv6.nat.order", "ipv6.dhcp.expiry", "ipv6.dhcp.ranges",
    *(f"security.acls.default.{direction}.{what}" for direction in ("egress", "ingress") for what in ("action", "logged"))}
NO_LIMIT = re.compile("stat|usage|procs|tasks|current|events|pressure|peak|failcnt|io_|sectors|time|numa|control|force_empty|kill|reclaim|clone|"
                      "cache|sched_load|notify|release|threads")


def output(*command):
    return subprocess.run(command, capture_output=True, text=True, check=False).stdout


def links(*where):
    return [(link["ifname"], link["mtu"], link.get("txqlen"), link["address"], sorted(link["flags"]), link.get("master"))
            for link in json.loads(output(*where, "ip", "-j", "link"))]


class UnsetKeys(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        assert os.geteuid() == 0, "containers with devices, and bridges, are made by root only"
        cls.cluster = Cluster(1)
        cls.unix = cls.cluster[0].unix(60)
        upload_image(cls.unix, cls.cluster.folder)
        cls.known = cls.unix.get("/1.0/metadata/configuration").metadata["configs"]

    @classmethod
    def tearDownClass(cls):
        cls.cluster.__exit__(None, None, None)

    def live_keys(self, of, kind):
        """Returns the keys of an entity that can be changed on a running object."""
        all_keys = [next(iter(key.items())) for key in self.known[of][kind]["keys"]]
        return {name for name, about in all_keys if about["liveupdate"] == "yes" and not about["longdesc"]}

    def footprint(self, name):
        init = state(self.unix, name)["pid"]
        found = {}
        with open(f"/proc/{init}/cgroup") as f:
            tree = f.readline().strip().split(":")[2]
        for path in cgroups_matching(f"{tree[1:]}/*"):
            file = os.path.basename(path)
            if os.path.isfile(path) and not NO_LIMIT.search(file) and os.stat(path).st_mode & 0o400:
                with open(path) as f:
                    # Skips entries that mean "no disk rate limit".
                    found[file] = sorted(line for line in f.read().split("\n") if not line.endswith((" 0", "=max")))
        with open(f"/proc/{init}/mountinfo") as f:
            found["mounts"] = sorted(" ".join(line.split()[3:6]) for line in f)
        found["oom"] = output("cat", f"/proc/{init}/oom_score_adj")
        found["links"] = links("nsenter", "-t", str(init), "-n")
        found["rates"] = output("tc", "qdisc", "show", "dev", self.host_name)
        return found

    def check_container(self, privileged):
        name, self.host_name = "f" + privileged, "zz" + secrets.token_hex(4)
        directory = os.path.join(self.cluster.folder, name)
        os.mkdir(directory)
        devices = {"disk": {"type": "disk", "source": directory, "path": "/mnt"},
                   "nic": {"type": "nic", "nictype": "p2p", "host_name": self.host_name}}
        self.unix.done("POST", "/1.0/instances", {"name": name, "start": True, "config": {"security.privileged": privileged}, "devices": devices,
                                                  "source": {"type": "image", "alias": "tiny"}})
        change = lambda **what: self.unix.done("PATCH", f"/1.0/instances/{name}", what)
        change(config={"user.x": "1"})
        before = self.footprint(name)
        for key, values in INSTANCE.items():
            for value in (*values, ""):
                change(config={key: value})
            self.assertEqual(self.footprint(name), before, key)
        for device, keys in (("disk", DISK), ("nic", NIC)):
            for key, value in keys.items():
                change(devices={device: {**devices[device], key: value}})
                change(devices={device: devices[device]})
                self.assertEqual(self.footprint(name), before, key)
        whole = self.unix.get(f"/1.0/instances/{name}").metadata
        node = {"major": "7", "minor": "0", "path": "/dev/more"}
        for more in ({"type": "unix-block", **node}, {"type": "unix-char", **node}, {**devices["disk"], "path": "/srv"}, {"type": "nic", "nictype": "p2p"},
                     {"type": "proxy", "listen": f"unix:{directory}/s", "connect": "tcp:127.0.0.1:1"}):
            for now in ({**devices, "more": more}, devices):
                self.unix.done("PUT", f"/1.0/instances/{name}", {**whole, "devices": now})
            self.assertEqual((self.footprint(name), os.listdir(directory)), (before, []), more)

    def test_container_keys_leave_no_trace_after_being_unset(self):
        self.check_container("false")

    def test_container_keys_leave_no_trace_in_a_privileged_container_after_being_unset(self):
        self.check_container("true")

    def test_every_key_that_applies_to_a_running_container_is_covered_by_these_tests(self):
        live = {key for key in self.live_keys("instance", "instance") if not key.startswith(NOT_APPLIED_LIVE)}
        self.assertEqual(live, {*INSTANCE, *INSTANCE_KEYS_TESTED_ELSEWHERE})
        for kind, tried in (("disk", DISK), ("nic", NIC)):
            self.assertEqual(self.live_keys("devices", kind), {*tried, *TESTED_ELSEWHERE[kind]})
        self.assertEqual(self.live_keys("network-bridge", "common") - BRIDGE_KEYS_TESTED_ELSEWHERE, set(BRIDGE))

    def test_bridge_keys_leave_no_trace_after_being_unset(self):
        name, port = "mt" + secrets.token_hex(4), "mu" + secrets.token_hex(4)
        subprocess.run(["ip", "link", "add", port, "type", "veth", "peer", "name", port + "p"], check=True)
        self.addCleanup(subprocess.run, ["ip", "link", "del", port], capture_output=True)
        self.addCleanup(subprocess.run, ["ip", "link", "del", name], capture_output=True)
        path = "/1.0/networks/" + name
        usual = {"ipv4.address": "10.214.3.1/24", "ipv6.address": "fd00:214::1/64"}
        self.unix.done("POST", "/1.0/networks", {"name": name, "type": "bridge", "config": usual})

        def bridge_now():
            with open(os.path.join(self.cluster[0].dir, f"networks/{name}/dnsmasq.pid")) as f:
                pid = f.read().strip()
            with open(f"/proc/{pid}/cmdline") as f:
                served = f.read().split("\0")
            addresses = [(a["local"], a["prefixlen"]) for a in json.loads(output("ip", "-j", "addr", "show", "dev", name))[0]["addr_info"]]
            own = [link[:4] + link[5:] for link in links() if link[0] in (name, port)]  # omits the link state: a bridge's state follows its ports
            snooping = json.loads(output("ip", "-d", "-j", "link", "show", "dev", name))[0]["linkinfo"]["info_data"]["mcast_snooping"]
            return served, addresses, own, snooping, [output("nft", "list", "table", family, "muster_" + name) for family in ("ip", "ip6")]

        before = bridge_now()
        for key, value in BRIDGE.items():
            one = key == "bridge.external_interfaces"
            for now, is_usual in ((port if one else value, False), (usual.get(key, ""), True)):
                self.unix.done("PATCH", path + ("?target=n1" if one else ""), {"config": {key: now}})
                self.assertEqual(bridge_now() == before, is_usual, (key, now))
        self.unix.done("DELETE", path)


if __name__ == "__main__":
    unittest.main()
