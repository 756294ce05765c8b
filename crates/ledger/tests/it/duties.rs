//! A committee changes by itself: the ceremony on the log, and what does not belong there.

mod fresh;

use std::collections::BTreeMap;
use std::sync::Arc;

use chacha20::ChaCha20Rng;
use chacha20::rand_core::SeedableRng;
use quorate_crypto::dealer::deal;
use quorate_crypto::pvss::EncryptionSecret;
use quorate_crypto::{IdentitySecret, ShareSecret, ThresholdPublic};
use quorate_ledger::duties::record::{Ceremony, piece};
use quorate_ledger::duties::{Case, Owed, Pieces, ceremony, owed};
use quorate_ledger::{Execution, Ledger, Snapshot};
use quorate_types::{
    Committee, Deal, Decode, DomainTag, Duty, Encode, Enrol, Epoch, Genesis, IdentityKey,
    IdentitySignature, PagedMap, Ready, RejectCode, RulesNumber, Seats, Signature, StateKey,
    ValidatorIndex,
};

use crate::support::{Person, TABLE, block, codes, commit, genesis};

/// Somebody who may sit.
struct Candidate {
    identity: IdentitySecret,
    encryption: Option<EncryptionSecret>,
    share: Option<ShareSecret>,
    next: Option<ShareSecret>,
    dealing: Vec<u8>,
    /// The newest rules that its program knows.
    rules: RulesNumber,
}

/// A chain whose members do what they owe.
struct World {
    genesis: Genesis,
    ledger: Ledger,
    /// By identity.
    people: BTreeMap<IdentityKey, Candidate>,
    sitting: Committee,
    rng: ChaCha20Rng,
    sequence: u64,
    stored: BTreeMap<StateKey, Vec<u8>>,
}

impl World {
    /// Four members, and somebody who would like to be one.
    fn new(seed: u64) -> Self {
        Self::of(seed, |_| {})
    }

    /// The same on a chain whose genesis is changed.
    fn of(seed: u64, change: impl FnOnce(&mut Genesis)) -> Self {
        let mut rng = ChaCha20Rng::seed_from_u64(seed);
        let dealt = deal(4, 3, &mut rng);
        let mut genesis = genesis(&[&Person::new(1)], 1_000);
        genesis.group_key = dealt.group;
        let mut shares = dealt.secrets.into_iter().map(Some).chain([None]);
        let mut people = BTreeMap::new();
        for number in 0..5u8 {
            let identity = IdentitySecret::from_bytes(&[100 + number; 32]);
            if let Some(member) = genesis.members.get_mut(usize::from(number)) {
                member.identity = identity.public();
                member.share_key = dealt.shares_public[usize::from(number)];
            }
            let candidate = Candidate {
                encryption: None,
                share: shares.next().unwrap(),
                next: None,
                dealing: Vec::new(),
                rules: RulesNumber::NEWEST,
                identity,
            };
            people.insert(candidate.identity.public(), candidate);
        }
        change(&mut genesis);
        Self {
            ledger: Ledger::genesis(&genesis).unwrap(),
            sitting: genesis.committee().unwrap(),
            genesis,
            people,
            rng,
            sequence: 0,
            stored: BTreeMap::new(),
        }
    }

    fn member(&self, index: u16) -> IdentityKey {
        self.sitting.members()[usize::from(index)].identity
    }

    /// Who sits nowhere.
    fn outsider(&self) -> IdentityKey {
        let mut people = self.people.keys();
        *people
            .find(|it| self.sitting.index_of(it).is_none())
            .unwrap()
    }

    fn seats(&self) -> Vec<IdentityKey> {
        let members = self.sitting.members().iter();
        members.map(|member| member.identity).collect()
    }

    fn state(&self) -> Snapshot {
        self.ledger.snapshot()
    }

    fn ceremony(&self) -> Option<Ceremony> {
        let (ceremony, _) = ceremony(&self.state())?;
        (ceremony.epoch > self.sitting.epoch()).then_some(ceremony)
    }

    /// A member's word about who sits next.
    fn names(&mut self, by: IdentityKey, seats: &[IdentityKey]) -> Seats {
        self.sequence += 1;
        let mut word = Seats {
            chain: self.sitting.chain(),
            epoch: Epoch(self.sitting.epoch().0 + 1),
            sequence: self.sequence,
            by,
            seats: seats.to_vec(),
            quorum: None,
            signature: IdentitySignature([0; 64]),
        };
        let identity = &self.people[&by].identity;
        word.signature = identity.sign(DomainTag::Seats, &word.signed_bytes());
        word
    }

    /// Everybody but the last member names them.
    fn all_name(&mut self, seats: &[IdentityKey]) {
        for index in 0..3 {
            let word = self.names(self.member(index), seats);
            assert_eq!(self.order(index, &[Duty::Seats(word)]), [None]);
        }
    }

    /// Enrols somebody with a fresh key.
    fn enrol(&mut self, who: IdentityKey) -> Enrol {
        self.sequence += 1;
        let candidate = self.people.get_mut(&who).unwrap();
        let (chain, epoch) = (self.sitting.chain(), Epoch(self.sitting.epoch().0 + 1));
        let secret = EncryptionSecret::generate(&mut self.rng);
        let mut enrol = Enrol {
            chain,
            epoch,
            sequence: self.sequence,
            identity: who,
            address: "host.example:7102".into(),
            encryption_key: secret.public(),
            proof: secret.prove(&Enrol::context(&chain, epoch, &who), &mut self.rng),
            signature: IdentitySignature([0; 64]),
        };
        let signed = enrol.signed_bytes();
        enrol.signature = candidate.identity.sign(DomainTag::Enrol, &signed);
        candidate.encryption = Some(secret);
        enrol
    }

    /// What a member owes, if it owes anything.
    fn owes(&mut self, index: u16) -> Vec<Duty> {
        let own = self.member(index);
        let state = self.state();
        let known = self.people[&own].encryption.as_ref();
        let keys: Vec<_> = known.map(EncryptionSecret::public).into_iter().collect();
        match owed(&state, &own, &keys) {
            None => Vec::new(),
            Some(Owed::Enrol { .. }) => vec![Duty::Enrol(self.enrol(own))],
            Some(Owed::Deal { case, part }) => {
                if part == 0 {
                    self.dealing(own, &case);
                }
                let parts = Deal::split(case.terms().id(), &self.people[&own].dealing);
                parts.skip(part.into()).map(Duty::Deal).collect()
            }
            Some(Owed::Ready {
                case,
                ceremony,
                member,
            }) => {
                let sum = case.sum(&state, &ceremony).unwrap();
                let person = self.people.get_mut(&own).unwrap();
                let secret = person.encryption.as_ref().unwrap();
                let share = sum.recover(case.terms(), secret, member, &TABLE);
                let share = person.next.insert(share.unwrap().share);
                vec![Duty::Ready(Ready {
                    ceremony: ceremony.id,
                    rules: person.rules,
                    share: sum.sign_ready(share, member).unwrap(),
                })]
            }
        }
    }

    fn dealing(&mut self, own: IdentityKey, case: &Case) {
        let person = self.people.get_mut(&own).unwrap();
        let terms = case.terms();
        let share = person.share.as_ref().filter(|_| terms.is_reshare());
        let dealt = terms.deal(&person.identity, share, &mut self.rng);
        person.dealing = dealt.unwrap().1;
    }

    /// Orders a block with these duties, and says what became of them.
    fn order(&mut self, author: u16, duties: &[Duty]) -> Vec<Option<RejectCode>> {
        let payload: Vec<Vec<u8>> = duties.iter().map(Encode::to_bytes).collect();
        codes(&self.execute(&[(author, payload)]))
    }

    fn execute(&mut self, blocks: &[(u16, Vec<Vec<u8>>)]) -> Execution {
        let height = self.ledger.head().height.0 + 1;
        let genesis = &self.genesis;
        let blocks = blocks.iter();
        let blocks = blocks.map(|(author, payload)| block(genesis, *author, 2 * height, payload));
        let execution = self
            .ledger
            .execute(&commit(height, blocks.collect()))
            .unwrap();
        self.stored.extend(execution.changes.iter().cloned());
        for gone in &execution.removed {
            self.stored.remove(gone).expect("it was there");
        }
        execution
    }

    /// Members do what they owe, until the term ends or nothing happens for long.
    fn run(&mut self, members: &[u16]) -> Option<Execution> {
        (0..300).find_map(|_| self.run_once(members))
    }

    /// The same in one commit. Gives the one that ends the term.
    fn run_once(&mut self, members: &[u16]) -> Option<Execution> {
        let mut blocks = Vec::new();
        for member in members {
            let duties = self.owes(*member);
            blocks.push((*member, duties.iter().map(Encode::to_bytes).collect()));
        }
        let execution = self.execute(&blocks);
        self.seat(execution.next_committee.clone()?);
        Some(execution)
    }

    /// A committee's term begins.
    fn seat(&mut self, next: Committee) {
        self.sitting = next;
        for person in self.people.values_mut() {
            person.share = person.next.take();
        }
    }

    /// Everybody enrols. After that one may be away.
    fn all_enrol(&mut self) {
        let mut blocks = Vec::new();
        for member in 0..4 {
            let enrol = Duty::Enrol(self.enrol(self.member(member)));
            blocks.push((member, vec![enrol.to_bytes()]));
        }
        assert_eq!(codes(&self.execute(&blocks)), [None; 4]);
    }

    /// Whoever was not ready takes its share from what the state has, as somebody who joins does.
    fn find_shares(&mut self) {
        let state = self.state();
        let numbers =
            (0..4).chain((0..4).flat_map(|dealer| {
                (0..9).map(move |part| piece::part(ValidatorIndex(dealer), part))
            }));
        let pieces: PagedMap<u32, Arc<[u8]>> = numbers
            .filter_map(|number| Some((number, state.piece(number)?)))
            .collect();
        let (ceremony, dealers) = ceremony(&pieces).unwrap();
        let case = Case::open(&ceremony, &dealers).unwrap();
        let sum = case.sum(&pieces, &ceremony).unwrap();
        for (index, identity) in (0..).map(ValidatorIndex).zip(self.seats()) {
            let person = self.people.get_mut(&identity).unwrap();
            if person.share.is_none() {
                let secret = person.encryption.as_ref().unwrap();
                let share = sum.recover(case.terms(), secret, index, &TABLE);
                person.share = Some(share.unwrap().share);
            }
        }
    }

    /// Any quorum of those who sit signs for the committee's key.
    fn assert_signs(&self) {
        let members = self.sitting.members();
        let keys: Vec<_> = members.iter().map(|member| member.share_key).collect();
        let public = ThresholdPublic::parse(self.sitting.group_key(), &keys, 3).unwrap();
        for left_out in 0..4 {
            let signers = (0..4u16).filter(|index| *index != left_out);
            let shares = signers.map(|index| {
                let share = self.people[&self.member(index)].share.as_ref().unwrap();
                (ValidatorIndex(index), share.sign_share(b"a header"))
            });
            let combined = public
                .combine(b"a header", &shares.collect::<Vec<_>>())
                .unwrap();
            assert_eq!(combined.bad, []);
            public.verify(b"a header", &combined.signature).unwrap();
        }
    }

    /// The same chain, from what is stored.
    fn restore(&mut self) {
        let (head, history) = (self.ledger.head().clone(), self.state().history().clone());
        let stored = self.stored.clone().into_iter();
        self.ledger = Ledger::restore(&self.genesis, head, history, stored).unwrap();
    }
}

#[test]
fn a_committee_refreshes_its_shares_and_then_exchanges_a_member() {
    let mut world = World::new(1);
    let seats = world.seats();
    world.all_name(&seats);
    let first = world.run(&[0, 1, 2, 3]).expect("nobody is missing");
    assert_eq!(first.header.next_committee, world.sitting.hash());
    assert_eq!(world.sitting.epoch(), Epoch(2));
    assert_eq!(world.seats(), seats);
    let old = |index: usize| world.genesis.members[index].share_key;
    for (index, member) in world.sitting.members().iter().enumerate() {
        assert_ne!(member.share_key, old(index), "shares are fresh");
    }
    // A quorum was ready in the last commit. Whoever was not yet finds its share in the state.
    world.find_shares();
    world.assert_signs();
    world.restore();

    // The last member's seat goes to somebody else. The one that leaves does nothing any more, and the newcomer nothing but enrol.
    let newcomer = world.outsider();
    let mut next = seats;
    next[3] = newcomer;
    let enrol = world.enrol(newcomer);
    let refused = world.order(0, &[Duty::Enrol(enrol.clone())]);
    assert_eq!(refused, [Some(RejectCode::NoValidator)], "nobody named it");
    world.all_name(&next);
    assert_eq!(world.order(1, &[Duty::Enrol(enrol)]), [None]);
    world.run(&[0, 1, 2]).expect("those who stay are enough");
    assert_eq!(world.seats(), next);
    assert_eq!(world.sitting.epoch(), Epoch(3));
    world.find_shares();
    world.assert_signs();
    let kept = world.stored.keys();
    let kept = kept.filter(|key| matches!(key, StateKey::Duty(_))).count();
    assert_eq!(
        kept,
        3 + 2 * 3,
        "who sits, the ceremony, who dealt, and three dealings"
    );
}

#[test]
fn who_is_away_gets_a_share_all_the_same() {
    let mut world = World::new(7);
    let seats = world.seats();
    world.all_name(&seats);
    world.run(&[0, 1, 2, 3]).expect("nobody is missing");
    world.find_shares();
    let began = world.sitting.start().height.0;

    // One stops right after that. The others enrol, and wait for it for some time.
    world.all_name(&seats);
    for member in 0..3 {
        let enrol = world.enrol(world.member(member));
        assert_eq!(world.order(member, &[Duty::Enrol(enrol)]), [None]);
    }
    while world.ceremony().is_none() {
        world.execute(&[(0, Vec::new())]);
    }
    let waited = world.ledger.head().height.0 - began;
    assert!((2_000..2_100).contains(&waited), "{waited}");
    world.run(&[0, 1, 2]).expect("three are enough");
    assert_eq!(world.seats(), seats);
    // The key that opened its last share opens this one.
    world.find_shares();
    world.assert_signs();
}

#[test]
fn who_is_away_gets_a_share_also_after_a_ceremony_was_given_up() {
    let mut world = World::new(8);
    let seats = world.seats();
    world.all_name(&seats);
    world.run(&[0, 1, 2, 3]).expect("nobody is missing");
    world.find_shares();

    // The last one is not heard of in this term: its key is that of the one before.
    world.all_name(&seats);
    while world.ceremony().is_none() {
        world.run_once(&[0, 1, 2]);
    }
    for _ in 0..150 {
        world.execute(&[(0, Vec::new())]);
    }
    world.all_name(&[]);
    assert!(world.ceremony().is_none());
    let given_up = world.ledger.head().height.0 - 2;

    world.all_name(&seats);
    while world.ceremony().is_none() && world.ledger.head().height.0 < given_up + 2_100 {
        world.run_once(&[0, 1, 2]);
    }
    assert!(world.ledger.head().height.0 >= given_up + 2_000);
    world.run(&[0, 1, 2]).expect("three are enough");
    world.find_shares();
    world.assert_signs();
}

/// No ceremony could be held, and nobody would be to blame.
#[test]
fn two_do_not_enrol_with_one_key() {
    let mut world = World::new(9);
    let seats = world.seats();
    let twin = |world: &mut World| {
        let (first, second) = (world.member(0), world.member(1));
        let known = world.people.get_mut(&second).unwrap().encryption.take();
        let mut enrol = world.enrol(second);
        world.people.get_mut(&second).unwrap().encryption = known;
        let secret = world.people[&first].encryption.as_ref().unwrap();
        let context = Enrol::context(&enrol.chain, enrol.epoch, &second);
        enrol.encryption_key = secret.public();
        enrol.proof = secret.prove(&context, &mut world.rng);
        let identity = &world.people[&second].identity;
        enrol.signature = identity.sign(DomainTag::Enrol, &enrol.signed_bytes());
        world.order(1, &[Duty::Enrol(enrol)])
    };
    let enrol = world.enrol(world.member(0));
    assert_eq!(world.order(0, &[Duty::Enrol(enrol)]), [None]);
    assert_eq!(twin(&mut world), [Some(RejectCode::BadEncoding)]);

    // Nor with the one that would serve again if the first stayed away.
    world.all_name(&seats);
    world.run(&[0, 1, 2, 3]).expect("nobody is missing");
    assert_eq!(twin(&mut world), [Some(RejectCode::BadEncoding)]);
}

#[test]
fn the_next_rules_are_the_lowest_that_all_who_are_ready_know() {
    let mut world = World::new(2);
    let later = RulesNumber(u16::MAX);
    for person in world.people.values_mut() {
        person.rules = later;
    }
    let seats = world.seats();
    world.all_enrol();
    world.all_name(&seats);
    world.run(&[0, 1, 2]).unwrap();
    assert_eq!(world.state().rules_number(), later);
    world.find_shares();

    // An old program among them changes nothing: rules never go back.
    let own = world.member(0);
    world.people.get_mut(&own).unwrap().rules = RulesNumber::FIRST;
    world.all_enrol();
    world.all_name(&seats);
    world.run(&[0, 1, 2]).unwrap();
    assert_eq!(world.state().rules_number(), later);
}

#[test]
fn seats_are_named_by_a_quorum_of_the_sitting_members() {
    let mut world = World::new(3);
    let seats = world.seats();
    let outsider = world.outsider();
    for index in 0..4 {
        let enrol = world.enrol(world.member(index));
        assert_eq!(world.order(index, &[Duty::Enrol(enrol)]), [None]);
    }
    let refused = |world: &mut World, by, seats: &[IdentityKey], code| {
        let word = world.names(by, seats);
        assert_eq!(world.order(0, &[Duty::Seats(word)]), [Some(code)]);
    };
    let one = world.member(0);
    refused(&mut world, outsider, &seats, RejectCode::NoValidator);
    refused(&mut world, one, &seats[1..], RejectCode::BadEncoding);
    let twice = [seats[0], seats[1], seats[2], seats[2]];
    refused(&mut world, one, &twice, RejectCode::BadEncoding);
    let strangers = [seats[0], seats[1], outsider, Person::new(9).key];
    refused(&mut world, one, &strangers, RejectCode::TooFewStay);
    for quorum in [2, 5] {
        let mut word = world.names(one, &seats);
        word.quorum = Some(quorum);
        let code = Some(RejectCode::OtherCommittee);
        assert_eq!(world.order(0, &[Duty::Seats(word)]), [code]);
    }

    let mut forged = world.names(one, &seats);
    forged.seats.swap(0, 1);
    let mut foreign = world.names(one, &seats);
    foreign.chain.0[0] ^= 1;
    let mut late = world.names(one, &seats);
    late.epoch = world.sitting.epoch();
    for (word, code) in [
        (forged, RejectCode::BadSignature),
        (foreign, RejectCode::WrongChain),
        (late, RejectCode::OtherEpoch),
    ] {
        assert_eq!(world.order(0, &[Duty::Seats(word)]), [Some(code)]);
    }

    // Two of four are a minority, and a member's earlier word does not come back.
    let first = world.names(one, &seats);
    assert_eq!(world.order(0, &[Duty::Seats(first.clone())]), [None]);
    let mut other = seats.clone();
    other.swap(0, 3);
    let second = world.names(one, &other);
    assert_eq!(world.order(0, &[Duty::Seats(second)]), [None]);
    let again = world.order(2, &[Duty::Seats(first)]);
    assert_eq!(again, [Some(RejectCode::BadSequence)]);
    for index in 1..3 {
        let word = world.names(world.member(index), &seats);
        assert_eq!(world.order(index, &[Duty::Seats(word)]), [None]);
    }
    assert_eq!(world.ceremony(), None, "two name these, and one others");
    let word = world.names(world.member(3), &seats);
    assert_eq!(world.order(3, &[Duty::Seats(word)]), [None]);
    let begun = world.ceremony().expect("three do");

    // It goes on only as long as a quorum wants it, and never comes back with the same keys.
    let word = world.names(world.member(3), &[]);
    assert_eq!(world.order(3, &[Duty::Seats(word)]), [None]);
    assert_eq!(world.ceremony(), None);
    let word = world.names(world.member(3), &seats);
    assert_eq!(world.order(3, &[Duty::Seats(word)]), [None]);
    assert_eq!(world.ceremony(), None, "the keys are spent");
    world.run(&[0, 1, 2, 3]).expect("everybody enrols again");
    let (last, _) = ceremony(&world.state()).unwrap();
    assert_ne!(last.id, begun.id);
}

#[test]
fn an_identity_that_nobody_holds_gets_no_share() {
    let mut world = World::new(4);
    // The neutral element: whatever it signs verifies.
    let mut nobody = IdentityKey([0; 32]);
    nobody.0[0] = 1;
    let mut seats = world.seats();
    seats[3] = nobody;
    world.all_name(&seats);
    let holder = world.member(0);
    let secret = EncryptionSecret::generate(&mut world.rng);
    let mut enrol = world.enrol(holder);
    let context = Enrol::context(&enrol.chain, enrol.epoch, &nobody);
    enrol.identity = nobody;
    enrol.encryption_key = secret.public();
    enrol.proof = secret.prove(&context, &mut world.rng);
    let mut signature = [0; 64];
    signature[0] = 1;
    enrol.signature = IdentitySignature(signature);
    let refused = world.order(0, &[Duty::Enrol(enrol)]);
    assert_eq!(refused, [Some(RejectCode::BadSignature)]);

    // Nor does somebody enrol with another's key.
    let stolen = world.enrol(holder);
    assert_eq!(world.order(0, &[Duty::Enrol(stolen.clone())]), [None]);
    let thief = world.member(1);
    let mut enrol = world.enrol(thief);
    (enrol.encryption_key, enrol.proof) = (stolen.encryption_key, stolen.proof);
    let signed = enrol.signed_bytes();
    enrol.signature = world.people[&thief]
        .identity
        .sign(DomainTag::Enrol, &signed);
    let refused = world.order(1, &[Duty::Enrol(enrol)]);
    assert_eq!(refused, [Some(RejectCode::BadSignature)]);
    // A second one of the same member has to wait.
    let again = world.enrol(holder);
    let refused = world.order(0, &[Duty::Enrol(again)]);
    assert_eq!(refused, [Some(RejectCode::DoneAlready)]);
}

#[test]
fn a_false_dealing_counts_for_nothing_and_parts_come_in_order() {
    let mut world = World::new(5);
    let seats = world.seats();
    world.all_name(&seats);
    while world.ceremony().is_none() {
        let duties: Vec<_> = (0..4).map(|index| world.owes(index)).collect();
        let blocks = (0..).zip(duties);
        let blocks: Vec<(u16, Vec<Vec<u8>>)> = blocks
            .map(|(author, duties)| (author, duties.iter().map(Encode::to_bytes).collect()))
            .collect();
        world.execute(&blocks);
    }
    let ceremony = world.ceremony().unwrap();
    let liar = (0..4).find(|index| !world.owes(*index).is_empty()).unwrap();
    let parts = world.owes(liar);
    let [Duty::Deal(first), Duty::Deal(last)] = &parts[..] else {
        panic!("a dealing for four has two parts");
    };
    let early = world.order(liar, &[Duty::Deal(last.clone())]);
    assert_eq!(early, [Some(RejectCode::BadSequence)]);
    let mut other = first.clone();
    other.ceremony.0[0] ^= 1;
    let mut short = first.clone();
    short.bytes.pop();
    let mut third = last.clone();
    third.part += 1;
    let mut changed = last.clone();
    *changed.bytes.last_mut().unwrap() ^= 1;
    let taken = world.order(
        liar,
        &[other, short, first.clone(), first.clone(), changed, third].map(Duty::Deal),
    );
    let (other, twice) = (Some(RejectCode::OtherEpoch), Some(RejectCode::BadSequence));
    let short = Some(RejectCode::BadEncoding);
    assert_eq!(taken, [other, short, None, twice, None, twice]);

    // Who says that it has a share before there are any, or with another one, is not heard.
    let ready = |share| {
        Duty::Ready(Ready {
            ceremony: ceremony.id,
            rules: RulesNumber::NEWEST,
            share,
        })
    };
    let early = world.order(liar, &[ready(Signature([0; 48]))]);
    assert_eq!(early, [Some(RejectCode::OtherEpoch)]);
    let honest: Vec<u16> = (0..4).filter(|index| *index != liar).collect();
    while world.ceremony().unwrap().made.is_none() {
        let blocks: Vec<_> = honest
            .iter()
            .map(|index| {
                let duties = world.owes(*index);
                (*index, duties.iter().map(Encode::to_bytes).collect())
            })
            .collect();
        world.execute(&blocks);
    }
    let made = world.ceremony().unwrap();
    let judged = made.dealt(ValidatorIndex(liar)).unwrap().judged.unwrap();
    assert!(!judged.counts, "it is known who lied");
    assert_eq!(made.counted().len(), 3);
    let without = world.people[&world.member(liar)].share.as_ref().unwrap();
    let without = without.sign_share(b"its old share");
    let refused = world.order(liar, &[ready(without)]);
    assert_eq!(refused, [Some(RejectCode::BadSignature)]);
    world.run(&honest).expect("three are enough");
    world.find_shares();
    world.assert_signs();
}

#[test]
fn a_restart_at_any_height_changes_nothing() {
    let mut world = World::new(6);
    let seats = world.seats();
    world.all_enrol();
    world.all_name(&seats);
    let ended = loop {
        let mut blocks = Vec::new();
        for member in 0..3 {
            let duties = world.owes(member);
            blocks.push((member, duties.iter().map(Encode::to_bytes).collect()));
        }
        let mut other = world.ledger.clone();
        world.restore();
        let execution = world.execute(&blocks);
        let height = execution.header.height.0;
        let same = blocks.iter();
        let same =
            same.map(|(author, payload)| block(&world.genesis, *author, 2 * height, payload));
        let same = other.execute(&commit(height, same.collect())).unwrap();
        assert_eq!(same.header, execution.header);
        if execution.next_committee.is_some() {
            break execution;
        }
    };
    let sitting = ended.snapshot.piece(piece::SITTING).unwrap();
    assert_eq!(Committee::from_bytes(&sitting).ok(), ended.next_committee);
}
