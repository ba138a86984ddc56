"""incus_server.py DIR: unpacks Debian's Incus daemon into DIR/root, without installing it."""
import re
import sys
from pathlib import Path

import debian


def unpack_incus(directory: Path) -> None:
    """Unpacks Debian's Incus with its database libraries."""
    options = debian.newest_packages(directory, "main")
    needed = debian.output("apt-cache", *options, "depends", "--recurse", "--important", "incus")
    packages = set(re.findall(r"^(incus|incus-base|libcowsql\d+|libraft\d+)$", needed, re.M))
    debian.output("env", "-C", directory, "apt-get", *options, "download", *packages)
    for package in directory.glob("*.deb"):
        debian.output("dpkg-deb", "--extract", package, directory / "root")


if __name__ == "__main__":
    debian.cached(Path(sys.argv[1]).absolute(), [], unpack_incus)
