"""Shuts down a cluster that runs PostgreSQL in a protected container on each member."""
import glob
import re
import subprocess
import time
import unittest

import databases
from clients import run_in
from hosts import Hosts, in_parallel, run
from loopback import put_image, wait_for
from reboots import power_on_all
from resilience import await_running, launch_web, muster, shell

THRESHOLD_S = 5
# The stop takes longer than the lease, so a member that still fenced would kill the database.
STOP = "killall pgbench; sleep DELAY; kill -INT $(head -n 1 /v/pg/postmaster.pid); while [ -e /v/pg/postmaster.pid ]; do sleep 0.1; done"


class ShutdownTrial(unittest.TestCase):
    def test_every_database_reports_a_clean_shutdown_and_starts_on_its_own_server(self):
        with Hosts(3) as c:
            c.wait_voters(3)
            put_image(c.api, databases.make_image(c.folder, f"{c.folder}/tiny.tar.gz"), "databases")
            for host in c.members:
                name, disk = f"db-{host.name}", {"type": "disk", "pool": "default", "source": host.name, "path": "/v"}
                c.api.done("POST", f"/1.0/storage-pools/default/volumes/custom?target={host.name}", {"name": host.name})
                c.api.done("POST", f"/1.0/instances?target={host.name}",
                           {"name": name, "start": True, "source": {"type": "image", "alias": "databases"}, "devices": {"v": disk}})
                wait_for(lambda: run_in(c.api, name, "ls", "/ready")[0] == 0, 120, 0.5)
                shell(host, name, f"echo '{STOP.replace('DELAY', str(host.number ** 2 * 2))}' >/stop; sed -i '1i::shutdown:/bin/sh /stop' /etc/inittab")
                c.api.done("PUT", f"/1.0/instances/{name}/state", {"action": "restart", "force": True})
                wait_for(lambda: run_in(c.api, name, "pidof", "pgbench")[0] == 0, 120, 0.5)
            c.api.done("PATCH", "/1.0", {"config": {"cluster.healing_threshold": str(THRESHOLD_S)}})
            muster(c[0], "protect", "--all")

            def states():
                program = max(glob.glob("/usr/lib/postgresql/*/bin/pg_controldata"))
                return [re.search(r"cluster state: +(.*)", run("env", "LC_ALL=C", program, path))[1]
                        for path in glob.glob(f"{c.folder}/n?/storage-pools/default/custom/*-*/files/pg")]
            self.assertEqual(states(), ["in production"] * 3)
            muster(c[0], "shutdown", "--cluster")
            for host in c.members:
                host.power_off()
            self.assertEqual(states(), ["shut down"] * 3)
            power_on_all(c.members[:2])
            time.sleep(3 * THRESHOLD_S)
            c.restart(c[2])
            for host in c.members:
                self.assertEqual(await_running(c[0], f"db-{host.name}"), host.name)
                self.assertEqual(run_in(c.api, f"db-{host.name}", "sh", "-c", databases.CHECK)[1].split(), ["t", "ok", "1"])

    def test_killed_coordinator_finishes_its_shutdown_after_a_restart(self):
        with Hosts(3) as c:
            c.wait_voters(3)
            for name, host, priority in (("early", c[1], "2"), ("late", c[0], "1")):
                launch_web(c, name, host, config={"boot.stop.priority": priority})
                shell(host, name, "sed -i '1i::shutdown:/bin/sh -c \"sleep 6; echo clean >>/stopped\"' /etc/inittab")
                c.api.done("PUT", f"/1.0/instances/{name}/state", {"action": "restart", "force": True})
            muster(c[0], "protect", "--all")
            with subprocess.Popen(c[0].muster_command("shutdown", "--cluster")):
                wait_for(lambda: c[1].run("pgrep", "-xf", "sleep 6", check=False), 60, 0.1)
                c[0].kill()
            c[0].start()
            self.assertEqual([host.process.wait(90) for host in c.members], [0] * 3)
            power_on_all(c.members)
            for name in ("early", "late"):
                await_running(c[0], name)
                self.assertEqual(shell(c[0], name, "cat /stopped"), "clean")

    def test_all_members_may_ask_for_the_shutdown_at_once(self):
        with Hosts(3) as c:
            launch_web(c, "web", c[2])
            for _ in range(5):
                in_parallel(lambda host: muster(host, "shutdown", "--cluster"), c.members)
                self.assertEqual([host.process.wait(60) for host in c.members], [0] * 3)
                power_on_all(c.members)
                await_running(c[0], "web")
