//! Files that are mistaken for proofs, and proofs that are mistaken for certificates.

use quorate_types::{Encode, Header, Signature};
use serde_json::Value;

use crate::{Desk, example};

fn sample() -> Vec<u8> {
    let vectors = std::fs::read(example("../vectors/light.json")).unwrap();
    let vectors: Value = serde_json::from_slice(&vectors).unwrap();
    hex::decode(vectors["files"][0]["file"].as_str().unwrap()).unwrap()
}

/// A certificate as validators stream it: a header and a signature.
fn canonical() -> Vec<u8> {
    let mut bytes = Header::VERSION.to_bytes();
    bytes.resize(Header::LENGTH + Signature::LENGTH, 0);
    bytes
}

#[test]
fn what_is_no_proof_is_named_for_what_it_is() {
    let desk = Desk::new();
    let certificate = std::fs::read(example("certificate.json")).unwrap();
    for (content, said) in [
        (&b""[..], "is empty"),
        (&sample()[..50], "is cut off at byte 50"),
        (&certificate, "`quorate certificate verify` checks it"),
        (&canonical(), "a certificate's `canonical` bytes"),
        (&[&[2][..], &sample()[1..]].concat(), "from an earlier one"),
        (br#"{"verified": true}"#, "writes to --out"),
        (b"{\"height\": 1}\n{\"heig", "writes to --out"),
        (b"hello", "it is something else"),
    ] {
        std::fs::write(desk.path("given.proof"), content).unwrap();
        desk.run(&["proof", "verify", "given.proof"])
            .fails(3, &["given.proof", said]);
    }
}

#[test]
fn a_proof_in_place_of_a_certificate_is_sent_to_its_own_command() {
    let desk = Desk::new();
    std::fs::write(desk.path("final.proof"), sample()).unwrap();
    desk.run(&["certificate", "verify", "final.proof"])
        .fails(3, &["final.proof", "`quorate proof verify` checks it"]);
    desk.run(&["ceremony", "transcript", "verify", "final.proof"])
        .fails(5, &["final.proof is a proof, not a transcript"]);
}
