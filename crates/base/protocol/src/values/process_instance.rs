//! Process instances, their elements, their creation and their result.

use crate::Name;
use crate::trace::TraceContext;

/// Type of a BPMN element, with the names of the record stream.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, prost::Enumeration)]
#[repr(i32)]
pub enum BpmnElementType {
    Unspecified = 0,
    Process = 1,
    SubProcess = 2,
    EventSubProcess = 3,
    StartEvent = 4,
    IntermediateCatchEvent = 5,
    IntermediateThrowEvent = 6,
    BoundaryEvent = 7,
    EndEvent = 8,
    ServiceTask = 9,
    ReceiveTask = 10,
    UserTask = 11,
    ManualTask = 12,
    Task = 13,
    ExclusiveGateway = 14,
    ParallelGateway = 15,
    EventBasedGateway = 16,
    InclusiveGateway = 17,
    SequenceFlow = 18,
    MultiInstanceBody = 19,
    CallActivity = 20,
    BusinessRuleTask = 21,
    ScriptTask = 22,
    SendTask = 23,
    AdHocSubProcess = 24,
    AdHocSubProcessInnerInstance = 25,
}

impl BpmnElementType {
    /// Name in the record stream and in texts for users.
    pub const fn name(self) -> &'static str {
        match self {
            BpmnElementType::Unspecified => "UNSPECIFIED",
            BpmnElementType::Process => "PROCESS",
            BpmnElementType::SubProcess => "SUB_PROCESS",
            BpmnElementType::EventSubProcess => "EVENT_SUB_PROCESS",
            BpmnElementType::StartEvent => "START_EVENT",
            BpmnElementType::IntermediateCatchEvent => "INTERMEDIATE_CATCH_EVENT",
            BpmnElementType::IntermediateThrowEvent => "INTERMEDIATE_THROW_EVENT",
            BpmnElementType::BoundaryEvent => "BOUNDARY_EVENT",
            BpmnElementType::EndEvent => "END_EVENT",
            BpmnElementType::ServiceTask => "SERVICE_TASK",
            BpmnElementType::ReceiveTask => "RECEIVE_TASK",
            BpmnElementType::UserTask => "USER_TASK",
            BpmnElementType::ManualTask => "MANUAL_TASK",
            BpmnElementType::Task => "TASK",
            BpmnElementType::ExclusiveGateway => "EXCLUSIVE_GATEWAY",
            BpmnElementType::ParallelGateway => "PARALLEL_GATEWAY",
            BpmnElementType::EventBasedGateway => "EVENT_BASED_GATEWAY",
            BpmnElementType::InclusiveGateway => "INCLUSIVE_GATEWAY",
            BpmnElementType::SequenceFlow => "SEQUENCE_FLOW",
            BpmnElementType::MultiInstanceBody => "MULTI_INSTANCE_BODY",
            BpmnElementType::CallActivity => "CALL_ACTIVITY",
            BpmnElementType::BusinessRuleTask => "BUSINESS_RULE_TASK",
            BpmnElementType::ScriptTask => "SCRIPT_TASK",
            BpmnElementType::SendTask => "SEND_TASK",
            BpmnElementType::AdHocSubProcess => "AD_HOC_SUB_PROCESS",
            BpmnElementType::AdHocSubProcessInnerInstance => "AD_HOC_SUB_PROCESS_INNER_INSTANCE",
        }
    }
}

/// Type of a BPMN event, with the names of the record stream.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, prost::Enumeration)]
#[repr(i32)]
pub enum BpmnEventType {
    Unspecified = 0,
    None = 1,
    Message = 2,
    Timer = 3,
    Error = 4,
    Signal = 5,
    Escalation = 6,
    Link = 7,
    Terminate = 8,
    Compensation = 9,
    Conditional = 10,
}

impl BpmnEventType {
    /// Name in the record stream.
    pub const fn name(self) -> &'static str {
        match self {
            BpmnEventType::Unspecified => "UNSPECIFIED",
            BpmnEventType::None => "NONE",
            BpmnEventType::Message => "MESSAGE",
            BpmnEventType::Timer => "TIMER",
            BpmnEventType::Error => "ERROR",
            BpmnEventType::Signal => "SIGNAL",
            BpmnEventType::Escalation => "ESCALATION",
            BpmnEventType::Link => "LINK",
            BpmnEventType::Terminate => "TERMINATE",
            BpmnEventType::Compensation => "COMPENSATION",
            BpmnEventType::Conditional => "CONDITIONAL",
        }
    }
}

/// A process instance or one of its element instances.
#[derive(Clone, PartialEq, prost::Message)]
#[prost(prost_path = "crate::with_names")]
pub struct ProcessInstance {
    /// Process id.
    #[prost(bytes, tag = "1")]
    pub bpmn_process_id: Name,
    /// Version of the process.
    #[prost(int32, tag = "2")]
    pub version: i32,
    /// Process definition.
    #[prost(int64, tag = "3")]
    pub process_definition_key: i64,
    /// Process instance.
    #[prost(int64, tag = "4")]
    pub process_instance_key: i64,
    /// Element id; for the process itself, its process id.
    #[prost(bytes, tag = "5")]
    pub element_id: Name,
    /// The containing scope; -1 for the process instance itself.
    #[prost(sint64, tag = "6")]
    pub flow_scope_key: i64,
    /// Type of the element.
    #[prost(enumeration = "BpmnElementType", tag = "7")]
    pub element_type: i32,
    /// Type of the event.
    #[prost(enumeration = "BpmnEventType", tag = "8")]
    pub event_type: i32,
    /// Calling process instance; -1 if there is none.
    #[prost(sint64, tag = "9")]
    pub parent_process_instance_key: i64,
    /// Calling element instance; -1 if there is none.
    #[prost(sint64, tag = "10")]
    pub parent_element_instance_key: i64,
    /// Tags that a client has given to the process instance.
    #[prost(string, repeated, tag = "11")]
    pub tags: Vec<String>,
    /// Business id that a client has given to the process instance; empty if there is none.
    #[prost(string, tag = "12")]
    pub business_id: String,
}

/// The business id that a running process instance gets.
#[derive(Clone, PartialEq, prost::Message)]
pub struct ProcessInstanceBusinessId {
    /// Process instance.
    #[prost(int64, tag = "1")]
    pub process_instance_key: i64,
    /// The business id.
    #[prost(string, tag = "2")]
    pub business_id: String,
    /// Process id; only in an event.
    #[prost(string, tag = "3")]
    pub bpmn_process_id: String,
    /// Process definition; only in an event.
    #[prost(int64, tag = "4")]
    pub process_definition_key: i64,
}

/// The creation of a process instance; an event has the resolved process definition.
#[derive(Clone, PartialEq, prost::Message)]
pub struct ProcessInstanceCreation {
    /// Process id; empty if the key is given.
    #[prost(string, tag = "1")]
    pub bpmn_process_id: String,
    /// Version; negative for the latest.
    #[prost(sint32, tag = "2")]
    pub version: i32,
    /// Process definition.
    #[prost(sint64, tag = "3")]
    pub process_definition_key: i64,
    /// The created instance.
    #[prost(sint64, tag = "4")]
    pub process_instance_key: i64,
    /// Variables, as a JSON object.
    #[prost(string, tag = "5")]
    pub variables: String,
    /// Ids of the elements to start at; empty to start at the none start event.
    #[prost(string, repeated, tag = "6")]
    pub start_instructions: Vec<String>,
    /// If the client waits for the result: names of the variables to return; empty for all.
    #[prost(string, repeated, tag = "7")]
    pub fetch_variables: Vec<String>,
    /// Tags that a client has given to the process instance.
    #[prost(string, repeated, tag = "8")]
    pub tags: Vec<String>,
    /// Business id that a client has given to the process instance; empty if there is none.
    #[prost(string, tag = "9")]
    pub business_id: String,
    /// Ids of the elements after which the instance is terminated.
    #[prost(string, repeated, tag = "10")]
    pub terminate_after: Vec<String>,
    /// In a client's command: an ended instance that comes back, as the engine has taken it out of a
    /// backup. Such a command names no process, so that releases without this field refuse it.
    #[prost(bytes = "vec", tag = "11")]
    pub past: Vec<u8>,
    /// Version tag: the latest version with it is meant; empty if the version is given.
    #[prost(string, tag = "12")]
    pub version_tag: String,
    /// Never in a record: the client's span.
    #[prost(message, optional, boxed, tag = "13")]
    pub trace_parent: Option<Box<TraceContext>>,
}

impl ProcessInstanceCreation {
    /// Whether the event with this key is that of a start event, and not of a client's command.
    pub fn is_by_event(&self, key: crate::Key) -> bool {
        key.0 == self.process_instance_key
    }

    /// The same for records: without the content of an instance that comes back, and without the
    /// client's span.
    pub fn without_past(&self) -> ProcessInstanceCreation {
        ProcessInstanceCreation {
            bpmn_process_id: self.bpmn_process_id.clone(),
            variables: self.variables.clone(),
            start_instructions: self.start_instructions.clone(),
            fetch_variables: self.fetch_variables.clone(),
            tags: self.tags.clone(),
            business_id: self.business_id.clone(),
            terminate_after: self.terminate_after.clone(),
            past: Vec::new(),
            version_tag: self.version_tag.clone(),
            trace_parent: None,
            ..*self
        }
    }
}

/// An instruction of a client that has ended a process instance.
#[derive(Clone, PartialEq, prost::Message)]
pub struct RuntimeInstruction {
    /// The process instance.
    #[prost(int64, tag = "1")]
    pub process_instance_key: i64,
    /// Id of the element after which it is terminated.
    #[prost(string, tag = "2")]
    pub element_id: String,
}

/// The result of a process instance, for a client that waits for it.
#[derive(Clone, PartialEq, prost::Message)]
pub struct ProcessInstanceResult {
    /// Process id.
    #[prost(string, tag = "1")]
    pub bpmn_process_id: String,
    /// Version of the process.
    #[prost(int32, tag = "2")]
    pub version: i32,
    /// Process definition.
    #[prost(int64, tag = "3")]
    pub process_definition_key: i64,
    /// The process instance.
    #[prost(int64, tag = "4")]
    pub process_instance_key: i64,
    /// Variables of the process instance, as a JSON object.
    #[prost(string, tag = "5")]
    pub variables: String,
    /// Tags that a client has given to the process instance.
    #[prost(string, repeated, tag = "6")]
    pub tags: Vec<String>,
    /// Business id that a client has given to the process instance; empty if there is none.
    #[prost(string, tag = "7")]
    pub business_id: String,
}

/// A trigger queued for an event scope.
#[derive(Clone, PartialEq, prost::Message)]
pub struct ProcessEvent {
    /// The event scope.
    #[prost(int64, tag = "1")]
    pub scope_key: i64,
    /// Id of the triggered element.
    #[prost(string, tag = "2")]
    pub target_element_id: String,
    /// Variables, as a JSON object.
    #[prost(string, tag = "3")]
    pub variables: String,
    /// Process definition.
    #[prost(int64, tag = "4")]
    pub process_definition_key: i64,
    /// Process instance.
    #[prost(sint64, tag = "5")]
    pub process_instance_key: i64,
}

/// Element instances of one scope, processed in portions.
#[derive(Clone, PartialEq, prost::Message)]
pub struct ProcessInstanceBatch {
    /// Process instance.
    #[prost(int64, tag = "1")]
    pub process_instance_key: i64,
    /// The scope.
    #[prost(int64, tag = "2")]
    pub batch_element_instance_key: i64,
    /// Number of remaining instances.
    #[prost(sint64, tag = "3")]
    pub index: i64,
}
