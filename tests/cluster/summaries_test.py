"""Checks the coverage that the overview and `muster status` state for backups, replicas, protection and disks."""
import os
import subprocess
import unittest

from loopback import Cluster, upload_image, wait_for


class Summaries(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(3))
        cls.cluster.wait_voters(3)
        cls.api = cls.cluster[0].unix(60)
        upload_image(cls.api, cls.cluster.folder)
        for name, config in (("web", {"cluster.replicas": "1"}), ("db", {}), ("mail", {})):
            cls.api.done("POST", "/1.0/instances?target=n1", {"name": name, "config": config, "start": name != "mail",
                                                              "source": {"type": "image", "alias": "tiny"}})

    def overview(self):
        return self.api.done("GET", "/1.0/cluster/overview?summary=true")

    def screen(self):
        return self.cluster[0].muster("status").stdout

    def muster(self, *words):
        done = self.cluster[0].muster(*words, timeout=120)
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_only_saved_instances_count_as_backed_up(self):
        directory = os.path.join(self.cluster.folder, "nas")
        os.mkdir(directory)
        self.muster("vault", "create", "nas", "--to", directory, "web", "--every", "never", "--yes")
        self.assertIn("0 of 3 instances backed up", self.screen())
        self.muster("vault", "run", "nas")
        self.assertRegex(self.screen(), "1 of 3 instances backed up, the oldest at .*; without a backup: default/db, default/mail\n")

    def test_running_instances_without_protection_are_counted(self):
        self.assertIn("2 running instances are not protected", self.screen())

    def test_disk_usage_is_that_of_df(self):
        def agrees():
            percent = subprocess.check_output(["df", "--output=pcent", self.cluster[0].dir], text=True).split()[-1]
            return f" {percent} of " in self.screen()
        wait_for(agrees, 20, 0.5)

    def test_totals_name_a_member_that_does_not_answer(self):
        wait_for(lambda: self.overview()["replica_summary"]["synced"] == 1, 60, 0.2)
        self.assertIn("replicas 1 of 1 synced", self.screen())
        self.cluster[2].kill()
        self.addCleanup(self.cluster.restart, self.cluster[2])
        wait_for(lambda: "n3 did not answer" in self.screen(), 30, 0.2)


if __name__ == "__main__":
    unittest.main()
