"""Where a client connects: as its code says, else its environment, else the host's settings file.

docs/clients.md, "Settings"."""

import contextlib
import logging
import os
import re
from typing import Any, NamedTuple

from . import toml_file
from .addresses import Endpoint, ServerNames, parse_servers
from .description import TEXT_BYTES_MAX, Telling, listed
from .errors import DriftlockError, NodeSilent, WrongArgument

_LOG = logging.getLogger("driftlock")
_USUAL_PATH = "/etc/driftlock/client.toml"
_USUAL_SERVER = "127.0.0.1:4780"
_TEXTS = "server", "key_file", "admin", "tell", "description"
_NUMBERS_MAX = {"client_id": (1 << 63) - 1, "namespace": 0xFFFF}
_TOLD = "host", "process", "program", "text", "none"


class HostSettings(NamedTuple):
    servers: str
    key_file: str
    client_id: int | None  # which entry of the key file
    namespace: int
    telling: Telling


def host_settings(servers: str | None, namespace: int | None, has_key: bool) -> HostSettings:
    """The arguments are what the program has chosen."""
    named, key_file = os.environ.get("DRIFTLOCK_CONFIG"), os.environ.get("DRIFTLOCK_KEY_FILE")
    path, has_key = named or _USUAL_PATH, has_key or bool(key_file)
    if namespace is None:
        namespace = _number_in("DRIFTLOCK_NAMESPACE")
    try:
        file = _read(path) if named or not _is_absent(path) else {}
    except DriftlockError as error:
        if named or not has_key or not (servers or (os.environ.get("DRIFTLOCK_SERVER") and namespace is not None)):
            raise
        _LOG.warning("%s; the file is ignored", error)
        file = {}
    if namespace is None and servers:
        _check_own_server(servers, file, path)
    elif namespace is None:
        namespace = file.get("namespace")
    client_id = _number_in("DRIFTLOCK_CLIENT_ID")
    if client_id is None and not has_key:
        client_id = file.get("client_id")
    return HostSettings(servers or os.environ.get("DRIFTLOCK_SERVER") or file.get("server") or _USUAL_SERVER,
                        key_file or file.get("key_file") or "/etc/driftlock/client.key", client_id or None,
                        namespace or 0, Telling(file.get("tell", ""), file.get("description", "")))


def _check_own_server(servers: str, file: dict[str, Any], path: str) -> None:
    """The program locks in namespace 0. That is refused if the file puts others of that server elsewhere."""
    number = file.get("namespace")
    if number and _spellings(servers) & _spellings(file.get("server", _USUAL_SERVER)):
        raise WrongArgument(f"{path} sets namespace {number} for {servers}, but this program names that server and no "
                            f"namespace. Name the namespace too, or set DRIFTLOCK_NAMESPACE to {number} or 0")


def _spellings(servers: str) -> set[Endpoint]:
    with contextlib.suppress(NodeSilent):
        return {*parse_servers(servers), *ServerNames(servers).endpoints()}
    return set(parse_servers(servers))


def _number_in(variable: str) -> int | None:
    text = os.environ.get(variable)
    if text and not re.fullmatch("[0-9]{1,20}", text.strip()):
        raise WrongArgument(f"{variable}: {text!r} is not a whole number")
    return int(text) if text else None


def _is_absent(path: str) -> bool:
    """A link to nowhere is not absent, and neither is a file in a folder that may not be searched."""
    try:
        os.lstat(path)
    except OSError as error:
        return isinstance(error, FileNotFoundError | NotADirectoryError)
    return False


def _mistake_in(name: str, value: Any) -> str | None:
    if name in _NUMBERS_MAX:
        fits = type(value) is int and 0 <= value <= _NUMBERS_MAX[name]
        return None if fits else f"{name} must be a whole number in range"
    if name not in _TEXTS:
        return (f"unknown setting {name}; the settings are server, key_file, client_id, namespace, description, tell, "
                "admin")
    if not isinstance(value, str):
        return f"{name} must be a string"
    if name == "server" and not value:  # the default may be another service
        return "server is empty"
    if name == "description" and len(value.encode()) > TEXT_BYTES_MAX:
        return f"description has more than {TEXT_BYTES_MAX} bytes"
    if name == "tell" and not set(listed(value)) <= set(_TOLD):
        return f"tell may list only {', '.join(_TOLD)}"
    return None


def _read(path: str) -> dict[str, Any]:
    try:
        text = toml_file.read_text(path, 1)
    except OSError as error:
        remedy = ". Create the file, or correct DRIFTLOCK_CONFIG" if _is_absent(path) else ""
        raise DriftlockError(f"{path}: could not be opened for reading: {error.strerror}{remedy}") from None
    settings = toml_file.parse(path, text)
    for name, value in sorted(settings.items()):
        if mistake := _mistake_in(name, value):
            raise DriftlockError(f"{path}:{toml_file.line_of(name, text)}: {mistake}")
    if settings.get("key_file") and not os.path.exists(settings["key_file"]):
        beside = os.path.join(os.path.dirname(path), settings["key_file"])
        if os.path.exists(beside):
            settings["key_file"] = beside
    return settings
