//! The protection of connections between nodes: TLS, and a shared secret.

use skep_tls::{Acceptor, Connection, Connector, Identity, Protocol, TlsError};

use crate::ClusterSecret;
use crate::handshake::Refusal;

/// What a node shows to its peers and requires of them, in both directions; by default nothing.
/// Clones share their state.
#[derive(Clone, Default)]
pub struct Security {
    tls: Option<(Acceptor, Connector)>,
    pub(crate) secret: Option<ClusterSecret>,
}

impl Security {
    /// Enables TLS. Reads the certificate files; blocking.
    pub fn open(identity: &Identity) -> Result<Security, TlsError> {
        let acceptor = Acceptor::open(identity, Protocol::Nodes)?;
        Ok(Security {
            tls: Some((acceptor, Connector::open(identity, Protocol::Nodes)?)),
            secret: None,
        })
    }

    /// The same with this secret.
    #[must_use]
    pub fn with_secret(self, secret: Option<ClusterSecret>) -> Security {
        Security { secret, ..self }
    }

    /// Reads the files again, for future connections; blocking. If they cannot be used, the
    /// previous certificate stays in use.
    pub fn renew(&self) -> Result<(), TlsError> {
        let Some((acceptor, connector)) = &self.tls else {
            return Ok(());
        };
        acceptor.renew()?;
        connector.renew()
    }

    /// Does the TLS handshake of an accepted connection, if TLS is enabled.
    pub(crate) async fn accepted(&self, stream: Connection) -> Result<Connection, Refusal> {
        match &self.tls {
            Some((acceptor, _)) => Ok(acceptor.accept(stream.into_tcp()?).await?),
            None => Ok(stream),
        }
    }

    /// Does the TLS handshake of a dialled connection, if TLS is enabled.
    pub(crate) async fn dialled(
        &self,
        address: &str,
        stream: Connection,
    ) -> Result<Connection, Refusal> {
        match &self.tls {
            Some((_, connector)) => Ok(connector.connect(address, stream.into_tcp()?).await?),
            None => Ok(stream),
        }
    }
}
