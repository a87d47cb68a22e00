//! The ad-hoc sub-process. It begins with the elements that it lists itself, or with a job for the
//! worker that chooses among them.

use skep_bpmn::model::AdHocSubProcess;

use crate::behaviours::incidents::Step;
use crate::behaviours::{ad_hoc, jobs, lifecycle, repetitions, subscriptions};
use crate::instances::ElementInstance;
use crate::json::Document;
use crate::processing::Processing;

pub(crate) fn activate(
    p: &mut Processing,
    instance: &ElementInstance,
    model: &AdHocSubProcess,
) -> Step<()> {
    let elements = ad_hoc::first_elements(p, instance, model)?;
    let job = ad_hoc::prepare_job(p, instance, model)?;
    subscriptions::open(p, instance)?;
    if let Some(job) = job {
        jobs::create(p, instance, job)?;
    }
    lifecycle::activated(p, instance);
    for element in elements {
        ad_hoc::begin(p, instance, element, Document::default())?;
    }
    Ok(())
}

/// Copies the output collection to the surrounding scope. In a multi-instance activity, that
/// collects it.
pub(crate) fn bring_out(
    p: &mut Processing,
    instance: &ElementInstance,
    model: &AdHocSubProcess,
) -> Step<()> {
    if let Some(output) = &model.output
        && !instance.is_repetition()
    {
        repetitions::return_collection(p, instance, &output.collection)?;
    }
    Ok(())
}
