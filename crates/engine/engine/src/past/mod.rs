//! Process instances as they were at a moment of the past: found in the state of that moment, which
//! may be a backup, and taken out of it with everything that belongs to them.
//!
//! `behaviours::returns` brings them back into a running partition.
//!
//! **Invariants**
//! - A [`PastInstance`] has everything that the state has of an instance and of the instances that
//!   it has called, apart from queues and counters, which follow from the rest.
//! - It has no numbers of elements in the compiled model, so that every release can read it.
//!
//! **Absent on purpose**: where the state comes from, and dates, which the state does not have.

mod changes;
mod find;
mod mappings;
mod read;
mod since;

use prost::Message;
use skep_protocol::values;

pub use changes::{Changes, Draft};
pub use find::{
    Found, Standing, buffered_message, called_tree, definition, definitions, find, instances_of,
    is_assigned, standing, variable,
};
pub use mappings::Migrations;
pub(crate) use mappings::{Mapping, Mappings, Version};
pub use read::{PastError, Sweep, Underway};
pub use since::{PastRewind, Since, Work};

use crate::tables::element_instances::StoredElementInstance;
use crate::tables::jobs::StoredJob;
use crate::tables::lists::ListPart;
use crate::tables::taken_sequence_flows::TakenFlow;
use crate::tables::task_transitions::TaskTransition;
use crate::tables::variables::StoredVariable;

/// A process instance as it was at a moment, with the instances that it had called.
#[derive(Clone, PartialEq, Message)]
pub struct PastInstance {
    /// Its element instances and those of called instances, by key: what contains or has called
    /// others comes before them.
    #[prost(message, repeated, tag = "1")]
    pub(crate) elements: Vec<PastElement>,
    /// Steps that were still to be evaluated, as commands.
    #[prost(bytes = "vec", repeated, tag = "2")]
    pub(crate) steps: Vec<Vec<u8>>,
    /// Messages that were on their way to it.
    #[prost(message, repeated, tag = "3")]
    pub(crate) messages: Vec<values::ProcessMessageSubscription>,
    /// Its process definitions with their resources, if they may be missing where it comes back.
    #[prost(message, repeated, tag = "4")]
    pub definitions: Vec<values::Process>,
    /// Whether it comes back even if it has done so before.
    #[prost(bool, tag = "5")]
    pub again: bool,
    /// Messages that were buffered at that moment, and that it consumed later.
    #[prost(message, repeated, tag = "6")]
    pub inbox: Vec<values::ProcessMessageSubscription>,
    /// If set, nothing is restored: the partition only reports a conflict with this claim.
    #[prost(message, optional, tag = "7")]
    pub(crate) probe: Option<Claim>,
    /// Whether it comes back even if its history was deleted.
    #[prost(bool, tag = "8")]
    pub restores_erased: bool,
    /// If set, it replaces the instance or its last successor, even one that still runs.
    #[prost(message, optional, tag = "9")]
    pub rewind: Option<PastRewind>,
    /// The work that had preceded the messages of the inbox.
    #[prost(message, repeated, tag = "10")]
    pub(crate) work: Vec<Work>,
    /// The migrations that affect that work and those messages.
    #[prost(message, optional, tag = "11")]
    pub(crate) mappings: Option<Mappings>,
}

/// The identifiers that only one active instance of a process may have.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct Claim {
    /// The process.
    #[prost(string, tag = "1")]
    pub process_id: String,
    /// The business id, or empty. It counts only if business ids are unique.
    #[prost(string, tag = "2")]
    pub business_id: String,
    /// The correlation key of the message that started the instance, or empty.
    #[prost(string, tag = "3")]
    pub correlation_key: String,
}

impl Claim {
    /// Content that a partition always rejects: with ALREADY_EXISTS if it knows a conflicting
    /// instance, otherwise with NOT_FOUND.
    pub fn into_probe(self) -> PastInstance {
        PastInstance {
            probe: Some(self),
            ..PastInstance::default()
        }
    }
}

/// An element instance with everything that belongs to it.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct PastElement {
    #[prost(sfixed64, tag = "1")]
    pub key: i64,
    #[prost(message, required, tag = "2")]
    pub instance: StoredElementInstance,
    #[prost(message, repeated, tag = "3")]
    pub variables: Vec<PastVariable>,
    #[prost(message, repeated, tag = "4")]
    pub lists: Vec<ListPart>,
    #[prost(message, optional, tag = "5")]
    pub job: Option<StoredJob>,
    #[prost(message, repeated, tag = "6")]
    pub incidents: Vec<Keyed<values::Incident>>,
    #[prost(message, repeated, tag = "7")]
    pub timers: Vec<Keyed<values::Timer>>,
    #[prost(message, repeated, tag = "8")]
    pub triggers: Vec<Keyed<values::ProcessEvent>>,
    #[prost(message, repeated, tag = "9")]
    pub messages: Vec<Keyed<values::ProcessMessageSubscription>>,
    #[prost(message, repeated, tag = "10")]
    pub signals: Vec<Keyed<values::SignalSubscription>>,
    #[prost(message, repeated, tag = "11")]
    pub taken_flows: Vec<TakenFlow>,
    #[prost(message, optional, tag = "12")]
    pub user_task: Option<values::UserTask>,
    /// Completed activities in it that can be compensated, those in completed scopes included.
    #[prost(message, repeated, tag = "13")]
    pub compensations: Vec<Keyed<values::CompensationSubscription>>,
    /// For a process instance that a message has started: the correlation key.
    #[prost(string, tag = "14")]
    pub started_for: String,
    #[prost(message, repeated, tag = "15")]
    pub conditions: Vec<Keyed<values::ConditionalSubscription>>,
    /// The change of its user task that waits for listeners.
    #[prost(message, optional, tag = "16")]
    pub task_transition: Option<TaskTransition>,
    /// For a process instance: its agent instances.
    #[prost(message, repeated, tag = "20")]
    pub agents: Vec<values::AgentInstance>,
    /// For a process instance: whether it was suspended.
    #[prost(bool, tag = "21")]
    pub is_suspended: bool,
}

/// A variable, without the items of a list stored in pages.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct PastVariable {
    #[prost(string, tag = "1")]
    pub name: String,
    #[prost(message, required, tag = "2")]
    pub variable: StoredVariable,
}

/// Something with a key of its own.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Keyed<T: Message + Default + std::fmt::Debug> {
    #[prost(sfixed64, tag = "1")]
    pub key: i64,
    #[prost(message, required, tag = "2")]
    pub value: T,
}
