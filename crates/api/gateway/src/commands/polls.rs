//! Activates jobs for polling clients: asks the partitions, delivers the jobs, and returns those
//! that the client did not take.

mod at_brokers;
mod deliveries;
mod kept;

use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use antidote::Mutex;
use futures::{FutureExt, StreamExt, stream};
use skep_dispatch::{BrokerError, Undelivered};
use skep_protocol::values::{ActivatedJob, JobBatch};
use skep_protocol::{Command, JobIntent, Key, PartitionId};
use tokio::sync::mpsc;
use tokio::time::Instant;
use tracing::{debug, warn};

pub use self::deliveries::Deliveries;
use self::deliveries::{Message, send};
pub use self::kept::Kept;
use super::activation::Activated;
use super::{Gateway, NotActivated, activate_on, check_name, jobs};
use crate::access::Caller;
use crate::coverage::LineKey;
use crate::failure::Failure;
use crate::job_scopes::{TenantFilter, Worker};
use crate::limits::{
    CLIENT_TIMEOUT_MAX, DUPLICATE_RETURN_TIMEOUT_MS, HAND_BACK_PARALLEL_MAX, OVERSIZE_JOB_PAUSE,
    POLL_MARGIN, WITHHELD_ROUNDS_MAX,
};
use crate::outcome::Outcome;
use crate::pollers::PollerId;
use crate::routing;

/// A job in the form in which a client gets it.
pub trait ClientJob: Send + 'static {
    /// Whether a client gets all of its jobs in one message.
    const IN_ONE_MESSAGE: bool = false;
    /// Converts an activated job.
    fn new(activated: ActivatedJob) -> Self;
    /// The bytes that it adds to a message.
    fn bytes_in_message(&self) -> usize;
    /// What is needed to return it.
    fn undelivered(&self) -> Undelivered;
}

/// Starts to activate jobs. Waits for some for `request_timeout` milliseconds, of which 0 means the
/// gateway's default and less not at all, and at most for as long as the client itself.
pub fn activate<J: ClientJob>(
    gateway: &Arc<Gateway>,
    caller: &Caller,
    filter: TenantFilter,
    mut wanted: JobBatch,
    request_timeout: i64,
    client_timeout: Option<Duration>,
) -> Result<Deliveries<J>, Failure> {
    gateway.brokers.topology().require_primary()?;
    check_name("job type", &wanted.job_type)?;
    let worker = gateway.scopes.admit(caller, &filter)?;
    wanted.uses_assigned_tenants = filter.is_assigned;
    let outdated = caller.principal().map(|_| {
        let (gateway, worker) = (Arc::clone(gateway), worker.clone());
        async move { gateway.scopes.changed(worker, &filter).await.err() }.boxed()
    });
    let id = PollerId {
        job_type: &wanted.job_type,
        worker: &wanted.worker,
        caller_id: worker.caller_id(),
        is_stream: false,
    };
    // The engine rejects other requests, so their sender never gets a job.
    let is_valid =
        wanted.timeout > 0 && wanted.max_jobs_to_activate > 0 && !wanted.job_type.trim().is_empty();
    let request = is_valid.then(|| gateway.config.calls.pollers.open(id, &worker.scope));
    let (out, messages) = mpsc::channel(1);
    let poll = Poll {
        gateway: Arc::clone(gateway),
        line: LineKey {
            job_type: wanted.job_type.as_str().into(),
            with_lease: wanted.with_lease,
            scope: worker.scope.clone(),
        },
        worker,
        wanted,
        wait_until: wait_until(gateway, request_timeout, client_timeout),
        out,
        seen: Mutex::default(),
        has_delivered: AtomicBool::new(false),
    };
    Ok(Deliveries {
        messages,
        outdated,
        _request: request.flatten(),
        poll: Some(Box::pin(poll.run())),
    })
}

/// How long a request waits for jobs; `None` if it does not wait.
fn wait_until(
    gateway: &Gateway,
    request_timeout: i64,
    client_timeout: Option<Duration>,
) -> Option<Instant> {
    let config = &gateway.config.long_polling;
    if !config.enabled {
        return None;
    }
    let wait = match request_timeout {
        ..0 => return None,
        0 => config.timeout,
        milliseconds => Duration::from_millis(milliseconds.unsigned_abs()),
    };
    // If the client's own deadline is earlier, the poll ends regularly before it, without an error.
    let wait = match client_timeout {
        Some(client) => wait.min(client.saturating_sub(POLL_MARGIN)),
        None => wait,
    };
    Some(Instant::now() + wait.min(CLIENT_TIMEOUT_MAX))
}

/// A request for jobs in progress.
struct Poll<J> {
    gateway: Arc<Gateway>,
    /// With whom it waits for news.
    line: LineKey,
    worker: Worker,
    /// What the client wants, without jobs.
    wanted: JobBatch,
    wait_until: Option<Instant>,
    out: mpsc::Sender<Message<J>>,
    /// The keys of its jobs so far. One can time out or fail while the request continues.
    seen: Mutex<HashSet<i64>>,
    has_delivered: AtomicBool,
}

/// The result of a pass, which asks partitions in turn.
#[derive(PartialEq, Eq)]
enum Found {
    AllWanted,
    Some,
    Nothing,
}

/// Why a pass ended early.
enum Broken {
    /// The client has left, or gets no more jobs.
    Ended,
    /// The client gets this failure.
    Failed(Failure),
}

impl<J: ClientJob> Poll<J> {
    async fn run(self) {
        let end = match self.wait_until {
            Some(until) => self.wait(until).await,
            // The rare paths are boxed, so that the future of every poll is small.
            None => Box::pin(self.pass(self.gateway.polls.next()))
                .await
                .map(drop),
        };
        if let Err(Broken::Failed(failure)) = end {
            // This fails only if the client has left, which then needs no answer.
            let _ = self.out.send(Err(failure)).await;
        }
    }

    /// Asks every partition with a leader once, in turn, until there are as many jobs as wanted.
    async fn pass(&self, start: u32) -> Result<Found, Broken> {
        let topology = self.gateway.brokers.topology();
        topology
            .require_primary()
            .map_err(|error| Broken::Failed(error.into()))?;
        let found = self
            .ask_in_turn(routing::led(&topology, start.wrapping_add(1)).collect(), 0)
            .await?;
        if found == Found::AllWanted {
            self.reinforce(None);
        }
        Ok(found)
    }

    /// The same for some partitions, after `delivered` jobs.
    async fn ask_in_turn(
        &self,
        partitions: Vec<PartitionId>,
        mut delivered: i32,
    ) -> Result<Found, Broken> {
        let wanted = self.wanted.max_jobs_to_activate;
        let (mut exhausted, mut is_in_doubt) = (false, false);
        for partition in partitions {
            match self.ask_partition(partition, wanted, &mut delivered).await {
                Ok(()) => {}
                Err(Unanswered::Broken(broken)) => return Err(broken),
                Err(Unanswered::Skipped(error)) => {
                    exhausted = matches!(error, BrokerError::ResourceExhausted { .. });
                    is_in_doubt |= matches!(Outcome::from(&error), Outcome::Unknown(_));
                    debug!(%partition, job_type = self.wanted.job_type, %error, "no jobs from this partition");
                }
            }
            if delivered > 0 && delivered >= wanted {
                return Ok(Found::AllWanted);
            }
        }
        match (delivered, exhausted && !is_in_doubt) {
            (0, true) => {
                let job_type = self.wanted.job_type.clone();
                Err(Broken::Failed(Failure::ActivationExhausted(job_type)))
            }
            (0, false) => Ok(Found::Nothing),
            _ => Ok(Found::Some),
        }
    }

    /// Asks one partition, and repeats the request while its answers are truncated.
    async fn ask_partition(
        &self,
        partition: PartitionId,
        wanted: i32,
        delivered: &mut i32,
    ) -> Result<(), Unanswered> {
        let mut replacements = 0..WITHHELD_ROUNDS_MAX;
        loop {
            if self.out.is_closed() {
                return Err(Unanswered::Broken(Broken::Ended));
            }
            // The first request passes the client's number on unchanged, since the engine validates
            // it.
            let activated = self.ask(partition, wanted - *delivered).await?;
            let (has_withheld, mut batch) = (activated.has_withheld, activated.take());
            // After a duplicate, further requests would find the same jobs for ever.
            let more = !self.remove_duplicates(&mut batch)
                && batch.truncated
                && !(batch.jobs.is_empty() && batch.skipped.is_empty());
            *delivered += self.deliver(batch.jobs).await.map_err(Unanswered::Broken)?;
            if more && J::IN_ONE_MESSAGE && *delivered > 0 {
                // The message is full; others may try for the rest.
                *delivered = wanted;
            }
            // Jobs that are in hand do not wait for replacements.
            let replaces = has_withheld && *delivered == 0 && replacements.next().is_some();
            if !(more || replaces) || *delivered >= wanted {
                return Ok(());
            }
        }
    }

    async fn ask(&self, partition: PartitionId, wanted: i32) -> Result<Activated, Unanswered> {
        let batch = JobBatch {
            max_jobs_to_activate: wanted,
            ..self.wanted.clone()
        };
        match activate_on(&self.gateway, &self.worker, partition, batch).await {
            Ok(activated) => Ok(activated),
            Err(NotActivated::Unanswered(error)) => Err(Unanswered::Skipped(error)),
            Err(NotActivated::Failed(failure)) => Err(Unanswered::Broken(Broken::Failed(failure))),
        }
    }

    /// Removes the jobs that this request has had before. Returns whether there were any.
    fn remove_duplicates(&self, batch: &mut JobBatch) -> bool {
        let mut seen = self.seen.lock();
        let duplicates = batch.jobs.extract_if(.., |job| !seen.insert(job.key));
        let keys: Vec<i64> = duplicates.map(|job| job.key).collect();
        let has_any = !keys.is_empty();
        if has_any && self.wanted.timeout > DUPLICATE_RETURN_TIMEOUT_MS {
            let gateway = Arc::clone(&self.gateway);
            tokio::spawn(async move { give_back(&gateway, keys).await });
        }
        has_any
    }

    /// Sends jobs to the client, in as many messages as their size requires. Returns the number of
    /// delivered jobs.
    async fn deliver(&self, jobs: Vec<ActivatedJob>) -> Result<i32, Broken> {
        let bytes_max = self.gateway.config.max_message_size;
        let (messages, oversize) = into_messages::<J>(jobs, bytes_max);
        if !oversize.is_empty() {
            hand_back(
                &self.gateway,
                oversize,
                &too_large(bytes_max),
                OVERSIZE_JOB_PAUSE,
            )
            .await;
        }
        let mut delivered = 0;
        let mut messages = messages.into_iter();
        while let Some(jobs) = messages.next() {
            let sent: Vec<Undelivered> = jobs.iter().map(J::undelivered).collect();
            let count = sent.len() as i32;
            if let Err((reason, broken)) = self.send_within_budget(jobs).await {
                let rest = messages.flatten().map(|job| job.undelivered());
                let jobs = sent.into_iter().chain(rest).collect();
                hand_back(&self.gateway, jobs, reason, Duration::ZERO).await;
                return Err(broken);
            }
            delivered += count;
        }
        Ok(delivered)
    }

    /// Sends one message. An error has the reason for returning its jobs.
    async fn send_within_budget(&self, jobs: Vec<J>) -> Result<(), (&'static str, Broken)> {
        let pool = &self.gateway.config.capacity.memory;
        let memory = match pool.for_answer(jobs.iter().map(J::bytes_in_message).sum()) {
            Ok(memory) => memory,
            // After an error, some clients discard the jobs that they have received.
            Err(_) if self.has_delivered.load(Ordering::Relaxed) => {
                return Err((NO_MEMORY, Broken::Ended));
            }
            Err(error) => return Err((NO_MEMORY, Broken::Failed(Failure::Memory(error)))),
        };
        if !send(&self.out, jobs, memory).await {
            return Err((NOT_TAKEN, Broken::Ended));
        }
        self.has_delivered.store(true, Ordering::Relaxed);
        Ok(())
    }
}

/// Why a job comes back that nobody took.
pub const NOT_TAKEN: &str = "The client that asked for the job did not take it";

/// Why a job comes back whose answer exceeds the memory budget.
const NO_MEMORY: &str = "The gateway had no memory left for the job; fetch fewer variables, or raise zeebe.memory.budget";

/// Why a job comes back that fits into no message.
pub fn too_large(bytes_max: usize) -> String {
    format!(
        "The job with its variables and headers does not fit into a message of {bytes_max} bytes; ask for fewer \
         variables with fetchVariable, or raise the message size of gateway and clients"
    )
}

/// Makes jobs activatable again, with the same number of retries as before.
pub async fn hand_back(gateway: &Gateway, jobs: Vec<Undelivered>, reason: &str, pause: Duration) {
    let hand_back = |undelivered: Undelivered| async move {
        let command = undelivered.into_command(reason, pause);
        let deadline = Instant::now() + gateway.config.request_timeout;
        if let Err(failure) = gateway.on_entity(&command, deadline).await {
            warn!(job_key = command.key.0, %failure, "hand back a job; it stays locked until its timeout");
        }
    };
    stream::iter(jobs)
        .for_each_concurrent(HAND_BACK_PARALLEL_MAX, hand_back)
        .await;
}

/// Makes jobs activatable again that no client took.
pub async fn give_back(gateway: &Gateway, keys: Vec<i64>) {
    stream::iter(keys)
        .for_each_concurrent(HAND_BACK_PARALLEL_MAX, |key| async move {
            let deadline = Instant::now() + gateway.config.request_timeout;
            let command = Command::new(Key(key), JobIntent::Yield, jobs::job());
            if let Err(failure) = gateway.on_entity(&command, deadline).await {
                warn!(job_key = key, %failure, "give a job back; it stays locked until its timeout");
            }
        })
        .await;
}

/// Why a partition returned no batch.
enum Unanswered {
    /// The next partition may return one.
    Skipped(BrokerError),
    /// The request ends.
    Broken(Broken),
}

/// Distributes jobs to messages of limited size, in order. Also returns the jobs that fit into
/// none.
fn into_messages<J: ClientJob>(
    jobs: Vec<ActivatedJob>,
    bytes_max: usize,
) -> (Vec<Vec<J>>, Vec<Undelivered>) {
    let mut messages: Vec<Vec<J>> = Vec::new();
    let mut oversize = Vec::new();
    let mut bytes = 0;
    for activated in jobs {
        let job = J::new(activated);
        let job_bytes = job.bytes_in_message();
        if job_bytes > bytes_max {
            oversize.push(job.undelivered());
            continue;
        }
        match messages.last_mut() {
            Some(message) if bytes + job_bytes <= bytes_max => message.push(job),
            _ => {
                bytes = 0;
                messages.push(vec![job]);
            }
        }
        bytes += job_bytes;
    }
    (messages, oversize)
}
