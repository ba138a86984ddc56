"""Writes numbered records to instances and volumes, and reads the records back."""
import contextlib
import itertools
import re
import threading
import time

from .model import Records
from .objects import is_vm, volumes_of
from .requests import execute, fetch, output_of, send

WRITE_INTERVAL_S = 0.15
FILE_COUNT = 1500
ADD_FILES = f"mkdir -p /files && cd /files && seq {FILE_COUNT} | xargs touch && sync -f . && head -c 2000000 /dev/urandom >last"


def is_accessible(key, shown):
    """Returns whether the API gives access to the files of an instance or volume."""
    if key.kind == "volume":
        return shown["content_type"] == "filesystem"
    return key.kind == "instance" and shown["status"] in (("Running",) if is_vm(shown) else ("Running", "Frozen", "Stopped"))


def read_records(client, key, shown):
    if is_vm(shown):
        text = output_of(client, key, "[ ! -e /records ] || cat /records")
    else:
        answer = fetch(client, key.url("/files", path="/records"), (200, 404))
        text = answer.body.decode(errors="replace") if answer.status == 200 else ""
    return set(map(int, re.findall(r"<(\d+)>", text)))


def missing_files(client, container):
    """The last file that ADD_FILES writes proves that the script had written the other files."""
    answer = fetch(client, container.url("/files", path="/files"), (200, 404))
    names = set(answer.metadata or [])
    return set(map(str, range(1, FILE_COUNT + 1))) - names if "last" in names else set()


class Workload:
    def __init__(self, trial):
        self.trial, self.numbers, self.acknowledged = trial, itertools.count(1), 0
        self.unanswered = set()  # these records may still arrive
        self.unsynced = set()  # as in Incus, the file API does not sync what it writes

    def write(self, client, key, through_mounts=True):
        """Appends a record, from inside the instance if the instance runs. Returns the number of the record."""
        inventory, state, number = self.trial.inventory, self.trial.state, next(self.numbers)
        running = {instance: shown for instance, shown in inventory.of("instance").items() if shown["status"] == "Running" and instance in state}
        writers = [(key, "")] if key in running else [
            (instance, path) for instance, shown in running.items()
            if through_mounts and (path := volumes_of(instance.project, shown["devices"]).get(key))]
        if writers:
            instance, directory = writers[0]
            result = execute(client, instance, f"echo '<{number}>' >>{directory}/records && sync {directory}/records", timeout_s=5)
        else:
            self.unsynced.add(number)
            result = send(client, "POST", key.url("/files", path="/records"), f"<{number}>\n", {"X-Incus-type": "file", "X-Incus-write": "append"})
        records = state[key].records.allowing({number})
        state.change(key, records=Records({**records.required, number: time.time()}, records.allowed, records.former) if result else records)
        if result:
            self.acknowledged += 1
        else:
            self.unanswered.add(number)
        return number

    def forget_unsynced_records(self):
        for key, entry in self.trial.state.items():
            synced = {number: at for number, at in entry.records.required.items() if number not in self.unsynced}
            self.trial.state.change(key, records=Records(synced, entry.records.allowed, entry.records.former))

    @contextlib.contextmanager
    def writing(self, server, keys):
        """Writes to each of the disks until the context ends. Operations may detach a volume, so its mount point is not used."""
        stop, written = threading.Event(), []

        def write_until_stopped(key):
            client, interval_s = server.client(), WRITE_INTERVAL_S
            while not stop.is_set():
                written.append(self.write(client, key, through_mounts=False))
                stop.wait(interval_s)
                interval_s = min(interval_s * 1.2, 2)
        inventory = self.trial.inventory
        threads = [threading.Thread(target=write_until_stopped, args=(key,), daemon=True)
                   for key in keys if key in self.trial.state and key in inventory and is_accessible(key, inventory[key])]
        for thread in threads:
            thread.start()
        try:
            yield
        finally:
            stop.set()
            for thread in threads:
                thread.join()
            self.trial.state.in_flight = frozenset(written)
