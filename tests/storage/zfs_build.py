"""Builds Debian's OpenZFS for the kernel of a guest image. Installs that kernel's headers on the host."""
import os
import re
import shutil
from pathlib import Path

import debian


def download(directory: Path) -> None:
    """Unpacks the packages from contrib. Debian 12 has a usable version only in its backports."""
    options = debian.newest_packages(directory, "contrib")
    libraries = re.findall(r"Depends: (lib\w+linux)", debian.output("apt-cache", *options, "depends", "zfsutils-linux"))
    debian.output("env", "-C", directory, "apt-get", *options, "download", "zfs-dkms", "zfsutils-linux", *libraries)
    for package in directory.glob("*.deb"):
        debian.output("dpkg-deb", "--extract", package, directory / "root")


def files_for(image: Path, cache: Path) -> dict[str, Path]:
    """Returns the modules, programs and libraries, by their paths in the guest."""
    version = re.findall(r"version (\S+)", debian.output("file", "--brief", image / "kernel"))[0]

    def build(directory: Path) -> None:
        download(directory)
        debian.output("apt-get", "install", "--yes", "--no-install-recommends", f"linux-headers-{version}")
        (source,) = directory.glob("root/usr/src/zfs-*")
        in_source = ("env", "-C", source, "KCFLAGS=-g0 -O1")
        debian.output(*in_source, "./configure", "--with-config=kernel", "--disable-dependency-tracking",
                      f"--with-linux=/lib/modules/{version}/source", f"--with-linux-obj=/lib/modules/{version}/build")
        debian.output(*in_source, "make", "-C", "module", f"-j{os.cpu_count()}")
        for module in source.glob("module/*.ko"):
            shutil.move(module, directory)
        shutil.rmtree(source)

    built = debian.cached(cache, [version], build)
    places = {"*.ko": "/root", "root/**/sbin/zfs": "/usr/sbin", "root/**/sbin/zpool": "/usr/sbin", "root/**/lib*.so.?": "/usr/lib"}
    return {f"{place}/{file.name}": file for pattern, place in places.items() for file in built.glob(pattern)}
