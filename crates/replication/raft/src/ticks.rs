//! One timer for the deferred requests of all groups on a node, so that they share a wake-up, a
//! packet to each peer, and a sync there.
//!
//! **Invariant**: the timer runs only while something waits for it.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures::channel::oneshot;
use tokio::time::{Instant, sleep};

use crate::inline::run_woken;

/// The time between two ticks, and so the longest delay of entries that no commit waits for.
pub(crate) const TICK: Duration = Duration::from_millis(25);

/// Completes at its tick, when its sender is dropped.
pub(crate) type Tick = oneshot::Receiver<()>;

/// The timer of a node. Clones share it.
#[derive(Clone, Default)]
pub struct Ticks(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    /// Each with the number of ticks that it skips.
    waiting: Vec<(u32, oneshot::Sender<()>)>,
    is_running: bool,
    origin: Option<Instant>,
}

impl Ticks {
    fn state(&self) -> MutexGuard<'_, State> {
        // No code that can panic runs under the lock.
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The next tick but `skipped`.
    pub(crate) fn after(&self, skipped: u32) -> Tick {
        let (sender, tick) = oneshot::channel();
        let mut state = self.state();
        state.waiting.push((skipped, sender));
        if !std::mem::replace(&mut state.is_running, true) {
            drop(state);
            tokio::spawn(self.clone().run());
        }
        tick
    }

    /// The end of the current period of this length, which is the same for all groups.
    pub(crate) fn end_of(&self, period: Duration) -> Instant {
        let now = Instant::now();
        let elapsed = now - *self.state().origin.get_or_insert(now);
        now + period - Duration::from_nanos((elapsed.as_nanos() % period.as_nanos()) as u64)
    }

    async fn run(self) {
        loop {
            sleep(TICK).await;
            let due: Vec<_> = {
                let waiting = &mut self.state().waiting;
                let is_due = |(skipped, sender): &mut (u32, oneshot::Sender<()>)| {
                    let left = skipped.checked_sub(1);
                    *skipped = left.unwrap_or(0);
                    left.is_none() || sender.is_canceled()
                };
                waiting.extract_if(.., is_due).collect()
            };
            // On this thread, so that all requests are queued before a connection writes.
            run_woken(|| drop(due));
            let mut state = self.state();
            state.is_running = !state.waiting.is_empty();
            if !state.is_running {
                return;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn waits_end_together_and_then_the_timer_stops() {
        let (ticks, begun) = (Ticks::default(), Instant::now());
        let first = ticks.after(0);
        sleep(TICK / 2).await;
        let (second, third) = (ticks.after(0), ticks.after(2));
        for (tick, count) in [(first, 1), (second, 1), (third, 3)] {
            let _ = tick.await;
            assert_eq!(begun.elapsed(), TICK * count);
        }
        assert!(!ticks.state().is_running);
    }

    #[tokio::test(start_paused = true)]
    async fn period_ends_at_the_same_time_for_all() {
        let ticks = Ticks::default();
        let end = ticks.end_of(TICK * 10);
        sleep(TICK * 3).await;
        assert_eq!(ticks.end_of(TICK * 10), end);
        sleep(TICK * 7).await;
        assert_eq!(ticks.end_of(TICK * 10), end + TICK * 10);
    }
}
