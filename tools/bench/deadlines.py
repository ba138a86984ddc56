"""Measures how soon a member answers when it cannot serve a request. Needs root.

The tests check only that these requests are answered, because a loaded machine would miss the exact figures."""
import statistics
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / "tools"), str(ROOT / "tests/cluster")]
import hosts  # noqa: E402
import loopback  # noqa: E402

RUNS = 3


def seconds_until(statuses: set[int], request: Callable[[], Any]) -> float:
    began = time.monotonic()
    answer = request()
    if answer.status not in statuses:
        raise RuntimeError(f"Expected the status {statuses}, but the member answered {answer}")
    return time.monotonic() - began


def measure_lost_quorum() -> dict[str, float]:
    with loopback.Cluster(3) as cluster:
        cluster.wait_voters(3)
        client = cluster[2].unix()
        for member in cluster.members[:2]:
            member.kill()

        def write() -> Any:
            return client.ask("POST", "/1.0/profiles", {"name": "refused"})
        return {"first write after the quorum is lost": seconds_until({503, 504}, write),
                "later write without a quorum": seconds_until({503}, write),
                "stale read without a quorum": seconds_until({200}, lambda: client.get("/1.0/profiles"))}


def measure_vanished_member() -> dict[str, float]:
    with hosts.Hosts(3) as cluster:
        client = cluster.api
        healthy = seconds_until({200}, lambda: client.get("/1.0?target=n2"))
        hosts.run("ip", "link", "set", cluster[1].link, "down")
        return {"limit: request for a healthy member": healthy,
                "request for a member whose link is cut": seconds_until({503}, lambda: client.get("/1.0?target=n2"))}


def main() -> None:
    runs = [measure_lost_quorum() | measure_vanished_member() for _ in range(RUNS)]
    print(f"{'seconds until the answer':<42}{'median':>8}{'worst':>8}")
    for name in runs[0]:
        times = [run[name] for run in runs]
        print(f"{name:<42}{statistics.median(times):8.3f}{max(times):8.3f}")


if __name__ == "__main__":
    main()
