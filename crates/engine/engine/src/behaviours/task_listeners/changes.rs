//! What changes of a user task: the announced change, corrections, and the names of what differs.

use skep_bpmn::model::TaskEvent;
use skep_protocol::UserTaskIntent;
use skep_protocol::values::{JobResult, UserTask, VariableDocument, task_attributes as names};

use crate::json::Document;
use crate::tables::task_transitions::TaskTransition;

/// The attributes that a listener can correct, in the order in which changes are told.
pub(super) const CORRECTABLE: [&str; 6] = [
    names::ASSIGNEE,
    names::CANDIDATE_GROUPS,
    names::CANDIDATE_USERS,
    names::DUE_DATE,
    names::FOLLOW_UP_DATE,
    names::PRIORITY,
];

/// A change of a task to be made.
#[derive(Debug)]
pub(crate) struct Change {
    pub event: TaskEvent,
    /// Whether a user claims the task.
    pub is_claim: bool,
    /// The task as it will be, with the user's action and variables.
    pub task: UserTask,
    /// The variables to set, if a client changes those of the task.
    pub document: Option<VariableDocument>,
}

impl Change {
    pub fn new(event: TaskEvent, task: UserTask) -> Change {
        Change {
            event,
            is_claim: false,
            task,
            document: None,
        }
    }

    /// The event that announces it.
    pub fn announcement(&self) -> UserTaskIntent {
        match self.event {
            TaskEvent::Creating => UserTaskIntent::Creating,
            TaskEvent::Assigning if self.is_claim => UserTaskIntent::Claiming,
            TaskEvent::Assigning => UserTaskIntent::Assigning,
            TaskEvent::Updating => UserTaskIntent::Updating,
            TaskEvent::Completing => UserTaskIntent::Completing,
            TaskEvent::Canceling => UserTaskIntent::Canceling,
        }
    }

    /// The task as the announcement has it.
    pub fn announced(&self, before: &UserTask) -> UserTask {
        let changed_attributes = match self.event {
            TaskEvent::Assigning | TaskEvent::Updating | TaskEvent::Completing => {
                let mut changed = differences(before, &self.task);
                add_variables(&mut changed, &self.task, self.document.as_ref());
                changed
            }
            TaskEvent::Creating | TaskEvent::Canceling => Vec::new(),
        };
        UserTask {
            changed_attributes,
            is_changing: false,
            ..self.task.clone()
        }
    }
}

fn add_variables(changed: &mut Vec<String>, task: &UserTask, document: Option<&VariableDocument>) {
    let variables = document.map_or(&task.variables, |it| &it.variables);
    if Document::parse(variables).is_ok_and(|it| !it.is_empty()) {
        changed.push(names::VARIABLES.to_owned());
    }
}

/// Names of the attributes that a pending change and its corrections give another value. The
/// assignee in the model of a new task comes with a change of its own.
pub(super) fn changed(before: &UserTask, transition: &TaskTransition) -> Vec<String> {
    let mut changed = differences(before, &transition.task);
    if transition.has_assignee_of_model {
        changed.retain(|name| name != names::ASSIGNEE);
    }
    add_variables(&mut changed, &transition.task, transition.document.as_ref());
    changed
}

/// Names of the attributes with different values.
pub(super) fn differences(one: &UserTask, other: &UserTask) -> Vec<String> {
    let differs = [
        one.assignee != other.assignee,
        one.candidate_groups != other.candidate_groups,
        one.candidate_users != other.candidate_users,
        one.due_date != other.due_date,
        one.follow_up_date != other.follow_up_date,
        one.priority != other.priority,
    ];
    let names = CORRECTABLE.into_iter().zip(differs);
    names
        .filter(|(_, differs)| *differs)
        .map(|(name, _)| name.to_owned())
        .collect()
}

/// A task with the attributes of another.
pub(super) fn with_attributes_of(task: &UserTask, other: &UserTask) -> UserTask {
    let mut task = task.clone();
    for name in CORRECTABLE {
        copy(&mut task, other, name);
    }
    task
}

/// Takes one attribute over. Returns false if there is none with this name.
pub(crate) fn copy(task: &mut UserTask, from: &UserTask, name: &str) -> bool {
    match name {
        names::ASSIGNEE => task.assignee.clone_from(&from.assignee),
        names::CANDIDATE_GROUPS => task.candidate_groups.clone_from(&from.candidate_groups),
        names::CANDIDATE_USERS => task.candidate_users.clone_from(&from.candidate_users),
        names::DUE_DATE => task.due_date.clone_from(&from.due_date),
        names::FOLLOW_UP_DATE => task.follow_up_date.clone_from(&from.follow_up_date),
        names::PRIORITY => task.priority = from.priority,
        _ => return false,
    }
    true
}

/// Applies the corrections of a listener.
pub(super) fn correct(task: &mut UserTask, result: &JobResult) {
    let corrections = result.corrections.clone().unwrap_or_default();
    for name in &result.corrected_attributes {
        copy(task, &corrections, name);
    }
    task.changed_attributes
        .clone_from(&result.corrected_attributes);
}
