//! Records as JSON in the format of Zeebe 8.10.
//!
//! Names and selection of fields follow Zeebe's record stream. Fields that only Skep needs are left
//! out. Fields of features that Skep does not have are written as Zeebe writes them when the
//! feature is not used. The only additions name the timeline.

mod agent;
mod batch_operation;
mod cluster;
mod conditional;
mod decision;
mod deployment;
mod distribution;
mod document;
mod event;
mod form;
mod global_listener;
mod hierarchy;
mod identity;
mod incident;
mod job;
mod message;
mod operations;
mod process_instance;
mod resource;
mod unrecorded;
mod user_task;
mod variable;
mod writer;

use skep_protocol::{ActorKind, Key, Record, RecordValue, Rejection, TimelineName};

use crate::Exported;
use writer::Object;

/// Version of the record format, which Zeebe counts per intent.
const RECORD_VERSION: i64 = 1;

/// Appends the record as one object on one line, without a line break.
pub(crate) fn put_record(
    out: &mut Vec<u8>,
    exported: &Exported<'_>,
    broker_version: &str,
    timeline: TimelineName,
) {
    let record = exported.record;
    let tool = record.actor.as_ref().and_then(|it| it.tool.as_deref());
    let rejection = record.rejection.as_ref();
    let rejection_type = rejection.map_or("NULL_VAL", |rejection| rejection.rejection_type.name());
    let reason = rejection.map_or("", |Rejection { reason, .. }| reason);
    Object::write(out, record.tenant.id(), exported.hidden, |object| {
        object
            .number("position", exported.position.0)
            .optional("sourceRecordPosition", record.source_position.0)
            .number("key", record.key.0)
            .number("timestamp", exported.timestamp)
            .text("recordType", record.record_type.name())
            .text("valueType", record.intent.value_type().name())
            .text("intent", record.intent.name())
            .text("rejectionType", rejection_type)
            .text("rejectionReason", reason)
            .text("brokerVersion", broker_version)
            .number("recordVersion", RECORD_VERSION)
            .number("partitionId", exported.partition.0)
            .number("timeline", timeline.number)
            .text("timelineId", &format!("{:016x}", timeline.id))
            .object("authorizations", |claims| put_actor(claims, record))
            .number("operationReference", record.operation_reference.0)
            .number("batchOperationReference", -1)
            .document("agent", "null")
            .text("requestChannelType", tool.map_or("NULL_VAL", |_| "MCP"))
            .text("requestToolName", tool.unwrap_or_default())
            .object("value", |object| {
                put_value(object, &record.value, record.key);
                hierarchy::put(object, record);
                unrecorded::put(object, record.intent.value_type());
            });
    });
}

/// Names the sender of a command by Zeebe's claims.
fn put_actor(claims: &mut Object<'_>, record: &Record) {
    if let Some(actor) = record.actor.as_ref().filter(|actor| !actor.id.is_empty()) {
        let claim = match actor.kind {
            ActorKind::User => "authorized_username",
            ActorKind::Client => "authorized_client_id",
        };
        claims.text(claim, &actor.id);
    }
}

// Writes a record's value. A list of all value types, which may be long.
fn put_value(object: &mut Object<'_>, value: &RecordValue, key: Key) {
    match value {
        RecordValue::Job(value) => job::job(object, value),
        RecordValue::JobBatch(value) => job::batch(object, value),
        RecordValue::Deployment(value) => deployment::deployment(object, value, key),
        RecordValue::Process(value) => deployment::process(object, value),
        RecordValue::CommandDistribution(value) => distribution::distribution(object, value, key),
        RecordValue::ProcessInstance(value) => process_instance::instance(object, value),
        RecordValue::ProcessInstanceCreation(value) => process_instance::creation(object, value),
        RecordValue::ProcessInstanceResult(value) => process_instance::result(object, value),
        RecordValue::ProcessInstanceBatch(value) => process_instance::batch(object, value),
        RecordValue::ProcessEvent(value) => process_instance::event(object, value),
        RecordValue::Incident(value) => incident::incident(object, value),
        RecordValue::Error(value) => incident::error(object, value),
        RecordValue::Message(value) => message::message(object, value),
        RecordValue::MessageBatch(value) => message::batch(object, value),
        RecordValue::RuntimeInstruction(value) => process_instance::instruction(object, value),
        RecordValue::AdHocSubProcessInstruction(value) => {
            process_instance::ad_hoc_instruction(object, value);
        }
        RecordValue::Identity(value) => identity::command(object, value),
        RecordValue::User(value)
        | RecordValue::Group(value)
        | RecordValue::Role(value)
        | RecordValue::Tenant(value)
        | RecordValue::MappingRule(value)
        | RecordValue::Authorization(value) => identity::entry(object, value),
        RecordValue::Purge(value) => operations::purge(object, value),
        RecordValue::Settings(value) => operations::settings(object, value),
        RecordValue::Facts(value) => operations::facts(object, value),
        RecordValue::AuditEntry(value) => operations::audit_entry(object, value),
        RecordValue::Scale(value) => operations::scale(object, value),
        RecordValue::TimerUpdate(value) => operations::timer_update(object, value),
        RecordValue::ProcessInstanceRewind(value) => operations::rewind(object, value),
        RecordValue::JobPause(value) => operations::job_pause(object, value),
        RecordValue::RetryBackoff(value) => operations::retry_backoff(object, value),
        RecordValue::Clock(value) => operations::clock(object, value),
        RecordValue::MessageCorrelation(value) => message::correlation(object, value),
        RecordValue::MessageSubscription(value) => message::subscription(object, value),
        RecordValue::ProcessMessageSubscription(value) => {
            message::process_subscription(object, value)
        }
        RecordValue::MessageStartEventSubscription(value) => {
            message::start_event_subscription(object, value)
        }
        RecordValue::MessageStartProcessInstanceRequest(value) => {
            message::start_request(object, value)
        }
        RecordValue::MessageStartCorrelationKeyLockRelease(value) => {
            message::start_release(object, value)
        }
        RecordValue::Timer(value) => message::timer(object, value),
        RecordValue::Variable(value) => variable::variable(object, value),
        RecordValue::VariableDocument(value) => variable::document(object, value),
        RecordValue::Escalation(value) => event::escalation(object, value),
        RecordValue::Signal(value) => event::signal(object, value),
        RecordValue::SignalSubscription(value) => event::signal_subscription(object, value),
        RecordValue::CompensationSubscription(value) => {
            event::compensation_subscription(object, value)
        }
        RecordValue::ConditionalSubscription(value) => conditional::subscription(object, value),
        RecordValue::ConditionalEvaluation(value) => conditional::evaluation(object, value),
        RecordValue::Decision(value) => decision::decision(object, value),
        RecordValue::DecisionRequirements(value) => decision::requirements(object, value),
        RecordValue::DecisionEvaluation(value) => decision::evaluation(object, value, key),
        RecordValue::AgentInstance(value) => agent::instance(object, value),
        RecordValue::AgentDefinition(value) => agent::definition(object, value),
        RecordValue::AgentHistory(value) => agent::history(object, value),
        RecordValue::Document(value) => document::document(object, value),
        RecordValue::Form(value) => form::form(object, value),
        RecordValue::Resource(value) => resource::resource(object, value),
        RecordValue::ProcessInstanceBusinessId(value) => {
            process_instance::business_id(object, value);
        }
        RecordValue::UserTask(value) => user_task::user_task(object, value),
        RecordValue::AsyncRequest(value) => user_task::request(object, value),
        RecordValue::GlobalListener(value) => global_listener::listener(object, value),
        RecordValue::GlobalListenerBatch(value) => global_listener::batch(object, value),
        RecordValue::ResourceDeletion(value) => operations::resource_deletion(object, value),
        RecordValue::ProcessInstanceModification(value) => operations::modification(object, value),
        RecordValue::ProcessInstanceMigration(value) => operations::migration(object, value),
        RecordValue::BatchOperationCreation(value) => batch_operation::creation(object, value),
        RecordValue::BatchOperationExecution(value) => batch_operation::execution(object, value),
        RecordValue::BatchOperationChunk(value) => batch_operation::chunk(object, value),
        RecordValue::BatchOperationLifecycleManagement(value) => {
            batch_operation::lifecycle(object, value)
        }
        RecordValue::BatchOperationPartitionLifecycle(value) => {
            batch_operation::partition(object, value)
        }
        RecordValue::HistoryDeletion(value) => batch_operation::history_deletion(object, value),
        RecordValue::BufferedCommand(value) => distribution::buffered(object, value),
        RecordValue::Checkpoint(value) => operations::checkpoint(object, value),
        RecordValue::ClusterVariable(value) => cluster::variable(object, value),
        RecordValue::Expression(value) => cluster::expression(object, value),
        RecordValue::SecretReference(value) => cluster::reference(object, value, key),
    }
}
