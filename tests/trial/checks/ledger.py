"""Keeps a ledger of the copies of each disk. The ledger reads the members' files, and never asks muster which copies exist."""
import collections
import contextlib
import glob
import os
import pathlib
import re
import threading
import time
import typing

from ..objects import Key, volumes_of

POLL_INTERVAL_S = 0.2
MISSES_MIN = 3  # a single reading can miss a replica while a sync renames directories
SPARSE_FILE, SPARSE_KIB_MAX = "sparse", 2048
# Operations whose names begin like this can turn replicas off, delete a disk and restore it, or remove a member with a replica.
DISCARDING = ("replica-disable", "profile-", "application-undo", "instance-undelete", "volume-undelete", "vault-restore-deleted", "instance-refresh",
              "instance-move-to-project", "snapshot-restore", "member-remove", "member-lose", "member-join", "disaster-older-pools",
              "disaster-older-server", "disaster-lost-quorum", "outage-failed-disk")


class Replicated(typing.NamedTuple):
    disk: Key
    holders: frozenset  # the servers whose replicas had the record


def records_in_replicas(pool):
    """A replica is complete once it has a manifest."""
    found = set()
    for manifest in glob.glob(f"{pool}/replicas/*/round"):
        for pattern in ("*/records", "*/*/records"):
            for path in glob.glob(f"{os.path.dirname(manifest)}/{pattern}"):
                with contextlib.suppress(OSError):  # a sync has replaced the directory
                    found.update(map(int, re.findall(rb"<(\d+)>", pathlib.Path(path).read_bytes())))
    return found


def protected_disks(inventory):
    return {disk for key, shown in inventory.of("instance").items() if int(shown["expanded_config"].get("cluster.replicas", 0))
            for disk in (key, *volumes_of(key.project, shown["expanded_devices"]))}


class Ledger:
    """Watches the newest replicated record of each protected disk. That record must stay in some replica."""

    def __init__(self, trial):
        self.trial, self.lock = trial, threading.Lock()
        self.readings = {}  # maps a server and a pool to the replicated records; a server without power keeps its last reading
        self.watched, self.misses, self.lost = {}, collections.Counter(), set()
        self.may_discard = self.is_paused = False
        self.thread = threading.Thread(target=self.watch, daemon=True)
        self.thread.start()

    def read(self):
        for server in list(self.trial.cluster.members):
            for marker in glob.glob(f"{server.root}{server.dir}/storage-pools/*/.muster-pool") if server.power else []:
                found = records_in_replicas(os.path.dirname(marker))
                if os.path.exists(marker):  # the server still has power
                    self.readings[server, os.path.basename(os.path.dirname(marker))] = found

    def holders_of(self, number):
        return frozenset(server for (server, _), found in self.readings.items() if number in found and server in self.trial.cluster.members)

    def watch(self):
        while True:
            time.sleep(POLL_INTERVAL_S)
            with self.lock:
                if self.watched:
                    self.read()
                for number in self.watched:
                    self.misses[number] = 0 if self.holders_of(number) else self.misses[number] + 1
                    if self.misses[number] >= MISSES_MIN:
                        self.lost.add(number)

    def disks_by_record(self):
        """Leaves out the records that a disk shares with its copies."""
        disks = collections.defaultdict(list)
        for key, entry in self.trial.state.items():
            for number in entry.records.required if key.kind in ("instance", "volume") and key in self.trial.inventory else ():
                disks[number].append(key)
        return {number: keys[0] for number, keys in disks.items() if len(keys) == 1}

    def owner_of(self, disk):
        return next((server for server in self.trial.cluster.members if self.trial.inventory[disk]["location"] in server.names), None)

    def step_starts(self, draws):
        """A detached volume stays watched, because its replicas are kept."""
        could_discard, self.may_discard = self.may_discard, any(draw.name.startswith(DISCARDING) for draw in draws)
        self.is_paused = could_discard or self.may_discard
        protected, disks = protected_disks(self.trial.inventory), self.disks_by_record()
        with self.lock:
            kept = {number for number in self.watched if number in disks and disks[number].kind == "volume"
                    and disks[number] not in protected and number not in self.lost and not self.misses[number]}
            self.watched, self.misses, self.lost = {}, collections.Counter(), set()
        self.watch_newest({*kept, *(number for number, disk in disks.items() if disk in protected)})

    def watch_newest(self, numbers):
        """Watches the newest of these records of each disk that has reached a replica."""
        if self.is_paused or not numbers:
            return
        disks = self.disks_by_record()
        with self.lock:
            self.read()
            newest = {disks[number]: number for number in sorted(numbers & disks.keys()) if self.holders_of(number) - {self.owner_of(disks[number])}}
            self.watched.update({number: Replicated(disk, self.holders_of(number)) for disk, number in newest.items()})

    def discarded_replicas(self):
        """A failover or a move may turn a replica into the disk itself."""
        if not self.thread.is_alive():
            yield "the watch of the replicas has crashed"
        disks = self.disks_by_record()
        for number in sorted(set(self.lost) & disks.keys()):
            disk, holders = self.watched[number]
            if self.owner_of(disks[number]) not in holders:
                yield f"{disk} had no replica with the record {number} for a while; before, {' and '.join(sorted(s.name for s in holders))} had that replica"

    def inflated_copies(self):
        for server in self.trial.cluster.members:
            listing = server.run("find", server.dir, "-maxdepth", "7", "-type", "f", "-name", SPARSE_FILE, "-printf", "%k %P\n", check=False)
            for kib, path in (line.split(" ", 1) for line in listing.splitlines()):
                if int(kib) > SPARSE_KIB_MAX:
                    yield f"a copy of a sparse file with a few blocks takes {kib} KiB on {server.name}: {path}"
