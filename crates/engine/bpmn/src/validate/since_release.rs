//! Rules that were added after the first release. They only apply to new processes; deployed ones
//! continue unchanged.
//!
//! Most of them reject elements that would otherwise be silently ignored.

use std::collections::BTreeSet;

use super::{Context, duplicates, is_expression, job_extensions, links, secrets, task_listeners};
use crate::document::{
    Document, Draft, FlowNode, Node, ZEEBE, child, children, content, event_definitions,
    event_type, extension, extensions, flag, in_bpmn, non_empty, zeebe_children,
};
use crate::limits::CONSTANT_CHARACTERS_MAX;
use crate::model::{ElementType, EventType};
use skep_xml::{Problems, quote};

/// Extension elements that a flow node has once, apart from those that its own rules ask for. Of
/// two, the engine would use the first or both.
const ONCE: &[&str] = &[
    "adHoc",
    "agentDefinition",
    "executionListeners",
    "ioMapping",
    "jobPriorityDefinition",
    "linkedResources",
    "taskHeaders",
    "taskListeners",
    "userTask",
];

/// Those that a process has once.
const ONCE_IN_PROCESS: &[&str] = &["jobPriorityDefinition", "versionTag"];

pub(crate) fn check(context: &Context<'_>, problems: &mut Problems) {
    secrets::check(context, problems);
    duplicates::check_receive_tasks(context, problems);
    links::check_names_across_scopes(context, problems);
    for node in &context.draft.nodes {
        check_once(node, problems);
        check_public_access(node, problems);
        check_interrupting(node, problems);
        check_escalation_boundary(context, node, problems);
        check_handler_boundary(context, node, problems);
        check_constants(context, node, problems);
        check_parts(context, node, problems);
        job_extensions::check(node, problems);
        task_listeners::check_headers(node.node, problems);
        if child(node.node, "standardLoopCharacteristics").is_some() {
            problems.add(
                node.node,
                "Loops are not supported, except over a collection: make it multi-instance",
            );
        }
        for name in ["calledElement", "calledDecision", "formDefinition"] {
            if let Some(called) = extension(node.node, name) {
                check_version_tag(called, problems);
            }
        }
    }
}

/// Rejects such elements anywhere in the processes and in the definitions that they may refer to.
/// Each element is looked at once, however many processes a resource has.
pub(crate) fn check_extensions<'a>(
    document: &Document<'a>,
    drafts: &[Draft<'a>],
    problems: &mut Problems,
) {
    let nodes = drafts.iter().flat_map(|draft| &draft.nodes);
    let executed: BTreeSet<u32> = nodes.map(|node| node.node.id().get()).collect();
    let processes = drafts.iter().map(|draft| draft.nodes[0].node);
    let others = document.definitions.children();
    let others = others.filter(|node| in_bpmn(*node) && node.tag_name().name() != "process");
    for node in others.chain(processes).flat_map(|root| root.descendants()) {
        if !node.is_element() || node.tag_name().namespace() != Some(ZEEBE) {
            continue;
        }
        let name = node.tag_name().name();
        let owner = node.ancestors().find(|ancestor| {
            in_bpmn(*ancestor) && ancestor.tag_name().name() != "extensionElements"
        });
        let owner = owner.unwrap_or(node);
        if name == "taskListener" {
            let is_executed = executed.contains(&owner.id().get());
            task_listeners::check(owner, is_executed, node, problems);
        }
        if name == "executionListener" && !executed.contains(&owner.id().get()) {
            problems.add(owner, "Execution listeners are only supported at processes, activities, events and gateways");
        }
    }
}

fn check_once(node: &FlowNode<'_>, problems: &mut Problems) {
    let names = match node.kind {
        Some(ElementType::Process) => ONCE_IN_PROCESS,
        _ => ONCE,
    };
    // The general rules count the task definitions of elements with a job.
    let is_event_without_job = matches!(
        node.kind,
        Some(ElementType::IntermediateThrowEvent | ElementType::EndEvent)
    ) && !is_of(node.node, EventType::Message);
    let unused = is_event_without_job.then_some(&"taskDefinition");
    for name in names.iter().chain(unused) {
        if extensions(node.node, name).nth(1).is_some() {
            problems.add(
                node.node,
                format!(
                    "Must have exactly one 'zeebe:{name}' extension element, and has several: join them"
                ),
            );
        }
    }
}

/// A start event whose form everybody on the internet may fill in.
fn check_public_access(event: &FlowNode<'_>, problems: &mut Problems) {
    if event.kind != Some(ElementType::StartEvent) {
        return;
    }
    let properties = extensions(event.node, "properties");
    let mut properties = properties.flat_map(|all| zeebe_children(all, "property"));
    let is_public = |property: Node<'_>| {
        let is_true = |value: &str| value.eq_ignore_ascii_case("true");
        property.attribute("name") == Some("publicAccess")
            && property.attribute("value").is_some_and(is_true)
    };
    if properties.any(is_public) {
        problems.add(
            event.node,
            "Start event forms with public access are not supported: remove the property 'publicAccess', or set it to 'false'",
        );
    }
}

/// An error has already ended the element that threw it, and an activity that is compensated has
/// ended as well, so these events must be interrupting.
fn check_interrupting(event: &FlowNode<'_>, problems: &mut Problems) {
    let attribute = match event.kind {
        Some(ElementType::BoundaryEvent) => "cancelActivity",
        Some(ElementType::StartEvent) if event.scope != Some(0) => "isInterrupting",
        _ => return,
    };
    for (kind, name) in [
        (EventType::Error, "error"),
        (EventType::Compensation, "compensation"),
    ] {
        if is_of(event.node, kind) && !flag(event.node, attribute, true) {
            problems.add(
                event.node,
                format!("Non-interrupting {name} events are not allowed: remove '{attribute}'"),
            );
        }
    }
}

fn check_escalation_boundary(context: &Context<'_>, event: &FlowNode<'_>, problems: &mut Problems) {
    let Some(activity) = event.attached_to else {
        return;
    };
    let throws = matches!(
        context.draft.nodes[activity].kind,
        Some(ElementType::SubProcess | ElementType::AdHocSubProcess | ElementType::CallActivity)
    );
    if is_of(event.node, EventType::Escalation) && !throws {
        problems.add(
            event.node,
            "Escalation boundary events must be attached to a sub-process or a call activity: nothing else throws one",
        );
    }
}

fn check_handler_boundary(context: &Context<'_>, event: &FlowNode<'_>, problems: &mut Problems) {
    if let Some(activity) = event.attached_to
        && flag(
            context.draft.nodes[activity].node,
            "isForCompensation",
            false,
        )
    {
        problems.add(
            event.node,
            "A compensation handler must not have boundary events: make it a sub-process, and attach the event to an activity inside",
        );
    }
}

/// The constant job type and message name of an element.
fn check_constants(context: &Context<'_>, node: &FlowNode<'_>, problems: &mut Problems) {
    let job = extension(node.node, "taskDefinition").map(|job| (job, "type"));
    let referrers = event_definitions(node.node).chain([node.node]);
    let messages =
        referrers.filter_map(|it| context.document.referred(it, "messageRef", "message"));
    for (owner, attribute) in messages.map(|message| (message, "name")).chain(job) {
        let constant = non_empty(owner, attribute).filter(|text| !is_expression(text));
        if constant.is_some_and(|text| text.chars().nth(CONSTANT_CHARACTERS_MAX).is_some()) {
            problems.add(
                owner,
                format!(
                    "Attribute '{attribute}' must have at most {CONSTANT_CHARACTERS_MAX} characters"
                ),
            );
        }
    }
}

/// A flow that was removed by hand, and what only events act on. Tokens would end, or go on at
/// once, in silence.
fn check_parts(context: &Context<'_>, node: &FlowNode<'_>, problems: &mut Problems) {
    for outgoing in children(node.node, "outgoing") {
        let id = content(outgoing);
        if context.document.find(&id).is_none() {
            let id = quote(&id);
            problems.add(node.node, format!("'outgoing' refers to '{id}', which does not exist: draw the sequence flow, or remove 'outgoing'"));
        }
    }
    let is_event = matches!(
        node.kind,
        Some(
            ElementType::StartEvent
                | ElementType::IntermediateCatchEvent
                | ElementType::IntermediateThrowEvent
                | ElementType::BoundaryEvent
                | ElementType::EndEvent
        )
    );
    if let Some(definition) = event_definitions(node.node).next().filter(|_| !is_event) {
        let name = definition.tag_name().name();
        problems.add(node.node, format!("'{name}' is only allowed in events"));
    }
}

fn is_of(event: Node<'_>, kind: EventType) -> bool {
    event_definitions(event).any(|definition| event_type(definition) == Some(kind))
}

/// A version tag that the binding type ignores.
fn check_version_tag(called: Node<'_>, problems: &mut Problems) {
    if non_empty(called, "versionTag").is_some()
        && non_empty(called, "bindingType") != Some("versionTag")
    {
        problems.add(
            called,
            "Attribute 'versionTag' may only be used if 'bindingType' is 'versionTag'",
        );
    }
}
