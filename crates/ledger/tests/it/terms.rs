//! The end of a committee's term: what names the next one, and what does not.

use std::collections::BTreeMap;

use chacha20::ChaCha20Rng;
use chacha20::rand_core::SeedableRng;
use quorate_crypto::ThresholdPublic;
use quorate_crypto::dealer::{Dealt, deal};
use quorate_ledger::{Execution, Ledger, MADE_UP, PreparedBlock};
use quorate_types::{
    AccountId, AccountLayout, Allocation, Body, ChainId, CommitteeHash, Consent, Decode, Encode,
    Epoch, Execution as Mode, Genesis, Height, NextCommittee, RejectCode, Round, RulesNumber,
    ShardId, Signature, Sitting, StateKey, TermStart, ThresholdKey, ValidatorIndex,
};

use crate::support::{
    FEE, GOLD, Person, block, codes, commit, genesis, next, transaction, transfer,
};

/// A chain whose committee has real keys.
struct Chain {
    genesis: Genesis,
    dealt: Dealt,
    alice: Person,
}

impl Chain {
    fn new(mode: Mode, rules: RulesNumber) -> Self {
        let alice = Person::new(1);
        let dealt = deal(4, 3, &mut ChaCha20Rng::seed_from_u64(7));
        let mut genesis = genesis(&[&alice], 1_000);
        (genesis.execution, genesis.rules) = (mode, rules);
        genesis.group_key = dealt.group;
        for (member, key) in genesis.members.iter_mut().zip(&dealt.shares_public) {
            member.share_key = *key;
        }
        Self {
            genesis,
            dealt,
            alice,
        }
    }

    /// The same members go on, the second one with another identity.
    fn next(&self) -> NextCommittee {
        let mut members = self.genesis.members.clone();
        members[1].identity = Person::new(77).key;
        NextCommittee {
            rules: RulesNumber::FIRST,
            chain: self.genesis.chain_id(),
            shard: self.genesis.shard,
            epoch: Epoch(self.genesis.epoch.0 + 1),
            quorum: 3,
            members,
            signature: Signature([0; 48]),
        }
    }

    /// As q members sign it.
    fn signed(&self, mut next: NextCommittee) -> Vec<u8> {
        let keys = ThresholdPublic::parse(&self.dealt.group, &self.dealt.shares_public, 3).unwrap();
        let message = next.signing_bytes();
        let share = |index: u16| {
            let secret = &self.dealt.secrets[usize::from(index)];
            (ValidatorIndex(index), secret.sign_share(&message))
        };
        let combined = keys.combine(&message, &[share(0), share(1), share(3)]);
        next.signature = combined.unwrap().signature;
        next.to_bytes()
    }

    fn run(&self, ledger: &mut Ledger, payload: &[Vec<u8>]) -> Execution {
        self.run_by(ledger, &[0], payload)
    }

    /// Executes a commit to which some members each have a block with the same payload.
    fn run_by(&self, ledger: &mut Ledger, authors: &[u16], payload: &[Vec<u8>]) -> Execution {
        let height = ledger.head().height.0 + 1;
        // Rounds run ahead of heights.
        let blocks = authors.iter();
        let blocks = blocks.map(|author| block(&self.genesis, *author, 2 * height, payload));
        ledger.execute(&commit(height, blocks.collect())).unwrap()
    }
}

/// What a sitting member puts into its block, to have a committee go on.
fn consent(name: &[u8], last: u64) -> Vec<u8> {
    let (next, last) = (NextCommittee::from_bytes(name).unwrap(), Height(last));
    Consent { next, last }.to_bytes()
}

/// What is stored of a chain after some commits.
fn restored(genesis: &Genesis, executed: &[&Execution]) -> Ledger {
    let mut newest = BTreeMap::new();
    for execution in executed {
        newest.extend(execution.changes.iter().cloned());
        for key in &execution.removed {
            newest.remove(key);
        }
    }
    let last = executed.last().unwrap();
    let history = last.snapshot.history().clone();
    Ledger::restore(genesis, last.header.clone(), history, newest.into_iter()).unwrap()
}

#[test]
fn under_the_first_rules_a_name_is_enough() {
    for mode in [Mode::Ledger, Mode::Opaque] {
        let chain = Chain::new(mode, RulesNumber::FIRST);
        let mut ledger = Ledger::genesis(&chain.genesis).unwrap();
        let pay = |sequence| {
            let (alice, genesis) = (&chain.alice, &chain.genesis);
            let paid = transfer(genesis, alice, alice.id, GOLD, 1, sequence);
            alice.sign(paid).to_bytes()
        };
        let before = chain.run(&mut ledger, &[pay(0)]);
        assert_eq!(before.header.next_committee, CommitteeHash([0; 32]));

        let named = chain.signed(chain.next());
        let last = chain.run(&mut ledger, &[pay(1), named.clone(), pay(2), named.clone()]);
        let next = last.next_committee.as_ref().unwrap();
        let start = TermStart {
            height: Height(2),
            round: Round(4),
        };
        let expected = chain.next().committee(chain.genesis.group_key, start);
        assert_eq!(*next, expected.unwrap());
        assert_eq!(last.header.next_committee, next.hash());
        assert_eq!(last.header.epoch, chain.genesis.epoch);
        if mode == Mode::Ledger {
            let twice = Some(RejectCode::OtherEpoch);
            assert_eq!(codes(&last), [None, None, None, twice]);
        }

        // A restart in between changes nothing.
        let restored = restored(&chain.genesis, &[&before, &last]);
        for mut ledger in [ledger, restored] {
            let first = chain.run(&mut ledger, std::slice::from_ref(&named));
            assert_eq!(first.header.epoch, next.epoch());
            assert_eq!(first.header.next_committee, CommitteeHash([0; 32]));
            assert!(
                first.next_committee.is_none(),
                "it is about the epoch that began"
            );
        }
    }
}

#[test]
fn what_names_no_committee_is_refused() {
    for rules in [RulesNumber::FIRST, RulesNumber::NEWEST] {
        refuses(&Chain::new(Mode::Ledger, rules));
    }
}

fn refuses(chain: &Chain) {
    let changed = |change: fn(&mut NextCommittee)| {
        let mut next = chain.next();
        change(&mut next);
        chain.signed(next)
    };
    let mut forged = chain.next();
    forged.signature = Signature([0; 48]);
    let mut altered = changed(|_| ());
    *altered.last_mut().unwrap() ^= 1;
    let cut = |bytes: Vec<u8>| bytes[..bytes.len() - 1].to_vec();
    let rows: Vec<(Vec<u8>, RejectCode)> = vec![
        (
            changed(|next| next.chain = ChainId([1; 32])),
            RejectCode::WrongChain,
        ),
        (
            changed(|next| next.shard = ShardId(4)),
            RejectCode::WrongShard,
        ),
        (changed(|next| next.epoch.0 -= 1), RejectCode::OtherEpoch),
        (changed(|next| next.epoch.0 += 1), RejectCode::OtherEpoch),
        (
            changed(|next| next.epoch.0 = u64::MAX),
            RejectCode::OtherEpoch,
        ),
        (changed(|next| next.quorum = 2), RejectCode::BadEncoding),
        (
            changed(|next| next.members.truncate(3)),
            RejectCode::BadEncoding,
        ),
        (
            changed(|next| next.members[0] = next.members[1].clone()),
            RejectCode::BadEncoding,
        ),
        // Shares that are none of the key: nobody could certify anything.
        (
            changed(|next| next.members.swap(0, 1)),
            RejectCode::BadEncoding,
        ),
        (
            changed(|next| next.members[2].share_key = ThresholdKey([0; 96])),
            RejectCode::BadEncoding,
        ),
        (forged.to_bytes(), RejectCode::BadSignature),
        (altered, RejectCode::BadSignature),
        (cut(changed(|_| ())), RejectCode::BadEncoding),
        (vec![0xff, 0xff], RejectCode::BadEncoding),
    ];
    let mut ledger = Ledger::genesis(&chain.genesis).unwrap();
    for (place, (bytes, code)) in rows.into_iter().enumerate() {
        // Where members are asked, the last consent that was missing finds out what is wrong.
        let asked = chain.genesis.rules != RulesNumber::FIRST;
        let name = NextCommittee::from_bytes(&bytes).ok().filter(|_| asked);
        let execution = match name {
            Some(next) => {
                let consent = Consent {
                    next,
                    last: Height(1_000),
                };
                chain.run_by(&mut ledger, &[0, 1], &[consent.to_bytes()])
            }
            None => chain.run(&mut ledger, &[bytes]),
        };
        assert_eq!(codes(&execution).last(), Some(&Some(code)), "row {place}");
        assert!(execution.next_committee.is_none(), "row {place}");
        assert_eq!(execution.header.epoch, chain.genesis.epoch);
    }
}

#[test]
fn old_shares_do_not_take_a_chain_over() {
    for mode in [Mode::Ledger, Mode::Opaque] {
        let chain = Chain::new(mode, RulesNumber::NEWEST);
        let mut ledger = Ledger::genesis(&chain.genesis).unwrap();
        // Whoever holds q old shares names whom they like; f sitting members help them.
        let mut thieves = chain.next();
        for (seed, member) in (90..).zip(&mut thieves.members) {
            member.identity = Person::new(seed).key;
        }
        let thieves = chain.signed(thieves);
        for _ in 0..3 {
            let payload = [thieves.clone(), consent(&thieves, u64::MAX)];
            let execution = chain.run_by(&mut ledger, &[3, 3], &payload);
            assert!(execution.next_committee.is_none());
            assert_eq!(execution.header.next_committee, CommitteeHash::ZERO);
        }

        // An honest member consents to another one, and so do others.
        let named = chain.signed(chain.next());
        let one = chain.run_by(&mut ledger, &[0], &[named.clone(), consent(&named, 100)]);
        assert!(one.next_committee.is_none());
        let genesis = Ledger::genesis(&chain.genesis).unwrap();
        assert_eq!(genesis.snapshot().sitting(), Sitting::new(4));
        let payload = [consent(&named, 100)];
        let two = chain.run_by(&mut ledger, &[1, 2], &payload);
        let next = two.next_committee.as_ref().unwrap();
        assert_eq!(next.members(), chain.next().members);
        assert_eq!(two.header.next_committee, next.hash());
        assert_eq!(two.snapshot.sitting(), Sitting::new(4));
        if mode == Mode::Ledger {
            assert_eq!(codes(&two), [None, Some(RejectCode::OtherEpoch)]);
        }
        let again = chain.run_by(&mut ledger, &[0, 1, 2], &payload);
        assert!(again.next_committee.is_none(), "it is about that epoch");
    }
}

#[test]
fn a_consent_counts_up_to_its_last_height_and_until_the_next_one() {
    let chain = Chain::new(Mode::Ledger, RulesNumber::NEWEST);
    let mut ledger = Ledger::genesis(&chain.genesis).unwrap();
    let one = chain.signed(chain.next());
    let mut other = chain.next();
    other.members[2].identity = Person::new(78).key;
    let other = chain.signed(other);
    let mut executed = Vec::new();
    let mut by = |author: u16, name: &[u8], last: u64| {
        // Whoever starts again from what is stored goes on alike.
        let mut again = match &executed[..] {
            [] => ledger.clone(),
            executed => restored(&chain.genesis, &executed.iter().collect::<Vec<_>>()),
        };
        let payload = [consent(name, last)];
        let execution = chain.run_by(&mut ledger, &[author], &payload);
        let repeated = chain.run_by(&mut again, &[author], &payload);
        assert_eq!(execution.header, repeated.header);
        executed.push(execution.clone());
        (codes(&execution)[0], execution.next_committee.is_some())
    };
    assert_eq!(by(0, &one, 1), (None, false));
    // At height 2 that of height 1 is over, and member 1 is alone.
    assert_eq!(by(1, &one, 100), (None, false));
    assert_eq!(by(0, &one, 2), (Some(RejectCode::Expired), false));
    // It changes its mind, so that member 0 is alone with the first, and with the other one it is not.
    assert_eq!(by(1, &other, 100), (None, false));
    assert_eq!(by(0, &one, 5), (None, false));
    assert_eq!(by(0, &other, 6), (None, true));
}

/// The same, naming the rules that the chain goes on under.
fn with_rules(chain: &Chain, rules: RulesNumber) -> Vec<u8> {
    chain.signed(NextCommittee {
        rules,
        ..chain.next()
    })
}

/// The same name for a later epoch.
fn with_epoch(chain: &Chain, name: &[u8], epoch: u64) -> Vec<u8> {
    let mut next = NextCommittee::from_bytes(name).unwrap();
    next.epoch = Epoch(epoch);
    chain.signed(next)
}

#[test]
fn a_turn_brings_later_rules_and_none_takes_them_back() {
    for mode in [Mode::Ledger, Mode::Opaque] {
        let chain = Chain::new(mode, RulesNumber::FIRST);
        let mut ledger = Ledger::genesis(&chain.genesis).unwrap();
        let first = chain.run(&mut ledger, &[with_rules(&chain, RulesNumber(2))]);
        assert!(first.next_committee.is_some());
        assert_eq!(first.snapshot.rules_number(), RulesNumber(2));
        // From here on members are asked, and the state says how many there are.
        assert_eq!(first.snapshot.sitting(), Sitting::new(4));
        let (value, proof) = first.snapshot.prove(&StateKey::Rules);
        let value = value.unwrap();
        assert_eq!(value, RulesNumber(2).to_bytes());
        let (root, key) = (&first.header.state_root, StateKey::Rules.hash());
        proof.verify_present(root, &key, &value).unwrap();

        // What is stored goes on alike; a name without rules leaves them as they are.
        let again = restored(&chain.genesis, &[&first]);
        for mut ledger in [ledger, again] {
            let mut next = chain.next();
            next.epoch.0 += 1;
            let named = chain.signed(next);
            let one = chain.run(&mut ledger, std::slice::from_ref(&named));
            assert!(one.next_committee.is_none(), "a name alone is not enough");
            let two = chain.run_by(&mut ledger, &[0, 1], &[consent(&named, 100)]);
            assert!(two.next_committee.is_some());
            assert_eq!(two.snapshot.rules_number(), RulesNumber(2));
        }
    }
}

#[test]
fn what_was_prepared_under_earlier_rules_is_prepared_again() {
    let chain = Chain::new(Mode::Ledger, RulesNumber::FIRST);
    let (alice, genesis) = (&chain.alice, &chain.genesis);
    let mut ledger = Ledger::genesis(genesis).unwrap();
    let before = ledger.snapshot();
    chain.run(&mut ledger, &[with_rules(&chain, RulesNumber(2))]);
    // To the first rules this is no transaction.
    let body = Body::OpenAccount {
        from: alice.id,
        owner: Person::new(2).key,
        sub: 0,
        asset: GOLD,
        amount: 5,
    };
    let commit = next(
        &ledger,
        genesis,
        &[alice.sign(transaction(genesis, body, 0))],
    );
    let prepared = vec![PreparedBlock::new(&commit.blocks[0], &before)];
    let execution = ledger.execute_prepared(&commit, prepared).unwrap();
    assert_eq!(codes(&execution), [None]);
}

#[test]
fn after_a_turn_to_rules_2_every_account_is_written_in_blocks() {
    let mut chain = Chain::new(Mode::Ledger, RulesNumber::FIRST);
    let owner = chain.alice.key;
    let place = |sub| StateKey::Account(AccountId::derive(&owner, sub)).hash();
    // One of whose places the turn comes soon, and one of whom it comes late.
    let renewed = |sub| AccountLayout::renewed_at(&place(sub), Height(1)).0;
    let soon = (1..).find(|sub| renewed(*sub) < 20).unwrap();
    let late = (1..).find(|sub| renewed(*sub) > 20).unwrap();
    for sub in [soon, late] {
        chain.genesis.allocations.push(Allocation {
            owner,
            sub,
            asset: GOLD,
            amount: 5,
        });
    }
    let (alice, genesis) = (&chain.alice, &chain.genesis);
    let pay = |sequence| {
        let paid = transfer(genesis, alice, alice.id, GOLD, 1, sequence);
        alice.sign(paid).to_bytes()
    };
    let layouts = |execution: &Execution| {
        [0, soon, late].map(|sub| {
            let id = AccountId::derive(&owner, sub);
            execution.snapshot.account(&id).unwrap().layout
        })
    };
    use AccountLayout::{Blocks, Lists};
    let mut ledger = Ledger::genesis(genesis).unwrap();
    let turn = chain.run(&mut ledger, &[with_rules(&chain, RulesNumber(2)), pay(0)]);
    assert_eq!(layouts(&turn), [Lists; 3], "still by the old rules");
    let mut executed = vec![turn];
    executed.push(chain.run(&mut ledger, &[pay(1)]));
    for height in 2..20 {
        let last = executed.last().unwrap();
        let expected = if height < renewed(soon) {
            Lists
        } else {
            Blocks
        };
        assert_eq!(layouts(last), [Blocks, expected, Lists], "height {height}");
        executed.push(chain.run(&mut ledger, &[]));
    }
    let all: Vec<&Execution> = executed.iter().collect();
    assert_eq!(restored(genesis, &all).head(), ledger.head());
    // A new account begins so.
    let first = Ledger::genesis(&Chain::new(Mode::Ledger, RulesNumber(2)).genesis).unwrap();
    assert_eq!(first.snapshot().account(&alice.id).unwrap().layout, Blocks);
}

#[test]
fn a_payment_costs_what_the_rules_of_its_height_say() {
    let chain = Chain::new(Mode::Ledger, RulesNumber(2));
    let mut ledger = Ledger::genesis(&chain.genesis).unwrap();
    let mut executed = Vec::new();
    let mut pay = |ledger: &mut Ledger, sequence, more: &[Vec<u8>]| {
        let (alice, genesis) = (&chain.alice, &chain.genesis);
        let paid = transfer(genesis, alice, alice.id, GOLD, 1, sequence);
        let payload = [&[alice.sign(paid).to_bytes()], more].concat();
        let before = ledger.snapshot().asset(genesis.fee_asset).unwrap().fees;
        let execution = chain.run_by(ledger, &[0, 1], &payload);
        let after = ledger.snapshot().asset(genesis.fee_asset).unwrap().fees;
        executed.push(execution);
        after - before
    };
    let usual = pay(&mut ledger, 0, &[]);
    let named = with_rules(&chain, MADE_UP);
    assert_eq!(pay(&mut ledger, 1, &[consent(&named, 100)]), usual);
    assert_eq!(ledger.snapshot().rules_number(), MADE_UP);
    assert_eq!(pay(&mut ledger, 2, &[]), usual + 1);
    // Whoever replays the log from the beginning comes to the same state.
    let mut again = Ledger::genesis(&chain.genesis).unwrap();
    pay(&mut again, 0, &[]);
    pay(&mut again, 1, &[consent(&named, 100)]);
    pay(&mut again, 2, &[]);
    assert_eq!(again.head(), ledger.head());
    assert_eq!(
        restored(&chain.genesis, &executed[..3].iter().collect::<Vec<_>>()).head(),
        ledger.head()
    );
}

/// The first two have accounts, the last one is always away.
#[test]
fn members_share_the_fees_of_their_term_by_their_work() {
    let mut chain = Chain::new(Mode::Ledger, RulesNumber(2));
    let owners = chain.genesis.members.clone();
    let accounts = [0, 1].map(|member: usize| Allocation {
        owner: owners[member].identity,
        sub: 0,
        asset: GOLD,
        amount: 1,
    });
    chain.genesis.allocations.extend(accounts);
    let mut ledger = Ledger::genesis(&chain.genesis).unwrap();
    let (alice, asset) = (&chain.alice, chain.genesis.fee_asset);
    let mut executed = Vec::new();
    // It is looked who has a block at every hundredth height.
    for height in 1..=210_u64 {
        let authors: &[u16] = match height {
            ..=100 => &[0, 1, 2],
            101..=200 => &[0],
            _ => &[3],
        };
        let paid = transfer(&chain.genesis, alice, alice.id, GOLD, 1, height - 1);
        let paid = alice.sign(paid).to_bytes();
        executed.push(chain.run_by(&mut ledger, authors, &[paid]));
    }
    let collected = ledger.snapshot().asset(asset).unwrap().fees;
    assert_eq!(collected, 210 * FEE);

    let named = with_rules(&chain, RulesNumber(2));
    let turn = chain.run_by(&mut ledger, &[0, 1], &[consent(&named, 300)]);
    assert!(turn.next_committee.is_some());
    executed.push(turn);
    let state = ledger.snapshot();
    let earned = |member: usize| {
        let account = AccountId::derive(&owners[member].identity, 0);
        state
            .account(&account)
            .map(|account| account.free_of(asset))
    };
    // At work twice, once, once and never.
    let each = collected / 4;
    assert_eq!([0, 1, 2].map(earned), [Some(2 * each), Some(each), None]);
    assert_eq!(state.asset(asset).unwrap().fees, collected - 3 * each);

    // Nobody has worked since.
    let again = with_epoch(&chain, &named, 3);
    let turn = chain.run_by(&mut ledger, &[0, 1], &[consent(&again, 300)]);
    assert!(turn.next_committee.is_some());
    executed.push(turn);
    let left = ledger.snapshot().asset(asset).unwrap().fees;
    assert_eq!(left, collected - 3 * each);
    let all: Vec<&Execution> = executed.iter().collect();
    assert_eq!(restored(&chain.genesis, &all).head(), ledger.head());
}

#[test]
fn under_the_first_rules_a_name_with_rules_counts_or_is_malformed() {
    let chain = Chain::new(Mode::Ledger, RulesNumber::FIRST);
    let mut ledger = Ledger::genesis(&chain.genesis).unwrap();
    let unsigned = NextCommittee {
        rules: RulesNumber(2),
        ..chain.next()
    };
    let other = NextCommittee {
        chain: ChainId([1; 32]),
        ..unsigned.clone()
    };
    for name in [unsigned.to_bytes(), chain.signed(other)] {
        let execution = chain.run(&mut ledger, &[name]);
        // So the programs of that time have it.
        assert_eq!(codes(&execution), [Some(RejectCode::BadEncoding)]);
        assert!(execution.next_committee.is_none());
    }
}
