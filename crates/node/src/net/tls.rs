//! TLS configurations of one member among others: a validator in an epoch, a member of a ceremony.

use std::collections::BTreeMap;
use std::sync::Arc;

use quorate_crypto::identity::IdentitySecret;
use quorate_types::{ChainId, Committee, IdentityKey, ShardId, ValidatorIndex};
use rustls::client::{ResolvesClientCert, Resumption};
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::server::{ClientHello, NoServerSessionStorage, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use rustls::version::TLS13;
use rustls::{ClientConfig, ServerConfig, SignatureScheme};

use super::certificate::certified_key;
use super::error::TlsError;
use super::provider::provider;
use super::verifier::{ExpectedServer, KnownClients, identity_of};

const ALPN: &[u8] = b"h2";
/// The name in certificates of ceremonies. No committee's name looks like it.
const CEREMONY_NETWORK: &str = "ceremony.quorate.internal";
/// How the names of chains' networks end.
const CHAINS: &str = ".quorate.internal";

/// How one validator proves itself to its committee, and whom it believes.
#[derive(Clone, Debug)]
pub struct PeerTls {
    network: ServerName<'static>,
    key: Arc<OwnKey>,
    me: IdentityKey,
    /// Of the members, and after them of the guests.
    identities: Vec<IdentityKey>,
    /// How many are members.
    seats: usize,
    /// All but the own, guests too.
    known: BTreeMap<IdentityKey, ValidatorIndex>,
    server: Arc<ServerConfig>,
}

/// Most guests: as many as a committee has members, so that a whole one may leave.
const GUESTS_MAX: usize = 128;

impl PeerTls {
    /// Member `me` of a committee, in its epoch.
    ///
    /// # Errors
    /// [`TlsError`].
    #[inline]
    pub fn new(
        committee: &Committee,
        me: ValidatorIndex,
        secret: &IdentitySecret,
    ) -> Result<Self, TlsError> {
        let members = committee.members().iter();
        let identities = members.map(|member| member.identity).collect();
        let name = network_name(&committee.chain(), committee.shard());
        Self::for_members(identities, name, me, secret)
    }

    /// Somebody who is no member yet and looks for the committee: it is believed by members of a committee that it is in, and
    /// dials validators by their identities, which come after its own.
    ///
    /// # Errors
    /// [`TlsError`].
    pub fn for_newcomer(
        chain: &ChainId,
        shard: ShardId,
        secret: &IdentitySecret,
        validators: impl Iterator<Item = IdentityKey>,
    ) -> Result<Self, TlsError> {
        let identities = std::iter::once(secret.public()).chain(validators);
        let name = network_name(chain, shard);
        Self::for_members(identities.collect(), name, ValidatorIndex(0), secret)
    }

    /// Member `me` of a ceremony among `identities`, in the order of the definition.
    ///
    /// The network's name is the same for all ceremonies, on purpose: members that run different definitions get as far
    /// as Hello, which compares ceremony ids, and so learn what is wrong instead of seeing each other refuse TLS.
    ///
    /// # Errors
    /// [`TlsError`].
    #[inline]
    pub fn for_ceremony(
        identities: Vec<IdentityKey>,
        me: ValidatorIndex,
        secret: &IdentitySecret,
    ) -> Result<Self, TlsError> {
        Self::for_members(identities, CEREMONY_NETWORK.to_owned(), me, secret)
    }

    /// Makes the certificate of member `me` and the server's configuration.
    #[inline]
    fn for_members(
        identities: Vec<IdentityKey>,
        name: String,
        me: ValidatorIndex,
        secret: &IdentitySecret,
    ) -> Result<Self, TlsError> {
        let expected = *identities
            .get(me.position())
            .ok_or(TlsError::NoSuchMember {
                index: me,
                size: size_of(&identities),
            })?;
        let found = secret.public();
        if expected != found {
            return Err(TlsError::WrongIdentity {
                index: me,
                expected,
                found,
            });
        }
        let key = Arc::new(OwnKey {
            key: Arc::new(certified_key(secret, &name)?),
            network: name.clone(),
        });
        let network = ServerName::try_from(name).expect("the name is a DNS name by construction");
        let known: BTreeMap<IdentityKey, ValidatorIndex> = (0..)
            .map(ValidatorIndex)
            .zip(&identities)
            .filter(|(index, _)| *index != me)
            .map(|(index, identity)| (*identity, index))
            .collect();
        let server = server_config(&key, &network, &known)?;
        Ok(Self {
            network,
            key,
            me: found,
            seats: identities.len(),
            identities,
            known,
            server: Arc::new(server),
        })
    }

    /// Lets in others that are known, if they are no members: who has left the committee, or is about to join it, may ask
    /// which one sits. They count as [`PeerIdentity::is_guest`](super::PeerIdentity::is_guest).
    ///
    /// # Errors
    /// [`TlsError`].
    pub fn with_guests(
        mut self,
        known: impl Iterator<Item = IdentityKey>,
    ) -> Result<Self, TlsError> {
        for identity in known {
            let is_known = self.identities.contains(&identity);
            if !is_known && self.identities.len() < self.seats + GUESTS_MAX {
                let index = ValidatorIndex(size_of(&self.identities));
                self.known.insert(identity, index);
                self.identities.push(identity);
            }
        }
        self.server = Arc::new(server_config(&self.key, &self.network, &self.known)?);
        Ok(self)
    }

    /// The configuration to accept other members with.
    #[must_use]
    #[inline]
    pub fn server_config(&self) -> Arc<ServerConfig> {
        self.server.clone()
    }

    /// The configuration to dial member `expected` with; everybody else is refused.
    ///
    /// # Errors
    /// [`TlsError::NoSuchMember`].
    #[inline]
    pub fn client_config(&self, expected: ValidatorIndex) -> Result<Arc<ClientConfig>, TlsError> {
        let identity = self.identities.get(expected.position());
        let identity = *identity.ok_or(TlsError::NoSuchMember {
            index: expected,
            size: size_of(&self.identities),
        })?;
        let verifier = ExpectedServer {
            identity,
            network: self.network.clone(),
            me: self.me,
            members: self.known.clone(),
        };
        let mut config = ClientConfig::builder_with_provider(provider())
            .with_protocol_versions(&[&TLS13])?
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(verifier))
            .with_client_cert_resolver(self.key.clone());
        config.alpn_protocols = vec![ALPN.to_vec()];
        // Every connection proves its identity anew.
        config.resumption = Resumption::disabled();
        Ok(Arc::new(config))
    }

    /// The name that both sides' certificates carry: shard and half of the chain's id; one name for all ceremonies.
    #[must_use]
    pub const fn network(&self) -> &ServerName<'static> {
        &self.network
    }

    /// How many may connect, and the own one.
    pub(super) fn size(&self) -> usize {
        self.identities.len()
    }

    /// Whose a verified certificate is.
    pub(super) fn owner_of(
        &self,
        certificate: &CertificateDer<'_>,
    ) -> Option<(ValidatorIndex, IdentityKey)> {
        let identity = identity_of(certificate).ok()?;
        Some((*self.known.get(&identity)?, identity))
    }

    /// The index under which a guest is dialled.
    pub(crate) fn guest(&self, identity: &IdentityKey) -> Option<ValidatorIndex> {
        let index = self.known.get(identity).copied();
        index.filter(|index| self.is_guest(*index))
    }

    /// Whether an index stands for a guest.
    pub(super) fn is_guest(&self, index: ValidatorIndex) -> bool {
        index.position() >= self.seats
    }
}

#[inline]
fn server_config(
    key: &Arc<OwnKey>,
    network: &ServerName<'static>,
    known: &BTreeMap<IdentityKey, ValidatorIndex>,
) -> Result<ServerConfig, TlsError> {
    let verifier = KnownClients {
        identities: known.keys().copied().collect(),
        network: network.clone(),
    };
    let mut config = ServerConfig::builder_with_provider(provider())
        .with_protocol_versions(&[&TLS13])?
        .with_client_cert_verifier(Arc::new(verifier))
        .with_cert_resolver(key.clone());
    config.alpn_protocols = vec![ALPN.to_vec()];
    // No resumption: every connection proves its identity anew.
    config.session_storage = Arc::new(NoServerSessionStorage {});
    config.send_tls13_tickets = 0;
    Ok(config)
}

fn size_of(identities: &[IdentityKey]) -> u16 {
    u16::try_from(identities.len()).expect("committees are small")
}

/// A name under `.internal`, which no registrar sells. A DNS label has at most 63 characters, so half of the chain's id
/// has to do; Hello compares all of it. The epoch is left to Hello too, so that who missed the end of a term can ask for
/// the next one.
fn network_name(chain: &ChainId, shard: ShardId) -> String {
    format!("shard-{shard}.{}{CHAINS}", &chain.to_hex()[..32])
}

/// The beginning of the chain's id in a network's name, which may stand in a longer text.
pub(super) fn chain_in(name: &str) -> Option<&str> {
    let (before, _) = name.split_once(CHAINS)?;
    let (shard, chain) = before.rsplit_once('.')?;
    shard.contains("shard-").then_some(chain)
}

/// The own certificate, shown to whoever asks for the own network; and to who asks for another chain's, so that it learns which one
/// this is.
#[derive(Debug)]
struct OwnKey {
    key: Arc<CertifiedKey>,
    network: String,
}

impl ResolvesServerCert for OwnKey {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let wanted = hello.server_name()?;
        let chains = chain_in(wanted).and(chain_in(&self.network)).is_some();
        (wanted == self.network || chains).then(|| self.key.clone())
    }
}

impl ResolvesClientCert for OwnKey {
    fn resolve(
        &self,
        _root_hint_subjects: &[&[u8]],
        schemes: &[SignatureScheme],
    ) -> Option<Arc<CertifiedKey>> {
        schemes
            .contains(&SignatureScheme::ED25519)
            .then(|| self.key.clone())
    }

    fn has_certs(&self) -> bool {
        true
    }
}
