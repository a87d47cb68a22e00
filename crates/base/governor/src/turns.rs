//! Gives background threads their turns: while their share is limited, one slice begins after the
//! other, as [`Line`] says. Work that others wait for has a line of its own, so that neither it nor
//! other work has to wait for what the other has used.
//!
//! A slice is paid for when it has ended, with the processor time that it took. So a step that
//! cannot be interrupted costs a longer pause, and not more of the processors.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread::{self, Thread};
use std::time::{Duration, Instant};

use antidote::{Mutex, MutexGuard};

use crate::awaited::Need;
use crate::limits::{SHARE_AWAITED_MIN, SLEEP_MAX};
use crate::line::Line;

/// What a thread does in the background.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// Reading, hashing and compressing for backups, and checking what is stored.
    Backup,
    /// Sending a partition's log or content to a replica that is behind.
    CatchUp,
    /// Writing state from memory to the store.
    WriteBack,
    /// Compaction of the store.
    Compaction,
    /// Writing the rows of the index to files, their merges, and retention.
    Index,
}

impl Kind {
    /// All kinds, with their names in metrics.
    pub const ALL: [(Kind, &str); 5] = [
        (Kind::Backup, "backup"),
        (Kind::CatchUp, "catchUp"),
        (Kind::WriteBack, "writeBack"),
        (Kind::Compaction, "compaction"),
        (Kind::Index, "index"),
    ];
}

/// What the governor does at the moment, for metrics.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Status {
    /// The processors that background work may use; all of them while there are no commands.
    pub share: f64,
    /// The mean time for which a thread of the node waits for a processor, beside background work.
    pub wait_beside: Duration,
    /// The same while background work rests.
    pub wait_alone: Duration,
}

pub(crate) struct Turns {
    /// Whether anything is limited; read without the lock before every pause.
    is_limited: AtomicBool,
    used_ns: [AtomicU64; Kind::ALL.len()],
    state: Mutex<State>,
}

/// A thread that waits for its turn.
struct Waiter(Thread);

impl PartialEq for Waiter {
    fn eq(&self, other: &Waiter) -> bool {
        self.0.id() == other.0.id()
    }
}

struct State {
    usual: Line<Waiter>,
    awaited: Line<Waiter>,
    /// The system's numbers of background threads, whose own waits do not count.
    threads: Vec<String>,
    status: Status,
}

impl State {
    /// The line of work that is needed so much, unless it takes no turns.
    fn line(&mut self, need: Need) -> Option<&mut Line<Waiter>> {
        match need {
            Need::None => Some(&mut self.usual),
            Need::Awaited => Some(&mut self.awaited),
            Need::Urgent => None,
        }
    }
}

/// Those of the process.
pub(crate) static TURNS: Turns = Turns::new();

impl Turns {
    pub(crate) const fn new() -> Turns {
        Turns {
            is_limited: AtomicBool::new(false),
            used_ns: [const { AtomicU64::new(0) }; Kind::ALL.len()],
            state: Mutex::new(State {
                usual: Line::new(),
                awaited: Line::new(),
                threads: Vec::new(),
                status: Status {
                    share: 0.0,
                    wait_beside: Duration::ZERO,
                    wait_alone: Duration::ZERO,
                },
            }),
        }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock()
    }

    /// Whether there are commands, which limit background work.
    pub(crate) fn is_limited(&self) -> bool {
        self.is_limited.load(Ordering::Relaxed)
    }

    /// The system's numbers of the background threads.
    pub(crate) fn threads(&self) -> Vec<String> {
        self.lock().threads.clone()
    }

    /// A thread begins to work in the background.
    pub(crate) fn enter(&self, thread: Option<&String>) {
        self.lock().threads.extend(thread.cloned());
    }

    /// A thread has done its work.
    pub(crate) fn leave(&self, thread: Option<&String>) {
        self.lock().threads.retain(|one| Some(one) != thread);
    }

    /// Sets what metrics show.
    pub(crate) fn show(&self, status: Status) {
        self.lock().status = status;
    }

    /// Sets the share of background work, in CPUs; `None` for no limit.
    pub(crate) fn limit(&self, share: Option<f64>) {
        let mut state = self.lock();
        self.is_limited.store(share.is_some(), Ordering::Relaxed);
        state.usual.limit(share);
        state
            .awaited
            .limit(share.map(|share| share.max(SHARE_AWAITED_MIN)));
        if share.is_none() {
            let waiting = state.usual.waiting().chain(state.awaited.waiting());
            waiting.for_each(|waiter| waiter.0.unpark());
        }
    }

    /// Counts the processor time of a slice that was begun with this need, and lets the others of
    /// the node have theirs.
    pub(crate) fn pay(&self, kind: Kind, need: Need, used: Duration) {
        self.used_ns[kind as usize].fetch_add(used.as_nanos() as u64, Ordering::Relaxed);
        if self.is_limited()
            && let Some(line) = self.lock().line(need)
        {
            line.pay(used);
        }
    }

    /// Waits for the turn of this thread, unless its work is urgent. Returns the need with which
    /// the slice begins.
    pub(crate) fn wait(&self, need: &dyn Fn() -> Need) -> Need {
        loop {
            let joined = need();
            if !self.is_limited() || self.wait_with(joined, need) {
                return joined;
            }
        }
    }

    /// Waits in one line. Returns `false` if the need has changed before the turn.
    fn wait_with(&self, joined: Need, need: &dyn Fn() -> Need) -> bool {
        let own = Waiter(thread::current());
        if let Some(line) = self.lock().line(joined) {
            line.join(Waiter(thread::current()));
        }
        loop {
            let (now, stays) = (Instant::now(), need() == joined);
            let mut state = self.lock();
            let Some(line) = state.line(joined) else {
                return true;
            };
            let next = match line.pause(&own, now) {
                _ if !stays => line.leave(&own),
                None => line.begin(&own, now),
                Some(pause) => {
                    drop(state);
                    thread::park_timeout(pause.min(SLEEP_MAX));
                    continue;
                }
            };
            if let Some(next) = next {
                next.0.unpark();
            }
            return stays;
        }
    }
}

/// Whether this process has commands, to which background work gives way.
pub fn has_commands() -> bool {
    TURNS.is_limited()
}

/// What the governor of this process does at the moment.
pub fn status() -> Status {
    TURNS.lock().status
}

/// The processor time that a kind of work has used since the process started.
pub fn used(kind: Kind) -> Duration {
    Duration::from_nanos(TURNS.used_ns[kind as usize].load(Ordering::Relaxed))
}

#[cfg(test)]
mod tests;
