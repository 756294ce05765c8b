//! What a chain's genesis fixes about its transactions.

use std::sync::{Arc, OnceLock};

use quorate_crossing::AtomicTransaction;
use quorate_crossing::limits::EXPIRY_AHEAD_MAX;
use quorate_crypto::GroupKey;
use quorate_crypto::identity::KnownKeys;
use quorate_types::limits::{ACCESS_MAX, DEPENDENCIES_MAX};
use quorate_types::{
    AssetId, Body, ChainId, Committee, Epoch, Execution as Mode, FeedId, Genesis, RejectCode,
    Round, RulesNumber, ShardId, SignedTransaction, SortedSet, ThresholdKey, Transaction,
};

use crate::duties::Judge;
use crate::duties::epochs::Beacon;
use crate::error::LedgerError;
use crate::market::MarketRules;
use crate::peers::{Content, Peers};
use crate::state::Snapshot;

/// Later rules, made up so that tests can go over to them: a transfer costs one atom more.
#[cfg(feature = "test-utils")]
pub const MADE_UP: RulesNumber = RulesNumber(u16::MAX);

/// Whether this program can execute under the rules of this number.
pub(crate) fn is_known(number: RulesNumber) -> bool {
    number.is_known() || surcharge(number) > 0
}

/// What a transfer costs more by the rules of this number than the genesis says.
const fn surcharge(number: RulesNumber) -> u128 {
    #[cfg(feature = "test-utils")]
    if number.0 == MADE_UP.0 {
        return 1;
    }
    let _ = number;
    0
}

/// What a chain's genesis fixes: never changes while it runs. What differs by the [number](RulesNumber) of the chain's rules stands
/// with what it is about.
#[derive(Clone, Debug)]
pub struct Rules {
    chain: ChainId,
    shard: ShardId,
    /// The first epoch.
    epoch: Epoch,
    /// How many members the first committee has.
    first_members: u16,
    /// The first committee; none if the genesis has no valid one.
    first_committee: Option<Committee>,
    /// Who says who sits next, if it is not the members.
    beacon: Option<Beacon>,
    /// On the beacon's own chain: the shards that it says so of, and their chains.
    ruled: Vec<(ShardId, ChainId)>,
    judge: Arc<Judge>,
    known_keys: Arc<KnownKeys>,
    group_key: ThresholdKey,
    /// The same, parsed when it is first needed; none if it is no key.
    parsed_key: OnceLock<Option<GroupKey>>,
    mode: Mode,
    transfer_fee: u128,
    account_fee: u128,
    fee_asset: AssetId,
    assets: SortedSet<AssetId>,
    peers: Option<Arc<Peers>>,
    market: Option<MarketRules>,
}

impl Rules {
    /// The rules that `genesis` sets.
    ///
    /// # Errors
    /// [`LedgerError::PeerKey`].
    pub(crate) fn new(genesis: &Genesis) -> Result<Self, LedgerError> {
        Ok(Self {
            chain: genesis.chain_id(),
            shard: genesis.shard,
            epoch: genesis.epoch,
            first_members: u16::try_from(genesis.members.len()).unwrap_or(u16::MAX),
            first_committee: genesis.committee().ok(),
            beacon: Beacon::of(genesis),
            ruled: match &genesis.network {
                Some(network) if genesis.shard == ShardId::BEACON => {
                    let id = network.id();
                    let numbers = network.numbers();
                    numbers.map(|shard| (shard, id.of_shard(shard))).collect()
                }
                _ => Vec::new(),
            },
            judge: Arc::default(),
            known_keys: Arc::default(),
            group_key: genesis.group_key,
            parsed_key: OnceLock::new(),
            mode: genesis.execution,
            transfer_fee: genesis.transfer_fee,
            account_fee: genesis.account_fee,
            fee_asset: genesis.fee_asset,
            assets: genesis.assets.iter().map(|asset| asset.id).collect(),
            peers: Peers::new(genesis)?.map(Arc::new),
            market: MarketRules::new(genesis),
        })
    }

    /// The other shards, if there are any.
    pub(crate) fn peers(&self) -> Option<&Peers> {
        self.peers.as_deref()
    }

    /// Takes a certificate of another shard for one that verified before under a key: whoever has just signed it need not pair to know.
    /// Any other certificate is verified as ever.
    ///
    /// # Panics
    /// If that is no key.
    #[cfg(feature = "test-utils")]
    pub fn trust(&self, certificate: &quorate_types::Certificate, key: &ThresholdKey) {
        if let Some(peers) = self.peers() {
            peers.trust(certificate, key);
        }
    }

    /// The feeds of the chain's market, if it runs one.
    pub fn feeds(&self) -> impl Iterator<Item = FeedId> {
        self.market.iter().flat_map(MarketRules::feeds)
    }

    /// Those of the market, if the chain runs one.
    pub(crate) const fn market(&self) -> Option<&MarketRules> {
        self.market.as_ref()
    }

    /// The chain.
    #[must_use]
    pub const fn chain(&self) -> ChainId {
        self.chain
    }

    /// The shard.
    #[must_use]
    pub const fn shard(&self) -> ShardId {
        self.shard
    }

    /// The chain's first epoch.
    #[must_use]
    pub const fn epoch(&self) -> Epoch {
        self.epoch
    }

    /// How many members the chain's first committee has.
    pub(crate) const fn first_members(&self) -> u16 {
        self.first_members
    }

    /// The first committee.
    pub(crate) const fn first_committee(&self) -> Option<&Committee> {
        self.first_committee.as_ref()
    }

    /// Accounts' keys that were met lately.
    pub(crate) fn known_keys(&self) -> &KnownKeys {
        &self.known_keys
    }

    /// The beacon that says who sits next, if there is one.
    pub(crate) const fn beacon(&self) -> Option<&Beacon> {
        self.beacon.as_ref()
    }

    /// The shards of the network whose beacon this chain runs.
    pub(crate) fn ruled(&self) -> &[(ShardId, ChainId)] {
        &self.ruled
    }

    /// What is known of dealings.
    pub(crate) fn judge(&self) -> &Judge {
        &self.judge
    }

    /// What all the chain's committees sign for.
    pub(crate) const fn group_key(&self) -> &ThresholdKey {
        &self.group_key
    }

    pub(crate) fn parsed_key(&self) -> Option<&GroupKey> {
        let parse = || GroupKey::parse(&self.group_key).ok();
        self.parsed_key.get_or_init(parse).as_ref()
    }

    /// What the chain does with what it orders.
    #[must_use]
    pub const fn mode(&self) -> Mode {
        self.mode
    }

    /// The asset that fees are paid in.
    #[must_use]
    pub const fn fee_asset(&self) -> AssetId {
        self.fee_asset
    }

    /// All assets.
    pub fn assets(&self) -> impl Iterator<Item = AssetId> {
        self.assets.iter().copied()
    }

    /// Whether the asset exists.
    #[must_use]
    pub fn has_asset(&self, asset: AssetId) -> bool {
        self.assets.contains(&asset)
    }

    /// What a transfer costs, in atoms of the fee asset.
    pub(crate) const fn transfer_fee(&self) -> u128 {
        self.transfer_fee
    }

    /// Whether somebody pays here, and gets nothing but that it is done.
    pub(crate) fn collects_fees(&self) -> bool {
        self.mode == Mode::Ledger && self.transfer_fee.max(self.account_fee) > 0
    }

    /// Whether owners may open their accounts themselves, who have nothing to pay with yet.
    pub(crate) const fn opens_for_nothing(&self) -> bool {
        self.account_fee == 0
    }

    /// What an operation costs by the rules of this number, in atoms of the fee asset. A delivery costs nothing: whoever sent what it
    /// brings has paid. From rules 2 on a cancel costs as much as its atomic transaction: all its shards remember that as long,
    /// also if the transaction was never handed in.
    pub(crate) fn fee(
        &self,
        body: &Body,
        content: &Content,
        (number, present): (RulesNumber, Epoch),
    ) -> u128 {
        match (body, content) {
            (Body::CreateAccount { .. } | Body::Deliver { .. }, _) => 0,
            (Body::OpenAccount { .. }, _) => self.transfer_fee.saturating_add(self.account_fee),
            (_, Content::Atomic(atomic)) => {
                atomic_fee(&atomic.transaction, self.transfer_fee, (number, present))
            }
            (_, Content::Cancel(cancel)) if number >= RulesNumber(2) => atomic_fee(
                &cancel.signed.transaction,
                self.transfer_fee,
                (number, present),
            ),
            _ => self.transfer_fee.saturating_add(surcharge(number)),
        }
    }

    /// Checks what a transaction holds besides its own fields; takes time for what other shards and several owners signed.
    pub(crate) fn check_content(
        &self,
        signed: &SignedTransaction,
        state: &Snapshot,
    ) -> Result<Content, RejectCode> {
        match (&self.peers, &signed.transaction.body) {
            (_, Body::CreateAccount { .. } | Body::Transfer { .. } | Body::OpenAccount { .. }) => {
                Ok(Content::Plain)
            }
            (Some(peers), _) => peers.check(signed, state),
            (None, _) => Err(RejectCode::NoShard),
        }
    }

    /// The checks that need no state: form (what decoding enforces, for transactions that were not decoded), chain,
    /// shard, access list, and one signature by the owner's key, which is not verified here. A delivery has no signature, and
    /// nothing that could make two of what is one.
    ///
    /// # Errors
    /// 1001, 1003, 1004, 1006, 1002 or 2003, in this order.
    pub fn check_form(&self, signed: &SignedTransaction) -> Result<(), RejectCode> {
        let transaction = &signed.transaction;
        if !is_canonical(&transaction.access, ACCESS_MAX)
            || !is_canonical(&transaction.dependencies, DEPENDENCIES_MAX)
        {
            return Err(RejectCode::BadEncoding);
        }
        if transaction.chain != self.chain {
            return Err(RejectCode::WrongChain);
        }
        if transaction.shard != self.shard {
            return Err(RejectCode::WrongShard);
        }
        let touched = transaction.body.touched();
        if !touched
            .iter()
            .all(|account| transaction.access.binary_search(account).is_ok())
        {
            return Err(RejectCode::AccessList);
        }
        if let Body::Deliver { .. } = transaction.body {
            return check_bare(signed);
        }
        match signed.signatures.as_slice() {
            [signature] if signature.key_index == 0 => Ok(()),
            [_] => Err(RejectCode::KeyScope),
            _ => Err(RejectCode::BadSignature),
        }
    }

    /// What the signer must have free to pay an amount and a fee: one or two sums, of the asset and of the fee asset.
    pub(crate) fn debits(
        &self,
        asset: AssetId,
        amount: u128,
        fee: u128,
    ) -> Result<Vec<(AssetId, u128)>, RejectCode> {
        if asset == self.fee_asset {
            let sum = amount.checked_add(fee).ok_or(RejectCode::Overflow)?;
            return Ok(vec![(asset, sum)]);
        }
        Ok(vec![(asset, amount), (self.fee_asset, fee)])
    }
}

/// What handing in an atomic transaction costs: a transfer's fee for each shard that has a part in it. From rules 2 on, for each credit
/// of a shard that has several, since it may be kept there for an account that does not exist, and for a market's operation; and so
/// much for each epoch that it can be remembered, counted from the `present` one.
#[must_use]
pub fn atomic_fee(
    transaction: &AtomicTransaction,
    transfer_fee: u128,
    (number, present): (RulesNumber, Epoch),
) -> u128 {
    let times =
        |count: usize| transfer_fee.saturating_mul(u128::try_from(count).unwrap_or(u128::MAX));
    if number < RulesNumber(2) {
        return times(transaction.participants.len());
    }
    let parts = transaction.participants.iter();
    let parts: usize = parts.map(|part| part.credits.len().max(1)).sum();
    let parts = parts + usize::from(transaction.operation.is_some());
    // Beyond the limit it is refused, whatever it costs.
    let ahead = transaction.expiry.0.saturating_sub(present.0);
    let epochs = ahead.min(EXPIRY_AHEAD_MAX) + 1;
    times(parts).saturating_mul(u128::from(epochs))
}

/// A delivery is all that [`Transaction::delivery`] makes, and no more.
fn check_bare(signed: &SignedTransaction) -> Result<(), RejectCode> {
    let Transaction {
        chain: _,
        shard: _,
        body: _,
        access,
        dependencies,
        lane,
        sequence,
        valid_until_round,
        max_fee,
    } = &signed.transaction;
    let is_bare = access.is_empty()
        && dependencies.is_empty()
        && (*lane, *sequence, *max_fee) == (0, 0, 0)
        && *valid_until_round == Round(u64::MAX);
    match (is_bare, signed.signatures.is_empty()) {
        (false, _) => Err(RejectCode::BadEncoding),
        (true, false) => Err(RejectCode::BadSignature),
        (true, true) => Ok(()),
    }
}

fn is_canonical<T: Ord>(list: &[T], limit: u32) -> bool {
    u32::try_from(list.len()).is_ok_and(|count| count <= limit)
        && list.windows(2).all(|pair| pair[0] < pair[1])
}
