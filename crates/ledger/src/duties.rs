//! A committee that changes by itself: it names who sits next, and gives them a key on its own log. On a chain by itself that is the key
//! that it has, and the term ends when enough of them have their shares. Where a beacon says who sits, it is a fresh one, and the term ends
//! with the beacon's [record](epochs) that names it.
//!
//! All of it is a function of the log. The state has it in [pieces](record): whoever joins, or starts again, goes on from there.

pub mod epochs;
mod going_on;
mod judge;
mod owed;
pub mod record;
#[cfg(feature = "test-utils")]
mod staged;
pub mod vacant;
pub(crate) mod work;

use std::sync::Arc;

use quorate_crypto::identity;
use quorate_dkg::{Keys, check_address};
use quorate_types::limits::{COMMITTEE_MAX, COMMITTEE_MIN};
use quorate_types::{
    CeremonyId, Committee, Deal, Decode, DomainTag, Duty, Encode, Enrol, Epoch, Height,
    IdentityKey, Member, PagedMap, PagedSet, Ready, RejectCode, RulesNumber, Seats, Sha256,
    SortedMap, StateKey, Stop, TermStart, ValidatorIndex,
};

use self::going_on::{Looked, look, require_signed};
pub(crate) use self::judge::Judge;
pub use self::judge::{Case, Pieces, ceremony, losses};
pub use self::owed::{Owed, case, is_changing, look_ahead, owed, owed_to_lost, progress};
use self::record::{
    AWAY_AFTER, Ceremony, ENROLLED_FOR, ENROLLED_MAX, Enrolled, Enrolments, Makers, Named, Seat,
    piece,
};
#[cfg(feature = "test-utils")]
pub use self::staged::Mutation;
use self::vacant::Vacancy;
use crate::state::{Entry, Snapshot, Value};

/// How many heights pass between a dealing's last part and the verdict, and between the last verdict and the keys: time to look before
/// everybody waits for it.
const JUDGED_AFTER: u64 = 10;

/// How often, in heights, it is looked whether members that have not enrolled are away by now.
const LOOK_EVERY: u64 = 100;

/// What a commit does to the pieces.
pub(crate) struct Duties<'a> {
    state: &'a Snapshot,
    sitting: Committee,
    start: TermStart,
    changed: PagedMap<u32, Option<Arc<[u8]>>>,
    /// On the beacon's chain: shards where nobody sits.
    vacancies: Vec<Vacancy<'a>>,
    /// Shards that have stopped, as this commit hears.
    stopped: Vec<Stop>,
    /// Whether it is to be looked who is named: somebody was, or has enrolled, or may be away.
    asked: bool,
}

/// Whom a quorum of the sitting members names.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Agreed {
    seats: Vec<IdentityKey>,
    quorum: u16,
}

/// Who goes on, with shares of the ceremony.
pub(crate) struct Successor {
    pub(crate) committee: Committee,
    /// The newest rules that all who are ready know.
    pub(crate) rules: RulesNumber,
}

impl Pieces for Duties<'_> {
    fn piece(&self, number: u32) -> Option<Arc<[u8]>> {
        match self.changed.get(&number) {
            Some(changed) => changed.clone(),
            None => self.state.piece(number),
        }
    }
}

impl<'a> Duties<'a> {
    /// None if it is not known who sits.
    pub(crate) fn new(state: &'a Snapshot, start: TermStart) -> Option<Self> {
        Some(Self {
            sitting: state.known_committee()?,
            state,
            start,
            changed: PagedMap::new(),
            vacancies: Vacancy::all(state, start.height),
            stopped: Vec::new(),
            asked: is_looked_at(start.height),
        })
    }

    /// Takes a duty from a block of a sitting member. `checked` says whether something of that block was verified: here everybody
    /// waits, and honest members put in what is valid.
    pub(crate) fn take(
        &mut self,
        duty: Duty,
        author: ValidatorIndex,
        checked: &mut bool,
    ) -> Result<Option<Successor>, RejectCode> {
        match duty {
            Duty::Seats(seats) => self.name(seats, checked).map(|()| None),
            Duty::Enrol(enrol) => {
                let mut lost = self.vacancies.iter_mut();
                let lost = lost.find(|lost| lost.is_of(&enrol.chain));
                let enrolled = match lost {
                    Some(lost) => lost.enrol(enrol, checked),
                    None => self.enrol(enrol, checked),
                };
                enrolled.map(|()| None)
            }
            Duty::Deal(deal) => {
                let by = self.sitting.member(author).ok_or(RejectCode::NoValidator)?;
                let by = by.identity;
                let dealt = match self.vacancy(deal.ceremony) {
                    Some(lost) => lost.deal(deal, &by),
                    None => self.deal(deal, author),
                };
                dealt.map(|()| None)
            }
            Duty::Ready(ready) => self.ready(ready, author, checked),
            Duty::Held { member, ready } => {
                let lost = self.vacancy(ready.ceremony);
                let lost = lost.ok_or(RejectCode::OtherEpoch)?;
                lost.held(member, &ready, checked).map(|()| None)
            }
            Duty::Record(record) => self.record(&record, checked),
            Duty::Stop(stop) => self.stop(&stop, checked).map(|()| None),
        }
    }

    /// The lost shard that a ceremony is for.
    fn vacancy(&mut self, ceremony: CeremonyId) -> Option<&mut Vacancy<'a>> {
        let mut lost = self.vacancies.iter_mut();
        lost.find(|lost| lost.holds(ceremony))
    }

    fn next_epoch(&self) -> Epoch {
        Epoch(self.sitting.epoch().0.saturating_add(1))
    }

    fn name(&mut self, seats: Seats, checked: &mut bool) -> Result<(), RejectCode> {
        if seats.chain != self.sitting.chain() {
            return Err(RejectCode::WrongChain);
        }
        if seats.epoch != self.next_epoch() {
            return Err(RejectCode::OtherEpoch);
        }
        let member = self.sitting.index_of(&seats.by);
        let place = piece::named(member.ok_or(RejectCode::NoValidator)?);
        let known: Option<Named> = self.read(place);
        if known.is_some_and(|known| known.sequence >= seats.sequence) {
            return Err(RejectCode::BadSequence);
        }
        self.require_seats(&seats.seats, seats.quorum)?;
        once(checked)?;
        identity::verify(
            &seats.by,
            DomainTag::Seats,
            &seats.signed_bytes(),
            &seats.signature,
        )
        .map_err(|_| RejectCode::BadSignature)?;
        let named = Named {
            sequence: seats.sequence,
            seats: seats.seats,
            quorum: seats.quorum,
        };
        self.write(place, &named);
        self.asked = true;
        Ok(())
    }

    /// Requires a committee that those who stay can seat: they have the state, and are ready without the newcomers.
    fn require_seats(&self, seats: &[IdentityKey], named: Option<u16>) -> Result<(), RejectCode> {
        if seats.is_empty() {
            return Ok(());
        }
        let size = u16::try_from(seats.len()).unwrap_or(u16::MAX);
        let distinct: PagedSet<_> = seats.iter().collect();
        if !(COMMITTEE_MIN..=COMMITTEE_MAX).contains(&size) || distinct.len() < seats.len() {
            return Err(RejectCode::BadEncoding);
        }
        let stay = seats.iter();
        let stay = stay.filter(|seat| self.sitting.index_of(seat).is_some());
        let quorum = named.unwrap_or_else(|| quorum_of(&self.sitting, size));
        if !(least_quorum(size)..=size).contains(&quorum) {
            return Err(RejectCode::OtherCommittee);
        }
        let needed = quorum.max(2 * self.sitting.faults() + 1);
        if stay.count() < usize::from(needed) {
            return Err(RejectCode::TooFewStay);
        }
        Ok(())
    }

    fn enrol(&mut self, enrol: Enrol, checked: &mut bool) -> Result<(), RejectCode> {
        if enrol.chain != self.sitting.chain() {
            return Err(RejectCode::WrongChain);
        }
        if enrol.epoch != self.next_epoch() {
            return Err(RejectCode::OtherEpoch);
        }
        check_address(&enrol.address).map_err(|_| RejectCode::BadEncoding)?;
        let identity = enrol.identity;
        let enrolled = self.enrolled();
        // Of those who name somebody else one must be honest.
        let expects = |identity: &IdentityKey| {
            self.sitting.index_of(identity).is_some()
                || self.naming(identity) > usize::from(self.sitting.faults())
        };
        if !expects(&identity) {
            return Err(RejectCode::NoValidator);
        }
        let height = self.start.height;
        if let Some(known) = enrolled.iter().find(|it| it.seat.identity == identity) {
            if known.sequence >= enrol.sequence {
                return Err(RejectCode::BadSequence);
            }
            if !known.spent && height.0 < known.height.0.saturating_add(ENROLLED_FOR) {
                return Err(RejectCode::DoneAlready);
            }
        }
        let context = Enrol::context(&enrol.chain, enrol.epoch, &identity);
        require_signed(&enrol, &context, checked)?;
        let mut enrolled = Enrolments(enrolled);
        let newest: Option<Ceremony> = self.read(piece::CEREMONY);
        enrolled.require_own(&enrol, &newest.map(|it| it.seats).unwrap_or_default())?;
        enrolled.0.retain(|it| it.seat.identity != identity);
        if enrolled.0.len() >= usize::from(ENROLLED_MAX) {
            enrolled.0.retain(|it| expects(&it.seat.identity));
        }
        if enrolled.0.len() >= usize::from(ENROLLED_MAX) {
            return Err(RejectCode::RegistryFull);
        }
        enrolled.put(enrol, height);
        self.write(piece::ENROLLED, &enrolled);
        self.asked = true;
        Ok(())
    }

    fn deal(&mut self, deal: Deal, author: ValidatorIndex) -> Result<(), RejectCode> {
        let mut ceremony = self.running(deal.ceremony)?;
        if ceremony.made.is_some() {
            return Err(RejectCode::HasSuccessor);
        }
        let dealer = match ceremony.makers {
            Makers::Next => self.next_member(&ceremony, author)?,
            Makers::Sitting | Makers::Beacon => author,
        };
        let place = ceremony.take_part(dealer, &deal, self.start.height)?;
        self.changed.insert(place, Some(deal.bytes.into()));
        self.write(piece::CEREMONY, &ceremony);
        Ok(())
    }

    fn ready(
        &mut self,
        ready: Ready,
        author: ValidatorIndex,
        checked: &mut bool,
    ) -> Result<Option<Successor>, RejectCode> {
        let mut ceremony = self.running(ready.ceremony)?;
        let made = ceremony.made.clone().ok_or(RejectCode::OtherEpoch)?;
        let member = self.next_member(&ceremony, author)?;
        ceremony.take_holder(self.case(&ceremony), member, &ready, checked)?;
        self.write(piece::CEREMONY, &ceremony);
        if !ceremony.is_over() {
            return Ok(None);
        }
        let committee = self.committee(&ceremony, &made.keys);
        let committee = committee.ok_or(RejectCode::BadEncoding)?;
        if ceremony.makers != Makers::Sitting {
            // It waits for the record that names it.
            self.write(piece::SUCCESSOR, &committee.starting(TermStart::default()));
            return Ok(None);
        }
        Ok(Some(Successor {
            committee,
            rules: lowest_of(&ceremony),
        }))
    }

    /// The place that a sitting member has among the next ones.
    fn next_member(
        &self,
        ceremony: &Ceremony,
        author: ValidatorIndex,
    ) -> Result<ValidatorIndex, RejectCode> {
        let author = self.sitting.member(author);
        let member = author.and_then(|author| ceremony.index_of(&author.identity));
        member.ok_or(RejectCode::NoValidator)
    }

    fn committee(&self, ceremony: &Ceremony, keys: &Keys) -> Option<Committee> {
        let members = ceremony.seats.iter().zip(&keys.shares);
        let members = members.map(|(seat, share_key)| Member {
            identity: seat.identity,
            share_key: *share_key,
        });
        let (chain, shard) = (self.sitting.chain(), self.sitting.shard());
        let (quorum, members) = (Some(ceremony.quorum), members.collect());
        let committee = Committee::new(chain, shard, ceremony.epoch, quorum, keys.group, members);
        Some(committee.ok()?.starting(self.start))
    }

    /// What follows at the end of a commit that does not end the term.
    pub(crate) fn go_on(&mut self) {
        let running = epoch_of_ceremony(self) == Some(self.next_epoch());
        // Once the next committee has its key, it waits for the beacon's record, and nobody else can come.
        if (!self.asked && !running) || self.piece(piece::SUCCESSOR).is_some() {
            return;
        }
        let agreed = self.asked.then(|| self.agreed());
        if running && let Some((ceremony, _)) = ceremony(self) {
            let seats = ceremony.seats.iter().map(|seat| seat.identity);
            let begun = Some(Agreed {
                seats: seats.collect(),
                quorum: ceremony.quorum,
            });
            if agreed.as_ref().is_none_or(|agreed| *agreed == begun) {
                self.judge(ceremony);
                return;
            }
            self.give_up();
        }
        if let Some(Some(agreed)) = agreed {
            self.begin(&agreed);
        }
    }

    /// The ceremony goes on, if something is due.
    fn judge(&mut self, mut ceremony: Ceremony) {
        let case = match ceremony.made {
            Some(_) => return,
            None => self.case(&ceremony),
        };
        let looked = case.map(|case| look(&case, self, &mut ceremony, self.start.height));
        match looked {
            Some(Looked::Nothing) => {}
            Some(Looked::News) => self.write(piece::CEREMONY, &ceremony),
            // Whoever is named anew begins again.
            Some(Looked::Void) | None => self.give_up(),
        }
    }

    /// Whom a quorum of the sitting members name, if it does.
    fn agreed(&self) -> Option<Agreed> {
        let mut names = SortedMap::<Agreed, u16>::new();
        for member in self.sitting.indices() {
            if let Some(Named { seats, quorum, .. }) = self.read(piece::named(member)) {
                let size = u16::try_from(seats.len()).unwrap_or(u16::MAX);
                let quorum = quorum.unwrap_or_else(|| quorum_of(&self.sitting, size));
                *names.entry(Agreed { seats, quorum }).or_default() += 1;
            }
        }
        let needed = self.sitting.quorum();
        let mut agreed = names.into_iter();
        let (agreed, _) =
            agreed.find(|(agreed, count)| *count >= needed && !agreed.seats.is_empty())?;
        Some(agreed)
    }

    /// How many sitting members name somebody.
    fn naming(&self, identity: &IdentityKey) -> usize {
        let members = self.sitting.indices();
        let names = members.filter(|member| {
            let named: Option<Named> = self.read(piece::named(*member));
            named.is_some_and(|named| named.seats.contains(identity))
        });
        names.count()
    }

    /// Begins a ceremony, if all who are named have enrolled, or are away and have a key of before.
    fn begin(&mut self, Agreed { seats, quorum }: &Agreed) {
        let mut enrolled = self.enrolled();
        let before = self.seats_of_the_away(&enrolled);
        let (mut next, mut away) = (Vec::new(), Vec::new());
        for identity in seats {
            let fresh = |it: &&mut Enrolled| it.seat.identity == *identity && !it.spent;
            if let Some(found) = enrolled.iter_mut().find(fresh) {
                found.spent = true;
                next.push(found.seat.clone());
                continue;
            }
            let Some(seat) = before.iter().find(|seat| seat.identity == *identity) else {
                return;
            };
            next.push(seat.clone());
            away.push(seat.clone());
        }
        let mut enrolled = Enrolments(enrolled);
        for seat in away {
            enrolled.put_away(seat, self.start.height);
        }
        self.drop_ceremony();
        let mut ceremony = Ceremony {
            epoch: self.next_epoch(),
            id: CeremonyId([0; 32]),
            began: self.start.height,
            makers: match self.state.rules().beacon() {
                Some(_) => Makers::Next,
                None => Makers::Sitting,
            },
            quorum: *quorum,
            seats: next,
            dealings: Vec::new(),
            made: None,
            ready: Vec::new(),
        };
        let hash = Sha256::new(DomainTag::OrderedCeremony).chain(self.sitting.hash());
        ceremony.id = CeremonyId(hash.chain(ceremony.to_bytes()).finish());
        self.write(piece::ENROLLED, &enrolled);
        self.write(piece::CEREMONY, &ceremony);
        let dealers = self.sitting.clone();
        self.write(piece::DEALERS, &dealers);
    }

    /// What the members of the newest ceremony had enrolled with, or those of one that was given up in this term, once that is so long ago
    /// that whoever has not enrolled again must be away. Each validator keeps what opens its share until it has.
    fn seats_of_the_away(&self, enrolled: &[Enrolled]) -> Vec<Seat> {
        let is_long_ago = |since: Height| self.start.height.0 >= since.0.saturating_add(AWAY_AFTER);
        let Some((last, _)) = ceremony(self) else {
            let spent = enrolled.iter().filter(|it| it.spent);
            let away = spent.filter(|it| is_long_ago(it.height));
            return away.map(|it| it.seat.clone()).collect();
        };
        match is_long_ago(last.began.max(self.sitting.start().height)) {
            true => last.seats,
            false => Vec::new(),
        }
    }

    /// The running ceremony ends without a result. From now on its members have time to enrol again.
    fn give_up(&mut self) {
        self.drop_ceremony();
        let mut enrolled = self.enrolled();
        for spent in enrolled.iter_mut().filter(|it| it.spent) {
            spent.height = self.start.height;
        }
        self.write(piece::ENROLLED, &Enrolments(enrolled));
    }

    /// Forgets the newest ceremony, and all dealings.
    fn drop_ceremony(&mut self) {
        if let Some((ceremony, _)) = ceremony(self) {
            for dealt in &ceremony.dealings {
                for part in 0..dealt.parts {
                    self.changed.insert(piece::part(dealt.dealer, part), None);
                }
            }
            self.changed.insert(piece::CEREMONY, None);
            self.changed.insert(piece::DEALERS, None);
        }
    }

    /// The term ends with this commit. The ceremony that gave the next committee its shares stays: who has none yet gets it from there.
    pub(crate) fn end(&mut self, next: &Committee) {
        let made = ceremony(self).and_then(|(ceremony, _)| {
            let made = ceremony.made.as_ref()?;
            self.committee(&ceremony, &made.keys)
        });
        if made.as_ref() != Some(next) {
            self.drop_ceremony();
        }
        for member in self.sitting.indices() {
            self.changed.insert(piece::named(member), None);
        }
        self.changed.insert(piece::ENROLLED, None);
        self.changed.insert(piece::WORK, None);
        if self.piece(piece::SUCCESSOR).is_some() {
            self.changed.insert(piece::SUCCESSOR, None);
            let record = self.piece(piece::RECORD);
            self.changed.insert(piece::term(next.epoch()), record);
        }
        self.write(piece::SITTING, next);
    }

    /// A committee goes on that nobody here has named: all that was under way is void. The first record that is ordered vouches for its key.
    pub(crate) fn refound(&mut self, next: &Committee) {
        self.end(next);
        self.drop_ceremony();
        self.changed.insert(piece::SUCCESSOR, None);
        self.changed.insert(piece::term(next.epoch()), None);
        let mut losses = losses(self);
        losses.add(next);
        self.write(piece::LOSSES, &losses);
    }

    /// What follows for shards where nobody sits.
    pub(crate) fn see_to_lost(&mut self) {
        for lost in &mut self.vacancies {
            lost.go_on(&self.sitting);
        }
    }

    /// The shards of which it was first heard in this commit that they have stopped.
    pub(crate) fn stopped(&self) -> &[Stop] {
        &self.stopped
    }

    /// What is written, and what is gone.
    pub(crate) fn changes(self) -> (Vec<Entry>, Vec<StateKey>) {
        let (mut written, mut gone) = (Vec::new(), Vec::new());
        let lost = self.vacancies.into_iter().flat_map(Vacancy::changes);
        for (number, bytes) in self.changed.into_iter().chain(lost) {
            let key = StateKey::Duty(number);
            match bytes {
                Some(bytes) => written.push(Entry {
                    key,
                    value: Value::Duty(bytes),
                }),
                None if self.state.piece(number).is_some() => gone.push(key),
                None => {}
            }
        }
        (written, gone)
    }

    /// The ceremony for the next term, if it is this one.
    fn running(&self, id: CeremonyId) -> Result<Ceremony, RejectCode> {
        if epoch_of_ceremony(self) != Some(self.next_epoch()) {
            return Err(RejectCode::OtherEpoch);
        }
        let ceremony: Option<Ceremony> = self.read(piece::CEREMONY);
        let same = ceremony.filter(|ceremony| ceremony.id == id);
        same.ok_or(RejectCode::OtherEpoch)
    }

    fn enrolled(&self) -> Vec<Enrolled> {
        let enrolled: Option<Enrolments> = self.read(piece::ENROLLED);
        enrolled.unwrap_or_default().0
    }

    fn case(&self, ceremony: &Ceremony) -> Option<Case> {
        let dealers: Committee = self.read(piece::DEALERS)?;
        self.state.rules().judge().case(ceremony, &dealers)
    }

    fn read<T: Decode>(&self, number: u32) -> Option<T> {
        T::from_bytes(&self.piece(number)?).ok()
    }

    fn write(&mut self, number: u32, value: &impl Encode) {
        self.changed.insert(number, Some(value.to_bytes().into()));
    }
}

/// Whether the next commit would take a duty that anybody may bring, for all that the state says.
///
/// # Errors
/// Why not.
pub fn check(state: &Snapshot, duty: &Duty) -> Result<(), RejectCode> {
    let start = TermStart {
        height: state.height().next(),
        ..TermStart::default()
    };
    if matches!(duty, Duty::Deal(_) | Duty::Ready(_)) {
        return Err(RejectCode::NoValidator);
    }
    state.sitting_committee().ok_or(RejectCode::NotServed)?;
    let mut duties = Duties::new(state, start).ok_or(RejectCode::NotServed)?;
    let taken = duties.take(duty.clone(), ValidatorIndex(0), &mut false);
    taken.map(|_| ())
}

/// The epoch that the newest ceremony is for, without a look at the rest.
pub(crate) fn epoch_of_ceremony(pieces: &dyn Pieces) -> Option<Epoch> {
    let bytes = pieces.piece(piece::CEREMONY)?;
    Epoch::from_bytes(bytes.get(..8)?).ok()
}

/// The newest rules that all who are ready know.
fn lowest_of(ceremony: &Ceremony) -> RulesNumber {
    let lowest = ceremony.ready.iter().map(|holder| holder.rules).min();
    lowest.unwrap_or(RulesNumber::FIRST)
}

/// n - f.
const fn least_quorum(size: u16) -> u16 {
    size - size.saturating_sub(1) / 3
}

/// The quorum of a next committee: raised above the least one by as much as that of the sitting one. It takes all members only if
/// that does.
fn quorum_of(sitting: &Committee, size: u16) -> u16 {
    let raised = sitting.quorum();
    let raised = raised.saturating_sub(least_quorum(sitting.size()));
    let spare = u16::from(sitting.quorum() < sitting.size());
    let most = size.saturating_sub(spare);
    least_quorum(size).saturating_add(raised).min(most)
}

/// Whether this is a height at which it is looked who is away.
pub(crate) const fn is_looked_at(height: Height) -> bool {
    height.0.is_multiple_of(LOOK_EVERY)
}

/// Of one block one thing is verified.
fn once(checked: &mut bool) -> Result<(), RejectCode> {
    if std::mem::replace(checked, true) {
        return Err(RejectCode::TooManyGroupSigned);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use quorate_types::{ChainId, ShardId, ThresholdKey};

    use super::*;

    #[test]
    fn a_raised_quorum_goes_over_and_takes_all_members_only_if_it_did() {
        let next = |size: u8, quorum, next| {
            let members = (0..size).map(|number| Member {
                identity: IdentityKey([number; 32]),
                share_key: ThresholdKey([number; 96]),
            });
            let (chain, key) = (ChainId([1; 32]), ThresholdKey([0xff; 96]));
            let sitting = Committee::new(
                chain,
                ShardId(0),
                Epoch(0),
                Some(quorum),
                key,
                members.collect(),
            );
            quorum_of(&sitting.unwrap(), next)
        };
        assert_eq!([next(7, 5, 10), next(7, 6, 10)], [7, 8]);
        assert_eq!([next(7, 6, 6), next(7, 7, 6)], [5, 6]);
    }
}
