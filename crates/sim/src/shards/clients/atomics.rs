//! Atomic transactions: balanced ones whose owners all signed, and some that are neither.

use quorate_crossing::{AtomicTransaction, CreditLeg, DebitLeg, Participant, SignedAtomic};
use quorate_types::{
    AccountId, AssetId, ChainId, DomainTag, Epoch, IdentityKey, ShardId, SortedMap, SortedSet,
};

use super::{Clients, amount};
use crate::dice::Dice;
use crate::shards::market;
use crate::shards::mix::ShardsMix;
use crate::shards::setup::{GOLD, SILVER};

/// A shard's legs while payments are added up.
#[derive(Default)]
struct Legs {
    debits: SortedMap<(IdentityKey, AssetId), u128>,
    credits: SortedMap<(AccountId, AssetId), u128>,
}

impl Legs {
    fn participant(self, shard: ShardId) -> Participant {
        let debits = self.debits.into_iter();
        let debits = debits.map(|((owner, asset), amount)| DebitLeg {
            owner,
            sub: 0,
            asset,
            amount,
        });
        let credits = self.credits.into_iter();
        let credits = credits.map(|((account, asset), amount)| CreditLeg {
            account,
            asset,
            amount,
        });
        Participant {
            shard,
            debits: debits.collect(),
            credits: credits.collect(),
        }
    }
}

impl Clients {
    /// A few payments of which all happen or none.
    pub(super) fn draw_atomic(
        &self,
        network: ChainId,
        epochs: &SortedMap<ShardId, Epoch>,
        mix: &ShardsMix,
        dice: &mut Dice,
    ) -> SignedAtomic {
        let shards: Vec<ShardId> = epochs.keys().copied().collect();
        let legs = if dice.per_mille(mix.largest) {
            self.everybody(&shards, dice)
        } else {
            self.some_payments(&shards, mix, dice)
        };
        let deal = self.market.filter(|_| dice.per_mille(500));
        let participants = legs
            .into_iter()
            .map(|(shard, legs)| legs.participant(shard));
        let participants: Vec<Participant> = participants.collect();
        let decider = deal.unwrap_or_else(|| dice.pick(&participants).shard);
        let operation = deal.map(|_| {
            let parties = [self.somebody(dice), self.somebody(dice)];
            market::trade(parties.map(|party| self.people[party].key), dice)
        });
        let mut keys = SortedSet::from([self.people[self.somebody(dice)].key]);
        keys.insert(self.people[self.somebody(dice)].key);
        let mut transaction = AtomicTransaction {
            chain: network,
            decider,
            nonce: dice.next(),
            expiry: Epoch(epochs[&decider].0 + dice.below(4)),
            cancel_keys: keys.into_iter().collect(),
            participants,
            operation,
        };
        if dice.per_mille(mix.wrong) {
            spoil(&mut transaction, &shards, dice);
        }
        let mut signed = self.sign_atomic(transaction);
        if dice.per_mille(mix.wrong / 4) {
            signed.signatures.pop();
        }
        signed
    }

    fn some_payments(
        &self,
        shards: &[ShardId],
        mix: &ShardsMix,
        dice: &mut Dice,
    ) -> SortedMap<ShardId, Legs> {
        let mut legs: SortedMap<ShardId, Legs> = SortedMap::new();
        for _ in 0..dice.between(1, 4) {
            let payer = &self.people[self.somebody(dice)];
            let payee = &self.people[self.somebody(dice)];
            let asset = *dice.pick(&[GOLD, SILVER]);
            let amount = amount(mix, dice).max(1);
            let from = legs.entry(*dice.pick(shards)).or_default();
            *from.debits.entry((payer.key, asset)).or_default() += amount;
            let to = legs.entry(*dice.pick(shards)).or_default();
            *to.credits.entry((payee.id, asset)).or_default() += amount;
        }
        legs
    }

    /// Many pay an atom of everything on two shards, and as many are paid there, who may have no accounts.
    fn everybody(&self, shards: &[ShardId], dice: &mut Dice) -> SortedMap<ShardId, Legs> {
        let count = dice.between(1, self.people.len() as u64);
        let count = usize::try_from(count).expect("at most a length");
        let mut legs: SortedMap<ShardId, Legs> = SortedMap::new();
        for shard in [dice.pick(shards), dice.pick(shards)] {
            let legs = legs.entry(*shard).or_default();
            for asset in [GOLD, SILVER] {
                for person in &self.people[..count] {
                    let stranger = AccountId(dice.bytes());
                    let payee = *dice.pick(&[person.id, stranger]);
                    *legs.debits.entry((person.key, asset)).or_default() += 1;
                    *legs.credits.entry((payee, asset)).or_default() += 1;
                }
            }
        }
        legs
    }

    fn sign_atomic(&self, transaction: AtomicTransaction) -> SignedAtomic {
        let id = transaction.id().0;
        let signatures = transaction.owners().into_iter().map(|owner| {
            let mut people = self.people.iter();
            let person = people.find(|person| person.key == owner);
            let person = person.expect("debits are of people");
            person.sign(DomainTag::AtomicSignature, id.as_ref())
        });
        let signatures = signatures.collect();
        SignedAtomic::new(transaction, signatures)
    }
}

/// Makes something of a transaction that no shard may take.
fn spoil(transaction: &mut AtomicTransaction, shards: &[ShardId], dice: &mut Dice) {
    let nowhere = ShardId(u32::try_from(shards.len()).expect("few shards") + 1);
    match dice.below(8) {
        0 => transaction.chain.0[0] ^= 1,
        1 => {
            // Perhaps one that has no part in it.
            let other = *dice.pick(shards);
            transaction.decider = *dice.pick(&[ShardId::BEACON, nowhere, other]);
        }
        2 => transaction.expiry = Epoch(0),
        3 => transaction.expiry.0 += 9,
        4 => transaction.participants.reverse(),
        5 => {
            let twice = transaction.participants[0].clone();
            transaction.participants.insert(0, twice);
        }
        6 => transaction.participants[0].shard = nowhere,
        _ => {
            let mut parts = transaction.participants.iter_mut();
            let credits = parts.find_map(|part| part.credits.first_mut());
            credits.expect("somebody is paid").amount += 1;
        }
    }
}
