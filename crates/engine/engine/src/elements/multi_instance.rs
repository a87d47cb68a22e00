//! The body of a multi-instance activity: the scope of its repetitions.

use skep_bpmn::model::{ListenerEvent, MultiInstance};

use crate::behaviours::incidents::Step;
use crate::behaviours::{lifecycle, listeners, repetitions, subscriptions};
use crate::instances::ElementInstance;
use crate::processing::Processing;

pub(crate) fn activate(
    p: &mut Processing,
    instance: &ElementInstance,
    model: &MultiInstance,
) -> Step<()> {
    if listeners::begin_next(p, instance, ListenerEvent::BeforeAll)? {
        return Ok(());
    }
    let items = repetitions::items(p, instance, model)?;
    let total = repetitions::count(&items)?;
    let items = repetitions::written(model, &items)?;
    repetitions::create_output(p, instance, model, total as usize)?;
    subscriptions::open(p, instance)?;
    repetitions::keep_items(p, instance, items);
    lifecycle::activated(p, instance);
    p.instances
        .change(instance.key, |body| body.repetition.total = total);
    if total == 0 {
        lifecycle::schedule_completion(p, instance);
    } else {
        let body = p.existing_instance(instance.key)?;
        repetitions::schedule(p, &body)?;
    }
    Ok(())
}

pub(crate) fn bring_out(
    p: &mut Processing,
    instance: &ElementInstance,
    model: &MultiInstance,
) -> Step<()> {
    repetitions::return_output(p, instance, model)?;
    Ok(())
}
