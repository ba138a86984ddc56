"""The unit and actor tests of the cross build, under qemu-user."""
import json
import os
import subprocess
import unittest

from cross_build import BUILD, SYSROOT


def test_programs() -> dict[str, list[str]]:
    """Returns the command of each Boost.Test program of the cross build. It begins with the emulator."""
    listed = subprocess.run(["ctest", "--test-dir", BUILD, "-L", "^(unit|actor)$", "--show-only=json-v1"], capture_output=True, check=True)
    return {test["name"]: test["command"] for test in json.loads(listed.stdout)["tests"] if "--log_level=test_suite" in test.get("command", [])}


class UnderQemuUser(unittest.TestCase):
    def test_each_program_passes(self) -> None:
        programs = {name: command for name, command in test_programs().items() if (BUILD / "bin" / name).exists()}
        self.assertGreater(len(programs), 25)
        for name, command in programs.items():
            with self.subTest(name):
                done = subprocess.run(command, cwd=BUILD, env={**os.environ, "QEMU_LD_PREFIX": str(SYSROOT)},
                                      capture_output=True, text=True, errors="replace", timeout=1800, check=False)
                self.assertEqual(done.returncode, 0, "\n".join(line for line in done.stdout.splitlines() if "error" in line) + done.stderr)


if __name__ == "__main__":
    unittest.main()
