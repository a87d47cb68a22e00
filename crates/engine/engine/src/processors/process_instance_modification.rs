//! PROCESS_INSTANCE_MODIFICATION: activates and terminates elements of a running process instance.
//!
//! Moves, and elements whose instances all end, become such instructions first. All of them are
//! checked before the first change. Then elements are activated together with
//! missing scopes: in the scope that the instruction selects, or in the only possible one. After
//! that, element instances are terminated, together with the scopes that would become empty.

mod activation;
mod moves;
mod termination;
mod validation;

use std::collections::BTreeSet;

use skep_protocol::{
    Command, Key, ProcessInstanceModificationIntent, RecordValue, Rejection, values,
};

use crate::behaviours::incidents::{Step, Stop};
use crate::behaviours::{banned, instance_tree};
use crate::instances::ElementInstance;
use crate::processing::{Processing, Result};
use crate::tables::element_instances::ElementState;
use crate::tables::taken_sequence_flows;

/// Evaluates a PROCESS_INSTANCE_MODIFICATION command.
pub(crate) fn process(p: &mut Processing, command: &Command) -> Result<()> {
    let RecordValue::ProcessInstanceModification(value) = &command.value else {
        unreachable!("a PROCESS_INSTANCE_MODIFICATION command carries a modification");
    };
    if banned::refuses(p, command, command.key.0)? {
        return Ok(());
    }
    let root = p.instance(command.key)?;
    // An instance that is being canceled may still wait for the listeners of a task.
    let only_terminates =
        value.activate_instructions.is_empty() && value.move_instructions.is_empty();
    let is_open = |root: &ElementInstance| {
        is_usable(root) || only_terminates && root.state == ElementState::Terminating
    };
    let Some(root) = root.filter(|root| root.is_process() && is_open(root)) else {
        let reason = format!(
            "Expected to modify process instance but no process instance found with key '{}'",
            command.key
        );
        p.reject(command, Rejection::not_found(reason));
        return Ok(());
    };
    let instances = instance_tree::all(p, &root)?;
    if let Some(element) = awaited_source(p, &instances, value)? {
        let id = &root.process.id;
        let reason = format!(
            "Expected to modify instance of process '{id}' but element '{element}' is not active, and a token is on its way. Please retry the modification."
        );
        p.reject(command, Rejection::invalid_state(reason));
        return Ok(());
    }
    let planned = match moves::resolve(&root, &instances, value) {
        Ok(resolved) => validation::check(p, &root, &instances, &resolved)?
            .and_then(|()| plan(&root, &instances, &resolved))
            .map(|planned| (resolved, planned)),
        Err(problem) => Err(problem),
    };
    match planned {
        Ok((resolved, (activations, terminated))) => {
            match modify(p, command, resolved, &root, activations, &terminated) {
                Ok(()) => Ok(()),
                Err(Stop::State(error)) => Err(error),
                Err(Stop::Incident(failure)) => {
                    p.take_back(command, Rejection::invalid_argument(failure.message));
                    Ok(())
                }
            }
        }
        Err(problem) => {
            let id = &root.process.id;
            let reason = format!("Expected to modify instance of process '{id}' but {problem}");
            p.reject(command, Rejection::invalid_argument(reason));
            Ok(())
        }
    }
}

/// An element that an instruction names, and that may be about to be activated, as behind a long
/// expression. The instruction would have no effect.
fn awaited_source<'a>(
    p: &Processing,
    instances: &[ElementInstance],
    value: &'a values::ProcessInstanceModification,
) -> Result<Option<&'a String>> {
    let active = BTreeSet::from_iter(instances.iter().map(|it| &*it.element().id));
    let sources = value
        .move_instructions
        .iter()
        .map(|it| &it.source_element_id);
    let mut named = sources.chain(&value.terminate_element_ids);
    let Some(absent) = named.find(|id| !id.is_empty() && !active.contains(id.as_str())) else {
        return Ok(None);
    };
    for scope in instances.iter().filter(|scope| scope.tokens > 0) {
        let at_joins = taken_sequence_flows::of(p.txn, scope.key)?;
        if scope.tokens > at_joins.iter().map(|flow| flow.taken).sum() {
            return Ok(Some(absent));
        }
    }
    Ok(None)
}

/// A result, or the problem: the text after the process id and "but".
type Possible<T> = std::result::Result<T, String>;

/// Whether elements can be activated in a scope.
fn is_usable(scope: &ElementInstance) -> bool {
    scope.state == ElementState::Activated && !scope.finishes_early
}

/// The changes to make, or what is wrong with the instructions.
fn plan(
    root: &ElementInstance,
    instances: &[ElementInstance],
    value: &values::ProcessInstanceModification,
) -> Possible<(activation::Plan, Vec<Key>)> {
    let activations = activation::plan(root, instances, value)?;
    let terminated =
        termination::plan(root, instances, &activations, &value.terminate_instructions)?;
    activations.check(root, &terminated)?;
    Ok((activations, terminated))
}

fn modify(
    p: &mut Processing,
    command: &Command,
    mut modified: values::ProcessInstanceModification,
    root: &ElementInstance,
    activations: activation::Plan,
    terminated: &[Key],
) -> Step<()> {
    modified.process_instance_key = root.key.0;
    let mut later = Vec::new();
    let ancestors = activation::execute(p, activations, &mut later)?;
    for (instruction, scopes) in modified.activate_instructions.iter_mut().zip(ancestors) {
        instruction.ancestor_scope_keys = scopes;
    }
    let named: Vec<Key> = modified
        .terminate_instructions
        .iter()
        .map(|it| Key(it.element_instance_key))
        .collect();
    let intent = ProcessInstanceModificationIntent::Modified;
    p.event(command.key, intent, modified.clone());
    p.respond(command.key, intent, modified);
    termination::execute(p, &named, terminated)?;
    for activation in later {
        p.follow_up(activation);
    }
    Ok(())
}
