"""Provides the base class for tests in which protected instances must run again without a command."""
import json
import os
import re
import threading
import time

from disasters import DEADLINE_S, PROTECTED, DisasterTest
from hosts import run
from loopback import BIN, wait_for

THRESHOLD_S = 6


class AvailabilityTest(DisasterTest):
    """Reads the process table throughout each test, and fails if an instance runs twice."""

    def start(self, count, config=None):
        members = super().start(count, {"cluster.healing_threshold": str(THRESHOLD_S), **(config or {})})
        self.twice, ended = [], threading.Event()

        def watch():
            while not ended.wait(0.2):
                try:
                    self.assert_nothing_runs_twice()
                except AssertionError as error:
                    self.twice.append(str(error))
                except OSError:
                    continue  # a server was powered off during the reading
        watcher = threading.Thread(target=watch)
        watcher.start()
        self.addCleanup(lambda: (ended.set(), watcher.join(), self.assertEqual(self.twice[:1], [])))
        return members

    def start_with_witness(self, config=None):
        """Returns two servers and their witness."""
        self.start(2, config)
        witness = self.cluster.add_host()
        self.cluster.members.append(witness.start().wait_ready())
        self.muster("join", self.muster("token", witness.name).strip(), "--witness", "--address", witness.address, on=witness)
        self.cluster.wait_voters(3)
        return self.cluster.members

    def configure(self, keys):
        self.api.done("PATCH", "/1.0", {"config": keys})

    def verdict(self, name):
        return json.loads(self.muster("replica", "list", name, "--json"))["instances"][0]

    def protect(self, name, server, config=None, **options):
        """Launches an instance, and waits until the instance can fail over with its text."""
        self.launch(name, server, {**PROTECTED, **(config or {})}, **options)
        self.sync(name)
        wait_for(lambda: self.verdict(name)["possible"], DEADLINE_S, 0.3)

    def really_runs(self, name):
        return self.texts[name] in self.running_texts()

    def wait_moved(self, name, server):
        """Waits until the instance runs on another member with its last text, and returns that member's name."""
        wait_for(lambda: self.shown(name).get("location") not in (None, server.name), DEADLINE_S, 0.3)
        location = self.wait_running(name)
        self.assertEqual(self.text_of(name), self.texts[name])
        return location

    def assert_stays(self, name, server, seconds, runs):
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            self.assertEqual((self.shown(name).get("location", server.name), self.really_runs(name)), (server.name, runs))
            time.sleep(0.5)

    def status_of(self, server):
        return (self.api.get(f"/1.0/cluster/members/{server.name}").metadata or {}).get("status")

    def wait_status(self, server, status):
        wait_for(lambda: self.status_of(server) == status, DEADLINE_S, 0.3)

    def plan(self):
        return self.api.get("/1.0/cluster/maintenance").metadata or {}

    def boot_without_disk(self, server):
        """Returns a function that mounts the disk of the pool "data" again."""
        server.power_off()
        disk = self.disk_of(server)
        os.rename(disk, f"{disk}.unplugged")
        os.mkdir(disk)
        server.power_on()
        return lambda: os.rename(f"{disk}.unplugged", disk)

    @staticmethod
    def boot_with_broken_liblxc(server):
        server.power_off()
        server.boot().replace_file(os.path.realpath(re.search(r"liblxc\S* => (\S+)", run("ldd", f"{BIN}/muster-box"))[1]), "")
        server.power_on()
