"""The power of all servers fails at once, while many write: each member has a disk of its own that keeps what was
synced and nothing else. Needs root and loop devices."""
import fcntl
import http.client
import os
import struct
import subprocess
import threading
import unittest

from hosts import call_libc, run
from loopback import Cluster, Member, upload_image, wait_for

EXT4_IOC_SHUTDOWN, WITHOUT_LOG_FLUSH = 0x8004587D, 2
WRITERS, WRITES = 8, 1500  # for each member; acknowledged in all before the power fails


class Powered(Member):
    def __init__(self, folder, name):
        super().__init__(folder, name)
        self.disk = self.dir + ".disk"
        os.mkdir(self.dir)
        run("truncate", "-s", "512M", self.disk)
        run("mkfs.ext4", "-q", self.disk)
        self.mount()

    def mount(self):
        run("mount", "-o", "loop,commit=300", self.disk, self.dir)
        run("mount", "--make-private", self.dir)
        os.chmod(self.dir, 0o711)

    def cut(self):
        """From now on each read and write fails."""
        top = os.open(self.dir, os.O_RDONLY)
        fcntl.ioctl(top, EXT4_IOC_SHUTDOWN, struct.pack("I", WITHOUT_LOG_FLUSH))
        os.close(top)

    def back(self):
        """Nothing that ran goes on; the journal is replayed."""
        monitors = f"lxc monitor.*{self.dir}/"
        subprocess.run(["pkill", "-KILL", "-f", monitors], check=False)
        wait_for(lambda: subprocess.run(["pgrep", "-f", monitors], stdout=subprocess.DEVNULL).returncode)
        wait_for(lambda: subprocess.run(["umount", "-R", self.dir], capture_output=True).returncode == 0)
        wait_for(lambda: not subprocess.run(["losetup", "-j", self.disk], capture_output=True).stdout)
        self.mount()


class Writer(threading.Thread):
    def __init__(self, member, number):
        super().__init__(daemon=True)
        self.member, self.acknowledged = member, []
        self.name = f"{member.name}-{number}"

    def run(self):
        client = self.member.unix(5)
        try:
            for i in range(10**6):
                name = f"{self.name}-{i}"
                if client.ask("POST", "/1.0/profiles", {"name": name}).status == 201:
                    self.acknowledged.append(name)
        except (OSError, http.client.HTTPException):
            pass  # its member has ended


def setUpModule():
    """Hides the disks from other tests: a mount namespace that copies a mount keeps its loop device attached."""
    clone_newns = 0x20000
    call_libc("unshare", clone_newns)
    subprocess.run(["mount", "--make-rprivate", "/"], check=True)


class Power(unittest.TestCase):
    def test_nothing_acknowledged_is_lost(self):
        with Cluster(0) as c:
            for name in ("n1", "n2", "n3"):
                m = Powered(c.folder, name)
                c.members.append(m)
                how = ["--join", c[0].muster("token", name).stdout.strip()] if len(c.members) > 1 else ["--bootstrap"]
                m.start(*how).wait_ready()
                wait_for(lambda: "serves" in m.log_text(), 40)
            c.wait_voters(3)
            client = c[0].unix(60)
            image = upload_image(client, c.folder)
            for m in c.members:
                client.done("POST", f"/1.0/instances?target={m.name}", {
                    "name": f"on-{m.name}", "start": True, "source": {"type": "image", "fingerprint": image}})

            writers = [Writer(m, i) for m in c.members for i in range(WRITERS)]
            for w in writers:
                w.start()
            wait_for(lambda: sum(len(w.acknowledged) for w in writers) >= WRITES, 60)
            for m in c.members:
                m.cut()
            wait_for(lambda: not all(m.is_running() for m in c.members))  # who has something to write ends
            for m in c.members:
                if m.is_running():
                    m.kill()
            for w in writers:
                w.join(20)
            for m in c.members:
                m.back()
            for m in c.members:  # not before: containers hold whatever is mounted when they start
                m.start()
            for m in c.members:
                m.wait_ready()

            acknowledged = {f"/1.0/profiles/{name}" for w in writers for name in w.acknowledged}
            there = set(wait_for(lambda: c[0].unix().ask("GET", "/1.0/profiles?consistency=strict").metadata))
            self.assertEqual(sorted(acknowledged - there), [])
            wait_for(lambda: [i["status"] for i in c[1].unix().get("/1.0/instances?recursion=1").metadata]
                     == ["Running"] * 3, 60)
            print(f"{len(acknowledged)} acknowledged, none lost")


if __name__ == "__main__":
    unittest.main()
