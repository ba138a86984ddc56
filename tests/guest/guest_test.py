"""Tests the Debian package in a VM that is set up like a user's server: Debian's kernel, systemd, cgroup v2 and AppArmor.

All tests share one boot and one container. They run in the order of their names; the shutdown is last."""
import base64
import contextlib
import ipaddress
import json
import re
import shutil
import sys
import time
import unittest
from collections.abc import Iterator
from pathlib import Path

import debian
import images
from ceph_cluster import POOL_CONFIG, CephCluster
from guest import TIMEOUT_S, Guest, isolate
from loopback import BIN, ROOT, wait_for
from member import API_PORT, PACKAGE, PackagedMember, build_package, execute

SUBNET = ipaddress.ip_network("10.90.0.0/24")
MEMORY_MIB, PROCESSES = 192, 100
CONTAINER = {
    "name": "web", "start": True,
    "config": {"limits.memory": f"{MEMORY_MIB}MiB", "limits.processes": str(PROCESSES), "limits.cpu": "1",
               "boot.host_shutdown_timeout": "500"},
    "devices": {"eth0": {"type": "nic", "network": "lan", "name": "eth0"}},
}


@contextlib.contextmanager
def step(name: str) -> Iterator[None]:
    """Logs how long a step of the setup took."""
    began = time.monotonic()
    yield
    print(f"{name}: {time.monotonic() - began:.0f} s", file=sys.stderr, flush=True)


class PackageInGuest(unittest.TestCase):
    guest: Guest
    member: PackagedMember
    passed = True

    @classmethod
    def setUpClass(cls) -> None:
        directory = Path(BIN).parent / "tests/guest/run"  # the name is fixed, so that the next run removes the files of a killed run
        shutil.rmtree(directory, ignore_errors=True)
        directory.mkdir(parents=True)
        cls.addClassCleanup(shutil.rmtree, directory)
        with step("package"):
            package = build_package(directory)
        with step("image"):
            dependencies = debian.output("dpkg-deb", "--field", package, "Depends").strip()
            image = images.systemd_image(Path(ROOT, "build/guest", debian.release()), dependencies)
        isolate()
        with step("boot"):
            cls.guest = cls.enterClassContext(Guest(image, directory, {PACKAGE: package}))
            cls.addClassCleanup(lambda: cls.passed or cls.guest.print_console())
            cls.passed = False
            cls.guest.attempt("systemctl is-system-running --wait")
        with step("installation"):
            cls.member = PackagedMember(cls.guest)
            cls.guest.run(f"muster init --address {cls.guest.address}:8443")
        with step("launch"):
            cls.launch(image / "container.tar")
        cls.passed = True

    @classmethod
    def launch(cls, image: Path) -> None:
        cls.member.request("POST", "/1.0/networks", {"name": "lan", "type": "ovn", "config": {"ipv4.address": f"{SUBNET[1]}/24", "ipv4.nat": "true"}})
        uploaded = cls.member.client().done("POST", "/1.0/images", image.read_bytes(), TIMEOUT_S,
                                            {"Content-Type": "application/octet-stream"})
        source = {"type": "image", "fingerprint": uploaded["metadata"]["fingerprint"]}
        cls.member.request("POST", "/1.0/instances", {**CONTAINER, "source": source})
        wait_for(lambda: execute(cls.member.client(), "web", "test -S /run/systemd/private")[0] == 0, TIMEOUT_S, 1)
        execute(cls.member.client(), "web", "systemctl is-system-running --wait")

    def run(self, result: unittest.TestResult | None = None) -> unittest.TestResult | None:
        result = super().run(result)
        if result and not result.wasSuccessful():
            type(self).passed = False
        return result

    def inside(self, script: str) -> str:
        """Runs a script in the container that must succeed and returns its output."""
        status, text = execute(self.member.client(), "web", script)
        self.assertEqual(status, 0, f"{script}\n{text}")
        return text

    def state(self) -> dict:
        return self.member.request("GET", "/1.0/instances/web/state")

    def counter(self, file: str, name: str) -> int:
        """Returns the sum of a counter over the container's cgroups, read from outside the container."""
        text = self.guest.run(f"find /sys/fs/cgroup/muster -path '*/container/*' -name {file} -exec cat {{}} +")
        return sum(map(int, re.findall(rf"^{name} (\d+)$", text, re.M)))

    def test_a_guest_system_boots_with_cgroup_v2_and_apparmor_enabled(self) -> None:
        self.assertEqual(self.guest.run("stat -f -c %T /sys/fs/cgroup; aa-enabled").split(), ["cgroup2fs", "Yes"])
        self.assertEqual(self.guest.run("systemctl is-active apparmor muster muster-containers").split(), ["active"] * 3)

    def test_doctor_finds_no_error_on_a_fresh_installation(self) -> None:
        findings = {one["check"]: one for one in json.loads(self.guest.attempt("muster doctor --json")[1])["findings"]}
        self.assertEqual([one for one in findings.values() if one["level"] == "error"], [])
        self.assertEqual([findings[check]["level"] for check in ("apparmor", "cgroups", "subordinate-ids")], ["ok"] * 3, findings)

    def test_container_reaches_the_systemd_state_running(self) -> None:
        self.assertEqual(self.inside("systemctl is-system-running || systemctl --failed"), "running")

    def test_container_is_confined_by_its_apparmor_profile(self) -> None:
        self.assertEqual(self.guest.run(f"cat /proc/{self.state()['pid']}/attr/current"), "muster-container (enforce)")
        self.assertEqual(self.inside("cat /proc/self/attr/current"), "muster-container (enforce)")

    def test_container_can_create_user_namespaces(self) -> None:
        self.assertEqual(self.inside("systemd-run --quiet --wait --pipe -p PrivateUsers=yes cat /proc/self/uid_map").split(), ["0", "0", "1"])

    def test_daemon_runs_under_the_user_namespace_profile_only_with_apparmor_4(self) -> None:
        has_abi_4 = self.guest.attempt("test -f /etc/apparmor.d/abi/4.0")[0] == 0
        self.assertEqual(self.guest.run("cat /proc/$(systemctl show -P MainPID muster)/attr/current"),
                         "muster-userns (unconfined)" if has_abi_4 else "unconfined")

    def test_allocation_above_the_memory_limit_is_killed(self) -> None:
        allocate = "echo 1000 >/proc/self/oom_score_adj; dd if=/dev/zero of=/dev/null count=1 bs={}M; echo status $?"
        self.assertRegex(self.inside(allocate.format(MEMORY_MIB // 8)), "status 0$")
        self.assertRegex(self.inside(allocate.format(MEMORY_MIB * 2)), "status 137$")

    def test_fork_above_the_process_limit_fails(self) -> None:
        fork = ('my @children; while (@children < {}) {{ defined(my $pid = fork) or last; $pid or sleep, exit; push @children, $pid }} '
                'kill 9, @children; 1 while wait > 0; print scalar @children')
        self.assertIn(int(self.inside(f"perl -e '{fork.format(2 * PROCESSES)}'")), range(PROCESSES // 2, PROCESSES))

    def test_cpu_limits_pin_and_throttle_the_container(self) -> None:
        self.assertEqual((self.guest.run("nproc"), self.inside("taskset -c 0,1 nproc")), ("2", "1"))
        self.member.request("PATCH", "/1.0/instances/web", {"config": {"limits.cpu.allowance": "10ms/100ms"}})
        self.addCleanup(self.member.request, "PATCH", "/1.0/instances/web", {"config": {"limits.cpu.allowance": "100%"}})

        def throttled() -> bool:
            self.inside("i=0; while [ $i -lt 2000 ]; do i=$((i + 1)); done")
            return self.counter("cpu.stat", "nr_throttled") > 0
        wait_for(throttled, TIMEOUT_S)

    def test_container_has_an_address_on_the_overlay(self) -> None:
        def address() -> str | None:
            addresses = self.state()["network"]["eth0"]["addresses"]
            return next((one["address"] for one in addresses if one["family"] == "inet"), None)
        own = wait_for(address, TIMEOUT_S, 1)
        self.assertIn(ipaddress.ip_address(own), SUBNET)
        # The container connects to a port of its host, which shows that packets leave the overlay and replies return.
        wait_for(lambda: execute(self.member.client(), "web", f"bash -c ': </dev/tcp/{self.guest.address}/{API_PORT}'")[0] == 0, TIMEOUT_S, 1)

    def check_pool(self, driver: str, config: dict[str, str], device: str) -> None:
        """Checks a volume of a new pool in the container. The pool stays for the test of the shutdown; tests/storage has the other cases."""
        self.guest.run("echo 0 >/proc/sys/kernel/randomize_va_space")  # lets QEMU reuse its translations of large programs
        url = f"/1.0/storage-pools/{driver}"
        self.member.request("POST", "/1.0/storage-pools", {"name": driver, "driver": driver, "config": config})
        wait_for(lambda: f'muster_storage_pool_healthy{{pool="{driver}"}} 1' in self.member.client().get("/1.0/metrics").body.decode(), TIMEOUT_S, 1)
        self.member.request("POST", f"{url}/volumes/custom", {"name": "data", "config": {"size": "2MiB"}})
        self.member.request("PATCH", "/1.0/instances/web", {"devices": {driver: {"type": "disk", "pool": driver, "source": "data", "path": f"/{driver}"}}})
        self.assertIn(device, self.inside(f"findmnt -no source /{driver}"))
        self.assertIn("Disk quota exceeded", self.inside(f"cd /{driver}; echo old >f; head -c 3M /dev/zero >large; rm large"))
        self.member.request("POST", f"{url}/volumes/custom/data/snapshots", {"name": "s1"})
        self.inside(f"echo new >/{driver}/f")
        self.assertEqual(self.guest.run(f"sort /var/lib/muster/storage-pools/{driver}/custom/*/files/f").split(), ["new", "old"])

    def test_serving_an_lvm_volume_with_a_quota_and_a_snapshot(self) -> None:
        self.check_pool("lvm", {"source": "/dev/vdc"}, "/dev/mapper/lvm-muster_")

    def test_serving_an_rbd_volume_with_a_quota_and_a_snapshot(self) -> None:
        for path, file in self.enterClassContext(CephCluster()).client_files().items():
            self.guest.run(f"echo {base64.b64encode(file.read_bytes()).decode()} | base64 -d >{path}")
        self.check_pool("ceph", POOL_CONFIG, "/dev/rbd")

    def test_restart_of_the_daemon_keeps_the_container_running(self) -> None:
        daemon = "systemctl show -P MainPID muster"
        old_daemon, pid = self.guest.run(daemon), self.state()["pid"]
        self.guest.run(f"systemctl restart muster; muster ready --wait {TIMEOUT_S}")
        self.assertNotEqual(self.guest.run(daemon), old_daemon)
        wait_for(lambda: self.state()["status"] == "Running", TIMEOUT_S, 1)
        self.assertEqual(self.state()["pid"], pid)
        self.assertEqual(self.inside("systemctl is-system-running"), "running")

    def test_shutdown_of_the_host_stops_the_container_cleanly_and_unmounts_all_file_systems(self) -> None:
        # A unit in the container leaves a file when it is stopped. A unit of the host that stops
        # right after muster's units reports that file.
        self.inside("systemd-run --remain-after-exit -p 'ExecStop=/bin/touch /root/stopped-in-order' true")
        self.guest.run("systemd-run --remain-after-exit -p Before=muster.service "
                       "-p 'ExecStop=/usr/bin/find /var/lib/muster -name stopped-in-order -printf witness:%f\\\\n' true")
        console = self.guest.power_off()
        self.assertIn("witness:stopped-in-order", console)
        self.assertIn("reboot: Power down", console)
        trouble = r"Failed (to )?unmount|target is busy|Waiting for process|timed out|Failed with result|Unable to finalize"
        # Debian's lxc and lxcfs units exit with status 1 when they are stopped, which is not muster's fault.
        of_debian = r"\b(lxc|lxcfs)\.service: Failed with result 'exit-code'"
        self.assertEqual([line for line in console.splitlines() if re.search(trouble, line) and not re.search(of_debian, line)], [])


if __name__ == "__main__":
    unittest.main()
