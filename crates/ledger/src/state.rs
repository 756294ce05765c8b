//! What the state tree holds, and copies of it for readers.

use std::collections::BTreeMap;
use std::sync::Arc;

use quorate_beacon::DrawnSeats;
use quorate_crossing::{Crossing, Sealed};
use quorate_settlement::check_entry;
use quorate_types::{
    Account, AccountId, AccountLayout, AssetId, AssetInfo, Committee, Consent, Decode, Encode,
    EntryKey, Hash32, Height, IdentityKey, Peaks, RulesNumber, ShardId, Sitting, SortedMap,
    SparseLeaf, StateKey, StateProof,
};

use crate::beacon::SharedBeacon;
use crate::chunk::{ENTRY_OVERHEAD, StateChunk};
use crate::duties::Pieces;
use crate::duties::record::piece;
use crate::error::LedgerError;
use crate::rules::{Rules, is_known};
use crate::tree::StateTree;

/// One value of the state, under its key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Entry {
    pub(crate) key: StateKey,
    pub(crate) value: Value,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Value {
    Account(Account),
    Asset(AssetInfo),
    /// Something that is kept about other shards; no bytes if it is no longer.
    Crossing(Vec<u8>),
    /// A piece of a beacon's state.
    Beacon(Vec<u8>),
    /// The rules that the chain lives under.
    Rules(RulesNumber),
    /// The sitting committee, and who of it consents to another.
    Sitting(Sitting),
    /// A piece of the committee's change.
    Duty(Arc<[u8]>),
    /// An entry of a market, in its canonical encoding: the market itself keeps it decoded.
    Market(Arc<[u8]>),
}

impl Pieces for Snapshot {
    fn piece(&self, number: u32) -> Option<Arc<[u8]>> {
        let entry = self.tree.get(&StateKey::Duty(number).hash())?;
        match &entry.value {
            Value::Duty(bytes) => Some(Arc::clone(bytes)),
            _ => None,
        }
    }
}

/// What a shard of several has besides its accounts.
#[derive(Debug)]
pub(crate) struct Between {
    /// What is held on all accounts, by asset.
    pub(crate) held: BTreeMap<AssetId, u128>,
    /// What the header commits to of the channels and the books.
    pub(crate) sealed: Sealed,
}

impl Between {
    /// That of a market, which adds up its own holds.
    pub(crate) const fn of_market(sealed: Sealed) -> Self {
        Self {
            held: BTreeMap::new(),
            sealed,
        }
    }
}

impl Entry {
    pub(crate) const fn account(id: AccountId, account: Account) -> Self {
        Self {
            key: StateKey::Account(id),
            value: Value::Account(account),
        }
    }

    /// Whether the entry says that nothing stands there any more.
    pub(crate) fn is_gone(&self) -> bool {
        matches!(&self.value, Value::Crossing(bytes) if bytes.is_empty())
    }

    pub(crate) fn to_bytes(&self) -> Vec<u8> {
        match &self.value {
            Value::Account(account) => account.to_bytes(),
            Value::Asset(asset) => asset.to_bytes(),
            Value::Rules(number) => number.to_bytes(),
            Value::Sitting(sitting) => sitting.to_bytes(),
            Value::Crossing(bytes) | Value::Beacon(bytes) => bytes.clone(),
            Value::Market(bytes) | Value::Duty(bytes) => bytes.to_vec(),
        }
    }

    /// Decodes a stored value and checks that it stands under its own key.
    pub(crate) fn from_stored(key: StateKey, bytes: &[u8]) -> Result<Self, LedgerError> {
        let malformed = |error| LedgerError::Value {
            key: Box::new(key),
            error,
        };
        let value = match key {
            StateKey::Account(id) => {
                let account = Account::from_bytes(bytes).map_err(malformed)?;
                if account.id() != id {
                    return Err(LedgerError::Misplaced { key: Box::new(key) });
                }
                Value::Account(account)
            }
            StateKey::Asset(_) => Value::Asset(AssetInfo::from_bytes(bytes).map_err(malformed)?),
            StateKey::Crossing(id) => {
                if Crossing::place_of(bytes)? != id {
                    return Err(LedgerError::Misplaced { key: Box::new(key) });
                }
                Value::Crossing(bytes.to_vec())
            }
            // Pieces say nothing alone: all of them are read together.
            StateKey::Beacon(_) => Value::Beacon(bytes.to_vec()),
            StateKey::Rules => {
                let number = RulesNumber::from_bytes(bytes).map_err(malformed)?;
                if !is_known(number) {
                    return Err(LedgerError::Rules { found: number });
                }
                Value::Rules(number)
            }
            StateKey::Sitting => Value::Sitting(Sitting::from_bytes(bytes).map_err(malformed)?),
            // Whoever reads them together finds out what they say.
            StateKey::Duty(_) => Value::Duty(bytes.into()),
            StateKey::Market(of) => {
                check_entry(&of, bytes).map_err(malformed)?;
                Value::Market(bytes.into())
            }
        };
        Ok(Self { key, value })
    }
}

/// The state at one height, and the rules it lives under. Shared, never changes: `clone` is O(1), and execution goes on
/// while readers keep it.
#[derive(Clone, Debug)]
pub struct Snapshot {
    rules: Arc<Rules>,
    /// As the tree has it; asked for with every transaction.
    rules_number: RulesNumber,
    height: Height,
    tree: StateTree<Entry>,
    history: Arc<Peaks>,
    between: Option<Arc<Between>>,
}

impl Snapshot {
    pub(crate) fn new(
        rules: Arc<Rules>,
        height: Height,
        history: Arc<Peaks>,
        tree: StateTree<Entry>,
    ) -> Self {
        let rules_number = match tree.get(&StateKey::Rules.hash()).map(|entry| &entry.value) {
            Some(Value::Rules(number)) => *number,
            _ => RulesNumber::FIRST,
        };
        Self {
            rules,
            rules_number,
            height,
            tree,
            history,
            between: None,
        }
    }

    /// The next state: `entries` written, which come with their encodings, and the values of `removed` gone. `history` is that
    /// of the new height.
    pub(crate) fn next(
        &self,
        height: Height,
        history: Arc<Peaks>,
        entries: Vec<(Entry, &[u8])>,
        removed: &[StateKey],
    ) -> Self {
        let mut tree = self.tree.clone();
        tree.apply(entries.into_iter().map(|(entry, bytes)| {
            let place = SparseLeaf::new(entry.key.hash(), bytes);
            (place, entry)
        }));
        if !removed.is_empty() {
            tree.remove(removed.iter().map(StateKey::hash));
        }
        Self::new(self.rules.clone(), height, history, tree)
    }

    /// The same state with other values. No header has its root: the next one does.
    pub(crate) fn rewritten(&self, entries: Vec<(Entry, &[u8])>, removed: &[StateKey]) -> Self {
        let mut state = self.next(self.height, Arc::clone(&self.history), entries, removed);
        state.between.clone_from(&self.between);
        state
    }

    /// This state with what belongs to it of the channels.
    pub(crate) fn with(mut self, between: Option<Between>) -> Self {
        self.between = between.map(Arc::new);
        self
    }

    /// What is held on all accounts, by asset.
    pub(crate) fn held(&self) -> &BTreeMap<AssetId, u128> {
        static NOTHING: BTreeMap<AssetId, u128> = BTreeMap::new();
        self.between
            .as_ref()
            .map_or(&NOTHING, |between| &between.held)
    }

    /// What the header at this height commits to of the channels with other shards, and of what went through them. `None` if
    /// there are no other shards.
    #[must_use]
    pub fn sealed(&self) -> Option<&Sealed> {
        self.between.as_ref().map(|between| &between.sealed)
    }

    pub(crate) const fn shared_rules(&self) -> &Arc<Rules> {
        &self.rules
    }

    /// Adds up what is held on all accounts. Visits the whole state.
    pub(crate) fn sum_of_holds(&self) -> BTreeMap<AssetId, u128> {
        let mut held = BTreeMap::new();
        for entry in self.tree.iter() {
            if let Value::Account(account) = &entry.value {
                for (asset, amount) in &account.held {
                    let sum = held.entry(*asset).or_insert(0u128);
                    // Parts of a supply, which is below 2^127.
                    *sum = sum.saturating_add(*amount);
                }
            }
        }
        held
    }

    /// The chain's rules.
    #[must_use]
    pub fn rules(&self) -> &Rules {
        &self.rules
    }

    /// The number of the rules that the next commit is executed under.
    #[must_use]
    pub const fn rules_number(&self) -> RulesNumber {
        self.rules_number
    }

    /// The sitting committee, and who of it consents to another.
    #[must_use]
    pub fn sitting(&self) -> Sitting {
        let entry = self.tree.get(&StateKey::Sitting.hash());
        match entry.map(|entry| &entry.value) {
            Some(Value::Sitting(sitting)) => sitting.clone(),
            _ => Sitting::new(self.rules.first_members()),
        }
    }

    /// The sitting committee with its keys, on a chain whose committee changes by itself: not under the first rules.
    #[must_use]
    pub fn sitting_committee(&self) -> Option<Committee> {
        (self.rules_number() >= Consent::ASKED_FROM)
            .then(|| self.known_committee())
            .flatten()
    }

    /// The same under any rules: under the first ones it may be one that sat before.
    pub(crate) fn known_committee(&self) -> Option<Committee> {
        let first = self.rules.first_committee()?;
        match self.piece(piece::SITTING) {
            Some(bytes) => Committee::from_bytes(&bytes).ok(),
            None => Some(first.clone()),
        }
    }

    /// The height after whose commit this is the state.
    #[must_use]
    pub const fn height(&self) -> Height {
        self.height
    }

    /// The mountain range over the hashes of all headers below this height: what the header names by its root, and what the next
    /// commit's header goes on from.
    #[must_use]
    pub fn history(&self) -> &Peaks {
        &self.history
    }

    /// Whether the network has such another shard.
    #[must_use]
    pub fn has_shard(&self, shard: ShardId) -> bool {
        let peers = self.rules.peers();
        peers.is_some_and(|peers| peers.has(shard))
    }

    /// The state root.
    #[must_use]
    pub fn root(&self) -> Hash32 {
        self.tree.root()
    }

    /// How many values there are.
    #[must_use]
    pub const fn len(&self) -> usize {
        self.tree.len()
    }

    /// Whether there is no value.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.tree.is_empty()
    }

    /// An account.
    #[must_use]
    pub fn account(&self, id: &AccountId) -> Option<&Account> {
        match &self.tree.get(&StateKey::Account(*id).hash())?.value {
            Value::Account(account) => Some(account),
            _ => None,
        }
    }

    /// The accounts of an earlier layout than these rules' that the commit of `height` writes anew, besides those that it changes.
    pub(crate) fn outdated(&self, height: Height) -> Vec<AccountId> {
        let layout = AccountLayout::under(self.rules_number());
        if layout == AccountLayout::Lists {
            return Vec::new();
        }
        let mut place = Hash32::ZERO;
        let prefix = AccountLayout::renewed_by(height);
        place.0[..prefix.len()].copy_from_slice(&prefix);
        let entries = self.tree.around(&place, 8 * prefix.len());
        let outdated = entries.filter_map(|entry| match &entry.value {
            Value::Account(account) if account.layout != layout => Some(account.id()),
            _ => None,
        });
        outdated.collect()
    }

    /// An asset.
    #[must_use]
    pub fn asset(&self, id: AssetId) -> Option<&AssetInfo> {
        match &self.tree.get(&StateKey::Asset(id).hash())?.value {
            Value::Asset(asset) => Some(asset),
            _ => None,
        }
    }

    /// The canonical encoding of an entry of the chain's market.
    #[must_use]
    pub fn market_entry(&self, key: &EntryKey) -> Option<&[u8]> {
        match &self.tree.get(&key.hash())?.value {
            Value::Market(bytes) => Some(bytes),
            _ => None,
        }
    }

    /// All entries of the chain's market.
    pub(crate) fn market_entries(&self) -> impl Iterator<Item = (EntryKey, Vec<u8>)> {
        self.tree
            .iter()
            .filter_map(|entry| match (entry.key, &entry.value) {
                (StateKey::Market(key), Value::Market(bytes)) => Some((key, bytes.to_vec())),
                _ => None,
            })
    }

    /// The beacon whose chain this is, as it was at this height.
    ///
    /// # Errors
    /// [`LedgerError::BeaconState`]: the chain is no beacon's.
    pub fn beacon(&self) -> Result<SharedBeacon, LedgerError> {
        let pieces: BTreeMap<StateKey, &[u8]> = self.beacon_pieces().collect();
        let pieces = pieces.into_values().map(<[u8]>::to_vec);
        SharedBeacon::restore(self.height, pieces)
    }

    /// Who is to sit next in a shard, by the beacon whose chain this is.
    pub(crate) fn drawn_seats(&self, shard: ShardId) -> Option<DrawnSeats> {
        let entry = self.tree.get(&DrawnSeats::key(shard).hash())?;
        match &entry.value {
            Value::Beacon(bytes) => DrawnSeats::from_bytes(bytes).ok(),
            _ => None,
        }
    }

    /// All pieces of a beacon's state, in no order.
    pub(crate) fn beacon_pieces(&self) -> impl Iterator<Item = (StateKey, &[u8])> {
        self.tree.iter().filter_map(|entry| match &entry.value {
            Value::Beacon(bytes) => Some((entry.key, bytes.as_slice())),
            _ => None,
        })
    }

    /// Whether this very entry is there.
    pub(crate) fn has(&self, entry: &Entry) -> bool {
        self.tree.get(&entry.key.hash()) == Some(entry)
    }

    /// Who owns an account of the chain's market.
    pub(crate) fn market_owner(&self, id: &AccountId) -> Option<IdentityKey> {
        quorate_settlement::Account::owner_in(self.market_entry(&EntryKey::Account(*id))?)
    }

    /// The encoding of a key's value, and the proof of it, or of its absence, under [`Snapshot::root`].
    #[must_use]
    pub fn prove(&self, key: &StateKey) -> (Option<Vec<u8>>, StateProof) {
        let (entry, proof) = self.tree.prove(&key.hash());
        (entry.map(Entry::to_bytes), proof)
    }

    /// All keys and the encodings of their values, in ascending order of the keys' hashes.
    pub fn entries(&self) -> impl Iterator<Item = (StateKey, Vec<u8>)> {
        self.tree.iter().map(|entry| (entry.key, entry.to_bytes()))
    }

    /// The part of the state around a key hash that is handed out at once: see [`StateChunk`].
    #[must_use]
    pub fn chunk(&self, start: &Hash32, bytes_max: usize) -> StateChunk {
        let length = |entry: &Entry| entry.to_bytes().len() + ENTRY_OVERHEAD;
        let (entries, siblings) = self.tree.subtree(start, bytes_max, length);
        let entries = entries.into_iter();
        StateChunk {
            entries: entries.map(|entry| (entry.key, entry.to_bytes())).collect(),
            siblings,
        }
    }

    /// Recomputes from all accounts that balances and fees of each asset add up to its supply. Visits the whole state. A
    /// market's entries are left out: [`Market::check`](quorate_settlement::Market::check) is for them.
    ///
    /// # Errors
    /// [`LedgerError::Conservation`].
    pub fn check_conservation(&self) -> Result<(), LedgerError> {
        let mut sums = SortedMap::<AssetId, Option<u128>>::new();
        let mut supplies = BTreeMap::new();
        let mut add = |asset: AssetId, amount: u128| {
            let sum = sums.entry(asset).or_insert(Some(0));
            *sum = sum.and_then(|sum| sum.checked_add(amount));
        };
        for entry in self.tree.iter() {
            match (&entry.key, &entry.value) {
                (StateKey::Asset(id), Value::Asset(asset)) => {
                    add(*id, asset.fees);
                    supplies.insert(*id, Some(asset.supply));
                }
                (StateKey::Account(_), Value::Account(account)) => {
                    for (asset, amount) in account.free.iter().chain(&account.held) {
                        add(*asset, *amount);
                    }
                }
                (StateKey::Crossing(_), Value::Crossing(_))
                | (StateKey::Beacon(_), Value::Beacon(_))
                | (StateKey::Rules, Value::Rules(_))
                | (StateKey::Sitting, Value::Sitting(_))
                | (StateKey::Duty(_), Value::Duty(_))
                | (StateKey::Market(_), Value::Market(_)) => {}
                _ => unreachable!("an entry is made with a key of its own kind"),
            }
        }
        let wrong = sums
            .iter()
            .find(|(asset, sum)| supplies.get(asset) != Some(sum));
        match wrong {
            Some((asset, _)) => Err(LedgerError::Conservation { asset: *asset }),
            None => Ok(()),
        }
    }
}
