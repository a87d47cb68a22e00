//! Resource types and permissions, with Camunda's names. Their codes are stored: never reuse one.

use std::fmt;

macro_rules! named {
    ($(#[$doc:meta])* $type:ident: $($variant:ident = $code:literal, $name:literal;)+) => {
        $(#[$doc])*
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
        #[repr(u8)]
        pub enum $type {
            $(#[doc = concat!("`", $name, "`")] $variant = $code,)+
        }

        impl $type {
            /// All values.
            pub const ALL: &[$type] = &[$($type::$variant),+];

            /// The name in the API.
            pub const fn name(self) -> &'static str {
                match self {
                    $($type::$variant => $name,)+
                }
            }

            /// The value with this name.
            pub fn from_name(name: &str) -> Option<$type> {
                $type::ALL.iter().copied().find(|one| one.name() == name)
            }

            /// The value with this code, which `as u8` gives.
            pub const fn from_code(code: u8) -> Option<$type> {
                match code {
                    $($code => Some($type::$variant),)+
                    _ => None,
                }
            }
        }

        impl fmt::Display for $type {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(self.name())
            }
        }
    };
}

named! {
    /// What an authorization applies to.
    ResourceType:
    AuditLog = 1, "AUDIT_LOG";
    Authorization = 2, "AUTHORIZATION";
    Backup = 3, "BACKUP";
    Batch = 4, "BATCH";
    ClusterVariable = 5, "CLUSTER_VARIABLE";
    Component = 6, "COMPONENT";
    DecisionDefinition = 7, "DECISION_DEFINITION";
    DecisionRequirementsDefinition = 8, "DECISION_REQUIREMENTS_DEFINITION";
    Document = 9, "DOCUMENT";
    Exporter = 10, "EXPORTER";
    Expression = 11, "EXPRESSION";
    GlobalListener = 12, "GLOBAL_LISTENER";
    Group = 13, "GROUP";
    MappingRule = 14, "MAPPING_RULE";
    Message = 15, "MESSAGE";
    ProcessDefinition = 16, "PROCESS_DEFINITION";
    Resource = 17, "RESOURCE";
    Role = 18, "ROLE";
    Secret = 19, "SECRET";
    System = 20, "SYSTEM";
    Tenant = 21, "TENANT";
    User = 22, "USER";
    UserTask = 23, "USER_TASK";
}

named! {
    /// What an authorization allows.
    Permission:
    Access = 1, "ACCESS";
    CancelProcessInstance = 2, "CANCEL_PROCESS_INSTANCE";
    Claim = 3, "CLAIM";
    ClaimUserTask = 4, "CLAIM_USER_TASK";
    Complete = 5, "COMPLETE";
    CompleteUserTask = 6, "COMPLETE_USER_TASK";
    Create = 7, "CREATE";
    CreateBatchOperationCancelProcessInstance = 8, "CREATE_BATCH_OPERATION_CANCEL_PROCESS_INSTANCE";
    CreateBatchOperationDeleteDecisionDefinition = 9, "CREATE_BATCH_OPERATION_DELETE_DECISION_DEFINITION";
    CreateBatchOperationDeleteDecisionInstance = 10, "CREATE_BATCH_OPERATION_DELETE_DECISION_INSTANCE";
    CreateBatchOperationDeleteProcessDefinition = 11, "CREATE_BATCH_OPERATION_DELETE_PROCESS_DEFINITION";
    CreateBatchOperationDeleteProcessInstance = 12, "CREATE_BATCH_OPERATION_DELETE_PROCESS_INSTANCE";
    CreateBatchOperationMigrateProcessInstance = 13, "CREATE_BATCH_OPERATION_MIGRATE_PROCESS_INSTANCE";
    CreateBatchOperationModifyProcessInstance = 14, "CREATE_BATCH_OPERATION_MODIFY_PROCESS_INSTANCE";
    CreateBatchOperationResolveIncident = 15, "CREATE_BATCH_OPERATION_RESOLVE_INCIDENT";
    CreateBatchOperationSuspendProcessInstance = 16, "CREATE_BATCH_OPERATION_SUSPEND_PROCESS_INSTANCE";
    CreateBatchOperationUpdateJob = 17, "CREATE_BATCH_OPERATION_UPDATE_JOB";
    CreateDecisionInstance = 18, "CREATE_DECISION_INSTANCE";
    CreateProcessInstance = 19, "CREATE_PROCESS_INSTANCE";
    CreateTaskListener = 20, "CREATE_TASK_LISTENER";
    Delete = 21, "DELETE";
    DeleteDecisionInstance = 22, "DELETE_DECISION_INSTANCE";
    DeleteDrd = 23, "DELETE_DRD";
    DeleteForm = 24, "DELETE_FORM";
    DeleteProcess = 25, "DELETE_PROCESS";
    DeleteProcessInstance = 26, "DELETE_PROCESS_INSTANCE";
    DeleteResource = 27, "DELETE_RESOURCE";
    DeleteTaskListener = 28, "DELETE_TASK_LISTENER";
    Evaluate = 29, "EVALUATE";
    ModifyProcessInstance = 30, "MODIFY_PROCESS_INSTANCE";
    Pause = 31, "PAUSE";
    Read = 32, "READ";
    ReadDecisionDefinition = 33, "READ_DECISION_DEFINITION";
    ReadDecisionInstance = 34, "READ_DECISION_INSTANCE";
    ReadJobMetric = 35, "READ_JOB_METRIC";
    ReadProcessDefinition = 36, "READ_PROCESS_DEFINITION";
    ReadProcessInstance = 37, "READ_PROCESS_INSTANCE";
    ReadTaskListener = 38, "READ_TASK_LISTENER";
    ReadUsageMetric = 39, "READ_USAGE_METRIC";
    ReadUserTask = 40, "READ_USER_TASK";
    Restore = 41, "RESTORE";
    Reveal = 42, "REVEAL";
    SuspendProcessInstance = 43, "SUSPEND_PROCESS_INSTANCE";
    Update = 44, "UPDATE";
    UpdateProcessInstance = 45, "UPDATE_PROCESS_INSTANCE";
    UpdateTaskListener = 46, "UPDATE_TASK_LISTENER";
    UpdateUserTask = 47, "UPDATE_USER_TASK";
}

named! {
    /// A property of a user task that can name the caller.
    TaskProperty:
    Assignee = 1, "assignee";
    CandidateUsers = 2, "candidateUsers";
    CandidateGroups = 3, "candidateGroups";
}

impl ResourceType {
    /// The permissions that can be granted on this type.
    pub const fn permissions(self) -> &'static [Permission] {
        use Permission as P;
        match self {
            Self::AuditLog | Self::DecisionRequirementsDefinition => &[P::Read],
            Self::Authorization
            | Self::ClusterVariable
            | Self::Group
            | Self::MappingRule
            | Self::Role
            | Self::Tenant
            | Self::User => &[P::Create, P::Read, P::Update, P::Delete],
            Self::Backup => &[P::Create, P::Read, P::Delete, P::Restore],
            Self::Batch => &[
                P::Create,
                P::Read,
                P::Update,
                P::CreateBatchOperationCancelProcessInstance,
                P::CreateBatchOperationMigrateProcessInstance,
                P::CreateBatchOperationModifyProcessInstance,
                P::CreateBatchOperationDeleteProcessInstance,
                P::CreateBatchOperationSuspendProcessInstance,
                P::CreateBatchOperationResolveIncident,
                P::CreateBatchOperationUpdateJob,
                P::CreateBatchOperationDeleteDecisionInstance,
                P::CreateBatchOperationDeleteDecisionDefinition,
                P::CreateBatchOperationDeleteProcessDefinition,
            ],
            Self::Component => &[P::Access],
            Self::DecisionDefinition => &[
                P::CreateDecisionInstance,
                P::ReadDecisionInstance,
                P::DeleteDecisionInstance,
                P::ReadDecisionDefinition,
            ],
            Self::Document => &[P::Create, P::Read, P::Delete],
            Self::Exporter => &[P::Pause],
            Self::Expression => &[P::Evaluate],
            Self::GlobalListener => &[
                P::CreateTaskListener,
                P::ReadTaskListener,
                P::UpdateTaskListener,
                P::DeleteTaskListener,
            ],
            Self::Message => &[P::Create, P::Read],
            Self::ProcessDefinition => &[
                P::ReadProcessDefinition,
                P::CreateProcessInstance,
                P::ReadProcessInstance,
                P::UpdateProcessInstance,
                P::DeleteProcessInstance,
                P::CancelProcessInstance,
                P::ModifyProcessInstance,
                P::SuspendProcessInstance,
                P::ReadUserTask,
                P::UpdateUserTask,
                P::ClaimUserTask,
                P::CompleteUserTask,
            ],
            Self::Resource => &[
                P::Create,
                P::Read,
                P::DeleteProcess,
                P::DeleteDrd,
                P::DeleteForm,
                P::DeleteResource,
            ],
            Self::Secret => &[P::Read, P::Reveal],
            Self::System => &[P::Read, P::Update, P::ReadUsageMetric, P::ReadJobMetric],
            Self::UserTask => &[P::Read, P::Update, P::Claim, P::Complete],
        }
    }
}
