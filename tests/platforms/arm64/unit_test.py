"""Runs the cross-built unit and actor tests under qemu-user, or in an arm64 guest if they need a real kernel."""
import json
import os
import subprocess
import tempfile
import unittest
from pathlib import Path

from cross_build import BUILD, IMAGE, SYSROOT
from guest import Guest, isolate

# qemu-user renumbers real-time signals, has no user namespaces or CLONE_PARENT, and cannot start arm64 programs.
# The forked writer processes of storage_test also exit abnormally under qemu-user.
NEED_A_KERNEL = ("container_test", "network_rules_test", "process_test", "scriptlet_test", "storage_test")


class GuestWithInstructionClock(Guest):
    """A guest whose clock advances one nanosecond per instruction, so that time limits do not depend on the emulator's speed."""

    processors = ("-smp", "1", "-icount", "shift=0")


def test_programs() -> dict[str, list[str]]:
    """Returns the command line, including the emulator, of each Boost.Test program of the cross build."""
    listed = subprocess.run(["ctest", "--test-dir", BUILD, "-L", "^(unit|actor)$", "--show-only=json-v1"], capture_output=True, check=True)
    return {test["name"]: test["command"] for test in json.loads(listed.stdout)["tests"] if "--log_level=test_suite" in test.get("command", [])}


class UnderQemuUser(unittest.TestCase):
    def test_each_arm64_test_program_passes_under_qemu_user(self) -> None:
        programs = {name: command for name, command in test_programs().items() if name not in NEED_A_KERNEL}
        self.assertGreater(len(programs), 25)
        for name, command in programs.items():
            with self.subTest(name):
                done = subprocess.run(command, cwd=BUILD, env={**os.environ, "QEMU_LD_PREFIX": str(SYSROOT)},
                                      capture_output=True, text=True, errors="replace", timeout=1800, check=False)
                self.assertEqual(done.returncode, 0, "\n".join(line for line in done.stdout.splitlines() if "error" in line) + done.stderr)


class InGuest(unittest.TestCase):
    def test_each_arm64_test_program_that_needs_a_kernel_passes_in_the_guest(self) -> None:
        isolate()
        files = {f"/usr/bin/{name}": BUILD / "bin" / name for name in (*NEED_A_KERNEL, "muster-scriptlet")}
        with tempfile.TemporaryDirectory() as directory, GuestWithInstructionClock(IMAGE, Path(directory), files, "arm64") as guest:
            for name in NEED_A_KERNEL:
                with self.subTest(name):
                    status, output = guest.attempt(f"cd /tmp; {name} --color_output=no", 1800)
                    self.assertEqual(status, 0, output[-3000:])


if __name__ == "__main__":
    unittest.main()
