//! All accounts by id, and at hand those that the operation under way is about.

use std::hint::black_box;

use quorate_types::{AccountId, PagedSet};

use super::index::{Index, Key};
use super::margin::Cache;
use crate::entity::Account;

/// From this many accounts on, a processor's caches do not hold them all.
const MANY: usize = 1_000;

/// An account with what the market keeps beside it.
#[derive(Clone, Debug)]
pub(super) struct Slot {
    id: AccountId,
    pub(super) account: Account,
    /// Its margin, if it was asked for.
    pub(super) cache: Option<Cache>,
    /// Whether it changed since changes were last taken.
    pub(super) is_dirty: bool,
    /// Whether the journal has it as it was before the operation under way.
    pub(super) is_saved: bool,
}

impl Slot {
    pub(super) const fn new(id: AccountId, account: Account) -> Self {
        Self {
            id,
            account,
            cache: None,
            is_dirty: false,
            is_saved: false,
        }
    }

    /// Lists the account among those that changed, once.
    pub(super) fn mark_dirty(&mut self, dirty: &mut Vec<AccountId>) {
        if !self.is_dirty {
            self.is_dirty = true;
            dirty.push(self.id);
        }
    }
}

/// An id that was looked up.
#[derive(Clone, Copy, Debug)]
struct Hand {
    id: AccountId,
    place: Option<usize>,
}

/// Accounts by id.
///
/// An operation asks for the same few accounts again and again, so their places are looked up once and kept *at hand*.
/// What is at hand changes how long a look-up takes, and nothing else.
#[derive(Clone, Debug, Default)]
pub(super) struct Accounts {
    places: Index,
    /// None while it is lent.
    slots: Vec<Option<Box<Slot>>>,
    at_hand: Vec<Hand>,
    /// Of a desk: where its first accounts stand in the market that lent them. Those behind them are new.
    homes: Option<Vec<usize>>,
    /// Of a desk: accounts that were declared and are not there.
    absent: PagedSet<Key>,
}

impl Accounts {
    /// Has these accounts at hand from now on.
    pub(super) fn turn_to(&mut self, ids: impl Iterator<Item = AccountId>) {
        let places = &self.places;
        self.at_hand.clear();
        self.at_hand.extend(ids.map(|id| Hand {
            id,
            place: places.get(&Key::of(&id)),
        }));
    }

    /// Reads a little of each account, and decides nothing by it.
    ///
    /// Among many accounts each step to one is a wait for memory. Here all take each step together, and so wait at once.
    pub(super) fn look_ahead(&self, ids: impl Iterator<Item = AccountId>) {
        if self.slots.len() < MANY {
            return;
        }
        let keys: Vec<Key> = ids.map(|id| Key::of(&id)).collect();
        let first_steps = keys.iter().map(|key| self.places.touch(key));
        black_box(first_steps.fold(0, |sum, read| sum ^ read));
        let places = keys.iter().filter_map(|key| self.places.get(key));
        let slots: Vec<&Slot> = places
            .filter_map(|place| self.slots[place].as_deref())
            .collect();
        let owners = slots.iter().map(|slot| slot.account.sub);
        black_box(owners.fold(0, |sum, read| sum ^ read));
        let contents = slots.iter().map(|slot| slot.account.touch());
        black_box(contents.fold(0, |sum, read| sum ^ read));
    }

    pub(super) fn get(&self, id: &AccountId) -> Option<&Slot> {
        self.slots[self.place(id)?].as_deref()
    }

    pub(super) fn get_mut(&mut self, id: &AccountId) -> Option<&mut Slot> {
        let place = self.place(id)?;
        self.slots[place].as_deref_mut()
    }

    /// The account at a place.
    pub(super) fn at(&mut self, place: usize) -> Option<&mut Slot> {
        self.slots[place].as_deref_mut()
    }

    pub(super) fn contains_key(&self, id: &AccountId) -> bool {
        self.place(id).is_some()
    }

    /// Adds an account that is not there yet.
    pub(super) fn insert(&mut self, slot: Slot) {
        self.push(Box::new(slot));
    }

    /// Takes back the last insertion.
    pub(super) fn remove_last(&mut self, id: AccountId) {
        self.places.remove(&Key::of(&id));
        self.slots.pop();
        self.remember(id, None);
    }

    /// All of them, ascending by id.
    pub(super) fn iter(&self) -> impl Iterator<Item = (&AccountId, &Slot)> {
        let slots = self.places.places().map(|place| &self.slots[place]);
        slots.flatten().map(|slot| (&slot.id, &**slot))
    }

    /// No accounts, for a desk.
    pub(super) fn desk() -> Self {
        Self {
            homes: Some(Vec::new()),
            ..Self::default()
        }
    }

    /// Lends an account to a desk's accounts, if it is there.
    pub(super) fn lend(&mut self, id: AccountId, desk: &mut Self) {
        let place = self.places.get(&Key::of(&id));
        if place.is_none() {
            desk.absent.insert(Key::of(&id));
        }
        let slot = place.and_then(|place| Some((place, self.slots[place].take()?)));
        if let (Some((place, slot)), Some(homes)) = (slot, &mut desk.homes) {
            homes.push(place);
            desk.push(slot);
        }
    }

    /// Takes back what a desk has, and takes over what is new there.
    pub(super) fn take_over(&mut self, desk: &mut Self) {
        self.at_hand.clear();
        let mut slots = std::mem::take(&mut desk.slots).into_iter().flatten();
        for place in desk.homes.take().unwrap_or_default() {
            self.slots[place] = slots.next();
        }
        for slot in slots {
            self.push(slot);
        }
    }

    fn push(&mut self, slot: Box<Slot>) {
        let place = self.slots.len();
        self.places.insert(Key::of(&slot.id), place);
        self.remember(slot.id, Some(place));
        self.slots.push(Some(slot));
    }

    /// Where an account stands, for as long as none is taken away.
    #[inline]
    pub(super) fn place(&self, id: &AccountId) -> Option<usize> {
        let mut at_hand = self.at_hand.iter();
        match at_hand.find(|known| known.id == *id) {
            Some(known) => known.place,
            None => self.look_up(id),
        }
    }

    /// Apart, so that what nearly every look-up takes stays short.
    #[cold]
    fn look_up(&self, id: &AccountId) -> Option<usize> {
        let key = Key::of(id);
        let place = self.places.get(&key);
        let is_declared = place.is_some() || self.homes.is_none() || self.absent.contains(&key);
        assert!(is_declared, "account {id} is used and was not declared");
        place
    }

    fn remember(&mut self, id: AccountId, place: Option<usize>) {
        let mut at_hand = self.at_hand.iter_mut();
        if let Some(known) = at_hand.find(|known| known.id == id) {
            known.place = place;
        }
    }
}
