"""Runs the commands of the manual's procedures as they are written, and checks that a test leaves none of them out."""
import functools
import pathlib
import re
import shlex
import signal
import subprocess

from disasters import DEADLINE_S, INCUS, DisasterTest
from loopback import BIN, ROOT

PAGES = ("backup-and-recovery", "members", "troubleshooting")
PROGRAM = r"(?:muster|musterd|incus|systemctl) "


def sections():
    """Maps the headings of the pages to the text below them."""
    found = {}
    for page in PAGES:
        parts = re.split(r"(?m)^#+ (.*)\n", pathlib.Path(ROOT, f"docs/how-to/{page}.md").read_text(encoding="utf-8"))
        found.update(zip(parts[1::2], parts[2::2]))
    return found


def inline_commands(text):
    return set(re.findall(rf"`({PROGRAM}[^`]+)`", text))


def required_commands(text):
    """Returns the commands in the code blocks and in the numbered steps."""
    blocks = "".join(re.findall(r"(?s)```sh\n(.*?)```", text))
    return {line.partition(" #")[0].strip() for line in blocks.splitlines() if line.strip()} | inline_commands("".join(re.findall(r"(?m)^\d\. .*\n", text)))


def follows(*headings, merely_named=()):
    """Marks a test that must run each command of these sections, except those that a step only refers to."""
    def decorate(test):
        @functools.wraps(test)
        def checked(self):
            texts = [sections()[heading] for heading in headings]
            required = {command for text in texts for command in required_commands(text)}
            self.allowed, self.followed = required | {command for text in texts for command in inline_commands(text)}, set()
            test(self)
            self.assertEqual(required - self.followed - set(merely_named), set())
        checked.headings = headings
        return checked
    return decorate


class ManualTest(DisasterTest):
    def follow(self, command, on=None, answers="", codes=(0,), **words):
        """Runs a command of the manual on a server, with `words` in place of its example words. Returns the standard output."""
        self.assertIn(command, self.allowed)
        self.followed.add(command)
        server = on or self.asked
        if server.power is None:
            server.boot()
        program, *arguments = [words.get(re.sub(r"\W", "_", word), word) for word in shlex.split(command)]
        if program == "systemctl":  # the test servers have no systemd
            server.start().wait_ready(DEADLINE_S) if arguments[0] == "start" else server.is_running() and server.kill(signal.SIGTERM)
            return ""
        variables = [f"INCUS_DIR={server.dir}", f"INCUS_CONF={self.cluster.folder}/client"]
        done = subprocess.run([*server.prefix, "env", "-C", self.cluster.folder, *variables, INCUS if program == "incus" else f"{BIN}/{program}", *arguments],
                              input=answers, capture_output=True, text=True, timeout=2 * DEADLINE_S, check=False)
        self.assertIn(done.returncode, codes, f"{command} on {server.name}: {done.stdout}{done.stderr}")
        self.warnings = done.stderr
        return done.stdout
