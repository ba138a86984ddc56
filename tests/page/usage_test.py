"""Tests the usage history of real containers, and the other requests behind the web UI."""
import subprocess
import unittest

from clients import run_in
from hosts import Hosts
from loopback import wait_for


class Usage(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Hosts(2))
        cls.tenant = staticmethod(cls.cluster.tenant("red"))
        cls.cluster.create("own", cls.cluster[0], {}, "red")
        cls.cluster.create("other", cls.cluster[0], {})

    def get(self, path):
        return self.cluster.api.done("GET", "/1.0/" + path)

    def test_history_follows_an_instance_and_survives_a_restart_without_a_quorum(self):
        api, (n1, n2) = self.cluster.api, self.cluster.members
        web = self.cluster.create("web", n2, {})
        web.change_state("start")
        self.assertEqual(run_in(api, "web", "sh", "-c", "mount -t tmpfs none /mnt && head -c 33554432 /dev/zero >/mnt/held")[0], 0)
        wait_for(lambda: max(self.get("instances/web/usage")["memory"], default=0) >= 32 << 20, 100, 1)
        wait_for(lambda: [i["name"] for i in self.get("cluster/members/n2/usage")["instances"]] == ["web"])
        web.change_state("stop")
        api.done("POST", "/1.0/instances/web?target=n1", {"migration": True})
        api.done("POST", "/1.0/instances/web", {"name": "renamed"})
        self.cluster.create("web", n2, {})
        self.assertEqual(self.get("instances/web/usage")["time"], [])
        n1.kill()
        self.addCleanup(self.cluster.restart, n1)
        n2.kill()
        n2.start()
        wait_for(lambda: subprocess.run(n2.muster_command("log-level"), capture_output=True, check=False).returncode == 0)
        for period, step in (("hour", 30), ("day", 300), ("week", 1800)):
            usage = wait_for(lambda period=period: n2.unix().get(f"/1.0/instances/renamed/usage?period={period}&consistency=stale").metadata)
            self.assertEqual((usage["step"], usage["memory"][0] >> 25, list(usage["problems"])), (step, 1, ["n1"]))

    def test_a_tenant_sees_only_its_own_summaries_and_events(self):
        tenant = self.tenant()
        self.assertEqual([i["name"] for i in tenant.done("GET", "/1.0/instances?recursion=1&summary=true&all-projects=true")], ["own"])
        self.assertEqual({event["project"] for event in tenant.done("GET", "/1.0/timeline")["events"]}, {"red"})
        self.assertEqual(tenant.done("GET", "/1.0/timeline?project=default")["events"], [])

    def test_a_pool_is_used_by_instances_that_get_their_disk_from_a_profile(self):
        self.assertIn("/1.0/instances/other", self.get("storage-pools/default")["used_by"])
        self.assertEqual(self.tenant().done("GET", "/1.0/storage-pools/default")["used_by"],
                         ["/1.0/instances/own?project=red", "/1.0/profiles/default?project=red"])

    def test_bad_parameters_are_refused(self):
        for path in ("cluster/usage?period=year", "timeline?limit=0", "timeline?limit=1001", "timeline?before=-1"):
            self.assertEqual(self.cluster.api.get("/1.0/" + path).status, 400, path)


if __name__ == "__main__":
    unittest.main()
