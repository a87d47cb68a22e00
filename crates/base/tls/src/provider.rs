//! The cryptography behind all TLS connections.

use std::sync::Arc;

use rustls::crypto::{CryptoProvider, ring};
use rustls::server::ProducesTickets;

/// The cipher suites and key exchanges.
#[expect(deprecated, reason = "see docs/internals/decisions/build-profiles.md")]
pub fn crypto_provider() -> Arc<CryptoProvider> {
    Arc::new(ring::default_provider())
}

/// Encrypts session tickets, with random keys that it replaces every six hours.
pub(crate) fn ticketer() -> Result<Arc<dyn ProducesTickets>, rustls::Error> {
    ring::Ticketer::new()
}
