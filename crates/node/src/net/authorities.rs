//! Whom an `https://` endpoint is believed to be: somebody for whom the system's certificate authorities vouch, or those of a file.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use quorate_files::read_text;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{VerifierBuilderError, WebPkiServerVerifier, verify_server_name};
use rustls::pki_types::pem::{self, PemObject};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{
    CertificateError, ClientConfig, DigitallySignedStruct, Error, RootCertStore, SignatureScheme,
};
use tonic::transport::{ClientTlsConfig, Endpoint};

use super::provider::provider;

/// Those who are believed when they vouch for a server.
#[derive(Clone, Debug)]
pub struct Authorities(Arc<Verifier>);

/// Why nobody can be believed.
#[derive(Debug, thiserror::Error)]
pub enum AuthoritiesError {
    /// The file cannot be read.
    #[error("cannot read {}: {source}", path.display())]
    Read {
        /// The file.
        path: PathBuf,
        /// The operating system's answer.
        source: io::Error,
    },
    /// The file holds something else.
    #[error("{} is no list of certificates: {source}", path.display())]
    Form {
        /// The file.
        path: PathBuf,
        /// What is wrong.
        source: pem::Error,
    },
    /// The file holds nothing.
    #[error("{} has no certificate: they begin with -----BEGIN CERTIFICATE-----", path.display())]
    Empty {
        /// The file.
        path: PathBuf,
    },
    /// The system knows nobody.
    #[error(
        "no certificate authority is known on this machine: name a file with those to believe (--ca FILE, or `ca_file` of a validator)"
    )]
    Nobody,
    /// rustls refuses them.
    #[error("cannot believe these certificates: {0}")]
    Refused(#[from] VerifierBuilderError),
    /// The transport refuses an endpoint.
    #[error("the endpoint cannot be used: {0}")]
    Endpoint(#[from] tonic::transport::Error),
}

impl Authorities {
    /// Those in a file and nobody else, or those that the system knows.
    ///
    /// # Errors
    /// [`AuthoritiesError`].
    #[inline]
    pub fn read(file: Option<&Path>) -> Result<Self, AuthoritiesError> {
        let given = file.map(certificates).transpose()?;
        let mut roots = RootCertStore::empty();
        let (known, _) = match &given {
            Some(certificates) => roots.add_parsable_certificates(certificates.iter().cloned()),
            None => roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs),
        };
        if known == 0 {
            return Err(AuthoritiesError::Nobody);
        }
        let authorities = WebPkiServerVerifier::builder_with_provider(Arc::new(roots), provider());
        Ok(Self(Arc::new(Verifier {
            authorities: authorities.build()?,
            given: given.unwrap_or_default(),
        })))
    }

    /// An endpoint that must prove who it is.
    ///
    /// # Errors
    /// [`AuthoritiesError::Endpoint`].
    pub fn secure(&self, endpoint: Endpoint) -> Result<Endpoint, AuthoritiesError> {
        let verifier = Arc::<Verifier>::clone(&self.0);
        Ok(endpoint.tls_config_with_verifier(ClientTlsConfig::new(), verifier)?)
    }

    /// The same for servers that are no validators.
    ///
    /// # Errors
    /// What rustls says.
    #[inline]
    pub fn client_config(&self) -> Result<ClientConfig, Error> {
        let settings = ClientConfig::builder_with_provider(provider())
            .with_safe_default_protocol_versions()?
            .dangerous()
            .with_custom_certificate_verifier(Arc::<Verifier>::clone(&self.0));
        Ok(settings.with_no_client_auth())
    }
}

#[inline]
fn certificates(file: &Path) -> Result<Vec<CertificateDer<'static>>, AuthoritiesError> {
    let path = || file.to_owned();
    let text = read_text(file).map_err(|source| AuthoritiesError::Read {
        path: path(),
        source,
    })?;
    let found = CertificateDer::pem_slice_iter(text.as_bytes()).collect::<Result<Vec<_>, _>>();
    let found = found.map_err(|source| AuthoritiesError::Form {
        path: path(),
        source,
    })?;
    if found.is_empty() {
        return Err(AuthoritiesError::Empty { path: path() });
    }
    Ok(found)
}

/// Believes authorities, and a server whose own certificate was given: whoever signs one for a proxy makes no authority first.
#[derive(Debug)]
struct Verifier {
    authorities: Arc<WebPkiServerVerifier>,
    given: Vec<CertificateDer<'static>>,
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let by_authority = self.authorities.verify_server_cert(
            certificate,
            intermediates,
            name,
            ocsp_response,
            now,
        );
        match by_authority {
            // Such a certificate is its own authority, which is all that is wrong with it: its time was looked at before.
            Err(Error::InvalidCertificate(CertificateError::Other(_)))
                if self.given.contains(certificate) =>
            {
                verify_server_name(&ParsedCertificate::try_from(certificate)?, name)?;
                Ok(ServerCertVerified::assertion())
            }
            verdict => verdict,
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.authorities
            .verify_tls12_signature(message, certificate, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.authorities
            .verify_tls13_signature(message, certificate, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.authorities.supported_verify_schemes()
    }
}
