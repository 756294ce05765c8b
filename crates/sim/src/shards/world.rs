//! One network: its shards, people and relayers, and what goes wrong.
//!
//! There is no clock. In each tick people want something, relayers carry something, and each shard that does not stand still commits,
//! or not. After every commit everything is looked at.

mod beacon;
mod ending;
mod lost;
mod notes;
mod records;
mod theft;

use quorate_ledger::Execution;
use quorate_types::{
    Body, Certificate, ChainId, Decode, Encode, EpochProof, IdentityKey, Outcome as Applied,
    Receipt, Round, ShardId, SignedTransaction, SortedMap, SortedSet, Timestamp, ValidatorIndex,
};

use crate::dice::Dice;
use crate::shards::books::{Asked, BeaconBook, Books, Ordered};
use crate::shards::chain::{Chain, Signed};
use crate::shards::checks::Checks;
use crate::shards::clients::Clients;
use crate::shards::failure::{ShardsCause, ShardsViolation};
use crate::shards::market::Oracle;
use crate::shards::mix::ShardsMix;
use crate::shards::operators::Operators;
use crate::shards::options::{ShardsFault, ShardsOptions};
use crate::shards::relayers::{Chains, Relayers, carry};
use crate::shards::report::ShardsReport;
use crate::shards::setup::{MEMBERS, Setup};
use crate::shards::sight::Sight;
use crate::trace::{Timeline, Trace};

/// A network of shards.
pub(crate) struct World {
    mix: ShardsMix,
    fault: Option<ShardsFault>,
    dice: Dice,
    /// When somebody tries to take a shard over.
    thieves: Dice,
    /// Who gets a newer program, and when.
    upgrades: Dice,
    /// Which of the beacon's records are carried, and when.
    messengers: Dice,
    tick: u64,
    network: ChainId,
    /// By number. The beacon's is number 0.
    chains: Chains,
    clients: Clients,
    /// Who says what is worth how much on the market, if there is one.
    oracle: Option<Oracle>,
    relayers: Relayers,
    operators: Operators,
    /// Until when a shard stands still.
    stalled: SortedMap<ShardId, u64>,
    /// Until when nobody relays.
    unrelayed: u64,
    /// A certificate of a height that was ordered differently, if some committee lies.
    twin: Option<Certificate>,
    /// Whose committee's term ends with the next commit.
    turning: SortedSet<ShardId>,
    /// Who is brought a record of the beacon's with the next commit.
    taught: SortedSet<ShardId>,
    /// Records that somebody keeps to bring them again.
    records: Vec<EpochProof>,
    books: Books,
    beacon_book: BeaconBook,
    checks: Checks,
    trace: Trace,
    report: ShardsReport,
}

impl World {
    pub(crate) fn new(seed: u64, options: &ShardsOptions, timeline: Option<Timeline>) -> Self {
        let mix = ShardsMix::draw(seed, options);
        let setup = Setup::new(seed, options.shards, &mix);
        let chains = setup.chains.into_iter();
        let chains = chains.map(|made| Chain::new(made, &mix, options));
        let chains: Chains = chains.map(|chain| (chain.number(), chain)).collect();
        let network = chains.values().find_map(|it| it.genesis().network.as_ref());
        let network = network.expect("every genesis names it").clone();
        let last = setup
            .oracle
            .as_ref()
            .and_then(|_| chains.keys().next_back());
        let clients = Clients::new(setup.people, last.copied());
        let room = usize::try_from(mix.room).expect("far below 4 billion");
        let shards = || {
            chains
                .iter()
                .filter(|(shard, _)| **shard != ShardId::BEACON)
        };
        let changes = usize::try_from(mix.changes).expect("a few thousand");
        let books = Books::new((room, changes), shards().map(|(_, chain)| chain.genesis()));
        let sights = shards().map(|(shard, chain)| {
            let sight = Sight::new(chain.snapshot(), clients.accounts(), books.transactions());
            (*shard, sight)
        });
        let checks = Checks::new(network.supplies(), sights.collect());
        Self {
            fault: options.fault,
            dice: Dice::new(seed, options.shards, "shards world"),
            thieves: Dice::new(seed, options.shards, "shards thieves"),
            upgrades: Dice::new(seed, options.shards, "shards programs"),
            messengers: Dice::new(seed, options.shards, "shards records"),
            tick: 0,
            network: network.id(),
            checks,
            beacon_book: BeaconBook::new(chains.values().map(Chain::genesis)),
            operators: Operators::new(network.id(), setup.validators),
            oracle: setup.oracle,
            chains,
            clients,
            relayers: Relayers::default(),
            stalled: SortedMap::new(),
            unrelayed: 0,
            twin: None,
            turning: SortedSet::new(),
            taught: SortedSet::new(),
            records: Vec::new(),
            books,
            trace: Trace::new(timeline),
            report: ShardsReport {
                shards: options.shards,
                seed,
                real_cryptography: mix.real_cryptography,
                ..ShardsReport::default()
            },
            mix,
        }
    }

    pub(crate) fn run(mut self) -> Result<ShardsReport, ShardsCause> {
        while self.tick < self.mix.ticks {
            self.tick += 1;
            self.trouble()?;
            for _ in 0..self.dice.below(self.mix.clients + 1) {
                self.want();
            }
            self.price();
            self.relay();
            for shard in self.all() {
                let moves = !self.stalled.contains_key(&shard);
                if moves && self.dice.per_mille(self.mix.commit) {
                    self.commit(shard)?;
                }
            }
        }
        self.end()
    }

    /// The shards' numbers and the beacon's.
    fn all(&self) -> Vec<ShardId> {
        self.chains.keys().copied().collect()
    }

    /// The shards' numbers.
    fn numbers(&self) -> Vec<ShardId> {
        let all = self.chains.keys().copied();
        all.filter(|shard| *shard != ShardId::BEACON).collect()
    }

    fn chain(&mut self, shard: ShardId) -> &mut Chain {
        self.chains
            .get_mut(&shard)
            .expect("it is one of the network's")
    }

    fn say(&self, shard: Option<ShardId>, what: impl FnOnce() -> String) {
        let shard = shard.and_then(|shard| u16::try_from(shard.0).ok());
        self.trace
            .say(Timestamp(self.tick), shard.map(ValidatorIndex), what);
    }

    /// What goes wrong by itself: shards stand still, validators restart, relayers stay away; and committees turn.
    fn trouble(&mut self) -> Result<(), ShardsCause> {
        let now = self.tick;
        self.stalled.retain(|_, until| *until > now);
        if self.unrelayed <= now && self.dice.per_mille(self.mix.blackout) {
            self.unrelayed = now + self.dice.between(1, self.mix.stall_ticks);
            self.report.unrelayed += 1;
            self.say(None, || "relayers are away".to_owned());
        }
        if self.dice.per_mille(self.mix.turn) {
            self.turning.insert(ShardId::BEACON);
        }
        for shard in self.all() {
            if !self.stalled.contains_key(&shard) && self.dice.per_mille(self.mix.stall) {
                let until = now + self.dice.between(1, self.mix.stall_ticks);
                self.stalled.insert(shard, until);
                self.report.stalled += 1;
                self.say(Some(shard), || format!("stands still until {until}"));
            }
            if self.upgrades.per_mille(self.mix.upgrade) {
                self.upgrade(shard)?;
            }
            if self.dice.per_mille(self.mix.restart) {
                self.restart(shard)?;
            } else if self.dice.per_mille(200) {
                let fault = self.fault;
                self.chain(shard).write_state(fault);
            } else if self.dice.per_mille(100) {
                self.chain(shard).drop_witness();
            }
        }
        Ok(())
    }

    /// A member starts again with a newer program, which may be what it has waited for.
    fn upgrade(&mut self, shard: ShardId) -> Result<(), ShardsCause> {
        let member = self.upgrades.below(MEMBERS.into());
        self.say(Some(shard), || format!("member {member} is upgraded"));
        let chain = self.chain(shard);
        chain.upgrade(usize::try_from(member).expect("a small number"));
        let waited = chain.is_behind();
        if member == 0 {
            self.restart(shard)?;
        }
        self.report.left_behind += u64::from(waited && !self.chain(shard).is_behind());
        Ok(())
    }

    fn restart(&mut self, shard: ShardId) -> Result<(), ShardsCause> {
        self.say(Some(shard), || "a validator restarts".to_owned());
        self.report.restarted += 1;
        let fault = self.fault;
        let restarted = self.chain(shard).restart(fault);
        restarted.map_err(ShardsCause::Safety)
    }

    /// Somebody wants something, and tries it.
    fn want(&mut self) {
        let Self {
            chains,
            clients,
            mix,
            dice,
            ..
        } = self;
        let shards = chains.iter();
        let shards = shards.filter(|(shard, _)| **shard != ShardId::BEACON);
        let epochs = shards.map(|(shard, chain)| (*shard, chain.epoch()));
        let wish = clients.wish(self.network, &epochs.collect(), mix, dice);
        let shard = wish.shard;
        let chain = &chains[&shard];
        let round = Round(chain.head().height.0);
        let next = |account: &_, lane| chain.pool().next_sequence(account, lane);
        let signed = clients.sign(wish, (chain.genesis(), round), next, mix, dice);
        self.offer(shard, signed);
    }

    /// Now and then there is another price on the market.
    fn price(&mut self) {
        let Some(oracle) = &mut self.oracle else {
            return;
        };
        let (market, chain) = self.chains.last_key_value().expect("it is the last one");
        // The first words come at once, for nothing is traded without them.
        if self.tick > 2 && !self.dice.per_mille(100) {
            return;
        }
        let (market, now_ms) = (*market, chain.head().timestamp_ms);
        let said = oracle.speak(chain.genesis(), now_ms, &mut self.dice);
        self.chain(market).slip_in(said);
    }

    /// Brings a delivery to a shard.
    fn bring(&mut self, shard: ShardId, delivery: &SignedTransaction) {
        if let Some((certificate, key)) = self.known_certificate(delivery) {
            let snapshot = self.chains[&shard].snapshot();
            snapshot.rules().trust(&certificate, &key);
        }
        self.offer(shard, delivery.to_bytes());
    }

    /// Offers something to a validator that looks at it first, or gets it into a block of one that does not.
    fn offer(&mut self, shard: ShardId, bytes: Vec<u8>) {
        if self.dice.per_mille(self.mix.unadmitted) {
            self.chain(shard).slip_in(bytes);
        } else if !self.chain(shard).offer(bytes) {
            self.report.turned_away += 1;
        }
    }

    /// The certificate of a delivery and its key, if it is one that the world has signed and need not verify.
    fn known_certificate(&self, signed: &SignedTransaction) -> Option<Signed> {
        let Body::Deliver { certificate, .. } = &signed.transaction.body else {
            return None;
        };
        let source = self.chains.get(&certificate.header.shard)?;
        let is_known = !self.mix.real_cryptography && source.has_signed(certificate);
        let key = || source.key(certificate.header.epoch);
        is_known.then(|| ((**certificate).clone(), key()))
    }

    /// Whoever relays carries what there is, and others what they like.
    fn relay(&mut self) {
        if self.unrelayed > self.tick {
            return;
        }
        let shards = self.numbers();
        self.attend(&shards, self.mix.attend);
        self.register();
        for from in &shards {
            for to in shards.iter().filter(|to| *to != from) {
                if self.dice.per_mille(self.mix.relay)
                    && !self.introduce(*from, *to)
                    && let Some(delivery) = carry(&mut self.chains, *from, *to)
                {
                    self.bring(*to, &delivery);
                }
                if self.dice.per_mille(self.mix.odd) {
                    let (chains, dice) = (&mut self.chains, &mut self.dice);
                    let odd = self.relayers.odd(chains, (*from, *to), dice);
                    if let Some((to, delivery)) = odd {
                        self.bring(to, &delivery);
                    }
                }
            }
        }
        if self.thieves.per_mille(self.mix.odd / 4) {
            self.steal_old();
        }
        if self.fault == Some(ShardsFault::TwoHistories) {
            self.carry_second_history();
        }
    }

    /// A captured committee certifies what it never ordered.
    fn carry_second_history(&mut self) {
        let shards = self.numbers();
        let (from, to) = (*self.dice.pick(&shards), *self.dice.pick(&shards));
        let (proposal, next) = (self.chains[&from].unadmitted(), self.checks.next(to, from));
        let Some((certificate, snapshot)) = self.chains[&from].second_history(proposal) else {
            return;
        };
        let sealed = snapshot.sealed().expect("there are other shards");
        if let Ok(bundle) = quorate_ledger::bundle_for(sealed, to, next) {
            let delivery = self.chains[&to].delivery(certificate, bundle.to_bytes());
            self.chain(to).slip_in(delivery.to_bytes());
        }
    }

    /// A shard orders what waits, executes it and certifies it, now or later; and everything is looked at.
    fn commit(&mut self, shard: ShardId) -> Result<(), ShardsCause> {
        if self.dice.per_mille(self.mix.junk) {
            let junk = self.junk();
            self.chain(shard).slip_in(junk);
        }
        let turns = self.turning.remove(&shard);
        let next = turns.then(|| self.next_members(shard)).flatten();
        // Of one block one thing is verified.
        if next.is_none() && self.taught.remove(&shard) {
            self.teach(shard);
        }
        let stolen = self.thieves.per_mille(self.mix.odd / 4);
        let stolen = stolen.then(|| self.name_as_thief(shard));
        let mut proposal = self.chain(shard).propose(next.clone());
        if self.fault == Some(ShardsFault::ConsentToAnybody) {
            proposal[0].extend(stolen);
        }
        let ordered = proposal.iter().flatten();
        let ordered: Vec<Option<Asked>> = ordered.map(|bytes| Asked::read(bytes)).collect();
        let known = ordered.iter().flatten().filter_map(Asked::transaction);
        let known = known
            .filter_map(|signed| self.known_certificate(signed))
            .collect();
        let chain = self.chains.get_mut(&shard).expect("it was drawn");
        let collected = chain.fees();
        let execution = chain.commit(&proposal, known, &mut self.dice);
        let execution = execution.map_err(ShardsCause::Safety)?;
        self.report.paid += u64::from(chain.fees() < collected);
        let leaves = self.fault == Some(ShardsFault::LeaveUncertified);
        if leaves && execution.next_committee.is_some() {
            self.chain(shard).abandon();
        }
        if self.dice.per_mille(self.mix.certify) {
            self.chain(shard).certify(0);
        } else {
            self.chain(shard).certify(5);
        }
        self.note(shard, &proposal, &execution);
        let height = execution.header.height;
        if let Some(committee) = &execution.next_committee
            && shard == ShardId::BEACON
            && next.is_none_or(|next| next != committee.members())
        {
            let taken = ShardsViolation::TakenOver { shard, height };
            return Err(ShardsCause::Safety(taken));
        }
        let looked = if shard == ShardId::BEACON {
            self.look_at_beacon(&proposal, &execution)
        } else {
            let named = self.beacon_book.ordered(&execution.header);
            let is_new = named.map_err(|broken| ShardsCause::Safety(broken.into()))?;
            self.report.heard += u64::from(is_new);
            let next = execution.next_committee.as_ref();
            if !self.beacon_book.obeys(&execution.header, is_new, next) {
                return Err(ShardsCause::Safety(ShardsViolation::Record {
                    shard,
                    height,
                }));
            }
            self.look(shard, ordered, &execution)
        };
        looked.map_err(ShardsCause::Safety)
    }

    /// Whoever has a quorum of old shares names a committee of its own, and a member that lies consents to it, with what this gives.
    fn name_as_thief(&mut self, shard: ShardId) -> Vec<u8> {
        let thieves = (0..4).map(|number| IdentityKey([200 + number; 32]));
        let chain = self.chain(shard);
        let members = chain.seat(thieves);
        let name = chain.next_committee(members.clone()).to_bytes();
        let consent = chain.consent(members);
        chain.slip_in(name);
        chain.slip_in(consent.clone());
        consent
    }

    /// Something that no honest proposer puts into a block.
    fn junk(&mut self) -> Vec<u8> {
        let mut bytes = self.dice.bytes().to_vec();
        match self.dice.below(3) {
            // It claims to name a committee.
            0 => bytes[..2].copy_from_slice(&[0xff; 2]),
            // It begins as a transaction does.
            1 => bytes[..2].copy_from_slice(&[1, 0]),
            _ => {}
        }
        bytes
    }

    /// Compares a shard's new state with what was ordered, and with what the others have.
    fn look(
        &mut self,
        shard: ShardId,
        ordered: Vec<Option<Asked>>,
        execution: &Execution,
    ) -> Result<(), ShardsViolation> {
        for receipt in &execution.receipts {
            self.require_readable(shard, receipt)?;
        }
        let ordered = ordered.into_iter().zip(&execution.receipts);
        let ordered = ordered.filter_map(|(asked, receipt)| Some((asked?, receipt)));
        let ordered: Vec<Ordered<'_>> = ordered.collect();
        for (asked, receipt) in &ordered {
            let is_applied = !matches!(receipt.outcome, Applied::Rejected { .. });
            if let Some(signed) = asked.transaction().filter(|_| is_applied) {
                self.require_certified(shard, &signed.transaction.body)?;
            }
        }
        self.books.follow(shard, execution.header.epoch, &ordered);
        let transactions = self.books.transactions();
        let sight = Sight::new(&execution.snapshot, self.clients.accounts(), transactions);
        let (events, books) = (&execution.events, &self.books);
        self.checks
            .look((shard, sight), events, books, &mut self.dice)
    }

    /// I35: what a receipt lists is no more than its readers take.
    fn require_readable(&self, shard: ShardId, receipt: &Receipt) -> Result<(), ShardsViolation> {
        let changes = match &receipt.outcome {
            Applied::Applied { deltas } => deltas.len(),
            _ => 0,
        };
        let fits = u32::try_from(changes).is_ok_and(|changes| changes <= self.mix.changes);
        if fits && Receipt::from_bytes(&receipt.to_bytes()).as_ref() == Ok(receipt) {
            return Ok(());
        }
        Err(ShardsViolation::Receipt { shard, changes })
    }

    /// I25: what counts was certified by its shard, at a height that it has.
    fn require_certified(&self, shard: ShardId, body: &Body) -> Result<(), ShardsViolation> {
        let Body::Deliver { certificate, .. } = body else {
            return Ok(());
        };
        let header = &certificate.header;
        let source = self.chains.get(&header.shard);
        if source.is_some_and(|source| source.has(header)) {
            return Ok(());
        }
        if source.is_some_and(|source| source.old_epoch() >= Some(header.epoch)) {
            return Err(ShardsViolation::OldKey {
                shard,
                source_shard: header.shard,
                epoch: header.epoch,
            });
        }
        Err(ShardsViolation::Stranger {
            shard,
            source_shard: header.shard,
            height: header.height,
        })
    }
}
