"""An account as its owner hands it out, under a checksum."""

from __future__ import annotations

import re
from dataclasses import dataclass

from . import _native


@dataclass(frozen=True)
class Payee:
    """All that it takes to open an account, and to pay to it."""

    owner: str
    """The key that owns the account."""
    sub: int
    """Number of the account among its owner's."""
    account: str
    """The account's id."""


def read_payee(text: str) -> Payee:
    """Reads what ``quorate keys show`` prints as ``payee``. Blanks around it are left out.

    :raises PayeeError: if it is none, or mistyped
    """
    # Half of a surrogate pair is a wrong character like any other, but has no UTF-8.
    return Payee(*_native.read_payee(re.sub(r"[\ud800-\udfff]", "?", text)))
