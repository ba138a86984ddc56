"""Provides test servers whose sysfs lists invented devices, and none of the real ones. tests/devices uses a real kernel's devices instead."""
import os
import stat
from pathlib import Path

from hosts import Host

VENDOR = "abcd"
UNASSIGNED_MAJOR = 60  # reserved for local use, so the device files lead to no driver
PRIVATE_MOUNTS = """for directory in /sys/bus /sys/dev/char /sys/devices/platform /run; do mount -t tmpfs invented $directory; done
mkdir -p /sys/bus/pci/devices /sys/bus/pci/drivers/vfio-pci /sys/bus/usb/devices /run/dev/pts /run/dev/shm /run/sys
cd /dev; cp -a null zero full random urandom tty ptmx fd stdin stdout stderr /run/dev
mount --bind pts /run/dev/pts; mount --rbind /run/dev /dev
mount -t sysfs sysfs /run/sys  # containers may mount sysfs only if a complete sysfs is visible
echo 0 >/run/events; mount --bind /run/events /sys/kernel/uevent_seqnum"""


class HostWithHardware(Host):
    events = 0

    def boot(self):
        super().boot()
        self.run("sh", "-ec", PRIVATE_MOUNTS)
        return self

    def notify(self):
        self.events += 1
        Path(self.root, "run/events").write_text(f"{self.events}\n", encoding="ascii")

    def describe(self, entry, attributes):
        directory = Path(self.root, "sys/devices/platform", entry)
        directory.mkdir(parents=True, exist_ok=True)
        for name, value in attributes.items():
            (directory / name).write_text(f"{value}\n", encoding="ascii")
        return directory

    def add_file(self, entry, name, subsystem, block_device=None):
        number = f"{UNASSIGNED_MAJOR}:{self.events}"
        (self.describe(entry, {"uevent": f"DEVNAME={name}", "dev": number}) / "subsystem").symlink_to(f"../class/{subsystem}")
        file = Path(self.root, "dev", name)
        file.parent.mkdir(parents=True, exist_ok=True)
        os.mknod(file, stat.S_IFBLK if block_device else stat.S_IFCHR, block_device or os.makedev(UNASSIGNED_MAJOR, self.events))
        Path(self.root, "sys/dev/char", number).symlink_to(f"../../devices/platform/{entry}")
        self.notify()

    def list_on_bus(self, bus, address):
        Path(self.root, "sys/bus", bus, "devices", address).symlink_to(f"../../../devices/platform/{address}")
        self.notify()
        return address

    def add_gpu(self, number):
        address = f"00ee:0{number}:00.0"
        (self.describe(address, {"vendor": f"0x{VENDOR}", "device": "0x0001", "class": "0x030000"}) / "iommu_group").symlink_to(f"../9{number}")
        self.add_file(f"{address}/drm/card{number}", f"dri/card{number}", "drm")
        return self.list_on_bus("pci", address)

    def add_usb_device(self, number):
        address = f"99-{number}"
        self.describe(address, {"idVendor": VENDOR, "idProduct": f"{number:04}", "busnum": 99, "devnum": number})
        self.add_file(address, f"bus/usb/099/{number:03}", "usb")
        return self.list_on_bus("usb", address)
