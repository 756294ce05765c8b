//! What connections have of the venue, and how a client gets in.

use std::time::Duration;

use quorate_crypto::identity;
use quorate_settlement::SignedOrder;
use quorate_types::{AccountId, ChainId, DomainTag, ShardId};
use quorate_venue::Refusal;
use tokio::sync::{broadcast, mpsc, oneshot};
use tokio::time::{Instant, sleep};

use super::desk::{Input, News};
use super::watched::Watched;

/// How long a login may wait for the chain's state of its account, and how often to look.
const LOGIN: Duration = Duration::from_secs(10);
const LOOK: Duration = Duration::from_millis(50);

/// What all connections share.
#[derive(Clone)]
pub(super) struct House {
    pub(super) chain: ChainId,
    pub(super) shard: ShardId,
    pub(super) venue: AccountId,
    pub(super) desk: mpsc::Sender<Input>,
    pub(super) news: broadcast::Sender<News>,
    pub(super) watched: Watched,
}

impl House {
    /// Proves that the client has an account's key, and that the account can trade here.
    pub(super) async fn log_in(
        &self,
        signed: &SignedOrder,
        challenge: u64,
    ) -> Result<AccountId, Refusal> {
        let order = &signed.order;
        let account = order.account;
        let is_for_this = (order.chain, order.shard) == (self.chain, self.shard)
            && (order.venue, order.lots, order.nonce) == (self.venue, 0, challenge);
        if !is_for_this {
            return Err(Refusal::BadLogin);
        }
        let watch = || match self.watched.add(account) {
            true => Ok(()),
            false => Err(Refusal::Full(
                "the venue has as many clients as it can serve",
            )),
        };
        watch()?;
        self.watched.wanted.notify_one();
        let end = Instant::now() + LOGIN;
        let owner = loop {
            let (reply, answer) = oneshot::channel();
            let sent = self.desk.send(Input::Owner(account, reply)).await;
            let owner = answer.await.map_err(|_| Refusal::NotReady)?;
            sent.map_err(|_| Refusal::NotReady)?;
            // Another connection's login may have given it up meanwhile.
            watch()?;
            match owner {
                Ok(key) => break key,
                Err(_) if Instant::now() < end => sleep(LOOK).await,
                Err(refusal) => {
                    let _ = self.desk.send(Input::Unwatch(account)).await;
                    return Err(refusal);
                }
            }
        };
        let (tag, id) = (DomainTag::OrderSignature, order.id());
        let verified = identity::verify(&owner, tag, &id.0, &signed.signature);
        verified.map_err(|_| Refusal::BadLogin)?;
        Ok(account)
    }
}
