//! Messages, message subscriptions on both partitions, timers.

use crate::trace::TraceContext;

/// A published message.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Message {
    /// Message name.
    #[prost(string, tag = "1")]
    pub name: String,
    /// Correlation key; it may be empty.
    #[prost(string, tag = "2")]
    pub correlation_key: String,
    /// Id for duplicate detection; empty if there is none.
    #[prost(string, tag = "3")]
    pub message_id: String,
    /// How long the message is buffered, in milliseconds.
    #[prost(sint64, tag = "4")]
    pub time_to_live: i64,
    /// When it expires, in epoch milliseconds.
    #[prost(sint64, tag = "5")]
    pub deadline: i64,
    /// Variables, as a JSON object.
    #[prost(string, tag = "6")]
    pub variables: String,
    /// Only instances with this business id get it; empty if it does not matter.
    #[prost(string, tag = "7")]
    pub business_id: String,
    /// Only in an answer: the message is queued, and the gateway should wait for its turn.
    #[prost(bool, tag = "8")]
    pub is_queued: bool,
    /// A restored instance has received it on another timeline, so it only occupies its id.
    #[prost(bool, tag = "9")]
    pub is_consumed: bool,
    /// The sender's span; kept only while tracing is on.
    #[prost(message, optional, boxed, tag = "10")]
    pub trace_parent: Option<Box<TraceContext>>,
}

/// A message that is correlated at once or not at all, while its sender waits for the answer.
#[derive(Clone, PartialEq, prost::Message)]
pub struct MessageCorrelation {
    /// Message name.
    #[prost(string, tag = "1")]
    pub name: String,
    /// Correlation key; it may be empty.
    #[prost(string, tag = "2")]
    pub correlation_key: String,
    /// Variables, as a JSON object.
    #[prost(string, tag = "3")]
    pub variables: String,
    /// Key of the message; -1 in the command.
    #[prost(sint64, tag = "4")]
    pub message_key: i64,
    /// The instance that has received the message; -1 before.
    #[prost(sint64, tag = "5")]
    pub process_instance_key: i64,
    /// Only instances with this business id get it; empty if it does not matter.
    #[prost(string, tag = "6")]
    pub business_id: String,
    /// Never in a record: the sender's span.
    #[prost(message, optional, boxed, tag = "7")]
    pub trace_parent: Option<Box<TraceContext>>,
}

/// Messages processed together.
#[derive(Clone, PartialEq, prost::Message)]
pub struct MessageBatch {
    /// Keys of the messages.
    #[prost(int64, repeated, tag = "1")]
    pub message_keys: Vec<i64>,
}

/// A message subscription on the message's partition.
#[derive(Clone, PartialEq, prost::Message)]
pub struct MessageSubscription {
    /// The waiting process instance.
    #[prost(int64, tag = "1")]
    pub process_instance_key: i64,
    /// The waiting element instance.
    #[prost(int64, tag = "2")]
    pub element_instance_key: i64,
    /// Process id: each message is correlated to at most one instance per process id.
    #[prost(string, tag = "3")]
    pub bpmn_process_id: String,
    /// Message name.
    #[prost(string, tag = "4")]
    pub message_name: String,
    /// Correlation key.
    #[prost(string, tag = "5")]
    pub correlation_key: String,
    /// The message being correlated; -1 if there is none.
    #[prost(sint64, tag = "6")]
    pub message_key: i64,
    /// Variables of that message, as a JSON object.
    #[prost(string, tag = "7")]
    pub variables: String,
    /// Whether the first message ends the subscription.
    #[prost(bool, tag = "8")]
    pub interrupting: bool,
    /// Whether a message has been sent to the process instance.
    #[prost(bool, tag = "9")]
    pub correlating: bool,
    /// Key of the subscription on the process instance's partition.
    #[prost(int64, tag = "10")]
    pub process_subscription_key: i64,
    /// Whether a client waits until the message in flight is correlated.
    #[prost(bool, tag = "11")]
    pub is_awaited: bool,
    /// Business id of the process instance; empty if it has none.
    #[prost(string, tag = "12")]
    pub business_id: String,
    /// For exporters: the catch element.
    #[prost(message, optional, boxed, tag = "13")]
    pub element: Option<Box<CatchElement>>,
}

/// A message subscription on the process instance's partition.
#[derive(Clone, PartialEq, prost::Message)]
pub struct ProcessMessageSubscription {
    /// The waiting process instance.
    #[prost(int64, tag = "1")]
    pub process_instance_key: i64,
    /// The waiting element instance.
    #[prost(int64, tag = "2")]
    pub element_instance_key: i64,
    /// Process id.
    #[prost(string, tag = "3")]
    pub bpmn_process_id: String,
    /// Message name.
    #[prost(string, tag = "4")]
    pub message_name: String,
    /// Correlation key.
    #[prost(string, tag = "5")]
    pub correlation_key: String,
    /// The message being correlated; -1 if there is none.
    #[prost(sint64, tag = "6")]
    pub message_key: i64,
    /// Variables of that message, as a JSON object.
    #[prost(string, tag = "7")]
    pub variables: String,
    /// Whether the first message ends the subscription.
    #[prost(bool, tag = "8")]
    pub interrupting: bool,
    /// Id of the catching element.
    #[prost(string, tag = "9")]
    pub element_id: String,
    /// Whether it is opening (0), open (1) or closing (2).
    #[prost(uint32, tag = "10")]
    pub state: u32,
    /// Partition of the message subscription.
    #[prost(uint32, tag = "11")]
    pub subscription_partition: u32,
    /// Whether a client waits until the message in flight is correlated.
    #[prost(bool, tag = "12")]
    pub is_awaited: bool,
    /// Business id of the process instance; empty if it has none.
    #[prost(string, tag = "13")]
    pub business_id: String,
    /// The span that has sent the message being correlated.
    #[prost(message, optional, boxed, tag = "14")]
    pub trace_parent: Option<Box<TraceContext>>,
    /// In CORRELATED: whether the instance had consumed the message before a rewind or a restore.
    #[prost(bool, tag = "15")]
    pub is_redelivered: bool,
}

/// A subscription of a message start event; it exists on every partition.
#[derive(Clone, PartialEq, prost::Message)]
pub struct MessageStartEventSubscription {
    /// Process definition.
    #[prost(int64, tag = "1")]
    pub process_definition_key: i64,
    /// Process id.
    #[prost(string, tag = "2")]
    pub bpmn_process_id: String,
    /// Id of the start event.
    #[prost(string, tag = "3")]
    pub start_event_id: String,
    /// Message name.
    #[prost(string, tag = "4")]
    pub message_name: String,
    /// After correlation: the created instance.
    #[prost(sint64, tag = "5")]
    pub process_instance_key: i64,
    /// After correlation: the message's correlation key.
    #[prost(string, tag = "6")]
    pub correlation_key: String,
    /// After correlation: key of the message.
    #[prost(sint64, tag = "7")]
    pub message_key: i64,
    /// After correlation: the message's variables, as a JSON object.
    #[prost(string, tag = "8")]
    pub variables: String,
    /// After correlation: the message's business id.
    #[prost(string, optional, tag = "9")]
    pub business_id: Option<String>,
}

/// A process instance that another partition is to start for a message, since it knows who has the
/// business id.
#[derive(Clone, PartialEq, prost::Message)]
pub struct MessageStartProcessInstanceRequest {
    /// The message, which names the partition that asks.
    #[prost(int64, tag = "1")]
    pub message_key: i64,
    /// Its name.
    #[prost(string, tag = "2")]
    pub message_name: String,
    /// Its correlation key; it may be empty.
    #[prost(string, tag = "3")]
    pub correlation_key: String,
    /// Its business id, which the instance gets.
    #[prost(string, tag = "4")]
    pub business_id: String,
    /// Process definition that the asking partition knows.
    #[prost(int64, tag = "5")]
    pub process_definition_key: i64,
    /// Process id.
    #[prost(string, tag = "6")]
    pub bpmn_process_id: String,
    /// Id of the start event.
    #[prost(string, tag = "7")]
    pub start_event_id: String,
    /// The message's variables, as a JSON object; only in the request.
    #[prost(string, tag = "8")]
    pub variables: String,
    /// The started instance; -1 if there is none.
    #[prost(sint64, tag = "9")]
    pub process_instance_key: i64,
    /// Whether the message waits if the business id is taken.
    #[prost(bool, tag = "10")]
    pub is_buffered: bool,
    /// Whether other messages of the asking partition wait for the business id.
    #[prost(bool, tag = "11")]
    pub others_wait: bool,
    /// The span that has sent the message.
    #[prost(message, optional, boxed, tag = "12")]
    pub trace_parent: Option<Box<TraceContext>>,
}

/// What a process instance no longer occupies for messages of another partition: either a
/// correlation key or a business id.
#[derive(Clone, PartialEq, prost::Message)]
pub struct MessageStartCorrelationKeyLockRelease {
    /// The instance.
    #[prost(int64, tag = "1")]
    pub process_instance_key: i64,
    /// The process that it belonged to.
    #[prost(string, tag = "2")]
    pub bpmn_process_id: String,
    /// The correlation key of the message that had started it, or empty.
    #[prost(string, tag = "3")]
    pub correlation_key: String,
    /// Its business id, or empty.
    #[prost(string, tag = "4")]
    pub business_id: String,
    /// The process that it was migrated to, where it occupies the correlation key from now on; empty
    /// if it has ended.
    #[prost(string, tag = "5")]
    pub next_bpmn_process_id: String,
}

/// A timer of a process instance or a timer start event.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Timer {
    /// The waiting element instance; -1 for a start event.
    #[prost(sint64, tag = "1")]
    pub element_instance_key: i64,
    /// Process instance; -1 for a start event.
    #[prost(sint64, tag = "2")]
    pub process_instance_key: i64,
    /// Process definition.
    #[prost(int64, tag = "3")]
    pub process_definition_key: i64,
    /// When it is due, in epoch milliseconds.
    #[prost(sint64, tag = "4")]
    pub due_date: i64,
    /// Id of the catching element.
    #[prost(string, tag = "5")]
    pub target_element_id: String,
    /// Remaining repetitions, including the next one; -1 for no limit.
    #[prost(sint32, tag = "6")]
    pub repetitions: i32,
    /// Its due date before it was first rescheduled, from which a cycle continues.
    #[prost(sint64, optional, tag = "7")]
    pub planned_date: Option<i64>,
}

/// The element of a subscription, which the message's partition cannot look up.
#[derive(Clone, PartialEq, prost::Message)]
pub struct CatchElement {
    /// Element id.
    #[prost(string, tag = "1")]
    pub id: String,
    /// Element type.
    #[prost(enumeration = "super::BpmnElementType", tag = "2")]
    pub element_type: i32,
    /// Process definition.
    #[prost(int64, tag = "3")]
    pub process_definition_key: i64,
    /// Root process instance; 0 if that is the subscription's own.
    #[prost(int64, tag = "4")]
    pub root_key: i64,
}
