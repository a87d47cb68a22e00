//! Limits of the cluster record, each with its reason.

use std::time::Duration;

/// Timeout of a request to another broker. A vote includes a write to a disk that may be slow.
pub const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

/// How long an exchange waits for the disk. A broker whose disk has stalled must still answer.
pub const STORE_TIMEOUT: Duration = Duration::from_secs(1);

/// Pause after a failed exchange or write.
pub const RETRY_PAUSE: Duration = Duration::from_millis(500);

/// Longest random pause after the first lost ballot: a few writes. It doubles with each attempt.
pub const BACKOFF: Duration = Duration::from_millis(40);

/// Ballots for one change. With the backoff, all brokers can propose at the same time.
pub const ATTEMPTS_MAX: u32 = 8;

/// Acknowledged gaps that are kept for each exporter and partition. A partition lists only its
/// latest gaps, but one may have been acknowledged repeatedly.
pub const ACKNOWLEDGED_GAPS_MAX: usize = 64;

const _: () = assert!(STORE_TIMEOUT.as_millis() < REQUEST_TIMEOUT.as_millis());

/// Ended changes that the record lists. It is sent with every message between brokers.
pub const FINISHED_CHANGES_MAX: usize = 16;
