//! Listeners and outgoing connections with or without TLS: certificates and keys from files, and
//! handshakes that do not block one another.
//!
//! Owns: PEM files, their conversion for rustls, accepting connections, handshakes, explanations of
//! their failures, HTTP/1.1 on accepted connections, and the polling of a connection's task.
//!
//! Invariants:
//! - A client that does not finish its handshake, or sends nothing after it, delays no other
//!   client, and is dropped after [`HANDSHAKE_WITHIN`]. When all handshake slots are taken, the
//!   oldest handshake is dropped.
//! - An HTTP/1.1 server stops soon after it is told to, whatever its clients do.
//! - A listener never returns more concurrent connections than allowed.
//! - If there is an authority for clients, only connections with a certificate signed by it are
//!   returned.
//! - Keys are never shown: errors name only files.
//! - If changed files are invalid, the old certificate stays in use.
//!
//! Deliberately absent: authorization, the decision when to check the files again, and closing
//! connections that use an old certificate.

mod connection;
mod current;
mod expiry;
mod handshake;
mod handshake_slots;
mod http1;
mod identity;
mod listener;
mod network;
mod new_connections;
mod preface;
mod provider;
mod repoll;
mod sockets;
#[cfg(feature = "testkit")]
pub mod testkit;

pub use connection::Connection;
pub use current::Watched;
pub use handshake::{ALERT, CLIENT_HELLO, explain, no_tls, part};
pub use handshake_slots::{HANDSHAKE_TURN, HandshakeSlot, HandshakeSlots};
pub use http1::serve_http1;
pub use identity::{Acceptor, ClientIdentity, Connector, Identity, Protocol, TlsError};
pub use ipnet::IpNet;
pub use listener::{Accepted, HANDSHAKE_WITHIN, Listener, RequestFilter};
pub use network::{Backlog, Network, SimulatedNetwork, SimulatedStream};
pub use new_connections::NewConnections;
pub use provider::crypto_provider;
pub use repoll::repolling;
pub use sockets::Sockets;
