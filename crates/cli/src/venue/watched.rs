//! Whose accounts the venue asks the chain for.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use quorate_types::AccountId;
use quorate_venue::limits::ACCOUNTS_MAX;
use tokio::sync::Notify;

/// Accounts that the venue must know, and whoever waits for a newer view.
#[derive(Clone, Default)]
pub(super) struct Watched {
    accounts: Arc<Mutex<BTreeSet<AccountId>>>,
    pub(super) wanted: Arc<Notify>,
}

impl Watched {
    pub(super) fn new(accounts: impl IntoIterator<Item = AccountId>) -> Self {
        Self {
            accounts: Arc::new(Mutex::new(accounts.into_iter().collect())),
            wanted: Arc::default(),
        }
    }

    /// Has an account in the next view. False if there are too many.
    pub(super) fn add(&self, account: AccountId) -> bool {
        let mut accounts = self.lock();
        if !accounts.contains(&account) && accounts.len() >= ACCOUNTS_MAX {
            return false;
        }
        accounts.insert(account);
        true
    }

    pub(super) fn remove(&self, account: &AccountId) {
        self.lock().remove(account);
    }

    pub(super) fn lock(&self) -> std::sync::MutexGuard<'_, BTreeSet<AccountId>> {
        let accounts = self.accounts.lock();
        accounts.expect("no thread panics while it holds the accounts")
    }
}
