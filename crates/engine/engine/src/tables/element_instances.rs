//! Element instances by key, and their children.
//!
//! **Invariants**
//! - Every element instance except a process instance is a child of its flow scope, in both tables
//!   or in neither.
//! - `children` is the number of its entries in the table of children.
//! - `tokens` counts what is in progress in a scope without an element instance: scheduled
//!   activations, and tokens that wait at a joining gateway. For a compensation throw event, it
//!   counts the running handlers. A scope without children and tokens has completed its work.
//!
//! Elements are stored by id, since their indexes may change with the compiler.

use prost::Message;
use skep_protocol::trace::TraceContext;
use skep_protocol::values::{self, BpmnElementType, BpmnEventType};
use skep_protocol::{Key, Name};
use skep_state::{KeyRange, KeyReader, Read, StateError, TableKey, Txn, Visit};

use super::{delete as delete_value, insert, prefix, put, read};

/// Lifecycle state of an element instance.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, prost::Enumeration)]
#[repr(i32)]
pub enum ElementState {
    /// Exists only to hold variables, and its activation is scheduled: only for process instances.
    Created = 0,
    /// Its input mappings, subscriptions and the like are being prepared.
    Activating = 1,
    /// It is active.
    Activated = 2,
    /// Its work is done, but its output mappings are not.
    Completing = 3,
    /// It is being terminated.
    Terminating = 4,
}

impl ElementState {
    /// Name in texts for users.
    pub const fn name(self) -> &'static str {
        match self {
            ElementState::Created => "CREATED",
            ElementState::Activating => "ELEMENT_ACTIVATING",
            ElementState::Activated => "ELEMENT_ACTIVATED",
            ElementState::Completing => "ELEMENT_COMPLETING",
            ElementState::Terminating => "ELEMENT_TERMINATING",
        }
    }
}

/// A stored element instance.
#[derive(Clone, PartialEq, Message)]
#[prost(prost_path = "skep_protocol::with_names")]
pub struct StoredElementInstance {
    /// Process definition.
    #[prost(sfixed64, tag = "1")]
    pub process_definition_key: i64,
    /// Process instance.
    #[prost(sfixed64, tag = "2")]
    pub process_instance_key: i64,
    /// Element id; for the process instance, the process id.
    #[prost(bytes, tag = "3")]
    pub element_id: Name,
    /// Type of the element, which distinguishes a multi-instance body from its repetitions.
    #[prost(enumeration = "BpmnElementType", tag = "4")]
    pub element_type: i32,
    /// The containing scope; -1 for the process instance.
    #[prost(sfixed64, tag = "5")]
    pub flow_scope_key: i64,
    /// Calling process instance; -1 if there is none.
    #[prost(sint64, tag = "6")]
    pub parent_process_instance_key: i64,
    /// Calling element instance; -1 if there is none.
    #[prost(sint64, tag = "7")]
    pub parent_element_instance_key: i64,
    /// Lifecycle state, see [`ElementState`].
    #[prost(enumeration = "ElementState", tag = "8")]
    pub state: i32,
    /// Number of element instances in it.
    #[prost(uint32, tag = "9")]
    pub children: u32,
    /// Number of tokens in it.
    #[prost(uint32, tag = "10")]
    pub tokens: u32,
    /// Its job; 0 if there is none.
    #[prost(int64, tag = "11")]
    pub job_key: i64,
    /// Id of the event that interrupts it; empty if there is none.
    #[prost(string, tag = "12")]
    pub interrupted_by: String,
    /// Whether it has local variables.
    #[prost(bool, tag = "14")]
    pub has_variables: bool,
    /// Whether triggers are queued in it.
    #[prost(bool, tag = "15")]
    pub has_triggers: bool,
    /// Whether a client waits for its result.
    #[prost(bool, tag = "16")]
    pub has_awaited_result: bool,
    /// The called process instance, until that has ended; 0 if there is none.
    #[prost(int64, tag = "17")]
    pub called_process_instance_key: i64,
    /// Number of calls between the root process instance and this one.
    #[prost(uint32, tag = "18")]
    pub call_depth: u32,
    /// Whether it completes early, while everything in it is being terminated.
    #[prost(bool, tag = "19")]
    pub finishes_early: bool,
    /// For a multi-instance activity: its progress.
    #[prost(message, optional, tag = "20")]
    pub repetition: Option<Repetition>,
    /// Number of execution listeners completed in the current step.
    #[prost(uint32, tag = "21")]
    pub listeners_done: u32,
    /// For a compensation handler: the subscription of the compensated activity; 0 for others.
    #[prost(int64, tag = "22")]
    pub compensation_key: i64,
    /// Its user task, if the engine manages it; 0 if there is none.
    #[prost(int64, tag = "30")]
    pub user_task_key: i64,
    /// What a client has given to its process instance, if it has.
    #[prost(message, optional, tag = "31")]
    pub given: Option<Given>,
    /// For an ad-hoc sub-process: whether it completes when nothing in it is active any more.
    #[prost(bool, tag = "38")]
    pub is_fulfilled: bool,
    /// For a process instance: whether it has agent instances.
    #[prost(bool, tag = "40")]
    pub has_agents: bool,
    /// Only if it is traced: when it began, in epoch milliseconds.
    #[prost(int64, tag = "41")]
    pub started_at: i64,
    /// For a scope: whether its subscriptions are still to be opened, after its start event.
    #[prost(bool, tag = "42")]
    pub subscribes_later: bool,
}

/// What a client has given to a new process instance beside variables. Every element instance has a
/// copy, so that its records and jobs need no search.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct Given {
    /// Tags.
    #[prost(string, repeated, tag = "1")]
    pub tags: Vec<String>,
    /// Business id; empty if there is none.
    #[prost(string, tag = "2")]
    pub business_id: String,
    /// Ids of the elements after which the instance is terminated.
    #[prost(string, repeated, tag = "3")]
    pub terminate_after: Vec<String>,
    /// The restored instance whose inbox has messages for this one; 0 if there is none.
    #[prost(int64, tag = "11")]
    pub inbox: i64,
    /// Its trace, if it is sampled.
    #[prost(message, optional, tag = "12")]
    pub trace: Option<Trace>,
    /// The first key of its process instance, if that was restored or rewound under a new one.
    #[prost(int64, tag = "13")]
    pub original_key: i64,
}

/// The trace of a root process instance and of all instances that it calls.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct Trace {
    /// The caller's span; its span id is 0 if the trace began with the instance.
    #[prost(message, required, tag = "1")]
    pub parent: TraceContext,
    /// Makes its span ids differ from those of the same keys in other clusters.
    #[prost(fixed64, tag = "2")]
    pub salt: u64,
}

impl Given {
    /// What a called process instance inherits.
    pub(crate) fn to_called(&self) -> Option<Given> {
        let given = Given {
            original_key: 0,
            terminate_after: Vec::new(),
            ..self.clone()
        };
        (given != Given::default()).then_some(given)
    }
}

/// Progress of a multi-instance body, or the number of a repetition.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct Repetition {
    /// For a repetition its number, from 1; for a body, the number of started repetitions.
    #[prost(uint32, tag = "1")]
    pub counter: u32,
    /// Total number of repetitions.
    #[prost(uint32, tag = "2")]
    pub total: u32,
    /// Number of completed repetitions.
    #[prost(uint32, tag = "3")]
    pub completed: u32,
    /// Number of terminated repetitions.
    #[prost(uint32, tag = "4")]
    pub terminated: u32,
}

impl StoredElementInstance {
    /// The value of its records without the event type, which needs the compiled process.
    pub(crate) fn into_value(self, process: Option<&values::Process>) -> values::ProcessInstance {
        let given = self.given.unwrap_or_default();
        values::ProcessInstance {
            bpmn_process_id: process
                .map_or_else(String::new, |it| it.bpmn_process_id.clone())
                .into(),
            version: process.map_or(0, |process| process.version),
            process_definition_key: self.process_definition_key,
            process_instance_key: self.process_instance_key,
            flow_scope_key: self.flow_scope_key,
            element_type: self.element_type,
            event_type: BpmnEventType::Unspecified.into(),
            parent_process_instance_key: self.parent_process_instance_key,
            parent_element_instance_key: self.parent_element_instance_key,
            element_id: self.element_id,
            tags: given.tags,
            business_id: given.business_id,
        }
    }
}

fn by_key(key: Key) -> TableKey {
    TableKey::new(prefix::ELEMENT_INSTANCES).i64(key.0)
}

fn child_key(parent: Key, child: Key) -> TableKey {
    TableKey::new(prefix::ELEMENT_INSTANCE_CHILDREN)
        .i64(parent.0)
        .i64(child.0)
}

/// The element instance with this key.
pub fn get(state: &dyn Read, key: Key) -> Result<Option<StoredElementInstance>, StateError> {
    read(state, &by_key(key))
}

fn by_definition(definition: i64, key: Key) -> TableKey {
    TableKey::new(prefix::PROCESS_INSTANCES_BY_DEFINITION)
        .i64(definition)
        .i64(key.0)
}

/// Whether a process definition has instances.
pub(crate) fn any_of(state: &dyn Read, definition: Key) -> Result<bool, StateError> {
    let prefix = TableKey::new(prefix::PROCESS_INSTANCES_BY_DEFINITION).i64(definition.0);
    let mut any = false;
    super::scan(state, &prefix, |_, _| {
        any = true;
        Ok(Visit::Stop)
    })?;
    Ok(any)
}

/// Stores a new element instance, as a child of its flow scope.
pub(crate) fn create(txn: &mut dyn Txn, key: Key, instance: &StoredElementInstance) {
    insert(txn, &by_key(key), instance);
    if instance.flow_scope_key >= 0 {
        txn.insert(
            child_key(Key(instance.flow_scope_key), key).as_bytes(),
            Vec::new(),
        );
    } else {
        let by_definition = by_definition(instance.process_definition_key, key);
        txn.insert(by_definition.as_bytes(), Vec::new());
    }
}

/// Stores a changed element instance. `definition` is its process definition before the change.
pub(crate) fn update(
    txn: &mut dyn Txn,
    key: Key,
    instance: &StoredElementInstance,
    definition: Key,
) {
    put(txn, &by_key(key), instance);
    if instance.flow_scope_key < 0 && instance.process_definition_key != definition.0 {
        delete_value(txn, &by_definition(definition.0, key));
        let by_definition = by_definition(instance.process_definition_key, key);
        txn.insert(by_definition.as_bytes(), Vec::new());
    }
}

/// Deletes an element instance.
pub(crate) fn delete(txn: &mut dyn Txn, key: Key, flow_scope_key: Key, definition: Key) {
    delete_value(txn, &by_key(key));
    if flow_scope_key.is_some() {
        delete_value(txn, &child_key(flow_scope_key, key));
    } else {
        delete_value(txn, &by_definition(definition.0, key));
    }
}

/// The children with keys above `after`, in the order of their creation, up to `limit`.
pub fn children(
    state: &dyn Read,
    parent: Key,
    after: Key,
    limit: usize,
) -> Result<Vec<Key>, StateError> {
    let from = child_key(parent, Key(after.0 + 1));
    let to = TableKey::new(prefix::ELEMENT_INSTANCE_CHILDREN)
        .i64(parent.0)
        .end();
    let mut found = Vec::new();
    if limit == 0 {
        return Ok(found);
    }
    state.scan(
        KeyRange {
            from: from.as_bytes(),
            to: Some(&to),
        },
        &mut |key, _| {
            let mut reader = KeyReader::new(key);
            reader.i64();
            found.push(Key(reader.i64()));
            if found.len() < limit {
                Visit::Next
            } else {
                Visit::Stop
            }
        },
    )?;
    Ok(found)
}
