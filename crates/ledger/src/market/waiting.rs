//! What pending operations would change in accounts' margin.

use quorate_margin::{Change, Lane};
use quorate_types::{AccountId, PagedMap, TransactionId};

/// Changes of margin that wait, by account.
#[derive(Clone, Debug, Default)]
pub(crate) struct Waiting {
    accounts: PagedMap<AccountId, PagedMap<Place, Option<Change>>>,
    operations: PagedMap<TransactionId, Vec<(AccountId, Place)>>,
}

/// Where a change stands: in one of the account's lanes, by number; or alone, if somebody else's operation brings it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Place {
    /// The lane and the number in it.
    pub(crate) number: Option<(u16, u64)>,
    /// The operation.
    pub(crate) operation: TransactionId,
    /// Which of its changes of the account, if any may happen without the others.
    pub(crate) part: usize,
}

/// An account's pending changes in margin's terms.
#[derive(Clone, Debug, Default)]
pub(crate) struct PendingLanes {
    /// Changes of which only a prefix can happen.
    pub(crate) lanes: Vec<Lane>,
    /// The operations that they are of, in the same arrangement.
    pub(crate) operations: Vec<Vec<TransactionId>>,
    /// Whether there are pending operations whose change cannot be told yet: then nothing is sure to hold.
    pub(crate) has_unknown: bool,
}

impl Waiting {
    /// Notes what an operation would change; `None` if that depends on others.
    pub(crate) fn add(&mut self, account: AccountId, place: Place, change: Option<Change>) {
        let changes = self.accounts.entry(account).or_default();
        changes.insert(place, change);
        let places = self.operations.entry(place.operation).or_default();
        places.push((account, place));
    }

    /// Forgets an operation.
    pub(crate) fn remove(&mut self, operation: &TransactionId) {
        for (account, place) in self.operations.remove(operation).unwrap_or_default() {
            if let Some(changes) = self.accounts.get_mut(&account) {
                changes.remove(&place);
                if changes.is_empty() {
                    self.accounts.remove(&account);
                }
            }
        }
    }

    /// Whether anything waits for an account.
    pub(crate) fn has(&self, account: &AccountId) -> bool {
        self.accounts.contains_key(account)
    }

    /// What waits for an account.
    pub(crate) fn of(&self, account: &AccountId) -> PendingLanes {
        PendingLanes::of(self.accounts.get(account).into_iter().flatten())
    }

    /// What would wait for an account with these changes, too.
    pub(crate) fn with(
        &self,
        account: &AccountId,
        more: impl IntoIterator<Item = (Place, Option<Change>)>,
    ) -> PendingLanes {
        let mut changes = self.accounts.get(account).cloned().unwrap_or_default();
        changes.extend(more);
        PendingLanes::of(&changes)
    }
}

impl PendingLanes {
    /// From changes in the order of their places.
    fn of<'a>(changes: impl IntoIterator<Item = (&'a Place, &'a Option<Change>)>) -> Self {
        let mut pending = Self::default();
        let mut last = None;
        for (place, change) in changes {
            let Some(change) = change else {
                pending.has_unknown = true;
                continue;
            };
            let lane = place.number.map(|(lane, _)| lane);
            if lane.is_none() || lane != last {
                pending.lanes.push(Lane::default());
                pending.operations.push(Vec::new());
            }
            last = lane;
            if let (Some(lane), Some(operations)) =
                (pending.lanes.last_mut(), pending.operations.last_mut())
            {
                lane.changes.push(change.clone());
                operations.push(place.operation);
            }
        }
        pending
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn place(lane: Option<u16>, sequence: u64, operation: u8) -> Place {
        Place {
            number: lane.map(|lane| (lane, sequence)),
            operation: TransactionId([operation; 32]),
            part: 0,
        }
    }

    #[test]
    fn what_waits_stands_in_lanes_of_its_own_or_alone() {
        let account = AccountId([1; 32]);
        let change = |cash| Change::new(cash, &[]).ok();
        let mut waiting = Waiting::default();
        // Not in the order of their numbers; two by others; one unknown.
        waiting.add(account, place(Some(3), 8, 1), change(-8));
        waiting.add(account, place(Some(3), 7, 9), change(-7));
        waiting.add(account, place(Some(4), 0, 2), change(-4));
        waiting.add(account, place(None, 0, 3), change(-1));
        waiting.add(account, place(None, 0, 4), change(-2));
        let cash = |pending: &PendingLanes| -> Vec<Vec<i128>> {
            let lanes = pending.lanes.iter();
            let cash = |lane: &Lane| lane.changes.iter().map(Change::cash).collect();
            lanes.map(cash).collect()
        };
        let pending = waiting.of(&account);
        let expected: [&[i128]; 4] = [&[-1], &[-2], &[-7, -8], &[-4]];
        assert_eq!(cash(&pending), expected);
        assert_eq!(pending.operations[2][0], TransactionId([9; 32]));
        assert!(!pending.has_unknown);

        waiting.add(account, place(Some(4), 1, 5), None);
        assert!(waiting.of(&account).has_unknown);
        for operation in 1..=9 {
            waiting.remove(&TransactionId([operation; 32]));
        }
        assert!(waiting.accounts.is_empty() && waiting.operations.is_empty());
    }
}
