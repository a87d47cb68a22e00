//! Limits, with their reasons.

use std::time::Duration;

/// The server cancels a statement after this time. Every statement handles a bounded portion, which
/// takes a fraction of a second on a healthy server.
pub const STATEMENT_TIMEOUT: Duration = Duration::from_secs(60);

/// A server that has not answered within this time is frozen or unreachable.
pub const ANSWER_TIMEOUT: Duration = Duration::from_secs(70);
const _: () = assert!(ANSWER_TIMEOUT.as_secs() > STATEMENT_TIMEOUT.as_secs());

/// The server ends a session that is idle within a transaction for this long, so that a frozen
/// broker does not keep its successor out.
pub const IDLE_TIMEOUT: Duration = Duration::from_secs(10);

/// A wait for a lock fails after this time, which outlasts the locks of a frozen broker.
pub const LOCK_TIMEOUT: Duration = Duration::from_secs(12);
const _: () = assert!(LOCK_TIMEOUT.as_secs() > IDLE_TIMEOUT.as_secs());

/// The server parses JSON recursively. This depth needs a tenth of the default `max_stack_depth`.
pub const JSON_DEPTH_MAX: usize = 512;

/// The digits of a JSON number plus its exponent: `numeric` has 16,383 digits after the point.
pub const JSON_DIGITS_MAX: u64 = 16_383;

/// Process instances that one round of retention considers.
pub const EXPIRED_INSTANCES_MAX: usize = 1_000;

/// Rows that one statement deletes or marks, since a single instance can have millions.
pub const STATEMENT_ROWS_MAX: u64 = 20_000;

/// Retention pauses at most this long after it has looked at all ended instances.
pub const RETENTION_PAUSE: Duration = Duration::from_secs(60);

/// A longer retention would put the cutoff outside the range of `timestamptz`.
pub const RETENTION_MAX: Duration = Duration::from_secs(3_000 * 365 * 86_400);

/// Bytes kept of each text of a row that the server has refused; ten fit into a B-tree entry.
pub const TRUNCATED_TEXT_BYTES: usize = 255;

/// How often an idle partition shows that its cluster is alive. A restored copy waits for 30 s.
pub const HEARTBEAT: Duration = Duration::from_secs(5);

/// Rows among which a table's witness is sought, at each write while the table has none.
pub const WITNESS_ROWS_MAX: usize = 256;
