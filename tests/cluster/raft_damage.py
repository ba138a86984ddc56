"""Damages the Raft log and the state of a member that is not running."""
import json
import shutil
from pathlib import Path

SECTOR = 512


def written_logs(member):
    """Returns the log files that have records, in order, each with the offset at which its data ends."""
    ends = [(path, len(path.read_bytes().rstrip(b"\0"))) for path in sorted(Path(member.dir, "raft").glob("*.log"))]
    return [(path, end) for path, end in ends if end]


def overwrite(path, offset, data):
    with open(path, "r+b") as file:
        file.seek(offset)
        file.write(data)


def flip(path, offset):
    overwrite(path, offset, bytes([path.read_bytes()[offset] ^ 1]))


def delete_log_files(member):
    for path in Path(member.dir, "raft").glob("*.log"):
        path.unlink()


def delete_log_directory(member):
    shutil.rmtree(Path(member.dir, "raft"))


def zero_log_files(member):
    for path, end in written_logs(member):
        overwrite(path, 0, bytes(end))


def zero_log_end(member):
    path, end = written_logs(member)[-1]
    start = max(end - 3 * SECTOR, 0) // SECTOR * SECTOR
    overwrite(path, start, bytes(end - start))


def truncate_log(member):
    path, end = written_logs(member)[-1]
    with open(path, "r+b") as file:
        file.truncate(end // 2)


def flip_log_bit(member):
    path, end = written_logs(member)[-1]
    flip(path, end // 2)


def delete_state(member):
    shutil.rmtree(Path(member.dir, "state"))


def flip_state_bit(member):
    path = max(Path(member.dir, "state").glob("*/*.sst"), key=lambda table: table.stat().st_size)
    flip(path, path.stat().st_size // 4)


def delete_log_and_state(member):
    delete_log_directory(member)
    delete_state(member)


def overview(member):
    return json.loads(member.muster("status", "--json").stdout)


def damage_problems(member):
    """Returns the problems about damaged logs that `muster status` on this member shows as degrading."""
    return [one for one in overview(member)["problems"] if one["kind"] == "raft_log_damaged" and one["degrades"]]
