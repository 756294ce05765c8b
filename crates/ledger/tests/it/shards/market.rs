//! A market among payment shards: money goes there and back, is held for what others decide, and is all there after every commit.

use chacha20::ChaCha20Rng;
use chacha20::rand_core::SeedableRng;
use quorate_crossing::{
    AtomicStatus, AtomicTransaction, CreditLeg, DebitLeg, Outcome as Decision, Participant, audit,
};
use quorate_crypto::dealer::deal;
use quorate_ledger::{
    AdmissionError, AdmissionLimits, AuthenticatedOperation, Ledger, MarketAdmission,
};
use quorate_settlement::simulation::{Keys, QUOTE};
use quorate_settlement::{Account, Holds};
use quorate_types::{
    BalanceDelta, Body, Bucket, Decode, Encode, EntryKey, Epoch, Execution, Genesis, Hash32,
    Network, NetworkError, Outcome, RejectCode, Round, RulesNumber, ShardId, SignedTransaction,
    ValidatorIndex,
};

use super::atomic::{sign, submit};
use super::{ONE, Shard, TWO};
use crate::support::{Person, codes, creation, genesis, run, transaction, transfer};

mod delivery;
mod margin;
mod traffic;

const MARKET: ShardId = ShardId(3);
/// What everybody has on each shard.
const FUNDS: u128 = 1_000;

/// Two shards of payments and a market, on which three people have accounts; more may come.
struct World {
    shards: [Shard; 3],
    keys: Keys,
    people: [Person; 4],
}

/// The genesis of a shard that is alone so far.
fn alone(keys: &mut Keys, shard: ShardId) -> Genesis {
    let mut genesis = genesis(&[], 0);
    keys.settle(&mut genesis, FUNDS);
    // The fourth one has nothing yet.
    genesis.allocations.truncate(3);
    genesis.shard = shard;
    genesis.fee_asset = QUOTE;
    if shard != MARKET {
        genesis.execution = Execution::Ledger;
        genesis.market = None;
    }
    genesis
}

impl World {
    fn new() -> Self {
        let mut keys = Keys::new(4);
        let alone = [ONE, TWO, MARKET].map(|shard| {
            let dealt = deal(4, 3, &mut ChaCha20Rng::seed_from_u64(shard.0.into()));
            let mut genesis = alone(&mut keys, shard);
            genesis.group_key = dealt.group;
            (genesis, dealt)
        });
        let network = Network::bind(&alone.each_ref().map(|(genesis, _)| genesis.clone()));
        let network = network.unwrap();
        let shards = alone.map(|(mut genesis, dealt)| {
            genesis.network = Some(network.clone());
            Shard {
                ledger: Ledger::genesis(&genesis).unwrap(),
                genesis,
                dealt,
                stored: std::collections::BTreeMap::new(),
                last: None,
                trusted: None,
            }
        });
        keys.join(&shards[2].genesis);
        Self {
            shards,
            keys,
            people: [1, 2, 3, 4].map(Person::new),
        }
    }

    fn shard(&mut self, shard: ShardId) -> &mut Shard {
        &mut self.shards[usize::try_from(shard.0).unwrap() - 1]
    }

    /// A payment of so much from a person to another one's account.
    fn send(
        &self,
        (from, payer): (ShardId, usize),
        (to, payee): (ShardId, usize),
        amount: u128,
        number: u64,
    ) -> SignedTransaction {
        self.pay((from, payer), (to, payee), (amount, false), number)
    }

    /// The same, posted there or not.
    fn pay(
        &self,
        (from, payer): (ShardId, usize),
        (to, payee): (ShardId, usize),
        (amount, post): (u128, bool),
        number: u64,
    ) -> SignedTransaction {
        let payer = &self.people[payer];
        let body = Body::Send {
            from: payer.id,
            destination: to,
            to: self.people[payee].id,
            asset: QUOTE,
            amount,
            reference: Hash32::ZERO,
            post,
        };
        let genesis = &self.shards[usize::try_from(from.0).unwrap() - 1].genesis;
        payer.sign(transaction(genesis, body, number))
    }

    /// Carries everything everywhere until nothing is left, and looks whether all money is there.
    fn settle(&mut self) {
        for shard in &mut self.shards {
            // Nobody certifies the genesis.
            shard.run(&[]);
        }
        for _ in 0..6 {
            let mut is_quiet = true;
            for from in 0..3 {
                for to in (0..3).filter(|to| *to != from) {
                    let own = self.shards[from].genesis.shard;
                    let state = self.shards[to].ledger.snapshot();
                    let next = state.sealed().unwrap().consumed(own);
                    let delivery = self.shards[from].delivery_to(&self.shards[to], next);
                    let code = self.shards[to].run(&[delivery])[0];
                    let is_stale = code == Some(RejectCode::BundleStale);
                    assert!(code.is_none() || is_stale, "{code:?}");
                    is_quiet &= is_stale;
                }
            }
            if is_quiet {
                break;
            }
        }
        let sums = self.audit();
        assert_eq!(sums.in_flight, 0);
    }

    fn audit(&self) -> quorate_crossing::GlobalAsset {
        let lines = self.shards.each_ref().map(Shard::supply);
        audit(&lines).unwrap().assets[&QUOTE]
    }

    /// An entry of the market, proved.
    fn entry<T: Decode>(&self, key: EntryKey) -> Option<T> {
        let snapshot = self.shards[2].ledger.snapshot();
        let entry = snapshot.market_entry(&key);
        entry.map(|bytes| T::from_bytes(bytes).unwrap())
    }

    fn free(&self, shard: ShardId, person: usize) -> u128 {
        let id = self.people[person].id;
        if shard == MARKET {
            let account: Account = self.entry(EntryKey::Account(id)).unwrap();
            return account.free_of(QUOTE);
        }
        let at = usize::try_from(shard.0).unwrap() - 1;
        let snapshot = self.shards[at].ledger.snapshot();
        snapshot.account(&id).unwrap().free_of(QUOTE)
    }

    fn held(&self, person: usize) -> u128 {
        let holds: Option<Holds> = self.entry(EntryKey::Holds(self.people[person].id));
        holds.map_or(0, |holds| holds.held_of(QUOTE))
    }
}

#[test]
fn money_goes_to_a_market_and_back() {
    let mut world = World::new();
    let there = world.send((ONE, 0), (MARKET, 1), 10, 0);
    assert_eq!(world.shard(ONE).run(&[there]), [None]);
    let delivery = world.shards[0].delivery_to(&world.shards[2], 0);
    assert_eq!(world.shards[2].run(std::slice::from_ref(&delivery)), [None]);
    let receipt = &world.shards[2].last.as_ref().unwrap().receipts[0];
    let credit = BalanceDelta {
        account: world.people[1].id,
        asset: QUOTE,
        bucket: Bucket::Free,
        change: 10,
    };
    let outcome = Outcome::Market {
        deltas: vec![credit],
        events: Vec::new(),
    };
    assert_eq!(
        (receipt.transaction, &receipt.outcome),
        (delivery.id(), &outcome)
    );
    assert_eq!((world.free(ONE, 0), world.free(MARKET, 1)), (990, 1_010));

    // It stands behind positions, or goes on to another shard: numbers are those of the market's own operations.
    let post = world.keys.sign(&[(1, 0)], post(1_000)).to_bytes();
    let back = world.send((MARKET, 1), (TWO, 2), 10, 1).to_bytes();
    let more = world.send((MARKET, 1), (TWO, 2), 1, 2).to_bytes();
    let codes = world.shards[2].run_payload(&[post, back, more]);
    assert_eq!(codes, [None, None, Some(RejectCode::InsufficientFree)]);
    world.settle();
    assert_eq!((world.free(MARKET, 1), world.free(TWO, 2)), (0, 1_010));
}

fn post(amount: u128) -> quorate_settlement::Body {
    let asset = QUOTE;
    quorate_settlement::Body::Post { asset, amount }
}

#[test]
fn what_a_market_takes_from_outside_is_in_the_books_of_all() {
    let mut world = World::new();
    let began = 9 * FUNDS;
    assert_eq!(world.audit().supply, began);
    // More than there was on all shards.
    let deposit = world.keys.deposit(0, 0, 50_000).to_bytes();
    let send = world.send((MARKET, 0), (ONE, 1), 40_000, 0).to_bytes();
    let leave = quorate_settlement::Body::Withdraw {
        asset: QUOTE,
        amount: 7,
        destination: Hash32::ZERO,
    };
    let leave = world.keys.sign(&[(0, 1)], leave).to_bytes();
    let codes = world.shards[2].run_payload(&[deposit, send, leave]);
    assert_eq!(codes, [None; 3]);
    world.settle();
    assert_eq!(world.free(ONE, 1), 41_000);
    assert_eq!(world.audit().supply, began + 50_000 - 7);
    let line = &world.shards[2].supply().assets[&QUOTE];
    assert_eq!((line.minted, line.burned), (50_000, 7));
}

#[test]
fn money_for_nobody_comes_back_from_a_market_and_to_it() {
    let mut world = World::new();
    for (from, to) in [(ONE, MARKET), (MARKET, TWO)] {
        let payment = world.send((from, 0), (to, 3), 10, 0);
        assert_eq!(world.shard(from).run(&[payment]), [None]);
        assert_eq!(world.free(from, 0), 990);
        world.settle();
        assert_eq!(world.free(from, 0), 1_000);
    }
}

/// One pays on the market, two on shard 2, which decides.
fn swap(world: &World, nonce: u64, (gold, back): (u128, u128)) -> quorate_crossing::SignedAtomic {
    let part = |shard, person: usize, pays: u128, to: usize, gets: u128| Participant {
        shard,
        debits: vec![DebitLeg {
            owner: world.people[person].key,
            sub: 0,
            asset: QUOTE,
            amount: pays,
        }],
        credits: vec![CreditLeg {
            account: world.people[to].id,
            asset: QUOTE,
            amount: gets,
        }],
    };
    let transaction = AtomicTransaction {
        chain: world.shards[0].genesis.network.as_ref().unwrap().id(),
        decider: TWO,
        nonce,
        expiry: Epoch(1),
        cancel_keys: Vec::new(),
        participants: vec![part(TWO, 1, back, 1, gold), part(MARKET, 0, gold, 3, back)],
        operation: None,
    };
    sign(transaction, &[1, 2])
}

#[test]
fn a_market_holds_what_others_decide_on() {
    let mut world = World::new();
    for (nonce, back, committed) in [(1, 5, true), (2, 5_000, false)] {
        let swap = swap(&world, nonce, (30, back));
        let asked = submit(&world.shards[1], &world.people[1], &swap, nonce - 1);
        assert_eq!(world.shard(TWO).run(&[asked]), [None]);
        let before = world.free(MARKET, 0);
        let asks = world.shards[1].delivery_to(&world.shards[2], 2 * (nonce - 1));
        assert_eq!(world.shards[2].run(&[asks]), [None]);
        assert_eq!((world.free(MARKET, 0), world.held(0)), (before - 30, 30));
        // Neither the owner nor a trade gets at it.
        let all = world.send((MARKET, 0), (ONE, 0), before - 29, nonce - 1);
        let codes = world.shards[2].run(&[all]);
        assert_eq!(codes, [Some(RejectCode::InsufficientFree)]);
        world.settle();
        let outcome = if committed {
            Decision::Commit
        } else {
            Decision::Abort
        };
        let status = world.shards[2].status(TWO, swap.id());
        assert_eq!(status, Some(AtomicStatus::Decided { outcome }));
        let paid = if committed { 30 } else { 0 };
        assert_eq!((world.free(MARKET, 0), world.held(0)), (before - paid, 0));
    }
    // What was paid to somebody without an account waits for it.
    let body = quorate_settlement::Body::CreateAccount {
        owner: world.people[3].key,
        sub: 0,
    };
    let opened = world.keys.sign(&[(3, 0)], body).to_bytes();
    assert_eq!(world.shards[2].run_payload(&[opened]), [None]);
    assert_eq!(world.free(MARKET, 3), 5);
    assert_eq!(world.shards[2].supply().assets[&QUOTE].suspended, 0);
}

#[test]
fn a_payment_that_was_made_is_not_told_to_wait_for_room() {
    let mut world = World::new();
    let send = |payer, number| {
        let mut lasting = world.send((MARKET, payer), (ONE, 0), 1, number).transaction;
        lasting.valid_until_round = Round(u64::MAX);
        world.people[payer].sign(lasting)
    };
    let made: Vec<_> = (0..512).flat_map(|it| [send(0, it), send(1, it)]).collect();
    let (again, next) = (send(0, 0), send(0, 512));
    // Payments of one commit would share messages.
    let Shard {
        ledger, genesis, ..
    } = world.shard(MARKET);
    for payment in made {
        assert_eq!(codes(&run(ledger, genesis, &[payment])), [None]);
    }
    let of = (ledger.snapshot(), ledger.market().unwrap());
    let mut admission = MarketAdmission::new(ValidatorIndex(0), of, AdmissionLimits::default());
    for (signed, code) in [
        (again, RejectCode::BadSequence),
        (next, RejectCode::ChannelFull),
    ] {
        let (bytes, snapshot) = (signed.to_bytes(), ledger.snapshot());
        let (_, found) = AuthenticatedOperation::batch([&*bytes], &snapshot).remove(0);
        assert_eq!(
            admission.reserve(&found.unwrap(), Round(1)),
            Err(code.into())
        );
    }
}

#[test]
fn a_validator_of_a_market_takes_what_brings_something() {
    let mut world = World::new();
    let payment = world.send((ONE, 0), (MARKET, 1), 10, 0);
    assert_eq!(world.shard(ONE).run(&[payment]), [None]);
    let delivery = world.shards[0].delivery_to(&world.shards[2], 0);
    let ledger = &world.shards[2].ledger;
    let of = (ledger.snapshot(), ledger.market().unwrap());
    let mut admission = MarketAdmission::new(ValidatorIndex(0), of, AdmissionLimits::default());
    let mut offer = |signed: &SignedTransaction| -> Result<(), AdmissionError> {
        let (bytes, snapshot) = (signed.to_bytes(), ledger.snapshot());
        let (id, found) = AuthenticatedOperation::batch([&*bytes], &snapshot).remove(0);
        assert_eq!(id, signed.id());
        admission.reserve(&found?, Round(1)).map(drop)
    };
    let refused = |code| Err(AdmissionError::Rejected(code));
    assert_eq!(offer(&delivery), Ok(()));
    assert_eq!(offer(&delivery), Err(AdmissionError::AlreadyPending));
    let later = world.shards[0].delivery_to(&world.shards[2], 1);
    assert_eq!(offer(&later), refused(RejectCode::BundleStale));

    let send = |amount, number| world.send((MARKET, 1), (TWO, 1), amount, number);
    assert_eq!(offer(&send(600, 0)), Ok(()));
    assert_eq!(offer(&send(600, 1)), refused(RejectCode::InsufficientFree));
    assert_eq!(offer(&send(400, 2)), refused(RejectCode::BadSequence));
    assert_eq!(offer(&send(400, 1)), Ok(()));
    let mut stolen = send(1, 2);
    stolen.signatures[0].signature = send(1, 3).signatures[0].signature;
    assert_eq!(offer(&stolen), refused(RejectCode::BadSignature));
    assert_eq!(admission.len(), 3);
}

/// A market has operations of its own for what stays on it.
#[test]
fn other_transactions_are_none_on_a_market() {
    let mut world = World::new();
    let genesis = world.shards[2].genesis.clone();
    let [one, two, _, four] = &world.people;
    let within = one.sign(transfer(&genesis, one, two.id, QUOTE, 1, 0));
    let opened = four.sign(creation(&genesis, four));
    let refused = Some(RejectCode::BadEncoding);
    assert_eq!(world.shards[2].run(&[within, opened]), [refused, refused]);
}

#[test]
fn a_market_is_bound_among_shards_that_fit_it() {
    let bind = |change: &dyn Fn(&mut Genesis)| {
        let mut keys = Keys::new(4);
        let shards = [ONE, TWO, MARKET].map(|shard| {
            let mut genesis = alone(&mut keys, shard);
            change(&mut genesis);
            genesis
        });
        Network::bind(&shards)
    };
    let network = bind(&|_| {}).unwrap();
    assert_eq!(network.markets().collect::<Vec<_>>(), [MARKET]);
    assert_eq!(Network::from_bytes(&network.to_bytes()), Ok(network));
    for shard in [ONE, MARKET] {
        let first = bind(&|genesis| {
            if genesis.shard == shard {
                genesis.rules = RulesNumber::FIRST;
            }
        });
        assert_eq!(first, Err(NetworkError::Opaque { shard }));
    }
    // All of it could come to the market.
    let much = bind(&|genesis| genesis.allocations[0].amount = 1 << 91);
    assert_eq!(much, Err(NetworkError::Supply { asset: QUOTE }));
}

#[test]
fn a_vault_serves_one_market_which_no_beacon_takes_back() {
    let mut keys = Keys::new(4);
    let mut shards = [ONE, TWO].map(|shard| Genesis {
        shard,
        ..alone(&mut keys, MARKET)
    });
    let mut ethereum = quorate_ethereum::mock::Mock::new(5).genesis();
    for genesis in &mut shards {
        keys.open_vault(genesis, ethereum.clone());
    }
    let shared = NetworkError::SharedVault { shard: TWO };
    assert_eq!(Network::bind(&shards), Err(shared));
    ethereum.vault.0[0] ^= 1;
    keys.open_vault(&mut shards[1], ethereum);
    Network::bind(&shards).unwrap();
    let beacon = Genesis {
        shard: ShardId::BEACON,
        ..shards[0].clone()
    };
    let taken_back = NetworkError::VaultUnderBeacon { shard: ONE };
    assert_eq!(Network::bind_with_beacon(&shards, &beacon), Err(taken_back));
}
