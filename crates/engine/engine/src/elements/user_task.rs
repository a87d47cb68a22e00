//! User tasks: a job that an application shows, or a task managed by the engine.

use skep_bpmn::model::{UserTask, UserTaskImplementation};

use crate::behaviours::incidents::Step;
use crate::behaviours::{jobs, lifecycle, subscriptions, task_listeners, user_tasks};
use crate::instances::ElementInstance;
use crate::processing::Processing;

pub(crate) fn activate(
    p: &mut Processing,
    instance: &ElementInstance,
    model: &UserTask,
) -> Step<()> {
    let properties = user_tasks::evaluate(p, instance, model)?;
    let priority = match model.implementation {
        UserTaskImplementation::JobWorker => {
            jobs::priority(p, instance, model.job_priority.as_ref())?
        }
        UserTaskImplementation::Native => 0,
    };
    subscriptions::open(p, instance)?;
    match model.implementation {
        UserTaskImplementation::JobWorker => {
            let mut job = user_tasks::job(instance, model, &properties);
            job.priority = priority;
            jobs::create(p, instance, job)?;
        }
        UserTaskImplementation::Native => {
            let task = user_tasks::new_task(p, instance, model, properties)?;
            task_listeners::create(p, task)?;
        }
    }
    lifecycle::activated(p, instance);
    Ok(())
}
