//! Background work that others wait for: it does not wait for other background work, pauses for a
//! while, and then no longer.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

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

    /// Says that somebody will wait after some time, and has only so much patience then.
    pub fn after(&self, time: Duration, patience: Duration) -> Waiting<'_> {
        self.set(Instant::now() + time, patience)
    }

    /// Who would wait only after some time does so from now on.
    pub fn bring_forward(&self) {
        if let Some((since, _)) = &mut *self.waits() {
            *since = Instant::now().min(*since);
        }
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
        self.waits.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// How much the work is needed at that time.
    pub(crate) fn need(&self, now: Instant) -> Need {
        if self.hurried.load(Ordering::Relaxed) > 0 {
            return Need::Urgent;
        }
        match *self.waits() {
            Some((since, patience)) if now >= since + patience => Need::Urgent,
            Some((since, _)) if now >= since => Need::Awaited,
            _ => Need::None,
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
    fn work_is_awaited_after_its_time_or_when_somebody_comes() {
        let (awaited, hour) = (Awaited::default(), Duration::from_secs(3_600));
        awaited.bring_forward();
        assert_eq!(awaited.need(Instant::now()), Need::None);
        let _waiting = awaited.after(hour * 2, hour);
        let need = |hours| awaited.need(Instant::now() + hour * hours);
        let ladder = [Need::None, Need::Awaited, Need::Urgent];
        assert_eq!([need(1), need(2), need(3)], ladder);
        awaited.bring_forward();
        assert_eq!([need(0), need(1)], ladder[1..]);
    }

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
