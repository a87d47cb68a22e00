//! A replica's event queue: bounded for clients, unbounded for answers that the replica itself has
//! asked for.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Instant;

use skep_protocol::{CheckpointId, Command, Envelope, Fence, Intent, RequestId};
use skep_protocol::{DeploymentIntent, IdentityIntent, JobIntent, ProcessInstanceIntent};
use skep_rate::{Bucket, Rate};
use skep_state::{FlushTicket, StateError};

use crate::consensus::{ConsensusEvent, ConsensusEvents};
use crate::event_queue::{EventQueue, Urgency};
use crate::limits::{DEFERRED_ENTRY_BYTES_MAX, INBOX_COMMANDS};
use crate::{DryRun, FrozenContent, Inspection, Refusal};

/// An event that a replica reacts to.
pub enum Event {
    /// A client's command.
    Command {
        /// The command.
        command: Command,
        /// The request to answer, if a client is waiting.
        request: Option<RequestId>,
        /// When it was received; used for metrics only.
        submitted: Instant,
    },
    /// A client asks what a command would do.
    DryRun(DryRun),
    /// A message from another partition.
    Envelope(Envelope),
    /// The node has learned of a fence, or of its lifting.
    Fence(Fence),
    /// An event from consensus.
    Consensus(ConsensusEvent),
    /// Writes the applied state to the store soon, so that a restart finds it without a quorum.
    Flush,
    /// A frozen layer is durable in the store.
    Flushed(FlushTicket),
    /// An upload has ended.
    BackupEnded {
        /// Which.
        checkpoint_id: CheckpointId,
        /// How; an error says why in words for the operator.
        result: Result<(), String>,
    },
    /// Looks at the replica between two batches.
    Inspect(Box<dyn FnOnce(&Inspection<'_>) + Send>),
    /// Freezes the current state, to send it to another replica as a snapshot.
    Freeze(Box<dyn FnOnce(Result<FrozenContent, StateError>) + Send>),
    /// Pauses flushing, because a snapshot is about to replace the store's state. `held` is called
    /// once no write to the store is in flight.
    HoldBack {
        /// Number of the attempt to install a snapshot.
        attempt: u64,
        /// Called when the store is idle.
        held: Box<dyn FnOnce() + Send>,
    },
    /// That attempt has ended, with or without a new state, and flushing may continue.
    WriteBackAgain {
        /// Number of the attempt.
        attempt: u64,
    },
    /// Stops the replica.
    Stop,
}

/// Limits within which client commands are accepted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FlowControl {
    /// Number of commands that may wait.
    pub waiting_max: u32,
    /// Records that may be written per second, and in one burst after a pause; `None` for no limit.
    pub records_per_second: Option<u32>,
}

impl Default for FlowControl {
    fn default() -> FlowControl {
        FlowControl {
            waiting_max: INBOX_COMMANDS,
            records_per_second: None,
        }
    }
}

/// What both ends of an inbox know.
struct Shared {
    events: EventQueue<Event>,
    limits: FlowControl,
    /// The write rate; records that no client's command caused count as well.
    records: Option<Bucket>,
    commands: AtomicUsize,
    disk_full: AtomicBool,
    closed: AtomicBool,
}

/// Sends events to a replica. Clones share the queue.
#[derive(Clone)]
pub struct Inbox {
    shared: Arc<Shared>,
}

/// The receiving end, held by the replica.
pub struct Receiver {
    shared: Arc<Shared>,
}

/// Creates an inbox.
pub fn inbox(limits: FlowControl) -> (Inbox, Receiver) {
    let records = limits
        .records_per_second
        .map(|rate| Bucket::new(Rate::new(rate, rate), Instant::now()));
    let shared = Arc::new(Shared {
        events: EventQueue::new(),
        limits,
        records,
        commands: AtomicUsize::new(0),
        disk_full: AtomicBool::new(false),
        closed: AtomicBool::new(false),
    });
    (
        Inbox {
            shared: Arc::clone(&shared),
        },
        Receiver { shared },
    )
}

impl Inbox {
    /// Submits a client's command, or refuses it at once.
    pub fn submit(&self, command: Command, request: Option<RequestId>) -> Result<(), Refusal> {
        if self.shared.closed.load(Ordering::Acquire) {
            return Err(Refusal::NotLeader);
        }
        if self.is_disk_full() {
            return Err(Refusal::DiskFull);
        }
        let relieves = relieves(command.intent);
        if let Some(records) = &self.shared.records
            && !relieves
            && !records.has_one(Instant::now())
        {
            return Err(Refusal::WriteRate);
        }
        let waiting = self.shared.commands.fetch_add(1, Ordering::Relaxed);
        if waiting >= self.shared.limits.waiting_max as usize && !relieves {
            self.shared.commands.fetch_sub(1, Ordering::Relaxed);
            return Err(Refusal::Busy);
        }
        self.send_counted(Event::Command {
            command,
            request,
            submitted: Instant::now(),
        })
    }

    /// Submits a dry run, or refuses it at once. It waits like a command, but writes nothing.
    pub fn submit_dry_run(&self, dry_run: DryRun) -> Result<(), Refusal> {
        if self.shared.closed.load(Ordering::Acquire) {
            return Err(Refusal::NotLeader);
        }
        let waiting = self.shared.commands.fetch_add(1, Ordering::Relaxed);
        // Revocations must get through under backpressure. Each node reads once at a time.
        let is_exempt = dry_run.command.identity_query().is_some();
        if waiting >= self.shared.limits.waiting_max as usize && !is_exempt {
            self.shared.commands.fetch_sub(1, Ordering::Relaxed);
            return Err(Refusal::Busy);
        }
        self.send_counted(Event::DryRun(dry_run))
    }

    /// Queues an event that counts as a waiting command.
    fn send_counted(&self, event: Event) -> Result<(), Refusal> {
        if self.shared.events.push(event, Urgency::Urgent) {
            return Ok(());
        }
        self.shared.commands.fetch_sub(1, Ordering::Relaxed);
        Err(Refusal::NotLeader)
    }

    /// Queues any other event.
    pub fn push(&self, event: Event) {
        let urgency = match &event {
            Event::Consensus(ConsensusEvent::Committed { entry, .. })
                if entry.len() <= DEFERRED_ENTRY_BYTES_MAX =>
            {
                Urgency::Deferrable
            }
            _ => Urgency::Urgent,
        };
        // A replica that has stopped, or never started, needs no more events.
        self.shared.events.push(event, urgency);
    }

    /// Number of waiting client commands.
    pub fn waiting(&self) -> usize {
        self.shared.commands.load(Ordering::Relaxed)
    }

    /// The limits within which commands are accepted.
    pub fn limits(&self) -> FlowControl {
        self.shared.limits
    }

    /// Whether the disk and the write rate allow a client's command.
    pub fn may_write(&self) -> bool {
        let records = self.shared.records.as_ref();
        !self.is_disk_full() && records.is_none_or(|records| records.has_one(Instant::now()))
    }

    /// Whether client commands are refused because the disk is full.
    pub fn is_disk_full(&self) -> bool {
        self.shared.disk_full.load(Ordering::Relaxed)
    }

    /// Refuses client commands while the disk is full.
    pub fn set_disk_full(&self, full: bool) {
        self.shared.disk_full.store(full, Ordering::Relaxed);
    }
}

impl ConsensusEvents for Inbox {
    fn send(&self, event: ConsensusEvent) {
        self.push(Event::Consensus(event));
    }
}

/// Accepts commands that free resources even above the limits, as Zeebe does. Refusing them would
/// lead to more records, not fewer: a job that cannot be completed times out and is worked on
/// again. Their records still count towards the write rate.
fn relieves(intent: Intent) -> bool {
    matches!(
        intent,
        Intent::Job(JobIntent::Complete | JobIntent::Fail)
            | Intent::ProcessInstance(ProcessInstanceIntent::Cancel)
            | Intent::Deployment(DeploymentIntent::Create)
            // The caller that causes the load can be locked out.
            | Intent::Identity(IdentityIntent::Update | IdentityIntent::Delete)
    )
}

impl Receiver {
    /// Takes the next event, if one is queued.
    pub fn try_next(&self) -> Option<Event> {
        self.shared.events.pop()
    }

    /// Waits for the next event for at most `wait`.
    pub fn next_within(&self, wait: std::time::Duration) -> Option<Event> {
        self.shared.events.pop_within(wait, Urgency::Deferrable)
    }

    /// Like [`Receiver::next_within`], but small committed entries do not end the wait.
    pub(crate) fn next_deferring(&self, wait: std::time::Duration) -> Option<Event> {
        self.shared.events.pop_within(wait, Urgency::Urgent)
    }

    /// Notes that a client command has left the replica's queue.
    pub fn command_taken(&self) {
        self.shared.commands.fetch_sub(1, Ordering::Relaxed);
    }

    /// Counts written records towards the write rate, whatever caused them.
    pub fn wrote(&self, records: u64) {
        if let Some(bucket) = &self.shared.records
            && records > 0
        {
            bucket.charge(records, Instant::now());
        }
    }

    /// Refuses all further events.
    pub fn close(&self) {
        self.shared.closed.store(true, Ordering::Release);
    }
}

impl Drop for Receiver {
    /// Closes the inbox, also when the replica failed to start.
    fn drop(&mut self) {
        self.close();
        self.shared.events.close();
    }
}

#[cfg(test)]
mod tests {
    use skep_protocol::values::{Job, ProcessInstanceCreation};
    use skep_protocol::{Key, ProcessInstanceCreationIntent};

    use super::*;

    fn creation() -> Command {
        let intent = ProcessInstanceCreationIntent::Create;
        Command::new(Key(-1), intent, ProcessInstanceCreation::default())
    }

    fn completion() -> Command {
        Command::new(Key(1), JobIntent::Complete, Job::default())
    }

    #[test]
    fn full_inbox_accepts_only_commands_that_complete_work() {
        let limits = FlowControl {
            waiting_max: 2,
            ..FlowControl::default()
        };
        let (inbox, receiver) = inbox(limits);
        assert_eq!(inbox.submit(creation(), None), Ok(()));
        assert_eq!(inbox.submit(creation(), None), Ok(()));
        assert_eq!(inbox.submit(creation(), None), Err(Refusal::Busy));
        assert_eq!(inbox.submit(completion(), None), Ok(()));
        assert_eq!(inbox.waiting(), 3);
        receiver.command_taken();
        receiver.command_taken();
        assert_eq!(inbox.submit(creation(), None), Ok(()));
    }

    #[test]
    fn write_rate_limit_admits_only_commands_that_complete_work() {
        let limits = FlowControl {
            records_per_second: Some(1),
            ..FlowControl::default()
        };
        let (inbox, receiver) = inbox(limits);
        assert_eq!(inbox.submit(creation(), None), Ok(()));
        receiver.wrote(1_000_000);
        assert_eq!(inbox.submit(creation(), None), Err(Refusal::WriteRate));
        assert_eq!(inbox.submit(completion(), None), Ok(()));
        assert_eq!(inbox.waiting(), 2);
    }

    #[test]
    fn revocations_and_their_polls_pass_a_full_inbox() {
        let (inbox, _receiver) = inbox(FlowControl::default());
        while inbox.submit(creation(), None).is_ok() {}
        let value = skep_protocol::values::Identity::default();
        let revocation = Command::new(Key::NONE, IdentityIntent::Delete, value.clone());
        assert_eq!(inbox.submit(revocation, None), Ok(()));
        inbox.set_disk_full(true);
        let dry_run = |command| {
            let answer = Box::new(drop);
            inbox.submit_dry_run(DryRun { command, answer })
        };
        assert_eq!(dry_run(creation()), Err(Refusal::Busy));
        assert_eq!(dry_run(value.into_query()), Ok(()));
    }

    #[test]
    fn inbox_without_a_replica_refuses_commands_at_once() {
        let (inbox, receiver) = inbox(FlowControl::default());
        drop(receiver);
        for _ in 0..2 * INBOX_COMMANDS {
            let submitted = inbox.submit(creation(), None);
            assert_eq!(submitted, Err(Refusal::NotLeader));
        }
        assert_eq!(inbox.waiting(), 0);
    }
}
