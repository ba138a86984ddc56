"""Tests how tools/dev checks the operating system and chooses packages. Uses the real apt and dpkg with temporary databases."""
import os
import subprocess
import tempfile
import unittest

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
ARCHITECTURE = subprocess.run(["dpkg", "--print-architecture"], capture_output=True, text=True, check=True).stdout.strip()


class Packages(unittest.TestCase):
    def setUp(self):
        self.directory = self.enterContext(tempfile.TemporaryDirectory())
        self.env = dict(os.environ)

    def write(self, name, text):
        path = os.path.join(self.directory, name)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "w") as f:
            f.write(text)
        return path

    def call(self, *command, given=""):
        script = 'set -euo pipefail; . tools/development/packages.sh; . tools/development/toolchain.sh; "$@"'
        return subprocess.run(["bash", "-c", script, "-", *command], cwd=ROOT, env=self.env, input=given, capture_output=True, text=True, check=False)

    def check_system(self, release, machine="x86_64"):
        return self.call("check_system", self.write("os-release", release.replace(" ", "\n").replace("+", " ") + "\n"), machine)

    def set_up_apt(self, offered, installed=()):
        def stanza(name, version):
            return f"Package: {name}\nVersion: {version}\nArchitecture: all\nMaintainer: none\nDescription: none\n"
        status = self.write("dpkg/status", "\n".join(stanza(name, "1") + "Status: install ok installed\n" for name in installed))
        self.write("repository/Packages", "\n".join(stanza(name, version) + f"Filename: {name}.deb\nSize: 1\n" for name, version in offered.items()))
        self.write("etc/sources.list", f"deb [trusted=yes] file:{self.directory}/repository ./\n")
        self.write("state/lists/partial/empty", "")
        settings = {"Dir::Etc": "etc", "Dir::State": "state", "Dir::Cache": "cache", "Dir::State::status": status}
        self.env["APT_CONFIG"] = self.write("apt.conf", "".join(f'{key} "{os.path.join(self.directory, path)}";\n' for key, path in settings.items()))
        self.env["DPKG_ADMINDIR"] = os.path.dirname(status)
        subprocess.run(["apt-get", "-qq", "-o", "APT::Sandbox::User=root", "update"], env=self.env, capture_output=True, check=True)

    def test_debian_12_and_13_are_accepted_without_a_message(self):
        for version in ("12", "13"):
            for machine in ("x86_64", "aarch64"):
                done = self.check_system(f'ID=debian VERSION_ID="{version}"', machine)
                self.assertEqual((done.returncode, done.stderr), (0, ""))

    def test_untested_distribution_releases_are_accepted_with_a_notice(self):
        for release in ("ID=debian", 'ID=debian VERSION_ID="14"', 'ID=ubuntu VERSION_ID="24.04"', 'ID=ubuntu VERSION_ID="26.04"',
                        'ID=linuxmint ID_LIKE="ubuntu+debian" VERSION_ID="22"'):
            done = self.check_system(release + " PRETTY_NAME=Sample")
            self.assertEqual(done.returncode, 0, release)
            self.assertIn("have not been run on Sample", done.stderr)

    def test_unsupported_systems_are_refused_with_an_error_that_names_the_system(self):
        for release in ('ID=debian VERSION_ID="11"', 'ID=ubuntu ID_LIKE=debian VERSION_ID="22.04"', 'ID=fedora VERSION_ID=42', "ID=arch"):
            done = self.check_system(release + " PRETTY_NAME=Sample")
            self.assertEqual(done.returncode, 1, release)
            self.assertIn("Cannot build muster on Sample", done.stderr)
        self.assertIn("on the architecture riscv64", self.check_system('ID=debian VERSION_ID="13"', "riscv64").stderr)
        self.assertIn("on an unknown system", self.call("check_system", "/nonexistent", "x86_64").stderr)

    def test_requirement_is_met_by_any_installed_alternative(self):
        self.set_up_apt({}, installed=["old-name", "plain"])
        wanted = self.write("list", f"new-name | old-name\nplain\n\n# a comment\nabsent\nabsent\nhere [{ARCHITECTURE}]\nelsewhere [m68k]\n")
        self.assertEqual(self.call("missing_requirements", wanted).stdout.splitlines(), ["absent", "here"])

    def test_first_alternative_that_apt_offers_is_chosen(self):
        self.set_up_apt({"tidy-19": "1", "tidy": "1", "g++": "1"})
        done = self.call("choose_packages", given="tidy-16 | tidy-19 | tidy\ng++ | nothing\nsplit-off | nothing\n")
        self.assertEqual((done.returncode, done.stdout.split()), (0, ["tidy-19", "g++"]))

    def test_package_that_apt_does_not_offer_is_named_in_the_error(self):
        self.set_up_apt({"present": "1"})
        done = self.call("choose_packages", given="present\nmissing | also-missing\n")
        self.assertEqual(done.returncode, 1)
        self.assertIn("does not offer:\n  missing | also-missing\n", done.stderr)

    def test_distribution_whose_cmake_is_too_old_is_refused(self):
        for version, code in (("3.22.1-1", 1), ("3.28.3-1build7", 0)):
            self.set_up_apt({"cmake": version})
            self.assertEqual(self.call("check_package_age").returncode, code)

    def test_tool_that_is_too_old_or_missing_is_refused_with_its_version(self):
        for printed, code in (("cmake version 4.4.0", 0), ("cmake version 4.10.1", 0), ("cmake version 5.0.0-rc1", 0), ("cmake version 3.25.1", 1)):
            done = self.call("require_version", "CMake", "4.4", "echo", printed)
            self.assertEqual(done.returncode, code, printed)
        self.assertRegex(done.stderr, r"needs CMake 4\.4 or later, but echo is version 3\.25\.1\. .* tools/get-toolchain")
        done = self.call("require_version", "Node.js", "26", "no-such-node", "--version")
        self.assertEqual(done.returncode, 1)
        self.assertIn("no-such-node is not installed", done.stderr)


if __name__ == "__main__":
    unittest.main()
