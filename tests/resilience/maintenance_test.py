"""Tests `muster maintain`, the held format and `muster shutdown --cluster`."""
import pathlib
import signal
import unittest

from hosts import Hosts
from lives import running
from loopback import Cluster, wait_for
from reboots import power_on_all, rebooting
from resilience import await_running, launch_web, muster, plan_of, shell


class Plans(unittest.TestCase):
    def setUp(self):
        self.c = self.enterContext(Cluster(3))
        self.c.wait_voters(3)
        self.directory = pathlib.Path(self.c.folder)
        (self.directory / "runs").touch()

    def begin(self, script, *options, code=0):
        """Starts a plan whose command logs its member, and then runs the script."""
        command = f"sh -c 'cd {self.directory}; echo $MUSTER_MEMBER >>runs; {script}'"
        return muster(self.c[0], "maintain", "--run", command, "--no-reboot", *options, code=code)

    def runs(self):
        return (self.directory / "runs").read_text().split()

    def out_of_service(self):
        return [one["server_name"] for one in self.c[0].unix().get("/1.0/cluster/members?recursion=1").metadata if one["status"] == "Evacuated"]

    def test_plan_stops_at_a_failed_command_and_resumes_there(self):
        output = self.begin("[ $(wc -l <runs) != 2 ] || { echo disk on fire; exit 7; }", code=1)
        _, failed = self.runs()
        self.assertRegex(output, f'"command" failed on {failed}: the command exited with code 7(.|\n)*OUTPUT\ndisk on fire')
        wait_for(lambda: not self.out_of_service(), 60)
        self.assertIn("Rolling maintenance failed", self.c[0].muster("status").stdout)
        self.assertIn("Another maintenance plan", self.begin("true", code=1))
        muster(self.c[0], "maintain", "resume", "--wait")
        self.assertEqual((sorted(self.runs()), self.out_of_service()), (sorted(["n1", "n2", "n3", failed]), []))
        self.assertNotIn("Rolling maintenance failed", self.c[0].muster("status").stdout)

    def test_command_runs_once_although_all_daemons_are_killed_and_a_pause_holds_the_next_member(self):
        self.begin("while [ -e runs -a ! -e go ]; do sleep 0.1; done", "--detach")
        first, = wait_for(self.runs, 60)
        muster(self.c[0], "maintain", "pause")
        for member in self.c.members:
            self.c.restart(member)
        self.c[0].wait_for_quorum()
        (self.directory / "go").touch()
        wait_for(lambda: plan_of(self.c[0])["done"] == [first], 60, 0.2)
        self.assertIn("paused, 1 of 3 members done\n", muster(self.c[0], "maintain", "show"))
        self.assertIn("cancelled", muster(self.c[0], "maintain", "cancel"))
        self.assertEqual((self.runs(), self.out_of_service()), ([first], []))

    def test_reboot_waits_for_the_command_of_a_cancelled_plan_and_is_repeated_after_a_timeout(self):
        self.begin("while [ -e runs -a ! -e go ]; do sleep 0.1; done", "--detach", "--members", "n3")
        wait_for(self.runs, 60)
        muster(self.c[0], "maintain", "cancel")
        muster(self.c[0], "maintain", "--detach", "--members", "n3", "--timeout", "3", "--reboot",
               "--reboot-command", f"sh -c 'echo reboot >>{self.directory}/runs'")
        muster(self.c[0], "maintain", "show", "--wait", code=1)
        self.assertEqual(self.runs(), ["n3"])
        (self.directory / "go").touch()
        wait_for(lambda: muster(self.c[0], "maintain", "resume", "--wait", code=1) and self.runs().count("reboot") == 2, 90)

    def test_no_member_is_taken_while_the_quorum_needs_it(self):
        self.assertIn("no shell runs the command", muster(self.c[0], "maintain", "--run", "true && false", code=1))
        self.c[2].kill()
        self.c[0].wait_for_quorum()
        self.begin("true", "--detach")
        wait_for(lambda: plan_of(self.c[0])["message"] == "the other voters would have no quorum; offline: n3", 60, 0.2)
        muster(self.c[0], "maintain", "cancel")
        self.assertIn("timed out after 1 s", self.begin("true", "--timeout", "1", code=1))
        self.assertEqual((self.runs(), self.out_of_service()), ([], []))

    def test_upgrade_with_the_format_held_is_undone(self):
        def install(program):
            for member in self.c.members:
                member.kill(signal.SIGTERM)
                member.program = program
                member.start().wait_ready().wait_for_quorum()
        level = self.c[0].status()["level"]
        self.c[0].unix().done("PATCH", "/1.0", {"config": {"cluster.hold_format": "true"}})
        install("musterd-next")
        self.begin("true", "--members", "n2")  # gives the leader time to raise the level
        self.assertIn(f"level {level} (held", self.c[0].muster("status").stdout)
        install("musterd")
        self.assertEqual([plan_of(member)["done"] for member in self.c.members], [["n2"]] * 3)
        install("musterd-next")
        self.c[2].unix().done("PATCH", "/1.0", {"config": {"cluster.hold_format": ""}})
        wait_for(lambda: self.c[0].status()["level"] == level + 1, 30)


class WithInstances(unittest.TestCase):
    def test_instances_keep_their_data_and_members_through_reboots_and_a_cluster_shutdown(self):
        with Hosts(3) as c:
            c.wait_voters(3)
            for name, host, priority in (("first", c[1], "2"), ("second", c[2], "1")):
                launch_web(c, name, host, config={"boot.stop.priority": priority})
                shell(host, name, "sed -i '1i::shutdown:/bin/sh -c \"date +%s >/stopped\"' /etc/inittab")
            muster(c[0], "protect", "--all")
            with rebooting(c) as (options, rebooted):
                muster(c[0], "maintain", *options, "--members", "n2,n3")
            self.assertEqual(sorted(rebooted), ["n2", "n3"])
            for name in ("first", "second"):
                shell(c[0], name, "rm /stopped")
            muster(c[1], "shutdown", "--cluster")
            self.assertEqual(([host.process.wait(60) for host in c.members], running(c.members)), ([0] * 3, []))
            for host in c.members:
                host.power_off()
            power_on_all(c.members)
            self.assertEqual([await_running(c[0], name) for name in ("first", "second")], ["n2", "n3"])
            self.assertLess(*[int(shell(c[0], name, f"grep -q {name} /www/index.html; cat /stopped")) for name in ("first", "second")])
            self.assertNotIn("failed over", c[0].log_text())


if __name__ == "__main__":
    unittest.main()
