//! Jobs and batches of jobs.

use super::{SecretPlace, UserTask};
use crate::Name;

/// A job: work for a worker, on which an element waits.
#[derive(Clone, PartialEq, prost::Message)]
#[prost(prost_path = "crate::with_names")]
pub struct Job {
    /// Job type, by which workers request jobs.
    #[prost(bytes, tag = "1")]
    pub job_type: Name,
    /// Remaining attempts.
    #[prost(int32, tag = "2")]
    pub retries: i32,
    /// When the activation times out, in epoch milliseconds; -1 if the job is not activated.
    #[prost(sint64, tag = "3")]
    pub deadline: i64,
    /// Worker that activated it.
    #[prost(bytes, tag = "4")]
    pub worker: Name,
    /// Timeout of the activation, in milliseconds.
    #[prost(int64, tag = "5")]
    pub timeout: i64,
    /// Custom headers from the model, as a JSON object.
    #[prost(string, tag = "6")]
    pub custom_headers: String,
    /// Variables, as a JSON object; when a worker completes or fails the job or throws an error,
    /// the variables that it sends.
    #[prost(string, tag = "7")]
    pub variables: String,
    /// The worker's error message.
    #[prost(string, tag = "8")]
    pub error_message: String,
    /// Code of a thrown error.
    #[prost(string, tag = "9")]
    pub error_code: String,
    /// Delay before the next attempt, in milliseconds.
    #[prost(int64, tag = "10")]
    pub retry_back_off: i64,
    /// When the next attempt is possible, in epoch milliseconds; -1 if there is no delay.
    #[prost(sint64, tag = "11")]
    pub recurring_time: i64,
    /// Id of the waiting element.
    #[prost(bytes, tag = "12")]
    pub element_id: Name,
    /// Element instance.
    #[prost(int64, tag = "13")]
    pub element_instance_key: i64,
    /// Process instance.
    #[prost(int64, tag = "14")]
    pub process_instance_key: i64,
    /// Process id.
    #[prost(bytes, tag = "15")]
    pub bpmn_process_id: Name,
    /// Version of the process.
    #[prost(int32, tag = "16")]
    pub process_definition_version: i32,
    /// Process definition.
    #[prost(int64, tag = "17")]
    pub process_definition_key: i64,
    /// Purpose of the job, see [`JobKind`].
    #[prost(enumeration = "JobKind", tag = "18")]
    pub kind: i32,
    /// For an execution listener: the event, see [`JobListenerEventType`].
    #[prost(enumeration = "JobListenerEventType", tag = "19")]
    pub listener_event_type: i32,
    /// Tags that a client has given to the process instance.
    #[prost(string, repeated, tag = "20")]
    pub tags: Vec<String>,
    /// Business id that a client has given to the process instance; empty if there is none.
    #[prost(string, tag = "21")]
    pub business_id: String,
    /// What the worker of a task listener or of an ad-hoc sub-process has decided.
    #[prost(message, optional, boxed, tag = "22")]
    pub result: Option<Box<JobResult>>,
    /// Jobs with a higher priority are handed out first.
    #[prost(sint32, tag = "23")]
    pub priority: i32,
    /// Token of the latest activation, if the worker has asked for one; in a command, the worker's.
    #[prost(string, tag = "24")]
    pub lease_token: String,
    /// For a task listener: the task with what is to become of it.
    #[prost(message, optional, boxed, tag = "25")]
    pub user_task: Option<Box<UserTask>>,
    /// In UPDATE and UPDATED: which attributes change, with the names of the record stream.
    #[prost(string, repeated, tag = "26")]
    pub changed_attributes: Vec<String>,
    /// Texts in its variables for which the worker gets the values of secrets.
    #[prost(message, repeated, tag = "27")]
    pub secret_references: Vec<SecretPlace>,
    /// Its tenant, in the [stored form](crate::Tenant::stored).
    #[prost(bytes, tag = "28")]
    pub tenant: Name,
    /// Only in CANCELED: whether a migration replaces the job by a user task.
    #[prost(bool, tag = "29")]
    pub is_user_task_migration: bool,
    /// In a FAIL command: no worker has received the job, so no back-off policy applies.
    #[prost(bool, tag = "30")]
    pub is_undelivered: bool,
    /// Only in a traced process instance: the number of its activations.
    #[prost(uint32, tag = "31")]
    pub attempt: u32,
    /// Only in a traced process instance: the time of its last activation, in epoch milliseconds.
    #[prost(int64, tag = "32")]
    pub activated_at: i64,
}

/// Names of a job's attributes that clients can change.
pub mod job_attributes {
    /// Remaining attempts.
    pub const RETRIES: &str = "retries";
    /// How long the job stays with its worker from now on.
    pub const TIMEOUT: &str = "timeout";
    /// How soon it is handed out.
    pub const PRIORITY: &str = "priority";
    /// The end of its back-off, which becomes the present.
    pub const RECURRING_TIME: &str = "recurringTime";
}

/// What the worker of a task listener or of an ad-hoc sub-process has decided.
#[derive(Clone, PartialEq, prost::Message)]
pub struct JobResult {
    /// Whether this is about an ad-hoc sub-process; otherwise it is about a user task.
    #[prost(bool, tag = "1")]
    pub is_ad_hoc: bool,
    /// Whether the user task stays as it is.
    #[prost(bool, tag = "2")]
    pub denied: bool,
    /// Why it stays as it is.
    #[prost(string, tag = "3")]
    pub denied_reason: String,
    /// Names of the corrected attributes, as in the record stream.
    #[prost(string, repeated, tag = "4")]
    pub corrected_attributes: Vec<String>,
    /// The values of the corrected attributes.
    #[prost(message, optional, tag = "5")]
    pub corrections: Option<UserTask>,
    /// Elements to activate in the ad-hoc sub-process.
    #[prost(message, repeated, tag = "6")]
    pub activate_elements: Vec<ActivateElement>,
    /// Whether the ad-hoc sub-process has reached its aim.
    #[prost(bool, tag = "7")]
    pub is_completion_condition_fulfilled: bool,
    /// Whether what still runs in the ad-hoc sub-process is terminated.
    #[prost(bool, tag = "8")]
    pub is_cancel_remaining_instances: bool,
}

/// An element to activate in an ad-hoc sub-process.
#[derive(Clone, PartialEq, prost::Message)]
pub struct ActivateElement {
    /// Its id.
    #[prost(string, tag = "1")]
    pub element_id: String,
    /// Variables of this activation, as a JSON object.
    #[prost(string, tag = "2")]
    pub variables: String,
}

/// Purpose of a job, with the names of the record stream.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, prost::Enumeration)]
#[repr(i32)]
pub enum JobKind {
    BpmnElement = 0,
    ExecutionListener = 1,
    TaskListener = 2,
    AdHocSubProcess = 3,
}

/// Event of a listener, with the names of the record stream.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, prost::Enumeration)]
#[repr(i32)]
pub enum JobListenerEventType {
    Unspecified = 0,
    Start = 1,
    End = 2,
    Creating = 3,
    Assigning = 4,
    Updating = 5,
    Completing = 6,
    Canceling = 7,
    BeforeAll = 8,
    Cancel = 9,
}

impl JobKind {
    /// Name in the record stream and for clients.
    pub const fn name(self) -> &'static str {
        match self {
            JobKind::BpmnElement => "BPMN_ELEMENT",
            JobKind::ExecutionListener => "EXECUTION_LISTENER",
            JobKind::TaskListener => "TASK_LISTENER",
            JobKind::AdHocSubProcess => "AD_HOC_SUB_PROCESS",
        }
    }
}

impl JobListenerEventType {
    /// Name in the record stream and for clients.
    pub const fn name(self) -> &'static str {
        match self {
            JobListenerEventType::Unspecified => "UNSPECIFIED",
            JobListenerEventType::Start => "START",
            JobListenerEventType::End => "END",
            JobListenerEventType::Creating => "CREATING",
            JobListenerEventType::Assigning => "ASSIGNING",
            JobListenerEventType::Updating => "UPDATING",
            JobListenerEventType::Completing => "COMPLETING",
            JobListenerEventType::Canceling => "CANCELING",
            JobListenerEventType::BeforeAll => "BEFORE_ALL",
            JobListenerEventType::Cancel => "CANCEL",
        }
    }
}

/// Jobs activated together: the request as a command, the activated jobs as an event.
#[derive(Clone, PartialEq, prost::Message)]
pub struct JobBatch {
    /// Requested job type.
    #[prost(string, tag = "1")]
    pub job_type: String,
    /// Name of the worker.
    #[prost(string, tag = "2")]
    pub worker: String,
    /// Timeout of the activation, in milliseconds.
    #[prost(int64, tag = "3")]
    pub timeout: i64,
    /// Maximum number of jobs.
    #[prost(int32, tag = "4")]
    pub max_jobs_to_activate: i32,
    /// Names of the variables to fetch; empty for all.
    #[prost(string, repeated, tag = "5")]
    pub fetch_variables: Vec<String>,
    /// The activated jobs, in order.
    #[prost(message, repeated, tag = "6")]
    pub jobs: Vec<ActivatedJob>,
    /// Whether a limit has ended the activation early, so that another request may return more.
    #[prost(bool, tag = "7")]
    pub truncated: bool,
    /// Whether each job gets a token, without which its worker can't complete it.
    #[prost(bool, tag = "8")]
    pub with_lease: bool,
    /// Always set by a gateway: a leader of release 0.3.0 withholds jobs with secrets without it.
    #[prost(bool, tag = "40")]
    pub fills_secrets: bool,
    /// Only in an answer: some processes with waiting jobs that the caller may not activate.
    #[prost(message, repeated, tag = "41")]
    pub skipped: Vec<SkippedProcess>,
    /// Whether the worker asked for all of its tenants. Only exporters read this.
    #[prost(bool, tag = "42")]
    pub uses_assigned_tenants: bool,
    /// Never in a record: jobs that the worker already has. They are not activated, and the answer
    /// has their status. With these, `max_jobs_to_activate` may be 0.
    #[prost(message, repeated, tag = "43")]
    pub held: Vec<HeldJob>,
}

/// An activation of a job whose outcome a gateway does not know yet.
#[derive(Clone, Copy, PartialEq, prost::Message)]
pub struct HeldJob {
    /// The job's key.
    #[prost(int64, tag = "1")]
    pub key: i64,
    /// The last known deadline of this activation, in epoch milliseconds.
    #[prost(int64, tag = "2")]
    pub deadline: i64,
    /// The job's retries when it was activated.
    #[prost(int32, tag = "3")]
    pub retries: i32,
    /// The outcome so far.
    #[prost(enumeration = "HeldStatus", tag = "4")]
    pub status: i32,
}

/// The outcome of an activation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, prost::Enumeration)]
#[repr(i32)]
pub enum HeldStatus {
    /// The job is still locked.
    Active = 0,
    /// The deadline has passed without an answer.
    TimedOut = 1,
    /// The job was completed, failed, returned or cancelled.
    Finished = 2,
}

impl HeldJob {
    /// The outcome of this activation, if the job was found unlocked at `time` with these retries.
    pub const fn outcome(&self, time: i64, retries: i32) -> HeldStatus {
        match time >= self.deadline && retries == self.retries {
            true => HeldStatus::TimedOut,
            false => HeldStatus::Finished,
        }
    }
}

/// A process whose jobs an activation has skipped for lack of a permission.
#[derive(Clone, PartialEq, prost::Message)]
pub struct SkippedProcess {
    /// The id of its tenant.
    #[prost(string, tag = "1")]
    pub tenant_id: String,
    /// Its id.
    #[prost(string, tag = "2")]
    pub process_id: String,
}

/// A job of a [`JobBatch`].
#[derive(Clone, PartialEq, prost::Message)]
pub struct ActivatedJob {
    /// The job's key.
    #[prost(int64, tag = "1")]
    pub key: i64,
    /// The job, with the variables that the worker gets.
    #[prost(message, optional, tag = "2")]
    pub job: Option<Job>,
    /// The process instance that nothing has called, in the chain of calls that leads to the job's.
    /// 0 from a broker of a version that does not find it.
    #[prost(int64, tag = "3")]
    pub root_process_instance_key: i64,
}

impl Job {
    /// Whether this update ends the job's back-off.
    pub fn skips_back_off(&self) -> bool {
        self.changed_attributes
            .iter()
            .any(|name| name == job_attributes::RECURRING_TIME)
    }
}
