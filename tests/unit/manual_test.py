"""Tests that the manual matches the code: links resolve, and docs/reference/events.md lists the events that the code emits."""
import glob
import os
import re
import subprocess
import unittest

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))


def text_of(path):
    with open(os.path.join(ROOT, path), encoding="utf-8") as f:
        return f.read()


def pages():
    return [os.path.relpath(p, ROOT) for p in glob.glob(ROOT + "/*.md") + glob.glob(ROOT + "/docs/**/*.md", recursive=True)]


def anchors(page):
    """Returns the anchors that GitHub generates for the page's headings."""
    heads = re.findall(r"^#+ (.*)$", re.sub(r"^```.*?^```", "", text_of(page), flags=re.M | re.S), re.M)
    return {re.sub(r"[^\w\- ]", "", head.lower()).replace(" ", "-") for head in heads}


def dead_links(page):
    for to in re.findall(r"\]\(([^)\s]+)\)", text_of(page)):
        path, _, anchor = to.partition("#")
        if ":" in path:
            continue
        found = os.path.normpath(os.path.join(os.path.dirname(page), path)) if path else page
        if not os.path.exists(os.path.join(ROOT, found)) or (anchor and anchor not in anchors(found)):
            yield f"{page}: {to}"


def sources(directory):
    return "\n".join(text_of(p) for p in glob.glob(f"{ROOT}/{directory}/**/*.cpp", recursive=True))


def words(pattern, text):
    """Returns the quoted words in the calls that match `pattern`, ignoring their context argument."""
    calls = re.findall(pattern, text, re.S)
    return {word for call in calls for word in re.findall(r'"([a-z-]+)"', call.split("{{")[0])}


def events_of_code():
    """Returns the complete event names in the code, and the nouns and verbs from which the other names are composed."""
    state, instances = sources("actors/state"), sources("actors/instances")
    rules = re.findall(r'\.noun = "([a-z-]+)",\s*\.collection', state)
    whole = words(r'\be\.action = "[a-z-]*";', state + sources("actors/notifications")) | words(r'emit_cluster\(tx, who, "[a-z-]*"', state)
    whole |= words(r'"(?:access|problem)-[a-z]+"', state + text_of("actors/state/commands/notifications.hpp"))
    acts = set(re.findall(r'"([a-z-]+)",\s+\d\}', text_of("http/routing/audited_actions.cpp")))
    acts |= words(r"\ba\.tell\([^;]*;|\be\.action = [^;]*;", sources("http"))
    verbs = words(r"\bemit_for\(tx[^;]*;", state) | words(r"std::string_view verb_of\(.*?\n}", state)
    return whole | acts, set(rules), verbs | words(r"\b(?:return start|return stop|return report|return say)\([^;]*;", instances)


class Manual(unittest.TestCase):
    def test_links_in_the_manual_resolve(self):
        self.assertEqual([link for page in pages() for link in dead_links(page)], [])

    def test_manual_pages_named_in_the_code_exist(self):
        named = subprocess.run(["git", "grep", "-hoE", r"\b(docs/[a-z/-]+|[A-Z]{6,})\.md\b"], cwd=ROOT, capture_output=True, text=True)
        found = named.stdout.split() or [p for top in ("actors", "http", "tools") for p in re.findall(r"docs/[a-z/-]+\.md", sources(top))]
        self.assertEqual({p for p in found if not os.path.exists(os.path.join(ROOT, p))}, set())

    def test_documented_events_match_the_code(self):
        listed = set(re.findall(r"^\| `([a-z-]+)` \|", text_of("docs/reference/events.md"), re.M))
        whole, nouns, verbs = events_of_code()
        parts = [(n, e[len(n) + 1:]) for e in listed - whole for n in nouns if e.startswith(n + "-") and e[len(n) + 1:] in verbs]
        self.assertEqual({f"{n}-{v}" for n, v in parts}, listed - whole, "the code has no such events")
        self.assertEqual((whole - listed, nouns - {n for n, _ in parts}, verbs - {v for _, v in parts}), (set(), set(), set()),
                         "docs/reference/events.md lacks them")


if __name__ == "__main__":
    unittest.main()
