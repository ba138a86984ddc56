"""Scriptlets choose members: set and refused, run for creations, tried without one."""
import concurrent.futures
import os
import signal
import subprocess
import time
import unittest

from loopback import BIN, Member, WebSocket, upload_image, wait_for
from on_three import OnThree

KEY = "instances.placement.scriptlet"
HEAD = "def instance_placement(request, candidate_members):\n"
ATTACKS = {
    "loop": HEAD + "  for i in range(1 << 30):\n    for j in range(1 << 30):\n      pass\n",
    "memory": HEAD + "  x = list(range(1 << 28))\n",
    "printing": HEAD + "  x = []\n  for i in range(150000):\n    x = [x]\n  log_info(x)\n",
    "depth": "x = " + "(" * 20000 + "1" + ")" * 20000 + "\n",
}


class Scriptlets(OnThree):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.client(0).done("PATCH", "/1.0", {"config": {"cluster.images_minimal_replica": "-1"}})
        upload_image(cls.client(0), cls.cluster.folder)

    def tearDown(self):
        self.client(0).done("PATCH", "/1.0", {"config": {KEY: ""}})

    @classmethod
    def client(cls, at):
        return cls.cluster[at].unix(60)

    def set(self, source, at=0):
        return self.client(at).ask("PATCH", "/1.0", {"config": {KEY: source}})

    def create(self, name, at=0, target="", **more):
        return self.client(at).ask("POST", "/1.0/instances" + (target and f"?target={target}"),
                                   {"name": name, "source": {"type": "image", "alias": "tiny"}, **more})

    def place(self, name, at=0, target="", **more):
        """Creates it, tells where it is, removes it."""
        answer = self.create(name, at, target, **more)
        self.assertEqual(answer.status, 202, answer)
        client = self.client(at)
        self.assertEqual(client.get(answer.json["operation"] + "/wait?timeout=60").metadata["status"], "Success")
        place = client.get(f"/1.0/instances/{name}").metadata["location"]
        client.done("DELETE", f"/1.0/instances/{name}")
        return place

    def attempt(self, source, at=0, *arguments):
        path = os.path.join(self.cluster.folder, f"tried.{time.monotonic_ns()}.star")
        with open(path, "w") as f:
            f.write(source)
        return self.cluster[at].muster("scriptlet", "try", path, *arguments)

    def test_a_bad_one_is_refused_and_the_old_one_stays(self):
        good = "# Größe: 今\r\n\t\n" + HEAD + "  set_target('n2')  # ß\n\n"
        self.assertEqual(self.set(good).status, 200)
        for bad, why in ((HEAD + "  foo()\n", "instance_placement:2:3: undefined: foo"), ("x = 1", "is required but has not been found"),
                         ("# " + "x" * 70000, "too long"), (ATTACKS["loop"].replace(HEAD + "  ", "x = [i for i in range(1 << 30)]\n" + HEAD + "  "), "cancelled"),
                         (ATTACKS["depth"], "nested too deeply")):
            answer = self.set(bad, at=1)
            self.assertEqual(answer.status, 400, answer)
            self.assertIn(KEY, answer.json["error"])
            self.assertIn(why, answer.json["error"])
            wait_for(lambda: self.client(2).get("/1.0").metadata["config"][KEY] == good)
        whole = self.client(0).get("/1.0").metadata["config"]
        self.assertEqual(self.client(0).ask("PUT", "/1.0", {"config": {**whole, "user.x": "1"}}).status, 200)
        self.assertEqual(self.client(0).get("/1.0").metadata["config"][KEY], good)
        self.assertEqual(self.place("c1"), "n2")

    def test_it_decides_whoever_is_asked(self):
        self.set(HEAD + """
  if request.reason != "new" or request.project != "default" or request.source.alias != "tiny":
    return "wrong request"
  if request.config["limits.memory"] != "512MiB" or get_instance_resources().memory_size != 536870912:
    return "wrong size"
  set_target(sorted([m.server_name for m in candidate_members])[-1])
""")
        for at in range(3):
            self.assertEqual(self.place(f"c{at}", at, config={"limits.memory": "512MiB"}), "n3")
        self.assertEqual(self.place("c4", 1, target="n1", config={"limits.memory": "512MiB"}), "n1")
        refused = self.create("c5")
        self.assertEqual(refused.status, 500)
        self.assertIn('Failed instance placement scriptlet: Failed to run: key "limits.memory" not in dict', refused.json["error"])
        for lines, why in (("fail('Größe')", "Failed to run: fail: Größe"), ("set_target('foo')", "Failed to run: Invalid member name: foo"),
                           ("return 'text'", 'Failed with unexpected return value: "text"')):
            self.set(HEAD + "  " + lines)
            for target in ("", "n2"):
                refused = self.create("c6", 2, target)
                self.assertEqual((refused.status, refused.json["error"]), (500, "Failed instance placement scriptlet: " + why))
        self.assertEqual(self.client(0).get("/1.0/instances").metadata, [])

    def test_it_may_leave_the_choice(self):
        self.set(HEAD + "  pass")
        self.assertEqual(self.place("c1"), "n1")

    def test_it_sees_the_cluster(self):
        self.client(0).done("POST", "/1.0/instances?target=n2", {"name": "web-1", "source": {"type": "image", "alias": "tiny"},
                                                                "config": {"user.group": "web"}})
        try:
            tried = self.attempt(HEAD + """
  log_info([i.name for i in get_instances(request.project, "n2")], get_instances("", "n1"), get_instances("none"))
  get_instances("n2", request.project)
  log_info(get_instances_count(location="n2"), get_instances_count("default", "n2", True), get_instances_count())
  log_info(get_instances(location="", project=request.project)[0].expanded_config["user.group"])
  log_info([m.server_name for m in get_cluster_members()], get_cluster_members(group="none"), get_project("default").name)
  for m in candidate_members:
    state = get_cluster_member_state(m.server_name)
    if state.sysinfo.total_ram < 1 << 20 or len(state.sysinfo.load_averages) != 3:
      fail("no state")
    if state.storage_pools["default"].space.total < 1 << 20:
      fail("no pool")
    if get_cluster_member_resources(m.server_name).memory.total < 1 << 20:
      fail("no resources")
  taken = {i.location: True for i in get_instances(project=request.project)}
  free = [m for m in candidate_members if m.server_name not in taken]
  set_target(max(free, key=lambda m: m.server_name).server_name)
""", 2)
            self.assertEqual((tried.returncode, tried.stderr), (0, ""), tried.stdout)
            self.assertEqual(tried.stdout.splitlines(), ['info     ["web-1"][][]', 'warning  "n2" is a member, not a project: the project comes first', "info     111", "info     web",
                                                         'info     ["n1", "n2", "n3"][]default', "sets n3"])
        finally:
            self.client(0).done("DELETE", "/1.0/instances/web-1")

    def test_server_without_an_address_reports_its_own_resources(self) -> None:
        solo = Member(self.cluster.folder, "solo")
        solo.spawn(os.path.join(BIN, "musterd"), "--data-dir", solo.dir, "--name", "solo").wait_ready()
        self.addCleanup(solo.kill, signal.SIGTERM)
        path = os.path.join(self.cluster.folder, "solo.star")
        with open(path, "w") as f:
            f.write(HEAD + '  log_info(get_cluster_member_resources("solo").memory.total > 1 << 20)\n')
        tried = solo.muster("scriptlet", "try", path)
        self.assertEqual((tried.stderr, tried.stdout.splitlines()[:1]), ("", ["info     True"]))

    def test_it_is_tried_on_all_that_is_there(self) -> None:
        for name, place in (("a1", "n1"), ("a2", "n2"), ("a3", "n2")):
            self.client(0).done("POST", f"/1.0/instances?target={place}", {"name": name, "source": {"type": "image", "alias": "tiny"}})
            self.addCleanup(self.client(0).done, "DELETE", f"/1.0/instances/{name}")
        tried = self.attempt(HEAD + """
  if request.name == "a3":
    fail("it stays")
  if request.name == "a2":
    set_target("n3")
""", 2, "--all")
        self.assertEqual(sorted(tried.stdout.splitlines()), [
            "default/a1  n1 -> n3", "default/a2  n2 -> n3", "default/a3  n2 -> refused: Failed to run: fail: it stays"], tried)

    def test_it_is_tried_without_a_creation(self):
        tried = self.attempt(HEAD + "  log_warn(request.reason, request.config['a'])", 1, "--reason", "evacuation", "-c", "a=b")
        self.assertEqual(tried.stdout, "warning  evacuationb\nsets no member; n1 would be taken\n")
        tried = self.attempt(HEAD + "\n  fail('x')")
        self.assertEqual((tried.returncode, tried.stderr), (1, "muster: Failed to run: fail: x\n"))
        self.assertIn("(line 3 in instance_placement)", tried.stdout)
        self.assertNotIn(KEY, self.client(0).get("/1.0").metadata["config"])

    def test_what_it_logs_is_heard(self):
        self.set(HEAD + "  log_warn('ä ', 1)")
        events = WebSocket.unix(self.cluster[1].socket, "/1.0/events?type=logging")
        self.place("c1", 1)
        wanted = b'"message":"Instance placement scriptlet: \xc3\xa4 1","level":"warning"'
        while wanted not in events.read()[1]:
            pass
        events.close()
        self.assertIn("Instance placement scriptlet: ä 1", self.cluster[1].log_text())

    def assert_confined(self, pid):
        with open(f"/proc/{pid}/status") as f:
            status = f.read()
        self.assertIn("NoNewPrivs:\t1", status)
        self.assertRegex(status, r"CapEff:\t0{16}")
        with open(f"/proc/{pid}/limits") as f:
            limits = f.read()
        self.assertRegex(limits, r"Max open files +0 +0 ")
        self.assertRegex(limits, r"Max data size +268435456 +268435456 ")

    def test_a_helper_that_was_killed_is_replaced(self):
        self.set(HEAD + "  set_target('n2')")
        for _ in range(3):
            self.assertEqual(self.place("c1", 2), "n2")
            found = subprocess.run(["pgrep", "-P", str(self.cluster[2].process.pid), "-x", "muster-scriptle"], capture_output=True, text=True)
            self.assertTrue(found.stdout)
            self.assert_confined(found.stdout.split()[0])
            for pid in found.stdout.split():
                os.kill(int(pid), signal.SIGKILL)

    def test_creations_go_on_beside_attacks(self):
        self.set(HEAD + "  set_target('n%d' % (int(request.name[1:]) % 3 + 1))")
        count = 60
        with concurrent.futures.ThreadPoolExecutor(9) as pool:
            attacks = [pool.submit(self.attempt, source) for source in ATTACKS.values() for _ in range(3)]
            began = time.monotonic()
            answers = list(pool.map(lambda n: self.create(f"c{n}", n % 3), range(count)))
            took = time.monotonic() - began
            for attack in attacks:
                self.assertEqual(attack.result().returncode, 1)
                self.assertRegex(attack.result().stderr, "limit|steps|memory")
        self.assertEqual({a.status for a in answers}, {202})
        print(f"{count / took:.0f} creations/s were taken beside attacks", flush=True)
        client = self.client(0)
        wait_for(lambda: not client.get("/1.0/operations").metadata, 60)
        rows = client.get("/1.0/instances?recursion=1").metadata
        self.assertEqual({i["name"]: i["location"] for i in rows}, {f"c{n}": f"n{n % 3 + 1}" for n in range(count)})
        with concurrent.futures.ThreadPoolExecutor(6) as pool:
            list(pool.map(lambda i: self.client(0).done("DELETE", f"/1.0/instances/{i['name']}"), rows))


if __name__ == "__main__":
    unittest.main()
