"""Provokes the problems of virtual machines."""
import glob
import pathlib
import shutil
import signal

from hosts import Host
from loopback import wait_for
from views import ProblemTest, covers
from vm_cluster import BIOS, VmCluster
from vm_faults_test import PANIC, send_to_qemu

QEMU = "/usr/bin/qemu-system-x86_64"
# A stand-in for QEMU on a server with KVM: it passes muster's test of KVM, and emulates the VMs.
QEMU_WITH_KVM = """#!/bin/bash
case "$*" in
  *kvm-trial*) printf '\\033[2J'; exit ;;
  *"-accel kvm -chardev socket,id=qmp"*) [ -e /run/reports-cpu ] || exit 1 ;;
esac
for word; do shift; [ "$word" != kvm ] || word=tcg; set -- "$@" "$word"; done
exec -a qemu /run/qemu -L /usr/share/qemu -L /usr/share/seabios "${@/enforce=on/enforce=off}"
"""
# The cached results of KVM tests in /run must neither come from other servers nor reach them.
PRIVATE_DEVICES = """mount -t tmpfs none /run
mount --mkdir -t tmpfs none /run/dev
cp -ax /dev/. /run/dev
rm -f /run/dev/kvm
for name in pts shm; do mount --bind /dev/$name /run/dev/$name; done
mount --rbind /run/dev /dev"""

# A boot sector that writes itself to a further block of its disk at each tick of the timer.
WRITING_BOOT_SECTOR = bytes.fromhex(
    "31c0 8ed8 fb"  # xor ax, ax; mov ds, ax; sti
    "f4 b80043 be207c cd13"  # again: hlt; mov ax, 0x4300 (extended write); mov si, packet; int 0x13
    "668306287c08 ebef"  # add dword [packet.sector], 8; jmp again
).ljust(32, b"\0") + bytes.fromhex("1000 0100 007c0000 0800000000000000").ljust(478, b"\0") + b"\x55\xaa"


class HostWithoutKvm(Host):
    def boot(self):
        super().boot()
        self.run("sh", "-ec", PRIVATE_DEVICES)
        return self

    def enable_kvm(self):
        shutil.copy(QEMU, f"{self.root}/run/qemu")
        self.replace_file(QEMU, QEMU_WITH_KVM)
        self.run("install", "-m", "666", "/dev/null", "/dev/kvm")


class Processors(ProblemTest):
    def launch_empty_vm(self):
        self.launch("vm", type="virtual-machine", source={"type": "none"}, config={
            "limits.memory": "192MiB", "security.csm": "true", "security.secureboot": "false", "migration.stateful": "true"})

    @covers("vms_emulated", "vm_changes_not_applied", "vm_cpu_outdated")
    def test_vm_without_kvm_with_too_many_cpus_and_without_a_baseline(self):
        host, = self.start(1, host_type=HostWithoutKvm).members
        self.launch_empty_vm()
        self.api.done("PATCH", "/1.0/profiles/default", {"config": {"limits.cpu": "200"}})
        self.expect_open("vms_emulated", "vm_changes_not_applied")
        self.api.done("PATCH", "/1.0/profiles/default", {"config": {"limits.cpu": ""}})
        self.expect_resolved("vm_changes_not_applied")
        host.enable_kvm()
        self.act("vm", "restart")
        self.expect_resolved("vms_emulated")
        self.expect_open("vm_cpu_outdated")
        host.kill(signal.SIGTERM)
        pathlib.Path(f"{host.root}/run/reports-cpu").touch()
        self.cluster.restart(host)

        def restarted_with_baseline():  # the member reports its CPU some time after its start
            self.act("vm", "restart")
            return not self.problems("vm_cpu_outdated")
        wait_for(restarted_with_baseline, 180, 5)
        self.expect_resolved("vm_cpu_outdated")


class Faults(ProblemTest):
    @covers("vm_failed", "vm_waits_for_space")
    def test_panic_and_write_to_a_full_pool(self):
        host, = self.start(1).members
        tight = f"{host.dir}.tight"
        host.run("mount", "--mkdir", "-t", "tmpfs", "-o", "size=300M", "tight", tight)
        self.api.done("POST", "/1.0/storage-pools", {"name": "tight", "driver": "dir", "config": {"source": tight}})
        self.launch("vm", type="virtual-machine", source={"type": "none"}, devices={"root": {"type": "disk", "path": "/", "pool": "tight", "size": "64MiB"}},
                    config={"limits.memory": "64MiB", "security.csm": "true", "security.secureboot": "false"})
        send_to_qemu(host, "vm", PANIC)
        self.expect_open("vm_failed")
        self.act("vm", "stop")
        self.expect_resolved("vm_failed")
        disk, = glob.glob(f"{host.root}{tight}/containers/*/*/root.img") + glob.glob(f"{host.root}{tight}/containers/*/*/files/root.img")
        with open(disk, "r+b") as file:
            file.write(WRITING_BOOT_SECTOR)
        self.act("vm", "start")
        host.run("dd", "if=/dev/zero", f"of={tight}/ballast", "bs=1M", check=False)
        self.expect_open("vm_waits_for_space")
        self.assertEqual(self.api.get("/1.0/instances/vm").metadata["status"], "Error")
        host.run("rm", f"{tight}/ballast")
        self.expect_resolved("vm_waits_for_space")
        self.assertEqual(self.api.get("/1.0/instances/vm").metadata["status"], "Running")


class Guests(ProblemTest):
    @covers("vm_copy_not_frozen", "vm_restarted_by_move")
    def test_snapshot_with_a_hung_agent_and_evacuation_with_a_restart(self):
        cluster = self.start(2, cluster_type=VmCluster)
        incus = cluster.incus
        incus("network", "create", "lan", "--type=ovn", "ipv4.address=10.92.0.1/24", "ipv6.address=none")
        cluster.launch("vm", *BIOS, "-c", "migration.stateful=true", "-n", "lan", "--target", "n2")
        self.api.ask("POST", "/1.0/instances/vm/exec", {"command": ["sh", "-c", "killall -STOP incus-agent && echo agent is stopped >/dev/ttyS0"]})
        wait_for(lambda: "agent is stopped" in incus("console", "vm", "--show-log"), 120, 1)
        incus("snapshot", "create", "vm", "hung")
        self.expect_open("vm_copy_not_frozen")
        self.act("vm", "restart")
        cluster.wait_agent("vm")
        incus("config", "device", "set", "vm", "eth0", "hwaddr=02:00:00:00:00:42")  # a pending change prevents a live move
        evacuation = incus.run("cluster", "evacuate", "n2", "--force", timeout=600)
        self.assertEqual(evacuation.returncode, 0, evacuation.stderr)
        cluster.wait_agent("vm")
        incus("snapshot", "create", "vm", "frozen")
        self.expect_open("vm_restarted_by_move")
        self.acknowledge("vm_restarted_by_move")
        self.expect_resolved("vm_copy_not_frozen", "vm_restarted_by_move")
