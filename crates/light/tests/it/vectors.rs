//! `docs/vectors/light.json`: what every implementation must make of the same files.

mod claims;
mod layout;
mod shown;

use std::fmt::Write as _;
use std::path::PathBuf;

use quorate_light::{LightError, TrustedBeacon, TrustedKey};
use quorate_types::{
    ChainId, Claim, Encode, Epoch, EpochProof, Header, Height, ProofBundle, RejectCode, ShardId,
    Signature, ThresholdKey,
};
use serde_json::{Value, json};

use self::claims::{entry, every_claim, every_entry_key};
use self::layout::Layout;
use crate::network::{FIRST, NETWORK, Network, SHARD, above, naming, shard_header};

const REWRITE: &str = "QUORATE_REWRITE=1 cargo test -p quorate-light --test it vectors";
/// Height of the claims, and of a newer head that proves them.
const HEIGHT: u64 = 120;
const NEWEST: u64 = 131;

/// What a reader holds.
#[derive(Clone)]
enum Pin {
    Chain {
        chain: ChainId,
        shard: ShardId,
        epoch: Epoch,
        key: ThresholdKey,
    },
    Beacon {
        network: ChainId,
        key: ThresholdKey,
    },
}

impl Pin {
    fn chain(network: &Network) -> Self {
        let of = shard_header(1);
        Self::Chain {
            chain: of.chain,
            shard: SHARD,
            epoch: of.epoch,
            key: *network.shard.group_key(),
        }
    }

    fn beacon(network: &Network) -> Self {
        Self::Beacon {
            network: NETWORK,
            key: *network.beacon.group_key(),
        }
    }

    fn with_key(&self, new: ThresholdKey) -> Self {
        let mut pin = self.clone();
        let (Self::Chain { key, .. } | Self::Beacon { key, .. }) = &mut pin;
        *key = new;
        pin
    }

    fn verify(&self, file: &[u8]) -> Result<Value, LightError> {
        let verified = match self {
            Self::Chain {
                chain,
                shard,
                epoch,
                key,
            } => TrustedKey::new(*chain, *shard, *epoch, key)?.verify_bundle(file),
            Self::Beacon { network, key } => TrustedBeacon::new(*network, key)?.verify_bundle(file),
        };
        verified.map(|verified| shown::proved(&verified))
    }

    /// As `quorate genesis show --pin` prints it.
    fn shown(&self) -> Value {
        match self {
            Self::Chain {
                chain,
                shard,
                epoch,
                key,
            } => json!({
                "chain": chain.to_hex(),
                "shard": shard.0,
                "epoch": epoch.0,
                "groupKey": key.to_hex(),
            }),
            Self::Beacon { network, key } => json!({
                "network": network.to_hex(),
                "groupKey": key.to_hex(),
            }),
        }
    }
}

/// A change of a file: `put` takes the place of what stands from `at` on, or the file ends there.
struct Change {
    what: String,
    at: usize,
    put: Option<Vec<u8>>,
}

impl Change {
    fn put(what: &str, at: usize, put: Vec<u8>) -> Self {
        Self {
            what: what.to_owned(),
            at,
            put: Some(put),
        }
    }

    fn cut(at: usize) -> Self {
        Self {
            what: format!("{at} bytes of it"),
            at,
            put: None,
        }
    }

    fn apply(&self, file: &[u8]) -> Vec<u8> {
        let mut bytes = file.to_vec();
        match &self.put {
            None => bytes.truncate(self.at),
            Some(put) => {
                let end = self.at + put.len();
                bytes.resize(bytes.len().max(end), 0);
                bytes[self.at..end].copy_from_slice(put);
            }
        }
        bytes
    }

    fn shown(&self, error: LightError) -> Value {
        let mut shown = json!({"what": self.what, "at": self.at});
        if let Some(put) = &self.put {
            shown["put"] = hex::encode(put).into();
        }
        shown["error"] = error.code().into();
        shown
    }
}

/// Everything that the file on disk has, a line each.
struct Vectors {
    lines: Vec<String>,
}

impl Vectors {
    /// A file, and what each changed copy of it comes to: an error, always.
    fn file(&mut self, what: &str, pin: &Pin, file: &[u8], changes: &[Change]) {
        let mut shown = json!({
            "what": what,
            "pin": pin.shown(),
            "file": hex::encode(file),
        });
        match pin.verify(file) {
            Ok(proved) => shown["proved"] = proved,
            Err(error) => shown["error"] = error.code().into(),
        }
        let mut text = shown.to_string();
        assert_eq!(text.pop(), Some('}'));
        text.push_str(", \"changed\": [");
        for (at, change) in changes.iter().enumerate() {
            let error = pin.verify(&change.apply(file));
            let error = error.expect_err(&format!("{what} with another {}", change.what));
            let comma = if at == 0 { "" } else { "," };
            write!(text, "{comma}\n  {}", change.shown(error)).unwrap();
        }
        text.push_str("]}");
        self.lines.push(text);
    }

    fn text(&self) -> String {
        let about = "Files, what they prove to whoever pins a key, and how copies with one change are refused. \
            `put` takes the place of the bytes from `at` on; without it the file ends there. docs/proof-formats.md has the format.";
        let reasons = RejectCode::ALL.iter();
        let reasons = reasons.map(|code| (code.number().to_string(), code.name().into()));
        let reasons: serde_json::Map<String, Value> = reasons.collect();
        format!(
            "{{\"about\": {},\n\"reasons\": {},\n\"files\": [\n{}\n]}}\n",
            json!(about),
            json!(reasons),
            self.lines.join(",\n")
        )
    }
}

/// One bit of each field, from the field with this number on.
fn flips(layout: &Layout, from: usize) -> Vec<Change> {
    let fields = layout.fields[from..].iter();
    let flipped = |at: usize| vec![layout.bytes[at] ^ 1];
    let changes = fields.map(|field| Change::put(&field.name, field.at, flipped(field.at)));
    changes.collect()
}

/// Amounts and sequence numbers that are zero have no place in an account, and no value has two encodings.
fn zeros(layout: &Layout) -> Vec<Change> {
    let fields = layout.fields.iter();
    let zeroed = fields.filter(|field| {
        let value = &layout.bytes[field.at..][..field.length];
        ["next sequence number", "free atoms", "held atoms"].contains(&&*field.name)
            && value.iter().any(|byte| *byte != 0)
    });
    let change = |field: &layout::Field| {
        let what = format!("{} of 0", field.name);
        Change::put(&what, field.at, vec![0; field.length])
    };
    zeroed.map(change).collect()
}

fn identity<const N: usize>() -> [u8; N] {
    let mut bytes = [0; N];
    bytes[0] = 0xc0;
    bytes
}

/// What is no signature at all, in place of the one in the field of this name.
fn points(layout: &Layout, name: &str) -> Vec<Change> {
    let field = layout.fields.iter().find(|field| field.name == name);
    let at = field.unwrap().at;
    let signature = &layout.bytes[at..at + Signature::LENGTH];
    let mut outside = [0; 48];
    (outside[0], outside[47]) = (0x80, 4);
    let mut loose = identity::<48>();
    loose[47] = 1;
    let mut uncompressed = signature.to_vec();
    uncompressed[0] &= 0x7f;
    let mut negated = signature.to_vec();
    negated[0] ^= 0x20;
    // The prime itself, which stands for 0.
    let mut unreduced = hex::decode(
        "1a0111ea397fe69a4b1ba7b6434bacd764774b84f38512bf6730d2a0f6b0f6241eabfffeb153ffffb9feffffffffaaab",
    )
    .unwrap();
    unreduced[0] |= 0x80;
    [
        ("the identity", identity::<48>().to_vec()),
        ("the identity, not canonical", loose.to_vec()),
        ("a point outside the subgroup", outside.to_vec()),
        ("without the mark of a compressed point", uncompressed),
        ("negated", negated),
        ("a coordinate that is not reduced", unreduced),
    ]
    .into_iter()
    .map(|(what, put)| Change::put(&format!("{name}: {what}"), at, put))
    .collect()
}

/// Ends of the file that miss something, and one that has too much.
fn ends(layout: &Layout) -> Vec<Change> {
    let whole = layout.bytes.len();
    let cuts = [0, 1, 2, whole / 3, whole / 2, whole - 1].map(Change::cut);
    let longer = Change::put("one byte more", whole, vec![0]);
    cuts.into_iter().chain([longer]).collect()
}

fn vectors() -> Vectors {
    let network = Network::new();
    let mut vectors = Vectors { lines: Vec::new() };
    let pins = [
        ("a committee's key", Pin::chain(&network)),
        ("a beacon's key", Pin::beacon(&network)),
    ];
    for (name, header, claim) in every_claim(HEIGHT) {
        for (key, pin) in &pins {
            for is_old in [false, true] {
                let bundle = bundle(&network, pin, &header, &claim, is_old);
                let layout = Layout::new(ProofBundle::VERSION, &bundle);
                assert_eq!(layout.bytes, bundle.to_bytes(), "{name}");
                // What stands before the claim is the same for all.
                let changes = if matches!(claim, Claim::Finality { .. }) {
                    let mut all = flips(&layout, 0);
                    all.extend(points(&layout, "signature"));
                    if matches!(pin, Pin::Beacon { .. }) {
                        all.extend(points(&layout, "beacon's signature"));
                    }
                    all.extend(ends(&layout));
                    all
                } else if is_old {
                    continue;
                } else {
                    let mut changes = flips(&layout, layout.claim);
                    changes.extend(zeros(&layout));
                    changes
                };
                let age = if is_old { ", of an older height" } else { "" };
                let what = format!("{name} under {key}{age}");
                vectors.file(&what, pin, &layout.bytes, &changes);
            }
        }
        if !matches!(claim, Claim::Entry { .. }) {
            let (_, pin) = &pins[0];
            let old = bundle(&network, pin, &header, &claim, false);
            let old = Layout::new(ProofBundle::OLD_VERSION, &old);
            let what = format!("{name}, version 3");
            vectors.file(&what, pin, &old.bytes, &[Change::cut(old.bytes.len() - 1)]);
        }
    }
    scopes(&mut vectors, &network);
    keys(&mut vectors, &network);
    for (key, pin) in &pins {
        for (when, epoch) in [("an earlier", 2), ("a later", 4)] {
            let header = Header {
                epoch: Epoch(epoch),
                ..shard_header(HEIGHT)
            };
            let file = bundle(&network, pin, &header, &Claim::finality(&header), true).to_bytes();
            let what = format!("an older height of {when} epoch than the signer's under {key}");
            let refused = pin.verify(&file).err().map(|error| error.code());
            assert_eq!(refused, (epoch > 3).then_some("wrong-epoch"), "{what}");
            vectors.file(&what, pin, &file, &[]);
        }
    }
    for (kind, key) in every_entry_key() {
        let (_, pin) = &pins[0];
        let (header, claim) = entry(&shard_header(HEIGHT), key);
        let file = bundle(&network, pin, &header, &claim, false).to_bytes();
        vectors.file(&format!("an entry of kind {kind}"), pin, &file, &[]);
    }
    vectors
}

fn bundle(network: &Network, pin: &Pin, header: &Header, claim: &Claim, old: bool) -> ProofBundle {
    let (newest, past) = if old {
        let (newest, past) = above(header, NEWEST);
        (newest, Some(past))
    } else {
        (header.clone(), None)
    };
    let bundle = match pin {
        Pin::Chain { .. } => {
            ProofBundle::pinned(&network.shard.certificate(&newest), claim.clone())
        }
        Pin::Beacon { .. } => network.bundle(&newest, claim.clone()),
    };
    ProofBundle { past, ..bundle }
}

/// Good files for readers of something else.
fn scopes(vectors: &mut Vectors, network: &Network) {
    let (chain, beacon) = (Pin::chain(network), Pin::beacon(network));
    let header = shard_header(HEIGHT);
    let claim = Claim::finality(&header);
    let under = |pin| bundle(network, pin, &header, &claim, false).to_bytes();
    let (of_chain, of_beacon) = (under(&chain), under(&beacon));
    let Pin::Chain {
        chain: id,
        shard,
        epoch,
        key,
    } = chain.clone()
    else {
        panic!("a committee's key");
    };
    let pin = |id, shard, epoch| Pin::Chain {
        chain: id,
        shard,
        epoch,
        key,
    };
    let elsewhere = Pin::Beacon {
        network: ChainId([9; 32]),
        key: *network.beacon.group_key(),
    };
    let pins = [
        ("needs a beacon's key", chain, &of_beacon),
        ("has no epoch record", beacon.clone(), &of_chain),
        (
            "of another chain",
            pin(ChainId([9; 32]), shard, epoch),
            &of_chain,
        ),
        ("of another shard", pin(id, ShardId(6), epoch), &of_chain),
        ("of an earlier epoch", pin(id, shard, Epoch(4)), &of_chain),
        (
            "of a later epoch, which the key speaks for",
            pin(id, shard, Epoch(1)),
            &of_chain,
        ),
        ("of another network", elsewhere, &of_beacon),
    ];
    for (what, pin, file) in pins {
        vectors.file(what, &pin, file, &[]);
    }
    let early = shard_header(FIRST.0 - 1);
    let early = network.bundle(&early, Claim::finality(&early)).to_bytes();
    vectors.file("below the term's first height", &beacon, &early, &[]);
}

/// Keys that are none: pinned, and in a record that the beacon signed.
fn keys(vectors: &mut Vectors, network: &Network) {
    let (chain, beacon) = (Pin::chain(network), Pin::beacon(network));
    let header = shard_header(HEIGHT);
    let claim = Claim::finality(&header);
    let good = *network.shard.group_key();
    let mut outside = [0; 96];
    (outside[0], outside[95]) = (0x80, 2);
    let mut negated = good.0;
    negated[0] ^= 0x20;
    let mut nowhere = good.0;
    nowhere[95] ^= 1;
    let keys = [
        ("the identity", identity::<96>()),
        ("a point outside the subgroup", outside),
        ("no point", nowhere),
        ("negated", negated),
    ];
    for (what, key) in keys {
        let key = ThresholdKey(key);
        for (whose, pin) in [("committee", &chain), ("beacon", &beacon)] {
            let file = bundle(network, pin, &header, &claim, false).to_bytes();
            let what = format!("a {whose}'s key that is {what}");
            vectors.file(&what, &pin.with_key(key), &file, &[]);
        }
        let mut record = network.record.clone();
        for entry in &mut record.shards {
            entry.group_key = key;
        }
        let named = naming(&network.beacon, &record);
        let proof = EpochProof::new(&record, &named, SHARD).unwrap();
        let certificate = network.shard.certificate(&header);
        let file = ProofBundle::under_beacon(proof, &certificate, claim.clone()).to_bytes();
        let what = format!("a key in the beacon's record that is {what}");
        vectors.file(&what, &beacon, &file, &[]);
    }
}

#[test]
fn the_vectors_for_all_languages_are_those_of_today() {
    let path = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../../docs/vectors/light.json");
    let text = vectors().text();
    serde_json::from_str::<Value>(&text).unwrap();
    if std::env::var_os("QUORATE_REWRITE").is_some() {
        std::fs::write(&path, text).unwrap();
        return;
    }
    let stored = std::fs::read_to_string(&path).unwrap();
    for (stored, now) in stored.lines().zip(text.lines()) {
        assert_eq!(stored, now, "if that is meant: {REWRITE}");
    }
    assert!(stored == text, "if that is meant: {REWRITE}");
}

/// Files of the version that is written no more are read to the same end.
#[test]
fn a_file_of_version_3_says_what_its_successor_says() {
    let network = Network::new();
    let pin = Pin::chain(&network);
    for (name, header, claim) in every_claim(HEIGHT) {
        let bundle = bundle(&network, &pin, &header, &claim, true);
        let old = Layout::new(ProofBundle::OLD_VERSION, &bundle).bytes;
        let read = ProofBundle::from_file(&old);
        if matches!(claim, Claim::Entry { .. }) {
            assert!(read.is_err(), "version 3 had no entries");
            continue;
        }
        assert_eq!(read.as_ref(), Ok(&bundle), "{name}");
        assert_eq!(pin.verify(&old), pin.verify(&bundle.to_bytes()), "{name}");
        assert_eq!(bundle.past.unwrap().height, Height(HEIGHT));
    }
}
