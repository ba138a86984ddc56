"""A VM that is small enough to run inside an emulated guest. Its boot sector counts its starts on its disk, and prints the count."""
import tarfile
import tempfile
from pathlib import Path

import conformance
import debian
from conformance import C1
from guest import program_files

BOOT_SECTOR = """
    .code16
    xor %ax, %ax; mov %ax, %ds; mov %ax, %es
    mov $0x8000, %bx; mov $2, %cx; mov $0x80, %dx
    mov $0x0201, %ax; int $0x13    # read the second sector
    incb (%bx)
    mov $0x0301, %ax; int $0x13    # write it back
    mov $0x3f8, %dx                # the serial port
    mov $0x7e, %al; out %al, %dx
    mov (%bx), %al; add $0x30, %al; out %al, %dx
    1: cli; hlt; jmp 1b
    .org 510
    .word 0xaa55
"""
CONFIG = {"security.csm": "true", "security.secureboot": "false", "limits.memory": "128MiB", "limits.cpu": "1"}


def image_file(boot_sector=BOOT_SECTOR):
    with tempfile.TemporaryDirectory() as name:
        work = Path(name)
        (work / "boot.s").write_text(boot_sector)
        (work / "metadata.yaml").write_text("architecture: x86_64\ncreation_date: 1700000000\n")
        for command in ("as boot.s", "objcopy -O binary -j .text a.out raw", "truncate -s 8M raw", "qemu-img convert -O qcow2 raw rootfs.img"):
            debian.output("env", "-C", work, *command.split())
        with tarfile.open(work / "image", "w") as archive:
            for file in ("metadata.yaml", "rootfs.img"):
                archive.add(work / file, file)
        return (work / "image").read_bytes()


def qemu_files():
    data = [f"/usr/share/{name}" for name in ("OVMF", "qemu", "seabios")] + list(map(str, Path("/usr/lib/x86_64-linux-gnu/qemu").glob("accel-tcg-*")))
    return {**{path: Path(path) for path in data}, **program_files("/usr/bin/qemu-system-x86_64", "/usr/bin/qemu-img")}


class Vms(conformance.PoolCase):
    def check_start_count(self, count):
        self.change("start")
        self.until(lambda: self.rig.api().get(f"{C1}/console").body.endswith(b"~%d" % count))

    def test_vm_keeps_its_disk_through_a_snapshot_an_evacuation_and_a_restore(self):
        self.create_pool()
        image = self.done("POST", "/1.0/images", image_file(), headers={"Content-Type": "application/octet-stream"})["metadata"]["fingerprint"]
        self.addCleanup(self.done, "DELETE", f"/1.0/images/{image}")
        self.done("POST", "/1.0/instances?target=n2", {"name": "c1", "type": "virtual-machine", "config": CONFIG,
                                                       "devices": self.root_disk(size="16MiB"), "source": {"type": "image", "fingerprint": image}})
        self.check_start_count(1)
        self.snapshot("first")
        self.change("stop")
        self.check_start_count(2)
        self.change("stop")
        self.done("POST", "/1.0/cluster/members/n2/state", {"action": "evacuate"})
        self.assertEqual(self.done("GET", C1)["location"], "n1")
        self.check_start_count(3)
        self.change("stop")
        self.done("POST", "/1.0/cluster/members/n2/state", {"action": "restore"})
        self.done("PUT", C1, {"restore": "first"})
        self.check_start_count(2)
