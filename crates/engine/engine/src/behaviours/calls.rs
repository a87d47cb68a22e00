//! Called process instances: a call activity creates them, and is notified of their end.
//!
//! **Invariants**
//! - A call activity stores its called instance until that instance has ended, and does not end
//!   before it.
//! - Both are on the same partition, but their variables belong to different trees, so values are
//!   copied.

use std::sync::Arc;

use skep_bpmn::model::{CallActivity, ElementKind};
use skep_protocol::Key;
use skep_protocol::values::IncidentErrorType;

use crate::behaviours::bindings::{self, Bound};
use crate::behaviours::incidents::{self, Failure, Step, Stop};
use crate::behaviours::{business_ids, events, expressions, instances, lifecycle, variables};
use crate::definitions::Definition;
use crate::instances::ElementInstance;
use crate::limits;
use crate::processing::{Processing, Result};
use crate::tables::element_instances::ElementState;
use crate::tables::erasures;

/// Finds the process of a call activity.
pub(crate) fn find(
    p: &mut Processing,
    instance: &ElementInstance,
    call: &CallActivity,
) -> Step<Arc<Definition>> {
    let id = expressions::name(p, instance.key, "BPMN process id", &call.process_id)?;
    let refuse = |message: String| {
        let error_type = IncidentErrorType::CalledElementError;
        Err(Stop::Incident(Failure::new(error_type, message)))
    };
    super::endless_loops::check_call(p, instance, &id)?;
    let key = bindings::find(p, instance, Bound::Process, &id, &call.binding)?;
    let process = p.definitions.process(p.txn, key)?;
    let process = process
        .unwrap_or_else(|| panic!("process definition {key} of '{id}' is known, but not there"));
    if process.none_start().is_none() {
        return refuse(format!(
            "Expected process with BPMN process id '{id}' to have a none start event, but not found."
        ));
    }
    if instance.call_depth >= limits::CALL_DEPTH_MAX {
        return refuse(format!(
            "Expected at most {} process instances that call each other, but calling '{id}' would be one more. \
             If the call is repeated without end, cancel the process instance and correct its process.",
            limits::CALL_DEPTH_MAX
        ));
    }
    Ok(process)
}

/// Creates the called instance with its variables.
pub(crate) fn begin(
    p: &mut Processing,
    instance: &ElementInstance,
    call: &CallActivity,
    process: &Arc<Definition>,
    business_id: Option<String>,
) -> Result<()> {
    let variables = if call.propagate_all_parent_variables {
        variables::visible_document(p, instance.key, &[])?
    } else {
        let instance = p.existing_instance(instance.key)?;
        variables::local_document(p, &instance, &[])?
    };
    let called = instances::create_called(p, process, instance, business_id, &variables)?;
    p.instances.change(instance.key, |instance| {
        instance.called_process_instance_key = called;
    });
    Ok(())
}

/// Calls the process again if an element instance is a call activity whose instance was erased.
pub(crate) fn repeat(p: &mut Processing, instance: &ElementInstance) -> Step<()> {
    let element = instance.element();
    if let ElementKind::CallActivity(call) = &element.kind
        && instance.state == ElementState::Activated
        && !instance.called_process_instance_key.is_some()
    {
        let process = find(p, instance, call)?;
        let business_id = business_ids::of_call(p, instance, call)?;
        begin(p, instance, call, &process, business_id)?;
    }
    Ok(())
}

/// The call activity that created a process instance, if there is one.
pub(crate) fn caller(
    p: &mut Processing,
    called: &ElementInstance,
) -> Result<Option<ElementInstance>> {
    let key = called.parent_element_instance_key;
    if !called.is_process() || !key.is_some() {
        return Ok(None);
    }
    p.existing_instance(key).map(Some)
}

/// The process instance that no call activity created, in the chain of calls that leads to an
/// element instance. Each call but the first costs a read.
pub(crate) fn root(p: &mut Processing, instance: &ElementInstance) -> Result<Key> {
    let mut instance = instance.clone();
    while instance.call_depth > 1 {
        instance = p.existing_instance(instance.parent_process_instance_key)?;
    }
    Ok(match instance.call_depth {
        0 => instance.process_instance_key,
        _ => instance.parent_process_instance_key,
    })
}

/// The variables that a completing instance returns to its caller; `None` if it returns none or has
/// no caller.
pub(crate) fn variables_to_return(
    p: &mut Processing,
    called: &ElementInstance,
) -> Result<Option<String>> {
    let Some(caller) = caller(p, called)? else {
        return Ok(None);
    };
    let element = caller.element();
    let ElementKind::CallActivity(call) = &element.kind else {
        unreachable!("only call activities call process instances");
    };
    if !call.propagate_all_child_variables && element.outputs.is_empty() {
        return Ok(None);
    }
    variables::local_document(p, called, &[]).map(Some)
}

/// Handles the end of a called instance: its call activity continues. `variables` are those
/// returned after completion. Returns the call activity if it was only waiting for this end in
/// order to terminate.
pub(crate) fn ended(
    p: &mut Processing,
    called: &ElementInstance,
    variables: Option<String>,
) -> Result<Option<Key>> {
    let Some(caller) = caller(p, called)? else {
        return Ok(None);
    };
    p.instances.change(caller.key, |caller| {
        caller.called_process_instance_key = Key::NONE;
    });
    if caller.state == ElementState::Terminating {
        return Ok(Some(caller.key));
    }
    if called.state == ElementState::Terminating && erasures::is_erased(p.txn, called.key)? {
        let message = format!(
            "Expected called process instance '{}' to complete, but it was erased after the restore point, and is cancelled. \
             Resolve the incident to call the process again.",
            called.key
        );
        let failure = Failure::new(IncidentErrorType::CalledElementError, message);
        incidents::raise(p, &caller, Key::NONE, failure)?;
        return Ok(None);
    }
    if let Some(variables) = variables {
        events::queue(p, &caller, caller.element, &variables)?;
    }
    lifecycle::schedule_completion(p, &caller);
    Ok(None)
}
