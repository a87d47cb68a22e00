//! Multi-instance activities: a body, and in it a repetition of the activity for each item of a
//! list.
//!
//! **Invariants**
//! - The list is evaluated once, when the body is activated. Its items are stored ([`lists`]) until
//!   the body ends, so changes of the list do not affect the loop. For a body that an earlier build
//!   has started, no items are stored, and its list is evaluated again whenever repetitions start.
//! - A body starts its repetitions a few at a time, each time by another command, whatever the
//!   length of the list. A scheduled command counts as a token of the body.
//! - The cost of an item does not depend on the number of items. So a long output collection is
//!   stored in pages and joined when it is read, and its event is written a fixed number of times
//!   and when the body ends.
//! - Once the completion condition is true, no more repetitions start, and the body completes when
//!   all running ones have ended.

use std::borrow::Cow;
use std::sync::Arc;

use serde_json::value::RawValue;
use skep_bpmn::model::MultiInstance;
use skep_feel::Value;
use skep_protocol::{
    Command, Key, ProcessInstanceBatchIntent, ProcessInstanceIntent, VariableIntent, values,
};

use crate::behaviours::expressions::{self, Locals};
use crate::behaviours::incidents::{self, Failure, Step, Stop};
use crate::behaviours::{ad_hoc, conditions, lifecycle, variables};
use crate::elements;
use crate::instances::ElementInstance;
use crate::json::Document;
use crate::limits;
use crate::processing::{Processing, Result};
use crate::tables;
use crate::tables::lists::{self, List};
use crate::tables::variables::StoredVariable;

const LOOP_COUNTER: &str = "loopCounter";

/// Evaluates the input collection.
pub(crate) fn items(
    p: &mut Processing,
    body: &ElementInstance,
    model: &MultiInstance,
) -> Step<skep_feel::List> {
    let expression = &model.input_collection;
    let evaluation = expressions::evaluate(p, body.key, expression)?;
    let Value::List(items) = &evaluation.value else {
        return Err(expressions::wrong_type(expression, "'ARRAY'", &evaluation));
    };
    Ok(items.clone())
}

/// The items as they are stored.
pub(crate) fn written(model: &MultiInstance, items: &skep_feel::List) -> Step<Vec<String>> {
    let mut written = Vec::with_capacity(items.items().len());
    let mut bytes = 0;
    for item in items.items() {
        let item = item.to_json();
        bytes += item.len();
        if bytes > limits::ITEMS_BYTES_MAX {
            return Err(Failure::extract_value(format!(
                "The input collection '{}' takes more than {} bytes, which is too much for a loop. \
                 Loop over smaller items, such as their ids",
                model.input_collection.source(),
                limits::ITEMS_BYTES_MAX
            )));
        }
        written.push(item);
    }
    Ok(written)
}

/// Stores the items until the body ends.
pub(crate) fn keep_items(p: &mut Processing, body: &ElementInstance, items: Vec<String>) {
    lists::create(p.txn, items_of(body.key), items.into_iter().map(Cow::Owned));
}

fn items_of(body: Key) -> List<'static> {
    List {
        scope: body,
        name: lists::ITEMS,
    }
}

/// Number of items.
pub(crate) fn count(items: &skep_feel::List) -> Step<u32> {
    u32::try_from(items.items().len()).map_err(|_| {
        Failure::extract_value("The input collection has more items than can be counted")
    })
}

/// Schedules the start of the next repetitions.
pub(crate) fn schedule(p: &mut Processing, body: &ElementInstance) -> Result<()> {
    p.instances.change(body.key, |body| body.tokens += 1);
    let remaining = body.repetition.total - body.repetition.counter;
    let batch = values::ProcessInstanceBatch {
        process_instance_key: body.process_instance_key.0,
        batch_element_instance_key: body.key.0,
        index: i64::from(remaining),
    };
    let key = p.next_key()?;
    p.follow_up(Command::new(
        key,
        ProcessInstanceBatchIntent::Activate,
        batch,
    ));
    Ok(())
}

/// Starts the next repetitions of a body. Returns whether they were the last parallel ones.
pub(crate) fn begin_next(p: &mut Processing, body: &ElementInstance) -> Result<bool> {
    p.instances.change(body.key, |body| body.tokens -= 1);
    let Next { count, items } = next(p, body)?;
    let mut items = items.into_iter();
    for begun in 0..count {
        if begun > 0 && p.bytes() > limits::FOLLOW_UP_BYTES_MAX {
            break;
        }
        let repetition = enter_next(p, body)?;
        // Without an item, the repetition looks for it again and creates its own incident.
        if let Some(item) = items.next() {
            set_loop_variables(p, &repetition, item)?;
        }
        let step = elements::activate(p, &repetition);
        incidents::raise_if_stopped(p, &repetition, step)?;
    }
    let body = p.existing_instance(body.key)?;
    if !model(&body).sequential && body.repetition.counter < body.repetition.total {
        schedule(p, &body)?;
        return Ok(false);
    }
    Ok(!model(&body).sequential)
}

/// The next repetitions to start.
struct Next {
    count: usize,
    items: Vec<String>,
}

fn next(p: &mut Processing, body: &ElementInstance) -> Result<Next> {
    let model = model(body);
    let begun = body.repetition.counter as usize;
    let remaining = body.repetition.total as usize - begun;
    let limit = |most: usize| if model.sequential { 1 } else { most }.min(remaining);
    let most = limits::REPETITIONS_BEGUN_MAX;
    if let Some(items) = lists::from(p.txn, items_of(body.key), begun, limit(most))? {
        let count = items.len();
        return Ok(Next { count, items });
    }
    let readings = body.repetition.total as usize / limits::LIST_READINGS_MAX;
    let count = limit(most.max(readings + 1));
    let items = match items(p, body, model) {
        Ok(items) => {
            let items = items.items().iter().skip(begun).take(count);
            items.map(Value::to_json).collect()
        }
        Err(Stop::Incident(_)) => Vec::new(),
        Err(Stop::State(error)) => return Err(error),
    };
    Ok(Next { count, items })
}

fn enter_next(p: &mut Processing, body: &ElementInstance) -> Result<ElementInstance> {
    let key = p.next_key()?;
    let body = p.existing_instance(body.key)?;
    let counter = body.repetition.counter + 1;
    p.instances
        .change(body.key, |body| body.repetition.counter = counter);
    Ok(lifecycle::enter_as(p, &body, |body| {
        let mut repetition = ElementInstance::new(key, body, body.element);
        repetition.repetition.counter = counter;
        repetition
    }))
}

/// Sets the loop variables of a repetition that starts alone, or again after an incident.
pub(crate) fn begin(p: &mut Processing, repetition: &ElementInstance) -> Step<()> {
    if tables::variables::get(p.txn, repetition.key, LOOP_COUNTER)?.is_some() {
        return Ok(());
    }
    let item = item(p, repetition)?;
    set_loop_variables(p, repetition, item)?;
    Ok(())
}

/// The item of a repetition.
fn item(p: &mut Processing, repetition: &ElementInstance) -> Step<String> {
    let body = p.existing_instance(repetition.flow_scope_key)?;
    let index = repetition.repetition.counter as usize - 1;
    let kept = lists::from(p.txn, items_of(body.key), index, 1)?;
    if let Some(item) = kept.and_then(|mut kept| kept.pop()) {
        return Ok(item);
    }
    let model = model(&body);
    let items = items(p, &body, model)?;
    let items = items.items();
    let item = items.get(index).map(Value::to_json);
    item.ok_or_else(|| {
        Failure::extract_value(format!(
            "Expected to read item {} of the multi-instance input collection '{}', but it has only {} items. \
             The collection might have been modified while iterating over it.",
            index + 1,
            model.input_collection.source(),
            items.len()
        ))
    })
}

fn set_loop_variables(
    p: &mut Processing,
    repetition: &ElementInstance,
    item: String,
) -> Result<()> {
    let model = model(repetition);
    let counter = repetition.repetition.counter;
    let mut entries = Vec::new();
    if let Some(name) = &model.input_element {
        entries.push((name.to_string(), item));
    }
    if let Some(name) = &model.output_element_variable
        && model.input_element.as_ref() != Some(name)
        && **name != *LOOP_COUNTER
    {
        entries.push((name.to_string(), "null".to_owned()));
    }
    entries.push((LOOP_COUNTER.to_owned(), counter.to_string()));
    variables::merge_local(p, repetition.key, Document { entries })
}

/// Completes a repetition: writes ELEMENT_COMPLETED, collects its output, and lets the body
/// continue or complete.
pub(crate) fn completed(p: &mut Processing, repetition: &ElementInstance) -> Step<()> {
    let body = p.existing_instance(repetition.flow_scope_key)?;
    let model = model(repetition);
    collect_output(p, &body, repetition, model)?;
    let is_satisfied = is_satisfied(p, &body, repetition, model)?;
    let is_followed = is_followed(p, &body, model)?;
    lifecycle::end(p, repetition, ProcessInstanceIntent::ElementCompleted)?;
    p.instances
        .change(body.key, |body| body.repetition.completed += 1);
    if is_satisfied {
        return Ok(lifecycle::finish_early(p, body.key)?);
    }
    if is_followed {
        let body = p.existing_instance(body.key)?;
        schedule(p, &body)?;
    }
    Ok(lifecycle::path_ended(p, body.key)?)
}

/// Whether a sequential body has another repetition. If the items are not stored, the current list
/// decides.
fn is_followed(p: &mut Processing, body: &ElementInstance, model: &MultiInstance) -> Step<bool> {
    if !model.sequential {
        return Ok(false);
    }
    if lists::is_any(p.txn, items_of(body.key))? {
        return Ok(body.repetition.counter < body.repetition.total);
    }
    let items = items(p, body, model)?;
    let total = count(&items)?;
    p.instances
        .change(body.key, |body| body.repetition.total = total);
    Ok(body.repetition.counter < total)
}

fn is_satisfied(
    p: &mut Processing,
    body: &ElementInstance,
    repetition: &ElementInstance,
    model: &MultiInstance,
) -> Step<bool> {
    let Some(condition) = &model.completion_condition else {
        return Ok(false);
    };
    let counts = &body.repetition;
    // Only started repetitions are counted. The completing one counts as completed, no longer as
    // active.
    let locals: &Locals = &[
        ("numberOfInstances", counts.counter),
        ("numberOfActiveInstances", body.children - 1),
        ("numberOfCompletedInstances", counts.completed + 1),
        ("numberOfTerminatedInstances", counts.terminated),
    ]
    .map(|(name, count)| {
        let count = Value::Number(i64::from(count).into());
        (Arc::from(name), count)
    });
    expressions::boolean_with(p, repetition.key, condition, locals)
}

/// Puts the output of a repetition into the output collection, at the index of its item.
fn collect_output(
    p: &mut Processing,
    body: &ElementInstance,
    repetition: &ElementInstance,
    model: &MultiInstance,
) -> Step<()> {
    let (Some(name), Some(expression)) = (&model.output_collection, &model.output_element) else {
        return Ok(());
    };
    let output = expressions::evaluate(p, repetition.key, expression)?;
    let index = repetition.repetition.counter as usize - 1;
    store_output(p, body, name, index, output.value.to_json())
        .map_err(|stop| stop.in_scope(body.key))
}

fn store_output(
    p: &mut Processing,
    body: &ElementInstance,
    name: &str,
    index: usize,
    output: String,
) -> Step<()> {
    let before = tables::variables::get_unassembled(p.txn, body.key, name)?;
    let Some(before) = before else {
        return Err(unusable(name, index, NO_LIST));
    };
    let pages = match before.pages {
        Some(_) => before,
        None => {
            let items = items_in(&before.value).map_err(|reason| unusable(name, index, reason))?;
            if items.len() <= lists::PAGE_ITEMS {
                return replace(p, body, name, items, index, &output);
            }
            tables::variables::cut(p.txn, body.key, name, &before, &items)
        }
    };
    set_in_pages(p, body, name, pages, index, output)
}

const NO_LIST: &str = "the type of the variable is not a list";

/// The items of a JSON list.
pub(crate) fn items_in(text: &str) -> std::result::Result<Vec<&str>, &'static str> {
    let items: Vec<&RawValue> = serde_json::from_str(text).map_err(|_| NO_LIST)?;
    Ok(items.into_iter().map(RawValue::get).collect())
}

fn check_index(name: &str, index: usize, count: usize) -> Step<()> {
    if index < count {
        return Ok(());
    }
    let reason = format!("the list has a size of {count}");
    Err(unusable(name, index, &reason))
}

/// Puts an output into a list that is stored in one piece.
fn replace<'a>(
    p: &mut Processing,
    body: &ElementInstance,
    name: &str,
    mut items: Vec<&'a str>,
    index: usize,
    output: &'a str,
) -> Step<()> {
    check_index(name, index, items.len())?;
    items[index] = output;
    let replaced = format!("[{}]", items.join(","));
    if replaced.len() > limits::DOCUMENT_BYTES_MAX {
        return Err(too_large(name, replaced.len()));
    }
    let entries = vec![(name.to_owned(), replaced)];
    variables::merge_local(p, body.key, Document { entries })?;
    Ok(())
}

fn set_in_pages(
    p: &mut Processing,
    body: &ElementInstance,
    name: &str,
    pages: StoredVariable,
    index: usize,
    output: String,
) -> Step<()> {
    let length = pages.pages.expect("it is cut into pages");
    check_index(name, index, length.items as usize)?;
    let list = List {
        scope: body.key,
        name,
    };
    let mut bytes = length.bytes as usize + output.len();
    if bytes > limits::DOCUMENT_BYTES_MAX {
        bytes -= lists::item(p.txn, list, index)?.len();
        if bytes > limits::DOCUMENT_BYTES_MAX {
            return Err(too_large(name, bytes));
        }
    }
    let mut changes = Vec::new();
    if output != "null" {
        conditions::note(body, name, false, bytes, &mut changes);
    }
    tables::variables::set_item(p.txn, list, pages, index, output)?;
    let interval = body.repetition.total.div_ceil(limits::OUTPUT_EVENTS_MAX);
    if (body.repetition.completed + 1).is_multiple_of(interval) {
        record_collections(p, body)?;
    }
    conditions::changed(p, body, changes)?;
    Ok(())
}

/// Writes the events of a scope's paged collections, whose single changes have none.
pub(crate) fn record_collections(p: &mut Processing, scope: &ElementInstance) -> Result<()> {
    for (name, variable) in tables::variables::of_scope(p.txn, scope.key)? {
        if variable.pages.is_some() {
            let (key, intent) = (Key(variable.key), VariableIntent::Updated);
            variables::write_down(p, scope, key, intent, name, variable.value);
        }
    }
    Ok(())
}

fn unusable(name: &str, index: usize, reason: &str) -> Stop {
    Failure::extract_value(format!(
        "Unable to update item {} of the output collection '{name}': {reason}. \
         This happens when the variable of that name is set while the multi-instance is active.",
        index + 1
    ))
}

fn too_large(name: &str, bytes: usize) -> Stop {
    Failure::extract_value(format!(
        "The output collection '{name}' would take {bytes} bytes, but a variable must not take more than {}",
        limits::DOCUMENT_BYTES_MAX
    ))
}

/// Creates the output collection with empty items.
pub(crate) fn create_output(
    p: &mut Processing,
    body: &ElementInstance,
    model: &MultiInstance,
    count: usize,
) -> Step<()> {
    let Some(name) = &model.output_collection else {
        return Ok(());
    };
    let bytes = count * "null,".len() + 1;
    if bytes > limits::DOCUMENT_BYTES_MAX {
        return Err(too_large(name, bytes));
    }
    let entries = vec![(
        name.to_string(),
        format!("[{}]", vec!["null"; count].join(",")),
    )];
    variables::merge_local(p, body.key, Document { entries })?;
    Ok(())
}

/// Copies the output collection to the scope around a completing body.
pub(crate) fn return_output(
    p: &mut Processing,
    body: &ElementInstance,
    model: &MultiInstance,
) -> Result<()> {
    match &model.output_collection {
        Some(name) => return_collection(p, body, name),
        None => Ok(()),
    }
}

/// Copies a collection of results from a completing scope to the one around it.
pub(crate) fn return_collection(
    p: &mut Processing,
    body: &ElementInstance,
    name: &str,
) -> Result<()> {
    let Some(variable) = tables::variables::get(p.txn, body.key, name)? else {
        return Ok(());
    };
    if variable.pages.is_some() {
        let (key, value) = (Key(variable.key), variable.value.clone());
        variables::write_down(
            p,
            body,
            key,
            VariableIntent::Updated,
            name.to_string(),
            value,
        );
    }
    let entries = vec![(name.to_string(), variable.value)];
    variables::propagate(p, body.flow_scope_key, Document { entries })
}

/// Removes output collections around an element instance from a document, so that it does not
/// overwrite them.
pub(crate) fn keep_collected(
    p: &mut Processing,
    instance: &ElementInstance,
    document: &mut Document,
) -> Result<()> {
    let mut scope = p.existing_instance(instance.key)?;
    while scope.flow_scope_key.is_some() && !document.is_empty() {
        if scope.is_body()
            && let Some(list) = &model(&scope).output_collection
        {
            document.entries.retain(|(name, _)| **name != **list);
        }
        if let Some(model) = ad_hoc::model(&scope) {
            let entries = &mut document.entries;
            entries.retain(|(name, _)| !ad_hoc::is_own_variable(model, name));
        }
        scope = p.existing_instance(scope.flow_scope_key)?;
    }
    Ok(())
}

/// Moves the variables that belong to a repetition itself out of a document. For other elements the
/// result is empty.
pub(crate) fn take_own(instance: &ElementInstance, document: &mut Document) -> Document {
    if !instance.is_repetition() {
        return Document::default();
    }
    let model = model(instance);
    let named = [&model.input_element, &model.output_element_variable];
    let is_own = |name: &str| {
        let mut named = named.into_iter().flatten();
        name == LOOP_COUNTER || named.any(|own| **own == *name)
    };
    let (entries, rest) = std::mem::take(&mut document.entries)
        .into_iter()
        .partition(|(name, _)| is_own(name));
    document.entries = rest;
    Document { entries }
}

fn model(instance: &ElementInstance) -> &MultiInstance {
    instance
        .element()
        .multi_instance
        .as_ref()
        .expect("bodies and repetitions are of multi-instance activities")
}
