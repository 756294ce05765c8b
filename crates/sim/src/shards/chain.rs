//! One chain of the network: an ordered log, and the production ledger that executes it.
//!
//! Agreement inside a committee has worlds of its own, so that a committee is here what it amounts to: one log, which stands still
//! while more than f members are away, and one key, which certifies what was executed, sooner or later.
//!
//! The world knows chains by their numbers, and needs nothing of them but what is `pub(crate)` here. The beacon's is one more of
//! them, with number 0.

mod disk;
mod pool;
mod programs;

use std::collections::VecDeque;
use std::sync::Arc;

use quorate_beacon::DrawnSeats;
use quorate_crossing::{
    Accounts, Bundle, Crossing, MemoryAccounts, Network as Between, Options, Transfer, Verified,
};
use quorate_ledger::duties::Mutation;
use quorate_ledger::{Execution, Ledger, PreparedBlock, SharedBeacon, Snapshot};
use quorate_types::{
    AccountId, AssetId, Block, BlockBuilder, BlockRef, Certificate, Commit, Committee, Consent,
    Encode, Epoch, EpochProof, Genesis, Hash32, Header, Height, IdentityKey, IdentitySignature,
    Member, NextCommittee, Round, RulesNumber, ShardId, Signature, SignedTransaction, SortedMap,
    SortedSet, StateKey, TermStart, ThresholdKey, Transaction, ValidatorIndex,
};

use crate::dice::Dice;
use crate::shards::failure::ShardsViolation;
use crate::shards::mix::ShardsMix;
use crate::shards::options::{ShardsFault, ShardsOptions};
use crate::shards::setup::GroupSecret;
use disk::Disk;
pub(crate) use pool::Pool;
use programs::Programs;

/// The validator whose admission and disk are simulated.
const ME: ValidatorIndex = ValidatorIndex(0);
/// Another one, which puts into its blocks whatever it likes.
const OTHER: ValidatorIndex = ValidatorIndex(3);
/// Heights that relayers can still get messages of.
const PAST_KEPT: usize = 8;

/// What a committee orders next: the transactions of its blocks.
pub(crate) type Proposal = [Vec<Vec<u8>>; 2];

/// A certificate that the world signed itself, and the key that it verifies under.
pub(crate) type Signed = (Certificate, ThresholdKey);

/// A chain.
pub(crate) struct Chain {
    genesis: Genesis,
    /// The committees' keys, by the epoch that each was first used in.
    secrets: SortedMap<Epoch, GroupSecret>,
    /// The next committee, once it has made its key.
    heir: Option<Heir>,
    /// Those who may go on if this chain is lost, and their key.
    founders: Option<(Committee, GroupSecret)>,
    /// Those who did, until they have committed anything that is written.
    refounded: Option<Committee>,
    /// On the beacon's chain: who has a key for a lost shard with the next commit.
    staged: Option<Committee>,
    tuning: Tuning,
    /// Those who execute the log: one validator, and after a restart also as if it had not restarted.
    replicas: Vec<Ledger>,
    disk: Disk,
    programs: Programs,
    /// The newest heights, ascending.
    past: VecDeque<(Header, Snapshot)>,
    /// Of all heights.
    headers: Vec<Header>,
    certified: Height,
    /// Heights that nobody will ever certify.
    abandoned: SortedSet<Height>,
    /// Those that somebody asked for.
    certificates: SortedMap<Height, Certificate>,
    pool: Pool,
    /// What the other validator puts into its next block.
    unadmitted: Vec<Vec<u8>>,
    /// The beacon's words that wait for a block: of each one is verified.
    owed: VecDeque<Vec<u8>>,
}

/// A committee that has a key, and waits for the record that names it.
struct Heir {
    committee: Committee,
    secret: GroupSecret,
    rules: RulesNumber,
}

/// What a world knows of a commit, and tells whoever executes it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Known {
    /// Certificates in it that the world signed itself.
    pub(crate) certificates: Vec<Signed>,
    /// Who has a key after it, and which rules they know: how keys are made has worlds of its own.
    next: Option<(Committee, RulesNumber)>,
}

/// Parameters between shards that differ from production's.
#[derive(Clone, Copy, Debug)]
struct Tuning {
    window: u64,
    room: usize,
    changes: u32,
    #[cfg(feature = "mutants")]
    mutation: Option<quorate_crossing::Mutation>,
    broken: Option<Mutation>,
}

impl Tuning {
    fn of(self, ledger: Ledger) -> Ledger {
        ledger.snapshot().rules().break_on_purpose(self.broken);
        ledger.with_options(|options: &mut Options| {
            options.window = self.window;
            options.transactions_max = self.room;
            options.changes_max = self.changes;
            #[cfg(feature = "mutants")]
            {
                options.mutation = self.mutation;
            }
        })
    }
}

impl Chain {
    pub(crate) fn new(
        (genesis, secret): (Genesis, GroupSecret),
        mix: &ShardsMix,
        options: &ShardsOptions,
    ) -> Self {
        let tuning = Tuning {
            window: mix.window,
            room: usize::try_from(mix.room).expect("far below 4 billion"),
            changes: mix.changes,
            #[cfg(feature = "mutants")]
            mutation: options.mutation,
            broken: match options.fault {
                Some(ShardsFault::TurnWithoutRecord) => Some(Mutation::TurnWithoutRecord),
                Some(ShardsFault::OldKeyCounts) => Some(Mutation::OldKeyCounts),
                Some(ShardsFault::StoppedTaken) => Some(Mutation::StoppedTaken),
                _ => None,
            },
        };
        let ledger = Ledger::genesis(&genesis).expect("the genesis keeps to the limits");
        let ledger = tuning.of(ledger);
        let (head, snapshot) = (ledger.head().clone(), ledger.snapshot());
        Self {
            secrets: SortedMap::from([(genesis.epoch, secret)]),
            heir: None,
            founders: None,
            refounded: None,
            staged: None,
            genesis,
            tuning,
            disk: Disk::new(head.clone()),
            programs: Programs::new(),
            headers: vec![head.clone()],
            pool: Pool::new(&ledger),
            replicas: vec![ledger],
            past: VecDeque::from([(head, snapshot)]),
            certified: Height(0),
            abandoned: SortedSet::new(),
            certificates: SortedMap::new(),
            unadmitted: Vec::new(),
            owed: VecDeque::new(),
        }
    }

    fn newest(&self) -> &(Header, Snapshot) {
        self.past.back().expect("the last height is always kept")
    }

    pub(crate) const fn genesis(&self) -> &Genesis {
        &self.genesis
    }

    pub(crate) fn head(&self) -> &Header {
        &self.newest().0
    }

    pub(crate) fn snapshot(&self) -> &Snapshot {
        &self.newest().1
    }

    /// What was collected and nobody has got yet.
    pub(crate) fn fees(&self) -> u128 {
        let collected = self.snapshot().asset(self.genesis.fee_asset);
        collected.map_or(0, |info| info.fees)
    }

    /// The epoch of the next commit.
    pub(crate) fn epoch(&self) -> Epoch {
        self.ledger().epoch()
    }

    /// The validator's ledger.
    fn ledger(&self) -> &Ledger {
        let newest = self.replicas.last();
        newest.expect("somebody always executes")
    }

    pub(crate) const fn pool(&self) -> &Pool {
        &self.pool
    }

    /// The network's beacon, if this is its chain.
    pub(crate) fn beacon(&self) -> Option<SharedBeacon> {
        self.ledger().beacon()
    }

    /// Offers something to the validator's pool. Whether it is taken.
    pub(crate) fn offer(&mut self, bytes: Vec<u8>) -> bool {
        let newest = self.replicas.last();
        newest.is_some_and(|ledger| self.pool.offer(bytes, ledger))
    }

    /// What waits for the next block of a validator that admits everything.
    pub(crate) fn unadmitted(&self) -> Vec<Vec<u8>> {
        self.unadmitted.clone()
    }

    /// Gets something into a block past admission.
    pub(crate) fn slip_in(&mut self, bytes: Vec<u8>) {
        self.unadmitted.push(bytes);
    }

    /// Has the members say something that the beacon has certified, one after the other.
    pub(crate) fn owe(&mut self, duty: Vec<u8>) {
        if !self.owed.contains(&duty) {
            self.owed.push_back(duty);
        }
    }

    /// What comes next: all that waits, and the end of the committee's term if there is a `next` one, to which both members consent.
    pub(crate) fn propose(&mut self, next: Option<Vec<Member>>) -> Proposal {
        let mut proposal = [self.pool.take(), std::mem::take(&mut self.unadmitted)];
        for payload in &mut proposal {
            payload.extend(self.owed.pop_front());
        }
        if let Some(members) = next {
            let consent = self.consent(members);
            for payload in &mut proposal {
                payload.push(consent.clone());
            }
        }
        proposal
    }

    /// The key of the committee of an epoch.
    fn secret(&self, epoch: Epoch) -> &GroupSecret {
        let secrets = self.secrets.range(..=epoch).next_back();
        let (_, secret) = secrets.expect("there is one from the genesis on");
        secret
    }

    /// The same as everybody knows it.
    pub(crate) fn key(&self, epoch: Epoch) -> ThresholdKey {
        self.secret(epoch).group()
    }

    /// Those who were drawn have made a key.
    pub(crate) fn make_heir(&mut self, members: Vec<IdentityKey>, dice: &mut Dice) {
        let secret = GroupSecret::deal(dice);
        let committee = Committee::new(
            self.genesis.chain_id(),
            self.number(),
            Epoch(self.epoch().0 + 1),
            Some(self.genesis.quorum),
            secret.group(),
            secret.seat(members.into_iter()),
        );
        self.heir = Some(Heir {
            committee: committee.expect("a few members who differ"),
            secret,
            rules: self.programs.lowest_of_quorum(),
        });
    }

    /// Those who were drawn for this chain, which is lost, have made a key on the beacon's log.
    pub(crate) fn found(&mut self, seats: &DrawnSeats, dice: &mut Dice) -> Committee {
        if let Some((known, _)) = &self.founders {
            let members = known.members().iter().map(|member| &member.identity);
            // The beacon's chain may not have got to it yet.
            if known.epoch() == seats.epoch && members.eq(&seats.members) {
                return known.clone();
            }
        }
        let secret = GroupSecret::deal(dice);
        let committee = Committee::new(
            self.genesis.chain_id(),
            self.number(),
            seats.epoch,
            Some(self.genesis.quorum),
            secret.group(),
            secret.seat(seats.members.iter().copied()),
        );
        let committee = committee.expect("a few members who differ");
        self.founders = Some((committee.clone(), secret));
        committee
    }

    /// The beacon's chain has their committee with the next commit.
    pub(crate) fn stage(&mut self, founders: Committee) {
        self.staged = Some(founders);
    }

    /// They go on, if that is what the record says.
    pub(crate) fn refound(&mut self, vouched: &EpochProof) -> bool {
        let head = self.head();
        let start = TermStart {
            height: head.height,
            round: head.leader_round,
        };
        let last = head.hash();
        let is_named = |(founders, _): &mut (Committee, GroupSecret)| {
            founders.clone().starting(start).hash_after(&last) == vouched.key.key.committee
        };
        let Some((founders, secret)) = self.founders.take_if(is_named) else {
            return false;
        };
        let committee = founders.starting(start);
        for replica in &mut self.replicas {
            replica.refound(committee.clone());
        }
        self.secrets.insert(committee.epoch(), secret);
        self.heir = None;
        self.refounded = Some(committee);
        self.open_pool();
        true
    }

    /// Who has made a key for the next epoch.
    pub(crate) fn heir(&self) -> Option<&Committee> {
        let heir = self.heir.as_ref()?;
        Some(&heir.committee)
    }

    /// Who sits.
    pub(crate) fn sitting(&self) -> Vec<IdentityKey> {
        let sitting = self.snapshot().sitting_committee();
        let sitting = sitting.expect("the genesis has a committee");
        let members = sitting.members().iter();
        members.map(|member| member.identity).collect()
    }

    /// A committee of other members.
    pub(crate) fn seat(&self, members: impl Iterator<Item = IdentityKey>) -> Vec<Member> {
        self.secret(self.epoch()).seat(members)
    }

    /// What a sitting member puts into its block to have these members go on.
    pub(crate) fn consent(&self, members: Vec<Member>) -> Vec<u8> {
        let next = self.next_committee(members);
        let last = self.head().height.next();
        Consent { next, last }.to_bytes()
    }

    /// What a committee signs once it has shares of the chain's key.
    pub(crate) fn next_committee(&self, members: Vec<Member>) -> NextCommittee {
        let mut next = NextCommittee {
            rules: self.programs.lowest_of_quorum(),
            chain: self.genesis.chain_id(),
            shard: self.genesis.shard,
            epoch: Epoch(self.epoch().0 + 1),
            quorum: self.genesis.quorum,
            members,
            signature: Signature([0; 48]),
        };
        next.signature = self.secret(self.epoch()).sign(&next.signing_bytes());
        next
    }

    /// Executes what was proposed, on all replicas. `certificates` are those in it that the world signed itself.
    pub(crate) fn commit(
        &mut self,
        proposal: &Proposal,
        certificates: Vec<Signed>,
        dice: &mut Dice,
    ) -> Result<Execution, ShardsViolation> {
        let stands = self.snapshot().prove(&StateKey::SUCCESSOR).0.is_some();
        let heir = self.heir.as_ref().filter(|_| !stands);
        let known = Known {
            certificates,
            next: heir.map(|heir| (heir.committee.clone(), heir.rules)),
        };
        let founders = self.staged.take();
        let known = Known {
            next: known
                .next
                .or(founders.map(|founders| (founders, RulesNumber::NEWEST))),
            ..known
        };
        let shard = self.genesis.shard;
        let commit = self.ordered(proposal);
        let mut executed: Option<Execution> = None;
        for replica in &mut self.replicas {
            // Blocks of a validator's own are prepared without looking at their signatures again.
            let is_prepared = executed.is_none() && dice.per_mille(500);
            let own = is_prepared.then(|| replica.snapshot());
            let own =
                own.map(|snapshot| PreparedBlock::authenticated(&commit.blocks[0], &snapshot));
            trust(replica, &known);
            let execution = replica
                .execute_prepared(&commit, own.into_iter().collect())
                .map_err(|error| ShardsViolation::stopped(shard, error))?;
            let is_same = executed.as_ref().is_none_or(|before| {
                before.header == execution.header
                    && before.changes == execution.changes
                    && before.removed == execution.removed
            });
            if !is_same {
                let height = execution.header.height;
                return Err(ShardsViolation::Replica { shard, height });
            }
            executed = Some(execution);
        }
        let execution = executed.expect("somebody executes");
        self.disk.write(commit.clone(), known, &execution);
        self.pool.settle(&commit, &execution);
        self.headers.push(execution.header.clone());
        let now = (execution.header.clone(), execution.snapshot.clone());
        self.past.push_back(now);
        if self.past.len() > PAST_KEPT {
            self.past.pop_front();
        }
        if let Some(next) = &execution.next_committee {
            let heir = self.heir.take();
            if let Some(heir) = heir.filter(|heir| heir.committee.group_key() == next.group_key()) {
                self.secrets.insert(next.epoch(), heir.secret);
            }
            // Whoever cannot go on leaves the log to the others.
            self.programs.go_on(execution.snapshot.rules_number());
            self.open_pool();
        }
        Ok(execution)
    }

    fn ordered(&self, proposal: &Proposal) -> Commit {
        let height = self.head().height.next();
        let round = Round(height.0);
        let blocks = [ME, OTHER].into_iter().zip(proposal);
        let blocks = blocks.map(|(author, payload)| {
            let builder = BlockBuilder::new(
                &self.genesis.chain_id(),
                self.genesis.shard,
                self.epoch(),
                author,
                round,
                1_000 * height.0,
                &[] as &[BlockRef],
                &Signature([0; 48]),
                payload.iter().map(Vec::as_slice),
            );
            let block = builder.finish(&IdentitySignature([0; 64]));
            Arc::new(block.expect("a few transactions stay within the limits"))
        });
        let blocks: Vec<Arc<Block>> = blocks.collect();
        Commit {
            height,
            leader: blocks[0].reference(),
            timestamp_ms: 1_000 * height.0,
            blocks,
        }
    }

    /// A validator of a committee whose term begins takes up what waited before.
    fn open_pool(&mut self) {
        let next = Pool::new(self.ledger());
        let mut before = std::mem::replace(&mut self.pool, next);
        for bytes in before.take() {
            // What the next committee would refuse, its client sends again.
            self.offer(bytes);
        }
    }

    /// The validator writes its state, which may be some commits behind.
    pub(crate) fn write_state(&mut self, fault: Option<ShardsFault>) {
        if !self.programs.is_behind() {
            self.disk.write_state(fault);
        }
    }

    /// A member gets a program that knows later rules.
    pub(crate) fn upgrade(&mut self, member: usize) {
        self.programs.upgrade(member);
    }

    /// Whether the validator waits for a program that knows the chain's rules.
    pub(crate) const fn is_behind(&self) -> bool {
        self.programs.is_behind()
    }

    /// The validator starts again from its disk, and forgets what waited in its pool. The one that it was goes on beside it.
    pub(crate) fn restart(&mut self, fault: Option<ShardsFault>) -> Result<(), ShardsViolation> {
        let shard = self.genesis.shard;
        let height = self.head().height;
        let refused = |error| ShardsViolation::Restart {
            shard,
            error: Box::new(error),
        };
        let restored = self.disk.read(&self.genesis).map_err(refused)?;
        let mut restored = self.tuning.of(restored);
        self.begin_anew(&mut restored);
        let lost = usize::from(fault == Some(ShardsFault::LoseCommit));
        let log = self.disk.log();
        for (commit, known) in log.iter().take(log.len().saturating_sub(lost)) {
            if !self.programs.go_on(restored.snapshot().rules_number()) {
                return Ok(());
            }
            trust(&restored, known);
            restored.execute(commit).map_err(refused)?;
            self.begin_anew(&mut restored);
        }
        if !self.programs.go_on(restored.snapshot().rules_number()) {
            return Ok(());
        }
        if restored.head() != self.head() {
            return Err(ShardsViolation::Replica { shard, height });
        }
        let before = self.replicas.pop();
        self.replicas = before.into_iter().chain([restored]).collect();
        self.pool.take();
        self.open_pool();
        Ok(())
    }

    /// Where another committee went on, a ledger that comes there hears of it.
    fn begin_anew(&self, ledger: &mut Ledger) {
        if let Some(committee) = &self.refounded
            && committee.start().height == ledger.head().height
        {
            ledger.refound(committee.clone());
        }
    }

    /// Nobody executes beside the validator any more.
    pub(crate) fn drop_witness(&mut self) {
        self.replicas.drain(..self.replicas.len() - 1);
    }

    /// The committee's certificates catch up with what was executed, but for the last `behind` heights.
    pub(crate) fn certify(&mut self, behind: u64) {
        let newest = Height(self.head().height.0.saturating_sub(behind));
        self.certified = self.certified.max(newest);
    }

    /// The committee leaves what is not certified yet as it is.
    pub(crate) fn abandon(&mut self) {
        let left = self.certified.0 + 1..=self.head().height.0;
        self.abandoned.extend(left.map(Height));
    }

    /// Heights that are certified and whose messages relayers can still get, ascending.
    pub(crate) fn certified(&self) -> impl DoubleEndedIterator<Item = Height> {
        let heights = self.past.iter().map(|(header, _)| header.height);
        heights.filter(|height| (Height(1)..=self.certified).contains(height))
    }

    /// The state at a height that is still kept.
    pub(crate) fn at(&self, height: Height) -> Option<&Snapshot> {
        let mut past = self.past.iter();
        let (_, snapshot) = past.find(|(header, _)| header.height == height)?;
        Some(snapshot)
    }

    /// The certificate of a height, signed when it is first asked for. Certificates are kept for ever.
    pub(crate) fn certificate(&mut self, height: Height) -> Option<Certificate> {
        if let Some(known) = self.certificates.get(&height) {
            return Some(known.clone());
        }
        let has_signed = height <= self.certified && !self.abandoned.contains(&height);
        let header = self.header(height).filter(|_| has_signed)?;
        let certificate = self.sign(header.clone());
        self.certificates.insert(height, certificate.clone());
        Some(certificate)
    }

    /// What whoever has a quorum of shares makes of a header.
    pub(crate) fn sign(&self, header: Header) -> Certificate {
        let secret = self.secret(header.epoch);
        let signature = secret.sign(&header.hash().signing_bytes());
        Certificate { header, signature }
    }

    /// The newest epoch whose committee had another key than the present one.
    pub(crate) fn old_epoch(&self) -> Option<Epoch> {
        let (present, _) = self.secrets.range(..=self.epoch()).next_back()?;
        let (old, _) = self.secrets.range(..*present).next_back()?;
        Some(*old)
    }

    /// Whether the committee gave out this very certificate.
    pub(crate) fn has_signed(&self, certificate: &Certificate) -> bool {
        self.certificates.get(&certificate.header.height) == Some(certificate)
    }

    /// Whether the chain has this header.
    pub(crate) fn has(&self, header: &Header) -> bool {
        self.header(header.height) == Some(header)
    }

    pub(crate) fn header(&self, height: Height) -> Option<&Header> {
        self.headers.get(usize::try_from(height.0).ok()?)
    }

    /// The newest height that is certified.
    pub(crate) const fn certified_height(&self) -> Height {
        self.certified
    }

    /// What a captured committee certifies at the next height beside what it will order there.
    pub(crate) fn second_history(&self, payload: Vec<Vec<u8>>) -> Option<(Certificate, Snapshot)> {
        let commit = self.ordered(&[payload, Vec::new()]);
        let mut twin = self.tuning.of(self.replicas.last()?.clone());
        let execution = twin.execute(&commit).ok()?;
        Some((self.sign(execution.header), execution.snapshot))
    }

    /// What somebody with all shares of the committee of an epoch certifies: the next height, with payments to `to` of what the shard does
    /// not have.
    pub(crate) fn forgery(
        &self,
        to: ShardId,
        payments: &[(AccountId, AssetId, u128)],
        epoch: Epoch,
    ) -> (Certificate, Bundle) {
        let network = self.genesis.network.as_ref().expect("there are others");
        let options = Options::new(Between::of(network), self.number());
        let mut header = self.head().clone();
        let entries = self
            .snapshot()
            .entries()
            .filter_map(|(key, bytes)| match key {
                StateKey::Crossing(place) => Some((place, bytes)),
                _ => None,
            });
        let entries: Vec<(Hash32, Vec<u8>)> = entries.collect();
        let entries = entries.iter().map(|(place, bytes)| (*place, &**bytes));
        let crossing = Crossing::restore(options, header.epoch, header.height, entries);
        let mut crossing = crossing.expect("the ledger wrote them");
        let mut accounts = MemoryAccounts::default();
        for (account, asset, amount) in payments {
            accounts.open(*account);
            let credited = accounts.credit(account, *asset, *amount);
            credited.expect("each has an asset of its own, or is paid once");
            let transfer = Verified::<Transfer>::authorised(Transfer {
                payer: *account,
                destination: to,
                account: *account,
                asset: *asset,
                amount: *amount,
                reference: Hash32::ZERO,
                post: false,
            });
            let paid = crossing.transfer(&mut accounts, &transfer);
            paid.expect("the channel is empty");
        }
        (header.height, header.epoch) = (header.height.next(), epoch);
        let sealed = crossing.seal(&accounts, header.height);
        let sealed = sealed.expect("it is the next height");
        header.outbox_root = sealed.outbox_root();
        let start = sealed.acknowledged(to);
        let bundle = sealed.bundle(to, start, usize::MAX);
        let bundle = bundle.expect("the messages are there");
        (self.sign(header), bundle)
    }

    /// A delivery to this chain.
    pub(crate) fn delivery(&self, certificate: Certificate, bundle: Vec<u8>) -> SignedTransaction {
        let (chain, shard) = (self.genesis.chain_id(), self.number());
        let delivery = Transaction::delivery(chain, shard, Box::new(certificate), bundle);
        SignedTransaction::new(delivery, Vec::new())
    }

    pub(crate) const fn number(&self) -> ShardId {
        self.genesis.shard
    }
}

fn trust(ledger: &Ledger, known: &Known) {
    let snapshot = ledger.snapshot();
    for (certificate, key) in &known.certificates {
        snapshot.rules().trust(certificate, key);
    }
    if let Some((next, rules)) = &known.next {
        snapshot.rules().stage(next.clone(), *rules);
    }
}
