"""Where a client connects if its program names no server: as the environment says, else the host's settings file.

The file's namespace applies only if DRIFTLOCK_CONFIG names the file. Otherwise a program would change its namespace
when this package is upgraded, and old and new processes would share no lock."""

import logging
import os
import tomllib
from typing import Any, NamedTuple

from .errors import DriftlockError, WrongArgument

_LOG = logging.getLogger("driftlock")
_USUAL_PATH = "/etc/driftlock/client.toml"
_TYPES = {"server": str, "key_file": str, "admin": str, "tell": str, "description": str, "client_id": int,
          "namespace": int}


class HostSettings(NamedTuple):
    servers: str
    key_file: str
    client_id: int | None  # which entry of the key file
    namespace: int


def host_settings(namespace: int | None) -> HostSettings:
    """`namespace` is the one that the program has chosen, if any."""
    named = os.environ.get("DRIFTLOCK_CONFIG")
    try:
        file = _read(named or _USUAL_PATH) if named or os.path.exists(_USUAL_PATH) else {}
    except DriftlockError as error:
        if named:
            raise
        _LOG.warning("%s; the file is ignored", error)
        file = {}
    if namespace is None:
        namespace = _number_in("DRIFTLOCK_NAMESPACE")
    if namespace is None and named:
        namespace = file.get("namespace")
    if namespace is None and file.get("namespace"):
        _LOG.warning("%s sets namespace %d, but this program locks in namespace 0. To follow the file, set "
                     "DRIFTLOCK_CONFIG=%s; to stay, set DRIFTLOCK_NAMESPACE=0",
                     _USUAL_PATH, file["namespace"], _USUAL_PATH)
    key_file = os.environ.get("DRIFTLOCK_KEY_FILE")
    client_id = _number_in("DRIFTLOCK_CLIENT_ID") or (None if key_file else file.get("client_id") or None)
    return HostSettings(os.environ.get("DRIFTLOCK_SERVER") or file.get("server") or "127.0.0.1:4780",
                        key_file or file.get("key_file") or "/etc/driftlock/client.key", client_id, namespace or 0)


def warn_of_ignored_namespace(namespace: int) -> None:
    named = os.environ.get("DRIFTLOCK_NAMESPACE", "")
    if namespace == 0 and named.strip("0"):
        _LOG.warning("DRIFTLOCK_NAMESPACE=%s is ignored, because this program names its server or its namespace: "
                     "it locks in namespace 0", named)


def _number_in(variable: str) -> int | None:
    text = os.environ.get(variable)
    try:
        return int(text) if text else None
    except ValueError:
        raise WrongArgument(f"{variable}: {text!r} is not a whole number") from None


def _read(path: str) -> dict[str, Any]:
    try:
        with open(path, "rb") as file:
            settings = tomllib.loads(file.read().decode("utf-8-sig"))
    except (OSError, tomllib.TOMLDecodeError, UnicodeDecodeError) as error:
        raise DriftlockError(f"{path}: {error}") from None
    for name, value in settings.items():
        if name not in _TYPES:
            raise DriftlockError(f"{path}: unknown setting {name}")
        if type(value) is not _TYPES[name]:
            raise DriftlockError(f"{path}: {name} must be {'a string' if _TYPES[name] is str else 'a whole number'}")
    if settings.get("key_file") and not os.path.exists(settings["key_file"]):
        beside = os.path.join(os.path.dirname(path), settings["key_file"])
        if os.path.exists(beside):
            settings["key_file"] = beside
    return settings
