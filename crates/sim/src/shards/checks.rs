//! The invariants between shards, one function each, over what can be seen of all shards and the [`Books`].
//!
//! They are looked at after every commit of every shard. What a state alone cannot tell, such as that a decision was once another,
//! is kept of the states before.

use std::collections::BTreeMap;

use quorate_crossing::{AtomicId, AtomicStatus, AuditError, Event, Outcome, Supply, audit};
use quorate_types::{AccountId, AssetId, ShardId, SortedMap, SortedSet};

use crate::dice::Dice;
use crate::shards::books::Books;
use crate::shards::failure::ShardsViolation;
use crate::shards::setup::FEES;
use crate::shards::sight::Sight;

/// What is seen of all shards now, and what must be kept of what was seen.
pub(crate) struct Checks {
    /// Of each asset at genesis.
    supplies: BTreeMap<AssetId, u128>,
    sights: SortedMap<ShardId, Sight>,
    /// All lines that a shard ever had.
    lines: SortedMap<ShardId, Vec<Supply>>,
    /// What its decider decided first on a transaction.
    decided: SortedMap<AtomicId, Outcome>,
    /// Where a transaction happened, and where it did not.
    ended: SortedMap<(AtomicId, bool), ShardId>,
    /// The next message, by who consumes it and who says it.
    next: SortedMap<(ShardId, ShardId), u64>,
}

type Checked = Result<(), ShardsViolation>;

impl Checks {
    pub(crate) fn new(
        supplies: BTreeMap<AssetId, u128>,
        sights: SortedMap<ShardId, Sight>,
    ) -> Self {
        let lines = sights
            .iter()
            .map(|(shard, sight)| (*shard, vec![sight.supply.clone()]));
        Self {
            supplies,
            lines: lines.collect(),
            sights,
            decided: SortedMap::new(),
            ended: SortedMap::new(),
            next: SortedMap::new(),
        }
    }

    pub(crate) const fn sights(&self) -> &SortedMap<ShardId, Sight> {
        &self.sights
    }

    /// Looks at all shards after one of them has committed.
    pub(crate) fn look(
        &mut self,
        (shard, sight): (ShardId, Sight),
        events: &[Event],
        books: &Books,
        dice: &mut Dice,
    ) -> Checked {
        forgotten_in_time(shard, (&self.sights[&shard], &sight), books)?;
        self.sights.insert(shard, sight);
        self.decided_once(books)?;
        self.all_or_nothing()?;
        self.consumed_in_turn(shard, events)?;
        held_while_unanswered(&self.sights, books)?;
        self.adds_up(shard, dice)?;
        nothing_from_nowhere(&self.sights, books)?;
        delivered_for_payment(&self.sights, books)?;
        follows_the_log(&self.sights, books)?;
        let alarm = events.iter().find_map(|event| match event {
            Event::Alarm(alarm) => Some(Box::new(*alarm)),
            _ => None,
        });
        alarm.map_or(Ok(()), |alarm| Err(ShardsViolation::Alarm { shard, alarm }))
    }

    /// The next message of `from` that `to` will consume.
    pub(crate) fn next(&self, to: ShardId, from: ShardId) -> u64 {
        self.next.get(&(to, from)).copied().unwrap_or(0)
    }

    /// I24, once everything is at rest: what there was at genesis is on accounts, or kept for some, and nothing is on its way.
    pub(crate) fn all_there(&self) -> Checked {
        let now: Vec<Supply> = self.sights.values().map(|it| it.supply.clone()).collect();
        let global = audit(&now).map_err(ShardsViolation::Supply)?;
        for (asset, sums) in &global.assets {
            let expected = self.supplies.get(asset).copied().unwrap_or(0);
            if (sums.balances, sums.in_flight) != (expected, 0) {
                return Err(ShardsViolation::Total {
                    asset: *asset,
                    expected,
                    found: sums.balances,
                });
            }
        }
        Ok(())
    }

    /// I20: a decision stays until it is forgotten, and nothing comes after that.
    fn decided_once(&mut self, books: &Books) -> Checked {
        for (id, transaction) in books.transactions() {
            let shard = transaction.decider;
            let Some(found) = self.sights[&shard].standings.get(id) else {
                continue;
            };
            let now = match found {
                AtomicStatus::Decided { outcome } => Some(*outcome),
                _ => None,
            };
            match (self.decided.get(id).copied(), now) {
                (Some(decided), now) if now != Some(decided) => {
                    return Err(ShardsViolation::Decision {
                        shard,
                        transaction: *id,
                        decided,
                        found: found.clone(),
                    });
                }
                (None, Some(outcome)) => {
                    self.decided.insert(*id, outcome);
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// I19: what happened on one shard is aborted on no other, ever.
    fn all_or_nothing(&mut self) -> Checked {
        for (shard, sight) in &self.sights {
            for (id, standing) in &sight.standings {
                if let AtomicStatus::Decided { outcome } = standing {
                    let happened = *outcome == Outcome::Commit;
                    self.ended.entry((*id, happened)).or_insert(*shard);
                }
            }
        }
        for ((id, happened), committed) in &self.ended {
            if *happened && let Some(aborted) = self.ended.get(&(*id, false)) {
                return Err(ShardsViolation::Split {
                    transaction: *id,
                    committed: *committed,
                    aborted: *aborted,
                });
            }
        }
        Ok(())
    }

    /// I21: each message is consumed once, after the one before it.
    fn consumed_in_turn(&mut self, shard: ShardId, events: &[Event]) -> Checked {
        for event in events {
            let Event::Consumed { source, sequence } = event else {
                continue;
            };
            let next = self.next.entry((shard, *source)).or_default();
            if next != sequence {
                return Err(ShardsViolation::Turn {
                    shard,
                    source_shard: *source,
                    expected: *next,
                    found: *sequence,
                });
            }
            *next += 1;
        }
        Ok(())
    }

    /// I24: the lines of now add up to what there is, and those of other times do or are no cut.
    fn adds_up(&mut self, shard: ShardId, dice: &mut Dice) -> Checked {
        let now: Vec<Supply> = self.sights.values().map(|it| it.supply.clone()).collect();
        let global = audit(&now).map_err(ShardsViolation::Supply)?;
        for (asset, expected) in &self.supplies {
            let found = global.assets.get(asset).map_or(0, |sums| sums.supply);
            if found != *expected {
                return Err(ShardsViolation::Total {
                    asset: *asset,
                    expected: *expected,
                    found,
                });
            }
        }
        let own = self.lines.entry(shard).or_default();
        own.push(self.sights[&shard].supply.clone());
        let mixed = self.lines.values().map(|lines| dice.pick(lines).clone());
        match audit(&mixed.collect::<Vec<_>>()) {
            Ok(_) | Err(AuditError::Cut { .. }) => Ok(()),
            Err(error) => Err(ShardsViolation::Supply(error)),
        }
    }
}

/// I26: only what is decided and has expired is forgotten.
fn forgotten_in_time(shard: ShardId, (before, after): (&Sight, &Sight), books: &Books) -> Checked {
    for (id, standing) in &before.standings {
        let expiry = books.transactions()[id].expiry;
        let epoch = after.supply.epoch;
        let may_go = matches!(standing, AtomicStatus::Decided { .. }) && epoch > expiry;
        if !may_go && !after.standings.contains_key(id) {
            return Err(ShardsViolation::Forgotten {
                shard,
                transaction: *id,
                before: standing.clone(),
                epoch,
                expiry,
            });
        }
    }
    Ok(())
}

/// I22: what is held on an account is what it pays in transactions that its shard voted YES on and has no answer for.
fn held_while_unanswered(sights: &SortedMap<ShardId, Sight>, books: &Books) -> Checked {
    for (shard, sight) in sights {
        let mut voted: SortedMap<(AccountId, AssetId), u128> = SortedMap::new();
        let standings = sight.standings.iter();
        for (id, _) in standings.filter(|(_, standing)| **standing == AtomicStatus::Held) {
            let own = books.transactions()[id].participant(*shard);
            for leg in own.map_or(&[][..], |own| &own.debits) {
                *voted.entry((leg.account(), leg.asset)).or_default() += leg.amount;
            }
        }
        let places: SortedSet<_> = voted.keys().chain(sight.balances.keys()).collect();
        for place in places {
            let held = sight.balances.get(place).map_or(0, |(_, held)| *held);
            let voted = voted.get(place).copied().unwrap_or(0);
            if held != voted {
                return Err(ShardsViolation::Hold {
                    shard: *shard,
                    account: place.0,
                    asset: place.1,
                    held,
                    voted,
                });
            }
        }
    }
    Ok(())
}

/// I23: everybody has what was ordered to be theirs, to the atom.
fn nothing_from_nowhere(sights: &SortedMap<ShardId, Sight>, books: &Books) -> Checked {
    for (shard, sight) in sights {
        let traded = sight
            .balances
            .iter()
            .filter(|((_, asset), _)| *asset != FEES);
        for ((account, asset), (found, _)) in traded {
            let expected = books.of(*shard).free(*account, *asset);
            if *found != expected {
                return Err(ShardsViolation::Balance {
                    shard: *shard,
                    account: *account,
                    asset: *asset,
                    expected,
                    found: *found,
                });
            }
        }
    }
    Ok(())
}

/// I56: lots change hands with the payments that they were traded for, and in no other way.
fn delivered_for_payment(sights: &SortedMap<ShardId, Sight>, books: &Books) -> Checked {
    for (shard, sight) in sights {
        let traded = &books.of(*shard).lots;
        for (account, found) in &sight.lots {
            let expected = traded.get(account).copied().unwrap_or(0);
            if *found != expected {
                return Err(ShardsViolation::Delivery {
                    shard: *shard,
                    account: *account,
                    expected,
                    found: *found,
                });
            }
        }
    }
    Ok(())
}

/// Every shard is where the logs lead: how far each transaction is, its channels, and its books with the others.
fn follows_the_log(sights: &SortedMap<ShardId, Sight>, books: &Books) -> Checked {
    for (shard, sight) in sights {
        let book = books.of(*shard);
        for id in books.transactions().keys() {
            let expected = book.standings.get(id);
            let found = sight.standings.get(id);
            if expected != found {
                return Err(ShardsViolation::Standing {
                    shard: *shard,
                    transaction: *id,
                    expected: expected.cloned(),
                    found: found.cloned(),
                });
            }
        }
        for (peer, end) in &sight.ends {
            let consumed = book.consumed.get(peer).copied().unwrap_or(0);
            let heard = ((*peer, *shard), consumed, end.consumed);
            let said = ((*shard, *peer), books.said(*shard, *peer), end.said);
            for ((from, to), expected, found) in [heard, said] {
                if expected != found {
                    return Err(ShardsViolation::Channel {
                        from,
                        to,
                        expected,
                        found,
                    });
                }
            }
            for (asset, line) in &sight.supply.assets {
                let expected = book.flows.get(&(*asset, *peer)).copied();
                let found = line.flows.get(peer).copied();
                if expected.unwrap_or_default() != found.unwrap_or_default() {
                    let (shard, peer) = (*shard, *peer);
                    return Err(ShardsViolation::Flow { shard, peer });
                }
            }
        }
    }
    Ok(())
}
