//! Escalation throw and end events: throw an escalation to the surrounding scopes, and continue
//! unless it interrupts one of those.

use skep_bpmn::model::EscalationThrow;

use crate::behaviours::incidents::Step;
use crate::behaviours::{escalations, expressions, lifecycle};
use crate::instances::ElementInstance;
use crate::processing::Processing;

pub(crate) fn activate(
    p: &mut Processing,
    instance: &ElementInstance,
    throw: &EscalationThrow,
) -> Step<()> {
    let code = expressions::text(p, instance.key, &throw.code)?;
    lifecycle::activated(p, instance);
    Ok(escalations::throw(p, instance, &code)?)
}
