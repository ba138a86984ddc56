"""The servers of the stream tests: a cluster whose member n1 runs the container `c`."""
import os

from clients import make_certificate, run_in, trust
from loopback import Cluster, upload_image, wait_for

TINY = {"type": "image", "alias": "tiny"}


class StreamRig:
    def __init__(self, add_cleanup, env=None):
        self.cluster = Cluster(3, env=env)
        add_cleanup(self.cluster.close)
        self.cluster.wait_voters(3)
        self.owner, self.other, _ = self.cluster.members
        self.certificate = make_certificate(self.cluster.folder, "client")
        trust(self.owner, "client", self.certificate)
        upload_image(self.owner.unix(), self.cluster.folder)
        self.owner.unix().done("POST", "/1.0/instances?target=n1", {"name": "c", "start": True, "source": TINY})
        self.init = self.owner.unix().get("/1.0/instances/c/state").metadata["pid"]
        self.root = f"/proc/{self.init}/root"

    def inside(self, script):
        return run_in(self.owner.unix(), "c", "sh", "-c", script)[1]

    def exists(self, path):
        return os.path.exists(self.root + path)

    def store(self, path, data):
        """The host's root cannot create files on a mount with shifted ids, so the container creates the file."""
        created = self.owner.unix().ask("POST", f"/1.0/instances/c/files?path={path}", b"")
        assert created.status == 200, created
        with open(self.root + path, "wb") as file:
            file.write(data)

    def stored(self, path):
        with open(self.root + path, "rb") as file:
            return file.read()

    def runs(self, text):
        """Returns whether a process in the container has `text` in its command line."""
        for pid in filter(str.isdigit, os.listdir(self.root + "/proc")):
            try:
                if text.encode() in self.stored(f"/proc/{pid}/cmdline"):
                    return True
            except (FileNotFoundError, ProcessLookupError):
                continue
        return False

    def result_of(self, operation):
        """Returns the exit code, or the error of a failed operation."""
        ended = self.owner.unix().get(operation + "/wait?timeout=50")
        return ended.json.get("error") or ended.metadata["metadata"].get("return", "the operation has not ended")

    def kill_and_restart(self, member):
        self.cluster.restart(member)
        for each in self.cluster.members:
            each.wait_for_quorum()
            wait_for(lambda each=each: all(m["status"] == "Online" for m in each.unix().get("/1.0/cluster/members?recursion=1").metadata))
            wait_for(lambda each=each: each.unix().get("/1.0/instances/c/state").status == 200)
