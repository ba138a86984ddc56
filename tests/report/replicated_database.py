"""Runs pgbench in a container, with and without a replica."""
import concurrent.futures
import contextlib
import functools
import glob
import os
import random
import re
import shutil
import statistics
import subprocess
import time

import databases
from loopback import put_image, wait_for
from report_cluster import ReportCluster
from report_tables import medians, percentile, table

RUN_S = 40  # longer than the 30 s after which btrfs frees deleted snapshots
BASELINE_S = 60
PAGE_BYTES = 8192
SMALL_NODES = "-n 4096"
SERVER = """as="/usr/bin/setpriv --reuid=70 --regid=70 --clear-groups"
[ -e /pg ] || { mkdir /pg; chown 70:70 /pg; $as initdb -D /pg -A trust --no-locale -U postgres; }
exec $as postgres -D /pg -h '' -k /tmp -c jit=off"""


def shell(cluster, script):
    """Returns the output of a script in the container."""
    client = cluster[2].unix(900)
    request = {"command": ["sh", "-c", f"exec 2>&1; {script}"], "environment": {"PGHOST": "/tmp", "PGUSER": "postgres"}, "record-output": True}
    return client.get(client.done("POST", "/1.0/instances/c0/exec", request, 900)["metadata"]["output"]["1"]).body.decode()


def fragment_table(cluster):
    """Rewrites the largest table of the idle database in random order, as minutes of pgbench would. Each extent makes snapshots more costly."""
    assert "tps" in shell(cluster, "echo CHECKPOINT | pgbench -n -t 1 -f -")
    paths = glob.glob(f"{cluster[2].root}/proc/{cluster.container('c0').pid}/root/pg/base/*/*")
    path = max(paths, key=os.path.getsize)
    offsets = list(range(0, os.path.getsize(path), PAGE_BYTES))
    random.shuffle(offsets)
    with open(path, "r+b", buffering=0) as file:
        for count, offset in enumerate(offsets, 1):
            os.pwrite(file.fileno(), os.pread(file.fileno(), PAGE_BYTES, offset), offset)
            if count % 500 == 0:
                os.fsync(file.fileno())


@contextlib.contextmanager
def database(create_options):
    with ReportCluster(3) as cluster:
        cluster.use_btrfs("12GiB", create_options)
        put_image(cluster.api, databases.make_image(cluster.folder, f"{cluster.folder}/tiny.tar.gz", {"postgres": SERVER}), "database")
        cluster.launch_many(1, "database")
        wait_for(lambda: "done in" in shell(cluster, "pgbench -i -q -s 10"), 120, 1)
        fragment_table(cluster)
        pgbench(cluster, 15)  # the first run is slow, because it allocates the blocks of the pool's loop file
        os.sync()
        yield cluster


def pgbench(cluster, duration_s, meanwhile=lambda: time.sleep(0.5)):
    """Returns the transactions per second. Calls `meanwhile` repeatedly during the run."""
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        output = pool.submit(shell, cluster, f"pgbench -c 4 -T {duration_s}")
        while not output.done():
            meanwhile()
    found = re.search(r"tps = ([\d.]+)", output.result())
    assert found, output.result()
    return float(found[1])


def observed(cluster, duration_s):
    """Returns the transactions per second, and samples of the replica's status."""
    samples = []

    def sample():
        time.sleep(random.uniform(0.1, 0.3))
        samples.extend(cluster.complete_replicas())
    return pgbench(cluster, duration_s, sample), samples


def with_bare_btrfs(cluster):
    """Returns the transactions per second while the programs of btrfs copy the container to n2 every second."""
    source, target = (f"{host.dir}/storage-pools/fast/bare" for host in (cluster[2], cluster[1]))
    numbers = []

    def copy():
        began, number = time.monotonic(), len(numbers)
        cluster[2].run("btrfs", "subvolume", "snapshot", "-r", f"{cluster[2].dir}/containers/c0/upper", f"{source}/{number}")
        parent = ["-p", f"{source}/{number - 1}"] if numbers else []
        with subprocess.Popen([*cluster[2].prefix, "btrfs", "-q", "send", *parent, f"{source}/{number}"], stdout=subprocess.PIPE) as sender:
            subprocess.run([*cluster[1].prefix, "btrfs", "-q", "receive", target], stdin=sender.stdout, stdout=subprocess.DEVNULL, check=True)
        cluster[1].run("sync", "--file-system", target)
        delete_last()
        numbers.append(number)
        time.sleep(max(0, began + 1 - time.monotonic()))

    def delete_last():
        for host, directory in ((cluster[2], source), (cluster[1], target)) if numbers else ():
            host.run("btrfs", "subvolume", "delete", f"{directory}/{numbers[-1]}")
    for host, directory in ((cluster[2], source), (cluster[1], target)):
        os.makedirs(host.root + directory, exist_ok=True)
    copy()
    rate = pgbench(cluster, RUN_S, copy)
    delete_last()
    return rate


def stop_replication(cluster):
    cluster.change_profile(config={"cluster.replicas": "0"})
    wait_for(lambda: not cluster.complete_replicas(), 120, 1)


def compare(create_options):
    with database(create_options) as cluster:
        before = pgbench(cluster, RUN_S // 2)
        bare = with_bare_btrfs(cluster)
        cluster.protect(1)
        wait_for(lambda: cluster.complete_replicas()[0]["age_ms"] < 1000, 60, 0.2)
        replicated = pgbench(cluster, RUN_S)
        _, samples = observed(cluster, RUN_S // 2)  # a separate run, because sampling takes processor time
        stop_replication(cluster)
        alone = (before + pgbench(cluster, RUN_S // 2)) / 2
        return alone, bare, bare / alone, replicated, replicated / alone, percentile([one["age_ms"] for one in samples], 99) / 1000


def measure(runs):
    rows = []
    for pool, create_options in (("default", ""), (f"`{SMALL_NODES}`", SMALL_NODES)):
        alone, bare, bare_share, replicated, share, age = medians(runs, functools.partial(compare, create_options))
        rows += [[pool, "no replica", f"{alone:.0f}", "100 %", ""],
                 [pool, "limit: `btrfs send` piped into `btrfs receive` every second", f"{bare:.0f}", f"{100 * bare_share:.0f} %", ""],
                 [pool, "one replica", f"{replicated:.0f}", f"{100 * share:.0f} %", f"{age:.1f} s"]]
    return table(["pool", "", "transactions per second", "relative to no replica", "age of the replica, 99th percentile"], rows)


def soak(minutes):
    with database(SMALL_NODES) as cluster:
        before = pgbench(cluster, BASELINE_S)
        cluster.protect(1)
        rates, ages = [], []
        pools = [f"{host.root}{host.dir}/storage-pools/fast" for host in cluster.hosts]
        for minute in range(5, minutes + 5, 5):
            rate, samples = observed(cluster, 300)
            rates.append(rate)
            ages += [one["age_ms"] for one in samples]
            print(f"minute {minute}: {rate:.0f} transactions/s; age {percentile([one['age_ms'] for one in samples], 99)} ms at the 99th percentile; "
                  f"median sync {statistics.median(one['took_ms'] for one in samples):.0f} ms; "
                  f"snapshots {[len(glob.glob(f'{pool}/replicas/*/round-*')) for pool in pools]}; "
                  f"MiB used {[shutil.disk_usage(pool).used >> 20 for pool in pools]}; "
                  f"MiB of files {shell(cluster, 'du -sm /pg').split()[0]}", flush=True)
        print(f"all {minutes} minutes: {statistics.mean(rates):.0f} transactions/s; "
              f"age {percentile(ages, 99)} ms at the 99th percentile of {len(ages)} samples, and at most {max(ages)} ms", flush=True)
        stop_replication(cluster)
        print(f"without a replica: {before:.0f} transactions/s before, {pgbench(cluster, BASELINE_S):.0f} afterwards")
