//! Notifies an exporter how far the log is committed, when to pause and when to stop.
//!
//! **Invariant**: commits wake the exporter at most once for each wait, and only if it asked for it.

use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use skep_protocol::Index;

/// Whether records are exported.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Phase {
    /// Records are exported.
    #[default]
    Exporting,
    /// No records are exported.
    Paused,
    /// Records are exported, but the stored position does not move: they are exported again after
    /// the next start, and the log keeps them.
    SoftPaused,
}

impl Phase {
    /// Zeebe's name for the phase.
    pub const fn name(self) -> &'static str {
        match self {
            Phase::Exporting => "EXPORTING",
            Phase::Paused => "PAUSED",
            Phase::SoftPaused => "SOFT_PAUSED",
        }
    }
}

/// A request to export the log archive again.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Replay {
    /// When it was requested, in epoch milliseconds. A higher id replaces a lower one.
    pub id: u64,
    /// Time of the first record, in epoch milliseconds.
    pub from: i64,
}

/// What an exporter is to do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Orders {
    /// Whether exporting is paused.
    pub phase: Phase,
    /// Whether it is enabled. If not, nothing is retained for it.
    pub is_enabled: bool,
    /// Whether it is enabled and this node leads the partition.
    pub leads: bool,
    /// Whether the broker is stopping.
    pub stopping: bool,
    /// The latest replay that was requested; it may be complete.
    pub replay: Option<Replay>,
}

/// What the exporters are notified of.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Told {
    /// Index after the last committed entry.
    pub end: Index,
    /// Bytes that were committed since the start.
    pub bytes: u64,
    pub phase: Phase,
    /// Whether this node leads the partition, so that its exporters do the exporting.
    pub leads: bool,
    pub stopping: bool,
    /// How often the exporters were asked to look at once.
    pub looks: u64,
    pub is_enabled: bool,
    pub replay: Option<Replay>,
}

impl Told {
    const fn orders(&self) -> Orders {
        Orders {
            phase: self.phase,
            is_enabled: self.is_enabled,
            leads: self.exports(),
            stopping: self.stopping,
            replay: self.replay,
        }
    }

    pub const fn exports(&self) -> bool {
        self.leads && self.is_enabled
    }
}

#[derive(Debug)]
struct State {
    told: Told,
    /// The value of [`Told::bytes`] from which a commit wakes the exporter.
    wake_at: Option<u64>,
}

impl State {
    /// Notes a commit, and returns whether it wakes the exporter.
    fn commit(&mut self, index: Index, bytes: usize) -> bool {
        self.told.end = self.told.end.max(Index(index.0 + 1));
        self.told.bytes += bytes as u64;
        self.wake_at.take_if(|at| *at <= self.told.bytes).is_some()
    }
}

/// Notifies one exporter of one partition.
#[derive(Debug)]
pub struct Feed {
    state: Mutex<State>,
    changed: Condvar,
}

impl Feed {
    /// Creates the feed of a log whose entries before `end` are committed.
    pub fn new(end: Index) -> Feed {
        let told = Told {
            end,
            bytes: 0,
            phase: Phase::default(),
            leads: true,
            stopping: false,
            looks: 0,
            is_enabled: true,
            replay: None,
        };
        Feed {
            state: Mutex::new(State {
                told,
                wake_at: None,
            }),
            changed: Condvar::new(),
        }
    }

    /// Notes that an entry of this length is committed. This costs a short lock, and a system call
    /// only if it ends the exporter's wait.
    pub fn committed(&self, index: Index, bytes: usize) {
        let wake = self.lock().commit(index, bytes);
        if wake {
            self.changed.notify_all();
        }
    }

    /// Index after the last committed entry.
    pub fn end(&self) -> Index {
        self.lock().told.end
    }

    /// Pauses or resumes exporting.
    pub fn set_phase(&self, phase: Phase) {
        self.lock().told.phase = phase;
        self.changed.notify_all();
    }

    /// Sets whether this node leads the partition and does the exporting; it does at first.
    pub fn set_leads(&self, leads: bool) {
        self.lock().told.leads = leads;
        self.changed.notify_all();
    }

    /// Whether this node leads the partition, even if the exporter is disabled.
    pub(crate) fn leads_partition(&self) -> bool {
        self.pause(Duration::ZERO).leads
    }

    /// Enables or disables the exporter, and sets the latest replay.
    pub fn control(&self, is_enabled: bool, replay: Option<Replay>) {
        let mut state = self.lock();
        (state.told.is_enabled, state.told.replay) = (is_enabled, replay);
        state.told.looks += 1;
        self.changed.notify_all();
    }

    /// What the exporter is to do now.
    pub fn orders(&self) -> Orders {
        self.lock().told.orders()
    }

    /// Waits until the orders differ from `known` or the time is over.
    pub fn await_orders(&self, known: Orders, time: Duration) -> Orders {
        let told = self.wait(Some(time), None, |told| told.orders() != known);
        told.orders()
    }

    /// Lets the exporter read what is committed at once, and look whether it is full.
    pub fn look(&self) {
        self.lock().told.looks += 1;
        self.changed.notify_all();
    }

    /// Stops the exporters once they have caught up.
    pub fn stop(&self) {
        self.lock().told.stopping = true;
        self.changed.notify_all();
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        // No code that can panic runs under the lock.
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits until the exporters are to stop, and returns whether they are within this time.
    pub fn stops_within(&self, time: Duration) -> bool {
        self.pause(time).stopping
    }

    /// Waits until the exporters are to stop or the time is over. Committed entries do not end this
    /// wait.
    pub(crate) fn pause(&self, time: Duration) -> Told {
        self.wait(Some(time), None, |told| told.stopping)
    }

    /// Waits until `wanted` holds or the timeout expires. After a commit, it is checked only if
    /// [`Told::bytes`] has reached `wake_at`.
    pub(crate) fn wait(
        &self,
        timeout: Option<Duration>,
        wake_at: Option<u64>,
        wanted: impl Fn(&Told) -> bool,
    ) -> Told {
        let mut state = self.lock();
        let until = timeout.map(|timeout| Instant::now() + timeout);
        loop {
            let left = until.map(|until| until.saturating_duration_since(Instant::now()));
            if wanted(&state.told) || left.is_some_and(|left| left.is_zero()) {
                state.wake_at.take_if(|_| wake_at.is_some());
                return state.told;
            }
            state.wake_at = wake_at.or(state.wake_at);
            state = match left {
                None => self
                    .changed
                    .wait(state)
                    .unwrap_or_else(PoisonError::into_inner),
                Some(left) => {
                    let waited = self.changed.wait_timeout(state, left);
                    waited.unwrap_or_else(PoisonError::into_inner).0
                }
            };
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Which of 100 commits of 10 bytes wake the exporter.
    fn waking(wake_at: Option<u64>) -> Vec<u64> {
        let feed = Feed::new(Index(0));
        let mut state = feed.lock();
        state.wake_at = wake_at;
        (0..100)
            .filter(|index| state.commit(Index(*index), 10))
            .collect()
    }

    #[test]
    fn at_most_one_commit_wakes_a_waiting_exporter() {
        assert_eq!(waking(Some(0)), [0]);
        assert_eq!(waking(Some(500)), [49]);
        assert!(waking(None).is_empty());
    }

    #[test]
    fn enough_bytes_or_a_look_end_a_wait() {
        let ends: [fn(&Feed); 2] = [|feed| feed.committed(Index(0), 500), Feed::look];
        for end in ends {
            let feed = Feed::new(Index(0));
            std::thread::scope(|scope| {
                scope.spawn(|| {
                    feed.wait(None, Some(500), |told| told.bytes >= 500 || told.looks > 0)
                });
                while feed.lock().wake_at.is_none() {
                    std::thread::yield_now();
                }
                end(&feed);
            });
            assert_eq!(feed.lock().wake_at, None);
        }
    }
}
