"""Tests watchdog fencing and a real reboot. One member is the Debian package in a guest with softdog, and two members run on the host."""
import tempfile
import time
import unittest
from pathlib import Path

from guest import HOST_ADDRESS, TIMEOUT_S
from lives import running
from loopback import Cluster, Member, upload_image, wait_for
from member import PACKAGE, build_package
from resilience import await_running, muster, shell, verdicts
from storage_guests import ResettableGuest, enter_guest_network, guest_image

THRESHOLD_S, WATCHDOG_S = 12, 25  # without the wait for the watchdog, the failover would come first
GUARD = "$(grep -ls 'container-guar[d]' /proc/[0-9]*/cmdline | cut -d/ -f3)"


class MemberOnHost(Member):
    @property
    def address(self):
        return f"{HOST_ADDRESS}:{self.port}"


class WatchdogTrial(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        enter_guest_network()
        directory = Path(cls.enterClassContext(tempfile.TemporaryDirectory(dir="/var/tmp")))
        cls.guest = cls.enterClassContext(ResettableGuest(guest_image(), directory, {PACKAGE: build_package(directory)}))
        cls.c = c = cls.enterClassContext(Cluster(0))
        for name in ("n1", "n2"):
            c.join(MemberOnHost(c.folder, name))
        api = c[0].unix(TIMEOUT_S)
        api.done("PATCH", "/1.0", {"config": {"cluster.healing_threshold": str(THRESHOLD_S), "cluster.election_timeout": "3000"}})
        cls.guest.run(f"dpkg -i {PACKAGE}; muster ready --wait {TIMEOUT_S}; muster join {c[0].muster('token', 'n3').stdout}")
        c.wait_voters(3)
        upload_image(api, c.folder)
        api.done("POST", "/1.0/instances?target=n3", {"name": "web", "start": True, "source": {"type": "image", "alias": "tiny"},
                                                      "config": {"raw.lxc": "lxc.apparmor.profile=unchanged"}}, TIMEOUT_S)
        shell(c[0], "web", "echo kept >/data")
        muster(c[0], "protect", "--all")
        api.done("PATCH", "/1.0?target=n3", {"config": {"cluster.healing_watchdog": "/dev/watchdog", "cluster.healing_watchdog_timeout": str(WATCHDOG_S)}})

    def is_armed(self):
        return self.guest.run("cat /sys/class/watchdog/watchdog0/state") == "active"

    def await_armed(self):
        self.guest.run("modprobe softdog; systemctl start muster muster-containers")
        wait_for(lambda: self.is_armed() and verdicts(self.c[0])["web"]["possible"], 120, 1)

    def test_1_missing_device_raises_a_warning(self):
        wait_for(lambda: "the device does not exist" in self.c[0].muster("status").stdout, 60, 1)
        self.await_armed()
        wait_for(lambda: "Watchdog" not in self.c[0].muster("status").stdout, 60, 1)

    def test_2_killed_guard_is_replaced_and_disarms_only_when_the_lease_is_given_up(self):
        self.await_armed()
        self.guest.run(f"kill -9 {GUARD}; sleep {WATCHDOG_S + 5}")
        self.assertTrue(self.is_armed())
        muster(self.c[0], "failover", "suspend")
        self.assertTrue(self.is_armed())
        self.c[0].unix(TIMEOUT_S).done("PATCH", "/1.0", {"config": {"cluster.healing_suspended": "true"}})
        wait_for(lambda: not self.is_armed(), 60, 1)
        muster(self.c[0], "failover", "resume")
        self.await_armed()
        self.guest.run(f"kill -9 {GUARD}; systemctl stop muster; sleep {WATCHDOG_S + 5}")
        self.assertTrue(self.is_armed())
        self.await_armed()
        self.guest.run("systemctl stop muster-containers")
        self.assertFalse(self.is_armed())

    def test_3_maintenance_reinstalls_the_package_and_reboots_when_the_server_asks(self):
        self.await_armed()
        muster(self.c[0], "maintain", "--detach", "--members", "n3", "--run", f"sh -ec 'dpkg -i {PACKAGE}; echo ran >>/root/runs; touch /run/reboot-required'")
        self.guest.await_boot()
        self.guest.run("ip link set lo up; systemctl start muster muster-containers")
        muster(self.c[0], "maintain", "show", "--wait", timeout=TIMEOUT_S)
        self.assertEqual((self.guest.run("cat /root/runs"), await_running(self.c[0], "web")), ("ran", "n3"))

    def test_4_frozen_server_resets_before_its_instance_starts_elsewhere(self):
        self.await_armed()
        self.guest.run(f"kill -STOP {GUARD} $(systemctl show -P MainPID muster)")
        frozen = time.monotonic()
        wait_for(lambda: "softdog: Initiating system reboot" in self.guest.console(), 3 * WATCHDOG_S, 0.1)
        reset_s = time.monotonic() - frozen
        self.assertEqual(running(self.c.members), [])
        wait_for(lambda: running(self.c.members), 120, 0.1)
        print(f"reset after {reset_s:.1f} s, failover after {time.monotonic() - frozen:.1f} s", flush=True)
        await_running(self.c[0], "web", away_from="n3")
        self.assertEqual(shell(self.c[0], "web", "cat /data"), "kept")
