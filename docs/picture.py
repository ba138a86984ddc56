"""Draws what a program prints as a terminal:

  tools/dev demo --once | sed '/^Web UI/,$d' | python3 docs/picture.py 'tools/dev demo' >docs/demo.svg"""
import html
import sys
import textwrap

COLUMNS, WIDTH, HEIGHT, EDGE = 100, 8.4, 19, 16


def lines_of(text):
    for line in text.splitlines():
        rest = "   " if line[:1].isdigit() else "    "
        yield from textwrap.wrap(line, COLUMNS, subsequent_indent=rest, replace_whitespace=False) or [""]


def main():
    lines = ["$ " + sys.argv[1], *lines_of(sys.stdin.read().strip())]
    wide, high = COLUMNS * WIDTH + 2 * EDGE, len(lines) * HEIGHT + 2 * EDGE
    print(f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {wide:.0f} {high}" font-family="monospace" font-size="14">')
    print('<rect width="100%" height="100%" rx="8" fill="#16181d"/>')
    for n, line in enumerate(lines):
        colour = "#8bd49c" if n == 0 else "#d8dee9"
        print(f'<text x="{EDGE}" y="{EDGE + HEIGHT * n + 13}" fill="{colour}" xml:space="preserve">{html.escape(line)}</text>')
    print("</svg>")


if __name__ == "__main__":
    main()
