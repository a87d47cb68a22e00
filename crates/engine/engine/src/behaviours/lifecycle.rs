//! The lifecycle of element instances: transitions that all types of elements share, and the
//! movement of tokens.
//!
//! ```text
//! ACTIVATING → ACTIVATED → COMPLETING → COMPLETED
//! ACTIVATING | ACTIVATED | COMPLETING → TERMINATING → TERMINATED
//! ```
//!
//! Steps that affect other elements than the current one are scheduled as follow-up commands. So
//! nothing here is recursive, and conflicts appear as rejected commands. A scope terminates its
//! children a few at a time, each time by another command, so that no evaluation grows with their
//! number.

use skep_bpmn::model::{ElementIndex, Flow, FlowIndex};
use skep_protocol::{Command, Key, ProcessInstanceBatchIntent, ProcessInstanceIntent, values};

use crate::behaviours::incidents::Step;
use crate::behaviours::{
    ad_hoc, agents, business_ids, calls, compensation, deletions, event_sub_processes, events,
    incidents, jobs, joins, listeners, message_starts, repetitions, runtime_instructions,
    subscriptions, suspension, task_listeners,
};
use crate::instances::ElementInstance;
use crate::limits;
use crate::processing::{Processing, Result};
use crate::tables::element_instances::{self, ElementState};
use crate::tables::{event_triggers, lists, variables};
use crate::traces;

/// Lower than the key of any child.
pub(crate) const BEFORE_ALL_CHILDREN: Key = Key(-1);

/// Schedules the activation of an element in a scope.
pub(crate) fn schedule_activation(
    p: &mut Processing,
    scope: &ElementInstance,
    element: ElementIndex,
) -> Result<()> {
    let key = p.next_key()?;
    p.instances.change(scope.key, |scope| scope.tokens += 1);
    p.follow_up(Command::new(
        key,
        ProcessInstanceIntent::ActivateElement,
        scope.child_value(element),
    ));
    Ok(())
}

/// Schedules the activation of an element independently of its incoming sequence flows, which a
/// joining gateway would otherwise wait for.
pub(crate) fn schedule_direct_activation(
    p: &mut Processing,
    scope: &ElementInstance,
    element: ElementIndex,
) -> Result<()> {
    let target = scope.process.element(element);
    if joins::is_join(target) {
        for &flow in &target.incoming {
            joins::take(p, scope, target, &scope.process.flow(flow).id)?;
        }
        let missing = target.incoming.len() as u32 - 1;
        p.instances
            .change(scope.key, |scope| scope.tokens += missing);
    }
    schedule_activation(p, scope, element)
}

/// Schedules the completion of an element instance.
pub(crate) fn schedule_completion(p: &mut Processing, instance: &ElementInstance) {
    p.follow_up(Command::new(
        instance.key,
        ProcessInstanceIntent::CompleteElement,
        instance.value(),
    ));
}

/// Schedules the termination of an element instance.
pub(crate) fn schedule_termination(p: &mut Processing, instance: &ElementInstance) {
    p.follow_up(Command::new(
        instance.key,
        ProcessInstanceIntent::TerminateElement,
        instance.value(),
    ));
}

/// Creates an element instance in a scope, and consumes the tokens that led to it.
pub(crate) fn enter(
    p: &mut Processing,
    key: Key,
    scope: &ElementInstance,
    element: ElementIndex,
    tokens: u32,
) -> ElementInstance {
    let instance = enter_as(p, scope, |scope| ElementInstance::new(key, scope, element));
    p.instances.change(scope.key, |scope| {
        assert!(
            scope.tokens >= tokens,
            "scope {} has {} tokens, not {tokens}",
            scope.key,
            scope.tokens
        );
        scope.tokens -= tokens;
    });
    instance
}

/// Creates an element instance in a scope, built by `make`.
pub(crate) fn enter_as(
    p: &mut Processing,
    scope: &ElementInstance,
    make: impl FnOnce(&ElementInstance) -> ElementInstance,
) -> ElementInstance {
    let mut instance = make(scope);
    traces::note_start(p, &mut instance);
    p.instances.change(scope.key, |scope| scope.children += 1);
    p.instances.add(instance.clone());
    p.event(
        instance.key,
        ProcessInstanceIntent::ElementActivating,
        instance.value(),
    );
    instance
}

/// Writes ELEMENT_ACTIVATED.
pub(crate) fn activated(p: &mut Processing, instance: &ElementInstance) {
    transition(
        p,
        instance,
        ElementState::Activated,
        ProcessInstanceIntent::ElementActivated,
    );
}

/// Writes ELEMENT_COMPLETING.
pub(crate) fn completing(p: &mut Processing, instance: &ElementInstance) {
    transition(
        p,
        instance,
        ElementState::Completing,
        ProcessInstanceIntent::ElementCompleting,
    );
}

/// Writes ELEMENT_ACTIVATED for an element without anything to wait for, and schedules its
/// completion.
pub(crate) fn activated_and_done(p: &mut Processing, instance: &ElementInstance) {
    activated(p, instance);
    schedule_completion(p, instance);
}

fn transition(
    p: &mut Processing,
    instance: &ElementInstance,
    state: ElementState,
    intent: ProcessInstanceIntent,
) {
    p.instances.change(instance.key, |instance| {
        instance.state = state;
        instance.listeners_done = 0;
    });
    p.event(instance.key, intent, instance.value());
}

/// Writes ELEMENT_COMPLETED. The token continues on all outgoing sequence flows; for a repetition,
/// the body of the multi-instance activity continues, and for a part of an ad-hoc sub-process, that.
pub(crate) fn completed(p: &mut Processing, instance: &ElementInstance) -> Step<()> {
    if instance.is_repetition() {
        return repetitions::completed(p, instance);
    }
    if ad_hoc::is_part(instance) {
        return ad_hoc::part_completed(p, instance);
    }
    completed_along(p, instance, &instance.element().outgoing)?;
    Ok(())
}

/// Writes ELEMENT_COMPLETED. The token continues on the given sequence flows, if there are any.
pub(crate) fn completed_along(
    p: &mut Processing,
    instance: &ElementInstance,
    flows: &[FlowIndex],
) -> Result<()> {
    end(p, instance, ProcessInstanceIntent::ElementCompleted)?;
    compensation::handler_ended(p, instance)?;
    let mut leaves_scope = flows.is_empty();
    for &flow in flows {
        leaves_scope |= take_flow(p, instance, flow)?;
    }
    if leaves_scope {
        path_ended(p, instance.flow_scope_key)?;
    }
    Ok(())
}

/// Writes ELEMENT_COMPLETED of a process instance.
pub(crate) fn process_completed(p: &mut Processing, instance: &ElementInstance) -> Result<()> {
    end(p, instance, ProcessInstanceIntent::ElementCompleted)
}

/// Returns whether the token goes on in another scope.
fn take_flow(p: &mut Processing, instance: &ElementInstance, flow: FlowIndex) -> Result<bool> {
    let flow = instance.process.flow(flow);
    flow_taken(p, instance, flow)?;
    let target = instance.process.element(flow.target);
    let scope = ad_hoc::scope_behind(p, instance, target)?;
    if joins::is_join(target) {
        joins::take(p, &scope, target, &flow.id)?;
    }
    schedule_activation(p, &scope, flow.target)?;
    Ok(scope.key != instance.flow_scope_key)
}

/// Writes SEQUENCE_FLOW_TAKEN.
pub(crate) fn flow_taken(
    p: &mut Processing,
    instance: &ElementInstance,
    flow: &Flow,
) -> Result<()> {
    let key = p.next_key()?;
    p.event(
        key,
        ProcessInstanceIntent::SequenceFlowTaken,
        instance.flow_value(flow),
    );
    Ok(())
}

/// Handles the end of a token in a scope: if nothing else is active in the scope, it completes.
pub(crate) fn path_ended(p: &mut Processing, scope: Key) -> Result<()> {
    let scope = p.existing_instance(scope)?;
    if scope.is_idle()
        && scope.state == ElementState::Activated
        && ad_hoc::completes_when_idle(&scope)
    {
        schedule_completion(p, &scope);
        return Ok(());
    }
    joins::look_again(p, scope.key)
}

/// Writes the last event of an element instance, and deletes everything that belongs to it.
pub(crate) fn end(
    p: &mut Processing,
    instance: &ElementInstance,
    intent: ProcessInstanceIntent,
) -> Result<()> {
    let has_lists = instance.is_body() || ad_hoc::model(instance).is_some();
    if has_lists && intent == ProcessInstanceIntent::ElementTerminated {
        repetitions::record_collections(p, instance)?;
    }
    p.event(instance.key, intent, instance.value());
    let now = p.existing_instance(instance.key)?;
    assert_eq!(
        now.children, 0,
        "element instance {} ends with children",
        now.key
    );
    match intent {
        ProcessInstanceIntent::ElementCompleted => compensation::completed(p, &now)?,
        _ => compensation::forget(p, &now)?,
    }
    if now.has_variables {
        variables::delete_scope(p.txn, now.key)?;
    }
    if has_lists {
        lists::delete_scope(p.txn, now.key)?;
    }
    if now.has_triggers {
        for (trigger, _) in event_triggers::of_scope(p.txn, now.key)? {
            event_triggers::delete(p.txn, now.key, trigger);
        }
    }
    if now.tokens > 0 {
        joins::forget(p, now.key)?;
    }
    p.hierarchies.note_removal(&now);
    p.instances.remove(now.key);
    if now.flow_scope_key.is_some() {
        p.existing_instance(now.flow_scope_key)?;
        p.instances.change(now.flow_scope_key, |scope| {
            assert!(
                scope.children > 0,
                "scope {} loses a child that it does not have",
                scope.key
            );
            scope.children -= 1;
        });
    }
    if intent == ProcessInstanceIntent::ElementCompleted && runtime_instructions::is_last(&now) {
        // Before anything else is activated.
        runtime_instructions::interrupt(p, &now)?;
    }
    Ok(())
}

/// Writes ELEMENT_TERMINATING, and ends everything for which the element instance waits.
/// Returns whether the listeners of its user task run first.
pub(crate) fn terminating(p: &mut Processing, instance: &ElementInstance) -> Result<bool> {
    transition(
        p,
        instance,
        ElementState::Terminating,
        ProcessInstanceIntent::ElementTerminating,
    );
    suspension::instance_ends(p, instance)?;
    if instance.is_process() {
        compensation::forget(p, instance)?;
    }
    jobs::cancel_of(p, instance)?;
    let has_listeners = task_listeners::cancel(p, instance)?;
    subscriptions::close(p, instance)?;
    incidents::resolve_of(p, instance.key)?;
    Ok(has_listeners)
}

/// Terminates an element instance, after everything in it.
pub(crate) fn terminate(p: &mut Processing, instance: &ElementInstance) -> Result<()> {
    if terminating(p, instance)? {
        return task_listeners::cancel_later(p, instance);
    }
    if instance.children > 0 {
        return schedule_termination_of_children(p, instance, BEFORE_ALL_CHILDREN);
    }
    if instance.called_process_instance_key.is_some() {
        let called = p.existing_instance(instance.called_process_instance_key)?;
        schedule_termination(p, &called);
        return Ok(());
    }
    terminated(p, instance.key)
}

/// Schedules the termination of the children of a scope whose keys are higher than `after`.
pub(crate) fn schedule_termination_of_children(
    p: &mut Processing,
    scope: &ElementInstance,
    after: Key,
) -> Result<()> {
    let key = p.next_key()?;
    let batch = values::ProcessInstanceBatch {
        process_instance_key: scope.process_instance_key.0,
        batch_element_instance_key: scope.key.0,
        index: after.0,
    };
    p.follow_up(Command::new(
        key,
        ProcessInstanceBatchIntent::Terminate,
        batch,
    ));
    Ok(())
}

/// Terminates the next children of a scope, and schedules the rest.
/// Returns whether they are the last.
pub(crate) fn terminate_next_children(
    p: &mut Processing,
    scope: &ElementInstance,
    after: Key,
) -> Result<bool> {
    p.instances.flush(p.txn);
    let count = limits::TERMINATING_CHILDREN_MAX;
    let children = element_instances::children(p.txn, scope.key, after, count + 1)?;
    for &child in children.iter().take(count) {
        let child = p.existing_instance(child)?;
        if child.state != ElementState::Terminating {
            schedule_termination(p, &child);
        }
    }
    match children.get(count) {
        Some(_) => schedule_termination_of_children(p, scope, children[count - 1]).map(|()| false),
        None => Ok(true),
    }
}

/// Whether all element instances in a scope are being terminated, so that the scope ends or
/// continues with something else.
pub(crate) fn is_being_emptied(p: &mut Processing, scope: &ElementInstance) -> Result<bool> {
    Ok(scope.state == ElementState::Terminating
        || scope.finishes_early
        || event_sub_processes::pending(p, scope)?.is_some())
}

/// Writes ELEMENT_TERMINATED, also for the scopes and call activities around it that were waiting
/// for it. A process instance with listeners for its cancellation waits for them.
pub(crate) fn terminated(p: &mut Processing, key: Key) -> Result<()> {
    let mut last = None;
    terminated_upwards(p, key, &mut last)?;
    match last {
        // After the activation of a boundary event that has interrupted it.
        Some(last) => runtime_instructions::interrupt(p, &last),
        None => Ok(()),
    }
}

/// Sets `last` if a client wants the process instance to end with one of the element instances.
fn terminated_upwards(
    p: &mut Processing,
    mut key: Key,
    last: &mut Option<ElementInstance>,
) -> Result<()> {
    let mut had_children = false;
    loop {
        let instance = p.existing_instance(key)?;
        if runtime_instructions::is_last(&instance) {
            *last = Some(instance.clone());
        }
        if !instance.flow_scope_key.is_some() {
            if listeners::hold_cancellation(p, &instance, had_children)? {
                return Ok(());
            }
            end(p, &instance, ProcessInstanceIntent::ElementTerminated)?;
            match instance_ended(p, &instance, None)? {
                Some(caller) => (key, had_children) = (caller, false),
                None => return Ok(()),
            }
            continue;
        }
        let scope = p.existing_instance(instance.flow_scope_key)?;
        if scope.state != ElementState::Terminating {
            return terminated_in_living_scope(p, &instance, &scope);
        }
        end(p, &instance, ProcessInstanceIntent::ElementTerminated)?;
        if scope.children > 1 {
            return Ok(());
        }
        (key, had_children) = (scope.key, true);
    }
}

/// Continues after the termination of a single element: activates the boundary event that
/// interrupted it, or continues to empty its scope.
fn terminated_in_living_scope(
    p: &mut Processing,
    instance: &ElementInstance,
    scope: &ElementInstance,
) -> Result<()> {
    let interrupted_by = instance
        .interrupted_by
        .filter(|_| instance.is_interrupted_from_outside() && scope.admits(instance.element));
    let mut trigger = None;
    if let Some(event) = interrupted_by {
        trigger = events::dequeue(p, instance, event)?;
    }
    end(p, instance, ProcessInstanceIntent::ElementTerminated)?;
    if scope.admits(instance.element) {
        compensation::handler_ended(p, instance)?;
    }
    if scope.is_body() {
        p.instances
            .change(scope.key, |body| body.repetition.terminated += 1);
    }
    match (interrupted_by, trigger) {
        (Some(event), Some(trigger)) => {
            let variables = events::triggered(p, trigger);
            events::activate_boundary_event(p, scope.key, event, variables)
        }
        _ if scope.finishes_early => match scope.children {
            1 => path_ended(p, scope.key),
            _ => Ok(()),
        },
        _ => match event_sub_processes::pending(p, scope)? {
            Some(event) => event_sub_processes::go_on(p, scope.key, event),
            None => path_ended(p, scope.key),
        },
    }
}

/// Completes a scope early: everything in it is terminated first.
pub(crate) fn finish_early(p: &mut Processing, scope: Key) -> Result<()> {
    let before = p.existing_instance(scope)?;
    if before.tokens > 0 {
        joins::forget(p, scope)?;
    }
    p.instances.change(scope, |scope| {
        scope.finishes_early = true;
        scope.tokens = 0;
    });
    if before.children > 0 {
        return schedule_termination_of_children(p, &before, BEFORE_ALL_CHILDREN);
    }
    path_ended(p, scope)
}

/// Handles the end of a process instance, which has terminated, or completed with `variables` for
/// its caller. Returns its call activity if that was only waiting for this end in order to
/// terminate.
pub(crate) fn instance_ended(
    p: &mut Processing,
    instance: &ElementInstance,
    variables: Option<String>,
) -> Result<Option<Key>> {
    if instance.has_inbox() {
        super::deliveries::leftovers::audit(p, instance)?;
    }
    release(p, instance)?;
    calls::ended(p, instance, variables)
}

/// Frees what a process instance that has ended has held.
pub(crate) fn release(p: &mut Processing, instance: &ElementInstance) -> Result<()> {
    if instance.has_awaited_result {
        crate::tables::awaited_results::delete(p.txn, instance.key);
    }
    if instance.has_inbox() {
        super::deliveries::clear(p, instance.key)?;
    }
    agents::instance_ended(p, instance);
    business_ids::instance_ended(p, instance);
    message_starts::instance_ended(p, instance.key)?;
    message_starts::business_id_is_free(p, instance)?;
    deletions::instance_ended(p, instance)?;
    super::erasures::instance_ended(p, instance.key)
}
