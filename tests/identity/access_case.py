"""What the tests of roles and of single sign-on share."""
import json
import unittest

from clients import web_socket
from loopback import Cluster, upload_image, wait_for

GRANTS = "/1.0/access/grants"
SECRET = "canary-7f3a"


class AccessTest(unittest.TestCase):
    """Two members, and the projects `shop` and `other`. Each project has a running container `web` on the second member."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(2)
        cls.addClassCleanup(cls.cluster.close)
        cls.n1, cls.n2 = cls.cluster.members
        config = {"environment.PASSWORD": SECRET, "user.token": SECRET, "cloud-init.user-data": SECRET, "limits.processes": "500"}
        for project in ("shop", "other"):
            cls.root("POST", "/1.0/projects", {"name": project, "config": {
                "features.networks": "true", "features.networks.zones": "true", "user.token": SECRET}})
            cls.root("PUT", f"/1.0/profiles/default?project={project}", {
                "config": config, "devices": {"root": {"type": "disk", "path": "/", "pool": "default"}}})
            cls.image = upload_image(cls.n1.unix(60), cls.cluster.folder, project=project)
            cls.root("POST", f"/1.0/instances?project={project}&target=n2", {
                "name": "web", "start": True, "config": config, "source": {"type": "image", "alias": "tiny"}})

    @classmethod
    def root(cls, *request):
        return cls.n1.unix(60).done(*request)

    @classmethod
    def muster(cls, *arguments):
        done = cls.n1.muster(*arguments)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    @classmethod
    def grant(cls, subject, role, project="shop"):
        cls.root("POST", GRANTS, {"subject": subject, "role": role, "project": project})

    def history(self, user):
        return [event["metadata"] for event in json.loads(self.muster("history", "--json", "--user", user))]

    def wait_for_actions(self, user, *actions):
        wait_for(lambda: {event["action"] for event in self.history(user)} >= set(actions))

    def check_revocation_ends_streams(self, subject, client, connect, headers=None):
        lines = "".join(f"{name}: {value}\r\n" for name, value in (headers or {}).items())
        for member in self.cluster.members:
            self.grant(subject, "user")
            streams = [web_socket(connect(member), "/1.0/events?project=shop", lines)]
            for path, body in (("exec", {"command": ["cat"], "wait-for-websocket": True, "interactive": True}), ("console", {"force": True})):
                begun = client(member).ask("POST", f"/1.0/instances/web/{path}?project=shop", body, headers)
                self.assertEqual(begun.status, 202, begun)
                streams += [web_socket(connect(member), f"/1.0/operations/{begun.metadata['id']}/websocket?secret={secret}", lines)
                            for _, secret in sorted(begun.metadata["metadata"]["fds"].items())]
            self.grant(subject, "viewer", "other")  # a further role ends nothing
            streams[1].send(b"x", 2)
            self.assertEqual(streams[1].read()[1], b"x")
            self.muster("access", "revoke", subject, "--project", "shop")
            for stream in streams:
                with self.assertRaises((EOFError, ConnectionError)):
                    for _ in range(100):
                        stream.read_any()
