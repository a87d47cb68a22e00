//! What a command would do: the answer to a dry run.
//!
//! It travels between nodes. Field numbers are part of that format: add new ones, never change or
//! reuse any. A key of 0 stands for something that does not exist yet.
//!
//! **Absent on purpose**: values of variables and correlation keys. An operator may have hidden
//! them from everybody who looks at process instances.

use crate::values::{BpmnElementType, DecisionEvaluation, Identity, IncidentErrorType};

/// What a command would do to process instances of its partition.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Preview {
    /// Element instances that would begin, end or be migrated, each once.
    #[prost(message, repeated, tag = "1")]
    pub changes: Vec<ElementChange>,
    /// What would no longer be waited for.
    #[prost(message, repeated, tag = "2")]
    pub waits_ended: Vec<Wait>,
    /// What would be waited for from then on.
    #[prost(message, repeated, tag = "3")]
    pub waits_begun: Vec<Wait>,
    /// New incidents.
    #[prost(message, repeated, tag = "4")]
    pub incidents_created: Vec<PreviewedIncident>,
    /// Incidents that would be gone.
    #[prost(message, repeated, tag = "5")]
    pub incidents_resolved: Vec<PreviewedIncident>,
    /// Variables that would be created or changed.
    #[prost(message, repeated, tag = "6")]
    pub variables_changed: Vec<PreviewedVariable>,
    /// Commands that other partitions would get. What these would do is not known.
    #[prost(message, repeated, tag = "7")]
    pub sent: Vec<SentCommands>,
    /// Whether more would happen than is listed.
    #[prost(bool, tag = "8")]
    pub is_truncated: bool,
    /// The result of a decision that was evaluated with the client's own variables.
    #[prost(message, optional, boxed, tag = "9")]
    pub decision: Option<Box<DecisionEvaluation>>,
    /// For a COMMAND_DISTRIBUTION command: the channels with unacknowledged commands.
    #[prost(message, repeated, tag = "10")]
    pub backlogs: Vec<Backlog>,
    /// Jobs and timers that the target of a migration defines differently.
    #[prost(message, repeated, tag = "11")]
    pub outdated: Vec<OutdatedWait>,
    /// Whole deployments, the newest first: the answer to RESOURCE FETCH.
    #[prost(message, repeated, tag = "12")]
    pub deployed: Vec<DeployedVersion>,
    /// Gateways with waiting tokens: the answer to ACTIVATE_ELEMENT with a process instance's key.
    #[prost(message, repeated, tag = "15")]
    pub waiting_joins: Vec<WaitingJoin>,
    /// The answer to [`Identity::into_query`].
    #[prost(message, optional, boxed, tag = "20")]
    pub identity: Option<Box<Identity>>,
}

/// The progress of the channel to another partition.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub struct Backlog {
    /// The receiving partition.
    #[prost(uint32, tag = "1")]
    pub partition_id: u32,
    /// Number of the last command sent to it.
    #[prost(uint64, tag = "2")]
    pub sent: u64,
    /// Number of the last command that it has applied.
    #[prost(uint64, tag = "3")]
    pub acknowledged: u64,
}

/// A joining gateway at which tokens of one scope wait.
#[derive(Clone, PartialEq, prost::Message)]
pub struct WaitingJoin {
    /// Id of the gateway.
    #[prost(string, tag = "1")]
    pub element_id: String,
    /// Its name in the model.
    #[prost(string, optional, tag = "2")]
    pub element_name: Option<String>,
    /// Its type.
    #[prost(enumeration = "BpmnElementType", tag = "3")]
    pub element_type: i32,
    /// The element instance that holds the tokens.
    #[prost(int64, tag = "4")]
    pub scope_key: i64,
    /// All incoming sequence flows.
    #[prost(message, repeated, tag = "5")]
    pub flows: Vec<IncomingFlow>,
}

/// A sequence flow that leads to a joining gateway.
#[derive(Clone, PartialEq, prost::Message)]
pub struct IncomingFlow {
    /// Id of the flow.
    #[prost(string, tag = "1")]
    pub id: String,
    /// Id of the element that it leaves.
    #[prost(string, tag = "2")]
    pub source_id: String,
    /// Name of that element.
    #[prost(string, optional, tag = "3")]
    pub source_name: Option<String>,
    /// Number of tokens that wait on it.
    #[prost(uint32, tag = "4")]
    pub tokens: u32,
}

/// An element instance.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Place {
    /// Id of the element; for the process itself, its process id.
    #[prost(string, tag = "1")]
    pub element_id: String,
    /// Name of the element in the model; empty if it has none.
    #[prost(string, tag = "2")]
    pub element_name: String,
    /// Type of the element.
    #[prost(enumeration = "BpmnElementType", tag = "3")]
    pub element_type: i32,
    /// The element instance.
    #[prost(int64, tag = "4")]
    pub element_instance_key: i64,
    /// Its process instance.
    #[prost(int64, tag = "5")]
    pub process_instance_key: i64,
    /// The id of its process.
    #[prost(string, tag = "6")]
    pub bpmn_process_id: String,
}

/// What would become of an element instance, with the names of the REST API.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, prost::Enumeration)]
#[repr(i32)]
pub enum Fate {
    Activated = 0,
    Completed = 1,
    Terminated = 2,
    Migrated = 3,
}

impl Fate {
    /// Name in the REST API.
    pub const fn name(self) -> &'static str {
        match self {
            Fate::Activated => "ACTIVATED",
            Fate::Completed => "COMPLETED",
            Fate::Terminated => "TERMINATED",
            Fate::Migrated => "MIGRATED",
        }
    }
}

/// The change of an element instance.
#[derive(Clone, PartialEq, prost::Message)]
pub struct ElementChange {
    /// What would become of it in the end.
    #[prost(enumeration = "Fate", tag = "1")]
    pub fate: i32,
    /// The element instance.
    #[prost(message, required, tag = "2")]
    pub place: Place,
}

/// What an element instance can wait for, with the names of the REST API.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, prost::Enumeration)]
#[repr(i32)]
pub enum WaitKind {
    Job = 0,
    UserTask = 1,
    Message = 2,
    Timer = 3,
    Signal = 4,
    Condition = 5,
}

impl WaitKind {
    /// Name in the REST API.
    pub const fn name(self) -> &'static str {
        match self {
            WaitKind::Job => "JOB",
            WaitKind::UserTask => "USER_TASK",
            WaitKind::Message => "MESSAGE",
            WaitKind::Timer => "TIMER",
            WaitKind::Signal => "SIGNAL",
            WaitKind::Condition => "CONDITION",
        }
    }
}

/// Something that an element instance waits for.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Wait {
    /// What it is.
    #[prost(enumeration = "WaitKind", tag = "1")]
    pub kind: i32,
    /// Who waits.
    #[prost(message, required, tag = "2")]
    pub place: Place,
    /// The job type, the name of the message or signal, or the condition; otherwise empty.
    #[prost(string, tag = "3")]
    pub subject: String,
    /// When a timer is due, in epoch milliseconds; otherwise 0.
    #[prost(int64, tag = "4")]
    pub due_date: i64,
    /// Id of the catch event, such as a boundary event of `place`; empty for jobs and user tasks.
    #[prost(string, tag = "5")]
    pub event_id: String,
    /// Name of that event in the model; empty if it has none.
    #[prost(string, tag = "6")]
    pub event_name: String,
}

/// A job or timer that the target of a migration defines differently.
#[derive(Clone, PartialEq, prost::Message)]
pub struct OutdatedWait {
    /// The job or timer as it is now, at its element in the target.
    #[prost(message, required, tag = "1")]
    pub wait: Wait,
    /// What differs, with the names of the REST API.
    #[prost(string, repeated, tag = "2")]
    pub differences: Vec<String>,
    /// The job type in the target model; empty for a timer.
    #[prost(string, tag = "3")]
    pub target_job_type: String,
}

/// What a deployment can create, with the names of the REST API.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, prost::Enumeration)]
#[repr(i32)]
pub enum DeployedKind {
    Process = 0,
    DecisionRequirements = 1,
    Decision = 2,
    Form = 3,
    Resource = 4,
}

impl DeployedKind {
    /// Name in the REST API.
    pub const fn name(self) -> &'static str {
        match self {
            DeployedKind::Process => "PROCESS",
            DeployedKind::DecisionRequirements => "DECISION_REQUIREMENTS",
            DeployedKind::Decision => "DECISION",
            DeployedKind::Form => "FORM",
            DeployedKind::Resource => "RESOURCE",
        }
    }
}

/// A version that a deployment has created. The state has it for deployments that are undone.
#[derive(Clone, PartialEq, prost::Message)]
pub struct DeployedVersion {
    /// The deployment.
    #[prost(int64, tag = "1")]
    pub deployment_key: i64,
    /// Its tenant in stored form.
    #[prost(string, tag = "2")]
    pub tenant: String,
    /// What it is.
    #[prost(enumeration = "DeployedKind", tag = "3")]
    pub kind: i32,
    /// Its key.
    #[prost(int64, tag = "4")]
    pub key: i64,
    /// Its id.
    #[prost(string, tag = "5")]
    pub id: String,
    /// Its number.
    #[prost(int32, tag = "6")]
    pub version: i32,
    /// Its version tag; empty if there is none.
    #[prost(string, tag = "7")]
    pub version_tag: String,
    /// Whether nothing new can use it.
    #[prost(bool, tag = "8")]
    pub is_withdrawn: bool,
    /// The latest available version of its id apart from this one. Not stored.
    #[prost(int32, optional, tag = "9")]
    pub replacement: Option<i32>,
    /// The same among the versions with its tag. Not stored.
    #[prost(int32, optional, tag = "10")]
    pub tag_replacement: Option<i32>,
}

/// An incident.
#[derive(Clone, PartialEq, prost::Message)]
pub struct PreviewedIncident {
    /// Its key.
    #[prost(int64, tag = "1")]
    pub incident_key: i64,
    /// Type of the problem.
    #[prost(enumeration = "IncidentErrorType", tag = "2")]
    pub error_type: i32,
    /// Description of the problem.
    #[prost(string, tag = "3")]
    pub error_message: String,
    /// Where it is.
    #[prost(message, required, tag = "4")]
    pub place: Place,
}

/// A variable.
#[derive(Clone, PartialEq, prost::Message)]
pub struct PreviewedVariable {
    /// Its name.
    #[prost(string, tag = "1")]
    pub name: String,
    /// Whether it does not exist yet.
    #[prost(bool, tag = "2")]
    pub is_new: bool,
    /// The scope that owns it.
    #[prost(message, required, tag = "3")]
    pub scope: Place,
}

/// Equal commands for another partition.
#[derive(Clone, PartialEq, prost::Message)]
pub struct SentCommands {
    /// The partition.
    #[prost(uint32, tag = "1")]
    pub partition_id: u32,
    /// Name of their value type in the record stream.
    #[prost(string, tag = "2")]
    pub value_type: String,
    /// Name of their intent in the record stream.
    #[prost(string, tag = "3")]
    pub intent: String,
    /// How many there are.
    #[prost(uint32, tag = "4")]
    pub count: u32,
}
