"""How long instances of a small image take to launch and to start, and how many a second; beside what liblxc alone
takes, and another server if its socket is given."""
import argparse
import concurrent.futures
import os
import statistics
import subprocess
import sys
import tempfile
import threading
import time

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
from loopback import BIN, ROOT, Client, Cluster, UnixConnection, upload_image

SOURCE = {"type": "image", "alias": "tiny"}


def timed(client, *asked):
    began = time.monotonic()
    client.done(*asked)
    return (time.monotonic() - began) * 1000


def launch(client, name):
    return timed(client, "POST", "/1.0/instances", {"name": name, "start": True, "source": SOURCE})


def change(client, name, action):
    return timed(client, "PUT", f"/1.0/instances/{name}/state", {"action": action, "force": True})


def remove(client, name):
    change(client, name, "stop")
    client.done("DELETE", f"/1.0/instances/{name}")


def one_by_one(client, rounds):
    """Medians: (ms to launch, ms to start)."""
    launches, starts = [], []
    for n in range(rounds + 1):  # the first unpacks the image
        launches.append(launch(client, "b0"))
        change(client, "b0", "stop")
        starts.append(change(client, "b0", "start"))
        remove(client, "b0")
    return statistics.median(launches[1:]), statistics.median(starts[1:])


def copies(client: Client, rounds: int) -> float:
    """Median ms to copy one that runs."""
    launch(client, "b0")
    took = []
    for _ in range(rounds):
        took.append(timed(client, "POST", "/1.0/instances", {"name": "b1", "source": {"type": "copy", "source": "b0", "live": False}}))
        client.done("DELETE", "/1.0/instances/b1")
    remove(client, "b0")
    return float(statistics.median(took))


def many(connects, count, clients):
    """Launches a second, by so many clients, each at a member of its own as far as there are; they run on."""
    own = threading.local()
    turns = iter(range(clients))

    def one(n):
        if not hasattr(own, "client"):
            own.client = connects[next(turns) % len(connects)]()
        launch(own.client, f"m{n}")
    began = time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(clients) as pool:
        list(pool.map(one, range(count)))
    return count / (time.monotonic() - began)


def bare(rounds, at_once=1):
    """What liblxc takes to start one from a plain folder: median ms, and starts a second; it ends them, too."""
    with tempfile.TemporaryDirectory(dir="/var/tmp") as top:
        os.chmod(top, 0o711)
        image = os.path.join(top, "image")
        subprocess.run([os.path.join(ROOT, "tools/make-image"), image], check=True)
        with open("/etc/subuid") as f:
            base = next((line.split(":")[1] for line in f if line.startswith("root:")), "1000000")
        folders = [os.path.join(top, str(n)) for n in range(at_once)]
        for folder in folders:
            os.mkdir(folder, 0o711)
            subprocess.run(["tar", "-C", folder, "-xf", image, "rootfs"], check=True)
            subprocess.run(["chown", "-hR", f"{base}:{base}", os.path.join(folder, "rootfs")], check=True)
        began = time.monotonic()
        running = [subprocess.Popen([os.path.join(BIN, "muster-bare-start"), folder, str(rounds)],
                                    stdout=subprocess.PIPE, text=True) for folder in folders]
        took = [float(line) for one in running for line in one.communicate()[0].split()]
        assert all(one.returncode == 0 for one in running), "liblxc alone does not start one"
        return statistics.median(took), len(took) / (time.monotonic() - began)


def monitors_kib(members):
    """Median of what a container takes beside its own processes."""
    found = []
    for m in members:
        for process in os.listdir("/proc"):
            try:
                with open(f"/proc/{process}/cmdline") as f:
                    if not f.read().startswith(f"[lxc monitor] {m.dir}"):
                        continue
                with open(f"/proc/{process}/smaps_rollup") as f:
                    found.append(next(int(line.split()[1]) for line in f if line.startswith("Pss:")))
            except (OSError, StopIteration):
                continue
    return statistics.median(found)


def show(name, client, rounds):
    launched, started = one_by_one(client, rounds)
    copied = copies(client, rounds)
    alone, _ = bare(rounds)
    _, most = bare(rounds, os.cpu_count())
    print(f"{name}: launch {launched:.1f} ms, start {started:.1f} ms, copy {copied:.1f} ms; liblxc alone {alone:.1f} ms, start x{started / alone:.1f}; "
          f"it alone on all cores {most:.0f}/s", flush=True)


def main():
    options = argparse.ArgumentParser(prog="tools/dev bench instances", description=__doc__)
    options.add_argument("-r", "--rounds", type=int, default=30)
    options.add_argument("--beside", metavar="SOCKET", help="of another server, whose image \"tiny\" is the same")
    wanted = options.parse_args()
    if wanted.beside:
        connect = lambda: Client(lambda: UnixConnection(wanted.beside, 120))
        show("the other", connect(), wanted.rounds)
        print(f"the other: 30 by 8 clients {many([connect], 30, 8):.0f}/s", flush=True)
        for n in range(30):
            remove(connect(), f"m{n}")
    for members, count in ((1, 30), (3, 100)):
        with Cluster(members) as c:
            c.wait_voters(members)
            upload_image(c[0].unix(60), c.folder)
            for m in c.members:
                c[0].unix(60).done("POST", f"/1.0/instances?target={m.name}", {"name": "first", "source": SOURCE})
                c[0].unix(60).done("DELETE", "/1.0/instances/first")
            if members == 1:
                show("muster", c[0].unix(60), wanted.rounds)
            rate = many([lambda m=m: m.unix(120) for m in c.members], count, 8)
            print(f"muster: {count} over {members} by 8 clients {rate:.0f}/s; beside each container's own processes "
                  f"{monitors_kib(c.members):.0f} KiB", flush=True)
            for n in range(count):
                remove(c[0].unix(60), f"m{n}")


if __name__ == "__main__":
    main()
