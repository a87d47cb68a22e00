//! Open job streams. Streams with identical requests form one *registration*: its jobs are
//! distributed among their clients.
//!
//! **Invariants**
//! - A registration exists exactly as long as it has clients. One task serves it, which is started
//!   after the first [`JobStreams::join`].
//! - A job is activated only if a client has room for it. Jobs that a client did not take before it
//!   left are returned.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use skep_protocol::access::JobScope;
use tokio::sync::mpsc::error::TrySendError;
use tokio::sync::{Notify, mpsc};
use tonic::Status;

use crate::limits::STREAM_JOBS_BUFFERED_MAX;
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

/// The clients of a registration.
#[derive(Debug, Default)]
struct Clients {
    senders: Vec<mpsc::Sender<Item>>,
    /// Index of the client that got the last job; the search for the next one starts after it.
    turn: usize,
    room: Arc<Notify>,
}

/// All open job streams.
#[derive(Debug, Default)]
pub struct JobStreams {
    clients: Mutex<HashMap<Registration, Clients>>,
}

/// A client's end of a registration.
#[derive(Debug)]
pub struct Joined {
    /// The jobs for this client.
    pub jobs: mpsc::Receiver<Item>,
    /// To be notified when the client has taken a job or has left.
    pub room: Arc<Notify>,
    /// Whether this is the registration's first client, so that a task has to be started.
    pub is_first: bool,
}

impl JobStreams {
    fn lock(&self) -> MutexGuard<'_, HashMap<Registration, Clients>> {
        // Every change leaves the map consistent, so a panic of another lock holder does no damage.
        self.clients.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Adds a client.
    pub fn join(&self, registration: &Registration) -> Joined {
        let mut all = self.lock();
        let is_first = !all.contains_key(registration);
        let clients = all.entry(registration.clone()).or_default();
        let (sender, jobs) = mpsc::channel(STREAM_JOBS_BUFFERED_MAX);
        clients.senders.push(sender);
        clients.room.notify_one();
        Joined {
            jobs,
            room: Arc::clone(&clients.room),
            is_first,
        }
    }

    /// Number of jobs that the registration's clients have room for. Removes the registration and
    /// returns `None` if the last client has left.
    pub fn room(&self, registration: &Registration) -> Option<usize> {
        let mut all = self.lock();
        let clients = all.get_mut(registration)?;
        clients.senders.retain(|sender| !sender.is_closed());
        if clients.senders.is_empty() {
            all.remove(registration);
            return None;
        }
        Some(clients.senders.iter().map(mpsc::Sender::capacity).sum())
    }

    /// Gives a job to the next client with room. Returns `false` if there is none.
    pub fn push(&self, registration: &Registration, job: ActivatedJob) -> bool {
        let mut item = Ok(job);
        let mut all = self.lock();
        let Some(clients) = all.get_mut(registration) else {
            return false;
        };
        for _ in 0..clients.senders.len() {
            clients.turn = (clients.turn + 1) % clients.senders.len();
            match clients.senders[clients.turn].try_send(item) {
                Ok(()) => return true,
                Err(TrySendError::Full(back) | TrySendError::Closed(back)) => item = back,
            }
        }
        false
    }

    /// Ends all streams of a registration with a status.
    pub fn end(&self, registration: &Registration, status: &Status) {
        let clients = self.lock().remove(registration);
        for sender in clients.into_iter().flat_map(|clients| clients.senders) {
            // If a client's buffer is full, its stream ends without the status.
            let _ = sender.try_send(Err(status.clone()));
        }
    }
}

#[cfg(test)]
mod tests {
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

    #[test]
    fn jobs_go_round_the_clients_that_have_room() {
        let streams = JobStreams::default();
        let one = streams.join(&registration());
        let mut other = streams.join(&registration());
        assert!(one.is_first && !other.is_first);
        assert_eq!(
            streams.room(&registration()),
            Some(2 * STREAM_JOBS_BUFFERED_MAX)
        );
        for _ in 0..2 {
            assert!(streams.push(&registration(), ActivatedJob::default()));
        }
        assert_eq!(one.jobs.len(), 1);
        assert!(other.jobs.try_recv().is_ok());
        drop(one);
        for _ in 0..STREAM_JOBS_BUFFERED_MAX {
            assert!(streams.push(&registration(), ActivatedJob::default()));
        }
        let taken = streams.push(&registration(), ActivatedJob::default());
        assert!(!taken, "nobody has room");
    }

    #[test]
    fn a_registration_goes_with_its_last_client() {
        let streams = JobStreams::default();
        drop(streams.join(&registration()));
        assert_eq!(streams.room(&registration()), None);
        assert!(streams.join(&registration()).is_first);
    }
}
