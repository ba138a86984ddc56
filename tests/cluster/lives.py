"""Which containers run where, by their processes: what members say of them does not count."""
import glob
import os
import threading


def is_alive(run_file, root=""):
    """Whether the init that a container's `run` names lives."""
    try:
        with open(run_file) as f:
            pid, since = dict(line.strip().split(": ") for line in f)["init"].split()
        with open(f"{root}/proc/{pid}/stat") as f:
            fields = f.read().rpartition(")")[2].split()
        return fields[19] == since and fields[0] not in "ZX"
    except (OSError, KeyError, ValueError):
        return False


def running(members, container="i*[0-9]"):
    """Pairs of member and container."""
    return [(m.name, os.path.basename(os.path.dirname(run))) for m in members
            for run in glob.glob(os.path.join(m.root + m.dir, "containers", container, "run")) if is_alive(run, m.root)]


class Watch:
    """Looks all the time, and remembers what has run on two members at once."""

    def __init__(self, members):
        self.members, self.twice, self.ends = members, set(), threading.Event()
        self.thread = threading.Thread(target=self.run)

    def run(self):
        while not self.ends.wait(0.02):
            all_now = [container for _, container in running(self.members)]
            self.twice.update(c for c in all_now if all_now.count(c) > 1)

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *failed):
        self.ends.set()
        self.thread.join()
