//! Verifies `.proof` files as a contract on Ethereum would: `cargo run -p quorate-contracts --example verify -- PIN FILE...`,
//! where PIN is a file with what `quorate genesis show --pin` printed.

use quorate_contracts::{Chain, Fork, light};

fn main() {
    let paths: Vec<_> = std::env::args().skip(1).collect();
    let [pin, files @ ..] = &paths[..] else {
        panic!("which key, and which files?");
    };
    let pin = std::fs::read_to_string(pin).expect("a pinned key");
    let pin = serde_json::from_str(&pin).expect("what quorate genesis show --pin prints");
    let mut chain = Chain::new(Fork::Prague);
    let contract = chain
        .deploy("QuorateLight", &[light::pin(&pin)])
        .expect("a good key");
    for path in files {
        let file = std::fs::read(path).expect("a file");
        let function = light::function(&file);
        match chain.call(contract, function, &light::arguments(&file)) {
            Ok(proved) => println!(
                "{path}: {function} at height {}, {} gas",
                proved.word(3),
                chain.gas
            ),
            Err(error) => panic!("{path}: {error}"),
        }
    }
}
