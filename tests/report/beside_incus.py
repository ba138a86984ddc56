"""Runs a Debian container on one muster server and on one Incus server."""
import os
import platform
import shutil
from pathlib import Path

import debian
from hosts import Hosts
from incus_server import unpack_incus
from loopback import ROOT, put_image, wait_for
from report_tables import medians, seconds, table

CACHE = Path(ROOT, "build/bench")
STEPS = ("launch", "launch, until systemd has booted", "snapshot", "copy", "start")


def create_image(directory):
    debian.bootstrap(directory / "rootfs", ["systemd-sysv", "dbus", "iproute2"], "--variant=minbase")
    (directory / "metadata.yaml").write_text(f"architecture: {platform.machine()}\ncreation_date: 1760000000\n")
    debian.output("tar", "--numeric-owner", "--exclude=rootfs/dev/*", "-C", directory, "-cf", directory / "image.tar", "metadata.yaml", "rootfs")
    shutil.rmtree(directory / "rootfs")


def life_cycle(client, pool):
    def change(action):
        client.done("PUT", "/1.0/instances/c1/state", {"action": action, "force": True})

    def has_booted():
        command = ["sh", "-c", "systemctl is-system-running --wait | grep -q -e running -e degraded"]
        return client.done("POST", "/1.0/instances/c1/exec", {"command": command})["metadata"]["return"] == 0
    os.sync()
    launch = seconds(lambda: client.done("POST", "/1.0/instances", {
        "name": "c1", "start": True, "source": {"type": "image", "alias": "debian"}, "config": {"security.nesting": "true"},
        "devices": {"root": {"type": "disk", "path": "/", "pool": pool}}}))
    times = [launch, launch + seconds(lambda: wait_for(has_booted, 60, 0.05))]
    times.append(seconds(lambda: client.done("POST", "/1.0/instances/c1/snapshots", {"name": "s1"})))
    change("stop")
    times.append(seconds(lambda: client.done("POST", "/1.0/instances", {"name": "c2", "source": {"type": "copy", "source": "c1", "instance_only": True}})))
    times.append(seconds(lambda: change("start")))
    change("stop")
    for name in ("c1", "c2"):
        client.done("DELETE", f"/1.0/instances/{name}")
    return times


def measure(runs):
    image = debian.cached(CACHE / "debian-image", [], create_image) / "image.tar"
    incus = debian.cached(CACHE / "incus", [], unpack_incus) / "root"
    with Hosts(1) as cluster:
        peer = cluster.add_host()
        libraries = ":".join(map(str, incus.glob("usr/lib/*-linux-*")))
        peer.spawn(incus / "usr/libexec/incus/incusd", env={**os.environ, "INCUS_DIR": peer.dir, "LD_LIBRARY_PATH": libraries}).wait_ready()
        clients, rows = [host.unix(300) for host in (cluster[0], peer)], []
        for client in clients:
            put_image(client, str(image), "debian")
        for driver, config in (("dir", {}), ("btrfs", {"size": "4GiB"})):
            times = []
            for client in clients:
                client.done("POST", "/1.0/storage-pools", {"name": driver, "driver": driver, "config": config})
                life_cycle(client, driver)  # unpacks the image
                times.append(medians(runs, lambda: life_cycle(client, driver)))
            rows += [[f"`{driver}`", step, f"{1000 * own:,.0f} ms", f"{1000 * other:,.0f} ms"] for step, own, other in zip(STEPS, *times)]
        return table(["pool", "", "muster", f"Incus {clients[1].done('GET', '/1.0')['environment']['server_version']}"], rows)
