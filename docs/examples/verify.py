"""Verify a certificate with py_ecc. Usage: verify.py [TRUSTED_GROUP_KEY_HEX] < certificate.json

The JSON is what `quorate certificate show --json` prints. Exits with 0 if the certificate is good and with 1 if not.
"""

import hashlib
import json
import struct
import sys

from py_ecc.bls.g2_primitives import subgroup_check
from py_ecc.bls.hash_to_curve import hash_to_G1
from py_ecc.bls.point_compression import decompress_G1, decompress_G2
from py_ecc.optimized_bls12_381 import FQ12, G2, final_exponentiate, is_inf, neg, pairing

DST = "BLS_SIG_BLS12381G1_XMD:SHA-256_SSWU_RO_NUL_"
NUMBERS = {"version": "H", "shard": "I", "leader_author": "H", "epoch": "Q", "height": "Q", "leader_round": "Q",
           "timestamp_ms": "Q", "transactions_total": "Q"}
HEAD = "version chain shard epoch height timestamp_ms".split()
ROOTS = "state_root receipts_root outbox_root history_root next_committee epoch_record blocks_root".split()
ORDER = "previous leader_round leader_author leader transactions_total".split()


def require(condition, reason):
    if not condition:
        raise ValueError(reason)


def encode(header, fields):
    return b"".join(encode_field(field, header[field]) for field in fields)


def encode_field(field, value):
    if field in NUMBERS:
        return struct.pack("<" + NUMBERS[field], value)
    value = bytes.fromhex(value)
    require(len(value) == 32, field + " must have 32 bytes")
    return value


def sha256(*parts):
    return hashlib.sha256(b"".join(parts)).digest()


def signing_bytes(header):
    """The message of a header: a tag, and SHA-256 of another tag and the head, which ends in a Merkle root of all the rest."""
    leaves = [encode(header, [field]) for field in ROOTS] + [encode(header, ORDER)]
    hashes = [sha256(b"\0", leaf) for leaf in leaves]
    while len(hashes) > 1:
        hashes = [sha256(b"\1", left, right) for left, right in zip(hashes[::2], hashes[1::2])]
    head = encode(header, HEAD) + hashes[0]
    require(header["version"] == 2 and len(head) == 94, "not a header of version 2")
    return b"finality" + sha256(b"header\0\0", head)


def verify(shown, trusted_key):
    message = bytes.fromhex(shown["signing_bytes"])
    require(shown["dst"] == DST, "another ciphersuite")
    require(len(trusted_key) == 192, "the key to trust has 192 hexadecimal digits: `group_key` of the genesis file")
    require(shown["group_public_key"] == trusted_key, "another group's certificate")
    require(signing_bytes(shown["header"]) == message, "the message is not the header's")
    key, signature = bytes.fromhex(trusted_key), bytes.fromhex(shown["signature"])
    require((len(key), len(signature)) == (96, 48), "a key has 96 bytes, a signature 48")
    key = decompress_G2((int.from_bytes(key[:48], "big"), int.from_bytes(key[48:], "big")))
    signature = decompress_G1(int.from_bytes(signature, "big"))
    for point in (key, signature):
        require(not is_inf(point) and subgroup_check(point), "not a point of the group")
    hashed = hash_to_G1(message, DST.encode(), hashlib.sha256)
    # e(signature, G2) = e(hashed, key), with one final exponentiation for both sides.
    quotient = pairing(neg(G2), signature, final_exponentiate=False) * pairing(key, hashed, final_exponentiate=False)
    require(final_exponentiate(quotient) == FQ12.one(), "the signature does not verify")


try:
    certificate = json.loads(sys.stdin.buffer.read())
    verify(certificate, sys.argv[1] if len(sys.argv) > 1 else certificate["group_public_key"])
except Exception as error:  # Whatever is wrong with the input, it is not a good certificate.
    sys.exit(f"refused: {error!r}")
print(f"height {certificate['header']['height']} is final")
