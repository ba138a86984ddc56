"""Replays steps of the whole-product trial on the volume drivers. All servers of a run are in one guest."""
import sys
import tempfile
import unittest
from pathlib import Path

import zfs_build
from ceph_cluster import CephCluster
from guest import program_files
from loopback import ROOT
from rigs import GuestRig
from storage_guests import CACHE, ResettableGuest, enter_guest_network, guest_image, newer_kernel

RUN_TIMEOUT_S = 7200
# Ceph's clients use the guest's own network, like a storage network that the trial's faults do not affect.
STORAGE_NETWORK = """ip netns attach storage 1; mv /usr/sbin/mount.ceph /usr/bin; modprobe ceph enable_unsafe_idmap=1
for name in rbd rados python3 mount.ceph; do
  printf '#!/bin/sh\\nexec nsenter --net=/run/netns/storage /usr/bin/%s "$@"\\n' $name >/usr/sbin/$name; chmod +x /usr/sbin/$name
done"""


class SlowClockGuest(ResettableGuest):
    """While the guest computes, its clock advances by a nanosecond per instruction. Timeouts therefore do not depend on the speed of the emulation."""
    processors = ("-smp", "1", "-icount", "shift=0")


class WholeProduct(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.zfs_files, cls.newer = zfs_build.files_for(guest_image(), CACHE / "zfs"), newer_kernel()
        enter_guest_network()

    def replay(self, steps, image, files, preparation):
        """Returns the guest, for the checks of the storage."""
        files = {**files, **GuestRig.programs, **{path: Path(path) for path in ("/etc/containers/policy.json", "/usr/bin/tini-static")},
                 **program_files(*(f"/usr/bin/{name}" for name in ("docker-registry", "openssl", "pkill", "restic", "skopeo", "tini", "umoci"))),
                 **{f"/opt/{name}": Path(ROOT, name) for name in ("tests", "tools")}}
        directory = self.enterContext(tempfile.TemporaryDirectory(dir="/var/tmp"))
        guest = self.enterContext(SlowClockGuest(image, Path(directory), files))
        guest.run(f"echo root:1000000:1000000000 | tee /etc/subuid >/etc/subgid; {preparation}")
        status, output = guest.attempt("cd /opt/tests; PYTHONPATH=/opt/tools:cluster:clients:machines /usr/bin/python3 -m trial --bin /usr/sbin "
                                       f"--replay storage/steps/{steps}.txt --keep-going --shrink-minutes 0 --output /srv", RUN_TIMEOUT_S)
        print(guest.attempt("cat /srv/*/log.txt; grep -ahs -e warning: -e error: /srv/*/*.log")[1], output, sep="\n", file=sys.stderr)
        self.assertEqual(status, 0)
        self.assertRegex(output, r"passed with \d+ instances, \d\d+ records and [1-9]\d* failovers")
        return guest

    def test_zfs_and_lvm(self):
        guest = self.replay("local", guest_image(), self.zfs_files,
                            "insmod /root/spl.ko; insmod /root/zfs.ko; truncate -s 8G /root/zpool; zpool create -m none trial /root/zpool; "
                            "ln -sf /dev/null /etc/udev/rules.d/69-lvm.rules")
        self.assertEqual(guest.run("zfs list -H -t all -o name; ls /dev/mapper").split(), ["trial", "control"])

    def test_rbd_and_cephfs(self):
        ceph, (image, modules) = self.enterContext(CephCluster()), self.newer
        ceph.create_file_system()
        for command in ("fs set files session_timeout 3600", "fs set files session_autoclose 7200", "config set osd osd_client_watch_timeout 3600"):
            ceph.run(f"ceph {command}")  # Ceph's clock is faster than the guest's
        guest = self.replay("shared", image, {**modules, **ceph.client_files("trial")}, f"modprobe loop; {STORAGE_NETWORK}")
        self.assertEqual((guest.run("ls /sys/bus/rbd/devices"), ceph.contents()), ("", []))
