"""A backup of a running cluster, everything lost, and the cluster again: on one server, then on as many as wanted."""
import glob
import os
import unittest

from clients import run_in
from loopback import Cluster, Member, upload_image, wait_for

ROOT = {"root": {"type": "disk", "path": "/", "pool": "there"}}
SEEN = ["/1.0/projects", "/1.0/profiles"]


def seen(m):
    """What users have made, as the member shows it."""
    answers = [m.unix().get(f"{url}?recursion=1&consistency=strict") for url in SEEN]
    return [a.metadata for a in answers] if all(a.status == 200 for a in answers) else None


def lose(cluster):
    for m in cluster.members:
        if m.is_running():
            m.kill()
        m.lose_data_dir()


class Backup(unittest.TestCase):
    def test_everything_is_lost_but_the_backup(self):
        with Cluster(3) as c:
            c.wait_voters(3)
            for n in range(20):
                c[n % 3].unix().done("POST", "/1.0/profiles", {"name": f"p{n}", "config": {"user.n": str(n)}})
            before, shown = seen(c[0]), self.certificate_of(c[0])
            file = os.path.join(c.folder, "backup")
            done = c[1].muster("backup", file)  # a follower has everything that was answered, too
            self.assertEqual(done.returncode, 0, done.stderr)
            lose(c)
            self.refuses_what_is_damaged(c[0], file)
            self.restore(c[0], file, "n1")
            wait_for(lambda: seen(c[0]) == before)
            self.assertEqual(self.certificate_of(c[0]), shown)  # clients trust it as before
            self.assertIn("already contains a cluster member", self.again(c[0], file))
            for m in c.members[1:]:
                self.join(m, c[0])
            wait_for(lambda: seen(c[2]) == before, 40)
            c.wait_voters(3)
            c[2].unix().done("POST", "/1.0/profiles", {"name": "after"})

    def restore(self, m, file, name):
        done = m.muster("restore", file, "--name", name)
        self.assertEqual(done.returncode, 0, done.stderr)
        m.start().wait_ready()

    def join(self, m, through):
        token = wait_for(lambda: through.muster("token", m.name, "--replace").stdout.strip())
        m.start("--join", token).wait_ready()

    def again(self, m, file):
        m.kill()
        refused = m.muster("restore", file, "--name", "n1")
        self.assertEqual(refused.returncode, 1)
        m.start().wait_ready()
        return refused.stderr

    def certificate_of(self, m):
        return m.unix().get("/1.0").metadata["environment"]["certificate"]

    def refuses_what_is_damaged(self, m, file):
        """Nothing is begun with it."""
        with open(file, "rb") as f:
            whole = f.read()
        for changed in (whole[:-1], whole[:-9] + b"x" + whole[-8:], whole[len(whole) // 2:]):
            with open(file + ".bad", "wb") as f:
                f.write(changed)
            for more in (["--dry-run"], ["--name", "n1"]):
                refused = m.muster("restore", file + ".bad", *more)
                self.assertEqual(refused.returncode, 1, refused.stdout)
                self.assertIn("not a complete backup", refused.stderr)
        self.assertEqual(m.muster("restore", file, "--dry-run").returncode, 0)
        self.assertIn("no member n9", m.muster("restore", file, "--name", "n9").stderr)
        self.assertFalse(os.path.exists(os.path.join(m.dir, "identity")))

    def test_a_server_of_its_own_has_no_cluster_to_keep(self):
        with Cluster(0) as c:
            m = Member(c.folder, "n1")
            c.members.append(m)
            m.start().wait_ready()
            self.assertIn("is not clustered", m.muster("backup", os.path.join(c.folder, "backup")).stderr)

    def test_what_the_backup_does_not_know_is_taken_up(self):
        """A pool is left of a server. What was made there since the backup stays, and comes back as it was."""
        with Cluster(1) as c:
            upload_image(c[0].unix(60), c.folder)
            elsewhere = os.path.join(c.folder, "elsewhere")
            os.mkdir(elsewhere, 0o711)
            client = c[0].unix(60)
            client.done("POST", "/1.0/storage-pools", {"name": "there", "driver": "dir", "config": {"source": elsewhere}})
            self.fill(client, "c1", "v1")
            file = os.path.join(c.folder, "backup")
            self.assertEqual(c[0].muster("backup", file).returncode, 0)
            self.fill(client, "c2", "v2")
            wait_for(lambda: [b"shot" in open(f, "rb").read() for f in glob.glob(elsewhere + "/*/*/record")] == [True] * 4, 30)
            shown = client.get("/1.0/instances/c2?recursion=1").metadata
            lose(c)
            self.restore(c[0], file, "n1")
            client = c[0].unix(60)
            pools = {"pools": [{"name": "default"}, {"name": "there"}]}
            found = wait_for(lambda: client.ask("POST", "/internal/recover/validate", pools).metadata)
            self.assertEqual(found["DependencyErrors"], [])
            self.assertEqual(sorted((v["name"], v["type"], v["project"], v["pool"], v["snapshotCount"]) for v in found["UnknownVolumes"]),
                             [(name, kind, "default", "there", 1) for kind, names in (("container", ("c1", "c2")), ("custom", ("v1", "v2"))) for name in names])
            third = {"name": "c3", "source": {"type": "none"}, "devices": ROOT}  # in nobody's way
            begun = wait_for(lambda: client.ask("POST", "/1.0/instances", third).json["operation"])  # once it has found its pool
            self.assertEqual(client.get(f"{begun}/wait?timeout=60").metadata["status"], "Success")
            client.done("POST", "/internal/recover/import", pools)
            self.assertEqual(client.ask("POST", "/internal/recover/validate", pools).metadata["UnknownVolumes"], [])
            now = client.get("/1.0/instances/c2?recursion=1").metadata
            for key in ("config", "devices", "profiles", "architecture"):
                self.assertEqual({k: v for k, v in now[key].items() if k != "volatile.last_state.power"} if key == "config" else now[key],
                                 {k: v for k, v in shown[key].items() if k != "volatile.last_state.power"} if key == "config" else shown[key])
            for container, volume in (("c1", "v1"), ("c2", "v2")):
                client.done("PUT", f"/1.0/instances/{container}/state", {"action": "start"})
                self.assertEqual(run_in(client, container, "cat", "/root/f", "/v/f"), (0, f"now {container}\nin {volume}\n"))
                client.done("PUT", f"/1.0/instances/{container}/state", {"action": "stop", "force": True})
                client.done("PUT", f"/1.0/instances/{container}", {"restore": "shot"})
                client.done("PUT", f"/1.0/instances/{container}/state", {"action": "start"})
                self.assertEqual(run_in(client, container, "cat", "/root/f"), (0, f"then {container}\n"))
                client.done("PUT", f"/1.0/instances/{container}/state", {"action": "stop", "force": True})

    def fill(self, client, container, volume):
        client.done("POST", "/1.0/storage-pools/there/volumes/custom", {"name": volume})
        client.done("POST", "/1.0/instances", {
            "name": container, "start": True, "source": {"type": "image", "alias": "tiny"}, "config": {"user.of": container},
            "devices": {**ROOT, "v": {"type": "disk", "pool": "there", "source": volume, "path": "/v"}}})
        say = lambda text, file: self.assertEqual(run_in(client, container, "sh", "-c", f"echo {text} > {file}")[0], 0)
        say(f"then {container}", "/root/f")
        say(f"in {volume}", "/v/f")
        client.done("POST", f"/1.0/instances/{container}/snapshots", {"name": "shot"})
        say(f"now {container}", "/root/f")
        client.done("PUT", f"/1.0/instances/{container}/state", {"action": "stop", "force": True})
        client.done("POST", f"/1.0/storage-pools/there/volumes/custom/{volume}/snapshots", {"name": "shot"})


if __name__ == "__main__":
    unittest.main()
