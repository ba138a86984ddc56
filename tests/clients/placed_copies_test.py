"""Tests with the stock client where copies and new instances are placed, and what the placement scriptlet sees."""
import concurrent.futures
import os
import re
import unittest

from incus_test import Incus
from loopback import ROOT
from on_three import WithImage

SCRIPTLET = "instances.placement.scriptlet"
HEAD = "def instance_placement(request, candidate_members):\n"
STRICT = ("user.placement.group=web", "user.placement.rigor=strict")


class WithClient(WithImage):
    def setUp(self):
        self.incus = Incus(self.cluster.folder, self.cluster[0].dir)
        self.api = self.cluster[0].unix(60)
        self.addCleanup(self.reset)

    def reset(self):
        self.api.done("PATCH", "/1.0", {"config": {SCRIPTLET: "", "instances.placement.tie_break": ""}})
        for name in ("n1", "n2", "n3"):
            self.api.done("PATCH", f"/1.0/cluster/members/{name}", {"config": {"scheduler.instance": "all"}})
        for found in self.api.get("/1.0/instances?recursion=1&all-projects=true").metadata:
            self.incus("delete", "--force", found["name"], "--project", found["project"])

    def shown(self, name, project="default"):
        return self.cluster[0].unix().get(f"/1.0/instances/{name}?project={project}").metadata  # also called by threads

    def copy(self, name, *options, source="golden", project="default"):
        self.incus("copy", source, name, *options)
        return self.shown(name, project)["location"]

    def refusal(self, *arguments):
        done = self.incus.run(*arguments)
        self.assertNotEqual(done.returncode, 0, arguments)
        return done.stderr

    def set_scriptlet(self, body):
        self.incus("config", "set", f"{SCRIPTLET}=-", given=HEAD + body)


class Copies(WithClient):
    def setUp(self):
        super().setUp()
        self.incus("init", "tiny", "golden", "--target", "n3")

    def test_copies_go_to_the_member_with_the_fewest_instances_with_their_files_and_snapshots(self):
        self.incus("start", "golden")
        self.incus("exec", "golden", "--", "sh", "-c", "echo old > /data")
        self.incus("snapshot", "create", "golden", "first")
        self.incus("exec", "golden", "--", "sh", "-c", "echo new > /data")
        explained = self.api.ask("POST", "/1.0/instances?explain=1", {"name": "c1", "source": {"type": "copy", "source": "golden"}})
        self.assertEqual((explained.metadata["location"], self.api.get("/1.0/instances/c1").status), ("n1", 404))
        self.assertEqual((self.copy("c1"), self.copy("c2", source="golden/first")), ("n1", "n2"))
        self.assertIn("n2: fewest instances", self.shown("c2")["config"]["volatile.placement"])
        self.assertEqual([self.incus("file", "pull", f"{name}/data", "-") for name in ("c1", "c2")], ["new\n", "old\n"])
        self.assertEqual([s["name"] for s in self.incus.json("snapshot", "list", "c1")], ["first"])
        self.assertEqual(self.copy("c2", "--refresh"), "n2")
        self.assertEqual(self.incus("file", "pull", "c2/data", "-"), "new\n")

    def test_copy_stays_on_a_manual_member_only_if_no_other_member_accepts_it(self):
        for name in ("n1", "n3"):
            self.incus("cluster", "set", name, "scheduler.instance=manual")
        self.assertEqual((self.copy("c1"), self.copy("c2")), ("n2", "n2"))
        self.incus("cluster", "set", "n2", "scheduler.instance=manual")
        self.assertEqual(self.copy("c3"), "n3")
        self.set_scriptlet("  fail([m.server_name for m in candidate_members])")
        self.assertIn('fail: ["n3"]', self.refusal("copy", "golden", "c4"))

    def test_simultaneous_copies_obey_a_strict_placement_group(self):
        self.incus("config", "set", "golden", *STRICT)
        with concurrent.futures.ThreadPoolExecutor(2) as pool:
            self.assertEqual(sorted(pool.map(self.copy, ("c1", "c2"))), ["n1", "n2"])
        self.assertIn("its placement group forbids it", self.refusal("copy", "golden", "c3"))

    def test_scriptlet_places_and_refuses_copies(self):
        self.set_scriptlet('  if request.name == "foo" or request.source.source != "golden":\n    fail("Invalid name")\n  set_target("n2")')
        self.assertEqual(self.copy("c1"), "n2")
        self.assertIn("Invalid name", self.refusal("copy", "golden", "foo"))

    def test_copy_that_writes_to_a_volume_stays_although_another_member_has_a_volume_of_that_name(self):
        for member in ("n1", "n3"):
            self.incus("storage", "volume", "create", "default", "data", "--target", member)
        self.incus("storage", "volume", "attach", "default", "data", "golden", "/data")
        self.assertEqual(self.copy("c1"), "n3")

    def test_dependent_volume_moves_with_the_copy(self):
        self.incus("storage", "volume", "create", "default", "own", "--target", "n3")
        self.incus("config", "device", "add", "golden", "own", "disk", "pool=default", "source=own", "path=/own", "dependent=true")
        self.assertEqual(self.copy("c1", "--device", "own,source=copied"), "n1")
        self.assertEqual([v["location"] for v in self.incus.json("storage", "volume", "list", "default") if v["name"] == "copied"], ["n1"])

    def test_cluster_groups_bind_copies_and_moves_into_a_project(self):
        self.incus("cluster", "group", "create", "gpu")
        self.incus("cluster", "group", "add", "n2", "gpu")
        self.incus("project", "create", "bound", "-c", "features.profiles=false", "-c", "features.images=false", "-c", "restricted=true",
                   "-c", "restricted.cluster.groups=gpu")
        self.assertEqual(self.copy("c1", "--target", "@gpu"), "n2")
        self.assertEqual(self.shown("c1")["config"]["volatile.cluster.group"], "gpu")
        self.assertEqual(self.copy("c2", "--target-project", "bound", project="bound"), "n2")
        self.incus("cluster", "set", "n2", "scheduler.instance=manual")
        for options in (("--target", "@gpu"), ("--target-project", "bound")):
            self.assertIn("no member can take the instance", self.refusal("copy", "golden", "c3", *options))
        self.incus("cluster", "set", "n2", "scheduler.instance=all")
        self.incus("move", "golden", "golden", "--target-project", "bound")
        self.assertEqual(self.shown("golden", "bound")["location"], "n2")

    def test_import_stays_on_the_member_that_receives_it(self):
        backup = os.path.join(self.cluster.folder, "golden.tar.gz")
        self.incus("export", "golden", backup)
        Incus(self.cluster.folder, self.cluster[2].dir)("import", backup, "imported")
        self.assertEqual(self.shown("imported")["location"], "n3")


class NewInstances(WithClient):
    def test_ties_go_to_the_first_member_unless_the_key_chooses_random(self):
        def chosen_members():
            request = {"name": "c", "source": {"type": "image", "alias": "tiny"}}
            return {self.cluster[n % 3].unix().ask("POST", "/1.0/instances?explain=1", request).metadata["location"] for n in range(60)}
        self.assertEqual(chosen_members(), {"n1"})
        self.assertIn("tie_break", self.refusal("config", "set", "instances.placement.tie_break=dice"))
        self.incus("config", "set", "instances.placement.tie_break=random")
        self.incus("init", "tiny", "first", "--target", "n2")
        self.assertEqual(chosen_members(), {"n1", "n3"})

    def test_scriptlet_sees_the_fields_of_the_request(self):
        self.set_scriptlet("  r = request\n  fail(r.instance_type, r.type, r.name, r.project, r.reason, r.ephemeral, r.profiles, r.config['limits.cpu'],"
                           " r.devices['root']['path'], r.source.type, r.architecture != '', r.disk_only, r.source.refresh_exclude_older,"
                           " type(get_cluster_member_resources('n2').serial.total))")
        self.assertIn('fail: c1-m1 container c default new True ["default"] 1 / image True False False int',
                      self.refusal("init", "tiny", "c", "-t", "c1-m1", "--ephemeral"))

    def test_scriptlet_of_the_manual_places_and_refuses_instances(self):
        with open(os.path.join(ROOT, "docs/how-to/placement.md"), encoding="utf-8") as page:
            example = re.search(r"```python\n(.*?)```", page.read(), re.DOTALL)[1]
        self.incus("config", "set", f"{SCRIPTLET}=-", given=example)
        self.assertIn("Set limits.memory on unlimited", self.refusal("init", "tiny", "unlimited"))
        self.incus("init", "tiny", "limited", "-c", "limits.memory=1GiB")
        self.assertIn(f"Placing limited on {self.shown('limited')['location']}", self.cluster[0].log_text())


if __name__ == "__main__":
    unittest.main()
