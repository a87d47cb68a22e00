//! Escalations, signals, and subscriptions for signals and compensation.

/// A thrown escalation.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Escalation {
    /// Process instance of the throwing element.
    #[prost(int64, tag = "1")]
    pub process_instance_key: i64,
    /// The escalation code.
    #[prost(string, tag = "2")]
    pub escalation_code: String,
    /// Id of the throwing element.
    #[prost(string, tag = "3")]
    pub throw_element_id: String,
    /// Id of the catching element; empty if none caught it.
    #[prost(string, tag = "4")]
    pub catch_element_id: String,
}

/// A broadcast signal.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Signal {
    /// Name of the signal.
    #[prost(string, tag = "1")]
    pub signal_name: String,
    /// Variables, as a JSON object.
    #[prost(string, tag = "2")]
    pub variables: String,
    /// Whether another partition accepted the broadcast and distributed it to this one.
    #[prost(bool, tag = "3")]
    pub is_distributed: bool,
    /// During the broadcast: the highest key of a subscription that gets the signal; 0 before.
    #[prost(int64, tag = "4")]
    pub up_to: i64,
    /// During the broadcast: the subscription that was triggered last; 0 if none was.
    #[prost(int64, tag = "5")]
    pub reached: i64,
    /// The processes that the sender may start; `None` for all.
    #[prost(message, optional, tag = "6")]
    pub may_start: Option<ProcessIds>,
    /// The processes whose instances the sender may update; `None` for all.
    #[prost(message, optional, tag = "7")]
    pub may_update: Option<ProcessIds>,
}

/// A set of processes.
#[derive(Clone, PartialEq, prost::Message)]
pub struct ProcessIds {
    /// Their ids, sorted.
    #[prost(string, repeated, tag = "1")]
    pub ids: Vec<String>,
}

/// A subscription for a signal.
#[derive(Clone, PartialEq, prost::Message)]
pub struct SignalSubscription {
    /// Name of the signal.
    #[prost(string, tag = "1")]
    pub signal_name: String,
    /// Process definition.
    #[prost(int64, tag = "2")]
    pub process_definition_key: i64,
    /// Process id.
    #[prost(string, tag = "3")]
    pub bpmn_process_id: String,
    /// Id of the catching element.
    #[prost(string, tag = "4")]
    pub catch_event_id: String,
    /// The waiting element instance; -1 for a start event.
    #[prost(sint64, tag = "5")]
    pub catch_event_instance_key: i64,
}

/// A completed activity that can be compensated.
#[derive(Clone, PartialEq, prost::Message)]
pub struct CompensationSubscription {
    /// Process instance.
    #[prost(int64, tag = "1")]
    pub process_instance_key: i64,
    /// Process definition.
    #[prost(int64, tag = "2")]
    pub process_definition_key: i64,
    /// Id of the activity.
    #[prost(string, tag = "3")]
    pub compensable_activity_id: String,
    /// The completed element instance.
    #[prost(int64, tag = "4")]
    pub compensable_activity_instance_key: i64,
    /// Flow scope of the activity.
    #[prost(int64, tag = "5")]
    pub compensable_activity_scope_key: i64,
    /// Id of the compensation event; empty until there is one.
    #[prost(string, tag = "6")]
    pub throw_event_id: String,
    /// Element instance of the compensation event; -1 until there is one.
    #[prost(sint64, tag = "7")]
    pub throw_event_instance_key: i64,
    /// Id of the compensation handler; empty for a scope that only contains such activities.
    #[prost(string, tag = "8")]
    pub compensation_handler_id: String,
    /// Element instance of the compensation handler; -1 until it runs.
    #[prost(sint64, tag = "9")]
    pub compensation_handler_instance_key: i64,
    /// Local variables of a scope, as a JSON object.
    #[prost(string, tag = "10")]
    pub variables: String,
    /// Once it is triggered: the subscription of the completed scope around it, or 0.
    #[prost(int64, optional, tag = "11")]
    pub enclosing: Option<i64>,
}
