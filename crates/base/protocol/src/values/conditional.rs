//! Conditions on variables: subscriptions of events, and the evaluation of start events.

use super::BpmnElementType;

/// An event that waits for a condition.
#[derive(Clone, PartialEq, prost::Message)]
pub struct ConditionalSubscription {
    /// The waiting element instance, in whose scope the condition is evaluated; -1 for a start event
    /// of a process.
    #[prost(sint64, tag = "1")]
    pub element_instance_key: i64,
    /// Process instance; -1 for a start event of a process.
    #[prost(sint64, tag = "2")]
    pub process_instance_key: i64,
    /// Process definition.
    #[prost(int64, tag = "3")]
    pub process_definition_key: i64,
    /// Process id.
    #[prost(string, tag = "4")]
    pub bpmn_process_id: String,
    /// Id of the catching element.
    #[prost(string, tag = "5")]
    pub catch_event_id: String,
    /// The condition, as it is in the model.
    #[prost(string, tag = "6")]
    pub condition: String,
    /// The variables that the condition reads.
    #[prost(string, repeated, tag = "7")]
    pub variable_names: Vec<String>,
    /// The changes of variables that it heeds, by the names in the model; empty for all.
    #[prost(string, repeated, tag = "8")]
    pub variable_events: Vec<String>,
    /// Whether the event interrupts what it belongs to.
    #[prost(bool, tag = "9")]
    pub interrupting: bool,
    /// Type of the waiting element instance.
    #[prost(enumeration = "BpmnElementType", tag = "10")]
    pub element_type: i32,
    /// For the partition itself, in a command without a subscription: changes after which it still
    /// has to evaluate conditions.
    #[prost(message, repeated, tag = "11")]
    pub changes: Vec<VariableChange>,
    /// With [`ConditionalSubscription::changes`]: the key of the last subscription that has had its
    /// turn.
    #[prost(int64, tag = "12")]
    pub reached: i64,
    /// Whether the latest evaluation has exceeded a limit, and is repeated when the incident of the
    /// element instance is resolved. Since feature level 4.
    #[prost(bool, tag = "13")]
    pub exceeds_limit: bool,
}

/// A change of a variable that conditions read.
#[derive(Clone, PartialEq, prost::Message)]
pub struct VariableChange {
    /// The element instance that has the variable.
    #[prost(sint64, tag = "1")]
    pub scope_key: i64,
    /// Its name.
    #[prost(string, tag = "2")]
    pub name: String,
    /// Whether it did not exist before.
    #[prost(bool, tag = "3")]
    pub is_new: bool,
    /// Length of its value.
    #[prost(uint64, tag = "4")]
    pub bytes: u64,
}

/// The evaluation of the conditions with which processes start.
#[derive(Clone, PartialEq, prost::Message)]
pub struct ConditionalEvaluation {
    /// The definition whose start events are evaluated; -1 for those of all latest versions.
    #[prost(sint64, tag = "1")]
    pub process_definition_key: i64,
    /// The variables, as a JSON object. Each new instance gets them.
    #[prost(string, tag = "2")]
    pub variables: String,
    /// In the answer: the instances that were started.
    #[prost(message, repeated, tag = "3")]
    pub started: Vec<StartedInstance>,
}

/// A process instance that was started.
#[derive(Clone, PartialEq, prost::Message)]
pub struct StartedInstance {
    /// Process definition.
    #[prost(int64, tag = "1")]
    pub process_definition_key: i64,
    /// Process instance.
    #[prost(int64, tag = "2")]
    pub process_instance_key: i64,
}
