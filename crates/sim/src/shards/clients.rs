//! What people want of the shards: good things, impossible ones, and things that are no transactions.

mod atomics;

use quorate_crossing::{Cancel, SignedAtomic};
use quorate_settlement::{Body as MarketBody, Operation, SignedOperation, Signer};
use quorate_types::{
    AccountId, Body, ChainId, DomainTag, Encode, Epoch, Genesis, Hash32, KeySignature, Predecessor,
    Round, ShardId, SignedTransaction, SortedMap, Transaction,
};

use crate::dice::Dice;
use crate::shards::mix::{Kind, ShardsMix};
use crate::shards::setup::{FEES, GOLD, Person, SILVER};

/// How many rounds a transaction is good for.
const VALID_ROUNDS: u64 = 30;

/// Everybody who has a key, and the atomic transactions that they have made.
pub(crate) struct Clients {
    people: Vec<Person>,
    /// The shard that is a market, if one is.
    market: Option<ShardId>,
    made: Vec<SignedAtomic>,
}

/// Something that somebody wants of a shard.
pub(crate) struct Wish {
    pub(crate) shard: ShardId,
    /// Who signs and pays the fee.
    payer: usize,
    body: Wanted,
}

enum Wanted {
    Transaction(Body),
    /// What a market has operations of its own for.
    Operation(MarketBody),
}

impl Clients {
    pub(crate) const fn new(people: Vec<Person>, market: Option<ShardId>) -> Self {
        Self {
            people,
            market,
            made: Vec::new(),
        }
    }

    pub(crate) fn accounts(&self) -> impl Iterator<Item = AccountId> {
        self.people.iter().map(|person| person.id)
    }

    fn somebody(&self, dice: &mut Dice) -> usize {
        usize::try_from(dice.below(self.people.len() as u64)).expect("below a length")
    }

    /// Who pays for what others signed: mostly the first one, who has an account everywhere.
    fn payer(&self, dice: &mut Dice) -> usize {
        if dice.per_mille(700) {
            0
        } else {
            self.somebody(dice)
        }
    }

    /// Draws what somebody wants next. `epochs` are those that the shards are in.
    pub(crate) fn wish(
        &mut self,
        network: ChainId,
        epochs: &SortedMap<ShardId, Epoch>,
        mix: &ShardsMix,
        dice: &mut Dice,
    ) -> Wish {
        let shards: Vec<ShardId> = epochs.keys().copied().collect();
        let shard = *dice.pick(&shards);
        let payer = self.somebody(dice);
        let body = match mix.wishes.draw(dice) {
            Kind::Transfer if self.market == Some(shard) => {
                let body = self.transfer_on_market(mix, dice);
                return Wish::operation(shard, payer, body);
            }
            Kind::Create if self.market == Some(shard) => {
                let (owner, sub) = (self.people[payer].key, 0);
                return Wish::operation(shard, payer, MarketBody::CreateAccount { owner, sub });
            }
            Kind::Transfer => self.transfer(payer, mix, dice),
            Kind::Send => self.send(payer, &shards, mix, dice),
            Kind::Create if dice.per_mille(500) => Body::CreateAccount {
                owner: self.people[payer].key,
                sub: 0,
            },
            Kind::Create => Body::OpenAccount {
                from: self.people[payer].id,
                owner: self.people[self.somebody(dice)].key,
                sub: 0,
                asset: *dice.pick(&[GOLD, SILVER]),
                amount: amount(mix, dice),
            },
            Kind::Again if !self.made.is_empty() => {
                let made = dice.pick(&self.made).clone();
                return self.submit(&made, &shards, dice);
            }
            Kind::Cancel if !self.made.is_empty() => return self.cancel(&shards, dice),
            Kind::Atomic | Kind::Again | Kind::Cancel => {
                let made = self.draw_atomic(network, epochs, mix, dice);
                self.made.push(made.clone());
                return self.submit(&made, &shards, dice);
            }
        };
        Wish::transaction(shard, payer, body)
    }

    fn transfer_on_market(&self, mix: &ShardsMix, dice: &mut Dice) -> MarketBody {
        let asset = *dice.pick(&[FEES, GOLD, SILVER]);
        let amount = amount(mix, dice);
        match dice.below(4) {
            0 => MarketBody::Post { asset, amount },
            1 => MarketBody::Release { asset, amount },
            _ => MarketBody::Transfer {
                to: self.people[self.somebody(dice)].id,
                asset,
                amount,
            },
        }
    }

    fn transfer(&self, payer: usize, mix: &ShardsMix, dice: &mut Dice) -> Body {
        Body::Transfer {
            from: self.people[payer].id,
            to: self.people[self.somebody(dice)].id,
            asset: *dice.pick(&[GOLD, SILVER]),
            amount: amount(mix, dice),
        }
    }

    fn send(&self, payer: usize, shards: &[ShardId], mix: &ShardsMix, dice: &mut Dice) -> Body {
        let nowhere = ShardId(u32::try_from(shards.len()).expect("few shards") + 1);
        let destination = if dice.per_mille(mix.wrong) {
            *dice.pick(&[ShardId(0), nowhere])
        } else {
            *dice.pick(shards)
        };
        Body::Send {
            from: self.people[payer].id,
            destination,
            to: self.people[self.somebody(dice)].id,
            asset: *dice.pick(&[GOLD, SILVER, FEES]),
            amount: amount(mix, dice),
            reference: Hash32(dice.bytes()),
            post: self.market.is_some() && dice.per_mille(200),
        }
    }

    /// Offers an atomic transaction to a shard, mostly to one that has something to do with it. Whoever made it may never come back.
    fn submit(&self, made: &SignedAtomic, shards: &[ShardId], dice: &mut Dice) -> Wish {
        let parts = made.transaction.participants.iter();
        let concerned = parts.map(|part| part.shard);
        // Markets take none from clients.
        let takes = |shard: &ShardId| shards.contains(shard) && self.market != Some(*shard);
        let concerned: Vec<ShardId> = concerned.filter(takes).collect();
        let shard = if concerned.is_empty() || dice.per_mille(50) {
            *dice.pick(shards)
        } else {
            *dice.pick(&concerned)
        };
        let payer = self.payer(dice);
        let body = Body::SubmitAtomic {
            from: self.people[payer].id,
            atomic: made.to_bytes(),
        };
        Wish::transaction(shard, payer, body)
    }

    /// Wants one of the transactions not to happen, at its decider or where nobody can cancel it.
    fn cancel(&self, shards: &[ShardId], dice: &mut Dice) -> Wish {
        let made = dice.pick(&self.made).clone();
        let keys = &made.transaction.cancel_keys;
        let may = |person: &&Person| keys.contains(&person.key);
        let person = self.people.iter().find(may).unwrap_or(&self.people[0]);
        let decider = made.transaction.decider;
        let shard = if shards.contains(&decider) && dice.per_mille(900) {
            decider
        } else {
            *dice.pick(shards)
        };
        let id = made.id().0;
        let cancel = Cancel {
            key: person.key,
            signature: person.sign(DomainTag::AtomicCancel, id.as_ref()),
            signed: made,
        };
        let payer = self.payer(dice);
        let body = Body::CancelAtomic {
            from: self.people[payer].id,
            cancel: cancel.to_bytes(),
        };
        Wish::transaction(shard, payer, body)
    }

    /// Makes what can be ordered of a wish, with the number that `next` says to be the lane's next.
    pub(crate) fn sign(
        &self,
        wish: Wish,
        (genesis, round): (&Genesis, Round),
        next: impl Fn(&AccountId, u16) -> u64,
        mix: &ShardsMix,
        dice: &mut Dice,
    ) -> Vec<u8> {
        let payer = &self.people[wish.payer];
        let body = match wish.body {
            Wanted::Transaction(body) => body,
            Wanted::Operation(body) => {
                let sequence = next(&payer.id, 0);
                return operation(payer, body, (genesis, round, sequence), mix, dice).to_bytes();
            }
        };
        let lane = if matches!(body, Body::CreateAccount { .. }) {
            0
        } else {
            u16::from(dice.per_mille(300))
        };
        let mut transaction = Transaction {
            chain: genesis.chain_id(),
            shard: genesis.shard,
            access: body.touched(),
            body,
            dependencies: Vec::new(),
            lane,
            sequence: next(&payer.id, lane),
            valid_until_round: Round(round.0 + VALID_ROUNDS),
            max_fee: u128::MAX,
        };
        let mut signer = payer;
        if dice.per_mille(mix.wrong) {
            spoil(&mut transaction, dice);
            if dice.per_mille(100) {
                signer = &self.people[self.somebody(dice)];
            }
        }
        let id = transaction.id();
        let signature = KeySignature {
            key_index: 0,
            signature: signer.sign(DomainTag::TransactionSignature, &id.0),
        };
        SignedTransaction::new(transaction, vec![signature]).to_bytes()
    }
}

impl Wish {
    const fn transaction(shard: ShardId, payer: usize, body: Body) -> Self {
        let body = Wanted::Transaction(body);
        Self { shard, payer, body }
    }

    const fn operation(shard: ShardId, payer: usize, body: MarketBody) -> Self {
        let body = Wanted::Operation(body);
        Self { shard, payer, body }
    }
}

/// Signs an operation of a market's own, which may be spoilt before.
fn operation(
    signer: &Person,
    body: MarketBody,
    (genesis, round, sequence): (&Genesis, Round, u64),
    mix: &ShardsMix,
    dice: &mut Dice,
) -> SignedOperation {
    let mut operation = Operation {
        chain: genesis.chain_id(),
        shard: genesis.shard,
        signers: vec![Signer {
            account: signer.id,
            lane: 0,
            sequence,
        }],
        dependencies: Vec::new(),
        valid_until_round: Round(round.0 + VALID_ROUNDS),
        max_fee: u128::MAX,
        body,
    };
    if dice.per_mille(mix.wrong) {
        match dice.below(3) {
            0 => operation.chain.0[0] ^= 1,
            1 => operation.signers[0].sequence += 1,
            _ => operation.valid_until_round = Round(0),
        }
    }
    let id = operation.id();
    SignedOperation {
        signatures: vec![signer.sign(DomainTag::SettlementSignature, &id.0)],
        operation,
    }
}

/// Something that an account often has, and sometimes not.
fn amount(mix: &ShardsMix, dice: &mut Dice) -> u128 {
    let most = if dice.per_mille(900) {
        mix.balance / 3
    } else {
        mix.balance * 3
    };
    let least = u64::from(!dice.per_mille(mix.wrong));
    u128::from(dice.between(least, most))
}

/// Spoils a transaction before it is signed.
fn spoil(transaction: &mut Transaction, dice: &mut Dice) {
    match dice.below(8) {
        0 => transaction.chain.0[0] ^= 1,
        1 => transaction.shard.0 += 1,
        2 => transaction.access.clear(),
        3 => transaction.sequence += 1,
        4 => transaction.sequence = transaction.sequence.saturating_sub(1),
        5 => transaction.valid_until_round = Round(0),
        6 => transaction.max_fee = 0,
        _ => transaction.dependencies.push(Predecessor {
            account: AccountId(dice.bytes()),
            lane: 0,
            sequence: 0,
        }),
    }
}
