#!/usr/bin/env python3
"""How large the pieces of the product may grow. usage: check_structure.py TOP

In src: no function over 60 lines, and no
type name with two definitions. It reads the format that clang-format leaves: a piece ends with a brace
in the column in which it began. Python 3, standard library only.
"""
import collections
import pathlib
import re
import sys

FOLDERS = ("src",)
FUNCTION_LINES_MAX = 60

TYPE = re.compile(r"^( *)(?:template <.*> )?(?:struct|class|enum class|enum|union)"
                  r"(?: \[\[.*?\]\])?(?: alignas\(\w+\))? (\w+(?:::\w+)*)[^;()]*\{")
BEGINS = re.compile(r"^( *)\S.*\{$")
NO_FUNCTION = re.compile(r"^ *(?:namespace|struct|class|enum|union|extern|template <.*> (?:struct|class)|"
                         r"if|for|while|switch|do|else|return|case|\}|//|#|public|private)\b|^ *[}\]]|= *\{$|\{\{$")


def end_of(lines: list[str], start: int, indent: str) -> int:
    """The line that closes what the line `start` opens."""
    for number in range(start + 1, len(lines)):
        if lines[number].startswith(indent + "}"):
            return number
    return len(lines) - 1


def functions(lines: list[str]) -> list[tuple[int, int]]:
    """First line and length of each function: its signature may begin some lines before the brace."""
    found: list[tuple[int, int]] = []
    for number, line in enumerate(lines):
        begins = BEGINS.match(line)
        if not begins or NO_FUNCTION.search(line) or "(" not in "".join(lines[max(0, number - 4):number + 1]):
            continue
        first = number
        while first > 0 and lines[first - 1].strip() and not re.search(r"[;:{}]$|^\s*(?://|#)", lines[first - 1]):
            first -= 1
        indent = re.match(r" *", lines[first]).group()  # type: ignore[union-attr]
        if len(indent) > 2 or NO_FUNCTION.search(lines[first]):
            continue  # inside a function
        if indent and any(first < start + length for start, length in found):
            continue  # a lambda
        found.append((first, end_of(lines, number, indent) - first + 1))
    return found


def check(path: pathlib.Path, where: str, types: dict[str, list[str]]) -> list[str]:
    problems = []
    lines = path.read_text(encoding="utf-8").splitlines()
    for first, length in functions(lines):
        if length > FUNCTION_LINES_MAX:
            problems.append(f"{where}:{first + 1}: a function of {length} lines, more than {FUNCTION_LINES_MAX}")
    for number, line in enumerate(lines):
        named = TYPE.match(line)
        if not named:
            continue
        if not named.group(1):  # one within a class is named with it
            types[named.group(2)].append(f"{where}:{number + 1}")
    return problems


def main() -> int:
    top = pathlib.Path(sys.argv[1])
    problems: list[str] = []
    types: dict[str, list[str]] = collections.defaultdict(list)
    files = sorted(path for folder in FOLDERS for path in (top / folder).rglob("*.?pp"))
    for path in files:
        problems.extend(check(path, str(path.relative_to(top)), types))
    problems.extend(f"{name} is defined {len(places)} times: {', '.join(places)}"
                    for name, places in sorted(types.items()) if len(places) > 1)
    for problem in problems:
        print(problem)
    print(f"{len(files)} files, {len(types)} types, {len(problems)} problems")
    return 1 if problems or not files else 0


if __name__ == "__main__":
    sys.exit(main())
