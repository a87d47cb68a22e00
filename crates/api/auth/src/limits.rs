//! Limits of authentication, each with its reason.

use std::time::Duration;

/// Longest credentials (user, colon and password) that are checked.
pub(crate) const CREDENTIALS_BYTES_MAX: usize = 4096;

/// Longest password of a stored user. With a name it fits into the credentials and into a cookie.
pub const PASSWORD_BYTES_MAX: usize = 1024;

/// Concurrent Argon2 computations of a process. Each takes 19 MiB and a core for about 30 ms, and
/// unauthenticated callers can start them.
pub(crate) const HASHINGS_MAX: usize = 1;

/// How long a request waits for its turn to compute a hash; below the usual request timeout.
pub(crate) const HASHING_WAIT: Duration = Duration::from_secs(10);

/// Users whose verified passwords are remembered, at about 300 bytes each.
pub(crate) const CACHED_USERS_MAX: usize = 50_000;

/// Verified tokens that are remembered with their claims, at a few KiB each.
pub(crate) const CACHED_TOKENS_MAX: usize = 5_000;

/// Wrong credentials that are remembered, so that a misconfigured client is counted and hashed once.
pub(crate) const CACHED_FAILURES_MAX: usize = 10_000;

/// Longest name of a caller in a token. It is written into the log with each of its commands.
pub(crate) const NAME_BYTES_MAX: usize = 256;

/// The size that a session should have: with the other headers of an answer it fits into the 4 KiB
/// that nginx allows by default.
pub(crate) const SESSION_BYTES_TARGET: usize = 2_800;

/// Largest session after decompression: two tokens of the largest size, with room to spare.
pub(crate) const SESSION_BYTES_MAX: u64 = 64 << 10;

/// Characters of an identity provider's error message that are logged.
pub(crate) const PROVIDER_ERROR_CHARS_MAX: usize = 500;

/// How long a token with an unknown key waits for the provider's keys; below the usual request
/// timeout.
pub(crate) const KEY_RELOAD_WAIT: Duration = Duration::from_secs(5);

/// How long each request to the provider may delay a sign-out, during which the cookie still works.
pub(crate) const SIGN_OUT_WAIT: Duration = Duration::from_secs(3);
