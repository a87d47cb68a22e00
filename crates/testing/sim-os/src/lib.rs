//! Runs ordinary threads one at a time, in virtual time and in an order that a seed determines:
//! `docs/internals/decisions/whole-nodes.md`.
//!
//! **Invariants**
//! - A simulated thread runs until it blocks. The clock jumps when all threads are blocked.
//! - Simulated threads share no lock or channel with other threads, which are not affected.
//!
//! **Absent on purpose**: sockets, preemption and power failures. Files are real.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

#[allow(unsafe_code, reason = "it replaces functions of the C library")]
mod interpose;
mod scheduler;
#[cfg(test)]
mod tests;

use std::time::Duration;

use scheduler::{Event, Scheduler, current};

/// A group of threads that have one wall clock and are killed together.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Process(usize);

/// Simulates this thread from now on, and all that descend from it. Each first runs `on_start`.
pub fn enter(seed: u64, on_start: impl Fn() + Send + Sync + 'static) {
    interpose::pin_to_cpu();
    on_start();
    Scheduler::enter(seed, Box::new(on_start));
}

fn own() -> &'static scheduler::Thread {
    current().expect("the thread is simulated")
}

impl Process {
    /// That of this thread.
    pub fn current() -> Process {
        own().process()
    }

    /// Starts a process with one thread.
    pub fn spawn(main: impl FnOnce() + Send + 'static) -> Process {
        let (parent, child) = (Process::current(), own().scheduler().add_process());
        own().move_to(child);
        let thread = std::thread::Builder::new().stack_size(16 << 20);
        thread.spawn(main).expect("a thread can be started");
        own().move_to(parent);
        child
    }

    /// Stops its threads without running destructors, and releases its file locks. The calling
    /// thread continues until it blocks or calls [`reschedule`].
    pub fn kill(self) {
        let locks = own().scheduler().kill(self);
        locks.into_iter().for_each(interpose::unlock);
    }

    /// Sets how long each sync of a file takes, and ends those that have begun.
    pub fn set_sync_time(self, time: Duration) {
        own().scheduler().set_sync_time(self, time);
    }

    /// Sets the error of its wall clock.
    pub fn set_skew(self, ms: i64) {
        own().scheduler().set_skew(self, ms * 1_000_000);
    }
}

/// Lets other threads run. In a killed process, it never returns.
pub fn reschedule() {
    own().wait(Event::None, Some(Duration::ZERO));
}

/// Suspends all other processes, or resumes them.
pub fn suspend_others(are_suspended: bool) {
    let only = are_suspended.then(Process::current);
    own().scheduler().only = only;
}

/// Advances all wall clocks, as if the machines had been hibernating.
pub fn hibernate(duration: Duration) {
    own().scheduler().wall_origin += duration;
}

/// The time since the epoch, without any skew.
pub fn true_time() -> Duration {
    let scheduler = own().scheduler();
    scheduler.wall_origin + scheduler.now
}

/// The number of context switches so far. Runs that diverge hardly ever agree on it.
pub fn context_switches() -> u64 {
    own().scheduler().switches
}
