"""Takes five members with containers, a VM and a load-balanced application through rolling maintenance, under requests."""
import contextlib
import os
import pathlib
import time
import unittest

import guest
from applications import ApplicationCluster, asked
from loopback import BIN, upload_image, wait_for
from reboots import rebooting
from resilience import NIC, WitnessCluster, launch_web, muster, plan_of, shell
from vm_cluster import BIOS, BOOT_S, GUEST, WRITER

REQUEST_TIMEOUT_S = 5


class MaintenanceTrial(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        image = guest.make(GUEST)
        cls.c = c = cls.enterClassContext(ApplicationCluster())
        for name in ("n4", "n5"):
            c.add(name)
        c.deploy_shop()
        upload_image(c.api, c.folder)
        for host in c.members:
            launch_web(c, f"of-{host.name}", host, NIC)
            host.program = f"{c.folder}/musterd-of-{host.name}"
            os.symlink(f"{BIN}/musterd", host.program)
        muster(c[0], "protect", "--all")
        c.incus("image", "import", image, "--alias", "vm")
        c.incus("launch", "vm", "v1", "--vm", *BIOS, "-c", "migration.stateful=true", "--target", "n2", given="")
        wait_for(lambda: c.incus.run("exec", "v1", "true", given="").returncode == 0, BOOT_S, 0.5)
        c.incus("exec", "v1", "--", "sh", "-c", "touch /lines; cat >/run/writer; setsid sh /run/writer </dev/null >/dev/null 2>&1 &",
                given=WRITER.replace("20000", "500000"))

    @contextlib.contextmanager
    def maintenance(self, script="true"):
        """Starts a plan. After the caller's block, waits for the plan and checks the requests and the data."""
        c, mark, runs = self.c, str(time.time()), pathlib.Path(self.c.folder, "runs")
        runs.write_text("")
        boot, began = c.inside("v1", "cat /proc/sys/kernel/random/boot_id"), time.time()
        for host in c.members:
            shell(host, f"of-{host.name}", f"echo {mark} >/mark")
        with asked(REQUEST_TIMEOUT_S, 0.05) as answers, rebooting(c) as (options, rebooted):
            muster(c[0], "maintain", "--detach", "--timeout", "240", *options, "--run", f"sh -c 'cd {c.folder}; echo $MUSTER_MEMBER >>runs; {script}'")
            yield rebooted
            wait_for(lambda: c[0].muster("maintain", "show").returncode == 0, 60)
            muster(c[0], "maintain", "show", "--wait", timeout=1500)
        lost = [time.strftime("%T", time.gmtime(at)) for at, answer in answers if answer != "one"]
        print(f"{rebooted} in {time.time() - began:.0f} s; {len(lost)} of {len(answers)} requests were lost", flush=True)
        self.assertEqual((lost, sorted(rebooted)), ([], [host.name for host in c.members]))
        for host in c.members:
            self.assertEqual((shell(host, f"of-{host.name}", "cat /mark"), c.shown(f"of-{host.name}")["location"]), (mark, host.name))
        lines = [int(number) for number in c.inside("v1", "sync; echo 1 >/proc/sys/vm/drop_caches; cut -d' ' -f1 /lines").split()]
        self.assertEqual((c.inside("v1", "cat /proc/sys/kernel/random/boot_id"), lines), (boot, list(range(1, len(lines) + 1))))

    def test_all_members_reboot_and_the_leader_is_last(self):
        leader = self.c.leader()
        with self.maintenance() as rebooted:
            pass
        self.assertEqual(rebooted[-1], leader.name)

    def test_leader_is_killed_in_the_middle(self):
        leader = self.c.leader()
        with self.maintenance():
            wait_for(lambda: len((plan := plan_of(leader))["done"]) == 2 and plan["step"] == "evacuate", 600, 0.1)
            leader.kill()
            time.sleep(5)
            self.c.restart(leader)

    def test_command_fails_on_the_third_member(self):
        with self.maintenance("[ $(wc -l <runs) != 3 ]") as rebooted:
            self.assertIn("failed, 2 of 5 members done", muster(self.c[0], "maintain", "show", "--wait", code=1, timeout=900))
            time.sleep(5)
            self.assertEqual(len(rebooted), 2)
            muster(self.c[0], "maintain", "resume")

    def test_upgrade_is_undone_while_the_format_is_held(self):
        level = self.c[0].status()["level"]
        self.c.incus("config", "set", "cluster.hold_format=true")
        for program in ("musterd-next", "musterd"):
            with self.maintenance(f"ln -sf {BIN}/{program} musterd-of-$MUSTER_MEMBER"):
                pass
            self.assertEqual({(os.path.basename(os.readlink(f"/proc/{host.pid}/exe")), host.status()["level"]) for host in self.c.members}, {(program, level)})


class TwoServers(unittest.TestCase):
    def test_application_is_spread_over_both_servers_again(self):
        with WitnessCluster() as c:
            def locations():
                return sorted(one["location"] for one in c.api.get("/1.0/instances?recursion=1").metadata if one["status"] == "Running")
            c.api.done("POST", "/1.0/profiles", {"name": "shop", "config": {"application.image": "tiny", "application.replicas": "2"}})
            wait_for(lambda: locations() == ["n1", "n2"], 60, 0.3)
            muster(c[0], "maintain", "--no-reboot", "--run", "true")
            self.assertEqual(locations(), ["n1", "n2"])
