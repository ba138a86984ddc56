"""What can be said of the Debian package without building it. packages_on_machines.py does the rest."""
import glob
import os
import re
import subprocess
import tempfile
import unittest

from loopback import BIN, ROOT

PACKAGE = os.path.join(ROOT, "deploy/package")


class Packaging(unittest.TestCase):
    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory())

    def test_scripts(self):
        for shell, names in (("dash", ("postinst", "prerm", "postrm", "manual", "incusd/postinst")), ("bash", ("muster.completion",))):
            done = subprocess.run(["shellcheck", "-s", shell, *names], cwd=PACKAGE, capture_output=True, text=True)
            self.assertEqual(done.stdout, "")

    def test_units(self):
        for path in glob.glob(os.path.join(PACKAGE, "muster*.s*")):
            with open(path) as f:
                text = re.sub(r"^(Exec\w+=)\S+", r"\1/bin/true", f.read(), flags=re.M)  # they are not installed
            with open(os.path.join(self.folder, os.path.basename(path)), "w") as f:
                f.write(text)
        units = glob.glob(os.path.join(self.folder, "muster*.s*"))
        done = subprocess.run(["systemd-analyze", "verify", "--man=no", *units], capture_output=True, text=True)
        self.assertEqual((done.returncode, [line for line in done.stderr.splitlines() if "muster" in line]), (0, []))

    def granted(self, uids, gids, before=None):
        """What both files hold after an installation. `before`: what an earlier version has granted."""
        for name, text in (("subuid", uids), ("subgid", gids)):
            with open(os.path.join(self.folder, name), "w") as f:
                f.write(text)
        os.makedirs(os.path.join(self.folder, "muster"), exist_ok=True)
        with open(os.path.join(self.folder, "muster/granted-ids"), "w") as f:
            f.write(before or "")
        with open(os.path.join(PACKAGE, "postinst")) as f:
            functions = f.read().split("\nif ")[0].replace("/etc/", self.folder + "/")
        subprocess.run(["sh", "-c", functions + "\ngrant_ids"], check=True)
        return [open(os.path.join(self.folder, name)).read() for name in ("subuid", "subgid")]

    def test_ids_are_free(self):
        self.assertEqual(self.granted("", ""), ["root:1000000:1000000000\n"] * 2)
        self.assertEqual(self.granted("a:100000:65536\nb:1000000:65536\n", "c:2000000:10\n"),
                         ["a:100000:65536\nb:1000000:65536\nroot:2000010:1000000000\n", "c:2000000:10\nroot:2000010:1000000000\n"])
        few = "root:1000000:65536\n"
        self.assertEqual(self.granted(few, few), [few] * 2)
        self.assertEqual(self.granted(few, few, before=few), ["root:1000000:1000000000\n"] * 2)
        self.assertEqual(self.granted(few, few + "a:1065536:65536\n", before=few), [few, few + "a:1065536:65536\n"])
        self.assertEqual(self.granted("a:100000:65536\n" + few, few, before=few),
                         ["a:100000:65536\nroot:1000000:1000000000\n", "root:1000000:1000000000\n"])

    def test_userns_profile_is_enabled_only_with_abi_4(self) -> None:
        with open(os.path.join(PACKAGE, "postinst")) as f:
            functions = f.read().split("\nif ")[0].replace("/etc/", self.folder + "/").replace("aa-enabled", "false")
        link = os.path.join(self.folder, "apparmor.d/muster-userns")
        os.makedirs(os.path.join(self.folder, "apparmor.d/abi"))
        for abi, enabled in (("3.0", False), ("4.0", True), ("4.0", True)):  # the last run is an upgrade
            with open(os.path.join(self.folder, "apparmor.d/abi", abi), "w"):
                subprocess.run(["sh", "-ec", functions + "\nenable_profiles"], check=True)
            self.assertEqual(os.path.islink(link), enabled)

    def test_installation_below_a_prefix_writes_nothing_outside(self) -> None:
        subprocess.run(["cmake", "--install", os.path.dirname(BIN), "--prefix", "/opt/muster"], check=True,
                       env={**os.environ, "DESTDIR": self.folder}, stdout=subprocess.DEVNULL)
        prefix = os.path.join(self.folder, "opt/muster")
        self.assertEqual(os.listdir(self.folder), ["opt"])
        self.assertEqual(os.listdir(os.path.join(prefix, "sbin")), ["musterd"])
        self.assertTrue(os.access(os.path.join(prefix, "sbin/musterd"), os.X_OK))
        with open(os.path.join(prefix, "lib/systemd/system/muster.service")) as f:
            self.assertIn("ExecStart=/opt/muster/sbin/musterd --config /opt/muster/etc/muster/musterd.yaml\n", f.read())

    def test_installed_programs_load_the_installed_or_the_distributions_libstdcxx(self) -> None:
        """The build machine may have the compiler's libraries in its search path, but a server does not."""
        subprocess.run(["cmake", "--install", os.path.dirname(BIN), "--prefix", self.folder], check=True, stdout=subprocess.DEVNULL)
        installed = os.path.realpath(os.path.join(self.folder, "libexec/muster/lib/libstdc++.so.6"))
        for name in ("bin/muster", "libexec/muster/musterd", "libexec/muster/muster-box"):
            program = os.path.join(self.folder, name)
            loaded = os.path.realpath(re.search(r"libstdc\+\+\.so\.6 => (\S+)", subprocess.check_output(["ldd", program], text=True))[1])
            if os.path.exists(installed):
                self.assertEqual(loaded, installed, name)
            else:
                self.assertEqual(subprocess.run(["dpkg-query", "--search", loaded], capture_output=True, check=False).returncode, 0, loaded)
            section = subprocess.check_output(["readelf", "--dynamic", program], text=True)
            if not re.search(r"\[lib[at]san\.", section):  # a sanitizer's library stays in the compiler's directory
                searched = [entry for path in re.findall(r"PATH\).*\[(.*)\]", section) for entry in path.split(":")]
                self.assertEqual([entry for entry in searched if not entry.startswith("$ORIGIN/")], [], name)

    def test_daemon_measures_timeouts_on_the_monotonic_clock(self) -> None:
        """With some builds of libstdc++, condition variables use the wall clock unless the build overrides that."""
        self.assertIn("pthread_cond_clockwait", subprocess.check_output(["nm", "--dynamic", os.path.join(BIN, "musterd")], text=True))

    def test_clients_find_the_socket_where_incus_was(self) -> None:
        place = os.path.join(self.folder, "incus")
        with open(os.path.join(PACKAGE, "incusd/postinst")) as f:
            script = f.read().replace("/var/lib/", self.folder + "/")

        def configured() -> str:
            return subprocess.run(["sh", "-c", script, "postinst", "configure"], check=True, capture_output=True, text=True).stderr
        os.makedirs(os.path.join(place, "containers"))
        self.assertIn(f"mv {place} {place}.old && ln -s muster {place}", configured())
        os.rmdir(os.path.join(place, "containers"))
        for _ in range(2):  # the second time the link is there
            self.assertEqual((configured(), os.readlink(place)), ("", "muster"))

    def test_completion(self):
        def completed(*words):
            script = (f'. {PACKAGE}/muster.completion; PATH={BIN}:$PATH; COMP_WORDS=({" ".join(words)}); '
                      f'COMP_CWORD={len(words) - 1}; _muster; echo "${{COMPREPLY[@]}}"')
            return subprocess.run(["bash", "-c", script], capture_output=True, text=True, check=True).stdout.split()
        self.assertEqual(completed("muster", "jo"), ["join"])
        self.assertEqual(completed("muster", "join", "--ad"), ["--address"])
        self.assertEqual(completed("muster", "vault", "r"), ["run", "rotate-key", "restore"])
        self.assertEqual(completed("muster", "vault", "restore", "nas", "--dry"), ["--dry-run"])
        self.assertEqual(completed("musterd", "--join"), ["--join", "--join-file"])


if __name__ == "__main__":
    unittest.main()
