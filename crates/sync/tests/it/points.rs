//! Points, tails and histories of a chain that is made up as far as nobody verifies it: nothing but the truth is taken.

use chacha20::ChaCha20Rng;
use chacha20::rand_core::SeedableRng;
use quorate_crypto::ShareSecret;
use quorate_crypto::dealer::deal;
use quorate_sync::{
    Choice, CommitRecord, History, HistoryError, Keys, Place, Point, PointError, Tail, TailError,
    Trust,
};
use quorate_types::{
    BlockId, BlockRef, Certificate, ChainId, Committee, CommitteeHash, Decode, Encode, Epoch,
    EpochRecordHash, Hash32, Header, HeaderHash, Height, IdentityKey, Member, Peaks, Round,
    RuleParameters, ShardId, ThresholdKey, ValidatorIndex, blocks_root,
};

const N: u16 = 4;

/// A chain with one commit a round, whose committee's key is one secret.
pub(crate) struct Chain {
    pub(crate) committee: Committee,
    pub(crate) rule: RuleParameters,
    secret: ShareSecret,
    commits: Vec<CommitRecord>,
    /// Below the next commit, and as it was below each one.
    history: Peaks,
    histories: Vec<Peaks>,
}

impl Chain {
    pub(crate) fn new(heights: u64) -> Self {
        let mut rng = ChaCha20Rng::seed_from_u64(5);
        let mut dealt = deal(N, 1, &mut rng);
        let members = (0..N).map(|index| Member {
            identity: IdentityKey([u8::try_from(index).unwrap() + 1; 32]),
            share_key: ThresholdKey([7; 96]),
        });
        let chain = ChainId([3; 32]);
        let committee = Committee::new(
            chain,
            ShardId(0),
            Epoch(0),
            None,
            dealt.group,
            members.collect(),
        );
        let rule = RuleParameters {
            gc_depth: 16,
            leaders: 2,
            ..RuleParameters::default()
        };
        let mut built = Self {
            committee: committee.unwrap(),
            rule,
            secret: dealt.secrets.remove(0),
            commits: Vec::new(),
            history: Peaks::EMPTY,
            histories: Vec::new(),
        };
        for height in 1..=heights {
            built.commit(height);
        }
        built
    }

    /// The commit of one leader, with the blocks of the round below.
    pub(crate) fn commit(&mut self, height: u64) {
        let round = Round(height);
        let author = ValidatorIndex(u16::try_from(height % u64::from(N)).unwrap());
        let reference = |round: Round, author: ValidatorIndex| BlockRef {
            round,
            author,
            id: BlockId([u8::try_from(round.0 % 251).unwrap(); 32]),
        };
        let below = (0..N).map(|author| reference(round.back(1), ValidatorIndex(author)));
        let leader = reference(round, author);
        let mut blocks: Vec<BlockRef> = below.filter(|block| block.round.0 > 0).collect();
        blocks.push(leader);
        let previous = self.commits.last().map(|commit| commit.header.hash());
        let header = Header {
            chain: self.committee.chain(),
            shard: self.committee.shard(),
            epoch: self.committee.epoch(),
            height: Height(height),
            previous: previous.unwrap_or(HeaderHash([0; 32])),
            leader_round: round,
            leader_author: author,
            leader: leader.id,
            timestamp_ms: height,
            transactions_total: 0,
            blocks_root: blocks_root(blocks.iter().copied()),
            receipts_root: Hash32::ZERO,
            outbox_root: Hash32::ZERO,
            state_root: Hash32::ZERO,
            history_root: self.history.root(),
            next_committee: CommitteeHash([0; 32]),
            epoch_record: EpochRecordHash::ZERO,
        };
        self.histories.push(self.history.clone());
        self.history.append(&header.hash().0);
        self.commits.push(CommitRecord { header, blocks });
    }

    pub(crate) fn record(&self, height: u64) -> CommitRecord {
        self.commits[usize::try_from(height).unwrap() - 1].clone()
    }

    pub(crate) fn certificate(&self, height: u64) -> Certificate {
        self.certify(self.record(height).header)
    }

    pub(crate) fn point(&self, height: u64) -> Point {
        Point {
            certificate: self.certificate(height),
            history: self.histories[usize::try_from(height).unwrap() - 1].clone(),
        }
    }

    /// What the committee signs.
    pub(crate) fn certify(&self, header: Header) -> Certificate {
        Certificate {
            signature: self.secret.sign_share(&header.hash().signing_bytes()),
            header,
        }
    }

    fn trust(&self) -> Trust {
        Trust::new(self.committee.clone(), self.rule).unwrap()
    }

    fn place(&self, height: u64) -> Place {
        self.trust().point(&self.point(height)).unwrap()
    }
}

#[test]
fn a_point_says_which_round_is_next() {
    let place = Chain::new(40).place(40);
    assert_eq!(
        (place.header.height, place.slot_round),
        (Height(40), Round(41))
    );
    assert_eq!(place.gc_round, Round(24));
}

#[test]
fn a_point_of_anybody_else_is_refused() {
    let chain = Chain::new(40);
    let trust = chain.trust();
    let refused = |change: &dyn Fn(&mut Certificate)| {
        let mut point = chain.point(40);
        change(&mut point.certificate);
        trust.point(&point).unwrap_err()
    };
    let height = Height(40);
    let certificate = PointError::Certificate { height };
    let header = |change: fn(&mut Header)| refused(&|point| change(&mut point.header));
    assert_eq!(
        header(|header| header.height = Height(41)),
        certificate_at(41)
    );
    assert_eq!(header(|header| header.state_root.0[0] ^= 1), certificate);
    assert_eq!(header(|header| header.chain.0[0] ^= 1), PointError::Foreign);
    assert_eq!(
        header(|header| header.epoch = Epoch(1)),
        PointError::Foreign
    );
    assert_eq!(
        header(|header| header.height = Height(0)),
        PointError::Genesis
    );
    let signature = refused(&|point| point.signature.0[9] ^= 1);
    assert_eq!(signature, certificate);

    let good = chain.point(40);
    assert_eq!(Point::from_bytes(&good.to_bytes()), Ok(good.clone()));
    let other = Point {
        history: chain.point(39).history,
        ..good.clone()
    };
    let history = PointError::History {
        expected: good.certificate.header.history_root,
        found: other.history.root(),
    };
    assert_eq!(trust.point(&other), Err(history));

    // Whoever joins proves old heights by these hashes, so none may be another's.
    let peaks = good.history.to_bytes();
    for at in 0..peaks.len() {
        let mut bytes = peaks.clone();
        bytes[at] ^= 1 << (at % 8);
        // Another number of headers may ask for another number of hashes.
        if let Ok(history) = Peaks::from_bytes(&bytes) {
            let forged = Point {
                history,
                ..good.clone()
            };
            let refused = trust.point(&forged);
            std::assert_matches!(refused, Err(PointError::History { .. }), "{at}");
        }
    }
}

fn certificate_at(height: u64) -> PointError {
    PointError::Certificate {
        height: Height(height),
    }
}

#[test]
fn a_tail_ends_where_no_block_matters_and_holds_what_was_output() {
    let chain = Chain::new(40);
    let mut tail = Tail::new(chain.place(40));
    let mut heights = Vec::new();
    while let Some(height) = tail.wanted() {
        assert_eq!(tail.checkpoint(), None);
        heights.push(height.0);
        let record = chain.record(height.0);
        assert_eq!(
            CommitRecord::from_bytes(&record.to_bytes()),
            Ok(record.clone())
        );
        tail.push(record).unwrap();
    }
    let down: Vec<u64> = (23..=40).rev().collect();
    assert_eq!(
        heights, down,
        "one more than matters shows that it does not"
    );
    let checkpoint = tail.checkpoint().unwrap();
    let all = chain.commits.iter().flat_map(|commit| &commit.blocks);
    let output = all.filter(|block| block.round >= Round(24)).copied();
    assert_eq!(checkpoint.output, output.collect());
    assert_eq!(checkpoint.gc_round, Round(24));
    assert_eq!(checkpoint.slot_round, Round(41));
    assert_eq!(tail.push(chain.record(22)), Err(TailError::Complete));
}

#[test]
fn a_tail_of_a_young_chain_ends_at_genesis() {
    let chain = Chain::new(3);
    let mut tail = Tail::new(chain.place(3));
    for height in [3, 2, 1] {
        assert_eq!(tail.wanted(), Some(Height(height)));
        tail.push(chain.record(height)).unwrap();
    }
    assert_eq!(tail.wanted(), None);
    assert_eq!(tail.checkpoint().unwrap().output.len(), 4 + 4 + 1);
}

#[test]
fn a_tail_takes_nothing_but_its_commits() {
    let chain = Chain::new(40);
    let mut tail = Tail::new(chain.place(40));
    let header = TailError::Header { height: Height(40) };
    assert_eq!(tail.push(chain.record(39)), Err(header));
    let blocks = TailError::Blocks { height: Height(40) };
    let changes: [fn(&mut Vec<BlockRef>); 5] = [
        |blocks| blocks.truncate(2),
        |blocks| blocks.push(blocks[0]),
        |blocks| blocks.swap(0, 1),
        |blocks| blocks[0].round = Round(38),
        |blocks| blocks[0].author = ValidatorIndex(3),
    ];
    for change in changes {
        let mut record = chain.record(40);
        change(&mut record.blocks);
        assert_eq!(tail.push(record), Err(blocks));
    }
    assert_eq!(tail.wanted(), Some(Height(40)), "nothing was taken");
    tail.push(chain.record(40)).unwrap();
}

#[test]
fn a_history_leads_down_to_genesis_and_every_signature_counts() {
    let chain = Chain::new(40);
    let keys = Keys::one(*chain.committee.group_key());
    let range = |from: u64, to: u64| -> Vec<Certificate> {
        (from..=to)
            .map(|height| chain.certificate(height))
            .collect()
    };
    let mut history = History::below(&chain.record(40).header);
    assert_eq!(history.wanted(), Some(Height(39)));
    let order = HistoryError::Order { height: Height(39) };
    assert_eq!(history.take(&keys, &range(30, 38)), Err(order));
    let mut gap = range(30, 39);
    gap.remove(4);
    let order = HistoryError::Order { height: Height(34) };
    assert_eq!(history.take(&keys, &gap), Err(order));
    let mut other = range(30, 39);
    other[3].header.timestamp_ms += 1;
    let header = HistoryError::Header { height: Height(33) };
    assert_eq!(history.take(&keys, &other), Err(header));
    let mut unsigned = range(30, 39);
    unsigned[5].signature = unsigned[6].signature;
    let signature = HistoryError::Signature { height: Height(35) };
    assert_eq!(history.take(&keys, &unsigned), Err(signature));
    assert_eq!(history.wanted(), Some(Height(39)), "nothing was taken");
    history.take(&keys, &range(30, 39)).unwrap();
    assert_eq!(history.wanted(), Some(Height(29)));
    history.take(&keys, &range(1, 29)).unwrap();
    assert_eq!(history.wanted(), None);
}

/// What four members' answers come to: the heights that they offer.
fn choice(chain: &Chain, heights: &[u64]) -> Choice {
    let mut choice = Choice::new(1, Height(5));
    for (peer, height) in (0..N).zip(heights) {
        let point = chain.point(*height);
        let place = chain.trust().point(&point).unwrap();
        choice.note(ValidatorIndex(peer), point, place);
    }
    choice
}

#[test]
fn a_point_that_an_honest_member_offers_goes_before_a_higher_one_and_one_that_was_begun() {
    let chain = Chain::new(30);
    let best = |begun: &[u64], newest: &[u64]| {
        let best = choice(&chain, begun).best_or(choice(&chain, newest));
        best.map(|offer| offer.place.header.height.0)
    };
    assert_eq!(best(&[], &[30, 20, 20]), Some(20));
    assert_eq!(best(&[], &[30, 20, 10]), Some(20));
    assert_eq!(
        best(&[], &[30]),
        None,
        "a liar may be alone with its certificates"
    );
    assert_eq!(best(&[], &[5]), Some(5), "nothing of this term lies below");
    assert_eq!(best(&[10], &[30, 20, 20]), Some(20));
    assert_eq!(best(&[10], &[30, 20]), Some(10));
    assert_eq!(best(&[10, 10], &[20, 20]), Some(10));
    assert_eq!(best(&[], &[]), None);
    let mut alone = choice(&chain, &[30]);
    for (peer, height, reached) in [(0, 30, None), (1, 29, None), (1, 30, Some(Height(30)))] {
        alone.note_certified(ValidatorIndex(peer), Height(height));
        assert_eq!(alone.reached(), reached);
    }
}
