//! What an applied operation did: the content of its receipt.

use alloc::vec::Vec;

use crate::codec::{CodecError, Decode, Encode, Reader, codec_struct};
use crate::ids::{AccountId, AssetId, FeedId, Hash32, InstrumentId, Round};
use crate::receipt::RejectCode;

/// One of an account's two buckets.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Bucket {
    /// Unencumbered.
    Free,
    /// Posted.
    Collateral,
}

/// A change of one balance.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BalanceDelta {
    /// The account.
    pub account: AccountId,
    /// The asset.
    pub asset: AssetId,
    /// Which of its balances.
    pub bucket: Bucket,
    /// Atoms credited, or debited if negative.
    pub change: i128,
}
codec_struct!(BalanceDelta {
    account,
    asset,
    bucket,
    change
});

/// What happened besides changes of balances.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MarketEvent {
    /// A feed has a new round.
    Priced {
        /// The feed.
        feed: FeedId,
        /// The round.
        round: u64,
    },
    /// A jump halted a feed, or a round of a halted feed did not end the halt.
    Halted {
        /// The feed.
        feed: FeedId,
        /// The round.
        round: u64,
    },
    /// Value left: the driver sends it on.
    Withdrawn {
        /// Number of the message.
        number: u64,
        /// Who sent it.
        account: AccountId,
        /// The asset.
        asset: AssetId,
        /// How many atoms.
        amount: u128,
        /// To whom.
        destination: Hash32,
    },
    /// An order was filled.
    Filled {
        /// The order.
        order: Hash32,
        /// Lots filled now.
        lots: u64,
        /// At which price, in 1e-8 quote.
        price: i64,
    },
    /// An account was called.
    Called {
        /// The account.
        account: AccountId,
        /// From when on it may be liquidated.
        deadline: Round,
    },
    /// An account is out of danger.
    Cured {
        /// The account.
        account: AccountId,
    },
    /// A slice of an account changed hands.
    Liquidated {
        /// The account.
        account: AccountId,
        /// What it paid for that, in quote atoms.
        penalty: u128,
    },
    /// An insolvent account's positions were closed, or some of them.
    Absorbed {
        /// The account.
        account: AccountId,
        /// Quote atoms that insurance paid.
        insurance: u128,
        /// Quote atoms that counterparties paid.
        shared: u128,
        /// Quote atoms of the account's debt afterwards.
        left: u128,
    },
    /// A position was paid out.
    PaidOut {
        /// The account.
        account: AccountId,
        /// The instrument.
        instrument: InstrumentId,
        /// Quote atoms that the lots were worth.
        payoff: i128,
    },
    /// All positions of an instrument are paid out.
    Purged {
        /// The instrument.
        instrument: InstrumentId,
    },
    /// An operation across shards was decided here.
    Decided {
        /// The operation, or the atomic transaction that it is part of.
        cross: Hash32,
        /// Whether it was applied.
        is_applied: bool,
    },
    /// An order was not filled as its venue said, and nothing of that fill happened; or nothing of an atomic transaction did, for its
    /// operation was refused.
    Refused {
        /// The order, or the atomic transaction.
        order: Hash32,
        /// Lots that were to be filled; 0 for a transaction.
        lots: u64,
        /// Why.
        code: RejectCode,
    },
}

impl Encode for Bucket {
    fn encode(&self, out: &mut Vec<u8>) {
        out.push(match self {
            Self::Free => 1,
            Self::Collateral => 2,
        });
    }
}

impl Decode for Bucket {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        match u8::decode(reader)? {
            1 => Ok(Self::Free),
            2 => Ok(Self::Collateral),
            found => Err(CodecError::Variant {
                value: "bucket",
                found,
            }),
        }
    }
}

/// Numbers the events and encodes their fields, one after another.
macro_rules! events {
    ($($number:literal $name:ident { $($field:ident),* })*) => {
        impl Encode for MarketEvent {
            fn encode(&self, out: &mut Vec<u8>) {
                match self {
                    $(Self::$name { $($field),* } => {
                        out.push($number);
                        $($field.encode(out);)*
                    })*
                }
            }
        }
        impl Decode for MarketEvent {
            fn decode(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
                match u8::decode(reader)? {
                    $($number => Ok(Self::$name { $($field: Decode::decode(reader)?),* }),)*
                    found => Err(CodecError::Variant { value: "market event", found }),
                }
            }
        }
    };
}
events! {
    1 Priced { feed, round }
    2 Halted { feed, round }
    3 Withdrawn { number, account, asset, amount, destination }
    4 Filled { order, lots, price }
    5 Called { account, deadline }
    6 Cured { account }
    7 Liquidated { account, penalty }
    8 Absorbed { account, insurance, shared, left }
    9 PaidOut { account, instrument, payoff }
    10 Purged { instrument }
    11 Decided { cross, is_applied }
    12 Refused { order, lots, code }
}
