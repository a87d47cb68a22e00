//! Limits of the exporter.

use std::time::Duration;

/// A node that is down must not use up the request timeout before the next one is tried.
pub const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// Errors can quote values, so a response can be as large as the largest bulk.
pub const RESPONSE_BYTES_MAX: usize = 128 << 20;

/// Records in a bulk, whatever `bulk.size` is: the position document lists them.
pub const BULK_RECORDS_MAX: usize = 10_000;

/// Records in a lookup, which keeps the request below the usual limit of proxies, 1 MB.
pub const LOOKUP_RECORDS_MAX: usize = 500;

/// The server's default limit, which leaves room for 20 histories at each position of a lookup.
pub const SEARCH_HITS_MAX: usize = 10_000;

/// A smaller request does not fail for its size, unless the server says so.
pub const REQUEST_BYTES_MIN: usize = 256 << 10;

/// Longer strings are stored but not indexed: a term has at most 32,766 bytes.
pub const KEYWORD_CHARS_MAX: usize = 8191;

/// Size of a field in a reduced record.
pub const REDUCED_BYTES_MAX: usize = 4096;

/// Length of a server's reason in a message.
pub const REASON_CHARS_MAX: usize = 400;

/// Fields that are left out for one strict mapping; no record has more of its own.
pub const OMITTED_FIELDS_MAX: usize = 128;

/// Indices whose strict mappings are remembered; several for each value type.
pub const STRICT_INDICES_MAX: usize = 256;

/// Earlier timelines in a sink's position, which every flush writes. The oldest always stays.
pub const EARLIER_TIMELINES_MAX: usize = 16;

/// Runs of a value type that stay apart. Normally they are its newest indices, and one more run has
/// all older ones.
pub const RECENT_RUNS: usize = 3;

/// Runs of a value type, each of which costs a request and 250 bytes of the position document.
pub const RUNS_MAX: usize = 32;
const _: () = assert!(RUNS_MAX > RECENT_RUNS);

/// The least time between two verifications of a partition's documents.
pub const VERIFICATION_PAUSE: Duration = Duration::from_secs(30);

/// The pause is at least this many times as long as the last verification, so that a large or slow
/// server spends 1 % of the time on it.
pub const VERIFICATION_PAUSE_FACTOR: u32 = 100;

/// Retention may delete the newest indices of an idle partition at this age, a week.
pub const IDLE_EXPIRY_MS: i64 = 7 * 86_400_000;

/// Retention by query may delete the beginning of the oldest index at this age, a day.
pub const PARTIAL_EXPIRY_MS: i64 = 86_400_000;
