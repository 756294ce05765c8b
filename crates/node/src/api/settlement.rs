//! `quorate.settlement.v1`: only on chains that run a market.

mod events;
mod messages;

use std::sync::Arc;
use std::time::Duration;

use quorate_ledger::{PendingReasons, SharedMarket};
use quorate_rpc::settlement::v1;
use quorate_rpc::settlement::v1::settlement_service_server::{
    SettlementService, SettlementServiceServer,
};
use quorate_rpc::settlement::v1::subscribe_events_request::Start;
use quorate_rpc::settlement::v1::{
    CheckFillsRequest, CheckFillsResponse, FillCheck, GetAccountRequest, GetAccountResponse,
    GetEntryRequest, GetEntryResponse, GetMarginRequest, GetMarginResponse, ListFeedsRequest,
    ListFeedsResponse, ListInstrumentsRequest, ListInstrumentsResponse, SubscribeEventsRequest,
    SubscribeEventsResponse,
};
use quorate_rpc::{Fault, fixed_bytes};
use quorate_settlement::limits::FILLS_MAX;
use quorate_settlement::{Account, Fill, Market};
use quorate_types::{
    AccountId, Certificate, Decode, EntryKey, Epoch, EpochProof, Height, InstrumentId, Receipt,
    RejectCode,
};
use tokio::sync::{Semaphore, watch};
use tonic::{Request, Response, Status};

use self::events::Follow;
use super::drain::Drain;
use super::ledger::QUERY_MESSAGE_BYTES_MAX;
use super::serve::ApiOptions;
use super::source::{AccountView, Facts, Head, ViewError, internal};
use super::stream::Subscription;
use super::token::{Page, Paged, page_size, resume_within};
use crate::tasks;

pub(super) use messages::outlook_message;

/// Most subscriptions at once.
const SUBSCRIPTIONS_MAX: usize = 256;
/// When to try again after [`SUBSCRIPTIONS_MAX`] was met.
const RETRY_SUBSCRIBE: Duration = Duration::from_secs(5);

/// Reads of a chain's market.
#[tonic::async_trait]
pub trait MarketView: Send + Sync + 'static {
    /// The market's newest state, certified or not.
    fn market(&self) -> SharedMarket;

    /// Why an account stands where it does in that state, with all that waits here; or the code that says what is missing.
    ///
    /// # Errors
    /// [`ViewError`].
    async fn reasons(
        &self,
        account: AccountId,
    ) -> Result<Result<PendingReasons, RejectCode>, ViewError>;

    /// An entry at a certified height, or at the highest one whose state is at hand.
    ///
    /// # Errors
    /// [`ViewError`].
    async fn entry(&self, key: EntryKey, height: Option<Height>) -> Result<AccountView, ViewError>;

    /// Receipts of an executed height. [`ViewError::Pruned`] if they are no longer kept.
    ///
    /// # Errors
    /// [`ViewError`].
    async fn receipts(&self, height: Height) -> Result<Arc<Vec<Receipt>>, ViewError>;

    /// As [`LedgerView::vouched`](super::source::LedgerView::vouched).
    fn vouched(&self, _epoch: Epoch) -> Option<EpochProof> {
        None
    }
}

/// The settlement service.
pub struct SettlementApi {
    view: Arc<dyn MarketView>,
    facts: Facts,
    head: watch::Receiver<Head>,
    options: ApiOptions,
    subscriptions: Arc<Semaphore>,
    drain: Drain,
}

impl SettlementApi {
    pub(super) fn new(
        view: Arc<dyn MarketView>,
        facts: Facts,
        head: watch::Receiver<Head>,
        options: ApiOptions,
        drain: Drain,
    ) -> Self {
        Self {
            view,
            facts,
            head,
            options,
            subscriptions: Arc::new(Semaphore::new(SUBSCRIPTIONS_MAX)),
            drain,
        }
    }

    pub(super) fn into_server(self) -> SettlementServiceServer<Self> {
        SettlementServiceServer::new(self).max_decoding_message_size(QUERY_MESSAGE_BYTES_MAX)
    }

    fn certified(&self, certificate: &Certificate) -> quorate_rpc::types::v1::Certificate {
        let vouched = self.view.vouched(certificate.header.epoch);
        quorate_rpc::types::v1::Certificate::from(certificate).vouched_by(vouched.as_ref())
    }

    /// Looks at the newest state, off the calling thread: it may have to wait for a commit.
    async fn look<T: Send + 'static>(
        &self,
        look: impl FnOnce(&mut Market) -> T + Send + 'static,
    ) -> Result<T, Fault> {
        let market = self.view.market();
        let looked = tasks::blocking_for_client(move || market.with(look)).await;
        looked.map_err(|_| Fault::shutting_down())
    }

    /// The first height whose events are due to a subscriber, and how many of them it has.
    fn start(&self, start: Option<Start>) -> Result<(Height, u32), Fault> {
        let head = *self.head.borrow();
        match start {
            None => Ok((head.certified.next(), 0)),
            Some(Start::FromHeight(0)) => Err(Fault::invalid_field(
                "from_height",
                "nothing happens at genesis",
            )),
            Some(Start::FromHeight(height)) if height > head.certified.next().0 => {
                Err(Fault::height_not_reached(Height(height), head.certified))
            }
            Some(Start::FromHeight(height)) => Ok((Height(height), 0)),
            Some(Start::ResumeToken(token)) => resume_within(&token, &self.facts),
        }
    }
}

#[tonic::async_trait]
impl SettlementService for SettlementApi {
    type SubscribeEventsStream = Subscription<SubscribeEventsResponse>;

    async fn get_entry(
        &self,
        request: Request<GetEntryRequest>,
    ) -> Result<Response<GetEntryResponse>, Status> {
        let request = request.into_inner();
        let key = EntryKey::from_bytes(&request.key);
        let key = key.map_err(|error| Fault::invalid_field("key", error))?;
        let read = self.view.entry(key, request.height.map(Height));
        let view = read.await.map_err(Fault::from)?;
        Ok(Response::new(GetEntryResponse {
            value: view.value.map(Into::into),
            proof: Some((&view.proof).into()),
            header: Some((&view.header).into()),
            certificate: view.certificate.as_ref().map(|it| self.certified(it)),
        }))
    }

    async fn get_account(
        &self,
        request: Request<GetAccountRequest>,
    ) -> Result<Response<GetAccountResponse>, Status> {
        let request = request.into_inner();
        let id = fixed_bytes(&request.account_id, "account_id").map_err(Fault::from)?;
        let key = EntryKey::Account(AccountId(id));
        let read = self.view.entry(key, request.height.map(Height));
        let view = read.await.map_err(Fault::from)?;
        let account = view.value.as_deref().map(Account::from_bytes).transpose();
        let account = account.map_err(|error| internal(&error))?;
        Ok(Response::new(GetAccountResponse {
            account: account.as_ref().map(messages::account),
            proof: Some((&view.proof).into()),
            header: Some((&view.header).into()),
            certificate: view.certificate.as_ref().map(|it| self.certified(it)),
        }))
    }

    async fn get_margin(
        &self,
        request: Request<GetMarginRequest>,
    ) -> Result<Response<GetMarginResponse>, Status> {
        let id = fixed_bytes(&request.get_ref().account_id, "account_id").map_err(Fault::from)?;
        let id = AccountId(id);
        let reasons = self.view.reasons(id).await.map_err(Fault::from)?;
        let reasons = reasons.map_err(|code| Fault::no_margin(&id, code))?;
        Ok(Response::new(messages::margin(id, &reasons)))
    }

    async fn list_instruments(
        &self,
        request: Request<ListInstrumentsRequest>,
    ) -> Result<Response<ListInstrumentsResponse>, Status> {
        let request = request.into_inner();
        let first = if request.page_token.is_empty() {
            0
        } else {
            Page::from_token(
                &request.page_token,
                &self.facts,
                Paged::Instruments,
                &[None; 2],
            )?
            .next
        };
        let count = usize::try_from(page_size(request.page_size)).unwrap_or(usize::MAX);
        let look = move |market: &mut Market| {
            let all = market.instruments();
            let mut rest = all.filter(|(id, _)| u64::from(id.0) >= first);
            let page: Vec<(InstrumentId, _)> = rest
                .by_ref()
                .take(count)
                .map(|(id, instrument)| (*id, instrument.clone()))
                .collect();
            let next = rest.next().map(|(id, _)| u64::from(id.0));
            let shown = page.iter();
            let shown = shown.map(|(id, of)| messages::instrument(*id, of, market.mark_price(*id)));
            (shown.collect::<Vec<v1::Instrument>>(), next)
        };
        let (instruments, next) = self.look(look).await?;
        let next_page_token = next.map(|next| {
            let end = u64::from(u32::MAX);
            Page { next, end }.to_token(&self.facts, Paged::Instruments, &[None; 2])
        });
        Ok(Response::new(ListInstrumentsResponse {
            instruments,
            next_page_token: next_page_token.unwrap_or_default(),
        }))
    }

    async fn list_feeds(
        &self,
        _request: Request<ListFeedsRequest>,
    ) -> Result<Response<ListFeedsResponse>, Status> {
        let look = |market: &mut Market| {
            let feeds = market.feeds();
            feeds
                .map(|(id, feed)| messages::feed(*id, feed))
                .collect::<Vec<v1::Feed>>()
        };
        let feeds = self.look(look).await?;
        Ok(Response::new(ListFeedsResponse { feeds }))
    }

    async fn check_fills(
        &self,
        request: Request<CheckFillsRequest>,
    ) -> Result<Response<CheckFillsResponse>, Status> {
        let request = request.into_inner();
        let venue = fixed_bytes(&request.venue_id, "venue_id").map_err(Fault::from)?;
        let venue = AccountId(venue);
        if request.fills.len() > FILLS_MAX as usize {
            return Err(Fault::too_many("fills", request.fills.len(), FILLS_MAX as usize).into());
        }
        let fills = request.fills.iter().map(|bytes| Fill::from_bytes(bytes));
        let fills = fills.collect::<Result<Vec<_>, _>>();
        let fills = fills.map_err(|error| Fault::invalid_field("fills", error))?;
        let look = move |market: &mut Market| market.check_fills(venue, fills);
        let checked = self.look(look).await?.map_err(Fault::rejected)?;
        let checks = checked.into_iter().map(|checked| FillCheck {
            refused: checked.err().map(Into::into),
        });
        Ok(Response::new(CheckFillsResponse {
            fills: checks.collect(),
        }))
    }

    async fn subscribe_events(
        &self,
        request: Request<SubscribeEventsRequest>,
    ) -> Result<Response<Self::SubscribeEventsStream>, Status> {
        let (next, told) = self.start(request.into_inner().start)?;
        let lowest = self.head.borrow().lowest_receipts;
        if next < lowest {
            return Err(Fault::cursor_pruned(lowest).into());
        }
        let seat = self.subscriptions.clone().try_acquire_owned();
        let seat = seat.map_err(|_| Fault::too_many_streams(SUBSCRIPTIONS_MAX, RETRY_SUBSCRIBE))?;
        let follow = Follow {
            view: Arc::clone(&self.view),
            facts: self.facts.clone(),
            head: self.head.clone(),
            next,
            told,
            heartbeat: self.options.heartbeat,
        };
        let patience = self.options.slow_consumer;
        Ok(Response::new(follow.spawn(
            seat,
            self.drain.clone(),
            patience,
        )))
    }
}
