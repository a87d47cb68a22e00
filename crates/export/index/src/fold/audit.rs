//! The audit log: a line for each command with which somebody intervenes or begins something.
//! Reports of workers are none, except for the completion of a job-based user task.
//!
//! Most commands are known from the event that they lead to. Cancellations and resolutions have
//! none of their own: their lines begin with the command, and a rejection changes them. Commands
//! that were refused since nothing like that exists have no line, and neither have messages and
//! signals.

mod entries;
mod variables;
mod waits;

use std::borrow::Cow;

use skep_protocol::values::{IdentityEntry, IdentityKind};
use skep_protocol::{
    BatchOperationLifecycleManagementIntent as Lifecycle, DeploymentIntent, IncidentIntent, Intent,
    JobIntent, JobPauseIntent, Key, Need, Position, ProcessInstanceCreationIntent,
    ProcessInstanceIntent, ProcessInstanceMigrationIntent, ProcessInstanceModificationIntent,
    Record, RecordType, RecordValue, RejectionType, ResourceDeletionIntent, RetryBackoffIntent,
    Tenant, UserTaskIntent, VariableDocumentIntent,
};
use skep_query::{
    AuditLogColumn as Column, BatchOperationColumn, Entity, IncidentColumn, ProcessInstanceColumn,
    enums, shown_instant,
};

use super::choices::choice;
use super::{Fold, Result, row_key, set_or_clear};
use crate::Row;
use crate::limits::ITEM_RECORDS;

const FAIL: i64 = choice(enums::AUDIT_RESULT, "FAIL");
const SUCCESS: i64 = choice(enums::AUDIT_RESULT, "SUCCESS");
const USER: i64 = choice(enums::AUDIT_ENTITY_TYPE, "USER");
const UNKNOWN_ACTOR: i64 = choice(enums::ACTOR_TYPE, "UNKNOWN");

/// What a command does, and to what.
#[derive(Debug, Clone, Copy)]
struct Operation {
    operation: i64,
    entity: i64,
    category: i64,
}

const fn operation(operation: &str, entity: &str, category: &str) -> Operation {
    Operation {
        operation: choice(enums::AUDIT_OPERATION_TYPE, operation),
        entity: choice(enums::AUDIT_ENTITY_TYPE, entity),
        category: choice(enums::AUDIT_CATEGORY, category),
    }
}

/// The operation of a command's event or rejection.
const fn of_intent(intent: Intent) -> Option<Operation> {
    const fn resource(name: &str, entity: &str) -> Option<Operation> {
        Some(operation(name, entity, "DEPLOYED_RESOURCES"))
    }
    const fn task(name: &str) -> Option<Operation> {
        Some(operation(name, "USER_TASK", "USER_TASKS"))
    }
    match intent {
        Intent::ProcessInstanceCreation(_) => const { resource("CREATE", "PROCESS_INSTANCE") },
        Intent::ProcessInstance(ProcessInstanceIntent::Cancel) => {
            const { resource("CANCEL", "PROCESS_INSTANCE") }
        }
        Intent::ProcessInstance(ProcessInstanceIntent::Suspend) => {
            const { resource("SUSPEND", "PROCESS_INSTANCE") }
        }
        Intent::ProcessInstance(ProcessInstanceIntent::Resume) => {
            const { resource("RESUME", "PROCESS_INSTANCE") }
        }
        Intent::ProcessInstanceModification(_)
        | Intent::ProcessInstanceRewind(_)
        | Intent::TimerUpdate(_) => const { resource("MODIFY", "PROCESS_INSTANCE") },
        Intent::ProcessInstanceMigration(_) => const { resource("MIGRATE", "PROCESS_INSTANCE") },
        Intent::Incident(IncidentIntent::Resolve) => const { resource("RESOLVE", "INCIDENT") },
        Intent::VariableDocument(_) => const { resource("UPDATE", "VARIABLE") },
        Intent::Job(
            JobIntent::Update
            | JobIntent::Updated
            | JobIntent::UpdateRetries
            | JobIntent::RetriesUpdated
            | JobIntent::UpdateTimeout
            | JobIntent::TimeoutUpdated
            | JobIntent::PriorityUpdated,
        ) => const { resource("UPDATE", "JOB") },
        Intent::Job(JobIntent::Completed) => {
            const { Some(operation("COMPLETE", "JOB", "USER_TASKS")) }
        }
        Intent::RetryBackoff(RetryBackoffIntent::Updated) => const { resource("UPDATE", "JOB") },
        Intent::RetryBackoff(RetryBackoffIntent::Deleted) => const { resource("DELETE", "JOB") },
        Intent::JobPause(JobPauseIntent::Paused) => const { resource("SUSPEND", "JOB") },
        Intent::JobPause(JobPauseIntent::Resumed) => const { resource("RESUME", "JOB") },
        Intent::Deployment(_) => const { resource("CREATE", "RESOURCE") },
        Intent::ResourceDeletion(
            ResourceDeletionIntent::Delete | ResourceDeletionIntent::Deleted,
        ) => const { resource("DELETE", "RESOURCE") },
        Intent::DecisionEvaluation(_) => const { resource("EVALUATE", "DECISION") },
        Intent::UserTask(UserTaskIntent::Complete | UserTaskIntent::Completed) => {
            const { task("COMPLETE") }
        }
        Intent::UserTask(
            UserTaskIntent::Assign | UserTaskIntent::Claim | UserTaskIntent::Assigned,
        ) => const { task("ASSIGN") },
        Intent::UserTask(UserTaskIntent::Update | UserTaskIntent::Updated) => {
            const { task("UPDATE") }
        }
        Intent::BatchOperationCreation(_) => const { resource("CREATE", "BATCH") },
        Intent::BatchOperationLifecycleManagement(intent) => match intent {
            Lifecycle::Cancel | Lifecycle::Canceled => const { resource("CANCEL", "BATCH") },
            Lifecycle::Suspend | Lifecycle::Suspended => const { resource("SUSPEND", "BATCH") },
            Lifecycle::Resume | Lifecycle::Resumed => const { resource("RESUME", "BATCH") },
            _ => None,
        },
        Intent::HistoryDeletion(_) => const { resource("DELETE", "PROCESS_INSTANCE") },
        _ => None,
    }
}

/// Events that change nothing but the audit log.
pub(super) const fn needs_event(intent: Intent) -> Need {
    match intent {
        Intent::ProcessInstanceCreation(ProcessInstanceCreationIntent::Created)
        | Intent::Facts(_)
        | Intent::AuditEntry(_)
        | Intent::User(_)
        | Intent::Group(_)
        | Intent::Role(_)
        | Intent::Tenant(_)
        | Intent::MappingRule(_)
        | Intent::Authorization(_)
        | Intent::VariableDocument(VariableDocumentIntent::Updated)
        | Intent::Deployment(DeploymentIntent::Created)
        | Intent::ResourceDeletion(ResourceDeletionIntent::Deleted) => Need::All,
        Intent::ProcessInstanceModification(ProcessInstanceModificationIntent::Modified)
        | Intent::ProcessInstanceMigration(ProcessInstanceMigrationIntent::Migrated) => {
            Need::Header
        }
        _ => Need::Nothing,
    }
}

/// Commands without an event of their own.
pub(super) const fn needs_command(intent: Intent) -> Need {
    match intent {
        Intent::ProcessInstance(
            ProcessInstanceIntent::Cancel
            | ProcessInstanceIntent::Suspend
            | ProcessInstanceIntent::Resume,
        )
        | Intent::Incident(IncidentIntent::Resolve) => Need::Header,
        _ => Need::Nothing,
    }
}

/// Rejections of audited commands.
pub(super) const fn needs_rejection(intent: Intent) -> Need {
    match of_intent(intent) {
        Some(_) => Need::All,
        None => Need::Nothing,
    }
}

/// What a line is about, apart from the entity's key.
#[derive(Debug, Default)]
struct About<'a> {
    key: i64,
    process_instance: Option<i64>,
    element_instance: Option<i64>,
    job: Option<i64>,
    deployment: Option<i64>,
    resource: Option<i64>,
    form: Option<i64>,
    batch_type: Option<i64>,
    /// The process definition, if no instance has a row yet.
    definition: Option<i64>,
    description: Cow<'a, str>,
}

/// Adds or changes the line of a record, if it belongs to an audited command.
pub(super) fn record(fold: &mut Fold) -> Result<()> {
    let record = fold.exported.record;
    let is_event = record.record_type == RecordType::Event;
    if is_event && !is_of_client(fold, record) {
        return Ok(());
    }
    if let Some(entry) = record.value.identity_entry() {
        add_identity_change(fold, entry);
        return Ok(());
    }
    match &record.value {
        RecordValue::AuditEntry(entry) => return entries::add(fold, entry),
        RecordValue::Facts(facts) => fold.rows.audit_key_offset = facts.audit_key_offset,
        _ => {}
    }
    let Some(operation) = of_intent(record.intent) else {
        return Ok(());
    };
    let Some(line) = entry_key(fold, fold.exported.position) else {
        return Ok(());
    };
    match (record.record_type, &record.rejection) {
        (RecordType::CommandRejection, Some(rejection)) => {
            let has_line = needs_command(record.intent) != Need::Nothing;
            let begun = entry_key(fold, record.source_position);
            let is_counted = rejection.rejection_type == RejectionType::InvalidState;
            match (begun.filter(|_| has_line), is_counted) {
                (Some(begun), false) => fold.rows.delete(Entity::AuditLog, begun),
                (Some(begun), true) => {
                    if let Some(mut row) = fold.rows.get(Entity::AuditLog, begun)? {
                        row.set(Column::Result, FAIL);
                    }
                    Ok(())
                }
                (None, false) => Ok(()),
                (None, true) => add(fold, line, operation, FAIL),
            }
        }
        _ => add(fold, line, operation, SUCCESS),
    }
}

/// The key of the entry for the record at a position.
fn entry_key(fold: &Fold, position: Position) -> Option<i64> {
    Some(row_key(fold.exported.partition, position)? + fold.rows.audit_key_offset)
}

/// Adds an entry with the time and position of the current record.
fn insert<'a>(fold: &'a mut Fold, key: i64) -> Row<'a> {
    let (time, position) = (fold.time(), fold.exported.position.0);
    let mut row = fold.rows.insert(Entity::AuditLog, key);
    row.set(Column::Timestamp, time)
        .set(Column::Position, position)
        .set(Column::ActorType, UNKNOWN_ACTOR);
    row
}

/// Whether a client's command has led to an event, and not the work of the engine or of another
/// partition.
fn is_of_client(fold: &Fold, record: &Record) -> bool {
    let here = i64::from(fold.exported.partition.0);
    match &record.value {
        RecordValue::Deployment(_) | RecordValue::JobPause(_) | RecordValue::RetryBackoff(_) => {
            record.key.partition() == here
        }
        RecordValue::Job(job) if record.intent == JobIntent::Completed.into() => {
            &*job.job_type == "io.camunda.zeebe:userTask"
        }
        // The other changes of an update have events of their own.
        RecordValue::Job(job) if record.intent == JobIntent::Updated.into() => job.skips_back_off(),
        // A restore has the entry of its creation.
        RecordValue::ProcessInstanceRewind(rewind) => rewind.batch_operation_key > 0,
        RecordValue::ResourceDeletion(deletion) => !deletion.is_distributed,
        RecordValue::ProcessInstanceCreation(creation) => !creation.is_by_event(record.key),
        RecordValue::HistoryDeletion(deletion) => !(deletion.is_definition || deletion.is_repeated),
        RecordValue::DecisionEvaluation(evaluation) => evaluation.process_instance_key <= 0,
        RecordValue::ProcessInstance(_) | RecordValue::Incident(_) => false,
        // The assignee of the model, and the variables of a task, which have a line of their own.
        RecordValue::UserTask(task) => !task.action.is_empty(),
        RecordValue::BatchOperationCreation(_)
        | RecordValue::BatchOperationLifecycleManagement(_) => record.key.partition() == here,
        _ => true,
    }
}

fn add(fold: &mut Fold, line: i64, operation: Operation, result: i64) -> Result<()> {
    let record = fold.exported.record;
    let (about, operation) = (about(fold, record)?, as_given(operation, record));
    let instance = match about.process_instance {
        Some(key) => Some(fold.instance(key)?),
        None => None,
    };
    let definition_key = instance.and_then(|it| it.definition).or(about.definition);
    let definition = match definition_key {
        Some(key) => Some(fold.definition(key)?),
        None => None,
    };
    let tenant = tenant_of(fold, record, &about)?;
    let mut row = insert(fold, line);
    row.set(Column::EntityKey, about.key)
        .set(Column::EntityType, operation.entity)
        .set(Column::OperationType, operation.operation)
        .set(Column::Category, operation.category)
        .set(Column::Result, result);
    set_or_clear(&mut row, Column::TenantId, &tenant);
    let keys = [
        (Column::ProcessInstanceKey, about.process_instance),
        (Column::RootProcessInstanceKey, instance.map(|it| it.root)),
        (Column::DefinitionKey, definition_key),
        (Column::ElementInstanceKey, about.element_instance),
        (Column::JobKey, about.job),
        (Column::DeploymentKey, about.deployment),
        (Column::ResourceKey, about.resource),
        (Column::FormKey, about.form),
    ];
    for (column, key) in keys {
        if let Some(key) = key.filter(|key| *key > 0) {
            row.set(column, key);
        }
    }
    if let Some(kind) = about.batch_type {
        row.set(Column::BatchOperationType, kind);
    }
    if let Some(definition) = definition {
        set_or_clear(&mut row, Column::DefinitionId, &definition.id);
    }
    if let Some(actor) = &record.actor {
        set_actor(&mut row, actor.kind.name(), &actor.id);
        if let Some(tool) = &actor.tool {
            row.set_text(Column::InboundChannelType, "MCP")
                .set_text(Column::InboundChannelToolName, tool);
        }
    }
    set_or_clear(&mut row, Column::EntityDescription, &about.description);
    set_special(&mut row, about.key, record);
    Ok(())
}

/// Adds a line without a tenant. A member or an owner is its related entity.
fn add_identity_change(fold: &mut Fold, entry: &IdentityEntry) {
    let entity_type = |kind: IdentityKind| enums::index_of(enums::AUDIT_ENTITY_TYPE, kind.name());
    let (Some(line), Some(entity)) = (
        entry_key(fold, fold.exported.position),
        entity_type(entry.kind()),
    ) else {
        return;
    };
    let record = fold.exported.record;
    let operation = match record.intent.name() {
        "CREATED" => "CREATE",
        "DELETED" => "DELETE",
        "ENTITY_ADDED" => "ASSIGN",
        "ENTITY_REMOVED" => "UNASSIGN",
        _ => "UPDATE",
    };
    let permissions: Vec<_> = entry.permissions().map(|one| one.name()).collect();
    let description = match entry.kind() {
        IdentityKind::Authorization => format!("{entry}: {}", permissions.join(", ")),
        _ => entry.id.clone(),
    };
    let mut row = insert(fold, line);
    row.set(Column::EntityKey, record.key.0)
        .set(Column::EntityType, entity)
        .set(
            Column::OperationType,
            choice(enums::AUDIT_OPERATION_TYPE, operation),
        )
        .set(
            Column::Category,
            const { choice(enums::AUDIT_CATEGORY, "ADMIN") },
        )
        .set(Column::Result, SUCCESS)
        .set_text(Column::EntityDescription, &description);
    if let Some(related) = entity_type(entry.owner_kind()) {
        row.set(Column::RelatedEntityType, related)
            .set_text(Column::RelatedEntityKey, &entry.owner_id);
    }
    if let Some(actor) = &record.actor {
        set_actor(&mut row, actor.kind.name(), &actor.id);
    }
}

/// The tenant of a line; empty for a batch operation in several tenants.
fn tenant_of<'r>(fold: &mut Fold, record: &'r Record, about: &About<'_>) -> Result<Cow<'r, str>> {
    let found = match (&record.value, about.process_instance) {
        (
            RecordValue::BatchOperationCreation(_)
            | RecordValue::BatchOperationLifecycleManagement(_),
            _,
        ) => {
            let row = fold.rows.get(Entity::BatchOperation, about.key)?;
            let ids = row.and_then(|row| row.text(BatchOperationColumn::TenantIds));
            let single = ids.map(|ids| {
                serde_json::from_str::<(String,)>(&ids)
                    .unwrap_or_default()
                    .0
            });
            single.or_else(|| Some(Tenant::DEFAULT_ID.to_owned()))
        }
        // A client's command by key names no tenant.
        (_, Some(instance)) if record.record_type != RecordType::Event => {
            let row = fold.rows.get(Entity::ProcessInstance, instance)?;
            row.and_then(|row| row.text(ProcessInstanceColumn::TenantId))
        }
        _ => None,
    };
    Ok(found.map_or(Cow::Borrowed(record.tenant.id()), Cow::Owned))
}

/// The operation, where the intent alone does not say it.
fn as_given(operation: Operation, record: &Record) -> Operation {
    const ASSIGN: i64 = choice(enums::AUDIT_OPERATION_TYPE, "ASSIGN");
    const UNASSIGN: i64 = choice(enums::AUDIT_OPERATION_TYPE, "UNASSIGN");
    const DECISION: i64 = choice(enums::AUDIT_ENTITY_TYPE, "DECISION");
    const ADMIN: i64 = choice(enums::AUDIT_CATEGORY, "ADMIN");
    match &record.value {
        // It concerns the auditors of every tenant.
        RecordValue::JobPause(pause) if pause.is_global => Operation {
            category: ADMIN,
            ..operation
        },
        RecordValue::TimerUpdate(update) if waits::is_of_start_event(update) => {
            const { self::operation("UPDATE", "RESOURCE", "DEPLOYED_RESOURCES") }
        }
        RecordValue::HistoryDeletion(deletion) if deletion.is_decision => Operation {
            entity: DECISION,
            ..operation
        },
        RecordValue::UserTask(task)
            if operation.operation == ASSIGN && task.assignee.is_empty() =>
        {
            Operation {
                operation: UNASSIGN,
                ..operation
            }
        }
        _ => operation,
    }
}

fn set_actor(row: &mut Row<'_>, kind: &str, id: &str) {
    set_or_clear(row, Column::ActorId, id);
    if let Some(kind) = enums::index_of(enums::ACTOR_TYPE, kind).filter(|_| !id.is_empty()) {
        row.set(Column::ActorType, kind);
    }
}

/// Sets what only some kinds of entities have.
fn set_special(row: &mut Row<'_>, key: i64, record: &Record) {
    match &record.value {
        RecordValue::UserTask(task) => {
            row.set(Column::UserTaskKey, key);
            if record.intent == UserTaskIntent::Assigned.into() && !task.assignee.is_empty() {
                row.set(Column::RelatedEntityType, USER)
                    .set_text(Column::RelatedEntityKey, &task.assignee);
            }
        }
        RecordValue::TimerUpdate(_) => {
            row.set_text(Column::RelatedEntityKey, &record.key.to_string());
        }
        RecordValue::BatchOperationLifecycleManagement(_) => {
            row.set(Column::BatchOperationKey, key);
        }
        RecordValue::BatchOperationCreation(creation) => {
            row.set(Column::BatchOperationKey, key);
            // Versions before the actor was in every record have it only here.
            if !creation.actor_type.is_empty() {
                set_actor(row, &creation.actor_type, &creation.actor_id);
            }
        }
        RecordValue::DecisionEvaluation(decision) => {
            let requirements = decision.decision_requirements_key;
            row.set(Column::DecisionEvaluationKey, key)
                .set(Column::DecisionKey, decision.decision_key)
                .set(Column::DecisionRequirementsKey, requirements)
                .set_text(Column::DecisionId, &decision.decision_id);
            let requirements_id = &decision.decision_requirements_id;
            set_or_clear(row, Column::DecisionRequirementsId, requirements_id);
        }
        _ => {}
    }
}

fn about<'r>(fold: &mut Fold<'_, 'r>, record: &'r Record) -> Result<About<'r>> {
    let Key(key) = record.key;
    let mut about = About {
        key,
        ..About::default()
    };
    match &record.value {
        RecordValue::ProcessInstanceCreation(value) => {
            about.key = value.process_instance_key;
            about.definition = Some(value.process_definition_key);
            about.process_instance = Some(about.key);
        }
        RecordValue::ProcessInstance(_)
        | RecordValue::ProcessInstanceModification(_)
        | RecordValue::ProcessInstanceMigration(_) => about.process_instance = Some(key),
        RecordValue::Incident(_) => {
            if let Some(row) = fold.rows.get(Entity::Incident, key)? {
                about.process_instance = row.number(IncidentColumn::ProcessInstanceKey);
                about.element_instance = row.number(IncidentColumn::ElementInstanceKey);
                about.job = row.number(IncidentColumn::JobKey);
            }
        }
        RecordValue::VariableDocument(value) => {
            about.key = value.scope_key;
            about.process_instance = Some(fold.process_instance_of(value.scope_key)?);
            about.element_instance = Some(value.scope_key);
            about.description = variables::names(&value.variables).into();
        }
        RecordValue::Job(value) => {
            about.process_instance = Some(value.process_instance_key);
            about.element_instance = Some(value.element_instance_key);
            about.job = Some(key);
            if record.intent == JobIntent::Updated.into() {
                about.description = "Retry back-off skipped".into();
            } else if record.intent == JobIntent::Completed.into() {
                about.description = variables::names(&value.variables).into();
            }
        }
        RecordValue::UserTask(value) => {
            about.form = Some(value.form_key);
            if record.intent == UserTaskIntent::Completed.into() {
                about.description = variables::names(&value.variables).into();
            }
            about.process_instance = Some(value.process_instance_key);
            about.element_instance = Some(value.element_instance_key);
        }
        RecordValue::Deployment(value) => {
            about.deployment = Some(key);
            about.form = value.forms.first().map(|form| form.form_key);
            let first = value.resources.first();
            about.description = first.map_or("", |it| &it.resource_name).into();
        }
        RecordValue::ResourceDeletion(value) => {
            about.key = value.resource_key;
            about.resource = Some(value.resource_key);
            about.form = fold.rows.get(Entity::Form, about.key)?.map(|_| about.key);
        }
        RecordValue::ProcessInstanceRewind(_)
        | RecordValue::BatchOperationCreation(_)
        | RecordValue::BatchOperationLifecycleManagement(_) => {
            about_batch(fold, record, &mut about)?
        }
        RecordValue::HistoryDeletion(value) => {
            about.key = value.resource_key;
            about.process_instance = (!value.is_decision).then_some(value.resource_key);
        }
        _ => waits::describe(fold, record, &mut about)?,
    }
    Ok(about)
}

/// Describes a record of a batch operation, or the rewind of one of its items.
fn about_batch(fold: &mut Fold, record: &Record, about: &mut About) -> Result<()> {
    let Key(key) = record.key;
    match &record.value {
        RecordValue::ProcessInstanceRewind(value) => {
            (about.key, about.process_instance) = (value.key_at_point, Some(key));
            let rewound = format!("Rewound to {}", shown_instant(value.point_time));
            about.description = with_reason(rewound, &value.reason).into();
        }
        RecordValue::BatchOperationCreation(value) => {
            about.batch_type = batch_type(fold, key)?;
            if let Some(rewind) = &value.rewind {
                about.description = with_reason("Rewind".to_owned(), &rewind.reason).into();
            }
        }
        RecordValue::BatchOperationLifecycleManagement(value) => {
            about.key = value.batch_operation_key;
            about.batch_type = batch_type(fold, about.key)?;
        }
        _ => {}
    }
    Ok(())
}

fn with_reason(action: String, reason: &str) -> String {
    match reason {
        "" => action,
        reason => format!("{action}: {reason}"),
    }
}

fn batch_type(fold: &mut Fold, operation: i64) -> Result<Option<i64>> {
    let row = fold.rows.get(Entity::BatchOperation, operation)?;
    Ok(row.and_then(|row| row.number(BatchOperationColumn::Type)))
}

/// Names the batch operation and its actor in the entry of an item's command. That entry was written between the
/// command to execute the item and the current record, which ends it.
pub(super) fn attribute_to_batch(fold: &mut Fold, item: i64, kind: i64) -> Result<()> {
    let first = entry_key(fold, fold.exported.record.source_position);
    let end = entry_key(fold, fold.exported.position);
    let (Some(first), Some(end), operation) = (first, end, fold.key()) else {
        return Ok(());
    };
    let actor = fold
        .rows
        .get(Entity::BatchOperation, operation)?
        .and_then(|row| {
            row.number(BatchOperationColumn::ActorType)
                .zip(row.text(BatchOperationColumn::ActorId))
        });
    for line in (first..end).rev().take(ITEM_RECORDS) {
        if let Some(mut row) = fold.rows.get(Entity::AuditLog, line)? {
            // A rejected command may have no entry.
            let timer = row
                .text(Column::RelatedEntityKey)
                .and_then(|key| key.parse().ok());
            if row.number(Column::EntityKey) == Some(item) || timer == Some(item) {
                row.set(Column::BatchOperationKey, operation)
                    .set(Column::BatchOperationType, kind);
                if let Some(creator) = &fold.exported.record.actor {
                    set_actor(&mut row, creator.kind.name(), &creator.id);
                } else if let Some((kind, id)) = &actor {
                    // Earlier releases did not name the creator in each record.
                    row.set(Column::ActorType, *kind)
                        .set_text(Column::ActorId, id);
                }
            }
            break;
        }
    }
    Ok(())
}
