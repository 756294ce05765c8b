"""An account as its owner hands it out, under a checksum."""

from __future__ import annotations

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
    return Payee(*_native.read_payee(text))
