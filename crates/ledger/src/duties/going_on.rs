//! How a ceremony on a log goes on, whomever it makes shares for.

use quorate_crypto::identity;
use quorate_crypto::pvss::{Parameters, verify_key_proof};
use quorate_types::{Deal, DomainTag, Enrol, Height, Ready, RejectCode, ValidatorIndex};

use super::judge::{Case, Pieces};
use super::record::{Ceremony, Dealt, Holder, Judged, Made, piece};
use super::{JUDGED_AFTER, once};

/// What came of a look at a ceremony.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Looked {
    /// Nothing is due.
    Nothing,
    /// The ceremony is further.
    News,
    /// A quorum of its dealers lies: it makes no key.
    Void,
}

/// Looks at one dealing, or adds up those that count.
pub(super) fn look(
    case: &Case,
    pieces: &dyn Pieces,
    ceremony: &mut Ceremony,
    height: Height,
) -> Looked {
    if ceremony.made.is_some() {
        return Looked::Nothing;
    }
    let due = |since: Height| since.0.saturating_add(JUDGED_AFTER) <= height.0;
    if case.suffices(ceremony) {
        let judged = ceremony.dealings.iter().filter_map(|dealt| dealt.judged);
        let last = judged.map(|judged| judged.height).max().unwrap_or_default();
        if !due(last) {
            return Looked::Nothing;
        }
        let Some(sum) = case.sum(pieces, ceremony) else {
            return Looked::Void;
        };
        ceremony.made = Some(Made {
            transcript: sum.hash(),
            keys: sum.keys().clone(),
        });
        return Looked::News;
    }
    let Some(place) = next_to_judge(ceremony) else {
        return Looked::Nothing;
    };
    let Dealt {
        dealer, complete, ..
    } = ceremony.dealings[place];
    if !complete.is_some_and(due) {
        return Looked::Nothing;
    }
    let counts = case.valid(pieces, dealer).is_some();
    ceremony.dealings[place].judged = Some(Judged { height, counts });
    Looked::News
}

/// Where the dealing stands that has been complete for longest and is not judged.
fn next_to_judge(ceremony: &Ceremony) -> Option<usize> {
    let waiting = ceremony.dealings.iter().enumerate();
    let waiting = waiting.filter(|(_, dealt)| dealt.judged.is_none());
    let waiting = waiting.filter_map(|(place, dealt)| Some((dealt.complete?, place)));
    waiting.min().map(|(_, place)| place)
}

impl Ceremony {
    /// Takes a part of a dealing. Gives the number of its piece.
    pub(super) fn take_part(
        &mut self,
        dealer: ValidatorIndex,
        deal: &Deal,
        height: Height,
    ) -> Result<u32, RejectCode> {
        let known = self.dealings.iter();
        let known = known.filter(|dealt| dealt.dealer == dealer).count();
        if known == 0 {
            self.dealings.push(Dealt {
                dealer,
                parts: 0,
                complete: None,
                judged: None,
            });
        }
        let dealings = self.dealings.iter_mut();
        let mut dealings = dealings.filter(|dealt| dealt.dealer == dealer);
        let dealt = dealings.next().ok_or(RejectCode::NoValidator)?;
        if dealt.complete.is_some() || deal.part != dealt.parts {
            return Err(RejectCode::BadSequence);
        }
        let size = u16::try_from(self.seats.len()).unwrap_or(u16::MAX);
        let whole = Parameters::new(size, &[self.quorum]);
        let whole = whole.map_or(0, |parameters| parameters.dealing_bytes());
        let part = usize::from(Deal::PART_BYTES);
        let left = whole.saturating_sub(usize::from(deal.part) * part);
        if deal.bytes.len() != left.min(part) {
            return Err(RejectCode::BadEncoding);
        }
        dealt.parts += 1;
        dealt.complete = (left <= part).then_some(height);
        Ok(piece::part(dealer, deal.part))
    }

    /// Takes a next member's word that it has its share.
    pub(super) fn take_holder(
        &mut self,
        case: Option<Case>,
        member: ValidatorIndex,
        ready: &Ready,
        checked: &mut bool,
    ) -> Result<(), RejectCode> {
        let made = self.made.as_ref().ok_or(RejectCode::OtherEpoch)?;
        if self.ready.iter().any(|holder| holder.member == member) {
            return Err(RejectCode::DoneAlready);
        }
        once(checked)?;
        let public = made.keys.parse(self.quorum);
        let public = public.map_err(|_| RejectCode::BadSignature)?;
        let case = case.ok_or(RejectCode::BadSignature)?;
        let message = case.terms().completion_message(&made.transcript);
        public
            .verify_share(member, &message, &ready.share)
            .map_err(|_| RejectCode::BadSignature)?;
        self.ready.push(Holder {
            member,
            rules: ready.rules,
        });
        Ok(())
    }
}

/// Requires that whoever enrols holds its identity, and the key that its share is to be encrypted to.
pub(super) fn require_signed(
    enrol: &Enrol,
    context: &[u8],
    checked: &mut bool,
) -> Result<(), RejectCode> {
    once(checked)?;
    let by = &enrol.identity;
    identity::require_holder(by).map_err(|_| RejectCode::BadSignature)?;
    let signed = enrol.signed_bytes();
    identity::verify(by, DomainTag::Enrol, &signed, &enrol.signature)
        .map_err(|_| RejectCode::BadSignature)?;
    verify_key_proof(&enrol.encryption_key, context, &enrol.proof)
        .map_err(|_| RejectCode::BadSignature)
}
