//! Listeners of user tasks, and headers of execution listeners. The first release ignored both, so
//! `since_release` calls these rules for new processes only.

use skep_feel::Expression;

use super::{is_expression, require, tasks};
use crate::document::{Node, extension, extensions, is_bpmn, non_empty, zeebe_children};
use crate::model::TaskEvent;
use skep_xml::Problems;

/// Checks a listener of a user task. `owner` is the BPMN element in which it stands.
pub(super) fn check(
    owner: Node<'_>,
    is_executed: bool,
    listener: Node<'_>,
    problems: &mut Problems,
) {
    let is_native = is_bpmn(owner, "userTask") && extension(owner, "userTask").is_some();
    if !is_native || !is_executed {
        problems.add(
            owner,
            "Task listeners are only allowed at user tasks with the extension element 'zeebe:userTask'",
        );
        return;
    }
    require(listener, "type", problems);
    if non_empty(listener, "eventType")
        .and_then(TaskEvent::named)
        .is_none()
    {
        problems.add(
            listener,
            "Attribute 'eventType' must be one of: creating, assigning, updating, completing, canceling",
        );
    }
    for attribute in ["type", "retries"] {
        let text = non_empty(listener, attribute).filter(|text| is_expression(text));
        if let Some(Err(error)) = text.map(|text| Expression::parse(&text[1..])) {
            problems.add(listener, format!("{attribute}: {error}"));
        }
    }
}

/// Checks the headers of an element's execution listeners.
pub(super) fn check_headers(element: Node<'_>, problems: &mut Problems) {
    let listeners = extensions(element, "executionListeners")
        .flat_map(|listeners| zeebe_children(listeners, "executionListener"));
    for headers in listeners.flat_map(|listener| zeebe_children(listener, "taskHeaders")) {
        tasks::check_headers(headers, problems);
    }
}
