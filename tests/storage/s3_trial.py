"""Uploads backups to Ceph's S3 gateway, in a network namespace of the test's own."""
import io
import os
import socket
import subprocess
import tarfile
import unittest

from ceph_cluster import CephCluster
from guest import isolate
from loopback import Cluster, upload_image, wait_for

URL, VOLUMES = "http://127.0.0.1:7480", "/1.0/storage-pools/default/volumes/custom"
TARGET = {"protocol": "s3", "url": URL, "bucket_name": "backups", "path": "daily/a b+c.tar", "access_key": "name", "secret_key": "se/cr+et"}


def s3(method, path):
    return subprocess.check_output(["curl", "-sSf", "--noproxy", "*", "-X", method, "--aws-sigv4", "aws:amz:us-east-1:s3", "-u", "name:se/cr+et", "-H",
                                    "x-amz-content-sha256: e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855", URL + path])


class S3(unittest.TestCase):
    def start_gateway(self):
        ceph = self.enterContext(CephCluster())
        for pool in (".rgw.root", *(f"default.rgw.{name}" for name in ("log", "control", "meta", "buckets.index", "buckets.data", "buckets.non-ec"))):
            ceph.run(f"ceph osd pool create {pool} 1")
        ceph.run("radosgw-admin user create --uid test --display-name test --access-key name --secret se/cr+et")
        gateway = self.enterContext(subprocess.Popen(["radosgw", "--conf", ceph.directory / "conf", "-f", "--rgw-frontends", "beast endpoint=127.0.0.1:7480"]))
        self.addCleanup(gateway.kill)
        wait_for(lambda: socket.socket().connect_ex(("127.0.0.1", 7480)) == 0, 300, 1)

    def test_backups_of_instances_and_volumes_are_uploaded_and_not_stored(self):
        isolate()
        self.start_gateway()
        s3("PUT", "/backups")
        cluster = self.enterContext(Cluster(2))
        api, data = cluster[0].unix(120), os.urandom(10 << 20)  # needs two parts
        upload_image(api, cluster.folder)
        api.done("POST", "/1.0/instances?target=n2", {"name": "c1", "source": {"type": "image", "alias": "tiny"}})
        api.done("POST", f"{VOLUMES}?target=n2", {"name": "v1"})
        for url, entry in (("/1.0/instances/c1", "backup/container/rootfs/f"), (f"{VOLUMES}/v1", "backup/volume/f")):
            api.done("POST", f"{url}/files?path=/f", data)
            api.done("POST", f"{url}/backups", {"target": TARGET}, timeout_s=120)
            with tarfile.open(fileobj=io.BytesIO(s3("GET", "/backups/daily/a%20b%2Bc.tar"))) as backup:
                self.assertTrue(backup.extractfile(entry).read() == data)
            self.assertEqual(api.done("GET", f"{url}/backups"), [])
            for change, reason in (({"secret_key": "wrong"}, "SignatureDoesNotMatch"), ({"bucket_name": "other"}, "NoSuchBucket"),
                                   ({"protocol": "ftp"}, "must be s3"), ({"path": "../a"}, "cannot contain")):
                with self.assertRaisesRegex(AssertionError, reason):
                    api.done("POST", f"{url}/backups", {"target": {**TARGET, **change}})
