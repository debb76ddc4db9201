"""Names longer than a key of the protocol: what every client sends in their place (docs/protocol.md, "Long names")."""

import hashlib
import itertools

from .slots import slot_of

NAME_BYTES_MAX = 1024
KEY_BYTES_MAX = 64
_DIGEST_BYTES = 16
_BEGINNING_MAX = KEY_BYTES_MAX - 1 - 2 * _DIGEST_BYTES


def may_begin_with(name_or_key: bytes, prefix: bytes) -> bool:
    """Also true of a long name's key, if the part of the name that the key lacks decides."""
    beginning, mark = name_or_key[:-33], name_or_key[-33:-32]
    return name_or_key.startswith(prefix) or (28 <= len(beginning) <= 31 and mark == b"~"
                                              and prefix.startswith(beginning))


def key_of_name(name: bytes) -> bytes:
    """The name itself if it fits a key; else its beginning, "~" and a digest of all of it."""
    if len(name) <= KEY_BYTES_MAX:
        return name
    beginning = _BEGINNING_MAX
    while beginning > _BEGINNING_MAX - 3 and name[beginning] & 0xC0 == 0x80:  # no character is cut in two
        beginning -= 1
    return name[:beginning] + b"~" + hashlib.blake2b(name, digest_size=_DIGEST_BYTES).hexdigest().encode()


def name_beside(name: str, tag: str, namespace: int = 0) -> str:
    """`name`, "#" and the first number that puts it into the slot of the lock `tag`. Such locks stay on one node,
    whatever moves, so that a group can have them."""
    def slot(text: str) -> int:
        return int(slot_of(namespace, key_of_name(text.encode())))
    wanted = slot(tag)
    return next(each for number in itertools.count() if slot(each := f"{name}#{number}") == wanted)
