"""Builds deploy/Dockerfile unchanged, and runs the compose demo with the image if a Docker engine is available.

The build needs root, buildah, micromamba and the host's apt sources, but neither an engine nor a registry."""
import os
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

from guest.debian import bootstrap, output
from loopback import ROOT

BASE = "localhost/muster-base"
MICROMAMBA = "localhost/muster-micromamba"
IMAGE = "docker.io/library/muster:latest"  # the full form of the name in docker-compose.yml


def has_engine():
    return bool(shutil.which("docker")) and subprocess.run(["docker", "info"], capture_output=True, timeout=60, check=False).returncode == 0


class ImageStore:
    """A private image store of buildah."""

    def __init__(self, directory):
        self.directory = directory
        self.command = ["buildah", f"--root={directory}/images", f"--runroot={directory}/run", "--storage-driver=vfs"]

    def buildah(self, *arguments):
        return output(*self.command, *arguments).strip()

    def create_base(self):
        bootstrap(self.directory / "base", ["apt"], "--variant=minbase")
        container = self.buildah("from", "scratch")
        self.buildah("add", container, self.directory / "base", "/")
        self.buildah("config", "--env=PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", container)
        self.buildah("commit", "--rm", container, BASE)

    def create_micromamba_image(self):
        program = shutil.which("micromamba")
        assert program, "micromamba is not on the PATH"
        container = self.buildah("from", "scratch")
        self.buildah("add", container, os.path.realpath(program), "/bin/micromamba")
        self.buildah("commit", "--rm", container, MICROMAMBA)

    def build(self, dockerfile):
        subprocess.run([*self.command, "build", "--isolation=chroot", "--pull-never", f"--build-arg=BASE={BASE}", f"--tag={IMAGE}",
                        f"--build-arg=MICROMAMBA={MICROMAMBA}", f"--file={dockerfile}", ROOT], check=True)

    def run(self, *command):
        """Runs a command in the image, in a network namespace that has only the loopback interface."""
        container = self.buildah("from", "--pull-never", IMAGE)
        try:
            return output("unshare", "--net", "sh", "-ec", 'ip link set lo up; exec "$@"', "sh",
                          *self.command, "run", "--isolation=chroot", "--network=host", container, "--", *command)
        finally:
            self.buildah("rm", container)


class ContainerImage(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        directory = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="muster-image.", dir=os.path.join(ROOT, "build")))
        cls.store = ImageStore(Path(directory))
        cls.store.create_base()
        cls.store.create_micromamba_image()
        cls.store.build(os.path.join(ROOT, "deploy/Dockerfile"))

    def test_image_has_all_programs_and_their_libraries(self):
        for program in ("musterd", "muster", "incus"):
            self.assertRegex(self.store.run(program, "--version"), r"\d+\.\d+")
        self.assertNotIn("not found", self.store.run("ldd", "/usr/local/bin/muster-box"))
        self.store.run("ls", "/usr/local/bin/muster-scriptlet", "/usr/local/bin/enter.sh", "/usr/local/bin/hand-over.sh", "/usr/share/muster/tiny.tar.gz")

    def test_daemon_in_the_image_creates_a_cluster(self):
        script = """musterd --name n1 --address 127.0.0.1:8443 --bootstrap >/dev/null &
            trap 'kill $!; wait' EXIT
            for _ in $(seq 120); do muster ready >/dev/null 2>&1 && break; sleep 0.5; done
            incus cluster list --format csv"""
        self.assertRegex(self.store.run("sh", "-ec", script), "^n1,.*ONLINE")

    def load_into_engine(self):
        if not has_engine():
            self.skipTest("no Docker engine is available")
        archive = self.store.directory / "muster.tar"
        if not archive.exists():
            self.store.buildah("push", IMAGE, f"docker-archive:{archive}:{IMAGE}")
        output("docker", "load", "--input", archive)

    def test_compose_example_of_the_readme_lists_five_members(self):
        self.load_into_engine()
        # buildah has taken the place of the example's first line.
        example = re.search(r"docker build -t muster -f deploy/Dockerfile \.\n(.*?)```", Path(ROOT, "README.md").read_text(), re.S)[1]
        shown = output("env", f"--chdir={ROOT}", f"COMPOSE_PROJECT_NAME=muster-readme-{os.getpid()}", "bash", "-ec", example)
        self.assertEqual(shown.count("ONLINE"), 5, shown)

    def test_compose_demo_survives_the_loss_of_its_leader(self):
        self.load_into_engine()
        # The demo deletes its volumes at the end, so it must not share a project with a demo that somebody keeps.
        shown = output("env", f"COMPOSE_PROJECT_NAME=muster-test-{os.getpid()}", os.path.join(ROOT, "deploy/demo.sh"))
        self.assertIn("150 writes, none failed", shown)
        self.assertEqual(shown.split("comes back")[1].count("ONLINE"), 5, shown)


if __name__ == "__main__":
    unittest.main()
