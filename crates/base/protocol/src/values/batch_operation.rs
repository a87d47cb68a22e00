//! Batch operations: one command for all process instances or incidents that a filter finds.

use super::{Job, MappingInstruction, Rewind, TimerUpdate};
use crate::Tenant;
use crate::access::{Forbidden, IdSet, Permission, ResourceType, Rights};

/// What a batch operation does to each item, with the names of the record stream.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, prost::Enumeration)]
#[repr(i32)]
pub enum BatchOperationType {
    Unspecified = 0,
    CancelProcessInstance = 1,
    ResolveIncident = 2,
    MigrateProcessInstance = 3,
    ModifyProcessInstance = 4,
    DeleteProcessInstance = 5,
    DeleteDecisionInstance = 6,
    SuspendProcessInstance = 7,
    ResumeProcessInstance = 8,
    UpdateJob = 9,
    UpdateTimer = 10,
    RewindProcessInstance = 11,
}

impl BatchOperationType {
    /// Name in the record stream and in the REST API.
    pub const fn name(self) -> &'static str {
        match self {
            BatchOperationType::Unspecified => "UNSPECIFIED",
            BatchOperationType::CancelProcessInstance => "CANCEL_PROCESS_INSTANCE",
            BatchOperationType::ResolveIncident => "RESOLVE_INCIDENT",
            BatchOperationType::MigrateProcessInstance => "MIGRATE_PROCESS_INSTANCE",
            // Some of Zeebe's clients cannot read a list that contains an unknown type.
            BatchOperationType::ModifyProcessInstance
            | BatchOperationType::UpdateTimer
            | BatchOperationType::RewindProcessInstance => "MODIFY_PROCESS_INSTANCE",
            BatchOperationType::DeleteProcessInstance => "DELETE_PROCESS_INSTANCE",
            BatchOperationType::DeleteDecisionInstance => "DELETE_DECISION_INSTANCE",
            BatchOperationType::SuspendProcessInstance => "SUSPEND_PROCESS_INSTANCE",
            BatchOperationType::ResumeProcessInstance => "RESUME_PROCESS_INSTANCE",
            BatchOperationType::UpdateJob => "UPDATE_JOB",
        }
    }

    /// The permission that each item requires on its process or decision.
    pub const fn item_permission(self) -> (ResourceType, Permission) {
        let permission = match self {
            Self::DeleteDecisionInstance => {
                return (
                    ResourceType::DecisionDefinition,
                    Permission::DeleteDecisionInstance,
                );
            }
            Self::CancelProcessInstance => Permission::CancelProcessInstance,
            Self::ModifyProcessInstance | Self::UpdateTimer | Self::RewindProcessInstance => {
                Permission::ModifyProcessInstance
            }
            Self::DeleteProcessInstance => Permission::DeleteProcessInstance,
            Self::SuspendProcessInstance | Self::ResumeProcessInstance => {
                Permission::SuspendProcessInstance
            }
            Self::ResolveIncident
            | Self::MigrateProcessInstance
            | Self::UpdateJob
            | Self::Unspecified => Permission::UpdateProcessInstance,
        };
        (ResourceType::ProcessDefinition, permission)
    }

    /// Requires `CREATE` on `BATCH`, or the permission to create operations of this type.
    pub fn require_creation(self, rights: &Rights) -> Result<(), Forbidden> {
        use Permission as P;
        let specific = match self {
            Self::Unspecified => P::Create,
            Self::CancelProcessInstance => P::CreateBatchOperationCancelProcessInstance,
            Self::ResolveIncident => P::CreateBatchOperationResolveIncident,
            Self::MigrateProcessInstance => P::CreateBatchOperationMigrateProcessInstance,
            Self::ModifyProcessInstance | Self::UpdateTimer | Self::RewindProcessInstance => {
                P::CreateBatchOperationModifyProcessInstance
            }
            Self::DeleteProcessInstance => P::CreateBatchOperationDeleteProcessInstance,
            Self::DeleteDecisionInstance => P::CreateBatchOperationDeleteDecisionInstance,
            Self::SuspendProcessInstance | Self::ResumeProcessInstance => {
                P::CreateBatchOperationSuspendProcessInstance
            }
            Self::UpdateJob => P::CreateBatchOperationUpdateJob,
        };
        let require = |permission| rights.require(ResourceType::Batch, permission, IdSet::WILDCARD);
        require(P::Create).or_else(|_| require(specific))
    }
}

/// The creation of a batch operation.
#[derive(Clone, PartialEq, prost::Message)]
pub struct BatchOperationCreation {
    /// The batch operation; 0 in a client's command.
    #[prost(int64, tag = "1")]
    pub batch_operation_key: i64,
    /// What is done to each item.
    #[prost(enumeration = "BatchOperationType", tag = "2")]
    pub batch_operation_type: i32,
    /// The condition on process instances or decision instances, as JSON of a search of the index.
    #[prost(string, tag = "3")]
    pub entity_filter: String,
    /// For a migration: the target process definition.
    #[prost(int64, tag = "4")]
    pub target_process_definition_key: i64,
    /// For a migration: which source element becomes which target element.
    #[prost(message, repeated, tag = "5")]
    pub mapping_instructions: Vec<MappingInstruction>,
    /// For a modification: instances of the source element end, and one of the target element
    /// begins for each.
    #[prost(message, repeated, tag = "6")]
    pub move_instructions: Vec<MappingInstruction>,
    /// The partitions that take part; empty in a client's command.
    #[prost(uint32, repeated, tag = "7")]
    pub partition_ids: Vec<u32>,
    /// The client's operation reference, for the records of all items; 0 if there is none.
    #[prost(int64, tag = "8")]
    pub operation_reference: i64,
    /// Kind of the creator, with the name that the REST API gives it; empty if it is not known.
    #[prost(string, tag = "9")]
    pub actor_type: String,
    /// Name of the creator; empty if it is not known.
    #[prost(string, tag = "10")]
    pub actor_id: String,
    /// For a change of jobs: what changes.
    #[prost(message, optional, boxed, tag = "11")]
    pub job_changes: Option<Box<Job>>,
    /// The tenants in which it selects items; empty for the default tenant alone.
    #[prost(string, repeated, tag = "12")]
    pub tenant_ids: Vec<String>,
    /// The processes or decisions on which the creator has the item permission; empty for all.
    #[prost(string, repeated, tag = "13")]
    pub permitted_ids: Vec<String>,
    /// For a change of timers: what changes.
    #[prost(message, optional, boxed, tag = "14")]
    pub timer_update: Option<Box<TimerUpdate>>,
    /// For a rewind: its instructions.
    #[prost(message, optional, boxed, tag = "16")]
    pub rewind: Option<Box<Rewind>>,
    /// The deleted definition whose history the items are.
    #[prost(message, optional, boxed, tag = "15")]
    pub history_of: Option<Box<HistoryDeletion>>,
    /// For a migration: whether jobs and timers that the target defines differently are replaced.
    #[prost(bool, tag = "17")]
    pub renews: bool,
}

impl BatchOperationCreation {
    /// Whether the caller is a member of all its tenants. For others it does not exist.
    pub fn is_within(&self, rights: &Rights) -> bool {
        match &self.tenant_ids[..] {
            [] => rights.has_tenant(&Tenant::default()),
            ids => ids.iter().all(|id| rights.tenants.contains(id)),
        }
    }
}

/// Items that a partition has found for a batch operation.
#[derive(Clone, PartialEq, prost::Message)]
pub struct BatchOperationChunk {
    /// The batch operation.
    #[prost(int64, tag = "1")]
    pub batch_operation_key: i64,
    /// The items, by ascending key.
    #[prost(message, repeated, tag = "2")]
    pub items: Vec<BatchOperationItem>,
    /// Whether the partition has no further ones.
    #[prost(bool, tag = "3")]
    pub is_last: bool,
    /// In an event: what is done to each item.
    #[prost(enumeration = "BatchOperationType", tag = "4")]
    pub batch_operation_type: i32,
}

/// An item of a batch operation.
#[derive(Clone, PartialEq, prost::Message)]
pub struct BatchOperationItem {
    /// The process instance, incident or decision instance.
    #[prost(int64, tag = "1")]
    pub item_key: i64,
    /// Its process instance; 0 if there is none.
    #[prost(int64, tag = "2")]
    pub process_instance_key: i64,
    /// The root process instance; 0 if there is none.
    #[prost(int64, tag = "3")]
    pub root_process_instance_key: i64,
    /// Its tenant in stored form. The engine does not know that of an ended instance.
    #[prost(string, tag = "4")]
    pub tenant: String,
    /// The id of its process or decision, if the operation has `permitted_ids`.
    #[prost(string, tag = "5")]
    pub resource_id: String,
    /// For a timer: its owner, as in [`TimerUpdate`].
    #[prost(int64, tag = "6")]
    pub owner_key: i64,
    /// What is deleted with a process instance.
    #[prost(message, optional, boxed, tag = "7")]
    pub dependents: Option<Box<Dependents>>,
    /// For a rewind: the time of the first record that it takes back, or the earliest possible one.
    #[prost(int64, tag = "8")]
    pub cause_time: i64,
    /// For a rewind to an element: the process instance that has activated it.
    #[prost(int64, tag = "9")]
    pub cause_instance_key: i64,
}

/// How an item of a batch operation has ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, prost::Enumeration)]
#[repr(i32)]
pub enum BatchItemResult {
    /// Its command was executed.
    Completed = 0,
    /// Its command was rejected.
    Failed = 1,
    /// The operation ended before the item's turn.
    Canceled = 2,
    /// It needed no change.
    Skipped = 3,
}

impl BatchItemResult {
    /// Name of the item's state in the REST API.
    pub const fn name(self) -> &'static str {
        match self {
            BatchItemResult::Completed => "COMPLETED",
            BatchItemResult::Failed => "FAILED",
            BatchItemResult::Canceled => "CANCELED",
            BatchItemResult::Skipped => "SKIPPED",
        }
    }
}

/// The execution of items of a batch operation.
#[derive(Clone, PartialEq, prost::Message)]
pub struct BatchOperationExecution {
    /// The batch operation.
    #[prost(int64, tag = "1")]
    pub batch_operation_key: i64,
    /// The items.
    #[prost(int64, repeated, tag = "2")]
    pub item_keys: Vec<i64>,
    /// In a command: the item's process instance; 0 if there is none.
    #[prost(int64, tag = "3")]
    pub process_instance_key: i64,
    /// In an event, or the command for a rewind without `past`: how the items have ended.
    #[prost(enumeration = "BatchItemResult", tag = "4")]
    pub result: i32,
    /// Why the items have failed, or were skipped.
    #[prost(string, tag = "5")]
    pub error_message: String,
    /// The instance as it was at the point of a rewind. A record has it only if it is small.
    #[prost(bytes = "vec", tag = "6")]
    pub past: Vec<u8>,
}

/// A command to a whole batch operation, or its end.
#[derive(Clone, PartialEq, prost::Message)]
pub struct BatchOperationLifecycleManagement {
    /// The batch operation.
    #[prost(int64, tag = "1")]
    pub batch_operation_key: i64,
    /// Partitions that could not take part.
    #[prost(message, repeated, tag = "2")]
    pub errors: Vec<BatchOperationError>,
}

/// Why a partition cannot take part in a batch operation.
#[derive(Clone, PartialEq, prost::Message)]
pub struct BatchOperationError {
    /// The partition.
    #[prost(uint32, tag = "1")]
    pub partition_id: u32,
    /// Type, with the name that the REST API gives it.
    #[prost(string, tag = "2")]
    pub error_type: String,
    /// What happened.
    #[prost(string, tag = "3")]
    pub message: String,
}

/// The progress of one partition, for the partition that has created the batch operation.
#[derive(Clone, PartialEq, prost::Message)]
pub struct BatchOperationPartitionLifecycle {
    /// The batch operation.
    #[prost(int64, tag = "1")]
    pub batch_operation_key: i64,
    /// The partition that reports; 0 if it has not passed this on yet.
    #[prost(uint32, tag = "2")]
    pub source_partition_id: u32,
    /// Number of items: in a command those of the partition, in an event those of all partitions.
    #[prost(uint64, tag = "3")]
    pub total: u64,
    /// How many of them are completed.
    #[prost(uint64, tag = "4")]
    pub completed: u64,
    /// How many of them have failed.
    #[prost(uint64, tag = "5")]
    pub failed: u64,
    /// Why partitions cannot take part: in a command of this partition, in an event of all.
    #[prost(message, repeated, tag = "6")]
    pub errors: Vec<BatchOperationError>,
}

/// The removal of an ended instance from what can be searched.
#[derive(Clone, PartialEq, prost::Message)]
pub struct HistoryDeletion {
    /// The process instance or decision instance.
    #[prost(int64, tag = "1")]
    pub resource_key: i64,
    /// Whether it is a decision instance.
    #[prost(bool, tag = "2")]
    pub is_decision: bool,
    /// Whether it is the definition instead, all of whose instances have been deleted.
    #[prost(bool, tag = "3")]
    pub is_definition: bool,
    /// What is deleted with a process instance.
    #[prost(message, optional, boxed, tag = "4")]
    pub dependents: Option<Box<Dependents>>,
    /// Whether it repeats a deletion of an abandoned timeline.
    #[prost(bool, tag = "5")]
    pub is_repeated: bool,
}

/// What belongs to an ended process instance. Only the index knows it.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct Dependents {
    /// The instances that it has called, directly or not.
    #[prost(int64, repeated, tag = "1")]
    pub instances: Vec<i64>,
    /// The messages that it and these have received.
    #[prost(int64, repeated, tag = "2")]
    pub messages: Vec<i64>,
    /// Whether the index had not seen its end, so that there may be more.
    #[prost(bool, tag = "3")]
    pub is_running: bool,
    /// Whether only `messages` are deleted, ahead of an instance with too many for one command.
    #[prost(bool, tag = "4")]
    pub only_messages: bool,
}

impl HistoryDeletion {
    /// The called instances that are deleted too.
    pub fn called(&self) -> &[i64] {
        self.dependents.as_ref().map_or(&[], |it| &it.instances)
    }

    /// Whether the instance itself stays.
    pub fn only_messages(&self) -> bool {
        self.dependents.as_ref().is_some_and(|it| it.only_messages)
    }

    /// The messages that are deleted too.
    pub fn messages(&self) -> &[i64] {
        self.dependents.as_ref().map_or(&[], |it| &it.messages)
    }
}
