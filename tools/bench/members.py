"""Measures the message cost and the recovery times of a cluster with many members, for `tools/dev bench fleet`."""
import signal
import statistics
import subprocess
import time
from typing import Any, Callable

from loopback import upload_image, wait_for
from state import median_ms

COUNTED = ("muster_link_messages_sent_total", "muster_member_requests_total", "muster_member_handshakes_total")
REST_S = 3.0
SUSPEND_S = 5.0


def seconds(work: Callable[[], object]) -> float:
    began = time.monotonic()
    work()
    return time.monotonic() - began


def running(cluster: Any) -> list[Any]:
    return [m for m in cluster.members if m.is_running()]


def last_follower(cluster: Any) -> Any:
    """Returns the last running member that is not the leader. In a large cluster that member is a spare, like most members."""
    return next(m for m in reversed(running(cluster)) if m.status()["role"] != "leader")


def write(member: Any) -> None:
    """Sends a write through the member, and retries until the write succeeds."""
    client = member.unix(15)
    wait_for(lambda: client.ask("PATCH", "/1.0/profiles/default", {"description": str(time.time())}).status == 200, 60, 0.005)


def wait_converged(cluster: Any) -> None:
    """Waits until each running member reaches all other running members and has applied the committed log."""
    names = {m.name for m in running(cluster)}
    commit = max(m.status()["commit"] for m in running(cluster)[:5])

    def has_converged(member: Any) -> bool:
        said = member.status()
        return bool(said["leader"] and said["applied"] >= commit and {m["name"] for m in said["members"] if m["reachable"]} == names)
    for m in running(cluster):
        wait_for(lambda: has_converged(m), 120, 0.1)


def counted(cluster: Any) -> list[float]:
    """Returns the value of each metric in COUNTED, summed over all running members."""
    sums = dict.fromkeys(COUNTED, 0.0)
    for m in running(cluster):
        for line in m.unix(30).get("/1.0/metrics").body.decode().split("\n"):
            if line.startswith(COUNTED):
                sums[line.split()[0].split("{")[0]] += float(line.split()[-1])
    return list(sums.values())


def cost(cluster: Any, work: Callable[[], object], idle: list[float]) -> tuple[list[float], float]:
    """Runs `work` and waits one second. Returns how much each counter grew beyond its idle rate, and the elapsed seconds."""
    began = time.monotonic()
    before = counted(cluster)
    work()
    time.sleep(1)
    took = time.monotonic() - began
    return [after - was - rate * took for after, was, rate in zip(counted(cluster), before, idle)], took


def count_messages(cluster: Any) -> None:
    """Prints the messages, requests and handshakes that each kind of request causes, using one sequential client on the last follower."""
    time.sleep(REST_S)
    total, took = cost(cluster, lambda: time.sleep(9), [0.0] * len(COUNTED))
    idle = [one / took for one in total]
    member = last_follower(cluster)
    client = member.unix(30)

    def paused() -> None:
        write(member)
        time.sleep(0.3)

    def event() -> None:
        client.done("GET", "/1.0/instances/heard/metadata")  # this read emits an event but writes nothing to the Raft log

    client.done("POST", f"/1.0/instances?target={member.name}", {"name": "heard", "start": True, "source": {"type": "image", "alias": "tiny"}})
    rows: list[tuple[str, int, Callable[[], object]]] = [
        ("a read", 1000, lambda: client.get("/1.0/profiles/default")), ("a write, alone", 20, paused),
        ("a write of many", 1000, lambda: write(member)), ("a read with an event", 1000, event),
        ("a join", 1, lambda: cluster.add("last"))]
    print(f"{len(cluster.members)} members: messages, requests, handshakes")
    print(f"  {'an idle second':22}", *(f"{one:8.1f}" for one in idle))
    for name, times, once in rows:
        time.sleep(1)
        found, _ = cost(cluster, lambda: [once() for _ in range(times)], idle)
        print(f"  {name:22}", *(f"{one / times:8.1f}" for one in found), flush=True)
    client.done("PUT", "/1.0/instances/heard/state", {"action": "stop", "force": True})
    client.done("DELETE", "/1.0/instances/heard")


def grow(cluster: Any, count: int) -> None:
    """Adds members until there are `count`. Prints the join times, measured from the token request until the new server is ready."""
    took = [seconds(lambda: cluster.add(f"n{n + 1}")) for n in range(len(cluster.members), count)]
    if took:
        print(f"joins: {statistics.median(took):.2f} s, the last ten {statistics.median(took[-10:]):.2f} s, {max(took):.2f} s at most", flush=True)


def distribute_image(cluster: Any) -> None:
    client = cluster[0].unix(300)
    client.done("PATCH", "/1.0", {"config": {"cluster.images_minimal_replica": "-1"}})
    print(f"an image to all: {seconds(lambda: upload_image(client, cluster.folder)):.2f} s", flush=True)


def list_members(cluster: Any) -> None:
    client = last_follower(cluster).unix(30)
    print(f"cluster list: {median_ms(lambda _: client.get('/1.0/cluster/members?recursion=1')):.1f} ms", flush=True)


def evacuate(cluster: Any) -> None:
    client, name = cluster[0].unix(300), last_follower(cluster).name
    for action in ("evacuate", "restore"):
        took = seconds(lambda: client.done("POST", f"/1.0/cluster/members/{name}/state", {"action": action}, 300))
        print(f"{action} one member: {took:.2f} s", flush=True)


def recover(cluster: Any, what: str, fault: Callable[[], object]) -> None:
    time.sleep(REST_S)
    asked = last_follower(cluster)
    fault()
    written = seconds(lambda: write(asked))
    print(f"{what}: the next write after {written:.2f} s, whole after {written + seconds(lambda: wait_converged(cluster)):.2f} s", flush=True)


def measure_recoveries(cluster: Any) -> None:
    def suspend_all() -> None:
        for sig, pause in ((signal.SIGSTOP, SUSPEND_S), (signal.SIGCONT, 0.0)):
            for m in running(cluster):
                m.process.send_signal(sig)
            time.sleep(pause)

    def cut_links() -> None:
        ports = " or ".join(f"dport = :{m.port}" for m in cluster.members)
        subprocess.run(["ss", "-K", "-t", f"dst 127.0.0.1 and ( {ports} )"], check=True, capture_output=True)

    recover(cluster, f"all held up for {SUSPEND_S:.0f} s", suspend_all)
    recover(cluster, "all links cut", cut_links)
    for _ in range(3):
        leader = cluster.leader()
        recover(cluster, "leader killed", leader.kill)
        cluster.restart(leader)
        wait_converged(cluster)


def upgrade(cluster: Any) -> None:
    """Times a rolling upgrade of all members to musterd-next, the same build with the next feature level."""
    level = cluster[0].status()["level"]
    began = time.monotonic()
    for m in cluster.members:
        m.kill(signal.SIGTERM)
        m.program = "musterd-next"
        cluster.restart(m)
        write(m)
    wait_for(lambda: cluster[0].status()["level"] > level, 60)
    print(f"upgrade of all: {time.monotonic() - began:.0f} s", flush=True)
