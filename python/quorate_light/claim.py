"""What a file can prove.

Frozen dataclasses. Ids, keys, hashes and other bytes are lower-case hexadecimal, amounts are whole atoms.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Literal, Mapping, Tuple, Union

Balances = Mapping[int, int]
"""Atoms by the number of the asset."""


@dataclass(frozen=True)
class Place:
    """Where and when a claim holds."""

    chain: str
    shard: int
    epoch: int
    height: int
    time: int
    """Milliseconds since the Unix epoch: a median of what validators said."""
    hash: str
    """The hash of the header at that height."""
    newest: int
    """The height that the committee signed: this one, or a later one that proves it."""


@dataclass(frozen=True)
class Finality(Place):
    """That the height is final."""


@dataclass(frozen=True)
class Account(Place):
    """What an account has after the height."""

    id: str
    owner: str
    """The Ed25519 key that signs for it."""
    sub: int
    """Number of the account among its owner's."""
    lanes: Mapping[int, int]
    """Next sequence number of each lane that was ever used."""
    free: Balances
    """What the owner can spend."""
    held: Balances
    """What waits for the outcome of transactions on other shards."""
    locks: int
    """How many holds there were so far."""


@dataclass(frozen=True)
class NoAccount(Place):
    """That there is no such account after the height.

    On the chain of a market this says nothing: accounts stand elsewhere there.
    """

    id: str


@dataclass(frozen=True)
class Asset(Place):
    """An asset's totals after the height, in atoms."""

    id: int
    decimals: int
    """How many digits of an amount stand behind the point."""
    supply: int
    fees: int


@dataclass(frozen=True)
class Receipt(Place):
    """What became of a transaction at the height."""

    transaction: str
    outcome: Outcome


@dataclass(frozen=True)
class Entry(Place):
    """What a market keeps under a key after the height."""

    key: str
    value: str


@dataclass(frozen=True)
class Applied:
    """The transaction was applied."""

    changes: Tuple[Change, ...]


@dataclass(frozen=True)
class Rejected:
    """The transaction was refused here. It may have been applied at another height: this does not deny it."""

    code: int
    reason: str


@dataclass(frozen=True)
class Market:
    """The transaction was applied on a market."""

    changes: Tuple[MarketChange, ...]
    events: Tuple[MarketEvent, ...]


@dataclass(frozen=True)
class Change:
    """A change of a free balance: atoms credited, or debited if negative."""

    account: str
    asset: int
    change: int


@dataclass(frozen=True)
class MarketChange(Change):
    """A change of one of the two balances that accounts of a market have."""

    bucket: Literal["free", "collateral"]


@dataclass(frozen=True)
class Priced:
    """A feed has a new round."""

    feed: int
    round: int


@dataclass(frozen=True)
class Halted:
    """A jump halted a feed, or a round of a halted feed did not end the halt."""

    feed: int
    round: int


@dataclass(frozen=True)
class Withdrawn:
    """Value left the market for `destination`."""

    number: int
    """Number of the message, without gaps."""
    account: str
    asset: int
    amount: int
    destination: str


@dataclass(frozen=True)
class Filled:
    """An order was filled, or a part of it."""

    order: str
    lots: int
    """Lots filled now."""
    price: int
    """In 1e-8 quote."""


@dataclass(frozen=True)
class Called:
    """An account was called."""

    account: str
    deadline: int
    """The round from which on it may be liquidated."""


@dataclass(frozen=True)
class Cured:
    """An account is out of danger."""

    account: str


@dataclass(frozen=True)
class Liquidated:
    """A slice of an account changed hands."""

    account: str
    penalty: int
    """What it paid for that, in quote atoms."""


@dataclass(frozen=True)
class Absorbed:
    """An insolvent account's positions were closed, or some of them. Amounts are quote atoms."""

    account: str
    insurance: int
    """What insurance paid."""
    shared: int
    """What counterparties paid."""
    left: int
    """What nobody could pay, left as debt."""


@dataclass(frozen=True)
class PaidOut:
    """A position was paid out."""

    account: str
    instrument: int
    payoff: int
    """Quote atoms that the lots were worth."""


@dataclass(frozen=True)
class Purged:
    """All positions of an instrument are paid out."""

    instrument: int


@dataclass(frozen=True)
class Decided:
    """An operation across shards was decided here."""

    cross: str
    applied: bool


@dataclass(frozen=True)
class Refused:
    """An order was not filled as its venue said, and nothing of that fill happened."""

    order: str
    lots: int
    """Lots that were to be filled."""
    code: int
    reason: str


MarketEvent = Union[
    Priced,
    Halted,
    Withdrawn,
    Filled,
    Called,
    Cured,
    Liquidated,
    Absorbed,
    PaidOut,
    Purged,
    Decided,
    Refused,
]
"""What happened on a market besides changes of balances."""

Outcome = Union[Applied, Rejected, Market]
"""What became of a transaction."""

Proved = Union[Finality, Account, NoAccount, Asset, Receipt, Entry]
"""What a file proves. Compare it with what was asked for: a proof about another account is a good proof, too."""
