"""Project restrictions hold on every API route: a setting that PUT refuses is refused everywhere, and no response leaks names from other projects."""
import io
import itertools
import json
import os
import re
import tarfile
import unittest
from typing import Any, Callable, Iterator

from clients import make_certificate, trust
from loopback import ROOT, Client, Cluster, upload_image

SECRET = "payroll"
ROOT_DISK = {"root": {"type": "disk", "path": "/", "pool": "default"}}


def readable_paths() -> Iterator[str]:
    """Yields the readable paths below /1.0, as listed in the API reference."""
    with open(os.path.join(ROOT, "docs/reference/api.md"), encoding="utf-8") as f:
        for path in re.findall(r"^\| GET \| `(/1\.0[^`]*)` \|", f.read(), re.M):
            if not path.endswith(("/events", "/websocket", "/wait", "/sftp")):
                yield path


def backup(name: str, own: dict[str, Any], kept: dict[str, Any]) -> bytes:
    """Builds a backup archive as another server could have created it. `own` configures the instance and `kept` its snapshot."""
    made = io.BytesIO()
    index = {"name": name, "config": {"container": {"name": name, "profiles": ["default"], **own},
                                      "snapshots": [{"name": "s0", "profiles": ["default"], **kept}]}}
    with tarfile.open(fileobj=made, mode="w:gz") as t:
        for path in ("backup/index.yaml", "backup/container/rootfs", "backup/snapshots/s0/rootfs"):
            info = tarfile.TarInfo(path)
            data = json.dumps(index).encode() if path.endswith("yaml") else b""
            info.type, info.mode, info.size = tarfile.REGTYPE if data else tarfile.DIRTYPE, 0o755, len(data)
            t.addfile(info, io.BytesIO(data))
    return made.getvalue()


class ProjectRestrictions(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = Cluster(1)
        cls.unix = cls.cluster[0].unix(60)
        cls.image = upload_image(cls.unix, cls.cluster.folder)

    @classmethod
    def tearDownClass(cls) -> None:
        cls.cluster.__exit__(None, None, None)

    @classmethod
    def tenant(cls, project: str, config: dict[str, str]) -> Client:
        cls.unix.done("POST", "/1.0/projects", {"name": project, "config": config})
        pair = make_certificate(cls.cluster.folder, project)
        assert trust(cls.cluster[0], project, pair, restricted=True, projects=[project]).status == 201
        return cls.cluster[0].tls(*pair, timeout=60)

    @classmethod
    def create(cls, client: Client, project: str, name: str, **more: Any) -> None:
        client.done("POST", f"/1.0/instances?project={project}",
                    {"name": name, "source": {"type": "none"}, "devices": ROOT_DISK, **more})

    # Tests of information leaks.

    def create_secret_objects(self) -> None:
        """Creates objects that the tenant must not see, each with SECRET in its name."""
        self.unix.done("POST", "/1.0/projects", {"name": SECRET + "-p"})
        self.unix.done("POST", "/1.0/storage-pools/default/volumes/custom", {"name": "shared"})
        for project in ("default", SECRET + "-p"):
            of = f"?project={project}"
            if project != "default":
                self.unix.done("POST", "/1.0/profiles" + of, {"name": SECRET})
                self.unix.done("POST", "/1.0/storage-pools/default/volumes/custom" + of, {"name": SECRET})
            disk = {"d": {"type": "disk", "path": "/d", "pool": "default", "source": "shared" if project == "default" else SECRET}}
            self.create(self.unix, project, SECRET, devices={**ROOT_DISK, **disk})
            self.unix.done("POST", f"/1.0/instances/{SECRET}/snapshots" + of, {"name": "s0"})

    def own_names(self, client: Client, project: str) -> dict[str, str]:
        """Returns the tenant's values for path parameters, keyed by the preceding path segment or by the parameter's name."""
        prints = [c["fingerprint"] for c in self.unix.get("/1.0/certificates?recursion=1").metadata if c["name"] == project]
        return {"instances": "mine", "snapshot": "s0", "profiles": "default", "projects": project, "storage-pools": "default",
                "pool": "default", "type": "custom", "": "shared", "images": self.image, "aliases": "tiny",
                "members": self.cluster[0].name, "groups": "default", "certificates": prints[0],
                "id": client.get("/1.0/operations?recursion=1").metadata.get("success", [{"id": "none"}])[0]["id"]}

    def test_no_response_leaks_names_from_other_projects(self) -> None:
        self.create_secret_objects()
        keys = self.unix.get("/1.0/metadata/configuration").metadata["configs"]["project"]
        features = sorted({k for group in keys.values() for one in group["keys"] for k in one if k.startswith("features.")})
        self.assertGreater(len(features), 4)
        leaks, answered = [], 0
        for n, off in enumerate([[], features, *([f] for f in features)]):
            project = f"tenant{n}"
            client = self.tenant(project, {f: str(f not in off).lower() for f in features})
            self.create(client, project, "mine")
            names = self.own_names(client, project)
            for path, query in itertools.product(readable_paths(), ("&recursion=2", "&all-projects=true&recursion=1")):
                for name in re.findall(r"(?:([^/]+)/)?\{(\w+)(?:\.\.\.)?\}", path):
                    path = re.sub(r"\{" + name[1] + r"(\.\.\.)?\}", names.get(name[1], names.get(name[0], "none")), path, count=1)
                answer = client.get(f"{path}?project={project}{query}")
                answered += answer.status == 200
                if SECRET.encode() in answer.body:
                    leaks.append((path + query, off))
        self.assertEqual(leaks, [])
        self.assertGreater(answered, 200)

    # Tests of restricted settings.

    def settings(self) -> Iterator[dict[str, Any]]:
        """Yields the settings to try: each known key with a valid value, volatile keys, and devices."""
        keys = self.unix.get("/1.0/metadata/configuration").metadata["configs"]["instance"]
        valid = {"bool": "true", "integer": "1", "string": "1"}
        for one in (k for group in keys.values() for k in group["keys"]):
            for key, about in one.items():
                if not key.startswith(("volatile", "user", "image")):
                    yield {"config": {key.rstrip("*") + ("x" if key.endswith((".", "*")) else ""): valid.get(about["type"], "1")}}
        for key in ("healing.guarded", "evacuate.origin", "cluster.group", "placement", "image.metadata", "image.templates",
                    "image.template.../../../seen", "nothing"):
            yield {"config": {"volatile." + key: "own"}}
        yield {"config": {"linux.sysctl.net.ipv4.ip_forward": "1\n# a line of its own"}}
        for device in ({"type": "nic", "nictype": "bridged", "parent": "outside"},
                       {"type": "nic", "network": "any", "nictype": "bridged", "parent": "outside"},
                       {"type": "disk", "source": "/etc", "path": "/d"}, {"type": "disk", "source": "/srv", "path": "/d", "shift": "true"},
                       {"type": "unix-char", "path": "/dev/kmsg"}, {"type": "disk", "pool": "default", "source": "none", "path": "/d"}):
            yield {"devices": {"x": device}}

    def succeeds(self, client: Client, method: str, path: str, body: Any) -> bool:
        """Sends a request and returns whether it succeeded."""
        is_file = isinstance(body, bytes)
        answer = client.ask(method, path, body, {"Content-Type": "application/octet-stream"} if is_file else None)
        if answer.status == 202:
            answer = client.get(answer.json["operation"].split("?")[0] + "/wait?timeout=60")
        return answer.status < 300

    def routes(self, client: Client) -> dict[str, Callable[[dict[str, Any]], bool]]:
        of = "?project=bound"
        new = {"name": "c2", "source": {"type": "none"}}

        def by_profile(setting: dict[str, Any]) -> bool:
            if not self.succeeds(client, "POST", "/1.0/profiles" + of, {"name": "door", **setting}):
                return False
            done = self.succeeds(client, "POST", "/1.0/instances" + of, {**new, "profiles": ["default", "door"]})
            return done or not self.succeeds(client, "DELETE", "/1.0/profiles/door" + of, None)

        def by_snapshot(setting: dict[str, Any]) -> bool:
            return self.succeeds(client, "POST", "/1.0/instances" + of, backup("c2", {}, setting)) and \
                self.succeeds(client, "PUT", "/1.0/instances/c2" + of, {"restore": "s0"})

        def by_server(setting: dict[str, Any]) -> bool:
            """Starts a push migration without waiting for the source's data."""
            begun = client.ask("POST", "/1.0/instances" + of, {**new, **setting, "source": {"type": "migration", "mode": "push"}})
            return begun.status == 202 and client.ask("DELETE", begun.json["operation"].split("?")[0]).status >= 300

        return {
            "server": by_server,
            "patch": lambda setting: self.succeeds(client, "PATCH", "/1.0/instances/c1" + of, setting),
            "create": lambda setting: self.succeeds(client, "POST", "/1.0/instances" + of, {**new, **setting}),
            "copy": lambda setting: self.succeeds(client, "POST", "/1.0/instances" + of,
                                                  {"name": "c2", "source": {"type": "copy", "source": "c1"}, **setting}),
            "move": lambda setting: self.succeeds(client, "POST", "/1.0/instances/c1" + of, {"name": "c1", "migration": True, **setting}),
            "profile": by_profile,
            "import": lambda setting: self.succeeds(client, "POST", "/1.0/instances" + of, backup("c2", setting, {})),
            "snapshot": by_snapshot,
        }

    def is_in_effect(self, client: Client, setting: dict[str, Any]) -> bool:
        """Returns whether the setting is in effect on any instance of the project, and deletes the objects that the attempt created."""
        found = False
        for one in client.get("/1.0/instances?project=bound&recursion=1").metadata:
            found = found or any(one["expanded_" + kind].get(key) == value for kind, items in setting.items() for key, value in items.items())
            if one["name"] != "c1":
                client.done("DELETE", f"/1.0/instances/{one['name']}?project=bound")
        self.succeeds(client, "DELETE", "/1.0/profiles/door?project=bound", None)
        return found

    def test_writing_back_a_fetched_instance_keeps_its_volatile_keys(self) -> None:
        """Clients send volatile keys back in updates, sometimes with values from another instance or an earlier time."""
        path = "/1.0/instances/kept"
        self.unix.done("POST", "/1.0/instances", {"name": "kept", "source": {"type": "image", "alias": "tiny"},
                                                  "config": {"volatile.uuid": "x", "volatile.eth0.hwaddr": "00:16:3e:00:00:01"}})
        self.unix.done("POST", path + "/metadata/templates?path=a.tpl", b"text", headers={"Content-Type": "application/octet-stream"})
        before = self.unix.get(path).metadata
        self.assertEqual(before["config"]["volatile.image.template.a.tpl"], "text")
        whole = {key: before[key] for key in ("config", "devices", "profiles", "description", "ephemeral")}
        for method, config in (("PUT", before["config"]), ("PATCH", before["config"]), ("PUT", {"volatile.eth0.hwaddr": "00:16:3e:00:00:01"}),
                               ("PUT", {**before["config"], "volatile.image.template.a.tpl": "of another"})):
            self.unix.done(method, path, {**whole, "config": config})
            now = self.unix.get(path).metadata["config"]
            self.assertEqual({k: v for k, v in now.items() if k.startswith("volatile.")},
                             {k: v for k, v in before["config"].items() if k.startswith("volatile.")}, (method, config))
        self.assertEqual(self.unix.ask("PATCH", path, {"config": {"volatile.image.template.a.tpl": "mine"}}).status, 400)

    def test_settings_refused_by_put_are_refused_by_all_other_routes(self) -> None:
        client = self.tenant("bound", {"restricted": "true", "restricted.snapshots": "allow", "restricted.devices.disk": "allow",
                                       "restricted.devices.disk.paths": "/srv"})
        client.done("PUT", "/1.0/profiles/default?project=bound", {"devices": ROOT_DISK})
        self.create(client, "bound", "c1", devices={})
        refused, accepted = [], []
        for setting in self.settings():
            now = client.get("/1.0/instances/c1?project=bound").metadata
            whole = {kind: {**now[kind], **setting.get(kind, {})} for kind in ("config", "devices")}
            body = {**whole, "profiles": ["default"]}
            if self.succeeds(client, "PUT", "/1.0/instances/c1?project=bound", body):
                client.done("PUT", "/1.0/instances/c1?project=bound", {"profiles": ["default"]})
                continue
            refused.append(setting)
            for name, route in self.routes(client).items():
                route(setting)
                if self.is_in_effect(client, setting):
                    accepted.append((name, setting))
        self.assertEqual(accepted, [])
        self.assertGreater(len(refused), 25)


if __name__ == "__main__":
    unittest.main()
