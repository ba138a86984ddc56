"""Runs a test in its own mount, PID and network namespace, and removes whatever the test leaves behind. Needs root.

The test has a private /run, a private directory in TMPDIR, and one interface whose default route leads nowhere."""
import argparse
import json
import os
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

from loopback import remove_folder

# A new sysfs shows the interfaces of the new network namespace. The address is reserved for documentation, and both
# ends of the veth pair stay in the namespace, so no packet leaves it.
SET_UP_NETWORK = """
mkdir /run/sys
mount -t sysfs sysfs /run/sys
mount --rbind /sys/fs/cgroup /run/sys/fs/cgroup
umount -l /sys
mount --move /run/sys /sys
rmdir /run/sys
ip -batch - <<END
link set lo up
link add lan0 up type veth peer name lan0-peer
link set lan0-peer up
address add 203.0.113.250/30 dev lan0
route add default via 203.0.113.249
END
"""
# Without the host's /run, the test cannot reach the host's systemd.
SET_UP_RUN = """
mount -t tmpfs -o mode=755 tmpfs /run
mount -t tmpfs tmpfs /dev/shm  # faketime names its semaphore after its PID, which repeats in other PID namespaces
mkdir -m 1777 /run/lock
"""
# liblxc creates cgroups below that of PID 1, and in cgroup v2 only the root may have both processes and children.
START = """
[ ! -e /sys/fs/cgroup/cgroup.procs ] || echo 0 > /sys/fs/cgroup/cgroup.procs || :
exec tini -- "$@"
"""


def detach_loop_devices(directory):
    """Identifies the directory by its random name: without the test's mounts, the kernel shows only a part of a backing file's path."""
    listed = subprocess.run(["losetup", "--list", "--json"], capture_output=True, text=True, check=True).stdout
    for device in json.loads(listed or "{}").get("loopdevices", []):
        if f"/{os.path.basename(directory)}/" in (device["back-file"] or ""):
            if subprocess.run(["losetup", "--detach", device["name"]], check=False).returncode != 0:
                print(f"Failed to detach {device['name']}, which the test left behind. Run losetup --detach.", file=sys.stderr)


def clean_up(directory):
    detach_loop_devices(directory)
    remove_folder(directory)


def clean_up_if_killed(directory):
    """Starts a process that cleans up after this process has ended. It is no descendant, because ctest kills all descendants at a timeout."""
    read_end, write_end = os.pipe()
    if child := os.fork():
        os.waitpid(child, 0)
        os.close(read_end)
        return
    try:
        os.setsid()
        if os.fork() == 0:
            for descriptor in (write_end, 1, 2):
                os.dup2(os.open(os.devnull, os.O_WRONLY), descriptor)
            os.read(read_end, 1)
            if os.path.exists(directory):
                clean_up(directory)
    finally:
        os._exit(0)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--downloads", action="store_true", help="keep the host's network and /run, because the test downloads packages")
    parser.add_argument("--cpu-report", type=Path, help="write the processor time of the test, in seconds, to this file")
    parser.add_argument("command", nargs=argparse.REMAINDER)
    options = parser.parse_args()
    if os.geteuid() != 0:
        sys.exit("Cannot create the namespaces of the test: this needs root. Use sudo.")
    directory = tempfile.mkdtemp(prefix="m")  # short, because the path of a unix socket has at most 107 bytes
    os.chmod(directory, 0o1777)
    clean_up_if_killed(directory)
    signal.signal(signal.SIGINT, lambda *_: None)  # Ctrl-C also reaches the test
    namespaces, script = ([], START) if options.downloads else (["--net"], SET_UP_RUN + SET_UP_NETWORK + START)
    # The death signal ends the namespaces when this process is killed.
    code = subprocess.call(["setpriv", "--pdeathsig=KILL", "unshare", *namespaces, "--mount", "--pid", "--kill-child", "--mount-proc",
                            "sh", "-ec", script, "isolate", *options.command], env={**os.environ, "TMPDIR": directory})
    if options.cpu_report:
        used = os.times()
        options.cpu_report.parent.mkdir(exist_ok=True)
        options.cpu_report.write_text(f"{used.children_user + used.children_system:.1f}\n")
    clean_up(directory)
    sys.exit(code if code >= 0 else 128 - code)


if __name__ == "__main__":
    main()
