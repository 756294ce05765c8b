//! What `atomic` refuses before it asks anybody.

use crate::laid_out;

#[test]
fn only_a_shard_that_takes_it_is_handed_an_atomic_transaction() {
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
    submit("net/shard-2/genesis.json").fails(2, &["shard 2 neither decides nor pays"]);
    submit("net/shard-1/genesis.json").fails(3, &["lost.json"]);
}

#[test]
fn a_signature_of_another_file_is_refused() {
    let desk = laid_out::network();
    let [ada, ben] = ["ada", "ben"].map(|name| desk.identity(name));
    let payment = |shard: u32, owner: &str| {
        format!(
            "[[pays]]\nshard = {shard}\nowner = \"{owner}\"\natoms = \"7\"\n\
             [[gets]]\nshard = {}\naccount = \"{}\"\natoms = \"7\"\n",
            3 - shard,
            "07".repeat(32)
        )
    };
    let half = format!("decider = 1\nexpiry = 0\n{}", payment(1, &ada));
    let whole = half.clone() + &payment(2, &ben);
    desk.write("half.toml", &half, 0o644);
    desk.write("whole.toml", &whole, 0o644);
    desk.write("other.toml", &format!("nonce = 1\n{whole}"), 0o644);
    let run = |arguments: &[&str]| {
        let genesis = ["--genesis", "net/shard-1/genesis.json"];
        let rest = ["--passphrase-file", "passphrase", "--endpoint", "nowhere"];
        desk.run(&[&["atomic"], arguments, &genesis, &rest].concat())
    };
    let sign = |file, key| {
        let signed = run(&["sign", file, "--key", key, "--json"]).json();
        ["atomic", "signature"].map(|name| signed[name].as_str().unwrap().to_owned())
    };
    let submit = |file, signatures: &[&str]| {
        let signatures = signatures.iter().flat_map(|it| ["--signature", it]);
        let submit = ["submit", file, "--from-key", "ada/identity.json"].into_iter();
        run(&submit.chain(signatures).collect::<Vec<_>>())
    };
    let [_, bens] = sign("whole.toml", "ben/identity.json");
    let [other, adas] = sign("other.toml", "ada/identity.json");

    submit("half.toml", &[&bens]).fails(5, &[&ben, "neither pays nor trades"]);
    submit("other.toml", &[&bens]).fails(5, &[&ben, "the same file", &other]);
    submit("whole.toml", &[&bens, &adas]).fails(5, &[&ada, "the same file"]);
    // All is well, and it asks the validator.
    submit("whole.toml", &[&bens]).fails(2, &["nowhere"]);
}

#[test]
fn a_signer_is_warned_of_a_time_in_place_of_an_epoch() {
    let desk = laid_out::network();
    let owner = desk.identity("ada");
    for (expiry, is_warned) in [(1_799_509_928, true), (4_000, false)] {
        let payment = format!(
            "decider = 1\nexpiry = {expiry}\n\
             pays = [{{ shard = 1, owner = '{owner}', atoms = '7' }}]\n\
             gets = [{{ shard = 2, account = '{}', atoms = '7' }}]",
            "07".repeat(32)
        );
        desk.write("payment.toml", &payment, 0o644);
        let sign = ["atomic", "sign", "payment.toml", "--key=ada/identity.json"];
        let rest = [
            "--genesis=net/shard-1/genesis.json",
            "--passphrase-file=passphrase",
        ];
        let ran = desk.run(&[&sign[..], &rest].concat());
        assert_eq!(ran.code, Some(0), "{}", ran.err);
        assert_eq!(ran.err.contains("looks like a time"), is_warned);
    }
}
