//! Which committee sits, and how a chain goes over to the next one.

use std::time::Duration;

use anyhow::{Context, anyhow};
use quorate_beacon::Operation;
use quorate_rpc::beacon::v1::TurnPhase;
use quorate_rpc::ledger::v1::{GetLossesRequest, GetRulesRequest, GetTermRequest};
use quorate_rpc::submit::v1::{SubmitTransactionRequest, WaitFor};
use quorate_sync::Term;
use quorate_types::{
    Certificate, Committee, Decode, Encode, Epoch, Genesis, Height, Loss, Losses, Network,
    NextCommittee, RulesNumber, Sitting,
};
use tokio::time::Instant;
use tonic::Code;

use crate::beacon::{self, BeaconState};
use crate::client::{Client, DEADLINE, within};
use crate::failure::{Failure, Kind, OrFail};
use crate::tell;
use crate::trust::{Trust, unverified};

/// How long the present committee may take to order its end.
const PATIENCE: Duration = Duration::from_secs(60);
/// How often the next committee is named while it does not sit.
const NAME_EVERY: Duration = Duration::from_secs(5);
/// Pause between two looks at who sits.
const LOOK_EVERY: Duration = Duration::from_millis(250);

/// Which committee an endpoint says sits, if it proves it; none while the first one does. And who of it consents to another, by
/// the endpoint's word, if it says so.
pub async fn look(
    client: &Client,
    trust: &Trust,
) -> Result<(Option<Term>, Option<Sitting>), Failure> {
    let answer = client
        .ledger()
        .get_term(within(GetTermRequest {}, DEADLINE))
        .await
        .map_err(|status| client.refused(&status))?
        .into_inner();
    let sitting = match &answer.sitting[..] {
        [] => None,
        bytes => Some(Sitting::from_bytes(bytes).or_fail(Kind::Endpoint)?),
    };
    if answer.term.is_empty() {
        return Ok((None, sitting));
    }
    let term = Term::from_bytes(&answer.term).or_fail(Kind::Unverified)?;
    trust.require_own(term.certificate.header.chain)?;
    term.verify(&trust.root)
        .context("do not trust this endpoint")
        .or_fail(Kind::Unverified)?;
    Ok((Some(term), sitting))
}

/// Which rules a chain lives under, and who knows which.
#[derive(Clone, Debug)]
pub struct Rules {
    /// The rules of the next height, proved.
    pub number: RulesNumber,
    /// The highest rules that each sitting member's program knows, by the endpoint's word; none of whom it has not heard. Empty if the
    /// endpoint's program is as old as the first rules.
    pub members: Vec<Option<RulesNumber>>,
}

/// A shard's losses, and the certificate up to which the endpoint proves that these are all.
pub async fn losses(client: &Client, trust: &Trust) -> Result<(Certificate, Losses), Failure> {
    let asked = within(GetLossesRequest {}, DEADLINE);
    let answer = client.ledger().get_losses(asked).await;
    let answer = answer
        .map_err(|status| client.refused(&status))?
        .into_inner();
    if answer.certificate.is_none() {
        let error = anyhow!(
            "{} has no certificate yet: ask again, or another validator of that shard",
            client.endpoint()
        );
        return Err(Failure::new(Kind::Incomplete, error));
    }
    let losses = answer.losses.iter().map(|loss| Loss {
        epoch: Epoch(loss.epoch),
        last: Height(loss.last_height),
    });
    let losses = losses.collect();
    let header = trust.verify_own(answer.certificate.as_ref())?;
    let proof = answer.proof.ok_or_else(|| client.incomplete("proof"))?;
    header
        .verify_losses(&losses, &proof.canonical)
        .map_err(|error| unverified("list of losses", error))?;
    let verified = answer.certificate.unwrap_or_default().canonical;
    let certificate = Certificate::from_bytes(&verified).or_fail(Kind::Endpoint)?;
    Ok((certificate, losses))
}

/// The chain's rules, if the endpoint proves them.
pub async fn rules(client: &Client, trust: &Trust) -> Result<Rules, Failure> {
    let mut service = client.ledger();
    let start = Instant::now();
    let answer = loop {
        let asked = service.get_rules(within(GetRulesRequest {}, DEADLINE));
        match asked.await {
            // A validator that starts again has nothing certified for a moment.
            Err(status) if status.code() == Code::Unavailable && start.elapsed() < DEADLINE => {
                tokio::time::sleep(LOOK_EVERY).await;
            }
            answer => break answer,
        }
    };
    let answer = match answer {
        Ok(answer) => answer.into_inner(),
        // Such a program runs under no others.
        Err(status) if status.code() == Code::Unimplemented => {
            return Ok(Rules {
                number: RulesNumber::FIRST,
                members: Vec::new(),
            });
        }
        Err(status) => return Err(client.refused(&status)),
    };
    let number = |rules| u16::try_from(rules).map(RulesNumber);
    let found = number(answer.rules).or_fail(Kind::Endpoint)?;
    let header = trust.verify_own(answer.certificate.as_ref())?;
    let proof = answer.proof.ok_or_else(|| client.incomplete("proof"))?;
    header
        .verify_rules(found, &proof.canonical)
        .map_err(|error| unverified("number of the rules", error))?;
    let members = answer.members.into_iter().map(number);
    let members = members.collect::<Result<Vec<_>, _>>();
    let members = members.or_fail(Kind::Endpoint)?.into_iter();
    Ok(Rules {
        number: found,
        members: members
            .map(|rules| (rules >= RulesNumber::FIRST).then_some(rules))
            .collect(),
    })
}

/// Submits what names the next committee, first to the network's beacon if there is one, and waits until that committee sits.
pub async fn hand_over(
    endpoint: &str,
    genesis: &Genesis,
    next: &NextCommittee,
    beacon: Option<&str>,
) -> Result<Committee, Failure> {
    let network = genesis.network.as_ref();
    match (network.filter(|_| genesis.is_drawn()), beacon) {
        (Some(network), Some(beacon)) => {
            // It must have drawn these members: if not, the shard stays as it is.
            let client = Client::connect_by(beacon, "--beacon URL").await?;
            let there = rules(&client, &Trust::establish(None, &client).await?).await?;
            if next.rules > there.number {
                let error = anyhow!(
                    "the network's beacon lives under rules {0}: hand its own chain over first, or go no further with --rules {0}",
                    there.number
                );
                return Err(Failure::new(Kind::Incomplete, error));
            }
            drawn_by(&client, network).await?;
            let operation = Operation::Next(Box::new(next.clone()));
            beacon::submit(&client, network, &operation).await?;
        }
        (Some(_), None) => {
            let error = anyhow!(
                "the network has a beacon, which would not know this committee: give --beacon URL"
            );
            return Err(Failure::new(Kind::Usage, error));
        }
        (None, Some(_)) => {
            let error = anyhow!("no beacon draws this chain's committees: leave out --beacon");
            return Err(Failure::new(Kind::Usage, error));
        }
        (None, None) => {}
    }
    name(endpoint, next).await?;
    let trust = Trust::from_genesis(genesis, "the genesis".into())?;
    begun(endpoint, &trust, next).await
}

/// Waits until the beacon has drawn committees: it takes none before.
async fn drawn_by(client: &Client, network: &Network) -> Result<(), Failure> {
    let start = Instant::now();
    let mut is_told = false;
    while BeaconState::ask(client, network).await?.told.phase() != TurnPhase::Drawn {
        if start.elapsed() > PATIENCE {
            let error = anyhow!(
                "the beacon has not drawn this epoch's committees yet. It does after so many heights as its genesis says: run this again when \
                 `quorate validator list` says that the next one is drawn"
            );
            return Err(Failure::new(Kind::Incomplete, error));
        }
        if !std::mem::replace(&mut is_told, true) {
            tell!("waiting until the beacon has drawn committees...");
        }
        tokio::time::sleep(LOOK_EVERY).await;
    }
    Ok(())
}

/// Submits what names the next committee.
async fn name(endpoint: &str, next: &NextCommittee) -> Result<(), Failure> {
    let client = Client::connect(endpoint).await?;
    let request = SubmitTransactionRequest {
        transaction: next.to_bytes().into(),
        wait: WaitFor::Unspecified.into(),
    };
    let mut service = client.submit();
    let answer = service.submit_transaction(within(request, DEADLINE)).await;
    answer.map_err(|status| client.refused(&status))?;
    Ok(())
}

/// Waits until the next committee sits, and names it again meanwhile: a member that was away, or had not signed for it, consents
/// when it hears of it. The validator starts again at the turn, so that calls may fail.
async fn begun(endpoint: &str, trust: &Trust, next: &NextCommittee) -> Result<Committee, Failure> {
    let start = Instant::now();
    let mut named = start;
    loop {
        tokio::time::sleep(LOOK_EVERY).await;
        let found = match Client::connect(endpoint).await {
            Ok(client) => look(&client, trust).await,
            Err(error) => Err(error),
        };
        match found {
            Ok((Some(term), _)) if term.committee.epoch() >= next.epoch => {
                let committee = term.committee;
                if committee.epoch() == next.epoch && committee.members() != next.members {
                    let error = anyhow!("the present committee has gone over to another one");
                    return Err(Failure::new(Kind::Incomplete, error));
                }
                return Ok(committee);
            }
            Err(error) if start.elapsed() > PATIENCE => return Err(error),
            Ok((_, sitting)) if start.elapsed() > PATIENCE => {
                let consents = sitting.map_or_else(String::new, |sitting| {
                    format!(
                        ": {} of {} members that must consent do. A member does if `next_share_keystore` in its validator.toml is \
                         the share that `quorate epoch seat` has signed with",
                        sitting.consents.iter().filter(|it| it.next == next.hash()).count(),
                        sitting.needed()
                    )
                });
                let error = anyhow!(
                    "the present committee has not gone over to it in {PATIENCE:?}{consents}"
                );
                return Err(Failure::new(Kind::Incomplete, error));
            }
            _ => {}
        }
        if named.elapsed() > NAME_EVERY {
            named = Instant::now();
            // What counts is whether it sits in the end.
            let _ = name(endpoint, next).await;
        }
    }
}
