//! Ad-hoc sub-processes: what they contain, and who decides what is activated in them.

use super::{Context, not_an_expression, require, require_expression, require_path};
use crate::document::{FlowNode, content, extension, filled_child, flag, non_empty};
use crate::model::{ElementType, INNER_INSTANCE};
use skep_xml::Problems;

pub(super) fn check(context: &Context<'_>, problems: &mut Problems) {
    for (_, node) in context.draft.of_kind(ElementType::AdHocSubProcess) {
        check_children(context, node, problems);
        check_settings(node, problems);
        check_decision(node, problems);
    }
}

fn check_children(context: &Context<'_>, scope: &FlowNode<'_>, problems: &mut Problems) {
    use ElementType as Type;
    let has = |kind| context.draft.children_of_kind(scope, kind).next().is_some();
    if has(Type::StartEvent) {
        problems.add(scope.node, "Must not contain a start event");
    }
    if has(Type::EndEvent) {
        problems.add(scope.node, "Must not contain an end event");
    }
    let mut kinds = scope
        .children
        .iter()
        .map(|&it| context.draft.nodes[it].kind);
    let is_activity = |kind: Type| {
        !matches!(
            kind,
            Type::StartEvent | Type::EndEvent | Type::BoundaryEvent
        )
    };
    if !kinds.any(|kind| kind.is_some_and(is_activity)) {
        problems.add(scope.node, "Must have at least one activity");
    }
    for index in context.draft.children_of_kind(scope, Type::EventSubProcess) {
        let inside = &context.draft.nodes[index];
        let mut starts = context.draft.children_of_kind(inside, Type::StartEvent);
        if starts.any(|start| flag(context.draft.nodes[start].node, "isInterrupting", true)) {
            problems.add(inside.node, "An interrupting event sub-process is not allowed inside an ad-hoc sub-process: make its start event non-interrupting");
        }
    }
    let inner = format!("{}{INNER_INSTANCE}", scope.id);
    if let Some(other) = context.draft.resolve(&inner) {
        problems.add(
            context.draft.nodes[other].node,
            "The id is that of the inner instances of an ad-hoc sub-process: choose another one",
        );
    }
}

fn check_settings(scope: &FlowNode<'_>, problems: &mut Problems) {
    if let Some(condition) = filled_child(scope.node, "completionCondition") {
        let text = content(condition);
        if !super::is_expression(&text) {
            problems.add(condition, not_an_expression("completionCondition", &text));
        }
    }
    let Some(settings) = extension(scope.node, "adHoc") else {
        return;
    };
    require_expression(settings, "activeElementsCollection", problems);
    require_path(settings, "outputCollection", problems);
    require_expression(settings, "outputElement", problems);
    let collection = non_empty(settings, "outputCollection").is_some();
    if collection != non_empty(settings, "outputElement").is_some() {
        problems.add(
            settings,
            "Attributes 'outputCollection' and 'outputElement' must be present together",
        );
    }
}

/// Either a job worker decides, or the sub-process itself.
fn check_decision(scope: &FlowNode<'_>, problems: &mut Problems) {
    let Some(definition) = extension(scope.node, "taskDefinition") else {
        return;
    };
    require(definition, "type", problems);
    let settings = extension(scope.node, "adHoc");
    let has_elements =
        settings.is_some_and(|it| non_empty(it, "activeElementsCollection").is_some());
    let has_condition = filled_child(scope.node, "completionCondition").is_some();
    let keeps_remaining = !flag(scope.node, "cancelRemainingInstances", true);
    for (is_given, name) in [
        (has_elements, "activeElementsCollection"),
        (has_condition, "completionCondition"),
        (keeps_remaining, "cancelRemainingInstances"),
    ] {
        if is_given {
            problems.add(scope.node, format!("Must not define '{name}' in combination with 'zeebe:taskDefinition': the job worker decides"));
        }
    }
}
