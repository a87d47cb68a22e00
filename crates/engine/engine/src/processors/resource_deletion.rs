//! RESOURCE_DELETION: deletes a deployed resource, first on the deployment partition and then on
//! the others.

use skep_protocol::values::BatchOperationType;
use skep_protocol::{Command, Key, RecordValue, Rejection, ResourceDeletionIntent, values};

use crate::behaviours::{deletions, deployed_versions, distribution};
use crate::processing::{Processing, Result};
use crate::processors::process_deletion;

/// Evaluates a RESOURCE_DELETION command.
pub(crate) fn process(p: &mut Processing, command: &Command) -> Result<()> {
    let RecordValue::ResourceDeletion(deletion) = &command.value else {
        unreachable!("a RESOURCE_DELETION command carries a resource deletion");
    };
    let resource = deletion.resource_key;
    if !deletion.is_distributed && deletions::is_draining(p, Key(resource))? {
        let reason = format!(
            "Expected to delete resource with key `{resource}`, but it is being deleted already: it is gone when its last \
             instance has ended"
        );
        p.reject(command, Rejection::invalid_state(reason));
        return Ok(());
    }
    if deletion.resource_id.is_some() {
        return delete_remaining_history(p, command, deletion);
    }
    let Some(deletable) = deletions::find(p, Key(resource))? else {
        let reason =
            format!("Expected to delete resource but no resource found with key `{resource}`");
        p.reject(command, Rejection::not_found(reason));
        return match deletion.is_distributed {
            true => distribution::acknowledge(p, command),
            false => Ok(()),
        };
    };
    let key = match deletion.is_distributed {
        true => command.key,
        false => p.next_key()?,
    };
    let is_decision = matches!(deletable, deletions::Deletable::Decisions(_));
    let (resource_type, resource_id) = deletable.type_and_id();
    let mut event = values::ResourceDeletion {
        resource_type: Some(resource_type.to_owned()),
        resource_id: Some(resource_id.to_owned()),
        is_decision: (!deletion.decision_history.is_empty()).then_some(is_decision),
        ..deletion.clone()
    };
    p.event(key, ResourceDeletionIntent::Deleting, event.clone());
    if deletion.is_undo && !deletion.is_distributed {
        deployed_versions::withdraw(p, &deletable)?;
    }
    deletions::delete(p, deletable, deletion)?;
    if is_decision && !deletion.is_distributed {
        let kind = BatchOperationType::DeleteDecisionInstance;
        event.batch_operation_key =
            process_deletion::delete_history(p, Key(resource), kind, &deletion.decision_history)?;
    }
    p.event(key, ResourceDeletionIntent::Deleted, event.clone());
    p.respond(key, ResourceDeletionIntent::Deleted, event);
    if deletion.is_distributed {
        return distribution::acknowledge(p, command);
    }
    let distributed = values::ResourceDeletion {
        is_distributed: true,
        can_drain: true,
        ..deletion.clone()
    };
    let distributed = Command::new(key, ResourceDeletionIntent::Delete, distributed);
    let others = distribution::others(p)?;
    distribution::distribute(p, &distributed, &others)
}

/// Deletes the history of a resource that is already deleted, which the gateway found in the index.
fn delete_remaining_history(
    p: &mut Processing,
    command: &Command,
    deletion: &values::ResourceDeletion,
) -> Result<()> {
    let resource = Key(deletion.resource_key);
    let (resource_type, kind, search) = match deletion.is_decision() {
        true => (
            "DECISION_REQUIREMENTS",
            BatchOperationType::DeleteDecisionInstance,
            &deletion.decision_history,
        ),
        false => (
            "PROCESS_DEFINITION",
            BatchOperationType::DeleteProcessInstance,
            &deletion.instance_history,
        ),
    };
    if deletions::find(p, resource)?.is_some() {
        let reason = format!(
            "Expected resource with key `{resource}` to be deleted, but it exists. Try again"
        );
        p.reject(command, Rejection::invalid_state(reason));
        return Ok(());
    }
    let key = p.next_key()?;
    let event = values::ResourceDeletion {
        resource_type: Some(resource_type.to_owned()),
        batch_operation_key: process_deletion::delete_history(p, resource, kind, search)?,
        ..deletion.clone()
    };
    p.event(key, ResourceDeletionIntent::Deleted, event.clone());
    p.respond(key, ResourceDeletionIntent::Deleted, event);
    Ok(())
}
