//! Job streaming: as soon as a partition has a job of a type, it is activated for a client with an
//! open stream of that type.
//!
//! One task per registration asks the partitions that announced jobs for as many as the windows of
//! its clients have room for: the other jobs stay there for other workers. If a partition rejects
//! the request, the streams end with its reason.
//!
//! While there is no backlog, up to half of the room is lent to activations that wait at the brokers,
//! and get new jobs in the batch that creates them.

mod checks;

use std::collections::{BTreeMap, VecDeque};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use futures::{FutureExt, Stream, StreamExt};
use prost::Message as _;
use skep_dispatch::JobsAvailable;
use skep_protocol::PartitionId;
use skep_protocol::access::JobScope;
use skep_protocol::node_message::JobWait;
use skep_protocol::values::{HeldJob, JobBatch};
use skep_system::memory::Reservation;
use tokio::sync::broadcast::error::RecvError;
use tokio::sync::{Notify, broadcast, mpsc};
use tokio::time::{Instant, sleep_until};
use tonic::{Request, Response, Status};
use tracing::debug;

use self::checks::{Checks, by_partition};
use super::activate_jobs::tenant_filter;
use crate::access::Caller;
use crate::commands::polls::{ClientJob, give_back, hand_back, too_large};
use crate::commands::waits::Waits;
use crate::commands::{Activated, Gateway, NotActivated, activate_on, check_name};
use crate::failure::Failure;
use crate::job_scopes::{TenantFilter, Worker};
use crate::job_streams::{Buffered, Clients, Item, Pushed, Registration};
use crate::limits::{
    DUPLICATE_RETURN_TIMEOUT_MS, OVERSIZE_JOB_PAUSE, STREAM_BATCH_JOBS_MAX, STREAM_RETRY_PAUSE,
    STREAM_WAITS_PER_BROKER,
};
use crate::pollers::{OpenRequest, PollerId};
use crate::proto::{ActivatedJob, StreamActivatedJobsRequest};
use crate::routing;

/// Opens a job stream.
pub fn open(
    gateway: &Arc<Gateway>,
    caller: &Caller,
    request: Request<StreamActivatedJobsRequest>,
) -> Result<Response<PushedJobs>, Status> {
    let mut request = request.into_inner();
    let ids = std::mem::take(&mut request.tenant_ids);
    let filter = tenant_filter(
        "gRPC request StreamActivatedJobs",
        ids,
        request.tenant_filter,
    )?;
    let worker = gateway.scopes.admit(caller, &filter)?;
    Ok(Response::new(join(
        Arc::clone(gateway),
        registration(request)?,
        worker,
        filter,
        false,
    )))
}

/// Adds a client to the registration for its current scope.
fn join(
    gateway: Arc<Gateway>,
    mut registration: Registration,
    worker: Worker,
    filter: TenantFilter,
    has_moved: bool,
) -> PushedJobs {
    let principal = worker.caller.principal().filter(|_| worker.is_restricted());
    registration.restricted = principal.map(|principal| principal.id.clone());
    registration.scope = worker.scope.clone();
    // Subscribe before the client learns that its stream is open, so that no announcement is lost.
    let news = gateway.brokers.jobs_available();
    let joined = gateway
        .streams
        .join(&registration, gateway.config.initial_stream_window);
    if joined.is_first {
        let mut pusher = Pusher::new(&gateway, registration.clone(), worker.clone(), &joined.room);
        if has_moved || joined.has_backlog {
            // The former registration may have had announced jobs left.
            pusher
                .waiting
                .extend(routing::led(&gateway.brokers.topology(), 0));
        }
        tokio::spawn(pusher.run(news));
    }
    let id = PollerId {
        job_type: &registration.job_type,
        worker: &registration.worker,
        caller_id: worker.caller_id(),
        is_stream: true,
    };
    PushedJobs {
        _request: gateway.config.calls.pollers.open(id, &worker.scope),
        gateway: Arc::clone(&gateway),
        jobs: joined.jobs,
        sending: None,
        room: joined.room,
        successor: Some(Box::pin(async move {
            let worker = gateway.scopes.changed(worker, &filter).await?;
            Ok(join(gateway, registration, worker, filter, true))
        })),
    }
}

fn registration(request: StreamActivatedJobsRequest) -> Result<Registration, Failure> {
    let refuse = |what: String| {
        let text = format!("Expected to stream activated jobs with {what}");
        Err(Failure::Invalid(text))
    };
    if request.r#type.trim().is_empty() {
        return refuse("type to be present, but it was blank".to_owned());
    }
    if request.timeout < 1 {
        return refuse(format!(
            "timeout to be greater than zero, but it was '{}'",
            request.timeout
        ));
    }
    check_name("job type", &request.r#type)?;
    Ok(Registration {
        job_type: request.r#type,
        worker: request.worker,
        timeout: request.timeout,
        fetch_variables: request.fetch_variable,
        with_lease: request.with_lease,
        scope: JobScope::default(),
        restricted: None,
    })
}

/// The jobs for one client. Dropping it returns the jobs that the transport did not take.
pub struct PushedJobs {
    gateway: Arc<Gateway>,
    jobs: mpsc::Receiver<Buffered>,
    /// The memory of the last job, until the connection has room for another.
    sending: Option<Reservation>,
    room: Arc<Notify>,
    /// Replaces this when the caller's scope changes; `None` after the caller was refused.
    successor: Option<BoxFuture<'static, Result<PushedJobs, Failure>>>,
    _request: Option<OpenRequest>,
}

impl Stream for PushedJobs {
    type Item = Item;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Item>> {
        // This comes first, so that buffered jobs are returned after a revocation.
        loop {
            match self.successor.as_mut().map(|next| next.poll_unpin(cx)) {
                Some(Poll::Pending) => break,
                Some(Poll::Ready(Ok(successor))) => *self = successor,
                Some(Poll::Ready(Err(failure))) => {
                    self.successor = None;
                    return Poll::Ready(Some(Err(failure.into())));
                }
                None => return Poll::Ready(None),
            }
        }
        self.sending = None;
        let next = std::task::ready!(self.jobs.poll_recv(cx));
        self.room.notify_one();
        Poll::Ready(next.map(|(item, memory)| {
            self.sending = memory;
            item
        }))
    }
}

impl Drop for PushedJobs {
    fn drop(&mut self) {
        self.jobs.close();
        let mut undelivered = Vec::new();
        while let Ok((item, _)) = self.jobs.try_recv() {
            undelivered.extend(item.ok().map(|job| job.key));
        }
        self.room.notify_one();
        // Without a runtime the process is ending, and the jobs become available after their
        // timeout.
        if let (false, Ok(runtime)) = (
            undelivered.is_empty(),
            tokio::runtime::Handle::try_current(),
        ) {
            let gateway = Arc::clone(&self.gateway);
            runtime.spawn(async move { give_back(&gateway, undelivered).await });
        }
    }
}

/// Serves a registration as long as it has clients.
///
/// Each partition is asked separately, so that one that refuses or does not answer does not delay
/// the others.
struct Pusher {
    gateway: Arc<Gateway>,
    registration: Registration,
    worker: Worker,
    room: Arc<Notify>,
    /// Partitions that may have jobs, the longest waiting one first.
    waiting: VecDeque<PartitionId>,
    /// Partitions that did not answer although they may have jobs, and when to ask them again.
    paused: BTreeMap<PartitionId, Instant>,
    /// Partitions with a request in progress, and the number of jobs requested.
    asked: BTreeMap<PartitionId, usize>,
    answers: FuturesUnordered<BoxFuture<'static, (PartitionId, Answer)>>,
    waits: Waits,
    /// After a wait has failed, no new one begins before this time.
    waits_resume: Instant,
    checks: Checks,
}

type Answer = Result<Activated, NotActivated>;

impl Pusher {
    fn new(
        gateway: &Arc<Gateway>,
        registration: Registration,
        worker: Worker,
        room: &Arc<Notify>,
    ) -> Pusher {
        Pusher {
            gateway: Arc::clone(gateway),
            worker,
            registration,
            room: Arc::clone(room),
            waiting: VecDeque::new(),
            paused: BTreeMap::new(),
            asked: BTreeMap::new(),
            answers: FuturesUnordered::new(),
            waits: Waits::default(),
            waits_resume: Instant::now(),
            checks: Checks::default(),
        }
    }

    fn clients<T: Default>(&self, action: impl FnOnce(&mut Clients) -> T) -> T {
        self.gateway.streams.with(&self.registration, action)
    }

    /// Number of jobs that the clients have room for; `None` after the last one has left.
    fn room(&self) -> Option<usize> {
        let is_drained =
            self.waiting.is_empty() && self.asked.is_empty() && self.checks.skipped.is_empty();
        self.gateway.streams.room(&self.registration, !is_drained)
    }

    async fn run(mut self, mut news: broadcast::Receiver<JobsAvailable>) {
        if let Err(status) = self.serve(&mut news).await {
            self.gateway.streams.end(&self.registration, &status);
        }
    }

    /// Runs until the last client has left, or ends with the status for the remaining clients.
    async fn serve(&mut self, news: &mut broadcast::Receiver<JobsAvailable>) -> Result<(), Status> {
        let stops = || Status::from(Failure::Stopping);
        let mut stopped = self.gateway.stop.subscribe();
        while let Some(room) = self.room() {
            let now = Instant::now();
            if let Err(error) = self.gateway.brokers.topology().require_primary() {
                // Jobs that are activated already cannot be returned, so they are delivered first.
                if self.asked.is_empty() && self.waits.reserved() == 0 {
                    return Err(Failure::from(error).into());
                }
                self.waits.withdraw_except(&[]);
            } else {
                let unwanted = self.clients(Clients::unwanted);
                self.ask_those_that_wait(
                    room.saturating_sub(self.waits.reserved()),
                    &unwanted,
                    now,
                );
                match unwanted.is_empty() {
                    true => self.wait_at_brokers(room, now),
                    // A wait cannot skip jobs.
                    false => self.waits.withdraw_except(&[]),
                }
            }
            let again = self.next_pause_end(now);
            let check_at = self.next_check(now);
            tokio::select! {
                received = news.recv() => {
                    if !self.note(received) {
                        return Err(stops());
                    }
                }
                Some((partition, answer)) = self.answers.next() => self.answered(partition, answer)?,
                waited = self.waits.next() => match waited {
                    // The jobs that it has left are announced.
                    Some((activated, _)) => self.deliver(activated.take()),
                    None => self.waits_resume = Instant::now() + STREAM_RETRY_PAUSE,
                },
                Some(checked) = self.checks.answers.next() => self.checked(checked)?,
                () = sleep_until(check_at.unwrap_or(now)), if check_at.is_some() => self.check(),
                () = self.room.notified() => {}
                () = sleep_until(again.unwrap_or_else(Instant::now)), if again.is_some() => {}
                // An error means that the gateway is gone, which is a stop as well.
                _ = stopped.wait_for(|stopped| *stopped) => return Err(stops()),
            }
            while let Some(received) = next_of(news) {
                self.note(received);
            }
        }
        Ok(())
    }

    /// Handles an announcement. Returns `false` if there will be no more.
    fn note(&mut self, received: Result<JobsAvailable, RecvError>) -> bool {
        match received {
            Ok(news) => {
                let own = &self.registration.job_type;
                if news
                    .job_type
                    .is_none_or(|one| one == *own && self.worker.scope.has_tenant(&news.tenant))
                {
                    self.await_turn(news.partition);
                }
            }
            Err(RecvError::Lagged(_)) => {
                let topology = self.gateway.brokers.topology();
                routing::led(&topology, 0).for_each(|partition| self.await_turn(partition));
            }
            Err(RecvError::Closed) => return false,
        }
        true
    }

    fn await_turn(&mut self, partition: PartitionId) {
        if !self.waiting.contains(&partition) {
            self.waiting.push_back(partition);
        }
    }

    /// When the next paused partition may be asked again. Partitions whose pause is over wait only
    /// for room.
    fn next_pause_end(&self, now: Instant) -> Option<Instant> {
        let ends = self.paused.values().filter(|until| **until > now);
        ends.min().copied()
    }

    /// Requests as many jobs from the waiting partitions as there is room for, besides the requests
    /// in progress.
    fn ask_those_that_wait(&mut self, room: usize, unwanted: &[HeldJob], now: Instant) {
        if self.waiting.is_empty() {
            return;
        }
        let topology = self.gateway.brokers.topology();
        let is_over = |until: &Instant| *until <= now;
        // A partition without a leader announces its jobs once it has one.
        let leaderless = |partition: &PartitionId| !topology.has_leader(*partition);
        let given_up: Vec<PartitionId> = self
            .paused
            .extract_if(.., |partition, until| {
                is_over(until) && leaderless(partition)
            })
            .map(|(partition, _)| partition)
            .collect();
        self.waiting.retain(|one| !given_up.contains(one));
        let is_due = |one: &PartitionId| {
            !self.asked.contains_key(one) && self.paused.get(one).is_none_or(is_over)
        };
        let due: Vec<PartitionId> = self.waiting.iter().copied().filter(is_due).collect();
        let mut free = room.saturating_sub(self.asked.values().sum());
        let mut unwanted = by_partition(unwanted.iter().copied());
        for (done, partition) in due.iter().enumerate() {
            if free == 0 {
                return;
            }
            // Room reserved for a partition that may fail again is missing for the others, so it
            // gets room for one job.
            let wanted = match self.paused.remove(partition) {
                Some(_) => 1,
                None => (free / (due.len() - done)).clamp(1, STREAM_BATCH_JOBS_MAX),
            };
            free -= wanted;
            self.ask(
                *partition,
                wanted,
                unwanted.remove(partition).unwrap_or_default(),
            );
        }
    }

    /// Keeps activations waiting at each leading broker, as far as there is room.
    fn wait_at_brokers(&mut self, room: usize, now: Instant) {
        let reserved = self.waits.reserved();
        if reserved > room || (reserved == room && !self.waiting.is_empty()) {
            // Clients have left, or announced jobs need the room.
            return self.waits.withdraw_except(&[]);
        }
        let brokers = &self.gateway.brokers;
        if !self.waiting.is_empty() || now < self.waits_resume || brokers.job_waits().is_none() {
            return;
        }
        let topology = brokers.topology();
        let nodes = topology.leader_nodes();
        self.waits.withdraw_except(nodes);
        let lent = room.saturating_sub(self.asked.values().sum()) / 2;
        for count in 0..STREAM_WAITS_PER_BROKER {
            for node in nodes {
                let share =
                    (lent / nodes.len() / STREAM_WAITS_PER_BROKER).clamp(1, STREAM_BATCH_JOBS_MAX);
                if self.waits.count_at(*node) == count && self.waits.reserved() + share <= lent {
                    let wait = JobWait {
                        scope: self.worker.scope.clone(),
                        wanted: self.activation(share),
                        only_new: true,
                    };
                    self.waits
                        .add(&self.gateway, &self.worker.caller, *node, wait);
                }
            }
        }
    }

    fn activation(&self, wanted: usize) -> JobBatch {
        let asked = &self.registration;
        JobBatch {
            job_type: asked.job_type.clone(),
            worker: asked.worker.clone(),
            timeout: asked.timeout,
            max_jobs_to_activate: wanted as i32,
            fetch_variables: asked.fetch_variables.clone(),
            with_lease: asked.with_lease,
            ..JobBatch::default()
        }
    }

    fn ask(&mut self, partition: PartitionId, wanted: usize, held: Vec<HeldJob>) {
        if !held.is_empty() {
            self.checks.skipped.insert(partition);
        }
        let batch = JobBatch {
            held,
            ..self.activation(wanted)
        };
        self.waiting.retain(|one| *one != partition);
        self.asked.insert(partition, wanted);
        let gateway = Arc::clone(&self.gateway);
        let worker = self.worker.clone();
        let answer = async move {
            (
                partition,
                activate_on(&gateway, &worker, partition, batch).await,
            )
        };
        self.answers.push(answer.boxed());
    }

    fn answered(&mut self, partition: PartitionId, answer: Answer) -> Result<(), Status> {
        let wanted = self.asked.remove(&partition).unwrap_or(0);
        match answer {
            Ok(activated) => {
                let batch = activated.take();
                if batch.truncated || batch.jobs.len() >= wanted {
                    self.await_turn(partition);
                }
                self.deliver(batch);
            }
            Err(NotActivated::Unanswered(error)) => {
                debug!(%partition, job_type = self.registration.job_type, %error, "no jobs from this partition");
                self.await_turn(partition);
                self.paused
                    .insert(partition, Instant::now() + STREAM_RETRY_PAUSE);
            }
            Err(NotActivated::Failed(failure)) => return Err(failure.into()),
        }
        Ok(())
    }

    fn deliver(&self, batch: JobBatch) {
        let bytes_max = self.gateway.config.max_message_size;
        let (mut unwanted, mut oversize) = (Vec::new(), Vec::new());
        let (timeout, pool) = (
            self.registration.timeout,
            &self.gateway.config.capacity.memory,
        );
        for activated in batch.jobs {
            let key = activated.key;
            let job = ActivatedJob::new(activated);
            if job.encoded_len() > bytes_max {
                oversize.push(job.undelivered());
                continue;
            }
            match self.clients(|all| all.push(job, timeout, pool)) {
                Pushed::Sent => {}
                Pushed::Duplicate if timeout <= DUPLICATE_RETURN_TIMEOUT_MS => {}
                Pushed::Duplicate | Pushed::NoRoom => unwanted.push(key),
            }
        }
        if unwanted.is_empty() && oversize.is_empty() {
            return;
        }
        let gateway = Arc::clone(&self.gateway);
        tokio::spawn(async move {
            hand_back(
                &gateway,
                oversize,
                &too_large(bytes_max),
                OVERSIZE_JOB_PAUSE,
            )
            .await;
            give_back(&gateway, unwanted).await;
        });
    }
}

/// The next announcement that has already arrived.
fn next_of(
    news: &mut broadcast::Receiver<JobsAvailable>,
) -> Option<Result<JobsAvailable, RecvError>> {
    match news.try_recv() {
        Ok(news) => Some(Ok(news)),
        Err(broadcast::error::TryRecvError::Lagged(count)) => Some(Err(RecvError::Lagged(count))),
        // A later wait will notice that the channel is closed.
        Err(broadcast::error::TryRecvError::Empty | broadcast::error::TryRecvError::Closed) => None,
    }
}
