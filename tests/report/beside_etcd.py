"""Compares the cluster database with etcd, by `tools/dev bench`."""
import json
import subprocess
import sys
import tempfile

from loopback import ROOT
from report_tables import table

RATES = {"write": "writes per second", "read": "linearizable reads per second"}
TIMES = {"leader killed": "until the next write after the leader is killed", "leader stopped": "until the next write after the leader freezes"}


def measure(runs):
    with tempfile.NamedTemporaryFile() as results:
        subprocess.run([sys.executable, f"{ROOT}/tools/bench", "--only", "write", "read", "failover", "--clients", "1", "32", "128", "--no-plain",
                        f"--rounds={runs}", f"--kills={runs}", "--seconds=2", f"--json={results.name}"], check=True)
        measured = json.load(results)["rows"]
    rows = []
    for one in measured:
        what, metric = one["what"], "rate" if one["what"] in RATES else "seconds"
        own, peer, limit = (one["columns"].get(name, {}).get(metric, {}).get("median") for name in ("muster", "etcd grpc", "limit"))
        if what in RATES:
            assert one["columns"]["muster"]["errors"] == 0, one
            rows.append([RATES[what], one["clients"], f"{own:,.0f}", f"{peer:,.0f}", f"{own / peer:.1f}", f"{limit:,.0f}" if limit else ""])
        elif what in TIMES:
            rows.append([TIMES[what], "", f"{own:.2f} s", f"{peer:.2f} s", f"{own / peer:.2f}", ""])
    version = subprocess.check_output(["etcd", "--version"], text=True).split()[2]
    return table(["", "clients", "muster", f"etcd {version}", "ratio", "limit: a bare replicated log"], rows)
