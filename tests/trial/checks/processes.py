"""Watches the kernel's process table for instances and writable volumes that are active twice."""
import collections
import contextlib
import glob
import itertools
import os
import pathlib
import re
import threading
import typing

from vm_cluster import ask_qemu

from ..operations.applications import DATA_DIRECTORY

POLL_INTERVAL_S = 0.1


class Activity(typing.NamedTuple):
    server: str
    instance: str  # the name of the instance's directory, which contains its id
    pid: str
    qemu_directory: str = ""

    def is_executing(self):
        """During a live move, both members have a QEMU process, but only one of these processes executes the guest."""
        try:
            if self.qemu_directory:
                sockets = glob.glob(f"/proc/{self.pid}/root{self.qemu_directory}/*machine/screen")
                # A generator would turn the StopIteration of a QEMU that has just exited into a RuntimeError.
                return True in [ask_qemu(os.path.dirname(path), "query-status")["running"] for path in sockets]
            return bool(os.readlink(f"/proc/{self.pid}/exe"))
        except (OSError, StopIteration):
            return False


def read_proc(pid, name):
    return pathlib.Path(f"/proc/{pid}/{name}").read_text(errors="replace")


class ProcessWatch:
    def __init__(self):
        self.problems, self.seen_instances, self.host_processes = set(), set(), set()
        self.stop = threading.Event()
        self.thread = threading.Thread(target=self.watch, daemon=True)
        self.thread.start()

    def activities(self):
        """Yields each running instance, once with its id and once with each of its writable volumes."""
        pids = set(filter(str.isdigit, os.listdir("/proc")))
        self.host_processes &= pids
        for pid in pids - self.host_processes:
            with contextlib.suppress(OSError):  # the process has exited
                status = read_proc(pid, "status")
                if re.search(r"NSpid:\t\d+\t\d+\t1\n", status):  # the first process of a namespace inside a server
                    if found := re.search(r"-(n\d+)/(i\d+)/container", read_proc(pid, "cgroup")):
                        activity = Activity(*found.groups(), pid)
                        yield f"instance {activity.instance}", activity, True
                        for volume, mount_point in re.findall(r"/custom/([0-9a-f-]{36})\S* (/\w+) rw", read_proc(pid, "mountinfo")):
                            yield f"volume {volume}", activity, mount_point == DATA_DIRECTORY
                elif found := re.search(r"machine-monitor\0([^\0]*?/(n\d+)/[^\0]*?(i\d+)[^\0]*)", read_proc(pid, "cmdline")):
                    if "/drill/" not in found[1]:  # the copy of a drill is sealed off
                        yield f"instance {found[3]}", Activity(found[2], found[3], pid, found[1]), True
                elif not status.startswith("Name:\tmuster"):  # muster's processes may still become monitors
                    self.host_processes.add(pid)

    def watch(self):
        while not self.stop.wait(POLL_INTERVAL_S):
            users = collections.defaultdict(dict)
            for resource, activity, is_exclusive in self.activities():
                users[resource][activity] = is_exclusive
                self.seen_instances.add(activity.instance)
            for resource, active in users.items():
                for first, second in itertools.combinations(active, 2):
                    conflicts = first.server != second.server or (active[first] and active[second] and not first.qemu_directory)
                    if conflicts and first.is_executing() and second.is_executing() and first.is_executing():
                        self.problems.add(f"{resource} was active twice: in {first.instance} on {first.server} and in {second.instance} on {second.server}")

    def check(self):
        return sorted(self.problems) if self.thread.is_alive() else ["the watch of the processes has crashed"]
