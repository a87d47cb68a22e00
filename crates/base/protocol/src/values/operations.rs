//! Values of commands that operators send.

use crate::{CheckpointId, Position};

/// A checkpoint, or the outcome of its backup.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Checkpoint {
    /// Id of the checkpoint and of its backup.
    #[prost(sint64, tag = "1")]
    pub checkpoint_id: i64,
    /// Position of the checkpoint in the partition; -1 in a command.
    #[prost(sint64, tag = "2")]
    pub checkpoint_position: i64,
    /// Why the backup failed.
    #[prost(string, tag = "3")]
    pub failure_reason: String,
    /// The generation of backup ids that a checkpoint is created in, or that a reset begins.
    #[prost(uint64, tag = "4")]
    pub generation: u64,
    /// The second part of a base backup's id.
    #[prost(uint32, tag = "5")]
    pub base: u32,
}

impl Checkpoint {
    /// A value with this id, and no position.
    pub fn of(id: CheckpointId) -> Checkpoint {
        Checkpoint {
            checkpoint_id: id.number,
            base: id.base,
            checkpoint_position: Position::NONE.0,
            ..Checkpoint::default()
        }
    }

    /// Both parts of the id.
    pub const fn id(&self) -> CheckpointId {
        CheckpointId {
            number: self.checkpoint_id,
            base: self.base,
        }
    }
}

/// The deletion of a deployed resource.
#[derive(Clone, PartialEq, prost::Message)]
pub struct ResourceDeletion {
    /// Key of a process, a decision requirements graph or a form.
    #[prost(int64, tag = "1")]
    pub resource_key: i64,
    /// Whether the deployment partition has executed the deletion and distributed it to this one.
    #[prost(bool, tag = "2")]
    pub is_distributed: bool,
    /// Always set by a gateway: without it, a leader of release 0.3.0 refuses to delete a process
    /// with instances. In a distributed deletion, whether its end is reported.
    #[prost(bool, tag = "3")]
    pub can_drain: bool,
    /// The search for the ended instances of a process that are deleted, too; empty if they stay.
    #[prost(string, tag = "4")]
    pub instance_history: String,
    /// The same for the evaluations of decisions.
    #[prost(string, tag = "5")]
    pub decision_history: String,
    /// If history is deleted: whether the resource holds decisions.
    #[prost(bool, optional, tag = "6")]
    pub is_decision: Option<bool>,
    /// In events: the type of the resource.
    #[prost(string, optional, tag = "7")]
    pub resource_type: Option<String>,
    /// Its id. A command has it only to delete the history of a resource that is already deleted.
    #[prost(string, optional, tag = "8")]
    pub resource_id: Option<String>,
    /// In events: the batch operation that deletes the history, if it begins at once.
    #[prost(int64, optional, tag = "9")]
    pub batch_operation_key: Option<i64>,
    /// Whether its deployment is undone, and goes on listing it.
    #[prost(bool, tag = "10")]
    pub is_undo: bool,
}

/// The modification of a process instance.
#[derive(Clone, PartialEq, prost::Message)]
pub struct ProcessInstanceModification {
    /// The process instance.
    #[prost(int64, tag = "1")]
    pub process_instance_key: i64,
    /// Element instances to terminate.
    #[prost(message, repeated, tag = "2")]
    pub terminate_instructions: Vec<TerminateInstruction>,
    /// Elements to activate.
    #[prost(message, repeated, tag = "3")]
    pub activate_instructions: Vec<ActivateInstruction>,
    /// Element instances that end, with another element that begins for each.
    #[prost(message, repeated, tag = "4")]
    pub move_instructions: Vec<MoveInstruction>,
    /// Ids of elements of which all instances are terminated.
    #[prost(string, repeated, tag = "5")]
    pub terminate_element_ids: Vec<String>,
}

/// From where to where tokens move. Either the source's id or its key is given.
#[derive(Clone, PartialEq, prost::Message)]
pub struct MoveInstruction {
    /// The element instance that ends; 0 or less if all of an element do.
    #[prost(sint64, tag = "1")]
    pub source_element_instance_key: i64,
    /// Id of the element whose instances end.
    #[prost(string, tag = "2")]
    pub source_element_id: String,
    /// Id of the element that is activated once for each.
    #[prost(string, tag = "3")]
    pub target_element_id: String,
    /// Variables for the element and the scopes around it.
    #[prost(message, repeated, tag = "4")]
    pub variable_instructions: Vec<VariableInstruction>,
    /// As in an [`ActivateInstruction`].
    #[prost(sint64, tag = "5")]
    pub ancestor_scope_key: i64,
    /// Whether the scope is the innermost one that the source and the target have in common.
    #[prost(bool, tag = "6")]
    pub infer_ancestor_scope_from_source_hierarchy: bool,
    /// Whether the scope is that of the source.
    #[prost(bool, tag = "7")]
    pub use_source_parent_key_as_ancestor_scope_key: bool,
}

/// An element instance to terminate.
#[derive(Clone, Copy, PartialEq, prost::Message)]
pub struct TerminateInstruction {
    /// The element instance.
    #[prost(int64, tag = "1")]
    pub element_instance_key: i64,
}

/// An element to activate.
#[derive(Clone, PartialEq, prost::Message)]
pub struct ActivateInstruction {
    /// Id of the element.
    #[prost(string, tag = "1")]
    pub element_id: String,
    /// The scope in which to activate the element, or to create missing scopes around it; 0 or less
    /// if there is only one possibility.
    #[prost(sint64, tag = "2")]
    pub ancestor_scope_key: i64,
    /// Variables for the element and the scopes around it.
    #[prost(message, repeated, tag = "3")]
    pub variable_instructions: Vec<VariableInstruction>,
    /// In an event: the scopes around the element, outermost first.
    #[prost(int64, repeated, tag = "4")]
    pub ancestor_scope_keys: Vec<i64>,
}

/// Variables of one scope.
#[derive(Clone, PartialEq, prost::Message)]
pub struct VariableInstruction {
    /// Element id of the scope; empty for the process instance.
    #[prost(string, tag = "1")]
    pub element_id: String,
    /// Variables, as a JSON object.
    #[prost(string, tag = "2")]
    pub variables: String,
}

/// The migration of a process instance to another process definition.
#[derive(Clone, PartialEq, prost::Message)]
pub struct ProcessInstanceMigration {
    /// The process instance.
    #[prost(int64, tag = "1")]
    pub process_instance_key: i64,
    /// The target process definition.
    #[prost(int64, tag = "2")]
    pub target_process_definition_key: i64,
    /// Which source element becomes which target element.
    #[prost(message, repeated, tag = "3")]
    pub mapping_instructions: Vec<MappingInstruction>,
    /// Whether jobs and timers that the target defines differently are replaced.
    #[prost(bool, tag = "4")]
    pub renews: bool,
}

/// A source element and its target element.
#[derive(Clone, PartialEq, prost::Message)]
pub struct MappingInstruction {
    /// Id of an element in the current process definition.
    #[prost(string, tag = "1")]
    pub source_element_id: String,
    /// Id of an element in the target definition.
    #[prost(string, tag = "2")]
    pub target_element_id: String,
}

/// A change of the partitions' clock.
#[derive(Clone, Copy, PartialEq, prost::Message)]
pub struct Clock {
    /// The time at which it stands from now on, in epoch milliseconds, or that it shows when time
    /// was added; 0 if it is reset.
    #[prost(int64, tag = "1")]
    pub time: i64,
    /// What a client adds to it in milliseconds. In events, and from one partition to others, how far
    /// it runs ahead of the real time.
    #[prost(int64, tag = "2")]
    pub offset: i64,
}
