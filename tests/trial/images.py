"""Builds the images of the trial's instances. Each instance answers TCP connections with its host name."""
import functools
import io
import os
import tarfile

import guest
from hosts import DHCP_SCRIPT, OUTSIDE, run
from loopback import ROOT
from registry import Registry, busybox, command

from .cluster import PRIVATE_PORT, SERVICE_PORT

LISTENERS = [f"/bin/nc -ll -p {port} -e /bin/hostname" for port in (SERVICE_PORT, PRIVATE_PORT)]
CONTAINER_FILES = {
    "etc/inittab": "::sysinit:/etc/init.d/rcS\n::ctrlaltdel:/bin/reboot\n" + "".join(f"::respawn:{listener}\n" for listener in LISTENERS),
    "etc/address": DHCP_SCRIPT}
CRASHING_VERSION = "crashing"


class Images:
    def __init__(self, directory):
        self.directory, self.registry = directory, Registry(f"{directory}/registry")
        os.environ["SSL_CERT_FILE"] = self.registry.certificate

    @functools.cache
    def container(self, release):
        run(f"{ROOT}/tools/make-image", f"{self.directory}/base.tar.gz", str(release))
        packed = io.BytesIO()
        with tarfile.open(f"{self.directory}/base.tar.gz") as base, tarfile.open(fileobj=packed, mode="w") as image:
            for entry in base:
                if entry.name.removeprefix("rootfs/") not in CONTAINER_FILES:
                    image.addfile(entry, base.extractfile(entry) if entry.isfile() else None)
            for path, text in CONTAINER_FILES.items():
                entry = tarfile.TarInfo(f"rootfs/{path}")
                entry.size, entry.mode = len(text), 0o755
                image.addfile(entry, io.BytesIO(text.encode()))
        return packed.getvalue()

    @staticmethod
    def vm():
        with open(guest.make(f"{ROOT}/build/guest"), "rb") as image:
            return image.read()

    def push_application(self, release):
        """Pushes a release of the application's image to the registry, and returns the source for a pull."""
        if not self.registry.servers:
            self.registry.serve(OUTSIDE)
            self.registry.make("base", [busybox()], over="", push=None)
        self.registry.make("service", [], *command(f': {release}; [ "$VERSION" != {CRASHING_VERSION} ] && exec {LISTENERS[0]}'))
        return {"type": "image", "mode": "pull", "protocol": "oci", "server": self.registry.url, "alias": "service"}
