"""Signs orders for venues of a Quorate market, and cancels them.

    >>> signer = Signer.open(Path("wallet.json").read_text(), passphrase)       # what `quorate keys new` wrote
    >>> signed = signer.order(Order(chain=chain, shard=0, venue=venue, instrument=1, side="buy", lots=10,
    ...                             limit_price=200_000_000_000, fee_cap_ppm=500, expires=now_ms + 60_000, nonce=1))
    >>> signed.id, signed.data                                                  # how it will be called, and what a venue gets
"""

from __future__ import annotations

import json
import re
import struct
import unicodedata
from dataclasses import dataclass
from hashlib import scrypt, sha256
from typing import Literal

from ._native import Secret

__all__ = ["Cancel", "Order", "Signed", "Signer"]


@dataclass(frozen=True)
class Order:
    """Permission for a venue to trade for an account. Ids are 64 hexadecimal digits."""

    chain: str
    shard: int
    venue: str
    """The only venue that may fill it."""
    instrument: int
    side: Literal["buy", "sell"]
    lots: int
    """Most lots, over all fills."""
    limit_price: int
    """The worst price, in 1e-8 of the quote asset for a unit of the underlying."""
    fee_cap_ppm: int
    """The highest fee, in millionths of the value traded."""
    expires: int
    """The last millisecond of the chain's time at which it is good."""
    nonce: int
    """Counts an account's orders up, so that all before one can be cancelled."""
    reduce_only: bool = False
    """Whether fills may only make a position smaller."""

    def __post_init__(self) -> None:
        _require_numbers(self, "shard", "instrument", "lots", "limit_price", "fee_cap_ppm", "expires", "nonce")
        # The text "false" is true.
        if not isinstance(self.reduce_only, bool):
            raise ValueError("reduce_only must be True or False")


@dataclass(frozen=True)
class Cancel:
    """For the market itself: no order with a lower nonce is filled at the venue any more, once the unbonding rounds are over."""

    chain: str
    shard: int
    venue: str
    below_nonce: int
    sequence: int
    """The lane's next number."""
    valid_until_round: int
    """The last round at which it may be ordered."""
    lane: int = 0
    """One of the account's independent sequences."""

    def __post_init__(self) -> None:
        _require_numbers(self, "shard", "below_nonce", "sequence", "valid_until_round", "lane")


@dataclass(frozen=True)
class Signed:
    """What was signed."""

    id: str
    data: bytes
    """To be sent."""


class Signer:
    """An owner's key, and one of its accounts."""

    owner: str
    """The public key."""
    account: str
    payee: str
    """The account with a checksum, for whoever pays to it."""

    def __init__(self, seed: bytes, sub: int = 0) -> None:
        """The key of 32 secret bytes, and the account with the number `sub` among the owner's."""
        if len(seed) != 32:
            raise ValueError("a secret key has 32 bytes")
        self._hold(Secret(seed), sub)

    def _hold(self, secret: Secret, sub: int) -> None:
        if isinstance(sub, bool) or not isinstance(sub, int) or not 0 <= sub < 2**32:
            raise ValueError("sub must be a whole number below 2^32")
        self._secret = secret
        self.owner = secret.owner()
        self.account = secret.account(sub)
        self.payee = secret.payee(sub)

    @classmethod
    def open(cls, keystore: str, passphrase: str, sub: int = 0) -> Signer:
        """Opens a key store that ``quorate keys new`` wrote: its text.

        :raises ValueError: if it is none of a wallet, or the passphrase is wrong
        """
        document = json.loads(keystore)
        kdf, cipher, checksum = (document["crypto"][part] for part in ("kdf", "cipher", "checksum"))
        functions = (kdf["function"], cipher["function"], checksum["function"])
        if functions != ("scrypt", "aes-128-ctr", "sha256") or document.get("sealing"):
            raise ValueError("this is no key store of a wallet")
        text = re.sub(r"[\0-\x1f\x7f-\x9f]", "", unicodedata.normalize("NFKD", passphrase))
        cost = kdf["params"]
        salt = bytes.fromhex(cost["salt"])
        derived = scrypt(text.encode(), salt=salt, n=cost["n"], r=cost["r"], p=cost["p"], maxmem=2**31 - 1, dklen=32)
        message = bytes.fromhex(cipher["message"])
        if sha256(derived[16:] + message).hexdigest() != checksum["message"]:
            raise ValueError("the passphrase is wrong")
        signer = cls.__new__(cls)
        signer._hold(Secret.sealed(derived[:16], bytes.fromhex(cipher["params"]["iv"]), message), sub)
        return signer

    def order(self, order: Order) -> Signed:
        """Signs an order: for the venue."""
        if order.side not in ("buy", "sell"):
            raise ValueError("side must be buy or sell")
        # The chain reads it with a sign, and would sell at any price.
        if order.limit_price >= 2**63:
            raise ValueError("limit_price is out of range")
        content = _packed(
            "<H32sI 32s32sI ?QQI ?QQ",
            2, _id(order.chain), order.shard,
            _id(self.account), _id(order.venue), order.instrument,
            order.side == "buy", order.lots, order.limit_price, order.fee_cap_ppm,
            order.reduce_only, order.expires, order.nonce,
        )
        name, signature = self._secret.sign_order(content)
        return Signed(name.hex(), content + signature)

    def cancel(self, cancel: Cancel) -> Signed:
        """Signs a cancel: an operation for any validator, like those of ``quorate margin``."""
        content = _packed(
            "<H32sI I32sHQ IQ16x B32sQ",
            1, _id(cancel.chain), cancel.shard,
            1, _id(self.account), cancel.lane, cancel.sequence,
            # No dependencies, and no fee.
            0, cancel.valid_until_round,
            28, _id(cancel.venue), cancel.below_nonce,
        )
        name, signature = self._secret.sign_operation(content)
        return Signed(name.hex(), content + struct.pack("<I", 1) + signature)


def _require_numbers(fields: object, *names: str) -> None:
    for name in names:
        value = getattr(fields, name)
        # False would be signed as 0. Integers of other libraries have the method, too.
        if isinstance(value, bool) or not hasattr(value, "__index__"):
            raise ValueError(f"{name} must be a whole number")


def _packed(layout: str, *values: object) -> bytes:
    try:
        return struct.pack(layout, *values)
    except struct.error as error:
        raise ValueError(f"a number is out of range: {error}") from None


def _id(text: str) -> bytes:
    if not re.fullmatch("[0-9a-fA-F]{64}", text):
        raise ValueError(f"{text!r} is no 64 hexadecimal digits")
    return bytes.fromhex(text)
