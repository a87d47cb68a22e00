//! Checks an element instance against its model, and fills in what only Skep stores.
//!
//! **Invariant**: an accepted element is at rest. It waits for something that the import has too: a
//! job, a user task, an incident, an event, or other elements. Skep never has to finish a step that
//! Zeebe has begun.
//!
//! A reason continues a sentence that begins with the element.

use std::collections::BTreeSet;

use skep_bpmn::model::{
    Element, ElementKind, EventType, ListenerEvent, Process, Timer, TimerSource, Trigger,
    UserTaskImplementation,
};
use skep_bpmn::timer::Cycle;
use skep_engine::import::Model;
use skep_engine::tables::element_instances::ElementState;
use skep_engine::tables::jobs::JobState;
use skep_protocol::values::{BpmnElementType, JobKind, JobListenerEventType};

use super::tree::{LISTENERS, Node, in_transition, inconsistent};

pub(super) type Checked = Result<(), String>;

fn require(is_met: bool, reason: impl FnOnce() -> String) -> Checked {
    if is_met { Ok(()) } else { Err(reason()) }
}

pub(super) fn is_body(node: &Node) -> bool {
    node.element.instance.element_type() == BpmnElementType::MultiInstanceBody
}

pub(super) fn element(node: &mut Node, model: &Model, element: &Element) -> Checked {
    require(
        !matches!(element.kind, ElementKind::AdHocSubProcess(_)),
        || {
            "is an active ad-hoc sub-process, which cannot be imported. Let it end in Zeebe"
                .to_owned()
        },
    )?;
    let children = node.element.instance.children;
    require(
        i64::from(children) == i64::from(node.counted_children),
        || inconsistent("has another number of element instances than it counts"),
    )?;
    interruption(node, model.process(), element)?;
    tokens(node, model.process(), element)?;
    job(node, element)?;
    match node.element.instance.state() {
        ElementState::Activated => wait(node, element)?,
        ElementState::Activating | ElementState::Completing => stopped_step(node, element)?,
        ElementState::Terminating | ElementState::Created => {
            return Err(in_transition("is being terminated"));
        }
    }
    triggers(node, element)?;
    events(node, model)
}

/// Zeebe names the event sub-process that has interrupted a scope, Skep its start event.
fn interruption(node: &mut Node, process: &Process, element: &Element) -> Checked {
    if node.interrupting_id.is_empty() {
        return Ok(());
    }
    let found = process.element_by_id(&node.interrupting_id);
    let start = match found
        .filter(|it| it.flow_scope == Some(element.index))
        .map(|it| &it.kind)
    {
        Some(ElementKind::EventSubProcess(scope)) => scope.start_events.first(),
        _ => None,
    };
    let instance = &mut node.element.instance;
    match (start, instance.state()) {
        (Some(&start), _) => instance.interrupted_by = process.element(start).id.to_string(),
        // After a terminate end event, only the scope's own completion is left.
        (None, ElementState::Completing) => {}
        (None, _) => return Err(in_transition("is being interrupted")),
    }
    // Zeebe resets the count of tokens, but keeps the rows of its joins.
    node.element.taken_flows.clear();
    Ok(())
}

fn tokens(node: &mut Node, process: &Process, element: &Element) -> Checked {
    let flows = &node.element.taken_flows;
    let waiting: u64 = flows.iter().map(|flow| u64::from(flow.taken)).sum();
    let counted = u64::try_from(node.counted_tokens).unwrap_or(0);
    require(counted <= waiting, || {
        in_transition("has a token on a sequence flow")
    })?;
    // Zeebe also subtracts a token for an element that no flow has led to: after a modification, or
    // for a compensation handler. Its joins rely only on their rows.
    require(
        counted == waiting || node.element.instance.children > 0,
        || inconsistent("has more tokens at its joins than it counts"),
    )?;
    for id in BTreeSet::from_iter(flows.iter().map(|flow| &flow.gateway)) {
        let unknown = || {
            inconsistent(&format!(
                "has a token at '{id}', which its model does not allow"
            ))
        };
        let gateway = process
            .element_by_id(id)
            .filter(|it| it.flow_scope == Some(element.index));
        let gateway = gateway.ok_or_else(unknown)?;
        let mut arrived = 0;
        for taken in flows.iter().filter(|flow| flow.gateway == *id) {
            let flow = process.flow_by_id(&taken.flow);
            require(
                flow.is_some_and(|flow| flow.target == gateway.index),
                unknown,
            )?;
            arrived += 1;
        }
        let waits = match gateway.kind {
            ElementKind::ParallelGateway => true,
            ElementKind::InclusiveGateway(_) => node.element.instance.children > 0,
            _ => return Err(unknown()),
        };
        require(waits && arrived < gateway.incoming.len(), || {
            in_transition(&format!("is about to pass the gateway '{id}'"))
        })?;
    }
    node.element.instance.tokens = waiting as u32;
    Ok(())
}

fn job(node: &mut Node, element: &Element) -> Checked {
    let is_body = is_body(node);
    let Some(stored) = &mut node.element.job else {
        return Ok(());
    };
    let instance = &mut node.element.instance;
    let (event, event_type) = match instance.state() {
        ElementState::Activating => (Some(ListenerEvent::Start), JobListenerEventType::Start),
        ElementState::Completing => (Some(ListenerEvent::End), JobListenerEventType::End),
        _ => (None, JobListenerEventType::Unspecified),
    };
    let is_modelled = match (stored.job.kind(), event) {
        (JobKind::BpmnElement, None) => {
            element.job().is_some() || matches!(element.kind, ElementKind::UserTask(_))
        }
        (JobKind::ExecutionListener, Some(event)) => {
            instance.listeners_done = node.listener_jobs.saturating_sub(1);
            (1..=element.listeners_at(event).count()).contains(&(node.listener_jobs as usize))
        }
        (JobKind::BpmnElement, Some(_)) => return Err(in_transition("is changing its state")),
        (JobKind::TaskListener, _) => return Err(LISTENERS.to_owned()),
        _ => false,
    };
    require(is_modelled && !is_body, || {
        inconsistent("has a job that its model does not explain")
    })?;
    stored.job.listener_event_type = event_type.into();
    // Zeebe leaves these fields as they were when the job's state has changed.
    let has_incident = node.element.incidents.iter().any(|(_, it)| it.job_key > 0);
    let (state, job) = (stored.state(), &mut stored.job);
    let backs_off =
        state == JobState::Failed && !has_incident && job.retries > 0 && job.retry_back_off > 0;
    if !backs_off {
        job.recurring_time = -1;
    }
    if state != JobState::Activated {
        job.deadline = -1;
    }
    match state {
        JobState::Failed | JobState::ErrorThrown => {
            require(has_incident || job.recurring_time >= 0, || {
                inconsistent("has a failed job without an incident or a back-off")
            })
        }
        _ => require(!has_incident, || {
            inconsistent("has an incident for a job that has not failed")
        }),
    }
}

fn has_own_incident(node: &Node) -> bool {
    node.element.incidents.iter().any(|(_, it)| it.job_key <= 0)
}

/// An active element has what it waits for.
fn wait(node: &Node, element: &Element) -> Checked {
    let (instance, lacks) = (&node.element.instance, |what| {
        inconsistent(&format!("lacks its {what}"))
    });
    require(!has_own_incident(node), || {
        "is active, but has an incident. Resolve it in Zeebe".to_owned()
    })?;
    let is_call = !is_body(node) && matches!(element.kind, ElementKind::CallActivity(_));
    let is_native_task = !is_body(node)
        && matches!(&element.kind, ElementKind::UserTask(it) if it.implementation == UserTaskImplementation::Native);
    let is_scope = is_body(node) || element.scope().is_some();
    require(
        (is_call || instance.called_process_instance_key == 0)
            && (is_scope || instance.children == 0)
            && (is_native_task || node.element.user_task.is_none())
            && (node.element.job.is_none() || node.element.user_task.is_none()),
        || inconsistent("waits for something that its model does not explain"),
    )?;
    let is_completing = || in_transition("is about to complete");
    match &element.kind {
        _ if is_scope => require(instance.children > 0 || instance.tokens > 0, is_completing),
        _ if element.job().is_some() => require(node.element.job.is_some(), || lacks("job")),
        ElementKind::UserTask(_) => require(
            node.element.job.is_some() || node.element.user_task.is_some(),
            || lacks(if is_native_task { "user task" } else { "job" }),
        ),
        ElementKind::CallActivity(_) => require(instance.called_process_instance_key > 0, || {
            in_transition("lacks its called instance")
        }),
        ElementKind::IntermediateCatchEvent(catch) => {
            let is_link = catch.trigger.event_type() == EventType::Link;
            require(!catch.behind_event_based_gateway && !is_link, is_completing)
        }
        ElementKind::ReceiveTask(_) | ElementKind::EventBasedGateway(_) => Ok(()),
        _ => Err(is_completing()),
    }
}

/// An element between two states waits for an incident or a listener.
fn stopped_step(node: &Node, element: &Element) -> Checked {
    let instance = &node.element.instance;
    require(has_own_incident(node) != node.element.job.is_some(), || {
        in_transition(&format!(
            "is in the state {} without an incident or a listener's job",
            instance.state().name()
        ))
    })?;
    let is_gateway = matches!(
        element.kind,
        ElementKind::ExclusiveGateway(_)
            | ElementKind::InclusiveGateway(_)
            | ElementKind::ParallelGateway
            | ElementKind::EventBasedGateway(_)
    );
    // Skep repeats the step from its beginning, and activates these events without one.
    let is_repeatable = match instance.state() {
        ElementState::Activating => !matches!(element.kind, ElementKind::BoundaryEvent(_)),
        _ => !is_gateway,
    };
    let is_empty =
        instance.children == 0 && instance.tokens == 0 && instance.called_process_instance_key == 0;
    require(
        is_repeatable && is_empty && node.element.user_task.is_none(),
        || "has stopped in a step that Skep cannot repeat. Let it continue in Zeebe".to_owned(),
    )?;
    // Until its start event has taken the trigger, Zeebe keeps that elsewhere than Skep.
    let awaits_trigger = instance.state() == ElementState::Activating
        && match &element.kind {
            ElementKind::EventSubProcess(_) => true,
            ElementKind::Process(scope) => {
                scope.none_start.is_none() || scope.start_events.len() > 1
            }
            _ => false,
        };
    require(!awaits_trigger, || {
        "has not reached its start event. Let it continue in Zeebe".to_owned()
    })
}

/// Only an element's own result or message may wait: before 8.5, while its output mappings fail.
fn triggers(node: &Node, element: &Element) -> Checked {
    let takes_result = match &element.kind {
        ElementKind::IntermediateCatchEvent(catch) => !catch.behind_event_based_gateway,
        ElementKind::StartEvent(_) | ElementKind::BoundaryEvent(_) => false,
        _ => element.scope().is_none() && !is_body(node),
    };
    let is_result = match &node.element.triggers[..] {
        [] => true,
        [(_, trigger)] => {
            *trigger.target_element_id == *element.id
                && takes_result
                && node.element.instance.state() == ElementState::Completing
                && has_own_incident(node)
        }
        _ => false,
    };
    require(is_result, || {
        in_transition("has an event that is triggered, but not handled")
    })
}

pub(super) fn is_endless_timer(event: &Element) -> bool {
    matches!(event.trigger(), Some(Trigger::Timer(Timer::Cycle(TimerSource::Static(cycle))))
        if cycle.repetitions() == Cycle::INFINITE)
}

/// Each event that is awaited has its timer or subscription, and no other one has.
fn events(node: &Node, model: &Model) -> Checked {
    let element = &node.element;
    let timers = element
        .timers
        .iter()
        .map(|(_, it)| (&*it.target_element_id, EventType::Timer));
    let messages = element
        .messages
        .iter()
        .map(|(_, it)| (&*it.element_id, EventType::Message));
    let signals = element
        .signals
        .iter()
        .map(|(_, it)| (&*it.catch_event_id, EventType::Signal));
    let mut open: Vec<(&str, EventType)> = timers.chain(messages).chain(signals).collect();
    let state = element.instance.state();
    let is_interrupted = !element.instance.interrupted_by.is_empty();
    for (event, interrupts) in model.awaited(&element.instance) {
        let (event_type, what) = match event.event_type() {
            _ if event.awaited_message().is_some() => (EventType::Message, "message subscription"),
            Some(EventType::Timer) => (EventType::Timer, "timer"),
            Some(EventType::Signal) => (EventType::Signal, "signal subscription"),
            Some(EventType::Conditional) => (EventType::Conditional, "conditional subscription"),
            _ => continue,
        };
        // Skep opens all subscriptions when it repeats an activation.
        if state == ElementState::Activating
            || (is_interrupted && matches!(event.kind, ElementKind::StartEvent(_)))
        {
            continue;
        }
        match open.iter().position(|it| *it == (&*event.id, event_type)) {
            Some(position) => drop(open.swap_remove(position)),
            // They open when the start event completes, which an imported scope does not record.
            None if node.is_starting => {
                return Err(format!(
                    "waits in its start event, so that '{}' is not awaited yet. Let it continue in Zeebe",
                    event.id
                ));
            }
            // A timer that does not interrupt is gone after its last repetition.
            None if state == ElementState::Completing
                || (event_type == EventType::Timer && !interrupts && !is_endless_timer(event)) => {}
            None => {
                return Err(format!(
                    "lacks the {what} of '{}'. Resolve its incidents in Zeebe, or modify it there",
                    event.id
                ));
            }
        }
    }
    match open.first() {
        None => Ok(()),
        // Zeebe 8.1 subscribes before it creates a job or calls a process. Skep would do it again.
        Some((id, _)) if state == ElementState::Activating => Err(format!(
            "awaits '{id}' before it is active. Resolve its incident in Zeebe"
        )),
        Some((id, _)) => Err(inconsistent(&format!(
            "has a timer or subscription for '{id}' that its model does not explain"
        ))),
    }
}
