"""The house keeps its order: arrows, sizes, who may include what."""
import os
import re
import unittest

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
RANK = {"schemas": 0, "storage": 1, "actors": 2, "http": 3, "tools": 4}
LINES_MAX, FUNCTION_LINES_MAX = 600, 70


def sources():
    for top in RANK:
        for at, _, names in os.walk(os.path.join(ROOT, top)):
            for name in names:
                if name.endswith((".cpp", ".hpp")):
                    path = os.path.join(at, name)
                    with open(path) as f:
                        yield os.path.relpath(path, ROOT), f.read()


def newer_sources():
    """The sources that tests/lint/older.txt does not list."""
    with open(os.path.join(ROOT, "tests/lint/older.txt")) as f:
        older = set(f.read().split())
    return [(path, text) for path, text in sources() if path not in older]


def cores():
    """Sources of targets that are cores, and their headers."""
    found = set()
    for at, _, names in os.walk(ROOT):
        if "CMakeLists.txt" in names and not at.startswith(os.path.join(ROOT, "build")):
            with open(os.path.join(at, "CMakeLists.txt")) as f:
                for target in re.findall(r"muster_core\(([^)]*)\)", f.read()):
                    for source in re.findall(r"\S+\.cpp", target):
                        base = os.path.relpath(os.path.join(at, source), ROOT)[:-4]
                        found |= {base + ".cpp", base + ".hpp"}
    return found


def wrong_include(path, text, core=False):
    """An include that points back up the house, or a library used outside its room; None if all is well."""
    rank = RANK[path.split("/")[0]]
    for included in re.findall(r'#include [<"]([^">]+)[">]', text):
        top = included.split("/")[0]
        if top in RANK and RANK[top] > rank:
            return f"{path} includes {included}"
        if top == "rocksdb" and not path.startswith("storage/"):
            return f"{path} includes {included}: only storage/ knows RocksDB"
        if included == "httplib.h" and not path.startswith(("http/", "actors/link/")):
            return f"{path} includes httplib"
        if core and (top in ({"caf", "capnp", "openssl", "storage", "http"} - {path.split("/")[0]}) or included in ("thread", "random", "fstream")):
            return f"{path} is a core and includes {included}"
    if "istreambuf_iterator" in text:
        return f"{path} reads with istreambuf_iterator, which throws when the process it reads of ends: storage::read_file"
    if re.search(r"for \([^;\n]* : [^;\n]*\)(\[|\.\w+\)\s)", text):
        return f"{path} loops over an element of a temporary, which is gone before the loop begins"
    if core and re.search(r"clock::now\(", text):
        return f"{path} is a core and looks at a clock"
    return None


def long_functions(text):
    """Functions whose body is longer than allowed: (first line, lines)."""
    found, start, head = [], None, ""
    for number, line in enumerate(text.split("\n"), 1):
        if start is not None:
            if line.startswith("}"):
                if number - start > FUNCTION_LINES_MAX:
                    found.append((start, number - start))
                start = None
            continue
        head = line if re.match(r"[^\s#/}](?!\w+:$)", line) else head + line if head else ""  # signatures wrap
        if head.endswith("{") and not re.match(r"(namespace|class|struct|enum|union|extern)\b", head) and "(" in head:
            start = number
        if head.endswith((";", "{")):
            head = ""
    return found


class House(unittest.TestCase):
    def test_arrows_point_one_way(self):
        pure = cores()
        wrong = [w for w in (wrong_include(p, t, p in pure) for p, t in sources()) if w]
        self.assertEqual(wrong, [])

    def test_files_and_functions_are_short(self):
        sizes = {p: t.count("\n") for p, t in sources()}
        self.assertEqual([p for p, n in sizes.items() if n > LINES_MAX], [])
        self.assertLessEqual(sorted(sizes.values())[len(sizes) // 2], 200)
        self.assertEqual([(p, f) for p, t in sources() for f in long_functions(t)], [])

    def test_threads_start_and_sleep_only_through_storage_threads(self):
        """Otherwise `muster support` could not list the work, and a handler could wait unnoticed."""
        exceptions = {
            "storage/log/raft_store.cpp",  # the simulated disk of the tests chooses the launch policy
            "storage/disk/log_pace.cpp",  # paces a copy in favour of the Raft log, also in the thread of Raft's flusher
            "tools/log.cpp",  # tasks report to the log
            "tools/box/files/sparse_writes.cpp",  # its thread must exist before a seccomp filter is installed
            "tools/box/files/sparse_writes.hpp",
        }
        starts, sleeps = r"std::j?thread(?!::)|std::async", r"this_thread::sleep_"
        is_daemon = lambda path: not path.startswith("tools/") or re.match(r"tools/(daemon|musterd|log|service/)", path)
        found = {path for path, text in sources() if re.search(starts, text) or (is_daemon(path) and re.search(sleeps, text))}
        self.assertEqual({path for path in found if not path.startswith("storage/threads/")}, exceptions)

    def test_the_checks_see_what_is_wrong(self):
        self.assertTrue(wrong_include("storage/x.cpp", '#include "actors/raft/log.hpp"'))
        self.assertTrue(wrong_include("http/x.cpp", "#include <rocksdb/db.h>"))
        self.assertTrue(wrong_include("actors/roles/roles_core.cpp", "#include <chrono>\nauto now = clock::now();", core=True))
        self.assertTrue(wrong_include("http/x.cpp", "std::istreambuf_iterator<char>(in)"))
        self.assertTrue(wrong_include("http/x.cpp", "  for (const auto& c : all_of(a, *b)[name]) c();"))
        self.assertIsNone(wrong_include("http/x.cpp", '#include "actors/raft/log.hpp"'))
        self.assertTrue(wrong_include("actors/x/quorum.cpp", "#include <thread>", core=True))
        self.assertTrue(long_functions("void f() {\n" + "  x;\n" * 80 + "}\n"))
        self.assertTrue(long_functions("void f(int a,\n       int b) {\n" + "  x;\n" * 80 + "}\n"))
        self.assertFalse(long_functions("void f();\n\nstruct x {\n" + "  int x;\n" * 80 + "};\n"))

    def test_newer_files_check_features_and_not_levels(self):
        """`supports(view, feature::x)` says what a check guards, and schemas/features.hpp lists all features."""
        ordinal = r"levels::(?!of_this_build)\w+"
        compares = re.compile(rf"(?:[<>=!]=|\s[<>])\s*{ordinal}|{ordinal}\s*(?:[<>=!]=|[<>]\s)")
        self.assertTrue(compares.search("if (tx.level() <\n    levels::sixth)"))
        self.assertTrue(compares.search("return levels::sixth <= level;"))
        self.assertEqual([path for path, text in newer_sources() if compares.search(text)], [])

    def test_newer_files_give_a_reason_for_ignoring_an_error(self):
        """`ignore_error` and `warn_on_error` log the failure, whereas a cast to void hides it."""
        discards = re.compile(r"\(void\)[^;]*\.ok\(\);")
        self.assertTrue(discards.search("(void)ctx.submit(by, command)\n    .ok();"))
        self.assertEqual([path for path, text in newer_sources() if discards.search(text)], [])


if __name__ == "__main__":
    unittest.main()
