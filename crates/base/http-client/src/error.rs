//! Why a request failed.

use std::error::Error as StdError;
use std::time::Duration;
use std::{fmt, io};

pub(crate) type Cause = Box<dyn StdError + Send + Sync>;

/// The kinds of failure, by which a caller decides whether to retry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ErrorKind {
    /// The server's certificate is not trusted; a retry does not help.
    Certificate,
    /// No connection was established, so the request was not sent.
    Connect,
    /// The time limit has passed.
    Timeout,
    /// The server closed the connection.
    Closed,
    /// The connection broke.
    Interrupted,
    /// The response is not valid HTTP.
    InvalidResponse,
    /// The response exceeds the size limit.
    TooLarge,
    /// The request cannot be sent as it is.
    InvalidRequest,
}

impl ErrorKind {
    /// Whether an established connection has ended.
    pub const fn is_disconnect(self) -> bool {
        matches!(self, ErrorKind::Closed | ErrorKind::Interrupted)
    }
}

/// A failed request. [`causes`] gives its full text.
#[derive(Debug)]
pub struct Error {
    kind: ErrorKind,
    cause: Cause,
}

impl Error {
    /// The kind of failure.
    pub fn kind(&self) -> ErrorKind {
        self.kind
    }

    pub(crate) fn timeout(limit: Duration) -> Self {
        Self {
            kind: ErrorKind::Timeout,
            cause: format!("no answer within {limit:?}").into(),
        }
    }

    pub(crate) fn too_large(limit: usize) -> Self {
        Self {
            kind: ErrorKind::TooLarge,
            cause: format!("the response is larger than {limit} bytes").into(),
        }
    }

    pub(crate) fn of_request(error: hyper_util::client::legacy::Error) -> Self {
        let kind = if chain(&error).any(|cause| refused_certificate(cause).is_some()) {
            ErrorKind::Certificate
        } else if error.is_connect() {
            ErrorKind::Connect
        } else {
            let source = error.source().and_then(|source| source.downcast_ref());
            source.map_or(ErrorKind::InvalidRequest, kind_of)
        };
        let cause = error.into();
        Self { kind, cause }
    }

    pub(crate) fn of_body(error: hyper::Error) -> Self {
        Self {
            kind: kind_of(&error),
            cause: error.into(),
        }
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.cause.fmt(f)
    }
}

impl StdError for Error {
    fn source(&self) -> Option<&(dyn StdError + 'static)> {
        self.cause.source()
    }
}

fn kind_of(e: &hyper::Error) -> ErrorKind {
    if e.is_timeout() {
        ErrorKind::Timeout
    } else if e.is_closed() || e.is_incomplete_message() || e.is_body_write_aborted() {
        ErrorKind::Closed
    } else if e.is_parse() {
        ErrorKind::InvalidResponse
    } else {
        // The remaining errors come from the socket: reset, broken pipe.
        ErrorKind::Interrupted
    }
}

/// The proxy cannot be reached, or rejects the connection.
#[derive(Debug, thiserror::Error)]
#[error(
    "the proxy {host}:{port}, which {variable} or ALL_PROXY names, does not connect: {reason}; correct it, or add the server to NO_PROXY"
)]
pub struct ProxyError {
    pub(crate) host: String,
    pub(crate) port: u16,
    pub(crate) variable: &'static str,
    pub(crate) reason: String,
}

/// The TLS handshake failed.
#[derive(Debug, thiserror::Error)]
#[error("the TLS handshake failed")]
pub struct HandshakeError(#[source] pub io::Error);

/// An error, followed by its causes.
pub fn chain<'a>(
    error: &'a (dyn StdError + 'static),
) -> impl Iterator<Item = &'a (dyn StdError + 'static)> {
    std::iter::successors(Some(error), |&error| error.source())
}

/// The text of an error with its causes; the outermost error alone says little.
pub fn causes(error: &(dyn StdError + 'static)) -> String {
    let mut text = error.to_string();
    for cause in chain(error).skip(1).map(ToString::to_string) {
        if !text.contains(&cause) {
            text = format!("{text}: {cause}");
        }
    }
    text
}

/// The reason why TLS rejects the server's certificate, if this is that error. It is wrapped in an
/// I/O error.
pub fn refused_certificate(e: &(dyn StdError + 'static)) -> Option<String> {
    let inner = e.downcast_ref::<io::Error>()?.get_ref()?;
    match inner.downcast_ref::<rustls::Error>() {
        Some(rustls::Error::InvalidCertificate(why)) => Some(why.to_string()),
        Some(_) => None,
        // Another I/O error around it.
        None => refused_certificate(inner),
    }
}
