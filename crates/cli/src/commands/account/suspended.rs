//! What has come for an account that is not open, and is kept until it is.

use anyhow::Context;
use quorate_console::client::{Client, DEADLINE, within};
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::tell;
use quorate_console::trust::Trust;
use quorate_crossing::Suspended;
use quorate_rpc::crossing::v1::{GetSuspendedRequest, Suspended as Stated};
use quorate_types::{AccountId, AssetId, Decode, Hash32, Height, StateKey, StateProof};

/// What the endpoint proves to be kept at the height `least` or later, by asset. It can leave something out.
pub(super) async fn read(
    client: &Client,
    trust: &Trust,
    account: AccountId,
    least: Height,
) -> Result<Vec<(AssetId, u128)>, Failure> {
    let request = GetSuspendedRequest {
        account_id: account.0.to_vec().into(),
    };
    let mut service = client.crossing();
    let answer = match service.get_suspended(within(request, DEADLINE)).await {
        Ok(answer) => answer.into_inner(),
        Err(status) => {
            let why = client.refused(&status);
            tell!("warning: whether money is kept for this id is not known: {why}");
            return Ok(Vec::new());
        }
    };
    let header = trust.verify(answer.certificate.as_ref())?;
    if header.header().height < least {
        return Err(client.incomplete("newest state"));
    }
    let proved = proved(&answer.suspended, account, &header.header().state_root);
    let proved = proved.context("what is said to be kept for the account is not proved");
    proved.or_fail(Kind::Unverified)
}

fn proved(
    stated: &[Stated],
    account: AccountId,
    root: &Hash32,
) -> anyhow::Result<Vec<(AssetId, u128)>> {
    let ascends = stated.is_sorted_by(|one, next| one.asset() < next.asset());
    anyhow::ensure!(ascends, "an asset stands twice, or out of order");
    let each = stated.iter().map(|stated| {
        let asset = AssetId(stated.asset());
        let place = Suspended::key(account, asset);
        let proof = stated.proof.as_ref().context("it has no proof")?;
        let proof = StateProof::from_bytes(&proof.canonical)?;
        proof.verify_present(root, &StateKey::Crossing(place).hash(), &stated.entry)?;
        Ok((asset, Suspended::from_entry(&place, &stated.entry)?.0))
    });
    each.collect()
}

#[cfg(test)]
mod tests {
    use quorate_types::{Encode, SparseLeaf, state_root_of};

    use super::*;

    #[test]
    fn only_the_entry_of_that_account_and_asset_counts() {
        let (account, asset) = (AccountId([1; 32]), AssetId(3));
        let entry = |atoms: u128| {
            [
                vec![7],
                account.to_bytes(),
                asset.to_bytes(),
                atoms.to_bytes(),
            ]
            .concat()
        };
        let key = StateKey::Crossing(Suspended::key(account, asset)).hash();
        let proof = StateProof {
            leaf: Some(SparseLeaf::new(key, &entry(40))),
            siblings: Vec::new(),
        };
        let root = state_root_of(&key, proof.leaf.as_ref(), &[]).unwrap();
        let stated = |asset, atoms| Stated {
            asset: Some(asset),
            atoms: "1000".into(),
            entry: entry(atoms).into(),
            proof: Some((&proof).into()),
        };
        let found = proved(&[stated(3, 40)], account, &root).unwrap();
        assert_eq!(found, [(asset, 40)]);
        for (stated, account) in [
            (vec![stated(3, 41)], account),
            (vec![stated(4, 40)], account),
            (vec![stated(3, 40)], AccountId([2; 32])),
            (vec![stated(3, 40), stated(3, 40)], account),
        ] {
            assert!(proved(&stated, account, &root).is_err(), "{stated:?}");
        }
    }
}
