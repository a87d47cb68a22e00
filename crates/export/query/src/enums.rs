//! Names of enumerated values, in alphabetical order: a value is stored as the index of its name,
//! and sorts like it. Indexes change with new names, so files contain the names too.

/// State of a process instance.
pub const PROCESS_INSTANCE_STATE: &[&str] = &["ACTIVE", "COMPLETED", "SUSPENDED", "TERMINATED"];

/// State of an element instance.
pub const ELEMENT_INSTANCE_STATE: &[&str] = &["ACTIVE", "COMPLETED", "TERMINATED"];

/// Type of an element.
pub const ELEMENT_TYPE: &[&str] = &[
    "AD_HOC_SUB_PROCESS",
    "AD_HOC_SUB_PROCESS_INNER_INSTANCE",
    "BOUNDARY_EVENT",
    "BUSINESS_RULE_TASK",
    "CALL_ACTIVITY",
    "END_EVENT",
    "EVENT_BASED_GATEWAY",
    "EVENT_SUB_PROCESS",
    "EXCLUSIVE_GATEWAY",
    "INCLUSIVE_GATEWAY",
    "INTERMEDIATE_CATCH_EVENT",
    "INTERMEDIATE_THROW_EVENT",
    "MANUAL_TASK",
    "MULTI_INSTANCE_BODY",
    "PARALLEL_GATEWAY",
    "PROCESS",
    "RECEIVE_TASK",
    "SCRIPT_TASK",
    "SEND_TASK",
    "SEQUENCE_FLOW",
    "SERVICE_TASK",
    "START_EVENT",
    "SUB_PROCESS",
    "TASK",
    "UNKNOWN",
    "UNSPECIFIED",
    "USER_TASK",
];

/// State of a user task.
pub const USER_TASK_STATE: &[&str] = &[
    "ASSIGNING",
    "CANCELED",
    "CANCELING",
    "COMPLETED",
    "COMPLETING",
    "CREATED",
    "CREATING",
    "FAILED",
    "UPDATING",
];

/// State of a job: named after its last event.
pub const JOB_STATE: &[&str] = &[
    "CANCELED",
    "COMPLETED",
    "CREATED",
    "ERROR_THROWN",
    "FAILED",
    "MIGRATED",
    "PRIORITY_UPDATED",
    "RETRIES_UPDATED",
    "TIMED_OUT",
    "TIMEOUT_UPDATED",
];

/// What a job is for.
pub const JOB_KIND: &[&str] = &[
    "AD_HOC_SUB_PROCESS",
    "BPMN_ELEMENT",
    "EXECUTION_LISTENER",
    "TASK_LISTENER",
];

/// The event of a job for a listener.
pub const JOB_LISTENER_EVENT_TYPE: &[&str] = &[
    "ASSIGNING",
    "BEFORE_ALL",
    "CANCEL",
    "CANCELING",
    "COMPLETING",
    "CREATING",
    "END",
    "START",
    "UNSPECIFIED",
    "UPDATING",
];

/// State of an incident.
pub const INCIDENT_STATE: &[&str] = &["ACTIVE", "MIGRATED", "PENDING", "RESOLVED", "UNKNOWN"];

/// Type of an incident.
pub const INCIDENT_ERROR_TYPE: &[&str] = &[
    "AD_HOC_SUB_PROCESS_NO_RETRIES",
    "CALLED_DECISION_ERROR",
    "CALLED_ELEMENT_ERROR",
    "CONDITION_ERROR",
    "DECISION_EVALUATION_ERROR",
    "EXECUTION_LISTENER_NO_RETRIES",
    "EXTRACT_VALUE_ERROR",
    "FORM_NOT_FOUND",
    "IO_MAPPING_ERROR",
    "JOB_NO_RETRIES",
    "MESSAGE_SIZE_EXCEEDED",
    "RESOURCE_NOT_FOUND",
    "SECRET_RESOLUTION_ERROR",
    "TASK_LISTENER_NO_RETRIES",
    "UNHANDLED_ERROR_EVENT",
    "UNKNOWN",
    "UNSPECIFIED",
];

/// What a cluster variable belongs to.
pub const CLUSTER_VARIABLE_SCOPE: &[&str] = &["GLOBAL", "TENANT"];

/// How the value of a cluster variable is read.
pub const CLUSTER_VARIABLE_KIND: &[&str] = &["JSON", "SECRET_REFERENCE"];

/// Outcome of a decision.
pub const DECISION_INSTANCE_STATE: &[&str] = &["EVALUATED", "FAILED", "UNKNOWN", "UNSPECIFIED"];

/// Kind of a decision.
pub const DECISION_DEFINITION_TYPE: &[&str] = &[
    "DECISION_TABLE",
    "LITERAL_EXPRESSION",
    "UNKNOWN",
    "UNSPECIFIED",
];

/// State of a message subscription.
pub const MESSAGE_SUBSCRIPTION_STATE: &[&str] = &["CORRELATED", "CREATED", "DELETED", "MIGRATED"];

/// What a message subscription belongs to.
pub const MESSAGE_SUBSCRIPTION_TYPE: &[&str] = &["PROCESS_EVENT", "START_EVENT"];

/// State of a process definition.
pub const PROCESS_DEFINITION_STATE: &[&str] = &["ACTIVE", "DELETED", "DRAINING"];

/// What an element instance waits for.
pub const WAIT_STATE_TYPE: &[&str] = &[
    "CONDITION",
    "JOB",
    "MESSAGE",
    "SIGNAL",
    "TIMER",
    "USER_TASK",
];

/// State of a batch operation.
pub const BATCH_OPERATION_STATE: &[&str] = &[
    "ACTIVE",
    "CANCELED",
    "COMPLETED",
    "CREATED",
    "FAILED",
    "PARTIALLY_COMPLETED",
    "SUSPENDED",
];

/// What a batch operation does to each item.
pub const BATCH_OPERATION_TYPE: &[&str] = &[
    "ADD_VARIABLE",
    "CANCEL_PROCESS_INSTANCE",
    "DELETE_DECISION_DEFINITION",
    "DELETE_DECISION_INSTANCE",
    "DELETE_PROCESS_DEFINITION",
    "DELETE_PROCESS_INSTANCE",
    "MIGRATE_PROCESS_INSTANCE",
    "MODIFY_PROCESS_INSTANCE",
    "RESOLVE_INCIDENT",
    "RESUME_PROCESS_INSTANCE",
    "SUSPEND_PROCESS_INSTANCE",
    "UPDATE_JOB",
    "UPDATE_VARIABLE",
];

/// State of an item of a batch operation.
pub const BATCH_OPERATION_ITEM_STATE: &[&str] =
    &["ACTIVE", "CANCELED", "COMPLETED", "FAILED", "SKIPPED"];

/// What a rewind has made of a part of an instance: it began after the point, or was active then.
pub const REWIND_STATE: &[&str] = &["ABANDONED", "REPLACED"];

/// Why a job has not ended.
pub const JOB_PHASE: &[&str] = &[
    "ACTIVATED",
    "BACKING_OFF",
    "INCIDENT",
    "SUSPENDED",
    "WAITING",
];

/// State of a published message.
pub const MESSAGE_STATE: &[&str] = &["BUFFERED", "CORRELATED", "CORRELATING", "EXPIRED"];

/// Who has given a command.
pub const ACTOR_TYPE: &[&str] = &["ANONYMOUS", "CLIENT", "UNKNOWN", "USER"];

/// Group of audited commands.
pub const AUDIT_CATEGORY: &[&str] = &["ADMIN", "DEPLOYED_RESOURCES", "USER_TASKS"];

/// What an audited command was about.
pub const AUDIT_ENTITY_TYPE: &[&str] = &[
    "AUTHORIZATION",
    "BATCH",
    "CLIENT",
    "DECISION",
    "GROUP",
    "INCIDENT",
    "JOB",
    "MAPPING_RULE",
    "PROCESS_INSTANCE",
    "RESOURCE",
    "ROLE",
    "TENANT",
    "USER",
    "USER_TASK",
    "VARIABLE",
];

/// What an audited command has done.
pub const AUDIT_OPERATION_TYPE: &[&str] = &[
    "ASSIGN", "CANCEL", "COMPLETE", "CREATE", "DELETE", "EVALUATE", "MIGRATE", "MODIFY", "RESOLVE",
    "RESUME", "SUSPEND", "UNASSIGN", "UNKNOWN", "UPDATE",
];

/// Where a listener of all user tasks comes from.
pub const GLOBAL_LISTENER_SOURCE: &[&str] = &["API", "CONFIGURATION"];

/// Outcome of an audited command.
pub const AUDIT_RESULT: &[&str] = &["FAIL", "SUCCESS"];

/// The index of a name, in any case.
pub fn index_of(names: &[&str], name: &str) -> Option<i64> {
    let index = names
        .iter()
        .position(|candidate| candidate.eq_ignore_ascii_case(name))?;
    Some(index as i64)
}

/// Kind of an AI agent.
pub const AGENT_TYPE: &[&str] = &["AI_AGENT_SUB_PROCESS", "AI_AGENT_TASK", "EXTERNAL_AGENT"];

/// Status of an agent instance.
pub const AGENT_STATUS: &[&str] = &[
    "COMPLETED",
    "IDLE",
    "INITIALIZING",
    "THINKING",
    "TOOL_CALLING",
    "TOOL_DISCOVERY",
    "UNKNOWN",
];

/// Role of an item of an agent's conversation.
pub const AGENT_ROLE: &[&str] = &["ASSISTANT", "CONFIGURATION", "TOOL_RESULT", "USER"];

/// Whether the job that reported such an item has completed.
pub const AGENT_COMMIT_STATUS: &[&str] = &["COMMITTED", "DISCARDED", "PENDING"];

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Entity, Kind};

    #[test]
    fn names_are_in_the_order_in_which_they_sort() {
        for entity in Entity::ALL {
            for field in entity.schema().fields {
                if let Kind::Choice(names) = field.kind {
                    assert!(names.is_sorted(), "{}", field.name);
                }
            }
        }
    }

    #[test]
    fn a_name_is_found_in_any_case() {
        assert_eq!(index_of(JOB_STATE, "failed"), Some(4));
        assert_eq!(index_of(JOB_STATE, "x"), None);
    }
}
