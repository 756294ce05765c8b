//! The other validators: whether each answers where the configuration says, on this chain, and how it stands.

use std::time::Duration;

use bytes::Bytes;
use quorate_console::output::grouped;
use quorate_crypto::IdentitySecret;
use quorate_files::config::{Config, Peer};
use quorate_node::api::PEER_VERSION;
use quorate_node::net::{
    AddressFault, PeerTls, TlsError, WrongServer, identity_at, peer_channel, peer_client,
};
use quorate_node::random;
use quorate_node::time::unix_millis;
use quorate_rpc::peer::v1::consensus_service_client::ConsensusServiceClient;
use quorate_rpc::peer::v1::{HelloRequest, HelloResponse};
use quorate_rpc::{ErrorReason, reason_of};
use quorate_types::{Committee, Genesis, IdentityKey, ValidatorIndex};
use tokio::time::timeout;
use tonic::{Code, Status};

use super::files::Known;
use super::finding::Finding;
use super::listeners::Process;
use super::machine;

/// How long a peer may take to answer.
const ANSWER: Duration = Duration::from_secs(10);
/// How many certified heights a peer in step may lack.
const HEIGHTS_MAX: u64 = 100;
/// How many rounds a peer may be above the last block that it has of a validator which takes part.
const ROUNDS_MAX: u64 = 100;
/// How long such a peer is given to get the next one.
const NEXT_BLOCK: Duration = Duration::from_secs(2);

/// What came of going to one address.
enum Met {
    Fault(AddressFault),
    /// The right validator, which was asked nothing.
    Seen,
    Refused(Status),
    Greeting(Greeting),
}

struct Greeting {
    hello: HelloResponse,
    /// By how many milliseconds this machine's clock is ahead of the peer's, if it told.
    ahead: Option<i64>,
    /// Whether it goes on without blocks of this validator, which runs.
    is_deaf: bool,
}

/// Goes to peers: as a stranger to see who is there, and as the validator to ask how they are.
#[derive(Clone)]
struct Visitor {
    stranger: PeerTls,
    member: Option<PeerTls>,
    hello: HelloRequest,
    process: Process,
}

/// Looks at all peers.
pub(super) async fn look(
    config: &Config,
    known: &Known,
    process: Process,
    found: &mut Vec<Finding>,
) {
    let Some((genesis, committee)) = &known.chain else {
        return;
    };
    let visitor = match Visitor::new(config, known, genesis, committee, process) {
        Ok(visitor) => visitor,
        Err(error) => return found.push(Finding::fail("peers", error.to_string())),
    };
    let visits = (1..).map(ValidatorIndex).zip(&config.peers);
    let visits = visits.map(|(index, peer)| {
        let (visitor, address) = (visitor.clone(), peer.address.clone());
        tokio::spawn(async move { visitor.visit(index, &address).await })
    });
    let visits: Vec<_> = visits.collect();
    let mut met = Vec::new();
    for (peer, visit) in config.peers.iter().zip(visits) {
        let visit = visit.await.expect("a visit does not panic");
        if known.identity == Some(peer.identity) {
            found.extend(own_address(config, committee, peer, &visit, process));
        } else {
            met.push((peer, visit));
        }
    }
    let greetings = || {
        met.iter().filter_map(|(_, met)| match met {
            Met::Greeting(greeting) => Some(greeting),
            _ => None,
        })
    };
    let heights = greetings().map(|greeting| greeting.hello.certified_height());
    let newest = Newest::of(heights.collect(), committee.faults());
    for (peer, met) in &met {
        found.push(judge(committee, peer, met, newest));
    }
    let deaf = met
        .iter()
        .filter(|(_, met)| matches!(met, Met::Greeting(it) if it.is_deaf));
    let deaf: Vec<_> = deaf
        .map(|(peer, _)| name(committee, &peer.identity))
        .collect();
    found.extend(unheard(&deaf, committee.faults()));
    if let Some((_, me)) = known.seat() {
        let there = |identity: &IdentityKey| {
            let met = met.iter().find(|(peer, _)| peer.identity == *identity);
            met.map(|(_, met)| match met {
                Met::Fault(_) => false,
                // It stands by.
                Met::Refused(status) => status.code() != Code::Unimplemented,
                Met::Seen | Met::Greeting(_) => true,
            })
        };
        found.extend(quorum(committee, me, there));
    }
    let others = greetings().filter(|greeting| greeting.hello.another_process);
    let others = others.count();
    if process != Process::Runs {
        found.extend(rival(others, committee.faults()));
    }
    found.extend(machine::clock(
        greetings().filter_map(|greeting| greeting.ahead).collect(),
    ));
}

impl Visitor {
    fn new(
        config: &Config,
        known: &Known,
        genesis: &Genesis,
        committee: &Committee,
        process: Process,
    ) -> Result<Self, TlsError> {
        let (chain, shard) = (genesis.chain_id(), genesis.shard);
        let listed = || config.peers.iter().map(|peer| peer.identity);
        // A member that answers at another's address is named, also if it is not listed.
        let members = || committee.members().iter().map(|member| member.identity);
        let tls = |secret: &IdentitySecret| {
            let unlisted = members().filter(|member| listed().all(|peer| peer != *member));
            let identities = listed().chain(unlisted);
            PeerTls::for_newcomer(&chain, shard, secret, identities)
        };
        let member = known.secret.as_ref().filter(|_| known.seat().is_some());
        Ok(Self {
            stranger: tls(&IdentitySecret::generate(&mut random::generator()))?,
            member: member.map(tls).transpose()?,
            hello: HelloRequest {
                chain_id: Bytes::copy_from_slice(chain.as_ref()),
                shard: Some(shard.0),
                epoch: Some(committee.epoch().0),
                version_min: PEER_VERSION,
                version_max: PEER_VERSION,
                build_version: env!("CARGO_PKG_VERSION").to_owned(),
                process: 0,
                visits: true,
            },
            process,
        })
    }

    async fn visit(&self, index: ValidatorIndex, address: &str) -> Met {
        if let Err(fault) = identity_at(&self.stranger, index, address).await {
            return Met::Fault(fault);
        }
        let Some(member) = &self.member else {
            return Met::Seen;
        };
        match peer_channel(member, index, address) {
            Ok(channel) => {
                let asked = timeout(ANSWER, self.greet(peer_client(channel))).await;
                let late = |_| Err(Status::deadline_exceeded("it does not answer in time"));
                asked
                    .unwrap_or_else(late)
                    .map_or_else(Met::Refused, Met::Greeting)
            }
            Err(error) => Met::Fault(error.into()),
        }
    }

    /// Asks twice: the first answer takes as long as a connection.
    async fn greet(&self, mut client: ConsensusServiceClient) -> Result<Greeting, Status> {
        client.hello(self.hello.clone()).await?;
        let before = unix_millis();
        let hello = client.hello(self.hello.clone()).await?.into_inner();
        let now = before.midpoint(unix_millis());
        let ahead = |theirs| now.cast_signed().saturating_sub_unsigned(theirs);
        let ahead = hello.clock_ms.map(ahead);
        let held = hello.caller_highest_round();
        let lacks = hello.own_round().saturating_sub(held) > ROUNDS_MAX;
        // Blocks of a validator that catches up are old, and they come.
        let is_deaf = lacks && self.process == Process::Runs && {
            tokio::time::sleep(NEXT_BLOCK).await;
            let later = client.hello(self.hello.clone()).await;
            later.is_ok_and(|later| later.get_ref().caller_highest_round() == held)
        };
        Ok(Greeting {
            hello,
            ahead,
            is_deaf,
        })
    }
}

/// The highest of the heights that peers claim.
#[derive(Clone, Copy)]
struct Newest {
    claimed: u64,
    /// The highest that liars cannot have made up.
    sure: u64,
}

impl Newest {
    fn of(mut heights: Vec<u64>, liars: u16) -> Self {
        heights.sort_unstable();
        let from_the_top = |place| heights.iter().copied().nth_back(place).unwrap_or_default();
        Self {
            claimed: from_the_top(0),
            sure: from_the_top(liars.into()),
        }
    }
}

/// A validator reads from its peers and they from it: it can be in step while nobody reaches it.
fn unheard(by: &[String], liars: u16) -> Option<Finding> {
    let word = match by.len() > liars.into() {
        true => "",
        false => ", by their word, and so few may lie",
    };
    let says = format!(
        "peers {} get no blocks of this validator{word}. If it is ready, they need its address in their `peers`, and its port open",
        by.join(", ")
    );
    (!by.is_empty()).then(|| Finding::warn("own blocks", says))
}

/// What it means that so many peers know another process with this identity.
fn rival(peers: usize, liars: u16) -> Option<Finding> {
    let says =
        format!("another process with this validator's identity takes part at {peers} peers");
    if peers > liars.into() {
        let says = format!("{says}: two that sign convict it, so end one of them for good");
        return Some(Finding::fail("identity", says));
    }
    let says = format!("{says}, by their word, and so few may lie: make sure that there is none");
    (peers > 0).then(|| Finding::warn("identity", says))
}

/// What people call a validator: its number in the committee, or how its identity begins.
fn name(committee: &Committee, identity: &IdentityKey) -> String {
    let index = committee.index_of(identity);
    index.map_or_else(
        || identity.to_hex()[..12].to_owned(),
        |index| index.to_string(),
    )
}

/// Judges what was met at a peer's address.
fn judge(committee: &Committee, peer: &Peer, met: &Met, newest: Newest) -> Finding {
    let about = format!("peer {}", name(committee, &peer.identity));
    let address = &peer.address;
    match met {
        Met::Fault(AddressFault::Wrong(wrong)) => {
            Finding::fail(about, misled(committee, address, wrong))
        }
        Met::Fault(AddressFault::Unreachable(_) | AddressFault::Silent)
            if committee.index_of(&peer.identity).is_none() =>
        {
            let says = format!(
                "does not sit in epoch {}, and is not reached at {address}: if it is to sit, it must run by then; if it has left for good, take it out of `peers`",
                committee.epoch()
            );
            Finding::warn(about, says)
        }
        Met::Fault(fault @ AddressFault::Unreachable(_)) => {
            let says =
                format!("{address}: {fault}; it does not run, or something keeps its port closed");
            Finding::warn(about, says)
        }
        Met::Fault(fault @ AddressFault::Silent) => {
            let says =
                format!("{address}: {fault}; it starts, waits for a state to join with, or hangs");
            Finding::warn(about, says)
        }
        Met::Fault(fault) => Finding::fail(about, format!("{address}: {fault}")),
        Met::Seen => Finding::ok(about, format!("answers at {address}")),
        Met::Refused(status) => match reason_of(status) {
            Some(ErrorReason::WrongNetwork) => {
                let says = "another committee sits there than this data directory knows: a start learns of it";
                Finding::warn(about, says)
            }
            Some(ErrorReason::UnsupportedVersion) => {
                let says = format!(
                    "its program and this one have no protocol in common ({}): the older one must be replaced",
                    status.message()
                );
                Finding::fail(about, says)
            }
            _ if committee.index_of(&peer.identity).is_none() => {
                let epoch = committee.epoch();
                Finding::ok(
                    about,
                    format!("does not sit in epoch {epoch}, and answers at {address}"),
                )
            }
            // Who does not sit in the other's committee is a stranger there, and who stands by has no such service.
            _ if matches!(status.code(), Code::Unauthenticated | Code::Unimplemented) => {
                let says = format!(
                    "answers at {address}, and does not sit with this validator: it stands by, or another committee sits than this \
                     data directory knows, of which a start learns"
                );
                Finding::warn(about, says)
            }
            _ => {
                let says = format!(
                    "answers at {address}, but not this validator: {:?} {}",
                    status.code(),
                    status.message()
                );
                Finding::fail(about, says)
            }
        },
        Met::Greeting(Greeting { hello, .. }) => standing(
            about,
            &hello.build_version,
            hello.certified_height(),
            newest,
        ),
    }
}

/// Judges how a peer stands that is where it should be.
fn standing(about: String, version: &str, certified: u64, newest: Newest) -> Finding {
    let own = env!("CARGO_PKG_VERSION");
    let at = format!("height {}, version {version}", grouped(certified));
    let [behind, by_a_word] = [newest.sure, newest.claimed].map(|it| it.saturating_sub(certified));
    if behind > HEIGHTS_MAX {
        let says = format!("{at}: {} heights behind the others", grouped(behind));
        Finding::warn(about, says)
    } else if numbers(version) < numbers(own) {
        Finding::warn(
            about,
            format!("{at}, older than this program's {own}: ask its operator to upgrade"),
        )
    } else if numbers(version) > numbers(own) {
        Finding::warn(about, format!("{at}, newer than this program's {own}"))
    } else if by_a_word > HEIGHTS_MAX {
        let behind = grouped(by_a_word);
        let says =
            format!("{at}: {behind} heights behind, by the word of so few peers that they may lie");
        Finding::warn(about, says)
    } else {
        Finding::ok(about, at)
    }
}

/// The numbers of a version, which compare as versions do.
fn numbers(version: &str) -> Vec<u64> {
    let release = version.split(['-', '+']).next().unwrap_or_default();
    release
        .split('.')
        .map(|part| part.parse().unwrap_or_default())
        .collect()
}

/// Who answers instead of whom the configuration names.
fn misled(committee: &Committee, address: &str, wrong: &WrongServer) -> String {
    match wrong {
        WrongServer::OtherChain { theirs, own, .. } => format!(
            "{address} is on chain {theirs}..., and this genesis file makes chain {own}...: compare what `quorate genesis show` says"
        ),
        WrongServer::Swapped { expected, found } => {
            let (expected, found) = (name(committee, expected), name(committee, found));
            format!(
                "{address} is validator {found}: are the addresses of {expected} and {found} swapped?"
            )
        }
        WrongServer::Itself { .. } | WrongServer::Stranger { .. } => wrong.to_string(),
    }
}

/// What is wrong with the address at which the others look for this validator.
fn own_address(
    config: &Config,
    committee: &Committee,
    own: &Peer,
    met: &Met,
    process: Process,
) -> Option<Finding> {
    let address = &own.address;
    let says = match met {
        Met::Fault(AddressFault::Wrong(wrong)) => misled(committee, address, wrong),
        Met::Fault(fault @ AddressFault::Name(_)) => fault.to_string(),
        Met::Fault(_) if process != Process::Runs => return None,
        Met::Fault(fault) => {
            let says = format!("{address}, where the others look for this validator: {fault}. It listens at {} (`listen.peer`): see whether they reach it", config.listen.peer);
            return Some(Finding::warn("own address", says));
        }
        _ if process != Process::Absent => return None,
        _ => "a process with this validator's identity answers there, and none runs on its data directory: end one of them for good".into(),
    };
    let says = format!("{address}, where the others look for this validator: {says}");
    Some(Finding::fail("own address", says))
}

/// Whether enough others are there for anything to be certified. `there` says of a member whether it is, if it has an address.
fn quorum(
    committee: &Committee,
    me: ValidatorIndex,
    there: impl Fn(&IdentityKey) -> Option<bool>,
) -> Vec<Finding> {
    let mut found = Vec::new();
    let (mut others, mut up) = (0, 0);
    for (index, member) in committee.indices().zip(committee.members()) {
        if index == me {
            continue;
        }
        others += 1;
        match there(&member.identity) {
            Some(there) => up += u16::from(there),
            None => {
                let says = format!(
                    "`peers` has no address of member {index}, {}",
                    member.identity
                );
                found.push(Finding::warn("peers", says));
            }
        }
    }
    let needed = committee.quorum() - 1;
    if up < needed {
        let says = format!(
            "{up} of {others} others are where they should be, and nothing is certified without {needed}"
        );
        found.push(Finding::fail("peers", says));
    }
    found
}

#[cfg(test)]
mod tests {
    use super::super::finding::Verdict;
    use super::*;

    #[test]
    fn an_old_program_and_who_is_behind_are_named() {
        let own = env!("CARGO_PKG_VERSION");
        let newest = Newest::of(vec![5_000; 2], 1);
        let judged =
            |version: &str, certified| standing("peer 1".into(), version, certified, newest);
        assert_eq!(judged(own, 4_990).verdict, Verdict::Ok);
        for (version, certified, named) in [
            ("0.0.9", 5_000, "older than this program"),
            ("0.0.10-rc.1", 5_000, "older than this program"),
            ("1000.0.0", 5_000, "newer than this program"),
            (own, 12, "4,988 heights behind the others"),
        ] {
            let found = judged(version, certified);
            assert_eq!(found.verdict, Verdict::Warn, "{}", found.says);
            assert!(found.says.contains(named), "{}", found.says);
        }
        assert!(numbers("0.10.0") > numbers("0.9.9"));
    }

    #[test]
    fn one_liar_of_four_decides_nothing_and_forges_no_line() {
        assert_eq!(Newest::of(vec![70, u64::MAX, 900], 1).sure, 900);
        assert_eq!(Newest::of(vec![u64::MAX], 1).sure, 0);
        // It may as well be the only one that is up to date.
        let own = env!("CARGO_PKG_VERSION");
        let found = standing("peer 1".into(), own, 70, Newest::of(vec![70, 900], 1));
        assert!(found.says.contains("830 heights behind, by the word"));
        let verdicts = [0, 1, 2].map(|peers| rival(peers, 1).map(|found| found.verdict));
        assert_eq!(verdicts, [None, Some(Verdict::Warn), Some(Verdict::Fail)]);
        let found = standing(
            "peer 1".into(),
            "0.2.0\nok    disk",
            1,
            Newest::of(vec![], 1),
        );
        assert_eq!(found.says.lines().count(), 1);
    }
}
