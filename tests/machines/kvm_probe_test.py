"""Tests the KVM probe with a fake /dev/kvm and a QEMU wrapper that emulates when KVM is requested. Needs root."""
import os
import subprocess
import tempfile
import unittest

from box_requests import box_command

QEMU = "/usr/bin/qemu-system-x86_64"
STAND_IN = """#!/bin/bash
echo "$*" >>/run/trials
[ ! -e /run/broken ] || { echo "KVM internal error"; exit 1; }
set -- "${@/#kvm/tcg}"
exec -a qemu /run/qemu -L /usr/share/qemu -L /usr/share/seabios "${@/#host/Nehalem}"
"""
# This script runs in its own mount namespace. $1 is the data directory, and the other arguments run the probe.
SCRIPT = f"""
mount -t tmpfs none /run; cp {QEMU} /run/qemu; touch /run/trials /run/broken; chmod 666 /run/trials
mount --bind "$1/qemu" {QEMU}
mount -t tmpfs none /dev; mknod -m 666 /dev/null c 1 3; mknod -m 666 /dev/urandom c 1 9; touch /dev/kvm; chmod 666 /dev/kvm
try() {{ "${{@:2}}" 2>>"$1/said" && echo -n works || echo -n fails; echo " $(wc -l </run/trials)"; }}
try "$@"; try "$@"
rm /run/broken; touch -d '2 minutes ago' /run/muster-kvm.*
try "$@"; try "$@"
rm /run/muster-kvm.*; touch /run/broken
try "$@"; try "$@"
"""


class KvmProbe(unittest.TestCase):
    def test_failed_kvm_probe_is_cached_for_a_minute_unless_kvm_has_worked_before(self) -> None:
        with tempfile.TemporaryDirectory() as directory:
            with open(f"{directory}/qemu", "w") as f:
                f.write(STAND_IN)
            os.chmod(f"{directory}/qemu", 0o755)
            done = subprocess.run(["unshare", "-m", "--propagation", "private", "bash", "-ec", SCRIPT, "-", directory, *box_command("probeKvm", directory)],
                                  capture_output=True, text=True, timeout=120)
            with open(f"{directory}/said") as f:
                self.assertEqual(done.stdout.splitlines(), ["fails 1", "fails 1", "works 2", "works 2", "fails 3", "fails 4"], done.stderr + f.read())
            self.assertTrue(os.path.exists(f"{directory}/kvm-has-worked"))


if __name__ == "__main__":
    unittest.main()
