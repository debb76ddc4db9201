"""The protocol in Python, where a record is a NamedTuple with pack() and unpack()."""

from description import NOTICE, Enum, Field, Protocol, Record, comment, upper, with_gaps

_FORMATS = {"u8": "B", "u16": "H", "u32": "I", "u64": "Q", "i64": "q", "f32": "f"}
_WIDTH = 120


def files(protocol: Protocol) -> dict[str, list[str]]:
    lines = [f'"""{NOTICE}"""', "", "import enum", "import struct", "from typing import NamedTuple", ""]
    lines += [f"{upper(each.name)} = {each.value}" for each in protocol.constants.values()]
    for bits in filter(Enum.is_bits, protocol.enums.values()):
        lines += ["", *comment(bits.entry.text, "# ", _WIDTH)]
        lines += [f"{upper(each.name)} = 1 << {each.number}" for each in bits.values]
    for enum in protocol.enums.values():
        lines += [] if enum.is_bits() else _enum(enum)
    for record in protocol.records.values():
        lines += _record(record, protocol) if record.is_for("python") else []
    return {"tools/python/driftlock/protocol.py": lines}


def _enum(enum: Enum) -> list[str]:
    lines = ["", "", f"class {enum.name}(enum.IntEnum):", *_docstring(enum.entry.text)]
    lines += [f"    {upper(value.name)} = {value.number}" for value in enum.values]
    if enum.entry.has("open"):
        lines += ["    UNKNOWN = 255", "", "    @classmethod",
                  f'    def _missing_(cls, value: object) -> "{enum.name}":', "        return cls.UNKNOWN"]
    return lines


def _docstring(text: str) -> list[str]:
    return comment(f'"""{text}"""', "    ", _WIDTH)


def _is_open(field: Field, protocol: Protocol) -> bool:
    return field.type in protocol.enums and protocol.enums[field.type].entry.has("open")


def _format(field: Field) -> str:
    if field.type.startswith("bytes"):
        return f"{field.size}{'s' if field.name else 'x'}"
    return _FORMATS.get(field.type, "B")


def _member(field: Field, record: Record, protocol: Protocol) -> str:
    name = field.name.replace(".", "_") + ("_" if field.name in ("pass", "count") else "")
    default = record.operation() if field.name == "op" and record.operation() else field.default
    if field.type.startswith("bytes"):
        return f'{name}: bytes = b""'
    if field.type in protocol.enums:
        first = default or protocol.enums[field.type].values[0].name
        return f"{name}: {field.type if _is_open(field, protocol) else 'int'} = {field.type}.{upper(first)}"
    return f"{name}: {'float' if field.type == 'f32' else 'int'} = {upper(default) or 0}"


def _record(record: Record, protocol: Protocol) -> list[str]:
    fields, layout = record.fields(), f"{upper(record.name)}_LAYOUT"
    formats = "".join(map(_format, with_gaps(fields, 0, record.size)))
    lines = ["", "", f'{layout} = struct.Struct("<{formats}")', "", "", f"class {record.name}(NamedTuple):",
             *_docstring(record.entry.text), *("    " + _member(each, record, protocol) for each in fields),
             "", "    def pack(self) -> bytes:", f"        return {layout}.pack(*self)", "", "    @classmethod",
             f'    def unpack(cls, data: bytes, at: int = 0) -> "{record.name}":',
             f"        values = list({layout}.unpack_from(data, at))"]
    lines += [f"        values[{index}] = {each.type}(values[{index}])"
              for index, each in enumerate(fields) if _is_open(each, protocol)]
    return [*lines, "        return cls._make(values)"]
