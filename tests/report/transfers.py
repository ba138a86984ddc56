"""Moves a file of 300 MB through the stock client: at the owner, through another member, and at one Incus server."""
import os
import statistics
import subprocess
import time
from pathlib import Path

import debian
from hosts import Hosts
from incus_server import unpack_incus
from loopback import ROOT, upload_image
from report_tables import seconds, table

CLIENT = Path(ROOT, "build/incus-client/incus")
MEGABYTES = 300
# Each script runs in a directory that has the file `data`. Its arguments are the client and the size in bytes.
TRANSFERS = {
    "`incus exec`, input": ('test "$("$1" exec c -- sh -c "cat >/in; stat -c %s /in; rm /in" <data)" = "$2"', ""),
    "`incus file push`": ('"$1" file push -q data c/data', ""),
    "`incus exec`, output": ('test "$("$1" exec c -- cat /data | wc -c)" = "$2"', ""),
    "`incus file pull`": ('"$1" file pull -q c/data pulled', "cmp data pulled && rm pulled"),
    "`incus export`, uncompressed": ('"$1" export -q c "$INCUS_DIR.tar" --compression none', ""),
    "`incus import`": ('"$1" import -q "$INCUS_DIR.tar" copy', '"$1" delete copy'),
}


def run_script(script, host, directory):
    environment = {**os.environ, "INCUS_DIR": host.dir, "INCUS_CONF": directory}
    subprocess.run(["sh", "-c", script, "transfer", CLIENT, str(MEGABYTES * 10**6)], env=environment, cwd=directory,
                   stdin=subprocess.DEVNULL, check=True, timeout=300)


def start_incus(cluster, incus):
    peer = cluster.add_host()
    libraries = ":".join(map(str, incus.glob("usr/lib/*-linux-*")))
    peer.spawn(incus / "usr/libexec/incus/incusd", env={**os.environ, "INCUS_DIR": peer.dir, "LD_LIBRARY_PATH": libraries}).wait_ready()
    upload_image(peer.unix(60), cluster.folder)
    run_script('"$1" storage create -q default dir && "$1" launch -q tiny c --storage default', peer, cluster.folder)
    return peer


def measure(runs):
    subprocess.run([Path(ROOT, "tools/get-incus-client"), CLIENT.parent], check=True)
    incus = debian.cached(Path(ROOT, "build/bench/incus"), [], unpack_incus) / "root"
    with Hosts(2) as cluster:
        peer, rows = start_incus(cluster, incus), []
        run_script('"$1" launch -q tiny c --target n2 && head -c "$2" /dev/urandom >data', cluster[0], cluster.folder)
        for name, (script, afterwards) in TRANSFERS.items():
            speeds = {host: [] for host in (cluster[1], cluster[0], peer)}
            for host in list(speeds) * runs:
                os.sync()
                time.sleep(1)  # the disk is still discarding the blocks of the previous run
                speeds[host].append(MEGABYTES / seconds(lambda script=script, host=host: run_script(script, host, cluster.folder)))
                run_script(afterwards, host, cluster.folder)
            rows.append([name, *(f"{statistics.median(one):,.0f}" for one in speeds.values())])
        version = peer.unix(60).done("GET", "/1.0")["environment"]["server_version"]
        return table(["MB/s", "at the owner", "through another member", f"Incus {version}"], rows)
