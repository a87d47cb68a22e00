//! Background work that others wait for: it does not wait for other background work, pauses for a
//! while, and then no longer.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use antidote::{Mutex, MutexGuard};

use crate::limits::PATIENCE;

/// Says whether somebody waits for what a background thread does.
#[derive(Debug, Default)]
pub struct Awaited {
    /// From when on somebody waits, and how long the work still pauses then.
    waits: Mutex<Option<(Instant, Duration)>>,
    /// Number of those who cannot wait at all.
    hurried: AtomicUsize,
}

/// How much others need a piece of background work.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Need {
    /// Nobody waits for it.
    None,
    /// Somebody waits, so it has a line and a share of its own.
    Awaited,
    /// Somebody has waited too long, so it takes no turns.
    Urgent,
}

/// Somebody waits until this is dropped.
#[must_use]
pub struct Waiting<'a>(&'a Awaited);

/// The work does not pause until this is dropped.
#[must_use]
pub struct Hurry(Arc<Awaited>);

impl Awaited {
    /// Work for which somebody waits from now until it ends.
    pub(crate) fn for_a_while() -> Awaited {
        let awaited = Awaited::default();
        *awaited.waits() = Some((Instant::now(), PATIENCE));
        awaited
    }

    /// Says that somebody waits from now on.
    pub fn begin(&self) -> Waiting<'_> {
        self.begun(Instant::now())
    }

    /// Says that somebody has been waiting since that time.
    pub fn begun(&self, since: Instant) -> Waiting<'_> {
        self.set(since, PATIENCE)
    }

    /// Like [`Awaited::begin`], with another time after which the work no longer pauses.
    pub fn within(&self, patience: Duration) -> Waiting<'_> {
        self.set(Instant::now(), patience)
    }

    /// Says that somebody cannot wait, such as a client. Any number of them can at once.
    pub fn hurry(self: &Arc<Self>) -> Hurry {
        self.hurried.fetch_add(1, Ordering::Relaxed);
        Hurry(Arc::clone(self))
    }

    fn set(&self, since: Instant, patience: Duration) -> Waiting<'_> {
        *self.waits() = Some((since, patience));
        Waiting(self)
    }

    fn waits(&self) -> MutexGuard<'_, Option<(Instant, Duration)>> {
        self.waits.lock()
    }

    /// How much the work is needed at that time.
    pub(crate) fn need(&self, now: Instant) -> Need {
        if self.hurried.load(Ordering::Relaxed) > 0 {
            return Need::Urgent;
        }
        match *self.waits() {
            Some((since, patience)) if now >= since + patience => Need::Urgent,
            Some(_) => Need::Awaited,
            None => Need::None,
        }
    }
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        *self.0.waits() = None;
    }
}

impl Drop for Hurry {
    fn drop(&mut self) {
        self.0.hurried.fetch_sub(1, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_who_has_waited_for_long_makes_work_urgent() {
        let (awaited, start) = (Awaited::default(), Instant::now());
        assert_eq!(awaited.need(start + PATIENCE), Need::None);
        let waiting = awaited.begun(start);
        assert_eq!(awaited.need(start + PATIENCE / 2), Need::Awaited);
        assert_eq!(awaited.need(start + PATIENCE), Need::Urgent);
        drop(waiting);
        assert_eq!(awaited.need(start + PATIENCE), Need::None);
    }

    #[test]
    fn work_is_urgent_as_long_as_anybody_is_in_a_hurry() {
        let (awaited, now) = (Arc::<Awaited>::default(), Instant::now());
        let (one, other) = (awaited.hurry(), awaited.hurry());
        drop(one);
        assert_eq!(awaited.need(now), Need::Urgent);
        drop(other);
        assert_eq!(awaited.need(now), Need::None);
    }
}
