"""Tests a member that has kept its disks, while the only voter runs from an older copy."""
import signal
import time
import unittest

from disasters import CLEANUP_S, DEADLINE_S, REPLICATED, DisasterTest
from loopback import wait_for


class OlderVoter(DisasterTest):
    def setUp(self):
        self.voter, self.stand_by = self.start(2)

    def copy_voter(self):
        return self.copy_disks(self.voter, self.voter.dir, self.disk_of(self.voter))

    def write_records(self, prefix, count):
        for number in range(count):
            self.api.done("POST", "/1.0/profiles", {"name": f"{prefix}-{number}"})

    def wait_for_exclusion(self):
        self.assertEqual(self.wait_problem("records_set_back")["member"], "n2")
        self.assertIn("muster recover", self.stand_by.unix().get("/1.0/profiles").json["error"])

    def test_stand_by_keeps_its_later_files_although_the_voter_has_overtaken_its_log(self):
        put_back = self.copy_voter()
        self.launch("mine", self.stand_by, volume="logs")
        self.launch("web", self.voter, REPLICATED)
        self.sync("web")
        self.stand_by.power_off()
        put_back()
        self.voter.power_on()
        self.write_records("later", 100)
        self.stand_by.power_on()
        self.wait_for_exclusion()
        time.sleep(CLEANUP_S)
        self.rejoin(self.stand_by)
        self.recover_files(self.stand_by)
        self.muster("replica", "promote", "web")
        self.assertEqual({disk: self.text_of(disk) for disk in self.texts}, self.texts)
        self.wait_no_problem("records_set_back")

    def test_instance_that_had_moved_runs_once_and_the_later_records_can_be_recovered(self):
        older = self.launch("db", self.voter)
        put_back = self.copy_voter()
        self.act("db", "stop")
        self.api.done("POST", "/1.0/instances/db?target=n2", {"migration": True})
        self.act("db", "start")
        later = self.write("db")
        self.write_records("lost", 30)
        put_back()
        self.voter.power_on()
        self.wait_for_exclusion()
        wait_for(lambda: self.running_texts() == [older], DEADLINE_S, 0.5)
        self.voter.power_off()
        self.stand_by.kill(signal.SIGTERM)
        self.asked = self.stand_by
        self.muster("recover", "--yes")
        self.stand_by.start().wait_ready()
        self.rejoin(self.voter)
        self.wait_running("db")
        self.assertEqual((self.running_texts(), self.api.get("/1.0/profiles/lost-29").status), ([later], 200))

    def test_excluded_member_stops_only_the_instance_that_runs_elsewhere_under_another_id(self):
        older = self.launch("db", self.voter)
        put_back = self.copy_voter()
        mine = self.launch("mine", self.stand_by)
        self.act("db", "stop")
        self.api.done("POST", "/1.0/instances/db?target=n2", {"migration": True})
        self.incus("delete", "db")
        wait_for(lambda: self.asked.muster("undelete", "db").returncode == 0, DEADLINE_S, 0.5)
        self.act("db", "start")
        self.write("db")
        self.stand_by.kill()
        put_back()
        self.voter.power_on()
        other = self.launch("other", self.voter)  # gets the id of "mine"
        self.stand_by.start().wait_ready()
        wait_for(lambda: sorted(self.running_texts()) == [older, mine, other], DEADLINE_S, 0.5)

    def test_voter_that_has_run_since_the_copy_stops_the_instance_that_had_moved(self):
        self.launch("db", self.voter)
        put_back = self.copy_voter()
        self.voter.power_off()
        self.voter.power_on()
        self.wait_running("db")
        self.act("db", "stop")
        self.api.done("POST", "/1.0/instances/db?target=n2", {"migration": True})
        self.act("db", "start")
        later = self.write("db")
        self.wait_until_idle(self.stand_by)
        self.stand_by.kill()
        put_back()
        self.voter.power_on()
        self.wait_running("db")
        self.stand_by.start().wait_ready()
        wait_for(lambda: self.running_texts() == [later], DEADLINE_S, 0.5)
        self.assertIn("muster recover", self.voter.unix().get("/1.0/profiles").json["error"])


if __name__ == "__main__":
    unittest.main()
