//! Decides when an evaluation with costly expressions leaves its remaining follow-up commands to
//! later ones, so that other processes get a turn (docs/internals/decisions/expressions.md).
//!
//! **Invariant**: the cost of expressions never lets a message or a signal overtake a token that
//! would otherwise have reached its catch event.

use skep_bpmn::model::{Element, ElementKind, Process, Trigger};
use skep_protocol::Key;

use crate::behaviours::banned::process_instance_of;
use crate::limits::EXPRESSION_STEPS_AT_ONCE;
use crate::processing::{Processing, Result};

/// Whether the remaining follow-up commands are evaluated later.
pub(super) fn should_yield(p: &mut Processing) -> Result<bool> {
    if p.expression_steps < EXPRESSION_STEPS_AT_ONCE {
        return Ok(false);
    }
    // Other commands already come between the evaluations of its chain.
    if p.is_continuation() {
        return Ok(true);
    }
    if p.expression_steps < p.config.rules.expression_steps_max {
        return Ok(false);
    }
    let instances = p
        .follow_ups
        .iter()
        .map(|it| process_instance_of(&it.command));
    let mut instances: Vec<Option<Key>> = instances.collect();
    instances.dedup();
    for instance in instances {
        let Some(key) = instance else {
            return Ok(false);
        };
        let Some(instance) = p.instance(key)? else {
            continue;
        };
        let process: &Process = &instance.process;
        let may_subscribe = (process.elements.iter()).any(|it| may_subscribe(process, it));
        if may_subscribe || instance.parent_process_instance_key.is_some() {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Whether a running instance may wait for a message or a signal at this element.
fn may_subscribe(process: &Process, element: &Element) -> bool {
    match element.kind {
        ElementKind::CallActivity(_) | ElementKind::ReceiveTask(_) => true,
        _ => {
            matches!(
                element.trigger(),
                Some(Trigger::Message(_) | Trigger::Signal(_))
            ) && !process.scope().start_events.contains(&element.index)
        }
    }
}
