//! Input and output mappings. The mappings of one kind are evaluated like the entries of a FEEL
//! context: each can use those before it.

use std::sync::Arc;

use skep_bpmn::model::Text;
use skep_feel::{Expression, Value};
use skep_protocol::Key;
use skep_protocol::values::IncidentErrorType;
use skep_state::EVALUATION_BYTES_MAX;

use crate::behaviours::expressions;
use crate::behaviours::host_names::Secrets;
use crate::behaviours::incidents::{Failure, Step, Stop};
use crate::behaviours::variables;
use crate::instances::ElementInstance;
use crate::json::Document;
use crate::processing::{Processing, Retry};

type Entries = Vec<(Arc<str>, Value)>;

/// Whether a nested target extends an existing variable.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Nested {
    Create,
    Merge,
}

/// Creates the local variables of an element from its input mappings.
pub(crate) fn inputs(p: &mut Processing, instance: &ElementInstance) -> Step<()> {
    let mut entries = Entries::new();
    // Only workers get secrets.
    let secrets = match instance.element().job() {
        Some(_) => Secrets::Named,
        None => Secrets::Unknown,
    };
    for mapping in &instance.element().inputs {
        let value = match &mapping.source {
            None => Value::Null,
            Some(Text::Static(text)) => Value::String(Arc::clone(text)),
            Some(Text::Expression(expression)) => {
                evaluate(p, instance.key, expression, &entries, secrets)?
            }
        };
        assign(
            p,
            instance.key,
            &mut entries,
            &mapping.target,
            value,
            Nested::Create,
        )?;
    }
    let document = checked(p, into_document(entries))?;
    variables::merge_local(p, instance.key, document)?;
    Ok(())
}

/// Copies values from an element to its flow scope by its output mappings. Returns false if it has
/// none.
pub(crate) fn outputs(p: &mut Processing, instance: &ElementInstance) -> Step<bool> {
    if instance.element().outputs.is_empty() {
        return Ok(false);
    }
    let mut entries = Entries::new();
    for mapping in &instance.element().outputs {
        let source = &mapping.source;
        let value = evaluate(p, instance.key, source, &entries, Secrets::Unknown)?;
        assign(
            p,
            instance.key,
            &mut entries,
            &mapping.target,
            value,
            Nested::Merge,
        )?;
    }
    let document = checked(p, into_document(entries))?;
    variables::propagate(p, output_scope(instance), document)?;
    Ok(true)
}

/// The scope from which the output of an element is propagated outwards. A repetition keeps its
/// output, which the multi-instance activity collects.
pub(crate) fn output_scope(instance: &ElementInstance) -> Key {
    if instance.flow_scope_key.is_some() && !instance.is_repetition() {
        instance.flow_scope_key
    } else {
        instance.key
    }
}

fn evaluate(
    p: &mut Processing,
    scope: Key,
    expression: &Expression,
    entries: &Entries,
    secrets: Secrets,
) -> Step<Value> {
    let evaluation = expressions::evaluate_as(p, scope, expression, entries, secrets);
    Ok(evaluation.map_err(io_mapping)?.value)
}

fn io_mapping(stop: Stop) -> Stop {
    match stop {
        Stop::Incident(failure) => Stop::Incident(Failure::new(
            IncidentErrorType::IoMappingError,
            failure.message,
        )),
        stop @ Stop::State(_) => stop,
    }
}

/// Assigns a value to a path.
fn assign(
    p: &mut Processing,
    scope: Key,
    entries: &mut Entries,
    path: &[Arc<str>],
    value: Value,
    nested: Nested,
) -> Step<()> {
    let (name, rest) = path.split_first().expect("a target has at least one name");
    let value = if rest.is_empty() {
        value
    } else {
        let before = match entries.iter().find(|(other, _)| other == name) {
            Some((_, before)) => Some(before.clone()),
            None if nested == Nested::Merge => visible(p, scope, name)?,
            None => None,
        };
        nest(before, rest, value)?
    };
    match entries.iter_mut().find(|(other, _)| other == name) {
        Some(entry) => entry.1 = value,
        None => entries.push((Arc::clone(name), value)),
    }
    Ok(())
}

fn visible(p: &mut Processing, scope: Key, name: &str) -> Step<Option<Value>> {
    // A value that expressions cannot read is replaced, like any value that is not a context.
    Ok(variables::visible(p, scope, name)?.and_then(|text| Value::from_json(&text).ok()))
}

/// Sets a value inside nested contexts, and keeps their other entries.
fn nest(before: Option<Value>, path: &[Arc<str>], value: Value) -> Step<Value> {
    let mut around: Vec<Option<Value>> = vec![before];
    for name in &path[..path.len() - 1] {
        let inner = around
            .last()
            .and_then(Option::as_ref)
            .and_then(Value::as_context)
            .and_then(|context| context.get(name));
        around.push(inner.cloned());
    }
    let mut value = value;
    for (name, before) in path.iter().zip(around).rev() {
        let mut entries = match before.as_ref().and_then(Value::as_context) {
            Some(context) => context.entries().to_vec(),
            None => Vec::new(),
        };
        entries.push((Arc::clone(name), value));
        value = Value::context(entries).map_err(|error| {
            Stop::Incident(Failure::new(
                IncidentErrorType::IoMappingError,
                error.to_string(),
            ))
        })?;
    }
    Ok(value)
}

/// Stops at a result that does not fit into the evaluation. This is checked only after a failure,
/// since variables that keep their values take no room.
fn checked(p: &mut Processing, document: Document) -> Step<Document> {
    if p.retry != Some(Retry::CheckMappings) {
        return Ok(document);
    }
    let entries = document.entries.iter();
    let bytes: usize = entries.map(|(name, value)| name.len() + value.len()).sum();
    // Each variable is written to the state and to an event.
    let room = EVALUATION_BYTES_MAX.saturating_sub(p.bytes()) / 2;
    if bytes <= room {
        return Ok(document);
    }
    // A retry is not covered by the crash marker, so it must not reach further steps.
    p.follow_ups_left = 0;
    let message = format!(
        "Expected the result of the variable mappings to have at most {room} bytes, but it has {bytes}. \
         Map fewer or smaller variables"
    );
    Err(Stop::Incident(Failure::new(
        IncidentErrorType::IoMappingError,
        message,
    )))
}

fn into_document(entries: Entries) -> Document {
    let entries = entries
        .into_iter()
        .map(|(name, value)| (name.to_string(), value.to_json()));
    Document {
        entries: entries.collect(),
    }
}
