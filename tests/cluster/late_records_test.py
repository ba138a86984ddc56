"""Tests records that a paused member submits after its instance has failed over."""
import glob
import os
import signal
import unittest

from disasters import DEADLINE_S, PROTECTED, DisasterTest
from loopback import wait_for


class LateRecords(DisasterTest):
    def test_backup_that_ends_after_a_failover_is_refused(self):
        servers = self.start(3, {"cluster.healing_threshold": "10"})
        paused = servers[2]
        paused.kill(signal.SIGTERM)
        paused.start(env={"MUSTER_TEST_STOP": "backup.before_record"}).wait_ready()
        self.cluster.leader()
        self.launch("db", paused, PROTECTED)
        self.sync("db")
        wait_for(lambda: "volatile.healing.guarded" in self.shown("db")["config"], DEADLINE_S, 0.3)
        operation = self.api.ask("POST", "/1.0/instances/db/backups", {"name": "late"}).json["operation"]
        wait_for(lambda: self.shown("db").get("location", paused.name) != paused.name, DEADLINE_S, 0.3)
        self.wait_running("db")
        files = f"{paused.dir}/backups/instances/*/*"
        self.assertEqual(len(glob.glob(files)), 1)

        os.kill(paused.pid, signal.SIGCONT)
        ended = paused.unix(DEADLINE_S).get(f"{operation.partition('?')[0]}/wait?timeout={DEADLINE_S - 10}")
        self.assertIn("was moved to another member meanwhile", ended.json.get("error") or ended.metadata["err"])
        self.assertEqual((self.api.get("/1.0/instances/db/backups").metadata, glob.glob(files)), ([], []))

        self.api.done("POST", "/1.0/instances/db/backups", {"name": "late"})
        self.assertEqual(self.api.get("/1.0/instances/db/backups/late/export").status, 200)


if __name__ == "__main__":
    unittest.main()
