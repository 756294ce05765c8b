//! `Blake3.sol` against the library.

use quorate_contracts::{Chain, Fork};

#[test]
fn texts_of_every_shape_have_the_librarys_hash() {
    let mut chain = Chain::new(Fork::Prague);
    let contract = chain.deploy("Blake3Test", &[]).unwrap();
    // Around the ends of blocks and chunks, and trees that are not full.
    let lengths = [
        0, 1, 63, 64, 65, 128, 1023, 1024, 1025, 2048, 2049, 3073, 5120, 9001,
    ];
    for length in lengths {
        let text: Vec<u8> = (0..length).map(|at| (at % 251) as u8).collect();
        let returned = chain.call(contract, "hash", &[text[..].into()]).unwrap();
        assert_eq!(
            returned.data,
            blake3::hash(&text).as_bytes(),
            "{length} bytes"
        );
    }
}
