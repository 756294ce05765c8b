//! [`Cryptography`] with real keys.

use std::collections::VecDeque;
use std::sync::{Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use quorate_consensus::{BlockError, Proposal, Shares, VerifiedBlock, Verifier, VerifierError};
use quorate_crypto::{
    CombineError, HashedMessage, IdentitySecret, IndexedShare, KeysError, ReadSignature,
    ShareSecret, ThresholdPublic,
};
use quorate_types::{
    Block, BlockBuilder, Committee, DomainTag, FinalityShare, HeaderHash, Height, RandomRound,
    RandomShare, Round, RulesNumber, Signature, ThresholdKey, ValidatorIndex,
};

use crate::cryptography::{Cryptography, ProposalError};
use crate::job::{Verdicts, Verification};
use crate::verdict::{Candidate, CandidateVerdict, CoinVerdict, Deceit, Proof, Signed};

/// A coin's shares are combined a moment after the own one was signed, a header's a round later.
const SIGNED_KEPT: usize = 16;
/// Most results that rest on agreement alone. Beyond it, everything is verified at once until a review has caught up.
const UNREVIEWED_MAX: usize = 4096;

/// Why keys do not make a validator.
#[derive(Debug, thiserror::Error)]
pub enum KeyError {
    /// The identity key is no member's.
    #[error("the identity key is not a member's of this committee")]
    NotMember,
    /// The share does not belong to the member with this identity.
    #[error("the threshold share is not that of member {index}")]
    ForeignShare {
        /// The member.
        index: ValidatorIndex,
    },
    /// The committee's keys do not parse, or are not of one polynomial.
    #[error(transparent)]
    Committee(#[from] KeysError),
    /// The committee's identity keys do not parse.
    #[error(transparent)]
    Identity(#[from] VerifierError),
}

/// The real thing: Ed25519 identities, threshold BLS on BLS12-381.
pub struct BlsCryptography {
    committee: Committee,
    me: ValidatorIndex,
    verifier: Verifier,
    threshold: ThresholdPublic,
    identity: IdentitySecret,
    share: ShareSecret,
    /// Messages whose shares were signed here lately, newest last: their combination is verified next.
    signed: Mutex<VecDeque<HashedMessage>>,
    /// What was taken because all members' shares agree on it, and not verified yet.
    agreed: Mutex<Vec<Agreed>>,
}

/// What shares are combined for.
#[derive(Clone, Copy)]
enum Aim {
    /// Taken as soon as all members' shares agree on it, and reviewed later.
    Agreed(Signed),
    /// A round of randomness. It is verified first: strangers get it, and nobody can take it back.
    Random(RandomRound),
}

/// A signature on which the shares of all members agree.
struct Agreed {
    of: Signed,
    /// The message, if it was at hand.
    message: Option<HashedMessage>,
    /// `None` if the log has something else.
    signature: Option<ReadSignature>,
    shares: Vec<IndexedShare>,
}

impl BlsCryptography {
    /// Checks that the secrets are those of a member and takes them. The term is under the first rules, unless
    /// [`BlsCryptography::under`] says otherwise.
    ///
    /// # Errors
    /// [`KeyError`].
    pub fn new(
        committee: Committee,
        identity: IdentitySecret,
        share: ShareSecret,
    ) -> Result<Self, KeyError> {
        let me = committee
            .index_of(&identity.public())
            .ok_or(KeyError::NotMember)?;
        let keys: Vec<ThresholdKey> = committee
            .members()
            .iter()
            .map(|member| member.share_key)
            .collect();
        if share.public_key() != keys[me.position()] {
            return Err(KeyError::ForeignShare { index: me });
        }
        let threshold = ThresholdPublic::parse(
            committee.group_key(),
            &keys,
            usize::from(committee.quorum()),
        )?;
        let verifier = Verifier::new(&committee)?;
        Ok(Self {
            committee,
            me,
            verifier,
            threshold,
            identity,
            share,
            signed: Mutex::default(),
            agreed: Mutex::default(),
        })
    }

    /// For a term under these rules: [`Verifier::under`].
    #[must_use]
    pub fn under(mut self, rules: RulesNumber) -> Self {
        self.verifier = self.verifier.under(rules);
        self
    }

    /// The validator's index.
    #[must_use]
    pub const fn me(&self) -> ValidatorIndex {
        self.me
    }

    /// The committee.
    #[must_use]
    pub const fn committee(&self) -> &Committee {
        &self.committee
    }

    fn sign(&self, message: &[u8]) -> Signature {
        let message = HashedMessage::new(message);
        let signature = self.share.sign_hashed(&message);
        let mut signed = self.signed.lock().unwrap_or_else(PoisonError::into_inner);
        if signed.len() == SIGNED_KEPT {
            signed.pop_front();
        }
        signed.push_back(message);
        signature
    }

    /// The signatures that shares make, and whose shares are bad. What all members agree on takes no pairing now (ADR 0020); one
    /// equation has all of the rest.
    fn combine(&self, items: &[(Aim, &Shares)]) -> Vec<Outcome> {
        let mut outcomes = Vec::with_capacity(items.len());
        let mut rest = Vec::new();
        for (position, (aim, shares)) in items.iter().enumerate() {
            let agreed = match aim {
                Aim::Agreed(of) => self.take_agreed(*of, &shares.trusted),
                Aim::Random(_) => None,
            };
            let mut bad = Vec::new();
            if agreed.is_none() {
                let message = match aim {
                    Aim::Agreed(of) => self.message(of),
                    Aim::Random(round) => HashedMessage::new(&round.signing_bytes()),
                };
                let shares = self.admit_doubted(&message, shares, &mut bad);
                if shares.len() >= self.threshold.threshold() {
                    rest.push((position, message, shares));
                }
            }
            outcomes.push((agreed, bad));
        }
        let given: Vec<(&HashedMessage, &[IndexedShare])> = rest
            .iter()
            .map(|(_, message, shares)| (message, shares.as_slice()))
            .collect();
        let combined = self.threshold.combine_many(&given);
        for ((position, _, _), combined) in rest.iter().zip(combined) {
            let (signature, found) = split(combined);
            let (known, bad) = &mut outcomes[*position];
            *known = signature;
            bad.extend(found);
        }
        outcomes
    }

    /// What all members' shares agree on, if they do; it is noted for the next review.
    fn take_agreed(&self, of: Signed, shares: &[IndexedShare]) -> Option<Signature> {
        if self.agreed().len() >= UNREVIEWED_MAX {
            return None;
        }
        let signature = self.threshold.agreed(shares)?;
        let message = self.signed_lately(&self.bytes_of(&of));
        self.agreed().push(Agreed {
            of,
            message,
            signature: Some(signature),
            shares: shares.to_vec(),
        });
        Some(*signature.bytes())
    }

    /// The shares to combine: those of members that lied before only if others are too few, and each only if it verifies.
    fn admit_doubted(
        &self,
        message: &HashedMessage,
        shares: &Shares,
        bad: &mut Vec<ValidatorIndex>,
    ) -> Vec<IndexedShare> {
        let mut admitted = shares.trusted.clone();
        for (member, share) in &shares.doubted {
            if admitted.len() >= self.threshold.threshold() {
                break;
            }
            let verified = self.threshold.verify_share(*member, message.bytes(), share);
            match verified {
                Ok(()) => admitted.push((*member, *share)),
                Err(_) => bad.push(*member),
            }
        }
        admitted
    }

    fn agreed(&self) -> MutexGuard<'_, Vec<Agreed>> {
        self.agreed.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn bytes_of(&self, signed: &Signed) -> Vec<u8> {
        match signed {
            Signed::Coin(round) => self.committee.coin_message(*round).to_vec(),
            Signed::Header { hash, .. } => hash.signing_bytes().to_vec(),
        }
    }

    fn message(&self, signed: &Signed) -> HashedMessage {
        let bytes = self.bytes_of(signed);
        let known = self.signed_lately(&bytes);
        known.unwrap_or_else(|| HashedMessage::new(&bytes))
    }

    fn signed_lately(&self, message: &[u8]) -> Option<HashedMessage> {
        let signed = self.signed.lock().unwrap_or_else(PoisonError::into_inner);
        let known = signed.iter().rev().find(|known| known.bytes() == message);
        known.cloned()
    }
}

impl Cryptography for BlsCryptography {
    fn propose(
        &self,
        proposal: &Proposal,
        timestamp_ms: u64,
        payload: &[Bytes],
    ) -> Result<VerifiedBlock, ProposalError> {
        let round = proposal.round;
        let coin_share = match proposal.shares_coin {
            true => self.sign(&self.committee.coin_message(round)),
            false => Signature::NONE,
        };
        let builder = BlockBuilder::with_format(
            self.verifier.format(),
            &self.committee.chain(),
            self.committee.shard(),
            self.committee.epoch(),
            self.me,
            round,
            timestamp_ms,
            &proposal.parents,
            &coin_share,
            payload.iter().map(Bytes::as_ref),
        );
        let signature = self
            .identity
            .sign(DomainTag::BlockSignature, builder.digest());
        let block = builder.finish(&signature)?;
        Ok(self.verifier.recovered(block)?)
    }

    fn verify_block(&self, block: Block) -> Result<VerifiedBlock, BlockError> {
        self.verifier.verify(block)
    }

    fn recovered_block(&self, block: Block) -> Result<VerifiedBlock, BlockError> {
        self.verifier.recovered(block)
    }

    fn sign_coin(&self, round: Round) -> Signature {
        self.share.sign_share(&self.committee.coin_message(round))
    }

    fn combine_coin(&self, round: Round, shares: &Shares) -> CoinVerdict {
        let coins = vec![(round, shares.clone())];
        let work = Verification {
            coins,
            ..Verification::default()
        };
        self.judge(&work).coins.remove(0)
    }

    fn sign_share(&self, height: Height, header_hash: HeaderHash) -> FinalityShare {
        FinalityShare {
            height,
            header_hash,
            signature: self.sign(&header_hash.signing_bytes()),
        }
    }

    fn sign_random(&self, round: RandomRound) -> RandomShare {
        let signature = self.share.sign_share(&round.signing_bytes());
        RandomShare { round, signature }
    }

    fn combine_random(&self, round: RandomRound, shares: &Shares) -> CoinVerdict {
        let random = vec![(round, shares.clone())];
        let work = Verification {
            random,
            ..Verification::default()
        };
        self.judge(&work).random.remove(0)
    }

    fn finality(&self, candidates: &[Candidate]) -> Vec<CandidateVerdict> {
        let candidates = candidates.to_vec();
        let work = Verification {
            candidates,
            ..Verification::default()
        };
        self.judge(&work).candidates
    }

    fn judge(&self, work: &Verification) -> Verdicts {
        let coins = work.coins.iter();
        let mut shares: Vec<(Aim, &Shares)> = coins
            .map(|(round, shares)| (Aim::Agreed(Signed::Coin(*round)), shares))
            .collect();
        let (mut by_shares, mut offers) = (Vec::new(), Vec::new());
        for candidate in &work.candidates {
            match &candidate.proof {
                Proof::Shares(of_members) => {
                    let (height, hash) = (candidate.height, candidate.header_hash);
                    let of = Signed::Header { height, hash };
                    shares.push((Aim::Agreed(of), of_members));
                    by_shares.push(candidate);
                }
                Proof::Signature { from, signature } => {
                    let message = candidate.header_hash.signing_bytes();
                    offers.push((candidate, *from, message, *signature));
                }
            }
        }
        let random = work.random.iter();
        shares.extend(random.map(|(round, shares)| (Aim::Random(*round), shares)));
        let mut combined = self.combine(&shares).into_iter();
        let verdict = |(signature, bad)| CoinVerdict { signature, bad };
        let coins = combined.by_ref().take(work.coins.len());
        let coins = coins.map(verdict).collect();
        let verdicts = by_shares.into_iter().zip(combined.by_ref());
        let mut candidates: Vec<_> = verdicts
            .map(|(candidate, (signature, bad))| {
                CandidateVerdict::on_shares(candidate, signature, bad)
            })
            .collect();
        let random = combined.map(verdict).collect();
        let items: Vec<_> = offers
            .iter()
            .map(|(_, _, message, signature)| (message.as_slice(), *signature))
            .collect();
        let invalid = self.threshold.group().verify_many(&items);
        let invalid = invalid.err().unwrap_or_default();
        for (position, (candidate, from, _, signature)) in offers.into_iter().enumerate() {
            let verifies = !invalid.contains(&position);
            candidates.push(CandidateVerdict::on_offer(
                candidate, from, signature, verifies,
            ));
        }
        Verdicts {
            coins,
            candidates,
            random,
        }
    }

    fn review(&self, coins: &[(Round, Signature)]) -> Vec<Deceit> {
        let mut agreed = std::mem::take(&mut *self.agreed());
        agreed.extend(coins.iter().map(|(round, signature)| Agreed {
            of: Signed::Coin(*round),
            message: None,
            signature: ReadSignature::parse(signature).ok(),
            shares: Vec::new(),
        }));
        let messages = agreed.iter_mut().map(|agreed| {
            let message = agreed.message.take();
            message.unwrap_or_else(|| HashedMessage::new(&self.bytes_of(&agreed.of)))
        });
        let messages: Vec<HashedMessage> = messages.collect();
        let (read, unread): (Vec<usize>, Vec<usize>) =
            (0..agreed.len()).partition(|place| agreed[*place].signature.is_some());
        let items = read.iter().filter_map(|place| {
            let signature = agreed[*place].signature.as_ref()?;
            Some((&messages[*place], signature))
        });
        let items: Vec<_> = items.collect();
        let invalid = self.threshold.group().verify_read(&items);
        let invalid = invalid.err().unwrap_or_default().into_iter();
        let deceit = |position: usize| {
            let Agreed { of, shares, .. } = &agreed[position];
            let message = messages[position].bytes();
            let liars = self.threshold.verify_shares_batch(message, shares);
            Deceit {
                of: *of,
                liars: liars.err().unwrap_or_default(),
            }
        };
        let invalid = invalid.map(|item| read[item]).chain(unread);
        invalid.map(deceit).collect()
    }
}

/// The signature that shares made, if they made one, and whose are bad.
type Outcome = (Option<Signature>, Vec<ValidatorIndex>);

fn split(outcome: Result<quorate_crypto::Combined, CombineError>) -> Outcome {
    match outcome {
        Ok(combined) => (Some(combined.signature), combined.bad),
        Err(CombineError::NotEnough { bad, .. }) => (None, bad),
        // The engine hands over distinct members of the committee only.
        Err(error) => unreachable!("shares by distinct members: {error}"),
    }
}
