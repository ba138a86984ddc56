"""Creates Debian root directories of the host's release, from the host's apt sources."""
import hashlib
import os
import platform
import shutil
import subprocess
from collections.abc import Callable, Iterable
from pathlib import Path

UNNEEDED = ("/usr/share/doc/*", "/usr/share/info/*", "/usr/share/locale/*", "/usr/share/man/*")


def output(*command: str | Path) -> str:
    """Runs a command and returns its standard output. A failure raises an error that includes all output."""
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise RuntimeError(f"{' '.join(map(str, command))} exited with {done.returncode}:\n{done.stdout}{done.stderr}")
    return done.stdout


def release() -> str:
    """Returns the code name of the host's release, such as bookworm."""
    return platform.freedesktop_os_release()["VERSION_CODENAME"]


def architecture() -> str:
    """Returns Debian's name for the host's architecture, such as amd64."""
    return output("dpkg", "--print-architecture").strip()


def apt_sources() -> list[str]:
    """Returns the host's sources for its own release and that release's updates, without third-party repositories."""
    suites = [release() + suffix for suffix in ("", "-updates", "-security")]
    targets = output("apt-get", "indextargets", "--format", "$(ORIGIN)|$(CODENAME)|$(REPO_URI) $(RELEASE)",
                     "Identifier: Packages", "Component: main")
    rows = (line.split("|") for line in targets.splitlines())
    sources = sorted({f"deb {source} main" for origin, suite, source in rows if origin == "Debian" and suite in suites})
    if not sources:
        raise RuntimeError(f"apt has no package list of Debian {release()}: run apt-get update on a Debian host")
    return sources


def newest_packages(directory: Path, component: str) -> list[str]:
    """Returns the options with which apt reads the backports of Debian 12, or a later release itself."""
    suite = "bookworm-backports" if release() == "bookworm" else release()
    mirror = next(line.split()[1] for line in apt_sources() if line.split()[2] == release())
    (directory / "lists/partial").mkdir(parents=True)
    (directory / "sources.list").write_text(f"deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] {mirror} {suite} {component}\n")
    settings = {"Dir::Etc::SourceList": directory / "sources.list", "Dir::Etc::SourceParts": "-", "Dir::State::Lists": directory / "lists",
                "Dir::Cache": directory, "APT::Sandbox::User": "root"}
    options = [f"-o{key}={value}" for key, value in settings.items()]
    output("apt-get", *options, "update")
    return options


def bootstrap(root: Path, packages: Iterable[str], *options: str) -> None:
    """Runs mmdebstrap in its own mount and PID namespace, so that an interrupted run leaves no mount or process behind."""
    proxies = [line for line in output("apt-config", "dump").splitlines() if line.startswith("Acquire::")
               and any(word in line.split()[0] for word in ("::Proxy", "::Check-Date", "::Check-Valid-Until"))]
    output("unshare", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc",
           "mmdebstrap", "--mode=root", f"--include={','.join(packages)}", "--aptopt=Acquire::Retries \"5\"",
           *(f"--aptopt={line}" for line in proxies), *(f"--dpkgopt=path-exclude={path}" for path in UNNEEDED),
           *options, release(), root, *apt_sources())


def unpack(root: Path, packages: Iterable[str], foreign_architecture: str, *options: str) -> None:
    """Unpacks packages of another architecture without running their scripts.

    The result has a merged /usr and only relative links to libraries, so it also serves as a sysroot."""
    for name in ("bin", "sbin", "lib"):
        (root / "usr" / name).mkdir(parents=True)
        (root / name).symlink_to(f"usr/{name}")
    bootstrap(root, packages, "--variant=extract", f"--architectures={foreign_architecture}", "--skip=check/empty", *options)
    for directory, directories, files in os.walk(root / "usr/lib"):
        for link in (Path(directory, name) for name in directories + files):
            if link.is_symlink() and (target := link.readlink()).is_absolute():
                link.unlink()
                link.symlink_to(os.path.relpath(os.path.realpath(root / target.parent.relative_to("/")), directory) + "/" + target.name)


def cached(directory: Path, inputs: Iterable[str], create: Callable[[Path], None]) -> Path:
    """Fills `directory` by calling `create`, unless an earlier call has completed with the same inputs."""
    key = hashlib.sha256("\n".join([release(), *inputs]).encode()).hexdigest()
    stamp = directory / ".inputs"
    if not stamp.exists() or stamp.read_text() != key:
        shutil.rmtree(directory, ignore_errors=True)
        directory.mkdir(parents=True)
        create(directory)
        stamp.write_text(key)
    return directory
