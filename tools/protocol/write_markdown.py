"""The tables of docs/protocol.md. A comment in that page names the definitions that follow it."""

import re

from description import Enum, Mistake, Protocol, Record

_BLOCK = re.compile(r"(<!-- generated: ([\w\s]+?) -->\n).*?(<!-- end of generated -->)", re.S)


def fill(page: str, protocol: Protocol) -> str:
    named = [name for block in _BLOCK.finditer(page) for name in block[2].split()]
    defined = ["constants", *protocol.enums, *protocol.records]
    if differ := sorted(name for name in {*named, *defined} if named.count(name) != defined.count(name)):
        raise Mistake(f"docs/protocol.md must name each definition once, in a comment `generated`: {' '.join(differ)}")
    return _BLOCK.sub(lambda block: block[1] + "".join(_text(name, protocol) for name in block[2].split()) + block[3],
                      page)


def _text(name: str, protocol: Protocol) -> str:
    if name in protocol.records:
        return _record(protocol.records[name])
    if name in protocol.enums:
        return _enum(protocol.enums[name])
    return _table(["constant", "value", "meaning"],
                  [[each.name, each.value, each.text] for each in protocol.constants.values()]) + "\n"


def _table(head: list[str], rows: list[list[str]]) -> str:
    lines = ["| " + " | ".join(cells) + " |" for cells in (head, *rows)]
    return "\n" + "\n".join([lines[0], "|" + "---|" * len(head), *lines[1:]]) + "\n" if rows else ""


def _enum(enum: Enum) -> str:
    head = ["bit" if enum.is_bits() else "value", "name", "meaning"]
    rows = [[str(each.number), each.name, each.entry.text] for each in enum.values]
    if enum.kind == "operations":
        head.insert(2, "request slot")
        for row, each in zip(rows, enum.values):
            row.insert(2, "yes" if each.entry.has("slot") else "no")
    return f"\n**{enum.name}.** {enum.entry.text}\n{_table(head, rows)}\n"


def _record(record: Record) -> str:
    about = f"extends {record.base.name}" if record.base else f"{record.size} bytes"
    rows = [[str(each.offset), each.name, f"{each.size} bytes" if each.type.startswith("bytes") else each.type,
             each.text] for each in record.own]
    table = _table(["offset", "field", "type", "meaning"], rows)
    return f"\n**{record.name}** ({about}). {record.entry.text}\n{table}\n"
