//! Handshakes of single connections, and explanations of their failures.

use std::io;
use std::time::Duration;

use rustls::pki_types::ServerName;
use rustls::{AlertDescription, CertificateError, Error, InvalidMessage};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

use crate::connection::Connection;
use crate::identity::{Acceptor, Connector};

/// First bytes that a TLS client sends: a handshake record, of any version.
pub const CLIENT_HELLO: [u8; 2] = [0x16, 3];
/// First bytes of a TLS alert.
pub const ALERT: [u8; 2] = [0x15, 3];

/// How long to wait for the other side when a connection is closed.
const PARTING: Duration = Duration::from_secs(1);
/// How many bytes to read from it meanwhile.
const PARTING_BYTES: u64 = 64 << 10;

impl Acceptor {
    /// Does the TLS handshake of an accepted connection. If it fails, the client gets an alert with
    /// the reason.
    pub async fn accept(&self, stream: TcpStream) -> io::Result<Connection> {
        match self.current().accept(stream).into_fallible().await {
            Ok(stream) => Ok(Connection::Tls(Box::new(stream.into()))),
            Err((error, stream)) => {
                part(stream).await;
                Err(error)
            }
        }
    }
}

impl Connector {
    /// Does the TLS handshake of a connection that was dialled to `host:port`. The server's
    /// certificate must be valid for that host, a name or an IP address.
    pub async fn connect(&self, address: &str, stream: TcpStream) -> io::Result<Connection> {
        let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
        let host = host.trim_start_matches('[').trim_end_matches(']');
        let name = ServerName::try_from(host.to_owned()).map_err(|_| {
            io::Error::other(format!("'{host}' cannot be the name in a certificate"))
        })?;
        match self.current().connect(name, stream).into_fallible().await {
            Ok(stream) => Ok(Connection::Tls(Box::new(stream.into()))),
            Err((error, stream)) => {
                part(stream).await;
                Err(error)
            }
        }
    }
}

/// Closes a connection so that the last message arrives. If it were closed with unread data, it
/// would be reset, and the message lost.
pub async fn part(mut stream: TcpStream) {
    // The other side may have gone.
    let _ = stream.shutdown().await;
    let mut rest = stream.take(PARTING_BYTES);
    let _ = timeout(PARTING, tokio::io::copy(&mut rest, &mut tokio::io::sink())).await;
}

/// Tells a TLS client that this side does not speak TLS, and closes the connection.
pub async fn no_tls(mut stream: TcpStream) {
    let fatal = 2;
    let description = AlertDescription::ProtocolVersion.into();
    let [kind, major] = ALERT;
    // The other side may have gone.
    let _ = stream
        .write_all(&[kind, major, 3, 0, 2, fatal, description])
        .await;
    part(stream).await;
}

/// Explains a TLS error as a statement about the other side; `None` for other errors.
pub fn explain(error: &io::Error) -> Option<String> {
    let error = error.get_ref()?.downcast_ref::<Error>()?;
    Some(match error {
        Error::AlertReceived(AlertDescription::ProtocolVersion) => {
            "it does not speak TLS, or only versions that are not supported here".to_owned()
        }
        Error::AlertReceived(alert) => {
            format!("it does not accept the certificate or the TLS of this side ({alert:?})")
        }
        // Leave out the time of the attempt, so that repeated failures have the same text and are
        // logged once.
        Error::InvalidCertificate(
            CertificateError::Expired | CertificateError::ExpiredContext { .. },
        ) => "its certificate is not accepted: it has expired".to_owned(),
        Error::InvalidCertificate(
            CertificateError::NotValidYet | CertificateError::NotValidYetContext { .. },
        ) => "its certificate is not accepted: it is not valid yet".to_owned(),
        Error::InvalidCertificate(reason) => {
            format!("its certificate is not accepted: {reason}")
        }
        Error::NoCertificatesPresented => "it has sent no certificate".to_owned(),
        Error::InvalidMessage(InvalidMessage::InvalidContentType) => {
            "it does not speak TLS".to_owned()
        }
        other => format!("its TLS cannot be used: {other}"),
    })
}
