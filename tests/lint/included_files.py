"""The files of the project that a source includes, whatever the preprocessor's conditions are."""
import functools
import pathlib
import re
import shlex

_INCLUDE = re.compile(r'^\s*#\s*include\s*["<]([^">]+)[">]', re.M)


@functools.cache
def _find(folder: pathlib.Path, name: str) -> pathlib.Path | None:
    return (folder / name).resolve() if (folder / name).is_file() else None


@functools.cache
def _includes(path: pathlib.Path, folders: tuple[pathlib.Path, ...]) -> list[pathlib.Path]:
    names = _INCLUDE.findall(path.read_text(encoding="utf-8"))
    return [found for folder in (path.parent, *folders) for name in names if (found := _find(folder, name))]


def included_by(source: pathlib.Path, command: str, build: pathlib.Path) -> list[pathlib.Path]:
    """`source` is among them. Meson names the project's folders relative to `build`, and the system's in full."""
    named = (word[2:] for word in shlex.split(command) if word.startswith("-I") and not word.endswith(".p"))
    folders = tuple(build / name for name in named if not name.startswith("/"))
    found, todo = {source}, [source]
    while todo:
        new = set(_includes(todo.pop(), folders)) - found
        found |= new
        todo += new
    return sorted(found)
