//! `quorate keys`.

mod passphrase;

use std::path::{Path, PathBuf};

use anyhow::anyhow;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::{output, shell};
use quorate_crypto::IdentitySecret;
use quorate_files::keystore::{KeyKind, Keystore, KeystoreError, PublicKey, read_seed};
use quorate_light::Payee;
use quorate_node::random;
use serde::Serialize;

use crate::args::{KeysCommand, NewKeyArgs, PASSPHRASE};

#[derive(Serialize)]
struct Shown {
    file: String,
    kind: &'static str,
    public_key: String,
    /// One of the key's accounts: the first, unless another is asked for.
    #[serde(skip_serializing_if = "Option::is_none")]
    account: Option<String>,
    /// Its number.
    #[serde(skip_serializing_if = "Option::is_none")]
    sub: Option<u32>,
    /// The same account, as payers are told it.
    #[serde(skip_serializing_if = "Option::is_none")]
    payee: Option<String>,
}

pub(crate) fn run(command: KeysCommand, json: bool) -> Result<(), Failure> {
    let (file, public, sub) = match command {
        KeysCommand::New(args) => {
            let secret = IdentitySecret::generate(&mut random::generator());
            let public = PublicKey::Identity(secret.public());
            (store(&secret, &args)?, public, 0)
        }
        KeysCommand::Import {
            seed,
            payee,
            store: args,
        } => {
            let file = store(&secret_of(&payee, &seed)?, &args)?;
            (file, PublicKey::Identity(payee.owner), payee.sub)
        }
        KeysCommand::Show { file, sub } => {
            let public = Keystore::read(&file).or_fail(Kind::File)?.public();
            (file, public, sub)
        }
        KeysCommand::Passphrase(args) => return passphrase::run(&args, json),
    };
    let payee = match public {
        PublicKey::Identity(owner) => Some(Payee { owner, sub }),
        PublicKey::Share(_) | PublicKey::Encryption(_) => None,
    };
    let shown = Shown {
        file: file.display().to_string(),
        kind: match public.kind() {
            KeyKind::Identity => "identity",
            KeyKind::Share => "share",
            KeyKind::Encryption => "encryption",
        },
        public_key: public.to_hex(),
        account: payee.map(|payee| payee.account().to_hex()),
        sub: payee.map(|payee| payee.sub),
        payee: payee.map(|payee| payee.to_string()),
    };
    output::print(json, &shown, |shown| {
        let mut text = output::list([
            ("file", shown.file.clone()),
            ("kind", public.kind().to_string()),
            ("public key", shown.public_key.clone()),
        ]);
        if let Some(sub @ 1..) = shown.sub {
            text.push_str(&format!("sub-account {sub}\n"));
        }
        if let (Some(account), Some(payee)) = (&shown.account, &shown.payee) {
            text.push_str(&format!("account     {account}\npayee       {payee}\n"));
        }
        text
    })?;
    Ok(())
}

/// Reads a secret key from a file, if it is the payee's.
fn secret_of(payee: &Payee, seed: &Path) -> Result<IdentitySecret, Failure> {
    let is_digits = |name: &str| {
        name.bytes().filter(u8::is_ascii_hexdigit).count() >= 60 && !name.contains('/')
    };
    if !seed.exists() && seed.to_str().is_some_and(is_digits) {
        let error = anyhow!(
            "give a file with the secret key, not the key: others can read a command line, and your shell's history has it now"
        );
        return Err(Failure::new(Kind::Usage, error));
    }
    let secret = read_seed(seed).or_fail(Kind::File)?;
    if secret.public() != payee.owner {
        let error = anyhow!(
            "what {} has is not the secret key of that payee: it is another key, a public one, or mistyped",
            seed.display()
        );
        return Err(Failure::new(Kind::File, error));
    }
    Ok(secret)
}

/// Writes a new key store, and says where.
fn store(secret: &IdentitySecret, args: &NewKeyArgs) -> Result<PathBuf, Failure> {
    let NewKeyArgs {
        out,
        passphrase,
        scrypt,
    } = args;
    let names_file = !out.is_dir() && out.extension().is_some_and(|end| end == "json");
    let (directory, file) = match out.parent() {
        Some(parent) if names_file => (Path::new(".").join(parent), out.clone()),
        _ => (out.clone(), out.join("identity.json")),
    };
    if !directory.is_dir() {
        let (out, quoted) = (directory.display(), shell::quoted(&directory));
        let error = anyhow!("there is no directory {out}: create it first (mkdir -p {quoted})");
        return Err(Failure::new(Kind::File, error));
    }
    let opened = passphrase.open().or_fail(Kind::File);
    let passphrase = opened.map_err(|failure| match passphrase.file() {
        Some(file) if !file.exists() => failure.advise(format!(
            "Write a passphrase there first, or draw one:\n  {}",
            drawing(file)
        )),
        None if matches!(failure.cause(), Some(KeystoreError::NoPassphrase)) => {
            let file = Path::new(PASSPHRASE);
            let draw = match file.exists() {
                true => String::new(),
                false => format!("Draw one:\n  {}\n", drawing(file)),
            };
            failure.advise(format!("{draw}Name it: --passphrase-file {PASSPHRASE}"))
        }
        _ => failure,
    })?;
    let mut rng = random::generator();
    let keystore = Keystore::seal_identity(secret, &passphrase, scrypt.cost(), &mut rng);
    keystore.write_new(&file).or_fail(Kind::File)?;
    Ok(file)
}

/// A command that writes a random passphrase into a file.
fn drawing(file: &Path) -> String {
    let file = shell::quoted(file);
    format!("(umask 077; head -c 24 /dev/urandom | base64 > {file})")
}
