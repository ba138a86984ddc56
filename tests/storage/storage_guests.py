"""Guests with Debian's kernel, for the drivers that need its modules."""
import base64
import contextlib
import functools
import re
import shutil
import sys
import tempfile
from pathlib import Path

import conformance
import counter_vm
import debian
import images
from guest import TIMEOUT_S, Guest, isolate
from loopback import ROOT, upload_image
from member import build_package
from rigs import GuestRig

CACHE = Path(ROOT, "build/guest")


class ResettableGuest(Guest):
    processors = ("-smp", "1")  # emulating a second processor costs more than it gains

    def command(self, port_descriptor):
        # With QEMU 7.2, Linux 6.12 crashes if the processor has the instruction cmpxchg16b.
        words = [word.replace("Nehalem", "Nehalem,-cx16") for word in super().command(port_descriptor) if word != "-no-reboot"]
        # With random addresses, QEMU would translate the code of each program again at every start.
        words[words.index("-append") + 1] += (" norandmaps nokaslr tsc=reliable init_on_alloc=0 apparmor=0 systemd.journald.forward_to_console=0"
                                              " systemd.unit=command-server.service systemd.wants=dbus.service")
        return words

    def cut_power(self):
        self.socket.sendall(base64.b64encode(b"echo b >/proc/sysrq-trigger") + b"\n")

    def await_boot(self):
        self.read_line("reset", TIMEOUT_S)
        self.run(f"ip address add {self.address}/24 dev eth0; ip link set eth0 up")


@functools.cache
def guest_image():
    with tempfile.TemporaryDirectory(dir="/var/tmp") as name:
        return images.systemd_image(CACHE / debian.release(), debian.output("dpkg-deb", "--field", build_package(Path(name)), "Depends").strip())


def image_with_kernel(name, kernel_package, apt_options):
    """Returns the guest image with another kernel, whose files are in the image's directory "root"."""
    def create(image):
        options, root = apt_options(image), image / "root"
        names = debian.output("apt-cache", *options, "depends", kernel_package)
        debian.output("env", "-C", image, "apt-get", *options, "download", *re.findall(r"Depends: (linux-\S+)", names))
        (root / "usr/lib").mkdir(parents=True)
        (root / "lib").symlink_to("usr/lib")
        for package in image.glob("*.deb"):
            debian.output("sh", "-ec", 'dpkg-deb --fsys-tarfile "$0" | tar -x --keep-directory-symlink -C "$1"', package, root)
        debian.output("sh", "-ec", 'cd "$0"; mkdir bin; cd bin; busybox cpio -i busybox <"$1"', root, guest_image() / "initrd")
        (kernel,) = root.glob("boot/vmlinuz-*")
        version = kernel.name.removeprefix("vmlinuz-")
        debian.output("depmod", "-b", root, version)
        images.create_initrd(root, version, image / "initrd")
        (image / "kernel").symlink_to(kernel)
        (image / "disk").symlink_to(guest_image() / "disk")
    return debian.cached(CACHE / name, [str(guest_image())], create)


def newer_kernel():
    """Returns the guest image with the newest kernel for this release, and that kernel's modules by their path in the guest."""
    image = image_with_kernel("newer-kernel", "linux-image-cloud-amd64", lambda image: debian.newest_packages(image, "main"))
    return image, {"/usr/lib/modules": image / "root/usr/lib/modules"}


@functools.cache
def enter_guest_network():
    guest_image()  # needs the host's network
    isolate()


@contextlib.contextmanager
def guest_rig(boot_script=":", files=None):
    enter_guest_network()
    files = {**GuestRig.programs, **counter_vm.qemu_files(), **(files or {}), "/usr/bin/restic": Path(shutil.which("restic"))}
    with tempfile.TemporaryDirectory(dir="/var/tmp") as name, ResettableGuest(guest_image(), Path(name), files) as guest:
        try:
            rig = GuestRig(guest, boot_script)
            upload_image(rig.api(), name)
            conformance.prepare_cluster(rig)
            # The pool under test is called "default", as `incus admin init` calls it.
            rig.api().done("PUT", "/1.0/profiles/default", {"devices": {}})
            rig.api().done("DELETE", "/1.0/storage-pools/default")
            yield rig
        finally:
            print(guest.attempt("grep -ah -e warning: -e error: /srv/n?.log | tail -n 40")[1], file=sys.stderr)
