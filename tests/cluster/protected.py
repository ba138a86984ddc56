"""Provides a cluster with failover enabled, on isolated servers, and helpers for failover tests."""
import json
import os
import unittest

from clients import run_in
from hosts import Hosts
from loopback import wait_for

THRESHOLD_S = 4
PROTECTED = {"cluster.replicas": "1", "cluster.replicas.interval": "5s", "cluster.healing": "replica"}


class ProtectedCluster(unittest.TestCase):
    """Base class for failover tests. Requests go to n1, which the tests never take down."""
    count = 3
    threshold_s = THRESHOLD_S

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Hosts(cls.count))
        cls.cluster.wait_voters(3 if cls.count >= 3 else 1)
        cls.api = cls.cluster[0].unix(90)
        cls.configure({"cluster.healing_threshold": str(cls.threshold_s), "cluster.offline_threshold": "10"})

    @classmethod
    def configure(cls, config):
        cls.api.done("PATCH", "/1.0", {"config": config})

    def member(self, name):
        return next(m for m in self.cluster.members if m.name == name)

    def launch(self, name, target, config=None, project="default", image="tiny", **more):
        self.api.done("POST", f"/1.0/instances?target={target}&project={project}", {
            "name": name, "start": True, "source": {"type": "image", "alias": image}, "config": config or {}, **more})

    def act(self, name, action, **more):
        self.api.done("PUT", f"/1.0/instances/{name}/state", {"action": action, **more})

    def remove(self, name):
        if self.where(name)[1] != "Stopped":
            self.act(name, "stop", force=True)
        self.api.done("DELETE", f"/1.0/instances/{name}")

    def shown(self, name, project="default"):
        return self.api.get(f"/1.0/instances/{name}?project={project}").metadata

    def where(self, name, project="default"):
        found = self.shown(name, project)
        return found["location"], found["status"]

    def shell(self, name, script):
        code, said = run_in(self.api, name, "sh", "-c", script)
        self.assertEqual(code, 0, said)
        return said.strip()

    def muster(self, *arguments, code=0):
        done = self.cluster[0].muster(*arguments, timeout=130)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def verdict(self, name, project="default"):
        return json.loads(self.muster("replica", "list", name, "--project", project, "--json"))["instances"][0]

    def wait_protected(self, name, project="default"):
        def possible():
            found = self.verdict(name, project)
            return found["possible"] and found
        return wait_for(possible, 60, 0.3)

    def wait_runs_elsewhere(self, name, lost, project="default"):
        def elsewhere():
            location, status = self.where(name, project)
            return location != lost and status == "Running" and location
        return wait_for(elsewhere, 60, 0.2)

    def member_status(self, name):
        return self.api.get(f"/1.0/cluster/members/{name}").metadata["status"]

    def warnings(self, kind):
        found = self.api.get("/1.0/warnings?recursion=1&all-projects=true").metadata
        return {os.path.basename(w["entity_url"]).split("?")[0]: w["last_message"]
                for w in found if w["type"] == kind and w["status"] != "resolved"}

    def error_of(self, method, path, body=None):
        """Returns the error of the request or of its operation, or "" for a success."""
        answer = self.api.ask(method, path, body)
        if answer.status == 202:
            answer = self.api.get(answer.json["operation"].split("?")[0] + "/wait?timeout=80")
        return answer.json.get("error", "")

    def change_member(self, name, action, mode=""):
        return self.error_of("POST", f"/1.0/cluster/members/{name}/state", {"action": action, "mode": mode})

    def power_off(self, name):
        self.member(name).power_off()

    def power_on(self, name):
        self.cluster.restart(self.member(name))

    def wait_offline(self, name):
        def is_reported():
            found = self.api.get("/1.0/warnings?recursion=1").metadata
            return any(w["type"] == "Offline cluster member" and w["location"] == name and w["status"] != "resolved" for w in found)
        wait_for(is_reported, 40, 0.2)
