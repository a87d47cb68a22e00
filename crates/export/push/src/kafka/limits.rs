//! Limits of the producer.

use std::time::Duration;

/// Size of a batch of several records. Each request is a new allocation, and the allocator maps
/// larger ones from the system, which costs page faults.
pub const BATCH_BYTES: usize = 256 << 10;

/// The largest response is the metadata of one topic, with some 50 bytes for each partition.
pub const RESPONSE_BYTES_MAX: usize = 4 << 20;

/// Age at which a topic's partitions are read again, as the Java producer does.
pub const METADATA_AGE_MAX: Duration = Duration::from_secs(300);

/// A connection that was idle for longer is replaced: firewalls drop idle ones without a notice.
pub const IDLE_MAX: Duration = Duration::from_secs(60);

/// Interval of the requests for the leader of a topic that is being created or moved.
pub const LEADER_POLL: Duration = Duration::from_millis(100);

/// Time that a response may take beyond the time limit that the server was given.
pub const RESPONSE_GRACE: Duration = Duration::from_secs(1);

/// The longest pause for a quota that is added to a time limit.
pub const THROTTLE_MAX: Duration = Duration::from_secs(300);

/// Brokers from the metadata that are tried when no configured server answers.
pub const FALLBACKS_MAX: usize = 3;

/// Size of a token, or of the identity provider's response. Tokens have a few kilobytes.
pub const TOKEN_BYTES_MAX: usize = 256 << 10;
