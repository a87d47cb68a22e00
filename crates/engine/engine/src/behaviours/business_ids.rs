//! Business ids: what process instances are called elsewhere. Instances have them from their
//! creation, or get them once while they run.
//!
//! If the configuration says so, two active instances of a process can't have the same one. Called
//! instances don't count.

use std::sync::Arc;

use skep_bpmn::model::CallActivity;
use skep_protocol::{Key, ProcessInstanceBusinessIdIntent, Rejection, values};

use crate::behaviours::incidents::{Failure, Step};
use crate::behaviours::{expressions, instance_tree};
use crate::instances::ElementInstance;
use crate::limits::BUSINESS_ID_CHARS_MAX;
use crate::processing::{Processing, Result};
use crate::tables::business_ids;
use crate::tables::element_instances::{ElementState, Given};

/// The business id by which an instance is looked for; `None` for one that does not count.
fn counted(instance: &ElementInstance) -> Option<&str> {
    let given = instance.given.as_deref()?;
    let is_called = instance.parent_process_instance_key.is_some();
    (instance.is_process() && !is_called && !given.business_id.is_empty())
        .then_some(&*given.business_id)
}

/// Notes a new process instance.
pub(crate) fn instance_began(p: &mut Processing, instance: &ElementInstance) {
    if let Some(id) = counted(instance) {
        business_ids::insert(p.txn, &p.tenant, &instance.process.id, id, instance.key);
    }
}

/// Notes the end of a process instance.
pub(crate) fn instance_ended(p: &mut Processing, instance: &ElementInstance) {
    if let Some(id) = counted(instance) {
        business_ids::remove(p.txn, &p.tenant, &instance.process.id, id, instance.key);
    }
}

/// Notes that a process instance belongs to another process now. It takes its business id along,
/// even if another instance there has the same.
pub(crate) fn instance_migrated(
    p: &mut Processing,
    before: &ElementInstance,
    bpmn_process_id: &str,
) {
    if let Some(id) = counted(before) {
        business_ids::remove(p.txn, &p.tenant, &before.process.id, id, before.key);
        business_ids::insert(p.txn, &p.tenant, bpmn_process_id, id, before.key);
    }
}

/// The rejection of a new instance whose business id is taken.
pub(crate) fn taken(
    p: &Processing,
    bpmn_process_id: &str,
    business_id: &str,
) -> Result<Option<Rejection>> {
    let is_free = business_id.is_empty()
        || !p.config.has_unique_business_ids
        || !business_ids::is_taken(p.txn, &p.tenant, bpmn_process_id, business_id)?;
    let reason = || {
        format!(
            "Expected to create instance of process '{bpmn_process_id}' with business id '{business_id}', but an active \
             instance already has this business id"
        )
    };
    Ok((!is_free).then(|| Rejection::already_exists(reason())))
}

/// What is wrong with the length of a business id.
pub(crate) fn wrong_length(business_id: &str) -> Option<String> {
    let characters = business_id.chars().count();
    (characters > BUSINESS_ID_CHARS_MAX).then(|| {
        format!(
            "Expected a business id of at most {BUSINESS_ID_CHARS_MAX} characters, but found {characters}"
        )
    })
}

/// The business id that a call activity gives to the called instance; `None` if that inherits it.
pub(crate) fn of_call(
    p: &mut Processing,
    instance: &ElementInstance,
    call: &CallActivity,
) -> Step<Option<String>> {
    let Some(text) = &call.business_id else {
        return Ok(None);
    };
    let id = expressions::text(p, instance.key, text)?;
    match wrong_length(&id) {
        Some(problem) => Err(Failure::extract_value(problem)),
        None => Ok(Some(id.to_string())),
    }
}

/// Why a running process instance can't get a business id. `lead` begins the text.
pub(crate) fn refusal(
    p: &mut Processing,
    process_instance: Key,
    business_id: &str,
    lead: &str,
) -> Result<Option<Rejection>> {
    if business_id.is_empty() {
        let reason = format!("{lead}, but it is empty");
        return Ok(Some(Rejection::invalid_argument(reason)));
    }
    if let Some(problem) = wrong_length(business_id) {
        return Ok(Some(Rejection::invalid_argument(problem)));
    }
    let instance = p.instance(process_instance)?;
    let Some(instance) = instance.filter(ElementInstance::is_process) else {
        let reason = format!("{lead}, but no such process instance was found");
        return Ok(Some(Rejection::not_found(reason)));
    };
    let present = instance.business_id();
    let reason = if instance.parent_process_instance_key.is_some() {
        "but another process instance has called it, and its business id comes from there"
    } else if !present.is_empty() && present != business_id {
        "but it already has another business id"
    } else if present.is_empty() && instance.state > ElementState::Activated {
        "but it is already ending"
    } else if p.config.has_unique_business_ids {
        "but business ids are unique, so that they can only be given at the creation"
    } else {
        return Ok(None);
    };
    Ok(Some(Rejection::invalid_state(format!("{lead}, {reason}"))))
}

/// Gives a business id to a running process instance, which nothing must keep from it. What the
/// instance creates from now on has the id, too. Giving the same again changes nothing.
pub(crate) fn assign(
    p: &mut Processing,
    process_instance: Key,
    business_id: &str,
) -> Result<values::ProcessInstanceBusinessId> {
    let root = p.existing_instance(process_instance)?;
    let value = values::ProcessInstanceBusinessId {
        process_instance_key: process_instance.0,
        business_id: business_id.to_owned(),
        bpmn_process_id: root.process.id.to_string(),
        process_definition_key: root.process.key.0,
    };
    if root.business_id() == business_id {
        return Ok(value);
    }
    let given = Given {
        business_id: business_id.to_owned(),
        ..root.given.as_deref().cloned().unwrap_or_default()
    };
    let given = Arc::new(given);
    for instance in instance_tree::all(p, &root)? {
        p.instances.change(instance.key, |instance| {
            instance.given = Some(Arc::clone(&given));
        });
    }
    business_ids::insert(
        p.txn,
        &p.tenant,
        &root.process.id,
        business_id,
        process_instance,
    );
    let intent = ProcessInstanceBusinessIdIntent::Assigned;
    p.event(process_instance, intent, value.clone());
    Ok(value)
}
