"""Three servers in namespaces, and the failover of a container when its server loses power: see `tools/dev demo`."""
import argparse
import atexit
import os
import shutil
import signal
import subprocess
import sys
import time

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
sys.path.insert(1, os.path.join(os.path.dirname(sys.path[0]), "tests/cluster"))
import hosts
import loopback

FOLDER = "/tmp/muster-demo"
THRESHOLD_S = 4
CLIENT = os.path.join(loopback.ROOT, "build/incus-client/incus")


def reaper_of(folder):
    """A process of its own session that cleans up once this one is gone."""
    return subprocess.Popen([sys.executable, os.path.join(loopback.ROOT, "tools/reaper.py"), folder],
                            stdin=subprocess.PIPE, start_new_session=True)


def say(text):
    print(text, flush=True)


def show(through):
    c = through.unix()
    say("\n  MEMBER  ADDRESS            STATUS   ROLES")
    for m in c.get("/1.0/cluster/members?recursion=1").metadata:
        say(f"  {m['server_name']:<7} {m['url'][8:]:<18} {m['status']:<8} {', '.join(m['roles'])}")
    say("")


def launch(cluster, name, on, script):
    """Launches a container that leases its address and runs the script at each boot."""
    container = cluster.create(name, on, {"eth0": {"type": "nic", "network": "lan", "name": "eth0"}})
    for path, text in (("/dhcp", hosts.DHCP_SCRIPT), ("/etc/init.d/rcS", f"#!/bin/sh\nudhcpc -q -T 1 -s /dhcp\n{script}\n")):
        push(cluster, name, path, text)
    container.change_state("start")
    return container.find()


def push(cluster, name, path, text):
    cluster.api.done("POST", f"/1.0/instances/{name}/files?path={path}", text, headers={"X-Incus-type": "file", "X-Incus-mode": "0755"})


def await_page(client, address):
    return loopback.wait_for(lambda: client.run("timeout", "1", "busybox", "wget", "-Y", "off", "-qO-", f"http://{address}/", check=False), 90, 0.1)


def tell(cluster):
    began = time.monotonic()
    first, second, third = [cluster.add(f"n{i + 1}") for i in range(3)]
    cluster.wait_voters(3)
    say(f"1. Three servers form a cluster in {time.monotonic() - began:.1f} s. Each has its own namespaces, and its data in {cluster.folder}.")
    loopback.upload_image(cluster.api, cluster.folder)
    cluster.api.done("POST", "/1.0/networks", {"name": "lan", "type": "ovn", "config": {"ipv4.address": "10.95.0.1/24", "ipv6.address": "none"}})
    web, client = launch(cluster, "hello", first, "httpd -h /root"), launch(cluster, "client", third, "")
    data = f"written on {first.name} at {time.strftime('%T')}"
    push(cluster, "hello", "/root/index.html", data)
    address, = loopback.wait_for(lambda: [one for one in web.addresses() if one.startswith("10.")])
    say(f'2. The container hello runs on {first.name}. http://{address}/ answers "{await_page(client, address)}".')
    cluster.api.done("PATCH", "/1.0", {"config": {"cluster.healing_threshold": str(THRESHOLD_S)}})
    protected = first.muster("protect", "hello", timeout=120)
    assert protected.returncode == 0, protected
    say("3. muster protect hello\n\n" + protected.stdout.rpartition("\n\n")[2])
    first.power_off()
    began = time.monotonic()
    say(f"4. {first.name} loses power. The cluster waits {THRESHOLD_S} s before it declares {first.name} lost.")
    page = await_page(client, address)
    took_s, location = time.monotonic() - began, second.unix().get("/1.0/instances/hello").metadata["location"]
    assert page == data and location != first.name, (page, location)
    say(f'5. After {took_s:.1f} s, hello runs on {location}. http://{address}/ answers "{page}".')
    cluster.restart(first)
    cluster.api.done("POST", f"/1.0/cluster/members/{first.name}/state", {"action": "restore"})
    loopback.wait_for(lambda: len(cluster.online()) == 3, 60)
    assert await_page(client, address) == data and web.find().host is first
    say(f"6. {first.name} has power again, and incus cluster restore has moved hello back with its data.")
    show(first)


def get_client():
    """The stock client, where it can be had."""
    with open(os.devnull, "w") as nowhere:
        subprocess.run(["timeout", "120", os.path.join(loopback.ROOT, "tools/get-incus-client"),
                        os.path.dirname(CLIENT)], stdout=nowhere, stderr=nowhere, check=False)
    return CLIENT if os.access(CLIENT, os.X_OK) else shutil.which("incus")


def open_door(member):
    """For one browser, until Ctrl-C. Gives where."""
    door = subprocess.Popen(member.muster_command("page"), stdout=subprocess.PIPE, text=True)
    atexit.register(door.kill)
    door.stdout.readline()
    return door.stdout.readline().strip()


def hints(cluster, client):
    b = os.path.relpath(loopback.BIN)
    incus = os.path.relpath(client) if client else "incus"
    with hosts.entered(f"/proc/self/fd/{cluster.before}", hosts.CLONE_NEWNET):  # the browser's network
        say(f"Web UI: {open_door(cluster[0])}")
    say("Try these commands as root in another terminal, from this directory:")
    if not client:
        say("  (the stock client could not be fetched: any incus 6.x client will do)")
    say(f"""  export INCUS_DIR={FOLDER}/n1
  {incus} cluster list
  {incus} list
  {incus} exec hello -- sh
  {incus} launch tiny another
  {b}/muster status
  {b}/muster drill hello --check http:80/
On real servers: docs/start/install.md. Ctrl-C stops everything and removes {FOLDER}.""")


def main():
    options = argparse.ArgumentParser(prog="tools/dev demo")
    options.add_argument("--once", action="store_true", help="Exit after the demo instead of waiting for Ctrl-C")
    wanted = options.parse_args()
    if os.path.exists(FOLDER) and subprocess.run(
            ["pgrep", "-f", f"musterd --data-dir {FOLDER}/"], stdout=subprocess.DEVNULL).returncode == 0:
        sys.exit(f"another demo runs in {FOLDER}: end it first")
    if os.path.exists(FOLDER):
        loopback.remove_folder(FOLDER)  # of one whose machine went down
    client = get_client()
    cluster = hosts.Hosts(0, folder=FOLDER)
    reaper = reaper_of(FOLDER)
    try:
        tell(cluster)
        hints(cluster, client)
        while not wanted.once:
            signal.pause()
    except KeyboardInterrupt:
        say("\ncleaning up")
    finally:
        for server in cluster.hosts:  # a server ends with its standard input, once its daemon has been reaped
            if server.is_running():
                server.kill()
            if server.power:
                server.power.communicate()
        reaper.stdin.close()
        reaper.wait()


if __name__ == "__main__":
    main()
