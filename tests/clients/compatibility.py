"""Writes docs/reference/compatibility.md from what was run: compatibility.py RESULTS NEXT CLIENT...

RESULTS has a line `PASS|FAIL|TIMEOUT test seconds …` for each test of Incus's own suite, NEXT the same for the
clustering tests of its next release; each CLIENT is a stock `incus`, with which the tests beside this file are run."""
import os
import re
import subprocess
import sys
import tempfile

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
# Why tests of Incus do not pass, by the kind of reason.
SQL = "changes the state by SQL"
OVERLAY = "compares folders of the data directory: snapshots of an overlay are its upper layers"
WHY = {
    "muster lacks it": {
        "database_no_disk_space": "sets values of 256 KiB: muster takes 64 KiB",
        "filemanip": "wants `raw.idmap` to give files of a container to root of the server: it holds for disks only",
        "filtering": "asks for network integrations, which need OVN itself",
        "idmap": "wants `raw.idmap` to give processes ids of the server, and to refuse ids that the container has "
                 "already: it holds for disks only",
    },
    "on purpose": {
        "clustering_events": "wants events to be lost while no event hub is up: members go on telling each other",
        "clustering_network": "wants one fixed address and MAC address for two instances, on two members: they belong to "
                              "one, because instances move",
        "clustering_shutdown_nodes": "wants no answers without a quorum: reads are answered, and marked as stale",
        "projects_restrictions": "expects a restricted project to see every host path unless some paths are named",
        "security_protection": "wants a start to be refused because files would be given other owners: none ever are",
    },
    "SQL only reads here": {
        "clustering_projects": SQL,
        "clustering_remove_raft_node": SQL,
        "container_devices_proxy": SQL,
        "container_recover": "loses its records by SQL; `incus admin recover` works",
        "image_expiry": SQL,
        "sql": SQL,
    },
    "it reads Incus's own files": {
        "container_devices_nic_bridged_filtering": "ends the DHCP server by a file of Incus's own form, and wants addresses "
                                                   "chosen anew by its ranges and leases",
        "migration": OVERLAY,
        "snap_restore": OVERLAY,
        "storage_volume_attach": "looks for a volume's folder by its name, and wants its owners shifted on disk",
    },
}
TESTS = ["incus_test", "projects_test", "journeys_test", "abroad_test", "console_test"]


def of_client(path):
    """A row of the table."""
    with tempfile.TemporaryDirectory() as home:
        version = subprocess.run([path, "--version"], capture_output=True, text=True, check=True,
                                 env={"HOME": home}).stdout.strip()
        counted = os.path.join(home, "incus")
        with open(counted, "w") as f:
            f.write(f'#!/bin/sh\necho >> {home}/commands\nexec {os.path.abspath(path)} "$@"\n')
        os.chmod(counted, 0o755)
        done = subprocess.run([sys.executable, "-W", "ignore", "-m", "unittest", "-v", *TESTS], cwd=HERE, text=True,
                              capture_output=True, env={**os.environ, "MUSTER_INCUS": counted,
                                                        "PYTHONPATH": os.path.join(ROOT, "tools")})
        commands = os.path.getsize(f"{home}/commands")
    ran = int(re.search(r"^Ran (\d+) tests", done.stderr, re.M)[1])
    return row(f"`incus` {version}, driven by our tests ({commands} calls)", ran,
               re.findall(r"^(?:FAIL|ERROR): (\w+)", done.stderr, re.M))


def ends_of_suite(path):
    with open(path) as f:
        return re.findall(r"^(PASS|FAIL|TIMEOUT) (\w+)", f.read(), re.M)


def row(what, ran, failed):
    return f"| {what} | {ran - len(set(failed))} of {ran} | {', '.join(f'`{name}`' for name in sorted(set(failed)))} |"


def main():
    results, of_next, *clients = sys.argv[1:]
    with open(os.path.join(ROOT, "docs/reference/differences.md")) as f:
        differences = len(re.findall(r"^\| (?!what \|)", f.read(), re.M))
    suites = {"Incus's own tests of a server and a cluster (6.0), unchanged": ends_of_suite(results),
              "Incus's own tests of a cluster (7.0), unchanged, with that client": ends_of_suite(of_next)}
    failed = {what: [name for end, name in ended if end != "PASS"] for what, ended in suites.items()}
    unexplained = set().union(*failed.values())
    reasons = "\n".join(f"| `{name}` | {kind} | {why} |" for kind, tests in WHY.items()
                        for name, why in tests.items() if name in unexplained)
    unexplained.difference_update(*WHY.values())
    assert not unexplained, f"WHY has no reason for {unexplained}"
    rows = "\n".join([*map(of_client, clients), *(row(what, len(ended), failed[what]) for what, ended in suites.items())])
    with open(os.path.join(ROOT, "docs/reference/compatibility.md"), "w") as f:
        f.write(f"""# What works with muster

Written by `tests/clients/compatibility.py` from what has run. A test of Incus counts as not passed whatever the reason; `clustering_network` needs dummy links, and is left out on kernels without them.

| what | passed | not passed |
|---|---|---|
{rows}

| test of Incus | kind of reason | why it does not pass |
|---|---|---|
{reasons}

[{differences} answers differ](differences.md); [some keys do nothing yet](configuration.md).
""")


if __name__ == "__main__":
    main()
