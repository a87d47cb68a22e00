//! Communication between the nodes of a cluster: one TCP connection per pair of nodes, opened by
//! either of them, and further ones between large machines (`lanes.rs`).
//!
//! Owns connecting and reconnecting, the handshake, framing
//! (`docs/internals/formats/node-frame.md`), queues and their limits, requests with answers, and
//! messages without.
//!
//! **Invariants**
//! - Two nodes connect only if they have the same cluster name, cluster size and restore, and
//!   different node ids.
//! - Messages queued on one channel arrive in that order, once, or not at all; nothing is kept for
//!   a node that is not connected.
//! - With a certificate, nodes speak only TLS, and a peer without an accepted one receives no data.
//! - With a required [`ClusterSecret`], a peer that does not prove it receives only the hello, and
//!   the handler never hears of that peer.
//! - A slow or silent node costs one bounded queue and nothing else: sending never waits.
//! - Nothing that a peer sends causes a panic here, or makes this node use more memory than the
//!   limits allow.
//!
//! **Absent on purpose**: the content of messages, and the members of the cluster, which are
//! configuration.

mod breaks;
mod compression;
mod connection;
mod dial;
mod error;
mod frame;
mod handshake;
mod hello;
mod lanes;
pub mod limits;
mod node;
mod outbox;
mod peers;
mod pending;
mod secret;
mod security;
#[cfg(test)]
mod testkit;
mod writer;

pub use error::{RequestError, SendError};
pub use frame::Channel;
pub use hello::{DRILL_SUFFIX, GATEWAY_MIN, Identity, STANDBY_INCARNATION, Shape};
pub use node::{Handler, Transport};
pub use secret::ClusterSecret;
pub use security::Security;
