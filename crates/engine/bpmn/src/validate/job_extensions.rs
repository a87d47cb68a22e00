//! What an element says about its jobs beside their type: priority, linked resources, agents.
//!
//! Earlier releases ignored these, so they are only checked in new models.

use super::tasks::check_binding;
use super::{is_expression, require};
use crate::document::{FlowNode, Node, extension, extensions, non_empty, zeebe_children};
use crate::model::ElementType;
use skep_xml::{Problems, quote};

pub(super) fn check(node: &FlowNode<'_>, problems: &mut Problems) {
    if let Some(definition) = extension(node.node, "jobPriorityDefinition") {
        check_priority(node, definition, problems);
    }
    for link in extensions(node.node, "linkedResources")
        .flat_map(|links| zeebe_children(links, "linkedResource"))
    {
        require(link, "resourceId", problems);
        require(link, "resourceType", problems);
        check_binding(link, problems);
    }
    if let Some(definition) = extension(node.node, "agentDefinition") {
        check_agent(node.node, definition, problems);
    }
}

fn check_priority(node: &FlowNode<'_>, definition: Node<'_>, problems: &mut Problems) {
    let may_have_none = matches!(
        node.kind,
        Some(ElementType::ScriptTask | ElementType::BusinessRuleTask | ElementType::SendTask)
    );
    if may_have_none && extension(node.node, "taskDefinition").is_none() {
        problems.add(
            node.node,
            "'zeebe:jobPriorityDefinition' is only allowed with 'zeebe:taskDefinition': nothing else here creates jobs",
        );
    }
    // An empty priority is as good as none.
    let Some(priority) = non_empty(definition, "priority") else {
        return;
    };
    if !is_expression(priority) && priority.parse::<i32>().is_err() {
        problems.add(
            definition,
            format!(
                "Expected 'priority' to be a literal integer or a FEEL expression, but found '{}'",
                quote(priority)
            ),
        );
    }
}

/// Which agents an element can be.
fn check_agent(element: Node<'_>, definition: Node<'_>, problems: &mut Problems) {
    let possible = match element.tag_name().name() {
        "serviceTask" => ["aiAgentTask", "external"],
        "adHocSubProcess" => ["aiAgentSubProcess", "external"],
        _ => {
            problems.add(
                element,
                "'zeebe:agentDefinition' is only allowed in service tasks and ad-hoc sub-processes",
            );
            return;
        }
    };
    if let Some(kind) = require(definition, "agentType", problems)
        && !possible.contains(&kind)
    {
        problems.add(
            definition,
            format!(
                "Attribute 'agentType' must be one of: {}; found '{}'",
                possible.join(", "),
                quote(kind)
            ),
        );
    }
}
