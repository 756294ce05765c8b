//! Own blocks that were not output yet, and what becomes of their payload.

use bytes::Bytes;
use quorate_consensus::VerifiedBlock;
use quorate_types::{Commit, PagedMap, PagedSet, Round, ValidatorIndex};

use crate::step::Effect;

/// How many rounds above `heard` blocks carry freely.
const UNHEARD_ROUNDS: u64 = 8;

/// The own blocks of which no commit has told. Each transaction in them is given back at most once, and never while a later own
/// block carries it: it would be ordered twice.
#[derive(Debug, Default)]
pub(crate) struct OwnBlocks {
    waiting: PagedMap<Round, OwnBlock>,
    /// Own blocks of the log, until it is known whether it has all of them.
    logged: Vec<VerifiedBlock>,
    /// Those of them that will never be output.
    lost: Vec<VerifiedBlock>,
    /// Own blocks up to this round may have been forgotten, and carry again what older ones of the log carried.
    doubtful: Round,
    /// The round of the newest own block, as it was when a commit last output any.
    heard: Round,
}

/// An own block that was not output yet.
#[derive(Clone, Debug)]
struct OwnBlock {
    block: VerifiedBlock,
    /// Read back from the log: of an earlier boot.
    logged: bool,
}

impl OwnBlocks {
    /// None yet, in a term that begins above this round.
    pub(crate) fn above(start: Round) -> Self {
        Self {
            heard: start,
            ..Self::default()
        }
    }

    /// One of the log.
    pub(crate) fn recovered(&mut self, block: &VerifiedBlock) {
        self.logged.push(block.clone());
        self.add(block, true);
    }

    /// One of the log that was output before the checkpoint: no commit tells of it again.
    pub(crate) fn recovered_output(&mut self, block: &VerifiedBlock) {
        self.logged.push(block.clone());
    }

    /// A new one.
    pub(crate) fn built(&mut self, block: &VerifiedBlock) {
        self.add(block, false);
    }

    fn add(&mut self, block: &VerifiedBlock, logged: bool) {
        let round = block.round();
        let block = block.clone();
        self.waiting.insert(round, OwnBlock { block, logged });
    }

    /// How many wait to be output.
    pub(crate) fn len(&self) -> usize {
        self.waiting.len()
    }

    /// Own blocks up to this round may have been forgotten.
    pub(crate) const fn doubtful(&self) -> Round {
        self.doubtful
    }

    /// Notes such a round.
    pub(crate) fn doubt(&mut self, round: Round) {
        self.doubtful = self.doubtful.max(round);
    }

    /// A commit has told of those of `me` that it has.
    pub(crate) fn output(&mut self, commit: &Commit, me: ValidatorIndex) {
        let own = commit.blocks.iter().filter(|block| block.author() == me);
        for block in own {
            if let Some((newest, _)) = self.waiting.last_key_value() {
                self.heard = *newest;
            }
            self.waiting.remove(&block.round());
        }
    }

    /// Whether the block of `round` may carry transactions. Of the blocks with which a validator catches up, the older ones are never
    /// output and the newer ones are: what followed in a lane would be ordered first, and rejected. So while none is output, one carries
    /// at a time.
    pub(crate) fn may_carry(&self, round: Round) -> bool {
        let mut open = self
            .waiting
            .values()
            .map(|own| &own.block)
            .chain(&self.lost);
        round <= self.heard.forward(UNHEARD_ROUNDS)
            || open.all(|block| block.transaction_count() == 0)
    }

    /// No commit will tell of blocks below this round any more.
    pub(crate) fn forget_below(&mut self, round: Round) {
        self.waiting = self.waiting.split_off(&round);
    }

    /// One will never be output. What the log had waits for [`Self::reclaim_logged`].
    pub(crate) fn dropped(&mut self, round: Round, out: &mut Vec<Effect>) {
        match self.waiting.remove(&round) {
            Some(OwnBlock { block, logged }) if logged => self.lost.push(block),
            Some(OwnBlock { block, .. }) => out.push(reclaim(&block, &PagedSet::new())),
            None => {}
        }
    }

    /// Gives back the payloads of own blocks of the log that turned out to be lost. They may have been given back, and proposed
    /// again, before the restart already: what a later own block carries must not be ordered twice. Where a later one may
    /// be forgotten, nothing is given back: it is the client's to send again.
    pub(crate) fn reclaim_logged(&mut self, out: &mut Vec<Effect>) {
        out.extend(self.owed());
        self.lost.clear();
        if !self.waiting.values().any(|own| own.logged) {
            self.logged.clear();
        }
    }

    /// What [`Self::reclaim_logged`] would give back.
    pub(crate) fn owed(&self) -> impl Iterator<Item = Effect> {
        let lost = self
            .lost
            .iter()
            .filter(|block| block.round() > self.doubtful);
        lost.map(|block| {
            let later = self.logged.iter().filter(|own| own.round() > block.round());
            reclaim(block, &later.flat_map(payload).collect())
        })
    }

    /// Gives back all that was not output: nothing more will be. The newest come first.
    pub(crate) fn reclaim_all(&mut self, out: &mut Vec<Effect>) {
        self.reclaim_logged(out);
        let mut carried = PagedSet::new();
        while let Some((_, own)) = self.waiting.pop_last() {
            out.push(reclaim(&own.block, &carried));
            carried.extend(payload(&own.block));
        }
    }
}

/// The transactions of a block, which share its bytes.
fn payload(block: &VerifiedBlock) -> impl Iterator<Item = Bytes> {
    block.payload().map(|bytes| block.bytes().slice_ref(bytes))
}

fn reclaim(block: &VerifiedBlock, carried: &PagedSet<Bytes>) -> Effect {
    Effect::Reclaim {
        round: block.round(),
        transactions: payload(block)
            .filter(|transaction| !carried.contains(transaction))
            .collect(),
    }
}

#[cfg(test)]
mod tests {
    use chacha20::ChaCha20Rng;
    use quorate_crypto::IdentitySecret;
    use quorate_crypto::dealer::deal;
    use quorate_types::{BlockId, BlockRef, ChainId, Committee, Epoch, Member, ShardId};
    use rand::SeedableRng;

    use super::*;
    use crate::{BlsCryptography, Cryptography, Proposal};

    /// Makes blocks of the first of four members.
    struct Maker(BlsCryptography);

    impl Maker {
        fn new() -> Self {
            let mut rng = ChaCha20Rng::seed_from_u64(3);
            let mut dealt = deal(4, 3, &mut rng);
            let identities: Vec<_> = (0..4).map(|_| IdentitySecret::generate(&mut rng)).collect();
            let members = identities.iter().zip(&dealt.shares_public);
            let members = members.map(|(identity, share_key)| Member {
                identity: identity.public(),
                share_key: *share_key,
            });
            let (chain, group) = (ChainId([1; 32]), dealt.group);
            let committee =
                Committee::new(chain, ShardId(0), Epoch(0), None, group, members.collect())
                    .unwrap();
            let own = identities.into_iter().next().unwrap();
            Self(BlsCryptography::new(committee, own, dealt.secrets.remove(0)).unwrap())
        }

        fn block(&self, round: u64, payload: &[&'static str]) -> VerifiedBlock {
            let parents: Vec<BlockRef> = (0..4)
                .map(|author| BlockRef {
                    round: Round(round - 1),
                    author: ValidatorIndex(author),
                    id: BlockId([7; 32]),
                })
                .collect();
            let payload: Vec<Bytes> = payload.iter().map(|text| Bytes::from(*text)).collect();
            self.0
                .propose(&Proposal::new(Round(round), parents), 0, &payload)
                .unwrap()
        }
    }

    fn given_back(out: &[Effect]) -> Vec<&[u8]> {
        let lots = out.iter().map(|effect| match effect {
            Effect::Reclaim { transactions, .. } => transactions,
            other => panic!("{other:?}"),
        });
        lots.flatten().map(|transaction| &**transaction).collect()
    }

    /// The payload of the first was given back before the restart, and proposed again in the second as far as it got.
    #[test]
    fn what_a_later_block_of_the_log_carries_is_not_given_back_again() {
        let maker = Maker::new();
        let mut own = OwnBlocks::default();
        own.recovered(&maker.block(5, &["a", "b", "c"]));
        own.recovered(&maker.block(9, &["b", "c"]));
        let mut out = Vec::new();
        own.dropped(Round(5), &mut out);
        assert!(out.is_empty(), "it is not known yet what came later");
        assert_eq!(given_back(&own.owed().collect::<Vec<_>>()), [b"a"]);
        own.reclaim_logged(&mut out);
        own.reclaim_logged(&mut out);
        assert_eq!(given_back(&out), [b"a"]);
        own.dropped(Round(9), &mut out);
        own.reclaim_logged(&mut out);
        assert_eq!(given_back(&out), [b"a", b"b", b"c"]);
        own.reclaim_all(&mut out);
        assert_eq!(out.len(), 2, "once is enough");
    }

    #[test]
    fn at_the_end_everything_is_given_back_once() {
        let maker = Maker::new();
        let mut own = OwnBlocks::default();
        own.recovered(&maker.block(5, &["a", "b"]));
        own.recovered(&maker.block(6, &["b"]));
        own.built(&maker.block(7, &["c"]));
        let mut out = Vec::new();
        own.reclaim_all(&mut out);
        assert_eq!(given_back(&out), [b"c", b"b", b"a"]);
        own.reclaim_all(&mut out);
        assert_eq!(out.len(), 3);
    }

    #[test]
    fn where_a_later_block_may_be_forgotten_nothing_is_given_back() {
        let maker = Maker::new();
        let mut own = OwnBlocks::default();
        own.recovered(&maker.block(5, &["a"]));
        own.recovered(&maker.block(9, &["b"]));
        own.doubt(Round(8));
        let mut out = Vec::new();
        own.dropped(Round(5), &mut out);
        own.dropped(Round(9), &mut out);
        own.reclaim_logged(&mut out);
        assert_eq!(given_back(&out), [b"b"]);
    }
}
