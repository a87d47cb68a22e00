//! BATCH_OPERATION_EXECUTION: executes an item of a batch operation as the command that a client
//! would send for it.

use std::collections::BTreeSet;

use skep_protocol::access::Forbidden;
use skep_protocol::values::{self, BatchItemResult, BatchOperationCreation, BatchOperationType};
use skep_protocol::{
    Command, HistoryDeletionIntent, IncidentIntent, JobIntent, Key, ProcessInstanceIntent,
    ProcessInstanceMigrationIntent, ProcessInstanceModificationIntent, RecordType, RecordValue,
    Rejection, Tenant, TimerUpdateIntent,
};

use crate::behaviours::{batch_operations as behaviour, instance_tree};
use crate::instances::ElementInstance;
use crate::processing::{Processing, Result};
use crate::processors::{
    history_deletion, incident, job, process_instance, process_instance_migration,
    process_instance_modification, process_instance_rewind, timer_update,
};
use crate::tables::batch_operations::{self, Phase};
use crate::tables::element_instances::ElementState;
use crate::tables::{incidents, jobs};
use crate::{access, limits};

/// Evaluates a BATCH_OPERATION_EXECUTION command.
pub(crate) fn process(p: &mut Processing, command: &Command) -> Result<()> {
    let RecordValue::BatchOperationExecution(value) = &command.value else {
        unreachable!("a BATCH_OPERATION_EXECUTION command carries an execution");
    };
    // Only the items of a rewind are not executed by follow-up commands.
    if !p.is_continuation() && p.source == p.context.first_position {
        return process_instance_rewind::process(p, command, value);
    }
    let operation = Key(value.batch_operation_key);
    let part = batch_operations::part(p.txn, operation)?;
    let creation = batch_operations::get(p.txn, operation)?;
    let (Some(part), Some(creation), [item]) = (part, creation, &value.item_keys[..]) else {
        let reason = format!("Expected an item of batch operation '{operation}', but it has ended");
        p.reject(command, Rejection::not_found(reason));
        return Ok(());
    };
    match part.phase() {
        Phase::Dropping => {
            let (after, most) = (part.last_executed, limits::BATCH_ITEMS_DROPPED_MAX);
            let left = batch_operations::items_after(p.txn, operation, after, most)?;
            let left = left.iter().map(|item| item.item_key).collect();
            let result = BatchItemResult::Canceled;
            behaviour::items_ended(p, operation, left, result, String::new())
        }
        Phase::Executing if !part.is_suspended => {
            behaviour::refer(p, &creation);
            let (result, message) = match execute(p, operation, &creation, Key(*item))? {
                Ok(()) => (BatchItemResult::Completed, String::new()),
                Err(rejection) => (BatchItemResult::Failed, rejection.reason),
            };
            behaviour::items_ended(p, operation, vec![*item], result, message)
        }
        Phase::Executing | Phase::Collecting | Phase::Rewinding => {
            behaviour::go_on(p, operation, part)
        }
    }
}

type Executed = std::result::Result<(), Rejection>;

/// Executes the item's command in the item's tenant.
fn execute(
    p: &mut Processing,
    operation: Key,
    creation: &BatchOperationCreation,
    item: Key,
) -> Result<Executed> {
    let Some(mut stored) = batch_operations::item(p.txn, operation, item.0)? else {
        let reason = format!("Expected item '{item}' to wait for its turn, but it does not");
        return Ok(Err(Rejection::not_found(reason)));
    };
    p.tenant = Tenant::from_stored(&stored.tenant);
    let (owner, dependents) = (Key(stored.owner_key), stored.dependents.take());
    if let Err(rejection) = check_permission(p, creation, stored)? {
        return Ok(Err(rejection));
    }
    match command_for(p, creation, item, owner)? {
        Ok(mut command) => {
            if let RecordValue::HistoryDeletion(deletion) = &mut command.value {
                deletion.dependents = dependents;
            }
            evaluate(p, &command)
        }
        Err(rejection) => Ok(Err(rejection)),
    }
}

/// Refuses an item whose process, decision or migration target the creator may not change.
fn check_permission(
    p: &mut Processing,
    creation: &BatchOperationCreation,
    item: values::BatchOperationItem,
) -> Result<Executed> {
    if creation.permitted_ids.is_empty() {
        return Ok(Ok(()));
    }
    let kind = creation.batch_operation_type();
    let id = match p.instance(Key(item.process_instance_key))? {
        // It may have been migrated since it was selected.
        Some(running) if kind != BatchOperationType::DeleteDecisionInstance => {
            running.process.element(running.element).id.to_string()
        }
        _ => item.resource_id,
    };
    let (resource_type, permission) = kind.item_permission();
    let target = match kind {
        BatchOperationType::MigrateProcessInstance => {
            access::migration_target(p, Key(creation.target_process_definition_key))?
        }
        _ => None,
    };
    let mut ids = std::iter::once(id).chain(target);
    Ok(match ids.find(|id| !creation.permitted_ids.contains(id)) {
        None => Ok(()),
        Some(id) => Err(Forbidden::Permission {
            resource_type,
            permission,
            id,
        }
        .into()),
    })
}

/// The item's command, after what has to be done before it. Only a timer has an `owner`.
pub(crate) fn command_for(
    p: &mut Processing,
    creation: &BatchOperationCreation,
    item: Key,
    owner: Key,
) -> Result<std::result::Result<Command, Rejection>> {
    Ok(Ok(match creation.batch_operation_type() {
        BatchOperationType::CancelProcessInstance => {
            let value = values::ProcessInstance::default();
            Command::new(item, ProcessInstanceIntent::Cancel, value)
        }
        BatchOperationType::SuspendProcessInstance => {
            let value = values::ProcessInstance::default();
            Command::new(item, ProcessInstanceIntent::Suspend, value)
        }
        BatchOperationType::ResumeProcessInstance => {
            let value = values::ProcessInstance::default();
            Command::new(item, ProcessInstanceIntent::Resume, value)
        }
        BatchOperationType::UpdateJob => {
            let value = creation.job_changes.as_deref().cloned();
            Command::new(item, JobIntent::Update, value.unwrap_or_default())
        }
        BatchOperationType::UpdateTimer => {
            let mut value = creation.timer_update.clone().unwrap_or_default();
            value.owner_key = owner.0;
            Command::new(item, TimerUpdateIntent::Update, *value)
        }
        BatchOperationType::ResolveIncident => {
            if let Err(rejection) = renew_retries(p, item)? {
                return Ok(Err(rejection));
            }
            Command::new(item, IncidentIntent::Resolve, values::Incident::default())
        }
        BatchOperationType::MigrateProcessInstance => {
            let value = values::ProcessInstanceMigration {
                process_instance_key: item.0,
                target_process_definition_key: creation.target_process_definition_key,
                mapping_instructions: creation.mapping_instructions.clone(),
                renews: creation.renews,
            };
            Command::new(item, ProcessInstanceMigrationIntent::Migrate, value)
        }
        BatchOperationType::ModifyProcessInstance => {
            if let Err(rejection) = check_tokens(p, item, &creation.move_instructions)? {
                return Ok(Err(rejection));
            }
            let value = modification(item, &creation.move_instructions);
            Command::new(item, ProcessInstanceModificationIntent::Modify, value)
        }
        kind @ (BatchOperationType::DeleteProcessInstance
        | BatchOperationType::DeleteDecisionInstance) => {
            let value = values::HistoryDeletion {
                resource_key: item.0,
                is_decision: kind == BatchOperationType::DeleteDecisionInstance,
                is_definition: false,
                is_repeated: false,
                dependents: None,
            };
            Command::new(item, HistoryDeletionIntent::Delete, value)
        }
        kind @ (BatchOperationType::Unspecified | BatchOperationType::RewindProcessInstance) => {
            unreachable!("the items of {kind:?} have no command")
        }
    }))
}

/// Evaluates a command of this batch operation at once, and returns its rejection if it has one.
fn evaluate(p: &mut Processing, command: &Command) -> Result<Executed> {
    let (key, intent) = (command.key, command.intent);
    let position = p.record(
        RecordType::Command,
        key,
        intent,
        command.value.clone(),
        None,
    );
    let before = std::mem::replace(&mut p.source, position);
    match &command.value {
        RecordValue::ProcessInstance(_) => process_instance::process(p, command)?,
        RecordValue::Incident(_) => incident::process(p, command)?,
        RecordValue::Job(_) => job::process(p, command)?,
        RecordValue::TimerUpdate(_) => timer_update::process(p, command)?,
        RecordValue::ProcessInstanceMigration(_) => {
            process_instance_migration::process(p, command)?;
        }
        RecordValue::ProcessInstanceModification(_) => {
            process_instance_modification::process(p, command)?;
        }
        RecordValue::HistoryDeletion(_) => history_deletion::process(p, command)?,
        _ => unreachable!("no batch operation does {}", intent.name()),
    }
    p.source = before;
    let mut records = p.outcome.records.iter().rev();
    let rejected = records.find(|record| {
        record.source_position == position && record.record_type == RecordType::CommandRejection
    });
    let rejection = rejected.and_then(|record| record.rejection.clone());
    Ok(rejection.map_or(Ok(()), Err))
}

/// An incident of a job without retries can only be resolved after the job has got one.
fn renew_retries(p: &mut Processing, incident: Key) -> Result<Executed> {
    let Some(incident) = incidents::get(p.txn, incident)? else {
        return Ok(Ok(()));
    };
    let job = Key(incident.job_key);
    let has_none = match job.0 > 0 {
        true => jobs::get(p.txn, job)?.is_some_and(|stored| stored.job.retries <= 0),
        false => false,
    };
    if !has_none {
        return Ok(Ok(()));
    }
    let value = values::Job {
        retries: 1,
        ..Default::default()
    };
    evaluate(p, &Command::new(job, JobIntent::UpdateRetries, value))
}

/// An item that moves no token must not count as completed. Unknown instances and elements are left
/// to the command, which names them in its rejection.
fn check_tokens(
    p: &mut Processing,
    key: Key,
    moves: &[values::MappingInstruction],
) -> Result<Executed> {
    let Some(root) = p.instance(key)?.filter(ElementInstance::is_process) else {
        return Ok(Ok(()));
    };
    let sources = moves
        .iter()
        .map(|one| root.process.element_by_id(&one.source_element_id));
    let sources: Option<BTreeSet<_>> = sources.map(|source| Some(source?.index)).collect();
    let Some(sources) = sources else {
        return Ok(Ok(()));
    };
    let is_moved = |one: &ElementInstance| {
        one.state != ElementState::Terminating && sources.contains(&one.element)
    };
    if instance_tree::all(p, &root)?.iter().skip(1).any(is_moved) {
        return Ok(Ok(()));
    }
    let ids: Vec<&str> = sources
        .iter()
        .map(|index| &*root.process.element(*index).id)
        .collect();
    Ok(Err(Rejection::invalid_state(format!(
        "Expected to move tokens of process instance '{key}', but no source element is active: '{}'",
        ids.join("', '")
    ))))
}

/// The instructions for one process instance.
fn modification(
    key: Key,
    moves: &[values::MappingInstruction],
) -> values::ProcessInstanceModification {
    let moves = moves.iter().map(|one| values::MoveInstruction {
        source_element_id: one.source_element_id.clone(),
        target_element_id: one.target_element_id.clone(),
        infer_ancestor_scope_from_source_hierarchy: true,
        ..Default::default()
    });
    values::ProcessInstanceModification {
        process_instance_key: key.0,
        move_instructions: moves.collect(),
        ..Default::default()
    }
}
