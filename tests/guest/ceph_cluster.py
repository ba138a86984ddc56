"""A Ceph cluster on the host for the guests: one monitor, one manager and one OSD in memory, with authentication."""
import contextlib
import subprocess
import tempfile
import uuid
from pathlib import Path

import debian
from guest import HOST_ADDRESS
from loopback import wait_for

MONITOR = f"[v2:{HOST_ADDRESS}:3300,v1:{HOST_ADDRESS}:6789]"
POOL_CONFIG = {"ceph.osd.pool_name": "disks", "ceph.user.name": "muster"}


class CephCluster(contextlib.ExitStack):
    """Needs `guest.isolate()`. The user "muster" has only the rights that the manual asks for, to the OSD pool "disks"."""

    def __enter__(self):
        self.directory = Path(self.enter_context(tempfile.TemporaryDirectory(dir="/var/tmp")))
        try:
            self.create_monitor()
            self.start("mgr", "x")
            self.run("ceph osd create")
            (self.directory / "osd").mkdir()
            self.run("ceph-osd -i 0 --mkfs")
            self.osd = self.start("osd", "0")
            self.run("ceph osd pool create disks 8")
            self.run("rbd pool init disks")
            wait_for(lambda: "disks" in self.run("ceph df"), 300, 1)
        except BaseException:
            self.close()
            raise
        return self

    def run(self, command, *more):
        program, *words = command.split()
        return debian.output("timeout", "300", program, "--conf", self.directory / "conf", *words, *more).strip()

    def start(self, kind, name):
        daemon = subprocess.Popen([f"ceph-{kind}", "--conf", self.directory / "conf", "-f", "-i", name], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.callback(daemon.wait)
        self.callback(daemon.kill)
        return daemon

    def create_monitor(self):
        top, fsid = self.directory, uuid.uuid4()
        settings = {"fsid": fsid, "mon_host": MONITOR, "public_addr": HOST_ADDRESS, "keyring": top / "keyring", "run_dir": top, "crash_dir": top,
                    "admin_socket": "", "log_file": top / "$name.log", "mon_cluster_log_file": top / "cluster.log", "mon_data_avail_crit": 1,
                    **{f"{kind}_data": top / kind for kind in ("mon", "mgr", "osd", "mds")}, "mgr_initial_modules": "iostat",
                    "osd_objectstore": "memstore", "memstore_device_bytes": 8 << 30, "osd_pool_default_size": 1, "osd_crush_chooseleaf_type": 0,
                    "osd_pool_default_pg_autoscale_mode": "off", "paxos_propose_interval": 0.05, "osd_op_thread_suicide_timeout": 3600}
        (top / "conf").write_text("[global]\n" + "".join(f"{key} = {value}\n" for key, value in settings.items()))
        (top / "client.conf").write_text(f"[global]\nmon_host = {MONITOR}\n")
        self.run(f"ceph-authtool -C {top}/client.keyring -g -n client.muster", "--cap", "mon", "profile rbd", "--cap", "osd", "profile rbd pool=disks")
        self.run(f"ceph-authtool -C {top}/keyring --import-keyring {top}/client.keyring")
        all_rights = [word for service in ("mon", "mgr", "osd", "mds") for word in ("--cap", service, "allow *")]
        for name in ("mon.", "client.admin", "mgr.x", "osd.0", "mds.a"):
            self.run(f"ceph-authtool {top}/keyring -g -n {name}", *all_rights)
        self.run(f"monmaptool --create --fsid {fsid} --addv a {MONITOR} {top}/monmap")
        self.run(f"ceph-mon --mkfs -i a --monmap {top}/monmap")
        self.start("mon", "a")

    def create_file_system(self):
        if "name: files," in self.run("ceph fs ls"):
            return
        for command in ("osd pool create metadata 4", "osd pool create data 4", "fs new files metadata data"):
            self.run(f"ceph {command}")
        self.run("ceph auth caps client.muster", "mon", "profile rbd, allow r", "mds", "allow rwps",
                 "osd", "profile rbd pool=disks, allow rw tag cephfs data=files")
        self.start("mds", "a")
        wait_for(lambda: "up:active" in self.run("ceph mds stat"), 300, 1)

    def client_files(self, name="ceph"):
        return {f"/etc/ceph/{name}.conf": self.directory / "client.conf", f"/etc/ceph/{name}.client.muster.keyring": self.directory / "client.keyring"}

    def blocklist(self):
        """Returns the day on which each entry ends, by client. Leaves out the short entries by which members try the fence."""
        entries = (line.split() for line in self.run("ceph osd blocklist ls").splitlines())
        return {client: end[:10] for client, end in entries if not client.startswith("192.0.2.1:")}

    def contents(self):
        """Returns the images and muster's own objects."""
        objects = [name for name in self.run("rados -p disks ls").split() if name.startswith(("muster", "rbd_header"))]
        return self.run("rbd ls disks").split() + objects
