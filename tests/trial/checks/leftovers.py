"""Lists what muster has put on a server, from the kernel's view."""
import contextlib
import glob
import os
import pathlib
import re
import tempfile

from ..cluster import PUBLIC_LINK, PUBLIC_LINK_6

# The member's own state, and the files that the manual says are kept for a time.
KEPT_FILES = re.compile(r"(raft|state|before-(reset|recover|repair)[-0-9]*|maintenance|vault-cache|begun/replicas|(.*/)?trash)(/|$)")
PERMANENT_FILES = {
    "applied", "clock", "cluster.crt", "cluster.key", "data-dir", "guard", "identity", "incus.pid", "number", "running-clock", "server.crt", "server.key",
    "kvm-has-worked", "members", "set-back", "unix.socket", "begun/old-ones-are-noted", "begun/recorded-index",
    "guestapi/sock", "made/pool-4", "storage-pools/default/.muster-pool"}
PERMANENT_FILES |= {f"{name}.new" for name in PERMANENT_FILES}  # a power cut can leave the temporary file, until the next write
PERMANENT_FILES |= {f"usage/{period}{age}" for period in ("hour", "day", "week") for age in ("", ".old")}  # the member's usage history
IMAGE_FILE = re.compile(r"image(s|-chunks)/[0-9a-f]{64}")
LATE_FILE_DEADLINE_S = 17 * 60
IMAGE_IMPORTS = ("image-create", "image-publish", "image-pull", "image-refresh")
LISTINGS = {
    "interface": "ip -br link | cut -d' ' -f1 | cut -d@ -f1",
    "address": "ip -o addr show scope global | awk '{ print $2, $4 }'",
    "route": "ip -4 route show table all; ip -6 route show table all | grep -Ev 'fe80::|^anycast|^multicast'",
    "routing rule": "ip rule; ip -6 rule",
    # The empty tables "incus" may stay, because Incus uses the same tables if it runs on the server.
    "firewall rule": "nft list ruleset | grep -Ev '^(table (inet|bridge) incus .|.)$'"}


def files(server):
    """An unpacked image stays for as long as a deleted instance in the trash needs the image."""
    def is_needed(image):
        return any(image.name.encode() in record.read_bytes() for above in (server.dir, image.parent.parent)
                   for record in pathlib.Path(above).glob("trash/*/record"))

    def is_inherited(path):
        """A disk that is not mounted yet may need an image from before a reset or a recovery."""
        with contextlib.suppress(FileNotFoundError):
            return os.lstat(path).st_ctime_ns <= os.stat(f"{server.dir}/set-back").st_mtime_ns
    for directory, subdirectories, names in os.walk(server.dir):
        relative = os.path.relpath(directory, server.dir)
        if KEPT_FILES.match(relative):
            subdirectories.clear()
        elif re.fullmatch(r"i\d+.*|[0-9a-f-]{32,}.*", os.path.basename(directory)) and not relative.startswith("backups/"):
            subdirectories.clear()
            yield from [] if "/images/" in relative and (is_needed(pathlib.Path(directory)) or is_inherited(directory)) else [relative]
        else:
            names = [name for name in names if not (IMAGE_FILE.fullmatch(f"{relative}/{name}") and is_inherited(f"{directory}/{name}"))]
            links = [name for name in subdirectories if os.path.islink(f"{directory}/{name}")]
            yield from {os.path.normpath(f"{relative}/{name}") for name in names + links} - PERMANENT_FILES
            yield from [relative] if re.fullmatch(r"networks/.*-net-.*|storage-pools/pool-\d+", relative) else []


def footprint(server):
    found = {f"{kind} {line.strip()}" for kind, script in LISTINGS.items() for line in server.run("sh", "-c", script, check=False).splitlines()}
    permanent = r"\S*(musterd|muster-box (container-guard|waits)|llvm-symbolizer)"  # ThreadSanitizer starts the symbolizer to match its suppressions
    found |= {f"process {line}" for line in server.command_lines("") if not re.match(permanent, line)}
    mount_points = server.run("cut", "-d ", "-f2", "/proc/self/mounts").split()
    found |= {f"mount {path}" for path in mount_points if path.startswith(server.dir) or not path.startswith(tempfile.gettempdir())}  # not those of other tests
    found |= {f"file {path}" for path in files(server)}
    found |= {f"cgroup {path}" for root in ("", "/*") for path in glob.glob(f"/sys/fs/cgroup{root}/muster/{server.dir.replace('/', '-')}/*/")}
    for path in glob.glob("/sys/block/loop*/loop/backing_file"):
        with contextlib.suppress(OSError), open(path, encoding="utf-8") as backing_file:  # another run has released its device
            found |= {f"loop device of {name}" for name in backing_file.read().splitlines() if name.startswith(f"{server.dir}/")}
    return found


def shared_addresses(server):
    own = (server.public_address, f"{PUBLIC_LINK_6}{server.number}")
    return [f"the removed member {server.name} keeps the address {address}" for address in server.addresses()
            if address.startswith((PUBLIC_LINK, PUBLIC_LINK_6)) and address not in own]


def awaits_record(server, path):
    """Returns whether muster keeps the file for up to 15 minutes, because the record of an image or a received volume may still arrive."""
    if re.fullmatch(r"(begun|storage-pools/[^/]+/custom)/[0-9a-f-]{36}", path):
        with contextlib.suppress(FileNotFoundError):
            return bool(re.search(r"^arrival: ", pathlib.Path(server.dir, "begun", os.path.basename(path)).read_text(encoding="utf-8"), re.MULTILINE))
    return bool(IMAGE_FILE.fullmatch(path))


def late_files(trial):
    """To keep runs short, image files are not awaited after an interrupted import."""
    was_import_interrupted = any(fault and name in IMAGE_IMPORTS and not succeeded for fault, results in trial.history for name, succeeded in results)
    for server in trial.cluster.members:
        yield from (f"{server.name} keeps the file {path}" for path in files(server)
                    if awaits_record(server, path) and not (was_import_interrupted and IMAGE_FILE.fullmatch(path)))


def leftovers(trial):
    for server in trial.cluster.members:
        now = {item for item in footprint(server) if not awaits_record(server, item.removeprefix("file "))}
        yield from (f"{server.name} keeps the {item}" for item in sorted(now - server.empty_footprint))
        yield from (f"{server.name} has lost its {item}" for item in server.empty_footprint - now if item.startswith(("route ", "address ")))
    inventory = trial.read_inventory()
    yield from (f"the warning \"{warning['type']}: {warning['last_message']}\" remains" for warning in inventory.warnings
                if warning["type"] != "Cluster member is unstable" or warning["location"] not in trial.messages.unstable_names())
    yield from (f"{key} remains {member['status']}" for key, member in inventory.of("member").items() if member["status"] != "Online")
