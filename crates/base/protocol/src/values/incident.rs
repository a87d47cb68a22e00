//! Incidents and processing errors.

/// Type of an incident, with the names of the record stream.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, prost::Enumeration)]
#[repr(i32)]
pub enum IncidentErrorType {
    Unknown = 0,
    IoMappingError = 1,
    JobNoRetries = 2,
    ConditionError = 3,
    ExtractValueError = 4,
    CalledElementError = 5,
    UnhandledErrorEvent = 6,
    MessageSizeExceeded = 7,
    CalledDecisionError = 8,
    DecisionEvaluationError = 9,
    FormNotFound = 10,
    ExecutionListenerNoRetries = 11,
    AdHocSubProcessNoRetries = 13,
    ResourceNotFound = 14,
    SecretResolutionError = 15,
    TaskListenerNoRetries = 12,
}

impl IncidentErrorType {
    /// Name in the record stream and in the REST API.
    pub const fn name(self) -> &'static str {
        match self {
            IncidentErrorType::Unknown => "UNKNOWN",
            IncidentErrorType::IoMappingError => "IO_MAPPING_ERROR",
            IncidentErrorType::JobNoRetries => "JOB_NO_RETRIES",
            IncidentErrorType::ConditionError => "CONDITION_ERROR",
            IncidentErrorType::ExtractValueError => "EXTRACT_VALUE_ERROR",
            IncidentErrorType::CalledElementError => "CALLED_ELEMENT_ERROR",
            IncidentErrorType::UnhandledErrorEvent => "UNHANDLED_ERROR_EVENT",
            IncidentErrorType::MessageSizeExceeded => "MESSAGE_SIZE_EXCEEDED",
            IncidentErrorType::CalledDecisionError => "CALLED_DECISION_ERROR",
            IncidentErrorType::DecisionEvaluationError => "DECISION_EVALUATION_ERROR",
            IncidentErrorType::FormNotFound => "FORM_NOT_FOUND",
            IncidentErrorType::ResourceNotFound => "RESOURCE_NOT_FOUND",
            IncidentErrorType::ExecutionListenerNoRetries => "EXECUTION_LISTENER_NO_RETRIES",
            IncidentErrorType::AdHocSubProcessNoRetries => "AD_HOC_SUB_PROCESS_NO_RETRIES",
            IncidentErrorType::SecretResolutionError => "SECRET_RESOLUTION_ERROR",
            IncidentErrorType::TaskListenerNoRetries => "TASK_LISTENER_NO_RETRIES",
        }
    }
}

/// A problem that an operator has to solve before an element can continue.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Incident {
    /// Type of the problem.
    #[prost(enumeration = "IncidentErrorType", tag = "1")]
    pub error_type: i32,
    /// Description of the problem.
    #[prost(string, tag = "2")]
    pub error_message: String,
    /// Process id.
    #[prost(string, tag = "3")]
    pub bpmn_process_id: String,
    /// Process definition.
    #[prost(int64, tag = "4")]
    pub process_definition_key: i64,
    /// Process instance.
    #[prost(int64, tag = "5")]
    pub process_instance_key: i64,
    /// Element id.
    #[prost(string, tag = "6")]
    pub element_id: String,
    /// Element instance.
    #[prost(int64, tag = "7")]
    pub element_instance_key: i64,
    /// The failed job; -1 if the incident has no job.
    #[prost(sint64, tag = "8")]
    pub job_key: i64,
    /// Scope whose variables have to be corrected.
    #[prost(int64, tag = "9")]
    pub variable_scope_key: i64,
}

/// An unexpected processing error, after which the process instance is banned.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Error {
    /// Description of the error.
    #[prost(string, tag = "1")]
    pub exception_message: String,
    /// Details for the developers.
    #[prost(string, tag = "2")]
    pub stacktrace: String,
    /// Position of the command.
    #[prost(sint64, tag = "3")]
    pub error_event_position: i64,
    /// The banned instance; -1 if there is none.
    #[prost(sint64, tag = "4")]
    pub process_instance_key: i64,
}
