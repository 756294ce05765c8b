//! Numbers and balances that pending transactions hold.

use quorate_types::limits::LANES_MAX;
use quorate_types::{AccountId, AssetId, PagedMap, SortedMap, TransactionId};

use super::{AdmissionError, AdmissionLimits};

/// What all pending transactions hold, by transaction and by account. `next` in its methods is the number that the state
/// has an account's lane at.
#[derive(Clone, Debug, Default)]
pub(crate) struct Reservations {
    accounts: PagedMap<AccountId, Pending>,
    transactions: PagedMap<TransactionId, Vec<Reservation>>,
}

/// What is pending of one account.
#[derive(Clone, Debug, Default)]
pub(crate) struct Pending {
    count: usize,
    lanes: SortedMap<u16, PendingLane>,
    debits: SortedMap<AssetId, u128>,
}

#[derive(Clone, Debug, Default)]
struct PendingLane {
    numbers: PagedMap<u64, TransactionId>,
    /// All numbers from the state's next one up to here are pending. Saves walking over them for every transaction.
    held_below: u64,
}

/// What a transaction holds of one account.
#[derive(Clone, Debug)]
pub(crate) struct Reservation {
    pub(crate) account: AccountId,
    pub(crate) lane: u16,
    pub(crate) sequence: u64,
    /// What is taken from free balances.
    pub(crate) debits: Vec<(AssetId, u128)>,
}

impl Reservations {
    pub(crate) fn len(&self) -> usize {
        self.transactions.len()
    }

    pub(crate) fn contains(&self, id: &TransactionId) -> bool {
        self.transactions.contains_key(id)
    }

    /// What is pending of an account.
    pub(crate) fn of(&self, account: &AccountId) -> Option<&Pending> {
        self.accounts.get(account)
    }

    /// The number that the account's next transaction in a lane must have.
    pub(crate) fn next_sequence(&self, account: &AccountId, lane: u16, next: u64) -> u64 {
        let pending = self.accounts.get(account);
        pending.map_or(next, |pending| pending.next_sequence(lane, next))
    }

    /// That one more transaction of these accounts may be pending.
    pub(crate) fn check_room<'a>(
        &self,
        limits: &AdmissionLimits,
        accounts: impl IntoIterator<Item = &'a AccountId>,
    ) -> Result<(), AdmissionError> {
        if self.transactions.len() >= limits.total {
            return Err(AdmissionError::Full {
                limit: limits.total,
            });
        }
        let count = |account| self.of(account).map_or(0, |pending| pending.count);
        let mut accounts = accounts.into_iter();
        if accounts.any(|account| count(account) >= limits.per_account) {
            return Err(AdmissionError::AccountFull {
                limit: limits.per_account,
            });
        }
        Ok(())
    }

    /// Holds what a transaction needs.
    pub(crate) fn add(&mut self, id: TransactionId, reservations: Vec<Reservation>) {
        for reservation in &reservations {
            let pending = self.accounts.entry(reservation.account).or_default();
            pending.add(id, reservation);
        }
        self.transactions.insert(id, reservations);
    }

    /// Lets go of what a transaction held.
    pub(crate) fn remove(&mut self, id: &TransactionId, next: impl Fn(&AccountId, u16) -> u64) {
        for reservation in self.transactions.remove(id).unwrap_or_default() {
            if let Some(pending) = self.accounts.get_mut(&reservation.account) {
                let next = next(&reservation.account, reservation.lane);
                pending.remove(&reservation, next);
                if pending.count == 0 {
                    self.accounts.remove(&reservation.account);
                }
            }
        }
    }

    /// Lets go of all that an account's transactions hold whose numbers the state has gone past, and says which those are.
    pub(crate) fn release_taken(
        &mut self,
        account: &AccountId,
        next: impl Fn(&AccountId, u16) -> u64,
    ) -> Vec<TransactionId> {
        let Some(pending) = self.accounts.get(account) else {
            return Vec::new();
        };
        let lanes = pending.lanes.iter();
        let taken = lanes.flat_map(|(lane, held)| held.numbers.range(..next(account, *lane)));
        let taken: Vec<TransactionId> = taken.map(|(_, id)| *id).collect();
        for id in &taken {
            self.remove(id, &next);
        }
        taken
    }
}

impl Pending {
    pub(crate) fn debit(&self, asset: AssetId) -> u128 {
        self.debits.get(&asset).copied().unwrap_or(0)
    }

    /// The lowest number from `next` on that is not pending. A dropped transaction leaves a gap to be filled.
    fn next_sequence(&self, lane: u16, next: u64) -> u64 {
        let Some(lane) = self.lanes.get(&lane) else {
            return next;
        };
        let mut free = next.max(lane.held_below);
        for (number, _) in lane.numbers.range(free..) {
            if *number != free {
                break;
            }
            free = free.saturating_add(1);
        }
        free
    }

    fn add(&mut self, id: TransactionId, reservation: &Reservation) {
        let lane = self.lanes.entry(reservation.lane).or_default();
        lane.numbers.insert(reservation.sequence, id);
        // Only the lowest free number is ever reserved.
        lane.held_below = reservation.sequence.saturating_add(1);
        for (asset, sum) in &reservation.debits {
            let total = self.debits.entry(*asset).or_insert(0);
            // Within the free balance, as it was when it was reserved.
            *total = total.saturating_add(*sum);
        }
        self.count += 1;
    }

    /// Forgets a reservation. `next` is the number that the state has the lane at.
    fn remove(&mut self, reservation: &Reservation, next: u64) {
        if let Some(lane) = self.lanes.get_mut(&reservation.lane) {
            lane.numbers.remove(&reservation.sequence);
            if reservation.sequence >= next {
                lane.held_below = lane.held_below.min(reservation.sequence);
            }
            if lane.numbers.is_empty() {
                self.lanes.remove(&reservation.lane);
            }
        }
        for (asset, sum) in &reservation.debits {
            if let Some(rest) = self.debits.get_mut(asset) {
                *rest = rest.saturating_sub(*sum);
                if *rest == 0 {
                    self.debits.remove(asset);
                }
            }
        }
        self.count -= 1;
    }
}

/// Whether an account has the lane, among `used` ones of the state or pending, or may open it.
pub(crate) fn has_room(
    used: usize,
    is_used: impl Fn(u16) -> bool,
    pending: Option<&Pending>,
    lane: u16,
) -> bool {
    let opening = pending.map_or(0, |pending| {
        pending.lanes.keys().filter(|lane| !is_used(**lane)).count()
    });
    let pending = pending.is_some_and(|pending| pending.lanes.contains_key(&lane));
    let lanes = used + opening;
    is_used(lane) || pending || u32::try_from(lanes).is_ok_and(|lanes| lanes < LANES_MAX)
}
