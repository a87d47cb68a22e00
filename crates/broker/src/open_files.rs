//! The process's limit of open files. Stores, indexes and connections need more than the usual soft
//! limits: 1,024 on Linux, 256 on macOS.

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// `OPEN_MAX` of macOS, which reports no hard limit but may refuse a soft limit above this one.
const FALLBACK: u64 = 10_240;

/// Raises the soft limit as far as the system allows. If it refuses, the limit stays as it is.
pub fn raise_open_file_limit() {
    let limit = getrlimit(Resource::Nofile);
    let set = |current| setrlimit(Resource::Nofile, Rlimit { current, ..limit });
    if set(limit.maximum).is_err() && limit.current.is_some_and(|soft| soft < FALLBACK) {
        let _ = set(Some(FALLBACK));
    }
}
