"""A cluster for shared storage: the voter n1 on the host, and n2 and n3 in a guest each."""
import contextlib
import sys
import tempfile
from pathlib import Path

import debian
from guest import HOST_ADDRESS
from loopback import BIN, Member, upload_image, wait_for
from rigs import RARE_HEARTBEATS, TIMEOUT_S, GuestRig
from storage_guests import ResettableGuest, guest_image


class HostMember(Member):
    address = f"{HOST_ADDRESS}:8443"


class GuestCluster(contextlib.ExitStack):
    poll_interval_s = 1

    def __init__(self, files, image=None, guest_type=ResettableGuest):
        super().__init__()
        self.guest_type = guest_type
        self.files, self.image, self.guests = {**GuestRig.programs, **files}, image or guest_image(), {}

    def __enter__(self):
        try:
            directory = self.enter_context(tempfile.TemporaryDirectory(dir="/var/tmp"))
            self.n1 = HostMember(directory, "n1").start("--bootstrap")
            self.callback(self.n1.kill)
            self.n1.wait_ready()
            self.api().done("PATCH", "/1.0", RARE_HEARTBEATS)
            for number, name in ((2, "n2"), (3, "n3")):
                guest = self.guests[name] = self.enter_context(self.guest_type(self.image, Path(directory), self.files, number=number))
                self.callback(self.print_log, guest)
                guest.run("echo root:1000000:1000000000 | tee /etc/subuid >/etc/subgid")
                self.start(name, "--join " + self.muster(f"token {name}"))
                guest.run("sync")
            upload_image(self.api(), directory)
        except BaseException:
            self.close()
            raise
        return self

    @staticmethod
    def print_log(guest):
        with contextlib.suppress(OSError, AssertionError, ValueError):  # the guest may be off or frozen
            print(guest.run("grep -a -e warning: -e error: /srv/log | tail -n 25", 20), file=sys.stderr)

    def api(self):
        return self.n1.unix(TIMEOUT_S)

    def muster(self, arguments):
        return debian.output(f"{BIN}/muster", *arguments.split(), "--data-dir", self.n1.dir).strip()

    def start(self, name, arguments=""):
        guest = self.guests[name]
        guest.run(f"systemd-run --scope --quiet -p Delegate=yes musterd --data-dir /srv/data --name {name} --address {guest.address}:8443 "
                  f"{arguments} >>/srv/log 2>&1 & muster ready --wait {TIMEOUT_S} --data-dir /srv/data")
        wait_for(lambda: self.api().get(f"/1.0/cluster/members/{name}/state").status == 200, TIMEOUT_S, 0.5)

    def boot(self, name):
        self.guests[name].await_boot()
        self.start(name)

    def create_pool(self, name, driver, config):
        """Returns the pool's URL. The pool stays unavailable on n1, which is no client of Ceph."""
        url = f"/1.0/storage-pools/{name}"
        for member in ("n1", *self.guests):
            self.api().done("POST", f"/1.0/storage-pools?target={member}", {"name": name, "driver": driver})
        self.api().ask("POST", "/1.0/storage-pools", {"name": name, "driver": driver, "config": config})
        for member in self.guests:
            wait_for(lambda member=member: "source" in self.api().done("GET", f"{url}?target={member}")["config"], TIMEOUT_S, 0.5)
        return url
