//! Open job streams. Streams with identical requests form one *registration*: its jobs are
//! distributed among their clients.
//!
//! **Invariants**
//! - A registration exists exactly as long as it has clients. One task serves it, which is started
//!   after the first [`JobStreams::join`].
//! - A job is activated only if a client has room for it. Jobs that a client did not take before it
//!   left are returned.
//! - The jobs that wait for a client count against the memory budget. Without memory, it gets one at
//!   a time.
//! - A client does not get a job that it still holds.

mod listing;
mod window;

pub use listing::StreamListing;

use std::collections::{HashMap, VecDeque};
use std::hash::BuildHasher;
use std::sync::Arc;
use std::time::Duration;

use antidote::{Mutex, MutexGuard};
use prost::Message as _;
use skep_protocol::access::JobScope;
use skep_protocol::values::{HeldJob, HeldStatus};
use skep_system::memory::{Pool, Reservation};
use tokio::sync::{Notify, mpsc};
use tokio::time::Instant;
use tonic::Status;

use self::window::Window;
use crate::limits::{STREAM_BACKLOGS_MAX, STREAM_JOBS_BUFFERED_MAX};
use crate::proto::ActivatedJob;

/// The request of a job stream.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Registration {
    /// Job type.
    pub job_type: String,
    /// Name of the worker.
    pub worker: String,
    /// How long a job stays activated, in milliseconds.
    pub timeout: i64,
    /// Names of the variables to fetch; empty for all.
    pub fetch_variables: Vec<String>,
    /// Whether each job gets a token, without which its worker can't complete it.
    pub with_lease: bool,
    /// The jobs that its clients may get.
    pub scope: JobScope,
    /// The caller's id if jobs can be skipped, so that they are reported for the right one.
    pub restricted: Option<String>,
}

/// An item of a client's stream.
pub type Item = Result<ActivatedJob, Status>;

/// An item that waits for its client, with its memory.
pub type Buffered = (Item, Option<Reservation>);

impl Registration {
    /// How long a job stays activated.
    pub const fn job_timeout(&self) -> Duration {
        Duration::from_millis(self.timeout.unsigned_abs())
    }
}

#[derive(Debug)]
struct Client {
    sender: mpsc::Sender<Buffered>,
    window: Window,
    /// Whether there was no memory for its last job.
    lacks_memory: bool,
}

impl Client {
    fn room(&self) -> usize {
        let places = match self.lacks_memory {
            true => usize::from(self.is_drained()),
            false => self.sender.capacity(),
        };
        places.min(self.window.room())
    }

    fn is_drained(&self) -> bool {
        self.sender.capacity() == self.sender.max_capacity()
    }
}

/// The clients of a registration.
#[derive(Debug, Default)]
pub struct Clients {
    all: Vec<Client>,
    /// Index of the client that got the last job; the search for the next one starts after it.
    turn: usize,
    room: Arc<Notify>,
    /// Whether a job may have timed out, so that the usual case needs no search.
    has_timeouts: bool,
}

/// The result of [`Clients::push`].
#[derive(Debug, Default, PartialEq, Eq)]
pub enum Pushed {
    Sent,
    /// Only clients that hold the job already could take it.
    Duplicate,
    #[default]
    NoRoom,
}

impl Clients {
    /// Gives a job that was activated for `timeout` to the next client with room. It occupies that
    /// client's window.
    pub fn push(&mut self, job: ActivatedJob, timeout: i64, pool: &Arc<Pool>) -> Pushed {
        let earlier = self
            .all
            .iter()
            .filter_map(|client| client.window.get(job.key));
        for asked in earlier.collect::<Vec<_>>() {
            let status = asked
                .outcome(job.deadline.saturating_sub(timeout), job.retries)
                .into();
            self.update(&[asked], &[HeldJob { status, ..asked }]);
        }
        let mut refusal = Pushed::NoRoom;
        for _ in 0..self.all.len() {
            self.turn = (self.turn + 1) % self.all.len();
            let is_drained = self.all[self.turn].is_drained();
            let Client {
                sender,
                window,
                lacks_memory,
            } = &mut self.all[self.turn];
            if window.get(job.key).is_some() {
                refusal = Pushed::Duplicate;
            } else if window.room() > 0
                && let Ok(place) = sender.try_reserve()
            {
                let memory = pool.for_buffer(job.encoded_len()).ok();
                *lacks_memory = memory.is_none();
                if *lacks_memory && !is_drained {
                    continue;
                }
                let held = HeldJob {
                    key: job.key,
                    deadline: job.deadline,
                    retries: job.retries,
                    ..HeldJob::default()
                };
                window.add(held, Instant::now());
                place.send((Ok(job), memory));
                return Pushed::Sent;
            }
        }
        refusal
    }

    /// The unfinished jobs of all clients.
    pub fn held(&self) -> impl Iterator<Item = HeldJob> {
        self.all.iter().flat_map(|client| client.window.jobs())
    }

    /// Their number.
    pub fn held_count(&self) -> usize {
        self.all
            .iter()
            .map(|client| client.window.jobs().len())
            .sum()
    }

    /// Whether a client soon needs the places of its finished jobs.
    pub fn needs_room(&self) -> bool {
        self.all.iter().any(|client| client.window.is_half_full())
    }

    /// The jobs that have timed out, and that every client with room still holds.
    pub fn unwanted(&mut self) -> Vec<HeldJob> {
        if !self.has_timeouts {
            return Vec::new();
        }
        let timed_out = self
            .held()
            .filter(|job| job.status() == HeldStatus::TimedOut);
        let mut jobs: Vec<HeldJob> = timed_out.collect();
        self.has_timeouts = !jobs.is_empty();
        for client in self.all.iter().filter(|client| client.room() > 0) {
            jobs.retain(|job| client.window.get(job.key).is_some());
        }
        jobs
    }

    /// Applies a partition's answer about held jobs; it is empty if the partition is unavailable.
    pub fn update(&mut self, asked: &[HeldJob], found: &[HeldJob]) {
        let now = Instant::now();
        self.has_timeouts |= found.iter().any(|job| job.status() == HeldStatus::TimedOut);
        for client in &mut self.all {
            for (place, job) in asked.iter().enumerate() {
                client.window.update(job, found.get(place), now);
            }
        }
    }
}

/// All open job streams.
#[derive(Debug, Default)]
pub struct JobStreams(Mutex<Registrations>);

#[derive(Debug, Default)]
struct Registrations {
    open: HashMap<Registration, Clients>,
    /// Hashes of the registrations that ended with announced jobs left, oldest first.
    backlogs: VecDeque<u64>,
}

/// A client's end of a registration.
#[derive(Debug)]
pub struct Joined {
    /// The jobs for this client.
    pub jobs: mpsc::Receiver<Buffered>,
    /// To be notified when the client has taken a job or has left.
    pub room: Arc<Notify>,
    /// Whether this is the registration's first client, so that a task has to be started.
    pub is_first: bool,
    /// Whether an earlier stream has left jobs, which are not announced again.
    pub has_backlog: bool,
}

impl JobStreams {
    fn lock(&self) -> MutexGuard<'_, Registrations> {
        self.0.lock()
    }

    /// Adds a client.
    pub fn join(&self, registration: &Registration, initial_window: usize) -> Joined {
        let Registrations { open, backlogs } = &mut *self.lock();
        let hash = open.hasher().hash_one(registration);
        let has_backlog = backlogs.contains(&hash);
        backlogs.retain(|other| *other != hash);
        let is_first = !open.contains_key(registration);
        let clients = open.entry(registration.clone()).or_default();
        let (sender, jobs) = mpsc::channel(STREAM_JOBS_BUFFERED_MAX);
        let window = Window::new(registration.job_timeout(), initial_window);
        clients.all.push(Client {
            sender,
            window,
            lacks_memory: false,
        });
        clients.room.notify_one();
        Joined {
            jobs,
            room: Arc::clone(&clients.room),
            is_first,
            has_backlog,
        }
    }

    /// Number of jobs that the registration's clients have room for. Removes the registration and
    /// returns `None` if the last client has left.
    pub fn room(&self, registration: &Registration, has_backlog: bool) -> Option<usize> {
        let Registrations { open, backlogs } = &mut *self.lock();
        let clients = open.get_mut(registration)?;
        clients.all.retain(|client| !client.sender.is_closed());
        if !clients.all.is_empty() {
            return Some(clients.all.iter().map(Client::room).sum());
        }
        open.remove(registration);
        if has_backlog {
            if backlogs.len() == STREAM_BACKLOGS_MAX {
                backlogs.pop_front();
            }
            backlogs.push_back(open.hasher().hash_one(registration));
        }
        None
    }

    /// Calls a function with the clients of a registration, if it exists.
    pub fn with<T: Default>(
        &self,
        registration: &Registration,
        action: impl FnOnce(&mut Clients) -> T,
    ) -> T {
        self.lock()
            .open
            .get_mut(registration)
            .map(action)
            .unwrap_or_default()
    }

    /// Ends all streams of a registration with a status.
    pub fn end(&self, registration: &Registration, status: &Status) {
        let clients = self.lock().open.remove(registration);
        for client in clients.into_iter().flat_map(|clients| clients.all) {
            // If a client's buffer is full, its stream ends without the status.
            let _ = client.sender.try_send((Err(status.clone()), None));
        }
    }
}

#[cfg(test)]
mod tests {
    use skep_system::memory::Budget;

    use super::*;

    fn registration() -> Registration {
        Registration {
            job_type: "pay".to_owned(),
            worker: String::new(),
            timeout: 1,
            fetch_variables: Vec::new(),
            with_lease: false,
            scope: JobScope::default(),
            restricted: None,
        }
    }

    fn push(streams: &JobStreams, deadline: i64) -> Pushed {
        let job = ActivatedJob {
            deadline,
            ..ActivatedJob::default()
        };
        let pool = Budget::default().client_pool();
        streams.with(&registration(), |clients| clients.push(job, 1, &pool))
    }

    #[test]
    fn stalled_client_is_limited_by_the_budget_and_starves_no_other() {
        let (streams, pool) = (JobStreams::default(), Budget(256 << 20).client_pool());
        let mut keys = 0..;
        let mut push = || {
            let job = ActivatedJob {
                key: keys.next().unwrap(),
                variables: "x".repeat(500_000),
                ..ActivatedJob::default()
            };
            streams.with(&registration(), |clients| clients.push(job, 1, &pool))
        };
        let stalled = streams.join(&registration(), 100);
        while push() == Pushed::Sent {}
        assert_eq!(stalled.jobs.len(), 11);
        assert_eq!(streams.room(&registration(), false), Some(0));
        pool.reservation(false).grow(1 << 20).unwrap();

        let mut reading = streams.join(&registration(), 100);
        for _ in 0..3 {
            assert_eq!([push(), push()], [Pushed::Sent, Pushed::NoRoom]);
            reading.jobs.try_recv().unwrap().0.unwrap();
            assert_eq!(streams.room(&registration(), false), Some(1));
        }
        drop(stalled);
        assert_eq!([push(), push()], [Pushed::Sent, Pushed::Sent]);
    }

    #[test]
    fn timed_out_job_goes_only_to_other_clients() {
        let streams = JobStreams::default();
        let unwanted = || streams.with(&registration(), Clients::unwanted).len();
        let one = streams.join(&registration(), 0);
        assert_eq!(push(&streams, 1), Pushed::Sent);
        assert_eq!((push(&streams, 2), unwanted()), (Pushed::Duplicate, 1));
        let other = streams.join(&registration(), 0);
        assert_eq!((unwanted(), push(&streams, 3)), (0, Pushed::Sent));
        assert_eq!((one.jobs.len(), other.jobs.len()), (1, 1));
    }

    #[test]
    fn jobs_go_round_the_clients_that_have_room() {
        let streams = JobStreams::default();
        let one = streams.join(&registration(), 100);
        let mut other = streams.join(&registration(), 100);
        assert!(one.is_first && !other.is_first);
        assert_eq!(
            streams.room(&registration(), false),
            Some(2 * STREAM_JOBS_BUFFERED_MAX)
        );
        for _ in 0..2 {
            assert_eq!(push(&streams, 0), Pushed::Sent);
        }
        assert_eq!(one.jobs.len(), 1);
        assert!(other.jobs.try_recv().is_ok());
        drop(one);
        for _ in 0..STREAM_JOBS_BUFFERED_MAX {
            assert_eq!(push(&streams, 0), Pushed::Sent);
        }
        let taken = push(&streams, 0) == Pushed::Sent;
        assert!(!taken, "nobody has room");
    }

    #[test]
    fn a_registration_goes_with_its_last_client() {
        let streams = JobStreams::default();
        drop(streams.join(&registration(), 100));
        assert_eq!(streams.room(&registration(), false), None);
        assert!(streams.join(&registration(), 100).is_first);
    }
}
