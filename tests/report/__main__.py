"""Measures this build, and rewrites the tables of docs/reference/performance.md. Needs root and a quiet machine."""
import argparse
import hashlib
import importlib
import os
import platform
import re
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path[1:1] = [str(ROOT / name) for name in ("tools", "tests/cluster", "tests/guest", "tests/storage", "tests/machines", "tests/chaos")]

from loopback import BIN  # noqa: E402
from report_tables import replace_table, table  # noqa: E402

PAGE = ROOT / "docs/reference/performance.md"
RESULTS = ROOT / "build/bench/report"
SECTIONS = ("mass_failover", "idle_replicas", "replicated_database", "mass_start", "beside_etcd", "leader_loss", "beside_incus", "transfers",
            "stream_limits", "volume_drivers")


def describe_machine(runs):
    model = re.search(r"model name\s*: (.*)", Path("/proc/cpuinfo").read_text())
    memory_gib = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / 2**30
    return table(["processor", "cores", "memory", "system", "runs"],
                 [[model[1] if model else platform.machine(), os.cpu_count(), f"{memory_gib:.0f} GiB",
                   f"{platform.freedesktop_os_release()['PRETTY_NAME']}, Linux {platform.release().split('-')[0]}", runs]])


def result_file(section, runs):
    """Returns a path that is specific to the programs, the number of runs and this boot of the machine."""
    inputs = (Path(BIN, "musterd"), Path(BIN, "muster-box"), Path("/proc/sys/kernel/random/boot_id"))
    return RESULTS / f"{section}.{runs}.{hashlib.sha256(b''.join(path.read_bytes() for path in inputs)).hexdigest()[:12]}"


def main():
    parser = argparse.ArgumentParser(prog="tools/dev bench report", description=__doc__)
    parser.add_argument("--runs", type=int, default=3, choices=range(1, 10), help="each figure is the median of this many runs")
    parser.add_argument("--only", choices=SECTIONS, help="print one table, and leave the page unchanged")
    parser.add_argument("--resume", action="store_true", help="keep the tables that this build has already completed on this machine")
    parser.add_argument("--database-minutes", type=int, help="instead, replicate a database for this long, and print figures every five minutes")
    options = parser.parse_args()
    if os.geteuid() != 0:
        parser.error("the benchmarks start containers: run this command as root")
    RESULTS.mkdir(parents=True, exist_ok=True)
    if options.database_minutes:
        importlib.import_module("replicated_database").soak(options.database_minutes)
    elif options.only:
        text = importlib.import_module(options.only).measure(options.runs)
        result_file(options.only, options.runs).write_text(text)
        print(text)
    else:
        for section in SECTIONS:  # each in a process of its own, because sections enter namespaces
            if not (options.resume and result_file(section, options.runs).exists()):
                subprocess.run([sys.executable, Path(__file__).parent, "--only", section, f"--runs={options.runs}"], check=True)
        page = replace_table(Path(__file__).with_name("page.template").read_text(), "machine", describe_machine(options.runs))
        for section in SECTIONS:
            page = replace_table(page, section, result_file(section, options.runs).read_text())
        PAGE.write_text(page)


if __name__ == "__main__":
    main()
