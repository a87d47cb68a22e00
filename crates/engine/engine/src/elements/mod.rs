//! The behaviour of BPMN elements, one file per type.
//!
//! Each element has a step for its activation and one for its completion. A step does what is
//! special about the element, and ends with a transition of [`crate::behaviours::lifecycle`]. If a
//! step causes an incident, it is repeated from its start when the incident is resolved. So a step
//! first does everything that can fail, and then everything that must not be done twice.
//!
//! Types with the same behaviour share a file. [`service_task`] has send tasks, message throw and
//! end events, and script and business rule tasks for job workers. [`pass_through`] has manual
//! tasks, undefined tasks and none events.
//!
//! To add a type: create a file with its activation, add a case to [`activate`], and cases to
//! [`bring_out`] and [`leave`] if it completes differently from most types. Then allow the feature
//! in deployments.

mod ad_hoc_sub_process;
mod boundary_event;
mod business_rule_task;
mod call_activity;
mod compensation_event;
mod end_event;
mod error_end_event;
mod escalation_event;
mod event_based_gateway;
mod event_sub_process;
mod exclusive_gateway;
mod inclusive_gateway;
mod intermediate_catch_event;
mod intermediate_throw_event;
mod link_throw_event;
mod multi_instance;
mod parallel_gateway;
mod pass_through;
pub(crate) mod process;
mod receive_task;
mod script_task;
mod service_task;
mod signal_event;
mod start_event;
pub(crate) mod sub_process;
mod terminate_end_event;
mod user_task;

use skep_bpmn::model::{
    BusinessRuleTask, ElementKind, EndEvent, ListenerEvent, ScriptTask, ThrowEvent,
};
use skep_protocol::values::IncidentErrorType;

use crate::behaviours::incidents::{Failure, Step, Stop};
use crate::behaviours::{
    ad_hoc, events, lifecycle, listeners, mappings, repetitions, subscriptions, variables,
};
use crate::instances::ElementInstance;
use crate::processing::{Processing, Retry};

/// Executes the step from ACTIVATING to ACTIVATED, and schedules the completion if there is nothing
/// to wait for.
pub(crate) fn activate(p: &mut Processing, instance: &ElementInstance) -> Step<()> {
    stop_if_oversized(p)?;
    crate::behaviours::endless_loops::check_element(p, instance)?;
    if let Some(model) = &instance.element().multi_instance {
        if instance.is_body() {
            return multi_instance::activate(p, instance, model);
        }
        repetitions::begin(p, instance)?;
    }
    if listeners::at_beginning(instance) && !is_empty_task(instance) {
        ad_hoc::create_variables(p, instance)?;
        mappings::inputs(p, instance)?;
    }
    if listeners::begin_next(p, instance, ListenerEvent::Start)? {
        return Ok(());
    }
    match &instance.element().kind {
        ElementKind::Process(scope) => process::activate(p, instance, scope),
        ElementKind::SubProcess(scope) => sub_process::activate(p, instance, scope),
        ElementKind::EventSubProcess(scope) => event_sub_process::activate(p, instance, scope),
        ElementKind::AdHocSubProcess(model) => ad_hoc_sub_process::activate(p, instance, model),
        ElementKind::StartEvent(_) => start_event::activate(p, instance),
        ElementKind::IntermediateCatchEvent(catch) => {
            intermediate_catch_event::activate(p, instance, catch)
        }
        ElementKind::ReceiveTask(_) => receive_task::activate(p, instance),
        ElementKind::EventBasedGateway(_) => event_based_gateway::activate(p, instance),
        ElementKind::IntermediateThrowEvent(throw) => {
            intermediate_throw_event::activate(p, instance, throw)
        }
        ElementKind::EndEvent(end) => end_event::activate(p, instance, end),
        ElementKind::ServiceTask(job)
        | ElementKind::SendTask(job)
        | ElementKind::ScriptTask(ScriptTask::Job(job))
        | ElementKind::BusinessRuleTask(BusinessRuleTask::Job(job)) => {
            service_task::activate(p, instance, job)
        }
        ElementKind::BusinessRuleTask(BusinessRuleTask::Decision(decision)) => {
            business_rule_task::activate(p, instance, decision)
        }
        ElementKind::ScriptTask(ScriptTask::Script(script)) => {
            script_task::activate(p, instance, script)
        }
        ElementKind::UserTask(task) => user_task::activate(p, instance, task),
        ElementKind::ManualTask | ElementKind::Task => pass_through::activate(p, instance),
        ElementKind::CallActivity(call) => call_activity::activate(p, instance, call),
        ElementKind::ExclusiveGateway(gateway) => exclusive_gateway::activate(p, instance, gateway),
        ElementKind::InclusiveGateway(gateway) => inclusive_gateway::activate(p, instance, gateway),
        ElementKind::ParallelGateway => parallel_gateway::activate(p, instance),
        _ => Err(unsupported(instance)),
    }
}

/// Executes the step from COMPLETING to COMPLETED, and continues with the next elements.
pub(crate) fn complete(p: &mut Processing, instance: &ElementInstance) -> Step<()> {
    stop_if_oversized(p)?;
    if listeners::at_beginning(instance) {
        bring_out(p, instance)?;
        // Its work is done, so nothing interrupts it while its listeners run.
        if instance
            .element()
            .listeners_at(ListenerEvent::End)
            .next()
            .is_some()
        {
            subscriptions::close(p, instance)?;
        }
    }
    if listeners::begin_next(p, instance, ListenerEvent::End)? {
        return Ok(());
    }
    leave(p, instance)
}

/// Such a task only documents work that is done elsewhere, so its mappings have no effect.
fn is_empty_task(instance: &ElementInstance) -> bool {
    matches!(
        instance.element().kind,
        ElementKind::ManualTask | ElementKind::Task
    )
}

fn stop_if_oversized(p: &Processing) -> Step<()> {
    let Some(Retry::RaiseIncident(limit)) = p.retry else {
        return Ok(());
    };
    let message = format!("Expected to execute the element, but it exceeds a limit: {limit}");
    Err(Stop::Incident(Failure::new(
        IncidentErrorType::Unknown,
        message,
    )))
}

/// Propagates the results of an element.
fn bring_out(p: &mut Processing, instance: &ElementInstance) -> Step<()> {
    if let Some(model) = &instance.element().multi_instance
        && instance.is_body()
    {
        return multi_instance::bring_out(p, instance, model);
    }
    match &instance.element().kind {
        _ if is_empty_task(instance) => Ok(()),
        ElementKind::StartEvent(_) => start_event::bring_out(p, instance),
        ElementKind::BoundaryEvent(boundary) => boundary_event::bring_out(p, instance, boundary),
        ElementKind::IntermediateCatchEvent(catch) if catch.behind_event_based_gateway => {
            event_based_gateway::bring_out(p, instance)
        }
        ElementKind::CallActivity(_) => call_activity::bring_out(p, instance),
        ElementKind::AdHocSubProcess(model) => {
            ad_hoc_sub_process::bring_out(p, instance, model)?;
            bring_out_trigger(p, instance)
        }
        _ => bring_out_trigger(p, instance),
    }
}

/// Propagates the trigger's variables by the output mappings or, without any, to the scopes that
/// define them.
fn bring_out_trigger(p: &mut Processing, instance: &ElementInstance) -> Step<()> {
    if let Some(document) = events::take(p, instance, instance.element)? {
        match instance.element().outputs.is_empty() {
            true => variables::propagate(p, instance.key, document)?,
            false => variables::merge_local(p, instance.key, document)?,
        }
    }
    mappings::outputs(p, instance)?;
    Ok(())
}

/// Ends the element instance and its remaining subscriptions.
fn leave(p: &mut Processing, instance: &ElementInstance) -> Step<()> {
    match &instance.element().kind {
        ElementKind::Process(_) => process::leave(p, instance),
        ElementKind::StartEvent(_) => {
            subscriptions::open_deferred(p, instance.flow_scope_key)?;
            lifecycle::completed(p, instance)
        }
        ElementKind::EventBasedGateway(_) => event_based_gateway::leave(p, instance),
        ElementKind::EndEvent(EndEvent::Terminate) => {
            terminate_end_event::leave(p, instance).map_err(Stop::from)
        }
        ElementKind::IntermediateThrowEvent(ThrowEvent::Link(catch)) => {
            link_throw_event::leave(p, instance, *catch).map_err(Stop::from)
        }
        _ => {
            subscriptions::close(p, instance)?;
            lifecycle::completed(p, instance)
        }
    }
}

/// Deployments with unsupported elements are refused, so only a definition of a newer release can
/// lead here.
fn unsupported(instance: &ElementInstance) -> Stop {
    let message = format!(
        "Element '{}' is of a kind that this version does not execute",
        instance.element().id
    );
    Stop::Incident(Failure::new(IncidentErrorType::Unknown, message))
}
