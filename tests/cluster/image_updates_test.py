"""Tests what the update and the expiry of an image leave to its aliases and instances."""
import os
import unittest
from concurrent.futures import ThreadPoolExecutor

from image_builder import BINARY, Streams, damage, failure_of, has_intact_file, unified
from loopback import Cluster, wait_for

RECREATE = {"cluster.healing": "recreate"}


class ImageUpdates(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(0))
        cls.streams = Streams(cls.cluster.folder)
        cls.addClassCleanup(cls.streams.close)
        cls.cluster.env = {"SSL_CERT_FILE": cls.streams.certificate, "MUSTER_TEST_DAY_MS": "1000"}
        cls.cluster.add("n1")
        # Without periodic updates, only `update` and a refresh move an alias.
        cls.cluster[0].unix().done("PATCH", "/1.0", {"config": {"images.remote_cache_expiry": "0", "images.auto_update_interval": "0"}})

    @property
    def api(self):
        return self.cluster[0].unix(120)

    def copy(self, source, alias, auto_update):
        """Adds the alias in a second request, as the incus client does."""
        done = self.api.done("POST", "/1.0/images", {"source": self.streams.source(source), "auto_update": auto_update})
        self.api.done("POST", "/1.0/images/aliases", {"name": alias, "target": done["metadata"]["fingerprint"]})

    def targets(self, *aliases):
        return [self.api.get(f"/1.0/images/aliases/{alias}").metadata["target"] for alias in aliases]

    def exists(self, image):
        return self.api.get(f"/1.0/images/{image}").status == 200

    def update(self):
        self.assertEqual(self.api.get("/internal/debug/image-refresh").status, 200)

    def create(self, name, source, **more):
        self.api.done("POST", "/1.0/instances", {"name": name, "source": source, **more})

    def await_expiry(self, image):
        """A change of the server's configuration starts the periodic maintenance."""
        def has_expired():
            self.api.done("PATCH", "/1.0", {"config": {"images.remote_cache_expiry": "1", "user.round": os.urandom(4).hex()}})
            return not self.exists(image)
        wait_for(has_expired, 90, 0.5)
        self.api.done("PATCH", "/1.0", {"config": {"images.remote_cache_expiry": "0"}})

    def test_alias_follows_its_source_past_a_version_that_was_copied_without_updates(self):
        self.streams.offer("os")
        self.copy("os", "latest", True)
        second = self.streams.offer("os")
        self.copy("os", "trial", False)
        self.update()
        self.assertEqual(self.targets("latest", "trial"), [second, second])
        self.assertTrue(self.api.get(f"/1.0/images/{second}").metadata["auto_update"])
        for _ in range(2):
            newest = self.streams.offer("os")
            self.update()
            self.assertEqual(self.targets("latest", "trial"), [newest, second])
        self.assertFalse(self.api.get(f"/1.0/images/{second}").metadata["auto_update"])

    def test_concurrent_copies_of_a_new_image_all_succeed(self):
        image = self.streams.offer("wanted", content=unified(os.urandom(4 << 20)))
        aliases = [f"wanted-{number}" for number in range(6)]
        source = self.streams.source("wanted")
        with ThreadPoolExecutor(len(aliases)) as pool:
            failures = pool.map(lambda alias: failure_of(self.api, "POST", "/1.0/images", {"source": source, "aliases": [{"name": alias}]}), aliases)
        self.assertEqual(list(failures), [""] * len(aliases))
        self.assertEqual(self.targets(*aliases), [image] * len(aliases))
        self.assertTrue(has_intact_file(self.cluster[0], image))

    def test_refresh_moves_all_aliases_of_the_image(self):
        self.streams.offer("both")
        self.copy("both", "automatic", True)
        second = self.streams.offer("both")
        self.copy("both", "by-hand", False)
        self.update()
        third = self.streams.offer("both")
        self.api.done("POST", f"/1.0/images/{second}/refresh", {})
        self.assertEqual(self.targets("automatic", "by-hand"), [third, third])

    def test_alias_can_be_refreshed_past_a_version_that_was_uploaded(self):
        self.streams.offer("manual")
        self.copy("manual", "manual", False)
        self.api.done("POST", "/1.0/images", unified(b"uploaded"), headers=BINARY)
        uploaded = self.streams.offer("manual", content=unified(b"uploaded"))
        self.api.done("POST", f"/1.0/images/{self.targets('manual')[0]}/refresh", {})
        self.assertEqual(self.targets("manual"), [uploaded])
        third = self.streams.offer("manual")
        self.api.done("POST", f"/1.0/images/{uploaded}/refresh", {})
        self.assertEqual((self.targets("manual"), self.exists(uploaded)), ([third], True))

    def test_aliases_of_two_sources_part_again_after_a_common_version(self):
        self.streams.offer("stable", "testing")
        self.copy("stable", "stable", True)
        self.copy("testing", "testing", True)
        for _ in range(2):
            apart = [self.streams.offer("stable"), self.streams.offer("testing")]
            self.update()
            self.assertEqual(self.targets("stable", "testing"), apart)
            common = self.streams.offer("stable", "testing")
            self.update()
            self.assertEqual(self.targets("stable", "testing"), [common, common])
            self.assertEqual([self.exists(image) for image in apart], [False, False])

    def test_turning_updates_off_stops_all_aliases_of_the_image(self):
        self.streams.offer("stopped")
        self.copy("stopped", "following", True)
        second = self.streams.offer("stopped")
        self.copy("stopped", "pinned", False)
        self.update()
        self.api.done("PATCH", f"/1.0/images/{second}", {"auto_update": False})
        self.streams.offer("stopped")
        self.update()
        self.assertEqual(self.targets("following", "pinned"), [second, second])

    def test_image_outlasts_update_and_expiry_while_a_failover_needs_it(self):
        old = self.streams.offer("web")
        self.copy("web", "web", True)
        self.create("web", {"type": "image", "alias": "web"})
        cached, unneeded = self.streams.offer("cached"), self.streams.offer("unneeded")
        self.api.done("POST", "/1.0/profiles", {"name": "recreated", "config": RECREATE})
        self.create("cached", self.streams.source("cached"), profiles=["default", "recreated"])
        self.create("unneeded", self.streams.source("unneeded"))
        self.api.done("PATCH", "/1.0/instances/web", {"config": RECREATE})
        new = self.streams.offer("web")
        damage(self.cluster[0], old)
        self.update()
        self.assertEqual(self.targets("web"), [new])
        self.await_expiry(unneeded)
        for image in (old, cached):
            self.assertTrue(self.exists(image) and has_intact_file(self.cluster[0], image))
        self.api.done("PATCH", "/1.0/instances/web", {"config": {"cluster.healing": ""}})
        self.await_expiry(old)
        self.assertEqual([self.exists(image) for image in (new, cached)], [True, True])

    def test_refresh_fails_if_the_lost_file_of_a_kept_version_is_no_longer_offered(self):
        old = self.streams.offer("dropped")
        self.copy("dropped", "dropped", True)
        self.create("dropped", {"type": "image", "alias": "dropped"}, config=RECREATE)
        self.streams.products["dropped"]["versions"].clear()
        new = self.streams.offer("dropped")
        self.update()
        damage(self.cluster[0], old)
        self.assertIn("the file of this version is still lost", failure_of(self.api, "POST", f"/1.0/images/{old}/refresh", {}))
        self.assertEqual(self.targets("dropped"), [new])

    def test_deleted_image_is_hidden_and_keeps_its_file_while_a_failover_needs_it(self):
        content = unified(b"deleted")
        for _ in range(2):
            image = self.api.done("POST", "/1.0/images", content, headers=BINARY)["metadata"]["fingerprint"]
            self.api.done("POST", "/1.0/images/aliases", {"name": "deleted", "target": image})
            if self.api.get("/1.0/instances/kept").status == 404:
                self.create("kept", {"type": "image", "alias": "deleted"}, config=RECREATE)
            self.api.done("DELETE", f"/1.0/images/{image}")
            self.assertFalse(self.exists(image) or self.exists(image[:12]))
            self.assertNotIn(f"/1.0/images/{image}", self.api.get("/1.0/images").metadata + self.api.get("/1.0/projects/default").metadata["used_by"])
            self.assertIn("not found", failure_of(self.api, "POST", "/1.0/instances", {"name": "other", "source": {"type": "image", "fingerprint": image}}))
            self.assertTrue(has_intact_file(self.cluster[0], image))
        self.api.done("DELETE", "/1.0/instances/kept")

        def is_gone():
            self.api.done("PATCH", "/1.0", {"config": {"user.round": os.urandom(4).hex()}})
            return not os.path.exists(f"{self.cluster[0].dir}/images/{image}")
        wait_for(is_gone, 90, 0.5)


if __name__ == "__main__":
    unittest.main()
