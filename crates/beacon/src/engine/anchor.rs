//! Shards' certificates in the beacon's log, and certificates that contradict each other.

use alloc::boxed::Box;
use alloc::vec::Vec;

use quorate_types::{Certificate, Epoch, EpochRecordHash, HeaderHash, Height, ShardId, TermStart};

use super::Beacon;
use super::effect::Effect;
use super::error::BeaconError;
use super::state::{Anchor, Ended, Shard, Term};
use super::turn::TURNS_FROM;
#[cfg(test)]
use crate::tests::Mutation;

impl Beacon {
    /// Anchors a certificate: from then on it is irrevocable, even if the shard is lost. A term's last certificate hands
    /// over to the next committee.
    pub(super) fn anchor(
        &mut self,
        certificate: &Certificate,
        effects: &mut Vec<Effect>,
    ) -> Result<(), BeaconError> {
        let header = &certificate.header;
        let shard = header.shard;
        let state = self.shard(shard)?;
        self.require_chain_of(shard, header.chain)?;
        if state.stopped.is_some() {
            return self.anchor_stopped(certificate);
        }
        if state.forked {
            return Err(BeaconError::Forked { shard });
        }
        let key = state.term.key;
        if header.epoch != key.epoch {
            return Err(self.refuse_other_term(state, certificate));
        }
        self.require_above(state, certificate)?;
        self.require_certified(&state.term, certificate)?;
        let anchor = Anchor {
            height: header.height,
            hash: Some(header.hash()),
            epoch: self.state.record.epoch,
        };
        let names = self.rules >= TURNS_FROM && header.epoch_record != EpochRecordHash::ZERO;
        let hears = state.hears || names;
        let Some(found) = header.successor() else {
            let state = self.shard_mut(shard);
            (state.anchor, state.hears) = (anchor, hears);
            return Ok(());
        };
        let start = TermStart {
            height: header.height,
            round: header.leader_round,
        };
        let next = state.successor.as_ref().map(|next| {
            let committee = next.committee.clone().starting(start);
            (committee, next.drawn)
        });
        let next = next.filter(|(committee, _)| committee.hash() == found);
        let Some((committee, drawn)) = next else {
            return Err(BeaconError::OtherSuccessor { shard, found });
        };
        let last = (header.height, anchor.hash);
        let term = Term::new(committee, header.height.next());
        self.go_over(term, drawn, last, anchor, effects);
        self.issue_if_all_turned(effects);
        Ok(())
    }

    /// A committee that was drawn for this epoch speaks for a shard from now on. Of the term before nothing counts above the height `last`,
    /// where it ended with this header if that is known.
    pub(super) fn go_over(
        &mut self,
        term: Term,
        drawn: Epoch,
        (last, header): (Height, Option<HeaderHash>),
        anchor: Anchor,
        effects: &mut Vec<Effect>,
    ) {
        let (shard, size) = (term.key.shard, term.committee.size());
        effects.push(Effect::HandedOver {
            shard,
            last,
            key: Box::new(term.key),
        });
        let state = self.shard_mut(shard);
        let ended = Ended {
            term: state.term.clone(),
            last,
            header,
            forked: false,
        };
        *state = Shard {
            term,
            drawn,
            ended: Some(ended),
            anchor,
            successor: None,
            stopped: None,
            forked: false,
            hears: state.hears,
            shortfall: state.shortfall.and_then(|shortfall| shortfall.with(size)),
        };
        self.state.seats.remove(&shard);
    }

    /// Refuses a height at which, or above which, something of the shard is anchored.
    pub(super) fn require_above(
        &self,
        state: &Shard,
        certificate: &Certificate,
    ) -> Result<(), BeaconError> {
        let (shard, found) = (certificate.header.shard, certificate.header.height);
        #[cfg(test)]
        if self.is_mutant(Mutation::AnchorBack) {
            return Ok(());
        }
        let anchored = state.anchor.height;
        if found >= state.term.key.first && found > anchored {
            return Ok(());
        }
        let same = state.anchor.hash == Some(certificate.header.hash());
        if found == anchored && found >= state.term.key.first && !same {
            self.require_certified(&state.term, certificate)?;
            return Err(BeaconError::TwoCertificates {
                shard,
                height: found,
            });
        }
        Err(BeaconError::AnchorBehind {
            shard,
            anchored,
            found,
        })
    }

    /// Why a certificate of another term than the running one is refused.
    pub(super) fn refuse_other_term(
        &self,
        state: &Shard,
        certificate: &Certificate,
    ) -> BeaconError {
        let header = &certificate.header;
        let shard = header.shard;
        let wrong = BeaconError::WrongTerm {
            shard,
            expected: state.term.key.epoch,
            found: header.epoch,
        };
        let Some(ended) = &state.ended else {
            return wrong;
        };
        if header.epoch != ended.term.key.epoch {
            return wrong;
        }
        if let Err(error) = self.require_certified(&ended.term, certificate) {
            return error;
        }
        let last = ended.last;
        if header.successor().is_some() && ended.header.is_some_and(|hash| hash != header.hash()) {
            return BeaconError::TwoLast { shard, last };
        }
        if header.height > last {
            // A record has ended the term. Its committee certifies on in good faith until it hears of that.
            if ended.header.is_none() {
                return wrong;
            }
            return BeaconError::AboveLast {
                shard,
                last,
                found: header.height,
            };
        }
        BeaconError::AnchorBehind {
            shard,
            anchored: last,
            found: header.height,
        }
    }

    /// Checks a certificate's signature under a term's key, and that there are heights above it.
    pub(super) fn require_certified(
        &self,
        term: &Term,
        certificate: &Certificate,
    ) -> Result<(), BeaconError> {
        let shard = certificate.header.shard;
        let message = certificate.header.hash().signing_bytes();
        let key = &term.key.group_key;
        if !self
            .verifier
            .threshold(key, &message, &certificate.signature)
        {
            return Err(BeaconError::ShardSignature { shard });
        }
        if certificate.header.height == Height(u64::MAX) {
            return Err(BeaconError::HighestHeight { shard });
        }
        Ok(())
    }

    /// Convicts a term by two certificates: of one height, or one of them above the other, which is the last.
    ///
    /// A running term stops counting. One that is over is only told of: what is anchored of it stands, and whoever stole its
    /// old key must not be able to stop the committee that came after.
    pub(super) fn fraud(
        &mut self,
        first: &Certificate,
        second: &Certificate,
        effects: &mut Vec<Effect>,
    ) -> Result<(), BeaconError> {
        let shard = first.header.shard;
        let state = self.shard(shard)?;
        self.require_chain_of(shard, first.header.chain)?;
        self.require_chain_of(shard, second.header.chain)?;
        let term = self.known_term(shard, first)?;
        let epoch = term.key.epoch;
        let known = if state.term.key.epoch == epoch {
            state.forked
        } else {
            state.ended.as_ref().is_some_and(|ended| ended.forked)
        };
        if known {
            return Err(BeaconError::Forked { shard });
        }
        if !contradict(first, second) {
            return Err(BeaconError::NoContradiction);
        }
        self.require_certified(term, first)?;
        self.require_certified(term, second)?;
        let state = self.shard_mut(shard);
        match &mut state.ended {
            Some(ended) if ended.term.key.epoch == epoch => ended.forked = true,
            _ => state.forked = true,
        }
        effects.push(Effect::Forked { shard, epoch });
        // The next record may be days away, and others would credit both histories until then.
        if self.rules >= TURNS_FROM && self.is_forked(shard) {
            self.stop(shard, effects);
            self.issue_if_all_turned(effects);
        }
        Ok(())
    }

    /// The running term or the one before, whichever a certificate names.
    fn known_term(&self, shard: ShardId, certificate: &Certificate) -> Result<&Term, BeaconError> {
        let state = self.shard(shard)?;
        let ended = state.ended.as_ref().map(|ended| &ended.term);
        let found = certificate.header.epoch;
        [Some(&state.term), ended]
            .into_iter()
            .flatten()
            .find(|term| term.key.epoch == found)
            .ok_or(BeaconError::WrongTerm {
                shard,
                expected: state.term.key.epoch,
                found,
            })
    }
}

/// Whether an honest committee never certifies both.
#[must_use]
pub fn contradict(first: &Certificate, second: &Certificate) -> bool {
    let (one, other) = (&first.header, &second.header);
    if (one.shard, one.epoch) != (other.shard, other.epoch) {
        return false;
    }
    let above = |header: &quorate_types::Header, last: Height| header.height > last;
    let past_the_end = (one.successor().is_some() && above(other, one.height))
        || (other.successor().is_some() && above(one, other.height));
    past_the_end || (one.height == other.height && one.hash() != other.hash())
}
