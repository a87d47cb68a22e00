//! Rewinds of process instances: `docs/internals/decisions/rewind.md`.

/// Where each instance of a rewind returns to. It has exactly one of a job type, an element and a
/// time.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct RewindPoint {
    /// Just before the first report on a job of this type.
    #[prost(string, tag = "1")]
    pub job_type: String,
    /// Only the reports of this worker count; empty for all.
    #[prost(string, tag = "2")]
    pub worker: String,
    /// Just before the first activation of this element.
    #[prost(string, tag = "3")]
    pub element_id: String,
    /// This time, in epoch milliseconds.
    #[prost(int64, optional, tag = "4")]
    pub time: Option<i64>,
}

/// The instructions of a batch operation that rewinds instances.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct Rewind {
    /// Where each instance returns to.
    #[prost(message, required, tag = "1")]
    pub point: RewindPoint,
    /// Jobs and elements count from this time on, in epoch milliseconds.
    #[prost(int64, tag = "2")]
    pub after: i64,
    /// Whether the messages that were consumed after the point are dropped.
    #[prost(bool, tag = "3")]
    pub drops_messages: bool,
    /// Whether it includes instances that were rewound for the same job, element or time before.
    #[prost(bool, tag = "4")]
    pub again: bool,
    /// For the audit log.
    #[prost(string, tag = "5")]
    pub reason: String,
}

/// The keys of a part of an instance's history.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct PathKeys {
    /// Element instances, without process instances.
    #[prost(int64, repeated, tag = "1")]
    pub elements: Vec<i64>,
    /// Jobs.
    #[prost(int64, repeated, tag = "2")]
    pub jobs: Vec<i64>,
    /// User tasks.
    #[prost(int64, repeated, tag = "3")]
    pub user_tasks: Vec<i64>,
    /// Sequence flows that were taken.
    #[prost(int64, repeated, tag = "4")]
    pub flows: Vec<i64>,
}

/// A process instance has returned to an earlier state, by a rewind or a restore.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct ProcessInstanceRewind {
    /// The instance that continues.
    #[prost(int64, tag = "1")]
    pub process_instance_key: i64,
    /// Its key at the point.
    #[prost(int64, tag = "2")]
    pub key_at_point: i64,
    /// The ended instance that it succeeds; 0 if it was running, and has kept its key.
    #[prost(int64, tag = "3")]
    pub former_key: i64,
    /// The batch operation; 0 for a restore, which has no time, reason or path.
    #[prost(int64, tag = "4")]
    pub batch_operation_key: i64,
    /// The time of the point, in epoch milliseconds.
    #[prost(int64, tag = "5")]
    pub point_time: i64,
    /// The operator's reason.
    #[prost(string, tag = "6")]
    pub reason: String,
    /// What began after the point.
    #[prost(message, required, tag = "7")]
    pub abandoned: PathKeys,
    /// What was active at the point, and continues under a new key.
    #[prost(message, required, tag = "8")]
    pub replaced: PathKeys,
    /// The variables that did not exist at the point.
    #[prost(int64, repeated, tag = "9")]
    pub deleted_variables: Vec<i64>,
    /// What rewinds after the point had marked. It loses that mark before it gets one of the above.
    #[prost(message, required, tag = "10")]
    pub reinstated: PathKeys,
    /// The called instances that continue under new keys.
    #[prost(message, repeated, tag = "11")]
    pub called: Vec<Succession>,
}

/// A process instance that continues an ended one.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub struct Succession {
    /// The ended one.
    #[prost(int64, tag = "1")]
    pub former_key: i64,
    /// Its successor.
    #[prost(int64, tag = "2")]
    pub process_instance_key: i64,
}
