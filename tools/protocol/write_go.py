"""The protocol in Go. A record's type has only its own fields: put() and the decoder leave those of its base alone."""

from description import NOTICE, Field, Protocol, Record, camel, comment

_TYPES = {"u8": "uint8", "u16": "uint16", "u32": "uint32", "u64": "uint64", "i64": "int64", "f32": "float32",
          "Status": "Status"}  # the package declares Status itself, as an error
_INITIALISMS = {"Id": "ID", "Ok": "OK", "Ipv6": "IPv6", "AesGcm": "AESGCM"}
_PREFIXES = {"flags": "flag", "features": "feature"}
_WIDTH = 120


def files(protocol: Protocol) -> dict[str, list[str]]:
    lines = [f"// Code g{NOTICE[1:]}", "", "package driftlock", "", 'import "math"', "", "const ("]
    lines += [*(f"{_name(each.name)} = {each.value}" for each in protocol.constants.values()), ")"]
    for enum in protocol.enums.values():
        prefix, kind = _PREFIXES.get(enum.kind, enum.name), _TYPES.get(enum.name, "")
        lines += ["", *comment(enum.entry.text, "// ", _WIDTH), "const ("]
        lines += [f"{_name(prefix, value.name)} {kind} = {'1 << ' if enum.is_bits() else ''}{value.number}"
                  for value in enum.values]
        lines.append(")")
    for record in protocol.records.values():
        lines += _record(record) if record.is_for("go") and record.own else []
    return {"tools/go/protocol.go": lines}


def _name(*parts: str) -> str:
    name = "".join(part if part[0].isupper() else camel(part) for part in parts)
    name = name[0].lower() + name[1:]
    for word, initialism in _INITIALISMS.items():
        name = name.removesuffix(word) + initialism if name.endswith(word) else name
    return name


def _type(field: Field) -> str:
    return f"[{field.size}]byte" if field.type.startswith("bytes") else _TYPES.get(field.type, "uint8")


def _put(field: Field) -> str:
    value, place = f"r.{_name(field.name)}", f"out[{field.offset}:]"
    if field.type.startswith("bytes"):
        return f"copy({place}, {value}[:])"
    if field.size == 1:
        return f"out[{field.offset}] = {value if _type(field) == 'uint8' else f'uint8({value})'}"
    unsigned = {"i64": f"uint64({value})", "f32": f"math.Float32bits({value})"}.get(field.type, value)
    return f"le.PutUint{8 * field.size}({place}, {unsigned})"


def _get(field: Field) -> str:
    target, place = f"r.{_name(field.name)}", f"in[{field.offset}:]"
    if field.type.startswith("bytes"):
        return f"copy({target}[:], {place})"
    value = f"in[{field.offset}]" if field.size == 1 else f"le.Uint{8 * field.size}({place})"
    conversion = {"i64": "int64", "f32": "math.Float32frombits", "Status": "Status"}.get(field.type)
    return f"{target} = {f'{conversion}({value})' if conversion else value}"


def _record(record: Record) -> list[str]:
    name = _name(record.name)
    size = [] if record.base else ["", f"const {name}Bytes = {record.size}"]
    return [*size, "", *comment(f"{name}: {record.entry.text}", "// ", _WIDTH), f"type {name} struct {{",
            *(f"{_name(each.name)} {_type(each)}" for each in record.own), "}", "",
            f"func (r {name}) put(out []byte) {{", *map(_put, record.own), "}", "",
            f"func decode{record.name}(in []byte) (r {name}) {{", *map(_get, record.own), "return r", "}"]
