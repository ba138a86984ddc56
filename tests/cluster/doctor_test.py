"""Tests `muster doctor` on servers with real faults. Each server has its own network and mount namespace, so the test host is unchanged."""
import json
import os
import shutil
import socket
import subprocess
import unittest

from hosts import run
from hosts_case import HostsTest


def doctor(host, *arguments):
    """Runs `muster doctor` and returns its findings, keyed by check. Asserts that the exit code matches the worst finding."""
    done = subprocess.run([*host.prefix, *host.muster_command("doctor", "--format", "json", *arguments)],
                          capture_output=True, text=True, timeout=120, check=False)
    assert done.stdout, done.stderr
    findings = {one["check"]: one for one in json.loads(done.stdout)["findings"]}
    levels = {one["level"] for one in findings.values()}
    assert done.returncode == (2 if "error" in levels else int("warning" in levels)), done
    return findings


class Doctor(HostsTest):
    host_count = 2

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.n2, cls.fresh = cls.cluster[1], cls.cluster.add_host()

    def expect(self, findings, check, level):
        self.assertEqual(findings[check]["level"], level, findings[check])
        return findings[check]

    def mounts(self, host):
        """Returns the host's mounts keyed by mount id, and the ids of the mounts that belong to other tests."""
        lines = [line.split() for line in host.run("cat", "/proc/self/mountinfo").splitlines()]
        temporary = os.path.dirname(self.cluster.folder) + "/"
        foreign = {line[0] for line in lines if line[4].startswith(temporary) and not line[4].startswith(self.cluster.folder)}
        return {line[0]: line for line in lines}, foreign

    def test_a_fresh_host_passes_the_checks_and_doctor_changes_nothing(self):
        # A new mount namespace inherits the mounts of concurrent tests, which may add, rename or remove such mounts at any time.
        before, foreign = self.mounts(self.fresh)
        findings = doctor(self.fresh)
        for check in ("kernel.version", "kernel.user-namespaces", "data-dir.idmap", "program.nft", "port.tcp", "musterd"):
            self.expect(findings, check, "ok")
        self.assertRegex(findings["program.nft"]["message"], r"version \d+\.\d+")
        self.assertFalse(os.path.exists(self.fresh.dir))
        after, added = self.mounts(self.fresh)
        foreign |= added
        self.assertEqual({key: after[key] for key in after.keys() - foreign}, {key: before[key] for key in before.keys() - foreign})

    def test_a_member_passes_the_checks_of_its_own_port_and_of_the_other_members(self):
        findings = doctor(self.n1)
        for check in ("musterd", "port.tcp", "member.n2.port", "member.n2.mtu"):
            self.expect(findings, check, "ok")
        self.assertIn("its clock differs by about", findings["member.n2.clock"]["message"])
        self.assertNotIn("musterd.query", findings)
        self.expect(findings, "tunnels", "unchecked")

    def test_a_member_recognises_its_own_address_when_given_as_an_interface_name(self):
        self.assertIn("served by musterd", self.expect(doctor(self.n1, "--address", "eth0:8443"), "port.tcp", "ok")["message"])

    def test_a_wildcard_address_is_an_error_and_the_fix_names_a_concrete_address(self):
        for address in ("0.0.0.0:8443", ":8443"):
            fix = self.expect(doctor(self.fresh, "--address", address), "port.tcp", "error")["fix"]
            self.assertEqual(fix, f"muster init --address {self.fresh.address}")

    def test_a_stopped_member_gets_no_advice_to_run_muster_init(self):
        self.overlay()
        self.n2.kill()
        findings = doctor(self.n2)
        self.n2.start().wait_ready(60)
        self.expect(findings, "port.tcp", "unchecked")
        self.assertEqual([one for one in findings.values() if "muster init" in one["fix"]], [])

    def test_an_ordinary_user_sees_which_checks_were_skipped_for_lack_of_root(self):
        program = shutil.copy(self.n1.muster_command()[0], self.cluster.folder)  # the unprivileged user may have no access to the build directory
        shown = self.n1.run("setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", program, "doctor", "--data-dir", self.n1.dir, check=False)
        for check in ("musterd", "port.tcp", "data-dir.idmap"):
            self.assertRegex(shown, f"unchecked +{check}: ")
        self.assertIn("fix: sudo muster doctor", shown)

    def test_a_missing_program_is_an_error_that_names_its_package(self):
        program = os.path.realpath("/usr/sbin/nft")
        self.fresh.run("mount", "--bind", "/dev/null", program)
        self.addCleanup(self.fresh.run, "umount", program)
        self.assertEqual(self.expect(doctor(self.fresh), "program.nft", "error")["fix"], "apt-get install nftables")

    def test_the_printed_command_grants_missing_subordinate_ids(self):
        for path in ("/etc/subuid", "/etc/subgid"):
            self.fresh.replace_file(path, "ann:1000000:65536")
            self.addCleanup(self.fresh.run, "umount", path)
        self.fresh.run("sh", "-c", self.expect(doctor(self.fresh), "subordinate-ids", "error")["fix"])
        self.expect(doctor(self.fresh), "subordinate-ids", "ok")
        self.assertEqual(self.fresh.run("cat", "/etc/subuid"), "ann:1000000:65536\nroot:1065536:1000000000\n")

    def test_for_a_port_in_use_the_fix_suggests_a_free_port(self):
        self.serve(self.fresh, 8443)
        self.fresh.serve(8444, socket.SOCK_DGRAM)
        fix = self.expect(doctor(self.fresh, "--address", "eth0:8443"), "port.tcp", "error")["fix"]
        self.assertEqual(fix, f"muster init --address {self.fresh.host_address}:8445")
        self.expect(doctor(self.fresh, "--address", fix.split()[-1]), "port.tcp", "ok")
        self.expect(doctor(self.fresh, "--address", "eth0:8444"), "port.udp", "warning")

    def test_an_address_option_that_names_another_host_is_an_error(self):
        self.assertIn("not an address of this host", self.expect(doctor(self.fresh, "--address", self.n2.address), "port.tcp", "error")["message"])

    def test_the_printed_command_opens_a_port_that_a_firewall_drops(self):
        chain = f"type filter hook input priority 0; ip saddr {self.fresh.host_address} drop;"
        self.n2.run("nft", "-f", "-", text=f"table inet filter {{ chain input {{ {chain} }}; }}")
        self.addCleanup(self.n2.run, "nft", "delete", "table", "inet", "filter")
        token, member = self.n1.muster("token", "blocked").stdout.strip(), f"member.{self.n2.address}"
        findings = doctor(self.fresh, token)
        self.expect(findings, f"{member}.clock", "unchecked")
        self.n2.run("sh", "-c", self.expect(findings, f"{member}.port", "error")["fix"])
        findings = doctor(self.fresh, token)
        self.expect(findings, f"{member}.port", "ok")
        self.expect(findings, f"{member}.mtu", "unchecked")  # the firewall still drops ping

    def test_a_small_path_mtu_is_detected_and_the_suggested_mtu_clears_the_warning(self):
        network = self.overlay()
        run("ip", "link", "set", "hub.2", "mtu", "1480")
        self.addCleanup(run, "ip", "link", "set", "hub.2", "mtu", "1500")
        fix = self.expect(doctor(self.n1), "member.n2.mtu", "warning")["fix"]
        self.assertRegex(fix, r"^incus network set lan bridge\.mtu=141[04] --project default$")  # a veth passes frames 4 bytes above its MTU
        self.api.done("PATCH", network, {"config": dict([fix.split()[4].split("=")])})
        self.expect(doctor(self.n1), "member.n2.mtu", "ok")

    def test_a_token_is_still_valid_for_a_join_after_doctor_has_used_it(self):
        """Also checks that doctor reports a stopped member, both on that member and on another member."""
        host = self.cluster.add_host()
        token = self.n1.muster("token", host.name).stdout.strip()
        self.expect(doctor(host, token), f"member.{self.n1.address}.port", "ok")
        host.start("--join", token).wait_ready(60)
        self.addCleanup(self.api.done, "DELETE", f"/1.0/cluster/members/{host.name}?force=1")
        host.kill()
        self.assertIn("systemctl start muster", self.expect(doctor(self.n1), f"member.{host.name}.port", "error")["fix"])
        self.expect(doctor(host), "musterd", "warning")

    def test_a_malformed_token_or_address_exits_with_status_3(self):
        for arguments in (["nonsense"], ["--address", "eth0:port"]):
            done = subprocess.run([*self.fresh.prefix, *self.fresh.muster_command("doctor", *arguments)], capture_output=True, timeout=60, check=False)
            self.assertEqual((done.returncode, done.stdout), (3, b""))


if __name__ == "__main__":
    unittest.main()
