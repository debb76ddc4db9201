"""Encrypted sessions (docs/protocol.md, "Encryption"), by the package `cryptography`, which nothing else needs."""

import hashlib
import itertools

from .errors import DriftlockError

_KIND, _TIME, _NUMBER = slice(5, 6), slice(24, 30), slice(43, 48)
_CLEAR_BYTES = 56


def _nonce(datagram: bytes) -> bytes:
    return datagram[_KIND] + datagram[_NUMBER] + datagram[_TIME]


class Seal:
    """Takes the place of a session's key in wire.datagram() and wire.parse()."""

    def __init__(self, key: bytes, aes_gcm: bool = False) -> None:
        from cryptography.exceptions import InvalidTag
        from cryptography.hazmat.primitives.ciphers.aead import AESGCM, ChaCha20Poly1305
        self._invalid_tag = InvalidTag
        self._cipher: AESGCM | ChaCha20Poly1305 = AESGCM(key[:16]) if aes_gcm else ChaCha20Poly1305(key)
        self._numbers = itertools.count(1)

    def close(self, plain: bytes) -> bytes:
        clear = plain[:_NUMBER.start] + next(self._numbers).to_bytes(5, "little") + plain[_NUMBER.stop:_CLEAR_BYTES]
        return clear + self._cipher.encrypt(_nonce(clear), plain[_CLEAR_BYTES:], clear)

    def open(self, datagram: bytes) -> bytes | None:
        """Without its tag; None if it is not genuine."""
        clear = datagram[:_CLEAR_BYTES]
        try:
            return clear + self._cipher.decrypt(_nonce(clear), datagram[_CLEAR_BYTES:], clear)
        except self._invalid_tag:
            return None


class KeyShare:
    """The client's part of the exchange in an open."""

    def __init__(self, secret: bytes) -> None:
        try:
            from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey
            from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat
        except ImportError:
            raise DriftlockError("encryption needs the Python package `cryptography`, or libdriftlock") from None
        self._secret = X25519PrivateKey.from_private_bytes(secret)
        self.public_key = self._secret.public_key().public_bytes(Encoding.Raw, PublicFormat.Raw)

    def agree(self, session_key: bytes, node_key: bytes, aes_gcm: bool = False) -> Seal:
        from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PublicKey
        shared = self._secret.exchange(X25519PublicKey.from_public_bytes(node_key))
        key = hashlib.blake2b(b"driftlock v1 encrypted" + shared, digest_size=32, key=session_key).digest()
        return Seal(key, aes_gcm)
