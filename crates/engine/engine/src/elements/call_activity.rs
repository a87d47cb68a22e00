//! The call activity: creates an instance of another process, and waits for its end. The returned
//! variables are queued as a trigger of the call activity.

use skep_bpmn::model::CallActivity;

use crate::behaviours::incidents::Step;
use crate::behaviours::{
    business_ids, calls, events, lifecycle, mappings, repetitions, subscriptions, variables,
};
use crate::instances::ElementInstance;
use crate::processing::Processing;

pub(crate) fn activate(
    p: &mut Processing,
    instance: &ElementInstance,
    call: &CallActivity,
) -> Step<()> {
    let process = calls::find(p, instance, call)?;
    let business_id = business_ids::of_call(p, instance, call)?;
    subscriptions::open(p, instance)?;
    lifecycle::activated(p, instance);
    calls::begin(p, instance, call, &process, business_id)?;
    Ok(())
}

/// Propagates the returned variables by the output mappings or, without any, to the scopes that
/// define them. The called instance had copies of all variables that its caller could see. So a
/// repetition's own variables are kept, and so are output collections, which would otherwise be
/// reset to their state before the call.
pub(crate) fn bring_out(p: &mut Processing, instance: &ElementInstance) -> Step<()> {
    if let Some(mut document) = events::take(p, instance, instance.element)? {
        if instance.element().outputs.is_empty() {
            repetitions::keep_collected(p, instance, &mut document)?;
            let own = repetitions::take_own(instance, &mut document);
            variables::merge_local(p, instance.key, own)?;
            variables::propagate(p, instance.key, document)?;
        } else {
            variables::merge_local(p, instance.key, document)?;
        }
    }
    mappings::outputs(p, instance)?;
    Ok(())
}
