//! The threads of a node that write frozen layers to the stores of all its partitions, and compact
//! these stores.
//!
//! One thread writes: the partitions take turns, and the layers of each partition are written in
//! the order in which they were submitted. Another thread compacts, so that no partition waits for
//! the compaction of another. Both pause as the governor demands.
//!
//! If the disk refuses a layer (because it is full, for example), the write is retried until it
//! succeeds, while other partitions continue. Damage is final: all waiting layers of the partition
//! fail.

use std::collections::VecDeque;
use std::io;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use skep_governor::{Awaited, Kind, work_for};
use skep_state::{FlushTicket, StateError, Store};
use skep_system::backoff::Backoff;
use thiserror::Error;

/// First pause before a failed write is retried; it doubles up to the maximum.
const PAUSE_MIN: Duration = Duration::from_millis(100);
const PAUSE_MAX: Duration = Duration::from_secs(5);

/// Nice value of the compacting thread, whose work can wait: while all cores are busy it gets a
/// tenth of one, and writes merge runs themselves when there are too many.
const COMPACTION_NICENESS: i32 = 10;

/// A store that needs compaction after writes.
pub trait Compact: Store {
    /// Runs one step of compaction. Returns whether there may be more to do. Any error other than
    /// [`StateError::Io`] is final for the store.
    fn compact(&self) -> Result<bool, StateError>;
}

/// Receives the result of a write, on the writing thread; must not block.
pub type Done = Box<dyn FnOnce(Result<(), StateError>) + Send>;

/// The write-back is closed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
#[error("the node is shutting down, state is not written back any more; the log has it")]
pub struct Closed;

/// The write-back of a node. Dropping it writes all submitted layers and stops the threads.
pub struct WriteBack {
    shared: Arc<Shared>,
    threads: Vec<JoinHandle<()>>,
}

struct Shared {
    state: Mutex<State>,
    /// Notified when there is something to write, or to stop.
    write: Condvar,
    /// Notified when there is something to compact, or to stop.
    compact: Condvar,
}

#[derive(Default)]
struct State {
    closed: bool,
    /// Partitions with layers to write, the next one first.
    lanes: VecDeque<Lane>,
    /// Stores to compact, each at most once.
    due: VecDeque<Arc<dyn Compact>>,
    /// The error of the last write, until one succeeds.
    trouble: Option<StateError>,
}

struct Job {
    submitted: Instant,
    ticket: FlushTicket,
    done: Done,
}

/// Waiting layers of one store, oldest first.
struct Lane {
    store: Arc<dyn Compact>,
    jobs: VecDeque<Job>,
    /// Whether the writing thread has the oldest job.
    writing: bool,
    backoff: Backoff,
    not_before: Option<Instant>,
}

impl Lane {
    fn is_ready(&self, now: Instant, closed: bool) -> bool {
        !self.writing && (closed || self.not_before.is_none_or(|time| time <= now))
    }
}

impl WriteBack {
    /// Starts the threads.
    pub fn spawn() -> io::Result<WriteBack> {
        let shared = Arc::new(Shared {
            state: Mutex::default(),
            write: Condvar::new(),
            compact: Condvar::new(),
        });
        let mut write_back = WriteBack {
            shared,
            threads: Vec::new(),
        };
        write_back.start("store-write", Shared::write_all)?;
        write_back.start("store-compact", Shared::compact_all)?;
        Ok(write_back)
    }

    fn start(&mut self, name: &str, run: fn(&Shared)) -> io::Result<()> {
        let shared = Arc::clone(&self.shared);
        let thread = std::thread::Builder::new()
            .name(name.to_owned())
            .spawn(move || run(&shared))?;
        self.threads.push(thread);
        Ok(())
    }

    /// Queues a layer. The overlays limit the length of the queue, since each freezes only a few
    /// layers before the oldest is written.
    pub fn submit(
        &self,
        store: &Arc<dyn Compact>,
        ticket: FlushTicket,
        done: Done,
    ) -> Result<(), Closed> {
        let mut state = self.shared.lock();
        if state.closed {
            return Err(Closed);
        }
        let job = Job {
            submitted: Instant::now(),
            ticket,
            done,
        };
        match state
            .lanes
            .iter_mut()
            .find(|lane| Arc::ptr_eq(&lane.store, store))
        {
            Some(lane) => lane.jobs.push_back(job),
            None => state.lanes.push_back(Lane {
                store: Arc::clone(store),
                jobs: VecDeque::from([job]),
                writing: false,
                backoff: Backoff::new(PAUSE_MIN, PAUSE_MAX),
                not_before: None,
            }),
        }
        self.shared.write.notify_one();
        Ok(())
    }

    /// Schedules a compaction without a write.
    pub(crate) fn compact(&self, store: &Arc<dyn Compact>) {
        self.shared.lock().add_due(store);
        self.shared.compact.notify_one();
    }

    /// The error of the last write, if it failed: for the node's health.
    pub fn trouble(&self) -> Option<StateError> {
        self.shared.lock().trouble.clone()
    }

    /// Writes all submitted layers, trying each at most once, and stops. If the disk refuses one
    /// now, its callback gets the error.
    pub fn close(self) {
        drop(self);
    }
}

impl Drop for WriteBack {
    fn drop(&mut self) {
        self.shared.lock().closed = true;
        self.shared.write.notify_all();
        self.shared.compact.notify_all();
        for thread in self.threads.drain(..) {
            if thread.join().is_err() {
                tracing::error!("a thread of the write-back has panicked");
            }
        }
    }
}

impl Shared {
    fn lock(&self) -> MutexGuard<'_, State> {
        // No user code runs under the lock, and the state is valid at every moment.
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn write_all(&self) {
        while let Some((store, job)) = self.next_job() {
            let outcome = {
                // The partition's next commands wait when it has too much in memory.
                let awaited = Arc::new(Awaited::default());
                let _waiting = awaited.begun(job.submitted);
                let _work = work_for(Kind::WriteBack, &awaited);
                job.ticket.write_to(&*store as &dyn Store)
            };
            self.written(&store, job, outcome);
        }
    }

    /// Waits for a job. Returns `None` when everything is written and the write-back is closed.
    fn next_job(&self) -> Option<(Arc<dyn Compact>, Job)> {
        let mut state = self.lock();
        loop {
            let now = Instant::now();
            let closed = state.closed;
            if let Some(at) = state
                .lanes
                .iter()
                .position(|lane| lane.is_ready(now, closed))
            {
                let lane = &mut state.lanes[at];
                lane.writing = true;
                let job = lane
                    .jobs
                    .pop_front()
                    .expect("a lane without jobs is removed");
                return Some((Arc::clone(&lane.store), job));
            }
            if closed {
                return None;
            }
            let soonest = state.lanes.iter().filter_map(|lane| lane.not_before).min();
            state = match soonest {
                Some(time) => {
                    let pause = time.saturating_duration_since(now);
                    self.write
                        .wait_timeout(state, pause)
                        .unwrap_or_else(PoisonError::into_inner)
                        .0
                }
                None => self
                    .write
                    .wait(state)
                    .unwrap_or_else(PoisonError::into_inner),
            };
        }
    }

    fn written(&self, store: &Arc<dyn Compact>, job: Job, outcome: Result<(), StateError>) {
        let mut state = self.lock();
        let closed = state.closed;
        let mut lane = state.take_lane(store);
        let mut answered = VecDeque::from([job]);
        match &outcome {
            Ok(()) => {
                state.trouble = None;
                lane.backoff.reset();
                lane.not_before = None;
                state.add_due(store);
                self.compact.notify_one();
            }
            Err(error @ StateError::Io { .. }) if !closed => {
                tracing::warn!(%error, "write-back failed; trying again");
                state.trouble = Some(error.clone());
                lane.jobs.extend(answered.drain(..));
                lane.jobs.rotate_right(1);
                lane.not_before = Some(Instant::now() + lane.backoff.advance());
            }
            // The layers after one that was not written must not be written.
            Err(_) => answered.append(&mut lane.jobs),
        }
        if !lane.jobs.is_empty() {
            state.lanes.push_back(lane);
        }
        drop(state);
        for job in answered {
            (job.done)(outcome.clone());
        }
    }

    fn compact_all(&self) {
        skep_governor::lower_thread_priority(COMPACTION_NICENESS);
        while let Some(store) = self.next_due() {
            match store.compact() {
                Ok(true) => self.lock().add_due(&store),
                Ok(false) => {}
                // The next write schedules the compaction again.
                Err(error) => tracing::warn!(%error, "compaction failed"),
            }
        }
    }

    fn next_due(&self) -> Option<Arc<dyn Compact>> {
        let mut state = self.lock();
        loop {
            if state.closed {
                return None;
            }
            if let Some(store) = state.due.pop_front() {
                return Some(store);
            }
            state = self
                .compact
                .wait(state)
                .unwrap_or_else(PoisonError::into_inner);
        }
    }
}

impl State {
    fn take_lane(&mut self, store: &Arc<dyn Compact>) -> Lane {
        let at = self
            .lanes
            .iter()
            .position(|lane| Arc::ptr_eq(&lane.store, store))
            .expect("the lane of a store being written stays");
        let mut lane = self.lanes.remove(at).expect("it was found there");
        lane.writing = false;
        lane
    }

    fn add_due(&mut self, store: &Arc<dyn Compact>) {
        if !self.due.iter().any(|due| Arc::ptr_eq(due, store)) {
            self.due.push_back(Arc::clone(store));
        }
    }
}

#[cfg(test)]
mod tests;
