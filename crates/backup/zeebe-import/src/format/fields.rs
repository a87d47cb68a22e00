//! The known fields of Zeebe's larger records, in any version from 8.1 to 8.8.
//!
//! Fields that the conversion does not read repeat other rows, or matter only in commands.

/// The names of a record's fields.
pub(crate) type Fields = &'static [&'static str];

pub(crate) const POSITION: Fields = &["lastProcessPosition"];

pub(crate) const COUNTER: Fields = &["nextValue", "knownVersions"];

#[rustfmt::skip]
pub(crate) const ELEMENT_INSTANCE: Fields = &[
    "parentKey", "childCount", "childActivatedCount", "childCompletedCount", "childTerminatedCount",
    "jobKey", "multiInstanceLoopCounter", "interruptingElementId", "calledChildInstanceKey",
    "elementRecord", "activeSequenceFlows", "userTaskKey", "processDepth", "executionListenerIndex",
    "activeSequenceFlowIds", "interruptedByRuntimeInstruction", "taskListenerIndicesRecord",
    "completionConditionFulfilled",
];

pub(crate) const ELEMENT_RECORD: Fields = &["key", "state", "processInstanceRecord"];

#[rustfmt::skip]
pub(crate) const PROCESS_INSTANCE: Fields = &[
    "bpmnProcessId", "version", "processDefinitionKey", "processInstanceKey", "elementId",
    "flowScopeKey", "bpmnElementType", "parentProcessInstanceKey", "parentElementInstanceKey",
    "bpmnEventType", "tenantId", "elementInstancePath", "processDefinitionPath",
    "callingElementPath", "tags",
];

pub(crate) const VARIABLE: Fields = &["key", "value"];

#[rustfmt::skip]
pub(crate) const JOB: Fields = &[
    "deadline", "timeout", "worker", "retries", "retryBackoff", "recurringTime", "type",
    "customHeaders", "variables", "errorMessage", "errorCode", "bpmnProcessId",
    "processDefinitionVersion", "processDefinitionKey", "processInstanceKey", "elementId",
    "elementInstanceKey", "tenantId", "jobKind", "jobListenerEventType", "changedAttributes",
    "result", "tags", "isUserTaskMigration",
];

#[rustfmt::skip]
pub(crate) const INCIDENT: Fields = &[
    "errorType", "errorMessage", "bpmnProcessId", "processDefinitionKey", "processInstanceKey",
    "elementId", "elementInstanceKey", "jobKey", "variableScopeKey", "tenantId",
    "elementInstancePath", "processDefinitionPath", "callingElementPath",
];

#[rustfmt::skip]
pub(crate) const TIMER: Fields = &[
    "handlerNodeId", "processDefinitionKey", "key", "elementInstanceKey", "processInstanceKey",
    "dueDate", "repetitions", "tenantId",
];

pub(crate) const TRIGGER: Fields = &["elementId", "variables", "eventKey", "processInstanceKey"];

#[rustfmt::skip]
pub(crate) const MESSAGE: Fields = &[
    "name", "correlationKey", "timeToLive", "deadline", "variables", "messageId", "tenantId",
];

#[rustfmt::skip]
pub(crate) const MESSAGE_SUBSCRIPTION: Fields = &[
    "processInstanceKey", "elementInstanceKey", "bpmnProcessId", "messageKey", "messageName",
    "correlationKey", "interrupting", "variables", "tenantId",
];

#[rustfmt::skip]
pub(crate) const PROCESS_SUBSCRIPTION: Fields = &[
    "subscriptionPartitionId", "processInstanceKey", "elementInstanceKey", "bpmnProcessId",
    "messageKey", "messageName", "variables", "interrupting", "correlationKey", "elementId",
    "tenantId",
];

#[rustfmt::skip]
pub(crate) const MESSAGE_START: Fields = &[
    "processDefinitionKey", "bpmnProcessId", "messageName", "startEventId", "processInstanceKey",
    "messageKey", "correlationKey", "variables", "tenantId",
];

#[rustfmt::skip]
pub(crate) const SIGNAL_SUBSCRIPTION: Fields = &[
    "processDefinitionKey", "bpmnProcessId", "signalName", "catchEventId", "catchEventInstanceKey",
    "tenantId",
];

#[rustfmt::skip]
pub(crate) const USER_TASK: Fields = &[
    "userTaskKey", "assignee", "candidateGroups", "candidateUsers", "candidateGroupsList",
    "candidateUsersList", "dueDate", "followUpDate", "formKey", "variables", "processInstanceKey",
    "bpmnProcessId", "processDefinitionVersion", "processDefinitionKey", "elementId",
    "elementInstanceKey", "tenantId", "externalFormReference", "customHeaders", "changedAttributes",
    "action", "creationTimestamp", "priority", "deniedReason",
];

#[rustfmt::skip]
pub(crate) const COMPENSATION: Fields = &[
    "tenantId", "processInstanceKey", "processDefinitionKey", "compensableActivityId",
    "throwEventId", "throwEventInstanceKey", "variables", "compensationHandlerId",
    "compensationHandlerInstanceKey", "compensableActivityScopeKey",
    "compensableActivityInstanceKey",
];

#[rustfmt::skip]
pub(crate) const PROCESS: Fields = &[
    "version", "key", "bpmnProcessId", "resourceName", "resource", "state", "tenantId",
    "deploymentKey", "versionTag", "deleteHistory",
];

#[rustfmt::skip]
pub(crate) const DECISION: Fields = &[
    "decisionId", "decisionName", "version", "decisionKey", "decisionRequirementsId",
    "decisionRequirementsKey", "tenantId", "deploymentKey", "versionTag",
];

#[rustfmt::skip]
pub(crate) const REQUIREMENTS: Fields = &[
    "decisionRequirementsId", "decisionRequirementsName", "decisionRequirementsVersion",
    "decisionRequirementsKey", "resourceName", "checksum", "resource", "tenantId",
];

#[rustfmt::skip]
pub(crate) const FORM: Fields = &[
    "formId", "version", "formKey", "resourceName", "resource", "checksum", "tenantId",
    "deploymentKey", "versionTag",
];

#[rustfmt::skip]
pub(crate) const RESOURCE: Fields = &[
    "resourceId", "version", "resourceKey", "checksum", "resourceName", "tenantId", "deploymentKey",
    "versionTag", "resource",
];

#[rustfmt::skip]
pub(crate) const ROUTING: Fields = &[
    "partitions", "messageCorrelationStrategy", "hashModPartitionCount",
];
