"""Particular ends of streams. stream_sweep_test.py draws the common ones."""
import contextlib
import os
import select
import signal
import socket
import struct
import unittest

from loopback import WebSocket, wait_for
from stream_clients import BINARY, CLOSE, PING, PONG, TEXT, Route, answer_first_ping, checksum, frame, output_parts, read_output
from stream_rig import StreamRig


def status_field(pid, name):
    with open(f"/proc/{pid}/status") as file:
        return next(line.split()[1] for line in file if line.startswith(name + ":"))


def host_pid_of(text):
    """Returns the process whose command line is `sh -c` with a script that starts with `text`."""
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError), open(f"/proc/{pid}/cmdline") as file:
            if file.read().startswith("sh\0-c\0" + text) and status_field(status_field(pid, "PPid"), "Name") == "muster-box":
                return int(pid)
    return None


class WithRig(unittest.TestCase):
    env = None

    @classmethod
    def setUpClass(cls):
        cls.rig = StreamRig(cls.addClassCleanup, cls.env)
        cls.owner, cls.other = cls.rig.owner, cls.rig.other

    def exec(self, script):
        return self.enterContext(contextlib.closing(Route(self.owner))).exec(script)


class Streams(WithRig):
    env = {"MUSTER_TEST_LATE_SILENCE_S": "10"}

    def test_loss_of_the_forwarding_member_fails_the_operations_whose_streams_it_carried(self):
        route = Route(self.other)
        self.addCleanup(route.close)
        reader, inputs = route.exec("(echo ready; cat; touch /root/saw-the-end); true")
        inputs["0"].sock.sendall(frame(BINARY, b"first half"))
        echoed = b""
        while not echoed.endswith(b"half"):
            echoed += inputs["1"].read()[1]
        writer, outputs = route.exec("head -c 100000 /dev/zero; read line; head -c 900000 /dev/zero; touch /root/written")
        answer_first_ping(outputs["1"])
        outputs["0"].sock.sendall(frame(TEXT))
        wait_for(lambda: self.rig.exists("/root/written"))
        self.other.kill()
        self.addCleanup(self.other.wait_for_quorum)
        self.addCleanup(self.rig.cluster.restart, self.other)
        self.assertIn("input may be incomplete", str(self.rig.result_of(reader)))
        self.assertFalse(self.rig.exists("/root/saw-the-end"))
        self.assertIn("connection to its client", str(self.rig.result_of(writer)))

    def test_client_that_ignores_pings_may_reset_its_connection_after_the_end_marker(self):
        with contextlib.closing(Route(self.owner, self.rig.certificate)) as route:
            operation, channels = route.exec("head -c 100000 /dev/zero")
            while channels["1"].read()[0] != TEXT:
                pass
            channels["1"].sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            channels["1"].close()
            self.assertEqual(self.rig.result_of(operation), 0)

    def test_connection_stays_open_in_both_directions_until_the_client_has_confirmed_the_output(self):
        """A relaying member of level 11 ends both directions at a half-close, so the last pong would get lost."""
        _operation, sockets = self.exec("head -c 100000 /dev/zero")
        sockets["0"].sock.sendall(frame(TEXT))
        while sockets["1"].read_any()[0] != CLOSE:
            pass
        self.assertEqual(select.select([sockets["1"].sock], [], [], 0.5)[0], [])

    def test_end_marker_follows_the_answer_to_the_last_ping(self):
        """A client closes at the end marker, and a relaying member of level 11 then drops what the client has sent last."""
        operation, sockets = self.exec("head -c 100000 /dev/zero; read line")
        answer_first_ping(sockets["1"])
        sockets["0"].sock.sendall(frame(BINARY, b"\n") + frame(TEXT))
        while (message := sockets["1"].read_any()) != (PING, b"output ended"):
            self.assertNotEqual(message[0], TEXT)
        sockets["1"].sock.settimeout(0.5)
        self.assertRaises(TimeoutError, sockets["1"].read_any)
        sockets["1"].sock.sendall(frame(PONG, message[1]))
        self.assertEqual(self.rig.result_of(operation), 0)

    def test_client_that_leaves_before_the_start_is_not_reported_as_a_timeout(self):
        begun = self.owner.unix().ask("POST", "/1.0/instances/c/exec", {"command": ["true"], "wait-for-websocket": True})
        operation = begun.json["operation"]
        WebSocket.unix(self.owner.socket, f"{operation}/websocket?secret={begun.metadata['metadata']['fds']['control']}").close()
        self.assertIn("its client left", self.rig.result_of(operation))

    def test_child_of_a_command_whose_client_has_left_gets_sigpipe(self):
        with contextlib.closing(Route(self.owner)) as route:
            operation, channels = route.exec("(yes; touch /root/pipe-closed); true")
            channels["1"].read()
        wait_for(lambda: self.rig.exists("/root/pipe-closed"))
        self.assertNotEqual(self.rig.result_of(operation), 0)

    def test_more_paused_uploads_than_http_workers_do_not_block_requests(self):
        with contextlib.closing(Route(self.owner)) as route:
            for _ in range(460):
                route.request("POST", "/1.0/images", 1 << 20).sendall(b"x")
            self.assertEqual(self.rig.inside("echo served"), "served\n")

    def test_loss_of_the_owner_kills_the_readers_of_an_unfinished_input(self):
        for launcher in ("", "setsid"):
            _, channels = self.exec(f"{launcher} sh -c 'cat; touch /root/took-half'; touch /root/took-half")
            channels["0"].sock.sendall(frame(BINARY, b"half"))
            self.assertEqual(channels["1"].read()[1], b"half")
        self.rig.kill_and_restart(self.owner)
        wait_for(lambda: not self.rig.runs("took-half"))
        self.assertFalse(self.rig.exists("/root/took-half"))

    def test_input_that_begins_after_the_kill_does_not_end_for_a_surviving_child(self):
        operation, channels = self.exec(": orphaning; setsid sh -c 'echo ready; cat; touch /root/orphan-saw-the-end'; true")
        channels["1"].read()
        command = host_pid_of(": orphaning")
        channels["control"].close()
        wait_for(lambda: not os.path.exists(f"/proc/{command}"))
        channels["0"].sock.sendall(frame(BINARY, b"half"))
        self.assertEqual(self.rig.result_of(operation), 137)
        wait_for(lambda: not self.rig.runs("orphan-saw-the-end"))
        self.assertFalse(self.rig.exists("/root/orphan-saw-the-end"))

    def test_lost_output_fails_the_operation_whatever_code_the_command_chooses(self):
        operation, channels = self.exec("yes; exit 1")
        channels["1"].read()
        channels["1"].close()
        self.assertIn("output of the command is incomplete", str(self.rig.result_of(operation)))

    def test_command_whose_input_is_complete_survives_the_owner(self):
        _, channels = self.exec("cat >/root/whole; echo read; until [ -e /root/go-on ]; do sleep 0.1; done; touch /root/survived")
        channels["0"].sock.sendall(frame(BINARY, b"whole") + frame(TEXT))
        channels["1"].read()
        self.rig.kill_and_restart(self.owner)
        self.rig.store("/root/go-on", b"")
        wait_for(lambda: self.rig.exists("/root/survived"))

    def test_output_of_a_command_that_succeeds_just_before_its_kill_is_delivered(self):
        size = 20 << 20  # more than all buffers hold
        operation, channels = self.exec(f": racing; head -c {size} /dev/zero & until [ -e /root/finish ]; do sleep 0.1; done")
        first = next(output_parts(channels["1"]))
        command = wait_for(lambda: host_pid_of(": racing"))
        helper = int(status_field(command, "PPid"))
        os.kill(helper, signal.SIGSTOP)
        self.rig.store("/root/finish", b"")
        wait_for(lambda: status_field(command, "State") == "Z")
        channels["control"].close()
        wait_for(lambda: int(status_field(helper, "ShdPnd"), 16) >> (signal.SIGRTMIN - 1) & 1)
        os.kill(helper, signal.SIGCONT)
        wait_for(lambda: not os.path.exists(f"/proc/{command}"))
        self.assertEqual((checksum(first + read_output(channels["1"])), self.rig.result_of(operation)), (checksum(bytes(size)), 0))

    def test_upload_that_does_not_fit_leaves_a_linked_or_mounted_file_unchanged(self):
        self.rig.inside("mkdir /small; mount -t tmpfs -o size=1m none /small; echo old >/small/file; ln /small/file /small/link; "
                        "touch /root/mounted; mount --bind /small/file /root/mounted")
        api = self.owner.unix()
        for path, size, mode in (("/small/link", 700 << 10, "overwrite"), ("/root/mounted", 2 << 20, "overwrite"), ("/small/file", 700 << 10, "append")):
            with self.subTest(path):
                refused = api.ask("POST", f"/1.0/instances/c/files?path={path}", bytes(size), {"X-Incus-write": mode})
                self.assertIn("no space left", refused.json["error"].lower())
                self.assertEqual(self.rig.stored("/small/file"), b"old\n")
        for size in (900 << 10, 600 << 10):
            api.done("POST", "/1.0/instances/c/files?path=/root/mounted", b"x" * size)
            self.assertEqual(checksum(self.rig.stored("/small/link")), checksum(b"x" * size))


class PauseLimit(WithRig):
    env = {"MUSTER_TEST_OUTPUT_PAUSE_S": "1"}

    def test_client_that_stops_reading_after_the_end_of_the_command_fails_at_the_pause_limit(self):
        unconfirmed, channels = self.exec("head -c 100000 /dev/zero; read line")
        answer_first_ping(channels["1"])
        channels["0"].sock.sendall(frame(BINARY, b"\n"))
        blocked, channels = self.exec("head -c 50000000 /dev/zero & read line")
        answer_first_ping(channels["1"])
        channels["0"].sock.sendall(frame(BINARY, b"\n"))
        for operation in (unconfirmed, blocked):
            self.assertIn("limit of 30 minutes", str(self.rig.result_of(operation)))


if __name__ == "__main__":
    unittest.main()
