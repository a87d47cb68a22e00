//! A certificate with its key, and the authorities that its owner trusts, from PEM files.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use rustls::crypto::CryptoProvider;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, pem};
use rustls::server::danger::ClientCertVerifier;
use rustls::server::{NoServerSessionStorage, WebPkiClientVerifier};
use rustls::{ClientConfig, RootCertStore, ServerConfig};
use thiserror::Error;
use tokio_rustls::{TlsAcceptor, TlsConnector};

use crate::crypto_provider;
use crate::current::Current;
use crate::expiry::expires_at;
use crate::provider::{server_provider, ticketer};

/// The files of a server, or of a node, which is both server and client.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Identity {
    /// The certificate, followed by intermediate certificates, as PEM.
    pub certificate_chain: PathBuf,
    /// The certificate's private key, as PEM (PKCS#8, PKCS#1 or SEC1), without a password.
    pub private_key: PathBuf,
    /// Authorities for client certificates, as PEM: if set, every client must present a certificate
    /// that one of them has signed.
    pub client_authorities: Option<PathBuf>,
}

/// The files of a client.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct ClientIdentity {
    /// Trusted authorities, as PEM; without it, the system's.
    pub authorities: Option<PathBuf>,
    /// Certificate and key to present to servers that ask for them.
    pub own: Option<(PathBuf, PathBuf)>,
}

/// The protocol of a connection, which is negotiated during the handshake (ALPN, RFC 7301).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Protocol {
    /// HTTP/2, for gRPC.
    Http2,
    /// HTTP/1.1.
    Http1,
    /// The protocol between the nodes of a cluster.
    Nodes,
    /// Kafka's, which has no name for ALPN.
    Kafka,
}

impl Protocol {
    fn names(self) -> Vec<Vec<u8>> {
        match self {
            Protocol::Http2 => vec![b"h2".to_vec()],
            Protocol::Http1 => vec![b"http/1.1".to_vec()],
            Protocol::Nodes => vec![b"skep-node".to_vec()],
            Protocol::Kafka => Vec::new(),
        }
    }
}

/// Why TLS cannot be used.
#[derive(Debug, Error)]
pub enum TlsError {
    /// A file cannot be read as PEM.
    #[error("{what} in {}: {reason}. It must be a PEM file that the user of this process may read", path.display())]
    File {
        /// What the file should contain.
        what: &'static str,
        /// The file.
        path: PathBuf,
        /// The problem.
        reason: String,
    },
    /// There are no trusted authorities.
    #[error("this system has no certificates of authorities; name a file of those to trust")]
    NoAuthorities,
    /// The certificate and key cannot be used.
    #[error("the certificate in {} and the key in {} cannot be used: {reason}", certificate.display(), key.display())]
    Unusable {
        /// The certificate's file.
        certificate: PathBuf,
        /// The key's file.
        key: PathBuf,
        /// The problem.
        reason: String,
    },
}

impl Identity {
    /// When the certificate expires, in seconds since 1970; 0 if this cannot be read.
    pub(crate) fn expires_at(&self) -> i64 {
        let chain = certificates("a certificate", &self.certificate_chain);
        let first = chain.ok().and_then(|chain| expires_at(chain.first()?));
        first.unwrap_or(0)
    }
}

/// Does the server's side of TLS handshakes. Clones share their certificate.
#[derive(Clone)]
pub struct Acceptor {
    current: Arc<Current<TlsAcceptor>>,
    files: Arc<(Identity, Protocol)>,
}

impl Acceptor {
    /// Reads the certificate files; blocking.
    pub fn open(identity: &Identity, protocol: Protocol) -> Result<Acceptor, TlsError> {
        let acceptor = Acceptor::read(identity, protocol)?;
        Ok(Acceptor {
            current: Arc::new(Current::new(acceptor)),
            files: Arc::new((identity.clone(), protocol)),
        })
    }

    /// Reads the files again; blocking. If they are valid, future connections use them.
    pub fn renew(&self) -> Result<(), TlsError> {
        let (identity, protocol) = &*self.files;
        self.current.replace(Acceptor::read(identity, *protocol)?);
        Ok(())
    }

    pub(crate) fn current(&self) -> TlsAcceptor {
        self.current.get()
    }

    fn read(identity: &Identity, protocol: Protocol) -> Result<TlsAcceptor, TlsError> {
        let provider = server_provider();
        let (certificate, key) = (&*identity.certificate_chain, &*identity.private_key);
        let (chain, secret) = own(certificate, key)?;
        let unusable = |error| unusable(certificate, key, &error);
        let builder = ServerConfig::builder_with_provider(Arc::clone(&provider))
            .with_safe_default_protocol_versions()
            .map_err(unusable)?;
        let builder = match &identity.client_authorities {
            Some(path) => builder.with_client_cert_verifier(verifier(path, provider)?),
            None => builder.with_no_client_auth(),
        };
        let mut config = builder.with_single_cert(chain, secret).map_err(unusable)?;
        config.alpn_protocols = protocol.names();
        match identity.client_authorities {
            // A resumed session would outlive the client's certificate.
            Some(_) => config.session_storage = Arc::new(NoServerSessionStorage {}),
            // The clients keep the sessions, so any number of them can resume one.
            None => config.ticketer = ticketer().map_err(unusable)?,
        }
        Ok(TlsAcceptor::from(Arc::new(config)))
    }
}

/// Does the client's side of TLS handshakes. Clones share their certificate.
#[derive(Clone)]
pub struct Connector {
    current: Arc<Current<TlsConnector>>,
    /// A node's files, which may change.
    files: Option<Arc<(Identity, Protocol)>>,
}

impl Connector {
    /// Reads a node's files; blocking. It trusts the authorities for clients or, if there are none,
    /// those in the certificate's own file. It presents its certificate to servers that ask for
    /// one.
    pub fn open(identity: &Identity, protocol: Protocol) -> Result<Connector, TlsError> {
        let connector = Connector::read(identity, protocol)?;
        Ok(Connector {
            current: Arc::new(Current::new(connector)),
            files: Some(Arc::new((identity.clone(), protocol))),
        })
    }

    /// Reads a node's files again; blocking. If they are valid, future connections use them. A
    /// client's files are not read again.
    pub fn renew(&self) -> Result<(), TlsError> {
        if let Some(files) = &self.files {
            let (identity, protocol) = &**files;
            self.current.replace(Connector::read(identity, *protocol)?);
        }
        Ok(())
    }

    pub(crate) fn current(&self) -> TlsConnector {
        self.current.get()
    }

    fn read(identity: &Identity, protocol: Protocol) -> Result<TlsConnector, TlsError> {
        let trusted = identity.client_authorities.as_ref();
        let trusted = authorities(trusted.unwrap_or(&identity.certificate_chain))?;
        let files = (&*identity.certificate_chain, &*identity.private_key);
        Connector::trusting(trusted, Some(files), protocol)
    }

    /// Reads a client's files; blocking.
    pub fn of_client(client: &ClientIdentity, protocol: Protocol) -> Result<Connector, TlsError> {
        let trusted = match &client.authorities {
            Some(path) => authorities(path)?,
            None => systems_authorities()?,
        };
        let files = client.own.as_ref();
        let files = files.map(|(certificate, key)| (certificate.as_path(), key.as_path()));
        let connector = Connector::trusting(trusted, files, protocol)?;
        Ok(Connector {
            current: Arc::new(Current::new(connector)),
            files: None,
        })
    }

    /// Trusts the system's authorities or, if there are none (as in a minimal container), the
    /// compiled-in list of Mozilla; blocking.
    pub fn of_public_servers(protocol: Protocol) -> Result<Connector, TlsError> {
        let trusted = systems_authorities()
            .unwrap_or_else(|_| webpki_roots::TLS_SERVER_ROOTS.iter().cloned().collect());
        let connector = Connector::trusting(trusted, None, protocol)?;
        Ok(Connector {
            current: Arc::new(Current::new(connector)),
            files: None,
        })
    }

    fn trusting(
        trusted: RootCertStore,
        files: Option<(&Path, &Path)>,
        protocol: Protocol,
    ) -> Result<TlsConnector, TlsError> {
        let provider = crypto_provider();
        let builder = ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .expect("the provider has ciphers for the default versions")
            .with_root_certificates(trusted);
        let mut config = match files {
            Some((certificate, key)) => {
                let (chain, secret) = own(certificate, key)?;
                let config = builder.with_client_auth_cert(chain, secret);
                config.map_err(|error| unusable(certificate, key, &error))?
            }
            None => builder.with_no_client_auth(),
        };
        config.alpn_protocols = protocol.names();
        Ok(TlsConnector::from(Arc::new(config)))
    }
}

type Own = (Vec<CertificateDer<'static>>, PrivateKeyDer<'static>);

fn own(certificate: &Path, key: &Path) -> Result<Own, TlsError> {
    let chain = certificates("a certificate", certificate)?;
    let secret = PrivateKeyDer::from_pem_file(key).map_err(unreadable("a private key", key))?;
    Ok((chain, secret))
}

fn unusable(certificate: &Path, key: &Path, error: &rustls::Error) -> TlsError {
    TlsError::Unusable {
        certificate: certificate.to_owned(),
        key: key.to_owned(),
        reason: error.to_string(),
    }
}

fn systems_authorities() -> Result<RootCertStore, TlsError> {
    let found = rustls_native_certs::load_native_certs();
    let mut authorities = RootCertStore::empty();
    authorities.add_parsable_certificates(found.certs);
    match authorities.is_empty() {
        // Errors in single files do not matter as long as some authority is found.
        false => Ok(authorities),
        true => Err(TlsError::NoAuthorities),
    }
}

const AUTHORITIES: &str = "certificates of authorities";

fn authorities(path: &Path) -> Result<RootCertStore, TlsError> {
    let mut authorities = RootCertStore::empty();
    for certificate in certificates(AUTHORITIES, path)? {
        authorities
            .add(certificate)
            .map_err(|error| refused(AUTHORITIES, path, &error))?;
    }
    Ok(authorities)
}

fn verifier(
    path: &Path,
    provider: Arc<CryptoProvider>,
) -> Result<Arc<dyn ClientCertVerifier>, TlsError> {
    WebPkiClientVerifier::builder_with_provider(Arc::new(authorities(path)?), provider)
        .build()
        .map_err(|error| refused(AUTHORITIES, path, &error))
}

/// Reads all certificates of a file; there must be at least one.
fn certificates(what: &'static str, path: &Path) -> Result<Vec<CertificateDer<'static>>, TlsError> {
    let all = CertificateDer::pem_file_iter(path).and_then(Iterator::collect::<Result<Vec<_>, _>>);
    let all = all.map_err(unreadable(what, path))?;
    if all.is_empty() {
        return Err(refused(what, path, &"there is none"));
    }
    Ok(all)
}

fn unreadable<'a>(what: &'static str, path: &'a Path) -> impl Fn(pem::Error) -> TlsError + 'a {
    move |error| match error {
        pem::Error::NoItemsFound => refused(what, path, &"there is none"),
        other @ pem::Error::Io(_) => refused(what, path, &other),
        // The parser's message can quote a line, which may be a key.
        _ => refused(what, path, &"it is malformed"),
    }
}

fn refused(what: &'static str, path: &Path, reason: &dyn std::fmt::Display) -> TlsError {
    TlsError::File {
        what,
        path: path.to_owned(),
        reason: reason.to_string(),
    }
}
