//! The other shards of the network, and what transactions bring from them or for them.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use quorate_crossing::limits::ATOMIC_BYTES_MAX;
use quorate_crossing::{
    AtomicTransaction, Bundle, Cancel, CertifiedRoots, Crossing, Finality, Network, Opened,
    Options, ProveError, Sealed, SignedAtomic, Verified,
};
use quorate_crypto::GroupKey;
use quorate_settlement::Joint;
use quorate_types::limits::TRANSACTION_BYTES_MAX;
use quorate_types::{
    AssetId, Body, Certificate, ChainId, Decode, Epoch, Genesis, HeaderHash, RejectCode,
    RulesNumber, ShardId, ShardKey, Signature, SignedTransaction, SortedMap, SortedSet,
    ThresholdKey,
};

use crate::duties::epochs;
use crate::error::LedgerError;
use crate::state::Snapshot;

/// Bytes of a delivery besides its messages, at most: the transaction's own fields, the certificate, the channel's head and its
/// path, and the paths beside the messages, each as long as they can be.
const DELIVERY_OVERHEAD: usize = 5 * 1024;

/// Messages to `destination` from `start` on, as many as fit into a transaction of [`Transaction::delivery`](quorate_types::Transaction::delivery): at least one, if there
/// is any, since no message is longer than what is left.
///
/// # Errors
/// [`ProveError`].
pub fn bundle_for(sealed: &Sealed, destination: ShardId, start: u64) -> Result<Bundle, ProveError> {
    let most = usize::try_from(TRANSACTION_BYTES_MAX).unwrap_or(usize::MAX);
    sealed.bundle(destination, start, most.saturating_sub(DELIVERY_OVERHEAD))
}

/// The other shards. The beacon is not among them: nothing is said between it and them but certificates.
#[derive(Debug)]
pub(crate) struct Peers {
    own: ShardId,
    network: Network,
    /// Of each asset on all shards, the most that there can be.
    supplies: BTreeMap<AssetId, u128>,
    shards: SortedMap<ShardId, Peer>,
    markets: SortedSet<ShardId>,
}

/// What certificates of a shard say and verify under. Until the state has a fresh key of the shard's it is that of the network, which
/// committees hand on (ADR 0019). A channel's root has all that came before in it, so that messages under an older key come again under the
/// newest; to the engine between shards all certificates are of one term, which began with the genesis.
#[derive(Debug)]
struct Peer {
    chain: ChainId,
    /// The first one.
    epoch: Epoch,
    first: ThresholdKey,
    /// The key that was used last, and the certificate that verified last under it. Many deliveries may come under one.
    used: Mutex<Option<Used>>,
}

#[derive(Debug)]
struct Used {
    key: ThresholdKey,
    parsed: Arc<GroupKey>,
    verified: Option<(HeaderHash, Signature)>,
}

impl Peer {
    /// Requires that the shard's committee certified the header, by the key that the state has of it. Never depends on what was verified
    /// before.
    fn require_certified(
        &self,
        certificate: &Certificate,
        fresh: Option<&ShardKey>,
    ) -> Result<(), RejectCode> {
        let header = &certificate.header;
        if header.chain != self.chain || header.epoch < self.epoch {
            return Err(RejectCode::BundleProof);
        }
        // Nobody lies who has not heard of the newest key yet.
        if fresh.is_some_and(|key| key.epoch != header.epoch) {
            return Err(RejectCode::OtherEpoch);
        }
        let key = fresh.map_or(self.first, |key| key.group_key);
        let found = (header.hash(), certificate.signature);
        let mut parsed = None;
        if let Some(used) = self.used().as_ref().filter(|used| used.key == key) {
            if used.verified == Some(found) {
                return Ok(());
            }
            parsed = Some(Arc::clone(&used.parsed));
        }
        let parsed = match parsed {
            Some(parsed) => parsed,
            None => Arc::new(GroupKey::parse(&key).map_err(|_| RejectCode::BundleProof)?),
        };
        let verified = parsed.verify(&found.0.signing_bytes(), &found.1);
        let verified = verified.is_ok().then_some(found);
        *self.used() = Some(Used {
            key,
            parsed,
            verified,
        });
        verified.map(drop).ok_or(RejectCode::BundleProof)
    }

    fn used(&self) -> MutexGuard<'_, Option<Used>> {
        self.used.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// What a transaction holds besides its own fields, once it was checked. It depends on the genesis and on other shards' keys, so any thread
/// can check it before its turn.
#[derive(Clone, Debug)]
pub(crate) enum Content {
    /// Nothing.
    Plain,
    /// Messages of another shard, proved under its certificate.
    Delivery(Box<Verified<Opened>>),
    /// An atomic transaction that its owners signed.
    Atomic(Arc<Verified<SignedAtomic>>),
    /// A cancel that one of its keys signed.
    Cancel(Box<Verified<Cancel>>),
}

impl Peers {
    /// The other shards of a genesis' network, if it has one.
    pub(crate) fn new(genesis: &Genesis) -> Result<Option<Self>, LedgerError> {
        let Some(network) = &genesis.network else {
            return Ok(None);
        };
        // It has a chain and no channels.
        if genesis.shard == ShardId::BEACON {
            return Ok(None);
        }
        let mut shards = SortedMap::new();
        for shard in network.numbers().filter(|shard| *shard != genesis.shard) {
            let facts = network.shard(shard);
            let facts = facts.ok_or(LedgerError::PeerKey { shard })?;
            let key = facts.group_key;
            let parsed = GroupKey::parse(&key);
            let used = Used {
                key,
                parsed: Arc::new(parsed.map_err(|_| LedgerError::PeerKey { shard })?),
                verified: None,
            };
            let peer = Peer {
                chain: network.chain_of(shard),
                epoch: facts.epoch,
                first: key,
                used: Mutex::new(Some(used)),
            };
            shards.insert(shard, peer);
        }
        Ok(Some(Self {
            own: genesis.shard,
            supplies: network.supplies_most(),
            network: Network::of(network),
            shards,
            markets: network.markets().collect(),
        }))
    }

    #[cfg(feature = "test-utils")]
    pub(crate) fn trust(&self, certificate: &Certificate, key: &ThresholdKey) {
        let Some(peer) = self.shards.get(&certificate.header.shard) else {
            return;
        };
        let known = (certificate.header.hash(), certificate.signature);
        let mut used = peer.used();
        let parsed = match used.take() {
            Some(used) if used.key == *key => used.parsed,
            _ => Arc::new(GroupKey::parse(key).expect("it has signed")),
        };
        *used = Some(Used {
            key: *key,
            parsed,
            verified: Some(known),
        });
    }

    /// The first epoch of another shard, and the key that the network has of it.
    pub(crate) fn first_key(&self, shard: ShardId) -> Option<(Epoch, ThresholdKey)> {
        let peer = self.shards.get(&shard)?;
        Some((peer.epoch, peer.first))
    }

    /// How the shard's part between shards is set up.
    pub(crate) fn options(&self, rules: RulesNumber) -> Options {
        Options {
            rules,
            supplies: (rules >= RulesNumber(2)).then(|| self.supplies.clone()),
            ..Options::new(self.network, self.own)
        }
    }

    /// The shard's part between shards, when the chain goes over to other rules.
    pub(crate) fn turn(&self, crossing: Crossing, rules: RulesNumber) -> Crossing {
        let Options { supplies, .. } = self.options(rules);
        crossing.with_options(|options| {
            options.rules = rules;
            options.supplies = supplies;
        })
    }

    /// Whether there is such another shard.
    pub(crate) fn has(&self, shard: ShardId) -> bool {
        self.shards.contains_key(&shard)
    }

    /// The other shards and the epochs of their first committees.
    pub(crate) fn epochs(&self) -> impl Iterator<Item = (ShardId, Epoch)> {
        let shards = self.shards.iter();
        shards.map(|(shard, peer)| (*shard, peer.epoch))
    }

    /// Checks what a transaction holds: certificates, paths and signatures.
    pub(crate) fn check(
        &self,
        signed: &SignedTransaction,
        state: &Snapshot,
    ) -> Result<Content, RejectCode> {
        Ok(match &signed.transaction.body {
            Body::CreateAccount { .. } | Body::Transfer { .. } | Body::OpenAccount { .. } => {
                Content::Plain
            }
            Body::Send {
                destination,
                amount,
                post,
                ..
            } => {
                if *post && self.markets.is_empty() {
                    return Err(RejectCode::BadEncoding);
                }
                if !self.has(*destination) {
                    return Err(RejectCode::NoShard);
                }
                if *amount == 0 {
                    return Err(RejectCode::NothingMoved);
                }
                Content::Plain
            }
            Body::Deliver {
                certificate,
                bundle,
            } => Content::Delivery(Box::new(self.open(certificate, bundle, state)?)),
            Body::SubmitAtomic { atomic, .. } => {
                let atomic: SignedAtomic = Self::atomic(atomic)?;
                self.check_parts(&atomic.transaction)?;
                let atomic = Verified::<SignedAtomic>::check(atomic, &self.network);
                Content::Atomic(Arc::new(atomic.map_err(|_| RejectCode::AtomicForm)?))
            }
            Body::CancelAtomic { cancel, .. } => {
                let cancel: Cancel = Self::atomic(cancel)?;
                self.check_parts(&cancel.signed.transaction)?;
                let cancel = Verified::<Cancel>::check(cancel, &self.network);
                Content::Cancel(Box::new(cancel.map_err(|_| RejectCode::AtomicForm)?))
            }
        })
    }

    fn open(
        &self,
        certificate: &Certificate,
        bundle: &[u8],
        state: &Snapshot,
    ) -> Result<Verified<Opened>, RejectCode> {
        let bundle = Bundle::from_bytes(bundle).map_err(|_| RejectCode::BadEncoding)?;
        let header = &certificate.header;
        let peer = self.shards.get(&header.shard).ok_or(RejectCode::NoShard)?;
        let fresh = epochs::peer(state, header.shard);
        #[cfg(feature = "test-utils")]
        let fresh = fresh.filter(|key| {
            let rules = state.rules();
            key.epoch <= header.epoch || !rules.is_broken(crate::duties::Mutation::OldKeyCounts)
        });
        let is_stopped = epochs::is_stopped(state, header.shard);
        #[cfg(feature = "test-utils")]
        let is_stopped = is_stopped
            && !state
                .rules()
                .is_broken(crate::duties::Mutation::StoppedTaken);
        if is_stopped {
            return Err(RejectCode::OtherEpoch);
        }
        peer.require_certified(certificate, fresh.as_ref())?;
        let roots = Verified::certified(CertifiedRoots {
            shard: header.shard,
            epoch: peer.epoch,
            height: header.height,
            outbox_root: header.outbox_root,
            finality: Finality::Shard,
        });
        let opened = bundle.open(&self.network, &roots);
        let opened = opened.map_err(|_| RejectCode::BundleProof)?;
        if opened.destination() != self.own {
            return Err(RejectCode::WrongShard);
        }
        Ok(opened)
    }

    /// Decodes something about an atomic transaction. Every message about it must fit into a delivery.
    fn atomic<T: Decode>(bytes: &[u8]) -> Result<T, RejectCode> {
        if bytes.len() > ATOMIC_BYTES_MAX {
            return Err(RejectCode::AtomicForm);
        }
        T::from_bytes(bytes).map_err(|_| RejectCode::BadEncoding)
    }

    /// Refuses transactions in which the beacon has a part, for nobody would decide them, and operations that no market can read.
    fn check_parts(&self, transaction: &AtomicTransaction) -> Result<(), RejectCode> {
        let participants = transaction.participants.iter().map(|part| part.shard);
        let mut named = participants.chain([transaction.decider]);
        let exists = |shard| shard == self.own || self.has(shard);
        let operation = transaction.operation.as_ref();
        if operation.is_some() && self.markets.is_empty() {
            return Err(RejectCode::BadEncoding);
        }
        if !named.all(exists) {
            return Err(RejectCode::NoShard);
        }
        let is_good = operation.is_none_or(|operation| {
            let is_market = self.markets.contains(&transaction.decider);
            is_market && Joint::from_bytes(&operation.body).is_ok()
        });
        is_good.then_some(()).ok_or(RejectCode::AtomicForm)
    }
}
