//! The boundary event. Its trigger activates it once the activity is interrupted, if it interrupts.

use skep_bpmn::model::{BoundaryEvent, Trigger};

use super::start_event::propagate_own_variables;
use crate::behaviours::incidents::Step;
use crate::behaviours::mappings;
use crate::instances::ElementInstance;
use crate::processing::Processing;

/// Without output mappings, the variables of an error stay local, and those of other triggers are
/// propagated to the flow scope.
pub(crate) fn bring_out(
    p: &mut Processing,
    instance: &ElementInstance,
    boundary: &BoundaryEvent,
) -> Step<()> {
    if !mappings::outputs(p, instance)? && !matches!(boundary.trigger, Trigger::Error(_)) {
        propagate_own_variables(p, instance)?;
    }
    Ok(())
}
