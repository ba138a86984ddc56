"""Builds muster and its unit and actor tests for arm64, and the image of a guest that runs them."""
import re
import shutil
import subprocess
from pathlib import Path

import debian
import images

HERE = Path(__file__).resolve().parent
SOURCE = HERE.parents[2]
CACHE = SOURCE / "build/arm64"
SYSROOT, BUILD, IMAGE = CACHE / "sysroot/root", CACHE / "cross", CACHE / "guest"
PROGRAMS = ("musterd", "muster", "muster-box", "muster-agent", "muster-scriptlet")
TEST_DIRECTORIES = ("tests/checkers", "tests/unit", "tests/simulation", "tests/actors")
GUEST_PACKAGES = ["bash", "busybox-static", "coreutils", "dash", "findutils", "grep", "gzip", "iproute2", "kmod", "lxc", "mount",
                  "netbase", "nftables", "rsync", "sed", "squashfs-tools-ng", "tar", "uidmap", "util-linux", "xz-utils"]


def libraries() -> list[str]:
    """Returns the development packages from tools/packages.txt under the names that are installed on the host."""
    listed = set(re.findall(r"[\w.+-]+-dev\b", (SOURCE / "tools/packages.txt").read_text()))
    installed = debian.output("dpkg-query", "-W", "-f", "${db:Status-Status} ${Package}\n").splitlines()
    return sorted(name for name in listed if f"installed {name}" in installed and not name.startswith("golang-"))


def create_sysroot() -> list[str]:
    """Unpacks the arm64 libraries, the guest's programs and its kernel into the sysroot. Returns the package names."""
    packages = ["libc6-dev", "libstdc++6", *libraries(), *GUEST_PACKAGES]
    debian.cached(SYSROOT.parent, packages,
                  lambda _: debian.unpack(SYSROOT, packages, "arm64", "--extract-hook=" + images.kernel_hook("arm64")))
    return packages


def create_image(image: Path) -> None:
    root = image / "root"
    shutil.copytree(SYSROOT, root, symlinks=True, ignore=shutil.ignore_patterns("*.a", "include", "dev"))
    for name in ("dev", "proc", "root", "run", "sys", "tmp", "var/tmp"):
        (root / name).mkdir(exist_ok=True)
    for name in ("tmp", "var/tmp"):
        (root / name).chmod(0o1777)
    images.write(root / "etc/passwd", "root:x:0:0::/root:/bin/sh\nnobody:x:65534:65534::/:/bin/false\n")
    images.write(root / "etc/group", "root:x:0:\nnogroup:x:65534:\n")
    images.write(root / "etc/hosts", "127.0.0.1 localhost arm\n")
    for name in ("subuid", "subgid"):
        images.write(root / "etc" / name, "root:1000000:1000000000\n")
    (root / "sbin/init").unlink(missing_ok=True)
    shutil.copy(HERE / "init", root / "sbin/init")
    images.pack(root, image)


def prepare() -> None:
    """Creates the sysroot and the guest's image, unless they are cached."""
    packages = create_sysroot()
    debian.cached(IMAGE, [*packages, *images.recipe(), (HERE / "init").read_text(), Path(__file__).read_text()], create_image)


def build() -> None:
    """Compiles without optimisation, which takes a third of the time. Warnings are errors, as in every build."""
    subprocess.run(["cmake", "-S", SOURCE, "-B", BUILD, "-G", "Ninja", "--toolchain", HERE / "toolchain.cmake",
                    f"-DMUSTER_SYSROOT={SYSROOT}", "-DCMAKE_CXX_FLAGS=-O0 -g0"], check=True)
    subprocess.run(["cmake", "--build", BUILD, "--parallel", debian.output("nproc").strip(), "--target", *PROGRAMS,
                    *(f"{directory}/all" for directory in TEST_DIRECTORIES)], check=True)


if __name__ == "__main__":
    prepare()
    build()
