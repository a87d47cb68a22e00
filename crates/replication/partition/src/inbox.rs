//! A replica's input: client commands behind [`Admission`], and an unbounded queue of events.

use std::sync::Arc;
use std::time::{Duration, Instant};

use skep_protocol::{CheckpointId, Command, Envelope, Fence, RequestId};
use skep_state::{FlushTicket, StateError};

use crate::admission::{Admission, FlowControl, Ticket, Work};
use crate::consensus::{ConsensusEvent, ConsensusEvents};
use crate::event_queue::{EventQueue, Urgency};
use crate::limits::DEFERRED_ENTRY_BYTES_MAX;
use crate::{DryRun, FrozenContent, Inspection, Refusal};

/// An event that a replica reacts to.
pub enum Event {
    /// Commands wait in [`Admission`].
    Admitted,
    /// A client's command that bypasses it.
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
    /// Frees as much of the log as possible, because the disk is nearly full.
    ReleaseLog,
    /// Sets the leader's time to that of the node, even if that is earlier.
    SynchronizeClock,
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

/// Sends commands and events to a replica. Clones share the queues.
#[derive(Clone)]
pub struct Inbox {
    events: Arc<EventQueue<Event>>,
    /// The waiting commands.
    pub admission: Arc<Admission>,
}

/// The receiving end, held by the replica.
pub struct Receiver(pub(crate) Inbox);

/// Creates an inbox.
pub fn inbox(limits: FlowControl) -> (Inbox, Receiver) {
    let inbox = Inbox {
        events: Arc::new(EventQueue::new()),
        admission: Arc::new(Admission::new(limits)),
    };
    (inbox.clone(), Receiver(inbox))
}

impl Inbox {
    /// Submits a client's work, or refuses it at once.
    pub fn submit(&self, work: Work) -> Result<Ticket, Refusal> {
        let (ticket, is_first) = self.admission.submit(work)?;
        if is_first {
            self.push(Event::Admitted);
        }
        Ok(ticket)
    }

    /// Holds the commands back, so that none is in flight when the leadership is transferred.
    pub fn set_paused(&self, is_paused: bool) {
        self.admission.set_paused(is_paused);
        self.push(Event::Admitted);
    }

    /// Queues an event.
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
        self.events.push(event, urgency);
    }
}

impl ConsensusEvents for Inbox {
    fn send(&self, event: ConsensusEvent) {
        self.push(Event::Consensus(event));
    }
}

impl Receiver {
    /// Takes the next event, if one is queued.
    pub fn try_next(&self) -> Option<Event> {
        self.0.events.pop()
    }

    /// Waits for the next event for at most `wait`.
    pub fn next_within(&self, wait: Duration) -> Option<Event> {
        self.0.events.pop_within(wait, Urgency::Deferrable)
    }

    /// Like [`Receiver::next_within`], but small committed entries do not end the wait.
    pub(crate) fn next_deferring(&self, wait: Duration) -> Option<Event> {
        self.0.events.pop_within(wait, Urgency::Urgent)
    }

    /// The waiting commands.
    pub fn admission(&self) -> &Arc<Admission> {
        &self.0.admission
    }

    /// Refuses all further commands.
    pub fn close(&self) {
        self.0.admission.close();
    }
}

impl Drop for Receiver {
    /// Closes the inbox, also when the replica failed to start.
    fn drop(&mut self) {
        self.close();
        self.0.events.close();
    }
}
