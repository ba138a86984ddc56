"""Enforces the dependency rules of docs/development/architecture.md, without exceptions."""
import collections
import os
import re
import unittest

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
TOPS = ("tools", "http", "actors", "storage", "schemas")
# Headers that workflows and HTTP handlers must be able to do without.
HEAVY = ("caf/", "actors/raft/")
FILE_ACCESS = (r"(?<!\w)::(open\w*|socket\w*|connect|l?stat|statvfs|access|unlink|rename|mkdir|read|write|poll)\("
               r"|std::(filesystem|[io]?fstream)|storage::(read|write)_file")


def read(path):
    with open(os.path.join(ROOT, path), encoding="utf-8") as f:
        return f.read()


def product_sources():
    paths = (os.path.relpath(os.path.join(at, name), ROOT) for top in TOPS for at, _, names in os.walk(os.path.join(ROOT, top)) for name in names)
    return {path: read(path) for path in paths if path.endswith((".cpp", ".hpp"))}


def documented_ranks():
    """Reads the dependency order from the manual. Returns each concern's position; concerns in one bracket share a position."""
    order = re.search(r"```\n(tools > .*?)```", read("docs/development/architecture.md"), re.S)[1]
    return {name: rank for rank, level in enumerate(order.split(">")) for name in re.findall(r"\w+", level)}


def includes_of(sources):
    return {path: re.findall(r'#include [<"]([^">]+)[">]', text) for path, text in sources.items()}


def own_includes(sources):
    return [(path, header) for path, headers in includes_of(sources).items() for header in headers if header.split("/")[0] in TOPS]


def concern_of(path):
    parts = path.split("/")
    return parts[1] if parts[0] == "actors" else parts[0]


def against_the_order(sources, ranks):
    return [f"{path} includes {header}" for path, header in own_includes(sources)
            if concern_of(path) != concern_of(header) and ranks[concern_of(header)] <= ranks[concern_of(path)]]


def mutual_includes(sources):
    """Returns the pairs of directories that include each other. A directory and its own subdirectories count as one unit."""
    edges = {(os.path.dirname(path) + "/", os.path.dirname(header) + "/") for path, header in own_includes(sources)}
    return sorted((a, b) for a, b in edges if a < b and (b, a) in edges and not b.startswith(a))


def against_the_box_boundary(sources):
    def may_use_box(path):
        return path.startswith(("tools/box/", "tools/bench/"))

    found = [f"{path} includes {header}" for path, headers in includes_of(sources).items() for header in headers
             if header.startswith(("tools/box/", "lxc/")) and not may_use_box(path)]
    return found + [f"{path} includes {header}" for path, header in own_includes(sources)
                    if path.startswith("tools/box/") and not header.startswith(("tools/box/", "actors/host/", "storage/", "schemas/"))]


def heavy_headers(sources, directories):
    """Returns the headers in the directories that include CAF or Raft, directly or indirectly, each with the chain of includes."""
    includes = includes_of(sources)
    found = []
    for start in (path for path in sources if path.startswith(directories) and path.endswith(".hpp")):
        chains, seen = collections.deque([[start]]), set()
        while chains and not chains[0][-1].startswith(HEAVY):
            chain = chains.popleft()
            chains.extend([*chain, header] for header in includes.get(chain[-1], ()) if header not in seen)
            seen.update(includes.get(chain[-1], ()))
        found += [" > ".join(chains[0])] if chains else []
    return found


def users_of(pattern, sources, allowed):
    return sorted(path for path, text in sources.items() if not path.startswith(allowed) and re.search(pattern, re.sub(r"//.*", "", text)))


class Dependencies(unittest.TestCase):
    maxDiff = None
    sources = product_sources()

    def test_includes_follow_the_documented_order(self):
        self.assertEqual(against_the_order(self.sources, documented_ranks()), [])

    def test_no_two_directories_include_each_other(self):
        self.assertEqual(mutual_includes(self.sources), [])

    def test_muster_box_shares_only_the_lowest_layers_and_alone_uses_liblxc(self):
        self.assertEqual(against_the_box_boundary(self.sources), [])

    def test_headers_of_workflows_and_handlers_include_neither_caf_nor_raft(self):
        self.assertEqual(heavy_headers(self.sources, ("actors/workflows/", "http/resources/")), [])

    def test_actors_and_handlers_start_programs_only_through_the_host_layer(self):
        self.assertEqual(users_of(r"\b(posix_spawnp?|v?fork|popen|exec[lv]p?e?)\(", self.sources, ("tools/", "storage/", "actors/host/")), [])

    def test_only_the_host_layer_runs_the_programs_for_kernel_networking(self):
        command = r'\{"(ip|nft|tc|nsenter)",\s*"(-[46bfjnt]\w*|--net\S*|link|addr|route|rule|neigh|qdisc|list|delete)"'
        self.assertEqual(users_of(command, self.sources, ("actors/host/net/",)), [])

    def test_handlers_open_neither_files_nor_sockets(self):
        handlers = {path: text for path, text in self.sources.items() if path.startswith("http/resources/")}
        self.assertEqual(users_of(FILE_ACCESS, handlers, ()), [])

    def test_only_the_layout_header_names_entries_of_the_data_directory(self):
        self.assertEqual(users_of(r'data_dir(_|\(\))?\s*\+\s*"/[a-z]', self.sources, ("storage/data_layout.hpp",)), [])

    def test_only_the_rpc_client_and_the_handshakes_of_the_node_name_internal_routes(self):
        actors = {path: text for path, text in self.sources.items() if path.startswith("actors/")}
        self.assertEqual(users_of(r'"/internal/', actors, ("actors/rpc/member_client.hpp", "actors/node/")), [])

    def test_checks_report_violations(self):
        ranks = documented_ranks()
        self.assertTrue(against_the_order({"actors/pools/a.cpp": '#include "actors/instances/b.hpp"'}, ranks))
        self.assertTrue(against_the_order({"actors/pools/a.cpp": '#include "actors/networks/b.hpp"'}, ranks))
        self.assertFalse(against_the_order({"actors/pools/a.cpp": '#include "actors/state/b.hpp"'}, ranks))
        self.assertTrue(mutual_includes({"http/a/x.cpp": '#include "http/b/y.hpp"', "http/b/y.cpp": '#include "http/a/x.hpp"'}))
        self.assertTrue(against_the_box_boundary({"tools/box/a.cpp": '#include "actors/node/node.hpp"'}))
        self.assertTrue(against_the_box_boundary({"http/a.cpp": "#include <lxc/lxccontainer.h>"}))
        self.assertEqual(heavy_headers({"http/a.hpp": '#include "actors/b.hpp"', "actors/b.hpp": "#include <caf/send.hpp>"}, ("http/",)),
                         ["http/a.hpp > actors/b.hpp > caf/send.hpp"])
        self.assertTrue(users_of(r"\bfork\(", {"http/a.cpp": "::fork();"}, ("tools/",)))
        self.assertTrue(users_of(FILE_ACCESS, {"http/a.cpp": "fd = ::open(path, 0);"}, ()))


if __name__ == "__main__":
    unittest.main()
