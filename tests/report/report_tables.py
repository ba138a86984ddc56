"""Summarizes measurements, and formats them as Markdown tables."""
import re
import statistics
import time


def table(head, rows):
    lines = ["| " + " | ".join(map(str, row)) + " |" for row in (head, *rows)]
    return "\n".join([lines[0], "|---" * len(head) + "|", *lines[1:]]) + "\n"


def replace_table(page, name, text):
    """Replaces the table that follows the comment `<!-- table: NAME -->`."""
    page, count = re.subn(rf"(<!-- table: {name} -->\n)(\|.*\n)*", lambda found: found[1] + text, page)
    assert count == 1, f"the page must have exactly one comment for the table {name}"
    return page


def medians(runs, measure):
    """Calls `measure` repeatedly, prints each tuple that it returns, and returns the median of each position."""
    results = []
    for _ in range(runs):
        results.append(measure())
        print("  run:", *(f"{value:.2f}" for value in results[-1]), flush=True)
    return [statistics.median(column) for column in zip(*results)]


def percentile(values, percent):
    return sorted(values)[min(len(values) - 1, len(values) * percent // 100)]


def seconds(work):
    began = time.monotonic()
    work()
    return time.monotonic() - began
