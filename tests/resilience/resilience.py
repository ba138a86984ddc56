"""What the tests of this directory share."""
import glob
import json
import os
import shutil

from clients import run_in
from hosts import DHCP_SCRIPT, Hosts
from loopback import BIN, wait_for

LAN = {"name": "lan", "type": "ovn", "config": {"ipv4.address": "10.95.0.1/24", "ipv4.nat": "true", "ipv6.address": "fd95::1/64"}}
NIC = {"eth0": {"type": "nic", "network": "lan", "name": "eth0"}}


def muster(host, *arguments, code=0, timeout=300):
    done = host.muster(*arguments, timeout=timeout)
    assert done.returncode == code, f"muster {arguments} exited with {done.returncode}: {done.stdout}{done.stderr}"
    return done.stdout + done.stderr


def shell(host, instance, script):
    code, output = run_in(host.unix(90), instance, "sh", "-ec", script)
    assert code == 0, (script, code, output)
    return output.strip()


def launch_web(cluster, name, host, devices=None, config=None):
    """Launches a container that leases an address at each boot, and serves /www/index.html."""
    container = cluster.create(name, host, devices or {}, config=config)
    boot = "#!/bin/sh\nip link set lo up\n[ ! -e /sys/class/net/eth0 ] || udhcpc -q -T 1 -s /dhcp\nmkdir -p /www\nhttpd -h /www\n"
    for path, text in (("/dhcp", DHCP_SCRIPT), ("/etc/init.d/rcS", boot)):
        cluster.api.done("POST", f"/1.0/instances/{name}/files?path={path}", text, headers={"X-Incus-type": "file", "X-Incus-mode": "0755"})
    container.change_state("start")
    shell(host, name, f"mkdir -p /www; echo data of {name} >/www/index.html")
    return container


def verdicts(host):
    return {one["name"]: one for one in json.loads(muster(host, "replica", "list", "--json"))["instances"]}


def await_running(host, name, deadline_s=90, away_from=""):
    """Returns the name of the member on which the instance runs."""
    def location():
        shown = host.unix(60).get(f"/1.0/instances/{name}?recursion=1").metadata or {}
        return (shown.get("state") or {}).get("pid", 0) > 0 and shown["location"] != away_from and shown["location"]
    return wait_for(location, deadline_s, 0.3)


def drill(host, *arguments):
    done = host.muster("drill", *arguments, "--json", timeout=600)
    assert done.stdout, done.stderr
    result, = json.loads(done.stdout)["drills"]
    assert done.returncode == {"passed": 0, "failed": 1, "skipped": 3}[result["outcome"]], done
    return result


def drill_leftovers(host):
    """Returns the files, mounts, processes and cgroups of drills on the server."""
    found = [path for pool in ("", "/storage-pools/*") for path in glob.glob(f"{host.root}{host.dir}{pool}/drill")]
    found += [line for line in host.run("cat", "/proc/self/mounts").splitlines() + host.command_lines("") if "/drill/" in line and host.dir in line]
    return found + [path for root in ("", "/*") for path in glob.glob(f"/sys/fs/cgroup{root}/muster/{host.dir.replace('/', '-')}*-drill")]


def plan_of(host):
    return host.unix(60).get("/1.0/cluster/maintenance").metadata


class WitnessCluster(Hosts):
    """Two servers with an overlay network, and a witness that has no muster-box, the only program that uses liblxc."""

    def __init__(self):
        super().__init__(2)
        try:
            self.api.done("POST", "/1.0/networks", LAN)
            self.witness = self.add_host()
            os.mkdir(f"{self.folder}/bin")
            self.witness.program = shutil.copy(f"{BIN}/musterd", f"{self.folder}/bin")
            os.symlink(f"{BIN}/lib", f"{self.folder}/bin/lib")
            self.members.append(self.witness.start().wait_ready())
            muster(self.witness, "join", self[0].muster("token", "n3").stdout.strip(), "--witness", "--address", self.witness.address)
            self.wait_voters(3)
        except BaseException:
            self.__exit__(True)
            raise
