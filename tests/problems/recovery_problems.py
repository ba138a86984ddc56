"""Provokes the problems of disks that were set back, and of servers that were given up."""
import os
import shutil
import signal

from hosts import run
from loopback import wait_for
from views import ProblemTest, covers

VOLUME = "/1.0/storage-pools/default/volumes/custom/logs"


def copy_of(server):
    os.kill(server.pid, signal.SIGSTOP)
    copy = server.copy_data_dir(f"{server.dir}.copy")
    os.kill(server.pid, signal.SIGCONT)
    return copy


def put_back(server, copy, *entries):
    server.power_off()
    for entry in entries:
        shutil.rmtree(f"{server.dir}/{entry}")
        os.rename(f"{copy}/{entry}", f"{server.dir}/{entry}")
    shutil.rmtree(copy)
    server.power_on()


class Rollbacks(ProblemTest):
    @covers("files_set_back", "files_missing")
    def test_pool_is_older_than_the_records(self):
        server, = self.start(1).members
        self.api.done("POST", "/1.0/storage-pools/default/volumes/custom", {"name": "first"})
        self.launch("db")
        copy = copy_of(server)
        self.act("db", "restart")
        self.api.done("POST", "/1.0/storage-pools/default/volumes/custom", {"name": "logs"})
        put_back(server, copy, "containers", "storage-pools/default/custom")
        self.expect_open("files_set_back", "files_missing")
        self.muster("accept-files", "db")
        self.api.done("DELETE", VOLUME)
        self.expect_resolved("files_set_back", "files_missing")

    @covers("rolled_back", "files_unlisted")
    def test_records_are_older_than_the_pool(self):
        server, = self.start(1).members
        self.launch("db")
        self.act("db", "restart")
        copy = copy_of(server)
        self.act("db", "restart")
        self.api.done("POST", "/1.0/storage-pools/default/volumes/custom", {"name": "logs"})
        server.power_off()
        shutil.copy(f"{copy}/applied", server.dir)
        put_back(server, copy, "raft", "state", "begun")
        self.expect_open("rolled_back", "files_unlisted")
        self.acknowledge("rolled_back")
        self.api.done("POST", "/internal/recover/import", {"pools": [{"name": "default"}]})
        self.expect_resolved("rolled_back", "files_unlisted")

    @covers("replica_is_newer")
    def test_files_are_older_than_their_replica(self):
        owner = self.start(3)[2]
        self.launch("db", "n3", {"cluster.replicas": "1"})
        wait_for(lambda: owner.muster("replica", "sync", "db").returncode == 0, 120, 0.5)
        copy = copy_of(owner)
        self.api.done("POST", "/1.0/instances/db/files?path=/new", "text", {"X-Incus-type": "file"})
        wait_for(lambda: owner.muster("replica", "sync", "db").returncode == 0, 120, 0.5)
        put_back(owner, copy, "containers")
        self.expect_open("replica_is_newer")
        self.muster("replica", "promote", "db")
        self.expect_resolved("replica_is_newer")

    @covers("former_member_alive")
    def test_removed_server_makes_contact(self):
        removed = self.start(3)[2]
        self.launch("db", "n3")
        run("ip", "link", "set", removed.link, "nomaster")
        wait_for(lambda: self.api.ask("DELETE", "/1.0/cluster/members/n3?force=1").status == 200, 60, 0.5)
        run("ip", "link", "set", removed.link, "master", "hub")
        self.expect_open("former_member_alive")
        removed.power_off()
        self.expect_resolved("former_member_alive")
