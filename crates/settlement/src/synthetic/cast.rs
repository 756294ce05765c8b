//! Who takes part, with their keys and habits.

use chacha20::ChaCha20Rng;
use chacha20::rand_core::SeedableRng;
use quorate_crypto::IdentitySecret;
use quorate_crypto::threshold::ShareSecret;
use quorate_types::{AccountId, AssetId, IdentityKey, ThresholdKey};

use super::dice::Dice;
use super::{ETH, QUOTE};
use crate::operation::{Body, Listing, OracleStatement};

const MAKERS: u32 = 4;
const TAKERS: u32 = 48;
const SAVERS: u32 = 3;
const VENUES: u32 = 3;
/// Which of a seed's streams makes habits.
const STREAM: u64 = 2;

const DOLLAR: u128 = 1_000_000;
const ETHER: u128 = 100_000_000;

/// Everybody with a key.
pub struct Cast {
    seed: u64,
    pub(super) groups: Groups,
    pub(super) people: Vec<Person>,
}

/// The groups that certify what comes from outside: of one member each.
pub(super) struct Groups {
    pub(super) bridge: ShareSecret,
    pub(super) governance: ShareSecret,
    pub(super) oracle: ShareSecret,
}

/// The owner of one account.
pub(super) struct Person {
    /// Its number, and that of the source from which its deposits come.
    pub(super) number: u32,
    pub(super) id: AccountId,
    pub(super) secret: IdentitySecret,
    pub(super) role: Role,
    /// What it brings, in order.
    pub(super) deposits: Vec<(AssetId, u128)>,
}

/// What somebody does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Role {
    /// Stands on the other side of everything, and takes over who is liquidated.
    Maker,
    /// Trades as it believes.
    Taker(Temper),
    /// Has money in the market and never trades.
    Saver,
    /// Matches orders.
    Venue,
}

/// How a taker trades.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Temper {
    /// How often out of ten times it bets on a rise.
    pub(super) hope: u64,
    /// The part of its equity above initial margin that it does not touch, in percent.
    pub(super) reserve: u32,
    /// Whether it answers a margin call.
    pub(super) is_careful: bool,
}

impl Cast {
    /// The cast of a seed.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        let mut keys = ChaCha20Rng::seed_from_u64(seed);
        let groups = Groups {
            bridge: ShareSecret::random(&mut keys),
            governance: ShareSecret::random(&mut keys),
            oracle: ShareSecret::random(&mut keys),
        };
        let mut dice = Dice::new(seed, STREAM);
        let people = (0..MAKERS + TAKERS + SAVERS + VENUES).map(|number| {
            let secret = IdentitySecret::generate(&mut keys);
            let role = role(number, &mut dice);
            Person {
                number,
                id: AccountId::derive(&secret.public(), 0),
                secret,
                role,
                deposits: deposits(role, &mut dice),
            }
        });
        Self {
            seed,
            groups,
            people: people.collect(),
        }
    }

    pub(super) const fn seed(&self) -> u64 {
        self.seed
    }

    /// The bridge's key.
    #[must_use]
    pub fn bridge(&self) -> ThresholdKey {
        self.groups.bridge.public_key()
    }

    /// Governance's key.
    #[must_use]
    pub fn governance(&self) -> ThresholdKey {
        self.groups.governance.public_key()
    }

    /// The oracle's key.
    #[must_use]
    pub fn oracle(&self) -> ThresholdKey {
        self.groups.oracle.public_key()
    }

    /// A listing, certified by governance.
    #[must_use]
    pub fn list(&self, listing: Listing) -> Body {
        let signature = self.groups.governance.sign_share(&listing.signing_bytes());
        Body::List(listing, signature)
    }

    /// A price, certified by the oracle.
    #[must_use]
    pub fn tell(&self, statement: OracleStatement) -> Body {
        let signature = self.groups.oracle.sign_share(&statement.signing_bytes());
        Body::OracleUpdate(statement, signature)
    }
}

impl Person {
    pub(super) fn owner(&self) -> IdentityKey {
        self.secret.public()
    }
}

fn role(number: u32, dice: &mut Dice) -> Role {
    match number {
        0..MAKERS => Role::Maker,
        _ if number < MAKERS + TAKERS => Role::Taker(Temper {
            hope: dice.pick(&[9, 8, 8, 5, 5, 2]).unwrap_or(5),
            reserve: dice.pick(&[2, 10, 25, 40, 55, 70, 80]).unwrap_or(50),
            is_careful: !dice.once_in(3),
        }),
        _ if number < MAKERS + TAKERS + SAVERS => Role::Saver,
        _ => Role::Venue,
    }
}

fn deposits(role: Role, dice: &mut Dice) -> Vec<(AssetId, u128)> {
    match role {
        Role::Maker => vec![(QUOTE, 5_000_000 * DOLLAR)],
        Role::Taker(_) => {
            let size = dice.pick(&[4, 8, 16, 32, 64, 128, 256]).unwrap_or(4);
            let thousands = size + u128::from(dice.below(4));
            let mut deposits = vec![(QUOTE, thousands * 1_000 * DOLLAR)];
            if dice.once_in(4) {
                deposits.push((ETH, size * ETHER / 4));
            }
            deposits
        }
        Role::Saver => vec![(QUOTE, 100_000 * DOLLAR)],
        Role::Venue => vec![(QUOTE, DOLLAR)],
    }
}
