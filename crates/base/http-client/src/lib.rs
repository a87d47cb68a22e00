//! The HTTP client for object stores, identity providers, exporters and the command line.
//!
//! Owns outgoing connections, proxy rules, timeouts and the size limit of responses. The caller
//! chooses the trusted authorities and the client certificate with a [`Tls`].
//!
//! Invariants:
//! - An `https` address is never reached without TLS.
//! - Errors contain no headers, bodies or proxy passwords.
//!
//! Deliberately absent: retries, redirects and cookies.

mod client;
mod connector;
mod error;
mod proxy;
#[cfg(test)]
mod tests;

pub use client::{Body, Client};
pub use connector::{Connector, PRODUCT};
pub use error::{Error, ErrorKind, HandshakeError, ProxyError, causes, chain, refused_certificate};
pub use proxy::{Proxies, ProxyUse};
pub use skep_tls::{ClientIdentity, Connector as Tls, Protocol};
