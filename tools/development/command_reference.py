#!/usr/bin/env python3
"""command_reference.py MUSTER: prints docs/reference/commands.md from the help of that program."""
import re
import subprocess
import sys
from collections.abc import Iterator

INTRODUCTION = """# Commands

This page is generated from `muster --help`. The package also has it as `man muster`, and completes these words in bash. \
`musterd` has [its own options](../start/install.md#options-of-musterd).
"""


def help_pages(program: str, path: tuple[str, ...] = ()) -> Iterator[tuple[str, str]]:
    """Yields the name and the help of a command, and then those of its subcommands."""
    text = subprocess.run([program, *path, "--help"], capture_output=True, text=True, check=True).stdout
    text = re.sub(r" +$", "", text.replace(program, "muster"), flags=re.M)
    yield " ".join(("muster", *path)), re.sub(r"\n{3,}", "\n\n", text).strip()
    for name in re.findall(r"^  ([a-z][a-z-]*)  ", text.partition("\nOptions:")[2], re.M):
        yield from help_pages(program, (*path, name))


def reference(program: str) -> str:
    return INTRODUCTION + "".join(f"\n## {name}\n\n```text\n{text}\n```\n" for name, text in help_pages(program))


if __name__ == "__main__":
    sys.stdout.write(reference(sys.argv[1]))
