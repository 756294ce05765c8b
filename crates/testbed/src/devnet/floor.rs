//! A market among the shards on which two accounts trade against payments from other shards.

use std::time::Duration;

use anyhow::{Context, anyhow};
use quorate_console::chain_key::ChainKey;
use quorate_console::client::Client;
use quorate_console::failure::{Failure, Kind, OrFail};
use quorate_console::transaction::submit_certified;
use quorate_console::trust::{Trust, unverified};
use quorate_crossing::{
    AtomicTransaction, CreditLeg, DebitLeg, Operation as Joined, Participant, Party, SignedAtomic,
};
use quorate_crypto::IdentitySecret;
use quorate_margin::{AddOn, Contract, Terms};
use quorate_node::time::unix_millis;
use quorate_rpc::settlement::v1::GetEntryRequest;
use quorate_rpc::settlement::v1::settlement_service_client::SettlementServiceClient;
use quorate_settlement::synthetic::{Cast, FEED};
use quorate_settlement::{
    Account, Body, FeedRound, Joint, JointBody, Leg, Listing, OracleStatement, SignedOperation,
};
use quorate_types::{
    AccountId, Decode, DomainTag, Encode, EntryKey, Epoch, InstrumentId, Outcome, TransactionId,
};
use tokio::time::Instant;

use super::chain::Chain;
use crate::layout::shards::MARKET_SEED;
use crate::layout::{ASSET, FUNDS, Network};

/// What is traded: a hundredth of the underlying, which costs 2,000.
const PERPETUAL: InstrumentId = InstrumentId(1);
const MULTIPLIER: u32 = 10_000;
const PRICE: i64 = 200_000_000_000;
/// What each side posts with a trade: more than a lot's margin.
const MARGIN: u128 = 10_000_000;
/// How often the oracle has a price.
const ORACLE: Duration = Duration::from_secs(60);
/// How long a price serves if the next one does not get through. It is good for six minutes.
const STALE: Duration = Duration::from_secs(300);

/// A market, and who trades there: its first account gets lots from the second.
pub(super) struct Floor<'a> {
    pub(super) network: &'a Network,
    pub(super) client: Client,
    cast: Cast,
    rounds: u64,
    priced: Instant,
}

impl<'a> Floor<'a> {
    /// Lists the instrument, with a first price.
    pub(super) async fn open(network: &'a Network) -> Result<Self, Failure> {
        let mut floor = Self {
            network,
            client: Client::connect(&network.validators[0].public_url()).await?,
            cast: Cast::new(MARKET_SEED),
            rounds: 0,
            priced: Instant::now(),
        };
        let genesis = &network.genesis;
        let trust = Trust::from_genesis(genesis, "the devnet's genesis".into())?;
        Chain::follow(&trust, floor.client.clone())
            .await?
            .until_it_has_a_time()
            .await?;
        let listing = Listing {
            chain: genesis.chain_id(),
            shard: genesis.shard,
            instrument: PERPETUAL,
            feed: FEED,
            contract: Contract::new(Terms::Perpetual, MULTIPLIER).or_fail(Kind::Other)?,
            tick: 1_000_000,
            trading_from_ms: 0,
            open_interest_cap: 1_000_000,
            add_on: AddOn {
                short_per_lot: 0,
                per_lot: 1,
                large_per_lot: 0,
                large_from: 0,
            },
        };
        let listed = floor.cast.list(listing);
        floor.carry_out(listed).await?;
        floor.price().await?;
        Ok(floor)
    }

    /// Brings the market its next price, if it is time.
    pub(super) async fn keep_fresh(&mut self) -> Result<(), Failure> {
        if self.priced.elapsed() < ORACLE {
            return Ok(());
        }
        match self.price().await {
            // The market's committee may just be changing.
            Err(failure) if failure.kind() != Kind::Rejected && self.priced.elapsed() < STALE => {
                Ok(())
            }
            priced => priced,
        }
    }

    async fn price(&mut self) -> Result<(), Failure> {
        self.rounds += 1;
        let statement = OracleStatement {
            chain: self.network.genesis.chain_id(),
            feed: FEED,
            round: FeedRound {
                round: self.rounds,
                timestamp_ms: unix_millis(),
                price: PRICE,
                confidence_bp: 10,
                curves: Vec::new(),
                funding: Vec::new(),
            },
        };
        let told = self.cast.tell(statement);
        self.carry_out(told).await?;
        self.priced = Instant::now();
        Ok(())
    }

    async fn carry_out(&self, body: Body) -> Result<(), Failure> {
        let genesis = &self.network.genesis;
        let trust = Trust::from_genesis(genesis, "the devnet's genesis".into())?;
        let signed = SignedOperation::unsigned(genesis.chain_id(), genesis.shard, body);
        let id = TransactionId(signed.operation.id().0);
        let done = submit_certified(&self.client, id, signed.to_bytes(), &trust);
        match done.await?.0 {
            Outcome::Rejected { code } => {
                let error = anyhow!("{}: {code}", signed.operation.body.name());
                Err(Failure::new(Kind::Rejected, error))
            }
            _ => Ok(()),
        }
    }

    /// An account of another shard pays an atom for a lot; or for one whose buyer is to post more than it has.
    pub(super) fn delivery(
        &self,
        (at, payer): (&Network, &IdentitySecret),
        (nonce, hopeless): (u64, bool),
        expiry: Epoch,
    ) -> Result<SignedAtomic, Failure> {
        let network = at.genesis.network.as_ref();
        let network = network.context("the shards have a network")?;
        let traders = [&*self.network.accounts[0], &*self.network.accounts[1]];
        let leg = Leg {
            instrument: PERPETUAL,
            lots: 1,
            price: PRICE,
        };
        let body = JointBody::Trade {
            legs: vec![leg],
            max_fee: MARGIN,
        };
        let posts = [if hopeless { FUNDS * 2 } else { MARGIN }, MARGIN];
        let transaction = AtomicTransaction {
            chain: network.id(),
            decider: self.network.genesis.shard,
            nonce,
            expiry,
            cancel_keys: Vec::new(),
            participants: vec![
                Participant {
                    shard: at.genesis.shard,
                    debits: vec![DebitLeg {
                        owner: payer.public(),
                        sub: 0,
                        asset: ASSET,
                        amount: 1,
                    }],
                    credits: Vec::new(),
                },
                // Markets have the numbers after all others.
                Participant {
                    shard: self.network.genesis.shard,
                    debits: Vec::new(),
                    credits: vec![CreditLeg {
                        account: self.network.account(1),
                        asset: ASSET,
                        amount: 1,
                    }],
                },
            ],
            operation: Some(Joined {
                parties: traders.map(|trader| Party {
                    owner: trader.public(),
                    sub: 0,
                }),
                body: Joint { posts, body }.to_bytes(),
            }),
        };
        let id = transaction.id();
        let mut signers = [payer, traders[0], traders[1]];
        signers.sort_by_key(|signer| signer.public());
        let sign = |signer: &IdentitySecret| signer.sign(DomainTag::AtomicSignature, id.0.as_ref());
        Ok(SignedAtomic::new(transaction, signers.map(sign).to_vec()))
    }

    /// Lots that an account holds, as the market proves.
    pub(super) async fn lots(&self, key: &ChainKey, id: AccountId) -> Result<i64, Failure> {
        let place = EntryKey::Account(id);
        let request = GetEntryRequest {
            key: place.to_bytes().into(),
            height: None,
        };
        let mut service = SettlementServiceClient::new(self.client.channel());
        let answer = service.get_entry(request).await;
        let answer = answer
            .map_err(|status| self.client.refused(&status))?
            .into_inner();
        let lacks = |what| self.client.incomplete(what);
        let certificate = answer.certificate.ok_or_else(|| lacks("certificate"))?;
        let header = key.verify(&certificate);
        let header = header.map_err(|error| unverified("certificate", error))?;
        let proof = answer.proof.ok_or_else(|| lacks("proof"))?;
        let value = answer.value.ok_or_else(|| lacks("account"))?;
        let verified = header.verify_entry(&place, &value, &proof.canonical);
        verified.map_err(|error| unverified("account", error))?;
        let account = Account::from_bytes(&value).or_fail(Kind::Endpoint)?;
        Ok(account.lots_of(PERPETUAL))
    }
}
