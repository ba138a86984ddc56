"""Writes docs/compatibility.md from what was run: compatibility.py RESULTS CLIENT...

RESULTS has a line `PASS|FAIL|TIMEOUT test seconds …` for each test of Incus's own suite; each CLIENT is a stock
`incus`, with which the tests beside this file are run."""
import os
import re
import subprocess
import sys
import tempfile

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
SQL = "changes the state by SQL, which only reads here"
# Of Incus's own tests.
WHY = {
    "clustering_events": "wants events to be lost while no event hub is up: members go on telling each other",
    "clustering_network": "wants one fixed address and MAC address for two instances, on two members: they belong to "
                          "one, because instances move",
    "clustering_projects": SQL,
    "clustering_remove_raft_node": SQL,
    "clustering_shutdown_nodes": "wants no answers without a quorum: reads are answered, and marked as stale",
    "container_devices_nic_bridged_filtering": "ends the DHCP server by a file of Incus's own form, and wants IPv6 addresses "
                                               "chosen by its leases",
    "container_devices_proxy": SQL,
    "container_recover": "loses its records by SQL, which only reads here; `incus admin recover` works",
    "filemanip": "wants `raw.idmap` to give files of a container to root of the server: it holds for disks",
    "filtering": "asks for network integrations, which need OVN itself",
    "database_no_disk_space": "fills the disk of Incus's database below a path that muster does not have",
    "idmap": "wants `raw.idmap` to give processes ids of the server: it holds for disks",
    "image_expiry": SQL,
    "migration": "compares folders of the data directory: snapshots of an overlay are its upper layers",
    "projects_restrictions": "wants system calls to be intercepted, and a restricted project to see each path of the server unless some are named",
    "security_protection": "wants files on disk to be given other owners, which `security.protection.shift` forbids: none ever are",
    "sql": SQL,
    "storage_volume_attach": "reads owners of a volume's files on disk, where they are as the container sees them",
    "snap_restore": "compares folders of the data directory: snapshots of an overlay are its upper layers",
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
    return row(f"`incus` {version}, driven by our tests ({commands} commands)", ran,
               re.findall(r"^(?:FAIL|ERROR): (\w+)", done.stderr, re.M))


def ends_of_suite(path):
    with open(path) as f:
        return re.findall(r"^(PASS|FAIL|TIMEOUT) (\w+)", f.read(), re.M)


def row(what, ran, failed):
    return f"| {what} | {ran - len(set(failed))} of {ran} | {', '.join(f'`{name}`' for name in sorted(set(failed)))} |"


def main():
    results, *clients = sys.argv[1:]
    with open(os.path.join(ROOT, "docs/differences.md")) as f:
        differences = len(re.findall(r"^\| (?!what \|)", f.read(), re.M))
    ended = ends_of_suite(results)
    failed = sorted(name for end, name in ended if end != "PASS")
    reasons = "\n".join(f"| `{name}` | {WHY[name]} |" for name in failed)
    rows = "\n".join([*map(of_client, clients),
                      row("Incus's own tests of a server and a cluster (6.0), unchanged", len(ended), failed)])
    with open(os.path.join(ROOT, "docs/compatibility.md"), "w") as f:
        f.write(f"""# What works with muster

Written by `tests/clients/compatibility.py` from what has run. A test of Incus counts as not passed also where it wants what muster does otherwise on purpose.

| what | passed | not passed |
|---|---|---|
{rows}

| test of Incus | why it does not pass |
|---|---|
{reasons}

[{differences} answers differ on purpose](differences.md); [some keys do nothing yet](configuration.md).
""")


if __name__ == "__main__":
    main()
