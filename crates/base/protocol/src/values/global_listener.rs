//! Listeners of all user tasks.

/// A listener of all user tasks; in a command to delete one, only its id.
#[derive(Clone, PartialEq, prost::Message)]
pub struct GlobalListener {
    /// Key of its creation.
    #[prost(int64, tag = "1")]
    pub global_listener_key: i64,
    /// Its id, which is unique.
    #[prost(string, tag = "2")]
    pub id: String,
    /// Type of its jobs.
    #[prost(string, tag = "3")]
    pub job_type: String,
    /// The events for which it runs, as in a model, or `all`.
    #[prost(string, repeated, tag = "4")]
    pub event_types: Vec<String>,
    /// Attempts of each job.
    #[prost(int32, tag = "5")]
    pub retries: i32,
    /// Whether it runs after the listeners of the model.
    #[prost(bool, tag = "6")]
    pub after_non_global: bool,
    /// From 0 to 100; those with a higher one run first.
    #[prost(int32, tag = "7")]
    pub priority: i32,
    /// Where it comes from, see [`GlobalListenerSource`].
    #[prost(enumeration = "GlobalListenerSource", tag = "8")]
    pub source: i32,
}

/// The listeners of all user tasks that the configuration has.
#[derive(Clone, PartialEq, prost::Message)]
pub struct GlobalListenerBatch {
    /// Key of this configuration.
    #[prost(int64, tag = "1")]
    pub global_listener_batch_key: i64,
    /// The listeners.
    #[prost(message, repeated, tag = "2")]
    pub task_listeners: Vec<GlobalListener>,
    /// Only in the event: the listeners that it has created.
    #[prost(int64, repeated, tag = "3")]
    pub created_keys: Vec<i64>,
    /// Only in the event: the listeners that it has updated.
    #[prost(int64, repeated, tag = "4")]
    pub updated_keys: Vec<i64>,
    /// Only in the event: the listeners that it has deleted.
    #[prost(int64, repeated, tag = "5")]
    pub deleted_keys: Vec<i64>,
}

/// Where a listener of all user tasks comes from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, prost::Enumeration)]
#[repr(i32)]
pub enum GlobalListenerSource {
    /// From the configuration of the brokers.
    Configuration = 0,
    /// From a client.
    Api = 1,
}

impl GlobalListenerSource {
    /// Name in the record stream and for clients.
    pub const fn name(self) -> &'static str {
        match self {
            GlobalListenerSource::Configuration => "CONFIGURATION",
            GlobalListenerSource::Api => "API",
        }
    }
}
