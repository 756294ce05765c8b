//! What dealings are worth. That is a function of their bytes, takes long, and is remembered: whoever looks in time, on any thread,
//! saves the execution of a commit from it.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};

use quorate_crypto::pvss::{Dealing, Sequential};
use quorate_dkg::{DealingName, Previous, Recipient, Sum, Terms};
use quorate_types::{
    Blake3, CeremonyId, Committee, DealingHash, Decode, DomainTag, Losses, PagedMap, SortedMap,
    TranscriptHash, ValidatorIndex,
};

use super::record::{Ceremony, Makers, piece};

/// Who has the pieces of the state that a committee's change consists of.
pub trait Pieces {
    /// A piece, by its number.
    fn piece(&self, number: u32) -> Option<Arc<[u8]>>;
}

impl Pieces for PagedMap<u32, Arc<[u8]>> {
    fn piece(&self, number: u32) -> Option<Arc<[u8]>> {
        self.get(&number).cloned()
    }
}

/// One ceremony, as its pieces have it, and what is known of its dealings. Copies know the same.
#[derive(Clone)]
pub struct Case(Arc<Known>);

struct Known {
    id: CeremonyId,
    terms: Terms,
    dealings: Mutex<SortedMap<DealingName, Verdict>>,
    /// The dealings that were last added up, and what came of it.
    sum: Mutex<Option<Added>>,
}

/// Dealings, and what they make, if that is anything.
type Added = (Vec<DealingName>, Option<Arc<Sum>>);

/// A dealing, if it is valid; empty until somebody has looked.
type Verdict = Arc<OnceLock<Option<Arc<Dealing>>>>;

impl Case {
    /// The ceremony's terms follow from the pieces. None if it cannot be held: a key comes twice.
    #[must_use]
    pub fn open(ceremony: &Ceremony, dealers: &Committee) -> Option<Self> {
        let members = ceremony.seats.iter().map(|seat| Recipient {
            identity: seat.identity,
            encryption_key: seat.encryption_key,
        });
        let previous = (ceremony.makers == Makers::Sitting).then(|| Previous {
            transcript: TranscriptHash([0; 32]),
            quorum: dealers.quorum(),
            group_key: *dealers.group_key(),
            members: dealers.members().to_vec(),
        });
        let (id, quorum) = (ceremony.id, ceremony.quorum);
        let mut terms = Terms::ordered(id, members.collect(), quorum, previous).ok()?;
        if ceremony.makers == Makers::Beacon {
            let dealers = dealers.members().iter();
            terms = terms.dealt_by(dealers.map(|member| member.identity).collect());
        }
        Some(Self(Arc::new(Known {
            id,
            terms,
            dealings: Mutex::default(),
            sum: Mutex::default(),
        })))
    }

    /// Who deals what to whom.
    #[must_use]
    pub fn terms(&self) -> &Terms {
        &self.0.terms
    }

    /// Whether enough dealings count.
    pub(crate) fn suffices(&self, ceremony: &Ceremony) -> bool {
        ceremony.counted().len() >= usize::from(self.0.terms.dealings_needed())
    }

    /// A member's dealing, if it is valid. Whoever asks for one that somebody looks at waits for that.
    pub(crate) fn valid(
        &self,
        pieces: &dyn Pieces,
        dealer: ValidatorIndex,
    ) -> Option<(DealingName, Arc<Dealing>)> {
        let body = body(pieces, dealer);
        let hash = Blake3::new(DomainTag::DealingHash).chain(&body).finish();
        let name = (dealer, DealingHash(hash));
        let verdict = Arc::clone(guard(&self.0.dealings).entry(name).or_default());
        let validate = || {
            let valid = self.0.terms.validate(dealer, &body, &Sequential);
            valid.ok().map(Arc::new)
        };
        let dealing = verdict.get_or_init(validate).clone()?;
        Some((name, dealing))
    }

    /// What the dealings that count make. None if they are too few, or make no key.
    #[must_use]
    pub fn sum(&self, pieces: &dyn Pieces, ceremony: &Ceremony) -> Option<Arc<Sum>> {
        if !self.suffices(ceremony) {
            return None;
        }
        let counted = ceremony.counted();
        let dealings = counted.iter().map(|dealer| self.valid(pieces, *dealer));
        let dealings: Vec<_> = dealings.collect::<Option<_>>()?;
        let names: Vec<DealingName> = dealings.iter().map(|(name, _)| *name).collect();
        let mut known = guard(&self.0.sum);
        if let Some((of, sum)) = &*known
            && *of == names
        {
            return sum.clone();
        }
        let sum = Sum::new(&self.0.terms, dealings).ok().map(Arc::new);
        *known = Some((names, sum.clone()));
        sum
    }
}

/// The bytes of a dealing, from its parts.
fn body(pieces: &dyn Pieces, dealer: ValidatorIndex) -> Vec<u8> {
    let parts = (0..).map_while(|part| pieces.piece(piece::part(dealer, part)));
    parts.flat_map(|part| part.to_vec()).collect()
}

/// The newest ceremony, with the committee whose members deal in it.
#[must_use]
pub fn ceremony(pieces: &dyn Pieces) -> Option<(Ceremony, Committee)> {
    let ceremony = Ceremony::from_bytes(&pieces.piece(piece::CEREMONY)?).ok()?;
    let dealers = Committee::from_bytes(&pieces.piece(piece::DEALERS)?).ok()?;
    Some((ceremony, dealers))
}

/// The shard's losses.
#[must_use]
pub fn losses(pieces: &dyn Pieces) -> Losses {
    let bytes = pieces.piece(piece::LOSSES);
    let losses = bytes.and_then(|bytes| Losses::from_bytes(&bytes).ok());
    losses.unwrap_or_default()
}

/// How many ceremonies are remembered: on the beacon's chain its own and those of lost shards run at once.
const CASES: usize = 4;

/// The last ceremonies that somebody looked at.
#[derive(Default)]
pub(crate) struct Judge {
    last: Mutex<VecDeque<Case>>,
    #[cfg(feature = "test-utils")]
    pub(crate) staged: Mutex<super::staged::Staged>,
}

impl Judge {
    pub(crate) fn case(&self, ceremony: &Ceremony, dealers: &Committee) -> Option<Case> {
        let mut known = guard(&self.last);
        if let Some(case) = known.iter().find(|case| case.0.id == ceremony.id) {
            return Some(case.clone());
        }
        let case = Case::open(ceremony, dealers)?;
        known.truncate(CASES - 1);
        known.push_front(case.clone());
        Some(case)
    }
}

impl std::fmt::Debug for Judge {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Judge").finish_non_exhaustive()
    }
}

fn guard<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().expect("looking at dealings does not panic")
}
