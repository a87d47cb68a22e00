//! Creates process instances.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use skep_bpmn::model::{ElementIndex, Process};
use skep_protocol::trace::TraceContext;
use skep_protocol::{
    Command, Key, ProcessInstanceBatchIntent, ProcessInstanceCreationIntent, ProcessInstanceIntent,
    values,
};

use crate::behaviours::incidents::Step;
use crate::behaviours::{ad_hoc, business_ids, events, lifecycle, variables};
use crate::definitions::Definition;
use crate::elements;
use crate::instances::ElementInstance;
use crate::json::Document;
use crate::limits;
use crate::processing::{Processing, Result};
use crate::tables::element_instances::Given;
use crate::tables::lists::{self, List};
use crate::traces;

/// Types of elements at which a new or modified instance can start, in the format of error
/// messages.
pub(crate) const ACTIVATABLE_TYPES: &str = "[SUB_PROCESS, EVENT_SUB_PROCESS, INTERMEDIATE_CATCH_EVENT, \
    INTERMEDIATE_THROW_EVENT, END_EVENT, SERVICE_TASK, RECEIVE_TASK, USER_TASK, MANUAL_TASK, TASK, EXCLUSIVE_GATEWAY, \
    PARALLEL_GATEWAY, EVENT_BASED_GATEWAY, INCLUSIVE_GATEWAY, MULTI_INSTANCE_BODY, CALL_ACTIVITY, BUSINESS_RULE_TASK, \
    SCRIPT_TASK, SEND_TASK]";

/// Where a process instance starts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Start<'a> {
    /// At the none start event, which the process must have, with variables of the instance.
    NoneEvent(Document),
    /// At a triggered start event, with variables of the event: a valid JSON object.
    Event(ElementIndex, &'a str),
}

/// What the creator of a root process instance gives to it beside variables.
#[derive(Debug, Default)]
pub(crate) struct Creator<'a> {
    /// What the instance stores.
    pub given: Option<Given>,
    /// The creator's span. It takes precedence over one in the variables.
    pub trace_parent: Option<&'a TraceContext>,
}

/// A new root process instance. `in_variables` finds a span in its variables.
fn new_root(
    p: &mut Processing,
    process: &Arc<Definition>,
    creator: Creator,
    in_variables: impl FnOnce() -> Option<TraceContext>,
) -> Result<ElementInstance> {
    let key = p.next_key()?;
    let mut instance = ElementInstance::root(key, Arc::clone(process));
    let parent = || creator.trace_parent.cloned().or_else(in_variables);
    let trace = traces::sample(p, key, parent);
    instance.given = traces::with_trace(creator.given, trace).map(Arc::new);
    traces::note_start(p, &mut instance);
    business_ids::instance_began(p, &instance);
    Ok(instance)
}

/// Creates a process instance.
pub(crate) fn create(p: &mut Processing, process: &Arc<Definition>, start: Start) -> Result<Key> {
    create_given(p, process, Creator::default(), start)
}

/// Creates a process instance with what a client has given to it.
pub(crate) fn create_given(
    p: &mut Processing,
    process: &Arc<Definition>,
    creator: Creator,
    start: Start,
) -> Result<Key> {
    let instance = new_root(p, process, creator, || match &start {
        Start::NoneEvent(variables) => traces::in_document(variables),
        Start::Event(_, variables) => traces::in_text(variables),
    })?;
    let is_recorded = matches!(start, Start::Event(..));
    let created = is_recorded.then(|| values::ProcessInstanceCreation {
        bpmn_process_id: process.id.to_string(),
        version: process.version,
        process_definition_key: process.key.0,
        process_instance_key: instance.key.0,
        business_id: instance.business_id(),
        ..Default::default()
    });
    let key = begin(p, instance, start)?;
    if let Some(created) = created {
        p.event(key, ProcessInstanceCreationIntent::Created, created);
    }
    Ok(key)
}

/// Creates a process instance that a client wants to start at the given elements. Fails if a scope
/// around them cannot be activated.
pub(crate) fn create_at(
    p: &mut Processing,
    process: &Arc<Definition>,
    creator: Creator,
    targets: &[ElementIndex],
    variables: Document,
) -> Step<Key> {
    let instance = new_root(p, process, creator, || traces::in_document(&variables))?;
    p.instances.add(instance.clone());
    variables::merge_local(p, instance.key, variables)?;
    enter_at(p, instance, targets)
}

/// Creates a process instance for a call activity; it starts at its none start event. It inherits
/// the business id if it gets none of its own.
pub(crate) fn create_called(
    p: &mut Processing,
    process: &Arc<Definition>,
    caller: &ElementInstance,
    business_id: Option<String>,
    variables: &str,
) -> Result<Key> {
    let key = p.next_key()?;
    let mut instance = ElementInstance::called(key, Arc::clone(process), caller);
    if let Some(business_id) = business_id {
        let inherited = instance.given.as_deref().cloned().unwrap_or_default();
        let given = Given {
            business_id,
            ..inherited
        };
        instance.given = (given != Given::default()).then(|| Arc::new(given));
    }
    traces::note_start(p, &mut instance);
    begin(p, instance, Start::NoneEvent(checked(variables)))
}

fn begin(p: &mut Processing, instance: ElementInstance, start: Start) -> Result<Key> {
    let key = instance.key;
    p.instances.add(instance.clone());
    match start {
        Start::NoneEvent(variables) => {
            assert!(
                instance.process.none_start().is_some(),
                "process '{}' has no none start event",
                instance.process.id
            );
            variables::merge_local(p, key, variables)?;
        }
        Start::Event(event, variables) => events::queue(p, &instance, event, variables)?,
    }
    p.follow_up(Command::new(
        key,
        ProcessInstanceIntent::ActivateElement,
        instance.value(),
    ));
    Ok(key)
}

fn checked(variables: &str) -> Document {
    Document::parse(variables)
        .expect("documents are checked before instances are created with them")
}

/// Activates elements with the scopes around them. Each scope is activated once, without its start
/// event.
///
/// All scopes are activated at once, since the instance cannot be created without them. If there
/// are very many elements, only the first ones are activated at the same time, and the others by
/// later commands.
fn enter_at(p: &mut Processing, instance: ElementInstance, targets: &[ElementIndex]) -> Step<Key> {
    let key = instance.key;
    elements::process::enter(p, &instance)?;
    let mut scopes = BTreeMap::from([(Process::ROOT, key)]);
    let mut later = Vec::new();
    for (count, &target) in targets.iter().enumerate() {
        let scope = enter_scopes(p, &instance, &mut scopes, target)?;
        if count < limits::START_INSTRUCTIONS_AT_ONCE {
            let scope = p.existing_instance(scope)?;
            lifecycle::schedule_direct_activation(p, &scope, target)?;
        } else {
            p.instances.change(scope, |scope| scope.tokens += 1);
            later.push(to_text(scope, &instance.process.element(target).id));
        }
    }
    if !later.is_empty() {
        lists::create(p.txn, waiting(key), later.into_iter().map(Cow::Owned));
        schedule_rest(p, key, 0)?;
    }
    Ok(key)
}

/// Activates the missing scopes around an element, and returns the innermost one.
fn enter_scopes(
    p: &mut Processing,
    instance: &ElementInstance,
    scopes: &mut BTreeMap<ElementIndex, Key>,
    target: ElementIndex,
) -> Step<Key> {
    let around = instance.process.flow_scopes(target);
    let mut path: Vec<ElementIndex> = around.map(|scope| scope.index).collect();
    path.reverse();
    let mut scope = instance.key;
    for index in path {
        // Each element that is activated in an ad-hoc sub-process has an inner instance of its own.
        let is_inner = ad_hoc::is_inner_element(instance.process.element(index));
        scope = match scopes.get(&index).filter(|_| !is_inner) {
            Some(&entered) => entered,
            None => {
                let entered = elements::sub_process::enter(p, scope, index)?;
                scopes.insert(index, entered);
                entered
            }
        };
    }
    Ok(scope)
}

/// The elements that are still to be activated. Each counts as a token of its scope, and the
/// command that activates the next ones counts as a token of the instance.
fn waiting(instance: Key) -> List<'static> {
    List {
        scope: instance,
        name: lists::ITEMS,
    }
}

/// The scope, and the element by its id: its number may be another one in the next release.
pub(crate) fn to_text(scope: Key, element: &str) -> String {
    serde_json::to_string(&(scope.0, element)).expect("a number and a text are JSON")
}

pub(crate) fn from_text(text: &str) -> (Key, String) {
    let (scope, element) = serde_json::from_str(text).expect("it was written by to_text");
    (Key(scope), element)
}

fn schedule_rest(p: &mut Processing, instance: Key, next: usize) -> Result<()> {
    p.instances
        .change(instance, |instance| instance.tokens += 1);
    let batch = values::ProcessInstanceBatch {
        process_instance_key: instance.0,
        batch_element_instance_key: instance.0,
        index: next as i64,
    };
    let key = p.next_key()?;
    let intent = ProcessInstanceBatchIntent::Activate;
    p.follow_up(Command::new(key, intent, batch));
    Ok(())
}

/// Activates the next start elements, from `next` on. An element whose scope has been closed
/// meanwhile is skipped.
pub(crate) fn begin_rest(
    p: &mut Processing,
    instance: &ElementInstance,
    next: usize,
) -> Result<()> {
    let list = waiting(instance.key);
    let Some(targets) = lists::from(p.txn, list, next, lists::PAGE_ITEMS)? else {
        return Ok(());
    };
    p.instances
        .change(instance.key, |instance| instance.tokens -= 1);
    for text in &targets {
        let (scope, id) = from_text(text);
        let Some(scope) = p
            .instance(scope)?
            .filter(|scope| scope.admits(scope.element))
        else {
            continue;
        };
        p.instances.change(scope.key, |scope| scope.tokens -= 1);
        let target = scope.process.element_by_id(&id);
        let target = target.expect("an instance that has tokens is not migrated");
        lifecycle::schedule_direct_activation(p, &scope, target.index)?;
    }
    let next = next + targets.len();
    let more = lists::from(p.txn, list, next, 1)?;
    if more.is_some_and(|more| !more.is_empty()) {
        return schedule_rest(p, instance.key, next);
    }
    lists::delete(p.txn, list)?;
    lifecycle::path_ended(p, instance.key)
}

/// Forgets the start elements that are not activated yet.
pub(crate) fn forget_rest(p: &mut Processing, instance: Key) -> Result<()> {
    lists::delete(p.txn, waiting(instance))
}
