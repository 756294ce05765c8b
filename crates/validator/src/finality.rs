//! From executed headers and shares to certificates, in order of height.
//!
//! A height is final when q members signed the header that this validator computed itself; the combination is checked
//! under the group key before anybody sees it, unless the shares of all members agree on it (ADR 0020). While one batch of
//! cryptography runs, what arrives waits for the next batch, so that the batch grows with the load.
//!
//! Invariant: `certified` is the highest height such that it and all below have certificates. Peers that are ahead send
//! finished certificates instead of shares to whoever comes back. A certificate, or q shares, for a header other than the own one means that
//! the committee has failed its assumption or this machine computes wrongly: [`Finality`] reports it and stops.

use quorate_consensus::Patience;
use quorate_types::{
    Certificate, Evidence, FinalityShare, Header, HeaderHash, Height, PagedMap, PagedSet,
    Signature, SortedMap, Timestamp, ValidatorIndex,
};

use crate::job::Job;
use crate::lag::UNCERTIFIED_HEIGHTS;
use crate::step::Effect;
use crate::verdict::{Candidate, CandidateVerdict, Proof};

/// How far above the certified height shares and certificates of others are kept. Drivers stop reading a peer's finality
/// stream beyond it; bounds memory to n entries a height.
pub const FINALITY_WINDOW: u64 = 4096;

/// Most heights in one batch of cryptography: bounds how long a batch may take.
const BATCH_HEIGHTS_MAX: usize = 64;

/// Where finality stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FinalityStatus {
    /// All heights up to this one have certificates.
    pub certified: Height,
    /// The highest executed height.
    pub executed: Height,
}

impl FinalityStatus {
    /// Whether so many heights wait for their certificates that own blocks carry nothing: what they bring would only wait as well,
    /// and take up memory.
    #[must_use]
    pub const fn is_far_behind(&self) -> bool {
        self.executed.0.saturating_sub(self.certified.0) > UNCERTIFIED_HEIGHTS
    }
}

/// What a peer may say about a height.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Said {
    Share,
    Certificate,
}

#[derive(Debug, Default)]
struct Slot {
    /// The own header, once executed.
    header: Option<(HeaderHash, Header)>,
    /// The first share of each member.
    shares: SortedMap<ValidatorIndex, (HeaderHash, Signature)>,
    /// Finished signatures that peers offered, not yet checked.
    offered: SortedMap<ValidatorIndex, (HeaderHash, Signature)>,
    /// When a quorum's shares were there.
    quorum_at: Option<Timestamp>,
    /// The committee's signature over the own header.
    signature: Option<Signature>,
    /// Whether a batch that holds this height is under way.
    busy: bool,
}

/// Collects shares into certificates.
#[derive(Debug)]
pub(crate) struct Finality {
    now: Timestamp,
    quorum: usize,
    patience: Patience<Height>,
    certified: Height,
    executed: Height,
    slots: PagedMap<Height, Slot>,
    /// Heights of which something was heard since a batch last looked at them.
    changed: PagedSet<Height>,
    /// Since when a batch is under way, and the fewest shares that something in it rests on.
    busy: Option<(Timestamp, usize)>,
    /// What was looked at and does not verify: the same peer's next word of that kind for that height is not heard.
    convicted: PagedSet<(Height, ValidatorIndex, Said)>,
}

impl Finality {
    /// Time passed.
    pub(crate) fn tick(&mut self, now: Timestamp, out: &mut Vec<Effect>) {
        self.now = self.now.max(now);
        let mut news = false;
        while let Some(height) = self.patience.take_due(self.now) {
            news |= self.changed.insert(height);
        }
        if news {
            self.next_batch(out);
        }
    }

    /// Something else is about to be verified under the committee's key: what has a quorum's shares joins it, for that costs little
    /// beside the pairings.
    pub(crate) fn join(&mut self, out: &mut Vec<Effect>) {
        self.changed.extend(self.patience.take_all());
        self.start_batch(true, out);
    }

    /// When to call [`Self::tick`] at the latest.
    pub(crate) fn deadline(&self) -> Option<Timestamp> {
        self.patience.deadline()
    }

    /// Starts above the `certified` height.
    pub(crate) fn new(members: usize, quorum: usize, certified: Height) -> Self {
        Self {
            now: Timestamp(0),
            quorum,
            patience: Patience::new(members, quorum),
            certified,
            executed: certified,
            slots: PagedMap::new(),
            changed: PagedSet::new(),
            busy: None,
            convicted: PagedSet::new(),
        }
    }

    pub(crate) const fn status(&self) -> FinalityStatus {
        FinalityStatus {
            certified: self.certified,
            executed: self.executed,
        }
    }

    /// The own header of `height`, if it is executed and not certified yet.
    #[cfg(test)]
    pub(crate) fn waits_for(&self, height: Height) -> bool {
        self.slots
            .get(&height)
            .is_some_and(|slot| slot.header.is_some() && slot.signature.is_none())
    }

    /// The own header of a height that was just executed, and its hash.
    pub(crate) fn executed(&mut self, header: Header, hash: HeaderHash, out: &mut Vec<Effect>) {
        self.executed = self.executed.max(header.height);
        if header.height <= self.certified {
            return;
        }
        let slot = self.changed_slot(header.height);
        slot.header = Some((hash, header));
        self.next_batch(out);
    }

    /// A peer's share. The first of each member and height counts.
    pub(crate) fn share(
        &mut self,
        from: ValidatorIndex,
        share: FinalityShare,
        out: &mut Vec<Effect>,
    ) {
        if self.within_window(share.height)
            && !self.convicted.contains(&(share.height, from, Said::Share))
        {
            self.add_share(from, share, out);
        }
    }

    /// The own share, of a height that was executed: it counts however far finality is behind, for nobody streams it again.
    pub(crate) fn own_share(
        &mut self,
        me: ValidatorIndex,
        share: FinalityShare,
        out: &mut Vec<Effect>,
    ) {
        if share.height > self.certified {
            self.add_share(me, share, out);
        }
    }

    fn add_share(&mut self, from: ValidatorIndex, share: FinalityShare, out: &mut Vec<Effect>) {
        let (now, quorum) = (self.now, self.quorum);
        let slot = self.changed_slot(share.height);
        slot.shares
            .entry(from)
            .or_insert((share.header_hash, share.signature));
        if slot.shares.len() >= quorum {
            slot.quorum_at.get_or_insert(now);
        }
        self.next_batch(out);
    }

    /// A certificate that a peer offers.
    pub(crate) fn certificate(
        &mut self,
        from: ValidatorIndex,
        certificate: &Certificate,
        out: &mut Vec<Effect>,
    ) {
        let height = certificate.header.height;
        if !self.within_window(height)
            || self.convicted.contains(&(height, from, Said::Certificate))
        {
            return;
        }
        let slot = self.changed_slot(height);
        let hash = match &slot.header {
            Some((hash, own)) if *own == certificate.header => *hash,
            _ => certificate.header.hash(),
        };
        let offer = (hash, certificate.signature);
        slot.offered.entry(from).or_insert(offer);
        self.next_batch(out);
    }

    /// The answer to a [`Job::Finality`].
    pub(crate) fn verdicts(&mut self, verdicts: Vec<CandidateVerdict>, out: &mut Vec<Effect>) {
        if let Some((since, shares)) = self.busy.take() {
            self.patience.learn(shares, since, self.now);
        }
        for verdict in verdicts {
            self.verdict(verdict, out);
        }
        self.emit_certificates(out);
        self.next_batch(out);
    }

    fn changed_slot(&mut self, height: Height) -> &mut Slot {
        self.changed.insert(height);
        self.slots.entry(height).or_default()
    }

    fn within_window(&self, height: Height) -> bool {
        height > self.certified && height.0 - self.certified.0 <= FINALITY_WINDOW
    }

    fn verdict(&mut self, verdict: CandidateVerdict, out: &mut Vec<Effect>) {
        let Some(slot) = self.slots.get_mut(&verdict.height) else {
            return;
        };
        slot.busy = false;
        let height = verdict.height;
        self.changed.insert(height);
        let bad_shares = verdict
            .bad_shares
            .iter()
            .map(|author| (*author, Said::Share));
        let bad_offer = verdict.bad_offer.map(|from| (from, Said::Certificate));
        for (author, said) in bad_shares.chain(bad_offer) {
            match said {
                Said::Share => {
                    slot.shares.remove(&author);
                    self.patience.convict(author);
                }
                Said::Certificate => drop(slot.offered.remove(&author)),
            }
            if self.convicted.insert((height, author, said)) {
                let evidence = Evidence::BadFinalityShare { author, height };
                out.push(Effect::Evidence(evidence, Vec::new()));
            }
        }
        let Some(signature) = verdict.signature else {
            return;
        };
        match &slot.header {
            Some((own, _)) if *own == verdict.header_hash => slot.signature = Some(signature),
            Some((own, _)) => out.push(Effect::Diverged {
                height: verdict.height,
                own: *own,
                certified: verdict.header_hash,
            }),
            None => {}
        }
    }

    /// Hands out what is certified, as far as there is no gap.
    fn emit_certificates(&mut self, out: &mut Vec<Effect>) {
        while let Some((_, slot)) = self.slots.pop_first_if(|height, slot| {
            *height == self.certified.next() && slot.signature.is_some()
        }) {
            self.certified = self.certified.next();
            if let (Some((_, header)), Some(signature)) = (slot.header, slot.signature) {
                out.push(Effect::Certified(Box::new(Certificate {
                    header,
                    signature,
                })));
            }
        }
        let certified = self.certified;
        self.convicted.retain(|(height, _, _)| *height > certified);
    }

    /// Starts a batch over everything that may be final now, unless one is under way.
    fn next_batch(&mut self, out: &mut Vec<Effect>) {
        self.start_batch(false, out);
    }

    /// As [`Self::next_batch`]; `at_once`: without waiting for the last shares.
    fn start_batch(&mut self, at_once: bool, out: &mut Vec<Effect>) {
        if self.busy.is_some() {
            return;
        }
        let mut candidates = Vec::new();
        let mut least = usize::MAX;
        while candidates.len() < BATCH_HEIGHTS_MAX
            && let Some(height) = self.changed.pop_first()
        {
            // A height that is certified has no slot any more.
            let Some(slot) = self.slots.get_mut(&height) else {
                continue;
            };
            let Some(candidate) = slot.candidate(height, self.quorum, &self.patience) else {
                continue;
            };
            if let Proof::Shares(shares) = &candidate.proof {
                let since = slot.quorum_at.unwrap_or(self.now);
                // Liars' shares are looked at one by one: for those others are always waited for.
                let joins = at_once && shares.doubted.is_empty();
                if !joins && self.patience.waits(height, shares, since, self.now) {
                    continue;
                }
                least = least.min(shares.len());
            }
            slot.busy = true;
            candidates.push(candidate);
        }
        if candidates.is_empty() {
            return;
        }
        self.busy = Some((self.now, least));
        out.push(Effect::Compute(Job::Finality { candidates }));
    }
}

impl Slot {
    /// What may prove this height final: an offered signature first, then q shares over one hash.
    fn candidate(
        &self,
        height: Height,
        quorum: usize,
        patience: &Patience<Height>,
    ) -> Option<Candidate> {
        if self.busy || self.signature.is_some() || self.header.is_none() {
            return None;
        }
        if let Some((from, (header_hash, signature))) = self.offered.first_key_value() {
            return Some(Candidate {
                height,
                header_hash: *header_hash,
                proof: Proof::Signature {
                    from: *from,
                    signature: *signature,
                },
            });
        }
        if self.shares.len() < quorum {
            return None;
        }
        let mut by_hash: SortedMap<HeaderHash, Vec<(ValidatorIndex, Signature)>> = SortedMap::new();
        for (author, (hash, signature)) in &self.shares {
            by_hash
                .entry(*hash)
                .or_default()
                .push((*author, *signature));
        }
        let (header_hash, shares) = by_hash
            .into_iter()
            .find(|(_, shares)| shares.len() >= quorum)?;
        Some(Candidate {
            height,
            header_hash,
            proof: Proof::Shares(patience.select(shares)),
        })
    }
}

#[cfg(test)]
mod tests;
