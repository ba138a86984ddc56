"""Powers off a server at each step of `muster maintain`, and checks that every protected instance runs again without a command."""
import pathlib
import time
import unittest

from availability import AvailabilityTest
from disasters import DEADLINE_S
from loopback import wait_for
from reboots import shut_down_server

STEPS = ("check", "evacuate", "command", "reboot", "health", "restore", "replicas")


class Steps(AvailabilityTest):
    """n1 is in maintenance. n3 is a server or the witness, and answers the requests."""

    def wait_step(self, step, n1):
        """Returns the step that the plan is in. A step that is over within a poll is met a moment later."""
        request, release = (pathlib.Path(self.cluster.folder, name) for name in ("reboot", "release"))
        deadline = time.monotonic() + DEADLINE_S
        while True:
            plan = self.plan()
            now = "replicas" if plan["done"] else plan["step"]
            if now and STEPS.index(now) >= STEPS.index(step):
                release.touch()
                return now
            self.assertEqual((plan["state"], time.monotonic() < deadline), ("running", True), plan)
            if now == "command":
                release.touch()
            if request.exists():
                request.unlink()
                shut_down_server(n1)
                n1.start()
            time.sleep(0.02)

    def lose_server_at(self, step, has_witness, loses_own):
        config = {"cluster.healing_grace": "20"}
        n1, n2, n3 = self.start_with_witness(config) if has_witness else self.start(3, config)
        names = ("one", "two")
        for name, server in zip(names, (n1, n2)):
            self.protect(name, server)
        self.asked, folder = n3, self.cluster.folder
        self.muster("maintain", "--members", n1.name, "--detach", "--reboot", "--reboot-command", f"touch {folder}/reboot",
                    "--run", f"sh -c 'until [ -e {folder}/release ]; do sleep 0.1; done'")
        met = self.wait_step(step, n1)
        victim = n1 if loses_own else n2
        victim.power_off()
        began = time.monotonic()
        for name in names:
            wait_for(lambda name=name: self.really_runs(name), 2 * DEADLINE_S, 0.3)
        for name in names:
            self.assertNotEqual(self.wait_running(name), victim.name)
        print(f"lost {victim.name} at {met}: all instances ran after {time.monotonic() - began:.0f} s", flush=True)


def add_cases():
    for step in STEPS:
        for has_witness in (True, False):
            for loses_own in (True, False):
                name = f"test_loss_of_{'the_member' if loses_own else 'another_server'}_at_{step}_with_{'a_witness' if has_witness else 'three_servers'}"
                setattr(Steps, name, lambda self, case=(step, has_witness, loses_own): self.lose_server_at(*case))


add_cases()

if __name__ == "__main__":
    unittest.main()
