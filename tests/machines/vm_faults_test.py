"""Tests VMs that fail while their QEMU process lives on. The VMs are empty, so only their firmware runs."""
import json
import os
import pathlib
import shutil
import socket
import unittest

from hosts import Hosts
from loopback import wait_for

QEMU = "/usr/bin/qemu-system-x86_64"
PANIC = "o /b 0x505 1"  # writes to the port of pvpanic, as the guest's kernel does
PROTECTED = {"cluster.healing": "recreate"}
# Only KVM halts a VM with an internal error. This peer sits between QEMU and its monitor, and reports that run state for a paused VM.
# It also leaves out the panic device on request, as earlier builds did.
SCRIPTED_QEMU = """#!/usr/bin/python3
import os, select, socket, sys
words = sys.argv[1:]
if os.path.exists("/run/without-pvpanic") and "pvpanic,events=3" in words:
    at = words.index("pvpanic,events=3")
    del words[at - 1:at + 1]
for number in [int(word.rpartition("=")[2]) for word in words if word.startswith("socket,id=events,fd=")]:
    monitor, (qemu, end) = os.dup(number), socket.socketpair()
    os.dup2(end.fileno(), number)
    end.close()
    if os.fork() == 0:
        os.closerange(3, min(monitor, qemu.fileno()))
        peers = {monitor: qemu.fileno(), qemu.fileno(): monitor}
        while data := os.read(ready := select.select(peers, [], [])[0][0], 1 << 16):
            os.write(peers[ready], data.replace(b'"status": "paused"', b'"status": "internal-error"') if os.path.exists("/run/kvm-error") else data)
        os._exit(0)
    os.close(monitor)
os.execv("/run/qemu", ["qemu", "-L", "/usr/share/qemu", "-L", "/usr/share/seabios", *words])
"""


def qemu_pid(api, name):
    return max(api.get(f"/1.0/instances/{name}/state").metadata["pid"], 0)


def send_to_qemu(host, name, command_line):
    """Runs a command of QEMU's human monitor, and returns its output."""
    run_directory = os.path.dirname(os.readlink(f"{host.root}/proc/{qemu_pid(host.unix(60), name)}/fd/2"))
    with socket.socket(socket.AF_UNIX) as monitor:
        monitor.settimeout(30)
        directory = os.open(host.root + run_directory, os.O_PATH)
        monitor.connect(f"/proc/self/fd/{directory}/screen")
        os.close(directory)
        for command in ({"execute": "qmp_capabilities"}, {"execute": "human-monitor-command", "arguments": {"command-line": command_line}, "id": 1}):
            monitor.sendall(json.dumps(command).encode())
        return next(reply for reply in map(json.loads, monitor.makefile()) if "id" in reply)["return"]


class VmFaults(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Hosts(2))
        cls.host, cls.api = cls.cluster[0], cls.cluster.api
        for host in cls.cluster.hosts:
            host.run("mount", "-t", "tmpfs", "-o", "mode=755", "none", "/run")
            shutil.copy(QEMU, f"{host.root}/run/qemu")
            host.replace_file(QEMU, SCRIPTED_QEMU)

    def launch(self, name, config=None, devices=None):
        self.api.done("POST", "/1.0/instances?target=n1", {
            "name": name, "type": "virtual-machine", "source": {"type": "none"}, "start": True, "devices": devices or {},
            "config": {"limits.memory": "64MiB", "security.csm": "true", "security.secureboot": "false", **(config or {})}})
        self.addCleanup(self.api.done, "DELETE", f"/1.0/instances/{name}")
        self.addCleanup(self.stop, name)
        return qemu_pid(self.api, name)

    def stop(self, name):
        if qemu_pid(self.api, name):
            self.act(name, "stop", force=True)

    def act(self, name, action, **more):
        self.api.done("PUT", f"/1.0/instances/{name}/state", {"action": action, **more})

    def switch_on(self, name, host=None):
        switch = pathlib.Path(f"{(host or self.host).root}/run/{name}")
        switch.touch()
        self.addCleanup(switch.unlink, missing_ok=True)
        return switch

    def shown(self, name):
        """Returns the VM's status in its record and in its state, and its warnings."""
        url = f"/1.0/instances/{name}"
        return (self.api.get(url).metadata["status"], self.api.get(f"{url}/state").metadata["status"],
                [one["last_message"] for one in self.cluster.warnings() if one["entity_url"] == url and one["type"] == "Virtual machine has failed"])

    def expect_failed(self, name, cause):
        wait_for(lambda: self.shown(name) == ("Error", "Error", [f"{cause}: run incus restart --force"]), 60, 0.5)

    def expect_restart(self, name, old_pid, cause):
        wait_for(lambda: qemu_pid(self.api, name) not in (0, old_pid) and self.shown(name) == ("Running", "Running", []), 60, 0.5)
        self.assertIn(f"instance {name} has crashed: {cause}", self.host.log_text())

    def test_panic_restarts_a_protected_vm_and_is_shown_for_another_until_it_reboots(self):
        protected, plain = self.launch("panics-protected", PROTECTED), self.launch("panics")
        for name in ("panics-protected", "panics"):
            send_to_qemu(self.host, name, PANIC)
        self.expect_restart("panics-protected", protected, "The VM's kernel has panicked")
        self.expect_failed("panics", "The VM's kernel has panicked")
        send_to_qemu(self.host, "panics", "system_reset")
        wait_for(lambda: self.shown("panics") == ("Running", "Running", []), 60, 0.5)
        self.assertEqual(qemu_pid(self.api, "panics"), plain)

    def test_halt_by_kvm_restarts_a_protected_vm_and_a_clean_restart_of_another_does_not_wait(self):
        protected = self.launch("halts-protected", PROTECTED)
        self.launch("halts")
        self.switch_on("kvm-error")
        for name in ("halts-protected", "halts"):
            send_to_qemu(self.host, name, "stop")
        self.expect_restart("halts-protected", protected, "KVM or QEMU has halted the VM")
        self.expect_failed("halts", "KVM or QEMU has halted the VM")
        self.act("halts", "restart", timeout=600)
        self.assertEqual(self.shown("halts"), ("Running", "Running", []))

    def test_killed_virtiofsd_and_swtpm_are_crashes(self):
        share = {"share": {"type": "disk", "source": self.cluster.folder + "/share", "path": "/mnt"}}
        os.mkdir(share["share"]["source"])
        protected = self.launch("shares-protected", {"boot.autorestart": "true"}, share)
        self.launch("shares", devices=share)
        self.launch("tpm", devices={"tpm": {"type": "tpm"}})
        self.host.kill_program("swtpm")
        self.expect_failed("tpm", "The swtpm process of the VM's TPM has exited")
        self.assertEqual((qemu_pid(self.api, "shares-protected"), self.shown("shares")), (protected, ("Running", "Running", [])))
        self.host.kill_program("virtiofsd")
        self.expect_restart("shares-protected", protected, "The virtiofsd process of a shared directory has exited")
        self.expect_failed("shares", "The virtiofsd process of a shared directory has exited")

    def test_vm_without_the_panic_device_resumes_and_moves_and_a_panic_moves_along(self):
        def has_device(host):
            return "pvpanic" in send_to_qemu(host, "earlier", "info qtree")

        def move_to(host):
            self.api.done("POST", f"/1.0/instances/earlier?target={host.name}", {"migration": True, "live": True})

        earlier_build = self.switch_on("without-pvpanic")
        self.launch("earlier", {"migration.stateful": "true"})
        self.assertFalse(has_device(self.host))
        self.act("earlier", "stop", stateful=True)
        earlier_build.unlink()
        self.act("earlier", "start", stateful=True)
        self.assertTrue(has_device(self.host))
        other = self.cluster[1]
        self.switch_on("without-pvpanic", other)
        move_to(other)
        self.assertFalse(has_device(other))
        move_to(self.host)
        send_to_qemu(self.host, "earlier", PANIC)
        self.expect_failed("earlier", "The VM's kernel has panicked")
        move_to(other)
        wait_for(lambda: self.shown("earlier")[0] == "Error", 60, 0.5)

    def test_vm_with_its_own_panic_device_starts(self):
        self.assertTrue(self.launch("own", {"raw.qemu": "-device pvpanic"}))


if __name__ == "__main__":
    unittest.main()
