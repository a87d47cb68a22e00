//! Value types and intents of the record stream, with Zeebe's names.
//!
//! The codes are Skep's own and stable on disk; exporters print the names.

use crate::DecodeError;

macro_rules! intents {
    ($( $(#[$doc:meta])* $value_type:ident = $number:literal, $label:literal, $intent:ident {
        $( $variant:ident = $code:literal $name:literal $kind:ident ),+ $(,)?
    } )+) => {
        /// The kind of entity that a record is about, with Zeebe's numbers.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
        #[repr(u8)]
        pub enum ValueType { $( $(#[$doc])* $value_type = $number ),+ }

        impl ValueType {
            /// All value types.
            pub const ALL: &'static [ValueType] = &[ $( ValueType::$value_type ),+ ];

            /// Name in the record stream.
            pub const fn name(self) -> &'static str {
                match self { $( ValueType::$value_type => $label ),+ }
            }
            /// The code on disk.
            pub const fn code(self) -> u8 { self as u8 }
        }

        $(
            #[doc = concat!("What is asked or has happened to a ", $label, ".")]
            #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
            #[repr(u8)]
            pub enum $intent { $( #[doc = concat!($name, ", a ", stringify!($kind), ".")] $variant = $code ),+ }

            impl From<$intent> for Intent {
                fn from(intent: $intent) -> Intent { Intent::$value_type(intent) }
            }
        )+

        /// A value type with the requested or completed action.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum Intent { $( #[doc = concat!("Of a ", $label, ".")] $value_type($intent) ),+ }

        impl Intent {
            /// All intents.
            pub const ALL: &'static [Intent] = &[ $( $( Intent::$value_type($intent::$variant), )+ )+ ];

            /// The value type of records with this intent.
            pub const fn value_type(self) -> ValueType {
                match self { $( Intent::$value_type(_) => ValueType::$value_type ),+ }
            }
            /// Name in the record stream.
            pub const fn name(self) -> &'static str {
                match self { $( $( Intent::$value_type($intent::$variant) => $name, )+ )+ }
            }
            /// Whether records with this intent are events; the others are commands.
            pub const fn is_event(self) -> bool {
                match self { $( $( Intent::$value_type($intent::$variant) => intents!(@event $kind), )+ )+ }
            }
            /// The pair of codes on disk.
            pub const fn codes(self) -> (u8, u8) {
                match self { $( Intent::$value_type(intent) => ($number, intent as u8) ),+ }
            }
            /// The intent with these codes on disk.
            pub fn from_codes(value_type: u8, intent: u8) -> Result<Intent, DecodeError> {
                match (value_type, intent) {
                    $( $( ($number, $code) => Ok(Intent::$value_type($intent::$variant)), )+ )+
                    _ => Err(DecodeError::Unknown {
                        what: "intent",
                        code: u64::from(value_type) << 8 | u64::from(intent),
                    }),
                }
            }
        }
    };
    (@event event) => { true };
    (@event command) => { false };
}

/// Index of each intent in [`Intent::ALL`], by its codes on disk.
static PLACES: [[u16; 32]; 256] = {
    let mut places = [[0; 32]; 256];
    let mut place = 0;
    while place < Intent::ALL.len() {
        let (value_type, intent) = Intent::ALL[place].codes();
        places[value_type as usize][intent as usize] = place as u16;
        place += 1;
    }
    places
};

const _: () = assert!(Intent::ALL.len() <= u16::MAX as usize);

impl Intent {
    /// Index in [`Intent::ALL`]. Use it only for tables in memory, since it changes with every new
    /// intent.
    pub fn place(self) -> usize {
        let (value_type, intent) = self.codes();
        usize::from(PLACES[usize::from(value_type)][usize::from(intent)])
    }
}

intents! {
    /// Work for a job worker.
    Job = 0, "JOB", JobIntent {
        Created = 0 "CREATED" event, Complete = 1 "COMPLETE" command, Completed = 2 "COMPLETED" event,
        TimeOut = 3 "TIME_OUT" command, TimedOut = 4 "TIMED_OUT" event, Fail = 5 "FAIL" command, Failed = 6 "FAILED" event,
        UpdateRetries = 7 "UPDATE_RETRIES" command, RetriesUpdated = 8 "RETRIES_UPDATED" event,
        Cancel = 9 "CANCEL" command, Canceled = 10 "CANCELED" event, ThrowError = 11 "THROW_ERROR" command,
        ErrorThrown = 12 "ERROR_THROWN" event, RecurAfterBackoff = 13 "RECUR_AFTER_BACKOFF" command,
        RecurredAfterBackoff = 14 "RECURRED_AFTER_BACKOFF" event, Yield = 15 "YIELD" command, Yielded = 16 "YIELDED" event,
        UpdateTimeout = 17 "UPDATE_TIMEOUT" command, TimeoutUpdated = 18 "TIMEOUT_UPDATED" event, Migrated = 19 "MIGRATED" event,
        Update = 20 "UPDATE" command, Updated = 21 "UPDATED" event, PriorityUpdated = 22 "PRIORITY_UPDATED" event,
        Suspended = 23 "SUSPENDED" event, Resumed = 24 "RESUMED" event,
    }
    /// Resources deployed together.
    Deployment = 4, "DEPLOYMENT", DeploymentIntent {
        Create = 0 "CREATE" command, Created = 1 "CREATED" event,
    }
    /// The execution of a process or of one of its elements.
    ProcessInstance = 5, "PROCESS_INSTANCE", ProcessInstanceIntent {
        Cancel = 0 "CANCEL" command, SequenceFlowTaken = 1 "SEQUENCE_FLOW_TAKEN" event,
        ElementActivating = 2 "ELEMENT_ACTIVATING" event, ElementActivated = 3 "ELEMENT_ACTIVATED" event,
        ElementCompleting = 4 "ELEMENT_COMPLETING" event, ElementCompleted = 5 "ELEMENT_COMPLETED" event,
        ElementTerminating = 6 "ELEMENT_TERMINATING" event, ElementTerminated = 7 "ELEMENT_TERMINATED" event,
        ActivateElement = 8 "ACTIVATE_ELEMENT" command, CompleteElement = 9 "COMPLETE_ELEMENT" command,
        TerminateElement = 10 "TERMINATE_ELEMENT" command, ElementMigrated = 11 "ELEMENT_MIGRATED" event,
        CompleteExecutionListener = 12 "COMPLETE_EXECUTION_LISTENER" command,
        AncestorMigrated = 13 "ANCESTOR_MIGRATED" event, ContinueTerminatingElement = 14 "CONTINUE_TERMINATING_ELEMENT" command,
        SequenceFlowDeleted = 15 "SEQUENCE_FLOW_DELETED" event, Canceling = 16 "CANCELING" event,
        Suspend = 17 "SUSPEND" command, Suspended = 18 "SUSPENDED" event, Resume = 19 "RESUME" command, Resumed = 20 "RESUMED" event,
        Resuming = 21 "RESUMING" event, CompleteResuming = 22 "COMPLETE_RESUMING" command, ResumeJobs = 23 "RESUME_JOBS" command,
    }
    /// A problem that an operator has to solve.
    Incident = 6, "INCIDENT", IncidentIntent {
        Created = 0 "CREATED" event, Resolve = 1 "RESOLVE" command, Resolved = 2 "RESOLVED" event, Migrated = 3 "MIGRATED" event,
    }
    /// A published message.
    Message = 10, "MESSAGE", MessageIntent {
        Publish = 0 "PUBLISH" command, Published = 1 "PUBLISHED" event, Expire = 2 "EXPIRE" command, Expired = 3 "EXPIRED" event,
    }
    /// A message subscription on the message's partition.
    MessageSubscription = 11, "MESSAGE_SUBSCRIPTION", MessageSubscriptionIntent {
        Create = 0 "CREATE" command, Created = 1 "CREATED" event, Correlating = 2 "CORRELATING" event,
        Correlate = 3 "CORRELATE" command, Correlated = 4 "CORRELATED" event, Reject = 5 "REJECT" command,
        Rejected = 6 "REJECTED" event, Delete = 7 "DELETE" command, Deleted = 8 "DELETED" event,
        Migrate = 9 "MIGRATE" command, Migrated = 10 "MIGRATED" event, Dequeue = 11 "DEQUEUE" command,
    }
    /// A message subscription on the process instance's partition.
    ProcessMessageSubscription = 12, "PROCESS_MESSAGE_SUBSCRIPTION", ProcessMessageSubscriptionIntent {
        Creating = 0 "CREATING" event, Create = 1 "CREATE" command, Created = 2 "CREATED" event,
        Correlate = 3 "CORRELATE" command, Correlated = 4 "CORRELATED" event, Deleting = 5 "DELETING" event,
        Delete = 6 "DELETE" command, Deleted = 7 "DELETED" event, Migrated = 8 "MIGRATED" event,
    }
    /// Jobs activated together.
    JobBatch = 14, "JOB_BATCH", JobBatchIntent { Activate = 0 "ACTIVATE" command, Activated = 1 "ACTIVATED" event, }
    /// A timer of a process instance or a start event.
    Timer = 15, "TIMER", TimerIntent {
        Created = 0 "CREATED" event, Trigger = 1 "TRIGGER" command, Triggered = 2 "TRIGGERED" event,
        Cancel = 3 "CANCEL" command, Canceled = 4 "CANCELED" event, Migrated = 5 "MIGRATED" event,
        Suspended = 6 "SUSPENDED" event, Resumed = 7 "RESUMED" event,
    }
    /// A subscription of a message start event.
    MessageStartEventSubscription = 16, "MESSAGE_START_EVENT_SUBSCRIPTION", MessageStartEventSubscriptionIntent {
        Created = 0 "CREATED" event, Correlated = 1 "CORRELATED" event, Deleted = 2 "DELETED" event,
    }
    /// A variable of a scope.
    Variable = 17, "VARIABLE", VariableIntent { Created = 0 "CREATED" event, Updated = 1 "UPDATED" event, Migrated = 2 "MIGRATED" event, }
    /// Variables set by a client.
    VariableDocument = 18, "VARIABLE_DOCUMENT", VariableDocumentIntent {
        Update = 0 "UPDATE" command, Updated = 1 "UPDATED" event, Updating = 2 "UPDATING" event, UpdateDenied = 3 "UPDATE_DENIED" event,
    }
    /// The creation of a process instance.
    ProcessInstanceCreation = 19, "PROCESS_INSTANCE_CREATION", ProcessInstanceCreationIntent {
        Create = 0 "CREATE" command, Created = 1 "CREATED" event,
        CreateWithAwaitingResult = 2 "CREATE_WITH_AWAITING_RESULT" command,
    }
    /// An unexpected failure of processing.
    Error = 20, "ERROR", ErrorIntent { Created = 0 "CREATED" event, }
    /// The result of a process instance, for a client that waits for it.
    ProcessInstanceResult = 21, "PROCESS_INSTANCE_RESULT", ProcessInstanceResultIntent { Completed = 0 "COMPLETED" event, }
    /// A process definition.
    Process = 22, "PROCESS", ProcessIntent {
        Created = 0 "CREATED" event, Deleting = 1 "DELETING" event, Deleted = 2 "DELETED" event, Draining = 3 "DRAINING" event,
        DeleteComplete = 4 "DELETE_COMPLETE" command, DeleteCompleted = 5 "DELETE_COMPLETED" event, FullyDeleted = 6 "FULLY_DELETED" event,
    }
    /// A trigger queued for an event scope.
    ProcessEvent = 24, "PROCESS_EVENT", ProcessEventIntent { Triggering = 0 "TRIGGERING" event, Triggered = 1 "TRIGGERED" event, }
    /// A decision.
    Decision = 25, "DECISION", DecisionIntent { Created = 0 "CREATED" event, Deleted = 1 "DELETED" event, }
    /// A decision requirements graph.
    DecisionRequirements = 26, "DECISION_REQUIREMENTS", DecisionRequirementsIntent { Created = 0 "CREATED" event, Deleted = 1 "DELETED" event, }
    /// The evaluation of a decision.
    DecisionEvaluation = 27, "DECISION_EVALUATION", DecisionEvaluationIntent {
        Evaluate = 0 "EVALUATE" command, Evaluated = 1 "EVALUATED" event, Failed = 2 "FAILED" event,
    }
    /// The modification of a process instance: elements are activated and terminated.
    ProcessInstanceModification = 28, "PROCESS_INSTANCE_MODIFICATION", ProcessInstanceModificationIntent {
        Modify = 0 "MODIFY" command, Modified = 1 "MODIFIED" event,
    }
    /// An escalation.
    Escalation = 29, "ESCALATION", EscalationIntent { Escalated = 0 "ESCALATED" event, NotEscalated = 1 "NOT_ESCALATED" event, }
    /// A subscription for a signal.
    SignalSubscription = 30, "SIGNAL_SUBSCRIPTION", SignalSubscriptionIntent {
        Created = 0 "CREATED" event, Deleted = 1 "DELETED" event, Migrated = 2 "MIGRATED" event,
    }
    /// A signal.
    Signal = 31, "SIGNAL", SignalIntent { Broadcast = 0 "BROADCAST" command, Broadcasted = 1 "BROADCASTED" event, }
    /// The deletion of a deployed resource.
    ResourceDeletion = 32, "RESOURCE_DELETION", ResourceDeletionIntent {
        Delete = 0 "DELETE" command, Deleting = 1 "DELETING" event, Deleted = 2 "DELETED" event,
    }
    /// A command that is distributed to all partitions.
    CommandDistribution = 33, "COMMAND_DISTRIBUTION", CommandDistributionIntent {
        Started = 0 "STARTED" event, Distributing = 1 "DISTRIBUTING" event, Acknowledge = 2 "ACKNOWLEDGE" command,
        Acknowledged = 3 "ACKNOWLEDGED" event, Finished = 4 "FINISHED" event,
    }
    /// Many element instances, processed in portions.
    ProcessInstanceBatch = 34, "PROCESS_INSTANCE_BATCH", ProcessInstanceBatchIntent {
        Terminate = 0 "TERMINATE" command, Activate = 1 "ACTIVATE" command,
        Terminated = 2 "TERMINATED" event, Activated = 3 "ACTIVATED" event,
    }
    /// Many messages, processed together.
    MessageBatch = 35, "MESSAGE_BATCH", MessageBatchIntent { Expire = 0 "EXPIRE" command, }
    /// A form.
    Form = 36, "FORM", FormIntent { Created = 0 "CREATED" event, Deleted = 1 "DELETED" event, }
    /// A user task.
    UserTask = 37, "USER_TASK", UserTaskIntent {
        Creating = 0 "CREATING" event, Created = 1 "CREATED" event, Complete = 2 "COMPLETE" command,
        Completing = 3 "COMPLETING" event, Completed = 4 "COMPLETED" event, Canceling = 5 "CANCELING" event,
        Canceled = 6 "CANCELED" event, Assign = 7 "ASSIGN" command, Assigning = 8 "ASSIGNING" event, Assigned = 9 "ASSIGNED" event,
        Claim = 10 "CLAIM" command, Update = 11 "UPDATE" command, Updating = 12 "UPDATING" event, Updated = 13 "UPDATED" event,
        Migrated = 14 "MIGRATED" event, CompleteTaskListener = 15 "COMPLETE_TASK_LISTENER" command,
        DenyTaskListener = 16 "DENY_TASK_LISTENER" command, CompletionDenied = 17 "COMPLETION_DENIED" event, Corrected = 18 "CORRECTED" event,
        AssignmentDenied = 19 "ASSIGNMENT_DENIED" event, Claiming = 20 "CLAIMING" event, UpdateDenied = 21 "UPDATE_DENIED" event,
        Create = 22 "CREATE" command, Cancel = 23 "CANCEL" command,
    }
    /// The migration of a process instance to another process definition.
    ProcessInstanceMigration = 38, "PROCESS_INSTANCE_MIGRATION", ProcessInstanceMigrationIntent {
        Migrate = 0 "MIGRATE" command, Migrated = 1 "MIGRATED" event,
    }
    /// A completed activity that can be compensated.
    CompensationSubscription = 39, "COMPENSATION_SUBSCRIPTION", CompensationSubscriptionIntent {
        Created = 0 "CREATED" event, Triggered = 1 "TRIGGERED" event, Completed = 2 "COMPLETED" event, Deleted = 3 "DELETED" event,
        Migrated = 4 "MIGRATED" event,
    }
    /// The creation of a batch operation.
    BatchOperationCreation = 50, "BATCH_OPERATION_CREATION", BatchOperationCreationIntent {
        Create = 0 "CREATE" command, Created = 1 "CREATED" event,
    }
    /// Items of a batch operation, executed.
    BatchOperationExecution = 51, "BATCH_OPERATION_EXECUTION", BatchOperationExecutionIntent {
        Execute = 0 "EXECUTE" command, Executed = 1 "EXECUTED" event,
    }
    /// Items of a batch operation, found.
    BatchOperationChunk = 52, "BATCH_OPERATION_CHUNK", BatchOperationChunkIntent {
        Create = 0 "CREATE" command, Created = 1 "CREATED" event,
    }
    /// A whole batch operation.
    BatchOperationLifecycleManagement = 54, "BATCH_OPERATION_LIFECYCLE_MANAGEMENT", BatchOperationLifecycleManagementIntent {
        Cancel = 0 "CANCEL" command, Canceled = 1 "CANCELED" event, Suspend = 2 "SUSPEND" command, Suspended = 3 "SUSPENDED" event,
        Resume = 4 "RESUME" command, Resumed = 5 "RESUMED" event, Completed = 6 "COMPLETED" event, Failed = 7 "FAILED" event,
    }
    /// One partition's part of a batch operation. Zeebe reports no progress before the end.
    BatchOperationPartitionLifecycle = 55, "BATCH_OPERATION_PARTITION_LIFECYCLE", BatchOperationPartitionLifecycleIntent {
        ReportPartition = 0 "REPORT_PARTITION" command, PartitionReported = 1 "PARTITION_REPORTED" event,
        CompletePartition = 2 "COMPLETE_PARTITION" command, PartitionCompleted = 3 "PARTITION_COMPLETED" event,
        FailPartition = 4 "FAIL_PARTITION" command, PartitionFailed = 5 "PARTITION_FAILED" event,
    }
    /// The removal of an ended instance from what can be searched.
    HistoryDeletion = 62, "HISTORY_DELETION", HistoryDeletionIntent { Delete = 0 "DELETE" command, Deleted = 1 "DELETED" event, }
    /// The partitions' clock, which tests can set.
    Clock = 42, "CLOCK", ClockIntent { Pin = 0 "PIN" command, Pinned = 1 "PINNED" event, Reset = 2 "RESET" command, Resetted = 3 "RESETTED" event, Add = 4 "ADD" command, Added = 5 "ADDED" event, }
    /// What a client has asked for the course of a new process instance.
    RuntimeInstruction = 59, "RUNTIME_INSTRUCTION", RuntimeInstructionIntent { Interrupted = 0 "INTERRUPTED" event, }
    /// A message that a client wants to be correlated at once.
    MessageCorrelation = 40, "MESSAGE_CORRELATION", MessageCorrelationIntent {
        Correlate = 0 "CORRELATE" command, Correlating = 1 "CORRELATING" event, Correlated = 2 "CORRELATED" event,
        NotCorrelated = 3 "NOT_CORRELATED" event,
    }
    /// What a client wants of a running ad-hoc sub-process.
    AdHocSubProcessInstruction = 53, "AD_HOC_SUB_PROCESS_INSTRUCTION", AdHocSubProcessInstructionIntent {
        Activate = 0 "ACTIVATE" command, Activated = 1 "ACTIVATED" event, Complete = 2 "COMPLETE" command, Completed = 3 "COMPLETED" event,
    }
    /// A client's request whose answer waits for listeners.
    AsyncRequest = 56, "ASYNC_REQUEST", AsyncRequestIntent { Received = 0 "RECEIVED" event, Processed = 1 "PROCESSED" event, }
    /// A variable of the cluster or of a tenant.
    ClusterVariable = 61, "CLUSTER_VARIABLE", ClusterVariableIntent {
        Create = 0 "CREATE" command, Created = 1 "CREATED" event, Update = 2 "UPDATE" command, Updated = 3 "UPDATED" event,
        Delete = 4 "DELETE" command, Deleted = 5 "DELETED" event,
    }
    /// An event that waits until a condition is true.
    ConditionalSubscription = 63, "CONDITIONAL_SUBSCRIPTION", ConditionalSubscriptionIntent {
        Created = 0 "CREATED" event, Trigger = 1 "TRIGGER" command, Triggered = 2 "TRIGGERED" event, Deleted = 3 "DELETED" event,
        Migrated = 4 "MIGRATED" event,
    }
    /// The evaluation of the conditions with which processes start.
    ConditionalEvaluation = 64, "CONDITIONAL_EVALUATION", ConditionalEvaluationIntent {
        Evaluate = 0 "EVALUATE" command, Evaluated = 1 "EVALUATED" event,
    }
    /// The listeners of all user tasks, as the configuration has them.
    GlobalListenerBatch = 65, "GLOBAL_LISTENER_BATCH", GlobalListenerBatchIntent {
        Configure = 0 "CONFIGURE" command, Configured = 1 "CONFIGURED" event,
    }
    /// The evaluation of an expression for a client.
    Expression = 66, "EXPRESSION", ExpressionIntent { Evaluate = 0 "EVALUATE" command, Evaluated = 1 "EVALUATED" event, }
    /// A listener of all user tasks.
    GlobalListener = 68, "GLOBAL_LISTENER", GlobalListenerIntent {
        Create = 0 "CREATE" command, Created = 1 "CREATED" event, Update = 2 "UPDATE" command, Updated = 3 "UPDATED" event,
        Delete = 4 "DELETE" command, Deleted = 5 "DELETED" event,
    }
    /// A process instance that another partition starts for a message.
    MessageStartProcessInstanceRequest = 71, "MESSAGE_START_PROCESS_INSTANCE_REQUEST", MessageStartProcessInstanceRequestIntent {
        Request = 0 "REQUEST" command, Requested = 1 "REQUESTED" event, Start = 2 "START" command, Started = 3 "STARTED" event,
        RejectUniqueness = 4 "REJECT_UNIQUENESS" command, UniquenessRejected = 5 "UNIQUENESS_REJECTED" event,
        RejectNoSubscription = 6 "REJECT_NO_SUBSCRIPTION" command, NoSubscriptionRejected = 7 "NO_SUBSCRIPTION_REJECTED" event,
    }
    /// What such an instance has left when it ended.
    MessageStartCorrelationKeyLockRelease = 73, "MESSAGE_START_CORRELATION_KEY_LOCK_RELEASE", MessageStartCorrelationKeyLockReleaseIntent {
        Release = 2 "RELEASE" command, Released = 3 "RELEASED" event,
    }
    /// The business id that a running process instance gets.
    ProcessInstanceBusinessId = 74, "PROCESS_INSTANCE_BUSINESS_ID", ProcessInstanceBusinessIdIntent {
        Assign = 0 "ASSIGN" command, Assigned = 1 "ASSIGNED" event,
    }
    /// A secret whose value a job needs.
    SecretReference = 75, "SECRET_REFERENCE", SecretReferenceIntent {
        ResolutionFail = 1 "RESOLUTION_FAIL" command, ResolutionFailed = 6 "RESOLUTION_FAILED" event,
    }
    /// A command that waits until its process instance is resumed.
    BufferedCommand = 76, "BUFFERED_COMMAND", BufferedCommandIntent {
        Buffer = 0 "BUFFER" command, Buffered = 1 "BUFFERED" event, Drain = 2 "DRAIN" command, Drained = 3 "DRAINED" event,
    }
    /// One run of an AI agent.
    AgentInstance = 70, "AGENT_INSTANCE", AgentInstanceIntent {
        Create = 0 "CREATE" command, Created = 1 "CREATED" event, Update = 2 "UPDATE" command, Updated = 3 "UPDATED" event,
        Complete = 4 "COMPLETE" command, Completed = 5 "COMPLETED" event, Migrated = 6 "MIGRATED" event,
    }
    /// An item of an AI agent's conversation.
    AgentHistory = 72, "AGENT_HISTORY", AgentHistoryIntent {
        Created = 0 "CREATED" event, Committed = 1 "COMMITTED" event, Discarded = 2 "DISCARDED" event,
    }
    /// An element of a process version that is an AI agent.
    AgentDefinition = 248, "AGENT_DEFINITION", AgentDefinitionIntent { Created = 0 "CREATED" event, Deleted = 1 "DELETED" event }
    /// A file that a client has uploaded. Zeebe has no such value type.
    Document = 77, "DOCUMENT", DocumentIntent {
        Append = 0 "APPEND" command, Appended = 1 "APPENDED" event, Create = 2 "CREATE" command, Created = 3 "CREATED" event,
        Import = 4 "IMPORT" command, Imported = 5 "IMPORTED" event, Abort = 6 "ABORT" command, Aborted = 7 "ABORTED" event,
        Find = 8 "FIND" command, Found = 9 "FOUND" event, Fetch = 10 "FETCH" command, Fetched = 11 "FETCHED" event,
        Delete = 12 "DELETE" command, Deleted = 13 "DELETED" event, Expire = 14 "EXPIRE" command, Expired = 15 "EXPIRED" event,
    }
    /// A user with a password.
    User = 41, "USER", UserIntent {
        Created = 0 "CREATED" event, Updated = 1 "UPDATED" event, Deleted = 2 "DELETED" event,
    }
    /// Permissions of an owner on a resource.
    Authorization = 43, "AUTHORIZATION", AuthorizationIntent {
        Created = 0 "CREATED" event, Updated = 1 "UPDATED" event, Deleted = 2 "DELETED" event,
    }
    /// A tenant.
    Tenant = 45, "TENANT", TenantIntent {
        Created = 0 "CREATED" event, Updated = 1 "UPDATED" event, Deleted = 2 "DELETED" event,
        EntityAdded = 3 "ENTITY_ADDED" event, EntityRemoved = 4 "ENTITY_REMOVED" event,
    }
    /// A role.
    Role = 46, "ROLE", RoleIntent {
        Created = 0 "CREATED" event, Updated = 1 "UPDATED" event, Deleted = 2 "DELETED" event,
        EntityAdded = 3 "ENTITY_ADDED" event, EntityRemoved = 4 "ENTITY_REMOVED" event,
    }
    /// A group.
    Group = 47, "GROUP", GroupIntent {
        Created = 0 "CREATED" event, Updated = 1 "UPDATED" event, Deleted = 2 "DELETED" event,
        EntityAdded = 3 "ENTITY_ADDED" event, EntityRemoved = 4 "ENTITY_REMOVED" event,
    }
    /// A rule that matches tokens by a claim.
    MappingRule = 48, "MAPPING_RULE", MappingRuleIntent {
        Created = 0 "CREATED" event, Updated = 1 "UPDATED" event, Deleted = 2 "DELETED" event,
    }
    /// The commands that lead to events of the six types above. Zeebe has no such value type.
    Identity = 252, "IDENTITY", IdentityIntent {
        Create = 0 "CREATE" command, Update = 1 "UPDATE" command, Delete = 2 "DELETE" command, SetUp = 3 "SET_UP" command,
        Initialize = 4 "INITIALIZE" command, Replace = 5 "REPLACE" command, Apply = 6 "APPLY" command,
        Fetch = 7 "FETCH" command, Changed = 8 "CHANGED" event, ChangePassword = 9 "CHANGE_PASSWORD" command, Protect = 10 "PROTECT" command,
    }
    /// An operator's change of a timer. Zeebe has no such value type.
    TimerUpdate = 250, "TIMER_UPDATE", TimerUpdateIntent { Update = 0 "UPDATE" command, Updated = 1 "UPDATED" event, }
    /// The retry back-off policy of a job type. Zeebe has no such value type.
    RetryBackoff = 251, "RETRY_BACKOFF", RetryBackoffIntent {
        Update = 0 "UPDATE" command, Updated = 1 "UPDATED" event, Delete = 2 "DELETE" command, Deleted = 3 "DELETED" event,
    }
    /// The pause of a job type. Zeebe has no such value type.
    JobPause = 244, "JOB_PAUSE", JobPauseIntent {
        Pause = 0 "PAUSE" command, Paused = 1 "PAUSED" event, Resume = 2 "RESUME" command, Resumed = 3 "RESUMED" event,
    }
    /// The return of a process instance to an earlier state. Zeebe has no such value type.
    ProcessInstanceRewind = 243, "PROCESS_INSTANCE_REWIND", ProcessInstanceRewindIntent { Rewound = 0 "REWOUND" event, }
    /// The addition of partitions. Zeebe's number for it is that of PURGE here, and its steps differ.
    Scale = 249, "SCALE", ScaleIntent {
        ScaleUp = 0 "SCALE_UP" command, ScalingUp = 1 "SCALING_UP" event, ScaledUp = 2 "SCALED_UP" event,
        Announce = 3 "ANNOUNCE" command, Announced = 4 "ANNOUNCED" event, BeginCopy = 5 "BEGIN_COPY" command,
        RequestPiece = 6 "REQUEST_PIECE" command, StorePiece = 7 "STORE_PIECE" command, Copied = 8 "COPIED" event,
        Confirm = 9 "CONFIRM" command, Confirmed = 10 "CONFIRMED" event,
    }
    /// A change of the settings that the cluster has recorded. Zeebe has no such value type.
    Settings = 247, "SETTINGS", SettingsIntent { Update = 0 "UPDATE" command, Updated = 1 "UPDATED" event, }
    /// Facts that survive a restore. Zeebe has no such value type.
    Facts = 246, "FACTS", FactsIntent { Merge = 0 "MERGE" command, Merged = 1 "MERGED" event, }
    /// An audit entry of an operator's action, or from another timeline. Zeebe has no such value type.
    AuditEntry = 245, "AUDIT_ENTRY", AuditEntryIntent { Created = 0 "CREATED" event, }
    /// The deletion of all data, in test mode. Zeebe has no such value type.
    Purge = 253, "PURGE", PurgeIntent {
        Purge = 0 "PURGE" command, Purging = 1 "PURGING" event, Mark = 2 "MARK" command, Continue = 3 "CONTINUE" command,
        Purged = 4 "PURGED" event, Fetch = 5 "FETCH" command, Fetched = 6 "FETCHED" event,
    }
    /// A deployed file that is neither a process, a decision nor a form.
    Resource = 44, "RESOURCE", ResourceIntent {
        Created = 0 "CREATED" event, Deleted = 1 "DELETED" event, Fetch = 2 "FETCH" command, Fetched = 3 "FETCHED" event,
    }
    /// A consistent checkpoint of all partitions.
    Checkpoint = 254, "CHECKPOINT", CheckpointIntent {
        Create = 0 "CREATE" command, Created = 1 "CREATED" event, Ignored = 2 "IGNORED" event,
        ConfirmBackup = 3 "CONFIRM_BACKUP" command, ConfirmedBackup = 4 "CONFIRMED_BACKUP" event,
        FailBackup = 5 "FAIL_BACKUP" command, FailedBackup = 6 "FAILED_BACKUP" event,
        ClearState = 7 "CLEAR_STATE" command, StateCleared = 8 "STATE_CLEARED" event,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_intent_has_a_place_of_its_own() {
        for (place, intent) in Intent::ALL.iter().enumerate() {
            assert_eq!(intent.place(), place, "{intent:?}");
        }
        assert_eq!(Intent::from(JobIntent::Created).place(), 0);
    }
}
