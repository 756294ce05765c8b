"""Why a file proves nothing, and why a text is no payee."""

from __future__ import annotations

from typing import Literal

ErrorCode = Literal[
    "malformed",
    "group-key",
    "signature",
    "not-signed",
    "beacon-signature",
    "not-signed-by-beacon",
    "needs-beacon",
    "no-record",
    "wrong-shard",
    "wrong-epoch",
    "before-term",
    "state",
]
"""Why a file proves nothing. Other languages use the same names.

- ``malformed``: the bytes are no ``.proof`` file, or not one that this package can read
- ``group-key``: a key is no usable point, be it the pinned one or one that a beacon's record names
- ``signature``: the committee's signature is no usable point
- ``not-signed``: the committee did not sign this; a change that makes a file lie ends here, or at the beacon's signature
- ``beacon-signature``: the beacon's signature is no usable point
- ``not-signed-by-beacon``: the beacon does not vouch for the committee's key
- ``needs-beacon``: the file starts from a beacon's key, and a committee's is pinned
- ``no-record``: the file starts from a committee's own key, and a beacon's is pinned
- ``wrong-shard``: the file is of another shard than the pinned key
- ``wrong-epoch``: the file is of an epoch before the pinned key's, or its older head is of a later epoch than the signed one
- ``before-term``: the height is below those that the committee's key certifies
- ``state``: what stands in the state does not show what is claimed
"""


class ProofError(Exception):
    """Raised for everything that is not proved."""

    code: ErrorCode
    """Stays the same whatever the message says."""

    def __init__(self, code: ErrorCode, message: str) -> None:
        super().__init__(code, message)
        self.code = code

    def __str__(self) -> str:
        return str(self.args[1])


PayeeErrorCode = Literal["no-payee", "length", "case", "checksum", "content"]
"""Why a text is no payee. Other languages use the same names.

- ``no-payee``: it does not begin like one
- ``length``: characters are missing, or too many
- ``case``: it has both small and capital letters
- ``checksum``: a character is wrong
- ``content``: the checksum is right, and what it covers is not
"""


class PayeeError(ValueError):
    """Raised for a text that is no payee. Its message is for whoever has typed that."""

    code: PayeeErrorCode
    """Stays the same whatever the message says."""

    def __init__(self, code: PayeeErrorCode, message: str) -> None:
        super().__init__(code, message)
        self.code = code

    def __str__(self) -> str:
        return str(self.args[1])
