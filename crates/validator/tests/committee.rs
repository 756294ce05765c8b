//! Four whole validators with real keys, wired in a loop without loss: certificates come out, restarts contradict nothing.
#![allow(clippy::unwrap_used, reason = "a test stops where it fails")]

#[path = "committee/idle.rs"]
mod idle;
#[path = "committee/late.rs"]
mod late;
#[path = "committee/lost.rs"]
mod lost;
#[path = "committee/paused.rs"]
mod paused;
#[path = "committee/randomness.rs"]
mod randomness;
#[path = "committee/shares.rs"]
mod shares;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use bytes::Bytes;
use chacha20::ChaCha20Rng;
use quorate_consensus::{Checkpoint, Options, VerifiedBlock};
use quorate_crypto::IdentitySecret;
use quorate_crypto::dealer::deal;
use quorate_types::{
    BlockRef, Certificate, ChainId, Commit, Committee, CommitteeHash, Epoch, EpochRecordHash,
    FinalityShare, Hash32, Header, HeaderHash, Height, Member, RandomRound, Round, Rounds,
    RuleParameters, RulesNumber, ShardId, Signature, TermStart, Timestamp, ValidatorIndex,
    blocks_root,
};
use quorate_validator::{
    BlsCryptography, CHECKPOINT_HEIGHTS, Cryptography, Effect, Greeting, Input, Job, KeyError,
    Logged, Pool, Record, Resume, Validator,
};
use rand::SeedableRng;

const N: u16 = 4;

fn committee() -> (Committee, Vec<BlsCryptography>) {
    committee_from(TermStart::default())
}

fn committee_from(start: TermStart) -> (Committee, Vec<BlsCryptography>) {
    let mut rng = ChaCha20Rng::seed_from_u64(7);
    let dealt = deal(N, 3, &mut rng);
    let identities: Vec<IdentitySecret> =
        (0..N).map(|_| IdentitySecret::generate(&mut rng)).collect();
    let members = identities
        .iter()
        .zip(&dealt.shares_public)
        .map(|(identity, share)| Member {
            identity: identity.public(),
            share_key: *share,
        })
        .collect();
    let chain = ChainId([9; 32]);
    let committee =
        Committee::new(chain, ShardId(0), Epoch(0), None, dealt.group, members).unwrap();
    let committee = committee.starting(start);
    let secrets = identities.into_iter().zip(dealt.secrets);
    let keys = secrets
        .map(|(identity, share)| {
            let keys = BlsCryptography::new(committee.clone(), identity, share);
            keys.unwrap().under(RulesNumber::NEWEST)
        })
        .collect();
    (committee, keys)
}

fn options() -> Options {
    let mut options = Options::new(RulesNumber::NEWEST, RuleParameters::default());
    options.pacing.idle_interval_micros = 0;
    options.pacing.rest_interval_micros = 0;
    options.pacing.busy_interval_micros = 0;
    options.pacing.quorum_wait_micros = 0;
    options
}

/// A ledger that only hashes what it is given.
fn execute(previous: &Header, commit: &Commit) -> Header {
    Header {
        height: commit.height,
        previous: previous.hash(),
        leader_round: commit.leader.round,
        leader_author: commit.leader.author,
        leader: commit.leader.id,
        timestamp_ms: commit.timestamp_ms,
        blocks_root: blocks_root(commit.references()),
        ..previous.clone()
    }
}

fn genesis_header(committee: &Committee) -> Header {
    Header {
        chain: committee.chain(),
        shard: committee.shard(),
        epoch: committee.epoch(),
        height: Height(0),
        previous: HeaderHash([0; 32]),
        leader_round: Round(0),
        leader_author: ValidatorIndex(0),
        leader: quorate_types::BlockId([0; 32]),
        timestamp_ms: 0,
        transactions_total: 0,
        blocks_root: Hash32::ZERO,
        receipts_root: Hash32::ZERO,
        outbox_root: Hash32::ZERO,
        state_root: Hash32::ZERO,
        history_root: Hash32::ZERO,
        next_committee: CommitteeHash([0; 32]),
        epoch_record: EpochRecordHash::ZERO,
    }
}

struct Seat {
    validator: Validator,
    head: Header,
    log: Vec<(u8, Bytes)>,
    certificates: BTreeMap<Height, Certificate>,
    sent_blocks: BTreeMap<Round, BlockRef>,
    votes: BTreeMap<Height, HeaderHash>,
    shares: Vec<FinalityShare>,
    headers: BTreeMap<Height, Header>,
    checkpoint: Option<Checkpoint>,
    /// The last height whose commit carries anything.
    carried: Height,
    /// What its blocks take, where they do not make it up.
    pool: Option<Pool>,
    /// What commits have output of its own blocks.
    ordered: Vec<Bytes>,
    /// Signatures of the rounds of randomness, from the first on.
    random: Vec<Signature>,
}

struct Net<'a> {
    keys: &'a [BlsCryptography],
    rounds: Option<Rounds>,
    members: Vec<Seat>,
    queue: VecDeque<(usize, Input)>,
    now: u64,
    /// Who gets nothing.
    away: Option<usize>,
    /// Who lies, and the keys that its blocks' coin shares are made with.
    liar: Option<(usize, BlsCryptography)>,
    /// If blocks carry nothing unless somebody has something, whoever does.
    idle: Option<BTreeSet<usize>>,
}

impl Net<'_> {
    /// A member's block, from memory or from its log.
    fn held(&self, member: ValidatorIndex, reference: &BlockRef) -> Option<VerifiedBlock> {
        let seat = &self.members[member.position()];
        let logged = || {
            let of_round = |record: &&(u8, Bytes)| {
                Logged::block_round(record.0, &record.1) == Some(reference.round)
            };
            let records = seat.log.iter().rev().filter(of_round);
            let mut blocks = records.filter_map(|(kind, bytes)| {
                match Logged::decode(*kind, bytes.clone()).unwrap() {
                    Logged::Block(block) => Some(*block),
                    _ => None,
                }
            });
            let block = blocks.find(|block| block.reference() == *reference)?;
            Some(self.keys[member.position()].recovered_block(block).unwrap())
        };
        seat.validator.block(reference).cloned().or_else(logged)
    }

    /// Carries out what a validator decides. What binds it waits for its record.
    fn perform(&mut self, at: usize, effects: Vec<Effect>) {
        let binds = |effect: &Effect| matches!(effect, Effect::SendBlock(_) | Effect::SendShare(_));
        assert!(!effects.iter().any(binds), "nothing is durable yet");
        self.carry_out(at, effects);
    }

    fn carry_out(&mut self, at: usize, effects: Vec<Effect>) {
        for effect in effects {
            match effect {
                Effect::Persist { record, then } => {
                    if let Record::Vote {
                        height,
                        header_hash,
                    } = &record
                    {
                        let earlier = self.members[at].votes.insert(*height, *header_hash);
                        assert!(
                            earlier.is_none_or(|earlier| earlier == *header_hash),
                            "two votes at {height}"
                        );
                    }
                    self.members[at].log.push((record.kind(), record.payload()));
                    self.carry_out(at, then);
                }
                Effect::SendBlock(block) => {
                    let earlier = self.members[at]
                        .sent_blocks
                        .insert(block.round(), block.reference());
                    assert!(
                        earlier.is_none_or(|earlier| earlier == block.reference()),
                        "two blocks"
                    );
                    for to in (0..self.keys.len()).filter(|to| *to != at) {
                        let decoded = quorate_types::Block::decode(block.bytes().clone()).unwrap();
                        let block = self.keys[to].verify_block(decoded).unwrap();
                        let from = ValidatorIndex(u16::try_from(at).unwrap());
                        self.queue.push_back((to, Input::Block { from, block }));
                    }
                }
                Effect::SendShare(share) => {
                    self.members[at].shares.push(share);
                    self.queue.push_back((at, Input::ShareSent(share)));
                    for to in (0..self.keys.len()).filter(|to| *to != at) {
                        let from = ValidatorIndex(u16::try_from(at).unwrap());
                        self.queue.push_back((to, Input::Share { from, share }));
                    }
                }
                Effect::Compute(Job::Propose { proposal, carries }) => {
                    let mut payload = vec![Bytes::from(format!("{at} at {}", proposal.round))];
                    let mut time_ms = self.now;
                    if let Some(waiting) = &mut self.idle {
                        time_ms /= 1_000;
                        if waiting.remove(&at) {
                            self.queue.push_back((at, Input::PayloadWaiting(false)));
                        } else {
                            payload.clear();
                        }
                    }
                    if let Some(pool) = &mut self.members[at].pool {
                        payload.clear();
                        if carries {
                            payload = pool.take().transactions;
                        }
                    }
                    let liar = self.liar.as_ref().filter(|(liar, _)| *liar == at);
                    let keys = liar.map_or(&self.keys[at], |(_, keys)| keys);
                    let block = keys.propose(&proposal, time_ms, &payload).unwrap();
                    self.queue.push_back((at, Input::Built(block)));
                }
                Effect::Compute(job) => {
                    let input = job.run(&self.keys[at]).expect("not a proposal");
                    self.queue.push_back((at, input));
                }
                Effect::Execute(commit) => {
                    let header = execute(&self.members[at].head, &commit);
                    if commit
                        .blocks
                        .iter()
                        .any(|block| block.transaction_count() > 0)
                    {
                        self.members[at].carried = header.height;
                    }
                    let blocks = commit.blocks.iter();
                    let own = blocks.filter(|block| block.author().position() == at);
                    let own = own.flat_map(|block| block.payload().map(Bytes::copy_from_slice));
                    self.members[at].ordered.extend(own);
                    self.members[at].head = header.clone();
                    self.members[at]
                        .headers
                        .insert(header.height, header.clone());
                    self.queue.push_back((at, Input::Executed(header)));
                }
                Effect::Certified(certificate) => {
                    let height = certificate.header.height;
                    self.members[at].certificates.insert(height, *certificate);
                }
                Effect::Fetch { peer, blocks } => {
                    for reference in blocks {
                        let held = self.held(peer, &reference);
                        self.queue
                            .extend(held.map(|block| (at, Input::Block { from: peer, block })));
                    }
                }
                Effect::FetchInventory { .. } => {}
                Effect::FetchCoinShares { peer, rounds } => {
                    let status = self.members[peer.position()].validator.status();
                    let told = rounds.into_iter();
                    let told = told.filter(|round| status.may_tell_coin_share(*round));
                    let keys = &self.keys[peer.position()];
                    let shares = told.map(|round| (round, keys.sign_coin(round)));
                    let shares = shares.collect();
                    self.queue
                        .push_back((at, Input::CoinShares { from: peer, shares }));
                }
                Effect::Checkpoint(checkpoint) => self.members[at].checkpoint = Some(checkpoint),
                Effect::SendRandomShares(shares) => {
                    for to in (0..self.keys.len()).filter(|to| *to != at) {
                        let from = ValidatorIndex(u16::try_from(at).unwrap());
                        let share = |share| (to, Input::RandomShare { from, share });
                        self.queue.extend(shares.iter().copied().map(share));
                    }
                }
                Effect::Random { round, signature } => {
                    assert_eq!(round.0, self.members[at].random.len() as u64 + 1, "a gap");
                    self.members[at].random.push(signature);
                }
                Effect::FetchRandom { peer, above } => {
                    let random = &self.members[peer.position()].random;
                    let above = usize::try_from(above.0).unwrap();
                    let more = random.get(above..).unwrap_or_default().to_vec();
                    let mine = &mut self.members[at].random;
                    mine.truncate(above);
                    mine.extend(more);
                    let known = RandomRound(mine.len() as u64);
                    self.queue.push_back((at, Input::RandomFetched(known)));
                }
                Effect::Reclaim {
                    round,
                    transactions,
                } => {
                    if let Some(pool) = &mut self.members[at].pool {
                        pool.restore(Timestamp(self.now), round, transactions.into_iter());
                    }
                }
                Effect::Amnesia { .. } => {}
                Effect::Evidence(evidence, _) => {
                    assert!(self.liar.is_some(), "nobody lies: {evidence:?}");
                }
                Effect::Deceived { of } => panic!("liars agree on {of}"),
                Effect::Diverged { height, .. } => panic!("diverged at {height}"),
            }
        }
    }

    fn run_until(&mut self, height: Height) {
        for _ in 0..60_000 {
            if self
                .members
                .iter()
                .all(|member| member.certificates.contains_key(&height))
            {
                return;
            }
            self.advance();
        }
        panic!("no certificate at {height}");
    }

    fn step(&mut self, to: usize, input: Input) {
        if self.away == Some(to) {
            return;
        }
        let now = Timestamp(self.now);
        let mut out = Vec::new();
        self.members[to].validator.step(now, input, &mut out);
        self.perform(to, out);
    }

    /// Does the next thing, which takes a tenth of a millisecond, or lets a whole one pass.
    fn advance(&mut self) {
        match self.queue.pop_front() {
            Some((to, input)) => {
                self.now += 100;
                self.step(to, input);
            }
            None => {
                let members = 0..self.members.len();
                self.queue.extend(members.map(|at| (at, Input::Tick)));
                self.now += 1000;
            }
        }
    }

    /// Everybody else tells a member what it holds from it.
    fn greet(&mut self, at: usize) {
        let sent = self.members[at].sent_blocks.last_key_value();
        let held = sent.map_or(Round(0), |(round, _)| *round);
        for peer in (0..self.members.len()).filter(|peer| *peer != at) {
            let round = self.members[peer].validator.status().round;
            let greeting = Greeting { held, round };
            let from = ValidatorIndex(u16::try_from(peer).unwrap());
            self.queue
                .push_back((at, Input::Greeting { from, greeting }));
        }
    }

    /// Everybody else sends a member its blocks again.
    fn stream_blocks_again(&mut self, at: usize) {
        for peer in (0..self.members.len()).filter(|peer| *peer != at) {
            let from = ValidatorIndex(u16::try_from(peer).unwrap());
            let sent = self.members[peer].sent_blocks.values();
            let blocks: Vec<_> = sent.filter_map(|it| self.held(from, it)).collect();
            let inputs = blocks.into_iter().map(|block| Input::Block { from, block });
            self.queue.extend(inputs.map(|input| (at, input)));
        }
    }

    /// Member 0 sends all its certificates again, and everybody else all shares: what a node that reconnects gets.
    fn stream_finality_again(&mut self, at: usize) {
        for certificate in self.members[0].certificates.values().cloned() {
            let from = ValidatorIndex(0);
            self.queue
                .push_back((at, Input::Certificate { from, certificate }));
        }
        for peer in (0..self.members.len()).filter(|peer| *peer != at) {
            let from = ValidatorIndex(u16::try_from(peer).unwrap());
            for share in self.members[peer].shares.iter().copied() {
                self.queue.push_back((at, Input::Share { from, share }));
            }
        }
    }

    /// Starts member `at` again from its log.
    fn restart(&mut self, at: usize, committee: &Committee) {
        self.restart_with(at, committee, false);
        self.greet(at);
    }

    fn restart_with(&mut self, at: usize, committee: &Committee, lost: bool) {
        self.restart_told(at, committee, lost, |_| ());
    }

    /// The same, with what its operator says once the log is read.
    fn restart_told(
        &mut self,
        at: usize,
        committee: &Committee,
        lost: bool,
        tell: impl FnOnce(&mut Validator),
    ) {
        let resume = Resume {
            lost,
            ..Resume::default()
        };
        self.members[at].head = genesis_header(committee);
        self.resume(at, committee, resume, tell);
    }

    /// Starts member `at` again from a checkpoint and what the log has behind it; the rest of the log is cut off.
    fn restart_from(&mut self, at: usize, committee: &Committee, checkpoint: Checkpoint) {
        let seat = &mut self.members[at];
        let kept = seat.log.iter().position(|(kind, bytes)| {
            let logged = Logged::decode(*kind, bytes.clone()).unwrap();
            matches!(logged, Logged::Block(block) if block.round() >= checkpoint.gc_round)
        });
        seat.log.drain(..kept.unwrap());
        seat.head = seat.headers[&checkpoint.height].clone();
        let certified = seat.certificates.last_key_value();
        let certified = certified.map_or(Height(0), |(height, _)| *height);
        let certified = certified.min(checkpoint.height);
        let uncertified = seat.headers.range(certified.next()..);
        let uncertified = uncertified.take_while(|(height, _)| **height <= checkpoint.height);
        let resume = Resume {
            certified,
            uncertified: uncertified.map(|(_, header)| header.clone()).collect(),
            checkpoint: Some(checkpoint),
            lost: false,
        };
        self.resume(at, committee, resume, |_| ());
    }

    fn resume(
        &mut self,
        at: usize,
        committee: &Committee,
        resume: Resume,
        tell: impl FnOnce(&mut Validator),
    ) {
        let me = ValidatorIndex(u16::try_from(at).unwrap());
        let log = std::mem::take(&mut self.members[at].log);
        self.queue.retain(|(to, _)| *to != at);
        let from = resume.checkpoint.as_ref();
        let from = from.map_or(Round(0), |checkpoint| checkpoint.gc_round);
        let mut validator = Validator::new(committee, me, options(), resume);
        if let Some(rounds) = self.rounds {
            let known = RandomRound(self.members[at].random.len() as u64);
            validator = validator.with_randomness(committee, rounds, known);
        }
        self.members[at].validator = validator;
        let mut out = Vec::new();
        for (kind, bytes) in &log {
            let logged = Logged::decode(*kind, bytes.clone()).unwrap();
            if logged.round().is_some_and(|round| round < from) {
                continue;
            }
            let record = logged.into_record(|block| self.keys[at].recovered_block(block));
            let record = record.unwrap();
            self.members[at]
                .validator
                .recover(Timestamp(self.now), record, &mut out);
        }
        tell(&mut self.members[at].validator);
        self.members[at]
            .validator
            .start(Timestamp(self.now), &mut out);
        self.members[at].log = log;
        self.perform(at, out);
    }
}

fn net<'a>(committee: &Committee, keys: &'a [BlsCryptography]) -> Net<'a> {
    net_with(committee, keys, None)
}

fn net_with<'a>(
    committee: &Committee,
    keys: &'a [BlsCryptography],
    rounds: Option<Rounds>,
) -> Net<'a> {
    net_paced(committee, keys, rounds, options())
}

fn net_paced<'a>(
    committee: &Committee,
    keys: &'a [BlsCryptography],
    rounds: Option<Rounds>,
    options: Options,
) -> Net<'a> {
    let mut net = Net {
        keys,
        rounds,
        members: Vec::new(),
        queue: VecDeque::new(),
        now: 0,
        away: None,
        liar: None,
        idle: None,
    };
    for me in committee.indices() {
        let mut validator = Validator::new(committee, me, options, Resume::default());
        if let Some(rounds) = rounds {
            validator = validator.with_randomness(committee, rounds, RandomRound(0));
        }
        net.members.push(Seat {
            validator,
            head: genesis_header(committee),
            log: Vec::new(),
            certificates: BTreeMap::new(),
            sent_blocks: BTreeMap::new(),
            votes: BTreeMap::new(),
            shares: Vec::new(),
            headers: BTreeMap::new(),
            checkpoint: None,
            carried: Height(0),
            pool: None,
            ordered: Vec::new(),
            random: Vec::new(),
        });
    }
    for at in 0..net.members.len() {
        let mut out = Vec::new();
        net.members[at].validator.start(Timestamp(0), &mut out);
        net.perform(at, out);
        net.greet(at);
    }
    net
}

#[test]
fn own_blocks_that_were_output_before_a_restart_do_not_wait() {
    let (committee, keys) = committee();
    let mut net = net(&committee, &keys);
    net.run_until(Height(30));
    let checkpoint = net.members[1].validator.consensus().checkpoint();
    net.restart_from(1, &committee, checkpoint);
    net.greet(1);
    net.stream_finality_again(1);
    let recovered = net.members[1].validator.own_waiting();
    assert!(
        recovered < 12,
        "though the log gives them all back: {recovered}"
    );
    let last = net.members[1].validator.status().round;
    let mut height = Height(30);
    while net.members[1].validator.status().gc_round <= last {
        height = Height(height.0 + 20);
        net.run_until(height);
    }
    let waiting = net.members[1].validator.own_waiting();
    assert!(waiting < 12, "only what is not output yet: {waiting}");
}

/// Without q - 1 others nobody gets anywhere; with them nothing more is waited for.
#[test]
fn the_first_proposal_waits_for_greetings() {
    let (committee, keys) = committee();
    let mut validator = Validator::new(&committee, ValidatorIndex(0), options(), Resume::default());
    let mut out = Vec::new();
    validator.start(Timestamp(0), &mut out);
    let greeting = Greeting {
        held: Round(0),
        round: Round(0),
    };
    // The own greeting is none.
    for from in [0, 1, 1] {
        let from = ValidatorIndex(from);
        validator.step(Timestamp(1), Input::Greeting { from, greeting }, &mut out);
        assert!(out.is_empty(), "{out:?}");
    }
    let from = ValidatorIndex(3);
    validator.step(Timestamp(1), Input::Greeting { from, greeting }, &mut out);
    std::assert_matches!(out[..], [Effect::Compute(Job::Propose { .. })], "{out:?}");
    drop(keys);
}

#[test]
fn a_committee_certifies_and_all_certificates_agree_and_verify() {
    let (committee, keys) = committee();
    let mut net = net(&committee, &keys);
    net.run_until(Height(12));
    let first = net.members[0].certificates.clone();
    for member in &net.members {
        for (height, certificate) in &member.certificates {
            let other = first.get(height);
            assert!(
                other.is_none_or(|other| other == certificate),
                "height {height}"
            );
        }
    }
    for certificate in first.values() {
        let message = certificate.header.hash().signing_bytes();
        let key = quorate_crypto::GroupKey::parse(committee.group_key()).unwrap();
        key.verify(&message, &certificate.signature).unwrap();
    }
}

#[test]
fn a_restart_from_the_log_repeats_what_was_sent_and_goes_on() {
    let (committee, keys) = committee();
    let mut net = net(&committee, &keys);
    net.run_until(Height(5));
    let before = net.members[2].certificates.clone();
    net.members[2].certificates.clear();
    net.restart(2, &committee);
    net.stream_finality_again(2);
    let further = net
        .members
        .iter()
        .map(|member| member.head.height.0)
        .max()
        .unwrap()
        + 5;
    net.run_until(Height(further));
    for (height, certificate) in before {
        assert_eq!(net.members[2].certificates.get(&height), Some(&certificate));
    }
}

#[test]
fn a_vote_that_the_ledger_does_not_repeat_stops_the_validator() {
    let (committee, keys) = committee();
    let mut net = net(&committee, &keys);
    net.run_until(Height(2));
    let me = ValidatorIndex(1);
    let mut validator = Validator::new(&committee, me, options(), Resume::default());
    let mut out = Vec::new();
    let vote = Record::Vote {
        height: Height(1),
        header_hash: HeaderHash([1; 32]),
    };
    validator.recover(Timestamp(0), vote, &mut out);
    let header = net.members[0].certificates[&Height(1)].header.clone();
    validator.step(Timestamp(0), Input::Executed(header), &mut out);
    std::assert_matches!(
        out[..],
        [Effect::Diverged {
            height: Height(1),
            ..
        }]
    );
}

#[test]
fn keys_of_nobody_and_of_somebody_else_are_refused() {
    let (committee, _) = committee();
    let mut rng = ChaCha20Rng::seed_from_u64(7);
    let dealt = deal(N, 3, &mut rng);
    let identities: Vec<IdentitySecret> =
        (0..N).map(|_| IdentitySecret::generate(&mut rng)).collect();
    let mut shares = dealt.secrets.into_iter();
    let stranger = IdentitySecret::generate(&mut rng);
    let refused = BlsCryptography::new(committee.clone(), stranger, shares.next().unwrap()).err();
    std::assert_matches!(refused, Some(KeyError::NotMember));
    let first = identities.into_iter().next().unwrap();
    let refused = BlsCryptography::new(committee, first, shares.next().unwrap()).err();
    std::assert_matches!(
        refused,
        Some(KeyError::ForeignShare {
            index: ValidatorIndex(0)
        })
    );
}
