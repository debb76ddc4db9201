"""The Python client against docs/encryption-vectors.json. usage: check_encryption.py VECTORS"""

import json
import pathlib
import sys

from driftlock.seal import KeyShare, Seal

vectors = {name: bytes.fromhex(digits) for name, digits in json.loads(pathlib.Path(sys.argv[1]).read_text()).items()}
share, encrypted = KeyShare(vectors["client_secret"]), vectors["request_encrypted_as_number_1"]
assert share.public_key == vectors["client_public"]
assert share.agree(vectors["session_key"], vectors["node_public"]).close(vectors["request"]) == encrypted
assert Seal(vectors["encryption_key"]).open(encrypted)[48:] == vectors["request"][48:]
assert Seal(vectors["session_key"]).open(encrypted) is None
aes = share.agree(vectors["session_key"], vectors["node_public"], aes_gcm=True)
assert aes.close(vectors["request"]) == vectors["request_encrypted_by_aes_gcm_as_number_1"]
assert aes.open(encrypted) is None
