"""Guests with an IOMMU and emulated hardware. They run Debian's full kernel, because the cloud kernel has no drivers for USB and graphics."""
import json
import socket

import debian
from storage_guests import ResettableGuest, image_with_kernel

MODULES = ("vfio-pci", "vfio_iommu_type1", "xhci_pci", "virtio_gpu", "ftdi_sio", "usb-storage", "sd_mod", "pvpanic-pci", "overlay", "macvlan", "8021q",
           "veth", "vxlan", "bridge", "nft_fib_inet", "nft_reject_inet", "nft_ct", "nft_nat", "nft_masq", "nft_chain_nat", "nf_conntrack_netlink", "e1000e")
GPU, CARD = "0000:00:10.0", "0000:00:11.0"
CARD_IDS = {"vendorid": "1b36", "productid": "0011"}  # QEMU's pvpanic card, which has a driver on the host


def full_kernel():
    """Returns the guest image, and the needed modules by their paths in the guest."""
    image = image_with_kernel("full-kernel", "linux-image-amd64", lambda image: [])
    root = image / "root"
    (directory,) = root.glob("lib/modules/*")
    lines = debian.output("modprobe", "--config=/dev/null", "-d", root, "-S", directory.name, "--show-depends", "-a", *MODULES)
    files = [root / line.split()[1] for line in lines.splitlines() if line.startswith("insmod")] + list(directory.glob("modules.*"))
    return image, {f"/usr/{file.relative_to(root)}": file for file in files}


class DeviceGuest(ResettableGuest):
    def command(self, port_descriptor):
        words = super().command(port_descriptor)
        words[words.index("-append") + 1] += " intel_iommu=on iommu=pt"
        words[1:1] = ["-device", "intel-iommu,intremap=on,caching-mode=on"]
        return [*words, "-device", "virtio-gpu-pci,addr=10", "-device", "pvpanic-pci,addr=11,romfile=pxe-e1000.rom", "-device", "qemu-xhci,addr=12",
                "-device", "e1000e,addr=1a,romfile=",
                "-qmp", f"unix:{self.archive}.qmp,server=on,wait=off"]

    def monitor(self, command):
        """Runs a command of QEMU's monitor, which must print nothing but OK."""
        with socket.socket(socket.AF_UNIX) as connection, connection.makefile() as lines:
            connection.settimeout(60)
            connection.connect(f"{self.archive}.qmp")
            for request in ({"execute": "qmp_capabilities"}, {"execute": "human-monitor-command", "arguments": {"command-line": command}}):
                connection.sendall(json.dumps(request).encode())
                reply = next(message for message in map(json.loads, lines) if "return" in message or "error" in message)
        assert reply.get("return", "failed").strip() in ("", "OK"), reply

    def driver_of(self, path):
        return self.attempt(f"readlink /sys/bus/{path}/driver")[1].rpartition("/")[2]
