//! What accounts hold, with proof.

use std::time::Duration;

use anyhow::anyhow;
use bytes::Bytes;
use futures_util::stream::{self, StreamExt, TryStreamExt};
use quorate_console::client::Client;
use quorate_console::failure::{Failure, Kind};
use quorate_console::output::grouped;
use quorate_console::trust::{Trust, unverified};
use quorate_light::VerifiedHeader;
use quorate_load::Tally;
use quorate_rpc::ledger::v1::GetAccountResponse;
use quorate_types::{Account, AccountId, Height};
use serde::Serialize;
use tokio::time::Instant;

use crate::layout::{ASSET, Network};
use crate::watch::AT_ONCE;

/// How often to look again whether transfers were executed.
const POLL: Duration = Duration::from_millis(100);

/// Balances and fees, and what genesis handed out, in atoms.
#[derive(Serialize)]
pub(crate) struct Conservation {
    pub(crate) balances: String,
    pub(crate) fees: String,
    /// The rest of the supply, where others use the network as well. Their accounts are not known, so nothing proves it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) others: Option<String>,
    pub(crate) supply: String,
}

/// Sums over the accounts of the genesis.
pub(super) struct Sums {
    pub(super) balances: u128,
    pub(super) fees: u128,
    /// Whether somebody but the load and the checks has paid from them, and so may have paid to accounts that nobody here knows.
    pub(super) shared: bool,
}

impl Sums {
    pub(super) fn require(&self, supply: u128) -> Result<Conservation, Failure> {
        let others = supply.checked_sub(self.balances + self.fees);
        if let Some(others) = others.filter(|others| *others == 0 || self.shared) {
            return Ok(Conservation {
                balances: self.balances.to_string(),
                fees: self.fees.to_string(),
                others: (others > 0).then(|| others.to_string()),
                supply: supply.to_string(),
            });
        }
        let error = anyhow!(
            "accounts hold {} and paid {} in fees, which is not the supply of {supply}",
            self.balances,
            self.fees
        );
        Err(Failure::new(Kind::Disagreement, error))
    }
}

/// Verifies the proof of every account at one height and adds up: each sequence number used cost one fee. `own_lanes` are those that
/// the load and the checks use.
pub(super) async fn prove_accounts(
    network: &Network,
    client: &Client,
    trust: &Trust,
    height: Height,
    own_lanes: &[u16],
) -> Result<Sums, Failure> {
    let mut sums = Sums {
        balances: 0,
        fees: 0,
        shared: false,
    };
    let mut accounts = Accounts::new(client, trust, height);
    for account in accounts.prove_all(network).await? {
        let used: u128 = account.lanes.values().map(|next| u128::from(*next)).sum();
        if !account.held.is_empty() {
            let error = anyhow!("something is still held on account {}", account.id());
            return Err(Failure::new(Kind::Unbalanced, error));
        }
        sums.shared |= account.lanes.keys().any(|lane| !own_lanes.contains(lane));
        sums.balances += account.free_of(ASSET);
        sums.fees += used * network.genesis.transfer_fee;
    }
    Ok(sums)
}

/// Demands that validators have accepted some of a load, if any of it has reached them.
pub(crate) fn require_accepted(tally: &Tally) -> Result<(), Failure> {
    if tally.accepted > 0 || tally.refused() + tally.failed == 0 {
        return Ok(());
    }
    let (failed, refused) = (tally.failed, &tally.refused);
    let error = anyhow!(
        "nothing of a load was accepted: {failed} without an answer, and refused {refused:?}"
    );
    Err(Failure::new(Kind::NothingCommitted, error))
}

/// Demands that the `accepted` transfers of a load's lane were executed, by the sequence numbers that its accounts prove. A count of what
/// was ordered does not show that: validators order their own transactions as well. Waits as long as any is executed within `most`.
pub(crate) async fn require_executed(
    network: &Network,
    client: &Client,
    trust: &Trust,
    (lane, accepted): (u16, u64),
    most: Duration,
) -> Result<(), Failure> {
    let (mut end, mut seen) = (Instant::now() + most, 0);
    while seen < accepted {
        let height = client.info().await?.head_height.unwrap_or_default();
        let mut accounts = Accounts::new(client, trust, Height(height));
        let mut executed = 0;
        for account in accounts.prove_all(network).await? {
            executed += account.lanes.get(&lane).copied().unwrap_or(0);
        }
        if executed > seen {
            (seen, end) = (executed, Instant::now() + most);
        } else if Instant::now() > end {
            let (accepted, executed) = (grouped(accepted), grouped(executed));
            let shard = network.genesis.shard;
            let error = anyhow!(
                "shard {shard} accepted {accepted} transfers in lane {lane}, and executed {executed}"
            );
            let advice = "If a validator was paused, it may have ordered some too early: a client sends those again, the load does not.";
            return Err(Failure::new(Kind::NothingCommitted, error).advise(advice.into()));
        } else {
            tokio::time::sleep(POLL).await;
        }
    }
    Ok(())
}

/// Accounts at one height, each proved; the height's certificate is verified once.
pub(crate) struct Accounts<'a> {
    client: &'a Client,
    trust: &'a Trust,
    height: Height,
    known: Option<(Bytes, VerifiedHeader)>,
}

impl<'a> Accounts<'a> {
    pub(crate) const fn new(client: &'a Client, trust: &'a Trust, height: Height) -> Self {
        Self {
            client,
            trust,
            height,
            known: None,
        }
    }

    pub(crate) async fn prove(&mut self, id: &AccountId) -> Result<Account, Failure> {
        let answer = self.client.account(id, Some(self.height)).await?;
        self.verify(id, answer)
    }

    /// All that the genesis has funded, in its order.
    pub(crate) async fn prove_all(&mut self, network: &Network) -> Result<Vec<Account>, Failure> {
        let (client, height) = (self.client, self.height);
        let asked = (0..network.accounts.len()).map(async |index| {
            let id = network.account(index);
            Ok::<_, Failure>((id, client.account(&id, Some(height)).await?))
        });
        let mut answered = stream::iter(asked).buffered(AT_ONCE);
        let mut accounts = Vec::new();
        while let Some((id, answer)) = answered.try_next().await? {
            accounts.push(self.verify(&id, answer)?);
        }
        Ok(accounts)
    }

    fn verify(&mut self, id: &AccountId, answer: GetAccountResponse) -> Result<Account, Failure> {
        let client = self.client;
        let certificate = answer
            .certificate
            .ok_or_else(|| client.incomplete("certificate"))?;
        let header = match &self.known {
            Some((bytes, header)) if *bytes == certificate.canonical => header.clone(),
            _ => self.trust.verify(Some(&certificate))?,
        };
        if header.header().height != self.height {
            return Err(client.incomplete("height that was asked for"));
        }
        self.known = Some((certificate.canonical, header.clone()));
        let account = answer.account.ok_or_else(|| client.incomplete("account"))?;
        let proof = answer.proof.ok_or_else(|| client.incomplete("proof"))?;
        header
            .verify_account(id, &account.canonical, &proof.canonical)
            .map_err(|error| unverified("account", error))
    }
}
