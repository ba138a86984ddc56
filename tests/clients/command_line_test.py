"""Tests the conventions of the `muster` command: help, the reference page, JSON output, and use of the incus client's remotes."""
import json
import os
import re
import subprocess
import unittest

from development.command_reference import help_pages, reference
from incus_test import Incus
from loopback import BIN, ROOT, Cluster, free_port, upload_image, wait_for

MUSTER = f"{BIN}/muster"


class Help(unittest.TestCase):
    def test_command_reference_in_the_manual_matches_the_help_output(self) -> None:
        with open(f"{ROOT}/docs/reference/commands.md", encoding="utf-8") as f:
            self.assertEqual(f.read(), reference(MUSTER), "run tools/development/command_reference.py")

    def test_help_of_each_subcommand_has_an_example_that_uses_only_documented_options(self) -> None:
        """Also checks that the top-level help lists no subcommand outside a group."""
        (_, overview), *pages = help_pages(MUSTER)
        self.assertGreater(len(pages), 40)
        self.assertNotIn("Subcommands:", overview)
        for name, text in pages:
            usage, _, examples = text.partition("\nExample:\n")
            self.assertRegex(usage, r"^[A-Z]", name)
            self.assertIn(f"  {name}", examples)
            if "Subcommands:" not in usage:
                self.assertLessEqual(set(re.findall(r"--[a-z-]+", examples)), set(re.findall(r"--[a-z-]+", usage)), name)


class OnOneMember(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Cluster(1))
        cls.local = Incus(cls.cluster.folder, cls.cluster[0].dir)

    def test_list_commands_print_json_when_the_format_option_is_json(self) -> None:
        for command, kind in (("status", dict), ("status images", list), ("status replicas", list), ("history", list), ("replica list", dict),
                              ("app status", list), ("vault list", list), ("undelete", list), ("log-level", dict),
                              ("what-if --evacuate n1", dict), ("what-if --lose n1", dict), ("rebalance --dry-run", dict)):
            done = self.cluster[0].muster(*command.split(), "--format", "json")
            self.assertIsInstance(json.loads(done.stdout or "null"), kind, (command, done.stderr))

    def test_remote_option_connects_with_the_certificates_of_the_incus_client(self) -> None:
        workstation = Incus(self.cluster.folder)
        workstation("remote", "add", "prod", self.local("config", "trust", "add", "laptop", "--quiet").split()[-1])

        def remotely(*arguments: str, remote: str = "prod") -> subprocess.CompletedProcess[str]:
            return subprocess.run([MUSTER, *arguments, "--remote", remote], env={**workstation.env, "INCUS_DIR": "/nonexistent"},
                                  capture_output=True, text=True, timeout=60)
        self.assertEqual(json.loads(remotely("status", "--json").stdout)["leader"], "n1")
        workstation("profile", "create", "prod:from-laptop")
        self.assertIn('Profile "from-laptop" created', remotely("history").stdout)
        self.assertEqual(remotely("vault", "list", "--json", remote="prod:").stdout, "[]\n")
        self.assertEqual(remotely("vault", "list", "--json").stdout, "[]\n")
        self.assertIn('The remote "typo" is not in', remotely("status", remote="typo").stderr)
        self.assertIn("--remote excludes --data-dir", remotely("status", "--data-dir", self.cluster[0].dir).stderr)
        certificates = workstation.env["INCUS_CONF"]
        os.replace(f"{certificates}/servercerts/prod.crt", f"{certificates}/right.crt")
        os.link(f"{certificates}/client.crt", f"{certificates}/servercerts/prod.crt")
        self.assertIn("Failed to connect to the remote prod", remotely("status").stderr)


class Status(unittest.TestCase):
    def test_muster_status_states_each_problem_once_with_the_next_step(self) -> None:
        cluster = self.enterContext(Cluster(3))
        cluster.wait_voters(3)
        incus = Incus(cluster.folder, cluster[0].dir)
        upload_image(cluster[0].unix(60), cluster.folder)

        def screen_with(text: str) -> str:
            return wait_for(lambda: text in (screen := cluster[0].muster("status").stdout) and screen, 60, 0.3)
        incus("init", "tiny", "gone", given="")
        incus("delete", "gone")
        screen_with("can still be restored: 1. List them with: muster undelete")
        os.mkdir(source := f"{cluster.folder}/data")
        incus("launch", "tiny", "web", "--target", "n1", given="")
        incus("config", "device", "add", "web", "data", "disk", f"source={source}", "path=/data")
        os.rmdir(source)
        cluster[0].muster("shutdown", timeout=60)
        cluster[0].process.wait(20)
        cluster.restart(cluster[0])
        self.assertEqual(screen_with("next     Remove the cause of the failed start").count("Missing source path"), 1)
        cluster[2].kill()
        self.assertRegex(screen_with("n3: cannot be reached"), "(?s)next     On n3, check .*muster doctor.*next     Remove the cause")


class StatusAdvice(unittest.TestCase):
    def test_status_names_the_changed_address_when_all_members_have_moved(self) -> None:
        with Cluster(3) as c:
            c.wait_voters(3)
            self.assertRegex(c[0].muster("status").stdout, r"\nversion  \S+, level \d+\n")
            for m in c.members:
                m.kill()
            old, c[0].port = c[0].address, free_port()
            c[0].start()
            wait_for(lambda: f"n1: it listens on {c[0].address}, but the cluster knows it as {old}" in c[0].muster("status").stdout, 60, 0.3)
            self.assertIn(f"musterd cluster --data-dir {c[0].dir} edit", c[0].muster("status").stdout)


if __name__ == "__main__":
    unittest.main()
