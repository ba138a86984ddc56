"""Tests that the packet log of an ACL follows the ACL through rename, deletion and upgrade."""
import os
import pathlib
import re
import unittest

from hosts_case import HostsTest
from loopback import wait_for

ACLS = "/1.0/network-acls"
LOGGED = [{"action": "allow", "state": "logged", "protocol": "tcp", "destination_port": "80"}]


class AclLogs(HostsTest):
    def setUp(self):
        self.directory = pathlib.Path(self.n1.dir, "network-logs")
        self.directory.mkdir(exist_ok=True)
        self.addCleanup(lambda: [file.unlink(missing_ok=True) for file in self.directory.iterdir()])

    def log(self, name):
        answer = self.api.get(f"{ACLS}/{name}/log")
        self.assertEqual(answer.status, 200)
        return answer.body

    def files(self):
        return set(os.listdir(self.directory))

    def write_older_log(self, name, text, times=None):
        temporary = self.directory / "temporary"
        temporary.write_text(text, encoding="ascii")
        os.utime(temporary, times)
        temporary.rename(self.directory / name)

    def test_log_follows_a_rename_and_is_deleted_with_its_acl(self):
        self.create(ACLS, {"name": "web", "ingress": LOGGED})
        self.delete_later(f"{ACLS}/renamed")
        self.overlay()
        server = self.launch("a", self.n1, "lan", {"security.acls": "web", "security.acls.default.ingress.logged": "true"}, [80])
        client = self.launch("b", self.n1, "lan")
        lines = wait_for(lambda: client.reaches(server.address, 80) and self.log("web"), 30)
        wait_for(lambda: not client.reaches(server.address, 81) and "1.-" in self.files(), 30)
        server.set_nic({"security.acls": ""})

        self.api.done("POST", f"{ACLS}/web", {"name": "renamed"})
        self.api.done("POST", ACLS, {"name": "web"})
        self.assertIn(lines, self.log("renamed"))
        self.assertEqual(self.log("web"), b"")

        self.api.done("DELETE", f"{ACLS}/renamed")
        self.eventually(self.files, {"1.-"})
        self.api.done("DELETE", f"{ACLS}/web")
        self.eventually(self.files, set())

    def test_lines_that_cannot_be_written_are_counted(self):
        self.create(ACLS, {"name": "web", "ingress": LOGGED})
        self.overlay()
        server = self.launch("a", self.n1, "lan", {"security.acls": "web"}, [80])
        client = self.launch("b", self.n1, "lan")
        self.eventually(lambda: bool(client.reaches(server.address, 80) and self.files()), True)
        [file] = self.directory.iterdir()
        full = self.directory / "full"
        full.symlink_to("/dev/full")
        full.rename(file)
        self.eventually(lambda: bool(client.reaches(server.address, 80)) and "Failed to write the packet log" in self.n1.log_text(), True)
        file.unlink()
        self.eventually(lambda: bool(client.reaches(server.address, 80) and re.search(r"has lost \d+ lines", self.n1.log_text())), True)

    def test_logs_of_older_releases_are_migrated_and_other_files_stay(self):
        for name in ("before", "recreated"):
            self.acl(name)
        others = {"1.recreated", "1.unknown", "1.999999.gz", "notes"}
        for name in others:
            self.write_older_log(name, "unrelated\n", (1, 1))
        self.write_older_log("1.before.before", "1\n")
        self.write_older_log("1.before", "2\n")
        self.eventually(lambda: self.log("before"), b"1\n2\n")
        self.write_older_log("1.before", "3\n")  # the kernel keeps the older release's rules until they are replaced
        self.eventually(lambda: self.log("before"), b"1\n2\n3\n")
        self.assertEqual(self.log("recreated"), b"")
        self.api.done("DELETE", f"{ACLS}/before")
        self.eventually(self.files, others)
        self.api.done("DELETE", f"{ACLS}/recreated")
        self.eventually(self.files, {"1.999999.gz", "notes"})


if __name__ == "__main__":
    unittest.main()
