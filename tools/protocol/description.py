"""Reads src/wire/protocol.def, whose first lines explain its syntax."""

import re
import textwrap
from dataclasses import dataclass, field

SIZES = {"u8": 1, "u16": 2, "u32": 4, "u64": 8, "i64": 8, "f32": 4}
NOTICE = "Generated from src/wire/protocol.def by tools/protocol/generate.py. DO NOT EDIT."


class Mistake(Exception):
    """An error in the description."""


@dataclass
class Entry:
    """One line with its continuations: a definition, or a member of one."""
    line: int
    words: list[str]
    text: str
    members: list["Entry"] = field(default_factory=list)

    def option(self, name: str) -> str:
        return next((word.split("=")[1] for word in self.words[2:] if word.startswith(name + "=")), "")

    def has(self, tag: str) -> bool:
        return tag in self.words[2:]

    def mistake(self, what: str) -> Mistake:
        return Mistake(f"line {self.line}: {what}")


@dataclass
class Constant:
    name: str
    type: str
    value: str
    text: str


@dataclass
class Value:
    number: int
    name: str
    entry: Entry


@dataclass
class Enum:
    """Also the operations, and sets of flags or features, whose numbers are bits."""
    kind: str
    name: str
    values: list[Value]
    entry: Entry

    def is_bits(self) -> bool:
        return self.kind in ("flags", "features")


@dataclass
class Field:
    offset: int
    size: int
    name: str  # empty for reserved bytes
    type: str
    default: str = ""
    text: str = ""

    @property
    def end(self) -> int:
        return self.offset + self.size


@dataclass
class Record:
    name: str
    size: int
    base: "Record | None"
    own: list[Field]
    entry: Entry

    def fields(self) -> list[Field]:
        """With those of its base, by offset."""
        inherited = [each for each in (self.base.fields() if self.base else [])
                     if all(each.end <= own.offset or own.end <= each.offset for own in self.own)]
        return sorted(inherited + self.own, key=lambda each: each.offset)

    def root(self) -> "Record":
        return self.base.root() if self.base else self

    def operation(self) -> str:
        return self.entry.option("op") or (self.base.operation() if self.base else "")

    def is_for(self, language: str) -> bool:
        return language in (self.entry.option("only") or language).split(",")


@dataclass
class Protocol:
    constants: dict[str, Constant] = field(default_factory=dict)
    enums: dict[str, Enum] = field(default_factory=dict)
    records: dict[str, Record] = field(default_factory=dict)


def with_gaps(fields: list[Field], begin: int, end: int) -> list[Field]:
    """The fields from `begin` to `end`, and a field without a name for each run of reserved bytes."""
    filled, at = [], begin
    for each in [*(each for each in fields if begin <= each.offset < end), Field(end, 0, "", "")]:
        if each.offset > at:
            filled.append(Field(at, each.offset - at, "", f"bytes{each.offset - at}"))
        filled.append(each)
        at = each.end
    return filled[:-1]


def camel(name: str) -> str:
    return "".join(part.capitalize() for part in re.split(r"[_.]", name))


def upper(name: str) -> str:
    return re.sub(r"(?<=[a-z])(?=[A-Z])", "_", name).upper()


def comment(text: str, prefix: str, width: int = 100) -> list[str]:
    return textwrap.wrap(text, width, initial_indent=prefix, subsequent_indent=prefix, break_on_hyphens=False)


def parse(text: str) -> Protocol:
    protocol = Protocol()
    for entry in _entries(text):
        kind, name = entry.words[0], entry.words[1] if len(entry.words) > 1 else ""
        if name in (*protocol.constants, *protocol.enums, *protocol.records):
            raise entry.mistake(f"{name} is defined twice")
        if kind == "constant" and len(entry.words) == 4:
            protocol.constants[name] = Constant(name, entry.words[2], entry.words[3], entry.text)
        elif kind in ("enum", "operations", "flags", "features") and name:
            protocol.enums[name] = _enum(entry)
        elif kind == "record" and len(entry.words) >= 3:
            protocol.records[name] = _record(entry, protocol)
        else:
            raise entry.mistake("expected a constant, an enum, operations, flags, features or a record")
    return protocol


def _entries(text: str) -> list[Entry]:
    definitions: list[Entry] = []
    for number, line in enumerate(text.splitlines(), 1):
        if not line.strip() or line.startswith("#"):
            continue
        indent = len(line) - len(line.lstrip())
        head, _, meaning = line.strip().partition(" - ")
        entry = Entry(number, head.split(), meaning)
        if indent == 0:
            definitions.append(entry)
        elif not definitions:
            raise entry.mistake("a member needs a definition above it")
        elif indent <= 3:
            definitions[-1].members.append(entry)
        else:
            (definitions[-1].members or definitions)[-1].text += " " + line.strip()
    return definitions


def _number(entry: Entry, word: str) -> int:
    if not word.isdecimal():
        raise entry.mistake(f"expected a number, not {word!r}")
    return int(word)


def _enum(entry: Entry) -> Enum:
    values: list[Value] = []
    for member in entry.members:
        if len(member.words) < 2:
            raise member.mistake("expected a number and a name")
        value = Value(_number(member, member.words[0]), member.words[1], member)
        if values and value.number <= values[-1].number:
            raise member.mistake(f"the number of {value.name} is not above that of {values[-1].name}")
        values.append(value)
    return Enum(entry.words[0], entry.words[1], values, entry)


def _record(entry: Entry, protocol: Protocol) -> Record:
    base = entry.option("base")
    if base and base not in protocol.records:
        raise entry.mistake(f"the base {base} is not defined above")
    record = Record(entry.words[1], _number(entry, entry.words[2]), protocol.records.get(base), [], entry)
    for member in entry.members:
        added = _field(member, protocol)
        if record.own and added.offset < record.own[-1].end:
            raise member.mistake(f"{added.name} begins before the end of {record.own[-1].name}")
        if added.end > record.size:
            raise member.mistake(f"{added.name} ends after the {record.size} bytes of {record.name}")
        record.own.append(added)
    for common in record.root().own:
        if common not in record.fields():
            raise entry.mistake(f"{record.name} replaces {common.name}, which every {record.root().name} has")
    return record


def _field(member: Entry, protocol: Protocol) -> Field:
    if len(member.words) != 3:
        raise member.mistake("expected an offset, a name and a type")
    kind, _, default = member.words[2].partition("=")
    if kind.startswith("bytes"):
        size = _number(member, kind.removeprefix("bytes"))
    elif kind in SIZES or kind in protocol.enums:
        size = SIZES.get(kind, 1)
    else:
        raise member.mistake(f"the type {kind} is not defined above")
    return Field(_number(member, member.words[0]), size, member.words[1], kind, default, member.text)
