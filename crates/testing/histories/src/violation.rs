//! How a history fails.

use std::error::Error;
use std::thread::sleep;
use std::time::{Duration, Instant};

/// Allows for the longest backoff of a broker.
pub const TIMEOUT: Duration = Duration::from_secs(150);

#[derive(Debug)]
pub struct Violation {
    pub invariant: &'static str,
    pub detail: String,
}

pub type Check<T = ()> = Result<T, Violation>;

/// An operation has failed without a reason.
impl<E: Error> From<E> for Violation {
    #[track_caller]
    fn from(error: E) -> Violation {
        let detail = format!("{}: {error}", std::panic::Location::caller());
        Violation {
            invariant: "operation",
            detail,
        }
    }
}

/// Returns a violation of the named invariant, unless the condition holds.
macro_rules! ensure {
    ($holds:expr, $invariant:expr, $($detail:tt)+) => {
        let holds: bool = $holds;
        if !holds {
            let detail = format!($($detail)+);
            return Err($crate::violation::Violation { invariant: $invariant, detail });
        }
    };
}
pub(crate) use ensure;

/// Repeats an attempt until it succeeds or the time is up.
pub fn within<T>(limit: Duration, mut attempt: impl FnMut() -> Check<T>) -> Check<T> {
    let start = Instant::now();
    loop {
        match attempt() {
            Err(_) if start.elapsed() < limit => {
                sleep(Duration::from_millis(100) + start.elapsed() / 4)
            }
            result => return result,
        }
    }
}

pub fn eventually<T>(attempt: impl FnMut() -> Check<T>) -> Check<T> {
    within(TIMEOUT, attempt)
}
