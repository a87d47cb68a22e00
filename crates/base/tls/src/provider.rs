//! The cryptography behind all TLS connections.

use std::sync::Arc;

use rustls::crypto::{CryptoProvider, ring};

/// The cipher suites and key exchanges.
#[expect(deprecated, reason = "see docs/internals/decisions/build-profiles.md")]
pub fn crypto_provider() -> Arc<CryptoProvider> {
    Arc::new(ring::default_provider())
}
