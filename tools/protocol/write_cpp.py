"""The protocol in C++, where a record is a packed structure, and its offsets in C for eBPF."""

from description import NOTICE, Enum, Field, Protocol, Record, camel, comment, upper, with_gaps

_TYPES = {"u8": "std::uint8_t", "u16": "std::uint16_t", "u32": "std::uint32_t", "u64": "std::uint64_t",
          "i64": "std::int64_t", "f32": "float", "count": "std::size_t"}
_PROPERTIES = {"slot": "uses_slot", "lock": "names_lock", "hold": "names_hold", "waits": "may_wait",
               "upkeep": "is_upkeep", "more": "takes_more"}
_FOLDER = "src/wire/generated"
_STANDARD = ["<array>", "<cstddef>", "<cstdint>"]


def files(protocol: Protocol) -> dict[str, list[str]]:
    records = [each for each in protocol.records.values() if each.is_for("cpp") and not each.entry.has("checked")]
    requests = [each for each in records if each.root().name == "AnyRequest"]
    replies = [each for each in records if each.root().name == "AnyReply"]
    others = [each for each in records if each not in requests + replies]
    numbers = f'"{_FOLDER}/numbers.hpp"'
    head = requests[0].own[:-1]  # without the key
    return {
        f"{_FOLDER}/numbers.hpp": _header([], _numbers(protocol)),
        f"{_FOLDER}/operation_rows.hpp": _header(['"src/wire/operation_row.hpp"'], _rows(protocol.enums["Op"])),
        f"{_FOLDER}/records.hpp": _header([numbers], [
            *_structure("RequestHead", "The fields with which every request begins.", head, protocol),
            *(line for each in others for line in _record(each, protocol))]),
        f"{_FOLDER}/peer_records.hpp": _header([], [
            line for each in protocol.records.values() if each.entry.option("only") == "nodes"
            for line in _record(each, protocol)]),
        f"{_FOLDER}/replies.hpp": _header([numbers], [line for each in replies for line in _record(each, protocol)]),
        f"{_FOLDER}/requests.hpp": _header(['"src/wire/request_frame.hpp"'],
                                           [line for each in requests for line in _request(each, protocol)]),
        f"{_FOLDER}/layout_checks.hpp": _header(['"src/wire/program_report.hpp"', '"src/wire/witness.hpp"'],
                                                _checks(protocol)),
        "bpf/wire_layout.h": _offsets(protocol),
    }


def _header(includes: list[str], body: list[str]) -> list[str]:
    return [f"// {NOTICE}", "#pragma once", "", *(f"#include {each}" for each in _STANDARD), "",
            *(f"#include {each}" for each in includes), "", "namespace driftlock::wire {", "", *body, "",
            "}  // namespace driftlock::wire"]


def _numbers(protocol: Protocol) -> list[str]:
    lines = []
    for each in protocol.constants.values():
        lines += comment(each.text, "// ")
        lines.append(f"inline constexpr {_TYPES[each.type]} k{camel(each.name)} = {each.value};")
    for enum in protocol.enums.values():
        lines += ["", *comment(enum.entry.text, "// "), *(_bits(enum) if enum.is_bits() else _enum(enum))]
    return lines


def _bits(enum: Enum) -> list[str]:
    kind = _TYPES["u32" if enum.kind == "features" else "u8"]
    return [line for value in enum.values
            for line in (*comment(value.entry.text, "// "),
                         f"inline constexpr {kind} k{camel(value.name)} = 1U << {value.number};")]


def _enum(enum: Enum) -> list[str]:
    lines = [f"enum class {enum.name} : std::uint8_t {{"]
    for value in enum.values:
        lines += [*comment(value.entry.text, "  // "), f"  k{camel(value.name)} = {value.number},"]
    lines.append("};")
    if enum.entry.has("named") or enum.kind == "operations":
        lines.append(f"inline constexpr std::size_t k{enum.name}Count = {len(enum.values)};")
    if enum.entry.has("named"):
        names = ", ".join(f'"{value.name}"' for value in enum.values)
        lines.append(f"inline constexpr std::array<const char*, k{enum.name}Count> k{enum.name}Names{{{names}}};")
    return lines


def _rows(operations: Enum) -> list[str]:
    rows = []
    for value in operations.values:
        name, entry = value.name, value.entry
        label = entry.option("label").replace("+", " ") or name
        properties = "".join(f".{member} = true, " for tag, member in _PROPERTIES.items() if entry.has(tag))
        right = camel(entry.option("right") or "none")
        rows.append(f'{{.op = Op::k{camel(name)}, .name = "{label}", {properties}.right = Right::k{right}}},')
    return ["inline constexpr std::array<OperationRow, kOpCount> kOperations{{", *rows, "}};"]


def _member(field: Field, protocol: Protocol) -> str:
    name = field.name or f"reserved_{field.offset}"
    if field.type.startswith("bytes"):
        return f"std::array<std::uint8_t, {field.size}> {name}{{}};"
    if field.type in protocol.enums:
        default = field.default or protocol.enums[field.type].values[0].name
        return f"{field.type} {name} = {field.type}::k{camel(default)};"
    default = f"k{camel(field.default)}" if field.default in protocol.constants else field.default or "0"
    return f"{_TYPES[field.type]} {name} = {default};"


def _structure(name: str, text: str, fields: list[Field], protocol: Protocol,
               own: list[Field] | None = None) -> list[str]:
    """Comments only the fields in `own`, or all without it."""
    lines = [*comment(text, "// "), f"struct [[gnu::packed, gnu::may_alias]] {name} {{"]
    for field in fields:
        lines += [*comment(field.text if own is None or field in own else "", "  // "), "  " + _member(field, protocol)]
    return [*lines, "};", f"static_assert(sizeof({name}) == {sum(field.size for field in fields)});", ""]


def _record(record: Record, protocol: Protocol) -> list[str]:
    return _structure(record.name, record.entry.text, with_gaps(record.fields(), 0, record.size), protocol, record.own)


def _request(record: Record, protocol: Protocol) -> list[str]:
    """RequestFor puts the head and the key around the operation's own bytes."""
    *_, last_of_head, key = record.root().own
    name = record.name.removesuffix("Request") + "Fields"
    fields = with_gaps(record.fields(), last_of_head.end, key.offset)
    return [*_structure(name, record.entry.text, fields, protocol, record.own)[:-1],
            f"using {record.name} = RequestFor<Op::k{camel(record.operation() or 'none')}, {name}>;", ""]


def _checks(protocol: Protocol) -> list[str]:
    lines = []
    for record in protocol.records.values():
        if record.entry.has("checked"):
            lines += ["", f"static_assert(sizeof({record.name}) == {record.size});"]
            lines += [f"static_assert(offsetof({record.name}, {each.name}) == {each.offset});" for each in record.own]
    return lines


def _offsets(protocol: Protocol) -> list[str]:
    values = [(name, protocol.constants[name].value) for name in ("magic", "version", "no_slot")]
    values.append(("header_bytes", str(protocol.records["Header"].size)))
    for prefix, record in (("header", "Header"), ("record", "AnyRequest")):
        values += [(f"{prefix}_{each.name}_at", str(each.offset)) for each in protocol.records[record].own]
    for enum in ("Kind", "Op"):
        values += [(f"{enum}_{each.name}", str(each.number)) for each in protocol.enums[enum].values]
    return [f"// {NOTICE}", "#ifndef DRIFTLOCK_BPF_WIRE_LAYOUT_H", "#define DRIFTLOCK_BPF_WIRE_LAYOUT_H", "", "enum {",
            *(f"  WIRE_{upper(name)} = {value}," for name, value in values), "};", "", "#endif"]
