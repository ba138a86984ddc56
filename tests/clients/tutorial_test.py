"""Runs the commands of the tutorial as they are written, on three isolated servers."""
import os
import re
import subprocess
import unittest

from hosts import Host, Hosts
from incus_test import INCUS, Incus
from loopback import BIN, ROOT, upload_image, wait_for

STEP = re.compile(r"\*\*(?P<server>n\d)\*\*|<!-- test: power (?P<power>on|off) (?P<powered>n\d) -->|<!-- not run: (?P<skipped>.*?) -->\n```sh\n.*?```"
                  r"|```sh\n(?P<script>.*?)```(?:\n\n```text\n(?P<output>.*?)```)?", re.S)
REPEATABLE = re.compile(r"(muster (status|history|replica)|incus (list|exec web -- cat))")


class InstalledServer(Host):
    """Starts musterd as the package does: without a name or an address."""

    def start(self, *more: str, env: dict[str, str] | None = None) -> "InstalledServer":
        return self.spawn(f"{BIN}/musterd", "--data-dir", self.dir)


def pattern_of(expected: str) -> str:
    """Returns a regular expression for expected output. Numbers and column widths may differ, and a line "..." matches any lines."""
    def line_pattern(line: str) -> str:
        return r"\s*" + r"\s+".join(re.sub(r"\d+", r"\\d+", re.escape(word)) for word in line.split()) + r" *\n"
    return "".join(r"(?s:.*?)" if line == "..." else line_pattern(line) for line in expected.splitlines())


class Tutorial(unittest.TestCase):
    def test_commands_print_what_the_tutorial_shows(self) -> None:
        with open(f"{ROOT}/docs/start/tutorial.md", encoding="utf-8") as f:
            steps = list(STEP.finditer(f.read()))
        self.assertGreater(sum(bool(step["output"]) for step in steps), 5)
        cluster = self.enterContext(Hosts(0))
        servers = {f"n{number}": cluster.add_host(InstalledServer).start().wait_ready() for number in (1, 2, 3)}
        self.env = {**Incus(cluster.folder).env, "PATH": f"{BIN}:{os.path.dirname(INCUS)}:{os.environ['PATH']}"}
        token = ""
        for step in steps:
            if step["server"]:
                server = servers[step["server"]]
            elif step["power"]:
                self.switch(cluster, servers[step["powered"]], step["power"])
            elif "alias" in (step["skipped"] or ""):
                upload_image(server.unix(60), cluster.folder, "debian")
            elif step["script"]:
                printed = self.run_step(server, step["script"].replace("TOKEN", token), step["output"])
                token = printed.strip() if step["script"].startswith("muster token") else token

    def switch(self, cluster: Hosts, server: InstalledServer, power: str) -> None:
        if power == "off":
            server.power_off()
        else:
            server.power_on()
            wait_for(lambda: cluster.hosts[0].unix().get(f"/1.0/cluster/members/{server.name}").metadata["status"] != "Offline", 60, 0.2)

    def run_step(self, server: InstalledServer, script: str, expected: str | None) -> str:
        """Runs one script of the tutorial and checks its output. Read-only commands are retried, because the tutorial tells the reader to wait."""
        def attempt() -> bool:
            self.done = subprocess.run([*server.prefix, "bash", "-c" if expected else "-ec", script.replace("/var/lib/muster", server.dir)], text=True,
                                       env={**self.env, "INCUS_DIR": server.dir}, stdin=subprocess.DEVNULL, capture_output=True, timeout=120)
            return bool(re.fullmatch(pattern_of(expected), self.done.stdout)) if expected else self.done.returncode == 0
        try:
            self.assertTrue(wait_for(attempt, 60, 0.5) if all(map(REPEATABLE.match, script.splitlines())) else attempt())
        except AssertionError:
            self.fail(f"On {server.name}:\n{script}printed:\n{self.done.stdout}{self.done.stderr}but the tutorial shows:\n{expected}")
        return self.done.stdout


if __name__ == "__main__":
    unittest.main()
