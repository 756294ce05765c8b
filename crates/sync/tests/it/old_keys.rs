//! In a network with a beacon, a key whose term is over names no committee (SH8).

use chacha20::ChaCha20Rng;
use chacha20::rand_core::SeedableRng;
use quorate_crypto::ShareSecret;
use quorate_crypto::dealer::deal;
use quorate_sync::{Root, Term, TermError};
use quorate_types::{
    Certificate, Committee, CommitteeHash, Epoch, EpochOrigin, EpochProof, EpochRecord,
    EpochRecordHash, Genesis, Hash32, Header, Height, Network, NetworkShard, Round, RulesNumber,
    ShardId, ShardKey, TermStart,
};

use crate::points::Chain;
use crate::support::genesis;

const SHARD: ShardId = ShardId(1);
const START: TermStart = TermStart {
    height: Height(5),
    round: Round(5),
};

/// The key that the committee of an epoch is said to have.
#[derive(Clone, Copy, Debug)]
enum Key {
    First(u64),
    Fresh(u64),
    /// The first one, with a record that names it.
    Recorded(u64),
}
use Key::{First, Fresh, Recorded};

impl Key {
    const fn epoch(self) -> Epoch {
        let (First(epoch) | Fresh(epoch) | Recorded(epoch)) = self;
        Epoch(epoch)
    }

    fn secret(self) -> ShareSecret {
        let seed = if let Fresh(epoch) = self { epoch } else { 0 };
        let mut rng = ChaCha20Rng::seed_from_u64(seed);
        deal(4, 1, &mut rng).secrets.remove(0)
    }
}

struct Shard {
    genesis: Genesis,
    beacon: Chain,
}

impl Shard {
    fn new(rules: RulesNumber) -> Self {
        let beacon = Chain::new(START.height.0);
        let facts = |group_key| NetworkShard {
            epoch: Epoch(0),
            group_key,
            alone: genesis().chain_id(),
            supplies: Vec::new(),
            is_market: false,
        };
        let group_key = First(0).secret().public_key();
        let network = Network {
            assets: Vec::new(),
            shards: vec![facts(group_key); 2],
            beacon: Some(facts(*beacon.committee.group_key())),
        };
        let genesis = Genesis {
            rules,
            shard: SHARD,
            group_key,
            network: Some(network),
            ..genesis()
        };
        Self { genesis, beacon }
    }

    /// A committee, as if its term were the first.
    fn committee(&self, key: Key) -> Committee {
        let (epoch, group_key) = (key.epoch(), key.secret().public_key());
        let (chain, members) = (self.genesis.chain_id(), self.beacon.committee.members());
        Committee::new(chain, SHARD, epoch, None, group_key, members.to_vec()).unwrap()
    }

    /// The beacon's word for the key of the committee that it names so.
    fn word(&self, key: Key, committee: CommitteeHash) -> Option<EpochProof> {
        let (epoch, group_key) = (key.epoch(), key.secret().public_key());
        let record = EpochRecord {
            chain: self.genesis.network.as_ref().unwrap().id(),
            epoch,
            origin: EpochOrigin {
                height: Height(1),
                seed: Hash32::ZERO,
                previous: EpochRecordHash::ZERO,
            },
            shards: vec![ShardKey {
                shard: SHARD,
                epoch,
                committee,
                group_key,
                quorum: 3,
                first: START.height.next(),
            }],
        };
        let naming = self.beacon.certify(Header {
            chain: record.chain.of_shard(ShardId::BEACON),
            epoch_record: record.hash(),
            ..self.beacon.record(1).header
        });
        let word = EpochProof::new(&record, &naming, SHARD).unwrap();
        (!matches!(key, First(_))).then_some(word)
    }

    /// One committee is lost, and the beacon says where another goes on.
    fn loss(&self, from: Key, to: Key) -> Term {
        let term = self.turn(from, to);
        let named = term.committee.hash_after(&term.certificate.header.hash());
        Term {
            vouched: self.word(to, named),
            ..term
        }
    }

    /// One committee hands over to another.
    fn turn(&self, from: Key, to: Key) -> Term {
        let committee = self.committee(to).starting(START);
        let header = Header {
            chain: committee.chain(),
            shard: SHARD,
            epoch: from.epoch(),
            next_committee: committee.hash(),
            ..self.beacon.record(START.height.0).header
        };
        let signature = from.secret().sign_share(&header.hash().signing_bytes());
        Term {
            committee,
            certificate: Certificate { header, signature },
            vouched: self.word(to, self.committee(to).hash()),
            vouched_before: self.word(from, self.committee(from).hash()),
        }
    }
}

#[test]
fn the_genesis_is_enough_to_refuse_a_turn_under_an_old_key() {
    let shard = Shard::new(RulesNumber::NEWEST);
    let (root, height) = (Root::of(&shard.genesis), START.height);
    for (from, to, verdict) in [
        (First(0), Fresh(1), Ok(())),
        (Fresh(2), Fresh(3), Ok(())),
        // A committee that no beacon has drawn.
        (First(0), First(1), Err(TermError::Foreign)),
        (First(8), First(9), Err(TermError::Foreign)),
        // The true committee, which would go on from whatever state the header names.
        (First(2), Fresh(3), Err(TermError::Signature { height })),
        (First(0), Fresh(3), Err(TermError::NotNamed { height })),
        (Fresh(1), Fresh(3), Err(TermError::NotNamed { height })),
    ] {
        assert_eq!(
            shard.turn(from, to).verify(&root),
            verdict,
            "{from:?} to {to:?}"
        );
    }
}

/// Its genesis does not say for how long the first key was handed on.
#[test]
fn in_an_upgraded_shard_who_knows_a_fresh_key_goes_back_to_none_before_it() {
    let shard = Shard::new(RulesNumber::FIRST);
    let root = Root::of(&shard.genesis);
    let handed_on = shard.turn(First(0), First(1));
    let first_fresh = shard.turn(First(1), Fresh(2));
    let later = shard.turn(Fresh(3), Fresh(4));
    let old = Err(TermError::OldKey);
    let cases = [
        (&handed_on, shard.turn(First(1), First(2)), Ok(())),
        (&handed_on, later.clone(), Ok(())),
        (&first_fresh, later.clone(), Ok(())),
        (&first_fresh, shard.turn(First(2), First(3)), old),
        (&first_fresh, shard.turn(Fresh(2), First(3)), old),
        (&first_fresh, shard.turn(First(2), Fresh(3)), old),
        // Who is behind does not lie.
        (&later, handed_on.clone(), Ok(())),
        (&later, shard.loss(Fresh(4), Fresh(6)), Ok(())),
        // A committee may be lost before it has begun.
        (&first_fresh, shard.loss(First(1), Fresh(3)), Ok(())),
        (&later, shard.loss(Fresh(3), Fresh(6)), Ok(())),
        (&later, shard.loss(First(3), Fresh(6)), old),
    ];
    for (case, (known, told, verdict)) in cases.into_iter().enumerate() {
        assert_eq!(told.verify(&root), Ok(()), "case {case}");
        assert_eq!(told.verify_knowing(&root, known), verdict, "case {case}");
    }
}

/// Those who go on may all be new, and have the state from one member.
#[test]
fn no_key_chooses_the_state_that_a_lost_shard_goes_on_from() {
    let shard = Shard::new(RulesNumber::NEWEST);
    let root = Root::of(&shard.genesis);
    let good = shard.loss(Fresh(3), Fresh(4));
    assert_eq!(good.verify(&root), Ok(()));
    for key in [First(0), Fresh(1), Fresh(3)] {
        let mut lie = Term {
            vouched: good.vouched.clone(),
            ..shard.turn(key, Fresh(4))
        };
        let Certificate { header, signature } = &mut lie.certificate;
        header.state_root.0[0] ^= 1;
        *signature = key.secret().sign_share(&header.hash().signing_bytes());
        assert_eq!(lie.verify(&root), Err(TermError::NotVouched), "{key:?}");
    }
}

/// Anybody has such a record, and whoever took it for a fresh key's would refuse what the first key has truly signed.
#[test]
fn a_record_does_not_make_the_first_key_a_fresh_one() {
    let shard = Shard::new(RulesNumber::FIRST);
    let verdict = shard
        .turn(Recorded(1), Fresh(2))
        .verify(&Root::of(&shard.genesis));
    let height = START.height;
    assert_eq!(verdict, Err(TermError::Signature { height }));
}
