//! The ledger: state and head, advanced commit by commit.

mod genesis;
mod refounding;
mod run;
mod time;

use std::sync::Arc;

use quorate_crossing::{Crossing, Event, Sealed};
use quorate_settlement::Market;
use quorate_types::{
    BlockId, Commit, Committee, CommitteeHash, Epoch, EpochRecordHash, Execution as Mode, Genesis,
    Hash32, Header, HeaderHash, Height, MerkleProof, MerkleTree, PagedMap, PagedSet, Peaks,
    Receipt, Round, StateKey, ValidatorIndex, blocks_root, merkle_root,
};

use self::genesis::{Engines, genesis_state};
use self::refounding::{last_used, put};
use crate::beacon::SharedBeacon;
use crate::duties::epochs;
use crate::error::LedgerError;
use crate::market::SharedMarket;
use crate::prepare::PreparedBlock;
use crate::rules::Rules;
use crate::state::{Between, Entry, Snapshot};
use crate::term::{Named, epoch_after};
use crate::tree::StateTree;
use crate::working::Accounts;

/// The state of a shard after some commit, and what executes the next one. Single writer; readers take
/// [`Ledger::snapshot`]s.
#[derive(Debug)]
pub struct Ledger {
    head: Header,
    head_hash: HeaderHash,
    state: Snapshot,
    /// The shard's part between shards, if there are others. Taken out while a commit is executed: an error leaves it half done.
    crossing: Option<Crossing>,
    /// What the state's entries are of, on a chain that runs a market.
    market: Option<SharedMarket>,
    /// The same, on a beacon's chain.
    beacon: Option<SharedBeacon>,
    /// The committee that goes on above the head though the one before it did not say so, until it has.
    refounded: Option<Committee>,
}

impl Clone for Ledger {
    /// Another ledger in the same state. Copies a market whole.
    fn clone(&self) -> Self {
        Self {
            head: self.head.clone(),
            head_hash: self.head_hash,
            state: self.state.clone(),
            crossing: self.crossing.clone(),
            market: self.market.as_ref().map(SharedMarket::fork),
            beacon: self.beacon.as_ref().map(SharedBeacon::fork),
            refounded: self.refounded.clone(),
        }
    }
}

/// What executing one commit gave.
#[derive(Clone, Debug)]
pub struct Execution {
    /// The header, to be certified.
    pub header: Header,
    /// One receipt for every ordered transaction, in order; none on a chain that does not execute.
    pub receipts: Vec<Receipt>,
    /// The encodings of all values that changed, in ascending order of their keys: to be stored for
    /// [`Ledger::restore`].
    pub changes: Vec<(StateKey, Vec<u8>)>,
    /// Keys whose values are gone: they must not be stored any more.
    pub removed: Vec<StateKey>,
    /// The state after the commit.
    pub snapshot: Snapshot,
    /// What passed between shards, in order; [`Event::Alarm`] is for people.
    pub events: Vec<Event>,
    /// Who goes on after this commit, if it ends the committee's term. What the committee ordered above it is void.
    pub next_committee: Option<Committee>,
}

/// What a commit did to the state.
#[derive(Default)]
pub(crate) struct Executed {
    pub(crate) receipts: Vec<Receipt>,
    pub(crate) entries: Vec<Entry>,
    pub(crate) removed: Vec<StateKey>,
    pub(crate) between: Option<Between>,
    pub(crate) events: Vec<Event>,
}

impl Ledger {
    /// The ledger at height 0.
    ///
    /// # Errors
    /// [`LedgerError::Genesis`].
    pub fn genesis(genesis: &Genesis) -> Result<Self, LedgerError> {
        let (entries, mut engines) = genesis_state(genesis)?;
        let rules = Arc::new(Rules::new(genesis)?);
        let state = load(rules, Height(0), Peaks::EMPTY, entries);
        let (state, crossing) = between(state, genesis.epoch, engines.market.as_mut())?;
        let head = Header {
            chain: state.rules().chain(),
            shard: genesis.shard,
            epoch: genesis.epoch,
            height: Height(0),
            previous: HeaderHash([0; 32]),
            leader_round: Round(0),
            leader_author: ValidatorIndex(0),
            leader: BlockId([0; 32]),
            timestamp_ms: 0,
            transactions_total: 0,
            blocks_root: empty_root(),
            receipts_root: empty_root(),
            outbox_root: outbox_root(&state),
            state_root: state.root(),
            history_root: state.history().root(),
            next_committee: CommitteeHash::ZERO,
            epoch_record: newest_record(engines.beacon.as_ref(), &state),
        };
        Ok(Self::at(head, state, crossing, engines))
    }

    /// The header at height 0.
    ///
    /// # Errors
    /// [`LedgerError::Genesis`].
    pub fn genesis_header(genesis: &Genesis) -> Result<Header, LedgerError> {
        Self::genesis(genesis).map(|ledger| ledger.head)
    }

    /// The ledger at `head`, from its [`Snapshot::history`] and the values stored until then: for each key the last of
    /// [`Execution::changes`]. Values that never changed since genesis may be left out, those of [`Execution::removed`] must be.
    ///
    /// # Errors
    /// Anything but exactly the history and the state that the header commits to is refused.
    pub fn restore(
        genesis: &Genesis,
        head: Header,
        history: Peaks,
        mut entries: impl Iterator<Item = (StateKey, Vec<u8>)>,
    ) -> Result<Self, LedgerError> {
        Self::restore_from(genesis, head, history, &mut entries)
    }

    /// Not generic, so that it is compiled once, and here.
    fn restore_from(
        genesis: &Genesis,
        head: Header,
        history: Peaks,
        entries: &mut dyn Iterator<Item = (StateKey, Vec<u8>)>,
    ) -> Result<Self, LedgerError> {
        let rules = Arc::new(Rules::new(genesis)?);
        let ours = (rules.chain(), rules.shard());
        if (head.chain, head.shard) != ours || head.epoch < rules.epoch() {
            return Err(LedgerError::ForeignHeader);
        }
        if history.root() != head.history_root {
            return Err(LedgerError::HistoryRoot {
                expected: head.history_root,
                found: history.root(),
            });
        }
        let (mut values, mut engines) = genesis_state(genesis)?;
        let mut seen = PagedSet::new();
        for (key, bytes) in entries {
            if !seen.insert(key) {
                return Err(LedgerError::Duplicate { key: Box::new(key) });
            }
            let entry = Entry::from_stored(key, &bytes)?;
            if matches!(key, StateKey::Asset(id) if !rules.has_asset(id)) {
                return Err(LedgerError::Misplaced { key: Box::new(key) });
            }
            values.insert(key, entry);
        }
        let state = load(Arc::clone(&rules), head.height, history, values);
        if state.root() != head.state_root {
            return Err(LedgerError::StateRoot {
                expected: head.state_root,
                found: state.root(),
            });
        }
        state.check_conservation()?;
        if let (Some(market), Some(of)) = (&mut engines.market, rules.market()) {
            *market = Market::restore(of.facts, state.market_entries())?;
        }
        let (state, crossing) = between(state, head.epoch, engines.market.as_mut())?;
        if outbox_root(&state) != head.outbox_root {
            return Err(LedgerError::OutboxRoot {
                expected: head.outbox_root,
                found: outbox_root(&state),
            });
        }
        if let Some(beacon) = &mut engines.beacon {
            *beacon = state.beacon()?;
        }
        Ok(Self::at(head, state, crossing, engines))
    }

    fn at(head: Header, state: Snapshot, crossing: Option<Crossing>, engines: Engines) -> Self {
        let rules = state.rules_number();
        if let Some(beacon) = &engines.beacon {
            beacon.set_rules(rules);
        }
        Self {
            head_hash: head.hash(),
            head,
            state,
            crossing,
            market: engines.market.map(|mut market| {
                market.set_rules(rules);
                SharedMarket::new(market)
            }),
            beacon: engines.beacon,
            refounded: None,
        }
    }

    /// The epoch of the next commit.
    #[must_use]
    pub fn epoch(&self) -> Epoch {
        match &self.refounded {
            Some(committee) => committee.epoch(),
            None => epoch_after(&self.head),
        }
    }

    /// The same ledger under other parameters between shards: see
    /// [`Crossing::with_options`]. A ledger that is restored has production's again.
    #[cfg(feature = "test-utils")]
    #[must_use]
    pub fn with_options(mut self, change: impl FnOnce(&mut quorate_crossing::Options)) -> Self {
        let crossing = self.crossing.take();
        self.crossing = crossing.map(|crossing| crossing.with_options(change));
        self
    }

    /// The header of the last commit.
    #[must_use]
    pub const fn head(&self) -> &Header {
        &self.head
    }

    /// The hash of [`Ledger::head`].
    #[must_use]
    pub const fn head_hash(&self) -> HeaderHash {
        self.head_hash
    }

    /// The state after the last commit. O(1).
    #[must_use]
    pub fn snapshot(&self) -> Snapshot {
        self.state.clone()
    }

    /// The chain's market, if it runs one: the very one that later commits change.
    #[must_use]
    pub fn market(&self) -> Option<SharedMarket> {
        self.market.clone()
    }

    /// The network's beacon, if the chain runs it: the very one that later commits change.
    #[must_use]
    pub fn beacon(&self) -> Option<SharedBeacon> {
        self.beacon.clone()
    }

    /// Executes the next commit.
    ///
    /// # Errors
    /// [`LedgerError::Height`] if it is not the next one; the ledger is unchanged then. Otherwise defects only, after which a
    /// ledger with other shards executes nothing more.
    pub fn execute(&mut self, commit: &Commit) -> Result<Execution, LedgerError> {
        self.execute_prepared(commit, Vec::new())
    }

    /// Executes the next commit with the help of preparations, of which some may be missing and others superfluous. The
    /// result is that of [`Ledger::execute`].
    ///
    /// # Errors
    /// As [`Ledger::execute`].
    pub fn execute_prepared(
        &mut self,
        commit: &Commit,
        prepared: Vec<PreparedBlock>,
    ) -> Result<Execution, LedgerError> {
        let expected = self.head.height.next();
        if commit.height != expected {
            return Err(LedgerError::Height {
                expected,
                found: commit.height,
            });
        }
        let transactions_total = self.count(commit)?;
        let epoch = self.epoch();
        let begun = self.begin_anew();
        let named = Named::in_commit(commit, &self.state, epoch);
        let mut crossing = self.crossing.take();
        if self.state.rules().peers().is_some() && crossing.is_none() {
            return Err(LedgerError::Stopped);
        }
        let Executed {
            mut receipts,
            mut entries,
            mut removed,
            between,
            events,
        } = match self.state.rules().mode() {
            Mode::Opaque => Executed::default(),
            Mode::Ledger => {
                let is_last = named.next.is_some();
                self.run((commit, is_last), epoch, prepared, &mut crossing)?
            }
            Mode::Market => self.run_market(commit, epoch, prepared, crossing.as_mut())?,
            Mode::Beacon => match &self.beacon {
                Some(beacon) => beacon.execute(commit, &self.state)?,
                None => Executed::default(),
            },
        };
        for entry in named.entries() {
            put(&mut entries, entry);
        }
        removed.extend(named.removed());
        for stop in &named.stopped {
            let height = crossing.as_ref().map(|it| it.used(stop.shard));
            put(
                &mut entries,
                last_used(*stop, height.flatten().unwrap_or_default()),
            );
        }
        begun.add_to(&mut entries, &mut removed);
        let changes: Vec<(StateKey, Vec<u8>)> = entries
            .iter()
            .map(|entry| (entry.key, entry.to_bytes()))
            .collect();
        let encoded = changes.iter().map(|(_, bytes)| bytes.as_slice());
        let written = entries.into_iter().zip(encoded).collect();
        let mut history = self.state.history().clone();
        history.append(&self.head_hash.0);
        let snapshot = self
            .state
            .next(commit.height, Arc::new(history), written, &removed);
        let snapshot = snapshot.with(between);
        debug_assert_eq!(snapshot.check_conservation(), Ok(()));

        named.settle(&mut receipts);
        let header = Header {
            next_committee: named.hash(),
            ..self.header(commit, (epoch, transactions_total), &receipts, &snapshot)
        };
        self.head_hash = header.hash();
        self.head = header.clone();
        self.state = snapshot.clone();
        self.crossing = match (named.rules, self.state.rules().peers()) {
            (Some(rules), Some(peers)) => crossing.map(|crossing| peers.turn(crossing, rules)),
            _ => crossing,
        };
        Ok(Execution {
            header,
            receipts,
            changes,
            removed,
            snapshot,
            events,
            next_committee: named.next,
        })
    }

    /// Transactions ordered since genesis, with those of the next commit.
    fn count(&self, commit: &Commit) -> Result<u64, LedgerError> {
        commit
            .blocks
            .iter()
            .try_fold(self.head.transactions_total, |total, block| {
                total.checked_add(u64::from(block.transaction_count()))
            })
            .ok_or(LedgerError::Count)
    }

    fn header(
        &self,
        commit: &Commit,
        (epoch, transactions_total): (Epoch, u64),
        receipts: &[Receipt],
        state: &Snapshot,
    ) -> Header {
        Header {
            chain: self.head.chain,
            shard: self.head.shard,
            epoch,
            height: commit.height,
            previous: self.head_hash,
            leader_round: commit.leader.round,
            leader_author: commit.leader.author,
            leader: commit.leader.id,
            timestamp_ms: self.time_of(commit),
            transactions_total,
            blocks_root: blocks_root(commit.references()),
            receipts_root: MerkleTree::of_values(receipts).root(),
            outbox_root: outbox_root(state),
            state_root: state.root(),
            history_root: state.history().root(),
            next_committee: CommitteeHash::ZERO,
            epoch_record: newest_record(self.beacon.as_ref(), state),
        }
    }
}

/// Proof that a receipt stands at `index` of its commit's receipts, under the header's receipts root. `None` past the
/// end.
#[must_use]
pub fn receipt_proof(receipts: &[Receipt], index: usize) -> Option<MerkleProof> {
    MerkleTree::of_values(receipts).proof(index)
}

/// The root over what is said to other shards; that of no leaves if there are none.
fn outbox_root(state: &Snapshot) -> Hash32 {
    state.sealed().map_or_else(empty_root, Sealed::outbox_root)
}

/// The shard's part between shards, read from the state of a height of this epoch, and the state with what belongs to it.
fn between(
    state: Snapshot,
    epoch: Epoch,
    market: Option<&mut Market>,
) -> Result<(Snapshot, Option<Crossing>), LedgerError> {
    let rules = Arc::clone(state.shared_rules());
    let Some(peers) = rules.peers() else {
        return Ok((state, None));
    };
    let entries = state.entries().filter_map(|(key, bytes)| match key {
        StateKey::Crossing(id) => Some((id, bytes)),
        _ => None,
    });
    let entries: Vec<(Hash32, Vec<u8>)> = entries.collect();
    let entries = entries.iter().map(|(id, bytes)| (*id, bytes.as_slice()));
    let crossing = Crossing::restore(
        peers.options(state.rules_number()),
        epoch,
        state.height(),
        entries,
    )?;
    let between = match market {
        Some(market) => Between::of_market(crate::market::sealed(market, &crossing)),
        None => {
            let held = state.sum_of_holds();
            let sealed = crossing.sealed(&Accounts::new(&state, held.clone()));
            Between { held, sealed }
        }
    };
    between.sealed.supply.check()?;
    Ok((state.with(Some(between)), Some(crossing)))
}

fn empty_root() -> Hash32 {
    merkle_root::<&[u8]>([])
}

fn load(
    rules: Arc<Rules>,
    height: Height,
    history: Peaks,
    entries: PagedMap<StateKey, Entry>,
) -> Snapshot {
    let history = Arc::new(history);
    let encoded: Vec<Vec<u8>> = entries.values().map(Entry::to_bytes).collect();
    let written = entries
        .into_values()
        .zip(encoded.iter().map(Vec::as_slice))
        .collect();
    let empty = Snapshot::new(rules, height, Arc::clone(&history), StateTree::new());
    empty.next(height, history, written, &[])
}

/// What headers say of epoch records.
fn newest_record(beacon: Option<&SharedBeacon>, state: &Snapshot) -> EpochRecordHash {
    beacon.map_or_else(|| epochs::named(state), SharedBeacon::record)
}
