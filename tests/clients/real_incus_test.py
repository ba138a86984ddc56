"""Sends one tree of files through every export, import and copy between muster and Debian's Incus, and between two muster clusters."""
import json
import os
import sys
import unittest
from pathlib import Path
from typing import Any

import file_tree
from hosts import Hosts
from incus_test import Incus
from loopback import ROOT, upload_image

SERVER = Path(os.environ.get("MUSTER_INCUS_SERVER", os.path.join(ROOT, "build/incus-server")), "root")
ROUTES = (("muster", "incus"), ("incus", "muster"), ("muster", "other"))
OWN_KEYS = {"cluster.rebalance": "restart", "rootfs.full_copy": "false", "cluster.drill.timeout": "77"}
Tree = dict[str, dict[str, Any]]


class RealIncus(unittest.TestCase):
    """Each source has the container `source` and the volume `data`. Both hold the tree, and have the snapshot `early`."""
    maxDiff = None

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Hosts(1))
        libraries = ":".join(map(str, SERVER.glob("usr/lib/*-linux-*")))
        peer, other = cls.cluster.add_host(), cls.cluster.add_host()
        peer.spawn(SERVER / "usr/libexec/incus/incusd", env={**os.environ, "INCUS_DIR": peer.dir, "LD_LIBRARY_PATH": libraries}).wait_ready()
        other.start("--bootstrap").wait_ready()
        cls.hosts = {"muster": cls.cluster[0], "incus": peer, "other": other}
        local = Incus(cls.cluster.folder, peer.dir)
        local("config", "set", f"core.https_address={peer.address}")
        local("storage", "create", "default", "dir")
        local("profile", "device", "add", "default", "root", "disk", "path=/", "pool=default")
        cls.incus = Incus(cls.cluster.folder)
        for name, host in cls.hosts.items():
            cls.incus("remote", "add", name, Incus(cls.cluster.folder, host.dir)("config", "trust", "add", "test", "-q").split()[-1])
        for host in (peer, other):
            upload_image(host.unix(60), cls.cluster.folder)
        reference = Path(cls.cluster.folder, "reference")
        file_tree.fill(reference)
        cls.expected = file_tree.describe(reference)
        for server in ("muster", "incus"):
            cls.create_source(server)

    @classmethod
    def create_source(cls, server: str) -> None:
        """Fills the container while it is privileged, because only then can it get a device file."""
        source, incus = f"{server}:source", cls.incus
        incus("launch", f"{server}:tiny", source, "-c", "security.privileged=true", given="")
        incus("storage", "volume", "create", f"{server}:default", "data")
        incus("storage", "volume", "attach", f"{server}:default", "data", "source", "/mnt")
        for path in ("/tree", "/mnt/tree"):
            cls.hosts[server].run(sys.executable, file_tree.__file__, "fill", str(cls.pid(server, "source")), path)
        incus("stop", "--force", source)
        incus("config", "unset", source, "security.privileged")
        incus("start", source)  # Incus now shifts the owners of the volume on its disk
        incus("stop", "--force", source)
        incus("config", "device", "remove", source, "data")
        if server == "muster":
            incus("config", "set", source, *(f"{key}={value}" for key, value in OWN_KEYS.items()))
        incus("config", "set", source, "user.note=kept")
        incus("storage", "volume", "set", f"{server}:default", "container/source", "user.disk=kept")
        incus("snapshot", "create", source, "early", given="")
        incus("storage", "volume", "snapshot", "create", f"{server}:default", "data", "early", given="")

    @classmethod
    def pid(cls, server: str, name: str) -> int:
        return cls.hosts[server].unix(60).get(f"/1.0/instances/{name}/state").metadata["pid"]

    def tree_in(self, server: str, name: str, path: str) -> Tree:
        """Starts the container, and describes the tree with the ids that the container sees."""
        self.incus("start", f"{server}:{name}")
        try:
            return json.loads(self.hosts[server].run(sys.executable, file_tree.__file__, "describe", str(self.pid(server, name)), path))
        finally:
            self.incus("stop", "--force", f"{server}:{name}")

    def assert_tree(self, found: Tree, has_links: bool = True) -> None:
        expected = {name: {**file, "names": [name]} if "names" in file and not has_links else file for name, file in self.expected.items()}
        self.assertEqual(sorted(found), sorted(expected))
        self.assertEqual([(name, key, found[name].get(key), value) for name, file in expected.items() for key, value in file.items()
                          if found[name].get(key) != value], [])

    def check_container(self, server: str, name: str, has_snapshot: bool = True, has_links: bool = True) -> None:
        self.addCleanup(self.incus, "delete", "--force", f"{server}:{name}")
        self.assertEqual([row[0] for row in self.incus.rows("snapshot", "list", f"{server}:{name}")], ["early"] * has_snapshot)
        self.assert_tree(self.tree_in(server, name, "/tree"), has_links)
        if has_snapshot:
            self.incus("snapshot", "restore", f"{server}:{name}", "early")
            self.assert_tree(self.tree_in(server, name, "/tree"), has_links)

    def check_volume(self, server: str, name: str, has_links: bool = True) -> None:
        """Reads the snapshot through a copy, because Incus forgets that a restored snapshot has unshifted owners."""
        pool = f"{server}:default"
        self.incus("storage", "volume", "copy", f"{pool}/{name}/early", f"{pool}/{name}-early")
        for volume in (name, f"{name}-early"):
            self.incus("init", f"{server}:tiny", f"{server}:{volume}", given="")
            self.incus("storage", "volume", "attach", pool, volume, volume, "/mnt")
            self.assert_tree(self.tree_in(server, volume, "/mnt/tree"), has_links)

    def test_exported_container_keeps_its_files_and_configuration(self) -> None:
        for source, target in ROUTES:
            for name, options in (("whole", ()), ("alone", ("--instance-only",))):
                with self.subTest(source=source, target=target, options=options):
                    name, path = f"{name}-{source}", os.path.join(self.cluster.folder, f"{name}-{source}-{target}.tar.gz")
                    self.incus("export", f"{source}:source", path, *options)
                    self.incus("import", f"{target}:", path, name)
                    self.assertEqual(self.incus("storage", "volume", "get", f"{target}:default", f"container/{name}", "user.disk"), "kept\n")
                    self.check_container(target, name, has_snapshot=not options)
                    config = json.loads(self.incus("query", f"{target}:/1.0/instances/{name}"))["config"]
                    self.assertLessEqual({"user.note": "kept", **(OWN_KEYS if target == "other" else {})}.items(), config.items())

    def test_copied_container_keeps_its_files(self) -> None:
        """Incus runs rsync without --hard-links, so only two muster servers keep hard links."""
        self.incus("copy", "muster:source", "muster:portable", "--instance-only")
        for key in OWN_KEYS:
            self.incus("config", "unset", "muster:portable", key)
        self.incus("snapshot", "create", "muster:portable", "early", given="")
        for source, target in ROUTES:
            for mode in ("pull", "push", "relay"):
                with self.subTest(source=source, target=target, mode=mode):
                    name = f"{mode}-{source}"
                    self.incus("copy", "muster:portable" if source == "muster" else "incus:source", f"{target}:{name}", "--mode", mode)
                    self.check_container(target, name, has_links=target == "other")

    def test_exported_volume_keeps_its_files(self) -> None:
        for source, target in ROUTES:
            with self.subTest(source=source, target=target):
                path = os.path.join(self.cluster.folder, f"volume-{source}-{target}.tar.gz")
                self.incus("storage", "volume", "export", f"{source}:default", "data", path)
                self.incus("storage", "volume", "import", f"{target}:default", path, "imported")
                self.check_volume(target, "imported")

    def test_copied_volume_keeps_its_files(self) -> None:
        for source, target in ROUTES:
            with self.subTest(source=source, target=target):
                self.incus("storage", "volume", "copy", f"{source}:default/data", f"{target}:default/copied")
                self.check_volume(target, "copied", has_links=target == "other")

    def test_copy_names_the_device_files_and_templates_that_it_leaves_out(self) -> None:
        self.incus("launch", "incus:tiny", "incus:odd", "-c", "security.privileged=true", given="")
        self.hosts["incus"].run("mknod", "-m0", f"/proc/{self.pid('incus', 'odd')}/root/root/unassigned", "c", "240", "0")
        self.incus("stop", "--force", "incus:odd")
        self.incus("config", "template", "create", "incus:odd", "motd.tpl", given="text")
        self.incus("copy", "incus:odd", "muster:odd")
        self.assertEqual([w["last_message"].split(". Add ")[0] for w in self.incus.json("warning", "list", "muster:")
                          if "left out" in w["type"] and w["entity_url"]],
                         ["Left out: device file /root/unassigned, template motd.tpl"])

    def take_sender_warnings(self) -> list[tuple[str, str]]:
        """Deletes muster's warnings about copies to other servers, and returns their projects and messages."""
        found = [w for w in self.incus.json("warning", "list", "muster:") if "left out" in w["type"] and not w["entity_url"]]
        for warning in found:
            self.incus("warning", "delete", f"muster:{warning['uuid']}")
        return [(w["project"], w["last_message"]) for w in found]

    def test_sender_names_separated_hard_links_and_privileged_attributes_after_a_move(self) -> None:
        for target, links in (("incus", "hard link /srv/b to /srv/a, "), ("other", "")):
            with self.subTest(target=target):
                self.take_sender_warnings()
                self.incus("launch", "muster:tiny", "muster:lossy", given="")
                self.incus("storage", "volume", "create", "muster:default", "lossy")
                self.incus("storage", "volume", "attach", "muster:default", "lossy", "lossy", "/mnt")
                self.incus("exec", "muster:lossy", "--", "sh", "-c",
                           "for d in /srv /mnt/srv; do mkdir -p $d; touch $d/a $d/kept $d/marked; ln $d/a $d/b; done", given="")
                for top in ("srv", "mnt/srv"):
                    for name, attribute in (("marked", "trusted.note"), ("kept", "user.note")):
                        self.hosts["muster"].run(sys.executable, "-c", "import os, sys; os.setxattr(*sys.argv[1:], b'x')",
                                                 f"/proc/{self.pid('muster', 'lossy')}/root/{top}/{name}", attribute)
                self.incus("stop", "--force", "muster:lossy")
                self.incus("config", "device", "remove", "muster:lossy", "lossy")
                if target == "incus":  # `incus move` would pass on volatile.placement, which Incus refuses
                    self.incus("copy", "muster:lossy", "incus:lossy")
                    self.incus("delete", "muster:lossy")
                else:
                    self.incus("move", "muster:lossy", f"{target}:lossy")
                self.incus("storage", "volume", "move", "muster:default/lossy", f"{target}:default/lossy")
                self.assertEqual(self.take_sender_warnings(), [("default", ". ".join(
                    f'Left out of the copy of {kind} "lossy" on another server: {links}privileged extended attributes of /srv/marked. '
                    "Add what you need there. An administrator can delete this warning" for kind in ("volume", "instance")))])

    def test_sender_raises_no_warning_if_nothing_is_lost(self) -> None:
        self.take_sender_warnings()
        self.incus("copy", "muster:source", "other:complete")
        self.incus("storage", "volume", "copy", "muster:default/data", "other:default/complete")
        self.assertEqual(self.take_sender_warnings(), [])

    def test_published_image_keeps_its_files(self) -> None:
        for source, target in ROUTES:
            with self.subTest(source=source, target=target):
                self.incus("publish", f"{source}:source", f"{target}:", "--alias", "published")
                self.incus("init", f"{target}:published", f"{target}:launched", given="")
                self.check_container(target, "launched", has_snapshot=False)


if __name__ == "__main__":
    unittest.main()
