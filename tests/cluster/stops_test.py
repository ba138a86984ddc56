"""Tests that a forced stop does not wait for other operations, and that event listeners learn how each stop ends."""
import contextlib
import os
import signal
import subprocess
import threading
import unittest
from collections.abc import Iterator
from typing import Any

from holding import Holding, is_alive, monitor_of, state
from loopback import WebSocket, wait_for

SOON = 10  # seconds; the blocking operations have a timeout of 600


class Stops(Holding):
    count = 2

    def launch_slow(self, name: str, **more: Any) -> None:
        """Launches a container that does not shut down by itself."""
        self.launch(name, target="n2", **more)
        self.run_in(name, "sh", "-c", "echo '::shutdown:/bin/sleep 900' >> /etc/inittab; kill -HUP 1")

    def begin(self, name: str, action: str = "stop", **more: Any) -> str:
        asked = self.client().ask("PUT", f"/1.0/instances/{name}/state", {"action": action, **more})
        self.assertEqual(asked.status, 202, asked)
        return str(asked.json["operation"])

    def result_of(self, operation: str, seconds: int = SOON) -> str:
        said = self.client().get(f"{operation}/wait?timeout={seconds}")
        return str(said.json.get("error") or said.metadata["err"] or said.metadata["status"])

    @contextlib.contextmanager
    def paused_backup(self, name: str, backup: str) -> Iterator[str]:
        """Starts a backup and suspends its helper process until the block ends. Yields the backup's operation."""
        made = self.client().ask("POST", f"/1.0/instances/{name}/backups", {"name": backup, "compression_algorithm": "bzip2"})
        self.assertEqual(made.status, 202, made)
        find_helper = ["pgrep", "--parent", str(self.cluster[1].process.pid), "--full", "muster-box backup"]
        helper = int(wait_for(lambda: subprocess.run(find_helper, capture_output=True, check=False).stdout, 60))
        os.kill(helper, signal.SIGSTOP)
        try:
            yield made.json["operation"]
        finally:
            os.kill(helper, signal.SIGCONT)

    def test_forced_stop_overrides_a_pending_clean_stop(self) -> None:
        for ephemeral in (False, True):
            self.launch_slow("a1", ephemeral=ephemeral)
            first, second = self.begin("a1"), self.begin("a1", timeout=2)
            self.assertIn("it has not stopped within 2 s; use --force", self.result_of(second))
            self.assertEqual(self.result_of(self.begin("a1", force=True)), "Success")
            self.assertEqual(self.result_of(first), "Success")
            if not ephemeral:
                self.assertEqual(self.status("a1"), "Stopped")
                self.client().done("DELETE", "/1.0/instances/a1")
            wait_for(lambda: self.client().get("/1.0/instances").metadata == [])

    def test_forced_stop_overrides_a_clean_stop_from_before_a_daemon_restart(self) -> None:
        self.launch_slow("a1")
        init = state(self.client(), "a1")["pid"]
        self.begin("a1")
        # The container's shutdown action shows that the helper, which outlives the daemon, has sent its signal.
        wait_for(lambda: subprocess.run(["pgrep", "--parent", str(init), "--exact", "sleep"], capture_output=True, check=False).stdout)
        self.cluster[1].kill()
        self.cluster.restart(self.cluster[1])
        self.assertEqual(self.result_of(self.begin("a1", force=True)), "Success")

    def test_forced_stop_does_not_wait_for_a_running_backup(self) -> None:
        self.launch_slow("a1")
        self.run_in("a1", "dd", "if=/dev/urandom", "of=/root/big", "bs=1M", "count=8")
        with self.paused_backup("a1", "b") as backup:
            self.assertEqual(self.result_of(self.begin("a1", force=True)), "Success")
            self.assertEqual(self.status("a1"), "Stopped")
            self.assertEqual(self.client().get(backup).metadata["status"], "Running")
        self.assertEqual(self.result_of(backup, 60), "Success")

    def test_forced_stop_runs_after_a_queued_start(self) -> None:
        self.launch_slow("a1")
        self.run_in("a1", "dd", "if=/dev/urandom", "of=/root/big", "bs=1M", "count=8")
        for backup in "bcd":  # each operation has its own thread, so the stop may reach the queue before the start
            self.assertEqual(self.result_of(self.begin("a1", force=True)), "Success")
            with self.paused_backup("a1", backup):
                queued = [self.begin("a1", "start"), self.begin("a1", force=True)]
            results = [self.result_of(operation, 60) for operation in queued]
            if results != ["Success", "The instance is already stopped"]:
                break
        self.assertEqual(results, ["Success", "Success"])
        self.assertEqual(self.status("a1"), "Stopped")

    def test_forced_stop_during_a_backup_is_recorded_although_the_monitor_is_dead(self) -> None:
        self.launch_slow("a1")
        self.run_in("a1", "dd", "if=/dev/urandom", "of=/root/big", "bs=1M", "count=8")
        init = state(self.client(), "a1")["pid"]
        with self.paused_backup("a1", "b") as backup:
            os.kill(monitor_of(init), signal.SIGKILL)
            wait_for(lambda: state(self.client(), "a1")["pid"] != init)
            self.assertEqual(self.result_of(self.begin("a1", force=True)), "Success")
            self.assertFalse(is_alive(init))
        self.assertEqual(self.result_of(backup, 60), "Success")
        self.assertEqual(self.result_of(self.begin("a1", force=True)), "The instance is already stopped")

    def test_listener_on_another_member_gets_a_failure_event_when_a_restart_aborts_an_operation(self) -> None:
        self.launch_slow("a1")
        events = WebSocket.unix(self.member.socket, "/1.0/events?type=operation")
        operation = self.begin("a1").rsplit("/", 1)[1]
        heard: list[bytes] = []

        def listen() -> None:
            while not any(operation.encode() in one and b"Failure" in one for one in heard):
                heard.append(events.read()[1])
        listener = threading.Thread(target=listen, daemon=True)
        listener.start()
        wait_for(lambda: any(operation.encode() in one for one in heard))  # the listener must see the operation before it can be told of its end
        self.cluster[1].kill()
        self.cluster.restart(self.cluster[1])
        listener.join(40)
        self.assertFalse(listener.is_alive(), heard[-3:])
        self.assertIn(b"may have taken effect", heard[-1])


if __name__ == "__main__":
    unittest.main()
