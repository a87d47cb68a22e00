//! Conditional events: their conditions, and which changes of variables they heed.

use std::collections::BTreeSet;

use super::Context;
use crate::document::{
    FlowNode, Node, child, content, event_definitions, event_type, extension, non_empty,
};
use crate::model::{ElementType, EventType, VariableEvent};
use skep_xml::{Problems, quote};

pub(super) fn check(context: &Context<'_>, problems: &mut Problems) {
    let mut starts = Starts::default();
    for event in &context.draft.nodes {
        for definition in event_definitions(event.node) {
            if event_type(definition) == Some(EventType::Conditional) {
                check_definition(definition, problems);
                if event.kind == Some(ElementType::StartEvent) {
                    starts.check(context, event, definition, problems);
                }
            }
        }
    }
}

/// Whether the condition is an expression is found out when it is compiled.
fn check_definition(definition: Node<'_>, problems: &mut Problems) {
    if child(definition, "condition").is_none_or(|condition| content(condition).is_empty()) {
        problems.add(definition, "'condition' must be present and not empty");
    }
    for event in variable_events(definition) {
        if VariableEvent::named(event).is_none() {
            problems.add(
                definition,
                format!(
                    "Variable event '{}' is not valid. 'variableEvents' must be create, update, or both with a comma",
                    quote(event)
                ),
            );
        }
    }
}

/// The changes of variables that a definition names; none if it heeds all.
pub(crate) fn variable_events<'a>(definition: Node<'a>) -> impl Iterator<Item = &'a str> {
    let filter = extension(definition, "conditionalFilter");
    let events = filter.and_then(|filter| non_empty(filter, "variableEvents"));
    let events = events.unwrap_or_default().split(',').map(str::trim);
    events.filter(|event| !event.is_empty())
}

/// The conditions of start events: those of the process, and those of its event sub-processes.
#[derive(Default)]
struct Starts(BTreeSet<(bool, String)>);

impl Starts {
    fn check(
        &mut self,
        context: &Context<'_>,
        event: &FlowNode<'_>,
        definition: Node<'_>,
        problems: &mut Problems,
    ) {
        let Some(condition) = child(definition, "condition").map(content) else {
            return;
        };
        let is_of_process = event.scope == Some(0);
        let text = quote(&condition);
        if self.0.insert((is_of_process, condition)) {
            return;
        }
        let place = match is_of_process {
            true => "of a process",
            false => "of the event sub-processes in a process",
        };
        problems.add(
            context.draft.nodes[0].node,
            format!("Duplicate condition '{text}': the start events {place} must have different conditions"),
        );
    }
}
