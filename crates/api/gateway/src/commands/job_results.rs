//! What a worker decides when it completes the job of a task listener or of an ad-hoc sub-process,
//! from either interface.

use skep_protocol::values::{ActivateElement, JobResult, UserTask, task_attributes};

use super::user_tasks::{checked_date, checked_priority};
use super::{check_name, variables_of};
use crate::failure::Failure;

/// A result as a client writes it.
#[derive(Debug, Default)]
pub struct Given {
    /// What the job is of: `userTask` by default, or `adHocSubProcess`.
    pub kind: Option<String>,
    pub denied: bool,
    pub denied_reason: String,
    pub corrections: Corrections,
    /// Ids and variables.
    pub activate_elements: Vec<(String, String)>,
    pub is_completion_condition_fulfilled: bool,
    pub is_cancel_remaining_instances: bool,
}

/// Corrections of a user task: what is absent stays, and what is empty is removed.
#[derive(Debug, Default)]
pub struct Corrections {
    pub assignee: Option<String>,
    pub due_date: Option<String>,
    pub follow_up_date: Option<String>,
    pub candidate_users: Option<Vec<String>>,
    pub candidate_groups: Option<Vec<String>>,
    pub priority: Option<i64>,
}

/// Checks a result. One that decides nothing is `None`.
pub fn checked(given: Given) -> Result<Option<Box<JobResult>>, Failure> {
    let is_ad_hoc = match given.kind.as_deref() {
        None | Some("" | "userTask") => false,
        Some("adHocSubProcess") => true,
        Some(other) => {
            return Err(Failure::Invalid(format!(
                "Expected a job result of type 'userTask' or 'adHocSubProcess', but found '{other}'"
            )));
        }
    };
    let (corrected_attributes, corrections) = corrected(given.corrections)?;
    let mut activate_elements = Vec::with_capacity(given.activate_elements.len());
    for (element_id, variables) in given.activate_elements {
        check_name("elementId", &element_id)?;
        activate_elements.push(ActivateElement {
            element_id,
            variables: variables_of(variables)?,
        });
    }
    let result = JobResult {
        is_ad_hoc,
        denied: given.denied,
        denied_reason: given.denied_reason,
        corrections: (!corrected_attributes.is_empty()).then_some(corrections),
        corrected_attributes,
        activate_elements,
        is_completion_condition_fulfilled: given.is_completion_condition_fulfilled,
        is_cancel_remaining_instances: given.is_cancel_remaining_instances,
    };
    if result == JobResult::default() {
        return Ok(None);
    }
    Ok(Some(Box::new(result)))
}

/// The names of the corrected attributes, and their values.
fn corrected(given: Corrections) -> Result<(Vec<String>, UserTask), Failure> {
    use task_attributes as names;
    let (mut corrected, mut task) = (Vec::new(), UserTask::default());
    let mut note = |name: &str| corrected.push(name.to_owned());
    if let Some(assignee) = given.assignee {
        check_name("assignee", &assignee)?;
        task.assignee = assignee;
        note(names::ASSIGNEE);
    }
    if let Some(groups) = given.candidate_groups {
        task.candidate_groups = groups;
        note(names::CANDIDATE_GROUPS);
    }
    if let Some(users) = given.candidate_users {
        task.candidate_users = users;
        note(names::CANDIDATE_USERS);
    }
    if let Some(date) = given.due_date {
        task.due_date = checked_date("due date", date)?;
        note(names::DUE_DATE);
    }
    if let Some(date) = given.follow_up_date {
        task.follow_up_date = checked_date("follow-up date", date)?;
        note(names::FOLLOW_UP_DATE);
    }
    if let Some(priority) = given.priority {
        task.priority = checked_priority(priority)?;
        note(names::PRIORITY);
    }
    Ok((corrected, task))
}
