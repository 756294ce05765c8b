//! The coin: which shares to combine when, and which members a coin draws.

use quorate_types::{
    Blake3, DomainTag, PagedMap, PagedSet, Round, Signature, SortedMap, Timestamp, ValidatorIndex,
};

use crate::patience::{Patience, Shares};
use crate::shortage::Shortage;

/// The first `count` of the committee's `size` members in the order that a coin shuffles them into: a Fisher-Yates
/// shuffle drawing from the extended output of BLAKE3 over the combined signature, without modulo bias.
///
/// The signature is unique for its round, whoever's shares made it, so the order is the same for all, and as hard to
/// tell beforehand as the signature.
#[must_use]
pub fn leaders(signature: &Signature, size: u16, count: u16) -> Vec<ValidatorIndex> {
    let mut draws = Draws::new(signature);
    let mut order: Vec<ValidatorIndex> = (0..size).map(ValidatorIndex).collect();
    let count = usize::from(count.min(size));
    for position in 0..count {
        let left = size - u16::try_from(position).expect("below the size");
        let chosen = position + usize::from(draws.below(left));
        order.swap(position, chosen);
    }
    order.truncate(count);
    order
}

/// Uniform draws from a coin's extended output.
struct Draws {
    hash: Blake3,
    words: Vec<u8>,
    used: usize,
}

impl Draws {
    /// Sixteen-bit words read at first; each further read doubles them.
    const WORDS: usize = 64;

    fn new(signature: &Signature) -> Self {
        let hash = Blake3::new(DomainTag::CoinSeed).chain(signature);
        let mut draws = Self {
            hash,
            words: vec![0; 2 * Self::WORDS],
            used: 0,
        };
        draws.hash.finish_into(&mut draws.words);
        draws
    }

    /// A number below `bound`, each as likely as the others: words above the largest multiple of `bound` are drawn
    /// again.
    fn below(&mut self, bound: u16) -> u16 {
        let fair = u16::MAX - u16::MAX % bound;
        loop {
            let word = self.word();
            if word < fair {
                return word % bound;
            }
        }
    }

    fn word(&mut self) -> u16 {
        if self.used == self.words.len() {
            // The extended output is a stream: reading it again, further, begins with the same bytes.
            self.words.resize(2 * self.used, 0);
            self.hash.finish_into(&mut self.words);
        }
        let word = [self.words[self.used], self.words[self.used + 1]];
        self.used += 2;
        u16::from_le_bytes(word)
    }
}

/// The coins of the rounds in memory: known, asked for, or short of shares.
#[derive(Debug)]
pub(crate) struct Coins {
    quorum: usize,
    pub(crate) patience: Patience<Round>,
    pub(crate) shortage: Shortage,
    rounds: PagedMap<Round, CoinRound>,
}

#[derive(Debug, Default)]
struct CoinRound {
    known: Option<Signature>,
    /// Whether an answer is outstanding.
    asking: bool,
    /// When the last request was made.
    asked_at: Timestamp,
    /// The shares of the last request.
    asked: SortedMap<ValidatorIndex, Signature>,
    /// Shares that members gave apart from their blocks: of each the first that was not found bad.
    apart: SortedMap<ValidatorIndex, Signature>,
    bad: PagedSet<(ValidatorIndex, Signature)>,
}

impl Coins {
    pub(crate) fn new(size: u16, quorum: u16) -> Self {
        Self {
            quorum: quorum.into(),
            patience: Patience::new(size.into(), quorum.into()),
            shortage: Shortage::default(),
            rounds: PagedMap::new(),
        }
    }

    pub(crate) fn known(&self, round: Round) -> Option<Signature> {
        self.rounds.get(&round)?.known
    }

    /// Takes the coin of a round; whether it is news.
    pub(crate) fn learn(&mut self, round: Round, signature: Signature) -> bool {
        let coin = self.rounds.entry(round).or_default();
        let news = coin.known.is_none();
        coin.known = Some(signature);
        coin.asking = false;
        coin.apart.clear();
        self.shortage.settle(round);
        news
    }

    /// Takes note of how long a request took.
    pub(crate) fn note_answer(&mut self, round: Round, now: Timestamp) {
        if let Some(coin) = self.rounds.get(&round).filter(|coin| coin.asking) {
            self.patience.learn(coin.asked.len(), coin.asked_at, now);
        }
    }

    /// Whether an author's share is worth reading out all shares of the round.
    pub(crate) fn wants_shares(&self, round: Round) -> bool {
        let coin = self.rounds.get(&round);
        coin.is_none_or(|coin| coin.known.is_none() && !coin.asking)
    }

    /// Takes a share that its member gave apart from its block, if the round is short of shares; whether it is news.
    pub(crate) fn take_apart(
        &mut self,
        round: Round,
        from: ValidatorIndex,
        share: Signature,
    ) -> bool {
        if !self.shortage.has(round) {
            return false;
        }
        let coin = self.rounds.entry(round).or_default();
        let bad = |share: Signature| coin.bad.contains(&(from, share));
        let has_one = coin.apart.get(&from).is_some_and(|before| !bad(*before));
        let news = !has_one && !bad(share);
        if news {
            coin.apart.insert(from, share);
        }
        news
    }

    /// Marks shares of the last request as bad; returns the authors for whom that is the first time this round.
    pub(crate) fn refuse(&mut self, round: Round, bad: &[ValidatorIndex]) -> Vec<ValidatorIndex> {
        let coin = self.rounds.entry(round).or_default();
        coin.asking = false;
        let mut convicted = Vec::new();
        for &author in bad {
            let Some(&share) = coin.asked.get(&author) else {
                continue;
            };
            self.patience.convict(author);
            let first = !coin.bad.iter().any(|(other, _)| *other == author);
            if coin.bad.insert((author, share)) && first {
                convicted.push(author);
            }
        }
        convicted
    }

    /// Whether a member's share of a round was found bad.
    pub(crate) fn is_bad(&self, round: Round, author: ValidatorIndex, share: Signature) -> bool {
        let coin = self.rounds.get(&round);
        coin.is_some_and(|coin| coin.bad.contains(&(author, share)))
    }

    /// What to combine next, given all shares of the round in blocks, of which a quorum is held since `since`: one an author, the
    /// first that was not found bad (a twin's share may be good where its sibling's is bad), if there is a quorum of them, one
    /// is new and nothing better is waited for.
    pub(crate) fn request(
        &mut self,
        round: Round,
        since: Timestamp,
        now: Timestamp,
        held: impl Iterator<Item = (ValidatorIndex, Signature)>,
    ) -> Option<Shares> {
        if !self.wants_shares(round) {
            return None;
        }
        let coin = self.rounds.entry(round).or_default();
        let apart = coin.apart.iter().map(|(author, share)| (*author, *share));
        let mut shares = SortedMap::new();
        for (author, share) in held.chain(apart) {
            if !coin.bad.contains(&(author, share)) {
                shares.entry(author).or_insert(share);
            }
        }
        let shares = self.patience.select(shares);
        if shares.trusted.len() < self.quorum {
            let held = shares.iter().map(|(author, _)| *author);
            self.shortage.note(round, held, now);
        } else {
            self.shortage.settle(round);
        }
        let known = |(author, share): &(_, _)| coin.asked.get(author) == Some(share);
        if shares.len() < self.quorum
            || shares.iter().all(known)
            || self.patience.waits(round, &shares, since, now)
        {
            return None;
        }
        coin.asking = true;
        coin.asked_at = now;
        coin.asked = shares.iter().copied().collect();
        Some(shares)
    }

    pub(crate) fn forget_below(&mut self, round: Round) {
        // Where an answer is outstanding, it may still convict somebody.
        self.rounds.retain(|at, coin| *at >= round || coin.asking);
        self.shortage.forget_below(round);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn share(byte: u8) -> Signature {
        Signature([byte; 48])
    }

    #[test]
    fn leaders_are_distinct_deterministic_and_evenly_spread() {
        let mut heads = [0u32; 7];
        for byte in 0..=u8::MAX {
            let order = leaders(&share(byte), 7, 7);
            assert_eq!(order, leaders(&share(byte), 7, 7));
            assert_eq!(order[..2], leaders(&share(byte), 7, 2));
            assert_eq!(order.iter().collect::<PagedSet<_>>().len(), 7);
            heads[order[0].position()] += 1;
        }
        // 256 draws: 36.6 expected for each, standard deviation 5.6.
        assert!(
            heads.iter().all(|&count| (15..60).contains(&count)),
            "{heads:?}"
        );
    }

    #[test]
    fn the_shuffle_is_fixed() {
        // A change here forks every chain.
        let order: Vec<u16> = leaders(&share(7), 10, 10)
            .iter()
            .map(|index| index.0)
            .collect();
        assert_eq!(order, FIXED);
    }
    const FIXED: [u16; 10] = [2, 3, 8, 9, 0, 7, 6, 1, 5, 4];

    #[test]
    fn draws_go_on_beyond_the_first_read() {
        let mut draws = Draws::new(&share(1));
        let long: Vec<u16> = (0..1000).map(|_| draws.word()).collect();
        let again: Vec<u16> = {
            let mut draws = Draws::new(&share(1));
            (0..1000).map(|_| draws.word()).collect()
        };
        assert_eq!(long, again);
        assert_ne!(long[..64], long[64..128]);
    }

    #[test]
    fn a_short_coin_is_asked_for_again_with_more_shares_only() {
        let held = |count: u16| (0..count).map(|index| (ValidatorIndex(index), share(1)));
        let (round, now) = (Round(9), Timestamp(0));
        let authors = |shares: Option<Shares>| -> Vec<u16> {
            let all = |shares: Shares| shares.iter().map(|(author, _)| author.0).collect();
            shares.map(all).unwrap_or_default()
        };
        let mut coins = Coins::new(4, 3);
        let request = |coins: &mut Coins, held: &mut dyn Iterator<Item = _>| {
            authors(coins.request(round, now, now, held))
        };
        assert_eq!(request(&mut coins, &mut held(2)), []);
        assert_eq!(request(&mut coins, &mut held(3)), [0, 1, 2]);
        let outstanding = request(&mut coins, &mut held(4));
        assert_eq!(outstanding, [], "an answer is outstanding");
        let liar = ValidatorIndex(1);
        assert_eq!(coins.refuse(round, &[liar]), [liar]);
        assert_eq!(request(&mut coins, &mut held(3)), [], "two good shares");
        assert_eq!(request(&mut coins, &mut held(4)), [0, 2, 3]);
        assert_eq!(coins.refuse(round, &[]), []);
        assert_eq!(request(&mut coins, &mut held(4)), [], "nothing new");
        let mut twin = held(3).chain([(liar, share(2))]);
        assert_eq!(request(&mut coins, &mut twin), [0, 2, 1], "liars last");
        assert_eq!(coins.refuse(round, &[liar]), [], "convicted once");
        assert!(coins.learn(round, share(3)));
        assert!(!coins.learn(round, share(3)));
    }

    #[test]
    fn whoever_lied_is_convicted_though_the_coin_came_too_late() {
        let held = (0..3).map(|index| (ValidatorIndex(index), share(1)));
        let (round, now, liar) = (Round(9), Timestamp(0), ValidatorIndex(1));
        let mut coins = Coins::new(4, 3);
        assert!(coins.request(round, now, now, held).is_some());
        coins.forget_below(Round(100));
        assert_eq!(coins.refuse(round, &[liar]), [liar]);
        coins.forget_below(Round(100));
        assert_eq!(coins.refuse(round, &[liar]), [], "forgotten now");
    }

    #[test]
    fn shares_apart_from_blocks_count_where_some_are_missing() {
        let (round, now, liar) = (Round(9), Timestamp(0), ValidatorIndex(0));
        let held = || (0..3).map(|index| (ValidatorIndex(index), share(1)));
        let mut coins = Coins::new(4, 3);
        let last = ValidatorIndex(3);
        assert!(coins.request(round, now, now, held()).is_some());
        assert!(!coins.take_apart(round, last, share(1)), "nothing is short");
        coins.refuse(round, &[liar]);
        assert_eq!(coins.request(round, now, now, held()), None);
        assert!(coins.take_apart(round, last, share(1)));
        assert!(!coins.take_apart(round, last, share(2)), "the first counts");
        let shares = coins.request(round, now, now, held()).expect("three");
        assert!(shares.trusted.contains(&(last, share(1))) && shares.doubted.is_empty());
        assert!(!coins.take_apart(round, liar, share(2)), "enough are there");
    }
}
