"""Tables in Markdown, which reads well in a terminal too, and can go into the manual as it is."""

import html
from collections.abc import Iterable, Sequence


def table(heads: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    """The first column has names, and the others have figures."""
    lines = [heads, *rows]
    widths = [max(4, *map(len, column)) for column in zip(*lines, strict=True)]
    cells = [[line[0].ljust(widths[0]), *map(str.rjust, line[1:], widths[1:])] for line in lines]
    cells.insert(1, ["-" * widths[0], *(":".rjust(width, "-") for width in widths[1:])])
    return "\n".join(f"| {' | '.join(line)} |" for line in cells)


def tables_in(output: str) -> list[str]:
    """Other lines of a program's output separate its tables."""
    kept = "\n".join(line if line.startswith("|") else "" for line in output.splitlines())
    return [each.strip() for each in kept.split("\n\n") if each.strip()]


def as_html(markdown: str) -> str:
    def row(line: str, tag: str) -> str:
        return "<tr>" + "".join(f"<{tag}>{html.escape(cell.strip())}" for cell in line.strip("|").split("|"))

    heads, _, *rows = markdown.splitlines()
    return f"<table>{row(heads, 'th')}{''.join(row(each, 'td') for each in rows)}</table>"
