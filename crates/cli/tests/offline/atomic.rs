//! What `atomic` refuses before it asks anybody.

use crate::laid_out;

#[test]
fn a_market_is_handed_no_atomic_transaction() {
    let desk = laid_out::network();
    let owner = desk.identity("ada");
    let payment = format!(
        "decider = 1\nexpiry = 0\n\
         [[pays]]\nshard = 1\nowner = \"{owner}\"\natoms = \"7\"\n\
         [[gets]]\nshard = 2\naccount = \"{}\"\natoms = \"7\"\n",
        "07".repeat(32)
    );
    desk.write("payment.toml", &payment, 0o644);
    let submit = |genesis| {
        let key = ["--from-key", "lost.json", "--passphrase-file", "passphrase"];
        desk.run(
            &[
                &["atomic", "submit", "payment.toml", "--genesis", genesis],
                &key[..],
            ]
            .concat(),
        )
    };
    submit("net/shard-3/genesis.json").fails(2, &["shard 3 is a market"]);
    submit("net/shard-1/genesis.json").fails(3, &["lost.json"]);
}
