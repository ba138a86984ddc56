"""Two members for the conformance suite, on this machine or in a guest. n1 is the only voter."""
import http.client
import re
import subprocess
from pathlib import Path

from loopback import BIN, Client, Cluster, wait_for

TIMEOUT_S = 300
RARE_HEARTBEATS = {"config": {"cluster.election_timeout": "2000"}}  # heartbeats take much of an emulated processor


class LocalRig:
    poll_interval_s = 0.3

    def __init__(self):
        self.cluster = Cluster(2)
        self.directory = self.cluster.folder
        self.members = {member.name: member for member in self.cluster.members}

    def run(self, script):
        done = subprocess.run(["sh", "-ec", script], capture_output=True, text=True, check=False)
        assert done.returncode == 0, f"{script}\n{done.stdout}{done.stderr}"
        return done.stdout.strip()

    def api(self, member="n1"):
        return self.members[member].unix(TIMEOUT_S)

    def muster(self, arguments):
        return self.run(f"{BIN}/muster {arguments} --data-dir {self.directory}/n1")

    def kill(self, member):
        if self.members[member].is_running():
            self.members[member].kill()

    def start(self, member, fault=""):
        self.members[member].start(env={"MUSTER_TEST_FAULT": fault} if fault else None).wait_ready().wait_for_quorum()

    def is_running(self, member):
        return self.members[member].is_running()

    def recover_from_crash(self):
        """This machine cannot lose its power, so only n2's daemon has crashed."""
        self.start("n2")


class GuestRig:
    directory = "/srv"
    poll_interval_s = 2  # each request takes time from the emulated processor
    programs = {**{f"/usr/sbin/{name}": Path(BIN, name) for name in ("musterd", "muster", "muster-box", "muster-agent")},
                **{f"/usr/sbin/lib/{library.name}": library for library in Path(BIN, "lib").glob("*")}}

    def __init__(self, guest, boot_script):
        self.guest, self.run, self.boot_script = guest, guest.run, boot_script
        self.run("echo root:1000000:1000000000 | tee /etc/subuid >/etc/subgid")
        self.prepare_boot()
        self.start("n1", arguments="--bootstrap")
        self.api().done("PATCH", "/1.0", RARE_HEARTBEATS)
        self.start("n2", arguments="--join " + self.muster("token n2 2>/dev/null"))
        self.run("sync")

    def prepare_boot(self):
        self.run(self.boot_script)
        for number in (1, 2):
            self.run(f"systemd-run --unit=api{number} --socket-property=ListenStream={self.guest.address}:808{number} "
                     f"/lib/systemd/systemd-socket-proxyd /srv/n{number}/unix.socket")

    def api(self, member="n1"):
        return Client(lambda: http.client.HTTPConnection(self.guest.address, 8080 + int(member[1]), timeout=TIMEOUT_S + 30))

    def muster(self, arguments):
        return self.run(f"muster {arguments} --data-dir /srv/n1")

    def kill(self, member):
        if self.is_running(member):
            self.run(f"kill -9 $(cat /run/{member}.pid)")
        wait_for(lambda: not self.is_running(member), TIMEOUT_S)

    def start(self, member, fault="", arguments=""):
        self.run(f"MUSTER_TEST_FAULT={fault or 'none'} systemd-run --scope --quiet -p Delegate=yes musterd --test-hooks --data-dir /srv/{member} "
                 f"--name {member} --address 127.0.0.1:844{member[1]} {arguments} >>/srv/{member}.log 2>&1 & echo $! >/run/{member}.pid")

        def is_ready():
            try:
                return all(self.api(member).get(path).status == 200 for path in ("/internal/ready", "/1.0/cluster/members/n1?consistency=strict"))
            except OSError:
                assert self.is_running(member), self.run(f"tail /srv/{member}.log")
                return False
        wait_for(is_ready, TIMEOUT_S, self.poll_interval_s)

    def is_running(self, member):
        return self.guest.attempt(f"kill -0 $(cat /run/{member}.pid)")[0] == 0

    def storage_commands_during(self, work):
        """Returns the names of the ZFS and LVM programs that the guest starts during `work`."""
        tracing = "cd /sys/kernel/tracing; [ -e trace ] || { mount -t tracefs none .; cd $PWD; }; "
        self.run(tracing + "echo >trace; echo 1 >events/sched/sched_process_exec/enable")
        work()
        trace = self.run(tracing + "echo 0 >events/sched/sched_process_exec/enable; cat trace")
        return re.findall(r"filename=\S*/(zfs|zpool|lv\w+|vg\w+|pv\w+|thin_\w+|dmsetup) ", trace)

    def recover_from_crash(self):
        """Resets the guest, which loses everything that was not written to its disks."""
        self.guest.cut_power()
        self.guest.await_boot()
        self.prepare_boot()
        self.start("n1")
        self.start("n2")
