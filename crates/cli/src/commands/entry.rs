//! What the state of a market holds: verified, unless a function says that it is not.

use futures_util::{StreamExt, TryStreamExt, stream};
use quorate_console::client::{Client, DEADLINE, within};
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::trust::{Trust, unverified};
use quorate_light::VerifiedHeader;
use quorate_rpc::settlement::v1::settlement_service_client::SettlementServiceClient;
use quorate_rpc::settlement::v1::{GetEntryRequest, GetEntryResponse, ListInstrumentsRequest};
use quorate_types::{Decode, Encode, EntryKey, Height, InstrumentId};
use tonic::Code;

/// Entries that are asked for at the same time.
const AT_ONCE: usize = 64;
/// Instruments of one page.
const PAGE: u32 = 1_000;
/// Far more pages than a market has instruments for.
const PAGES_MAX: usize = 64;

/// What it holds under a key at a height.
pub(crate) struct Entry<T> {
    pub(crate) value: Option<T>,
    pub(crate) header: VerifiedHeader,
}

/// Reads an entry of a market's state and verifies it; `None` if the chain runs no market.
pub(crate) async fn entry<T: Decode>(
    client: &Client,
    trust: &Trust,
    key: &EntryKey,
    height: Option<Height>,
) -> Result<Option<Entry<T>>, Failure> {
    let request = GetEntryRequest {
        key: key.to_bytes().into(),
        height: height.map(|height| height.0),
    };
    let mut settlement = SettlementServiceClient::new(client.channel());
    let answer = match settlement.get_entry(within(request, DEADLINE)).await {
        Ok(answer) => answer.into_inner(),
        Err(status) if status.code() == Code::Unimplemented => return Ok(None),
        Err(status) => return Err(client.refused(&status)),
    };
    let header = trust.verify(answer.certificate.as_ref())?;
    if height.is_some_and(|height| height != header.header().height) {
        return Err(client.incomplete("height that was asked for"));
    }
    let value = proved(client, &header, key, answer)?;
    let value = value.map(|value| T::from_bytes(&value)).transpose();
    let value = value.or_fail(Kind::Endpoint)?;
    Ok(Some(Entry { value, header }))
}

/// An entry of the newest certified state, on a validator's word.
pub(crate) async fn stated<T: Decode>(
    client: &Client,
    key: &EntryKey,
) -> Result<Option<T>, Failure> {
    let request = GetEntryRequest {
        key: key.to_bytes().into(),
        height: None,
    };
    let mut settlement = SettlementServiceClient::new(client.channel());
    let answer = settlement.get_entry(within(request, DEADLINE)).await;
    let answer = answer.map_err(|status| client.refused(&status))?;
    let value = answer.into_inner().value.map(|value| T::from_bytes(&value));
    value.transpose().or_fail(Kind::Endpoint)
}

/// Those of many entries that are there at a header's height, in no order. The others are proved absent.
pub(crate) async fn entries(
    client: &Client,
    header: &VerifiedHeader,
    keys: Vec<EntryKey>,
) -> Result<Vec<(EntryKey, Vec<u8>)>, Failure> {
    let read = |key| read(client, header, key);
    let entries = stream::iter(keys).map(read).buffer_unordered(AT_ONCE);
    let entries: Vec<_> = entries.try_collect().await?;
    Ok(entries.into_iter().flatten().collect())
}

async fn read(
    client: &Client,
    header: &VerifiedHeader,
    key: EntryKey,
) -> Result<Option<(EntryKey, Vec<u8>)>, Failure> {
    let request = GetEntryRequest {
        key: key.to_bytes().into(),
        height: Some(header.header().height.0),
    };
    let mut service = SettlementServiceClient::new(client.channel());
    let answer = service.get_entry(within(request, DEADLINE)).await;
    let answer = answer.map_err(|status| client.refused(&status))?;
    let value = proved(client, header, &key, answer.into_inner())?;
    Ok(value.map(|value| (key, value)))
}

fn proved(
    client: &Client,
    header: &VerifiedHeader,
    key: &EntryKey,
    answer: GetEntryResponse,
) -> Result<Option<Vec<u8>>, Failure> {
    let proof = answer.proof.ok_or_else(|| client.incomplete("proof"))?;
    let verified = match &answer.value {
        Some(value) => header.verify_entry(key, value, &proof.canonical),
        None => header.verify_absent_entry(key, &proof.canonical),
    };
    verified.map_err(|error| unverified("entry", error))?;
    Ok(answer.value.map(|value| value.to_vec()))
}

/// An instrument that a validator says its market has.
pub(crate) struct Listed {
    pub(crate) id: InstrumentId,
    /// What a lot is worth, in quote atoms.
    pub(crate) mark: Option<i64>,
}

/// The instruments of the newest state, on a validator's word: no proof says which there are.
pub(crate) async fn instruments(client: &Client) -> Result<Vec<Listed>, Failure> {
    let mut service = SettlementServiceClient::new(client.channel());
    let (mut all, mut page_token) = (Vec::new(), bytes::Bytes::new());
    for _ in 0..PAGES_MAX {
        let request = ListInstrumentsRequest {
            page_size: PAGE,
            page_token,
        };
        let answer = service.list_instruments(within(request, DEADLINE)).await;
        let answer = answer
            .map_err(|status| client.refused(&status))?
            .into_inner();
        let page = answer.instruments.iter().take(PAGE as usize);
        all.extend(page.filter_map(|of| {
            Some(Listed {
                id: InstrumentId(of.instrument?),
                mark: of.mark_atoms,
            })
        }));
        page_token = answer.next_page_token;
        if page_token.is_empty() {
            return Ok(all);
        }
    }
    Err(client.incomplete("last page of instruments"))
}
