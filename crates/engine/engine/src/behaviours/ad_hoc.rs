//! Ad-hoc sub-processes: whoever decides activates their elements in any order.
//!
//! **Invariants**
//! - An *inner instance* holds everything that follows from one activated element, and ends with it.
//!   Directly in the sub-process are, besides, its event sub-processes and the gateways at which
//!   paths of several inner instances meet. Each path after such a gateway has an inner instance of
//!   its own.
//! - An ad-hoc sub-process may be active with nothing in it. It completes when its condition is
//!   true, or when its worker says so; without a condition, when the last inner instance has ended.
//! - A sub-process with a worker has at most one job. When something in it ends, another job
//!   replaces it, so that a worker always decides about what is true now.

use skep_bpmn::model::{AdHocSubProcess, Element, ElementIndex, ElementKind};
use skep_protocol::values::{self, ActivateElement, JobKind, JobResult};
use skep_protocol::{
    AdHocSubProcessInstructionIntent as Intent, Command, Key, ProcessInstanceBatchIntent,
    ProcessInstanceIntent, Rejection,
};

use crate::behaviours::incidents::{Failure, Step, Stop};
use crate::behaviours::{ad_hoc_output as output, expressions, jobs, joins, lifecycle, variables};
use crate::instances::ElementInstance;
use crate::json::Document;
use crate::limits;
use crate::processing::{Processing, Result};
use crate::tables::element_instances::{self, ElementState};

/// The variable that describes the elements that can be activated.
const ELEMENTS: &str = "adHocSubProcessElements";

/// The model of an ad-hoc sub-process; `None` for everything else, the body of a multi-instance
/// activity included.
pub(crate) fn model(instance: &ElementInstance) -> Option<&AdHocSubProcess> {
    match &instance.element().kind {
        ElementKind::AdHocSubProcess(model) if !instance.is_body() => Some(model),
        _ => None,
    }
}

/// Whether an element instance is an inner instance.
pub(crate) fn is_inner(instance: &ElementInstance) -> bool {
    is_inner_element(instance.element())
}

/// Whether an element is that of inner instances.
pub(crate) const fn is_inner_element(element: &Element) -> bool {
    matches!(element.kind, ElementKind::AdHocInnerInstance(_))
}

/// Whether an ad-hoc sub-process goes on when an element instance has completed: an inner instance,
/// or an event sub-process directly in it.
pub(crate) fn is_part(instance: &ElementInstance) -> bool {
    let element = instance.element();
    match element.kind {
        ElementKind::AdHocInnerInstance(_) => true,
        ElementKind::EventSubProcess(_) => element.flow_scope.is_some_and(|scope| {
            matches!(
                instance.process.element(scope).kind,
                ElementKind::AdHocSubProcess(_)
            )
        }),
        _ => false,
    }
}

/// Whether an inner instance has done its work before the completion condition could cancel it, so
/// that it still contributes its output.
pub(crate) fn is_done_in_time(scope: &ElementInstance, inner: &ElementInstance) -> bool {
    is_inner(inner)
        && inner.is_idle()
        && scope.state == ElementState::Activated
        && scope.interrupted_by.is_none()
}

/// Whether a scope completes when nothing in it is active.
pub(crate) fn completes_when_idle(scope: &ElementInstance) -> bool {
    let Some(model) = model(scope) else {
        return true;
    };
    let waits_for_nobody = model.job.is_none() && model.completion_condition.is_none();
    waits_for_nobody || scope.is_fulfilled || scope.finishes_early
}

/// Whether variables of a scope stay in it, even if they are set to what they are already.
pub(crate) fn keeps_variables(scope: &ElementInstance) -> bool {
    is_inner(scope) || model(scope).is_some()
}

/// Whether a variable of an ad-hoc sub-process is changed by the engine alone.
pub(crate) fn is_own_variable(model: &AdHocSubProcess, name: &str) -> bool {
    let output = model.output.as_ref();
    name == ELEMENTS || output.is_some_and(|output| *output.collection == *name)
}

/// Creates the variables that an ad-hoc sub-process and its inner instances have from the beginning.
pub(crate) fn create_variables(p: &mut Processing, instance: &ElementInstance) -> Result<()> {
    let entries = if let Some(model) = model(instance) {
        let elements = (ELEMENTS.to_owned(), model.description.to_string());
        let collection = model.output.as_ref().map(|output| &output.collection);
        let collection = collection.map(|name| (name.to_string(), "[]".to_owned()));
        [elements].into_iter().chain(collection).collect()
    } else if is_inner(instance) {
        // A result that is set later stays here, and is not mixed up with that of others.
        let output = around(instance).output.as_ref();
        let name = output.and_then(|output| output.element_variable.as_ref());
        let result = name.map(|name| (name.to_string(), "null".to_owned()));
        result.into_iter().collect()
    } else {
        return Ok(());
    };
    variables::merge_local(p, instance.key, Document { entries })
}

/// Lets a migrated ad-hoc sub-process describe the elements of its new definition.
pub(crate) fn describe_again(p: &mut Processing, instance: &ElementInstance) -> Result<()> {
    let entries = model(instance).map(|model| (ELEMENTS.to_owned(), model.description.to_string()));
    variables::merge_local(
        p,
        instance.key,
        Document {
            entries: Vec::from_iter(entries),
        },
    )
}

/// The model of the ad-hoc sub-process around an inner instance.
fn around(inner: &ElementInstance) -> &AdHocSubProcess {
    let scope = inner.element().flow_scope;
    match scope.map(|scope| &inner.process.element(scope).kind) {
        Some(ElementKind::AdHocSubProcess(model)) => model,
        _ => unreachable!("inner instances are in ad-hoc sub-processes"),
    }
}

/// Creates an inner instance with variables of its own.
fn enter(
    p: &mut Processing,
    sub_process: &ElementInstance,
    variables: Document,
) -> Result<ElementInstance> {
    let model = model(sub_process).expect("only ad-hoc sub-processes have inner instances");
    let key = p.next_key()?;
    let inner = lifecycle::enter(p, key, sub_process, model.inner, 0);
    create_variables(p, &inner)?;
    variables::merge_local(p, key, variables)?;
    lifecycle::activated(p, &inner);
    p.existing_instance(key)
}

/// Activates an element in an inner instance of its own.
pub(crate) fn begin(
    p: &mut Processing,
    sub_process: &ElementInstance,
    element: ElementIndex,
    variables: Document,
) -> Result<()> {
    let inner = enter(p, sub_process, variables)?;
    lifecycle::schedule_activation(p, &inner, element)
}

/// The scope in which a token goes on behind an element. It is another one where paths of several
/// inner instances meet, and behind that.
pub(crate) fn scope_behind(
    p: &mut Processing,
    instance: &ElementInstance,
    target: &Element,
) -> Result<ElementInstance> {
    let scope = p.existing_instance(instance.flow_scope_key)?;
    if target.flow_scope == instance.element().flow_scope {
        return Ok(scope);
    }
    match is_inner(&scope) {
        true => p.existing_instance(scope.flow_scope_key),
        false => enter(p, &scope, Document::default()),
    }
}

/// Completes an inner instance, or an event sub-process directly in an ad-hoc sub-process: collects
/// its result, and lets the sub-process go on.
pub(crate) fn part_completed(p: &mut Processing, part: &ElementInstance) -> Step<()> {
    let sub_process = p.existing_instance(part.flow_scope_key)?;
    let model = model(&sub_process).expect("it is in an ad-hoc sub-process");
    let output = match &model.output {
        Some(output) => Some(output::evaluate(p, &sub_process, part, output)?),
        None => None,
    };
    let is_fulfilled = is_fulfilled(p, &sub_process, model, output.as_ref())?;
    let job = match sub_process.is_fulfilled {
        true => None,
        false => prepare_job(p, &sub_process, model)?,
    };
    if let Some(output) = output {
        output.add(p, &sub_process)?;
    }
    lifecycle::end(p, part, ProcessInstanceIntent::ElementCompleted)?;
    if let Some(job) = job {
        let sub_process = p.existing_instance(sub_process.key)?;
        jobs::cancel_of(p, &sub_process)?;
        jobs::create(p, &sub_process, job)?;
    }
    if is_fulfilled != sub_process.is_fulfilled {
        p.instances.change(sub_process.key, |sub_process| {
            sub_process.is_fulfilled = is_fulfilled
        });
    }
    let is_cut_short = is_fulfilled && model.job.is_none() && model.cancels_remaining;
    match is_cut_short {
        true => lifecycle::finish_early(p, sub_process.key)?,
        false => lifecycle::path_ended(p, sub_process.key)?,
    }
    Ok(())
}

/// Whether the sub-process has reached its aim. If a worker decides, it has said so.
fn is_fulfilled(
    p: &mut Processing,
    sub_process: &ElementInstance,
    model: &AdHocSubProcess,
    output: Option<&output::Output<'_>>,
) -> Step<bool> {
    let Some(condition) = &model.completion_condition else {
        return Ok(sub_process.is_fulfilled);
    };
    let locals = match output {
        Some(output) => output.as_locals(p, sub_process, condition)?,
        None => Vec::new(),
    };
    expressions::boolean_with(p, sub_process.key, condition, &locals)
        .map_err(|stop| explained(stop, "Failed to evaluate completion condition"))
}

/// Puts what has failed before the reason.
fn explained(stop: Stop, what: &str) -> Stop {
    match stop {
        Stop::Incident(failure) => {
            let message = format!("{what}. {}", failure.message);
            Stop::Incident(Failure::new(failure.error_type, message))
        }
        stop @ Stop::State(_) => stop,
    }
}

/// Evaluates the expressions of the worker's job, if a worker decides.
pub(crate) fn prepare_job(
    p: &mut Processing,
    sub_process: &ElementInstance,
    model: &AdHocSubProcess,
) -> Step<Option<values::Job>> {
    let Some(job) = &model.job else {
        return Ok(None);
    };
    let job = jobs::prepare(p, sub_process, job)?;
    Ok(Some(values::Job {
        kind: JobKind::AdHocSubProcess.into(),
        ..job
    }))
}

/// The elements that the sub-process itself activates at the beginning.
pub(crate) fn first_elements(
    p: &mut Processing,
    sub_process: &ElementInstance,
    model: &AdHocSubProcess,
) -> Step<Vec<ElementIndex>> {
    const WHAT: &str = "Failed to activate ad-hoc elements";
    let Some(expression) = &model.active_elements else {
        return Ok(Vec::new());
    };
    let evaluation = expressions::evaluate(p, sub_process.key, expression)
        .map_err(|stop| explained(stop, WHAT))?;
    let Some(items) = evaluation.value.as_list() else {
        let stop = expressions::wrong_type(expression, "'ARRAY'", &evaluation);
        return Err(explained(stop, WHAT));
    };
    let ids: Option<Vec<&str>> = items.iter().map(|item| item.as_str()).collect();
    let Some(ids) = ids else {
        return Err(Failure::extract_value(format!(
            "{WHAT}. Expected result of the expression '{}' to be 'ARRAY' containing 'STRING' items, \
             but was 'ARRAY' containing at least one non-'STRING' item.",
            expression.source()
        )));
    };
    find(sub_process, model, &ids).map_err(|rejection| Failure::extract_value(rejection.reason))
}

/// The elements with these ids, if they can be activated.
fn find(
    sub_process: &ElementInstance,
    model: &AdHocSubProcess,
    ids: &[&str],
) -> std::result::Result<Vec<ElementIndex>, Rejection> {
    let lead = format!(
        "Expected to activate activities for ad-hoc sub-process with key '{}', but",
        sub_process.key
    );
    if ids.len() > limits::AD_HOC_ACTIVATIONS_MAX {
        return Err(Rejection::invalid_argument(format!(
            "{lead} {} elements were given, and at most {} can be activated at once.",
            ids.len(),
            limits::AD_HOC_ACTIVATIONS_MAX
        )));
    }
    let element = |id: &str| {
        let element = sub_process.process.element_by_id(id)?.index;
        model.activatable.binary_search(&element).ok()?;
        Some(element)
    };
    let found: Vec<Option<ElementIndex>> = ids.iter().map(|id| element(id)).collect();
    let unknown = ids.iter().zip(&found).filter(|(_, found)| found.is_none());
    let unknown: Vec<&str> = unknown.map(|(id, _)| *id).collect();
    if !unknown.is_empty() {
        let unknown = unknown.join(", ");
        return Err(Rejection::not_found(format!(
            "{lead} the given elements [{unknown}] do not exist."
        )));
    }
    Ok(found.into_iter().flatten().collect())
}

/// What somebody wants to be activated.
pub(crate) type Activations = Vec<(ElementIndex, Document)>;

/// Checks what somebody wants to be activated.
pub(crate) fn check(
    sub_process: &ElementInstance,
    model: &AdHocSubProcess,
    given: &[ActivateElement],
) -> std::result::Result<Activations, Rejection> {
    let ids: Vec<&str> = given.iter().map(|one| one.element_id.as_str()).collect();
    let elements = find(sub_process, model, &ids)?;
    let activations = elements.into_iter().zip(given).map(|(element, one)| {
        let variables = Document::from_client(&one.variables)?;
        Ok((element, variables))
    });
    activations.collect()
}

/// Checks what a worker has decided.
pub(crate) fn check_decision(
    sub_process: &ElementInstance,
    result: &JobResult,
) -> std::result::Result<Activations, Rejection> {
    let model = model(sub_process).expect("only ad-hoc sub-processes have such jobs");
    let activations = check(sub_process, model, &result.activate_elements)?;
    if result.is_completion_condition_fulfilled && !activations.is_empty() {
        return Err(Rejection::invalid_argument(format!(
            "No elements can be activated for ad-hoc sub-process with key '{}' \
             because the completion condition is fulfilled.",
            sub_process.key
        )));
    }
    Ok(activations)
}

/// Carries out what a worker has decided, with the job's own variables.
pub(crate) fn decided(
    p: &mut Processing,
    sub_process: &ElementInstance,
    variables: Document,
    result: &JobResult,
    activations: Activations,
) -> Result<()> {
    variables::propagate(p, sub_process.key, variables)?;
    let instruction = values::AdHocSubProcessInstruction {
        ad_hoc_sub_process_instance_key: sub_process.key.0,
        activate_elements: result.activate_elements.clone(),
        cancel_remaining_instances: result.is_cancel_remaining_instances,
        completion_condition_fulfilled: result.is_completion_condition_fulfilled,
    };
    if !result.is_completion_condition_fulfilled {
        if !activations.is_empty() || result.is_cancel_remaining_instances {
            activate(p, sub_process, instruction, activations)?;
        }
        return Ok(());
    }
    p.event(sub_process.key, Intent::Completed, instruction);
    p.instances.change(sub_process.key, |sub_process| {
        sub_process.is_fulfilled = true
    });
    match result.is_cancel_remaining_instances {
        true => lifecycle::finish_early(p, sub_process.key),
        false => lifecycle::path_ended(p, sub_process.key),
    }
}

/// Activates elements, and terminates what has run before if that is wanted.
pub(crate) fn activate(
    p: &mut Processing,
    sub_process: &ElementInstance,
    instruction: values::AdHocSubProcessInstruction,
    activations: Activations,
) -> Result<()> {
    if instruction.cancel_remaining_instances {
        cancel_running(p, sub_process)?;
    }
    for (element, variables) in activations {
        begin(p, sub_process, element, variables)?;
    }
    p.event(sub_process.key, Intent::Activated, instruction);
    Ok(())
}

/// Schedules the termination of everything that is in the sub-process now.
fn cancel_running(p: &mut Processing, sub_process: &ElementInstance) -> Result<()> {
    let now = p.existing_instance(sub_process.key)?;
    if now.tokens > 0 {
        joins::forget(p, now.key)?;
        p.instances.change(now.key, |now| now.tokens = 0);
    }
    if now.children > 0 {
        let key = p.next_key()?;
        schedule_cancelling(p, &now, key, lifecycle::BEFORE_ALL_CHILDREN);
    }
    Ok(())
}

/// The command has the same key until all are terminated: what is activated meanwhile has a higher
/// one.
fn schedule_cancelling(p: &mut Processing, sub_process: &ElementInstance, key: Key, after: Key) {
    let batch = values::ProcessInstanceBatch {
        process_instance_key: sub_process.process_instance_key.0,
        batch_element_instance_key: sub_process.key.0,
        index: after.0,
    };
    p.follow_up(Command::new(
        key,
        ProcessInstanceBatchIntent::Terminate,
        batch,
    ));
}

/// Terminates the next children whose keys are between `after` and `before`, and schedules the rest.
pub(crate) fn cancel_next(
    p: &mut Processing,
    sub_process: &ElementInstance,
    after: Key,
    before: Key,
) -> Result<()> {
    p.instances.flush(p.txn);
    let count = limits::TERMINATING_CHILDREN_MAX;
    let mut children = element_instances::children(p.txn, sub_process.key, after, count + 1)?;
    children.retain(|child| *child < before);
    for &child in children.iter().take(count) {
        let child = p.existing_instance(child)?;
        if child.state != ElementState::Terminating {
            lifecycle::schedule_termination(p, &child);
        }
    }
    if children.len() > count {
        schedule_cancelling(p, sub_process, before, children[count - 1]);
    }
    Ok(())
}
