//! Events that wait at the same time must be distinguishable: boundary events of one activity,
//! event sub-processes of one scope, catch events after one gateway. (Timers always are.)

use std::collections::BTreeSet;

use super::Context;
use crate::document::{FlowNode, Node, event_definitions, event_type, non_empty};
use crate::model::{ElementType, EventType};
use skep_xml::{Problems, quote};

pub(super) fn check(context: &Context<'_>, problems: &mut Problems) {
    let nodes = &context.draft.nodes;
    for node in nodes {
        let boundary_events = node.boundary_events.iter().map(|&index| &nodes[index]);
        check_siblings(context, node, boundary_events, "boundary events", problems);

        let starts = context
            .draft
            .children_of_kind(node, ElementType::EventSubProcess)
            .flat_map(|scope| {
                context
                    .draft
                    .children_of_kind(&nodes[scope], ElementType::StartEvent)
            })
            .map(|start| &nodes[start]);
        check_siblings(context, node, starts, "event sub-processes", problems);

        if node.kind == Some(ElementType::EventBasedGateway) {
            let events = node
                .outgoing
                .iter()
                .map(|&flow| &nodes[context.draft.flows[flow].target]);
            check_siblings(context, node, events, "events", problems);
        }
    }
}

/// A message would reach either a receive task or its boundary event, but not both.
pub(super) fn check_receive_tasks(context: &Context<'_>, problems: &mut Problems) {
    for (_, task) in context.draft.of_kind(ElementType::ReceiveTask) {
        let message = context
            .document
            .referred(task.node, "messageRef", "message");
        let Some(name) = message.and_then(|message| non_empty(message, "name")) else {
            continue;
        };
        for event in task
            .boundary_events
            .iter()
            .map(|&index| &context.draft.nodes[index])
        {
            let is_same = |definition| trigger(context, definition) == Some(("message", name));
            if event_definitions(event.node).any(is_same) {
                let (event, name) = (quote(event.id), quote(name));
                problems.add(task.node, format!("Boundary event '{event}' waits for the same message '{name}' as its receive task: use different message names"));
            }
        }
    }
}

fn check_siblings<'c, 'a: 'c>(
    context: &Context<'a>,
    owner: &FlowNode<'a>,
    siblings: impl Iterator<Item = &'c FlowNode<'a>>,
    what: &str,
    problems: &mut Problems,
) {
    let mut seen = BTreeSet::new();
    for definition in siblings.flat_map(|sibling| event_definitions(sibling.node)) {
        let Some(trigger) = trigger(context, definition) else {
            continue;
        };
        if seen.insert(trigger) {
            continue;
        }
        let (kind, name) = trigger;
        let message = if name.is_empty() {
            format!("Multiple {what} that catch every {kind} are not allowed")
        } else {
            format!(
                "Multiple {what} for the same {kind} '{}' are not allowed",
                quote(name)
            )
        };
        problems.add(owner.node, message);
    }
}

/// The trigger of a definition, if two events with the same one would conflict.
fn trigger<'a>(context: &Context<'a>, definition: Node<'a>) -> Option<(&'static str, &'a str)> {
    let (kind, reference, name) = match event_type(definition)? {
        EventType::Message => ("message", "messageRef", "name"),
        EventType::Signal => ("signal", "signalRef", "name"),
        EventType::Error => ("error", "errorRef", "errorCode"),
        EventType::Escalation => ("escalation", "escalationRef", "escalationCode"),
        _ => return None,
    };
    let found = context.document.referred(definition, reference, kind);
    let name = found.and_then(|found| non_empty(found, name));
    match kind {
        // A missing name is reported elsewhere.
        "message" | "signal" => Some((kind, name?)),
        // An event without a code catches everything.
        _ => Some((kind, name.unwrap_or_default())),
    }
}
