//! What this validator does about the next committee: it orders what names one, and consents to the one that its operator has
//! signed for.

use std::sync::MutexGuard;

use bytes::Bytes;
use quorate_files::seat;
use quorate_ledger::duties::{self, epochs};
use quorate_types::{
    CeremonyId, Commit, Consent, Consenting, Decode, Duty, Encode, Hash32, Height, IdentityKey,
    NextCommittee, RejectCode, ShardId, SortedMap, TermStart, TransactionId, ValidatorIndex,
};

use super::shared::Shared;
use super::submit::RETRY_POOL;
use crate::api::{Accepted, SubmitError};

/// How many heights a consent counts for: minutes. Who has to come for the turn may take that long, and what came to nothing is
/// over then.
const CONSENT_HEIGHTS: u64 = 10_000;
/// How many heights an own consent may take to be ordered before it is said again.
const AGAIN_AFTER: u64 = 200;

/// How many heights what somebody brought for the committee's change must be past, and ordered, before something else of the same kind is
/// taken.
const NEXT_DUTY_AFTER: u64 = 20;

/// What anybody may bring for the committee's change.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    /// A member's word about who sits next.
    Seats(IdentityKey),
    /// Somebody's enrolment.
    Enrol(IdentityKey),
    /// A record of the beacon's with a shard's key.
    Record(ShardId),
    /// The proof that a shard has stopped.
    Stop(ShardId),
    /// Somebody's word that it has its share of a lost shard's next key.
    Held(CeremonyId, ValidatorIndex),
}

/// A duty that was taken from a client.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Brought {
    id: TransactionId,
    at: Height,
    /// It may have been refused all the same, and be right later.
    is_ordered: bool,
}

/// What was said here about the next committee.
#[derive(Default)]
pub(crate) struct Naming {
    /// The name that was taken from a client and is not ordered yet. One at a time: nobody pays for them.
    waiting: Option<TransactionId>,
    /// What was last brought of each kind for the committee's change.
    brought: SortedMap<Kind, Brought>,
    /// The committee that this validator has last consented to, and when.
    consented: Option<(Hash32, Height)>,
    /// The last one that it has not: people are told once.
    ignored: Option<Hash32>,
}

impl Shared {
    /// What names the next committee is taken alike on all chains.
    pub(super) fn submit_next_committee(&self, bytes: Bytes) -> Result<Accepted, SubmitError> {
        let id = TransactionId::of_bytes(&bytes);
        let waiting = self.naming().waiting;
        match waiting {
            Some(waiting) if waiting == id => return Ok(id.into()),
            // Whoever has old shares can sign many: they do not keep the right one out.
            Some(_) if !self.is_signed_for(&bytes) => {
                return Err(SubmitError::PoolFull { retry: RETRY_POOL });
            }
            _ => {}
        }
        let snapshot = self.archive.latest_snapshot();
        if epochs::are_ordered(&snapshot) {
            let code = RejectCode::NotServed;
            let why = "the network's beacon draws this chain's committees, which go over by themselves: `quorate epoch status` shows how far it is";
            return Err(SubmitError::Refused {
                code,
                why: why.to_owned(),
            });
        }
        let (rules, epoch) = (snapshot.rules(), self.committee.epoch());
        rules
            .next_committee(&bytes, epoch, TermStart::default())
            .map_err(SubmitError::Rejected)?;
        let named = NextCommittee::from_bytes(&bytes).map(|next| next.rules);
        if let Ok(named) = named
            && named > snapshot.rules_number()
        {
            // Programs that do not know a name with rules would go on without those that do.
            let code = RejectCode::UnknownRules;
            let enough = self.knowledge.suffices(named);
            enough.map_err(|why| SubmitError::Refused { code, why })?;
        }
        // Held meanwhile, or the name could be ordered before it is known to wait.
        let mut naming = self.naming();
        let pushed = self.push(vec![bytes]).into_iter();
        pushed.collect::<Result<Vec<()>, _>>()?;
        naming.waiting = Some(id);
        Ok(id.into())
    }

    /// A duty that anybody may bring. Everything else is for members to say in their own blocks.
    pub(super) fn submit_duty(&self, bytes: Bytes) -> Result<Accepted, SubmitError> {
        let id = TransactionId::of_bytes(&bytes);
        let duty = Duty::from_bytes(&bytes);
        let duty = duty.map_err(|_| SubmitError::Rejected(RejectCode::BadEncoding))?;
        let kind = match &duty {
            Duty::Seats(seats) => Kind::Seats(seats.by),
            Duty::Enrol(enrol) => Kind::Enrol(enrol.identity),
            Duty::Record(record) => Kind::Record(record.key.key.shard),
            Duty::Stop(stop) => Kind::Stop(stop.stop.shard),
            Duty::Held { member, ready } => Kind::Held(ready.ceremony, *member),
            Duty::Deal(_) | Duty::Ready(_) => {
                return Err(SubmitError::Rejected(RejectCode::NoValidator));
            }
        };
        // Nobody pays for them, so there is one at a time.
        let lately = self.naming().brought.get(&kind).copied();
        let snapshot = self.archive.latest_snapshot();
        let at = snapshot.height();
        let check = || duties::check(&snapshot, &duty);
        match lately {
            Some(same) if same.id == id => {
                if !same.is_ordered || check().is_err() {
                    return Ok(id.into());
                }
            }
            // A block takes one of all kinds: more would pile up before this validator's own.
            Some(other)
                if !other.is_ordered || at.0 < other.at.0.saturating_add(NEXT_DUTY_AFTER) =>
            {
                return Err(SubmitError::PoolFull { retry: RETRY_POOL });
            }
            _ => check().map_err(SubmitError::Rejected)?,
        }
        let mut naming = self.naming();
        match naming.brought.get(&kind) {
            now if now == lately.as_ref() => {}
            Some(quicker) if quicker.id == id => return Ok(id.into()),
            _ => return Err(SubmitError::PoolFull { retry: RETRY_POOL }),
        }
        let pushed = self.push(vec![bytes]).into_iter();
        pushed.collect::<Result<Vec<()>, _>>()?;
        let brought = Brought {
            id,
            at,
            is_ordered: false,
        };
        naming.brought.insert(kind, brought);
        Ok(id.into())
    }

    /// Notes which of the duties that clients brought are in a commit that was executed.
    pub(super) fn note_duties(&self, commit: &Commit) {
        let blocks = commit.blocks.iter();
        let own = blocks.filter(|block| block.author() == self.me);
        for (_, bytes) in own.flat_map(|block| block.about_committee()) {
            let id = TransactionId::of_bytes(bytes);
            for brought in self.naming().brought.values_mut() {
                brought.is_ordered |= brought.id == id;
            }
        }
    }

    fn naming(&self) -> MutexGuard<'_, Naming> {
        let naming = self.naming.lock();
        naming.expect("no thread panics while it holds the names")
    }

    /// Looks for names of a next committee in a commit that was executed and did not end the term. If the operator has signed for
    /// one of them, the next own block says that this validator consents.
    pub(super) fn consider_next(&self, commit: &Commit) {
        let blocks = commit.blocks.iter().enumerate();
        let mut names = blocks
            .flat_map(|(at, block)| block.about_committee().map(move |(_, bytes)| (at, bytes)))
            .filter(|(_, bytes)| !Duty::is_meant(bytes))
            .peekable();
        if names.peek().is_none() || self.successor().is_some() {
            return;
        }
        let snapshot = self.archive.latest_snapshot();
        if epochs::are_ordered(&snapshot) {
            // Records alone say there who goes on.
            return;
        }
        let asked = snapshot.rules_number() >= Consent::ASKED_FROM;
        let signed_for = if asked { self.signed_for() } else { Vec::new() };
        let mut naming = self.naming();
        // A liar's block can have thousands: one of each block is verified, and one of all is told of.
        let (mut verified, mut is_told) = (None, false);
        for (block, bytes) in names {
            if naming.waiting == Some(TransactionId::of_bytes(bytes)) {
                naming.waiting = None;
            }
            let next = NextCommittee::from_bytes(bytes);
            let next = next.or_else(|_| Consent::from_bytes(bytes).map(|it| it.next));
            let Some(next) = next.ok().filter(|_| asked) else {
                continue;
            };
            let hash = next.hash();
            if signed_for.contains(&hash) {
                if verified.replace(block) != Some(block) {
                    self.consent(next, hash, commit.height, &mut naming);
                }
            } else if !is_told && naming.ignored.replace(hash) != Some(hash) {
                is_told = true;
                tracing::info!(
                    epoch = %next.epoch,
                    "a next committee is named that this validator's operator has not signed for: no consent"
                );
            }
        }
    }

    fn is_signed_for(&self, name: &[u8]) -> bool {
        let next = NextCommittee::from_bytes(name).ok();
        next.is_some_and(|next| self.signed_for().contains(&next.hash()))
    }

    /// What the operator has signed for: with the share that the configuration names for the next term, or to go on with the present
    /// one.
    fn signed_for(&self) -> Vec<Hash32> {
        match self.config.read_again() {
            Ok(config) => {
                let shares = [
                    Some(self.config.share_keystore.clone()),
                    config.next_share_keystore,
                ];
                let shares = shares.iter().flatten();
                shares.flat_map(|share| seat::read(share)).collect()
            }
            Err(error) => {
                tracing::warn!(%error, "no consent to a next committee");
                Vec::new()
            }
        }
    }

    fn consent(&self, next: NextCommittee, hash: Hash32, height: Height, naming: &mut Naming) {
        let after = |heights| Height(height.0.saturating_add(heights));
        let snapshot = self.archive.latest_snapshot();
        let counts = |known: &Consenting| {
            known.member == self.me && known.next == hash && known.last > after(CONSENT_HEIGHTS / 2)
        };
        let on_its_way = |(to, at): (Hash32, Height)| to == hash && height.0 < at.0 + AGAIN_AFTER;
        if snapshot.sitting().consents.iter().any(counts)
            || naming.consented.is_some_and(on_its_way)
        {
            return;
        }
        let (rules, epoch) = (snapshot.rules(), self.committee.epoch());
        if let Err(code) = rules.next_committee(&next.to_bytes(), epoch, TermStart::default()) {
            tracing::warn!(%code, "the next committee's name is refused");
            return;
        }
        if next.rules > self.known_rules {
            tracing::warn!(
                rules = %next.rules,
                known = %self.known_rules,
                "no consent to a next committee: its rules are newer than this program; install a newer one and start it"
            );
            return;
        }
        let last = after(CONSENT_HEIGHTS);
        tracing::info!(epoch = %next.epoch, until = %last, "consents to the next committee");
        let consent = Consent { next, last };
        if let Some(Ok(())) = self.push(vec![consent.to_bytes().into()]).pop() {
            naming.consented = Some((hash, height));
        }
    }
}
