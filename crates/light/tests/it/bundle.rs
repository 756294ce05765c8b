//! Whole proofs in one file, under a beacon's key and under a committee's own.

use quorate_light::{Input, LightError, PointError, TrustedBeacon};
use quorate_types::{
    ChainId, Claim, CodecError, Encode, Epoch, EpochProof, Height, KeySource, Mmr, ProofBundle,
    ShardId, Signature, SparseLeaf, StateKey, StateProofError,
};

use crate::network::{FIRST, NETWORK, Network, SHARD, above, claims, shard_header};

#[test]
fn a_bundle_proves_its_claim_to_whoever_holds_the_beacons_key() {
    let network = Network::new();
    let trusted = network.trusted();
    for (header, claim) in claims(120) {
        let bytes = network.bundle(&header, claim.clone()).to_bytes();
        let verified = trusted.verify_bundle(&bytes).unwrap();
        assert_eq!(verified.claim(), &claim);
        assert_eq!(verified.head().head(), &header.head());
        assert_eq!(verified.newest(), verified.head());
        assert_eq!(verified.key(), network.record.key(SHARD));
        assert_eq!(verified.epoch(), Some(&network.record.head()));
        let whole = verified.head().verify_header(&header.to_bytes()).unwrap();
        assert_eq!(whole.header(), &header);
        let other = shard_header(121);
        assert_eq!(
            verified.head().verify_header(&other.to_bytes()),
            Err(LightError::OtherHeader {
                expected: header.hash(),
                found: other.hash()
            })
        );
    }
}

/// Older than the committee's term, too: the newest head vouches for everything below it.
#[test]
fn any_claim_about_an_old_height_is_proved_by_the_newest_head() {
    let network = Network::new();
    let trusted = network.trusted();
    for height in [0, 1, 57, 119] {
        for (header, claim) in claims(height) {
            let (newest, past) = above(&header, 120);
            let bundle = network.bundle(&newest, claim.clone()).about(past);
            let verified = trusted.verify_bundle(&bundle.to_bytes()).unwrap();
            assert_eq!(verified.claim(), &claim);
            assert_eq!(verified.head().head(), &header.head());
            assert_eq!(verified.newest().head(), &newest.head());
        }
    }
}

#[test]
fn the_history_that_heads_prove_is_the_mountain_range_of_validators() {
    let mut history = Mmr::new();
    (0..120).for_each(|height| history.append(&shard_header(height).hash().0));
    let (newest, _) = above(&shard_header(57), 120);
    assert_eq!(newest.history_root, history.root());
}

/// That no byte of a good bundle can be changed: of the common part under the first claim, of each claim under the next ones. Of
/// those, one byte in `step` is tried.
fn require_every_byte(good: &ProofBundle, step: usize, is_taken: impl Fn(&[u8]) -> bool) {
    let (bytes, claim) = (good.to_bytes(), good.claim.to_bytes());
    assert!(is_taken(&bytes));
    let (start, step) = match good.claim {
        Claim::Finality { .. } => (0, 1),
        _ => (bytes.len() - claim.len(), step),
    };
    for at in (start..bytes.len()).step_by(step) {
        let mut bad = bytes.clone();
        bad[at] ^= 1 << (at % 8);
        assert!(!is_taken(&bad), "byte {at} of {good:?}");
    }
}

#[test]
fn a_bundle_with_any_byte_changed_is_refused() {
    let network = Network::new();
    let (beacon, key) = (network.trusted(), network.trusted_key());
    for (header, claim) in claims(57) {
        let (newest, past) = above(&header, 120);
        let certificate = network.shard.certificate(&newest);
        let old = ProofBundle::pinned(&certificate, claim.clone()).about(past);
        // A claim leads to a head in the same way whatever its age: here one byte of every hash is enough.
        require_every_byte(&old, 31, |bad| key.verify_bundle(bad).is_ok());
        let certificate = network.shard.certificate(&header);
        let new = ProofBundle::pinned(&certificate, claim);
        require_every_byte(&new, 1, |bad| key.verify_bundle(bad).is_ok());
    }
    let (header, claim) = claims(120).remove(0);
    let under_beacon = network.bundle(&header, claim);
    require_every_byte(&under_beacon, 1, |bad| beacon.verify_bundle(bad).is_ok());
}

#[test]
fn a_bundle_that_is_shorter_or_longer_is_refused() {
    let network = Network::new();
    let trusted = network.trusted();
    let (newest, past) = above(&shard_header(57), 120);
    let claim = Claim::finality(&shard_header(57));
    let good = network.bundle(&newest, claim).about(past).to_bytes();
    let refused = |bytes: &[u8]| match trusted.verify_bundle(bytes) {
        Err(LightError::Malformed {
            input: Input::ProofBundle,
            source,
        }) => source,
        other => panic!("{other:?}"),
    };
    for length in 0..good.len() {
        let error = refused(&good[..length]);
        std::assert_matches!(error, CodecError::Truncated { .. }, "{length} bytes");
    }
    let longer = [&good[..], &[0]].concat();
    assert_eq!(refused(&longer), CodecError::Trailing { extra: 1 });
}

#[test]
fn each_kind_of_key_says_which_one_is_needed() {
    let network = Network::new();
    let (header, claim) = claims(120).remove(0);
    let under_beacon = network.bundle(&header, claim.clone()).to_bytes();
    let pinned = ProofBundle::pinned(&network.shard.certificate(&header), claim);
    let key = network.trusted_key();
    let verified = key.verify_bundle(&pinned.to_bytes()).unwrap();
    assert_eq!((verified.key(), verified.epoch()), (None, None));
    assert_eq!(
        key.verify_bundle(&under_beacon),
        Err(LightError::NeedsBeacon)
    );
    let refused = network.trusted().verify_bundle(&pinned.to_bytes());
    assert_eq!(refused, Err(LightError::NoRecord));
}

#[test]
fn each_link_that_does_not_hold_is_named() {
    let network = Network::new();
    let trusted = network.trusted();
    let (header, claim) = claims(120).remove(0);
    let good = network.bundle(&header, claim);
    let verify = |change: &dyn Fn(&mut ProofBundle)| {
        let mut bundle = good.clone();
        change(&mut bundle);
        trusted.verify_bundle(&bundle.to_bytes()).map(|_| ())
    };
    assert_eq!(verify(&|_| {}), Ok(()));
    let changes: [fn(&mut EpochProof); 7] = [
        |proof| proof.epoch = Epoch(5),
        |proof| proof.beacon.height = Height(41),
        |proof| proof.beacon.epoch = Epoch(9),
        |proof| proof.beacon.record.0[1].0[0] ^= 1,
        |proof| proof.key.key.quorum = 2,
        |proof| proof.key.key.first = Height(0),
        |proof| proof.key.key.shard = ShardId(6),
    ];
    for change in changes {
        let changed = verify(&|bundle| change(epoch_of(bundle)));
        assert_eq!(changed, Err(LightError::NotSignedByBeacon));
    }
    // A shard's committee vouches for no epoch record, and the beacon certifies no shard's header.
    let message = network.named.header.hash().signing_bytes();
    let forged = network.shard.sign(&message, 0);
    assert_eq!(
        verify(&|bundle| epoch_of(bundle).beacon.signature = forged),
        Err(LightError::NotSignedByBeacon)
    );
    let forged = network.beacon.sign(&header.hash().signing_bytes(), 0);
    assert_eq!(
        verify(&|bundle| bundle.newest.signature = forged),
        Err(LightError::NotSigned)
    );
    let mut identity = Signature([0; 48]);
    identity.0[0] = 0xc0;
    assert_eq!(
        verify(&|bundle| epoch_of(bundle).beacon.signature = identity),
        Err(LightError::BeaconSignature(PointError::Identity))
    );
    assert_eq!(
        verify(&|bundle| bundle.newest.signature = identity),
        Err(LightError::Signature(PointError::Identity))
    );
    let elsewhere = TrustedBeacon::new(ChainId([9; 32]), network.beacon.group_key()).unwrap();
    let refused = elsewhere.verify_bundle(&good.to_bytes()).map(|_| ());
    assert_eq!(refused, Err(LightError::NotSignedByBeacon));

    let (early, claim) = claims(99).remove(0);
    let early = network.bundle(&early, claim).to_bytes();
    let (first, found) = (FIRST, Height(99));
    assert_eq!(
        trusted.verify_bundle(&early).map(|_| ()),
        Err(LightError::BeforeTerm { first, found })
    );
}

fn epoch_of(bundle: &mut ProofBundle) -> &mut EpochProof {
    match &mut bundle.key {
        KeySource::Beacon(proof) => proof,
        KeySource::Pinned { .. } => panic!("a bundle under a beacon's key"),
    }
}

#[test]
fn a_path_of_another_height_size_or_chain_proves_nothing() {
    let network = Network::new();
    let trusted = network.trusted_key();
    let header = shard_header(57);
    let (newest, past) = above(&header, 120);
    let certificate = network.shard.certificate(&newest);
    let good = ProofBundle::pinned(&certificate, Claim::finality(&header)).about(past);
    let verify = |bundle: &ProofBundle| trusted.verify_bundle(&bundle.to_bytes()).map(|_| ());
    assert_eq!(verify(&good), Ok(()));

    let with = |change: &dyn Fn(&mut ProofBundle)| {
        let mut bundle = good.clone();
        change(&mut bundle);
        verify(&bundle)
    };
    let past_of = |bundle: &mut ProofBundle, height| {
        bundle.past.as_mut().expect("an older height").height = Height(height);
    };
    // The neighbour has a path of the same length.
    let moved = with(&|bundle| past_of(bundle, 56));
    assert_eq!(moved, Err(LightError::NotSigned));
    for impossible in [120, 121, u64::MAX] {
        let error = with(&|bundle| past_of(bundle, impossible));
        assert_eq!(
            error,
            Err(LightError::Malformed {
                input: Input::ProofBundle,
                source: CodecError::NotCanonical {
                    field: "older height"
                }
            })
        );
    }
    // A list of 121 headers has another root, though the path is as long.
    let longer = with(&|bundle| bundle.newest.height = Height(121));
    assert_eq!(longer, Err(LightError::NotSigned));

    // The same heights of another shard's chain.
    let mut foreign = header;
    foreign.chain = NETWORK.of_shard(ShardId(6));
    let claim = Claim::finality(&foreign);
    let (newest, past) = above(&foreign, 120);
    let certificate = network.shard.certificate(&newest);
    let foreign = ProofBundle::pinned(&certificate, claim).about(past);
    assert_eq!(verify(&foreign), Err(LightError::NotSigned));
}

#[test]
fn a_claim_that_holds_nowhere_says_why() {
    let network = Network::new();
    let trusted = network.trusted_key();
    let (header, claim) = claims(120).remove(3);
    let refused = |leaf: SparseLeaf| {
        let mut claim = claim.clone();
        let Claim::NoAccount { proof, .. } = &mut claim else {
            panic!("the claim that there is no account");
        };
        proof.leaf = Some(leaf);
        let bundle = ProofBundle::pinned(&network.shard.certificate(&header), claim);
        trusted.verify_bundle(&bundle.to_bytes()).unwrap_err()
    };
    let Claim::NoAccount { id, .. } = &claim else {
        panic!("the claim that there is no account");
    };
    let own = StateKey::Account(*id).hash();
    assert_eq!(
        refused(SparseLeaf::new(own, b"value")),
        LightError::State(StateProofError::Present)
    );
    let mut elsewhere = own;
    elsewhere.0[0] ^= 0x80;
    assert_eq!(
        refused(SparseLeaf::new(elsewhere, b"value")),
        LightError::State(StateProofError::Unrelated)
    );
}
