//! What is done beside the records, on a thread of its own: retention and merges.

use std::io;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Condvar, Mutex, PoisonError};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use skep_governor::Kind;
use tracing::warn;

use crate::IndexError;
use crate::limits::UPKEEP;
use crate::merge::merge;
use crate::retention::expire;
use crate::storage::Shared;

/// The thread gets processor time that nobody else wants.
const NICENESS: i32 = 19;

/// Pause while the clock has not been compared with other brokers'.
const CLOCK_PAUSE: Duration = Duration::from_millis(250);

/// Wakes the thread before its time.
#[derive(Debug, Default)]
pub struct Bell {
    is_rung: Mutex<bool>,
    rung: Condvar,
}

impl Bell {
    /// Wakes the thread.
    pub fn ring(&self) {
        *self.is_rung.lock().unwrap_or_else(PoisonError::into_inner) = true;
        self.rung.notify_one();
    }

    /// Waits until somebody rings, or for some time.
    fn wait(&self, time: Duration) {
        let is_rung = self.is_rung.lock().unwrap_or_else(PoisonError::into_inner);
        let waited = self
            .rung
            .wait_timeout_while(is_rung, time, |is_rung| !*is_rung);
        *waited.unwrap_or_else(PoisonError::into_inner).0 = false;
    }
}

/// The running thread. It ends when this is dropped.
#[derive(Debug)]
pub struct Upkeep {
    shared: Arc<Shared>,
    thread: Option<JoinHandle<()>>,
}

impl Upkeep {
    /// Starts the thread.
    pub fn spawn(shared: Arc<Shared>) -> io::Result<Upkeep> {
        let its_own = Arc::clone(&shared);
        let thread = std::thread::Builder::new().name("index-upkeep".to_owned());
        let thread = thread.spawn(move || {
            skep_governor::lower_thread_priority(NICENESS);
            let mut expired_at = None;
            while its_own.check_open().is_ok() {
                if its_own.settings.clock.is_pending() {
                    its_own.bell.wait(CLOCK_PAUSE);
                    continue;
                }
                let working = skep_governor::work(Kind::Index);
                if let Err(error) = work(&its_own, &mut expired_at) {
                    failed(&its_own, &error);
                }
                drop(working);
                its_own.bell.wait(UPKEEP);
            }
        })?;
        Ok(Upkeep {
            shared,
            thread: Some(thread),
        })
    }
}

impl Drop for Upkeep {
    fn drop(&mut self) {
        self.shared.is_closed.store(true, Ordering::Relaxed);
        self.shared.bell.ring();
        if let Some(thread) = self.thread.take() {
            // After a panic, the log has its message.
            let _ = thread.join();
        }
    }
}

/// Merges as often as the thread is woken, but looks less often at what may go.
fn work(shared: &Shared, expired_at: &mut Option<Instant>) -> Result<(), IndexError> {
    let expire_all = || {
        let clock = &shared.settings.clock;
        // At time 0 nothing is old, but the size limit still holds.
        let now = if clock.allows_deletion() {
            clock.now_ms()
        } else {
            0
        };
        expire(shared, now)
    };
    alternate(expired_at, Instant::now, expire_all, || merge(shared))
}

/// Retention also runs between merges: if they fall behind, there is always another one.
fn alternate(
    expired_at: &mut Option<Instant>,
    now: impl Fn() -> Instant,
    mut expire: impl FnMut() -> Result<(), IndexError>,
    mut merge: impl FnMut() -> Result<bool, IndexError>,
) -> Result<(), IndexError> {
    loop {
        if expired_at.is_none_or(|at| now() - at >= UPKEEP) {
            expire()?;
            *expired_at = Some(now());
        }
        if !merge()? {
            return Ok(());
        }
    }
}

fn failed(shared: &Shared, error: &IndexError) {
    match error {
        IndexError::Closed => {}
        IndexError::Damaged { .. } => shared.progress.set_damaged(),
        _ => warn!(
            reason = error.to_string(),
            "files of the index cannot be merged for now; it takes more room meanwhile"
        ),
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;

    #[test]
    fn retention_keeps_its_interval_while_merges_are_behind() {
        let (begun, merges, mut expired_after) = (Instant::now(), Cell::new(0), Vec::new());
        let now = || begun + UPKEEP / 2 * merges.get();
        let expire = || {
            expired_after.push(merges.get());
            Ok(())
        };
        let merge = || Ok(merges.replace(merges.get() + 1) < 5);
        alternate(&mut None, now, expire, merge).unwrap();
        assert_eq!(expired_after, [0, 2, 4]);
    }
}
