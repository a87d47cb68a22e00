//! The cryptography behind all TLS connections.

use std::sync::Arc;

use rustls::crypto::ring::kx_group::{SECP256R1, SECP384R1, X25519};
use rustls::crypto::{CryptoProvider, SupportedKxGroup, ring};
use rustls::server::ProducesTickets;

/// The cipher suites and key exchanges.
pub fn crypto_provider() -> Arc<CryptoProvider> {
    with_groups(vec![X25519, SECP256R1, SECP384R1])
}

/// The same for a server. rustls would choose P-384 with every client, which takes several times the
/// CPU time of all else in a handshake, and mostly another round trip.
pub(crate) fn server_provider() -> Arc<CryptoProvider> {
    with_groups(vec![X25519, SECP256R1])
}

#[expect(deprecated, reason = "see docs/internals/decisions/build-profiles.md")]
fn with_groups(kx_groups: Vec<&'static dyn SupportedKxGroup>) -> Arc<CryptoProvider> {
    Arc::new(CryptoProvider {
        kx_groups,
        ..ring::default_provider()
    })
}

/// Encrypts session tickets, with random keys that it replaces every six hours.
pub(crate) fn ticketer() -> Result<Arc<dyn ProducesTickets>, rustls::Error> {
    ring::Ticketer::new()
}
