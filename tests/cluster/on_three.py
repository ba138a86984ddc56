"""Tests that share one cluster of three."""
import unittest

from loopback import Cluster, upload_image


class OnThree(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(3)
        cls.cluster.wait_voters(3)

    @classmethod
    def tearDownClass(cls):
        cls.cluster.__exit__(None, None, None)


class WithImage(OnThree):
    """And an image, tiny."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        upload_image(cls.cluster[0].unix(60), cls.cluster.folder)
