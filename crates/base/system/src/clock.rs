//! Reads the wall clock, for everything except batches.

use std::time::{SystemTime, UNIX_EPOCH};

/// The current time in epoch milliseconds.
pub fn now_ms() -> u64 {
    SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .map_or(0, |since| since.as_millis() as u64)
}

/// A wall clock. Code that the simulator runs reads the time only through this trait, and waits
/// only with `tokio::time`.
pub trait Clock: std::fmt::Debug + Send + Sync + 'static {
    /// The current time in epoch milliseconds.
    fn now_ms(&self) -> u64;
}

/// The clock of this machine.
#[derive(Clone, Copy, Debug, Default)]
pub struct SystemClock;

impl Clock for SystemClock {
    fn now_ms(&self) -> u64 {
        now_ms()
    }
}

/// A number that is different at each start of the process.
pub fn process_nonce() -> u64 {
    use std::hash::{BuildHasher, RandomState};
    RandomState::new().hash_one(std::process::id())
}
