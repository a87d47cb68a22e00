//! Stops loops and recursions that have taken too many steps without a wait. Other work continues,
//! because a large multi-instance activity ends by itself.

use skep_bpmn::model::{ElementKind, ThrowEvent};
use skep_protocol::values::IncidentErrorType;

use crate::behaviours::incidents::{Failure, Step, Stop};
use crate::instances::ElementInstance;
use crate::processing::Processing;
use crate::tables::incidents::ENDLESS_LOOP;

/// From this depth on, a call counts as recursive although it names another process.
const RECURSION_DEPTH: u32 = 8;

/// Checks an element before its activation.
pub(crate) fn check_element(p: &Processing, instance: &ElementInstance) -> Step<()> {
    if p.context.runaway != Some(instance.process_instance_key) || instance.is_repetition() {
        return Ok(());
    }
    let element = instance.element();
    let closes_loop = match element.kind {
        ElementKind::ParallelGateway => false,
        ElementKind::EventSubProcess(_) => true,
        // A link has no incoming flow.
        ElementKind::IntermediateCatchEvent(_) => {
            element.incoming.len() != 1 && may_return(instance)
        }
        _ => element.incoming.len() > 1 && may_return(instance),
    };
    if closes_loop { stop(instance) } else { Ok(()) }
}

/// Checks a call of the process with this id.
pub(crate) fn check_call(p: &Processing, instance: &ElementInstance, called: &str) -> Step<()> {
    let is_endless = p.context.is_long_chain
        && (instance.call_depth >= RECURSION_DEPTH || *instance.process.id == *called);
    if is_endless { stop(instance) } else { Ok(()) }
}

/// Whether a path may lead back to the element without a task that waits.
fn may_return(instance: &ElementInstance) -> bool {
    let (process, first) = (&instance.process, instance.element().index);
    let (mut open, mut seen) = (vec![first], std::collections::BTreeSet::new());
    while let Some(index) = open.pop() {
        if !seen.insert(index) {
            if index == first {
                return true;
            }
            continue;
        }
        let element = process.element(index);
        open.extend(&element.boundary_events);
        match element.kind {
            ElementKind::ServiceTask(_) | ElementKind::SendTask(_) | ElementKind::UserTask(_)
                if element.multi_instance.is_none() => {}
            ElementKind::IntermediateThrowEvent(ThrowEvent::Link(target)) => open.push(target),
            _ => open.extend(
                element
                    .outgoing
                    .iter()
                    .map(|flow| process.flow(*flow).target),
            ),
        }
    }
    false
}

fn stop(instance: &ElementInstance) -> Step<()> {
    let message = format!(
        "{ENDLESS_LOOP} at element '{}': the instance has exceeded zeebe.broker.processing.maxStepsWithoutWait. Correct its variables or its model, or resolve this incident to let it continue",
        instance.element().id
    );
    Err(Stop::Incident(Failure::new(
        IncidentErrorType::Unknown,
        message,
    )))
}
