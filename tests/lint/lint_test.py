"""Runs linters on the files that are not listed in older.txt. The listed files predate the linters and are exempt."""
import concurrent.futures
import hashlib
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
BUILD = os.environ.get("MUSTER_BUILD", os.path.join(ROOT, "build/quick"))
TOPS = ("schemas", "storage", "actors", "http", "tools", "tests")
CLANG_TIDY = "clang-tidy-22"
CLANG_FORMAT = shutil.which("clang-format-19") or "clang-format"


def new_files(*endings: str) -> list[str]:
    with open(os.path.join(ROOT, "tests/lint/older.txt"), encoding="utf-8") as f:
        older = set(f.read().split())
    found = [os.path.relpath(os.path.join(at, name), ROOT)
             for top in TOPS for at, _, names in os.walk(os.path.join(ROOT, top)) for name in names if name.endswith(endings)]
    return sorted(set(found) - older)


def run(*command: str, **more: object) -> tuple[int, str]:
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False, **more)  # type: ignore[call-overload]
    return done.returncode, done.stdout + done.stderr


def sources_of(unit: str) -> list[str]:
    """Returns the sources of a translation unit: the file itself, or the sources that a unity build file includes."""
    if not os.path.exists(unit) or "cmake_pch" in unit:
        return []
    with open(unit, encoding="utf-8") as f:
        inner = re.findall(r'#include "([^"]+\.cpp)"', f.read()) if "/Unity/" in unit else [unit]
    return [os.path.relpath(os.path.join(os.path.dirname(unit), one), ROOT) for one in inner]


def flags_of(wanted: set[str]) -> dict[str, set[str]]:
    """Maps each wanted source to its compiler flags for macros and include directories."""
    with open(os.path.join(BUILD, "compile_commands.json"), encoding="utf-8") as f:
        entries = json.load(f)
    return {name: set(re.findall(r"(?<= )(?:-[DI]|-isystem |-std=|-include )\S+", entry["command"]))
            for entry in entries for name in sources_of(os.path.join(entry["directory"], entry["file"])) if name in wanted}


def units_of(groups: list[list[str]], flags: dict[str, set[str]], directory: str) -> list[str]:
    """Writes one translation unit per group of sources into `directory`. Library headers take most of the time, and a unit parses them only once."""
    entries = []
    # clang-tidy would choose the standard library of the distribution's older GCC.
    gcc_directory = os.path.dirname(subprocess.check_output(["g++", "-print-libgcc-file-name"], text=True))
    for names in groups:
        unit = os.path.join(directory, f"unit_{len(entries)}.cpp")
        unit_flags = sorted(set().union(*(flags[name] for name in names)))
        with open(unit, "w", encoding="utf-8") as f:
            # clang-tidy cannot read GCC's precompiled header. Only the libraries' headers are taken from it.
            for header in (flag.split()[1] for flag in unit_flags if flag.startswith("-include ")):
                with open(header, encoding="utf-8") as lines:
                    f.writelines(line for line in lines if line.startswith("#include <"))
            f.writelines(f'#include "{os.path.join(ROOT, name)}"\n' for name in names)
        rest = " ".join(flag for flag in unit_flags if not flag.startswith("-include "))
        entries.append({"directory": BUILD, "file": unit, "command": f"/usr/bin/c++ --gcc-install-dir={gcc_directory} {rest} -w -c {unit}"})
    with open(os.path.join(directory, "compile_commands.json"), "w", encoding="utf-8") as f:
        json.dump(entries, f)
    return [entry["file"] for entry in entries]


def tidy(directory: str, unit: str, names: list[str]) -> list[str]:
    only = json.dumps([{"name": name} for name in names])
    environment = {**os.environ, "GLIBC_TUNABLES": "glibc.malloc.hugetlb=1"}  # huge pages make clang-tidy faster
    code, said = run(CLANG_TIDY, "--quiet", "-p", directory, f"--config-file={ROOT}/.clang-tidy", f"--line-filter={only}",
                     f"--header-filter=^{re.escape(ROOT)}/", "--extra-arg=-ferror-limit=0", unit, env=environment)
    assert code == 0 or (code == 1 and re.search(r"error: .*\]$", said, re.M)), f"clang-tidy exited with {code} on {names[0]}:\n{said[-3000:]}"
    errors = [line for line in said.split("\n") if "error: " in line]
    # A compile error in a library's header can hide findings.
    return ([line for line in errors if line.startswith(f"{ROOT}/") or "fatal error: " in line]
            or [line for line in errors if "clang-diagnostic-error" in line])


def read_all(wanted: set[str]) -> list[str]:
    """Returns clang-tidy's findings in the wanted files. Sources that do not compile in a group are retried in smaller groups, and finally alone."""
    headers = [name for name in wanted if name.endswith(".hpp")]
    flags = flags_of(wanted)
    assert flags
    left, found = sorted(flags), []
    with tempfile.TemporaryDirectory() as directory, concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        for most in (50, 8, 1):
            modules = [[name for name in left if name.split("/")[0] == top] for top in TOPS]
            groups = [names[at:at + most] for names in modules for at in range(0, len(names), most)]
            said = list(pool.map(lambda unit, names: tidy(directory, unit, names + headers), units_of(groups, flags, directory), groups))
            left = []
            for names, lines in zip(groups, said):
                broken = {file_in(line) for line in lines if "clang-diagnostic-error" in line and len(names) > 1}
                again = broken if broken <= set(names) else set(names)
                left += sorted(again)
                found += [line for line in lines if again != set(names) and file_in(line) not in again]
            print(f"{len(groups)} units of up to {most} sources; to be read again: {left}", flush=True)
    return sorted(set(found))


def file_in(line: str) -> str:
    return os.path.relpath(line.split(":")[0], ROOT)


def files_to_format() -> list[str]:
    """Returns the product's sources, except those that are unchanged since clang-format 14 formatted them."""
    with open(os.path.join(ROOT, "tests/lint/formatted_by_version_14.txt"), encoding="utf-8") as f:
        unchanged = set(f.read().splitlines())
    names = []
    for top in set(TOPS) - {"tests"}:
        for path in (os.path.join(at, name) for at, _, found in os.walk(os.path.join(ROOT, top)) for name in found if name.endswith((".cpp", ".hpp"))):
            with open(path, "rb") as f:
                if f"{hashlib.sha256(f.read()).hexdigest()}  {os.path.relpath(path, ROOT)}" not in unchanged:
                    names.append(os.path.relpath(path, ROOT))
    return sorted(names)


class Lint(unittest.TestCase):
    def test_cpp_sources_pass_clang_format(self) -> None:
        self.maxDiff = None
        self.assertEqual(run(CLANG_FORMAT, "--dry-run", "-Werror", "--ferror-limit=1", *files_to_format()), (0, ""))

    def test_new_cpp_files_pass_clang_tidy(self) -> None:
        self.maxDiff = None
        self.assertEqual(read_all(set(new_files(".cpp", ".hpp"))), [])

    def test_new_python_files_pass_flake8(self) -> None:
        names = new_files(".py")
        self.assertTrue(names)
        self.assertEqual(run("flake8", *names), (0, ""))

    def test_new_python_files_outside_tests_pass_mypy_strict(self) -> None:
        names = [name for name in new_files(".py") if not name.startswith("tests/")]
        if names:
            self.assertEqual(run("mypy", "--strict", *names)[0], 0)

    def test_web_ui_passes_the_type_check(self) -> None:
        self.assertEqual(run("tsc", "-p", "http/page"), (0, ""))

    def test_shell_scripts_pass_shellcheck(self) -> None:
        code, said = run("sh", "-c", "grep -rlE '^#!/bin/(ba)?sh' tools tests deploy .ci | xargs shellcheck -S warning")
        self.assertEqual((code, said), (0, ""))

    def test_go_code_passes_go_vet(self) -> None:
        path = {**os.environ, "GO111MODULE": "off", "GOPROXY": "off", "GOFLAGS": "", "GOPATH": "/usr/share/gocode"}
        self.assertEqual(run("go", "vet", "./tools/scriptlet", env=path), (0, ""))


if __name__ == "__main__":
    unittest.main(argv=sys.argv)
