//! The kinds of operation.

mod codec;

use quorate_ethereum::{DepositProof, Update};
use quorate_types::{
    AccountId, AssetId, FeedId, Hash32, IdentityKey, InstrumentId, Round, RulesNumber, ShardId,
    Signature, codec_struct,
};

use super::{
    DepositStatement, Fill, Listing, OracleStatement, ParameterChange, SettlementStatement,
    SignedOrder,
};
use crate::entity::Expiry;

/// One instrument of a trade.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Leg {
    /// The instrument.
    pub instrument: InstrumentId,
    /// Lots that the first signer gets from the second, negative if it gives them.
    pub lots: i64,
    /// At which price, in 1e-8 quote per unit of the underlying.
    pub price: i64,
}
codec_struct!(Leg {
    instrument,
    lots,
    price
});

/// The round of a feed that an operation was made for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct NamedRound {
    /// The feed.
    pub feed: FeedId,
    /// Its round.
    pub round: u64,
}
codec_struct!(NamedRound { feed, round });

/// What an operation does. *Signers*, in order, are those of [`Operation::signers`](super::Operation::signers).
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Body {
    /// Opens the account of `owner` and `sub`, which signs it as number 0 of lane 0.
    CreateAccount {
        /// The key that will own the account.
        owner: IdentityKey,
        /// The sub-account number.
        sub: u32,
    },
    /// Closes the signer's account, which must be empty.
    CloseAccount,
    /// Credits a free balance with value from outside. No signers but the bridge.
    Deposit(DepositStatement, Signature),
    /// Moves the signer's free balance to its collateral.
    Post {
        /// The asset.
        asset: AssetId,
        /// How many atoms.
        amount: u128,
    },
    /// Moves the signer's collateral to its free balance.
    Release {
        /// The asset.
        asset: AssetId,
        /// How many atoms.
        amount: u128,
    },
    /// Sends the signer's free balance outside.
    Withdraw {
        /// The asset.
        asset: AssetId,
        /// How many atoms.
        amount: u128,
        /// To whom, in the words of what is outside.
        destination: Hash32,
    },
    /// A round of a feed. No signers but the oracle.
    OracleUpdate(OracleStatement, Signature),
    /// A trade of all legs or none. Signers: who gets the legs' lots, who gives them.
    Trade(
        /// The legs.
        Vec<Leg>,
    ),
    /// Fills of orders, each judged alone; under the first rules all or none. Signer: the venue.
    FillBatch {
        /// Number among the venue's batches.
        sequence: u64,
        /// The fills.
        fills: Vec<Fill>,
    },
    /// Grants a venue a line of credit on a feed, or adds to the one that it has. Signer: who grants it.
    GrantBudget {
        /// The venue.
        venue: AccountId,
        /// The feed.
        feed: FeedId,
        /// What fills may cost in each scenario, in quote atoms; beyond what they might before.
        amount: u128,
    },
    /// Ends a line of credit after the unbonding rounds. Signer: who granted it.
    RevokeBudget {
        /// The venue.
        venue: AccountId,
        /// The feed.
        feed: FeedId,
    },
    /// Hands a position over. Signers: who gives it, who takes it.
    Novate(
        /// The position's lots, as the first signer holds them, and the price at which it goes over.
        Leg,
    ),
    /// Pays out what futures and perpetuals gained, ends a margin call that is cured. No signers.
    Mark {
        /// The account.
        account: AccountId,
    },
    /// Applies the funding of the feed's last round. No signers.
    Fund {
        /// The perpetual.
        instrument: InstrumentId,
    },
    /// Records the price of an expiry. No signers but the oracle.
    SettlePrice(SettlementStatement, Signature),
    /// Pays out positions of a settled instrument. No signers.
    ExpirePage {
        /// The instrument.
        instrument: InstrumentId,
        /// Most accounts to pay.
        accounts: u32,
    },
    /// Calls an account below maintenance margin. No signers.
    MarginCall {
        /// The account.
        account: AccountId,
        /// Rounds of all feeds that it is exposed to, ascending.
        rounds: Vec<NamedRound>,
    },
    /// Takes a slice of a whole account over, at the mark less a discount. Signer: the liquidator.
    Liquidate {
        /// The account.
        account: AccountId,
        /// The slice, in percent.
        percent: u32,
        /// The discount, in basis points of the values that change hands.
        discount_bp: u32,
        /// Rounds of all feeds that it is exposed to, ascending.
        rounds: Vec<NamedRound>,
    },
    /// Closes an insolvent account, as far as it can, at the cost of insurance, then of the other side. No signers.
    Absorb {
        /// The account.
        account: AccountId,
        /// Rounds of all feeds that it is exposed to, ascending.
        rounds: Vec<NamedRound>,
    },
    /// Changes parameters. No signers but governance.
    SetParameters(ParameterChange, Signature),
    /// Lists an instrument. No signers but governance.
    List(Listing, Signature),
    /// Holds an amount in escrow for an operation across shards. Signer: the account.
    CrossPrepare {
        /// Names the operation on all shards.
        cross: Hash32,
        /// Quote atoms of collateral that it brings, negative if it costs.
        cash: i128,
        /// The other shards, ascending.
        peers: Vec<ShardId>,
        /// The last round at which it may be prepared, and until which a certified credit counts.
        deadline: Round,
    },
    /// Applies what all peers prepared. No signers.
    CrossCommit {
        /// The operation.
        cross: Hash32,
    },
    /// Releases what a peer refused. No signers.
    CrossAbort {
        /// The operation.
        cross: Hash32,
    },
    /// Moves the signer's free balance to another account's.
    Transfer {
        /// The credited account.
        to: AccountId,
        /// The asset.
        asset: AssetId,
        /// How many atoms.
        amount: u128,
    },
    /// Newer blocks of Ethereum. No signers but its sync committee.
    EthereumUpdate(Box<Update>),
    /// Credits a free balance with the vault's next deposit. No signers: Ethereum's state proves it.
    EthereumDeposit(Box<DepositProof>),
    /// Cancels orders that a venue has, after the unbonding rounds. Signer: whose orders they are.
    CancelOrders {
        /// The venue.
        venue: AccountId,
        /// Orders with lower nonces are cancelled, also those that were not used yet.
        below_nonce: u64,
    },
}

impl Body {
    /// How many signers it has.
    #[must_use]
    pub const fn signers(&self) -> usize {
        match self {
            Self::Trade(_) | Self::Novate(_) => 2,
            Self::CreateAccount { .. }
            | Self::CloseAccount
            | Self::Post { .. }
            | Self::Release { .. }
            | Self::Withdraw { .. }
            | Self::FillBatch { .. }
            | Self::GrantBudget { .. }
            | Self::RevokeBudget { .. }
            | Self::Liquidate { .. }
            | Self::CrossPrepare { .. }
            | Self::Transfer { .. }
            | Self::CancelOrders { .. } => 1,
            Self::Deposit(..)
            | Self::OracleUpdate(..)
            | Self::Mark { .. }
            | Self::Fund { .. }
            | Self::SettlePrice(..)
            | Self::ExpirePage { .. }
            | Self::MarginCall { .. }
            | Self::Absorb { .. }
            | Self::SetParameters(..)
            | Self::List(..)
            | Self::CrossCommit { .. }
            | Self::CrossAbort { .. }
            | Self::EthereumUpdate(_)
            | Self::EthereumDeposit(_) => 0,
        }
    }

    /// The account that anybody may ask this for: it is the same whoever asks, and however often.
    #[must_use]
    pub const fn asked_of(&self) -> Option<AccountId> {
        match self {
            Self::Mark { account }
            | Self::MarginCall { account, .. }
            | Self::Absorb { account, .. } => Some(*account),
            _ => None,
        }
    }

    /// The account that it opens, if that is not there yet.
    #[must_use]
    pub fn opens(&self) -> Option<AccountId> {
        match self {
            Self::CreateAccount { owner, sub } => Some(AccountId::derive(owner, *sub)),
            Self::Deposit(statement, _) => Some(AccountId::derive(&statement.owner, statement.sub)),
            Self::EthereumDeposit(proof) => Some(proof.deposit.account()),
            _ => None,
        }
    }

    /// The kind, in words.
    #[must_use]
    pub const fn name(&self) -> &'static str {
        match self {
            Self::CreateAccount { .. } => "create account",
            Self::CloseAccount => "close account",
            Self::Deposit(..) => "deposit",
            Self::Post { .. } => "post",
            Self::Release { .. } => "release",
            Self::Withdraw { .. } => "withdraw",
            Self::OracleUpdate(..) => "oracle round",
            Self::Trade(_) => "trade",
            Self::FillBatch { .. } => "batch of fills",
            Self::GrantBudget { .. } => "grant line",
            Self::RevokeBudget { .. } => "revoke line",
            Self::Novate(_) => "novate",
            Self::Mark { .. } => "mark",
            Self::Fund { .. } => "fund",
            Self::SettlePrice(..) => "settlement price",
            Self::ExpirePage { .. } => "page of payoffs",
            Self::MarginCall { .. } => "margin call",
            Self::Liquidate { .. } => "liquidate",
            Self::Absorb { .. } => "absorb",
            Self::SetParameters(..) => "set parameters",
            Self::List(..) => "list",
            Self::CrossPrepare { .. } => "prepare across shards",
            Self::CrossCommit { .. } => "commit across shards",
            Self::CrossAbort { .. } => "abort across shards",
            Self::Transfer { .. } => "transfer",
            Self::EthereumUpdate(_) => "blocks of Ethereum",
            Self::EthereumDeposit(_) => "deposit on Ethereum",
            Self::CancelOrders { .. } => "cancel orders",
        }
    }

    /// Whether the bridge, governance or an oracle signs it.
    #[must_use]
    pub const fn is_group_signed(&self) -> bool {
        matches!(
            self,
            Self::Deposit(..)
                | Self::OracleUpdate(..)
                | Self::SettlePrice(..)
                | Self::SetParameters(..)
                | Self::List(..)
        )
    }

    /// Whether it is about Ethereum, which only markets with a vault there know of.
    #[must_use]
    pub const fn is_of_ethereum(&self) -> bool {
        matches!(self, Self::EthereumUpdate(_) | Self::EthereumDeposit(_))
    }

    /// The rules from which on it has a meaning: before them its bytes are no operation.
    #[must_use]
    pub fn since(&self) -> RulesNumber {
        let is_timed = |signed: &SignedOrder| matches!(signed.order.expires, Expiry::Time(_));
        let is_new = match self {
            Self::CancelOrders { .. } => true,
            Self::FillBatch { fills, .. } => {
                let mut fills = fills.iter();
                fills.any(|fill| is_timed(&fill.buy) || is_timed(&fill.sell))
            }
            _ => false,
        };
        RulesNumber(if is_new { 2 } else { 1 })
    }

    /// The number of the kind: the first byte of its encoding.
    #[must_use]
    pub const fn kind(&self) -> u8 {
        match self {
            Self::CreateAccount { .. } => 1,
            Self::CloseAccount => 2,
            Self::Deposit(..) => 3,
            Self::Post { .. } => 4,
            Self::Release { .. } => 5,
            Self::Withdraw { .. } => 6,
            Self::OracleUpdate(..) => 7,
            Self::Trade(_) => 8,
            Self::FillBatch { .. } => 9,
            Self::GrantBudget { .. } => 10,
            Self::RevokeBudget { .. } => 11,
            Self::Novate(_) => 12,
            Self::Mark { .. } => 13,
            Self::Fund { .. } => 14,
            Self::SettlePrice(..) => 15,
            Self::ExpirePage { .. } => 16,
            Self::MarginCall { .. } => 17,
            Self::Liquidate { .. } => 18,
            Self::Absorb { .. } => 19,
            Self::SetParameters(..) => 20,
            Self::List(..) => 21,
            Self::CrossPrepare { .. } => 22,
            Self::CrossCommit { .. } => 23,
            Self::CrossAbort { .. } => 24,
            Self::Transfer { .. } => 25,
            Self::EthereumUpdate(_) => 26,
            Self::EthereumDeposit(_) => 27,
            Self::CancelOrders { .. } => 28,
        }
    }
}
