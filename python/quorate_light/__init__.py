"""Verifies what a Quorate network finalised: a payment, a balance, a height.

One file and one public key are enough; no server is trusted.

    >>> client = LightClient.of(pin)            # what `quorate genesis show --pin` prints
    >>> client.verify(Path("paid.proof").read_bytes())
    Receipt(chain='…', …, outcome=Applied(changes=(…)))

`verify` gives one of the classes in `Proved`, made for `match`, and raises `ProofError` for a file that proves nothing.
"""

from .claim import (
    Account,
    Applied,
    Asset,
    Change,
    Entry,
    Finality,
    Market,
    MarketChange,
    MarketEvent,
    NoAccount,
    Outcome,
    Place,
    Proved,
    Receipt,
    Rejected,
)
from .client import LightClient
from .error import ErrorCode, PayeeError, PayeeErrorCode, ProofError
from .fetch import FetchError, fetch_proof
from .payee import Payee, read_payee

__all__ = [
    "Account",
    "Applied",
    "Asset",
    "Change",
    "Entry",
    "ErrorCode",
    "FetchError",
    "Finality",
    "LightClient",
    "Market",
    "MarketChange",
    "MarketEvent",
    "NoAccount",
    "Outcome",
    "Payee",
    "PayeeError",
    "PayeeErrorCode",
    "Place",
    "ProofError",
    "Proved",
    "Receipt",
    "Rejected",
    "fetch_proof",
    "read_payee",
]
