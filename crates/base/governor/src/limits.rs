//! The governor's numbers, with their reasons.

use std::time::Duration;

/// How long background work runs before it waits for its next turn. Shorter slices did not lower
/// the latency of commands.
pub const SLICE: Duration = Duration::from_millis(1);

/// What a slice pays in advance, so that waiting threads do not all start at once.
pub const DEPOSIT: Duration = Duration::from_micros(150);

/// The part of each CPU that background work may use while there are commands.
pub const SHARE_PER_CPU: f64 = 0.1;

/// The least share, in CPUs. A first backup then takes about a minute per gigabyte.
pub const SHARE_MIN: f64 = 0.2;

/// The least share of work that others wait for, in CPUs.
pub const SHARE_AWAITED_MIN: f64 = 0.25;

/// Commands count as absent below this rate. At night a node writes to its log now and then; a
/// person who clicks does not feel the difference.
pub const BUSY_PER_SECOND: f64 = 10.0;

/// Over which time that rate is taken.
pub const BUSY_WITHIN: Duration = Duration::from_millis(200);

/// Threads whose waits are measured, at most. A node has some dozens.
pub const THREADS_MAX: usize = 256;

/// How often new threads are looked for.
pub const THREADS_EVERY: Duration = Duration::from_secs(1);

/// How long somebody waits for background work before it no longer pauses. State that a partition
/// has in memory has to be written before there is too much of it: at 20 MB/s, the limit of 128 MB
/// is reached after 6 seconds.
pub const PATIENCE: Duration = Duration::from_secs(3);

/// How much of the time that background work has missed, because its thread got a processor late, is
/// made up for. With more, commands that arrive after a busy moment would wait for all of it.
pub const LATE_MAX: Duration = Duration::from_millis(5);

/// The longest time that a thread sleeps before it looks again whether commands have ended.
pub const SLEEP_MAX: Duration = Duration::from_millis(100);
