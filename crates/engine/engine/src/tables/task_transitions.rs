//! Changes of user tasks that wait for listeners, by the task's key.
//!
//! **Invariant**: a task has one exactly while it is marked as changing.

use prost::Message;
use skep_protocol::values::{self, JobListenerEventType};
use skep_protocol::{Actor, ActorKind, Key};
use skep_state::{Read, StateError, TableKey, Txn};

use super::{delete as delete_value, prefix, put as put_value, read};

/// A change that waits for listeners.
#[derive(Clone, PartialEq, Message)]
pub struct TaskTransition {
    /// The event for which the listeners run.
    #[prost(enumeration = "JobListenerEventType", tag = "1")]
    pub event: i32,
    /// Whether a user claims the task.
    #[prost(bool, tag = "2")]
    pub is_claim: bool,
    /// The task as it will be.
    #[prost(message, required, tag = "3")]
    pub task: values::UserTask,
    /// Number of listeners that are done.
    #[prost(uint32, tag = "4")]
    pub done: u32,
    /// Listeners of all tasks that run before those of the model.
    #[prost(message, repeated, tag = "5")]
    pub before: Vec<GlobalJob>,
    /// Listeners of all tasks that run after those of the model.
    #[prost(message, repeated, tag = "6")]
    pub after: Vec<GlobalJob>,
    /// The variables to set, if a client changes those of the task.
    #[prost(message, optional, tag = "7")]
    pub document: Option<values::VariableDocument>,
    /// Key of the events about these variables.
    #[prost(int64, tag = "8")]
    pub document_key: i64,
    /// The client that waits for the outcome.
    #[prost(message, optional, tag = "9")]
    pub asked: Option<Asked>,
    /// Whether the new task has its assignee from the model, so that no listener may change it.
    #[prost(bool, tag = "10")]
    pub has_assignee_of_model: bool,
}

/// The job of a listener of all tasks.
#[derive(Clone, PartialEq, Message)]
pub struct GlobalJob {
    /// Its type.
    #[prost(string, tag = "1")]
    pub job_type: String,
    /// Its attempts.
    #[prost(int32, tag = "2")]
    pub retries: i32,
}

/// A client that waits.
#[derive(Clone, PartialEq, Message)]
pub struct Asked {
    /// Key of the request's events.
    #[prost(int64, tag = "1")]
    pub key: i64,
    /// The request.
    #[prost(message, required, tag = "2")]
    pub request: values::AsyncRequest,
    /// Who has sent it; without an id if clients need not say it.
    #[prost(enumeration = "ActorKind", tag = "3")]
    pub actor_kind: i32,
    /// The user's name, or the client's id.
    #[prost(string, tag = "4")]
    pub actor_id: String,
    /// The MCP tool through which it was sent.
    #[prost(string, optional, tag = "5")]
    pub tool: Option<String>,
}

impl Asked {
    /// Who has sent the request, if clients have to say it.
    pub fn actor(&self) -> Option<Actor> {
        (!self.actor_id.is_empty() || self.tool.is_some()).then(|| Actor {
            kind: self.actor_kind(),
            id: self.actor_id.clone(),
            tool: self.tool.clone(),
        })
    }
}

impl TaskTransition {
    /// The state of the task in texts for users.
    pub fn state(&self) -> &'static str {
        match self.is_claim {
            true => "CLAIMING",
            false => self.event().name(),
        }
    }
}

fn by_key(task: Key) -> TableKey {
    TableKey::new(prefix::TASK_TRANSITIONS).i64(task.0)
}

/// The pending change of a task.
pub fn get(state: &dyn Read, task: Key) -> Result<Option<TaskTransition>, StateError> {
    read(state, &by_key(task))
}

/// Stores a new or changed one.
pub(crate) fn put(txn: &mut dyn Txn, task: Key, transition: &TaskTransition) {
    put_value(txn, &by_key(task), transition);
}

/// Deletes one.
pub(crate) fn delete(txn: &mut dyn Txn, task: Key) {
    delete_value(txn, &by_key(task));
}
