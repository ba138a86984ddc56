"""Builds the disk images of guests. An image is a directory with the files kernel, initrd and disk."""
import lzma
import os
import shlex
import shutil
import tempfile
import textwrap
from pathlib import Path

import debian

FILES = Path(__file__).parent / "files"
BOOT_MODULES = ("virtio_pci", "virtio_blk", "virtio_console", "virtio_net", "virtio_rng", "crc32c_generic", "ext4")
COMMAND_UNIT = """\
    [Unit]
    Description=Commands of the test
    [Service]
    ExecStart=/usr/local/sbin/command-server
    [Install]
    WantedBy=multi-user.target
    """


def write(path: Path, text: str) -> None:
    """Writes indented text to a file, creating its directory."""
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(textwrap.dedent(text))


def recipe() -> list[str]:
    """Returns the source code that builds the images, so that a change to that code invalidates the cached images."""
    return [path.read_text() for path in (Path(__file__), Path(debian.__file__), *sorted(FILES.iterdir()))]


def kernel_hook(architecture: str) -> str:
    """Returns an mmdebstrap hook that unpacks Debian's kernel without installing the slow initrd tools."""
    return textwrap.dedent(f"""\
        set -e; export APT_CONFIG="$MMDEBSTRAP_APT_CONFIG"; cd "$1/tmp"
        apt-get download $(apt-cache depends linux-image-cloud-{architecture} | sed -n 's/.*Depends: //p')
        for package in linux-*.deb; do dpkg-deb --fsys-tarfile "$package" | tar -x --keep-directory-symlink -C "$1"; done
        rm linux-*.deb""")


def create_initrd(root: Path, version: str, initrd: Path) -> None:
    """Packs the guest's static BusyBox and the drivers that it needs to find its disk."""
    with tempfile.TemporaryDirectory() as directory:
        tree = Path(directory)
        shutil.copy(root / "bin/busybox", tree)
        shutil.copy(FILES / "initrd-init", tree / "init")
        (tree / "modules").mkdir()
        lines = debian.output("modprobe", "--config=/dev/null", "-d", root, "-S", version, "--show-depends", "-a", *BOOT_MODULES)
        modules = dict.fromkeys(Path(line.split()[1]) for line in lines.splitlines() if line.startswith("insmod"))
        for number, module in enumerate(modules):
            content = module.read_bytes()
            (tree / f"modules/{number:02}.ko").write_bytes(lzma.decompress(content) if module.suffix == ".xz" else content)
        debian.output("sh", "-ec", 'cd "$0"; find . | busybox cpio -o -H newc >"$1"', tree, initrd)


def pack(root: Path, image: Path) -> None:
    """Turns a root directory that contains a kernel and busybox-static into an image, and deletes the directory."""
    (kernel,) = root.glob("boot/vmlinuz-*")
    version = kernel.name.removeprefix("vmlinuz-")
    debian.output("depmod", "-b", root, version)
    create_initrd(root, version, image / "initrd")
    shutil.move(kernel, image / "kernel")
    (root / "usr/local/sbin").mkdir(parents=True, exist_ok=True)
    shutil.copy(FILES / "command-server", root / "usr/local/sbin")
    debian.output("mke2fs", "-q", "-t", "ext4", "-E", "lazy_itable_init=0", "-d", root, image / "disk", "6G")
    shutil.rmtree(root)


def container_hook(image: Path) -> str:
    """Returns an option of mmdebstrap that saves the root in its current state as a container image."""
    extra = image / "container"
    write(extra / "metadata.yaml", f"""\
        architecture: {os.uname().machine}
        creation_date: 1760000000
        properties: {{os: debian, release: {debian.release()}}}
        """)
    write(extra / "rootfs/etc/machine-id", "")
    write(extra / "rootfs/etc/systemd/network/eth0.network", "[Match]\nName=eth0\n[Network]\nDHCP=yes\n")
    write(extra / "rootfs/etc/systemd/system.conf.d/emulated.conf", "[Manager]\nDefaultTimeoutStartSec=600\nDefaultTimeoutStopSec=600\n")
    omitted = ("./dev/*", "./proc/*", "./sys/*", "./tmp/*", "./var/cache/apt/*", "./var/lib/apt/lists/*",
               "./etc/machine-id", "./etc/hostname", "./etc/resolv.conf", "./usr/lib/*/gconv", "./usr/share/zoneinfo")
    return "--customize-hook=" + textwrap.dedent(f"""\
        set -e; chroot "$1" systemctl --quiet enable systemd-networkd
        tar -c --numeric-owner -f {shlex.quote(str(image / "container.tar"))} -C {shlex.quote(str(extra))} metadata.yaml rootfs \\
          -C "$1" --anchored {shlex.join("--exclude=" + path for path in omitted)} --transform='s|^[.]|rootfs|S' .""")


def systemd_image(directory: Path, dependencies: str) -> Path:
    """Returns an image of the host's release with systemd, AppArmor and the packages of a Depends field.

    The first stage of the bootstrap is also saved as a container image, in the additional file container.tar."""
    def create(image: Path) -> None:
        root = image / "root"
        wanted = shlex.quote(f"apparmor, busybox-static, ceph-common, e2fsprogs, fuse3, kmod, lvm2, lxcfs, thin-provisioning-tools, {dependencies}")
        install = f'--customize-hook=APT_CONFIG="$MMDEBSTRAP_APT_CONFIG" apt-get -y -o DPkg::Chroot-Directory="$1" satisfy {wanted}'
        # As in the published images, udev is installed: without it systemd-networkd waits forever for eth0.
        debian.bootstrap(root, ["apt", "dbus", "systemd-sysv", "udev"], "--variant=essential", "--dpkgopt=force-unsafe-io",
                         container_hook(image), install, "--customize-hook=" + kernel_hook(debian.architecture()))
        shutil.rmtree(image / "container")
        write(root / "etc/hostname", "guest\n")
        write(root / "etc/hosts", "127.0.0.1 localhost guest\n")
        write(root / "etc/resolv.conf", "")
        write(root / "etc/machine-id", "0123456789abcdef0123456789abcdef\n")  # without a machine id, systemd would apply its first-boot presets
        write(root / "etc/systemd/system.conf.d/emulated.conf", "[Manager]\nDefaultTimeoutStartSec=600\n")
        write(root / "etc/systemd/system/command-server.service", COMMAND_UNIT)
        debian.output("chroot", root, "systemctl", "enable", "command-server.service")
        debian.output("chroot", root, "systemctl", "disable", "systemd-networkd.service")
        # These units are masked because the guest has no terminal, and periodic maintenance would only slow the test.
        debian.output("chroot", root, "systemctl", "mask", "getty.target", "timers.target", "e2scrub_reap.service", "ldconfig.service")
        # Compiling the AppArmor profiles of other packages would take a third of the boot. A scenario that needs
        # one, such as lxc-containers for a privileged container, loads it from this directory.
        unloaded = root / "etc/apparmor.d/unloaded"
        unloaded.mkdir()
        for profile in [path for path in unloaded.parent.iterdir() if path.is_file()]:
            shutil.move(profile, unloaded)
        pack(root, image)
    return debian.cached(directory, [dependencies, *recipe()], create)
