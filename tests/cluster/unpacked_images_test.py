"""Tests who pays for an unpacked image, what decides its contents, and how long it stays."""
import glob
import gzip
import os
import shutil
import struct
import unittest

from clients import make_certificate, trust
from image_builder import BINARY, METADATA, archive, failure_of, fingerprint_of, image_file, unified
from loopback import Cluster, wait_for
from split_images_test import form

MIB = 1 << 20
OVER_LIMIT = 'Reached maximum aggregate value "30MiB" for "limits.disk"'


def large(mark):
    """Returns an image of a few KiB that unpacks to 12 MiB."""
    return unified(mark + b"x" * (12 * MIB))


class OneServer(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(1))
        self.member = self.cluster[0]
        self.api = self.member.unix(120)

    def upload(self, content, project="default"):
        self.api.done("POST", f"/1.0/images?project={project}", content, headers=BINARY)
        return fingerprint_of(content)

    def create(self, name, image, project="default", **more):
        self.api.done("POST", f"/1.0/instances?project={project}", {"name": name, "source": {"type": "image", "fingerprint": image}, **more})

    def data_of(self, name, path="/data"):
        return self.api.get(f"/1.0/instances/{name}/files?path={path}").body


class Tenants(OneServer):
    def setUp(self):
        super().setUp()
        for project in ("a", "b"):
            self.api.done("POST", "/1.0/projects", {"name": project, "config": {
                "restricted": "true", "features.images": "true", "features.profiles": "true", "limits.disk": "30MiB"}})
            self.api.done("PATCH", f"/1.0/profiles/default?project={project}", {
                "devices": {"root": {"type": "disk", "path": "/", "pool": "default", "size": "2MiB"}}})
        pair = make_certificate(self.cluster.folder, "tenant")
        trust(self.member, "tenant", pair, restricted=True, projects=["a", "b"])
        self.tenant = self.member.tls(*pair, timeout=120)

    def used_mib(self, project):
        return self.api.get(f"/1.0/projects/{project}/state").metadata["resources"]["disk"]["Usage"] // MIB

    def test_image_counts_at_its_unpacked_size_until_its_last_instance_is_deleted(self):
        for name in ("c1", "c2"):
            image = self.upload(large(name.encode()), "a")
            self.create(name, image, "a")
            self.api.done("DELETE", f"/1.0/images/{image}?project=a")
        self.assertEqual(self.used_mib("a"), 28)
        self.assertIn(OVER_LIMIT, failure_of(self.tenant, "POST", "/1.0/images?project=a", large(b"c3"), BINARY))
        self.assertFalse(os.path.exists(image_file(self.member, fingerprint_of(large(b"c3")))))
        self.assertIn(OVER_LIMIT, failure_of(self.tenant, "POST", "/1.0/images?project=a", {"source": {"type": "instance", "name": "c1"}}))
        self.api.done("POST", "/1.0/instances/c2/files?path=/own&project=a", b"own", headers=BINARY)
        self.api.done("DELETE", "/1.0/instances/c2?project=a")
        self.assertEqual(self.used_mib("a"), 14)
        self.api.done("POST", "/internal/deleted", {"name": "c2", "project": "a"})
        self.assertEqual(self.used_mib("a"), 28)

    def test_deleted_image_counts_in_the_project_that_an_instance_is_copied_or_moved_to(self):
        for name in ("copied", "moved"):
            image = self.upload(large(name.encode()), "a")
            self.create(name, image, "a")
            self.api.done("DELETE", f"/1.0/images/{image}?project=a")
        self.tenant.done("POST", "/1.0/instances?project=b", {"name": "copy", "source": {"type": "copy", "source": "copied", "project": "a"}})
        self.tenant.done("POST", "/1.0/instances/moved?project=a", {"name": "moved", "migration": True, "project": "b"})
        self.assertEqual((self.used_mib("a"), self.used_mib("b")), (14, 28))

    def test_image_that_was_deleted_before_the_restriction_is_measured(self):
        self.api.done("PATCH", "/1.0/projects/a", {"config": {"restricted": "false"}})
        image = self.upload(large(b"earlier"), "a")
        self.create("c1", image, "a")
        self.api.done("DELETE", f"/1.0/images/{image}?project=a")
        self.api.done("PATCH", "/1.0/projects/a", {"config": {"restricted": "true"}})

        def is_measured():
            """A change of the server's configuration starts the periodic maintenance."""
            self.api.done("PATCH", "/1.0", {"config": {"user.round": os.urandom(4).hex()}})
            return self.used_mib("a") == 14
        wait_for(is_measured, 90, 0.5)

    def test_refused_launches_leave_no_more_shared_images_than_the_limit(self):
        self.api.done("PATCH", "/1.0/projects/a", {"config": {"features.images": "false"}})
        self.api.done("POST", "/1.0/projects", {"name": "server", "config": {"features.images": "true"}})
        source = {"type": "image", "mode": "pull", "protocol": "incus", "server": f"https://{self.member.address}", "project": "server",
                  "certificate": self.api.get("/1.0").metadata["environment"]["certificate"]}
        images = []
        for size_mib in (29, 29, 31):
            content = unified(os.urandom(size_mib * MIB))
            self.api.done("POST", "/1.0/images?project=server", content, headers={**BINARY, "X-Incus-public": "true"})
            images.append(fingerprint_of(content))
            self.assertIn("limits.disk", failure_of(self.tenant, "POST", "/1.0/instances?project=a", {
                "name": "c1", "source": {**source, "fingerprint": images[-1]}}))
        self.assertEqual(self.api.get("/1.0/images").metadata, [f"/1.0/images/{images[1]}"])

    def test_refused_launch_leaves_a_shared_image_that_another_tenant_has_downloaded(self):
        self.api.done("PATCH", "/1.0/projects/a", {"config": {"features.images": "false"}})
        self.api.done("PATCH", "/1.0/projects/b", {"config": {"features.images": "false", "limits.disk": "100MiB"}})
        self.api.done("POST", "/1.0/projects", {"name": "server", "config": {"features.images": "true"}})
        pair = make_certificate(self.cluster.folder, "other")
        trust(self.member, "other", pair, restricted=True, projects=["b"])
        content = unified(os.urandom(31 * MIB))
        self.api.done("POST", "/1.0/images?project=server", content, headers={**BINARY, "X-Incus-public": "true"})
        request = {"name": "c1", "source": {
            "type": "image", "mode": "pull", "protocol": "incus", "server": f"https://{self.member.address}", "project": "server",
            "certificate": self.api.get("/1.0").metadata["environment"]["certificate"], "fingerprint": fingerprint_of(content)}}
        self.member.tls(*pair, timeout=60).done("POST", "/1.0/instances?project=b", request)
        self.api.done("DELETE", "/1.0/instances/c1?project=b")
        self.assertIn("limits.disk", failure_of(self.tenant, "POST", "/1.0/instances?project=a", request))
        self.assertEqual(self.api.get("/1.0/images").metadata, [f"/1.0/images/{fingerprint_of(content)}"])

    def test_disk_image_counts_at_its_virtual_size(self):
        qcow2_header = struct.pack(">4sIQIIQ", b"QFI\xfb", 2, 0, 0, 16, 40 * MIB).ljust(512, b"\0")
        image = archive({"metadata.yaml": METADATA, "rootfs.img": qcow2_header})
        self.assertIn(OVER_LIMIT, failure_of(self.tenant, "POST", "/1.0/images?project=a", image, BINARY))

    def test_unified_image_cut_in_two_does_not_change_the_original(self):
        whole = archive({"metadata.yaml": METADATA, "rootfs/first": b"1", "rootfs/data": b"whole"})
        for cut in (1024, 2048):
            self.assertIn("metadata file is truncated", failure_of(
                self.tenant, "POST", "/1.0/images?project=a", *form(("metadata", whole[:cut]), ("rootfs", whole[cut:]))))
        self.create("web", self.upload(whole))
        self.assertEqual(self.data_of("web"), b"whole")

    def test_split_image_joined_into_one_file_does_not_change_the_original(self):
        plain = archive({"metadata.yaml": METADATA, "rootfs/first": b"1"}), archive({"data": b"split"})
        packed = [gzip.compress(part) for part in plain]
        for n, (metadata, root) in enumerate((plain, packed, (plain[0], packed[1]), (packed[0], plain[1]))):
            self.assertNotEqual(failure_of(self.tenant, "POST", "/1.0/images?project=a", metadata + root, BINARY), "")
            body, headers = form(("metadata", metadata), ("rootfs", root))
            self.api.done("POST", "/1.0/images", body, headers=headers)
            self.create(f"web{n}", fingerprint_of(metadata + root))
            self.assertEqual((self.data_of(f"web{n}"), self.data_of(f"web{n}", "/first")), (b"split", b"1"))

    def test_file_of_two_archives_does_not_get_the_split_reading_of_a_tenant(self):
        first, second = archive({"metadata.yaml": METADATA, "rootfs/data": b"whole"}), archive({"data": b"split"})
        self.assertIn("is a complete image", failure_of(self.tenant, "POST", "/1.0/images?project=a", *form(("metadata", first), ("rootfs", second))))

    def test_tenant_can_publish_in_every_compression(self):
        self.create("c1", self.upload(unified(b"published"), "a"), "a")
        for algorithm in ("none", "gzip", "xz", "zstd", "bzip2", "lz4", "squashfs"):
            self.assertEqual(failure_of(self.tenant, "POST", "/1.0/images?project=a", {
                "source": {"type": "instance", "name": "c1"}, "compression_algorithm": algorithm}), "", algorithm)


class DeletedPools(OneServer):
    def delete_with_image(self, name, pool):
        """Creates and deletes an instance that has a file of its own, and deletes its image."""
        image = self.upload(unified(name.encode()))
        self.create(name, image, devices={"root": {"type": "disk", "path": "/", "pool": pool}})
        self.assertEqual(self.api.ask("POST", f"/1.0/instances/{name}/files?path=/own", b"own", BINARY).status, 200)
        self.api.done("POST", f"/1.0/instances/{name}/snapshots", {"name": "before"})
        self.api.done("DELETE", f"/1.0/images/{image}")
        self.api.done("DELETE", f"/1.0/instances/{name}")
        return image

    def undelete(self, name):
        self.api.done("POST", "/internal/deleted", {"name": name})
        self.api.done("PUT", f"/1.0/instances/{name}", {"restore": "before"})
        self.assertEqual((self.data_of(name), self.data_of(name, "/own")), (name.encode(), b"own"))
        self.assertEqual(self.api.get(f"/1.0/instances/{name}").metadata["expanded_devices"]["root"]["pool"], "default")

    def test_instance_returns_with_its_image_and_an_unneeded_image_is_discarded(self):
        self.api.done("POST", "/1.0/storage-pools", {"name": "old", "driver": "dir"})
        needed, unneeded = self.delete_with_image("web", "old"), self.delete_with_image("purged", "old")
        newest = max(glob.glob(f"{self.member.dir}/storage-pools/old/trash/i*/record"), key=os.path.getmtime)
        shutil.rmtree(os.path.dirname(newest))
        self.api.done("DELETE", "/1.0/storage-pools/old")
        wait_for(lambda: not os.path.exists(f"{self.member.dir}/storage-pools/old"))
        wait_for(lambda: os.listdir(f"{self.member.dir}/trash/images") == [needed], 120)
        self.assertEqual(len(glob.glob(f"{self.member.dir}/trash/{unneeded}.*")), 1)
        self.undelete("web")

    def test_instance_returns_after_the_pool_default_was_created_again(self):
        self.delete_with_image("web", "default")
        self.api.done("PUT", "/1.0/profiles/default", {"devices": {}})
        self.api.done("DELETE", "/1.0/storage-pools/default")
        self.api.done("POST", "/1.0/storage-pools", {"name": "default", "driver": "dir"})
        self.undelete("web")


if __name__ == "__main__":
    unittest.main()
