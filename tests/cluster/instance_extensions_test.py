"""Checks the effects of API extensions for containers, projects, the guest API and authentication."""
import base64
import hashlib
import http.client
import json
import os
import platform
import re
import socket
import subprocess
import sys
import time
import unittest
from pathlib import Path

from clients import der_of, run_in, trust
from hosts import Container
from hosts_case import HostsTest
from loopback import Client, UnixConnection, WebSocket, wait_for
from port_forwards import ask_through_forward

# Exits with the error number of ioctl(-1) in the x32 ABI.
X32_PROGRAM = ".globl _start\n_start: mov $0x40000202, %eax; mov $-1, %edi; syscall; neg %eax; mov %eax, %edi; mov $60, %eax; syscall\n"
CALLER = """#include <sched.h>
#include <stdio.h>
#include <sys/sysinfo.h>
#include <sys/xattr.h>
#include <unistd.h>
int main(void) {
  struct sysinfo info;
  sysinfo(&info);
  sched_setscheduler(0, SCHED_IDLE, &(struct sched_param){0});
  printf("%lu %d %d %d", info.totalram >> 20, sched_setscheduler(getpid(), SCHED_OTHER, &(struct sched_param){0}),
         setxattr("/data", "trusted.overlay.opaque", "y", 1, 0), setxattr("/data", "trusted.other", "y", 1, 0));
}"""
CONNECT_STDIN = "import socket, sys, time; s = socket.socket(fileno=0); s.connect(sys.argv[1]); print(flush=True); time.sleep(600)"


class InstanceExtensions(HostsTest):
    host_count = 3

    def start(self, config=None, **devices):
        self.container = self.cluster.create("c1", self.n1, devices, config=config)
        self.addCleanup(self.container.delete)
        self.container.change_state("start")
        return self.container.find()

    def configure(self, config, restart=False):
        self.api.done("PATCH", "/1.0/instances/c1", {"config": config})
        if restart:
            self.container.change_state("restart")

    def shell(self, script):
        return run_in(self.api, "c1", "sh", "-c", f"exec 2>&1; {script}")[1].strip()

    def assert_refused(self, words, action, *arguments):
        self.assertRaisesRegex(AssertionError, words, action, *arguments)

    def guest_socket(self):
        """Returns a connection to the guest API that a process in the container's PID namespace has opened."""
        pid = self.api.done("GET", "/1.0/instances/c1/state")["pid"]
        connection = self.enterContext(socket.socket(socket.AF_UNIX))
        process = subprocess.Popen(["nsenter", f"--pid={self.n1.root}/proc/{pid}/ns/pid", sys.executable, "-c", CONNECT_STDIN,
                                    f"{self.n1.dir}/guestapi/sock"], stdin=connection, stdout=subprocess.PIPE)
        self.addClassCleanup(process.communicate)  # the process ends with the container
        process.stdout.readline()
        connection.settimeout(30)
        return connection

    def test_system_calls_are_denied_or_allowed_by_list(self):
        self.start({"security.syscalls.deny": "mkdir errno 13\r\nmkdirat errno 13\r\n", "security.syscalls.deny_compat": "true"})
        self.assertIn("Permission denied", self.shell("mkdir /a"))
        self.assertEqual(self.shell("grep Seccomp /proc/1/status"), self.shell("grep Seccomp /proc/self/status"))
        if platform.machine() == "x86_64":
            program = Path(self.cluster.folder, "x32")
            subprocess.run(["cc", "-nostdlib", "-static", "-x", "assembler", "-o", program, "-"], input=X32_PROGRAM, text=True, check=True)
            self.api.done("POST", "/1.0/instances/c1/files?path=/x32", program.read_bytes(), headers={"X-Incus-mode": "0755"})
            self.assertEqual(self.shell("/x32; echo $?"), "1")
        self.assert_refused("mutually exclusive", self.configure, {"security.syscalls.allow": "read"})
        self.assert_refused("one system call on each line", self.configure, {"security.syscalls.deny": "mkdir,rmdir"})
        macros = subprocess.check_output(["cc", "-E", "-dM", "-"], input="#include <asm/unistd.h>", text=True).split()
        calls = "\n".join(word[5:] for word in macros if word.startswith("__NR_") and "symlink" not in word)
        self.configure({"security.syscalls.deny": "", "security.syscalls.deny_compat": "", "security.syscalls.allow": calls}, restart=True)
        self.assertEqual(self.shell("mkdir /a && ln -s a /b; echo $?").split()[-1], "159")  # killed by SIGSYS

    def test_intercepted_calls_are_performed_only_if_they_are_safe(self):
        data, locked, program = (Path(self.cluster.folder, name) for name in ("data", "data/locked", "data/caller"))
        locked.mkdir(parents=True)
        data.chmod(0o777)
        subprocess.run(["cc", "-static", "-D_GNU_SOURCE", "-x", "c", "-o", program, "-"], input=CALLER, text=True, check=True)
        self.start({"limits.memory": "64MiB", "limits.kernel.nice": "0"}, data={"type": "disk", "source": str(data), "path": "/data"})
        self.assertEqual(self.shell("/data/caller").split()[1:], ["-1", "-1", "-1"])
        self.configure({f"security.syscalls.intercept.{call}": "true" for call in ("mknod", "sched_setscheduler", "setxattr", "sysinfo")}, restart=True)
        self.assertEqual((self.shell("/data/caller"), os.listxattr(data)), ("64 0 0 -1", ["trusted.overlay.opaque"]))
        self.assertEqual(self.shell("cd /root; mknod -m 640 zero c 1 5; head -c 3 zero | wc -c; stat -c %u:%a zero"), "3\n0:640")
        for refused in ("mknod /a c 1 1", "mknod /a c 5 1", "mknod /a b 1 5", "mknod /data/locked/a c 1 5", f"ln -s {data} /out; mknod /out/a c 1 5",
                        "unshare -Ur mknod /a c 1 5"):
            self.assertIn("mknod: ", self.shell(refused), refused)
        tenant = self.cluster.tenant("calls")()
        enable = lambda call: tenant.done("PATCH", "/1.0/profiles/default?project=calls", {"config": {f"security.syscalls.intercept.{call}": "true"}})
        self.assert_refused("interception is forbidden", enable, "mknod")
        self.api.done("PATCH", "/1.0/projects/calls", {"config": {"restricted.containers.interception": "allow"}})
        enable("mknod")
        self.assert_refused("low-level", enable, "sched_setscheduler")

    def test_a_vault_restores_the_keys_and_the_verdict_names_a_conflict_between_them(self):
        container = self.start({"systemd.credential.a": "one\ntwo", "security.syscalls.deny": "mkdir errno 13\nmkdirat errno 13",
                                "security.syscalls.intercept.mknod": "true", "cluster.healing": "recreate"})
        os.mkdir(f"{self.cluster.folder}/vault")
        for arguments in (("create", "nas", "--to", f"{self.cluster.folder}/vault", "--every", "never", "--check", "never"), ("run", "nas"),
                          ("restore", "nas", "c1", "--as", "c2")):
            done = self.n1.muster("vault", *arguments, timeout=480)
            self.assertEqual(done.returncode, 0, done.stderr)
        copy = Container(self.cluster, "c2", "default")
        self.addCleanup(copy.delete)
        copy.change_state("start")
        self.assertEqual(run_in(self.api, "c2", "sh", "-c", "mkdir /a 2>&- || cat /dev/.incus*/a")[1], "one\ntwo")
        self.api.done("PATCH", "/1.0/profiles/default", {"config": {"security.syscalls.allow": "read"}})
        self.addCleanup(self.api.done, "PATCH", "/1.0/profiles/default", {"config": {"security.syscalls.allow": ""}})
        self.api.done("PATCH", "/1.0", {"config": {"cluster.healing_threshold": "120"}})
        self.addCleanup(self.api.done, "PATCH", "/1.0", {"config": {"cluster.healing_threshold": "0"}})
        self.eventually(lambda: "mutually exclusive" in self.n1.muster("replica", "list").stdout, True)
        self.assert_refused("mutually exclusive", container.change_state, "restart")

    def test_credentials_are_read_only_files_that_init_is_told_about(self):
        self.start({"systemd.credential.a.b": "one\ntwo", "systemd.credential-binary.raw": "AAH/Ag", "limits.kernel.nofile": "300:400"})
        directory = self.shell("tr '\\0' '\\n' </proc/1/environ | sed -n s/CREDENTIALS_DIRECTORY=//p")
        self.assertEqual(self.shell(f"cd {directory}; cat a.b; od -An -tx1 raw; stat -c %u:%a raw").split(), "one two 00 01 ff 02 0:400".split())
        self.assertIn("Read-only", self.shell(f"mount -o remount,bind,rw {directory}; touch {directory}/new"))
        self.assertRegex(self.shell("cat /proc/1/limits"), "open files +300 +400")
        for key, why in (("credential.../x", "Invalid credential name"), ("credential-binary.x", "Base64"), ("credential.raw", "Set either")):
            self.assert_refused(why, self.configure, {f"systemd.{key}": "?"})

    def test_credentials_change_while_the_container_runs(self):
        self.start()
        for value, restart in (("added", False), ("started", True), ("changed", False), ("", False)):
            self.configure({"systemd.credential.a": value}, restart)
            self.assertEqual(self.shell("cat /dev/.incus-systemd-credentials/a 2>/dev/null"), value)

    def test_the_guest_api_lists_mac_addresses_and_a_restore_ends_the_ready_state(self):
        container = self.start(eth0={"type": "nic", "nictype": "p2p"})
        guest = http.client.HTTPConnection("guest")
        guest.sock = self.guest_socket()
        guest.request("GET", "/1.0/devices")
        self.assertEqual(json.load(guest.getresponse())["eth0"]["hwaddr"], self.shell("cat /sys/class/net/eth0/address"))
        guest.request("PATCH", "/1.0", b'{"state": "Ready"}')
        self.assertEqual(guest.getresponse().status, 200)
        self.api.done("POST", container.url("/snapshots"), {"name": "ready"})
        self.api.done("PUT", "/1.0/instances/c1", {"restore": "ready"})
        self.assertEqual(self.api.done("GET", container.url("/state"))["status"], "Running")

    def test_every_command_runs_exactly_once_while_calls_are_intercepted(self):
        self.start({"security.syscalls.intercept.mknod": "true"})
        for n in range(60):
            self.assertEqual(run_in(self.api, "c1", "sh", "-c", f"echo >>/runs; mknod /zero{n} c 1 5 && wc -l </runs"), (0, f"{n + 1}\n"))

    def test_the_oom_priority_changes_while_the_container_runs(self):
        self.start({"limits.memory.oom_priority": "0100"})
        for now, then in (("100", "500"), ("500", ""), ("0", "")):
            self.assertEqual(self.shell("cat /proc/1/oom_score_adj /proc/self/oom_score_adj").split(), [now, now])
            self.configure({"limits.memory.oom_priority": then})
        self.assert_refused("oom_priority", self.configure, {"limits.memory.oom_priority": "1001"})

    def test_start_protection_keeps_a_stopped_instance_stopped(self):
        container = self.start()
        self.configure({"security.protection.start": "true", "boot.host_shutdown_timeout": "1"}, restart=True)
        self.api.done("POST", "/1.0/instances/c1?target=n2", {"migration": True, "live": True})
        self.assertEqual(self.api.done("GET", container.url())["status"], "Running")
        container.change_state("stop")
        self.assert_refused("protected against being started", container.change_state, "start")
        self.delete_later("/1.0/instances/c2")
        self.assert_refused("protected against being started", self.api.done, "POST", "/1.0/instances", {
            "name": "c2", "start": True, "config": {"security.protection.start": "true"}, "source": {"type": "image", "alias": "tiny"}})

    def test_a_running_container_changes_its_project_with_its_member(self):
        for name, has_profiles in (("same", "false"), ("own", "true")):
            self.create("/1.0/projects", {"name": name, "config": {"features.profiles": has_profiles}})
        self.start({"boot.host_shutdown_timeout": "1"})
        self.shell("echo kept >/note")
        move = lambda query, to: self.api.done("POST", f"/1.0/instances/c1?{query}", {"migration": True, "live": True, "project": to})
        self.assert_refused("add --target", move, "", "same")
        self.assert_refused("other devices", move, "target=n2", "own")
        move("target=n2", "same")
        shown = self.api.done("GET", "/1.0/instances/c1?project=same")
        self.assertEqual((shown["location"], shown["status"]), ("n2", "Running"))
        move("target=n1&project=same", "default")
        self.assertEqual(self.shell("cat /note"), "kept")

    def test_another_id_map_does_not_change_the_owners_on_disk(self):
        self.start({"security.protection.shift": "true"})
        before = self.shell("touch /marker; chown 7 /marker; cat /proc/1/uid_map")
        stored, = (path for path in Path(self.n1.dir).glob("containers/i*[0-9]/*/**/marker") if "/rootfs/" not in str(path))
        owner = stored.stat().st_uid
        self.configure({"security.idmap.isolated": "true"}, restart=True)
        self.assertNotEqual(self.shell("cat /proc/1/uid_map"), before)
        self.assertEqual((self.shell("stat -c %u /marker"), stored.stat().st_uid), ("7", owner))

    def test_the_requirements_of_an_image_prevent_a_start(self):
        self.start().change_state("stop")
        for config, why in (({"image.requirements.nesting": "true"}, "requires nesting"),
                            ({"image.requirements.privileged": "false", "security.privileged": "true"}, "incompatible with privileged")):
            self.configure(config)
            self.assert_refused(why, self.container.change_state, "start")

    def test_a_tmpfs_overlay_shows_the_files_below_and_forgets_changes(self):
        container = self.start(plain={"type": "disk", "source": "tmpfs:", "path": "/plain", "initial.gid": "6"})
        self.assertEqual(self.shell("mkdir /data; echo old >/data/file; ln -s /usr/share/lxc /out; stat -f -c %T /plain; stat -c %g /plain"), "tmpfs\n6")
        overlay = {"type": "disk", "source": "tmpfs-overlay:", "path": "/data", "size": "1MiB", "initial.uid": "5", "initial.mode": "0750"}
        container.set_devices(data=overlay)
        for _ in ("hot-plugged", "at the start"):
            self.assertEqual(self.shell("echo new >>/data/file; cat /data/file; stat -c %u:%a /data").split(), ["old", "new", "5:750"])
            self.assertIn("No space", self.shell("dd if=/dev/zero of=/data/big bs=1M count=2"))
            container.change_state("restart")
        self.assert_refused("needs the directory /out", lambda: container.set_devices(out={**overlay, "path": "/out"}))

    def test_a_block_device_has_rate_limits(self):
        backing = Path(self.cluster.folder, "block")
        backing.write_bytes(bytes(1 << 20))
        loop = subprocess.check_output(["losetup", "-f", "--show", backing], text=True).strip()
        self.addCleanup(subprocess.run, ["losetup", "-d", loop], check=True)
        device = {"type": "unix-block", "source": loop, "path": "/dev/data"}
        container = self.start(data={**device, "limits.read": "7MB", "limits.write": "33iops"})
        pid = self.api.done("GET", container.url("/state"))["pid"]
        group = re.search(r"muster/\S+/container", self.n1.run("cat", f"/proc/{pid}/cgroup"))[0]
        files = (f"{group}/io.max", f"blkio/{group}/*.read_bps_device", f"blkio/{group}/*.write_iops_device")
        limits = lambda: "".join(path.read_text() for name in files for path in Path("/sys/fs/cgroup").glob(name))
        wait_for(lambda: "33" in limits())
        self.assertRegex(limits(), f"(?s)7:{os.minor(os.stat(loop).st_rdev)} .*7000000.*33")
        container.set_devices(data=device)
        self.assertNotIn("7000000", limits())
        container.set_devices(data={**device, "limits.read": "7MB"})
        container.set_devices(data={"type": "none"})
        self.assertNotIn("7000000", limits())

    def test_a_port_is_forwarded_from_any_member(self):
        self.start().serve(80)
        for member in self.cluster.members:
            status, answer = ask_through_forward(member, "c1", 80)
            self.assertEqual((status, answer.split()), (101, [b"c1", b"127.0.0.1"]))
            self.assertIn(b"Connection refused", ask_through_forward(member, "c1", 81)[1])
            self.assertEqual(ask_through_forward(member, "c1", 65616)[0], 400)

    def test_a_proxy_listens_on_two_thousand_ports(self):
        self.start(range={"type": "proxy", "listen": "tcp:127.0.0.1:2000-4000", "connect": "tcp:127.0.0.1:2000-4000"}).serve(4000)
        self.eventually(lambda: self.n1.reaches("127.0.0.1", 4000), "c1")

    def test_operations_allocations_and_forwards_can_be_filtered_in_all_projects(self):
        self.overlay()
        self.forward("lan", "192.0.2.7")
        self.api.ask("POST", "/1.0/certificates", {"name": "pending", "type": "client", "token": True})
        for path, field, value in (("operations", "class", "token"), ("network-allocations", "network", "lan"),
                                   ("networks/lan/forwards", "listen_address", "192.0.2.7")):
            found = [bool(self.api.done("GET", f"/1.0/{path}?all-projects=true&filter={field}%20eq%20{wanted}")) for wanted in (value, "other")]
            self.assertEqual(found, [True, False], path)

    def test_the_guest_api_sends_changes_of_user_keys_and_devices(self):
        container = self.start({"user.a": "1"})
        every, of_devices = (WebSocket(self.guest_socket(), "/1.0/events" + query) for query in ("", "?type=device"))
        self.configure({"environment.HIDDEN": "x", "user.a": "2"})
        self.assertEqual(json.loads(every.read()[1])["metadata"], {"key": "user.a", "old_value": "1", "value": "2"})
        container.set_devices(gap={"type": "none"})
        for stream in (every, of_devices):
            self.assertEqual(json.loads(stream.read()[1])["metadata"], {"name": "gap", "action": "added", "config": {"type": "none"}})

    def test_the_guest_api_serves_only_public_images_and_only_on_request(self):
        self.start()
        image, = self.api.done("GET", "/1.0/images")
        connection = UnixConnection("", 30)
        connection.sock = self.guest_socket()
        guest = Client(lambda: connection)
        self.assertEqual(guest.get(f"{image}/export").status, 403)
        self.configure({"security.guestapi.images": "true"})
        self.assertEqual(guest.get(f"{image}/export").status, 404)
        self.api.done("PATCH", image, {"public": True})
        self.assertEqual(hashlib.sha256(guest.get(f"{image}/export").body).hexdigest(), image[-64:])

    def test_a_project_is_restricted_to_pools_image_servers_and_vms_without_nesting(self):
        for target in ("?target=n1", "?target=n2", "?target=n3", ""):
            self.api.done("POST", "/1.0/storage-pools" + target, {"name": "other", "driver": "dir"})
        tenant = self.cluster.tenant("shop", {"restricted.storage-pools.access": "default", "restricted.images.servers": self.n1.address,
                                              "restricted.virtual-machines.nesting": "block", "limits.cpu": "4"})()
        post = lambda path, body: tenant.done("POST", f"/1.0/{path}?project=shop", {"name": "a", **body})
        self.assertEqual(tenant.done("GET", "/1.0/storage-pools?project=shop"), ["/1.0/storage-pools/default"])
        self.assert_refused("storage-pools.access", post, "storage-pools/other/volumes/custom", {})
        vm = {"type": "virtual-machine", "source": {"type": "none"}, "config": {"security.nesting": "false", "limits.cpu": "sockets=2,cores=2"}}
        self.assert_refused("storage-pools.access", post, "instances", {**vm, "devices": {"root": {"type": "disk", "path": "/", "pool": "other"}}})
        for key, value, why in (("security.nesting", "", "Nested virtualization"), ("limits.cpu", "sockets=2,cores=3", "maximum aggregate"),
                                ("raw.qemu.qmp.early", "[]", "low-level"), ("limits.memory.oom_priority", "-1", "low-level")):
            self.assert_refused(why, post, "instances", {**vm, "config": {**vm["config"], key: value}})
        source = {"type": "image", "alias": "absent", "certificate": self.api.done("GET", "/1.0")["environment"]["certificate"]}
        for host, why in ((self.cluster[1].address, "images.servers"), (f"{self.cluster[1].address}#@{self.n1.address}", "images.servers"),
                          (self.n1.address, "be found on the server")):
            self.assert_refused(why, post, "instances", {"source": {**source, "server": f"https://{host}"}})
        self.delete_later("/1.0/instances/a?project=shop")
        post("instances", vm)

    def test_a_token_signed_by_a_trusted_key_has_the_rights_of_its_certificate(self):
        pair = [f"{self.cluster.folder}/signer.{kind}" for kind in ("crt", "key")]
        subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=signer", "-out", pair[0], "-keyout", pair[1]],
                       check=True, capture_output=True)
        fingerprint = hashlib.sha256(base64.b64decode(der_of(pair))).hexdigest()
        trust(self.n1, "signer", pair, restricted=True, projects=["default"])
        encode = lambda data: base64.urlsafe_b64encode(data).rstrip(b"=")

        def bearer(**changed):
            claims = {"sub": fingerprint, "nbf": int(time.time()), "exp": int(time.time()) + 600, **changed}
            signed = b".".join(encode(json.dumps(part).encode()) for part in ({"alg": "RS256"}, claims))
            return "Bearer " + (signed + b"." + encode(subprocess.check_output(["openssl", "dgst", "-sha256", "-sign", pair[1]], input=signed))).decode()
        client = self.n1.tls()
        status = lambda token, path="/1.0/instances": client.get(path, headers={"Authorization": token}).status
        self.assertEqual((status(bearer()), status(bearer(), "/1.0/vaults")), (200, 403))
        forged = bearer(x=1).rpartition(".")[0] + "." + bearer().rpartition(".")[2]
        for token in ("", forged, bearer(exp=1), bearer(exp=None), bearer(nbf=2 ** 33), bearer(iss="x"), bearer(sub="0" * 64)):
            self.assertEqual(status(token), 403)
        connection = client.connect()
        connection.connect()
        events = WebSocket(connection.sock, "/1.0/events", f"Authorization: {bearer()}\r\n")
        self.api.done("DELETE", f"/1.0/certificates/{fingerprint}")
        with self.assertRaises((EOFError, ConnectionError)):
            while True:
                events.read()

    def test_the_vm_driver_is_listed_only_where_qemu_runs(self):
        member = self.cluster[1]
        drivers = lambda: member.unix().get("/1.0").metadata["environment"]["driver"]
        self.assertEqual(drivers(), "lxc | qemu")
        member.run("mount", "--bind", "/dev/null", "/usr/bin/qemu-system-x86_64")
        self.addCleanup(member.run, "umount", "/usr/bin/qemu-system-x86_64")
        member.kill()
        self.cluster.restart(member)
        self.assertEqual(drivers(), "lxc")


if __name__ == "__main__":
    unittest.main()
