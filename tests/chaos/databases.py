"""A container for trials that writes to PostgreSQL and sqlite. The database files are spread over the root disk and a volume at /v, so a
copy is usable only if it captures both at the same instant. Needs the Debian packages postgresql and sqlite3 on the host."""
import glob
import os
import re
import shutil
import subprocess

USER = 70
SCRIPTS = {
    "postgres": """mkdir -p /tmp/pg && chown 70:70 /tmp/pg
as() { /usr/bin/setpriv --reuid=70 --regid=70 --clear-groups "$@"; }
if [ ! -e /ready ]; then
  rm -rf /v/pg /wal; mkdir /v/pg /wal; chown 70:70 /v/pg /wal; chmod 700 /v/pg /wal
  as initdb -D /v/pg -X /wal -A trust --no-locale -E UTF8 -U postgres --wal-segsize=1 || exit
  echo "listen_addresses=''
unix_socket_directories='/tmp/pg'
min_wal_size=4MB
max_wal_size=32MB
jit=off" >> /v/pg/postgresql.conf
fi
exec /usr/bin/setpriv --reuid=70 --regid=70 --clear-groups postgres -D /v/pg""",
    "load": """export PGHOST=/tmp/pg PGUSER=postgres
until psql -c "select 1"; do sleep 1; done
[ -e /ready ] || { pgbench -i -q postgres && touch /ready && sync; } || exit
exec pgbench -n -c 2 -R 40 -T 100000 postgres""",
    "sqlite": """sqlite3 /lite "pragma journal_mode=wal; create table if not exists t(n integer primary key)"
while :; do sqlite3 /lite "pragma synchronous=full; insert into t select coalesce(max(n), 0) + 1 from t"; usleep 50000; done"""}
CONSISTENT = """select count(*) = 100000 and sum(abalance) = (select sum(tbalance) from pgbench_tellers)
and sum(abalance) = (select sum(bbalance) from pgbench_branches)
and sum(abalance) = (select coalesce(sum(delta), 0) from pgbench_history) from pgbench_accounts"""
CHECK = f"""export PGHOST=/tmp/pg PGUSER=postgres; for n in $(seq 60); do psql -c 'select 1' > /dev/null 2>&1 && break; sleep 0.5; done
psql -At -c "{CONSISTENT}"; sqlite3 -cmd '.timeout 5000' /lite 'pragma integrity_check; select count(*) = max(n) from t'"""


def copy_into(root: str, path: str) -> None:
    os.makedirs(root + os.path.dirname(path), exist_ok=True)
    if not os.path.exists(root + path):
        shutil.copy(path, root + path)


def make_image(directory: str, tiny: str, scripts: dict[str, str] = SCRIPTS) -> str:
    """Builds an image from the tiny image plus the host's database programs and their libraries. Returns the image file."""
    tree = os.path.join(directory, "databases")
    root = os.path.join(tree, "rootfs")
    os.makedirs(tree)
    subprocess.run(["tar", "-C", tree, "-xf", tiny], check=True)
    places = sorted(glob.glob("/usr/lib/postgresql/*/bin/postgres"))
    assert places and shutil.which("sqlite3"), "install the Debian packages postgresql and sqlite3"
    server = os.path.dirname(os.path.dirname(places[-1]))
    programs = [f"{server}/bin/{name}" for name in ("postgres", "initdb", "psql", "pgbench")] + ["/usr/bin/sqlite3", "/usr/bin/setpriv"]
    libraries = [path for path in glob.glob(f"{server}/lib/*.so") if "llvm" not in path]
    for path in programs + libraries:
        copy_into(root, path)
        said = subprocess.run(["ldd", path], capture_output=True, text=True, check=True).stdout
        for library in re.findall(r"(/\S+) \(0x", said):
            copy_into(root, library)
    share = server.replace("/lib/", "/share/")
    shutil.copytree(share, root + share)
    copy_into(root, "/usr/share/zoneinfo/UTC")
    for path in programs:
        link = f"{root}/bin/{os.path.basename(path)}"
        if os.path.lexists(link):
            os.unlink(link)
        os.symlink(path, link)
    with open(f"{root}/etc/passwd", "a") as passwd, open(f"{root}/etc/group", "a") as group, open(f"{root}/etc/inittab", "a") as init:
        passwd.write(f"postgres:x:{USER}:{USER}::/:/bin/sh\n")
        group.write(f"postgres:x:{USER}:\n")
        for name, text in scripts.items():
            with open(f"{root}/{name}.sh", "w") as script:
                script.write(text + "\n")
            init.write(f"::respawn:/bin/sh /{name}.sh\n")
    path = os.path.join(directory, "databases.tar")
    subprocess.run(["tar", "--numeric-owner", "--owner=0", "--group=0", "-C", tree, "-cf", path, "metadata.yaml", "rootfs"], check=True)
    shutil.rmtree(tree)
    return path
