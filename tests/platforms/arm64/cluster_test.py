"""Tests a cluster of x86_64 members with one arm64 member, which runs in an emulated guest with Debian's kernel."""
import io
import shlex
import sys
import tarfile
import unittest
from pathlib import Path

import debian
from cross_build import BUILD, IMAGE, PROGRAMS, SYSROOT
from guest import HOST_ADDRESS, TIMEOUT_S, Guest, isolate
from loopback import Cluster, Member, put_image, upload_image, wait_for
from member import execute

DATA = "/var/lib/muster"


class HostMember(Member):
    """An x86_64 member that the guest can reach."""

    @property
    def address(self) -> str:
        return f"{HOST_ADDRESS}:{self.port}"


def convert_image(source: Path, destination: Path) -> None:
    """Copies the BusyBox test image, replacing its BusyBox with the arm64 build."""
    with tarfile.open(source) as old, tarfile.open(destination, "w:gz") as new:
        for entry in old:
            content = file.read() if entry.isfile() and (file := old.extractfile(entry)) else b""
            if entry.name == "rootfs/bin/busybox":
                content = (SYSROOT / "bin/busybox").read_bytes()
            elif entry.name == "metadata.yaml":
                content = content.replace(b"x86_64", b"aarch64")
            entry.size = len(content)
            new.addfile(entry, io.BytesIO(content))


class MixedCluster(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        isolate()
        cls.cluster = cls.enterClassContext(Cluster(0))
        directory = Path(cls.cluster.folder)
        files = {f"/usr/bin/{name}": BUILD / "bin" / name for name in PROGRAMS}
        cls.guest = cls.enterClassContext(Guest(IMAGE, directory, files, "arm64"))
        cls.addClassCleanup(lambda: print(cls.guest.attempt("tail -40 /root/musterd.log")[1], file=sys.stderr))
        # The three x86_64 members are the voters, so that the quorum does not depend on the speed of the emulation.
        for name in ("n1", "n2", "n3"):
            options = ["--join", cls.token(name)] if cls.cluster.members else ["--bootstrap"]
            cls.cluster.members.append(HostMember(directory, name).start(*options))
            cls.cluster[-1].wait_ready(TIMEOUT_S)
            cls.wait_until_online(name)
        cls.cluster.wait_voters(3)
        cls.guest.run(f"setsid -f musterd --data-dir {DATA} --name arm --address {cls.guest.address}:8443 "
                      f"--join {shlex.quote(cls.token('arm'))} >/root/musterd.log 2>&1")
        cls.guest.run(f"muster ready --data-dir {DATA} --wait {TIMEOUT_S - 30}")
        cls.wait_until_online("arm")
        upload_image(cls.cluster[0].unix(TIMEOUT_S), directory, "x86_64")
        convert_image(directory / "x86_64.tar.gz", directory / "aarch64.tar.gz")
        put_image(cls.cluster[0].unix(TIMEOUT_S), directory / "aarch64.tar.gz", "aarch64")

    @classmethod
    def token(cls, name: str) -> str:
        return debian.output(*cls.cluster[0].muster_command("token", name)).strip()

    @classmethod
    def request(cls, method: str, path: str, body: object = None) -> dict:
        return cls.cluster[0].unix(TIMEOUT_S).done(method, path, body, timeout_s=TIMEOUT_S)

    @classmethod
    def members(cls) -> dict[str, dict]:
        return {member["server_name"]: member for member in cls.request("GET", "/1.0/cluster/members?recursion=1")}

    @classmethod
    def wait_until_online(cls, name: str) -> None:
        wait_for(lambda: cls.members().get(name, {}).get("status") == "Online", TIMEOUT_S, 0.5)

    def create(self, name: str, alias: str, query: str = "") -> dict:
        self.request("POST", "/1.0/instances" + query, {"name": name, "source": {"type": "image", "alias": alias}})
        return self.request("GET", f"/1.0/instances/{name}")

    def test_members_are_listed_with_their_architecture(self) -> None:
        self.assertEqual({name: member["architecture"] for name, member in self.members().items()},
                         {"n1": "x86_64", "n2": "x86_64", "n3": "x86_64", "arm": "aarch64"})

    def test_aarch64_image_is_placed_on_the_arm64_member_and_runs(self) -> None:
        for name in ("first", "second"):  # placement by load alone would put the second instance on another member
            instance = self.create(name, "aarch64")
            self.assertEqual((instance["location"], instance["architecture"]), ("arm", "aarch64"))
        self.request("PUT", "/1.0/instances/first/state", {"action": "start"})
        status, text = execute(self.cluster[0].unix(TIMEOUT_S), "first", "uname -m; hostname; cat /proc/self/uid_map; grep Seccomp: /proc/1/status")
        self.assertEqual((status, text.split()[:4], text.split()[-1]), (0, ["aarch64", "first", "0", "1000000"], "2"))
        self.request("PUT", "/1.0/instances/first/state", {"action": "stop", "force": True})

    def test_x86_64_images_are_never_placed_on_the_arm64_member(self) -> None:
        # With this many instances, placement by load alone would put some on the arm64 member.
        self.assertEqual({self.create(f"x{number}", "x86_64")["location"] for number in range(12)}, {"n1", "n2", "n3"})

    def test_x86_64_image_is_refused_on_the_arm64_member(self) -> None:
        with self.assertRaisesRegex(AssertionError, "(?i)architecture"):
            self.create("refused", "x86_64", "?target=arm")
        self.assertEqual(self.cluster[0].unix(TIMEOUT_S).get("/1.0/instances/refused").status, 404)


if __name__ == "__main__":
    unittest.main()
