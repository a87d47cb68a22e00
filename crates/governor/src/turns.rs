//! Gives background threads their turns: while their share is limited, one slice begins after the
//! other, as [`Line`] says. Work that others wait for has a line of its own, so that neither it nor
//! other work has to wait for what the other has used.
//!
//! A slice is paid for when it has ended, with the processor time that it took. So a step that
//! cannot be interrupted costs a longer pause, and not more of the processors.

use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::thread::{self, Thread};
use std::time::{Duration, Instant};

use crate::awaited::Need;
use crate::class::Class;
use crate::controller::Allowed;
use crate::limits::{SHARE_BEHIND, SHARE_MIN, SLEEP_MAX};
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
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Status {
    /// The processors that background work may use outside the idle class; all of them while there
    /// are no commands.
    pub share: f64,
    /// The mean time for which a thread of the node waits for a processor, beside background work.
    pub wait_beside: Duration,
    /// The same while background work rests.
    pub wait_alone: Duration,
    /// For how long partitions collect commands while background work runs.
    pub commit_delay: Duration,
}

pub(crate) struct Turns {
    /// Whether anything is limited; read without the lock before every pause.
    is_limited: AtomicBool,
    /// Whether background work has had too little for too long.
    is_behind: AtomicBool,
    /// Number of threads that work in the background.
    active: AtomicUsize,
    used_ns: [AtomicU64; Kind::ALL.len()],
    /// Processor time that the controller has not been told of, for each class.
    untold_ns: [AtomicU64; 2],
    state: Mutex<State>,
    /// Notified when there is background work after a time without, and at the end.
    begun: Condvar,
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
    fn lines(&mut self) -> [&mut Line<Waiter>; 2] {
        [&mut self.usual, &mut self.awaited]
    }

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
            is_behind: AtomicBool::new(false),
            active: AtomicUsize::new(0),
            used_ns: [const { AtomicU64::new(0) }; Kind::ALL.len()],
            untold_ns: [const { AtomicU64::new(0) }; 2],
            state: Mutex::new(State {
                usual: Line::new(SHARE_MIN),
                awaited: Line::new(SHARE_BEHIND),
                threads: Vec::new(),
                status: Status {
                    share: 0.0,
                    wait_beside: Duration::ZERO,
                    wait_alone: Duration::ZERO,
                    commit_delay: Duration::ZERO,
                },
            }),
            begun: Condvar::new(),
        }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        // Every change leaves the state valid.
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether there are commands, which limit background work.
    pub(crate) fn is_limited(&self) -> bool {
        self.is_limited.load(Ordering::Relaxed)
    }

    /// Whether threads should enter the idle class.
    pub(crate) fn may_stand_back(&self) -> bool {
        self.is_limited() && !self.is_behind.load(Ordering::Relaxed)
    }

    /// Sets whether background work has had too little for too long.
    pub(crate) fn set_behind(&self, is_behind: bool) {
        self.is_behind.store(is_behind, Ordering::Relaxed);
    }

    /// Whether any thread works in the background.
    pub(crate) fn is_active(&self) -> bool {
        self.active.load(Ordering::Relaxed) > 0
    }

    /// The system's numbers of the background threads.
    pub(crate) fn threads(&self) -> Vec<String> {
        self.lock().threads.clone()
    }

    /// A thread begins to work in the background.
    pub(crate) fn enter(&self, thread: Option<&String>) {
        self.lock().threads.extend(thread.cloned());
        if self.active.fetch_add(1, Ordering::Relaxed) == 0 {
            self.begun.notify_all();
        }
    }

    /// A thread has done its work.
    pub(crate) fn leave(&self, thread: Option<&String>) {
        self.active.fetch_sub(1, Ordering::Relaxed);
        self.lock().threads.retain(|one| Some(one) != thread);
    }

    /// Sets what metrics show.
    pub(crate) fn show(&self, status: Status) {
        let mut state = self.lock();
        state.status = status;
        state
            .lines()
            .into_iter()
            .for_each(|line| line.set_usual(status.share));
    }

    /// Waits for some time, or until background work begins or the governor is stopped.
    pub(crate) fn pause(&self, time: Duration, is_stopped: &AtomicBool) {
        let state = self.lock();
        if is_stopped.load(Ordering::Relaxed) {
            return;
        }
        let waited = self.begun.wait_timeout(state, time);
        drop(waited.unwrap_or_else(PoisonError::into_inner));
    }

    /// Ends a [`Turns::pause`], after the governor was stopped.
    pub(crate) fn wake(&self) {
        // Who looks whether it is stopped waits before the lock is free again.
        drop(self.lock());
        self.begun.notify_all();
    }

    /// Sets what is allowed from now on.
    pub(crate) fn allow(&self, allowed: Allowed) {
        let mut state = self.lock();
        let is_limited = allowed != Allowed::Everything;
        self.is_limited.store(is_limited, Ordering::Relaxed);
        let woken = if is_limited { 1 } else { usize::MAX };
        for line in state.lines() {
            if line.allow(allowed) {
                let waiting = line.waiting().take(woken);
                waiting.for_each(|waiter| waiter.0.unpark());
            }
        }
    }

    /// The processor time of all background work in a class since the last call.
    pub(crate) fn take_used(&self, class: Class) -> Duration {
        Duration::from_nanos(self.untold_ns[class as usize].swap(0, Ordering::Relaxed))
    }

    /// Counts the processor time of a slice that was begun with this need, and lets the others of
    /// the node have theirs.
    pub(crate) fn pay(&self, kind: Kind, need: Need, used: Duration) {
        let (class, used_ns) = (Class::own(), used.as_nanos() as u64);
        self.used_ns[kind as usize].fetch_add(used_ns, Ordering::Relaxed);
        self.untold_ns[class as usize].fetch_add(used_ns, Ordering::Relaxed);
        if self.is_limited()
            && let Some(line) = self.lock().line(need)
        {
            line.pay(used, class);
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
                None => line.begin(&own, now, Class::own()),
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
