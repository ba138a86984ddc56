"""What members take for the instances that they have, idle and asked for their state. They are virtual: two processes
that wait instead of a container, all else is real. One member with its share of 10,000 on 30, unless told otherwise.
With more than three members also what they cost each other: joins, messages, losses, an evacuation, an upgrade."""
import argparse
import concurrent.futures
import os
import statistics
import subprocess
import sys
import time

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
from loopback import BIN, Cluster, upload_image  # noqa: E402
import members  # noqa: E402
from caching_server import caching_server  # noqa: E402
from state import median_ms, process_use  # noqa: E402

SETTLES_S = 15


def launch(cluster, n):
    member = cluster[n % len(cluster.members)]
    member.unix(120).done("POST", f"/1.0/instances?target={member.name}", {
        "name": f"v{n}", "start": True, "source": {"type": "image", "alias": "tiny"}})


def own_mib(pid: int) -> float:
    with open(f"/proc/{pid}/status") as f:
        return next(int(line.split()[1]) for line in f if line.startswith("RssAnon")) / 1024


def rest(c, seconds):
    time.sleep(SETTLES_S)
    before = [process_use(m)[0] for m in c.members]
    time.sleep(seconds)
    used = [process_use(m) for m in c.members]
    idle = [(after - b) / seconds for (after, _), b in zip(used, before)]
    own = [own_mib(m.process.pid) for m in c.members]
    print(f"idle {statistics.median(idle):.2%} of a core, {max(idle):.2%} at most; "
          f"{statistics.median(mib for _, mib in used):.0f} MiB, {max(mib for _, mib in used):.0f} at most; "
          f"without the pages of programs {statistics.median(own):.0f} MiB, {max(own):.0f} at most", flush=True)


def list_ms(client: str, folder: str) -> float:
    env = {**os.environ, "INCUS_DIR": folder, "INCUS_CONF": os.path.join(folder, "../client")}
    return median_ms(lambda _: subprocess.run([client, "list"], env=env, check=True, capture_output=True), 11)


def main():
    options = argparse.ArgumentParser(prog="tools/dev bench fleet", description=__doc__)
    options.add_argument("-m", "--members", type=int, default=1)
    options.add_argument("-i", "--instances", type=int, help="on each; 333, and 1,000 in all at most")
    options.add_argument("--idle", type=float, default=20, metavar="SECONDS")
    options.add_argument("--no-upgrade", dest="upgrade", action="store_false", help="it takes a second a member")
    options.add_argument("--real", action="store_true", help="real containers of a small image")
    options.add_argument("--client", metavar="INCUS", help="the stock client, to time its list, too")
    wanted = options.parse_args()
    if not wanted.real:
        os.environ["MUSTER_TEST_HELPER"] = os.path.join(BIN, "muster-virtual-box")
    are_many = wanted.members > 3
    with Cluster(1) as c:
        members.grow(c, wanted.members)
        if are_many:
            members.distribute_image(c)
            members.list_members(c)
            members.count_messages(c)
            rest(c, wanted.idle)
        else:
            upload_image(c[0].unix(60), c.folder)
        count = wanted.members * (min(333, 1000 // wanted.members) if wanted.instances is None else wanted.instances)
        began = time.monotonic()
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            list(pool.map(lambda n: launch(c, n), range(count)))
        print(f"{count} launched, {count / (time.monotonic() - began):.0f}/s", flush=True)
        rest(c, wanted.idle)
        for recursion in (1, 2):
            client = c[0].unix(60)
            took = median_ms(lambda _: client.get(f"/1.0/instances?recursion={recursion}"), 30 // wanted.members + 5)
            print(f"recursion={recursion}: {took:.1f} ms", flush=True)
        silent = [i["name"] for i in client.get("/1.0/instances?recursion=2").metadata if not i["state"]]
        print(f"{len(silent)} without a state: their members did not answer in time", flush=True)
        if wanted.client:
            with caching_server(c[0], os.path.join(c.folder, "remembered")) as bare:
                took, alone = (list_ms(wanted.client, folder) for folder in (c[0].dir, bare))
            print(f"incus list: {took:.0f} ms; the client alone, with the same answers lying ready: {alone:.0f} ms", flush=True)
        if are_many:
            members.evacuate(c)
            members.measure_recoveries(c)
        if are_many and wanted.upgrade:
            members.upgrade(c)


if __name__ == "__main__":
    main()
