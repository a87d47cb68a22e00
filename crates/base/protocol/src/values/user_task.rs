//! Zeebe user tasks, which the engine manages itself.

use crate::{Intent, RequestId};

/// A user task; in a command, the changes.
#[derive(Clone, PartialEq, prost::Message)]
pub struct UserTask {
    /// Key of the task.
    #[prost(int64, tag = "1")]
    pub user_task_key: i64,
    /// The assigned user; empty if there is none.
    #[prost(string, tag = "2")]
    pub assignee: String,
    /// Groups whose members may claim it.
    #[prost(string, repeated, tag = "3")]
    pub candidate_groups: Vec<String>,
    /// Users who may claim it.
    #[prost(string, repeated, tag = "4")]
    pub candidate_users: Vec<String>,
    /// Due date as an ISO date-time; empty if there is none.
    #[prost(string, tag = "5")]
    pub due_date: String,
    /// Follow-up date as an ISO date-time; empty if there is none.
    #[prost(string, tag = "6")]
    pub follow_up_date: String,
    /// Key of the deployed form; -1 if there is none.
    #[prost(sint64, tag = "7")]
    pub form_key: i64,
    /// Reference to an external form; empty if there is none.
    #[prost(string, tag = "8")]
    pub external_form_reference: String,
    /// In a command or event about the task: names of the changed attributes, as in the record
    /// stream.
    #[prost(string, repeated, tag = "9")]
    pub changed_attributes: Vec<String>,
    /// Name of the user's action, chosen by the application.
    #[prost(string, tag = "10")]
    pub action: String,
    /// Custom headers from the model, as a JSON object.
    #[prost(string, tag = "11")]
    pub custom_headers: String,
    /// Variables, as a JSON object; on completion, those that the user enters.
    #[prost(string, tag = "12")]
    pub variables: String,
    /// When it was created, in epoch milliseconds; -1 in a command.
    #[prost(sint64, tag = "13")]
    pub creation_timestamp: i64,
    /// Priority from 0 to 100.
    #[prost(int32, tag = "14")]
    pub priority: i32,
    /// Id of the element.
    #[prost(string, tag = "15")]
    pub element_id: String,
    /// Element instance.
    #[prost(int64, tag = "16")]
    pub element_instance_key: i64,
    /// Process instance.
    #[prost(int64, tag = "17")]
    pub process_instance_key: i64,
    /// Process id.
    #[prost(string, tag = "18")]
    pub bpmn_process_id: String,
    /// Version of the process.
    #[prost(int32, tag = "19")]
    pub process_definition_version: i32,
    /// Process definition.
    #[prost(int64, tag = "20")]
    pub process_definition_key: i64,
    /// Tags that a client has given to the process instance.
    #[prost(string, repeated, tag = "21")]
    pub tags: Vec<String>,
    /// Business id that a client has given to the process instance; empty if there is none.
    #[prost(string, tag = "22")]
    pub business_id: String,
    /// Only in the state: whether a change of it waits for listeners.
    #[prost(bool, tag = "23")]
    pub is_changing: bool,
    /// Why a listener has denied a change of it.
    #[prost(string, tag = "24")]
    pub denied_reason: String,
}

/// Names of a task's attributes in [`UserTask::changed_attributes`].
pub mod task_attributes {
    /// The assigned user.
    pub const ASSIGNEE: &str = "assignee";
    /// Groups whose members may claim it.
    pub const CANDIDATE_GROUPS: &str = "candidateGroupsList";
    /// Users who may claim it.
    pub const CANDIDATE_USERS: &str = "candidateUsersList";
    /// Its due date.
    pub const DUE_DATE: &str = "dueDate";
    /// Its follow-up date.
    pub const FOLLOW_UP_DATE: &str = "followUpDate";
    /// Its priority.
    pub const PRIORITY: &str = "priority";
    /// Variables of its element instance.
    pub const VARIABLES: &str = "variables";
}

/// A client's request whose answer waits for listeners.
#[derive(Clone, PartialEq, prost::Message)]
pub struct AsyncRequest {
    /// The element instance that the request is about.
    #[prost(int64, tag = "1")]
    pub scope_key: i64,
    /// Code of the command's value type.
    #[prost(uint32, tag = "2")]
    value_type: u32,
    /// Code of the command's intent.
    #[prost(uint32, tag = "3")]
    intent: u32,
    /// Number of the request.
    #[prost(uint64, tag = "4")]
    pub request_id: u64,
    /// The gateway's random number.
    #[prost(fixed64, tag = "5")]
    pub request_stream_id: u64,
    /// The client's reference for the operation; -1 if it has none.
    #[prost(sint64, tag = "6")]
    pub operation_reference: i64,
}

impl AsyncRequest {
    /// A request that waits for the outcome of a command about an element instance.
    #[must_use]
    pub fn new(scope_key: i64, intent: Intent, request: RequestId) -> AsyncRequest {
        let (value_type, intent) = intent.codes();
        AsyncRequest {
            scope_key,
            value_type: u32::from(value_type),
            intent: u32::from(intent),
            request_id: request.request,
            request_stream_id: request.gateway,
            operation_reference: -1,
        }
    }

    /// The intent of the command; `None` if this release does not know it.
    #[must_use]
    pub fn command_intent(&self) -> Option<Intent> {
        let codes = (self.value_type.try_into(), self.intent.try_into());
        let (Ok(value_type), Ok(intent)) = codes else {
            return None;
        };
        Intent::from_codes(value_type, intent).ok()
    }

    /// The id of the request.
    #[must_use]
    pub const fn request(&self) -> RequestId {
        RequestId {
            gateway: self.request_stream_id,
            request: self.request_id,
        }
    }
}
