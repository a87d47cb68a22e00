//! TLS between nodes.

use skep_tls::{Acceptor, Connection, Connector, Identity, Protocol, TlsError};

use crate::handshake::Refusal;

/// A node's certificate and the authorities that it trusts, for connections in both directions.
/// Clones share their state.
#[derive(Clone)]
pub struct Security {
    acceptor: Acceptor,
    connector: Connector,
}

impl Security {
    /// Reads the certificate files; blocking.
    pub fn open(identity: &Identity) -> Result<Security, TlsError> {
        Ok(Security {
            acceptor: Acceptor::open(identity, Protocol::Nodes)?,
            connector: Connector::open(identity, Protocol::Nodes)?,
        })
    }

    /// Reads the files again, for future connections; blocking. If they cannot be used, the
    /// previous certificate stays in use.
    pub fn renew(&self) -> Result<(), TlsError> {
        self.acceptor.renew()?;
        self.connector.renew()
    }
}

/// Does the TLS handshake of an accepted connection, if security is enabled.
pub(crate) async fn accepted(
    security: Option<&Security>,
    stream: Connection,
) -> Result<Connection, Refusal> {
    match security {
        Some(security) => Ok(security.acceptor.accept(stream.into_tcp()?).await?),
        None => Ok(stream),
    }
}

/// Does the TLS handshake of a dialled connection, if security is enabled.
pub(crate) async fn dialled(
    security: Option<&Security>,
    address: &str,
    stream: Connection,
) -> Result<Connection, Refusal> {
    match security {
        Some(security) => Ok(security
            .connector
            .connect(address, stream.into_tcp()?)
            .await?),
        None => Ok(stream),
    }
}
