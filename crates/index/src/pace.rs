//! How slowly an index may write its rows to a file, and then take the records that have come
//! meanwhile.
//!
//! The index takes no records during a flush. So while somebody looks at it, a flush has to end soon,
//! and commands feel that. While nobody does, it takes its time.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use skep_governor::{Awaited, Hurry, Kind, has_commands, work_for};
use skep_protocol::Position;

use crate::limits::{FLUSH_PATIENCE, LEISURE_AFTER, LEISURE_MAX, LEISURE_PART, WATCHED_FOR};

/// How many times as fast as records came before a flush the index takes those that have waited.
const OUTRUN: f64 = 2.0;
/// The pause between them. A search that comes meanwhile waits that much longer.
const PAUSE: Duration = Duration::from_millis(5);

/// The pace of an index.
#[derive(Debug, Default)]
pub struct Pace {
    awaited: Arc<Awaited>,
    times: Mutex<Times>,
}

#[derive(Debug, Default)]
struct Times {
    /// When somebody last looked at the index.
    watched: Option<Instant>,
    /// When the last flush began, and how far the index was.
    flushed: Option<(Instant, Position)>,
    behind: Option<Behind>,
}

/// The index takes the records that came during a flush.
#[derive(Debug, Clone, Copy)]
struct Behind {
    from: (Instant, Position),
    per_second: f64,
    /// By then it has caught up, unless records come faster than before.
    until: Instant,
}

impl Times {
    fn is_watched(&self, now: Instant) -> bool {
        self.watched.is_some_and(|at| now < at + WATCHED_FOR)
    }

    /// How long nobody waits for a flush that begins now. The more slowly its rows have come, the
    /// fewer records pile up meanwhile.
    fn leisure(&self, now: Instant) -> Duration {
        match self.flushed {
            Some((at, _)) if !self.is_watched(now) => {
                ((now - at).saturating_sub(LEISURE_AFTER) / LEISURE_PART).min(LEISURE_MAX)
            }
            _ => Duration::ZERO,
        }
    }

    /// Notes a flush of the rows up to a position.
    fn has_flushed(&mut self, position: Position, begun: Instant, now: Instant) {
        let had_leisure = !self.leisure(begun).is_zero();
        let before = self.flushed.replace((begun, position));
        self.behind = before.filter(|_| had_leisure).map(|(at, from)| Behind {
            from: (now, position),
            per_second: OUTRUN * (position.0 - from.0) as f64 / (begun - at).as_secs_f64(),
            until: now + (now - begun).min(LEISURE_MAX + FLUSH_PATIENCE),
        });
    }

    /// Whether the index has got to this position sooner than it has to.
    fn is_early(&mut self, position: Position, now: Instant) -> bool {
        let is_watched = self.is_watched(now);
        self.behind = (self.behind).filter(|behind| now < behind.until && !is_watched);
        self.behind.is_some_and(|behind| {
            let (at, from) = behind.from;
            (position.0 - from.0) as f64 > behind.per_second * (now - at).as_secs_f64()
        })
    }
}

impl Pace {
    fn times(&self) -> MutexGuard<'_, Times> {
        // Every change leaves the value valid.
        self.times.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Somebody looks at the index.
    pub fn watched(&self) {
        let mut times = self.times();
        times.watched = Some(Instant::now());
        // Under the lock, or a flush could begin at leisure just afterwards.
        self.awaited.bring_forward();
    }

    /// Somebody waits for the newest records, until the result is dropped.
    pub fn hurry(&self) -> Hurry {
        self.watched();
        self.awaited.hurry()
    }

    /// Runs a flush of the rows up to a position as background work.
    pub fn flush<T>(&self, position: Position, flush: impl FnOnce() -> T) -> T {
        let (begun, times) = (Instant::now(), self.times());
        let waiting = self.awaited.after(times.leisure(begun), FLUSH_PATIENCE);
        drop(times);
        let work = work_for(Kind::Index, &self.awaited);
        let flushed = flush();
        drop((work, waiting));
        self.times().has_flushed(position, begun, Instant::now());
        flushed
    }

    /// The index has taken the records up to a position. Pauses if it can afford to.
    pub fn reached(&self, position: Position) {
        while has_commands() && self.times().is_early(position, Instant::now()) {
            std::thread::sleep(PAUSE);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    /// An index that has flushed at position 0.
    fn flushed(at: Instant) -> Times {
        let mut times = Times::default();
        times.has_flushed(Position(0), at, at);
        times
    }

    #[test]
    fn only_an_index_that_fills_slowly_and_unseen_takes_its_time() {
        let start = Instant::now();
        assert_eq!(Times::default().leisure(start), Duration::ZERO);
        let mut times = flushed(start);
        let leisure = |times: &Times, seconds| times.leisure(start + SECOND * seconds);
        assert_eq!(leisure(&times, 8), Duration::ZERO);
        assert_eq!(leisure(&times, 20), SECOND * 3);
        assert_eq!(leisure(&times, 600), LEISURE_MAX);
        times.watched = Some(start + SECOND * 15);
        assert_eq!(leisure(&times, 20), Duration::ZERO);
        assert_eq!(leisure(&times, 600), LEISURE_MAX);
    }

    /// An index that got 1,000 records a second, and has flushed from second 20 to second 23.
    fn behind(start: Instant) -> Times {
        let mut times = flushed(start);
        times.has_flushed(Position(20_000), start + SECOND * 20, start + SECOND * 23);
        times
    }

    #[test]
    fn records_that_have_waited_are_taken_twice_as_fast_as_they_came() {
        let start = Instant::now();
        let mut times = behind(start);
        assert!(!times.is_early(Position(21_999), start + SECOND * 24));
        assert!(times.is_early(Position(22_001), start + SECOND * 24));
        // However many have come, the pauses end after as long as the flush took.
        assert!(!times.is_early(Position(900_000), start + SECOND * 26));
    }

    #[test]
    fn who_looks_ends_the_pauses() {
        let start = Instant::now();
        let mut times = behind(start);
        times.watched = Some(start + SECOND * 24);
        assert!(!times.is_early(Position(23_000), start + SECOND * 24));
    }

    #[test]
    fn a_busy_index_does_not_pause_after_a_flush() {
        let start = Instant::now();
        let mut times = flushed(start);
        times.has_flushed(Position(20_000), start + SECOND * 2, start + SECOND * 3);
        assert!(!times.is_early(Position(90_000), start + SECOND * 3));
    }
}
