//! Pauses of job types.

/// The latest pause or resumption of a job type, in one tenant or in all.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct JobPause {
    /// The job type.
    #[prost(string, tag = "1")]
    pub job_type: String,
    /// Whether it applies to all tenants, present and future.
    #[prost(bool, tag = "2")]
    pub is_global: bool,
    /// Otherwise its tenant in stored form; empty in a client's command.
    #[prost(string, tag = "3")]
    pub tenant: String,
    /// False after a resumption.
    #[prost(bool, tag = "4")]
    pub is_paused: bool,
    /// The key of the change. Keys never go back, so the greater one is the later, on any timeline.
    #[prost(int64, tag = "5")]
    pub change_key: i64,
    /// When it was changed, in epoch milliseconds.
    #[prost(int64, tag = "6")]
    pub time: i64,
}
