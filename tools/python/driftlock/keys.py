"""Key files: TOML with a [[client]] of id, name and key (64 hexadecimal digits)."""

import hashlib
import os
import stat
from typing import Any, NamedTuple

from . import system, toml_file
from .errors import DriftlockError, WrongArgument

_UNKNOWN_USER = 65534  # whom a container does not know
_RESTRICTIONS = ("encrypt", "read", "write", "watch", "sessions_max", "locks_max", "acquires_per_second_max",
                 "operate")
_NO_KEY = ("A client needs a key: name its file in DRIFTLOCK_KEY_FILE. The operator makes one with `driftlock key "
           "add`. To try driftlock without a service, run `driftlock dev`")
_NOT_READABLE = "Name a key file that this user may read in DRIFTLOCK_KEY_FILE"
_NOT_A_KEY = "A key file has the text that `driftlock key add` or `driftlock keygen` prints"
_SETTINGS = {"id", "name", "key", "former_key", "service", *_RESTRICTIONS}


def check_secret_file(path: str | os.PathLike[str]) -> None:
    """As the command does: others may not read it, unless a platform has mounted it so, which who reads it cannot
    change."""
    found = os.stat(path)
    if not system.HAS_FILE_MODES:
        return
    allowed = stat.S_IRGRP if found.st_uid == 0 else 0
    if found.st_uid in (0, _UNKNOWN_USER) and (os.geteuid() != 0 or os.statvfs(path).f_flag & os.ST_RDONLY):
        allowed = stat.S_IRGRP | stat.S_IROTH
    if found.st_mode & (stat.S_IRWXG | stat.S_IRWXO) & ~allowed:
        raise DriftlockError(f"{path} holds secret keys and others than its owner may use it: chmod 600 {path}")


class ClientKey(NamedTuple):
    client_id: int
    key: bytes  # bound to its service, where the file names one
    encrypt: bool = False
    name: str | None = None
    path: str | None = None

    def current(self) -> "ClientKey":
        """With the key that its file has by now, so that a running program follows a change of it."""
        try:
            clients = _read_clients(self.path) if self.path and os.path.isfile(self.path) else []
        except (OSError, DriftlockError):
            return self
        return next((self._replace(key=each.key, encrypt=self.encrypt or each.encrypt)
                     for each in clients if each.client_id == self.client_id), self)


def _read_client(entry: dict[str, Any], path: str) -> ClientKey:
    who = f"{path}: client {entry.get('name')!r}"
    try:
        identity, key = int(entry["id"]), bytes.fromhex(entry["key"])
    except (KeyError, ValueError, TypeError) as error:
        raise DriftlockError(f"{who}: {error!r}") from None
    if len(key) != 32:
        raise WrongArgument(f"{who}: key has {2 * len(key)} hexadecimal digits, not 64")
    if not 0 < identity < 1 << 63:
        raise DriftlockError(f"{who}: id is a whole number above 0")
    if unknown := sorted(entry.keys() - _SETTINGS):  # misspelt, `encrypt` would leave all in clear
        raise DriftlockError(f"{who}: {unknown[0]}: no such setting")
    service, encrypt = entry.get("service", ""), entry.get("encrypt", False)
    if not isinstance(service, str) or not isinstance(encrypt, bool):
        raise DriftlockError(f"{who}: service is a name in quotes, encrypt is true or false")
    if service:
        key = hashlib.blake2b(f"driftlock v1 service {service}".encode(), digest_size=32, key=key).digest()
    return ClientKey(identity, key, encrypt, entry.get("name"), os.path.abspath(path))


def _without_repeated_encrypt(text: str) -> str:
    """Scripts append `encrypt = true` to the output of `keygen`, which has that line already. TOML forbids the
    repetition, so it is dropped. A file with multi-line strings is left alone."""
    if '"""' in text or "'''" in text:
        return text
    lines, seen = [], False
    for line in text.split("\n"):
        bare = "".join(line.partition("#")[0].split())
        encrypts = bare == "encrypt=true"
        lines.append("" if encrypts and seen else line)
        seen = encrypts or (seen and not bare.startswith("[") and "{" not in line)
    return "\n".join(lines)


def _read_clients(path: str) -> list[ClientKey]:
    top = toml_file.parse(path, _without_repeated_encrypt(toml_file.read_text(path, 64)))
    for name in _RESTRICTIONS:
        if not isinstance(top.get(name, {}), dict | list):
            raise DriftlockError(f"{path}: {name} belongs below a [[client]]")
    entries = top.get("client", [])
    if not isinstance(entries, list) or not all(isinstance(each, dict) for each in entries):
        raise DriftlockError(f"{path}: each [[client]] must be a table")
    clients = [_read_client(each, path) for each in entries]
    if clients:
        check_secret_file(path)
    return clients


def load_key(path: str | os.PathLike[str], name: str | None = None, client_id: int | None = None) -> ClientKey:
    """The client of that name or id, or the only one."""
    try:
        clients = _read_clients(os.fspath(path))
    except (FileNotFoundError, PermissionError) as error:
        remedy = _NO_KEY if isinstance(error, FileNotFoundError) else _NOT_READABLE
        raise type(error)(error.errno, f"{error.strerror}. {remedy}", error.filename) from None
    except DriftlockError as error:
        raise error if "chmod" in str(error) else type(error)(f"{error}. {_NOT_A_KEY}") from None
    if not clients:
        raise DriftlockError(f"{path}: no [[client]] in it. {_NOT_A_KEY}")
    if len(clients) > 1 and name is None and client_id is None:
        raise DriftlockError(f"{path} has {len(clients)} clients: choose one by name, client_id or DRIFTLOCK_CLIENT_ID")
    for client in clients:
        if name in (None, client.name) and client_id in (None, client.client_id):
            return client
    raise DriftlockError(f"{path}: no [[client]]" + (f" named {name!r}" if name else "")
                         + (f" with id {client_id}" if client_id else ""))


def read_key_file(path: str | os.PathLike[str], name: str | None = None) -> tuple[int, bytes]:
    """(client id, 32 bytes) of the same."""
    return load_key(path, name)[:2]
