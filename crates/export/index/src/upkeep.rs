//! What is done beside the records, on a thread of its own: retention, sealing, erasure and merges.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::io;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Condvar, Mutex, PoisonError};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use skep_governor::Kind;
use tracing::warn;

use crate::IndexError;
use crate::limits::{ERASURE_ROUNDS, SEGMENT_WEIGHT, UPKEEP};
use crate::merge::{merge, rewrite};
use crate::retention::{assess, expire};
use crate::segments::{Extent, Span, plan, seal};
use crate::storage::Shared;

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
            skep_governor::lower_thread_priority(skep_governor::BACKGROUND_NICENESS);
            let (mut expired_at, agenda, mut assessed) = (None, RefCell::default(), 0);
            while its_own.check_open().is_ok() {
                if its_own.settings.clock.is_pending() {
                    its_own.bell.wait(CLOCK_PAUSE);
                    continue;
                }
                let working = skep_governor::work(Kind::Index);
                let opened = its_own.lock().opened;
                if std::mem::replace(&mut assessed, opened) != opened
                    && let Err(error) = assess(&its_own, its_own.settings.clock.now_ms())
                {
                    failed(&its_own, &error);
                }
                if let Err(error) = work(&its_own, &mut expired_at, &agenda) {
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

/// The files that are yet to be written.
#[derive(Default)]
pub struct Agenda {
    segments: VecDeque<Span>,
    /// The weight that was sealed since merges have last freed the space of its sources.
    sealed: u64,
    /// The same since the last plan.
    planned: u64,
    /// The time of the round, if it seals.
    plan_at: Option<i64>,
    /// Parts with deletions are rewritten if their number is lower.
    erase_below: u64,
    rounds_until_erasure: u32,
}

impl Agenda {
    /// Begins a round.
    pub fn round(&mut self, shared: &Shared, now: i64) {
        // The layout depends on all segments.
        let seals = shared.settings.seals && !shared.lock().is_restoring();
        self.plan_at = seals.then_some(now);
        self.planned = SEGMENT_WEIGHT;
        self.rounds_until_erasure = self.rounds_until_erasure.saturating_sub(1);
        let state = shared.lock();
        if self.rounds_until_erasure == 0
            && state.rows.parts().iter().any(|live| live.deletions > 0)
        {
            (self.erase_below, self.rounds_until_erasure) = (state.next_part, ERASURE_ROUNDS);
        }
    }

    /// Writes one file; `false` if nothing is due.
    pub fn step(&mut self, shared: &Shared) -> Result<bool, IndexError> {
        let written = self.write(shared);
        if let Err(error @ IndexError::File { .. }) = &written {
            // On a full disk, a merge may still free space.
            (self.segments, self.plan_at, self.erase_below) = Default::default();
            failed(shared, error);
            return merge(shared);
        }
        Ok(written? || merge(shared)?)
    }

    fn write(&mut self, shared: &Shared) -> Result<bool, IndexError> {
        let deleted = shared
            .lock()
            .rows
            .parts()
            .iter()
            .filter(|live| live.deletions > 0)
            .map(|live| live.part.number)
            .min();
        match deleted.filter(|number| *number < self.erase_below) {
            Some(number) => return rewrite(shared, number),
            None => self.erase_below = 0,
        }
        if self.sealed >= SEGMENT_WEIGHT {
            if merge(shared)? {
                return Ok(true);
            }
            self.sealed = 0;
        }
        // After a large plan there may be more than it could cover.
        if self.segments.is_empty()
            && self.planned >= SEGMENT_WEIGHT
            && let Some(now) = self.plan_at
        {
            (self.segments, self.planned, self.sealed) = (plan(shared, now, Extent::Most)?, 0, 0);
        }
        let Some(span) = self.segments.pop_front() else {
            return Ok(false);
        };
        if seal(shared, span)? {
            self.sealed += span.weight;
            self.planned += span.weight;
        }
        Ok(true)
    }
}

/// Merges as often as the thread is woken, but looks less often at what may go.
fn work(
    shared: &Shared,
    expired_at: &mut Option<Instant>,
    agenda: &RefCell<Agenda>,
) -> Result<(), IndexError> {
    let expire_all = || {
        let clock = &shared.settings.clock;
        // At time 0 nothing is old, but the size limit still holds.
        let now = if clock.allows_deletion() {
            clock.now_ms()
        } else {
            0
        };
        agenda.borrow_mut().round(shared, clock.now_ms());
        expire(shared, now)
    };
    alternate(expired_at, Instant::now, expire_all, || {
        agenda.borrow_mut().step(shared)
    })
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
