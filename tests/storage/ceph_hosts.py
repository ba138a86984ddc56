"""Provides isolated servers with a real Ceph, on a kernel that need not have the module rbd.

A stand-in for `rbd map` gives each image a Ceph client of its own, as the kernel does, by rbd-fuse and a loop device."""
import glob
import os
import pathlib
import shutil
from unittest import mock

from ceph_cluster import POOL_CONFIG, CephCluster
from guest import HOST_ADDRESS
from hosts import Host, Hosts, run

RBD = """#!/bin/bash
image=${*: -1}
devices=/sys/bus/rbd/devices
watchers() { /usr/bin/rbd --id muster status "$image" | sed -n 's/.*watcher=\\([^ ]*\\).*/\\1/p' | sort; }
case " $* " in
  *" map "*)
    before=$(watchers)
    point=$(mktemp -d /sys/bus/fuse.XXXXXX)
    setsid rbd-fuse --id muster -f -p "${image%/*}" -r "${image#*/}" "$point" </dev/null >/dev/null 2>&1 &
    server=$!
    for _ in $(seq 600); do mountpoint -q "$point" && break; sleep 0.1; done
    loop=$(losetup --find --show "$point/${image#*/}") || exit 1
    exec 9<"$loop"
    setsid sleep infinity </dev/null >/dev/null 2>&1 &  # the loop device goes with this process, also in a power cut
    holder=$!
    losetup --detach "$loop"
    number=${loop#/dev/loop}
    entry=$(mktemp -d /sys/bus/new.XXXXXX)
    ln -sf "$loop" "/dev/rbd$number"
    echo "${image#*/}" >"$entry/name"
    echo - >"$entry/current_snap"
    echo "$holder $server $point" >"$entry/owner"
    comm -13 <(echo "$before") <(watchers) | tail -1 >"$entry/client_addr"
    mv "$entry" "$devices/$number" ;;
  *" unmap "*)
    entry=$(dirname "$(grep -lx "${image#*/}" $devices/*/name)")
    read -r holder server point <"$entry/owner"
    python3 -c 'import os, sys; os.open(sys.argv[1], os.O_RDONLY | os.O_EXCL)' "/dev/rbd${entry##*/}" 2>/dev/null ||
      { echo "rbd: unmap failed: (16) Device or resource busy" >&2; exit 16; }
    rm -r "$entry"
    kill "$holder"
    umount -lc "$point"
    for _ in $(seq 100); do [ -e "/proc/$server/exe" ] || exit 0; sleep 0.1; done  # an orderly exit releases the image's lock
    kill -9 "$server" ;;
  *) exec /usr/bin/rbd "$@" ;;
esac
"""
# Unprivileged containers need one sysfs with nothing mounted over it.
PREPARE_HOST = """mount --mkdir -t sysfs sysfs "$1.sysfs"
mount -t overlay overlay -o "lowerdir=$2/sbin:/usr/sbin" /usr/sbin
mount --bind "$2/etc" /etc/ceph
mount -t tmpfs tmpfs /sys/bus
mkdir -p /sys/bus/rbd/devices
mount --mkdir -t tmpfs -o mode=755 tmpfs /sys/bus/dev
cp -ax /dev/. /sys/bus/dev
for name in pts shm; do mount --rbind /dev/$name /sys/bus/dev/$name; done
for number in $(seq 0 127); do [ -e /sys/bus/dev/loop$number ] || mknod /sys/bus/dev/loop$number b 7 $number; done
mount --rbind /sys/bus/dev /dev"""


class CephHost(Host):
    def boot(self):
        super().boot()
        self.run("sh", "-ec", PREPARE_HOST, "prepare", self.dir, f"{os.path.dirname(self.dir)}/ceph")
        return self

    def clients(self):
        """Returns the addresses of the clients of the mapped images."""
        return {pathlib.Path(path).read_text().strip() for path in glob.glob(f"{self.root}/sys/bus/rbd/devices/*/client_addr")}


class CephHosts(Hosts):
    def __init__(self, count):
        self.ceph = None
        # Only the system's Python has the module rados.
        self.path = mock.patch.dict(os.environ, PATH="/usr/sbin:/usr/bin")
        self.path.start()
        super().__init__(count, host_type=CephHost)

    def add_link(self, name, address):
        super().add_link(name, address)
        run("ip", "address", "add", f"{HOST_ADDRESS}/24", "dev", name)
        self.ceph = CephCluster().__enter__()
        files = pathlib.Path(self.folder, "ceph")
        for directory in ("sbin", "etc"):
            (files / directory).mkdir(parents=True)
        for path, source in self.ceph.client_files().items():
            shutil.copy(source, files / "etc" / os.path.basename(path))
        with open(files / "etc/ceph.conf", "a", encoding="ascii") as config:
            config.write("rbd_cache = false\nadmin_socket =\nlog_file =\n")
        (files / "sbin/rbd").write_text(RBD)
        (files / "sbin/rbd").chmod(0o755)

    def allow(self, monitor_rights):
        self.ceph.run("ceph auth caps client.muster", "mon", monitor_rights, "osd", "profile rbd pool=disks")

    def create_pool(self, name):
        """The volumes have btrfs, because a kernel without rbd often lacks the quota format of ext4, too."""
        for host in self.hosts if len(self.hosts) > 1 else ():
            self.api.done("POST", f"/1.0/storage-pools?target={host.name}", {"name": name, "driver": "ceph"})
        self.api.done("POST", "/1.0/storage-pools", {"name": name, "driver": "ceph", "config": {**POOL_CONFIG, "volume.block.filesystem": "btrfs"}})

    def close(self):
        super().close()
        if self.ceph:
            self.ceph.close()
        self.path.stop()
