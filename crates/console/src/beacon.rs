//! The beacon of a network, from outside: what its chain proves of epochs, and how operations reach it.

use std::path::Path;

use anyhow::{Context, anyhow};
use quorate_beacon::Operation;
use quorate_files::genesis_file;
use quorate_light::{TrustedBeacon, VerifiedRecord};
use quorate_rpc::beacon::v1::{BeaconShard, GetBeaconRequest, GetBeaconResponse};
use quorate_types::{
    BeaconCertificate, Certificate, Encode, Epoch, Height, Network, Outcome, RejectCode, ShardId,
    TransactionId,
};
use tonic::{Code, Status};

use crate::client::{Client, DEADLINE, within};
use crate::failure::{Failure, Kind, OrFail};
use crate::transaction::submit_certified;
use crate::trust::{Trust, unverified};

/// What one validator of a beacon's chain says at its newest certified height.
pub struct BeaconState {
    /// The height's certificate, as the validator gave it: the record verifies under it.
    pub certificate: Certificate,
    /// The newest epoch record, proved under the beacon's key.
    pub record: VerifiedRecord,
    /// The rest: the validator's own word.
    pub told: GetBeaconResponse,
}

impl BeaconState {
    /// Asks a validator of the beacon's chain. `network` is what any genesis of the network has.
    pub async fn ask(client: &Client, network: &Network) -> Result<Self, Failure> {
        Self::ask_under(client, &key_of(network)?).await
    }

    /// The same for whoever holds the beacon's key alone.
    pub async fn ask_under(client: &Client, key: &TrustedBeacon) -> Result<Self, Failure> {
        let request = within(GetBeaconRequest {}, DEADLINE);
        let answer = client.beacon().get_beacon(request).await;
        let told = match answer {
            Ok(answer) => answer.into_inner(),
            Err(status) => return Err(refused(client, &status).await),
        };
        let certificate = told.certificate.as_ref();
        let certificate = certificate.ok_or_else(|| client.incomplete("certificate"))?;
        let certificate = Certificate::try_from(certificate).or_fail(Kind::Endpoint)?;
        let named = BeaconCertificate::new(&certificate).to_bytes();
        let record = key.verify_record(&told.record, &named);
        Ok(Self {
            certificate,
            record: record.map_err(|error| unverified("epoch record", error))?,
            told,
        })
    }

    /// What it says of one shard.
    pub fn shard(&self, shard: ShardId) -> Result<&BeaconShard, Failure> {
        let mut shards = self.told.shards.iter();
        let found = shards.find(|found| found.shard == shard.0);
        found
            .with_context(|| format!("the beacon says nothing of shard {shard}"))
            .or_fail(Kind::Endpoint)
    }
}

/// The failure for a refused question to a beacon. A shard's validator says only that it has no such call.
async fn refused(client: &Client, status: &Status) -> Failure {
    if status.code() == Code::Unimplemented
        && let Ok(info) = client.info().await
        && let Some(shard @ 1..) = info.shard
    {
        let error = anyhow!(
            "{} is a validator of shard {shard}: give the public listener of a validator of the beacon",
            client.endpoint()
        );
        return Failure::new(Kind::Endpoint, error);
    }
    client.refused(status)
}

/// The network of a genesis file, which must have a beacon.
pub fn read_network(genesis: &Path) -> Result<Network, Failure> {
    let read = genesis_file::read(genesis).or_fail(Kind::File)?;
    read.network
        .filter(|network| network.beacon.is_some())
        .with_context(|| format!("{} is of a network without a beacon", genesis.display()))
        .or_fail(Kind::File)
}

/// The key of a network's beacon.
pub fn key_of(network: &Network) -> Result<TrustedBeacon, Failure> {
    let beacon = network.beacon.as_ref();
    let beacon = beacon.ok_or_else(|| anyhow!("the network has no beacon"));
    TrustedBeacon::new(network.id(), &beacon.or_fail(Kind::File)?.group_key).or_fail(Kind::File)
}

/// Submits an operation to the beacon and waits until it is certified, which is verified. Gives the height.
pub async fn submit(
    client: &Client,
    network: &Network,
    operation: &Operation,
) -> Result<Height, Failure> {
    submit_under(client, &key_of(network)?, operation).await
}

/// The same for whoever holds the beacon's key alone.
pub async fn submit_under(
    client: &Client,
    key: &TrustedBeacon,
    operation: &Operation,
) -> Result<Height, Failure> {
    let chain = key.network().of_shard(ShardId::BEACON);
    let (key, source) = (*key.group_key().encoded(), "the beacon's key".to_owned());
    let trust = Trust::new(chain, ShardId::BEACON, Epoch(0), key, source)?;
    let bytes = operation.to_bytes();
    let id = TransactionId::of_bytes(&bytes);
    let (outcome, height) = submit_certified(client, id, bytes, &trust).await?;
    match outcome {
        Outcome::Rejected {
            code: code @ RejectCode::TooManyGroupSigned,
        } => {
            let error = anyhow!(
                "the beacon has passed over a copy of {id}: {code} ({}). It may still happen: look before you repeat it",
                code.name()
            );
            Err(Failure::new(Kind::InDoubt, error))
        }
        Outcome::Rejected { code } => {
            let error = anyhow!("the beacon refuses it: {code} ({})", code.name());
            Err(Failure::new(Kind::Rejected, error))
        }
        _ => Ok(height),
    }
}
