//! Values of records and commands. Field numbers are part of the stored formats: add new ones,
//! never change or reuse any.
//!
//! Documents (variables, headers) are JSON text; empty text stands for the empty document.

mod ad_hoc;
mod agent;
mod batch_operation;
mod buffered_command;
mod cluster;
mod conditional;
mod decision;
mod deployment;
mod distribution;
mod document;
mod event;
mod facts;
mod form;
mod global_listener;
mod identity;
mod incident;
mod job;
mod job_pause;
mod message;
mod operations;
mod process_instance;
mod protection;
mod purge;
mod resource;
mod retry_backoff;
mod rewind;
mod scale;
mod settings;
mod timer_update;
mod user_task;
mod variable;

pub use ad_hoc::*;
pub use agent::*;
pub use batch_operation::*;
pub use buffered_command::*;
pub use cluster::*;
pub use conditional::*;
pub use decision::*;
pub use deployment::*;
pub use distribution::*;
pub use document::*;
pub use event::*;
pub use facts::*;
pub use form::*;
pub use global_listener::*;
pub use identity::*;
pub use incident::*;
pub use job::*;
pub use job_pause::*;
pub use message::*;
pub use operations::*;
pub use process_instance::*;
pub use protection::*;
pub use purge::*;
pub use resource::*;
pub use retry_backoff::*;
pub use rewind::*;
pub use scale::*;
pub use settings::*;
pub use timer_update::*;
pub use user_task::*;
pub use variable::*;

use prost::Message as _;

use crate::{DecodeError, ValueType};

macro_rules! record_values {
    // The value types after the semicolon share one message, so they have no `From`.
    ($( $variant:ident($value:ty) ),+; $( $sharing:ident ),+: $shared:ty) => {
        $( impl From<$value> for RecordValue {
            fn from(value: $value) -> RecordValue { RecordValue::$variant(value) }
        } )+
        record_values! { $( $variant($value), )+ $( $sharing($shared) ),+ }
    };
    ($( $variant:ident($value:ty) ),+ $(,)?) => {
        /// The value of a record or command, by value type.
        #[derive(Debug, Clone, PartialEq)]
        pub enum RecordValue { $( #[doc = concat!("Of value type ", stringify!($variant), ".")] $variant($value) ),+ }

        impl RecordValue {
            /// The value type.
            pub const fn value_type(&self) -> ValueType {
                match self { $( RecordValue::$variant(_) => ValueType::$variant ),+ }
            }
            /// Appends the encoded value.
            pub fn encode(&self, out: &mut Vec<u8>) {
                match self { $( RecordValue::$variant(value) => value.encode_raw(out) ),+ }
            }
            /// Size of the encoded value.
            pub fn encoded_len(&self) -> usize {
                match self { $( RecordValue::$variant(value) => value.encoded_len() ),+ }
            }
            /// Decodes a value of the same type into the memory of this one.
            pub(crate) fn overwrite(&mut self, bytes: &[u8]) -> Result<(), DecodeError> {
                match self { $( RecordValue::$variant(value) => {
                    value.clear();
                    value.merge(bytes).map_err(|error| DecodeError::invalid(stringify!($variant), error))
                } )+ }
            }
            /// Decodes a value of the given type.
            pub fn decode(value_type: ValueType, bytes: &[u8]) -> Result<RecordValue, DecodeError> {
                match value_type {
                    $( ValueType::$variant => <$value>::decode(bytes)
                        .map(RecordValue::$variant)
                        .map_err(|error| DecodeError::invalid(stringify!($variant), error)), )+
                    #[allow(unreachable_patterns)]
                    other => Err(DecodeError::Unknown { what: "value type", code: u64::from(other.code()) }),
                }
            }
        }
    };
}

record_values! {
    Job(Job), Deployment(Deployment), ProcessInstance(ProcessInstance), Incident(Incident), Message(Message),
    MessageSubscription(MessageSubscription), ProcessMessageSubscription(ProcessMessageSubscription),
    JobBatch(JobBatch), Timer(Timer), MessageStartEventSubscription(MessageStartEventSubscription),
    Variable(Variable), VariableDocument(VariableDocument), ProcessInstanceCreation(ProcessInstanceCreation),
    Error(Error), ProcessInstanceResult(ProcessInstanceResult), Process(Process),
    CommandDistribution(CommandDistribution), ProcessEvent(ProcessEvent), MessageBatch(MessageBatch),
    Escalation(Escalation), Signal(Signal), CompensationSubscription(CompensationSubscription), SignalSubscription(SignalSubscription),
    ProcessInstanceBatch(ProcessInstanceBatch), Checkpoint(Checkpoint),
    Decision(Decision), DecisionRequirements(DecisionRequirements), DecisionEvaluation(DecisionEvaluation),
    Form(Form), UserTask(UserTask), ResourceDeletion(ResourceDeletion),
    ProcessInstanceModification(ProcessInstanceModification), ProcessInstanceMigration(ProcessInstanceMigration),
    BatchOperationCreation(BatchOperationCreation), BatchOperationExecution(BatchOperationExecution),
    BatchOperationChunk(BatchOperationChunk), BatchOperationLifecycleManagement(BatchOperationLifecycleManagement),
    BatchOperationPartitionLifecycle(BatchOperationPartitionLifecycle), HistoryDeletion(HistoryDeletion),
    MessageStartProcessInstanceRequest(MessageStartProcessInstanceRequest),
    MessageStartCorrelationKeyLockRelease(MessageStartCorrelationKeyLockRelease),
    MessageCorrelation(MessageCorrelation), Clock(Clock), RuntimeInstruction(RuntimeInstruction),
    AdHocSubProcessInstruction(AdHocSubProcessInstruction),
    ConditionalSubscription(ConditionalSubscription), ConditionalEvaluation(ConditionalEvaluation),
    Resource(Resource), ProcessInstanceBusinessId(ProcessInstanceBusinessId),
    BufferedCommand(BufferedCommand), Document(StoredDocument), Purge(Purge),
    ClusterVariable(ClusterVariable), Expression(Expression), SecretReference(SecretReference),
    AsyncRequest(AsyncRequest), GlobalListener(GlobalListener), GlobalListenerBatch(GlobalListenerBatch),
    TimerUpdate(TimerUpdate), RetryBackoff(RetryBackoff), JobPause(JobPause), Scale(Scale), Settings(Settings),
    Facts(Facts), AuditEntry(AuditEntry), ProcessInstanceRewind(ProcessInstanceRewind),
    AgentDefinition(AgentDefinition), AgentInstance(AgentInstance), AgentHistory(AgentHistory), Identity(Identity);
    User, Group, Role, Tenant, MappingRule, Authorization: Box<IdentityEntry>
}
