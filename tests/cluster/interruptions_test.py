"""Tests what muster reports and repairs when a container's reboot, stop, command or move is interrupted."""
import contextlib
import fcntl
import glob
import os
import shutil
import signal
import subprocess
import time
import unittest

from holding import Holding, content, directory_of, is_alive, monitor_of, state
from loopback import Cluster, upload_image, wait_for


class OnSharedCluster(Holding):
    count = 2

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(cls.count)
        cls.addClassCleanup(cls.cluster.__exit__, None, None, None)
        upload_image(cls.cluster[0].unix(60), cls.cluster.folder)

    def setUp(self):
        """The cases share one cluster, and each creates the container c1."""
        self.addCleanup(lambda: self.client().done("DELETE", "/1.0/instances/c1"))
        self.addCleanup(self.change, "c1", "stop", force=True)

    def launch_with_interrupted_backup(self):
        """Returns the directory of the backups on n1, and the name of the complete backup."""
        self.launch("c1", "n1")
        self.stop("c1")
        self.client().done("POST", "/1.0/instances/c1/backups", {"name": "complete"})
        uuid = self.client().get("/1.0/instances/c1").metadata["config"]["volatile.uuid"]
        directory = os.path.join(self.cluster[0].dir, "backups/instances", uuid)
        recorded, = os.listdir(directory)
        shutil.copy(f"{directory}/{recorded}", f"{directory}/00000000-0000-8000-8000-000000000000")
        return directory, recorded


class LateArrival(OnSharedCluster):
    count = 3

    def test_former_owner_discards_an_interrupted_backup_after_a_late_arrival(self):
        self.cluster.wait_voters(3)
        target = self.cluster[1]
        target.kill(signal.SIGTERM)
        target.start(env={"MUSTER_TEST_FAULT": "arrival.before_create"}).wait_ready()
        target.wait_for_quorum()
        directory, recorded = self.launch_with_interrupted_backup()
        self.client().done("PATCH", "/1.0/cluster/members/n3", {"config": {"scheduler.instance": "manual"}})
        evacuation = self.client().ask("POST", "/1.0/cluster/members/n1/state", {"action": "evacuate", "mode": "migrate"})
        self.assertEqual(evacuation.status, 202, evacuation)
        wait_for(lambda: not target.is_running(), 60)
        time.sleep(12)  # the upkeep on n1 protects the only copy of the instance
        self.cluster.restart(target)
        wait_for(lambda: self.status("c1") == "Stopped" and len(os.listdir(directory)) < 2)
        self.assertEqual(os.listdir(directory), [recorded])


class Interruptions(OnSharedCluster):
    def wait_for_new_init(self, old):
        return wait_for(lambda: (pid := state(self.client(), "c1")["pid"]) > 0 and pid != old and pid)

    def wait_until_powered_off(self):
        """muster records that c1 stays off and that c1 has stopped in two separate log entries."""
        def is_off():
            shown = self.client().get("/1.0/instances/c1").metadata
            return shown["config"].get("volatile.last_state.power") != "RUNNING" and shown["status"] == "Stopped"
        wait_for(is_off)

    @contextlib.contextmanager
    def blocked_helper(self, method, path, body):
        """Sends a request, and blocks its helper process on the lock of c1. Yields the operation and the helper's pid."""
        with open(os.path.join(directory_of(self.member), "lock")) as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            operation = self.client().ask(method, path, body).json["operation"]
            inode = f":{os.fstat(lock.fileno()).st_ino} "
            waiters = wait_for(lambda: [line for line in content("/proc/locks").splitlines() if "->" in line and inode in line])
            yield operation, int(waiters[0].split()[5])

    def error_of(self, operation):
        ended = self.client().get(operation + "/wait?timeout=50")
        return ended.json.get("error") or ended.metadata["err"]

    def open_warnings(self, kind):
        return [w["entity_url"] for w in self.warnings(kind) if w["status"] != "resolved"]

    def test_pid_of_a_rebooting_container_is_reported_only_after_its_setup(self):
        old = self.launch("c1", config={"raw.lxc": "lxc.hook.pre-mount = /bin/sh -c '/bin/sleep 0.3'"})
        self.run_in("c1", "reboot", "-f")
        pid = self.wait_for_new_init(old)
        for shared in ("ns/net", "root"):
            self.assertFalse(os.path.samefile(f"/proc/{pid}/{shared}", f"/proc/self/{shared}"), shared)

    def test_failing_command_never_reports_success_during_a_forced_stop(self):
        self.launch("c1")
        client, command = self.client(), {"command": ["false"], "record-output": True}
        for _ in range(10):
            stop = client.ask("PUT", "/1.0/instances/c1/state", {"action": "stop", "force": True})
            for asked in [client.ask("POST", "/1.0/instances/c1/exec", command) for _ in range(6)] + [stop]:
                if asked.status == 202:
                    ended = client.get(asked.json["operation"] + "/wait?timeout=50").metadata or {}
                    self.assertNotEqual((ended.get("metadata") or {}).get("return"), 0)
            self.assertIsNone(self.change("c1", "start"))

    def test_move_to_a_pool_that_is_deleted_during_the_copy_fails(self):
        for target in ("?target=n1", "?target=n2", ""):
            self.client().done("POST", "/1.0/storage-pools" + target, {"name": "other", "driver": "dir"})
        self.launch("c1")
        self.write_file("c1")
        self.stop("c1")
        with self.blocked_helper("POST", "/1.0/instances/c1", {"migration": True, "name": "c1", "pool": "other"}) as (move, _):
            self.client().ask("DELETE", "/1.0/storage-pools/other")
            self.assertEqual(self.client().get("/1.0/storage-pools/other").status, 404)
        self.assertIn("was deleted during the copy", self.error_of(move))
        wait_for(lambda: not any(os.path.exists(f"{m.dir}/storage-pools/other") for m in self.cluster.members), 60, 0.5)
        self.assertIsNone(self.change("c1", "start"))
        self.check_file("c1")

    def test_stop_during_a_move_is_not_undone_by_the_move(self):
        self.launch("c1", "n1")
        with self.blocked_helper("POST", "/1.0/instances/c1?target=n2", {"migration": True, "live": True}) as (move, _):
            stop = self.client().ask("PUT", "/1.0/instances/c1/state", {"action": "stop", "timeout": 30}).json["operation"]
            time.sleep(2)  # the stop must be queued behind the move's own stop
        self.assertEqual((self.error_of(stop), self.error_of(move)), ("", ""))
        shown = self.client().get("/1.0/instances/c1").metadata
        self.assertEqual((shown["location"], shown["status"], shown["config"].get("volatile.evacuate.power")), ("n2", "Stopped", None))

    def change_member(self, name, action):
        return self.client().ask("POST", f"/1.0/cluster/members/{name}/state", {"action": action}).json["operation"]

    def test_stop_of_an_evacuated_instance_that_waits_for_its_start_is_not_undone(self):
        self.launch("c1", "n1", config={"boot.autostart.priority": "1"})
        self.launch("first", "n1", config={"boot.autostart.priority": "9", "boot.autostart.delay": "10"})
        self.addCleanup(lambda: self.client().done("DELETE", "/1.0/instances/first"))
        self.addCleanup(self.change, "first", "stop", force=True)
        self.addCleanup(lambda: self.error_of(self.change_member("n1", "restore")))

        def place(name):
            shown = self.client().get(f"/1.0/instances/{name}").metadata
            return shown["location"], shown["status"]
        evacuation = self.change_member("n1", "evacuate")
        wait_for(lambda: place("first") == ("n2", "Running"), 100)
        self.assertIsNone(self.change("c1", "stop", force=True))
        self.assertEqual((self.error_of(evacuation), place("c1")), ("", ("n2", "Stopped")))

    def test_failed_start_after_an_evacuation_raises_a_warning_until_the_next_start(self):
        source = os.path.join(self.cluster.folder, "required")
        os.mkdir(source)
        self.launch("c1", "n2", config={"cluster.evacuate": "migrate", "boot.host_shutdown_timeout": "1",
                                        "raw.lxc": f"lxc.hook.pre-start = /bin/sh -c 'test -d {source}'"})
        os.rmdir(source)
        self.addCleanup(self.client().done, "POST", "/1.0/cluster/members/n2/state", {"action": "restore", "mode": "skip"})
        self.assertTrue(self.error_of(self.client().ask("POST", "/1.0/cluster/members/n2/state", {"action": "evacuate"}).json["operation"]))
        self.assertEqual(self.open_warnings("Failed to autostart instance"), ["/1.0/instances/c1"])
        os.mkdir(source)
        self.assertIsNone(self.change("c1", "start"))
        self.assertEqual(self.open_warnings("Failed to autostart instance"), [])

    def test_restart_that_timed_out_is_completed_when_the_container_exits(self):
        pid = self.launch("c1", config={"raw.lxc": "lxc.signal.halt = SIGWINCH"})
        self.assertIn("has not stopped within", self.change("c1", "restart", timeout=1))
        # Like a reconciliation pass, these operations make the server record that the container is running.
        self.assertIsNone(self.change("c1", "freeze"))
        self.assertIsNone(self.change("c1", "unfreeze"))
        os.kill(pid, signal.SIGKILL)
        self.wait_for_new_init(pid)

    def test_reboot_of_the_guest_completes_a_restart_that_timed_out(self):
        pid = self.launch("c1", config={"raw.lxc": "lxc.signal.halt = SIGWINCH"})
        self.assertIn("has not stopped within", self.change("c1", "restart", timeout=1))
        pending, = glob.glob(f"{self.cluster.folder}/n?/containers/i[0-9]*/restart.pending")
        self.run_in("c1", "reboot", "-f")
        self.wait_for_new_init(pid)
        wait_for(lambda: not os.path.exists(pending), 60)
        self.run_in("c1", "poweroff", "-f")
        self.wait_until_powered_off()

    def test_stop_is_repeated_after_its_helper_was_killed(self):
        self.launch("c1", config={"raw.lxc": "lxc.signal.halt = SIGKILL"})
        with self.blocked_helper("PUT", "/1.0/instances/c1/state", {"action": "stop", "timeout": 30}) as (stop, helper):
            os.kill(helper, signal.SIGKILL)
        self.assertEqual((self.error_of(stop), self.status("c1")), ("", "Stopped"))

    def test_killed_monitor_raises_a_warning_and_a_poweroff_does_not(self):
        os.kill(monitor_of(self.launch("c1")), signal.SIGKILL)
        wait_for(lambda: self.open_warnings("Instance crashed") == ["/1.0/instances/c1"])
        self.assertIsNone(self.change("c1", "start"))
        self.run_in("c1", "poweroff", "-f")
        self.wait_until_powered_off()
        self.assertEqual(self.open_warnings("Instance crashed"), [])

    def test_stop_ends_an_init_whose_monitor_was_just_killed(self):
        self.launch("c1")
        for state_before in ("running", "frozen") * 2:
            init = self.wait_running("c1")
            if state_before == "frozen":
                self.assertIsNone(self.change("c1", "freeze"))
            os.kill(monitor_of(init), signal.SIGKILL)
            self.assertIn(self.change("c1", "stop", force=True), (None, "The instance is already stopped"))
            self.assertFalse(is_alive(init), state_before)
            self.assertIsNone(self.change("c1", "start"))

    def test_stop_succeeds_when_the_monitor_dies_instead_of_answering(self):
        self.launch("c1")
        for state_before in ("running", "frozen") * 4:
            init = self.wait_running("c1")
            if state_before == "frozen":
                self.assertIsNone(self.change("c1", "freeze"))
            monitor = monitor_of(init)
            os.kill(monitor, signal.SIGSTOP)
            os.sched_setscheduler(monitor, os.SCHED_IDLE, os.sched_param(0))  # prolongs its exit after its socket is closed
            operation = self.client().ask("PUT", "/1.0/instances/c1/state", {"action": "stop", "force": True}).json["operation"]
            time.sleep(0.1)
            os.kill(monitor, signal.SIGKILL)
            self.assertIn(self.error_of(operation), ("", "The instance is already stopped"))
            self.assertFalse(is_alive(init), state_before)
            self.assertIsNone(self.change("c1", "start"))

    def test_former_owner_keeps_its_recorded_backups_and_discards_an_interrupted_one(self):
        directory, recorded = self.launch_with_interrupted_backup()
        self.client().done("POST", "/1.0/cluster/members/n1/state", {"action": "evacuate", "mode": "migrate"})
        self.addCleanup(self.client().done, "POST", "/1.0/cluster/members/n1/state", {"action": "restore"})
        self.assertEqual(self.client().get("/1.0/instances/c1").metadata["location"], "n2")
        wait_for(lambda: len(os.listdir(directory)) < 2)
        self.assertEqual(os.listdir(directory), [recorded])

    def test_restart_discards_the_health_results_of_load_balancers(self):
        self.launch("c1", "n1")
        results = os.path.join(self.cluster[1].dir, "networks/.health")
        self.cluster[1].kill()
        os.makedirs(os.path.dirname(results), exist_ok=True)
        with open(results, "w") as file:
            file.write("online tcp 10.0.0.2:80 router\n")
        self.cluster.restart(self.cluster[1])
        for member in self.cluster.members:
            member.wait_for_quorum()
        wait_for(lambda: not os.path.exists(results))

    def test_partial_transfer_is_discarded_early_only_if_its_instance_is_deleted(self):
        self.launch("c1", "n1")
        kept = os.path.join(self.cluster[1].dir, "containers", os.path.basename(os.readlink(f"{self.cluster[0].dir}/containers/c1")))
        discarded = f"{self.cluster[1].dir}/containers/i999999"
        for directory in (kept, discarded):
            os.makedirs(f"{directory}/arrived")
            os.utime(directory, (time.time() - 120,) * 2)
        wait_for(lambda: not os.path.exists(discarded), 40)
        self.assertTrue(os.path.exists(f"{kept}/arrived"))
        shutil.rmtree(kept)

    def test_protected_container_restarts_after_a_crash_and_stays_off_after_a_poweroff(self):
        self.client().done("PATCH", "/1.0/projects/default", {"config": {"cluster.healing": "recreate"}})
        self.addCleanup(self.client().done, "PATCH", "/1.0/projects/default", {"config": {"cluster.healing": ""}})
        init = self.launch("c1")
        for victim in (monitor_of, int):
            os.kill(victim(init), signal.SIGKILL)
            init = self.wait_for_new_init(init)
        self.run_in("c1", "poweroff", "-f")
        self.wait_until_powered_off()
        self.assertEqual((self.status("c1"), self.open_warnings("Instance crashed")), ("Stopped", []))

    def test_commands_add_little_to_the_lxc_log_of_a_protected_container(self):
        self.launch("c1", config={"cluster.healing": "recreate"})
        log = os.path.join(directory_of(self.member), "lxc.log")
        self.run_in("c1", "true")
        before = len(content(log))
        for _ in range(5):
            self.run_in("c1", "true")
        self.assertNotRegex(content(log)[before:], r" INFO +attach ")

    def test_large_lxc_log_is_shortened_and_still_tells_that_init_was_killed(self):
        init = self.launch("c1", config={"cluster.healing": "recreate", "boot.autorestart": "false"})
        log = os.path.join(directory_of(self.member), "lxc.log")
        with open(log, "a") as file:
            file.write("an earlier reboot\n" * 200_000 + "the last line\n")
        wait_for(lambda: os.path.getsize(log) < 1 << 20 and "an earlier reboot\nthe last line\n" in content(log), 40)
        os.kill(init, signal.SIGKILL)
        wait_for(lambda: any("init process was killed" in w["last_message"] and w["status"] != "resolved" for w in self.warnings("Instance crashed")))


class MissingGuard(Holding):
    def test_protected_container_starts_while_the_lease_is_valid_and_no_guard_runs(self):
        def guards():
            return subprocess.run(["pgrep", "-f", f"container-guard {self.member.dir}$"], capture_output=True, check=False).stdout.split()

        def is_locked():
            return f":{os.stat(f'{self.member.dir}/guard').st_ino} " in content("/proc/locks")
        self.client().done("PATCH", "/1.0", {"config": {"cluster.healing_threshold": "600"}})  # the lease is then rarely renewed
        wait_for(guards)
        self.launch("c1", config={"cluster.healing": "recreate"})
        self.stop("c1")
        os.kill(int(guards()[0]), signal.SIGKILL)
        wait_for(lambda: not is_locked())
        self.assertIsNone(self.change("c1", "start"))
        self.assertEqual(len(guards()), 1)


if __name__ == "__main__":
    unittest.main()
