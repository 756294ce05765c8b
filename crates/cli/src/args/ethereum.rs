//! Arguments of `quorate ethereum`.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use quorate_console::client::listener;
use quorate_ethereum::keccak256;
use quorate_types::{AssetId, EthereumAddress, Hash32};

use super::parse::{asset_id, atoms, hexadecimal};
use super::transaction::SigningArgs;
use super::trust::TrustArgs;

/// Addresses of nodes may have a key in them, which others on the machine would see in a command line.
const BEACON: &str = "QUORATE_ETHEREUM_BEACON";
const EXECUTION: &str = "QUORATE_ETHEREUM_EXECUTION";

#[derive(Debug, Subcommand)]
pub(crate) enum EthereumCommand {
    /// Prints what a new market's settings say of Ethereum: the vault, the forks, and a final block to begin with.
    Settings(EthereumSettingsArgs),
    /// Shows which vault a market has, and what it knows of Ethereum, proved.
    Status(EthereumStatusArgs),
    /// Brings a market Ethereum's blocks and the vault's deposits; trusted with nothing, and as many as you like.
    Relay(EthereumRelayArgs),
    /// Takes free balance out of a market. The vault pays it to an address on Ethereum, once somebody hands it the proof.
    Withdraw(Box<EthereumWithdrawArgs>),
}

#[derive(Debug, Args)]
pub(crate) struct EthereumSettingsArgs {
    /// A beacon node. What it says of the first block is believed for ever: ask several.
    #[arg(long, value_name = "URL", env = BEACON, hide_env_values = true)]
    pub(crate) beacon: String,
    /// The vault's address: 0x and 40 hexadecimal digits.
    #[arg(long, value_name = "ADDRESS", value_parser = address)]
    pub(crate) vault: EthereumAddress,
    /// The root of the final block to begin with; without it, the newest one that the node knows.
    #[arg(long, value_name = "ROOT", value_parser = root)]
    pub(crate) block: Option<Hash32>,
}

#[derive(Debug, Args)]
pub(crate) struct EthereumStatusArgs {
    /// An execution node of Ethereum's, which is asked whether the vault is open for this chain, and how many final deposits wait for
    /// a relayer.
    #[arg(long, value_name = "URL", env = EXECUTION, hide_env_values = true)]
    pub(crate) execution: Option<String>,
    #[command(flatten)]
    pub(crate) trust: TrustArgs,
}

#[derive(Debug, Args)]
pub(crate) struct EthereumRelayArgs {
    /// A validator of the market, instead of --endpoint. Several are used in turn, so that none is missed when it is away.
    #[arg(long = "validator", value_name = "URL", value_parser = listener)]
    pub(crate) validators: Vec<String>,
    /// A beacon node with the light clients' part of the standard API.
    #[arg(long, value_name = "URL", env = BEACON, hide_env_values = true)]
    pub(crate) beacon: String,
    /// An execution node with `eth_getProof`, `eth_getLogs` and `eth_getBlockByHash`.
    #[arg(long, value_name = "URL", env = EXECUTION, hide_env_values = true)]
    pub(crate) execution: String,
    /// The block in which the vault was made: no deposit is looked for before it.
    #[arg(long, value_name = "BLOCK", default_value_t = 0)]
    pub(crate) since: u64,
    /// How often to look whether there is something to bring.
    #[arg(long, value_name = "MS", default_value_t = 12_000, value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) interval_ms: u64,
    /// What to tell on standard error.
    #[arg(long, value_name = "FILTER", default_value = "info")]
    pub(crate) log: String,
    /// Stop when standard input closes, so that a parent that is killed leaves nothing behind.
    #[arg(long)]
    pub(crate) exit_with_parent: bool,
}

#[derive(Debug, Args)]
pub(crate) struct EthereumWithdrawArgs {
    /// Key store of the paying account's owner.
    #[arg(long, value_name = "KEYSTORE")]
    pub(crate) from_key: PathBuf,
    /// Whom the vault pays: 0x and 40 hexadecimal digits. Where they are in both cases, the address's checksum must be right.
    #[arg(long, value_name = "ADDRESS", value_parser = address)]
    pub(crate) to: EthereumAddress,
    /// The asset, of those that the vault lists: any other is debited and lost, unless --execution refuses it.
    #[arg(long, default_value = "0", value_parser = asset_id)]
    pub(crate) asset: AssetId,
    /// An execution node of Ethereum's, which is asked first whether the vault is open for this chain, lists the asset, and holds
    /// so much of it. Without it nothing checks that.
    #[arg(long, value_name = "URL", env = EXECUTION, hide_env_values = true)]
    pub(crate) execution: Option<String>,
    /// How many atoms.
    #[arg(long, value_parser = some_atoms)]
    pub(crate) amount: u128,
    /// Where to write the proof that the vault pays for; nothing must be there. Without it, `quorate proof get receipt` fetches the
    /// proof later.
    #[arg(long, value_name = "FILE")]
    pub(crate) out: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) signing: SigningArgs,
}

/// An address that somebody can have. In digits of both cases the cases are a checksum (EIP-55).
fn address(text: &str) -> Result<EthereumAddress, String> {
    let digits = text.strip_prefix("0x");
    let digits = digits.ok_or("an address on Ethereum is 0x and 40 hexadecimal digits")?;
    let address = EthereumAddress::from_hex(digits);
    let address = hexadecimal(digits, address, EthereumAddress::LENGTH)?;
    let lower = digits.to_ascii_lowercase();
    let hash = keccak256(&[lower.as_bytes()]).to_hex();
    let checked = lower.chars().zip(hash.chars());
    let checked = checked.map(|(digit, sum)| match sum {
        '0'..='7' => digit,
        _ => digit.to_ascii_uppercase(),
    });
    if digits != lower && digits != digits.to_ascii_uppercase() && !checked.eq(digits.chars()) {
        return Err("its checksum is wrong: a digit is mistyped, or the case of one".into());
    }
    if address == EthereumAddress([0; EthereumAddress::LENGTH]) {
        return Err("nobody has this address".into());
    }
    Ok(address)
}

/// An amount above zero.
fn some_atoms(text: &str) -> Result<u128, String> {
    match atoms(text)? {
        0 => Err("the vault would pay nothing: withdraw one atom or more".into()),
        amount => Ok(amount),
    }
}

fn root(text: &str) -> Result<Hash32, String> {
    let digits = text.strip_prefix("0x").unwrap_or(text);
    hexadecimal(digits, Hash32::from_hex(digits), Hash32::LENGTH)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nobody_withdraws_nothing() {
        let parsed = |amount| {
            let to = "0xde709f2102306220921060314715629080e2fb77";
            let command = EthereumWithdrawArgs::augment_args(clap::Command::new("withdraw"));
            command.try_get_matches_from([
                "withdraw",
                "--from-key",
                "ada.json",
                "--passphrase-file",
                "words",
                "--to",
                to,
                "--amount",
                amount,
            ])
        };
        parsed("1").unwrap();
        assert!(parsed("0").unwrap_err().to_string().contains("pay nothing"));
    }

    #[test]
    fn addresses_are_whole_and_their_checksums_right() {
        // From EIP-55.
        for good in [
            "0x5aAeb6053F3E94C9b9A09f33669435E7Ef1BeAed",
            "0xfB6916095ca1df60bB79Ce92cE3Ea74c37c5d359",
            "0x52908400098527886E0F7030069857D2E4169EE7",
            "0xde709f2102306220921060314715629080e2fb77",
        ] {
            let read = address(good).unwrap();
            assert_eq!(format!("0x{read}"), good.to_lowercase());
            assert_eq!(address(&good.to_lowercase()), Ok(read));
        }
        for (wrong, reason) in [
            ("5aAeb6053F3E94C9b9A09f33669435E7Ef1BeAed", "0x and 40"),
            (
                "0x5aAeb6053F3E94C9b9A09f33669435E7Ef1BeAe",
                "of 39 characters",
            ),
            (
                "0x5aAeb6053F3E94C9b9A09f33669435E7Ef1BeAedd",
                "of 41 characters",
            ),
            (
                "0x5aAeb6053F3E94C9b9A09f33669435E7Ef1BeAeg",
                "of 40 characters",
            ),
            ("0x5aAeb6053F3E94C9b9A09f33669435E7Ef1BeAeD", "checksum"),
            ("0x5aAeb6053F3E94C9b9A09f33669435E7Ef1BeAee", "checksum"),
            ("0x0000000000000000000000000000000000000000", "nobody"),
        ] {
            let refused = address(wrong).unwrap_err();
            assert!(refused.contains(reason), "{wrong}: {refused}");
        }
    }
}
