"""Tests instances on a member whose copy of their image file has been removed as surplus."""
import os
import shutil
import unittest

from holding import Holding
from loopback import wait_for


class TrimmedImages(Holding):
    count = 2
    replicas = "1"

    def unpacked_image(self):
        return os.path.join(self.cluster[1].dir, "storage-pools/default/images", self.image)

    def test_refresh_from_another_member_unpacks_the_new_image(self):
        self.launch("source", "n1")
        self.write_file("source")
        self.client().done("POST", "/1.0/instances?target=n2", {"name": "copy", "source": {"type": "none"}})
        self.client().done("POST", "/1.0/instances", {"name": "copy", "source": {"type": "copy", "source": "source", "refresh": True}})
        self.client().done("DELETE", f"/1.0/images/{self.image}")
        wait_for(lambda: not os.path.exists(os.path.join(self.cluster[1].dir, "images", self.image)))
        self.assertIsNone(self.change("copy", "start"))
        self.assertEqual(self.run_in("copy", "cat", "/root/file"), "of-source\n")

    def test_start_fetches_an_image_that_is_neither_unpacked_nor_stored(self):
        self.launch("keeper", "n1")  # otherwise the image's copy on n1 is surplus, and may be deleted
        self.launch("c1", "n2")
        self.write_file("c1")
        self.stop("c1")
        shutil.rmtree(self.unpacked_image())
        os.unlink(os.path.join(self.cluster[1].dir, "images", self.image))
        self.assertIsNone(self.change("c1", "start"))
        self.check_file("c1")


if __name__ == "__main__":
    unittest.main()
