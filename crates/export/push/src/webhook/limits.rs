//! Limits of the webhook.

use std::ops::RangeInclusive;
use std::time::Duration;

/// Size of a batch of several records. It is below the 1 MB that most proxies accept.
pub const BATCH_BYTES: usize = 512 << 10;

/// An address that does not answer must not use up the request timeout.
pub const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// Time for reading a response's body, which is only read so that the connection can be reused.
pub const DRAIN_TIMEOUT: Duration = Duration::from_secs(1);

/// Size of a secret, as the specification demands.
pub const SECRET_BYTES: RangeInclusive<usize> = 24..=64;

/// Each secret costs one pass over every request; a rotation needs two.
pub const SECRETS_MAX: usize = 3;

/// Extra headers; servers commonly refuse more than 100 in all.
pub const HEADERS_MAX: usize = 64;

/// The longest pause for a `Retry-After`. The log is kept meanwhile, and may fill the disk.
pub const RETRY_AFTER_MAX: Duration = Duration::from_secs(300);
