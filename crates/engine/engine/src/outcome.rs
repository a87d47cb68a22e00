//! The results of an evaluation besides the writes in the transaction.

use skep_protocol::{
    CheckpointId, Command, Key, Name, PartitionId, Position, Record, Response, Tenant,
};

/// Records, answers and messages of an evaluated command.
#[derive(Debug, Default, Clone, PartialEq)]
pub struct Outcome {
    /// The records in order; positions count from the context's first position.
    pub records: Vec<Record>,
    /// Approximate size of the records.
    pub record_bytes: usize,
    /// Answers to clients, to be sent once the batch is applied.
    pub responses: Vec<Response>,
    /// Commands for other partitions, to be sent once the batch is applied. They are also in the
    /// state until they are acknowledged.
    pub sends: Vec<Send>,
    /// Partitions from which a command was accepted, with the number of the last one; to be
    /// acknowledged once the batch is applied.
    pub acknowledgements: Vec<(PartitionId, u64)>,
    /// The jobs that have become available, each group once. It may have had available jobs before.
    pub jobs_available: Vec<JobGroup>,
    /// Whether a pause has ended, so that any waiting job may have become available.
    pub resumes_jobs: bool,
    /// Positions of the follow-up commands that did not fit. Each has to be evaluated as an input
    /// of its own, in this order.
    pub continuations: Vec<Position>,
    /// The created checkpoint: the batch must end here.
    pub checkpoint: Option<CheckpointId>,
    /// Whether the clock was set: the batch must end here.
    pub sets_clock: bool,
    /// Whether a purge has deleted state: queued continuations and due commands are void.
    pub purges: bool,
    /// The process instance that was banned, and the reason.
    pub banned: Option<Box<(Key, String)>>,
    /// Why a timer start event has stopped, for the log.
    pub stopped_timer: Option<Box<str>>,
}

/// A numbered command for another partition.
#[derive(Debug, Clone, PartialEq)]
pub struct Send {
    /// The receiving partition.
    pub target: PartitionId,
    /// Its number in the channel to that partition.
    pub number: u64,
    /// The command.
    pub command: Command,
}

/// The jobs of one type and process.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct JobGroup {
    /// Their type.
    pub job_type: Name,
    /// Their tenant.
    pub tenant: Tenant,
    /// The id of their process.
    pub process_id: Name,
}
