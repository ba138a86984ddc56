"""/1.0/metrics: every series is documented, and Prometheus can read the page."""
import os
import re
import subprocess
import unittest

from clients import make_certificate, raw_tls, web_socket
from loopback import ROOT, free_port, upload_image, wait_for
from on_three import OnThree

# By the library that Prometheus's own project has for it.
PARSE = """import sys
from prometheus_client.openmetrics.parser import text_string_to_metric_families
for f in text_string_to_metric_families(sys.stdin.read()): print(f.name, f.type)"""
LINE = re.compile(r'([a-zA-Z_]+)(\{(\w+="([^"\\\n]|\\.)*",?)*\})? (\S+)$')


def families(page):
    """Name → type, of a page; fails where a line is none or belongs to no family."""
    found, now = {}, None
    for line in page.splitlines()[:-1]:
        if line.startswith("# HELP "):
            now = line.split()[2]
            assert now not in found, f"{now} comes twice"
            found[now] = "untyped"
        elif line.startswith("# TYPE "):
            found[now] = line.split()[3]
        else:
            match = LINE.match(line)
            of_family = {"counter": "_total", "histogram": "(_bucket|_sum|_count)"}.get(found[now], "")
            assert match and re.fullmatch(re.escape(now) + of_family, match[1]), line
            float(match[5])
    assert page.endswith("# EOF\n")
    return {name + "_total" * (kind == "counter"): kind for name, kind in found.items()}


class Metrics(OnThree):
    def page(self, member, path="/1.0/metrics"):
        return member.unix(20).ask("GET", path).body.decode()

    def test_every_series_is_documented(self):
        unix = self.cluster[0].unix(60)
        fingerprint = upload_image(unix, self.cluster.folder)
        made = unix.ask("POST", "/1.0/instances?target=n1",
                        {"name": "c1", "start": True, "source": {"type": "image", "fingerprint": fingerprint}})
        self.assertEqual(unix.get(made.json["operation"] + "/wait?timeout=60").metadata["status"], "Success")
        page = self.page(self.cluster[0])
        with open(os.path.join(ROOT, "docs/reference/metrics.md")) as f:
            listed = dict(re.findall(r"^\| `(\w+)` \| (\w+) \|", f.read(), re.M))
        self.assertEqual(families(page), listed)
        read = subprocess.run(["/usr/bin/python3", "-c", PARSE], input=page, capture_output=True, text=True)  # Debian's has the package
        self.assertIn("incus_cpu_seconds counter", read.stdout.splitlines(), read.stderr)
        self.assertRegex(page, r'incus_memory_MemTotal_bytes\{name="c1",project="default",type="container"\} \d\d+')
        self.assertRegex(page, r'incus_cpu_seconds_total\{cpu="0",mode="user",name="c1"')
        self.assertNotIn('name="c1"', self.page(self.cluster[1]), "it runs on another member")
        self.assertIn('muster_member_lag_entries{member="', self.page(self.cluster.leader()))
        for line in ('status{member="n2",status="Online"}', 'status{member="n2",status="online"}', 'role{member="n2",role="database"}',
                     'group{group="default",member="n2"}'):
            self.assertIn(f"incus_cluster_member_{line} 1\n", self.page(self.cluster[1]))

    def test_where_metrics_alone_are_served(self):
        node = self.cluster[1]
        port = free_port()
        node.unix().done("PATCH", "/1.0", {"config": {"core.metrics_address": f"127.0.0.1:{port}"}})

        def ask(path):
            with raw_tls(node, *self.pair, port=port) as s:
                s.sendall(f"GET {path} HTTP/1.1\r\nHost: m\r\nConnection: close\r\n\r\n".encode())
                return int(s.recv(100).split()[1])

        self.pair = make_certificate(self.cluster.folder, "stranger")
        self.assertEqual([ask(p) for p in ("/1.0/metrics", "/1.0", "/1.0/instances", "/healthz", "/readyz")], [403, 404, 404, 200, 200])
        for path in ("/1.0/events", "/1.0/operations/x/websocket?secret=x"):
            self.assertEqual(web_socket(raw_tls(node, *self.pair, port=port), path), 404, path)
        node.unix().done("PATCH", "/1.0", {"config": {"core.metrics_authentication": "false"}})
        self.assertEqual(ask("/1.0/metrics"), 200)
        node.unix().done("PATCH", "/1.0", {"config": {"core.metrics_address": "", "core.metrics_authentication": ""}})
        with self.assertRaises(OSError):
            ask("/healthz")

    def test_a_member_without_a_leader_is_alive_and_not_ready(self):
        self.assertEqual(self.cluster[0].unix().ask("GET", "/readyz").status, 200)
        others = [m for m in self.cluster.members if m is not self.cluster[0]]
        for m in others:
            m.kill()
        wait_for(lambda: self.cluster[0].unix().ask("GET", "/readyz").body == b"the cluster has no leader\n")
        self.assertEqual(self.cluster[0].unix().ask("GET", "/healthz").status, 200)
        for m in others:
            m.start().wait_ready()


if __name__ == "__main__":
    unittest.main()
