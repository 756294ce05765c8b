//! Values of options, from text.

use quorate_console::client::listener;
use quorate_console::decimal;
pub(crate) use quorate_console::parse::account_id;
use quorate_console::parse::{NOBODYS, payee_if_meant};
pub(super) use quorate_console::parse::{hexadecimal, threshold_key};
use quorate_files::address::{AddressError, check_reachable};
use quorate_light::{Payee, can_be_owned};
use quorate_types::{
    AssetId, Height, IdentityKey, Predecessor, RandomRound, Rounds, RulesNumber, ShardId,
    TransactionId,
};

/// Where others reach somebody.
pub(super) fn reachable(text: &str) -> Result<String, AddressError> {
    check_reachable(text).map(|()| text.to_owned())
}

pub(super) fn shard_listener(text: &str) -> Result<(ShardId, String), String> {
    let parts = text.split_once('=');
    let shard = parts.and_then(|(shard, _)| shard.parse().ok());
    match (shard, parts) {
        (Some(shard), Some((_, url))) => Ok((ShardId(shard), listener(url)?)),
        _ => Err("expected SHARD=http://HOST:PORT, for example 1=http://127.0.0.1:7100".into()),
    }
}

pub(super) fn identity_key(text: &str) -> Result<IdentityKey, String> {
    let key = hexadecimal(text, IdentityKey::from_hex(text), IdentityKey::LENGTH)?;
    if !can_be_owned(&key) {
        return Err(NOBODYS.into());
    }
    Ok(key)
}

/// An owner's key by itself, or in a payee: then with the number of one account.
pub(super) fn key_or_payee(text: &str) -> Result<(IdentityKey, Option<u32>), String> {
    match payee_if_meant(text)? {
        Some(Payee { owner, sub }) => Ok((owner, Some(sub))),
        None => (identity_key(text).map(|key| (key, None))).map_err(|error| {
            format!("{error}. The owner's `payee` is safer, for it has a checksum")
        }),
    }
}

/// An account's owner and its sub-account number: a payee, `KEY:SUB`, or a key for its first account.
pub(crate) fn owner(text: &str) -> Result<(IdentityKey, u32), String> {
    let Some((key, sub)) = text.split_once(':') else {
        return key_or_payee(text).map(|(key, sub)| (key, sub.unwrap_or(0)));
    };
    let sub = sub.parse().map_err(|_| "expected OWNER or OWNER:SUB")?;
    match key_or_payee(key)? {
        (key, None) => Ok((key, sub)),
        (_, Some(_)) => Err("a payee has its number in it, and takes no :SUB".into()),
    }
}

pub(super) fn known_rules(text: &str) -> Result<RulesNumber, String> {
    let number = text.parse().map(RulesNumber).ok();
    number
        .filter(|number| number.is_known())
        .ok_or_else(|| format!("this program knows rules 1 to {}", RulesNumber::NEWEST))
}

pub(super) fn predecessor(text: &str) -> Result<Predecessor, String> {
    let parts: Vec<&str> = text.split(':').collect();
    let [account, lane, sequence] = parts[..] else {
        return Err("expected ACCOUNT:LANE:N".into());
    };
    Ok(Predecessor {
        account: account_id(account)?,
        lane: lane
            .parse()
            .map_err(|_| "the lane must be a number below 65536")?,
        sequence: sequence
            .parse()
            .map_err(|_| "N must be a number below 2^64")?,
    })
}

pub(super) fn transaction_id(text: &str) -> Result<TransactionId, String> {
    hexadecimal(text, TransactionId::from_hex(text), TransactionId::LENGTH)
}

/// An amount, in an asset's smallest unit.
pub(crate) fn atoms(text: &str) -> Result<u128, String> {
    text.parse().map_err(|_| {
        let whole = "an amount is a whole number of atoms, in digits alone";
        match decimal::parse(text, 6) {
            Ok(atoms) if atoms >= 0 && text.contains('.') => {
                format!("{whole}: of an asset with 6 decimals, {text} are {atoms}")
            }
            _ => whole.into(),
        }
    })
}

pub(super) fn asset_id(text: &str) -> Result<AssetId, std::num::ParseIntError> {
    text.parse().map(AssetId)
}

pub(super) fn shard_id(text: &str) -> Result<ShardId, std::num::ParseIntError> {
    text.parse().map(ShardId)
}

pub(super) fn height(text: &str) -> Result<Height, std::num::ParseIntError> {
    text.parse().map(Height)
}

/// A height that has a certificate: genesis has none.
pub(super) fn certified_height(text: &str) -> Result<Height, String> {
    let height = height(text).ok().filter(|height| height.0 > 0);
    height.ok_or_else(|| "expected a height from 1 on, in digits alone".into())
}

pub(super) fn asset(text: &str) -> Result<(AssetId, u8), String> {
    let parsed = text
        .split_once(':')
        .and_then(|(id, decimals)| Some((AssetId(id.parse().ok()?), decimals.parse().ok()?)));
    parsed.ok_or_else(|| "an asset is `ID:DECIMALS`, for example 0:6".into())
}

pub(super) fn random_round(text: &str) -> Result<RandomRound, String> {
    let round = text.parse().ok().filter(|round| *round > 0);
    let round = round.map(RandomRound);
    round.ok_or_else(|| "rounds are numbered from 1".into())
}

/// When rounds of randomness are due.
pub(super) fn rounds(text: &str) -> Result<Rounds, String> {
    let parsed = text.split_once(':').and_then(|(time, period)| {
        Some(Rounds {
            genesis_time: time.parse().ok()?,
            period: period.parse().ok()?,
        })
    });
    let rounds = parsed.filter(Rounds::is_valid);
    rounds.ok_or_else(|| {
        "expected TIME:SECONDS, TIME in seconds since 1970, for example \"$(date +%s):3\"".into()
    })
}

/// What `--allocation` says.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct FirstBalance {
    pub(crate) owner: IdentityKey,
    /// Whether the owner was named by its key alone, without a checksum.
    pub(crate) is_unchecked: bool,
    pub(crate) asset: AssetId,
    pub(crate) amount: u128,
}

pub(super) fn allocation(text: &str) -> Result<FirstBalance, String> {
    let parts: Vec<&str> = text.split(':').collect();
    let [owner, asset, amount] = parts[..] else {
        return Err(
            "a first balance is `OWNER:ASSET:ATOMS`, the owner as a payee or a key in hexadecimal"
                .into(),
        );
    };
    let asset = asset_id(asset).map_err(|_| "the asset is a number, as in --asset")?;
    match key_or_payee(owner)? {
        (owner, sub @ (None | Some(0))) => Ok(FirstBalance {
            owner,
            is_unchecked: sub.is_none(),
            asset,
            amount: atoms(amount)?,
        }),
        (_, Some(sub)) => Err(format!(
            "first balances go to an owner's first account, and this is the payee of sub-account {sub}"
        )),
    }
}

#[cfg(test)]
mod tests {
    use quorate_types::AccountId;

    use super::*;

    const KEY: &str = "a37a800b53b24a7837323fd61bbf29f4ece06f877bd7729d18456ce2975cfc6d";

    #[test]
    fn a_first_balance_needs_an_owner_who_can_have_it() {
        let FirstBalance {
            owner,
            asset,
            amount,
            ..
        } = allocation(&format!("{KEY}:7:1000")).unwrap();
        assert_eq!(
            (owner.to_hex().as_str(), asset, amount),
            (KEY, AssetId(7), 1000)
        );
        let account = AccountId::derive(&owner, 0).to_hex();
        for nobodys in [account, "0".repeat(64)] {
            let refused = allocation(&format!("{nobodys}:0:1000")).unwrap_err();
            assert!(refused.starts_with(NOBODYS), "{refused}");
            assert!(refused.contains("`payee`"), "{refused}");
            assert_eq!(identity_key(&nobodys).unwrap_err(), NOBODYS);
        }
        for (text, reason) in [
            (KEY, "OWNER:ASSET:ATOMS"),
            (&format!("{KEY}:x:1"), "asset"),
            (&format!("{KEY}:0:2.5"), "2500000"),
        ] {
            let refused = allocation(text).unwrap_err();
            assert!(refused.contains(reason), "{refused}");
        }
    }

    #[test]
    fn an_owner_is_named_by_key_and_number() {
        let key = IdentityKey::from_hex(KEY).unwrap();
        assert_eq!(owner(KEY), Ok((key, 0)));
        assert_eq!(owner(&format!("{KEY}:7")), Ok((key, 7)));
        assert!(owner(&format!("{KEY}:x")).unwrap_err().contains("SUB"));
        let account = AccountId::derive(&key, 0).to_hex();
        assert!(owner(&account).unwrap_err().starts_with(NOBODYS));
    }

    #[test]
    fn a_payee_stands_for_its_account_and_for_its_owner() {
        let key = IdentityKey::from_hex(KEY).unwrap();
        let [first, seventh] = [0, 7].map(|sub| Payee { owner: key, sub }.to_string());
        assert_eq!(account_id(&seventh), Ok(AccountId::derive(&key, 7)));
        assert_eq!(owner(&seventh), Ok((key, 7)));
        let balance = |owner: &str| allocation(&format!("{owner}:3:5"));
        let checked = FirstBalance {
            owner: key,
            is_unchecked: false,
            asset: AssetId(3),
            amount: 5,
        };
        assert_eq!(balance(&first), Ok(checked));
        let mistyped = first.replace("quorate1", "quoratel");
        for (refused, reason) in [
            (balance(&seventh).err(), "sub-account 7"),
            (owner(&format!("{first}:7")).err(), "no :SUB"),
            (balance(&mistyped).err(), "mistyped"),
            (owner(&mistyped).err(), "mistyped"),
            (account_id(&mistyped).err(), "mistyped"),
            (account_id(&first[1..]).err(), "`quorate1`"),
        ] {
            let refused = refused.expect(reason);
            assert!(refused.contains(reason), "{refused}");
        }
    }

    #[test]
    fn amounts_are_whole() {
        assert_eq!(
            atoms("340282366920938463463374607431768211455"),
            Ok(u128::MAX)
        );
        assert!(atoms("2.5").unwrap_err().contains("2.5 are 2500000"));
        for wrong in ["", "1,000", "-1", "1e6", "-0.5", "lots"] {
            assert!(
                atoms(wrong).unwrap_err().ends_with("in digits alone"),
                "{wrong}"
            );
        }
    }
}
