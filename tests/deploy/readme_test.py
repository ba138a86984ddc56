"""Runs the examples of the README's section "Four ways to use it". The long tier runs the example for Docker."""
import json
import os
import pathlib
import re
import signal
import subprocess
import tempfile
import unittest

from loopback import BIN, ROOT, remove_folder

README = pathlib.Path(ROOT, "README.md").read_text()


def examples():
    section = README.split("## Four ways to use it")[1].split("\n## ")[0]
    return re.findall(r"```sh\n(.*?)```", section, re.S)


class Readme(unittest.TestCase):
    def test_the_examples_join_a_member_query_it_and_probe_it(self):
        join, rest, probe, _ = examples()
        folder = tempfile.mkdtemp(prefix="muster.")
        self.addCleanup(remove_folder, folder)
        os.makedirs(f"{folder}/build/quick")
        os.symlink(BIN, f"{folder}/build/quick/bin")
        stop = re.search(r"`(kill [^`]*)`", README)[1]
        script = f"ip link set lo up\n{join}\necho; echo ---\n{rest}\necho; echo ---\n{probe}\n{stop}\nwait\n"
        with open(f"{folder}/out", "w+") as out, open(f"{folder}/errors", "w+") as errors:
            shell = subprocess.Popen(["unshare", "--net", "bash", "-ec", script], cwd=folder, env={**os.environ, "TMPDIR": folder},
                                     stdout=out, stderr=errors, start_new_session=True)
            try:
                code = shell.wait(180)
            finally:
                subprocess.run(["pkill", f"-{signal.SIGKILL.value}", "-s", str(shell.pid)], check=False)
        self.assertEqual(code, 0, pathlib.Path(folder, "errors").read_text())
        _, members, report = pathlib.Path(folder, "out").read_text().split("\n---\n")
        self.assertEqual(json.loads(members)["metadata"], ["/1.0/cluster/members/n1", "/1.0/cluster/members/n2"])
        self.assertRegex(report, r"(?m)^name +n2$")
        self.assertEqual(set(re.findall(r"^actor +([^:]+): answered", report, re.M)), set(self.actors()))

    def actors(self):
        return dict(re.findall(r"^\| ([^|]+?) \| \[`([\w/]+/)`\]", README, re.M))

    def test_each_actor_of_the_table_is_defined_in_its_folder(self):
        self.assertEqual(len(self.actors()), 7)
        for actor, folder in self.actors().items():
            sources = "".join(path.read_text() for path in pathlib.Path(ROOT, folder).glob("*.cpp"))
            self.assertTrue("link::inspect" in sources, actor)


if __name__ == "__main__":
    unittest.main()
