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
DESCRIPTION_COLUMN = 30
DEFAULT_IN_BRACKETS = re.compile(r"^(  -\S+ [A-Z]+\S*) \[([^]]+)\](?:  (\(Env:.*|Needs:.*|Excludes:.*))?(?:(?:\n {30}| +)(\S.*))?$", re.M)


def with_equals_sign(found: re.Match[str]) -> str:
    """Rewrites a default as Debian 13's CLI11 prints it, "TYPE [VALUE]", in the form of Debian 12's, "TYPE=VALUE"."""
    name, default, conditions, description = found.groups()
    option = f"{name}={default}" + (f" {conditions}" if conditions else "")
    if not description:
        return option
    if len(option) >= DESCRIPTION_COLUMN:
        return f"{option}\n{' ' * DESCRIPTION_COLUMN}{description}"
    return option.ljust(DESCRIPTION_COLUMN) + description


def help_pages(program: str, path: tuple[str, ...] = ()) -> Iterator[tuple[str, str]]:
    """Yields the name and the help of a command, and then those of its subcommands."""
    text = subprocess.run([program, *path, "--help"], capture_output=True, text=True, check=True).stdout
    text = re.sub(r" +$", "", text.replace(program, "muster"), flags=re.M)
    text = DEFAULT_IN_BRACKETS.sub(with_equals_sign, text)
    yield " ".join(("muster", *path)), re.sub(r"\n{3,}", "\n\n", text).strip()
    for name in re.findall(r"^  ([a-z][a-z-]*)  ", text.partition("\nOptions:")[2], re.M):
        yield from help_pages(program, (*path, name))


def reference(program: str) -> str:
    return INTRODUCTION + "".join(f"\n## {name}\n\n```text\n{text}\n```\n" for name, text in help_pages(program))


if __name__ == "__main__":
    sys.stdout.write(reference(sys.argv[1]))
