"""What deploy/ says is true: rules and dashboard ask for series that exist, and each alert is explained."""
import glob
import json
import os
import re
import subprocess
import unittest

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
DEPLOY = os.path.join(ROOT, "deploy")
RULES = os.path.join(DEPLOY, "prometheus/alerts.yml")


def text_of(*path):
    with open(os.path.join(ROOT, *path)) as f:
        return f.read()


def unknown_series(queries):
    known = set(re.findall(r"^\| `(\w+)` \|", text_of("docs/reference/metrics.md"), re.M))
    asked = {re.sub("_(bucket|sum|count)$", "", name) for name in re.findall(r"\b(?:incus|muster)_\w+", queries)}
    assert asked, queries
    return asked - known


class Compose(unittest.TestCase):
    def promtool(self, *words):
        done = subprocess.run([os.environ["PROMTOOL"], *words], capture_output=True, text=True, timeout=60)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_prometheus_takes_rules_and_configuration(self):
        self.promtool("check", "rules", RULES)
        self.promtool("check", "config", "--syntax-only", os.path.join(DEPLOY, "prometheus/prometheus.yml"))

    def test_alerts_fire_when_they_should(self):
        self.promtool("test", "rules", os.path.join(ROOT, "tests/deploy/alerts_test.yml"))

    def test_alerts_ask_for_series_that_exist(self):
        self.assertEqual(unknown_series("\n".join(re.findall(r"expr: (.*)", text_of(RULES)))), set())

    def test_the_dashboard_asks_for_series_that_exist(self):
        panels = json.loads(text_of(DEPLOY, "grafana/muster.json"))["panels"]
        for panel in panels:
            for target in panel["targets"]:
                with self.subTest(panel["title"], query=target["expr"]):
                    self.assertTrue("ALERTS" in target["expr"] or not unknown_series(target["expr"]))

    def test_each_alert_has_its_row(self):
        alerts = re.findall(r"alert: (\w+)", text_of(RULES))
        self.assertEqual(re.findall(r"^\| `(Muster\w+)` \|", text_of("docs/how-to/troubleshooting.md"), re.M), alerts)

    def test_scripts_are_clean(self):
        done = subprocess.run(["shellcheck", *glob.glob(os.path.join(DEPLOY, "*.sh"))], capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stdout)


if __name__ == "__main__":
    unittest.main()
