//! Enumerated values of records as indexes of their names, computed when the program is compiled.

use skep_protocol::values::{BpmnElementType, IncidentErrorType, JobKind, JobListenerEventType};
use skep_query::enums;

/// The index of a name. An unknown one does not compile.
pub(super) const fn choice(names: &[&str], name: &str) -> i64 {
    let mut index = 0;
    while index < names.len() {
        if are_equal(names[index].as_bytes(), name.as_bytes()) {
            return index as i64;
        }
        index += 1;
    }
    panic!("there is no such name")
}

const fn are_equal(a: &[u8], b: &[u8]) -> bool {
    let mut index = 0;
    while index < a.len() && index < b.len() && a[index] == b[index] {
        index += 1;
    }
    index == a.len() && index == b.len()
}

/// Declares a function from an enumeration to the indexes of its variants' names.
macro_rules! choices {
    ($(#[$doc:meta])* $function:ident($type:ident) of $names:ident { $( $variant:ident = $name:literal ),+ $(,)? }) => {
        $(#[$doc])*
        pub(super) const fn $function(value: $type) -> i64 {
            match value { $( $type::$variant => const { choice(enums::$names, $name) } ),+ }
        }
    };
}

choices! {
    /// The type of an element.
    element_type(BpmnElementType) of ELEMENT_TYPE {
        Unspecified = "UNSPECIFIED", Process = "PROCESS", SubProcess = "SUB_PROCESS",
        EventSubProcess = "EVENT_SUB_PROCESS", StartEvent = "START_EVENT",
        IntermediateCatchEvent = "INTERMEDIATE_CATCH_EVENT", IntermediateThrowEvent = "INTERMEDIATE_THROW_EVENT",
        BoundaryEvent = "BOUNDARY_EVENT", EndEvent = "END_EVENT", ServiceTask = "SERVICE_TASK",
        ReceiveTask = "RECEIVE_TASK", UserTask = "USER_TASK", ManualTask = "MANUAL_TASK", Task = "TASK",
        ExclusiveGateway = "EXCLUSIVE_GATEWAY", ParallelGateway = "PARALLEL_GATEWAY",
        EventBasedGateway = "EVENT_BASED_GATEWAY", InclusiveGateway = "INCLUSIVE_GATEWAY",
        SequenceFlow = "SEQUENCE_FLOW", MultiInstanceBody = "MULTI_INSTANCE_BODY",
        CallActivity = "CALL_ACTIVITY", BusinessRuleTask = "BUSINESS_RULE_TASK",
        ScriptTask = "SCRIPT_TASK", SendTask = "SEND_TASK", AdHocSubProcess = "AD_HOC_SUB_PROCESS",
        AdHocSubProcessInnerInstance = "AD_HOC_SUB_PROCESS_INNER_INSTANCE",
    }
}

choices! {
    /// What a job is for.
    job_kind(JobKind) of JOB_KIND {
        BpmnElement = "BPMN_ELEMENT", ExecutionListener = "EXECUTION_LISTENER", TaskListener = "TASK_LISTENER",
        AdHocSubProcess = "AD_HOC_SUB_PROCESS",
    }
}

choices! {
    /// The event of a listener.
    listener_event(JobListenerEventType) of JOB_LISTENER_EVENT_TYPE {
        Unspecified = "UNSPECIFIED", Start = "START", End = "END", Creating = "CREATING", Assigning = "ASSIGNING",
        Updating = "UPDATING", Completing = "COMPLETING", Canceling = "CANCELING", BeforeAll = "BEFORE_ALL", Cancel = "CANCEL",
    }
}

choices! {
    /// The type of an incident.
    incident_type(IncidentErrorType) of INCIDENT_ERROR_TYPE {
        Unknown = "UNKNOWN", IoMappingError = "IO_MAPPING_ERROR", JobNoRetries = "JOB_NO_RETRIES",
        ConditionError = "CONDITION_ERROR", ExtractValueError = "EXTRACT_VALUE_ERROR",
        CalledElementError = "CALLED_ELEMENT_ERROR", UnhandledErrorEvent = "UNHANDLED_ERROR_EVENT",
        MessageSizeExceeded = "MESSAGE_SIZE_EXCEEDED", CalledDecisionError = "CALLED_DECISION_ERROR",
        DecisionEvaluationError = "DECISION_EVALUATION_ERROR", FormNotFound = "FORM_NOT_FOUND",
        ExecutionListenerNoRetries = "EXECUTION_LISTENER_NO_RETRIES", ResourceNotFound = "RESOURCE_NOT_FOUND",
        TaskListenerNoRetries = "TASK_LISTENER_NO_RETRIES", AdHocSubProcessNoRetries = "AD_HOC_SUB_PROCESS_NO_RETRIES",
        SecretResolutionError = "SECRET_RESOLUTION_ERROR",
    }
}
