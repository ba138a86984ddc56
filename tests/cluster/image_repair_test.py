"""Tests that only intact files count as copies of an image, and that requests repair the other files."""
import http.client
import os
import unittest

from image_builder import BINARY, METADATA, Streams, archive, damage, failure_of, fingerprint_of, has_intact_file, image_file, unified
from loopback import Cluster, upload_image, wait_for
from split_images_test import form

LARGE_BYTES = 500_000
LOST = "No member has an intact copy of an image"


class ImageRepair(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(0))
        cls.streams = Streams(cls.cluster.folder)
        cls.addClassCleanup(cls.streams.close)
        cls.cluster.env = {"SSL_CERT_FILE": cls.streams.certificate, "MUSTER_TEST_LARGE_IMAGE_BYTES": str(LARGE_BYTES)}
        for name in ("n1", "n2"):
            cls.cluster.add(name)

    @property
    def api(self):
        return self.cluster[0].unix(120)

    def upload(self, content, headers=BINARY):
        return self.api.done("POST", "/1.0/images", content, headers=headers)["metadata"]["fingerprint"]

    def locations(self, fingerprint):
        return sorted(self.api.get(f"/1.0/images/{fingerprint}").metadata["locations"])

    def is_reported_lost(self, fingerprint):
        return any(one["type"] == LOST and one["status"] != "resolved" and fingerprint in one["entity_url"]
                   for one in self.api.get("/1.0/warnings?recursion=1").metadata)

    def lose_all_copies(self, fingerprint):
        wait_for(lambda: self.locations(fingerprint) == ["n1", "n2"])
        damage(self.cluster[0], fingerprint)
        os.unlink(image_file(self.cluster[1], fingerprint))

    def assert_repaired(self, fingerprint):
        wait_for(lambda: self.locations(fingerprint) == ["n1", "n2"])
        self.assertEqual([has_intact_file(member, fingerprint) for member in self.cluster.members], [True, True])

    def test_lost_image_has_no_locations_and_a_warning_until_it_is_imported_again(self):
        content = unified(b"lost")
        image = self.upload(content)
        self.lose_all_copies(image)
        for member in self.cluster.members:
            self.assertNotEqual(failure_of(self.api, "POST", f"/1.0/instances?target={member.name}", {
                "name": "c1", "source": {"type": "image", "fingerprint": image}}), "")
        wait_for(lambda: self.locations(image) == [] and self.is_reported_lost(image), 60)
        self.assertIn("Import the image again", self.api.get(f"/1.0/images/{image}/export").json["error"])
        self.assertEqual([one["here"] for one in self.api.get("/internal/images/status").metadata if one["fingerprint"] == image], [0])
        self.assertIn("was replaced", failure_of(self.api, "POST", "/1.0/images", content, BINARY))
        self.assert_repaired(image)
        wait_for(lambda: not self.is_reported_lost(image))

    def test_last_damaged_file_stays_and_counts_again_once_it_is_intact(self):
        content = unified(b"salvaged")
        image = self.upload(content)
        for member in self.cluster.members:
            damage(member, image)
        self.assertEqual(self.api.get(f"/1.0/images/{image}/export").status, 503)
        wait_for(lambda: self.locations(image) == [])
        last, = [member for member in self.cluster.members if os.path.exists(image_file(member, image))]
        self.assertEqual(last.unix(60).get(f"/1.0/images/{image}/export").status, 503)
        self.assertEqual(self.locations(image), [])
        with open(image_file(last, image), "wb") as file:
            file.write(content)
        self.assertEqual(last.unix(60).get(f"/1.0/images/{image}/export").body, content)
        self.assert_repaired(image)

    def test_daily_check_replaces_a_damaged_copy_that_nobody_uses(self):
        image = self.upload(unified(b"idle"))
        damage(self.cluster[1], image)
        os.utime(image_file(self.cluster[1], image), (0, 0))  # the check skips new files

        def is_replaced():
            """A change of the server's configuration starts the periodic maintenance."""
            self.api.done("PATCH", "/1.0", {"config": {"user.round": os.urandom(4).hex()}})
            return has_intact_file(self.cluster[1], image)
        wait_for(is_replaced, 90, 0.5)

    def test_copy_and_refreshes_download_a_lost_file(self):
        image = self.streams.offer("repaired")
        copy = {"source": self.streams.source("repaired"), "auto_update": True}
        self.api.done("POST", "/1.0/images", copy)
        self.lose_all_copies(image)
        self.api.done("POST", "/1.0/images", copy)
        self.assert_repaired(image)
        self.lose_all_copies(image)
        self.api.done("POST", f"/1.0/images/{image}/refresh", {})
        self.assert_repaired(image)
        self.lose_all_copies(image)
        self.cluster.leader().unix(120).get("/internal/debug/image-refresh")
        self.assert_repaired(image)
        asked = len(self.streams.asked)
        self.assertEqual(self.api.done("POST", f"/1.0/images/{image}/refresh", {})["metadata"], {"refreshed": False})
        self.assertEqual([path for path in self.streams.asked[asked:] if path.startswith("/images/")], [])

    def test_launch_from_the_server_downloads_a_lost_cached_image(self):
        image = self.streams.offer("cached")
        self.api.done("POST", "/1.0/instances?target=n2", {"name": "first", "source": self.streams.source("cached")})
        self.lose_all_copies(image)
        self.api.done("POST", "/1.0/instances?target=n1", {"name": "second", "source": self.streams.source("cached")})
        self.assert_repaired(image)

    def test_first_export_through_a_damaged_copy_is_intact(self):
        metadata, root = archive({"metadata.yaml": METADATA}), archive({"data": b"split"})
        for image, parts in ((self.upload(unified(b"exported")), [unified(b"exported")]),
                             (self.upload(*form(("metadata", metadata), ("rootfs", root))), [metadata, root])):
            for _ in range(2):  # the second round follows a successful check of the file
                damage(self.cluster[0], image)
                body = self.api.get(f"/1.0/images/{image}/export").body
                self.assertEqual([part in body for part in parts], [True] * len(parts))
                self.assert_repaired(image)

    def test_export_of_a_large_damaged_file_breaks_and_the_next_export_is_intact(self):
        image = self.upload(unified(os.urandom(2 * LARGE_BYTES)))
        damage(self.cluster[0], image)
        with self.assertRaises((http.client.HTTPException, OSError)):
            self.api.get(f"/1.0/images/{image}/export")
        self.assertEqual(fingerprint_of(self.api.get(f"/1.0/images/{image}/export").body), image)

    def test_image_in_a_second_project_lists_all_copies(self):
        image = self.upload(unified(b"shared"))
        self.api.done("POST", "/1.0/projects", {"name": "second", "config": {"features.images": "true"}})
        self.api.done("POST", "/1.0/images?project=second", unified(b"shared"), headers=BINARY)
        self.assertEqual(sorted(self.api.get(f"/1.0/images/{image}?project=second").metadata["locations"]), ["n1", "n2"])

    def test_move_sends_the_unpacked_image_if_all_files_are_damaged(self):
        image = upload_image(self.api, self.cluster.folder)
        self.api.done("POST", "/1.0/instances?target=n1", {"name": "moved", "source": {"type": "image", "alias": "tiny"}})
        for member in self.cluster.members:
            damage(member, image)
        self.api.done("POST", "/1.0/instances/moved?target=n2", {"name": "moved", "migration": True})
        self.assertIn(b"root:", self.api.get("/1.0/instances/moved/files?path=/etc/passwd").body)


if __name__ == "__main__":
    unittest.main()
