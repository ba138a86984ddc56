"""Tests with the stock client the way of a copy from the member of its source to the member that was chosen."""
import concurrent.futures
import os
import signal
import tempfile
import unittest

from incus_test import Incus
from loopback import wait_for
from protected import ProtectedCluster


class HostPaths(ProtectedCluster):
    def test_copy_goes_only_to_a_member_that_has_its_host_path(self):
        incus = Incus(self.cluster.folder, self.cluster[0].dir)
        directory = self.enterContext(tempfile.TemporaryDirectory(dir=self.cluster.folder))

        def provide_path(host):
            host.run("mount", "-t", "tmpfs", "tmpfs", directory)
            self.addCleanup(host.run, "umount", "--lazy", directory)
            host.run("mkdir", f"{directory}/data")
        provide_path(self.cluster[2])
        incus("init", "tiny", "golden", "--target", "n3")
        incus("config", "device", "add", "golden", "data", "disk", f"source={directory}/data", "path=/data")
        incus("copy", "golden", "c1")
        provide_path(self.cluster[1])
        incus("copy", "golden", "c2")
        self.assertEqual([self.shown(name)["location"] for name in ("c1", "c2")], ["n3", "n2"])
        incus("start", "c1", "c2")


class Delivery(ProtectedCluster):
    """A copy is made on n3, beside its source, and then moved."""

    def setUp(self):
        self.incus = Incus(self.cluster.folder, self.cluster[0].dir)

    def test_copy_cannot_start_on_a_forbidden_member_and_is_deleted_after_an_interruption(self):
        self.incus("cluster", "group", "create", "allowed")
        self.incus("cluster", "group", "add", "n2", "allowed")
        self.incus("project", "create", "bound", "-c", "features.profiles=false", "-c", "features.images=false", "-c", "restricted=true",
                   "-c", "restricted.cluster.groups=allowed")
        self.incus("init", "tiny", "original", "--target", "n3")
        source, url = self.member("n3"), "/1.0/instances/copied?project=bound"
        source.kill()
        source.start(env={"MUSTER_TEST_FAULT": "move.before_record"}).wait_ready()
        wait_for(lambda: self.incus.run("copy", "original", "copied", "--target-project", "bound") and not source.is_running())
        self.assertEqual(wait_for(lambda: self.shown("copied", "bound"))["location"], "n3")
        source.start().wait_ready()

        def try_to_start():
            api = source.unix()
            started = api.ask("PUT", "/1.0/instances/copied/state?project=bound", {"action": "start"})
            return started.status == 202 and (api.get(started.json["operation"] + "/wait").metadata or {}).get("status") == "Success"
        wait_for(lambda: self.assertFalse(try_to_start()) or self.api.get(url).status == 404)
        wait_for(lambda: 'instance "copied" was interrupted' in source.log_text())

        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            started = pool.submit(wait_for, try_to_start, every_s=0.001)
            self.incus("copy", "original", "copied", "--target-project", "bound")
            started.result()
        self.assertEqual(self.where("copied", "bound"), ("n2", "Running"))
        self.assertNotIn("volatile.move.destination", self.shown("copied", "bound")["config"])

    def test_copy_cannot_leave_its_project_during_the_transfer(self):
        self.incus("project", "create", "other", "-c", "features.profiles=false", "-c", "features.images=false")
        self.incus("launch", "tiny", "large", "--target", "n3")
        self.shell("large", "head -c 4000000 /dev/urandom >/data")
        source = self.member("n3")
        source.run("tc", "qdisc", "add", "dev", "eth0", "root", "tbf", "rate", "8mbit", "burst", "64k", "latency", "50ms")
        self.addCleanup(source.run, "tc", "qdisc", "del", "dev", "eth0", "root")
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            copied = pool.submit(self.incus, "copy", "large", "slow", "--target", "n2")
            wait_for(lambda: self.api.get("/1.0/instances/slow").status == 200)
            moved = self.incus.run("move", "slow", "--target-project", "other")
            copied.result()
        self.assertIn('has not reached its member "n2"', moved.stderr)
        self.assertEqual(self.where("slow"), ("n2", "Stopped"))


class FullTargets(ProtectedCluster):
    def test_copy_stays_with_its_source_if_the_other_members_lack_the_space_or_fail(self):
        incus = Incus(self.cluster.folder, self.cluster[0].dir)
        for name, size in (("n1", "200M"), ("n2", "200M"), ("n3", "1G")):
            directory = os.path.join(self.cluster.folder, name + ".small")
            os.mkdir(directory)
            self.member(name).run("mount", "-t", "tmpfs", "-o", f"size={size}", "tmpfs", directory)
            incus("storage", "create", "small", "dir", f"source={directory}", "--target", name)
        incus("storage", "create", "small", "dir")
        incus("launch", "tiny", "large", "--storage", "small", "--target", "n3")
        self.shell("large", "yes | head -c 220000000 >/data")
        incus("copy", "large", "kept")
        incus("start", "kept")
        self.assertEqual((self.where("kept")[0], self.shell("kept", "wc -c </data")), ("n3", "220000000"))
        self.assertLess(int(self.member("n1").run("du", "-sm", os.path.join(self.cluster.folder, "n1.small")).split()[0]), 50)

        incus("init", "tiny", "golden", "--target", "n3")
        incus("cluster", "set", "n1", "scheduler.instance=manual")
        self.member("n2").process.send_signal(signal.SIGSTOP)  # the others still take it for online
        incus("copy", "golden", "second")
        self.assertEqual(self.where("second"), ("n3", "Stopped"))


if __name__ == "__main__":
    unittest.main()
