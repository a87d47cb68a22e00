//! Applies the input and output mappings of an element. [`Mappings`] evaluates them.

use skep_feel::{MappingKind, Mappings};
use skep_protocol::Key;
use skep_protocol::values::IncidentErrorType;
use skep_state::EVALUATION_BYTES_MAX;

use crate::behaviours::host_names::Secrets;
use crate::behaviours::incidents::{Failure, Step, Stop};
use crate::behaviours::{expressions, variables};
use crate::instances::ElementInstance;
use crate::json::Document;
use crate::processing::{Processing, Retry};

/// Creates the local variables of an element from its input mappings.
pub(crate) fn inputs(p: &mut Processing, instance: &ElementInstance) -> Step<()> {
    let mappings = &instance.element().inputs;
    if mappings.is_empty() {
        return Ok(());
    }
    // Only workers get secrets.
    let secrets = match instance.element().job() {
        Some(_) => Secrets::Named,
        None => Secrets::Unknown,
    };
    let document = evaluate(p, instance.key, mappings, MappingKind::Input, secrets)?;
    variables::merge_local(p, instance.key, document)?;
    Ok(())
}

/// Copies values from an element to its flow scope by its output mappings. Returns false if it has
/// none.
pub(crate) fn outputs(p: &mut Processing, instance: &ElementInstance) -> Step<bool> {
    let mappings = &instance.element().outputs;
    if mappings.is_empty() {
        return Ok(false);
    }
    let document = evaluate(
        p,
        instance.key,
        mappings,
        MappingKind::Output,
        Secrets::Unknown,
    )?;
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
    mappings: &Mappings,
    kind: MappingKind,
    secrets: Secrets,
) -> Step<Document> {
    let is_ordered = match kind {
        MappingKind::Input => p.config.rules.ordered_inputs,
        MappingKind::Output => p.config.rules.ordered_outputs,
    };
    let entries =
        expressions::with_visible(
            p,
            scope,
            secrets,
            |variables, environment| match is_ordered {
                true => mappings.evaluate_ordered(kind, variables, environment),
                false => mappings.evaluate(kind, variables, environment),
            },
        )
        .and_then(|entries| entries.map_err(|error| Failure::extract_value(error.to_string())))
        .map_err(io_mapping)?;
    let entries = entries
        .iter()
        .map(|(name, value)| (name.to_string(), value.to_json()));
    checked(
        p,
        Document {
            entries: entries.collect(),
        },
    )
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
