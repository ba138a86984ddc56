"""Tests everyday Incus features beyond the basic control plane: volumes, consoles, the guest API and bulk operations."""
import json
import os
import socket
import struct
import subprocess
import sys
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from clients import answer_of, is_closed, make_certificate, raw_unix, run_in, trust
from loopback import WebSocket, tls_context, wait_for
from on_three import WithImage

GUEST_API_CLIENT = """
import os, socket, sys
s = socket.socket(socket.AF_UNIX)
os.chdir(sys.argv[1])
os.setuid(int(sys.argv[3]))
s.connect("sock")
s.sendall(f"GET {sys.argv[2]} HTTP/1.1\\r\\nHost: x\\r\\nConnection: close\\r\\n\\r\\n".encode())
said = b""
while part := s.recv(65536):
    said += part
print(said.decode().split("\\r\\n\\r\\n", 1)[1], end="")
"""


def stat_by_sftp(member, path: str, file: str) -> tuple[int, int, int]:
    """Returns the owner, group and mode of a file, read through the SFTP endpoint at `path`."""
    s = raw_unix(member)
    s.sendall(f"GET {path} HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: sftp\r\n\r\n".encode())
    said = b""
    while b"\r\n\r\n" not in said:
        said += s.recv(4096)
    assert said.startswith(b"HTTP/1.1 101"), said

    def ask(packet: bytes) -> bytes:
        s.sendall(struct.pack(">I", len(packet)) + packet)
        answer = b""
        while len(answer) < 4 or len(answer) < 4 + struct.unpack(">I", answer[:4])[0]:
            answer += s.recv(4096)
        return answer[4:]
    ask(struct.pack(">BI", 1, 3))
    name = file.encode()
    answer = ask(struct.pack(">BII", 17, 1, len(name)) + name)
    s.close()
    assert answer[0] == 105, answer
    uid, gid, mode = struct.unpack(">III", answer[17:29])
    return uid, gid, mode & 0o7777


def next_event(events: WebSocket) -> Any:
    """Returns the metadata of the next event, or an empty result if a ping arrives first."""
    ping = 9
    kind, said = events.read_any()
    return {} if kind == ping else json.loads(said)["metadata"]


class EverydayFeatures(WithImage):
    def setUp(self) -> None:
        self.unix = self.cluster[0].unix(60)
        self.addCleanup(self.empty)

    def empty(self) -> None:
        for i in self.unix.get("/1.0/instances?recursion=1").metadata:
            if i["status"] != "Stopped":
                self.unix.done("PUT", f"/1.0/instances/{i['name']}/state", {"action": "stop", "force": True})
            self.unix.done("DELETE", f"/1.0/instances/{i['name']}")

    def launch(self, name: str, target: str = "n2", **more: object) -> str:
        """Launches an instance and returns its URL."""
        request = {"name": name, "start": True, "source": {"type": "image", "alias": "tiny"}, **more}
        self.unix.done("POST", f"/1.0/instances?target={target}", request)
        return f"/1.0/instances/{name}"

    def pid(self, at: str) -> int:
        return self.unix.get(at + "/state").metadata["pid"]

    def test_a_disk_with_a_volume_subpath_cannot_escape_the_volume(self) -> None:
        volume = "/1.0/storage-pools/default/volumes/custom"
        self.unix.done("POST", volume + "?target=n1", {"name": "v"})
        self.launch("whole", "n1", devices={"d": {"type": "disk", "pool": "default", "source": "v", "path": "srv"}})
        run_in(self.unix, "whole", "sh", "-c", "mkdir /srv/part; echo one > /srv/part/f; ln -s part /srv/near; ln -s /etc /srv/far")
        for source, is_there in (("v/part", True), ("v/near", True), ("v/far", False), ("v/far/new", False), ("v/new", True)):
            self.unix.done("POST", "/1.0/instances?target=n1", {
                "name": "part", "source": {"type": "image", "alias": "tiny"},
                "devices": {"d": {"type": "disk", "pool": "default", "source": source, "path": "/srv"}}})
            begun = self.unix.ask("PUT", "/1.0/instances/part/state", {"action": "start"}).json["operation"]
            self.assertEqual(self.unix.get(begun + "/wait?timeout=60").status == 200, is_there, source)
            if is_there:
                self.assertEqual(run_in(self.unix, "part", "grep", "-rh", "", "/srv")[1], "" if source == "v/new" else "one\n")
                self.assertIn("/1.0/instances/part", self.unix.get(volume + "/v?target=n1").metadata["used_by"])
                self.unix.done("PUT", "/1.0/instances/part/state", {"action": "stop", "force": True})
            self.unix.done("DELETE", "/1.0/instances/part")

    def test_disks_apply_the_owner_mode_and_user_settings_from_keys_with_the_prefix_initial(self) -> None:
        volumes = "/1.0/storage-pools/default/volumes"
        self.unix.done("POST", volumes + "/custom?target=n2", {"name": "parts"})
        disk = {"type": "disk", "pool": "default"}
        at = self.launch("i1", devices={"root": {**disk, "path": "/", "initial.user.tier": "gold"},
                                        "all": {**disk, "source": "parts", "path": "/all"},
                                        "d": {**disk, "source": "parts/a/b", "path": "/srv", "initial.uid": "33", "initial.mode": "0750"}})
        self.assertEqual(self.unix.get(volumes + "/container/i1").metadata["config"]["user.tier"], "gold")
        self.assertEqual(run_in(self.unix, "i1", "stat", "-c", "%u %g %a", "/all", "/all/a", "/srv")[1], "0 0 711\n33 0 750\n33 0 750\n")
        outside = tempfile.mkdtemp(dir=self.cluster.folder)
        run_in(self.unix, "i1", "ln", "-s", outside, "/all/out")
        refused = self.unix.ask("PATCH", at, {"devices": {"e": {**disk, "source": "parts/out/new", "path": "/e", "initial.uid": "1"}}})
        self.assertIn("Missing source path", refused.json["error"])
        self.unix.done("PATCH", at, {"devices": {"e": {**disk, "source": "parts/a", "path": "/e", "initial.uid": "1"}}})
        self.assertEqual((os.listdir(outside), run_in(self.unix, "i1", "stat", "-c", "%u", "/e")[1]), ([], "33\n"))

    def test_single_file_operations_on_a_volume_emit_lifecycle_events(self) -> None:
        volume = "/1.0/storage-pools/default/volumes/custom/single"
        file, data = volume + "/files?path=/f", os.urandom(3 << 20)
        self.unix.done("POST", os.path.dirname(volume) + "?target=n2", {"name": "single"})
        events = WebSocket.unix(self.cluster[0].socket, "/1.0/events?type=lifecycle")
        self.addCleanup(events.close)
        self.unix.done("POST", file, data, headers={"X-Incus-uid": "33"})
        self.unix.done("POST", volume + "/snapshots", {"name": "s"})
        self.unix.done("DELETE", file)
        self.assertEqual(self.unix.get(file).status, 404)
        self.unix.done("PUT", volume, {"restore": "s"})
        for member in self.cluster.members:
            got = member.unix().get(file)
            self.assertEqual((got.body == data, got.headers["X-Incus-uid"]), (True, "33"))
        unheard = {("storage-volume-" + what, volume) for what in ("file-pushed", "file-deleted", "restored", "file-retrieved")}
        while unheard:
            event = json.loads(events.read()[1])["metadata"]
            unheard.discard((event["action"], event["source"]))

    def test_files_of_a_volume_require_access_to_its_project(self) -> None:
        volumes = "/1.0/storage-pools/default/volumes/custom"
        self.unix.done("POST", volumes + "?target=n1", {"name": "ours"})
        self.unix.done("POST", "/1.0/projects", {"name": "guest", "config": {"features.storage.volumes": "false"}})
        pair = make_certificate(self.cluster.folder, "guest")
        trust(self.cluster[0], "guest", pair, restricted=True, projects=["guest"])
        for below, headers, status in (("", {}, 200), ("/sftp", {"Connection": "Upgrade", "Upgrade": "sftp"}, 403), ("/files", {}, 403)):
            said = self.cluster[0].tls(*pair).get(f"{volumes}/ours{below}?project=guest&path=/", headers=headers)
            self.assertEqual(said.status, status, below)

    def open_console(self, at: str, force: bool = False) -> tuple[Any, dict[str, WebSocket]]:
        opened = self.unix.ask("POST", at + "/console", {"width": 80, "height": 24, "type": "console", "force": force}).metadata
        return opened, {name: WebSocket.unix(self.cluster[0].socket, f"/1.0/operations/{opened['id']}/websocket?secret={secret}")
                        for name, secret in opened["metadata"]["fds"].items()}

    def test_a_console_shows_its_log_and_live_output_and_can_be_taken_over(self) -> None:
        at = self.launch("c1")
        run_in(self.unix, "c1", "sh", "-c", "echo before > /dev/console")
        wait_for(lambda: b"before" in self.unix.get(at + "/console").body)
        first, _ = self.open_console(at)
        second = self.unix.ask("POST", at + "/console", {"type": "console"})
        self.assertEqual((second.status, "Force is required" in second.json["error"]), (400, True))
        opened, channels = self.open_console(at, force=True)
        self.assertEqual(self.unix.get(f"/1.0/operations/{first['id']}").metadata["status"], "Success")
        self.assertEqual(sorted(channels), ["0", "control"])
        run_in(self.unix, "c1", "sh", "-c", "echo now > /dev/console")
        said = b""
        while b"now" not in said:
            said += channels["0"].read()[1]
        for channel in channels.values():
            channel.close()
        self.assertEqual(self.unix.get(f"/1.0/operations/{opened['id']}/wait?timeout=20").metadata["status"], "Success")
        self.assertEqual(self.unix.ask("DELETE", at + "/console").status, 200)
        self.assertEqual(self.unix.get(at + "/console").body, b"")
        refused = self.unix.ask("POST", at + "/console", {"type": "vga"})
        self.assertEqual((refused.status, refused.json["error"]), (400, "VGA console is only supported by virtual machines"))

    def ask_as_guest(self, at: str, path: str, user: int = 0) -> str:
        pid = self.pid(at)
        outside = os.stat(f"/proc/{pid}").st_uid + user
        done = subprocess.run(["nsenter", "--pid", "-t", str(pid), sys.executable, "-c", GUEST_API_CLIENT,
                               f"/proc/{pid}/root/dev/incus", path, str(outside)], capture_output=True, text=True, check=True)
        return done.stdout

    def test_cloud_init_metadata_and_configuration_from_the_guest_api_are_those_of_the_calling_instance(self) -> None:
        one = self.launch("g1", config={"user.role": "web", "limits.memory": "100MiB"})
        other = self.launch("g2", config={"user.role": "db"})
        self.assertEqual(self.ask_as_guest(one, "/1.0/config/user.role"), "web")
        self.assertEqual(self.ask_as_guest(other, "/1.0/config/user.role"), "db")
        self.assertEqual(json.loads(self.ask_as_guest(one, "/1.0/config")), ["/1.0/config/user.role"])
        self.assertEqual(json.loads(self.ask_as_guest(one, "/1.0"))["location"], "n2")
        self.assertIn("local-hostname: g1\n", self.ask_as_guest(one, "/1.0/meta-data"))
        self.unix.done("PATCH", one, {"config": {"security.guestapi": "false"}})
        self.assertIn("not authorized", self.ask_as_guest(one, "/1.0/config/user.role"))

    def test_privilege_check_of_the_guest_api_denies_non_root_users(self) -> None:
        for name, more in (("mapped", {}), ("privileged", {"security.privileged": "true"})):
            at = self.launch(name, config={"cloud-init.user-data": "password: secret", **more})
            self.assertEqual(self.ask_as_guest(at, "/1.0/config/cloud-init.user-data"), "password: secret")
            self.assertEqual(self.ask_as_guest(at, "/1.0/config/cloud-init.user-data", 33), "Access denied for non-root user\n")

    def test_guest_api_closes_excess_idle_connections_and_keeps_serving(self) -> None:
        at = self.launch("g3", config={"user.role": "web"})
        idle = [socket.socket(socket.AF_UNIX) for _ in range(200)]
        for one in idle:
            self.addCleanup(one.close)
            one.connect(self.cluster[1].dir + "/guestapi/sock")
            one.settimeout(10)
        self.assertEqual(self.ask_as_guest(at, "/1.0/config/user.role"), "web")
        self.assertTrue(is_closed(idle[0]))
        idle[-1].sendall(b"PATCH /1.0 HTTP/1.1\r\nHost: x\r\nContent-Length: 900000\r\n\r\n")
        self.assertEqual(answer_of(idle[-1])[0], 413)

    def test_syslog_socket_keeps_working_after_an_empty_datagram(self) -> None:
        self.unix.done("PATCH", "/1.0", {"config": {"core.syslog_socket": "true"}})
        self.addCleanup(self.unix.done, "PATCH", "/1.0", {"config": {"core.syslog_socket": ""}})
        path = self.cluster[0].dir + "/syslog.socket"
        wait_for(lambda: os.path.exists(path))
        events = WebSocket.unix(self.cluster[0].socket, "/1.0/events?type=network-acl")
        self.addCleanup(events.close)
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as lines:
            for line in (b"", b"<29> ovs|ovn-controller|00017|acl_log|WARN|dropped"):
                lines.sendto(line, path)
        self.assertEqual(wait_for(lambda: next_event(events)),
                         {"message": "dropped", "level": "warning", "context": {"application": "ovn-controller", "sequence": "00017"}})

    def test_proxy_protocol_from_a_trusted_proxy_sets_the_requestor_address(self) -> None:
        key = "core.https_trusted_proxy"
        self.assertIn("is not an IP address", self.unix.ask("PATCH", "/1.0", {"config": {key: "127.0.0.0/8"}}).json["error"])
        self.unix.done("PATCH", "/1.0", {"config": {key: "2001:DB8:0::1, 127.0.0.1"}})
        self.addCleanup(self.unix.done, "PATCH", "/1.0", {"config": {key: ""}})
        self.assertEqual(self.unix.get("/1.0").metadata["config"][key], "2001:db8::1,127.0.0.1")
        pair = make_certificate(self.cluster.folder, "behind")
        trust(self.cluster[0], "behind", pair)
        events = WebSocket.unix(self.cluster[0].socket, "/1.0/events?type=lifecycle")
        self.addCleanup(events.close)
        line = socket.create_connection(("127.0.0.1", self.cluster[0].port), timeout=10)
        line.sendall(b"PROXY TCP4 192.0.2.1 127.0.0.1 4711 8443\r\n")
        with tls_context(*pair).wrap_socket(line) as client:
            client.sendall(b'POST /1.0/profiles HTTP/1.1\r\nHost: x\r\nContent-Length: 12\r\n\r\n{"name":"p"}')
            self.assertEqual(answer_of(client)[0], 201)
        event = wait_for(lambda: (one := next_event(events)).get("action") == "profile-created" and one)
        self.assertEqual(event["requestor"]["address"], "192.0.2.1:4711")

    def new_volume(self, name: str) -> str:
        """Creates a custom volume and returns its URL."""
        volumes = "/1.0/storage-pools/default/volumes/custom"
        self.unix.done("POST", volumes + "?target=n1", {"name": name})
        return f"{volumes}/{name}"

    def send_concurrently(self, *asked: tuple[str, str, Any]) -> list[bool]:
        """Sends the requests concurrently and returns whether each succeeded."""
        def is_done(one: tuple[str, str, Any]) -> bool:
            client = self.cluster[0].unix(60)
            answer = client.ask(*one)
            return bool((client.get(answer.json["operation"] + "/wait?timeout=60") if answer.status == 202 else answer).status == 200)
        with ThreadPoolExecutor(len(asked)) as clients:
            return list(clients.map(is_done, asked))

    def test_concurrent_volume_updates_are_all_applied(self) -> None:
        volume = self.new_volume("noted")
        keys = {f"user.k{n}": "1" for n in range(8)}
        self.assertEqual(self.send_concurrently(*(("PATCH", volume, {"config": {key: "1"}}) for key in keys)), [True] * 8)
        self.assertEqual(self.unix.get(volume).metadata["config"], keys)
        self.unix.done("POST", volume + "/snapshots", {"name": "s"})
        self.assertEqual(self.unix.ask("PUT", volume, {"restore": "s"}, {"If-Match": "other"}).status, 412)

    def test_name_conflicts_between_concurrent_volume_backups_are_refused(self) -> None:
        volume = self.new_volume("kept")
        backups = volume + "/backups"
        self.unix.done("POST", volume + "/files?path=/f", os.urandom(4 << 20))
        self.assertEqual(sum(self.send_concurrently(*[("POST", backups, {"name": "a"})] * 4)), 1)
        made, renamed = self.send_concurrently(("POST", backups, {"name": "b"}), ("POST", backups + "/a", {"name": "b"}))
        self.assertNotEqual(made, renamed)
        left = [one["name"] for one in self.unix.get(backups + "?recursion=1").metadata]
        self.assertEqual(left, ["a", "b"] if made else ["b"])
        for name in left:
            self.unix.done("DELETE", f"{backups}/{name}")
        self.unix.done("POST", volume + "?target=n2", {"name": "kept", "source": {"location": "n1"}})
        self.assertEqual(self.unix.get(volume).metadata["location"], "n2")

    def test_open_sftp_session_is_closed_when_its_volume_is_deleted(self) -> None:
        volume = self.new_volume("gone")
        with raw_unix(self.cluster[0]) as files:
            files.sendall(f"GET {volume}/sftp HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: sftp\r\n\r\n".encode())
            self.assertEqual(answer_of(files)[0], 101)
            self.unix.done("DELETE", volume)
            self.assertTrue(is_closed(files))

    def test_bulk_state_change_applies_to_instances_on_all_members(self) -> None:
        at = [self.launch(f"b{n}", f"n{n}") for n in (1, 2, 3)]
        for word, state in (("stop", "Stopped"), ("start", "Running"), ("freeze", "Frozen"), ("unfreeze", "Running")):
            self.unix.done("PUT", "/1.0/instances", {"state": {"action": word, "force": word == "stop"}})
            self.assertEqual([self.unix.get(one).metadata["status"] for one in at], [state] * 3, word)
        self.assertEqual(self.unix.ask("PUT", "/1.0/instances", {"state": {"action": "dance"}}).status, 400)

    def test_partial_bulk_stop_names_the_instances_on_offline_members(self) -> None:
        near, _ = self.launch("near"), self.launch("far", "n3")
        lost = self.cluster[2]

        def await_it(status: str) -> None:
            wait_for(lambda: self.unix.get("/1.0/cluster/members/n3").metadata["status"] == status, 60)
        lost.kill()
        self.addCleanup(await_it, "Online")
        self.addCleanup(self.cluster.restart, lost)
        await_it("Offline")
        begun = self.unix.ask("PUT", "/1.0/instances", {"state": {"action": "stop", "force": True}})
        ended = self.unix.get(begun.json["operation"] + "/wait?timeout=60")
        self.assertEqual((ended.status, ended.json["error"]), (503, "The cluster members of these instances are offline: far"))
        self.assertEqual(self.unix.get(near).metadata["status"], "Stopped")

    def test_values_of_the_wrong_json_type_are_refused(self) -> None:
        at = self.launch("t1", config={"user.a": "1"})
        before = self.unix.get(at).metadata
        for wrong in ({"description": 1}, {"config": []}, {"devices": {"a": "b"}}, {"profiles": "default"},
                      {"ephemeral": "yes"}, {"disk_only": "yes"}, {"config": {"user.a": {}}}, [], "text"):
            for method in ("PUT", "PATCH"):
                self.assertEqual(self.unix.ask(method, at, wrong).status, 400, (method, wrong))
        for wrong in ({"properties": []}, {"compression_algorithm": 3}):
            said = self.unix.ask("POST", "/1.0/images", {"source": {"type": "instance", "name": "t1"}, **wrong})
            self.assertEqual((said.status, next(iter(wrong)) in said.json["error"]), (400, True))
        self.assertIn("protocol must be s3", self.unix.ask("POST", at + "/backups", {"target": {"url": "https://s3.invalid"}}).json["error"])
        self.assertEqual(self.unix.get(at).metadata, before)

    def test_a_snapshot_update_with_a_stale_etag_is_refused(self) -> None:
        at = self.launch("s1")
        self.unix.done("POST", at + "/snapshots", {"name": "one", "expires_at": "2099-01-01T00:00:00Z"})
        seen = self.unix.get(at + "/snapshots/one").headers["ETag"]
        self.unix.done("PUT", at + "/snapshots/one", {"expires_at": "2098-01-01T00:00:00Z"}, headers={"If-Match": seen})
        late = self.unix.ask("PUT", at + "/snapshots/one", {"expires_at": "2097-01-01T00:00:00Z"}, {"If-Match": seen})
        self.assertEqual(late.status, 412)
        self.assertEqual(self.unix.get(at + "/snapshots/one").metadata["expires_at"], "2098-01-01T00:00:00Z")

    def test_volumes_are_copied_consistently_during_writes(self) -> None:
        """Snapshots, copies and exports capture a single point in time."""
        pool = "/1.0/storage-pools/default/volumes/custom"
        self.unix.done("POST", pool + "?target=n2", {"name": "data"})
        self.launch("v1", devices={"v": {"type": "disk", "pool": "default", "source": "data", "path": "/v"}})
        self.addCleanup(lambda: [self.unix.done("DELETE", f"{pool}/{name}?target=n2") for name in ("data", "copy")])
        self.addCleanup(self.empty)
        counting = "while :; do echo >> /v/a; echo >> /v/b; done"
        run_in(self.unix, "v1", "sh", "-c", f"(setsid sh -c '{counting}' >/dev/null 2>&1 </dev/null &)")
        wait_for(lambda: run_in(self.unix, "v1", "cat", "/v/b")[1] != "")
        self.unix.done("POST", f"{pool}/data/snapshots?target=n2", {"name": "s"})
        self.unix.done("POST", pool + "?target=n2", {"name": "copy", "source": {"type": "copy", "name": "data", "pool": "default"}})
        self.assertEqual(self.unix.get("/1.0/instances/v1").metadata["status"], "Running")
        self.launch("v2", devices={"v": {"type": "disk", "pool": "default", "source": "copy", "path": "/v"}})
        first, second = (len(run_in(self.unix, "v2", "cat", f"/v/{name}")[1]) for name in "ab")
        self.assertGreater(second, 0)
        self.assertIn(first - second, (0, 1))

    def test_files_of_volumes_are_served_by_sftp_without_an_instance(self) -> None:
        pool = "/1.0/storage-pools/default/volumes/custom"
        config = {"initial.uid": "33", "initial.gid": "34", "initial.mode": "0750"}
        self.unix.done("POST", pool + "?target=n2", {"name": "owned", "config": config})
        self.addCleanup(self.unix.done, "DELETE", f"{pool}/owned?target=n2")
        for member in self.cluster.members:
            self.assertEqual(stat_by_sftp(member, f"{pool}/owned/sftp", "/"), (33, 34, 0o750))
            self.assertEqual(stat_by_sftp(member, f"{pool}/owned/sftp", "/../.."), (33, 34, 0o750))

    def test_volumes_of_type_iso_can_be_imported(self) -> None:
        """Also checks that a block volume cannot be attached to a container."""
        pool = "/1.0/storage-pools/default/volumes/custom"
        with tempfile.TemporaryFile() as image:
            image.truncate(1 << 20)
            image.seek(0)
            headers = {"Content-Type": "application/octet-stream", "X-Incus-name": "disc", "X-Incus-type": "iso"}
            self.cluster[1].unix(60).done("POST", pool, image.read(), headers=headers)
        self.addCleanup(self.unix.done, "DELETE", f"{pool}/disc?target=n2")
        self.assertEqual(self.unix.get(f"{pool}/disc?target=n2").metadata["content_type"], "iso")
        self.unix.done("POST", pool + "?target=n2", {"name": "raw", "content_type": "block", "config": {"size": "1MiB"}})
        self.addCleanup(self.unix.done, "DELETE", f"{pool}/raw?target=n2")
        disk = {"v": {"type": "disk", "pool": "default", "source": "raw", "path": "/v"}}
        self.launch("r1")
        self.assertEqual(self.unix.ask("PATCH", "/1.0/instances/r1", {"devices": disk}).status, 400)

    def test_with_autorestart_a_killed_container_starts_again(self) -> None:
        at = self.launch("a1", config={"boot.autorestart": "true"})
        before = self.pid(at)
        os.kill(before, 9)
        wait_for(lambda: self.pid(at) not in (0, before))
        self.unix.done("PUT", at + "/state", {"action": "stop", "force": True})
        self.assertEqual(self.unix.get(at).metadata["status"], "Stopped")


if __name__ == "__main__":
    unittest.main()
