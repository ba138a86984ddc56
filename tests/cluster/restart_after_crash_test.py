"""Tests that a server restarts after a crash with the state that it had applied, and without the files of interrupted writes."""
import base64
import glob
import hashlib
import os
import shutil
import signal
import ssl
import unittest

from clients import make_certificate, run_in
from holding import is_alive
from loopback import Cluster, upload_image, wait_for

TINY = {"type": "image", "alias": "tiny"}


class RestartAfterCrash(unittest.TestCase):
    def test_restart_after_a_crash_does_not_restore_revoked_access_or_removed_devices(self) -> None:
        c = self.enterContext(Cluster(3))
        c.wait_voters(3)
        alone, admin = c[1], c[0].unix(60)
        upload_image(admin, c.folder)
        gone = make_certificate(c.folder, "gone")
        with open(gone[0]) as f:
            der = ssl.PEM_cert_to_DER_cert(f.read())
        admin.done("POST", "/1.0/certificates", {"type": "client", "name": "gone", "certificate": base64.b64encode(der).decode()})
        os.mkdir(f"{c.folder}/taken")
        disk = {"type": "disk", "source": f"{c.folder}/taken", "path": "/mnt/taken"}
        admin.done("POST", "/1.0/instances?target=n2", {"name": "old", "start": True, "source": TINY, "devices": {"taken": disk}})
        alone.kill(signal.SIGTERM)  # a clean shutdown saves the state up to this point on disk
        c.restart(alone)
        wait_for(lambda: all(one["reachable"] for m in c.members for one in m.status()["members"]))

        admin = alone.unix(60)
        admin.done("DELETE", f"/1.0/certificates/{hashlib.sha256(der).hexdigest()}")
        admin.done("PUT", "/1.0/instances/old", admin.get("/1.0/instances/old").metadata | {"devices": {}})
        admin.done("POST", "/1.0/instances?target=n2", {"name": "new", "start": True, "source": TINY})
        pids = [admin.get(f"/1.0/instances/{name}/state").metadata["pid"] for name in ("old", "new")]
        for m in c.members:
            m.kill()
        alone.start().wait_ready()

        admin = alone.unix(60)
        self.assertEqual(alone.tls(*gone).get("/1.0/instances").status, 403)
        self.assertEqual(sorted(admin.get("/1.0/instances").metadata), ["/1.0/instances/new", "/1.0/instances/old"])
        mounts = run_in(admin, "old", "cat", "/proc/mounts")[1]
        self.assertEqual(("/proc" in mounts, "/mnt/taken" in mounts), (True, False))
        self.assertEqual(alone.muster("shutdown", timeout=60).returncode, 0)
        self.assertEqual([pid for pid in pids if is_alive(pid)], [])

    def test_start_removes_the_temporary_files_of_interrupted_writes(self) -> None:
        server = self.enterContext(Cluster(1))[0]
        upload_image(server.unix(60), os.path.dirname(server.dir))
        server.unix(60).done("POST", "/1.0/instances", {"name": "kept", "source": TINY})
        server.kill()
        kept = [path for pattern in ("begun/i*", "made/pool-*") for path in glob.glob(f"{server.dir}/{pattern}") if not path.endswith(".new")]
        self.assertEqual({os.path.basename(os.path.dirname(path)) for path in kept}, {"begun", "made"})
        for path in kept:
            shutil.copy(path, f"{path}0.new")
        kept.append(shutil.copy(kept[0], f"{server.dir}/notes.new"))  # an operator's file
        server.start().wait_ready()
        self.assertEqual(glob.glob(f"{server.dir}/*/*0.new"), [])
        self.assertEqual([path for path in kept if not os.path.exists(path)], [])


if __name__ == "__main__":
    unittest.main()
